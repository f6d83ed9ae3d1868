//! The replicated state that level 2 adds to the map, and the commands that change both.
//!
//! In an image it follows the sessions: revision, floor and size of the history, 8 bytes each; the leases;
//! the parts; the deletions; the changes of the newest revision; and a hash of these changes, 8 bytes. An
//! image of version 4 lists no changes, because the history had dropped them, or they are large. Versions 5 and 6 are 3 and 4
//! with the registry at the end.

use alloc::vec::Vec;

use super::super::Map;
use super::super::leaf::Value;
use super::super::tree::Extract;
use super::changes::{LISTED_MAX, Part};
use super::deletions::Deletions;
use super::history::{self, History, HistoryBounds, Horizon};
use super::leases::Leases;
use super::parts::Parts;
use super::{
    Change, Changes, Check, LeaseId, Operation, Pair, Put, Receipt, Refusal, Registry, Revision,
    Span, Stamp, Step, Txn, Upgrade,
};
use crate::bytes::Reader;
use crate::digest::{Digest, Fingerprint, Kind};
use crate::protocol::{Index, Malformed};

/// Hashing this many bytes takes about as long as changing a key.
pub(in super::super) const BYTES_PER_COST: usize = 2 << 10;

/// Invariant: each value of the map has a stamp that is possible at the newest revision, and whose lease
/// exists; `floor` is at most that revision.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(in super::super) struct State {
    /// Lower revisions are compacted. It starts at -1, as in etcd.
    pub(super) floor: Revision,
    pub(super) history: History,
    pub(super) leases: Leases,
    parts: Parts,
    pub(super) deletions: Deletions,
    pub registry: Registry,
}

impl State {
    /// Gives each key of a map of level 1 the revision 1. Takes time for each key.
    pub(crate) fn upgrade(map: &mut Map, Upgrade { history_bytes }: Upgrade) -> State {
        let stamp = Stamp { created: 1, modified: 1, version: 1, lease: LeaseId::NONE }.encode();
        let (plain, mut stored) = (core::mem::take(map), Vec::new());
        for (key, value) in plain.pairs.pairs_from(&[]) {
            stored.clear();
            stored.extend_from_slice(&stamp);
            stored.extend_from_slice(value);
            map.set(key, &stored[..]);
        }
        // Old keys have no events, so a watch of them cannot start at this revision.
        let history = History::new(1, (map.pairs.len() == 0).then(Changes::default), history_bytes);
        let (leases, parts, deletions, registry) = Default::default();
        State { floor: -1, history, leases, parts, deletions, registry }
    }

    pub(crate) fn revision(&self) -> Revision {
        self.history.newest()
    }

    /// Whether an image must state that the changes of the newest revision are unknown. At revision 1, the
    /// keys show that.
    pub(crate) fn lacks_newest(&self) -> bool {
        self.revision() > 1 && self.history.imaged().is_none()
    }

    /// Drops the revisions that were not needed at `horizon`. Returns whether there were any.
    pub(crate) fn forget(&mut self, horizon: Horizon) -> bool {
        let count = self.history.surplus(horizon);
        self.history.forget(count);
        count > 0
    }

    pub(crate) fn bound_history(&mut self, bounds: HistoryBounds) {
        self.history.bound(bounds);
    }

    /// Returns the user's value in a value of the map.
    pub(crate) fn value(stored: &[u8]) -> &[u8] {
        &stored[Stamp::BYTES..]
    }

    /// Runs the operation of the entry at `index`.
    pub(crate) fn run(
        &mut self,
        map: &mut Map,
        index: Index,
        operation: &Operation<'_>,
    ) -> Receipt {
        let before = self.revision();
        let ran = self.execute(map, index, operation);
        let (result, count) = (ran.map(|(holds, _)| holds), ran.map_or(0, |(_, count)| count));
        Receipt { result, applied: index.plus(1), before, after: self.revision(), count }
    }

    /// Runs a put of level 1, which detaches the key from its lease.
    pub(crate) fn put(&mut self, map: &mut Map, key: &[u8], value: &[u8]) {
        let change = self.write(map, &Put { key, value, ..Put::default() });
        self.history.push(Changes::of([Part::One(change)]));
    }

    /// Runs a delete of level 1.
    pub(crate) fn delete(&mut self, map: &mut Map, key: &[u8]) {
        let mut changes = Vec::new();
        self.erase_span(map, Span::of(key), &mut changes);
        self.commit(changes);
    }

    /// Fails unless a transaction may read this revision. Does not depend on the history.
    pub(super) fn check_revision(&self, revision: Revision) -> Result<(), Refusal> {
        match revision {
            0 => Ok(()),
            _ if revision > self.revision() => Err(Refusal::Future),
            _ if revision < self.floor => Err(Refusal::Compacted),
            _ => Ok(()),
        }
    }

    /// Estimates the work of an operation, in changed keys. Stops counting above `limit`.
    pub(crate) fn cost(&self, map: &Map, operation: &Operation<'_>, limit: u64) -> u64 {
        let mut cost = self.history.cost(limit);
        let mut add = |span: Span<'_>| {
            let costs = span.pairs(&map.pairs).map(cost_of_pair);
            let _ = [1].into_iter().chain(costs).try_for_each(|more| {
                cost += more;
                (cost <= limit).then_some(())
            });
            cost <= limit
        };
        match operation {
            Operation::Txn(txn) => txn.visit_spans(&mut |span| _ = add(span)),
            Operation::Revoke(lease) | Operation::Expire { lease, .. } => {
                let mut keys = self.leases.get(*lease).into_iter().flat_map(|lease| lease.keys());
                keys.all(|key| add(Span::of(key)));
            }
            Operation::Load(pairs) => cost += pairs.len() as u64,
            Operation::Register { edits, .. } => cost += 1 + edits.len() as u64,
            Operation::Checked(_, operation) => return self.cost(map, operation, limit),
            Operation::Join(_) | Operation::Advance { .. } => return u64::MAX,
            Operation::Compact(_)
            | Operation::Grant { .. }
            | Operation::Renew(_)
            | Operation::Part(_) => cost += 1,
        }
        cost
    }

    /// As [`State::cost`], for a command of level 1.
    pub(crate) fn cost_of_key(&self, map: &Map, key: &[u8], limit: u64) -> u64 {
        self.history.cost(limit) + map.pairs.pair(key).map_or(1, cost_of_pair)
    }

    pub(crate) fn digest(&self) -> Digest {
        let mut digest = self.leases.digest.and(self.parts.digest).and(self.deletions.digest);
        let head = Fingerprint::named("level 2");
        digest.add(self.numbers().into_iter().fold(head, Fingerprint::number));
        digest.and(self.registry.digest())
    }

    pub(crate) fn encode(&self, put: &mut dyn FnMut(&[u8])) {
        let mut bytes = self.numbers().map(u64::to_le_bytes).concat();
        self.leases.encode(&mut bytes);
        self.parts.encode(&mut bytes);
        self.deletions.encode(&mut bytes);
        put(&bytes);
        self.history.encode(put);
        let mut bytes = hash_of(self.history.imaged()).to_le_bytes().to_vec();
        self.registry.encode(&mut bytes);
        put(&bytes);
    }

    pub(crate) fn image_bytes(&self) -> u64 {
        let lists =
            [self.leases.image_bytes(), self.parts.image_bytes(), self.deletions.image_bytes()];
        4 * 8 + lists.iter().sum::<u64>() + self.history.image_bytes() + self.registry.image_bytes()
    }

    /// Decodes what `encode` wrote after `applied` entries, beside `map`. `lacks_newest`: as that method
    /// returned.
    pub(crate) fn decode(
        from: &mut Reader<'_>,
        map: &Map,
        applied: Index,
        (lacks_newest, has_registry): (bool, bool),
    ) -> Result<State, Malformed> {
        let (revision, floor, history_bytes) = (from.i64()?, from.i64()?, from.u64()?);
        let (leases, parts) = (Leases::decode(from, applied)?, Parts::decode(from, applied)?);
        let deletions = Deletions::decode(from, revision)?;
        let is_ordered =
            (1..Revision::MAX / 4 * 3).contains(&revision) && (-1..=revision).contains(&floor);
        let changes = History::decode(from)?;
        let is_unknown = lacks_newest || revision == 1 && map.pairs.len() > 0;
        if !is_ordered
            || is_unknown && !changes.is_empty()
            || from.u64()? != hash_of(Some(&changes))
        {
            return Err(Malformed);
        }
        let history = History::new(revision, (!is_unknown).then_some(changes), history_bytes);
        let mut state =
            State { floor, history, leases, parts, deletions, registry: Registry::default() };
        if has_registry {
            state.registry = Registry::decode(from)?;
        }
        for (key, stored) in map.pairs.values_from(&[]) {
            let stamp = Stamp::decode(stored.bytes().first_chunk().ok_or(Malformed)?);
            if !stamp.is_possible(revision) || !state.leases.admits(stamp.lease) {
                return Err(Malformed);
            }
            if stamp.lease != LeaseId::NONE {
                state.leases.reattach(&stored.shared_key(key), LeaseId::NONE, stamp.lease);
            }
        }
        Ok(state)
    }

    fn numbers(&self) -> [u64; 3] {
        [self.revision() as u64, self.floor as u64, self.history.default_bytes]
    }

    /// Returns the `result` and the `count` of the receipt.
    fn execute(
        &mut self,
        map: &mut Map,
        index: Index,
        operation: &Operation<'_>,
    ) -> Result<(bool, u64), Refusal> {
        let count = match *self.admit(map, operation)? {
            Operation::Txn(ref txn) => return self.transact(map, txn),
            Operation::Register { ref edits, .. } => {
                self.registry.edit(edits);
                0
            }
            Operation::Checked(..) => return Err(Refusal::Malformed),
            Operation::Compact(revision) if revision <= self.floor => {
                return Err(Refusal::Compacted);
            }
            Operation::Compact(revision) => {
                self.check_revision(revision)?;
                self.floor = revision;
                0
            }
            Operation::Grant { lease, ttl_s } => {
                self.leases.grant(lease, ttl_s, index).then_some(0).ok_or(Refusal::LeaseExists)?
            }
            Operation::Renew(lease) => self.leases.renew(lease, index).ok_or(Refusal::NoLease)?,
            Operation::Revoke(lease) => self.revoke(map, lease)?,
            Operation::Expire { lease, renewed_at } => {
                self.leases
                    .get(lease)
                    .filter(|it| it.renewed_at == renewed_at)
                    .ok_or(Refusal::NoLease)?;
                self.revoke(map, lease)?
            }
            Operation::Part(part) => {
                self.parts.add(index, part);
                0
            }
            Operation::Join(ref parts) => {
                return match Operation::decode(&self.parts.join(parts)?) {
                    Ok(Operation::Part(_) | Operation::Join(_)) | Err(Malformed) => {
                        Err(Refusal::Malformed)
                    }
                    Ok(Operation::Register { .. } | Operation::Checked(..))
                        if self.registry.version() == 0 =>
                    {
                        Err(Refusal::Malformed)
                    }
                    Ok(joined) => self.execute(map, index, &joined),
                };
            }
            Operation::Advance { if_empty: true, .. } if map.pairs.len() > 0 => {
                return Err(Refusal::NotEmpty);
            }
            Operation::Advance { revision, .. } => {
                // A watch that has all events waits for the next revision. It must end, too.
                self.floor = revision.max(self.revision() + 2);
                self.history = self.history.emptied(self.floor);
                0
            }
            Operation::Load(ref pairs) => self.load(map, pairs)?,
        };
        Ok((true, count))
    }

    /// Returns the operation to run, unless it rests on another registry or on other keys of its lease.
    fn admit<'a, 'b>(
        &self,
        map: &Map,
        operation: &'a Operation<'b>,
    ) -> Result<&'a Operation<'b>, Refusal> {
        let is_current = |version| version == self.registry.version();
        let (holds, operation) = match operation {
            Operation::Txn(_) | Operation::Revoke(_) => (!self.registry.is_guarded(), operation),
            Operation::Register { version, .. } => (version.is_none_or(is_current), operation),
            Operation::Checked(Check { version, revision }, inner) => {
                let lease = match **inner {
                    Operation::Revoke(lease) => self.leases.get(lease),
                    _ => None,
                };
                let keys = lease.into_iter().flat_map(|lease| lease.keys());
                let mut stamps = keys.filter_map(|key| map.pairs.get(key));
                let is_seen = stamps.all(|it| Stamp::split(it.bytes()).0.modified <= *revision);
                (is_current(*version) && is_seen, &**inner)
            }
            _ => (true, operation),
        };
        holds.then_some(operation).ok_or(Refusal::Outdated)
    }

    /// All checks come before the first change. Reads are only checked; a [`View`](super::View) runs them.
    fn transact(&mut self, map: &mut Map, txn: &Txn<'_>) -> Result<(bool, u64), Refusal> {
        let mut steps = Vec::new();
        let holds = txn.choose(&map.pairs, &mut steps);
        steps.iter().try_for_each(|step| match step {
            Step::Put(put)
                if (put.keeps_value || put.keeps_lease) && map.pairs.get(put.key).is_none() =>
            {
                Err(Refusal::NoKey)
            }
            Step::Put(put) if !self.leases.admits(put.lease) => Err(Refusal::NoLease),
            _ => Ok(()),
        })?;
        steps.iter().try_for_each(|step| match step {
            Step::Range(range) => self.check_revision(range.revision),
            _ => Ok(()),
        })?;
        let mut changes = Vec::new();
        for step in steps {
            match step {
                Step::Put(put) => changes.push(Part::One(self.write(map, put))),
                Step::Delete(delete) => self.erase_span(map, delete.span, &mut changes),
                Step::Range(_) | Step::Txn(_) => {}
            }
        }
        Ok((holds, self.commit(changes)))
    }

    fn revoke(&mut self, map: &mut Map, lease: LeaseId) -> Result<u64, Refusal> {
        let lease = self.leases.remove(lease).ok_or(Refusal::NoLease)?;
        let mut changes = Vec::new();
        self.erase(map, Extract::of(&map.pairs, lease.keys()), &mut changes);
        Ok(self.commit(changes))
    }

    fn load(&mut self, map: &mut Map, pairs: &[(&[u8], Stamp, &[u8])]) -> Result<u64, Refusal> {
        if !pairs.iter().all(|(_, stamp, _)| stamp.is_possible(self.floor)) {
            return Err(Refusal::Malformed);
        }
        if pairs.iter().any(|(key, ..)| map.pairs.get(key).is_some()) {
            return Err(Refusal::NotEmpty);
        }
        let before = map.pairs.len();
        for (key, stamp, value) in pairs {
            if self.leases.admits(stamp.lease) && map.pairs.get(key).is_none() {
                let pair = Pair::new(key, *stamp, value);
                self.leases.reattach(&pair.key, LeaseId::NONE, stamp.lease);
                map.set(key, (pair.key, pair.stored));
            }
        }
        Ok((map.pairs.len() - before) as u64)
    }

    fn write(&mut self, map: &mut Map, put: &Put<'_>) -> Change {
        let (new, old) = put.written(&map.pairs, self.revision() + 1);
        let before = old.as_ref().map_or(LeaseId::NONE, |old| old.stamp().lease);
        self.leases.reattach(&new.key, before, new.stamp().lease);
        map.set(put.key, (new.key.clone(), new.stored.clone()));
        Change { new: Some(new), old }
    }

    fn erase_span(&mut self, map: &mut Map, span: Span<'_>, changes: &mut Vec<Part>) {
        let deleted = Extract::of(&map.pairs, span.pairs(&map.pairs).map(|(key, _)| key));
        self.erase(map, deleted, changes);
    }

    fn erase(&mut self, map: &mut Map, deleted: Extract, changes: &mut Vec<Part>) {
        for (key, stored) in deleted.pairs() {
            let lease = Stamp::split(stored.bytes()).0.lease;
            if lease != LeaseId::NONE {
                self.leases.reattach(&stored.shared_key(key), lease, LeaseId::NONE);
            }
            map.remove(key);
            self.deletions.add(key, self.revision() + 1);
        }

        if deleted.len() > LISTED_MAX {
            return changes.push(Part::Deleted(deleted));
        }
        let change = |old| Part::One(Change { new: None, old: Some(Pair::of(old)) });
        changes.extend(deleted.pairs().map(change));
    }

    /// Takes a revision for `changes`, if there are any. Returns the number of deletions.
    fn commit(&mut self, changes: Vec<Part>) -> u64 {
        let changes = Changes::of(changes);
        let deleted =
            changes.len() - changes.listed().filter(|change| change.new.is_some()).count();
        if !changes.is_empty() {
            self.history.push(changes);
        }
        deleted as u64
    }
}

/// The digest leaves the changes in an image out, because each write would have to hash its pairs twice.
fn hash_of(changes: Option<&Changes>) -> u64 {
    let mut digest = Digest::default();
    digest.add(history::fingerprint(Fingerprint::of(Kind::Pair), changes));
    digest.value()
}

fn cost_of_pair((key, stored): (&[u8], Value<'_>)) -> u64 {
    1 + ((key.len() + stored.bytes().len()) / BYTES_PER_COST) as u64
}

//! Runs the decided entries on a naive store. Its states and results are those that every replica and
//! every client must see.
//!
//! It takes an operation of level 2 from the client that sent it, and only the ticket from the log. So an
//! error in the encoding or in the parts shows as a difference.

use super::naive::model::Model;
use crate::simulation::tally::{Case, Cases};
use crate::simulation::world::checks::Violation;
use quorate_core::kv::mvcc::{
    self, Change, Delete, LeaseId, Operation, Pair, Put, Receipt, Refusal, Revision, Span, Stamp,
    Step, Txn, TxnReply, Upgrade,
};
use quorate_core::kv::{self, Store};
use quorate_core::protocol::Index;
use quorate_core::session::{Limits, SessionId};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The session and the number of a command.
pub(super) type Ticket = (SessionId, u64);

/// All keys.
pub(crate) const ALL: Span<'static> = Span { key: b"\0", end: b"\0" };

const FORBIDDEN: &str = "a command has run, although its client has concluded that it never does";

#[derive(Clone)]
pub(crate) struct Reference {
    model: Model,
    /// The state after each number of entries.
    states: Vec<State>,
    /// The numbers of entries after which a store was compared in full.
    compared: BTreeSet<Index>,
    sessions: BTreeMap<SessionId, Session>,
    sessions_max: usize,
    /// The operations that have not run yet, with the time at which each was first sent.
    sent: BTreeMap<Ticket, Rc<(Operation<'static>, u64)>>,
    results: BTreeMap<Ticket, Rc<(Receipt, Option<TxnReply>)>>,
    /// For each grant and renewal, by its index: when it was first sent, and the seconds of its lease.
    renewals: BTreeMap<Index, (u64, u64)>,
    /// What has happened since the counts were last taken.
    pub cases: Cases,
}

#[derive(Clone)]
struct Session {
    used: Index,
    acknowledged: u64,
    /// The numbers above `acknowledged` that have run.
    run: Vec<u64>,
}

#[derive(Clone, Default)]
struct State {
    /// Zero at level 1.
    revision: Revision,
    floor: Revision,
    /// The latest renewal of each lease.
    leases: Rc<BTreeMap<LeaseId, Index>>,
}

impl Reference {
    pub(crate) fn new(limits: Limits) -> Reference {
        Reference {
            model: Model::new(),
            states: vec![State::default()],
            compared: BTreeSet::new(),
            sessions: BTreeMap::new(),
            sessions_max: limits.sessions_max as usize,
            sent: BTreeMap::new(),
            results: BTreeMap::new(),
            renewals: BTreeMap::new(),
            cases: Cases::default(),
        }
    }

    /// The revision after all decided entries; zero at level 1.
    pub(crate) fn revision(&self) -> Revision {
        self.latest().revision
    }

    pub(crate) fn has_leases(&self) -> bool {
        !self.model.leases.is_empty()
    }

    /// The changes of a revision that was decided.
    pub(crate) fn changes(&self, revision: Revision) -> &[Change] {
        &self.model.revisions[revision as usize - 1].1
    }

    /// The receipt of a command and the reply of a transaction; none if it has not run.
    pub(crate) fn result(&self, ticket: Ticket) -> Option<&(Receipt, Option<TxnReply>)> {
        self.results.get(&ticket).map(Rc::as_ref)
    }

    /// When the grant or renewal at `index` was first sent, and the seconds of its lease.
    pub(crate) fn renewal(&self, index: Index) -> Option<(u64, u64)> {
        self.renewals.get(&index).copied()
    }

    /// Runs a transaction without writes on the state after `applied` entries.
    pub(crate) fn read(&self, applied: Index, txn: &Txn<'_>) -> Result<TxnReply, Refusal> {
        let State { revision, floor, .. } = self.states[applied.0 as usize];
        let revisions = self.model.revisions[..revision as usize].to_vec();
        Model { revisions, floor, leases: BTreeMap::new() }.txn(txn)
    }

    /// Records the operation that a command stands for. For a join, that is the whole operation.
    pub(crate) fn expect(&mut self, ticket: Ticket, operation: Operation<'static>, now_us: u64) {
        self.sent.entry(ticket).or_insert_with(|| Rc::new((operation, now_us)));
    }

    /// Records that a command must never run.
    pub(crate) fn forbid(&mut self, ticket: Ticket) -> Result<(), Violation> {
        self.sent.remove(&ticket).map(drop).ok_or_else(|| format!("{FORBIDDEN}: {ticket:?}"))
    }

    /// Runs the next decided entry.
    pub(crate) fn apply(&mut self, entry: &[u8]) {
        let index = Index(self.states.len() as u64 - 1);
        let mut state = self.latest().clone();
        if let Ok(command) = kv::Command::decode(entry) {
            self.run_native(index, command);
        } else if state.revision == 0 && Upgrade::decode(entry).is_ok() {
            self.upgrade();
            state.revision = 1;
        } else if let Ok(mvcc::Command { session, number, acknowledged, .. }) =
            mvcc::Command::decode(entry)
        {
            match state.revision {
                0 => self.cases.count(Case::Premature),
                _ if self.is_new(index, (session, number), acknowledged) => {
                    self.run(index, (session, number), &mut state);
                }
                _ => self.cases.add(Case::Repeated, self.result((session, number)).is_some()),
            }
        }
        if state.revision > 0 {
            (state.revision, state.floor) = (self.model.revision(), self.model.floor);
        }
        self.states.push(state);
    }

    /// Compares a store that has just gone from `before` to `applied` entries. Only the first store with this
    /// number is compared in full. The others have its digest, which covers all but the history.
    pub(crate) fn compare(
        &mut self,
        store: &Store,
        (before, applied): (Index, Index),
    ) -> Result<(), Violation> {
        let State { revision, floor, leases } = &self.states[applied.0 as usize];
        same("revision", store.view().map_or(0, |view| view.revision()), *revision)?;
        let Some(view) = store.view() else { return Ok(()) };
        let seen = self.states[before.0 as usize].revision.min(revision - 1);
        for at in (seen + 1..=*revision).rev() {
            match view.changes(at) {
                None if at < *revision
                    || may_lack(at, self.changes(at), view.history_bytes().1) =>
                {
                    break;
                }
                changes => {
                    let changes = changes.map(|changes| Vec::from_iter(changes.iter()));
                    same("changes", changes.as_deref(), Some(self.changes(at)))?;
                }
            }
            self.cases.count(Case::Revision);
        }
        if self.compared.insert(applied) {
            let renewals = view.leases_from(Index::ZERO).map(|(id, lease)| (id, lease.renewed_at));
            same("leases", &renewals.collect(), leases.as_ref())?;
            same("floor", view.floor(), *floor)?;
            let pairs = self.model.revisions[*revision as usize - 1].0.values().cloned();
            same("pairs", view.pairs(ALL).collect::<Vec<_>>(), pairs.collect())?;
        }
        Ok(())
    }

    /// The first key in which a store differs from the state after `applied` entries.
    pub(crate) fn differing_key(&self, store: &Store, applied: Index) -> Option<String> {
        let part =
            |pair: &Pair| (format!("key {}", pair.key().escape_ascii()), format!("{pair:?}"));
        let revision = self.states[applied.0 as usize].revision as usize;
        let expected = self.model.revisions.get(revision.checked_sub(1)?)?.0.values().map(part);
        let found = store.view()?.pairs(ALL).map(|pair| part(&pair));
        quorate_core::oracle::first_difference(&found.collect(), &expected.collect())
    }

    fn latest(&self) -> &State {
        self.states.last().expect("the first state is never removed")
    }

    fn upgrade(&mut self) {
        let stamp = Stamp { created: 1, modified: 1, version: 1, lease: LeaseId::NONE };
        let mut map = self.model.map().clone();
        map.values_mut().for_each(|pair| *pair = Pair::new(pair.key(), stamp, pair.value()));
        self.cases.count(Case::Upgrade);
        self.cases.add(Case::UpgradeWithKeys, !map.is_empty());
        // A watch from this revision must report the old keys, or end.
        let changes =
            map.values().map(|pair| Change { new: Some(pair.clone()), old: None }).collect();
        self.model.revisions = vec![Rc::new((map, changes))];
    }

    /// Records the use of a session. Returns whether the command must run.
    fn is_new(&mut self, index: Index, (session, number): Ticket, acknowledged: u64) -> bool {
        let Some(session) = self.sessions.get_mut(&session) else { return false };
        (session.used, session.acknowledged) = (index, acknowledged.max(session.acknowledged));
        session.run.retain(|number| *number > session.acknowledged);
        let is_new = number > session.acknowledged && !session.run.contains(&number);
        session.run.extend(is_new.then_some(number));
        is_new
    }

    fn run_native(&mut self, index: Index, command: kv::Command<'_>) {
        let put = |key, value| Step::Put(Put { key, value, ..Put::default() });
        let step = match command.operation {
            kv::Operation::Open => return self.open(index),
            _ if !self.is_new(index, (command.session, command.number), command.acknowledged) => {
                return;
            }
            kv::Operation::Cas { key, old, .. }
                if self.model.map().get(key).map(Pair::value) != old =>
            {
                return;
            }
            kv::Operation::Put { key, value } | kv::Operation::Cas { key, new: value, .. } => {
                put(key, value)
            }
            kv::Operation::Delete { key } => {
                Step::Delete(Delete { span: Span::of(key), returns_old: false })
            }
        };
        self.model.txn(&Txn::of(step)).expect("the step has no condition");
    }

    fn open(&mut self, index: Index) {
        if self.sessions.len() == self.sessions_max {
            let oldest = self.sessions.values().map(|session| session.used).min();
            self.sessions.retain(|_, session| Some(session.used) != oldest);
        }
        self.sessions.insert(
            SessionId(index.0 + 1),
            Session { used: index, acknowledged: 0, run: Vec::new() },
        );
    }

    fn run(&mut self, index: Index, ticket: Ticket, state: &mut State) {
        let sent = self.sent.remove(&ticket).expect(FORBIDDEN);
        let ((operation, sent_us), before) = (sent.as_ref(), self.model.revision());
        let (mut reply, mut ttl_s) = (None, None);
        let result = match *operation {
            Operation::Txn(ref txn) => self.model.txn(txn).map(|ran| reply = Some(ran)),
            Operation::Compact(revision) => self.compact(revision),
            Operation::Grant { lease, .. } if self.model.leases.contains_key(&lease) => {
                Err(Refusal::LeaseExists)
            }
            Operation::Grant { lease, ttl_s } => {
                self.model.leases.insert(lease, ttl_s);
                self.renew(lease, (index, *sent_us), state).map(drop)
            }
            Operation::Renew(lease) => {
                self.renew(lease, (index, *sent_us), state).map(|seconds| ttl_s = Some(seconds))
            }
            Operation::Expire { lease, renewed_at }
                if state.leases.get(&lease) != Some(&renewed_at) =>
            {
                self.cases.add(Case::VoidExpiry, state.leases.contains_key(&lease));
                Err(Refusal::NoLease)
            }
            Operation::Revoke(lease) | Operation::Expire { lease, .. } => {
                self.cases.add(Case::Expiry, matches!(operation, Operation::Expire { .. }));
                Rc::make_mut(&mut state.leases).remove(&lease);
                self.model.revoke(lease)
            }
            Operation::Part(_) => Ok(()),
            Operation::Join(_)
            | Operation::Advance { .. }
            | Operation::Load(_)
            | Operation::Register { .. }
            | Operation::Checked(..) => {
                unreachable!("no client expects it")
            }
        };
        let after = self.model.revision();
        let changes = (before + 1..=after).flat_map(|revision| self.changes(revision));
        let count = ttl_s.unwrap_or(changes.filter(|change| change.new.is_none()).count() as u64);
        let result = result.map(|()| reply.as_ref().is_none_or(|reply| reply.succeeded));
        let receipt = Receipt { result, applied: index.plus(1), before, after, count };
        self.results.insert(ticket, Rc::new((receipt, reply)));
    }

    fn compact(&mut self, revision: Revision) -> Result<(), Refusal> {
        if revision <= self.model.floor {
            return Err(Refusal::Compacted);
        }
        if revision > self.model.revision() {
            return Err(Refusal::Future);
        }
        self.model.floor = revision;
        self.cases.count(Case::Compaction);
        Ok(())
    }

    /// Returns the seconds of the lease.
    fn renew(
        &mut self,
        lease: LeaseId,
        (index, sent_us): (Index, u64),
        state: &mut State,
    ) -> Result<u64, Refusal> {
        let ttl_s = *self.model.leases.get(&lease).ok_or(Refusal::NoLease)?;
        Rc::make_mut(&mut state.leases).insert(lease, index);
        self.renewals.insert(index, (sent_us, ttl_s));
        self.cases.count(Case::Renewal);
        Ok(ttl_s)
    }
}

/// Whether a store may lack the changes of its newest revision: they are the keys of level 1, or exceed the
/// history.
fn may_lack(revision: Revision, changes: &[Change], history_bytes: u64) -> bool {
    let size_bytes = |Change { new, old }: &Change| {
        128 + new.iter().chain(old).map(|it| it.key().len() + it.value().len()).max().unwrap_or(0)
    };
    revision == 1 && !changes.is_empty()
        || changes.iter().map(size_bytes).sum::<usize>() as u64 > history_bytes
}

/// Fails unless what was `found` is what the reference has.
pub(crate) fn same<T: PartialEq + std::fmt::Debug>(
    what: &str,
    found: T,
    expected: T,
) -> Result<(), Violation> {
    match found == expected {
        true => Ok(()),
        false => Err(format!("wrong {what}\n  found    {found:?}\n  expected {expected:?}")),
    }
}

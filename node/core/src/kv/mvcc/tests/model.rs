//! A naive store that keeps a whole map for every revision. The simulator includes this file too.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::vec::Vec;

use super::*;

pub(crate) type Map = BTreeMap<Vec<u8>, Pair>;

#[derive(Clone)]
pub(crate) struct Model {
    /// The map at each revision from 1, and the changes that led to it.
    pub revisions: Vec<Rc<(Map, Vec<Change>)>>,
    pub floor: Revision,
    pub leases: BTreeMap<LeaseId, u64>,
}

impl Model {
    pub(crate) fn new() -> Model {
        Model { revisions: vec![Default::default()], floor: -1, leases: BTreeMap::new() }
    }

    pub(crate) fn revision(&self) -> Revision {
        self.revisions.len() as Revision
    }

    pub(crate) fn map(&self) -> &Map {
        &self.revisions.last().unwrap().0
    }

    pub(crate) fn txn(&mut self, txn: &Txn<'_>) -> Result<TxnReply, Refusal> {
        let (mut map, mut changes, mut refusals) = (self.map().clone(), Vec::new(), Vec::new());
        let reply = self.run(txn, &mut map, &mut changes, &mut refusals);
        // Puts are checked before reads.
        refusals.sort_by_key(|refusal| matches!(refusal, Refusal::Compacted | Refusal::Future));
        if let Some(refusal) = refusals.first() {
            return Err(*refusal);
        }
        self.commit(map, changes);
        Ok(reply)
    }

    pub(crate) fn revoke(&mut self, lease: LeaseId) -> Result<(), Refusal> {
        self.leases.remove(&lease).ok_or(Refusal::NoLease)?;
        let mut map = self.map().clone();
        let gone = map.extract_if(.., |_, pair| pair.stamp().lease == lease);
        let changes = gone.map(|(_, old)| Change { new: None, old: Some(old) }).collect();
        self.commit(map, changes);
        Ok(())
    }

    fn commit(&mut self, map: Map, changes: Vec<Change>) {
        if !changes.is_empty() {
            self.revisions.push(Rc::new((map, changes)));
        }
    }

    fn run(
        &self,
        txn: &Txn<'_>,
        map: &mut Map,
        changes: &mut Vec<Change>,
        refusals: &mut Vec<Refusal>,
    ) -> TxnReply {
        let succeeded = txn.compares.iter().all(|compare| holds(self.map(), compare));
        let mut steps = Vec::new();
        for step in if succeeded { &txn.success } else { &txn.failure } {
            let reply = match step {
                Step::Txn(nested) => StepReply::Txn(self.run(nested, map, changes, refusals)),
                Step::Range(range) => StepReply::Range(match range.revision {
                    0 => read(map, range),
                    at if at > self.revision() || at < self.floor => {
                        refusals.push(if at < self.floor {
                            Refusal::Compacted
                        } else {
                            Refusal::Future
                        });
                        Found::default()
                    }
                    at => read(&self.revisions[at as usize - 1].0, range),
                }),
                Step::Put(put) => {
                    if (put.keeps_value || put.keeps_lease) && !self.map().contains_key(put.key) {
                        refusals.push(Refusal::NoKey);
                    } else if put.lease != LeaseId::NONE && !self.leases.contains_key(&put.lease) {
                        refusals.push(Refusal::NoLease);
                    }
                    let (old, modified) = (map.get(put.key).cloned(), self.revision() + 1);
                    let before = old.as_ref().map(Pair::stamp);
                    let stamp = Stamp {
                        created: before.map_or(modified, |it| it.created),
                        modified,
                        version: before.map_or(1, |it| it.version + 1),
                        lease: before.filter(|_| put.keeps_lease).map_or(put.lease, |it| it.lease),
                    };
                    let value =
                        old.as_ref().filter(|_| put.keeps_value).map_or(put.value, Pair::value);
                    let new = Pair::new(put.key, stamp, value);
                    map.insert(put.key.to_vec(), new.clone());
                    changes.push(Change { new: Some(new), old: old.clone() });
                    StepReply::Put(old.filter(|_| put.returns_old))
                }
                Step::Delete(Delete { span, returns_old }) => {
                    let mut old: Vec<Pair> =
                        map.extract_if(.., |key, _| span.contains(key)).map(|it| it.1).collect();
                    changes
                        .extend(old.iter().map(|old| Change { new: None, old: Some(old.clone()) }));
                    let count = old.len() as u64;
                    old.retain(|_| *returns_old);
                    StepReply::Delete { count, old }
                }
            };
            steps.push((self.revision() + Revision::from(!changes.is_empty()), reply));
        }
        TxnReply { succeeded, steps }
    }
}

fn holds(map: &Map, Compare { span, relation, target }: &Compare<'_>) -> bool {
    let mut pairs: Vec<Pair> =
        map.values().filter(|pair| span.contains(pair.key())).cloned().collect();
    if pairs.is_empty() {
        if matches!(target, Target::Value(_)) {
            return false;
        }
        pairs.push(Pair::new(b"", Stamp::default(), b""));
    }
    pairs.iter().all(|pair| {
        let order = match *target {
            Target::Version(given) => pair.stamp().version.cmp(&given),
            Target::Created(given) => pair.stamp().created.cmp(&given),
            Target::Modified(given) => pair.stamp().modified.cmp(&given),
            Target::Value(given) => pair.value().cmp(given),
            Target::Lease(given) => pair.stamp().lease.cmp(&given),
        };
        [order.is_eq(), order.is_gt(), order.is_lt(), order.is_ne()][*relation as usize]
    })
}

fn read(map: &Map, range: &Range<'_>) -> Found {
    let mut pairs: Vec<Pair> =
        map.values().filter(|pair| range.span.contains(pair.key())).cloned().collect();
    let (count, limit) = (pairs.len(), if range.limit > 0 { range.limit as usize } else { 1_000 });
    if range.order == SortOrder::None && (range.created, range.modified) == ((0, 0), (0, 0)) {
        pairs.truncate(limit + 1);
    }
    let is_within =
        |(low, high), at| (low..=if high == 0 { Revision::MAX } else { high }).contains(&at);
    pairs.retain(|it| {
        is_within(range.created, it.stamp().created)
            && is_within(range.modified, it.stamp().modified)
    });
    pairs.retain(|_| !range.only_counts);
    let rank = |pair: &Pair| match range.target {
        SortTarget::Key => (0, pair.key().to_vec()),
        SortTarget::Version => (pair.stamp().version, Vec::new()),
        SortTarget::Created => (pair.stamp().created, Vec::new()),
        SortTarget::Modified => (pair.stamp().modified, Vec::new()),
        SortTarget::Value => (0, pair.value().to_vec()),
    };
    match range.order {
        SortOrder::Descending => pairs.sort_by_key(|pair| std::cmp::Reverse(rank(pair))),
        _ => pairs.sort_by_key(rank),
    }
    let has_more = pairs.len() > limit;
    let shown = |pair: &Pair| {
        Pair::new(pair.key(), pair.stamp(), if range.only_keys { b"" } else { pair.value() })
    };
    Found { pairs: pairs.iter().take(limit).map(shown).collect(), has_more, count }
}

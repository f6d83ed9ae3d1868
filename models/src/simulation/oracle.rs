//! The oracle checks every step, and remembers everything that was ever decided.

use super::level_2::Reference;
use crate::hash::WordHasher;
use node::kv::Store;
use node::protocol::invariants::{self, Observed};
use node::protocol::{Ballot, DiskId, Durable, Index, NodeId, Replica};
use quorate_consistency::check::{Operation, Verdict, check};
use quorate_consistency::linearizability::Bounds;
use std::collections::BTreeMap;
use std::hash::Hasher;

pub type Violation = String;

/// Everything that any replica ever decided, even if it has crashed since.
#[derive(Clone, Default)]
pub struct Oracle {
    /// A hash of each decided entry, with the ballot of the first replica that knew it was decided.
    /// The entry was chosen under that ballot or a lower one.
    chosen: Vec<(u64, Ballot)>,
    /// The digest of the state, by the number of applied entries.
    digests: BTreeMap<Index, u64>,
    leaders: BTreeMap<Ballot, NodeId>,
    /// None unless the run goes to level 2.
    pub reference: Option<Reference>,
    /// The end of the last operation in the counterexample, if the history is invalid.
    pub contradiction_us: Option<u64>,
    /// The operations of all clients, each with its key.
    pub history: Vec<(u8, Operation<Option<u64>>)>,
}

/// Limits of the check for linearizability. Without a time limit, a seed always has the same
/// verdict.
const BOUNDS: Bounds = Bounds { configurations: 3_000_000, memory_bytes: 1 << 30, time: None };

impl Oracle {
    /// Checks a step of `replica`. `elected`: the ballot under which it has just started to lead.
    pub fn check_step(
        &mut self,
        replica: &Replica<Store>,
        before: &Observed,
        after: &Observed,
        elected: Option<Ballot>,
    ) -> Result<(), Violation> {
        if after.decided > before.decided {
            self.decided(replica, before.decided.max(after.first), after.decided)?;
        }
        if after.applied != before.applied {
            self.applied(replica, before.applied, after.applied)?;
        }
        match elected {
            Some(ballot) => self.elected(replica, ballot),
            None => Ok(()),
        }
    }

    /// Checks a replica that has just started from its disk.
    pub fn check_start(&mut self, replica: &Replica<Store>) -> Result<(), Violation> {
        let now = Observed::of(replica);
        self.decided(replica, now.first, now.decided)?;
        self.applied(replica, now.applied, now.applied)
    }

    /// Checks the invariants of each replica and of each pair, and that every later leader has all
    /// chosen entries.
    pub fn sweep(
        &self,
        replicas: &[&Replica<Store>],
        disks: &[(DiskId, &Durable)],
    ) -> Result<(), Violation> {
        for replica in replicas {
            if let Some(name) = invariants::broken(&invariants::of_a_replica(), *replica) {
                return Err(format!("{name}: {:?}", replica.status()));
            }
        }
        if let Some(name) = invariants::broken_pair(replicas) {
            return Err(name.to_string());
        }
        if !invariants::chosen_entries_last(disks, replicas) {
            return Err("a chosen entry is in every later leader's log".to_string());
        }
        Ok(())
    }

    /// Checks the operations of the clients. Returns true if that was too hard to decide.
    pub fn check_history(&mut self) -> Result<bool, Violation> {
        let verdict = check(std::mem::take(&mut self.history), None, &BOUNDS)
            .map_err(|unproven| unproven.to_string())?;
        if let Verdict::Invalid { operations, .. } = &verdict {
            self.contradiction_us = operations.iter().filter_map(|done| done.completed).max();
            return Err(format!("not linearizable (times in microseconds): {verdict}"));
        }
        Ok(verdict != Verdict::Valid)
    }

    pub fn decided_count(&self) -> u64 {
        self.chosen.len() as u64
    }

    fn decided(&mut self, of: &Replica<Store>, from: Index, to: Index) -> Result<(), Violation> {
        let (node, under) = (of.config().node, of.status().accepted_ballot);
        for (at, entry) in (from.0..to.0).zip(of.log().iter(from, to)) {
            match self.chosen.get(at as usize) {
                Some((chosen, _)) if *chosen == hash(entry) => {}
                Some(_) => {
                    return Err(format!("{node} decides entry {at} differently than before"));
                }
                None if at as usize == self.chosen.len() => {
                    self.chosen.push((hash(entry), under));
                    self.reference.iter_mut().for_each(|reference| reference.apply(entry));
                }
                None => {
                    return Err(format!(
                        "{node} decides entry {at}, but the entry before it is undecided"
                    ));
                }
            }
        }
        Ok(())
    }

    fn applied(
        &mut self,
        replica: &Replica<Store>,
        before: Index,
        applied: Index,
    ) -> Result<(), Violation> {
        use node::protocol::StateMachine;
        let (node, digest) = (replica.config().node, replica.machine().digest());
        if let Some(reference) = &mut self.reference {
            let is_first = !self.digests.contains_key(&applied);
            let compared = reference.compare(replica.machine(), (before, applied), is_first);
            compared.map_err(|wrong| format!("after {applied} entries, {node} has {wrong}"))?;
        }
        let first = *self.digests.entry(applied).or_insert(digest);
        match first == digest {
            true => Ok(()),
            false => Err(format!(
                "after {applied} entries, the state of {node} differs from that of others"
            )),
        }
    }

    fn elected(&mut self, leader: &Replica<Store>, ballot: Ballot) -> Result<(), Violation> {
        let node = leader.config().node;
        if let Some(other) = self.leaders.insert(ballot, node) {
            return Err(format!("{ballot} has two leaders: {other}, then {node}"));
        }
        let log = leader.log();
        let before = self.chosen.iter().zip(0..).skip(log.first().0 as usize);
        for ((entry, _), at) in before.filter(|((_, under), _)| *under < ballot) {
            if at >= log.accepted().0 || hash(log.get(Index(at))) != *entry {
                return Err(format!(
                    "leader {node} of {ballot} lacks entry {at}, which was chosen"
                ));
            }
        }
        Ok(())
    }
}

fn hash(entry: &[u8]) -> u64 {
    let mut hasher = WordHasher::default();
    hasher.write(entry);
    hasher.finish()
}

//! The thread that applies costly entries. Its result arrives after a delay, in which the replica may crash,
//! install a snapshot, get another leader or enter another roster.

use super::super::checks::Violation;
use super::super::lasting::Ailment;
use super::super::queue::Event;
use super::super::tally::Case;
use super::super::trace::Subject;
use super::super::world::World;
use node::kv::{Reply, Store};
use node::protocol::invariants::Observed;
use node::protocol::{Index, StateMachine};

/// The result of a costly entry.
#[derive(Clone)]
pub struct Applied {
    index: Index,
    result: (Store, Reply),
    /// The replica when it left the entry to the thread.
    left: Observed,
}

impl World {
    /// Renews the allowance of a replica, and starts to apply its costly entry, as a driver does in each
    /// turn.
    pub fn offload(&mut self, at: usize) {
        let node = &mut self.nodes[at];
        let (Some(level_2), Some(replica)) = (&self.plan.level_2, &mut node.memory.replica) else {
            return;
        };
        let is_stuck = matches!(node.ailment, Some(Ailment::StuckApplier));
        replica.allow_cost(if is_stuck { 0 } else { level_2.cost_per_turn });
        if let Some((index, entry)) = replica.costly_entry()
            && node.front.offloaded.replace(index) != Some(index)
        {
            // The entries of a leader's own clients would be as costly for any other leader.
            node.ailment.take_if(|_| is_stuck && replica.status().leads.is_some());
            let mut store = replica.machine().clone();
            let reply = store.apply(index, entry);
            let applied = Applied { index, result: (store, reply), left: Observed::of(replica) };
            let (incarnation, applied) = (node.incarnation, Box::new(applied));
            let mut took_us = self.random.u64(level_2.apply_us.clone());
            if !self.converging && self.random.u8(0..64) == 0 {
                // Such an entry takes longer than an election or the copy of a snapshot.
                let faults_us = self.plan.fault_phase_us.saturating_sub(self.queue.now_us());
                took_us += self.random.u64(self.plan.fault_for_us.clone()).min(faults_us);
            }
            self.queue.after(took_us, Event::Applied { node: at, incarnation, applied });
            self.tally.cases.count(Case::Offloaded);
        }
    }

    /// Hands the result of a costly entry to the replica, unless its node has stopped since `incarnation`.
    pub fn take_applied(
        &mut self,
        at: usize,
        incarnation: u64,
        Applied { index, result, left }: Applied,
    ) -> Result<(), Violation> {
        if self.nodes[at].incarnation != incarnation {
            self.tally.cases.count(Case::OffloadCrashed);
            return Ok(());
        }
        self.trace.note(self.queue.now_us(), Subject::Routine, || {
            format!("n{} has applied entry {index} in another thread", at + 1)
        });
        let replica = self.nodes[at].memory.replica.as_mut().expect("it has not stopped");
        let (before, cases) = (Observed::of(replica), &mut self.tally.cases);
        cases.add(Case::OffloadElection, before.promised != left.promised);
        let has_entered = before.promised.roster() != left.promised.roster();
        cases.add(Case::OffloadRoster, has_entered);
        cases.add(Case::OffloadSnapshot, before.applied > index && !has_entered);
        replica.applied_elsewhere(index, result, &mut self.output);
        self.events.record_call(&before, replica, &self.output);
        let after = Observed::of(replica);
        self.stepped(at, (before, after))
    }
}

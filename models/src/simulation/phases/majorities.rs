//! Every majority serves: after the faults, each majority of the last roster must decide writes while all
//! other nodes stay down. Each is tried on its own copy of the world, before any member has caught up.

use super::convergence::HEALED_TIMEOUTS_MAX;
use crate::simulation::plan::Fault;
use crate::simulation::world::World;
use crate::simulation::world::checks::Violation;
use crate::simulation::world::node::position;
use std::mem;

impl World {
    /// Tries each majority, and leaves the world as it was. All nodes must have been restarted.
    pub(crate) fn try_each_majority(&mut self) -> Result<(), Violation> {
        // Until a change is done, the last roster is not known.
        if !self.has_formed() || self.may_change() {
            return Ok(());
        }
        let (voters, quorum) = (self.voter_positions(), self.roster().members.quorum());
        let sets = (0..1_u32 << voters.len()).filter(|set| set.count_ones() as usize == quorum);
        let history = mem::take(&mut self.history);
        let original = self.clone();
        for set in sets {
            let chosen = (0..).zip(&voters).filter(|(bit, _)| set >> bit & 1 == 1);
            let majority: Vec<usize> = chosen.map(|(_, at)| *at).collect();
            self.serve_alone(&majority).map_err(|violation| {
                let nodes: Vec<usize> = majority.iter().map(|at| at + 1).collect();
                format!("with only the nodes {nodes:?}, a majority: {violation}")
            })?;
            let World { tally, trace, random, .. } = mem::replace(self, original.clone());
            self.tally = tally;
            self.random = random;
            self.trace.take_hash(&trace);
        }
        self.history = history;
        Ok(())
    }

    fn serve_alone(&mut self, majority: &[usize]) -> Result<(), Violation> {
        self.tally.injected(Fault::Majority);
        self.tally.effective(Fault::Majority);
        self.note(|| format!("nemesis: stops all nodes but {majority:?}, counted from 0"));
        let members = self.roster().members;
        for at in 0..self.plan.nodes {
            if !majority.contains(&at) {
                self.shut_down(at)?;
            } else if self.random.bool() {
                self.crash(at)?;
                self.restart(at)?;
            }
        }
        self.plan.known = members.iter().map(position).collect();
        self.forget_stopped_nodes()?;
        self.serve(1, 2 * HEALED_TIMEOUTS_MAX, false).map(|_| ())
    }
}

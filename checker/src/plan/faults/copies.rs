//! The crashes that a seed tests on copies of its disks, and the real crash that confirms one.

use quorate_client::wire::NodeId;
use quorate_harness::faults::kinds::kill::{KILL, POWER_LOSS, RESTART_ALL};
use quorate_harness::faults::{Aim, Kind, NodeName};
use quorate_lab::disk::CallId;
use serde::{Deserialize, Serialize};

use crate::plan::Plan;

/// A crash of one node that the system must survive.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Crash {
    pub node: u16,
    /// `kill` or `power-loss`.
    pub kind: Kind,
}

/// A crash at one call to a disk, whatever other faults are active. It ends the load.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct FinalCrash {
    #[serde(flatten)]
    pub crash: Crash,
    pub call: CallId,
    /// Decides what a power loss undoes.
    pub seed: u64,
}

impl FinalCrash {
    pub(crate) fn node(&self) -> NodeId {
        NodeId(self.crash.node)
    }

    /// `None` for a kill.
    pub(crate) fn power_loss_seed(&self) -> Option<u64> {
        (self.crash.kind == POWER_LOSS).then_some(self.seed)
    }
}

impl Plan {
    /// Whether the system must keep its data when all nodes end at once.
    pub(crate) fn survives_restart_all(&self) -> bool {
        self.subject().refusal(RESTART_ALL, self.load.workload, self.target.nodes).is_none()
    }

    /// Of the outline of a search: why its seeds test no copies, although it has faults that crash nodes.
    pub(crate) fn obstacle_to_copies(&self) -> Option<&'static str> {
        let has_crashes = [KILL, POWER_LOSS].iter().any(|kind| self.faults.kinds.contains(kind));
        if !has_crashes || self.load.workload.is_of_maelstrom() {
            None
        } else if self.allowed_crashes(&self.target.ids()).is_empty() {
            Some("crashes are aimed only at a leader or a follower")
        } else if !self.time.is_virtual() {
            Some("only a deterministic run can confirm them")
        } else if !self.has_disks() {
            Some("the disks are not simulated; add --disk strict, if `checker doctor` allows it")
        } else if self.command_lanes() > 0 {
            Some("test commands may not expect a crash at any moment")
        } else if !self.survives_restart_all() {
            Some("the system need not survive restart-all")
        } else {
            None
        }
    }

    /// The crashes of these nodes that the kinds and their aims allow.
    pub(crate) fn allowed_crashes(&self, ids: &[NodeId]) -> Vec<Crash> {
        let mut crashes = Vec::new();
        for kind in [KILL, POWER_LOSS] {
            if !self.faults.kinds.contains(&kind) || self.load.workload.is_of_maelstrom() {
                continue;
            }
            for &id in ids {
                let is_allowed =
                    self.faults.requests_of(kind).iter().any(|request| match request.aim {
                        Some(Aim::Named(named)) => named.all().contains(&NodeName::Id(id)),
                        // A copy does not know who has led at its moment.
                        _ => ids.len() == 1 || !request.names_leader(),
                    });
                if is_allowed {
                    crashes.push(Crash { node: id.0, kind });
                }
            }
        }
        crashes
    }
}

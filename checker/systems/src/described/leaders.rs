//! Observes whether the field `leader` distinguishes the nodes. Otherwise faults would miss the leader unnoticed.

use std::thread;
use std::time::{Duration, Instant};

use super::{COMMAND_PAUSE, Source};
use crate::faults::node_names;
use crate::nodes::Nodes;

/// Beyond a failover, the time in which a replaced leader steps down.
const STEP_DOWN_TIME: Duration = Duration::from_secs(3);

impl Source {
    /// Fails with the cause and the remedy if several nodes keep claiming to lead. Call it before any fault.
    pub fn check_single_leader(&self, nodes: &Nodes) -> Result<(), String> {
        let mut claimants = nodes.ids();
        if self.description().leader.is_none() || claimants.len() < 2 {
            return Ok(());
        }
        let deadline = Instant::now() + self.failover() + STEP_DOWN_TIME;
        while Instant::now() < deadline {
            claimants.retain(|id| {
                nodes
                    .status(*id)
                    .into_iter()
                    .flatten()
                    .any(|replica| replica.leads && replica.group == 0)
            });
            if claimants.len() < 2 {
                return Ok(());
            }
            thread::sleep(COMMAND_PAUSE);
        }
        Err(format!(
            "{} all claim to lead, before any fault; let `leader` succeed only on the leader (curl needs -f). If it does, the nodes do not form one cluster, or their election has a bug: see their logs",
            node_names(&Vec::from_iter(claimants.iter().map(|id| id.0)))
        ))
    }
}

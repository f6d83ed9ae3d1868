//! The fault that kills followers as they vote.
//!
//! The leader is cut off. Followers are killed at the moment in which they promise to follow a new leader.
//! They are restarted on the old leader's side of the cut, where they do not reach the new leader. Later,
//! only the old leader is cut off, so that they reach the new one. If the followers forgot their promise,
//! both leaders had a quorum, and the writes of one are lost.
//!
//! A run of Quorate has this fault if it has both `kill` and `partition`.

use std::io;

use quorate_client::wire::NodeId;

use super::partition::PARTITION;
use super::{Blocks, Fault, Injection, Kind, Links, Options, Scene, Target, Traits};
use super::{cut_off, reached};
use crate::faults::definition::EventKind;
use crate::proxy::Triggered;

pub(crate) const VARIANT: &str = "kill-voters";

/// The interval of checks of the vote trigger. It is so short that the voters have not yet received
/// anything from the new leader.
const TRIGGER_MS: u64 = 1;

/// Returns the fault if it is possible. It also cuts links, so it needs the kind [`PARTITION`], and at
/// least three nodes.
pub(crate) fn possible(kind: Kind, options: &Options) -> Option<Fault> {
    let may_cut = options.kinds.contains(&PARTITION) && options.nodes.len() > 2;
    (options.sees_votes && may_cut).then(|| Fault::new(kind).named(VARIANT))
}

#[derive(Default)]
pub(crate) struct KillVoters {
    /// Whether the vote trigger of the proxy is set.
    waits_for_votes: bool,
    /// The latest start of the last phase, and its link faults.
    later: Option<(u64, Links)>,
}

impl Injection for KillVoters {
    fn units(&self) -> &'static [&'static str] {
        &["nodes", "packets"]
    }

    fn traits(&self) -> Traits {
        let fixed_target = Some(Target::Leader);
        Traits { fixed_target, blocks: Blocks::Links, ends_nodes: true, ..Traits::default() }
    }

    fn detail(&self) -> String {
        String::from(" voters")
    }

    fn aim(&mut self, scene: &Scene<'_>) -> Links {
        let order = &scene.own.order;
        // Together with these voters, the old leader has a quorum.
        scene.proxy.set_vote_trigger(order[0], order.len() / 2);
        self.waits_for_votes = true;
        cut_off(&scene.own.nodes, order)
    }

    fn due_ms(&self, now_ms: u64) -> Option<u64> {
        // The last phase starts when the wait for votes ends, or earlier.
        self.waits_for_votes.then_some(now_ms + TRIGGER_MS)
    }

    /// Starts the next phase if its time has come, or if the vote trigger has a new event.
    fn tick(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        if let Some((_, links)) = self.later.take_if(|(due_ms, _)| *due_ms <= scene.now_ms) {
            scene.set_links(links);
        }
        if !self.waits_for_votes {
            return Ok(());
        }
        let Some(triggered) = scene.proxy.triggered() else { return Ok(()) };
        match &triggered {
            Triggered::Promised { voters, .. } => self.kill(scene, voters)?,
            Triggered::Accepted => {
                self.waits_for_votes = false;
                if let Some((_, links)) = self.later.take() {
                    scene.set_links(links);
                }
            }
        }
        scene.events.push(EventKind::Triggered(triggered));
        Ok(())
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        if self.waits_for_votes {
            scene.proxy.remove_vote_trigger();
            // The trigger may have cut any link.
            scene.apply(&scene.proxy.links());
        }
        // Killed voters were already restarted, unless there was an error.
        scene.restart()
    }
}

impl KillVoters {
    /// Kills and restarts the voters, and moves them to the old leader's side of the cut.
    fn kill(&mut self, scene: &mut Scene<'_>, voters: &[NodeId]) -> io::Result<()> {
        // Entries that the old leader and the voters choose now must survive the later quorum of
        // the voters and the new leader.
        let later_ms = scene.now_ms + scene.left_ms() * 2 / 3;
        self.later = Some((later_ms, cut_off(&scene.own.nodes, &scene.own.order)));
        scene.own.nodes.extend(voters);
        let mut killed = voters.to_vec();
        killed.retain(|voter| !scene.others.keep_down(*voter));
        for voter in &killed {
            scene.own.affected += u64::from(reached(scene.cluster.kill(*voter))?);
        }
        scene.set_links(cut_off(&scene.own.nodes, &scene.own.order));
        killed.iter().try_for_each(|voter| scene.cluster.restart(*voter))
    }
}

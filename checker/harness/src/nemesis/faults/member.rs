//! Changes of members: [`Fault::Replace`] and [`Fault::Remove`].

use std::io;

use quorate_client::wire::NodeId;

use super::{
    Blocks, Fault, Hold, Injection, Others, Scene, Supply, Target, for_all, in_turn, reached,
};

/// How long a change of members may take after all other faults are healed. The final checks wait
/// longer, and report a change that does not end.
const CHANGE_MS: u64 = 5_000;

/// Draws changes. Each affects one node: if two members lost their disks at a time, acknowledged
/// writes could be lost.
pub fn draw() -> Supply {
    let targets = [Target::Leader, Target::One];
    in_turn([targets.map(Fault::Replace), targets.map(Fault::Remove)].concat())
}

/// Whether one of `others` removes the node.
pub fn is_removed(node: NodeId, others: Others<'_>) -> bool {
    others.of::<Change>().any(|(change, nodes)| change.removes && nodes.contains(&node))
}

pub struct Change {
    target: Target,
    /// Whether the node is removed first, and gets its new disk only to heal.
    removes: bool,
    /// After the planned time: the time at which the change counts as healed, even if its node does
    /// not vote yet.
    awaited_until_ms: Option<u64>,
    affected: u64,
}

impl Change {
    pub fn replacing(target: Target) -> Change {
        Change { target, removes: false, awaited_until_ms: None, affected: 0 }
    }

    pub fn removing(target: Target) -> Change {
        Change { removes: true, ..Change::replacing(target) }
    }
}

impl Injection for Change {
    fn target(&self) -> Target {
        self.target
    }

    fn blocks(&self) -> Blocks {
        Blocks::NodesAndLinks
    }

    fn ends_nodes(&self) -> bool {
        true
    }

    fn start(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        for node in scene.working() {
            if !scene.cluster.start_change(node, self.removes)? {
                continue;
            }
            if !self.removes {
                replace_disk(scene, node)?;
            }
            self.affected += 1;
        }
        Ok(())
    }

    fn affected(&mut self, _: &mut Scene<'_>) -> u64 {
        self.affected
    }

    /// A change stays active until its last command ends. Otherwise the results would omit an outage
    /// while the node is added, and count the node towards a quorum.
    fn lingers(&mut self, scene: &mut Scene<'_>) -> io::Result<bool> {
        if self.affected == 0 {
            return Ok(false);
        }
        let (node, is_first) = (scene.own.nodes[0], self.awaited_until_ms.is_none());
        let may_be_blocked = scene.others.iter().count() > scene.others.of::<Change>().count();
        if is_first || may_be_blocked {
            self.awaited_until_ms = Some(scene.now_ms + CHANGE_MS);
        }
        let is_awaited = Some(scene.now_ms) < self.awaited_until_ms;
        let lingers = scene.cluster.changing() == Some(node) && is_awaited;
        if is_first && self.removes {
            replace_disk(scene, node)?;
        }
        Ok(lingers)
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        // If the load ended early, `lingers` has not replaced the disk.
        if self.removes && self.affected > 0 && self.awaited_until_ms.is_none() {
            return for_all(scene.own.nodes.clone(), |node| replace_disk(scene, node));
        }
        Ok(())
    }
}

/// Restarts the node of the current change with an empty disk. If another fault keeps it down or
/// paused, it stays so.
fn replace_disk(scene: &mut Scene<'_>, node: NodeId) -> io::Result<()> {
    scene.cluster.discard_disk();
    if scene.others.keep(node, Hold::Down) {
        return Ok(());
    }
    reached(scene.cluster.kill(node))?;
    scene.cluster.restart(node)?;
    if scene.others.let_work(node) { Ok(()) } else { reached(scene.cluster.pause(node)).map(drop) }
}

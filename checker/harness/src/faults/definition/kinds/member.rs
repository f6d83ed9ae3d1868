//! Changes of members. With `replace`, a member is killed, joins again with a new disk, and votes once
//! it has all entries. With `remove`, it is first removed and keeps running; if the cluster refuses
//! that, only the disk is replaced.
//!
//! The changes are made with `kv`, whose output is in `nodes/members.log`; refused commands there
//! are normal. With `quorate-etcd`, the checker uses etcd's calls instead, unless
//! `--set members=kv` is given.

use std::io;

use quorate_client::wire::NodeId;

use super::{
    Aims, Fault, Hold, Idle, Injection, Kind, Needs, Others, Row, Scene, Target, Traits, for_all,
    in_turn, reached,
};

/// A member gets a new disk.
pub const MEMBER: Kind = Kind(&Row {
    spaced_weight: Some(2.0),
    needs: Needs::Members,
    nodes_min: 3,
    // A member is not replaced while another one is.
    idle: Idle::Skipped,
    aims: Aims::Nodes { allowed: &TARGETS, revealing: &TARGETS },
    variants: &["replace", "remove"],
    draw: |kind, _| {
        let aimed = |variant| TARGETS.map(|target| Fault::new(kind).named(variant).at(target));
        in_turn(kind.variants.iter().copied().flat_map(aimed).collect())
    },
    ..Row::new("member", |fault| {
        Box::new(Change { removes: fault.variant == "remove", awaited_until_ms: None })
    })
});

/// One node: if two members lost their disks at a time, acknowledged writes could be lost.
const TARGETS: [Target; 2] = [Target::Leader, Target::One];

/// How long a change of members may take after all other faults are healed. The final checks wait
/// longer, and report a change that does not end.
const CHANGE_MS: u64 = 5_000;

/// Whether one of `others` removes the node.
pub(super) fn is_removed(node: NodeId, others: Others<'_>) -> bool {
    others.of::<Change>().any(|(change, nodes)| change.removes && nodes.contains(&node))
}

struct Change {
    /// Whether the node is removed first, and gets its new disk only to heal.
    removes: bool,
    /// After the planned time: the time at which the change counts as healed, even if its node does
    /// not vote yet.
    awaited_until_ms: Option<u64>,
}

impl Injection for Change {
    fn traits(&self) -> Traits {
        Traits { ends_nodes: true, ..Traits::default() }
    }

    fn detail(&self) -> String {
        String::from(if self.removes { ", removal requested" } else { ", new disk" })
    }

    fn start(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        for node in scene.working() {
            if !scene.cluster.start_change(node, self.removes)? {
                continue;
            }
            if !self.removes {
                replace_disk(scene, node)?;
            }
            scene.own.affected += 1;
        }
        Ok(())
    }

    /// A change stays active until its last command ends. Otherwise the results would omit an outage
    /// while the node is added, and count the node towards a quorum.
    fn lingers(&mut self, scene: &mut Scene<'_>) -> io::Result<bool> {
        if scene.own.affected == 0 {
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
        if self.removes && scene.own.affected > 0 && self.awaited_until_ms.is_none() {
            return for_all(scene.own.nodes.clone(), |node| replace_disk(scene, node));
        }
        Ok(())
    }
}

/// Restarts the node of the current change with an empty disk. If another fault keeps it down or
/// paused, it stays so.
fn replace_disk(scene: &mut Scene<'_>, node: NodeId) -> io::Result<()> {
    scene.cluster.discard_disk();
    // Only a new process gets the new disk.
    if !scene.others.keep(node, Hold::Ended) {
        reached(scene.cluster.kill(node))?;
    }
    if scene.others.keep_down(node) {
        return Ok(());
    }
    scene.cluster.restart(node)?;
    if scene.others.let_work(node) { Ok(()) } else { reached(scene.cluster.pause(node)).map(drop) }
}

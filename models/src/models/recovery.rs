//! Model of recovery: nodes crash and restart from their disks. Syncs are separate actions, so
//! messages wait for the writes that they depend on, and a crash loses unsynced writes.
//!
//! Not covered: snapshots, and damaged disks and torn records, which the simulator covers.

use super::append::{ModelProperty, search};
use super::overrides::Overrides;
use super::replication::reachable;
use crate::cluster::{Bounds, Budget, Node, Shared, Writes};
use crate::search::{Search, Size};
use quorate_core::protocol::Message;

/// Reachability goals of searches with crashes.
fn crashes() -> Vec<ModelProperty> {
    let mut all = reachable();
    all.extend([
        ModelProperty::sometimes("an entry is decided that a stopped node lacks", |_, world| {
            !world.oracle.decided().is_empty()
                && world
                    .nodes
                    .iter()
                    .any(|node| node.replica.is_none() && node.disk.durable.accepted().1.0 == 0)
        }),
        ModelProperty::sometimes("a promise waits for the disk", |_, world| {
            world.nodes.iter().any(|node| {
                let written = node.disk.durable.promise();
                node.replica.as_ref().is_some_and(|replica| replica.status().promised > written)
            })
        }),
        ModelProperty::sometimes("an entry waits for the disk", |_, world| {
            world.nodes.iter().any(|node| {
                let written = node.disk.durable.accepted().1;
                node.replica.as_ref().is_some_and(|replica| replica.status().accepted > written)
            })
        }),
        ModelProperty::sometimes("a restarted node is part of the quorum", |_, world| {
            let has_entry = |node: &&Shared<Node<_>>| node.disk.durable.accepted().1.0 > 0;
            let restarted = |node: &Shared<Node<_>>| {
                node.replica.as_ref().is_some_and(|replica| replica.status().boot > 1)
            };
            // Exactly a quorum has the entry, so each of its nodes is needed.
            let quorum = world.nodes.len() / 2 + 1;
            !world.oracle.decided().is_empty()
                && world.nodes.iter().filter(has_entry).count() == quorum
                && world.nodes.iter().filter(has_entry).any(restarted)
        }),
        ModelProperty::sometimes("a crash loses an entry that the leader had sent", |_, world| {
            let sent = world.network.in_transit().any(|sent| match &sent.message {
                Message::Accept { entries, .. } => !entries.is_empty(),
                _ => false,
            });
            sent && world.nodes.iter().all(|node| node.disk.durable.accepted().1.0 == 0)
                && world.nodes.iter().all(|node| node.disk.unsynced.is_empty())
                && world.replicas().all(|replica| replica.status().accepted.0 == 0)
        }),
    ]);
    all
}

pub(super) fn searches(overrides: &Overrides) -> Vec<Search> {
    let bounds = |elections, entries, crashes, candidates: &[u16]| {
        let budget = Budget { elections, entries, crashes, ..Budget::default() };
        let candidates = candidates.to_vec();
        Bounds { writes: Writes::Later, candidates, ..Bounds::new(budget) }
    };
    let in_turn = |bounds| Bounds { in_turn: true, ..bounds };
    vec![
        search(overrides, Size::Small, bounds(1, 1, 1, &[1]), crashes),
        search(overrides, Size::Small, bounds(1, 1, 1, &[1, 2, 3]), crashes),
        search(overrides, Size::Small, in_turn(bounds(2, 1, 1, &[1, 1])), crashes),
        search(overrides, Size::Small, bounds(1, 1, 2, &[1]), crashes),
        search(overrides, Size::Full, bounds(1, 2, 1, &[1]), crashes),
        search(overrides, Size::Full, in_turn(bounds(2, 1, 1, &[1, 2])), crashes),
    ]
}

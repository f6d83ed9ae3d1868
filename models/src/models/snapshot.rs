//! Model of snapshots: a follower needs entries that the leader has trimmed, while an old and a new
//! snapshot are in transit to it.
//!
//! Not covered: crashes in clusters of more than two nodes, more than one election on a path,
//! snapshots of more than two pieces.

use super::append::{ModelProperty, search, search_after};
use super::overrides::Overrides;
use super::replication::reachable;
use crate::cluster::Move::{Arrive, Elect, Exchange, Propose, Tick};
use crate::cluster::{Bounds, Budget, Node, Setup, Shared, Writes};
use crate::search::{Search, Size};
use quorate_core::protocol::{Envelope, Message, NodeId};

/// Reachability goals of searches in which a follower installs a snapshot.
fn installs() -> Vec<ModelProperty> {
    let mut all = reachable();
    all.extend([
        ModelProperty::sometimes("a log is trimmed", |_, world| {
            world.replicas().any(|replica| replica.status().first.0 > 0)
        }),
        ModelProperty::sometimes("a node installs the snapshot of another one", |_, world| {
            world.has_installed_snapshot
        }),
    ]);
    all
}

/// Reachability goals of searches with two snapshots in transit to one follower.
fn overtaken() -> Vec<ModelProperty> {
    let mut all = installs();
    all.push(ModelProperty::sometimes("pieces of two snapshots are in transit", |_, world| {
        let mut indexes = world.network.in_transit().filter_map(|sent| match sent.message {
            Message::SnapshotPiece { index, .. } => Some((sent.to, index)),
            _ => None,
        });
        indexes
            .next()
            .is_some_and(|first| indexes.any(|other| other.0 == first.0 && other != first))
    }));
    all
}

/// n3 led, and wrote two entries that no other node has.
const LONGER: Setup =
    Setup { summary: "n3 wrote alone", moves: &[Elect(3), Exchange(3, 2), Propose(3), Propose(3)] };

/// n5 led, and wrote one entry that no other node has. n4 prepares to lead, and must adopt n3's
/// log, which starts with a snapshot and was accepted under n5's ballot. Before n4 requests that
/// log, n3 leads under a higher ballot, decides another entry, and includes it in a new snapshot.
const OVERTAKEN: Setup = Setup {
    summary: "n5 wrote alone, n4 prepared, n3 led",
    moves: &[
        Elect(5),
        Exchange(5, 1),
        Exchange(5, 2),
        Exchange(5, 3),
        Exchange(5, 1),
        Exchange(5, 2),
        Exchange(5, 3),
        Propose(5),
        Exchange(5, 1),
        Exchange(5, 2),
        Exchange(5, 3),
        Tick(5),
        Arrive(5, 1),
        Arrive(5, 2),
        Arrive(5, 3),
        Propose(5),
        Elect(4),
        Exchange(4, 1),
        Elect(4),
        Exchange(4, 1),
        Exchange(4, 3),
        Elect(3),
        Exchange(3, 1),
        Exchange(3, 2),
        Exchange(3, 1),
        Exchange(3, 2),
        Propose(3),
        Exchange(3, 1),
        Exchange(3, 2),
    ],
};

/// Reachability goals of searches in which the log that a leader wants to adopt has changed.
fn refused() -> Vec<ModelProperty> {
    let mut all = reachable();
    all.push(ModelProperty::sometimes("a node reports that its log has changed", |_, world| {
        world.network.in_transit().any(|sent| {
            let Envelope { from, to, .. } = **sent;
            let reported = matches!(sent.message, Message::Hello(_));
            reported && (from, to) == (NodeId(3), NodeId(4))
        })
    }));
    all
}

/// Reachability goals of searches in which a snapshot replaces a longer log.
fn replaced() -> Vec<ModelProperty> {
    let mut all = installs();
    all.push(ModelProperty::sometimes(
        "a log is longer than the snapshot that replaces it",
        |_, world| {
            world.network.in_transit().any(|sent| match &sent.message {
                Message::SnapshotPiece { index, .. } => {
                    let replica = world.node(sent.to).replica.as_ref();
                    replica.is_some_and(|replica| replica.status().accepted > *index)
                }
                _ => false,
            })
        },
    ));
    all
}

/// Reachability goals of searches in which nodes with snapshots crash.
fn crashes() -> Vec<ModelProperty> {
    let mut all = reachable();
    all.extend([
        ModelProperty::sometimes("a snapshot waits for the disk", |_, world| {
            world.nodes.iter().any(|node| !node.disk.saving.is_empty())
        }),
        ModelProperty::sometimes("a stopped node can only restart from a snapshot", |_, world| {
            let trimmed = |node: &Shared<Node<_>>| node.disk.durable.log().first().0 > 0;
            world.nodes.iter().any(|node| node.replica.is_none() && trimmed(node))
        }),
    ]);
    all
}

pub(super) fn searches(overrides: &Overrides) -> Vec<Search> {
    let bounds = |entries, duplicates, message_bytes| {
        let budget = Budget { elections: 1, entries, duplicates, ..Budget::default() };
        let bounds = Bounds::new(budget);
        Bounds { candidates: vec![1], snapshot_every: 1, message_bytes, ..bounds }
    };
    let crash = |entries| {
        let budget = Budget { elections: 1, entries, crashes: 1, ..Budget::default() };
        let bounds = Bounds { nodes: 2, candidates: vec![1], ..Bounds::new(budget) };
        Bounds { snapshot_every: 1, message_bytes: 8, writes: Writes::Later, ..bounds }
    };
    let lagging = {
        let budget = Budget { elections: 1, entries: 2, ..Budget::default() };
        let links = vec![(1, 2), (2, 3)];
        Bounds { candidates: vec![2], links, snapshot_every: 1, ..Bounds::new(budget) }
    };
    // n5 is linked only to n4.
    let overtaken_leader = {
        let budget = Budget { retransmissions: 2, heartbeats: 1, ..Budget::default() };
        let bounds =
            Bounds { candidates: vec![4], links: vec![(3, 4), (4, 5)], ..Bounds::new(budget) };
        Bounds { nodes: 5, snapshot_every: 1, ..bounds }
    };
    vec![
        search(overrides, Size::Small, bounds(1, 0, 8), installs),
        search(overrides, Size::Small, crash(1), crashes),
        search_after(OVERTAKEN, overrides, Size::Small, overtaken_leader, refused),
        search(overrides, Size::Small, bounds(1, 1, 8), installs),
        search(overrides, Size::Small, bounds(2, 0, 8), installs),
        search(overrides, Size::Small, bounds(2, 0, 4), installs),
        search_after(LONGER, overrides, Size::Small, lagging, replaced),
        search(overrides, Size::Small, bounds(2, 1, 8), overtaken),
        search(overrides, Size::Small, bounds(2, 1, 4), overtaken),
    ]
}

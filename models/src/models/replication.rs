//! Model of replication: leaders compete for one log over a network that loses, duplicates and
//! reorders messages.
//!
//! Not covered: crashes (see `recovery`), elections by heartbeat (see `election`), more than three
//! elections on a path, logs of more than two entries.

use super::append::{ModelProperty, search, search_after};
use super::overrides::Overrides;
use crate::cluster::Move::{Arrive, Elect, Exchange, Propose};
use crate::cluster::{Bounds, Budget, Setup};
use crate::search::{Search, Size};
use quorate_core::protocol::{Index, Message};

/// Reachability goals of every search that decides entries.
pub(super) fn reachable() -> Vec<ModelProperty> {
    vec![
        ModelProperty::sometimes("a leader completes its prepare phase", |_, world| {
            world.replicas().any(|replica| replica.status().leads.is_some())
        }),
        ModelProperty::sometimes("an entry is decided", |_, world| {
            world.replicas().any(|replica| replica.status().decided.0 > 0)
        }),
    ]
}

/// Reachability goals of searches with late messages.
fn gaps() -> Vec<ModelProperty> {
    let mut all = reachable();
    all.push(ModelProperty::sometimes("a follower reports a gap", |_, world| {
        world.network.in_transit().any(|sent| matches!(sent.message, Message::Hello(_)))
    }));
    all.push(ModelProperty::sometimes("all nodes decide all entries", |model, world| {
        let all = u64::from(model.bounds.budget.entries);
        world.replicas().all(|replica| replica.status().decided.0 == all)
    }));
    all
}

/// Reachability goals of searches with several leaderships.
pub(super) fn rivals() -> Vec<ModelProperty> {
    let mut all = reachable();
    all.extend([
        ModelProperty::sometimes("two replicas lead at once", |_, world| {
            world.replicas().filter(|replica| replica.status().leads.is_some()).count() > 1
        }),
        ModelProperty::sometimes("an outdated leader is sent a nack", |_, world| {
            world.network.in_transit().any(|sent| matches!(sent.message, Message::Nack { .. }))
        }),
        ModelProperty::sometimes("a decided entry outlives its leadership", |_, world| {
            let leads = |ballot| {
                let mut leads = world.replicas().filter_map(|replica| replica.status().leads);
                leads.any(|later| later > ballot)
            };
            world.oracle.decided().first().is_some_and(|decided| leads(decided.under))
        }),
        ModelProperty::sometimes("a later leader starts without an accepted entry", |_, world| {
            let mut writes = world.replicas().map(|replica| replica.status());
            writes.any(|status| status.accepted_ballot.round > 1 && status.accepted.0 == 0)
                && world.nodes.iter().any(|node| node.disk.durable.accepted().1.0 > 0)
        }),
    ]);
    all
}

/// Reachability goals of searches in which each of two leaders can have its own value.
fn disagreement() -> Vec<ModelProperty> {
    let mut all = rivals();
    all.push(ModelProperty::sometimes(
        "a node has another value than the decided one",
        |_, world| {
            let Some(decided) = world.oracle.decided().first() else { return false };
            let mut logs = world.replicas().map(|replica| replica.log());
            logs.any(|log| log.accepted() > Index::ZERO && *log.get(Index::ZERO) != *decided.entry)
        },
    ));
    all
}

/// Reachability goals of searches in which the leaders are not linked.
fn quorums() -> Vec<ModelProperty> {
    let mut all = reachable();
    all.push(ModelProperty::sometimes("the second leader decides too", |_, world| {
        let mut status = world.replicas().map(|replica| replica.status());
        status.any(|status| status.decided.0 > 0 && status.leads.is_some_and(|b| b.node.0 == 4))
    }));
    all
}

/// Reachability goals of searches with five nodes.
fn twice() -> Vec<ModelProperty> {
    let mut all = reachable();
    all.push(ModelProperty::sometimes(
        "a message is duplicated, and a promise arrives",
        |model, world| {
            world.left.duplicates < model.bounds.budget.duplicates
                && world.replicas().any(|replica| replica.status().leads.is_some())
        },
    ));
    all
}

/// n1 led, and wrote an entry that no other node has.
const ALONE: Setup =
    Setup { summary: "n1 wrote alone", moves: &[Elect(1), Exchange(1, 2), Propose(1)] };

/// n2 decided two entries with n1, which does not know that they are decided. Then n3 led, and
/// adopted them from n1. The next leader must adopt n3's log and send all of it to n1 again.
const IN_PIECES: Setup = Setup {
    summary: "n2 and n3 led",
    moves: &[
        Elect(2),
        Exchange(2, 1),
        Exchange(2, 1),
        Propose(2),
        Propose(2),
        Exchange(2, 1),
        Elect(3),
        Exchange(3, 1),
        Exchange(3, 1),
        Arrive(3, 2),
    ],
};

/// Reachability goals of searches in which a log is sent in pieces.
fn in_pieces() -> Vec<ModelProperty> {
    let leads = ModelProperty::sometimes("a leader completes its prepare phase", |_, world| {
        world.replicas().any(|replica| replica.status().leads.is_some())
    });
    let mut all = vec![leads];
    all.push(ModelProperty::sometimes("one of two pieces has arrived", |_, world| {
        let mut pieces = world.network.in_transit().filter_map(|sent| match sent.message {
            Message::Pulled { index, .. } => Some(index.0),
            _ => None,
        });
        // Both are sent together.
        pieces.next() == Some(1) && pieces.next().is_none()
    }));
    all
}

pub(super) fn searches(overrides: &Overrides) -> Vec<Search> {
    let bounds = |elections, entries, duplicates| {
        Bounds::new(Budget { elections, entries, duplicates, ..Budget::default() })
    };
    let four = |bounds: Bounds| Bounds { nodes: 4, candidates: vec![1, 4], ..bounds };
    // The third leader must adopt what the second one decided, although the first one wrote more.
    let in_turn = |bounds| {
        let links = vec![(1, 2), (2, 3)];
        Bounds { candidates: vec![1, 3, 1], in_turn: true, links, ..bounds }
    };
    // Two nodes on either side of n3, which alone reaches both sides: they must not count n3 twice
    // to get a quorum.
    let five = |bounds: Bounds| {
        let links = vec![(1, 2), (1, 3), (3, 5), (4, 5)];
        Bounds { nodes: 5, candidates: vec![1, 5], in_turn: true, links, ..bounds }
    };
    // n1 has an entry that the second leader never received.
    let stale = |bounds| {
        let links = vec![(1, 2), (2, 3)];
        Bounds { candidates: vec![1, 2], in_turn: true, links, ..bounds }
    };
    // n2 decides another entry, and its heartbeats reach n1.
    let beaten = Budget { elections: 1, entries: 1, heartbeats: 1, ..Budget::default() };
    let beaten = Bounds { links: vec![(1, 2), (2, 3)], candidates: vec![2], ..Bounds::new(beaten) };
    let pieces = |bounds| Bounds { candidates: vec![2], message_bytes: 1, ..bounds };
    // Each half of the nodes could decide alone if two of four were a quorum.
    let halves = |bounds| {
        let links = vec![(1, 2), (2, 4), (3, 4), (1, 3)];
        Bounds { candidates: vec![1, 4], in_turn: true, links, ..four(bounds) }
    };
    let repeating = Budget { elections: 1, entries: 1, retransmissions: 1, ..Budget::default() };
    let beating = Budget { elections: 1, entries: 1, heartbeats: 1, ..Budget::default() };
    // The explorer starts with this search: the smallest in which nodes can disagree on a value.
    let two_leaders = Bounds { candidates: vec![1, 2], in_turn: true, ..bounds(2, 2, 0) };
    vec![
        search(overrides, Size::Small, bounds(1, 1, 0), reachable),
        search(overrides, Size::Small, bounds(1, 2, 0), reachable),
        search(overrides, Size::Small, bounds(1, 1, 2), reachable),
        search(overrides, Size::Small, Bounds::new(repeating), reachable),
        search(overrides, Size::Small, Bounds::new(beating), gaps),
        search(overrides, Size::Small, bounds(2, 1, 0), rivals),
        search(overrides, Size::Small, four(bounds(1, 1, 0)), reachable),
        search(overrides, Size::Small, in_turn(bounds(3, 2, 0)), rivals),
        search(overrides, Size::Small, halves(bounds(2, 2, 0)), quorums),
        search(overrides, Size::Small, five(bounds(2, 1, 1)), twice),
        search(overrides, Size::Small, stale(bounds(2, 2, 0)), rivals),
        search_after(ALONE, overrides, Size::Small, beaten, reachable),
        search_after(IN_PIECES, overrides, Size::Small, pieces(bounds(1, 0, 0)), in_pieces),
        Search {
            is_explored_first: true,
            ..search(overrides, Size::Small, two_leaders, disagreement)
        },
        search(overrides, Size::Full, bounds(2, 1, 1), rivals),
        search(overrides, Size::Full, four(bounds(2, 1, 0)), rivals),
    ]
}

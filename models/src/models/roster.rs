//! Model of changes of members: leaders of the old and the new roster compete for one log.
//!
//! Not covered: lost disks, which the simulator covers.

use quorate_core::protocol::{Ballot, NodeId, Roster};

use super::append::{ModelProperty, search_after};

use super::overrides::Overrides;
use crate::cluster::Move::{Change, Elect, Settle, Tick};
use crate::cluster::{Bounds, Budget, Setup, Writes};
use crate::search::{Search, Size};

/// Properties of all searches.
fn reachable() -> Vec<ModelProperty> {
    vec![
        ModelProperty::sometimes("a node leads in the new roster", |_, world| {
            world.replicas().any(|replica| leads_in(replica.status().leads, 2))
        }),
        ModelProperty::sometimes(
            "the last decided entry belongs to the new roster",
            |model, world| {
                let Some(last) = world.oracle.decided().last() else { return false };
                // Without entries of clients, the last one is the stop-sign.
                let is_change =
                    Roster::of_entry(&last.entry).is_some_and(|roster| roster.number == 2);
                last.under.roster() == 2 || is_change && model.bounds.budget.entries == 0
            },
        ),
    ]
}

/// Properties of searches with an election in the old roster.
fn rivals() -> Vec<ModelProperty> {
    let mut all = reachable();
    all.push(ModelProperty::sometimes("both rosters have a leader", |_, world| {
        let has = |number| world.replicas().any(|replica| leads_in(replica.status().leads, number));
        has(1) && has(2)
    }));
    all
}

fn leads_in(ballot: Option<Ballot>, roster: u32) -> bool {
    ballot.is_some_and(|ballot| ballot.roster() == roster)
}

/// n1 leads n2 and n3, and n4 has all entries, too.
const LEARNER: Setup = Setup {
    summary: "n4 became a learner",
    moves: &[
        Elect(1),
        Settle(1, 2),
        Settle(1, 3),
        Tick(1),
        Settle(1, 2),
        Change(1),
        Settle(1, 2),
        Settle(1, 3),
        Settle(1, 4),
        Tick(1),
        Settle(1, 2),
        Settle(1, 4),
    ],
};

/// n1 leads n2 and n3, and n4 and n5 have all entries, too.
const LEARNERS: Setup = Setup {
    summary: "n4 and n5 became learners",
    moves: &[
        Elect(1),
        Settle(1, 2),
        Settle(1, 3),
        Tick(1),
        Settle(1, 2),
        Change(1),
        Settle(1, 2),
        Settle(1, 3),
        Settle(1, 4),
        Settle(1, 5),
        Tick(1),
        Settle(1, 2),
        Settle(1, 4),
        Settle(1, 5),
    ],
};

/// n1 is the only voter, and n2 has all entries, too.
const ALONE: Setup = Setup {
    summary: "n2 became the learner of n1",
    moves: &[Elect(1), Change(1), Settle(1, 2), Tick(1), Settle(1, 2)],
};

/// n1 leads n2 and n3, and knows that n2 could lead.
const SUCCESSOR: Setup = Setup {
    summary: "n2 reported that it could lead",
    moves: &[
        Elect(1),
        Settle(1, 2),
        Settle(1, 3),
        Tick(2),
        Settle(1, 2),
        Tick(2),
        Settle(1, 2),
        Settle(2, 3),
        Tick(1),
        Settle(1, 2),
        Settle(1, 3),
    ],
};

/// Properties of the search in which the leader removes itself. n2 starts no election there.
fn handed_over() -> Vec<ModelProperty> {
    vec![ModelProperty::sometimes("n2 leads because of the hint of n1", |_, world| {
        let replica = world.node(NodeId(2)).replica.as_ref();
        replica.is_some_and(|replica| leads_in(replica.status().leads, 1))
    })]
}

/// Properties of the search in which one node replaces another.
fn handed_on() -> Vec<ModelProperty> {
    vec![
        ModelProperty::sometimes("n2 leads alone", |_, world| {
            world.replicas().any(|replica| leads_in(replica.status().leads, 3))
        }),
        // Only n1 decides the change to the last roster, and it enters that roster at once.
        ModelProperty::sometimes("n1 forgets in a crash that n2 leads alone", |_, world| {
            let rosters = [1, 2].map(|node| {
                let replica = world.node(NodeId(node)).replica.as_ref();
                replica.map(|replica| replica.roster_number())
            });
            rosters == [Some(2), Some(3)]
        }),
    ]
}

/// The searches of this model.
pub(super) fn searches(overrides: &Overrides) -> Vec<Search> {
    let choices = Budget { changes: 1, ..Budget::default() };
    let bounds = |elections, entries| Bounds {
        nodes: 4,
        rosters: vec![(vec![1, 2, 3], vec![4]), (vec![1, 2, 4], vec![])],
        candidates: vec![3],
        // The voters of either roster reach each other only through n1 and n2.
        links: vec![(1, 2), (1, 4), (2, 3)],
        ..Bounds::new(Budget { elections, entries, ..choices })
    };
    // The quorums n2, n3 of the old roster and n1, n4 of the new one have no node in common.
    let disjoint = |elections, entries, duplicates| Bounds {
        nodes: 5,
        rosters: vec![(vec![1, 2, 3], vec![4, 5]), (vec![1, 4, 5], vec![])],
        budget: Budget { elections, entries, duplicates, ..choices },
        ..bounds(0, 0)
    };
    let alone = Bounds {
        nodes: 2,
        founders: 1,
        rosters: vec![(vec![1], vec![2]), (vec![1, 2], vec![]), (vec![2], vec![])],
        candidates: vec![2],
        writes: Writes::Later,
        ..Bounds::new(Budget { elections: 1, changes: 2, crashes: 1, ..choices })
    };
    let leaves = Bounds {
        rosters: vec![(vec![2, 3], vec![])],
        candidates: vec![3],
        ..Bounds::new(Budget { elections: 1, ..choices })
    };
    let search =
        |size, setup, bounds, properties| search_after(setup, overrides, size, bounds, properties);
    vec![
        search(Size::Small, LEARNER, bounds(1, 0), rivals as fn() -> Vec<ModelProperty>),
        search(Size::Small, LEARNER, bounds(0, 1), reachable),
        search(Size::Small, ALONE, alone, handed_on),
        search(Size::Small, LEARNERS, disjoint(1, 1, 0), rivals),
        search(Size::Small, SUCCESSOR, leaves, handed_over),
        search(Size::Full, LEARNERS, disjoint(1, 1, 1), rivals),
        search(Size::Full, LEARNER, bounds(1, 1), rivals),
    ]
}

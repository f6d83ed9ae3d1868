//! Model of changes of members: leaders of the old and the new roster compete for one log.
//!
//! Not covered: lost disks, which the simulator covers.

use node::protocol::{Ballot, NodeId};

use crate::append_model::{ModelProperty, search_after};

use crate::cluster::Move::{Change, Elect, Settle, Tick};
use crate::cluster::{Bounds, Budget, Setup, Writes};
use crate::overrides::Overrides;
use crate::search::{Search, Size};

/// Properties of all searches.
fn reachable() -> Vec<ModelProperty> {
    vec![
        ModelProperty::sometimes("a node leads in the new roster", |_, world| {
            world.replicas().any(|replica| leads_in(replica.status().leads, 2))
        }),
        ModelProperty::sometimes("an entry is decided in the new roster", |_, world| {
            world.decided.last().is_some_and(|last| last.under.roster() == 2)
        }),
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
pub fn searches(overrides: &Overrides) -> Vec<Search> {
    let choices = Budget { changes: 1, ..Budget::default() };
    let bounds = |elections, entries| Bounds {
        nodes: 4,
        rosters: &[(&[1, 2, 3], &[4]), (&[1, 2, 4], &[])],
        candidates: vec![3],
        // The voters of either roster reach each other only through n1 and n2.
        links: &[(1, 2), (1, 4), (2, 3)],
        ..Bounds::new(Budget { elections, entries, ..choices })
    };
    // The quorums n2, n3 of the old roster and n1, n4 of the new one have no node in common.
    let disjoint = |elections, entries, duplicates| Bounds {
        nodes: 5,
        rosters: &[(&[1, 2, 3], &[4, 5]), (&[1, 4, 5], &[])],
        budget: Budget { elections, entries, duplicates, ..choices },
        ..bounds(0, 0)
    };
    let alone = Bounds {
        nodes: 2,
        founders: 1,
        rosters: &[(&[1], &[2]), (&[1, 2], &[]), (&[2], &[])],
        candidates: vec![2],
        writes: Writes::Later,
        ..Bounds::new(Budget { elections: 1, changes: 2, crashes: 1, ..choices })
    };
    let leaves = Bounds {
        rosters: &[(&[2, 3], &[])],
        candidates: vec![3],
        ..Bounds::new(Budget { elections: 1, ..choices })
    };
    let search = |size, setup, pinned, bounds, properties| {
        search_after(setup, overrides, size, pinned, bounds, properties)
    };
    vec![
        search(Size::Small, LEARNER, 11_955, bounds(1, 0), rivals as fn() -> Vec<ModelProperty>),
        search(Size::Small, LEARNER, 70_446, bounds(0, 1), reachable),
        search(Size::Small, ALONE, 144_262, alone, handed_on),
        search(Size::Small, LEARNERS, 120_304, disjoint(1, 1, 0), rivals),
        search(Size::Small, SUCCESSOR, 26_573, leaves, handed_over),
        search(Size::Full, LEARNERS, 1_568_389, disjoint(1, 1, 1), rivals),
        search(Size::Full, LEARNER, 1_448_207, bounds(1, 1), rivals),
    ]
}

//! Model of leader election alone: ticks and heartbeats on fixed topologies, with loss, delay and
//! duplication. In the searches, no leader completes its prepare phase, and followers learn of it
//! only from heartbeats. But the fair phase follows each state of a small search: then a leader
//! must be elected, serve, stay, and hand over.
//!
//! Not covered: preferred replicas; stalled disks; timeouts that adapt, because no path is long
//! enough for two silences. The simulator checks those, and that a leader is elected *in time*.
//!
//! The small searches also run the fair phase from each state, and the leader must then stay. Only
//! the simulator finds the mutants `timeout-never-adapts` and `outage-lengthens-timeout`.

use super::append::{ModelProperty, search, search_after};
use super::overrides::Overrides;
use crate::cluster::Move::{Elect, Exchange, Propose, Settle, Tick};
use crate::cluster::{Bounds, Budget, Elections, Setup};
use crate::search::{Search, Size};
use quorate_core::protocol::{Ballot, Message, NodeId, Replica, StateMachine};

const NO_LEADER_WITHOUT_QUORUM: &str = "a node that reaches no quorum never leads";

/// Properties of every search of elections.
fn elected() -> Vec<ModelProperty> {
    vec![
        // A node without a quorum cannot decide anything, and would only obstruct the others.
        ModelProperty::always(NO_LEADER_WITHOUT_QUORUM, |model, world| {
            let reaches = |node: NodeId| {
                let others = (1..=model.bounds.nodes).map(NodeId);
                others.filter(|other| *other == node || model.bounds.linked(node, *other)).count()
            };
            world.replicas().filter(|replica| leads(replica)).all(|replica| {
                // Counts the quorum independently of the code under test.
                2 * reaches(replica.config().node) > usize::from(model.bounds.nodes)
            })
        }),
        ModelProperty::sometimes("a replica is elected", |_, world| world.replicas().any(leads)),
        ModelProperty::sometimes("a replica reports that it sees its leader", |_, world| {
            world.network.in_transit().any(|sent| match sent.message {
                Message::HeartbeatReply { leader, sees_leader, .. } => {
                    leader.is_raised() && sees_leader
                }
                _ => false,
            })
        }),
    ]
}

/// Properties of searches in which two replicas can be elected.
fn rivals() -> Vec<ModelProperty> {
    let mut all = elected();
    all.push(ModelProperty::sometimes(
        "two replicas are elected, with different ballots",
        |_, world| world.replicas().filter(|replica| leads(replica)).count() > 1,
    ));
    all
}

fn leads<M: StateMachine>(replica: &Replica<M>) -> bool {
    matches!(replica.status().phase, "prepare" | "leader")
}

const FULL: &[(u16, u16)] = &[];
/// The links of three nodes in a chain: the two end nodes are not linked.
const CHAIN: &[(u16, u16)] = &[(1, 2), (2, 3)];
/// The links of four nodes, of which only n4 reaches a quorum.
const HUB: &[(u16, u16)] = &[(1, 4), (2, 4), (3, 4)];

/// Properties of searches in which one node, the hub, reaches a quorum, but has missed the last
/// leadership.
fn missed() -> Vec<ModelProperty> {
    vec![
        ModelProperty::always(NO_LEADER_WITHOUT_QUORUM, |_, world| {
            world.replicas().filter(|replica| leads(replica)).all(|replica| {
                let earlier = replica.status().promised == MISSED;
                earlier || replica.config().node == NodeId(1)
            })
        }),
        ModelProperty::sometimes("the hub learns of the leadership that it missed", |_, world| {
            world.node(NodeId(1)).replica.as_ref().is_some_and(|hub| hub.status().leader == MISSED)
        }),
        ModelProperty::sometimes("the hub is elected with a higher ballot", |_, world| {
            let elected =
                |replica: &Replica<_>| leads(replica) && replica.status().promised > MISSED;
            world.replicas().any(elected)
        }),
    ]
}

const MISSED: Ballot = Ballot { round: 1, priority: 0, node: NodeId(4) };

/// n4 led n2 and n3 without n1, and decided an entry. Then all links except those of n1 were cut,
/// until every node had given up on n4.
const MISSED_LEADER: Setup = Setup {
    summary: "n4 led without n1",
    moves: &[
        Elect(4),
        Exchange(4, 2),
        Exchange(4, 3),
        Exchange(4, 2),
        Propose(4),
        Exchange(4, 2),
        Tick(2),
        Tick(3),
        Tick(4),
        Tick(2),
        Tick(3),
        Tick(4),
        Tick(2),
        Tick(3),
        Tick(4),
        Tick(2),
        Tick(3),
        Tick(4),
    ],
};

const OUTDATED_HUB: &[(u16, u16)] = &[(1, 2), (1, 3)];

/// Three nodes, of which n1 leads. Each knows that the others reach a quorum.
const THREE_WITH_LEADER: Setup = Setup {
    summary: "n1 led",
    moves: &[
        Elect(1),
        Settle(1, 2),
        Settle(1, 3),
        Tick(2),
        Tick(3),
        Settle(1, 2),
        Settle(1, 3),
        Settle(2, 3),
        Tick(2),
        Tick(3),
        Tick(1),
        Settle(1, 2),
        Settle(1, 3),
        Settle(2, 3),
    ],
};

/// Four nodes, of which n1 leads.
const FOUR_WITH_LEADER: Setup = Setup {
    summary: "n1 led",
    moves: &[Elect(1), Settle(1, 2), Settle(1, 3), Settle(1, 4), Settle(1, 2)],
};

/// Properties of searches that start with a leader, and then lose links or nodes.
fn troubled() -> Vec<ModelProperty> {
    vec![ModelProperty::sometimes("a replica suspects a peer", |_, world| {
        world.replicas().any(|replica| !replica.status().suspects.is_empty())
    })]
}

pub(super) fn searches(overrides: &Overrides) -> Vec<Search> {
    let bounds = |nodes, links: &[(u16, u16)], heartbeats, duplicates| Bounds {
        nodes,
        candidates: (1..=nodes).collect(),
        elections: Elections::ByHeartbeat,
        links: links.to_vec(),
        checks_progress: true,
        ..Bounds::new(Budget { heartbeats, duplicates, ..Budget::default() })
    };
    let outdated_hub = Bounds {
        elections: Elections::ByHeartbeatAndNack,
        candidates: vec![1],
        ..bounds(4, OUTDATED_HUB, 4, 0)
    };
    let without_follower = bounds(3, &[(1, 2)], 3, 0);
    let without_leader = bounds(3, &[(2, 3)], 3, 0);
    let leader_without_quorum = Bounds { candidates: vec![1], ..bounds(4, HUB, 4, 0) };
    let mut with_crash = Bounds { candidates: vec![2], ..bounds(3, FULL, 3, 0) };
    with_crash.budget.crashes = 1;
    let longest = Bounds { checks_progress: false, ..bounds(3, CHAIN, 5, 0) };
    vec![
        search(overrides, Size::Small, bounds(3, CHAIN, 3, 0), elected),
        search_after(THREE_WITH_LEADER, overrides, Size::Small, without_follower, troubled),
        search_after(THREE_WITH_LEADER, overrides, Size::Small, without_leader, troubled),
        search_after(FOUR_WITH_LEADER, overrides, Size::Small, leader_without_quorum, troubled),
        search_after(THREE_WITH_LEADER, overrides, Size::Small, with_crash, troubled),
        search(overrides, Size::Small, bounds(3, CHAIN, 4, 0), rivals),
        search(overrides, Size::Small, bounds(4, HUB, 3, 0), elected),
        search_after(MISSED_LEADER, overrides, Size::Small, outdated_hub, missed),
        search(overrides, Size::Small, bounds(3, FULL, 4, 0), rivals),
        search(overrides, Size::Small, bounds(3, CHAIN, 4, 1), rivals),
        search(overrides, Size::Full, longest, rivals),
    ]
}

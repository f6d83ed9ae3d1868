//! The searches of the store model: what its clients call, and what must be reachable.

use super::register::{Call, Response};
use super::{Client, ModelProperty, StoreModel, level_2};
use crate::cluster::Move::{Change, Exchange, Settle, Tick};
use crate::cluster::{Bounds, Budget, NO_SETUP, Setup, World};
use crate::models::overrides::Overrides;
use crate::search::{Search, Size};
use quorate_core::kv::{Command, Operation, Reply};
use quorate_core::protocol::{Message, NodeId};

/// Reachability goals of every search.
fn served() -> Vec<ModelProperty> {
    vec![
        ModelProperty::sometimes("every client completes its script", |model, state| {
            state
                .clients
                .iter()
                .zip(&model.scripts)
                .all(|(client, script)| client.done == script.len())
        }),
        ModelProperty::sometimes("a read finds what was written", |model, state| {
            let reads = model.scripts.iter().flatten().any(|call| *call == Call::Get);
            let found =
                |client: &Client| client.replies.iter().any(|r| matches!(r, Reply::Found(_)));
            !reads || state.clients.iter().any(found)
        }),
    ]
}

/// Reachability goals of searches with retries.
fn retried() -> Vec<ModelProperty> {
    let mut all = served();
    all.push(ModelProperty::sometimes("one request is in the log twice", |_, state| {
        let decided = state.world.oracle.decided().iter().map(|decided| &decided.entry);
        decided.clone().enumerate().any(|(at, entry)| {
            let opens = matches!(
                Command::decode(entry).map(|command| command.operation),
                Ok(Operation::Open)
            );
            !opens && decided.clone().skip(at + 1).any(|later| later == entry)
        })
    }));
    all
}

/// Reachability goals of searches with a second leader.
fn deposed() -> Vec<ModelProperty> {
    let mut all = served();
    all.push(ModelProperty::sometimes(
        "a deposed leader requests confirmation, and is refused",
        |_, state| {
            let World { network, oracle, .. } = &state.world;
            let mut nacks =
                network.in_transit().filter(|sent| matches!(sent.message, Message::Nack { .. }));
            nacks.any(|nack| {
                let mut requests = network
                    .in_transit()
                    .filter(|sent| (sent.from, sent.to) == (nack.to, nack.from));
                oracle.has_pending_read(nack.to)
                    && !requests.any(|sent| matches!(sent.message, Message::Confirm { .. }))
            })
        },
    ));
    all
}

/// Reachability goals of searches with a crash.
fn crashed() -> Vec<ModelProperty> {
    let mut all = served();
    all.push(ModelProperty::sometimes(
        "a read finds an acknowledged write while the first leader is down",
        |_, state| {
            let is_found =
                state.clients[1].replies.iter().any(|reply| matches!(reply, Reply::Found(_)));
            let has_new_leader = state.world.oracle.leaderships().count() > 1;
            is_found
                && has_new_leader
                && state.clients[0].done == 1
                && !state.world.is_up(NodeId(1))
        },
    ));
    all
}

/// Reachability goals of searches in which a follower needs a snapshot.
fn installed() -> Vec<ModelProperty> {
    let mut all = served();
    all.push(ModelProperty::sometimes(
        "a replica knows a session from a snapshot only",
        |_, state| {
            state.world.replicas().any(|replica| {
                let synchronised =
                    replica.status().accepted_ballot.node.0 == 2 && replica.config().node.0 == 3;
                synchronised
                    && replica.status().snapshot.0 > 0
                    && replica.machine().session_count() > 0
            })
        },
    ));
    all
}

/// Reachability goals of searches in which a leader of the old roster does not know the new one.
fn superseded() -> Vec<ModelProperty> {
    let mut all = served();
    all.push(ModelProperty::sometimes(
        "a read is confirmed before the end of its roster is decided",
        |_, state| {
            let confirmed = |message: &Message| match message {
                Message::Confirmed { ballot, .. } => ballot.roster() == 1,
                _ => false,
            };
            let mut sent = state.world.network.in_transit();
            let mut replicas = state.world.replicas();
            sent.any(|sent| confirmed(&sent.message))
                && replicas.any(|replica| {
                    replica.status().leads.is_some_and(|ballot| ballot.roster() == 1)
                })
        },
    ));
    all
}

/// Reachability goals of searches with a read at a follower.
fn barred() -> Vec<ModelProperty> {
    let mut all = served();
    all.push(ModelProperty::sometimes("a read waits for its node to catch up", |model, state| {
        model.replies(state).any(|(call, reply)| level_2::waits(&state.world, call, reply))
    }));
    all.push(ModelProperty::sometimes("a read at a node finds the key", |model, state| {
        model.may_receive(state, |call| matches!(call, Call::GetAt(_)), Response::Value('a'))
    }));
    all
}

/// Reachability goals of searches with a read at a follower, and a second leader.
fn barred_and_deposed() -> Vec<ModelProperty> {
    barred().into_iter().chain(deposed().into_iter().skip(served().len())).collect()
}

/// Reachability goals of searches in which a renewal races an expiry.
fn raced() -> Vec<ModelProperty> {
    let mut all = served();
    all.push(ModelProperty::sometimes("a renewal makes the expiry void", |model, state| {
        model.may_receive(state, |call| call == Call::Expire, Response::Lease(false))
    }));
    all.push(ModelProperty::sometimes("a renewal comes after the expiry", |model, state| {
        model.may_receive(state, |call| call == Call::Renew, Response::Lease(false))
    }));
    all.push(ModelProperty::sometimes("a read finds that the key has expired", |model, state| {
        model.may_receive(state, |call| matches!(call, Call::GetAt(_)), Response::Nothing)
    }));
    all
}

/// n1 has decided to continue with n4 and n5. Of the others, only n2 has accepted the stop-sign.
const CONTINUED: Setup = Setup {
    summary: "n1 continued with n4 and n5",
    moves: &[
        Change(1),
        Settle(1, 2),
        Settle(1, 3),
        Settle(1, 4),
        Settle(1, 5),
        Tick(1),
        Settle(1, 2),
        Settle(1, 3),
        Settle(1, 4),
        Settle(1, 5),
        Change(1),
        Exchange(1, 2),
        Settle(1, 4),
    ],
};

pub(crate) fn searches(overrides: &Overrides) -> Vec<Search> {
    let bounds = |nodes, elections, duplicates, retries| {
        let bounds = Bounds::new(Budget { elections, duplicates, retries, ..Budget::default() });
        Bounds { nodes, candidates: vec![2], ..bounds }
    };
    let search_after = |setup: Setup, size, bounds, scripts: &[&[Call]], sometimes| {
        let bounds = overrides.apply(bounds);
        let scripts: Vec<Vec<Call>> = scripts.iter().map(|script| script.to_vec()).collect();
        let lacks_node = scripts
            .iter()
            .flatten()
            .any(|call| matches!(call, Call::GetAt(node) if node.0 > bounds.nodes));
        let needs_own_nodes = lacks_node || !setup.moves.is_empty();
        let model = StoreModel { setup, sometimes, ..StoreModel::new(bounds, scripts) };
        Search { needs_own_nodes, ..Search::new(size, model) }
    };
    let search = |size, bounds, scripts, sometimes: fn() -> Vec<ModelProperty>| {
        search_after(NO_SETUP, size, bounds, scripts, sometimes)
    };
    // n3 confirms that n1 leads, until it follows n2. An earlier confirmation may arrive again.
    let chained = |bounds| Bounds { links: vec![(1, 3), (2, 3)], ..bounds };
    // n1 and n2 are not a quorum. Only n3 reaches both sides.
    let five = |bounds| {
        let links = vec![(1, 2), (1, 3), (3, 5), (4, 5)];
        Bounds { candidates: vec![5], links, ..bounds }
    };
    // n3 receives nothing before the election of n2, which has trimmed its log.
    let lagging = |bounds| Bounds { links: vec![(1, 2), (2, 3)], snapshot_every: 1, ..bounds };
    // n2 leads n3 in the old roster, and n1 leads n4 in the new one.
    let continued = Bounds {
        rosters: vec![(vec![1, 2, 3], vec![4, 5]), (vec![1, 4, 5], vec![])],
        links: vec![(1, 2), (1, 4), (2, 3)],
        ..bounds(5, 1, 0, 0)
    };
    // Any node may crash, and n2 must then serve what n1 has acknowledged.
    let crashing = Bounds {
        budget: Budget { elections: 1, crashes: 1, ..Budget::default() },
        ..chained(bounds(3, 1, 0, 0))
    };
    const PUT_GET: &[&[Call]] = &[&[Call::Put('a')], &[Call::Get]];
    // The client that swapped a for b must not read a afterwards, even if put(a) is retried.
    const TWICE: &[&[Call]] = &[&[Call::Put('a')], &[Call::Cas('a', 'b'), Call::Get]];
    const PUT_GETS: &[&[Call]] = &[&[Call::Put('a')], &[Call::Get, Call::Get]];
    const PUT: &[&[Call]] = &[&[Call::Put('a')]];
    const SWAP: &[&[Call]] = &[&[Call::Put('a'), Call::Cas('a', 'b')], &[Call::Cas('a', 'c')]];
    const PUT_GET_AT_3: &[&[Call]] = &[&[Call::Put('a')], &[Call::GetAt(NodeId(3))]];
    // A client that has read the value at the leader must then read it at the follower.
    const GETS_AT: &[&[Call]] = &[&[Call::Put('a')], &[Call::Get, Call::GetAt(NodeId(3))]];
    // After a successful renewal, the key must still be there.
    const RACE: &[&[Call]] = &[&[Call::Renew, Call::GetAt(NodeId(2))], &[Call::Expire]];
    vec![
        search(Size::Small, bounds(3, 0, 0, 0), PUT_GET, served),
        search(Size::Small, bounds(2, 0, 0, 1), TWICE, retried),
        search(Size::Small, bounds(3, 1, 0, 0), PUT_GET, deposed),
        search(Size::Small, chained(bounds(3, 1, 1, 0)), PUT_GETS, deposed),
        search(Size::Small, five(bounds(5, 1, 1, 0)), PUT_GET, deposed),
        search(Size::Small, lagging(bounds(3, 1, 0, 0)), PUT, installed),
        search_after(CONTINUED, Size::Small, continued, PUT_GET, superseded),
        search(Size::Small, bounds(2, 0, 0, 1), SWAP, retried),
        search(Size::Small, bounds(2, 1, 0, 1), TWICE, retried),
        search(Size::Small, bounds(3, 0, 0, 0), GETS_AT, barred),
        search(Size::Small, chained(bounds(3, 1, 0, 0)), PUT_GET_AT_3, barred_and_deposed),
        search(Size::Small, bounds(2, 0, 0, 1), RACE, raced),
        search(Size::Small, bounds(2, 1, 0, 0), RACE, raced),
        search(Size::Small, crashing, PUT_GET, crashed),
    ]
}

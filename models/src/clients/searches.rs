//! The searches of the store model: what its clients call, and what must be reachable.

use super::register::{Call, Response};
use super::{Client, ModelProperty, StoreModel, level_2};
use crate::check::Control;
use crate::cluster::Move::{Change, Exchange, Settle, Tick};
use crate::cluster::{Bounds, Budget, NO_SETUP, Setup};
use crate::overrides::Overrides;
use crate::search::{Search, Size};
use node::kv::{Command, Operation, Reply};
use node::protocol::{Message, NodeId};

/// Reachability goals of every search.
fn served() -> Vec<ModelProperty> {
    vec![
        ModelProperty::sometimes("every client completes its script", |model, state| {
            state
                .clients
                .iter()
                .zip(model.scripts)
                .all(|(client, script)| client.done == script.len())
        }),
        ModelProperty::sometimes("a read finds what was written", |model, state| {
            let reads =
                model.scripts.iter().flat_map(|script| *script).any(|call| *call == Call::Get);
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
        let decided = state.world.decided.iter().map(|decided| &decided.entry);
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
            state.world.network.iter().any(|sent| {
                let requested =
                    matches!(sent.envelope.message, Message::Confirm { .. }) && sent.arrived;
                let nacked = |other: &Message| matches!(other, Message::Nack { .. });
                requested
                    && state.world.network.iter().any(|other| {
                        nacked(&other.envelope.message) && other.envelope.to == sent.envelope.from
                    })
            })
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
            let mut sent = state.world.network.iter();
            let mut replicas = state.world.replicas();
            sent.any(|sent| sent.arrived && confirmed(&sent.envelope.message))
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

pub fn searches(overrides: &Overrides) -> Vec<Search> {
    let bounds = |nodes, elections, duplicates, retries| {
        let bounds = Bounds::new(Budget { elections, duplicates, retries, ..Budget::default() });
        Bounds { nodes, candidates: vec![2], ..bounds }
    };
    let search_after = |setup: Setup, size, pinned, bounds, scripts, sometimes| {
        let (bounds, control) = (overrides.apply(bounds), Control::default());
        let has_setup = !setup.moves.is_empty();
        let model = StoreModel { bounds, setup, scripts, sometimes, control };
        Search { has_setup, ..Search::new(size, Some(pinned), model) }
    };
    let search = |size, pinned, bounds, scripts, sometimes: fn() -> Vec<ModelProperty>| {
        search_after(NO_SETUP, size, pinned, bounds, scripts, sometimes)
    };
    // n3 confirms that n1 leads, until it follows n2. An earlier confirmation may arrive again.
    let chained = |bounds| Bounds { links: &[(1, 3), (2, 3)], ..bounds };
    // n1 and n2 are not a quorum. Only n3 reaches both sides.
    let five = |bounds| {
        let links = &[(1, 2), (1, 3), (3, 5), (4, 5)];
        Bounds { candidates: vec![5], links, ..bounds }
    };
    // n3 receives nothing before the election of n2, which has trimmed its log.
    let lagging = |bounds| Bounds { links: &[(1, 2), (2, 3)], snapshot_every: 1, ..bounds };
    // n2 leads n3 in the old roster, and n1 leads n4 in the new one.
    let continued = Bounds {
        rosters: &[(&[1, 2, 3], &[4, 5]), (&[1, 4, 5], &[])],
        links: &[(1, 2), (1, 4), (2, 3)],
        ..bounds(5, 1, 0, 0)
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
        search(Size::Small, 431, bounds(3, 0, 0, 0), PUT_GET, served),
        search(Size::Small, 19_611, bounds(2, 0, 0, 1), TWICE, retried),
        search(Size::Small, 110_394, bounds(3, 1, 0, 0), PUT_GET, deposed),
        search(Size::Small, 21_018, chained(bounds(3, 1, 1, 0)), PUT_GETS, deposed),
        search(Size::Small, 145_881, five(bounds(5, 1, 1, 0)), PUT_GET, deposed),
        search(Size::Small, 908, lagging(bounds(3, 1, 0, 0)), PUT, installed),
        search_after(CONTINUED, Size::Small, 559, continued, PUT_GET, superseded),
        search(Size::Small, 45_770, bounds(2, 0, 0, 1), SWAP, retried),
        search(Size::Small, 357_443, bounds(2, 1, 0, 1), TWICE, retried),
        search(Size::Small, 11_521, bounds(3, 0, 0, 0), GETS_AT, barred),
        search(Size::Small, 3_164, chained(bounds(3, 1, 0, 0)), PUT_GET_AT_3, barred_and_deposed),
        search(Size::Small, 59_569, bounds(2, 0, 0, 1), RACE, raced),
        search(Size::Small, 24_626, bounds(2, 1, 0, 0), RACE, raced),
    ]
}

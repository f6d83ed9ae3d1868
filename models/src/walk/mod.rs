//! Random walks over the models of the exhaustive searches, far beyond their bounds. A seed determines the
//! cluster (`plan.rs`) and each choice (`schedule.rs`). A walk ends with a fair phase, and a walk with a
//! violation is shrunk (`shrink.rs`). The result is the walk's coverage, or a counterexample. Walks print nothing.
//!
//! stateright's `spawn_simulation` does not fit. It has one model for all walks, while each of these has other
//! nodes and limits. It lists all actions at each step, here each message that was ever sent. And in 0.31 it
//! records actions without an effect in the path, which then cannot be replayed.
//!
//! The steps of a walk are elections, handovers, writes, reads, late and duplicate messages, slow
//! disks, crashes, snapshots and changes of members. Some walks have clients whose results
//! stateright's tester checks for linearizability.

mod argument;
mod coverage;
mod plan;
mod schedule;
mod shrink;

pub(crate) use argument::PathArgument;
pub(crate) use coverage::Coverage;
pub(crate) use plan::WalkId;

use crate::cluster::{Action, WalkedModel, fair};
use crate::models::append::AppendModel;
use crate::models::store::StoreModel;
use crate::search::counterexample::Counterexample;
use crate::search::{Search, Size};
use plan::Plan;
use schedule::Schedule;

/// The name of the walks on the command line, in place of a model.
pub(crate) const NAME: &str = "walks";

/// The limits of the search for a shorter counterexample, which takes about a second.
const LATER_WALKS: u64 = 300;
const LATER_FAILURES_MAX: usize = 5;
const READABLE_LENGTH: usize = 12;

/// The shrunk counterexample of a walk.
pub(crate) struct Shrunk {
    pub walk: WalkId,
    pub counterexample: Counterexample,
    /// The number of actions before shrinking.
    pub original_length: usize,
}

/// Takes the walk of `seed`. Returns none if it violates a property.
pub(crate) fn run(seed: u64) -> Option<Coverage> {
    let plan = Plan::of(WalkId::new(seed));
    if plan.has_clients() {
        walk(&store_model(plan), seed).ok()
    } else {
        walk(&append_model(plan), seed).ok()
    }
}

/// Returns a short counterexample; none unless the walk of `seed` violates a property. If its own is long, or
/// has clients or changes of members, a later walk often has a plainer one.
pub(crate) fn shrink(seed: u64) -> Option<Shrunk> {
    let rank = |shrunk: &Shrunk| {
        let plan = Plan::of(shrunk.walk);
        (plan.has_clients(), !plan.bounds.rosters.is_empty(), shrunk.counterexample.length)
    };
    let later =
        (seed + 1..=seed + LATER_WALKS).filter(|seed| !Plan::of(WalkId::new(*seed)).has_clients());
    let mut others = later.filter_map(shrink_one).take(LATER_FAILURES_MAX);
    let mut best = shrink_one(seed)?;
    while rank(&best) > (false, false, READABLE_LENGTH)
        && let Some(other) = others.next()
    {
        best = std::cmp::min_by_key(best, other, rank);
    }
    Some(best)
}

fn shrink_one(seed: u64) -> Option<Shrunk> {
    if Plan::of(WalkId::new(seed)).has_clients() {
        shrink::shrink(seed, store_model)
    } else {
        shrink::shrink(seed, append_model)
    }
}

/// The model of a walk, for the explorer.
pub(crate) fn search(walk: WalkId) -> Search {
    let plan = Plan::of(walk);
    if plan.has_clients() {
        Search::new(Size::Full, store_model(plan))
    } else {
        Search::new(Size::Full, append_model(plan))
    }
}

fn append_model(plan: Plan) -> AppendModel {
    AppendModel::new(plan.bounds)
}

fn store_model(plan: Plan) -> StoreModel {
    StoreModel::new(plan.bounds, plan.scripts)
}

/// The error is the path to a violation.
fn walk<M: WalkedModel>(model: &M, seed: u64) -> Result<Coverage, Vec<M::Action>> {
    let mut schedule = Schedule::draw(seed, model.bounds());
    let mut state = model.init_states().remove(0);
    let mut path = Vec::new();
    let mut coverage = Coverage::default();
    while model.broken(&state).is_none()
        && let Some(action) = schedule.choose(model, &state)
    {
        let stepped = model.step(&state, &action);
        schedule.add(stepped.sent());
        if let Some(next) = stepped.next {
            coverage.count_step(&M::choice(&action), M::world(&state), M::world(&next));
            schedule.notice_rosters(M::world(&state), M::world(&next));
            state = next;
            path.push(action);
        }
    }
    if model.broken(&state).is_some() {
        return Err(path);
    }
    coverage.count_walk(M::world(&state));

    let fair = fair::run(M::world(&state), model.bounds());
    match fair.world.broken {
        None => return Ok(coverage),
        Some(violation) if violation.property == fair::PROGRESS => {
            path.push(Action::FairPhase.into())
        }
        Some(_) => path.extend(fair.actions.into_iter().map(M::Action::from)),
    }
    Err(path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{Bounds, Budget, Chain, Elections, World};
    use crate::guard::NO_ASSERTION_FAILS;
    use crate::search::path::follow;
    use stateright::Model;

    #[test]
    fn walks_of_both_models_are_clean_and_repeat() {
        let first = std::env::var("SEED").map_or(0, |seed| seed.parse().expect("a number"));
        println!("SEED={first}");
        for has_clients in [false, true] {
            let seed =
                (first..).find(|seed| Plan::of(WalkId::new(*seed)).has_clients() == has_clients);
            let steps = || run(seed.expect("both occur")).expect("no violation").steps;
            assert_eq!(steps(), steps());
        }
    }

    /// With messages of no bytes, the core panics when it sends a snapshot.
    fn with_snapshots(message_bytes: usize) -> AppendModel {
        let bounds = Bounds::new(Budget::UNLIMITED);
        AppendModel::new(Bounds {
            elections: Elections::Both,
            snapshot_every: 1,
            message_bytes,
            ..bounds
        })
    }

    #[test]
    #[ignore = "slow"]
    fn shrunk_walk_needs_each_step_and_still_opens_after_the_repair() {
        let all: Vec<Shrunk> =
            (0..5).filter_map(|seed| shrink::shrink(seed, |_| with_snapshots(0))).collect();
        assert!(
            all.iter()
                .any(|shrunk| shrunk.original_length > 50 && shrunk.counterexample.length <= 20)
        );
        let model = with_snapshots(0);
        for Shrunk { walk, counterexample, .. } in all {
            assert_eq!(counterexample.property, NO_ASSERTION_FAILS);
            let steps = follow(&model, &counterexample.address).expect("a path");
            let actions = Vec::from_iter(steps.into_iter().filter_map(|(_, action)| action));
            for position in 0..actions.len() {
                let shorter = [&actions[..position], &actions[position + 1..]].concat();
                let mut world = World::<Chain>::new(&model.bounds);
                for action in &shorter {
                    let mut possible = Vec::new();
                    model.actions(&world, &mut possible);
                    if possible.contains(action) {
                        world.take_fixed(&model.bounds, action);
                    }
                }
                assert_eq!(world.broken, None, "without step {position} of {actions:?}");
            }

            let printed =
                PathArgument { walk: Some(walk), path: counterexample.path() }.to_string();
            let PathArgument { path, .. } = printed.parse().expect("it was printed");
            let open = |model| {
                let reopened = path.reopen(&model).expect("it is whole");
                assert_eq!(reopened.parting, None);
                Counterexample::at(&model, &reopened.address).map(|opened| opened.steps)
            };
            assert_eq!(open(with_snapshots(0)), Some(counterexample.steps));
            assert_eq!(open(with_snapshots(1)), None);
        }
    }
}

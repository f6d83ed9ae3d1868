//! Shrinks a walk: removes actions and features of its cluster, as long as it violates the same property.
//!
//! Without an earlier action, later messages have other ballots and indexes. So a replay delivers the message
//! that takes the place of the original one, and skips actions that have become impossible.

use super::plan::Plan;
use super::{Shrunk, WalkId, walk};
use crate::cluster::{Action, Choice, Shared, WalkedModel};
use crate::search::counterexample::Counterexample;
use quorate_core::protocol::Envelope;
use std::collections::BTreeMap;
use std::mem::discriminant;

/// The limit of all replays of one walk, in actions. It is not a time, so that a seed always has the same result.
const REPLAYED_ACTIONS_MAX: usize = 200_000;
/// The number of actions as which a fair phase counts.
const FAIR_PHASE_ACTIONS: usize = 2_000;
/// The length of a path up to which all pairs and ranges of its actions are tried.
const SHORT_LENGTH: usize = 45;

/// An action of a path, with the messages that it sent.
#[derive(Clone)]
struct Taken<A> {
    action: A,
    sent: Vec<Shared<Envelope>>,
}

/// A path whose last state violates `property`.
struct Failure<A> {
    path: Vec<Taken<A>>,
    property: &'static str,
}

struct Shrinker<M: WalkedModel> {
    model: M,
    initial: M::State,
    best: Failure<M::Action>,
    actions_left: usize,
}

/// Returns none unless the walk of `seed` violates a property.
pub(super) fn shrink<M: WalkedModel>(seed: u64, model_of: impl Fn(Plan) -> M) -> Option<Shrunk> {
    let mut id = WalkId::new(seed);
    let model = model_of(Plan::of(id));
    let actions = walk(&model, seed).err()?;
    let path: Vec<_> =
        actions.into_iter().map(|action| Taken { action, sent: Vec::new() }).collect();
    let initial = model.init_states().remove(0);
    let best =
        replay(&model, &initial, &path).expect("the same actions lead to the same violation");

    let mut shrinker = Shrinker { model, initial, best, actions_left: REPLAYED_ACTIONS_MAX };
    loop {
        let length = shrinker.best.path.len();
        while let Some(simpler) =
            id.simpler().find(|simpler| shrinker.try_model(model_of(Plan::of(*simpler))))
        {
            id = simpler;
        }
        shrinker.remove_chunks();
        if shrinker.best.path.len() == length && !shrinker.remove_pair_or_range() {
            break;
        }
    }

    let actions: Vec<M::Action> =
        shrinker.best.path.into_iter().map(|taken| taken.action).collect();
    let counterexample =
        Counterexample::of(&shrinker.model, &actions).expect("the path was replayed");
    Some(Shrunk { walk: id, counterexample, original_length: path.len() })
}

impl<M: WalkedModel> Shrinker<M> {
    /// Tries to remove each half of the path, each quarter, and so on down to each action.
    fn remove_chunks(&mut self) {
        let mut size = self.best.path.len();
        while size > 1 {
            size = size.div_ceil(2);
            for start in (0..self.best.path.len()).step_by(size).rev() {
                self.try_without(|position| (start..start + size).contains(&position));
            }
        }
    }

    /// Some actions can only be removed together, such as a crash and its restart. Returns whether any were.
    fn remove_pair_or_range(&mut self) -> bool {
        let length = self.best.path.len();
        let mut pairs = (1..length).flat_map(|distance| {
            (0..length - distance).map(move |first| (first, first + distance))
        });
        length <= SHORT_LENGTH
            && pairs.any(|(first, last)| {
                self.try_without(|position| (first..=last).contains(&position))
                    || self.try_without(|position| position == first || position == last)
            })
    }

    fn try_without(&mut self, is_removed: impl Fn(usize) -> bool) -> bool {
        if self.actions_left == 0 {
            return false;
        }
        // The last action stays, because it violates the property.
        let last = self.best.path.len().saturating_sub(1);
        let kept = self
            .best
            .path
            .iter()
            .enumerate()
            .filter(|(position, _)| *position == last || !is_removed(*position));
        let path: Vec<_> = kept.map(|(_, taken)| taken.clone()).collect();
        if path.len() == self.best.path.len() {
            return false;
        }
        let cost =
            path.len() + if ends_with_fair_phase::<M>(&path) { FAIR_PHASE_ACTIONS } else { 0 };
        self.actions_left = self.actions_left.saturating_sub(cost);
        self.keep(replay(&self.model, &self.initial, &path))
    }

    fn try_model(&mut self, model: M) -> bool {
        let initial = model.init_states().remove(0);
        let is_kept = self.keep(replay(&model, &initial, &self.best.path));
        if is_kept {
            self.model = model;
            self.initial = initial;
        }
        is_kept
    }

    fn keep(&mut self, failure: Option<Failure<M::Action>>) -> bool {
        let Some(failure) = failure.filter(|failure| failure.property == self.best.property) else {
            return false;
        };
        self.best = failure;
        true
    }
}

fn ends_with_fair_phase<M: WalkedModel>(path: &[Taken<M::Action>]) -> bool {
    path.last()
        .is_some_and(|last| matches!(M::choice(&last.action), Choice::Cluster(Action::FairPhase)))
}

/// Follows `original` as closely as possible, up to the first violation.
fn replay<M: WalkedModel>(
    model: &M,
    initial: &M::State,
    original: &[Taken<M::Action>],
) -> Option<Failure<M::Action>> {
    let mut state = initial.clone();
    let mut path: Vec<Taken<M::Action>> = Vec::new();
    // The message in the place of each original one, by the hash of that.
    let mut substitutes = BTreeMap::new();
    for taken in original {
        if model.broken(&state).is_some() {
            break;
        }
        let action = if let Choice::Cluster(Action::Deliver(wanted)) = M::choice(&taken.action) {
            let world = M::world(&state);
            let mut newest_first = path.iter().flat_map(|earlier| &earlier.sent).rev();
            let envelope = substitutes
                .get(&wanted.hash_of())
                .or_else(|| world.network.get(wanted).map(|sent| &sent.envelope))
                .or_else(|| {
                    newest_first
                        .find(|sent| is_similar(sent, wanted) && world.network.is_in_transit(sent))
                });
            envelope
                .filter(|envelope| world.is_up(envelope.to))
                .map(|envelope| Action::Deliver(envelope.clone()).into())
        } else {
            similar_action(model, &state, &taken.action)
        };
        let Some(action) = action else { continue };

        let stepped = model.step(&state, &action);
        let sent = stepped.sent().to_vec();
        let mut unmatched = sent.clone();
        for earlier in &taken.sent {
            if let Some(position) = unmatched.iter().position(|new| is_similar(new, earlier)) {
                substitutes.insert(earlier.hash_of(), unmatched.remove(position));
            }
        }
        if let Some(next) = stepped.next {
            state = next;
            path.push(Taken { action, sent });
        }
    }
    Some(Failure { property: model.broken(&state)?.property, path })
}

fn is_similar(one: &Envelope, other: &Envelope) -> bool {
    (one.from, one.to) == (other.from, other.to)
        && discriminant(&one.message) == discriminant(&other.message)
}

/// The possible action that is most like `wanted`, which is not the arrival of a message.
fn similar_action<M: WalkedModel>(
    model: &M,
    state: &M::State,
    wanted: &M::Action,
) -> Option<M::Action> {
    let mut possible = Vec::with_capacity(64);
    model.local_actions(state, &mut possible);
    if possible.contains(wanted) {
        return Some(wanted.clone());
    }
    possible.into_iter().rfind(|action| match (M::choice(action), M::choice(wanted)) {
        (Choice::Cluster(Action::Crash(one, _)), Choice::Cluster(Action::Crash(other, _))) => {
            one == other
        }
        (Choice::Call { client, node, .. }, Choice::Call { client: other, node: to, .. }) => {
            (client, node) == (other, to)
        }
        (Choice::Receive { client }, Choice::Receive { client: other }) => client == other,
        _ => false,
    })
}

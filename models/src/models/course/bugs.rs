//! The three bugs of this model, and the step of a counterexample at which one does its harm.

use super::process::Repairs;
use super::{Action, Course, State};
use crate::search::model::Blame;
use stateright::Model;
use std::mem::discriminant;

#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub(crate) enum Bug {
    /// A promise leaves out entries that the new leader lacks
    Suffix,
    /// A leader does not record the round in which it accepts its own log
    Round,
    /// A new entry is sent without its index
    Index,
}

impl Bug {
    pub(crate) const ALL: [Bug; 3] = [Bug::Suffix, Bug::Round, Bug::Index];

    pub(crate) fn name(self) -> &'static str {
        ["suffix", "round", "index"][self as usize]
    }

    /// What goes wrong in the faulty step.
    fn harm(self) -> &'static str {
        match self {
            Bug::Suffix => {
                "The follower promises with only the entries after its own decided length. The new leader has \
                 decided less, so it never learns of the entries in between, and puts others in their place."
            }
            Bug::Round => {
                "The leader adopts a log, but does not record that it has accepted it in its own round. At the \
                 next election, what it decides now can lose against a log that lacks it."
            }
            Bug::Index => {
                "The follower takes this message without knowing the index to which it belongs. The message \
                 is repeated or has overtaken another, so the follower's log now differs from the leader's."
            }
        }
    }
}

impl Repairs {
    /// The protocol that has exactly these bugs.
    pub(super) fn without(bugs: &[Bug]) -> Repairs {
        let [promise_suffix, accepted_round, indexed_accept] =
            Bug::ALL.map(|bug| !bugs.contains(&bug));
        Repairs { promise_suffix, accepted_round, indexed_accept }
    }
}

impl Course {
    /// Finds the last step whose repair alone prevents the contradiction at the end of `path`.
    pub(super) fn faulty_step(&self, path: &[(State, Option<Action>)]) -> Option<Blame> {
        let mut candidates =
            (0..path.len()).rev().flat_map(|at| self.bugs.iter().map(move |bug| (at, *bug)));
        candidates.find_map(|(at, bug)| {
            let (before, action) = &path[at];
            let others = Vec::from_iter(self.bugs.iter().copied().filter(|other| *other != bug));
            let repaired =
                Course { bugs: others, ..self.clone() }.next_state(before, action.clone()?);
            let repaired = repaired.unwrap_or_else(|| before.clone());
            let later = path[at + 1..].iter().filter_map(|(_, action)| action.as_ref());
            let end = later.fold(repaired.clone(), |state, action| self.follow(state, action));
            end.contradiction.is_none().then(|| {
                let instead =
                    Some(before.effects(&repaired).join("; ")).filter(|it| !it.is_empty());
                let instead = instead.unwrap_or_else(|| String::from("the message is ignored"));
                Blame {
                    step: at + 1,
                    explanation: format!("{} Without the bug: {instead}.", bug.harm()),
                }
            })
        })
    }

    /// Takes the step that is most like `action`, if there is one. After a repair, messages have other contents.
    fn follow(&self, state: State, action: &Action) -> State {
        let mut possible = Vec::new();
        self.actions(&state, &mut possible);
        let kind = |action: &Action| match action {
            Action::Deliver(it) => Some((it.from, it.to, discriminant(&it.message))),
            _ => None,
        };
        let is_alike = |other: &&Action| kind(action).is_some() && kind(other) == kind(action);
        let next =
            possible.iter().find(|other| *other == action).or(possible.iter().find(is_alike));
        next.and_then(|next| self.next_state(&state, next.clone())).unwrap_or(state)
    }
}

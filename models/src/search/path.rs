//! Paths through a model, as the explorer and its option `--path` name them.
//!
//! An *address* has the positions of the initial state and of each action, as in `0/2/1`. With another protocol, it
//! leads to other actions. So a path that must outlast a build also has a short *digest* of the text of each action.

use super::model::CheckedModel;
use crate::hash::hash_of;
use quorate_terminal::counted;
use serde::Serialize;
use std::fmt;
use std::str::FromStr;

/// The most steps of a path that the explorer opens.
const STEPS_MAX: usize = 2_000;
const DIGEST_DIGITS: usize = 5;

pub(crate) const DAMAGED: &str = "the path is damaged; copy all of it, such as 0/2/1@5e1f03a7c4";

/// The states of a path, each with the action that follows it.
pub(crate) type Steps<M> =
    Vec<(<M as stateright::Model>::State, Option<<M as stateright::Model>::Action>)>;

/// A path that outlasts a build. Its text is `ADDRESS@DIGESTS`.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct SavedPath {
    pub address: String,
    pub digests: String,
}

/// The part of a path that this build can take.
#[derive(Serialize)]
pub(crate) struct Reopened {
    pub address: String,
    /// Where and why the rest is not possible.
    pub parting: Option<String>,
}

pub(crate) fn possible_actions<M: CheckedModel>(model: &M, state: &M::State) -> Vec<M::Action> {
    let mut actions = Vec::new();
    model.actions(state, &mut actions);
    actions
}

/// The positions of the actions. Each model has one initial state.
pub(crate) fn positions(address: &str) -> Result<Vec<usize>, String> {
    let positions: Result<Vec<usize>, _> = address.split('/').map(str::parse).collect();
    match positions.as_deref() {
        Ok([0, rest @ ..]) if rest.len() <= STEPS_MAX => Ok(rest.to_vec()),
        Ok([0, ..]) => Err(format!("the path has more than {STEPS_MAX} steps; use a shorter one")),
        _ => Err(DAMAGED.to_owned()),
    }
}

/// Follows an address. The error is one line.
pub(crate) fn follow<M: CheckedModel>(model: &M, address: &str) -> Result<Steps<M>, String> {
    let positions = positions(address)?;
    let mut state = model.init_states().remove(0);
    let mut steps = Vec::new();
    for (position, number) in positions.into_iter().zip(1..) {
        let missing =
            || format!("this model does not have step {number} of the path; check its bounds");
        let action =
            possible_actions(model, &state).into_iter().nth(position).ok_or_else(missing)?;
        let next = model.next_state(&state, action.clone()).ok_or_else(missing)?;
        steps.push((std::mem::replace(&mut state, next), Some(action)));
    }
    steps.push((state, None));
    Ok(steps)
}

pub(crate) fn actions_of<M: CheckedModel>(steps: &Steps<M>) -> Vec<M::Action> {
    steps.iter().filter_map(|(_, action)| action.clone()).collect()
}

/// The address of a path. Unlike stateright's `Path::encode`, this compares no states with the code under test.
pub(crate) fn address_of<M: CheckedModel>(model: &M, steps: &Steps<M>) -> String {
    let position = |(state, taken): &(M::State, Option<M::Action>)| {
        possible_actions(model, state).iter().position(|action| Some(action) == taken.as_ref())
    };
    steps
        .iter()
        .filter_map(position)
        .fold(String::from("0"), |address, position| format!("{address}/{position}"))
}

pub(crate) fn digest<M: CheckedModel>(model: &M, action: &M::Action) -> String {
    format!("{:016x}", hash_of(&model.format_action(action)))[..DIGEST_DIGITS].to_owned()
}

impl SavedPath {
    /// Takes the same actions as the build that has made this path, for as long as they are possible.
    pub(crate) fn reopen<M: CheckedModel>(&self, model: &M) -> Result<Reopened, String> {
        let positions = positions(&self.address)?;
        let mut state = model.init_states().remove(0);
        let mut address = String::from("0");
        for (taken, &old_position) in positions.iter().enumerate() {
            let wanted = &self.digests[taken * DIGEST_DIGITS..][..DIGEST_DIGITS];
            let actions = possible_actions(model, &state);
            let same =
                (0..actions.len()).filter(|position| digest(model, &actions[*position]) == wanted);
            let position = same.min_by_key(|position| position.abs_diff(old_position));
            let cause = match position {
                Some(position)
                    if let Some(next) = model.next_state(&state, actions[position].clone()) =>
                {
                    state = next;
                    address += &format!("/{position}");
                    continue;
                }
                Some(position) => {
                    format!("\"{}\" has no effect", model.format_action(&actions[position]))
                }
                None => String::from("the next step is not possible"),
            };
            let all = counted(positions.len() as u64, "step");
            let parting = format!(
                "the paths part after {taken} of {all}: with this protocol and these bounds, {cause}"
            );
            return Ok(Reopened { address, parting: Some(parting) });
        }
        Ok(Reopened { address, parting: None })
    }
}

impl fmt::Display for SavedPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.address, self.digests)
    }
}

impl FromStr for SavedPath {
    type Err = String;

    fn from_str(text: &str) -> Result<SavedPath, String> {
        let (address, digests) = text.split_once('@').ok_or(DAMAGED)?;
        if digests.len() != positions(address)?.len() * DIGEST_DIGITS
            || !digests.bytes().all(|digit| digit.is_ascii_hexdigit())
        {
            return Err(DAMAGED.to_owned());
        }
        Ok(SavedPath { address: address.to_owned(), digests: digests.to_ascii_lowercase() })
    }
}

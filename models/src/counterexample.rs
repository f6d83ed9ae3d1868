//! A path to a violation, from a search or a walk: as text, for a page, and as an argument of the explorer.

use crate::check::{CheckedModel, violated};
use crate::guard::guarded;
use crate::hash::hash_of;
use crate::walk::WalkId;
use serde::Serialize;
use stateright::Path;
use std::fmt;
use std::str::FromStr;

#[derive(Clone, Serialize)]
pub struct Counterexample {
    pub property: &'static str,
    /// How the last state violates the property; may have several lines, or none.
    pub detail: String,
    /// Number of actions.
    pub length: usize,
    /// The path, described line by line.
    pub steps: Vec<String>,
    pub blame: Option<Blame>,
    pub frames: Vec<Frame>,
    /// The path as SVG.
    pub diagram: String,
    /// The path in the addresses of the explorer.
    pub address: String,
    /// A hash of the text of the actions. With another protocol, the same address leads to other actions.
    #[serde(skip)]
    checksum: u32,
}

/// The faulty step of a counterexample.
#[derive(Clone, Serialize)]
pub struct Blame {
    /// Its number, from 1.
    pub step: usize,
    pub explanation: String,
}

/// A step of a counterexample, for a page.
#[derive(Clone, Serialize)]
pub struct Frame {
    pub action: String,
    /// What it changes, and the state afterwards.
    pub outcome: String,
}

/// The value of `--path`: `ADDRESS@CHECKSUM`, for a walk after `WALK:`.
#[derive(Clone, PartialEq, Debug)]
pub struct PathArgument {
    pub walk: Option<WalkId>,
    address: String,
    checksum: u32,
}

/// The states of a path, each with the action that follows it.
pub type Steps<M> =
    Vec<(<M as stateright::Model>::State, Option<<M as stateright::Model>::Action>)>;

/// Follows an address: the positions of the initial state and of each action, as in `0/2/1`. None if the model
/// has no such path.
pub fn follow<M: CheckedModel>(model: &M, address: &str) -> Option<Steps<M>> {
    let mut positions = address.split('/').map(|position| position.parse().ok());
    let mut state = model.init_states().into_iter().nth(positions.next()??)?;
    let mut steps = Vec::new();
    for position in positions {
        let mut actions = Vec::new();
        model.actions(&state, &mut actions);
        let action = actions.into_iter().nth(position?)?;
        let next = model.next_state(&state, action.clone())?;
        steps.push((std::mem::replace(&mut state, next), Some(action)));
    }
    steps.push((state, None));
    Some(steps)
}

/// The address of a path. Unlike stateright's `Path::encode`, this compares no states with the code under test.
pub fn address_of<M: CheckedModel>(model: &M, steps: &Steps<M>) -> String {
    let position = |(state, taken): &(M::State, Option<M::Action>)| {
        let mut actions = Vec::new();
        model.actions(state, &mut actions);
        actions.iter().position(|action| Some(action) == taken.as_ref())
    };
    steps
        .iter()
        .filter_map(position)
        .fold(String::from("0"), |address, position| format!("{address}/{position}"))
}

impl Counterexample {
    /// Takes `actions` from the start. None unless they are possible and lead to a violation.
    pub fn of<M: CheckedModel>(model: &M, actions: &[M::Action]) -> Option<Counterexample> {
        let path = Path::from_actions(model, model.init_states().remove(0), actions)?;
        let last = path.last_state();
        let mut counterexample = Counterexample {
            property: violated(model, last).first()?,
            detail: model
                .broken(last)
                .map(|violation| violation.detail.clone())
                .unwrap_or_default(),
            length: actions.len(),
            steps: Vec::new(),
            blame: None,
            frames: Vec::new(),
            diagram: String::new(),
            address: address_of(model, &path.clone().into_vec()),
            checksum: 0,
        };
        // The text comes from the core, which may be the cause of the violation.
        if let Err(panic) = guarded(|| counterexample.describe(model, path)) {
            counterexample.steps.push(format!("the steps cannot be shown: {}", panic.detail));
        }
        Some(counterexample)
    }

    /// Follows a printed path. The error is one line.
    pub fn open<M: CheckedModel>(
        model: &M,
        argument: &PathArgument,
    ) -> Result<Counterexample, String> {
        let refusal = |cause| {
            format!(
                "--path is from another build or other bounds: {cause}; run `models check` again"
            )
        };
        let steps = follow(model, &argument.address).unwrap_or_default();
        let actions: Vec<M::Action> = steps.into_iter().filter_map(|(_, action)| action).collect();
        if checksum(model, &actions) != argument.checksum {
            return Err(refusal("this model does not have its steps"));
        }
        Counterexample::of(model, &actions)
            .ok_or_else(|| refusal("its steps violate no property here"))
    }

    pub fn argument(&self, walk: Option<WalkId>) -> PathArgument {
        PathArgument { walk, address: self.address.clone(), checksum: self.checksum }
    }

    fn describe<M: CheckedModel>(&mut self, model: &M, path: Path<M::State, M::Action>) {
        self.checksum = checksum(model, &path.clone().into_actions());
        self.diagram = model.as_svg(path.clone()).unwrap_or_default();
        let path = path.into_vec();
        self.steps = model.describe(&path);
        self.blame = model.blame(&path);
        let frame = |(state, action): &(M::State, Option<M::Action>)| {
            let outcome = model.format_step(state, action.clone()?)?;
            Some(Frame { action: model.format_action(action.as_ref()?), outcome })
        };
        self.frames = path.iter().filter_map(frame).collect();
    }
}

fn checksum<M: CheckedModel>(model: &M, actions: &[M::Action]) -> u32 {
    hash_of(&Vec::from_iter(actions.iter().map(|action| model.format_action(action)))) as u32
}

impl fmt::Display for PathArgument {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(walk) = self.walk {
            write!(f, "{walk}:")?;
        }
        write!(f, "{}@{:08x}", self.address, self.checksum)
    }
}

impl FromStr for PathArgument {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<PathArgument, &'static str> {
        const EXPECTED: &str =
            "expected a whole path, such as 0/2/1@5e1f03a7; copy it from `models check`";
        let (walk, rest) = match text.trim().split_once(':') {
            Some((walk, rest)) => (Some(WalkId::parse(walk).ok_or(EXPECTED)?), rest),
            None => (None, text.trim()),
        };
        let (address, checksum) = rest.split_once('@').ok_or(EXPECTED)?;
        if checksum.len() != 8
            || address.split('/').any(|position| position.parse::<usize>().is_err())
        {
            return Err(EXPECTED);
        }
        let checksum = u32::from_str_radix(checksum, 16).or(Err(EXPECTED))?;
        Ok(PathArgument { walk, address: address.to_owned(), checksum })
    }
}

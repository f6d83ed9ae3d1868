//! A path to a violation, from a search or a walk: as text, for a page, and as an argument of the explorer.

use super::model::{Blame, CheckedModel, violated};
use super::path::{SavedPath, actions_of, address_of, digest, follow};
use crate::guard::guarded;
use serde::Serialize;
use stateright::Path;

#[derive(Clone, Serialize)]
pub(crate) struct Counterexample {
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
    #[serde(skip)]
    digests: String,
}

/// A step of a counterexample, for a page.
#[derive(Clone, Serialize)]
pub(crate) struct Frame {
    pub action: String,
    /// What it changes, and the state afterwards.
    pub outcome: String,
}

impl Counterexample {
    /// Takes `actions` from the start. None unless they are possible and lead to a violation.
    pub(crate) fn of<M: CheckedModel>(model: &M, actions: &[M::Action]) -> Option<Counterexample> {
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
            digests: String::new(),
        };
        // The text comes from the core, which may be the cause of the violation.
        if let Err(panic) = guarded(|| counterexample.describe(model, path)) {
            counterexample.steps.push(format!("the steps cannot be shown: {}", panic.detail));
        }
        Some(counterexample)
    }

    /// None unless the path at this address leads to a violation.
    pub(crate) fn at<M: CheckedModel>(model: &M, address: &str) -> Option<Counterexample> {
        Counterexample::of(model, &actions_of::<M>(&follow(model, address).ok()?))
    }

    pub(crate) fn path(&self) -> SavedPath {
        SavedPath { address: self.address.clone(), digests: self.digests.clone() }
    }

    fn describe<M: CheckedModel>(&mut self, model: &M, path: Path<M::State, M::Action>) {
        self.digests =
            path.clone().into_actions().iter().map(|action| digest(model, action)).collect();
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

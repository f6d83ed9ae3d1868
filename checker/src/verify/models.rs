//! The models that [`Model`](super::Model) cannot express, and whether a history fits them.

use super::Job;
use crate::history::objects::Workload;
use crate::history::transactions::{Access, Objects};
use crate::history::{History, ReadError};
use crate::objects::Weak;
use crate::transactions::Level;

/// A value of `--model` that is no [`Model`](super::Model).
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum FurtherModel {
    Weak(Weak),
    ListAppend,
    RwRegister,
    LongFork,
}

impl FurtherModel {
    /// The name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            FurtherModel::Weak(model) => model.name(),
            FurtherModel::ListAppend => "list-append",
            FurtherModel::RwRegister => "rw-register",
            FurtherModel::LongFork => "long-fork",
        }
    }

    /// The default of `--consistency`, if the model has its own.
    pub fn level(self) -> Option<Level> {
        (self == FurtherModel::LongFork).then_some(Level::SnapshotIsolation)
    }
}

/// The weak model that was requested, or that the functions of `history` imply.
pub(super) fn weak(plan: &Job, history: &History) -> Option<Weak> {
    match (plan.additions.model, plan.model, history.events.workload) {
        (Some(FurtherModel::Weak(model)), ..) => Some(model),
        (None, None, Some(Workload::Broadcast)) => Some(Weak::Broadcast),
        (None, None, Some(Workload::UniqueIds)) => Some(Weak::UniqueIds),
        (None, None, Some(Workload::Watch)) => Some(Weak::Watch),
        _ => None,
    }
}

/// Fails if the requested model is for another type of history. The checks of objects and registers refuse
/// single operations that do not fit.
pub(super) fn check_fit(plan: &Job, history: &History) -> Result<(), ReadError> {
    let further = plan.additions.model;
    let Some(name) = further.map(FurtherModel::name).or(plan.model.map(|model| model.name()))
    else {
        return Ok(());
    };
    let wants_ids = further == Some(FurtherModel::Weak(Weak::UniqueIds));
    let wants_watches = further == Some(FurtherModel::Weak(Weak::Watch));
    let (found, fits) = match &history.transactions {
        _ if history.counts.operations == 0 => return Ok(()),
        Some(_) if further.is_none() => {
            let why = format!(
                "models such as {name} apply to single operations, but these are transactions; omit \
                 --model"
            );
            return Err(ReadError::malformed(1, why));
        }
        Some(recorded) if recorded.objects == Objects::Lists => {
            ("transactions on lists", further == Some(FurtherModel::ListAppend))
        }
        Some(recorded) => {
            let is_write = |access| matches!(access, Access::Write(_));
            let fits = match further {
                Some(FurtherModel::RwRegister | FurtherModel::LongFork) => true,
                // Reads alone do not show the type of the keys.
                Some(FurtherModel::ListAppend) => {
                    !recorded.steps.iter().any(|step| is_write(step.access))
                }
                _ => false,
            };
            ("transactions on registers", fits)
        }
        None if history.events.workload == Some(Workload::UniqueIds) => ("unique ids", wants_ids),
        None if history.events.workload == Some(Workload::Watch) => ("watches", wants_watches),
        None if history.objects.is_empty() => ("single operations on registers", further.is_none()),
        None => {
            let is_single = matches!(further, None | Some(FurtherModel::Weak(_)));
            ("single operations on other objects", is_single && !wants_ids && !wants_watches)
        }
    };
    let why = format!("--model {name} does not fit this history, which has {found}; omit --model");
    if fits { Ok(()) } else { Err(ReadError::malformed(1, why)) }
}

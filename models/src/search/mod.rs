//! Searches all states of a model within bounds. The input is a [`CheckedModel`] and limits; the output is a
//! report with counterexamples, whose paths can be saved, reopened and shown. This module knows no particular
//! model, no cluster and no command line.
//!
//! `model.rs` states what a model must offer, and `check.rs` runs the search. A [`Search`] hides the type of its
//! model, so that one table can list all searches.

pub(crate) mod check;
#[cfg(test)]
mod comparison;
pub(crate) mod counterexample;
pub(crate) mod model;
pub(crate) mod path;
pub(crate) mod views;

use check::{Limits, Report, Watch, check};
use counterexample::Counterexample;
#[cfg(test)]
use model::Selection;
use model::{CheckedModel, Legend};
use path::{Reopened, SavedPath};
use std::fmt::Display;
use std::net::SocketAddr;
use std::thread::{self, JoinHandle};
use views::examples::{self, Examples};
use views::nodes::{self, Nodes};
use views::steps::{self, NextStep, TakenStep};

/// One search: a model within bounds.
pub(crate) struct Search {
    pub bounds: String,
    pub size: Size,
    /// The number of states that the tests have recorded for these bounds.
    pub states: Option<usize>,
    /// The property that this search must find violated, because it demonstrates a fault.
    pub expected_violation: Option<&'static str>,
    /// Whether the user has changed the bounds, which may now be too small for that fault.
    pub may_miss_fault: bool,
    /// Whether the search starts after fixed steps or has calls that need their own number of nodes.
    pub needs_own_nodes: bool,
    /// Whether the explorer shows this search by default.
    pub is_explored_first: bool,
    /// Text printed before the search.
    pub introduction: Option<&'static str>,
    pub model: Box<dyn Runnable>,
}

impl Search {
    /// Creates a search of `model`, whose `Display` text describes its bounds.
    pub(crate) fn new(size: Size, model: impl Runnable + Display + 'static) -> Search {
        Search {
            bounds: model.to_string(),
            size,
            states: None,
            expected_violation: None,
            may_miss_fault: false,
            needs_own_nodes: false,
            is_explored_first: false,
            introduction: None,
            model: Box::new(model),
        }
    }
}

/// How long a search takes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Size {
    /// The search takes seconds, and is part of `scripts/slow.sh`.
    Small,
    /// The search takes up to a minute.
    Full,
}

/// A model whose type is hidden, so that one table can list all models.
pub(crate) trait Runnable: Send + Sync {
    fn check(&self, limits: &Limits, only: Option<&'static str>, watch: &mut Watch<'_>) -> Report;
    fn reopen(&self, path: &SavedPath) -> Result<Reopened, String>;
    fn counterexample_at(&self, address: &str) -> Option<Counterexample>;
    fn steps_of(&self, address: &str) -> Result<Vec<TakenStep>, String>;
    fn steps_after(&self, address: &str) -> Result<Vec<NextStep>, String>;
    /// The address of this path, extended until no message has an effect.
    fn deliver_all(&self, address: &str) -> Result<String, String>;
    #[cfg(test)]
    fn compare(&self, selection: Selection) -> (usize, usize);
    /// What must hold in every state, and in some state.
    fn property_names(&self) -> (Vec<&'static str>, Vec<&'static str>);
    fn legend(&self) -> Legend;
    fn protocol(&self) -> &'static str;
    fn examples(&self) -> Examples;
    fn nodes_at(&self, address: &str) -> Result<Nodes, String>;
    /// Starts stateright's explorer in a new thread, which ends only if it cannot listen.
    fn explore(&self, address: SocketAddr) -> JoinHandle<()>;
}

impl<M: CheckedModel> Runnable for M {
    fn check(&self, limits: &Limits, only: Option<&'static str>, watch: &mut Watch<'_>) -> Report {
        check(self, limits, only, watch)
    }

    fn reopen(&self, path: &SavedPath) -> Result<Reopened, String> {
        path.reopen(self)
    }

    fn counterexample_at(&self, address: &str) -> Option<Counterexample> {
        Counterexample::at(self, address)
    }

    fn steps_of(&self, address: &str) -> Result<Vec<TakenStep>, String> {
        steps::of(self, address)
    }

    fn steps_after(&self, address: &str) -> Result<Vec<NextStep>, String> {
        steps::after(self, address)
    }

    fn deliver_all(&self, address: &str) -> Result<String, String> {
        examples::deliver_all(self, address)
    }

    #[cfg(test)]
    fn compare(&self, selection: Selection) -> (usize, usize) {
        comparison::compare(self, selection)
    }

    fn property_names(&self) -> (Vec<&'static str>, Vec<&'static str>) {
        model::property_names(self)
    }

    fn legend(&self) -> Legend {
        CheckedModel::legend(self)
    }

    fn protocol(&self) -> &'static str {
        CheckedModel::protocol(self)
    }

    fn examples(&self) -> Examples {
        examples::of(self)
    }

    fn nodes_at(&self, address: &str) -> Result<Nodes, String> {
        nodes::at(self, address)
    }

    fn explore(&self, address: SocketAddr) -> JoinHandle<()> {
        let model = self.clone();
        thread::spawn(move || drop(model.checker().serve(address)))
    }
}

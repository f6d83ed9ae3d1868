//! One search of a model: its bounds, and the number of states that it must find.

use crate::check::{CheckedModel, Limits, Report, Watch, check};
use crate::explore;
use std::fmt::Display;
use std::net::SocketAddr;

/// One search: a model within bounds.
pub struct Search {
    pub bounds: String,
    pub size: Size,
    /// The exact number of states within the bounds, if known.
    pub pinned: Option<usize>,
    /// The property that this search must find violated, because it demonstrates a fault.
    pub expected_violation: Option<&'static str>,
    /// Whether the search starts after fixed steps, which need their own number of nodes.
    pub has_setup: bool,
    /// Text printed before the search.
    pub introduction: Option<&'static str>,
    pub model: Box<dyn Runnable>,
}

impl Search {
    /// Creates a search of `model`, whose `Display` text describes its bounds.
    pub fn new(
        size: Size,
        pinned: Option<usize>,
        model: impl Runnable + Display + 'static,
    ) -> Search {
        Search {
            bounds: model.to_string(),
            size,
            pinned,
            expected_violation: None,
            has_setup: false,
            introduction: None,
            model: Box::new(model),
        }
    }
}

/// How long a search takes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Size {
    /// The search has less than a million states, takes seconds, and is part of `scripts/check.sh`.
    Small,
    /// The search takes up to several minutes.
    Full,
}

/// A model whose type is hidden, so that one table can list all models.
pub trait Runnable {
    fn check(&self, limits: &Limits, only: Option<&'static str>, watch: &mut Watch<'_>) -> Report;
    fn explore(&self, address: SocketAddr, whole: bool) -> !;
}

impl<M: CheckedModel> Runnable for M {
    fn check(&self, limits: &Limits, only: Option<&'static str>, watch: &mut Watch<'_>) -> Report {
        check(self, limits, only, watch)
    }

    fn explore(&self, address: SocketAddr, whole: bool) -> ! {
        explore::serve(self, address, whole)
    }
}

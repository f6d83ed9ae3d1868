//! The writes that were recorded as failed. If a read returns the value of one, its explanation names it.

use std::collections::BTreeMap;

use super::event::Datum;
use super::{Operation, Rank};
use quorate_terminal::shortened;

/// The most different errors that are kept, and the most characters of each.
const ERRORS_MAX: usize = 1_000;
const ERROR_CHARS_MAX: usize = 120;

#[derive(Clone, Debug, Default)]
pub(crate) struct Failures {
    /// The failed writes of registers, each with the position of its key.
    pub writes: Vec<(usize, Operation)>,
    /// The process and the completion of each failed operation of an object, ascending.
    pub of_objects: Vec<(u64, Rank)>,
    /// The completions with each error, ascending.
    errors: BTreeMap<String, Vec<Rank>>,
}

impl Failures {
    /// Keeps the error of the failure at `rank`.
    pub(super) fn add_error(&mut self, rank: Rank, error: &Datum<'_>) {
        if matches!(error, Datum::Nil) {
            return;
        }
        let text = shortened(&error.to_string(), ERROR_CHARS_MAX).into_owned();
        if self.errors.len() < ERRORS_MAX || self.errors.contains_key(&text) {
            self.errors.entry(text).or_default().push(rank);
        }
    }

    pub(crate) fn error(&self, rank: Rank) -> Option<&str> {
        let (error, _) =
            self.errors.iter().find(|(_, ranks)| ranks.binary_search(&rank).is_ok())?;
        Some(error)
    }
}

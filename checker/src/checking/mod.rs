//! Reads a history, checks it as the operations that it contains, and puts the verdict into words.
//!
//! `--max-memory-mib` limits the search for one key or one isolation level, and each core searches
//! one key at a time. The history and its graph need further memory, in proportion to the file.
//! `--max-time-s` includes the time to read the file.

mod anomalies;
mod check;
mod counting;
mod faults;
mod input;
mod interpretations;
pub(crate) mod json;
mod keys;
mod models;
pub(crate) mod notes;
mod objects;
pub(crate) mod output;
mod program;
mod register_levels;
mod registers;

#[cfg(test)]
mod round_trip;
mod settings;
pub(crate) mod source;
mod transactions;
mod verdicts;
mod writes;

pub(crate) use check::{CheckedFile, check_file, check_history};
pub(crate) use faults::faults_of;
pub(crate) use faults::last_sign_of_data;
pub(crate) use models::Model;
pub(crate) use output::explain;
pub(crate) use settings::Settings;
pub(crate) use verdicts::Violation;

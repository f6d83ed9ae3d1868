//! `--resume`: the seeds that earlier campaigns of the same test have finished.
//!
//! Their results count. Without `--seed`, the campaign starts from the same seed as the latest one
//! of its test. With `--for`, the whole time goes to new seeds.
//!
//! - If a file of the build has changed, all seeds run again.
//! - If the build is unknown, as in a running cluster, the seeds with a finding are kept, and the
//!   others run again.
//! - The same holds if an environment variable has changed. Variables that CI systems set for each
//!   job, such as its number, do not count.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use quorate_terminal::printable::printable;
use quorate_terminal::stdio;

use crate::campaign::Seeds;
use crate::campaign::journal::build::{Base, Build, Comparison};
use crate::campaign::journal::merge::{Merged, Role, StoredJournal, merge};
use crate::campaign::results::row::Row;
use crate::storage::is_journal;
use crate::terminal::print_once;
use crate::verdict::many::RunResult;

/// The journals of this test in a store, the oldest first. Prints what it cannot use.
/// `schedule`: the name of its schedule, with which `name` ends.
pub(crate) fn read_journals(
    store: &Path,
    test: &str,
    name: &str,
    schedule: Option<&str>,
) -> Vec<StoredJournal> {
    let entries = fs::read_dir(store).into_iter().flatten().flatten();
    let mut files = Vec::from_iter(
        entries
            .filter(|entry| is_journal(&entry.file_name().to_string_lossy()))
            .map(|entry| entry.path()),
    );
    files.sort();

    let mut journals = Vec::new();
    let mut has_other_test = false;
    for file in files {
        match StoredJournal::read(&file) {
            Ok(journal) if journal.header.test == test => journals.push(journal),
            Ok(journal) => {
                let other = &journal.header.name;
                has_other_test |= system_in(other) == system_in(name)
                    && schedule.is_none_or(|schedule| other.ends_with(&format!(" · {schedule}")));
            }
            Err(why) => stdio::print_error(format_args!("checker: {why}")),
        }
    }
    if journals.is_empty() && has_other_test {
        stdio::print_error(
            "nothing to resume: the earlier campaign had other options, files or programs, or another release \
             of the checker, so all seeds run",
        );
    }
    journals
}

/// The first part of the name of a test. Its workload and its faults follow.
fn system_in(name: &str) -> &str {
    name.split_once(" · ").map_or(name, |(system, _)| system)
}

/// The journals whose results count for the present build. Prints why others do not, and adds the
/// doubtful ones to `present`.
pub(super) fn of_build(
    mut journals: Vec<StoredJournal>,
    present: &mut Build,
    base: &Base,
    seeds: Seeds,
) -> Vec<StoredJournal> {
    journals.retain_mut(|journal| {
        if !journal.has_results_for(seeds) {
            return false;
        }
        let (why, is_kept) = match journal.build().compare(present, base) {
            Comparison::Same => return true,
            Comparison::Other(why) => (why, false),
            // It may be the same build, and a second run of a seed may miss its bug.
            Comparison::Unknown(why) => {
                journal.reject(seeds);
                present.rejected.push(journal.file_name());
                (why, journal.has_results_for(seeds))
            }
        };
        print_once(format!("earlier seeds run again: {}", printable(&why)));
        is_kept
    });
    journals
}

/// The results that count for `seeds`. Adds their rows to `rows`. `journals`: at least one.
pub(crate) fn finished(
    journals: &[StoredJournal],
    seeds: Seeds,
    mut rows: Option<&mut BTreeMap<u64, Row>>,
) -> Merged {
    // A seed without a verdict gets another try.
    let is_wanted = |seed, result| seeds.contains(seed) && result != RunResult::Failed;
    let mut merged = merge(journals, is_wanted, |row, role| {
        if role == Role::Seed
            && let Some(rows) = &mut rows
        {
            rows.insert(row.seed, row.clone());
        }
    });
    merged.results.obstacle = None;
    merged.results.changed_file = None;
    merged
}

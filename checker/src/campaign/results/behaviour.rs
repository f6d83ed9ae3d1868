//! What the nodes of a run did, as far as it shows from outside: which lines follow each other in their logs,
//! and which calls to their disks.

use std::collections::BTreeSet;
use std::fs::File;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{BufRead, BufReader, Read};

use quorate_harness::nodes::{self, CrashPoints};

use crate::plan::Plan;
use crate::storage::RunDir;

/// The part of each log that is read.
const LOG_BYTES_MAX: u64 = 1 << 20;

/// The words of a line that make its shape. Later ones are mostly data.
const WORDS_MAX: usize = 8;

/// Returns a hash of each behaviour.
pub(super) fn of_run(dir: &RunDir, plan: &Plan, crash_points: &CrashPoints) -> BTreeSet<u64> {
    let mut behaviours = BTreeSet::from_iter(crash_points.0.keys().map(hash));
    for id in plan.target.ids() {
        // A node that has not started has no log.
        if let Ok(log) = File::open(nodes::log(&dir.nodes(), id)) {
            behaviours.extend(of_log(BufReader::new(log.take(LOG_BYTES_MAX))));
        }
    }
    behaviours
}

/// A hash of each pair of consecutive shapes.
fn of_log(log: impl BufRead) -> BTreeSet<u64> {
    let shapes = Vec::from_iter(log.split(b'\n').map_while(Result::ok).map(|line| shape(&line)));
    shapes.windows(2).map(hash).collect()
}

/// A hash of the first words of a line, without those that contain a digit.
fn shape(line: &[u8]) -> u64 {
    let words = line.split(|byte| !byte.is_ascii_alphanumeric());
    let plain = words.filter(|word| !word.is_empty() && word.iter().all(u8::is_ascii_alphabetic));
    hash(Vec::from_iter(plain.take(WORDS_MAX)))
}

pub(crate) fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_of_lines_is_behaviour_but_their_numbers_are_not() {
        let of = |log: &str| of_log(log.as_bytes());
        let first = of("12:00:01 elected in term 3\n12:00:02 peer 8e9f is down\n");
        assert_eq!(first.len(), 1);
        assert_eq!(first, of("13:10:00 elected in term 14\n13:10:05 peer 77a0 is down\n"));
        assert_ne!(first, of("12:00:01 peer 8e9f is down\n12:00:02 elected in term 3\n"));
    }
}

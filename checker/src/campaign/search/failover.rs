//! The failover of a system, as a run of the survey shows it. The store keeps it for the next search of the same
//! test and build.

use std::fs;
use std::path::{Path, PathBuf};

use quorate_harness::load::FaultRecord;
use serde::{Deserialize, Serialize};

use crate::campaign::journal::build::{Base, Build, Comparison};
use crate::campaign::results::coverage::SeedCoverage;
use crate::campaign::results::row::Row;
use crate::exit_code::Verdict;
use crate::plan::{Failover, Plan};
use crate::storage::{Results, replace_file};

/// A shorter outage is one pause of the load, and no failover.
const TIME_MS_MIN: u64 = 100;

/// A stored time above an hour comes from a damaged file.
const TIME_MS_MAX: u64 = 3_600_000;

/// The result of a run that was to measure the failover.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Measurement {
    pub failover: Option<Failover>,
    /// The time, or the reason why there is none.
    pub line: String,
}

/// The file with the measurement of a test. It can be removed at any time.
pub(super) struct Cache {
    file: PathBuf,
    stored: Option<Stored>,
}

#[derive(Serialize, Deserialize)]
struct Stored {
    build: Build,
    measurement: Measurement,
}

impl Measurement {
    /// `coverage`: that of the run, if it has a verdict. `is_late`: whether its deadline has passed.
    pub(super) fn of(
        plan: &Plan,
        row: &Row,
        coverage: Option<&SeedCoverage>,
        is_late: bool,
    ) -> Measurement {
        let results = row.finished().and_then(|run| Results::read(run.dir.path()).ok());
        let faults = results.map(|results| results.faults).unwrap_or_default();
        let planned = plan.faults.schedule.steps.len();
        let trigger = plan.faults.schedule.steps.first().and_then(|step| step.trigger);
        let timeout_ms = trigger.map_or(0, |trigger| trigger.timeout_ms);

        // The end of the load cuts a fault short, too.
        let is_whole = faults.len() == planned && row.verdict() != Some(Verdict::Vacuous);
        if is_whole && let Some(time_ms) = failover_ms(&faults, timeout_ms) {
            let events =
                coverage.iter().flat_map(|coverage| &coverage.message_events).copied().collect();
            let line = format!("faults are scaled to a failover of {time_ms} ms");
            return Measurement { failover: Some(Failover { time_ms, events }), line };
        }

        let cause = if row.verdict() == Some(Verdict::Valid) && !is_late {
            format!(
                "no write succeeded for {} s while one node was out; if the system needs longer, raise `failover` in its description",
                timeout_ms / 1000
            )
        } else if row.has_evidence() || (row.has_run() && !is_late) {
            format!(
                "the run that measures it was {}: {}",
                row.word(),
                row.reason().unwrap_or_default()
            )
        } else {
            String::from(
                "the run that measures it did not end in its share of the time; raise --for",
            )
        };
        let line = format!("no failover was seen, so faults are not scaled to it: {cause}");
        Measurement { failover: None, line }
    }
}

/// The median duration of the faults that have hit a leader, which are those that lasted long. `None` if a
/// fault has reached its timeout without a write.
fn failover_ms(faults: &[FaultRecord], timeout_ms: u64) -> Option<u64> {
    /// A fault that is this many times shorter than another one has hit a follower.
    const FOLLOWER_FACTOR: u64 = 3;

    let duration_ms = |fault: &FaultRecord| Some((fault.healed? - fault.started) / 1_000_000);
    let mut durations_ms = faults.iter().map(duration_ms).collect::<Option<Vec<u64>>>()?;
    durations_ms.sort_unstable();
    let longest_ms = *durations_ms.last().filter(|longest_ms| **longest_ms < timeout_ms)?;
    durations_ms.retain(|duration_ms| duration_ms * FOLLOWER_FACTOR >= longest_ms);
    Some(TIME_MS_MIN.max(durations_ms[(durations_ms.len() - 1) / 2]))
}

impl Cache {
    /// `test`: the identity of the test. A file that cannot be read counts as none.
    pub(super) fn open(store: &Path, test: &str) -> Cache {
        let file = store.join(format!("survey-{test}.json"));
        let stored = fs::read(&file).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
        let is_plausible = |stored: &Stored| {
            let failover = stored.measurement.failover.as_ref();
            failover.is_none_or(|failover| (TIME_MS_MIN..=TIME_MS_MAX).contains(&failover.time_ms))
        };
        Cache { file, stored: stored.filter(is_plausible) }
    }

    /// Whether it has the measurement of some build.
    pub(crate) fn is_filled(&self) -> bool {
        self.stored.is_some()
    }

    /// The measurement, if it is of this build.
    pub(super) fn get(&self, build: &Build, base: &Base) -> Option<Measurement> {
        let stored = self.stored.as_ref()?;
        (stored.build.compare(build, base) == Comparison::Same).then(|| stored.measurement.clone())
    }

    pub(super) fn put(&self, build: Build, measurement: Measurement) {
        let text = serde_json::json!(Stored { build, measurement }).to_string();
        // After an error, the next search only measures again.
        let _ = replace_file(&self.file, &text);
    }
}

#[cfg(test)]
mod tests {
    use quorate_harness::faults::kinds::partition::PARTITION;

    use super::*;

    #[test]
    fn survey_of_0_5_is_read() {
        let cache = Cache::open(Path::new("tests/releases/0.5/search"), "52fdec0ae4b6f8cd");
        let failover = cache.stored.expect("it is plausible").measurement.failover;
        assert_eq!(failover.map(|failover| failover.time_ms), Some(597));
    }

    #[test]
    fn survey_of_2fa2947_is_read() {
        let cache = Cache::open(Path::new("tests/releases/2fa2947/search"), "501e5a6b3ea8840f");
        let failover = cache.stored.expect("it is plausible").measurement.failover;
        assert_eq!(failover.map(|failover| failover.time_ms), Some(405));
    }

    fn fault(duration_ms: u64) -> FaultRecord {
        let mut fault = FaultRecord::new(PARTITION, String::new(), 7_000_000);
        fault.healed = Some((7 + duration_ms) * 1_000_000);
        fault
    }

    #[test]
    fn failover_is_the_median_of_the_long_outages_unless_one_reaches_its_timeout() {
        let median = |durations: &[u64]| {
            failover_ms(&Vec::from_iter(durations.iter().copied().map(fault)), 10_000)
        };
        assert_eq!(median(&[900, 500, 700]), Some(700));
        assert_eq!(median(&[400, 5_000, 20]), Some(5_000));
        assert_eq!(median(&[20, 20, 20]), Some(TIME_MS_MIN));
        assert_eq!(median(&[20, 10_005, 20]), None);
    }
}

//! The seeds of a search that were not valid, grouped by their cause. The first few of each cause are kept.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::time::Duration;

use crate::campaign::causes;
use crate::campaign::row::{Row, State};
use crate::campaign::shrink::shrink_finding;
use crate::error::Error;
use crate::interrupts::Interrupts;
use crate::records::Settings;
use crate::stdio;
use crate::verdict::Verdict;

/// Number of the seeds of each cause whose files are kept.
const KEPT_MAX: usize = 3;

/// The shrinking of a finding ends after this time, or after that of this many runs of its seed.
const SHRINK_TIME_MIN: Duration = Duration::from_secs(45);
const SHRINK_RUNS_MIN: u32 = 10;

#[derive(Default)]
pub(super) struct Findings {
    valid: u64,
    /// The worst first. Runs without a verdict come last.
    causes: BTreeMap<(Reverse<Option<Verdict>>, Option<String>), Cause>,
}

#[derive(Default)]
struct Cause {
    count: u64,
    /// Never empty.
    rows: Vec<Row>,
    /// Further lines about the first row.
    remarks: Vec<String>,
}

impl Findings {
    /// `remark`: a line that follows the row, if that is the first of its cause.
    pub fn add(&mut self, row: Row, remark: Option<String>) {
        let mut is_kept = false;
        if row.verdict() == Some(Verdict::Valid) {
            self.valid += 1;
        } else if row.has_run() {
            let name = row.finished().and_then(|run| run.cause.clone());
            let cause = self.causes.entry((Reverse(row.verdict()), name)).or_default();
            cause.count += 1;
            if cause.rows.is_empty() {
                cause.remarks.extend(remark);
            }
            is_kept = cause.rows.len() < KEPT_MAX;
            if is_kept {
                cause.rows.push(row.clone());
            }
        }
        if !is_kept && let Some(run) = row.finished() {
            run.remove();
        }
    }

    pub fn count(&self) -> u64 {
        self.valid + self.causes.values().map(|cause| cause.count).sum::<u64>()
    }

    pub fn valid(&self) -> u64 {
        self.valid
    }

    /// Number of the seeds with this verdict, other than valid. `None`: without a verdict.
    pub fn count_of(&self, verdict: Option<Verdict>) -> u64 {
        let causes = self.causes.iter().filter(|((Reverse(own), _), _)| *own == verdict);
        causes.map(|(_, cause)| cause.count).sum()
    }

    /// The kept seeds, the worst first.
    pub fn rows(&self) -> Vec<Row> {
        self.causes.values().flat_map(|cause| cause.rows.clone()).collect()
    }

    /// The numbers of seeds by verdict, after a colon: `: 2 valid, 1 invalid`.
    pub fn totals(&self) -> String {
        let mut totals = vec![("valid", self.valid)];
        for cause in self.causes.values() {
            match totals.last_mut() {
                Some((word, count)) if *word == cause.rows[0].word() => *count += cause.count,
                _ => totals.push((cause.rows[0].word(), cause.count)),
            }
        }
        totals.retain(|(_, count)| *count > 0);
        let parts = Vec::from_iter(totals.iter().map(|(word, count)| format!("{count} {word}")));
        if parts.is_empty() { String::new() } else { format!(": {}", parts.join(", ")) }
    }

    /// Replays and shrinks the first seed of each accusation. Its row then shows the smallest run.
    pub fn shrink(&mut self, base: &Settings, interrupts: &Interrupts) {
        for cause in self.causes.values_mut() {
            let is_accusation = cause.rows[0].verdict().is_some_and(Verdict::is_accusation);
            if is_accusation && !interrupts.received() {
                let shrunk = cause.shrink(base, interrupts);
                cause
                    .remarks
                    .extend(shrunk.unwrap_or_else(|error| Some(format!("not shrunk: {error}"))));
            }
        }
    }
}

impl Cause {
    /// Returns a remark if the finding has not repeated.
    fn shrink(
        &mut self,
        base: &Settings,
        interrupts: &Interrupts,
    ) -> Result<Option<String>, Error> {
        let Row { seed, took, state: State::Finished(run), .. } = &mut self.rows[0] else {
            return Ok(None);
        };
        let time = SHRINK_TIME_MIN.max(*took * SHRINK_RUNS_MIN);
        stdio::print_error(format_args!("shrinking seed {seed}, for up to {} s", time.as_secs()));

        let Settings { store, node_bin, budget_options, .. } = base.clone();
        let options = Settings { store, node_bin, budget_options, ..Settings::default() };
        let replay = options.replaying(run.dir.path())?;
        let Some(smallest) = shrink_finding(run.verdict, replay, time, interrupts)? else {
            return Ok((!interrupts.received())
                .then(|| String::from("it did not show again in its replays")));
        };
        *run = smallest;
        Ok(None)
    }
}

/// The whole output of the worst seed, and then a paragraph for each cause.
impl Display for Findings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let worst = self.causes.values().next().and_then(|cause| cause.rows[0].finished());
        if let Some(run) = worst.filter(|run| run.verdict.is_accusation()) {
            f.write_str(&run.text)?;
        }
        for cause in self.causes.values() {
            f.write_str(&causes::paragraph(&cause.rows[0], cause.count))?;
            for remark in &cause.remarks {
                writeln!(f, "  {remark}")?;
            }
        }
        Ok(())
    }
}

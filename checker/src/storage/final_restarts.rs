//! The restarts before the final reads of a stored run.

use std::{fmt, fs, io};

use super::{Results, RunDir};
use crate::verdict::record::FinalRestart;

const FINAL_RESTART: &str = " before the final reads: ";

impl fmt::Display for FinalRestart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = Vec::from_iter(self.nodes.iter().map(|node| format!("n{node}")));
        write!(f, "{}{FINAL_RESTART}{}", self.kind, names.join(" "))
    }
}

impl RunDir {
    /// The restarts before the final reads that preceded the failure in `results`, each with its time. They are
    /// no faults of the schedule, but may have caused the failure as well.
    pub(crate) fn final_restarts(&self, results: &Results) -> Vec<String> {
        let failure_ns = results.failure_ns().unwrap_or(u64::MAX);
        if let Some(restarts) = &results.final_restarts {
            let earlier = restarts.iter().filter(|(time_ns, _)| *time_ns <= failure_ns);
            return earlier
                .map(|(ns, restart)| format!("{:.3} s  {restart}", *ns as f64 / 1e9))
                .collect();
        }

        // Releases before 0.7 have them only as notes in the history.
        let describe = |line: String| {
            let event: serde_json::Value = serde_json::from_str(&line).ok()?;
            let time_ns = event["time"].as_u64().filter(|time_ns| *time_ns <= failure_ns)?;
            Some(format!("{:.3} s  {}", time_ns as f64 / 1e9, event["value"].as_str()?))
        };
        let history = fs::File::open(self.history()).map(io::BufReader::new);
        let lines = history.into_iter().flat_map(io::BufRead::lines).map_while(Result::ok);
        lines.filter(|line| line.contains(FINAL_RESTART)).filter_map(describe).collect()
    }
}

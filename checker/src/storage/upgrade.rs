//! Finds in the runs of earlier releases what today's runs store under a key of its own.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;

use quorate_harness::faults::kinds::kill::{KILL, POWER_LOSS, RESTART_ALL};
use quorate_harness::faults::kinds::pause::PAUSE;
use quorate_harness::faults::kinds::terminate::TERMINATE;
use quorate_harness::load::FaultRecord;
use serde_json::Value as Json;

use super::{Cause, TEST, read};
use crate::verdict::record::FinalRestart;

/// Releases before 0.8 did not store the aliases of the faults of a running cluster. They wrote no format above 8,
/// and lacked the key `has_probes`.
pub(super) fn lacks_aliases(dir: &Path) -> bool {
    read::<Json>(&dir.join(TEST))
        .is_ok_and(|stored| stored["format"].as_u64() < Some(9) && stored["has_probes"].is_null())
}

/// Releases before 0.7 have the restarts before the final reads only as notes in the history.
pub(super) fn final_restarts(history: &Path) -> Vec<(u64, String)> {
    let parse = |line: String| {
        let event: Json = serde_json::from_str(&line).ok()?;
        Some((event["time"].as_u64()?, event["value"].as_str()?.to_owned()))
    };
    let lines = File::open(history).map(BufReader::new).into_iter().flat_map(BufRead::lines);
    let notes = lines.map_while(Result::ok).filter(|line| line.contains(FinalRestart::WHEN));
    notes.filter_map(parse).collect()
}

/// Releases before 0.7 name the nodes of a fault only in its text: `pause one, cut off: n3 cut off from n1 n2`.
pub(crate) fn stopped_nodes(fault: &FaultRecord) -> Vec<u16> {
    // A kill of voters names the leader, which it only cuts off.
    if ![KILL, POWER_LOSS, RESTART_ALL, TERMINATE, PAUSE].contains(&fault.kind)
        || fault.what.starts_with("kill voters:")
    {
        return Vec::new();
    }
    let (_, targets) = fault.what.rsplit_once(": ").unwrap_or_default();
    let (targets, _) = targets.split_once(',').unwrap_or((targets, ""));
    targets.split(' ').map_while(|name| name.strip_prefix('n')?.parse().ok()).collect()
}

/// The reason for the verdict in results that have no findings.
pub(crate) fn first_reason(results: &Json) -> Option<&str> {
    results["live"]["impossible"][0]["what"].as_str().or(results["reasons"][0].as_str())
}

impl Cause {
    /// `stored`: the name of a cause in the results of any release.
    pub(crate) fn has_name(&self, stored: &str) -> bool {
        // Releases up to 0.8 put lines of source code among the words, and up to 0.7 no full stop.
        let own = self.name.trim_end_matches('.');
        let stored = stored.trim_end_matches('.');
        let (status, report) = stored.split_at(stored.rfind(": ").unwrap_or(0));
        let words = report.split(' ').filter(|word| word.parse::<u32>().is_err());
        let without_lines = format!("{status}{}", Vec::from_iter(words).join(" "));
        match without_lines.rsplit_once(" #") {
            // Those lines were also a part of the hash of a long report.
            Some((start, _)) if !self.lines.is_empty() => own.starts_with(start),
            _ => own == stored || own == without_lines,
        }
    }
}

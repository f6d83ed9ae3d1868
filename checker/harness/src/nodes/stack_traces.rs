//! Finds the most frequent stack trace of the nodes. A server often logs the error of a request, and lives on.
//!
//! A failed run and `checker try` quote that trace. Only the last MiB of the logs is searched.

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use quorate_client::wire::NodeId;

use super::files;
use super::log_entries::by_process;
use super::logs::{escape, read_end};
use super::runtime_errors::of_trace;

/// The most quoted lines of the innermost frames.
const FRAME_LINES_MAX: usize = 4;

/// Stack traces whose errors differ only in their numbers.
pub struct StackTrace {
    /// Their number. Of a long log, only the end is searched.
    pub count: usize,
    node: NodeId,
    lines: Vec<String>,
}

/// `dir`: the directory of the files of all nodes.
pub fn most_frequent_trace(dir: &Path, ids: &[NodeId]) -> Option<StackTrace> {
    let mut traces = BTreeMap::new();
    for &id in ids {
        let log = read_end(&files::log(dir, id), 0).unwrap_or_default();
        count_traces(id, &String::from_utf8_lossy(&log), &mut traces);
    }
    traces.into_values().max_by_key(|trace| trace.count)
}

fn count_traces(node: NodeId, log: &str, traces: &mut BTreeMap<String, StackTrace>) {
    for entries in by_process(&Vec::from_iter(log.lines())) {
        for at in 0..entries.len() {
            let Some(mut lines) = of_trace(&entries, at) else { continue };
            let error =
                String::from_iter(lines.iter().map(|line| line.body)).replace(char::is_numeric, "");
            if at > 0 && entries[at - 1].precedes_error() {
                lines.extend(entries[at - 1].details.iter().rev().take(FRAME_LINES_MAX));
            } else {
                lines.extend(entries[at].details.iter().take(FRAME_LINES_MAX));
            }
            lines.sort_by_key(|line| line.number);
            lines.dedup_by_key(|line| line.number);
            let first = || StackTrace {
                count: 0,
                node,
                lines: lines.iter().map(|line| escape(line.text)).collect(),
            };
            traces.entry(error).or_insert_with(first).count += 1;
        }
    }
}

impl fmt::Display for StackTrace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let StackTrace { count, node, lines } = self;
        write!(
            f,
            "the most frequent stack trace of the nodes ({count} seen), at {node}:\n{}",
            lines.join("\n")
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn traces_with_other_numbers_count_as_one_and_plain_errors_as_none() {
        let python = |key| {
            format!(
                "Traceback (most recent call last):\n  File \"db.py\", line 7\n    get()\nKeyError: {key}\n"
            )
        };
        let log = python(1)
            + "error: no leader\njava.io.IOException: closed\n\tat Db.put(Db.java:3)\n"
            + &python(22);
        let mut traces = BTreeMap::new();
        count_traces(NodeId(1), &log, &mut traces);
        let found = Vec::from_iter(traces.values().map(|trace| (trace.count, trace.lines.len())));
        assert_eq!(found, [(2, 3), (1, 2)]);
    }
}

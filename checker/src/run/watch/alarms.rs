//! Searches the logs of the nodes for the alarm words of their description, while the logs grow.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::PathBuf;

use quorate_harness::nodes::Nodes;

use crate::run::context::RunContext;
use crate::storage::passwords;
use crate::verdict::record::Fact;

/// Longer lines are searched in parts.
const LINE_BYTES_MAX: u64 = 1 << 20;

/// The most causes that one log adds. Accepted ones count apart, so that they leave room for a new one.
const CAUSES_MAX: usize = 10;

/// The logs of the nodes.
pub(crate) struct Alarms {
    words: Vec<String>,
    /// Empty without words.
    logs: Vec<Log>,
}

struct Log {
    node: u16,
    path: PathBuf,
    searched_bytes: u64,
    /// The causes of its alarms so far, each with whether it is accepted.
    causes: BTreeMap<String, bool>,
}

impl Alarms {
    pub(crate) fn new(nodes: &Nodes, words: Vec<String>) -> Alarms {
        let processes = if words.is_empty() { Vec::new() } else { nodes.processes() };
        let logs = processes.into_iter().map(|node| Log {
            node: node.id.0,
            path: node.log,
            searched_bytes: 0,
            causes: BTreeMap::new(),
        });
        Alarms { logs: logs.collect(), words }
    }

    /// Whether some node has printed anything, so that an alarm could show; `None` without alarms.
    pub(crate) fn has_log(&self) -> Option<bool> {
        self.logs.iter().map(|log| log.searched_bytes > 0).max()
    }

    /// Searches the new lines, and records the first alarm of each cause at each node.
    pub(crate) fn search(&mut self, context: &RunContext<'_>) {
        self.search_lines(context, false);
    }

    /// As [`Alarms::search`], also in a last line that has no end.
    pub(crate) fn search_to_end(&mut self, context: &RunContext<'_>) {
        self.search_lines(context, true);
    }

    fn search_lines(&mut self, context: &RunContext<'_>, is_final: bool) {
        for log in &mut self.logs {
            // A node may have removed its log.
            for line in log.find(&self.words, is_final).unwrap_or_default() {
                log.record(line, context);
            }
        }
    }
}

impl Log {
    fn record(&mut self, line: String, context: &RunContext<'_>) {
        let fact = Fact::Alarm { node: self.node, line };
        let cause = context.cause_of(&fact);
        if self.causes.contains_key(&cause) {
            return;
        }
        let is_accepted = context.accepts(&cause);
        if self.causes.values().filter(|other| **other == is_accepted).count() < CAUSES_MAX {
            self.causes.insert(cause, is_accepted);
            context.facts.add(fact);
        }
    }

    /// The new lines with one of these words. Of lines that differ only in their digits, returns the first.
    fn find(&mut self, words: &[String], is_final: bool) -> io::Result<Vec<String>> {
        let mut file = BufReader::new(File::open(&self.path)?);
        file.seek(SeekFrom::Start(self.searched_bytes))?;
        let mut lines = Vec::new();
        let mut seen = BTreeSet::new();
        loop {
            let mut bytes = Vec::new();
            let size_bytes =
                file.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut bytes)? as u64;
            // In real time, the log is already masked, and a masked value may contain a word.
            let line = passwords::restore(&String::from_utf8_lossy(&bytes));
            // The rest of an incomplete line may still come.
            let is_complete = line.ends_with('\n') || size_bytes == LINE_BYTES_MAX || is_final;
            if size_bytes == 0 || !is_complete {
                return Ok(lines);
            }

            self.searched_bytes += size_bytes;
            if words.iter().any(|word| line.contains(word))
                && seen.insert(line.replace(|letter: char| letter.is_ascii_digit(), ""))
            {
                lines.push(line.trim_end().to_string());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_different_alarm_is_found_once_and_whole() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("log");
        let mut log =
            Log { node: 1, path: path.clone(), searched_bytes: 0, causes: BTreeMap::new() };
        let mut text = String::new();
        for (added, is_final, expected) in [
            (
                "fine\nBAD index 1\nBAD index 2\nBAD page\nB",
                false,
                &["BAD index 1", "BAD page"][..],
            ),
            ("AD lo", false, &[]),
            ("g\nBAD end", true, &["BAD log", "BAD end"]),
        ] {
            text += added;
            std::fs::write(&path, &text).expect("ours");
            assert_eq!(log.find(&["BAD".into()], is_final).expect("readable"), expected);
        }
    }
}

//! The user's own workload: a directory of commands, whose names start with the prefixes of Antithesis' test
//! templates.

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::sandbox::Host;

/// The commands of a system, and how to run them.
pub struct TestCommands {
    /// Ascending by name.
    pub all: Vec<TestCommand>,
    /// The names of the other programs, except for helpers.
    pub ignored: Vec<String>,
    /// Those that seem to be meant as commands, each with the likely prefix. A directory with commands ends in `/`.
    pub misspelt: Vec<(String, &'static str)>,
    /// The host of the clients; `None` if they run on the only node.
    pub host: Option<Host>,
    /// Their working directory.
    pub dir: PathBuf,
    /// Further environment variables.
    pub variables: Vec<(&'static str, String)>,
    /// How long the checker waits for the end of a command while no fault is active.
    pub timeout: Duration,
}

/// One executable file.
pub struct TestCommand {
    /// The name of the file.
    pub name: String,
    /// The meaning of its prefix.
    pub kind: CommandKind,
    /// The shell command that runs it.
    pub shell: String,
}

/// When a command runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CommandKind {
    /// One of them, before the load.
    First,
    /// Repeatedly, beside other drivers.
    ParallelDriver,
    /// Repeatedly, without other drivers.
    SerialDriver,
    /// Once, as the only driver of its run.
    SingletonDriver,
    /// Repeatedly, beside any driver.
    Anytime,
    /// After the load, even if commands were killed.
    Eventually,
    /// After the load, unless a command was killed.
    Finally,
}

impl CommandKind {
    /// Each kind with the start of the names of its files.
    pub const PREFIXES: [(CommandKind, &str); 7] = [
        (CommandKind::First, "first_"),
        (CommandKind::ParallelDriver, "parallel_driver_"),
        (CommandKind::SerialDriver, "serial_driver_"),
        (CommandKind::SingletonDriver, "singleton_driver_"),
        (CommandKind::Anytime, "anytime_"),
        (CommandKind::Eventually, "eventually_"),
        (CommandKind::Finally, "finally_"),
    ];

    /// The kind of the file with this name.
    pub fn of(name: &str) -> Option<CommandKind> {
        let found = CommandKind::PREFIXES.iter().find(|(_, prefix)| name.starts_with(prefix));
        found.map(|(kind, _)| *kind)
    }

    /// The prefix that a file with another name was probably meant to have.
    pub fn similar_prefix(name: &str) -> Option<&'static str> {
        let name = name.to_lowercase();
        let words = Vec::from_iter(
            name.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty()),
        );
        let starts = [1, 2].map(|count| words[..words.len().min(count)].concat());
        CommandKind::PREFIXES.iter().map(|(_, prefix)| *prefix).find(|prefix| {
            let letters = prefix.replace('_', "");
            let distance_max = if letters.len() <= 5 { 1 } else { 2 };
            let is_near = |start: &String| {
                start.starts_with(&letters) || strsim::osa_distance(start, &letters) <= distance_max
            };
            // As in `parallel_write` or `driver_write`.
            let has_part = prefix.split_inclusive('_').any(|part| name.starts_with(part));
            // As in `check_finally`. Many names have the word "first".
            let has_word = *prefix != "first_" && words.contains(&letters.as_str());
            starts.iter().any(is_near) || has_part || has_word
        })
    }

    /// Whether such a command ends a run.
    pub fn is_ending(self) -> bool {
        matches!(self, CommandKind::Eventually | CommandKind::Finally)
    }

    /// Whether such commands make the load.
    pub fn is_driver(self) -> bool {
        matches!(
            self,
            CommandKind::ParallelDriver | CommandKind::SerialDriver | CommandKind::SingletonDriver
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn near_misses_of_prefixes_are_recognised() {
        for name in [
            "finally-check",
            "check_finally",
            "finaly_check",
            "final_check.py",
            "FinallyCheck",
            "finally.sh",
            "01_first_a",
            "frist_a",
            "paralel_driver_a",
            "serial_write",
            "driver_write",
            "any_time_a",
            "eventual_a",
        ] {
            assert!(CommandKind::similar_prefix(name).is_some(), "{name}");
        }
        for name in
            ["README", "list_keys", "find_leader", "driver.py", "server", "event_loop.py", "7"]
        {
            assert_eq!(CommandKind::similar_prefix(name), None, "{name}");
        }
    }
}

//! Parses the command line into a valid plan. Opens no files, except descriptions of systems.

use std::ffi::OsString;
use std::path::PathBuf;

use super::systems::Source;
use super::{bench, exit, run, verify};
pub use crate::commands::line::Stop;
use crate::commands::line::{Command, InternalCommand, parse, usage};

/// The exit code for a failure of the checker.
#[deprecated(note = "use `checker::exit::CRASHED`")]
pub const CRASHED: u8 = exit::CRASHED;

/// The exit code for an invalid command line.
#[deprecated(note = "use `checker::exit::BAD_ARGUMENTS`")]
pub const BAD_ARGUMENTS: u8 = exit::BAD_ARGUMENTS;

/// The subcommand with its options.
#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "a box would change a released variant")]
pub enum Plan {
    /// Checks recorded histories.
    Verify(verify::Plan),
    /// Tests a cluster.
    Run(run::Plan),
    /// Repeats a test.
    Replay(run::Replay),
    /// Finds the faults that a failing test needs.
    Shrink(run::Shrink),
    /// Measures a cluster.
    Bench(bench::Plan),
    /// Writes the report of the run in this directory again.
    Report(PathBuf),
    /// Prints a table of the runs at or below this directory.
    Summary(PathBuf),
    /// Writes a description of the system with this name.
    New(String),
    /// Tests the description of a system.
    Try(Source),
    /// Lists the features that work on this machine.
    Doctor,
    /// Runs a program that must end with the checker; see [`guard`](quorate_lab::guard).
    Guard {
        /// The process id of the checker.
        parent: u32,
        /// The program with its arguments.
        command: Vec<OsString>,
    },
    /// Runs the processes of a node; see [`sandbox`](quorate_lab::sandbox).
    Init {
        /// The name of the host.
        host: String,
        /// Pairs of a name for the log and a shell command.
        commands: Vec<String>,
    },
}

/// Parses a command line, which starts with the name of the program. Fails if it is wrong, or
/// requests only help or the version.
pub fn checker(arguments: impl IntoIterator<Item = OsString>) -> Result<Plan, Stop> {
    let (command, given) = parse(arguments)?;
    let plan = match command {
        Command::Run(line) => run::plan_of(line.request(&given)?),
        Command::Verify(line) => verify::Plan::of(line.settings(&given)?).map(Plan::Verify),
        Command::Try(line) => Some(Plan::Try(line.source()?)),
        Command::New { name } => Some(Plan::New(name)),
        Command::Doctor => Some(Plan::Doctor),
        Command::Bench(plan) => Some(Plan::Bench(plan)),
        Command::Report { dir } => Some(Plan::Report(dir)),
        Command::Summary(crate::commands::summary::Options { dir, .. }) => Some(Plan::Summary(dir)),
        Command::Internal(InternalCommand::Guard { parent, command }) => {
            Some(Plan::Guard { parent, command })
        }
        Command::Internal(InternalCommand::Init { host, commands }) => {
            Some(Plan::Init { host, commands })
        }
        Command::Internal(_)
        | Command::Bundle { .. }
        | Command::Clean { .. }
        | Command::Maelstrom(_)
        | Command::Search(_)
        | Command::Explain { .. }
        | Command::Serve(_) => None,
    };
    Ok(plan.ok_or_else(|| usage("these options need the program `checker`"))?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn report_needs_one_directory() {
        let plan = |line: &str| checker(line.split(' ').map(OsString::from));
        let Ok(Plan::Report(dir)) = plan("checker report store/latest") else { panic!("no plan") };
        assert_eq!(dir, PathBuf::from("store/latest"));
        for line in ["checker report", "checker report a b", "checker report --json a"] {
            assert!(plan(line).is_err(), "{line}");
        }
    }

    #[test]
    fn switches_are_the_given_options_that_can_change_a_verdict() {
        let plan = |line: &str| match checker(line.split(' ').map(OsString::from)) {
            Ok(Plan::Verify(plan)) => plan.switches.join(" "),
            other => panic!("{other:?}"),
        };
        assert_eq!(plan("checker verify --json --proof p FILE"), "");
        let all = "--format log --model kv-append --consistency serializable --keyed no \
                   --initial 0 --nil any --failed-cas constraint --max-configurations 1 \
                   --max-memory-mib 2 --max-time-s 3";
        assert_eq!(plan(&format!("checker verify {all} FILE")), all);
    }

    #[test]
    fn plan_keeps_the_format_and_the_time_limit() {
        let words = "checker verify --format log --max-time-s 3 FILE".split(' ');
        let Ok(Plan::Verify(plan)) = checker(words.map(OsString::from)) else { panic!("no plan") };
        assert_eq!(plan.format, Some(quorate_consistency::history::Format::Log));
        assert_eq!(plan.bounds.time.map(|time| time.as_secs()), Some(3));
    }

    #[test]
    fn initial_values_are_edn_or_json() {
        let initial = |text: &str| {
            let words = ["checker", "verify", "--initial", text, "FILE"].map(OsString::from);
            match checker(words) {
                Ok(Plan::Verify(plan)) => plan.initial.expect("it was given"),
                other => panic!("{other:?}"),
            }
        };
        assert_eq!(initial("nil"), None);
        assert_eq!(initial("null"), None);
        assert_eq!(initial("\"\""), Some(vec![]));
        for word in ["word", "a.b", "a:b", "a/b", "-a", "user@host"] {
            assert_eq!(initial(word), Some(word.as_bytes().to_vec()));
        }
        assert_eq!(initial("{\"a\":1}"), Some(b"\xff{\"a\" 1}".to_vec()));
        assert_eq!(initial("\"4\""), Some(b"4".to_vec()));
        assert_eq!(initial("-4"), Some(b"\xff-4".to_vec()));
        for unreadable in ["[1", "", "a b", "007"] {
            let words = ["checker", "verify", "--initial", unreadable, "FILE"].map(OsString::from);
            let error = checker(words).expect_err("it is not a value");
            assert_eq!(error.code(), crate::exit::BAD_ARGUMENTS);
        }
    }
}

//! Parses the command line into valid settings. Opens no files, except descriptions of systems.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand};
use quorate_lab::{guard, sandbox};
use quorate_systems::described::Source;

use super::{benchmark, serve, summary};
use crate::run::deterministic;
use crate::terminal::typed;

mod campaign;
mod causes;
mod determinism;
mod faults;
mod given;
mod guesses;
mod load;
mod maelstrom;
mod manual;
mod regression;
mod run_line;
mod running_cluster;
mod schedule;
mod search_line;
mod stop;
mod test_options;
mod verifying;

pub(crate) use given::Given;
pub(crate) use maelstrom::{MaelstromLine, lacking_command};
use run_line::RunLine;
use search_line::SearchLine;
pub(crate) use stop::Stop;
use stop::unusable;
pub(crate) use stop::usage;
use verifying::VerifyLine;

/// Parses a command line, which starts with the name of the program. Returns the subcommand, and the
/// options that it was given. Fails if the line is wrong, or requests only help or the version.
pub(crate) fn parse(
    arguments: impl IntoIterator<Item = OsString>,
) -> Result<(Command, Given), Stop> {
    let mut arguments = Vec::from_iter(arguments);
    if arguments.first().is_some_and(|program| Path::new(program).ends_with("maelstrom")) {
        arguments.splice(..1, ["checker".into(), "maelstrom".into()]);
    }
    let name = arguments.get(1).and_then(|word| word.to_str());
    if name.is_some_and(InternalCommand::has_subcommand) {
        let command = InternalCommand::try_parse_from(arguments)?;
        return Ok((Command::Internal(command), Given::default()));
    }

    let matches = quorate_terminal::usage::matches(&mut grammar(), &arguments, guesses::GUESSES)?;
    let Line { command } = Line::from_arg_matches(&matches)?;
    if let Command::Bench(plan) = &command {
        plan.check().map_err(usage)?;
    }
    Ok((command, Given::of(&Line::command(), &matches)))
}

/// The definition of the command line.
pub(crate) fn grammar() -> clap::Command {
    Line::command()
}

/// Injects faults into distributed stores, and checks the results of their clients
///
/// It runs Quorate, etcd, Redis, PostgreSQL or your own program unmodified, and controls the
/// network, disks and clocks of the nodes. A store is correct if it is linearizable: each operation
/// seems to take effect at one moment between its request and its reply. Transactions are checked
/// against consistency levels.
#[derive(Parser)]
#[command(name = "checker", version, after_help = manual::CODES)]
#[command(after_long_help = [manual::CHECKER, manual::CODES].concat())]
#[command(arg = quorate_terminal::generate::option())]
struct Line {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
pub(crate) enum Command {
    Run(Box<RunLine>),

    Search(Box<SearchLine>),

    /// Test a node with the command line of Maelstrom
    ///
    /// Under a link named `maelstrom`, this program takes Maelstrom's commands without this word.
    #[command(subcommand)]
    Maelstrom(MaelstromLine),

    /// Write a description of your own system and a client for it
    ///
    /// Writes NAME.toml and client.py to the current directory. Fill in the command that starts a
    /// node, and the code that reads and writes a key. Then repeat `checker try NAME.toml` until
    /// all steps succeed. For a built-in system, such as etcd, writes a copy of its description.
    /// Never replaces a file, and keeps a client.py that exists.
    New {
        /// The name of the system
        name: String,
    },

    /// Test a description: start the system, use it, kill its leader
    ///
    /// Runs one operation of each kind, kills and restarts the leader and a node of each role, and reports each step.
    /// Exits with 1 if a step fails.
    Try(TryLine),

    /// List the features that work on this machine, and how to enable the others
    ///
    /// Exits with 254 if the sandbox is missing, which clusters of other systems than Quorate need.
    Doctor,

    /// Print what a rule of the verdict means, and its remedy
    ///
    /// A run that is not valid names its rule. Without an argument, lists all rules.
    Explain {
        /// A rule, such as few-successes; a verdict; or the directory of a run, such as store/latest
        rule: Option<String>,
    },

    Verify(VerifyLine),

    #[command(after_long_help = manual::BENCH)]
    Bench(benchmark::Plan),

    /// Write the report of a run again
    ///
    /// `checker run` writes a report, too. This command is useful after the history or the program
    /// has changed. It checks the history again and prints the path of the report, a single HTML
    /// file.
    #[command(after_long_help = manual::REPORT)]
    Report {
        /// The directory of a run, such as store/latest
        #[arg(value_name = "DIR")]
        dir: PathBuf,
    },

    #[command(after_long_help = manual::SUMMARY)]
    Summary(summary::Options),

    Serve(serve::Options),

    /// Remove the keys that a run has left in a running cluster
    ///
    /// A valid run with --cluster or --endpoints removes its keys itself. Other runs leave them for
    /// inspection.
    Clean {
        /// The directory of the run, such as store/latest
        #[arg(value_name = "RUN")]
        run: PathBuf,
    },

    /// Write all that a maintainer needs to see a finding
    ///
    /// Shrinks the run, and writes a directory with its description and client, its history, logs and report,
    /// and a text for the bug tracker. Lists the files, and leaves out hidden and private ones. Sends nothing anywhere.
    Bundle {
        /// The directory of an invalid or crashed run, such as store/latest
        #[arg(value_name = "RUN")]
        run: PathBuf,

        /// The directory to create [default: SYSTEM-SEED]
        #[arg(long, value_name = "DIR")]
        to: Option<PathBuf>,

        /// Take the run as it is
        #[arg(long)]
        no_shrink: bool,

        /// Also take this file, even if it is hidden or private; may be repeated
        ///
        /// PATH is relative to the directory of the description, or starts with run/ for a part of the run.
        #[arg(long, value_name = "PATH")]
        include: Vec<PathBuf>,
    },

    #[command(skip)]
    Internal(InternalCommand),
}

/// The commands with which the checker starts itself. They are not part of [`Line`], so that neither
/// suggestions nor completions name them.
#[derive(Parser)]
pub(crate) enum InternalCommand {
    #[command(name = quorate_systems::relay::SUBCOMMAND)]
    Relay {
        line_bytes: u64,
        long_line: PathBuf,
        #[arg(last = true, required = true)]
        words: Vec<String>,
    },

    #[command(name = deterministic::SCHEDULE)]
    Schedule(deterministic::ScheduleLine),

    #[command(name = crate::campaign::WORKER)]
    Worker(crate::campaign::WorkerLine),

    #[command(name = deterministic::GUEST)]
    Guest,

    #[command(name = guard::SUBCOMMAND)]
    Guard {
        parent: u32,
        #[arg(last = true, required = true)]
        command: Vec<OsString>,
    },

    #[command(name = sandbox::SUBCOMMAND)]
    Init {
        host: String,
        #[arg(last = true)]
        commands: Vec<String>,
    },
}

#[derive(Args)]
pub(crate) struct TryLine {
    #[arg(help = format!(
            "The system: {}, or the path of a description",
            Source::built_in_names()
        ))]
    #[arg(value_name = "SYSTEM")]
    name: String,

    /// A setting of the description; may be repeated
    #[arg(long, value_name = "NAME=VALUE")]
    set: Vec<String>,
}

impl TryLine {
    /// Reads the description. Fails if it is wrong, or this machine lacks what it needs.
    pub(crate) fn source(&self) -> Result<Source, clap::Error> {
        let source = Source::read(&self.name, &self.set).map_err(unusable)?;
        causes::check(&source).map_err(unusable)?;
        source.check_needs().map(|()| source).map_err(unusable)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::campaign::{Campaign, Request};
    use crate::plan::{Machine, Plan, plan};

    /// Parses the options of `checker run`. Fails with the exit code.
    pub(crate) fn campaign(options: &str) -> Result<Campaign, u8> {
        campaign_of("run", options)
    }

    pub(crate) fn campaign_of(subcommand: &str, options: &str) -> Result<Campaign, u8> {
        let line = format!("checker {subcommand} {options}");
        let request =
            match parse(line.split_whitespace().map(OsString::from)).map_err(|stop| stop.code())? {
                (Command::Run(line), given) => line.request(&given),
                (Command::Search(line), given) => line.request(&given),
                (Command::Maelstrom(MaelstromLine::Test(line)), given) => line.request(&given),
                _ => unreachable!("the subcommand has a test"),
            };
        match request.map_err(|error| Stop::from(error).code())? {
            Request::Test(campaign) => Ok(*campaign),
            Request::Schedules(_) | Request::Replay(_) => unreachable!("the options have one test"),
        }
    }

    pub(crate) fn requested(options: &str) -> Plan {
        let campaign = campaign(options).expect(options);
        campaign.test.requested(campaign.seed)
    }

    pub(crate) fn plan_of(options: &str) -> Plan {
        let campaign = campaign(options).expect(options);
        plan(&campaign.test, &Machine::default(), campaign.seed).expect(options).plan
    }

    #[test]
    fn report_needs_one_directory() {
        let command = |line: &str| parse(line.split(' ').map(OsString::from));
        let Ok((Command::Report { dir }, _)) = command("checker report store/latest") else {
            panic!("no report")
        };
        assert_eq!(dir, PathBuf::from("store/latest"));
        for line in ["checker report", "checker report a b", "checker report --json a"] {
            assert!(command(line).is_err(), "{line}");
        }
    }

    #[test]
    fn options_are_consistent() {
        Line::command().debug_assert();
    }
}

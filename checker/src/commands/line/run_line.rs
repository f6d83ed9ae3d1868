//! The command line of `checker run`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use quorate_harness::faults::{Kind, kinds};
use quorate_lab::disk::Rules;
use quorate_systems::described::Source;
use quorate_terminal::duration::seconds;

use super::campaign::CampaignLine;
use super::determinism::DeterminismLine;
use super::load::{LOAD, LoadLine};
use super::running_cluster::RunningClusterLine;
use super::schedule::ScheduleFile;
use super::test_options::{NEMESIS, NEMESIS_EMBEDDED, TestOptions};
use super::{Given, load, manual, regression, schedule, unusable};
use crate::campaign::{ReplayRequest, Request};
use crate::commands::json_output;
use crate::plan::{BudgetOption, Mode, Replay, SeedCommand};

/// Test a cluster under load and faults
///
/// Starts nodes of Quorate or of another system on this machine; all their packets pass through the
/// checker. Injects faults that are drawn from the seed, heals them, reads every key, and checks
/// the history. Needs neither root nor a network. Leaves no process running. Ctrl-C ends the load
/// early; the history so far is still checked.
///
/// With --cluster or --endpoints, it tests a cluster that you have started, under faults of your own.
#[derive(Args)]
#[command(after_long_help = [manual::RUN, manual::CODES].concat())]
#[command(arg = json_output::option())]
#[command(after_help = manual::RUN_SHORT, mut_args = short_help)]
pub(crate) struct RunLine {
    #[arg(help = format!(
        "The system to test: {}, or the path of a description, such as mydb.toml \
         [default: Quorate]",
        Source::built_in_names()
    ))]
    #[arg(value_name = "SYSTEM")]
    system: Option<String>,

    /// A setting of the description; may be repeated
    #[arg(long, value_name = "NAME=VALUE", requires = "system")]
    set: Vec<String>,

    /// Number of nodes [default: 3, or as in the description]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=32))]
    nodes: Option<u16>,

    #[command(flatten)]
    load: LoadLine,

    /// Simulate the disks, whatever the faults, with these rules for a power loss: strict, or the milder
    /// ext4 [default: strict, if a fault needs disks]
    #[arg(long, value_name = "RULES", value_parser = load::rules)]
    #[arg(help_heading = LOAD)]
    disk: Option<Rules>,

    #[arg(help = format!(
        "Kinds of faults: a list of {}, and the faults of the description; or none; or all, which leaves out those that this machine or \
         system does not support, and those that you must name, and prints the reasons. Aim a kind as in kill:leader, pause:n3, kill:ROLE or \
         power-loss:all; leave one out as in all,-clock [default: {NEMESIS}; for an embedded store, {NEMESIS_EMBEDDED}]",
        Kind::join(kinds::ALL, ", ")
    ))]
    #[arg(long, value_name = "KINDS")]
    nemesis: Vec<String>,
    /// Inject the faults in this file, or in standard input for -
    ///
    /// Each line is a step, such as `kill leader`, `wait 2s`, `partition n1 | n2 n3`, `pause follower for 1s` or
    /// `heal`. The run lasts as long as the schedule, and prints what happens.
    ///
    /// Repeat the option to run several schedules in turn, each with the next seed. --seeds and --for apply to each.
    #[arg(long, value_name = "FILE")]
    schedule: Vec<PathBuf>,

    /// Average time between the starts of two faults, in seconds [default: 5, or more if the system
    /// is slow to replace a leader]
    #[arg(long, value_name = "TIME", value_parser = |text: &str| seconds(text, 0.1..=3_600.0))]
    #[arg(help_heading = LOAD)]
    nemesis_interval: Option<Duration>,

    /// Number of replication groups that share the keys; network partitions are a value of
    /// --nemesis [default: 1]
    #[arg(long, visible_alias = "groups", value_name = "N",
          value_parser = clap::value_parser!(u32).range(1..=64))]
    #[arg(help_heading = OF_QUORATE)]
    partitions: Option<u32>,

    /// Seed of the operations and the faults [default: $CHECKER_SEED, or random; it is printed]
    #[arg(long, value_name = "SEED")]
    seed: Option<u64>,

    /// Repeat the run in this directory, with the same operations and faults at the same times
    ///
    /// With a SYSTEM, it is a regression test: the load and the faults are those of DIR, and the system is the
    /// one in this checkout. --seeds and --for then try them again and again.
    #[arg(long, value_name = "DIR", conflicts_with_all = to_be_repeated())]
    #[arg(help_heading = FINDINGS)]
    replay: Option<PathBuf>,

    /// Remove faults and clients from the run to replay, while it still fails with the same cause
    #[arg(long, requires = "replay")]
    #[arg(help_heading = FINDINGS)]
    shrink: bool,

    /// Maximum number of runs to find a violation again after each change [default: 3, and up to 30 for a
    /// deterministic run with many faults]
    #[arg(long, value_name = "K", requires = "shrink",
          value_parser = clap::value_parser!(u32).range(1..=1_000))]
    #[arg(help_heading = FINDINGS)]
    tries: Option<u32>,

    /// Change a limit at which the run ends as unknown, as in disk=8g: disk, log, line and queue in bytes,
    /// messages, or stall in seconds; may be repeated
    #[arg(long = "budget", value_name = "NAME=VALUE", value_delimiter = ',')]
    #[arg(help_heading = LOAD)]
    budgets: Vec<BudgetOption>,

    /// The directory for results
    #[arg(long, value_name = "DIR", default_value = crate::plan::DEFAULT_STORE)]
    store: PathBuf,

    /// The program of a node [default: `quorate-node` beside this program, or on PATH]
    #[arg(long, value_name = "PROGRAM")]
    #[arg(help_heading = OF_QUORATE)]
    node_bin: Option<PathBuf>,

    /// End the load at the first violation, and freeze the nodes for a debugger
    ///
    /// The history is checked while the load runs. At a violation, the nodes are stopped with
    /// SIGSTOP, and their process ids are printed after the verdict. On a terminal, they stay until
    /// you press Enter or Ctrl-C; otherwise they end at once.
    #[arg(long, conflicts_with = "shrink")]
    #[arg(help_heading = FINDINGS)]
    stop_at_first: bool,

    // The heading of these options applies to all that follow, so they come last.
    #[command(flatten)]
    running: RunningClusterLine,

    #[command(flatten)]
    determinism: DeterminismLine,

    #[command(flatten)]
    campaign: CampaignLine,
}

/// Headings of `--help`. The common options have none, and so come first.
const OF_QUORATE: &str = "Nodes of Quorate";
const FINDINGS: &str = "Findings";

/// The options that `-h` shows, each with one line. `--help` shows all, in full.
const SHORT_HELP: [(&str, &str); 14] = [
    ("system", "etcd, redis, postgres and others, or a file such as mydb.toml [default: Quorate]"),
    ("set", "A setting of that system"),
    ("nodes", "Number of nodes [default: 3]"),
    ("time_limit", "Duration of the load [default: 30s]"),
    ("nemesis", "Random faults, as in kill:leader,pause:n3,partition; or all, or none"),
    ("schedule", "Your own sequence of faults, from a file or from - for standard input"),
    ("seed", "Seed of the operations and the faults"),
    ("store", "The directory for results"),
    ("replay", "Repeat the run in this directory"),
    ("shrink", "Make that run as small as possible"),
    ("cluster", "Test the Quorate cluster of this cluster file"),
    ("deterministic", "Run in virtual time, so that the run repeats exactly"),
    ("seeds", "Run N seeds, and print one table"),
    ("json", "Print the results as one JSON object"),
];

fn short_help(option: clap::Arg) -> clap::Arg {
    let Some((_, line)) = SHORT_HELP.iter().find(|(id, _)| option.get_id() == id) else {
        return option.hide_short_help(true);
    };
    let long_help = option.get_long_help().or(option.get_help()).cloned().unwrap_or_default();
    option.long_help(long_help).help(*line)
}

/// Options that `--replay` takes from the earlier run.
fn to_be_repeated() -> Vec<clap::Id> {
    let load = LoadLine::augment_args(clap::Command::new(""));
    let others = ["schedule", "disk", "nodes", "nemesis", "nemesis_interval", "partitions"];
    load.get_arguments()
        .map(|option| option.get_id().clone())
        .chain(others.map(clap::Id::from))
        .collect()
}

impl RunLine {
    /// Returns the runs to perform.
    pub(crate) fn request(self, given: &Given) -> Result<Request, clap::Error> {
        let without = |names: &[&str]| given.without(&[names, &CampaignLine::OF_ALL_RUNS].concat());
        let output = self.campaign.output(self.store);
        let mut before = vec![String::from("checker run")];
        if let (Some(dir), None) = (self.replay.clone(), &self.system) {
            if let Some(option) =
                regression::ONLY_WITH_SYSTEM.iter().find(|option| given.has(option))
            {
                return Err(unusable(format!(
                    "--{option} cannot be used with --replay alone; name the system, as in `checker run mydb.toml --replay DIR`"
                )));
            }
            let replay = Replay {
                lacks_aliases: false,
                accepted_risks: self.running.accept_risk,
                dir,
                is_of_user: true,
                command: [before, without(&["shrink", "tries"])].concat().join(" "),
                stop_at_first: self.stop_at_first,
                node_bin: self.node_bin,
                deterministic: self.determinism.settings(),
                budgets: self.budgets,
            };
            return Ok(Request::Replay(Box::new(ReplayRequest {
                replay,
                shrinks: self.shrink,
                tries: self.tries,
                stop_at: self.determinism.stop_at,
                trace: self.determinism.trace_calls.map(Option::unwrap_or_default),
                output,
            })));
        }

        if self.replay.is_some()
            && let Some(option) =
                regression::ONLY_WITHOUT_SYSTEM.iter().find(|option| given.has(option))
        {
            return Err(unusable(format!(
                "--{option} cannot be used with a system; run without it, and then add it to `checker run --replay store/latest`"
            )));
        }
        self.determinism.check_without_replay().map_err(unusable)?;
        self.running.check_other_options(given).map_err(unusable)?;
        before.extend(self.system.as_deref().map(super::typed));

        if !self.schedule.is_empty()
            && let Some((option, remedy)) =
                schedule::REPLACED_OPTIONS.iter().find(|(option, _)| given.has(option))
        {
            return Err(unusable(format!(
                "--schedule takes the place of --{option}; leave that out, and {remedy}"
            )));
        }
        let command_with = |path: &Path| {
            let mut after = without(&["seed", "schedule"]);
            after.push(format!("--schedule {}", super::typed(&path.to_string_lossy())));
            SeedCommand { before: before.clone(), after }
        };
        let schedules = schedule::read_all(&self.schedule, command_with).map_err(unusable)?;

        let options = TestOptions {
            schedule: None,
            schedule_name: None,
            system: self.system,
            set: self.set,
            running: self.running,
            node_bin: self.node_bin,
            nodes: self.nodes,
            partitions: self.partitions,
            disk: self.disk,
            load: self.load,
            nemesis: self.nemesis,
            nemesis_interval: self.nemesis_interval,
            budgets: self.budgets,
            stop_at_first: self.stop_at_first,
            deterministic: self.determinism.settings(),
            clean_env: self.determinism.clean_env,
        };
        let command = SeedCommand { before, after: without(&["seed"]) };
        if let Some(dir) = &self.replay {
            let test = regression::test(dir, options, command)?;
            return self.campaign.options(self.seed.or(Some(1))).request(test, output);
        }

        let mut tests = Vec::new();
        for ScheduleFile { text, name, command } in schedules {
            let options =
                TestOptions { schedule: Some(text), schedule_name: name, ..options.clone() };
            tests.push(options.test(Mode::Run, command)?);
        }
        let campaign = self.campaign.options(self.seed);
        match tests.len() {
            0 => campaign.request(options.test(Mode::Run, command)?, output),
            1 => campaign.request(tests.remove(0), output),
            _ => campaign.request_of_schedules(tests, &output),
        }
    }
}

#[cfg(test)]
mod tests {
    use quorate_harness::faults::Kind;

    use crate::campaign::Request;
    use crate::commands::line::tests::{campaign, plan_of, requested};
    use crate::commands::line::{Command, parse};

    fn plan(line: &str) -> crate::plan::Plan {
        requested(&line["checker run".len()..])
    }

    #[test]
    fn command_repeats_the_plan() {
        assert_eq!(plan("checker run --seed 7").command, "checker run --seed 7");
        let all = "checker run --seed 7 --nodes 5 --time-limit 3 --concurrency 4 --rate 0 --keys 2 \
                   --nemesis kill,loss --nemesis-interval 0.5 --partitions 4 --store s \
                   --node-bin n --stop-at-first";
        assert_eq!(plan(all).command, all);
        let drawn = plan("checker run");
        assert_eq!(plan(&drawn.command).seed, drawn.seed);
        assert_eq!(drawn.load.concurrency, 6);
    }

    #[test]
    fn ordinary_spellings_give_the_same_plan() {
        for (usual, other) in [
            ("", "Quorate"),
            ("", "quorate-node"),
            ("--partitions 2", "quorate --groups 2"),
            ("postgres", "PostgreSQL"),
            (
                "--time-limit 90 --nemesis-interval 0.5",
                "--time-limit 1.5m --nemesis-interval 500ms",
            ),
            ("--nemesis kill,pause", "--nemesis kill --nemesis pause"),
            ("--budget stall=120", "--budget stall=2m"),
            ("", "--for 1m"),
        ] {
            let [usual, other] = [usual, other].map(|options| {
                let mut test = campaign(options).expect(options).test;
                test.command.before.clear();
                test.command.after.clear();
                format!("{test:?}")
            });
            assert_eq!(usual, other);
        }
    }

    #[test]
    fn default_faults_are_those_that_the_nodes_can_have() {
        for (nodes, kinds) in
            [(1, "kill,pause,power-loss"), (2, "kill,pause,partition,restart-all,power-loss")]
        {
            assert_eq!(Kind::join(&plan_of(&format!("--nodes {nodes}")).faults.kinds, ","), kinds);
        }
    }

    #[test]
    fn each_schedule_has_its_own_name_nodes_seed_and_command() {
        let dir = tempfile::tempdir().expect("a directory");
        std::fs::create_dir(dir.path().join("five")).expect("ours");
        let files =
            [("a.txt", "kill n1"), ("five/a.txt", "nodes 5\nkill n5"), ("b.txt", "pause n1")];
        let mut line = String::from("checker run --seed 7");
        let paths = files.map(|(name, text)| {
            let path = dir.path().join(name).to_string_lossy().into_owned();
            std::fs::write(&path, text).expect("ours");
            line += &format!(" --schedule {path}");
            path
        });
        let request = |line: &str| match parse(line.split(' ').map(Into::into)).expect(line) {
            (Command::Run(line), given) => line.request(&given),
            _ => unreachable!("it is a run"),
        };

        let Ok(Request::Schedules(campaigns)) = request(&format!("{line} quorate")) else {
            panic!("{line}")
        };
        let expected = [(7, 3, paths[0].as_str()), (8, 5, paths[1].as_str()), (9, 3, "b.txt")];
        for ((campaign, path), (seed, nodes, name)) in campaigns.iter().zip(&paths).zip(expected) {
            let plan = campaign.test.requested(campaign.seed);
            let command = format!("checker run quorate --seed {seed} --schedule {path}");
            assert_eq!(plan.command, command);
            assert_eq!((plan.target.nodes, plan.schedule_name.as_deref()), (nodes, Some(name)));
        }

        std::fs::write(&paths[2], "kill n5").expect("ours");
        for (options, words) in [
            ("", "--schedule b.txt, line 1: kill n5"),
            (" --schedule - --schedule -", "standard input has only one schedule"),
        ] {
            let error = request(&format!("{line}{options}")).err().expect(words).to_string();
            assert!(error.contains(words), "{error}");
        }
    }

    #[test]
    fn repeated_fault_counts_once() {
        assert_eq!(plan("checker run --nemesis kill,loss,kill").faults.kinds.len(), 2);
    }

    #[test]
    fn invalid_options_are_refused() {
        for flags in [
            "--nodes 0",
            "--nodes 7 --partitions 2",
            "--time-limit 0",
            "--concurrency n2",
            "--concurrency 0",
            "--nemesis kil",
            "--nemesis kill,",
            "--nemesis-interval 0",
            "--nemesis-interval NaN",
            "--seed x",
        ] {
            assert!(matches!(campaign(flags), Err(254)), "{flags}");
        }
    }
}

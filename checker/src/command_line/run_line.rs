//! The command line of `checker run`.

use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser};
use clap::{Args, FromArgMatches};
use quorate_lab::internal::disk::Rules;
use quorate_terminal::duration::seconds;

use super::campaign::CampaignLine;
use super::determinism::DeterminismLine;
use super::faults::Selected;
use super::running_cluster::RunningClusterLine;
use super::{Given, load, manual, unusable};
use crate::campaign::Campaign;
use crate::described::Source;
use crate::faults::{Kind, kinds};
use crate::plan::BudgetOption;
use crate::storage::Settings;
use crate::workloads::{self, Workload};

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
pub struct RunLine {
    #[arg(help = format!(
        "The system to test: {}, or the path of a description, such as mydb.toml \
         [default: Quorate]",
        Source::built_in_names()
    ))]
    #[arg(value_name = "SYSTEM")]
    pub(super) system: Option<String>,

    /// A setting of the description; may be repeated
    #[arg(long, value_name = "NAME=VALUE", requires = "system")]
    pub(super) set: Vec<String>,

    /// Number of nodes [default: 3, or as in the description]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=32))]
    pub(super) nodes: Option<u16>,

    /// Duration of the load, in seconds or as in 5m; the run lasts longer if a requested fault is missing [default: 30, or more
    /// if the system is slow to replace a leader; a violation ends the load]
    #[arg(long, value_name = "TIME", value_parser = |text: &str| seconds(text, 1.0..=86_400.0))]
    pub(super) time_limit: Option<Duration>,

    /// Number of concurrent clients, or clients per node, as in 2n. Every other client only reads,
    /// and only from one node [default: 2n, and at least 6, or as in the description]
    #[arg(long, value_name = "C", value_parser = concurrency)]
    #[arg(help_heading = LOAD)]
    pub(super) concurrency: Option<Concurrency>,

    /// Operations per second over all clients; 0 means no limit [default: 200; without --keys, it
    /// varies in phases]
    #[arg(long, value_name = "R")]
    #[arg(help_heading = LOAD)]
    pub(super) rate: Option<u32>,

    /// The operations of the clients. Quorate has only register and counter [default: register, or
    /// the first in the description]
    #[arg(long, value_name = "WORKLOAD", value_parser = workloads())]
    pub(super) workload: Option<String>,

    /// Number of keys in use at a time [default: 10; without --rate, it varies in phases]
    #[arg(long, value_name = "K", value_parser = clap::value_parser!(u64).range(1..=100_000))]
    #[arg(help_heading = LOAD)]
    pub(super) keys: Option<u64>,

    /// Pad every value to this many bytes, as in 64k, or to sizes as in 100..1m; 0 means no large values
    /// [default: without --rate and --keys, one more client writes values up to the limit of the system]
    #[arg(long, value_name = "SIZE", value_parser = load::value_size)]
    #[arg(help_heading = LOAD)]
    pub(super) value_size: Option<RangeInclusive<usize>>,

    /// Simulate the disks, whatever the faults, with these rules for a power loss: strict, or the milder
    /// ext4 [default: strict, if a fault needs disks]
    #[arg(long, value_name = "RULES", value_parser = load::rules)]
    #[arg(help_heading = LOAD)]
    pub(super) disk: Option<Rules>,

    #[arg(help = format!(
        "Kinds of faults: a list of {}, and the faults of the description; or none; or all, which leaves out those that this machine or \
         system does not support, and prints the reasons. Aim a kind as in kill:leader or \
         power-loss:all; leave one out as in all,-clock [default: {NEMESIS}; for an embedded store, {NEMESIS_EMBEDDED}]",
        Kind::join(kinds::ALL, ", ")
    ))]
    #[arg(long, value_name = "KINDS")]
    pub(super) nemesis: Vec<String>,

    /// Average time between the starts of two faults, in seconds [default: 5, or more if the system
    /// is slow to replace a leader]
    #[arg(long, value_name = "TIME", value_parser = |text: &str| seconds(text, 0.1..=3_600.0))]
    #[arg(help_heading = LOAD)]
    nemesis_interval: Option<Duration>,

    /// Number of replication groups that share the keys [default: 1]
    #[arg(long, visible_alias = "groups", value_name = "N",
          value_parser = clap::value_parser!(u32).range(1..=64))]
    #[arg(help_heading = OF_QUORATE)]
    pub(super) partitions: Option<u32>,

    /// Seed of the operations and the faults [default: $CHECKER_SEED, or random; it is printed]
    #[arg(long, value_name = "SEED")]
    pub(super) seed: Option<u64>,

    /// Repeat the run in this directory, with the same operations and faults at the same times
    #[arg(long, value_name = "DIR", conflicts_with_all = TO_BE_REPEATED)]
    #[arg(help_heading = FINDINGS)]
    replay: Option<PathBuf>,

    /// Remove faults from the run to replay while it is still invalid, or still crashes
    #[arg(long, requires = "replay")]
    #[arg(help_heading = FINDINGS)]
    shrink: bool,

    /// Maximum number of runs to find a violation again after each change
    #[arg(long, value_name = "K", requires = "shrink", default_value_t = 3,
          value_parser = clap::value_parser!(u32).range(1..=1_000))]
    #[arg(help_heading = FINDINGS)]
    tries: u32,

    /// Change a limit at which the run ends as unknown, as in disk=8g: disk, log, line and queue in bytes,
    /// messages, or stall in seconds; may be repeated
    #[arg(long = "budget", value_name = "NAME=VALUE", value_delimiter = ',')]
    #[arg(help_heading = LOAD)]
    pub(super) budgets: Vec<BudgetOption>,

    /// The directory for results
    #[arg(long, value_name = "DIR", default_value = crate::plan::DEFAULT_STORE)]
    pub(super) store: PathBuf,

    /// The program of a node [default: `quorate-node` beside this program, or on PATH]
    #[arg(long, value_name = "PROGRAM")]
    #[arg(help_heading = OF_QUORATE)]
    pub(super) node_bin: Option<PathBuf>,

    /// End the load at the first violation, and freeze the nodes for a debugger
    ///
    /// The history is checked while the load runs. At a violation, the nodes are stopped with
    /// SIGSTOP, and their process ids are printed after the verdict. On a terminal, they stay until
    /// you press Enter or Ctrl-C; otherwise they end at once.
    #[arg(long, conflicts_with = "shrink")]
    #[arg(help_heading = FINDINGS)]
    pub(super) stop_at_first: bool,

    // The heading of these options applies to all that follow, so they come last.
    #[command(flatten)]
    running: RunningClusterLine,

    #[command(flatten)]
    pub(super) determinism: DeterminismLine,

    #[command(flatten)]
    pub(super) campaign: CampaignLine,
}

/// The defaults of a system without a client. Each of its operations starts a program.
const CONCURRENCY_OF_COMMANDS: usize = 3;
const RATE_OF_COMMANDS: u32 = 4;

const NEMESIS: &str = "kill,pause,partition";
const NEMESIS_EMBEDDED: &str = "kill,power-loss,disk-full,disk-error";

const RATE: u32 = 200;
const KEYS: usize = 10;

/// Headings of `--help`. The common options have none, and so come first.
const LOAD: &str = "Load and faults";
const OF_QUORATE: &str = "Nodes of Quorate";
const FINDINGS: &str = "Findings";

/// Options that `--replay` takes from the earlier run.
const TO_BE_REPEATED: [&str; 14] = [
    "value_size",
    "disk",
    "system",
    "set",
    "nodes",
    "time_limit",
    "concurrency",
    "rate",
    "keys",
    "workload",
    "nemesis",
    "nemesis_interval",
    "partitions",
    "seed",
];

#[derive(Clone, Copy)]
pub(super) enum Concurrency {
    Total(usize),
    EachNode(usize),
}

pub(super) fn concurrency(text: &str) -> Result<Concurrency, String> {
    let (number, is_each) = match text.strip_suffix('n') {
        Some("") => ("1", true),
        Some(number) => (number, true),
        None => (text, false),
    };
    let number = number.parse().ok().filter(|number| (1..=1_000).contains(number));
    let number = number.ok_or("expected a number from 1 to 1000, or one per node, as in 2n")?;
    Ok(if is_each { Concurrency::EachNode(number) } else { Concurrency::Total(number) })
}

pub(super) fn workloads() -> PossibleValuesParser {
    Workload::all().map(|it| PossibleValue::new(it.name).help(it.help)).into()
}

/// Returns the workload of a run, if its system supports it. `name`: the option, if it was given.
fn workload(name: Option<&str>, settings: &Settings) -> Result<&'static Workload, String> {
    let supported = settings.profile().workloads;
    let renamed =
        name.and_then(workloads::maelstrom::in_place_of).filter(|it| supported.contains(it));
    let workload = renamed.or(name.and_then(Workload::named)).unwrap_or(supported[0]);
    match &settings.system {
        Some(system) => system.check_support(workload).map(|()| workload),
        None if supported.contains(&workload) => Ok(workload),
        None => Err(format!(
            "Quorate lacks the workload {}; use {}, or name another system",
            workload.name,
            Vec::from_iter(supported.iter().map(|it| it.name)).join(" or ")
        )),
    }
}

impl RunLine {
    /// The command line without any option.
    pub(super) fn empty() -> RunLine {
        let command = RunLine::augment_args(clap::Command::new("run"));
        let matches = command.get_matches_from(["run"]);
        RunLine::from_arg_matches(&matches).expect("no option is required")
    }

    /// Returns the runs to perform.
    pub fn campaign(self, given: &Given) -> Result<Campaign, clap::Error> {
        let without = |names: &[&str]| -> String {
            let names = [names, &CampaignLine::OF_ALL_RUNS].concat();
            given.without(&names).iter().map(|option| format!(" {option}")).collect()
        };
        let mut settings = Settings {
            store: self.store.clone(),
            node_bin: self.node_bin.clone(),
            deterministic: self.determinism.settings(),
            stop_at_first: self.stop_at_first,
            budget_options: self.budgets.clone(),
            ..Settings::default()
        };
        if self.replay.is_some() {
            settings.command = format!("checker run{}", without(&["shrink", "tries"]));
        } else {
            self.determinism.check_without_replay().map_err(unusable)?;
            // 32 bits are easier to type, and every JSON parser keeps them.
            let seed = self.seed.or(self.campaign.default_seed());
            let seed = seed.map_or_else(default_seed, Ok)?;
            let system = self.system.as_ref().map(|name| format!(" {}", super::typed(name)));
            let system = system.unwrap_or_default();
            settings.command = format!("checker run{system} --seed {seed}{}", without(&["seed"]));
            settings.system = self.source().map_err(unusable)?;
            settings.seed = seed;
            settings.workload = workload(self.workload.as_deref(), &settings).map_err(unusable)?;
            let selected = self.select_nodes_and_faults(&mut settings, given).map_err(unusable)?;
            settings = self.drawn(settings, selected)?;
            let values = self
                .determinism
                .clean_env
                .then(|| crate::run::deterministic::clean_values(&settings));
            if let Some(mode) = &mut settings.deterministic {
                mode.environment = values;
            }
        }
        let replay = self.replay;
        let shrink_tries = self.shrink.then_some(self.tries);
        self.campaign
            .apply(Campaign { settings, replay, shrink_tries, ..Campaign::default() }, given)
    }

    /// Reads the description of the system; `None` for Quorate.
    fn source(&self) -> Result<Option<Source>, String> {
        let Some(name) = &self.system else { return Ok(None) };
        if name.eq_ignore_ascii_case("quorate") && !Path::new(name).is_file() {
            if !self.set.is_empty() {
                return Err(String::from("--set: Quorate has no settings; leave it out"));
            }
            return Ok(None);
        }
        if self.partitions.is_some() || self.node_bin.is_some() {
            return Err(format!(
                "--partitions, --groups and --node-bin cannot be used with {name}; they are for Quorate"
            ));
        }
        let read = if self.running.is_given() { Source::read_client } else { Source::read };
        read(name, &self.set).map(Some)
    }

    /// Sets the nodes of a new run, which has its system, and returns its faults.
    fn select_nodes_and_faults(
        &self,
        settings: &mut Settings,
        given: &Given,
    ) -> Result<Selected, String> {
        let system = settings.system.as_ref();
        let named = (!self.nemesis.is_empty()).then(|| self.nemesis.join(","));
        // Several nodes of a system that does not replicate are several systems.
        let single = system.filter(|system| system.nodes() == 1);

        if let Some((cluster, selected)) =
            self.running.read(system.is_none(), named.as_deref(), given)?
        {
            if let Some(system) = single
                && cluster.nodes.len() > 1
            {
                return Err(format!(
                    "--endpoints: {} has a single node; name one endpoint, or a system with replicas, such as postgres-replica",
                    system.name
                ));
            }
            settings.nodes = cluster.nodes.len() as u16;
            settings.partitions = cluster.groups.len() as u32;
            settings.running = Some(cluster);
            return Ok(selected);
        }

        let usual =
            if single.is_some_and(Source::is_embedded) { NEMESIS_EMBEDDED } else { NEMESIS };
        let text = named.as_deref().unwrap_or(usual);
        let selected = Selected::parse(text, &system.map(Source::own_kinds).unwrap_or_default());
        let selected =
            selected.map_err(|why| format!("--nemesis {}: {why}", super::typed(text)))?;
        system.map_or(Ok(()), Source::check_needs)?;

        let nodes = self.nodes.unwrap_or(system.map_or(3, Source::nodes));
        if let Some(system) = single
            && nodes > 1
        {
            return Err(format!("--nodes {nodes}: {} has a single node", system.name));
        }
        // Each of several groups has three replicas.
        let partitions = self.partitions.unwrap_or(1);
        if partitions > 1 && 3 * partitions < nodes.into() {
            return Err(format!(
                "--partitions {partitions} leaves some of {nodes} nodes without a group; use 1, or at least {}",
                nodes.div_ceil(3)
            ));
        }
        settings.disk = self.disk.or(system.and_then(Source::disk));
        settings.needs_stated_disk = self.disk.is_some();
        settings.nodes = nodes;
        settings.partitions = partitions;
        Ok(selected)
    }

    /// Completes the settings of a new run, which have its system, its nodes and its seed.
    fn drawn(&self, settings: Settings, selected: Selected) -> Result<Settings, clap::Error> {
        let system = &settings.system;
        let nodes = settings.nodes;
        // A fault must last long enough to replace a leader, and the load for a fault of each kind.
        let replicated = system.as_ref().filter(|_| nodes > 1);
        let failover = replicated.map_or(Duration::ZERO, Source::failover);
        let interval = self.nemesis_interval.unwrap_or(Duration::from_secs(5).max(3 * failover));
        let usual_limit_s = (9 * failover).as_secs_f64().ceil().max(30.0);
        let time_limit = self.time_limit.unwrap_or(Duration::from_secs_f64(usual_limit_s));
        selected.check_aims(nodes, settings.profile().finds_leader).map_err(unusable)?;
        let mut nemesis = selected.kinds.clone();
        let is_default = self.nemesis.is_empty()
            || Selected::parse(NEMESIS, &[]).is_ok_and(|default| default.kinds == nemesis);
        if let Some(system) = system.as_ref().filter(|_| is_default) {
            nemesis.retain(|kind| kind.nodes_min <= nodes && !system.is_unfair(*kind));
        }
        let (usual_concurrency, usual_rate) = if settings.workload.has_clients() {
            (usize::from(2 * nodes).max(6), RATE)
        } else {
            (CONCURRENCY_OF_COMMANDS, RATE_OF_COMMANDS)
        };
        let mut settings = Settings {
            time_limit_ms: time_limit.as_millis() as u64,
            concurrency: match self.concurrency {
                Some(Concurrency::Total(number)) => number,
                Some(Concurrency::EachNode(number)) => number * usize::from(nodes),
                None => system.as_ref().and_then(Source::concurrency).unwrap_or(usual_concurrency),
            },
            rate: self.rate.unwrap_or(usual_rate),
            keys: self.keys.map_or(KEYS, |keys| keys as usize),
            nemesis,
            nemesis_interval_ms: interval.as_millis() as u64,
            requests: selected.requests,
            is_all: selected.is_all,
            has_default_faults: self.nemesis.is_empty(),
            has_opening: self.time_limit.is_none() && self.nemesis_interval.is_none(),
            ends_at_violation: self.time_limit.is_none(),
            ..settings
        };
        if self.rate.is_none() && self.keys.is_none() && settings.workload.has_clients() {
            settings.draw_phases();
        }
        load::choose_values(&mut settings, self.value_size.clone()).map_err(unusable)?;
        Ok(settings)
    }
}

/// The seed of a run without `--seed`: that of the variable `CHECKER_SEED`, or a random one.
fn default_seed() -> Result<u64, clap::Error> {
    let text = std::env::var_os("CHECKER_SEED").unwrap_or_default();
    if text.is_empty() {
        return Ok(fastrand::u32(..).into());
    }
    text.to_string_lossy().parse().map_err(|_| {
        super::unusable(format!(
            "CHECKER_SEED: expected an integer from 0, found {text:?}; correct or unset it"
        ))
    })
}

#[cfg(test)]
mod tests {
    use crate::command_line::tests::campaign;

    fn plan(line: &str) -> super::Settings {
        campaign(&line["checker run".len()..]).expect(line).settings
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
        assert_eq!(drawn.concurrency, 6);
    }

    #[test]
    fn ordinary_spellings_give_the_same_plan() {
        for (usual, other) in [
            ("", "Quorate"),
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
                let mut settings = plan(&format!("checker run --seed 1 {options}"));
                settings.command.clear();
                format!("{settings:?}")
            });
            assert_eq!(usual, other);
        }
    }

    #[test]
    fn repeated_fault_counts_once() {
        assert_eq!(plan("checker run --nemesis kill,loss,kill").nemesis.len(), 2);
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

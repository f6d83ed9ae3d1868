//! Makes a test from the options that `run`, `search` and `maelstrom test` share: checks them, and adds
//! the defaults.

use std::path::{Path, PathBuf};
use std::time::Duration;

use quorate_harness::faults::kinds::kill::KILL;
use quorate_harness::faults::{Clock, Kind, written};
use quorate_lab::disk::Rules;
use quorate_systems::described::Source;

use super::faults::Selected;
use super::load::{LoadLine, failover};
use super::running_cluster::{self, RunningClusterLine};
use super::{schedule, typed, unusable};
use crate::plan::{
    BudgetOption, Deployment, Determinism, Mode, RequestedFaults, SeedCommand, Selection, Target,
    Test, with_schedule_name,
};
use crate::storage::variables;

pub(super) const NEMESIS: &str = "kill,pause,partition,restart-all,power-loss";
/// Scripts name these kinds for any description, so that list is never refused.
const NEMESIS_BASIC: &str = "kill,pause,partition";
pub(super) const NEMESIS_EMBEDDED: &str = "kill,power-loss,disk-full,disk-error";

/// For users who take `--partitions` for a fault.
pub(super) const NETWORK_PARTITIONS: &str = "for network partitions, use --nemesis partition";

/// What a user has stated about a test. `checker run --help` explains the fields.
#[derive(Clone, Default)]
pub(super) struct TestOptions {
    pub system: Option<String>,
    pub set: Vec<String>,
    pub running: RunningClusterLine,
    pub node_bin: Option<PathBuf>,
    pub nodes: Option<u16>,
    pub partitions: Option<u32>,
    pub disk: Option<Rules>,

    pub load: LoadLine,

    pub nemesis: Vec<String>,
    /// The text of `--schedule`, and the name of its file.
    pub schedule: Option<String>,
    pub schedule_name: Option<String>,
    pub nemesis_interval: Option<Duration>,

    pub budgets: Vec<BudgetOption>,
    pub deterministic: Option<Determinism>,
    pub clean_env: bool,
    pub stop_at_first: bool,
}

impl TestOptions {
    pub(super) fn test(self, mode: Mode, command: SeedCommand) -> Result<Test, clap::Error> {
        let refuse = |why| unusable(with_schedule_name(why, self.schedule_name.as_deref()));
        let system = self.system().map_err(refuse)?;
        let (load, has_phases) =
            self.load.load(&system, self.schedule.is_some()).map_err(unusable)?;
        let mut faults = self.faults(&system).map_err(refuse)?;
        if let Deployment::Described { source, .. } = &system.deployment {
            source.check_needs().map_err(unusable)?;
        }
        if let (Mode::Maelstrom(_), RequestedFaults::Random { kinds, requests, interval_ms, .. }) =
            (&mode, &mut faults)
        {
            // The load is never extended, so each kind must have its turn within the time limit.
            let is_named = |kind| requests.iter().any(|request| request.kind == kind);
            let kinds = kinds.iter().filter(|kind| !kind.limits_rate || is_named(**kind));
            let kinds = kinds.filter(|kind| !kind.is_orderly_stop());
            let most_ms = load.time_limit_ms * 100 / (115 * kinds.count().max(1) as u64 + 5);
            *interval_ms = (*interval_ms).min(most_ms).max(1);
        }

        let description = system.description();
        let environment = self.clean_env.then(|| variables::clean_values(description));
        Ok(Test {
            finding: None,
            time: self.deterministic.map(|mode| Determinism { environment, ..mode }).into(),
            needs_disk: self.disk.is_some(),
            has_phases,
            budgets: self.budgets,
            stop_at_first: self.stop_at_first,
            mode,
            target: system,
            load,
            faults,
            command,
        })
    }

    /// Reads the description of the system; `None` for Quorate.
    fn source(&self) -> Result<Option<Source>, String> {
        let Some(name) = &self.system else { return Ok(None) };
        // A file `quorate-node` is the program, and no description.
        if name == "quorate-node"
            || (name.eq_ignore_ascii_case("quorate") && !Path::new(name).is_file())
        {
            if !self.set.is_empty() {
                return Err(String::from("--set: Quorate has no settings; leave it out"));
            }
            return Ok(None);
        }
        if self.partitions.is_some() || self.node_bin.is_some() {
            return Err(format!(
                "--partitions, --groups and --node-bin cannot be used with {name}; they select the \
                 replication groups and the program of Quorate; {NETWORK_PARTITIONS}"
            ));
        }
        crate::storage::passwords::learn_from_file(Path::new(name));
        let read = if self.running.is_given() { Source::read_client } else { Source::read };
        let mut source = read(name, &self.set).map_err(|why| misplaced(name).unwrap_or(why))?;
        super::causes::check(&source)?;
        source.variables = variables::hashes(&source);
        Ok(Some(source))
    }

    fn system(&self) -> Result<Target, String> {
        let description = self.source()?;
        // Several nodes of a system that does not replicate are several systems.
        let single = description.as_ref().filter(|system| system.nodes() == 1);

        if let Some(cluster) =
            self.running.read(description.is_none(), self.named_faults().as_deref())?
        {
            if let Some(system) = single
                && cluster.nodes.len() > 1
            {
                return Err(format!(
                    "--endpoints: {} has a single node; name one endpoint, or a system with replicas, such as postgres-replica",
                    system.name
                ));
            }
            return Ok(Target {
                nodes: cluster.nodes.len() as u16,
                partitions: cluster.groups.len() as u32,
                deployment: Deployment::Running { cluster, client: description },
            });
        }

        let stated = written::stated_nodes(self.schedule.as_deref().unwrap_or_default());
        let stated = self.nodes.or(stated.map_err(|error| error.to_string())?);
        let nodes = stated.unwrap_or(description.as_ref().map_or(3, Source::nodes));
        let is_written = self.nodes.is_none() && stated.is_some();
        if let Some(system) = single
            && nodes > 1
        {
            let origin = if is_written { "--schedule: nodes" } else { "--nodes" };
            return Err(format!("{origin} {nodes}: {} has a single node", system.name));
        }
        // Each of several groups has three replicas.
        let partitions = self.partitions.unwrap_or(1);
        if partitions > 1 && 3 * partitions < nodes.into() {
            let origin = if is_written { "--schedule: " } else { "" };
            return Err(format!(
                "{origin}--partitions {partitions} leaves some of {nodes} nodes without a group; use 1, or at least {}",
                nodes.div_ceil(3)
            ));
        }
        let disk = self.disk.or(description.as_ref().and_then(Source::disk));
        Ok(Target::local(description, self.node_bin.clone(), disk, nodes, partitions))
    }

    fn faults(&self, system: &Target) -> Result<RequestedFaults, String> {
        if let Some(text) = &self.schedule {
            let sets_monotonic =
                self.deterministic.as_ref().is_some_and(|mode| mode.sets_monotonic_clock);
            let clock = if sets_monotonic { Clock::Monotonic } else { system.profile().clock };
            let schedule = schedule::parse(text, system, clock)?;
            return Ok(RequestedFaults::Written { schedule, name: self.schedule_name.clone() });
        }
        let selected = self.select_faults(system)?;
        selected.check_aims(&system.ids(), system.profile().finds_leader)?;
        let Selected { mut kinds, requests, is_all } = selected;

        let are_default = self.nemesis.is_empty();
        let mut omitted = Vec::new();
        let description = system.description();
        if are_default
            || (description.is_some()
                && Selected::parse(NEMESIS_BASIC, &[], &system.roles())?.kinds == kinds)
        {
            kinds.retain(|&kind| {
                let why = if system.nodes < kind.nodes_min {
                    "needs more nodes"
                } else if description.is_some_and(|description| description.is_unfair(kind)) {
                    "the description lists them as `unfair`"
                } else {
                    return true;
                };
                if !are_default || kind.restart > KILL.restart {
                    omitted.push((kind, why.to_string()));
                }
                false
            });
        }

        // A fault must last long enough to replace a leader.
        let usual_interval = Duration::from_secs(5).max(3 * failover(system));
        let selection = match (is_all, are_default) {
            (true, _) => Selection::All,
            (_, true) => Selection::Default,
            _ => Selection::Named,
        };
        Ok(RequestedFaults::Random {
            kinds,
            requests,
            omitted,
            selection,
            interval_ms: self.nemesis_interval.unwrap_or(usual_interval).as_millis() as u64,
            has_opening: self.load.time_limit.is_none() && self.nemesis_interval.is_none(),
        })
    }

    fn select_faults(&self, system: &Target) -> Result<Selected, String> {
        let named = self.named_faults();
        if let Some(cluster) = system.running() {
            return running_cluster::select(&cluster.faults, named.as_deref());
        }
        let description = system.description();
        let usual = if system.is_embedded() { NEMESIS_EMBEDDED } else { NEMESIS };
        let text = named.as_deref().unwrap_or(usual);
        let selected = Selected::parse(
            text,
            &description.map(Source::own_kinds).unwrap_or_default(),
            &system.roles(),
        );
        selected.map_err(|why| format!("--nemesis {}: {why}", typed(text)))
    }

    fn named_faults(&self) -> Option<String> {
        (!self.nemesis.is_empty()).then(|| self.nemesis.join(","))
    }
}

/// The error for a word in the place of the system that belongs to an option or another command.
fn misplaced(word: &str) -> Option<String> {
    let path = Path::new(word);
    let extension = path.extension().and_then(|extension| extension.to_str());
    let remedy = if path.join(crate::storage::TEST).is_file() {
        format!("to repeat that run, use `checker run --replay {}`", typed(word))
    } else if word.parse::<Kind>().is_ok() {
        String::from("separate faults by commas, as in --nemesis kill,pause")
    } else if matches!(extension, Some("edn" | "jsonl")) {
        format!("to check a history, use `checker verify {}`", typed(word))
    } else if matches!(extension, Some("py" | "js" | "rb" | "sh")) {
        String::from(
            "describe your program with `checker new NAME`, or use \
             `checker maelstrom test --bin FILE`",
        )
    } else {
        return None;
    };
    Some(format!("no system {word:?}; {remedy}"))
}

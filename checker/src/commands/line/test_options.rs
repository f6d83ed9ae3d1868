//! Makes a test from the options that `run`, `search` and `maelstrom test` share: checks them, and adds
//! the defaults.

use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser};
use quorate_harness::internal::faults::{Clock, written};
use quorate_harness::internal::workloads;
use quorate_harness::internal::workloads::Workload;
use quorate_lab::internal::disk::Rules;
use quorate_systems::described::Source;

use super::faults::Selected;
use super::running_cluster::{self, RunningClusterLine};
use super::{load, schedule, typed, unusable};
use crate::plan::{
    BudgetOption, Determinism, Faults, Load, Mode, SeedCommand, System, Test, with_schedule_name,
};
use crate::run::deterministic::{clean_values, named_values};

/// The defaults of a system without a client. Each of its operations starts a program.
const CONCURRENCY_OF_COMMANDS: usize = 3;
const RATE_OF_COMMANDS: u32 = 4;

pub(super) const NEMESIS: &str = "kill,pause,partition";
pub(super) const NEMESIS_EMBEDDED: &str = "kill,power-loss,disk-full,disk-error";

const RATE: u32 = 200;
const KEYS: usize = 10;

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

    pub workload: Option<String>,
    pub time_limit: Option<Duration>,
    pub concurrency: Option<Concurrency>,
    pub rate: Option<u32>,
    pub keys: Option<u64>,
    pub value_size: Option<RangeInclusive<usize>>,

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
    Workload::all().map(|workload| PossibleValue::new(workload.name).help(workload.help)).into()
}

impl TestOptions {
    pub fn test(self, mode: Mode, command: SeedCommand) -> Result<Test, clap::Error> {
        let refuse = |why| unusable(with_schedule_name(why, self.schedule_name.as_deref()));
        let system = self.system().map_err(refuse)?;
        let load = self.load(&system).map_err(unusable)?;
        let mut faults = self.faults(&system).map_err(refuse)?;
        if let (Some(description), None) = (&system.description, &system.running) {
            description.check_needs().map_err(unusable)?;
        }
        if matches!(mode, Mode::Maelstrom(_)) {
            // The load is never extended, so each kind must have its turn within the time limit.
            let is_named = |kind| faults.requests.iter().any(|request| request.kind == kind);
            let kinds = faults.kinds.iter().filter(|kind| !kind.limits_rate || is_named(**kind));
            let kinds = kinds.filter(|kind| !kind.is_orderly_stop());
            let most_ms = load.time_limit_ms * 100 / (115 * kinds.count().max(1) as u64 + 5);
            faults.interval_ms = faults.interval_ms.min(most_ms).max(1);
        }

        let description = system.description.as_ref();
        let environment = self.clean_env.then(|| clean_values(description));
        Ok(Test {
            finding: None,
            variables: named_values(description),
            deterministic: self.deterministic.map(|mode| Determinism { environment, ..mode }),
            budgets: self.budgets,
            stop_at_first: self.stop_at_first,
            mode,
            system,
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
                "--partitions, --groups and --node-bin cannot be used with {name}; they are for Quorate"
            ));
        }
        crate::storage::passwords::learn_from_file(Path::new(name));
        let read = if self.running.is_given() { Source::read_client } else { Source::read };
        let source = read(name, &self.set)?;
        super::causes::check(&source)?;
        Ok(Some(source))
    }

    fn system(&self) -> Result<System, String> {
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
            return Ok(System {
                description,
                nodes: cluster.nodes.len() as u16,
                partitions: cluster.groups.len() as u32,
                running: Some(cluster),
                ..System::default()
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
        Ok(System {
            disk: self.disk.or(description.as_ref().and_then(Source::disk)),
            needs_disk: self.disk.is_some(),
            node_bin: self.node_bin.clone(),
            running: None,
            description,
            nodes,
            partitions,
        })
    }

    fn load(&self, system: &System) -> Result<Load, String> {
        let workload = workload(self.workload.as_deref(), system)?;
        // The load must last long enough for a fault of each kind.
        let usual_limit_s = (9 * failover(system)).as_secs_f64().ceil().max(30.0);
        let time_limit = self.time_limit.unwrap_or(Duration::from_secs_f64(usual_limit_s));
        let nodes = usize::from(system.nodes);
        let usual_rate = if workload.has_clients() { RATE } else { RATE_OF_COMMANDS };
        let usual_concurrency =
            if workload.has_clients() { (2 * nodes).max(6) } else { CONCURRENCY_OF_COMMANDS };
        let described_concurrency = system.description.as_ref().and_then(Source::concurrency);

        let mut load = Load {
            workload,
            time_limit_ms: time_limit.as_millis() as u64,
            concurrency: match self.concurrency {
                Some(Concurrency::Total(number)) => number,
                Some(Concurrency::EachNode(number)) => number * nodes,
                None => described_concurrency.unwrap_or(usual_concurrency),
            },
            rate: self.rate.unwrap_or(usual_rate),
            keys: self.keys.map_or(KEYS, |keys| keys as usize),
            // Under a steady load, each change in the results comes from a written fault.
            has_phases: self.schedule.is_none()
                && self.rate.is_none()
                && self.keys.is_none()
                && workload.has_clients(),
            value_bytes: None,
            background_bytes_max: None,
            ends_at_violation: self.time_limit.is_none(),
        };
        load::choose_values(&mut load, self.value_size.clone(), system.profile().value_bytes_max)?;
        Ok(load)
    }

    fn faults(&self, system: &System) -> Result<Faults, String> {
        if let Some(text) = &self.schedule {
            let sets_monotonic =
                self.deterministic.as_ref().is_some_and(|mode| mode.sets_monotonic_clock);
            let clock = if sets_monotonic { Clock::Monotonic } else { system.profile().clock };
            return Ok(Faults::of_schedule(
                schedule::parse(text, system, clock)?,
                self.schedule_name.clone(),
            ));
        }
        let selected = self.select_faults(system)?;
        selected.check_aims(&system.ids(), system.profile().finds_leader)?;
        let Selected { mut kinds, requests, is_all } = selected;

        // Scripts name the default kinds for any description, so that list is never refused.
        let are_default = self.nemesis.is_empty();
        let mut omitted = Vec::new();
        let description = system.description.as_ref();
        if are_default
            || (description.is_some()
                && Selected::parse(NEMESIS, &[], &system.roles())?.kinds == kinds)
        {
            kinds.retain(|&kind| {
                let why = if system.nodes < kind.nodes_min {
                    "needs more nodes"
                } else if description.is_some_and(|description| description.is_unfair(kind)) {
                    "the description lists them as `unfair`"
                } else {
                    return true;
                };
                if !are_default {
                    omitted.push((kind, why.to_string()));
                }
                false
            });
        }

        // A fault must last long enough to replace a leader.
        let usual_interval = Duration::from_secs(5).max(3 * failover(system));
        Ok(Faults {
            written: None,
            schedule_name: None,
            kinds,
            requests,
            omitted,
            is_all,
            are_default,
            interval_ms: self.nemesis_interval.unwrap_or(usual_interval).as_millis() as u64,
            has_opening: self.time_limit.is_none() && self.nemesis_interval.is_none(),
        })
    }

    fn select_faults(&self, system: &System) -> Result<Selected, String> {
        let named = self.named_faults();
        if let Some(cluster) = &system.running {
            return running_cluster::select(&cluster.faults, named.as_deref());
        }
        let description = system.description.as_ref();
        let is_embedded =
            description.is_some_and(|system| system.nodes() == 1 && system.is_embedded());
        let text = named.as_deref().unwrap_or(if is_embedded { NEMESIS_EMBEDDED } else { NEMESIS });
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

fn failover(system: &System) -> Duration {
    match &system.description {
        Some(description) if system.nodes > 1 => description.failover(),
        _ => Duration::ZERO,
    }
}

/// Returns the workload of a run, if its system supports it. `name`: the option, if it was given.
fn workload(name: Option<&str>, system: &System) -> Result<&'static Workload, String> {
    let supported = system.profile().workloads;
    let renamed = name
        .and_then(workloads::maelstrom::in_place_of)
        .filter(|workload| supported.contains(workload));
    let workload = renamed.or(name.and_then(Workload::named)).unwrap_or(supported[0]);
    match &system.description {
        Some(system) => system.check_support(workload).map(|()| workload),
        None if supported.contains(&workload) => Ok(workload),
        None => Err(format!(
            "Quorate lacks the workload {}; use {}, or name another system",
            workload.name,
            Vec::from_iter(supported.iter().map(|workload| workload.name)).join(" or ")
        )),
    }
}

//! Converts a [`Plan`] from and to the contents of `test.json`, in all its formats.
//!
//! The file is flat, so it can state what no plan can be. Such a file is refused here. A run of an earlier release
//! is replayed by today's rules: the keys with which that release switched on what every run now has are ignored.
//!
//! To store a new option, add its field to [`Stored`] with a default, and to both conversions. An earlier program ignores
//! a key that it does not know. So if the option changes a run, also raise [`FORMAT`].

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};
use std::path::PathBuf;

use quorate_consistency::transactions::Level;
use quorate_harness::faults::{Directive, FaultRequest, HealLines, Kind, Schedule};
use quorate_harness::nodes::CrashSelection;
use quorate_harness::workloads::{Phases, Workload};
use quorate_lab::budget::Budgets;
use quorate_lab::disk::Rules;
use quorate_systems::described::Source;
use quorate_systems::running::RunningCluster;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::{
    AsMaelstrom, ClaimTests, Crash, Deployment, Determinism, Drawn, FaultSource, Faults,
    FinalCrash, Load, LoadKind, OriginalRun, Patient, Plan, Purpose, SearchSeed, Selection, Target,
    Written,
};

/// The format that this release writes. It reads all earlier ones. A file without the number has format 1.
const FORMAT: u64 = 10;

/// The version of this program, which the file contains for information.
const VERSION: &str = env!("CARGO_PKG_VERSION");

const UNEDITED: &str = "expected a file that `checker run` wrote";

/// The keys of the file. The types of a plan explain them.
#[derive(Serialize, Deserialize)]
struct Stored {
    command: String,
    system: Option<Source>,
    system_version: Option<String>,
    seed: u64,
    nodes: u16,
    time_limit_ms: u64,
    concurrency: usize,
    rate: u32,
    keys: usize,
    #[serde(default, bound(deserialize = ""))]
    workload: &'static Workload,
    consistency: Option<Level>,
    nemesis: Vec<Kind>,
    nemesis_interval_ms: u64,
    partitions: u32,
    stop_at_first: bool,
    schedule: Schedule,
    #[serde(default)]
    is_replay: bool,
    #[serde(default)]
    is_shrinking: bool,
    #[serde(default)]
    requests: Vec<FaultRequest>,
    #[serde(default)]
    chosen_ms: Range<u64>,
    #[serde(default)]
    phases: Phases,
    #[serde(default)]
    ends_at_violation: bool,
    #[serde(default)]
    is_all: bool,
    #[serde(default)]
    has_opening: bool,
    node_bin: Option<PathBuf>,
    #[serde(skip_serializing_if = "Option::is_none")]
    running: Option<RunningCluster>,
    #[serde(skip_serializing_if = "Option::is_none")]
    final_crash: Option<FinalCrash>,
    #[serde(skip_serializing_if = "Option::is_none")]
    schedule_name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    sweep_from_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    disk: Option<Rules>,
    #[serde(skip_serializing_if = "Option::is_none")]
    budgets: Option<Budgets>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value_bytes: Option<RangeInclusive<usize>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    background_bytes_max: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    as_maelstrom: Option<AsMaelstrom>,
    #[serde(skip_serializing_if = "Option::is_none")]
    search: Option<StoredSearch>,
    #[serde(skip_serializing_if = "Option::is_none")]
    deterministic: Option<Determinism>,
    #[serde(skip_serializing_if = "Option::is_none")]
    campaign: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    without_sandbox: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    is_regression: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    is_survey: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    heal_lines: HealLines,
    #[serde(default, skip_serializing_if = "is_default")]
    directives: Vec<Directive>,
    #[serde(default, skip_serializing_if = "is_default")]
    has_written_schedule: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    aiming: CrashSelection,
    #[serde(default, skip_serializing_if = "is_default")]
    has_default_faults: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    has_claims: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    is_whole_test: bool,
}

#[derive(Serialize, Deserialize)]
struct StoredSearch {
    #[serde(flatten, with = "SearchKeys")]
    seed: SearchSeed,
    #[serde(default, skip_serializing_if = "is_default")]
    limits: BTreeMap<String, u64>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "SearchSeed")]
struct SearchKeys {
    #[serde(skip)]
    final_crash: Option<FinalCrash>,
    failover_ms: u64,
    reader_rate: Option<u32>,
    calms_ms: Vec<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    continued_by: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    style: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    large_values_per_second: Option<u32>,
    #[serde(default, skip_serializing_if = "is_default")]
    copied_crashes: Vec<Crash>,
    #[serde(default, skip_serializing_if = "is_default")]
    ends_at_timeout: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    patient: Option<Patient>,
}

impl Plan {
    /// Converts the contents of a file. Fails with the cause, in one line.
    pub(crate) fn from_json(json: Json) -> Result<Plan, String> {
        match (json["version"].as_str(), json.get("format").map(Json::as_u64)) {
            (Some(_), None | Some(Some(1..=FORMAT))) => Plan::from_keys(json),
            (Some(version), Some(Some(found))) if found > FORMAT => Err(format!(
                "found format {found}, expected format {FORMAT}; version {} wrote it: use that \
                 version or a newer one",
                version.escape_debug()
            )),
            (Some(_), _) => {
                Err(String::from("unknown format; expected a file that `checker run` wrote"))
            }
            (None, _) => Err(String::from("no version; expected a file that `checker run` wrote")),
        }
    }

    /// As [`Plan::from_json`], for JSON without a version and a format.
    pub(crate) fn from_keys(json: Json) -> Result<Plan, String> {
        let mut stored: Stored =
            serde_path_to_error::deserialize(json).map_err(|error| error.to_string())?;
        stored.check_consistency()?;
        stored.resolve_namesakes();
        Ok(stored.into_plan())
    }

    /// The contents of the file.
    pub(crate) fn json(&self) -> Json {
        let mut json = serde_json::to_value(Stored::of(self.clone())).expect("all keys are text");
        json["format"] = FORMAT.into();
        json["version"] = VERSION.into();
        json
    }

    /// The version of the checker that has written these contents, unless it is this one.
    pub(crate) fn other_version(json: &Json) -> Option<&str> {
        json["version"].as_str().filter(|version| *version != VERSION)
    }
}

impl Stored {
    fn of(plan: Plan) -> Stored {
        let Plan { target, load, faults, purpose, .. } = plan;
        let limits = match &target.deployment {
            Deployment::Quorate { limits, .. } => limits.clone(),
            _ => BTreeMap::new(),
        };
        let mut drawn = Drawn::default();
        let mut written = Written::default();
        let mut search = None;
        let has_written_schedule = faults.is_written();
        let final_crash = faults.final_crash().cloned();
        match faults.source {
            FaultSource::Drawn(source) => drawn = source,
            FaultSource::Written(source) => written = source,
            FaultSource::Search(seed) => search = Some(StoredSearch { seed, limits }),
        }
        let (phases, as_maelstrom) = match load.kind {
            LoadKind::Phased(phases) => (phases, None),
            LoadKind::Maelstrom(rules) => (Phases::default(), Some(rules)),
        };

        Stored {
            command: plan.command,
            system_version: plan.system_version,
            schedule_name: plan.schedule_name,
            campaign: plan.campaign,
            seed: plan.seed,
            budgets: plan.budgets,
            stop_at_first: plan.stop_at_first,
            is_whole_test: plan.is_whole_test,
            deterministic: plan.time.determinism().cloned(),
            is_replay: purpose != Purpose::New,
            is_shrinking: purpose.is_auxiliary(),
            is_regression: purpose == Purpose::Regression,
            is_survey: purpose == Purpose::Survey,

            system: target.description().cloned(),
            running: target.running().cloned(),
            node_bin: target.node_bin().map(PathBuf::from),
            nodes: target.nodes,
            partitions: target.partitions,
            disk: target.disk(),
            without_sandbox: target.is_without_sandbox(),

            phases,
            as_maelstrom,
            workload: load.workload,
            consistency: load.consistency,
            time_limit_ms: load.time_limit_ms,
            concurrency: load.concurrency,
            rate: load.rate,
            keys: load.keys,
            value_bytes: load.value_bytes,
            background_bytes_max: load.background_bytes_max,
            ends_at_violation: load.ends_at_violation,

            nemesis: faults.kinds,
            requests: faults.requests,
            nemesis_interval_ms: faults.interval_ms,
            schedule: faults.schedule,
            sweep_from_ms: faults.sweep_from_ms,
            aiming: faults.crash_selection,
            has_claims: faults.claim_tests == ClaimTests::All,
            is_all: drawn.selection == Selection::All,
            has_default_faults: drawn.selection == Selection::Default,
            has_opening: drawn.has_opening,
            chosen_ms: drawn.targeted_ms,
            has_written_schedule,
            heal_lines: written.heal_lines,
            directives: written.directives,
            search,
            final_crash,
        }
    }

    /// Fails if two keys exclude each other, or one lacks another.
    ///
    /// A run that was derived from another may have kept keys that have no effect in it: `node_bin` or `search.limits`
    /// beside a description, and `heal_lines` in a survey. The plan leaves these out.
    fn check_consistency(&self) -> Result<(), String> {
        let running = ("running", self.running.is_some());
        let search = ("search", self.search.is_some());
        let written = ("has_written_schedule", self.has_written_schedule);
        let maelstrom = ("as_maelstrom", self.as_maelstrom.is_some());
        let all = ("is_all", self.is_all);
        let default = ("has_default_faults", self.has_default_faults);
        let opening = ("has_opening", self.has_opening);
        let targeted = ("chosen_ms", !self.chosen_ms.is_empty());
        let no_sandbox = ("without_sandbox", self.without_sandbox);
        let deterministic = ("deterministic", self.deterministic.is_some());
        let disk = ("disk", self.disk.is_some());

        let exclusions = [
            (running, &[deterministic, search, maelstrom, disk, no_sandbox][..]),
            (search, &[written, maelstrom, all, default, opening, targeted]),
            (written, &[maelstrom, all, default, opening, targeted]),
            (maelstrom, &[("phases", !self.phases.is_empty())]),
            (all, &[default]),
        ];
        for ((key, is_set), others) in exclusions {
            if let Some((other, _)) = others.iter().find(|(_, is_also_set)| is_set && *is_also_set)
            {
                return Err(format!("{key} and {other} exclude each other; {UNEDITED}"));
            }
        }

        let has_lines = self.schedule.steps.iter().any(|step| step.line.is_some());
        let needs = [
            (("directives", !self.directives.is_empty()), written),
            (("a step with a line", has_lines), written),
            (("final_crash", self.final_crash.is_some()), search),
            (no_sandbox, ("system", self.system.is_some())),
        ];
        for ((key, is_set), (other, is_also_set)) in needs {
            if is_set && !is_also_set {
                return Err(format!("{key} needs {other}; {UNEDITED}"));
            }
        }
        Ok(())
    }

    /// A fault of a description may have the name of a kind that a later release has added. Only the schedule shows
    /// which of the two the name means.
    fn resolve_namesakes(&mut self) {
        let scheduled = Vec::from_iter(self.schedule.steps.iter().map(|step| step.fault.kind()));
        let requested = self.requests.iter_mut().map(|request| &mut request.kind);
        for kind in self.nemesis.iter_mut().chain(requested) {
            if let Some(namesake) = scheduled.iter().find(|other| other.name == kind.name) {
                *kind = *namesake;
            }
        }
    }

    fn into_plan(self) -> Plan {
        let purpose = match self {
            Stored { is_survey: true, .. } => Purpose::Survey,
            Stored { is_regression: true, .. } => Purpose::Regression,
            Stored { is_shrinking: true, .. } => Purpose::Try,
            Stored { is_replay: true, .. } => Purpose::Replay,
            _ => Purpose::New,
        };
        let selection = match self {
            Stored { is_all: true, .. } => Selection::All,
            Stored { has_default_faults: true, .. } => Selection::Default,
            _ => Selection::Named,
        };

        let Stored { disk, without_sandbox, node_bin, .. } = self;
        let deployment = match (self.running, self.system) {
            (Some(cluster), client) => Deployment::Running { cluster, client },
            (None, Some(source)) => Deployment::Described { source, without_sandbox, disk },
            (None, None) => {
                let limits = self.search.as_ref().map(|search| search.limits.clone());
                Deployment::Quorate { node_bin, limits: limits.unwrap_or_default(), disk }
            }
        };
        let source = if let Some(search) = self.search {
            FaultSource::Search(SearchSeed { final_crash: self.final_crash, ..search.seed })
        } else if self.has_written_schedule {
            FaultSource::Written(Written {
                heal_lines: self.heal_lines,
                directives: self.directives,
            })
        } else {
            FaultSource::Drawn(Drawn {
                selection,
                has_opening: self.has_opening,
                targeted_ms: self.chosen_ms,
            })
        };

        Plan {
            target: Target { deployment, nodes: self.nodes, partitions: self.partitions },
            load: Load {
                kind: self.as_maelstrom.map_or(LoadKind::Phased(self.phases), LoadKind::Maelstrom),
                workload: self.workload,
                consistency: self.consistency,
                time_limit_ms: self.time_limit_ms,
                concurrency: self.concurrency,
                rate: self.rate,
                keys: self.keys,
                value_bytes: self.value_bytes,
                background_bytes_max: self.background_bytes_max,
                ends_at_violation: self.ends_at_violation,
            },
            faults: Faults {
                source,
                kinds: self.nemesis,
                requests: self.requests,
                interval_ms: self.nemesis_interval_ms,
                schedule: self.schedule,
                sweep_from_ms: self.sweep_from_ms,
                crash_selection: self.aiming,
                claim_tests: if self.has_claims {
                    ClaimTests::All
                } else {
                    ClaimTests::KillsOfNodes
                },
            },
            time: self.deterministic.into(),
            purpose,
            seed: self.seed,
            budgets: self.budgets,
            stop_at_first: self.stop_at_first,
            is_whole_test: self.is_whole_test,
            original: OriginalRun::default(),
            command: self.command,
            system_version: self.system_version,
            schedule_name: self.schedule_name,
            campaign: self.campaign,
        }
    }
}

/// For keys that a file leaves out while they have their default.
pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::plan::{Policy, check_bounds, smaller};
    use crate::storage::Found;

    /// Keys that switched on what every run now has.
    const RETIRED: [&str; 7] = [
        "write_once_interval",
        "awaits_writers",
        "renews_audit_clients",
        "has_one_ending",
        "has_dead_peers",
        "has_roles",
        "has_probes",
    ];

    /// The contents of `test.json` of all samples of releases.
    fn samples() -> Vec<Json> {
        let mut found = Found::default();
        found.add(Path::new("tests/releases")).expect("it is there");
        found.runs.sort();
        assert!(found.runs.len() > 40, "{:?}", found.runs);
        let read = |dir: &PathBuf| std::fs::read(dir.join("test.json")).expect("it is there");
        found.runs.iter().map(|dir| serde_json::from_slice(&read(dir)).expect("JSON")).collect()
    }

    /// Whether `written` has all that `stored` has. A later release may write further keys.
    fn contains(written: &Json, stored: &Json) -> bool {
        match stored.as_object() {
            Some(keys) => keys.iter().all(|(key, value)| {
                RETIRED.contains(&key.as_str()) || contains(&written[key], value)
            }),
            None => written == stored,
        }
    }

    #[test]
    fn each_stored_plan_is_written_back_whole() {
        for mut stored in samples() {
            let written = Plan::from_json(stored.clone()).expect("a release wrote it").json();
            stored["format"] = FORMAT.into();
            stored["version"] = VERSION.into();
            assert!(contains(&written, &stored), "{stored}\n{written}");
            assert_eq!(Plan::from_json(written.clone()).expect("it is ours").json(), written);
        }
    }

    /// The pointers to all numbers in `json`, which is at `pointer`.
    fn numbers(json: &Json, pointer: String) -> Vec<String> {
        match json {
            Json::Number(_) => vec![pointer],
            Json::Array(all) => all
                .iter()
                .zip(0..3)
                .flat_map(|(one, at)| numbers(one, format!("{pointer}/{at}")))
                .collect(),
            Json::Object(all) => {
                all.iter().flat_map(|(key, one)| numbers(one, format!("{pointer}/{key}"))).collect()
            }
            _ => Vec::new(),
        }
    }

    #[test]
    #[ignore = "slow"]
    fn plan_with_an_extreme_number_is_refused_or_can_be_used() {
        let mut panics = std::collections::BTreeSet::new();
        for stored in samples() {
            for pointer in numbers(&stored, String::new()) {
                for number in [0, u32::MAX.into(), u64::MAX] {
                    let mut damaged = stored.clone();
                    *damaged.pointer_mut(&pointer).expect("it is there") = number.into();
                    let derive_all = || {
                        let Some(plan) =
                            Plan::from_json(damaged).ok().filter(|plan| check_bounds(plan).is_ok())
                        else {
                            return;
                        };
                        let policy = Policy::of(&plan);
                        plan.for_nemesis(&policy);
                        plan.for_clients(std::time::Instant::now());
                        plan.for_commands();
                        smaller::duration_ms(&plan);
                    };
                    if std::panic::catch_unwind(derive_all).is_err() {
                        panics.insert(format!("{pointer} = {number}"));
                    }
                }
            }
        }
        assert!(panics.is_empty(), "{panics:?}");
    }

    #[test]
    fn mix_of_stored_plans_is_refused_in_one_line_or_loses_no_key() {
        const WITHOUT_EFFECT: [&str; 2] = ["node_bin", "heal_lines"];
        let random = &mut crate::verdict::tests::seeded();
        let samples = samples();
        let mut refusals = 0;
        for _ in 0..600 {
            let mut mixed = samples[random.usize(..samples.len())].clone();
            let donor = samples[random.usize(..samples.len())].as_object().expect("a map");
            for (key, value) in random.choose_multiple(donor, 6) {
                mixed[key] = value.clone();
            }
            let written = match Plan::from_json(mixed.clone()) {
                Ok(plan) => plan.json(),
                Err(why) => {
                    assert!(why.ends_with(UNEDITED) && !why.contains('\n'), "{why}");
                    refusals += 1;
                    continue;
                }
            };

            if !written["system"].is_null()
                && let Some(search) = mixed["search"].as_object_mut()
            {
                search.remove("limits");
            }
            // One purpose stands for several flags.
            let is_derived =
                |key: &str| ["version", "format", "is_replay", "is_shrinking"].contains(&key);
            for (key, value) in mixed.as_object().expect("a map") {
                let is_kept = RETIRED.contains(&key.as_str()) || contains(&written[key], value);
                assert!(
                    is_kept || is_derived(key) || WITHOUT_EFFECT.contains(&key.as_str()),
                    "{key}: {mixed}"
                );
            }
        }
        assert!((30..300).contains(&refusals), "{refusals}");
    }
}

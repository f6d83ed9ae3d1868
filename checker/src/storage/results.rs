//! The contents of `results.json`.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::path::Path;

use quorate_harness::load::{FaultRecord, Tally, Totals};
use quorate_harness::service::{Function, ListedOutage};
use quorate_harness::workloads::key_name;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::{Error, RunDir, read, upgrade};
use crate::exit_code::Verdict;
use crate::verdict::disks::Disks;
use crate::verdict::observation::{LineResult, Observation};
use crate::verdict::record::{AssertionRecord, CommandRecord, FinalRestart, LoadRecord};

pub(crate) const RESULTS: &str = "results.json";

/// Results of a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Results {
    /// The verdict.
    pub verdict: Verdict,
    /// The exit code of the verdict.
    pub exit_code: u8,
    /// Reasons for the verdict that do not come from the history, the worst first.
    pub reasons: Vec<String>,
    /// A name that runs with the same kind of failure share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// That cause, and those of all other accusations.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) causes: Vec<Cause>,
    /// The findings that decide the verdict, the most important first.
    #[serde(default)]
    pub findings: Vec<StoredFinding>,
    /// The waivers that were used.
    #[serde(default)]
    pub waivers: Vec<UsedWaiver>,
    /// Whether a signal ended the load early.
    pub ended_early: bool,
    /// Whether a violation ended the load, with the nodes frozen.
    pub stopped_at_first: bool,
    /// The command that repeats this run, as far as possible.
    pub replay: String,
    /// Seed for operations and faults.
    pub seed: u64,
    /// Start of the run by the system clock, which the logs use.
    pub begun_at: String,
    /// The numbers of operations in the whole run.
    #[serde(flatten)]
    pub totals: Totals,
    /// Number of successful final reads.
    pub final_reads: u64,
    /// Whether the states of all replicas were compared.
    pub replicas_compared: bool,
    /// All faults of the run, with their effects.
    pub faults: Vec<FaultRecord>,
    /// Each with its time. Releases before 0.7 lack the key.
    pub(crate) final_restarts: Option<Vec<(u64, FinalRestart)>>,
    /// In a running cluster: the outages that clients saw.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outages: Option<Vec<Outage>>,
    /// The long outages of reads and writes. Releases before 0.8 did not store them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) service_outages: Option<Vec<ServiceOutage>>,
    /// How often each node has exited, and was restarted by its supervisor.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) supervised_exits: BTreeMap<String, u64>,
    /// The assertions that programs have reported.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) assertions: Vec<AssertionRecord>,
    /// The `expect` lines that were decided.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) expectations: Vec<Expectation>,
    /// The course of the run in lines for people.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) narration: Vec<String>,
    /// The user's own commands.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) commands: Vec<CommandRecord>,
    /// The verdict on the history, as `checker verify --json` prints it.
    pub history: Json,
}

/// The result of an `expect` line.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Expectation {
    pub line: u32,
    pub outcome: LineResult,
    pub expected: String,
    pub measured: String,
    pub from_ns: u64,
    pub to_ns: u64,
    pub first_write_ns: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_read_ns: Option<u64>,
}

/// A long outage of reads or writes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ServiceOutage {
    pub function: Function,
    /// The keys that were seen to be out; `None` if no key was served.
    pub keys: Option<Vec<String>>,
    pub from_ns: u64,
    pub to_ns: u64,
    pub has_ended: bool,
    /// The positions of the faults that were active in that time.
    pub faults: Vec<usize>,
}

impl ServiceOutage {
    pub(crate) fn of(outage: &ListedOutage, load: &LoadRecord) -> ServiceOutage {
        ServiceOutage {
            function: outage.function,
            keys: outage.keys.as_ref().map(|keys| keys.iter().copied().map(key_name).collect()),
            from_ns: outage.time_ns.start,
            to_ns: outage.time_ns.end,
            has_ended: outage.has_ended,
            faults: load.faults_during(&outage.time_ns),
        }
    }
}

impl Expectation {
    pub(crate) fn of(observation: &Observation) -> Expectation {
        let &Observation { line, outcome, from_ns, to_ns, first_write_ns, first_read_ns, .. } =
            observation;
        let expected = observation.condition.subject();
        Expectation {
            line,
            outcome,
            expected,
            measured: observation.measured(),
            from_ns,
            to_ns,
            first_write_ns,
            first_read_ns,
        }
    }
}

/// One kind of failure of a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Cause {
    /// Runs with the same kind of failure share it.
    pub name: String,
    /// The lines of source code in the report of a crash. They distinguish bugs only within one build.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lines: Vec<u32>,
    pub verdict: Verdict,
    pub reason: String,
    /// `None` if the cause is accepted. Releases before 0.8 did not store it.
    #[serde(flatten)]
    pub remedy: Option<RuleWithRemedy>,
    /// The entry of `documented` that covers it, in words.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub known: Option<String>,
    #[serde(rename = "accepted", default)]
    pub is_accepted: bool,
}

/// A rule that applies to a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct StoredFinding {
    pub rule: String,
    pub verdict: Option<Verdict>,
    pub time_ns: u64,
    /// The start of the outage that it reports.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since_ns: Option<u64>,
    pub text: String,
    /// The waiver that has given it its verdict.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) waiver: Option<String>,
    /// `None` if the finding is accepted. Releases before 0.8 did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) remedy: Option<String>,
}

/// The rule of a finding, and what the user should change.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct RuleWithRemedy {
    pub rule: String,
    /// The waiver that has given the finding its verdict.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiver: Option<String>,
    pub remedy: String,
}

impl RuleWithRemedy {
    /// Keeps the order, and leaves out repetitions.
    pub(crate) fn distinct(all: impl Iterator<Item = RuleWithRemedy>) -> Vec<RuleWithRemedy> {
        let mut distinct = Vec::new();
        for one in all {
            if !distinct.contains(&one) {
                distinct.push(one);
            }
        }
        distinct
    }
}

impl Display for RuleWithRemedy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "rule: {}", self.rule)?;
        if let Some(waiver) = &self.waiver {
            write!(f, " · waiver: {waiver}")?;
        }
        write!(f, " · remedy: {}", self.remedy)
    }
}

/// A time in which operations failed or had to wait.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Outage {
    /// The node that did not answer; `None` if no node accepted a write.
    pub node: Option<u16>,
    pub from_ns: u64,
    pub to_ns: u64,
    /// If not, `to_ns` is the time of the last failure of the load.
    pub has_ended: bool,
}

/// A waiver, and the findings of one rule and node to which it was applied.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct UsedWaiver {
    pub waiver: String,
    pub rule: String,
    pub times_ns: Vec<u64>,
    pub text: String,
}

impl Results {
    /// The accusations that are not accepted.
    pub(crate) fn causes_of_findings(&self) -> impl Iterator<Item = &Cause> {
        self.causes.iter().filter(|cause| cause.verdict.is_accusation() && !cause.is_accepted)
    }

    /// Those of its findings, each once.
    pub(crate) fn rules_with_remedies(&self) -> Vec<RuleWithRemedy> {
        RuleWithRemedy::distinct(self.findings.iter().filter_map(|finding| {
            let StoredFinding { rule, waiver, remedy, .. } = finding.clone();
            Some(RuleWithRemedy { rule, waiver, remedy: remedy? })
        }))
    }

    /// Reads the results of the run in `dir`.
    pub(crate) fn read(dir: &Path) -> Result<Results, Error> {
        read(&dir.join(RESULTS))
    }

    /// As [`Results::read`], with all keys of the file.
    pub(crate) fn read_json(dir: &Path) -> Result<Json, Error> {
        read(&dir.join(RESULTS))
    }

    /// Whether the run is not valid, but only for causes that its description accepts.
    pub(crate) fn is_accepted(&self) -> bool {
        self.exit_code == 0 && self.verdict.is_accusation()
    }

    /// The restarts before the final reads that preceded the failure of the run in `dir`, each with its time. They
    /// are not faults of the schedule, but may have caused the failure as well.
    pub(crate) fn restarts_before_failure(&self, dir: &RunDir) -> Vec<String> {
        let restarts = match &self.final_restarts {
            Some(all) => all.iter().map(|(ns, restart)| (*ns, restart.to_string())).collect(),
            None => upgrade::final_restarts(&dir.history()),
        };
        let failure_ns = self.failure_ns().unwrap_or(u64::MAX);
        let earlier = restarts.into_iter().filter(|(ns, _)| *ns <= failure_ns);
        earlier.map(|(ns, text)| format!("{:.3} s  {text}", ns as f64 / 1e9)).collect()
    }

    /// The time of the finding that decides the verdict, if that is known.
    pub(crate) fn failure_ns(&self) -> Option<u64> {
        self.findings.first().map(|finding| finding.time_ns).filter(|time_ns| *time_ns > 0)
    }

    /// The contents of [`RESULTS`]. `functions`: those whose successes it lists.
    pub(crate) fn json(&self, functions: &[&str]) -> Json {
        let listed =
            |ok: &Tally| Json::from_iter(functions.iter().map(|name| (*name, ok.of(name))));
        let mut json = serde_json::to_value(self).expect("all keys are text");
        json["ok"] = listed(&self.totals.ok);
        for (index, fault) in self.faults.iter().enumerate() {
            json["faults"][index]["ok_meanwhile"] = listed(&fault.ok);
        }
        json
    }
}

impl Disks {
    /// Empty if the run in `dir` has no such record.
    pub(crate) fn read(dir: &Path) -> Disks {
        read(&dir.join(RESULTS)).unwrap_or_default()
    }
}

//! The record of a run: all that the run has seen beside its history, without any judgement. It
//! outlives the nodes, and can be passed to another process. Times are those of the history.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::process::ExitStatus;
use std::time::SystemTime;

use quorate_client::wire::NodeId;
use quorate_harness::assertions::Assertion;
use quorate_harness::client::Mistake;
use quorate_harness::faults::{Effect, Fault, Idle, Kind, Step, Struck};
use quorate_harness::load::{Availability, FaultRecord, Tally, Totals};
use quorate_harness::nodes::{CommandKind, Exit, Messages, error_in_tail};
use quorate_harness::service::{ClaimedOutage, ListedOutage};
use quorate_lab::proxy::{Bottleneck, MessageEvent};
use quorate_scheduler::connections::End;
use serde::{Deserialize, Serialize};

use super::disks::Disks;
use super::observation::Observation;
use crate::error::Error;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct RunRecord {
    /// The zero of all times, by the system clock; `None` if the load did not start.
    pub started_at: Option<SystemTime>,
    pub ended_ns: u64,
    /// In the order in which they were recorded.
    pub events: Vec<Event>,
    pub load: LoadRecord,
    /// The operations of the whole run. The stored form of `totals` lacks `ok`.
    pub totals: Totals,
    pub ok: Tally,
    /// Number of successful final reads.
    pub final_reads: u64,
    /// Number of starts of nodes, including the first ones.
    #[serde(default)]
    pub starts: u64,
    pub last_error: Option<String>,
    pub client_mistakes: Vec<Mistake>,
    /// Number of operations that are indeterminate because of these mistakes.
    pub lost_by_clients: u64,
    pub disks: Disks,
    pub messages: Option<Messages>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub assertions: Vec<AssertionRecord>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub commands: Vec<CommandRecord>,
    /// Whether some node has printed anything; `None` without alarms.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub has_log: Option<bool>,
    /// Programs, files and events of the user that are not checks, in words.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ignored: Vec<String>,
    /// The lines that describe its course.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub narration: Vec<String>,
    /// The connections that were still open at the end, although their peers had forgotten them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub half_open: Vec<End>,
}

/// How the runs of one of the user's commands have ended.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct CommandRecord {
    pub name: String,
    pub kind: CommandKind,
    pub succeeded: u64,
    pub failed: u64,
    pub killed: u64,
    pub latest_success_ns: Option<u64>,
}

impl CommandRecord {
    /// Whether it has ended by itself at least once.
    pub(crate) fn has_ended(&self) -> bool {
        self.succeeded + self.failed > 0
    }

    /// Whether one of these commands was killed. Then no `finally_` command runs.
    pub(crate) fn has_kill(commands: &[CommandRecord]) -> bool {
        commands.iter().any(|command| command.killed > 0)
    }

    pub(crate) fn new(name: &str, kind: CommandKind) -> CommandRecord {
        CommandRecord {
            name: name.to_string(),
            kind,
            succeeded: 0,
            failed: 0,
            killed: 0,
            latest_success_ns: None,
        }
    }
}

/// An assertion that a program has reported, with the times of its first pass and its first failure.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct AssertionRecord {
    #[serde(flatten)]
    pub assertion: Assertion,
    pub passed_ns: Option<u64>,
    pub failed_ns: Option<u64>,
}

/// A fact with its time.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Event {
    pub time_ns: u64,
    #[serde(flatten)]
    pub fact: Fact,
}

/// Something that has happened in a run. Its texts are only for the user: no code reads them.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(tag = "fact", rename_all = "kebab-case")]
pub(crate) enum Fact {
    // The nodes.
    /// The user runs the nodes, and may stop them or cut their links at any time.
    ClusterOfUser,
    /// The load did not start. `is_of_node`: whether a node exited or did not become ready.
    StartFailed {
        error: String,
        is_of_node: bool,
        fatal_message: Option<String>,
    },
    NodeExited {
        node: u16,
        #[serde(flatten)]
        exit: Exit,
        log_tail: String,
    },
    /// A node has exited in a way that the field `restart` of its description allows.
    SupervisedExit {
        node: u16,
        #[serde(flatten)]
        exit: Exit,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        fatal_message: Option<String>,
    },
    /// Its supervisor has restarted a node whose exit neither its first start nor a fault explains.
    ExitUnexplained {
        node: u16,
    },
    /// A node did not serve after a failure of its disk, and was restarted.
    NodeUnresponsive {
        node: u16,
    },
    /// A node served nothing for the recovery timeout, while no fault was active.
    NodeSilent {
        node: u16,
        since_ns: u64,
        error: String,
        log_tail: String,
    },
    /// No write succeeded for the recovery timeout, while no fault was active.
    WritesStalled {
        since_ns: u64,
        error: String,
    },
    /// Reads or writes were out for the recovery timeout, while the system claimed to survive the active faults.
    ProgressStalled {
        #[serde(rename = "gap")]
        outage: ClaimedOutage,
        error: String,
    },
    /// The checker has waited for long until all nodes showed the acknowledged elements.
    ElementsAwaited {
        since_ns: u64,
        waited_ns: u64,
    },
    /// An acknowledged element did not show at a node in the allowed time, while no fault was active.
    ElementLate {
        node: u16,
        key: String,
        element: String,
        since_ns: u64,
    },
    /// A node did not show the last write to a register for the recovery timeout, while no fault was active.
    ReplicaStale(MissingWrite),
    /// The same at all nodes.
    WriteLost(MissingWrite),
    /// No write succeeded in `waited_ns`, while links were limited. `moved_bytes`: the size of all values that
    /// clients have tried to write or read in the run.
    LinksCongested {
        since_ns: u64,
        waited_ns: u64,
        bottleneck: Bottleneck,
        moved_bytes: u64,
        error: String,
    },
    /// A node has accepted this number of watches that require a leader, and none got the acknowledged changes.
    WatchStale {
        node: u16,
        since_ns: u64,
        count: u64,
    },
    /// A node did not become ready after the load.
    NodeNotReady {
        node: u16,
        fatal_message: Option<String>,
        error: String,
    },
    NodeGivenUp {
        node: u16,
        cause: Kind,
    },
    /// A node printed something that its protocol with the checker does not allow.
    ProtocolError {
        error: String,
    },
    /// The log of a node has a line with an alarm word.
    Alarm {
        node: u16,
        line: String,
    },
    /// A node has used more of a resource than the run allows. `what`: a sentence with the remedy.
    BudgetExceeded {
        what: String,
    },

    // The description.
    SeveralLeaders {
        what: String,
    },
    /// The load has read a value of an earlier run.
    EarlierData,
    /// The final write still showed after the disks got back their first files.
    DataElsewhere,

    // The checks of the user.
    /// `reporter`: the program, as in `n2`. `details`: JSON, or empty.
    AssertionFailed {
        assertion: Assertion,
        reporter: String,
        details: String,
    },
    ExpectationFailed(Observation),
    /// A line of assertions is malformed, and so may hide a failure.
    AssertionUnreadable {
        error: String,
    },
    /// A program in the directory of the commands has nearly this prefix, and never runs.
    TestCommandMisspelt {
        name: String,
        prefix: String,
    },
    TestCommandFailed {
        name: String,
        status: String,
        output_tail: String,
    },
    /// The command, or a program that it needs, could not be started.
    TestCommandNotStarted {
        name: String,
        error: String,
    },
    /// A command was killed, after this time without a fault.
    TestCommandTimedOut {
        name: String,
        timeout_ms: u64,
    },

    // The faults.
    DiskFailed {
        node: u16,
        cause: Kind,
    },
    DiskRecovered {
        node: u16,
    },
    /// A command of a fault failed. The time is that of its start.
    CommandFailed {
        error: String,
    },
    /// A fault started that this machine cannot simulate faithfully.
    InexactFault {
        limit: String,
    },
    MemberChangeUnfinished {
        node: u16,
    },

    // The load.
    /// The check of the history so far found a violation, or a check of the user has failed.
    ViolationSeen,
    NodesFrozen,
    /// No write succeeded for the recovery timeout after the start, so the load ended without a fault.
    NeverWritten,
    /// No operation of this function succeeded before the next fault was due, so the faults stopped.
    FunctionStalled {
        function: String,
    },
    LoadExtended,
    LoadInterrupted,
    LoadEnded,
    MachineOverloaded {
        sentence: String,
    },
    /// Other work has kept this node from running when it missed a deadline; or, without one, some node
    /// when the cluster did.
    NodeStarved {
        node: Option<u16>,
        what: String,
    },
    /// A client program was caught recording wrong results. The time is that of the program's
    /// start, because a wrong result is noticed only by chance, and after its effects.
    ClientUnreliable,

    // The final checks.
    FinalRestart(FinalRestart),
    /// The final reader of this node has read every key.
    FinalReadsDone {
        node: u16,
    },
    FinalReadFailed {
        node: u16,
        failure: FinalFailure,
    },
    FinalWritesDone,
    /// `node`: the node of a writer that could not move to another one.
    FinalWriteFailed {
        node: Option<u16>,
        failure: FinalFailure,
    },
    /// The states of all replicas were compared at the same number of applied entries.
    ReplicasCompared,
    /// The field `digest` has left out some replica. `detail`: the cause and the remedy.
    ReplicasNotCompared {
        detail: String,
    },
    ReplicasDiffer {
        detail: String,
    },
    ReplicasLag {
        detail: String,
    },
    ReplicaDoesNotVote {
        node: u16,
        group: u64,
    },
    FinalChecksInterrupted,

    // The checker.
    /// In a deterministic run, the kernel has dropped packets that only a timer of TCP would repeat.
    PacketsDropped {
        what: String,
    },
    /// The scheduler could not imitate something, so a sound program may fail or be late.
    SchedulerLimit {
        what: String,
    },
    CheckerFailed {
        part: CheckerPart,
        error: String,
    },
}

impl Fact {
    pub(crate) fn exit(id: NodeId, status: ExitStatus, log_tail: String) -> Fact {
        Fact::NodeExited { node: id.0, exit: Exit(status), log_tail }
    }

    /// Whether one of the user's commands has reached no result.
    pub(crate) fn is_of_unfinished_command(&self) -> bool {
        matches!(self, Fact::TestCommandNotStarted { .. } | Fact::TestCommandTimedOut { .. })
    }
}

/// An acknowledged write, and a node that shows an older value. Values are JSON.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct MissingWrite {
    pub node: u16,
    pub key: String,
    pub value: String,
    pub shown: String,
    pub since_ns: u64,
    /// Whether it has shown after a write to another key.
    pub needs_further_write: bool,
    /// Whether the nodes were read after the final restart.
    pub follows_final_restart: bool,
}

/// A restart before the final reads.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct FinalRestart {
    pub kind: Kind,
    pub nodes: Vec<u16>,
}

impl FinalRestart {
    /// The words between its kind and its nodes.
    pub(crate) const WHEN: &str = " before the final reads: ";
}

impl std::fmt::Display for FinalRestart {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let names = Vec::from_iter(self.nodes.iter().map(|node| format!("n{node}")));
        write!(f, "{}{}{}", self.kind, Self::WHEN, names.join(" "))
    }
}

/// A final operation that failed in all its tries.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct FinalFailure {
    pub function: String,
    /// `None` in a workload without keys.
    pub key: Option<String>,
    pub error: String,
    /// Whether a mistake of the client program caused the last failure.
    pub is_client_mistake: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum CheckerPart {
    Nemesis,
    Client,
    FinalChecks,
    /// The history or the results could not be written or read.
    Records,
}

/// The faults and the operations of a load.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct LoadRecord {
    /// Successful operations.
    pub ok: Tally,
    pub availability: Availability,
    /// Keys without a successful write.
    pub unwritten_keys: Vec<usize>,
    /// Whether no node has sent anything to another.
    pub are_links_unused: bool,
    /// Whether the system claims to be durable, but no node has changed its simulated disk after its start. A power
    /// loss then cannot reach the data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub are_disks_unused: bool,
    /// In the order of their starts.
    pub faults: Vec<InjectedFault>,
    /// The size of the values that clients have written.
    #[serde(default, skip_serializing_if = "crate::plan::is_default")]
    pub written_bytes: u64,
    /// The waits of the faults of storms, by their event.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub waits: BTreeMap<String, Waits>,
    /// The events in the messages between nodes, while faults waited for a failover.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub message_events: BTreeSet<MessageEvent>,
    /// For each fault that makes messages late, the number of those that it has drawn.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub late_messages: Vec<u32>,
    /// The step of each of the `faults`, with the nodes that it has struck first in its order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<Step>,
    /// Of a written schedule: the conditions that were decided.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub observations: Vec<Observation>,
    /// Each line that should free a node, with that node, if no fault held it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub idle_heals: Vec<(u32, u16)>,
    /// The long outages, whatever the faults.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outages: Vec<ListedOutage>,
    /// Their parts in which the system claimed to survive the active faults, and the long silences in that time.
    #[serde(rename = "write_gaps", default, skip_serializing_if = "Vec::is_empty")]
    pub claimed_outages: Vec<ClaimedOutage>,
    /// The longest gap between writes, whatever the faults.
    #[serde(default)]
    pub longest_gap_ns: Option<Range<u64>>,
}

impl LoadRecord {
    /// The positions of the faults that were active at some moment of this time.
    pub(crate) fn faults_during(&self, time_ns: &Range<u64>) -> Vec<usize> {
        let overlaps = |at: &usize| self.faults[*at].record.overlaps(time_ns);
        (0..self.faults.len()).filter(overlaps).collect()
    }

    /// The successes while any fault of this kind was active.
    pub(crate) fn ok_during(&self, kind: Kind) -> Tally {
        let mut ok = Tally::default();
        let mut counted = &Tally::default();
        for fault in self.faults.iter().filter(|fault| fault.record.kind == kind) {
            let at_end = fault.ok_at_end.as_ref().unwrap_or(&self.ok);
            for (name, count) in fault.ok_during.iter() {
                ok.add([(name, count.min(at_end.of(name).saturating_sub(counted.of(name))))]);
            }
            if at_end.sum() > counted.sum() {
                counted = at_end;
            }
        }
        ok
    }
}

/// Numbers of waits for an event.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Waits {
    pub all: u64,
    pub timed_out: u64,
}

/// A fault that has started.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct InjectedFault {
    pub fault: Fault,
    pub record: FaultRecord,
    /// The nodes that it took down or isolated, if these are a minority.
    pub minority: Vec<u16>,
    /// Whether it was aimed at the leader, and there was one.
    pub found_leader: bool,
    /// Whether none of the nodes that the user has named was there to be hit.
    #[serde(default, skip_serializing_if = "crate::plan::is_default")]
    pub has_missed: bool,
    /// Successful operations until its start, during it, and until it was healed.
    pub ok_at_start: Tally,
    pub ok_during: Tally,
    pub ok_at_end: Option<Tally>,
    pub writes: WritesDuringFault,
    /// The time by which a system that survives the fault has accepted a write.
    pub write_due_ns: u64,
    /// The time until which it held its nodes. They may work again before it counts as healed.
    pub held_until_ns: u64,
    /// The length of the [`ClaimedOutage`] that still lasted then.
    #[serde(default)]
    pub open_gap_ns: u64,
    /// Whether some function has had no success since its start until then.
    #[serde(default, skip_serializing_if = "crate::plan::is_default")]
    pub lacks_function: bool,
}

/// The writes that were invoked after a fault took effect, and completed before it was healed.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct WritesDuringFault {
    /// When the first one succeeded.
    pub first_ok_ns: Option<u64>,
    /// Number of those that did not succeed.
    pub failed: u64,
}

impl InjectedFault {
    /// A fault that has just started.
    pub(crate) fn new(
        fault: Fault,
        mut record: FaultRecord,
        struck: Struck,
        ok: Tally,
    ) -> InjectedFault {
        let nodes = Vec::from_iter(struck.nodes.iter().copied().map(NodeId));
        let found_leader = struck.leader.is_some();
        record.affected_unit = fault.affected_units().join(" and ");
        record.struck = Some(struck);
        InjectedFault {
            minority: fault.blocked_minority(&nodes).iter().map(|node| node.0).collect(),
            found_leader,
            has_missed: nodes.is_empty(),
            ok_at_start: ok,
            ok_during: Tally::default(),
            ok_at_end: None,
            writes: WritesDuringFault::default(),
            write_due_ns: record.started,
            held_until_ns: record.started,
            open_gap_ns: 0,
            lacks_function: false,
            fault,
            record,
        }
    }

    /// Its nodes, and its latest effect.
    pub(crate) fn effect(&self) -> Option<(&[u16], &Effect)> {
        let struck = self.record.struck.as_ref()?;
        let phase = struck.phases.last()?;
        Some((phase.nodes.as_ref().unwrap_or(&struck.nodes), &phase.effect))
    }

    /// Whether it had an effect, or has at least ended its nodes.
    pub(crate) fn has_struck(&self) -> bool {
        self.record.affected > 0 || (self.fault.kind().idle == Idle::Lossless && !self.has_missed)
    }
}

impl RunRecord {
    /// The record of a run whose load did not start.
    pub(crate) fn of_failed_start(error: &Error, is_of_node: bool) -> RunRecord {
        let fatal_message = match error {
            Error::Cluster(error) => error.fatal_message(),
            error => error_in_tail(&error.to_string(), false),
        };
        let mut record = RunRecord::default();
        record.add_at_end(Fact::StartFailed {
            error: error.to_string(),
            is_of_node,
            fatal_message,
        });
        record
    }

    pub(crate) fn add_at_end(&mut self, fact: Fact) {
        self.events.push(Event { time_ns: self.ended_ns, fact });
    }

    pub(crate) fn facts(&self) -> impl Iterator<Item = &Fact> {
        self.events.iter().map(|event| &event.fact)
    }

    pub(crate) fn has(&self, fact: &Fact) -> bool {
        self.time_of(fact).is_some()
    }

    /// The time at which a fact was first recorded.
    pub(crate) fn time_of(&self, fact: &Fact) -> Option<u64> {
        self.events.iter().find(|event| event.fact == *fact).map(|event| event.time_ns)
    }

    /// The time at which a check of the user first failed.
    pub(crate) fn own_failure_ns(&self) -> Option<u64> {
        let failures = self.events.iter().filter(|event| {
            matches!(
                event.fact,
                Fact::AssertionFailed { .. }
                    | Fact::TestCommandFailed { .. }
                    | Fact::ExpectationFailed(_)
            )
        });
        failures.map(|event| event.time_ns).min()
    }

    /// The number of [`Fact::SupervisedExit`]s of each node that has any.
    pub(crate) fn supervised_exits(&self) -> BTreeMap<u16, u64> {
        let mut counts = BTreeMap::new();
        for fact in self.facts() {
            if let Fact::SupervisedExit { node, .. } = fact {
                *counts.entry(*node).or_default() += 1;
            }
        }
        counts
    }

    pub(crate) fn totals(&self) -> Totals {
        Totals { ok: self.ok.clone(), ..self.totals.clone() }
    }

    pub(crate) fn fault_records(&self) -> Vec<FaultRecord> {
        let with_successes = |injected: &InjectedFault| {
            let mut record = injected.record.clone();
            record.ok = injected.ok_during.clone();
            record
        };
        self.load.faults.iter().map(with_successes).collect()
    }

    /// The share of operations that succeeded.
    pub(crate) fn ok_fraction(&self) -> f64 {
        if self.totals.invoked == 0 {
            1.0
        } else {
            self.ok.sum() as f64 / self.totals.invoked as f64
        }
    }

    /// Whether mistakes of the client caused most of the indeterminate operations.
    pub(crate) fn has_client_lost_most(&self) -> bool {
        const LOST_MIN: u64 = 5;
        self.lost_by_clients >= LOST_MIN && 2 * self.lost_by_clients > self.totals.indeterminate
    }
}

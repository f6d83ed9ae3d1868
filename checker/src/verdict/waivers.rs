//! The table of waivers. A waiver weakens an accusation whose cause may not be the system. It rests
//! on a fact, and applies only from the time of that fact. No waiver applies to missing evidence.

use super::decide::Finding;
use super::record::{Event, Fact, RunRecord};
use super::rules::{
    COMMAND, CONGESTION_COLLAPSE, EXPECTATION, FINAL_READ_FAILED, FINAL_WRITE_FAILED, NO_FAILOVER,
    NODE_EXITED, NODE_SILENT, OUTAGE, REPLICA_BEHIND, Rule, UNAVAILABLE, VIOLATION, WRITES_STALLED,
};
use crate::exit_code::Verdict;

#[derive(Debug)]
pub(crate) struct Waiver {
    /// Its name in the manual and in `results.json`.
    pub name: &'static str,
    /// The rules whose findings it weakens; `None` for all that accuse the system.
    pub rules: Option<&'static [Rule]>,
    /// The verdict of such a finding; `None` if the system is allowed to behave so.
    pub verdict: Option<Verdict>,
    /// When it applies, in words.
    pub condition: &'static str,
    /// What the user should do to get a verdict on the system.
    pub remedy: &'static str,
    /// Further paragraphs for `checker explain`; may be empty.
    pub details: &'static str,
    /// Whether a fact starts the waiver for a finding, and whether one ends it.
    starts: fn(&Fact, &Finding) -> bool,
    ends: fn(&Fact, &Finding) -> bool,
}

/// The first one that applies to a finding is used.
pub(super) static ALL: [Waiver; 10] = [
    Waiver {
        name: "disk-failure",
        rules: Some(&[NODE_EXITED, NODE_SILENT, FINAL_READ_FAILED, FINAL_WRITE_FAILED]),
        verdict: None,
        condition: "the node's disk has failed, and the node has not yet overcome that",
        remedy: "none is needed: a node may stop when its disk fails",
        details: "",
        starts: |fact, finding| matches!(fact, Fact::DiskFailed { node, .. } if finding.node() == Some(*node)),
        ends: |fact, finding| matches!(fact, Fact::DiskRecovered { node } if finding.node() == Some(*node)),
    },
    // An interrupt skips the waits and the restarts that these demands rest on.
    Waiver {
        name: "interrupt",
        rules: Some(&[
            COMMAND,
            UNAVAILABLE,
            NODE_SILENT,
            WRITES_STALLED,
            NO_FAILOVER,
            CONGESTION_COLLAPSE,
            FINAL_READ_FAILED,
            FINAL_WRITE_FAILED,
            REPLICA_BEHIND,
        ]),
        verdict: Some(Verdict::Vacuous),
        condition: "Ctrl-C, or the end of `--for`, has ended the load",
        remedy: "let the run finish",
        details: "An interrupt leaves out the time and the restart that a system may need.",
        starts: |fact, _| matches!(fact, Fact::LoadInterrupted),
        ends: never,
    },
    Waiver {
        name: "unreliable-client",
        rules: Some(&[VIOLATION, REPLICA_BEHIND]),
        verdict: Some(Verdict::Vacuous),
        condition: "the client program was caught recording wrong results",
        remedy: "correct the client first",
        details: "The waiver applies from the start of that program, because its earlier mistakes may \
            have gone unnoticed.",
        starts: |fact, finding| {
            let rests_on_client =
                finding.rule == VIOLATION || matches!(finding.fact(), Some(Fact::ReplicaStale(_)));
            rests_on_client && *fact == Fact::ClientUnreliable
        },
        ends: never,
    },
    Waiver {
        name: "earlier-data",
        rules: None,
        verdict: Some(Verdict::Vacuous),
        condition: "the load read a value of an earlier run",
        remedy: "delete the old data, and let the nodes keep their files in their working directories",
        details: "",
        starts: |fact, _| matches!(fact, Fact::EarlierData),
        ends: never,
    },
    Waiver {
        name: "over-budget",
        rules: None,
        verdict: Some(Verdict::Unknown),
        condition: "a node has exceeded a budget",
        remedy: "raise that budget, and run again",
        details: "",
        starts: |fact, _| matches!(fact, Fact::BudgetExceeded { .. }),
        ends: never,
    },
    Waiver {
        name: "inexact-fault",
        rules: None,
        verdict: Some(Verdict::Unknown),
        condition: "a `power-loss` or `clock` fault ran on a machine without seccomp",
        remedy: "repeat the run on a machine with seccomp; `checker doctor` shows the obstacle",
        details: "",
        starts: |fact, _| matches!(fact, Fact::InexactFault { .. }),
        ends: never,
    },
    Waiver {
        name: "scheduler-limit",
        rules: None,
        verdict: Some(Verdict::Unknown),
        condition: "a deterministic run has reached a limit of the scheduler",
        remedy: "repeat the test in real time, with `checker run` and without --deterministic",
        details: "If the kernel has dropped TCP packets, the waiver applies to all later findings. \
            Other limits excuse only crashes, and expectations that depend on speed: a thread \
            spun or waited in real time, or a socket option had no effect.",
        starts: |fact, finding| match fact {
            Fact::PacketsDropped { .. } => true,
            // A delay cannot excuse a wrong result.
            Fact::SchedulerLimit { .. } => finding.depends_on_speed(),
            _ => false,
        },
        ends: never,
    },
    Waiver {
        name: "starved",
        rules: Some(&[
            EXPECTATION,
            NODE_SILENT,
            WRITES_STALLED,
            NO_FAILOVER,
            OUTAGE,
            CONGESTION_COLLAPSE,
            FINAL_READ_FAILED,
            FINAL_WRITE_FAILED,
            REPLICA_BEHIND,
        ]),
        verdict: Some(Verdict::Unknown),
        condition: "the machine was too busy with other work to run the node",
        remedy: "use a quieter machine, or --deterministic",
        details: "The waiver excuses neither a node with a spinning thread, nor a failed `expect no \
            writes` or `expect no reads`.",
        starts: |fact, finding| {
            finding.depends_on_speed()
                && matches!(fact, Fact::NodeStarved { node, .. } if finding.node() == *node)
        },
        ends: never,
    },
    Waiver {
        name: "failed-command",
        rules: None,
        verdict: Some(Verdict::Vacuous),
        condition: "the command of a fault of your own has failed",
        remedy: "correct the command of that fault",
        details: "The waiver applies from the start of that command.",
        starts: |fact, _| matches!(fact, Fact::CommandFailed { .. }),
        ends: never,
    },
    Waiver {
        name: "outside-fault",
        rules: Some(&[
            NODE_SILENT,
            WRITES_STALLED,
            OUTAGE,
            FINAL_READ_FAILED,
            FINAL_WRITE_FAILED,
            REPLICA_BEHIND,
        ]),
        verdict: Some(Verdict::Vacuous),
        condition: "the cluster is a running one, whose user may stop nodes at any time",
        remedy: "heal your faults before the load ends; if you caused none, read the logs of the \
            cluster",
        details: "",
        starts: |fact, _| matches!(fact, Fact::ClusterOfUser),
        ends: never,
    },
];

/// A waiver that was used, with the event on which it rests.
#[derive(Clone, Debug)]
pub(crate) struct UsedWaiver {
    pub waiver: &'static Waiver,
    pub basis: Event,
}

/// Returns the waiver that applies to a finding, if any.
pub(super) fn find(finding: &Finding, record: &RunRecord) -> Option<UsedWaiver> {
    if !finding.rule.verdict.is_accusation() {
        return None;
    }
    ALL.iter().find_map(|waiver| {
        let basis = waiver.basis(finding, record)?.clone();
        Some(UsedWaiver { waiver, basis })
    })
}

impl Waiver {
    /// The latest event that starts this waiver before a finding, unless the waiver has ended since.
    fn basis<'a>(&self, finding: &Finding, record: &'a RunRecord) -> Option<&'a Event> {
        if self.rules.is_some_and(|rules| !rules.contains(&finding.rule)) {
            return None;
        }
        let earlier = record.events.iter().filter(|event| event.time_ns <= finding.time_ns);
        let starts = earlier.filter(|event| (self.starts)(&event.fact, finding));
        let start = starts.max_by_key(|event| event.time_ns)?;

        let has_ended = record.events.iter().any(|event| {
            let is_between = start.time_ns < event.time_ns && event.time_ns < finding.time_ns;
            is_between && (self.ends)(&event.fact, finding)
        });
        (!has_ended).then_some(start)
    }
}

fn never(_: &Fact, _: &Finding) -> bool {
    false
}

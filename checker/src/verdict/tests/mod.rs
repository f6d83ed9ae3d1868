//! Tests of the verdict, on records that no run has produced.

use std::time::Duration;

use quorate_harness::faults::kinds::kill::POWER_LOSS;
use quorate_harness::faults::{Fault, FaultRequest};
use quorate_harness::load::{FaultRecord, Tally};

use super::record::{Event, Fact, FinalFailure, InjectedFault, LoadRecord, RunRecord};
use super::{HistoryVerdict, Outcome, decide};
use crate::commands::line::tests::plan_of;
use crate::exit_code::Verdict;
use crate::plan::{ClientKind, Coverage, Policy};
use crate::verdict::record::WritesDuringFault;

mod aims;
mod examples;
mod kinds;
mod manual;
mod properties;

pub(crate) use examples::facts;

const SECOND: u64 = 1_000_000_000;

/// Random numbers from `SEED`, or from a fixed seed.
pub(crate) fn seeded() -> fastrand::Rng {
    let seed = std::env::var("SEED").map_or(1, |seed| seed.parse().expect("SEED is a number"));
    eprintln!("SEED={seed}");
    fastrand::Rng::with_seed(seed)
}

/// The numbers of reads, writes and compare-and-sets.
pub(crate) fn tally(counts: [u64; 3]) -> Tally {
    let mut tally = Tally::default();
    tally.add(["read", "write", "cas"].into_iter().zip(counts));
    tally
}

pub(crate) fn fault(variant: &str, aim: &str) -> Fault {
    serde_json::from_value(serde_json::json!({ variant: aim })).expect("a fault")
}

fn request(text: &str) -> FaultRequest {
    text.parse().expect(text)
}

/// A fault of n1 with an effect, and with operations before, during and after it.
fn good(fault: Fault) -> InjectedFault {
    let mut record = FaultRecord::new(fault.kind(), fault.to_string(), 0);
    record.quorum_ns = SECOND;
    record.affected = 1;
    InjectedFault {
        has_missed: false,
        found_leader: fault.wants_leader(),
        fault,
        record,
        minority: vec![1],
        ok_at_start: tally([1; 3]),
        ok_during: tally([9; 3]),
        ok_at_end: Some(tally([10; 3])),
        writes: WritesDuringFault { first_ok_ns: Some(SECOND), failed: 9 },
        write_due_ns: 3 * SECOND,
        held_until_ns: 4 * SECOND,
        open_gap_ns: 0,
        lacks_function: false,
    }
}

pub(crate) fn changed(fault: Fault, change: impl FnOnce(&mut InjectedFault)) -> InjectedFault {
    let mut injected = good(fault);
    change(&mut injected);
    injected
}

/// The policy of a run of `checker run` with these options.
fn policy_of(options: &str) -> Policy {
    Policy::of(&plan_of(&format!("{options} --seed 1")))
}

/// The policy of three nodes that survive kills, with these requested faults.
pub(crate) fn policy(requests: &str) -> Policy {
    let mut policy = policy_of("--nemesis kill");
    let requests = requests.split(',').map(request);
    policy.load.requests = requests.map(|request| (request, request.kind != POWER_LOSS)).collect();
    policy.load.claims.clear();
    assert_eq!(policy.failover, Duration::ZERO);
    policy
}

fn load(faults: &[InjectedFault]) -> LoadRecord {
    let mut load =
        LoadRecord { ok: tally([20; 3]), faults: faults.to_vec(), ..LoadRecord::default() };
    load.availability.answered = 60;
    load.availability.overlapping = 30;
    load.availability.writes.served = 40;
    load
}

/// The record of a valid run of 100 s, and further facts with their times in seconds.
pub(crate) fn record(facts: &[(u64, Fact)]) -> RunRecord {
    let load = load(&[good(fault("kill", "leader"))]);
    let events =
        facts.iter().map(|(time_s, fact)| Event { time_ns: time_s * SECOND, fact: fact.clone() });
    let mut record = RunRecord {
        ended_ns: 100 * SECOND,
        ok: load.ok.clone(),
        load,
        events: events.collect(),
        ..RunRecord::default()
    };
    for node in 1..=3 {
        record.add_at_end(Fact::FinalReadsDone { node });
    }
    record.add_at_end(Fact::FinalWritesDone);
    record.add_at_end(Fact::ReplicasCompared);
    record
}

pub(crate) fn history(verdict: Verdict) -> HistoryVerdict {
    HistoryVerdict { verdict, violation_ns: None }
}

pub(crate) fn exited(node: u16) -> Fact {
    Fact::exit(quorate_client::wire::NodeId(node), Default::default(), Default::default())
}

pub(crate) fn disk_failed(node: u16) -> Fact {
    Fact::DiskFailed { node, cause: quorate_harness::faults::kinds::disk::ERROR }
}

fn failure(function: &str) -> FinalFailure {
    FinalFailure {
        function: function.to_string(),
        key: None,
        error: String::new(),
        is_client_mistake: false,
    }
}

/// The verdict of a run whose history is valid, and the rules of the findings that stand.
fn judged(policy: &Policy, record: &RunRecord) -> (Verdict, Vec<&'static str>) {
    let Outcome { verdict, findings, .. } = decide(policy, record, history(Verdict::Valid));
    let standing = findings.iter().filter(|finding| finding.verdict().is_some());
    (verdict, standing.map(|finding| finding.rule.name).collect())
}

/// What the rule for progress says about a load; `None` if it has doubts.
pub(crate) fn has_too_long_outage(
    policy: &crate::plan::Policy,
    load: &super::record::LoadRecord,
) -> Option<bool> {
    match super::coverage::too_long_outage(policy, load) {
        None => Some(false),
        Some((rule, _)) if rule == super::rules::OUTAGE_WITHOUT_FAILOVER => Some(true),
        Some(_) => None,
    }
}

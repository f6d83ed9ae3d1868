//! Properties of the verdict on random records. They restate the requirements, and share no code with
//! the rules.

use fastrand::Rng;

use super::*;
use crate::verdict::{Evidence, Finding};

const CASES: usize = 3_000;

/// Calls `check` with random runs. It returns whether the run was one that the property is about.
fn for_random_runs(mut check: impl FnMut(&Policy, RunRecord, HistoryVerdict, &mut Rng) -> bool) {
    let random = &mut seeded();
    let policy = policy("kill");

    let mut relevant = 0;
    for _ in 0..CASES {
        let verdict = match random.u8(..8) {
            0 => Verdict::Invalid,
            1 => Verdict::Unknown,
            _ => Verdict::Valid,
        };
        let history = HistoryVerdict { verdict, violation_ns: Some(random.u64(..100) * SECOND) };
        relevant += usize::from(check(&policy, random_record(random), history, random));
    }
    assert!(relevant > CASES / 30, "only {relevant} runs test the property");
}

/// A valid record with a few further facts, and perhaps without some of its evidence.
fn random_record(random: &mut Rng) -> RunRecord {
    let mut facts = Vec::new();
    for _ in 0..random.usize(..4) {
        let node = random.u16(1..=2);
        let fact = match random.u8(..3) {
            0 => disk_failed(node),
            1 => exited(node),
            _ => random.choice(examples::facts(node)).expect("a fact").0,
        };
        facts.push((random.u64(..100), fact));
    }

    let mut record = record(&facts);
    record.load.faults.push(changed(fault("kill", "one"), |kill| kill.minority = vec![2]));
    record.load.faults[1].ok_at_end = Some(tally([19; 3]));
    while random.bool() {
        let load = &mut record.load;
        let counts = tally([(); 3].map(|()| *random.choice(&[0, 2, 4, 20, 20]).expect("a count")));
        match random.u8(..9) {
            0 => load.ok = counts,
            1 => load.availability.overlapping = random.u64(..7),
            2 => load.unwritten_keys.push(3),
            3 => load.faults.iter_mut().for_each(|kill| kill.ok_during = counts.clone()),
            4 => load.faults.iter_mut().for_each(|kill| kill.ok_at_start = counts.clone()),
            5 => load.faults[random.usize(..2)].record.affected = 0,
            6 => load.faults[random.usize(..2)].writes.first_ok_ns = None,
            _ => record.events.retain(|_| random.u8(..5) > 0),
        }
    }
    record
}

fn has_minimum_coverage(record: &RunRecord) -> bool {
    let load = &record.load;
    let is_tested = |function: &&str| {
        load.ok.of(function) >= 5
            && load.faults.iter().map(|kill| kill.ok_during.of(function)).sum::<u64>() >= 5
            && load.faults.iter().any(|kill| kill.ok_at_start.of(function) > 0)
    };
    let has_effect_and_write =
        |kill: &InjectedFault| kill.record.affected > 0 && kill.writes.first_ok_ns.is_some();
    ["read", "write", "cas"].iter().all(is_tested)
        && load.availability.overlapping >= 5
        && load.unwritten_keys.is_empty()
        && load.faults.iter().all(has_effect_and_write)
        && (1..=3).all(|node| record.has(&Fact::FinalReadsDone { node }))
        && record.has(&Fact::FinalWritesDone)
        && record.has(&Fact::ReplicasCompared)
}

/// Adds the basis of some waiver.
fn add_doubt(record: &mut RunRecord, time_ns: u64, random: &mut Rng) {
    let doubts = [
        disk_failed(1),
        disk_failed(2),
        Fact::ClientUnreliable,
        Fact::ClusterOfUser,
        Fact::BudgetExceeded { what: String::new() },
        Fact::InexactFault { limit: String::new() },
        Fact::PacketsDropped { what: String::new() },
        Fact::SchedulerLimit { what: String::new() },
        Fact::CommandFailed { error: String::new() },
    ];
    let event = Event { time_ns, fact: random.choice(doubts).expect("a fact") };
    record.events.insert(random.usize(..=record.events.len()), event);
}

fn selected(
    outcome: &Outcome,
    is_wanted: impl Fn(&Finding) -> bool,
) -> Vec<(&'static str, Option<Verdict>)> {
    let findings = outcome.findings.iter().filter(|finding| is_wanted(finding));
    findings.map(|finding| (finding.rule.name, finding.verdict())).collect()
}

#[test]
fn valid_implies_the_minimum_coverage() {
    for_random_runs(|policy, record, history, _| {
        let is_valid = decide(policy, &record, history).verdict == Verdict::Valid;
        let may_be_valid = history.verdict == Verdict::Valid && has_minimum_coverage(&record);
        assert!(!is_valid || may_be_valid, "{record:#?}");
        is_valid
    });
}

#[test]
fn no_waiver_reaches_back_in_time() {
    for_random_runs(|policy, mut record, history, random| {
        let time_ns = random.u64(..100) * SECOND;
        let is_earlier = |finding: &Finding| finding.time_ns < time_ns;
        let before = selected(&decide(policy, &record, history), is_earlier);
        add_doubt(&mut record, time_ns, random);
        assert_eq!(selected(&decide(policy, &record, history), is_earlier), before, "{record:#?}");
        !before.is_empty()
    });
}

#[test]
fn no_waiver_replaces_missing_evidence() {
    for_random_runs(|policy, mut record, history, random| {
        let is_missing = |finding: &Finding| matches!(finding.evidence, Evidence::Missing(_));
        let before = selected(&decide(policy, &record, history), is_missing);
        add_doubt(&mut record, 0, random);
        let outcome = decide(policy, &record, history);
        assert_eq!(selected(&outcome, is_missing), before, "{record:#?}");
        assert_eq!(before.is_empty(), has_minimum_coverage(&record), "{record:#?}");
        assert!(before.is_empty() || outcome.verdict != Verdict::Valid, "{record:#?}");
        !before.is_empty() && outcome.findings.iter().any(|finding| finding.waiver.is_some())
    });
}

#[test]
#[ignore = "slow"]
fn stored_record_has_the_same_findings() {
    for_random_runs(|policy, record, history, _| {
        let stored = serde_json::to_string(&record).expect("JSON");
        let read: RunRecord = serde_json::from_str(&stored).expect("a record");
        let findings = selected(&decide(policy, &record, history), |_| true);
        assert_eq!(selected(&decide(policy, &read, history), |_| true), findings);
        !findings.is_empty()
    });
}

//! Tables of events for each kind of line and wait. `known_outages` has the seeded check of all of them together.

use quorate_client::wire::NodeId;
use quorate_harness::faults::Condition::{self, *};
use quorate_harness::nodes::Ballot;
use quorate_harness::service::{
    Attempt, Count, Demand, Event, Evidence, Function, Sender, Service,
};

use super::*;
use crate::commands::line::tests::plan_of;
use crate::plan::{Coverage, Policy, Probes};
use crate::verdict::observation::LineResult::{self, Failed, Held, Untested};

mod known_outages;
#[path = "../../../../harness/src/service/table.rs"]
pub(in crate::run) mod table;

use table::{MS, events_of, service_of, tries};

/// Three nodes of Quorate with two keys. They may have outages of 3 s.
fn policy() -> Policy {
    Policy::of(&plan_of("--nemesis kill --keys 2 --seed 1"))
}

/// Decides a line that starts at 1 s, during a fault that is healed at 40 s. `leader_at`: gets a time in milliseconds.
fn follow(
    policy: &Policy,
    condition: Condition,
    events: &str,
    leader_at: fn(u64) -> Option<(u16, u64)>,
) -> (LineResult, String) {
    let text = format!("0-1 write k0 k1 ok; 0-1 read k0 k1 ok; 1000 lost 1; {events}");
    let mut events = events_of(&text).into_iter().peekable();
    let mut service = Service::default();
    let mut lines = Lines::default();
    for now_ns in (990..=40_000).step_by(10).map(|ms| ms * MS) {
        while let Some((time_ns, event)) = events.next_if(|(time_ns, _)| *time_ns <= now_ns) {
            service.record(time_ns, event);
        }
        let leader = leader_at(now_ns / MS).map(|(node, term)| (NodeId(node), Ballot::Term(term)));
        let view = View { policy, key_at: &|place| place, leader, is_leader_hidden: false, now_ns };
        match now_ns / MS {
            990 => lines.note_leader(view.leader),
            1_000 => lines.start(2, condition, now_ns..now_ns, &mut service, now_ns),
            40_000 => drop(lines.end_watches(&service, &view)),
            _ => drop(lines.poll(true, &mut service, &view)),
        }
    }
    assert!(!lines.is_pending(), "{condition} has not ended");
    (lines.results[0].outcome, lines.results[0].measured())
}

/// Asserts the outcome of a line, and `words` of its measurement, for each row of events.
fn assert_line(policy: &Policy, condition: Condition, rows: &[(&str, LineResult, &str)]) {
    for &(events, outcome, words) in rows {
        let (found, measured) = follow(policy, condition, events, |_| None);
        assert_eq!(found, outcome, "{condition}: {events}: {measured}");
        assert!(measured.contains(words), "{condition}: {events}: {measured}");
    }
}

#[test]
fn line_with_within_needs_each_key_and_fails_only_on_evidence() {
    let both = "1200-1210 write k0 k1 ok";
    let k0_served = tries("write k0 ok", 1_050..9_000);
    let one_out = format!("{k0_served}; {}", tries("probe write k1 fail", 1_100..9_000));
    let all_out = tries("probe write k0 fail", 1_010..3_000);
    let later = format!("{both}; {}", tries("probe write k0 fail", 5_000..7_000));
    let writes = [
        (both, Held, "the first write succeeded after 0.210 s"),
        ("1200-1210 write k0 ok; 5000-5010 probe write k1 ok", Held, "after 0.210 s"),
        ("1010-1610 write k0 ok; 1700-2300 probe write k1 ok", Held, "after 0.610 s"),
        ("1200-1210 write k0 ok", Untested, "too few writes"),
        ("3000-3010 write k0 k1 ok", Untested, "no write was tried"),
        ("990-1100 write k0 k1 ok", Untested, "no write was tried"),
        ("1010-2500 write k0 k1 ok", Failed, "the first write succeeded after 1.500 s"),
        (&format!("{all_out}; 3000-3001 write k0 k1 ok"), Failed, "succeeded after 2.001 s"),
        (&all_out, Failed, "no new write succeeded in 4.0"),
        // Only the request may have been lost.
        ("1010-2010 probe write k0 fail; 2020-2021 write k0 k1 ok", Untested, "too few writes"),
        (&one_out, Failed, "no write of k1 succeeded for 4.0"),
        (&later, Failed, "or more, from 4.000 s after the line on"),
    ];
    assert_line(&policy(), WritesWithin { ms: 1_000 }, &writes);

    let reads = [
        (&*format!("{later}; 1200-1300 read k0 k1 ok"), Held, "first read"),
        (&format!("{both}; {}", tries("probe read k0 fail", 1_010..9_000)), Failed, "no new read"),
    ];
    assert_line(&policy(), ReadsWithin { ms: 1_000 }, &reads);
}

#[test]
fn only_client_must_fail_several_times_to_fail_a_line() {
    let policy = Policy::of(&plan_of("--nemesis kill --keys 2 --concurrency 1 --seed 1"));
    assert_eq!(policy.probes, Probes::ThroughOnlyClient);
    let within = WritesWithin { ms: 1_000 };
    let two_wrong_nodes =
        "1010-2010 probe write k0 fail; 2010-3010 probe write k0 fail; 3010-3020 write k0 k1 ok";
    let all_out = tries("probe write k0 fail", 1_010..9_000);
    assert_line(&policy, within, &[(two_wrong_nodes, Untested, "too few")]);
    assert_line(&policy, within, &[(&all_out, Failed, "no new write")]);

    let every = Every { function: Function::Writes, ms: 500, for_ms: 3_000 };
    let then_served = format!("{two_wrong_nodes}; {}", tries("write k0 ok", 3_100..4_000));
    assert_line(&policy, every, &[(&then_served, Untested, "too few")]);
}

#[test]
fn lines_with_a_duration_count_only_what_happens_in_it() {
    let every = Every { function: Function::Writes, ms: 1_000, for_ms: 5_000 };
    let gap = |until_ms| {
        format!(
            "1900-1901 write k0 k1 ok; {}; {until_ms}-{until_ms} write k0 k1 ok; 4000-4001 write ok; 5000-5001 write ok",
            tries("probe write k0 fail", 2_000..until_ms)
        )
    };
    let gaps = [
        (&*gap(2_900), Held, "without a longer outage"),
        (&gap(3_500), Failed, "no write succeeded for 1.500 s, from 1.000 s after"),
        (&tries("write k0 ok", 1_100..6_000), Untested, "too few"),
        (&tries("write k0 k1 ok", 3_000..6_000), Untested, "too few"),
    ];
    assert_line(&policy(), every, &gaps);

    let writes = [
        ("990-1100 write ok; 1200-1300 write fail; 1900-2100 write ok", Held, "0 of 2 writes"),
        ("1200-1300 write ok", Failed, "1 write succeeded, the first after 0.300 s"),
        ("1200-1300 write mismatch", Untested, "no write was tried"),
    ];
    assert_line(&policy(), NoWrites { ms: 1_000 }, &writes);

    let reads = [
        ("1100-1101 write ok; 1200-1300 probe read fail", Held, "0 of 1 read"),
        ("1200-1300 read ok", Failed, "1 read succeeded"),
    ];
    assert_line(&policy(), NoReads { ms: 1_000 }, &reads);

    let counts = [
        ("1100-1101 write ok; 9000-9001 write ok", Held, "2 writes succeeded in 8.0"),
        ("1100-1101 write ok", Untested, "1 write succeeded in 30."),
    ];
    assert_line(&policy(), Writes { count: 2 }, &counts);
}

#[test]
fn lines_about_the_leader_compare_nodes_and_terms() {
    let same = SameLeader { ms: 1_000 };
    let new = NewLeaderWithin { ms: 1_000 };
    let stays: fn(u64) -> Option<(u16, u64)> = |_| Some((1, 1));
    let early = |ms| Some(if ms < 1_500 { (1, 1) } else { (2, 2) });
    let late = |ms| Some(if ms < 2_500 { (1, 1) } else { (2, 2) });
    for (condition, leader_at, outcome, words) in [
        (same, stays, Held, "n1 kept the lead"),
        (same, early, Failed, "n2 replaced n1"),
        (same, |ms| Some((1, ms / 1_500)), Failed, "n1 needed a new election"),
        (same, |_| None, Failed, "no node led"),
        (new, stays, Failed, "no node replaced n1 within 1.000 s"),
        (new, |ms| (ms > 1_000).then_some((1, 1)), Untested, "no leader was known before"),
        (new, early, Held, "n2 replaced n1 after 0.500 s"),
        (new, late, Failed, "n2 replaced n1 after 1.500 s"),
        (new, |ms| Some((1, 1 + ms / 1_500)), Held, "n1 was elected again"),
        (new, |ms| Some(if ms < 1_500 { (1, 2) } else { (2, 1) }), Failed, "no node replaced n1"),
        (new, |ms| (ms < 1_000).then_some((1, 1)), Failed, "n1 lost the lead, and no node took it"),
    ] {
        let (found, measured) = follow(&policy(), condition, "1200-1201 write ok", leader_at);
        assert_eq!(found, outcome, "{condition}: {words}: {measured}");
        assert!(measured.contains(words), "{condition}: {words}: {measured}");
    }
}

#[test]
fn probes_need_a_claim_a_written_fault_or_a_line() {
    let run = policy();
    let mut written = policy();
    written.coverage = Coverage::Written { faults: vec![1], conditions: Vec::new() };
    let seed = Policy { coverage: Coverage::Shared, ..policy() };
    let unclaimed = ActiveFaults { count: 1, changed_ns: 5 * MS, ..ActiveFaults::default() };
    let claimed = ActiveFaults { are_claimed: true, ..unclaimed };
    let healed = ActiveFaults { count: 0, ..unclaimed };
    let earlier = Some(Demand::default());
    for (policy, faults, before, expected) in [
        (&run, claimed, None, Some((5, true))),
        (&run, unclaimed, earlier, None),
        (&written, unclaimed, None, Some((5, true))),
        (&run, healed, earlier, Some((5, false))),
        (&run, healed, None, None),
        (&seed, claimed, None, Some((1_005, true))),
        (&seed, ActiveFaults { await_progress: true, ..claimed }, None, Some((5, true))),
    ] {
        let found = demand(policy, faults, None, before, 5 * MS);
        let found = found.map(|demand| (demand.since_ns / MS, demand.age_ns_max.is_some()));
        assert_eq!(found, expected, "{faults:?}");
    }
}

#[test]
fn progress_stalls_after_the_recovery_timeout_unless_a_node_was_restarted() {
    let reads = tries("probe read k1 fail", 1_000..32_000);
    let served = tries("read k0 ok", 0..32_000);
    let service = service_of(&format!("0-1 write ok; 1000 lost 1; {served}; {reads}"));
    let deadlines =
        |restarted_ns| Deadlines { timeout_ns: 30_000 * MS, restarted_ns, now_ns: 32_000 * MS };
    let outage = stalled_progress(&policy(), &service, deadlines(0)).expect("k1 is out");
    assert_eq!((outage.function, outage.keys), (Function::Reads, Some(vec![1])));
    assert_eq!(stalled_progress(&policy(), &service, deadlines(5_000 * MS)), None);
}

#[test]
fn fault_awaits_a_second_of_service_on_all_keys() {
    let one_out = tries("probe write k1 fail", 1_200..4_000);
    for (events, now_ms, expected) in [
        ("1100-1101 write k0 ok", 2_000, false),
        ("1100-1101 write k0 ok", 2_200, true),
        (&format!("1100-1101 write k0 ok; {one_out}; 3900-3901 write k0 ok"), 4_000, false),
        (&format!("1100-1101 write k0 ok; {one_out}; 4000-4001 write k1 ok"), 4_900, false),
        (&format!("1100-1101 write k0 ok; {one_out}; 4000-4001 write k1 ok"), 5_100, true),
    ] {
        let service = service_of(&format!("0-1 write ok; 1000 lost 1; {events}"));
        let writes = Count { first_ok_ns: Some(1_100 * MS..1_101 * MS), ..Default::default() };
        assert_eq!(has_progress(&policy(), &service, &writes, now_ms * MS), expected, "{now_ms}");
    }
}

#[test]
fn load_shows_a_stall_only_by_three_failures_since_the_heal() {
    let mut availability = quorate_harness::load::Availability::default();
    availability.writes.served = 3;
    for (until_ms, expected) in [(2_300, false), (2_500, true)] {
        let failures = tries("write fail", 1_000..until_ms);
        let service = service_of(&format!("0-1 write ok; 1000 fault; 1900 heal; {failures}"));
        let parts = failing_parts(&policy(), &availability, None, &service, 3_000 * MS);
        assert_eq!(Vec::from_iter(parts.into_iter().map(|(_, is_shown)| is_shown)), [expected]);
    }
}

#[test]
fn slow_command_hides_no_outage_from_the_line_after_it() {
    let policy = &Policy { has_outside_faults: true, ..policy() };
    let failures = tries("probe write fail", 1_000..4_000);
    let events = format!("0-1 write ok; 900 fault; {failures}; 4000-4001 write ok");
    for (limit_ms, expected) in [(1_000, LineResult::Untested), (5_000, LineResult::Held)] {
        let service = &mut service_of(&events);
        let leader = |node, round| Some((NodeId(node), Ballot::Term(round)));
        let mut lines = Lines::default();
        lines.note_leader(leader(1, 1));
        let now_ns = 9_000 * MS;
        lines.start(
            2,
            Condition::NewLeaderWithin { ms: limit_ms },
            900 * MS..now_ns,
            service,
            now_ns,
        );
        let view = View {
            policy,
            key_at: &|place| place,
            leader: leader(2, 2),
            is_leader_hidden: false,
            now_ns,
        };
        assert_eq!(lines.poll(true, service, &view).expect("it is decided").outcome, expected);
    }
}

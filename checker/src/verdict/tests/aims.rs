//! Writes during each aim of a fault, and the nodes that must serve.

use quorate_harness::load::Availability;
use quorate_harness::nodes::subject::Serving;
use quorate_harness::service::ClaimedOutage;

use super::*;
use crate::plan::ProgressClaim;
use crate::verdict::coverage::{Extension, load_gaps};

fn without_writes(aim: &str) -> InjectedFault {
    changed(fault("kill", aim), |kill| kill.writes.first_ok_ns = None)
}

fn extensions(policy: &Policy, faults: &[InjectedFault]) -> Vec<Extension> {
    load_gaps(policy, &load(faults)).into_iter().map(|gap| gap.extension).collect()
}

fn test_of(aim: &str, node: Option<u16>) -> Extension {
    Extension::TestAim(ProgressClaim { request: request(aim), node })
}

#[test]
fn kill_of_a_follower_does_not_make_up_for_that_of_the_leader() {
    let mut faults = vec![without_writes("leader"), good(fault("kill", "one"))];
    assert_eq!(extensions(&policy("kill"), &faults), [test_of("kill:leader", None)]);
    faults.push(good(fault("kill", "leader")));
    assert_eq!(extensions(&policy("kill"), &faults), []);
}

#[test]
fn kill_of_one_node_does_not_make_up_for_that_of_another() {
    let faults =
        [without_writes("one"), changed(fault("kill", "one"), |kill| kill.minority = vec![2])];
    assert_eq!(extensions(&policy("kill"), &faults), [test_of("kill:one", Some(1))]);
}

#[test]
fn early_write_or_one_after_the_restart_does_not_count() {
    let early = changed(fault("kill", "leader"), |kill| kill.open_gap_ns = SECOND);
    let restarted = changed(fault("kill", "leader"), |kill| kill.held_until_ns = SECOND - 1);
    assert_eq!(extensions(&policy("kill"), &[good(early.fault.clone()), early.clone()]).len(), 1);
    for kill in [early, restarted] {
        assert_eq!(extensions(&policy("kill"), &[kill]).len(), 1);
    }
}

#[test]
fn gap_is_too_long_in_a_run_a_schedule_and_a_seed_alike() {
    let mut policies = [(); 3].map(|()| policy("kill"));
    policies[1].coverage = Coverage::Written { faults: vec![7], conditions: Vec::new() };
    policies[2].coverage = Coverage::Shared;
    for (length_s, proven_s, ends_with_success, recovery_ns, expected) in [
        (3, 3, true, 0, [0, 0, 0]),
        (20, 20, true, 0, [3, 3, 3]),
        (29, 29, false, 0, [3, 3, 3]),
        (9, 0, true, 0, [3, 3, 3]),
        (9, 0, false, 0, [3, 3, 3]),
        (3, 0, false, 0, [0, 3, 0]),
        (5, 5, true, 3 * SECOND, [3, 0, 0]),
        (9, 9, true, 3 * SECOND, [3, 3, 3]),
    ] {
        let time_ns = 0..length_s * SECOND;
        let proven_ns = proven_s * SECOND;
        let gap = ClaimedOutage {
            time_ns,
            proven_ns,
            ends_with_success,
            recovery_ns,
            lost_nodes: vec![1],
            ..ClaimedOutage::default()
        };
        let mut run = record(&[]);
        run.load.claimed_outages.push(gap.clone());
        let codes = policies.each_ref().map(|policy| judged(policy, &run).0.code());
        assert_eq!(codes, expected, "{gap:?}");

        // A stated failover turns each outage that is proven into a failure.
        for (policy, code) in policies.iter().zip(expected) {
            let stated = Policy { states_failover: true, ..policy.clone() };
            let is_proven = proven_ns > 3 * SECOND + recovery_ns;
            let (verdict, rules) = judged(&stated, &run);
            assert_eq!(verdict.code(), if is_proven { 4 } else { code }, "{gap:?}");
            assert_eq!(rules.contains(&"long-outage"), is_proven, "{gap:?}");
        }

        run.add_at_end(Fact::ProgressStalled { outage: gap, error: String::new() });
        assert_eq!(judged(&policies[0], &run).1[0], "no-failover");
        run.add_at_end(Fact::NodeStarved { node: None, what: String::new() });
        assert_eq!(judged(&policies[0], &run).0, Verdict::Unknown);
    }
    assert_eq!(extensions(&policies[1], &[]), [Extension::None], "the line has not run");
}

#[test]
fn system_claims_only_the_faults_that_leave_it_a_quorum_and_a_node_for_clients() {
    for (options, aim, is_claimed) in [
        ("--nemesis kill", "kill:leader", true),
        ("--nemesis kill", "kill:all", false),
        ("--nemesis kill --nodes 2", "kill:one", false),
        ("--nemesis partition", "partition:minority", true),
        ("--nemesis partition", "partition:one-way-in", false),
        ("--nemesis power-loss", "power-loss:leader", true),
        ("--nemesis disk-full", "disk-full:leader", false),
        ("--nemesis delay --nodes 1", "delay:all", true),
    ] {
        assert_eq!(policy_of(options).load.survivable.contains(&request(aim)), is_claimed, "{aim}");
    }
    let behind_gateway = Policy { client_nodes: vec![1], ..policy("kill") };
    assert_eq!(extensions(&behind_gateway, &[without_writes("leader")]), []);
}

#[test]
fn node_must_serve_unless_the_design_has_it_refuse() {
    for (serving, served, failed_before_faults, served_beside_others, expected) in [
        (Serving::EveryNode, 9, true, false, true),
        (Serving::EveryNode, 0, false, false, true),
        (Serving::EveryNode, 0, true, false, false),
        (Serving::OnlyLeader, 9, false, true, false),
        (Serving::Unknown, 9, false, false, false),
        (Serving::Unknown, 9, false, true, true),
    ] {
        let mut availability = Availability::default();
        let service = availability.nodes.entry(2).or_default();
        service.served = served;
        service.failed_before_faults = failed_before_faults;
        service.served_beside_others = served_beside_others;
        let policy = Policy { serving, ..policy("kill") };
        assert_eq!(policy.must_serve(2, &availability), expected, "{serving:?} {availability:?}");
    }
}

#[test]
fn each_node_is_killed_if_the_leader_is_unknown() {
    let mut policy = policy("kill");
    policy.load = policy_of("../scripts/calibration/quorum-unnamed.toml --nemesis kill").load;
    let kills =
        [1, 2, 3].map(|node| changed(fault("kill", "one"), |kill| kill.minority = vec![node]));
    assert_eq!(extensions(&policy, &kills[..2]), [test_of("kill:one", Some(3))]);
    assert_eq!(extensions(&policy, &kills), []);
}

//! Writes during each aim of a fault, and the nodes that must serve.

use super::*;
use crate::load::Availability;
use crate::nodes::subject::Serving;
use crate::verdict::coverage::{Remedy, load_gaps};

fn without_writes(aim: &str) -> InjectedFault {
    changed(fault("kill", aim), |kill| kill.writes.first_ok_ns = None)
}

fn remedies(policy: &Policy, faults: &[InjectedFault]) -> Vec<Remedy> {
    load_gaps(policy, &load(faults)).into_iter().map(|gap| gap.remedy).collect()
}

#[test]
fn kill_of_a_follower_does_not_make_up_for_that_of_the_leader() {
    let mut faults = vec![without_writes("leader"), good(fault("kill", "one"))];
    assert_eq!(remedies(&policy("kill"), &faults), [Remedy::TestAim(request("kill:leader"), None)]);
    faults.push(good(fault("kill", "leader")));
    assert_eq!(remedies(&policy("kill"), &faults), []);
}

#[test]
fn kill_of_one_node_does_not_make_up_for_that_of_another() {
    let faults =
        [without_writes("one"), changed(fault("kill", "one"), |kill| kill.minority = vec![2])];
    assert_eq!(remedies(&policy("kill"), &faults), [Remedy::TestAim(request("kill:one"), Some(1))]);
}

#[test]
fn write_after_the_failover_time_or_after_the_restart_does_not_count() {
    let late = changed(fault("kill", "leader"), |kill| kill.write_due_ns = SECOND - 1);
    let restarted = changed(fault("kill", "leader"), |kill| kill.held_until_ns = SECOND - 1);
    for kill in [late, restarted] {
        assert_eq!(remedies(&policy("kill"), &[kill]).len(), 1);
    }
}

#[test]
fn only_a_long_fault_without_any_write_shows_that_there_is_no_failover() {
    for (quorum_s, first_ok_ns, expected) in [
        (29, None, (Verdict::Vacuous, "aim-untested")),
        (31, Some(20 * SECOND), (Verdict::Vacuous, "aim-untested")),
        (31, None, (Verdict::Crashed, "no-failover")),
    ] {
        let kill = changed(fault("kill", "leader"), |kill| {
            kill.record.quorum_ns = quorum_s * SECOND;
            kill.held_until_ns = quorum_s * SECOND;
            kill.writes.first_ok_ns = first_ok_ns;
        });
        let (verdict, rules) =
            judged(&policy("kill"), &RunRecord { load: load(&[kill]), ..record(&[]) });
        assert_eq!((verdict, rules[0]), expected);
    }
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
    assert_eq!(remedies(&behind_gateway, &[without_writes("leader")]), []);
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
    policy.load.finds_leader = false;
    let kills =
        [1, 2, 3].map(|node| changed(fault("kill", "one"), |kill| kill.minority = vec![node]));
    assert_eq!(remedies(&policy, &kills[..2]), [Remedy::TestAim(request("kill:one"), Some(3))]);
    assert_eq!(remedies(&policy, &kills), []);
}

#[test]
fn written_fault_needs_a_write_only_if_it_leaves_time_for_one() {
    let mut policy = policy("kill");
    policy.load.written_lines = Some(vec![7]);
    let mut kill = without_writes("leader");
    kill.record.quorum_ns = kill.write_due_ns - kill.record.started;
    kill.record.healed = Some(kill.write_due_ns + 1);
    let gaps = load_gaps(&policy, &load(std::slice::from_ref(&kill)));
    assert!(gaps.len() == 1 && gaps[0].reason.starts_with("line 7 left a majority"), "{gaps:?}");

    let mut brief = good(fault("pause", "all"));
    brief.record.healed = Some(kill.record.started + 1);
    assert_eq!(remedies(&policy, &[kill.clone(), brief.clone()]), [Remedy::None]);
    brief.record.healed = Some(kill.record.started + 2);
    assert_eq!(remedies(&policy, &[kill.clone(), brief]), []);

    kill.record.quorum_ns -= 1;
    assert_eq!(remedies(&policy, &[kill]), []);
    assert_eq!(remedies(&policy, &[]), [Remedy::None], "the line has not run");
}

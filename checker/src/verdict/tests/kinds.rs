//! The coverage of each kind of fault.

use quorate_harness::faults::Kind;
use quorate_harness::faults::kinds::disk;

use super::*;
use crate::verdict::coverage::{Extension, load_gaps};

const IDLE_MAX: usize = 3;

fn idle(fault: Fault) -> InjectedFault {
    changed(fault, |injected| injected.record.affected = 0)
}

fn hit(variant: &str, aim: &str) -> InjectedFault {
    good(fault(variant, aim))
}

fn missed(variant: &str, aim: &str) -> InjectedFault {
    idle(fault(variant, aim))
}

/// The policy of a run that has this kind only through `all`.
fn unnamed(kind: Kind) -> Policy {
    let mut policy = policy(kind.name);
    policy.load.unnamed = vec![kind];
    policy
}

fn gaps(policy: &Policy, faults: &[InjectedFault]) -> Vec<(String, Extension)> {
    load_gaps(policy, &load(faults)).into_iter().map(|gap| (gap.reason, gap.extension)).collect()
}

#[track_caller]
fn assert_gap(requests: &str, faults: &[InjectedFault], reason: &str, extension: Extension) {
    assert_eq!(gaps(&policy(requests), faults), [(reason.to_string(), extension)]);
}

#[test]
fn every_requested_kind_and_aim_must_happen() {
    assert_eq!(gaps(&policy("kill,pause:one"), &[hit("kill", "leader"), hit("pause", "one")]), []);
    let inject = |text| Extension::Inject(request(text));
    assert_gap("kill,pause", &[hit("pause", "one")], "no kill fault was injected", inject("kill"));
    let reason = "no power-loss:all fault was injected";
    assert_gap("power-loss:all", &[hit("power-loss", "one")], reason, inject("power-loss:all"));
    let blind = changed(fault("kill", "leader"), |one| one.found_leader = false);
    assert_gap("kill:leader", &[blind], "no kill:leader fault was injected", inject("kill:leader"));
    let mut empty = policy("kill");
    empty.load.requests.clear();
    assert_eq!(gaps(&empty, &[])[0].1, Extension::None);
}

#[test]
fn operations_must_succeed_before_during_and_after_a_fault() {
    let early = changed(fault("kill", "one"), |one| one.ok_at_start = tally([1, 1, 0]));
    let reason = "no cas operation succeeded just before the kill faults";
    assert_gap("kill", &[early], reason, Extension::Inject(request("kill")));
    let late = changed(fault("kill", "one"), |one| one.ok_at_end = Some(tally([10, 20, 10])));
    assert_gap(
        "kill",
        &[late],
        "no write operation succeeded after the kill faults",
        Extension::Wait,
    );
    let stalls =
        |one: &mut InjectedFault| (one.ok_during, one.record.quorum_ns) = (tally([9, 1, 9]), 0);
    let ring = changed(fault("partition", "majorities-ring"), stalls);
    let reason = "only 1 write operation succeeded during partition faults";
    assert_gap("partition", &[ring], reason, Extension::InjectLong(request("partition")));
    assert_eq!(gaps(&policy("power-loss"), &[changed(fault("power-loss", "all"), stalls)]), []);
    let with_quorum = changed(fault("power-loss", "one"), |one| one.ok_during = tally([9, 0, 9]));
    let reason = "only 0 write operations succeeded during power-loss faults";
    assert_gap("power-loss", &[with_quorum], reason, Extension::InjectLong(request("power-loss")));
}

#[test]
fn fault_of_a_system_that_has_not_recovered_does_not_count() {
    let kill = changed(fault("kill", "one"), |kill| kill.record.healed = Some(SECOND));
    let pause_after = |counts| {
        changed(fault("pause", "one"), |pause| {
            pause.record.started = 2 * SECOND;
            pause.ok_at_start = tally(counts);
        })
    };
    let reason = "no read operation succeeded just before the pause faults";
    let faults = [kill.clone(), pause_after([10; 3])];
    assert_gap("kill,pause", &faults, reason, Extension::Inject(request("pause")));
    assert_eq!(gaps(&policy("kill,pause"), &[kill, pause_after([11; 3])]), []);
}

#[test]
fn shortage_of_the_whole_run_explains_the_others() {
    let faults = vec![changed(fault("kill", "one"), |one| one.ok_during = Tally::default())];
    let gaps = load_gaps(&policy("kill"), &LoadRecord { ok: tally([20, 20, 4]), ..load(&faults) });
    let reasons: Vec<&str> = gaps.iter().map(|gap| gap.reason.as_str()).collect();
    assert_eq!(reasons, ["only 4 cas operations succeeded during the load"]);
}

#[test]
fn fault_without_effect_must_be_repeated_with_one() {
    let (reason, repeat) =
        ("a fault had no effect: kill one", Extension::Repeat(fault("kill", "one")));
    assert_gap("kill", &[hit("kill", "leader"), missed("kill", "one")], reason, repeat.clone());
    assert_gap("kill", &[missed("kill", "one"), missed("kill", "one")], reason, repeat);
    assert_eq!(gaps(&policy("kill"), &[missed("kill", "one"), hit("kill", "one")]), []);
    let losses = [hit("power-loss", "all"), missed("power-loss", "one")];
    assert_eq!(gaps(&policy("power-loss"), &losses), []);
    assert_eq!(gaps(&policy("power-loss"), &[missed("power-loss", "one")]).len(), 1);
}

#[test]
fn leader_is_hit_only_by_a_fault_that_has_an_effect() {
    let reason = "no fault affected a leader, although some were aimed at it";
    let skipped = [hit("replace", "one"), missed("replace", "leader")];
    assert_gap("member", &skipped, reason, Extension::Repeat(fault("replace", "leader")));
    let losses = [hit("power-loss", "one"), missed("power-loss", "leader")];
    assert_eq!(gaps(&policy("power-loss"), &losses), []);
}

#[test]
fn only_all_leaves_out_slow_disks_that_no_node_syncs() {
    let slow = serde_json::from_str(r#"{"disk":{"fault":"slow","target":"all"}}"#);
    let slow = vec![idle(slow.expect("a fault")); IDLE_MAX];
    let all = unnamed(disk::SLOW);
    assert_eq!(gaps(&all, &[&slow[..], &[hit("kill", "one")]].concat()), []);
    let reason = String::from("no fault had an effect during the load");
    assert_eq!(gaps(&all, &slow), [(reason, Extension::None)]);
    for (policy, slow) in [(&all, &slow[1..]), (&policy("disk-slow"), &slow[..])] {
        assert_eq!(gaps(policy, &[slow, &[hit("kill", "one")]].concat()).len(), 1);
    }
}

#[test]
fn all_is_content_with_a_full_disk_that_nodes_seldom_meet() {
    let full = |target| {
        let fault = serde_json::json!({"disk": {"fault": "full", "target": target}});
        serde_json::from_value(fault).expect("a fault")
    };
    let faults = [vec![good(full("leader"))], vec![idle(full("all")); IDLE_MAX]].concat();
    let all = unnamed(disk::FULL);
    assert_eq!(gaps(&all, &faults), []);
    assert_eq!(gaps(&all, &faults[..IDLE_MAX]).len(), 1);
    assert_eq!(gaps(&policy("disk-full"), &faults).len(), 1);
}

#[test]
fn rare_reset_is_repeated_as_a_frequent_one() {
    let reset = |reset: u16| -> Fault {
        let links =
            serde_json::json!({"kind": "reset", "target": "all", "weather": {"reset": reset}});
        serde_json::from_value(serde_json::json!({"weather": links})).expect("a fault")
    };
    let extensions = |faults: &[InjectedFault]| {
        Vec::from_iter(gaps(&policy("reset"), faults).into_iter().map(|(_, extension)| extension))
    };
    let frequent = reset(2).repetition();
    assert_eq!(serde_json::json!(frequent)["weather"]["weather"]["reset"], 50);
    let repeat = [Extension::Repeat(frequent.clone())];
    assert_eq!(extensions(&[idle(reset(2))]), repeat);
    assert_eq!(extensions(&[idle(reset(2)), idle(frequent.clone())]), repeat);
    assert_eq!(extensions(&[idle(reset(2)), good(frequent)]), []);
}

#[test]
fn power_loss_may_lose_nothing_only_if_the_data_is_on_the_disks() {
    let mut policy = policy("power-loss");
    policy.load.may_lose_nothing = true;
    let mut load = load(&[changed(fault("power-loss", "all"), |loss| loss.record.affected = 0)]);
    assert!(load_gaps(&policy, &load).is_empty());

    load.are_disks_unused = true;
    let gaps = load_gaps(&policy, &load);
    assert!(gaps[0].reason.contains("no running node has written"), "{}", gaps[0].reason);
}

#[test]
fn slow_load_waits_for_its_unwritten_keys() {
    let mut load = load(&[hit("kill", "one")]);
    load.availability.writes.served = 9;
    load.unwritten_keys = (0..11).collect();
    let gaps = load_gaps(&policy("kill"), &load);
    assert_eq!(Vec::from_iter(gaps.into_iter().map(|gap| gap.extension)), [Extension::Wait]);
}

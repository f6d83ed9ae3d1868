use std::collections::BTreeMap;

use quorate_client::wire::NodeId;

use super::*;
use crate::faults::kinds::ALL;
use crate::faults::{Clock, Options};

fn parse(text: &str) -> Result<WrittenSchedule, LineError> {
    let kinds = ALL.iter().map(|kind| (kind.name.to_string(), *kind));
    WrittenSchedule::parse(&text.replace('/', "\n"), &kinds.collect(), &Default::default())
}

fn schedule(text: &str, seed: u64) -> (Schedule, u64) {
    let options = Options {
        kinds: ALL.to_vec(),
        interval_ms: 1,
        time_limit_ms: 0,
        nodes: [1, 2, 3].map(NodeId).to_vec(),
        sees_votes: true,
        finds_leader: true,
        clock: Clock::Monotonic,
    };
    let script = Script { options, seed, failover_ms: 0, durations_ms: BTreeMap::new() };
    parse(text).expect("valid").steps(&script)
}

fn times(text: &str) -> String {
    let (schedule, load_ms) = schedule(text, 1);
    let steps = schedule.steps.iter().map(|step| {
        format!("{} {}..{}, ", step.fault, step.at_ms - MARGIN_MS, step.heal_ms - MARGIN_MS)
    });
    format!("{}end {}", String::from_iter(steps), load_ms - MARGIN_MS)
}

#[test]
fn only_waits_let_time_pass() {
    for (text, expected) in [
        (
            "kill leader/wait 2s/partition n2/wait 3s/heal",
            "kill leader 0..5000, partition n2 2000..5000, end 6000",
        ),
        ("kill n1 for 2s/pause n2 for 1s/wait 9s", "kill n1 0..2000, pause n2 0..1000, end 9000"),
        (
            "kill n1/pause n2/wait 1/heal n1/wait 1/heal pause",
            "kill n1 0..1000, pause n2 0..2000, end 3000",
        ),
        (
            "kill n1/kill n2/wait 1/heal kill n2/wait 1",
            "kill n1 0..2000, kill n2 0..1000, end 3000",
        ),
        ("kill n1/heal/kill n1/heal all", "kill n1 0..1, kill n1 1..2, end 1002"),
        ("kill n1 for 9s/wait 1s/heal", "kill n1 0..1000, end 2000"),
        ("pause/wait 1s/kill follower", "pause one 0..4000, kill follower 1000..4000, end 5000"),
        ("restart-all/wait 5s/heal", "restart-all 0..1000, end 5000"),
    ] {
        assert_eq!(times(text), expected, "{text}");
    }
}

#[test]
fn spelling_changes_nothing() {
    let plain = times("partition n1 n2 | n3/wait 2s/heal");
    for text in [
        "\u{feff}# a comment\r/\r/ PARTITION\tN2,n1|n3  # here\r/Wait 2 S\r/HEAL n2 n1 | n3\r/",
        "nodes 3/partition:n1 n2 from n3 for 2000ms",
    ] {
        assert_eq!(times(text), plain, "{text}");
    }
}

#[test]
fn every_kind_is_plain_and_survives_storage() {
    for seed in 0..20 {
        for kind in ALL {
            for aim in ["", "leader", "n2", "follower"] {
                let aim = if kind.name == "restart-all" { "" } else { aim };
                let (schedule, _) = schedule(&format!("{kind} {aim}"), seed);
                let text = schedule.steps[0].fault.to_string();
                assert!(text.starts_with(format!("{kind} {aim}").trim()), "{text}");
                assert!(!text.contains("cut off") && !text.contains("voters"), "{text}");
                let stored = serde_json::to_value(&schedule).expect("JSON");
                assert_eq!(serde_json::from_value::<Schedule>(stored).expect("readable"), schedule);
            }
        }
    }
}

#[test]
fn each_mistake_has_its_line_and_its_remedy() {
    let many = "kill n1/".repeat(1_001);
    let long = "x".repeat(301);
    for (text, line, words) in [
        ("", 1, "add a line"),
        ("# first/wait 1s/kil n1", 3, "expected wait, heal or a fault"),
        ("kill n1/sleep 2", 2, "wait 2s"),
        ("kill n1/wait", 2, "such as 2s"),
        ("kill n1/wait -1s", 2, "such as 2s"),
        ("kill n1 for", 1, "such as 2s"),
        ("kill n1 2s", 1, "for 2s"),
        ("kill boss", 1, "a node such as n2"),
        ("kill n1 n1", 1, "twice"),
        ("kill n1 | n2", 1, "only a partition"),
        ("member n1 n2", 1, "one node"),
        ("partition n1 |", 1, "two sides"),
        ("restart-all n1", 1, "cannot be aimed"),
        ("heal", 1, "nothing to heal"),
        ("kill n1 for 1s/wait 1s/heal", 3, "nothing to heal"),
        ("restart-all/heal/heal", 3, "nothing to heal"),
        ("kill leader/heal n1", 2, "`heal kill leader`"),
        ("kill n1; heal", 1, "its own line"),
        ("kill n1/nodes 5", 2, "first line"),
        ("nodes 99", 1, "1 to 32"),
        ("kill n1/wait 7h/wait 6h", 3, "12 hours"),
        (&many, 1_001, "1000 faults"),
        (&long, 1, "300 characters"),
    ] {
        let error = parse(text).expect_err(text);
        assert!(error.line == line && error.message.contains(words), "{text}: {error}");
    }
}

//! Holds the plans of many command lines and seeds against their hashes in `tests/plans/pinned.tsv`.
//! After an intended change, `REWRITE=1` writes that file again.

use std::path::Path;

use serde_json::json;

use super::{Derived, Machine, Policy, Replay};
use crate::commands::line::tests::campaign_of;
use crate::plan::Plan;

const FILE: &str = "tests/plans/pinned.tsv";
const SEEDS: [u64; 4] = [1, 2, 3, 4_242];

/// `None` if the command line is refused.
fn plan_of(machine: &str, line: &str, seed: u64) -> Option<Plan> {
    let machine = Machine {
        lacks_sandbox: machine == "no-sandbox",
        obstacle_to_disks: (machine != "full").then(String::new),
        memory_bytes: 3 << 30,
        failover: Some(super::search::tests::failover(300)),
        ..Machine::default()
    };
    Some(super::plan(&campaign_of(line, "").ok()?.test, &machine, seed).ok()?.plan)
}

/// A hash of the stored plan, without what depends on the release or on this machine.
fn hash_of(plan: &Plan) -> String {
    let mut stored = plan.json();
    for field in ["has_claims", "format"] {
        stored.as_object_mut().expect("a map").remove(field);
    }
    if !plan.time.is_virtual() {
        // Before 0.6, only deterministic runs stored these.
        for field in ["is_all", "has_opening", "is_shrinking", "node_bin"] {
            stored.as_object_mut().expect("a map").remove(field);
        }
    }
    stored["version"].take();
    stored["system"] = json!(plan.target.description().map(|system| (&system.name, &system.set)));
    stored["running"] = json!(plan.target.running().map(|cluster| &cluster.nodes));
    if let Some(environment) = stored.pointer_mut("/deterministic/environment") {
        environment.take();
    }
    stored.sort_all_objects();
    blake3::hash(stored.to_string().as_bytes()).to_hex()[..8].to_string()
}

#[test]
#[ignore = "slow"]
fn plans_are_the_pinned_ones() {
    let pinned = std::fs::read_to_string(FILE).expect("it is there");
    let mut rows = Vec::new();
    for row in pinned.lines() {
        let [machine, line, _] = Vec::from_iter(row.split('\t'))[..] else { panic!("{row}") };
        let hashes = SEEDS.map(|seed| {
            plan_of(machine, line, seed).map_or(String::from("refused"), |plan| hash_of(&plan))
        });
        rows.push(format!("{machine}\t{line}\t{}\n", hashes.join(" ")));
    }
    if std::env::var_os("REWRITE").is_some() {
        return std::fs::write(FILE, rows.concat()).expect("ours");
    }
    rows.retain(|row| !pinned.contains(row));
    assert!(rows.is_empty(), "these plans have changed:\n{}", rows.concat());
}

/// The command line of a run on a running cluster, whose faults have drawn aliases. Its files are in `dir`.
fn draw_running_line(random: &mut fastrand::Rng, dir: &Path) -> String {
    let mut aliases = [None, None, Some("kill"), Some("pause"), Some("terminate")];
    random.shuffle(&mut aliases);
    let faults = ["crash", "freeze"].iter().zip(aliases).map(|(name, alias)| {
        let alias = alias.map_or(String::new(), |alias| format!("alias = {alias:?}"));
        format!("[faults.{name}]\nrun = 'true'\nheal = 'true'\n{alias}\n")
    });
    let [file, schedule] = ["toml", "txt"].map(|end| dir.join(format!("{}.{end}", random.u64(..))));
    std::fs::write(&file, String::from_iter(faults)).expect("ours");
    let lines = "crash n1\nexpect writes every 1s for 3s\nheal\nexpect reads within 2s\n";
    std::fs::write(&schedule, lines).expect("ours");
    let faults = if random.bool() {
        format!("--schedule {}", schedule.display())
    } else {
        String::from("--nemesis all")
    };
    format!(
        "run tests/plans/cluster.toml --endpoints 127.0.0.1:1,127.0.0.1:2,127.0.0.1:3 --faults {} {faults}",
        file.display()
    )
}

#[test]
fn stored_and_derived_plans_keep_their_rules_and_their_programs() {
    let mut random = crate::verdict::tests::seeded();
    let dir = tempfile::tempdir().expect("a directory");
    let pinned = std::fs::read_to_string(FILE).expect("it is there");
    let mut lines =
        random.choose_multiple(pinned.lines().filter_map(|row| row.split('\t').nth(1)), 12);
    lines.extend([
        "run --nemesis all --node-bin other",
        "run --nodes 1 --nemesis kill --time-limit 4 --deterministic",
        "run --schedule ../scripts/schedules/demo.txt",
    ]);
    let running = Vec::from_iter((0..6).map(|_| draw_running_line(&mut random, dir.path())));
    assert!(running.iter().all(|line| plan_of("full", line, 1).is_some()));
    lines.extend(running.iter().map(String::as_str));

    let rules = |plan: &Plan| {
        let Plan { purpose, target, .. } = plan;
        format!("{:?} {purpose:?} {target:?}", Policy::of(plan))
    };
    let plans =
        Vec::from_iter(lines.iter().filter_map(|line| plan_of("full", line, random.u64(..9_999))));
    assert!(plans.iter().any(|plan| plan.target.node_bin().is_some()));
    for plan in plans {
        let replay = plan.derive(Derived::Replay(&Replay::of(dir.path())));
        let attempt = plan.derive(Derived::Try { order: 1 });
        assert_eq!(replay.target.node_bin(), plan.target.node_bin());
        assert_eq!(Policy::of(&replay).load.unnamed, Policy::of(&plan).load.unnamed);
        assert_eq!(Policy::of(&attempt).pace.call_timeout, Policy::of(&plan).pace.call_timeout);

        for plan in [plan.derive(Derived::Survey), replay, attempt, plan] {
            std::fs::write(dir.path().join("test.json"), plan.json().to_string()).expect("ours");
            assert_eq!(rules(&Plan::read(dir.path()).expect("readable")), rules(&plan));
        }
    }
}

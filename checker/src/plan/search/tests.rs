//! The plans of the seeds of a search.

use std::collections::BTreeSet;

use quorate_harness::faults::kinds::disk::{ERROR, FULL};
use quorate_harness::faults::kinds::kill::KILL;
use quorate_harness::faults::kinds::partition::PARTITION;
use quorate_harness::faults::{Aim, Cause, Step, Target, Trigger};
use quorate_lab::proxy::MessageEvent;
use tempfile::TempPath;

use super::*;
use crate::commands::line::tests::campaign_of;
use crate::plan::{Failover, Replay};
use crate::storage::{RunDir, plan_replay};

/// The failover of a system that shows all events.
pub(in crate::plan) fn failover(time_ms: u64) -> Failover {
    use MessageEvent::{FollowUp, Reply, Request, UnusualSize};
    Failover { time_ms, events: vec![Request, Reply, FollowUp, UnusualSize] }
}

fn plans(options: &str, failover: Option<Failover>, first: u64, count: u64) -> Vec<Plan> {
    let campaign = campaign_of("search", &format!("{options} --seed {first}")).expect(options);
    let machine = Machine { failover, ..Machine::default() };
    let plan = |seed| crate::plan::plan(&campaign.test, &machine, seed).expect(options).plan;
    (first..=first + (count - 1)).map(plan).collect()
}

/// The runs of 100 seeds from `first` on.
fn seeds(options: &str, first: u64) -> Vec<Plan> {
    plans(options, Some(failover(300)), first, 100)
}

/// A file with this description. It is removed on drop.
fn description(text: &str) -> TempPath {
    let file = tempfile::Builder::new().suffix(".toml").tempfile().expect("a file");
    std::fs::write(&file, text).expect("ours");
    file.into_temp_path()
}

fn steps(seed: &Plan) -> &[Step] {
    &seed.faults.schedule.steps
}

fn distinct<T: Ord>(seeds: &[Plan], of: impl Fn(&Plan) -> T) -> BTreeSet<T> {
    seeds.iter().map(of).collect()
}

fn seed_for_claims(options: &str, first: u64) -> Option<u64> {
    let test = campaign_of("search", options).expect(options).test;
    let crate::plan::Mode::Search(search) = &test.mode else { panic!("it is a search") };
    let machine = Machine::default();
    let last = first.saturating_add(63);
    SearchPlanner::new(&test, search, &machine, test.requested(first))
        .seeds_for_claims(last - 63..=last)
        .first()
        .copied()
}

#[test]
fn each_first_seed_leads_to_a_seed_that_tests_the_claims() {
    assert_eq!(seed_for_claims("--nemesis kill", 1), Some(1));
    assert_eq!(seed_for_claims("--nemesis none --workload register", 2), None);
    for first in [0, 2, 1_000, u64::MAX] {
        let seed = seed_for_claims("--nemesis kill", first).expect("it has claims");
        let plan = plans("--nemesis kill", None, seed, 1).remove(0);
        assert!(steps(&plan).iter().any(|step| step.awaits_progress), "{first}");
    }
}

#[test]
fn no_draw_weakens_the_test_of_a_claim() {
    let kinds =
        ["kill,terminate", "pause", "partition", "delay", "disk-slow", "kill,loss,disk-slow"];
    for options in kinds.map(|kinds| format!("--nemesis {kinds}")) {
        for first in (0..12).map(|turn| 1_000 * turn) {
            let seed = seed_for_claims(&options, first).expect("it has claims");
            let plan = plans(&options, None, seed, 1).remove(0);
            for claim in plan.claims() {
                let is_test =
                    |step: &Step| step.awaits_progress && claim.request.is_met_by(&step.fault);
                assert!(steps(&plan).iter().any(is_test), "{options} --seed {seed}: {claim}");
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn seeds_differ_in_all_that_no_option_fixes() {
    let varied = seeds("etcd", 1);
    assert_eq!(distinct(&varied, |seed| seed.target.nodes), [3, 5].into());
    let workloads = distinct(&varied, |seed| seed.load.workload.name);
    assert!(workloads.is_superset(&["register", "set"].into()));
    assert!(workloads.contains("lock"));
    assert!(distinct(&varied, |seed| seed.faults.kinds.clone()).len() > 20);
    assert!(distinct(&varied, |seed| (seed.load.keys, seed.load.concurrency)).len() > 10);
    assert!(distinct(&varied, |seed| seed.load.value_bytes.is_some()).len() > 1);
    assert!(distinct(&varied, |plan| plan.faults.has_storm()).len() > 1);

    let fixed = seeds("etcd --nodes 4 --workload lock --keys 9 --rate 7 --concurrency 3", 1);
    let all = |Plan { target, load, .. }: &Plan| {
        (target.nodes, load.workload.name, load.keys, load.rate, load.concurrency)
    };
    assert_eq!(distinct(&fixed, all), [(4, "lock", 9, 7, 3)].into());
    let has_further_keys = |seed: &Plan| seed.load.background_bytes_max.is_some();
    assert_eq!(distinct(&seeds("etcd --keys 1", 1), has_further_keys), [false].into());
}

#[test]
#[ignore = "slow"]
fn named_kinds_keep_their_aims_and_no_other_kind_occurs() {
    for seed in seeds("etcd --nemesis kill:leader,partition", 1) {
        assert!(seed.faults.kinds.iter().all(|kind| [KILL, PARTITION].contains(kind)));
        assert!(!seed.json().to_string().contains("\"hold\""), "that is a delay");
        let mut kills = seed.faults.schedule.steps.iter().filter(|step| step.fault.kind() == KILL);
        assert!(kills.all(|step| step.fault.aim() == Some(Aim::Nodes(Target::Leader))));
    }
}

#[test]
fn links_are_limited_in_one_style_which_has_large_values_and_a_node_that_catches_up() {
    let mut seeds = rotation("", None);
    seeds.retain(|seed| seed.faults.kinds.iter().any(|kind| kind.limits_rate));
    let [seed] = &seeds[..] else { panic!("{} seeds", seeds.len()) };
    assert_eq!(style(seed), "narrow links");
    assert!(seed.load.background_bytes_max > Some(32 << 10));
    let [_, limit, absence] = steps(seed) else { panic!("{:?}", steps(seed)) };
    assert!(limit.at_ms < absence.at_ms && absence.heal_ms < limit.heal_ms);

    let named = rotation("--nemesis bandwidth --rate 15", None);
    assert!(named.iter().all(|seed| !seed.faults.schedule.steps.is_empty()));
    let narrow = named.iter().find(|seed| style(seed) == "narrow links").expect("it has a turn");
    assert!(narrow.load.value_bytes.as_ref().is_some_and(|sizes| *sizes.end() > 32 << 10));

    let without = rotation("--nemesis all,-bandwidth", None);
    assert!(without.iter().all(|seed| style(seed) != "narrow links"));
}

#[test]
fn fault_of_a_description_occurs_only_in_its_workloads() {
    let text = "run = 'true'\nclient = 'redis'\nworkloads = ['register', 'set']\n\
                [faults.compact]\nrun = 'true'\nworkloads = ['register']";
    let file = description(text);
    let mut seeds = seeds(&format!("{} --nemesis compact", file.display()), 1);
    seeds.retain(|seed| !seed.faults.kinds.is_empty());
    assert_eq!(distinct(&seeds, |seed| seed.load.workload.name), ["register"].into());
}

#[test]
#[ignore = "slow"]
fn spaced_seed_has_each_fault_of_a_description_and_a_short_one_does_not() {
    let faults = String::from_iter((1..=12).map(|n| format!("faults.f{n}.run = 'true'\n")));
    let file = description(&format!("run = 'true'\nclient = 'redis'\nnodes = 1\n{faults}"));

    for seed in rotation(&file.display().to_string(), None) {
        let own = seed.faults.kinds.iter().filter(|kind| kind.needs == Needs::Commands).count();
        match style(&seed).as_str() {
            "spaced faults" => assert_eq!(own, 12, "seed {}", seed.seed),
            "short" => assert!(own <= 2, "seed {}", seed.seed),
            _ => {}
        }
    }
}

#[test]
#[ignore = "slow"]
fn seed_has_the_same_run_in_each_shard_and_alone() {
    let in_search = &seeds("etcd --for 1m --shard 1/2", 5)[2];
    assert_eq!(in_search.command, "checker search etcd --seed 7 --seeds 1");
    assert_eq!(in_search.json(), seeds("etcd --seeds 1", 7)[0].json());
}

#[test]
#[ignore = "slow"]
fn every_seed_can_be_replayed_from_its_files() {
    for options in ["", "--nodes 1", "--nodes 2", "--nemesis none", "--nemesis loss --time-limit 1"]
    {
        for seed in seeds(options, u64::MAX - 100) {
            let dir = tempfile::tempdir().expect("a directory");
            RunDir::at(dir.path()).write_plan(&seed).expect("ours");
            let replay = plan_replay(&Replay::of(dir.path()), |_| Machine::default());
            assert_eq!(replay.expect(options).plan.faults.schedule, seed.faults.schedule);
            assert!(seed.faults.schedule.end_ms() < seed.load.time_limit_ms, "the end is calm");
        }
    }
}

#[test]
fn system_that_need_not_survive_the_loss_of_all_nodes_gets_no_quick_kills() {
    let file = description("run = 'true'\nclient = 'redis'\nunfair = 'restart-all,power-loss'");
    let seeds = seeds(&file.to_string_lossy(), 1);
    let with_kills = Vec::from_iter(seeds.iter().filter(|seed| seed.faults.kinds.contains(&KILL)));
    assert!(!with_kills.is_empty());
    let is_spaced = |seed: &Plan| !seed.faults.has_storm() && seed.faults.interval_ms >= 5_000;
    assert!(with_kills.into_iter().all(is_spaced));
}

/// The runs of the first 35 seeds, which are a whole rotation of each system.
fn rotation(options: &str, failover: Option<Failover>) -> Vec<Plan> {
    plans(options, failover, 1, 35)
}

#[test]
fn one_rotation_has_the_rarer_kinds() {
    let kinds = kind_names(&rotation("etcd", Some(failover(300))));
    let rarer = ["loss", "reorder", "reset", "clock", "cpu", "disk-full"];
    assert!(kinds.is_superset(&rarer.into()), "{kinds:?}");
}

fn style(seed: &Plan) -> String {
    seed.faults.search().and_then(|search| search.style.clone()).expect("each seed has one")
}

fn kind_names(seeds: &[Plan]) -> BTreeSet<&'static str> {
    seeds.iter().flat_map(|seed| &seed.faults.kinds).map(|kind| kind.name).collect()
}

fn triggers(seeds: &[Plan]) -> Vec<Trigger> {
    seeds.iter().flat_map(steps).filter_map(|step| step.trigger).collect()
}

#[test]
#[ignore = "slow"]
fn one_rotation_has_each_style_each_setting_and_each_workload_without_an_anomaly() {
    let seeds = rotation("etcd", Some(failover(1_500)));
    let styles = [
        "catch-up",
        "clock storms",
        "contention",
        "crash points",
        "event storms",
        "failing disks",
        "five nodes",
        "large data",
        "long faults",
        "narrow links",
        "relay",
        "relay with restarts",
        "short",
        "slow leader",
        "spaced faults",
    ];
    assert_eq!(Vec::from_iter(distinct(&seeds, style)), styles);
    let names =
        ["append", "bank", "counter", "lock", "queue", "register", "rw-register", "set", "watch"];
    assert_eq!(distinct(&seeds, |seed| seed.load.workload.name), names.into());
    let setting =
        |seed: &Plan| seed.target.description().map(|it| it.set["snapshot_count"].clone());
    assert_eq!(distinct(&seeds, setting).len(), 3);

    for seed in &seeds {
        let has_large_values = seed.load.background_bytes_max.is_some();
        let is_large_data = style(seed) == "large data";
        assert_eq!(has_large_values, is_large_data || style(seed) == "narrow links");
        let has_failing_disks = [ERROR, FULL].iter().any(|kind| seed.faults.kinds.contains(kind));
        assert!(!is_large_data || has_failing_disks);
        let needs_one_key = ["contention", "slow leader"].contains(&style(seed).as_str());
        assert!(!needs_one_key || seed.load.keys == 1);
        assert!(style(seed) != "catch-up" || setting(seed).as_deref() == Some("10"));
    }
    let kinds = kind_names(&seeds);
    assert!(kinds.is_superset(&["compact", "defragment", "rejoin"].into()), "{kinds:?}");

    let without_tokens = rotation("etcd --set fencing=off", None);
    assert!(without_tokens.iter().all(|seed| seed.load.workload.name != "lock"));
}

#[test]
#[ignore = "slow"]
fn seeds_that_run_during_the_survey_do_not_depend_on_it() {
    let measured = rotation("etcd", Some(failover(70_000)));
    let mut compared = 0;
    for (early, late) in rotation("etcd", None).iter().zip(&measured) {
        if ["short", "long faults"].contains(&style(late).as_str()) {
            assert_eq!(early.json(), late.json());
            compared += 1;
        }
    }
    assert!(compared > 8, "{compared}");
}

#[test]
fn each_seed_has_patient_clients_beside_a_quick_reader_at_each_node() {
    let patient = |seed: &Plan| seed.for_clients(std::time::Instant::now()).patient;
    for seed in rotation("etcd", Some(failover(1_500))) {
        assert_eq!(patient(&seed).count, 3);
        assert!(patient(&seed).wait.as_millis() >= 3 * 1_500, "{}", style(&seed));
        assert!(seed.load.concurrency >= 2 + 2 * usize::from(seed.target.nodes));
    }

    for (concurrency, count) in [(1, 0), (2, 0), (3, 2), (4, 2), (5, 3)] {
        let seed = &plans(&format!("--concurrency {concurrency}"), None, 1, 1)[0];
        assert_eq!((seed.load.concurrency, patient(seed).count), (concurrency, count));
    }
}

#[test]
fn rate_of_a_storm_falls_as_the_failover_grows() {
    let [fast, slow] = [200, 2_000].map(|time_ms| rotation("", Some(failover(time_ms))));
    for (fast, slow) in fast.iter().zip(&slow).filter(|(seed, _)| style(seed).contains("storms")) {
        assert_eq!(slow.load.rate, fast.load.rate.div_ceil(10));
    }
}

#[test]
fn triggers_wait_only_for_what_the_survey_has_seen() {
    let events = |failover| {
        let causes = triggers(&rotation("", failover)).into_iter().map(|trigger| trigger.after);
        BTreeSet::from_iter(causes.filter_map(|cause| match cause {
            Cause::Message { event, .. } => Some(event),
            _ => None,
        }))
    };
    let only_replies = Failover { time_ms: 300, events: vec![MessageEvent::Reply] };
    assert_eq!(events(Some(only_replies)), [MessageEvent::Reply].into());
    assert_eq!(events(None), [].into());

    let without_failover = rotation("", None);
    assert!(without_failover.iter().all(|seed| !style(seed).starts_with("relay")));
    assert!(triggers(&without_failover).iter().all(|trigger| trigger.until_writes.is_none()));
}

#[test]
fn suspended_node_of_a_storm_after_events_sleeps_until_the_others_have_written() {
    let mut seeds = rotation("--nemesis pause --nodes 3", Some(failover(300)));
    seeds.retain(|seed| ["relay", "event storms"].contains(&style(seed).as_str()));
    let suspensions =
        Vec::from_iter(seeds.iter().flat_map(steps).filter(|step| step.fault.isolates()));
    assert!(suspensions.len() > 20);
    assert!(suspensions.iter().all(|step| step.trigger.unwrap().until_writes.is_some()));
}

#[test]
fn shell_command_for_the_leader_runs_only_where_faults_aim_at_it() {
    let file = description("run = 'true'\nclient = ['true']\nleader = 'true'");
    let asking = |options: &str| {
        let mut seeds = rotation(&format!("{} {options}", file.display()), Some(failover(300)));
        seeds.retain(|seed| seed.target.profile().finds_leader);
        distinct(&seeds, style)
    };
    assert_eq!(asking(""), ["long faults", "short"].map(String::from).into());
    assert!(asking("--nemesis partition:leader").contains("relay"));
}

#[test]
fn bank_is_drawn_only_if_the_system_promises_snapshot_isolation() {
    for (level, has_bank) in [("read-committed", false), ("serializable", true)] {
        let text = format!(
            "run = 'true'\nclient = 'redis'\nworkloads = ['append', 'bank']\npromises.append = '{level}'"
        );
        let file = description(&text);
        let seeds = rotation(&file.to_string_lossy(), None);
        assert_eq!(seeds.iter().any(|seed| seed.load.workload.name == "bank"), has_bank);
    }
}

#[test]
fn built_in_client_brings_the_lock() {
    for client in ["redis", "etcd", "postgres"] {
        let file = description(&format!("run = 'true'\nclient = '{client}'\nnodes = 1"));
        let seeds = plans(&file.to_string_lossy(), None, 1, 14);
        assert!(seeds.iter().any(|seed| seed.load.workload.name == "lock"), "{client}");
    }
}

#[test]
fn first_seeds_have_an_orderly_stop_and_a_stall_unless_nodes_may_forget() {
    let faults = |options: &str| {
        let seeds = plans(options, Some(failover(300)), 1, 3);
        String::from_iter(seeds.iter().flat_map(steps).map(|step| step.fault.to_string()))
    };
    let all = faults("");
    assert!(all.contains("terminate all") && all.contains(", syncs of "), "{all}");
    for options in ["--nemesis kill", "--nemesis all,-kill", "tests/plans/memory.toml"] {
        assert!(!faults(options).contains("terminate"), "{options}");
    }
}

#[test]
fn each_style_tests_copies_for_the_crashes_that_the_test_allows() {
    let mut seeds = rotation("", Some(failover(300)));
    let styles = distinct(&seeds, style);
    seeds.retain(|seed| {
        seed.has_disks() && seed.faults.copied_crashes().len() == 2 * usize::from(seed.target.nodes)
    });
    assert_eq!(distinct(&seeds, style), styles);

    let crashes = |options| plans(options, None, 1, 1)[0].faults.copied_crashes().to_vec();
    let kill = crate::plan::Crash { node: 2, kind: KILL };
    assert_eq!(crashes("--nemesis kill:n2 --disk strict"), [kill]);
    assert_eq!(crashes("--nemesis partition --disk strict"), []);
    assert_eq!(crashes("tests/plans/memory.toml"), []);
}

#[test]
fn disk_fails_during_slow_syncs_if_the_test_leaves_the_aim_open() {
    let failing = |options| {
        let mut seeds = plans(options, Some(failover(300)), 1, 8).into_iter();
        seeds.find(|seed| style(seed) == "failing disks")
    };
    let seed = failing("").expect("it has an early turn");
    let [slow, error, next, ..] = steps(&seed) else { panic!("{:?}", steps(&seed)) };
    assert_eq!([slow, error].map(|step| step.fault.kind().name), ["disk-slow", "disk-error"]);
    assert!(slow.at_ms < error.at_ms && error.at_ms < slow.heal_ms);
    assert!(seed.faults.search().unwrap().calms_ms[0] <= next.at_ms, "the node recovers first");

    assert_eq!(failing("--nemesis disk-error").unwrap().faults.kinds, [ERROR]);
    for options in
        ["--nemesis disk-error:n2", "--nemesis all,-disk-error", "tests/plans/memory.toml"]
    {
        assert!(failing(options).is_none(), "{options}");
    }
}

#[test]
fn slow_leader_gets_consecutive_faults() {
    let mut seeds = plans("", Some(failover(300)), 1, 6);
    seeds.retain(|seed| style(seed) == "slow leader");
    let mut pauses = seeds[0].faults.schedule.steps.clone();
    pauses.retain(|step| step.fault.kind().name == "pause");
    assert!(!pauses.is_empty());
    assert!(pauses.iter().all(|step| step.trigger.unwrap().stays));
    assert!(pauses.iter().all(|step| step.heal_ms > step.at_ms + 300));
}

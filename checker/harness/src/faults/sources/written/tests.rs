use std::collections::BTreeMap;

use fastrand::Rng;

use super::instruction::Instruction;
use super::*;
use crate::faults::kinds::ALL;
use crate::faults::sources::draw::tests::options;
use crate::faults::{Clock, Condition, Options, Roles, Step, Strength, kinds};
use crate::service::Function;

fn vocabulary() -> Vocabulary {
    let kinds = ALL.iter().map(|kind| (kind.name.to_string(), *kind)).collect();
    Vocabulary {
        kinds,
        instant_commands: Vec::new(),
        roles: Default::default(),
        clock: Clock::Monotonic,
    }
}

fn parse(text: &str) -> Result<WrittenSchedule, LineError> {
    WrittenSchedule::parse(&text.replace('/', "\n"), &vocabulary())
}

fn schedule(text: &str, seed: u64) -> (Schedule, u64) {
    let options = Options { interval_ms: 1, time_limit_ms: 0, ..options(3, ALL) };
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
        ("kill n1 n2 for 9s/wait 1s/heal n1", "kill n1 n2 0..9000, end 10000"),
        ("pause/wait 1s/kill follower", "pause one 0..4000, kill follower 1000..4000, end 5000"),
        ("restart-all/wait 5s/heal", "restart-all 0..1000, end 5000"),
    ] {
        assert_eq!(times(text), expected, "{text}");
    }
}

#[test]
fn fault_whose_effect_is_its_duration_is_never_healed_at_once() {
    let instant = "kill terminate restart-all power-loss memory member disk-error disk-corrupt";
    for kind in ALL {
        let is_instant = instant.split(' ').any(|name| name == kind.name);
        for rest in ["/heal", " for 0s", "/wait 0s/heal", "/wait 1ms/heal"] {
            assert_eq!(parse(&format!("{kind}{rest}")).is_ok(), is_instant, "{kind}{rest}");
        }
        assert_eq!(parse(&format!("{kind} for 15s/heal")).is_ok(), kind.name == "restart-all");
    }
    for (text, line, words) in [
        ("partition n1/heal", 2, "`partition n1` of line 1 at once; add `wait 5s`"),
        ("pause n1/wait 1s/loss n2/heal loss", 4, "`loss n2` of line 3 at once"),
        ("pause n1/wait 1s/heal/pause n1/heal", 5, "line 4 at once"),
        ("pause all/heal n2/wait 1s", 2, "at once"),
        ("pause n1/kill n2/heal kill/heal", 4, "at once"),
        ("pause n1/expect no writes for 1ms/heal", 3, "at once"),
        ("pause n1 for 1ms", 1, "`for 5s`"),
        ("partition n1 for 15s/heal", 2, "write `wait 15s` in place of this line"),
        ("kill n1 for 15s/wait 1s/heal", 3, "`wait 14s`"),
        ("partition n1 for 15s/wait 1s/heal n1", 3, "`wait 14s`"),
        ("partition n1 for 15s/expect writes within 2s/heal", 3, "before its time"),
    ] {
        let error = parse(text).expect_err(text);
        assert!(error.line == line && error.message.contains(words), "{text}: {error}");
    }
}

#[test]
fn fault_gets_time_if_its_lines_may_be_over_at_once() {
    for (text, expected) in [
        ("pause n1/expect writes within 2s/heal", "pause n1 0..1001, end 2001"),
        ("pause n1/wait 1 write/heal", "pause n1 0..1001, end 2001"),
        ("pause n1/wait 1 write/wait 50ms/heal", "pause n1 0..51, end 1051"),
        ("pause n1 for 500ms/expect writes within 2s/heal", "pause n1 0..500, end 1500"),
        ("pause n1/expect writes within 2s", "pause n1 0..3000, end 4000"),
        ("pause n1/kill n2/heal kill", "pause n1 0..3000, kill n2 0..1, end 4000"),
        ("kill n1/expect writes within 2s/heal", "kill n1 0..1, end 1001"),
    ] {
        assert_eq!(times(text), expected, "{text}");
    }
}

#[test]
fn fault_of_commands_must_last_unless_it_is_instant() {
    let mut vocabulary = vocabulary();
    let kind = kinds::own::kind("cut").expect("a free name");
    vocabulary.kinds.insert(String::from("cut"), kind);
    assert!(WrittenSchedule::parse("cut n1\nheal", &vocabulary).is_err());

    vocabulary.instant_commands.push(kind);
    assert!(WrittenSchedule::parse("cut n1\nheal", &vocabulary).is_ok());
}

#[test]
fn each_new_leader_needs_a_recent_fault_of_its_own() {
    for (text, refused_line) in [
        ("wait 1s/NEW/kill n1", Some(2)),
        ("kill leader/NEW/NEW", Some(3)),
        ("kill leader/NEW/heal/NEW", Some(4)),
        ("kill leader for 1s/wait 3s/NEW", Some(3)),
        ("kill leader/wait 1s/heal/wait 30s/NEW", Some(5)),
        ("kill leader/NEW/pause leader/NEW", None),
        ("kill all/wait 9s/heal/NEW", None),
        ("restart-all/wait 2s/NEW", None),
    ] {
        let error = parse(&text.replace("NEW", "expect new leader within 2s")).err();
        assert_eq!(error.as_ref().map(|error| error.line), refused_line, "{text}");
        assert!(error.is_none_or(|error| error.message.contains("`kill leader`")), "{text}");
    }
}

#[test]
fn drawn_fault_of_a_moment_is_printed_as_an_accepted_schedule() {
    let fault = &schedule("pause n1", 1).0.steps[0].fault;
    let struck = &crate::faults::Struck { nodes: vec![1], ..Default::default() };
    let hit = |time_ns| Hit { fault, struck, time_ns, has_effect: true, moment: String::new() };
    let hits = [hit(0..0), hit(2_000_000..3_000_000), hit(50_000_000..51_000_000)];
    let text = text_of_drawn(&hits, 51_000_000);
    assert_eq!(parse(&text).expect(&text).faults.len(), 3);
}

#[test]
fn shipped_schedules_are_accepted() {
    for file in std::fs::read_dir("../../scripts/schedules").expect("they are there") {
        let text = std::fs::read_to_string(file.expect("an entry").path()).expect("a text");
        WrittenSchedule::parse(&text, &vocabulary()).expect(&text);
    }
}

#[test]
fn fault_of_commands_takes_nodes_but_no_sides() {
    let mut vocabulary = vocabulary();
    let kind = kinds::own::kind("cut").expect("a free name");
    vocabulary.kinds.insert(String::from("partition"), kind);

    assert!(WrittenSchedule::parse("partition n1", &vocabulary).is_ok());
    let error = WrittenSchedule::parse("partition all to n1", &vocabulary).unwrap_err();
    assert!(error.message.contains("its command decides the links"), "{}", error.message);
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
        ("# first/wait 1s/kil n1", 3, "expected wait, expect, heal or a fault"),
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
        ("kill leader/heal follower", 2, "`heal kill leader`"),
        ("kill n1 n2/heal n3", 2, "`heal kill n1 n2`"),
        ("kill n1 n2/heal n1/heal n1", 3, "`heal kill n1 n2`"),
        ("kill n1 n2/heal n1/heal n2/heal", 4, "nothing to heal"),
        ("delay n1 400", 1, "such as 400ms"),
        ("delay n1 21s", 1, "1ms to 20s"),
        ("delay 1 400ms", 1, "after the nodes"),
        ("delay n1 100ms 20ms", 1, "10..50ms"),
        ("delay n1 30%", 1, "such as 400ms"),
        ("delay n1 from n2 1s", 1, "n1 to n2"),
        ("delay n1 to n1", 1, "twice"),
        ("loss n1 0.3", 1, "such as 30%"),
        ("loss n1 0%", 1, "0.1% to 100%"),
        ("loss n1 101%", 1, "0.1% to 100%"),
        ("bandwidth n1 5mb", 1, "in bits"),
        ("clock n1 -5s", 1, "jump ahead"),
        ("cpu n1 100%", 1, "99%"),
        ("pause n1 to n2", 1, "two sides"),
        ("wait 0 writes", 1, "wait 100 writes"),
        ("expect deletes within 1s", 1, "`writes within 1s`"),
        ("expect writes every 1s", 1, "every 1s for 30s"),
        ("expect reads every 2s for 1s", 1, "a longer time"),
        ("expect writes every 10ms for 1s", 1, "from 100ms"),
        ("delay n1 for 5s 400ms", 1, "write `delay n1 400ms for 5s`"),
        ("delay n1 for 1m 400 ms", 1, "write `delay n1 400 ms for 1m`"),
        ("loss n1 to n2 for 5 s 30%", 1, "write `loss n1 to n2 30% for 5 s`"),
        ("disk-slow all for 10s 4s", 1, "write `disk-slow all 4s for 10s`"),
        ("kill clients", 1, "a whole side"),
        ("bandwidth clients | n1", 1, "only links between nodes"),
        ("expect reads within", 1, "a time is missing"),
        ("kill clients | n1", 1, "two sides"),
        ("expect no writes for 0s", 1, "at least 1ms"),
        ("expect writes within 13h", 1, "12 hours"),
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

#[test]
fn only_a_strength_within_the_drawn_ones_implies_a_claim() {
    for (kind, mild, severe) in [
        ("delay", "30 ms", "0.4s"),
        ("loss", "5 %", "5.1%"),
        ("duplicate", "10%", "100%"),
        ("bandwidth", "10mbps", "500 kbit"),
        ("clock", "200%", "+2h"),
        ("cpu", "10%", "9%"),
    ] {
        let is_severe =
            |strength| schedule(&format!("{kind} n1 {strength}"), 1).0.steps[0].fault.is_severe();
        assert!(!is_severe(mild) && is_severe(severe), "{kind}");
    }
}

#[test]
fn new_words_do_not_take_the_names_of_a_description() {
    let mut vocabulary = vocabulary();
    vocabulary.kinds.insert(String::from("expect"), kinds::own::kind("expect").unwrap());
    vocabulary.roles = Roles::new(&["db", "to", "app"], |_, _| false);
    let written =
        WrittenSchedule::parse("expect n1\nkill db to app\nexpect writes within 1s", &vocabulary)
            .unwrap();
    assert_eq!(written.faults[1].request.fixed_nodes().unwrap().len(), 3);
    assert_eq!(written.directives.len(), 1);
}

#[test]
fn heal_of_a_node_prefers_the_faults_that_name_only_it() {
    let found = times("kill n2/pause n2 n3/wait 1/heal n2/wait 1");
    assert_eq!(found, "kill n2 0..1000, pause n2 n3 0..2000, end 3000");
    assert!(parse("kill n2/pause n2 n3/heal n2").unwrap().directives.is_empty());
}

fn random_instruction(random: &mut Rng) -> Option<Instruction> {
    let ms = random.u64(1..30) * random.choice([1, 1_000])?;
    let kind = *random.choice(ALL)?;
    let aim = random.choice([
        "n1",
        "n2",
        "n1 n2",
        "leader",
        "all",
        "n1 | n3",
        "follower to all",
        "all to all",
        "halves",
    ])?;
    let request = FaultRequest::aimed(kind, aim).unwrap_or(FaultRequest::of_one_node(kind, false));
    let strengths = [
        Strength::time(ms),
        Strength::Time { least_ms: random.u64(..ms), most_ms: ms },
        Strength::Share { per_mille: random.u64(..=1_000) },
        Strength::Rate { kbit: ms },
        Strength::Offset { ms: ms as i64 },
    ];
    let strength = random
        .choice(strengths)
        .filter(|strength| vocabulary().fault(kind, Some(*strength)).is_ok());
    let start = Instruction::Start { request, strength, duration_ms: random.bool().then_some(ms) };
    let conditions = [
        Condition::Writes { count: ms },
        Condition::WritesWithin { ms },
        Condition::NoWrites { ms },
        Condition::SameLeader { ms },
        Condition::ReadsWithin { ms },
        Condition::NoReads { ms },
        Condition::NewLeaderWithin { ms },
        Condition::Every { function: Function::Reads, ms: ms + 100, for_ms: 2 * ms + 200 },
    ];
    let observe = Instruction::Observe(random.choice(conditions)?);
    let heal = Instruction::Heal { kind: None, aim: random.choice(["", "n1", "n2"])?.into() };
    random.choice([
        start.clone(),
        start,
        Instruction::heal(request),
        heal,
        Instruction::Wait { ms },
        observe,
    ])
}

fn seeded() -> Rng {
    let seed = std::env::var("SEED").map_or(1, |seed| seed.parse().unwrap());
    eprintln!("SEED={seed}");
    Rng::with_seed(seed)
}

#[test]
fn parsing_a_printed_line_gives_the_same_line() {
    let mut random = seeded();
    for _ in 0..5_000 {
        let instruction = random_instruction(&mut random).unwrap();
        assert_eq!(vocabulary().parse(&instruction.to_string().to_lowercase()), Ok(instruction));
    }
}

#[test]
fn parsing_a_printed_schedule_gives_the_same_faults_and_times() {
    let mut random = seeded();
    let read = |text: &str| {
        let text = text.replace("bit/s", "bit");
        let written = parse(&text).expect(&text);
        let (schedule, load_ms) = schedule(&text, 1);
        let directives = written.directives();
        let steps = schedule.steps.iter().map(|Step { at_ms, heal_ms, fault, .. }| {
            (*at_ms, *heal_ms, fault.request(), fault.injection().written_strength())
        });
        let conditions = directives.iter().filter_map(|one| Some((one.at_ms, one.condition()?)));
        let meaning = (Vec::from_iter(steps), Vec::from_iter(conditions), load_ms);
        (meaning, text_of_written(&schedule, &written.heal_lines(), &directives, &[], load_ms))
    };
    for _ in 0..500 {
        let mut text = String::from("pause n1 n2\n");
        for _ in 0..10 {
            let longer = format!("{text}{}\n", random_instruction(&mut random).unwrap());
            if WrittenSchedule::parse(&longer, &vocabulary()).is_ok() {
                text = longer;
            }
        }
        let (meaning, printed) = read(&text);
        assert_eq!(read(&printed).0, meaning, "{text}\n{printed}");
    }
}

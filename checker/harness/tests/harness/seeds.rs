//! Pins what a seed draws. Users repeat runs by their seeds, and a replay draws its operations again.
//!
//! `REWRITE=1`, with `--include-ignored`, rewrites the files in `golden/`.
//! Changing them breaks stored runs.

use std::fmt::Write;
use std::path::Path;

use quorate_harness::faults::{Clock, Kind, Options, draw};
use quorate_harness::workloads::{Generator, SeenValues, Workload};
use serde_json::{Value as Json, json};

use crate::nemesis::{options, pinned_kinds};

/// Asserts that `found` is the text of the golden file `name`.
pub(crate) fn assert_golden(name: &str, found: &str) {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/harness/golden").join(name);
    if std::env::var_os("REWRITE").is_some() {
        std::fs::write(&file, found).expect("the golden file is writable");
    }
    let golden = std::fs::read_to_string(&file).expect("a golden file");
    for (number, (found, golden)) in (1..).zip(found.lines().zip(golden.lines())) {
        assert_eq!(found, golden, "line {number} of {name}");
    }
    assert_eq!(found.lines().count(), golden.lines().count(), "lines of {name}");
}

/// FNV-1a, which is the same in every version of Rust.
pub(crate) fn digest(text: &str) -> String {
    let add = |hash: u32, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    format!("{:08x}", text.bytes().fold(0x811c_9dc5, add))
}

/// Compact JSON with the keys in a fixed order, which the digests depend on.
fn in_pinned_order(value: &Json) -> String {
    const KEYS: &str = "at_ms heal_ms fault order kind target weather percent jump_ms offset_ms \
        cut loss burst_max duplicate replay reorder corrupt reset delay_ms jitter_ms";
    match value {
        Json::Array(items) => {
            format!("[{}]", Vec::from_iter(items.iter().map(in_pinned_order)).join(","))
        }
        Json::Object(fields) => {
            let mut fields = Vec::from_iter(fields);
            fields.sort_by_key(|(key, _)| KEYS.split(' ').position(|known| known == *key));
            let fields =
                fields.iter().map(|(key, value)| format!("{key:?}:{}", in_pinned_order(value)));
            format!("{{{}}}", Vec::from_iter(fields).join(","))
        }
        plain => plain.to_string(),
    }
}

#[test]
#[ignore = "slow"]
fn seeds_draw_the_same_schedules() -> std::fmt::Result {
    let all = pinned_kinds();
    let mut sets: Vec<&[Kind]> = all.chunks(1).collect();
    sets.extend([&all[..3], all]);
    let mut text =
        String::from_iter(draw(0, &options(5, all)).steps.iter().map(|step| format!("{step}\n")));
    for kinds in sets {
        let names: Vec<String> = kinds.iter().map(Kind::to_string).collect();
        write!(text, "{}:", names.join(","))?;
        for count in [1, 2, 3, 5, 7] {
            let own = options(count, kinds);
            let described = Options { sees_votes: false, clock: Clock::TimeOfDay, ..own.clone() };
            let leaderless = Options { finds_leader: false, ..described.clone() };
            for options in [own, described, leaderless] {
                let plans: Vec<_> = (0..50).map(|seed| draw(seed, &options)).collect();
                write!(text, " {}", digest(&in_pinned_order(&json!(plans))))?;
            }
        }
        writeln!(text)?;
    }
    assert_golden("schedules.txt", &text);
    Ok(())
}

#[test]
fn seeds_draw_the_same_operations() -> std::fmt::Result {
    let mut text = String::new();
    for name in ["Register", "Append", "Set"] {
        let workload = Workload::named(&name.to_lowercase()).expect("a workload");
        for seed in [0, 7, u64::MAX] {
            for (client, is_pinned, has_cas) in
                [(0, false, true), (1, true, true), (2, false, false)]
            {
                let generator = Generator::of(workload, seed, client, 3, is_pinned);
                let mut generator = if has_cas { generator } else { generator.without_cas() };
                let mut operations = Vec::new();
                for number in 0..200 {
                    // A new table stays in its first round of keys, however slow the test is.
                    let seen_values = SeenValues::new(3);
                    seen_values.record(number % 3, Some(String::from("before")));
                    seen_values.record(number % 3, Some(String::from("last")));
                    let operation = generator.draw(&seen_values);
                    operations.push(format!("{} {}", operation.function.name, operation.invoked()));
                }
                let (first, all) = (operations[..4].join(", "), digest(&operations.concat()));
                writeln!(text, "{name}, seed {seed}, client {client}: {first}; {all}")?;
            }
        }
        let read = workload.final_read.expect("it has reads")(1);
        let write = (workload.final_write)(1, String::from("new"));
        writeln!(text, "{name}, final: {} {}", read.invoked(), write.invoked())?;
    }
    assert_golden("operations.txt", &text);
    Ok(())
}

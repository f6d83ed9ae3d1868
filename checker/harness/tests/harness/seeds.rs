//! Pins what a seed draws. Users repeat runs by their seeds, and a replay draws its operations again.
//!
//! `REWRITE=1`, with `--include-ignored`, rewrites the files in `golden/`.
//! Changing them breaks stored runs.

use std::fmt::Write;
use std::path::Path;

use clap::ValueEnum;
use quorate_harness::internal::workloads::{Generator, SeenValues, Workload};
use quorate_harness::nemesis::{Kind, Options, draw};

use crate::nemesis::options;

/// Asserts that `found` is the text of the golden file `name`.
pub fn assert_golden(name: &str, found: &str) {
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
pub fn digest(text: &str) -> String {
    let add = |hash: u32, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    format!("{:08x}", text.bytes().fold(0x811c_9dc5, add))
}

#[test]
#[ignore = "slow"]
fn seeds_draw_the_same_schedules() -> std::fmt::Result {
    let all = Kind::value_variants();
    let mut sets: Vec<&[Kind]> = all.chunks(1).collect();
    sets.extend([&[Kind::Kill, Kind::Pause, Kind::Partition], all]);
    let mut text = draw(0, &options(5, all)).to_string();
    for kinds in sets {
        let names: Vec<String> = kinds.iter().map(Kind::to_string).collect();
        write!(text, "{}:", names.join(","))?;
        for count in [1, 2, 3, 5, 7] {
            let own = options(count, kinds);
            let described = Options { sees_votes: false, is_sandboxed: true, ..own.clone() };
            let leaderless = Options { finds_leader: false, ..described.clone() };
            for options in [own, described, leaderless] {
                let plans: Vec<_> = (0..50).map(|seed| draw(seed, &options)).collect();
                write!(text, " {}", digest(&serde_json::to_string(&plans).expect("JSON")))?;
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

//! Runs the small searches of every model, or with `SEARCHES=all` each search. All properties must hold, all goals
//! must be reached, and the numbers of states must be those in `counts.tsv`. So a change that shrinks a search
//! does not go unnoticed. `REWRITE=1` records new numbers, but only if all searches pass.
//!
//! A correct change of the protocol can alter the numbers. To record them again, run `REWRITE=1
//! cargo test --profile models -p models --test models counts -- --ignored`.

use crate::{models, result};

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/models/counts.tsv");

#[test]
#[ignore = "slow"]
fn all_models_hold_with_their_recorded_numbers_of_states() {
    let rewrites = std::env::var_os("REWRITE").is_some();
    let cores = std::thread::available_parallelism().map_or(1, usize::from).min(256).to_string();
    let mut arguments = vec!["check", "all", "--json", "--threads", &cores];
    if !rewrites && std::env::var("SEARCHES").as_deref() != Ok("all") {
        arguments.push("--small");
    }
    let (code, stdout) = result(models(&arguments));
    assert_eq!(code, 0, "{stdout}");

    let mut counts = String::new();
    for line in stdout.lines() {
        let search: serde_json::Value = serde_json::from_str(line).expect("valid JSON");
        let text = |key| search[key].as_str().expect("a string");
        if text("verdict") != "fault found" {
            assert_eq!(text("verdict"), "holds", "{line}");
            counts += &format!("{}\t{}\t{}\n", search["states"], text("model"), text("bounds"));
        }
    }
    for model in ["election", "replication", "recovery", "store", "snapshot", "roster", "course"] {
        assert!(counts.contains(&format!("\t{model}\t")), "{model} was not checked");
    }

    if rewrites {
        std::fs::write(FILE, &counts).expect("the file is ours");
    }
    let recorded = std::fs::read_to_string(FILE).expect("the file is part of the repository");
    let changed: Vec<&str> =
        counts.lines().filter(|line| recorded.lines().all(|known| known != *line)).collect();
    assert!(
        changed.is_empty(),
        "no violation, but other numbers of states:\n{}\nonce you can explain them, run: \
         REWRITE=1 cargo test --profile models -p models --test models counts -- --ignored",
        changed.join("\n"),
    );
}

//! Tests `--max-time-s` for whole files, and `--initial` for transactions.

use std::io::Write;
use std::process::Stdio;

use crate::fixtures::{edn, verify_input};
use crate::shared::{Output, Project, Run, Text};

/// Transactions of one process, one after another.
fn transactions(steps: &[&str]) -> String {
    let event = |kind, steps| edn(0, kind, "txn", &format!("[{steps}]"));
    steps.iter().map(|steps| event("invoke", steps) + &event("ok", steps)).collect()
}

#[test]
fn transactions_start_with_the_initial_value() {
    let zeros = ["[:r :seats 0] [:w :seats 4]", "[:r :seats 4] [:r :rows 0]"];
    let mixed = ["[:r :seats 9] [:w :seats 4] [:r 7 2]", "[:r :seats 4] [:r :rows nil]"];
    for (initial, steps, code, words) in [
        ("0", &zeros[..], 0, "valid"),
        ("nil", &zeros, 1, "garbage-read"),
        ("0", &["[:w :seats 0]", "[:r :seats 1]"], 1, "not strict-serializable ·"),
        ("1", &zeros, 1, "T1 read 0"),
        ("{:seats 9, 7 2}", &mixed, 0, "valid"),
        (r#"{"seats":9,"7":2}"#, &mixed, 0, "valid"),
        ("{:seats 9, 7 2, :rows 0}", &mixed, 1, "T1 read nil"),
        ("0", &["[:w :seats 4]", "[:r :seats 0]"], 1, "r :seats 0"),
        ("0", &["[:w :seats nil]", "[:r :seats nil]"], 0, "valid"),
        ("0", &["[:w :seats 0]", "[:r :seats 0]"], 0, "valid"),
        (
            "0",
            &["[:w :seats 0]", "[:w :seats 1]", "[:r :seats 0]"],
            1,
            "could have returned {:seats 1}",
        ),
        ("{:chairs 0}", &zeros, 254, "the map has no key of the history"),
        ("0", &["[:append :seats 4]"], 254, "lists are empty at first"),
    ] {
        let output = verify_input(["--initial", initial, "-"], transactions(steps).as_bytes());
        output.expect(code, &[words]);
    }
    let repeated = transactions(&["[:r :seats 0]", "[:w :seats 0]", "[:w :seats 0]"]);
    verify_input(["-"], repeated.as_bytes()).expect(1, &["the verdict is valid: --initial 0"]);
    let sessions = b"r(1,0,0,1)\nw(1,5,0,1)\nr(1,5,1,2)\n";
    assert_eq!(verify_input(["--initial", "0", "-"], sessions).code, Some(0));
    assert_eq!(verify_input(["--initial", "1", "-"], sessions).code, Some(254));
}

/// With a second for each key, this would take longer than any test may.
#[test]
#[ignore = "slow"]
fn hard_keys_share_the_time_of_the_file_and_hide_no_violation() {
    let mut text = String::new();
    let mut event = |process: usize, kind: &str, f: &str, key: usize, value: &str| {
        text += &edn(process, kind, f, &format!("[{key} {value}]"));
    };
    for key in 0..400 {
        for kind in ["invoke", "ok"] {
            for process in 0..40 {
                event(process, kind, "cas", key, &format!("[{} {}]", process % 7, process / 7));
                event(40 + process, kind, "write", key, &(process % 9).to_string());
            }
        }
        for value in ["1", "2"] {
            event(0, "invoke", "read", key, "nil");
            event(0, "ok", "read", key, value);
        }
    }
    for (f, invoked, completed) in [("write", "1", "1"), ("read", "nil", "nil")] {
        event(0, "invoke", f, 400, invoked);
        event(0, "ok", f, 400, completed);
    }
    // A busy machine may need longer than the first limit to read the file. No limit suffices for one
    // hard key.
    let within = |limit| verify_input(["--max-time-s", limit, "--json", "-"], text.as_bytes());
    let mut outputs = ["1", "4", "16"].into_iter().map(within);
    let output = outputs.find(|output| output.code != Some(2)).expect("a verdict");
    assert_eq!(output.code, Some(1), "{}", output.err);
    assert!(output.out.contains("stale-read") || output.out.contains("lost-write"));
    output.out.has(&["out of time"]);
}

/// The part that has arrived is invalid, and standard input stays open until the program has ended.
#[test]
fn input_without_an_end_is_unknown_in_every_output() {
    let project = Project::empty("endless");
    let mut command = project.checker("verify --max-time-s 1 --json --proof proof --report page -");
    let mut child = command.stdin(Stdio::piped()).start();
    let mut input = child.stdin.take().expect("it is piped");
    // On a busy machine, the program may have ended already.
    let _ = input.write_all(transactions(&["[:r :seats 7]"]).as_bytes());
    let output = Output::of(child).expect(2, &[]);
    for text in [output.out, project.read("proof"), project.read("page")] {
        text.has(&["out of time before the end of the file"]);
    }
}

#[test]
fn time_limit_keeps_verdicts_and_errors_of_reading() {
    for (text, code) in [(transactions(&["[:r :seats 7]"]), 1), (String::from("{:type"), 254)] {
        assert_eq!(verify_input(["--max-time-s", "3600", "-"], text.as_bytes()).code, Some(code));
    }
}

//! Tests `checker verify` and `checker report`.
//!
//! Each file `histories/NAME-VERDICT.*` must get the verdict in its name, or an error with a line
//! number if that is `unreadable`. A file `.expected` has the expected explanation of the history
//! with the same name. `REWRITE=1` writes them again, also an empty new one; read the diff.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs;
use std::io;

use crate::fixtures::{check, edn, histories, verify, verify_input};
use crate::shared::{Project, Text, cases, json_lines};

mod changed_results;
mod combinations;
mod costs;
mod first_value;
mod fixtures;
mod hostile;
mod logs;
mod losses;
mod maelstrom;
mod models;
mod outcomes;
mod programs;
mod records;
mod report;
#[path = "../shared/mod.rs"]
mod shared;
mod spellings;
mod transactions;
mod unchecked;
mod watches;

/// The names of the fixtures, and the verdicts their names promise.
fn fixtures() -> BTreeMap<String, String> {
    let entries = fs::read_dir(histories()).expect("the fixtures are there");
    let names = entries.map(|entry| entry.expect("it can be read").file_name());
    let names = names.map(|name| name.into_string().expect("its name is plain"));
    let with_verdict = |name: String| {
        let (stem, _) = name.split_once('.').expect("a name has a format");
        let (_, verdict) = stem.rsplit_once('-').expect("a name has a verdict");
        (name.clone(), verdict.to_string())
    };
    names.filter(|name| !name.ends_with(".expected")).map(with_verdict).collect()
}

fn code_of(verdict: &str) -> i32 {
    match verdict {
        "valid" => 0,
        "invalid" => 1,
        "unknown" => 2,
        "vacuous" => 3,
        "unreadable" => 254,
        other => panic!("{other} is not a verdict of a fixture"),
    }
}

cases! {
    "main.txt" in Some(Project::empty("verify"));
    slow invalid_history_is_refused_with_its_line,
    quick files_in_other_encodings_are_named,
    quick history_in_utf_16_with_a_mark_is_read,
    quick bad_arguments_are_254,
    quick write_error_names_the_file,
    quick options_for_single_operations_are_refused_for_transactions,
}

#[test]
#[ignore = "slow"]
fn who_reads_no_further_still_gets_the_exit_code() {
    for (name, verdict) in fixtures().into_iter().filter(|(_, verdict)| verdict != "unknown") {
        let mut command = shared::checker();
        command.arg("verify").arg(name).current_dir(histories());
        let (reader, writer) = io::pipe().expect("a pipe");
        drop(reader);
        let status = command.stdout(writer).status().expect("the program is built");
        assert_eq!(status.code(), Some(code_of(&verdict)));
    }
}

#[test]
fn every_fixture_has_the_verdict_of_its_name() {
    let fixtures = fixtures();
    assert!(fixtures.len() > 10, "the fixtures are lost");
    for (name, verdict) in fixtures {
        let bound = (verdict == "unknown").then_some(["--max-configurations", "1"]);
        let output = verify(bound.into_iter().flatten().chain([&*name]));
        if verdict == "unreadable" {
            assert!(output.err.starts_with(&format!("checker: {name}:")), "{output}");
            assert_eq!((output.code, &*output.out), (Some(254), ""), "{name}");
            continue;
        }
        assert!(output.out.starts_with(&format!("{name}: {verdict} · ")), "{output}");
        assert_eq!((output.code, &*output.err), (Some(code_of(&verdict)), ""), "{name}");
    }
}

#[test]
fn explanations_are_as_recorded() {
    let has_explanation = |name: &String| histories().join(format!("{name}.expected")).exists();
    let files = Vec::from_iter(fixtures().into_keys().filter(has_explanation));
    assert!(files.len() >= 17, "explanations are lost");
    for name in files {
        let output = timeless(&verify([&name]).out);
        let path = histories().join(format!("{name}.expected"));
        if std::env::var_os("REWRITE").is_some() {
            fs::write(&path, &output).expect("the fixtures can be written");
        }
        let expected = fs::read_to_string(&path).expect("it is text");
        assert_eq!(output, expected, "{name}: REWRITE=1 accepts the change");
    }
}

/// Replaces the time that the check took by N.
fn timeless(output: &str) -> String {
    let parts = output.split(" · ").map(|part| match part.split_once(" ms") {
        Some((number, rest)) if number.bytes().all(|byte| byte.is_ascii_digit()) => {
            format!("N ms{rest}")
        }
        _ => part.to_string(),
    });
    parts.collect::<Vec<_>>().join(" · ")
}

#[test]
fn arrays_byte_order_marks_and_events_without_a_process_are_read() {
    let event = |kind: &str, f: &str, value: &str| {
        format!("{{\"type\": \"{kind}\",\n \"f\": \"{f}\", \"value\": {value}}}")
    };
    let write = [event("invoke", "write", "1"), event("ok", "write", "1")];
    let read = |seen| [event("invoke", "read", "null"), event("ok", "read", seen)];
    for (seen, code) in [("1", 0), ("null", 1)] {
        let events = [write.clone(), read(seen)].concat();
        check("", &format!("\u{feff}[\n{}\n]\n", events.join(" ,\n")), code, &[]);
        let lines = String::from_iter(events.iter().map(|event| event.replace('\n', "") + "\r\n"));
        check("", &format!("\u{feff}{lines}"), code, &[]);
        check("", &format!("\u{feff}{}", lines.replace('\n', "\n\u{feff}")), code, &[]);
    }
    let concurrent = write[0].replace('\n', "") + "\n";
    let output = verify_input(["-"], concurrent.repeat(2).as_bytes());
    assert!(output.err.ends_with("has completed; the events have no process\n"), "{}", output.err);
}

#[test]
#[ignore = "slow"]
fn endless_line_of_zeros_is_refused_early() {
    for zero in [0, b'0'] {
        for arguments in [&["-"][..], &["--format", "edn", "-"], &["--format", "jsonl", "-"]] {
            let output = verify_input(arguments, &vec![zero; 20 << 20]);
            assert_eq!(output.code, Some(254), "{arguments:?}");
            assert!(output.err.starts_with("checker: -:1: "), "{}", output.err);
            assert!(output.err.len() < 200, "{}", output.err);
        }
    }
}

#[test]
fn history_without_results_is_vacuous() {
    let pending = b"{:process 0, :type :invoke, :f :write, :value 1}";
    let written = [&pending[..], b"{:process 0, :type :ok, :f :write, :value 1}"].concat();
    for history in [&b""[..], b"\n ; nothing\n", b"[]", pending, &written] {
        let output = verify_input(["-"], history);
        assert!(output.out.starts_with("-: vacuous · "), "{output}");
        output.out.has(&["nothing is proven"]);
        assert_eq!(output.code, Some(3));
    }
}

#[test]
fn several_files_have_a_summary_and_the_worst_code() {
    let valid = "text-valid.txt";
    let output = verify([valid, "phantom-invalid.edn", "nowhere.edn", valid]);
    assert_eq!(output.code, Some(1));
    let summary = output.out.lines().last().expect("there is output");
    assert!(summary.starts_with("4 files: 2 valid, 1 unreadable, 1 invalid · "), "{summary}");
    assert_eq!(verify([valid, "nowhere.edn"]).code, Some(254));
    assert_eq!(verify([valid, valid]).code, Some(0));
}

#[test]
fn switches_change_verdicts_and_are_printed() {
    let code = |switch: &[&str], events: &str| {
        let output = verify_input(switch.iter().chain(&["-"]), events.as_bytes());
        let line = output.out.lines().next().expect("a verdict");
        let shown = [" ms", &switch.join(" ")].join(if switch.is_empty() { "" } else { " · " });
        assert!(line.ends_with(&shown), "{line}");
        let again = format!("again: checker verify {}", [switch, &["-"]].concat().join(" "));
        assert_eq!(output.out.contains(&again), output.code == Some(1), "{}", output.out);
        output.code
    };
    let done = |f, value, end| edn(0, "invoke", f, value) + &edn(0, end, f, value);
    let write = done("write", "1", "ok");

    let seven = done("read", "7", "ok");
    assert_eq!(code(&[], &seven), Some(1));
    assert_eq!(code(&["--initial", "7"], &seven), Some(0));
    let word = done("read", "\"no_1-a\"", "ok");
    assert_eq!(code(&["--initial", "no_1-a"], &word), Some(0));
    let empty = done("read", "\"\"", "ok");
    assert_eq!(code(&[], &empty), Some(1));
    assert_eq!(code(&["--model", "kv-append"], &empty), Some(0));
    let nothing = write.clone() + &done("read", "nil", "ok");
    assert_eq!(code(&[], &nothing), Some(1));
    assert_eq!(code(&["--nil", "any"], &nothing), Some(3));
    let failed = write.clone() + &done("cas", "[1 2]", "fail");
    assert_eq!(code(&[], &failed), Some(3));
    assert_eq!(code(&["--failed-cas", "constraint"], &failed), Some(1));
    for reason in ["\"timed-out\"", ":timed-out", "[:timeout \"no reply\"]"] {
        let failed =
            write.clone() + &edn(0, "invoke", "cas", "[1 2]") + &edn(0, "fail", "cas", reason);
        assert_eq!(code(&["--failed-cas", "constraint"], &failed), Some(3), "{reason}");
    }
    let pairs = done("write", "[1 2]", "ok") + &done("read", "[2 nil]", "ok");
    assert_eq!(code(&[], &pairs), Some(0));
    assert_eq!(code(&["--keyed", "no"], &pairs), Some(1));
    assert_eq!(code(&["--keyed", "yes"], &pairs), Some(0));
}

#[test]
#[ignore = "slow"]
fn lost_write_in_a_long_chain_has_a_counterexample_of_three_operations() {
    let done = |f, value: &str| edn(0, "invoke", f, value) + &edn(0, "ok", f, value);
    let mut history = done("write", "0");
    for count in 0..20_000 {
        history += &done("cas", &format!("[{count} {}]", count + 1));
        if count == 19_000 {
            history += &done("write", "-1");
        }
    }
    let found = check("--json", &history, 1, &[]).json();
    let violation = &found["not_valid"][0]["violations"][0];
    assert_eq!(violation["cause"], "lost-write");
    assert_eq!(violation["core"].as_array().map(Vec::len), Some(3));
}

#[test]
fn extreme_bounds_do_not_prevent_a_proof() {
    for bound in [["--max-configurations", "1"], ["--max-time-s", "18446744073709551615"]] {
        let output = verify([bound[0], bound[1], "double-cas-invalid.edn"]);
        assert_eq!((output.code, &*output.err), (Some(1), ""), "{}", output.out);
        output.out.has(&["double cas: process 0's"]);
    }
}

#[test]
fn clock_that_goes_back_is_reported_and_does_not_affect_the_verdict() {
    let event = |kind, f, time, index| edn(0, kind, f, &format!("1 :time {time} :index {index}"));
    let done = |f, index| event("invoke", f, 9, index) + &event("ok", f, 3, index + 1);
    let note = " · the clock went back 2 times, so only the order of the lines counts";
    check("--initial 1", &(done("read", 0) + &done("write", 2)), 0, &[]).out.has(&[note]);
}

#[test]
fn json_has_one_object_per_file() {
    let project = Project::empty("proof");
    let proof = project.path("proof.json");
    let files = ["answers-valid.jsonl", "stale-invalid.jsonl", "nowhere.edn"];
    let flags = ["--json".as_ref(), "--proof".as_ref(), proof.as_os_str()];
    let output = verify(flags.into_iter().chain(files.map(OsStr::new)));
    assert_eq!((output.code, &*output.err), (Some(1), ""));

    let found = json_lines(&output.out);
    let verdicts: Vec<_> = found.iter().map(|file| file["verdict"].as_str()).collect();
    assert_eq!(verdicts, [Some("valid"), Some("invalid"), Some("unreadable")]);
    assert_eq!(found[0]["operations"], 11);
    assert_eq!(found[1]["not_valid"][0]["key"], "k7");
    let violation = &found[1]["not_valid"][0]["violations"][0];
    assert!(violation["sentence"].is_string());
    let offending = &violation["core"][violation["accused"].as_u64().expect("a number") as usize];
    assert_eq!(offending["f"], "read");
    assert_eq!(offending["invoked"]["line"], 8);

    let proofs = json_lines(&project.read(&proof));
    assert_eq!(proofs.len(), 2);
    let witness = proofs[0]["keys"][0]["witness"].as_array().expect("a witness");
    // All operations except the failed write and the indeterminate read.
    assert_eq!(witness.len(), 9);
    assert!(proofs[1]["keys"][0]["violations"][0]["core"].is_array());
    assert_eq!(proofs[1]["keys"][1]["verdict"], "valid");
}

//! Runs the scenarios in `models/scenarios`, and the lessons. `REWRITE=1` replaces the expected
//! traces by the actual ones; `ONLY=NAME` runs one scenario. `models scenario --help` describes the
//! language.

use std::path::{Path, PathBuf};
use std::process::Command;

#[test]
fn every_scenario_goes_as_written() {
    run(std::env::var_os("REWRITE").map(|_| "--rewrite"));
}

/// The idle time after the scenarios has several times as many steps as they have.
#[test]
#[ignore = "slow"]
fn every_scenario_ends_in_silence() {
    run(Some("--silence"));
}

fn run(option: Option<&str>) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_models"));
    let output = command.arg("scenario").args(option).args(files()).output().unwrap();
    let printed = [output.stdout, output.stderr].concat();
    assert!(output.status.success(), "\n\n{}", String::from_utf8_lossy(&printed));
}

fn files() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios");
    let only = std::env::var("ONLY").ok();
    let entries = [root.join("lessons"), root].map(|directory| directory.read_dir().unwrap());
    let mut files: Vec<PathBuf> = (entries.into_iter().flatten())
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "txt"))
        .filter(|path| only.as_ref().is_none_or(|name| path.ends_with(format!("{name}.txt"))))
        .collect();
    assert!(!files.is_empty(), "no scenarios found");
    files.sort();
    files
}

/// Runs `models scenario` on a file with this text. Returns the exit code, the output, and the text
/// afterwards.
fn run_text(text: &str, options: &[&str]) -> (i32, String, String) {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("own.txt");
    std::fs::write(&file, text).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_models"));
    command.current_dir(&directory).args(["scenario", "own.txt"]).args(options);
    let output = command.output().unwrap();
    let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    (output.status.code().unwrap(), printed, std::fs::read_to_string(file).unwrap())
}

#[test]
fn missing_trace_fails_until_it_is_rewritten() {
    let text = "\u{feff}given cluster 3; until n3 leads\r\n\r\nstate n3\r\n";
    let (code, printed, _) = run_text(text, &[]);
    assert!(code == 1 && printed.starts_with("own.txt:4: another trace\n"), "{printed}");
    let (code, _, rewritten) = run_text(text, &["--rewrite"]);
    assert!(code == 0 && rewritten.contains("state n3\r\n    n3 leader b1.3"), "{rewritten}");
    assert_eq!(run_text(&rewritten.replace("    ", "\t"), &[]).0, 0);
}

#[test]
fn wrong_or_failing_line_is_named_and_nothing_is_rewritten() {
    for (line, expected_code, words) in [
        ("cut n1 \u{1b}[31m", 254, "error: own.txt:2: there is no node"),
        ("isolate n1; until n1 leads within 9", 1, "own.txt:2: after 9 ticks, n1 does not lead"),
        ("put c1 n1 k v", 1, "own.txt:2: c1 has no session; write `open c1"),
    ] {
        let text = format!("given cluster 3\n{line}\n");
        let (code, printed, after) = run_text(&text, &["--rewrite"]);
        assert!(code == expected_code && printed.starts_with(words), "{code}: {printed}");
        assert!(after == text && !printed.contains('\u{1b}'), "{printed}");
    }
}

#[test]
fn odd_scenarios_of_a_correct_protocol_pass() {
    let long = "x".repeat(200);
    for text in [
        "cluster 3; elect n1; settle; change n1 2,3; retire n2",
        "cluster 5; elect n1; settle; change n1 2,5; crash n5; replace n5",
        "cluster 3; crash n2; retire n2",
        &format!(
            "cluster 3 log-bytes=600; elect n1; settle; open c1 n1; settle\nrepeat 9: cas c1 n1 {long} {long} {long}"
        ),
    ] {
        let (code, printed, _) = run_text(text, &["--rewrite"]);
        assert_eq!(code, 0, "{text}: {printed}");
    }
}

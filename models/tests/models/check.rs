//! The commands `check` and `explore`.

use crate::{models, result};
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

#[test]
fn replication_holds_with_one_election() {
    let arguments = ["check", "paxos", "--small", "--only", "4 nodes, 1 election"];
    let (code, stdout) = result(models(&arguments));
    assert!(code == 0 && stdout.contains("  holds: "), "{stdout}");
}

#[test]
fn exit_code_stays_if_the_reader_stops() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_models"));
    // The reading end is closed before anything is written.
    command.arg("list").stdout(std::io::pipe().expect("a pipe").1);
    assert_eq!(command.status().expect("it runs").code(), Some(0));
}

#[test]
#[ignore = "slow"]
fn search_that_reaches_a_limit_is_truncated() {
    for [option, limit] in [["--states", "2000"], ["--depth", "6"]] {
        let (code, stdout) = result(models(&["check", "replication", "--small", option, limit]));
        assert_eq!(code, 2, "{stdout}");
        let (_, table) = stdout.split_once("verdict\n").expect("a table");
        let largest =
            table.lines().find(|row| row.contains("2 elections")).expect("it was checked");
        assert!(largest.contains("  truncated at "), "{stdout}");
    }
}

#[test]
#[ignore = "slow"]
fn truncated_search_reports_what_it_covered() {
    let bounds = ["--elections", "4", "--entries", "6", "--nodes", "5", "--only", "1 heartbeat"];
    let mut arguments = vec!["check", "replication", "--memory", "64", "--states", "3000"];
    arguments.extend(bounds);
    let (code, stdout) = result(models(&arguments));
    assert_eq!(code, 2, "{stdout}");
    assert!(stdout.contains("  covered: some paths of up to "), "{stdout}");
}

#[test]
#[ignore = "slow"]
fn json_output_has_one_object_per_search() {
    let (code, stdout) = result(models(&["check", "course", "--only", "partly", "--json"]));
    assert_eq!(code, 0, "{stdout}");
    let searches: Vec<serde_json::Value> =
        stdout.lines().map(|line| serde_json::from_str(line).expect("valid JSON")).collect();
    assert_eq!(searches.len(), 2, "{stdout}");
    assert_eq!(searches[0]["verdict"], "fault found");
    assert_eq!(searches[0]["violations"].as_array().expect("an array").len(), 1);
}

#[test]
#[ignore = "slow"]
fn search_with_a_depth_covers_all_shorter_paths() {
    let (code, stdout) =
        result(models(&["check", "replication", "--only", "2 elections, 1 entry", "--depth", "6"]));
    assert_eq!(code, 2, "{stdout}");
    assert!(stdout.contains("  covered: everything within 6 actions of the start"), "{stdout}");
}

#[test]
#[ignore = "slow"]
fn repaired_course_accepts_other_bounds_and_links() {
    let arguments = ["check", "course", "--duplicates", "1", "--entries", "1"];
    let (code, stdout) = result(models(&arguments));
    assert_eq!(code, 0, "{stdout}");
    assert!(stdout.contains("repaired, datagrams, 1 election, 1 entry, 1 duplicate"), "{stdout}");
    assert!(!stdout.contains("course: repaired, FIFO"), "{stdout}");
}

#[test]
#[ignore = "slow"]
fn other_bounds_keep_the_published_protocol() {
    let check =
        |entries| result(models(&["check", "course", "--only", "published", "--entries", entries]));
    let (code, stdout) = check("3");
    assert!(code == 0 && stdout.contains("3 entries") && stdout.contains("VIOLATED"), "{stdout}");
    let (code, stdout) = check("0");
    assert!(code == 0 && stdout.contains("bounds too small for the fault"), "{stdout}");
}

#[test]
#[ignore = "slow"]
fn each_bug_alone_has_a_counterexample_whose_faulty_step_is_its_own() {
    for (bug, faulty, instead) in [
        ("suffix", "Prepare(n 2", "suffix [a]"),
        ("round", "Promise(n ", ", accepted in round "),
        ("index", "Accept(n 1", "the message is ignored"),
    ] {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("page.html");
        let (code, stdout) = result(models(&[
            "check",
            "course",
            "--bug",
            bug,
            "--json",
            "--report",
            file.to_str().expect("plain"),
        ]));
        assert_eq!(code, 0, "{stdout}");
        let search: serde_json::Value = serde_json::from_str(&stdout).expect("one search");
        let (violation, page) =
            (&search["violations"][0], std::fs::read_to_string(file).expect("a page"));
        let number = format!("{}. ", violation["blame"]["step"]);
        let mut steps =
            violation["steps"].as_array().expect("a list").iter().filter_map(|it| it.as_str());
        let step = steps.find(|step| step.trim_start().starts_with(&number));
        assert!(step.is_some_and(|step| step.contains(faulty)), "{stdout}");
        assert!(
            violation["blame"]["explanation"].as_str().is_some_and(|it| it.contains(instead)),
            "{stdout}"
        );
        assert!(
            page.contains(&format!("class=\"faulty\">{number}")) && page.contains("CONTRADICTION")
        );
    }
}

#[test]
fn bad_arguments_and_a_used_address_give_one_line() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("some port is free");
    let address = taken.local_addr().expect("it is bound").to_string();
    let cases: [&[&str]; _] = [
        &["check", "raft"],
        &["explore", "all"],
        &["explore", "replication", "--only", "9 nodes"],
        &["check", "replication", "--bug", "round"],
        &["check", "course", "--report", "/no/such/page.html"],
        &["explore", "replication", &address],
        &["check", "course", "--nodes", "4"],
        &["check", "store", "--entries", "2"],
        &["check", "snapshot", "--only", "no such words"],
        &["check", "--nodes", "5"],
        &["check", "--time", "5"],
        &["check", "walks", "--small"],
        &["check", "paxos", "--seed", "1"],
        &["explore", "walks", "--crashes", "5"],
        &["explore", "walks", "--scenario", "/no/such/scenario.txt"],
        &["explore", "paxos", "--scenario", "/dev/null"],
        &["scenario", "/dev/null"],
        &["scenario", "/dev/zero"],
        &["simulate", "--seed", "1", "--faults", "1,x"],
        &["simulate", "--faults", "1"],
        &["explore", "walks", "--path", "0/1/2@abcde"],
        &["explore", "walks", "--path", &format!("0{}@00000000", "/0".repeat(2_001))],
        &["explore", "walks", "--path", "1.0:0/999@00000000"],
        &["explore", "paxos", "--path", "0/0@00000000"],
        &["explore", "paxos", "--path", "0/0/"],
        &["simulate", "--trace", "/no/such/trace.txt"],
        &["simulate", "--sed", "1"],
        &["simulate", "--jobs", "0"],
    ];
    for arguments in cases {
        let output = models(arguments);
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(254), "{stderr}");
        assert_eq!(stderr.lines().count(), 1, "{stderr}");
    }
}

#[test]
#[ignore = "slow"]
fn plain_check_is_clean_and_short_and_claims_no_proof() {
    let seed = std::env::var("SEED").unwrap_or("0".into());
    let (code, stdout) = result(models(&["check", "--seed", &seed]));
    assert_eq!(code, 0, "{stdout}");
    assert!(stdout.lines().count() <= 12 && stdout.ends_with("not a proof\n"), "{stdout}");
    for (kind, words) in
        [("exhaustive", "searches"), ("sampled", "walks"), ("sampled", "simulator")]
    {
        assert!(
            stdout.lines().any(|line| line.trim().starts_with(kind) && line.contains(words)),
            "{stdout}"
        );
    }
}

#[test]
fn bounds_that_exclude_a_goal_neither_fail_nor_hold() {
    let output =
        models(&["check", "replication", "--entries", "0", "--only", "4 nodes, 1 election"]);
    assert_eq!(
        String::from_utf8_lossy(&output.stderr),
        "incomplete: no violation, but these bounds exclude the goal \"an entry is decided\"; raise them\n",
    );
    let (code, stdout) = result(output);
    assert!(code == 2 && !stdout.contains("holds"), "{stdout}");
}

#[test]
#[ignore = "slow"]
fn no_bounds_fail_the_correct_protocol() {
    let bounds = [
        "--nodes=2",
        "--nodes=4",
        "--nodes=7",
        "--elections=0",
        "--elections=4",
        "--entries=0",
        "--entries=26",
        "--crashes=0",
        "--crashes=3",
        "--heartbeats=0",
        "--heartbeats=40",
        "--duplicates=0",
        "--duplicates=255",
    ];
    for model in ["election", "replication", "recovery", "store", "snapshot", "roster", "course"] {
        for bound in bounds {
            let output = models(&["check", model, bound, "--states", "500"]);
            let is_unsupported =
                String::from_utf8_lossy(&output.stderr).contains("does not support");
            let (code, stdout) = result(output);
            assert!(is_unsupported || code == 0 || code == 2, "{model} {bound}: {code}\n{stdout}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn printed_command_opens_the_counterexample() {
    let (_, stdout) = result(models(&["check", "course", "--bug", "index", "--entries", "3"]));
    assert!(!stdout.contains(" in all ") && !stdout.contains("never reached"), "{stdout}");
    let command = stdout.lines().find(|line| line.contains(" explore ")).expect("a command");
    let steps = stdout.lines().find_map(|line| line.strip_prefix("  after ")).expect("a length");

    let mut shell = Command::new("sh");
    shell.arg("-c").arg(format!("exec {command} 127.0.0.1:0")).stdout(Stdio::piped());
    let mut explorer = shell.spawn().expect("a shell");
    let headline = BufReader::new(explorer.stdout.take().expect("a pipe"))
        .lines()
        .map_while(Result::ok)
        .nth(3);
    explorer.kill().and_then(|()| explorer.wait()).expect("it is our child");
    assert_eq!(
        headline,
        Some(format!("violated in {steps} a decided command is never decided differently"))
    );
}

//! Runs the program on the small bounds of every model: all properties hold, all reachability goals are
//! reached, and the numbers of states are the pinned ones.

use std::process::{Command, Output};

/// Runs the program.
fn models(arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_models"));
    command.args(arguments).output().expect("the program was built with this test")
}

/// Returns the exit code and the standard output.
fn result(output: Output) -> (i32, String) {
    let stdout = String::from_utf8(output.stdout).expect("the program prints UTF-8");
    (output.status.code().unwrap_or(-1), stdout)
}

#[test]
#[ignore = "slow"]
fn all_models_hold_within_their_small_bounds() {
    let cores = std::thread::available_parallelism().map_or(1, usize::from).min(256).to_string();
    let (code, stdout) = result(models(&["check", "all", "--small", "--threads", &cores]));
    assert_eq!(code, 0, "{stdout}");
    let (_, table) = stdout.split_once("verdict\n").expect("a table");
    let good = |row: &str| row.ends_with("  holds") || row.ends_with("  fault found");
    assert!(table.lines().all(good), "{table}");
    for model in ["election", "replication", "recovery", "store", "snapshot", "roster", "course"] {
        assert!(table.lines().any(|row| row.starts_with(model)), "{model} was not checked");
    }
}

#[test]
fn replication_holds_with_one_election() {
    let arguments = ["check", "replication", "--small", "--only", "4 nodes, 1 election"];
    let (code, stdout) = result(models(&arguments));
    assert!(code == 0 && stdout.contains("  holds: "), "{stdout}");
}

#[test]
fn simulated_clusters_keep_every_invariant_and_repeat() {
    let seed = std::env::var("SEED").unwrap_or("0".into());
    println!("SEED={seed}");
    let hashes = || {
        let (code, stdout) =
            result(models(&["simulate", "--seed", &seed, "--seeds", "3", "--hashes"]));
        assert!(code == 0 && stdout.contains("clean: 3 seeds"), "{stdout}");
        Vec::from_iter(stdout.lines().skip(1).take(3).map(str::to_owned))
    };
    assert_eq!(hashes(), hashes());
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
#[ignore = "slow"]
fn members_option_affects_only_seeds_without_changes_of_members() {
    let hashes = |option: &[&str]| {
        let (code, stdout) =
            result(models(&[&["simulate", "--seeds", "20", "--hashes"], option].concat()));
        assert_eq!(code, 0, "{stdout}");
        stdout.lines().skip(1).take(20).map(str::to_owned).collect::<Vec<_>>()
    };
    let (half, all) = (hashes(&[]), hashes(&["--members"]));
    let same_count = half.iter().filter(|line| all.contains(line)).count();
    assert!((5..=15).contains(&same_count), "{half:?}, {all:?}");
}

#[test]
#[ignore = "slow"]
fn simulator_meets_every_case_of_level_2() {
    let (code, stdout) = result(models(&["simulate", "--seeds", "200", "--upgrade"]));
    assert_eq!(code, 0, "{stdout}");
    let (_, table) = stdout.split_once("  level 2 ").expect("a table");
    let rows: Vec<&str> = table.lines().skip(1).take_while(|row| !row.is_empty()).collect();
    assert!(!rows.is_empty() && rows.iter().all(|row| !row.ends_with(" 0")), "{stdout}");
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
        &["check"],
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

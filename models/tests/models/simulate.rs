//! The command `simulate`.

use crate::{models, result};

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
    // The rarest case occurs about once in six seeds. `slow.sh` checks the invariants in thousands.
    let (code, stdout) = result(models(&["simulate", "--seeds", "60", "--upgrade"]));
    assert_eq!(code, 0, "{stdout}");
    let (_, table) = stdout.split_once("  level 2 ").expect("a table");
    let rows: Vec<&str> = table.lines().skip(1).take_while(|row| !row.is_empty()).collect();
    assert!(!rows.is_empty() && rows.iter().all(|row| !row.ends_with(" 0")), "{stdout}");
}

#[test]
#[ignore = "slow"]
fn trace_has_the_whole_run_in_order() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("trace.txt");
    let (code, stdout) =
        result(models(&["simulate", "--seed", "1", "--trace", file.to_str().expect("plain")]));
    assert_eq!(code, 0, "{stdout}");
    let trace = std::fs::read_to_string(file).expect("a trace");
    let time = |line: &str| line.split(" ms").next()?.trim().parse::<f64>().ok();
    let times: Vec<f64> = trace.lines().map(|line| time(line).expect(line)).collect();
    assert!(times[0] == 0.0 && times.is_sorted());
    assert!(trace.contains(" decides 0..") && trace.contains("nemesis: heals everything"));
}

#[test]
#[ignore = "slow"]
fn seeds_with_rare_situations_are_clean() {
    for (seed, situation) in [
        ("7381114", "two candidates defer to a third"),
        ("7379071", "a flooding client has many refusals"),
        ("6988660", "a late reply completes a quorum"),
        ("6992721", "a bit flips beside an unfinished segment"),
        ("4205331183", "a heartbeat arrives in the instant in which a pause ends"),
        ("1017932482", "a quorum needs a follower for which a snapshot hangs"),
    ] {
        let (code, stdout) = result(models(&["simulate", "--seed", seed]));
        assert_eq!(code, 0, "{situation}: {stdout}");
    }
}

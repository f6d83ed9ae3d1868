//! What a new user meets first: a restricted machine, the first line of a run, completions.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use super::machine::{self, Feature};
use super::{node, processes_of, run, shared, text, write_script};

/// Runs the checker without user namespaces and TUN, as in Docker.
fn restricted(dir: &Path, line: &str) -> Output {
    let script = r#"echo 0 >/proc/sys/user/max_user_namespaces && mount -t tmpfs none /dev/net &&
        exec "$0" "$@""#;
    let mut command = Command::new("unshare");
    command
        .args(["--map-root-user", "--mount", "sh", "-c", script])
        .arg(shared::checker_path())
        .args(line.split(' '));
    command.current_dir(dir).output().expect("it runs")
}

#[test]
fn doctor_lists_all_obstacles() {
    if !machine::has(Feature::Seccomp) {
        return;
    }
    let report = text(&restricted(Path::new("."), "doctor"));
    for remedy in ["user.max_user_namespaces", "--device /dev/net/tun"] {
        assert_eq!(report.matches(remedy).count(), 1, "{report}");
    }
    assert!(!report.contains("seccomp notifications"), "{report}");
}

#[test]
#[ignore = "slow"]
fn single_node_is_killed_and_paused_without_namespaces() {
    let python = Command::new("python3").args(["-c", "import sqlite3"]).output();
    if !machine::has(Feature::Sandbox) || !python.is_ok_and(|output| output.status.success()) {
        println!(
            "skipped: SQLite without namespaces (it needs Python, and namespaces to forbid them)"
        );
        return;
    }
    super::turns::wait_for_turn();
    let dir = tempfile::tempdir().expect("a directory");
    let line =
        "run sqlite --nemesis kill,pause --nemesis-interval 3 --time-limit 12 --keys 2 --seed 1";
    let output = restricted(dir.path(), line);
    let printed = text(&output);
    assert_eq!(output.status.code(), Some(0), "{printed}");
    assert!(
        ["no sandbox here", "  kill: ", "  pause: ", "cas did not match"]
            .iter()
            .all(|part| printed.contains(part)),
        "{printed}"
    );
    assert_eq!(processes_of(dir.path()), [""; 0]);

    // A fault that the user has named is never left out.
    let output = restricted(dir.path(), "run sqlite --nemesis kill,power-loss");
    assert_eq!(output.status.code(), Some(255), "{}", text(&output));
    assert!(text(&output).contains("--endpoints"), "{}", text(&output));

    // The refused run has not become the latest one.
    let output = restricted(dir.path(), "run --replay store/latest");
    assert!(
        ["no sandbox here", "  pause: "].iter().all(|part| text(&output).contains(part)),
        "{}",
        text(&output)
    );
}

#[test]
#[ignore = "slow"]
fn run_first_says_what_it_tests() {
    let dir = tempfile::tempdir().expect("a directory");
    fs::write(dir.path().join("cluster.json"), "{}").expect("ours");
    let mut command = run(dir.path());
    command.args(["--nemesis", "none", "--keys", "1", "--time-limit", "2s"]).current_dir(&dir);
    let output = command.output().expect("it runs");

    let progress = String::from_utf8_lossy(&output.stderr);
    let first = progress.lines().next().expect("a line");
    assert!(
        ["testing Quorate", "3 new", "no faults", "2 s"].iter().all(|part| first.contains(part)),
        "{first}"
    );
    assert!(progress.contains("--cluster cluster.json"), "{progress}");
    assert!(output.stdout.starts_with("valid · ".as_bytes()), "{}", text(&output));
}

#[test]
fn programs_generate_completions_and_man_pages() {
    for (name, option) in [
        ("checker", "nemesis"),
        ("kv", "cluster"),
        ("quorate-node", "cluster"),
        ("quorate-etcd", "cluster"),
        ("models", "seeds"),
    ] {
        let program = shared::program(name);
        for shell in ["bash", "zsh", "fish"] {
            let output =
                Command::new(&program).args(["--generate", shell]).output().expect("it runs");
            assert!(output.status.success() && text(&output).contains(option), "{name} {shell}");
        }
        let dir = tempfile::tempdir().expect("a directory");
        Command::new(&program)
            .args(["--generate", "man"])
            .arg(dir.path())
            .output()
            .expect("it runs");
        let page = fs::read_to_string(dir.path().join(format!("{name}.1"))).expect(name);
        assert!(page.contains(".SH SYNOPSIS"), "{page}");
    }
}

#[test]
#[ignore = "slow"]
fn chaos_script_leaves_out_what_the_machine_lacks() {
    let dir = tempfile::tempdir().expect("a directory");
    let programs = node().parent().expect("a directory").display();
    for (state, has_clock) in [("works  ", true), ("missing", false)] {
        let doctor = format!(
            "PATH='{programs}':$PATH '{}' doctor | sed '/its clocks/ s/^......./{state}/'",
            shared::checker_path().display()
        );
        write_script(&dir.path().join("checker"), &format!("[ $1 != doctor ] || {doctor}"));
        let output = Command::new("../scripts/chaos.sh")
            .arg("all")
            .env("BIN", dir.path())
            .output()
            .expect("it runs");
        let printed = text(&output);
        assert!(output.status.success() && printed.contains("--nemesis member"), "{printed}");
        assert_eq!(printed.contains("--nemesis clock"), has_clock, "{printed}");
        assert_eq!(printed.starts_with("clock faults skipped"), !has_clock, "{printed}");
    }
}

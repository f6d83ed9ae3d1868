//! A member whose disk is too small for the data.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use super::addresses::done;
use super::{cluster, fed, free_address, kv, launch_by, ran, start};

/// Returns a command that runs its arguments with 30 MB at `data`; none without user namespaces.
fn with_small_disk(data: &Path) -> Option<Command> {
    std::fs::create_dir_all(data).unwrap();
    let command = || {
        let script = r#"mount -t tmpfs -o size=30000000,mode=700 none "$0" && exec "$@""#;
        let mut command = Command::new("unshare");
        command.args(["--map-root-user", "--mount", "sh", "-c", script]).arg(data);
        command
    };
    command().arg("true").output().is_ok_and(|output| output.status.success()).then(command)
}

#[test]
#[ignore = "slow"]
fn small_voter_fails_the_health_check_and_a_small_learner_gets_no_vote() {
    let temporary = cluster(3);
    let dir = temporary.path();
    let launch_small = |id: &str, address: &str| {
        let mut command = with_small_disk(&dir.join("data").join(id))?;
        command.arg(env!("CARGO_BIN_EXE_quorate-node"));
        Some(launch_by(command, dir, ("cluster.json", id), &["--listen", address]))
    };
    let _founders = ["1", "2", "3"].map(|id| start(dir, id));
    done(dir, &["put", "k", "v"]);
    let address = free_address();
    let Some(_voter) = launch_small("4", &address) else {
        return println!("left out: a small disk, which needs user namespaces");
    };
    done(dir, &["member", "add", &address]);

    let puts = (0..200).map(|number| format!("put k{number} {}\n", "v".repeat(60_000)));
    let filled = fed(kv(dir, &["--timeout-ms", "60000"]), String::from_iter(puts).as_bytes());
    assert_eq!(filled.0, Some(0), "{}", filled.2);
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        let (code, _, error) = ran(kv(dir, &["health"]));
        if code == Some(1) && error.contains("n4 cannot keep up") {
            break;
        }
        assert!(Instant::now() < deadline, "{code:?}: {error}");
        std::thread::sleep(Duration::from_millis(100));
    }

    let address = free_address();
    let _learner = launch_small("5", &address);
    let (code, _, error) = ran(kv(dir, &["--timeout-ms", "60000", "member", "add", &address]));
    assert!(code == Some(2) && error.contains("n5 has no room for the data"), "{error}");
    assert!(done(dir, &["member", "list"]).contains("4 voters"));
    done(dir, &["put", "k", "w"]);
}

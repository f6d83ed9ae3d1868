//! The disks, clocks and environment of the sandbox, as a small store in Python sees them. Each correct
//! way to save a write is valid, and each wrong one is invalid.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use serde_json::{Value as Json, json};
use tempfile::TempDir;

use super::machine::{self, Feature};
use super::{read_json, recorded_run, recorded_test, shared, text};

/// Executes its arguments with a filter that makes `seccomp` fail with ENOSYS, as a container may.
const WITHOUT_SECCOMP: &str = r#"
import ctypes, os, struct, sys
number = {"x86_64": 317}.get(os.uname().machine, 277)
steps = [(0x20, 0, 0, 0), (0x15, 0, 1, number), (6, 0, 0, 0x50026), (6, 0, 0, 0x7FFF0000)]
program = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
prctl = ctypes.CDLL(None).prctl
assert prctl(38, *map(ctypes.c_long, (1, 0, 0, 0))) == 0
assert prctl(22, ctypes.c_long(2), struct.pack("HP", len(steps), ctypes.addressof(program))) == 0
os.execv(sys.argv[1], sys.argv[1:])
"#;

/// A directory with the store and its description.
struct Toy {
    dir: TempDir,
    /// A wrapper in the place of Python would start slowly.
    python: String,
}

impl Toy {
    /// `fields`: more lines of the description. Returns `None` if this machine lacks something.
    fn new(fields: &str) -> Option<Toy> {
        super::turns::wait_for_turn();
        if ![Feature::Disk, Feature::Seccomp, Feature::TimeOfDay].into_iter().all(machine::has) {
            return None;
        }
        let dir = tempfile::tempdir().expect("a directory");
        let python = super::systems::python(dir.path())?;
        let description = format!(
            r#"run = "exec {python} -IS {{{{here | quote}}}}/store.py {{{{set.mode}}}}"
            client = ["{python}", "-IS", "store.py", "client"]
            nodes = 1
            port = 8080
            failover = 0.2
            operations = ["read", "write", "add"]
            set = {{ mode = "fsync" }}
            {}"#,
            fields.replace("python3", &python)
        );
        for (name, contents) in [
            ("toy.toml", description.as_str()),
            ("store.py", include_str!("disk_store.py")),
            ("calls.py", include_str!("disk_calls.py")),
        ] {
            fs::write(dir.path().join(name), contents).expect("ours");
        }
        Some(Toy { dir, python })
    }

    /// Runs the store in `mode` with these faults, one after the other, and returns the output.
    /// `checker`: the command that starts the checker.
    fn run(&self, mut checker: Command, mode: &str, kind: &str, faults: &[Json]) -> String {
        const PERIOD_MS: usize = 900;
        let step = |(index, fault): (usize, &Json)| {
            let at_ms = 400 + index * PERIOD_MS;
            let heal_ms = at_ms + if kind == "power-loss" { 50 } else { 600 };
            json!({ "at_ms": at_ms, "heal_ms": heal_ms, "fault": fault, "order": [1] })
        };
        let steps: Json = faults.iter().enumerate().map(step).collect();
        let mut test = recorded_test((700 + faults.len() * PERIOD_MS) as u32, &steps);
        let file = self.dir.path().join("toy.toml");
        let set = [format!("mode={mode}")];
        let system = checker::systems::Source::read(file.to_str().expect("a plain path"), &set);
        let fields = json!({
            "system": system.expect("it is correct"), "workload": "set", "nemesis": [kind],
            "nodes": 1, "concurrency": 2, "rate": 60, "keys": 1,
        });
        for (name, value) in fields.as_object().expect("an object") {
            test[name] = value.clone();
        }
        checker.current_dir(self.dir.path()).args(["run", "--replay"]);
        text(&checker.arg(recorded_run(self.dir.path(), &test)).output().expect("it runs"))
    }

    fn lose_power(&self, checker: Command, mode: &str, count: usize) -> String {
        let fault = json!({ "power-loss": "all" });
        self.run(checker, mode, "power-loss", &vec![fault; count])
    }

    fn latest(&self, file: &str) -> PathBuf {
        self.dir.path().join("store/latest").join(file)
    }
}

fn assert_verdicts(modes: &[&str], losses: usize, verdict: &str) {
    let Some(toy) = Toy::new("") else { return };
    for mode in modes {
        let said = toy.lose_power(shared::checker(), mode, losses);
        assert!(said.starts_with(&format!("{verdict} ")), "{mode}: {said}");
    }
}

#[test]
#[ignore = "slow"]
fn store_that_syncs_its_file_is_valid() {
    assert_verdicts(&["fsync", "fdatasync", "msync"], 1, "valid");
}

#[test]
#[ignore = "slow"]
fn store_with_synchronous_writes_is_valid() {
    assert_verdicts(&["O_DSYNC", "O_SYNC", "O_DIRECT"], 1, "valid");
}

#[test]
#[ignore = "slow"]
fn store_that_syncs_the_file_system_is_valid() {
    assert_verdicts(&["syncfs", "sync", "mapped-syncfs"], 1, "valid");
}

#[test]
#[ignore = "slow"]
fn store_that_syncs_a_renamed_file_and_its_directory_is_valid() {
    assert_verdicts(&["rename"], 3, "valid");
}

#[test]
#[ignore = "slow"]
fn store_that_does_not_sync_its_disk_is_invalid() {
    assert_verdicts(&["no-sync", "syncfs-elsewhere"], 1, "invalid");
}

#[test]
#[ignore = "slow"]
fn power_loss_is_recorded_when_the_power_fails() {
    let Some(toy) = Toy::new("") else { return };
    let said = toy.lose_power(shared::checker(), "no-sync", 1);
    let history = fs::read_to_string(toy.latest("history.jsonl")).expect("a history");
    let mut events = history.lines().map(|line| serde_json::from_str::<Json>(line).expect("JSON"));
    let loss = events.find(|event| event["f"] == "power-loss").expect("a power loss");
    // The fault is planned at 0.4 s, and then waits 1.5 s for a sync that never comes.
    assert!(loss["time"].as_u64() >= Some(1_900_000_000), "{loss}\n{said}");
}

#[test]
#[ignore = "slow"]
fn store_that_omits_a_sync_around_a_rename_is_invalid() {
    assert_verdicts(&["rename-no-directory-sync", "rename-no-file-sync"], 3, "invalid");
}

#[test]
#[ignore = "slow"]
fn store_is_not_accused_where_syncfs_cannot_reach_the_disk() {
    let Some(toy) = Toy::new("") else { return };
    let mut checker = Command::new(&toy.python);
    checker.args(["-c", WITHOUT_SECCOMP]).arg(shared::checker_path());
    let said = toy.lose_power(checker, "syncfs", 1);
    assert_eq!(read_json(&toy.latest("results.json"))["exit_code"], 2, "{said}");
    for part in ["no violation can be confirmed", "would be invalid", "syncfs", "Linux 5.8"] {
        assert!(said.contains(part), "{part}: {said}");
    }
}

#[test]
#[ignore = "slow"]
fn timed_waits_follow_the_time_of_their_node() {
    let Some(toy) = Toy::new("") else { return };
    let fault = |offset_ms| json!({ "time": { "target": "all", "offset_ms": offset_ms } });
    let faults = [3_600_000, -3_600_000].map(fault);
    let said = toy.run(shared::checker(), "timed-wait", "clock", &faults);
    assert!(said.starts_with("valid "), "{said}");
}

#[test]
#[ignore = "slow"]
fn calls_have_the_results_of_ext4_also_on_a_full_disk() {
    let Some(toy) = Toy::new(r#"setup = "python3 {{here | quote}}/calls.py""#) else { return };
    let fault = json!({ "disk": { "fault": "full", "target": "all" } });
    let said = toy.run(shared::checker(), "rename", "disk-full", &[fault]);
    assert!(said.starts_with("valid "), "{said}");
    let log = fs::read_to_string(toy.latest("nodes/1/node.log")).expect("a log");
    assert!(log.contains("free blocks: 0; mkdir: No space left on device"), "{log}");
}

#[test]
#[ignore = "slow"]
fn nodes_and_clients_get_no_proxy() {
    let check = r#"test -z \"$http_proxy$HTTPS_PROXY$all_proxy\" -a -n \"$USE_PROXY\""#;
    let Some(toy) = Toy::new(&format!("setup = \"{check}\"")) else { return };
    let store = toy.dir.path().join("store.py");
    let has_none = "import os\nassert not {'http_proxy', 'HTTPS_PROXY'} & set(os.environ)\n";
    fs::write(store, has_none.to_string() + include_str!("disk_store.py")).expect("ours");
    let mut checker = shared::checker();
    let names = ["http_proxy", "HTTPS_PROXY", "all_proxy", "USE_PROXY"];
    checker.envs(names.map(|name| (name, "http://127.0.0.1:9")));
    let said = toy.lose_power(checker, "fsync", 1);
    assert!(said.starts_with("valid "), "{said}");
}

#[test]
#[ignore = "slow"]
fn masked_proc_is_reported_with_its_remedy() {
    let Some(toy) = Toy::new("") else { return };
    // A single node would run without the sandbox.
    let file = toy.dir.path().join("toy.toml");
    let description = fs::read_to_string(&file).expect("ours");
    fs::write(file, description.replace("nodes = 1", "nodes = 2")).expect("ours");

    for arguments in [&["run", "toy.toml"][..], &["try", "toy.toml"], &["doctor"]] {
        let mut masked = Command::new("unshare");
        masked.current_dir(toy.dir.path()).args(["--map-root-user", "--mount", "sh", "-c"]);
        masked
            .args([r#"mount --bind /dev/null /proc/uptime && exec "$0" "$@""#])
            .arg(shared::checker_path());
        let output = masked.args(arguments).output().expect("it runs");
        let said = text(&output);
        let is_complete = |line: &str| line.contains("masked") && line.contains("systempaths=");
        assert!(!output.status.success() && said.lines().any(is_complete), "{said}");
        assert!(!said.contains("exit status"), "{said}");
    }
}

//! The disks, clocks and environment of the sandbox, as a small store in Python sees them. Each correct
//! way to save a write is valid, and each wrong one is invalid.

use serde_json::{Value as Json, json};

use crate::shared::machine::{self, Feature};
use crate::shared::{self, Project, Run, Text, json_lines, recorded_test, step, tests};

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

/// A project with the store. `fields`: more lines of its description.
fn project(fields: &str) -> Option<Project> {
    let features = [Feature::Disk, Feature::Seccomp, Feature::TimeOfDay];
    let project = Project::with_python(&features)?;
    let description = r#"run = "exec PYTHON -IS {{here | quote}}/store.py {{set.mode}}"
        client = ["PYTHON", "-IS", "store.py", "client"]
        nodes = 1
        port = 8080
        failover = 0.2
        operations = ["read", "write", "add"]
        set = { mode = "fsync" }"#;
    project.describe(&[description, fields]);
    project.write("store.py", include_str!("disk_store.py"));
    project.write("calls.py", include_str!("disk_calls.py"));
    Some(project)
}

const REPLAY: &str = "run --replay recorded";

/// Writes the plan for [`REPLAY`]: the store in `mode`, with these faults one after the other.
fn plan_faults(project: &Project, mode: &str, kind: &str, faults: &[Json]) {
    const PERIOD_MS: u32 = 900;
    let length_ms = if kind == "power-loss" { 50 } else { 600 };
    let steps = Vec::from_iter((0..).zip(faults).map(|(index, fault)| {
        let at_ms = 400 + index * PERIOD_MS;
        step(at_ms..at_ms + length_ms, fault.clone(), &[1])
    }));
    let mut test = recorded_test(700 + faults.len() as u32 * PERIOD_MS, &steps);
    let file = project.path("db.toml");
    let set = [format!("mode={mode}")];
    let system =
        quorate_systems::described::Source::read(file.to_str().expect("a plain path"), &set);
    let fields = json!({
        "system": system.expect("it is correct"), "workload": "set", "nemesis": [kind],
        "nodes": 1, "concurrency": 2, "rate": 60, "keys": 1,
    });
    for (name, value) in fields.as_object().expect("an object") {
        test[name] = value.clone();
    }
    project.record(&test);
}

fn plan_power_losses(project: &Project, mode: &str, count: usize) {
    plan_faults(project, mode, "power-loss", &vec![json!({ "power-loss": "all" }); count]);
}

fn assert_verdicts(modes: &[&str], losses: usize, verdict: &str) {
    let Some(project) = project("") else { return };
    for mode in modes {
        plan_power_losses(&project, mode, losses);
        let said = project.checker(REPLAY).finish();
        assert!(said.starts_with(&format!("{verdict} ")), "{mode}: {said}");
    }
}

tests! {
    slow store_that_syncs_its_file_is_valid:
        assert_verdicts(&["fsync", "fdatasync", "msync"], 1, "valid"),
    slow store_with_synchronous_writes_is_valid:
        assert_verdicts(&["O_DSYNC", "O_SYNC", "O_DIRECT"], 1, "valid"),
    slow store_that_syncs_the_file_system_is_valid:
        assert_verdicts(&["syncfs", "sync", "mapped-syncfs"], 1, "valid"),
    slow store_that_syncs_a_renamed_file_and_its_directory_is_valid:
        assert_verdicts(&["rename"], 3, "valid"),
    slow store_that_does_not_sync_its_disk_is_invalid:
        assert_verdicts(&["no-sync", "syncfs-elsewhere"], 1, "invalid"),
    slow store_that_omits_a_sync_around_a_rename_is_invalid:
        assert_verdicts(&["rename-no-directory-sync", "rename-no-file-sync"], 3, "invalid"),
}

#[test]
#[ignore = "slow"]
fn power_loss_is_recorded_when_the_power_fails() {
    let Some(project) = project("") else { return };
    plan_power_losses(&project, "no-sync", 1);
    let said = project.checker(REPLAY).finish();
    let mut events = json_lines(&project.history()).into_iter();
    let loss = events.find(|event| event["f"] == "power-loss").expect("a power loss");
    // The fault is planned at 0.4 s, and then waits 1.5 s for a sync that never comes.
    assert!(loss["time"].as_u64() >= Some(1_900_000_000), "{loss}\n{said}");
}

#[test]
#[ignore = "slow"]
fn store_is_not_accused_where_syncfs_cannot_reach_the_disk() {
    let Some(project) = project("") else { return };
    plan_power_losses(&project, "syncfs", 1);
    let mut python = project.command(machine::python().expect("it was checked"));
    python.args(["-c", WITHOUT_SECCOMP]).arg(shared::checker_path()).words(REPLAY);
    python.expect(2, &["no violation can be confirmed", "would be invalid", "syncfs", "Linux 5.8"]);
    assert_eq!(project.results()["exit_code"], 2);
}

#[test]
#[ignore = "slow"]
fn timed_waits_follow_the_time_of_their_node() {
    let Some(project) = project("") else { return };
    let fault = |offset_ms| json!({ "time": { "target": "all", "offset_ms": offset_ms } });
    let faults = [3_600_000, -3_600_000].map(fault);
    plan_faults(&project, "timed-wait", "clock", &faults);
    let said = project.checker(REPLAY).finish();
    assert!(said.starts_with("valid "), "{said}");
}

#[test]
#[ignore = "slow"]
fn calls_have_the_results_of_ext4_also_on_a_full_disk() {
    let Some(project) = project(r#"setup = "PYTHON {{here | quote}}/calls.py""#) else { return };
    let fault = json!({ "disk": { "fault": "full", "target": "all" } });
    plan_faults(&project, "rename", "disk-full", &[fault]);
    let said = project.checker(REPLAY).finish();
    assert!(said.starts_with("valid "), "{said}");
    let log = project.read("store/latest/nodes/1/node.log");
    log.has(&["free blocks: 0; mkdir: No space left on device"]);
}

#[test]
#[ignore = "slow"]
fn nodes_and_clients_get_no_proxy() {
    let check = r#"test -z \"$http_proxy$HTTPS_PROXY$all_proxy\" -a -n \"$USE_PROXY\""#;
    let Some(project) = project(&format!("setup = \"{check}\"")) else { return };
    let has_none = "import os\nassert not {'http_proxy', 'HTTPS_PROXY'} & set(os.environ)\n";
    project.write("store.py", has_none.to_string() + include_str!("disk_store.py"));
    plan_power_losses(&project, "fsync", 1);
    let names = ["http_proxy", "HTTPS_PROXY", "all_proxy", "USE_PROXY"];
    let proxies = names.map(|name| (name, "http://127.0.0.1:9"));
    let said = project.checker(REPLAY).envs(proxies).finish();
    assert!(said.starts_with("valid "), "{said}");
}

#[test]
#[ignore = "slow"]
fn masked_proc_is_reported_with_its_remedy() {
    let Some(project) = project("") else { return };
    // A single node would run without the sandbox.
    project.write("db.toml", project.read("db.toml").replace("nodes = 1", "nodes = 2"));

    for line in ["run db.toml", "try db.toml", "doctor"] {
        let said = project.restricted("mount --bind /dev/null /proc/uptime", line).finish();
        let is_complete = |line: &str| line.contains("masked") && line.contains("systempaths=");
        assert!(said.code != Some(0) && said.lines().any(is_complete), "{said}");
        said.lacks(&["exit status"]);
    }
}

//! Faults reach a program in a PID namespace that its node has created, as a container runtime does.

use crate::shared::machine::Feature;
use crate::shared::{Project, Run};

/// Runs two namespaces deep, beside the store, and prints the faults that it notices.
const WITNESS: &str = r#"
import ctypes, mmap, os, signal, sys, time
NEW_USER, NEW_PID = 0x10000000, 0x20000000
for flags in (NEW_USER | NEW_PID, NEW_PID):
    assert ctypes.CDLL(None).unshare(flags) == 0
    if os.fork():
        sys.exit(f"ended with {os.waitstatus_to_exitcode(os.wait()[1])}")
# The largest process, in resident and in virtual memory.
ballast = b"x" * (40 << 20), mmap.mmap(-1, 2 << 30)
signal.signal(signal.SIGCONT, lambda *_: os.write(1, b"continued\n"))
while True:
    start, day = time.monotonic(), time.time()
    time.sleep(0.02)
    slept = time.monotonic() - start
    if slept > 0.08:
        print("delayed", flush=True)
    if abs(time.time() - day - slept) > 0.08:
        print("another time of day", flush=True)
"#;

const DESCRIPTION: &str = r#"
store = ["sh", "-c", 'PYTHON -S "$0" >&2 & exec PYTHON -S "$1" idle 1', "witness.py", "store.py"]
operations = ["read", "write"]
"#;

/// `cases`: the options of a run, and a part of the log of its node.
fn assert_noticed(feature: Feature, cases: &[(&str, &str)]) {
    let Some(project) = Project::with_python(&[Feature::Disk, feature]) else { return };
    project.write("store.py", include_str!("descriptions/cache_probe.py"));
    project.write("witness.py", WITNESS);
    project.describe(&[DESCRIPTION]);

    let load = "--rate 20 --keys 1 --concurrency 2 --seed 1 --time-limit 3 --nemesis-interval 1";
    for (options, noticed) in cases {
        let output = project.checker(&format!("run db.toml {load} {options}")).finish();
        let log = project.read("store/latest/nodes/1/node.log");
        assert!(matches!(output.code, Some(0 | 3)) && log.contains(noticed), "{output}\n{log}");
    }
}

#[test]
#[ignore = "slow"]
fn nested_process_gets_faults_in_real_time() {
    let cases = [("--nemesis pause", "continued"), ("--nemesis clock", "another time of day")];
    assert_noticed(Feature::TimeOfDay, &cases);
}

#[test]
#[ignore = "slow"]
fn nested_process_gets_faults_in_virtual_time() {
    let cases = [
        ("--deterministic --nemesis pause,kill", "delayed"),
        ("--deterministic --nemesis pause", "continued"),
        ("--deterministic --nemesis cpu", "delayed"),
        ("--deterministic --nemesis memory", "ended with -9"),
    ];
    assert_noticed(Feature::Scheduler, &cases);
}

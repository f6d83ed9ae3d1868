//! Finds out which features of Linux this machine offers. It uses no code of the product, so a bug there
//! cannot switch a test off.

use std::collections::BTreeMap;
use std::env;
use std::io::{self, Write};
use std::process::Command;
use std::sync::LazyLock;

/// If this variable is set, as in CI, a test that lacks a [`Feature`] fails.
pub const REQUIRED: &str = "REQUIRE_SANDBOX";

/// Each feature includes the sandbox. `probe.c` takes these names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Feature {
    /// Namespaces with their own `/proc` and a TUN device.
    Sandbox,
    /// FUSE.
    Disk,
    /// Notifications of seccomp.
    Seccomp,
    /// Writes to the vDSO.
    TimeOfDay,
    /// ptrace, seccomp filters and fixed addresses.
    Scheduler,
}

/// Whether this machine has `feature`. If not, reports the test as skipped, or panics under [`REQUIRED`].
pub fn has(feature: Feature) -> bool {
    static MISSING: LazyLock<BTreeMap<Feature, String>> = LazyLock::new(probe);
    let Some(cause) = MISSING.get(&feature) else { return true };
    assert!(
        env::var_os(REQUIRED).is_none(),
        "{REQUIRED} is set, but this machine lacks the feature {feature:?}: {cause}"
    );
    // The test harness would hide the output of `eprintln!`.
    writeln!(io::stderr(), "skipped: tests that need the feature {feature:?} ({cause})")
        .expect("standard error is open");
    false
}

/// Returns the missing features, each with the system call that failed.
fn probe() -> BTreeMap<Feature, String> {
    use Feature::*;

    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
    std::fs::write(dir.path().join("probe.c"), include_str!("probe.c")).expect("ours");
    let compiled = Command::new("cc").args(["-o", "probe", "probe.c"]).current_dir(&dir).status();
    assert!(compiled.expect("cc runs, because it has linked this test").success());

    let mut missing = BTreeMap::new();
    for feature in [Sandbox, Disk, Seccomp, TimeOfDay, Scheduler] {
        let mut probe = Command::new(dir.path().join("probe"));
        let output = probe.arg(format!("{feature:?}")).current_dir(&dir).output().expect("it runs");
        if !output.status.success() {
            missing.insert(feature, String::from_utf8_lossy(&output.stderr).trim().to_string());
        }
    }
    missing
}

//! Finds out which features of Linux this machine offers. It uses no code of the product, so a bug there
//! cannot switch a test off.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::{env, fs};

/// If this variable is set, as in CI, a test that lacks a [`Feature`] fails.
pub(crate) const REQUIRED: &str = "REQUIRE_SANDBOX";

/// Each feature includes the sandbox. `probe.c` takes these names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Feature {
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

/// The features that `checker search` needs.
pub(crate) const FOR_SEARCH: &[Feature] = &[Feature::Disk, Feature::Seccomp, Feature::Scheduler];

/// Whether this machine has `feature`. If not, reports the test as skipped, or panics under [`REQUIRED`].
pub(crate) fn has(feature: Feature) -> bool {
    static MISSING: LazyLock<BTreeMap<Feature, String>> = LazyLock::new(probe);
    let Some(cause) = MISSING.get(&feature) else { return true };
    assert!(
        env::var_os(REQUIRED).is_none(),
        "{REQUIRED} is set, but this machine lacks the feature {feature:?}: {cause}"
    );
    skip(&format!("tests that need the feature {feature:?} ({cause})"));
    false
}

pub(crate) fn has_all(features: &[Feature]) -> bool {
    features.iter().copied().all(has)
}

/// Reports that a test leaves out `what`. The test harness would hide the output of `eprintln!`.
pub(crate) fn skip(what: &str) {
    writeln!(io::stderr(), "skipped: {what}").expect("standard error is open");
}

/// The path of Python, if this machine has it. A wrapper in its place would start more slowly than
/// faults are healed.
pub(crate) fn python() -> Option<&'static str> {
    static PATH: LazyLock<Option<String>> = LazyLock::new(|| {
        let mut python = Command::new("python3");
        python.current_dir(env::temp_dir()).args(["-c", "import sys; print(sys.executable)"]);
        Some(String::from_utf8_lossy(&python.output().ok()?.stdout).trim().to_string())
    });
    if PATH.is_none() {
        eprintln!("left out: needs python3");
    }
    PATH.as_deref()
}

/// Reports a skipped test unless `program` is installed.
pub(crate) fn has_program(program: &str) -> bool {
    let is_installed = Command::new(program).arg("--version").output().is_ok();
    if !is_installed {
        skip(&format!("a test that needs {program}"));
    }
    is_installed
}

pub(crate) fn has_faketime() -> bool {
    let is_installed = Command::new("faketime").arg("--version").output().is_ok();
    if !is_installed {
        eprintln!("left out: needs the package faketime");
    }
    is_installed
}

/// Returns the missing features, each with the system call that failed.
fn probe() -> BTreeMap<Feature, String> {
    use Feature::*;

    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
    let program = compiled_probe(dir.path());

    let mut missing = BTreeMap::new();
    for feature in [Sandbox, Disk, Seccomp, TimeOfDay, Scheduler] {
        let mut probe = Command::new(&program);
        let output = probe.arg(format!("{feature:?}")).current_dir(&dir).output().expect("it runs");
        if !output.status.success() {
            missing.insert(feature, String::from_utf8_lossy(&output.stderr).trim().to_string());
        }
    }
    missing
}

/// Returns the program of `probe.c`. Each slow test is a process, and only the first compiles it, in `dir`.
fn compiled_probe(dir: &Path) -> PathBuf {
    let source = include_str!("probe.c");
    let mut hasher = DefaultHasher::new();
    hasher.write(source.as_bytes());
    let program = dir.with_file_name(format!("probe-{:016x}", hasher.finish()));

    if !program.exists() {
        fs::write(dir.join("probe.c"), source).expect("ours");
        let compiled =
            Command::new("cc").args(["-o", "probe", "probe.c"]).current_dir(dir).status();
        assert!(compiled.expect("cc runs, because it has linked this test").success());
        // Other tests see a complete program or none.
        fs::rename(dir.join("probe"), &program).expect("ours");
    }
    program
}

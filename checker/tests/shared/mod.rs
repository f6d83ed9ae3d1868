//! The fixture of all tests of programs. A test creates a [`Project`], which is a directory; writes
//! files; runs a command there; and asserts its [`Output`]. A plain test does the same in a text file:
//! see [`cases`]. This file finds the programs under test. No file here knows a single test.
#![allow(dead_code, unused_imports, unused_macros, reason = "each test program uses a part")]

pub(crate) mod cases;
pub(crate) mod machine;
pub(crate) mod matching;
mod nodes;
mod output;
pub(crate) mod page;
mod project;
pub(crate) mod shell;
mod turns;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Once;
use std::time::{Duration, Instant, SystemTime};
use std::{env, fs, thread};

pub(crate) use cases::{cases, tests};
pub(crate) use nodes::{recorded_test, step};
pub(crate) use output::{Output, Run, Text, interrupt, json_lines};
pub(crate) use project::Project;
pub(crate) use turns::wait_for_turn;

const PROGRAMS: [&str; 3] = ["quorate-node", "kv", "quorate-etcd"];

/// The path of the checker. The other programs are beside it.
pub(crate) fn checker_path() -> &'static Path {
    Path::new(env!("CARGO_BIN_EXE_checker"))
}

/// The directory of all programs.
pub(crate) fn programs() -> &'static Path {
    checker_path().parent().expect("a program is in a directory")
}

/// The checker, without arguments. A run without `--seed` gets [`seed`].
pub(crate) fn checker() -> Command {
    let mut command = Command::new(checker_path());
    command.env("CHECKER_SEED", seed()).env_remove("PYTHONUNBUFFERED");
    command
}

/// The value of `SEED`, or a fixed seed.
pub(crate) fn seed() -> String {
    env::var("SEED").unwrap_or(String::from("1"))
}

/// A generator whose seed is printed, and set by `SEED=`.
pub(crate) fn random() -> fastrand::Rng {
    let seed = env::var("SEED").map_or(7, |seed| seed.parse().expect("SEED is a number"));
    println!("SEED={seed}");
    fastrand::Rng::with_seed(seed)
}

/// The path of a program of the node. Builds the programs only if they are missing or older than their
/// sources, as after `cargo test -p checker`.
pub(crate) fn program(name: &str) -> PathBuf {
    static BUILT: Once = Once::new();
    let checker = checker_path();
    BUILT.call_once(|| {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let common = changed(&root.join("node")).max(changed(&root.join("Cargo.lock")));
        let is_current = |name: &&str| {
            let own = (*name == "quorate-etcd").then(|| changed(&root.join("node/etcd")));
            changed(&checker.with_file_name(name)) > common.max(own.flatten())
        };
        if !PROGRAMS.iter().all(is_current) {
            build_programs();
        }
    });
    checker.with_file_name(name)
}

/// The path of the node program.
pub(crate) fn node() -> PathBuf {
    program("quorate-node")
}

/// The path of an example of the checker. Builds all of them.
pub(crate) fn example(name: &str) -> PathBuf {
    build_programs();
    checker_path().with_file_name("examples").join(name)
}

/// Builds all programs and examples, in the profile of this test. A test that was started without cargo
/// uses the programs that are there.
fn build_programs() {
    static BUILT: Once = Once::new();
    let Some(cargo) = env::var_os("CARGO") else { return };
    BUILT.call_once(|| {
        let mut build = Command::new(cargo);
        // With another selection, cargo would build the dependencies again with other features.
        build.args(["build", "--quiet", "--workspace", "--bins", "--examples"]);
        let profile = checker_path().parent().and_then(Path::file_name).expect("a directory");
        if profile != "debug" {
            build.arg("--profile").arg(profile);
        }
        // Cargo sets these for a test. The build script of ring watches them, and would run again.
        for (name, _) in env::vars_os() {
            let text = name.to_string_lossy();
            if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
                build.env_remove(&name);
            }
        }
        assert!(build.status().expect("cargo runs").success(), "the programs are built");
    });
}

/// The time of the latest change of a file, or of the sources of programs in a directory. `None` if
/// there is no such file. Within `node`, leaves out `etcd`, on which the other programs do not depend.
fn changed(path: &Path) -> Option<SystemTime> {
    let Ok(entries) = fs::read_dir(path) else { return fs::metadata(path).ok()?.modified().ok() };
    let is_source = |path: &PathBuf| {
        let is_other = ["tests", "benches", "examples", "README.md", "node/etcd"]
            .map(|end| path.ends_with(end));
        !is_other.contains(&true)
    };
    let paths = entries.map(|entry| entry.expect("it is listed").path());
    paths.filter(is_source).filter_map(|path| changed(&path)).max()
}

/// The files in `dir` that have this extension, in the order of their names.
pub(crate) fn files_in(dir: impl AsRef<Path>, extension: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).expect("a directory");
    let mut files = Vec::from_iter(entries.map(|entry| entry.expect("it is listed").path()));
    files.retain(|file| file.extension().is_some_and(|end| end == extension));
    files.sort();
    files
}

/// The result of one look at a condition.
pub(crate) trait Look {
    type Found;
    fn found(self) -> Option<Self::Found>;
}

impl Look for bool {
    type Found = ();
    fn found(self) -> Option<()> {
        self.then_some(())
    }
}

impl<T> Look for Option<T> {
    type Found = T;
    fn found(self) -> Option<T> {
        self
    }
}

/// Calls `look` until it returns true or something; panics after a minute. `what`: the condition.
pub(crate) fn eventually<L: Look>(what: &str, mut look: impl FnMut() -> L) -> L::Found {
    let started = Instant::now();
    loop {
        if let Some(found) = look().found() {
            return found;
        }
        assert!(started.elapsed() < Duration::from_secs(60), "not in a minute: {what}");
        // A long wait must not take the processor from what it waits for.
        let (least, most) = (Duration::from_millis(2), Duration::from_millis(20));
        thread::sleep((started.elapsed() / 50).clamp(least, most));
    }
}

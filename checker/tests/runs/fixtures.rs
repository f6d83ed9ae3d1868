//! The systems under test that several modules use, each in a new [`Project`]. A function returns `None`
//! if this machine cannot run its system.

use std::fs;
use std::time::{Duration, Instant};

use crate::shared::machine::{FOR_SEARCH, Feature};
use crate::shared::{self, Output, Project, Run};

pub(crate) const RAFT: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/calibration/raft.toml");

pub(crate) const APPLICATION: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/calibration/application.toml");

/// For searches of the systems in `scripts/calibration`, whose programs are the checker's examples.
pub(crate) fn with_examples() -> Option<Project> {
    Project::with(FOR_SEARCH).inspect(|_| drop(shared::example("raft-store")))
}

/// Writes `changed.toml`, the description of the Raft with one change.
pub(crate) fn change_raft(project: &Project, change: impl Fn(String) -> String) {
    let original = fs::read_to_string(RAFT).expect("it is in the repository");
    let changed = change(original.clone());
    assert_ne!(changed, original);
    project.write("changed.toml", changed);
}

/// Writes a correct HTTP store, `store.py`, and the client of `checker new`, `client.py`.
pub(crate) fn write_http_store(project: &Project) {
    project.expect("new starter", 0, &[]);
    project.write("store.py", include_str!("descriptions/store.py"));
}

/// A system of test commands without a server, and one whose node does nothing.
pub(crate) const EMBEDDED: &str = "commands = 'commands'";
pub(crate) const SERVER: &str =
    "commands = 'commands'\nrun = 'exec sleep 1000'\nready = 'true'\nnodes = 1";

/// As [`SERVER`], but its node is the program `node` in the project. `ready`: that field.
pub(crate) fn own_server(ready: &str) -> String {
    SERVER.replace("sleep 1000", "{{here | quote}}/node").replace("'true'", &format!("'{ready}'"))
}

/// A test command that always succeeds.
pub(crate) const DRIVER: (&str, &str) = ("parallel_driver_a", "true");

/// `report FIELDS` writes an assertion as an old SDK does, which empties its file.
pub(crate) const REPORT: &str = r#"report() { sh -c 'echo "{\"antithesis_assert\":{$0}}" >"$ANTITHESIS_SDK_LOCAL_OUTPUT"' "$1"; }"#;

/// A system with these test commands, each with its name and its shell script.
pub(crate) fn with_commands(description: &str, commands: &[(&str, &str)]) -> Option<Project> {
    let project = Project::with_python(FOR_SEARCH)?;
    project.describe(&[description]);
    fs::create_dir(project.path("commands")).expect("ours");
    for (name, script) in commands {
        project.write_script(&format!("commands/{name}"), &format!("{REPORT}\n{script}"));
    }
    Some(project)
}

/// An embedded store whose setting `habits` selects its mistakes, and a run of it without faults.
pub(crate) const MOODY: &str = include_str!("descriptions/moody.py");
pub(crate) const MOODY_RUN: &str =
    "run db.toml --deterministic --seed 1 --nemesis none --rate 60 --keys 1 --concurrency 3";

pub(crate) fn moody_store() -> Option<Project> {
    let project = Project::with_python(&[Feature::Scheduler])?;
    project.write("moody.py", MOODY);
    project.describe(&["store = ['PYTHON', '-S', 'moody.py', '{{set.habits}}']
    operations = ['read', 'write']
    setup = 'test \"$COLOUR$DB_PASSWORD\" != wrong'
    env = ['WINDOW_SIZE']
    set.habits = 'none'"]);
    Some(project)
}

/// The description of an embedded store with a journal, and a run of it with kills.
pub(crate) const JOURNAL: &str = r#"
store = ["PYTHON", "-S", "journal.py", "{{set.bug}}"]
set.bug = "none"
"#;
pub(crate) const JOURNAL_RUN: &str = "run db.toml --deterministic --nemesis kill --nemesis-interval 1 \
                               --time-limit 3 --rate 60 --keys 2 --concurrency 2 --seed 1";

pub(crate) fn journal_store() -> Option<Project> {
    let project = Project::with_python(&[Feature::Disk, Feature::Scheduler])?;
    project.write("journal.py", include_str!("descriptions/journal.py"));
    Some(project)
}

/// Asserts that no file in the store has `Marker7`, with which every password in tests starts.
#[track_caller]
pub(crate) fn assert_no_password(project: &Project) {
    assert_eq!(&*project.command("grep").words("-rl Marker7 store").expect(1, &[]), "");
}

/// Returns the output of a complete shrinking. `search`: the output of a search that began at `started`.
///
/// A search stops to remove faults after 36 s of real time or more, which a busy machine may reach. Then
/// this function follows the search's advice, and shrinks on without a time limit.
#[track_caller]
pub(crate) fn finish_shrinking(project: &Project, search: Output, started: Instant) -> Output {
    if !search.contains("out of time") {
        return search;
    }
    assert!(started.elapsed() >= Duration::from_secs(36), "the search gave up early: {search}");
    project.expect("run --replay store/latest --shrink", 1, &[])
}

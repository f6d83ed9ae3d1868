//! The files of runs: one directory for each, below `--store`.
//!
//! ```text
//!   store/NAME/TIMESTAMP/   test.json       configuration and faults, for `checker run --replay`
//!                           history.jsonl   invocations and completions, for `checker verify`
//!                           leaders.jsonl   which nodes claimed to lead, and when
//!                           record.json     the facts from which the verdict was decided
//!                           schedule.txt    the faults in the notation of `--schedule`
//!                           results.json    the verdict and its reasons
//!                           calls.bin       of a deterministic run: checkpoints of its calls
//!                           capture.pcapng  of its replay: the packets and the writes to disks
//!                           description/    the user's description, and the files that it names
//!                           report.html     the report for users
//!                           timeline.txt    the rows of its timeline
//!                           nodes/N/        log, cluster file and data of node N, and the rate of
//!                                           its clock, if the run could set clocks
//!   store/latest            link to the newest of these directories
//!   store/campaign-*.jsonl  the journal of a campaign: see `campaign/journal`
//! ```

use std::io::ErrorKind::{AlreadyExists, NotFound};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use std::{fs, io};

use quorate_client::wire::NodeId;
use quorate_terminal::stdio::located;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::plan::{self, Plan};

mod checkout;
mod copy;
mod determinism;
mod found;
mod label;
pub(crate) mod passwords;
mod replay;
mod results;
pub(crate) mod upgrade;
pub(crate) mod variables;

pub(crate) use copy::copy;
pub(crate) use determinism::{CHECKPOINTS, Calls, TRACE};
pub(crate) use found::{Found, is_journal, journal_name};
pub(crate) use label::Label;
pub(crate) use replay::{plan_replay, read_finding};
pub(crate) use results::{
    Cause, Expectation, Outage, RESULTS, Results, RuleWithRemedy, ServiceOutage, StoredFinding,
    UsedWaiver,
};

pub(crate) use crate::error::FileError as Error;

// Names of files in the directory of a run.
pub(crate) const TEST: &str = "test.json";
pub(crate) const HISTORY: &str = "history.jsonl";
pub(crate) const LEADERS: &str = "leaders.jsonl";
pub(crate) const SCHEDULE: &str = "schedule.txt";
const RECORD: &str = "record.json";
pub(crate) const REPORT: &str = "report.html";
pub(crate) const TIMELINE: &str = "timeline.txt";

/// The page of all campaigns in a store.
pub(crate) const SUMMARY: &str = "summary.html";

/// The text of a bundle, which lies beside its run.
pub(crate) const ISSUE: &str = "ISSUE.md";

/// The directory of one run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct RunDir(PathBuf);

impl RunDir {
    /// Creates a directory in `store` for a run with this name. Errors contain the path.
    pub(crate) fn create(store: &Path, name: &str) -> io::Result<RunDir> {
        const RETRIES_MAX: u32 = 10_000;
        let mut retries = 0..RETRIES_MAX;
        let mut time = SystemTime::now();
        loop {
            let dir = store.join(name).join(time_in_name(time));
            let parent = fs::create_dir_all(store.join(name)).map_err(located(store));
            match parent.and_then(|()| fs::create_dir(&dir).map_err(located(&dir))) {
                // Another run may have taken this time, or have just removed the empty parent.
                Err(error)
                    if matches!(error.kind(), AlreadyExists | NotFound)
                        && retries.next().is_some() =>
                {
                    time += Duration::from_millis(1);
                }
                created => {
                    created?;
                    fs::create_dir(dir.join("nodes")).map_err(located(&dir))?;
                    return Ok(RunDir(dir));
                }
            }
        }
    }

    /// Makes `latest` of its store point to this run. The change is atomic, so that `latest` always
    /// exists, even if other runs change it.
    pub(crate) fn make_latest(&self, store: &Path) -> io::Result<()> {
        let latest = store.join("latest");
        let new = store.join(format!(".latest-{}-{:x}", std::process::id(), fastrand::u64(..)));
        let relative = self.0.strip_prefix(store).expect("the directory was created in this store");
        symlink(relative, &new).map_err(located(&new))?;
        fs::rename(&new, &latest).map_err(located(&latest))
    }

    /// Deletes the directory with its contents.
    pub(crate) fn remove(self) -> io::Result<()> {
        fs::remove_dir_all(&self.0).map_err(located(&self.0))?;
        // Fails if the directory contains other runs, which is fine.
        let _ = self.0.parent().map(fs::remove_dir);
        Ok(())
    }

    /// The directory at `path`, which exists.
    pub(crate) fn at(path: &Path) -> RunDir {
        RunDir(path.to_path_buf())
    }

    /// Deletes the data directories of all nodes, but not their logs.
    pub(crate) fn remove_data(&self, ids: &[NodeId]) -> io::Result<()> {
        ids.iter().try_for_each(|id| {
            let data = quorate_harness::nodes::data(&self.nodes(), *id);
            match fs::remove_dir_all(&data) {
                Err(error) if error.kind() == NotFound => Ok(()),
                removed => removed.map_err(located(&data)),
            }
        })
    }

    /// The path of the directory.
    pub(crate) fn path(&self) -> &Path {
        &self.0
    }

    /// The directory for a copy of the description and its files.
    pub(crate) fn description(&self) -> PathBuf {
        self.0.join("description")
    }

    /// The directory for the files of the nodes.
    pub(crate) fn nodes(&self) -> PathBuf {
        self.0.join("nodes")
    }

    /// The path of the history.
    pub(crate) fn history(&self) -> PathBuf {
        self.0.join(HISTORY)
    }

    /// The path of the record of leaders.
    pub(crate) fn leaders(&self) -> PathBuf {
        self.0.join(LEADERS)
    }

    /// Writes the plan of the run, without its passwords and the values of its variables.
    pub(crate) fn write_plan(&self, plan: &Plan) -> io::Result<()> {
        let mut stored = variables::without_values(plan);
        passwords::mask_plan_json(&mut stored);
        replace_file(&self.0.join(TEST), &format!("{stored:#}\n"))
    }

    /// Writes the results of the run.
    pub(crate) fn write_results(&self, results: &impl Serialize) -> io::Result<()> {
        self.write(RESULTS, results)
    }

    pub(crate) fn write_schedule(&self, text: &str) -> io::Result<()> {
        replace_file(&self.0.join(SCHEDULE), &passwords::mask(text))
    }

    /// Writes the facts of the run.
    pub(crate) fn write_record(&self, record: &impl Serialize) -> io::Result<()> {
        self.write(RECORD, record)
    }

    fn write(&self, name: &str, contents: &impl Serialize) -> io::Result<()> {
        let file = self.0.join(name);
        let mut json = serde_json::to_value(contents).expect("all keys are text");
        passwords::mask_json(&mut json);
        replace_file(&file, &format!("{json:#}\n"))
    }
}

impl Plan {
    /// Reads the plan of the run in `dir`.
    pub(crate) fn read(dir: &Path) -> Result<Plan, Error> {
        let file = dir.join(TEST);
        Plan::from_json(read(&file)?).map_err(|why| Error::malformed(&file, why))
    }

    /// As [`Plan::read`], for code that computes with the description, the nodes or the clients.
    pub(crate) fn read_checked(dir: &Path) -> Result<Plan, Error> {
        let plan = Plan::read(dir)?;
        let described = plan.target.description().map_or(Ok(()), |system| system.check_text());
        let checked = described.and_then(|()| plan::check_counts(&plan));
        checked.map(|()| plan).map_err(|why| Error::malformed(&dir.join(TEST), why))
    }
}

/// The version of the checker that has made the run in `dir`, unless it is this one.
pub(crate) fn other_version(dir: &Path) -> Option<String> {
    Plan::other_version(&read(&dir.join(TEST)).ok()?).map(String::from)
}

/// A time in the name of a file. Like Jepsen's, it has no colons, which have a meaning in some tools.
pub(crate) fn time_in_name(time: SystemTime) -> String {
    humantime::format_rfc3339_millis(time).to_string().replace([':', '-'], "")
}

/// Writes a file so that neither a kill nor a full disk leaves half of it. Errors contain the path.
pub(crate) fn replace_file(file: &Path, contents: &str) -> io::Result<()> {
    let write_in_place = || fs::write(file, contents).map_err(located(file));
    // A link or a device, such as /dev/stdout, must stay what it is.
    if fs::symlink_metadata(file).is_ok_and(|metadata| !metadata.is_file()) {
        return write_in_place();
    }

    let new = file.with_added_extension(format!("{:08x}.new", fastrand::u32(..)));
    let Err(error) = fs::write(&new, contents).and_then(|()| fs::rename(&new, file)) else {
        return Ok(());
    };
    let _ = fs::remove_file(&new);
    match error.kind() {
        // Only the file itself may be writable, or be mounted into a container.
        io::ErrorKind::PermissionDenied
        | io::ErrorKind::ReadOnlyFilesystem
        | io::ErrorKind::ResourceBusy => write_in_place(),
        _ => Err(located(file)(error)),
    }
}

/// Reads a file of JSON.
fn read<T: DeserializeOwned>(file: &Path) -> Result<T, Error> {
    let text = fs::read(file).map_err(|error| Error::io(file, error))?;
    let text = quorate_terminal::text::decode(&text).map_err(|why| Error::malformed(file, why))?;
    serde_json::from_str(&text).map_err(|error| Error::malformed(file, error))
}

/// Splits a line into its time, in nanoseconds after `started`, and its text. The time is `None` if
/// the line has none.
pub(crate) fn dated(line: &str, started: SystemTime) -> (Option<i64>, &str) {
    let Some((date, text)) = line.split_once(' ') else { return (None, line) };
    let Ok(time) = humantime::parse_rfc3339(date) else { return (None, line) };
    let since = match time.duration_since(started) {
        Ok(after) => after.as_nanos() as i64,
        Err(before) => -(before.duration().as_nanos() as i64),
    };
    (Some(since), text.trim_start())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_of_0_4_are_read_whole() {
        for sample in ["storm", "commands", "running", "search/bank-search/20261229T175011.036Z"] {
            let dir = Path::new("tests/releases/0.4").join(sample);
            let stored: serde_json::Value = read(&dir.join(TEST)).expect("it is there");
            let written = Plan::read(&dir).expect("it is valid").json();
            for (key, value) in stored.as_object().expect("a map") {
                assert!(
                    ["version", "format"].contains(&key.as_str()) || written[key] == *value,
                    "{sample}: {key}"
                );
            }
        }
    }

    #[test]
    fn run_is_created_while_another_removes_the_last_one() {
        let store = tempfile::tempdir().expect("a directory");
        let create_and_remove = || RunDir::create(store.path(), "kill")?.remove();
        std::thread::scope(|scope| {
            for _ in 0..2 {
                scope.spawn(|| (0..1_000).try_for_each(|_| create_and_remove()).expect("no race"));
            }
        });
    }

    #[test]
    fn latest_points_to_the_newest_run() {
        let store = tempfile::tempdir().expect("a directory");
        for seed in [1, 2] {
            let dir = RunDir::create(store.path(), "kill").expect("it can be made");
            dir.make_latest(store.path()).expect("it can be linked");
            dir.write_plan(&Plan::default().with(serde_json::json!({"seed": seed})))
                .expect("it can be written");
            let test = Plan::read(&store.path().join("latest")).expect("it was written");
            assert_eq!(test.seed, seed);
        }
        assert_eq!(fs::read_dir(store.path().join("kill")).expect("a directory").count(), 2);
    }
}

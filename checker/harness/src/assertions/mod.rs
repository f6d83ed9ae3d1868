//! Collects the assertions that nodes, clients and commands report as lines of JSON.
//!
//! Old SDKs empty their file when they start. So each start of a program gets a new directory, outside the
//! simulated disk. In a sandbox, each of its processes even gets a file of its own.
//!
//! These directories are below `nodes/assertions` in the directory of the run.
//!
//! - A line that cannot be read makes the run vacuous: one that is malformed or cut off, has a
//!   misspelt key, or is in another file of the directory. So does a file that shrinks, because an
//!   old SDK may have erased the lines of another process.
//! - The line `ignored` of the output lists other files, and other events such as
//!   `antithesis_guidance`.
//! - The C++ SDK does not flush. In a search or a deterministic run, the checker makes glibc do
//!   that.
//! - The Python SDK prints a notice on standard output. In a client program, the checker reports
//!   that as a harmless mistake.
//! - The random numbers of the SDKs come from their usual sources, which repeat in a deterministic
//!   run.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant, SystemTime};
use std::{fs, io};

use quorate_lab::budget::{Excess, Meter, Size};
use quorate_lab::sandbox::SDK_FILE_VARIABLE;
use quorate_scheduler::guest;

use crate::lock::lock;

mod files;
mod json;
mod line;

use files::{Contents, Directory, Limits, Line};
pub use line::Assertion;
use line::{Evaluation, Parsed};

/// The directory below that of the nodes.
pub const DIR: &str = "assertions";

const DIRECTORY_VARIABLE: &str = "ANTITHESIS_OUTPUT_DIR";

/// The names of [`AssertionFiles::variables`].
pub const VARIABLES: [&str; 2] = [SDK_FILE_VARIABLE, DIRECTORY_VARIABLE];

/// The most assertions of a run. Further ones count only if they are the first to fail.
const ASSERTIONS_MAX: usize = 10_000;

/// The most events and files that are named as ignored.
const IGNORED_MAX: usize = 10;

const FLUSH_REMEDY: &str = "a failure may be lost in its buffer; write a line at the start, and flush each. With --deterministic, C and C++ need no flush";

const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// The interval in virtual time, until there is a first line. Most systems never write one, and each
/// system call slows their runs.
const FIRST_VIRTUAL_INTERVAL: Duration = Duration::from_secs(3);

/// The assertions of one run. Clones share their state. The default collects none.
#[derive(Clone, Default)]
pub struct Assertions(Option<Arc<Mutex<Collector>>>);

/// The files of one start of a program. They are read until this is dropped, and then once more.
#[derive(Default)]
pub struct AssertionFiles {
    /// The environment variables that name them.
    pub variables: Vec<(&'static str, String)>,
    _in_use: Arc<()>,
}

/// All that was reported so far.
#[derive(Clone, Debug, Default)]
pub struct Reported {
    /// By the id of the assertion.
    pub assertions: BTreeMap<String, Evaluations>,
    /// The first line that could not be read, with the remedy.
    pub mistake: Option<String>,
    /// Events and files that are not assertions, as in `the event "start"`.
    pub ignored: BTreeSet<String>,
}

/// The first pass and the first failure of an assertion.
#[derive(Clone, Debug)]
pub struct Evaluations {
    /// The assertion.
    pub assertion: Assertion,
    /// When it passed.
    pub passed: Option<SystemTime>,
    /// Its failure.
    pub failure: Option<Failure>,
}

/// The failure of an assertion.
#[derive(Clone, Debug)]
pub struct Failure {
    /// A time at or soon after it.
    pub time: SystemTime,
    /// The program, as in `n2` or `a client`.
    pub reporter: String,
    /// JSON; empty if there are none.
    pub details: String,
}

struct Collector {
    dir: PathBuf,
    meter: Meter,
    limits: Limits,
    /// Number of the starts of programs.
    starts: u64,
    open: Vec<(Directory, Weak<()>)>,
    polled: Instant,
    reported: Reported,
    /// By the reporter.
    deliveries: BTreeMap<String, Deliveries>,
}

/// What became of the files that a program has opened.
#[derive(Default)]
struct Deliveries {
    empty_files: u64,
    filled_files: u64,
    /// Whether it has once ended by itself, which flushes its buffers.
    has_exited: bool,
}

impl Deliveries {
    /// A few empty files may come from kills between an `open` and a `write`.
    fn seem_buffered(&self) -> bool {
        // In virtual time, kills are frequent, and the C library has no buffer.
        let least =
            if guest::is_scheduled() { self.filled_files + 1 } else { self.filled_files.max(1) };
        !self.has_exited && self.empty_files >= least
    }
}

impl Assertions {
    /// `nodes_dir`: the directory for the files of all nodes; must exist.
    pub fn new(nodes_dir: &Path, meter: Meter) -> io::Result<Assertions> {
        let budgets = meter.budgets();
        Ok(Assertions(Some(Arc::new(Mutex::new(Collector {
            dir: nodes_dir.canonicalize()?.join(DIR),
            meter,
            limits: Limits { line_bytes: budgets.line_bytes, left_bytes: budgets.log_bytes },
            starts: 0,
            open: Vec::new(),
            polled: Instant::now(),
            reported: Reported::default(),
            deliveries: BTreeMap::new(),
        })))))
    }

    /// Creates the files for a start of a program. `reporter`: its name in sentences.
    pub fn create_files(&self, reporter: &str) -> io::Result<AssertionFiles> {
        let Some(collector) = &self.0 else { return Ok(AssertionFiles::default()) };
        let mut collector = lock(collector);
        collector.starts += 1;
        let name = reporter.rsplit(' ').next().unwrap_or_default();
        let name: String = name.chars().take(50).collect();
        let dir = collector.dir.join(format!("{}-{name}", collector.starts));
        fs::create_dir_all(&dir)?;

        let variables = vec![
            (SDK_FILE_VARIABLE, dir.join(files::OF_SDKS).to_string_lossy().into_owned()),
            (DIRECTORY_VARIABLE, dir.to_string_lossy().into_owned()),
        ];
        let in_use = Arc::new(());
        collector.open.push((Directory::new(dir, reporter.to_string()), Arc::downgrade(&in_use)));
        Ok(AssertionFiles { variables, _in_use: in_use })
    }

    /// Notes that a program has ended by itself.
    pub fn note_exit(&self, reporter: &str) {
        if let Some(collector) = &self.0 {
            lock(collector).deliveries.entry(reporter.to_string()).or_default().has_exited = true;
        }
    }

    /// Reads the new lines, unless the previous reading is recent.
    pub fn poll(&self) {
        let Some(collector) = &self.0 else { return };
        let mut collector = lock(collector);
        let is_unused = collector.limits.left_bytes == collector.meter.budgets().log_bytes;
        let interval =
            if is_unused && guest::is_scheduled() { FIRST_VIRTUAL_INTERVAL } else { POLL_INTERVAL };
        if collector.polled.elapsed() >= interval {
            collector.read(false);
        }
    }

    /// An assertion that has failed so far.
    pub fn failed(&self) -> Option<Assertion> {
        let collector = lock(self.0.as_ref()?);
        collector.reported.failed().map(|evaluations| evaluations.assertion.clone())
    }

    /// Reads all lines that are left, and removes the directories without any.
    pub fn finish(&self) -> Reported {
        let Some(collector) = &self.0 else { return Reported::default() };
        let mut collector = lock(collector);
        collector.read(true);
        if let Some((reporter, _)) =
            collector.deliveries.iter().find(|(_, files)| files.seem_buffered())
        {
            let mistake = format!(
                "{reporter} opened its file of assertions, but no line arrived, so {FLUSH_REMEDY}"
            );
            collector.reported.mistake.get_or_insert(mistake);
        }
        // Fails unless it is empty.
        let _ = fs::remove_dir(&collector.dir);
        collector.reported.clone()
    }
}

impl std::fmt::Debug for Assertions {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Assertions")
    }
}

impl Collector {
    fn read(&mut self, is_last_reading: bool) {
        let Collector { open, limits, reported, meter, deliveries, .. } = self;
        let line_max = Size(limits.line_bytes);
        open.retain_mut(|(directory, in_use)| {
            let is_in_use = in_use.strong_count() > 0;
            let has_ended = is_last_reading || !is_in_use;
            let reporter = directory.reporter.clone();
            directory
                .read(has_ended, limits, &mut |line| reported.add(&line, &reporter, &line_max));
            if limits.left_bytes == 0 {
                meter.report(Excess::Assertions);
                directory.discard_unread();
            }
            if has_ended {
                let of_reporter = deliveries.entry(reporter).or_default();
                for is_filled in directory.opened_files() {
                    of_reporter.filled_files += u64::from(is_filled);
                    of_reporter.empty_files += u64::from(!is_filled);
                }
                reported.add_other_files(directory);
                directory.remove_if_empty();
            }
            !has_ended
        });
        self.polled = Instant::now();
    }
}

impl Reported {
    fn failed(&self) -> Option<&Evaluations> {
        self.assertions.values().find(|evaluations| evaluations.failure.is_some())
    }

    fn add_other_files(&mut self, directory: &Directory) {
        for (name, has_assertions) in directory.other_files() {
            if has_assertions {
                let reporter = &directory.reporter;
                self.mistake.get_or_insert(format!("{reporter} wrote assertions to {name:?}, which is not read; append them to a plain file sdk.jsonl"));
            } else {
                self.ignore(format!("the file {name:?} in ${DIRECTORY_VARIABLE}"));
            }
        }
    }

    fn ignore(&mut self, what: String) {
        if self.ignored.len() < IGNORED_MAX {
            self.ignored.insert(what);
        }
    }

    fn add(&mut self, line: &Line<'_>, reporter: &str, line_max: &Size) {
        let with_remedy = |why| format!("{why}; write one object of JSON on each line");
        let parsed = match line.contents {
            Contents::Whole(bytes) => line::parse(bytes).map_err(with_remedy),
            Contents::CutOff(bytes) => line::parse(bytes)
                .map_err(|why| format!("{why}; the line is cut off, so {FLUSH_REMEDY}")),
            Contents::TooLong => Err(format!(
                "it has over {line_max}; end each line, or raise the limit with --budget line=SIZE"
            )),
            Contents::Erased => {
                Err(String::from("the file was emptied; append to it, or use a newer SDK"))
            }
        };
        match parsed {
            Ok(Parsed::Assertion(assertion, evaluation)) => {
                self.evaluate(assertion, evaluation, line.time, reporter)
            }
            Ok(Parsed::Event(name)) => self.ignore(format!("the event {name:?}")),
            Ok(Parsed::Nothing) => {}
            Err(why) => {
                let Line { file, number, .. } = line;
                let describe = || {
                    format!(
                        "{reporter} wrote an unreadable assertion in {}:{number}: {why}",
                        file.display()
                    )
                };
                self.mistake.get_or_insert_with(describe);
            }
        }
    }

    fn evaluate(
        &mut self,
        assertion: Assertion,
        evaluation: Evaluation,
        time: SystemTime,
        reporter: &str,
    ) {
        if self.assertions.len() >= ASSERTIONS_MAX
            && !self.assertions.contains_key(&assertion.id)
            && (!matches!(evaluation, Evaluation::Failed(_)) || self.failed().is_some())
        {
            return;
        }
        let new = || Evaluations { assertion: assertion.clone(), passed: None, failure: None };
        let known = self.assertions.entry(assertion.id.clone()).or_insert_with(new);
        match evaluation {
            Evaluation::Declared => {}
            Evaluation::Passed => {
                known.passed = Some(known.passed.map_or(time, |first| first.min(time)))
            }
            Evaluation::Failed(details) => {
                if known.failure.as_ref().is_none_or(|first| time < first.time) {
                    known.assertion = assertion;
                    known.failure = Some(Failure { time, reporter: reporter.to_string(), details });
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use quorate_lab::budget::Budgets;

    use super::*;

    const FAILED: &str = r#"{"antithesis_assert":{"message":"sorted","condition":false}}"#;

    /// Lets one program write each of these texts to its file.
    fn collect(texts: &[&str]) -> (Reported, Meter) {
        let dir = tempfile::tempdir().expect("a directory");
        let meter = Meter::new(Budgets { line_bytes: 100, log_bytes: 1_000, ..Budgets::default() });
        let assertions = Assertions::new(dir.path(), meter.clone()).expect("it exists");
        for text in texts {
            let files = assertions.create_files("n1").expect("ours");
            fs::write(&files.variables[0].1, text).expect("ours");
        }
        (assertions.finish(), meter)
    }

    #[test]
    fn failure_survives_a_restart_a_broken_line_and_an_endless_one() {
        let long = "x".repeat(250);
        for (texts, mistake) in [
            (&[FAILED, "\n", ""][..], None),
            (&[FAILED, ""], Some("no line arrived")),
            (&[&format!("{FAILED}\r\n\n{{\"cut")], Some("is cut off")),
            (&[&format!("{{\n{FAILED}\n")], Some("process.jsonl:1: it is not JSON")),
            (&[&format!("\n{long}\n{FAILED}\n")], Some("process.jsonl:2: it has over 100 bytes")),
        ] {
            let (reported, meter) = collect(texts);
            assert!(reported.failed().is_some() && meter.exceeded().is_none(), "{texts:?}");
            assert_eq!(reported.mistake.is_some(), mistake.is_some(), "{reported:?}");
            assert!(reported.mistake.unwrap_or_default().contains(mistake.unwrap_or_default()));
        }

        let (reported, meter) = collect(&[&format!("{FAILED}\n{}", long.repeat(10))]);
        assert!(reported.failed().is_some());
        assert_eq!(meter.exceeded().map(|exceeded| exceeded.excess), Some(Excess::Assertions));
    }
}

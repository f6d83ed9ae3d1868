//! The runs and the campaigns below a directory, as text, as a page and as JUnit XML.
//!
//! It reads only the files of a store, and starts no run.
//!
//! `summary.html` has the smallest run of each cause. For a search, or a campaign of over 1,000
//! seeds, `summary.xml` has test cases only for the first three seeds of each cause.

use std::fmt;
use std::path::{Path, PathBuf};

use quorate_terminal::printable::printable;
use quorate_terminal::{counted, stdio};

use super::conclusion::{Conclusion, Kind};
use super::{Header, Role, Suite, write_suites};
use crate::exit_code::{BAD_ARGUMENTS, CHECKER_FAILED, Verdict};
use crate::plan::Plan;
use crate::report;
use crate::storage::{self, Error, Label, Results, replace_file};
use crate::verdict::many::{Decision, ManyRuns, RunResult, decide_many};

mod campaigns;
mod missing;
mod page;
mod table;

use campaigns::{Campaigns, LISTED_MAX};
use table::Table;

use crate::storage::Found;

/// The JUnit file that a summary of campaigns writes beside its page.
const JUNIT: &str = "summary.xml";

/// All that is below a directory.
struct Summary {
    dir: PathBuf,
    campaigns: Campaigns,
    /// In the order of their starts. The seeds of large campaigns are left out.
    runs: Vec<Run>,
    /// One sentence for each run that cannot be read.
    unreadable: Vec<String>,
    must_be_complete: bool,
    /// Whether the user has asked for that, and so expects a campaign.
    expects_campaign: bool,
}

struct Run {
    dir: PathBuf,
    test: Plan,
    label: Label,
    /// The results of the run; `None` if it has no verdict.
    results: Option<Results>,
}

/// Prints the summary, and writes its files. Returns the worst verdict of all, and the details.
/// `complete`: `--complete` or its opposite, if the user has given one.
pub(crate) fn print(
    dir: &Path,
    complete: Option<bool>,
    junit: Option<&Path>,
) -> Result<(Verdict, Conclusion), Error> {
    let summary = Summary::read(dir, complete)?;
    for problem in summary.problems() {
        stdio::print_error(format_args!("checker: {}", printable(&problem)));
    }
    let printed = stdio::print(crate::terminal::with_colour(&summary.to_string()));
    printed.map_err(|error| Error::io(Path::new("standard output"), error))?;

    if let Some(file) = junit {
        write_suites(file, &summary.suites())
            .map_err(|error| Error::malformed(Path::new("--junit"), error))?;
    }
    // The verdict stands without these files, as in a directory that cannot be written.
    if !summary.campaigns.tests.is_empty()
        && let Err(error) = summary.write_own_files(junit.is_none())
    {
        stdio::print_error(format_args!("checker: cannot write the files of the summary: {error}"));
    }
    Ok((summary.verdict(), summary.conclusion()))
}

/// Returns the page of a directory as HTML.
pub(crate) fn page(dir: &Path) -> Result<String, Error> {
    Ok(page::render(&Summary::read(dir, None)?))
}

/// Writes the page into its directory, and returns its path.
pub(crate) fn write_page(dir: &Path) -> Result<PathBuf, Error> {
    let file = dir.join(storage::SUMMARY);
    replace_file(&file, &page(dir)?).map_err(|error| Error::io(dir, error))?;
    Ok(file)
}

impl Summary {
    fn read(dir: &Path, complete: Option<bool>) -> Result<Summary, Error> {
        let mut found = Found::default();
        found.add(dir)?;
        if found.runs.is_empty() && found.journals.is_empty() {
            return Err(Error::malformed(
                dir,
                "contains no runs; give the --store of `checker run`",
            ));
        }

        let campaigns = Campaigns::read(found.journals);
        let lists_seeds = campaigns.roles.len() <= LISTED_MAX;
        found.runs.retain(|dir| {
            campaigns.roles.get(dir).is_none_or(|role| lists_seeds && *role != Role::Repeated)
        });
        // The directory of a run is named after its start time.
        found.runs.sort_by_key(|dir| dir.file_name().map(ToOwned::to_owned));

        let mut summary = Summary {
            dir: dir.to_path_buf(),
            campaigns,
            runs: Vec::new(),
            unreadable: Vec::new(),
            must_be_complete: complete != Some(false),
            expects_campaign: complete == Some(true),
        };
        for dir in found.runs {
            match Run::read(&dir) {
                Ok(run) if summary.is_leftover(&run) => {}
                Ok(run) => summary.runs.push(run),
                Err(error) => {
                    summary.unreadable.push(format!("{error}; copy the run again, or remove it"))
                }
            }
        }
        Ok(summary)
    }

    /// Whether a run remains from a campaign that was killed or interrupted, and the journals account for it.
    fn is_leftover(&self, run: &Run) -> bool {
        let is_accusation =
            run.results.as_ref().is_some_and(|results| results.verdict.is_accusation());
        if is_accusation || self.campaigns.roles.contains_key(&run.dir) {
            return false;
        }
        let is_cut_short = run
            .results
            .as_ref()
            .is_none_or(|results| results.ended_early || results.verdict == Verdict::Vacuous);
        let plan = &run.test;
        self.campaigns.tests.iter().any(|test| {
            let is_of_test = match &plan.campaign {
                Some(id) => *id == test.header.test,
                // The runs of format 1 do not name their campaign.
                None => {
                    test.header.format == 1 && plan.command == test.header.command_of(plan.seed)
                }
            };
            let is_replaced = is_cut_short && test.merged.finished.contains(&plan.seed);
            is_of_test && (test.is_search() || plan.purpose.is_auxiliary() || is_replaced)
        })
    }

    /// The runs that no journal names.
    fn single_runs(&self) -> impl DoubleEndedIterator<Item = &Run> {
        self.runs.iter().filter(|run| !self.campaigns.roles.contains_key(&run.dir))
    }

    /// The verdict of the exit code.
    fn verdict(&self) -> Verdict {
        self.decision().verdict_of_summary()
    }

    /// The verdict to show. It is not *valid* if a run has an accepted cause.
    fn shown_verdict(&self) -> Verdict {
        let decision = self.decision();
        decision.accepted().unwrap_or(decision.verdict_of_summary())
    }

    fn conclusion(&self) -> Conclusion {
        let tests = self.campaigns.tests.iter().map(|test| {
            let Header { test: id, name, .. } = &test.header;
            let decision = test.decide(self.must_be_complete);
            let campaign = Conclusion::of_campaign(id, name, &test.merged.results, &decision);
            campaign.in_dir(&self.dir).with("missing", &test.missing).json()
        });
        let runs = self.runs.iter().map(|run| run.conclusion().json());
        Conclusion::new(Kind::Summary, Some(self.shown_verdict()), self.verdict().code())
            .in_dir(&self.dir)
            .with("tests", Vec::from_iter(tests))
            .with("runs", Vec::from_iter(runs))
            .with("problems", self.problems())
    }

    fn decision(&self) -> Decision {
        let mut decisions = Vec::new();
        for test in &self.campaigns.tests {
            // A campaign that was interrupted at once has no effect on the other runs of its store.
            let has_runs = test.merged.results.findings.results().next().is_some();
            if test.is_search()
                || has_runs
                || test.merged.results.changed_file.is_some()
                || self.must_be_complete
            {
                decisions.push(test.decide(self.must_be_complete));
            }
        }

        let mut others = ManyRuns::default();
        others.results.extend(self.single_runs().map(Run::result));
        others
            .results
            .extend(self.failures().into_iter().map(|(verdict, _)| RunResult::of(verdict)));
        if decisions.is_empty() || !others.results.is_empty() {
            decisions.push(decide_many(&others));
        }
        Decision::of_all(decisions)
    }

    /// The verdict on all, unless the last line of a single test has it, or there are only runs.
    fn closing_line(&self) -> Option<String> {
        let verdict = self.shown_verdict();
        match &self.campaigns.tests[..] {
            [] => return None,
            [only] if only.decide(self.must_be_complete).word() == verdict.name() => return None,
            _ => {}
        }
        let (finished, unfinished): (Vec<&Run>, Vec<&Run>) =
            self.single_runs().partition(|run| run.results.is_some());
        let counts = [
            (self.campaigns.tests.len(), "test"),
            (finished.len(), "other run"),
            (unfinished.len(), "unfinished run"),
            (self.failures().len(), "unreadable file"),
        ];
        let parts = counts
            .iter()
            .filter(|(count, _)| *count > 0)
            .map(|(count, noun)| counted(*count as u64, noun));
        let note =
            if unfinished.is_empty() { "" } else { "; a run without a verdict counts as crashed" };
        Some(format!(
            "{} · the worst of {}{note}\n",
            verdict.name(),
            Vec::from_iter(parts).join(", ")
        ))
    }

    /// What fails the summary, beside its runs and seeds.
    fn failures(&self) -> Vec<(Verdict, String)> {
        let unreadable = self.campaigns.unreadable.iter().chain(&self.unreadable);
        let mut failures = Vec::from_iter(unreadable.map(|why| (Verdict::Unreadable, why.clone())));
        let has_seeds =
            self.runs.iter().any(|run| run.test.campaign.is_some()) && !self.is_in_store();
        let lacks_journal = self.must_be_complete && (self.expects_campaign || has_seeds);
        if lacks_journal && self.campaigns.tests.is_empty() {
            let why = "no campaign-*.jsonl names the planned seeds; copy whole stores, or give --no-complete";
            failures.push((Verdict::Vacuous, why.to_string()));
        }
        failures
    }

    /// Whether its directory is a run or a test in a store with journals, of which the user wants to see only this part.
    fn is_in_store(&self) -> bool {
        let dir = self.dir.canonicalize().unwrap_or_default();
        let above = dir.ancestors().skip(1).take(2).filter_map(|dir| dir.read_dir().ok());
        above
            .flatten()
            .flatten()
            .any(|entry| storage::is_journal(&entry.file_name().to_string_lossy()))
    }

    /// One sentence for each file that does not count in full.
    fn problems(&self) -> Vec<String> {
        let failures = self.failures().into_iter().map(|(_, why)| why);
        failures.chain(self.campaigns.warnings.iter().cloned()).collect()
    }

    fn suites(&self) -> Vec<Suite> {
        let mut suites = Vec::from_iter(
            self.campaigns.tests.iter().map(|test| test.suite(self.must_be_complete)),
        );
        let failures = self.failures();
        if self.single_runs().next().is_none() && failures.is_empty() {
            return suites;
        }

        let mut others = Suite::of_rows("other runs", &[]);
        for run in self.single_runs() {
            let unfinished = if run.results.is_none() { "unfinished run of " } else { "" };
            let reason = format!("{unfinished}{} · seed {}", run.label, run.test.seed);
            let mut text = String::new();
            if let Some(results) = &run.results {
                text.extend(results.reasons.iter().map(|reason| format!("{reason}\n")));
                text.extend(results.rules_with_remedies().iter().map(|line| format!("{line}\n")));
                text += &format!("  replay: {}\n", results.replay);
            }
            others.add(
                &run.dir.to_string_lossy(),
                run.result().verdict_in_summary(),
                &reason,
                text,
            );
        }
        for (number, (verdict, why)) in (1..).zip(failures) {
            others.add(&format!("problem {number}"), verdict, &why, String::new());
        }
        suites.push(others);
        suites
    }

    fn write_own_files(&self, has_junit: bool) -> std::io::Result<()> {
        if has_junit {
            write_suites(&self.dir.join(JUNIT), &self.suites())?;
        }
        let file = self.dir.join(storage::SUMMARY);
        replace_file(&file, &page::render(self))?;
        report::write_list(&self.dir)?;
        stdio::print_error(format_args!("summary: {}", file.display()));
        Ok(())
    }
}

impl Run {
    fn read(dir: &Path) -> Result<Run, Error> {
        let is_finished = dir.join(storage::RESULTS).exists();
        let results = is_finished.then(|| Results::read(dir)).transpose()?;
        // A run whose load did not start has results, but is unfinished.
        let results = results.filter(|results| {
            results.verdict != Verdict::Vacuous
                || ![BAD_ARGUMENTS, CHECKER_FAILED].contains(&results.exit_code)
        });
        let test = Plan::read(dir)?;
        Ok(Run { dir: dir.to_path_buf(), label: Label::of(&test), test, results })
    }

    fn result(&self) -> RunResult {
        match &self.results {
            Some(results) if results.is_accepted() => RunResult::Accepted(results.verdict),
            Some(results) => RunResult::of(results.verdict),
            None => RunResult::Failed,
        }
    }

    /// It has the keys of [`Conclusion::of_row`].
    fn conclusion(&self) -> Conclusion {
        let results = self.results.as_ref();
        let run = match results {
            Some(results) => Conclusion::new(Kind::Run, Some(results.verdict), results.exit_code),
            None => Conclusion::of_unfinished(&self.dir),
        };
        let reason = results.and_then(|results| {
            results.causes.first().map(|cause| &cause.reason).or(results.reasons.first())
        });
        run.in_dir(&self.dir)
            .with("seed", self.test.seed)
            .with("cause", results.and_then(|results| results.cause.as_ref()))
            .with("reason", reason)
            .with_remedy(results.and_then(|results| results.causes.first()?.remedy.as_ref()))
            .with("replay", results.map(|results| &results.replay))
    }

    fn word(&self) -> &'static str {
        self.results.as_ref().map_or("unfinished", |results| results.verdict.name())
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The few runs that a search keeps would only repeat its causes.
        let is_of_search = |run: &&Run| {
            run.test.faults.search().is_some() && self.campaigns.roles.contains_key(&run.dir)
        };
        let listed = Vec::from_iter(self.runs.iter().filter(|run| !is_of_search(run)));
        let table = (!listed.is_empty()).then(|| Table(&listed).to_string());
        let tests = self.campaigns.tests.iter().map(|test| test.describe(self.must_be_complete));
        let parts = table.into_iter().chain(tests).chain(self.closing_line());
        f.write_str(&Vec::from_iter(parts).join("\n"))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use quorate_harness::faults::kinds::kill::KILL;
    use quorate_harness::load::{FaultRecord, Totals};
    use serde_json::json;

    use super::*;

    fn leave(store: &Path, name: &str, verdict: Verdict, faults: &[(&str, u64, u64)]) {
        let dir = store.join("kill").join(name);
        fs::create_dir_all(dir.join("nodes")).expect("a directory");
        let test = json!({"seed": 7, "nodes": 3, "partitions": 4, "nemesis": [KILL]});
        let test = Plan::default().with(test);
        fs::write(dir.join("test.json"), test.json().to_string()).expect("a file");
        let faults = faults.iter().map(|&(what, affected, ms)| {
            let mut fault = FaultRecord::new(KILL, what.to_string(), 0);
            (fault.affected, fault.write_outage_ns) = (affected, ms * 1_000_000);
            fault
        });
        let sample = Results::read(Path::new("tests/releases/d4d5065/run")).expect("a valid run");
        let results = Results {
            verdict,
            exit_code: verdict.code(),
            totals: Totals { invoked: 100, indeterminate: 2, ..Totals::default() },
            faults: faults.collect(),
            ..sample
        };
        fs::write(dir.join("results.json"), results.json(&[]).to_string()).expect("a file");
    }

    #[test]
    fn summary_counts_runs_and_faults_and_returns_the_worst_verdict() {
        let store = tempfile::tempdir().expect("a directory");
        let leader = "kill leader: n1, n1 leads";
        leave(store.path(), "2", Verdict::Vacuous, &[(leader, 1, 100), (leader, 1, 300)]);
        leave(store.path(), "1", Verdict::Valid, &[(leader, 1, 200), ("kill one: n2", 0, 0)]);
        std::os::unix::fs::symlink("kill/2", store.path().join("latest")).expect("a link");
        let summary = Summary::read(store.path(), None).expect("runs");
        assert_eq!(summary.verdict(), Verdict::Vacuous);
        let text = summary.to_string();
        let lines: Vec<Vec<&str>> =
            text.lines().map(|line| line.split_whitespace().collect()).collect();
        assert_eq!(lines[1], ["valid", "3", "4", "7", "100", "2", "1/2", "kill", "register"]);
        assert_eq!(lines[2][0], "vacuous");
        assert_eq!(lines[3].join(" "), "2 runs, 200 operations, 3 of 4 faults had an effect");
        assert_eq!(lines[6], ["kill", "leader", "3", "200", "300"]);
        assert_eq!(lines[7].join(" "), "kill one 1 - - 1 without effect");

        leave(store.path(), "3", Verdict::Invalid, &[]);
        assert_eq!(Summary::read(store.path(), None).expect("runs").verdict(), Verdict::Invalid);
        fs::remove_file(store.path().join("kill/3/results.json")).expect("it was there");
        let summary = Summary::read(store.path(), None).expect("runs");
        assert_eq!(summary.verdict(), Verdict::Crashed, "a run without a verdict proves nothing");
        assert!(summary.to_string().contains("unfinished"));
    }

    #[test]
    fn row_has_the_workload_and_the_given_settings_on_one_line() {
        let store = tempfile::tempdir().expect("a directory");
        let set = ["reads=serializable", "flags=--a\n--b"].map(String::from);
        let system =
            Some(quorate_systems::described::Source::read("etcd", &set).expect("it is built in"));
        let test = Plan::default().with(json!({"workload": "append"})).with_system(system);
        let json = test.json();
        fs::write(store.path().join("test.json"), json.to_string()).expect("a file");
        let text = Summary::read(store.path(), None).expect("a run").to_string();
        let row = r"etcd: none  append    flags='--a\n--b' reads=serializable";
        assert!(text.lines().nth(1).is_some_and(|line| line.ends_with(row)), "{text}");
    }

    #[test]
    fn directory_without_runs_is_an_error_that_names_it() {
        let dir = tempfile::tempdir().expect("a directory");
        let refused = |path: &Path| {
            let error = Summary::read(path, None).err().expect("nothing is there");
            assert_eq!(error.code(), BAD_ARGUMENTS);
            error.to_string()
        };
        assert!(refused(dir.path()).contains("no runs"));
        assert!(refused(&dir.path().join("none")).contains("none: No such file"));
        fs::write(dir.path().join("test.json"), "{}").expect("a file");
        let summary = Summary::read(dir.path(), None).expect("a run");
        assert_eq!(summary.verdict().code(), BAD_ARGUMENTS);
        assert!(summary.problems()[0].contains("test.json: no version"));
    }
}

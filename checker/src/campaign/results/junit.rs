//! Writes the runs of a campaign in the XML format of JUnit, which CI systems display. The file
//! follows `junit-10.xsd` of the xUnit plugin of Jenkins.
//!
//! An invalid or crashed run is a `failure`, and any other run that is not valid an `error`. A seed
//! that did not run, or whose causes are all accepted, is `skipped`. If the campaign as a whole
//! breaks a rule, for example because it was interrupted, the test case `coverage` has an `error`.

use std::path::Path;
use std::sync::Mutex;
use std::time::Duration;
use std::{fs, io};

use minijinja::value::Serde;
use minijinja::{Environment, UndefinedBehavior, context};
use quorate_harness::faults::Kind;
use quorate_lab::lock::lock;
use quorate_terminal::stdio::located;
use serde::Serialize;

use super::CampaignResults;
use super::row::{Row, State};
use crate::error::Error;
use crate::exit_code::{BAD_ARGUMENTS, Verdict};
use crate::plan::Plan;
use crate::storage::{Label, passwords, replace_file};
use crate::terminal::{escape_layout_marks, typed};
use crate::verdict::many::Decision;

const TEMPLATE: &str = include_str!("junit.xml");

/// The file of `--junit`, if there is one.
pub(crate) struct JunitFile<'a> {
    path: Option<&'a Path>,
    /// The latest state of each test of the command line.
    suites: Mutex<Vec<Suite>>,
}

/// The suite of one test in that file.
pub(crate) struct Junit<'a> {
    file: &'a JunitFile<'a>,
    position: usize,
    pub name: String,
    /// The name of the test's schedule, with which the name of each case starts.
    pub schedule: Option<String>,
}

/// The cases of one test.
#[derive(Serialize)]
pub(crate) struct Suite {
    name: String,
    cases: Vec<Case>,
}

/// A run as a test case.
#[derive(Serialize)]
struct Case {
    name: String,
    #[serde(rename = "seconds", serialize_with = "serialize_seconds")]
    took: Duration,
    /// The element that marks the case as not passed; `None` if it passed.
    element: Option<&'static str>,
    verdict: &'static str,
    message: String,
    text: String,
    replay: String,
}

#[derive(Serialize)]
struct Counts {
    tests: usize,
    failures: usize,
    errors: usize,
    skipped: usize,
    #[serde(rename = "seconds", serialize_with = "serialize_seconds")]
    took: Duration,
}

/// The name of a test, which is the same for all seeds and shards.
fn name_of(plan: &Plan) -> String {
    let kinds = Kind::join(&plan.faults.kinds, ",");
    let kinds = if kinds.is_empty() { "no faults" } else { &kinds };
    let mut name = format!("{} · {kinds}", Label::of(plan));
    if let Some(schedule) = &plan.schedule_name {
        name += &format!(" · {}", typed(schedule));
    }
    passwords::mask(&name)
}

/// Replaces the file, and creates its directory. Errors contain the path.
pub(crate) fn write_suites(file: &Path, suites: &[Suite]) -> io::Result<()> {
    if let Some(dir) = file.parent() {
        fs::create_dir_all(dir).map_err(located(file))?;
    }
    replace_file(file, &xml(suites))
}

impl<'a> JunitFile<'a> {
    pub(crate) fn new(path: Option<&'a Path>) -> JunitFile<'a> {
        JunitFile { path, suites: Mutex::default() }
    }

    /// Adds an empty suite for the test of `plan`, and writes nothing.
    pub(crate) fn add_suite(&'a self, plan: &Plan) -> Junit<'a> {
        let name = name_of(plan);
        let mut suites = lock(&self.suites);
        let position = suites.len();
        suites.push(Suite::of_rows(&name, &[]));
        Junit { file: self, position, name, schedule: plan.schedule_name.as_deref().map(typed) }
    }
}

impl Junit<'_> {
    /// Takes the name of the test of `plan`.
    pub(crate) fn rename(&mut self, plan: &Plan) {
        self.name = name_of(plan);
    }

    /// Writes the file before the first run, so that a killed job leaves no stale one.
    pub(crate) fn start(&self, rows: &[Row]) -> Result<(), Error> {
        self.write_file(|name| Suite::of_rows(name, rows)).map_err(|error| {
            Error::WithCode(
                BAD_ARGUMENTS,
                format!("--junit {error}; give a file that can be written"),
            )
        })
    }

    /// `suite`: gets the name of the test.
    pub(crate) fn write(&self, suite: impl FnOnce(&str) -> Suite) -> Result<(), Error> {
        self.write_file(suite).map_err(Error::io("--junit"))
    }

    fn write_file(&self, suite: impl FnOnce(&str) -> Suite) -> io::Result<()> {
        let Some(path) = self.file.path else { return Ok(()) };
        let mut suite = suite(&self.name);
        if let Some(schedule) = &self.schedule {
            for case in &mut suite.cases {
                case.name = format!("{schedule} · {}", case.name);
            }
        }

        let mut suites = lock(&self.file.suites);
        suites[self.position] = suite;
        write_suites(path, &suites)
    }
}

impl Suite {
    /// A case for each of `seeds`. Without them, one for each kept run that fails the campaign.
    pub(crate) fn of_campaign(
        name: &str,
        results: &CampaignResults,
        seeds: Option<&[Row]>,
    ) -> Suite {
        let Some(seeds) = seeds else { return Suite::of_rows(name, &results.failures()) };
        let mut suite = Suite::of_rows(name, seeds);
        if let Some(survey) = results.findings.deciding_survey() {
            suite.cases.push(Case { name: String::from("survey"), ..Case::of(survey) });
        }
        suite
    }

    pub(crate) fn of_rows(name: &str, rows: &[Row]) -> Suite {
        Suite { name: name.to_string(), cases: rows.iter().map(Case::of).collect() }
    }

    /// Adds a case that fails if the runs together break a rule.
    pub(crate) fn add_coverage(&mut self, decision: &Decision, text: String) {
        let gaps = decision.gaps();
        let verdict = if gaps.is_empty() { Verdict::Valid } else { Verdict::Vacuous };
        self.add("coverage", verdict, &gaps.join("; "), text);
    }

    /// Adds a case that is not a seed.
    pub(crate) fn add(&mut self, name: &str, verdict: Verdict, reason: &str, text: String) {
        self.cases.push(Case {
            name: name.to_string(),
            took: Duration::ZERO,
            element: element_of(verdict),
            verdict: verdict.name(),
            message: format!("{}: {reason}", verdict.name()),
            text,
            replay: String::new(),
        });
    }
}

impl Case {
    fn of(row: &Row) -> Case {
        let (element, text) = match &row.state {
            State::NotRun => (Some("skipped"), String::new()),
            State::Finished(run) if run.is_accepted => (Some("skipped"), run.text.clone()),
            State::Failed { error, .. } => {
                (Some("error"), format!("{error}\n  again: {}\n", row.command))
            }
            // A journal has the whole text only of the first seeds of a cause.
            State::Finished(run) if run.text.is_empty() && run.verdict != Verdict::Valid => {
                (element_of(run.verdict), format!("  replay: {}\n", run.replay))
            }
            State::Finished(run) => (element_of(run.verdict), run.text.clone()),
        };
        let verdict = row.word();
        let mut message =
            row.reason().map_or(verdict.into(), |reason| format!("{verdict}: {reason}"));
        let mut name = format!("seed {}", row.seed);
        if !row.is_of_further_cause() {
            for further in row.by_cause().iter().skip(1) {
                message +=
                    &format!("; also {}: {}", further.word(), further.reason().unwrap_or_default());
            }
        } else if let Some(cause) = row.finished().and_then(|run| run.cause.as_ref()) {
            name += &format!(": {cause}");
        }
        Case {
            name,
            took: row.took,
            element,
            verdict,
            message,
            text,
            replay: row.replay().to_string(),
        }
    }
}

impl Counts {
    fn of<'a>(cases: impl Iterator<Item = &'a Case> + Clone) -> Counts {
        let count = |name| cases.clone().filter(|case| case.element == Some(name)).count();
        Counts {
            tests: cases.clone().count(),
            failures: count("failure"),
            errors: count("error"),
            skipped: count("skipped"),
            took: cases.clone().map(|case| case.took).sum(),
        }
    }
}

fn element_of(verdict: Verdict) -> Option<&'static str> {
    match verdict {
        Verdict::Valid => None,
        Verdict::Invalid | Verdict::Crashed => Some("failure"),
        // These fail the job, so they must not look skipped or passed.
        _ => Some("error"),
    }
}

fn serialize_seconds<S: serde::Serializer>(time: &Duration, to: S) -> Result<S::Ok, S::Error> {
    to.serialize_str(&format!("{:.3}", time.as_secs_f64()))
}

fn xml(suites: &[Suite]) -> String {
    let total = Counts::of(suites.iter().flat_map(|suite| &suite.cases));
    let suites = Vec::from_iter(suites.iter().map(|suite| (suite, Counts::of(suite.cases.iter()))));
    let mut suites = serde_json::json!(suites);
    passwords::mask_json(&mut suites);
    let mut environment = Environment::new();
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    // The name ends in `xml`, which turns on escaping.
    let variables = context! { total => Serde(total), suites => Serde(suites) };
    let xml = environment.render_named_str("junit.xml", TEMPLATE, variables);
    // Only HTML needs this escape, and commands are easier to copy without it.
    let xml = xml.expect("the template is valid").replace("&#x2f;", "/");
    // XML has no escape for these characters.
    let is_illegal = |c| matches!(c, '\0'..='\x08' | '\x0b'..='\x1f' | '\u{fffe}' | '\u{ffff}');
    escape_layout_marks(&xml).replace(is_illegal, "\u{fffd}") + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_schedule_keeps_the_failure_of_an_earlier_one() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("junit.xml");
        let file = JunitFile::new(Some(&path));
        for (name, verdict) in [("a.txt", Verdict::Invalid), ("b.txt", Verdict::Valid)] {
            let plan = Plan::default().with(serde_json::json!({ "schedule_name": name }));
            let junit = file.add_suite(&plan);
            junit.start(&[Row::made(1, State::NotRun)]).expect("ours");
            let rows = [Row::made(1, verdict.into())];
            junit.write(|name| Suite::of_rows(name, &rows)).expect("ours");
        }
        let xml = fs::read_to_string(&path).expect("it was written");
        for part in [r#"tests="2" failures="1""#, r#""a.txt · seed 1""#, r#""b.txt · seed 1""#] {
            assert!(xml.contains(part), "{part}\n{xml}");
        }
    }

    #[test]
    fn marks_of_direction_are_escaped() {
        let row = Row::made(1, State::failed(String::from("a\u{202e}b")));
        let xml = xml(&[Suite::of_rows("c\u{2067}d", &[row])]);
        assert!(xml.is_ascii() && xml.contains(r"a\u202eb") && xml.contains(r"c\u2067d"), "{xml}");
    }

    #[test]
    fn each_verdict_has_its_element_and_text_stays_text() {
        let error = State::failed(String::from("a \"<b>\" & ]]>\x1b[0m\0\nlog"));
        let states = [Verdict::Valid, Verdict::Invalid, Verdict::Crashed, Verdict::Vacuous];
        let states = states.map(State::from).into_iter().chain([error, State::NotRun]);
        let rows: Vec<Row> =
            (1..).zip(states).map(|(seed, state)| Row::made(seed, state)).collect();
        let xml = xml(&[Suite::of_rows("x='<\"'", &rows)]);
        for part in [
            r#"<testsuite name="x=&#x27;&lt;&quot;&#x27;" tests="6" failures="2" errors="2" skipped="1""#,
            r#"<failure type="invalid" message="invalid">"#,
            r#"<failure type="crashed" message="crashed">"#,
            r#"<error type="vacuous" message="vacuous">"#,
            r#"<error type="failed" message="failed: a &quot;&lt;b&gt;&quot; &amp; ]]&gt; [0m  log">"#,
            "]]&gt;\u{fffd}[0m\u{fffd}\nlog\n  again: checker run --seed 5\n</error>",
            r#"<skipped message="not run: checker run --seed 6"/>"#,
        ] {
            assert!(xml.contains(part), "{part}\n{xml}");
        }
    }
}

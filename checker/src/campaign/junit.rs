//! Writes the runs of a campaign in the XML format of JUnit, which CI systems display. The file
//! follows `junit-10.xsd` of the xUnit plugin of Jenkins.

use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use minijinja::value::Serde;
use minijinja::{Environment, UndefinedBehavior, context};
use serde::Serialize;

use super::row::{Row, State};
use crate::faults::Kind;
use crate::records::{Label, Settings, replace_file};
use crate::stdio::located;
use crate::verdict::Verdict;

const TEMPLATE: &str = include_str!("junit.xml");

pub(super) struct Junit<'a> {
    file: &'a Path,
    /// The name of the test, which is the same for all seeds and shards.
    name: String,
}

/// A run as a test case.
#[derive(Serialize)]
struct Case<'a> {
    name: String,
    seconds: String,
    /// The element that marks the case as not passed; `None` if it passed.
    element: Option<&'static str>,
    verdict: &'static str,
    message: String,
    text: String,
    replay: &'a str,
}

impl<'a> Junit<'a> {
    pub fn new(file: &'a Path, settings: &Settings) -> Junit<'a> {
        let label = Label::of(settings);
        let kinds = Kind::join(&settings.nemesis, ",");
        let kinds = if kinds.is_empty() { "no faults" } else { &kinds };
        Junit { file, name: format!("{label} · {kinds}") }
    }

    /// Replaces the file, and creates its directory. Errors contain the path.
    pub fn write(&self, rows: &[Row]) -> io::Result<()> {
        self.replace(&self.xml(rows, None))
    }

    /// As [`Junit::write`], with a further case for the coverage of a search, which fails if it has a `gap`.
    /// A single vacuous seed does not fail a search, and so has no case.
    pub fn write_search(&self, rows: &[Row], gap: Option<&str>, coverage: &str) -> io::Result<()> {
        let mut rows = rows.to_vec();
        rows.retain(|row| row.verdict() != Some(Verdict::Vacuous));
        let case = Case {
            name: String::from("coverage"),
            seconds: String::from("0"),
            element: gap.map(|_| "error"),
            verdict: Verdict::Vacuous.name(),
            message: format!("vacuous: {}", gap.unwrap_or_default()),
            text: coverage.to_string(),
            replay: "",
        };
        self.replace(&self.xml(&rows, Some(case)))
    }

    fn replace(&self, xml: &str) -> io::Result<()> {
        if let Some(dir) = self.file.parent() {
            fs::create_dir_all(dir).map_err(located(self.file))?;
        }
        replace_file(self.file, xml)
    }

    fn xml(&self, rows: &[Row], last: Option<Case<'_>>) -> String {
        let cases: Vec<Case<'_>> = rows.iter().map(Case::of).chain(last).collect();
        let count = |name| cases.iter().filter(|case| case.element == Some(name)).count();
        let seconds = rows.iter().map(|row| row.took).sum::<Duration>().as_secs_f64();
        let variables = context! {
            name => self.name.as_str(),
            cases => Serde(&cases),
            failures => count("failure"),
            errors => count("error"),
            skipped => count("skipped"),
            seconds => format!("{seconds:.3}"),
        };
        let mut environment = Environment::new();
        environment.set_undefined_behavior(UndefinedBehavior::Strict);
        // The name ends in `xml`, which turns on escaping.
        let xml = environment.render_named_str("junit.xml", TEMPLATE, variables);
        // Only HTML needs this escape, and commands are easier to copy without it.
        let xml = xml.expect("the template is valid").replace("&#x2f;", "/");
        // XML has no escape for these characters.
        let is_illegal = |c| matches!(c, '\0'..='\x08' | '\x0b'..='\x1f' | '\u{fffe}' | '\u{ffff}');
        xml.replace(is_illegal, "\u{fffd}") + "\n"
    }
}

impl Case<'_> {
    fn of(row: &Row) -> Case<'_> {
        let (element, text) = match &row.state {
            State::NotRun => (Some("skipped"), String::new()),
            State::Failed { error, .. } => {
                (Some("error"), format!("{error}\n  again: {}\n", row.command))
            }
            State::Finished(finished) => {
                let element = match finished.verdict {
                    Verdict::Valid => None,
                    Verdict::Invalid | Verdict::Crashed => Some("failure"),
                    // These fail the job, so they must not look skipped or passed.
                    _ => Some("error"),
                };
                (element, finished.text.clone())
            }
        };
        let verdict = row.word();
        let message = row.reason().map_or(verdict.into(), |reason| format!("{verdict}: {reason}"));
        let seconds = format!("{:.3}", row.took.as_secs_f64());
        let name = format!("seed {}", row.seed);
        Case { name, seconds, element, verdict, message, text, replay: row.replay() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_verdict_has_its_element_and_text_stays_text() {
        let error = State::failed(String::from("a \"<b>\" & ]]>\x1b[0m\0\nlog"));
        let states = [Verdict::Valid, Verdict::Invalid, Verdict::Crashed, Verdict::Vacuous];
        let states = states.map(State::from).into_iter().chain([error, State::NotRun]);
        let rows: Vec<Row> =
            (1..).zip(states).map(|(seed, state)| Row::made(seed, state)).collect();
        let xml = Junit { file: Path::new(""), name: String::from("x='<\"'") }.xml(&rows, None);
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

//! `checker explain`: prints what a rule of the verdict means, and its remedy.

use std::path::Path;

use quorate_terminal::printable::printable;
use quorate_terminal::{spelling, stdio};

use crate::error::Error;
use crate::exit_code::{BAD_ARGUMENTS, Verdict};
use crate::storage::{self, Results};
use crate::terminal::folded;
use crate::verdict::manual::{Entry, Scope, entries};

const COVERAGE: &str = "This rule belongs to the minimum coverage: what a run must have tested before it can \
    be valid. If a run lacks that at its time limit, the checker extends the load.";

/// `topic`: a rule, a waiver, a verdict or its exit code, or the directory of a run; `None` for a list of all rules.
pub(super) fn explain(topic: Option<&str>) -> Result<(), Error> {
    let text = match topic {
        None => list(|_| true),
        Some(topic) => text_of(topic).map_err(|why| Error::WithCode(BAD_ARGUMENTS, why))?,
    };
    stdio::print(folded(&text, 2)).map_err(Error::io("standard output"))
}

fn text_of(topic: &str) -> Result<String, String> {
    // A campaign prints a rule in brackets, and the name of a cause starts with its rule.
    let name = topic.trim_matches(['[', ']', '"']).split_whitespace().next().unwrap_or_default();
    let name = name.to_lowercase().replace('_', "-");
    if let Some(text) = of_name(&name).or_else(|| of_verdict(&name)) {
        return Ok(text);
    }
    if Path::new(topic).join(storage::RESULTS).is_file() {
        let results = Results::read(Path::new(topic)).map_err(|error| error.to_string())?;
        return Ok(of_run(&results));
    }
    let tip = spelling::question(&name, entries().iter().map(|entry| entry.name));
    Err(format!(
        "'{}' is neither a rule nor the directory of a run; {}",
        printable(topic),
        tip.as_deref().unwrap_or(
            "`checker explain` lists the rules, and docs/reference/glossary.md the terms"
        )
    ))
}

fn of_name(name: &str) -> Option<String> {
    let all = entries();
    let parts = Vec::from_iter(all.iter().filter(|entry| entry.name == name).map(describe));
    (!parts.is_empty()).then(|| parts.join("\n"))
}

fn of_verdict(name: &str) -> Option<String> {
    use Verdict::{Crashed, Invalid, Unknown, Vacuous, Valid};

    let meanings = [
        (Valid, "the run has broken no rule. One run is not a proof, so try more seeds"),
        (Invalid, "the system gave a wrong reply, holds wrong data, or failed a check of yours"),
        (Unknown, "the checker reached a limit, or the machine was too busy"),
        (Vacuous, "the run shows neither that the system is correct, nor that it has a bug"),
        (Crashed, "a node exited, or the system stopped serving"),
    ];
    let (wanted, meaning) = meanings
        .into_iter()
        .find(|(verdict, _)| verdict.name() == name || verdict.code().to_string() == name)?;
    let text = format!("{} (exit code {}): {meaning}.\n", wanted.name(), wanted.code());
    if wanted == Valid {
        return Some(text);
    }
    let rules = list(|entry| match entry.scope {
        Scope::Run { verdict, .. } => verdict == wanted,
        Scope::Waiver { verdict, .. } => verdict == Some(wanted),
        Scope::ManyRuns { .. } => false,
    });
    Some(format!("{text}\n{rules}"))
}

/// The findings of a run, and then their rules and waivers.
fn of_run(results: &Results) -> String {
    let mut text = format!("the run is {}\n", results.verdict.name());
    let mut names: Vec<&String> = Vec::new();
    for finding in &results.findings {
        text += &format!("  {}\n", printable(&finding.text));
        for name in [Some(&finding.rule), finding.waiver.as_ref()].into_iter().flatten() {
            if !names.contains(&name) {
                names.push(name);
            }
        }
    }
    for line in results.rules_with_remedies() {
        text += &format!("  {}\n", printable(&line.to_string()));
    }
    for explanation in names.into_iter().filter_map(|name| of_name(name)) {
        text += &format!("\n{explanation}");
    }
    text
}

fn list(is_wanted: impl Fn(&Entry) -> bool) -> String {
    let mut text = String::new();
    for entry in entries().iter().filter(|entry| is_wanted(entry)) {
        text += &format!("{} ({}): {}\n", entry.name, entry.scope.label(), entry.condition);
    }
    text + "\n`checker explain RULE` prints the remedy of a rule.\n"
}

fn describe(entry: &Entry) -> String {
    let Entry { name, scope, condition, remedy, details } = entry;
    let effect = match scope {
        Scope::Run { verdict, .. } => {
            format!("makes a run {} (exit code {})", verdict.name(), verdict.code())
        }
        Scope::Waiver { verdict, rules } => {
            let rules = rules
                .as_ref()
                .map_or(String::from("each invalid or crashed finding"), |rules| rules.join(", "));
            match verdict {
                Some(verdict) => format!("is a waiver that turns into {}: {rules}", verdict.name()),
                None => format!("is a waiver that allows: {rules}"),
            }
        }
        Scope::ManyRuns { code, code_of_summary } => format!(
            "gives a campaign or a search the exit code {code}, and a summary {code_of_summary}"
        ),
    };
    let mut text = format!("{name} {effect}\n  when: {condition}\n  remedy: {remedy}\n");
    if !details.is_empty() {
        text += &format!("\n{details}\n");
    }
    if let Scope::Run { is_coverage: true, .. } = scope {
        text += &format!("\n{COVERAGE}\n");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_name_leads_to_all_of_its_remedies() {
        for entry in entries() {
            for topic in [entry.name.to_string(), format!("[{}]", entry.name)] {
                assert!(text_of(&topic).expect(entry.name).contains(entry.remedy), "{topic}");
            }
        }
    }

    #[test]
    fn cause_leads_to_its_rule_and_verdict_to_its_rules() {
        assert_eq!(text_of("violation lost-data"), text_of("violation"));
        let vacuous = text_of("vacuous").expect("a verdict");
        assert_eq!(text_of("3").as_ref(), Ok(&vacuous));
        assert!(vacuous.contains("few-successes") && !vacuous.contains("node-exited"), "{vacuous}");
    }

    #[test]
    fn other_topic_is_refused_as_text() {
        let why = text_of("no\u{1b}[2J").expect_err("it is not a rule");
        assert!(why.contains("lists the rules") && !why.contains('\u{1b}'), "{why}");
        assert!(text_of("few-sucesses").is_err_and(|why| why.contains("`few-successes`?")));
    }
}

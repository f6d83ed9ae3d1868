//! Holds the tables of the manual against those of the code.

use crate::exit_code::{CHECKER_FAILED, Verdict};
use crate::verdict::{many, rules, waivers};

/// The cells of the table whose first column has this heading.
fn table(heading: &str) -> Vec<Vec<String>> {
    let page = std::fs::read_to_string("../docs/reference/verdicts.md").expect("the manual");
    let lines = page.lines().skip_while(|line| !line.starts_with(&format!("| {heading} |")));
    let rows = lines.skip(2).take_while(|line| line.starts_with('|'));
    rows.map(|row| row.trim_matches('|').split('|').map(|cell| cell.trim().to_string()).collect())
        .collect()
}

#[test]
fn manual_has_exactly_the_rules_of_the_code() {
    let row = |rule: &rules::Rule| {
        [format!("`{}`", rule.name), rule.verdict.name().into(), rule.condition.into()]
    };
    assert_eq!(table("rule"), Vec::from_iter(rules::ALL.iter().map(row)));
}

#[test]
fn manual_has_exactly_the_waivers_of_the_code() {
    let rows = table("waiver");
    assert_eq!(rows.len(), waivers::ALL.len());
    for (row, waiver) in rows.iter().zip(&waivers::ALL) {
        let rules = match waiver.rules {
            Some(rules) => {
                Vec::from_iter(rules.iter().map(|rule| format!("`{}`", rule.name))).join(", ")
            }
            None => String::from("all that are invalid or crashed"),
        };
        let verdict = waiver.verdict.map_or("allowed", Verdict::name).to_string();
        assert_eq!(row[..3], [format!("`{}`", waiver.name), rules, verdict]);
    }
}

#[test]
fn manual_has_exactly_the_rules_for_many_runs() {
    let row = |rule: &many::rules::Rule| {
        let code = rule.verdict.map_or(CHECKER_FAILED, Verdict::code);
        [
            format!("`{}`", rule.name),
            code.to_string(),
            rule.verdict_of_summary.code().to_string(),
            rule.condition.into(),
        ]
    };
    assert_eq!(table("rule for many runs"), Vec::from_iter(many::rules::ALL.iter().map(row)));
}

//! All rules and waivers in one form, for `checker explain` and the table of the manual.

use super::{many, rules, waivers};
use crate::exit_code::{CHECKER_FAILED, Verdict};

/// A rule of a run, a waiver, or a rule for many runs. Several entries may have one name.
pub(crate) struct Entry {
    pub name: &'static str,
    pub scope: Scope,
    pub condition: &'static str,
    pub remedy: &'static str,
    /// Further paragraphs; may be empty.
    pub details: &'static str,
}

pub(crate) enum Scope {
    Run {
        verdict: Verdict,
        is_coverage: bool,
    },
    /// `verdict`: `None` if the finding is allowed. `rules`: `None` for all accusations.
    Waiver {
        verdict: Option<Verdict>,
        rules: Option<Vec<&'static str>>,
    },
    /// The exit codes of a campaign or a search, and of a summary.
    ManyRuns {
        code: u8,
        code_of_summary: u8,
    },
}

/// The rules of a run, the waivers, and the rules for many runs, each in the order in which they apply.
pub(crate) fn entries() -> Vec<Entry> {
    let mut entries = Vec::new();
    for &rules::Rule { name, verdict, condition, remedy, details, is_coverage } in rules::ALL {
        let scope = Scope::Run { verdict, is_coverage };
        entries.push(Entry { name, scope, condition, remedy, details });
    }
    for waiver in &waivers::ALL {
        let &waivers::Waiver { name, verdict, rules, condition, remedy, details, .. } = waiver;
        let rules = rules.map(|rules| rules.iter().map(|rule| rule.name).collect());
        let scope = Scope::Waiver { verdict, rules };
        entries.push(Entry { name, scope, condition, remedy, details });
    }
    for rule in many::rules::ALL {
        let &many::rules::Rule { name, condition, remedy, details, .. } = rule;
        let scope = Scope::ManyRuns {
            code: rule.verdict.map_or(CHECKER_FAILED, Verdict::code),
            code_of_summary: rule.verdict_of_summary.code(),
        };
        entries.push(Entry { name, scope, condition, remedy, details });
    }
    entries
}

impl Scope {
    /// The effect of an entry in a few words, for a table.
    pub(crate) fn label(&self) -> String {
        match *self {
            Scope::Run { verdict, is_coverage: false } => verdict.name().to_string(),
            Scope::Run { is_coverage: true, .. } => String::from("coverage"),
            Scope::Waiver { verdict, .. } => {
                format!("waiver: {}", verdict.map_or("allowed", Verdict::name))
            }
            Scope::ManyRuns { code, code_of_summary } if code == code_of_summary => {
                format!("seeds: {code}")
            }
            Scope::ManyRuns { code, code_of_summary } => {
                format!("seeds: {code}; summary: {code_of_summary}")
            }
        }
    }
}

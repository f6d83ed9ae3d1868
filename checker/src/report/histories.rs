//! The page of `checker verify --report`: the verdicts on histories, with pictures of their
//! violations. It contains only what it shows, so its size does not depend on theirs.

use minijinja::value::Serde;
use minijinja::{Value as Safe, context};
use quorate_consistency::page::{Lanes, SCRIPT, STYLE};
use quorate_terminal::counted;
use serde::Serialize;

use super::violations::{self, ViolationView};
use super::{neighbours, operation_list, template};
use crate::checking::CheckedFile;
use crate::exit_code::Verdict;

/// Maximum number of histories with pictures. The others have only their verdicts.
const DRAWN_MAX: usize = 20;

/// Maximum number of undecided parts of a history to list.
const UNDECIDED_MAX: usize = 10;

/// The histories of a page, in the order in which they were checked.
#[derive(Default)]
pub(crate) struct Histories(Vec<Entry>);

#[derive(Serialize)]
struct Entry {
    name: String,
    verdict: Verdict,
    /// The main reason for the verdict.
    sentence: String,
    details: Option<Details>,
}

#[derive(Serialize)]
struct Details {
    /// The verdict as the terminal shows it.
    summary: String,
    /// The command that checks the history again.
    command: String,
    /// Further sentences about the verdict.
    reasons: Vec<String>,
    violations: Vec<Drawn>,
    violations_more: u64,
    /// The first operations, if there is no violation.
    start: Option<Lanes>,
    /// Number of operations that can be drawn.
    operations: usize,
    /// Whether the history lacks operations that were recorded; see [`operation_list::all`].
    lacks_operations: bool,
    has_real_time: bool,
}

#[derive(Serialize)]
struct Drawn {
    view: ViolationView,
    close: Lanes,
    wide: Option<Lanes>,
}

impl Histories {
    /// Adds a history. `summary`: its verdict in one line. `command`: checks it again.
    pub(crate) fn add(
        &mut self,
        name: &str,
        checked: &CheckedFile<'_>,
        summary: String,
        command: String,
    ) {
        let verdict = checked.verdict;
        let mut reasons = reasons(checked);
        let sentence = reasons.remove(0);
        let details = self.make_room(verdict).then(|| details(checked, summary, command, reasons));
        self.0.push(Entry { name: name.into(), verdict, sentence, details });
    }

    /// Adds a file that is not a history.
    pub(crate) fn add_unreadable(&mut self, name: &str, why: String) {
        let verdict = Verdict::Unreadable;
        self.0.push(Entry { name: name.into(), verdict, sentence: why, details: None });
    }

    /// Returns the page as HTML, the worst verdict first.
    pub(crate) fn page(mut self) -> String {
        self.0.sort_by_key(|entry| std::cmp::Reverse(entry.verdict));
        let groups = self.0.chunk_by(|one, other| one.verdict == other.verdict);
        let counts = groups.map(|group| format!("{} {}", group.len(), group[0].verdict.name()));
        let variables = context! {
            style => Safe::from_safe_string(STYLE.into()),
            script => Safe::from_safe_string(SCRIPT.into()),
            counts => counts.collect::<Vec<String>>().join(", "),
            files => Serde(&self.0),
            drawn_max => DRAWN_MAX,
        };
        template::render("histories.html", variables)
    }

    /// Whether a history with this verdict gets pictures. It takes them from a better one if it must.
    fn make_room(&mut self, verdict: Verdict) -> bool {
        let drawn: Vec<&mut Entry> =
            self.0.iter_mut().filter(|one| one.details.is_some()).collect();
        if drawn.len() < DRAWN_MAX {
            return true;
        }
        let best = drawn.into_iter().rev().min_by_key(|one| one.verdict);
        best.filter(|best| best.verdict < verdict).map(|best| best.details = None).is_some()
    }
}

/// The reasons for the verdict, the main one first. Never empty.
fn reasons(checked: &CheckedFile<'_>) -> Vec<String> {
    let mut undecided = checked.undecided();
    undecided.sort_by_key(|one| std::cmp::Reverse(one.verdict));
    let listed = undecided.iter().take(UNDECIDED_MAX);
    let mut reasons = Vec::from_iter(checked.first_violation());
    reasons.extend(listed.map(|one| format!("{}{}", one.sentence, one.advice)));
    if let Some(more @ 1..) = undecided.len().checked_sub(UNDECIDED_MAX) {
        reasons.push(format!("and {}", counted(more as u64, "more key")));
    }
    if reasons.is_empty() {
        reasons.push(match checked.verdict {
            Verdict::Valid => violations::guarantee(checked),
            _ => String::from("nothing is proven: these results are possible for any system"),
        });
    }
    reasons.extend(checked.advice());
    reasons.extend(checked.tolerated().map(|what| format!("this level allows: {what}")));
    reasons
}

fn details(
    checked: &CheckedFile<'_>,
    summary: String,
    command: String,
    reasons: Vec<String>,
) -> Details {
    let history = &checked.history;
    let all = operation_list::all(history);
    let (shown, violations_more) = checked.violations().shown();
    let start = shown.is_empty().then(|| neighbours::start(history, &all)).flatten();
    let violations = shown.into_iter().map(|violation| {
        let (close, wide) = neighbours::around(&violation, history, &all);
        Drawn { view: violations::view(history, violation), close, wide }
    });
    Details {
        summary,
        command,
        reasons,
        violations: violations.collect(),
        violations_more,
        start,
        operations: all.len(),
        lacks_operations: (all.len() as u64) < history.counts.operations,
        has_real_time: history.transactions.as_ref().is_none_or(|all| all.has_real_time),
    }
}

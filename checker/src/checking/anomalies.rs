//! Explains the violations of transactions, one for each cause.

use std::collections::BTreeSet;

use quorate_consistency::engine;
use quorate_consistency::explain::transactions::{Explainer, Explanation};
use quorate_consistency::explain::{LostCommits, keys};
use quorate_consistency::history::transactions::{Key, Outcome};
use quorate_consistency::objects::Row;
use quorate_consistency::transactions::{Anomaly, Checked, Level, Violation, Why};
use quorate_terminal::counted;

use super::verdicts::{self, Violations};

/// The violations of `level`: first a loss of commits with all that follows from it, then one of each
/// other kind, the worst one first.
pub(super) fn violations<'a>(
    explainer: Explainer<'a>,
    checked: &'a Checked,
    level: Level,
) -> Violations<'a> {
    let lost = lost_commits(&explainer, checked, level);
    let is_explained = |one: &&Violation| lost.as_ref().is_some_and(|lost| lost.explains(one));
    let all = checked.violations.iter().filter(|one| one.violates(level));
    let (explained, mut others): (Vec<&Violation>, Vec<&Violation>) = all.partition(is_explained);
    if others.iter().any(|one| anomaly(one) == Some(Anomaly::LostUpdate)) {
        others.retain(|one| !is_lost_update(one));
    }
    // Omitted violations count for the first example of their anomaly.
    let mut omitted = checked.omitted.clone();
    omitted.retain(|anomaly, _| anomaly.violates(level));
    let mut count_of = |examples: &[&Violation]| -> u64 {
        let anomalies = examples.iter().filter_map(|one| anomaly(one));
        examples.len() as u64 + anomalies.filter_map(|one| omitted.remove(&one)).sum::<u64>()
    };
    let loss = lost.map(|lost| loss(&explainer, &lost, &explained, count_of(&explained)));
    let kinds = by_kind(distinct(others.into_iter()));
    let kinds: Vec<(&Violation, u64)> = kinds.iter().map(|all| (all[0], count_of(all))).collect();
    let counts = kinds.iter().map(|(_, count)| count).chain(loss.iter().map(|one| &one.count));
    let count = counts.chain(omitted.values()).sum();
    let kinds = kinds.into_iter();
    let kinds = kinds.map(move |(example, count)| explain(&explainer, example).one_of(count, None));
    Violations { listed: Box::new(loss.into_iter().chain(kinds)), count }
}

/// The violation for a transaction that a search cannot place.
pub(super) fn without_order(explanation: &engine::Explanation) -> verdicts::Violation {
    let engine::Explanation { sentence, rows, offending, .. } = explanation.clone();
    verdicts::Violation::new("no-order", sentence, rows, Some(offending))
        .explained(Some(explanation))
}

/// The lost commits, if they explain a violation of `level`. A level without real time may allow a
/// loss that no transaction noticed.
pub(super) fn lost_commits(
    explainer: &Explainer<'_>,
    checked: &Checked,
    level: Level,
) -> Option<LostCommits> {
    let mut violations = checked.violations.iter().filter(|one| one.violates(level)).peekable();
    // Valid histories need no search.
    violations.peek()?;
    LostCommits::find(explainer).filter(|lost| violations.any(|one| lost.explains(one)))
}

/// Whether `violation` is the cycle of two transactions that read and then changed the same key.
fn is_lost_update(violation: &Violation) -> bool {
    let Violation::Cycle(cycle) = violation else { return false };
    let [one, two] = &cycle.links[..] else { return false };
    match (one.why, two.why) {
        (Why::Updated { key, .. }, Why::Missed { key: missed, .. })
        | (Why::Missed { key: missed, .. }, Why::Updated { key, .. }) => key == missed,
        _ => false,
    }
}

fn anomaly(violation: &Violation) -> Option<Anomaly> {
    match violation {
        Violation::Observation(observation) => Some(observation.anomaly),
        _ => None,
    }
}

/// Returns one of `violations` for each mistake of the database. A mistake can violate several
/// levels, each with another cycle. The shortest one is the easiest to understand.
fn distinct<'a>(violations: impl Iterator<Item = &'a Violation>) -> Vec<&'a Violation> {
    let mut distinct: Vec<&Violation> = Vec::new();
    for violation in violations {
        match distinct.iter_mut().find(|known| known.has_cause_of(violation)) {
            None => distinct.push(violation),
            Some(known) => {
                if let (Violation::Cycle(one), Violation::Cycle(other)) = (&**known, violation)
                    && other.links.len() < one.links.len()
                {
                    *known = violation;
                }
            }
        }
    }
    distinct
}

/// Groups violations by their names, in the order of the first one of each.
fn by_kind(violations: Vec<&Violation>) -> Vec<Vec<&Violation>> {
    let mut kinds: Vec<Vec<&Violation>> = Vec::new();
    for violation in violations {
        match kinds.iter_mut().find(|known| known[0].name() == violation.name()) {
            Some(known) => known.push(violation),
            None => kinds.push(vec![violation]),
        }
    }
    kinds
}

/// Explains a loss, which stands for `count` violations. `examples`: those of them that are listed.
pub(super) fn loss(
    explainer: &Explainer<'_>,
    lost: &LostCommits,
    examples: &[&Violation],
    count: u64,
) -> verdicts::Violation {
    let explanation = lost.explain(explainer);
    let reader = explanation.transactions.len() - 1;
    let names: BTreeSet<String> = examples.iter().map(|one| one.name()).collect();
    let names = Vec::from_iter(names).join(", ");
    let others = Some(format!("this loss explains {}: {names}", counted(count, "violation")));
    let violation = in_words(explainer, "lost-commit", explanation, &[lost.key()], Some(reader));
    verdicts::Violation { conflicting: Some(0), missed_write: Some(0), count, others, ..violation }
}

fn explain(explainer: &Explainer<'_>, violation: &Violation) -> verdicts::Violation {
    let offending = match anomaly(violation) {
        // Either of the two results would be possible without the other one.
        None | Some(Anomaly::IncompatibleOrder | Anomaly::LostUpdate) => None,
        Some(_) => Some(0),
    };
    let explanation = explainer.explain(violation);
    let cycles = explainer.cycles(violation, &explanation.transactions);
    let words = in_words(explainer, &violation.name(), explanation, &keys(violation), offending);
    verdicts::Violation { cycles, ..words }
}

/// The transactions of the result are in the order of their names in the sentences: T1, T2. `keys`:
/// those that matter.
fn in_words(
    explainer: &Explainer<'_>,
    kind: &str,
    explanation: Explanation,
    keys: &[Key],
    offending: Option<usize>,
) -> verdicts::Violation {
    let text = Some(explainer.text_of(&explanation, keys));
    let Explanation { sentence, transactions, reasons } = explanation;
    let rows = (1..).zip(transactions).map(|(number, at)| {
        let recorded = &explainer.transactions.all[at as usize];
        let result = match recorded.outcome {
            Outcome::Committed => "committed",
            Outcome::Aborted => "aborted",
            Outcome::Indeterminate => "?",
        };
        Row {
            process: recorded.process,
            invoke: recorded.invoke,
            complete: recorded.complete,
            call: format!("T{number}: {}", explainer.steps(at, keys)),
            result: String::from(result),
        }
    });
    let violation = verdicts::Violation::new(kind, sentence, rows.collect(), offending);
    verdicts::Violation { reasons, text, ..violation }
}

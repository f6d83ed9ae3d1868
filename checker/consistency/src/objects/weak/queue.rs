//! A queue from which everything that goes in comes out, as in Jepsen's checker `total-queue`. The order
//! does not matter, and an element may come out more than once.
//!
//! Jepsen's rule calls every missing element lost, and so rejects some linearizable queues. In the model
//! `at-least-once`, a drain must follow the enqueue, and each indeterminate dequeue explains one element.

use std::collections::BTreeMap;

use quorate_terminal::counted;

use super::{Cause, Found, Recorded, Weak, completed, element, row};
use crate::history::objects::{Data, Function, ObjectHistory};
use crate::history::{Rank, Value};
use crate::objects::rules::unexpected;
use crate::row::Row;

/// Maximum number of enqueues and of dequeues of one element in a counterexample.
const ROWS_MAX: usize = 8;

#[derive(Default)]
struct Element<'a> {
    attempts: usize,
    enqueues: Vec<&'a Recorded>,
    dequeues: Vec<&'a Recorded>,
}

/// Returns whether the history is vacuous.
pub(super) fn check(
    model: Weak,
    history: &ObjectHistory,
    found: &mut Found<'_>,
) -> Result<bool, (Rank, String)> {
    let elements = elements(history)?;
    let drains = Vec::from_iter(completed(history, Function::Drain));
    let has_unknown_drain = count_unknown(history, Function::Drain) > 0;
    let unknown_dequeues = count_unknown(history, Function::Dequeue);
    let remark = match (model, unknown_dequeues) {
        _ if drains.is_empty() => String::from("; the queue was not drained"),
        (_, 0) => String::new(),
        (Weak::TotalQueue, _) => String::from("; an indeterminate dequeue may have taken it"),
        (_, count) => format!(
            "; more elements are missing than {} can have taken",
            counted(count as u64, "indeterminate dequeue")
        ),
    };

    let mut unused_dequeues = unknown_dequeues;
    let mut has_results = false;
    let mut has_unread = false;
    for (&value, element) in &elements {
        element.count_results(found);
        if element.attempts == 0 {
            element.report_unexpected(value, found);
        } else {
            has_results |= !element.dequeues.is_empty();
        }

        let missing = element.enqueues.len().saturating_sub(element.dequeues.len());
        let mut lost = match model {
            // That drain may have removed all that is missing.
            _ if has_unknown_drain => 0,
            Weak::TotalQueue => missing,
            _ => drains.last().map_or(0, |drain| element.missed_by(drain)),
        };
        has_unread |= missing > lost;
        if has_unknown_drain || missing > lost {
            found.count("never-read", missing - lost);
        }
        if model == Weak::AtLeastOnce {
            let explained = lost.min(unused_dequeues);
            unused_dequeues -= explained;
            lost -= explained;
            found.count("maybe-dequeued", explained);
        }
        if !has_unknown_drain {
            found.count("lost", lost);
        }
        if lost > 0 {
            element.report_lost(value, &drains, &remark, found);
        }
    }
    Ok(found.violations.is_empty() && (!has_results || has_unread))
}

impl Element<'_> {
    /// Number of its copies that were acknowledged before `drain`, and never came out.
    fn missed_by(&self, drain: &Recorded) -> usize {
        let earlier = self.enqueues.iter().filter(|enqueue| enqueue.complete < drain.invoke);
        earlier.count().saturating_sub(self.dequeues.len())
    }

    fn count_results(&self, found: &mut Found<'_>) {
        let ok = self.dequeues.len().min(self.attempts);
        let extra = self.dequeues.len() - ok;
        found.count("ok", ok);
        found.count("recovered", ok.saturating_sub(self.enqueues.len()));
        found.count("duplicated", if self.attempts > 0 { extra } else { 0 });
        found.count("unexpected", if self.attempts > 0 { 0 } else { extra });
    }

    fn report_unexpected(&self, value: Value, found: &mut Found<'_>) {
        let shown = found.values.shown(value).to_string();
        let removal = self.dequeues[0];
        let sentence = format!(
            "unexpected element: process {}'s {} returned {shown}, which was never enqueued",
            found.values.who(removal.process),
            removal.action.function.name()
        );
        found.violation(Cause::UnexpectedElement, sentence, vec![removal_row(removal, &shown)]);
    }

    /// `drains`: the completed ones, ordered by invocation.
    fn report_lost(&self, value: Value, drains: &[&Recorded], remark: &str, found: &mut Found<'_>) {
        let shown = found.values.shown(value).to_string();
        let sentence = match (self.enqueues.len(), self.dequeues.len()) {
            (_, 0) => format!("lost element: {shown} was enqueued, but never dequeued{remark}"),
            (all, few) => format!(
                "lost element: {shown} was enqueued {all} times, but only {few} came out{remark}"
            ),
        };

        let mut rows = Vec::new();
        for enqueue in self.enqueues.iter().take(ROWS_MAX) {
            rows.push(row(enqueue, format!("enqueue {shown}"), "ok"));
        }
        for removal in self.dequeues.iter().take(ROWS_MAX) {
            rows.push(removal_row(removal, &shown));
        }
        let next = drains.partition_point(|drain| drain.invoke < self.enqueues[0].complete);
        if self.dequeues.is_empty()
            && let Some(drain) = drains.get(next).or(drains.last())
        {
            rows.push(row(drain, "drain", format!("[…] without {shown}")));
        }
        found.violation(Cause::LostElement, sentence, rows);
    }
}

fn removal_row(removal: &Recorded, element: &str) -> Row {
    match removal.action.function {
        Function::Drain => row(removal, "drain", format!("[{element} …]")),
        _ => row(removal, "dequeue", element),
    }
}

/// Number of the indeterminate calls of `function`.
fn count_unknown(history: &ObjectHistory, function: Function) -> usize {
    let calls = history.operations.iter().filter(|call| call.action.function == function);
    calls.filter(|call| call.is_indeterminate()).count()
}

fn elements(history: &ObjectHistory) -> Result<BTreeMap<Value, Element<'_>>, (Rank, String)> {
    let mut elements: BTreeMap<Value, Element<'_>> = BTreeMap::new();
    for operation in history.operations.iter().chain(&history.failed) {
        let (done, is_ok) = (&operation.action, !operation.is_indeterminate());
        let removed = match (done.function, &done.data) {
            (Function::Enqueue, _) => {
                let element = elements.entry(element(operation)?).or_default();
                element.attempts += 1;
                element.enqueues.extend(is_ok.then_some(operation));
                continue;
            }
            _ if !is_ok => continue,
            (_, Data::Nil) => continue,
            (Function::Dequeue, Data::One(one)) => std::slice::from_ref(one),
            (Function::Drain, Data::Many(many)) => many,
            (Function::Drain, _) => {
                return Err((operation.complete, unexpected(done, "all elements")));
            }
            _ => return Err((operation.complete, unexpected(done, "an element"))),
        };
        removed.iter().for_each(|one| elements.entry(*one).or_default().dequeues.push(operation));
    }
    Ok(elements)
}

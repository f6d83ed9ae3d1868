//! A queue from which everything that goes in comes out, as in Jepsen's checker `total-queue`. The order
//! does not matter, and an element may come out more than once.

use std::collections::BTreeMap;

use super::{Cause, Found, Recorded, completed, element, row};
use crate::history::objects::{Data, Function, ObjectHistory};
use crate::history::{Rank, Value};
use crate::objects::rules::unexpected;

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
    history: &ObjectHistory,
    found: &mut Found<'_>,
) -> Result<bool, (Rank, String)> {
    let elements = elements(history)?;
    let open = |function| {
        let all = history.operations.iter();
        all.filter(|one| one.action.function == function && one.is_indeterminate()).count()
    };
    // A drain with an unknown outcome may have removed all that is missing.
    let is_open = open(Function::Drain) > 0;
    let drain = completed(history, Function::Drain).max_by_key(|drain| drain.complete);
    let remark = match (drain, open(Function::Dequeue)) {
        (None, _) => "; the queue was not drained",
        (_, 0) => "",
        _ => "; a dequeue with an unknown outcome may have taken it",
    };
    let (mut has_results, mut has_missing) = (false, false);
    for (&value, Element { attempts, enqueues, dequeues }) in &elements {
        let (ok, missing) =
            (dequeues.len().min(*attempts), enqueues.len().saturating_sub(dequeues.len()));
        let extra = dequeues.len() - ok;
        found.count("ok", ok);
        found.count(if is_open { "never-read" } else { "lost" }, missing);
        found.count("recovered", ok.saturating_sub(enqueues.len()));
        found.count("duplicated", if *attempts > 0 { extra } else { 0 });
        found.count("unexpected", if *attempts > 0 { 0 } else { extra });
        (has_results, has_missing) = (has_results || ok > 0, has_missing || missing > 0);
        if *attempts > 0 && (missing == 0 || is_open) {
            continue;
        }
        let shown = found.values.shown(value);
        let removals = dequeues.iter().take(ROWS_MAX).map(|one| match one.action.function {
            Function::Drain => row(one, "drain", format!("[{shown} …]")),
            _ => row(one, "dequeue", shown.to_string()),
        });
        if *attempts == 0 {
            let (process, function) =
                (found.values.who(dequeues[0].process), dequeues[0].action.function.name());
            let sentence = format!(
                "unexpected element: process {process}'s {function} returned {shown}, which was \
                 never enqueued"
            );
            found.violation(Cause::UnexpectedElement, sentence, removals.take(1).collect());
            continue;
        }
        let sentence = match (enqueues.len(), dequeues.len()) {
            (_, 0) => format!("lost element: {shown} was enqueued, but never dequeued{remark}"),
            (all, few) => {
                format!(
                    "lost element: {shown} was enqueued {all} times, but only {few} came out{remark}"
                )
            }
        };
        let rows =
            enqueues.iter().take(ROWS_MAX).map(|one| row(one, format!("enqueue {shown}"), "ok"));
        let lacking = drain.filter(|_| dequeues.is_empty());
        let lacking = lacking.map(|drain| row(drain, "drain", format!("[…] without {shown}")));
        found.violation(
            Cause::LostElement,
            sentence,
            rows.chain(removals).chain(lacking).collect(),
        );
    }
    Ok(found.violations.is_empty() && (!has_results || has_missing))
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

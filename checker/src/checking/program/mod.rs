//! Checks a history against a model in another program: `--model PROGRAM`.

mod canonical;
mod dialogue;
mod machine;
mod partition;
mod process;
mod readers;
mod writes;

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

use quorate_consistency::engine::{self, Budget, Decision, Failure};
use quorate_consistency::history::{History, ObjectHistory, Operation, ReadError, Value};
use quorate_consistency::linearizability::{Bounds, Limit};
use quorate_consistency::objects;

use self::dialogue::{Dialogue, MEMORY_PARTS, ModelError};
use self::machine::{Calls, Remote};
use self::partition::{Part, Partition, partition};
use super::keys::{KeyVerdict, Keys, Remarks};
use super::objects::{Object, is_late};
use super::{Model, Settings};

/// Number of steps of valid keys to ask again, to notice a model that answers in two ways.
const REPEATED_STEPS: usize = 32;

/// Checks the calls of `history`, and adds the keys that `program` names to [`History::objects`]. Fails
/// if the program is not a model.
pub(super) fn check(
    settings: &Settings,
    program: &str,
    history: &mut History,
) -> Result<Keys<Object>, ReadError> {
    let mut dialogue = Dialogue::start(program, settings).map_err(unreadable)?;
    let mut remarks = Remarks::default();
    let checked = partition(&mut dialogue, history).and_then(|partition| {
        let verdicts = verdicts(settings, &mut dialogue, history, &partition, &mut remarks)?;
        Ok((partition, verdicts))
    });
    let (partition, verdicts) = match checked {
        Err(ModelError::Late) => {
            let parts = vec![Part { key: String::from("null"), calls: history.calls.clone() }];
            (Partition { parts, ..Partition::default() }, vec![out_of_time()])
        }
        checked => checked.map_err(unreadable)?,
    };

    let calls = partition.parts.iter().flat_map(|part| &part.calls);
    history.counts.indeterminate =
        calls.clone().filter(|call| call.is_indeterminate()).count() as u64;
    history.counts.failed += partition.failed.len() as u64;
    let has_results = !calls.clone().all(Operation::is_indeterminate);
    remarks.is_vacuous = Some(!has_results || dialogue.accepts_all());
    remarks.summary = dialogue.remark();
    let object = |part: &Part| {
        let bytes = quorate_consistency::history::value(&part.key);
        let key = bytes.unwrap_or_else(|_| Some(part.key.clone().into())).map(Arc::from);
        ObjectHistory { key, operations: vec![], failed: vec![] }
    };
    history.objects = partition.parts.iter().map(object).collect();
    history.notes.unchecked_results.extend(partition.unchecked_results);
    Ok(Keys { model: Model::Program, initial: Value::MISSING, verdicts, omitted: vec![], remarks })
}

/// The verdict on each key. Notes in `remarks` if all writes have failed.
fn verdicts(
    settings: &Settings,
    dialogue: &mut Dialogue,
    history: &History,
    partition: &Partition,
    remarks: &mut Remarks,
) -> Result<Vec<KeyVerdict<Object>>, ModelError> {
    let parts = &partition.parts;
    let mut initial: Vec<Rc<str>> = Vec::new();
    let requests = parts.iter().map(|part| {
        let calls = Calls { history, all: &part.calls };
        calls.request(0, format!(r#"{{"type":"init","key":{}}}"#, part.key))
    });
    dialogue.values(requests, |state| initial.push(Rc::from(state)))?;
    remarks.have_all_writes_failed =
        writes::have_all_failed(dialogue, history, partition, &initial)?;

    let dialogue = RefCell::new(dialogue);
    let check = |at: usize, bounds: &Bounds| match check_part(
        &mut dialogue.borrow_mut(),
        history,
        &parts[at],
        &initial[at],
        bounds,
    ) {
        Err(ModelError::Late) => Ok(out_of_time()),
        checked => checked,
    };
    let verdicts = settings.check_in_shares(parts.len(), check, is_late)?;
    // After the deadline, answers may still be on their way.
    if !verdicts.iter().any(is_late)
        && settings.bounds_left().time.is_none_or(|time| !time.is_zero())
    {
        let dialogue = dialogue.into_inner();
        match dialogue.repeat() {
            Err(ModelError::Late) => {}
            repeated => repeated.and_then(|()| dialogue.finish())?,
        }
    }
    Ok(verdicts)
}

fn check_part(
    dialogue: &mut Dialogue,
    history: &History,
    part: &Part,
    initial: &Rc<str>,
    bounds: &Bounds,
) -> Result<KeyVerdict<Object>, ModelError> {
    let memory_bytes = bounds.memory_bytes - bounds.memory_bytes / MEMORY_PARTS * 4;
    let budget = &mut Budget::new(&Bounds { memory_bytes, ..*bounds });
    let calls = Calls { history, all: &part.calls };
    let operations = calls.operations();
    let machine = &mut Remote::new(dialogue, calls);
    let verdict = engine::decide(machine, initial, &operations, budget).and_then(|decision| {
        Ok(match decision {
            Decision::Unknown(undecided) => objects::Verdict::Unknown(undecided),
            Decision::Valid(order) => {
                let invocations = order.iter().map(|&index| operations[index as usize].invoke);
                objects::Verdict::Valid { witness: Some(invocations.collect()) }
            }
            Decision::Invalid(violation) => {
                let words =
                    engine::explain(machine, &calls, initial, &operations, &violation, budget)?;
                objects::Verdict::Invalid {
                    violations: vec![objects::Violation::without_order(words)],
                    omitted: 0,
                }
            }
        })
    });

    // No witness shows that an answer has hidden an order, so all recent ones are confirmed.
    match &verdict {
        Ok(objects::Verdict::Invalid { .. }) | Err(Failure::Unproven(_)) => dialogue.repeat()?,
        _ => dialogue.keep_latest(REPEATED_STEPS),
    }
    match verdict {
        Ok(verdict) => Ok(Ok(verdict)),
        Err(Failure::Model(error)) => Err(error),
        Err(Failure::Unproven(error)) => {
            let what = format!("did not repeat its steps: {error}; keep nothing outside the state");
            Err(dialogue.wrong(calls.request(0, String::new()).line, &what))
        }
    }
}

/// The text is already one short line, and would lose its request if it were shortened again.
fn unreadable(error: ModelError) -> ReadError {
    match error {
        ModelError::Wrong(line, why) => ReadError::Malformed { line: line.into(), why },
        ModelError::Late => ReadError::Io(std::io::ErrorKind::TimedOut.into()),
    }
}

/// The verdict on a key for which no time was left.
fn out_of_time() -> KeyVerdict<Object> {
    Ok(objects::Verdict::Unknown(Budget::new(&Bounds::default()).undecided(Limit::Time)))
}

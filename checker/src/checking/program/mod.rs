//! Checks a history against a model in another program: `--model PROGRAM`.

mod canonical;
mod dialogue;
mod machine;
mod process;

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

use hashbrown::HashMap;
use quorate_consistency::history::{History, ObjectHistory, Operation, ReadError, Value};
use quorate_consistency::internal::engine::{self, Budget, Decision, Failure};
use quorate_consistency::internal::{Classified, ClassifiedVerdict, RecordedCall};
use quorate_consistency::linearizability::{Bounds, Limit};

use self::dialogue::{Dialogue, MEMORY_PARTS, ModelError};
use self::machine::{Calls, Remote};
use super::keys::{KeyVerdict, Keys, Remarks};
use super::objects::{Object, is_late};
use super::{Model, Settings};

/// Number of steps to ask again before a key is valid. Its witness is replayed in any case.
const REPEATED_STEPS: usize = 32;

/// The calls of one key.
struct Part {
    /// The key as JSON.
    key: String,
    calls: Vec<Operation<RecordedCall>>,
}

/// Checks the calls of `history`, and adds the keys that `program` names to [`History::objects`]. Fails
/// if the program is not a model.
pub(super) fn check(
    settings: &Settings,
    program: &str,
    history: &mut History,
) -> Result<Keys<Object>, ReadError> {
    let mut dialogue = Dialogue::start(program, settings).map_err(unreadable)?;
    let (keys, verdicts) = match verdicts(settings, &mut dialogue, history) {
        Err(ModelError::Late) => (vec![None], vec![out_of_time()]),
        checked => checked.map_err(unreadable)?,
    };
    let objects =
        keys.into_iter().map(|key| ObjectHistory { key, operations: vec![], failed: vec![] });
    history.objects = objects.collect();
    let has_results = !history.events.calls().iter().all(Operation::is_indeterminate);
    let is_vacuous = Some(!has_results || dialogue.accepts_all());
    let remarks = Remarks { is_vacuous, summary: dialogue.remark(), ..Remarks::default() };
    Ok(Keys { model: Model::Program, initial: Value::MISSING, verdicts, omitted: vec![], remarks })
}

/// The names of the keys, and their verdicts.
type Checked = (Vec<Option<Arc<[u8]>>>, Vec<KeyVerdict<Object>>);

fn verdicts(
    settings: &Settings,
    dialogue: &mut Dialogue,
    history: &History,
) -> Result<Checked, ModelError> {
    let parts = partition(dialogue, history)?;
    let dialogue = RefCell::new(dialogue);
    let check = |at: usize, bounds: &Bounds| match check_part(
        &mut dialogue.borrow_mut(),
        history,
        &parts[at],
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
        dialogue.into_inner().finish()?;
    }

    let name = |part: &Part| {
        let bytes = quorate_consistency::history::value(&part.key);
        bytes.unwrap_or_else(|_| Some(part.key.clone().into())).map(Arc::from)
    };
    Ok((parts.iter().map(name).collect(), verdicts))
}

/// Groups the calls by the keys that the model names, in the order of their first calls.
fn partition(dialogue: &mut Dialogue, history: &History) -> Result<Vec<Part>, ModelError> {
    let calls = Calls { history, all: history.events.calls() };
    let mut first_calls: HashMap<Value, usize> = HashMap::new();
    let mut requests = Vec::new();
    for (index, call) in (0..).zip(calls.all) {
        first_calls.entry(call.action.call).or_insert_with(|| {
            requests.push(index);
            requests.len() - 1
        });
    }
    let request = |&index: &u32| {
        let call = calls.json(calls.all[index as usize].action.call).expect("each call has one");
        calls.request(index, format!(r#"{{"type":"key","call":{call}}}"#))
    };

    let mut parts: Vec<Part> = Vec::new();
    let mut places: HashMap<String, usize> = HashMap::new();
    let mut answers = Vec::new();
    dialogue.values(requests.iter().map(request), |key| {
        answers.push(*places.entry(key).or_insert_with_key(|key| {
            parts.push(Part { key: key.clone(), calls: Vec::new() });
            parts.len() - 1
        }));
    })?;
    if let Some(keyless) = places.get("null")
        && parts.len() > 1
    {
        let at = answers.iter().position(|place| place == keyless).expect("it was an answer");
        let request = request(&requests[at]);
        let what = format!(
            "answered {} with null, but named keys for other calls; if a call concerns several keys, \
             answer null for all calls",
            dialogue::quoted(&request.text)
        );
        return Err(dialogue.wrong(request.line, &what));
    }

    for call in calls.all {
        parts[answers[first_calls[&call.action.call]]].calls.push(*call);
    }
    Ok(parts)
}

fn check_part(
    dialogue: &mut Dialogue,
    history: &History,
    part: &Part,
    bounds: &Bounds,
) -> Result<KeyVerdict<Object>, ModelError> {
    let memory_bytes = bounds.memory_bytes - bounds.memory_bytes / MEMORY_PARTS * 4;
    let budget = &mut Budget::new(&Bounds { memory_bytes, ..*bounds });
    let calls = Calls { history, all: &part.calls };
    let request = calls.request(0, format!(r#"{{"type":"init","key":{}}}"#, part.key));
    let line = request.line;
    let mut initial = Rc::from("");
    dialogue.values([request].into_iter(), |state| initial = Rc::from(state))?;

    let operations = calls.operations();
    let machine = &mut Remote { dialogue, calls };
    let verdict = engine::decide(machine, &initial, &operations, budget).and_then(|decision| {
        Ok(match decision {
            Decision::Unknown(undecided) => ClassifiedVerdict::Unknown(undecided),
            Decision::Valid(order) => {
                let invocations = order.iter().map(|&index| operations[index as usize].invoke);
                ClassifiedVerdict::Valid { witness: Some(invocations.collect()) }
            }
            Decision::Invalid(violation) => {
                let words =
                    engine::explain(machine, &calls, &initial, &operations, &violation, budget)?;
                ClassifiedVerdict::Invalid {
                    violations: vec![Classified::without_order(words)],
                    omitted: 0,
                }
            }
        })
    });

    // No witness shows that an answer has hidden an order, so all recent ones are confirmed.
    match &verdict {
        Ok(ClassifiedVerdict::Valid { .. }) => dialogue.repeat(REPEATED_STEPS)?,
        Ok(ClassifiedVerdict::Invalid { .. }) | Err(Failure::Unproven(_)) => {
            dialogue.repeat(usize::MAX)?
        }
        Ok(ClassifiedVerdict::Unknown(_)) | Err(Failure::Model(_)) => {}
    }
    match verdict {
        Ok(verdict) => Ok(Ok(verdict)),
        Err(Failure::Model(error)) => Err(error),
        Err(Failure::Unproven(error)) => {
            let what = format!("did not repeat its steps: {error}; keep nothing outside the state");
            Err(dialogue.wrong(line, &what))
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
    Ok(ClassifiedVerdict::Unknown(Budget::new(&Bounds::default()).undecided(Limit::Time)))
}

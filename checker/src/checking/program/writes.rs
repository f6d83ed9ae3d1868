//! Finds out whether a history has tried to change a state, and has never done so. Only the model knows
//! which calls write.

use std::rc::Rc;

use hashbrown::HashSet;
use quorate_consistency::engine::{Failure, Machine, Stop};
use quorate_consistency::history::{History, Operation, RecordedCall};

use super::dialogue::{Dialogue, ModelError};
use super::machine::{Calls, Remote};
use super::partition::{Partition, key_in, request};

/// Whether each completed call has left its key in its `initial` state, and another call would have
/// changed that state.
pub(super) fn have_all_failed(
    dialogue: &mut Dialogue,
    history: &History,
    partition: &Partition,
    initial: &[Rc<str>],
) -> Result<bool, ModelError> {
    let failed = [&history.failed_calls[..], &partition.failed].concat();
    let mut all = partition.parts.iter().flat_map(|part| &part.calls);
    if failed.is_empty() && !all.any(Operation::is_indeterminate) {
        return Ok(false);
    }

    let mut has_tried = false;
    for (part, initial) in partition.parts.iter().zip(initial) {
        let mut machine = Remote::new(dialogue, Calls { history, all: &part.calls });
        for index in different(&part.calls) {
            let states = states_after(&mut machine, initial, index)?;
            let has_change = states.iter().any(|state| state != initial);
            if part.calls[index as usize].is_indeterminate() {
                has_tried |= has_change;
            } else if has_change || states.is_empty() {
                return Ok(false);
            }
        }
    }

    let calls = Calls { history, all: &failed };
    for index in different(&failed) {
        if has_tried {
            break;
        }
        let mut answer = String::new();
        dialogue.values([request(calls, index)].into_iter(), |key| answer = key)?;
        let init = calls.request(index, format!(r#"{{"type":"init","key":{}}}"#, key_in(&answer)));
        dialogue.values([init].into_iter(), |state| answer = state)?;
        let initial = Rc::from(answer);
        let states = states_after(&mut Remote::new(dialogue, calls), &initial, index)?;
        has_tried = states.iter().any(|state| *state != initial);
    }
    Ok(has_tried)
}

fn states_after(
    machine: &mut Remote<'_>,
    state: &Rc<str>,
    index: u32,
) -> Result<Vec<Rc<str>>, ModelError> {
    let mut states = Vec::new();
    let found = |_, after: Option<Rc<str>>| states.push(after.unwrap_or_else(|| state.clone()));
    match machine.successors(state, &[index], &mut None, found) {
        Ok(()) => Ok(states),
        Err(Stop::Failed(Failure::Model(error))) => Err(error),
        Err(_) => Err(ModelError::Late),
    }
}

/// The index of the first of each group of equal calls.
fn different(calls: &[Operation<RecordedCall>]) -> impl Iterator<Item = u32> {
    let mut known = HashSet::new();
    (0..calls.len() as u32).filter(move |&index| known.insert(calls[index as usize].action))
}

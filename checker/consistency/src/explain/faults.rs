//! Selects the events of the nemesis that may have caused a violation.

use super::row_ranks;
use crate::history::nemesis::Role;
use crate::history::{Fault, History, Rank};
use crate::row::Row;

/// Returns the starts of the faults that were active at the first event of `operations`, the last
/// event of the nemesis before it, and all events until their last completion.
pub fn faults_around<'a>(history: &'a History, operations: &[Row]) -> Vec<&'a Fault> {
    let ranks = row_ranks(operations);
    let mut known = ranks.iter().filter(|rank| **rank != Rank::NEVER);
    let start = known.next().copied().unwrap_or(Rank(0));
    let end = known.next_back().copied().unwrap_or(start);

    let events = history.faults.iter().enumerate().take_while(|(_, event)| event.before <= end);
    let mut events = Vec::from_iter(events.filter(|(_, event)| event.role != Role::Effect));

    // The last fault before the counterexample may still be active, even if its end is not known.
    let previous = events.iter().rfind(|(_, event)| event.before <= start);
    let first = previous.map_or(0, |(index, _)| *index);
    events.retain(|(index, event)| {
        let is_active = matches!(event.role, Role::Start { end: Some(healed) } if healed > first);
        is_active || *index >= first
    });
    events.into_iter().map(|(_, event)| event).collect()
}

/// Returns the starts of the faults that may have been active at `write`, and all events from then until the
/// completion of `read`.
pub fn faults_between<'a>(history: &'a History, write: &Row, read: &Row) -> Vec<&'a Fault> {
    let mut events = faults_around(history, &[write.clone(), read.clone()]);
    events.retain(|event| event.is_start() || event.before > write.invoke);
    events
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::nemesis;

    #[test]
    fn fault_that_is_still_active_is_shown_although_others_followed() {
        let events = [
            (0, "kill one: n1"),
            (0, "healed: kill one: n1, affected 1"),
            (1, "partition one: n2 cut off from n1 n3"),
            (2, "pause one: n3"),
            (3, "healed: pause one: n3, affected 1"),
            (4, "note took effect: partition one"),
            (6, "kill one: n1"),
            (9, "healed: kill one: n1, affected 1"),
            (9, "healed: partition one: n2 cut off from n1 n3, affected 7"),
        ];
        let faults = events.map(|(rank, what)| Fault::new(Rank(rank), None, what.into()));
        let (call, result) = Default::default();
        let row = Row { process: 0, invoke: Rank(5), complete: Rank(7), call, result };
        let mut history = History { faults: faults.to_vec(), ..History::default() };
        nemesis::assign_roles(&mut history);
        assert_eq!(faults_around(&history, &[row]), [2, 4, 6].map(|at| &history.faults[at]));
    }
}

//! Selects the events of the nemesis that may have caused a violation.

use super::row_ranks;
use crate::history::{Fault, Rank};
use crate::objects::Row;

/// Returns the starts of the faults that were active at the first event of `operations`, the last
/// event of the nemesis before it, and all events until their last completion.
pub fn faults_around<'a>(faults: &'a [Fault], operations: &[Row]) -> Vec<&'a Fault> {
    let ranks = row_ranks(operations);
    let mut known = ranks.iter().filter(|rank| **rank != Rank::NEVER);
    let start = known.next().copied().unwrap_or(Rank(0));
    let end = known.next_back().copied().unwrap_or(start);
    let is_repetition = |fault: &&Fault| fault.what.starts_with("note took effect: ");
    let faults: Vec<&Fault> = faults.iter().filter(|fault| !is_repetition(fault)).collect();
    let first = faults.partition_point(|fault| fault.before <= start);
    let last = faults.partition_point(|fault| fault.before <= end);
    // The last fault before the counterexample may still be active, even if its end is not known.
    let first = first.saturating_sub(1);
    active_at(&faults, first).into_iter().chain(first..last).map(|at| faults[at]).collect()
}

/// Returns the indexes of the faults that started before the event at `index`, and were healed
/// after it, in ascending order.
fn active_at(faults: &[&Fault], index: usize) -> Vec<usize> {
    let (mut open, mut active) = (Vec::<usize>::new(), Vec::new());
    for (at, fault) in faults.iter().enumerate() {
        let Some(what) = healed(fault) else {
            open.push(at);
            continue;
        };
        let place = open.iter().rposition(|&start| faults[start].what.ends_with(what));
        let start = place.map(|place| open.remove(place));
        active.extend(start.filter(|&start| start < index && index < at));
    }
    active.sort_unstable();
    active
}

/// The description of the fault that this event ends, in the format of `checker run`:
/// `healed: kill one: n1, affected 1`. `None` for any other event.
fn healed(event: &Fault) -> Option<&str> {
    Some(event.what.split_once("healed: ")?.1.rsplit_once(", ")?.0)
}

#[cfg(test)]
mod tests {
    use super::*;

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
        let faults =
            events.map(|(rank, what)| Fault { before: Rank(rank), time: None, what: what.into() });
        let (call, result) = Default::default();
        let row = Row { process: 0, invoke: Rank(5), complete: Rank(7), call, result };
        assert_eq!(faults_around(&faults, &[row]), [&faults[2], &faults[4], &faults[6]]);
    }
}

//! Guesses the order of overlapping calls from the order in which their arguments are returned.
//!
//! ```text
//!   put a  |------|            take → a  |--|
//!   put b    |--|                               take → b  |--|
//! ```
//! The search would place `put b` first, and learn of its mistake only at `take → a`. By then, a queue may
//! have many such pairs, and the search tries all their combinations. So the guess lets `put a` complete
//! before `put b`. It only shortens calls, so an order that respects the guess also respects real time.

use super::ActionId;
use crate::history::{Operation, Rank};

/// The ranks of the first call that has returned the argument of another.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Reader {
    /// The rank of its invocation.
    pub invoke: Rank,
    /// The rank of its completion.
    pub complete: Rank,
}

impl Reader {
    /// Stands for an argument that no call has returned.
    pub const NEVER: Reader = Reader { invoke: Rank::NEVER, complete: Rank::NEVER };
}

/// Returns `calls` with other ranks, or `None` if no call is shortened. `readers`: one for each call.
pub(super) fn shortened(
    calls: &[Operation<ActionId>],
    readers: &[Option<Reader>],
) -> Option<Vec<Operation<ActionId>>> {
    let seen = |index: usize| readers[index].map_or(Rank::NEVER, |reader| reader.complete);
    let mut events = Vec::new();
    for (index, call) in calls.iter().enumerate() {
        events.push((call.invoke, index));
        // A call whose argument was returned has taken effect, even if it is indeterminate.
        let end = call.complete.min(seen(index));
        if end != Rank::NEVER {
            events.push((end, index));
        }
    }
    // A call precedes the reader with which it ends.
    events.sort_unstable_by_key(|&(rank, index)| (rank, calls[index].complete == rank));

    let mut guessed = calls.to_vec();
    let mut ranks = (0..).map(Rank);
    let mut next_rank = || ranks.next().expect("there is no last rank");
    let mut open: Vec<usize> = Vec::new();
    let mut is_shortened = false;
    for (rank, index) in events {
        if rank == calls[index].invoke {
            guessed[index].invoke = next_rank();
            if !calls[index].is_indeterminate() || seen(index) != Rank::NEVER {
                open.push(index);
            }
            continue;
        }
        let Some(place) = open.iter().position(|&other| other == index) else { continue };
        open.remove(place);

        let start = readers[index].map_or(Rank(0), |reader| reader.invoke);
        let mut earlier = Vec::from_iter(open.extract_if(.., |other| seen(*other) < start));
        earlier.sort_by_key(|&other| seen(other));
        is_shortened |= !earlier.is_empty() || rank != calls[index].complete;
        for closed in earlier.into_iter().chain([index]) {
            guessed[closed].complete = next_rank();
        }
    }
    is_shortened.then_some(guessed)
}

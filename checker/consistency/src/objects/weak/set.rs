//! Sets whose elements may appear late, as in Jepsen's checkers `set-full` and `set`.
//!
//! An element is *known* once its add or a read that returns it has completed. It is *stable* if the last
//! read returns it, and *lost* if that read was invoked after it was known, and lacks it. A stable element
//! is *stale* if an earlier read should have returned it. Unlike in Jepsen's `set-full`, an element that
//! no client tried to add is a violation, and so is a known one that any final read lacks.
//!
//! A *recovered* element appeared although its add was not acknowledged. For a *never-read*
//! element, no read shows whether it was stored. If the events have timestamps, the output also
//! shows *stable latencies*: the time from an element's acknowledgement to the last read that lacks
//! it. `--json` lists them in `stable_latencies_ms`.

use std::cmp::Reverse;

use hashbrown::{HashMap, HashSet};

use super::{Cause, Found, Recorded, Weak, completed, element, row};
use crate::history::objects::{Data, Function, ObjectHistory};
use crate::history::{Rank, Value};
use crate::objects::rules::unexpected;

/// A completed read, with its elements.
type Read<'a> = (&'a Recorded, &'a [Value]);

struct Element<'a> {
    value: Value,
    /// The first invocation of an add.
    invoked: Rank,
    /// The add that completed first.
    add: Option<&'a Recorded>,
    /// Of the reads that return it, the one that completed first.
    seen: Option<&'a Recorded>,
    /// The index of the read that was invoked last, of those that return it.
    last_seen: Option<usize>,
    /// Number of reads, from the last one, that return it or completed before `invoked`.
    streak: usize,
    /// Whether one of these reads returns it.
    is_stable: bool,
    /// The first final read that lacks it, although it was known.
    missed_by: Option<&'a Recorded>,
}

/// Returns whether the history is vacuous.
pub(super) fn check(
    model: Weak,
    history: &ObjectHistory,
    found: &mut Found<'_>,
) -> Result<bool, (Rank, String)> {
    let (mut elements, places) = elements(history)?;
    let mut reads = reads(history)?;
    if model == Weak::SetFinal {
        reads = reads.into_iter().max_by_key(|(read, _)| read.complete).into_iter().collect();
    }
    let (mut wrong, mut reported) = (Vec::new(), HashSet::new());
    let mut last_seen = vec![usize::MAX; elements.len()];
    for (at, &(read, values)) in reads.iter().enumerate() {
        for &value in values {
            let Some(&place) = places.get(&value) else {
                wrong.extend(reported.insert(value).then_some((read, value, false)));
                continue;
            };
            if std::mem::replace(&mut last_seen[place], at) == at {
                wrong.extend(reported.insert(value).then_some((read, value, true)));
            } else {
                elements[place].observe(&reads, at);
            }
        }
    }
    for &(read, values) in
        reads.iter().filter(|(read, _)| found.finals.reads.binary_search(&read.invoke).is_ok())
    {
        let returned = HashSet::<Value>::from_iter(values.iter().copied());
        for element in elements.iter_mut().filter(|element| !returned.contains(&element.value)) {
            // An element that is known only from a read may have arrived there just before.
            let is_due =
                element.known().is_some_and(|known| known.complete < found.finals.reads[0]);
            if is_due {
                element.missed_by = Some(read);
            }
        }
    }
    let add = if model == Weak::Broadcast { "broadcast" } else { "add" };
    elements.iter().for_each(|element| element.report(model, add, &reads, found));
    found.count("duplicated", wrong.iter().filter(|one| one.2).count());
    found.count("unexpected", wrong.iter().filter(|one| !one.2).count());
    for (read, value, is_twice) in wrong {
        let (process, shown) = (found.values.who(read.process), found.values.shown(value));
        if !is_twice {
            let sentence = format!(
                "unexpected element: process {process}'s read returned {shown}, which nobody tried \
                 to {add}"
            );
            found.violation(
                Cause::UnexpectedElement,
                sentence,
                vec![row(read, "read", format!("[{shown} …]"))],
            );
        } else if model == Weak::SetFull {
            let sentence =
                format!("duplicate element: process {process}'s read returned {shown} twice");
            found.violation(
                Cause::DuplicateElement,
                sentence,
                vec![row(read, "read", format!("[{shown} {shown} …]"))],
            );
        }
    }
    Ok(!elements.iter().any(|element| element.is_stable))
}

impl<'a> Element<'a> {
    /// Notes that the read at the index `at` returned this element.
    fn observe(&mut self, reads: &[Read<'a>], at: usize) {
        let (read, _) = reads[at];
        if read.complete < self.invoked {
            return;
        }
        self.last_seen.get_or_insert(at);
        self.seen = self.seen.filter(|seen| seen.complete < read.complete).or(Some(read));
        while self.streak < at && reads[self.streak].0.complete < self.invoked {
            self.streak += 1;
        }
        if self.streak == at {
            (self.streak, self.is_stable) = (at + 1, true);
        }
    }

    /// The first operation that shows the element to exist.
    fn known(&self) -> Option<&'a Recorded> {
        self.add.into_iter().chain(self.seen).min_by_key(|one| one.complete)
    }

    fn report(&self, model: Weak, add: &str, reads: &[Read<'_>], found: &mut Found<'_>) {
        let known = self.known();
        let lacking = reads.get(self.streak).map(|(read, _)| *read);
        let missed = known.zip(lacking).filter(|(known, read)| known.complete < read.invoke);
        let is_late = !self.is_stable && !found.finals.are_missing;
        let lost = known.zip(self.missed_by).or(missed.filter(|_| is_late));
        let is_stable = self.is_stable && lost.is_none();
        found
            .lags
            .extend(is_stable.then(|| missed.map(|(known, read)| (known.complete, read.invoke))));
        found.count("stable", is_stable.into());
        found.count("recovered", (is_stable && self.add.is_none()).into());
        found.count("lost", lost.is_some().into());
        found.count("never-read", (!self.is_stable && lost.is_none()).into());
        if model != Weak::SetFinal {
            found.count("stale", (is_stable && missed.is_some()).into());
        }
        let Some((known, last)) = lost else { return };
        let shown = found.values.shown(self.value);
        let (first, how) = match self.add.filter(|add| add.complete < last.invoke) {
            Some(one) => (row(one, format!("{add} {shown}"), "ok"), "had been acknowledged"),
            None => (row(known, "read", format!("[{shown} …]")), "another read had returned"),
        };
        let which = if self.missed_by.is_some() { "a final" } else { "the last" };
        let sentence = format!(
            "lost element: {which} read, by process {}, did not return {shown}, which {how} before \
             it was invoked",
            found.values.who(last.process)
        );

        let later = &reads[..self.last_seen.unwrap_or(reads.len())];
        let due = &later[..later.partition_point(|(read, _)| read.invoke > first.complete)];
        let first_lacking =
            due.last().map(|(read, _)| *read).filter(|read| read.invoke < last.invoke);
        let mut rows = vec![first];
        for read in first_lacking.into_iter().chain([last]) {
            rows.push(row(read, "read", format!("[…] without {shown}")));
        }
        found.violation(Cause::LostElement, sentence, rows);
    }
}

type Elements<'a> = (Vec<Element<'a>>, HashMap<Value, usize>);

/// Returns the elements that clients tried to add, and the index of each.
fn elements(history: &ObjectHistory) -> Result<Elements<'_>, (Rank, String)> {
    let (mut elements, mut places) = (Vec::new(), HashMap::new());
    let all = history.operations.iter().chain(&history.failed);
    for add in all.filter(|one| one.action.function == Function::Add) {
        let (value, invoked) = (element(add)?, add.invoke);
        let place = *places.entry(value).or_insert(elements.len());
        if place == elements.len() {
            elements.push(Element {
                value,
                invoked,
                add: None,
                seen: None,
                last_seen: None,
                streak: 0,
                is_stable: false,
                missed_by: None,
            });
        }
        let element = &mut elements[place];
        element.invoked = element.invoked.min(invoked);
        if add.complete < element.add.map_or(Rank::NEVER, |first| first.complete) {
            element.add = Some(add);
        }
    }
    Ok((elements, places))
}

/// Returns the completed reads, the one that was invoked last first.
fn reads(history: &ObjectHistory) -> Result<Vec<Read<'_>>, (Rank, String)> {
    let reads = completed(history, Function::Read).map(|read| match &read.action.data {
        Data::Many(elements) => Ok((read, &elements[..])),
        Data::Nil => Ok((read, &[][..])),
        _ => Err((read.complete, unexpected(&read.action, "all elements"))),
    });
    let mut reads = reads.collect::<Result<Vec<Read<'_>>, _>>()?;
    reads.sort_by_key(|(read, _)| Reverse(read.invoke));
    Ok(reads)
}

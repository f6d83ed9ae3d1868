//! Puts a violation into words, for a terminal and for a page.

use std::fmt::{self, Write};

use quorate_terminal::counted;
use quorate_terminal::printable::printable;
use quorate_terminal::shortened;

use super::diagnosis::RIVALS_MAX;
use super::replay::replay;
use super::{ActionId, Budget, Diagnosis, Failure, Machine, Stop, Violation};
use crate::history::Operation;
use crate::row::Row;

/// The texts of the calls, results and states of the model `M`.
pub trait Describe<M: Machine> {
    /// The operation of the call with this index, and its recorded result.
    fn call(&self, index: u32) -> [String; 2];

    /// A result that the call with this index could have returned.
    fn output(&self, index: u32, output: &M::Output) -> String;

    /// `None` if states have no text.
    fn state(&self, state: &M::State) -> Option<String>;

    /// The name of a client.
    fn who(&self, process: u64) -> String {
        process.to_string()
    }
}

/// A violation in words. No text has control characters.
#[derive(Clone, Debug)]
pub struct Explanation {
    /// The violation in one sentence.
    pub sentence: String,
    /// What the longest legal order shows, one sentence each.
    pub reasons: Vec<String>,
    /// The call that cannot be placed and those that the reasons name, ordered by invocation.
    pub rows: Vec<Row>,
    /// The index in `rows` of the call that cannot be placed.
    pub offending: usize,
    /// What that call could have returned. `None` if it is not known.
    pub possible: Option<String>,
    /// Number of calls in the longest legal order.
    pub placed: usize,
    /// The state before the first call.
    pub initial: Option<String>,
    /// The last steps of the longest legal order, and those around the calls in `rows`.
    pub steps: Vec<Step>,
}

/// A step of the longest legal order.
#[derive(Clone, Debug)]
pub struct Step {
    /// The index in that order.
    pub position: usize,
    /// The call.
    pub row: Row,
    /// The state after the step; of a long one, the part that has changed. `None` if it is unchanged.
    pub state: Option<String>,
}

/// Number of steps to list at the end of the order, and on each side of a named call.
const LAST_STEPS: usize = 200;
const NEAR_STEPS: usize = 5;

/// Maximum lengths of a call or a result, of the state at the end, and of that after a step.
const TEXT_CHARS_MAX: usize = 200;
const STATE_CHARS_MAX: usize = 600;
const STEP_CHARS_MAX: usize = 100;

/// Number of characters to show before the part of a text that has changed.
const CONTEXT_CHARS: usize = 24;

/// Maximum number of possible results to list.
const OUTPUTS_MAX: usize = 5;

/// Describes `violation`. A bound that is exceeded only shortens the list of steps.
pub fn explain<M: Machine>(
    machine: &mut M,
    texts: &impl Describe<M>,
    initial: &M::State,
    calls: &[Operation<ActionId>],
    violation: &Violation<M>,
    budget: &mut Budget,
) -> Result<Explanation, Failure<M::Error>> {
    let mut writer = Writer { texts, calls, violation, focus: 0 };
    let steps = writer.steps(machine, initial, budget)?;
    let named = violation.named();
    let offending = named.binary_search(&violation.offending).expect("it is named");
    let mut rows: Vec<Row> = named.iter().map(|&index| writer.row(index)).collect();
    rows[offending].result = writer.recorded();
    let returned =
        format!("{} returned {}", writer.subject(violation.offending), rows[offending].result);
    let sentence = match writer.rivals() {
        Some(rivals) => format!(
            "no order: {returned}, which no legal order explains together with the result of {rivals}"
        ),
        None => format!("no order: {returned}, which no legal order explains"),
    };
    Ok(Explanation {
        sentence,
        reasons: writer.reasons(),
        rows,
        offending,
        possible: writer.possible(),
        placed: violation.order.len(),
        initial: texts.state(initial).map(|state| cut(&state, 0, STEP_CHARS_MAX)),
        steps,
    })
}

struct Writer<'a, M: Machine, D> {
    texts: &'a D,
    calls: &'a [Operation<ActionId>],
    violation: &'a Violation<M>,
    /// The place in the text of a state that the call [`Diagnosis::changed_by`] has changed.
    focus: usize,
}

impl<M: Machine, D: Describe<M>> Writer<'_, M, D> {
    fn steps(
        &mut self,
        machine: &mut M,
        initial: &M::State,
        budget: &mut Budget,
    ) -> Result<Vec<Step>, Failure<M::Error>> {
        let Violation { order, diagnosis, .. } = self.violation;
        let named = self.violation.named();
        let marked = Vec::from_iter((0..order.len()).filter(|&at| named.contains(&order[at].call)));
        let changed_by = diagnosis.as_ref().and_then(|diagnosis| diagnosis.changed_by);

        let mut steps = Vec::new();
        let replayed = replay(machine, initial, self.calls, order, budget, |_, step| {
            let position = step.position;
            let is_near = marked.iter().any(|at| at.abs_diff(position) <= NEAR_STEPS);
            if !is_near && position + LAST_STEPS < order.len() {
                return Ok(());
            }
            let after = step.after.and_then(|after| self.texts.state(after));
            let state = after.map(|after| {
                let focus = difference(&after, &self.texts.state(step.before).unwrap_or_default());
                if Some(position) == changed_by {
                    self.focus = focus;
                }
                cut(&after, focus, STEP_CHARS_MAX)
            });
            steps.push(Step { position, row: self.row(order[position].call), state });
            Ok(())
        });
        match replayed {
            Ok(_) | Err(Stop::Limit(_)) => Ok(steps),
            Err(Stop::Failed(failure)) => Err(failure),
        }
    }

    fn reasons(&self) -> Vec<String> {
        let order = &self.violation.order;
        let calls = counted(order.len() as u64, "call");
        let start = format!("The longest legal order before it has {calls}");
        let Some(diagnosis) = &self.violation.diagnosis else {
            return vec![format!("{start}. Allow more time or memory to see why it ends there.")];
        };
        let Diagnosis { changed_by, ended_by, started_by, seen_by, .. } = *diagnosis;
        let subjects =
            Vec::from_iter(self.violation.named().into_iter().map(|call| self.subject(call)));
        let name = |position: usize| {
            let subject = self.subject(order[position].call);
            if subjects.iter().filter(|other| **other == subject).count() == 1 {
                return subject;
            }
            format!("{subject} (#{} of the order)", position + 1)
        };

        let state = self.texts.state(&diagnosis.state);
        let state = state.map(|state| cut(&state, self.focus, STATE_CHARS_MAX));
        let mut reasons = vec![match state {
            Some(state) => format!("{start}, and ends in the state {state}."),
            None => format!("{start}."),
        }];
        reasons.extend(match (self.possible(), changed_by.map(name)) {
            (Some(possible), Some(change)) => Some(format!(
                "There it could have returned {possible}; {change} last changed that."
            )),
            (Some(possible), None) => Some(format!(
                "There it could have returned {possible}; no call of that order changed that."
            )),
            (None, change) => {
                change.map(|change| format!("The last change of the state was {change}."))
            }
        });
        reasons.push(match ended_by.map(name) {
            Some(end) => {
                let start = started_by.map_or(String::from("the start"), name);
                format!("On that order, its result was last possible from {start} until {end}.")
            }
            None => String::from("Its result is possible in no state of that order."),
        });
        reasons.extend(seen_by.map(|position| {
            let result = self.row(order[position].call).result;
            format!(
                "It cannot be placed there, because of {}, which returned {result}.",
                name(position)
            )
        }));
        if let Some(rivals) = self.rivals() {
            reasons.push(format!("It could be placed if the result of {rivals} were different, so that one may be wrong."));
        }
        reasons
    }

    /// The overlapping calls that may be to blame. `None` if there are none.
    fn rivals(&self) -> Option<String> {
        let rivals = &self.violation.diagnosis.as_ref()?.rivals;
        let mut names =
            Vec::from_iter(rivals.iter().take(RIVALS_MAX).map(|&rival| self.subject(rival)));
        if rivals.len() > RIVALS_MAX {
            names.push(String::from("others"));
        }
        (!names.is_empty()).then(|| names.join(" and of "))
    }

    /// The results that the offending call could have returned.
    fn outputs(&self) -> impl Iterator<Item = String> {
        let outputs = self.violation.diagnosis.iter().flat_map(|diagnosis| &diagnosis.outputs);
        outputs.map(|output| self.texts.output(self.violation.offending, output))
    }

    /// The recorded result of the offending call; of a long one, the part that is wrong.
    fn recorded(&self) -> String {
        let [_, recorded] = self.texts.call(self.violation.offending);
        excerpt(&recorded, self.outputs().next().as_deref(), TEXT_CHARS_MAX)
    }

    fn possible(&self) -> Option<String> {
        let [_, recorded] = self.texts.call(self.violation.offending);
        let outputs =
            self.outputs().map(|output| excerpt(&output, Some(&recorded), TEXT_CHARS_MAX));
        let mut outputs = Vec::from_iter(outputs.take(OUTPUTS_MAX + 1));
        if let Some(more) = outputs.get_mut(OUTPUTS_MAX) {
            *more = String::from("…");
        }
        (!outputs.is_empty()).then(|| outputs.join(" or "))
    }

    fn row(&self, index: u32) -> Row {
        let operation = self.calls[index as usize];
        let [call, mut result] = self.texts.call(index).map(|text| cut(&text, 0, TEXT_CHARS_MAX));
        if operation.is_indeterminate() {
            result = String::from("?");
        }
        let Operation { process, invoke, complete, .. } = operation;
        Row { process, invoke, complete, call, result }
    }

    fn subject(&self, index: u32) -> String {
        let Row { process, call, .. } = self.row(index);
        format!("process {}'s `{call}`", self.texts.who(process))
    }
}

/// The text of a value, of which only the start is formatted if it is huge.
pub(crate) fn debugged(value: &impl fmt::Debug) -> String {
    struct Bounded(String);

    impl Write for Bounded {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            const BYTES_MAX: usize = 1 << 20;
            self.0.push_str(text);
            if self.0.len() > BYTES_MAX { Err(fmt::Error) } else { Ok(()) }
        }
    }

    let mut text = Bounded(String::new());
    // The only error is that of the bound.
    let _ = write!(text, "{value:?}");
    text.0
}

/// At most `chars_max` characters of `text`, with the first that differs from `other`.
fn excerpt(text: &str, other: Option<&str>, chars_max: usize) -> String {
    cut(text, other.map_or(0, |other| difference(text, other)), chars_max)
}

/// Number of characters with which both texts start.
fn difference(one: &str, other: &str) -> usize {
    one.chars().zip(other.chars()).take_while(|(one, other)| one == other).count()
}

/// At most `chars_max` characters of `text`, with that at the index `focus`, fit for a terminal.
fn cut(text: &str, focus: usize, chars_max: usize) -> String {
    let length = text.chars().count();
    let is_early = focus + CONTEXT_CHARS < chars_max;
    let start = if is_early { 0 } else { focus.saturating_sub(CONTEXT_CHARS) };
    let start = start.min(length.saturating_sub(chars_max));
    let rest: String = text.chars().skip(start).collect();
    format!("{}{}", if start > 0 { "…" } else { "" }, printable(&shortened(&rest, chars_max)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_text_is_cut_around_its_difference() {
        let old = "ä".repeat(500) + "1" + &"b".repeat(500);
        let new = old.replace('1', "2");
        let expected = format!("…{}2{}…", "ä".repeat(24), "b".repeat(25));
        assert_eq!(excerpt(&new, Some(&old), 50), expected);
        assert_eq!(excerpt("short", Some("shore"), 50), "short");
        assert_eq!(excerpt(&new, None, 50), "ä".repeat(50) + "…");
    }
}

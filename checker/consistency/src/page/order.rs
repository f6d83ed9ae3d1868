//! Draws an [`Explanation`]: its calls in lanes, and the states on the longest legal order.

use minijinja::value::Serde;
use minijinja::{Value, context};
use serde::Serialize;

use super::lanes::{Entry, Lanes, Note, Role, States};
use super::template::{SCRIPT, STYLE, render};
use crate::engine::{Explanation, Step};
use crate::history::{Events, Fault, Rank};
use crate::row::Row;

/// Maximum number of calls in the picture, and the width up to which it gains neighbours.
const CALLS_MAX: usize = 10;
const WIDTH_PX_MAX: u32 = 1_200;

/// The lengths of labels to try until the named calls fit that width; see [`States::label_chars_max`].
const LABEL_CHARS: [Option<usize>; 4] = [None, Some(48), Some(34), Some(28)];
const LABEL_CHARS_MIN: usize = 22;

/// The longest legal order, as the template `order.html` shows it.
#[derive(Clone, Debug, Serialize)]
pub struct Order {
    placed: usize,
    initial: Option<String>,
    steps: Vec<Line>,
    offending: Line,
    possible: Option<String>,
}

#[derive(Clone, Debug, Serialize)]
struct Line {
    /// The position in the order, from 1.
    number: usize,
    /// Number of calls before it that are left out.
    skipped: usize,
    process: String,
    call: String,
    result: String,
    state: Option<String>,
    is_named: bool,
}

impl Order {
    pub fn of(explanation: &Explanation, events: &Events) -> Order {
        let mut next = 0;
        let mut line = |position: usize, row: &Row, state: Option<String>| Line {
            number: position + 1,
            skipped: position - std::mem::replace(&mut next, position + 1),
            process: events.who(row.process),
            call: row.call.clone(),
            result: row.result.clone(),
            state,
            is_named: is_named(row, explanation),
        };
        let steps = explanation.steps.iter();
        let steps = steps.map(|step| line(step.position, &step.row, step.state.clone())).collect();
        Order {
            placed: explanation.placed,
            initial: explanation.initial.clone(),
            steps,
            offending: line(explanation.placed, &explanation.rows[explanation.offending], None),
            possible: explanation.possible.clone(),
        }
    }
}

/// The named calls of `explanation`, and as many of the last ones in its order as fit a screen.
/// `among`: the invocations of all calls of the object, ascending.
pub fn lanes(
    explanation: &Explanation,
    faults: &[&Fault],
    among: &[Rank],
    events: &Events,
) -> Lanes {
    let (mut drawn, others): (Vec<&Step>, Vec<&Step>) =
        explanation.steps.iter().partition(|step| is_named(&step.row, explanation));
    let draw = |steps: &[&Step], label_chars_max| {
        let (entries, notes) = entries(explanation, steps);
        Lanes::with_states(&entries, faults, &States { notes, label_chars_max }, among, events)
    };
    let fits = |chars_max: &Option<usize>| draw(&drawn, *chars_max).width <= WIDTH_PX_MAX;
    let chars_max = LABEL_CHARS.into_iter().find(fits).unwrap_or(Some(LABEL_CHARS_MIN));
    let mut picture = draw(&drawn, chars_max);
    for step in others.into_iter().rev() {
        drawn.insert(drawn.partition_point(|other| other.position < step.position), step);
        let larger = draw(&drawn, chars_max);
        if larger.operations > CALLS_MAX || larger.width > WIDTH_PX_MAX {
            break;
        }
        picture = larger;
    }
    picture
}

/// A page of its own for the verdict on one object. `summary`: the verdict in one line, without its name.
pub(crate) fn page(
    verdict: &str,
    summary: &str,
    explanation: Option<(&Explanation, &[Rank], &Events)>,
) -> String {
    let details = explanation.map(|(explanation, among, events)| {
        context! {
            picture => Serde(lanes(explanation, &[], among, events)),
            reasons => Serde(&explanation.reasons),
            order => Serde(Order::of(explanation, events)),
        }
    });
    let style = Value::from_safe_string(STYLE.into());
    let script = Value::from_safe_string(SCRIPT.into());
    render(&[], "object.html", context! { style, script, verdict, summary, details })
}

/// The bars of `steps` and of the named calls outside the order, and the states below them.
fn entries(explanation: &Explanation, steps: &[&Step]) -> (Vec<Entry>, Vec<Note>) {
    let offending = &explanation.rows[explanation.offending];
    let mut entries =
        vec![Entry { row: offending.clone(), role: Role::Offending, has_failed: false }];
    let rivals = explanation.rows.iter().filter(|row| {
        row.invoke != offending.invoke && steps.iter().all(|step| step.row.invoke != row.invoke)
    });
    entries.extend(rivals.map(|row| Entry {
        row: row.clone(),
        role: Role::Core,
        has_failed: false,
    }));
    let possible = explanation.possible.iter().map(|possible| Note {
        after: offending.complete,
        text: format!("possible: {possible}"),
        is_offending: true,
    });
    let mut notes = Vec::from_iter(possible);

    // Each call is drawn as taking effect as late as the order allows.
    let mut after = offending.complete;
    for step in steps.iter().rev() {
        let number = step.position + 1;
        let row = Row { call: format!("#{number} {}", step.row.call), ..step.row.clone() };
        let role = if is_named(&step.row, explanation) { Role::Core } else { Role::Neighbour };
        after = after.min(row.complete);
        entries.push(Entry { row, role, has_failed: false });
        let text = step.state.as_ref().map(|state| format!("#{number} {state}"));
        notes.extend(text.map(|text| Note { after, text, is_offending: false }));
    }
    notes.reverse();
    (entries, notes)
}

fn is_named(row: &Row, explanation: &Explanation) -> bool {
    let is_same = |named: &Row| named.invoke == row.invoke && named.result == row.result;
    explanation.rows.iter().any(is_same)
}

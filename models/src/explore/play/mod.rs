//! The page on which a cluster runs. Its path is a scenario, and each of its buttons is a command.
//!
//! The page keeps the text of the scenario and a position in it, and sends both with each request.
//! So the server has no sessions, and only a cache of bounded size.
//!
//! ```text
//! Request ─► position.rs ─► replay.rs ─► journal.rs ─► view.rs ─► Frame
//!            where to stop   the cluster   what happened   what to draw
//! ```

mod journal;
pub(crate) mod lessons;
mod position;
mod replay;
mod requests;
mod view;

use crate::scenario::{Failure, Scenario, check};
use position::{Caption, Positions};
pub(crate) use replay::Replays;
use serde::{Deserialize, Serialize};
use view::View;

/// What the page wants to see.
#[derive(Deserialize)]
pub(crate) struct Request {
    text: String,
    /// The number of steps that are done; none for the start.
    at: Option<usize>,
    /// A line that replaces all steps after those, and is executed.
    command: Option<String>,
}

/// A scenario at a position.
#[derive(Serialize)]
pub(crate) struct Frame {
    /// The scenario, without its traces.
    text: String,
    title: String,
    at: usize,
    positions: Positions,
    caption: Caption,
    /// The last lines up to the position, and the first ones after it.
    path: Vec<position::PathLine>,
    /// Why the scenario does not reach the requested position.
    failure: Option<Stop>,
    cluster: View,
}

#[derive(Serialize)]
struct Stop {
    text: String,
    is_violation: bool,
}

/// The caption from where a user has left a lesson.
const OWN_PATH: &str = "# Click a link to cut or heal it, or a button of a node. Then let time pass: \
Play runs the cluster, and Step shows one step. New to Paxos? Choose the first lesson above.";

/// The scenario of a cluster with a leader, and a client that can write.
pub(crate) fn free_play(nodes: u16) -> String {
    format!(
        "# Free play\ngiven cluster {nodes}; elect n1; settle; open c1 n1; settle; wait 4\n{OWN_PATH}\n"
    )
}

/// Answers a request. The error is one line, and leaves the page as it was.
pub(crate) fn frame(request: &Request, replays: &mut Replays) -> Result<Frame, String> {
    let mut scenario = Scenario::parse(&request.text).map_err(|wrong| wrong.to_string())?;
    let mut wanted = position::clamped(&scenario, request.at);
    if let Some(command) = &request.command {
        scenario = branch(&scenario, wanted, command)?;
        wanted = scenario.step_count();
    }

    let (replay, failure) = replays.until(&scenario, wanted);
    let line_number = |at| scenario.step(at).line_number;
    let failure = match (failure, &replay) {
        (Some(failure), None) => return Err(format!("line {}: {failure}", line_number(0))),
        (Some(Failure::Impossible(cause)), _) if request.command.is_some() => return Err(cause),
        (Some(failure), Some(replay)) => Some(Stop {
            text: format!("line {}: {failure}", line_number(replay.done)),
            is_violation: matches!(failure, Failure::Violated(_)),
        }),
        (None, _) => None,
    };
    let replay = replay.expect("a step is done");
    let at = replay.done;
    Ok(Frame {
        text: scenario.lines().iter().map(|line| format!("{}\n", line.text)).collect(),
        title: position::title(&scenario).to_owned(),
        at,
        positions: Positions::around(&scenario, at),
        caption: Caption::at(&scenario, at),
        path: position::path(&scenario, at),
        failure,
        cluster: View::of(&replay.cluster, &replay.journal),
    })
}

/// The scenario with its traces, as a file that `models scenario` runs.
pub(crate) fn saved(text: &str) -> Result<String, String> {
    let scenario = Scenario::parse(text).map_err(|wrong| wrong.to_string())?;
    Ok(check::trace(&scenario).text)
}

/// The first `at` steps of a scenario, and then `command`.
fn branch(scenario: &Scenario, at: usize, command: &str) -> Result<Scenario, String> {
    let parse = |text: String| Scenario::parse(&text).map_err(|wrong| wrong.cause);
    if at == scenario.step_count() {
        return parse(scenario.text_with(command));
    }
    // The captions so far describe steps that no longer follow.
    let mut kept = parse(scenario.text_until(at))?;
    let last_comment = kept.lines().iter().rfind(|line| line.comment().is_some());
    if last_comment.is_none_or(|line| line.text != OWN_PATH) {
        kept = parse(kept.text_with(OWN_PATH))?;
    }
    parse(kept.text_with(command))
}

#[cfg(test)]
mod tests;

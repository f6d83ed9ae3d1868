//! The positions in a scenario at which the page stops, and their captions. A position is the
//! number of steps that are done. The page never stops before a step of a `given` line.
//!
//! The first line of a scenario is its title, if it is a comment. Each other comment is shown from
//! the position at which it stands, until the next one.

use crate::scenario::Scenario;
use serde::Serialize;

/// The positions to which the buttons lead; none where a button has no effect.
#[derive(Serialize)]
pub(super) struct Positions {
    start: usize,
    end: usize,
    previous: Option<usize>,
    next: Option<usize>,
}

#[derive(Serialize)]
pub(super) struct Caption {
    text: String,
    /// Its number from 1, and the number of all captions.
    number: usize,
    count: usize,
    /// The position at which it appears.
    start: usize,
    /// The positions of the captions before and after it.
    previous: Option<usize>,
    next: Option<usize>,
}

/// A line with commands.
#[derive(Serialize)]
pub(super) struct PathLine {
    text: String,
    /// The position after it.
    end: usize,
    is_started: bool,
}

/// The lines of the path that the page lists on each side of its position.
const PATH_LINES_MAX: usize = 100;

/// The first stop from `at` on.
pub(super) fn clamped(scenario: &Scenario, at: Option<usize>) -> usize {
    let end = scenario.step_count();
    (at.unwrap_or(0).max(1)..end).find(|at| !scenario.step(*at).is_given).unwrap_or(end)
}

pub(super) fn title(scenario: &Scenario) -> &str {
    scenario
        .lines()
        .iter()
        .find(|line| !line.text.is_empty())
        .and_then(|line| line.comment())
        .unwrap_or("")
}

pub(super) fn path(scenario: &Scenario, at: usize) -> Vec<PathLine> {
    let lines = scenario.lines();
    let ends = lines.iter().skip(1).map(|line| line.first_step).chain([scenario.step_count()]);
    let with_steps =
        Vec::from_iter(lines.iter().zip(ends).filter(|(line, end)| line.first_step < *end));
    let started = with_steps.partition_point(|(line, _)| line.first_step < at);
    let near = with_steps
        .into_iter()
        .take(started + PATH_LINES_MAX)
        .skip(started.saturating_sub(PATH_LINES_MAX));
    near.map(|(line, end)| PathLine {
        text: line.text.clone(),
        end,
        is_started: line.first_step < at,
    })
    .collect()
}

impl Positions {
    pub(super) fn around(scenario: &Scenario, at: usize) -> Positions {
        let end = scenario.step_count();
        Positions {
            start: clamped(scenario, None),
            end,
            previous: (1..at).rfind(|at| !scenario.step(*at).is_given),
            next: (at < end).then(|| clamped(scenario, Some(at + 1))),
        }
    }
}

impl Caption {
    pub(super) fn at(scenario: &Scenario, at: usize) -> Caption {
        let all = captions(scenario);
        let number = all.partition_point(|(start, _)| *start <= at);
        let start_of = |number: Option<usize>| Some(all.get(number?.checked_sub(1)?)?.0);
        let current = number.checked_sub(1).map(|index| &all[index]);
        Caption {
            text: current.map(|(_, text)| text.clone()).unwrap_or_default(),
            number,
            count: all.len(),
            start: current.map_or(0, |(start, _)| *start),
            previous: start_of(number.checked_sub(1)),
            next: start_of(Some(number + 1)),
        }
    }
}

/// The captions with their positions, in ascending order.
fn captions(scenario: &Scenario) -> Vec<(usize, String)> {
    let lines = scenario.lines().iter().skip_while(|line| line.text.is_empty()).skip(1);
    let mut captions: Vec<(usize, String)> = Vec::new();
    for line in lines {
        let Some(comment) = line.comment().filter(|comment| !comment.is_empty()) else { continue };
        match captions.last_mut() {
            Some((start, text)) if line.first_step <= *start => *text += &format!(" {comment}"),
            _ => captions.push((clamped(scenario, Some(line.first_step)), comment.to_owned())),
        }
    }
    captions
}

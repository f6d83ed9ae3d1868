//! Compares the output of a command with the lines that a page shows.

/// Any text within a line.
const TEXT: &str = "[..]";

/// Any number of lines.
const LINES: &str = "...";

/// Returns `None` if the lines agree. Otherwise returns all lines: with `-` if only the page shows
/// them, and with `+` if only the command printed them.
pub(crate) fn difference(expected: &[String], printed: &[String]) -> Option<String> {
    // `costs[e][p]`: the lowest cost of comparing `expected[e..]` and `printed[p..]`.
    let mut costs = vec![vec![0; printed.len() + 1]; expected.len() + 1];
    let best = |costs: &[Vec<usize>], e: usize, p: usize| {
        let moves = moves(expected.get(e), printed.get(p)).into_iter();
        let total = |step: Move| (step.cost() + costs[e + step.expected][p + step.printed], step);
        moves.map(total).min_by_key(|(cost, _)| *cost)
    };
    for e in (0..=expected.len()).rev() {
        for p in (0..=printed.len()).rev() {
            costs[e][p] = best(&costs, e, p).map_or(0, |(cost, _)| cost);
        }
    }
    let (mut text, mut e, mut p) = (String::new(), 0, 0);
    while let Some((_, step)) = best(&costs, e, p) {
        match step.mark {
            '-' => text += &format!("- {}\n", expected[e]),
            mark if step.printed > 0 => text += &format!("{mark} {}\n", printed[p]),
            _ => {}
        }
        (e, p) = (e + step.expected, p + step.printed);
    }
    (costs[0][0] > 0).then_some(text)
}

/// A step of the comparison: its mark, and the number of lines that it takes from each side.
#[derive(Clone, Copy)]
struct Move {
    mark: char,
    expected: usize,
    printed: usize,
}

impl Move {
    /// A missing line costs more, so that a `...` does not swallow lines that agree.
    fn cost(self) -> usize {
        match self.mark {
            '-' => 2,
            '+' => 1,
            _ => 0,
        }
    }
}

/// The possible steps at these two lines. `None` is the end of a side.
fn moves(expected: Option<&String>, printed: Option<&String>) -> Vec<Move> {
    let is_any = expected.is_some_and(|line| line == LINES);
    // No wildcard may hide that a command failed.
    let is_output = printed.is_some_and(|line| !line.starts_with("[exit "));
    let agree = expected.zip(printed).is_some_and(|(expected, printed)| match is_output {
        true => matches(expected, printed),
        false => expected == printed,
    });
    let moves = [
        (agree, ' ', 1, 1),
        (is_any, ' ', 1, 0),
        (is_any && is_output, ' ', 0, 1),
        (expected.is_some(), '-', 1, 0),
        (printed.is_some(), '+', 0, 1),
    ];
    let possible = moves.into_iter().filter(|(is_possible, ..)| *is_possible);
    possible.map(|(_, mark, expected, printed)| Move { mark, expected, printed }).collect()
}

fn matches(pattern: &str, line: &str) -> bool {
    let Some((start, pattern)) = pattern.split_once(TEXT) else { return pattern == line };
    let Some(rest) = line.strip_prefix(start) else { return false };
    (0..=rest.len()).any(|at| rest.get(at..).is_some_and(|rest| matches(pattern, rest)))
}

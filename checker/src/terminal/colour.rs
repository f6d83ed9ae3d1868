//! The colour of a verdict on a terminal.

use std::env;
use std::io::{self, IsTerminal};

use crate::exit_code::Verdict;

/// The name of a verdict for standard output. It has a colour only on a terminal, and without `NO_COLOR`.
pub(crate) fn coloured(verdict: Verdict) -> String {
    const RED: u8 = 31;
    const GREEN: u8 = 32;
    const YELLOW: u8 = 33;

    let is_declined = env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty())
        || env::var_os("TERM").is_some_and(|name| name == "dumb");
    if is_declined || !io::stdout().is_terminal() {
        return verdict.name().to_string();
    }
    let colour = match verdict {
        Verdict::Valid => GREEN,
        _ if verdict.is_accusation() => RED,
        _ => YELLOW,
    };
    format!("\x1b[1;{colour}m{}\x1b[0m", verdict.name())
}

/// Colours the verdicts with which lines of `text` start. The same text also goes to files, so it gets
/// its colour only when it is printed.
pub(crate) fn with_colour(text: &str) -> String {
    use Verdict::{Crashed, Invalid, Unknown, Unproven, Vacuous, Valid};
    let colour_line = |line: &str| {
        for verdict in [Valid, Invalid, Crashed, Vacuous, Unknown, Unproven] {
            if let Some(rest) = line.strip_prefix(verdict.name())
                && rest.starts_with(' ')
            {
                return coloured(verdict) + rest;
            }
        }
        line.to_string()
    };
    text.split_inclusive('\n').map(colour_line).collect()
}

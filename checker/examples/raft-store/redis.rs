//! The part of the protocol of Redis that the workloads `register` and `set` need.

pub(crate) const OK: &str = "+OK\r\n";
pub(crate) const ZERO: &str = ":0\r\n";
pub(crate) const ONE: &str = ":1\r\n";
pub(crate) const UNKNOWN_COMMAND: &str = "-ERR unknown command\r\n";

/// Returns the words of a command, or `None` if `input` is not yet a whole command.
/// No word may contain a line break.
pub(crate) fn parse_command(input: &str) -> Option<Vec<&str>> {
    let count: usize = input.lines().next()?.strip_prefix('*')?.parse().ok()?;

    // After the count, each word has two lines: its length and its text.
    if input.matches("\r\n").count() <= count.saturating_mul(2) {
        return None;
    }
    Some(input.lines().step_by(2).skip(1).collect())
}

/// Encodes a string, or its absence.
pub(crate) fn bulk(value: Option<&str>) -> String {
    match value {
        Some(value) => format!("${}\r\n{value}\r\n", value.len()),
        None => "$-1\r\n".to_owned(),
    }
}

pub(crate) fn array(elements: &[&str]) -> String {
    let mut text = format!("*{}\r\n", elements.len());
    for element in elements {
        text += &bulk(Some(element));
    }
    text
}

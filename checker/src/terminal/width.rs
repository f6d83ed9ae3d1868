//! Folds long lines for a terminal. In a pipe, where scripts read them, lines stay whole.

use std::io;

/// Narrower terminals fold by themselves.
const COLUMNS_MIN: usize = 40;

/// The places at which a line is folded, the best first.
const SEPARATORS: [&str; 4] = [" · ", "; ", ", ", " "];

/// The width of standard output, or the value of `CHECKER_COLUMNS`.
pub(crate) fn columns() -> Option<usize> {
    let stated = std::env::var("CHECKER_COLUMNS").ok().and_then(|text| text.parse().ok());
    let of_terminal =
        || terminal_size::terminal_size_of(io::stdout()).map(|(width, _)| width.0.into());
    stated.or_else(of_terminal).filter(|columns| *columns >= COLUMNS_MIN)
}

pub(crate) fn fits(text: &str) -> bool {
    columns().is_none_or(|columns| text.lines().all(|line| line.chars().count() <= columns))
}

/// Folds each line of prose. Its continuations start after `indent` spaces.
pub(crate) fn folded(text: &str, indent: usize) -> String {
    let Some(columns) = columns() else { return text.to_string() };
    Vec::from_iter(text.split('\n').map(|line| fold(line, columns, indent))).join("\n")
}

pub(crate) fn folded_narration(line: &str) -> String {
    folded(line, "  0.00 s      ".len())
}

/// A word that is too long stays whole.
fn fold(mut line: &str, columns: usize, indent: usize) -> String {
    let mut text = String::new();
    let mut room = columns;
    while let Some((end, _)) = line.char_indices().nth(room) {
        let in_second_half = |separator: &'static str| {
            // A number keeps its unit.
            let is_allowed =
                |at: &usize| separator != " " || !line[..*at].ends_with(char::is_numeric);
            let mut places = line[..end].rmatch_indices(separator).map(|(at, _)| at);
            let at = places.find(is_allowed).filter(|at| *at > end / 2)?;
            Some((at, separator))
        };
        let words = line.len() - line.trim_start().len();
        let any_space = || {
            let before = line[..end].rfind(' ').filter(|at| *at > words);
            Some((before.or(line[end..].find(' ').map(|at| end + at))?, " "))
        };
        let Some((at, separator)) =
            SEPARATORS.into_iter().find_map(in_second_half).or_else(any_space)
        else {
            break;
        };
        let punctuation = separator.trim_matches([' ', '·']);
        text += &format!("{}{punctuation}\n{:indent$}", line[..at].trim_end(), "");
        line = &line[at + separator.len()..];
        room = columns.saturating_sub(indent);
    }
    text + line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_is_folded_between_its_parts_and_no_word_is_cut() {
        assert_eq!(fold("one two three · four five", 20, 2), "one two three\n  four five");
        assert_eq!(fold("größer als das, a b c d", 20, 2), "größer als das,\n  a b c d");
        assert_eq!(fold("  a 123456789012345 b", 10, 2), "  a\n  123456789012345\n  b");
        assert_eq!(fold("12345 7890", 10, 2), "12345 7890");
    }
}

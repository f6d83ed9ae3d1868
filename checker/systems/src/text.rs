//! Text from other programs, for messages.

use quorate_terminal::printable::is_unprintable;
use quorate_terminal::without_middle;

/// The most characters of such text in a message.
const CHARS_MAX: usize = 400;

/// Returns `text` as one line that is safe for a terminal. Long text loses its middle.
pub(crate) fn printable(text: impl AsRef<[u8]>) -> String {
    let text = String::from_utf8_lossy(text.as_ref());
    let escape = |c| if is_unprintable(c) { c.escape_default().to_string() } else { c.into() };
    without_middle(&text, CHARS_MAX, CHARS_MAX / 2, CHARS_MAX / 2).chars().map(escape).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_becomes_one_short_line_without_control_characters() {
        assert_eq!(printable("é \"a\"\r\n\x1b[2J"), "é \"a\"\\r\\n\\u{1b}[2J");
        assert_eq!(printable(b"a\xffb"), "a\u{fffd}b");
        assert_eq!(printable("é".repeat(400)), "é".repeat(400));
        let long = format!("a{}z", "é".repeat(1_000));
        assert_eq!(printable(long), format!("a{0}…{0}z", "é".repeat(199)));
    }
}

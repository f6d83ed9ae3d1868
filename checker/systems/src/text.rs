//! Text from other programs, for messages.

use quorate_terminal::printable::is_unprintable;

/// The most characters of such text in a message.
const CHARS_MAX: usize = 400;

/// Returns `text` as one line that is safe for a terminal. Long text loses its middle.
pub(crate) fn printable(text: impl AsRef<[u8]>) -> String {
    let text = String::from_utf8_lossy(text.as_ref());
    let escaped = |part: &str| -> String {
        let escape = |c| if is_unprintable(c) { c.escape_default().to_string() } else { c.into() };
        part.chars().map(escape).collect()
    };
    let first = text.char_indices().nth(CHARS_MAX / 2).map(|(at, _)| at);
    let last = text.char_indices().nth_back(CHARS_MAX / 2 - 1).map(|(at, _)| at);
    match first.zip(last).filter(|(first, last)| first < last) {
        Some((first, last)) => format!("{} … {}", escaped(&text[..first]), escaped(&text[last..])),
        None => escaped(&text),
    }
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
        assert_eq!(printable(long), format!("a{0} … {0}z", "é".repeat(199)));
    }
}

//! Keeps the text of users from reordering a line, in a terminal, a page or a JUnit file.

use quorate_terminal::printable::is_unprintable;

/// Whether `c` is a mark of text direction, or another invisible character that changes the layout.
/// Control characters are not, because the output has its own line breaks and colours.
pub(crate) fn is_layout_mark(c: char) -> bool {
    is_unprintable(c) && !c.is_control()
}

/// Returns `text` with each such mark as `\uXXXX`.
pub(crate) fn escape_layout_marks(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        if is_layout_mark(c) {
            escaped += &format!("\\u{:04x}", u32::from(c));
        } else {
            escaped.push(c);
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marks_of_direction_are_escaped_and_other_text_stays() {
        let marks = ('\u{202a}'..='\u{202e}').chain('\u{2066}'..='\u{2069}');
        for mark in marks.chain(['\u{200e}', '\u{200f}', '\u{61c}']) {
            assert!(escape_layout_marks(&mark.to_string()).is_ascii(), "{mark:?}");
        }
        assert_eq!(escape_layout_marks("é\u{202e}\t\x1b[0m\n"), "é\\u202e\t\x1b[0m\n");
    }
}

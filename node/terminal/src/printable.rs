//! Makes text from files safe to print: it cannot move the cursor, start a line, or reorder the
//! text around it.

use std::borrow::Cow;
use std::fmt::Write;

/// Whether a terminal may act on `c`: control characters, marks of direction, and separators of
/// lines and paragraphs.
pub fn is_unprintable(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}')
        || matches!(c, '\u{2066}'..='\u{206f}')
}

/// Returns `text` with each unprintable character as `\uXXXX`, which means the same in a string of
/// JSON or EDN.
pub fn printable(text: &str) -> Cow<'_, str> {
    if !text.contains(is_unprintable) {
        return Cow::Borrowed(text);
    }
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match is_unprintable(c) {
            true => write!(escaped, "\\u{:04x}", c as u32).expect("a string takes anything"),
            false => escaped.push(c),
        }
    }
    Cow::Owned(escaped)
}

//! Makes the text of users fit for a page.

use quorate_terminal::printable::is_unprintable;
use quorate_terminal::shortened;

/// Returns `text` with at most `chars_max` characters and an ellipsis. Spells out the characters that
/// are invisible or would reorder the text around them, except for line breaks and tabs.
pub fn cut(text: &str, chars_max: usize) -> String {
    let mut shown = String::new();
    for c in shortened(text, chars_max).chars() {
        match c {
            '\n' | '\t' => shown.push(c),
            _ if is_unprintable(c) => shown.extend(c.escape_unicode()),
            _ => shown.push(c),
        }
    }
    shown
}

//! Shortens the text of users and of other programs, for messages and labels.

use std::borrow::Cow;

/// Returns the first `chars_max` characters of `text`, and an ellipsis if it has more.
pub fn shortened(text: &str, chars_max: usize) -> Cow<'_, str> {
    without_middle(text, chars_max, chars_max, 0)
}

/// If `text` has more than `chars_max` characters, puts an ellipsis in place of all but the `first` and the `last`
/// ones.
pub fn without_middle(text: &str, chars_max: usize, first: usize, last: usize) -> Cow<'_, str> {
    if text.chars().nth(chars_max).is_none() {
        return text.into();
    }
    let end = text.char_indices().rev().take(last).last().map_or("", |(at, _)| &text[at..]);
    text.chars().take(first).chain(['…']).chain(end.chars()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_longer_text_loses_characters() {
        assert_eq!(shortened("äöü", 3), "äöü");
        assert_eq!(shortened("äöüß", 3), "äöü…");
        assert_eq!(without_middle("äbcdü", 5, 1, 2), "äbcdü");
        assert_eq!(without_middle("äbcdeü", 5, 1, 2), "ä…eü");
    }
}

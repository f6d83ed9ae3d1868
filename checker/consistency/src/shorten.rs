//! Shortens the text of users, for messages and labels.

/// Keeps only the `first` and the `last` characters of `text` if it has more than `chars_max`.
pub(crate) fn without_middle(text: &str, chars_max: usize, first: usize, last: usize) -> String {
    let count = text.chars().count();
    if count <= chars_max {
        return text.to_string();
    }
    text.chars().take(first).chain(['…']).chain(text.chars().skip(count - last)).collect()
}

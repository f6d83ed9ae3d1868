//! Groups the violations of objects by their cause.

use std::collections::BTreeMap;

/// Numbers of violations, by [`cause`].
pub type Causes = BTreeMap<String, u64>;

/// Returns the part of the sentence of a violation that others with the same cause share: its name,
/// as in `lost element: …`, or else its words without the numbers and values.
pub fn cause(sentence: &str) -> String {
    let is_word = |word: &&str| word.chars().all(|c| c.is_ascii_alphabetic() || c == ',');
    match sentence.split_once(": ") {
        Some((name, _)) if name.split(' ').all(|word| is_word(&word)) => name.to_string(),
        _ => {
            let words: Vec<&str> = sentence.split(' ').collect();
            // The name of a client may look like any word.
            let is_client = |at: usize| {
                matches!(words[..at], [.., "process" | "processes"] | [.., "processes", _, "and"])
            };
            let kept = (0..words.len()).filter(|at| !is_client(*at)).map(|at| words[at]);
            kept.filter(is_word).collect::<Vec<&str>>().join(" ")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cause_ignores_processes_and_values() {
        assert_eq!(cause("lost element: process 3's read did not return 1"), "lost element");
        let twice = cause("process 3's read returned \"0.1\" twice");
        assert_eq!(twice, cause("process 14's read returned 7 twice"));
        assert_eq!(cause("processes ann and bob held it"), cause("processes 1 and 2 held it"));
        assert_ne!(twice, cause("process 3's read returned 7 before it was added"));
    }
}

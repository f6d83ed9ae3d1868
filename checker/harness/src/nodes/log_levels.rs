//! Reads the level of a line of a log, in the forms of the usual libraries.

/// A level stands among this many words at the start of its line.
const WORDS_MAX: usize = 24;

/// The names of the field that has the level in a structured line.
const FIELDS: [&str; 3] = ["level", "lvl", "severity"];

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Level {
    Info,
    Warning,
    Error,
    Fatal,
}

impl Level {
    /// The first level in capitals, in brackets or in a field, or the letter of glog, as in `W0115`.
    pub(super) fn of(line: &str) -> Option<Level> {
        let words = line.split(|character: char| !character.is_alphanumeric());
        let mut previous = "";
        for word in words.filter(|word| !word.is_empty()).take(WORDS_MAX) {
            if previous.is_empty()
                && let Some(level) = Level::of_glog(word)
            {
                return Some(level);
            }
            if let Some(level) = Level::named(word)
                && (word.chars().all(char::is_uppercase)
                    || FIELDS.contains(&previous)
                    || line.contains(&format!("[{word}]")))
            {
                return Some(level);
            }
            previous = word;
        }
        None
    }

    fn named(word: &str) -> Option<Level> {
        match word.to_ascii_lowercase().as_str() {
            "debug" | "info" | "note" | "notice" => Some(Level::Info),
            "warn" | "warning" => Some(Level::Warning),
            "err" | "error" | "severe" => Some(Level::Error),
            "crit" | "critical" | "emerg" | "fatal" | "panic" => Some(Level::Fatal),
            _ => None,
        }
    }

    fn of_glog(word: &str) -> Option<Level> {
        let (letter, date) = word.split_at_checked(1)?;
        let level = match letter {
            "I" => Level::Info,
            "W" => Level::Warning,
            "E" => Level::Error,
            "F" => Level::Fatal,
            _ => return None,
        };
        (matches!(date.len(), 4 | 8) && date.bytes().all(|byte| byte.is_ascii_digit()))
            .then_some(level)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_level_counts_and_a_word_of_the_message_is_none() {
        for (line, level) in [
            ("12:00:01,5 [myid:1] - WARN FATAL is near", Some(Level::Warning)),
            (r#"{"level":"info","error":"panic"}"#, Some(Level::Info)),
            ("time=1 level=error msg=x", Some(Level::Error)),
            ("2027/01/15 [crit] 7#0: no memory", Some(Level::Fatal)),
            ("E0115 00:00:01 db.cc:3] no index", Some(Level::Error)),
            ("no info about the error of I2345", None),
            ("ü", None),
        ] {
            assert_eq!(Level::of(line), level, "{line}");
        }
    }
}

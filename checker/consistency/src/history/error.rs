//! The error of an invalid history.

use std::fmt;
use std::io;

use quorate_terminal::printable::printable;
use quorate_terminal::shortened;
use quorate_terminal::text::NotText;

use quorate_terminal::without_middle;

/// The reason why a history cannot be read.
#[derive(Debug)]
pub enum ReadError {
    /// The file could not be read.
    Io(io::Error),
    /// The contents are invalid.
    Malformed {
        /// The line number, from 1.
        line: u64,
        /// What was expected and what was found, in one sentence.
        why: String,
    },
}

impl ReadError {
    pub(super) fn not_text(line: u64) -> ReadError {
        ReadError::malformed(line, format!("this line is not text; {}", NotText::REMEDY))
    }

    /// `why` may quote any input: it is shortened and made printable.
    #[doc(hidden)]
    pub fn malformed(line: u64, why: impl Into<String>) -> ReadError {
        ReadError::Malformed { line, why: one_line(&why.into()) }
    }
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ReadError::Io(error) => write!(f, "{error}"),
            ReadError::Malformed { line, why } => write!(f, "line {line}: {why}"),
        }
    }
}

impl std::error::Error for ReadError {}

/// Maximum length of a word in a message.
const WORD_CHARS_MAX: usize = 80;

/// A longer message quotes more than a line of input.
const MESSAGE_CHARS_MAX: usize = 320;

/// Makes a message printable, and shortens the input that it quotes. Our own words are at its start,
/// and after its last semicolon.
fn one_line(why: &str) -> String {
    let why = printable(why);
    let words = why.split(' ').map(|word| without_middle(word, WORD_CHARS_MAX, 40, 10));
    let why = words.collect::<Vec<_>>().join(" ");
    let advice = why.rsplit_once("; ").map(|(_, advice)| advice.chars().count());
    let advice = advice.filter(|count| *count < MESSAGE_CHARS_MAX - 120);
    without_middle(&why, MESSAGE_CHARS_MAX, 80, advice.map_or(60, |count| count + 20)).into_owned()
}

/// The start of `text`, for an error message.
pub(super) fn start(text: &str) -> String {
    shortened(text, 40).into_owned()
}

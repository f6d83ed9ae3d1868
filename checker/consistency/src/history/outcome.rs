//! The outcomes and results that test harnesses record: statuses, errors, and stand-ins for nil.
//!
//! - In a record without a status, an output such as `timeout` or `ERR no leader` is the status,
//!   unless some operation writes that text.
//! - `""` means a missing key, as the result of a read and as the expected value of a `cas`, unless
//!   some operation writes `""` or `--initial` is given.
//! - If a read has both an `output` and a `value` of 0, the output is its result, because Go writes
//!   0 for unused fields.

use std::collections::BTreeMap;

use super::event::{Datum, Kind};
use super::roles::{self, plain};
use super::{Action, History, ReadError, Value};

/// Whether `error`, the value of a field for errors, is one. Many harnesses fill it on success, too.
pub(super) fn is_error(error: Datum<'_>) -> bool {
    match error {
        Datum::Nil | Datum::Int(0) | Datum::Other("false") => false,
        _ => !error.name().is_some_and(|name| {
            matches!(&*plain(name), "" | "nil" | "null" | "none" | "noerror" | "ok" | "success")
        }),
    }
}

/// A result that harnesses record as a status or an error.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Answer {
    /// The key has another value than a `cas` expected.
    Mismatch,
    /// The key does not exist.
    Missing,
    /// The queue is empty.
    Empty,
}

impl Answer {
    /// The answer that a word spells, alone or in a list.
    pub(super) fn of(datum: Datum<'_>) -> Option<Answer> {
        let word = match datum {
            Datum::List([word]) => *word,
            // The current value follows a mismatch, and a message follows an error of Maelstrom.
            Datum::List([word, _]) => match word.name()? {
                "mismatch" | "precondition-failed" | "key-does-not-exist" => *word,
                _ => return None,
            },
            word => word,
        };
        match plain(word.name()?).trim_start_matches("err") {
            "mismatch"
            | "casmismatch"
            | "valuemismatch"
            | "comparefailed"
            | "preconditionfailed"
            | "thekeyhasanothervalue" => Some(Answer::Mismatch),
            "notfound" | "keynotfound" | "nokey" | "nosuchkey" | "missing" | "keydoesnotexist" => {
                Some(Answer::Missing)
            }
            "empty" | "exhausted" => Some(Answer::Empty),
            _ => None,
        }
    }

    /// Whether a built-in model checks this answer to `function`.
    pub(super) fn is_result_of(self, function: &str) -> bool {
        match self {
            Answer::Mismatch => function == "cas",
            Answer::Missing => matches!(function, "cas" | "read" | "get" | "delete"),
            Answer::Empty => function == "dequeue",
        }
    }
}

/// Whether the manual lists `status` as the spelling of an outcome.
pub(super) fn is_documented(status: Datum<'_>) -> bool {
    let is_listed = |word: &str| matches!(word, "ok" | "fail" | "info" | "unknown" | "error");
    is_timeout(status) || status.name().is_some_and(|word| is_listed(&plain(word)))
}

pub(super) fn is_timeout(word: Datum<'_>) -> bool {
    word.name().is_some_and(|word| matches!(&*plain(word), "timeout" | "timedout"))
}

/// Whether an `error` names a failure of the transport, after which no result is known. A message may
/// have one of the words anywhere, but a code such as `ErrLeaderExists` must have no other.
pub(super) fn is_lost_reply(error: Datum<'_>) -> bool {
    const WORDS: &str = "timeout timed deadline connection pipe eof unavailable canceled cancelled \
                         leader maybe";
    const OTHERS: &str = "err error exception out exceeded no not wrong reset refused closed lost \
                          broken socket request context";
    let Some(text) = error.name() else { return false };
    let is_in = |list: &str, word: &str| list.split_whitespace().any(|listed| listed == word);
    let words = roles::words(text);
    words.iter().any(|word| is_in(WORDS, word))
        && (text.contains(' ')
            || words.iter().all(|word| is_in(WORDS, word) || is_in(OTHERS, word)))
}

/// Whether the output of a read, for which [`kind`] finds an outcome, cannot be a corrupted value.
pub(super) fn is_certain(output: Datum<'_>) -> bool {
    let is_reply = |text: &str| {
        ["ERR ", "error:", "Error:", "ERROR"].iter().any(|start| text.starts_with(start))
    };
    is_documented(output) || is_lost_reply(output) || output.name().is_some_and(is_reply)
}

/// As [`roles::kind`] for outcomes, and also for the text of an error, such as `ERR timeout`.
pub(super) fn kind(text: Datum<'_>) -> Option<Kind> {
    const WORDS: [&str; 8] =
        ["err", "error", "exception", "timeout", "timed", "exceeded", "unavailable", "refused"];
    if let Some(kind) = roles::kind(text) {
        return Some(kind).filter(|kind| *kind != Kind::Invoke);
    }
    let name = text.name()?;
    // Each value that a history writes passes here, and few have words.
    if !name.contains(['e', 'E']) {
        return None;
    }
    let mut words = roles::words(name);
    // `ErrVersion` names an answer of the system.
    if name.strip_prefix("Err").is_some_and(|rest| rest.starts_with(char::is_uppercase)) {
        words.remove(0);
    }
    words.iter().any(|word| WORDS.contains(&&**word)).then_some(Kind::Info)
}

/// Lets each compare-and-set that expects `""` expect a missing key.
pub(super) fn expect_missing_for_empty(history: &mut History) {
    let History { keys, values, .. } = history;
    for operation in keys.iter_mut().flat_map(|key| &mut key.operations) {
        if let Action::Cas { .. } = operation.action {
            let is_empty = |value: Value| values.bytes(value).is_some_and(<[u8]>::is_empty);
            operation.action =
                operation.action.map(|&value| if is_empty(value) { Value::MISSING } else { value });
        }
    }
}

/// The results of reads that are not values, unless an operation writes them: `timeout` for an
/// outcome, and Go's `""` for a missing key.
#[derive(Default)]
pub(super) struct StandIns {
    /// The line that first used each as a stand-in. `None` if it was written before.
    uses: BTreeMap<String, Option<u64>>,
}

impl StandIns {
    /// Whether `word`, read in `line`, is no value as far as the file has shown.
    pub(super) fn admit(&mut self, line: u64, word: &str) -> bool {
        self.uses.entry(word.to_string()).or_insert(Some(line)).is_some()
    }

    pub(super) fn is_written(&self, word: &str) -> bool {
        self.uses.get(word) == Some(&None)
    }

    /// Notes the argument of a write. Fails if a read has used it as a stand-in.
    pub(super) fn note_written(&mut self, value: Datum<'_>) -> Result<(), String> {
        let word = match value {
            Datum::List([.., last]) => return self.note_written(*last),
            Datum::String("") => "",
            _ => match value.name() {
                Some(word) if kind(value).is_some() || Answer::of(value).is_some() => word,
                _ => return Ok(()),
            },
        };
        let Some(line) = self.uses.insert(word.to_string(), None).flatten() else { return Ok(()) };
        let field = if word.is_empty() { "found" } else { "status" };
        Err(format!(
            "{:?} is a value here, but may be an outcome in line {line}; give the reads a field \
             `{field}`",
            super::error::start(word)
        ))
    }
}

/// Reads that have both a value and a different output. Go writes 0 for an unused value.
#[derive(Default)]
pub(super) struct Rivals {
    /// The first line in which the value is 0, and the output was taken.
    pub zero: Option<u64>,
    /// The first line with another value, which was taken.
    pub other: Option<u64>,
}

impl Rivals {
    /// Fails if some results were taken from one field, and some from the other.
    pub(super) fn finish(&self) -> Result<(), ReadError> {
        let (Some(zero), Some(other)) = (self.zero, self.other) else { return Ok(()) };
        let why = format!(
            "this read and that of line {other} have a value and a different output; keep only \
             the field with the result"
        );
        Err(ReadError::malformed(zero, why))
    }
}

//! Counts the mistakes of the client programs of a run.
//!
//! `results.json` lists them under `client_mistakes`. Some *spoil the history*: the recorded
//! replies cannot be trusted, or a result cannot be checked, so the run is vacuous.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use quorate_harness::client::Mistake;
use serde_json::Value as Json;

use crate::lock::lock;
use crate::nodes::ClientMistakes;
use crate::workloads::{Completion, Found, Operation};

/// Kinds of mistakes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Kind {
    /// The reply to a write was `fail`, but a later read returned its value, and the `error` names
    /// a timeout, a broken connection, or an HTTP status such as 303, 408 or 502. Spoils the
    /// history.
    WrongFail,
    /// The reply had another `id`, `f` or key. Spoils the history.
    WrongReply,
    /// The program replied before it had read a request. Spoils the history.
    SurplusReply,
    /// The reply had an unknown `type`, no result, or one of the wrong form. Spoils the history.
    MalformedReply,
    /// The program ended unexpectedly. The outcome is `info`.
    Crash,
    /// The program printed a traceback to standard error, and continued. It has no consequence.
    Traceback,
    /// The program did not read a request for 10 s. The outcome is `info`.
    UnreadRequest,
    /// A line exceeded the budget `line`, and may have had a result. Spoils the history.
    HugeLine,
    /// Two replies had the same `id`. The second is skipped.
    RepeatedReply,
    /// A line was not a reply. It is skipped.
    StrayOutput,
}

impl Kind {
    fn spoils_history(self) -> bool {
        use Kind::{HugeLine, MalformedReply, SurplusReply, WrongFail, WrongReply};
        matches!(self, WrongFail | WrongReply | SurplusReply | MalformedReply | HugeLine)
    }

    /// The name of the kind, and its remedy.
    fn texts(self) -> (&'static str, &'static str) {
        const ONE_REPLY: &str = "print exactly one reply for each request";
        match self {
            Kind::WrongFail => ("wrong-fail", "reply `info` unless it certainly did not happen"),
            Kind::WrongReply => (
                "wrong-reply",
                "reply once to each request, and do not reuse a connection after a timeout",
            ),
            Kind::SurplusReply => ("surplus-reply", ONE_REPLY),
            Kind::MalformedReply => (
                "malformed-reply",
                "reply in the form that docs/reference/workloads.md shows for this function: repeat the value of the request, and replace only the null of a result; stored values are strings",
            ),
            Kind::Crash => ("crash", "catch the error and reply `info`; see nodes/clients.log"),
            Kind::Traceback => ("traceback", "see nodes/clients.log"),
            Kind::UnreadRequest => ("unread-request", "read requests from standard input"),
            Kind::HugeLine => {
                ("huge-line", "end each reply with a line break, or raise the budget `line`")
            }
            Kind::RepeatedReply => ("repeated-reply", ONE_REPLY),
            Kind::StrayOutput => {
                ("stray-output", "print replies as JSON, and all else to standard error")
            }
        }
    }
}

/// The mistakes of all programs that share this value.
#[derive(Default)]
pub(crate) struct Mistakes {
    found: Mutex<BTreeMap<Kind, Mistake>>,
    /// Number of operations that are indeterminate because of a mistake.
    lost_operations: AtomicU64,
    values: Mutex<Values>,
}

/// The values that can show that a `fail` was wrong. A read may come before or after the `fail`.
#[derive(Default)]
struct Values {
    /// Values of writes that failed for a reason which does not exclude an effect, with that reason.
    doubtful: HashMap<String, String>,
    read: HashSet<String>,
}

impl ClientMistakes for Mistakes {
    fn all(&self) -> Vec<Mistake> {
        lock(&self.found).values().cloned().collect()
    }

    fn lost_operations(&self) -> u64 {
        self.lost_operations.load(Ordering::Relaxed)
    }
}

impl Mistakes {
    pub(super) fn lose_operation(&self) {
        self.lost_operations.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a mistake. `why`: describes it.
    pub(super) fn count(&self, kind: Kind, why: impl FnOnce() -> String) {
        let mut found = lock(&self.found);
        let mistake = found.entry(kind).or_insert_with(|| {
            let (name, remedy) = kind.texts();
            Mistake {
                kind: name.into(),
                count: 0,
                first: why(),
                remedy: remedy.into(),
                spoils_history: kind.spoils_history(),
            }
        });
        mistake.count += 1;
    }

    /// Finds writes that took effect although the client reported a timeout, or the like, as `fail`.
    /// After any other `fail`, the effect is a fault of the system. No two operations may write the
    /// same value.
    pub(super) fn observe(&self, operation: &Operation, completion: &Completion) {
        let wrong_fail = |value: &str, why: &str| {
            let why = || {
                format!(
                    "the client replied `fail` with the error \"{why}\", but a read returned the \
                     value {value:?} of that operation"
                )
            };
            self.count(Kind::WrongFail, why);
        };
        let Values { doubtful, read } = &mut *lock(&self.values);
        let mut note_read = |value: &str| {
            if read.insert(value.to_string()) {
                doubtful.remove(value).inspect(|why| wrong_fail(value, why));
            }
        };
        match completion {
            Completion::Ok(result) => texts(result).into_iter().for_each(note_read),
            Completion::Mismatch(Found::Value(value)) => note_read(start(value)),
            Completion::NotExecuted(why) if is_doubtful(why) => {
                for value in operation.new_values().into_iter().map(start) {
                    match read.contains(value) {
                        true => wrong_fail(value, why),
                        false => drop(doubtful.insert(value.to_string(), why.clone())),
                    }
                }
            }
            _ => {}
        }
    }
}

/// All texts in a result. Those of a transaction include its keys, which no operation writes as a value.
fn texts(result: &Json) -> Vec<&str> {
    let parts = result.as_array().into_iter().flatten();
    parts.flat_map(texts).chain(result.as_str().map(start)).collect()
}

/// The start of a value, which identifies it even if it has a long padding.
fn start(value: &str) -> &str {
    value.get(..40).unwrap_or(value)
}

/// Whether the `error` of a reply names an event that can follow the effect of a request.
fn is_doubtful(error: &str) -> bool {
    const WORDS: [&str; 9] = [
        "timeout",
        "timed out",
        "deadline",
        "reset",
        "broken pipe",
        "closed connection",
        "connection closed",
        "lost connection",
        "connection lost",
    ];
    let error = error.to_lowercase();
    let status = error.strip_prefix("http").unwrap_or(&error).trim_start_matches(" error");
    let status = status.trim_start().split([' ', ':']).next().and_then(|word| word.parse().ok());
    matches!(status, Some(200..=303 | 408 | 499..=504u16))
        || WORDS.iter().any(|word| error.contains(word))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workloads::register;

    #[test]
    fn fail_is_wrong_only_if_it_is_doubtful_and_its_value_is_read() {
        let write = register::write(0, "1.1".to_string());
        for (error, value, is_wrong) in [
            ("408", "1.1", true),
            ("HTTP Error 303: See Other", "1.1", true),
            ("TimeoutError()", "1.1", true),
            ("408", "1.2", false),
            ("403", "1.1", false),
            ("the transaction was rolled back", "1.1", false),
        ] {
            let failed = (write.clone(), Completion::NotExecuted(error.to_string()));
            let read = (register::read(0), Completion::ok(value));
            for events in [[&failed, &read, &read], [&read, &failed, &read]] {
                let mistakes = Mistakes::default();
                events.iter().for_each(|(operation, result)| mistakes.observe(operation, result));
                let found = mistakes.all();
                let found: Vec<_> =
                    found.iter().map(|one| (one.kind.as_str(), one.count)).collect();
                assert_eq!(found, Vec::from_iter(is_wrong.then_some(("wrong-fail", 1))), "{error}");
            }
        }
    }
}

//! An operation of any workload: the name of a function, a key, and a value in JSON. Client programs and
//! histories have the same form.

use std::fmt::{self, Display};

use serde::Deserialize;
use serde_json::Value as Json;

use super::Workload;

/// An operation that a client is to perform.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Operation {
    /// The workload that has drawn it.
    pub workload: &'static Workload,
    /// One of the functions of its workload.
    pub function: &'static Function,
    /// Number of its key. For a transaction, the key of its first step.
    pub key: usize,
    /// The argument; null if it has none. For a transaction, its steps.
    pub argument: Json,
    /// A number that only the hooks of its workload read. It is not recorded.
    pub(super) memo: u64,
    pub(super) is_probe: bool,
    /// The start of the names of its keys; empty unless the store has other users.
    pub(super) key_prefix: String,
}

/// A function of a workload.
#[derive(Debug)]
#[non_exhaustive]
pub struct Function {
    /// The field `f` of its events.
    pub name: &'static str,
    /// The reason why a client calls it.
    pub origin: Origin,
    /// Whether a success changes the key. The steps of a transaction decide that themselves.
    pub(super) writes: bool,
    /// Whether a healthy node may refuse it, because of the state of its key.
    pub may_be_refused: bool,
    /// Whether its effect comes at an unknown time even if the call fails.
    pub(super) never_fails: bool,
    /// Finds the result in the `value` of a client program's reply; that is `None` if the result is
    /// missing or malformed. Without this, the function has no result.
    pub(super) result: Option<Parse>,
}

type Parse = fn(&Operation, &Json) -> Option<Json>;

/// The reason why a client calls a function.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Origin {
    /// It was drawn from the seed.
    Drawn,
    /// The same, but only for clients that declare the function. It is rare, so a fault may pass without it.
    Optional,
    /// Another operation has succeeded.
    FollowUp,
    /// The load is over.
    Final,
}

/// The outcome of an operation.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Completion {
    /// The operation happened, with this result; null if it has none.
    Ok(Json),
    /// A compare-and-set did nothing, because the key did not have the expected value. That is checked
    /// like a read, so a lost race is [`Completion::NotExecuted`].
    Mismatch(Found),
    /// The operation definitely did not happen, for this reason.
    NotExecuted(String),
    /// The outcome is unknown, for this reason.
    Indeterminate(String),
}

/// What a compare-and-set found in place of the expected value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Found {
    /// The key had this value.
    Value(String),
    /// The key had no value.
    Missing,
    /// The system does not report it.
    Unknown,
}

/// One step of a transaction.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Step<'a> {
    /// The name of the key in the store.
    pub key: &'a str,
    /// The value that the step writes or appends. `None`: it reads the key.
    pub new: Option<&'a str>,
}

/// The name of the function of transactions.
pub(super) const TXN: &str = "txn";

impl Function {
    /// A function that changes its key, and has no result.
    pub(super) const fn write(name: &'static str) -> Function {
        let (origin, may_be_refused, never_fails) = (Origin::Drawn, false, false);
        Function { name, origin, writes: true, may_be_refused, never_fails, result: None }
    }

    /// A function that has a result, and does not count as a write.
    pub(super) const fn read(name: &'static str, result: Parse) -> Function {
        Function { writes: false, result: Some(result), ..Function::write(name) }
    }
}

impl Operation {
    /// The names of its workload and of its function, on which a built-in client matches.
    pub fn names(&self) -> (&'static str, &'static str) {
        (self.workload.name, self.function.name)
    }

    /// The name of its key in the store.
    pub fn key_name(&self) -> String {
        self.key_prefix.clone() + &key_name(self.key)
    }

    /// Returns the same operation on keys whose names start with `prefix`.
    pub fn with_key_prefix(&self, prefix: &str) -> Operation {
        let mut prefixed = Operation { key_prefix: prefix.to_string(), ..self.clone() };
        for (index, step) in self.steps().iter().enumerate() {
            prefixed.argument[index][1] = format!("{prefix}{}", step.key).into();
        }
        prefixed
    }

    /// The argument of a function that takes text; empty for others.
    pub fn text(&self) -> &str {
        self.argument.as_str().unwrap_or_default()
    }

    /// The steps of a transaction; none for other operations.
    pub fn steps(&self) -> Vec<Step<'_>> {
        let steps = self.argument.as_array().filter(|_| self.function.name == TXN);
        let steps = steps.into_iter().flatten();
        steps
            .map(|it| Step { key: it[1].as_str().unwrap_or_default(), new: it[2].as_str() })
            .collect()
    }

    /// The completion of a transaction. `read`: the result of each step that reads.
    pub fn committed<T: Into<Json>>(&self, read: impl IntoIterator<Item = T>) -> Completion {
        let mut steps = self.argument.clone();
        let reads = steps.as_array_mut().into_iter().flatten().filter(|step| step[0] == "r");
        for (step, found) in reads.zip(read) {
            step[2] = found.into();
        }
        Completion::Ok(steps)
    }

    /// The keys that it changes if it succeeds.
    pub fn written_keys(&self) -> Vec<usize> {
        let steps = self.argument.as_array().filter(|_| self.function.name == TXN);
        let writes = steps.into_iter().flatten().filter(|step| step[0] != "r");
        let of_steps = writes.filter_map(|step| match &step[1] {
            Json::String(name) => key_number(name.strip_prefix(&self.key_prefix)?),
            number => number.as_u64()?.try_into().ok(),
        });
        of_steps.chain(self.function.writes.then_some(self.key)).collect()
    }

    /// The texts that it writes.
    pub fn new_values(&self) -> Vec<&str> {
        let of_steps = self.steps().into_iter().filter_map(|step| step.new);
        let own = self.argument.as_str().or(self.argument[1].as_str());
        of_steps.chain(own.filter(|_| self.function.writes)).collect()
    }

    /// The `value` field of its invocation.
    pub fn invoked(&self) -> Json {
        self.with_key(&self.argument)
    }

    /// The `value` field of its completion.
    pub fn completed(&self, completion: &Completion) -> Json {
        match (completion, self.function.result) {
            (Completion::Ok(result), Some(_)) => self.with_key(result),
            _ => self.invoked(),
        }
    }

    /// Parses the `value` field of a successful reply. `None` if its result is missing or malformed.
    pub fn parse(&self, value: &Json) -> Option<Completion> {
        self.function
            .result
            .map_or(Some(Json::Null), |parse| parse(self, value))
            .map(Completion::Ok)
    }

    /// The completion to record for the one that the client reported.
    pub fn settle(&self, completion: Completion) -> Completion {
        match completion {
            Completion::NotExecuted(why) if self.function.never_fails => {
                Completion::Indeterminate(why)
            }
            completion => completion,
        }
    }

    /// The completion by a client that lacks this operation.
    pub fn unsupported(&self) -> Completion {
        Completion::NotExecuted(format!("the client lacks the operation {}", self.function.name))
    }

    fn with_key(&self, value: &Json) -> Json {
        if self.function.name == TXN {
            value.clone()
        } else if self.key_prefix.is_empty() {
            (self.workload.hooks.with_key)(self.key, value)
        } else {
            serde_json::json!([self.key_name(), value])
        }
    }
}

impl Completion {
    /// The success of an operation without a result.
    pub const DONE: Completion = Completion::Ok(Json::Null);

    /// The success of an operation with this result.
    pub fn ok(result: impl Into<Json>) -> Completion {
        Completion::Ok(result.into())
    }

    /// Whether the operation definitely happened.
    pub fn is_ok(&self) -> bool {
        matches!(self, Completion::Ok(_))
    }

    /// The mismatch of a compare-and-set that found this value, or none.
    pub fn mismatch(found: Option<String>) -> Completion {
        Completion::Mismatch(found.map_or(Found::Missing, Found::Value))
    }

    /// Whether a node has served the operation: with a success, or with a mismatch.
    pub fn is_served(&self) -> bool {
        matches!(self, Completion::Ok(_) | Completion::Mismatch(_))
    }
}

impl Display for Completion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Completion::Ok(Json::Null) => write!(f, "ok, without a value"),
            Completion::Ok(Json::String(value)) => write!(f, "ok, with the value {value:?}"),
            Completion::Ok(value) => write!(f, "ok, with the value {value}"),
            Completion::Mismatch(Found::Value(value)) => {
                write!(f, "mismatch: the value is {value:?}")
            }
            Completion::Mismatch(Found::Missing) => write!(f, "mismatch: there is no value"),
            Completion::Mismatch(Found::Unknown) => {
                write!(f, "mismatch: the key has another value")
            }
            Completion::NotExecuted(why) => write!(f, "not executed: {why}"),
            Completion::Indeterminate(why) => write!(f, "outcome unknown: {why}"),
        }
    }
}

/// The name in the store of the key with this number.
pub fn key_name(key: usize) -> String {
    format!("k{key}")
}

/// The inverse of [`key_name`].
pub fn key_number(name: &str) -> Option<usize> {
    name.strip_prefix('k')?.parse().ok()
}

/// Parses text, or null.
pub(super) fn text(value: &Json) -> Option<Json> {
    (value.is_string() || value.is_null()).then(|| value.clone())
}

/// Parses a list of texts. A missing list is null.
pub(super) fn list(value: &Json) -> Option<Json> {
    Some(Option::<Vec<String>>::deserialize(value).ok()?.unwrap_or_default().into())
}

/// Parses a whole number, which may also be the text of one, as many stores return it.
pub(super) fn integer(number: &Json) -> Option<i64> {
    number.as_i64().or_else(|| number.as_str()?.parse().ok())
}

/// The result for a number that a store keeps as text. Other text stays, so that the check finds it.
pub fn number(text: &str) -> Json {
    text.parse::<i64>().map_or_else(|_| text.into(), Json::from)
}

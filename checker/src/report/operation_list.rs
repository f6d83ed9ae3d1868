//! The operations of a checked history in one form, whatever their model is. Their texts are made
//! only on request, because there may be millions.

use hashbrown::HashSet;
use quorate_consistency::explain;
use quorate_consistency::explain::Explainer;
use quorate_consistency::history::objects::{Data, Done, Function};
use quorate_consistency::history::transactions::Outcome;
use quorate_consistency::history::{
    History, Operation, Rank, RecordedCall, Shown, Value, Workload, kafka, watches,
};
use quorate_consistency::objects::Row;

/// Number of elements of a large collection to print.
const ELEMENTS_MAX: usize = 4;

/// An operation of a history.
#[derive(Clone, Copy)]
pub(super) struct Recorded<'a> {
    pub invoke: Rank,
    pub complete: Rank,
    /// Whether it definitely did not happen.
    pub has_failed: bool,
    source: Source<'a>,
}

/// An operation with the index of its key, or the index of a transaction.
#[derive(Clone, Copy)]
enum Source<'a> {
    Register(u32, &'a Operation),
    Object(u32, &'a Operation<Done>),
    Transaction(u32),
    /// An operation for a model of the user, who alone knows its key.
    Call(&'a Operation<RecordedCall>),
}

/// Returns the operations, sorted by invocation. A history lacks those on registers that constrain
/// nothing: failed ones, and reads without a result.
pub(super) fn all(history: &History) -> Vec<Recorded<'_>> {
    let mut all = Vec::new();
    let mut add = |invoke, complete, has_failed, source| {
        all.push(Recorded { invoke, complete, has_failed, source });
    };
    if let Some(transactions) = &history.transactions {
        for (at, one) in (0..).zip(&transactions.all) {
            add(one.invoke, one.complete, one.outcome == Outcome::Aborted, Source::Transaction(at));
        }
    } else if history.keys.is_empty() {
        for one in &history.calls {
            add(one.invoke, one.complete, false, Source::Call(one));
        }
        for (at, object) in (0..).zip(&history.objects) {
            for (operations, has_failed) in [(&object.operations, false), (&object.failed, true)] {
                for one in operations {
                    add(one.invoke, one.complete, has_failed, Source::Object(at, one));
                }
            }
        }
    } else {
        for (at, key) in (0..).zip(&history.keys) {
            for one in &key.operations {
                add(one.invoke, one.complete, false, Source::Register(at, one));
            }
        }
    }
    all.sort_unstable_by_key(|one| one.invoke);
    all
}

/// Returns those of `all` that share a key with one of `rows`.
pub(super) fn on_keys_of<'a>(
    rows: &[Row],
    all: &[Recorded<'a>],
    history: &History,
) -> Vec<Recorded<'a>> {
    let found = rows.iter().flat_map(|row| all.binary_search_by_key(&row.invoke, |one| one.invoke));
    let keys: HashSet<u32> = found.flat_map(|at| all[at].keys(history)).collect();
    all.iter().filter(|one| one.keys(history).any(|key| keys.contains(&key))).copied().collect()
}

impl Recorded<'_> {
    fn keys<'a>(&self, history: &'a History) -> impl Iterator<Item = u32> + use<'a> {
        let (key, steps) = match self.source {
            Source::Register(key, _) | Source::Object(key, _) => (Some(key), None),
            Source::Call(_) => (None, None),
            Source::Transaction(at) => {
                (None, history.transactions.as_ref().map(|all| all.steps_of(at)))
            }
        };
        key.into_iter().chain(steps.into_iter().flatten().map(|step| step.key.0))
    }

    /// The name of the object with a colon, because the calls of objects do not contain it. Empty for
    /// other operations.
    pub(super) fn prefix(&self, history: &History) -> String {
        let Source::Object(key, _) = self.source else { return String::new() };
        let name = history.objects[key as usize].key.as_deref();
        name.map_or(String::new(), |name| format!("{}: ", Shown(Some(name))))
    }

    /// The operation in words.
    pub(super) fn row(&self, history: &History) -> Row {
        let Recorded { invoke, complete, has_failed, source } = *self;
        let (process, call, result) = match source {
            Source::Register(key, one) => {
                let explainer = Explainer { history, key: &history.keys[key as usize] };
                (one.process, explainer.call(one), Some(explainer.result(one)))
            }
            Source::Object(_, one) => {
                let (call, result) = describe(&one.action, history);
                (one.process, self.prefix(history) + &call, result)
            }
            Source::Call(one) => {
                let [call, result] = one.action.describe(&history.values);
                (one.process, call, Some(result))
            }
            Source::Transaction(at) => {
                let transactions = history.transactions.as_ref().expect("it is one of them");
                let explainer = explain::transactions::Explainer { history, transactions };
                (transactions.all[at as usize].process, explainer.steps(at, &[]), None)
            }
        };
        let result = match result {
            _ if has_failed => String::from("failed"),
            _ if complete == Rank::NEVER => String::from("?"),
            result => result.unwrap_or_else(|| String::from("ok")),
        };
        Row { process, invoke, complete, call, result }
    }
}

/// The call of an operation on an object, and its result if it has one.
fn describe(done: &Done, history: &History) -> (String, Option<String>) {
    if history.workload == Some(Workload::Watch) {
        let call = watches::Call::parse(done, &history.values).expect("the check has parsed it");
        let [call, result] = call.describe();
        return (call, Some(result));
    }
    if history.workload == Some(Workload::Kafka) {
        let call = kafka::Call::parse(done, &history.values).expect("the check has parsed it");
        let [call, result] = call.describe();
        return (call, Some(result));
    }
    let call = match (history.workload, done.function) {
        (Some(Workload::Broadcast), Function::Add) => String::from("broadcast"),
        (_, function) => function.name().to_owned(),
    };
    let value = |value: &Value| history.values.shown(*value).to_string();
    let text = match &done.data {
        Data::Nil => String::from("nil"),
        Data::One(one) => value(one),
        Data::Many(parts) => format!("[{}]", last(parts, value, " ")),
        Data::Map(fields) => {
            let field = |(name, one): &(Value, Value)| format!("{} {}", value(name), value(one));
            format!("{{{}}}", last(fields, field, ", "))
        }
    };
    match done.function {
        Function::Acquire | Function::Release if done.data == Data::Nil => (call, None),
        function if function.returns_data() || function == Function::Acquire => (call, Some(text)),
        _ => (format!("{call} {text}"), None),
    }
}

/// Joins the last of `parts`, which are usually the newest.
fn last<T>(parts: &[T], text: impl Fn(&T) -> String, separator: &str) -> String {
    // A number would be longer than the few parts that it replaces.
    let omitted = if parts.len() > 2 * ELEMENTS_MAX { parts.len() - ELEMENTS_MAX } else { 0 };
    let shown: Vec<String> = parts[omitted..].iter().map(text).collect();
    let start = if omitted > 0 { format!("({omitted} more) ") } else { String::new() };
    start + &shown.join(separator)
}

//! The meanings of the names that test harnesses give to fields, operations and outcomes.

use std::borrow::Cow;

use super::event::{Datum, Kind};
use super::time::unit_ns;

/// The meaning of a field.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Role {
    Process,
    /// The type of an event; in a record, the operation or its outcome.
    Type,
    Function,
    Key,
    /// The argument or the result, as in Jepsen.
    Value,
    Input,
    Output,
    /// The two arguments of a compare-and-set.
    Old,
    New,
    Status,
    /// As `Status`, but usually a boolean. A record may have both.
    Success,
    /// Whether a compare-and-set found its value.
    Swapped,
    /// Whether a read found its key.
    Found,
    /// Whether the outcome is unknown.
    Unknown,
    Error,
    Time,
    Call,
    Return,
    Index,
    Node,
    /// A field that cannot affect a verdict.
    Remark,
}

/// The meaning of the name of a field.
#[derive(Clone, Copy, Debug)]
pub(super) struct Meaning {
    pub role: Role,
    /// Of several fields with one role, that with the lowest number counts.
    pub preference: usize,
    /// The unit of a time, if the name has one.
    pub unit_ns: Option<i64>,
}

/// The names of each role, the preferred one first, in lower case and without separators.
const NAMES: [(Role, &str); Role::COUNT] = [
    (
        Role::Process,
        "process processid proc client clientid clientname cid thread threadid tid worker workerid \
         session sessionid actor pid",
    ),
    (Role::Type, "type event kind phase eventtype"),
    (Role::Function, "f op operation function func fn method action cmd command optype opname"),
    (Role::Key, "key k keyname register reg object obj variable var"),
    (Role::Value, "value val v"),
    (Role::Input, "input in arg args argument arguments request"),
    (
        Role::Output,
        "output result out ret res retval returnvalue response resp reply readvalue observed got",
    ),
    (Role::Old, "old oldvalue expected expect expectedvalue from"),
    (Role::New, "new newvalue to"),
    (Role::Status, "status outcome"),
    (Role::Success, "ok success succeeded"),
    (Role::Swapped, "swapped casok cassuccess"),
    (Role::Found, "found exists"),
    (Role::Unknown, "unknown indeterminate timeout timedout"),
    (Role::Error, "error err errmsg errormsg errormessage exception"),
    (Role::Time, "time timestamp ts t at when date datetime clock wall wallclock"),
    (Role::Call, "call called start started invoke invoked invocation begin began sent t0"),
    (
        Role::Return,
        "return returned end ended complete completed completion finish finished stop received t1",
    ),
    (Role::Index, "index"),
    (Role::Node, "node"),
    (Role::Remark, "id opid latency duration elapsed comment note metadata origin unnamed0"),
];

impl Role {
    pub(super) const COUNT: usize = Role::Remark as usize + 1;
}

/// Returns the meaning of a field. `None` if it is unknown.
pub(super) fn meaning(name: &str) -> Option<Meaning> {
    // The row numbers of pandas and R have no name.
    let name = plain(if name.is_empty() { "id" } else { name });
    let named = |name: &str, unit_ns| {
        NAMES.iter().find_map(|&(role, names)| {
            let preference = names.split(' ').position(|known| known == name)?;
            Some(Meaning { role, preference, unit_ns })
        })
    };
    // Times have further words, as in `startTimeMs`, `invoked_at` and `t_end`.
    let timed = |stem: &str, unit_ns| {
        let words = ["", "timestamp", "time", "ts", "at", "unix", "t"];
        let stems =
            words.iter().flat_map(|word| [stem.strip_suffix(word), stem.strip_prefix(word)]);
        stems.flatten().filter_map(|stem| named(stem, unit_ns)).find_map(|found| {
            let is_time =
                matches!(found.role, Role::Time | Role::Call | Role::Return | Role::Remark);
            is_time.then_some(Meaning { preference: found.preference + 1, ..found })
        })
    };
    // `ret` is a result, but `ret_ns` is a time.
    let timed = |stem: &str, unit_ns: Option<i64>| match stem {
        "ret" | "rettime" | "responsetime" => timed("return", unit_ns),
        stem => timed(stem, unit_ns),
    };
    named(&name, None).or_else(|| timed(&name, None)).or_else(|| {
        let mut parts = name.char_indices().map(|(at, _)| name.split_at(at));
        parts.find_map(|(stem, unit)| timed(stem, Some(unit_ns(unit)?)))
    })
}

/// The operations whose names may be in upper case.
const FUNCTIONS: &str =
    "read write get put cas delete append add enqueue dequeue drain acquire release transfer txn";

/// Whether `name` is that of an operation of a built-in model.
pub(super) fn is_function(name: &str) -> bool {
    FUNCTIONS.split(' ').any(|known| known == function(name))
}

/// Returns Jepsen's name of an operation, or `name` if there is no other.
pub(super) fn function(name: &str) -> &str {
    match &*plain(name) {
        "r" => "read",
        "w" | "set" => "write",
        "del" => "delete",
        "compareandset" | "compareandswap" => "cas",
        plain => FUNCTIONS.split(' ').find(|known| *known == plain).unwrap_or(name),
    }
}

/// Returns the type of event that a word stands for. An error may hide a timeout, so only words
/// for a definite refusal mean [`Kind::Fail`].
pub(super) fn kind(word: Datum<'_>) -> Option<Kind> {
    Some(match &*plain(word.name()?) {
        "invoke" | "invocation" | "call" | "start" | "begin" => Kind::Invoke,
        "ok" | "success" | "succeeded" | "committed" | "return" | "complete" | "completed"
        | "end" => Kind::Ok,
        "fail" | "failed" | "failure" | "aborted" | "rejected" | "mismatch" => Kind::Fail,
        "info" | "unknown" | "indeterminate" | "timeout" | "timedout" | "pending" | "error"
        | "crashed" => Kind::Info,
        _ => return None,
    })
}

/// Returns `name` in lower case and without separators.
pub(super) fn plain(name: &str) -> Cow<'_, str> {
    if name.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit()) {
        return Cow::Borrowed(name);
    }
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Returns the words of a text, or of a name such as `node_id` or `IOError`, in lower case.
pub(super) fn words(text: &str) -> Vec<String> {
    let words = heck::ToSnakeCase::to_snake_case(text);
    words.split_terminator('_').map(String::from).collect()
}

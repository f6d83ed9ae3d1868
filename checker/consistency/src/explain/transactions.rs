//! Explains in words why no database can have executed some transactions.
//!
//! ```text
//! write skew (G2-item in Elle): T1 and T2 did not see each other's writes, so neither can be the first
//!
//! T1  line 3, process 0: append x 1, r y []
//! T2  line 4, process 1: append y 1, r x []
//!
//!   T1 must precede T2, because it did not see that T2 appended 1 to key y
//!   T2 must precede T1, because it did not see that T1 appended 1 to key x
//!   So no order of execution explains these results.
//! ```

use hashbrown::HashMap;
use quorate_terminal::counted;

pub(super) use super::cycles::keys;
use super::{duration, failure, on_node};
use crate::bounds::Limit;
use crate::history::transactions::{Access, Key, Objects, Outcome, Step, Transactions};
use crate::history::{Action, History, Operation, Shown, Value};
use crate::transactions::{
    Anomaly, Cycle, Level, Link, Observation, Older, Refutation, Violation, Why, WriteOrder,
};

/// Explains the transactions of a history.
#[derive(Clone, Copy)]
pub struct Explainer<'a> {
    /// The history, which has the lines and times of events.
    pub history: &'a History,
    /// The transactions to explain.
    pub transactions: &'a Transactions,
}

/// The explanation of a violation.
pub struct Explanation {
    /// The violation in one sentence, with its name.
    pub sentence: String,
    /// The transactions that prove the violation, and those whose reads are cited. In the
    /// sentences, they are T1, T2 and so on.
    pub transactions: Vec<u32>,
    /// The conclusions from the results of these transactions, one sentence each.
    pub reasons: Vec<String>,
}

/// Maximum number of elements of a list to print. Of a longer list, only the end is printed,
/// because it shows which elements are missing.
const ELEMENTS_MAX: usize = 8;

/// Maximum number of steps of a transaction to print, in addition to those that matter.
const STEPS_MAX: usize = 8;

/// Maximum length of a cycle for which all reads are cited. Longer explanations are hard to read.
const CITING_LINKS_MAX: usize = 12;

/// Maximum number of transactions to print for a violation.
const TRANSACTIONS_MAX: usize = 24;

impl Explainer<'_> {
    /// Explains `violation` in several lines, as `checker verify` prints it: a sentence, the
    /// transactions, and the reasons. Leaves out the end of a very long proof.
    pub fn text(&self, violation: &Violation) -> String {
        self.text_of(&self.explain(violation), &keys(violation))
    }

    /// Explains `violation` in words, with the transactions that prove it.
    pub fn explain(&self, violation: &Violation) -> Explanation {
        let name = violation.name();
        match violation {
            Violation::Cycle(cycle) => {
                let mut transactions: Vec<u32> = cycle.links.iter().map(|link| link.from).collect();
                let is_short = cycle.links.len() <= CITING_LINKS_MAX;
                // The reason for an older write always names the reader.
                let is_cited = |link: &&Link| is_short || matches!(link.why, Why::Older(..));
                self.cite(cycle.links.iter().filter(is_cited), &mut transactions);
                let reasons = cycle.links.iter().map(|link| self.reason(link, &transactions));
                let end = String::from("So no order of execution explains these results.");
                let reasons = reasons.chain([end]).collect();
                let (title, meaning) = self.summary(cycle, &transactions);
                let sentence = format!("{title} ({name} in Elle): {meaning}");
                Explanation { sentence, transactions, reasons }
            }
            Violation::NoOrder(impasse) => {
                let sentence = String::from(
                    "no order: no order that respects real time explains the reads of T1, and those of all \
                     transactions that completed before it",
                );
                Explanation {
                    sentence,
                    transactions: vec![impasse.transaction()],
                    reasons: Vec::new(),
                }
            }
            Violation::Counterexample(counterexample) => {
                let sentence = format!(
                    "no order of writes ({name} in Elle): the reads contradict every order in which \
                     these keys can have been written"
                );
                let mut transactions = counterexample.proof.transactions();
                self.cite(&counterexample.proof.links(), &mut transactions);
                let reasons = self.cases(&counterexample.proof, &transactions);
                Explanation { sentence, transactions, reasons }
            }
            Violation::Observation(observation) => {
                let other = observation.other.filter(|&other| other != observation.by);
                let transactions = [observation.by].into_iter().chain(other).collect();
                let title = match observation.anomaly {
                    Anomaly::AbortedRead => "aborted read (G1a in Elle)",
                    Anomaly::IntermediateRead => "intermediate read (G1b in Elle)",
                    _ => &name,
                };
                let sentence = format!("{title}: {}", self.observed(observation));
                Explanation { sentence, transactions, reasons: Vec::new() }
            }
        }
    }

    /// Explains why a level is undecided. `limit`: the limit that was exceeded, if one was.
    pub fn undecided(&self, limit: Option<Limit>) -> String {
        let Some(&key) = self.transactions.ambiguous.first() else {
            let more = match limit {
                Some(Limit::Time) => "allow more time with --max-time-s",
                Some(Limit::Memory) => "allow more memory with --max-memory-mib",
                _ => "record fewer transactions",
            };
            if self.transactions.objects == Objects::Lists {
                return format!("undecided: the check reached its limit; {more}");
            }
            if self.transactions.has_mismatches() {
                return format!(
                    "the check reached its limit while guessing the values that mismatches found; \
                     {more}, or record these values"
                );
            }
            if limit == Some(Limit::Time) {
                return format!(
                    "undecided: out of time while ordering the writes; {more}, or let transactions read \
                     a key before they write it"
                );
            }
            return format!(
                "undecided: the writes have too many possible orders; {more}, or let transactions read \
                 a key before they write it"
            );
        };
        let writes = (0..).zip(&self.transactions.all).flat_map(|(at, transaction)| {
            let steps = self.transactions.steps_of(at).iter().filter(|step| step.key == key);
            let line = self.history.events.line(transaction.invoke).unwrap_or(0);
            steps.filter_map(move |step| match step.access {
                Access::Write(value) => Some((value, line)),
                _ => None,
            })
        });
        let mut lines: HashMap<Value, u32> = HashMap::from_iter([(Value::MISSING, 0)]);
        let repeated = writes
            .into_iter()
            .find_map(|(value, line)| Some((value, lines.insert(value, line)?, line)));
        let (value, first, second) = repeated.expect("that is why the key is ambiguous");
        let first = if first == 0 { String::from("at first") } else { format!("in line {first}") };
        let more = match limit {
            Some(Limit::Time) => ", or allow more time with --max-time-s",
            Some(Limit::Memory) => ", or allow more memory with --max-memory-mib",
            _ => "",
        };
        format!(
            "{} had the value {} {first} and again in line {second}, so reads of it prove nothing: write \
             unique values{more}",
            self.key(key),
            self.value(self.history.recorded(key, value))
        )
    }

    /// Describes a transaction: its line, its process and node, and its steps on the keys of the
    /// violation, or all steps if there are few.
    pub fn row(&self, transaction: u32, violation: &Violation) -> String {
        self.row_on(transaction, &keys(violation))
    }

    fn row_on(&self, transaction: u32, keys: &[Key]) -> String {
        let recorded = &self.transactions.all[transaction as usize];
        let line = self.history.events.line(recorded.invoke);
        let line = line.map_or(String::new(), |line| format!("line {line}, "));
        let node = on_node(&self.history.events, recorded.invoke, recorded.complete);
        format!(
            "{line}process {}{node}: {}",
            self.history.events.who(recorded.process),
            self.steps(transaction, keys)
        )
    }

    /// Formats a step as it was recorded: `r x [1 2 3]`.
    pub fn step(&self, step: &Step) -> String {
        let key = self.key(step.key);
        match step.access {
            Access::Write(value) if self.are_lists() => {
                format!("append {key} {}", self.value(value))
            }
            Access::Write(value) => {
                format!("w {key} {}", self.value(self.history.recorded(step.key, value)))
            }
            Access::Read(value) => {
                format!("r {key} {}", self.value(self.history.recorded(step.key, value)))
            }
            Access::ReadOther(value) => {
                format!("r {key} not {}", self.value(self.history.recorded(step.key, value)))
            }
            Access::ReadList { branch, length } => {
                let list = self.transactions.list(step.key, branch, length);
                let omitted = list.len().saturating_sub(ELEMENTS_MAX);
                let shown: Vec<String> =
                    list[omitted..].iter().map(|&value| self.value(value).to_string()).collect();
                let start = if omitted > 0 { format!("({omitted} more) ") } else { String::new() };
                format!("r {key} [{start}{}]", shown.join(" "))
            }
        }
    }

    /// For each of `links` whose order no transaction of `all` shows, adds one that shows it, if
    /// there is any.
    fn cite<'a>(&self, links: impl IntoIterator<Item = &'a Link>, all: &mut Vec<u32>) {
        for link in links {
            if all.iter().any(|&reader| self.shows(reader, link)) {
                continue;
            }
            let mut readers = 0..self.transactions.all.len() as u32;
            all.extend(readers.find(|&reader| self.shows(reader, link)));
        }
    }

    /// Whether a read of `reader` shows which of the two transactions of `link` wrote first.
    fn shows(&self, reader: u32, link: &Link) -> bool {
        match link.why {
            Why::Older(older, _) => reader == older.reader,
            Why::Overwrote { key, before, after } => {
                let is_committed =
                    self.transactions.all[reader as usize].outcome == Outcome::Committed;
                // Elements that no read contains were appended after all others.
                let shown = || self.place(key, after).or(self.place(key, before));
                let mut steps = self.transactions.steps_of(reader).iter();
                is_committed
                    && steps.any(|step| match step.access {
                        Access::ReadList { branch: 0, length } if step.key == key => {
                            shown().is_some_and(|shown| shown < length as usize)
                        }
                        _ => false,
                    })
            }
            _ => false,
        }
    }

    /// The place of `element` in the longest list that was read of `key`. `None` if it is not
    /// there.
    fn place(&self, key: Key, element: Value) -> Option<usize> {
        let longest = self.transactions.lists[key.0 as usize].branches.first()?;
        longest.iter().position(|&other| other == element)
    }

    /// Explains `proof`, one sentence per line: for each pair of writes, why both orders are
    /// impossible. `all`: the transactions T1, T2 and so on.
    fn cases(&self, proof: &Refutation, all: &[u32]) -> Vec<String> {
        let (order, refuted, opposite) = match proof {
            Refutation::Cycle(cycle) => {
                return cycle.links.iter().map(|link| self.reason(link, all)).collect();
            }
            Refutation::Cases { order, refuted, opposite } => (order, refuted, opposite),
        };
        let wrote = |order: WriteOrder| self.write_order(order, all);
        let indented = |proof| self.cases(proof, all).into_iter().map(|line| format!("  {line}"));
        let mut lines = vec![format!("Suppose that {}:", wrote(*order))];
        lines.extend(indented(refuted));
        match &**opposite {
            Refutation::Cycle(_) => {
                lines.push(format!("Suppose that {}:", wrote(order.swapped())));
                lines.extend(indented(opposite));
            }
            Refutation::Cases { .. } => {
                lines.push(format!(
                    "No order satisfies all of this, so {}.",
                    wrote(order.swapped())
                ));
                lines.extend(self.cases(opposite, all));
            }
        }
        lines
    }

    /// Describes an order of writes: `T1 wrote key x before T2`.
    pub(super) fn write_order(&self, order: WriteOrder, all: &[u32]) -> String {
        let [one, two] = [order.first, order.second].map(|one| number(one, all));
        format!("T{one} wrote key {} before T{two}", self.key(order.key))
    }

    /// Explains why one transaction must precede another. `all`: the transactions T1, T2 and so on.
    pub(super) fn reason(&self, link: &Link, all: &[u32]) -> String {
        let Link { from, to, why } = *link;
        let (one, two) = (number(from, all), number(to, all));
        let reader = all.iter().position(|&reader| self.shows(reader, link)).map(|at| at + 1);
        let why = match why {
            Why::Read { key, value } => {
                let (key, value) = (self.key(key), self.value(value));
                format!("it wrote the {value} that T{two} read in key {key}")
            }
            Why::Missed { key, value } => {
                format!("it did not see that T{two} {}", self.wrote(key, value))
            }
            Why::Updated { key, value } => format!(
                "it changed key {} without having seen that T{two} {}",
                self.key(key),
                self.wrote(key, value)
            ),
            Why::Overwrote { key, before, after } => {
                let is_read = self.place(key, after).is_some();
                let (key, before, after) = (self.key(key), self.value(before), self.value(after));
                let by = reader.map_or(String::new(), |reader| format!(" that T{reader} read"));
                match is_read {
                    true => {
                        format!("its {before} is before the {after} of T{two} in list {key}{by}")
                    }
                    false => {
                        format!("its {before} is in list {key}{by}, without the {after} of T{two}")
                    }
                }
            }
            Why::Replaced { order, is_read: true } => format!(
                "it read what T{} wrote to key {}, which T{two} replaced",
                number(order.first, all),
                self.key(order.key)
            ),
            Why::Replaced { order, .. } => format!("it wrote key {} first", self.key(order.key)),
            Why::Older(older, _) if older.reader == from => {
                format!("it read key {} as never written, and T{two} wrote it", self.key(older.key))
            }
            Why::Older(older, _) => format!(
                "T{} followed both, and read what T{two} wrote to key {}, so that write was the last",
                number(older.reader, all),
                self.key(older.key)
            ),
            Why::Process => format!("process {} executed them in this order", {
                self.history.events.who(self.transactions.all[from as usize].process)
            }),
            Why::RealTime => {
                let committed = self.transactions.all[from as usize].complete;
                let invoked = self.transactions.all[to as usize].invoke;
                let duration = duration(&self.history.events, committed, invoked);
                format!("it had committed {duration}before T{two} was invoked")
            }
        };
        format!("T{one} must precede T{two}, because {why}")
    }

    /// Names `cycle` in plain words, and says what is wrong with its results. `all`: the transactions T1,
    /// T2 and so on.
    fn summary(&self, cycle: &Cycle, all: &[u32]) -> (&'static str, String) {
        let name = |transaction| format!("T{}", number(transaction, all));
        let older = cycle.links.iter().filter_map(|link| match link.why {
            Why::Older(older, _) => Some(older),
            _ => None,
        });
        let older: Vec<Older> = older.collect();
        if let Some(missed) = older.iter().find(|older| older.newer.is_none()) {
            let (reader, writer, key) =
                (name(missed.reader), name(missed.older), self.key(missed.key));
            let meaning = format!(
                "{reader} followed {writer}, which wrote key {key}, but read it as never written"
            );
            return ("known write missed", meaning);
        }
        if let [Older { reader, key, older, newer: Some(newer) }] = older[..] {
            let (reader, older, newer) = (name(reader), name(older), name(newer));
            let key = self.key(key);
            let meaning = format!(
                "{reader} read what {newer} wrote to key {key}, although {older} had replaced it"
            );
            return ("replaced value read", meaning);
        }
        let has = |why: Why| cycle.links.iter().any(|link| link.why == why);
        let late = match cycle.missed() {
            0 => "a transaction saw, or replaced, the effects of a later one",
            _ => "a transaction missed the effects of an earlier one",
        };
        let (title, meaning) = match cycle.missed() {
            _ if !older.is_empty() => (
                "writes in opposite orders",
                "the reads show writes in orders that contradict each other",
            ),
            _ if has(Why::RealTime) => ("real-time order violated", late),
            _ if has(Why::Process) => ("order of a process violated", late),
            0 if cycle.is_write_cycle() => {
                ("write cycle", "the transactions replaced each other's writes in opposite orders")
            }
            0 => (
                "circular information flow",
                "each transaction depends on effects of the other ones",
            ),
            1 => ("read skew", late),
            _ if cycle.has_adjacent_misses() => (
                "write skew",
                "transactions missed each other's writes, so that none can be the first",
            ),
            2 if is_fork(cycle) => {
                ("long fork", "two transactions saw two writes in opposite orders")
            }
            _ if is_fork(cycle) => (
                "long fork",
                "several transactions saw writes in orders that contradict each other",
            ),
            _ => (
                "cycle of missed writes",
                "several transactions each missed a write, and the other results leave no order \
                 in which all of them can have done so",
            ),
        };
        (title, missed_by_one(cycle, all).unwrap_or_else(|| String::from(meaning)))
    }

    /// The failed operation on a register whose value was read. Those operations do not become transactions.
    fn failed_write(&self, observation: &Observation) -> Option<&Operation> {
        let History { keys, values, events, .. } = self.history;
        let read = self.transactions.values.bytes(observation.value?);
        let has_key = |at: usize| {
            let name = keys[at].key.as_deref();
            name.is_none() || name == self.transactions.keys.bytes(Value(observation.key.0 + 1))
        };
        let has_value = |write: &Operation| match write.action {
            Action::Write(new) | Action::Cas { new, .. } => values.bytes(new) == read,
            Action::Read(_) | Action::Append(_) => false,
        };
        let mut writes = events.failures.writes.iter();
        writes.find(|(key, write)| has_key(*key) && has_value(write)).map(|(_, write)| write)
    }

    fn observed(&self, observation: &Observation) -> String {
        let key = self.key(observation.key);
        let value = observation.value.map_or(String::new(), |value| self.value(value).to_string());
        match observation.anomaly {
            Anomaly::GarbageRead if let Some(write) = self.failed_write(observation) => format!(
                "T1 read {value} in key {key}, although the write of that value was reported as failed{}",
                failure(&self.history.events, write.complete)
            ),
            Anomaly::GarbageRead => {
                let hint = if value == "0" { "; a missing key must be read as null" } else { "" };
                format!("T1 read {value} in key {key}, where it was never written{hint}")
            }
            Anomaly::DuplicateElements => {
                format!("T1 read {value} twice in list {key}, but it was appended once")
            }
            Anomaly::AbortedRead => format!(
                "T1 read {value} in key {key}, but T2 wrote it, and was recorded as aborted. If that was \
                 a timeout, record it as info"
            ),
            Anomaly::IntermediateRead => format!(
                "T1 read {value} in key {key}, which T2 wrote, but not what T2 wrote there after that"
            ),
            Anomaly::DirtyUpdate => format!(
                "T1 read in list {key} a committed element after {value}, which T2 appended although it \
                 was aborted"
            ),
            Anomaly::IncompatibleOrder if observation.value.is_some() => {
                let writer = if observation.other == Some(observation.by) { "T1" } else { "T2" };
                format!(
                    "T1 read {value} in list {key}, but not after an element that {writer} had appended \
                     there before it"
                )
            }
            Anomaly::IncompatibleOrder => format!(
                "T1 and T2 read lists in key {key} of which neither is the start of the other, so elements \
                 were lost or reordered"
            ),
            Anomaly::FutureRead => {
                format!("T1 read {value} in key {key} before it wrote that itself")
            }
            Anomaly::Internal => format!(
                "T1 contradicts itself: no state of key {key} explains what it read there, given its own \
                 writes"
            ),
            Anomaly::FalseMismatch(level) => {
                let expected = observation.value.unwrap_or(Value::MISSING);
                let expected = self.value(self.history.recorded(observation.key, expected));
                let why = match observation.other {
                    Some(_) => {
                        String::from("its process knew that value before, and found it again in T2")
                    }
                    None if level == Level::ReadUncommitted => {
                        String::from("it can have found no other value")
                    }
                    None => format!("no other value is possible at the level {}", level.name()),
                };
                format!("T1 failed because key {key} did not have the value {expected}, but {why}")
            }
            Anomaly::OwnWriteMissed => {
                format!("T1 wrote key {key}, and then read something else there")
            }
            Anomaly::LostUpdate => {
                let (one, two) = (observation.by, observation.other.unwrap_or(observation.by));
                let ran_after = |later: u32, earlier: u32| {
                    let [later, earlier] =
                        [later, earlier].map(|at| &self.transactions.all[at as usize]);
                    self.transactions.has_real_time && earlier.complete < later.invoke
                };
                let stale = |later, earlier| {
                    format!(
                        "{later} ran after {earlier}, but read and changed key {key} without its change"
                    )
                };
                match (ran_after(one, two), ran_after(two, one)) {
                    (true, _) => stale("T1", "T2"),
                    (_, true) => stale("T2", "T1"),
                    _ => format!(
                        "T1 and T2 read the same state of key {key}, and both changed it: neither saw the \
                         change of the other"
                    ),
                }
            }
        }
    }

    fn wrote(&self, key: Key, value: Value) -> String {
        let (value, key) = (self.value(value), self.key(key));
        match self.are_lists() {
            true => format!("appended {value} to key {key}"),
            false => format!("wrote {value} to key {key}"),
        }
    }

    fn are_lists(&self) -> bool {
        self.transactions.objects == Objects::Lists
    }

    pub(super) fn key(&self, key: Key) -> Shown<'_> {
        self.transactions.keys.shown(Value(key.0 + 1))
    }

    pub(super) fn value(&self, value: Value) -> Shown<'_> {
        self.transactions.values.shown(value)
    }
}

#[doc(hidden)]
impl Explainer<'_> {
    /// As [`text`](Self::text), for an explanation that is about `keys`.
    pub fn text_of(&self, explanation: &Explanation, keys: &[Key]) -> String {
        let Explanation { sentence, transactions, reasons } = explanation;
        let mut lines = vec![sentence.clone(), String::new()];
        let rows = (1..).zip(transactions).take(TRANSACTIONS_MAX);
        lines.extend(rows.map(|(number, &at)| format!("  T{number}  {}", self.row_on(at, keys))));
        if !reasons.is_empty() {
            lines.push(String::new());
        }
        let count = transactions.len();
        // A proof by cases has several reasons for each transaction.
        let reasons_max = if count > TRANSACTIONS_MAX { TRANSACTIONS_MAX } else { usize::MAX };
        lines.extend(reasons.iter().take(reasons_max).map(|reason| format!("  {reason}")));
        if count > TRANSACTIONS_MAX {
            lines.push(format!("  and so on: {count} transactions in all"));
        }
        lines.join("\n")
    }

    /// The steps in the [`row`](Self::row) of a transaction. `keys`: those that matter.
    pub fn steps(&self, transaction: u32, keys: &[Key]) -> String {
        let steps = self.transactions.steps_of(transaction);
        let is_short = steps.len() <= STEPS_MAX || keys.is_empty();
        let matters = |step: &&Step| is_short || keys.contains(&step.key);
        let shown: Vec<String> = steps.iter().filter(matters).map(|step| self.step(step)).collect();
        let omitted = match steps.len() - shown.len() {
            0 => String::new(),
            count => format!(", and {} on other keys", counted(count as u64, "step")),
        };
        shown.join(", ") + &omitted
    }
}

/// The number of `transaction` in the explanation, from 1. `all`: the transactions T1, T2 and so
/// on.
pub(super) fn number(transaction: u32, all: &[u32]) -> usize {
    let place = all.iter().position(|&one| one == transaction);
    place.expect("an explanation has all transactions that it mentions") + 1
}

/// Says which of two transactions missed a write of the other one. `None` if `cycle` has more of them, or
/// if it has another cause.
fn missed_by_one(cycle: &Cycle, all: &[u32]) -> Option<String> {
    let [one, two] = &cycle.links[..] else { return None };
    let (miss, other) = if one.why.is_miss() { (one, two) } else { (two, one) };
    let [reader, writer] = [miss.from, miss.to].map(|at| format!("T{}", number(at, all)));
    Some(match other.why {
        _ if !miss.why.is_miss() => return None,
        Why::RealTime => format!(
            "{reader} missed a write of {writer}, which had committed before {reader} was invoked"
        ),
        Why::Process => format!(
            "{reader} missed a write of {writer}, an earlier transaction of its own process"
        ),
        Why::Read { .. } => format!("{reader} saw one write of {writer}, but missed another one"),
        why if why.is_miss() => {
            String::from("T1 and T2 did not see each other's writes, so neither can be the first")
        }
        _ => format!("{reader} missed a write of {writer}, but wrote after it"),
    })
}

/// Whether `cycle` consists only of readers that each saw one write, and missed another one.
fn is_fork(cycle: &Cycle) -> bool {
    let next = cycle.links.iter().cycle().skip(1);
    cycle.links.iter().zip(next).all(|(one, next)| match one.why {
        Why::Read { .. } => next.why.is_miss(),
        why => why.is_miss() && matches!(next.why, Why::Read { .. }),
    })
}

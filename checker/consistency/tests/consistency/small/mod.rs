//! Small random histories of transactions, and the literal definition of each consistency level: an
//! exhaustive search for an execution.

use fastrand::Rng;
use quorate_consistency::history::transactions::Objects;
use quorate_consistency::transactions::Level;

mod commits;
mod schedules;

/// A few transactions, by invocation.
#[derive(Clone, Debug)]
pub(crate) struct Small {
    objects: Objects,
    transactions: Vec<Transaction>,
    spelling: Spelling,
}

/// The format in which a history is recorded.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Spelling {
    /// As invocations and completions.
    Events,
    /// As completions only, like Elle's examples.
    Completions,
    /// As the steps of sessions. This format has no lists and no unknown outcomes; such histories
    /// are written as `Completions`.
    Sessions,
}

#[derive(Clone, Debug)]
struct Transaction {
    process: usize,
    steps: Vec<Step>,
    outcome: Outcome,
    /// The number of the event of the invocation. Events have different numbers.
    invoked: usize,
    completed: usize,
}

#[derive(Clone, PartialEq, Debug)]
enum Step {
    /// Appends this element to a list, or sets a register to it.
    Write(usize, u32),
    /// Returns the elements of a list, or the value of a register, if it has one.
    Read(usize, Vec<u32>),
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Outcome {
    Committed,
    Aborted,
    Unknown,
}

const KEYS: usize = 2;

/// For each key, the result of a read.
type State = [Vec<u32>; KEYS];

fn write(objects: Objects, content: &mut Vec<u32>, value: u32) {
    if objects == Objects::Registers {
        content.clear();
    }
    content.push(value);
}

impl Small {
    /// Simulates a database that has one of many faults, and returns a few transactions.
    pub(crate) fn draw(objects: Objects, random: &mut Rng) -> Small {
        let (mut transactions, mut running): (Vec<Transaction>, Vec<usize>) = (Vec::new(), vec![]);
        // All states that were committed, and where each transaction sees none but its own changes.
        let mut committed: Vec<State> = vec![State::default()];
        let count = random.usize(1..=4);
        let (is_stale, is_careless) = (random.u8(0..4) == 0, random.u8(0..3) == 0);
        let (is_dirty, is_torn) = (random.u8(0..6) == 0, random.u8(0..6) == 0);
        let mut torn: Vec<(usize, u32)> = Vec::new();
        let (mut element, mut now) = (0, 0);
        let mut seen: Vec<usize> = Vec::new();
        while transactions.len() < count || !running.is_empty() {
            now += 1;
            if transactions.len() < count && (running.is_empty() || random.bool()) {
                let is_busy = |process: &usize| {
                    running.iter().any(|&at: &usize| transactions[at].process == *process)
                };
                let process = (0..).find(|process| !is_busy(process) && random.bool());
                let mut step = || {
                    let key = random.usize(..KEYS);
                    element += 1;
                    if random.bool() { Step::Write(key, element) } else { Step::Read(key, vec![]) }
                };
                // More steps of more transactions would have too many orders to try.
                let length_max = if count < 4 { 4 } else { 3 };
                let steps = (0..length_max).map(|_| step()).collect::<Vec<Step>>();
                let steps = steps[random.usize(..length_max)..].to_vec();
                seen.push(match is_stale {
                    true => random.usize(..committed.len()),
                    false => committed.len() - 1,
                });
                running.push(transactions.len());
                let process = process.expect("one is idle");
                let (outcome, completed) = (Outcome::Committed, 0);
                transactions.push(Transaction { process, steps, outcome, invoked: now, completed });
                continue;
            }
            let at = running.swap_remove(random.usize(..running.len()));
            let state = if random.u8(0..4) == 0 { committed.len() - 1 } else { seen[at] };
            let transaction = &mut transactions[at];
            transaction.completed = now;
            let mut own = committed[state].clone();
            for step in &mut transaction.steps {
                match step {
                    Step::Write(key, element) => write(objects, &mut own[*key], *element),
                    Step::Read(key, list) => *list = own[*key].clone(),
                }
            }
            let mut next = committed.last().expect("there is a first").clone();
            let is_late = transaction.steps.iter().any(|step| match step {
                Step::Write(key, _) => next[*key] != committed[state][*key],
                Step::Read(..) => false,
            });
            transaction.outcome = match random.u8(0..20) {
                0 => Outcome::Unknown,
                _ if is_late && !is_careless => Outcome::Aborted,
                _ => Outcome::Committed,
            };
            let has_effect = match transaction.outcome {
                Outcome::Committed => true,
                Outcome::Unknown => !is_late && random.bool(),
                Outcome::Aborted => is_dirty,
            };
            if has_effect {
                let late = std::mem::take(&mut torn);
                for step in &transaction.steps {
                    match step {
                        Step::Write(key, element) if is_torn && random.bool() => {
                            torn.push((*key, *element));
                        }
                        Step::Write(key, element) => write(objects, &mut next[*key], *element),
                        Step::Read(..) => {}
                    }
                }
                for (key, element) in late {
                    write(objects, &mut next[key], element);
                }
                committed.push(next);
            }
        }
        let spelling = match random.u8(0..8) {
            0 => Spelling::Completions,
            1 => Spelling::Sessions,
            _ => Spelling::Events,
        };
        let mut history = Small { objects, transactions, spelling };
        if random.u8(0..4) == 0 {
            history.falsify(random);
        }
        history
    }

    /// Changes a random result.
    fn falsify(&mut self, random: &mut Rng) {
        if self.objects == Objects::Registers {
            return self.falsify_register(random);
        }
        let steps = self.transactions.iter_mut().flat_map(|transaction| &mut transaction.steps);
        let lists = steps.filter_map(|step| match step {
            Step::Read(_, list) if !list.is_empty() => Some(list),
            _ => None,
        });
        let mut lists: Vec<&mut Vec<u32>> = lists.collect();
        if lists.is_empty() {
            return;
        }
        let at = random.usize(..lists.len());
        let (list, element) = (&mut lists[at], random.u8(0..8));
        let place = random.usize(..list.len());
        match element {
            0 => list.push(1_000),
            1 => drop(list.remove(place)),
            2 => list.swap(0, place),
            3 => list.insert(place, list[0]),
            _ => list.truncate(place),
        }
    }

    /// Changes a read of a register: it returns another value of its key, or one that was never
    /// written.
    fn falsify_register(&mut self, random: &mut Rng) {
        let steps = || self.transactions.iter().flat_map(|transaction| &transaction.steps);
        let key = random.usize(..KEYS);
        let written = steps().filter_map(|step| match step {
            Step::Write(of, value) if *of == key => Some(vec![*value]),
            _ => None,
        });
        let mut values: Vec<Vec<u32>> = written.collect();
        values.push(if random.u8(0..8) == 0 { vec![1_000] } else { Vec::new() });
        let steps = self.transactions.iter_mut().flat_map(|transaction| &mut transaction.steps);
        let reads = steps.filter_map(|step| match step {
            Step::Read(of, value) if *of == key => Some(value),
            _ => None,
        });
        if let Some(read) = random.choice(reads.collect::<Vec<_>>()) {
            *read = values.swap_remove(random.usize(..values.len()));
        }
    }

    /// Maps all values to `count` different ones.
    pub(crate) fn repeat_values(&mut self, count: u32) {
        for step in self.transactions.iter_mut().flat_map(|transaction| &mut transaction.steps) {
            let values = match step {
                Step::Write(_, value) => std::slice::from_mut(value),
                Step::Read(_, values) => values,
            };
            for value in values {
                *value = 1 + *value % count;
            }
        }
    }

    /// Adds a transaction with a write that no transaction reads.
    pub(crate) fn add_unread(&mut self, outcome: Outcome) {
        let process = 100 + self.transactions.len();
        let steps = vec![Step::Write(0, 2_000 + process as u32)];
        let ends = self.transactions.iter().map(|transaction| transaction.completed);
        let now = ends.max().unwrap_or(0) + 1;
        let (invoked, completed) = (now, now + 1);
        self.transactions.push(Transaction { process, steps, outcome, invoked, completed });
    }

    /// Formats the history as a file.
    pub(crate) fn text(&self) -> String {
        let mut lines: Vec<(usize, String)> = Vec::new();
        let has_unknown = self.transactions.iter().any(|one| one.outcome == Outcome::Unknown);
        let are_sessions = self.spelling == Spelling::Sessions
            && self.objects == Objects::Registers
            && !has_unknown;
        for (at, transaction) in self.transactions.iter().enumerate() {
            if are_sessions {
                lines.push((transaction.completed, transaction.session_steps(at)));
                continue;
            }
            if self.spelling == Spelling::Events {
                lines.push((transaction.invoked, self.event(transaction, "invoke")));
            }
            let kind = match transaction.outcome {
                Outcome::Committed => "ok",
                Outcome::Aborted => "fail",
                Outcome::Unknown => "info",
            };
            let is_later = |other: &Transaction| {
                other.process == transaction.process && other.invoked > transaction.invoked
            };
            // The last transaction of a process may have no completion.
            let is_open = self.spelling == Spelling::Events
                && transaction.outcome == Outcome::Unknown
                && transaction.invoked.is_multiple_of(2)
                && !self.transactions.iter().any(is_later);
            if !is_open {
                lines.push((transaction.completed, self.event(transaction, kind)));
            }
        }
        lines.sort_unstable();
        lines.into_iter().map(|(_, line)| line).collect()
    }

    /// Formats an event as a line of JSON. All have the same time, so that the lines order them.
    fn event(&self, transaction: &Transaction, kind: &str) -> String {
        let are_lists = self.objects == Objects::Lists;
        let write = if are_lists { "append" } else { "w" };
        let steps = transaction.steps.iter().map(|step| match step {
            Step::Write(key, value) => format!("[\"{write}\",{key},{value}]"),
            Step::Read(key, content) => match content.last() {
                _ if kind != "ok" => format!("[\"r\",{key},null]"),
                Some(_) if are_lists => format!("[\"r\",{key},{content:?}]"),
                Some(value) => format!("[\"r\",{key},{value}]"),
                None if are_lists && transaction.invoked.is_multiple_of(2) => {
                    format!("[\"r\",{key},[]]")
                }
                None => format!("[\"r\",{key},null]"),
            },
        });
        let steps = steps.collect::<Vec<String>>().join(",").replace(", ", ",");
        let (process, time) = (transaction.process, 7);
        let event = format!("\"process\":{process},\"type\":\"{kind}\",\"f\":\"txn\"");
        format!("{{\"time\":{time},{event},\"value\":[{steps}]}}\n")
    }

    /// Whether a database of this level could have returned these results. `None` if the definition
    /// leaves this open.
    pub(crate) fn is_possible(&self, level: Level) -> Option<bool> {
        use Level::{ReadCommitted, ReadUncommitted, RepeatableRead};
        let are_lists = self.objects == Objects::Lists;
        match level {
            ReadUncommitted | ReadCommitted if !are_lists => Some(self.has_order_of_commits(level)),
            ReadUncommitted | ReadCommitted | RepeatableRead if self.contradicts_itself() => None,
            ReadUncommitted | ReadCommitted | RepeatableRead if are_lists => {
                self.has_order_of_versions(level)
            }
            // Without a cycle of any dependencies, there is a serial order.
            RepeatableRead => Some(self.has_schedule(Level::Serializable)),
            _ if level.is_weak() => Some(self.has_order_of_commits(level)),
            _ => Some(self.has_schedule(level)),
        }
    }
}

impl Transaction {
    /// Formats the steps in the text format of sessions.
    fn session_steps(&self, number: usize) -> String {
        let number = if self.outcome == Outcome::Aborted { -1 } else { number as i32 };
        let step = |step: &Step| match step {
            Step::Write(key, value) => format!("w({key},{value},{},{number})\n", self.process),
            Step::Read(key, content) => {
                let value = content.last().unwrap_or(&0);
                format!("r({key},{value},{},{number})\n", self.process)
            }
        };
        self.steps.iter().map(step).collect()
    }
}

//! Guesses the value that each mismatch found, from a schedule that ignores the mismatches. A guess decides no
//! verdict, only how long the search takes.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use hashbrown::HashMap;

use super::mismatch;
use crate::history::Value;
use crate::history::transactions::{Access, Key, Step, Transactions};
use crate::transactions::{Level, Moment};

/// Returns a value for each mismatch that needs no other order of writes than that of `schedule`, if there is
/// one. `fits`: whether a mismatch may have found a value.
pub(super) fn values(
    transactions: &Transactions,
    level: Level,
    schedule: &[Moment],
    fits: &impl Fn(u32, Value) -> bool,
) -> BTreeMap<u32, Option<Value>> {
    let commits = schedule.iter().filter(|moment| matches!(moment, Moment::End(_)));
    let order = Order::new(transactions, commits.map(|moment| moment.transaction()).collect());
    let mut current = if level.is_weak() { HashMap::new() } else { order.execute(fits) };
    let guess = |at: u32| {
        let (key, _) = mismatch(transactions, at)?;
        let value =
            if level.is_weak() { Some(order.latest_known(at, key)) } else { current.remove(&at) };
        Some((at, value.filter(|&value| fits(at, value))))
    };
    (0..transactions.all.len() as u32).filter_map(guess).collect()
}

/// How unlikely it is that the mismatch `at` found `value`. Most found the value that replaced the expected one.
/// A key was missing at the start of the history.
pub(super) fn distance(transactions: &Transactions, at: u32, value: Value) -> u64 {
    /// The weight of a value that is in the wrong order in real time. The levels allow that.
    const UNTIMELY: u64 = 8;
    let (key, expected) = mismatch(transactions, at).expect("only these get choices");
    let writer = |value| transactions.write(key, value).map_or(0, |write| write.transaction);
    let found = writer(value);
    let expected = writer(expected);

    let precedes = |one: u32, other: u32| {
        transactions.all[one as usize].complete < transactions.all[other as usize].invoke
    };
    let is_untimely = precedes(at, found) || precedes(found, expected);
    u64::from(found.abs_diff(expected)) * if is_untimely { UNTIMELY } else { 1 }
}

/// The transactions whose writes `reader` has read.
pub(super) fn sources(transactions: &Transactions, reader: u32) -> impl Iterator<Item = u32> {
    transactions.steps_of(reader).iter().filter_map(|step| match step.access {
        Access::Read(value) => transactions.write(step.key, value).map(|write| write.transaction),
        _ => None,
    })
}

/// The transactions that took effect, in the order of a schedule.
struct Order<'a> {
    transactions: &'a Transactions,
    order: Vec<u32>,
    /// For each transaction, its index in `order`.
    places: Vec<usize>,
    /// For each transaction, its neighbours in its process.
    previous: Vec<Option<u32>>,
    next: Vec<Option<u32>>,
}

impl Order<'_> {
    fn new(transactions: &Transactions, order: Vec<u32>) -> Order<'_> {
        let count = transactions.all.len();
        let mut places = vec![0; count];
        let mut previous = vec![None; count];
        let mut next = vec![None; count];
        let mut latest = HashMap::new();
        for (at, place) in BTreeMap::from_iter(order.iter().copied().zip(0..)) {
            places[at as usize] = place;
            if let Some(before) = latest.insert(transactions.all[at as usize].process, at) {
                previous[at as usize] = Some(before);
                next[before as usize] = Some(at);
            }
        }
        Order { transactions, order, places, previous, next }
    }

    /// The latest value of `key` among the writes that causally precede `reader`.
    fn latest_known(&self, reader: u32, key: Key) -> Value {
        let mut known = BTreeSet::from([self.places[reader as usize]]);
        while let Some(place) = known.pop_last() {
            let at = self.order[place];
            if let Some(value) = self.written(at, key) {
                return value;
            }
            let causes = sources(self.transactions, at).chain(self.previous[at as usize]);
            known.extend(causes.map(|cause| self.places[cause as usize]));
        }
        Value::MISSING
    }

    fn written(&self, at: u32, key: Key) -> Option<Value> {
        self.transactions.steps_of(at).iter().find_map(|step| match step.access {
            Access::Write(value) if step.key == key => Some(value),
            _ => None,
        })
    }

    /// Executes the transactions one at a time, in the order of each process and of the writes of each key. A
    /// mismatch waits for a value that fits. Returns the value of its key when each mismatch was executed.
    fn execute(&self, fits: &impl Fn(u32, Value) -> bool) -> HashMap<u32, Value> {
        let mut registers = vec![Register::default(); self.transactions.keys.len()];
        for &at in &self.order {
            for step in self.transactions.steps_of(at) {
                registers[step.key.0 as usize].expect(at, step);
            }
        }
        let is_mismatch = |at: u32| mismatch(self.transactions, at).is_some();
        // Writes come as late as possible, so that a mismatch can also precede the expected value.
        let entry = |at: u32| {
            let mut steps = self.transactions.steps_of(at).iter();
            (
                steps.any(|step| matches!(step.access, Access::Write(_))),
                self.places[at as usize],
                at,
            )
        };
        let firsts = self.order.iter().copied().filter(|&at| self.previous[at as usize].is_none());
        let mut waiting = BTreeSet::from_iter(firsts.map(entry));

        let mut found = HashMap::new();
        loop {
            let is_ready = |&at: &u32| {
                let steps = self.transactions.steps_of(at);
                let register = &registers[steps[0].key.0 as usize];
                register.allows(at, steps) && (!is_mismatch(at) || fits(at, register.value))
            };
            let all = || waiting.iter().map(|&(.., at)| at);
            let ready = all().find(is_ready);
            let Some(at) = ready.or_else(|| all().find(|&at| is_mismatch(at))) else { break };
            waiting.remove(&entry(at));
            waiting.extend(self.next[at as usize].map(entry));
            for step in self.transactions.steps_of(at) {
                let register = &mut registers[step.key.0 as usize];
                if let Access::ReadOther(_) = step.access {
                    found.insert(at, register.value);
                }
                register.apply(step);
            }
        }
        found
    }
}

/// A key during [`Order::execute`].
#[derive(Clone, Default)]
struct Register {
    value: Value,
    /// The writers that have not been executed yet, in order.
    writers: VecDeque<u32>,
    /// For each value, the number of its reads that have not been executed yet.
    reads: HashMap<Value, usize>,
}

impl Register {
    fn expect(&mut self, at: u32, step: &Step) {
        match step.access {
            Access::Read(value) => *self.reads.entry(value).or_default() += 1,
            Access::Write(_) => self.writers.push_back(at),
            Access::ReadOther(_) | Access::ReadList { .. } => {}
        }
    }

    /// Whether the reads and the write in the `steps` of one operation can be next.
    fn allows(&self, at: u32, steps: &[Step]) -> bool {
        let own_reads = steps.len() - 1;
        steps.iter().all(|step| match step.access {
            Access::Read(value) => value == self.value,
            Access::Write(_) => {
                let reads = self.reads.get(&self.value).copied().unwrap_or(0);
                self.writers.front() == Some(&at) && reads == own_reads
            }
            Access::ReadOther(_) | Access::ReadList { .. } => true,
        })
    }

    fn apply(&mut self, step: &Step) {
        match step.access {
            Access::Read(value) => *self.reads.entry(value).or_default() -= 1,
            Access::Write(value) => {
                self.value = value;
                self.writers.pop_front();
            }
            Access::ReadOther(_) | Access::ReadList { .. } => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{self, Pairing};

    /// The writes of 0 to 39, of which the first is indeterminate, by their distance from a last mismatch.
    fn likeliest_writes(expected: &str) -> Vec<u32> {
        let mut text = String::new();
        let mut call = |process: u32, f: &str, value: &str, end: &str| {
            for kind in [":invoke", end] {
                text += &format!("{{:process {process} :f :{f} :value {value} :type {kind}}}\n");
            }
        };
        for value in 0..40 {
            call(value, "write", &value.to_string(), if value == 0 { ":info" } else { ":ok" });
        }
        call(40, "cas", &format!("[{expected} 99]"), ":fail :error :mismatch");
        let history = history::read(text.as_bytes(), None, &Pairing::default()).expect("EDN");
        let transactions = Transactions::of_registers(&history, true).expect("a register");

        let mut writes = Vec::from_iter(&transactions.writes[0]);
        writes.sort_by_key(|(value, _)| distance(&transactions, 40, **value));
        writes.iter().map(|(_, write)| write.transaction).collect()
    }

    #[test]
    fn recent_write_is_likelier_than_an_old_indeterminate_one() {
        assert_eq!(likeliest_writes("38")[..4], [38, 39, 37, 36]);
    }

    #[test]
    fn first_writes_have_replaced_a_missing_key() {
        assert_eq!(likeliest_writes("nil")[..3], [0, 1, 2]);
    }
}

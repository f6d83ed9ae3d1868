//! The specification of a key with appends.
//!
//! Such a key can have many values, but only those that are a prefix of an observed value matter:
//! the others explain no later observation, whatever is appended to them. So a state is a *prefix
//! of observed values*. It is identified by its length and by the first observed value, in sorted
//! order, that has this prefix. All other values are one state. This keeps the search small if
//! later reads show the order of appends, which is the usual case.

use std::collections::BTreeSet;

use hashbrown::HashMap;

use super::spec::{self, Effect, Spec, State};
use crate::history::{Action, Operation, Rank, Seen, Value, Values};

/// The specification of a key with reads, writes, compare-and-sets and appends.
pub(super) struct Appended<'a> {
    values: &'a Values,
    initial: Value,
    /// All observed values except the missing one, sorted by their bytes.
    sorted: Vec<Value>,
    /// The index of each value in `sorted`.
    places: HashMap<Value, u32>,
    /// A segment tree of maxima: the second half has the last observation of each value in
    /// `sorted`.
    latest: Vec<Rank>,
    /// The prefix of each state, except for `FORGOTTEN` and `MISSING`.
    prefixes: Vec<Prefix>,
    numbers: HashMap<(u32, u32), State>,
    /// The states after appends and writes. Writes are stored as appends to `FORGOTTEN`.
    steps: HashMap<(State, Value), State>,
    /// The last completion of a compare-and-set whose result only shows that the key had another
    /// value.
    not_old: Rank,
}

/// The common prefix of the observed values from `begin` to `end`.
#[derive(Clone, Copy)]
struct Prefix {
    begin: u32,
    end: u32,
    length: u32,
    /// The last observation of a value with this prefix.
    until: Rank,
}

/// All values that are not a prefix of a value that is still observed.
const FORGOTTEN: State = State(0);
const MISSING: State = State(1);

/// Number of bytes at the start of an appended value that are looked up in observed values.
const PATTERN_BYTES: usize = 16;

impl<'a> Appended<'a> {
    pub(super) fn new(values: &'a Values, initial: Value) -> Appended<'a> {
        let nowhere = Prefix { begin: 0, end: 0, length: 0, until: Rank(0) };
        Appended {
            values,
            initial,
            sorted: Vec::new(),
            places: HashMap::new(),
            latest: Vec::new(),
            prefixes: vec![nowhere; 2],
            numbers: HashMap::new(),
            steps: HashMap::new(),
            not_old: Rank(0),
        }
    }

    fn bytes(&self, value: Value) -> &'a [u8] {
        self.values.bytes(value).unwrap_or_default()
    }

    /// The state of a key whose whole value is `value`.
    fn whole(&mut self, value: Value) -> State {
        if value == Value::MISSING {
            return MISSING;
        }
        let all = Prefix { begin: 0, end: self.sorted.len() as u32, length: 0, until: Rank(0) };
        self.extended(FORGOTTEN, all, value)
    }

    /// The state after appending `value` to `prefix`. `state`: the state of `prefix`, by which the
    /// result is cached.
    fn extended(&mut self, state: State, prefix: Prefix, value: Value) -> State {
        if let Some(&known) = self.steps.get(&(state, value)) {
            return known;
        }
        let more = self.bytes(value);
        let Prefix { begin, end, length, .. } = prefix;
        let rest = |&value: &Value| &self.bytes(value)[length as usize..];
        let range = &self.sorted[begin as usize..end as usize];
        let skipped = range.partition_point(|value| rest(value) < more);
        let fitting = range[skipped..].partition_point(|value| rest(value).starts_with(more));
        let (begin, length) = (begin + skipped as u32, length + more.len() as u32);
        let next = match fitting {
            0 => FORGOTTEN,
            fitting => self.number(begin, begin + fitting as u32, length),
        };
        self.steps.insert((state, value), next);
        next
    }

    fn number(&mut self, begin: u32, end: u32, length: u32) -> State {
        if let Some(&known) = self.numbers.get(&(begin, length)) {
            return known;
        }
        let state = State(self.prefixes.len() as u32);
        self.prefixes.push(Prefix { begin, end, length, until: self.latest(begin, end) });
        self.numbers.insert((begin, length), state);
        state
    }

    /// The rank of the latest operation that observed one of the values `sorted[begin..end]`.
    fn latest(&self, begin: u32, end: u32) -> Rank {
        let count = self.sorted.len();
        let (mut begin, mut end) = (begin as usize + count, end as usize + count);
        let mut latest = Rank(0);
        while begin < end {
            if begin % 2 == 1 {
                latest = latest.max(self.latest[begin]);
                begin += 1;
            }
            if end % 2 == 1 {
                end -= 1;
                latest = latest.max(self.latest[end]);
            }
            begin /= 2;
            end /= 2;
        }
        latest
    }

    /// The start of `value`. An observed value that lacks it does not depend on an append of `value`.
    fn pattern(&self, value: Value) -> &'a [u8] {
        let bytes = self.bytes(value);
        &bytes[..bytes.len().min(PATTERN_BYTES)]
    }

    /// For the pattern of each indeterminate append, the last observation of a value that contains
    /// it. Leaves out the empty pattern.
    fn last_occurrences(&self, operations: &[Operation]) -> HashMap<&'a [u8], Rank> {
        let mut last = HashMap::new();
        for operation in operations.iter().filter(|operation| operation.is_indeterminate()) {
            if let Action::Append(value) = operation.action
                && !self.bytes(value).is_empty()
            {
                last.insert(self.pattern(value), Rank(0));
            }
        }
        if last.is_empty() {
            return last;
        }

        let lengths: BTreeSet<usize> = last.keys().map(|pattern| pattern.len()).collect();
        let mut before: &[u8] = &[];
        for (place, &value) in self.sorted.iter().enumerate() {
            // Each prefix is visited once, at the first value that has it.
            let bytes = self.bytes(value);
            for end in common_length(before, bytes) + 1..=bytes.len() {
                for length in lengths.range(..=end) {
                    let Some(until) = last.get_mut(&bytes[end - length..end]) else { continue };
                    let has_prefix = |&other: &Value| self.bytes(other).starts_with(&bytes[..end]);
                    let count = self.sorted[place..].partition_point(has_prefix);
                    *until = self.latest(place as u32, (place + count) as u32).max(*until);
                }
            }
            before = bytes;
        }
        last
    }

    /// The result of [`Spec::prepare`]. `last`: the last observation of any value.
    fn last_effects(&mut self, operations: &[Operation], last: Rank) -> Vec<Rank> {
        let occurrences = self.last_occurrences(operations);
        let until = |operation: &Operation| {
            let observed = match operation.action {
                _ if !operation.is_indeterminate() => last,
                Action::Append(value) => *occurrences.get(self.pattern(value)).unwrap_or(&last),
                Action::Write(new) | Action::Cas { new, .. } if new != Value::MISSING => {
                    let state = self.whole(new);
                    self.prefixes[state.0 as usize].until
                }
                _ => last,
            };
            observed.max(self.not_old)
        };
        operations.iter().map(until).collect()
    }

    fn is(&self, state: State, value: Value) -> bool {
        if value == Value::MISSING || state == MISSING {
            return value == Value::MISSING && state == MISSING;
        }
        let Some(&place) = self.places.get(&value) else { return false };
        let prefix = &self.prefixes[state.0 as usize];
        // A value sorts before the values that it is a prefix of.
        let has_its_length = prefix.length as usize == self.bytes(value).len();
        state != FORGOTTEN && prefix.begin == place && has_its_length
    }
}

/// The length of the longest common prefix.
fn common_length(before: &[u8], bytes: &[u8]) -> usize {
    // This is the usual case, and much faster than a comparison of single bytes.
    if bytes.starts_with(before) {
        return before.len();
    }
    before.iter().zip(bytes).take_while(|(one, other)| one == other).count()
}

impl Spec for Appended<'_> {
    type Action = Action;

    fn initial(&mut self) -> State {
        self.whole(self.initial)
    }

    fn step(&mut self, state: State, action: &Action) -> Option<State> {
        match *action {
            Action::Read(value) => self.is(state, value).then_some(state),
            Action::Write(value) => Some(self.whole(value)),
            Action::Append(value) if state == MISSING => {
                let all = Prefix { end: self.sorted.len() as u32, ..self.prefixes[0] };
                Some(self.extended(MISSING, all, value))
            }
            Action::Append(_) if state == FORGOTTEN => Some(FORGOTTEN),
            Action::Append(value) => {
                Some(self.extended(state, self.prefixes[state.0 as usize], value))
            }
            Action::Cas { old, new, seen } => match seen {
                Seen::Matched => self.is(state, old).then(|| self.whole(new)),
                Seen::Current(value) => (value != old && self.is(state, value)).then_some(state),
                Seen::NotOld => (!self.is(state, old)).then_some(state),
            },
        }
    }

    fn effect(&self, action: &Action) -> Effect {
        spec::effect(action)
    }

    fn prepare(&mut self, operations: &[Operation]) -> Vec<Rank> {
        let mut observed: Vec<(Value, Rank)> = operations
            .iter()
            .filter_map(|operation| {
                let value = match operation.action {
                    Action::Cas { old, seen: Seen::NotOld, .. } => Some(old),
                    action => spec::observed(&action),
                };
                value.map(|value| (value, operation.complete))
            })
            .collect();
        let not_old = |op: &&Operation| matches!(op.action, Action::Cas { seen: Seen::NotOld, .. });
        let not_old = operations.iter().filter(not_old).map(|op| op.complete);
        self.not_old = not_old.max().unwrap_or(Rank(0));
        let last = observed.iter().map(|&(_, at)| at).max().unwrap_or(Rank(0));
        observed.retain(|&(value, _)| value != Value::MISSING);
        // Keep only the latest observation of each value.
        observed.sort_unstable_by(|a, b| b.cmp(a));
        observed.dedup_by_key(|&mut (value, _)| value);
        observed.sort_unstable_by_key(|&(value, _)| self.bytes(value));
        self.sorted = observed.iter().map(|&(value, _)| value).collect();
        self.places = self.sorted.iter().copied().zip(0..).collect();
        let count = observed.len();
        self.latest = vec![Rank(0); count];
        self.latest.extend(observed.iter().map(|&(_, at)| at));
        for index in (1..count).rev() {
            self.latest[index] = self.latest[2 * index].max(self.latest[2 * index + 1]);
        }
        self.last_effects(operations, last)
    }

    fn canonical(&self, state: State, now: Rank) -> State {
        match state {
            FORGOTTEN | MISSING => state,
            _ if self.prefixes[state.0 as usize].until >= now => state,
            _ => FORGOTTEN,
        }
    }

    fn is_noticeable(&self, state: State, now: Rank) -> bool {
        state != FORGOTTEN || self.not_old >= now
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn indeterminate_change_matters_until_its_last_observation() {
        let mut values = Values::new();
        let [a, b, c, ab, abd, d] =
            ["a", "b", "c", "ab", "abd", "d"].map(|text| values.intern(text.as_bytes()));
        let lost = [Action::Write(a), Action::Append(b), Action::Append(c), Action::Write(b)];
        let actions = lost.into_iter().chain([ab, abd, d].map(Action::Read));
        let operations = actions.zip((0..).step_by(10)).map(|(action, rank)| {
            let complete = if lost.contains(&action) { Rank::NEVER } else { Rank(rank + 1) };
            Operation { process: rank.into(), invoke: Rank(rank), complete, action }
        });
        let operations: Vec<Operation> = operations.collect();
        let until = Appended::new(&values, Value::MISSING).prepare(&operations);
        assert_eq!(until[..4], [51, 51, 0, 0].map(Rank));
    }
}

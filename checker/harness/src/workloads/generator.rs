//! Draws the operations of clients from a seed.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use super::deletes::Deletes;
use super::lock::LOCK;
use super::maelstrom::{Numbers, Shape};
use super::phases::{Phase, Phases};
use super::probes::{PROBE_KEYS, PROBE_LOCKS};
use super::rotation::Rotation;
use super::{Operation, Workload};
use crate::lock::lock;
use crate::service::{Function, Probe};

/// The latest two values of each key that any client saw. Compare-and-sets expect one of them: they
/// mostly succeed with the latest value, and mostly fail with the one before. Both cases need
/// tests. If each client knew only the values that it saw itself, these would nearly always be
/// outdated.
pub struct SeenValues {
    values: Mutex<Vec<[Option<String>; 2]>>,
    rotation: Mutex<Rotation>,
    cursors: Mutex<Cursors>,
    numbers: Mutex<Numbers>,
    started: Instant,
    /// See [`ROUND`].
    round: Duration,
}

/// The revision at which each watcher continues, by its key and its number.
type Cursors = BTreeMap<(usize, u64), u64>;

/// After this time, all clients move on to new lists and sets. Otherwise, reads would take ever
/// longer, and the history would grow with the square of its duration.
const ROUND: Duration = Duration::from_secs(10);

impl SeenValues {
    /// Creates a table for the given number of keys, which have no values yet.
    pub fn new(keys: usize) -> SeenValues {
        let (values, rotation) =
            (Mutex::new(vec![[None, None]; keys]), Mutex::new(Rotation::new(keys)));
        let numbers = Mutex::new(Numbers::new(keys, Shape::default()));
        SeenValues {
            values,
            rotation,
            cursors: Mutex::default(),
            numbers,
            started: Instant::now(),
            round: ROUND,
        }
    }

    /// Returns the same table for workloads of Maelstrom with these limits.
    pub fn shaped(self, shape: Shape) -> SeenValues {
        lock(&self.numbers).shape = shape;
        self
    }

    /// Returns the same table, with clients that keep their lists and sets for this long.
    pub fn with_rounds_of_at_least(self, round: Duration) -> SeenValues {
        SeenValues { round: round.max(ROUND), ..self }
    }

    /// The keys and values of the workloads of Maelstrom.
    pub(super) fn numbers(&self) -> MutexGuard<'_, Numbers> {
        lock(&self.numbers)
    }

    /// Notes that a client read or wrote `value`. `None`: it found no value. Ignores a key that the clients do not share.
    pub fn record(&self, key: usize, value: Option<String>) {
        if let Some([last, before]) = lock(&self.values).get_mut(key)
            && *last != value
        {
            *before = std::mem::replace(last, value);
        }
    }

    /// The latest value of `key`, and the one before.
    pub(super) fn of(&self, key: usize) -> [Option<String>; 2] {
        lock(&self.values)[key].clone()
    }

    /// The keys of transactions on registers.
    pub(super) fn rotation(&self) -> MutexGuard<'_, Rotation> {
        lock(&self.rotation)
    }

    /// The positions of the watchers.
    pub(super) fn cursors(&self) -> MutexGuard<'_, Cursors> {
        lock(&self.cursors)
    }

    /// Number of times that the clients have moved on to new lists and sets.
    pub(super) fn round(&self) -> usize {
        (self.started.elapsed().as_secs() / self.round.as_secs()) as usize
    }
}

/// Draws the operations of one client from a seed. The expected value of a compare-and-set also
/// depends on the values seen so far, and the keys of lists and sets on the time.
#[derive(Clone)]
pub struct Generator {
    workload: &'static Workload,
    draws: Draws,
    /// The phases of the load, and the start of the run; `None` if the load does not vary.
    phases: Option<(Phases, Instant)>,
    /// The times that decide the phases of the next operations, in nanoseconds since the start.
    starts: std::vec::IntoIter<u64>,
    /// Present if the client also deletes keys.
    deletes: Option<Deletes>,
    only_writes: bool,
}

/// A workload that draws no write in this many tries has none.
const WRITE_DRAWS_MAX: u32 = 32;

/// The state from which a [`Workload`] draws the operations of one client.
#[derive(Clone)]
pub(super) struct Draws {
    pub(super) random: fastrand::Rng,
    client: usize,
    pub(super) keys: usize,
    /// The phase of the load, which narrows the keys.
    phase: Option<Phase>,
    /// Whether the client stays at one node. In most workloads, it then only reads.
    pub(super) is_pinned: bool,
    /// Whether writes take the place of compare-and-sets.
    pub(super) lacks_cas: bool,
    /// Whether a client that may write seldom reads.
    pub(super) prefers_writes: bool,
    /// Number of values written so far.
    pub(super) count: u64,
}

impl Generator {
    /// Creates the generator for the client with the number `client`. `keys`: the number of keys in
    /// use at a time.
    pub fn of(
        workload: &'static Workload,
        seed: u64,
        client: usize,
        keys: usize,
        is_pinned: bool,
    ) -> Generator {
        // Mixed, so that the next seed does not give the next client the same operations.
        let mut of_seed = fastrand::Rng::with_seed(seed);
        let seed = of_seed.u64(..) ^ (client as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let random = fastrand::Rng::with_seed(seed);
        let draws = Draws {
            random,
            client,
            keys,
            phase: None,
            is_pinned,
            lacks_cas: false,
            prefers_writes: false,
            count: 0,
        };
        Generator {
            workload,
            draws,
            only_writes: false,
            phases: None,
            starts: Vec::new().into_iter(),
            deletes: None,
        }
    }

    /// Returns the same generator for a load with these phases, which began at `started`. `starts`:
    /// the recorded times of the first operations, which keep their phases even if they are late.
    pub fn in_phases(self, phases: &Phases, started: Instant, starts: &[u64]) -> Generator {
        let starts = Vec::from(starts).into_iter();
        Generator { phases: Some((phases.clone(), started)), starts, ..self }
    }

    /// Returns the same generator of the workload `register`, with deletes between its operations.
    pub fn with_deletes(mut self) -> Generator {
        if !self.draws.is_pinned {
            self.deletes = Deletes::of_client(self.draws.client);
        }
        self
    }

    /// Returns the same generator with few reads, unless its client is pinned.
    pub fn preferring_writes(mut self) -> Generator {
        self.draws.prefers_writes = true;
        self
    }

    /// Returns the same generator with only plain writes, as far as its workload has them.
    pub fn with_only_writes(self) -> Generator {
        Generator { only_writes: true, deletes: None, ..self.without_cas() }
    }

    /// The key that clients use at a place.
    pub(crate) fn key_in_use(&self, place: usize, seen_values: &SeenValues) -> usize {
        self.workload.key_in_use(place, self.draws.keys, seen_values)
    }

    /// Returns the operations of a probe. Each needs the success of the one before. `client`: the position of its client
    /// among those that send probes. Panics at a function that the workload lacks.
    pub(crate) fn probe(
        &mut self,
        probe: Probe,
        client: usize,
        seen_values: &SeenValues,
    ) -> Vec<Operation> {
        let workload = self.workload;
        let own_key = PROBE_KEYS + client;
        let operations = match (probe.function, probe.key) {
            (Function::Reads, key) => {
                let read = workload.plain_read().expect("only plain reads are probed");
                vec![read(key.unwrap_or(0))]
            }
            (Function::Writes, Some(key)) => vec![self.plain_write(key, seen_values)],
            (Function::Writes, None) if *workload == LOCK => {
                self.draws.count += 1;
                vec![LOCK.call("acquire", PROBE_KEYS + self.draws.count as usize % PROBE_LOCKS, ())]
            }
            (Function::Writes, None) => vec![self.draw(seen_values)],
            (Function::Cas, _) => {
                let write = self.plain_write(own_key, seen_values);
                let new = self.plain_write(own_key, seen_values).argument;
                let cas = workload.call("cas", own_key, vec![write.argument.clone(), new]);
                vec![write, cas]
            }
            (function @ (Function::Dequeues | Function::Deletes), _) => {
                let write = self.plain_write(own_key, seen_values);
                vec![write, workload.call(function.noun(), own_key, ())]
            }
        };
        operations.into_iter().map(|operation| Operation { is_probe: true, ..operation }).collect()
    }

    fn plain_write(&mut self, key: usize, seen_values: &SeenValues) -> Operation {
        let keys = self.workload.hooks.probed_keys.expect("its keys are probed one by one");
        (keys.write)(self.workload, key, &mut self.draws, seen_values)
    }

    /// Returns the next operation. Each written value is unique among all clients.
    pub fn draw(&mut self, seen_values: &SeenValues) -> Operation {
        if let Some((phases, started)) = &self.phases {
            let recorded = self.starts.next().map(Duration::from_nanos);
            self.draws.phase = phases.at(recorded.unwrap_or_else(|| started.elapsed()));
        }
        // Races need all operations of a contended phase.
        let is_contended =
            self.draws.phase.is_some_and(|phase| phase.is_contended(self.draws.keys));
        if let Some(deletes) = &mut self.deletes
            && let Some(operation) = deletes.draw(is_contended)
        {
            return operation;
        }
        self.draw_of_workload(self.only_writes, seen_values)
    }

    /// Returns an operation that changes a key, if the workload has one.
    pub(crate) fn draw_write(&mut self, seen_values: &SeenValues) -> Operation {
        self.draw_of_workload(true, seen_values)
    }

    /// Whether its client stays at one node, and mostly reads.
    pub(crate) fn is_pinned(&self) -> bool {
        self.draws.is_pinned
    }

    fn draw_of_workload(&mut self, must_write: bool, seen_values: &SeenValues) -> Operation {
        let mut operation = (self.workload.next)(&mut self.draws, seen_values);
        let mut draws_left = if must_write { WRITE_DRAWS_MAX } else { 0 };
        while draws_left > 0 && operation.written_keys().is_empty() {
            operation = (self.workload.next)(&mut self.draws, seen_values);
            draws_left -= 1;
        }
        operation
    }
}

impl Generator {
    /// Returns the same generator with writes instead of compare-and-sets, for systems that have
    /// none.
    pub fn without_cas(mut self) -> Generator {
        self.draws.lacks_cas = true;
        self
    }
}

impl Draws {
    /// Draws one of the first keys.
    pub(super) fn key(&mut self) -> usize {
        let key = self.random.usize(..self.keys);
        self.phase.map_or(key, |phase| phase.key(key, self.keys))
    }

    /// Draws one of the keys of a round; see [`SeenValues::round`].
    pub(super) fn key_of_round(&mut self, round: usize) -> usize {
        round * self.keys + self.key()
    }

    /// Draws an element to add to a list or set. `None`: the client reads it instead.
    pub(super) fn element(&mut self) -> Option<String> {
        let is_write = !self.is_pinned && (self.random.bool() || self.replaces_read());
        is_write.then(|| self.new_value())
    }

    /// Draws whether a write takes the place of a read that was drawn.
    pub(super) fn replaces_read(&mut self) -> bool {
        self.prefers_writes && self.random.u8(..4) > 0
    }

    /// Returns a value that is unique among all clients.
    pub(super) fn new_value(&mut self) -> String {
        self.count += 1;
        format!("{}.{}", self.client, self.count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workloads::register::{REGISTER, swap};
    use crate::workloads::{set::SET, transactions::APPEND};
    use std::collections::{BTreeMap, BTreeSet};

    fn drawn(seed: u64, client: usize) -> Vec<Operation> {
        let (mut generator, seen_values) =
            (Generator::of(&REGISTER, seed, client, 5, false), SeenValues::new(5));
        (0..1_000).map(|_| generator.draw(&seen_values)).collect()
    }

    #[test]
    fn operations_depend_on_the_seed_and_the_client() {
        let calls = |seed, client| -> Vec<(&str, usize)> {
            drawn(seed, client).iter().map(|it| (it.function.name, it.key)).collect()
        };
        assert_eq!(calls(7, 0), calls(7, 0));
        assert_ne!(calls(7, 0), calls(8, 0));
        assert_ne!(calls(7, 0), calls(7, 1));
    }

    #[test]
    fn written_values_are_unique_and_all_functions_and_keys_occur() {
        let all: Vec<Operation> = (0..4).flat_map(|client| drawn(7, client)).collect();
        let written = all.iter().filter_map(|it| it.argument.as_str().or(it.argument[1].as_str()));
        assert_eq!(BTreeSet::from_iter(written.clone()).len(), written.count());
        let calls = BTreeSet::from_iter(all.iter().map(|it| (it.function.name, it.key)));
        assert_eq!(calls.len(), 3 * 5);
    }

    #[test]
    fn cas_expects_the_latest_value_more_often_than_the_one_before() {
        let mut generator = Generator::of(&REGISTER, 7, 0, 1, false);
        let seen_values = SeenValues::new(1);
        for value in ["a", "b", "b"] {
            seen_values.record(0, Some(value.to_string()));
        }
        let mut expected: BTreeMap<Option<String>, u32> = BTreeMap::new();
        for _ in 0..1_000 {
            let operation = generator.draw(&seen_values);
            if operation.function.name == "cas" {
                *expected.entry(swap(&operation).0.map(String::from)).or_default() += 1;
            }
        }
        let [a, b] = ["a", "b"].map(|value| expected[&Some(value.to_string())]);
        assert_eq!(expected.len(), 2);
        assert!(a > 20 && b > 2 * a, "{expected:?}");
    }

    #[test]
    fn lists_and_sets_are_replaced_before_they_are_long() {
        let mut seen_values = SeenValues::new(5);
        for round in 0..2 {
            for workload in [&APPEND, &SET] {
                let [writer, reader] = [false, true].map(|is_pinned| {
                    let mut generator = Generator::of(workload, 7, 0, 5, is_pinned);
                    (0..300).map(|_| generator.draw(&seen_values)).collect::<Vec<Operation>>()
                });
                assert!(reader.iter().all(|operation| operation.written_keys().is_empty()));
                let written = writer.iter().flat_map(Operation::written_keys);
                assert_eq!(written.collect::<BTreeSet<_>>(), (round * 5..round * 5 + 5).collect());
            }
            seen_values.started -= ROUND;
        }
    }

    #[test]
    fn contended_phase_has_few_keys() {
        let phases = Phases::draw(7, 200, 2_000, 10);
        let is_contended = |time: &Duration| phases.at(*time).is_some_and(|at| at.rate() == 2_000);
        let time =
            (0..).map(Duration::from_secs).find(is_contended).expect("there is such a phase");
        let generator = Generator::of(&REGISTER, 7, 0, 10, false);
        let starts = [time.as_nanos() as u64; 100];
        let mut generator = generator.in_phases(&phases, Instant::now(), &starts);
        let keys: BTreeSet<usize> =
            (0..100).map(|_| generator.draw(&SeenValues::new(10)).key).collect();
        assert!(matches!(keys.len(), 2 | 3), "{keys:?}");
    }
}

//! Random linearizable histories, and random errors in them, for tests and benchmarks.
#![allow(dead_code, reason = "each test uses only a part")]

use fastrand::Rng;
use quorate_consistency::history::{Action, KeyHistory, Operation, Rank, Seen, Value, Values};

/// Parameters of a random history.
#[derive(Clone, Debug)]
pub(crate) struct Shape {
    pub operations: usize,
    pub clients: usize,
    /// Indeterminate operations per thousand.
    pub indeterminate_permille: u32,
    /// Number of different values; 0: each value is unique.
    pub values: u32,
    /// Percentage of operations of each kind; the others are writes.
    pub reads_percent: u32,
    pub cas_percent: u32,
    pub deletes_percent: u32,
    pub appends_percent: u32,
    /// Whether failed compare-and-sets have the result [`Seen::NotOld`].
    pub not_old: bool,
    /// Whether operations take long, so that nearly all clients are always busy.
    pub crowded: bool,
}

impl Shape {
    /// Reads, writes and compare-and-sets.
    pub(crate) fn register(operations: usize, clients: usize) -> Shape {
        Shape {
            operations,
            clients,
            indeterminate_permille: 0,
            values: 0,
            reads_percent: 50,
            cas_percent: 20,
            deletes_percent: 0,
            appends_percent: 0,
            not_old: false,
            crowded: true,
        }
    }
}

/// Returns and prints the seed of a run: `SEED`, or `default`.
pub(crate) fn seed(default: u64) -> u64 {
    let seed = std::env::var("SEED").map_or(default, |seed| seed.parse().expect("SEED: a number"));
    println!("SEED={seed}");
    seed
}

/// The number of histories that a test draws: `HISTORIES`, or `thorough` if `THOROUGH` is set, as in
/// `slow.sh`, or else a quarter of that, for quick results after an edit.
pub(crate) fn count(thorough: u64) -> u64 {
    let default = if std::env::var_os("THOROUGH").is_some() { thorough } else { thorough / 4 };
    std::env::var("HISTORIES").map_or(default, |count| count.parse().expect("HISTORIES: a number"))
}

/// Calls `check` with one seed after another, from [`seed`] on. It returns whether the history of that
/// seed is valid, or `None` to skip it. After [`count`] seeds, continues until each verdict has more than a
/// twentieth of that number, because a sample of fixed size has too few by chance.
pub(crate) fn with_both_verdicts(thorough: u64, mut check: impl FnMut(u64) -> Option<bool>) {
    let (first, count, mut counts) = (seed(7), count(thorough), [0; 2]);
    for round in 0..3 * count.max(100) {
        if let Some(is_valid) = check(first.wrapping_add(round)) {
            counts[usize::from(is_valid)] += 1;
        }
        if round + 1 >= count && counts.iter().all(|kind| *kind > count / 20) {
            return println!("{} invalid, {} valid", counts[0], counts[1]);
        }
    }
    panic!("too few of a kind: {} invalid, {} valid", counts[0], counts[1]);
}

/// A map with one key.
struct Server<'a> {
    state: Value,
    values: &'a mut Values,
}

impl Server<'_> {
    /// Executes `action` and sets its result.
    fn perform(&mut self, action: &mut Action, not_old: bool) {
        match action {
            Action::Read(value) => *value = self.state,
            Action::Write(value) => self.state = *value,
            Action::Append(value) => {
                let bytes = |value| self.values.bytes(value).unwrap_or_default();
                let built = [bytes(self.state), bytes(*value)].concat();
                self.state = self.values.intern(&built);
            }
            Action::Cas { old, new, seen } if *old == self.state => {
                *seen = Seen::Matched;
                self.state = *new;
            }
            Action::Cas { seen, .. } if not_old => *seen = Seen::NotOld,
            Action::Cas { seen, .. } => *seen = Seen::Current(self.state),
        }
    }
}

/// An operation under way.
struct Pending {
    index: usize,
    client: usize,
    has_happened: bool,
}

/// A linearizable history of a key with this initial value.
pub(crate) fn legal(
    shape: &Shape,
    initial: Value,
    values: &mut Values,
    random: &mut Rng,
) -> KeyHistory {
    let mut operations: Vec<Operation> = Vec::with_capacity(shape.operations);
    let mut server = Server { state: initial, values };
    let mut idle: Vec<usize> = (0..shape.clients).collect();
    let mut process: Vec<u64> = (0..shape.clients as u64).collect();
    let mut open: Vec<Pending> = Vec::new();
    // Indeterminate operations that may still take effect.
    let mut delayed: Vec<Action> = Vec::new();
    let mut rank = 0;
    let mut next_rank = || {
        rank += 1;
        Rank(rank - 1)
    };
    loop {
        if !delayed.is_empty() && random.u32(..100) < 10 {
            let index = random.usize(..delayed.len());
            server.perform(&mut delayed.swap_remove(index), shape.not_old);
        }
        let may_invoke = !idle.is_empty() && operations.len() < shape.operations;
        let wants_to = if shape.crowded { 85 } else { 35 };
        if may_invoke && (open.is_empty() || random.u32(..100) < wants_to) {
            let client = idle.swap_remove(random.usize(..idle.len()));
            let action = draw(shape, operations.len(), &mut server, random);
            let (invoke, complete) = (next_rank(), Rank::NEVER);
            open.push(Pending { index: operations.len(), client, has_happened: false });
            operations.push(Operation { process: process[client], invoke, complete, action });
            continue;
        }
        if open.is_empty() {
            break;
        }
        let at = random.usize(..open.len());
        let pending = &mut open[at];
        let operation = &mut operations[pending.index];
        if random.u32(..1000) < shape.indeterminate_permille {
            if !pending.has_happened {
                delayed.push(operation.action);
            }
            if let Action::Cas { seen, .. } = &mut operation.action {
                *seen = Seen::Matched;
            }
            process[pending.client] += shape.clients as u64;
        } else if pending.has_happened {
            operation.complete = next_rank();
        } else {
            server.perform(&mut operation.action, shape.not_old);
            pending.has_happened = true;
            continue;
        }
        idle.push(open.swap_remove(at).client);
    }
    operations.retain(|op| !op.is_indeterminate() || !matches!(op.action, Action::Read(_)));
    KeyHistory { key: None, operations, aborted: Vec::new() }
}

fn draw(shape: &Shape, number: usize, server: &mut Server<'_>, random: &mut Rng) -> Action {
    let mut new = || {
        let name = if shape.values == 0 { number as u32 } else { random.u32(..shape.values) };
        server.values.intern(format!("v{name}.").as_bytes())
    };
    let value = new();
    let mut percent = random.u32(..100);
    let mut is_next = |share: u32| {
        let is_it = percent < share;
        percent = percent.wrapping_sub(share);
        is_it
    };
    if is_next(shape.reads_percent) {
        Action::Read(Value::MISSING)
    } else if is_next(shape.deletes_percent) {
        Action::Write(Value::MISSING)
    } else if is_next(shape.appends_percent) {
        Action::Append(value)
    } else if is_next(shape.cas_percent) {
        // Mostly the current value, because an old unique value would never match.
        let old = if random.u32(..100) < 80 { server.state } else { value };
        Action::Cas { old, new: value, seen: Seen::Matched }
    } else {
        Action::Write(value)
    }
}

/// Changes the result of an observer. Returns the index of the operation, if there is an observer.
pub(crate) fn corrupt(history: &mut KeyHistory, random: &mut Rng) -> Option<usize> {
    let saw = |op: &Operation| match op.action {
        Action::Read(_) | Action::Cas { .. } => !op.is_indeterminate(),
        Action::Write(_) | Action::Append(_) => false,
    };
    let observers: Vec<usize> =
        (0..history.operations.len()).filter(|&index| saw(&history.operations[index])).collect();
    let index = *random.choice(&observers)?;
    // The result becomes a value that another operation read or wrote.
    let other = random.choice(&history.operations).expect("there is an observer").action;
    let value = match other {
        Action::Read(value) | Action::Write(value) => value,
        Action::Cas { new, .. } => new,
        Action::Append(_) => Value::MISSING,
    };
    match &mut history.operations[index].action {
        Action::Read(seen) => *seen = value,
        Action::Cas { seen, .. } => {
            *seen = match (random.u32(..4), *seen) {
                (0, Seen::Matched) => Seen::NotOld,
                (0, _) => Seen::Matched,
                _ => Seen::Current(value),
            }
        }
        Action::Write(_) | Action::Append(_) => unreachable!("they are not observers"),
    }
    Some(index)
}

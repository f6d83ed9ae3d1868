//! Orders the events of a history by their times, if these contradict the order of the lines.
//!
//! Events are paired as they arrive, and get new ranks at the end, so that the input may be a pipe.
//!
//! A file is refused if the timestamps of a single client decrease. It is also refused if the
//! timestamps contradict the order of the lines while some events have no timestamp.
//!
//! Under `--clock-skew`, two close operations of one client may count as concurrent, too. The
//! verdict line counts these cases. They can hide a violation, but never cause a false one.

use std::collections::{BTreeMap, VecDeque};

use hashbrown::HashMap;

use super::event::Kind;
use super::time::{SECOND_NS, Skew, Time, WHOLE};
use super::{Events, History, Rank, ReadError};

/// What a file guarantees about the operations of one client.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Own {
    /// Its events are in the order of the lines.
    #[default]
    Lines,
    /// Each operation is a record. They are in any order, but do not overlap.
    Records,
    /// Each operation is a record, and they may overlap.
    Overlapping,
}

/// What is needed to order the events of a file, besides [`Events`].
#[derive(Default)]
pub(super) struct Order {
    pub own: Own,
    pub skew: Option<Skew>,
    /// Whether integers without a unit are nanoseconds for certain, as in Jepsen.
    pub is_jepsen: bool,
    /// Whether times are in fields for which no unit is usual.
    pub has_other_names: bool,
    /// The client and the type of each event. Empty if the order of the lines counts anyway.
    clients: Vec<u64>,
    kinds: Vec<Kind>,
    /// The fractions of the times of events, and of faults. Each ends after the last that is not 0.
    fractions: [Vec<u64>; 2],
    /// The unit of the first time that is not a plain integer in the field `time`.
    unit_ns: Option<Option<i64>>,
    has_index: bool,
}

/// Maximum number of invocations to look ahead, so that ordering takes the time of a sort.
const AHEAD_MAX: usize = 64;

impl Order {
    /// Adds the next event of a client.
    #[inline]
    pub(super) fn push(&mut self, client: u64, kind: Kind, has_index: bool) {
        self.has_index |= has_index;
        if !self.has_index || self.skew.is_some() {
            self.clients.push(client);
            self.kinds.push(kind);
        }
    }

    /// Keeps the fraction and the unit of `time`. `at`: the number of events or faults before it.
    pub(super) fn refine(&mut self, time: Time, is_fault: bool, at: usize) -> Result<(), String> {
        if !is_fault && *self.unit_ns.get_or_insert(time.unit_ns) != time.unit_ns {
            return Err(String::from("this time has another unit than those before it; use one"));
        }
        if time.fraction != 0 {
            let fractions = &mut self.fractions[usize::from(is_fault)];
            fractions.resize(at, 0);
            fractions.push(time.fraction);
        }
        Ok(())
    }

    /// Gives the events of `history` their final ranks and times. Fails if the times contradict the
    /// order of a client, or contradict the lines and do not suffice to replace them.
    pub(super) fn finish(self, history: &mut History) -> Result<(), ReadError> {
        let unit_ns = self.unit_ns(&history.events);
        let events = &history.events;
        let must_sort = self.own != Own::Lines || self.skew.is_some();
        let mut order = None;
        if must_sort || (!self.has_index && self.goes_back(history)) {
            let times = (0..self.kinds.len()).map(|at| self.time(events, at));
            let times: Vec<Option<i128>> = times.collect();
            // Transactions may be recorded without invocations; then nothing orders them.
            if self.kinds.contains(&Kind::Invoke) {
                order = self.sorted(events, &times, unit_ns)?;
            }
        }
        self.scale(history, unit_ns);
        if let Some(Sorted { order, overlapping, .. }) = order {
            history.counts.times_going_back = 0;
            history.notes.is_ordered_by_time = self.own == Own::Lines;
            history.notes.overlapping = overlapping;
            rerank(history, &order);
        }
        Ok(())
    }

    fn time(&self, events: &Events, at: usize) -> Option<i128> {
        let fraction = self.fractions[0].get(at).copied().unwrap_or(0);
        Some(i128::from(events.time(Rank(at as u32))?) * WHOLE + i128::from(fraction))
    }

    fn goes_back(&self, history: &History) -> bool {
        let times = (0..self.kinds.len()).filter_map(|at| self.time(&history.events, at));
        history.counts.times_going_back > 0 || (!self.fractions[0].is_empty() && !times.is_sorted())
    }

    /// The nanoseconds per unit of the times. `None` if nothing shows the unit.
    fn unit_ns(&self, events: &Events) -> Option<i64> {
        let has_fractions = !self.fractions[0].is_empty();
        if let Some(unit_ns) = self.unit_ns.flatten() {
            return Some(unit_ns);
        }
        let is_usual = !has_fractions && !self.has_other_names;
        if is_usual && (self.has_index || self.is_jepsen) {
            return Some(1);
        }
        let times = || events.times.iter().copied().filter(|time| *time != Events::UNTIMED);
        let (first, last) = times().min().zip(times().max()).unwrap_or_default();
        // Few systems answer within 10 µs, so closer times are hardly nanoseconds.
        let is_sparse = last.abs_diff(first) >= 10_000 * events.times.len() as u64;
        // The years from 2017 to 2039.
        let is_date = |unit_ns: &i64| {
            (1_500_000_000..2_200_000_000).contains(&(first / (SECOND_NS / unit_ns)))
        };
        let since_1970 = [1, 1_000, 1_000_000, SECOND_NS].into_iter().find(is_date);
        match since_1970 {
            Some(1 | 1_000) if !is_usual => since_1970,
            Some(1_000) => None,
            Some(_) if has_fractions || !is_sparse => since_1970,
            _ => (is_usual && is_sparse).then_some(1),
        }
    }

    /// Converts the times to nanoseconds, or, without a unit, to integers with implied decimals.
    fn scale(&self, history: &mut History, unit_ns: Option<i64>) {
        let History { events, faults, .. } = history;
        let timed = || events.times.iter().filter(|time| **time != Events::UNTIMED);
        let fits = |factor: i64| {
            factor == 1 || timed().all(|time| time.saturating_add(1).checked_mul(factor).is_some())
        };
        let unit_ns = unit_ns.filter(|unit_ns| fits(*unit_ns));
        let most = if self.fractions[0].is_empty() { 0 } else { 9 };
        let decimals = (0..=most).rev().find(|decimals| fits(10_i64.pow(*decimals))).unwrap_or(0);
        events.decimals = unit_ns.is_none().then_some(decimals);
        let factor = unit_ns.unwrap_or(10_i64.pow(decimals));
        if factor == 1 {
            return;
        }
        let scale = |time: &mut i64, fraction: Option<&u64>| {
            let part = i128::from(fraction.copied().unwrap_or(0)) * i128::from(factor) / WHOLE;
            *time = time.saturating_mul(factor).saturating_add(part as i64);
        };
        for (at, time) in events.times.iter_mut().enumerate() {
            if *time != Events::UNTIMED {
                scale(time, self.fractions[0].get(at));
            }
        }
        for (at, fault) in faults.iter_mut().enumerate() {
            fault.time.iter_mut().for_each(|time| scale(time, self.fractions[1].get(at)));
        }
    }

    /// Sorts the events by time. `None` if some have no time, and the order of the lines can stay.
    fn sorted(
        &self,
        events: &Events,
        times: &[Option<i128>],
        unit_ns: Option<i64>,
    ) -> Result<Option<Sorted>, ReadError> {
        let mut sequence: Vec<u32> = (0..times.len() as u32).collect();
        if self.own != Own::Lines {
            sequence.as_chunks_mut::<2>().0.sort_by_key(|two| two.map(|at| times[at as usize]));
        }
        let (previous, known) = self.own_order(events, &sequence, times)?;
        let is_needed = |at: &usize| matches!(self.kinds[*at], Kind::Invoke | Kind::Ok);
        if let Some(untimed) = (0..times.len()).filter(is_needed).find(|at| times[*at].is_none()) {
            if self.skew.is_some() {
                let why = "--clock-skew needs times, but this event has none";
                return Err(ReadError::malformed(line(events, untimed), why));
            }
            return self.check_lines(events, times, &known, untimed).map(|()| None);
        }
        let skew = self.skew.map_or(Some(0), |skew| skew.exact(unit_ns)).ok_or_else(|| {
            let why = "the unit of the times is unknown; give --clock-skew as a plain number in \
                       that unit";
            ReadError::malformed(line(events, 0), why)
        })?;
        let times: Vec<i128> = known.iter().map(|time| time.unwrap_or(i128::MIN)).collect();
        sequence.sort_by_key(|&at| times[at as usize]);
        Ok(Some(self.merge(&sequence, &times, &previous, skew)))
    }

    /// Returns for each event the completion that its client awaited before it, if it is an
    /// invocation, and its earliest possible time. Fails if the times of a client go back.
    /// `sequence`: the events, those of each client in its order.
    #[expect(clippy::type_complexity, reason = "two columns of one table")]
    fn own_order(
        &self,
        events: &Events,
        sequence: &[u32],
        times: &[Option<i128>],
    ) -> Result<(Vec<Option<u32>>, Vec<Option<i128>>), ReadError> {
        let (mut previous, mut known) = (vec![None; times.len()], times.to_vec());
        if self.own == Own::Overlapping {
            return Ok((previous, known));
        }
        // For each client, its last definite completion and its last event with a time.
        let mut latest: HashMap<u64, (Option<u32>, Option<usize>)> = HashMap::new();
        for at in sequence.iter().map(|&at| at as usize) {
            let (completion, timed) = latest.entry(self.clients[at]).or_default();
            let before = timed.and_then(|before| times[before]);
            match (times[at], *timed) {
                (Some(_), Some(other)) if times[at] < before => {
                    let (client, other) =
                        (events.clients.who(self.clients[at]), line(events, other));
                    let why = match (self.own, self.kinds[at]) {
                        (Own::Lines, Kind::Invoke) => format!(
                            "the time of process {client} goes back from line {other}; if its \
                             clock was set back, remove the times"
                        ),
                        (Own::Lines, _) => format!(
                            "process {client} completes at an earlier time than its invocation in \
                             line {other}; if its clock was set back, remove the times"
                        ),
                        _ => format!(
                            "process {client} calls this operation before that of line {other} \
                             returns; give concurrent operations different clients, or none"
                        ),
                    };
                    return Err(ReadError::malformed(line(events, at), why));
                }
                (Some(_), _) => *timed = Some(at),
                (None, _) => known[at] = before,
            }
            match self.kinds[at] {
                Kind::Invoke => previous[at] = *completion,
                Kind::Ok | Kind::Fail => *completion = Some(at as u32),
                Kind::Info => {}
            }
        }
        Ok((previous, known))
    }

    /// Fails if the times and the lines disagree on whether an operation precedes another.
    /// `earliest`: a lower bound for the time of each event. `untimed`: an event without a time.
    fn check_lines(
        &self,
        events: &Events,
        times: &[Option<i128>],
        earliest: &[Option<i128>],
        untimed: usize,
    ) -> Result<(), ReadError> {
        // The latest completion and the latest invocation so far.
        let mut latest = [(None, 0); 2];
        for (at, kind) in self.kinds.iter().enumerate().filter(|(_, kind)| **kind != Kind::Info) {
            let side = usize::from(*kind == Kind::Invoke);
            let (time, other) = latest[1 - side];
            if times[at].is_some() && times[at] < time {
                let is_source =
                    |at: &usize| self.clients[*at] == self.clients[other] && times[*at] == time;
                let other = (0..=other).rfind(is_source).unwrap_or(other);
                let why = format!(
                    "this event is earlier than that of line {}, but line {} has no time; give \
                     all events a time, or none",
                    line(events, other),
                    line(events, untimed)
                );
                return Err(ReadError::malformed(line(events, at), why));
            }
            latest[side] = latest[side].max((earliest[at], at));
        }
        Ok(())
    }

    /// Orders the events such that a completion precedes an invocation of another client exactly if
    /// more than `skew` lies between them. An invocation waits for the `previous` completion of its
    /// client, unless that would break this rule. `sequence`: the events by time.
    fn merge(
        &self,
        sequence: &[u32],
        times: &[i128],
        previous: &[Option<u32>],
        skew: i128,
    ) -> Sorted {
        let (invocations, completions): (Vec<u32>, Vec<u32>) =
            sequence.iter().partition(|&&at| self.kinds[at as usize] == Kind::Invoke);
        let client = |at: u32| self.clients[at as usize];
        let is_near = |invocation: u32, completion: u32| {
            times[invocation as usize] <= times[completion as usize].saturating_add(skew)
        };
        let mut sorted = Sorted { is_placed: vec![false; times.len()], ..Sorted::default() };
        let mut later = &invocations[..];
        for completion in completions {
            while let [next, rest @ ..] = later
                && is_near(*next, completion)
            {
                sorted.waiting.entry(client(*next)).or_default().push_back(*next);
                sorted.release(client(*next), previous);
                later = rest;
            }
            // The rank of an indeterminate completion orders nothing.
            let is_definite = self.kinds[completion as usize] != Kind::Info;
            while is_definite
                && !sorted.is_placed[completion as usize]
                && let Some((&other, queue)) =
                    sorted.waiting.iter().find(|(other, _)| **other != client(completion))
            {
                let first = queue[0];
                let awaited = previous[first as usize].expect("otherwise it would not wait");
                let mut near = later.iter().take_while(|next| is_near(**next, awaited)).enumerate();
                let may_precede = sorted.waiting.len() == 1
                    && near.all(|(count, next)| count < AHEAD_MAX && client(*next) == other);
                sorted.overlapping += u64::from(!may_precede);
                sorted.place(if may_precede { awaited } else { first });
                sorted.release(other, previous);
            }
            sorted.place(completion);
            sorted.release(client(completion), previous);
        }
        later.iter().for_each(|&invocation| sorted.place(invocation));
        sorted
    }
}

/// Events in their new order.
#[derive(Default)]
struct Sorted {
    /// The old ranks.
    order: Vec<u32>,
    is_placed: Vec<bool>,
    /// For each client, the invocations that wait for its previous completion. No queue is empty.
    waiting: BTreeMap<u64, VecDeque<u32>>,
    /// Number of invocations that could not wait.
    overlapping: u64,
}

impl Sorted {
    fn place(&mut self, event: u32) {
        if !std::mem::replace(&mut self.is_placed[event as usize], true) {
            self.order.push(event);
        }
    }

    /// Places the invocations of `client` that need not wait any longer.
    fn release(&mut self, client: u64, previous: &[Option<u32>]) {
        let Some(mut queue) = self.waiting.remove(&client) else { return };
        while let Some(&first) = queue.front() {
            let is_placed = |at: u32| self.is_placed[at as usize];
            if !is_placed(first) && !previous[first as usize].is_none_or(is_placed) {
                self.waiting.insert(client, queue);
                return;
            }
            self.place(first);
            queue.pop_front();
        }
    }
}

fn line(events: &Events, at: usize) -> u64 {
    events.lines[at].into()
}

/// Replaces all ranks in `history`. `order`: the old ranks in the new order.
fn rerank(history: &mut History, order: &[u32]) {
    let History { keys, transactions, objects, events, faults, calls, failed_calls, .. } = history;
    assert_eq!(order.len(), events.lines.len(), "every event is placed");
    let mut ranks = vec![Rank::NEVER; order.len()];
    (0..).zip(order).for_each(|(new, &old)| ranks[old as usize] = Rank(new));
    let new = |old: Rank| ranks.get(old.0 as usize).copied().unwrap_or(old);
    macro_rules! rerank {
        ($operations:expr) => {
            for operation in $operations.iter_mut() {
                (operation.invoke, operation.complete) =
                    (new(operation.invoke), new(operation.complete));
            }
        };
    }
    for key in keys {
        rerank!(key.operations);
        key.operations.sort_unstable_by_key(|operation| operation.invoke);
    }
    for operations in objects.iter_mut().flat_map(|one| [&mut one.operations, &mut one.failed]) {
        rerank!(operations);
        operations.sort_unstable_by_key(|operation| operation.invoke);
    }
    rerank!(failed_calls);
    rerank!(calls);
    calls.sort_unstable_by_key(|call| call.invoke);
    if let Some(transactions) = transactions {
        rerank!(transactions.all);
        let mut members: Vec<u32> = (0..transactions.all.len() as u32).collect();
        members.sort_unstable_by_key(|&at| transactions.all[at as usize].invoke);
        *transactions = transactions.part(&members);
    }
    events.times.resize(order.len(), Events::UNTIMED);
    events.times = order.iter().map(|&old| events.times[old as usize]).collect();
    events.lines = order.iter().map(|&old| events.lines[old as usize]).collect();
    events.nodes.reorder(order);
    for fault in faults.iter_mut() {
        fault.before = match fault.time {
            Some(time) => Rank(events.times.partition_point(|other| *other < time) as u32),
            None => new(fault.before),
        };
    }
    faults.sort_by_key(|fault| (fault.before, fault.time));
}

/// Returns the ranks of the invocation and the completion of each operation.
/// `times`: the times of these two events, ordered by invocation. The completion is `None` if the
/// operation is indeterminate. At equal times, invocations come first, so equal times never order
/// two operations.
/// Panics if an operation completes before its invocation.
pub fn ranks(times: impl Iterator<Item = (u64, Option<u64>)>) -> Vec<(Rank, Rank)> {
    let mut events = Vec::new();
    for (index, (invoked, completed)) in times.enumerate() {
        events.push((invoked, false, index));
        if let Some(completed) = completed {
            assert!(invoked <= completed, "completed at {completed}, before its invocation");
            events.push((completed, true, index));
        }
    }
    events.sort_unstable();
    let mut ranks: Vec<(Rank, Rank)> = Vec::new();
    for ((_, is_completion, index), rank) in events.into_iter().zip(0..) {
        match is_completion {
            true => ranks[index].1 = Rank(rank),
            false => ranks.push((Rank(rank), Rank::NEVER)),
        }
    }
    ranks
}

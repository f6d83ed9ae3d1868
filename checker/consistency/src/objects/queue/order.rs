//! Finds a legal order of the operations on a queue, or shows that there is none, even if elements
//! were enqueued repeatedly.
//!
//! The first `dequeue` returns the element of the first `enqueue`, the second one that of the
//! second, and so on. So the search takes one pair of calls after another:
//!
//! ```text
//!   taken:  enqueue a  enqueue b  enqueue a  ◄─ next: an `enqueue` of an element,
//!           dequeue a  dequeue b  dequeue a  ◄─       and a `dequeue` that returned it
//! ```
//! Real time restricts the next pair. The `enqueue` precedes all calls that are left, so it was
//! invoked before any of them completed. The `dequeue` precedes those of the same kind. If it found
//! the queue empty, all taken calls precede all others. These conditions suffice: see
//! [`Search::order`].
//!
//! What can follow depends only on the set of taken calls. The search remembers the sets that led
//! nowhere. There are few, because they differ only in calls that overlap.
//!
//! Only repeated elements and unknown outcomes need branches. Of the other steps, one is as good as
//! any: see [`Search::certain_step`] and [`Search::removals`].

use std::cmp::Reverse;

use hashbrown::{HashMap, HashSet};

use super::super::rules::CallOf;
use super::{Op, Queue};
use crate::history::Value;

/// The result of [`find`].
pub(super) enum Order {
    /// The indexes of all completed calls, and of those with an unknown outcome that took effect.
    Legal(Vec<u32>),
    /// No order is legal.
    Impossible,
    /// The search would need too much memory.
    Unknown,
}

/// Maximum number of sets to remember, in addition to one for each call.
const FAILED_MAX: usize = 1 << 18;

/// An `enqueue` and the `dequeue` of its element, as indexes of calls. The `enqueue` is `None` if
/// the queue was empty.
type Step = (Option<usize>, usize);

/// Finds a legal order of `calls`, which must be sorted by invocation.
pub(super) fn find(calls: &[CallOf<Queue>]) -> Order {
    let mut search = Search::new(calls);
    let (mut steps, mut options) = (Vec::new(), search.options());
    let mut failed: HashSet<u128> = HashSet::new();
    while search.now.left > 0 {
        if let Some(step) = options.pop() {
            let before = search.take(step);
            if failed.contains(&search.now.set) {
                search.put_back(step, before);
            } else {
                let others = std::mem::replace(&mut options, search.options());
                steps.push((step, before, others));
            }
            continue;
        }
        failed.insert(search.now.set);
        let Some((step, before, others)) = steps.pop() else { return Order::Impossible };
        if failed.len() > FAILED_MAX + calls.len() {
            return Order::Unknown;
        }
        search.put_back(step, before);
        options = others;
    }
    Order::Legal(search.order(steps.into_iter().map(|(step, ..)| step)))
}

/// The kinds of calls, which are also the indexes of their rings; see [`Search::links`].
const ENQUEUE: usize = 0;
const DEQUEUE: usize = 1;

struct Search<'a> {
    calls: &'a [CallOf<Queue>],
    /// Calls that are taken in this order: the parts of a drain, all of `dequeue` with an unknown
    /// outcome, or those of `enqueue` with an unknown outcome and the same element. Each other call
    /// has a line of its own.
    lines: Vec<Vec<usize>>,
    /// For each call, the index of its line.
    line_of: Vec<usize>,
    /// For each line, the number of taken calls.
    taken: Vec<usize>,
    /// For each line, the one before and the one after it in a ring. The first two lines are empty.
    /// In their rings, the lines of completed calls with calls left follow by invocation.
    links: Vec<[usize; 2]>,
    /// The lines of calls with an unknown outcome, by element; [`Value::MISSING`] for `dequeue`.
    open: HashMap<Value, usize>,
    /// For each call, the counts of its element.
    counts: Vec<Counts>,
    /// A random number for each call.
    numbers: Vec<u128>,
    now: Position,
}

/// Numbers of the calls in the whole history that enqueue an element, and that returned it.
#[derive(Clone, Copy, Default)]
struct Counts {
    enqueued: u32,
    returned: u32,
}

/// The element that `call` enqueues or returned; [`Value::MISSING`] if there is none.
fn element(call: &CallOf<Queue>) -> Value {
    match call.op {
        Op::Enqueue(element) => element,
        _ => call.completed.map_or(Value::MISSING, |(_, element)| element),
    }
}

/// For each call, the counts of its element.
fn counts(calls: &[CallOf<Queue>]) -> Vec<Counts> {
    let mut all: HashMap<Value, Counts> = HashMap::new();
    for call in calls {
        let counts = all.entry(element(call)).or_default();
        match call.op {
            Op::Enqueue(_) => counts.enqueued += 1,
            _ => counts.returned += 1,
        }
    }
    calls.iter().map(|call| all[&element(call)]).collect()
}

#[derive(Clone, Copy)]
struct Position {
    /// Identifies the set of taken calls: their numbers, combined by exclusive or. For two of the
    /// sets that are remembered, this is equal with a probability below 10^-25.
    set: u128,
    /// The latest invocation of a taken `dequeue`.
    dequeued: u64,
    /// Number of completed calls of `dequeue` that are left.
    left: usize,
}

impl Search<'_> {
    fn new(calls: &[CallOf<Queue>]) -> Search<'_> {
        let mut random = fastrand::Rng::with_seed(0);
        let mut search = Search {
            calls,
            lines: vec![Vec::new(); 2],
            line_of: Vec::with_capacity(calls.len()),
            taken: Vec::new(),
            links: vec![[ENQUEUE; 2], [DEQUEUE; 2]],
            open: HashMap::new(),
            counts: counts(calls),
            numbers: calls.iter().map(|_| random.u128(..)).collect(),
            now: Position { set: 0, dequeued: 0, left: 0 },
        };
        for (at, call) in calls.iter().enumerate() {
            let is_enqueue = matches!(call.op, Op::Enqueue(_));
            let line = match (&call.op, at.checked_sub(1).map(|before| &calls[before].op)) {
                _ if call.completed.is_none() => {
                    *search.open.entry(element(call)).or_insert(search.lines.len())
                }
                (Op::Drain(drain, _), Some(Op::Drain(before, _))) if drain == before => {
                    search.line_of[at - 1]
                }
                _ => search.lines.len(),
            };
            search.now.left += usize::from(!is_enqueue && call.completed.is_some());
            if line == search.lines.len() {
                search.lines.push(Vec::new());
                let ring = match call.completed {
                    Some(_) if is_enqueue => ENQUEUE,
                    Some(_) => DEQUEUE,
                    None => line,
                };
                let last = if ring == line { line } else { search.links[ring][0] };
                search.links.push([last, ring]);
                search.link(line);
            }
            search.lines[line].push(at);
            search.line_of.push(line);
        }
        search.taken = vec![0; search.lines.len()];
        search
    }

    /// Inserts a line into its ring, between the lines that it links to.
    fn link(&mut self, line: usize) {
        let [before, after] = self.links[line];
        (self.links[before][1], self.links[after][0]) = (line, line);
    }

    fn unlink(&mut self, line: usize) {
        let [before, after] = self.links[line];
        (self.links[before][1], self.links[after][0]) = (after, before);
    }

    /// The next call of `line`. `None` if all were taken.
    fn next(&self, line: usize) -> Option<usize> {
        self.lines[line].get(self.taken[line]).copied()
    }

    fn take(&mut self, (enqueue, dequeue): Step) -> Position {
        let before = self.now;
        for at in enqueue.into_iter().chain([dequeue]) {
            let line = self.line_of[at];
            self.taken[line] += 1;
            if self.next(line).is_none() {
                self.unlink(line);
            }
            self.now.set ^= self.numbers[at];
        }
        self.now.dequeued = before.dequeued.max(self.calls[dequeue].invoked);
        self.now.left -= usize::from(self.calls[dequeue].completed.is_some());
        before
    }

    /// Undoes the latest [`Search::take`], which returned `before`.
    fn put_back(&mut self, (enqueue, dequeue): Step, before: Position) {
        for at in enqueue.into_iter().chain([dequeue]) {
            let line = self.line_of[at];
            if self.next(line).is_none() {
                self.link(line);
            }
            self.taken[line] -= 1;
        }
        self.now = before;
    }

    /// The time at which a call completed; the maximum if its outcome is unknown.
    fn end(&self, at: usize) -> u64 {
        self.calls[at].completed.map_or(u64::MAX, |(end, _)| end)
    }

    /// Returns the completed calls of a kind that were invoked before any that is left completed,
    /// and the time of this first completion.
    fn first(&self, kind: usize) -> (Vec<usize>, u64) {
        let (mut calls, mut end, mut line) = (Vec::new(), u64::MAX, self.links[kind][1]);
        while let Some(at) = self.next(line).filter(|&at| self.calls[at].invoked < end) {
            calls.push(at);
            end = end.min(self.end(at));
            line = self.links[line][1];
        }
        (calls, end)
    }

    /// Returns the steps that can be next, the most urgent last.
    fn options(&self) -> Vec<Step> {
        let (mut enqueues, enqueued) = self.first(ENQUEUE);
        let (dequeues, dequeued) = self.first(DEQUEUE);
        let invoked = |at: usize| self.calls[at].invoked;
        let element = |at: usize| element(&self.calls[at]);
        let is_empty = |at: usize| element(at) == Value::MISSING;
        // If the queue can be empty now, no later step can require that this call comes later.
        let fits_now = |at: usize| is_empty(at) && invoked(at).max(self.now.dequeued) < enqueued;
        if let Some(&at) = dequeues.iter().find(|&&at| fits_now(at)) {
            return vec![(None, at)];
        }

        let open = |element, before| {
            let next = self.open.get(&element).and_then(|&line| self.next(line));
            next.filter(|&at| invoked(at) < before)
        };
        enqueues.retain(|&at| invoked(at) < dequeued);
        // Equal calls of `enqueue` can be exchanged, so the first to complete is taken first.
        let step = |dequeue: usize| {
            if is_empty(dequeue) {
                return None;
            }
            let fitting = enqueues.iter().copied().filter(|&at| element(at) == element(dequeue));
            let first = fitting.min_by_key(|&at| self.end(at));
            let enqueue = first.or_else(|| open(element(dequeue), enqueued.min(dequeued)))?;
            Some((Some(enqueue), dequeue))
        };
        let mut options = match self.certain_step(&dequeues, step) {
            Some(step) if !self.may_delay_empty(&dequeues, step) => return vec![step],
            certain => Vec::from_iter(certain),
        };
        let repeated = dequeues.iter().copied().filter(|&at| self.counts[at].enqueued > 1);
        options.extend(repeated.filter_map(step));
        if let Some(dequeue) = open(Value::MISSING, dequeued) {
            options.extend(self.removals(enqueues).into_iter().map(|at| (Some(at), dequeue)));
        }
        options.sort_by_key(|&(enqueue, dequeue)| {
            Reverse((self.end(dequeue), enqueue.map(|at| self.end(at))))
        });
        options
    }

    /// Returns the first possible `step` of `dequeues` whose element was enqueued once. Every legal
    /// order has this step. Taking it early only raises [`Position::dequeued`], and any other step
    /// of this kind would raise it as much.
    fn certain_step(
        &self,
        dequeues: &[usize],
        step: impl Fn(usize) -> Option<Step>,
    ) -> Option<Step> {
        dequeues.iter().copied().filter(|&at| self.counts[at].enqueued == 1).find_map(step)
    }

    /// Whether a call that finds the queue empty takes effect later if this step precedes it.
    fn may_delay_empty(&self, dequeues: &[usize], (_, dequeue): Step) -> bool {
        let mut earlier =
            dequeues.iter().take_while(|&&at| at != dequeue).map(|&at| &self.calls[at]);
        earlier.any(|call| matches!(call.op, Op::Drain(..)) || element(call) == Value::MISSING)
    }

    /// Returns those of `enqueues` whose element a `dequeue` with an unknown outcome may remove next.
    /// Equal elements can be exchanged, and so can all that no call returned. Of each such kind,
    /// the first to complete suffices.
    fn removals(&self, mut enqueues: Vec<usize>) -> Vec<usize> {
        let kind = |at: usize| (self.counts[at].returned > 0).then(|| element(&self.calls[at]));
        enqueues.retain(|&at| self.counts[at].enqueued > self.counts[at].returned);
        enqueues.sort_unstable_by_key(|&at| (kind(at), self.end(at)));
        enqueues.dedup_by_key(|at| kind(*at));
        enqueues
    }

    /// Returns the order that follows from `steps`. Each call takes effect at the latest invocation
    /// among itself and the calls that precede it. All of these were invoked before it completed.
    fn order(&self, steps: impl Iterator<Item = Step>) -> Vec<u32> {
        let mut order: Vec<(u64, usize)> = Vec::with_capacity(self.calls.len());
        let (mut enqueued, mut dequeued) = (0, 0);
        for (enqueue, dequeue) in steps {
            if let Some(at) = enqueue {
                enqueued = enqueued.max(self.calls[at].invoked);
                order.push((enqueued, at));
            }
            dequeued = dequeued.max(enqueued).max(self.calls[dequeue].invoked);
            order.push((dequeued, dequeue));
            if enqueue.is_none() {
                enqueued = dequeued;
            }
        }
        // The elements that are still in the queue.
        let mut line = self.links[ENQUEUE][1];
        while let Some(at) = self.next(line) {
            enqueued = enqueued.max(self.calls[at].invoked);
            order.push((enqueued, at));
            line = self.links[line][1];
        }
        order.sort_by_key(|(moment, _)| *moment);
        order.into_iter().map(|(_, at)| at as u32).collect()
    }
}

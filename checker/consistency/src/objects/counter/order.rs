//! Searches a legal order of adds of different numbers, and of reads.
//!
//! The problem contains subset sum, so the search is exponential at worst. But it needs far fewer
//! states than the search for any object, because adds commute:
//!
//! - A read takes effect as soon as the counter has its number.
//! - Of equal adds, the one that completes first takes effect first.
//! - An add that takes effect early narrows the range of all reads that are still to come. A state is
//!   dropped if one of them falls out of its range.
//!
//! The search dives from the most promising state of one depth to that of the next (cyclic best-first
//! search). The order of the states affects only the speed.

use std::collections::{BTreeMap, BinaryHeap};
use std::rc::Rc;
use std::time::Instant;

use hashbrown::HashSet;

use super::Event;
use super::ranges::Ranges;
use crate::bounds::Limit;

pub(super) enum Outcome {
    /// The indexes of the calls, in a legal order.
    Legal(Vec<u32>),
    Impossible,
    Stopped(Limit),
}

/// What one search may use.
#[derive(Clone, Copy)]
pub(super) struct Budget {
    pub states: u64,
    pub memory_bytes: u64,
    pub deadline: Option<Instant>,
}

/// How much each property makes a state more promising, if passing a completion counts 64.
#[derive(Clone, Copy)]
pub(super) struct Weights {
    /// For each read that took effect.
    pub read: i64,
    /// For each add that took effect before it had to.
    pub early: i64,
    /// For each add with an unknown outcome that took effect.
    pub spare: i64,
    /// For each average add between the counter and the most urgent read.
    pub distance: i64,
}

/// A completed call.
struct Step {
    event: Event,
    /// For a read: by how much it is above the least, and below the most that the adds allow.
    slack: Option<[i128; 2]>,
    /// The sizes of the positive and of the negative adds that completed before the invocation.
    before: [i128; 2],
}

/// The calls that took effect: the number of leading steps, then the number of used adds of each group
/// of [`Order::spares`], then the further steps in ascending order.
type State = Rc<[u32]>;

struct Node {
    state: State,
    sum: i128,
    reads: i64,
    parent: usize,
    /// The add that led here from the parent; see [`Order::moves`].
    add: usize,
}

pub(super) struct Order {
    /// Ordered by completion.
    steps: Vec<Step>,
    /// The adds with an unknown outcome, in groups of equal ones, each ordered by invocation.
    spares: Vec<Vec<Event>>,
    /// For each step, the steps from it on that are invoked before it completes, in ascending order.
    open: Vec<Vec<u32>>,
    /// The reads by invocation, each with the least slack of it and all later ones.
    reads: Vec<(u32, [i128; 2])>,
    /// For each step, the number of reads that are invoked before it completes.
    invoked: Vec<usize>,
    /// For each step, [`Step::before`] at its completion.
    passed: Vec<[i128; 2]>,
    average: i128,
    /// Number of states that all searches have visited.
    pub states: u64,
    /// The latest completion that a search has reached.
    pub reached: u64,
}

impl Order {
    /// `adds`, `reads`: ordered by invocation. `None` if the tables would exceed `memory_bytes`.
    pub(super) fn new(adds: &[Event], reads: &[Event], memory_bytes: u64) -> Option<Order> {
        let ranges = Ranges::of(adds);
        let mut spares: BTreeMap<i128, Vec<Event>> = BTreeMap::new();
        let step = |event: Event, slack| Step { event, slack, before: ranges.ended(event.start) };
        let mut steps = Vec::new();
        for &event in adds {
            match event.end {
                u64::MAX if event.number == 0 => {}
                u64::MAX => spares.entry(event.number).or_default().push(event),
                _ => steps.push(step(event, None)),
            }
        }
        steps.extend(reads.iter().map(|&event| step(event, Some(ranges.slack(&event)))));
        steps.sort_by_key(|step| step.event.end);
        let (mut open, mut bytes) = (vec![Vec::new(); steps.len()], 0);
        let mut reads = Vec::new();
        for (place, step) in steps.iter().enumerate() {
            let first = steps.partition_point(|other| other.event.end < step.event.start);
            bytes += 8 * (place + 1 - first) as u64;
            if bytes > memory_bytes {
                return None;
            }
            open[first..=place].iter_mut().for_each(|open| open.push(place as u32));
            reads.extend(step.slack.map(|slack| (place as u32, slack)));
        }
        let start = |read: &(u32, _)| steps[read.0 as usize].event.start;
        reads.sort_by_key(start);
        for at in (1..reads.len()).rev() {
            reads[at - 1].1 = [0, 1].map(|side| reads[at - 1].1[side].min(reads[at].1[side]));
        }
        let invoked = |step: &Step| reads.partition_point(|read| start(read) < step.event.end);
        let invoked = steps.iter().map(invoked).collect();
        let passed = steps.iter().map(|step| ranges.ended(step.event.end)).collect();
        let total: i128 = adds.iter().map(|add| add.number.abs()).sum();
        let average = (total / adds.len().max(1) as i128).max(1);
        let spares = spares.into_values().collect();
        Some(Order { steps, spares, open, reads, invoked, passed, average, states: 0, reached: 0 })
    }

    /// Every call starts again from the first state.
    pub(super) fn search(&mut self, weights: Weights, budget: Budget) -> Outcome {
        let mut state = vec![0; 1 + self.spares.len()];
        let reads = self.settle(&mut state, 0, &mut |_| {});
        let mut nodes = vec![Node { state: state.into(), sum: 0, reads, parent: 0, add: 0 }];
        let mut seen: HashSet<State> = HashSet::new();
        let mut waiting = Waiting::default();
        waiting.push(0, 0, 0);
        let (mut bytes, mut state, mut moves) = (0, Vec::new(), Vec::new());
        for round in 0_u64.. {
            let Some((depth, parent)) = waiting.pop() else { break };
            let Node { state: before, sum, reads, .. } = &nodes[parent];
            let (before, sum, reads) = (Rc::clone(before), *sum, *reads);
            let Some(next) = self.steps.get(before[0] as usize) else {
                return Outcome::Legal(self.order(&nodes, parent));
            };
            self.reached = self.reached.max(next.event.end);
            if nodes.len() as u64 > budget.states {
                return Outcome::Stopped(Limit::Configurations);
            } else if bytes > budget.memory_bytes {
                return Outcome::Stopped(Limit::Memory);
            } else if round % 256 == 0 && budget.deadline.is_some_and(|end| Instant::now() > end) {
                return Outcome::Stopped(Limit::Time);
            }
            self.moves(&before, &mut moves);
            // Of equally promising states, the last is continued first.
            for &(add, number) in moves.iter().rev() {
                state.clear();
                state.extend_from_slice(&before);
                self.apply(&mut state, add);
                let sum = sum + number;
                let reads = reads + self.settle(&mut state, sum, &mut |_| {});
                if seen.contains(&state[..]) || !self.is_in_range(&state) {
                    continue;
                }
                let depth = depth + usize::from(add < self.steps.len());
                waiting.push(depth, self.promise(&state, sum, reads, weights), nodes.len());
                let state: State = state[..].into();
                bytes += 4 * state.len() as u64 + 200;
                self.states += 1;
                seen.insert(Rc::clone(&state));
                nodes.push(Node { state, sum, reads, parent, add });
            }
        }
        Outcome::Impossible
    }

    fn early<'a>(&self, state: &'a [u32]) -> &'a [u32] {
        &state[1 + self.spares.len()..]
    }

    /// The steps that may take effect next, the most urgent first.
    fn pending<'a>(&'a self, state: &'a [u32]) -> impl Iterator<Item = (usize, &'a Step)> {
        let mut early = self.early(state).iter().peekable();
        let open = self.open.get(state[0] as usize).into_iter().flatten();
        let pending = open.filter(move |place| early.next_if_eq(place).is_none());
        pending.map(|&place| (place as usize, &self.steps[place as usize]))
    }

    /// Lists the adds to try, with their numbers. An add is the place of a step, or the number of
    /// steps plus that of a group of spares.
    fn moves(&self, state: &[u32], moves: &mut Vec<(usize, i128)>) {
        moves.clear();
        let mut has_read = false;
        for (place, step) in self.pending(state) {
            has_read |= step.slack.is_some();
            if step.slack.is_none() && moves.iter().all(|other| other.1 != step.event.number) {
                moves.push((place, step.event.number));
            }
        }
        if !has_read {
            return moves.truncate(1);
        }
        let now = self.steps[state[0] as usize].event.end;
        for (group, spares) in self.spares.iter().enumerate() {
            if let Some(add) = spares.get(state[1 + group] as usize)
                && add.start < now
                && moves.iter().all(|other| other.1 != add.number)
            {
                moves.push((self.steps.len() + group, add.number));
            }
        }
    }

    /// Lets a step or a spare take effect. Returns the index of its call.
    fn apply(&self, state: &mut Vec<u32>, place: usize) -> usize {
        if let Some(group) = place.checked_sub(self.steps.len()) {
            state[1 + group] += 1;
            return self.spares[group][state[1 + group] as usize - 1].at;
        }
        let first = 1 + self.spares.len();
        let at = first + self.early(state).partition_point(|&other| (other as usize) < place);
        state.insert(at, place as u32);
        while state.get(first) == Some(&state[0]) {
            state.remove(first);
            state[0] += 1;
        }
        self.steps[place].event.at
    }

    /// Lets all reads of `sum` and adds of 0 take effect, and reports their calls. Returns the number of
    /// these reads.
    fn settle(&self, state: &mut Vec<u32>, sum: i128, report: &mut impl FnMut(usize)) -> i64 {
        let fits = |step: &Step| step.event.number == if step.slack.is_some() { sum } else { 0 };
        let mut reads = 0;
        loop {
            let Some((place, _)) = self.pending(state).find(|(_, step)| fits(step)) else {
                return reads;
            };
            reads += i64::from(self.steps[place].slack.is_some());
            report(self.apply(state, place));
        }
    }

    /// Whether each read that is still to come has the slack for the adds that took effect, although they
    /// need not precede it.
    fn is_in_range(&self, state: &[u32]) -> bool {
        let Some(&invoked) = self.invoked.get(state[0] as usize) else { return true };
        let take =
            |used: &mut [i128; 2], number: i128| used[usize::from(number < 0)] += number.abs();
        let fits = |used: [i128; 2], slack: [i128; 2]| used[0] <= slack[0] && used[1] <= slack[1];
        let mut used = [0; 2];
        for (spares, &count) in self.spares.iter().zip(&state[1..]) {
            take(&mut used, spares[0].number * i128::from(count));
        }
        let later = &self.reads[invoked..];
        if later.first().is_some_and(|&(_, least)| !fits(used, least)) {
            return false;
        }
        let early = self.early(state).iter().map(|&place| &self.steps[place as usize]);
        let early = early.filter(|step| step.slack.is_none()).map(|step| &step.event);
        early.clone().for_each(|add| take(&mut used, add.number));
        if !self.pending(state).all(|(_, step)| self.is_reachable(state, step, used)) {
            return false;
        }
        let mut early = early.peekable();
        for (place, _) in later.iter().take(LOOKAHEAD) {
            let read = &self.steps[*place as usize];
            while let Some(add) = early.next_if(|add| add.end < read.event.start) {
                used[usize::from(add.number < 0)] -= add.number.abs();
            }
            if early.peek().is_none() {
                break;
            } else if read.slack.is_some_and(|slack| !fits(used, slack)) {
                return false;
            }
        }
        true
    }

    /// Whether the pending `step`, if it is a read, has the slack for `used` and for the adds that completed
    /// since its invocation.
    fn is_reachable(&self, state: &[u32], step: &Step, used: [i128; 2]) -> bool {
        let Some(slack) = step.slack else { return true };
        let passed = self.passed[state[0] as usize];
        (0..2).all(|side| used[side] + passed[side] - step.before[side] <= slack[side])
    }

    fn promise(&self, state: &[u32], sum: i128, reads: i64, weights: Weights) -> i64 {
        let spares: u32 = state[1..=self.spares.len()].iter().sum();
        let is_add = |place: &&u32| self.steps[**place as usize].slack.is_none();
        let early = self.early(state).iter().filter(is_add).count();
        let urgent = self.pending(state).find(|(_, step)| step.slack.is_some());
        let distance = urgent.map_or(0, |(_, read)| (read.event.number - sum).abs());
        let distance = (distance * i128::from(weights.distance) / self.average).clamp(-1 << 32, 0);
        64 * i64::from(state[0])
            + weights.read * reads
            + weights.early * early as i64
            + weights.spare * i64::from(spares)
            + distance as i64
    }

    /// Replays the way to the node `last`.
    fn order(&self, nodes: &[Node], last: usize) -> Vec<u32> {
        let way = std::iter::successors(Some(last), |&at| Some(nodes[at].parent));
        let way: Vec<usize> = way.take_while(|&at| at > 0).collect();
        let (mut state, mut order) = (vec![0; 1 + self.spares.len()], Vec::new());
        self.settle(&mut state, 0, &mut |at| order.push(at as u32));
        for node in way.into_iter().rev().map(|at| &nodes[at]) {
            order.push(self.apply(&mut state, node.add) as u32);
            self.settle(&mut state, node.sum, &mut |at| order.push(at as u32));
        }
        order
    }
}

/// The nodes that have not been continued, by the number of completed adds that took effect.
#[derive(Default)]
struct Waiting {
    depths: BTreeMap<usize, BinaryHeap<(i64, usize)>>,
    /// The depth at which the current dive continues.
    next: usize,
    deepest: usize,
    /// Number of dives since one came deeper than all before.
    dives: u64,
}

impl Waiting {
    fn push(&mut self, depth: usize, promise: i64, node: usize) {
        self.depths.entry(depth).or_default().push((promise, node));
        if depth > self.deepest {
            (self.deepest, self.dives) = (depth, 0);
        }
    }

    /// Returns a depth and its best node. The wrong choice may lie far back, so every second dive starts
    /// twice as far back, every fourth four times, and so on.
    fn pop(&mut self) -> Option<(usize, usize)> {
        if self.depths.range(self.next..).next().is_none() {
            self.dives += 1;
            let last = *self.depths.last_key_value()?.0;
            self.next = last.saturating_sub(4 << self.dives.trailing_zeros());
        }
        let (&depth, nodes) = self.depths.range_mut(self.next..).next()?;
        let (_, node) = nodes.pop()?;
        if nodes.is_empty() {
            self.depths.remove(&depth);
        }
        self.next = depth + 1;
        Some((depth, node))
    }
}

/// Maximum number of reads, not yet invoked, against which the early adds of a state are checked.
const LOOKAHEAD: usize = 64;

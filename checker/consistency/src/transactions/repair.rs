//! Finds an order of writes by repairing an estimate, in memory that is linear in the history.
//!
//! An order of all points also orders the versions of each key. It is right if it respects the
//! dependencies between each version and the next one. Where it does not, one order of these two
//! versions is *chosen*, and its dependencies move some points. If both orders close a cycle, the
//! latest guess on which the cycles rely is reversed. Only the choices that rely on this guess are
//! taken back, so the work on the rest of a long history stays. Source: Ginsberg 1993, "Dynamic
//! backtracking".
//!
//! Real databases execute transactions at about the recorded time, so repairs are local. Nothing is
//! learned from contradictions, so hard histories are left to `solver`.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};

use super::found::Version;
use super::graph::View;
use super::limits::{Effort, FEW_TRANSACTIONS, Limits};
use super::schedule::{Schedule, Step};
use super::solver::{Question, Solution};

/// The label of dependencies that rely on no guess and no choice.
const CERTAIN: u32 = u32::MAX;

/// Approximate memory for each point, and for each choice with its dependencies and reasons.
const POINT_BYTES: usize = 200;
const CHOICE_BYTES: usize = 250;

/// An order of two versions, whose dependencies are in the schedule unless it was taken back.
struct Choice<'a> {
    order: Question<'a>,
    is_active: bool,
    /// The guesses on which the choice relies, ascending. A guess relies on itself.
    guesses: Vec<u32>,
    /// For a guess, the other choices that rely on it.
    dependents: Vec<u32>,
    /// Why the opposite order is impossible.
    reason: Reason,
}

/// The cycles that exclude something.
#[derive(Clone, Default)]
struct Reason {
    /// The nodes of the cycles.
    nodes: Vec<u32>,
    /// The choices behind their dependencies.
    choices: Vec<u32>,
    /// The guesses that must all be right, ascending.
    guesses: Vec<u32>,
}

impl Reason {
    fn and(mut self, other: &Reason) -> Reason {
        for (own, more) in [
            (&mut self.nodes, &other.nodes),
            (&mut self.choices, &other.choices),
            (&mut self.guesses, &other.guesses),
        ] {
            own.extend(more);
            own.sort_unstable();
            own.dedup();
        }
        self
    }
}

struct Repair<'a> {
    view: &'a View<'a>,
    schedule: Schedule<u32>,
    /// The versions of all keys, each with the index of its list in `orders`.
    versions: Vec<(&'a Version, u32)>,
    /// For each key, its versions in the order of the schedule.
    orders: Vec<Vec<u32>>,
    /// For each version, its position in that order.
    positions: Vec<u32>,
    /// For each transaction, the versions that it wrote or read.
    touched: Vec<Vec<u32>>,
    /// The versions that may be in conflict with the next one, the earliest first.
    queue: BinaryHeap<Reverse<(u32, u32)>>,
    is_queued: Vec<bool>,
    choices: Vec<Choice<'a>>,
    /// The memory of `choices`, in bytes.
    bytes: usize,
}

/// Orders the versions of each key such that the dependencies have no cycle. `view`: the certain
/// dependencies. `places`: for each point, its place in an order that respects them.
pub(super) fn solve(
    view: &View<'_>,
    keys: &[Vec<Version>],
    places: Vec<u32>,
    limits: &Limits,
) -> Solution {
    let points = places.len();
    if !limits.have_memory(points * POINT_BYTES) {
        return Solution::Unknown;
    }
    let mut repair = Repair::new(view, keys, places);
    let is_small = view.graph.transactions as usize <= FEW_TRANSACTIONS;
    // Beyond this number, the choices probably go round in circles.
    let choices_max = repair.versions.len() * if is_small { 4 } else { 16 } + 100;
    let mut work_left = match limits.effort() {
        Effort::Full => usize::MAX,
        Effort::Moderate | Effort::Slight | Effort::Spare => 20_000_000 + 500 * points,
    };
    while let Some(Reverse((_, version))) = repair.queue.pop() {
        repair.is_queued[version as usize] = false;
        let Some(next) = repair.conflict(version) else { continue };
        let work = std::mem::take(&mut repair.schedule.visits) + 1;
        work_left = work_left.saturating_sub(work);
        let may_go_on = limits.spend(work)
            && limits.have_memory(points * POINT_BYTES + repair.bytes)
            && work_left > 0
            && repair.choices.len() < choices_max;
        if !may_go_on {
            return Solution::Unknown;
        }
        if let Err(reason) = repair.choose(version, next) {
            return Solution::Impossible(repair.suspects(reason));
        }
    }
    let pairs = repair.orders.iter().flat_map(|order| order.windows(2));
    Solution::Possible(pairs.flat_map(|pair| repair.order(pair[0], pair[1]).edges()).collect())
}

impl<'a> Repair<'a> {
    fn new(view: &'a View<'a>, keys: &'a [Vec<Version>], places: Vec<u32>) -> Repair<'a> {
        let versions = (0..).zip(keys).flat_map(|(key, all)| all.iter().map(move |one| (one, key)));
        let versions: Vec<(&Version, u32)> = versions.collect();
        let mut orders = vec![Vec::new(); keys.len()];
        let mut touched = vec![Vec::new(); view.graph.transactions as usize];
        for (at, &(version, key)) in (0..).zip(&versions) {
            orders[key as usize].push(at);
            for &transaction in version.readers.iter().chain([&version.writer]) {
                touched[transaction as usize].push(at);
            }
        }
        let mut repair = Repair {
            view,
            schedule: Schedule::with_places(view, places, CERTAIN),
            positions: vec![0; versions.len()],
            is_queued: vec![false; versions.len()],
            versions,
            orders,
            touched,
            queue: BinaryHeap::new(),
            choices: Vec::new(),
            bytes: 0,
        };
        for key in 0..keys.len() {
            repair.sort(key, 0, u32::MAX);
        }
        repair
    }

    fn order(&self, one: u32, other: u32) -> Question<'a> {
        Question { one: self.versions[one as usize].0, other: self.versions[other as usize].0 }
    }

    /// The place at which the writer of `version` commits.
    fn place(&self, version: u32) -> u32 {
        self.schedule.place(self.view.end(self.versions[version as usize].0.writer))
    }

    /// How far the schedule is from respecting `order`; 0 if it does.
    fn distance(&self, order: Question<'_>) -> u32 {
        let pairs = order.edges().map(|edge| self.view.rules.points(edge));
        let place = |point| self.schedule.place(point);
        pairs.map(|(from, to)| place(from).saturating_sub(place(to))).max().unwrap_or(0)
    }

    /// The version after `version`, if the schedule does not respect the dependencies between them.
    fn conflict(&self, version: u32) -> Option<u32> {
        let order = &self.orders[self.versions[version as usize].1 as usize];
        let next = *order.get(self.positions[version as usize] as usize + 1)?;
        (self.distance(self.order(version, next)) > 0).then_some(next)
    }

    fn enqueue(&mut self, version: u32) {
        if !std::mem::replace(&mut self.is_queued[version as usize], true) {
            self.queue.push(Reverse((self.place(version), version)));
        }
    }

    /// Sorts the versions of `key` at the places from `first` to `last`, among which points have
    /// moved.
    fn sort(&mut self, key: usize, first: u32, last: u32) {
        let mut order = std::mem::take(&mut self.orders[key]);
        let start = order.partition_point(|&version| self.place(version) < first);
        let end = order.partition_point(|&version| self.place(version) <= last);
        order[start..end].sort_by_key(|&version| self.place(version));
        let start = start.saturating_sub(1);
        for (position, &version) in (start as u32..).zip(&order[start..end]) {
            self.positions[version as usize] = position;
            self.enqueue(version);
        }
        self.schedule.visits += end - start;
        self.orders[key] = order;
    }

    /// Updates the orders of versions after the schedule has moved points.
    fn follow_moves(&mut self) {
        let moved = std::mem::take(&mut self.schedule.moved);
        let places = moved.iter().map(|&point| self.schedule.place(point));
        let (Some(first), Some(last)) = (places.clone().min(), places.max()) else { return };
        let mut keys = Vec::new();
        for node in moved.into_iter().map(|point| self.view.node(point)) {
            for at in 0..self.touched.get(node as usize).map_or(0, Vec::len) {
                let version = self.touched[node as usize][at];
                match self.versions[version as usize] {
                    (written, key) if written.writer == node => keys.push(key),
                    _ => self.enqueue(version),
                }
            }
        }
        keys.sort_unstable();
        keys.dedup();
        keys.into_iter().for_each(|key| self.sort(key as usize, first, last));
    }

    /// Orders two versions, or reverses a guess that prevents this. Fails if no guess is to blame.
    fn choose(&mut self, one: u32, other: u32) -> Result<(), Reason> {
        self.enqueue(one);
        let mut orders = [self.order(one, other), self.order(other, one)];
        orders.sort_by_key(|&order| self.distance(order));
        let [near, far] = orders;
        let Err(refuted) = self.add(near, None) else { return Ok(()) };
        let Err(opposite) = self.add(far, Some(&refuted)) else { return Ok(()) };
        let mut reason = refuted.and(&opposite);
        while let Some(guess) = reason.guesses.pop() {
            for choice in std::mem::take(&mut self.choices[guess as usize].dependents) {
                self.take_back(choice);
            }
            self.take_back(guess);
            let order = self.choices[guess as usize].order;
            let Err(refuted) = self.add(order.swapped(), Some(&reason)) else {
                return Ok(());
            };
            // The guess was forced, which saves the same mistake later.
            let again = self.add(order, Some(&refuted));
            debug_assert!(again.is_ok(), "it fitted among more dependencies");
            reason = reason.and(&refuted);
        }
        Err(reason)
    }

    /// Adds the dependencies of `order`. `reason`: why the opposite is impossible; `None` for a
    /// guess. Fails with the cycle that they would close.
    fn add(&mut self, order: Question<'a>, reason: Option<&Reason>) -> Result<(), Reason> {
        let choice = self.choices.len() as u32;
        let mut result = Ok(());
        for (from, to) in order.edges().map(|edge| self.view.rules.points(edge)) {
            if let Err(mut path) = self.schedule.add(from, to, choice) {
                path.push((from, CERTAIN));
                result = Err(self.reason(order, &path, choice));
                self.unlink(order, choice);
                break;
            }
        }
        self.follow_moves();
        result?;
        let guesses = reason.map_or(vec![choice], |reason| reason.guesses.clone());
        for &guess in guesses.iter().filter(|&&guess| guess != choice) {
            self.choices[guess as usize].dependents.push(choice);
        }
        let reason = Reason { guesses: Vec::new(), ..reason.cloned().unwrap_or_default() };
        self.bytes +=
            CHOICE_BYTES + 4 * (2 * guesses.len() + reason.nodes.len() + reason.choices.len());
        let dependents = Vec::new();
        self.choices.push(Choice { order, is_active: true, guesses, dependents, reason });
        Ok(())
    }

    /// The reason why `order`, which was to be the choice `own`, is impossible: it closes `cycle`.
    fn reason(&self, order: Question<'_>, cycle: &[Step<u32>], own: u32) -> Reason {
        let choices = cycle.iter().map(|&(_, choice)| choice).filter(|&choice| choice < own);
        let choices: Vec<u32> = choices.collect();
        let guesses = choices.iter().flat_map(|&choice| &self.choices[choice as usize].guesses);
        let nodes = cycle.iter().map(|&(point, _)| self.view.node(point));
        let nodes = nodes.chain([order.one.writer, order.other.writer]).collect();
        Reason::default().and(&Reason { nodes, guesses: guesses.copied().collect(), choices })
    }

    fn take_back(&mut self, choice: u32) {
        let Choice { order, is_active, .. } = self.choices[choice as usize];
        if is_active {
            self.choices[choice as usize].is_active = false;
            self.unlink(order, choice);
        }
    }

    fn unlink(&mut self, order: Question<'_>, choice: u32) {
        for (from, to) in order.edges().map(|edge| self.view.rules.points(edge)) {
            self.schedule.remove(from, to, choice);
        }
    }

    /// All transactions on which `reason` relies.
    fn suspects(&self, reason: Reason) -> Vec<u32> {
        let Reason { nodes, choices: mut open, .. } = reason;
        let mut nodes: BTreeSet<u32> = nodes.into_iter().collect();
        let mut seen = BTreeSet::new();
        while let Some(choice) = open.pop() {
            if seen.insert(choice) {
                let Choice { order, reason, .. } = &self.choices[choice as usize];
                nodes.extend(reason.nodes.iter().chain([&order.one.writer, &order.other.writer]));
                open.extend(&reason.choices);
            }
        }
        nodes.into_iter().filter(|&node| node < self.view.graph.transactions).collect()
    }
}

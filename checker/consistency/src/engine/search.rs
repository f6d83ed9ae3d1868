//! Exact search for a legal order, for any model. It takes as few steps as it can, because a step may
//! copy a large state, or be a request to another program.
//!
//! As in Lowe (2017), a call is placed as late as possible: at a completion, after some of the open
//! calls. A *configuration* is a state with the open calls that led to it; see [`Draft`]. Unlike
//! [`crate::linearizability::search`], this search needs no knowledge of what calls do. These rules
//! save work and are exact:
//!
//!  1. A call that fits a state without changing it is done at once, without a branch. It may still
//!     take effect later instead.
//!  2. Among equal open calls, the first to complete is placed first.
//!  3. A configuration is dropped if another one differs only in having more calls left to use.
//!
//! The search first dives: it always continues at the highest level, and there tries short sequences
//! first. That finds one of many orders quickly. To bound its memory, it forgets old levels. If it then
//! finds no order, it starts again and sweeps: it finishes each level before the next, and so needs
//! only the memory of few levels.
//!
//! Indeterminate calls stay open forever, so there can be too many sequences of them to try at one
//! level. The more alternatives a sequence has, the further the dive first goes back.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;

use super::levels::{Draft, Layout, Levels, Node, Open, Taken};
use super::replay::Choice;
use super::states::{StateId, States};
use super::{ActionId, Budget, Machine, Placed, Stop};
use crate::bounds::Limit;
use crate::history::Operation;
use crate::trail::{self, Trail};

/// The result of a search.
pub(super) enum Found {
    /// A legal order with all calls that completed.
    Complete(Vec<Placed>),
    /// No legal order has all calls up to the completion of `offending`. `order` has all that
    /// completed before it.
    Stuck { offending: u32, order: Vec<Placed> },
}

/// Memory below which nothing is freed, unless the bound is lower.
const COLLECTED_BYTES_MIN: u64 = 32 << 20;

/// Number of levels before the current one that a dive keeps, if the bound allows.
const LEVELS_KEPT: usize = 1_024;

/// Maximum number of indeterminate calls in one request, whose answers are in memory together.
const BATCH_MAX: usize = 32;

/// Searches for a legal order of `calls`, which are ordered by invocation.
pub(super) fn search<M: Machine>(
    machine: &mut M,
    initial: &M::State,
    calls: &[Operation<ActionId>],
    budget: &mut Budget,
) -> Result<Found, Stop<M::Error>> {
    let layout = Layout::new(calls);
    for strategy in [Strategy::Dive, Strategy::Sweep] {
        let search = Search::new(machine, calls, &layout, budget, strategy);
        if let Some(found) = search.run(initial)? {
            return Ok(found);
        }
    }
    unreachable!("a sweep drops no task")
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Strategy {
    Dive,
    Sweep,
}

/// A branch of a configuration. The greatest is tried first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Task {
    priority: i64,
    /// Whether the branch may lead to the next level at once.
    is_direct: bool,
    age: Reverse<u64>,
    level: u32,
    row: u32,
    branch: Branch,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Branch {
    /// Goes to the next level, because the call that completes is done.
    Pass,
    /// Places the open call at this index.
    Open(u32),
    /// Places the next few kinds of indeterminate calls, after this number of more recent ones.
    Indeterminate(u32),
}

struct Search<'a, M: Machine> {
    machine: &'a mut M,
    calls: &'a [Operation<ActionId>],
    layout: &'a Layout,
    budget: &'a mut Budget,
    strategy: Strategy,
    states: States<M::State>,
    levels: Levels,
    tasks: BinaryHeap<Task>,
    /// Number of tasks so far.
    clock: u64,
    /// Whether tasks were dropped.
    is_partial: bool,
    /// The memory at which the next collection is due.
    collect_at: u64,
    trail: Trail,
    /// The trail of the first configuration at the highest level.
    longest: u32,
    /// For each call, whether it has changed some state. Rule 1 would rarely apply to it.
    has_changed: Vec<bool>,
    /// The configuration that is being built, and its steps that are not in the trail yet.
    draft: Draft,
    pending: Vec<Placed>,
    /// Whether a configuration has passed the last completion.
    is_complete: bool,
}

impl<'a, M: Machine> Search<'a, M> {
    fn new(
        machine: &'a mut M,
        calls: &'a [Operation<ActionId>],
        layout: &'a Layout,
        budget: &'a mut Budget,
        strategy: Strategy,
    ) -> Self {
        let node = Node { state: 0, taken: Taken::default(), trail: trail::START, alternatives: 1 };
        Search {
            collect_at: next_collection(0, budget.memory_bytes()),
            machine,
            calls,
            layout,
            budget,
            strategy,
            states: States::new(),
            levels: Levels::new(),
            tasks: BinaryHeap::new(),
            clock: 0,
            is_partial: false,
            trail: Trail::default(),
            longest: trail::START,
            has_changed: vec![false; calls.len()],
            draft: Draft::new(node, layout),
            pending: Vec::new(),
            is_complete: false,
        }
    }

    /// `None` if there is no order among the tasks that were not dropped.
    fn run(mut self, initial: &M::State) -> Result<Option<Found>, Stop<M::Error>> {
        self.draft.node.state = self.states.intern(initial.clone(), self.budget);
        self.enter(0, 0)?;
        let mut from = self.draft.clone();
        while !self.is_complete {
            let Some(task) = self.tasks.pop() else {
                let offending = self.layout.completed[self.levels.end() - 1];
                let order = self.longest_order();
                return Ok((!self.is_partial).then_some(Found::Stuck { offending, order }));
            };
            let level = task.level as usize;
            if self.levels.load(level, task.row, &mut from) {
                self.perform(&task, &from)?;
            }
            if self.memory_bytes() > self.collect_at && !self.is_complete {
                self.collect(level)?;
            }
        }
        Ok(Some(Found::Complete(self.longest_order())))
    }

    fn perform(&mut self, task: &Task, from: &Draft) -> Result<(), Stop<M::Error>> {
        let level = task.level as usize;
        match task.branch {
            Branch::Pass => {
                self.schedule_open(level, task.row, from, 0, None);
                self.start_from(from);
                self.pass(level)
            }
            Branch::Open(index) => {
                let age = (index > 0).then_some(task.age.0);
                self.schedule_open(level, task.row, from, index as usize + 1, age);
                self.place_open(level, from, self.levels.get(level).open[index as usize])
            }
            Branch::Indeterminate(skipped) => {
                let kinds = self.levels.get(level).kinds;
                let end = kinds.min(kinds_after(skipped));
                if end < kinds {
                    self.schedule(
                        level,
                        task.row,
                        &from.node,
                        Branch::Indeterminate(end as u32),
                        None,
                    );
                }
                self.place_indeterminate(level, from, kinds - end..kinds - skipped as usize)
            }
        }
    }

    /// Adds the task for the next branch of `from`: the first open call from the index `start` on that
    /// can take effect, or else the indeterminate calls.
    fn schedule_open(
        &mut self,
        level: usize,
        row: u32,
        from: &Draft,
        start: usize,
        age: Option<u64>,
    ) {
        let open = &self.levels.get(level).open;
        let is_left =
            |open: &Open| !from.is_used(open.slot) && !self.machine.is_observer(open.action);
        if from.is_done(open[0].slot) && !is_left(&open[0]) {
            // Other calls can wait for the next level.
            return;
        }
        let has_twin = |index: usize| {
            let Open { action, slot, .. } = open[index];
            self.layout.is_repeated[open[index].call as usize]
                && open[..index].iter().any(|twin| {
                    twin.action == action
                        && !from.is_used(twin.slot)
                        && from.is_done(twin.slot) == from.is_done(slot)
                })
        };
        let state = from.node.state;
        let is_worth = |&index: &usize| {
            let one = &open[index];
            is_left(one) && !self.states.is_known_to_fail(state, one.action) && !has_twin(index)
        };
        match (start..open.len()).find(is_worth) {
            Some(index) => self.schedule(level, row, &from.node, Branch::Open(index as u32), age),
            None if self.levels.get(level).kinds == 0 => {}
            None => self.schedule(level, row, &from.node, Branch::Indeterminate(0), None),
        }
    }

    /// `age`: that of the previous task of the configuration, to keep its place among the others.
    fn schedule(&mut self, level: usize, row: u32, node: &Node, branch: Branch, age: Option<u64>) {
        let kinds = match branch {
            Branch::Indeterminate(skipped) => {
                self.levels.get(level).kinds.min(kinds_after(skipped))
            }
            Branch::Pass | Branch::Open(_) => 0,
        };
        let priority = match self.strategy {
            Strategy::Dive => {
                level as i64 - distance(u64::from(node.alternatives) * (kinds as u64 + 1))
            }
            // Configurations that have taken less come first, because they may dominate the others.
            Strategy::Sweep => {
                let taken = node.taken.count() + u32::from(kinds > 0);
                -((level as i64) << 32) - i64::from(taken)
            }
        };
        self.clock += 1;
        let age = Reverse(age.unwrap_or(self.clock));
        let is_direct = matches!(branch, Branch::Pass | Branch::Open(0));
        self.tasks.push(Task { priority, is_direct, age, level: level as u32, row, branch });
    }

    fn place_open(&mut self, level: usize, from: &Draft, open: Open) -> Result<(), Stop<M::Error>> {
        let before = from.node.state;
        let places = self.states.step(self.machine, before, open.action, self.budget)?;
        for place in places.clone() {
            let after = self.states.successor(place);
            if self.is_complete || after == before && from.is_done(open.slot) {
                continue;
            }
            self.start_from(from);
            if after == before {
                self.draft.set_done(open.slot);
            } else {
                self.has_changed[open.call as usize] = true;
                self.draft.set_used(open.slot);
            }
            let choice = self.states.choice(places.clone(), place);
            self.arrive(level, from, Placed { call: open.call, choice }, after)?;
        }
        Ok(())
    }

    fn place_indeterminate(
        &mut self,
        level: usize,
        from: &Draft,
        kinds: Range<usize>,
    ) -> Result<(), Stop<M::Error>> {
        let before = from.node.state;
        let invoked = self.levels.get(level).invoked;
        let kinds = self.layout.kinds[kinds].iter().rev();
        let left = kinds.map(|kind| (kind, from.node.taken.of(kind))).filter(|(kind, member)| {
            kind.members.get(*member).is_some_and(|&call| (call as usize) < invoked)
        });

        let mut steps = Vec::new();
        for batch in Vec::from_iter(left).chunks(BATCH_MAX) {
            if M::IS_REMOTE {
                let actions = batch.iter().map(|(kind, _)| kind.action);
                self.states.fetch(self.machine, before, actions, self.budget)?;
            }
            for &(kind, member) in batch {
                let places = self.states.step(self.machine, before, kind.action, self.budget)?;
                for place in places.clone().filter(|&place| self.states.successor(place) != before)
                {
                    let choice = self.states.choice(places.clone(), place);
                    steps.push((kind, member, choice, self.states.successor(place)));
                }
                self.check_memory()?;
            }
        }
        let alternatives = from.node.alternatives.saturating_mul(steps.len() as u32);
        for (kind, member, choice, after) in steps {
            self.start_from(from);
            self.draft.node.taken = from.node.taken.with(kind, member);
            self.draft.node.alternatives = alternatives;
            self.arrive(level, from, Placed { call: kind.members[member], choice }, after)?;
            if self.is_complete {
                break;
            }
        }
        Ok(())
    }

    fn start_from(&mut self, from: &Draft) {
        self.draft.copy_from(from);
        self.pending.clear();
    }

    /// Adds the draft, in which `placed` has just led from the configuration `from` to `state`.
    fn arrive(
        &mut self,
        level: usize,
        from: &Draft,
        placed: Placed,
        state: StateId,
    ) -> Result<(), Stop<M::Error>> {
        self.draft.node.state = state;
        self.pending.push(placed);
        self.observe(level, 0)?;
        let slot = self.levels.get(level).open[0].slot;
        if self.draft.is_used(slot) {
            return self.pass(level);
        }
        // If `from` has passed this level, the next one places the same calls after it.
        self.add(level, !from.is_done(slot))
    }

    /// Moves the draft past the completion of `level`, whose call is done.
    fn pass(&mut self, level: usize) -> Result<(), Stop<M::Error>> {
        self.draft.close(self.levels.get(level).open[0].slot);
        self.enter(level + 1, self.levels.get(level).invoked)
    }

    /// Adds the draft to the first level from `level` on whose call it has not used.
    /// `known`: the number of calls that were invoked before the previous level.
    fn enter(&mut self, mut level: usize, mut known: usize) -> Result<(), Stop<M::Error>> {
        while level < self.layout.completed.len() {
            let is_new = level == self.levels.end();
            if is_new {
                self.levels.extend(self.calls, self.layout);
                self.draft.node.alternatives = 1;
                self.budget.reach(self.levels.get(level).now);
            }
            self.observe(level, known)?;
            let slot = self.levels.get(level).open[0].slot;
            if !self.draft.is_used(slot) {
                self.add(level, true)?;
                if is_new {
                    self.longest = self.draft.node.trail;
                }
                return Ok(());
            }
            self.draft.close(slot);
            known = self.levels.get(level).invoked;
            level += 1;
        }
        self.record();
        self.longest = self.draft.node.trail;
        self.is_complete = true;
        Ok(())
    }

    /// Applies rule 1 to the draft, for the open calls from the index `first` on.
    fn observe(&mut self, level: usize, first: usize) -> Result<(), Stop<M::Error>> {
        let state = self.draft.node.state;
        let all = &self.levels.get(level).open;
        if M::IS_REMOTE {
            let left = all.iter().filter(|open| !self.draft.is_done(open.slot));
            self.states.fetch(self.machine, state, left.map(|open| open.action), self.budget)?;
        }
        for index in 0..all.len() {
            let open = self.levels.get(level).open[index];
            let call = open.call as usize;
            if call < first || self.has_changed[call] || self.draft.is_done(open.slot) {
                continue;
            }
            let places = self.states.step(self.machine, state, open.action, self.budget)?;
            if let Some(place) = places.clone().find(|&place| self.states.successor(place) == state)
            {
                self.draft.set_done(open.slot);
                self.pending
                    .push(Placed { call: open.call, choice: self.states.choice(places, place) });
            } else if !places.is_empty() {
                self.has_changed[call] = true;
            }
            self.check_memory()?;
        }
        Ok(())
    }

    /// Adds the draft to `level`, with its first task, unless it is dominated.
    fn add(&mut self, level: usize, may_pass: bool) -> Result<(), Stop<M::Error>> {
        self.budget.count()?;
        let before = self.draft.node.trail;
        if !self.pending.is_empty() {
            self.draft.node.trail = self.trail.next() + self.pending.len() as u32 - 1;
        }
        let Some(row) = self.levels.insert(level, &self.draft) else { return Ok(()) };
        self.draft.node.trail = before;
        self.record();

        let node = self.draft.node.clone();
        let is_done = self.draft.is_done(self.levels.get(level).open[0].slot);
        let branch = if is_done && may_pass { Branch::Pass } else { Branch::Open(0) };
        self.schedule(level, row, &node, branch, None);
        Ok(())
    }

    /// Moves the pending steps of the draft to the trail.
    fn record(&mut self) {
        for Placed { call, choice } in self.pending.drain(..) {
            let before = std::mem::replace(&mut self.draft.node.trail, self.trail.next());
            self.trail.push(before, call, choice.0);
        }
    }

    /// A call that was first done by rule 1 and then used counts only the second time.
    fn longest_order(&self) -> Vec<Placed> {
        let mut is_placed = vec![false; self.calls.len()];
        let steps = self.trail.path(self.longest).into_iter().rev();
        let steps =
            steps.filter(|step| !std::mem::replace(&mut is_placed[step.operation as usize], true));
        let mut order = Vec::from_iter(
            steps.map(|step| Placed { call: step.operation, choice: Choice(step.tag) }),
        );
        order.reverse();
        order
    }

    fn memory_bytes(&mut self) -> u64 {
        let tasks = (2 * self.tasks.len() * size_of::<Task>()) as u64;
        let others = self.states.memory_bytes() + self.levels.bytes + self.trail.memory_bytes();
        self.budget.gauge.corrected(others + tasks)
    }

    /// Fails if the steps of one task, between which nothing can be freed, exceed the bound.
    fn check_memory(&mut self) -> Result<(), Stop<M::Error>> {
        let bound = self.budget.memory_bytes();
        if self.memory_bytes() > bound.saturating_add(bound / 8) {
            return Err(Stop::Limit(Limit::Memory));
        }
        Ok(())
    }

    /// Frees memory. Fails if too little is left to go on. `current`: the level of the last task.
    fn collect(&mut self, current: usize) -> Result<(), Stop<M::Error>> {
        let bound = self.budget.memory_bytes();
        let is_dive = self.strategy == Strategy::Dive;
        self.forget_before(if is_dive { current.saturating_sub(LEVELS_KEPT) } else { 0 });
        while is_dive
            && self.memory_bytes() > bound / 2
            && self.levels.first + 1 < self.levels.end()
        {
            self.forget_before(self.levels.first.midpoint(self.levels.end()));
        }

        // With less room, the search would spend its time on collections.
        let used = self.memory_bytes();
        if used > bound - bound / 8 || self.trail.is_full() {
            return Err(Stop::Limit(Limit::Memory));
        }
        self.collect_at = next_collection(used, bound);
        Ok(())
    }

    /// Drops the tasks before `level`, and frees all that the others do not need.
    fn forget_before(&mut self, level: usize) {
        let count = self.tasks.len();
        self.tasks.retain(|task| task.level as usize >= level);
        self.tasks.shrink_to_fit();
        self.is_partial |= self.tasks.len() < count;
        let needed = self.tasks.iter().map(|task| task.level as usize).min();
        self.levels.forget_before(needed.unwrap_or(usize::MAX));
        self.states.collect(self.levels.nodes().map(|node| node.state));
        let trails = self.levels.nodes().map(|node| &mut node.trail);
        self.trail.sweep(trails.chain([&mut self.longest]));
        self.trail.shrink();
    }
}

/// The memory at which to collect again, if `used` bytes are left. It leaves room for the steps of a task.
fn next_collection(used: u64, bound: u64) -> u64 {
    COLLECTED_BYTES_MIN.max(2 * used).min(bound / 4 * 3).max(used + bound.min(used) / 8)
}

/// Number of kinds that have been tried after the branch that skips `skipped`. A call that timed out usually
/// takes effect soon, or never, so the most recent ones get a branch of their own.
fn kinds_after(skipped: u32) -> usize {
    4 * (skipped as usize).max(1)
}

/// Number of levels that a dive goes back before it tries one of this many `alternatives`.
fn distance(alternatives: u64) -> i64 {
    (16 * (alternatives - 1)).isqrt() as i64
}

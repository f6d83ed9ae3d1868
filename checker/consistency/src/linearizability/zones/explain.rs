//! Builds violations and their counterexamples.

use std::collections::BTreeSet;

use super::super::spec::observed;
use super::super::verdict::{Cause, Evidence, Violation};
use super::blocks::{BEFORE_ALL, Blocks, Member, Zone};
use super::facts::{Facts, INITIAL, NONE};
use crate::history::{Operation, Rank, Value};

/// The violations found so far, at most one for each offending operation: a stale read contradicts
/// every later write, but is a single error.
pub(super) struct Found<'a> {
    pub(super) facts: &'a Facts<'a>,
    pub(super) blocks: &'a Blocks,
    offending: BTreeSet<u32>,
    violations: Vec<Violation>,
    omitted: u64,
    /// The extremes of all blocks, computed for the first violation that needs them.
    extremes: Option<Extremes>,
}

/// For each level, extreme ranks in its block, with their operations. They find the members closest
/// to a moment without a search through a long chain.
#[derive(Default)]
struct Extremes {
    /// For each level, the first completion on it and on later levels.
    completed: Vec<(i64, u32)>,
    /// For each level, the last invocation on it and on earlier levels.
    invoked: Vec<(i64, u32)>,
}

/// Maximum number of violations per key; further ones are only counted.
const VIOLATIONS_MAX: usize = 1_000;

/// The operations of a counterexample.
#[derive(Default)]
struct Counterexample {
    operations: Vec<u32>,
    /// The operations of the counterexample whose old value does not matter.
    blind: Vec<u32>,
}

impl<'a> Found<'a> {
    /// Starts with the violations that do not depend on the order of blocks. `aborted`: the values
    /// of writes that did not happen.
    pub(super) fn new(facts: &'a Facts<'a>, blocks: &'a Blocks, aborted: &[Value]) -> Found<'a> {
        let (offending, violations, omitted, extremes) = Default::default();
        let mut found = Found { facts, blocks, offending, violations, omitted, extremes };
        for &offending in &facts.contradictions {
            found.add(Cause::Contradiction, found.with_witnesses(&[offending]), offending, NONE);
        }
        let aborted: BTreeSet<Value> = match facts.phantoms.is_empty() {
            true => BTreeSet::new(),
            false => aborted.iter().copied().collect(),
        };
        for &offending in &facts.phantoms {
            let seen = observed(&facts.operations[offending as usize].action);
            let is_aborted = seen.is_some_and(|value| aborted.contains(&value));
            let cause = if is_aborted { Cause::Aborted } else { Cause::Phantom };
            found.add(cause, found.with_witnesses(&[offending]), offending, NONE);
        }
        for cycle in &blocks.cycles {
            let first = |&&index: &&u32| facts.operations[index as usize].invoke;
            let offending = *cycle.iter().max_by_key(first).expect("a cycle has members");
            found.add(Cause::CasCycle, found.with_witnesses(cycle), offending, NONE);
        }
        blocks.pairs.iter().for_each(|&pair| found.double_cas(pair));
        found
    }

    /// Returns the violations in the order in which they become apparent, and the number of further
    /// ones.
    pub(super) fn finish(mut self) -> (Vec<Violation>, u64) {
        self.violations.sort_by_key(Violation::shows_at);
        (self.violations, self.omitted)
    }

    fn double_cas(&mut self, [first, second]: [u32; 2]) {
        let mut counterexample = self.with_witnesses(&[first, second]);
        let writer = self.facts.writer[self.facts.sees[first as usize] as usize];
        // In a cycle, the writer can already be there, because it observed one of the new values.
        if writer != NONE && !counterexample.operations.contains(&writer) {
            counterexample.operations.push(writer);
            counterexample.blind.push(writer);
        }
        self.add(Cause::DoubleCas, counterexample, second, first);
    }

    /// Records that `later` completed before the invocation of an operation that precedes it in
    /// their block.
    pub(super) fn disorder(&mut self, block: usize, later: Member) {
        let Found { facts: &Facts { operations, .. }, blocks, .. } = *self;
        let completed = operations[later.operation as usize].complete;
        let is_after =
            |&index: &u32| index != NONE && operations[index as usize].invoke > completed;
        let member = |level: usize, operation| Member { operation, level: level as u32 };
        let below = blocks.levels(block).start..later.level as usize;
        // If a value was written too late, its earlier observers are not the offending ones.
        let writer = |&level: &usize| is_after(&blocks.writers[level]);
        if let Some(level) = (below.start..below.end + 1).rev().find(writer) {
            let earlier = member(level, blocks.writers[level]);
            let counterexample = self.chains([[earlier, later]]);
            let (offending, conflicting) = (later.operation, earlier.operation);
            return self.add(Cause::FromTheFuture, counterexample, offending, conflicting);
        }
        let observer = |level| {
            let observers = blocks.observers(level).iter().copied();
            Some(member(level, observers.into_iter().find(is_after)?))
        };
        let earlier = below.rev().find_map(observer).expect("its invocation was seen");
        let (cause, conflicting) = self.newer(earlier.operation, later);
        self.add(cause, self.chains([[earlier, later]]), earlier.operation, conflicting);
    }

    /// Records that the forward zones of two blocks overlap, `before` being the one that starts
    /// first.
    pub(super) fn interleaved(&mut self, before: &Zone, after: &Zone) {
        let operations = self.facts.operations;
        // Try whether the start of the later block is enough.
        let inner = after.lo.member;
        let beginning = [self.blocks.writers[inner.level as usize], inner.operation];
        let invoked = |index: u32| i64::from(operations[index as usize].invoke.0);
        let last = beginning.into_iter().map(invoked).max().expect("there are two");
        if last > before.lo.rank {
            let outer = self.closest(before, last, after.lo.rank);
            let offending = outer[1].operation;
            let (cause, conflicting) = self.newer(offending, inner);
            return self.add(cause, self.chains([outer, [inner, inner]]), offending, conflicting);
        }
        let outer = self.closest(before, after.hi.rank, after.lo.rank);
        let completed = match outer[0].operation {
            NONE => BEFORE_ALL,
            first => operations[first as usize].complete.0.into(),
        };
        let writer = self.blocks.writers[outer[0].level as usize];
        if writer != NONE && invoked(writer) > after.lo.rank {
            // This value was written and seen within the later block, whose end is therefore stale.
            let around = self.closest(after, invoked(writer), completed);
            let offending = around[1].operation;
            let (cause, conflicting) = self.newer(offending, outer[0]);
            return self.add(cause, self.chains([around, [outer[0]; 2]]), offending, conflicting);
        }
        let offending = outer[1].operation;
        let inner = self.closest(after, invoked(offending), completed);
        let (_, conflicting) = self.newer(offending, inner[0]);
        self.add(Cause::Interleaved, self.chains([outer, inner]), offending, conflicting);
    }

    /// Returns two members of the block of `zone`: one that completed before `until`, on the last
    /// such level, and one that was invoked after `from`, on the first such level. Both must exist.
    fn closest(&mut self, zone: &Zone, until: i64, from: i64) -> [Member; 2] {
        let Found { facts, blocks, .. } = *self;
        let extremes = self.extremes.get_or_insert_with(|| Extremes::of(facts.operations, blocks));
        let levels = blocks.levels(zone.block);
        let completed = &extremes.completed[levels.clone()];
        let invoked = &extremes.invoked[levels.clone()];
        let member = |of: &[(i64, u32)], at: usize| Member {
            operation: of[at].1,
            level: (levels.start + at) as u32,
        };
        let early = member(completed, completed.partition_point(|&(rank, _)| rank < until) - 1);
        let mut late = member(invoked, invoked.partition_point(|&(rank, _)| rank <= from));

        let is_late = |index: u32| {
            index != NONE && from < i64::from(facts.operations[index as usize].invoke.0)
        };
        if is_late(early.operation) {
            return [early, early];
        }
        // If a compare-and-set came too late, the observers of its new value are not to blame.
        let writer = blocks.writers[late.level as usize];
        if is_late(writer) && facts.is_cas(writer) {
            late.operation = writer;
        }
        [early, late]
    }

    /// Returns the cause and the conflicting operation if `offending` saw an older value than
    /// `newer`: the writer of the newer value, if it had completed, otherwise `newer`.
    fn newer(&self, offending: u32, newer: Member) -> (Cause, u32) {
        let operations = self.facts.operations;
        let writer = self.blocks.writers[newer.level as usize];
        let invoke = operations[offending as usize].invoke;
        let is_written = writer != NONE && operations[writer as usize].complete < invoke;
        match is_written {
            true => (Cause::Stale, writer),
            false => (Cause::WentBack, newer.operation),
        }
    }

    /// Records that the backward zone `inner` lies in the forward zone `around`, which must be
    /// contiguous.
    pub(super) fn swallowed(&mut self, around: &Zone, inner: &Zone) {
        let Found { facts, blocks, .. } = *self;
        let outer = self.closest(around, inner.hi.rank, inner.lo.rank);
        let offending = outer[1].operation;
        let (cause, conflicting) = self.newer(offending, inner.lo.member);
        let completed = facts.operations[inner.lo.member.operation as usize].complete.0;
        let levels = blocks.levels(inner.block);
        let is_unseen = levels.len() == 1 && blocks.observers(levels.start).is_empty();
        let is_built_upon = facts.is_cas(offending) || around.goes_on_after(completed);
        let cause = match is_unseen && is_built_upon {
            true => Cause::LostWrite,
            false => cause,
        };
        let counterexample = self.chains([outer, [inner.lo.member, inner.hi.member]]);
        self.add(cause, counterexample, offending, conflicting);
    }

    fn add(
        &mut self,
        cause: Cause,
        mut counterexample: Counterexample,
        offending: u32,
        conflicting: u32,
    ) {
        if !self.offending.insert(offending) {
            return;
        }
        if self.violations.len() == VIOLATIONS_MAX {
            self.omitted += 1;
            return;
        }
        counterexample.operations.sort_unstable();
        counterexample.operations.dedup();
        if !matches!(cause, Cause::FromTheFuture | Cause::CasCycle)
            && let Some(operations) = counterexample.chain_from_the_future(self.facts)
        {
            // That result alone is impossible, so it proves nothing about the other operations.
            self.offending.remove(&offending);
            let observer = operations[0];
            let writer = operations[operations.len() - 1];
            let chain = Counterexample { operations, blind: vec![writer] };
            return self.add(Cause::FromTheFuture, chain, observer, writer);
        }
        let place = |index: u32| counterexample.operations.iter().position(|&other| other == index);
        let evidence = counterexample.operations.iter().map(|&index| {
            let operation = self.facts.operations[index as usize];
            if counterexample.blind.contains(&index) {
                Evidence::blind(operation)
            } else {
                Evidence::plain(operation)
            }
        });
        let evidence = evidence.collect();
        let offending = place(offending).expect("the offending operation is in the counterexample");
        let conflicting = place(conflicting);
        self.violations.push(Violation { cause, evidence, offending, conflicting });
    }

    /// Creates a counterexample from `operations`, and those that prove that they took effect.
    fn with_witnesses(&self, operations: &[u32]) -> Counterexample {
        let mut counterexample = Counterexample::default();
        counterexample.operations.extend(operations);
        operations.iter().for_each(|&operation| counterexample.show(self.facts, operation));
        counterexample
    }

    /// Creates a counterexample from pairs of members, each of one block, and the writes between
    /// them.
    fn chains<const PAIRS: usize>(&self, pairs: [[Member; 2]; PAIRS]) -> Counterexample {
        let mut counterexample = Counterexample::default();
        pairs.iter().for_each(|pair| counterexample.chain(self.facts, self.blocks, pair));
        counterexample
    }
}

impl Extremes {
    fn of(operations: &[Operation], blocks: &Blocks) -> Extremes {
        let mut extremes = Extremes::default();
        for (level, &writer) in blocks.writers.iter().enumerate() {
            let observers = blocks.observers(level).iter().copied();
            let members = observers.chain(Some(writer)).map(|index| match index {
                NONE => (BEFORE_ALL, BEFORE_ALL, NONE),
                _ => {
                    let Operation { invoke, complete, .. } = operations[index as usize];
                    (invoke.0.into(), complete.0.into(), index)
                }
            });
            let completed = members.clone().map(|(_, complete, index)| (complete, index)).min();
            let invoked = members.map(|(invoke, _, index)| (invoke, index)).max();
            extremes.completed.extend(completed);
            extremes.invoked.extend(invoked);
        }
        for levels in (0..blocks.count()).map(|block| blocks.levels(block)) {
            for level in levels.clone().skip(1) {
                extremes.invoked[level] = extremes.invoked[level].max(extremes.invoked[level - 1]);
            }
            for level in levels.rev().skip(1) {
                let later = extremes.completed[level + 1];
                extremes.completed[level] = extremes.completed[level].min(later);
            }
        }
        extremes
    }
}

impl Counterexample {
    /// Adds `members` of one block, and the writers of the values between them. The first of these
    /// writers counts as blind, so its old value needs no explanation.
    fn chain(&mut self, facts: &Facts<'_>, blocks: &Blocks, members: &[Member; 2]) {
        let [one, other] = members.map(|member| member.level);
        let first = one.min(other);
        for level in first..=one.max(other) {
            let writer = blocks.writers[level as usize];
            if writer != NONE {
                self.operations.push(writer);
            }
        }
        let writer = blocks.writers[first as usize];
        if writer != NONE && facts.is_cas(writer) {
            self.blind.push(writer);
        }
        for member in members.iter().filter(|member| member.operation != NONE) {
            self.operations.push(member.operation);
            self.show(facts, member.operation);
        }
    }

    /// Returns an operation that completed before a write on which its result depends was invoked, the
    /// indeterminate compare-and-sets between them, and that write. The operations must be sorted.
    fn chain_from_the_future(&self, facts: &Facts<'_>) -> Option<Vec<u32>> {
        let counts_whole = |index: &u32| {
            self.operations.binary_search(index).is_ok() && !self.blind.contains(index)
        };
        let mut observers = self.operations.iter().copied().filter(counts_whole);
        observers.find_map(|observer| {
            let end = facts.operations[observer as usize].complete;
            if end == Rank::NEVER {
                return None;
            }
            let mut chain = vec![observer];
            loop {
                let last = chain[chain.len() - 1];
                let value = facts.sees[last as usize];
                if value == NONE || value == INITIAL || facts.is_unexplained[value as usize] {
                    break;
                }
                let writer = facts.writer[value as usize];
                chain.push(writer);
                if end < facts.operations.get(writer as usize)?.invoke {
                    return Some(chain);
                }
                if facts.shown_by[writer as usize] != last || !counts_whole(&writer) {
                    break;
                }
            }
            None
        })
    }

    /// Adds the operations that prove that the indeterminate `operation` took effect.
    fn show(&mut self, facts: &Facts<'_>, mut operation: u32) {
        while facts.shown_by[operation as usize] != NONE {
            operation = facts.shown_by[operation as usize];
            self.operations.push(operation);
        }
    }
}

//! Groups operations into blocks, and defines the time that a block needs.

use super::facts::{Facts, INITIAL, NONE};

/// The blocks of a key, with the levels of all blocks in a row; see [`zones`](super). The first
/// block is that of the initial value.
#[derive(Default)]
pub(super) struct Blocks {
    /// The first level of each block, then the number of all levels.
    pub(super) starts: Vec<u32>,
    /// The operation that wrote the value of each level. `NONE` for the initial value.
    pub(super) writers: Vec<u32>,
    /// The start of each level in `observers`, then the length of `observers`.
    observer_starts: Vec<u32>,
    /// The operations that only observed, ordered by level and invocation.
    observers: Vec<u32>,
    /// Compare-and-sets that replaced the same value. The second one belongs to no block.
    pub(super) pairs: Vec<[u32; 2]>,
    /// Compare-and-sets that each depend on the one before, in a cycle. They belong to no block.
    pub(super) cycles: Vec<Vec<u32>>,
}

/// An operation of a block, with its level in [`Blocks`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Member {
    /// The index of the operation. `NONE` stands for a virtual write of the initial value.
    pub(super) operation: u32,
    pub(super) level: u32,
}

/// The rank of an invocation or a completion, and the member of a block to which it belongs.
#[derive(Clone, Copy)]
pub(super) struct Mark {
    pub(super) rank: i64,
    pub(super) member: Member,
}

/// The time that a block needs: all of it from `lo` to `hi` if `lo < hi` (forward), otherwise any
/// moment from `hi` to `lo` (backward).
#[derive(Clone, Copy)]
pub(super) struct Zone {
    pub(super) block: usize,
    /// The first completion in the block.
    pub(super) lo: Mark,
    /// The last invocation in the block.
    pub(super) hi: Mark,
    /// The rank of the second to last invocation in the block. [`BEFORE_ALL`] if there is none.
    pub(super) hi_before: i64,
}

/// The rank of the virtual write of the initial value.
pub(super) const BEFORE_ALL: i64 = -1;

impl Zone {
    pub(super) fn is_forward(&self) -> bool {
        self.lo.rank < self.hi.rank
    }

    /// Whether at least two operations of the block were invoked after `rank`.
    pub(super) fn goes_on_after(&self, rank: u32) -> bool {
        self.hi_before > i64::from(rank)
    }
}

impl Blocks {
    pub(super) fn of(facts: &Facts<'_>) -> Blocks {
        let (next, pairs) = successors(facts);
        let mut level_of = vec![NONE; facts.writer.len()];
        let mut blocks = Blocks { pairs, ..Blocks::default() };
        blocks.follow(facts, &next, NONE, INITIAL, &mut level_of);
        for index in 0..facts.operations.len() {
            let value = facts.makes[index];
            if facts.is_effective[index] && facts.sees[index] == NONE && value != INITIAL {
                blocks.follow(facts, &next, index as u32, value, &mut level_of);
            } else if facts.is_effective[index] && facts.sees[index] == NONE {
                // A write of the initial value. Its observers are left out as ambiguous.
                blocks.starts.push(blocks.writers.len() as u32);
                blocks.writers.push(index as u32);
            }
        }
        blocks.starts.push(blocks.writers.len() as u32);
        blocks.attach_observers(facts, &level_of);
        blocks.cycles = cycles(facts, &level_of);
        blocks
    }

    /// Adds the block that starts with `value`, written by `writer`. `next`: from [`successors`].
    fn follow(
        &mut self,
        facts: &Facts<'_>,
        next: &[u32],
        mut writer: u32,
        mut value: u32,
        level_of: &mut [u32],
    ) {
        self.starts.push(self.writers.len() as u32);
        loop {
            let level = self.writers.len() as u32;
            self.writers.push(writer);
            if facts.is_unexplained[value as usize] {
                return;
            }
            level_of[value as usize] = level;
            writer = next[value as usize];
            if writer == NONE {
                return;
            }
            value = facts.makes[writer as usize];
        }
    }

    fn attach_observers(&mut self, facts: &Facts<'_>, level_of: &[u32]) {
        let level = |index: usize| match facts.sees[index] {
            _ if facts.makes[index] != NONE || facts.operations[index].is_indeterminate() => NONE,
            NONE => NONE,
            value => level_of[value as usize],
        };
        let levels: Vec<u32> = (0..facts.operations.len()).map(level).collect();
        let mut ends = vec![0; self.writers.len() + 1];
        for &level in levels.iter().filter(|level| **level != NONE) {
            ends[level as usize + 1] += 1;
        }
        for level in 1..ends.len() {
            ends[level] += ends[level - 1];
        }
        self.observer_starts.clone_from(&ends);
        self.observers = vec![0; ends[ends.len() - 1] as usize];
        for (index, &level) in levels.iter().enumerate().filter(|(_, level)| **level != NONE) {
            let end = &mut ends[level as usize];
            self.observers[*end as usize] = index as u32;
            *end += 1;
        }
    }

    pub(super) fn count(&self) -> usize {
        self.starts.len() - 1
    }

    pub(super) fn levels(&self, block: usize) -> std::ops::Range<usize> {
        self.starts[block] as usize..self.starts[block + 1] as usize
    }

    /// Appends the operations of `block` to `witness`, in a legal order.
    pub(super) fn append_members(&self, block: usize, witness: &mut Vec<u32>) {
        for level in self.levels(block) {
            witness.extend(Some(self.writers[level]).filter(|writer| *writer != NONE));
            witness.extend_from_slice(self.observers(level));
        }
    }

    pub(super) fn observers(&self, level: usize) -> &[u32] {
        let (from, to) = (self.observer_starts[level], self.observer_starts[level + 1]);
        &self.observers[from as usize..to as usize]
    }
}

/// Returns the index of the compare-and-set that replaced each value, or `NONE`, and the pairs that
/// replaced the same value.
fn successors(facts: &Facts<'_>) -> (Vec<u32>, Vec<[u32; 2]>) {
    let (mut next, mut pairs) = (vec![NONE; facts.writer.len()], Vec::new());
    for index in 0..facts.operations.len() as u32 {
        let old = facts.sees[index as usize];
        if !facts.is_effective[index as usize] || old == NONE {
            continue;
        }
        // The value has no level in any block.
        if facts.is_unexplained[old as usize] {
            continue;
        }
        match next[old as usize] {
            NONE => next[old as usize] = index,
            first => pairs.push([first, index]),
        }
    }
    (next, pairs)
}

/// Returns compare-and-sets that depend on each other in a cycle and so belong to no block. The
/// others without a block depend on unexplained values, or on violations that are already recorded.
fn cycles(facts: &Facts<'_>, level_of: &[u32]) -> Vec<Vec<u32>> {
    let (mut visit, mut cycles) = (vec![NONE; facts.operations.len()], Vec::new());
    for start in 0..facts.operations.len() as u32 {
        if !facts.is_effective[start as usize] || !facts.is_cas(start) {
            continue;
        }
        let mut at = start;
        while visit[at as usize] == NONE {
            visit[at as usize] = start;
            let old = facts.sees[at as usize] as usize;
            let is_end = old == INITIAL as usize || facts.is_unexplained[old];
            if is_end || level_of[old] != NONE || !facts.is_cas(facts.writer[old]) {
                at = NONE;
                break;
            }
            at = facts.writer[old];
        }
        if at == NONE || visit[at as usize] != start {
            continue;
        }
        let before = |at: u32| facts.writer[facts.sees[at as usize] as usize];
        let mut cycle = vec![at];
        let mut other = before(at);
        while other != at {
            cycle.push(other);
            other = before(other);
        }
        cycles.push(cycle);
    }
    cycles
}

//! Reduces a history to its ambiguous operations, so that the search need not order the others.
//!
//! An operation is *ambiguous* if it uses a repeated value, or a value that compare-and-sets connect
//! to one. The others form blocks. A block affects the rest of the history only by overwriting the
//! key during its zone, so a placeholder can stand for it:
//!
//! ```text
//!   backward zone   a write that lasts as long as the zone, and is never observed
//!   forward zone    a write at the start of the zone, and a read of its value at the end
//! ```
//! All blocks whose zones lie between the same two ambiguous events share one placeholder. This
//! loses no verdict: whatever a linearization has between these blocks starts with a write, and is
//! open at one of the two events. So it can move before the first block or after the last one.

use super::super::search::{Outcome, search};
use super::super::spec::Register;
use super::blocks::{BEFORE_ALL, Blocks};
use super::explain::Found;
use super::facts::{Facts, INITIAL, NONE, Numbering};
use super::order::Zones;
use super::periods;
use crate::bounds::{Bounds, Undecided};
use crate::history::{Action, Operation, Rank, Seen, Value};

/// The result of [`decide`].
pub(in super::super) enum Decision {
    /// A linearization, as indexes into the operations.
    Linearizable(Vec<u32>),
    Impossible,
    Undecided(Undecided),
    /// A search of the whole history is as fast, or is the only method.
    Irreducible,
}

/// A history is not reduced if more than this share of its operations is ambiguous.
const AMBIGUOUS_PERCENT_MAX: usize = 90;

/// Blocks that take effect in a row.
struct Group {
    blocks: Vec<usize>,
    /// The ranks of the first completion and the last invocation.
    lo: i64,
    hi: i64,
}

/// The part of a witness for which an operation of the reduced history stands.
enum Origin {
    Operation(u32),
    Blocks(Vec<usize>),
}

/// Decides whether the operations of one key, without appends, are linearizable.
pub(in super::super) fn decide(
    operations: &[Operation],
    initial: Value,
    bounds: &Bounds,
    numbering: &mut Numbering,
) -> Decision {
    if !operations.iter().all(is_reducible) {
        return Decision::Irreducible;
    }
    let renamed = periods::renamed(&Facts::of(operations, initial, numbering));
    let facts = Facts::of(&renamed, Value(INITIAL), numbering);
    let is_ambiguous = ambiguous_values(&facts);
    let mut reduced = ambiguous_operations(&facts, &is_ambiguous);
    if 100 * reduced.len() > AMBIGUOUS_PERCENT_MAX * operations.len() {
        return Decision::Irreducible;
    }

    let blocks = Blocks::of(&facts);
    let mut found = Found::new(&facts, &blocks, &[]);
    let zones = Zones::of(&mut found);
    if !found.finish().0.is_empty() {
        return Decision::Impossible;
    }
    if reduced.is_empty() {
        return Decision::Linearizable(zones.witness(&facts, &blocks));
    }

    let is_certain = |block: usize| match blocks.writers[blocks.levels(block).start] {
        NONE => !is_ambiguous[INITIAL as usize],
        writer => !is_ambiguous[facts.makes[writer as usize] as usize],
    };
    let unused_values = (facts.writer.len() as u32..).map(Value);
    for (group, value) in groups(&zones, &reduced, is_certain).into_iter().zip(unused_values) {
        group.add_placeholder(value, &mut reduced);
    }
    search_reduced(reduced, &blocks, bounds)
}

/// Whether the result of `operation` is explained by one value, and its ranks can be doubled.
fn is_reducible(operation: &Operation) -> bool {
    let last = if operation.is_indeterminate() { operation.invoke } else { operation.complete };
    match operation.action {
        Action::Cas { seen: Seen::NotOld, .. } => false,
        Action::Cas { old, seen: Seen::Current(value), .. } if old == value => false,
        _ => last.0 < u32::MAX / 2,
    }
}

/// For each value, whether it is repeated, or connected to a repeated one by compare-and-sets.
fn ambiguous_values(facts: &Facts<'_>) -> Vec<bool> {
    let mut is_ambiguous = facts.is_unexplained.clone();
    if !facts.is_ambiguous {
        return is_ambiguous;
    }
    let mut links = Vec::new();
    for (&old, &new) in facts.sees.iter().zip(&facts.makes) {
        if old != NONE && new != NONE {
            links.extend([(old, new), (new, old)]);
        }
    }
    links.sort_unstable();

    let values = 0..is_ambiguous.len() as u32;
    let mut stack: Vec<u32> = values.filter(|&value| is_ambiguous[value as usize]).collect();
    while let Some(value) = stack.pop() {
        let first = links.partition_point(|&(from, _)| from < value);
        for &(_, other) in links[first..].iter().take_while(|&&(from, _)| from == value) {
            if !std::mem::replace(&mut is_ambiguous[other as usize], true) {
                stack.push(other);
            }
        }
    }
    is_ambiguous
}

fn ambiguous_operations(facts: &Facts<'_>, is_ambiguous: &[bool]) -> Vec<(Operation, Origin)> {
    let mut ambiguous = Vec::new();
    for (index, &operation) in facts.operations.iter().enumerate() {
        let values = [facts.sees[index], facts.makes[index]];
        if values.iter().any(|&value| value != NONE && is_ambiguous[value as usize]) {
            let action = periods::action(values[0], values[1]);
            ambiguous.push((Operation { action, ..operation }, Origin::Operation(index as u32)));
        }
    }
    ambiguous
}

/// Groups the blocks for which `is_certain` is true, by the events of `ambiguous` around them.
fn groups(
    zones: &Zones,
    ambiguous: &[(Operation, Origin)],
    is_certain: impl Fn(usize) -> bool,
) -> Vec<Group> {
    let events = ambiguous.iter().flat_map(|(operation, _)| [operation.invoke, operation.complete]);
    let mut events: Vec<i64> = events.map(|rank| rank.0.into()).collect();
    events.sort_unstable();

    let mut groups = Vec::new();
    let mut group_of_gap = vec![None; events.len() + 1];
    for zone in zones.ordered().filter(|zone| is_certain(zone.block)) {
        let [lo, hi] = [zone.lo.rank, zone.hi.rank];
        let gap = events.partition_point(|&event| event < lo.min(hi));
        let mut index = groups.len();
        if events.get(gap).is_none_or(|&next| lo.max(hi) < next) {
            index = *group_of_gap[gap].get_or_insert(index);
        }
        if index == groups.len() {
            groups.push(Group { blocks: Vec::new(), lo, hi });
        }
        let group = &mut groups[index];
        group.blocks.push(zone.block);
        group.lo = group.lo.min(lo);
        group.hi = group.hi.max(hi);
    }
    groups
}

impl Group {
    /// Adds the operations that stand for the group to `reduced`. No other one may use `value`.
    fn add_placeholder(self, value: Value, reduced: &mut Vec<(Operation, Origin)>) {
        let Group { blocks, lo, hi } = self;
        if hi == BEFORE_ALL {
            // The initial value, which was never observed.
            return;
        }
        let mut add = |action, invoke: i64, complete: i64, blocks| {
            let [invoke, complete] = [invoke, complete].map(|rank| Rank(rank as u32));
            let operation = Operation { process: 0, invoke, complete, action };
            reduced.push((operation, Origin::Blocks(blocks)));
        };
        if lo == BEFORE_ALL {
            add(Action::Read(Value(INITIAL)), hi, hi, blocks);
        } else if lo < hi {
            add(Action::Write(value), lo, lo, blocks);
            add(Action::Read(value), hi, hi, Vec::new());
        } else {
            add(Action::Write(value), hi, lo, blocks);
        }
    }
}

/// Searches the reduced history, and converts the result to one for the whole history.
fn search_reduced(
    mut reduced: Vec<(Operation, Origin)>,
    blocks: &Blocks,
    bounds: &Bounds,
) -> Decision {
    reduced.sort_unstable_by_key(|(operation, _)| operation.invoke);
    let (mut operations, origins): (Vec<Operation>, Vec<Origin>) = reduced.into_iter().unzip();
    if !operations.is_sorted_by(|one, next| one.invoke < next.invoke) {
        // A caller of the library has given two events the same rank.
        return Decision::Irreducible;
    }
    // Doubled ranks let a placeholder start and complete within one event.
    for operation in &mut operations {
        operation.invoke.0 *= 2;
        if !operation.is_indeterminate() {
            operation.complete.0 = 2 * operation.complete.0 + 1;
        }
    }

    let order = match search(&mut Register::new(Value(INITIAL)), &operations, bounds) {
        Outcome::Linearizable(order) => order,
        Outcome::Impossible(_) => return Decision::Impossible,
        Outcome::Undecided(undecided) => {
            let reached = Rank(undecided.reached.0 / 2);
            return Decision::Undecided(Undecided { reached, ..undecided });
        }
    };
    let mut witness = Vec::new();
    for index in order {
        match &origins[index as usize] {
            Origin::Operation(operation) => witness.push(*operation),
            Origin::Blocks(group) => {
                for &block in group {
                    blocks.append_members(block, &mut witness);
                }
            }
        }
    }
    Decision::Linearizable(witness)
}

//! Orders blocks, or finds those that cannot be ordered.
//!
//! A block occupies the time from its earliest completion to its latest invocation, if that
//! completion comes first. A history is valid exactly if the operations of each block have a legal
//! order, no two occupied intervals overlap, and each other block can take effect outside all
//! occupied intervals.

use super::blocks::{BEFORE_ALL, Blocks, Mark, Member, Zone};
use super::explain::Found;
use super::facts::{Facts, NONE};

/// The [`Zone`] of each block without a violation.
pub(super) struct Zones {
    /// The forward zones and that of the initial value. They are disjoint and ordered by `lo`.
    forward: Vec<Zone>,
    backward: Vec<Zone>,
}

impl Zones {
    /// Orders the blocks, and adds the violations that prevent this to `found`.
    pub(super) fn of(found: &mut Found<'_>) -> Zones {
        let (mut all, mut backward) = (Vec::new(), Vec::new());
        for block in 0..found.blocks.count() {
            let Some(zone) = zone(block, found) else { continue };
            match zone.is_forward() || block == 0 {
                true => all.push(zone),
                false => backward.push(zone),
            }
        }
        all.sort_unstable_by_key(|zone| zone.lo.rank);
        let mut forward: Vec<Zone> = Vec::with_capacity(all.len());
        for zone in all {
            match forward.last().copied() {
                Some(before) if zone.lo.rank < before.hi.rank => {
                    found.interleaved(&before, &zone);
                    // The longer zone is more likely to be part of other violations.
                    if zone.hi.rank > before.hi.rank {
                        forward.pop();
                        forward.push(zone);
                    }
                }
                _ => forward.push(zone),
            }
        }
        let zones = Zones { forward, backward };
        for zone in &zones.backward {
            if let Some(around) = zones.around(zone)
                && zone.lo.rank < around.hi.rank
            {
                found.swallowed(around, zone);
            }
        }
        zones
    }

    /// The forward zone in which the backward `zone` starts, if there is one.
    fn around(&self, zone: &Zone) -> Option<&Zone> {
        let after = self.forward.partition_point(|forward| forward.lo.rank < zone.hi.rank);
        let around = &self.forward[after.checked_sub(1)?];
        (zone.hi.rank < around.hi.rank).then_some(around)
    }

    /// The zones of all blocks, in a legal order. Requires that there is no violation.
    pub(super) fn ordered(&self) -> impl Iterator<Item = &Zone> {
        let mut order: Vec<(i64, &Zone)> =
            self.forward.iter().map(|zone| (zone.lo.rank, zone)).collect();
        order.extend(self.backward.iter().map(|zone| {
            let at = self.around(zone).map_or(zone.hi.rank, |around| around.hi.rank);
            (at, zone)
        }));
        // The sort is stable, so backward zones at the same moment keep the order of their blocks.
        order.sort_by_key(|&(at, _)| at);
        order.into_iter().map(|(_, zone)| zone)
    }

    /// All operations that took effect, in a legal order. Requires that there is no violation.
    pub(super) fn witness(&self, facts: &Facts<'_>, blocks: &Blocks) -> Vec<u32> {
        let mut witness = Vec::with_capacity(facts.operations.len());
        for zone in self.ordered() {
            blocks.append_members(zone.block, &mut witness);
        }
        witness
    }
}

/// The zone of `block`. `None` if the block contradicts itself, which is added to `found`.
fn zone(block: usize, found: &mut Found<'_>) -> Option<Zone> {
    let (facts, blocks) = (found.facts, found.blocks);
    let initial = Member { operation: NONE, level: blocks.starts[block] };
    let (first, last) = match block {
        0 => (BEFORE_ALL, BEFORE_ALL),
        _ => (i64::MAX, BEFORE_ALL),
    };
    let mut lo = Mark { rank: first, member: initial };
    let mut hi = Mark { rank: last, member: initial };
    let mut hi_before = BEFORE_ALL;
    for level in blocks.levels(block) {
        let writer = [blocks.writers[level]];
        let writer = if writer[0] == NONE { &[][..] } else { &writer[..] };
        for group in [writer, blocks.observers(level)] {
            let before = hi;
            for &operation in group {
                let member = Member { operation, level: level as u32 };
                let recorded = &facts.operations[operation as usize];
                let (invoke, complete) =
                    (i64::from(recorded.invoke.0), i64::from(recorded.complete.0));
                if complete < before.rank {
                    found.disorder(block, member);
                    return None;
                }
                if complete < lo.rank {
                    lo = Mark { rank: complete, member };
                }
                if invoke > hi.rank {
                    hi_before = hi.rank;
                    hi = Mark { rank: invoke, member };
                } else {
                    hi_before = hi_before.max(invoke);
                }
            }
        }
    }
    Some(Zone { block, lo, hi, hi_before })
}

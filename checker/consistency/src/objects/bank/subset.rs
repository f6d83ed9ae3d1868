//! Decides whether some subset of transfers changes the balances by given amounts.
//!
//! The transfers between two accounts matter only by their net flow, so the search chooses one flow for
//! each pair of accounts. A *cut* is a set of accounts. A choice is dropped if the remaining pairs cannot
//! move enough money across some cut. If all cuts are tested and the flows have no gaps, the search never
//! goes back (Hoffman's circulation theorem).

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Instant;

use hashbrown::HashSet;

use super::ledger::Transfer;
use crate::bounds::{Bounds, Limit, Undecided};
use crate::history::Rank;

/// Up to this number of accounts, all cuts are tested. Above it, only single accounts are.
const ALL_CUTS_ACCOUNTS_MAX: usize = 8;

/// Memory for a number of the search. It is in two lists, which may be half empty.
const NUMBER_BYTES: u64 = 4 * size_of::<i128>() as u64;

/// The transfers between two accounts.
struct Pair {
    from: usize,
    to: usize,
    /// The net amounts that their subsets move, ascending.
    flows: Vec<i128>,
    /// The cuts that separate the two accounts, each with the gain that the later pairs can bring it.
    cuts: Vec<(usize, RangeInclusive<i128>)>,
}

/// What a search has used of its bounds.
pub(super) struct Effort<'a> {
    bounds: &'a Bounds,
    deadline: Option<Instant>,
    configurations: u64,
    bytes: u64,
}

/// Whether a subset of `transfers` adds exactly `gains` to the accounts.
pub(super) fn exists(
    transfers: &[&Transfer],
    gains: Vec<i128>,
    effort: &mut Effort<'_>,
) -> Result<bool, Undecided> {
    effort.bytes = 0;
    let cuts = cuts(gains.len());
    let mut pairs = pairs(transfers, effort)?;
    let mut ranges = vec![0..=0; cuts.len()];
    for pair in pairs.iter_mut().rev() {
        pair.widen(&cuts, &mut ranges);
    }
    let gain = |cut: usize, gains: &[i128]| cuts[cut].iter().map(|&at| gains[at]).sum::<i128>();
    if !(0..cuts.len()).all(|cut| ranges[cut].contains(&gain(cut, &gains))) {
        return Ok(false);
    }

    let mut known = HashSet::new();
    let mut open = vec![(0, gains)];
    while let Some((index, missing)) = open.pop() {
        if missing.iter().all(|gain| *gain == 0) {
            return Ok(true);
        }
        let Some(pair) = pairs.get(index) else { continue };
        for flow in &pair.flows {
            let mut rest = missing.clone();
            rest[pair.from] += flow;
            rest[pair.to] -= flow;
            let is_new = pair.cuts.iter().all(|(cut, range)| range.contains(&gain(*cut, &rest)))
                && known.insert((index, rest.clone()));
            effort.count(if is_new { rest.len() + 2 } else { 0 })?;
            if is_new {
                open.push((index + 1, rest));
            }
        }
    }
    Ok(false)
}

impl<'a> Effort<'a> {
    pub(super) fn new(bounds: &'a Bounds, deadline: Option<Instant>) -> Effort<'a> {
        Effort { bounds, deadline, configurations: 0, bytes: 0 }
    }

    /// Counts a configuration that keeps this many numbers. Fails if a bound is exceeded.
    fn count(&mut self, numbers: usize) -> Result<(), Undecided> {
        self.configurations += 1;
        self.bytes += NUMBER_BYTES * numbers as u64;
        let is_late = || self.deadline.is_some_and(|deadline| Instant::now() > deadline);
        let limit = if self.configurations > self.bounds.configurations {
            Limit::Configurations
        } else if self.bytes > self.bounds.memory_bytes {
            Limit::Memory
        } else if self.configurations.is_multiple_of(1_024) && is_late() {
            Limit::Time
        } else {
            return Ok(());
        };
        Err(Undecided { limit, configurations: self.configurations, reached: Rank(0) })
    }
}

impl Pair {
    /// Notes the `ranges` of the later pairs, and adds the flows of this pair to them.
    fn widen(&mut self, cuts: &[Vec<usize>], ranges: &mut [RangeInclusive<i128>]) {
        let (least, most) = (self.flows[0], self.flows[self.flows.len() - 1]);
        for (index, (cut, range)) in cuts.iter().zip(ranges).enumerate() {
            let (least, most) = match (cut.contains(&self.from), cut.contains(&self.to)) {
                (false, true) => (least, most),
                (true, false) => (-most, -least),
                _ => continue,
            };
            self.cuts.push((index, range.clone()));
            *range = range.start() + least..=range.end() + most;
        }
    }
}

/// Groups `transfers`. The pairs of one account follow each other, so that it is settled early.
fn pairs(transfers: &[&Transfer], effort: &mut Effort<'_>) -> Result<Vec<Pair>, Undecided> {
    let mut all: BTreeMap<(usize, usize), Vec<i128>> = BTreeMap::new();
    for &&Transfer { from, to, amount, .. } in transfers {
        let flow = if from < to { amount } else { -amount };
        let flows = all.entry((from.min(to), from.max(to))).or_insert_with(|| vec![0]);
        let count = flows.len();
        for at in 0..count {
            effort.count(1)?;
            flows.push(flows[at] + flow);
        }
        flows.sort();
        flows.dedup();
        effort.bytes -= NUMBER_BYTES * (2 * count - flows.len()) as u64;
    }
    let pair = |((from, to), flows)| Pair { from, to, flows, cuts: Vec::new() };
    Ok(all.into_iter().map(pair).collect())
}

fn cuts(accounts: usize) -> Vec<Vec<usize>> {
    if accounts > ALL_CUTS_ACCOUNTS_MAX {
        return (0..accounts).map(|account| vec![account]).collect();
    }
    // A cut with the last account is the complement of one without it.
    let members = |bits: u32| (0..accounts).filter(|account| bits >> account & 1 == 1).collect();
    (1..1 << accounts.saturating_sub(1)).map(members).collect()
}

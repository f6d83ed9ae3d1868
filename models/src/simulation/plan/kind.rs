//! The kinds of plans. Many bugs show in only one kind, and consecutive seeds would leave the rare
//! kinds to chance. So a short check selects its seeds by the kinds of their plans.

use super::fault::{DISK_TROUBLES, ELECTION_TROUBLES, OVERLOADS, TROUBLES};
use super::{Always, Fault, Plan};
use fastrand::Rng;
use std::collections::BTreeMap;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Kind {
    /// Many faults, and then the phases of recovery.
    Faults { changes_members: bool, upgrades: bool },
    /// The same, on narrow links.
    Bottleneck,
    /// A healthy cluster with one overload or trouble.
    Only(Fault),
}

/// Returns seeds from `first` on, each once, whose plans take all kinds in turn.
pub(crate) fn seeds_in_turn(first: u64) -> impl Iterator<Item = u64> {
    let mut next_seeds = BTreeMap::new();
    (0..).flat_map(turn).map(move |kind| {
        let next_seed = next_seeds.entry(kind).or_insert(first);
        let seed = (*next_seed..).find(|seed| kind_of(*seed) == kind).expect("each kind is drawn");
        *next_seed = seed + 1;
        seed
    })
}

/// The kinds of one turn. Each trouble alternates with a plan of many faults. Overloads and narrow
/// links take several times as long, so a turn has only one of each.
fn turn(number: usize) -> Vec<Kind> {
    let mut kinds = Vec::new();
    for (position, trouble) in ELECTION_TROUBLES.into_iter().chain(TROUBLES).enumerate() {
        let changes_members = position % 2 == 1;
        let upgrades = position % 4 < 2;
        kinds.extend([Kind::Faults { changes_members, upgrades }, Kind::Only(trouble)]);
    }
    kinds.extend(DISK_TROUBLES.map(Kind::Only));
    kinds.extend([Kind::Bottleneck, Kind::Only(OVERLOADS[number % OVERLOADS.len()])]);
    kinds
}

fn kind_of(seed: u64) -> Kind {
    let plan = Plan::draw(&mut Rng::with_seed(seed), Always::default());
    match (plan.only_fault, plan.bottleneck) {
        (Some(fault), _) => Kind::Only(fault),
        (None, Some(_)) => Kind::Bottleneck,
        (None, None) => Kind::Faults {
            changes_members: plan.changes_members(),
            upgrades: plan.level_2.is_some(),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn a_few_turns_have_each_kind_that_any_seed_draws_and_no_seed_twice() {
        let drawn: BTreeSet<Kind> = (0..5_000).map(kind_of).collect();
        let count = OVERLOADS.len() * turn(0).len();
        for first in [0, 77_777, 1 << 62] {
            let seeds: BTreeSet<u64> = seeds_in_turn(first).take(count).collect();
            assert_eq!(seeds.len(), count);
            assert!(seeds.first() >= Some(&first));
            assert_eq!(BTreeSet::from_iter(seeds.into_iter().map(kind_of)), drawn);
        }
    }
}

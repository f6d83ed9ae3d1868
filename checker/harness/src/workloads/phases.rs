//! Phases of the load, which differ in their rate and their keys. Races need many clients on few keys;
//! a lost write needs a key that is read before it is written again.

use std::ops::Range;
use std::time::Duration;

use fastrand::Rng;
use serde::{Deserialize, Serialize};

/// Number of times that each type of phase is drawn. Then the phases repeat.
const ROUNDS: usize = 4;

/// In a phase with volleys, all operations of such a period may start at its beginning. So clients
/// collide as without a limit on the rate, but the history stays small.
const VOLLEY: Duration = Duration::from_millis(100);

const PHASES_MAX: usize = 1_000;

/// The phases of a load, which repeat. Empty if the load does not vary.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Phases(Vec<Phase>);

/// A part of the load.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Phase {
    lasts_ms: u32,
    /// Operations per second over all clients.
    rate: u32,
    has_volleys: bool,
    /// The clients use `keys` keys from this one on. The first key of the run follows its last one.
    first_key: usize,
    keys: usize,
}

impl Phases {
    /// Draws steady, contended and busy phases. `rate` and `keys`: those of the steady phases, with
    /// which the load starts. `peak_rate`: that of contended phases.
    pub fn draw(seed: u64, rate: u32, peak_rate: u32, keys: usize) -> Phases {
        // Not the numbers from which the faults are drawn.
        let random = &mut Rng::with_seed(!seed);
        let mut phases = Vec::new();
        for _ in 0..ROUNDS {
            let lasts_ms = random.u32(1_500..=2_500);
            let steady = Phase { lasts_ms, rate, has_volleys: false, first_key: 0, keys };
            let contended = Phase {
                lasts_ms: random.u32(2_000..=3_000),
                rate: peak_rate,
                has_volleys: true,
                first_key: random.usize(..keys),
                keys: [2, 2, 3][random.usize(..3)].min(keys),
            };
            let lasts_ms = random.u32(500..=1_500);
            let busy =
                Phase { lasts_ms, rate: rate.max(peak_rate / 3), has_volleys: true, ..steady };
            phases.push(steady);
            phases.extend(if random.bool() { [contended, busy] } else { [busy, contended] });
        }
        Phases(phases)
    }

    /// Whether the load does not vary.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Fails with a reason if a run with `keys` keys cannot have these phases.
    pub fn check(&self, keys: usize) -> Result<(), String> {
        let is_possible = |phase: &Phase| {
            phase.lasts_ms > 0 && phase.first_key < keys && (1..=keys).contains(&phase.keys)
        };
        match self.0.len() <= PHASES_MAX && self.0.iter().all(is_possible) {
            true => Ok(()),
            false => Err(format!(
                "expected at most {PHASES_MAX} phases, each with lasts_ms above 0, first_key below \
                 {keys}, and 1 to {keys} keys"
            )),
        }
    }

    /// Returns the phase at `time` since the start of the run; `None` if the load does not vary.
    pub fn at(&self, time: Duration) -> Option<Phase> {
        self.find(time).map(|(phase, _)| phase)
    }

    /// Returns `time`, and then the last moment of each earlier phase, the latest first. Leaves out
    /// phases that only repeat these.
    pub fn back_from(&self, time: Duration) -> impl Iterator<Item = Duration> {
        let before =
            |time: &Duration| self.find(*time)?.1.start.checked_sub(Duration::from_nanos(1));
        std::iter::successors(Some(time), before).take(self.0.len().max(1))
    }

    fn find(&self, time: Duration) -> Option<(Phase, Range<Duration>)> {
        let lasts = |phase: &Phase| Duration::from_millis(phase.lasts_ms.into());
        let cycle: Duration = self.0.iter().map(lasts).sum();
        let mut start =
            time - Duration::from_nanos(time.as_nanos().checked_rem(cycle.as_nanos())? as u64);
        self.0.iter().find_map(|phase| {
            let span = start..start + lasts(phase);
            start = span.end;
            span.contains(&time).then_some((*phase, span))
        })
    }
}

impl Phase {
    /// Operations per second over all clients.
    pub(super) fn rate(self) -> u32 {
        self.rate
    }

    /// Whether the clients use only some of the `keys` keys of the run.
    pub(super) fn is_contended(self, keys: usize) -> bool {
        self.keys < keys
    }

    /// Returns how long before `time` an operation may start that is due then.
    pub(super) fn lead(self, time: Duration) -> Duration {
        let into_volley = Duration::from_nanos((time.as_nanos() % VOLLEY.as_nanos()) as u64);
        if self.has_volleys { into_volley } else { Duration::ZERO }
    }

    /// Returns the key of this phase that takes the place of `key`, one of `keys` keys.
    pub(super) fn key(self, key: usize, keys: usize) -> usize {
        (self.first_key + key % self.keys) % keys
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn load_starts_with_all_keys_and_is_soon_contended() {
        for seed in 0..50 {
            let phases = Phases::draw(seed, 200, 2_000, 10);
            assert_eq!(phases.check(10), Ok(()));
            assert_ne!(phases, Phases::draw(seed + 1, 200, 2_000, 10));
            let at = |time_ms| phases.at(Duration::from_millis(time_ms)).expect("the load varies");
            let keys =
                |phase: Phase| (0..10).map(|key| phase.key(key, 10)).collect::<BTreeSet<_>>();
            assert_eq!((at(0).rate, keys(at(0)).len()), (200, 10));
            let is_contended = |phase: Phase| phase.rate == 2_000 && keys(phase).len() <= 3;
            for from_ms in [0, 3_600_000] {
                assert!((0..10).any(|second| is_contended(at(from_ms + second * 1_000))));
            }
        }
    }

    #[test]
    fn earlier_phases_are_found_across_the_end_of_a_cycle() {
        let phase =
            |lasts_ms| Phase { lasts_ms, rate: 1, has_volleys: false, first_key: 0, keys: 1 };
        let phases = Phases([phase(10), phase(20), phase(30)].into());
        let back = |phases: &Phases, time_ms| -> Vec<u128> {
            phases.back_from(Duration::from_millis(time_ms)).map(|time| time.as_millis()).collect()
        };
        assert_eq!(back(&phases, 75), [75, 69, 59]);
        assert_eq!(back(&phases, 10), [10, 9]);
        assert_eq!(back(&Phases::default(), 5), [5]);
        assert!(Phases([phase(0)].into()).check(1).is_err());
    }
}

//! Delays single threads, as a busy machine does. Computing takes no virtual time, so without stalls, few
//! requests would overlap, and no timeout would race with a reply.

use std::collections::BTreeMap;

use fastrand::Rng;

use crate::clock::{CALL_NS, MILLISECOND};

/// The shortest stall, and how often it may be doubled: to 20 ms.
const SHORTEST: u64 = 10_000;
const DOUBLINGS_MAX: u32 = 11;
/// The threads of a group are stalled for at most one part in this many of the time, and by at most
/// `BURST` more. So no group starves.
const PARTS: u64 = 20;
const BURST: u64 = 30 * MILLISECOND;

pub(crate) struct Stalls {
    random: Rng,
    /// One of this many calls is stalled. Each seed has its own rate.
    calls: u32,
    /// For each group, the time at which it has earned all its stalls so far.
    earned: BTreeMap<u16, u64>,
}

impl Stalls {
    pub(crate) fn new(mut random: Rng) -> Stalls {
        Stalls { calls: [10, 30, 100, 1_000][random.usize(..4)], random, earned: BTreeMap::new() }
    }

    /// Draws whether, and for how long, a call of a group waits before it is made.
    pub(crate) fn draw(&mut self, group: u16, now: u64) -> Option<u64> {
        if group == 0 || self.random.u32(..self.calls) != 0 {
            return None;
        }
        let longest = SHORTEST << self.random.u32(..=DOUBLINGS_MAX);
        let time = self.random.u64(longest / 2..=longest).next_multiple_of(CALL_NS);
        let earned = self.earned.entry(group).or_default();
        let later = now.max(*earned) + time * PARTS;
        (later <= now + BURST * PARTS).then(|| *earned = later).map(|()| time)
    }

    /// Draws the time that a sync takes.
    pub(crate) fn sync(&mut self) -> u64 {
        self.random.u64(MILLISECOND / 10..2 * MILLISECOND).next_multiple_of(CALL_NS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock::SECOND;

    #[test]
    fn busy_group_keeps_most_of_its_time_and_the_guest_all() {
        for seed in 0..20 {
            let mut stalls = Stalls::new(Rng::with_seed(seed));
            let mut total = |group| {
                (0..SECOND).step_by(10_000).filter_map(|now| stalls.draw(group, now)).sum::<u64>()
            };
            assert_eq!(total(0), 0);
            assert!((MILLISECOND..=SECOND / PARTS + BURST).contains(&total(1)), "{seed}");
        }
    }
}

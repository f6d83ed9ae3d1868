//! Random choices that a seed repeats.

use fastrand::Rng;

/// A random generator.
pub(crate) struct Random(Rng);

impl Random {
    pub(crate) fn of(seed: u64) -> Random {
        Random(Rng::with_seed(seed))
    }

    /// Creates a generator and prints its seed. `SEED=` sets another one.
    pub(crate) fn seeded() -> Random {
        let seed = setting("SEED", 7);
        println!("SEED={seed}");
        Random::of(seed)
    }

    pub(crate) fn next(&mut self) -> u64 {
        self.0.u64(..)
    }

    pub(crate) fn below(&mut self, bound: u64) -> u64 {
        self.0.u64(..bound)
    }

    /// Returns true in one of `times` cases.
    pub(crate) fn one_in(&mut self, times: u64) -> bool {
        self.below(times) == 0
    }

    pub(crate) fn pick<'a, T>(&mut self, from: &'a [T]) -> &'a T {
        &from[self.below(from.len() as u64) as usize]
    }

    /// Returns up to `size_max` random bytes.
    pub(crate) fn bytes(&mut self, size_max: u64) -> Vec<u8> {
        (0..self.below(size_max + 1)).map(|_| self.next() as u8).collect()
    }
}

/// Reads a number from the environment.
pub(crate) fn setting(name: &str, default: u64) -> u64 {
    std::env::var(name).ok().and_then(|text| text.parse().ok()).unwrap_or(default)
}

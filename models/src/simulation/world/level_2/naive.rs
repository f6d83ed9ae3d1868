//! The naive store and the random transactions of the core's unit tests. The two files are links, so that
//! a package of this crate contains them.

pub(super) mod model;
pub(super) mod random;

use quorate_core::kv::mvcc::*;

/// The generator that [`random`] draws from.
pub(super) struct Random(pub fastrand::Rng);

impl Random {
    fn below(&mut self, bound: u64) -> u64 {
        self.0.u64(..bound)
    }
}

//! The id of a cluster, which each packet carries.

use std::fmt;
use std::num::NonZeroU64;

/// Distinguishes a cluster from all others that were formatted with the same files. It is fixed when
/// the cluster forms: see `node::identity`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct ClusterId(NonZeroU64);

impl ClusterId {
    /// The id of every cluster that formed under a release without ids.
    pub const UNNAMED: ClusterId = ClusterId(NonZeroU64::MIN);

    /// Returns the id with this number; none for zero.
    pub fn new(number: u64) -> Option<ClusterId> {
        NonZeroU64::new(number).map(ClusterId)
    }

    /// Returns the id for a hash. It is never [`ClusterId::UNNAMED`].
    pub fn of_hash(hash: u64) -> ClusterId {
        ClusterId::new(hash | 1 << 63).expect("a bit is set")
    }

    /// Returns the number of an id; zero for none.
    pub fn number(id: Option<ClusterId>) -> u64 {
        id.map_or(0, |id| id.0.get())
    }

    /// Whether both ids are known, and differ.
    pub fn differ(one: Option<ClusterId>, other: Option<ClusterId>) -> bool {
        one.is_some() && other.is_some() && one != other
    }
}

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

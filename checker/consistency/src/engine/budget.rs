//! The bounds of one check, which its search, its proof and its explanation share.

use std::hash::{BuildHasher, Hash, Hasher};
use std::time::{Duration, Instant};

use hashbrown::DefaultHashBuilder;

use super::Failure;
use super::gauge::Gauge;
use crate::bounds::{Bounds, Limit, Undecided};
use crate::history::Rank;

/// What is left of the bounds of a check.
pub struct Budget {
    bounds: Bounds,
    deadline: Option<Instant>,
    configurations: u64,
    /// For a search that may be given up: the most configurations at one level, and the count at which they end.
    stall_max: u64,
    stalled_at: u64,
    /// The first completion that no search has passed.
    pub(super) reached: Rank,
    /// The last reading of the clock, and the number of steps between two readings.
    read_at: Instant,
    stride: u32,
    steps_left: u32,
    hasher: DefaultHashBuilder,
    pub(super) gauge: Gauge,
}

/// The reason why a stage ends early.
#[derive(Debug)]
pub enum Stop<E> {
    /// A bound was exceeded.
    Limit(Limit),
    /// There can be no verdict.
    Failed(Failure<E>),
}

/// Reading the clock takes as long as a step of a small model. So it is read after several steps, as
/// long as these take less than this time.
const STRIDE_TIME: Duration = Duration::from_micros(100);
const STRIDE_MAX: u32 = 32;

impl Budget {
    /// Starts the clock.
    pub fn new(bounds: &Bounds) -> Budget {
        let now = Instant::now();
        Budget {
            bounds: *bounds,
            deadline: bounds.time.and_then(|time| now.checked_add(time)),
            configurations: 0,
            stall_max: u64::MAX,
            stalled_at: u64::MAX,
            reached: Rank(0),
            read_at: now,
            stride: 1,
            steps_left: 1,
            hasher: DefaultHashBuilder::default(),
            gauge: Gauge::new(bounds.memory_bytes),
        }
    }

    pub(super) fn memory_bytes(&self) -> u64 {
        self.bounds.memory_bytes
    }

    /// Counts a step. Fails if the time has expired.
    #[inline]
    pub(crate) fn tick<E>(&mut self) -> Result<(), Stop<E>> {
        self.steps_left -= 1;
        if self.steps_left > 0 {
            return Ok(());
        }

        let now = Instant::now();
        let is_late = self.deadline.is_some_and(|deadline| now >= deadline);
        let is_fast = now - self.read_at < STRIDE_TIME && !is_late;
        self.stride = if is_fast { STRIDE_MAX.min(2 * self.stride) } else { 1 };
        self.steps_left = self.stride;
        self.read_at = now;
        if is_late { Err(Stop::Limit(Limit::Time)) } else { Ok(()) }
    }

    /// Counts a configuration. Fails if there are too many.
    pub(super) fn count<E>(&mut self) -> Result<(), Stop<E>> {
        self.configurations += 1;
        if self.configurations > self.bounds.configurations.min(self.stalled_at) {
            return Err(Stop::Limit(Limit::Configurations));
        }
        self.tick()
    }

    /// Runs an optional search with a fraction of the configurations so far. `None` if they do not suffice.
    pub(super) fn briefly<T, E>(
        &mut self,
        search: impl FnOnce(&mut Budget) -> Result<T, Stop<E>>,
    ) -> Result<Option<T>, Stop<E>> {
        const CONFIGURATIONS_MIN: u64 = 2_000;
        let bound = self.bounds.configurations;
        let more = CONFIGURATIONS_MIN.max(self.configurations / 8);
        self.bounds.configurations = bound.min(self.configurations + more);
        let result = search(self);
        self.bounds.configurations = bound;
        match result {
            Err(Stop::Limit(Limit::Configurations | Limit::Memory)) => Ok(None),
            result => result.map(Some),
        }
    }

    /// Runs an optional search. `None` once it needs more than `count` configurations to pass a completion.
    pub(super) fn unless_stalled<T, E>(
        &mut self,
        count: u64,
        search: impl FnOnce(&mut Budget) -> Result<T, Stop<E>>,
    ) -> Result<Option<T>, Stop<E>> {
        self.stall_max = count;
        self.reach(Rank(0));
        let result = search(self);
        let has_stalled = self.configurations > self.stalled_at;
        self.stall_max = u64::MAX;
        self.stalled_at = u64::MAX;
        match result {
            Err(Stop::Limit(_)) if has_stalled => Ok(None),
            result => result.map(Some),
        }
    }

    /// Notes that a search has come to the completion at `rank`.
    pub(super) fn reach(&mut self, rank: Rank) {
        self.reached = self.reached.max(rank);
        self.stalled_at = self.configurations.saturating_add(self.stall_max);
    }

    /// The verdict for a check that has exceeded `limit`.
    pub fn undecided(&self, limit: Limit) -> Undecided {
        Undecided { limit, configurations: self.configurations, reached: self.reached }
    }

    /// The hash of `state`, which is the same in all stages, and an estimate of the memory that the
    /// state refers to, in bytes.
    #[inline]
    pub(super) fn measure(&self, state: &impl Hash) -> (u64, u64) {
        let mut measure = Measure { hasher: self.hasher.build_hasher(), bytes: 0 };
        state.hash(&mut measure);
        (measure.finish(), measure.bytes)
    }
}

/// Estimates the memory of a value from the parts that it hashes, because a specification has no
/// method for its size. The amounts allow for collections that are half empty, and for an allocation
/// for each. [`Gauge`] corrects the sum.
struct Measure<H> {
    hasher: H,
    bytes: u64,
}

/// Memory for a string or a collection, besides its contents.
const COLLECTION_BYTES: u64 = 112;

/// Memory for a number in a node of a tree, besides twice its size.
const NUMBER_BYTES: u64 = 6;

macro_rules! numbers {
    ($($method:ident: $type:ty),*) => {$(
        #[inline]
        fn $method(&mut self, number: $type) {
            self.bytes += 2 * size_of::<$type>() as u64 + NUMBER_BYTES;
            self.hasher.$method(number);
        }
    )*};
}

impl<H: Hasher> Hasher for Measure<H> {
    fn finish(&self) -> u64 {
        self.hasher.finish()
    }

    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        self.bytes += 2 * bytes.len() as u64 + COLLECTION_BYTES;
        self.hasher.write(bytes);
    }

    /// A collection starts with its length.
    #[inline]
    fn write_usize(&mut self, length: usize) {
        self.bytes += COLLECTION_BYTES;
        self.hasher.write_usize(length);
    }

    numbers!(write_u8: u8, write_u16: u16, write_u32: u32, write_u64: u64, write_u128: u128);
    numbers!(write_isize: isize);
}

//! Earlier positions of a search, to which it returns if a narrow frontier leads nowhere.

use super::frontier::Frontier;
use super::window::Position;

/// Number of completions between two checkpoints.
pub(super) const SPACING: usize = 32;

/// The state of a search before a completion, to which the search can return.
pub(super) struct Checkpoint {
    /// The number of operations that had completed.
    pub(super) number: usize,
    pub(super) frontier: Frontier,
    pub(super) position: Position,
    pub(super) is_partial: bool,
}

/// A few checkpoints: the older they are, the greater their distances.
#[derive(Default)]
pub(super) struct Checkpoints(Vec<Checkpoint>);

impl Checkpoints {
    pub(super) fn save(&mut self, checkpoint: Checkpoint) {
        let now = checkpoint.number;
        self.0.push(checkpoint);
        // Keep the oldest one of each age, in powers of two.
        self.0.dedup_by_key(|one| (now - one.number).checked_ilog2());
    }

    /// Returns the latest checkpoint at `number` or before, and removes the later ones.
    pub(super) fn go_back(&mut self, number: usize) -> &Checkpoint {
        let kept = self.0.partition_point(|one| one.number <= number);
        self.0.truncate(kept);
        self.0.last().expect("the first checkpoint is at 0, and is never removed")
    }

    pub(super) fn memory_bytes(&self) -> u64 {
        self.0.iter().map(|one| one.frontier.memory_bytes()).sum()
    }

    /// The trail of each saved configuration, as the number of its last
    /// [`Step`](crate::trail::Step).
    pub(super) fn trails(&mut self) -> impl Iterator<Item = &mut u32> {
        self.0.iter_mut().flat_map(|one| one.frontier.trails())
    }
}

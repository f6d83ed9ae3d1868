//! The changes of names that are not durable yet, and those of them that a sync makes durable.
//!
//! fsync(2) promises only that the sync of a directory makes its entries durable. ext4, XFS and Btrfs
//! also keep the name of a file that was synced, with the directories above it, and many sound
//! programs rely on that. None of them promises anything for other names: `fdatasync` of one file may
//! leave the rename of another undone on all three, and on Btrfs so may `fsync`.

use std::collections::{BTreeSet, VecDeque};
use std::mem;

/// The inode number of a directory, and a name in it.
pub(super) type Name = (u64, Vec<u8>);

/// Number of unsynced steps after which the oldest becomes durable, as in a journal that is full.
/// Deleted files stay in memory until then.
const STEPS_MAX: usize = 1_024;

/// The change of one name from one inode to another. `None`: the name is free.
#[derive(Clone)]
pub(super) struct Change {
    pub name: Name,
    pub old: Option<u64>,
    pub new: Option<u64>,
}

/// The changes by one system call. All of them survive a power loss, or none.
#[derive(Clone)]
pub(super) struct Step {
    pub changes: Vec<Change>,
    /// Whether a directory is moved or removed. Such a step depends on all earlier ones: they may have
    /// emptied the directory, or moved its new parent out of it.
    pub moves_directory: bool,
    /// Whether ext4 would have made the step durable, with a later sync of something else.
    pub is_committed: bool,
}

/// The steps that are not durable, oldest first.
///
/// Invariant: no durable step depends on one of them, so they can be undone from the end.
#[derive(Clone, Default)]
pub(super) struct Journal {
    steps: VecDeque<Step>,
}

impl Journal {
    pub(super) fn len(&self) -> usize {
        self.steps.len()
    }

    /// Whether an entry of `directory` is not durable.
    pub(super) fn changes(&self, directory: u64) -> bool {
        self.steps.iter().flat_map(|step| &step.changes).any(|change| change.name.0 == directory)
    }

    /// The inode of each name that the steps have removed or replaced.
    pub(super) fn replaced(&self) -> impl Iterator<Item = u64> {
        self.steps.iter().flat_map(|step| &step.changes).filter_map(|change| change.old)
    }

    /// Appends a step. Returns the step that this makes durable, if any.
    pub(super) fn push(&mut self, step: Step) -> Option<Step> {
        self.steps.push_back(step);
        (self.steps.len() > STEPS_MAX).then(|| self.steps.pop_front())?
    }

    /// Notes a sync with which ext4 would have written its whole journal.
    pub(super) fn commit(&mut self) {
        let new = self.steps.iter_mut().rev().take_while(|step| !step.is_committed);
        new.for_each(|step| step.is_committed = true);
    }

    /// Removes and returns all steps, oldest first.
    pub(super) fn take_all(&mut self) -> Vec<Step> {
        mem::take(&mut self.steps).into()
    }

    /// Removes and returns the steps that a sync of `synced` makes durable: those of its names and of
    /// its entries, and the earlier ones on which they depend. `parent`: returns the directory above a
    /// directory, and `None` for the root and for files.
    pub(crate) fn take_synced(
        &mut self,
        synced: u64,
        parent: impl Fn(u64) -> Option<u64>,
    ) -> Vec<Step> {
        let path = |inode| std::iter::successors(Some(inode), |inode| parent(*inode));
        let mut inodes: BTreeSet<u64> = path(synced).collect();
        let (mut names, mut needs_all, mut taken) = (BTreeSet::new(), false, Vec::new());
        for step in mem::take(&mut self.steps).into_iter().rev() {
            let is_needed = |change: &Change| {
                change.name.0 == synced
                    || names.contains(&change.name)
                    || change.inodes().any(|inode| inodes.contains(&inode))
            };
            if !needs_all && !step.changes.iter().any(is_needed) {
                self.steps.push_front(step);
                continue;
            }
            needs_all |= step.moves_directory;
            for change in &step.changes {
                names.insert(change.name.clone());
                inodes.extend(change.inodes().chain(path(change.name.0)));
            }
            taken.push(step);
        }
        taken
    }
}

impl Change {
    /// The inodes that lose or get the name.
    pub(super) fn inodes(&self) -> impl Iterator<Item = u64> {
        self.old.into_iter().chain(self.new)
    }
}

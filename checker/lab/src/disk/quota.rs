//! Keeps the memory of a simulated disk within its budget.
//!
//! A disk that reaches its budget first frees what only the simulation needs: the images of earlier
//! power losses, and then the old data that a power loss could restore. Only if the files
//! themselves are too large, it has exceeded the budget.
//!
//! Freeing that old data makes the unsynced changes durable, so a power loss then undoes less.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, Weak};

use quorate_client::wire::NodeId;

use super::files::Files;
use super::loss::Image;
use crate::budget::{Excess, Meter};
use crate::lock::lock;

/// A measurement visits all files. So the disk may grow by this part of its budget between two.
const PARTS: u64 = 32;

pub(super) struct Quota {
    meter: Meter,
    node: NodeId,
    /// An upper bound of the growth since the last measurement.
    growth_bytes: u64,
    /// Oldest first.
    images: VecDeque<Retained>,
}

struct Retained {
    files: Weak<Mutex<Option<Files>>>,
    /// The memory that the image does not share with the next one; for the latest image, all.
    own_bytes: u64,
}

impl Quota {
    pub(super) fn new(meter: Meter, node: NodeId) -> Quota {
        Quota { meter, node, growth_bytes: 0, images: VecDeque::new() }
    }

    /// Whether any disk of the run has exceeded its budget.
    pub(super) fn is_exceeded(&self) -> bool {
        self.meter.exceeded().is_some_and(|exceeded| matches!(exceeded.excess, Excess::Disk(_)))
    }

    /// Returns whether the files may grow by `size_bytes`.
    pub(super) fn allows(&mut self, files: &mut Files, size_bytes: u64) -> bool {
        if size_bytes == 0 {
            return true;
        }
        if self.is_exceeded() {
            return false;
        }
        let budget_bytes = self.meter.budgets().disk_bytes;
        self.growth_bytes += size_bytes;
        if self.growth_bytes < budget_bytes / PARTS {
            return true;
        }

        self.drop_images(files);
        if files.memory_bytes() > budget_bytes {
            // Linux, too, writes changes back when memory is short.
            files.sync_all();
        }
        if files.memory_bytes() > budget_bytes {
            self.meter.report(Excess::Disk(self.node));
            return false;
        }
        self.growth_bytes = 0;
        true
    }

    /// Counts an image of `files` against the budget, for as long as it exists.
    pub(super) fn retain(&mut self, image: &Image, files: &Files) {
        if let Some(previous) = self.images.back_mut()
            && let Some(previous_files) = previous.files.upgrade()
            && let Some(previous_files) = &*lock(&previous_files)
        {
            previous.own_bytes -= previous_files.shared_bytes(files);
        }
        self.drop_images(files);
        self.images.push_back(Retained {
            files: Arc::downgrade(&image.0),
            own_bytes: files.memory_bytes(),
        });
    }

    /// Drops the oldest images until the others fit beside the files.
    fn drop_images(&mut self, files: &Files) {
        let free_bytes = self.meter.budgets().disk_bytes.saturating_sub(files.memory_bytes());
        while self.images.iter().map(|image| image.own_bytes).sum::<u64>() > free_bytes {
            if let Some(oldest) = self.images.pop_front().and_then(|image| image.files.upgrade()) {
                *lock(&oldest) = None;
            }
        }
        while self.images.pop_front_if(|image| image.files.strong_count() == 0).is_some() {}
    }
}

#[cfg(test)]
mod tests {
    use rustix::fs::FileType;

    use super::*;
    use crate::budget::Budgets;
    use crate::disk::files::ROOT;

    const BUDGET_BYTES: u64 = 1 << 20;
    static FILE: [u8; 200 << 10] = [1; 200 << 10];

    fn quota() -> Quota {
        Quota::new(
            Meter::new(Budgets { disk_bytes: BUDGET_BYTES, ..Budgets::default() }),
            NodeId(1),
        )
    }

    /// Creates or replaces a file, if the quota allows it.
    fn store(quota: &mut Quota, files: &mut Files, name: u8) -> bool {
        let is_allowed = quota.allows(files, FILE.len() as u64);
        if is_allowed {
            let inode = files.create(FileType::RegularFile.as_raw_mode(), &FILE);
            files.rename([((ROOT, vec![name]), Some(inode))]);
        }
        is_allowed
    }

    #[test]
    fn only_files_that_exist_exceed_the_budget() {
        let mut quota = quota();
        let mut files = Files::new();
        assert!((0..50).all(|_| store(&mut quota, &mut files, 0)));
        assert!(files.memory_bytes() < 2 * BUDGET_BYTES);
        assert!(!(0..10).all(|name| store(&mut quota, &mut files, name)));
        assert!(quota.is_exceeded());
    }

    #[test]
    fn oldest_images_are_dropped_unless_they_share_their_pages() {
        for (is_rewritten, dropped) in [(false, 0), (true, 6)] {
            let mut quota = quota();
            let mut files = Files::new();
            let mut images = Vec::new();
            for index in 0..10 {
                if index == 0 || is_rewritten {
                    assert!(store(&mut quota, &mut files, 0));
                }
                files.sync_all();
                images.push(Image::of(&files));
                quota.retain(&images[index], &files);
            }
            assert_eq!(images.iter().position(|image| lock(&image.0).is_some()), Some(dropped));
        }
    }
}

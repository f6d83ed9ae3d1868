//! What a power loss has undone, and the disk as it was afterwards.

use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex};

use serde::{Deserialize, Serialize};

use super::contents::Contents;
use super::files::Files;
use crate::lock::lock;

/// The rules by which a disk loses unsynced changes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Rules {
    /// Only what ext4, XFS and Btrfs all guarantee is durable.
    #[default]
    Strict,
    /// As ext4 with its default options.
    Ext4,
}

/// The changes that a power loss has undone.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Undone {
    /// A sentence for each file that has lost bytes, and for each change of a name.
    pub changes: Vec<String>,
    /// Those of them that ext4 with its default options would have kept, each with the reason.
    pub beyond_ext4: Vec<String>,
}

impl Undone {
    /// Describes the difference between the contents of a file. `has_replaced`: whether a rename that has
    /// survived put it in the place of another.
    pub(super) fn add_file(
        &mut self,
        path: &str,
        before: &Contents,
        after: &Contents,
        has_replaced: bool,
    ) {
        const RANGES_MAX: usize = 3;
        let (ranges, sizes) = (after.differences(before), [after.size(), before.size()]);
        let mut parts = Vec::new();
        if sizes[0] != sizes[1] {
            parts.push(format!("has {} bytes in place of {}", sizes[0], sizes[1]));
        }
        if !ranges.is_empty() {
            let first =
                ranges.iter().take(RANGES_MAX).map(|it| format!("{} to {}", it.start, it.end - 1));
            let more = ranges.len().checked_sub(RANGES_MAX).filter(|more| *more > 0);
            let all =
                Vec::from_iter(first.chain(more.map(|more| format!("and {more} more ranges"))));
            parts.push(format!("has lost the new bytes {}", all.join(", ")));
        }
        if parts.is_empty() {
            return;
        }
        let has_hole = after.size() <= before.size()
            && after.size() != before.synced_size()
            && ranges.iter().any(|it| it.start >= before.appended_from());
        if has_replaced {
            self.beyond_ext4
                .push(format!("{path} has lost data, although it has replaced another file"));
        } else if has_hole {
            self.beyond_ext4
                .push(format!("{path} has grown, but lacks some of the appended bytes"));
        }
        self.changes.push(format!("{path} {}", parts.join(", and ")));
    }
}

/// The files of a disk at one moment. They share their memory with the disk, which drops them if
/// its budget requires that.
pub struct Image(pub(super) Arc<Mutex<Option<Files>>>);

impl Image {
    pub(super) fn of(files: &Files) -> Image {
        Image(Arc::new(Mutex::new(Some(files.clone()))))
    }

    /// Copies the files to a new directory.
    pub fn copy_to(&self, dir: &Path) -> io::Result<()> {
        let Some(files) = &*lock(&self.0) else {
            return Err(io::Error::other("these files were not kept; raise --budget disk=SIZE"));
        };
        std::fs::create_dir_all(dir)?;
        files.copy_to(dir)
    }
}

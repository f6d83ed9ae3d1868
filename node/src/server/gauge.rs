//! Takes the room that a node needs on its disk, and measures what is left.
//!
//! The thread for snapshots does this between its other orders. So no file changes meanwhile, except for the log, and
//! all that the driver has removed before is gone.

use crate::driver::budget::Volume;
use crate::driver::saves::Claim;
use crate::snapshot::{self, Images};
use crate::storage::{BLOCK_BYTES, NewFile, Storage};
use crate::wal::{RESERVE, segments};
use std::io::{self, ErrorKind};
use std::path::Path;

/// The file of the next snapshot exceeds the present state by more than this fraction, so that the state can grow.
const HEADROOM_FRACTION: u64 = 32;

pub(super) fn measure<S: Storage>(images: &Images<S>, claim: &Claim) -> Volume {
    let Images { storage, dir, .. } = images;
    let free_bytes =
        || storage.free_bytes(dir).unwrap_or(u64::MAX).min(Volume::UNLIMITED.free_bytes);
    // The quota of a user does not show in the free space. After any other error, the node only owns less.
    let mut is_full = false;
    let mut note = |result: io::Result<()>| {
        is_full |= result.is_err_and(|error| error.kind() == ErrorKind::QuotaExceeded);
    };

    // Without zeros to overwrite, deletions need free space. A snapshot takes all of it only to free a long log.
    let reserve = dir.join(RESERVE);
    let has_reserve = storage.allocated_bytes(&reserve).is_some();
    let few_bytes = 2 * claim.kept_bytes;
    let has_zeros = has_reserve || claim.zeroed_bytes > few_bytes;
    let least_bytes = if has_zeros || claim.entries_bytes > few_bytes { 0 } else { few_bytes };
    let left_bytes = if has_zeros { claim.kept_bytes } else { 2 * few_bytes };

    if !has_zeros {
        // Promises and starts must not depend on free space, which other nodes may share.
        let path = dir.join(segments::name(claim.log_end.segment));
        let size_bytes = claim.log_end.offset + claim.kept_bytes / 2;
        if storage.allocated_bytes(&path).is_some_and(|owned_bytes| owned_bytes < size_bytes) {
            _ = storage.open(&path).and_then(|mut file| storage.allocate(&mut file, size_bytes));
        }
    }

    let mut next_snapshots_bytes = 0;
    let mut unowned_bytes = 0;
    for &(group, _, live_bytes) in &claim.snapshots {
        let path = images.next_file(group);
        let owned_bytes = storage.allocated_bytes(&path).unwrap_or(0);
        let reach_bytes = owned_bytes + free_bytes();
        let share_bytes = claim.kept_bytes / claim.snapshots.len() as u64;
        let headroom_bytes = live_bytes / HEADROOM_FRACTION + share_bytes.min(live_bytes);
        let wanted_bytes =
            reach_bytes.saturating_sub(left_bytes).clamp(live_bytes, live_bytes + headroom_bytes);
        if live_bytes <= owned_bytes || live_bytes + least_bytes <= reach_bytes {
            note(resize(storage, &path, wanted_bytes));
        }
        let owned_bytes = storage.allocated_bytes(&path).unwrap_or(0);
        next_snapshots_bytes += owned_bytes;
        unowned_bytes += live_bytes.saturating_sub(owned_bytes);
    }

    // The snapshots come first, because only they end a lack of room.
    let lacks_reserve = claim.reserve_bytes > 0 && !has_reserve;
    if lacks_reserve && free_bytes() >= unowned_bytes + claim.reserve_bytes + claim.kept_bytes {
        note(write_reserve(images, claim.reserve_bytes));
    }

    // The file of the newest snapshot takes the one after the next, so it grows, too.
    let mut padding_bytes = 0;
    for &(group, index, _) in &claim.snapshots {
        let path = dir.join(snapshot::name(group, index));
        let Some(owned_bytes) = storage.allocated_bytes(&path) else { continue };
        let wanted_bytes = storage.allocated_bytes(&images.next_file(group)).unwrap_or(0);
        let size_bytes = storage.size_bytes(&path).unwrap_or(u64::MAX);
        let reach_bytes = (owned_bytes + free_bytes()).saturating_sub(left_bytes);
        if owned_bytes < wanted_bytes && wanted_bytes <= reach_bytes {
            _ = storage.open(&path).and_then(|mut file| storage.allocate(&mut file, wanted_bytes));
        } else if owned_bytes.saturating_sub(claim.step_bytes) > wanted_bytes.max(size_bytes) {
            _ = storage.open(&path).and_then(|mut file| storage.set_len(&mut file, size_bytes));
        }
        padding_bytes += storage.allocated_bytes(&path).unwrap_or(0).saturating_sub(size_bytes);
    }

    Volume {
        padding_bytes,
        free_bytes: if is_full { 0 } else { free_bytes() },
        reserve_bytes: storage.allocated_bytes(&reserve).unwrap_or(0),
        next_snapshots_bytes,
    }
}

/// Gives the file at `path` blocks for `size_bytes`, and frees the others.
fn resize<S: Storage>(storage: &S, path: &Path, size_bytes: u64) -> io::Result<()> {
    let mut file = match storage.allocated_bytes(path) {
        None if size_bytes == 0 => return Ok(()),
        Some(_) if size_bytes == 0 => return storage.remove(path),
        Some(owned_bytes)
            if owned_bytes >= size_bytes && storage.size_bytes(path)? == size_bytes =>
        {
            return Ok(());
        }
        None => storage.create(path)?,
        Some(_) => storage.open(path)?,
    };
    let owned_bytes = storage.allocated_bytes(path).unwrap_or(0);
    if owned_bytes < size_bytes {
        storage.allocate(&mut file, size_bytes)?;
    }
    if storage.size_bytes(path)? != size_bytes {
        // Blocks after the end of a file go only if it gets shorter.
        storage.set_len(&mut file, owned_bytes.max(size_bytes))?;
        storage.set_len(&mut file, size_bytes)?;
    }
    Ok(())
}

/// Writes the zeros, because the first write to a block that is only allocated may still need a free one.
fn write_reserve<S: Storage>(images: &Images<S>, size_bytes: u64) -> io::Result<()> {
    let mut file = NewFile::create(&images.storage, &images.dir, RESERVE)?;
    let zeros = vec![0; BLOCK_BYTES.min(size_bytes as usize)];
    let mut blocks = 0..size_bytes / zeros.len() as u64;
    let written = blocks.try_for_each(|_| file.write_beside_log(&zeros, &images.is_urgent));
    written.and_then(|()| file.finish()).inspect_err(|_| file.discard())
}

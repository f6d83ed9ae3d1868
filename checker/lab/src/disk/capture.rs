//! Reports the writes, syncs and losses of a disk to the capture of a deterministic run.

use quorate_scheduler::capture::{Event, FileId};
use quorate_scheduler::guest;
use rustix::fs::FileType;
use rustix::io::Errno;

use super::State;
use super::files::Files;
use super::protocol::Request;

impl State {
    /// Reports a write or a sync that has got this reply.
    pub(super) fn capture_request(&self, request: &Request<'_>, reply: &Result<Vec<u8>, Errno>) {
        if !guest::is_captured() {
            return;
        }
        let file = FileId { node: self.node, inode: request.inode };
        if request.is_sync() {
            let event = if reply.is_ok() { Event::Synced(file) } else { Event::SyncFailed(file) };
            guest::capture(&event, &[]);
        } else if let Some((offset, bytes)) = request.accepted(reply) {
            let path = self.files.path(request.inode);
            guest::capture(&Event::Written { file, path, offset: Some(offset) }, bytes);
        }
    }

    /// Reports the bytes that a power loss has just undone. `before`: the files before it.
    pub(super) fn capture_losses(&self, before: &Files) {
        for (_, old) in before.paths() {
            if old.kind() != FileType::RegularFile {
                continue;
            }
            let file = FileId { node: self.node, inode: old.number };
            let Ok(new) = self.files.inode(old.number) else {
                guest::capture(&Event::Removed(file), &[]);
                continue;
            };

            let mut lost = new.contents.differences(&old.contents);
            if new.contents.size() < old.contents.size() {
                lost.push(new.contents.size()..old.contents.size());
            }
            for bytes in lost {
                guest::capture(&Event::Lost(file, bytes.start, bytes.end), &[]);
            }
        }
        guest::capture(&Event::PowerLost(self.node), &[]);
    }
}

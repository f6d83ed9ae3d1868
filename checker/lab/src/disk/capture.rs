//! Reports the writes, syncs and losses of a disk to the capture of a deterministic run.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use quorate_scheduler::capture::{Event, FileId, Remains};
use quorate_scheduler::guest;
use rustix::fs::FileType;
use rustix::io::Errno;

use super::State;
use super::files::Files;
use super::protocol::Request;

impl State {
    /// Reports what a request with this reply has done to the bytes of a file.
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
        } else if let (Some(bytes), Ok(_)) = (request.discarded(), reply) {
            guest::capture(&Event::Discarded(file, bytes), &[]);
        } else if let Some(names) = request.renamed() {
            // ext4 syncs a file that replaces another.
            let inodes = names.iter().filter_map(|name| self.files.find(name).ok());
            for inode in inodes.filter(|inode| !self.files.is_unsynced(*inode)) {
                guest::capture(&Event::Synced(FileId { inode, ..file }), &[]);
            }
        }
    }

    /// Reports what a power loss has just done to each file. `before`: the files before it.
    pub(super) fn capture_losses(&self, before: &Files) {
        let old_paths = paths_of_files(before);
        let new_paths = paths_of_files(&self.files);
        let file = |inode| FileId { node: self.node, inode };
        for &inode in old_paths.keys().filter(|inode| !new_paths.contains_key(inode)) {
            guest::capture(&Event::Removed(file(inode)), &[]);
        }

        for (inode, paths) in new_paths {
            let [old, new] = [before, &self.files]
                .map(|files| &files.inode(inode).expect("a power loss creates no file").contents);
            let mut lost = new.differences(old);
            if new.size() < old.size() {
                lost.push(new.size()..old.size());
            }
            let kept = if lost.is_empty() { Vec::new() } else { new.kept_bytes() };
            let is_rename_undone = match old_paths.get(&inode) {
                Some(old_paths) => old_paths.is_disjoint(&paths),
                // The power loss has brought back a deleted file.
                None => before.path(inode) != self.files.path(inode),
            };
            let remains = Remains { lost, kept, is_rename_undone };
            guest::capture(&Event::Outlasted(file(inode), remains), &[]);
        }
        guest::capture(&Event::PowerLost(self.node), &[]);
    }
}

/// The paths of the regular files, by their inode numbers.
fn paths_of_files(files: &Files) -> BTreeMap<u64, BTreeSet<PathBuf>> {
    let mut paths: BTreeMap<u64, BTreeSet<PathBuf>> = BTreeMap::new();
    for (path, inode) in files.paths() {
        if inode.kind() == FileType::RegularFile {
            paths.entry(inode.number).or_default().insert(path);
        }
    }
    paths
}

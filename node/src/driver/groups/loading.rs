//! Unloads applied entries, and loads them again for the peers that lag and for the copies of the log.
//!
//! Whenever the node has written or read a certain amount, each group unloads what it had applied the time before.
//! So the memory of all groups together is limited, and the busy ones have most of it.
//!
//! If applied entries cannot be read, the replica still has their result. So it replaces them by a snapshot, and the log
//! then replaces their file, which a start would refuse.

use super::super::host::Host;
use super::{Group, Groups};
use crate::protocol::{Entries, Envelope, Index, Input, Message};
use std::ops::Range;
use tracing::warn;

/// The replies to the pulls of one turn have this size together. Further ones have the least size.
const REPLY_BYTES_MAX: usize = 8 << 20;

#[derive(Clone)]
pub(super) struct Loading {
    /// The size of the replies to the pulls of this turn.
    pub reply_bytes: usize,
    round_bytes: u64,
    /// The bytes that were read, and the sum of these and the written ones at which the next round is due.
    read_bytes: u64,
    due_bytes: u64,
    /// The pulls of this turn that wait for their entries, each with the size of its reply.
    pulls: Vec<(Envelope, usize)>,
    /// The positions of the groups whose damaged entries are being replaced.
    damaged: Vec<usize>,
    /// The number of reads that have failed since the start.
    failed_count: u64,
}

impl Loading {
    pub(super) fn new(round_bytes: u64) -> Loading {
        Loading {
            reply_bytes: 0,
            round_bytes,
            read_bytes: 0,
            due_bytes: round_bytes,
            pulls: Vec::new(),
            damaged: Vec::new(),
            failed_count: 0,
        }
    }
}

impl Groups {
    /// Returns the size of the reply, if the message is a pull. `wanted_bytes`: what its link can take.
    pub(crate) fn grant_reply(&mut self, envelope: &Envelope, wanted_bytes: usize) -> usize {
        let size_bytes = wanted_bytes.min(REPLY_BYTES_MAX - self.loading.reply_bytes);
        if matches!(envelope.message, Message::Pull { .. } | Message::SnapshotPull { .. }) {
            self.loading.reply_bytes += size_bytes;
        }
        size_bytes
    }

    pub(super) fn unload_if_due(&mut self, host: &mut dyn Host) {
        let total_bytes = self.log.total_bytes() + self.loading.read_bytes;
        if total_bytes < self.loading.due_bytes {
            return;
        }
        self.loading.due_bytes = total_bytes.saturating_add(self.loading.round_bytes);
        self.log.locate(host.take_commits());
        for Group { id, replica, aged, .. } in &mut self.groups {
            let end = std::mem::replace(aged, replica.status().applied);
            if end > replica.log().first() {
                replica.unload_entries(self.log.unload(*id, end));
            }
        }
    }

    /// Keeps a message until the end of the turn if it pulls entries that are not loaded. Otherwise returns it.
    pub(super) fn unless_unloaded(
        &mut self,
        at: usize,
        envelope: Envelope,
        pull_bytes: usize,
    ) -> Option<Envelope> {
        if self.pulled_run(at, &envelope, pull_bytes).is_none() {
            return Some(envelope);
        }
        self.loading.pulls.push((envelope, pull_bytes));
        None
    }

    /// Loads the entries that peers get next, and lets the replicas send them. Returns whether there were any.
    pub(super) fn load_for_peers(&mut self, host: &mut dyn Host) -> bool {
        let read_bytes = self.loading.read_bytes;
        for (envelope, pull_bytes) in std::mem::take(&mut self.loading.pulls) {
            let at = self.position(envelope.group).expect("the group has kept the pull");
            while let Some(run) = self.pulled_run(at, &envelope, pull_bytes) {
                self.load(host, at, run);
            }
            self.message(host, envelope, pull_bytes);
        }
        for place in 0..self.touched.len() {
            let at = self.touched[place];
            while let Some(run) = self.groups[at].replica.wanted_entries() {
                self.load(host, at, run);
                self.step(host, at, Input::Synced(self.groups[at].synced));
            }
        }
        self.loading.read_bytes > read_bytes
    }

    pub(super) fn load_for_copies(&mut self, host: &mut dyn Host) {
        self.replace_damaged_files();
        while !self.awaits_replacement()
            && let Some((id, run)) = self.log.next_to_load()
        {
            let at = self.position(id).expect("the log has only the groups of this node");
            if let Some(entries) = self.read(host, at, run.clone()) {
                self.log.load(id, run.start, entries);
            }
        }
    }

    /// Whether the log still needs entries that cannot be read.
    pub(super) fn awaits_replacement(&self) -> bool {
        !self.loading.damaged.is_empty()
    }

    /// The number of times that applied entries could not be read.
    pub fn damaged_count(&self) -> u64 {
        self.loading.failed_count
    }

    /// Lets the log shrink once it has trimmed all damaged entries. An earlier shrink may have kept their file.
    fn replace_damaged_files(&mut self) {
        let Groups { groups, log, loading, .. } = self;
        let is_trimmed = |at: &usize| !groups[*at].replica.has_given_up(log.first(groups[*at].id));
        if !loading.damaged.is_empty() && loading.damaged.iter().all(is_trimmed) {
            loading.damaged.clear();
            log.shrink_again();
        }
    }

    /// The first run that the reply to a message needs, and that is not loaded.
    fn pulled_run(
        &self,
        at: usize,
        envelope: &Envelope,
        pull_bytes: usize,
    ) -> Option<Range<Index>> {
        let Message::Pull { from, end, .. } = envelope.message else { return None };
        let replica = &self.groups[at].replica;
        let log = replica.log();
        // A pull beyond the log only asks for an offer.
        if from >= end || end > log.accepted() {
            return None;
        }
        log.unloaded(from, pull_bytes as u64)
            .filter(|run| run.start < end && !replica.has_given_up(run.start))
    }

    fn load(&mut self, host: &mut dyn Host, at: usize, run: Range<Index>) {
        if let Some(entries) = self.read(host, at, run.clone()) {
            self.groups[at].replica.load_entries(run.start, entries);
        }
    }

    /// Reads applied entries, or else gives them up.
    fn read(&mut self, host: &mut dyn Host, at: usize, run: Range<Index>) -> Option<Entries> {
        self.log.locate(host.take_commits());
        let Group { id, replica, output, .. } = &mut self.groups[at];
        match self.log.read(*id, run, &mut |path, part| host.read_part(path, part)) {
            Ok(entries) => {
                self.loading.read_bytes += entries.size_bytes() as u64;
                Some(entries)
            }
            Err(error) => {
                warn!(group = id.0, "{error}; a snapshot replaces these entries; check the disk");
                replica.give_up_entries(output);
                self.loading.damaged.push(at);
                self.loading.failed_count += 1;
                self.touch(at);
                None
            }
        }
    }
}

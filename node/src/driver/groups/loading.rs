//! Unloads applied entries, and loads them again for the peers that lag and for the copies of the log.
//!
//! Whenever the node has written or read a certain amount, each group unloads what it had applied the time before.
//! So the memory of all groups together is limited, and the busy ones have most of it.

use super::super::host::Host;
use super::{Group, Groups};
use crate::protocol::{Envelope, Index, Input, Message};
use std::io;
use std::ops::Range;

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
}

impl Loading {
    pub fn new(round_bytes: u64) -> Loading {
        Loading {
            reply_bytes: 0,
            round_bytes,
            read_bytes: 0,
            due_bytes: round_bytes,
            pulls: Vec::new(),
        }
    }
}

impl Groups {
    /// Returns the size of the reply, if the message is a pull. `wanted_bytes`: what its link can take.
    pub fn grant_reply(&mut self, envelope: &Envelope, wanted_bytes: usize) -> usize {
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
    pub(super) fn load_for_peers(&mut self, host: &mut dyn Host) -> io::Result<bool> {
        let read_bytes = self.loading.read_bytes;
        for (envelope, pull_bytes) in std::mem::take(&mut self.loading.pulls) {
            let at = self.position(envelope.group).expect("the group has kept the pull");
            while let Some(run) = self.pulled_run(at, &envelope, pull_bytes) {
                self.load(host, at, run)?;
            }
            self.message(host, envelope, pull_bytes);
        }
        for place in 0..self.touched.len() {
            let at = self.touched[place];
            while let Some(run) = self.groups[at].replica.wanted_entries() {
                self.load(host, at, run)?;
                self.step(host, at, Input::Synced(self.groups[at].synced));
            }
        }
        Ok(self.loading.read_bytes > read_bytes)
    }

    pub(super) fn load_for_copies(&mut self, host: &mut dyn Host) -> io::Result<()> {
        if self.log.lacks_copied() {
            self.log.locate(host.take_commits());
            self.loading.read_bytes +=
                self.log.load_for_copies(&mut |path, part| host.read_part(path, part))?;
        }
        Ok(())
    }

    /// The first run that the reply to a message needs, and that is not loaded.
    fn pulled_run(
        &self,
        at: usize,
        envelope: &Envelope,
        pull_bytes: usize,
    ) -> Option<Range<Index>> {
        let Message::Pull { from, end, .. } = envelope.message else { return None };
        let log = self.groups[at].replica.log();
        // A pull beyond the log only asks for an offer.
        if from >= end || end > log.accepted() {
            return None;
        }
        log.unloaded(from, pull_bytes as u64).filter(|run| run.start < end)
    }

    fn load(&mut self, host: &mut dyn Host, at: usize, run: Range<Index>) -> io::Result<()> {
        self.log.locate(host.take_commits());
        let Group { id, replica, .. } = &mut self.groups[at];
        let entries =
            self.log.read(*id, run.clone(), &mut |path, part| host.read_part(path, part))?;
        self.loading.read_bytes += entries.size_bytes() as u64;
        replica.load_entries(run.start, entries);
        Ok(())
    }
}

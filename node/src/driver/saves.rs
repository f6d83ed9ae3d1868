//! The orders for the files of snapshots, and when they are given.
//!
//! A node that cannot save a snapshot warns, and tries again each second. Its log grows up to a
//! limit; the node then takes no writes, and hands over the lead. If the other nodes are not a
//! majority, the cluster delays all writes, but still serves reads.

use crate::kv::Store;
use crate::kv::mvcc::Revision;
use crate::protocol::{Content, GroupId, Image, Index, Save, State};
use crate::wal::Position;
use std::collections::VecDeque;
use std::path::PathBuf;

/// A durable snapshot.
#[derive(Clone)]
pub struct Saved {
    pub group: GroupId,
    pub index: Index,
    pub image: Image,
    /// The state in the image, if the image came from a peer.
    pub restored: Option<State<Store>>,
}

/// A snapshot that could not be saved.
#[derive(Clone, Copy)]
pub struct Unsaved {
    pub group: GroupId,
    pub index: Index,
    /// Whether it came from a peer.
    pub is_pulled: bool,
}

/// An order for the thread that saves snapshots. It carries them out one after the other.
#[derive(Clone)]
pub enum Order {
    /// Save a snapshot durably.
    Save(GroupId, Save<Store>),
    /// Remove the images of the group that are older than `needed`. Unless a peer still reads one, its file may
    /// become that of the next snapshot.
    Retire { group: GroupId, needed: Index, is_read: bool },
    /// Remove the images of the group that are newer than `named`, except those in `kept`.
    Discard { group: GroupId, named: Index, kept: Vec<Index> },
    /// Remove the files of the history that are old, or end before this revision.
    RetireHistory(Revision),
    /// Remove this file.
    Remove(PathBuf),
    /// Take the room that the node needs, and report what it has.
    Measure(Claim),
    /// Free this state, which takes long if it is large.
    Drop(Store),
    /// Return free memory to the system.
    Collect,
}

/// The room that a node needs on its disk.
#[derive(Clone)]
pub struct Claim {
    /// Each group with its newest snapshot, and the size of an image of its present state.
    pub snapshots: Vec<(GroupId, Index, u64)>,
    pub reserve_bytes: u64,
    /// A snapshot keeps unneeded blocks up to this size.
    pub step_bytes: u64,
    pub log_end: Position,
    /// The applied entries in the log, and the zeros after its last record.
    pub entries_bytes: u64,
    pub zeroed_bytes: u64,
    /// What should stay free.
    pub kept_bytes: u64,
}

/// The unfinished saves of one replica. They limit the images of failed attempts to catch up, on the
/// disk and in memory.
///
/// A replica needs only the image that it has pulled last. So before a pulled image is saved, and after
/// the attempt, those that no record names are removed. The thread gets one pulled image at a time. With several in its
/// queue, the replica could install the first one while an order to remove it waits behind it.
#[derive(Clone, Default)]
pub(crate) struct Saves {
    /// The saves that the thread has got, oldest first.
    given: VecDeque<Given>,
    /// The last pulled image, until the thread gets it.
    waiting: Option<Save<Store>>,
    finished_count: u64,
    /// Whether the disk may have a pulled image that no record names.
    has_pulled: bool,
}

#[derive(Clone, Copy)]
struct Given {
    index: Index,
    is_pulled: bool,
}

impl Given {
    fn of(Save { index, content }: &Save<Store>) -> Given {
        let is_pulled = matches!(content, Content::Image(_));
        Given { index: *index, is_pulled }
    }
}

impl Saves {
    /// Whether the thread has a snapshot to save.
    pub(crate) fn is_busy(&self) -> bool {
        !self.given.is_empty()
    }

    /// The number of saves that the thread has got since the start.
    pub(crate) fn count(&self) -> u64 {
        self.finished_count + self.given.len() as u64
    }

    /// Gives the orders for `saves`, the output of the replica, and for a save that has waited.
    /// `named`: returns the snapshot in the replica's last record, which may not be durable yet.
    /// `may_install`: whether the replica may still install an image that it has pulled.
    pub(crate) fn order(
        &mut self,
        group: GroupId,
        saves: impl Iterator<Item = Save<Store>>,
        named: impl FnOnce() -> Index,
        may_install: bool,
        mut give: impl FnMut(Order),
    ) {
        for save in saves {
            if matches!(save.content, Content::Image(_)) {
                self.waiting = Some(save);
            } else {
                self.given.push_back(Given::of(&save));
                give(Order::Save(group, save));
            }
        }
        let is_needed = self.waiting.is_some() || self.has_pulled && !may_install;
        if !is_needed || self.given.iter().any(|save| save.is_pulled) {
            return;
        }

        let pulled = self.waiting.take();
        self.has_pulled = pulled.is_some();
        self.given.extend(pulled.as_ref().map(Given::of));
        // A record may name each of these as soon as the thread reports an image with its index.
        let kept = self.given.iter().map(|save| save.index).collect();
        give(Order::Discard { group, named: named(), kept });
        pulled.into_iter().for_each(|save| give(Order::Save(group, save)));
    }

    /// Notes that the thread has reported the oldest save. The replica must learn of it before the
    /// next call of [`Saves::order`].
    pub(crate) fn finished(&mut self) {
        self.given.pop_front();
        self.finished_count += 1;
    }
}

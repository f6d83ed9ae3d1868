//! The orders for the files of snapshots, and when they are given.
//!
//! A node that cannot save a snapshot warns, and tries again each second. Its log grows up to a
//! limit; the node then takes no writes, and hands over the lead. If the other nodes are not a
//! majority, the cluster delays all writes, but still serves reads.

use crate::kv::Store;
use crate::kv::mvcc::Revision;
use crate::protocol::{Content, GroupId, Image, Index, Save, State};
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
    /// Remove the images of the group that are older than this one.
    Retire(GroupId, Index),
    /// Remove the images of the group that are newer than `named`, except those in `kept`.
    Discard { group: GroupId, named: Index, kept: Vec<Index> },
    /// Remove the files of the history that are old, or end before this revision.
    RetireHistory(Revision),
    /// Remove this file.
    Remove(PathBuf),
    /// Free this state, which takes long if it is large.
    Drop(Store),
    /// Release what is free of the states that this thread has decoded.
    Collect,
}

/// The unfinished saves of one replica. They limit the images of failed attempts to catch up, on the
/// disk and in memory.
///
/// A replica needs only the image that it has pulled last. So before a pulled image is saved, those
/// that no record names are removed. The thread gets one pulled image at a time. With several in its
/// queue, the replica could install the first one while an order to remove it waits behind it.
#[derive(Clone, Default)]
pub struct Saves {
    /// The saves that the thread has got, oldest first.
    given: VecDeque<Given>,
    /// The last pulled image, until the thread gets it.
    waiting: Option<Save<Store>>,
}

#[derive(Clone, Copy)]
struct Given {
    index: Index,
    is_pulled: bool,
    size_bytes: u64,
}

impl Given {
    fn of(Save { index, content }: &Save<Store>) -> Given {
        let is_pulled = matches!(content, Content::Image(_));
        Given { index: *index, is_pulled, size_bytes: image_bytes(content) }
    }
}

/// Returns the size of the image that is saved for `content`.
pub fn image_bytes(content: &Content<Store>) -> u64 {
    match content {
        Content::State(state) => state.machine.image_bytes(),
        Content::Image(pieces) => pieces.iter().map(|piece| piece.len() as u64).sum(),
    }
}

impl Saves {
    /// The size of the largest image that is being saved.
    pub fn largest_bytes(&self) -> u64 {
        self.given.iter().map(|save| save.size_bytes).max().unwrap_or(0)
    }

    /// Gives the orders for `saves`, the output of the replica, and for a save that has waited.
    /// `named`: returns the snapshot in the replica's last record, which may not be durable yet.
    pub fn order(
        &mut self,
        group: GroupId,
        saves: impl Iterator<Item = Save<Store>>,
        named: impl FnOnce() -> Index,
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
        let Saves { given, waiting } = self;
        if let Some(save) = waiting.take_if(|_| given.iter().all(|save| !save.is_pulled)) {
            given.push_back(Given::of(&save));
            // A record may name each of these as soon as the thread reports an image with its index.
            let kept = given.iter().map(|save| save.index).collect();
            give(Order::Discard { group, named: named(), kept });
            give(Order::Save(group, save));
        }
    }

    /// Notes that the thread has reported the oldest save. The replica must learn of it before the
    /// next call of [`Saves::order`].
    pub fn finished(&mut self) {
        self.given.pop_front();
    }
}

//! Copies of states that clients read page by page, for backups.
//!
//! All pages of a backup must be of one moment. So the first request makes a copy of the state. It
//! shares everything with the original that does not change later, so it takes no time, and little
//! memory. A copy is dropped when the client has not read from it for a while; sooner if the
//! original has changed so much that the copy is a burden.

use super::groups::Groups;
use super::host::{Host, Job};
use super::saves::Order;
use crate::backup::{self, BLOCK_BYTES, pages};
use crate::kv::{Reply, Store};
use crate::protocol::{GroupId, Index};
use crate::wire::{PAIR_BYTES_MAX, ResponseBody};
use std::time::{Duration, Instant};
use tracing::warn;

/// The largest number of copies. A new one replaces the one that has not been read for longest.
const COPIES_MAX: usize = 4;
/// The time after which an unused copy is dropped.
const IDLE_MAX: Duration = Duration::from_secs(30);
/// The same, while the copies may have more than a fraction of the node's memory for themselves.
const COSTLY_IDLE_MAX: Duration = Duration::from_secs(3);
const COSTLY_FRACTION: u64 = 16;
/// The least time between two warnings about a client that cannot read large values.
const WARNING_PAUSE: Duration = Duration::from_secs(60);

/// Copies of the states of groups, which clients read page by page.
#[derive(Clone, Default)]
pub(super) struct Copies {
    held: Vec<Copy>,
    warned: Option<Instant>,
}

#[derive(Clone)]
struct Copy {
    group: GroupId,
    index: Index,
    store: Store,
    starts: pages::Starts,
    read: Instant,
    /// [`Groups::written_bytes`] when it was made.
    written_bytes: u64,
}

impl Copy {
    /// An upper bound of the memory that the original no longer shares.
    fn own_bytes(&self, groups: &Groups) -> u64 {
        let size_bytes = self.store.memory_bytes();
        let original_bytes = groups.replica(self.group).map_or(0, |it| it.machine().memory_bytes());
        let written_bytes = groups.written_bytes() - self.written_bytes;
        size_bytes.min(size_bytes.saturating_sub(original_bytes) + written_bytes)
    }
}

impl Copies {
    /// Returns a page of a copy: see [`RequestBody::Page`](crate::wire::RequestBody::Page), and [`pages`].
    pub(super) fn read(
        &mut self,
        host: &mut dyn Host,
        groups: &Groups,
        group: GroupId,
        (index, from): (Index, &[u8]),
    ) -> ResponseBody {
        let Some(replica) = groups.replica(group) else {
            return ResponseBody::Reply(Reply::NotFound);
        };
        let (applied, has_stamps) = (replica.status().applied, index.0 & pages::OF_LEVEL_2 != 0);
        let has_leases = index.0 & pages::OF_LEASES != 0;
        let is_numbered = index.0 & pages::NUMBERED != 0;
        let index = Index(index.0 & !(pages::OF_LEVEL_2 | pages::OF_LEASES | pages::NUMBERED));
        let index = match from {
            [] if applied < index => return ResponseBody::Busy,
            [] => applied,
            _ => index,
        };
        let is_it = |copy: &Copy| (copy.group, copy.index) == (group, index);
        let at = match self.held.iter().position(is_it) {
            Some(at) => at,
            None if from.is_empty() => {
                let store = replica.machine().clone();
                if self.held.len() == COPIES_MAX {
                    let oldest = self.held.iter().map(|copy| copy.read).min();
                    self.drop_if(host, |copy| Some(copy.read) == oldest);
                }
                let starts = pages::Starts::default();
                let (read, written_bytes) = (groups.now(), groups.written_bytes());
                self.held.push(Copy { group, index, store, starts, read, written_bytes });
                self.held.len() - 1
            }
            None => return ResponseBody::Reply(Reply::NotFound),
        };
        let Copy { store, starts, read, .. } = &mut self.held[at];
        *read = groups.now();
        let from = if is_numbered { starts.find(store, has_stamps, from) } else { Some(from) };
        let Some(from) = from else { return ResponseBody::Reply(Reply::NotFound) };
        let mut page = index.0.to_le_bytes().to_vec();
        page.extend_from_slice(&(store.key_count() as u64).to_le_bytes());
        let start = page.len();
        match store.view() {
            Some(view) if has_leases && has_stamps => pages::put_users(&view, from, &mut page),
            Some(view) if has_leases => pages::put_leases(&view, from, &mut page),
            Some(view) if has_stamps => pages::put(&view, from, &mut page),
            None if has_stamps || has_leases => return ResponseBody::Reply(Reply::Malformed),
            _ => store.put_page(from, BLOCK_BYTES, &mut page),
        }
        let is_large = |(key, value): (&[u8], &[u8])| key.len() + value.len() > PAIR_BYTES_MAX;
        if !has_stamps && !has_leases && backup::pairs(&page[start..]).flatten().any(is_large) {
            return self.refuse_large_value(groups.now());
        }
        ResponseBody::Reply(Reply::Found(page.into()))
    }

    /// Drops the copies that are not used any more.
    pub(super) fn tidy(&mut self, host: &mut dyn Host, groups: &Groups, now: Instant) {
        let own_bytes: u64 = self.held.iter().map(|copy| copy.own_bytes(groups)).sum();
        let are_costly = own_bytes > groups.memory_bytes() / COSTLY_FRACTION;
        let idle_max = if are_costly { COSTLY_IDLE_MAX } else { IDLE_MAX };
        self.drop_if(host, |copy| now.duration_since(copy.read) > idle_max);
    }

    /// Format 1 cannot hold the value, and a backup without it would look complete.
    fn refuse_large_value(&mut self, now: Instant) -> ResponseBody {
        if self.warned.is_none_or(|warned| now >= warned + WARNING_PAUSE) {
            self.warned = Some(now);
            warn!(
                "refused a backup of format 1, because a key and its value have more than {PAIR_BYTES_MAX} \
                 bytes; use kv of this release"
            );
        }
        ResponseBody::TooLarge { size_bytes_max: PAIR_BYTES_MAX as u32 }
    }

    fn drop_if(&mut self, host: &mut dyn Host, is_old: impl Fn(&Copy) -> bool) {
        self.held
            .extract_if(.., |copy| is_old(copy))
            .for_each(|copy| host.start(Job::Snapshots(Order::Drop(copy.store))));
    }
}

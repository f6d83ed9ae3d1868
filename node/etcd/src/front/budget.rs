//! A limit for memory that clients hold. While it is reached, clients that neither send nor read what they owe
//! lose their connections.

use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use slab::Slab;
use tokio::sync::Notify;
use tokio::time::sleep;

use super::locked;
use crate::error::{Error, Result};

/// The time for which a client may stall while others lack memory.
const STALL_MS_MAX: u64 = 5_000;
/// A client that moves fewer bytes each millisecond stalls, too: 256 kB/s.
const BYTES_PER_MS_MIN: u64 = 256;
/// The least time between two searches for clients that stall, and the time for which their memory is awaited.
const SEARCH_INTERVAL: Duration = Duration::from_millis(50);

/// The bytes in use.
#[derive(Clone)]
pub(crate) struct Budget(Arc<Shared>);

/// How much of a budget a use may fill. So large requests cannot lock out small ones, and no request can end a
/// lease.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Share {
    /// Three quarters.
    Large,
    Small,
    /// Five quarters.
    Renewal,
}

struct Shared {
    limit_bytes: usize,
    used_bytes: AtomicUsize,
    started: Instant,
    /// By the number of each [`Debt`]: when it is overdue, in milliseconds, and what closes its connection.
    debts: Mutex<Slab<(u64, Arc<Notify>)>>,
    /// The time of the last search for overdue clients, and whether it found one.
    searched: Mutex<Option<(Instant, bool)>>,
}

/// A part of the budget, until it is dropped.
pub(crate) struct Reserved {
    budget: Budget,
    size_bytes: usize,
}

/// The node waits for a client to send or to read, until this is dropped.
pub(crate) struct Debt {
    budget: Budget,
    number: usize,
}

impl Share {
    /// The largest request or reply that counts as small.
    pub(crate) const SMALL_BYTES_MAX: usize = 16 << 10;

    pub(crate) fn of(size_bytes: usize) -> Share {
        if size_bytes > Share::SMALL_BYTES_MAX { Share::Large } else { Share::Small }
    }
}

impl Budget {
    pub(crate) fn new(limit_bytes: usize) -> Budget {
        let (used_bytes, debts, searched) = Default::default();
        let started = Instant::now();
        Budget(Arc::new(Shared { limit_bytes, used_bytes, started, debts, searched }))
    }

    pub(crate) fn limit_bytes(&self) -> usize {
        self.0.limit_bytes
    }

    pub(crate) fn used_bytes(&self) -> usize {
        self.0.used_bytes.load(Relaxed)
    }

    /// Whether the budget is not used up. If it is, closes the connections of clients that stall.
    pub(crate) fn has_room(&self) -> bool {
        let has_room = self.used_bytes() < self.limit_bytes();
        if !has_room {
            self.evict();
        }
        has_room
    }

    /// Whether a response that exceeds the whole budget still has its memory. If so, closes the connections of clients
    /// that stall.
    pub(crate) fn is_overdrawn(&self) -> bool {
        !self.has_room() && self.used_bytes() > 2 * self.limit_bytes()
    }

    /// Reserves memory that is about to be used. Fails if there is no room.
    pub(crate) fn reserve(&self, size_bytes: usize, share: Share) -> Result<Reserved> {
        let quarters = match share {
            Share::Large => 3,
            Share::Small => 4,
            Share::Renewal => 5,
        };
        let limit_bytes = self.limit_bytes() / 4 * quarters;
        if self.used_bytes() + size_bytes <= limit_bytes {
            return Ok(self.count(size_bytes));
        }
        if size_bytes > limit_bytes {
            return Err(Error::NeverFits(limit_bytes as u64));
        }
        self.evict();
        Err(Error::Busy)
    }

    /// As [`Budget::reserve`], but waits for the memory of clients that were just evicted.
    pub(crate) async fn acquire(&self, size_bytes: usize, share: Share) -> Result<Reserved> {
        match self.reserve(size_bytes, share) {
            Err(_) if self.evict() => {
                Box::pin(sleep(SEARCH_INTERVAL)).await;
                self.reserve(size_bytes, share)
            }
            result => result,
        }
    }

    /// Counts memory that is in use already.
    pub(crate) fn count(&self, size_bytes: usize) -> Reserved {
        self.0.used_bytes.fetch_add(size_bytes, Relaxed);
        Reserved { budget: self.clone(), size_bytes }
    }

    /// Starts to wait for a client. `eviction`: closes its connection.
    pub(crate) fn debt(&self, eviction: &Arc<Notify>) -> Debt {
        let due_ms = self.now_ms() + STALL_MS_MAX;
        let number = locked(&self.0.debts).insert((due_ms, eviction.clone()));
        Debt { budget: self.clone(), number }
    }

    /// Closes the connections of overdue clients. Returns whether there were any just now.
    fn evict(&self) -> bool {
        let mut searched = locked(&self.0.searched);
        if searched.is_none_or(|(at, _)| at.elapsed() >= SEARCH_INTERVAL) {
            *searched = Some((Instant::now(), self.evict_overdue(self.now_ms())));
        }
        searched.is_some_and(|(_, has_found)| has_found)
    }

    fn evict_overdue(&self, now_ms: u64) -> bool {
        let debts = locked(&self.0.debts);
        let overdue = debts.iter().map(|(_, debt)| debt).filter(|(due_ms, _)| *due_ms < now_ms);
        overdue.inspect(|(_, eviction)| eviction.notify_one()).count() > 0
    }

    fn now_ms(&self) -> u64 {
        self.0.started.elapsed().as_millis() as u64
    }
}

impl Reserved {
    /// Takes over the memory of `other`, which is of the same budget.
    pub(crate) fn merge(&mut self, mut other: Reserved) {
        self.size_bytes += std::mem::take(&mut other.size_bytes);
    }

    /// Gives back all memory above `size_bytes`.
    pub(crate) fn shrink_to(&mut self, size_bytes: usize) {
        let freed_bytes = self.size_bytes.saturating_sub(size_bytes);
        if freed_bytes > 0 {
            self.budget.0.used_bytes.fetch_sub(freed_bytes, Relaxed);
            self.size_bytes = size_bytes;
        }
    }

    pub(crate) fn size_bytes(&self) -> usize {
        self.size_bytes
    }
}

impl Drop for Reserved {
    fn drop(&mut self) {
        self.shrink_to(0);
    }
}

impl Debt {
    /// Gives the client more time for the bytes that it has moved. A trickle does not keep it from being overdue.
    pub(crate) fn advance(&self, moved_bytes: usize) {
        let latest_ms = self.budget.now_ms() + STALL_MS_MAX;
        if let Some((due_ms, _)) = locked(&self.budget.0.debts).get_mut(self.number) {
            *due_ms = latest_ms.min(*due_ms + moved_bytes as u64 / BYTES_PER_MS_MIN);
        }
    }
}

impl Drop for Debt {
    fn drop(&mut self) {
        locked(&self.budget.0.debts).remove(self.number);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn large_requests_leave_room_for_small_ones_and_these_for_renewals() {
        let budget = Budget::new(400);
        let fill =
            |share| std::iter::from_fn(|| budget.reserve(10, share).ok()).collect::<Vec<_>>();
        let filled = [Share::Large, Share::Small, Share::Renewal].map(fill);
        assert_eq!(filled.each_ref().map(Vec::len), [30, 10, 10]);
        assert!(!budget.has_room());
        drop(filled);
        assert_eq!(budget.used_bytes(), 0);
    }

    #[test]
    fn client_that_stalls_or_trickles_is_overdue() {
        let (mut budget, clients) = (Budget::new(400), [(); 4].map(|()| Arc::<Notify>::default()));
        let [stalled, trickling, moving, done] = clients.each_ref().map(|it| budget.debt(it));
        drop(done);
        // As if all had started a minute ago.
        locked(&budget.0.debts).iter_mut().for_each(|(_, (due_ms, _))| *due_ms = 0);
        trickling.advance(1_000);
        moving.advance(64 << 20);
        assert!(budget.evict_overdue(1_000));
        let evicted = clients.each_ref().map(|it| it.notified().now_or_never().is_some());
        assert_eq!(evicted, [true, true, false, false]);
        drop((stalled, trickling, moving));
        assert!(Arc::get_mut(&mut budget.0).unwrap().debts.get_mut().unwrap().is_empty());
    }
}

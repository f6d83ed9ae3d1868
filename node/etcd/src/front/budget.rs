//! The limit for the memory of requests and replies. When it is reached, clients that do not read their
//! replies lose their connections.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use tokio::sync::Notify;

use super::locked;
use crate::error::{Error, Result};

/// The time for which a response may wait for its client while others lack memory.
const UNREAD_MAX: Duration = Duration::from_secs(5);

/// The most bytes of requests that are not finished, and of replies that their clients have not read.
pub const BUDGET_BYTES: usize = 512 << 20;

/// The bytes in use.
#[derive(Clone, Default)]
pub struct Budget(Arc<Shared>);

#[derive(Default)]
struct Shared {
    used_bytes: AtomicUsize,
    /// Whether a call has lacked memory since the last eviction.
    is_short: AtomicBool,
    /// What closes the connection of each unread response, by the time of the response and a number.
    unread: Mutex<BTreeMap<(Instant, usize), Arc<Notify>>>,
    unread_count: AtomicUsize,
}

/// The memory of a response, until its connection has written it.
pub struct Unread {
    reserved: Reserved,
    key: (Instant, usize),
}

/// A part of the budget, until it is dropped.
pub struct Reserved {
    budget: Budget,
    size_bytes: usize,
}

impl Budget {
    pub fn used_bytes(&self) -> usize {
        self.0.used_bytes.load(Ordering::Relaxed)
    }

    pub fn free_bytes(&self) -> usize {
        BUDGET_BYTES.saturating_sub(self.used_bytes())
    }

    /// Reserves memory that is about to be used. Fails if there is no room.
    pub fn reserve(&self, size_bytes: usize) -> Result<Reserved> {
        if size_bytes <= self.free_bytes() {
            Ok(self.count(size_bytes))
        } else {
            Err(self.shortage())
        }
    }

    /// Counts an encoded response. `eviction`: closes its connection.
    pub fn count_unread(&self, size_bytes: usize, eviction: &Arc<Notify>) -> Unread {
        let key = (Instant::now(), self.0.unread_count.fetch_add(1, Ordering::Relaxed));
        locked(&self.0.unread).insert(key, eviction.clone());
        Unread { reserved: self.count(size_bytes), key }
    }

    /// Notes that a call lacks memory, and returns its error.
    pub fn shortage(&self) -> Error {
        self.0.is_short.store(true, Ordering::Relaxed);
        Error::Busy
    }

    /// After a shortage, closes the connections whose responses have waited for too long.
    pub(super) fn evict_if_short(&self) {
        if self.0.is_short.swap(false, Ordering::Relaxed) {
            let unread = locked(&self.0.unread);
            let overdue = unread.iter().take_while(|((since, _), _)| since.elapsed() > UNREAD_MAX);
            overdue.for_each(|(_, eviction)| eviction.notify_one());
        }
    }

    /// Counts memory that is in use already.
    pub fn count(&self, size_bytes: usize) -> Reserved {
        self.0.used_bytes.fetch_add(size_bytes, Ordering::Relaxed);
        Reserved { budget: self.clone(), size_bytes }
    }
}

impl Reserved {
    /// Changes the size. Fails if it grows, and there is no room.
    pub fn resize(&mut self, size_bytes: usize) -> Result<()> {
        if size_bytes.saturating_sub(self.size_bytes) > self.budget.free_bytes() {
            return Err(self.budget.shortage());
        }
        self.budget
            .0
            .used_bytes
            .fetch_add(size_bytes.wrapping_sub(self.size_bytes), Ordering::Relaxed);
        self.size_bytes = size_bytes;
        Ok(())
    }
}

impl Drop for Reserved {
    fn drop(&mut self) {
        self.budget.0.used_bytes.fetch_sub(self.size_bytes, Ordering::Relaxed);
    }
}

impl Drop for Unread {
    fn drop(&mut self) {
        locked(&self.reserved.budget.0.unread).remove(&self.key);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn only_overdue_clients_are_evicted_and_only_in_a_shortage() {
        let (budget, [old, recent]) =
            (Budget::default(), [(); 2].map(|()| Arc::<Notify>::default()));
        let mut unread = [&old, &recent].map(|it| budget.count_unread(BUDGET_BYTES / 2, it));
        for (unread, since) in unread
            .iter_mut()
            .zip([Instant::now() - 2 * UNREAD_MAX, Instant::now() + 99 * UNREAD_MAX])
        {
            let mut all = locked(&budget.0.unread);
            let eviction = all.remove(&unread.key).unwrap();
            unread.key.0 = since;
            all.insert(unread.key, eviction);
        }
        let evicted = || {
            budget.evict_if_short();
            [&old, &recent].map(|it| it.notified().now_or_never().is_some())
        };
        assert_eq!(evicted(), [false, false]);
        assert!(budget.reserve(1).is_err());
        assert_eq!(evicted(), [true, false]);
        drop(unread);
        assert_eq!((budget.used_bytes(), locked(&budget.0.unread).len()), (0, 0));
    }
}

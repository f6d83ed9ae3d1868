//! The open connections of some ports. When there is no room for another, those that are of least use make way:
//! first those that have never completed a request, and then those that have had no call for the longest time.

use std::collections::HashMap;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU64, AtomicUsize};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use crate::front::locked;

/// The time for the first request of a connection, and the pause after a call, before it may have to make way.
const SILENT_MS_MIN: u64 = 200;
const IDLE_MS_MIN: u64 = 1_000;
/// The time for which a new connection waits for room, each time that it tries.
const WAIT: Duration = Duration::from_millis(100);
const ATTEMPTS: usize = 4;

pub(crate) struct Connections {
    pub count_max: usize,
    room: Arc<Semaphore>,
    started: Instant,
    open: Mutex<HashMap<u64, Arc<Connection>>>,
    count: AtomicU64,
}

/// What the calls of one connection share.
pub(super) struct Connection {
    /// Distinguishes it from all others, from 1 on.
    pub number: u64,
    /// Closes the connection.
    pub eviction: Arc<Notify>,
    /// The user that the certificate of the client names.
    pub name: OnceLock<Arc<str>>,
    /// The start of [`Connections`], from which the times count.
    started: Instant,
    opened_ms: u64,
    /// The end of the last call; zero before the first.
    used_ms: AtomicU64,
    calls: AtomicUsize,
}

/// The place of a connection, until it is dropped.
pub(super) struct Place {
    pub connection: Arc<Connection>,
    all: Arc<Connections>,
    number: u64,
    _permit: OwnedSemaphorePermit,
}

/// Keeps a connection from making way, until it is dropped.
pub(super) struct InUse(Arc<Connection>);

impl Connections {
    pub(crate) fn new(count_max: usize) -> Arc<Connections> {
        let (room, (open, count)) = (Semaphore::new(count_max).into(), Default::default());
        Arc::new(Connections { count_max, room, started: Instant::now(), open, count })
    }

    pub(super) fn count(&self) -> usize {
        self.count_max - self.room.available_permits()
    }

    /// Returns a place for a new connection; none if all others are in use.
    pub(super) async fn admit(self: &Arc<Self>) -> Option<Place> {
        let mut permit = self.room.clone().try_acquire_owned().ok();
        for _ in 0..ATTEMPTS {
            if permit.is_some() || !self.make_way(elapsed_ms(self.started)) {
                break;
            }
            permit =
                timeout(WAIT, self.room.clone().acquire_owned()).await.ok().and_then(Result::ok);
        }
        let (_permit, number) = (permit?, self.count.fetch_add(1, Relaxed));
        let (started, (eviction, used_ms, calls)) = (self.started, Default::default());
        let connection = Arc::new(Connection {
            number: number + 1,
            eviction,
            name: OnceLock::new(),
            started,
            opened_ms: elapsed_ms(started),
            used_ms,
            calls,
        });
        locked(&self.open).insert(number, connection.clone());
        Some(Place { connection, all: self.clone(), number, _permit })
    }

    /// Closes some connections, so that a flood needs few searches. Returns whether room may come of it, now or
    /// after a moment.
    fn make_way(&self, now_ms: u64) -> bool {
        let open = locked(&self.open);
        let unused = || open.values().filter(|it| it.calls.load(Relaxed) == 0);
        let is_silent = |it: &&Arc<Connection>| it.used_ms.load(Relaxed) == 0;
        let silent = unused().filter(is_silent).map(|it| (it.opened_ms + SILENT_MS_MIN, it));
        let mut due: Vec<_> = silent.filter(|(at_ms, _)| *at_ms <= now_ms).collect();
        // A flood of silent connections is old enough in a moment.
        let silent_count = unused().filter(is_silent).count();
        if due.is_empty() && silent_count <= open.len() / 2 {
            let idle = unused()
                .filter(|it| !is_silent(it))
                .map(|it| (it.used_ms.load(Relaxed) + IDLE_MS_MIN, it));
            due = idle.filter(|(at_ms, _)| *at_ms <= now_ms).collect();
        }
        due.sort_unstable_by_key(|(at_ms, _)| *at_ms);
        due.iter().take(1 + self.count_max / 64).for_each(|(_, it)| it.eviction.notify_one());
        unused().next().is_some() || open.len() < self.count_max
    }
}

impl Connection {
    /// Marks the connection as in use. A request that has not arrived in full is no use.
    pub(super) fn in_use(self: &Arc<Self>) -> InUse {
        self.calls.fetch_add(1, Relaxed);
        InUse(self.clone())
    }
}

impl Drop for InUse {
    fn drop(&mut self) {
        if self.0.calls.fetch_sub(1, Relaxed) == 1 {
            self.0.used_ms.store(elapsed_ms(self.0.started).max(1), Relaxed);
        }
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        locked(&self.all.open).remove(&self.number);
    }
}

fn elapsed_ms(started: Instant) -> u64 {
    started.elapsed().as_millis() as u64
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn silent_connections_make_way_first_and_those_in_use_never() {
        let all = Connections::new(3);
        let [busy, idle, silent] = [(); 3].map(|()| all.admit().now_or_never().flatten().unwrap());
        let _call = busy.connection.in_use();
        drop(idle.connection.in_use());
        let is_evicted = |it: &Place| it.connection.eviction.notified().now_or_never().is_some();
        assert!(all.make_way(0) && ![&busy, &idle, &silent].into_iter().any(is_evicted));
        assert!(all.make_way(1 << 40));
        assert_eq!([&busy, &idle, &silent].map(is_evicted), [false, false, true]);
        drop(silent);
        let other = all.admit().now_or_never().flatten().unwrap();
        let _other_call = other.connection.in_use();
        assert!(all.make_way(1 << 40));
        assert_eq!([&busy, &idle, &other].map(is_evicted), [false, true, false]);
        let _last_call = idle.connection.in_use();
        assert!(all.admit().now_or_never().unwrap().is_none());
    }
}

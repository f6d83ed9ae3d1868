//! Writes the log either in the caller's thread or in a background thread, so that the caller never
//! waits for the disk. Batches that arrive while the thread is busy are written together, with one
//! sync.

use super::batcher::Batch;
use super::options::Position;
use super::segments::{Commit, Progress, Segments};
use super::syncs::{SyncTimes, Syncs};
use crate::advice::MAKE_ROOM;
use crate::storage::Storage;
use std::io;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use tracing::{debug, info, warn};

/// A function that a background thread calls when it has made progress or failed, to wake the
/// thread that waits for it.
pub type Waker = Box<dyn Fn() + Send>;

/// Writes that take longer are logged as slow.
const SLOW: Duration = Duration::from_millis(50);

/// The pause before a write to a full disk is repeated.
const FULL_PAUSE: Duration = Duration::from_millis(20);
/// The longest time for which such a write holds up a caller without a background thread.
const BLOCKING_MAX: Duration = Duration::from_secs(2);

/// Passes batches to the log's files, in the caller's thread or in a background thread.
pub struct Writer<S: Storage> {
    shared: Arc<Shared>,
    /// Writes in the caller's thread, until there is a background thread.
    here: Option<Committer<S>>,
    thread: Option<JoinHandle<Committer<S>>>,
}

/// Writes the pending batches, in any thread.
struct Committer<S: Storage> {
    segments: Segments<S>,
    /// The batch being written. Its buffer is reused.
    batch: Batch,
    /// See [`Writer::await_room`].
    make_room: Option<Box<dyn Fn() + Send + Sync>>,
}

struct Shared {
    state: Mutex<State>,
    wake: Condvar,
}

/// The state of the log, for all threads.
struct State {
    pending: Batch,
    progress: Progress,
    commits: Vec<Commit>,
    syncs: Syncs,
    /// The error after which nothing more is written. After a failed write it is unknown what reached
    /// the disk, and after a failed sync the next one may succeed although data was lost.
    failure: Option<(io::ErrorKind, String)>,
    stop: bool,
}

impl<S: Storage> Writer<S> {
    /// Creates a writer that blocks the caller.
    pub fn here(segments: Segments<S>) -> Writer<S> {
        let state = State {
            pending: Batch::default(),
            progress: segments.progress(),
            commits: Vec::new(),
            syncs: Syncs::default(),
            failure: None,
            stop: false,
        };
        let shared = Arc::new(Shared { state: Mutex::new(state), wake: Condvar::new() });
        let committer = Committer { segments, batch: Batch::default(), make_room: None };
        Writer { shared, here: Some(committer), thread: None }
    }

    /// Repeats a write that finds the disk full, and calls `make_room` before each attempt. Only a background thread
    /// never gives up.
    pub fn await_room(&mut self, make_room: Box<dyn Fn() + Send + Sync>) {
        if let Some(committer) = &mut self.here {
            committer.make_room = Some(make_room);
        }
    }

    /// Starts a thread that writes from now on.
    pub fn into_background(mut self, waker: Waker) -> io::Result<Writer<S>> {
        if let Some(committer) = self.here.take() {
            let shared = self.shared.clone();
            shared.lock().syncs = Syncs::default();
            let body = move || committer.write_all(&shared, &waker);
            self.thread = Some(thread::Builder::new().name("wal".into()).spawn(body)?);
        }
        Ok(self)
    }

    /// Takes the content of `batch` to write it, and leaves `batch` empty.
    pub fn hand_over(&mut self, batch: &mut Batch) -> io::Result<()> {
        let mut state = self.shared.working()?;
        if state.pending.is_empty() {
            self.shared.wake.notify_one();
        }
        state.pending.append(batch);
        drop(state);
        match &mut self.here {
            Some(committer) => {
                committer.write_next(&self.shared, BLOCKING_MAX);
                self.progress().map(drop)
            }
            None => Ok(()),
        }
    }

    /// Returns the progress of the log, or the first failure, which is permanent.
    pub fn progress(&self) -> io::Result<Progress> {
        Ok(self.shared.working()?.progress)
    }

    /// Returns the commits since the last call.
    pub fn take_commits(&self) -> Vec<Commit> {
        std::mem::take(&mut self.shared.lock().commits)
    }

    /// Returns the durations of the thread's syncs; none if there is no thread.
    pub fn syncs(&self) -> Option<SyncTimes> {
        self.thread.as_ref().map(|_| self.shared.lock().syncs.times())
    }

    /// As [`Self::syncs`], for the metrics; empty if there is no thread.
    pub fn sync_histogram(&self) -> crate::metrics::Histogram {
        self.thread.as_ref().map(|_| self.shared.lock().syncs.histogram()).unwrap_or_default()
    }

    /// Writes pending batches and a last mark. Returns the end of the log.
    pub fn close(mut self) -> io::Result<Position> {
        let committer = self.stop();
        self.progress()?;
        committer.expect("a panic of the thread is recorded as a failure").segments.close()
    }

    /// Stops the thread, if there is one, after it has written what is pending. Returns the writer
    /// of the files; none if the thread has panicked, or was stopped before.
    fn stop(&mut self) -> Option<Committer<S>> {
        let Some(thread) = self.thread.take() else { return self.here.take() };
        self.shared.lock().stop = true;
        self.shared.wake.notify_one();
        thread.join().ok()
    }
}

impl<S: Storage> Drop for Writer<S> {
    fn drop(&mut self) {
        self.stop();
    }
}

impl<S: Storage> Committer<S> {
    /// Writes all batches until the writer stops, or until the first failure.
    fn write_all(mut self, shared: &Shared, waker: &Waker) -> Committer<S> {
        let _guard = PanicGuard { shared, waker };
        while self.write_next(shared, Duration::MAX) {
            waker();
        }
        // The caller must notice a failure, too.
        waker();
        self
    }

    /// Waits for the next batch and writes it. Returns whether another one may follow.
    fn write_next(&mut self, shared: &Shared, patience: Duration) -> bool {
        if !shared.next(&mut self.batch) {
            return false;
        }
        let (started, bytes) = (Instant::now(), self.batch.size_bytes());
        let committed = self.commit(shared, || started.elapsed() < patience);
        if started.elapsed() > SLOW {
            debug!(bytes, took = ?started.elapsed(), "slow write to the log");
        }

        let mut state = shared.lock();
        match committed {
            Ok(sync_time) => {
                state.progress = self.segments.progress();
                state.commits.extend(self.segments.take_commits());
                sync_time.into_iter().for_each(|time| state.syncs.record(time));
            }
            Err(error) => state.failure = Some((error.kind(), error.to_string())),
        }
        state.failure.is_none()
    }

    fn commit(
        &mut self,
        shared: &Shared,
        may_wait: impl Fn() -> bool,
    ) -> io::Result<Option<Duration>> {
        let mut has_waited = false;
        loop {
            let error = match self.segments.commit(&mut self.batch) {
                Ok(sync_time) => {
                    if has_waited {
                        info!("the disk takes the writes of the log again");
                    }
                    return Ok(sync_time);
                }
                Err(error) => error,
            };
            let may_repeat = self.segments.may_repeat(&error) && may_wait() && !shared.lock().stop;
            let Some(make_room) = self.make_room.as_ref().filter(|_| may_repeat) else {
                return Err(error);
            };
            if !std::mem::replace(&mut has_waited, true) {
                warn!(
                    "the disk is full, so the log waits; {MAKE_ROOM}. This node goes on by itself"
                );
            }
            make_room();
            thread::sleep(FULL_PAUSE);
        }
    }
}

impl Shared {
    /// Locks the state. A poisoned lock can be used, because no code that holds it panics between
    /// two changes.
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the state, or the first failure.
    fn working(&self) -> io::Result<MutexGuard<'_, State>> {
        let state = self.lock();
        if let Some((kind, message)) = &state.failure {
            return Err(io::Error::new(*kind, message.clone()));
        }
        Ok(state)
    }

    /// Waits for the next batch and moves it to `batch`. Returns false after the last batch.
    fn next(&self, batch: &mut Batch) -> bool {
        let state = self.lock();
        let mut state = self
            .wake
            .wait_while(state, |state| state.pending.is_empty() && !state.stop)
            .unwrap_or_else(PoisonError::into_inner);
        std::mem::swap(batch, &mut state.pending);
        !batch.is_empty()
    }
}

/// Reports a panic of the thread as a failure; otherwise the caller would wait forever.
struct PanicGuard<'a> {
    shared: &'a Shared,
    waker: &'a Waker,
}

impl Drop for PanicGuard<'_> {
    fn drop(&mut self) {
        if thread::panicking() {
            let message = "the thread that writes the log panicked".to_owned();
            self.shared.lock().failure = Some((io::ErrorKind::Other, message));
            (self.waker)();
        }
    }
}

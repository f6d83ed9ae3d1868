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

/// Passes batches to the log's files, in the caller's thread or in a background thread.
pub(crate) struct Writer<S: Storage> {
    shared: Arc<Shared>,
    /// Writes in the caller's thread, until there is a background thread.
    here: Option<Committer<S>>,
    thread: Option<JoinHandle<Committer<S>>>,
}

/// Writes the pending batches, in any thread.
struct Committer<S: Storage> {
    segments: Segments<S>,
    /// The batch being written, which stays while it waits for room. Its buffer is reused.
    batch: Batch,
    /// See [`Writer::await_room`].
    awaits_room: bool,
    /// When a batch that waits is written again.
    next_attempt: Instant,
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
    pub(crate) fn here(segments: Segments<S>) -> Writer<S> {
        let state = State {
            pending: Batch::default(),
            progress: segments.progress(),
            commits: Vec::new(),
            syncs: Syncs::default(),
            failure: None,
            stop: false,
        };
        let shared = Arc::new(Shared { state: Mutex::new(state), wake: Condvar::new() });
        let committer = Committer {
            segments,
            batch: Batch::default(),
            awaits_room: false,
            next_attempt: Instant::now(),
        };
        Writer { shared, here: Some(committer), thread: None }
    }

    /// Lets a write that finds the disk full wait for room. Without a background thread, the caller must then call
    /// [`Writer::write_here`] regularly.
    pub(crate) fn await_room(&mut self) {
        if let Some(committer) = &mut self.here {
            committer.awaits_room = true;
        }
    }

    /// Starts a thread that writes from now on.
    pub(crate) fn into_background(mut self, waker: Waker) -> io::Result<Writer<S>> {
        if let Some(committer) = self.here.take() {
            let shared = self.shared.clone();
            shared.lock().syncs = Syncs::default();
            let body = move || committer.write_all(&shared, &waker);
            self.thread = Some(thread::Builder::new().name("wal".into()).spawn(body)?);
        }
        Ok(self)
    }

    /// Takes the content of `batch` to write it, and leaves `batch` empty.
    pub(crate) fn hand_over(&mut self, batch: &mut Batch) -> io::Result<()> {
        let mut state = self.shared.working()?;
        if state.pending.is_empty() {
            self.shared.wake.notify_one();
        }
        state.pending.append(batch);
        drop(state);
        self.write_here()
    }

    /// Writes what is pending and need not wait, unless there is a background thread.
    pub(crate) fn write_here(&mut self) -> io::Result<()> {
        let Some(committer) = &mut self.here else { return Ok(()) };
        loop {
            let has_pending = !self.shared.working()?.pending.is_empty();
            let is_due = if committer.batch.is_empty() {
                has_pending
            } else {
                Instant::now() >= committer.next_attempt
            };
            if !is_due {
                return Ok(());
            }
            committer.write_next(&self.shared);
        }
    }

    /// Returns the progress of the log, or the first failure, which is permanent.
    pub(crate) fn progress(&self) -> io::Result<Progress> {
        Ok(self.shared.working()?.progress)
    }

    /// Returns the commits since the last call.
    pub(crate) fn take_commits(&self) -> Vec<Commit> {
        std::mem::take(&mut self.shared.lock().commits)
    }

    /// Returns the durations of the thread's syncs; none if there is no thread.
    pub(crate) fn syncs(&self) -> Option<SyncTimes> {
        self.thread.as_ref().map(|_| self.shared.lock().syncs.times())
    }

    /// As [`Self::syncs`], for the metrics; empty if there is no thread.
    pub(crate) fn sync_histogram(&self) -> crate::metrics::Histogram {
        self.thread.as_ref().map(|_| self.shared.lock().syncs.histogram()).unwrap_or_default()
    }

    /// Writes pending batches and a last mark. Returns the end of the log.
    pub(crate) fn close(mut self) -> io::Result<Position> {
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
        while self.write_next(shared) {
            waker();
            if !self.batch.is_empty() {
                thread::sleep(FULL_PAUSE);
            }
        }
        // The caller must notice a failure, too.
        waker();
        self
    }

    /// Waits for the next batch, unless one waits for room, and writes it. Returns whether another one may follow.
    fn write_next(&mut self, shared: &Shared) -> bool {
        let has_waited = !self.batch.is_empty();
        if !has_waited && !shared.next(&mut self.batch) {
            return false;
        }
        let (started, bytes) = (Instant::now(), self.batch.size_bytes());
        let committed = self.segments.commit(&mut self.batch);
        if started.elapsed() > SLOW {
            debug!(bytes, took = ?started.elapsed(), "slow write to the log");
        }

        let mut state = shared.lock();
        state.progress = self.segments.progress();
        match committed {
            Ok(sync_time) => {
                if has_waited {
                    info!("the disk takes the writes of the log again");
                }
                state.commits.extend(self.segments.take_commits());
                sync_time.into_iter().for_each(|time| state.syncs.record(time));
            }
            Err(error) if self.awaits_room && self.segments.may_repeat(&error) && !state.stop => {
                if !has_waited {
                    warn!(
                        "the disk is full, so the log waits; {MAKE_ROOM}. This node goes on by itself"
                    );
                }
                self.next_attempt = Instant::now() + FULL_PAUSE;
            }
            Err(error) => state.failure = Some((error.kind(), error.to_string())),
        }
        state.failure.is_none()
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

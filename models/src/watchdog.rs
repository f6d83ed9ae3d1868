//! Notices a step of the core that does not end. No thread can be stopped from outside, so the caller of
//! [`start`] can only report it and end the process.

use crate::memory::held_bytes;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::thread;
use std::time::Duration;

/// The name of the property.
pub(crate) const STEP_ENDS: &str = "each step of the core ends";

const INTERVAL: Duration = Duration::from_millis(100);
/// A step takes microseconds. Intervals are counted in place of time, because the process may be suspended.
const INTERVALS_MAX: u32 = 100;
/// An endless loop that allocates could exhaust the memory before that.
const GROWTH_BYTES_MAX: u64 = 1 << 30;

/// A thread that runs the core.
#[derive(Default)]
struct Worker {
    /// Counts the starts and the ends of steps, so it is odd during a step.
    count: AtomicU64,
    /// The arguments of `models` that repeat the thread's present work.
    task: Mutex<Option<String>>,
}

/// The count of a worker as the watchdog first saw it.
struct Observation {
    worker: Weak<Worker>,
    count: u64,
    held_bytes: u64,
    intervals: u32,
}

static OBSERVATIONS: Mutex<Vec<Observation>> = Mutex::new(Vec::new());

thread_local! {
    static WORKER: Arc<Worker> = {
        let worker = Arc::new(Worker::default());
        let observation = Observation { worker: Arc::downgrade(&worker), count: 0, held_bytes: 0, intervals: 0 };
        lock(&OBSERVATIONS).push(observation);
        worker
    };
}

/// A running step, which ends when this is dropped. Steps do not nest.
pub(crate) struct Step(());

impl Step {
    pub(crate) fn start() -> Step {
        WORKER.with(|worker| worker.count.fetch_add(1, Ordering::Relaxed));
        Step(())
    }
}

impl Drop for Step {
    fn drop(&mut self) {
        WORKER.with(|worker| worker.count.fetch_add(1, Ordering::Relaxed));
    }
}

/// Sets the arguments of `models` that repeat the work of this thread from now on.
pub(crate) fn set_task(arguments: String) {
    WORKER.with(|worker| *lock(&worker.task) = Some(arguments));
}

/// Starts the watchdog. It calls `report` at most once, with the task of the thread that hangs.
pub(crate) fn start(report: impl FnOnce(Option<String>) + Send + 'static) {
    thread::spawn(move || {
        loop {
            thread::sleep(INTERVAL);
            let held_bytes = held_bytes();
            let mut observations = lock(&OBSERVATIONS);
            observations.retain(|observation| observation.worker.strong_count() > 0);
            if let Some(worker) =
                observations.iter_mut().find_map(|observation| observation.hanging(held_bytes))
            {
                return report(lock(&worker.task).clone());
            }
        }
    });
}

impl Observation {
    /// Counts an interval. Returns the worker if its step has exceeded a limit.
    fn hanging(&mut self, held_bytes: u64) -> Option<Arc<Worker>> {
        let worker = self.worker.upgrade()?;
        let count = worker.count.load(Ordering::Relaxed);
        if count != self.count || count.is_multiple_of(2) {
            self.count = count;
            self.held_bytes = held_bytes;
            self.intervals = 0;
            return None;
        }
        self.intervals += 1;
        (self.intervals >= INTERVALS_MAX || held_bytes > self.held_bytes + GROWTH_BYTES_MAX)
            .then_some(worker)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn observation() -> Observation {
        Observation { worker: WORKER.with(Arc::downgrade), count: 0, held_bytes: 0, intervals: 0 }
    }

    #[test]
    fn only_a_single_long_step_hangs() {
        let mut observation = observation();
        let mut first_alarm = |has_steps: bool| {
            (0..3 * INTERVALS_MAX).find(|_| {
                let _step = has_steps.then(Step::start);
                observation.hanging(0).is_some()
            })
        };
        assert_eq!(first_alarm(false), None);
        assert_eq!(first_alarm(true), None);
        let _step = Step::start();
        assert_eq!(first_alarm(false), Some(INTERVALS_MAX));
    }

    #[test]
    fn step_that_fills_the_memory_hangs_at_once() {
        let mut observation = observation();
        let _step = Step::start();
        assert!(observation.hanging(2 * GROWTH_BYTES_MAX).is_none());
        assert!(observation.hanging(4 * GROWTH_BYTES_MAX).is_some());
    }
}

//! Limits the number of tests that run clusters at a time, whatever `--test-threads` is. A cluster that
//! gets too little processor time answers nothing before its clients time out, and so proves nothing.

use std::sync::{Condvar, Mutex};
use std::thread;

const TESTS_PER_PROCESSOR: usize = 2;

static TAKEN: Mutex<usize> = Mutex::new(0);
static RETURNED: Condvar = Condvar::new();

/// Waits until the current test may start clusters. Its turn ends with its thread.
pub(crate) fn wait_for_turn() {
    thread_local!(static TURN: Turn = Turn::take());
    TURN.with(|_| ());
}

struct Turn;

impl Turn {
    fn take() -> Turn {
        let most = TESTS_PER_PROCESSOR * thread::available_parallelism().map_or(1, usize::from);
        let taken = TAKEN.lock().expect("no thread panics with the lock");
        *RETURNED.wait_while(taken, |taken| *taken >= most).expect("as above") += 1;
        Turn
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        *TAKEN.lock().expect("no thread panics with the lock") -= 1;
        RETURNED.notify_one();
    }
}

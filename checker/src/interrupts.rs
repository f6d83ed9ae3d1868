//! Signals by which a user ends a run.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use rustix::time::{ClockId, clock_gettime};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM, SIGXFSZ};
use signal_hook::{flag, low_level};

use crate::exit_code::CHECKER_FAILED;

/// Signals within this time count as one. The program `timeout` sends each signal twice.
const REPETITION_MS: u64 = 100;

/// SIGINT, SIGTERM and SIGHUP: the first one ends the load, the second one ends the program and its
/// nodes.
#[derive(Clone)]
pub struct Interrupts(Arc<AtomicBool>);

impl Interrupts {
    pub fn watch() -> io::Result<Interrupts> {
        let flag = Arc::new(AtomicBool::new(false));
        for signal in [SIGINT, SIGTERM, SIGHUP] {
            // SAFETY: the handler only reads a clock, changes an atomic number, and calls `_exit`. A signal
            // handler may do all of that, and none of it panics.
            #[expect(unsafe_code, reason = "no safe handler of signal-hook knows the time")]
            unsafe { low_level::register(signal, exit_if_repeated) }?;
            flag::register(signal, flag.clone())?;
        }
        // Without a handler, a file above the size limit would kill the program instead of
        // returning an error.
        flag::register(SIGXFSZ, Arc::default())?;
        Ok(Interrupts(flag))
    }

    /// Whether the first signal has arrived.
    pub fn received(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

fn exit_if_repeated() {
    static FIRST_MS: AtomicU64 = AtomicU64::new(u64::MAX);
    let now = clock_gettime(ClockId::Monotonic);
    let now_ms = now.tv_sec as u64 * 1_000 + now.tv_nsec as u64 / 1_000_000;
    let first_ms = FIRST_MS.fetch_min(now_ms, Ordering::Relaxed);
    if now_ms.saturating_sub(first_ms) > REPETITION_MS {
        low_level::exit(CHECKER_FAILED.into());
    }
}

//! Signals by which a user ends a run.

use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use rustix::time::{ClockId, clock_gettime};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM, SIGXFSZ};
use signal_hook::{flag, low_level};

use crate::exit_code::CHECKER_FAILED;

/// Signals within this time count as one. The program `timeout` sends each signal twice.
const REPETITION_MS: u64 = 100;

const SIGNALS: [i32; 3] = [SIGINT, SIGTERM, SIGHUP];

/// The exit codes that [`call_before_abrupt_end`] passes on.
pub(crate) const ABRUPT_EXIT_CODES: [u8; 4] =
    [CHECKER_FAILED, code_in_shell(SIGINT), code_in_shell(SIGTERM), code_in_shell(SIGHUP)];

static BEFORE_ABRUPT_END: OnceLock<fn(u8)> = OnceLock::new();
static IS_WATCHED: AtomicBool = AtomicBool::new(false);

/// SIGINT, SIGTERM and SIGHUP: the first one ends the load, the second one ends the program and its
/// nodes.
#[derive(Clone)]
pub(crate) struct Interrupts(Arc<AtomicBool>);

impl Interrupts {
    pub(crate) fn watch() -> io::Result<Interrupts> {
        let flag = Arc::new(AtomicBool::new(false));
        for signal in SIGNALS {
            // SAFETY: the handler only reads a clock, changes an atomic number, calls the function
            // of `call_before_abrupt_end`, and calls `_exit`. A signal handler may do all of that,
            // and none of it panics.
            #[expect(unsafe_code, reason = "no safe handler of signal-hook knows the time")]
            unsafe { low_level::register(signal, exit_if_repeated) }?;
            flag::register(signal, flag.clone())?;
        }
        // Without a handler, a file above the size limit would kill the program instead of
        // returning an error.
        flag::register(SIGXFSZ, Arc::default())?;
        IS_WATCHED.store(true, Ordering::Relaxed);
        Ok(Interrupts(flag))
    }

    /// Whether the first signal has arrived.
    pub(crate) fn received(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// Calls `function` with the exit code whenever a signal ends the program: the second one, or one
/// that comes before [`Interrupts::watch`]. It runs in a signal handler, so it must not allocate,
/// lock or panic.
pub(crate) fn call_before_abrupt_end(function: fn(u8)) -> io::Result<()> {
    BEFORE_ABRUPT_END.get_or_init(|| function);
    for signal in SIGNALS {
        let end_unless_watched = move || {
            if !IS_WATCHED.load(Ordering::Relaxed) {
                function(code_in_shell(signal));
                // It fails only for an unknown signal.
                let _ = low_level::emulate_default_handler(signal);
            }
        };
        // SAFETY: the handler only reads an atomic flag, and calls two functions that are made for
        // handlers.
        #[expect(unsafe_code, reason = "no safe handler of signal-hook calls a function")]
        unsafe { low_level::register(signal, end_unless_watched) }?;
    }
    Ok(())
}

/// The exit code that a shell reports for a process that `signal` has ended.
const fn code_in_shell(signal: i32) -> u8 {
    128 + signal as u8
}

fn exit_if_repeated() {
    static FIRST_MS: AtomicU64 = AtomicU64::new(u64::MAX);
    let now = clock_gettime(ClockId::Monotonic);
    let now_ms = now.tv_sec as u64 * 1_000 + now.tv_nsec as u64 / 1_000_000;
    let first_ms = FIRST_MS.fetch_min(now_ms, Ordering::Relaxed);
    if now_ms.saturating_sub(first_ms) > REPETITION_MS {
        if let Some(function) = BEFORE_ABRUPT_END.get() {
            function(CHECKER_FAILED);
        }
        low_level::exit(CHECKER_FAILED.into());
    }
}

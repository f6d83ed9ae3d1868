//! Signals by which a user ends a run.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM, SIGXFSZ};
use signal_hook::flag;

use crate::verdict::CHECKER_FAILED;

/// SIGINT, SIGTERM and SIGHUP: the first one ends the load, the second one ends the program and its
/// nodes.
#[derive(Clone)]
pub struct Interrupts(Arc<AtomicBool>);

impl Interrupts {
    pub fn watch() -> io::Result<Interrupts> {
        let flag = Arc::new(AtomicBool::new(false));
        for signal in [SIGINT, SIGTERM, SIGHUP] {
            flag::register_conditional_shutdown(signal, CHECKER_FAILED.into(), flag.clone())?;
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

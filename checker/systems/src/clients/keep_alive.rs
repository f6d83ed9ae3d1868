//! Renews the lease of a lock in the background, as the client libraries of lock services do.

use std::io;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread;

use crate::workloads::lock::LEASE;

/// A thread that renews a lease until this is dropped.
pub(super) struct KeepAlive {
    _until_dropped: Sender<()>,
}

impl KeepAlive {
    /// Calls `renew` four times per lease. Fails if no thread can be started.
    pub(super) fn start(mut renew: impl FnMut() + Send + 'static) -> io::Result<KeepAlive> {
        let (_until_dropped, dropped) = mpsc::channel();
        thread::Builder::new().spawn(move || {
            while dropped.recv_timeout(LEASE / 4) == Err(RecvTimeoutError::Timeout) {
                renew();
            }
        })?;
        Ok(KeepAlive { _until_dropped })
    }
}

//! Threads for work that takes long, so that requests do not wait for it.

use crate::wal::Waker;
use std::io;
use std::sync::mpsc::{self, Receiver, Sender, TryRecvError};
use std::thread;
use std::time::{Duration, Instant};

/// A thread that carries out orders, one after the other.
pub(crate) struct Worker<Order, Done> {
    name: &'static str,
    orders: Sender<Order>,
    results: Receiver<io::Result<Done>>,
}

impl<Order: Send + 'static, Done: Send + 'static> Worker<Order, Done> {
    /// Starts the thread, which passes each order to `carry_out`. It calls `wake` after each
    /// result, and ends after the first failure.
    pub(crate) fn start(
        name: &'static str,
        wake: Waker,
        mut carry_out: impl FnMut(Order) -> io::Result<Option<Done>> + Send + 'static,
    ) -> io::Result<Worker<Order, Done>> {
        let (orders, received) = mpsc::channel();
        let (send_result, results) = mpsc::channel();
        let body = move || {
            for order in received {
                let Some(result) = carry_out(order).transpose() else { continue };
                let has_failed = result.is_err();
                let _ = send_result.send(result);
                wake();
                if has_failed {
                    break;
                }
            }
        };
        thread::Builder::new().name(name.into()).spawn(body)?;
        Ok(Worker { name, orders, results })
    }

    /// Gives an order to the thread.
    pub(crate) fn give(&self, order: Order) {
        // If the thread has ended, `result` reports it.
        let _ = self.orders.send(order);
    }

    /// Waits until all orders have been carried out, but at most for `timeout`.
    pub(crate) fn finish(self, timeout: Duration) -> io::Result<()> {
        let deadline = Instant::now() + timeout;
        let remaining = || deadline.saturating_duration_since(Instant::now());
        drop(self.orders);
        while let Ok(result) = self.results.recv_timeout(remaining()) {
            result?;
        }
        Ok(())
    }

    /// Returns the next result; none if there is none yet. After the first failure, always fails.
    pub(crate) fn result(&self) -> io::Result<Option<Done>> {
        match self.results.try_recv() {
            Ok(result) => result.map(Some),
            Err(TryRecvError::Empty) => Ok(None),
            Err(TryRecvError::Disconnected) => {
                Err(io::Error::other(format!("the thread for {} ended", self.name)))
            }
        }
    }
}

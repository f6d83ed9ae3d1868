//! Limits the bytes that a connection reads in one turn of its task.
//!
//! The server of HTTP/2 reads for as long as bytes arrive, and starts a task for each call. If processors are scarce, a
//! flood would put seconds of such tasks before each step of every other call.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

const QUANTUM_BYTES: usize = 32 << 10;

/// The bytes that a connection has read in the present turn.
#[derive(Clone, Default)]
pub(super) struct Quantum(Arc<AtomicUsize>);

/// A connection that reads no more once its quantum is used.
pub(super) struct Limited<S> {
    stream: S,
    quantum: Quantum,
}

impl Quantum {
    pub(super) fn limit<S>(&self, stream: S) -> Limited<S> {
        Limited { stream, quantum: self.clone() }
    }

    /// Starts a turn. The connection cannot recognise one by itself, because the server tries to read again after each
    /// call that it has started.
    pub(super) fn renew(&self) {
        self.0.store(0, Relaxed);
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Limited<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.quantum.0.load(Relaxed) >= QUANTUM_BYTES {
            context.waker().wake_by_ref();
            return Poll::Pending;
        }
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;
        self.quantum.0.fetch_add(buffer.filled().len() - before, Relaxed);
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Limited<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use std::task::Waker;

    use super::*;

    #[test]
    fn flood_is_read_in_turns_however_often_the_server_tries() {
        let flood = vec![7; 10 * QUANTUM_BYTES];
        let quantum = Quantum::default();
        let mut connection = quantum.limit(&flood[..]);
        let mut context = Context::from_waker(Waker::noop());
        for turn in 1..=2 {
            quantum.renew();
            for _ in 0..100 {
                let _ = Pin::new(&mut connection)
                    .poll_read(&mut context, &mut ReadBuf::new(&mut [0; 1024]));
            }
            assert_eq!(flood.len() - connection.stream.len(), turn * QUANTUM_BYTES);
        }
    }
}

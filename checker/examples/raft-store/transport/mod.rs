//! The ways in which messages travel between peers.

use rustix::event::{PollFd, PollFlags};

mod link;
mod tcp;
mod udp;

use crate::host::NodeId;
use crate::message::Message;
pub(crate) use tcp::Tcp;
pub(crate) use udp::Udp;

/// The size of one read from a socket. It suffices for every datagram.
const READ_BYTES_MAX: usize = 1 << 16;

/// No method waits for a peer.
pub(crate) trait Transport {
    /// Sends a message, or drops it.
    fn send(&mut self, to: NodeId, message: &Message);

    /// Returns the sockets to wait for.
    fn sockets(&self) -> Vec<PollFd<'_>>;

    /// Serves the sockets that are ready, and returns the messages that have arrived.
    /// `readiness` has the order of `sockets`; no `send` may come between the two calls.
    fn receive(&mut self, readiness: &[PollFlags]) -> Vec<Message>;
}

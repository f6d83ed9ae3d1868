//! What the requests of a client need from the world: the time, and a way to the nodes. Tests
//! replace the link, and the simulator observes it.

use std::time::{Duration, Instant};

use super::directory::Directory;
use crate::wire::{Mismatch, NodeId, Request, Response};

/// An event that a node has caused.
#[derive(Clone)]
pub enum Event {
    /// The node refused the latest requests and has sent a new token.
    Challenge,
    /// The node has responded.
    Response(Response),
    /// The node claims to refuse all packets of this client. This may be forged.
    Refusal(Mismatch),
    /// The cluster file names the node now.
    Listed,
}

/// How a request must be sent.
#[derive(Clone, Copy)]
pub struct Way {
    /// Whether it counts against the congestion window.
    pub is_streamed: bool,
    /// Whether a request was repeated lately, perhaps because the path damages batches.
    pub is_after_loss: bool,
    /// For how long the client still waits, if the request is a command.
    pub time_left: Option<Duration>,
}

/// The state of a request in a stream.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Upload {
    /// The link is still delivering it, and the node acknowledges that.
    Progressing,
    /// The node does not acknowledge anything.
    Stalled,
    /// The link does not hold the request.
    Ended,
}

/// The clock of a client, and its way to the nodes. A node accepts each sent request at most once.
pub trait Transport {
    /// Returns the time.
    fn now(&self) -> Instant;

    /// Returns the cluster of the client, and the addresses of its nodes.
    fn directory(&mut self) -> &mut Directory;

    /// Prepares for requests to a node that the cluster file may lack.
    fn add(&mut self, node: NodeId);

    /// Sends a request, at the latest in [`Transport::flush`]. Returns whether the node may execute it.
    fn send(&mut self, node: NodeId, request: &Request<'_>, way: Way, now: Instant) -> bool;

    /// Whether the stream to a node can take a request now.
    fn has_room(&self, _node: NodeId) -> bool {
        true
    }

    /// Returns the state of the request with this number on the link to a node.
    fn upload(&self, _node: NodeId, _number: u64) -> Upload {
        Upload::Ended
    }

    /// Whether a large reply is arriving.
    fn is_downloading(&self, _now: Instant) -> bool {
        false
    }

    /// Returns when [`Transport::flush`] has more to send, unless a datagram arrives before.
    fn next_timer(&self) -> Option<Instant> {
        None
    }

    /// Sends the requests that wait. A failure to send counts as a lost datagram.
    fn flush(&mut self);

    /// Passes received events, with the node that caused them, to `take`. Responses may be duplicates.
    fn receive(&mut self, now: Instant, take: impl FnMut(NodeId, Event));

    /// Whether [`Transport::receive`] has left events for its next call.
    fn has_more(&self) -> bool;
}

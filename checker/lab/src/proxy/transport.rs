//! The adapter for messages that another part of the checker receives and delivers, such as lines in pipes.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use mio::Token;
use mio::event::Event;
use quorate_client::wire::NodeId;

use super::link::Link;
use super::links::Links;
use super::switch::{Adapter, Route, Switch, WAKER};

/// Receives and delivers the messages of nodes. Only the thread of the proxy calls it.
pub trait Transport: Send + 'static {
    /// Reads or writes the source that it has registered with `token`, which is never 0. `is_closed`: whether its
    /// other end is closed.
    fn handle(&mut self, token: Token, is_closed: bool);

    /// Removes and returns the messages that are to pass a link now, each with its sender and its receiver.
    fn take_due(&mut self) -> Vec<(NodeId, NodeId, Vec<u8>)>;

    /// Delivers a message that has passed its link. Returns whether the node runs.
    fn deliver(&self, to: NodeId, message: &[u8]) -> bool;

    /// Finishes the pending work. Returns the time until the next message is due.
    fn rest(&self) -> Option<Duration>;
}

pub(super) struct TransportAdapter<C>(pub C);

impl<C: Transport> Adapter for TransportAdapter<C> {
    fn set_ready(&mut self, event: &Event) {
        if event.token() != WAKER {
            self.0.handle(event.token(), event.is_read_closed());
        }
    }

    fn timeout(&self) -> Option<Duration> {
        self.0.rest()
    }

    fn receive(&mut self, links: &mut Links, switch: &mut Switch) {
        for (from, to, message) in self.0.take_due() {
            let route =
                Route { by: Token(to.0.into()), to: SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0)) };
            switch.forward(links, self, (Link::between(from, to), route), &message);
        }
    }

    /// The transport counts its messages, of which only some pass a link.
    fn is_counted(&self, _: &[u8]) -> bool {
        false
    }

    fn send(&self, route: Route, message: &[u8]) -> bool {
        self.0.deliver(NodeId(route.by.0 as u16), message)
    }
}

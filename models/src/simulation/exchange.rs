//! The datagrams between clients and nodes: requests, responses, and the timeouts of their attempts.

use super::border::node_at;
use super::checks::Violation;
use super::client::{End, Step};
use super::network::Links;
use super::queue::Event;
use super::trace::Subject;
use super::world::World;
use crate::clients::reply_text;
use node::internal::{self, recovery};
use node::internal::{ClusterId, Format};
use node::kv::Reply;
use node::kv::mvcc::Entry;
use node::protocol::{self, Answer, Input, NodeId, Outcome};
use node::wire::ResponseBody;
use std::net::SocketAddr;

/// A request on its way to a node.
#[derive(Clone)]
pub struct Request {
    pub node: usize,
    /// The address to which the client has sent it.
    pub address: SocketAddr,
    pub format: Format,
    /// The number of the client: see [`Client::own`](super::client::Client::own).
    pub client: u64,
    pub id: u64,
    pub body: Body,
}

#[derive(Clone)]
pub enum Body {
    /// A log entry, or a barrier.
    Write(Vec<u8>),
    Read(Vec<u8>),
    /// A query for the leader.
    Route,
}

/// A response on its way to a client.
#[derive(Clone)]
pub struct Response {
    /// The sender, its address, and the format of its packet.
    pub from: (NodeId, SocketAddr, Format),
    pub client: u64,
    /// The id of the request; zero for an announcement.
    pub id: u64,
    /// None if the node refuses the client, because it is of another life of the cluster.
    pub body: Option<ResponseBody>,
}

impl World {
    /// Handles a request that has arrived at the host of a node.
    pub(super) fn requested(&mut self, request: Request) -> Result<(), Violation> {
        let Request { node: at, address, format, client, id, body } = request;
        let node = &self.nodes[at];
        let Some(border) = node.border.as_ref().filter(|_| node.address == address) else {
            return Ok(());
        };
        if ClusterId::differ(border.peers.admission.cluster_id(), format.cluster_id()) {
            self.respond(at, (client, id), None);
            return Ok(());
        }
        let listed = border.peers.listed();
        if let Some(announcement) = internal::announcement(format, listed, border.digest) {
            self.respond(at, (client, 0), Some(announcement));
        }
        let body = match &body {
            Body::Write(bytes) if Entry::decode(bytes) == Ok(Entry::Barrier) => {
                self.barriers.insert((client, id));
                protocol::Body::Read(&[])
            }
            Body::Write(entry) => protocol::Body::Write(entry),
            Body::Read(key) => protocol::Body::Read(key),
            Body::Route => {
                let node = &self.nodes[at];
                let leader = internal::known_leader(node.memory.replica.as_ref().expect("it runs"));
                let listed = node.border.as_ref().expect("its socket is open").peers.listed();
                self.respond(at, (client, id), Some(internal::redirect(leader, listed)));
                return Ok(());
            }
        };
        // In the fault phase, some requests announce another one that never follows.
        let more = !self.converging && self.random.u8(0..8) == 0;
        self.step(at, Input::Request(protocol::Request { client, number: id, body, more }))
    }

    /// Sends the answer of a replica, if it may give it.
    pub(super) fn answer(&mut self, at: usize, answer: Answer<Reply>) {
        let Some(border) = &self.nodes[at].border else { return };
        if border.takes_part() || recovery::may_answer(&answer.outcome) {
            let body = match answer.outcome {
                Outcome::Reply(_) if self.barriers.contains(&(answer.client, answer.number)) => {
                    internal::barrier(self.nodes[at].memory.replica.as_ref().expect("it answers"))
                }
                Outcome::Reply(reply) => ResponseBody::Reply(reply),
                Outcome::Redirect(leader) => internal::redirect(leader, border.peers.listed()),
                Outcome::Busy => ResponseBody::Busy,
            };
            self.respond(at, (answer.client, answer.number), Some(body));
        }
    }

    fn respond(&mut self, at: usize, (client, id): (u64, u64), body: Option<ResponseBody>) {
        if self.loses_client_datagram() {
            return;
        }
        let node = &self.nodes[at];
        let cluster_id = node.border.as_ref().and_then(|it| it.peers.admission.cluster_id());
        let from = (node_at(at), node.address, Format::of(cluster_id));
        let delay_us = self.random.u64(self.plan.network.delay_us.clone());
        self.queue.after(delay_us, Event::Response(Response { from, client, id, body }));
    }

    /// Handles a response that has arrived at a client.
    pub(super) fn responded(&mut self, response: Response) -> Result<(), Violation> {
        let Some(at) = self.clients.iter().position(|it| it.own() == response.client) else {
            return Ok(());
        };
        let Response { from: (node, ..), client, id, body } = &response;
        self.trace.note(self.queue.now_us(), Subject::Client, || match body {
            Some(ResponseBody::Redirect(Some(leader))) => {
                format!("c{client} <- {node} #{id} redirect to {leader}")
            }
            Some(ResponseBody::Redirect(None)) => format!("c{client} <- {node} #{id} no leader"),
            Some(ResponseBody::Joined { .. }) => {
                format!("c{client} <- {node} #{id} redirect, with the members")
            }
            Some(ResponseBody::Reply(reply)) => {
                format!("c{client} <- {node} #{id} {}", reply_text(reply))
            }
            Some(other) => format!("c{client} <- {node} #{id} {other:?}"),
            None => format!("c{client} <- {node} #{id} another cluster"),
        });
        self.tally.expired += u64::from(*body == Some(ResponseBody::Reply(Reply::Expired)));
        let now_us = self.queue.now_us();
        match self.clients[at].receive(response, now_us, &mut self.ids) {
            Some(end) => self.end(at, end),
            None => self.turn(at),
        }
    }

    /// Lets a client act, and carries out what it does.
    pub(super) fn turn(&mut self, client: usize) -> Result<(), Violation> {
        let now_us = self.queue.now_us();
        let Step { requests, timeout_us, end } =
            self.clients[client].turn(now_us, &mut self.ids)?;
        if let Some(at_us) = timeout_us {
            self.queue.after(at_us - now_us, Event::ClientTimeout(client));
        }
        for request in requests {
            self.notice_command(client, &request);
            self.request(request);
        }
        end.map_or(Ok(()), |end| self.end(client, end))
    }

    /// Adds the operation of a client to the history, or checks its receipt.
    pub(super) fn end(&mut self, client: usize, end: End) -> Result<(), Violation> {
        let recorded = match end {
            End::Done(recorded) => recorded,
            End::Called(result) => return self.replied(client, result),
        };
        if let Some((_, operation)) = &recorded {
            self.tally.indeterminate += u64::from(operation.completed.is_none());
        }
        self.history.extend(recorded);
        self.rest(client);
        Ok(())
    }

    /// Sends a request. It may arrive very late, but only once: nodes drop further copies of a packet.
    fn request(&mut self, request: Request) {
        let late_us = Links::replay_delay_us(&self.plan.network, &mut self.random);
        if let Some(late_us) = late_us.filter(|_| !self.converging) {
            self.queue.after(late_us, Event::Request(request));
        } else if !self.loses_client_datagram() {
            let delay_us = self.random.u64(self.plan.network.delay_us.clone());
            self.queue.after(delay_us, Event::Request(request));
        }
    }

    /// Schedules the next operation of a client.
    pub(super) fn rest(&mut self, client: usize) {
        let think = self.random.u64(self.plan.think_us.clone());
        self.queue.after(think, Event::NextOperation(client));
    }

    /// Draws whether a datagram between a client and a node is lost.
    fn loses_client_datagram(&mut self) -> bool {
        self.random.u64(0..1000) < self.plan.network.loss && !self.converging
    }
}

//! Requests of clients and responses of nodes, as contents of frames.

use super::CLIENT;
use super::frame::{Frame, Head, kind};
use super::inquiry::{self, INQUIRY, WriteState};
use super::time_left::TimeLeft;
use crate::bytes::Reader;
use crate::command::Reply;
use crate::fields::Writer;
use crate::protocol::{GroupId, Malformed, NodeId};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

/// A client's request, borrowed from the datagram that brought it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Request<'a> {
    /// A random number that identifies the client; large enough to be unique.
    pub client: u64,
    /// The number of the request, which the response repeats. A retry may have another number.
    /// It is below 2^63.
    pub number: u64,
    /// The group that holds the key, according to the client.
    pub group: GroupId,
    /// The kind of the request, with its key or command.
    pub body: RequestBody<'a>,
}

/// The kinds of requests.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum RequestBody<'a> {
    /// Append this encoded [`Command`](super::Command) to the log of the group.
    Write(&'a [u8]),
    /// Get the state of the write that has the number of this request.
    Inquiry,
    /// Read the value of this key.
    Read(&'a [u8]),
    /// Get the status of the node. The group is ignored.
    Status,
    /// Get the group of this key and its leader, as a redirect. The group of the request is ignored.
    Route(&'a [u8]),
    /// Get the members of the group, as JSON. If this encoded [`Roster`] is not empty, first change
    /// the members to it.
    ///
    /// [`Roster`]: crate::protocol::Roster
    Members(&'a [u8]),
    /// Hand over the leadership of the group to this node, or to any other: see
    /// [`Input::HandOver`](crate::protocol::Input::HandOver). The response is a redirect to the
    /// leader that the receiver knows; to the receiver only if it leads.
    HandOver(Option<NodeId>),
    /// Get some pairs of the group, in the order of keys, from a copy of its state that the node
    /// holds. If `from` is empty, the node first makes a copy, and is *busy* until it has applied
    /// `index` entries. The response is *found*, with the `index` of the copy, 8 bytes, its number
    /// of keys, 8, and the pairs; or *not found*, if the node does not hold the copy any more.
    Page {
        /// The number of log entries in the copy; for a new copy, the least number.
        index: u64,
        /// The lowest key to return; empty for a new copy.
        from: &'a [u8],
    },
}

/// A node's response to a request.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Response {
    /// The number of the client, as in the request.
    pub client: u64,
    /// The number of the request.
    pub number: u64,
    /// The group of the request; if another group holds the key, that group.
    pub group: GroupId,
    /// The kind of the response, with its content.
    pub body: ResponseBody,
}

/// The kinds of responses.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum ResponseBody {
    /// The result of the executed command, or of the read.
    Reply(Reply),
    /// Send the request to this node, or to any other if no leader is known. A write may or may not
    /// have been executed.
    Redirect(Option<NodeId>),
    /// A redirect, with the addresses of all members that clients may not know, at least one.
    Joined {
        /// The leader, if the node knows one.
        leader: Option<NodeId>,
        /// The members that have joined the running cluster.
        nodes: Vec<(NodeId, SocketAddr)>,
    },
    /// Another group holds the key. The request was not executed.
    WrongGroup {
        /// The version of the node's lookup table.
        table_version: u64,
    },
    /// The node is overloaded. The request was not executed.
    Busy,
    /// The request exceeds a limit. It was not and will not be executed.
    TooLarge {
        /// The limit that the request exceeds; above zero.
        size_bytes_max: u32,
    },
    /// The store has reached its quota, or its nodes lack room. The write was not executed.
    NoRoom,
    /// The state of the write that has the number of this response. It is not its result.
    State(WriteState),
    /// The status of the node, or the members of a group, as JSON.
    Status(Arc<str>),
}

impl ResponseBody {
    /// Returns the size of the value or the JSON in the response, the only parts that can be large.
    pub fn payload_bytes(&self) -> usize {
        match self {
            ResponseBody::Reply(reply) => reply.value().len(),
            ResponseBody::Status(json) => json.len(),
            _ => 0,
        }
    }
}

impl Request<'_> {
    /// Appends the request to `bytes`, as the content of a frame. Returns the frame's kind and
    /// flags.
    pub(super) fn encode(&self, bytes: &mut Vec<u8>) -> (u8, u8) {
        let mark = if self.body == RequestBody::Inquiry { inquiry::MARK } else { 0 };
        let to = Writer(bytes).u64(self.client).u64(self.number | mark);
        let (kind, _) = match self.body {
            RequestBody::Inquiry => (kind::WRITE, to.bytes(INQUIRY)),
            RequestBody::Write(entry) => (kind::WRITE, to.bytes(entry)),
            RequestBody::Read(key) => (kind::READ, to.bytes(key)),
            RequestBody::Status => (kind::STATUS, to),
            RequestBody::Route(key) => (kind::ROUTE, to.bytes(key)),
            RequestBody::Members(change) => (kind::MEMBERS, to.bytes(change)),
            RequestBody::HandOver(node) => (kind::HAND_OVER, to.node(node.unwrap_or(CLIENT))),
            RequestBody::Page { index, from } => (kind::PAGE, to.u64(index).bytes(from)),
        };
        (kind, 0)
    }
}

impl Response {
    /// Appends the response to `bytes`, as the content of a frame. Returns the frame's kind and
    /// flags.
    pub(super) fn encode(&self, bytes: &mut Vec<u8>) -> (u8, u8) {
        let mark = if matches!(self.body, ResponseBody::State(_)) { inquiry::MARK } else { 0 };
        let to = Writer(bytes).u64(self.client).u64(self.number | mark);
        let (kind, _) = match &self.body {
            ResponseBody::Reply(reply) => {
                reply.encode(to.0);
                (kind::REPLY, to)
            }
            ResponseBody::Redirect(node) => (kind::REDIRECT, to.node(node.unwrap_or(CLIENT))),
            ResponseBody::Joined { leader, nodes } => {
                let to = to.node(leader.unwrap_or(CLIENT));
                let to = nodes.iter().fold(to, |to, (node, address)| {
                    let ip = address.ip().to_string();
                    to.node(*node).u16(address.port()).u8(ip.len() as u8).bytes(ip.as_bytes())
                });
                (kind::JOINED, to)
            }
            ResponseBody::WrongGroup { table_version } => {
                (kind::WRONG_GROUP, to.u64(*table_version))
            }
            ResponseBody::Busy => (kind::BUSY, to),
            ResponseBody::TooLarge { size_bytes_max } => (kind::TOO_LARGE, to.u32(*size_bytes_max)),
            ResponseBody::NoRoom => (kind::TOO_LARGE, to.u32(0)),
            ResponseBody::State(state) => {
                let (kind, content) = state.encode();
                (kind, to.bytes(content))
            }
            ResponseBody::Status(json) => (kind::STATUS_REPORT, to.bytes(json.as_bytes())),
        };
        (kind, 0)
    }
}

impl<'a> Frame<'a> {
    /// Decodes a client's request. Copies nothing.
    pub fn request(&self) -> Result<Request<'a>, Malformed> {
        let Head { kind, flags, group } = self.head;
        let mut from = Reader(self.content);
        let (client, number, is_marked) = take_numbers(&mut from)?;
        let body = match kind {
            kind::WRITE if is_marked && from.rest() == INQUIRY => RequestBody::Inquiry,
            _ if is_marked => return Err(Malformed),
            kind::WRITE => RequestBody::Write(from.rest()),
            kind::READ => RequestBody::Read(from.rest()),
            kind::STATUS => RequestBody::Status,
            kind::ROUTE => RequestBody::Route(from.rest()),
            kind::MEMBERS => RequestBody::Members(from.rest()),
            kind::HAND_OVER => RequestBody::HandOver(node(&mut from)?),
            kind::PAGE => RequestBody::Page { index: from.u64()?, from: from.rest() },
            _ => return Err(Malformed),
        };
        match flags {
            0 => from.end().map(|()| Request { client, number, group, body }),
            _ => Err(Malformed),
        }
    }

    /// As [`Frame::request`], with the time that a write may carry.
    pub fn timed_request(&self) -> Result<(Request<'a>, TimeLeft), Malformed> {
        if self.head.kind != kind::WRITE {
            return Ok((self.request()?, TimeLeft::UNKNOWN));
        }
        let untimed = Frame { head: Head { flags: 0, ..self.head }, content: self.content };
        Ok((untimed.request()?, TimeLeft(self.head.flags)))
    }

    /// Decodes a node's response to a client.
    pub fn response(&self) -> Result<Response, Malformed> {
        let Head { kind, flags, group } = self.head;
        let mut from = Reader(self.content);
        let (client, number, is_marked) = take_numbers(&mut from)?;
        let body = match kind {
            _ if is_marked => {
                ResponseBody::State(WriteState::decode(kind, from.rest()).ok_or(Malformed)?)
            }
            kind::REPLY => ResponseBody::Reply(Reply::decode(from.rest())?),
            kind::REDIRECT => ResponseBody::Redirect(node(&mut from)?),
            kind::JOINED => {
                let (leader, mut nodes) = (node(&mut from)?, Vec::new());
                while nodes.is_empty() || from.end().is_err() {
                    let (node, port, size) = (node(&mut from)?, from.u16()?, from.u8()?);
                    let text = text(from.take(size.into())?)?;
                    let ip: IpAddr = text.parse().map_err(|_| Malformed)?;
                    // Each address has one encoding.
                    if ip.to_string() != text {
                        return Err(Malformed);
                    }
                    nodes.push((node.ok_or(Malformed)?, SocketAddr::new(ip, port)));
                }
                ResponseBody::Joined { leader, nodes }
            }
            kind::WRONG_GROUP => ResponseBody::WrongGroup { table_version: from.u64()? },
            kind::BUSY => ResponseBody::Busy,
            kind::TOO_LARGE => match from.u32()? {
                0 => ResponseBody::NoRoom,
                size_bytes_max => ResponseBody::TooLarge { size_bytes_max },
            },
            kind::STATUS_REPORT => ResponseBody::Status(text(from.rest())?.into()),
            _ => return Err(Malformed),
        };
        match flags {
            0 => from.end().map(|()| Response { client, number, group, body }),
            _ => Err(Malformed),
        }
    }
}

/// Returns the digest of the addresses in a [`ResponseBody::Joined`]; zero if there are none.
pub fn members_digest(nodes: &[(NodeId, SocketAddr)]) -> u32 {
    nodes.iter().fold(0, |digest, (node, address)| {
        let member = format!("{} {} {};", node.0, address.ip(), address.port());
        crc32c::crc32c_append(digest, member.as_bytes())
    })
}

/// Reads the numbers of the client and of its request, and whether the second has the mark of an inquiry.
fn take_numbers(from: &mut Reader<'_>) -> Result<(u64, u64, bool), Malformed> {
    let (client, number) = (from.u64()?, from.u64()?);
    Ok((client, number & !inquiry::MARK, number & inquiry::MARK != 0))
}

/// Reads a node, or none, which is encoded as [`CLIENT`].
fn node(from: &mut Reader<'_>) -> Result<Option<NodeId>, Malformed> {
    Ok(Some(from.node()?).filter(|node| *node != CLIENT))
}

fn text(bytes: &[u8]) -> Result<&str, Malformed> {
    str::from_utf8(bytes).map_err(|_| Malformed)
}

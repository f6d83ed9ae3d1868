//! The requests of a client, and the meaning of each reply.

use std::sync::Arc;

use super::outcome::{Cause, Failure, Outcome};
use super::sessions::Ticket;
use crate::config::Limits;
use crate::placement::Table;
use crate::reserved;
use crate::wire::{
    Command, GroupId, NodeId, Operation, Reply, RequestBody, Response, ResponseBody, SessionId,
};

/// A request to a cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the names of the fields describe them")]
pub enum Request<'a> {
    /// Get the value of a key. Fails if the key is missing.
    Get { key: &'a [u8] },
    /// Set a key to a value.
    Put { key: &'a [u8], value: &'a [u8] },
    /// Set a key to `new` if its value is `old`, or if `old` is none and the key is missing.
    /// Otherwise fails.
    Cas { key: &'a [u8], old: Option<&'a [u8]>, new: &'a [u8] },
    /// Delete a key. Succeeds if the key does not exist.
    Delete { key: &'a [u8] },
    /// Get the group and leader of a key, as one of the nodes knows them.
    Route { key: &'a [u8] },
    /// Get the status of this node, as JSON.
    Status { node: NodeId },
    /// Get the members of a group, as this node knows them, in JSON. `change`: if it is not empty, and the
    /// node leads the group, the node first changes the members to this encoded roster.
    Members { node: NodeId, group: GroupId, change: &'a [u8] },
    /// Let this node hand over the leadership of the group to `to`, or to any other. Ignored unless
    /// it leads. Returns the leader that it knows, itself only if it leads.
    HandOver { node: NodeId, group: GroupId, to: Option<NodeId> },
    /// Get a number of log entries that include every write of the group acknowledged so far.
    Index { group: GroupId },
    /// Get pairs from a copy of the group's state, from the key `from` on. `index`: the
    /// [index](Page::index) of the copy. If `from` is empty, the node that replies makes a new copy with
    /// at least `index` entries. Otherwise the request goes to the node that sent the latest reply of the
    /// group. Fails with [`Failure::Missing`] if that node does not hold the copy any more.
    Page { group: GroupId, index: u64, from: &'a [u8] },
}

/// The result of a request that succeeded.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Done {
    /// The value of the key.
    Found(Arc<[u8]>),
    /// The key was set.
    Put,
    /// The key was set to this new value.
    Swapped(Arc<[u8]>),
    /// The key does not exist any more.
    Deleted,
    /// The group and leader of the key.
    Routed(Route),
    /// The status of the node, or the members of the group, as JSON.
    Status(String),
    /// The result of [`Request::Index`]: a number of log entries.
    Index(u64),
    /// Pairs of a copy of the group's state.
    Page(Page),
}

/// Pairs of a copy of a group's state.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Page {
    /// The number of log entries that the copy contains.
    pub index: u64,
    /// The number of keys in the copy.
    pub key_count: u64,
    /// The pairs, as in a backup; empty after the last one.
    pub pairs: Vec<u8>,
}

/// The group and leader of a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Route {
    /// The group that holds the key.
    pub group: GroupId,
    /// The leader of the group, if the node that replied knows one.
    pub leader: Option<NodeId>,
}

/// The kind of a request, which determines the replies that fit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Get,
    Put,
    Cas,
    Delete,
    Route,
    Status,
    Members,
    HandOver(Option<NodeId>),
    Index,
    /// A page of the copy with this index.
    Page(u64),
    /// A command of level 2.
    Operation,
    /// A barrier or an upgrade. It has a receipt, but needs no session.
    Plain,
    /// A query of one node's timer of a lease.
    Timer,
    /// Open a session. Sent by the client itself when commands wait for one.
    Open,
}

/// The meaning of a response for the request.
pub(super) enum Meaning {
    /// The request has this outcome.
    Outcome(Outcome<Done>),
    /// The session was opened.
    Opened(SessionId),
    /// The command was not executed because its session was evicted: retry in another session.
    NewSession,
    /// The request was not executed because this other group holds the key: retry there.
    Elsewhere(GroupId),
}

impl Page {
    fn decode(bytes: &[u8]) -> Option<Page> {
        let (index, rest) = bytes.split_first_chunk()?;
        let (key_count, pairs) = rest.split_first_chunk()?;
        let [index, key_count] = [index, key_count].map(|bytes| u64::from_le_bytes(*bytes));
        Some(Page { index, key_count, pairs: pairs.to_vec() })
    }
}

impl Request<'_> {
    /// Returns the group to which the request belongs, and the only node that can reply, if there is
    /// one.
    pub(super) fn target(&self, table: &Table) -> (GroupId, Option<NodeId>) {
        match *self {
            Request::Get { key }
            | Request::Put { key, .. }
            | Request::Cas { key, .. }
            | Request::Delete { key }
            | Request::Route { key } => (table.group_of(key), None),
            Request::Index { group } | Request::Page { group, .. } => (group, None),
            Request::Members { node, group, .. } | Request::HandOver { node, group, .. } => {
                (group, Some(node))
            }
            Request::Status { node } => (GroupId(0), Some(node)),
        }
    }

    /// Appends what the request sends: its key, or its command, still without a session. Returns its
    /// kind. Fails if a key or value exceeds a limit, or if the key is reserved.
    pub(super) fn encode(
        &self,
        client: u64,
        limits: &Limits,
        bytes: &mut Vec<u8>,
    ) -> Result<Kind, Failure> {
        let (kind, content, operation) = match *self {
            Request::Get { key } => (Kind::Get, key, None),
            Request::Put { key, value } => (Kind::Put, key, Some(Operation::Put { key, value })),
            Request::Cas { key, old, new } => {
                (Kind::Cas, key, Some(Operation::Cas { key, old, new }))
            }
            Request::Delete { key } => (Kind::Delete, key, Some(Operation::Delete { key })),
            Request::Route { key } => (Kind::Route, key, None),
            Request::Status { .. } => (Kind::Status, &[][..], None),
            Request::Members { change, .. } => (Kind::Members, change, None),
            Request::HandOver { to, .. } => (Kind::HandOver(to), &[][..], None),
            Request::Index { .. } => (Kind::Index, &[][..], Some(Operation::Open)),
            Request::Page { index, from, .. } => (Kind::Page(index), from, None),
        };
        if kind.is_command() || matches!(kind, Kind::Get | Kind::Route) {
            let values = operation.map_or([&[][..]; 2], |operation| operation.key_and_values().1);
            if let Some(size_bytes_max) = limits.exceeded(content, values) {
                return Err(Failure::TooLarge { size_bytes_max });
            }
        }
        if operation.is_some_and(|operation| reserved::forbids(&operation, client)) {
            return Err(Failure::NotSent(Cause::ReservedKey));
        }
        match operation {
            Some(operation) => Command { operation, ..Command::OPEN }.encode(bytes),
            None => bytes.extend_from_slice(content),
        }
        Ok(kind)
    }
}

impl Kind {
    /// Whether the leader of a group replies to the request, and not a node that the request names.
    pub(super) fn has_leader(self) -> bool {
        !matches!(self, Kind::Status | Kind::Members | Kind::HandOver(_) | Kind::Timer)
    }

    /// Whether the request needs a session.
    pub(super) fn is_command(self) -> bool {
        matches!(self, Kind::Put | Kind::Cas | Kind::Delete | Kind::Operation)
    }

    /// Whether a redirect is the result of the request, and not a reason to send it again.
    pub(super) fn is_route(self) -> bool {
        matches!(self, Kind::Route | Kind::HandOver(_))
    }

    /// Returns the body to send. `is_query`: whether a command is replaced by a query for the leader.
    pub(super) fn body(self, bytes: &[u8], is_query: bool) -> RequestBody<'_> {
        match self {
            _ if is_query && self.is_command() => {
                // Commands of level 2 are for the only group, so any key will do.
                let key =
                    Command::decode(bytes).ok().and_then(|it| it.operation.key_and_values().0);
                RequestBody::Route(key.unwrap_or_default())
            }
            Kind::Get => RequestBody::Read(bytes),
            Kind::Put
            | Kind::Cas
            | Kind::Delete
            | Kind::Open
            | Kind::Index
            | Kind::Operation
            | Kind::Plain
            | Kind::Timer => RequestBody::Write(bytes),
            Kind::HandOver(to) => RequestBody::HandOver(to),
            Kind::Page(index) => RequestBody::Page { index, from: bytes },
            Kind::Route => RequestBody::Route(bytes),
            Kind::Status => RequestBody::Status,
            Kind::Members => RequestBody::Members(bytes),
        }
    }

    /// Interprets a response.
    /// `is_first`: the request was sent at most once with a token, so a node can have accepted at
    /// most one copy. Then a refusal means that the request was not executed. Only a copy made by
    /// the network could contradict that: it would have to run, and then thousands of other
    /// sessions would have to evict this one, all within this attempt.
    /// `is_group`: whether the group exists and is not the one that the request was sent to.
    pub(super) fn interpret(
        self,
        response: Response,
        is_first: bool,
        is_group: impl FnOnce(GroupId) -> bool,
    ) -> Meaning {
        let Response { group, body, .. } = response;
        // A read has no effect, so copies of it do not matter.
        let is_first = is_first || !self.is_command();
        let outcome = match (self, body) {
            (Kind::Open, ResponseBody::Reply(Reply::Opened(id))) => return Meaning::Opened(id),
            (
                Kind::Get | Kind::Operation | Kind::Plain | Kind::Timer,
                ResponseBody::Reply(Reply::Found(value)),
            ) => Outcome::Ok(Done::Found(value)),
            (Kind::Put, ResponseBody::Reply(Reply::Put)) => Outcome::Ok(Done::Put),
            (Kind::Cas, ResponseBody::Reply(Reply::Swapped(value))) => {
                Outcome::Ok(Done::Swapped(value))
            }
            (Kind::Cas, ResponseBody::Reply(Reply::Mismatch(value))) => {
                Outcome::Fail(Failure::Mismatch(value))
            }
            (Kind::Cas, ResponseBody::Reply(Reply::Unswapped)) => Outcome::Fail(Failure::Unswapped),
            (Kind::Get | Kind::Cas | Kind::Timer, ResponseBody::Reply(Reply::NotFound)) => {
                Outcome::Fail(Failure::Missing)
            }
            (Kind::Delete, ResponseBody::Reply(Reply::Deleted)) => Outcome::Ok(Done::Deleted),
            // The entry that opened the session follows all writes acknowledged before.
            (Kind::Index, ResponseBody::Reply(Reply::Opened(SessionId(index)))) => {
                Outcome::Ok(Done::Index(index))
            }
            (Kind::Page(_), ResponseBody::Reply(Reply::Found(bytes))) => match Page::decode(&bytes)
            {
                Some(page) => Outcome::Ok(Done::Page(page)),
                None => Outcome::Indeterminate(Cause::UnexpectedReply),
            },
            (Kind::Page(_), ResponseBody::Reply(Reply::NotFound)) => {
                Outcome::Fail(Failure::Missing)
            }
            (
                Kind::Route | Kind::HandOver(_),
                ResponseBody::Redirect(leader) | ResponseBody::Joined { leader, .. },
            ) => Outcome::Ok(Done::Routed(Route { group, leader })),
            (Kind::Status | Kind::Members, ResponseBody::Status(json)) => {
                Outcome::Ok(Done::Status(json.as_ref().to_owned()))
            }
            // A command in flight is *forgotten* only if a client of an earlier cluster has taken the session.
            (kind, ResponseBody::Reply(Reply::Expired | Reply::Forgotten)) if kind.is_command() => {
                match is_first {
                    true => return Meaning::NewSession,
                    false => Outcome::Indeterminate(Cause::Expired),
                }
            }
            (kind, ResponseBody::WrongGroup { .. })
                if is_first && (kind.is_command() || kind == Kind::Get) && is_group(group) =>
            {
                return Meaning::Elsewhere(group);
            }
            // Nodes may have different limits: a node that received an earlier copy may have
            // accepted it.
            (_, ResponseBody::NoRoom) if is_first => Outcome::Fail(Failure::NoRoom),
            (_, ResponseBody::TooLarge { size_bytes_max }) if is_first => {
                Outcome::Fail(Failure::TooLarge { size_bytes_max: size_bytes_max as usize })
            }
            (_, ResponseBody::NoRoom) => Outcome::Indeterminate(Cause::NoRoom),
            _ => Outcome::Indeterminate(Cause::UnexpectedReply),
        };
        Meaning::Outcome(outcome)
    }
}

/// Writes the session and numbers of `ticket` into an encoded command, of either level.
pub(super) fn set_ticket(entry: &mut [u8], Ticket { session, number, acknowledged }: Ticket) {
    let numbers = [session.0, number, acknowledged].map(u64::to_le_bytes);
    // They follow the tag.
    entry[1..][..size_of_val(&numbers)].copy_from_slice(numbers.as_flattened());
}

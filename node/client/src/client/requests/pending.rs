//! The state of one request of a client.

use std::time::Instant;

use super::super::request::Kind;
use super::super::search::Search;
use super::super::sessions::Ticket;
use super::AtDeadline;
use crate::wire::{GroupId, NodeId};

/// A request, or a free place.
#[derive(Clone)]
pub(super) struct Pending {
    /// The request number; zero if the place is free. A restarted request gets a new one.
    pub number: u64,
    pub tag: u64,
    pub kind: Kind,
    pub group: GroupId,
    pub started: Instant,
    /// When the request was first sent to a node. It may have waited for a session before.
    pub sent: Instant,
    /// When the latest copy was sent.
    pub last_sent: Instant,
    pub deadline: Instant,
    pub at_deadline: AtDeadline,
    /// The key of a read, or the encoded command of a write.
    pub bytes: Vec<u8>,
    pub ticket: Option<Ticket>,
    /// None while a command waits for a session.
    pub search: Option<Search>,
    /// Whether the place is in `to_send`.
    pub is_queued: bool,
    /// How often the request was sent with a token, so that a node may have accepted it.
    pub sent_count: u32,
    /// The node under which the request is in `blocked`.
    pub blocked_at: Option<NodeId>,
    /// The node that has the command, or gets it in a stream, and has not responded. It gets inquiries, not copies.
    pub holder: Option<NodeId>,
    /// Whether the request waits for the retries of another one.
    pub is_parked: bool,
    /// Whether the leader was busy, and the request was not sent since.
    pub is_refused: bool,
    /// Whether an overloaded leader has ever refused this write, or has made it wait in the client.
    pub has_met_overload: bool,
    /// Whether it counts in the [windows](super::window) of its group.
    pub is_in_window: bool,
    /// Whether the link was still delivering the request at its last timeout.
    pub was_uploading: bool,
}

impl Pending {
    pub(super) fn vacant(now: Instant) -> Pending {
        Pending {
            number: 0,
            tag: 0,
            kind: Kind::Get,
            group: GroupId(0),
            started: now,
            sent: now,
            last_sent: now,
            deadline: now,
            at_deadline: AtDeadline::GiveUp,
            bytes: Vec::new(),
            ticket: None,
            search: None,
            is_queued: false,
            sent_count: 0,
            blocked_at: None,
            holder: None,
            is_parked: false,
            is_refused: false,
            has_met_overload: false,
            is_in_window: false,
            was_uploading: false,
        }
    }

    /// Frees the place. Its buffer stays, and so does its entry in `to_send`, if any: the next
    /// request uses both.
    pub(super) fn vacate(&mut self) {
        (self.number, self.sent_count, self.ticket, self.search) = (0, 0, None, None);
        self.blocked_at = None;
        self.holder = None;
        self.is_refused = false;
        self.has_met_overload = false;
        self.was_uploading = false;
        self.at_deadline = AtDeadline::GiveUp;
        self.bytes.clear();
    }
}

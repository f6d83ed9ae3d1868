//! Reads votes from packets between nodes, for tests that aim faults at them.

use super::frame::{Frame, kind};
use super::message;
use super::packet::Packet;
use crate::protocol::{GroupId, Message};

/// A vote for a leader or for its entries: the group, and the number of entries that the sender
/// claims to have accepted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Vote {
    /// The sender promises to follow the receiver.
    Promise(GroupId, u64),
    /// The sender has accepted entries of the receiver.
    Accepted(GroupId, u64),
}

/// Returns the votes in a packet, in order.
pub fn votes(packet: &Packet<'_>) -> impl Iterator<Item = Vote> {
    packet.frames().filter_map(|frame| vote(&frame))
}

fn vote(frame: &Frame<'_>) -> Option<Vote> {
    // Most frames are not votes and need not be decoded.
    if ![kind::PROMISE, kind::ACCEPTED].contains(&frame.head.kind) {
        return None;
    }
    let group = frame.head.group;
    match message::decode(frame.head.kind, frame.head.flags, frame.content).ok()? {
        Message::Promise(report) => Some(Vote::Promise(group, report.accepted.0)),
        Message::Accepted { accepted, .. } => Some(Vote::Accepted(group, accepted.0)),
        _ => None,
    }
}

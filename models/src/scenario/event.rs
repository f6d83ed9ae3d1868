//! What happens in a cluster, and its line in a trace.

use super::clients::Asked;
use crate::cluster::is_heartbeat;
use quorate_core::protocol::{Ballot, Envelope, Index, NodeId, Record, Roster, Suspicion};

#[derive(Clone)]
pub(crate) enum Event {
    Prepares(NodeId, Ballot),
    Leads(NodeId, Ballot),
    /// With the ballot that the node now takes for that of the leader.
    StepsDown(NodeId, Ballot),
    /// The node has gained or lost the replies of a quorum.
    Connected(NodeId, bool),
    Suspicion(NodeId, Suspicion),
    Decides(NodeId, Index),
    Enters(NodeId, Roster),
    Writes {
        node: NodeId,
        record: Record,
        is_synced_later: bool,
    },
    /// `number` identifies the message until it arrives.
    Sent {
        envelope: Envelope,
        number: u64,
        is_lost: bool,
    },
    Arrived {
        envelope: Envelope,
        number: u64,
    },
    /// A message in transit is lost with its link.
    Lost(Envelope),
    Requested(Asked),
    Answered(Asked),
    /// The log of a new leader replaces an entry of the node.
    Discards {
        node: NodeId,
        index: Index,
        entry: Vec<u8>,
    },
    /// A line of `state`, `log` or `network`.
    Shown(String),
    /// Anything else that a trace shows.
    Remark(String),
}

impl Event {
    /// None if a trace does not show the event.
    pub(crate) fn trace_line(&self, shows_heartbeats: bool) -> Option<String> {
        Some(match self {
            Event::Prepares(node, ballot) => format!("{node} prepares {ballot}"),
            Event::Leads(node, ballot) => format!("{node} leads {ballot}"),
            Event::StepsDown(node, _) => format!("{node} steps down"),
            Event::Suspicion(node, Suspicion { peer, suspected }) => {
                format!("{node} {} {peer}", if *suspected { "suspects" } else { "trusts" })
            }
            Event::Decides(node, index) => format!("{node} decides ..{index}"),
            Event::Enters(node, roster) => format!("{node} enters {roster}"),
            Event::Writes { node, record, is_synced_later } => {
                format!(
                    "{node} writes {record}{}",
                    if *is_synced_later { ", unsynced" } else { "" }
                )
            }
            Event::Sent { envelope, .. } | Event::Lost(envelope)
                if is_heartbeat(envelope) && !shows_heartbeats =>
            {
                return None;
            }
            Event::Sent { envelope, is_lost: false, .. } => envelope.to_string(),
            Event::Sent { envelope, .. } | Event::Lost(envelope) => format!("{envelope} (lost)"),
            Event::Answered(asked) => asked.trace_line()?,
            Event::Shown(text) | Event::Remark(text) => text.clone(),
            Event::Connected(..)
            | Event::Discards { .. }
            | Event::Arrived { .. }
            | Event::Requested(_) => return None,
        })
    }
}

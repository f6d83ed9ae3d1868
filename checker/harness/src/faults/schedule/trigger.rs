//! The event that a step of a storm waits for. The clock of the schedule stands still meanwhile, so the
//! faults that are active stay so. A partition can thus last until the other nodes have accepted a write.
//!
//! The output names these events:
//!
//! - `after 2 writes`: this number of writes have succeeded, such as the first commits of a new
//!   leader. The fault usually strikes the busiest node.
//! - `breaks a silence`: a node sends to a peer after a silence between the two, as a candidate
//!   does.
//! - `answers after a silence`: the peer sends its first message back, as a voter does.
//! - `is answered after a silence`: the first node sends again after that answer, as a new leader
//!   does.
//! - `sends an unusual size`: few messages had about that size; it is often a snapshot.
//!
//! After a message, the fault strikes its sender. It can interrupt a broadcast, so that only some
//! peers receive it. If the event does not occur within a few failover times, the trigger times
//! out, and the fault starts without it.

use std::fmt::{self, Display};

use quorate_lab::proxy::MessageEvent;
use quorate_terminal::counted;
use serde::{Deserialize, Serialize};

/// When and where a fault starts. A step with a trigger waits neither for a leader nor for a crash point.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Trigger {
    /// The event.
    pub after: Cause,
    /// If the event does not occur within this time, the fault starts without it.
    pub timeout_ms: u64,
    /// Whether the fault strikes the node that sends most messages, unless the event names a node.
    pub prefers_busiest: bool,
    /// Whether it strikes the node of the previous fault instead, if there is one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stays: bool,
    /// Number of successful writes for which the fault then lasts, before its planned duration starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until_writes: Option<u16>,
    /// Whether shrinking has removed the fault. The step still waits, because active faults last that long.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub only_waits: bool,
}

/// The event of a [`Trigger`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Cause {
    /// Only the time of the step.
    Time,
    /// This number of successful writes.
    Writes(u16),
    /// A message between nodes. The fault strikes its sender.
    Message {
        /// The kind of the message.
        event: MessageEvent,
        /// Number of the sender's messages that precede the fault, from that one on.
        passing: u16,
        /// Whether the fault follows the last of them at once, and not only when the node sends again.
        at_once: bool,
    },
}

/// What the node of an event does, for the output.
pub(crate) fn name_of(event: MessageEvent) -> &'static str {
    match event {
        MessageEvent::Request => "breaks a silence",
        MessageEvent::Reply => "answers after a silence",
        MessageEvent::FollowUp => "is answered after a silence",
        MessageEvent::UnusualSize => "sends an unusual size",
    }
}

/// The end of the description of a step, with a leading comma.
impl Display for Trigger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.after {
            Cause::Time => {}
            Cause::Writes(count) => write!(f, ", after {}", counted(count.into(), "write"))?,
            Cause::Message { event, passing, .. } => {
                let messages = counted(passing.into(), "message");
                write!(f, ", at a node that {}, after {messages}", name_of(event))?;
            }
        }
        if self.stays {
            f.write_str(", at the same node")?;
        } else if self.prefers_busiest && !matches!(self.after, Cause::Message { .. }) {
            f.write_str(", at the busiest node")?;
        }
        if let Some(count) = self.until_writes {
            write!(f, ", until {} later", counted(count.into(), "write"))?;
        }
        if self.only_waits {
            f.write_str(", only its wait")?;
        }
        Ok(())
    }
}

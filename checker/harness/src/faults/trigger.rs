//! The event that a step of a storm waits for. The clock of the schedule stands still meanwhile, so the
//! faults that are active stay so. A partition can thus last until the other nodes have accepted a write.

use std::fmt::{self, Display};
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_lab::internal::MessageEvent;
use quorate_terminal::counted;
use serde::{Deserialize, Serialize};

use super::cluster::RunClock;
use crate::proxy::Proxy;

/// How often a wait checks whether the load has ended.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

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

impl Trigger {
    /// Waits for the event, or until the load ends. Returns the node that the fault should strike, if it has
    /// a preference. Call [`Proxy::note_fault`] after the fault has started.
    pub(super) fn wait(&self, proxy: &Proxy, clock: &mut dyn RunClock) -> Option<NodeId> {
        let deadline = Instant::now() + Duration::from_millis(self.timeout_ms);
        match self.after {
            Cause::Time => {}
            Cause::Writes(count) => {
                for _ in 0..count {
                    wait_for(clock, deadline, |clock, timeout| clock.await_write(timeout));
                }
            }
            Cause::Message { event, passing, at_once } => {
                proxy.set_message_trigger(event, passing, at_once);
                wait_for(clock, deadline, |_, timeout| proxy.await_message_trigger(timeout));
                if let Some(node) = proxy.triggering_node() {
                    return Some(node);
                }
            }
        }
        if self.prefers_busiest { proxy.busiest_node() } else { None }
    }
}

/// Calls `occurs_within` until it returns `true`, the `deadline` passes, or the load ends.
fn wait_for(
    clock: &mut dyn RunClock,
    deadline: Instant,
    occurs_within: impl Fn(&mut dyn RunClock, Duration) -> bool,
) {
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        if left.is_zero() || occurs_within(clock, left.min(CHECK_INTERVAL)) || !clock.wait_until(0)
        {
            return;
        }
    }
}

/// The end of the description of a step, with a leading comma.
impl Display for Trigger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.after {
            Cause::Time => {}
            Cause::Writes(count) => write!(f, ", after {}", counted(count.into(), "write"))?,
            Cause::Message { event, passing, .. } => {
                let what = match event {
                    MessageEvent::Request => "breaks a silence",
                    MessageEvent::Reply => "answers after a silence",
                    MessageEvent::FollowUp => "is answered after a silence",
                    MessageEvent::UnusualSize => "sends an unusual size",
                };
                let messages = counted(passing.into(), "message");
                return write!(f, ", at a node that {what}, after {messages}");
            }
        }
        f.write_str(if self.prefers_busiest { ", at the busiest node" } else { "" })
    }
}

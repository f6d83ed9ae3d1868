//! The event that a step of a storm waits for. The clock of the schedule stands still meanwhile, so the
//! faults that are active stay so. A partition can thus last until the other nodes have accepted a write.

use std::fmt::{self, Display};
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_lab::internal::MessageEvent;
use quorate_terminal::counted;
use serde::{Deserialize, Serialize};

use crate::faults::definition::RunClock;
use crate::proxy::Proxy;

/// How often a wait checks whether the load has ended.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// The share of its timeout after which a wait for writes releases the late packets of TCP.
const LATE_STREAMS_SHARE: f64 = 0.3;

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

impl Trigger {
    /// Waits for the event, or until the load ends. Returns the node that the fault should strike, if it has
    /// a preference. Call [`Proxy::note_fault`] after the fault has started.
    pub(crate) fn wait(&self, proxy: &Proxy, clock: &mut dyn RunClock) -> Option<NodeId> {
        match self.after {
            Cause::Time => {}
            Cause::Writes(count) => {
                self.await_writes(count, proxy, clock, |clock, timeout| clock.await_write(timeout));
            }
            Cause::Message { event, passing, at_once } => {
                proxy.set_message_trigger(event, passing, at_once);
                let deadline = Instant::now() + Duration::from_millis(self.timeout_ms);
                wait_for(clock, deadline, |_, timeout| proxy.await_message_trigger(timeout));

                let node = proxy.triggering_node();
                note_wait(clock, name_of(event), node.is_some());
                if node.is_some() {
                    return node;
                }
            }
        }
        if self.prefers_busiest { proxy.busiest_node() } else { None }
    }

    /// Waits for the writes of [`Trigger::until_writes`]. Call it after the fault has started.
    pub(crate) fn hold(&self, proxy: &Proxy, clock: &mut dyn RunClock) {
        let Some(count) = self.until_writes else { return };
        // These are the events of a failover. The return of the node has others, which come too late for a trigger.
        proxy.collect_events(true);
        self.await_writes(count, proxy, clock, |clock, timeout| {
            clock.await_write_after_fault(timeout)
        });
        proxy.collect_events(false);
    }

    fn await_writes(
        &self,
        count: u16,
        proxy: &Proxy,
        clock: &mut dyn RunClock,
        await_write: impl Fn(&mut dyn RunClock, Duration) -> bool,
    ) {
        let timeout = Duration::from_millis(self.timeout_ms);
        let started = Instant::now();
        let mut left = count;
        let mut await_until = |clock: &mut dyn RunClock, deadline| {
            while left > 0 && wait_for(clock, deadline, &await_write) {
                left -= 1;
            }
            left == 0
        };

        let mut has_occurred = await_until(clock, started + timeout.mul_f64(LATE_STREAMS_SHARE));
        if !has_occurred {
            // A late packet of TCP may block the writes, and wait for this very fault.
            proxy.release_streams();
            has_occurred = await_until(clock, started + timeout);
        }
        note_wait(clock, "writes", has_occurred);
    }
}

/// Calls `occurs_within` until it returns `true`, the `deadline` passes, or the load ends. Returns whether
/// the event has occurred.
fn wait_for(
    clock: &mut dyn RunClock,
    deadline: Instant,
    occurs_within: impl Fn(&mut dyn RunClock, Duration) -> bool,
) -> bool {
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        if left.is_zero() {
            return false;
        }
        if occurs_within(clock, left.min(CHECK_INTERVAL)) {
            return true;
        }
        if !clock.wait_until(0) {
            return false;
        }
    }
}

/// A wait that the end of the load has cut short does not count.
fn note_wait(clock: &mut dyn RunClock, event: &'static str, has_occurred: bool) {
    if has_occurred || clock.wait_until(0) {
        clock.note_wait(event, !has_occurred);
    }
}

/// What the node of an event does, for the output.
fn name_of(event: MessageEvent) -> &'static str {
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

//! Limits the reads and the writes of a group that are in flight. A stream would pass thousands of requests, whose replies
//! and refusals then wait for seconds at a narrow link, and take its capacity.
//!
//! Reads have a limit from the start, which follows their delay. A write may be slow because of a sync, so writes have a
//! limit only from the leader's refusal of one as late until the end of that overload.

use std::collections::VecDeque;
use std::mem;
use std::time::{Duration, Instant};

use super::super::outcome::Cause;
use super::super::request::Kind;
use super::{Pending, Requests};

const INITIAL_READS: usize = 64;
const LIMIT_MIN: usize = 16;
/// The window of reads shrinks if replies wait for more than this fraction of the timeout.
const DELAY_FRACTION: u32 = 16;
/// The window of writes grows by one for this many replies.
const GROWTH_REPLIES: usize = 8;

#[derive(Clone)]
pub(super) struct Windows {
    reads: Window,
    least_read_latency: Duration,
    writes: Window,
    write_replies: usize,
    /// When the window of writes has last shrunk. The refusal of a write that was sent earlier does not count.
    writes_shrunk: Option<Instant>,
}

#[derive(Clone)]
struct Window {
    limit: usize,
    in_flight: usize,
    /// The places and numbers of the requests that wait for room, oldest first. They are parked.
    held: VecDeque<(usize, u64)>,
}

impl Windows {
    pub(super) fn new() -> Windows {
        let window = |limit| Window { limit, in_flight: 0, held: VecDeque::new() };
        Windows {
            reads: window(INITIAL_READS),
            least_read_latency: Duration::MAX,
            writes: window(usize::MAX),
            write_replies: 0,
            writes_shrunk: None,
        }
    }

    pub(super) fn note_reply(&mut self, kind: Kind, latency: Duration, timeout: Duration) {
        if kind == Kind::Get {
            self.note_read_reply(latency, timeout);
        } else if kind.is_command() && !self.writes.held.is_empty() {
            self.write_replies += 1;
            self.writes.limit += usize::from(self.write_replies.is_multiple_of(GROWTH_REPLIES));
        }
    }

    pub(super) fn shrink_reads(&mut self) {
        self.reads.limit = LIMIT_MIN.max(self.reads.limit - 1);
    }

    fn note_read_reply(&mut self, latency: Duration, timeout: Duration) {
        self.least_read_latency = self.least_read_latency.min(latency);
        if self.reads.held.is_empty() {
            return;
        }
        if latency - self.least_read_latency > timeout / DELAY_FRACTION {
            self.shrink_reads();
        } else {
            self.reads.limit += 1;
        }
    }

    /// Lifts the limit of writes if none waits, and the last refusal is older than `timeout`.
    fn end_overload(&mut self, timeout: Duration, now: Instant) {
        if self.writes.held.is_empty()
            && self.writes_shrunk.take_if(|shrunk| now - *shrunk > timeout).is_some()
        {
            self.writes.limit = usize::MAX;
        }
    }

    fn of(&mut self, kind: Kind) -> &mut Window {
        if kind == Kind::Get { &mut self.reads } else { &mut self.writes }
    }
}

impl Requests {
    /// Returns whether a new request may be sent. Otherwise it waits for room.
    pub(super) fn enter_window(&mut self, place: usize, now: Instant) -> bool {
        let is_reachable = self.is_reachable(now);
        let pending = &mut self.pending[place];
        let is_limited = pending.kind == Kind::Get || pending.kind.is_command();
        if !is_limited || self.pinned.is_some() || pending.is_in_window {
            return true;
        }
        let windows = &mut self.groups[pending.group.0 as usize].windows;
        windows.end_overload(self.timeout, now);
        let window = windows.of(pending.kind);
        pending.is_in_window = window.in_flight < window.limit;
        if pending.is_in_window {
            window.in_flight += 1;
        } else {
            window.held.push_back((place, pending.number));
            pending.is_parked = true;
            pending.has_met_overload |= pending.kind.is_command() && is_reachable;
        }
        pending.is_in_window
    }

    /// Gives the room of a request that ends to those that still have time.
    pub(super) fn leave_window(&mut self, place: usize, now: Instant) {
        let Pending { is_in_window, group, kind, .. } = &mut self.pending[place];
        if !mem::take(is_in_window) {
            return;
        }
        let kind = *kind;
        let group = group.0 as usize;
        self.groups[group].windows.of(kind).in_flight -= 1;

        while let window = self.groups[group].windows.of(kind)
            && window.in_flight < window.limit
            && let Some((next, number)) = window.held.pop_front()
        {
            if self.pending[next].number != number {
                continue;
            }
            let is_served = self.groups[group].replied > Some(self.pending[next].started);
            if is_served && self.is_too_late(next, now) {
                self.give_up(next, Cause::Overloaded, now);
            } else {
                self.send_to_group(next, now);
            }
        }
    }

    /// Shrinks the window of writes, because the leader has refused the one at `place` as late.
    pub(super) fn note_late_write(&mut self, place: usize, now: Instant) {
        let Pending { group, sent, .. } = self.pending[place];
        let windows = &mut self.groups[group.0 as usize].windows;
        let has_limit_applied =
            windows.writes_shrunk < Some(sent) && windows.writes.in_flight <= windows.writes.limit;
        if self.is_throttled || !has_limit_applied {
            return;
        }
        let is_at_leader = |other: &&Pending| {
            other.group == group && other.kind.is_command() && other.sent_count > 0
        };
        let count = self.pending.iter().filter(is_at_leader).count();
        windows.writes.limit = LIMIT_MIN.max(count.min(windows.writes.limit) * 3 / 4);
        windows.writes_shrunk = Some(now);
    }
}

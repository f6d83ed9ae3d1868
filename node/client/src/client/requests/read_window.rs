//! Limits the reads of a group that are in flight. A stream would pass thousands of these small requests, whose replies
//! and refusals then wait for seconds at a narrow link.

use std::collections::VecDeque;
use std::mem;
use std::time::{Duration, Instant};

use super::super::outcome::Cause;
use super::super::request::Kind;
use super::{Pending, Requests};

const INITIAL_READS: usize = 64;
const READS_MIN: usize = 16;
/// The window shrinks if replies wait for more than this fraction of the timeout.
const DELAY_FRACTION: u32 = 16;

#[derive(Clone)]
pub(super) struct ReadWindow {
    limit: usize,
    in_flight: usize,
    least_latency: Duration,
    /// The places and numbers of the reads that wait for room, oldest first. They are parked.
    held: VecDeque<(usize, u64)>,
}

impl ReadWindow {
    pub fn new() -> ReadWindow {
        ReadWindow {
            limit: INITIAL_READS,
            in_flight: 0,
            least_latency: Duration::MAX,
            held: VecDeque::new(),
        }
    }

    pub fn note_reply(&mut self, latency: Duration, timeout: Duration) {
        self.least_latency = self.least_latency.min(latency);
        if self.held.is_empty() {
            return;
        }
        if latency - self.least_latency > timeout / DELAY_FRACTION {
            self.shrink();
        } else {
            self.limit += 1;
        }
    }

    pub fn shrink(&mut self) {
        self.limit = READS_MIN.max(self.limit - 1);
    }
}

impl Requests {
    /// Returns whether a new request may be sent. Otherwise it waits for room.
    pub(super) fn enter_window(&mut self, place: usize) -> bool {
        let pending = &mut self.pending[place];
        if pending.kind != Kind::Get || self.pinned.is_some() || pending.is_in_window {
            return true;
        }
        let window = &mut self.groups[pending.group.0 as usize].read_window;
        pending.is_in_window = window.in_flight < window.limit;
        if pending.is_in_window {
            window.in_flight += 1;
        } else {
            window.held.push_back((place, pending.number));
            pending.is_parked = true;
        }
        pending.is_in_window
    }

    /// Gives the room of a request that ends to the reads that still have time.
    pub(super) fn leave_window(&mut self, place: usize, now: Instant) {
        let Pending { is_in_window, group, .. } = &mut self.pending[place];
        if !mem::take(is_in_window) {
            return;
        }
        let group = group.0 as usize;
        self.groups[group].read_window.in_flight -= 1;

        while let window = &mut self.groups[group].read_window
            && window.in_flight < window.limit
            && let Some((next, number)) = window.held.pop_front()
        {
            if self.pending[next].number != number {
                continue;
            }
            let is_served = self.groups[group].replied > Some(self.pending[next].started);
            if is_served && self.is_too_late(next, now) {
                self.give_up(next, Cause::OVERLOADED, now);
            } else {
                self.start(next, now);
            }
        }
    }
}

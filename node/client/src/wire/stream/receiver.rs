//! The receiving end of a stream: orders segments, splits them into messages, and reports what has arrived.

use super::frames::{Ack, Segment};
use super::{
    ACK_DELAY_MAX, MESSAGE_HEADER_BYTES, SEGMENTS_MAX, SPAN_BYTES_MAX, UNACKNOWLEDGED_MAX,
};
use crate::bytes::Reader;
use crate::wire::MESSAGE_BYTES_MAX;
use crate::wire::frame::{Frame, Head};
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, Instant};

/// The memory for a segment after a gap, besides its bytes.
const ENTRY_BYTES: usize = 96;

/// Invariant: the keys of `ahead` are above `complete`, and `ahead_bytes` is the size of its values.
#[derive(Clone, Default)]
pub(super) struct Receiver {
    latest: Option<LatestSegment>,
    /// All bytes before this offset have arrived.
    complete: u64,
    /// The last of these bytes. Those from `taken` on belong to messages that were not returned yet.
    bytes: Vec<u8>,
    taken: usize,
    /// The segments that have arrived after a gap, by offset.
    ahead: BTreeMap<u64, Vec<u8>>,
    ahead_bytes: usize,
    /// Whether the rest of the stream is ignored. To take it from its start again could deliver a message twice.
    is_abandoned: bool,
    /// When new bytes last arrived.
    progressed: Option<Instant>,
    unacknowledged: usize,
    ack_due: Option<Instant>,
    last_ack: Option<Instant>,
}

/// The segment of the current stream with the highest packet number.
#[derive(Clone, Copy)]
struct LatestSegment {
    stream: u64,
    packet: u64,
    ack_interval: Duration,
    arrival: Instant,
    /// The arrival of the stream's first segment.
    first_arrival: Instant,
}

impl Receiver {
    /// Adds a segment from the packet with this number.
    pub(super) fn add(&mut self, segment: Segment<'_>, packet: u64, now: Instant) {
        let Segment { stream, ack_interval, .. } = segment;
        match self.latest {
            Some(latest) if stream < latest.stream => return,
            Some(latest) if stream == latest.stream => {}
            _ => *self = Receiver::default(),
        }
        if self.latest.is_none_or(|latest| packet > latest.packet) {
            let first_arrival = self.latest.map_or(now, |latest| latest.first_arrival);
            self.latest =
                Some(LatestSegment { stream, packet, ack_interval, arrival: now, first_arrival });
        }

        let is_next = segment.offset == self.complete && self.ahead.is_empty();
        let is_new = !self.is_abandoned && self.insert(segment.offset, segment.bytes);
        if is_new {
            self.progressed = Some(now);
        }

        // A reply may soon take the acknowledgement along.
        self.unacknowledged += 1;
        let may_delay = is_next && is_new && self.unacknowledged < UNACKNOWLEDGED_MAX;
        if may_delay {
            self.ack_due.get_or_insert(now + ACK_DELAY_MAX);
        } else {
            self.ack_due = Some(now);
        }
    }

    pub(super) fn next_message(&mut self) -> Option<Frame<'_>> {
        let (head, size_bytes) = self.next_head()?;
        if size_bytes > MESSAGE_BYTES_MAX {
            self.abandon();
            return None;
        }
        let start = self.taken + MESSAGE_HEADER_BYTES;
        let content = self.bytes.get(start..start + size_bytes)?;
        self.taken = start + size_bytes;
        Some(Frame { head, content })
    }

    pub(crate) fn ack_due(&self) -> Option<Instant> {
        let due = self.ack_due?;
        Some(self.earliest_ack().map_or(due, |earliest| earliest.max(due)))
    }

    /// Returns the end of the interval after the last acknowledgement, if the sender has asked for one.
    pub(crate) fn earliest_ack(&self) -> Option<Instant> {
        let interval = self.latest?.ack_interval;
        if interval.is_zero() { None } else { Some(self.last_ack? + interval) }
    }

    /// Returns an acknowledgement if a segment has arrived since the last one.
    pub(crate) fn take_ack(&mut self, now: Instant) -> Option<Ack> {
        self.ack_due.take()?;
        self.unacknowledged = 0;
        self.last_ack = Some(now);
        let LatestSegment { stream, packet, arrival, first_arrival, .. } = self.latest?;
        let arrival_us = arrival.saturating_duration_since(first_arrival).as_micros() as u32;

        let mut ranges: Vec<Range<u64>> = Vec::new();
        for (offset, bytes) in &self.ahead {
            let end = offset + bytes.len() as u64;
            let is_full = ranges.len() == Ack::RANGES_MAX;
            match ranges.last_mut() {
                Some(last) if *offset <= last.end => last.end = last.end.max(end),
                _ if is_full => break,
                _ => ranges.push(*offset..end),
            }
        }
        let Receiver { complete, is_abandoned, .. } = *self;
        Some(Ack { stream, packet, arrival_us, complete, ranges, is_abandoned })
    }

    /// Returns when new bytes last arrived, if a message is incomplete.
    pub(super) fn progressed(&self) -> Option<Instant> {
        if self.size_bytes() > 0 { self.progressed } else { None }
    }

    pub(super) fn size_bytes(&self) -> usize {
        self.bytes.len() - self.taken + self.ahead_bytes + self.ahead.len() * ENTRY_BYTES
    }

    pub(super) fn abandon(&mut self) {
        let Receiver { latest, ack_due, .. } = *self;
        *self = Receiver { latest, ack_due, is_abandoned: true, ..Receiver::default() };
    }

    pub(super) fn release(&mut self) {
        if self.taken > 0 {
            self.bytes = self.bytes.split_off(self.taken);
            self.taken = 0;
        }
    }

    /// Stores bytes, unless they are known or exceed the limits. Returns whether it has.
    fn insert(&mut self, offset: u64, bytes: &[u8]) -> bool {
        let end = offset + bytes.len() as u64;
        if bytes.is_empty() || end <= self.complete || end - self.complete > SPAN_BYTES_MAX {
            return false;
        }
        if offset > self.complete {
            let has_room = self.ahead.len() < SEGMENTS_MAX
                && self.ahead_bytes + bytes.len() <= SPAN_BYTES_MAX as usize;
            if !has_room || self.ahead.contains_key(&offset) {
                return false;
            }
            self.ahead_bytes += bytes.len();
            self.ahead.insert(offset, bytes.to_vec());
            return true;
        }

        self.bytes.drain(..std::mem::take(&mut self.taken));
        self.append(offset, bytes);
        while let Some(first) = self.ahead.first_entry()
            && *first.key() <= self.complete
        {
            let (offset, bytes) = first.remove_entry();
            self.ahead_bytes -= bytes.len();
            self.append(offset, &bytes);
        }
        true
    }

    /// Appends those of `bytes` that are new. They must start at or before `complete`.
    fn append(&mut self, offset: u64, bytes: &[u8]) {
        let new = bytes.get((self.complete - offset) as usize..).unwrap_or_default();
        self.bytes.extend_from_slice(new);
        self.complete += new.len() as u64;
    }

    /// Returns the header and the size of the next message, if they have arrived.
    pub(crate) fn next_head(&self) -> Option<(Head, usize)> {
        let mut from = Reader(&self.bytes[self.taken..]);
        let size_bytes = from.u32().ok()? as usize;
        let head =
            Head { kind: from.u8().ok()?, flags: from.u8().ok()?, group: from.group().ok()? };
        Some((head, size_bytes))
    }
}

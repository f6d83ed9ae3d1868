//! The two frames of a stream: see the table in [`wire`](crate::wire).

use crate::bytes::Reader;
use crate::fields::{Writer, flag};
use crate::protocol::{GroupId, Malformed};
use crate::wire::frame::{Frame, kind};
use std::ops::Range;
use std::time::Duration;

/// Flag: the receiver has dropped its part of the stream.
const ABANDONED: u8 = 1;

/// Consecutive bytes of a stream. Without bytes, it is a probe, which only requests an acknowledgement.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Segment<'a> {
    /// The number of the packet with which the stream started. A higher one replaces the stream.
    pub stream: u64,
    pub offset: u64,
    pub bytes: &'a [u8],
    /// The least time between packets that carry only an acknowledgement. The frame's flags hold it, in milliseconds.
    pub ack_interval: Duration,
}

/// What a receiver has of a stream.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Ack {
    pub stream: u64,
    /// The highest number of a packet with a segment.
    pub packet: u64,
    /// When that packet arrived, counted from the first one of the stream. It wraps.
    pub arrival_us: u32,
    /// All bytes before this offset have arrived.
    pub complete: u64,
    /// The first ranges that have arrived after a gap, ascending. At most [`Ack::RANGES_MAX`].
    pub ranges: Vec<Range<u64>>,
    pub is_abandoned: bool,
}

impl<'a> Segment<'a> {
    /// The size of the fields before the bytes.
    pub(crate) const HEADER_BYTES: usize = 16;

    pub(crate) fn encode(&self, bytes: &mut Vec<u8>) -> (u8, u8) {
        Writer(bytes).u64(self.stream).u64(self.offset).bytes(self.bytes);
        (kind::SEGMENT, self.ack_interval.as_millis().try_into().unwrap_or(u8::MAX))
    }

    pub(crate) fn decode(frame: Frame<'a>) -> Result<Segment<'a>, Malformed> {
        if frame.head.group != GroupId(0) {
            return Err(Malformed);
        }
        let mut from = Reader(frame.content);
        let segment = Segment {
            stream: from.u64()?,
            offset: from.u64()?,
            bytes: from.rest(),
            ack_interval: Duration::from_millis(frame.head.flags.into()),
        };
        segment.offset.checked_add(segment.bytes.len() as u64).ok_or(Malformed)?;
        Ok(segment)
    }
}

impl Ack {
    /// With this many ranges, the frame still fits the smallest datagram.
    pub(crate) const RANGES_MAX: usize = 32;

    pub(crate) fn encode(&self, bytes: &mut Vec<u8>) -> (u8, u8) {
        Writer(bytes).u64(self.stream).u64(self.packet).u32(self.arrival_us).u64(self.complete);
        for range in &self.ranges {
            let distance = |offset: u64| (offset - self.complete) as u32;
            Writer(bytes).u32(distance(range.start)).u32(distance(range.end));
        }
        (kind::ACK, flag(self.is_abandoned, ABANDONED))
    }

    pub(crate) fn decode(frame: Frame<'_>) -> Result<Ack, Malformed> {
        if frame.head.flags & !ABANDONED != 0 || frame.head.group != GroupId(0) {
            return Err(Malformed);
        }
        let mut from = Reader(frame.content);
        let mut ack = Ack {
            stream: from.u64()?,
            packet: from.u64()?,
            arrival_us: from.u32()?,
            complete: from.u64()?,
            ranges: Vec::new(),
            is_abandoned: frame.head.flags == ABANDONED,
        };

        let mut previous_end = ack.complete;
        while !from.0.is_empty() {
            let start = ack.complete.checked_add(from.u32()?.into()).ok_or(Malformed)?;
            let end = ack.complete.checked_add(from.u32()?.into()).ok_or(Malformed)?;
            if start <= previous_end || end <= start || ack.ranges.len() == Ack::RANGES_MAX {
                return Err(Malformed);
            }
            ack.ranges.push(start..end);
            previous_end = end;
        }
        Ok(ack)
    }

    /// Whether these bytes have arrived.
    pub(crate) fn covers(&self, bytes: &Range<u64>) -> bool {
        let contains = |range: &Range<u64>| range.start <= bytes.start && bytes.end <= range.end;
        bytes.end <= self.complete || self.ranges.iter().any(contains)
    }

    /// Returns the offset from which the acknowledgement says nothing, because it has no room for more ranges.
    pub(crate) fn known_end(&self) -> u64 {
        match self.ranges.last() {
            Some(last) if self.ranges.len() == Ack::RANGES_MAX => last.end,
            _ => u64::MAX,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The golden files have zeros in these two fields.
    #[test]
    fn interval_and_arrival_keep_their_encoding() {
        let ack_interval = Duration::from_millis(37);
        let segment = Segment { stream: 0, offset: 0, bytes: &[], ack_interval };
        assert_eq!(segment.encode(&mut Vec::new()), (22, 37));

        let ack = Ack {
            stream: 0,
            packet: 0,
            arrival_us: 0x0403_0201,
            complete: 0,
            ranges: Vec::new(),
            is_abandoned: false,
        };
        let mut bytes = Vec::new();
        ack.encode(&mut bytes);
        assert_eq!(bytes[16..20], [1, 2, 3, 4]);
    }
}

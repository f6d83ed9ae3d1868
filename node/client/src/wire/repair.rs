//! Repairs large messages between us and a release before 0.5, which has no stream: the receiver reports the
//! missing parts, and the sender sends only these again. Without this, a message of 52 datagrams would be
//! sent again completely, after a timeout.

use super::FRAGMENT_BYTES_MIN;
use super::frame::{Head, kind};
use crate::bytes::Reader;
use crate::fields::Writer;
use crate::protocol::{GroupId, Malformed};
use std::collections::VecDeque;
use std::ops::Range;

/// The parts of a message that did not arrive.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Missing {
    pub(super) group: GroupId,
    pub(super) number: u64,
    /// Ranges of the message, in bytes. At most [`PARTS_MAX`](Self::PARTS_MAX).
    pub(super) parts: Vec<Range<usize>>,
}

/// A message that was sent in fragments.
#[derive(Clone)]
pub(super) struct Large {
    pub number: u64,
    pub head: Head,
    pub content: Vec<u8>,
}

/// The large messages sent last, up to a total size.
#[derive(Clone, Default)]
pub(super) struct Sent {
    messages: VecDeque<Large>,
    size_bytes: usize,
}

impl Missing {
    /// The largest number of parts in a report, so that it fits the smallest datagram. Further
    /// parts follow in the next report.
    pub(super) const PARTS_MAX: usize = 32;

    /// Appends the report to `bytes`, as the content of a frame. Returns the frame's kind and
    /// flags.
    pub(super) fn encode(&self, bytes: &mut Vec<u8>) -> (u8, u8) {
        Writer(bytes).u64(self.number);
        for part in &self.parts {
            Writer(bytes).u32(part.start as u32).u32(part.end as u32);
        }
        (kind::MISSING, 0)
    }

    /// Decodes a report. Fails if the parts do not ascend, or are too many.
    pub(super) fn decode(group: GroupId, content: &[u8]) -> Result<Missing, Malformed> {
        let mut from = Reader(content);
        let (number, mut parts) = (from.u64()?, Vec::new());
        while !from.0.is_empty() {
            parts.push(from.u32()? as usize..from.u32()? as usize);
        }
        let ascending = parts.iter().flat_map(|part| [part.start, part.end]).is_sorted();
        if !ascending || parts.len() > Missing::PARTS_MAX {
            return Err(Malformed);
        }
        Ok(Missing { group, number, parts })
    }

    /// Returns the size of all parts, as they would be sent.
    pub fn size_bytes(&self) -> usize {
        self.parts.iter().map(|part| part.len().max(FRAGMENT_BYTES_MIN)).sum()
    }

    /// Whether the repair would send the byte at this offset again.
    pub(super) fn covers(&self, offset: usize) -> bool {
        let sent = |part: &Range<usize>| part.start..part.end.max(part.start + FRAGMENT_BYTES_MIN);
        self.parts.iter().any(|part| sent(part).contains(&offset))
    }
}

impl Sent {
    /// The limit for the size of all kept messages: twice the window of a leader or a client. Older
    /// messages would have been sent again anyway.
    const SIZE_BYTES_MAX: usize = 2 << 20;
    /// The limit for their number, which bounds the time of a search.
    const COUNT_MAX: usize = 256;

    pub fn size_bytes(&self) -> usize {
        self.size_bytes
    }

    /// Keeps `message`, and drops the oldest ones above the limit. Returns a buffer to be reused.
    pub fn keep(&mut self, message: Large) -> Vec<u8> {
        let mut spare = self.take(message.number).map_or_else(Vec::new, |same| same.content);
        self.size_bytes += message.content.len();
        self.messages.push_back(message);
        while self.size_bytes > Sent::SIZE_BYTES_MAX || self.messages.len() > Sent::COUNT_MAX {
            let oldest = self.messages.pop_front().expect("the total is the sum of their sizes");
            self.size_bytes -= oldest.content.len();
            spare = oldest.content;
        }
        spare
    }

    /// Removes and returns a message, if it is still kept.
    pub fn take(&mut self, number: u64) -> Option<Large> {
        let at = self.messages.iter().rposition(|message| message.number == number)?;
        let message = self.messages.remove(at)?;
        self.size_bytes -= message.content.len();
        Some(message)
    }
}

//! Encodes the fields of messages and of log records. [`Reader`] decodes them.

#![allow(missing_docs, reason = "each method is named after its type")]

use crate::bytes::Reader;
use crate::protocol::{Ballot, Entries, Index, Leading, Malformed, NodeId, Report, Round};

/// Encodes a message or a log record. Each call appends one field, so an encoder reads like the row
/// of its format table.
pub struct Writer<'a>(pub &'a mut Vec<u8>);

impl Writer<'_> {
    pub fn bytes(self, bytes: &[u8]) -> Self {
        self.0.extend_from_slice(bytes);
        self
    }

    pub fn u8(self, number: u8) -> Self {
        self.bytes(&[number])
    }

    pub fn u16(self, number: u16) -> Self {
        self.bytes(&number.to_le_bytes())
    }

    pub fn u32(self, number: u32) -> Self {
        self.bytes(&number.to_le_bytes())
    }

    pub fn u64(self, number: u64) -> Self {
        self.bytes(&number.to_le_bytes())
    }

    pub fn node(self, node: NodeId) -> Self {
        self.u16(node.0)
    }

    pub fn index(self, index: &Index) -> Self {
        self.u64(index.0)
    }

    pub fn ballot(self, ballot: &Ballot) -> Self {
        self.u64(ballot.round).node(ballot.node).u8(ballot.priority)
    }

    pub fn round(self, round: &Round) -> Self {
        self.u64(round.boot).u64(round.number)
    }

    pub fn report(self, report: &Report) -> Self {
        let Report { promised, accepted_ballot, accepted, decided, first } = report;
        self.ballot(promised).ballot(accepted_ballot).index(accepted).index(decided).index(first)
    }

    pub fn leading(self, leading: &Leading) -> Self {
        self.ballot(&leading.ballot).index(&leading.accepted).index(&leading.decided)
    }

    /// Appends the number of entries, then the entries. [`entries`] reads both.
    pub fn entries(self, entries: &Entries) -> Self {
        let count = u32::try_from(entries.len()).expect("a batch has fewer than 2^32 entries");
        let to = self.u32(count);
        entries.encode(to.0);
        to
    }
}

/// Reads what [`Writer::entries`] wrote. Entries are always the last field.
pub fn entries(from: &mut Reader<'_>) -> Result<Entries, Malformed> {
    Entries::decode(from.u32()?, from.rest())
}

/// Returns `flag` if `is_set` is true, otherwise zero.
pub fn flag(is_set: bool, flag: u8) -> u8 {
    if is_set { flag } else { 0 }
}

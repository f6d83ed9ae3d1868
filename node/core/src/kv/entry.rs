//! What a client can send in place of a write.

use super::Command;
use super::mvcc::{self, BARRIER, TimerQuery, Upgrade};
use crate::protocol::Malformed;

/// The decoded bytes of a write request. No bytes have two meanings.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Entry<'a> {
    /// A command that every store knows.
    Level1(Command<'a>),
    /// A command of level 2.
    Level2(mvcc::Command<'a>),
    /// The change from level 1 to level 2.
    Upgrade(Upgrade),
    /// A linearizable read of nothing. It never enters the log.
    Barrier,
    /// A question to one node. It never enters the log.
    Timer(TimerQuery),
}

impl<'a> Entry<'a> {
    /// Decodes the bytes of a write request or of a log entry.
    pub fn decode(bytes: &'a [u8]) -> Result<Entry<'a>, Malformed> {
        if bytes == BARRIER {
            return Ok(Entry::Barrier);
        }
        (TimerQuery::decode(bytes).map(Entry::Timer))
            .or_else(|_| Command::decode(bytes).map(Entry::Level1))
            .or_else(|_| Upgrade::decode(bytes).map(Entry::Upgrade))
            .or_else(|_| mvcc::Command::decode(bytes).map(Entry::Level2))
    }

    /// Whether it may add keys or a lease.
    pub fn needs_space(&self) -> bool {
        use super::Operation::{Cas, Put};
        match self {
            Entry::Level1(it) => matches!(it.operation, Put { .. } | Cas { .. }),
            Entry::Level2(it) => it.operation.needs_space(),
            Entry::Upgrade(_) | Entry::Barrier | Entry::Timer(_) => false,
        }
    }
}

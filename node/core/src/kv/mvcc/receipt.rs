//! The result of a command of level 2. It has a fixed size, so a session can remember all of it.

use super::Revision;
use crate::bytes::Reader;
use crate::command::Reply;
use crate::protocol::{Index, Malformed};

/// What a command has done. It travels as the value of a [`Reply::Found`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Receipt {
    /// Whether the compares of a transaction held; true for other commands. After a refusal, no key and no
    /// lease has changed.
    pub result: Result<bool, Refusal>,
    /// The number of entries that a replica must have applied to have the effect.
    pub applied: Index,
    /// The revision before the command.
    pub before: Revision,
    /// The revision after the command.
    pub after: Revision,
    /// The keys that were deleted or loaded; for a renewal, the seconds of the lease.
    pub count: u64,
}

/// Why a command or a read did not run.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Refusal {
    /// The revision is below the floor or, for a read, not in this replica's history.
    Compacted = 2,
    /// The revision is above the current one.
    Future = 3,
    /// The lease does not exist or, for an expiry, was renewed since.
    NoLease = 4,
    /// A put keeps the value or the lease of a key that does not exist.
    NoKey = 5,
    LeaseExists = 6,
    /// Newer parts have displaced one of this command. Send all of them again.
    PartsGone = 7,
    /// A restore has found a key.
    NotEmpty = 8,
    /// Joined parts are not a command, or a loaded pair has an impossible stamp.
    Malformed = 9,
    /// The registry is not the one that the command names. Check the command again.
    Outdated = 10,
}

impl Receipt {
    /// The size of an encoded receipt: the code, 1, and the four numbers.
    pub const BYTES: usize = 1 + 4 * 8;

    /// The reply to a barrier, from a leader that has applied this many entries. `revision`: that of its
    /// store, or zero at level 1.
    pub fn of_barrier(applied: Index, revision: Revision) -> Receipt {
        Receipt { result: Ok(true), applied, before: revision, after: revision, count: 0 }
    }

    pub fn encode(&self) -> Reply {
        let mut bytes =
            [self.result.map_or_else(|refusal| refusal as u8, u8::from); Receipt::BYTES];
        let numbers = [self.applied.0, self.before as u64, self.after as u64, self.count];
        bytes[1..].copy_from_slice(numbers.map(u64::to_le_bytes).as_flattened());
        Reply::Found(bytes.into())
    }

    /// Decodes the value of the reply that `encode` returns.
    pub fn decode(bytes: &[u8]) -> Result<Receipt, Malformed> {
        use Refusal::{Compacted, Future, LeaseExists, NoKey, NoLease, NotEmpty, PartsGone};
        let refusals = [
            Compacted,
            Future,
            NoLease,
            NoKey,
            LeaseExists,
            PartsGone,
            NotEmpty,
            Refusal::Malformed,
            Refusal::Outdated,
        ];
        let mut from = Reader(bytes);
        let result = match from.u8()? {
            code @ (0 | 1) => Ok(code == 1),
            code => Err(refusals.into_iter().find(|it| *it as u8 == code).ok_or(Malformed)?),
        };
        let (applied, before, after, count) =
            (from.index()?, from.i64()?, from.i64()?, from.u64()?);
        from.end().map(|()| Receipt { result, applied, before, after, count })
    }
}

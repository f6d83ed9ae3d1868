//! What a backup of level 2 has beside keys and values.

use super::pairs;
use crate::kv::mvcc::{LeaseId, Revision, Stamp};
use crate::protocol::Malformed;

/// What a backup of format 2 has besides its pairs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Head {
    /// The revision of the pairs.
    pub revision: Revision,
    /// The leases to grant, with their seconds.
    pub leases: Vec<(LeaseId, u64)>,
    /// The items of the registry for users and roles, as a block of [`pairs`]. With any, the format is 3.
    pub users: Vec<u8>,
}

/// Returns the keys, stamps and values in a block of format 2.
pub fn stamped(block: &[u8]) -> impl Iterator<Item = Result<(&[u8], Stamp, &[u8]), Malformed>> {
    pairs(block).map(|pair| {
        let (key, stored) = pair?;
        let (stamp, value) = stored.split_first_chunk().ok_or(Malformed)?;
        Ok((key, Stamp::decode(stamp), value))
    })
}

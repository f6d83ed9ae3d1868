//! Pieces of operations that are too large for one message, until they are joined.
//!
//! A message of 1.5 MiB would be 1,400 datagrams in one burst, more than a socket's buffer holds.

use alloc::sync::Arc;
use alloc::vec::Vec;

use imbl::OrdMap;

use super::Refusal;
use crate::bytes::{Reader, put_bytes, put_count};
use crate::digest::{Digest, Fingerprint};
use crate::protocol::{Index, Malformed};

/// The largest part, and the largest operation that is sent without parts.
pub const PART_BYTES_MAX: usize = 60 << 10;
/// The largest operation. A request of 1.5 MiB with many tiny steps grows when it is encoded for the log.
pub const JOINED_BYTES_MAX: usize = 8 << 20;
/// The oldest parts are dropped beyond this size. Usually their client has died.
const KEPT_BYTES_MAX: u64 = 32 << 20;
/// The size of a part in an image, besides its content.
const HEAD_BYTES: u64 = 8 + 4;

/// Invariant: `digest` and `size_bytes` are those of `by_index`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Parts {
    pub digest: Digest,
    size_bytes: u64,
    by_index: OrdMap<Index, Arc<[u8]>>,
}

impl Parts {
    pub(super) fn add(&mut self, index: Index, part: &[u8]) {
        self.digest.add(fingerprint(index, part));
        self.size_bytes += HEAD_BYTES + part.len() as u64;
        self.by_index.insert(index, part.into());
        while self.size_bytes > KEPT_BYTES_MAX {
            self.remove(self.by_index.get_min().expect("the size is not zero").0);
        }
    }

    /// Removes these parts, and returns their bytes.
    pub(super) fn join(&mut self, indexes: &[Index]) -> Result<Vec<u8>, Refusal> {
        let parts: Vec<_> = indexes.iter().map(|index| self.remove(*index)).collect();
        let joined =
            parts.into_iter().collect::<Option<Vec<_>>>().ok_or(Refusal::PartsGone)?.concat();
        if joined.len() <= JOINED_BYTES_MAX { Ok(joined) } else { Err(Refusal::Malformed) }
    }

    /// Appends the count, and each index and part.
    pub(super) fn encode(&self, image: &mut Vec<u8>) {
        put_count(image, self.by_index.len());
        for (index, part) in &self.by_index {
            image.extend_from_slice(&index.0.to_le_bytes());
            put_bytes(image, part);
        }
    }

    pub(super) fn image_bytes(&self) -> u64 {
        4 + self.size_bytes
    }

    /// Decodes what `encode` wrote after `applied` entries.
    pub(super) fn decode(from: &mut Reader<'_>, applied: Index) -> Result<Parts, Malformed> {
        let (mut parts, mut last) = (Parts::default(), None);
        for _ in 0..from.u32()? {
            let (index, part) = (from.index()?, from.bytes()?);
            if last.replace(index) >= Some(index) || index >= applied {
                return Err(Malformed);
            }
            parts.add(index, part);
        }
        Ok(parts)
    }

    fn remove(&mut self, index: Index) -> Option<Arc<[u8]>> {
        let part = self.by_index.remove(&index)?;
        self.digest.remove(fingerprint(index, &part));
        self.size_bytes -= HEAD_BYTES + part.len() as u64;
        Some(part)
    }
}

fn fingerprint(index: Index, part: &[u8]) -> Fingerprint {
    Fingerprint::named("part").number(index.0).bytes(part)
}

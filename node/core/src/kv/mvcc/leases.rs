//! The table of leases. It has no clock: see `timers.rs`.

use alloc::vec::Vec;

use imbl::{OrdMap, OrdSet};

use super::super::key::Key;
use crate::bytes::{Reader, put_count};
use crate::digest::{Digest, Fingerprint};
use crate::protocol::{Index, Malformed};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct LeaseId(pub i64);

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Lease {
    pub ttl_s: u64,
    /// The index of the entry that granted the lease, or renewed it last.
    pub renewed_at: Index,
    keys: OrdSet<Key>,
}

/// Invariant: `by_renewal` is the inverse of each lease's `renewed_at`; `digest` covers the leases without
/// their keys, which are those of the map whose stamp names the lease.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Leases {
    pub digest: Digest,
    live: OrdMap<LeaseId, Lease>,
    by_renewal: OrdMap<Index, LeaseId>,
}

impl LeaseId {
    /// The lease of a key that has none.
    pub const NONE: LeaseId = LeaseId(0);
}

impl Lease {
    /// The keys that end with the lease, in order.
    pub fn keys(&self) -> impl DoubleEndedIterator<Item = &[u8]> {
        self.keys.iter().map(|key| &key[..])
    }

    fn fingerprint(&self, id: LeaseId) -> Fingerprint {
        let head = Fingerprint::named("lease").number(id.0 as u64);
        head.number(self.ttl_s).number(self.renewed_at.0)
    }
}

impl Leases {
    pub(super) fn get(&self, id: LeaseId) -> Option<&Lease> {
        self.live.get(&id)
    }

    /// Whether a key may name this lease.
    pub(crate) fn admits(&self, id: LeaseId) -> bool {
        id == LeaseId::NONE || self.live.contains_key(&id)
    }

    pub(super) fn count(&self) -> usize {
        self.live.len()
    }

    /// Returns the leases that were granted or renewed from `index` on, in that order.
    pub(crate) fn renewed_from(&self, index: Index) -> impl Iterator<Item = (LeaseId, &Lease)> {
        self.by_renewal.range(index..).map(|(_, id)| (*id, &self.live[id]))
    }

    /// Adds a lease. Returns false if it exists.
    pub(super) fn grant(&mut self, id: LeaseId, ttl_s: u64, index: Index) -> bool {
        let is_new = !self.admits(id) && !self.by_renewal.contains_key(&index);
        if is_new {
            self.insert(id, Lease { ttl_s, renewed_at: index, keys: OrdSet::new() });
        }
        is_new
    }

    /// Returns the seconds of the lease; none if it does not exist.
    pub(super) fn renew(&mut self, id: LeaseId, index: Index) -> Option<u64> {
        let Lease { ttl_s, keys, .. } = self.remove(id)?;
        self.insert(id, Lease { ttl_s, renewed_at: index, keys });
        Some(ttl_s)
    }

    pub(super) fn remove(&mut self, id: LeaseId) -> Option<Lease> {
        let lease = self.live.remove(&id)?;
        self.by_renewal.remove(&lease.renewed_at);
        self.digest.remove(lease.fingerprint(id));
        Some(lease)
    }

    /// Moves `key` from one lease to another. Ignores a lease that does not exist.
    pub(crate) fn reattach(&mut self, key: &Key, from: LeaseId, to: LeaseId) {
        if from == to {
            return;
        }
        if let Some(lease) = self.live.get_mut(&from) {
            lease.keys.remove(key);
        }
        if let Some(lease) = self.live.get_mut(&to) {
            lease.keys.insert(key.clone());
        }
    }

    /// Appends the count, and each id, seconds and index, by ascending id.
    pub(super) fn encode(&self, image: &mut Vec<u8>) {
        put_count(image, self.live.len());
        for (id, Lease { ttl_s, renewed_at, .. }) in &self.live {
            image.extend_from_slice(
                [id.0 as u64, *ttl_s, renewed_at.0].map(u64::to_le_bytes).as_flattened(),
            );
        }
    }

    pub(super) fn image_bytes(&self) -> u64 {
        4 + 3 * 8 * self.live.len() as u64
    }

    /// Decodes what `encode` wrote after `applied` entries. The leases have no keys yet.
    pub(super) fn decode(from: &mut Reader<'_>, applied: Index) -> Result<Leases, Malformed> {
        let (mut leases, mut last) = (Leases::default(), None);
        for _ in 0..from.u32()? {
            let (id, ttl_s, index) = (LeaseId(from.i64()?), from.u64()?, from.index()?);
            if last.replace(id) >= Some(id) || index >= applied || !leases.grant(id, ttl_s, index) {
                return Err(Malformed);
            }
        }
        Ok(leases)
    }

    fn insert(&mut self, id: LeaseId, lease: Lease) {
        self.digest.add(lease.fingerprint(id));
        self.by_renewal.insert(lease.renewed_at, id);
        self.live.insert(id, lease);
    }
}

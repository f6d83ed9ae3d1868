//! The pages in which a client reads a store at level 2. A value may be larger than a message, so a page
//! can end within a pair.
//!
//! The client sets [`OF_LEVEL_2`] in the index of each [page request](crate::wire::RequestBody::Page).
//! After the first one, `from` is a number of bytes to skip, 4, and the lowest key. In place of pairs, a
//! page has the revision, 8, and the next bytes of the [stamped](super::stamped) pairs; none at the end.
//!
//! With [`OF_LEASES`] instead, `from` is a number of leases to skip, 8, and a page has the id and the seconds of
//! the next ones, 8 each. Release 7925483 replies that it has no such copy. With both flags, `from` is a number of
//! bytes to skip, 8, and a page has the next bytes of the [users](all_users).

use super::{BLOCK_BYTES, pairs, put_stamped, successor};
use crate::bytes::put_bytes;
use crate::kv::mvcc::{LeaseId, Revision, Span, USERS, View};
use crate::protocol::{Index, Malformed};

/// The flag in the index of a request.
pub const OF_LEVEL_2: u64 = 1 << 63;
/// The flag for the leases of a copy.
pub const OF_LEASES: u64 = 1 << 62;

/// The size of a lease in a page.
pub const LEASE_BYTES: usize = 16;

/// Joins the pages of one copy.
#[derive(Default)]
pub struct Joiner {
    /// The lowest key that is not complete, and the bytes of its pair that have arrived.
    key: Vec<u8>,
    started: Vec<u8>,
}

/// Appends the revision and the bytes that `from` requests to `page`.
pub fn put(view: &View<'_>, from: &[u8], page: &mut Vec<u8>) {
    let (skipped, key) = from.split_first_chunk().unwrap_or((&[0; 4], &[]));
    let (mut skipped, mut encoded) = (u32::from_le_bytes(*skipped) as usize, Vec::new());
    page.extend_from_slice(&view.revision().to_le_bytes());
    let end = page.len() + BLOCK_BYTES;
    for pair in view.pairs(Span { key, end: &[0] }) {
        encoded.clear();
        put_stamped(&mut encoded, pair.key(), pair.stamp(), pair.value());
        let rest = encoded.get(std::mem::take(&mut skipped)..).unwrap_or_default();
        page.extend_from_slice(&rest[..rest.len().min(end - page.len())]);
        if page.len() == end {
            break;
        }
    }
}

/// All leases, with their seconds.
pub fn all_leases<'a>(view: &View<'a>) -> impl Iterator<Item = (LeaseId, u64)> + use<'a> {
    view.leases_from(Index::ZERO).map(|(id, lease)| (id, lease.ttl_s))
}

/// Appends the leases that `from` requests to `page`.
pub fn put_leases(view: &View<'_>, from: &[u8], page: &mut Vec<u8>) {
    let skipped = from.first_chunk().map_or(0, |count| u64::from_le_bytes(*count));
    for (LeaseId(id), ttl_s) in
        all_leases(view).skip(skipped as usize).take(BLOCK_BYTES / LEASE_BYTES)
    {
        page.extend([id.to_le_bytes(), ttl_s.to_le_bytes()].as_flattened());
    }
}

/// The items of the registry for users and roles, as a block of pairs.
pub fn all_users(view: &View<'_>) -> Vec<u8> {
    let mut block = Vec::new();
    let fields = view.registry().starting_with(USERS).flat_map(<[_; 2]>::from);
    fields.for_each(|field| put_bytes(&mut block, field));
    block
}

/// Appends the bytes of the users that `from` requests to `page`.
pub fn put_users(view: &View<'_>, from: &[u8], page: &mut Vec<u8>) {
    let skipped = from.first_chunk().map_or(0, |count| u64::from_le_bytes(*count));
    page.extend(all_users(view).into_iter().skip(skipped as usize).take(BLOCK_BYTES));
}

/// Reads what [`put_leases`] has appended.
pub fn leases(page: &[u8]) -> impl Iterator<Item = (LeaseId, u64)> {
    let pairs = page.as_chunks::<8>().0.as_chunks().0.iter();
    pairs.map(|[id, ttl_s]| (LeaseId(i64::from_le_bytes(*id)), u64::from_le_bytes(*ttl_s)))
}

/// Splits what [`put`] has appended into the revision and the bytes of pairs.
pub fn split(page: &[u8]) -> Result<(Revision, &[u8]), Malformed> {
    let (revision, piece) = page.split_first_chunk().ok_or(Malformed)?;
    Ok((Revision::from_le_bytes(*revision), piece))
}

impl Joiner {
    /// Takes the bytes of pairs in the next page. Returns the pairs that are complete now, as a block.
    pub fn add(&mut self, piece: &[u8]) -> Vec<u8> {
        let (mut block, mut complete_bytes) = (std::mem::take(&mut self.started), 0);
        block.extend_from_slice(piece);
        let count = |(key, value): &(&[u8], &[u8])| complete_bytes += 8 + key.len() + value.len();
        let Some((last, _)) = pairs(&block).flatten().inspect(count).last() else {
            self.started = block;
            return Vec::new();
        };
        self.key = successor(last);
        self.started = block.split_off(complete_bytes);
        block
    }

    /// Returns `from` for the request of the next page.
    pub fn from(&self) -> Vec<u8> {
        [&(self.started.len() as u32).to_le_bytes(), &self.key[..]].concat()
    }
}

#[cfg(test)]
mod tests {
    use super::super::stamped;
    use super::*;
    use crate::kv::mvcc::Upgrade;
    use crate::kv::{Command, Operation, Store};
    use crate::protocol::{Index, StateMachine};
    use crate::random::Random;
    use crate::wire::SessionId;
    use std::collections::BTreeMap;

    #[test]
    fn joined_pages_have_all_pairs_wherever_they_end() {
        let mut random = Random::seeded();
        // With these sizes, a page ends at each byte around the border between two pairs.
        for first_bytes in (BLOCK_BYTES - 90..BLOCK_BYTES).chain([0, 5 * BLOCK_BYTES]) {
            let mut written = BTreeMap::from([(Vec::new(), vec![7; first_bytes])]);
            written.extend((1..9).map(|key| (vec![key], random.bytes(20))));
            let (mut store, mut entry) = (Store::default(), Vec::new());
            Command::OPEN.encode(&mut entry);
            store.apply(Index(0), &entry);
            store.apply(Index(1), &Upgrade { history_bytes: 0 }.encode());
            for (number, (key, value)) in (1..).zip(&written) {
                let (session, operation) = (SessionId(1), Operation::Put { key, value });
                entry.clear();
                Command { session, number, acknowledged: 0, operation }.encode(&mut entry);
                store.apply(Index(1 + number), &entry);
            }
            let (mut joiner, mut from, mut all) = (Joiner::default(), Vec::new(), Vec::new());
            loop {
                let mut page = Vec::new();
                put(&store.view().expect("it was upgraded"), &from, &mut page);
                let (revision, piece) = split(&page).expect("it has a revision");
                assert!(revision == 10 && piece.len() <= BLOCK_BYTES);
                if piece.is_empty() {
                    break;
                }
                all.extend(joiner.add(piece));
                from = joiner.from();
            }
            let read = stamped(&all).flatten().map(|(key, _, value)| (key, value));
            assert!(read.eq(written.iter().map(|(key, value)| (&key[..], &value[..]))));
        }
    }
}

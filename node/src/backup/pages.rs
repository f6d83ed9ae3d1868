//! The pages in which a client reads a store at level 2. A value may be larger than a message, so a page
//! can end within a pair.
//!
//! The client sets [`OF_LEVEL_2`] in the index of each [page request](crate::wire::RequestBody::Page).
//! After the first one, `from` is a number of bytes to skip, 4, and the lowest key. In place of pairs, a
//! page has the revision, 8, and the next bytes of the [stamped](super::stamped) pairs; none at the end.
//!
//! With [`OF_LEASES`] instead, `from` is a number of leases to skip, 8, and a page has the id and the seconds of
//! the next ones, 8 each. With both flags, `from` is a number of
//! bytes to skip, 8, and a page has the next bytes of the users.
//!
//! With [`NUMBERED`], at any level, `from` is the number of a page of pairs, 8; the first has the number zero. So a
//! client can request a page before it has the one before.

use super::{BLOCK_BYTES, pairs, put_stamped, successor};
use crate::bytes::put_bytes;
use crate::kv::Store;
use crate::kv::mvcc::{LeaseId, Revision, Span, Stamp, USERS, View};
use crate::protocol::{Index, Malformed};

/// The flag in the index of a request.
pub const OF_LEVEL_2: u64 = 1 << 63;
/// The flag for the leases of a copy.
pub const OF_LEASES: u64 = 1 << 62;
/// The flag for a page that is requested by its number.
pub const NUMBERED: u64 = 1 << 61;
/// How many pages a request may be ahead of all earlier ones. It bounds the work for one request.
pub const AHEAD_MAX: u64 = 96;

/// The size of the index and the number of keys, with which each page starts. At level 1, it counts towards
/// [`BLOCK_BYTES`].
pub const HEAD_BYTES: usize = 16;
/// The size of a lease in a page.
pub const LEASE_BYTES: usize = 16;

/// Joins the pages of one copy.
#[derive(Default)]
pub struct Joiner {
    /// The lowest key that is not complete, and the bytes of its pair that have arrived.
    key: Vec<u8>,
    started: Vec<u8>,
}

/// Where the pages of one copy start, as far as they were requested: the `from` of each, by its number.
#[derive(Clone, Default)]
pub struct Starts {
    plain: Vec<Vec<u8>>,
    stamped: Vec<Vec<u8>>,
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
pub(crate) fn all_leases<'a>(view: &View<'a>) -> impl Iterator<Item = (LeaseId, u64)> + use<'a> {
    view.leases_from(Index::ZERO).map(|(id, lease)| (id, lease.ttl_s))
}

/// Appends the leases that `from` requests to `page`.
pub(crate) fn put_leases(view: &View<'_>, from: &[u8], page: &mut Vec<u8>) {
    let skipped = from.first_chunk().map_or(0, |count| u64::from_le_bytes(*count));
    for (LeaseId(id), ttl_s) in
        all_leases(view).skip(skipped as usize).take(BLOCK_BYTES / LEASE_BYTES)
    {
        page.extend([id.to_le_bytes(), ttl_s.to_le_bytes()].as_flattened());
    }
}

/// The items of the registry for users and roles, as a block of pairs.
pub(crate) fn all_users(view: &View<'_>) -> Vec<u8> {
    let mut block = Vec::new();
    let fields = view.registry().starting_with(USERS).flat_map(<[_; 2]>::from);
    fields.for_each(|field| put_bytes(&mut block, field));
    block
}

/// Appends the bytes of the users that `from` requests to `page`.
pub(crate) fn put_users(view: &View<'_>, from: &[u8], page: &mut Vec<u8>) {
    let skipped = from.first_chunk().map_or(0, |count| u64::from_le_bytes(*count));
    page.extend(all_users(view).into_iter().skip(skipped as usize).take(BLOCK_BYTES));
}

/// Reads what `put_leases` has appended.
pub fn leases(page: &[u8]) -> impl Iterator<Item = (LeaseId, u64)> {
    let pairs = page.as_chunks::<8>().0.as_chunks().0.iter();
    pairs.map(|[id, ttl_s]| (LeaseId(i64::from_le_bytes(*id)), u64::from_le_bytes(*ttl_s)))
}

/// Splits what [`put`] has appended into the revision and the bytes of pairs.
pub fn split(page: &[u8]) -> Result<(Revision, &[u8]), Malformed> {
    let (revision, piece) = page.split_first_chunk().ok_or(Malformed)?;
    Ok((Revision::from_le_bytes(*revision), piece))
}

impl Starts {
    /// Translates the `from` of a [`NUMBERED`] request. None if it is malformed, or too far ahead.
    pub fn find(&mut self, store: &Store, has_stamps: bool, from: &[u8]) -> Option<&[u8]> {
        let number = u64::from_le_bytes(from.try_into().ok()?);
        let starts = if has_stamps { &mut self.stamped } else { &mut self.plain };
        if starts.is_empty() {
            starts.push(Vec::new());
        }

        for _ in 0..=AHEAD_MAX {
            if number < starts.len() as u64 {
                return Some(&starts[number as usize]);
            }
            let last = starts.last()?;
            let next = if has_stamps {
                after_stamped(&store.view()?, last)
            } else {
                after_plain(store, last)
            };
            match next {
                Some(next) => starts.push(next),
                // All pages behind the end are empty.
                None => return starts.last().map(Vec::as_slice),
            }
        }
        None
    }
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

/// Returns the start of the page of level 1 after that at `from`; none if that is empty.
fn after_plain(store: &Store, from: &[u8]) -> Option<Vec<u8>> {
    let mut page = Vec::new();
    store.put_page(from, BLOCK_BYTES - HEAD_BYTES, &mut page);
    pairs(&page).flatten().last().map(|(key, _)| successor(key))
}

/// As [`after_plain`], for the pages of [`put`].
fn after_stamped(view: &View<'_>, from: &[u8]) -> Option<Vec<u8>> {
    let (skipped, key) = from.split_first_chunk().unwrap_or((&[0; 4], &[]));
    let mut rest_bytes = u32::from_le_bytes(*skipped) as usize + BLOCK_BYTES;
    let mut last = None;
    for pair in view.pairs(Span { key, end: &[0] }) {
        let size_bytes = 8 + pair.key().len() + Stamp::BYTES + pair.value().len();
        if rest_bytes < size_bytes {
            return Some([&(rest_bytes as u32).to_le_bytes(), pair.key()].concat());
        }
        rest_bytes -= size_bytes;
        last = Some(pair);
    }
    last.map(|pair| [&[0; 4], &successor(pair.key())[..]].concat())
}

#[cfg(test)]
mod tests {
    use super::super::stamped;
    use super::*;
    use crate::kv::mvcc::Upgrade;
    use crate::kv::{Command, Operation};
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
            let mut starts = Starts::default();
            for number in 0_u64.. {
                let mut page = Vec::new();
                put(&store.view().expect("it was upgraded"), &from, &mut page);
                let start = starts.find(&store, true, &number.to_le_bytes()).expect("it is next");
                let mut numbered = Vec::new();
                put(&store.view().expect("it was upgraded"), start, &mut numbered);
                assert!(numbered == page);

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

//! Writes a store as a snapshot that is compacted at its revision.

use std::io::{self, Write};

use bytes::Bytes;
use node::backup::mark;
use prost::Message;
use quorate_core::kv::mvcc::{Changes, Pair, Revision, Span, Stamp, View};
use quorate_core::protocol::Index;
use ring::digest::{Context, SHA256};

use super::bolt::{Meta, Writer};
use super::{
    AUTH, AUTH_REVISION, COMPACTIONS, DELETION, ENABLED, HASH_BYTES, KEYS, KINDS, LEASES, META,
    StoredLease, position,
};
use crate::proto::KeyValue;
use crate::users::Users;

/// The most keys that are sorted at once. Each further batch reads all keys again.
const BATCH_MAX: usize = 1 << 18;

/// etcd has no empty key, so that is left out.
const ALL_KEYS: Span<'static> = Span { key: &[0], end: &[0] };

/// A store whose snapshot has been measured. A file starts with its own size and the place of its root.
pub(crate) struct Layout<'a> {
    view: View<'a>,
    meta: Meta,
}

/// Passes bytes on, and hashes them.
struct Hashing<W>(W, Context);

impl<'a> Layout<'a> {
    pub(crate) fn of(view: View<'a>) -> Layout<'a> {
        let meta = put_buckets(view, io::sink(), Meta::default()).expect("a sink takes all");
        Layout { view, meta }
    }

    /// The size of the snapshot, with its hash.
    pub(crate) fn size_bytes(&self) -> u64 {
        self.meta.size_bytes() + HASH_BYTES
    }

    pub(crate) fn write(&self, out: impl Write) -> io::Result<()> {
        let mut hashing = Hashing(out, Context::new(&SHA256));
        put_buckets(self.view, &mut hashing, self.meta)?;
        let Hashing(mut out, hash) = hashing;
        out.write_all(hash.finish().as_ref())?;
        out.flush()
    }
}

fn put_buckets(view: View<'_>, out: impl Write, meta: Meta) -> io::Result<Meta> {
    let mut file = Writer::new(out, meta)?;
    file.bucket("alarm", std::iter::empty())?;
    let users = Users(view.registry());
    let flag = (ENABLED.into(), vec![users.are_enabled().into()]);
    let revision = (AUTH_REVISION.into(), users.revision().to_be_bytes().into());
    file.bucket(AUTH, [flag, revision].into_iter())?;
    for (bucket, kind) in KINDS {
        file.bucket(bucket, users.all(kind).map(|(name, stored)| (name.into(), stored.into())))?;
    }
    file.bucket("cluster", std::iter::empty())?;
    file.bucket(KEYS, changes(view))?;
    let mut leases = Vec::from_iter(view.leases_from(Index::ZERO).map(|(id, lease)| {
        let stored = StoredLease { id: id.0, ttl_s: lease.ttl_s as i64 };
        (id.0.to_be_bytes().to_vec(), stored.encode_to_vec())
    }));
    leases.sort();
    file.bucket(LEASES, leases.into_iter())?;
    for name in ["members", "members_removed"] {
        file.bucket(name, std::iter::empty())?;
    }
    // This also sets the revision, if the last change was a deletion or a restore.
    let compactions = COMPACTIONS.map(|name| (name.into(), position(view.revision(), 0)));
    file.bucket(META, compactions.into_iter())?;
    file.finish()
}

/// The last put of each key before the newest revision, and then all changes of that revision in their order,
/// because a watch may still start there. A revision may delete a key and put it again.
fn changes(view: View<'_>) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
    let mut newest = newest_changes(view).peekable();
    let end = if newest.peek().is_none() { Revision::MAX } else { view.revision() };
    let earlier = by_revision(view, BATCH_MAX).take_while(move |pair| pair.stamp().modified < end);
    let earlier = earlier.map(|pair| (pair.stamp().modified, put(&pair)));
    let newest = newest.map(move |stored| (view.revision(), stored));

    let mut previous = None;
    earlier.chain(newest).map(move |(revision, stored)| {
        let at = match previous {
            Some((last, at)) if last == revision => at + 1,
            _ => 0,
        };
        previous = Some((revision, at));
        let mut key = position(revision, at);
        key.extend((stored.version == 0).then_some(DELETION));
        (key, stored.encode_to_vec())
    })
}

/// Empty only if pairs have the newest revision, but its changes are not known; or in a new store.
fn newest_changes(view: View<'_>) -> impl Iterator<Item = KeyValue> {
    let revision = view.revision();
    let all = view.changes(revision).into_iter().flat_map(Changes::iter);
    let mut changes = all
        .filter(|change| !change.key().is_empty())
        .map(|change| change.new.as_ref().map_or_else(|| deletion(change.key()), put))
        .peekable();
    // `etcdutl snapshot restore --bump-revision` counts from the last change. A restore ends with this one.
    let is_newest = |pair: Pair| pair.stamp().modified == revision;
    let lacks_change =
        changes.peek().is_none() && revision > 1 && !view.pairs(ALL_KEYS).any(is_newest);
    changes.chain(lacks_change.then(|| deletion(mark::KEY)))
}

fn put(pair: &Pair) -> KeyValue {
    let Stamp { created, modified, version, lease } = pair.stamp();
    KeyValue {
        key: Bytes::copy_from_slice(pair.key()),
        create_revision: created,
        mod_revision: modified,
        version,
        value: Bytes::copy_from_slice(pair.value()),
        lease: lease.0,
    }
}

fn deletion(key: &[u8]) -> KeyValue {
    KeyValue { key: Bytes::copy_from_slice(key), ..KeyValue::default() }
}

/// All pairs by their revisions, and then by their keys.
fn by_revision(view: View<'_>, batch_max: usize) -> impl Iterator<Item = Pair> {
    let mut done: Option<(Revision, usize)> = None;
    let next_batch = move || {
        let mut batch = Vec::new();
        for (at, pair) in view.pairs(ALL_KEYS).enumerate() {
            let place = (pair.stamp().modified, at);
            batch.extend((Some(place) > done).then_some((place, pair)));
            if batch.len() == 2 * batch_max {
                batch.select_nth_unstable_by_key(batch_max, |(place, _)| *place);
                batch.truncate(batch_max);
            }
        }
        batch.sort_unstable_by_key(|(place, _)| *place);
        batch.truncate(batch_max);
        done = Some(batch.last()?.0);
        Some(batch)
    };
    std::iter::from_fn(next_batch).flatten().map(|(_, pair)| pair)
}

impl<W: Write> Write for Hashing<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.1.update(bytes);
        self.0.write_all(bytes).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

#[cfg(test)]
mod tests {
    use quorate_client::wire::SessionId;
    use quorate_core::kv::mvcc::Upgrade;
    use quorate_core::kv::{Command, Operation, Store};
    use quorate_core::protocol::StateMachine;

    use super::*;

    #[test]
    fn batches_of_any_size_give_the_order_of_the_writes() {
        let (mut store, mut entry) = (Store::default(), Vec::new());
        Command::OPEN.encode(&mut entry);
        store.apply(Index(0), &entry);
        store.apply(Index(1), &Upgrade { history_bytes: 0 }.encode());
        let keys = Vec::from_iter((1..=50_u8).map(|at| [at.wrapping_mul(37)]));
        for (number, key) in (1..).zip(&keys) {
            let (session, operation) = (SessionId(1), Operation::Put { key, value: b"" });
            entry.clear();
            Command { session, number, acknowledged: 0, operation }.encode(&mut entry);
            store.apply(Index(1 + number), &entry);
        }
        for batch_max in [1, 7, 25, 50, 51] {
            let pairs = by_revision(store.view().expect("it was upgraded"), batch_max);
            assert_eq!(Vec::from_iter(pairs.map(|pair| [pair.key()[0]])), keys, "{batch_max}");
        }
    }
}

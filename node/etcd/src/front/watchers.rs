//! Finds the watches that a change concerns, and wakes their streams. All other watches count as up to date.
//!
//! Watches are indexed by the prefix that all their keys share. So a change costs one lookup for each
//! length of such prefixes, however many watches there are. No watch is looked at twice for one state.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex};

use quorate_core::kv::mvcc::{Change, Changes, Revision, Span};
use tokio::sync::Notify;

use super::{Mailbox, State, locked};
use crate::error::{Error, Result};

/// The most watches of one node.
const WATCHES_MAX: usize = 100_000;
/// The memory of a watch, besides the copies of its keys.
const WATCH_BYTES: usize = 512;

#[derive(Clone)]
pub(crate) struct Watchers(Arc<Mutex<Registry>>);

/// The watches of one stream. Dropping it removes them.
pub(crate) struct Subscription {
    watchers: Watchers,
    stream: u64,
    wake: Arc<Notify>,
    /// The prefix of each watch, by its id.
    prefixes: HashMap<i64, Arc<[u8]>>,
}

/// Invariant: each change up to the revision of `state` was compared with the watches of its time.
struct Registry {
    state: Arc<State>,
    mailbox: Mailbox,
    by_prefix: HashMap<Arc<[u8]>, Bucket>,
    /// The number of watches for each length of a prefix.
    lengths: BTreeMap<usize, usize>,
    watch_count: usize,
    size_bytes: usize,
    size_bytes_max: usize,
    streams: HashMap<u64, Inbox>,
    last_stream: u64,
}

/// The key and the end of watches, by stream and id.
type Bucket = BTreeMap<(u64, i64), [Box<[u8]>; 2]>;

struct Inbox {
    wake: Arc<Notify>,
    /// For watches by their id, the first revision that may concern them since the stream last looked.
    concerned: HashMap<i64, Revision>,
}

impl Watchers {
    pub(super) fn new(state: Arc<State>, mailbox: Mailbox, size_bytes_max: usize) -> Watchers {
        let (by_prefix, lengths, streams) = Default::default();
        Watchers(Arc::new(Mutex::new(Registry {
            state,
            mailbox,
            by_prefix,
            lengths,
            watch_count: 0,
            size_bytes: 0,
            size_bytes_max,
            streams,
            last_stream: 0,
        })))
    }

    /// Returns the numbers of watches and of their streams.
    pub(crate) fn counts(&self) -> (usize, usize) {
        let registry = locked(&self.0);
        (registry.watch_count, registry.streams.len())
    }

    pub(crate) fn subscribe(&self) -> Subscription {
        let (mut registry, wake) = (locked(&self.0), Arc::<Notify>::default());
        registry.last_stream += 1;
        let stream = registry.last_stream;
        registry.streams.insert(stream, Inbox { wake: wake.clone(), concerned: HashMap::new() });
        registry.mailbox.remind();
        Subscription { watchers: self.clone(), stream, wake, prefixes: HashMap::new() }
    }

    /// Wakes the streams whose watches are concerned by the changes up to `state`.
    pub(super) fn publish(&self, state: Arc<State>) {
        let mut registry = locked(&self.0);
        let before = std::mem::replace(&mut registry.state, state.clone());
        let Registry { by_prefix, lengths, streams, watch_count, .. } = &mut *registry;
        let Some(view) = state.store.view().filter(|_| *watch_count > 0) else { return };
        if before.registry_version() != view.registry().version() {
            // Their rights may have changed.
            streams.values().for_each(|inbox| inbox.wake.notify_one());
        }
        let first = before.revision() + 1;
        let revisions: Option<Vec<&Changes>> =
            (first..=view.revision()).map(|it| view.changes(it)).collect();
        let mut keys: Vec<&[u8]> = revisions
            .iter()
            .flatten()
            .flat_map(|changes| changes.listed())
            .map(Change::key)
            .collect();
        let large: Vec<&&Changes> =
            revisions.iter().flatten().filter(|changes| changes.has_large_deletion()).collect();
        keys.sort_unstable();
        keys.dedup();
        let buckets: Vec<&Bucket> = match revisions.is_some()
            && large.is_empty()
            && keys.len() * lengths.len() <= *watch_count
        {
            true => {
                let mut found = Vec::new();
                for length in lengths.keys() {
                    let mut prefixes: Vec<&[u8]> =
                        keys.iter().filter_map(|key| key.get(..*length)).collect();
                    prefixes.dedup();
                    found.extend(prefixes.into_iter().filter_map(|prefix| by_prefix.get(prefix)));
                }
                found
            }
            false => by_prefix.values().collect(),
        };
        for ((stream, id), [key, end]) in buckets.into_iter().flatten() {
            let next = keys.get(keys.partition_point(|changed| **changed < **key));
            let span = Span { key, end };
            // After a gap, each watch may have missed an event, and will notice that itself.
            if revisions.is_none()
                || next.is_some_and(|next| span.contains(next))
                || large.iter().any(|changes| changes.touches(span))
            {
                let inbox = streams.get_mut(stream).expect("a stream outlives its watches");
                if inbox.concerned.is_empty() {
                    inbox.wake.notify_one();
                }
                inbox.concerned.entry(*id).or_insert(first);
            }
        }
    }
}

impl Subscription {
    /// Adds a watch. It learns only of changes after the state that [`Subscription::take`] returns next.
    pub(crate) fn add(&mut self, id: i64, span: Span<'_>) -> Result<()> {
        let (mut registry, prefix) = (locked(&self.watchers.0), Arc::<[u8]>::from(prefix(span)));
        let size_bytes = registry.size_bytes + size_bytes(span);
        if registry.watch_count == WATCHES_MAX || size_bytes > registry.size_bytes_max {
            return Err(Error::Busy);
        }
        registry.watch_count += 1;
        registry.size_bytes = size_bytes;
        *registry.lengths.entry(prefix.len()).or_default() += 1;
        let bucket = registry.by_prefix.entry(prefix.clone()).or_default();
        bucket.insert((self.stream, id), [span.key.into(), span.end.into()]);
        self.prefixes.insert(id, prefix);
        Ok(())
    }

    pub(crate) fn remove(&mut self, id: i64) {
        if let Some(prefix) = self.prefixes.remove(&id) {
            locked(&self.watchers.0).remove((self.stream, id), &prefix);
        }
    }

    /// Returns the latest state. Passes each watch that was concerned since the last call to `concerned`,
    /// with the first such revision.
    pub(crate) fn take(&self, mut concerned: impl FnMut(i64, Revision)) -> Arc<State> {
        let mut registry = locked(&self.watchers.0);
        let inbox = registry.streams.get_mut(&self.stream).expect("only a drop removes it");
        inbox.concerned.drain().for_each(|(id, revision)| concerned(id, revision));
        registry.state.clone()
    }

    /// Waits until a watch may be concerned.
    pub(crate) async fn concerned(&self) {
        self.wake.notified().await;
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        let mut registry = locked(&self.watchers.0);
        self.prefixes.iter().for_each(|(id, prefix)| registry.remove((self.stream, *id), prefix));
        registry.streams.remove(&self.stream);
    }
}

impl Registry {
    fn remove(&mut self, watch @ (stream, id): (u64, i64), prefix: &[u8]) {
        let bucket = self.by_prefix.get_mut(prefix).expect("the watch is in it");
        let [key, end] = &bucket.remove(&watch).expect("the watch is in it");
        self.size_bytes -= size_bytes(Span { key, end });
        if bucket.is_empty() {
            self.by_prefix.remove(prefix);
        }
        let count = self.lengths.get_mut(&prefix.len()).expect("the watch is counted");
        *count -= 1;
        if *count == 0 {
            self.lengths.remove(&prefix.len());
        }
        self.watch_count -= 1;
        self.streams.entry(stream).and_modify(|inbox| _ = inbox.concerned.remove(&id));
    }
}

/// The memory of a watch. Its keys are here, in its cursor, and in its prefix.
fn size_bytes(span: Span<'_>) -> usize {
    WATCH_BYTES + 3 * (span.key.len() + span.end.len())
}

/// Returns a prefix of all keys in a span, as long as possible.
fn prefix(Span { key, end }: Span<'_>) -> &[u8] {
    let common = key.iter().zip(end).take_while(|(a, b)| a == b).count();
    match (end, key.get(common)) {
        ([], _) => key,
        ([0], _) => &[],
        (_, Some(byte)) if byte.checked_add(1).is_some_and(|next| end[common..] == [next]) => {
            &key[..=common]
        }
        _ => &key[..common],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_of_watches_is_limited_until_they_end() {
        let watchers = Watchers::new(Arc::default(), Mailbox::new(|| ()), 256 << 20);
        let end = vec![b'z'; 1 << 20];
        for _ in 0..2 {
            let mut subscription = watchers.subscribe();
            let refused =
                (0..).find(|id| subscription.add(*id, Span { key: b"a", end: &end }).is_err());
            assert_eq!(refused, Some(85));
            assert_eq!(subscription.add(85, Span { key: b"a", end: b"b" }), Ok(()));
        }
    }

    #[test]
    fn each_key_of_a_span_starts_with_its_prefix() {
        let bytes = [0, 1, 2, 255];
        let mut keys: Vec<Vec<u8>> = vec![Vec::new()];
        for at in 0..21 {
            keys.extend(bytes.map(|byte| [&keys[at][..], &[byte]].concat()));
        }
        for (key, end) in keys.iter().flat_map(|key| keys.iter().map(move |end| (key, end))) {
            let span = Span { key, end };
            assert!(
                keys.iter()
                    .filter(|key| span.contains(key))
                    .all(|key| key.starts_with(prefix(span))),
                "{span:?}"
            );
        }
        assert_eq!(prefix(Span { key: b"/pods/", end: b"/pods0" }), b"/pods/");
    }
}

//! Carries the history across a restart, beside the snapshot that has at most its newest revision.
//!
//! A revision is the count of its changes, 4 bytes, and from the last to the first the key and the old stamp and
//! value of each, both after their lengths. The new values follow from the map and from the later revisions.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::super::Store;
use super::super::key::Key;
use super::{Change, Changes, Pair, Revision, Stamp};
use crate::bytes::{Reader, put_bytes, put_count};
use crate::protocol::Malformed;

/// Extends the history of a store backwards.
pub struct Earlier<'a> {
    store: &'a mut Store,
    /// The keys that the history changes, as they were before it; none until a revision is added.
    before: Option<BTreeMap<Key, Option<Pair>>>,
}

impl<'a> Earlier<'a> {
    /// Passes a revision with these changes to `put`, in pieces.
    pub fn encode(changes: &Changes, put: &mut dyn FnMut(&[u8])) {
        let mut bytes = Vec::new();
        put_count(&mut bytes, changes.len());
        for change in changes.all().rev() {
            put_bytes(&mut bytes, change.key);
            put_bytes(&mut bytes, change.old.unwrap_or_default());
            put(&bytes);
            bytes.clear();
        }
        put(&bytes);
    }

    /// None if the store has no history to extend.
    pub fn of(store: &'a mut Store) -> Option<Earlier<'a>> {
        store.mvcc.as_ref()?;
        Some(Earlier { store, before: None })
    }

    /// The revision before the history; none if it is compacted.
    pub fn next(&self) -> Option<Revision> {
        let state = self.store.mvcc.as_ref()?;
        Some(state.history.first() - 1).filter(|revision| *revision >= state.floor.max(1))
    }

    /// Reads an encoded revision, and adds it if it is the [next](Earlier::next) one. Returns false if the
    /// history has no room for it. After that or an error, add no other.
    pub fn add(&mut self, revision: Revision, from: &mut Reader<'_>) -> Result<bool, Malformed> {
        let stored = from.list(|from| Ok((from.bytes()?, from.bytes()?)))?;
        if self.next() != Some(revision) {
            return Ok(true);
        }
        let Store { map, mvcc: Some(state), .. } = &mut *self.store else { return Ok(false) };
        let history = &mut state.history;
        // A revision has at least the size of its encoding.
        let encoded_bytes: usize = stored.iter().map(|(key, old)| key.len() + old.len()).sum();
        if history.size_bytes() + encoded_bytes as u64 > history.size_bytes_max {
            return Ok(false);
        }
        let before = self.before.get_or_insert_with(|| {
            let revisions = (history.first()..=history.newest()).rev();
            let changes = revisions.filter_map(|revision| history.changes(revision));
            let changes = changes.flat_map(|changes| changes.all().rev());
            // Of equal keys, the last one stays.
            changes.map(|change| (change.key.into(), change.to_change().old)).collect()
        });

        let mut changes = Vec::with_capacity(stored.len());
        for (key, old) in stored {
            let old = match old {
                [] => None,
                old if old.len() < Stamp::BYTES => return Err(Malformed),
                old => Some(Pair { key: key.into(), stored: old.into() }),
            };
            let new = before.insert(key.into(), old.clone());
            let new = new.unwrap_or_else(|| map.pairs.pair(key).map(Pair::of));
            if !new.as_ref().map_or(old.is_some(), |new| new.stamp().modified == revision) {
                return Err(Malformed);
            }
            changes.push(Change { new, old });
        }
        Ok(history.prepend(changes.into_iter().rev().collect()))
    }
}

impl Drop for Earlier<'_> {
    fn drop(&mut self) {
        if let Some(state) = &mut self.store.mvcc {
            state.history.index_front();
        }
    }
}

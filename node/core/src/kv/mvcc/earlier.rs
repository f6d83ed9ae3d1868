//! Carries the history across a restart, beside the snapshot that has only its newest revision.
//!
//! A revision is the count of its changes, 4 bytes, and from the last to the first the key and the old stamp and
//! value of each, both after their lengths. The new values follow from the map and from the later revisions.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::super::Store;
use super::super::key::Key;
use super::{Change, Pair, Revision, Stamp};
use crate::bytes::{Reader, put_bytes, put_count};
use crate::protocol::Malformed;

/// Extends the history of a store backwards.
pub struct Earlier<'a> {
    store: &'a mut Store,
    /// The keys that the history changes, as they were before it.
    before: BTreeMap<Key, Option<Pair>>,
}

impl<'a> Earlier<'a> {
    /// Appends a revision with these changes to `bytes`.
    pub fn encode(changes: &[Change], bytes: &mut Vec<u8>) {
        put_count(bytes, changes.len());
        for change in changes.iter().rev() {
            put_bytes(bytes, change.key());
            put_bytes(bytes, change.old.as_ref().map_or(&[], |old| &old.stored));
        }
    }

    /// None if the store has no history to extend.
    pub fn of(store: &'a mut Store) -> Option<Earlier<'a>> {
        let history = &store.mvcc.as_ref()?.history;
        history.changes(history.newest())?;
        let changes = history.back_to(history.first() - 1)?;
        let mut before = BTreeMap::new();
        changes.for_each(|change| _ = before.insert(change.key().into(), change.old.clone()));
        Some(Earlier { store, before })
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
        let mut changes = Vec::with_capacity(stored.len());
        for (key, old) in stored {
            let old = match old {
                [] => None,
                old if old.len() < Stamp::BYTES => return Err(Malformed),
                old => Some(Pair { key: key.into(), stored: old.into() }),
            };
            let new = self.before.insert(key.into(), old.clone());
            let new = new.unwrap_or_else(|| map.pairs.pair(key).map(Pair::of));
            if !new.as_ref().map_or(old.is_some(), |new| new.stamp().modified == revision) {
                return Err(Malformed);
            }
            changes.push(Change { new, old });
        }
        changes.reverse();
        Ok(state.history.prepend(changes.into()))
    }
}

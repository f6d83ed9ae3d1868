//! Put, compare-and-swap and delete, at either level. At level 2 they take revisions and cause events.

use alloc::sync::Arc;

use super::leaf::{NewValue, Value};
use super::mvcc::State;
use super::{Map, Reply};

/// Only level 2 has larger values. A reply gets one byte more than this of such a value, so that it takes no
/// time to copy, and the node reports it as too large.
const REPLY_BYTES_MAX: usize = 64 << 10;

/// The keys of a store, for writing.
pub(super) struct Keys<'a> {
    pub map: &'a mut Map,
    pub mvcc: Option<&'a mut State>,
}

impl Keys<'_> {
    pub(super) fn put(&mut self, key: &[u8], value: impl NewValue) -> Reply {
        match &mut self.mvcc {
            Some(state) => state.put(self.map, key, value.as_bytes()),
            None => self.map.set(key, value),
        }
        Reply::Put
    }

    pub(super) fn cas(&mut self, key: &[u8], old: Option<&[u8]>, new: &[u8]) -> Reply {
        self.difference(key, old).unwrap_or_else(|| {
            let new: Arc<[u8]> = new.into();
            self.put(key, new.clone());
            Reply::Swapped(new)
        })
    }

    /// The reply to a repeated swap. `first`: the result that the session remembers, without its
    /// value. A failed swap is compared again, so the client gets the current value. This is
    /// correct, because the client is still waiting for the reply.
    pub(crate) fn cas_again(
        &self,
        first: Reply,
        (key, old, new): (&[u8], Option<&[u8]>, &[u8]),
    ) -> Reply {
        match first {
            Reply::Swapped(_) => Reply::Swapped(new.into()),
            Reply::NotFound | Reply::Mismatch(_) => {
                self.difference(key, old).unwrap_or(Reply::Unswapped)
            }
            refusal => refusal,
        }
    }

    pub(super) fn delete(&mut self, key: &[u8]) -> Reply {
        match &mut self.mvcc {
            Some(state) => state.delete(self.map, key),
            None => self.map.remove(key),
        }
        Reply::Deleted
    }

    /// The reply to a swap that fails because the value of `key` is not `old`. None if it is.
    fn difference(&self, key: &[u8], old: Option<&[u8]>) -> Option<Reply> {
        let has_stamps = self.mvcc.is_some();
        match (self.map.pairs.get(key), old) {
            (None, Some(_)) => Some(Reply::NotFound),
            (Some(current), old) if old != Some(value(current.bytes(), has_stamps)) => {
                Some(Reply::Mismatch(for_reply(current, has_stamps)))
            }
            _ => None,
        }
    }
}

/// Returns the user's value in a value of the map.
pub(super) fn value(stored: &[u8], has_stamp: bool) -> &[u8] {
    if has_stamp { State::value(stored) } else { stored }
}

/// As [`value`], for a reply.
pub(super) fn for_reply(stored: Value<'_>, has_stamp: bool) -> Arc<[u8]> {
    if !has_stamp {
        return stored.shared();
    }
    let value = State::value(stored.bytes());
    value[..value.len().min(REPLY_BYTES_MAX + 1)].into()
}

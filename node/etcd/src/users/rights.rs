//! What one client may do.

use std::cell::OnceCell;

use quorate_core::kv::mvcc::{Lease, Span, Step, Txn};

use super::{ROOT, Users};
use crate::error::{Error, Result};
use crate::proto::User;
use crate::proto::permission::Type;

pub(crate) enum Rights<'a> {
    /// Authentication is off.
    All,
    /// The client has shown no name.
    Anonymous,
    /// Its certificate names no user.
    Stranger,
    /// A user, with the keys for each [`Right`] once they are needed.
    Of(Users<'a>, User, [OnceCell<Keys>; 2]),
}

#[derive(Clone, Copy)]
pub(crate) enum Right {
    Read,
    Write,
}

/// Half-open ranges in order, with gaps between them. The last may have no end.
pub(crate) struct Keys(Vec<(Vec<u8>, Option<Vec<u8>>)>);

impl<'a> Rights<'a> {
    pub(crate) fn of(users: Users<'a>, user: User) -> Rights<'a> {
        Rights::Of(users, user, Default::default())
    }

    pub(crate) fn user(&self) -> Option<&User> {
        if let Rights::Of(_, user, _) = self { Some(user) } else { None }
    }

    /// Fails unless the client has all rights.
    pub(crate) fn root(&self) -> Result<()> {
        match self {
            Rights::All => Ok(()),
            Rights::Anonymous => Err(Error::NO_USER),
            Rights::Stranger => Err(Error::UNKNOWN_USER),
            Rights::Of(_, user, _) => user.has_role(ROOT).then_some(()).ok_or(Error::DENIED),
        }
    }

    /// Fails unless the client has shown a name, even that of no user.
    pub(crate) fn named(&self) -> Result<()> {
        if let Rights::Anonymous = self { Err(Error::NO_USER) } else { Ok(()) }
    }

    /// Fails unless the client is a user, with whatever roles.
    pub(crate) fn known(&self) -> Result<()> {
        match self {
            Rights::All | Rights::Of(..) => Ok(()),
            Rights::Anonymous => Err(Error::NO_USER),
            Rights::Stranger => Err(Error::DENIED),
        }
    }

    pub(crate) fn span(&self, right: Right, span: Span<'_>) -> Result<()> {
        match self {
            Rights::Of(users, user, keys) if !user.has_role(ROOT) => {
                let keys = keys[right as usize].get_or_init(|| Keys::granted(*users, user, right));
                keys.cover(span).then_some(()).ok_or(Error::DENIED)
            }
            _ => self.known(),
        }
    }

    /// Checks all keys of a lease, if it exists.
    pub(crate) fn lease(&self, right: Right, lease: Option<&Lease>) -> Result<()> {
        let Some(lease) = lease.filter(|_| self.root().is_err()) else { return Ok(()) };
        // One granted range usually has all keys, and a lease may have a million.
        if let Some((first, last)) = lease.keys().next().zip(lease.keys().next_back())
            && self.span(right, Span { key: first, end: &[last, &[0]].concat() }).is_ok()
        {
            return Ok(());
        }
        lease.keys().try_for_each(|key| self.span(right, Span::of(key)))
    }

    /// Checks both branches. Unlike etcd 3.5.16, also nested transactions, and the old value of a put.
    pub(crate) fn txn(&self, txn: &Txn<'_>) -> Result<()> {
        txn.compares.iter().try_for_each(|compare| self.span(Right::Read, compare.span))?;
        let write = |span, returns_old: bool| {
            self.span(Right::Write, span)?;
            if returns_old { self.span(Right::Read, span) } else { Ok(()) }
        };
        txn.success.iter().chain(&txn.failure).try_for_each(|step| match step {
            Step::Range(range) => self.span(Right::Read, range.span),
            Step::Put(put) => write(Span::of(put.key), put.returns_old),
            Step::Delete(delete) => write(delete.span, delete.returns_old),
            Step::Txn(nested) => self.txn(nested),
        })
    }
}

impl Keys {
    fn granted(users: Users<'_>, user: &User, right: Right) -> Keys {
        let kinds = [[Type::Read, Type::Write][right as usize], Type::Readwrite].map(i32::from);
        let roles = user.roles.iter().filter_map(|role| users.role(role));
        let all = roles.flat_map(|role| role.key_permission);
        let granted = Vec::from_iter(all.filter(|it| kinds.contains(&it.perm_type)));
        Keys::of(granted.iter().map(|it| Span { key: &it.key, end: &it.range_end }))
    }

    fn of<'a>(spans: impl Iterator<Item = Span<'a>>) -> Keys {
        let range = |Span { key, end }: Span<'_>| match end {
            [] => (key.to_vec(), Some([key, &[0]].concat())),
            [0] => (key.to_vec(), None),
            end => (key.to_vec(), Some(end.to_vec())),
        };
        let mut ranges = Vec::from_iter(spans.filter(|span| span.contains(span.key)).map(range));
        ranges.sort_unstable();
        ranges.dedup_by(|(start, end), (_, last_end)| {
            let touches = last_end.as_ref().is_none_or(|last_end| &*start <= last_end);
            if touches {
                *last_end = last_end.take().zip(end.take()).map(|(a, b)| a.max(b));
            }
            touches
        });
        Keys(ranges)
    }

    /// As in etcd, an empty span needs the right to its first key.
    fn cover(&self, Span { key, end }: Span<'_>) -> bool {
        let before = &self.0[..self.0.partition_point(|(start, _)| start[..] <= *key)];
        before.last().is_some_and(|(_, last)| {
            last.as_deref().is_none_or(|last| key < last && end != [0] && end <= last)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn span_is_covered_if_and_only_if_each_of_its_keys_is_granted() {
        let ends: [&[u8]; 8] = [b"", b"\0", b"a", b"a\0", b"a\0\0", b"b", b"c", b"d"];
        let keys = [&ends[1..], &[b"\0\0", b"a\0\0\0", b"b\0", b"c\0", b"d\0"]].concat();
        let mut random = fastrand::Rng::with_seed(7);
        let mut span = || Span { key: ends[random.usize(1..8)], end: ends[random.usize(..8)] };
        let mut covered = 0;
        for count in (0..5).cycle().take(20_000) {
            let (granted, asked) = (Vec::from_iter((0..count).map(|_| span())), span());
            let mut needed = keys.iter().filter(|key| asked.contains(key) || **key == asked.key);
            let expected = needed.all(|key| granted.iter().any(|span| span.contains(key)));
            assert_eq!(
                Keys::of(granted.iter().copied()).cover(asked),
                expected,
                "{granted:?} {asked:?}"
            );
            covered += usize::from(expected);
        }
        assert!((2_000..18_000).contains(&covered), "{covered}");
    }
}

//! The outcome of a request: ok, fail or indeterminate.

use std::fmt;
use std::io;
use std::sync::Arc;

use crate::wire::Mismatch;

/// The outcome of a request.
#[derive(Clone, PartialEq, Eq, Debug)]
#[must_use = "the request may have failed"]
pub enum Outcome<T> {
    /// The request took effect exactly once, with this result.
    Ok(T),
    /// The request changed nothing and never will.
    Fail(Failure),
    /// The outcome is unknown. A write may have taken effect, or may still do so at any later time.
    Indeterminate(Cause),
}

/// Why a request failed.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Failure {
    /// The key has no value.
    Missing,
    /// The key has this value, not the expected one.
    Mismatch(Arc<[u8]>),
    /// The key had another value than the expected one, or none, when the command ran. It has the
    /// expected value now, so the same compare-and-swap may succeed.
    Unswapped,
    /// A key or value exceeds a limit.
    TooLarge {
        /// The limit that was exceeded.
        size_bytes_max: usize,
    },
    /// The store has reached its quota, or fills the disks or the memory of its nodes.
    NoRoom,
    /// The write was never sent, for this reason. Only a client that already has a session can send
    /// a write.
    NotSent(Cause),
}

/// Why an outcome is unknown.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Cause {
    /// No reply before the timeout.
    NoReply,
    /// The session was evicted after the write had been sent more than once.
    Expired,
    /// The reply does not fit the request: node and client may differ in version or limits.
    UnexpectedReply,
    /// The link was still carrying the request or a reply at the deadline.
    SlowLink,
    /// The leader has refused the request until its deadline, because it has more than it can do.
    Overloaded,
    /// The cluster has no room, and has refused a copy of the write. It may have taken an earlier one.
    NoRoom,
    /// The write sets a key that is reserved for restores.
    ReservedKey,
    /// The nodes refuse all packets of this client. Another attempt will not help.
    Refused(Mismatch),
    /// The client's own socket failed.
    Socket(io::ErrorKind),
}

impl<T> Outcome<T> {
    /// Converts an outcome to another type. A result has the wrong type, so it becomes
    /// [`Cause::UnexpectedReply`].
    pub(super) fn unexpected<U>(self) -> Outcome<U> {
        match self {
            Outcome::Ok(_) => Outcome::Indeterminate(Cause::UnexpectedReply),
            Outcome::Fail(failure) => Outcome::Fail(failure),
            Outcome::Indeterminate(why) => Outcome::Indeterminate(why),
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Missing => write!(f, "the key is missing"),
            Failure::Mismatch(value) => {
                write!(f, "the key has the value {}", String::from_utf8_lossy(value))
            }
            Failure::Unswapped => {
                write!(f, "the key had another value; it has the expected value now, so try again")
            }
            Failure::NoRoom => f.write_str(
                "the store has reached its quota or fills a node; delete keys, raise --quota-backend-bytes of quorate-etcd, or give the nodes more disk or memory",
            ),
            Failure::TooLarge { size_bytes_max } => {
                write!(f, "too large: the limit is {size_bytes_max} bytes")
            }
            // Only a write that was not sent is safe to repeat.
            Failure::NotSent(why @ Cause::Overloaded) => {
                write!(f, "not sent: {why}, or try again later")
            }
            Failure::NotSent(why) => write!(f, "not sent: {why}"),
        }
    }
}

impl Cause {
    /// Returns why the nodes refuse this client, if that is the cause. Another attempt will not help.
    pub fn mismatch(self) -> Option<Mismatch> {
        let Cause::Refused(mismatch) = self else { return None };
        Some(mismatch)
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Cause::NoReply => write!(f, "no reply in time"),
            Cause::Expired => {
                write!(f, "the session was evicted after the write was sent more than once")
            }
            Cause::UnexpectedReply => {
                write!(f, "unexpected reply: node and client may differ in version or limits")
            }
            Cause::SlowLink => write!(
                f,
                "the link to the node is too slow for this request; raise the timeout (kv --timeout-ms), or send less at a time"
            ),
            Cause::Overloaded => {
                f.write_str("the cluster is overloaded; send less at a time")
            }
            Cause::NoRoom => f.write_str(
                "the cluster has run out of space while the write was sent again; delete keys, or give the nodes more disk or memory",
            ),
            Cause::ReservedKey => f.write_str(crate::reserved::REFUSAL),
            Cause::Refused(mismatch) => write!(f, "refused: {mismatch}"),
            Cause::Socket(kind) => write!(f, "the client's socket failed: {kind}"),
        }
    }
}

//! Every buffer of a node that clients can fill, with its bound in bytes.
//!
//! | of a node | one client | all clients | at the limit |
//! |---|---|---|---|
//! | addresses, with small buffers | 5 KiB | 80 MiB | the client idle for longest proves its address again |
//! | reads that wait for a reply | | 28 MiB | the oldest gets none, so its client repeats it |
//! | writes that wait for room in a log | 12.8 MiB | 16 MiB | *busy*; also if they would wait for long |
//! | incomplete requests | 2 MiB | 56 MiB | the client idle for longest repeats them |
//! | replies that wait for a later turn, or for their acknowledgement | 2 MiB; up to 9 MiB on a fast, long path | 32 MiB | the client gets *busy*, later nothing |
//! | copies of groups for backups | | 4 copies of the map, shared with it but for later writes | the backup starts again |
//! | the status of the node | | 132 KiB | it is created once per turn, for all requests |
//! | lines of the node's log | | 2 MiB | lines are dropped and counted |
//!
//! | of each group | one client | all clients | at the limit |
//! |---|---|---|---|
//! | writes that are not decided | | `undecided_bytes_max` | *busy* |
//! | reads that are not confirmed | | `undecided_bytes_max` | *busy* |
//! | results in sessions | 8 KiB | 32 MiB | *overfull*, until the client acknowledges some |
//! | entries that are not applied | | `log_bytes_max` | *busy*, until they are applied or another node leads |
//! | the map | | the quota of `quorate-etcd`, and the [budget](super::budget) | *too large* |
//! | images being saved, sent or received | | the map and the sessions, each | they take turns |
//!
//! In addition to its groups, all clients together can fill at most 218 MiB of a node. For the
//! limits of a group see [`Config`](crate::protocol::Config) and
//! [`session::Limits`](quorate_core::session::Limits).

use crate::wire::MESSAGE_BYTES_MAX;

/// The largest number of client addresses. A new address replaces the one that has sent nothing for
/// longest.
///
/// It is far above the number of sessions. A client whose address was replaced sends its next write twice, unless it
/// has been idle for a second. If its session was evicted too, the outcome of that write would be unknown.
pub(crate) const CLIENTS_MAX: usize = 16_384;
/// The size of an address with its keys, its window, and its permanent buffers.
const CLIENT_BYTES: usize = 5 << 10;

/// The largest number of reads that wait for a reply. Older ones get no reply, so their clients
/// repeat them.
pub(crate) const CALLERS_MAX: usize = 1 << 18;
/// The memory for a request that waits for a reply, and for a reply without a value.
const CALLER_BYTES: usize = 112;

/// The limit for the writes that wait in the throttles of all groups.
pub(crate) const QUEUED_WRITES_BYTES_MAX: usize = 16 << 20;
/// The limit for the incomplete requests of all clients.
pub(crate) const INCOMPLETE_BYTES_MAX: usize = 56 << 20;

/// The limit for replies that wait to be sent: values, reports, tables, and small replies behind
/// them.
pub(crate) const REPLY_BYTES_MAX: usize = 32 << 20;
/// The size of a reply without a value.
pub(crate) const SMALL_REPLY_BYTES: usize = 24;
/// After sending this many bytes of large replies, a node handles new messages before it sends more.
pub(crate) const FLUSH_BYTES: usize = 1 << 19;
/// The large replies of one client can use at most this fraction of the free bytes: 1/32. A stream with a large
/// window gets up to six times as much.
pub(crate) const REPLY_SHARE: usize = 32;

/// The largest number of log lines that wait to be written.
pub(crate) const LOG_LINES_MAX: usize = 1 << 13;
/// The size of a long log line.
const LOG_LINE_BYTES: usize = 256;

/// The total that all clients can fill, in addition to the groups.
const ALL_BYTES_MAX: usize = CLIENTS_MAX * CLIENT_BYTES
    + CALLERS_MAX * CALLER_BYTES
    + QUEUED_WRITES_BYTES_MAX
    + INCOMPLETE_BYTES_MAX
    + REPLY_BYTES_MAX
    + MESSAGE_BYTES_MAX
    + LOG_LINES_MAX * LOG_LINE_BYTES;
const _: () = assert!(ALL_BYTES_MAX < 218 << 20, "the limit stated above");

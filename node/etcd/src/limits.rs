//! What clients may take of a node. Each limit is a share of the memory or of the open files of the process, up
//! to a fixed size. So no client can end the node, nor take what its log and its snapshots need.
//!
//! | held by | share of the memory | at most | at the limit |
//! |---|---|---|---|
//! | connections | 1/6 | 10,000 | the most idle one is closed |
//! | requests, and small unread replies | 1/8 | 512 MiB | "too many requests" |
//! | large unread replies | 1/16 | 512 MiB | reads with large replies wait |
//! | unread events | 1/16 | 256 MiB | watches wait |
//! | watches | 1/16 | 256 MiB | "too many requests" |
//! | streams and waiting calls | 1/16 | 120,000 | "too many requests" |
//! | the history of a new cluster | 1/16 | 128 MiB | old revisions are dropped |
//! | entries that are not applied | 1/8 | 512 MiB | writes wait |
//! | keys and leases | a third of the rest | | "database space exceeded" |
//!
//! The rest counts the first six with half of their size, because they do not peak together. Besides its keys, a
//! node may hold their old values for a snapshot or after a deletion, and one response with all of them: a reply, or
//! the events of their deletion.
//!
//! The node logs the resulting limits when it starts. In detail:
//!
//! - A connection counts 64 KiB. Their number is also at most the limit of open files minus 120.
//!   Those that have sent nothing are closed first. A new connection must send its first bytes
//!   within 10 s, or the node closes it.
//! - Of the requests, large ones are the first to be refused, and lease renewals are the last.
//! - Once more than 128 lease renewals wait for a reply on one stream, each counts 512 bytes of
//!   unread events. One stream may take a quarter of that share; the node then delays reading its
//!   further renewals.
//! - A watch counts 512 bytes plus three times its key and range end. There are at most 100,000.
//! - A stream or a waiting call counts 6 KiB.
//! - A response that is larger than its whole share waits until any other such response is sent.
//! - While memory is short, the node disconnects a client that, for 5 s, sends its request or reads
//!   its reply at less than 256 kB per second.

use quorate_core::kv::mvcc::{HISTORY_BYTES, STEPS_MAX};

/// The buffers of a connection with TLS and HTTP/2, or of one that uploads with HTTP/1.
const CONNECTION_BYTES: u64 = 64 << 10;
/// The state of a stream, its tasks and its buffers.
const STREAM_BYTES: u64 = 6 << 10;
/// The memory of a node without keys and clients.
const BASE_BYTES: u64 = 32 << 20;
/// The files that the node keeps for itself: segments, snapshots, sockets and certificates.
const OWN_FILES: u64 = 96;
/// The connections to the ports for metrics. They have their own count, so that probes work beside any clients.
pub(crate) const METRICS_CONNECTIONS: usize = 24;
/// The lowest limit of open files at which a node starts.
pub(crate) const FILES_MIN: u64 = OWN_FILES + METRICS_CONNECTIONS as u64 + 8;

/// As in etcd.
pub(crate) const BCRYPT_COST: u32 = 10;

/// The limits of one request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Sizes {
    /// The compares of a transaction, and the steps of each branch.
    pub steps: usize,
    /// The size of a write.
    pub request_bytes: usize,
}

impl Sizes {
    pub(crate) const OF_ETCD: Sizes = Sizes { steps: STEPS_MAX, request_bytes: 1536 << 10 };

    /// The largest message of gRPC, as in etcd.
    pub(crate) fn message_bytes(self) -> usize {
        self.request_bytes + (512 << 10)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Limits {
    pub sizes: Sizes,
    /// The logarithm of the work for a new password.
    pub bcrypt_cost: u32,
    /// Whether leases, compactions, the status and the lists of members and alarms need few rights.
    pub legacy_access: bool,
    pub memory_bytes: u64,
    pub connections: usize,
    pub requests_bytes: usize,
    pub replies_bytes: usize,
    pub events_bytes: usize,
    pub watches_bytes: usize,
    pub streams: usize,
    /// The threads for long reads. Each may copy all small keys.
    pub readers: usize,
    pub history_bytes: u64,
    /// The size of the store from which writes are refused: see [`Store::memory_bytes`](quorate_core::kv::Store::memory_bytes).
    pub quota_bytes: u64,
}

impl Limits {
    /// Returns the limits of a process that may use this memory and open this many files.
    pub(crate) fn of(memory_bytes: u64, files: u64) -> Limits {
        let share =
            |fraction: u64, bytes_max: u64| (memory_bytes / fraction).clamp(8 << 20, bytes_max);
        let connections_bytes = share(6, 10_000 * CONNECTION_BYTES);
        let spare_files = files.saturating_sub(OWN_FILES + METRICS_CONNECTIONS as u64);
        let [requests_bytes, replies_bytes] = [share(8, 512 << 20), share(16, 512 << 20)];
        let [events_bytes, streams_bytes] =
            [share(16, 256 << 20), share(16, 120_000 * STREAM_BYTES)];
        let (watches_bytes, history_bytes) = (events_bytes, share(16, HISTORY_BYTES));
        let of_clients = connections_bytes
            + requests_bytes
            + replies_bytes
            + events_bytes
            + watches_bytes
            + streams_bytes;
        let taken =
            BASE_BYTES + of_clients / 2 + history_bytes + node::driver::log_bytes_max(memory_bytes);
        Limits {
            sizes: Sizes::OF_ETCD,
            bcrypt_cost: BCRYPT_COST,
            legacy_access: false,
            memory_bytes,
            connections: spare_files.min(connections_bytes / CONNECTION_BYTES) as usize,
            requests_bytes: requests_bytes as usize,
            replies_bytes: replies_bytes as usize,
            events_bytes: events_bytes as usize,
            watches_bytes: watches_bytes as usize,
            streams: (streams_bytes / STREAM_BYTES) as usize,
            readers: (memory_bytes >> 31).clamp(1, 4) as usize,
            history_bytes,
            quota_bytes: (memory_bytes.saturating_sub(taken) / 3).max(4 << 20),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_machine_has_the_fixed_limits() {
        let limits = Limits::of(16 << 30, 1 << 20);
        assert_eq!((limits.connections, limits.streams), (10_000, 120_000));
        assert_eq!((limits.requests_bytes, limits.history_bytes), (512 << 20, 128 << 20));
        assert_eq!(limits.quota_bytes >> 20, 4_759);
    }

    #[test]
    fn small_process_keeps_memory_and_files_for_itself() {
        let limits = Limits::of(700_000_000, 1 << 20);
        assert_eq!((limits.connections, limits.quota_bytes / 1_000_000), (1_780, 115));
        assert_eq!([1_024, FILES_MIN].map(|it| Limits::of(16 << 30, it).connections), [904, 8]);
    }
}

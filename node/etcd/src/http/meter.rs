//! Counts the calls of a method, without a lock or an allocation.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Instant;

use node::metrics::Histogram;
use tonic::Code;

use crate::error::Error;

/// The codes of gRPC by their numbers, with the names in etcd's metrics.
const CODES: [&str; 17] = [
    "OK",
    "Canceled",
    "Unknown",
    "InvalidArgument",
    "DeadlineExceeded",
    "NotFound",
    "AlreadyExists",
    "PermissionDenied",
    "ResourceExhausted",
    "FailedPrecondition",
    "Aborted",
    "OutOfRange",
    "Unimplemented",
    "Internal",
    "Unavailable",
    "DataLoss",
    "Unauthenticated",
];
/// These are listed from the start. Prometheus sees no increase in the first value of a series.
const ALWAYS_LISTED: [Code; 4] =
    [Code::Ok, Code::Cancelled, Code::ResourceExhausted, Code::Unavailable];

/// The bytes of all requests of calls, and of all responses, as gRPC encodes them.
pub(super) static RECEIVED_BYTES: AtomicU64 = AtomicU64::new(0);
pub(super) static SENT_BYTES: AtomicU64 = AtomicU64::new(0);

/// The calls of one method.
pub(super) struct Meter {
    started: AtomicU64,
    /// Those that have ended.
    by_code: [AtomicU64; CODES.len()],
    pub durations: Histogram,
}

/// A call, which is counted when this is dropped. Without an outcome, its client has left.
pub(super) struct Metered {
    meter: &'static Meter,
    /// None for a stream, whose duration is the choice of its client.
    started: Option<Instant>,
    code: Code,
}

impl Meter {
    pub(super) const fn new() -> Meter {
        Meter {
            started: AtomicU64::new(0),
            by_code: [const { AtomicU64::new(0) }; _],
            durations: Histogram::new(),
        }
    }

    pub(super) fn call(&'static self) -> Metered {
        self.started.fetch_add(1, Relaxed);
        Metered { meter: self, started: Some(Instant::now()), code: Code::Cancelled }
    }

    pub(super) fn stream(&'static self) -> Metered {
        self.started.fetch_add(1, Relaxed);
        Metered { meter: self, started: None, code: Code::Cancelled }
    }

    /// Counts a call that was refused at once.
    pub(super) fn count(&'static self, code: Code) {
        let mut metered = self.stream();
        metered.code = code;
    }

    pub(super) fn started(&self) -> u64 {
        self.started.load(Relaxed)
    }

    /// Returns names of codes, with their numbers of calls.
    pub(super) fn counts(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let counts = self.by_code.iter().map(|count| count.load(Relaxed)).enumerate();
        counts
            .filter(|(code, count)| {
                *count > 0 || ALWAYS_LISTED.iter().any(|it| *it as usize == *code)
            })
            .map(|(code, count)| (CODES[code], count))
    }
}

impl Metered {
    pub(super) fn end(mut self, error: Option<&Error>) {
        self.code = error.map_or(Code::Ok, Error::code);
    }
}

impl Drop for Metered {
    fn drop(&mut self) {
        self.meter.by_code[self.code as usize].fetch_add(1, Relaxed);
        self.started.into_iter().for_each(|started| self.meter.durations.record(started.elapsed()));
    }
}

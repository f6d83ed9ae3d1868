//! The client of one attempt to restore. Only its requests pass the [mark].

use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use node::backup::mark;
use quorate_client::client::{Done, Failure, Outcome, Proposer, Request, Unfinished};
use quorate_core::kv::mvcc::{JOINED_BYTES_MAX, Operation, Receipt, Refusal, Revision};
use quorate_terminal::counted;
use signal_hook::consts::{SIGINT, SIGTERM};

use super::super::{Kv, Stop};
use super::Progress;
use super::backlog::{Backlog, Started};

/// What a write counts in the backlog, besides its key and value. So sessions have room for all writes.
const WRITE_BYTES: usize = 1 << 10;
/// A write may take this many timeouts while others finish, because the rate of a link can drop suddenly.
const TIMEOUTS_MAX: u32 = 8;
/// The longest time until a signal is noticed.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The tag of a request is its number. This bit marks one that restores keys.
const RESTORES_KEYS: u64 = 1 << 40;

/// This bit marks a request that compares a mark.
const CHECKS_MARK: u64 = 1 << 41;

/// The steps for a cluster that holds other keys than those of the backup.
pub(super) const NEW_CLUSTER: &str = "To give up its keys, stop its clients, save the keys with \
    `kv backup FILE`, and create the cluster again with new, empty data directories";

const OVERTAKEN: &str = "another kv restore has taken over. If that has finished, the cluster may \
                         hold keys of both backups";
const NO_REPLY: &str = "no reply in time; see kv status, or raise --timeout-ms for a slow link";
const ANOTHER_CLIENT: &str = "another client writes to this cluster";
const QUOTA: &str = "the store has reached its quota; start all nodes with more memory, or a higher \
                     --quota-backend-bytes";

pub(super) struct Restorer {
    proposer: Proposer,
    /// The longest wait for any reply.
    timeout: Duration,
    /// When a request has last finished, or the wait for one has started.
    progressed: Instant,
    /// The keys of the marks that this attempt sets and removes.
    pub marks: Vec<Vec<u8>>,
    backlog: Backlog,
    /// The requests in the backlog, by their tags.
    in_flight: HashMap<u64, Started>,
    last_number: u64,
    /// The receipt of the latest operation.
    receipt: Option<Receipt>,
    progress: Progress,
    /// The number of keys in the backup.
    count: u64,
    is_interrupted: Arc<AtomicBool>,
}

impl Restorer {
    pub(super) fn new(kv: &Kv, count: u64) -> Result<Restorer, Stop> {
        let is_interrupted = Arc::default();
        for signal in [SIGINT, SIGTERM] {
            signal_hook::flag::register(signal, Arc::clone(&is_interrupted))?;
        }
        Ok(Restorer {
            proposer: Proposer::connect_for_restore(
                &kv.cluster,
                kv.secret.as_ref(),
                kv.timeout * TIMEOUTS_MAX,
            )?,
            timeout: kv.timeout,
            progressed: Instant::now(),
            marks: mark::keys(&kv.cluster),
            backlog: Backlog::new(kv.timeout),
            in_flight: HashMap::new(),
            last_number: 0,
            receipt: None,
            progress: Progress::new(),
            count,
            is_interrupted,
        })
    }

    /// The number of keys that were restored so far.
    pub(super) fn restored(&self) -> u64 {
        self.progress.pairs
    }

    /// Sets the marks, or takes them over from an earlier attempt, which then cannot write any more.
    pub(super) fn set_marks(&mut self) -> Result<(), Stop> {
        let value = &mark::value(self.proposer.client());
        for key in &self.marks.clone() {
            self.submit(Request::Put { key, value }, key.len(), 0)?;
        }
        self.flush()
    }

    /// Waits for all writes, and then opens the cluster to clients.
    pub(super) fn remove_marks(&mut self) -> Result<(), Stop> {
        self.flush()?;
        // If another attempt has taken over and finished, the deletion would succeed without a mark.
        for key in &self.marks.clone() {
            self.submit(Request::Get { key }, key.len(), CHECKS_MARK)?;
        }
        self.flush()?;
        // From here on, the restore is completed.
        self.is_interrupted = Arc::default();
        for key in &self.marks.clone() {
            self.submit(Request::Delete { key }, key.len(), 0)?;
        }
        self.flush()
    }

    /// Writes a key of format 1.
    pub(super) fn create(&mut self, key: &[u8], value: &[u8]) -> Result<(), Stop> {
        // Not a put, which could replace what a client has written just before the mark.
        let request = Request::Cas { key, old: None, new: value };
        self.submit(request, key.len() + value.len(), RESTORES_KEYS)
    }

    pub(super) fn delete_unless_mark(&mut self, key: &[u8]) -> Result<(), Stop> {
        if mark::is_key(key) { Ok(()) } else { self.submit(Request::Delete { key }, key.len(), 0) }
    }

    /// Raises the revision, and compacts all before it. With `if_empty`, the receipt may be a refusal.
    pub(super) fn advance(&mut self, revision: Revision, if_empty: bool) -> Result<Receipt, Stop> {
        self.flush()?;
        self.receipt = None;
        let waited =
            self.propose(&Operation::Advance { revision, if_empty }).and_then(|()| self.flush());
        self.receipt.ok_or_else(|| waited.expect_err("each finished operation has a receipt"))
    }

    pub(super) fn propose(&mut self, operation: &Operation<'_>) -> Result<(), Stop> {
        let mut encoded = Vec::new();
        operation.encode(&mut encoded);
        if encoded.len() > JOINED_BYTES_MAX {
            return Err(self.stopped("the users and roles have more than 8 MiB"));
        }
        let is_load = matches!(operation, Operation::Load(_));
        let tag = self.start(encoded.len(), if is_load { RESTORES_KEYS } else { 0 });
        self.proposer.propose(tag, encoded);
        self.wait_until(Backlog::has_room)
    }

    /// Waits until all requests have finished.
    pub(super) fn flush(&mut self) -> Result<(), Stop> {
        self.wait_until(Backlog::is_empty)
    }

    fn wait_until(&mut self, is_reached: fn(&Backlog) -> bool) -> Result<(), Stop> {
        self.progressed = Instant::now();
        while !is_reached(&self.backlog) {
            if self.is_interrupted.load(Ordering::Relaxed) {
                return Err(self.stopped("interrupted"));
            }
            if self.progressed.elapsed() > self.timeout {
                return Err(self.stopped(NO_REPLY));
            }
            self.proposer.wait(POLL_INTERVAL);
            while let Some((tag, result)) = self.proposer.finished() {
                let count = self.check_receipt(result)?;
                self.finish(tag, count);
            }
            while let Some((tag, outcome)) = self.proposer.completed() {
                if tag & CHECKS_MARK != 0 && self.is_mark_lost(&outcome) {
                    return Err(Stop::unknown(format!("{OVERTAKEN}. {NEW_CLUSTER}")));
                }
                self.check_outcome(outcome)?;
                self.finish(tag, 1);
            }
        }
        Ok(())
    }

    /// The error for a restore that cannot continue.
    pub(super) fn stopped(&self, why: impl fmt::Display) -> Stop {
        Stop::unknown(format!(
            "stopped after {} of {}: {why}. The cluster may hold a part of the backup, and then refuses clients; run kv \
             restore again",
            self.progress.pairs,
            counted(self.count, "key")
        ))
    }

    fn submit(&mut self, request: Request<'_>, size_bytes: usize, flag: u64) -> Result<(), Stop> {
        let tag = self.start(size_bytes, flag);
        self.proposer.submit(tag, request);
        self.wait_until(Backlog::has_room)
    }

    /// Adds a request to the backlog, and returns its tag.
    fn start(&mut self, size_bytes: usize, flag: u64) -> u64 {
        self.last_number += 1;
        let tag = self.last_number | flag;
        self.in_flight.insert(tag, self.backlog.start(WRITE_BYTES + size_bytes, Instant::now()));
        tag
    }

    fn finish(&mut self, tag: u64, keys: u64) {
        let started = self.in_flight.remove(&tag).expect("each request finishes once");
        self.progressed = Instant::now();
        self.backlog.finish(started, self.progressed);
        if tag & RESTORES_KEYS != 0 {
            self.progress.add(keys);
        }
    }

    /// Returns the count of a receipt.
    fn check_receipt(&mut self, result: Result<Receipt, Unfinished>) -> Result<u64, Stop> {
        let receipt = match result {
            Ok(receipt) => *self.receipt.insert(receipt),
            Err(Unfinished::NoSpace) => return Err(self.stopped(QUOTA)),
            Err(why) => return Err(self.stopped(why)),
        };
        match receipt.result {
            // An earlier attempt may have granted a lease.
            Ok(_) | Err(Refusal::LeaseExists) => Ok(receipt.count),
            Err(Refusal::NotEmpty) => Err(self.stopped(ANOTHER_CLIENT)),
            Err(_) => Err(self.stopped("a key has impossible revisions")),
        }
    }

    /// Whether the read of a mark shows that this attempt no longer owns it.
    fn is_mark_lost(&self, read: &Outcome<Done>) -> bool {
        match read {
            Outcome::Ok(Done::Found(owner)) => owner[..] != mark::value(self.proposer.client()),
            Outcome::Fail(Failure::Missing) => true,
            _ => false,
        }
    }

    fn check_outcome(&self, outcome: Outcome<Done>) -> Result<(), Stop> {
        match outcome {
            Outcome::Ok(_) | Outcome::Fail(Failure::Missing) => Ok(()),
            Outcome::Fail(Failure::Mismatch(_)) => Err(self.stopped(ANOTHER_CLIENT)),
            Outcome::Fail(Failure::NoRoom) => Err(self.stopped(QUOTA)),
            Outcome::Fail(why) => Err(self.stopped(why)),
            Outcome::Indeterminate(why) => Err(self.stopped(why)),
        }
    }
}

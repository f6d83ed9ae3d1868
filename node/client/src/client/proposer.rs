//! A client for the commands of level 2. It sends an operation that is too large for one message in parts.
//!
//! ```text
//!   operation ─► small ─────────────────────────────────► receipt
//!             └► large ─► Part, Part, ... ─► Join ─┬────► receipt
//!                          ▲                       │ parts gone
//!                          └───────────────────────┘
//! ```

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::os::fd::OwnedFd;
use std::time::{Duration, Instant};

use super::link::Link;
use super::outcome::{Cause, Failure, Outcome};
use super::request::{Done, Kind};
use super::requests::{Completion, Requests};
use crate::config::{Cluster, Secret};
use crate::kv::mvcc::{
    BARRIER, Command, JOINED_BYTES_MAX, Operation, PART_BYTES_MAX, Receipt, Refusal, Upgrade,
};
use crate::protocol::Index;
use crate::wire::SessionId;

/// Larger operations take several datagrams, and wait for room in the window.
const SMALL_BYTES_MAX: usize = 1_000;
/// The most bytes of larger operations and parts in flight. After a loss it is one part, which fits the
/// default buffer of a socket.
const WINDOW_BYTES: usize = 1 << 20;
/// Marks the tags of the requests for a [`Large`] operation.
const OWN: u64 = 1 << 63;

/// Why a request has no receipt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unfinished {
    /// It has not run, and never will.
    NotRun(Cause),
    /// It may have run, or may still do so. The cause is an unexpected reply if the cluster is at level 1.
    Unknown(Cause),
}

/// Proposes operations to the only group of a cluster, many at a time, each exactly once. Tags must be
/// below 2^63.
///
/// Call [`Proposer::poll`]; or, in an event loop, [`Proposer::turn`] and then [`Proposer::finished`].
pub struct Proposer {
    link: Link,
    requests: Requests,
    timeout: Duration,
    /// Operations of more than a datagram, oldest first.
    large: BTreeMap<u64, Large>,
    /// Those of them that have something to send, oldest first.
    waiting: VecDeque<u64>,
    /// The requests in flight for large operations, by their own tag.
    sent: BTreeMap<u64, Sent>,
    sent_bytes: usize,
    /// The last key of `large` or `sent`.
    count: u64,
    finished: VecDeque<(u64, Result<Receipt, Unfinished>)>,
}

struct Large {
    tag: u64,
    operation: Vec<u8>,
    /// No further request is sent after this time.
    deadline: Instant,
    /// The parts that were sent, with the index of each that has arrived.
    parts: Vec<Option<Index>>,
}

struct Sent {
    large: u64,
    /// The position of the part; none for the join or the whole operation.
    part: Option<usize>,
    size_bytes: usize,
}

impl Proposer {
    /// Creates a client that repeats a request for `timeout`. Sends nothing yet.
    pub fn connect(
        cluster: &Cluster,
        secret: Option<&Secret>,
        timeout: Duration,
    ) -> io::Result<Proposer> {
        let mut link = Link::new(cluster, secret)?;
        link.may_pause = false;
        Ok(Proposer {
            requests: Requests::new(cluster, link.client(), timeout, Instant::now()),
            link,
            timeout,
            large: BTreeMap::new(),
            waiting: VecDeque::new(),
            sent: BTreeMap::new(),
            sent_bytes: 0,
            count: 0,
            finished: VecDeque::new(),
        })
    }

    /// Proposes an operation, [encoded](Operation::encode). Panics above [`JOINED_BYTES_MAX`].
    pub fn propose(&mut self, tag: u64, operation: Vec<u8>) {
        assert!(tag < OWN && operation.len() <= JOINED_BYTES_MAX, "the caller checks the limits");
        let now = Instant::now();
        if operation.len() <= SMALL_BYTES_MAX {
            return submit(&mut self.requests, tag, &operation, now);
        }
        self.count += 1;
        let (deadline, parts) = (now + self.timeout, Vec::new());
        self.large.insert(self.count, Large { tag, operation, deadline, parts });
        self.waiting.push_back(self.count);
    }

    /// Requests a [barrier](BARRIER).
    pub fn barrier(&mut self, tag: u64) {
        self.requests
            .submit_encoded(tag, Kind::Plain, Instant::now(), |bytes| bytes.extend(BARRIER));
    }

    /// Proposes the upgrade to level 2. The caller must have checked that all members support it.
    pub fn upgrade(&mut self, tag: u64, upgrade: Upgrade) {
        self.requests.submit_encoded(tag, Kind::Plain, Instant::now(), |bytes| {
            bytes.extend(upgrade.encode())
        });
    }

    /// Returns the next request that has finished; blocks for at most `timeout`.
    pub fn poll(&mut self, timeout: Duration) -> Option<(u64, Result<Receipt, Unfinished>)> {
        let until = Instant::now() + timeout;
        while self.finished.is_empty() {
            let next = self.turn(false);
            if !self.finished.is_empty() || Instant::now() >= until {
                break;
            }
            if let Err(kind) = self.link.wait(until.min(next)) {
                self.requests.fail(Cause::Socket(kind), Instant::now());
            }
        }
        self.finished()
    }

    /// Returns a descriptor that becomes readable when replies arrive.
    pub fn descriptor(&mut self) -> io::Result<OwnedFd> {
        self.link.socket().descriptor()
    }

    /// Sends and receives without blocking. Returns when to call it again, unless a request is added or
    /// replies arrive before. `is_readable`: whether the descriptor has become readable.
    pub fn turn(&mut self, is_readable: bool) -> Instant {
        if is_readable {
            self.link.socket().ready();
        }
        loop {
            self.fill_window(Instant::now());
            self.requests.exchange(&mut self.link);
            let mut has_room = false;
            while let Some(completion) = self.requests.completion() {
                has_room |= completion.tag >= OWN;
                self.complete(completion);
            }
            if !has_room && self.requests.unsent() == 0 && !self.link.socket().has_more() {
                let deadline =
                    self.waiting.front().and_then(|id| self.large.get(id)).map(|it| it.deadline);
                return deadline.into_iter().fold(self.requests.next_check(), Instant::min);
            }
        }
    }

    /// Returns the tag and the result of the next request that has finished.
    pub fn finished(&mut self) -> Option<(u64, Result<Receipt, Unfinished>)> {
        self.finished.pop_front()
    }

    /// Sends the next parts of the oldest operations, so that few parts wait in the store for their join.
    fn fill_window(&mut self, now: Instant) {
        let window_bytes = if self.link.has_repeated(now) { PART_BYTES_MAX } else { WINDOW_BYTES };
        while let Some(&id) = self.waiting.front() {
            let Some(large) = self.large.get_mut(&id).filter(|large| large.has_unsent()) else {
                self.waiting.pop_front();
                continue;
            };
            if now >= large.deadline {
                self.finish(id, Err(Unfinished::NotRun(Cause::NoReply)));
                continue;
            }
            let (at, is_whole) = (large.parts.len(), large.operation.len() <= PART_BYTES_MAX);
            let part = large.operation.chunks(PART_BYTES_MAX).nth(at).expect("one is unsent");
            if self.sent_bytes + part.len() > window_bytes {
                return;
            }
            let sent = Sent { large: id, part: (!is_whole).then_some(at), size_bytes: part.len() };
            let operation = if is_whole {
                std::mem::take(&mut large.operation)
            } else {
                encoded(&Operation::Part(part))
            };
            large.parts.push(None);
            self.send(sent, &operation, now);
        }
    }

    fn send(&mut self, sent: Sent, operation: &[u8], now: Instant) {
        self.count += 1;
        self.sent_bytes += sent.size_bytes;
        self.sent.insert(OWN | self.count, sent);
        submit(&mut self.requests, OWN | self.count, operation, now);
    }

    fn complete(&mut self, Completion { tag, outcome, .. }: Completion) {
        let result = match outcome {
            Outcome::Ok(Done::Found(bytes)) => {
                Receipt::decode(&bytes).map_err(|_| Unfinished::Unknown(Cause::UnexpectedReply))
            }
            Outcome::Fail(Failure::NotSent(cause)) => Err(Unfinished::NotRun(cause)),
            Outcome::Indeterminate(cause) => Err(Unfinished::Unknown(cause)),
            Outcome::Ok(_) | Outcome::Fail(_) => Err(Unfinished::Unknown(Cause::UnexpectedReply)),
        };
        let Some(Sent { large: id, part, size_bytes }) = self.sent.remove(&tag) else {
            return self.finished.push_back((tag, result));
        };
        self.sent_bytes -= size_bytes;
        let Some(large) = self.large.get_mut(&id) else { return };
        match (part, result) {
            (None, Ok(Receipt { result: Err(Refusal::PartsGone), .. })) => {
                large.parts.clear();
                self.waiting.push_front(id);
            }
            (None, result) => self.finish(id, result),
            // Without its join, a part has no effect.
            (Some(_), Err(Unfinished::NotRun(cause) | Unfinished::Unknown(cause))) => {
                self.finish(id, Err(Unfinished::NotRun(cause)));
            }
            (Some(at), Ok(receipt)) => {
                large.parts[at] = receipt.applied.0.checked_sub(1).map(Index);
                let arrived: Option<Vec<Index>> = large.parts.iter().copied().collect();
                if let Some(parts) = arrived.filter(|_| !large.has_unsent()) {
                    let join = encoded(&Operation::Join(parts));
                    self.send(Sent { large: id, part: None, size_bytes: 0 }, &join, Instant::now());
                }
            }
        }
    }

    fn finish(&mut self, id: u64, result: Result<Receipt, Unfinished>) {
        self.finished.extend(self.large.remove(&id).map(|large| (large.tag, result)));
    }
}

impl Large {
    fn has_unsent(&self) -> bool {
        self.parts.len() * PART_BYTES_MAX < self.operation.len()
    }
}

fn submit(requests: &mut Requests, tag: u64, operation: &[u8], now: Instant) {
    let wrap = |entry: &mut Vec<u8>| Command::wrap(operation, (SessionId::NONE, 0, 0), entry);
    requests.submit_encoded(tag, Kind::Operation, now, wrap);
}

fn encoded(operation: &Operation<'_>) -> Vec<u8> {
    let mut bytes = Vec::new();
    operation.encode(&mut bytes);
    bytes
}

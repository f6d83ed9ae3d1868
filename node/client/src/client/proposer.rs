//! A client for the commands of level 2. It sends an operation that is too large for one message in parts.
//!
//! ```text
//!   operation ─► small ─────────────────────────────────► receipt
//!             └► large ─► Part, Part, ... ─► Join ─┬────► receipt
//!                          ▲                       │ parts gone
//!                          └───────────────────────┘
//! ```

use std::collections::{BTreeMap, VecDeque};
use std::net::{Ipv4Addr, SocketAddr};
use std::os::fd::OwnedFd;
use std::time::{Duration, Instant};
use std::{fmt, io};

use super::link::Link;
use super::outcome::{Cause, Failure, Outcome};
use super::request::{Done, Kind, Request};
use super::requests::{AtDeadline, Completion, Query, Requests};
use super::sessions::WINDOW;
use super::transport::Transport;
use crate::config::{Cluster, Secret};
use crate::kv::mvcc::{
    BARRIER, Command, JOINED_BYTES_MAX, Operation, PART_BYTES_MAX, Receipt, Refusal, TimerQuery,
    Upgrade,
};
use crate::protocol::{Index, Roster};
use crate::wire::{ClusterId, Mismatch, NodeId, SessionId};

/// Marks the tags of the requests for a [`Large`] operation.
const OWN: u64 = 1 << 63;
/// Marks the tags of the requests whose outcome is not a receipt.
const PLAIN: u64 = 1 << 62;

/// The sizes at which a proposer acts. The simulator makes them small.
#[derive(Clone, Copy, Debug)]
pub struct Sizes {
    /// Larger operations take several datagrams, and wait for room in the window.
    pub small_bytes_max: usize,
    /// Larger operations are sent in parts of this size.
    pub part_bytes: usize,
    /// The most bytes of larger operations and parts in flight.
    pub window_bytes: usize,
    /// The number of results that the store remembers for a session.
    pub results_max: u64,
}

const SIZES: Sizes = Sizes {
    small_bytes_max: crate::wire::SMALL_REQUEST_BYTES_MAX,
    part_bytes: PART_BYTES_MAX,
    window_bytes: 1 << 20,
    results_max: WINDOW,
};

/// A request to one node.
#[derive(Clone, Debug)]
pub enum Question {
    /// See [`Request::Status`].
    Status,
    /// The time that it gives a lease.
    Timer(TimerQuery),
    /// See [`Request::Members`].
    Members(Option<Roster>),
    /// See [`Request::HandOver`].
    HandOver(NodeId),
}

/// Why a request has no receipt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unfinished {
    /// It has not run, and never will.
    NotRun(Cause),
    /// It may have run, or may still do so. The cause is an unexpected reply if the cluster is at level 1.
    Unknown(Cause),
    /// It has not run, because the store has reached its quota.
    NoSpace,
}

impl fmt::Display for Unfinished {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Unfinished::NotRun(why) | Unfinished::Unknown(why) => why.fmt(f),
            Unfinished::NoSpace => Failure::NoRoom.fmt(f),
        }
    }
}

/// Proposes operations to the only group of a cluster, many at a time, each exactly once. Tags must be
/// below 2^62.
///
/// Call [`Proposer::poll`]; or, in an event loop, [`Proposer::turn`] and then [`Proposer::finished`].
#[derive(Clone)]
pub struct Proposer<T = Link> {
    link: T,
    requests: Requests,
    sizes: Sizes,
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
    /// The outcomes that are not receipts.
    completed: VecDeque<(u64, Outcome<Done>)>,
    /// The tags of the operations that were delivered; none unless the caller reads them.
    delivered: Option<VecDeque<u64>>,
}

#[derive(Clone)]
struct Large {
    tag: u64,
    operation: Vec<u8>,
    /// No further request is sent after this time.
    deadline: Instant,
    at_deadline: AtDeadline,

    /// The parts that were sent, with the index of each that has arrived.
    parts: Vec<Option<Index>>,
}

#[derive(Clone)]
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
        Ok(Proposer::with_link(Link::new(cluster, secret)?, cluster, timeout))
    }

    /// As [`Proposer::connect`], for a client that may write keys only while it owns the mark of a restore.
    pub fn connect_for_restore(
        cluster: &Cluster,
        secret: Option<&Secret>,
        timeout: Duration,
    ) -> io::Result<Proposer> {
        let link = Link::new(cluster, secret)?.for_restore();
        // A restore limits its own backlog.
        let sizes = Sizes { window_bytes: JOINED_BYTES_MAX, ..SIZES };
        Ok(Proposer { sizes, ..Proposer::with_link(link, cluster, timeout) })
    }

    fn with_link(link: Link, cluster: &Cluster, timeout: Duration) -> Proposer {
        let requests = Requests::new(cluster, link.client(), timeout, Instant::now());
        Proposer::new(link, requests, SIZES, timeout)
    }

    /// Returns the next request that has finished; blocks for at most `timeout`.
    pub fn poll(&mut self, timeout: Duration) -> Option<(u64, Result<Receipt, Unfinished>)> {
        let until = Instant::now() + timeout;
        while self.finished.is_empty() {
            let next = self.turn();
            if !self.finished.is_empty() || Instant::now() >= until {
                break;
            }
            if let Err(kind) = self.link.wait(until.min(next)) {
                self.requests.fail(Cause::Socket(kind), Instant::now());
            }
        }
        self.finished()
    }

    /// Sends and receives once, and waits for at most `timeout` unless a request has ended. See
    /// [`Proposer::finished`] and [`Proposer::completed`] for the results.
    pub fn wait(&mut self, timeout: Duration) {
        let next = self.turn();
        if self.finished.is_empty()
            && self.completed.is_empty()
            && let Err(kind) = self.link.wait(next.min(Instant::now() + timeout))
        {
            self.requests.fail(Cause::Socket(kind), Instant::now());
        }
    }

    /// Returns the number that identifies this client in its requests.
    pub fn client(&self) -> u64 {
        self.link.client()
    }

    /// Returns a descriptor that becomes readable when replies arrive.
    pub fn descriptor(&mut self) -> io::Result<OwnedFd> {
        self.link.socket().descriptor()
    }

    /// Notes that the descriptor has become readable.
    pub fn ready(&mut self) {
        self.link.socket().ready();
    }
}

impl<T: Transport> Proposer<T> {
    /// Creates a client of the simulator, which knows only `nodes`. `client`: its number in requests.
    pub fn simulated(
        link: T,
        cluster: &Cluster,
        client: u64,
        nodes: &[NodeId],
        sizes: Sizes,
    ) -> Proposer<T> {
        let mut requests = Requests::new(cluster, client, Duration::ZERO, link.now());
        requests.restrict(nodes, sizes.results_max);
        Proposer::new(link, requests, sizes, Duration::ZERO)
    }

    fn new(link: T, requests: Requests, sizes: Sizes, timeout: Duration) -> Proposer<T> {
        Proposer {
            link,
            requests,
            sizes,
            timeout,
            large: BTreeMap::new(),
            waiting: VecDeque::new(),
            sent: BTreeMap::new(),
            sent_bytes: 0,
            count: 0,
            finished: VecDeque::new(),
            completed: VecDeque::new(),
            delivered: None,
        }
    }

    /// For the simulator: sets for the next requests the node that they try first, the latency that they
    /// expect, and their timeout.
    pub fn steer(&mut self, first: Option<NodeId>, latency: Option<Duration>, timeout: Duration) {
        self.requests.steer(first, latency, timeout);
        self.timeout = timeout;
    }

    /// Returns the way to the nodes.
    pub fn transport(&mut self) -> &mut T {
        &mut self.link
    }

    /// Accepts only replies of this cluster from now on. A client inside a node needs that: it compares
    /// receipts with the log of its node, while another cluster may run at the addresses in its file.
    ///
    /// Returns whether the client has used another cluster so far. All its requests then end.
    pub fn belong_to(&mut self, cluster_id: ClusterId) -> bool {
        let has_strayed = self.link.directory().belong_to(cluster_id);
        if has_strayed {
            let why = Cause::Refused(Mismatch::ClusterId);
            self.requests.retain_sessions(|_| false);
            self.requests.fail(why, self.link.now());
            self.take_completions();
            while let Some((id, _)) = self.large.first_key_value() {
                self.finish(*id, Err(Unfinished::NotRun(why)));
            }
        }
        has_strayed
    }

    /// Lets requests reach a member, at the address that its roster lists.
    pub fn introduce(&mut self, node: NodeId, address: Option<SocketAddr>) {
        let now = self.link.now();
        self.link.add(node);
        address.into_iter().for_each(|address| self.link.directory().report(node, address, now));
        self.requests.add_nodes(&[node]);
    }

    /// Notes the address at which a node was found. It may have left the cluster, so no request searches there.
    pub fn locate(&mut self, node: NodeId, address: SocketAddr) {
        let now = self.link.now();
        self.link.add(node);
        self.link.directory().report(node, address, now);
    }

    /// Reaches a node only at the address of its socket on this machine, whatever others report.
    pub fn introduce_local(&mut self, node: NodeId, bound: SocketAddr) {
        self.introduce(node, None);
        let mut address = bound;
        if bound.ip().is_unspecified() {
            // A socket of IPv6 for all addresses receives IPv4, too.
            address.set_ip(Ipv4Addr::LOCALHOST.into());
        }
        self.link.directory().pin(node, address);
    }

    /// Forgets the sessions that the store has evicted. No write may be in flight.
    pub fn retain_sessions(&mut self, is_open: impl Fn(SessionId) -> bool) {
        self.requests.retain_sessions(is_open);
    }

    /// Sends a request of level 1. Its outcome is for [`Proposer::completed`].
    pub fn submit(&mut self, tag: u64, request: Request<'_>) {
        self.requests.submit(PLAIN | tag, request, self.link.now());
    }

    /// Asks an [introduced](Proposer::introduce) node. The outcome is for [`Proposer::completed`].
    pub fn ask(&mut self, tag: u64, node: NodeId, question: Question, timeout: Duration) {
        let (now, mut bytes) = (self.link.now(), Vec::new());
        let kind = match question {
            Question::Status => Kind::Status,
            Question::Timer(timer) => {
                timer.encode(&mut bytes);
                Kind::Timer
            }
            Question::Members(next) => {
                bytes.extend(next.iter().flat_map(Roster::encode));
                Kind::Members
            }
            Question::HandOver(to) => Kind::HandOver(Some(to)),
        };
        self.requests.submit_to(
            PLAIN | tag,
            node,
            Query { kind, bytes, deadline: now + timeout },
            now,
        );
    }

    /// Proposes an operation, [encoded](Operation::encode). Panics above [`JOINED_BYTES_MAX`].
    pub fn propose(&mut self, tag: u64, operation: Vec<u8>) {
        self.propose_until(tag, operation, self.link.now() + self.timeout, AtDeadline::GiveUp);
    }

    /// As [`Proposer::propose`]. It is repeated until `deadline`.
    pub fn propose_until(
        &mut self,
        tag: u64,
        operation: Vec<u8>,
        deadline: Instant,
        at_deadline: AtDeadline,
    ) {
        assert!(tag < PLAIN && operation.len() <= JOINED_BYTES_MAX, "the caller checks the limits");
        let now = self.link.now();

        if operation.len() <= self.sizes.small_bytes_max {
            return submit(&mut self.requests, tag, &operation, (deadline - now, at_deadline), now);
        }
        self.count += 1;
        let large = Large { tag, operation, deadline, at_deadline, parts: Vec::new() };
        self.large.insert(self.count, large);
        self.waiting.push_back(self.count);
    }

    /// Requests a [barrier](BARRIER).
    pub fn barrier(&mut self, tag: u64) {
        self.requests.submit_encoded(
            tag,
            Kind::Plain,
            (self.timeout, AtDeadline::GiveUp),
            self.link.now(),
            |bytes| bytes.extend(BARRIER),
        );
    }

    /// Proposes the upgrade to level 2. The caller must have checked that all members support it.
    pub fn upgrade(&mut self, tag: u64, upgrade: Upgrade) {
        self.requests.submit_encoded(
            tag,
            Kind::Plain,
            (self.timeout, AtDeadline::GiveUp),
            self.link.now(),
            |bytes| bytes.extend(upgrade.encode()),
        );
    }

    /// Sends and receives without blocking. Returns when to call it again, unless a request is added or
    /// replies arrive before.
    pub fn turn(&mut self) -> Instant {
        loop {
            self.fill_window(self.link.now());
            self.requests.exchange(&mut self.link);
            let has_room = self.take_completions();
            if !has_room && self.requests.unsent() == 0 && !self.link.has_more() {
                let timers = self.first_deadline().into_iter().chain(self.link.next_timer());
                return timers.fold(self.requests.next_check(), Instant::min);
            }
        }
    }

    /// Returns the tag and the outcome of the next request without a receipt that has ended.
    pub fn completed(&mut self) -> Option<(u64, Outcome<Done>)> {
        self.completed.pop_front()
    }

    /// Returns the tag and the result of the next request that has finished.
    pub fn finished(&mut self) -> Option<(u64, Result<Receipt, Unfinished>)> {
        self.finished.pop_front()
    }

    /// Prepares for a stream of operations that the caller throttles. Slow syncs then do not limit its rate. The
    /// caller must read [`Proposer::delivered`].
    pub fn expect_stream(&mut self) {
        self.delivered = Some(VecDeque::new());
        self.requests.is_throttled = true;
    }

    /// Returns the tag of the next operation whose bytes have reached a quorum, so that it waits only for disks. A
    /// fast operation finishes without this, and a tag may come twice.
    pub fn delivered(&mut self) -> Option<u64> {
        self.delivered.as_mut()?.pop_front()
    }

    /// Frees the window of a request that has reached a quorum.
    fn note_delivery(&mut self, tag: u64) {
        let mut delivered = Some(tag).filter(|tag| *tag < PLAIN);
        if let Some(sent) = self.sent.get_mut(&tag) {
            self.sent_bytes -= std::mem::take(&mut sent.size_bytes);
            let is_last = |large: &&Large| {
                sent.part.is_none_or(|at| (at + 1) * self.sizes.part_bytes >= large.operation.len())
            };
            delivered = self.large.get(&sent.large).filter(is_last).map(|large| large.tag);
        }
        if let Some(tags) = &mut self.delivered {
            tags.extend(delivered);
        }
    }

    fn first_deadline(&self) -> Option<Instant> {
        self.waiting.front().and_then(|id| self.large.get(id)).map(|it| it.deadline)
    }

    /// Returns whether the window of large operations may have more room.
    fn take_completions(&mut self) -> bool {
        let mut has_room = !self.requests.delivered.is_empty();
        while let Some(tag) = self.requests.delivered.pop_front() {
            self.note_delivery(tag);
        }
        while let Some(completion) = self.requests.completion() {
            has_room |= completion.tag >= OWN;
            match completion.tag & PLAIN {
                0 => self.complete(completion),
                _ => self.completed.push_back((completion.tag & !PLAIN, completion.outcome)),
            }
        }
        has_room
    }

    /// Sends the next parts of the oldest operations, so that few parts wait in the store for their join.
    fn fill_window(&mut self, now: Instant) {
        let part_bytes = self.sizes.part_bytes;
        while let Some(&id) = self.waiting.front() {
            let Some(large) = self.large.get_mut(&id).filter(|large| large.has_unsent(part_bytes))
            else {
                self.waiting.pop_front();
                continue;
            };
            if now >= large.deadline {
                self.finish(id, Err(Unfinished::NotRun(Cause::NoReply)));
                continue;
            }
            let (at, is_whole) = (large.parts.len(), large.operation.len() <= part_bytes);
            let part = large.operation.chunks(part_bytes).nth(at).expect("one is unsent");
            if self.sent_bytes + part.len() > self.sizes.window_bytes {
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
        let large = &self.large[&sent.large];
        // Once a part has arrived, the cluster works, and the link may only be slow.
        let has_progress = large.parts.iter().any(Option::is_some);
        let timeout = if has_progress { self.timeout } else { large.deadline - now };
        let at_deadline = if sent.part.is_none() { large.at_deadline } else { AtDeadline::GiveUp };
        self.sent.insert(OWN | self.count, sent);
        submit(&mut self.requests, OWN | self.count, operation, (timeout, at_deadline), now);
    }

    fn complete(&mut self, Completion { tag, outcome, .. }: Completion) {
        let result = match outcome {
            Outcome::Ok(Done::Found(bytes)) => {
                Receipt::decode(&bytes).map_err(|_| Unfinished::Unknown(Cause::UnexpectedReply))
            }
            Outcome::Fail(Failure::NotSent(cause)) => Err(Unfinished::NotRun(cause)),
            Outcome::Fail(Failure::NoRoom) => Err(Unfinished::NoSpace),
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
            (None, result) | (_, result @ Err(Unfinished::NoSpace)) => self.finish(id, result),
            // Without its join, a part has no effect.
            (Some(_), Err(Unfinished::NotRun(cause) | Unfinished::Unknown(cause))) => {
                self.finish(id, Err(Unfinished::NotRun(cause)));
            }
            (Some(at), Ok(receipt)) => {
                large.parts[at] = receipt.applied.0.checked_sub(1).map(Index);
                let arrived: Option<Vec<Index>> = large.parts.iter().copied().collect();
                if let Some(parts) = arrived.filter(|_| !large.has_unsent(self.sizes.part_bytes)) {
                    let join = encoded(&Operation::Join(parts));
                    self.send(
                        Sent { large: id, part: None, size_bytes: 0 },
                        &join,
                        self.link.now(),
                    );
                }
            }
        }
    }

    fn finish(&mut self, id: u64, result: Result<Receipt, Unfinished>) {
        self.finished.extend(self.large.remove(&id).map(|large| (large.tag, result)));
    }
}

impl Large {
    fn has_unsent(&self, part_bytes: usize) -> bool {
        self.parts.len() * part_bytes < self.operation.len()
    }
}

fn submit(
    requests: &mut Requests,
    tag: u64,
    operation: &[u8],
    limit: (Duration, AtDeadline),
    now: Instant,
) {
    let wrap = |entry: &mut Vec<u8>| Command::wrap(operation, (SessionId::NONE, 0, 0), entry);
    requests.submit_encoded(tag, Kind::Operation, limit, now, wrap);
}

fn encoded(operation: &Operation<'_>) -> Vec<u8> {
    let mut bytes = Vec::new();
    operation.encode(&mut bytes);
    bytes
}

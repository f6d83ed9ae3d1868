//! The task that exchanges datagrams with the leader, takes the states of the node, and wakes the callers.

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use node::throttle::{Demand, Permit, Throttle};
use quorate_client::client::{AtDeadline, Done, Outcome, Proposer, Question, Unfinished};
use quorate_core::kv::mvcc::{Receipt, Upgrade};
use quorate_core::protocol::{Health, Index, NodeId};
use tokio::io::Interest;
use tokio::net::UdpSocket;
use tokio::sync::{mpsc, oneshot};
use tokio::time::sleep_until;
use tracing::warn;

use super::mailbox::Need;
use super::{CALL_BYTES, Condition, Front, Reserved, State, WAITING_BYTES, locked};
use crate::error::{Error, Result};

/// How long a caller with a receipt waits for this node to apply its entry. After that, a write whose reply
/// needs no state succeeds although the node lags.
const PATIENCE: Duration = Duration::from_secs(1);
/// With this many barriers in flight, further reads wait, and share the next one.
const PROMPT_BARRIERS: usize = 2;
/// Reads wait at most for this time after the latest barrier. A wait for a reply would cost a round trip on a long link.
const BARRIER_INTERVAL: Duration = Duration::from_millis(20);
const BARRIERS_MAX: usize = 64;
/// Queued operations take at most these eighths of the budget. The rest is for the calls of other clients.
const QUEUE_EIGHTHS: u64 = 5;

const WARNING_INTERVAL: Duration = Duration::from_secs(60);

pub(super) enum Order {
    Request(Request, Caller),
    /// Asks a node, which may run at this address, and waits that long.
    Ask(NodeId, Option<SocketAddr>, Question, Duration, oneshot::Sender<Done>),
    /// The node has found a member at this address.
    Locate(NodeId, SocketAddr),
    /// The node has stopped, so no further state will come.
    Stop,
}

pub(super) enum Request {
    /// An encoded operation.
    Operation(Vec<u8>, Sender),
    /// An encoded operation on a lease. Its client counts from the reply, so that does not wait for this node.
    Prompt(Vec<u8>, Sender),
    /// As [`Request::Prompt`], but it bypasses the throttle.
    Renewal(Vec<u8>),
    Upgrade(Upgrade),
    Barrier,
    /// Only wait for a state with this many entries.
    Applied(Index),
}

/// For whom a write runs.
#[derive(Clone, Copy)]
pub(crate) enum Sender {
    /// Under overload, each connection gets an equal share. `deadline`: when the client gives up, if it has said so.
    Client { connection: u64, deadline: Option<Instant> },
    /// As [`Sender::Client`], but the caller learns whether the write has run, however long that takes. If it has not,
    /// the receipt has a refusal.
    Settled { connection: u64, deadline: Instant },
    /// The node itself, after a client has left. Such a write bypasses the queue.
    Cleanup,
}

pub(super) struct Caller {
    pub reply: oneshot::Sender<Result<(Receipt, Arc<State>)>>,
    /// The request takes memory even if its client has left.
    pub _reserved: Reserved,
}

/// An encoded operation that has not been proposed.
struct Write {
    operation: Vec<u8>,
    caller: Caller,
    need: Need,
    arrived: Instant,
    at_deadline: AtDeadline,
}

struct Pump {
    front: Arc<Front>,
    state: Arc<State>,
    /// The entries that the node has applied. `state` may have fewer.
    applied: Index,
    proposer: Proposer,
    /// The last tag of a request, or number of a waiting caller.
    count: u64,
    /// With what each needs of this node before its reply.
    writes: HashMap<u64, (Caller, Need, Option<Permit>)>,
    /// The encoded operations that wait until the cluster has room for them.
    throttle: Throttle<Write>,
    /// The time of the present round.
    now: Instant,
    asked: HashMap<u64, oneshot::Sender<Done>>,
    barriers: Vec<(u64, Reads)>,
    barrier_sent: Instant,
    /// Reads that arrived after the last barrier was sent.
    reads: Reads,
    /// Callers of writes that wait for this node to apply entries, so that its later reads have them.
    written: Waiting,
    /// Callers that wait for a state.
    reading: Waiting,
    patience: Duration,
    /// When a refused write was last logged.
    warned: Option<Instant>,
}

/// Callers that wait for a barrier, with their times of arrival, oldest first.
type Reads = Vec<(Caller, Instant)>;

/// Callers by the entries that they wait for, with the end of their patience.
type Waiting = BTreeMap<(Index, u64), (Caller, Receipt, Instant)>;

pub(super) fn start(
    front: Arc<Front>,
    mut proposer: Proposer,
    orders: mpsc::UnboundedReceiver<Order>,
) -> io::Result<()> {
    let socket = UdpSocket::from_std(proposer.descriptor()?.into())?;
    proposer.expect_stream();
    let pump = Pump {
        throttle: Throttle::new(
            front.budget.limit_bytes() as u64 / 8 * QUEUE_EIGHTHS,
            1,
            Instant::now(),
        ),
        now: Instant::now(),
        state: front.state(),
        applied: Index::ZERO,
        front,
        proposer,
        count: 0,
        writes: HashMap::new(),
        asked: HashMap::new(),
        barriers: Vec::new(),
        barrier_sent: Instant::now(),
        reads: Vec::new(),
        written: Waiting::new(),
        reading: Waiting::new(),
        patience: PATIENCE,
        warned: None,
    };
    tokio::spawn(pump.run(socket, orders));
    Ok(())
}

impl Pump {
    async fn run(mut self, socket: UdpSocket, mut orders: mpsc::UnboundedReceiver<Order>) {
        let mailbox = self.front.mailbox.clone();
        let mut timer = Box::pin(sleep_until(Instant::now().into()));
        loop {
            tokio::select! {
                biased;
                _ = socket.readable() => {
                    // Clears the readiness. The proposer reads all datagrams below.
                    let _ = socket.try_io(Interest::READABLE, || Err::<(), _>(io::ErrorKind::WouldBlock.into()));
                    self.proposer.ready();
                }
                Some(order) = orders.recv() => {
                    self.now = Instant::now();
                    self.take(order);
                    // The other calls that are ready can then share the datagrams.
                    tokio::task::yield_now().await;
                }
                () = mailbox.news() => {}
                () = &mut timer => {}
            }
            self.now = Instant::now();
            while let Ok(order) = orders.try_recv() {
                self.take(order);
            }
            let next = self.turn();
            let state;
            (state, self.applied) = mailbox.take(self.need());
            state.into_iter().for_each(|state| self.publish(Arc::new(state)));
            let ends = [
                wake(&mut self.written, self.applied, &self.state),
                wake(&mut self.reading, self.state.applied, &self.state),
            ];
            let next = ends.into_iter().flatten().fold(next, Instant::min).into();
            if timer.is_elapsed() || next < timer.deadline() {
                timer.as_mut().reset(next);
            }
        }
    }

    fn take(&mut self, order: Order) {
        self.count += 1;
        match order {
            Order::Request(request, caller) => self.request(request, caller),
            Order::Ask(node, address, question, patience, reply) => {
                // The caller may have an earlier roster than the last one.
                self.proposer.introduce(node, address);
                self.proposer.ask(self.count, node, question, patience);
                self.asked.insert(self.count, reply);
            }
            Order::Locate(node, address) => self.proposer.locate(node, address),
            Order::Stop => {
                self.patience = Duration::ZERO;
                let waiting = self.written.values_mut().chain(self.reading.values_mut());
                waiting.for_each(|(.., until)| *until = Instant::now());
            }
        }
    }

    fn request(&mut self, request: Request, caller: Caller) {
        let (operation, need, sender) = match request {
            Request::Operation(operation, sender) => (operation, Need::Applied, sender),
            Request::Prompt(operation, sender) => (operation, Need::Nothing, sender),
            Request::Renewal(operation) => (operation, Need::Nothing, Sender::Cleanup),
            Request::Upgrade(upgrade) => {
                self.writes.insert(self.count, (caller, Need::Applied, None));
                return self.proposer.upgrade(self.count, upgrade);
            }
            Request::Barrier => return self.reads.push((caller, self.now)),
            Request::Applied(_) if self.patience.is_zero() => return caller.fail(Error::Stopped),
            Request::Applied(applied) => {
                return self.wait(caller, Receipt::of_barrier(applied, 0), Need::State);
            }
        };
        let size_bytes = operation.len();
        let mut write =
            Write { operation, caller, need, arrived: self.now, at_deadline: AtDeadline::GiveUp };
        let (connection, deadline) = match sender {
            Sender::Client { connection, deadline } => (connection, deadline),
            Sender::Settled { connection, deadline } => {
                write.at_deadline = AtDeadline::Settle;
                (connection, Some(deadline))
            }
            Sender::Cleanup => return self.propose(write, None),
        };
        let demand = Demand {
            client: connection,
            size_bytes,
            // Its call holds the request, too.
            memory_bytes: (2 * size_bytes + CALL_BYTES + WAITING_BYTES) as u64,
            deadline: deadline
                .unwrap_or(self.now + self.front.timeout)
                .min(self.now + self.front.wait_max()),
        };
        if let Some(permit) = self.throttle.start(&demand, self.now) {
            self.propose(write, Some(permit));
        } else if let Err((write, _)) = self.throttle.enqueue(demand, write, self.now) {
            self.refuse(write.caller);
        }
    }

    fn propose(&mut self, write: Write, permit: Option<Permit>) {
        let Write { operation, caller, need, arrived, at_deadline } = write;
        self.count += 1;
        if self.writes.is_empty() {
            // Other clients may have evicted the sessions of an idle front.
            let State { store, applied, .. } = &*self.state;
            self.proposer.retain_sessions(|id| id.0 > applied.0 || store.has_session(id));
        }
        let start = if self.is_cut_off() { arrived } else { self.now };
        self.proposer.propose_until(self.count, operation, start + self.front.timeout, at_deadline);
        self.writes.insert(self.count, (caller, need, permit));
    }

    /// Sends and receives. Returns when to do that again.
    fn turn(&mut self) -> Instant {
        let wait_max = if self.is_cut_off() { self.front.timeout } else { Duration::MAX };
        for write in self.throttle.take_overdue(wait_max, self.now) {
            self.refuse(write.caller);
        }
        for reads in self.barriers.iter_mut().map(|(_, reads)| reads).chain([&mut self.reads]) {
            let overdue = reads.partition_point(|(_, arrived)| self.now - *arrived >= wait_max);
            for (reader, _) in reads.drain(..overdue) {
                reader.fail(Error::TimedOut);
            }
        }
        loop {
            while let Some((write, permit)) = self.throttle.start_next(self.now) {
                if write.caller.reply.is_closed() {
                    self.throttle.finish(permit, false, self.now);
                } else {
                    self.propose(write, Some(permit));
                }
            }
            if self.may_send_barrier() {
                self.count += 1;
                self.proposer.barrier(self.count);
                self.barrier_sent = self.now;
                self.barriers.push((self.count, std::mem::take(&mut self.reads)));
            }
            let next = self.proposer.turn();
            while let Some(tag) = self.proposer.delivered() {
                if let Some((.., Some(permit))) = self.writes.get_mut(&tag) {
                    self.throttle.deliver(permit, self.now);
                }
            }
            while let Some((tag, result)) = self.proposer.finished() {
                self.finish(tag, result);
            }
            while let Some((tag, outcome)) = self.proposer.completed() {
                if let (Some(reply), Outcome::Ok(done)) = (self.asked.remove(&tag), outcome) {
                    let _ = reply.send(done);
                }
            }
            if !self.may_send_barrier() && !self.throttle.can_start() {
                *locked(&self.front.pressure) = self.throttle.pressure(self.now);
                let timers = [self.throttle.next_timer(self.now), self.barrier_due()];
                return timers.into_iter().flatten().fold(next, Instant::min);
            }
        }
    }

    /// At a member that is cut off, a queue counts towards the timeout of a call, whatever its deadline. Its client
    /// can then try another member.
    fn is_cut_off(&self) -> bool {
        self.state.health == Health::CutOff
    }

    fn may_send_barrier(&self) -> bool {
        self.barrier_due().is_some_and(|due| due <= self.now)
    }

    /// Returns when the waiting reads get a barrier, unless one in flight ends before.
    fn barrier_due(&self) -> Option<Instant> {
        if self.reads.is_empty() || self.barriers.len() == BARRIERS_MAX {
            None
        } else if self.barriers.len() < PROMPT_BARRIERS {
            Some(self.now)
        } else {
            Some(self.barrier_sent + BARRIER_INTERVAL)
        }
    }

    fn finish(&mut self, tag: u64, result: std::result::Result<Receipt, Unfinished>) {
        let barrier = self.barriers.iter().position(|(sent, _)| *sent == tag);
        let readers = barrier.map(|at| self.barriers.swap_remove(at).1).unwrap_or_default();
        let readers = readers.into_iter().map(|(reader, _)| (reader, Need::State));
        let writer = self.writes.remove(&tag).map(|(caller, need, permit)| {
            if let Some(permit) = permit {
                self.throttle.finish(permit, result.is_ok(), self.now);
            }
            (caller, need)
        });
        for (caller, need) in writer.into_iter().chain(readers) {
            match result {
                Ok(receipt) => self.wait(caller, receipt, need),
                // It has waited behind other writes, or the log of the leader was full.
                Err(Unfinished::NotRun(_)) if self.state.leader.is_some() => self.refuse(caller),
                Err(unfinished) => caller.fail(unfinished.into()),
            }
        }
    }

    /// Refuses a write that has not run. Logs the cause, because the client must get etcd's text, which does not name it.
    fn refuse(&mut self, caller: Caller) {
        if self.state.leader.is_none() {
            return caller.fail(Error::NoLeader);
        }
        caller.fail(Error::Busy);
        if self.warned.is_none_or(|warned| warned.elapsed() >= WARNING_INTERVAL) {
            self.warned = Some(Instant::now());
            warn!(
                "refused a write with \"too many requests\": the links or disks of the members are \
                 too slow for it; write smaller values, or fewer at a time"
            );
        }
    }

    fn need(&self) -> Need {
        let is_watched = self.front.watchers.counts().1 > 0;
        if is_watched || !self.barriers.is_empty() || !self.reading.is_empty() {
            Need::State
        } else if self.writes.is_empty() && self.written.is_empty() {
            Need::Nothing
        } else {
            Need::Applied
        }
    }

    fn wait(&mut self, caller: Caller, receipt: Receipt, need: Need) {
        let (waiting, reached) = match need {
            Need::State => (&mut self.reading, self.state.applied),
            Need::Applied => (&mut self.written, self.applied),
            Need::Nothing => return caller.succeed(receipt, &self.state),
        };
        if receipt.applied <= reached
            || self.state.standstill().is_some() && receipt.applied > self.applied
        {
            return caller.succeed(receipt, &self.state);
        }
        self.count += 1;
        waiting.insert(
            (receipt.applied, self.count),
            (caller, receipt, Instant::now() + self.patience),
        );
    }

    /// The watchers come first, so that a watch that starts after a reply is not behind that reply.
    fn publish(&mut self, state: Arc<State>) {
        self.front.watchers.publish(state.clone());
        if (state.leader, state.round) != (self.state.leader, self.state.round)
            && state.leader.or(self.state.leader).is_some()
        {
            *locked(&self.front.leader_changed) = Instant::now();
        }
        if state.registry_version() != self.state.registry_version() {
            self.front.member_id.store(state.member_id(self.front.node), Ordering::Relaxed);
        }
        *locked(&self.front.state) = state.clone();
        if state.roster != self.state.roster {
            for member in state.roster.iter().flat_map(|roster| roster.members.list()) {
                self.proposer.introduce(member.node, member.address);
            }
        }
        if let Some(cluster_id) = state.cluster_id.filter(|_| self.state.cluster_id.is_none())
            && self.proposer.belong_to(cluster_id)
        {
            // It has passed writes on to another cluster, whose indexes mean nothing here.
            self.front.acknowledged.store(0, Ordering::Release);
            self.front.mailbox.remind();
        }
        if self.state.is_removed && !state.is_removed {
            self.front.set_condition(Condition::Serving);
        }
        self.state = state;
    }
}

/// Replies to the callers that need not wait any more. Returns when the patience of the next one ends.
fn wake(waiting: &mut Waiting, reached: Index, state: &Arc<State>) -> Option<Instant> {
    let now = Instant::now();
    loop {
        let first = waiting.first_entry()?;
        let &(_, receipt, until) = first.get();
        if receipt.applied > reached && until > now {
            return Some(until);
        }
        first.remove().0.succeed(receipt, state);
    }
}

impl Caller {
    fn succeed(self, receipt: Receipt, state: &Arc<State>) {
        // Its client may have left.
        let _ = self.reply.send(Ok((receipt, state.clone())));
    }

    fn fail(self, error: Error) {
        let _ = self.reply.send(Err(error));
    }
}

#[cfg(test)]
mod tests {
    use super::super::budget::Budget;
    use super::*;

    #[test]
    fn callers_are_woken_in_order_by_their_entries_or_at_the_end_of_their_patience() {
        let (budget, state, now) = (Budget::new(1 << 20), Arc::default(), Instant::now());
        let (mut waiting, late) = (Waiting::new(), now + Duration::from_secs(3_600));
        let mut replies = [(3, late), (5, now), (7, late), (9, late)].map(|(applied, until)| {
            let (reply, replied) = oneshot::channel();
            let caller = Caller { reply, _reserved: budget.count(1) };
            let receipt = Receipt::of_barrier(Index(applied), 0);
            waiting.insert((receipt.applied, 0), (caller, receipt, until));
            replied
        });
        let mut woken = || {
            let replies = replies.iter_mut().filter_map(|reply| reply.try_recv().ok()?.ok());
            replies.map(|(receipt, _)| receipt.applied.0).collect::<Vec<u64>>()
        };
        assert_eq!((wake(&mut waiting, Index(2), &state), woken()), (Some(late), vec![]));
        assert_eq!((wake(&mut waiting, Index(3), &state), woken()), (Some(late), vec![3, 5]));
        assert_eq!((wake(&mut waiting, Index(9), &state), woken()), (None, vec![7, 9]));
    }
}

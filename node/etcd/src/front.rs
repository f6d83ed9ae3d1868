//! What all calls share: the latest state of the node, and the way to the leader.
//!
//! A write is proposed to the leader, also if that is this node, and is repeated until it has a receipt.
//! A linearizable read waits for a barrier. Both then wait until this node has applied the entries that
//! the receipt names, and read its state.
//!
//! Receipts must be of this node's cluster, although another one may run at the addresses in its file. So a
//! founder proposes nothing until it has an id. A node that waits to be added has none and no state, and passes
//! writes on as `kv` would.

mod budget;
mod condition;
mod embedding;
mod expiry;
mod leases;
mod mailbox;
mod members;
mod operator;
mod pump;
mod registry;
mod renewals;
pub(crate) mod seats;
mod state;
mod upgrade;
mod watchers;

use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use node::metrics::Probe;
use node::throttle::Pressure;
use quorate_client::client::{Done, Proposer, Question};
use quorate_client::config::{Cluster, Secret};
use quorate_client::wire::ClusterId;
use quorate_core::kv::mvcc::{Check, JOINED_BYTES_MAX, Operation, Receipt, Revision};
use quorate_core::protocol::{Index, NodeId};
use tokio::sync::{Semaphore, mpsc, oneshot, watch};
use tokio::time::{sleep, timeout};

pub(crate) use budget::{Budget, Debt, Reserved, Share};
pub(crate) use condition::Condition;
use expiry::Expiry;
use leases::Leases;
pub(crate) use mailbox::Mailbox;
pub(crate) use members::{Members, Names};
pub(crate) use pump::Sender;
use pump::{Order, Request};
pub(crate) use state::{ALARMS, State};
pub(crate) use watchers::{Subscription, Watchers};

use crate::error::{Error, Result};
use crate::limits::Limits;
use crate::proto::ResponseHeader;
use crate::users::tokens::Tokens;

/// The time for which a request is repeated is this and two election timeouts, as in etcd.
const TIMEOUT_BASE: Duration = Duration::from_secs(5);
/// That time with the default timing of etcd. Shorter election timeouts do not make disks or links faster.
const TIMEOUT_MIN: Duration = Duration::from_secs(7);
const WAIT_MAX: Duration = Duration::from_secs(60);
/// What a member may take for a reply, besides the round trips.
const REPLY_TIME: Duration = Duration::from_millis(300);
/// The memory of a call, besides its messages: the state of its stream, its task and its buffers.
pub(crate) const CALL_BYTES: usize = 4 << 10;
/// What a request counts in the budget while it waits for the leader, besides its bytes.
const WAITING_BYTES: usize = 512;
/// The pause of a call that waits for what no event reports.
const PAUSE: Duration = Duration::from_millis(20);

/// The replies that may have to wait for memory.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReplyClass {
    Large,
    /// Larger than the budget of all replies.
    Oversized,
}

pub(crate) struct Front {
    pub node: NodeId,
    /// See [`State::member_id`].
    member_id: AtomicU64,
    pub key_bytes_max: usize,
    pub limits: Limits,
    /// The memory of requests, and of small replies.
    pub budget: Budget,
    /// The memory of large replies. One of any size is admitted while there is room.
    pub replies: Budget,
    /// The memory of the responses of streams. Clients that do not read them cannot hold up requests.
    pub events: Budget,
    /// A permit for each stream, and for each call that may wait forever.
    pub streams: Arc<Semaphore>,
    /// A permit for each thread that reads.
    pub readers: Arc<Semaphore>,
    /// The queue of the reads that wait for room in `replies`.
    turns: tokio::sync::Mutex<()>,
    /// The queue of the responses that exceed `replies` or `events` on their own.
    oversized: tokio::sync::Mutex<()>,
    /// The queue of the streams whose watches lag.
    pub lagging: tokio::sync::Mutex<()>,
    /// The queue of the edits of the registry.
    registering: tokio::sync::Mutex<()>,
    pub members: Members,
    pub tokens: Tokens,
    pub watchers: Watchers,
    expiry: Expiry,
    leases: Leases,
    pub probe: Probe,
    /// The writes that have found no leader, or have timed out.
    pub failed_proposals: AtomicU64,
    pressure: Mutex<Pressure>,
    /// Each connection holds a receiver, so the sender also notices when the last one has ended.
    pub condition: watch::Sender<Condition>,
    pub election_timeout: Duration,
    /// The time for which a request is repeated.
    pub timeout: Duration,
    /// When the leader of this node last changed, or was lost.
    leader_changed: Mutex<Instant>,
    /// Whether this process has had a confirmed state at level 2.
    has_caught_up: AtomicBool,
    /// The entries up to the latest write that this node has acknowledged. It may not have them yet.
    acknowledged: AtomicU64,
    mailbox: Mailbox,
    state: Mutex<Arc<State>>,
    orders: mpsc::UnboundedSender<Order>,
}

/// The turn of a read that has waited for room. Later ones wait until it is dropped.
pub(crate) type Turn<'a> = tokio::sync::MutexGuard<'a, ()>;

impl Front {
    /// Starts the tasks of the front. `bound`: the address of the socket of its node.
    pub(crate) fn start(
        cluster: &Cluster,
        secret: Option<Secret>,
        (node, bound): (NodeId, SocketAddr),
        (members, tokens): (Members, Tokens),
        limits: Limits,
        mailbox: Mailbox,
        probe: Probe,
    ) -> io::Result<Arc<Front>> {
        let mut local = cluster.clone();
        if !bound.ip().is_unspecified() {
            // The socket of the proposer must have the same family.
            local.place(node, bound);
        }
        let election_timeout = Duration::from_millis(cluster.timing.election_ms());
        let timeout = TIMEOUT_MIN.max(TIMEOUT_BASE + 2 * election_timeout);
        let connect = || -> io::Result<Proposer> {
            let mut proposer = Proposer::connect(&local, secret.as_ref(), timeout)?;
            proposer.introduce_local(node, bound);
            Ok(proposer)
        };
        let (state, (orders, received)) = (Arc::new(State::default()), mpsc::unbounded_channel());
        let front = Arc::new(Front {
            node,
            member_id: AtomicU64::new(node.0.into()),
            key_bytes_max: cluster.limits.key_bytes,
            limits,
            budget: Budget::new(limits.requests_bytes),
            replies: Budget::new(limits.replies_bytes),
            events: Budget::new(limits.events_bytes),
            streams: Semaphore::new(limits.streams).into(),
            readers: Semaphore::new(limits.readers).into(),
            turns: Default::default(),
            oversized: Default::default(),
            lagging: Default::default(),
            registering: Default::default(),
            members,
            tokens,
            watchers: Watchers::new(state.clone(), mailbox.clone(), limits.watches_bytes),
            expiry: Expiry::new(),
            leases: Leases::new(timeout),
            probe,
            failed_proposals: AtomicU64::new(0),
            pressure: Mutex::default(),
            condition: watch::Sender::new(Condition::Serving),
            election_timeout,
            timeout,
            leader_changed: Mutex::new(Instant::now()),
            has_caught_up: AtomicBool::new(false),
            acknowledged: AtomicU64::new(0),
            mailbox,
            state: Mutex::new(state),
            orders,
        });
        pump::start(front.clone(), connect()?, received)?;
        leases::start(front.clone(), connect()?)?;
        tokio::spawn(condition::run(front.clone()));
        tokio::spawn(expiry::run(front.clone()));
        tokio::spawn(members::run(front.clone()));

        tokio::spawn(operator::run(front.clone()));
        let own = front.clone();
        tokio::spawn(async move { own.tokens.keep().await });
        Ok(front)
    }

    /// Starts the task that raises a new cluster to level 2. `history_bytes`: the choice of the user.
    pub(crate) fn upgrade_if_new(self: &Arc<Front>, history_bytes: Option<u64>) {
        tokio::spawn(upgrade::run(self.clone(), history_bytes));
    }

    /// Ends all streams and connections, and waits for them for at most `grace`.
    pub(crate) async fn stop(&self, grace: Duration) {
        self.condition.send_replace(Condition::Stopped);
        let _ = self.orders.send(Order::Stop);
        let _ = timeout(grace, self.condition.closed()).await;
    }

    /// Returns a recent state of this node, with its current leader. It may be at level 1.
    pub(crate) fn state(&self) -> Arc<State> {
        locked(&self.state).clone()
    }

    pub(crate) fn member_id(&self) -> u64 {
        self.member_id.load(Ordering::Relaxed)
    }

    pub(crate) fn is_removed(&self) -> bool {
        locked(&self.state).is_removed
    }

    /// The lowest quota of all members.
    pub(crate) fn quota_bytes(&self) -> u64 {
        self.members.quota_bytes()
    }

    /// Whether the alarm NOSPACE holds. All members with the same state agree on that.
    pub(crate) fn is_full(&self, state: &State) -> bool {
        self.is_at_quota(state) || !state.is_removed && state.alarms().next().is_some()
    }

    /// Whether the store has reached the quota, or what the disks of the nodes can hold.
    pub(crate) fn is_at_quota(&self, state: &State) -> bool {
        !state.is_removed && (state.lacks_room || state.store.memory_bytes() >= self.quota_bytes())
    }

    /// Waits until a reply of this class may be built. The caller must hold no state meanwhile.
    pub(crate) async fn await_room(&self, class: ReplyClass) -> Result<Turn<'_>> {
        let _waiting = self.budget.reserve(Share::SMALL_BYTES_MAX, Share::Large)?;
        if class == ReplyClass::Oversized {
            return Ok(self.await_oversized(&self.replies).await);
        }
        let turn = self.turns.lock().await;
        while !self.replies.has_room() {
            sleep(PAUSE).await;
        }
        Ok(turn)
    }

    /// Waits for the turn of a response that is larger than its whole `budget`. The quota leaves memory for one
    /// oversized response, so replies and events take turns. The caller must hold no state meanwhile.
    pub(crate) async fn await_oversized(&self, budget: &Budget) -> Turn<'_> {
        let turn = self.oversized.lock().await;
        while !budget.has_room() || self.replies.is_overdrawn() || self.events.is_overdrawn() {
            sleep(PAUSE).await;
        }
        turn
    }

    /// As [`Front::state`], with all entries that this node has applied.
    pub(crate) async fn latest(&self) -> Result<Arc<State>> {
        match (self.mailbox.applied(), self.state()) {
            (applied, state) if state.applied >= applied => Ok(state),
            (applied, _) => Box::pin(self.await_state(applied)).await,
        }
    }

    /// The time since the last turn of the node's loop.
    pub(crate) fn silence(&self) -> Duration {
        self.mailbox.silence()
    }

    /// Returns the header of a response.
    pub(crate) fn header(&self, state: &State, revision: Revision) -> Option<ResponseHeader> {
        let (cluster_id, member_id) = (ClusterId::number(state.cluster_id), self.member_id());
        Some(ResponseHeader { cluster_id, member_id, revision, raft_term: state.round })
    }

    /// Returns the latest state of this node at level 2, with every write that it has acknowledged.
    pub(crate) async fn local(&self) -> Result<Arc<State>> {
        self.caught_up().await?;
        if self.is_removed() {
            return Err(Error::Removed);
        }
        let acknowledged = Index(self.acknowledged.load(Ordering::Acquire));
        self.reach(acknowledged.max(self.mailbox.applied()), self.state()).await
    }

    /// Returns a state at level 2 that has every write that was acknowledged before this call.
    pub(crate) async fn confirmed(&self) -> Result<Arc<State>> {
        self.caught_up().await?;
        self.barrier().await
    }

    /// Runs an operation exactly once. Returns its receipt, and a state that may lack its effect: see
    /// [`Front::reach`].
    pub(crate) async fn propose(&self, operation: &Operation<'_>) -> Result<(Receipt, Arc<State>)> {
        self.propose_checked(operation, None, Sender::Client { connection: 0, deadline: None })
            .await
    }

    /// As [`Front::propose`], with the state on which its rights were checked.
    pub(crate) async fn propose_checked(
        &self,
        operation: &Operation<'_>,
        check: Option<Check>,
        sender: Sender,
    ) -> Result<(Receipt, Arc<State>)> {
        let encoded = encoded(operation, check);
        if encoded.len() > JOINED_BYTES_MAX {
            return Err(Error::LargeRequest);
        }
        match self.caught_up().await {
            // Its clients need not notice that the disk of this node is being replaced.
            Err(Error::Removed)
                if self.request(Request::Barrier, 0, Share::Small).await?.0.after > 0 => {}
            result => result?,
        }
        // The state of the front may lack a deletion that was just acknowledged.
        if operation.needs_space()
            && self.is_full(&self.state())
            && self.is_full(&*Box::pin(self.barrier()).await?)
        {
            return Err(Error::NoSpace);
        }
        let size_bytes = encoded.len();
        if operation.needs_space()
            && size_bytes as u64 > self.quota_bytes().max(Share::SMALL_BYTES_MAX as u64)
        {
            return Err(Error::NeverFits(self.quota_bytes()));
        }
        let (request, share) = match operation {
            Operation::Renew(_) => (Request::Renewal(encoded), Share::Renewal),
            Operation::Grant { .. } => (Request::Prompt(encoded, sender), Share::Small),
            _ => (Request::Operation(encoded, sender), Share::of(size_bytes)),
        };
        let count = |error: &Error| {
            if matches!(error, Error::NoLeader | Error::TimedOut) {
                self.failed_proposals.fetch_add(1, Ordering::Relaxed);
            }
        };
        let share = if matches!(sender, Sender::Cleanup) { Share::Renewal } else { share };
        let (receipt, state) = self.request(request, size_bytes, share).await.inspect_err(count)?;
        self.acknowledged.fetch_max(receipt.applied.0, Ordering::AcqRel);
        Ok((receipt, state))
    }

    /// Asks a node, which may run at `address`. None if it does not reply in the time that its round trips allow.
    async fn ask(
        &self,
        node: NodeId,
        address: Option<SocketAddr>,
        question: Question,
    ) -> Option<Done> {
        self.ask_within(node, address, question, self.reply_timeout(node)).await
    }

    /// How long to wait for a reply. The node knows the round trips only to its members. A question may take two, of
    /// which the first gets a token.
    fn reply_timeout(&self, node: NodeId) -> Duration {
        let state = self.state();
        let is_known = !state.is_removed
            && state.roster.as_ref().is_some_and(|roster| roster.members.position(node).is_some());
        if !is_known {
            return self.timeout;
        }
        let round_trip = self.mailbox.round_trip(node).unwrap_or_default();
        REPLY_TIME.max(self.election_timeout / 2) + 2 * round_trip
    }

    async fn ask_within(
        &self,
        node: NodeId,
        address: Option<SocketAddr>,
        question: Question,
        patience: Duration,
    ) -> Option<Done> {
        let (reply, replied) = oneshot::channel();
        let _ = self.orders.send(Order::Ask(node, address, question, patience, reply));
        replied.await.ok()
    }

    /// Returns `state` if it has `applied` entries, and otherwise waits for one that has. As in etcd, a node that lags
    /// may take longer than the timeout, while it applies entries.
    pub(crate) async fn reach(&self, applied: Index, mut state: Arc<State>) -> Result<Arc<State>> {
        if state.applied >= applied {
            return Ok(state);
        }
        let started = Instant::now();
        let mut progressed = started;
        loop {
            let before = state.applied;
            drop(state);
            state = Box::pin(self.await_state(applied)).await?;
            if state.applied >= applied {
                return Ok(state);
            } else if let Some(error) = state.standstill() {
                return Err(error);
            } else if state.applied > before {
                progressed = Instant::now();
            }
            if progressed.elapsed() >= self.timeout || started.elapsed() >= self.wait_max() {
                return Err(Error::TimedOut);
            }
        }
    }

    /// The longest wait in a queue or for entries, whatever the deadline.
    fn wait_max(&self) -> Duration {
        WAIT_MAX.max(self.timeout)
    }

    /// As [`Front::confirmed`], at any level.
    pub(crate) async fn barrier(&self) -> Result<Arc<State>> {
        let (receipt, state) = self.request(Request::Barrier, 0, Share::Small).await?;
        self.reach(receipt.applied, state).await
    }

    /// Waits for a state with `applied` entries, and returns an earlier one if this node lags. The caller is
    /// admitted already, so the budget cannot refuse it.
    async fn await_state(&self, applied: Index) -> Result<Arc<State>> {
        let reserved = self.budget.count(WAITING_BYTES);
        Ok(self.request_counted(Request::Applied(applied), reserved).await?.1)
    }

    async fn request(
        &self,
        request: Request,
        size_bytes: usize,
        share: Share,
    ) -> Result<(Receipt, Arc<State>)> {
        let reserved = self.budget.reserve(WAITING_BYTES + size_bytes, share)?;
        if !self.has_caught_up.load(Ordering::Acquire) {
            Box::pin(self.await_cluster()).await?;
        }
        self.request_counted(request, reserved).await
    }

    /// Waits until this node knows its cluster, or that it is not a member of any.
    async fn await_cluster(&self) -> Result<()> {
        let deadline = Instant::now() + self.timeout;
        while self.state().cluster_id.is_none() && !self.is_removed() {
            if Instant::now() > deadline {
                return Err(Error::NoLeader);
            }
            sleep(PAUSE).await;
        }
        Ok(())
    }

    async fn request_counted(
        &self,
        request: Request,
        reserved: Reserved,
    ) -> Result<(Receipt, Arc<State>)> {
        let (reply, replied) = oneshot::channel();
        let _ =
            self.orders.send(Order::Request(request, pump::Caller { reply, _reserved: reserved }));
        replied.await.unwrap_or(Err(Error::TimedOut))
    }

    /// Waits for level 2. After a start it also waits for a barrier, as etcd does: while the node applies its
    /// log again, its revisions would go back.
    pub(crate) async fn caught_up(&self) -> Result<()> {
        match self.has_caught_up.load(Ordering::Acquire) {
            true => Ok(()),
            false => Box::pin(self.catch_up()).await,
        }
    }

    async fn catch_up(&self) -> Result<()> {
        let deadline = Instant::now() + self.timeout;
        loop {
            let state = self.barrier().await?;
            if state.store.level() > 1 {
                self.has_caught_up.store(true, Ordering::Release);
                return Ok(());
            }
            if !upgrade::is_new(&state) || Instant::now() > deadline {
                return Err(Error::NotUpgraded);
            }
            sleep(PAUSE).await;
        }
    }
}

fn encoded(operation: &Operation<'_>, check: Option<Check>) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(128);
    match check {
        Some(check) => operation.encode_checked(check, &mut bytes),
        None => operation.encode(&mut bytes),
    }
    bytes
}

/// Locks a mutex. None is ever poisoned, because a panic ends the program.
pub(crate) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("a panic ends the program")
}

//! What all calls share: the latest state of the node, and the way to the leader.
//!
//! A write is proposed to the leader, also if that is this node, and is repeated until it has a receipt.
//! A linearizable read waits for a barrier. Both then wait until this node has applied the entries that
//! the receipt names, and read its state.

mod budget;
mod expiry;
mod mailbox;
mod members;
mod pump;
mod state;
mod upgrade;
mod watchers;

use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use node::client::Proposer;
use node::config::{Cluster, Secret};
use node::kv::mvcc::{JOINED_BYTES_MAX, Operation, Receipt, Revision, Upgrade};
use node::metrics::Probe;
use node::protocol::{Index, NodeId};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep, timeout};

pub use budget::{BUDGET_BYTES, Budget, Reserved, Unread};
use expiry::Expiry;
pub use mailbox::Mailbox;
pub use members::Members;
use pump::{Order, Request};
pub use state::State;
pub use watchers::{Subscription, Watchers};

use crate::error::{Error, Result};
use crate::proto::ResponseHeader;

/// The time for which a request is repeated, as in etcd.
const TIMEOUT: Duration = Duration::from_secs(7);
/// What a request counts in the budget while it waits for the leader, besides its bytes.
const WAITING_BYTES: usize = 512;

pub struct Front {
    pub node: NodeId,
    pub key_bytes_max: usize,
    /// The memory of requests, and of the replies to calls without streams.
    pub budget: Budget,
    /// The memory of the responses of streams. Clients that do not read them cannot hold up requests.
    pub events: Budget,
    pub members: Members,
    pub watchers: Watchers,
    expiry: Expiry,
    pub probe: Probe,
    /// Each connection holds a receiver, so the sender also notices when the last one has ended.
    pub condition: watch::Sender<Condition>,
    /// Whether this process has had a confirmed state at level 2.
    has_caught_up: AtomicBool,
    /// The entries up to the latest write that this node has acknowledged. It may not have them yet.
    acknowledged: AtomicU64,
    mailbox: Mailbox,
    state: Mutex<Arc<State>>,
    orders: mpsc::UnboundedSender<Order>,
}

/// Whether streams may continue.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Condition {
    Serving,
    /// The node has had no leader for seconds, so its state may be old.
    CutOff,
    /// The node is not a member, so its state does not change.
    Removed,
    Stopped,
}

impl Front {
    /// Starts the tasks of the front. `urls`: where this node serves clients.
    pub fn start(
        cluster: &Cluster,
        secret: Option<Secret>,
        (node, urls): (NodeId, Vec<String>),
        mailbox: &Mailbox,
        probe: Probe,
    ) -> io::Result<Arc<Front>> {
        let proposer = Proposer::connect(cluster, secret.as_ref(), TIMEOUT)?;
        let (state, (orders, received)) = (Arc::new(State::default()), mpsc::unbounded_channel());
        let front = Arc::new(Front {
            node,
            key_bytes_max: cluster.limits.key_bytes,
            budget: Budget::default(),
            events: Budget::default(),
            members: Members::new(cluster, secret, (node, urls)),
            watchers: Watchers::new(state.clone(), mailbox.clone()),
            expiry: Expiry::new(),
            probe,
            condition: watch::Sender::new(Condition::Serving),
            has_caught_up: AtomicBool::new(false),
            acknowledged: AtomicU64::new(0),
            mailbox: mailbox.clone(),
            state: Mutex::new(state),
            orders,
        });
        pump::start(front.clone(), proposer, received)?;
        tokio::spawn(expiry::run(front.clone()));
        tokio::spawn(members::run(front.clone()));
        Ok(front)
    }

    /// Starts the task that raises a new cluster to level 2.
    pub fn upgrade_if_new(self: &Arc<Front>, upgrade: Upgrade) {
        tokio::spawn(upgrade::run(self.clone(), upgrade));
    }

    /// Ends all streams and connections, and waits for them for at most `grace`.
    pub async fn stop(&self, grace: Duration) {
        self.condition.send_replace(Condition::Stopped);
        let _ = self.orders.send(Order::Stop);
        let _ = timeout(grace, self.condition.closed()).await;
    }

    /// Returns a recent state of this node, with its current leader. It may be at level 1.
    pub fn state(&self) -> Arc<State> {
        locked(&self.state).clone()
    }

    pub fn is_removed(&self) -> bool {
        locked(&self.state).is_removed
    }

    /// Sets the condition, unless the front has stopped.
    fn set_condition(&self, now: Condition) {
        self.condition.send_if_modified(|condition| {
            *condition != Condition::Stopped && std::mem::replace(condition, now) != now
        });
    }

    /// As [`Front::state`], with all entries that this node has applied.
    pub async fn latest(&self) -> Result<Arc<State>> {
        match (self.mailbox.applied(), self.state()) {
            (applied, state) if state.applied >= applied => Ok(state),
            (applied, _) => Box::pin(self.await_state(applied)).await,
        }
    }

    /// The time since the last turn of the node's loop.
    pub fn silence(&self) -> Duration {
        self.mailbox.silence()
    }

    /// Returns the header of a response.
    pub fn header(&self, state: &State, revision: Revision) -> Option<ResponseHeader> {
        let (cluster_id, member_id) = (state.cluster_id, self.node.0.into());
        Some(ResponseHeader { cluster_id, member_id, revision, raft_term: state.round })
    }

    /// Returns the latest state of this node at level 2, with every write that it has acknowledged.
    pub async fn local(&self) -> Result<Arc<State>> {
        self.caught_up().await?;
        let acknowledged = Index(self.acknowledged.load(Ordering::Acquire));
        self.reach(acknowledged.max(self.mailbox.applied()), self.state()).await
    }

    /// Returns a state at level 2 that has every write that was acknowledged before this call.
    pub async fn confirmed(&self) -> Result<Arc<State>> {
        self.caught_up().await?;
        self.barrier().await
    }

    /// Runs an operation exactly once. Returns its receipt, and a state that may lack its effect: see
    /// [`Front::reach`].
    pub async fn propose(&self, operation: &Operation<'_>) -> Result<(Receipt, Arc<State>)> {
        let mut encoded = Vec::with_capacity(128);
        operation.encode(&mut encoded);
        if encoded.len() > JOINED_BYTES_MAX {
            return Err(Error::LargeRequest);
        }
        match self.caught_up().await {
            // Its clients need not notice that the disk of this node is being replaced.
            Err(Error::Removed) if self.request(Request::Barrier, 0).await?.0.after > 0 => {}
            result => result?,
        }
        let size_bytes = encoded.len();
        let (receipt, state) = self.request(Request::Operation(encoded), size_bytes).await?;
        self.acknowledged.fetch_max(receipt.applied.0, Ordering::AcqRel);
        Ok((receipt, state))
    }

    /// Proposes the end of a lease, even if clients have used up the budget.
    async fn expire(&self, expiry: &Operation<'_>) -> Result<()> {
        let mut encoded = Vec::new();
        expiry.encode(&mut encoded);
        self.caught_up().await?;
        self.request_counted(Request::Operation(encoded), self.budget.count(WAITING_BYTES))
            .await
            .map(drop)
    }

    /// Returns `state` if it has `applied` entries, and otherwise waits for one that has.
    pub async fn reach(&self, applied: Index, mut state: Arc<State>) -> Result<Arc<State>> {
        if state.applied >= applied {
            return Ok(state);
        }
        let reached = async {
            loop {
                drop(state);
                state = self.await_state(applied).await?;
                if state.applied >= applied {
                    return Ok(state);
                } else if state.is_removed {
                    return Err(Error::Removed);
                }
            }
        };
        Box::pin(timeout(TIMEOUT, reached)).await.unwrap_or(Err(Error::TimedOut))
    }

    /// As [`Front::confirmed`], at any level.
    pub async fn barrier(&self) -> Result<Arc<State>> {
        let (receipt, state) = self.request(Request::Barrier, 0).await?;
        self.reach(receipt.applied, state).await
    }

    /// Waits for a state with `applied` entries, and returns an earlier one if this node lags. The caller is
    /// admitted already, so the budget cannot refuse it.
    async fn await_state(&self, applied: Index) -> Result<Arc<State>> {
        let reserved = self.budget.count(WAITING_BYTES);
        Ok(self.request_counted(Request::Applied(applied), reserved).await?.1)
    }

    async fn request(&self, request: Request, size_bytes: usize) -> Result<(Receipt, Arc<State>)> {
        self.request_counted(request, self.budget.reserve(WAITING_BYTES + size_bytes)?).await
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
    async fn caught_up(&self) -> Result<()> {
        match self.has_caught_up.load(Ordering::Acquire) {
            true => Ok(()),
            false => Box::pin(self.catch_up()).await,
        }
    }

    async fn catch_up(&self) -> Result<()> {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let state = self.barrier().await?;
            if state.store.level() > 1 {
                self.has_caught_up.store(true, Ordering::Release);
                return Ok(());
            }
            if !upgrade::is_new(&state) || Instant::now() > deadline {
                return Err(Error::NotUpgraded);
            }
            sleep(Duration::from_millis(20)).await;
        }
    }
}

/// Locks a mutex. None is ever poisoned, because a panic ends the program.
pub fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("a panic ends the program")
}

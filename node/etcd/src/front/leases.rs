//! The task that proposes renewals and expiries. It has its own socket and sessions, so these never wait behind
//! the other writes of this node.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use quorate_client::client::Proposer;
use quorate_core::kv::mvcc::{LeaseId, Operation, Receipt};
use quorate_core::protocol::{NodeId, Roster};
use tokio::io::Interest;
use tokio::net::UdpSocket;
use tokio::sync::{Notify, oneshot};
use tokio::time::sleep_until;

use super::renewals::Renewals;
use super::{Front, Reserved, Share, WAITING_BYTES, encoded, locked};
use crate::error::{Error, Result};

/// Marks the tags of expiries. The tag of a renewal is its number.
const EXPIRY: u64 = 1 << 61;

/// The work that waits for the task.
pub(super) struct Leases {
    renewals: Mutex<Renewals>,
    orders: Mutex<Vec<Order>>,
    news: Notify,
}

enum Order {
    /// An encoded expiry. The sender is dropped when it has ended.
    Expire(Vec<u8>, oneshot::Sender<()>),
    Locate(NodeId, SocketAddr),
}

struct Task {
    front: Arc<Front>,
    proposer: Proposer,
    /// The members that the proposer knows.
    roster: Option<Roster>,
    /// The number of proposals without a result.
    in_flight: usize,
    expiries: HashMap<u64, oneshot::Sender<()>>,
    last_expiry_tag: u64,
}

impl Front {
    /// Renews a lease. The `count` of the receipt has its seconds, or zero if it does not exist.
    pub(crate) async fn renew(&self, lease: LeaseId) -> Result<Receipt> {
        if !self.has_caught_up.load(Ordering::Acquire) {
            // A node whose disk is being replaced does not know its cluster, which the task needs.
            return Ok(Box::pin(self.propose(&Operation::Renew(lease))).await?.0);
        }

        let reserved = self.budget.reserve(WAITING_BYTES, Share::Renewal)?;
        let result = self.leases.renew(lease, reserved).await;
        match &result {
            Ok(receipt) => self.acknowledged.fetch_max(receipt.applied.0, Ordering::AcqRel),
            Err(_) => self.failed_proposals.fetch_add(1, Ordering::Relaxed),
        };
        result
    }
}

impl Leases {
    /// `timeout`: the time for which a request is repeated.
    pub(super) fn new(timeout: Duration) -> Leases {
        let renewals = Mutex::new(Renewals::new(timeout));
        Leases { renewals, orders: Mutex::default(), news: Notify::new() }
    }

    /// Renews a lease. The front must have caught up.
    pub(super) async fn renew(&self, lease: LeaseId, reserved: Reserved) -> Result<Receipt> {
        let renewed = locked(&self.renewals).add(lease, reserved, Instant::now());
        self.news.notify_one();
        renewed.await.unwrap_or(Err(Error::Stopped))
    }

    /// Proposes an expiry, and waits until it has run or failed. The front must have caught up.
    pub(super) async fn expire(&self, expiry: &Operation<'_>) {
        let (end, ended) = oneshot::channel();
        self.order(Order::Expire(encoded(expiry, None), end));
        let _ = ended.await;
    }

    /// Notes the address at which the node has found a member.
    pub(super) fn locate(&self, node: NodeId, address: SocketAddr) {
        self.order(Order::Locate(node, address));
    }

    /// For how long the oldest renewal without a result has waited.
    pub(super) fn longest_wait(&self) -> Option<Duration> {
        locked(&self.renewals).oldest_arrival().map(|arrived| arrived.elapsed())
    }

    fn order(&self, order: Order) {
        locked(&self.orders).push(order);
        self.news.notify_one();
    }
}

pub(super) fn start(front: Arc<Front>, mut proposer: Proposer) -> io::Result<()> {
    let socket = UdpSocket::from_std(proposer.descriptor()?.into())?;
    let task = Task {
        front,
        proposer,
        roster: None,
        in_flight: 0,
        expiries: HashMap::new(),
        last_expiry_tag: EXPIRY,
    };
    tokio::spawn(task.run(socket));
    Ok(())
}

impl Task {
    async fn run(mut self, socket: UdpSocket) {
        loop {
            self.follow_state();
            self.take_orders();
            self.propose_renewals();
            let next = self.proposer.turn();
            self.take_results();

            tokio::select! {
                biased;
                _ = socket.readable() => {
                    // Clears the readiness. The next turn reads all datagrams.
                    let would_block = || Err::<(), _>(io::ErrorKind::WouldBlock.into());
                    let _ = socket.try_io(Interest::READABLE, would_block);
                    self.proposer.ready();
                }
                // The other streams that are ready can then share the datagrams.
                () = self.front.leases.news.notified() => tokio::task::yield_now().await,
                () = sleep_until(next.into()) => {}
            }
        }
    }

    fn follow_state(&mut self) {
        let state = self.front.state();
        if let Some(cluster_id) = state.cluster_id {
            self.proposer.belong_to(cluster_id);
        }
        if state.roster != self.roster {
            self.roster = state.roster.clone();
            for member in state.roster.iter().flat_map(|roster| roster.members.list()) {
                self.proposer.introduce(member.node, member.address);
            }
        }
        if self.in_flight == 0 {
            // Other clients may have evicted the sessions of an idle proposer.
            self.proposer
                .retain_sessions(|id| id.0 > state.applied.0 || state.store.has_session(id));
        }
    }

    fn take_orders(&mut self) {
        let orders = std::mem::take(&mut *locked(&self.front.leases.orders));
        for order in orders {
            match order {
                Order::Locate(node, address) => self.proposer.locate(node, address),
                Order::Expire(expiry, end) => {
                    self.last_expiry_tag += 1;
                    self.expiries.insert(self.last_expiry_tag, end);
                    self.proposer.propose(self.last_expiry_tag, expiry);
                    self.in_flight += 1;
                }
            }
        }
    }

    fn propose_renewals(&mut self) {
        let mut renewals = locked(&self.front.leases.renewals);
        while let Some((number, lease)) = renewals.next_proposal() {
            self.proposer.propose(number, encoded(&Operation::Renew(lease), None));
            self.in_flight += 1;
        }
    }

    fn take_results(&mut self) {
        let leases = &self.front.leases;
        let now = Instant::now();
        while let Some((tag, result)) = self.proposer.finished() {
            self.in_flight -= 1;
            if self.expiries.remove(&tag).is_none() {
                locked(&leases.renewals).finish(tag, result.map_err(Error::from), now);
                // Another renewal may have waited for this one.
                leases.news.notify_one();
            }
        }
    }
}

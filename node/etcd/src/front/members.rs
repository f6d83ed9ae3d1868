//! What the other members report: their URLs for clients, and their quotas. Probes in the background learn these.
//!
//! The list of members must have the URLs of one that is down, or a check of all members would leave it out. So
//! a node keeps them in its data directory, and passes them on to nodes that have never heard that member.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use node::metrics::Histogram;
use quorate_client::client::{Done, Question};
use quorate_client::config::Cluster;
use quorate_client::status::{self, Status};

use node::storage::{self, Disk};
use quorate_core::protocol::{NodeId, Roster};
use serde_json::json;
use tokio::time::{sleep, sleep_until, timeout};
use tracing::warn;

use super::{Front, PAUSE, REPLY_TIME, State, locked};

/// The file in the data directory with the URLs: a JSON object with a list for the id of each member.
const FILE: &str = "client-urls.json";
/// The time between two probes of a member. It is shorter than the time for which a client trusts its token.
const PROBE_INTERVAL: Duration = Duration::from_millis(900);
/// The time between two looks for new members.
const ROSTER_INTERVAL: Duration = Duration::from_millis(100);

type Urls = BTreeMap<u16, Vec<String>>;

pub(crate) struct Members {
    cluster: Cluster,
    node: NodeId,
    data: PathBuf,
    own_quota_bytes: u64,
    names: Names,
    /// The version of etcd that this node reports.
    pub version: String,
    /// The lowest quota of all members, because each holds all keys.
    quota_bytes: AtomicU64,
    /// Held while the file is written.
    storing: tokio::sync::Mutex<()>,
    known: Mutex<Known>,
}

/// What etcd's flags say about the members.
#[derive(Default)]
pub(crate) struct Names {
    pub own: Option<String>,
    /// The names and the peer URLs of the founders, from id 1 on.
    pub founders: Vec<(String, String)>,
    /// Whether this member has no usable peer URL, so that no other member can fetch the secret.
    pub stays_alone: bool,
}

#[derive(Default)]
struct Known {
    /// The last known URLs at which each member serves clients.
    urls: Urls,
    /// The content of the file.
    stored: Urls,
    quotas: BTreeMap<NodeId, u64>,
    /// When each member has last replied to a probe.
    replied: BTreeMap<NodeId, Instant>,
    probes: BTreeMap<NodeId, Probes>,
}

/// The requests for the status of another member.
#[derive(Clone)]
pub(crate) struct Probes {
    pub round_trips: Histogram,
    pub failures: u64,
}

impl Known {
    fn probes_of(&mut self, node: NodeId) -> &mut Probes {
        self.probes.entry(node).or_insert(Probes { round_trips: Histogram::new(), failures: 0 })
    }
}

impl Members {
    /// `data`: the directory of `node`. `urls`: where that serves clients.
    pub(crate) fn new(
        cluster: &Cluster,
        node: NodeId,
        data: &Path,
        urls: Vec<String>,
        quota_bytes: u64,
    ) -> Members {
        // The members replace a file that is missing or damaged.
        let text = std::fs::read(data.join(FILE)).unwrap_or_default();
        let stored: Urls = serde_json::from_slice(&text).unwrap_or_default();
        let mut known = Known { urls: stored.clone(), stored, ..Known::default() };
        known.urls.insert(node.0, urls);
        Members {
            cluster: cluster.clone(),
            node,
            data: data.to_owned(),
            own_quota_bytes: quota_bytes,
            names: Names::default(),
            version: String::new(),
            quota_bytes: quota_bytes.into(),
            storing: Default::default(),
            known: Mutex::new(known),
        }
    }

    pub(crate) fn named(self, names: Names, version: &str) -> Members {
        Members { names, version: version.to_owned(), ..self }
    }

    pub(crate) fn name(&self, node: NodeId, state: &State) -> String {
        let of_flags = || self.founder(node).map(|(name, _)| name.clone());
        let own = || self.names.own.clone().filter(|_| node == self.node);
        let name = state.seat(node).map_or_else(|| of_flags().or_else(own), |seat| seat.name);
        name.unwrap_or_else(|| node.to_string())
    }

    /// `listed`: the address in the roster.
    pub(crate) fn peer_urls(
        &self,
        node: NodeId,
        listed: Option<SocketAddr>,
        state: &State,
    ) -> Vec<String> {
        let of_flags = self.founder(node).filter(|_| listed.is_none()).map(|(_, url)| url.clone());
        let of_address = || listed.or(self.address(node)).map(|it| format!("udp://{it}"));
        state
            .seat(node)
            .map_or_else(|| Vec::from_iter(of_flags.or_else(of_address)), |it| it.peer_urls)
    }

    /// Returns what a roster lists for a member at `address`: nothing, if all cluster files have that.
    pub(crate) fn listed_address(&self, node: NodeId, address: SocketAddr) -> Option<SocketAddr> {
        let is_in_files = self.cluster.is_founder(node) && self.address(node) == Some(address);
        (!is_in_files).then_some(address)
    }

    pub(crate) fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// [`Members::version`] without its last number.
    pub(crate) fn minor_version(&self) -> &str {
        self.version.rsplit_once('.').map_or("", |(minor, _)| minor)
    }

    pub(crate) fn stays_alone(&self) -> bool {
        self.names.stays_alone
    }

    fn founder(&self, node: NodeId) -> Option<&(String, String)> {
        self.names.founders.get(usize::from(node.0).checked_sub(1)?)
    }

    /// The last known URLs at which a member serves clients.
    pub(crate) fn urls(&self, node: NodeId) -> Vec<String> {
        locked(&self.known).urls.get(&node.0).cloned().unwrap_or_default()
    }

    /// The address of a member's datagrams, according to the cluster file.
    pub(crate) fn address(&self, node: NodeId) -> Option<SocketAddr> {
        self.cluster.node(node).ok().map(|node| node.address)
    }

    pub(crate) fn probes(&self) -> BTreeMap<NodeId, Probes> {
        locked(&self.known).probes.clone()
    }

    pub(super) fn quota_bytes(&self) -> u64 {
        self.quota_bytes.load(Ordering::Relaxed)
    }

    /// Returns the fields for the status of this node.
    pub(super) fn describe(&self) -> status::Front {
        let urls = &locked(&self.known).urls;
        status::Front {
            name: self.names.own.clone(),
            client_urls: urls[&self.node.0].clone(),
            member_urls: urls.iter().map(|(id, urls)| (id.to_string(), urls.clone())).collect(),
            quota_bytes: Some(self.own_quota_bytes),
        }
    }

    /// Whether a member has replied to one of its last probes.
    fn has_replied(&self, node: NodeId) -> bool {
        locked(&self.known)
            .replied
            .get(&node)
            .is_some_and(|time| time.elapsed() < 2 * PROBE_INTERVAL)
    }

    /// Takes the reply to a probe.
    fn learn(&self, node: NodeId, front: status::Front, round_trip: Duration) {
        let mut known = locked(&self.known);
        known.probes_of(node).round_trips.record(round_trip);
        let Known { urls, quotas, replied, .. } = &mut *known;
        replied.insert(node, Instant::now());
        for (other, theirs) in front.member_urls {
            if let Ok(other) = other.parse() {
                urls.entry(other).or_insert(theirs);
            }
        }
        urls.insert(node.0, front.client_urls);
        quotas.insert(node, front.quota_bytes.unwrap_or(u64::MAX));
        self.set_quota(quotas);
    }

    /// Forgets the nodes that are not members.
    fn forget_former(&self, roster: &Roster) {
        let Known { urls, quotas, replied, probes, .. } = &mut *locked(&self.known);
        let is_member = |node: NodeId| node == self.node || roster.members.position(node).is_some();
        // After a start, the first rosters may be old. Then some of their members never reply.
        let is_current =
            roster.members.iter().all(|node| node == self.node || replied.contains_key(&node));
        urls.retain(|node, _| is_member(NodeId(*node)) || !is_current);
        quotas.retain(|node, _| is_member(*node));
        probes.retain(|node, _| is_member(*node));
        replied.retain(|node, _| is_member(*node));
        self.set_quota(quotas);
    }

    fn set_quota(&self, quotas: &BTreeMap<NodeId, u64>) {
        let lowest = quotas.values().copied().fold(self.own_quota_bytes, u64::min);
        self.quota_bytes.store(lowest, Ordering::Relaxed);
    }

    /// Writes the URLs, if they have changed.
    async fn store(&self) {
        let Ok(_storing) = self.storing.try_lock() else { return };
        let urls = {
            let Known { urls, stored, .. } = &mut *locked(&self.known);
            if std::mem::replace(stored, urls.clone()) == *urls {
                return;
            }
            json!(urls).to_string()
        };
        let data = self.data.clone();
        let written =
            tokio::task::spawn_blocking(move || storage::put(&Disk, &data, FILE, urls.as_bytes()));
        if let Ok(Err(error)) = written.await {
            warn!("after a restart, the list of members may lack URLs: {error}");
        }
    }
}

impl Front {
    /// Waits briefly for the URLs of members that run, but have only just joined.
    pub(crate) async fn await_new_members(&self, roster: &Roster) {
        let is_new = |node: NodeId| {
            self.members.urls(node).is_empty()
                && self.mailbox.round_trip(node).is_some()
                && !self.members.has_replied(node)
        };
        let deadline = Instant::now() + REPLY_TIME;
        while roster.members.iter().any(is_new) && Instant::now() < deadline {
            sleep(PAUSE).await;
        }
    }

    /// Requests the status of a node.
    pub(super) async fn status_of(&self, node: NodeId, patience: Duration) -> Option<Status> {
        match self.ask_within(node, None, Question::Status, patience).await? {
            Done::Status(json) => Status::parse(&json),
            _ => None,
        }
    }

    /// Returns the present status of the members that reply, for a decision that needs all of them.
    pub(super) async fn statuses(&self, roster: &Roster) -> BTreeMap<NodeId, Status> {
        let status =
            async |node| Some((node, self.status_of(node, self.reply_timeout(node)).await?));
        join_all(roster.members.iter().map(status)).await.into_iter().flatten().collect()
    }

    /// Returns the other members that reply. One whose disk is stalled replies to probes, but not to heartbeats.
    pub(super) fn running_members(&self) -> Vec<NodeId> {
        let state = self.state();
        let members = state.roster.iter().flat_map(|roster| roster.members.iter());
        let runs = |node: &NodeId| {
            self.mailbox.round_trip(*node).is_some() || self.members.has_replied(*node)
        };
        members.filter(|node| *node != self.node).filter(runs).collect()
    }

    /// Learns the status of a member, however late its reply is. Returns the member when its next probe is due.
    async fn probe(&self, node: NodeId) -> NodeId {
        let sent = Instant::now();
        let mut reply = pin!(self.status_of(node, self.timeout));
        let mut interval = REPLY_TIME;
        let status = loop {
            match timeout(interval, &mut reply).await {
                Ok(status) => break status,
                Err(_) => locked(&self.members.known).probes_of(node).failures += 1,
            }
            interval = PROBE_INTERVAL;
        };
        if let Some(status) = status {
            self.members.learn(node, status.front, sent.elapsed());
        }
        self.members.store().await;
        sleep_until((sent + PROBE_INTERVAL).into()).await;
        node
    }
}

/// Probes each member by itself, so that a slow one delays no other.
pub(super) async fn run(front: Arc<Front>) {
    let mut probes = FuturesUnordered::new();
    let mut probed = BTreeSet::new();
    loop {
        let state = front.state();
        // Without an id, the replies may be of any cluster.
        if let Some(roster) = &state.roster
            && state.cluster_id.is_some()
        {
            front.members.forget_former(roster);
            for node in roster.members.iter().filter(|node| *node != front.node) {
                if probed.insert(node) {
                    probes.push(front.probe(node));
                }
            }
        }
        drop(state);

        tokio::select! {
            Some(node) = probes.next() => {
                probed.remove(&node);
            }
            () = sleep(ROSTER_INTERVAL) => {}
        }
    }
}

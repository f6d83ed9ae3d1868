//! What the other members report: their status, their URLs for clients, their quotas and their timers.
//!
//! The list of members must have the URLs of one that is down, or a check of all members would leave it out. So
//! a node keeps them in its data directory, and passes them on to nodes that have never heard that member.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use node::client::Done;
use node::config::Cluster;
use node::internal::Question;
use node::internal::metrics::Histogram;
use node::internal::status::{self, Status};
use node::kv::mvcc::TimerQuery;
use node::protocol::{NodeId, Roster};
use node::storage::{self, Disk};
use serde_json::json;
use tokio::time::sleep;
use tracing::warn;

use super::{Front, State, locked};

/// The file in the data directory with the URLs: a JSON object with a list for the id of each member.
const FILE: &str = "client-urls.json";
/// The longest round trip that is measured.
const ROUND_TRIP_MAX: Duration = Duration::from_secs(5);
/// Calls within this time share one round of requests.
const FRESH: Duration = Duration::from_millis(200);
/// The time between two rounds without a call, while a member does not reply, and while all do.
const INTERVALS: [Duration; 2] = [Duration::from_millis(500), Duration::from_secs(2)];

/// The status of the members that have replied.
pub type Statuses = Arc<BTreeMap<NodeId, Status>>;

type Urls = BTreeMap<u16, Vec<String>>;

pub struct Members {
    cluster: Cluster,
    node: NodeId,
    data: PathBuf,
    own_quota_bytes: u64,
    names: Names,
    /// The version of etcd that this node reports.
    pub version: String,
    /// The lowest quota of all members, because each holds all keys.
    quota_bytes: AtomicU64,
    /// The last round of requests: its roster, its replies and its end.
    last: tokio::sync::Mutex<Option<(Roster, Statuses, Instant)>>,
    known: Mutex<Known>,
}

/// What etcd's flags say about the members.
#[derive(Default)]
pub struct Names {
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
    /// The members that have not replied to their last request.
    silent: BTreeSet<NodeId>,
    probes: BTreeMap<NodeId, Probes>,
    /// Of the members that reply, even if late.
    round_trips: BTreeMap<NodeId, Duration>,
}

/// The requests for the status of another member.
#[derive(Clone)]
pub struct Probes {
    pub round_trips: Histogram,
    pub failures: u64,
}

impl Members {
    /// `data`: the directory of `node`. `urls`: where that serves clients.
    pub fn new(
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
            last: Default::default(),
            known: Mutex::new(known),
        }
    }

    pub fn named(self, names: Names, version: &str) -> Members {
        Members { names, version: version.to_owned(), ..self }
    }

    pub fn name(&self, node: NodeId, state: &State) -> String {
        let of_flags = || self.founder(node).map(|(name, _)| name.clone());
        let own = || self.names.own.clone().filter(|_| node == self.node);
        let name = state.seat(node).map_or_else(|| of_flags().or_else(own), |seat| seat.name);
        name.unwrap_or_else(|| node.to_string())
    }

    /// `listed`: the address in the roster.
    pub fn peer_urls(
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
    pub fn listed_address(&self, node: NodeId, address: SocketAddr) -> Option<SocketAddr> {
        Some(address)
            .filter(|_| !self.cluster.is_founder(node) || self.address(node) != Some(address))
    }

    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// [`Members::version`] without its last number.
    pub fn minor_version(&self) -> &str {
        self.version.rsplit_once('.').map_or("", |(minor, _)| minor)
    }

    pub fn stays_alone(&self) -> bool {
        self.names.stays_alone
    }

    fn founder(&self, node: NodeId) -> Option<&(String, String)> {
        self.names.founders.get(usize::from(node.0).checked_sub(1)?)
    }

    /// The last known URLs at which a member serves clients.
    pub fn urls(&self, node: NodeId) -> Vec<String> {
        locked(&self.known).urls.get(&node.0).cloned().unwrap_or_default()
    }

    /// The address of a member's datagrams, according to the cluster file.
    pub fn address(&self, node: NodeId) -> Option<SocketAddr> {
        self.cluster.node(node).ok().map(|node| node.address)
    }

    pub fn probes(&self) -> BTreeMap<NodeId, Probes> {
        locked(&self.known).probes.clone()
    }

    /// The latest round trip to a member; zero if it is down.
    pub(super) fn round_trip(&self, node: NodeId) -> Duration {
        locked(&self.known).round_trips.get(&node).copied().unwrap_or_default()
    }

    pub(super) fn longest_round_trip(&self) -> Duration {
        locked(&self.known).round_trips.values().copied().max().unwrap_or_default()
    }

    /// `round_trip`: none if the member has not replied.
    fn count_probe(&self, node: NodeId, round_trip: Option<Duration>) {
        let Known { probes, round_trips, silent, .. } = &mut *locked(&self.known);
        let of_node =
            probes.entry(node).or_insert(Probes { round_trips: Histogram::new(), failures: 0 });
        match round_trip {
            Some(round_trip) => {
                of_node.round_trips.record(round_trip);
                round_trips.insert(node, round_trip.min(ROUND_TRIP_MAX));
                silent.remove(&node);
            }
            None => of_node.failures += 1,
        }
    }

    /// Lets the next call of [`Front::statuses`] send new requests.
    pub(super) async fn forget_statuses(&self) {
        *self.last.lock().await = None;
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

    /// Takes the replies of a round.
    fn learn(&self, roster: &Roster, statuses: &BTreeMap<NodeId, Status>) {
        let Known { urls, quotas, silent, probes, round_trips, .. } = &mut *locked(&self.known);
        *silent = roster.members.iter().filter(|node| !statuses.contains_key(node)).collect();
        for (node, status) in statuses.iter().filter(|(node, _)| **node != self.node) {
            for (other, theirs) in &status.front.member_urls {
                if let Ok(other) = other.parse() {
                    urls.entry(other).or_insert_with(|| theirs.clone());
                }
            }
            urls.insert(node.0, status.front.client_urls.clone());
            quotas.insert(*node, status.front.quota_bytes.unwrap_or(u64::MAX));
        }
        let is_member = |node: NodeId| node == self.node || roster.members.position(node).is_some();
        // After a start, the first rosters may be old.
        urls.retain(|node, _| is_member(NodeId(*node)) || !silent.is_empty());
        quotas.retain(|node, _| is_member(*node));
        probes.retain(|node, _| is_member(*node));
        round_trips.retain(|node, _| is_member(*node));
        let lowest = quotas.values().copied().fold(self.own_quota_bytes, u64::min);
        self.quota_bytes.store(lowest, Ordering::Relaxed);
    }

    /// Writes the URLs, if they have changed.
    async fn store(&self) {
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
    /// Requests the status of all members.
    pub async fn statuses(&self, roster: &Roster) -> Statuses {
        let mut last = self.members.last.lock().await;
        if let Some((known, statuses, ended)) = &*last
            && known == roster
            && ended.elapsed() < FRESH
        {
            return statuses.clone();
        }
        let status = async |node| {
            let (sent, reply) = (Instant::now(), self.ask(node, None, Question::Status).await);
            let json = reply.and_then(|done| match done {
                Done::Status(json) => Some(json),
                _ => None,
            });
            if node != self.node {
                self.members.count_probe(node, json.as_ref().map(|_| sent.elapsed()));
            }
            Some((node, Status::parse(&json?)?))
        };
        let replies = join_all(roster.members.iter().map(status)).await;
        let statuses: Statuses = Arc::new(replies.into_iter().flatten().collect());
        // Otherwise the replies may be of any cluster.
        if self.state().cluster_id.is_some() {
            self.members.learn(roster, &statuses);
        }
        *last = Some((roster.clone(), statuses.clone(), Instant::now()));
        statuses
    }

    /// Returns the answers of the other members, in milliseconds. It does not wait for one that is down.
    pub(super) async fn ask_timers(&self, query: TimerQuery) -> Vec<u64> {
        let Some(roster) = self.state().roster.clone() else { return Vec::new() };
        let silent = locked(&self.members.known).silent.clone();
        let others = roster.members.iter().filter(|it| *it != self.node && !silent.contains(it));
        let answer = async |node| match self.ask(node, None, Question::Timer(query)).await? {
            Done::Found(bytes) => Some(u64::from_le_bytes(bytes[..].try_into().ok()?)),
            _ => None,
        };
        join_all(others.map(answer)).await.into_iter().flatten().collect()
    }
}

pub(super) async fn run(front: Arc<Front>) {
    let mut pause = FRESH;
    loop {
        sleep(pause).await;
        let Some(roster) = front.state().roster.clone() else { continue };
        let has_all = front.statuses(&roster).await.len() == roster.members.count();
        front.members.store().await;
        pause = INTERVALS[usize::from(has_all)].min(2 * pause);
    }
}

/// Measures the round trips to the members that do not reply in time, so that later requests wait long enough.
pub(super) async fn time_slow_ones(front: Arc<Front>) {
    loop {
        sleep(INTERVALS[0]).await;
        let silent = locked(&front.members.known).silent.clone();
        let time = async |node| {
            let sent = Instant::now();
            if front.ask_within(node, None, Question::Status, ROUND_TRIP_MAX).await.is_some() {
                front.members.count_probe(node, Some(sent.elapsed()));
            } else {
                locked(&front.members.known).round_trips.remove(&node);
            }
        };
        join_all(silent.into_iter().filter(|node| *node != front.node).map(time)).await;
    }
}

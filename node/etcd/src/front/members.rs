//! The status of each member, for the list of members and for the upgrade.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use node::client::{Completion, Done, Outcome, Pipeline, Request};
use node::config::{Cluster, Secret};
use node::protocol::{NodeId, Roster};
use serde_json::Value;
use tokio::time::sleep;
use tracing::debug;

use super::{Front, locked};

/// How long to wait for the status of a member.
const TIMEOUT: Duration = Duration::from_millis(300);
/// Calls within this time share one round of requests.
const FRESH: Duration = Duration::from_millis(200);
/// The time between two rounds without a call. They find the URLs of a member before it fails.
const INTERVAL: Duration = Duration::from_secs(5);

/// The status of the members that have replied.
pub type Statuses = Arc<BTreeMap<NodeId, Value>>;

pub struct Members {
    cluster: Cluster,
    secret: Option<Secret>,
    last: tokio::sync::Mutex<Round>,
    /// The last known URLs at which each member serves clients.
    urls: Mutex<BTreeMap<NodeId, Vec<String>>>,
}

#[derive(Default)]
struct Round {
    /// A client that knows the members of this roster.
    client: Option<(Roster, Pipeline)>,
    statuses: Statuses,
    ended: Option<Instant>,
}

impl Members {
    pub(super) fn new(
        cluster: &Cluster,
        secret: Option<Secret>,
        own: (NodeId, Vec<String>),
    ) -> Members {
        Members {
            cluster: cluster.clone(),
            secret,
            last: Default::default(),
            urls: Mutex::new([own].into()),
        }
    }

    /// Requests the status of all members.
    pub async fn statuses(&self, roster: &Roster) -> Statuses {
        let mut last = self.last.lock().await;
        let kept = last.client.take().filter(|(known, _)| known == roster);
        if kept.is_some() && last.ended.is_some_and(|ended| ended.elapsed() < FRESH) {
            last.client = kept;
            return last.statuses.clone();
        }
        let client = kept.map_or_else(|| self.connect(roster), Ok);
        let Ok((roster, mut pipeline)) =
            client.inspect_err(|error| debug!(%error, "cannot query the members"))
        else {
            return Statuses::default();
        };
        let query = move || (collect(&mut pipeline, &roster), (roster, pipeline));
        let Ok((statuses, client)) = tokio::task::spawn_blocking(query).await else {
            return Statuses::default();
        };
        for (node, status) in &statuses {
            let urls = status["client_urls"].as_array().into_iter().flatten();
            locked(&self.urls)
                .insert(*node, urls.filter_map(|url| Some(url.as_str()?.to_owned())).collect());
        }
        *last =
            Round { client: Some(client), statuses: statuses.into(), ended: Some(Instant::now()) };
        last.statuses.clone()
    }

    /// The last known URLs at which a member serves clients.
    pub fn urls(&self, node: NodeId) -> Vec<String> {
        locked(&self.urls).get(&node).cloned().unwrap_or_default()
    }

    /// The address of a member's datagrams, according to the cluster file.
    pub fn address(&self, node: NodeId) -> Option<SocketAddr> {
        self.cluster.node(node).ok().map(|node| node.address)
    }

    fn connect(&self, roster: &Roster) -> io::Result<(Roster, Pipeline)> {
        let mut cluster = self.cluster.clone();
        for member in roster.members.list() {
            member.address.into_iter().for_each(|address| cluster.place(member.node, address));
        }
        Ok((roster.clone(), Pipeline::connect(&cluster, self.secret.as_ref(), TIMEOUT)?))
    }
}

pub(super) async fn run(front: Arc<Front>) {
    let mut pause = FRESH;
    loop {
        sleep(pause).await;
        pause = INTERVAL.min(2 * pause);
        let roster = front.state().roster.clone();
        if let Some(roster) = roster {
            front.members.statuses(&roster).await;
        }
    }
}

fn collect(pipeline: &mut Pipeline, roster: &Roster) -> BTreeMap<NodeId, Value> {
    roster.members.iter().for_each(|node| pipeline.submit(node.0.into(), Request::Status { node }));
    let mut statuses = BTreeMap::new();
    while pipeline.in_flight() > 0 {
        if let Some(Completion { tag, outcome: Outcome::Ok(Done::Status(json)), .. }) =
            pipeline.poll(TIMEOUT)
        {
            statuses.extend(
                serde_json::from_str(&json).ok().map(|status| (NodeId(tag as u16), status)),
            );
        }
    }
    statuses
}

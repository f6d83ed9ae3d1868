//! Raises a new cluster to level 2. Any other one waits for `kv upgrade`, because there is no way back.

use std::sync::Arc;
use std::time::Duration;

use quorate_core::kv::mvcc::Upgrade;
use tokio::time::sleep;
use tracing::{info, warn};

use super::pump::Request;
use super::{Front, Share, State};

const PAUSE: Duration = Duration::from_millis(250);

/// Whether no client has ever written to the cluster.
pub(super) fn is_new(state: &State) -> bool {
    state.store.key_count() == 0 && state.store.session_count() == 0
}

/// `asked_bytes`: the size of the history, if the user has chosen one.
pub(super) async fn run(front: Arc<Front>, asked_bytes: Option<u64>) {
    let upgrade = Upgrade { history_bytes: asked_bytes.unwrap_or(front.limits.history_bytes) };
    let mut warned = String::new();
    while front.state().store.level() == 1 {
        if let Some(obstacle) =
            attempt(&front, upgrade).await.filter(|obstacle| *obstacle != warned)
        {
            warn!("serves no keys yet, because the cluster is at level 1: {obstacle}");
            warned = obstacle;
        }
        sleep(PAUSE).await;
    }
    if !warned.is_empty() {
        info!("the cluster is at level 2");
    }
    // Also without a client, so that serializable reads work if the quorum is lost later.
    while front.local().await.is_err() {
        sleep(PAUSE).await;
    }
}

/// Proposes the upgrade if the cluster is new. Otherwise returns the obstacle, if one is known.
async fn attempt(front: &Front, upgrade: Upgrade) -> Option<String> {
    let confirmed = front.barrier().await;
    let state = confirmed.clone().unwrap_or_else(|_| front.state());
    let roster = state.roster.as_ref().filter(|_| state.store.level() == 1)?;
    if !is_new(&state) {
        return Some("it has been in use; when all nodes run this release, run: kv upgrade".into());
    }
    let statuses = front.statuses(roster).await;
    // Without a leader, the node itself logs what it waits for.
    confirmed.ok()?;
    if let Some(node) = roster.members.iter().find(|node| !statuses.contains_key(node)) {
        return Some(format!("{node} does not reply; start it"));
    }
    front.request(Request::Upgrade(upgrade), 0, Share::Small).await.ok()?;
    info!("raised the new cluster to level 2");
    None
}

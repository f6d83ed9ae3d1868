//! Edits the registry. The first edit raises the cluster to level 3.

use std::sync::Arc;
use std::time::{Duration, Instant};

use quorate_core::kv::mvcc::{Operation, Refusal};
use tokio::time::sleep;
use tonic::Code;
use tracing::info;

use super::{Front, PAUSE, State};
use crate::error::{Error, Result};
use crate::users::Edit;

/// The size of the registry. All users must fit into the one operation that restores them.
const BYTES_MAX: u64 = 4 << 20;
const NAME_BYTES_MAX: usize = 4 << 10;
/// The time for which a member may be silent before level 3 is refused.
const SILENCE_MAX: Duration = Duration::from_secs(2);

impl Front {
    /// Makes the edits that `edits` returns for a state, if the registry is still as it was then; otherwise tries
    /// again. Returns a state with them, unless this node lags.
    pub(crate) async fn register(
        &self,
        edits: impl Fn(&State) -> Result<Vec<Edit>>,
    ) -> Result<Arc<State>> {
        let (_turn, deadline) = (self.registering.lock().await, Instant::now() + self.timeout);
        let mut raised = None;
        while Instant::now() < deadline {
            let state = match raised.take() {
                Some(state) => state,
                None => self.confirmed().await?,
            };
            let (edits, version) = (edits(&state)?, state.view().registry().version());
            if edits.is_empty() {
                return Ok(state);
            }
            check_size(&state, &edits)?;
            if version == 0 {
                self.check_members_for_level_3(&state).await?;
                let (receipt, state) = self
                    .propose(&Operation::Register { version: Some(0), edits: Vec::new() })
                    .await?;
                raised = Some(self.reach(receipt.applied, state).await?);
                info!("the cluster is at level 3");
                continue;
            }
            let edits = edits.iter().map(|(name, value)| (&name[..], value.as_deref())).collect();
            let (receipt, state) =
                self.propose(&Operation::Register { version: Some(version), edits }).await?;
            if receipt.result != Err(Refusal::Outdated) {
                receipt.result?;
                return Ok(self.reach(receipt.applied, state.clone()).await.unwrap_or(state));
            }
        }
        Err(Error::Busy)
    }

    async fn check_members_for_level_3(&self, state: &State) -> Result<()> {
        let (roster, started) = (state.roster.as_ref().ok_or(Error::NoLeader)?, Instant::now());
        let obstacle = loop {
            let statuses = self.statuses(roster).await;
            let Some(node) = roster.members.iter().find(|node| !statuses.contains_key(node)) else {
                return Ok(());
            };
            let name = self.members.name(node, state);
            if started.elapsed() > SILENCE_MAX.max(self.election_timeout) {
                break format!("{name:?} does not reply; start it, or remove it");
            }
            sleep(PAUSE).await;
        };
        let why = format!("all members must support level 3 for this call, but {obstacle}");
        Err(Error::Transport(Code::FailedPrecondition, why))
    }
}

/// A full registry can still shrink, and get the few bytes of its other items.
fn check_size(state: &State, edits: &[Edit]) -> Result<()> {
    let registry = state.view().registry();
    let size =
        |name: &[u8], value: Option<&[u8]>| value.map_or(0, |it| 8 + name.len() + it.len()) as u64;
    let added: u64 = edits.iter().map(|(name, value)| size(name, value.as_deref())).sum();
    let removed: u64 = edits.iter().map(|(name, _)| size(name, registry.get(name))).sum();
    let grows_users =
        added > removed && edits.iter().any(|(name, _)| name == crate::users::REVISION);
    if edits.iter().any(|(name, _)| name.len() > NAME_BYTES_MAX) {
        return Err(Error::LargeRequest);
    }
    let limit_bytes = if grows_users { BYTES_MAX } else { BYTES_MAX + (1 << 20) };
    match added <= removed || registry.size_bytes() + added - removed <= limit_bytes {
        true => Ok(()),
        false => Err(Error::Transport(
            Code::ResourceExhausted,
            "users, roles and members would take more than 4 MiB; delete some".into(),
        )),
    }
}

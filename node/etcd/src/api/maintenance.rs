//! The status of this node, the alarm, hashes, and the maintenance that this store does not need.

use quorate_core::kv::mvcc::Stamp;

use super::Client;
use crate::error::{Error, Result};
use crate::front::{ALARMS, Front, State};
use crate::proto::alarm_request::AlarmAction;
use crate::proto::{
    AlarmMember, AlarmRequest, AlarmResponse, AlarmType, Empty, HashRequest, HashResponse,
    HeaderResponse, HealthCheckResponse, StatusResponse,
};

pub(crate) async fn status(client: Client, _: Empty) -> Result<StatusResponse> {
    let front = &client.front;
    let state =
        client.allowed_unless_legacy(front.latest().await?, |rights, _| rights.named()).await?;
    let errors = [
        (state.is_removed, Error::Removed),
        (state.is_withdrawn, Error::Withdrawn),
        (!state.is_removed && state.leader.is_none(), Error::NoLeader),
        (!state.is_removed && state.store.level() == 1, Error::NotUpgraded),
        (!state.is_removed && state.is_restoring, Error::RESTORING),
    ];
    // As the quota counts it. Clients divide by it.
    let size_bytes = state.store.memory_bytes().max(1) as i64;
    let alarms = alarmed(front, &state).into_iter().filter(|_| !state.is_removed);
    Ok(StatusResponse {
        header: front.header(&state, state.revision()),
        version: front.members.version.clone(),
        db_size: size_bytes,
        db_size_in_use: size_bytes,
        leader: state.leader.map_or(0, |leader| state.member_id(leader)),
        raft_index: state.applied.0,
        raft_applied_index: state.applied.0,
        raft_term: state.round,
        errors: errors
            .into_iter()
            .filter(|(holds, _)| *holds)
            .map(|(_, error)| error.message())
            .chain(alarms.map(|id| format!("memberID:{id} alarm:NOSPACE ")))
            .collect(),
        is_learner: !state.votes(front.node),
    })
}

/// The ids of the members that have an alarm.
fn alarmed(front: &Front, state: &State) -> Vec<u64> {
    let own = alarmed_by_quota(front, state);
    Vec::from_iter(state.alarms().filter(|id| own != Some(*id)).chain(own))
}

/// The id of this member, while the store is at its quota.
fn alarmed_by_quota(front: &Front, state: &State) -> Option<u64> {
    front.is_at_quota(state).then_some(front.member_id())
}

/// The only alarm is NOSPACE. One that a client has raised lasts until it is disarmed. That of the quota follows
/// the size of the store: while that is full it is back at once, as in etcd after the next write.
pub(crate) async fn alarm(client: Client, request: AlarmRequest) -> Result<AlarmResponse> {
    let (front, alarm) = (&client.front, AlarmType::Nospace.into());
    let mut state =
        client.allowed_unless_legacy(front.latest().await?, |rights, _| rights.named()).await?;
    let id = request.member_id;
    let mut ids = Vec::new();
    match (AlarmAction::try_from(request.action), AlarmType::try_from(request.alarm)) {
        (Ok(AlarmAction::Get), Ok(AlarmType::None | AlarmType::Nospace)) => {
            ids = alarmed(front, &state);
        }
        (Ok(action), Ok(AlarmType::Nospace)) => {
            let raises = action == AlarmAction::Activate;
            let was_raised =
                client.confirmed(|rights| rights.root()).await?.alarms().any(|it| it == id);
            let edit = ([ALARMS, id.to_string().as_bytes()].concat(), raises.then(Vec::new));
            if raises != was_raised {
                let edits =
                    |state: &State| client.rights(state)?.root().map(|()| vec![edit.clone()]);
                state = front.register(edits).await?;
            }
            ids.extend((raises || was_raised).then_some(id).or(alarmed_by_quota(front, &state)));
        }
        (Ok(AlarmAction::Activate), Ok(AlarmType::Corrupt)) => {
            return Err(Error::Unsupported("the alarm CORRUPT".into()));
        }
        (Ok(_), Ok(_)) => {}
        _ => return Err(Error::Malformed("an alarm has an unknown action or type".into())),
    }
    let alarms = ids.into_iter().map(|member_id| AlarmMember { member_id, alarm }).collect();
    Ok(AlarmResponse { header: front.header(&state, state.revision()), alarms })
}

/// Hashes the keys as they were at a revision, with their stamps. Unlike in etcd, earlier revisions do not count,
/// because members hold different amounts of them.
pub(crate) async fn hash_keys(
    client: Client,
    HashRequest { revision }: HashRequest,
) -> Result<HashResponse> {
    let front = client.front.clone();
    // A member without a leader reports what it has.
    drop(match front.state().leader {
        Some(_) => client.confirmed(|rights| rights.root()).await?,
        None => client.as_root().await?,
    });
    let permit = front.readers.clone().acquire_owned().await;
    let hash = move || {
        let _permit = permit;
        let state = front.state();
        client.rights(&state)?.root()?;
        let mut hash = 0;
        state.view().visit_all(revision.max(0), |key: &[u8], stamp: Stamp, value: &[u8]| {
            let sizes = [key.len() as u32, value.len() as u32].map(u32::to_le_bytes);
            let parts = [sizes.as_flattened(), key, &stamp.encode(), value];
            hash = parts.into_iter().fold(hash, crc32c::crc32c_append);
        })?;
        let header = front.header(&state, state.revision());
        Ok(HashResponse { header, hash, compact_revision: state.view().floor() })
    };
    tokio::task::spawn_blocking(hash).await.unwrap_or(Err(Error::Stopped))
}

pub(crate) async fn hash(client: Client, _: Empty) -> Result<HashResponse> {
    let response = hash_keys(client, HashRequest::default()).await?;
    Ok(HashResponse { compact_revision: 0, ..response })
}

/// There are no free pages.
pub(crate) async fn defragment(client: Client, _: Empty) -> Result<HeaderResponse> {
    let state = client.allowed(client.front.latest().await?, |rights| rights.root()).await?;
    Ok(HeaderResponse { header: client.front.header(&state, state.revision()) })
}

/// Replies *serving*, as etcd does whenever it accepts calls.
pub(crate) async fn health(_: Client, _: Empty) -> Result<HealthCheckResponse> {
    Ok(HealthCheckResponse { status: 1 })
}

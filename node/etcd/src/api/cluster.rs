//! The members, the status of this node, its alarm, and the maintenance that this store does not need.

use std::sync::Arc;

use node::protocol;

use crate::error::{Error, Result};
use crate::front::Front;
use crate::proto::alarm_request::AlarmAction;
use crate::proto::{
    AlarmMember, AlarmRequest, AlarmResponse, AlarmType, Empty, HeaderResponse,
    HealthCheckResponse, Member, MemberListRequest, MemberListResponse, StatusResponse,
};

pub async fn members(front: Arc<Front>, request: MemberListRequest) -> Result<MemberListResponse> {
    let state = if request.linearizable { front.barrier().await? } else { front.latest().await? };
    let roster = state.roster.clone().ok_or(Error::NoLeader)?;
    drop(state);
    front.statuses(&roster).await;
    let member = |&protocol::Member { node, votes, address, .. }: &protocol::Member| Member {
        id: node.0.into(),
        name: front.members.name(node),
        peer_ur_ls: address
            .or(front.members.address(node))
            .map(|it| format!("udp://{it}"))
            .into_iter()
            .collect(),
        client_ur_ls: front.members.urls(node),
        is_learner: !votes,
    };
    let members = roster.members.list().iter().map(member).collect();
    Ok(MemberListResponse { header: front.header(&front.state(), 0), members })
}

pub async fn status(front: Arc<Front>, _: Empty) -> Result<StatusResponse> {
    let state = front.latest().await?;
    let errors = [
        (state.is_removed, Error::Removed),
        (!state.is_removed && state.leader.is_none(), Error::NoLeader),
        (!state.is_removed && state.store.level() == 1, Error::NotUpgraded),
    ];
    let members = state.roster.iter().flat_map(|roster| roster.members.list());
    // As the quota counts it. Clients divide by it.
    let size_bytes = state.store.memory_bytes().max(1) as i64;
    let alarm = front.is_full(&state).then(|| format!("memberID:{} alarm:NOSPACE ", front.node.0));
    Ok(StatusResponse {
        header: front.header(&state, state.revision()),
        version: front.members.version.clone(),
        db_size: size_bytes,
        db_size_in_use: size_bytes,
        leader: state.leader.map_or(0, |leader| leader.0.into()),
        raft_index: state.applied.0,
        raft_applied_index: state.applied.0,
        raft_term: state.round,
        errors: errors
            .into_iter()
            .filter(|(holds, _)| *holds)
            .map(|(_, error)| error.message())
            .chain(alarm)
            .collect(),
        is_learner: !members.into_iter().any(|member| member.node == front.node && member.votes),
    })
}

/// The only alarm is NOSPACE, which follows the size of the store. So it cannot be raised; and while the store is
/// full it is back at once after it was disarmed, as in etcd after the next write.
pub async fn alarm(front: Arc<Front>, request: AlarmRequest) -> Result<AlarmResponse> {
    let (state, alarm) = (front.latest().await?, AlarmType::Nospace.into());
    let is_asked = match AlarmAction::try_from(request.action) {
        Ok(AlarmAction::Get) => [AlarmType::None.into(), alarm].contains(&request.alarm),
        Ok(AlarmAction::Deactivate) => request.alarm == alarm,
        Ok(AlarmAction::Activate) => {
            return Err(Error::Unsupported("the activation of an alarm".into()));
        }
        Err(_) => return Err(Error::Malformed("an alarm has an unknown action".into())),
    };
    let raised = AlarmMember { member_id: front.node.0.into(), alarm };
    let alarms = (is_asked && front.is_full(&state)).then_some(raised).into_iter().collect();
    Ok(AlarmResponse { header: front.header(&state, state.revision()), alarms })
}

/// Replies to Defragment and AuthStatus: there are no free pages and no users.
pub async fn nothing(front: Arc<Front>, _: Empty) -> Result<HeaderResponse> {
    let state = front.latest().await?;
    Ok(HeaderResponse { header: front.header(&state, state.revision()) })
}

/// Replies *serving*, as etcd does whenever it accepts calls.
pub async fn health(_: Arc<Front>, _: Empty) -> Result<HealthCheckResponse> {
    Ok(HealthCheckResponse { status: 1 })
}

pub async fn authenticate(_: Arc<Front>, _: Empty) -> Result<Empty> {
    Err(Error::NoAuthentication)
}

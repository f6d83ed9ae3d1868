//! Leases. Grants, renewals and revocations are entries of the log.

use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream::FuturesOrdered;
use futures_util::{FutureExt, StreamExt, stream};
use quorate_core::kv::mvcc::{LeaseId, Operation, Refusal, TimerQuery};
use quorate_core::protocol::Index;

use super::{Client, Messages};
use crate::error::{Error, Result};
use crate::front::{Budget, Front, ReplyClass, Share, State};
use crate::proto::{
    self, Empty, HeaderResponse, LeaseGrantRequest, LeaseLeasesResponse, LeaseResponse,
    LeaseTimeToLiveRequest, LeaseTimeToLiveResponse,
};
use crate::users::{Right, Rights};

/// The shortest lease with the default timing of etcd, and the longest one.
const TTL_S_MIN: i64 = 2;
const TTL_S_MAX: i64 = 9_000_000_000;
/// A stream may always have this many renewals without a response. Further ones count as unread events.
const FEW_RENEWALS_MAX: usize = 128;
/// The memory of a renewal without a response.
const RENEWAL_BYTES: usize = 512;
/// A reply with more keys or leases waits for memory.
const FEW_ITEMS_MAX: usize = 256;

pub(crate) async fn grant(client: Client, request: LeaseGrantRequest) -> Result<LeaseResponse> {
    let front = &client.front;
    let is_legacy = front.limits.legacy_access;
    let may_grant = |rights: &Rights<'_>| if is_legacy { Ok(()) } else { rights.named() };
    drop(client.allowed(state_with_users(front).await?, may_grant).await?);
    if request.ttl > TTL_S_MAX {
        return Err(Error::LongLease);
    }
    // As in etcd, a lease outlasts an election.
    let election_s = (front.election_timeout.as_millis() * 3 / 2).div_ceil(1_000) as i64;
    let ttl = request.ttl.max(TTL_S_MIN).max(election_s);
    loop {
        let id = if request.id == 0 { fastrand::i64(1..) } else { request.id };
        let (receipt, state) = front
            .propose_checked(
                &Operation::Grant { lease: LeaseId(id), ttl_s: ttl as u64 },
                None,
                client.sender,
            )
            .await?;
        if receipt.result != Err(Refusal::LeaseExists) || id == request.id {
            receipt.result?;
            return Ok(LeaseResponse { header: front.header(&state, receipt.after), id, ttl });
        }
    }
}

pub(crate) async fn revoke(client: Client, lease: proto::LeaseId) -> Result<HeaderResponse> {
    let (front, lease) = (&client.front, LeaseId(lease.id));
    let check = |rights: &Rights<'_>, state: &State| {
        if !front.limits.legacy_access {
            rights.named()?;
        }
        rights.lease(Right::Write, state.view().lease(lease))
    };
    let (receipt, state) = client.propose(&Operation::Revoke(lease), check).await?;
    receipt.result?;
    Ok(HeaderResponse { header: front.header(&state, receipt.after) })
}

/// Reads all requests that memory allows, because expiries wait only for the renewals that a node has read. A
/// client renews all its leases over one stream, and that of Go repeats unanswered ones twice a second.
pub(crate) fn keep_alive(
    client: Client,
    requests: Messages<proto::LeaseId>,
) -> Messages<LeaseResponse> {
    let mut requests = requests.fuse();
    let mut renewals = FuturesOrdered::new();
    let responses = stream::poll_fn(move |context| {
        let budget = &client.front.events;
        while has_room_for_renewal(budget, renewals.len())
            && let Poll::Ready(Some(request)) = requests.poll_next_unpin(context)?
        {
            let is_counted = renewals.len() >= FEW_RENEWALS_MAX;
            let reserved = is_counted.then(|| budget.count(RENEWAL_BYTES));
            renewals.push_back(renew(client.clone(), request).map(|response| (response, reserved)));
        }

        if renewals.is_empty() && !requests.is_done() {
            // Frees the memory of the largest burst.
            renewals = FuturesOrdered::new();
            return Poll::Pending;
        }
        renewals.poll_next_unpin(context).map(|next| next.map(|(response, _reserved)| response))
    });
    responses.boxed()
}

/// An unknown lease has -1 seconds.
pub(crate) async fn time_to_live(
    client: Client,
    request: LeaseTimeToLiveRequest,
) -> Result<LeaseTimeToLiveResponse> {
    let front = &client.front;
    let (state, id) = (front.confirmed().await?, request.id);
    let state = client.allowed_unless_legacy(state, |rights, _| rights.named()).await?;
    let lease = LeaseId(id);
    let query = state.view().lease(lease).map(|it| TimerQuery { lease, renewed_at: it.renewed_at });
    drop(state);
    let left = match query {
        Some(query) => front.time_left(query).await,
        None => Duration::ZERO,
    };
    let listed = |state: &State| {
        let keys = state.view().lease(lease).filter(|_| request.keys).map(|it| it.keys());
        keys.map_or(0, |keys| keys.take(FEW_ITEMS_MAX + 1).count())
    };
    let state = with_room(front, listed).await?;
    if request.keys {
        let rights = client.rights(&state)?;
        rights.known().and_then(|()| rights.lease(Right::Read, state.view().lease(lease)))?;
    }
    let header = front.header(&state, state.revision());
    let Some(lease) = state.view().lease(lease).filter(|_| query.is_some()) else {
        return Ok(LeaseTimeToLiveResponse { header, id, ttl: -1, ..Default::default() });
    };
    let keys = lease.keys().take_while(|_| request.keys).map(Bytes::copy_from_slice).collect();
    // Some time has always passed, so this is below the granted seconds, as in etcd.
    let ttl = left.saturating_sub(Duration::from_millis(1)).as_secs() as i64;
    Ok(LeaseTimeToLiveResponse { header, id, ttl, granted_ttl: lease.ttl_s as i64, keys })
}

pub(crate) async fn list(client: Client, _: Empty) -> Result<LeaseLeasesResponse> {
    let front = &client.front;
    // etcd needs no quorum for this, so etcdctl would repeat it without end.
    let has_leader = front.state().leader.is_some();
    drop(if has_leader { front.confirmed().await? } else { front.local().await? });
    let state = with_room(front, |state| state.view().lease_count()).await?;
    let may_read_all = |rights: &Rights<'_>, state: &State| {
        rights.named()?;
        let mut leases = state.view().leases_from(Index::ZERO);
        leases.try_for_each(|(_, lease)| rights.lease(Right::Read, Some(lease)))
    };
    let state = client.allowed_unless_legacy(state, may_read_all).await?;
    let leases =
        state.view().leases_from(Index::ZERO).map(|(id, _)| proto::LeaseId { id: id.0 }).collect();
    Ok(LeaseLeasesResponse { header: front.header(&state, state.revision()), leases })
}

/// Returns a recent state. Just after a start, the latest one may lack the users.
async fn state_with_users(front: &Front) -> Result<Arc<State>> {
    match front.caught_up().await {
        // A node whose disk is being replaced has no state, and passes writes on.
        Ok(()) | Err(Error::Removed) => Ok(front.state()),
        Err(error) => Err(error),
    }
}

/// Returns the latest state, once there is memory for a reply with the items that `count` finds in it.
async fn with_room(front: &Front, count: impl Fn(&State) -> usize) -> Result<Arc<State>> {
    if count(&front.state()) > FEW_ITEMS_MAX && !front.replies.has_room() {
        drop(front.await_room(ReplyClass::Large).await?);
    }
    Ok(front.state())
}

/// Whether a stream with `count` renewals may read another. It leaves three quarters of the budget to others.
fn has_room_for_renewal(budget: &Budget, count: usize) -> bool {
    count < FEW_RENEWALS_MAX
        || count * RENEWAL_BYTES < budget.limit_bytes() / 4
            && budget.reserve(RENEWAL_BYTES, Share::Renewal).is_ok()
}

/// An unknown lease has zero seconds.
async fn renew(client: Client, proto::LeaseId { id }: proto::LeaseId) -> Result<LeaseResponse> {
    let front = &client.front;
    let may_renew = |rights: &Rights<'_>, state: &State| {
        rights.named()?;
        rights.lease(Right::Write, state.store.view().and_then(|view| view.lease(LeaseId(id))))
    };
    drop(client.allowed_unless_legacy(state_with_users(front).await?, may_renew).await?);
    let receipt = front.renew(LeaseId(id)).await?;
    let header = front.header(&front.state(), receipt.after);
    Ok(LeaseResponse { header, id, ttl: receipt.count as i64 })
}

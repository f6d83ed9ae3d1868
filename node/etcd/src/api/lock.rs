//! Locks, with the keys of etcd's own recipe, so that clients that lock by themselves exclude these.
//!
//! Each contender puts a key under the name of the lock, with its lease. The oldest key holds the lock, and
//! each other contender waits for the deletion of the one before it.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::TryStreamExt;
use node::kv::mvcc::{Refusal, Revision};
use tokio::runtime::Handle;

use super::{kv, lease, watch};
use crate::error::{Error, Result};
use crate::front::Front;
use crate::proto::compare::{CompareTarget, TargetUnion};
use crate::proto::range_request::{SortOrder, SortTarget};
use crate::proto::request_op::Request;
use crate::proto::watch_create_request::FilterType;
use crate::proto::{
    Compare, DeleteRangeRequest, HeaderResponse, LeaderKey, LeaseGrantRequest, LockRequest,
    LockResponse, PutRequest, RangeRequest, ResponseHeader, TxnRequest, TxnResponse, UnlockRequest,
    WatchCreateRequest,
};

/// The lease of a contender that brings none, as in etcd.
const TTL_S: i64 = 60;

/// Deletes the key of a contender whose call ends before its turn.
struct Contender {
    front: Arc<Front>,
    key: Option<LeaderKey>,
}

pub async fn lock(
    front: Arc<Front>,
    LockRequest { name, lease }: LockRequest,
) -> Result<LockResponse> {
    let (header, LeaderKey { key, .. }) = acquire(front, name, lease, Bytes::new()).await?;
    Ok(LockResponse { header, key })
}

pub async fn unlock(
    front: Arc<Front>,
    UnlockRequest { key }: UnlockRequest,
) -> Result<HeaderResponse> {
    let deleted = kv::delete_range(front, DeleteRangeRequest { key, ..Default::default() }).await?;
    Ok(HeaderResponse { header: deleted.header })
}

/// Puts the key of a contender, and waits until it is the oldest under `name`.
pub(super) async fn acquire(
    front: Arc<Front>,
    name: Bytes,
    lease: i64,
    value: Bytes,
) -> Result<(Option<ResponseHeader>, LeaderKey)> {
    let lease = match lease {
        0 => lease::grant(front.clone(), LeaseGrantRequest { ttl: TTL_S, id: 0 }).await?.id,
        given => given,
    };
    let key = Bytes::from([&name[..], format!("/{lease:x}").as_bytes()].concat());
    // In a task of its own, because the key must be deleted even if the client leaves during the put.
    let entered = tokio::spawn(enter(front.clone(), LeaderKey { name, key, rev: 0, lease }, value));
    let (own, mut contender) = entered.await.unwrap_or(Err(Error::Stopped))?;
    loop {
        let earlier =
            RangeRequest { max_create_revision: own.rev, ..by_age(&own.name, SortOrder::Descend) };
        let found =
            kv::range(front.clone(), RangeRequest { limit: 2, keys_only: true, ..earlier }).await?;
        let before = match &found.kvs[..] {
            [last, rest @ ..] if (&last.key, last.create_revision) == (&own.key, own.rev) => {
                rest.first()
            }
            _ => return Err(Error::Unknown("mutex: session is expired")),
        };
        let Some(before) = before else {
            contender.key = None;
            return Ok((found.header, own));
        };
        let start_revision = found.header.unwrap_or_default().revision + 1;
        let deletion = |key: &Bytes| {
            let (key, filters) = (key.clone(), vec![FilterType::Noput.into()]);
            changed(
                front.clone(),
                WatchCreateRequest { key, start_revision, filters, ..Default::default() },
            )
        };
        tokio::select! {
            result = deletion(&before.key) => result?,
            result = deletion(&own.key) => result?,
        };
    }
}

/// Runs `step` if the key of a contender is still the one that it has created.
pub(super) async fn if_present(
    front: Arc<Front>,
    own: &LeaderKey,
    step: Request,
) -> Result<TxnResponse> {
    let compare = Compare {
        target: CompareTarget::Create.into(),
        key: own.key.clone(),
        target_union: Some(TargetUnion::CreateRevision(own.rev)),
        ..Compare::default()
    };
    kv::txn(front, TxnRequest { compare: vec![compare], ..kv::of_step(step) }).await
}

/// Deletes the key of a contender.
pub(super) async fn leave(front: Arc<Front>, own: LeaderKey) -> Result<TxnResponse> {
    let delete = DeleteRangeRequest { key: own.key.clone(), ..Default::default() };
    if_present(front, &own, Request::RequestDeleteRange(delete)).await
}

/// Returns the read of the first contender for `name`, by the revision of its creation.
pub(super) fn by_age(name: &[u8], order: SortOrder) -> RangeRequest {
    RangeRequest {
        key: [name, b"/"].concat().into(),
        range_end: [name, b"0"].concat().into(),
        sort_target: SortTarget::Create.into(),
        sort_order: order.into(),
        limit: 1,
        ..RangeRequest::default()
    }
}

/// Waits for the first event of a watch, and returns its revision; zero if events were missed.
pub(super) async fn changed(front: Arc<Front>, create: WatchCreateRequest) -> Result<Revision> {
    let mut responses = watch::single(front, create);
    while let Some(response) = responses.try_next().await? {
        match response.events.first().and_then(|event| event.kv.as_ref()) {
            Some(kv) => return Ok(kv.mod_revision),
            None if response.compact_revision > 0 => return Ok(0),
            None if response.canceled => return Err(Error::Busy),
            None => {}
        }
    }
    Err(Error::Stopped)
}

/// Puts the key of a contender. If it exists, it keeps its place.
async fn enter(
    front: Arc<Front>,
    mut own: LeaderKey,
    value: Bytes,
) -> Result<(LeaderKey, Contender)> {
    let put = PutRequest {
        key: own.key.clone(),
        value,
        lease: own.lease,
        prev_kv: true,
        ..Default::default()
    };
    let put = kv::put(front.clone(), put).await.map_err(|error| match error {
        // etcd passes this error on from its inner client, without the code.
        Error::Refused(Refusal::NoLease) => Error::Unknown("etcdserver: requested lease not found"),
        error => error,
    })?;
    own.rev =
        put.prev_kv.map_or(put.header.unwrap_or_default().revision, |old| old.create_revision);
    Ok((own.clone(), Contender { front, key: Some(own) }))
}

impl Drop for Contender {
    fn drop(&mut self) {
        if let Some((own, runtime)) = self.key.take().zip(Handle::try_current().ok()) {
            // If this fails, the key ends with its lease.
            runtime.spawn(leave(self.front.clone(), own));
        }
    }
}

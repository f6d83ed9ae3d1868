//! Locks, with the keys of etcd's own recipe, so that clients that lock by themselves exclude these.
//!
//! Each contender puts a key under the name of the lock, with its lease. The oldest key holds the lock, and
//! each other contender waits for the deletion of the one before it.
//!
//! All calls with the same lease share one key, at any node: a client repeats a call that it has given up, and
//! the first one may be handled later than the second. So a call that ends early never deletes the oldest key,
//! which another call may have got as its lock. That key then ends with its lease, or with an Unlock.
//! After a timeout, a call deletes a key only once a receipt shows that its own put has created that.
//!
//! A cancelled Lock or Campaign call leaves the waiting contenders, even under overload.

use crate::front::Sender;
use bytes::Bytes;
use futures_util::TryStreamExt;
use quorate_core::kv::mvcc::{Refusal, Revision, Span};
use std::time::{Duration, Instant};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::time::timeout_at;
use tonic::Code;

use super::{Client, kv, lease, watch};
use crate::error::{Error, Result};
use crate::proto::compare::{CompareResult, CompareTarget, TargetUnion};
use crate::proto::range_request::{SortOrder, SortTarget};
use crate::proto::request_op::Request;
use crate::proto::response_op::Response;
use crate::proto::watch_create_request::FilterType;
use crate::proto::{
    Compare, DeleteRangeRequest, HeaderResponse, KeyValue, LeaderKey, LeaseGrantRequest,
    LockRequest, LockResponse, PutRequest, RangeRequest, RequestOp, ResponseHeader, TxnRequest,
    TxnResponse, UnlockRequest, WatchCreateRequest,
};
use crate::users::Right;

/// The lease of a contender that brings none, as in etcd.
const TTL_S: i64 = 60;
const EXPIRED: Error = Error::Unknown("mutex: session is expired");

/// Deletes the key of a contender whose call ends before its turn.
struct Contender {
    client: Client,
    key: Option<LeaderKey>,
    /// Whether the call has granted the lease, so that no other call can have the key.
    has_own_lease: bool,
}

/// The key of a contender, after its put.
struct Entered {
    header: Option<ResponseHeader>,
    own: LeaderKey,
    /// Whether an earlier call has created the key.
    is_adopted: bool,
    contender: Contender,
}

pub(crate) async fn lock(
    client: Client,
    LockRequest { name, lease }: LockRequest,
) -> Result<LockResponse> {
    let (header, LeaderKey { key, .. }) = acquire(client, name, lease, None).await?;
    Ok(LockResponse { header, key })
}

pub(crate) async fn unlock(
    client: Client,
    UnlockRequest { key }: UnlockRequest,
) -> Result<HeaderResponse> {
    let deleted = kv::delete_range(client, DeleteRangeRequest { key, ..Default::default() }).await;
    Ok(HeaderResponse { header: deleted.map_err(without_code)?.header })
}

/// Puts the key of a contender, and waits until it is the oldest under `name`. `value`: that of a candidate.
/// As in etcd, a candidate gets the header of its entry, and the holder of a lock that of its turn.
pub(super) async fn acquire(
    client: Client,
    name: Bytes,
    lease: i64,
    value: Option<Bytes>,
) -> Result<(Option<ResponseHeader>, LeaderKey)> {
    let has_own_lease = lease == 0;
    let lease = match lease {
        0 => lease::grant(client.clone(), LeaseGrantRequest { ttl: TTL_S, id: 0 }).await?.id,
        given => given,
    };
    let wanted = LeaderKey { key: key_of(&name, lease), name, rev: 0, lease };
    let mut is_repeated = false;
    loop {
        // In a task of its own, because the key must be deleted even if the client leaves during the put.
        let end = Instant::now() + client.front.timeout;
        let entering = tokio::spawn(enter(
            settled(client.clone(), end),
            wanted.clone(),
            value.clone(),
            has_own_lease,
        ));
        let entering = timeout_at(end.into(), entering).await.map_err(|_| Error::TimedOut)?;
        let Entered { header, own, is_adopted, mut contender } =
            match entering.unwrap_or(Err(Error::Stopped)) {
                Err(Error::Refused(Refusal::NoLease)) if is_repeated => return Err(EXPIRED),
                entered => entered.map_err(without_code)?,
            };
        contender.key = Some(own.clone());
        let turn = await_turn(&client, &own).await?;
        contender.key = None;
        match turn {
            Some(turn) => return Ok((if value.is_some() { header } else { Some(turn) }, own)),
            // The call that has created the key may have ended, and deleted it.
            None if is_adopted => is_repeated = true,
            None => return Err(EXPIRED),
        }
    }
}

/// Returns a client that learns whether its put has created the key, even if that happens after `end`.
fn settled(mut client: Client, end: Instant) -> Client {
    if let Sender::Client { connection, deadline } = client.sender {
        let deadline = deadline.map_or(end, |deadline| deadline.min(end));
        client.sender = Sender::Settled { connection, deadline };
    }
    client
}

/// Waits until a key is the oldest under its name. Returns the header of that read; none if the key is gone.
async fn await_turn(client: &Client, own: &LeaderKey) -> Result<Option<ResponseHeader>> {
    loop {
        let earlier =
            RangeRequest { max_create_revision: own.rev, ..by_age(&own.name, SortOrder::Descend) };
        let found =
            kv::range(client.clone(), RangeRequest { limit: 2, keys_only: true, ..earlier })
                .await?;
        let before = match &found.kvs[..] {
            [last, rest @ ..] if (&last.key, last.create_revision) == (&own.key, own.rev) => {
                rest.first()
            }
            _ => return Ok(None),
        };
        let Some(before) = before else { return Ok(Some(found.header.unwrap_or_default())) };
        let start_revision = found.header.unwrap_or_default().revision + 1;
        let deletion = |key: &Bytes| {
            let (key, filters) = (key.clone(), vec![FilterType::Noput.into()]);
            changed(
                client.clone(),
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
    client: Client,
    own: &LeaderKey,
    step: Request,
) -> Result<TxnResponse> {
    kv::txn(client, guarded(own, step)).await.map_err(without_code)
}

/// Deletes the key of a contender.
pub(super) async fn leave(client: Client, own: LeaderKey) -> Result<TxnResponse> {
    if_present(client, &own, deletion_of(&own)).await
}

/// Deletes the key of a contender, unless it is the oldest.
async fn leave_queue(client: Client, own: LeaderKey) -> Result<TxnResponse> {
    let RangeRequest { key, range_end, .. } = by_age(&own.name, SortOrder::Ascend);
    let none_is_older = Compare {
        result: CompareResult::Greater.into(),
        target: CompareTarget::Create.into(),
        key,
        range_end,
        target_union: Some(TargetUnion::CreateRevision(own.rev - 1)),
    };
    let leave = RequestOp { request: Some(Request::RequestTxn(guarded(&own, deletion_of(&own)))) };
    kv::txn(
        client,
        TxnRequest { compare: vec![none_is_older], success: vec![], failure: vec![leave] },
    )
    .await
}

fn deletion_of(own: &LeaderKey) -> Request {
    Request::RequestDeleteRange(DeleteRangeRequest { key: own.key.clone(), ..Default::default() })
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
pub(super) async fn changed(client: Client, create: WatchCreateRequest) -> Result<Revision> {
    let key = create.key.clone();
    let mut responses = watch::single(client.clone(), create);
    while let Some(response) = responses.try_next().await? {
        match response.events.first().and_then(|event| event.kv.as_ref()) {
            Some(kv) => return Ok(kv.mod_revision),
            None if response.compact_revision > 0 => return Ok(0),
            None if response.canceled => {
                // The watch has lost its rights, or found no room.
                client
                    .allowed(client.front.local().await?, |rights| {
                        rights.span(Right::Read, Span::of(&key))
                    })
                    .await?;
                return Err(Error::Busy);
            }
            None => {}
        }
    }
    Err(Error::Stopped)
}

/// Returns `error` as etcd reports it for a lock or an election: a refusal has its text, but no code.
fn without_code(error: Error) -> Error {
    match error {
        Error::Invalid(_) | Error::Refused(_) if error.code() != Code::ResourceExhausted => {
            Error::Transport(Code::Unknown, error.message())
        }
        error => error,
    }
}

/// Returns the transaction that runs `step` if the key was created at `own.rev`; for zero, if it is missing.
fn guarded(own: &LeaderKey, step: Request) -> TxnRequest {
    let compare = Compare {
        target: CompareTarget::Create.into(),
        key: own.key.clone(),
        target_union: Some(TargetUnion::CreateRevision(own.rev)),
        ..Compare::default()
    };
    TxnRequest { compare: vec![compare], ..kv::of_step(step) }
}

/// Returns the key of a contender. As in Go, a negative number has a sign.
fn key_of(name: &[u8], lease: i64) -> Bytes {
    let sign = if lease < 0 { "-" } else { "" };
    [name, format!("/{sign}{:x}", lease.unsigned_abs()).as_bytes()].concat().into()
}

/// Runs `step` if the key of a contender is missing, and otherwise returns that key. `own.rev` must be zero.
async fn if_missing(
    client: Client,
    own: &LeaderKey,
    step: Request,
) -> Result<(Option<ResponseHeader>, Option<KeyValue>)> {
    let read = Request::RequestRange(RangeRequest { key: own.key.clone(), ..Default::default() });
    let request = TxnRequest { failure: kv::of_step(read).success, ..guarded(own, step) };
    let mut response = kv::txn(client, request).await?;
    let found = match kv::only_step(&mut response) {
        Response::ResponseRange(mut found) => found.kvs.pop(),
        _ => None,
    };
    Ok((response.header, found))
}

/// Puts the key of a contender, unless it exists. Then it keeps its place, and a candidate changes its value.
async fn enter(
    client: Client,
    mut own: LeaderKey,
    value: Option<Bytes>,
    has_own_lease: bool,
) -> Result<Entered> {
    let put = Request::RequestPut(PutRequest {
        key: own.key.clone(),
        value: value.clone().unwrap_or_default(),
        lease: own.lease,
        ..Default::default()
    });
    let created = if_missing(client.clone(), &own, put.clone()).await;

    let (header, old) = created?;
    own.rev = old.as_ref().map_or(header.unwrap_or_default().revision, |old| old.create_revision);
    // If its client has left by now, an adopted key is that of a call which may still wait.
    let is_adopted = old.is_some();
    let key = (!is_adopted).then(|| own.clone());
    let contender = Contender { client: client.clone(), key, has_own_lease };
    if old.zip(value).is_some_and(|(old, value)| old.value != value) {
        // If the key is gone by now, the wait for its turn reports that.
        if_present(client, &own, put).await?;
    }
    Ok(Entered { header, own, is_adopted, contender })
}

impl Drop for Contender {
    fn drop(&mut self) {
        if let Some((own, runtime)) = self.key.take().zip(Handle::try_current().ok()) {
            runtime.spawn(clean_up(self.client.clone(), own, self.has_own_lease));
        }
    }
}

/// Removes the key of a contender that has left, however long the cluster is unavailable. Otherwise the key would take
/// the lock, and keep it for as long as its lease is renewed.
async fn clean_up(mut client: Client, own: LeaderKey, has_own_lease: bool) {
    const PAUSE: Duration = Duration::from_millis(100);
    // Cleanups share the budget of renewals, which they must not use up.
    static PERMITS: Semaphore = Semaphore::const_new(64);
    let _permit = PERMITS.acquire().await;
    client.sender = Sender::Cleanup;
    loop {
        let left = if has_own_lease {
            leave(client.clone(), own.clone()).await
        } else {
            leave_queue(client.clone(), own.clone()).await
        };
        if !matches!(left, Err(Error::Busy | Error::NoLeader | Error::TimedOut)) {
            return;
        }
        tokio::time::sleep(PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_is_that_of_a_client_in_go() {
        assert_eq!(key_of(b"a", 255), "a/ff");
        assert_eq!(key_of(b"a", -255), "a/-ff");
        assert_eq!(key_of(b"", i64::MIN), "/-8000000000000000");
    }

    #[test]
    fn only_final_errors_lose_their_code() {
        let error = without_code(Refusal::NoLease.into());
        assert_eq!(error.code(), Code::Unknown);
        assert_eq!(error.message(), "etcdserver: requested lease not found");
        for error in [Error::NoLeader, Error::Busy, Refusal::PartsGone.into()] {
            assert_eq!(without_code(error.clone()), error);
        }
    }
}

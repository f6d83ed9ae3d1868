//! Reads and writes of keys. Each is a transaction.

use std::sync::Arc;

use prost::Message;
use quorate_core::kv::mvcc::{Invalid, LeaseId, Operation, Receipt, Refusal, Room, Step, Txn};

use super::reading::{Checked, Written, on_view};
use super::{Client, convert};
use crate::error::{Error, Result};
use crate::front::{Front, Reserved, State};
use crate::proto::request_op::Request;
use crate::proto::response_op::Response;
use crate::proto::{
    CompactionRequest, DeleteRangeRequest, DeleteRangeResponse, HeaderResponse, PutRequest,
    PutResponse, RangeRequest, RangeResponse, RequestOp, ResponseHeader, TxnRequest, TxnResponse,
};
use crate::users::{Right, Rights};

/// A reply with this many of the largest pairs is within all limits.
const FEW_KEYS_MAX: usize = 256;

pub(crate) async fn range(client: Client, mut request: RangeRequest) -> Result<RangeResponse> {
    request.revision = request.revision.max(0);
    let mut whole = txn(client, of_step(Request::RequestRange(request))).await?;
    let Response::ResponseRange(step) = only_step(&mut whole) else {
        unreachable!("it was a range")
    };
    Ok(RangeResponse { header: whole.header, ..step })
}

pub(crate) async fn put(client: Client, request: PutRequest) -> Result<PutResponse> {
    let lease = LeaseId(request.lease);
    let mut whole = match run(&client, of_step(Request::RequestPut(request)), lease).await {
        // Outside of a transaction, etcd checks the lease first.
        Err(Error::Refused(Refusal::NoKey)) if lease != LeaseId::NONE => {
            let exists = client.front.local().await?.view().lease(lease).is_some();
            Err(if exists { Refusal::NoKey } else { Refusal::NoLease }.into())
        }
        result => result,
    }?;
    let Response::ResponsePut(step) = only_step(&mut whole) else { unreachable!("it was a put") };
    Ok(PutResponse { header: whole.header, ..step })
}

pub(crate) async fn delete_range(
    client: Client,
    request: DeleteRangeRequest,
) -> Result<DeleteRangeResponse> {
    let mut whole = txn(client, of_step(Request::RequestDeleteRange(request))).await?;
    let Response::ResponseDeleteRange(step) = only_step(&mut whole) else {
        unreachable!("it was a delete")
    };
    Ok(DeleteRangeResponse { header: whole.header, ..step })
}

pub(crate) async fn txn(client: Client, request: TxnRequest) -> Result<TxnResponse> {
    run(&client, request, LeaseId::NONE).await
}

/// `lease`: that of a put outside of a transaction. As in etcd, a put needs the right to write all keys of its lease.
async fn run(client: &Client, request: TxnRequest, lease: LeaseId) -> Result<TxnResponse> {
    let front = &client.front;
    let txn = checked(&request, front.limits.sizes.steps, front.key_bytes_max)?;
    if !txn.may_write() {
        return read(client, Checked { request: &request, txn: &txn }).await;
    }
    if request.encoded_len() > front.limits.sizes.request_bytes {
        return Err(Error::LargeRequest);
    }
    // It would run, but this node could not build the reply.
    if !txn.has_plain_writes()
        && let Some(error) = front.state().standstill()
    {
        return Err(error);
    }
    let mut reserved = None;
    if txn.names_revision() || !txn.has_plain_writes() && may_have_large_reply(&txn, &front.state())
    {
        reserved =
            Some(Box::pin(check_reply(client, Checked { request: &request, txn: &txn })).await?);
    }
    let operation = Operation::Txn(txn);
    let Operation::Txn(txn) = &operation else { unreachable!("it was made above") };
    let mut leases = Vec::new();
    if !front.limits.legacy_access {
        collect_leases(txn, &mut leases);
    } else if lease != LeaseId::NONE {
        leases.push(lease);
    }
    if !leases.is_empty()
        && client.rights(&front.state()).is_ok_and(|rights| rights.root().is_err())
    {
        // The keys of the leases must be current.
        Box::pin(front.confirmed()).await?;
    }
    let check = |rights: &Rights<'_>, state: &State| {
        rights.txn(txn)?;
        leases.iter().try_for_each(|lease| rights.lease(Right::Write, state.view().lease(*lease)))
    };
    let (receipt, state) = client.propose(&operation, check).await?;
    receipt.result?;
    let header = front.header(&state, receipt.after);
    let response = match txn.plain_reply(&receipt) {
        Some(reply) => convert::txn_response(reply),
        None => {
            rebuild(front, Checked { request: &request, txn }, receipt, state, reserved).await?
        }
    };
    Ok(TxnResponse { header, ..response })
}

pub(crate) async fn compact(client: Client, request: CompactionRequest) -> Result<HeaderResponse> {
    let front = &client.front;
    let is_legacy = front.limits.legacy_access;
    drop(client.confirmed(|rights| if is_legacy { rights.known() } else { rights.root() }).await?);
    let (receipt, state) = front.propose(&Operation::Compact(request.revision)).await?;
    receipt.result?;
    Ok(HeaderResponse { header: front.header(&state, receipt.after) })
}

/// Adds the leases of all puts in both branches, each once.
fn collect_leases(txn: &Txn<'_>, leases: &mut Vec<LeaseId>) {
    for step in txn.success.iter().chain(&txn.failure) {
        match step {
            Step::Put(put) if put.lease != LeaseId::NONE && !leases.contains(&put.lease) => {
                leases.push(put.lease);
            }
            Step::Txn(nested) => collect_leases(nested, leases),
            _ => {}
        }
    }
}

/// Returns the transaction that consists of one step.
pub(super) fn of_step(step: Request) -> TxnRequest {
    TxnRequest { success: vec![RequestOp { request: Some(step) }], ..TxnRequest::default() }
}

/// Returns the transaction, or the error for its first fault.
fn checked(request: &TxnRequest, steps_max: usize, key_bytes_max: usize) -> Result<Txn<'_>> {
    let txn = convert::txn(request)?;
    txn.validate_within(steps_max, key_bytes_max).map_err(|invalid| match invalid {
        Invalid::LongKey => Error::LongKey(key_bytes_max),
        Invalid::EmptyKey => convert::missing_key(request).unwrap_or(Error::Invalid(invalid)),
        invalid => Error::Invalid(invalid),
    })?;
    if node::backup::mark::is_put_by(&txn) {
        return Err(Error::RESERVED_KEY);
    }
    Ok(txn)
}

pub(super) fn only_step(response: &mut TxnResponse) -> Response {
    response.responses.pop().and_then(|step| step.response).expect("each step has a response")
}

/// Whether all steps are reads that accept an old state, and there is one.
fn is_serializable(request: &TxnRequest) -> bool {
    let mut steps =
        request.success.iter().chain(&request.failure).map(|step| &step.request).peekable();
    steps.peek().is_some()
        && steps.all(|step| matches!(step, Some(Request::RequestRange(it)) if it.serializable))
}

async fn read(client: &Client, txn: Checked<'_>) -> Result<TxnResponse> {
    let (front, check) = (&client.front, |rights: &Rights<'_>| rights.txn(txn.txn));
    let state = match is_serializable(txn.request) {
        true => client.allowed(front.local().await?, check).await?,
        false => client.confirmed(check).await?,
    };
    let header = front.header(&state, 0).unwrap_or_default();
    let reader = client.clone();
    let checked_version = state.registry_version();
    let read = move |state: &State, txn: &Txn<'_>, room: Room<'_>| {
        // A read that has waited for memory or for a thread gets a later state.
        state.check_restored()?;
        if state.registry_version() != checked_version {
            reader.rights(state)?.txn(txn)?;
        }
        // Without a reply, the read is repeated, or its call has ended.
        let reply = state.view().read(txn, room)?.ok_or(Error::Stopped)?;
        let header = Some(ResponseHeader { revision: state.revision(), ..header });
        Ok(TxnResponse { header, ..convert::txn_response(reply) })
    };
    on_view(front, txn, state, None, read).await?.0
}

fn may_have_large_reply(txn: &Txn<'_>, state: &State) -> bool {
    state.store.view().is_none_or(|view| !view.is_quick(txn, view.revision(), FEW_KEYS_MAX))
}

/// Refuses a write that reads a revision beyond the history, or whose reply is too large. It would run, and then have
/// no reply. Returns the memory for the reply: while that waited after the write, the history could lose its pairs.
async fn check_reply(client: &Client, txn: Checked<'_>) -> Result<Reserved> {
    let lacks = |state: &State, txn: &Txn<'_>, room: Room<'_>| {
        state.view().rehearse(txn, room);
        state.view().lacks_revision_of(txn)
    };
    let state = client.confirmed(|rights| rights.txn(txn.txn)).await?;
    match on_view(&client.front, txn, state, None, lacks).await? {
        (true, _) => Err(Refusal::Compacted.into()),
        (false, reserved) => Ok(reserved),
    }
}

/// Returns the full reply to a transaction that has run. Without the history or the memory for that, its outcome
/// counts as unknown: any other error would claim that it did not run.
async fn rebuild(
    front: &Arc<Front>,
    txn: Checked<'_>,
    receipt: Receipt,
    state: Arc<State>,
    reserved: Option<Reserved>,
) -> Result<TxnResponse> {
    let has_changed = receipt.after > receipt.before;
    let reached = front.reach(receipt.applied, state).await;
    let state = reached.map_err(|error| if has_changed { Error::TimedOut } else { error })?;
    let reply = move |state: &State, txn: &Txn<'_>, room: Room<'_>| {
        state.view().reply(txn, &receipt, room).map(convert::txn_response)
    };
    let written = Written { before: receipt.before, reserved };
    let rebuilt = on_view(front, txn, state, Some(written), reply).await;
    rebuilt.ok().and_then(|(response, _)| response).ok_or(Error::TimedOut)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn put_of_a_reserved_key_is_refused_in_any_branch() {
        let put = PutRequest { key: node::backup::mark::KEY.into(), ..Default::default() };
        let inner =
            TxnRequest { failure: of_step(Request::RequestPut(put)).success, ..Default::default() };
        let outer = of_step(Request::RequestTxn(inner));
        assert_eq!(checked(&outer, 128, 64).unwrap_err(), Error::RESERVED_KEY);
    }

    #[test]
    fn empty_step_is_reported_in_its_turn() {
        let put = |key: &'static str, ignore_value| {
            let put = PutRequest {
                key: key.into(),
                value: "1".into(),
                ignore_value,
                ..Default::default()
            };
            RequestOp { request: Some(Request::RequestPut(put)) }
        };
        let error =
            |success| checked(&TxnRequest { success, ..Default::default() }, 128, 8).unwrap_err();
        let empty = RequestOp::default;
        assert_eq!(error(vec![put("a", false), empty(), put("", false)]), Refusal::NoKey.into());
        assert_eq!(error(vec![put("", false), empty()]), Error::Invalid(Invalid::EmptyKey));
        assert_eq!(error(vec![put("a", true), empty()]), Error::Invalid(Invalid::ValueGiven));
        assert_eq!(error(vec![empty(); 129]), Error::Invalid(Invalid::TooManySteps));
    }
}

//! Elections: a [lock] whose keys have values.

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use quorate_core::kv::mvcc::{Refusal, Revision};

use super::{Client, Messages, kv, lock};
use crate::error::{Error, Result};
use crate::proto::range_request::SortOrder;
use crate::proto::request_op::Request;
use crate::proto::{
    CampaignRequest, CampaignResponse, HeaderResponse, LeaderRequest, LeaderResponse,
    ProclaimRequest, PutRequest, RangeRequest, ResignRequest, WatchCreateRequest,
};

const NO_KEY: Error = Error::Unknown("\"leader\" field must be provided");

pub(crate) async fn campaign(client: Client, request: CampaignRequest) -> Result<CampaignResponse> {
    let (header, leader) =
        lock::acquire(client, request.name, request.lease, Some(request.value)).await?;
    Ok(CampaignResponse { header, leader: Some(leader) })
}

pub(crate) async fn proclaim(client: Client, request: ProclaimRequest) -> Result<HeaderResponse> {
    let own = request.leader.ok_or(NO_KEY)?;
    let put = PutRequest {
        key: own.key.clone(),
        value: request.value,
        lease: own.lease,
        ..Default::default()
    };
    match lock::if_present(client, &own, Request::RequestPut(put)).await? {
        response if response.succeeded => Ok(HeaderResponse { header: response.header }),
        _ => Err(Error::Unknown("election: not leader")),
    }
}

pub(crate) async fn resign(client: Client, request: ResignRequest) -> Result<HeaderResponse> {
    Ok(HeaderResponse { header: lock::leave(client, request.leader.ok_or(NO_KEY)?).await?.header })
}

pub(crate) async fn leader(client: Client, request: LeaderRequest) -> Result<LeaderResponse> {
    let (response, _) = leader_at(client, &request.name, 0).await?;
    if response.kv.is_some() { Ok(response) } else { Err(Error::Unknown("election: no leader")) }
}

/// Returns the leader, and then each further leader and each of their values.
pub(crate) fn observe(
    client: Client,
    requests: Messages<LeaderRequest>,
) -> Messages<LeaderResponse> {
    let of_name = move |LeaderRequest { name }| {
        let client = client.clone();
        stream::try_unfold(None, move |seen| next_leader(client.clone(), name.clone(), seen))
    };
    requests.take(1).map_ok(of_name).try_flatten().boxed()
}

/// The revision up to which an observer has looked, and that of the last value that it has reported.
type Seen = Option<(Revision, Revision)>;

async fn next_leader(
    client: Client,
    name: Bytes,
    mut seen: Seen,
) -> Result<Option<(LeaderResponse, Seen)>> {
    let RangeRequest { key, range_end, .. } = lock::by_age(&name, SortOrder::Ascend);
    loop {
        let (mut revision, reported) = seen.unwrap_or_default();
        if seen.is_some() {
            let (key, range_end, start_revision) = (key.clone(), range_end.clone(), revision + 1);
            let create =
                WatchCreateRequest { key, range_end, start_revision, ..Default::default() };
            revision = lock::changed(client.clone(), create).await?;
        }
        let (response, revision) = match leader_at(client.clone(), &name, revision).await {
            Err(Error::Refused(Refusal::Compacted)) => leader_at(client.clone(), &name, 0).await,
            result => result,
        }?;
        let modified = response.kv.as_ref().map_or(reported, |kv| kv.mod_revision);
        seen = Some((revision, modified));
        if modified != reported {
            return Ok(Some((response, seen)));
        }
    }
}

/// Reads the leader at a revision, or now if that is zero. Also returns the revision that it has read.
async fn leader_at(
    client: Client,
    name: &[u8],
    revision: Revision,
) -> Result<(LeaderResponse, Revision)> {
    let mut found =
        kv::range(client, RangeRequest { revision, ..lock::by_age(name, SortOrder::Ascend) })
            .await?;
    let revision = if revision > 0 { revision } else { found.header.unwrap_or_default().revision };
    Ok((LeaderResponse { header: found.header, kv: found.kvs.pop() }, revision))
}

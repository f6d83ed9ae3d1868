//! Requests the status of a node of etcd, and its hash of the keys.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde_json::{Value as Json, json};

use super::endpoint::{Endpoint, Error};
use super::grpc::Call;
use crate::clients::{Target, http, http2};
use crate::nodes::Digest;

pub(super) const PATH: &str = "/v3/maintenance/status";
pub(super) const HASH_PATH: &str = "/v3/maintenance/hashkv";

thread_local! {
    /// This thread's own connection to each node. A timeout on that of the clients would replace it.
    static CONNECTIONS: RefCell<BTreeMap<SocketAddr, Arc<http2::Connection>>> = RefCell::default();
}

/// `None` if the node does not reply in time.
pub(super) fn status(&Target { address, timeout, set, .. }: &Target<'_>) -> Option<Json> {
    // In virtual time, a new connection to the gateway for each request would be a fifth of the work of a run.
    if quorate_scheduler::guest::is_scheduled() && super::uses_grpc(set) {
        return through_kept_connection(address, timeout);
    }
    let reply = http::request(address, "POST", PATH, "{}", timeout).ok()?;
    serde_json::from_slice(&reply.body).ok()
}

/// The hash covers the revisions since the latest compaction, so both belong to the position. The gateway
/// has this call only from release 3.6 on.
pub(super) fn hash_of_keys(target: &Target<'_>) -> Result<Digest, String> {
    let endpoint = Endpoint::new(target.address, true);
    let reply = endpoint.call(HASH_PATH, &json!({}), target.timeout);
    let reply = reply.map_err(Error::text)?;
    // A field that is zero is not sent.
    let [revision, compacted, value] =
        [&reply["header"]["revision"], &reply["compact_revision"], &reply["hash"]]
            .map(|number| number.as_str().unwrap_or("0"));

    let mut position = format!("revision {revision}");
    if compacted.parse().is_ok_and(|compacted: i64| compacted > 0) {
        position += &format!(", compacted to {compacted}");
        // Without a live key, the hash includes the revisions that the compaction has not deleted yet.
        // Source: `WriteKeyValue` in etcd's `mvcc/hash.go`.
        if !has_live_key(&endpoint, revision, target.timeout)? {
            return Ok(Digest { position, value: String::from("empty") });
        }
    }
    Ok(Digest { position, value: value.to_string() })
}

/// Whether the node's own copy has any key at this revision.
fn has_live_key(endpoint: &Endpoint, revision: &str, timeout: Duration) -> Result<bool, String> {
    // A zero byte at both ends is the range of all keys.
    let mut first = super::range("\0", true);
    first["range_end"] = first["key"].clone();
    first["revision"] = json!(revision);
    first["limit"] = json!(1);
    let found = endpoint.call("/v3/kv/range", &first, timeout).map_err(Error::text)?;
    Ok(found["kvs"].get(0).is_some())
}

fn through_kept_connection(address: SocketAddr, timeout: Duration) -> Option<Json> {
    let kept = CONNECTIONS.with_borrow_mut(|connections| connections.remove(&address));
    // An error on the kept connection may only mean that the node was restarted.
    let (connection, status) = match kept.map(|kept| (request(&kept, timeout), kept)) {
        Some((Ok(status), kept)) => (kept, status?),
        Some((Err(_), _)) | None => {
            let connection = Arc::new(http2::Connection::open(address, timeout).ok()?);
            let status = request(&connection, timeout).ok()??;
            (connection, status)
        }
    };
    CONNECTIONS.with_borrow_mut(|connections| connections.insert(address, connection));
    Some(status)
}

/// `Ok(None)` after the timeout.
fn request(connection: &Arc<http2::Connection>, timeout: Duration) -> Result<Option<Json>, Error> {
    let not_sent = |error: std::io::Error| Error::NotSent(error.to_string());
    let deadline = Instant::now() + timeout;
    let mut call = Call::start(connection, PATH, None).map_err(not_sent)?;
    call.send(&json!({}), true, deadline).map_err(not_sent)?;
    call.receive(deadline)
}

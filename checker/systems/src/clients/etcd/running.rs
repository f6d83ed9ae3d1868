//! The first and the last request to a running etcd.

use std::io;

use base64::Engine;
use serde_json::json;

use super::endpoint::Error;
use super::{BASE64, Etcd, range, status};
use crate::clients::{Running, Target, http, needs_password};
use crate::nodes::NotReady;
use crate::running::risks::{FreeSpace, Hazard, Risk, Volume, lack_of_space};

pub(super) const RUNNING: Running =
    Running { check, hazards, free_space, create_schema: None, remove, needs_leader: false };

/// The default of `--quota-backend-bytes`.
const QUOTA_BYTES: f64 = (2_u64 << 30) as f64;

/// Parts of the errors with which etcd refuses a client that has no user.
const LOGIN_ERRORS: [&str; 2] = ["user name is empty", "permission denied"];

fn check(target: &Target<'_>) -> Result<Option<String>, NotReady> {
    let read = range(target.prefix.unwrap_or_default(), false);
    match Etcd::new(target).endpoint.call("/v3/kv/range", &read, target.timeout) {
        Ok(_) => Ok(status(target)
            .and_then(|status| status["header"]["cluster_id"].as_str().map(String::from))),
        Err(Error::Refused(why)) if LOGIN_ERRORS.iter().any(|part| why.contains(part)) => {
            Err(needs_password(&why))
        }
        Err(error) => Err(NotReady::Yet(error.text())),
    }
}

/// Source: etcd's manual, "Maintenance". At the quota of any member, an alarm stops all writes until an operator
/// ends it. Deleted keys take space until a compaction.
fn hazards(target: &Target<'_>, volume: Volume) -> io::Result<Vec<Hazard>> {
    lack_of_space(free_space(target), volume.written_bytes, Risk::Quota)
}

fn free_space(target: &Target<'_>) -> io::Result<Option<FreeSpace>> {
    let unreported = || {
        io::Error::new(
            io::ErrorKind::Unsupported,
            "it does not report its size; let it serve /metrics",
        )
    };
    let reply = match http::request(target.address, "GET", "/metrics", "", target.timeout) {
        Ok(reply) => reply,
        // The default quota must not replace that of a node which is only slow.
        Err(_) if status(target).is_some() => return Err(io::Error::other("no reply at /metrics")),
        Err(_) => return Err(unreported()),
    };
    let metrics = String::from_utf8_lossy(&reply.body);
    let metric = |name: &str| {
        metrics.lines().find_map(|line| line.strip_prefix(name)?.trim().parse::<f64>().ok())
    };
    let of_status = || status(target)?["dbSize"].as_str()?.parse().ok();
    let Some(used_bytes) = metric("etcd_mvcc_db_total_size_in_bytes").or_else(of_status) else {
        return Err(unreported());
    };
    let quota_bytes = match metric("etcd_server_quota_backend_bytes") {
        Some(..0.0) => return Ok(None),
        Some(0.0) | None => QUOTA_BYTES,
        Some(quota_bytes) => quota_bytes,
    };
    let bytes = (quota_bytes - used_bytes) as u64;
    Ok(Some(FreeSpace { risk: Risk::Quota, setting: "quota", bytes }))
}

fn remove(target: &Target<'_>, prefix: &str) -> io::Result<()> {
    let end = [prefix.as_bytes(), &[u8::MAX]].concat();
    let all = json!({ "key": BASE64.encode(prefix), "range_end": BASE64.encode(end) });
    let deleted = Etcd::new(target).endpoint.call("/v3/kv/deleterange", &all, target.timeout);
    deleted.map(drop).map_err(|error| io::Error::other(error.text()))
}

//! The first and the last request to a running etcd.

use std::io;

use base64::Engine;
use serde_json::json;

use super::endpoint::Error;
use super::{BASE64, Etcd, range, status};
use crate::clients::{Running, Target, needs_password};
use crate::nodes::NotReady;

pub(super) const RUNNING: Running =
    Running { check, create_schema: None, remove, needs_leader: false };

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

fn remove(target: &Target<'_>, prefix: &str) -> io::Result<()> {
    let end = [prefix.as_bytes(), &[u8::MAX]].concat();
    let all = json!({ "key": BASE64.encode(prefix), "range_end": BASE64.encode(end) });
    let deleted = Etcd::new(target).endpoint.call("/v3/kv/deleterange", &all, target.timeout);
    deleted.map(drop).map_err(|error| io::Error::other(error.text()))
}

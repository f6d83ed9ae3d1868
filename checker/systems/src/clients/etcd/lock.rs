//! Locks of etcd's lock service. As in its package `concurrency`, a client has one session: a lease
//! that it renews in the background, and to which all its locks belong.

use base64::Engine;
use serde_json::{Value as Json, json};

use super::{BASE64, Etcd, Performed, below};
use crate::clients::keep_alive::KeepAlive;
use crate::workloads::lock::{LEASE, LOST};
use crate::workloads::{Completion, Operation, number};

/// The state of a connection that uses locks.
pub(super) struct Locks {
    /// Whether the revision that created the key of a lock is its token, and guards its release.
    has_fencing: bool,
    /// The id of the lease, once there is one.
    session: Option<(Json, KeepAlive)>,
    /// The key that stands for the lock that is held, and its token if it has one.
    held: Option<(Json, Option<String>)>,
    /// Whether a call for the lock was given up. It may still create a key after the release.
    has_repeated: bool,
    /// The key whose put tests the lease.
    probed_key: String,
}

impl Locks {
    pub(super) fn new(has_fencing: bool, key_prefix: &str) -> Locks {
        let probed_key = format!("{key_prefix}lease-probe");
        Locks { has_fencing, session: None, held: None, has_repeated: false, probed_key }
    }
}

impl Etcd {
    pub(super) fn lock(&mut self, operation: &Operation) -> Performed {
        let performed = match operation.function.name {
            "acquire" => self.acquire(&operation.key_name()),
            _ => self.release(),
        };
        // The lease may have a key of which the client does not know.
        if performed.is_err() || self.locks.has_repeated && self.locks.held.is_none() {
            (self.locks.session, self.locks.has_repeated) = (None, false);
        }
        performed
    }

    fn acquire(&mut self, name: &str) -> Performed {
        // The service would wait for the holder, longer than an operation may take.
        if self.call("/v3/kv/range", &below(name), true)?["kvs"].is_array() {
            return Ok(Completion::NotExecuted(String::from("the lock is taken")));
        }
        let lock = json!({ "name": BASE64.encode(name), "lease": self.lease()? });
        let locked;
        (locked, self.locks.has_repeated) =
            self.endpoint.repeat("/v3/lock/lock", &lock, self.timeout);
        let key = locked.map_err(|error| error.completion(false))?["key"].take();
        if !self.locks.has_fencing {
            self.locks.held = Some((key, None));
            return Ok(Completion::DONE);
        }
        let found = self.call("/v3/kv/range", &json!({ "key": key }), true)?;
        let token = found["kvs"][0]["create_revision"].as_str().map(String::from);
        if token.is_none() {
            self.call("/v3/kv/put", &self.probe()?, true)?;
        }
        // Without a token the lock is lost already, which its release reports: no key has this revision.
        self.locks.held = Some((key, Some(token.clone().unwrap_or(String::from("-1")))));
        Ok(Completion::ok(token.as_deref().map(number)))
    }

    /// Returns a put that fails if the lease of the session has ended.
    fn probe(&self) -> Result<Json, Completion> {
        let (lease, _) = self.locks.session.as_ref().ok_or_else(expired)?;
        Ok(json!({ "key": BASE64.encode(&self.locks.probed_key), "lease": lease }))
    }

    fn release(&mut self) -> Performed {
        let (key, token) = self.locks.held.take().ok_or_else(expired)?;
        let Some(token) = token else {
            self.call("/v3/lock/unlock", &json!({ "key": key }), false)?;
            return Ok(Completion::DONE);
        };
        let guard = json!({ "key": key, "target": "CREATE", "create_revision": token });
        let delete = json!({ "request_delete_range": { "key": key } });
        // If the key is gone, this put decides at the same revision whether its lease is, too.
        let probe = json!({ "request_put": self.probe()? });
        let txn = json!({ "compare": [guard], "success": [delete], "failure": [probe] });
        let is_held = self.call("/v3/kv/txn", &txn, false)?["succeeded"] == true;
        Ok(Completion::ok((!is_held).then_some(LOST)))
    }

    /// The id of the lease of the session, which this starts if there is none.
    fn lease(&mut self) -> Result<Json, Completion> {
        if let Some((id, _)) = &self.locks.session {
            return Ok(id.clone());
        }
        // A lease without keys has no effect on any lock, so a timeout is as harmless as for a read.
        let id =
            self.call("/v3/lease/grant", &json!({ "TTL": LEASE.as_secs() }), true)?["ID"].take();
        let (endpoint, body) = (self.endpoint.clone(), json!({ "ID": id }));
        let renew = move || drop(endpoint.call("/v3/lease/keepalive", &body, LEASE / 2));
        let keep_alive = KeepAlive::start(renew);
        let keep_alive = keep_alive.map_err(|error| Completion::NotExecuted(error.to_string()))?;
        self.locks.session = Some((id.clone(), keep_alive));
        Ok(id)
    }
}

fn expired() -> Completion {
    Completion::NotExecuted(String::from("the lease has expired"))
}

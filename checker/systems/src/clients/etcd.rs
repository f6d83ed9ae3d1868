//! The client of etcd. It uses gRPC or the JSON gateway.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::{Value as Json, json};

use super::{Connection, Settings, Target, has_fencing};
use crate::workloads::{Completion, Operation, register};

mod endpoint;
mod grpc;
mod lock;
mod members;
mod protobuf;
mod queue;
mod running;
mod status;
mod transactions;
mod watch;

use endpoint::Endpoint;
pub(crate) use members::Rejoin;
use status::status;

pub(super) const CLIENT: super::BuiltIn = super::BuiltIn {
    name: "etcd",
    port: 2379,
    workloads: &[
        "register",
        "append",
        "set",
        "rw-register",
        "counter",
        "queue",
        "bank",
        "lock",
        "watch",
    ],
    connect: |target| Ok(Box::new(Etcd::new(target))),
    leads: Etcd::leads,
    digest: Some(status::hash_of_keys),
    running: running::RUNNING,
};

/// A connection to one node of etcd.
pub(crate) struct Etcd {
    endpoint: Endpoint,
    pub timeout: Duration,
    /// Whether a node answers reads from its own copy, which may be old.
    pub is_serializable: bool,
    /// Whether watchers send progress requests.
    requests_progress: bool,
    locks: lock::Locks,
}

impl Connection for Etcd {
    fn perform(&mut self, _process: u64, operation: &Operation) -> Completion {
        let performed = match operation.workload.name {
            "register" | "set" => {
                let (path, body) = self.request(operation);
                let replied = self.call(path, &body, operation.function.name == "read");
                replied.map(|body| completion(operation, &body))
            }
            "append" | "rw-register" => self.transaction(operation),
            "counter" => self.counter(operation),
            "bank" => self.bank(operation),
            "queue" => self.queue(operation),
            "lock" => self.lock(operation),
            "watch" => self.watch(operation),
            _ => Err(operation.unsupported()),
        };
        performed.unwrap_or_else(|failed| failed)
    }
}

/// The completion of an operation; an error if one of its requests has failed.
type Performed = Result<Completion, Completion>;

impl Etcd {
    fn new(&Target { address, timeout, set, prefix }: &Target<'_>) -> Etcd {
        Etcd {
            endpoint: Endpoint::new(address, uses_grpc(set)),
            timeout,
            is_serializable: set.get("reads").is_some_and(|reads| reads == "serializable"),
            requests_progress: set.get("progress").is_none_or(|progress| progress != "off"),
            locks: lock::Locks::new(has_fencing(set), prefix.unwrap_or_default()),
        }
    }

    /// Sends a request. Returns the body of the reply, or the outcome if the request failed.
    /// `only_reads`: whether the request changes nothing.
    fn call(&self, path: &str, body: &Json, only_reads: bool) -> Result<Json, Completion> {
        let replied = match only_reads {
            true => self.endpoint.repeat(path, body, self.timeout).0,
            false => self.endpoint.call(path, body, self.timeout),
        };
        replied.map_err(|error| error.completion(only_reads))
    }

    /// The path and the body of the request for an operation on a register or a set.
    fn request(&self, operation: &Operation) -> (&'static str, Json) {
        let (name, new) = (operation.key_name(), operation.text());
        match operation.names() {
            ("register", "read") => ("/v3/kv/range", range(&name, self.is_serializable)),
            (_, "write") => ("/v3/kv/put", put(&name, new)),
            (_, "delete") => ("/v3/kv/deleterange", json!({ "key": BASE64.encode(&name) })),
            (_, "cas") => {
                let (key, (old, new)) = (BASE64.encode(&name), register::swap(operation));
                let compare = match old {
                    Some(old) => {
                        json!({ "key": key, "target": "VALUE", "value": BASE64.encode(old) })
                    }
                    None => json!({ "key": key, "target": "CREATE", "create_revision": "0" }),
                };
                let put = json!({ "request_put": put(&name, new) });
                let read = json!({ "request_range": { "key": key } });
                let txn = json!({ "compare": [compare], "success": [put], "failure": [read] });
                ("/v3/kv/txn", txn)
            }
            // Each element has a key of its own, below that of the set.
            (_, "add") => ("/v3/kv/put", put(&format!("{name}/{new}"), new)),
            _ => {
                let mut range = below(&name);
                range["serializable"] = json!(self.is_serializable);
                ("/v3/kv/range", range)
            }
        }
    }

    /// Whether the node claims to lead, and its term. `None` if it does not reply.
    fn leads(target: &Target<'_>) -> Option<(bool, String)> {
        let status = status(target)?;
        let leader = status["leader"].as_str();
        let leads = leader.is_some() && leader == status["header"]["member_id"].as_str();
        Some((leads, status["raftTerm"].as_str().unwrap_or_default().to_string()))
    }
}

fn uses_grpc(set: &Settings) -> bool {
    set.get("transport").is_some_and(|transport| transport == "grpc")
}

/// The request to read the key `name`. `may_be_old`: whether the node may return its own copy.
fn range(name: &str, may_be_old: bool) -> Json {
    json!({ "key": BASE64.encode(name), "serializable": may_be_old })
}

/// The request to set the key `name`.
fn put(name: &str, value: &str) -> Json {
    json!({ "key": BASE64.encode(name), "value": BASE64.encode(value) })
}

/// The range of all keys below `name`.
fn below(name: &str) -> Json {
    // `0` is the character after the slash.
    let [key, end] = ['/', '0'].map(|last| BASE64.encode(format!("{name}{last}")));
    json!({ "key": key, "range_end": end })
}

fn completion(operation: &Operation, body: &Json) -> Completion {
    match operation.names() {
        ("register", "read") => Completion::ok(values(body).next()),
        ("set", "read") => Completion::Ok(values(body).collect()),
        (_, "cas") if body["succeeded"] != true => {
            Completion::mismatch(values(&body["responses"][0]["response_range"]).next())
        }
        _ => Completion::DONE,
    }
}

/// The values in the reply to a read.
fn values(range: &Json) -> impl Iterator<Item = String> {
    range["kvs"].as_array().into_iter().flatten().map(value)
}

/// The value of a key in a reply.
fn value(found: &Json) -> String {
    // The gateway leaves out an empty value.
    let value = BASE64.decode(found["value"].as_str().unwrap_or_default());
    String::from_utf8_lossy(&value.unwrap_or_default()).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clients::http;
    use crate::workloads::set::SET;

    /// The completion that the client derives from a reply of etcd 3.4.
    fn of(operation: Operation, status: u16, body: &str) -> Completion {
        let reply = http::Reply { status, body: body.as_bytes().to_vec() };
        let failed = |error: endpoint::Error| error.completion(operation.written_keys().is_empty());
        endpoint::accepted(&reply).map_or_else(failed, |body| completion(&operation, &body))
    }

    #[test]
    fn recorded_replies_are_understood() {
        let header =
            r#""header":{"cluster_id":"1","member_id":"2","revision":"9","raft_term":"2"}"#;
        let write = || register::write(7, "3.1".to_string());
        let cas = || register::cas(7, Some("1"), "2");
        let found = r#""kvs":[{"key":"azc=","create_revision":"2","version":"4","value":"My4x"}]"#;
        let found_text = || "3.1".to_string();
        let read = format!(r#"{{{header},{found},"count":"1"}}"#);
        assert_eq!(of(register::read(7), 200, &read), Completion::ok(found_text()));
        let none = format!("{{{header}}}");
        assert_eq!(of(register::read(7), 200, &none), Completion::DONE);
        assert_eq!(of(SET.call("read", 7, ()), 200, &read), Completion::ok([found_text()]));
        assert_eq!(of(write(), 200, &none), Completion::DONE);
        let swapped =
            format!(r#"{{{header},"succeeded":true,"responses":[{{"response_put":{{}}}}]}}"#);
        assert_eq!(of(cas(), 200, &swapped), Completion::DONE);
        let differs = format!(r#"{{{header},"responses":[{{"response_range":{{{found}}}}}]}}"#);
        assert_eq!(of(cas(), 200, &differs), Completion::mismatch(Some(found_text())));
        let missing = format!(r#"{{{header},"responses":[{{"response_range":{{}}}}]}}"#);
        assert_eq!(of(cas(), 200, &missing), Completion::mismatch(None));
    }

    #[test]
    fn only_errors_before_the_log_mean_that_a_write_did_not_happen() {
        let timeout = r#"{"error":"etcdserver: request timed out","code":14}"#;
        let busy = r#"{"error":"etcdserver: too many requests","code":8}"#;
        let write = || register::write(7, "3.1".to_string());
        assert!(matches!(of(write(), 503, timeout), Completion::Indeterminate(_)));
        assert!(matches!(of(write(), 429, busy), Completion::NotExecuted(_)));
        let busy_in_3_6 = r#"{"code":8,"message":"etcdserver: too many requests"}"#;
        assert_eq!(of(write(), 429, busy_in_3_6), of(write(), 429, busy));
        assert!(matches!(of(register::read(7), 503, timeout), Completion::NotExecuted(_)));
        assert!(matches!(of(write(), 502, "<html>"), Completion::Indeterminate(_)));
    }
}

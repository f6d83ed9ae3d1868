//! Converts the operations of Maelstrom's workloads to requests, and checks the form of each reply.
//! Source: <https://github.com/jepsen-io/maelstrom/blob/main/doc/workloads.md>

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};

use quorate_client::wire::NodeId;
use quorate_harness::load::FINAL_READERS;
use serde_json::{Value as Json, json};

use super::message::{excerpt, node_name};
use super::network::Shared;
use crate::clients::{Access, Client};
use crate::lock::lock;
use crate::workloads::{Completion, Found, Operation};

/// The codes of errors after which the operation has not happened. All others, also those of users, leave it open.
const DEFINITE: [u64; 9] = [1, 10, 11, 12, 14, 20, 21, 22, 30];
const KEY_DOES_NOT_EXIST: u64 = 20;
const PRECONDITION_FAILED: u64 = 22;

/// A client whose name for the nodes is that of its process: `c3` for process 3.
pub(super) struct NodeClient {
    network: Shared,
    highest: SharedOffsets,
    ids: Vec<NodeId>,
    access: Access,
    process: u64,
    /// Number of its requests.
    count: u64,
    /// The offset from which it polls each of its keys.
    offsets: Offsets,
}

/// An offset for each key of the workload `kafka`.
type Offsets = BTreeMap<String, i64>;

pub(super) type SharedOffsets = Arc<Mutex<HighestOffsets>>;

/// The highest offsets over all clients of a run.
#[derive(Default)]
pub(super) struct HighestOffsets {
    /// Those in replies to `send`.
    acknowledged: Offsets,
    /// Those in `commit_offsets` requests, whatever their outcome. The history lacks them if the reply is lost.
    processed: Offsets,
}

/// The form that a field of a reply must have: its name, a test, and the form in words.
type Field<'a> = (&'a str, &'a dyn Fn(&Json) -> bool, &'a str);

const fn any(name: &str) -> Option<Field<'_>> {
    Some((name, &|_| true, "any value"))
}

impl NodeClient {
    pub(super) fn new(
        network: Shared,
        highest: SharedOffsets,
        ids: Vec<NodeId>,
        access: Access,
    ) -> NodeClient {
        NodeClient { network, highest, ids, access, process: 0, count: 0, offsets: BTreeMap::new() }
    }

    fn result(&mut self, operation: &Operation) -> Result<Json, Completion> {
        let (key, argument) = (operation.key, &operation.argument);
        // An empty list is null in Go, and Maelstrom accepts that.
        let list = |name| Some((name, &is_list as &dyn Fn(&Json) -> bool, "a list"));
        let or_empty = |list: Json| if list.is_null() { json!([]) } else { list };
        match operation.names() {
            ("echo", _) => self.call(json!({ "type": "echo", "echo": argument }), any("echo")),
            ("unique-ids", _) => self.call(json!({ "type": "generate" }), any("id")),
            ("broadcast", "read") => {
                self.call(json!({ "type": "read" }), list("messages")).map(or_empty)
            }
            ("broadcast", _) => {
                self.call(json!({ "type": "broadcast", "message": argument }), None)
            }
            ("g-set", "read") => self.call(json!({ "type": "read" }), list("value")).map(or_empty),
            ("g-set", _) => self.call(json!({ "type": "add", "element": argument }), None),
            ("lin-kv", "read") => self.call(json!({ "type": "read", "key": key }), any("value")),
            ("lin-kv", "write") => {
                self.call(json!({ "type": "write", "key": key, "value": argument }), None)
            }
            ("lin-kv", _) => self.call(
                json!({ "type": "cas", "key": key, "from": argument[0], "to": argument[1] }),
                None,
            ),
            (_, "read") => {
                self.call(json!({ "type": "read" }), Some(("value", &Json::is_i64, "an integer")))
            }
            (_, "add") => self.call(json!({ "type": "add", "delta": argument }), None),
            (_, "send") => self.send(&argument[0][1], &argument[0][2]),
            (_, "poll") => self.poll(),
            (_, "assign") => self.assign(argument),
            (workload, _) => self.transact(argument, workload == "txn-list-append"),
        }
    }

    fn transact(&mut self, steps: &Json, has_lists: bool) -> Result<Json, Completion> {
        let is_same = |(asked, done): (&Json, &Json)| {
            let is_result =
                |value: &Json| if has_lists { is_list(value) } else { !value.is_array() };
            matches!(done.as_array().map(Vec::as_slice), Some([f, key, value])
                if (f, key) == (&asked[0], &asked[1]) && if f == "r" { is_result(value) } else { *value == asked[2] })
        };
        let is_completed = |done: &Json| {
            let both = steps.as_array().zip(done.as_array());
            both.is_some_and(|(asked, done)| {
                asked.len() == done.len() && asked.iter().zip(done).all(is_same)
            })
        };
        let result = if has_lists { "a list or null" } else { "a value or null" };
        let form = format!("the steps of the request, {steps}, with {result} in each read");
        self.call(json!({ "type": "txn", "txn": steps }), Some(("txn", &is_completed, &form)))
    }

    fn send(&mut self, key: &Json, message: &Json) -> Result<Json, Completion> {
        let request = json!({ "type": "send", "key": key, "msg": message });
        let offset = self.call(request, Some(("offset", &is_offset, "an integer")))?;
        if let (Some(key), Some(offset)) = (key.as_str(), offset.as_i64()) {
            raise(&mut lock(&self.highest).acknowledged, key, offset);
        }
        Ok(json!([["send", key, [offset, message]]]))
    }

    /// Polls, and commits the highest offsets.
    fn poll(&mut self) -> Result<Json, Completion> {
        let is_entry =
            |entry: &Json| entry.as_array().is_some_and(|it| it.len() == 2 && is_offset(&it[0]));
        let is_log = |log: &Json| {
            log.is_null() || log.as_array().is_some_and(|log| log.iter().all(is_entry))
        };
        let are_logs = |logs: &Json| is_map(logs, &is_log);
        let form = "an object with a list of [offset, message] for each key";
        let logs = self.call(
            json!({ "type": "poll", "offsets": self.offsets }),
            Some(("msgs", &are_logs, form)),
        )?;
        let mut logs = logs.as_object().cloned().unwrap_or_default();
        logs.retain(|_, log| log.get(0).is_some());
        let highest =
            |log: &Json| log.as_array()?.iter().filter_map(|entry| entry[0].as_i64()).max();
        let done = BTreeMap::from_iter(
            logs.iter().filter_map(|(key, log)| Some((key.clone(), highest(log)?))),
        );
        for (key, offset) in &done {
            raise(&mut lock(&self.highest).processed, key, *offset);
        }
        if !done.is_empty() {
            self.call(json!({ "type": "commit_offsets", "offsets": done }), None)?;
        }
        self.offsets.extend(done.into_iter().map(|(key, offset)| (key, offset + 1)));
        Ok(json!([["poll", logs]]))
    }

    /// Continues each key where this client left it, or else at its committed offset. Final polls read all,
    /// and get the offsets that they must reach.
    fn assign(&mut self, keys: &Json) -> Result<Json, Completion> {
        let keys = Vec::from_iter(keys.as_array().into_iter().flatten().filter_map(Json::as_str));
        if self.process >= FINAL_READERS {
            self.offsets = offsets_of(&keys, |_| Some(0));
            let highest = lock(&self.highest);
            let acknowledged = offsets_of(&keys, |key| highest.acknowledged.get(key).copied());
            return Ok(json!({ "acknowledged": acknowledged }));
        }

        let request = json!({ "type": "list_committed_offsets", "keys": keys });
        let are_offsets = |offsets: &Json| is_map(offsets, &is_offset);
        let form = "an object with an integer for each key";
        let reply = self.call(request, Some(("offsets", &are_offsets, form)))?;
        let committed = offsets_of(&keys, |key| reply[key].as_i64());

        self.offsets = offsets_of(&keys, |key| {
            // Some nodes report -1 if nothing is committed.
            let start = committed.get(key).copied().unwrap_or(0).max(0);
            Some(self.offsets.get(key).copied().unwrap_or(start))
        });
        let highest = lock(&self.highest);
        let processed = offsets_of(&keys, |key| highest.processed.get(key).copied());
        Ok(json!({ "committed": committed, "processed": processed }))
    }

    /// Sends a request, and returns the field of its reply; null if it has none.
    fn call(&mut self, mut request: Json, field: Option<Field<'_>>) -> Result<Json, Completion> {
        self.count += 1;
        request["msg_id"] = self.count.into();
        let (kind, Access { node, timeout, .. }) =
            (request["type"].as_str().unwrap_or_default(), self.access);
        let replies = lock(&self.network.0).request(self.process, node, &request);
        let replies = replies
            .ok_or_else(|| Completion::NotExecuted(format!("{} is down", node_name(node))))?;
        let Ok((by, mut reply)) = replies.recv_timeout(timeout) else {
            let stray = lock(&self.network.0).give_up(self.process);
            let instead = stray.map_or(String::new(), |id| {
                format!(" with `in_reply_to` {}, but only with {id}", self.count)
            });
            let name = node_name(node);
            return Err(Completion::Indeterminate(format!(
                "{name} did not reply to {kind}{instead}"
            )));
        };
        let in_words = |reply: &Json| {
            format!(
                "{} replied to {kind} with {}",
                node_name(by),
                excerpt(reply.to_string().as_bytes())
            )
        };
        let error_code = reply["code"].as_u64().filter(|_| reply["type"] == "error");
        let why = match (error_code, field) {
            (Some(KEY_DOES_NOT_EXIST), _) if kind == "read" && !request["key"].is_null() => {
                return Ok(Json::Null);
            }
            (Some(KEY_DOES_NOT_EXIST), _) if kind == "cas" => {
                return Err(Completion::Mismatch(Found::Missing));
            }
            (Some(PRECONDITION_FAILED), _) if kind == "cas" => {
                return Err(Completion::Mismatch(Found::Unknown));
            }
            (Some(code), _) if DEFINITE.contains(&code) => {
                return Err(Completion::NotExecuted(in_words(&reply)));
            }
            _ if reply["type"] == "error" && reply["code"].is_string() => {
                String::from("`code` of an error must be an integer")
            }
            _ if reply["type"] == "error" => {
                return Err(Completion::Indeterminate(in_words(&reply)));
            }
            _ if reply["type"] != format!("{kind}_ok") => {
                format!("expected the type {kind}_ok, or error")
            }
            (_, None) => return Ok(Json::Null),
            (_, Some((name, is_right, form))) => match reply.get_mut(name) {
                Some(value) if is_right(value) => return Ok(value.take()),
                Some(_) => format!("`{name}` of {kind}_ok must be {form}"),
                None => format!("{kind}_ok lacks the field `{name}`, which must be {form}"),
            },
        };
        lock(&self.network.0).refuse(by, kind, &reply, &why);
        Err(Completion::Indeterminate(in_words(&reply)))
    }
}

fn raise(offsets: &mut Offsets, key: &str, offset: i64) {
    let highest = offsets.entry(key.to_string()).or_insert(offset);
    *highest = offset.max(*highest);
}

/// Collects the offset of each key that has one.
fn offsets_of(keys: &[&str], offset: impl Fn(&str) -> Option<i64>) -> Offsets {
    keys.iter().filter_map(|key| Some((key.to_string(), offset(key)?))).collect()
}

fn is_list(value: &Json) -> bool {
    value.is_array() || value.is_null()
}

fn is_offset(value: &Json) -> bool {
    value.as_i64().is_some_and(|offset| offset < i64::MAX)
}

fn is_map(map: &Json, is_value: &dyn Fn(&Json) -> bool) -> bool {
    map.is_null() || map.as_object().is_some_and(|map| map.values().all(is_value))
}

impl Client for NodeClient {
    fn perform(&mut self, process: u64, operation: &Operation) -> Completion {
        self.process = process;
        let completion = self.result(operation).map_or_else(|failure| failure, Completion::Ok);
        if !completion.is_served() && !self.access.is_pinned {
            // Only the leader may serve.
            let at = self.ids.iter().position(|id| *id == self.access.node).unwrap_or(0);
            self.access.node = self.ids[(at + 1) % self.ids.len()];
        }
        completion
    }

    fn reconnect(&mut self) -> io::Result<()> {
        self.offsets.clear();
        Ok(())
    }

    fn current_node(&self) -> Option<NodeId> {
        Some(self.access.node)
    }
}

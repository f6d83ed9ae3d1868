//! The workloads that need one order. Here the first node or a service makes it, and the others pass requests on.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use crate::node::Node;

#[derive(Default)]
pub(crate) struct Single {
    /// The logs of `kafka`, or the lists of transactions.
    lists: BTreeMap<String, Vec<Json>>,
    committed: BTreeMap<String, u64>,
    /// With `prefetches`, the length of each log at the previous poll, by client and key.
    fetched: BTreeMap<(String, String), usize>,
    /// The requests that were passed on, by the id of their copy.
    waiting: BTreeMap<u64, Json>,
}

impl Single {
    pub(crate) fn pass_to_service(&mut self, node: &mut Node, message: &Json) {
        self.pass_on(node, if node.has("reads-stale") { "seq-kv" } else { "lin-kv" }, message);
    }

    pub(crate) fn handle(&mut self, node: &mut Node, message: &Json) {
        let (body, first) = (&message["body"], node.ids[0].clone());
        if node.id != first && !node.has("works-alone") {
            return self.pass_on(node, &first, message);
        }
        let offsets = || {
            serde_json::from_value::<BTreeMap<String, u64>>(body["offsets"].clone())
                .expect("offsets")
        };
        let reply = match body["type"].as_str().unwrap_or_default() {
            "send" => {
                let log =
                    self.lists.entry(body["key"].as_str().expect("a key").to_string()).or_default();
                log.push(body["msg"].clone());
                json!({ "offset": log.len() - 1 })
            }
            "poll" => {
                let poll = |(key, from): (String, u64)| {
                    let mut log = self.lists.get(&key).map_or(&[][..], Vec::as_slice);
                    if node.has("prefetches") {
                        let reader = (message["src"].to_string(), key.clone());
                        log = &log[..self.fetched.insert(reader, log.len()).unwrap_or(0)];
                    }
                    let log = log.iter().enumerate();
                    let log = log.skip(from as usize + usize::from(node.has("skips")));
                    (key, Json::from_iter(log.map(|entry| json!(entry))))
                };
                json!({ "msgs": Json::from_iter(offsets().into_iter().map(poll)) })
            }
            "commit_offsets" => {
                for (key, offset) in offsets() {
                    self.committed
                        .entry(key)
                        .and_modify(|old| *old = offset.max(*old))
                        .or_insert(offset);
                }
                json!({})
            }
            "list_committed_offsets" => {
                let keys = body["keys"].as_array().into_iter().flatten().filter_map(Json::as_str);
                let surplus = if node.has("invents-commits") { 1_000_000 } else { 0 };
                let offsets =
                    keys.filter_map(|key| Some((key, self.committed.get(key)? + surplus)));
                json!({ "offsets": Json::from_iter(offsets) })
            }
            _ => json!({ "txn": self.transact(body["txn"].clone()) }),
        };
        node.reply(message, reply);
    }

    fn transact(&mut self, mut steps: Json) -> Json {
        for step in steps.as_array_mut().into_iter().flatten() {
            let list = self.lists.entry(step[1].to_string()).or_default();
            match step[0] == "r" {
                true => step[2] = json!(list),
                false => list.push(step[2].clone()),
            }
        }
        steps
    }

    /// Passes a request on to `server`, or its reply back.
    fn pass_on(&mut self, node: &mut Node, server: &str, message: &Json) {
        let mut body = message["body"].clone();
        if let Some(request) = body["in_reply_to"].as_u64().and_then(|id| self.waiting.remove(&id))
        {
            return node.reply(&request, body);
        }
        let id = node.count();
        self.waiting.insert(id, message.clone());
        body["msg_id"] = id.into();
        node.send(server, &body);
    }
}

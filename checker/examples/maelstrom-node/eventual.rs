//! The workloads in which each node replies at once, from the facts that it has: sets, counters, and
//! transactions that read only committed values.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use crate::gossip::Gossip;
use crate::node::Node;

pub(crate) struct Eventual {
    pub gossip: Gossip,
    /// Number of the facts that `registers` contains.
    applied: usize,
    /// The value of each key, after the Lamport time and the node of its transaction.
    registers: BTreeMap<String, ((u64, String), Json)>,
    clock: u64,
}

impl Eventual {
    pub(crate) fn new(node: &Node) -> Eventual {
        Eventual { gossip: Gossip::new(node), applied: 0, registers: BTreeMap::new(), clock: 0 }
    }

    pub(crate) fn handle(&mut self, node: &mut Node, message: &Json) {
        let (body, facts) = (&message["body"], &self.gossip.facts);
        let is_dropped = node.has("drops") && node.count().is_multiple_of(3);
        let reply = match (body["type"].as_str().unwrap_or_default(), node.workload()) {
            ("gossip" | "got", _) => return self.gossip.handle(node, message),
            ("read", "broadcast") => json!({ "messages": facts }),
            ("read", "g-set") => json!({ "value": facts }),
            ("read", _) => {
                json!({ "value": facts.iter().filter_map(|fact| fact[2].as_i64()).sum::<i64>() })
            }
            ("txn", _) if node.has("needs-peers") && self.gossip.is_cut_off() => {
                json!({ "type": "error", "code": 11, "text": "a peer does not reply" })
            }
            ("txn", _) => json!({ "txn": self.transact(node, &body["txn"]) }),
            _ if is_dropped => json!({}),
            (_, workload) => {
                self.gossip.add(match workload {
                    "broadcast" => body["message"].clone(),
                    "g-set" => body["element"].clone(),
                    // The client and its request tell equal deltas apart.
                    _ => json!([message["src"], body["msg_id"], body["delta"]]),
                });
                json!({})
            }
        };
        node.reply(message, reply);
    }

    /// A fact is a whole transaction: its time, its node, and the last value of each key that it writes.
    fn transact(&mut self, node: &Node, steps: &Json) -> Json {
        for fact in &self.gossip.facts[self.applied..] {
            let (time, id, writes): (u64, String, BTreeMap<String, Json>) =
                serde_json::from_value(fact.clone()).expect("a transaction");
            self.clock = self.clock.max(time);
            for (key, value) in writes {
                let version = (time, id.clone());
                if self.registers.get(&key).is_none_or(|(old, _)| *old < version) {
                    self.registers.insert(key, (version, value));
                }
            }
        }
        self.applied = self.gossip.facts.len();
        let (mut steps, mut writes, mut first_writes) =
            (steps.clone(), BTreeMap::new(), BTreeMap::new());
        for step in steps.as_array_mut().into_iter().flatten() {
            let key = step[1].to_string();
            if step[0] == "w" {
                first_writes.entry(key.clone()).or_insert(step[2].clone());
                writes.insert(key, step[2].clone());
            } else if node.has("invents") {
                step[2] = json!(-1);
            } else if let Some(value) =
                writes.get(&key).or(self.registers.get(&key).map(|(_, value)| value))
            {
                step[2] = value.clone();
            }
        }
        if !writes.is_empty() {
            let writes = if node.has("keeps-first-write") { first_writes } else { writes };
            self.gossip.add(json!([self.clock + 1, node.id, writes]));
        }
        steps
    }
}

//! Queues as in etcd's package `recipes`: each element has a key of its own, and their revisions give
//! the order.

use serde_json::{Value as Json, json};

use super::{Etcd, Performed, below, put, value};
use crate::workloads::{Completion, Operation};

impl Etcd {
    pub(super) fn queue(&self, operation: &Operation) -> Performed {
        let (name, element) = (&operation.key_name(), operation.text());
        match operation.function.name {
            "enqueue" => {
                let put = put(&format!("{name}/{element}"), element);
                self.call("/v3/kv/put", &put, false).map(|_| Completion::DONE)
            }
            "dequeue" => self.dequeue(name),
            _ => {
                let mut all = below(name);
                all["prev_kv"] = json!(true);
                let deleted = self.call("/v3/kv/deleterange", &all, false)?;
                let mut all: Vec<&Json> =
                    deleted["prev_kvs"].as_array().into_iter().flatten().collect();
                all.sort_by_key(|one| one["mod_revision"].as_str()?.parse::<u64>().ok());
                Ok(Completion::Ok(all.into_iter().map(value).collect()))
            }
        }
    }

    /// Reads the oldest key, and claims it by deleting it.
    fn dequeue(&self, name: &str) -> Performed {
        let mut oldest = below(name);
        oldest["sort_target"] = json!("MOD");
        oldest["sort_order"] = json!("ASCEND");
        oldest["limit"] = json!("1");
        oldest["serializable"] = json!(self.is_serializable);
        let found = self.call("/v3/kv/range", &oldest, true)?;
        let Some(first) = found["kvs"].get(0) else { return Ok(Completion::DONE) };
        let deleted = self.call("/v3/kv/deleterange", &json!({ "key": first["key"] }), false)?;
        match deleted["deleted"] == "1" {
            true => Ok(Completion::ok(value(first))),
            false => Err(Completion::NotExecuted(String::from("another client took the element"))),
        }
    }
}

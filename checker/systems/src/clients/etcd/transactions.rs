//! Transactions as in etcd's package `concurrency`: read all keys at once, and then write the new
//! values unless a key has changed since.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine;
use serde_json::{Value as Json, json};

use super::{BASE64, Etcd, Performed, put, range, values};
use crate::clients::{SEPARATOR, account, elements};
use crate::workloads::{Completion, Operation, Step, bank, counter};

/// The keys of a transaction, with its own writes.
#[derive(Default)]
struct Keys {
    values: BTreeMap<String, String>,
    written: BTreeSet<String>,
}

impl Keys {
    fn get(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(String::as_str)
    }

    fn put(&mut self, name: &str, value: String) {
        self.values.insert(String::from(name), value);
        self.written.insert(String::from(name));
    }
}

impl Etcd {
    pub(super) fn transaction(&self, operation: &Operation) -> Performed {
        let (steps, has_lists) = (operation.steps(), operation.workload.name == "append");
        let only_reads = steps.iter().all(|step| step.new.is_none());
        self.transact(steps.iter().map(|step| step.key.to_string()), only_reads, |keys| {
            let mut read = Vec::new();
            for &Step { key, new, .. } in &steps {
                match (new, keys.get(key)) {
                    (None, old) if has_lists => read.push(json!(elements(old))),
                    (None, old) => read.push(json!(old)),
                    (Some(new), Some(old)) if has_lists => {
                        keys.put(key, format!("{old}{SEPARATOR}{new}"))
                    }
                    (Some(new), _) => keys.put(key, new.to_string()),
                }
            }
            Ok(operation.committed(read))
        })
    }

    pub(super) fn counter(&self, operation: &Operation) -> Performed {
        let (name, only_reads) = (&operation.key_name(), operation.function.name == "read");
        self.transact([name.clone()], only_reads, |keys| {
            if only_reads {
                return Ok(counter::sum(keys.get(name)));
            }
            keys.put(name, counter::incremented(keys.get(name))?);
            Ok(Completion::DONE)
        })
    }

    pub(super) fn bank(&self, operation: &Operation) -> Performed {
        let name = &operation.key_name();
        let Some(transfer) = bank::Transfer::of(operation) else {
            let all = (0..bank::ACCOUNTS).map(|number| account(name, number));
            return self.transact(all.clone(), true, |keys| {
                let stored = all.map(|account| keys.get(&account).map(String::from));
                Ok(Completion::Ok(bank::balances(stored)))
            });
        };
        let [from, to] = [transfer.from, transfer.to].map(|number| account(name, number));
        self.transact([from.clone(), to.clone()], false, |keys| {
            let [less, more] = transfer.apply([keys.get(&from), keys.get(&to)])?;
            keys.put(&from, less);
            keys.put(&to, more);
            Ok(Completion::DONE)
        })
    }

    /// Performs `body` on the keys `names`. `only_reads`: whether it writes none of them.
    fn transact(
        &self,
        names: impl IntoIterator<Item = String>,
        only_reads: bool,
        body: impl FnOnce(&mut Keys) -> Performed,
    ) -> Performed {
        let names = BTreeSet::from_iter(names);
        // In a transaction that writes, an old revision would only make the write fail.
        let may_be_old = self.is_serializable && only_reads;
        let read = |name: &String| json!({ "request_range": range(name, may_be_old) });
        let reads = json!({ "success": names.iter().map(read).collect::<Json>() });
        let found = self.call("/v3/kv/txn", &reads, true)?;
        let (mut keys, mut compare) = (Keys::default(), Vec::new());
        for (at, name) in names.into_iter().enumerate() {
            let range = &found["responses"][at]["response_range"];
            let revision = range["kvs"][0]["mod_revision"].as_str().unwrap_or("0");
            let key = BASE64.encode(&name);
            compare.push(json!({ "key": key, "target": "MOD", "mod_revision": revision }));
            keys.values.extend(values(range).next().map(|value| (name, value)));
        }
        let completion = body(&mut keys)?;
        if keys.written.is_empty() {
            return Ok(completion);
        }
        let put = |name: &String| json!({ "request_put": put(name, &keys.values[name]) });
        let puts: Json = keys.written.iter().map(put).collect();
        let txn = json!({ "compare": compare, "success": puts });
        match self.call("/v3/kv/txn", &txn, false)?["succeeded"] == true {
            true => Ok(completion),
            false => {
                Err(Completion::NotExecuted(String::from("a key has changed since it was read")))
            }
        }
    }
}

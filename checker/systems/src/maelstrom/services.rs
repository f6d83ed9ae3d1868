//! The services that nodes may use. No fault affects them.
//! Source: <https://github.com/jepsen-io/maelstrom/blob/main/doc/services.md>

use std::collections::{BTreeMap, HashMap};

use fastrand::Rng;
use serde_json::{Value as Json, json};

pub(super) const NAMES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];

/// Number of the latest states of `seq-kv` that a request may see.
const STATES: u64 = 32;

#[derive(Default)]
pub(super) struct Services {
    linearizable: HashMap<String, Json>,
    sequential: Sequential,
    /// The two replicas of `lww-kv`.
    eventual: [Replica; 2],
    timestamps: u64,
}

#[derive(Default)]
struct Sequential {
    /// The values of each key, by the number of the first state that has them.
    versions: HashMap<String, BTreeMap<u64, Json>>,
    latest: u64,
    /// The state that each caller saw last.
    seen: HashMap<String, u64>,
}

#[derive(Default)]
struct Replica {
    /// The values, each with the Lamport time of its write.
    values: HashMap<String, (u64, Json)>,
    /// The keys that the other replica may not know yet.
    changed: Vec<String>,
    clock: u64,
}

impl Services {
    /// Returns the body of the reply. `service`: one of [`NAMES`].
    pub(super) fn call(
        &mut self,
        service: &str,
        caller: &str,
        request: &Json,
        random: &mut Rng,
    ) -> Json {
        // Texts of JSON are equal only for equal types, and the fields of objects are sorted.
        let key = request["key"].to_string();
        let mut reply = match service {
            "lin-kv" => {
                let (reply, new) = apply(request, self.linearizable.get(&key));
                self.linearizable.extend(new.map(|new| (key, new)));
                reply
            }
            "seq-kv" => self.sequential.call(caller, key, request, random),
            "lww-kv" => self.call_eventual(key, request, random),
            _ if request["type"] == "ts" => {
                self.timestamps += 1;
                json!({ "type": "ts_ok", "ts": self.timestamps - 1 })
            }
            _ => error(10, "lin-tso supports only the type ts"),
        };
        reply["in_reply_to"] = request["msg_id"].clone();
        reply
    }

    fn call_eventual(&mut self, key: String, request: &Json, random: &mut Rng) -> Json {
        if random.bool() {
            self.eventual.swap(0, 1);
        }
        let [own, other] = &mut self.eventual;
        if random.u8(..4) == 0 {
            own.clock = own.clock.max(other.clock);
            for key in other.changed.drain(..) {
                let new = &other.values[&key];
                // Of two writes with the same time, the same one must win at both replicas.
                let rank = |(time, value): &(u64, Json)| (*time, value.to_string());
                if own.values.get(&key).is_none_or(|old| rank(old) < rank(new)) {
                    own.values.insert(key, new.clone());
                }
            }
        }
        let (reply, new) = apply(request, own.values.get(&key).map(|(_, value)| value));
        if let Some(new) = new {
            own.clock += 1;
            own.changed.push(key.clone());
            own.values.insert(key, (own.clock, new));
        }
        reply
    }
}

impl Sequential {
    /// A request that changes nothing takes place in any state since the last one that its caller saw.
    fn call(&mut self, caller: &str, key: String, request: &Json, random: &mut Rng) -> Json {
        let (seen, versions) = (
            self.seen.entry(caller.to_string()).or_default(),
            self.versions.entry(key).or_default(),
        );
        let oldest = self.latest.saturating_sub(STATES - 1);
        *seen = random.u64(oldest.max(*seen)..=self.latest);
        let old = versions.range(..=*seen).next_back().map(|(_, value)| value);
        let (reply, new) = apply(request, old);
        if new.is_none() || new.as_ref() == old {
            return reply;
        }
        self.latest += 1;
        *seen = self.latest;
        let (reply, new) = apply(request, versions.values().next_back());
        versions.extend(new.map(|new| (self.latest, new)));
        while versions.keys().nth(1).is_some_and(|second| *second <= oldest) {
            versions.pop_first();
        }
        reply
    }
}

/// Returns the reply to a request for a key with this value, and its new value.
fn apply(request: &Json, old: Option<&Json>) -> (Json, Option<Json>) {
    let swapped = || (json!({ "type": "cas_ok" }), Some(request["to"].clone()));
    match (request["type"].as_str(), old) {
        (Some("read"), Some(value)) => (json!({ "type": "read_ok", "value": value }), None),
        (Some("write"), _) => (json!({ "type": "write_ok" }), Some(request["value"].clone())),
        (Some("cas"), None) if request["create_if_not_exists"] == true => swapped(),
        (Some("cas"), Some(value)) if *value == request["from"] => swapped(),
        (Some("cas"), Some(value)) => {
            (error(22, &format!("current value {value} is not {}", request["from"])), None)
        }
        (Some("read" | "cas"), None) => (error(20, "key does not exist"), None),
        _ => (error(10, "this service supports only the types read, write and cas"), None),
    }
}

fn error(code: u8, text: &str) -> Json {
    json!({ "type": "error", "code": code, "text": text })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn caller(service: &'static str) -> impl FnMut(&str, Json) -> Json {
        let (mut services, mut random) = (Services::default(), Rng::with_seed(1));
        move |caller, request| services.call(service, caller, &request, &mut random)
    }

    #[test]
    fn cas_compares_types_too() {
        let mut call = caller("lin-kv");
        call("n0", json!({ "type": "write", "key": 1, "value": 1 }));
        let mut cas = |key: Json, from: Json| {
            call("n0", json!({ "type": "cas", "key": key, "from": from, "to": 2 }))["code"].as_u64()
        };
        assert_eq!(cas(json!(1), json!(true)), Some(22));
        assert_eq!(cas(json!(1), json!(1.0)), Some(22));
        assert_eq!(cas(json!("1"), json!(1)), Some(20));
        assert_eq!(cas(json!(1), json!(1)), None);
    }

    #[test]
    fn sequential_reads_lag_but_never_go_back_and_see_their_own_writes() {
        let (mut call, mut last, mut lags) = (caller("seq-kv"), 0, 0);
        for value in 1..200 {
            call("n0", json!({ "type": "write", "key": "k", "value": value }));
            assert_eq!(call("n0", json!({ "type": "read", "key": "k" }))["value"], value);
            let read =
                call("n1", json!({ "type": "read", "key": "k" }))["value"].as_u64().unwrap_or(0);
            assert!(read >= last);
            (last, lags) = (read, lags + u64::from(read < value));
        }
        assert!(lags > 50, "{lags}");
    }

    #[test]
    fn eventual_reads_go_back_but_agree_in_the_end() {
        let (mut call, mut reads) = (caller("lww-kv"), Vec::new());
        for value in 0..200 {
            if value < 100 {
                call("n0", json!({ "type": "write", "key": "k", "value": value }));
            }
            reads.push(call("n0", json!({ "type": "read", "key": "k" }))["value"].as_u64());
        }
        assert!(
            !reads.is_sorted() && reads[150..].iter().all(|read| *read == reads[199]),
            "{reads:?}"
        );
    }
}

//! The commands for all workloads but locks, and the meaning of their replies.

use std::io;

use serde_json::Value as Json;

use super::{Redis, Reply, command, failure};
use crate::workloads::{Completion, Operation, Step, bank, counter, register};

/// A script that replaces a value if it is the expected one. A missing key is `false`. Returns 1,
/// or the other value that it found.
const CAS: &str = "local now = redis.call('GET', KEYS[1]) \
                   if now ~= (ARGV[2] or false) then return now end \
                   redis.call('SET', KEYS[1], ARGV[1]) return 1";

/// A script that moves money between two fields of a hash. Its arguments are both accounts, the amount
/// and the opening balance. Returns whether the first account had enough.
const TRANSFER: &str = "local from = redis.call('HGET', KEYS[1], ARGV[1]) or ARGV[4] \
                        local to = redis.call('HGET', KEYS[1], ARGV[2]) or ARGV[4] \
                        if from - ARGV[3] < 0 then return 0 end \
                        redis.call('HSET', KEYS[1], ARGV[1], from - ARGV[3], ARGV[2], to + ARGV[3]) \
                        return 1";

impl Redis {
    pub(super) fn request(&mut self, operation: &Operation) -> io::Result<Reply> {
        let (key, new) = (&operation.key_name()[..], operation.text());
        match operation.names() {
            ("register" | "counter", "read") => self.call(&["GET", key]),
            (_, "write") => self.call(&["SET", key, new]),
            (_, "delete") => self.call(&["DEL", key]),
            (_, "cas") => {
                let (old, new) = register::swap(operation);
                self.call_with(&["EVAL", CAS, "1", key, new], old)
            }
            ("set", "add") => self.call(&["SADD", key, new]),
            ("set", _) => self.call(&["SMEMBERS", key]),
            ("counter", _) => self.call(&["INCR", key]),
            (_, "enqueue") => self.call(&["RPUSH", key, new]),
            (_, "dequeue") => self.call(&["LPOP", key]),
            (_, "drain") => {
                let steps = [command(&["LRANGE", key, "0", "-1"]), command(&["DEL", key])];
                self.transact(steps.into_iter())
            }
            ("bank", _) => match bank::Transfer::of(operation) {
                Some(bank::Transfer { from, to, amount, .. }) => {
                    let numbers = [from as i64, to as i64, amount, bank::OPENING_BALANCE];
                    self.call_with(&["EVAL", TRANSFER, "1", key], numbers)
                }
                None => self.call_with(&["HMGET", key], 0..bank::ACCOUNTS),
            },
            (workload, "txn") => {
                let step = |Step { key, new, .. }| match (workload, new) {
                    ("append", Some(element)) => command(&["RPUSH", key, element]),
                    ("append", None) => command(&["LRANGE", key, "0", "-1"]),
                    (_, Some(new)) => command(&["SET", key, new]),
                    (_, None) => command(&["GET", key]),
                };
                self.transact(operation.steps().into_iter().map(step))
            }
            (_, name) => Err(io::Error::other(format!("the client lacks the operation {name}"))),
        }
    }

    fn call_with(
        &mut self,
        first: &[&str],
        more: impl IntoIterator<Item: ToString>,
    ) -> io::Result<Reply> {
        let more: Vec<String> = more.into_iter().map(|word| word.to_string()).collect();
        self.call(&first.iter().copied().chain(more.iter().map(String::as_str)).collect::<Vec<_>>())
    }
}

pub(super) fn completion(operation: &Operation, reply: Reply) -> Completion {
    let is_error = |reply: &Reply| matches!(reply, Reply::Error(_));
    match (operation.names(), reply) {
        ((_, "read"), Reply::Error(error)) => Completion::NotExecuted(error),
        (("counter", "read"), reply @ (Reply::Bulk(_) | Reply::Nil)) => {
            counter::sum(reply.text().as_deref())
        }
        (("register", "read") | (_, "dequeue"), reply @ (Reply::Bulk(_) | Reply::Nil))
        | (("set", "read"), reply @ Reply::Array(_)) => Completion::Ok(json(reply)),
        (("bank", "read"), Reply::Array(all)) => {
            Completion::Ok(bank::balances(all.into_iter().map(Reply::text)))
        }
        ((_, "cas"), reply @ (Reply::Bulk(_) | Reply::Nil)) => Completion::mismatch(reply.text()),
        ((_, "transfer"), Reply::Integer(0)) => Completion::NotExecuted(format!(
            "account {} has too little",
            operation.argument["from"]
        )),
        ((_, "write"), Reply::Status(_))
        | ((_, "cas" | "delete" | "add" | "enqueue" | "transfer"), Reply::Integer(_)) => {
            Completion::DONE
        }
        ((_, name @ ("txn" | "drain")), Reply::Array(results)) if !results.iter().any(is_error) => {
            // Writes return a number or a status.
            let is_read = |result: &Reply| !matches!(result, Reply::Integer(_) | Reply::Status(_));
            let mut read = results.into_iter().filter(is_read).map(json);
            if name == "txn" { operation.committed(read) } else { Completion::ok(read.next()) }
        }
        (_, reply) => failure(reply),
    }
}

/// A value or a list as a result.
fn json(reply: Reply) -> Json {
    match reply {
        Reply::Array(elements) => elements.into_iter().filter_map(Reply::text).collect(),
        reply => reply.text().into(),
    }
}

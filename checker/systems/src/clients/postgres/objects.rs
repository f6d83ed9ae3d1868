//! The queries of all workloads, and the meaning of their rows. Keys and values contain no quotes.

use std::io;

use super::{Postgres, Rejection, Rows};
use crate::clients::{SEPARATOR, account, elements};
use crate::workloads::lock::LOST;
use crate::workloads::{Completion, Found, Operation, Step, bank, counter, number, register};

/// The end of an `INSERT` into `kv` of the value 1, which adds 1 if the row exists.
const OR_INCREMENT: &str = "ON CONFLICT (k) DO UPDATE SET v = kv.v::bigint + 1";

impl Postgres {
    /// Only reads return a row, and they always do.
    pub(super) fn transaction(&mut self, operation: &Operation) -> io::Result<Completion> {
        let has_lists = operation.workload.name == "append";
        let steps = operation.steps().into_iter().map(|Step { key, new, .. }| match new {
            None => get(key),
            Some(element) if has_lists => format!(
                "INSERT INTO kv VALUES ('{key}', '{element}') \
                 ON CONFLICT (k) DO UPDATE SET v = kv.v || '{SEPARATOR}' || excluded.v"
            ),
            Some(new) => put(key, new),
        });
        self.transact(&joined(steps), |rows| {
            let lists = rows.iter().map(|list| elements(list.as_deref()));
            Ok((
                String::new(),
                if has_lists { operation.committed(lists) } else { operation.committed(rows) },
            ))
        })
    }

    /// The client computes the new balances, as applications do. So only the isolation level keeps
    /// the total.
    pub(super) fn bank(&mut self, operation: &Operation) -> io::Result<Completion> {
        let name = &operation.key_name();
        let Some(transfer) = bank::Transfer::of(operation) else {
            let reads = joined((0..bank::ACCOUNTS).map(|number| get(&account(name, number))));
            return self.transact(&reads, |rows| {
                Ok((String::new(), Completion::Ok(bank::balances(rows))))
            });
        };
        let accounts = [transfer.from, transfer.to].map(|number| account(name, number));
        self.transact(&joined(accounts.iter().map(|account| get(account))), |rows| {
            let balances = transfer.apply([0, 1].map(|at| rows.get(at)?.as_deref()))?;
            let mut writes = [0, 1].map(|at| put(&accounts[at], &balances[at]));
            // Rows that are locked in one order cause no deadlocks.
            writes.sort();
            Ok((joined(writes.into_iter()), Completion::DONE))
        })
    }

    /// An advisory lock, which lasts as long as the connection. Its token is a counter.
    pub(super) fn lock(&mut self, operation: &Operation) -> io::Result<Completion> {
        let key = format!("{}{}", self.lock_space, operation.key);
        let name = operation.key_name();
        let is_acquire = operation.function.name == "acquire";
        let query = if is_acquire {
            format!(
                "INSERT INTO kv SELECT '{name}', 1 WHERE pg_try_advisory_lock({key}) \
                 {OR_INCREMENT} RETURNING v"
            )
        } else if std::mem::take(&mut self.holds_lock) {
            format!("SELECT NULL WHERE pg_advisory_unlock({key})")
        } else {
            return Ok(Completion::NotExecuted(String::from("the lock is not held")));
        };
        Ok(match self.query(&query)? {
            Ok(rows) if rows.is_empty() && is_acquire => {
                Completion::NotExecuted(String::from("the lock is taken"))
            }
            Ok(rows) if rows.is_empty() => Completion::ok(LOST),
            Ok(rows) => {
                self.holds_lock = is_acquire;
                Completion::ok(first(rows).filter(|_| self.has_fencing).as_deref().map(number))
            }
            // A rollback does not free the lock; the end of this connection does.
            Err(error) => Completion::Indeterminate(error.message),
        })
    }
}

/// The query of an operation that is one statement, which commits by itself.
pub(super) fn statement(operation: &Operation) -> Option<String> {
    let (key, new) = (&operation.key_name(), operation.text());
    Some(match operation.names() {
        ("register" | "counter", "read") => get(key),
        (_, "write") => put(key, new),
        (_, "delete") => format!("DELETE FROM kv WHERE k = '{key}'"),
        // Both return a row only if they changed it.
        (_, "cas") => match register::swap(operation) {
            (Some(old), new) => {
                format!("UPDATE kv SET v = '{new}' WHERE k = '{key}' AND v = '{old}' RETURNING v")
            }
            (None, new) => {
                format!(
                    "INSERT INTO kv VALUES ('{key}', '{new}') ON CONFLICT DO NOTHING RETURNING v"
                )
            }
        },
        ("set", "add") => format!("INSERT INTO elements VALUES ('{key}', '{new}')"),
        ("set", _) => format!("SELECT e FROM elements WHERE k = '{key}'"),
        ("counter", _) => format!("INSERT INTO kv VALUES ('{key}', 1) {OR_INCREMENT}"),
        (_, "enqueue") => format!("INSERT INTO queue (k, e) VALUES ('{key}', '{new}')"),
        // It waits for a locked row. With `SKIP LOCKED`, it could overtake a dequeue that is undone.
        (_, "dequeue") => format!(
            "DELETE FROM queue WHERE k = '{key}' AND id = \
             (SELECT id FROM queue WHERE k = '{key}' ORDER BY id LIMIT 1 FOR UPDATE) RETURNING e"
        ),
        (_, "drain") => format!(
            "WITH gone AS (DELETE FROM queue WHERE k = '{key}' RETURNING id, e) \
             SELECT e FROM gone ORDER BY id"
        ),
        _ => return None,
    })
}

/// The completion of a [`statement`].
pub(super) fn completion(operation: &Operation, reply: Result<Rows, Rejection>) -> Completion {
    match (operation.names(), reply) {
        ((_, "read"), Err(error)) => Completion::NotExecuted(error.message),
        (_, Err(error)) => error.completion(),
        (("register", "read") | (_, "dequeue"), Ok(rows)) => Completion::ok(first(rows)),
        (("counter", "read"), Ok(rows)) => counter::sum(first(rows).as_deref()),
        ((_, "read" | "drain"), Ok(rows)) => Completion::Ok(rows.into_iter().flatten().collect()),
        // The statement waits for a concurrent write, and then compares again or fails with an error.
        ((_, "cas"), Ok(rows)) if rows.is_empty() => Completion::Mismatch(Found::Unknown),
        (_, Ok(_)) => Completion::DONE,
    }
}

/// The query that returns one row with the value of `key`, which is null if it is missing.
fn get(key: &str) -> String {
    format!("SELECT (SELECT v FROM kv WHERE k = '{key}')")
}

/// The query that sets `key` to `new`.
fn put(key: &str, new: &str) -> String {
    format!("INSERT INTO kv VALUES ('{key}', '{new}') ON CONFLICT (k) DO UPDATE SET v = excluded.v")
}

fn joined(steps: impl Iterator<Item = String>) -> String {
    steps.collect::<Vec<String>>().join("; ")
}

fn first(rows: Rows) -> Option<String> {
    rows.into_iter().next().flatten()
}

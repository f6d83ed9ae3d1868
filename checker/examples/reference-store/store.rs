//! Registers, sets and queues on one node.
//!
//! The store is linearizable: updates hold the lock of the log from their read to their write, and
//! a value becomes visible only when it is durable. Any error of the disk ends the process.

use std::sync::{Mutex, MutexGuard};
use std::{fs, io};

use serde_json::Value as Json;

use crate::log::{self, Log, Values};
use crate::options::{Options, Switch};
use crate::protocol::{Function, Outcome, Request};

/// The file with which `retires-disk` remembers an error.
const RETIRED: &str = "retired";

const SMALL_VALUE_BYTES: usize = 100;

pub(crate) struct Store {
    options: Options,
    log: Mutex<Box<dyn Log>>,
    values: Mutex<Values>,
}

impl Store {
    pub(crate) fn open(options: &Options) -> io::Result<Store> {
        if fs::exists(RETIRED)? {
            return Err(io::Error::other("this disk has failed; replace it"));
        }
        let (log, values) = log::open(options)?;
        Ok(Store { options: options.clone(), log: Mutex::new(log), values: Mutex::new(values) })
    }

    /// Returns null for a missing key.
    pub(crate) fn get(&self, key: &str) -> Json {
        lock(&self.values).get(key).cloned().unwrap_or_default()
    }

    pub(crate) fn snapshot(&self) -> Values {
        lock(&self.values).clone()
    }

    /// Saves the snapshot of another store.
    pub(crate) fn install(&self, snapshot: Values) {
        let mut log = lock(&self.log);
        if let Err(error) = self.commit(log.as_mut(), snapshot) {
            self.handle_disk_error(&error);
        }
    }

    pub(crate) fn execute(&self, request: &Request) -> Outcome {
        let (key, argument) = &request.value;
        let unlocked_value = self.get(key);
        if request.function == Function::Read {
            return Outcome::ok(key, unlocked_value);
        }
        let is_large = argument.as_str().is_some_and(|text| text.len() > SMALL_VALUE_BYTES);
        if is_large && self.options.has(Switch::SmallValues) {
            return Outcome::fail("too large");
        }

        let mut log = lock(&self.log);
        let old = if self.options.has(Switch::LocksLate) { unlocked_value } else { self.get(key) };
        let Some((new, result)) = apply(request.function, argument, old) else {
            return Outcome::fail("the key has another value");
        };

        let changes = Values::from([(key.clone(), new)]);
        let skips_log = match request.function {
            Function::Delete => self.options.has(Switch::ForgetsDeletes),
            Function::Dequeue => self.options.has(Switch::Redelivers),
            _ => false,
        };
        if skips_log {
            lock(&self.values).extend(changes);
        } else if let Err(error) = self.commit(log.as_mut(), changes) {
            self.handle_disk_error(&error);
            return Outcome::Indeterminate { error: error.to_string() };
        }
        Outcome::ok(key, result)
    }

    fn commit(&self, log: &mut dyn Log, changes: Values) -> io::Result<()> {
        log.append(&log::encode(&changes))?;
        if !self.options.has(Switch::NoSync) {
            match log.sync() {
                Err(_) if self.options.has(Switch::SyncsAgain) => log.sync()?,
                result => result?,
            }
        }

        let mut values = lock(&self.values);
        values.extend(changes);
        log.compact_if_due(&values)
    }

    /// The caller holds the lock of the log, so that no record can follow the failed one.
    fn handle_disk_error(&self, error: &io::Error) {
        if self.options.has(Switch::RetiresDisk) {
            fs::write(RETIRED, "").unwrap_or_else(|error| crate::stop(&error));
        }
        if !self.options.has(Switch::AppendsAfterErrors) {
            crate::stop(error);
        }
    }
}

/// Returns the new value of a key and the result for the client, or `None` if a `cas` fails.
fn apply(function: Function, argument: &Json, old: Json) -> Option<(Json, Json)> {
    let mut elements = old.as_array().cloned().unwrap_or_default();
    Some(match function {
        Function::Read => (old.clone(), old),
        Function::Write => (argument.clone(), argument.clone()),
        Function::Cas if old == argument[0] => (argument[1].clone(), argument.clone()),
        Function::Cas => return None,
        Function::Delete => (Json::Null, Json::Null),
        Function::Add | Function::Enqueue => {
            elements.push(argument.clone());
            (elements.into(), argument.clone())
        }
        Function::Dequeue => match elements.split_first() {
            Some((oldest, rest)) => (rest.into(), oldest.clone()),
            None => (Json::Null, Json::Null),
        },
        Function::Drain => (Json::Null, elements.into()),
    })
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("no thread panics")
}

//! The keys of the workload `register` that are written only once.
//!
//! The next write to a shared key hides that the one before was lost, or that a replica lacks it. A key that is
//! written once shows such damage for the rest of the run.

use super::Operation;
use super::register::write;
use crate::load::BACKGROUND_KEYS;

/// The keys have numbers from here on, above those that are deleted.
pub const WRITE_ONCE_KEYS: usize = BACKGROUND_KEYS + 10_000;

/// These limits bound the number of reads.
const CLIENTS_MAX: usize = 32;
const KEYS_OF_CLIENT_MAX: usize = 50;

/// The state of one client. It uses no randomness, so a seed keeps its other operations.
#[derive(Clone)]
pub(super) struct WriteOnce {
    client: usize,
    /// One of this many writes goes to a new key.
    interval: usize,
    writes: usize,
}

impl WriteOnce {
    /// `None` if this client has no such keys.
    pub fn of_client(client: usize, interval: usize) -> Option<WriteOnce> {
        (client < CLIENTS_MAX && interval > 0).then_some(WriteOnce { client, interval, writes: 0 })
    }

    /// Returns the operation, or the same write to a new key.
    pub fn redirect(&mut self, operation: Operation) -> Operation {
        if operation.function.name != "write" {
            return operation;
        }
        let number = self.writes / self.interval;
        let is_due = self.writes.is_multiple_of(self.interval) && number < KEYS_OF_CLIENT_MAX;
        self.writes += 1;
        if !is_due {
            return operation;
        }
        let key = WRITE_ONCE_KEYS + self.client * KEYS_OF_CLIENT_MAX + number;
        write(key, operation.text().to_string())
    }
}

/// Returns the operation, or the same write to the key with this position among those that no [`WriteOnce`] uses.
pub(super) fn redirect_to_spare(operation: Operation, position: usize) -> Operation {
    if operation.function.name != "write" || position >= KEYS_OF_CLIENT_MAX {
        return operation;
    }
    let key = WRITE_ONCE_KEYS + CLIENTS_MAX * KEYS_OF_CLIENT_MAX + position;
    write(key, operation.text().to_string())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::workloads::register::REGISTER;
    use crate::workloads::{Generator, SeenValues};

    #[test]
    fn each_key_is_written_once_and_the_other_operations_stay() {
        let seen_values = SeenValues::new(3);
        let mut keys = BTreeSet::new();
        for client in [0, 1, CLIENTS_MAX] {
            let mut plain = Generator::of(&REGISTER, 7, client, 3, false);
            let mut redirected = plain.clone().with_write_once_keys(2);
            for _ in 0..1_000 {
                let expected = plain.draw(&seen_values);
                let operation = redirected.draw(&seen_values);
                assert_eq!(operation.argument, expected.argument);
                if operation.key != expected.key {
                    assert_eq!(operation.function.name, "write");
                    assert!(operation.key >= WRITE_ONCE_KEYS && keys.insert(operation.key));
                }
            }
        }
        assert_eq!(keys.len(), 2 * KEYS_OF_CLIENT_MAX);
    }
}

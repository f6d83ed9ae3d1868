//! The deletes of the workload `register`.
//!
//! All deletes write the same value, "missing". On a shared key, they would force the check into a search, and
//! an indeterminate one would explain any later loss of the key. So each deleting client has keys of its own,
//! whose operations are few and sequential.
//!
//! The keys form pairs, in which one key exists and the other is deleted, whenever a fault comes. A *swap*
//! reads and deletes the one, and then reads and writes the other.
//!
//! The keys are numbered from `k900001000`.

use super::Operation;
use super::register::{delete, read, write};
use crate::load::BACKGROUND_KEYS;

/// The keys follow those of the background client, and so get final reads as these do.
const FIRST_KEY: usize = BACKGROUND_KEYS + 1_000;

/// Clients from this number on do not delete, which bounds the number of final reads.
const CLIENTS_MAX: usize = 8;

/// Number of pairs of keys of a client.
const PAIRS: usize = 4;

/// Number of operations of a swap.
const SWAP_STEPS: usize = 4;

/// Number of other operations before each of these.
const INTERVAL: usize = 4;

/// The state of one deleting client. It uses no randomness, so a seed keeps its other operations.
#[derive(Clone, Default)]
pub(super) struct Deletes {
    client: usize,
    /// The operations that come before all others, the last one first.
    opening: Vec<Operation>,
    /// Number of other operations since the last of these.
    others: usize,
    /// Number of these operations so far.
    steps: usize,
    /// For each pair, the key that was written last: 0 or 1.
    existing: [usize; PAIRS],
}

impl Deletes {
    /// `None` if this client does not delete.
    pub(crate) fn of_client(client: usize) -> Option<Deletes> {
        if client >= CLIENTS_MAX {
            return None;
        }

        // Even a short run has a key that was deleted before its faults.
        let key = first_key_of(client, PAIRS - 1) + 1;
        let opening = vec![delete(key), read(key), write(key, format!("{client}.d0"))];
        Some(Deletes { client, opening, ..Deletes::default() })
    }

    /// Returns the next operation of the client, or `None` if it is to use a shared key.
    pub(super) fn draw(&mut self, is_paused: bool) -> Option<Operation> {
        if let Some(operation) = self.opening.pop() {
            return Some(operation);
        }
        if is_paused || self.others < INTERVAL {
            self.others += 1;
            return None;
        }
        self.others = 0;

        let swap = self.steps / SWAP_STEPS + 1;
        let step = self.steps % SWAP_STEPS;
        self.steps += 1;

        // Each pair rests about four times as long as the one before, so some deletes outlast a compaction.
        let pair = (swap.trailing_zeros() as usize / 2).min(PAIRS - 1);
        let first_key = first_key_of(self.client, pair);
        let existing = first_key + self.existing[pair];
        let deleted = first_key + 1 - self.existing[pair];
        Some(match step {
            0 => read(existing),
            1 => delete(existing),
            2 => read(deleted),
            _ => {
                self.existing[pair] = deleted - first_key;
                write(deleted, format!("{}.d{swap}", self.client))
            }
        })
    }
}

fn first_key_of(client: usize, pair: usize) -> usize {
    FIRST_KEY + 2 * (client * PAIRS + pair)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::workloads::register::REGISTER;
    use crate::workloads::{Generator, SeenValues};

    #[test]
    fn deletes_keep_the_other_operations_and_read_each_state_of_their_keys() {
        let seen = SeenValues::new(3);
        let mut plain = Generator::of(&REGISTER, 7, 2, 3, false);
        let mut deleting = plain.clone().with_deletes();
        let mut calls: BTreeMap<usize, Vec<&str>> = BTreeMap::new();
        for _ in 0..4_000 {
            let operation = deleting.draw(&seen);
            if operation.key < FIRST_KEY {
                assert_eq!(operation.invoked(), plain.draw(&seen).invoked());
            } else {
                calls.entry(operation.key).or_default().push(operation.function.name);
            }
        }

        assert_eq!(calls.len(), 2 * PAIRS);
        for calls in calls.values() {
            assert!(calls.windows(2).all(|pair| pair.contains(&"read")), "{calls:?}");
            assert!(calls.windows(3).any(|part| part == ["write", "read", "delete"]), "{calls:?}");
        }
    }
}

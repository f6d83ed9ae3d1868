//! Exhaustive search: tries every order of a few operations.
#![allow(dead_code, reason = "each test uses only a part")]

use quorate_consistency::history::{Action, Operation, Rank, Seen, Values};
use stateright::semantics::SequentialSpec;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Key(pub Option<Vec<u8>>);

/// An action with the bytes of its values.
pub(crate) type Plain = Action<Option<Vec<u8>>>;

/// Replaces the values of an operation by their bytes.
pub(crate) fn spelt(op: &Operation, values: &Values) -> Operation<Plain> {
    let Operation { process, invoke, complete, action } = *op;
    let action = action.map(|&value| values.bytes(value).map(<[u8]>::to_vec));
    Operation { process, invoke, complete, action }
}

impl SequentialSpec for Key {
    type Op = Plain;
    /// Whether the recorded result is the right one.
    type Ret = bool;

    fn invoke(&mut self, action: &Plain) -> bool {
        match action {
            Action::Read(value) => self.0 == *value,
            Action::Write(value) => {
                self.0.clone_from(value);
                true
            }
            Action::Append(value) => {
                let more = value.as_deref().unwrap_or_default();
                self.0.get_or_insert_default().extend_from_slice(more);
                true
            }
            Action::Cas { old, new, seen } => {
                let matches = self.0 == *old;
                match seen {
                    Seen::Matched if matches => self.0.clone_from(new),
                    Seen::Matched => return false,
                    Seen::Current(value) => return !matches && self.0 == *value,
                    Seen::NotOld => return !matches,
                }
                true
            }
        }
    }
}

/// Whether the operations that are not in the bit set `done` have a legal order from the state
/// `key`. Tries all orders, with every subset of the indeterminate operations.
pub(crate) fn any_order(operations: &[Operation<Plain>], done: u32, key: &Key) -> bool {
    let left = || (0..operations.len()).filter(|index| done >> index & 1 == 0);
    let first = left().map(|index| operations[index].complete).min();
    let Some(first) = first.filter(|&first| first != Rank::NEVER) else { return true };
    let may_be_next = |&index: &usize| operations[index].invoke < first;
    left().filter(may_be_next).any(|index| {
        let mut key = key.clone();
        key.invoke(&operations[index].action) && any_order(operations, done | 1 << index, &key)
    })
}

//! Notices values of an earlier run in the first results. A node may apply its old log only with the first write, so
//! an empty key at the start proves nothing.

use std::collections::BTreeSet;

use serde_json::Value as Json;

use super::FINAL_VALUE_PREFIX;
use crate::workloads::Operation;
use crate::workloads::register::REGISTER;

/// The results of this many operations are searched.
const FIRST_OPERATIONS: u64 = 500;

#[derive(Default)]
pub(super) struct EarlierData {
    pub is_found: bool,
    invoked: u64,
    /// The values of this run, for all keys.
    written: BTreeSet<String>,
    /// The keys that this run has replaced. A strange value there is an invention of the system.
    replaced_keys: BTreeSet<usize>,
}

impl EarlierData {
    pub(super) fn invoke(&mut self, operation: &Operation) {
        self.invoked += 1;
        if self.invoked < FIRST_OPERATIONS {
            let argument = &operation.argument;
            self.written.extend(argument.as_str().or(argument[1].as_str()).map(String::from));
        }
    }

    /// Notes a successful operation of the load.
    pub(super) fn succeed(&mut self, operation: &Operation, result: &Json) {
        if self.invoked >= FIRST_OPERATIONS {
            return;
        }
        self.is_found |= result.to_string().contains(FINAL_VALUE_PREFIX);
        if operation.workload.name == REGISTER.name && !self.replaced_keys.contains(&operation.key)
        {
            self.is_found |= result
                .as_str()
                .is_some_and(|value| is_value_of_checker(value) && !self.written.contains(value));
        }
        if !operation.written_keys().is_empty() {
            self.replaced_keys.insert(operation.key);
        }
    }
}

/// Whether it is the number of a client and that of its write, as in `3.17`, a final value, or one of `checker try`.
/// Any other value is an invention of the system, which a run reports.
pub fn is_value_of_checker(value: &str) -> bool {
    value.starts_with(FINAL_VALUE_PREFIX)
        || ["1", "2", "3"].contains(&value)
        || value.split_once('.').is_some_and(|(client, count)| {
            client.parse::<u32>().is_ok() && count.parse::<u32>().is_ok()
        })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workloads::register;

    #[test]
    fn old_values_count_but_not_inventions_or_values_of_other_keys() {
        for (key, value, expected) in [
            (1, "2.40", true),
            (0, "final.0", true),
            (1, "1", true),
            (0, "1", false),
            (0, "2.40", false),
            (1, "0.1", false),
            (1, "0", false),
            (1, "x.y", false),
        ] {
            let mut data = EarlierData::default();
            let write = register::write(0, String::from("0.1"));
            data.invoke(&write);
            data.succeed(&write, &Json::Null);
            data.succeed(&register::read(key), &value.into());
            assert_eq!(data.is_found, expected, "k{key} = {value}");
        }
    }
}

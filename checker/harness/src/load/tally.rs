//! Counts of operations.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Numbers of successful operations, by the name of their function.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Tally(BTreeMap<&'static str, u64>);

/// Numbers of operations so far.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Totals {
    /// Number of invoked operations.
    #[serde(rename = "operations")]
    pub invoked: u64,
    /// Numbers of successful operations.
    #[serde(skip)]
    pub ok: Tally,
    /// Operations that definitely did not happen, or did not find the expected value.
    pub failed: u64,
    /// Operations that may still take effect.
    pub indeterminate: u64,
}

impl Tally {
    /// The number of one function.
    pub fn of(&self, function: &str) -> u64 {
        self.0.get(function).copied().unwrap_or(0)
    }

    /// The number of all functions.
    pub fn sum(&self) -> u64 {
        self.0.values().sum()
    }

    /// The functions with a success, and their numbers.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, u64)> {
        self.0.iter().map(|(function, count)| (*function, *count))
    }

    /// Adds to the numbers of functions.
    pub fn add(&mut self, counts: impl IntoIterator<Item = (&'static str, u64)>) {
        for (function, count) in counts {
            *self.0.entry(function).or_default() += count;
        }
    }
}

impl Serialize for Tally {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        self.0.serialize(to)
    }
}

impl<'de> Deserialize<'de> for Tally {
    fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Tally, D::Error> {
        let counts = BTreeMap::<String, u64>::deserialize(from)?;
        let functions = crate::workloads::Workload::all().flat_map(|workload| workload.functions);
        Ok(Tally(functions.filter_map(|it| Some((it.name, *counts.get(it.name)?))).collect()))
    }
}

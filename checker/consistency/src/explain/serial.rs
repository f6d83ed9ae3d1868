//! Explains why a transaction cannot be placed in any serial order.

use super::transactions::Explainer;
use crate::bounds::{Bounds, Unproven};
use crate::engine::{self, Budget, Describe, Explanation};
use crate::history::Value;
use crate::history::transactions::{Access, Key, Step};
use crate::transactions::serial::{Impasse, Registers};

/// Explains `impasse` with the values of all keys on its longest legal order.
pub fn explain_impasse(
    explainer: Explainer<'_>,
    impasse: &Impasse,
    bounds: &Bounds,
) -> Result<Explanation, Unproven> {
    let Impasse { members, offending, order } = impasse.clone();
    let budget = &mut Budget::new(bounds);
    let registers = &mut Registers::new(explainer.transactions, &members, |_, _, _| true);
    let calls = std::mem::take(&mut registers.calls);
    let initial = registers.initial();
    let texts = Texts { explainer, members, keys: registers.keys.clone() };
    // The states of the search lack unread values, so its diagnosis cannot be shown.
    let violation = engine::diagnose(registers, &initial, &calls, offending, order, budget)?;
    Ok(engine::explain(registers, &texts, &initial, &calls, &violation, budget)?)
}

struct Texts<'a> {
    explainer: Explainer<'a>,
    members: Vec<u32>,
    keys: Vec<Key>,
}

impl Texts<'_> {
    fn steps(&self, index: u32) -> &[Step] {
        self.explainer.transactions.steps_of(self.members[index as usize])
    }

    fn reads(&self, index: u32) -> impl Iterator<Item = (Key, Value)> {
        self.steps(index).iter().filter_map(|step| match step.access {
            Access::Read(value) => Some((step.key, value)),
            _ => None,
        })
    }

    fn map(&self, values: impl Iterator<Item = (Key, Value)>) -> String {
        let explainer = &self.explainer;
        let fields = values.map(|(key, value)| {
            format!(
                "{} {}",
                explainer.key(key),
                explainer.value(explainer.history.recorded(key, value))
            )
        });
        format!("{{{}}}", Vec::from_iter(fields).join(", "))
    }
}

impl Describe<Registers> for Texts<'_> {
    fn call(&self, index: u32) -> [String; 2] {
        let steps = self.steps(index).iter().map(|step| match step.access {
            Access::Read(_) => format!("r {}", self.explainer.key(step.key)),
            _ => self.explainer.step(step),
        });
        let has_reads = self.reads(index).next().is_some();
        let result = if has_reads { self.map(self.reads(index)) } else { String::from("ok") };
        [Vec::from_iter(steps).join(", "), result]
    }

    fn output(&self, index: u32, values: &Vec<Value>) -> String {
        self.map(self.reads(index).map(|(key, _)| key).zip(values.iter().copied()))
    }

    fn state(&self, values: &Vec<Value>) -> Option<String> {
        Some(self.map(self.keys.iter().copied().zip(values.iter().copied())))
    }

    fn who(&self, process: u64) -> String {
        self.explainer.history.events.who(process)
    }
}

//! The nodes that the events of a history name.

use super::event::Datum;
use super::{Rank, Value, Values};

/// The node of each event. Takes no memory if no event names one.
#[derive(Clone, Debug, Default)]
pub(super) struct Nodes {
    /// For each rank, the number of the node in `names`; missing if the event names none. Ends
    /// after the last event that names a node.
    by_rank: Vec<Value>,
    names: Values,
    /// The numbers in `names` of the nodes that are recorded as small numbers, so that these are
    /// formatted only once.
    numbered: Vec<Value>,
}

/// Nodes with higher numbers are not in [`Nodes::numbered`].
const NUMBERED_MAX: i64 = 1_000;

impl Nodes {
    /// Sets the node of the latest event. Ignores anything but a number or a name.
    pub(super) fn set(&mut self, rank: Rank, node: Datum<'_>) {
        let name = match node {
            Datum::Int(number @ 0..=NUMBERED_MAX) => {
                for next in self.numbered.len()..=number as usize {
                    self.numbered.push(self.names.intern(format!("n{next}").as_bytes()));
                }
                self.numbered[number as usize]
            }
            Datum::Int(number) => self.names.intern(format!("n{number}").as_bytes()),
            other => match other.name() {
                Some(name) => self.names.intern(name.as_bytes()),
                None => return,
            },
        };
        self.by_rank.resize(rank.0 as usize, Value::MISSING);
        self.by_rank.push(name);
    }

    /// Gives the events new ranks. `order`: the old ranks in the new order.
    pub(super) fn reorder(&mut self, order: &[u32]) {
        if !self.by_rank.is_empty() {
            let node = |&old: &u32| self.by_rank.get(old as usize).copied().unwrap_or_default();
            self.by_rank = order.iter().map(node).collect();
        }
    }

    /// The name of the node of an event, safe for a terminal.
    pub(super) fn name(&self, rank: Rank) -> Option<String> {
        let name = self.by_rank.get(rank.0 as usize).filter(|name| **name != Value::MISSING)?;
        Some(self.names.shown(*name).to_string())
    }
}

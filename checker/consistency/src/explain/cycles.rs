//! The cycles of a violation, in a form that can be drawn as graphs.

use super::transactions::{Explainer, number};
use crate::history::transactions::Key;
use crate::transactions::{Cycle, Link, Refutation, Violation, Why, WriteOrder};

/// Maximum number of cycles of a proof by cases.
const CYCLES_MAX: usize = 4;

/// Maximum number of edges of a cycle.
const EDGES_MAX: usize = 12;

/// A cycle of transactions in words.
#[derive(Clone, Debug)]
pub struct CycleInWords {
    /// The orders of writes that the cycle assumes: `T1 wrote key x before T2`.
    pub assumed: Vec<String>,
    /// Each edge starts where the one before it ends. A long cycle has only its first edges and
    /// its last one.
    pub edges: Vec<EdgeInWords>,
    /// Number of edges that are left out before the last one.
    pub omitted: usize,
}

/// A transaction that must precede another one.
#[derive(Clone, Debug)]
pub struct EdgeInWords {
    /// The index of the earlier transaction among those of the explanation.
    pub from: usize,
    /// Elle's name of the dependency: `ww`, `wr`, `rw`, `process` or `realtime`.
    pub kind: &'static str,
    /// The reason, in one sentence.
    pub reason: String,
}

impl Explainer<'_> {
    /// The cycle of `violation`, or the first cycles of a proof by cases. Empty for an impossible
    /// read. `all`: the transactions of its explanation.
    #[doc(hidden)]
    pub fn cycles(&self, violation: &Violation, all: &[u32]) -> Vec<CycleInWords> {
        let mut cycles = Vec::new();
        match violation {
            Violation::Observation(_) | Violation::NoOrder(_) => {}
            Violation::Cycle(cycle) => cycles.push(self.cycle(cycle, &[], all)),
            Violation::Counterexample(one) => self.add_cases(&one.proof, &[], all, &mut cycles),
        }
        cycles
    }

    fn add_cases(
        &self,
        proof: &Refutation,
        assumed: &[WriteOrder],
        all: &[u32],
        cycles: &mut Vec<CycleInWords>,
    ) {
        match proof {
            _ if cycles.len() == CYCLES_MAX => {}
            Refutation::Cycle(cycle) => cycles.push(self.cycle(cycle, assumed, all)),
            Refutation::Cases { order, refuted, opposite } => {
                for (order, proof) in [(*order, refuted), (order.swapped(), opposite)] {
                    self.add_cases(proof, &[assumed, &[order]].concat(), all, cycles);
                }
            }
        }
    }

    fn cycle(&self, cycle: &Cycle, assumed: &[WriteOrder], all: &[u32]) -> CycleInWords {
        let omitted = cycle.links.len().saturating_sub(EDGES_MAX);
        let first = &cycle.links[..cycle.links.len() - omitted - 1];
        let edges = first.iter().chain(cycle.links.last()).map(|link| EdgeInWords {
            from: number(link.from, all) - 1,
            kind: kind(link),
            reason: self.reason(link, all),
        });
        let assumed = assumed.iter().map(|&order| self.write_order(order, all));
        CycleInWords { assumed: assumed.collect(), edges: edges.collect(), omitted }
    }
}

fn kind(link: &Link) -> &'static str {
    match link.why {
        Why::Read { .. } => "wr",
        Why::Missed { .. } | Why::Replaced { is_read: true, .. } => "rw",
        Why::Older(older, _) if older.reader == link.from => "rw",
        Why::Overwrote { .. } | Why::Updated { .. } | Why::Replaced { .. } | Why::Older(..) => "ww",
        Why::Process => "process",
        Why::RealTime => "realtime",
    }
}

/// The keys that are part of a violation.
pub fn keys(violation: &Violation) -> Vec<Key> {
    let links = match violation {
        Violation::Observation(observation) => return vec![observation.key],
        Violation::NoOrder(_) => return Vec::new(),
        Violation::Counterexample(counterexample) => counterexample.proof.links(),
        Violation::Cycle(cycle) => cycle.links.clone(),
    };
    let key = |link: Link| match link.why {
        Why::Overwrote { key, .. }
        | Why::Updated { key, .. }
        | Why::Read { key, .. }
        | Why::Missed { key, .. } => Some(key),
        Why::Older(older, _) => Some(older.key),
        Why::Replaced { order, .. } => Some(order.key),
        Why::Process | Why::RealTime => None,
    };
    links.into_iter().filter_map(key).collect()
}

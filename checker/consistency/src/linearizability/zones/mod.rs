//! Decides a history exactly, in the time of a sort, if every observed value was written once.
//!
//! Classical zones (Gibbons and Korach 1997; Golab, Li and Shah 2011) group a write with its reads.
//! Here the group is a *block*: a write, the chain of compare-and-sets that follow from its value,
//! and all operations that observed one of these values. A unique value never returns after it was
//! replaced, so a block is contiguous in any linearization:
//!
//! ```text
//!   level 0              level 1                         level 2
//!   write v0 | reads v0 | cas v0 v1 | reads v1, misses | cas v1 v2 | reads v2
//! ```
//! A *level* is the write of one value, with the operations that observed it. Operations that
//! depend on ambiguous values are left out. The rest can still prove that a history is impossible:
//! a linearization remains one after removing observers, and then writes that no remaining
//! operation observes. The rest cannot prove that a history is possible; this needs [`decide`].

use super::verdict::Violation;
use crate::history::{Operation, Value};

mod blocks;
mod explain;
mod facts;
mod order;
mod periods;
mod reduced;

use blocks::Blocks;
use explain::Found;
use facts::Facts;
pub(super) use facts::Numbering;
use order::Zones;
pub(super) use reduced::{Decision, decide};

/// The result of [`check`].
pub(super) enum Outcome {
    /// A linearization, as indexes into the operations.
    Linearizable(Vec<u32>),
    /// There is no linearization.
    Impossible {
        violations: Vec<Violation>,
        /// Number of further violations.
        omitted: u64,
    },
    /// Some values are not unique, and the unique ones show no violation.
    Ambiguous,
}

/// Checks the operations of one key, without appends.
/// `aborted`: values of writes that did not happen.
pub(super) fn check(
    operations: &[Operation],
    aborted: &[Value],
    initial: Value,
    numbering: &mut Numbering,
) -> Outcome {
    let facts = Facts::of(operations, initial, numbering);
    let blocks = Blocks::of(&facts);
    let mut found = Found::new(&facts, &blocks, aborted);
    let zones = Zones::of(&mut found);
    match found.finish() {
        (violations, omitted) if !violations.is_empty() => {
            Outcome::Impossible { violations, omitted }
        }
        _ if facts.is_ambiguous => Outcome::Ambiguous,
        _ => Outcome::Linearizable(zones.witness(&facts, &blocks)),
    }
}

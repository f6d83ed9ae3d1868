//! Failed compare-and-sets, which show only the value that a key did not have.
//!
//! A level holds if it holds for some *choice* of a found value for each such mismatch. The other checks
//! ignore a mismatch until a choice has turned it into a read. So a violation rules out only the choices that it
//! rests on, a *conflict*. If conflicts rule out all values of a mismatch, their other choices are a conflict,
//! too; and an empty conflict refutes the level. Source: Ginsberg 1993, "Dynamic backtracking".

mod guess;
mod search;

use std::time::Instant;

use hashbrown::HashMap;

use self::search::{Found, Search};
use super::anomaly::{Anomaly, Observation};
use super::checked::{Checked, Status, Violation};
use super::found::EXAMPLES_MAX;
use super::level::Level;
use super::levels::check_levels;
use crate::bounds::{Bounds, Unproven};
use crate::history::Value;
use crate::history::transactions::{Access, Key, Transactions};

/// Checks `transactions` with their mismatches, if they have any. These are decided only at the level
/// `required`, or else for sequential consistency; other levels may remain unknown.
/// `recorded`: the same transactions, before repeated values were renamed.
pub(super) fn check(
    transactions: &Transactions,
    recorded: &Transactions,
    required: Option<Level>,
    bounds: &Bounds,
) -> Result<Checked, Unproven> {
    let deadline = bounds.time.and_then(|time| Instant::now().checked_add(time));
    let mut checked = check_levels(transactions, required, bounds)?;
    if !transactions.has_mismatches() {
        return Ok(checked);
    }
    let level = required.unwrap_or(Level::StrongSessionSerializable);
    let holds_without_them = checked.holds(level);
    for (_, status) in &mut checked.levels {
        if matches!(status, Status::Holds(_)) {
            *status = Status::Unknown;
        }
    }
    let mut counts: HashMap<Anomaly, usize> = HashMap::new();
    for observation in plainly_false(transactions) {
        let count = counts.entry(observation.anomaly).or_default();
        *count += 1;
        if *count <= EXAMPLES_MAX {
            checked.add(Violation::Observation(observation));
        } else {
            *checked.omitted.entry(observation.anomaly).or_default() += 1;
        }
    }
    if !holds_without_them || checked.status(level) != Some(&Status::Unknown) {
        return Ok(checked);
    }

    let mut search = Search::new(transactions, recorded, level, *bounds, deadline);
    match search.run()? {
        Found::Reads(chosen) => {
            let proofs = check_levels(&chosen, Some(level), &search.bounds_left())?;
            checked.limit = checked.limit.or(proofs.limit);
            checked.adopt_proofs(proofs);
        }
        Found::False(by) => {
            let (key, expected) = mismatch(transactions, by).expect("only these get choices");
            let anomaly = Anomaly::FalseMismatch(level);
            let observation = Observation { anomaly, by, other: None, key, value: Some(expected) };
            checked.add(Violation::Observation(observation));
        }
        Found::Unknown(limit) => checked.limit = checked.limit.or(limit),
    }
    Ok(checked)
}

/// The key and the expected value of a transaction that is a mismatch.
fn mismatch(transactions: &Transactions, transaction: u32) -> Option<(Key, Value)> {
    let step = transactions.steps_of(transaction).last()?;
    let Access::ReadOther(expected) = step.access else { return None };
    Some((step.key, expected))
}

/// The mismatches that need no search: the process saw the expected value both before and afterwards, or
/// the mismatch itself reports that value.
fn plainly_false(transactions: &Transactions) -> Vec<Observation> {
    // For each process and key: the value that it saw last, and a later mismatch that expected this value.
    let mut last_seen: HashMap<(u64, Key), (Value, Option<u32>)> = HashMap::new();
    let mut observations = Vec::new();
    for (at, transaction) in (0..).zip(&transactions.all) {
        let steps = transactions.steps_of(at);
        for step in steps {
            let key = step.key;
            let (seen, suspect) =
                last_seen.entry((transaction.process, key)).or_insert((Value::MISSING, None));
            let mut observe = |level, by, other, value| {
                let anomaly = Anomaly::FalseMismatch(level);
                observations.push(Observation { anomaly, by, other, key, value: Some(value) });
            };
            match step.access {
                Access::ReadOther(value) if steps[0].access == Access::Read(value) => {
                    observe(Level::ReadUncommitted, at, None, value);
                }
                // A repeated value may have come back.
                _ if transactions.ambiguous.contains(&key) => {}
                Access::ReadOther(value) if value == *seen => *suspect = Some(at),
                Access::Read(value) | Access::Write(value) => {
                    if let Some(by) = suspect.take()
                        && value == *seen
                    {
                        observe(Level::Causal, by, Some(at), value);
                    }
                    *seen = value;
                }
                Access::ReadOther(_) | Access::ReadList { .. } => {}
            }
        }
    }
    observations
}

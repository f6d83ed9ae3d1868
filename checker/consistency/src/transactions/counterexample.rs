//! Counterexamples for violations that no single cycle shows: a few transactions that no order
//! explains.

use std::collections::BTreeSet;

use super::anomaly::read;
use super::level::Level;
use super::limits::Limits;
use super::refutation::Refutation;
use crate::history::transactions::{Outcome, Transactions};

/// Transactions that are impossible together, whatever else happened.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Counterexample {
    /// The level at which the transactions of the proof are impossible.
    pub level: Level,
    /// The proof that they are impossible.
    pub proof: Refutation,
}

impl Counterexample {
    /// Finds a small set of transactions that are impossible together at `level`. `None` if there
    /// is no proof within `limits`.
    /// `suspects`: transactions that probably contain such a set.
    pub(super) fn find(
        transactions: &Transactions,
        suspects: &[u32],
        level: Level,
        limits: &Limits,
    ) -> Option<Counterexample> {
        let find = |suspects: &[u32]| {
            Refutation::find(transactions, &with_witnesses(transactions, suspects), level, limits)
        };
        let mut proof = find(suspects)?;
        let mut needed = proof.transactions();
        let mut at = 0;
        while at < needed.len() && limits.spend(1) {
            let fewer = [&needed[..at], &needed[at + 1..]].concat();
            match find(&fewer).map(|proof| (proof.transactions(), proof)) {
                Some((fewer, smaller)) if fewer.len() < needed.len() => {
                    (needed, proof) = (fewer, smaller);
                }
                _ => at += 1,
            }
        }
        Some(Counterexample { level, proof })
    }

    /// Whether the proof is right.
    pub(super) fn is_confirmed(&self, transactions: &Transactions) -> bool {
        self.proof.is_right(transactions, self.level, &mut Vec::new())
    }
}

/// Returns the transactions `some` and those that wrote what they read. For each of them that did
/// not commit, adds a transaction whose reads show that it took effect.
fn with_witnesses(transactions: &Transactions, some: &[u32]) -> Vec<u32> {
    // The writers of the last `count` values that each step of `by` read, the latest first.
    let writers = |by: u32, count: usize| {
        transactions.steps_of(by).iter().flat_map(move |step| {
            let values = read(transactions, step).iter().rev().take(count);
            let writes = values.filter_map(|&value| transactions.write(step.key, value));
            writes.map(|write| write.transaction)
        })
    };
    let mut all: BTreeSet<u32> = some.iter().copied().collect();
    all.extend(some.iter().flat_map(|&by| writers(by, 1)));
    let is_committed = |at: u32| transactions.all[at as usize].outcome == Outcome::Committed;
    let mut unseen: BTreeSet<u32> = all.iter().copied().filter(|&at| !is_committed(at)).collect();
    if !unseen.is_empty() {
        for reader in (0..transactions.all.len() as u32).filter(|&at| is_committed(at)) {
            if writers(reader, usize::MAX).any(|writer| unseen.remove(&writer)) {
                all.insert(reader);
            }
        }
    }
    all.into_iter().collect()
}

//! Finds commits that a database lost.
//!
//! After such a loss, a list continues from an earlier state. Nearly every later read then
//! contradicts an earlier one, and dependencies form cycles. All of these are violations, but none of
//! them names the cause. This module changes no verdict: it only explains those violations.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use hashbrown::HashSet;
use quorate_terminal::counted;

use super::duration;
use super::transactions::{Explainer, Explanation, keys};
use crate::history::transactions::{Access, Key, Objects, Outcome, Transactions};
use crate::history::{Rank, Value};
use crate::transactions::{Anomaly, Observation, Violation};

pub(super) mod registers;

/// The committed transactions whose writes are missing from later reads, and are not merely late.
pub struct LostCommits {
    /// The loss to explain; see [`example`].
    first: Loss,
    transactions: BTreeSet<u32>,
    keys: BTreeSet<Key>,
}

/// An element or value that `writer` wrote and committed before `reader` was invoked.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Loss {
    writer: u32,
    key: Key,
    element: Value,
    reader: u32,
}

/// A read of a list by a committed transaction.
#[derive(Clone, Copy)]
struct Read<'a> {
    by: u32,
    invoke: Rank,
    list: &'a [Value],
}

impl LostCommits {
    /// Finds the lost commits of a history; `None` if there are none.
    pub fn find(explainer: &Explainer<'_>) -> Option<LostCommits> {
        let Explainer { history, transactions } = *explainer;
        let calm_from = history.faults.last().map(|fault| fault.before);
        let losses: Vec<Loss> = match transactions.objects {
            Objects::Registers => registers::losses(history, transactions),
            Objects::Lists => (0..)
                .map(Key)
                .zip(reads(transactions))
                .flat_map(|(key, reads)| losses(transactions, key, &reads, calm_from))
                .collect(),
        };
        Some(LostCommits {
            first: example(transactions, &losses)?,
            transactions: losses.iter().map(|loss| loss.writer).collect(),
            keys: losses.iter().map(|loss| loss.key).collect(),
        })
    }

    /// Number of transactions that lost a write.
    pub fn transactions(&self) -> usize {
        self.transactions.len()
    }

    /// Number of keys that lost a write.
    pub fn keys(&self) -> usize {
        self.keys.len()
    }

    /// Whether `violation` probably follows from the loss: it rests on the order of a key that lost
    /// writes.
    pub fn explains(&self, violation: &Violation) -> bool {
        let is_about_order = match violation {
            Violation::Observation(Observation { anomaly, .. }) => {
                matches!(anomaly, Anomaly::IncompatibleOrder | Anomaly::LostUpdate)
            }
            Violation::Cycle(_) | Violation::Counterexample(_) | Violation::NoOrder(_) => true,
        };
        is_about_order && keys(violation).iter().any(|key| self.keys.contains(key))
    }

    /// The key in the explanation.
    pub fn key(&self) -> Key {
        self.first.key
    }

    /// Explains the first loss. T1 is the lost transaction, and the last one is the read that
    /// misses it.
    pub fn explain(&self, explainer: &Explainer<'_>) -> Explanation {
        match explainer.transactions.objects {
            Objects::Lists => self.explain_list(explainer),
            Objects::Registers => self.explain_register(explainer),
        }
    }

    fn explain_register(&self, explainer: &Explainer<'_>) -> Explanation {
        let Loss { writer, key, element, reader } = self.first;
        let [wrote, read] = [writer, reader].map(|at| &explainer.transactions.all[at as usize]);
        let later = duration(&explainer.history.events, wrote.complete, read.invoke);
        let (key, value) = (explainer.key(key), explainer.value(element));
        let sentence = format!(
            "lost commit: T1 wrote {value} to register {key} and committed, but T2, which was \
             invoked {later}later, read an older value, and no later read returned {value}"
        );
        let total = format!(
            "Lost in all: at least {}, in {}.",
            counted(self.transactions() as u64, "committed transaction"),
            counted(self.keys() as u64, "register")
        );
        Explanation { sentence, transactions: vec![writer, reader], reasons: vec![total] }
    }

    fn explain_list(&self, explainer: &Explainer<'_>) -> Explanation {
        let Loss { writer, key, element, reader } = self.first;
        let recorded = |at: u32| &explainer.transactions.all[at as usize];
        let reads = reads(explainer.transactions).swap_remove(key.0 as usize);
        let witness = reads.iter().rfind(|read| read.list.contains(&element));
        let witness = witness.map(|read| read.by).filter(|&by| by != writer);
        let transactions: Vec<u32> = [writer].into_iter().chain(witness).chain([reader]).collect();

        let (key, element) = (explainer.key(key), explainer.value(element));
        let (last, events) = (transactions.len(), &explainer.history.events);
        let later = duration(events, recorded(writer).complete, recorded(reader).invoke);
        let seen = if witness.is_some() { ", and T2 read it" } else { "" };
        let sentence = format!(
            "lost commit: T1 appended {element} to list {key} and committed{seen}, but T{last}, \
             which was invoked {later}later, read the list without it, and so did all later reads"
        );
        let total = format!(
            "Lost in all: {}, in {}.",
            counted(self.transactions() as u64, "committed transaction"),
            counted(self.keys() as u64, "list")
        );
        Explanation { sentence, transactions, reasons: vec![total] }
    }
}

/// Chooses the loss to explain: the first read that lacks a commit, with the last commit that it lacks. An
/// earlier write to a register may have been properly overwritten.
fn example(transactions: &Transactions, losses: &[Loss]) -> Option<Loss> {
    let recorded = |at: u32| &transactions.all[at as usize];
    let committed_at = |loss: &&Loss| recorded(loss.writer).complete;
    if transactions.objects == Objects::Registers {
        let last = *losses.iter().max_by_key(|loss| (Reverse(loss.reader), committed_at(loss)))?;
        return Some(Loss { reader: registers::first_reader(transactions, last), ..last });
    }

    let oldest = *losses.iter().min()?;
    let reads = reads(transactions).swap_remove(oldest.key.0 as usize);
    let witness = reads.iter().rfind(|read| read.list.contains(&oldest.element));
    let since = witness.map_or(Rank(0), |read| recorded(read.by).complete);
    let since = since.max(recorded(oldest.writer).complete);
    let later = &reads[reads.partition_point(|read| read.invoke <= since)..];
    let Some(first) = later.first() else { return Some(oldest) };

    let returned: HashSet<&Value> = later.iter().flat_map(|read| read.list).collect();
    let lacked = losses.iter().filter(|loss| {
        loss.key == oldest.key
            && committed_at(loss) < first.invoke
            && !returned.contains(&loss.element)
    });
    let last = lacked.max_by_key(|loss| (committed_at(loss), loss.element)).unwrap_or(&oldest);
    Some(Loss { reader: first.by, ..*last })
}

/// Returns the reads of each list, ordered by invocation.
fn reads(transactions: &Transactions) -> Vec<Vec<Read<'_>>> {
    let mut reads = vec![Vec::new(); transactions.lists.len()];
    for (by, transaction) in (0..).zip(&transactions.all) {
        for step in transactions.steps_of(by) {
            if let Access::ReadList { branch, length } = step.access {
                let list = transactions.list(step.key, branch, length);
                reads[step.key.0 as usize].push(Read { by, invoke: transaction.invoke, list });
            }
        }
    }
    reads
}

/// Returns the losses of one list. `calm_from`: the rank of the first event after all faults.
///
/// The last read may be merely stale. So an element that it lacks counts as lost only if the read
/// has an element that was appended later, or if the element did not return after the faults.
fn losses(
    transactions: &Transactions,
    key: Key,
    reads: &[Read<'_>],
    calm_from: Option<Rank>,
) -> Vec<Loss> {
    let Some(last) = reads.last().filter(|_| transactions.has_real_time) else { return Vec::new() };
    let writer = |element| Some(transactions.write(key, element)?.transaction as usize);
    // The reader sees its own appends even after a stale list.
    let own = last.list.iter().rev().take_while(|&&one| writer(one) == Some(last.by as usize));
    let found = &last.list[..last.list.len() - own.count()];
    let invoked = found.iter().filter_map(|&element| writer(element));
    let grew_at = invoked.map(|at| transactions.all[at].invoke).max();
    let calm_from = calm_from.filter(|&rank| rank <= last.invoke);
    let branches = transactions.lists[key.0 as usize].branches.iter();
    let continued = branches.filter(|branch| branch.starts_with(found));
    let continued: HashSet<&Value> = continued.flatten().collect();
    let calm = reads.iter().filter(|read| calm_from.is_some_and(|rank| read.invoke >= rank));
    let returned: HashSet<&Value> = calm.flat_map(|read| read.list).collect();
    let appends = transactions.writes[key.0 as usize].iter();
    let lost = appends.filter(|(element, write)| {
        let writer = &transactions.all[write.transaction as usize];
        let is_before = |rank: Option<Rank>| rank.is_some_and(|rank| writer.complete < rank);
        let is_overtaken = is_before(grew_at) && !continued.contains(element);
        let is_gone = is_before(calm_from) && !returned.contains(element);
        writer.outcome == Outcome::Committed
            && writer.complete < last.invoke
            && (is_overtaken || is_gone)
    });
    let reader = last.by;
    lost.map(|(&element, write)| Loss { writer: write.transaction, key, element, reader }).collect()
}

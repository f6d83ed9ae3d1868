//! The dependencies between recorded transactions, and impossible observations.

use std::collections::BTreeMap;

use hashbrown::HashMap;

use super::anomaly::{Anomaly, Observation};
use super::graph::{Edge, Graph, Kind};
use crate::history::Rank;
use crate::history::transactions::{Key, Outcome, Transaction, Transactions};

/// Maximum number of listed observations of each anomaly; further ones are only counted.
pub(super) const EXAMPLES_MAX: usize = 3;

/// The dependencies and observations found so far.
pub(super) struct Found {
    /// For each transaction, whether it took effect: it committed, or its outcome is unknown and
    /// another transaction read its writes.
    pub is_effective: Vec<bool>,
    /// The first impossible observations of each kind.
    pub observations: Vec<Observation>,
    /// For each anomaly, the number of observations that are not listed.
    pub omitted: BTreeMap<Anomaly, u64>,
    /// For each key, the versions whose order is unknown: all versions of a register, and for a
    /// list those after its last read.
    pub unordered: Vec<Vec<Version>>,
    edges: Vec<Edge>,
    nodes: u32,
}

/// For each transaction, whether it committed.
pub(super) fn committed(transactions: &Transactions) -> Vec<bool> {
    let is_committed = |transaction: &Transaction| transaction.outcome == Outcome::Committed;
    transactions.all.iter().map(is_committed).collect()
}

/// The state of a key after a transaction wrote it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Version {
    pub key: Key,
    pub writer: u32,
    /// The transactions that read this version.
    pub readers: Vec<u32>,
}

impl Found {
    /// Creates a collection without dependencies and observations.
    pub(super) fn new(transactions: &Transactions, is_effective: Vec<bool>) -> Found {
        Found {
            is_effective,
            observations: Vec::new(),
            omitted: BTreeMap::new(),
            unordered: Vec::new(),
            edges: Vec::with_capacity(6 * transactions.all.len()),
            nodes: transactions.all.len() as u32,
        }
    }

    /// Adds the dependency that `before` came before `after`. Ignores it if both are the same
    /// transaction.
    pub(super) fn add(&mut self, before: u32, after: u32, kind: Kind) {
        if before != after {
            self.edges.push((before, after, kind));
        }
    }

    /// Adds an observation of the kind `anomaly`. If enough of this kind are listed, only counts
    /// it, and does not call `observation`.
    pub(super) fn observe(&mut self, anomaly: Anomaly, observation: impl FnOnce() -> Observation) {
        let known = self.observations.iter().filter(|known| known.anomaly == anomaly).count();
        if known < EXAMPLES_MAX {
            self.observations.push(observation());
        } else {
            *self.omitted.entry(anomaly).or_default() += 1;
        }
    }

    /// Adds the dependencies which follow because each of `readers` missed the writes of all
    /// `writers`. Both lists must be sorted.
    pub(super) fn add_missed(&mut self, readers: &[u32], writers: &[u32]) {
        // A transaction that is both a reader and a writer must be the first writer. Otherwise
        // updates were lost, which is an anomaly by itself.
        let updater = readers.iter().find(|reader| writers.binary_search(reader).is_ok());
        if let Some(&updater) = updater {
            readers.iter().for_each(|&reader| self.add(reader, updater, Kind::Rw));
            writers.iter().for_each(|&writer| self.add(updater, writer, Kind::RwAfterUpdate));
        } else if readers.len().min(writers.len()) < 2 {
            for &reader in readers {
                writers.iter().for_each(|&writer| self.add(reader, writer, Kind::Rw));
            }
        } else {
            let gap = self.add_node();
            readers.iter().for_each(|&reader| self.add(reader, gap, Kind::Rw));
            writers.iter().for_each(|&writer| self.add(gap, writer, Kind::RwFromGap));
        }
    }

    /// Returns the graph of all dependencies, and [`Found::is_effective`]. Adds the order of each
    /// process, and real time if it was recorded.
    pub(super) fn into_graph(mut self, transactions: &Transactions) -> (Graph, Vec<bool>) {
        self.add_processes(transactions);
        if transactions.has_real_time {
            self.add_real_time(transactions);
        }
        let graph = Graph::new(transactions.all.len() as u32, self.nodes, &self.edges);
        (graph, self.is_effective)
    }

    fn add_node(&mut self) -> u32 {
        self.nodes += 1;
        self.nodes - 1
    }

    fn add_processes(&mut self, transactions: &Transactions) {
        let mut latest: HashMap<u64, u32> = HashMap::new();
        for (index, transaction) in (0..).zip(&transactions.all) {
            if !self.is_effective[index as usize] {
                continue;
            }
            if let Some(&before) = latest.get(&transaction.process) {
                self.add(before, index, Kind::Process);
            }
            // A transaction with an unknown outcome may take effect after the next one of its
            // process.
            if transaction.outcome == Outcome::Committed {
                latest.insert(transaction.process, index);
            }
        }
    }

    /// Adds the dependencies of real time, with a *moment* for each sequence of commits without an
    /// invocation between them; see `graph`.
    fn add_real_time(&mut self, transactions: &Transactions) {
        let all = (0..).zip(&transactions.all);
        let commits = all.clone().filter(|(_, one)| one.outcome == Outcome::Committed);
        let mut commits: Vec<(Rank, u32)> =
            commits.map(|(index, one)| (one.complete, index)).collect();
        commits.sort_unstable();
        let mut commits = commits.into_iter().peekable();
        let mut moment = None;
        for (index, transaction) in all {
            if !self.is_effective[index as usize] {
                continue;
            }
            let is_before = |commit: &(Rank, u32)| commit.0 < transaction.invoke;
            if commits.peek().is_some_and(is_before) {
                let next = self.add_node();
                if let Some(moment) = moment.replace(next) {
                    self.add(moment, next, Kind::RealTime);
                }
                while let Some((_, committed)) = commits.next_if(is_before) {
                    self.add(committed, next, Kind::RealTime);
                }
            }
            if let Some(moment) = moment {
                self.add(moment, index, Kind::RealTime);
            }
        }
    }
}

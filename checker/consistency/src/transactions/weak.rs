//! The weak levels: a transaction must not miss a write that it already knew.
//!
//! A transaction *knows* those whose writes it has read. At read atomic, it also knows the earlier
//! ones of its process, and at causal everything on which these depend. Let t read a key from w,
//! and let v be another writer of this key that t knew. Then v came before w, or t would have read
//! v. All levels include the order of each process. Source: Biswas and Enea 2019, "On the
//! complexity of checking transactional consistency", where monotonic atomic view is called read
//! committed.

use std::ops::Range;

use hashbrown::HashSet;

use super::chains;
use super::graph::{Components, Edge, Graph, Kind, View};
use super::level::Level;
use super::limits::{FEW_TRANSACTIONS, Limits};
use super::reach::Reach;
use super::replay::Moment;
use crate::history::Value;
use crate::history::transactions::{Access, Key, Outcome, Transactions};

/// Two transactions that wrote a key, in the order that a read of a third one shows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Older {
    /// The transaction that knew both writers.
    pub reader: u32,
    /// The key.
    pub key: Key,
    /// The writer whose value was not read.
    pub older: u32,
    /// The writer whose value was read; `None` for the initial state, which is the oldest of all.
    pub newer: Option<u32>,
}

impl Older {
    /// The order as a dependency. For the initial state, it is the dependency of a write that the
    /// reader knew but missed, which closes a cycle.
    fn edge(&self) -> Edge {
        match self.newer {
            Some(newer) => (self.older, newer, Kind::Older),
            None => (self.reader, self.older, Kind::Older),
        }
    }
}

/// The transactions of a history, and which others each of them knew.
pub(super) struct Weak<'a> {
    transactions: &'a Transactions,
    is_effective: Vec<bool>,
    /// For each key, the transactions that wrote it.
    writers: Vec<Vec<u32>>,
    /// For each transaction, those that read one of its writes, ascending.
    readers: Vec<Vec<u32>>,
    /// Which transactions each one knew through any number of reads and processes. `None` in a large
    /// history, where only the last known writer of each process is considered.
    reach: Option<Reach>,
    /// The dependencies of reads and processes.
    graph: Graph,
    components: Components,
    /// For each key, the process and the number of each committed writer, ascending.
    committed: Vec<Vec<(u64, u32)>>,
}

impl Weak<'_> {
    /// Finds the transactions that each one knew. `graph`: the dependencies between all
    /// transactions that took effect.
    pub(super) fn new<'a>(
        transactions: &'a Transactions,
        is_effective: Vec<bool>,
        graph: &Graph,
        limits: &Limits,
    ) -> Weak<'a> {
        let mut writers = vec![Vec::new(); transactions.keys.len()];
        for (at, &is_effective) in (0..).zip(&is_effective) {
            let steps = transactions.steps_of(at).iter().filter(|_| is_effective);
            for step in steps.filter(|step| matches!(step.access, Access::Write(_))) {
                let writers: &mut Vec<u32> = &mut writers[step.key.0 as usize];
                if writers.last() != Some(&at) {
                    writers.push(at);
                }
            }
        }
        let rules = Level::Causal.rules();
        let graph = graph.only(rules.kinds);
        let view = View { graph: &graph, rules };
        let components = Components::new(&view);
        let is_small = is_effective.len() <= FEW_TRANSACTIONS;
        let reach = is_small.then(|| Reach::new(&view, &components, limits)).flatten();
        let by_process = |writers: &Vec<u32>| {
            let all = writers.iter().map(|&at| (&transactions.all[at as usize], at));
            let all = all.filter(|(one, _)| one.outcome == Outcome::Committed);
            let mut all: Vec<(u64, u32)> = all.map(|(one, at)| (one.process, at)).collect();
            all.sort_unstable();
            all
        };
        let committed = writers.iter().map(by_process).collect();
        let readers = vec![Vec::new(); is_effective.len()];
        let mut weak = Weak {
            transactions,
            is_effective,
            writers,
            readers,
            reach,
            graph,
            components,
            committed,
        };
        for reader in weak.all() {
            for writer in weak.reads(reader).into_iter().filter_map(|(_, writer)| writer) {
                weak.readers[writer as usize].push(reader);
            }
        }
        weak
    }

    /// The dependencies of `level` in addition to reads and the order of processes. `None` if the
    /// limits prevent this.
    pub(super) fn edges(&self, level: Level, limits: &Limits) -> Option<Vec<Edge>> {
        // The graph is built from a copy.
        const EDGE_BYTES: usize = 3 * size_of::<Edge>();
        let mut edges = Vec::new();
        self.each(level, limits, |older| {
            edges.push(older.edge());
            limits.have_memory(edges.len() * EDGE_BYTES).then_some(())
        })?;
        edges.sort_unstable_by_key(|&(from, to, _)| (from, to));
        edges.dedup();
        Some(edges)
    }

    /// The reason why `from` must come before `to`, if this is one of the dependencies that
    /// [`Weak::edges`] returns for `level`.
    pub(super) fn reason(&self, level: Level, from: u32, to: u32) -> Option<Older> {
        let mut reason = None;
        // Only a read of `to`, or one of the initial state by `from`, can show this dependency.
        let mut readers = self.readers[to as usize].clone();
        readers.insert(readers.partition_point(|reader| *reader < from), from);
        let knowing = match (level, &self.reach) {
            (Level::Causal, None) => self.knowing(&readers, [from, to]),
            _ => HashSet::new(),
        };
        let knew = |older, reader| match &self.reach {
            Some(reach) => reach.has(older, reader),
            None => knowing.contains(&(older, reader)),
        };
        let wrote = |key: Key, by: &u32| self.writers[key.0 as usize].binary_search(by).is_ok();
        for reader in readers {
            let candidates = |key, _: &HashSet<u32>| {
                [from, to].into_iter().filter(|by| wrote(key, by)).collect()
            };
            self.each_of(level, reader, candidates, knew, &mut |older| {
                if (older.edge().0, older.edge().1) == (from, to) {
                    reason = Some(older);
                }
                Some(())
            });
        }
        reason
    }

    /// Each of `writers` with each transaction that knew it, up to the last one of `readers`.
    fn knowing(&self, readers: &[u32], writers: [u32; 2]) -> HashSet<(u32, u32)> {
        let group = |at: u32| self.components.of[at as usize];
        let last = readers.iter().map(|&reader| group(reader)).max();
        let (mut knowing, mut open) = (HashSet::new(), writers.map(|at| (at, at)).to_vec());
        while let Some((writer, from)) = open.pop() {
            let next = self.graph.edges_of(from).iter().map(|&(to, _)| (writer, to));
            open.extend(next.filter(|&pair| Some(group(pair.1)) <= last && knowing.insert(pair)));
        }
        knowing
    }

    /// Whether `schedule`, which contains all transactions, respects the dependencies that
    /// [`Weak::edges`] returns for `level`. `None` if the limits prevent the check.
    pub(super) fn allows(
        &self,
        level: Level,
        schedule: &[Moment],
        limits: &Limits,
    ) -> Option<bool> {
        let mut places = vec![0; self.is_effective.len()];
        for (place, moment) in schedule.iter().enumerate() {
            places[moment.transaction() as usize] = place;
        }
        let place = |transaction: u32| places[transaction as usize];
        let mut is_allowed = true;
        self.each(level, limits, |Older { older, newer, .. }| {
            is_allowed &= newer.is_some_and(|newer| place(older) < place(newer));
            Some(())
        })?;
        Some(is_allowed)
    }

    fn all(&self) -> Range<u32> {
        0..self.is_effective.len() as u32
    }

    /// Calls `take` with each order of two writers that reads show at `level`. In a large history,
    /// leaves out orders that follow from the others. `None` if the limits prevent this, or if `take`
    /// returns `None`.
    fn each(
        &self,
        level: Level,
        limits: &Limits,
        mut take: impl FnMut(Older) -> Option<()>,
    ) -> Option<()> {
        let mut readers = self.all().filter(|at| self.is_effective[*at as usize]);
        if let Some(reach) = &self.reach {
            let all = |key: Key, _: &HashSet<u32>| self.writers[key.0 as usize].clone();
            let knew = |older, reader| reach.has(older, reader);
            return readers
                .try_for_each(|reader| self.each_of(level, reader, all, knew, &mut take));
        }
        if level == Level::Causal {
            let reads = readers.flat_map(|reader| {
                let read = move |(key, newer)| Older { reader, key, older: reader, newer };
                self.reads(reader).into_iter().map(read)
            });
            let view = View { graph: &self.graph, rules: level.rules() };
            let (order, reads) = (&self.components.order, reads.collect::<Vec<Older>>());
            return chains::each(&view, order, &self.writers, &reads, limits, take);
        }
        readers.try_for_each(|reader| {
            (reader % 256 != 0 || limits.have_time()).then_some(())?;
            let candidates = |key, read: &HashSet<u32>| self.last_known(reader, key, read);
            self.each_of(level, reader, candidates, |_, _| false, &mut take)
        })
    }

    /// The writers of `key` among `read`, and its last writer before `reader` in the same process.
    fn last_known(&self, reader: u32, key: Key, read: &HashSet<u32>) -> Vec<u32> {
        let (writers, committed) = (&self.writers[key.0 as usize], &self.committed[key.0 as usize]);
        let mut known: Vec<u32> = match writers.len() < read.len() {
            true => writers.iter().copied().filter(|by| read.contains(by)).collect(),
            false => read.iter().copied().filter(|by| writers.binary_search(by).is_ok()).collect(),
        };
        let process = self.transactions.all[reader as usize].process;
        let earlier = &committed[..committed.partition_point(|&one| one < (process, reader))];
        known.extend(earlier.last().filter(|last| last.0 == process).map(|last| last.1));
        known
    }

    /// Calls `take` with each order of two writers that the reads of `reader` show at `level`.
    /// `candidates`: returns the writers of a key to consider, given those that `reader` read from.
    /// `knew`: whether a writer is known to a reader at the level causal.
    fn each_of(
        &self,
        level: Level,
        reader: u32,
        candidates: impl Fn(Key, &HashSet<u32>) -> Vec<u32>,
        knew: impl Fn(u32, u32) -> bool,
        take: &mut impl FnMut(Older) -> Option<()>,
    ) -> Option<()> {
        let reads = self.reads(reader);
        // Within a transaction, only the weakest level looks at the order of the reads.
        let mut read: HashSet<u32> = match level {
            Level::MonotonicAtomicView => HashSet::new(),
            _ => reads.iter().filter_map(|&(_, writer)| writer).collect(),
        };
        for &(key, newer) in &reads {
            let is_known = |older: u32| match level {
                Level::MonotonicAtomicView => read.contains(&older),
                Level::ReadAtomic => {
                    read.contains(&older) || self.is_earlier_of_process(older, reader)
                }
                _ => knew(older, reader),
            };
            for older in candidates(key, &read) {
                if older != reader && Some(older) != newer && is_known(older) {
                    take(Older { reader, key, older, newer })?;
                }
            }
            read.extend(newer);
        }
        Some(())
    }

    /// The keys that `reader` read before it wrote them, each with the writer of the value; `None`
    /// for the initial state.
    fn reads(&self, reader: u32) -> Vec<(Key, Option<u32>)> {
        let mut written: Vec<Key> = Vec::new();
        let reads =
            self.transactions.steps_of(reader).iter().filter_map(|step| match step.access {
                Access::Write(_) => {
                    written.push(step.key);
                    None
                }
                _ if written.contains(&step.key) => None,
                Access::Read(value) if value == Value::MISSING => Some((step.key, None)),
                Access::Read(value) => {
                    let write = self.transactions.write(step.key, value)?;
                    Some((step.key, Some(write.transaction)))
                }
                Access::ReadOther(_) | Access::ReadList { .. } => None,
            });
        reads.filter(|(key, _)| !self.transactions.ambiguous.contains(key)).collect()
    }

    fn is_earlier_of_process(&self, one: u32, other: u32) -> bool {
        let (one, other) =
            (&self.transactions.all[one as usize], &self.transactions.all[other as usize]);
        one.process == other.process
            && one.outcome == Outcome::Committed
            && one.complete < other.invoke
    }
}

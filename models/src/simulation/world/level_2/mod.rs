//! Runs in which the cluster goes to level 2. Clients and nodes then also do what the front of
//! `quorate-etcd` does, with the same functions of the core.
//!
//! ```text
//!   calls.rs ── transactions, parts, barriers ──► log ──► replicas
//!      ▲                                           │         ├──► reads.rs: replies from any node
//!      └── expiries ── leases.rs                   ▼         └──► watches.rs
//!                                            reference.rs: what all of them must see
//! ```
//!
//! Each node keeps only 100 bytes to 100 kB of watch history, so that this history often overflows.
//! A simple reference store gives the expected results: it applies the decided entries, and keeps a
//! full copy of the keys and values for each revision. These cases occur, and the table `level 2`
//! in the output counts them:
//!
//! - Clients send and retry transactions, compactions and plain writes. Large operations are split
//!   into several entries. Each operation runs once, with the expected result. Every node has the
//!   same keys, leases and changes as the reference store.
//! - Any node builds the reply to a transaction from its watch history. The reply is as expected,
//!   unless that node's watch history is too short.
//! - Any node serves a read, after asking the leader how far the log must be applied. The leader's
//!   answer covers all entries that were decided before the read started, and the result is as
//!   expected.
//! - Watches read at their own pace, and resume at any node. Each event arrives once, in order and
//!   together with the other events of its revision, or the watch ends with the error *compacted*.
//!   A progress notification never reports a revision whose events are still to come, or a lower
//!   revision than before.
//! - Every node times the leases with its own clock, and proposes expiries. No lease ends before
//!   its time is up on the fastest clock of the run. After the faults, every lease ends that is no
//!   longer renewed.
//! - Costly entries are applied in another thread, across crashes, elections, snapshots and changes
//!   of members. All invariants hold, and all deadlines are met.

mod calls;
mod leases;
mod naive;
mod reads;
mod reference;
mod watches;

pub(crate) use calls::encoded;
pub(crate) use leases::LEASE_US_MAX;
pub(crate) use reference::{ALL, Reference, same};

use super::World;
use super::checks::Violation;
use crate::simulation::tally::Case;
use quorate_client::client::Unfinished;
use quorate_core::kv::mvcc::{Operation, Receipt, Revision};
use std::collections::VecDeque;

/// The state of all clients at level 2.
#[derive(Clone, Default)]
pub(super) struct Callers {
    /// The latest call of each client.
    calls: Vec<Option<calls::Started>>,
    /// The result of the latest call that the reference does not check.
    pub unchecked: Option<Result<Receipt, Unfinished>>,
    /// Operations on leases that nodes or a phase have proposed, and that no client has sent yet.
    proposals: VecDeque<Operation<'static>>,
    /// Whether the first proposal of each expiry by each node fails.
    loses_expiries: bool,
    watchers: Vec<watches::Watcher>,
    /// The highest rate at which a node has counted the time of leases, in percent.
    clock_percent_max: u64,
}

/// The state of one running node at level 2. A crash loses it.
#[derive(Clone, Default)]
pub(super) struct Front {
    next_tick_us: u64,
    /// The revision of the store and the start of its history, at the last tick.
    history: (Revision, Revision),
    readers: Vec<reads::Reader>,
    clock: leases::Clock,
}

impl World {
    /// Prepares the clients and the oracle, if the run goes to level 2.
    pub(super) fn start_callers(&mut self) {
        if self.plan.level_2.is_some() {
            self.reference = Some(Reference::new(self.plan.sessions));
            self.callers.calls = vec![None; self.plan.clients];
            self.callers.loses_expiries = self.random.bool();
            self.start_watchers();
        }
    }

    /// Whether a lease exists.
    pub(crate) fn has_leases(&self) -> bool {
        self.reference.as_ref().is_some_and(Reference::has_leases)
    }

    /// Whether the upgrade is decided.
    pub(crate) fn is_at_level_2(&self) -> bool {
        self.reference.as_ref().is_some_and(|reference| reference.revision() > 0)
    }

    /// Does what the front of a node does after a turn.
    pub(super) fn run_front(&mut self, at: usize) -> Result<(), Violation> {
        let now_us = self.now_us();
        let node = &mut self.nodes[at];
        if now_us >= node.front.next_tick_us
            && let Some(view) = node.replica().and_then(|replica| replica.machine().view())
        {
            let (revision, oldest) = node.front.history;
            self.tally
                .cases
                .add(Case::Forgotten, revision == view.revision() && oldest < view.oldest());
            node.front.history = (view.revision(), view.oldest());
            node.front.next_tick_us = now_us + self.plan.tick_us;
            self.count_lease_time(at)?;
        }
        self.serve_readers(at)
    }

    fn reference(&self) -> &Reference {
        self.reference.as_ref().expect("only runs with a reference have calls")
    }
}

//! What all phases of a run share: the nodes, the recorder, the facts so far, and the policy.
//!
//! A phase creates its clients and records its failures here. The context has no plan: each phase gets its own part of
//! that, and so cannot ask which kind of run it is in.

use std::io;
use std::ops::RangeInclusive;
use std::path::Path;
use std::process::ExitStatus;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use facts::Facts;
use known::AcceptedExits;
use quorate_client::wire::NodeId;
use quorate_harness::client::{Access, Client};
use quorate_harness::load::{Padded, Recorder, Sizes};
use quorate_harness::nodes::{Nodes, error_in_tail};
use quorate_lab::budget::Meter;
use quorate_lab::proxy::Proxy;

use super::replicas::digests::Digests;
use super::test_commands::CommandRunner;
use crate::plan::{KnownCauses, Load, Policy};
use crate::storage::dated;
use crate::verdict::record::Fact;

pub(super) mod facts;
mod known;
pub(super) mod overload;
pub(super) mod seccomp;
pub(super) mod starvation;

pub(super) struct RunContext<'a> {
    pub load: &'a Load,
    pub policy: &'a Policy,
    pub known_causes: KnownCauses<'a>,
    pub nodes: &'a Nodes,
    pub proxy: &'a Proxy,
    pub recorder: &'a Recorder,
    pub facts: &'a Facts,
    pub meter: &'a Meter,

    pub commands: Option<&'a CommandRunner<'a>>,
    /// Path of the history that `recorder` writes.
    pub history: &'a Path,
    pub sizes: &'a Arc<Sizes>,
    pub digests: &'a Arc<Mutex<Digests>>,
    pub accepted_exits: &'a Mutex<AcceptedExits>,

    /// The time of the first [failure](RunContext::add_failure).
    pub failed_ns: &'a OnceLock<u64>,
}

impl RunContext<'_> {
    /// Creates a client. `value_bytes`: the sizes to which it pads its values.
    pub(super) fn client(
        &self,
        access: &Access,
        value_bytes: Option<RangeInclusive<usize>>,
    ) -> io::Result<Box<dyn Client>> {
        let client = self.nodes.system().client(access, self.proxy)?;
        if self.load.value_bytes.is_none() && self.load.background_bytes_max.unwrap_or(0) == 0 {
            return Ok(client);
        }
        Ok(Box::new(Padded::new(client, self.sizes.clone(), value_bytes)))
    }

    /// Creates a client beside those of the load, which starts at `node`.
    pub(crate) fn extra_client(
        &self,
        node: NodeId,
        is_pinned: bool,
        timeout: Duration,
    ) -> io::Result<Box<dyn Client>> {
        let client = self.load.concurrency as u32 + u32::from(self.index_of(node));
        self.client(&Access { client, node, is_pinned, timeout }, None)
    }

    pub(crate) fn node_count(&self) -> u16 {
        self.nodes.ids().len() as u16
    }

    /// The position of a node among all nodes.
    pub(crate) fn index_of(&self, node: NodeId) -> u16 {
        self.nodes.ids().partition_point(|id| *id < node) as u16
    }

    /// Records that the system has stopped working in some way. That ends the load, and no further
    /// fault may blur its traces.
    pub(crate) fn add_failure(&self, fact: Fact) {
        // That may be the cause, so it must come first.
        self.meter.measure();
        starvation::record_if_starved(self, &fact);
        let failed_ns = self.crash_ns(&fact).unwrap_or(self.recorder.now_ns());
        if !self.check_aborted() || matches!(fact, Fact::NodeExited { .. }) {
            self.facts.add(fact);
        }
        self.failed_ns.get_or_init(|| failed_ns);
    }

    /// The time at which a node has logged its crash. The checker notices its exit only later.
    fn crash_ns(&self, fact: &Fact) -> Option<u64> {
        let Fact::NodeExited { log_tail, .. } = fact else { return None };
        error_in_tail(log_tail, true)?;
        let times = log_tail.lines().filter_map(|line| dated(line, self.recorder.started_at()).0);
        times.max()?.try_into().ok()
    }

    pub(crate) fn has_failure(&self) -> bool {
        self.failed_ns.get().is_some()
    }

    /// Records the nodes that have exited, and that no supervisor restarts.
    pub(crate) fn record_exits(&self) {
        for (id, status) in self.nodes.ended() {
            self.add_failure(self.exit_of(id, status));
        }
    }

    pub(crate) fn exit_of(&self, id: NodeId, status: ExitStatus) -> Fact {
        Fact::exit(id, status, self.nodes.log_end(id, Some(status)))
    }

    /// Whether the run must end at once, without its final checks. Records the reason.
    pub(crate) fn check_aborted(&self) -> bool {
        if let Some(exceeded) = self.meter.exceeded() {
            let time = exceeded.since.saturating_duration_since(self.recorder.started());
            let fact = Fact::BudgetExceeded { what: exceeded.to_string() };
            self.facts.add_once_at(time.as_nanos() as u64, fact);
        }
        let features = self.nodes.system().features();
        if let Some(what) = features.space.and_then(|space| space.shortage()) {
            self.facts.add_once(Fact::BudgetExceeded { what });
        }
        if let Some(error) = features.router.and_then(|router| router.protocol_error()) {
            self.facts.add_once(Fact::ProtocolError { error });
        }
        self.facts
            .any(|fact| matches!(fact, Fact::ProtocolError { .. } | Fact::BudgetExceeded { .. }))
    }

    pub(crate) fn has_seen_violation(&self) -> bool {
        self.facts.any(|fact| *fact == Fact::ViolationSeen)
    }

    /// Whether a client program may have recorded wrong results.
    pub(crate) fn has_unreliable_client(&self) -> bool {
        self.nodes.client_mistakes().iter().any(|mistake| mistake.spoils_history)
    }
}

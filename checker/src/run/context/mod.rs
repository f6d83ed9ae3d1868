//! The objects that all phases of a run share.

use std::io;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use facts::Facts;
use known::AcceptedExits;
use quorate_client::wire::NodeId;
use quorate_harness::internal::assertions::Assertions;
use quorate_harness::internal::client::{Access, Client};
use quorate_harness::internal::load::{Padded, Recorder, Sizes};
use quorate_harness::internal::nodes::subject::Profile;
use quorate_harness::internal::nodes::{Exit, Nodes};
use quorate_lab::internal::budget::Meter;
use quorate_lab::proxy::Proxy;

use super::replicas::digests::Digests;
use super::test_commands::CommandRunner;
use super::watch::narrator::Narrator;
use super::watch::observer::Leaders;
use crate::plan::{Plan, Policy};
use crate::verdict::record::Fact;

pub(super) mod facts;
mod known;
pub(super) mod overload;
pub(super) mod starvation;

pub(super) struct RunContext<'a> {
    pub plan: &'a Plan,
    pub profile: &'a Profile,
    pub policy: &'a Policy,
    pub nodes: &'a Nodes,
    pub proxy: &'a Proxy,
    pub recorder: &'a Recorder,
    pub facts: &'a Facts,
    pub meter: &'a Meter,
    pub assertions: &'a Assertions,
    pub commands: Option<&'a CommandRunner<'a>>,
    /// Path of the history that `recorder` writes.
    pub history: &'a Path,
    pub sizes: &'a Arc<Sizes>,
    pub digests: &'a Arc<Mutex<Digests>>,
    pub accepted_exits: &'a Mutex<AcceptedExits>,
    pub narrator: &'a Narrator,
    pub leaders: &'a Arc<Leaders>,
    /// See [`RunContext::add_failure`].
    pub has_failure: &'a AtomicBool,
}

impl RunContext<'_> {
    /// Creates a client. `value_bytes`: the sizes to which it pads its values.
    pub fn client(
        &self,
        access: &Access,
        value_bytes: Option<RangeInclusive<usize>>,
    ) -> io::Result<Box<dyn Client>> {
        let client = self.nodes.system().client(access, self.proxy)?;
        if self.plan.value_bytes.is_none() && self.plan.background_bytes_max.unwrap_or(0) == 0 {
            return Ok(client);
        }
        Ok(Box::new(Padded::new(client, self.sizes.clone(), value_bytes)))
    }

    /// Creates a client beside those of the load, which starts at `node`.
    pub fn extra_client(
        &self,
        node: NodeId,
        is_pinned: bool,
        timeout: Duration,
    ) -> io::Result<Box<dyn Client>> {
        let client = self.plan.concurrency as u32 + u32::from(self.index_of(node));
        self.client(&Access { client, node, is_pinned, timeout }, None)
    }

    /// The position of a node among all nodes.
    pub fn index_of(&self, node: NodeId) -> u16 {
        self.nodes.ids().partition_point(|id| *id < node) as u16
    }

    /// Records that the system has stopped working in some way. That ends the load, and no further
    /// fault may blur its traces.
    pub fn add_failure(&self, fact: Fact) {
        // That may be the cause, so it must come first.
        self.meter.measure();
        starvation::record_if_starved(self, &fact);
        if !self.check_aborted() || matches!(fact, Fact::NodeExited { .. }) {
            self.facts.add(fact);
        }
        self.has_failure.store(true, Ordering::Release);
    }

    pub fn has_failure(&self) -> bool {
        self.has_failure.load(Ordering::Acquire)
    }

    /// Records the nodes that have exited, and that no supervisor restarts.
    pub fn record_exits(&self) {
        for (id, status) in self.nodes.ended() {
            let log_tail = self.nodes.log_tail(id);
            self.add_failure(Fact::NodeExited { node: id.0, exit: Exit(status), log_tail });
        }
    }

    /// Whether the run must end at once, without its final checks. Records the reason.
    pub fn check_aborted(&self) -> bool {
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

    pub fn has_seen_violation(&self) -> bool {
        self.facts.any(|fact| *fact == Fact::ViolationSeen)
    }

    /// Whether a client program may have recorded wrong results.
    pub fn has_unreliable_client(&self) -> bool {
        self.nodes.client_mistakes().iter().any(|mistake| mistake.spoils_history)
    }
}

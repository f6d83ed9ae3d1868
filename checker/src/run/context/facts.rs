//! Collects the facts of a run from all its threads.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use quorate_harness::load::Recorder;
use quorate_harness::nodes::{Exit, NodeEvent, error_in_tail};
use quorate_lab::lock::lock;

use crate::verdict::record::{Event, Fact};

/// A node without clients may still be starting for this long after the load has begun.
const START_TIME: Duration = Duration::from_secs(5);

/// The facts so far. Clones share them.
#[derive(Clone)]
pub(crate) struct Facts {
    /// Has the clock of the run.
    recorder: Arc<Recorder>,
    events: Arc<Mutex<Vec<Event>>>,
}

impl Facts {
    pub(crate) fn new(recorder: Arc<Recorder>) -> Facts {
        Facts { recorder, events: Arc::default() }
    }

    /// Records a fact with the present time.
    pub(crate) fn add(&self, fact: Fact) {
        self.add_at(self.recorder.now_ns(), fact);
    }

    pub(crate) fn add_at(&self, time_ns: u64, fact: Fact) {
        lock(&self.events).push(Event { time_ns, fact });
    }

    /// Records a fact, unless it is known.
    pub(crate) fn add_once(&self, fact: Fact) {
        self.add_once_at(self.recorder.now_ns(), fact);
    }

    pub(crate) fn add_once_at(&self, time_ns: u64, fact: Fact) {
        let mut events = lock(&self.events);
        if events.iter().all(|event| event.fact != fact) {
            events.push(Event { time_ns, fact });
        }
    }

    pub(crate) fn any(&self, is_wanted: impl Fn(&Fact) -> bool) -> bool {
        self.latest_ns(is_wanted).is_some()
    }

    /// The time of the latest fact that `is_wanted`.
    pub(crate) fn latest_ns(&self, is_wanted: impl Fn(&Fact) -> bool) -> Option<u64> {
        lock(&self.events).iter().rfind(|event| is_wanted(&event.fact)).map(|event| event.time_ns)
    }

    pub(crate) fn events(&self) -> Vec<Event> {
        lock(&self.events).clone()
    }

    /// Whether a node may give up now: it has served no client yet, or a recent fault may have taken what it needs.
    fn explain_exit(&self, node: u16, recovery_timeout: Duration) -> bool {
        // A node may notice a fault only after a timeout of its own.
        let is_recent = |time: Instant| time.elapsed() < 2 * recovery_timeout;
        let started = self.recorder.started();
        let (_, calm_since) = self.recorder.latest();
        let restart_ns = self.latest_ns(|fact| {
            matches!(
                fact,
                Fact::FinalRestart(_) | Fact::NodeExited { .. } | Fact::NodeUnresponsive { .. }
            )
        });
        let has_served =
            self.recorder.availability().nodes.get(&node).is_some_and(|service| service.served > 0);

        (!has_served && started.elapsed() < START_TIME)
            || calm_since.is_none_or(|time| time > started && is_recent(time))
            || restart_ns.is_some_and(|time_ns| is_recent(started + Duration::from_nanos(time_ns)))
    }

    /// Records an event of the nodes: a note in the history, and any other as a fact.
    pub(crate) fn add_node_event(&self, event: NodeEvent, recovery_timeout: Duration) {
        match event {
            NodeEvent::Note(sentence) => self.recorder.note(&sentence),
            NodeEvent::DiskFailed(id, cause) => self.add(Fact::DiskFailed { node: id.0, cause }),
            NodeEvent::DiskRecovered(id) => self.add(Fact::DiskRecovered { node: id.0 }),
            NodeEvent::Exited(id, status) => self.add(Fact::exit(id, status, String::new())),
            NodeEvent::SupervisedExit(id, status, log) => {
                self.recorder
                    .note(&format!("{id} has ended with {status}; its supervisor starts it again"));
                let fatal_message = error_in_tail(&log, !status.success());
                self.add(Fact::SupervisedExit { node: id.0, exit: Exit(status), fatal_message });
                if !status.success() && !self.explain_exit(id.0, recovery_timeout) {
                    self.add_once(Fact::ExitUnexplained { node: id.0 });
                    self.add(Fact::exit(id, status, log));
                }
            }
            NodeEvent::Unresponsive(id) => self.add(Fact::NodeUnresponsive { node: id.0 }),
            NodeEvent::GivenUp(id, cause) => self.add(Fact::NodeGivenUp { node: id.0, cause }),
            NodeEvent::CommandFailed { started, error } => {
                let time = started.saturating_duration_since(self.recorder.started());
                self.add_at(time.as_nanos() as u64, Fact::CommandFailed { error });
            }
        }
    }
}

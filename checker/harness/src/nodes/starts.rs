//! Follows each start of a node until the node listens.

use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;

use super::{Nodes, START_TIMEOUT};

/// The assumed duration of a start whose end the checker cannot see.
const ASSUMED_START: Duration = Duration::from_millis(300);

/// A node whose start took longer than this gets time to serve before the next fault ends it.
const SLOW_START: Duration = Duration::from_secs(1);

impl Nodes {
    /// Checks which starts are over. Call it often.
    pub fn watch_starts(&self) {
        for id in self.ids() {
            let Some(start) = self.state(id).latest_start() else { continue };
            if start.finished.is_some() {
                continue;
            }

            let is_listening = self.is_listening(id);
            let was_restarted =
                self.state(id).latest_start().is_some_and(|latest| latest.began != start.began);
            if was_restarted {
                continue;
            }
            if is_listening == Some(false) {
                self.transition(id, |state| state.find_port_closed());
            }
            let age = start.began.elapsed();
            if is_listening.unwrap_or(age >= ASSUMED_START) || age >= self.start_timeout() {
                self.finish_start(id);
            }
        }
    }

    /// Number of the starts of all nodes so far.
    pub fn start_count(&self) -> u64 {
        self.ids().into_iter().map(|id| self.with_node(id, |node| node.starts)).sum()
    }

    pub(super) fn is_listening(&self, id: NodeId) -> Option<bool> {
        self.system.features().starts?.is_listening(id)
    }

    pub(super) fn start_timeout(&self) -> Duration {
        self.system.features().start_timeout.unwrap_or(START_TIMEOUT)
    }

    pub(super) fn finish_start(&self, id: NodeId) {
        self.transition(id, |state| state.finish_start(Instant::now()));
        if let Some(disk) = self.disk(id) {
            disk.end_start();
        }
    }

    /// Whether a node is starting, or has only just started.
    pub(super) fn is_fresh(&self, id: NodeId) -> bool {
        let Some(start) = self.state(id).latest_start() else { return false };
        start.finished.is_none_or(|finished| finished.elapsed() < ASSUMED_START)
    }

    /// Whether a node does not reply, but is within the time for its start. Its port may be open
    /// already, or be unknown. A process that has met a failure of its disk does not count.
    pub(super) fn has_silent_start(&self) -> bool {
        self.ids().into_iter().any(|id| {
            let Some(start) = self.state(id).latest_start() else { return false };
            start.began.elapsed() < self.start_timeout()
                && !self.has_met_disk_failure(id)
                && self.is_alive(id)
                && self.status(id).is_none()
        })
    }

    /// Whether a node does not listen yet, or has had little time to serve after a slow start.
    pub(super) fn has_slow_start(&self) -> bool {
        self.ids().into_iter().any(|id| {
            let Some(start) = self.state(id).latest_start() else { return false };
            let needs_time = start.finished.is_none_or(|finished| {
                let took = finished - start.began;
                took > SLOW_START && finished.elapsed() < (took / 2).min(3 * SLOW_START)
            });
            start.was_port_closed && needs_time && self.is_alive(id)
        })
    }
}

//! The state of one node, and its transitions. They are pure: the caller passes the time.
//!
//! ```text
//!             start              exhaust_memory
//!     Down ──────────► Running ─────────────────► OutOfMemory
//!      │ ▲    stop      │  ▲     restore_memory       │
//!      │ └──────────────┘  └──────────────────────────┘
//!      └── give_up ──► GivenUp
//! ```
//! In each phase, a node may have a [`DiskFailure`]: from `fail_disk` until `start` or `serve` ends it.

use std::time::Instant;

use crate::faults::Kind;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct NodeState {
    phase: Phase,
    start: Option<Start>,
    disk_failure: Option<DiskFailure>,
    /// Whether a call to the disk may fail at any moment. The node may exit before the checker has
    /// seen that call.
    expects_failed_call: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Phase {
    /// The node was not started yet, or the checker has killed it.
    #[default]
    Down,
    /// The node was started. Its process may be paused, or may have exited by itself.
    Running,
    /// A fault has killed the largest process of the node, so the others may exit.
    OutOfMemory,
    /// The node has failed to start several times after a disk failure, and stays down.
    GivenUp,
}

/// The latest start of a node.
#[derive(Clone, Copy, Debug)]
pub(super) struct Start {
    pub began: Instant,
    /// When the node was first seen to listen.
    pub finished: Option<Instant>,
    pub was_port_closed: bool,
}

/// A failure of a node's disk. While it lasts, the node is restarted if it exits or does not serve.
#[derive(Clone, Copy, Debug)]
pub(super) struct DiskFailure {
    pub cause: Kind,
    pub until: Until,
    /// The time from which the node should have served; `None` if it has.
    pub unserved_since: Option<Instant>,
    /// Number of restarts since the node last served.
    pub restarts: u32,
    /// Whether the process that met the failure is still the node's latest.
    pub is_same_process: bool,
}

/// The end of a disk failure, the earliest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Until {
    /// The disk is intact, so the next process must work.
    NextProcess,
    /// The disk may hold half of a write. A later process that serves has accepted its contents.
    LaterProcessServes,
    /// A file is damaged, and the node may read it at any time.
    EndOfRun,
}

impl NodeState {
    pub(super) fn phase(&self) -> Phase {
        self.phase
    }

    pub(crate) fn latest_start(&self) -> Option<Start> {
        self.start
    }

    pub(crate) fn disk_failure(&self) -> Option<DiskFailure> {
        self.disk_failure
    }

    pub(crate) fn has_damaged_file(&self) -> bool {
        self.disk_failure.is_some_and(|failure| failure.until == Until::EndOfRun)
    }

    /// Whether the checker restarts the node if it exits now.
    pub(crate) fn is_supervised(&self) -> bool {
        self.phase == Phase::OutOfMemory || self.expects_failed_call || self.disk_failure.is_some()
    }

    /// The node gets a new process. On a full disk, that process inherits the failure of the last.
    pub(super) fn start(&mut self, now: Instant, is_disk_full: bool) {
        assert_eq!(self.phase, Phase::Down);
        self.phase = Phase::Running;
        self.start = Some(Start { began: now, finished: None, was_port_closed: false });
        if is_disk_full {
            return;
        }

        self.disk_failure.take_if(|failure| failure.until == Until::NextProcess);
        if let Some(failure) = &mut self.disk_failure {
            failure.unserved_since = Some(now);
            failure.is_same_process = false;
        }
    }

    pub(crate) fn find_port_closed(&mut self) {
        if let Some(start) = &mut self.start {
            start.was_port_closed = true;
        }
    }

    pub(crate) fn finish_start(&mut self, now: Instant) {
        if let Some(start) = &mut self.start {
            start.finished.get_or_insert(now);
        }
    }

    pub(super) fn stop(&mut self) {
        assert!(matches!(self.phase, Phase::Running | Phase::OutOfMemory));
        self.phase = Phase::Down;
    }

    pub(super) fn exhaust_memory(&mut self) {
        assert!(matches!(self.phase, Phase::Running | Phase::OutOfMemory));
        self.phase = Phase::OutOfMemory;
    }

    pub(crate) fn restore_memory(&mut self) {
        assert_eq!(self.phase, Phase::OutOfMemory);
        self.phase = Phase::Running;
    }

    pub(super) fn give_up(&mut self) {
        assert_eq!(self.phase, Phase::Down);
        self.phase = Phase::GivenUp;
    }

    pub(crate) fn expect_failed_call(&mut self, is_expected: bool) {
        self.expects_failed_call = is_expected;
    }

    /// The disk fails. An earlier failure that lasts longer keeps its cause and its end.
    pub(crate) fn fail_disk(&mut self, cause: Kind, until: Until, now: Instant) {
        let longer = self.disk_failure.filter(|earlier| earlier.until > until);
        self.disk_failure = Some(DiskFailure {
            cause: longer.map_or(cause, |earlier| earlier.cause),
            until: longer.map_or(until, |earlier| earlier.until),
            unserved_since: Some(now),
            restarts: 0,
            is_same_process: true,
        });
    }

    pub(crate) fn count_restart(&mut self) {
        if let Some(failure) = &mut self.disk_failure {
            failure.restarts += 1;
        }
    }

    /// The node gets more time to serve.
    pub(crate) fn extend_grace(&mut self, now: Instant) {
        if let Some(failure) = &mut self.disk_failure {
            failure.unserved_since = Some(now);
        }
    }

    /// The latest process of the node has served clients.
    pub(super) fn serve(&mut self) {
        let Some(failure) = &mut self.disk_failure else { return };
        failure.unserved_since = None;
        failure.restarts = 0;
        if failure.until == Until::LaterProcessServes && !failure.is_same_process {
            self.disk_failure = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::kinds::disk::{CORRUPT, ERROR, FULL};

    fn running() -> NodeState {
        let mut state = NodeState::default();
        state.start(Instant::now(), false);
        state
    }

    fn failed(cause: Kind, until: Until) -> NodeState {
        let mut state = running();
        state.fail_disk(cause, until, Instant::now());
        state
    }

    fn restart(state: &mut NodeState, is_disk_full: bool) {
        state.stop();
        state.start(Instant::now(), is_disk_full);
    }

    #[test]
    fn failure_of_a_full_disk_ends_with_the_first_process_that_has_space() {
        let mut state = failed(FULL, Until::NextProcess);
        restart(&mut state, true);
        assert!(state.is_supervised());
        restart(&mut state, false);
        assert!(!state.is_supervised());
    }

    #[test]
    fn failure_of_a_call_ends_when_a_later_process_serves() {
        let mut state = failed(ERROR, Until::LaterProcessServes);
        state.serve();
        restart(&mut state, false);
        assert!(state.is_supervised(), "only the same process has served");
        state.serve();
        assert!(!state.is_supervised());
    }

    #[test]
    fn damage_outlasts_later_failures() {
        let mut state = failed(CORRUPT, Until::EndOfRun);
        state.fail_disk(FULL, Until::NextProcess, Instant::now());
        restart(&mut state, false);
        state.serve();
        assert_eq!(state.disk_failure().map(|failure| failure.cause), Some(CORRUPT));
    }

    #[test]
    fn next_process_does_not_inherit_the_lack_of_memory() {
        let mut state = running();
        state.exhaust_memory();
        assert!(state.is_supervised());
        restart(&mut state, false);
        assert!(!state.is_supervised());
    }
}

//! Follows each start of a node until the node listens.

use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;

use super::{Nodes, START_TIMEOUT, System};
use crate::lock::lock;

/// How long a start is taken to last if the checker cannot see its end.
const UNSEEN: Duration = Duration::from_millis(300);

/// A node whose start took longer than this gets time to serve before the next fault ends it.
const SLOW: Duration = Duration::from_secs(1);

/// The latest start of a node.
#[derive(Clone, Copy)]
pub(super) struct Start {
    began: Instant,
    took: Option<Duration>,
    /// Whether its port was seen to be closed.
    was_closed: bool,
}

impl Start {
    pub fn now() -> Start {
        Start { began: Instant::now(), took: None, was_closed: false }
    }
}

impl<S: System + ?Sized> Nodes<S> {
    /// Looks which starts are over. Call it often.
    #[doc(hidden)]
    pub fn watch_starts(&self) {
        let timeout = self.system.start_timeout().unwrap_or(START_TIMEOUT);
        let all = lock(&self.starts).clone();
        for (id, Start { began, took, .. }) in all {
            if took.is_some() {
                continue;
            }
            let is_open = self.system.is_listening(id);
            let mut starts = lock(&self.starts);
            let Some(start) = starts.get_mut(&id).filter(|it| it.began == began) else { continue };
            start.was_closed |= is_open == Some(false);
            drop(starts);
            if is_open.unwrap_or(began.elapsed() >= UNSEEN) || began.elapsed() >= timeout {
                self.end_start(id);
            }
        }
    }

    pub(super) fn end_start(&self, id: NodeId) {
        if let Some(start) = lock(&self.starts).get_mut(&id) {
            start.took.get_or_insert(start.began.elapsed());
        }
        self.disk(id).inspect(|disk| disk.end_start());
    }

    /// Whether a node is starting, or has only just started.
    pub(super) fn is_fresh(&self, id: NodeId) -> bool {
        let is_fresh =
            |start: &Start| start.took.is_none_or(|took| start.began.elapsed() < took + UNSEEN);
        lock(&self.starts).get(&id).is_some_and(is_fresh)
    }

    /// Whether a node does not reply, but is within the time for its start. Its port may be open already, or
    /// be unknown. A process that has met a fault of its disk does not count.
    pub(super) fn has_silent_start(&self) -> bool {
        let timeout = self.system.start_timeout().unwrap_or(START_TIMEOUT);
        let (starts, wounded) = (lock(&self.starts).clone(), self.wounded());
        starts.into_iter().any(|(id, start)| {
            start.began.elapsed() < timeout
                && !wounded.contains(&id)
                && self.is_alive(id)
                && self.status(id).is_none()
        })
    }

    /// Whether a node does not listen yet, or has had little time to serve after a slow start.
    pub(super) fn has_slow_start(&self) -> bool {
        let is_young = |start: &Start| match start.took {
            Some(took) => took > SLOW && start.began.elapsed() < took + (took / 2).min(3 * SLOW),
            None => true,
        };
        let starts = lock(&self.starts).clone();
        starts.iter().any(|(id, start)| start.was_closed && is_young(start) && self.is_alive(*id))
    }
}

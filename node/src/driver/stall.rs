//! Notices a leader that reaches a quorum, but decides nothing. Its heartbeats and reads still succeed, so nothing
//! else shows that large entries do not get through, or that the disks of the followers hang.

use crate::protocol::{GroupId, Index, Status};
use quorate_client::status::STALLED_MS_MIN;
use std::time::{Duration, Instant};
use tracing::{info, warn};

/// How long a leader has waited for a decision.
#[derive(Clone, Copy, Default)]
pub struct Stall {
    /// The decided index, and since when an entry has waited there.
    waiting: Option<(Index, Instant)>,
    duration: Duration,
}

impl Stall {
    /// Records the state of a replica, at each heartbeat.
    pub fn update(&mut self, group: GroupId, status: &Status, now: Instant) {
        let waits = status.leads.is_some() && status.connected && status.accepted > status.decided;
        let was_stalled = self.is_stalled();
        self.advance(waits.then_some(status.decided), now);
        if self.is_stalled() && !was_stalled {
            warn!(
                group = group.0,
                "leads, but has decided no entry for {STALLED_MS_MIN} ms; check the links to the followers, and \
                 their disks"
            );
        } else if was_stalled && !self.is_stalled() {
            info!(group = group.0, "entries no longer wait for their decision");
        }
    }

    /// Returns for how long the next entry has waited for its decision; zero if none waits.
    pub fn duration(&self) -> Duration {
        self.duration
    }

    pub(crate) fn is_stalled(&self) -> bool {
        self.duration >= Duration::from_millis(STALLED_MS_MIN)
    }

    fn advance(&mut self, waits_at: Option<Index>, now: Instant) {
        if self.waiting.map(|(index, _)| index) != waits_at {
            self.waiting = waits_at.map(|index| (index, now));
        }
        self.duration = self.waiting.map_or(Duration::ZERO, |(_, since)| now - since);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_wait_at_one_index_is_a_stall() {
        let start = Instant::now();
        let mut stall = Stall::default();
        let steps = [
            (0, Some(1), false),
            (2, Some(2), false),
            (4, Some(2), false),
            (5, Some(2), true),
            (6, None, false),
        ];
        for (seconds, waits_at, is_stalled) in steps {
            stall.advance(waits_at.map(Index), start + Duration::from_secs(seconds));
            assert_eq!(stall.is_stalled(), is_stalled, "after {seconds} s");
        }
    }
}

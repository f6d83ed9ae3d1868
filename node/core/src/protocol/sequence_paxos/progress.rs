//! The state of one follower as its leader knows it, and when to send to it again.

use super::super::ballot::{Ballot, Index};
use super::super::log::Log;
use super::super::message::Report;

/// The state of a follower, as far as the leader knows it. Invariant: `acked <= next`.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Progress {
    pub stage: Stage,
    /// The first entry not yet sent.
    pub next: Index,
    /// Entries that the follower has accepted durably under the leader's ballot.
    pub acked: Index,
    /// Entries that the transport has delivered to the follower, whether or not they are durable there.
    pub received: Index,
    /// Whether the follower acknowledges entries later than the others do, as the driver measures it.
    pub is_late: bool,
    /// The highest decided index that was sent to the follower.
    pub decided_sent: Index,
    /// Whether the transport repeats lost entries itself.
    pub is_reliable: bool,
    /// Retransmission ticks since the follower made progress, or since the first unacknowledged
    /// message.
    quiet_ticks: u32,
    /// Additional ticks before a retransmission. The number grows with each retransmission.
    backoff_ticks: u32,
    /// Whether sending went back to a reported gap. Further reports of that gap change nothing.
    rewound: bool,
    /// How many times the window is halved: once for each time that sending went back, one less for
    /// each window acknowledged since.
    halvings: u32,
    /// The value of `next` when `halvings` last decreased.
    window_end: Index,
}

/// What the leader must send to a follower next.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) enum Stage {
    /// A prepare: the follower has not promised to follow this leader.
    #[default]
    Unpromised,
    /// An offer of the leader's log: the follower has promised, and sent this report.
    Syncing(Report),
    /// Entries: the follower's log is a prefix of the leader's.
    Accepting,
}

/// The maximum number of additional ticks before a retransmission.
const BACKOFF_TICKS_MAX: u32 = 16;

/// The same maximum for a follower that accepts entries and replies to heartbeats.
const ALIVE_BACKOFF_TICKS_MAX: u32 = 3;

/// A follower gets one more tick for each such amount that it must write before it can acknowledge. If
/// entries were lost instead, the next accept or heartbeat makes it report the gap.
const BYTES_PER_TICK: u64 = 64 << 10;

/// The maximum number of halvings: the smallest window is a 256th of the full one.
const HALVINGS_MAX: u32 = 8;

impl Progress {
    /// Records that the follower sent a message: it runs, so retransmissions need not become rarer.
    /// It may still lack entries, so this does not postpone the next retransmission.
    pub(super) fn received(&mut self) {
        self.backoff_ticks = 0;
    }

    /// Records a heartbeat reply. If only acknowledgements were lost, the follower sees no gap and
    /// reports none, so it gets no further entry until the next retransmission.
    pub(super) fn replied(&mut self) {
        if self.stage == Stage::Accepting {
            self.backoff_ticks = self.backoff_ticks.min(ALIVE_BACKOFF_TICKS_MAX);
        }
    }

    /// Records that the follower has accepted `accepted` entries of the leader, whose log starts at
    /// `first`.
    pub(super) fn accepted(&mut self, accepted: Index, first: Index) {
        self.received();
        let needs_snapshot = matches!(self.stage, Stage::Syncing(_)) && accepted < first;
        if self.stage != Stage::Accepting && !needs_snapshot {
            self.stage = Stage::Accepting;
            self.next = accepted.max(self.acked);
        }
        if accepted > self.acked {
            self.acked = accepted;
            (self.quiet_ticks, self.rewound) = (0, false);
            if accepted >= self.window_end {
                self.window_end = self.next;
                self.halvings = self.halvings.saturating_sub(1);
            }
        }
        self.next = self.next.max(accepted);
    }

    /// Records that the entries before `next` were sent, with the index `decided`.
    pub(super) fn sent(&mut self, next: Index, decided: Index) {
        if self.acked == self.next {
            self.quiet_ticks = 0;
        }
        (self.next, self.decided_sent) = (next, self.decided_sent.max(decided));
    }

    /// Records that the sent entries are still on their way.
    pub(super) fn postpone(&mut self) {
        if self.stage == Stage::Accepting {
            self.quiet_ticks = 0;
        }
    }

    /// Sends again from `index` on, but only once until something is acknowledged or a
    /// retransmission is due.
    pub(super) fn rewind(&mut self, index: Index) {
        if index < self.next && !self.rewound {
            self.next = index.max(self.acked);
            self.received = self.received.min(self.next);
            self.rewound = true;
            self.halvings = (self.halvings + 1).min(HALVINGS_MAX);
        }
    }

    /// The entries that have arrived at the follower.
    pub(super) fn delivered(&self) -> Index {
        self.acked.max(self.received.min(self.next))
    }

    /// Bytes that may be on their way: fewer if a slow follower or a lossy link drops them.
    pub(super) fn window_bytes(&self, full_bytes: u64) -> u64 {
        (full_bytes >> self.halvings).max(1)
    }

    /// Counts a retransmission tick. True if unacknowledged messages must be sent again.
    pub(super) fn is_due(&mut self, log: &Log) -> bool {
        let position = |index: Index| log.position_bytes(index.max(log.first()));
        let writing_ticks = (position(self.next) - position(self.acked)) / BYTES_PER_TICK;
        let has_lost_nothing = self.stage == Stage::Accepting && !self.rewound;
        let ticks_max = if has_lost_nothing { BACKOFF_TICKS_MAX } else { 0 };
        let writing_ticks = writing_ticks.min(ticks_max.into()) as u32;
        self.quiet_ticks += 1;
        if self.quiet_ticks <= self.backoff_ticks.max(writing_ticks) + 1 {
            return false;
        }
        self.quiet_ticks = 0;
        self.backoff_ticks = (2 * self.backoff_ticks + 1).min(BACKOFF_TICKS_MAX);
        self.rewound = false;
        true
    }

    /// Whether the follower has not acknowledged, or not been sent, the whole log and the decided
    /// index.
    pub(crate) fn is_outstanding(&self, log: &Log, decided: Index) -> bool {
        self.stage != Stage::Accepting || self.acked < log.accepted() || self.decided_sent < decided
    }

    /// The report that the follower would send, as far as the leader knows.
    pub(crate) fn as_report(&self, ballot: Ballot) -> Report {
        Report {
            promised: ballot,
            accepted_ballot: ballot,
            accepted: self.acked,
            decided: self.decided_sent.min(self.acked),
            first: self.acked,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::Entries;

    #[test]
    fn follower_with_much_to_write_gets_more_time() {
        for (size_bytes, expected_ticks) in [(100, 2), (256 << 10, 6), (4 << 20, 18)] {
            let (mut log, mut progress) = (Log::default(), Progress::default());
            log.append(Entries::of([&vec![0; size_bytes][..]]));
            progress.accepted(Index::ZERO, Index::ZERO);
            progress.sent(Index(1), Index::ZERO);
            assert_eq!((1..100).find(|_| progress.is_due(&log)), Some(expected_ticks));
            progress.rewind(Index::ZERO);
            progress.sent(Index(1), Index::ZERO);
            assert_eq!((1..100).find(|_| progress.is_due(&log)), Some(3), "after a loss");
        }
    }
}

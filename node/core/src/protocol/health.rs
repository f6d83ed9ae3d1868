//! Health is the progress of the log. Heartbeats alone do not show it: they are small, and wait for no disk.
//!
//! - A member is *cut off* if it hears no leader, or stands still while its leader decides. Its state may then be old.
//! - A leader is *stuck* if its oldest undecided entry does not reach a quorum. It hands over: see `handover.rs`.
//!
//! A slow link or disk causes neither. Bytes that still move are progress, and an entry that waits for the disks of a
//! quorum would wait under any leader. While all disks pause, no replica replies to heartbeats (see `watchdog.rs`), but
//! all still send them. No replica misses an entry then, so none is cut off.
//!
//! A leader is stuck, for example, if its link loses large packets. After its handover, it waits 16
//! times as long as usual before it takes the lead back. If the next leader has the same trouble,
//! that one stays.
//!
//! A replica that is slow to apply its log would be a slow leader. A replica has a *backlog* if its
//! decided entries have waited for an election timeout without being applied. Such a replica leads
//! only if no other replica can, and a joining node is not made a voter while it has a backlog. The
//! replica signals its backlog by reporting the lowest possible ballot in its heartbeat replies,
//! which the other replicas read as "not a candidate". A follower that acknowledges later than the
//! others learns that from the leader, and does not take the lead.

use super::Replica;
use super::ballot::{Ballot, Index, NodeId, NodeSet};
use super::interface::{Config, StateMachine};
use super::message::Leading;
use super::sequence_paxos::Role;

/// The election timeouts without progress after which a member is in doubt, and is cut off. The latter is etcd's.
const DOUBT_TIMEOUTS: u32 = 2;
const CUT_OFF_TIMEOUTS: u32 = 3;
/// A member that stands still may only wait for a slow sync, or for a lost packet. So it gets the extra time of
/// [`Replica::health`] this many more times.
const STANDSTILL_EXTRAS: u32 = 6;
/// A leader is stuck after this many election timeouts and round trips, but not before [`STUCK_TICKS_MIN`], in which
/// the transport repeats lost packets several times.
const STUCK_TIMEOUTS: u32 = 4;
const STUCK_TICKS_MIN: u32 = 40;

/// Whether clients can trust the state of a member.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Health {
    /// It follows a leader, or leads a quorum.
    #[default]
    Serving,
    /// It has made no progress for longer than an election takes.
    InDoubt,
    /// It has made no progress for so long that clients must go elsewhere.
    CutOff,
}

/// Counts the ticks without progress. All fields are zero while the log advances.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct ProgressWatch {
    leaderless_ticks: u32,
    /// The decided index of a follower that lacks decided entries, and the ticks with a heartbeat of the leader since
    /// that has changed.
    standstill: Option<(Index, u32)>,
    /// Whether such a heartbeat has arrived since the last tick. After a pause of the process, many arrive at once.
    is_behind: bool,
    /// The decided index of a leader that waits for a quorum, and the ticks since a quorum has had anything new.
    wait: Option<(Index, u32)>,
    /// The members that have the entry for which the leader waits, or are receiving it.
    served: NodeSet,
    /// While the own disk is slow: the members whose heartbeats have arrived since the last quorum of them.
    heard: NodeSet,
    /// While the own disk is slow: the ticks for which the leader's last heartbeat is still recent.
    leader_ticks: u32,
}

impl ProgressWatch {
    /// Handles a heartbeat of the leader, whose log has `complete` entries. `decided`: the own index after it.
    pub(crate) fn leader_heartbeat(&mut self, leading: Leading, complete: Index, decided: Index) {
        // `leading` ends with the entries that were sent here. If all of those are decided, later ones may be, too.
        let is_withheld = leading.decided == leading.accepted && leading.accepted < complete;
        self.is_behind = decided < leading.decided || is_withheld && decided < complete;
        if !self.is_behind {
            self.standstill = None;
        }
    }

    /// Counts a tick of a follower. While its disk `hangs`, each repeated accept may bring a few new entries.
    /// That trickle does not count as progress.
    fn follower_tick(&mut self, decided: Index, hangs: bool) {
        self.wait = None;
        self.served = NodeSet::default();
        if hangs {
            self.standstill = self.standstill.map(|(_, ticks)| (decided, ticks));
        }
        self.standstill.take_if(|(index, _)| *index != decided);
        if core::mem::take(&mut self.is_behind) {
            self.standstill = Some((decided, ticks_at(self.standstill, decided)));
        }
    }

    /// Counts a tick of a leader. `waits_at`: its decided index, if anything waits for a quorum.
    fn leader_tick(&mut self, config: &Config, waits_at: Option<Index>) {
        self.standstill = None;
        self.is_behind = false;
        self.served.insert(config.me());
        if config.members.is_quorum(self.served) {
            self.wait = None;
        }
        self.wait = waits_at.map(|decided| (decided, ticks_at(self.wait, decided)));
        if self.wait.is_none_or(|(_, ticks)| ticks == 0) {
            self.served = NodeSet::default();
        }
    }

    /// Whether a quorum and the leader have sent heartbeats, while the own disk is slow. Ends that observation if so.
    fn shares_pause(&mut self, config: &Config, leads: bool) -> bool {
        self.leader_ticks = self.leader_ticks.saturating_sub(1);
        let mut heard = self.heard;
        if let Some(own) = config.voter() {
            heard.insert(own);
        }
        let is_shared = config.members.is_quorum(heard) && (leads || self.leader_ticks > 0);
        if is_shared {
            self.heard = NodeSet::default();
        }
        is_shared
    }

    fn standstill_ticks(&self) -> u32 {
        self.standstill.map_or(0, |(_, ticks)| ticks)
    }
}

/// Returns the next count of a wait at `index`; zero if the last one was at another index.
fn ticks_at(last: Option<(Index, u32)>, index: Index) -> u32 {
    match last {
        Some((waited_at, ticks)) if waited_at == index => ticks.saturating_add(1),
        _ => 0,
    }
}

impl<M: StateMachine> Replica<M> {
    /// Counts a tick, after that of the election.
    pub(super) fn watch_progress(&mut self) {
        let hears_leader = self.seen_leader().is_some();
        let is_slow = self.has_slow_disk();
        let config = &self.config;
        let watch = &mut self.progress_watch;
        let leads = matches!(self.role, Role::Leader(_));
        let shares_pause = watch.shares_pause(config, leads) && is_slow;
        if !is_slow {
            watch.heard = NodeSet::default();
        }
        if hears_leader || shares_pause {
            watch.leaderless_ticks = 0;
        } else {
            watch.leaderless_ticks = watch.leaderless_ticks.saturating_add(1);
        }

        if let Role::Leader(leader) = &self.role {
            let waits = self.election.is_connected() && leader.awaits_entries(&self.acceptor);
            watch.leader_tick(config, waits.then_some(self.acceptor.decided));
        } else {
            watch.follower_tick(self.acceptor.decided, self.election.is_stalled());
        }
    }

    /// Handles the heartbeat of the member at `peer`, whose log has `complete` entries.
    pub(super) fn note_heartbeat(&mut self, peer: usize, complete: Index, is_leader: bool) {
        let is_slow = self.has_slow_disk();
        if self.progress_watch.wait.is_some() && self.leads() && complete > self.acceptor.decided {
            self.progress_watch.served.insert(peer);
        }
        if is_slow {
            self.progress_watch.heard.insert(peer);
        }
        if is_slow && is_leader {
            self.progress_watch.leader_ticks = self.config.election_ticks;
        }
    }

    /// Whether the leader runs, and has been silent for no longer than the own disk has lately paused. The leader's
    /// disk then has the same trouble, so an election would gain nothing.
    pub(super) fn shares_pause_of_leader(&self) -> bool {
        let silence_ticks = self.election.leader_silence_ticks(&self.config);
        self.progress_watch.leader_ticks > 0
            && silence_ticks.is_some_and(|ticks| ticks < self.write_watch.pause_ticks().into())
    }

    /// Whether this follower has lacked decided entries for longer than an election takes, and has received none.
    pub(super) fn stands_still(&self) -> bool {
        self.progress_watch.standstill_ticks() > DOUBT_TIMEOUTS * self.config.election_ticks
    }

    /// The ticks for which this replica has been stuck: it leads, and its entries do not get through to a quorum.
    pub(super) fn stuck_ticks(&self) -> Option<u32> {
        let (_, waited_ticks) = self.progress_watch.wait?;
        let round_trip_ticks = self.election.quorum_ticks(&self.config) as u32;
        let ticks_max = STUCK_TIMEOUTS * (self.config.election_ticks + round_trip_ticks);
        waited_ticks.checked_sub(ticks_max.max(STUCK_TICKS_MIN))
    }

    /// Whether this replica leads, and has completed its prepare phase.
    pub fn leads(&self) -> bool {
        matches!(&self.role, Role::Leader(leader) if leader.is_accepting())
    }

    fn has_slow_disk(&self) -> bool {
        self.election.is_stalled() || self.write_watch.pause_ticks() > 0
    }

    fn seen_leader(&self) -> Option<Ballot> {
        let leader = self.election.seen_leader()?;
        (leader.node != self.config.node || matches!(self.role, Role::Leader(_))).then_some(leader)
    }
}

impl<M: StateMachine> Replica<M> {
    /// The ballot of the leader whose decisions this replica receives, which may be its own.
    pub fn heard_leader(&self) -> Option<Ballot> {
        if self.stands_still() { None } else { self.seen_leader() }
    }

    /// Whether clients can trust the state of this replica. `extra_ticks`: a time that delays the cut-off, so that a
    /// slow election does not cause it when election timeouts are short.
    pub fn health(&self, extra_ticks: u32) -> Health {
        let watch = &self.progress_watch;
        let standstill_ticks =
            watch.standstill_ticks().saturating_sub(STANDSTILL_EXTRAS * extra_ticks);
        let ticks = watch.leaderless_ticks.max(standstill_ticks);
        if ticks > CUT_OFF_TIMEOUTS * self.config.election_ticks + extra_ticks {
            Health::CutOff
        } else if ticks > DOUBT_TIMEOUTS * self.config.election_ticks {
            Health::InDoubt
        } else {
            Health::Serving
        }
    }

    /// Notes that bytes of entries or of a snapshot have just arrived from `peer`, or at it.
    pub fn note_transfer(&mut self, peer: NodeId) {
        if !self.leads() {
            self.progress_watch.standstill = None;
            self.progress_watch.wait = None;
        } else if let Some(position) = self.config.members.position(peer) {
            self.progress_watch.served.insert(position);
        }
    }
}

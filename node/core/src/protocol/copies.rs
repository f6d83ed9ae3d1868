//! Copies that peers pull from this replica, and the pace of writes that lets them end.
//!
//! A copy is a snapshot, if the peer needs one, and then all later entries. It ends when the peer has
//! almost all entries. Until then the log keeps what the peer lacks, or it would start again forever.
//!
//! - **All replicas keep these entries.** The source may be a follower, and the leader may change. So at
//!   each tick, the source sends an empty [`Message::Pull`] for the first of them to its peers.
//! - **The leader slows its clients down** once the kept entries fill half of the log. In each tick it
//!   takes bytes in proportion to the square of the room that is left. So the room after a time `t` is
//!   in proportion to `1 / t`: it lasts however long the copy takes. Further writes are *busy*.
//! - **A snapshot is kept from its first piece on.** The peer names it only in its next pull, and a
//!   small log may be full by then.
//! - **A copy that does not advance is given up**, so a peer that is dead or stuck slows clients down
//!   only for some time. A peer that saves the snapshot shows no progress. If it was only slow, it
//!   starts again, and gets twice the time.
//!
//! [`Message::Pull`]: super::Message::Pull

use alloc::collections::BTreeMap;
use core::hash::{Hash, Hasher};

use super::ballot::{Index, NodeId};
use super::compaction::PULL_BYTES_MAX;
use super::interface::Config;
use super::log::Log;

/// The number of ticks without a message after which a peer needs nothing any more.
pub(super) const SILENT_TICKS: u64 = 100;
/// The same for the request of another source, which repeats it at each tick, and for an offer.
const RELAYED_TICKS: u64 = 20;
/// The number of ticks without progress after which a copy is given up. One tick is added for each
/// pull of its snapshot: by default, the peer must save 2.6 MB a second.
const PATIENCE_TICKS: u64 = 400;
/// The election timeouts for which a peer waits for a snapshot that is taken for it, beside one tick for each pull of
/// that snapshot. They are few, because the save may hang while the group needs the peer for a quorum.
const DEFERRED_TIMEOUTS: u32 = 4;
/// The largest number of times that [`PATIENCE_TICKS`] is doubled.
const DOUBLINGS_MAX: u32 = 6;
/// The number of ticks for which a copy has no effect while the log is short. Most end earlier: each
/// change of leader starts some. The ticks for which its peer has lagged count too, or each copy could
/// lose its snapshot in this time.
const BRIEF_TICKS: u64 = 16;
/// A log is short below this fraction of its limit: by default, 8 MiB.
const SHORT_FRACTION: u64 = 64;
/// The bytes that a leader takes in a tick when it starts to slow down: by default, 5 MB a second.
const PACE_BYTES: u64 = 128 << 10;
/// Writes up to this size have a credit of their own, so that they do not wait behind large ones.
const SMALL_BYTES_MAX: usize = 1 << 10;
/// A small log gets a lower pace, at which its room would last for this number of ticks.
const PACE_TICKS_MIN: u64 = 16;

/// The copies for which this replica keeps entries.
///
/// All values are equal, so that they do not multiply the states of the models. They have an effect only
/// after [`BRIEF_TICKS`] or with a log that is not short, and no built-in search gets that far.
#[derive(Clone, Debug, Default)]
pub(super) struct Copies {
    pulled: BTreeMap<NodeId, Copy>,
    /// For each other source: the first entry that it keeps, and the ticks since it reported that.
    relayed: BTreeMap<NodeId, (Index, u64)>,
    /// For each peer that has not named its snapshot yet: the one that it got pieces of, and the ticks since.
    offered: BTreeMap<NodeId, (Index, u64)>,
    /// For each peer that lacks much of the log: the ticks since its heartbeats first showed that.
    lag_ticks: BTreeMap<NodeId, u64>,
    /// Whether the log was not short at the last tick.
    is_log_long: bool,
    /// Whether the peers were requested to keep entries at the last tick.
    has_requested: bool,
    /// The number of copies in a row that were given up before their peers had saved the snapshot.
    given_up: u32,
    /// The bytes of small writes, and of large ones, that the leader may still take in this tick;
    /// negative after a write that exceeded them.
    credit_bytes: [i64; 2],
    /// The ticks since a peer started to wait for the next snapshot: see `staging.rs`.
    pub deferred_ticks: Option<u64>,
    /// The entry that defines the roster of the applied state is before this index.
    pub roster_start: Index,
}

impl PartialEq for Copies {
    fn eq(&self, _other: &Copies) -> bool {
        true
    }
}

impl Eq for Copies {}

impl Hash for Copies {
    fn hash<H: Hasher>(&self, _state: &mut H) {}
}

#[derive(Clone, Debug, Default)]
struct Copy {
    /// The first entry that the peer needs from the log.
    from: Index,
    /// The furthest request so far: an entry, and a position in the snapshot before it, which is
    /// `u64::MAX` once the peer pulls entries.
    reached: (Index, u64),
    /// The number of pulls that the snapshot takes; zero without a snapshot.
    pulls: u64,
    age_ticks: u64,
    /// Ticks since the copy advanced, and since any message of the peer.
    idle_ticks: u64,
    silent_ticks: u64,
}

impl Copy {
    fn advance(&mut self, reached: (Index, u64)) {
        self.silent_ticks = 0;
        if reached > self.reached {
            (self.reached, self.idle_ticks) = (reached, 0);
        }
    }

    fn is_given_up(&self, given_up: u32) -> bool {
        self.idle_ticks > (PATIENCE_TICKS << given_up.min(DOUBLINGS_MAX)) + self.pulls
    }
}

impl Copies {
    /// Records that `peer` has `offset` bytes of the snapshot at `index`, which takes `pulls` pulls.
    pub(crate) fn snapshot_pulled(
        &mut self,
        peer: NodeId,
        (index, offset): (Index, u64),
        pulls: u64,
    ) {
        self.offered.remove(&peer);
        let copy = self.pulled.entry(peer).or_default();
        if (copy.from, copy.pulls) != (index, pulls) {
            *copy = Copy { from: index, pulls, ..Copy::default() };
        }
        copy.advance((index, offset));
    }

    /// Records that the first pieces of the snapshot at `index` were sent to `peer`. They may never
    /// arrive, so this is no progress, and the next offer replaces it.
    pub(crate) fn snapshot_offered(&mut self, peer: NodeId, index: Index) {
        if self.is_log_long || self.has_lagged_long(peer) {
            self.offered.insert(peer, (index, 0));
        }
    }

    /// Records that `peer` pulls the entries from `from` on.
    pub(crate) fn entries_pulled(&mut self, peer: NodeId, from: Index) {
        let copy = self.pulled.entry(peer).or_insert(Copy { from, ..Copy::default() });
        copy.advance((from, u64::MAX));
    }

    /// Records that the source `peer` keeps the entries from `from` on.
    pub(super) fn relayed(&mut self, peer: NodeId, from: Index) {
        self.relayed.insert(peer, (from, 0));
    }

    /// Handles a heartbeat of `peer`, whose log is complete up to `complete`. `lags`: whether it still
    /// lacks much of the log.
    pub(super) fn heartbeat(&mut self, peer: NodeId, complete: Index, lags: bool) {
        if lags {
            self.lag_ticks.entry(peer).or_default();
        } else {
            self.lag_ticks.remove(&peer);
        }

        let Some(copy) = self.pulled.get_mut(&peer) else { return };
        copy.silent_ticks = 0;
        if complete >= copy.from && !lags {
            self.given_up = if copy.pulls > 0 { 0 } else { self.given_up };
            self.pulled.remove(&peer);
        } else if complete > copy.from {
            (copy.from, copy.idle_ticks) = (complete, 0);
        }
    }

    /// Counts a tick: forgets the copies that cannot end any more, and renews the credit.
    pub(super) fn tick(&mut self, config: &Config, log: &Log) {
        self.pulled.retain(|_, copy| {
            copy.age_ticks += 1;
            copy.idle_ticks += 1;
            copy.silent_ticks += 1;
            let is_trimmed = copy.from < log.first();
            let is_saving = copy.reached.1 < u64::MAX;
            self.given_up += u32::from(is_trimmed && is_saving && copy.is_given_up(self.given_up));
            !is_trimmed && copy.silent_ticks < SILENT_TICKS
        });
        for requests in [&mut self.relayed, &mut self.offered] {
            requests.retain(|_, (_, ticks)| {
                *ticks += 1;
                *ticks < RELAYED_TICKS
            });
        }
        self.deferred_ticks = self.deferred_ticks.map(|ticks| ticks + 1);
        self.lag_ticks.values_mut().for_each(|ticks| *ticks += 1);
        self.is_log_long = !is_short(config, log);
        let all_bytes = u128::from(ceiling_bytes(config) - config.log_bytes_max / 2).max(1);
        let room_bytes = u128::from(ceiling_bytes(config).saturating_sub(log.size_bytes()));
        let first_bytes = u128::from(PACE_BYTES).min(all_bytes / u128::from(PACE_TICKS_MIN));
        let pace_bytes =
            (first_bytes * room_bytes.min(all_bytes).pow(2)).div_ceil(all_bytes.pow(2));
        self.credit_bytes = self.credit_bytes.map(|credit| credit.min(0) + pace_bytes as i64);
    }

    /// The first entry that the peers should keep for the copies from this replica. After the last copy,
    /// once the end of the log: clients write at full speed again, and would soon fill the peers' logs.
    pub(super) fn next_request(&mut self, config: &Config, log: &Log) -> Option<Index> {
        let from =
            self.pulled_starts(config, log).filter(|from| can_keep(config, log, *from)).min();
        let has_requested = core::mem::replace(&mut self.has_requested, from.is_some());
        from.or(has_requested.then_some(log.accepted()))
    }

    /// The first entry that each copy needs, from whichever source.
    pub(super) fn starts(&self, config: &Config, log: &Log) -> impl Iterator<Item = Index> {
        let others = self.relayed.values().chain(self.offered.values()).map(|(from, _)| *from);
        self.pulled_starts(config, log).chain(others).filter(|from| can_keep(config, log, *from))
    }

    /// Whether some copy that counts advances or starts, but none needs the snapshot at `index`.
    pub(super) fn is_overtaken(&self, index: Index) -> bool {
        let offered = self.offered.values().map(|(from, _)| *from);
        let mut needed = self.counted_starts(self.is_log_long).chain(offered).peekable();
        needed.peek().is_some() && needed.all(|from| from != index)
    }

    /// Whether a peer may still wait for a snapshot of at most `image_bytes`.
    pub(crate) fn may_defer(&mut self, config: &Config, image_bytes: u64) -> bool {
        let fixed_ticks = u64::from(DEFERRED_TIMEOUTS * config.election_ticks);
        *self.deferred_ticks.get_or_insert(0) <= fixed_ticks + image_bytes / PULL_BYTES_MAX as u64
    }

    /// The entry that each peer has last pulled.
    pub(crate) fn pulled_entries(&self) -> impl Iterator<Item = Index> {
        self.pulled.values().map(|copy| copy.reached.0)
    }

    /// Whether `peer` pulls from this replica.
    pub(crate) fn is_pulled_by(&self, peer: NodeId) -> bool {
        self.pulled.contains_key(&peer)
    }

    /// Whether a leader must slow its clients down.
    pub(super) fn slows_writes(&self, config: &Config, log: &Log) -> bool {
        let kept_bytes = |from| log.position_bytes(log.accepted()) - log.position_bytes(from);
        self.starts(config, log).any(|from| kept_bytes(from) >= config.log_bytes_max / 2)
    }

    /// Whether a leader may take a write of this size now. If so, counts it.
    pub(super) fn admit(&mut self, config: &Config, log: &Log, size_bytes: usize) -> bool {
        if !self.slows_writes(config, log) {
            return true;
        }
        let credit_bytes = &mut self.credit_bytes[usize::from(size_bytes > SMALL_BYTES_MAX)];
        let has_credit = *credit_bytes > 0;
        if has_credit {
            *credit_bytes -= size_bytes as i64;
        }
        has_credit
    }

    fn pulled_starts(&self, config: &Config, log: &Log) -> impl Iterator<Item = Index> {
        self.counted_starts(!is_short(config, log))
    }

    fn counted_starts(&self, is_log_long: bool) -> impl Iterator<Item = Index> {
        let counts = move |(peer, copy): &(&NodeId, &Copy)| {
            copy.age_ticks >= BRIEF_TICKS || is_log_long || self.has_lagged_long(**peer)
        };
        let copies = self.pulled.iter().filter(counts).map(|(_, copy)| copy);
        copies.filter(|copy| !copy.is_given_up(self.given_up)).map(|copy| copy.from)
    }

    fn has_lagged_long(&self, peer: NodeId) -> bool {
        self.lag_ticks.get(&peer).is_some_and(|ticks| *ticks >= BRIEF_TICKS)
    }
}

fn is_short(config: &Config, log: &Log) -> bool {
    log.size_bytes() < config.log_bytes_max / SHORT_FRACTION
}

/// Whether the log has the entries from `from` on, and room to keep them. It fills up only under a
/// leader that keeps less, and then must not hold up the group.
fn can_keep(config: &Config, log: &Log, from: Index) -> bool {
    (log.first()..=log.accepted()).contains(&from) && log.size_bytes() < config.log_bytes_max
}

/// The size that the log of a leader approaches during a copy. The rest is for the last write, and for
/// followers that trim later.
fn ceiling_bytes(config: &Config) -> u64 {
    config.log_bytes_max - config.log_bytes_max / 8
}

#[cfg(test)]
mod tests {
    use super::super::ballot::{GroupId, Members};
    use super::super::entries::Entries;
    use super::*;

    #[test]
    fn copy_from_a_short_log_counts_at_once_if_its_peer_has_lagged_for_long() {
        let config = Config::new(GroupId(0), NodeId(1), Members::new([1, 2].map(NodeId)));
        let log = Log::default();
        for lags in [true, false] {
            let mut copies = Copies::default();
            copies.heartbeat(NodeId(2), Index::ZERO, true);
            (0..BRIEF_TICKS).for_each(|_| copies.tick(&config, &log));
            copies.heartbeat(NodeId(2), Index::ZERO, lags);

            copies.snapshot_offered(NodeId(2), Index::ZERO);
            assert_eq!(copies.starts(&config, &log).count(), usize::from(lags));
            copies.snapshot_pulled(NodeId(2), (Index::ZERO, 1), 2);
            assert_eq!(copies.starts(&config, &log).count(), usize::from(lags));
        }
    }

    #[test]
    fn peer_waits_long_only_for_a_large_snapshot() {
        let config = Config::new(GroupId(0), NodeId(1), Members::new([1, 2].map(NodeId)));
        let config = Config { election_ticks: 5, ..config };
        for (image_bytes, expected_ticks) in [(1_000, 21), (64 << 20, 1_045)] {
            let mut copies = Copies::default();
            let mut ticks = 0;
            while copies.may_defer(&config, image_bytes) {
                copies.tick(&config, &Log::default());
                ticks += 1;
            }
            assert_eq!(ticks, expected_ticks);
        }
    }

    #[test]
    fn small_write_does_not_wait_behind_large_ones() {
        let config = Config::new(GroupId(0), NodeId(1), Members::new([1, 2].map(NodeId)));
        let config = Config { log_bytes_max: 16_000, ..config };
        let (mut copies, mut log) = (Copies::default(), Log::default());
        log.append(Entries::of([[0; 8_000].as_slice()]));
        copies.entries_pulled(NodeId(2), Index::ZERO);
        copies.tick(&config, &log);
        let admitted = [2_000, 2_000, 10].map(|bytes| copies.admit(&config, &log, bytes));
        assert_eq!(admitted, [true, false, true]);
    }
}

//! Adoption of another replica's log: a leader in its prepare phase adopts the most complete
//! promised log, and a follower adopts its leader's. Both pull, so the source keeps no state and
//! the puller limits the data in flight. Entries are staged outside the log, and installed in one
//! record at the end.
//!
//! An adoption ends with its leadership, or if its source is silent. A snapshot that was pulled for it,
//! even in part, is kept for the next adoption: it holds only chosen entries, and every log adopted later
//! starts with them. Without this, a large snapshot would never arrive over an unsteady link. A snapshot
//! of a later roster is kept only for its history: it may hold more than the log of a leader of this one.

use alloc::boxed::Box;
use alloc::vec::Vec;

use super::super::ballot::{Ballot, Index, NodeId};
use super::super::compaction::PIECES_PER_PULL;
use super::super::entries::Entries;
use super::super::interface::{Config, Content, Image, Output, Save, State, StateMachine};
use super::super::message::Message;
use crate::protocol::failure_detector::Detector;
use alloc::collections::BTreeMap;
use alloc::sync::Arc;

/// A log that is being pulled, or only the snapshot kept from the last adoption.
/// Invariant: `from <= staged_end <= end`.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(in super::super) struct Adoption<M> {
    /// The leadership for which the log is completed; [`Ballot::NONE`] if no log is being pulled.
    ballot: Ballot,
    /// The replica that has the log, accepted under `accepted_ballot`.
    source: NodeId,
    accepted_ballot: Ballot,
    /// For decided entries: the end of the longest offer, and the promise of its sender.
    offered: (Index, Ballot),
    from: Index,
    end: Index,
    staged: Vec<Entries>,
    staged_end: Index,
    staged_bytes: u64,
    bridge: Bridge<M>,
    /// Whether the snapshot may be of a later roster.
    is_later: bool,
    /// Entries that arrived before earlier ones.
    out_of_order: OutOfOrder<Entries>,
    /// Retransmission ticks since a piece arrived.
    silent_ticks: u32,
    /// The ticks since the last one that has counted. The ticks for a distant source count less.
    skipped_ticks: u64,
}

/// How to close the gap before the first entry in the source's log.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Bridge<M> {
    /// There is no gap, so no snapshot is needed.
    NotNeeded,
    /// A snapshot is being pulled.
    Fetching(Box<Fetch>),
    /// The snapshot is being saved.
    Saving(Saving<M>),
    /// The snapshot at this index is of no use any more, but is still being saved. The next one is
    /// pulled only afterwards: otherwise a disk that hangs would let images pile up in memory.
    Outdated(Index),
    /// The snapshot is durable.
    Saved(Pulled<M>),
}

/// A complete snapshot: its image and the decoded state.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(in super::super) struct Pulled<M> {
    index: Index,
    pub state: State<M>,
    pub image: Image,
}

/// A completely pulled snapshot that is being saved.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Saving<M> {
    index: Index,
    size_bytes: u64,
    digest: u64,
    /// The decoded state, if the driver has passed it in.
    state: Option<State<M>>,
    /// Whether the source has replaced this snapshot. It would answer each further pull with its newer snapshot, and slow
    /// its clients down for that copy.
    is_replaced: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Fetch {
    /// The replica to pull from: the source, or another replica that has the same snapshot.
    holder: NodeId,
    /// Index, size and digest of the snapshot, known from its first piece.
    image: Option<(Index, u64, u64)>,
    /// The pieces received in sequence, and their total size.
    pieces: Vec<Arc<[u8]>>,
    fetched_bytes: u64,
    /// Pieces that arrived before earlier ones.
    out_of_order: OutOfOrder<Arc<[u8]>>,
}

/// Pieces that arrived before earlier ones. Each is taken out once, in sequence. So the last piece
/// of a reply triggers the next pull once; its repetitions are out of sequence by then, and trigger
/// nothing.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct OutOfOrder<P>(BTreeMap<u64, (P, bool)>);

/// The result of an adoption.
pub(in super::super) struct Adopted<M> {
    /// The leadership for which the log was completed. For decided entries: the promise of their
    /// source, so they were decided under this ballot or lower ones.
    pub ballot: Ballot,
    /// Whether the log consists of decided entries of a later roster.
    pub is_history: bool,
    pub from: Index,
    pub entries: Entries,
    /// The snapshot that covers the log before `from`.
    pub snapshot: Option<Pulled<M>>,
}

/// A log to adopt: its source, and the part that is missing here.
#[derive(Clone, Copy, Debug)]
pub(in super::super) struct Offer {
    /// The leadership for which the log is completed, or the base ballot of a later roster.
    pub ballot: Ballot,
    /// The replica that has the log.
    pub source: NodeId,
    /// The ballot under which the log was accepted; [`Ballot::NONE`] for decided entries.
    pub accepted_ballot: Ballot,
    /// The index up to which the log of this replica equals the adopted one.
    pub from: Index,
    /// The end of the log, or an index before its end.
    pub end: Index,
    /// The first entry in the source's log. Its snapshot covers those before.
    pub first: Index,
}

/// The number of ticks without a reply after which a pull is repeated.
const REPEAT_TICKS: u32 = 2;
/// The number of ticks without a reply after which a snapshot is pulled from another replica that
/// has it.
const ROTATE_TICKS: u32 = 6;
/// The number of retransmission timeouts without a reply after which a replica stops pulling a log
/// and plans the adoption again. The pulled part of a snapshot is kept. If a round trip takes
/// longer than these timeouts, no log is ever adopted.
pub const GIVE_UP_TICKS: u32 = 24;

/// The maximum number of pieces kept out of sequence. Further ones are pulled again.
const OUT_OF_ORDER_MAX: usize = 2 * PIECES_PER_PULL;

impl<P> Default for OutOfOrder<P> {
    fn default() -> OutOfOrder<P> {
        OutOfOrder(BTreeMap::new())
    }
}

impl<P> OutOfOrder<P> {
    pub(super) fn keep(&mut self, position: u64, piece: P, last: bool) {
        self.0.insert(position, (piece, last));
        if self.0.len() > OUT_OF_ORDER_MAX {
            // The last piece is the least useful. The next one in sequence must never be dropped.
            self.0.pop_last();
        }
    }

    /// Prepares for the reply to a repeated pull. That reply triggers the next pull, so the pieces
    /// of the previous reply must not trigger another one: from then on, each piece would be sent
    /// twice.
    fn expect_reply(&mut self) {
        self.0.values_mut().for_each(|(_, last)| *last = false);
    }

    /// Takes out the earliest piece, if it starts at or before `end`.
    pub(super) fn next(&mut self, end: u64) -> Option<(u64, P, bool)> {
        let first = self.0.first_entry().filter(|entry| *entry.key() <= end)?;
        let (position, (piece, last)) = first.remove_entry();
        Some((position, piece, last))
    }
}

impl Fetch {
    fn from(holder: NodeId) -> Box<Fetch> {
        let (pieces, out_of_order) = (Vec::new(), OutOfOrder::default());
        Box::new(Fetch { holder, image: None, pieces, fetched_bytes: 0, out_of_order })
    }
}

impl<M: StateMachine> Adoption<M> {
    /// Creates an adoption that has not started, and has no snapshot.
    pub(crate) fn none() -> Adoption<M> {
        Adoption {
            ballot: Ballot::NONE,
            source: NodeId::default(),
            accepted_ballot: Ballot::NONE,
            offered: (Index::ZERO, Ballot::NONE),
            from: Index::ZERO,
            end: Index::ZERO,
            staged: Vec::new(),
            staged_end: Index::ZERO,
            staged_bytes: 0,
            bridge: Bridge::NotNeeded,
            is_later: false,
            out_of_order: OutOfOrder::default(),
            silent_ticks: 0,
            skipped_ticks: 0,
        }
    }

    /// Ends the adoption. Returns one that has not started, but holds its snapshot.
    pub(crate) fn stop(&mut self) -> Adoption<M> {
        let Adoption { bridge, is_later, .. } = core::mem::replace(self, Adoption::none());
        Adoption { bridge, is_later, ..Adoption::none() }
    }

    /// Starts the adoption with a first pull, unless nothing is missing.
    pub(crate) fn begin(&mut self, config: &Config, offer: Offer, out: &mut Output<M>) {
        let Offer { ballot, source, accepted_ballot, from, end, first } = offer;
        let Adoption { bridge: kept, is_later, .. } = core::mem::replace(self, Adoption::none());
        let is_history = !ballot.is_raised();
        // The source must still hold the entries after the snapshot. For a history, it must also have
        // decided all entries that the snapshot covers: otherwise the history might never be complete.
        let is_useful = |index| {
            let fits = if is_history { index <= end } else { !is_later };
            fits && index > from && index >= first
        };
        let (bridge, is_later) = match kept {
            _ if from >= first => (Bridge::NotNeeded, false),
            kept if kept.index().is_some_and(is_useful) => (kept, is_history),
            Bridge::Saving(Saving { index, .. }) | Bridge::Outdated(index) => {
                (Bridge::Outdated(index), is_history)
            }
            _ => (Bridge::Fetching(Fetch::from(source)), is_history),
        };
        let wanted = Adoption { ballot, source, accepted_ballot, from, end, ..Adoption::none() };
        *self = Adoption { staged_end: from, bridge, is_later, ..wanted };
        match &mut self.bridge {
            Bridge::Fetching(fetch) => fetch.holder = source,
            Bridge::Saved(_) => self.close_gap(),
            Bridge::Saving(saving) => saving.is_replaced = false,
            Bridge::Outdated(_) | Bridge::NotNeeded => {}
        }
        self.pull(config, out);
    }

    /// Records an offer of the decided entries up to `end`, from a replica that has promised
    /// `promised`.
    pub(crate) fn offered(&mut self, end: Index, promised: Ballot) {
        self.offered = self.offered.max((end, promised));
    }

    /// Whether a log is being pulled.
    pub(crate) fn is_under_way(&self) -> bool {
        self.ballot != Ballot::NONE
    }

    /// Whether the decided entries of a later roster are being pulled.
    pub(crate) fn is_history(&self) -> bool {
        self.is_under_way() && !self.ballot.is_raised()
    }

    /// The ballot for which a log is being pulled.
    pub(crate) fn ballot(&self) -> Ballot {
        self.ballot
    }

    /// The replica that has the log.
    pub(crate) fn source(&self) -> NodeId {
        self.source
    }

    /// Requests the next missing pieces.
    fn pull(&self, config: &Config, out: &mut Output<M>) {
        let Adoption { ballot, accepted_ballot, staged_end: from, end, .. } = *self;
        match &self.bridge {
            Bridge::Saving(saving) if saving.is_replaced => {}
            // No piece is missing. This request only makes the holder keep the entries after its
            // snapshot.
            Bridge::Saving(saving) => {
                let (index, offset) = (Some(saving.index), saving.size_bytes);
                let pull = Message::SnapshotPull { accepted_ballot, index, offset };
                out.send(config, self.source, pull);
            }
            Bridge::Fetching(fetch) => {
                let (index, offset) = (fetch.image.map(|image| image.0), fetch.fetched_bytes);
                let pull = Message::SnapshotPull { accepted_ballot, index, offset };
                out.send(config, fetch.holder, pull);
            }
            Bridge::Outdated(_) => {}
            Bridge::NotNeeded | Bridge::Saved(_) if from == end => {}
            Bridge::NotNeeded | Bridge::Saved(_) => {
                let pull = Message::Pull { ballot, accepted_ballot, from, end };
                out.send(config, self.source, pull);
            }
        }
    }

    /// Handles pulled entries: stages those in sequence, and requests the next ones.
    pub(crate) fn pulled(
        &mut self,
        config: &Config,
        from: NodeId,
        message: Message,
        out: &mut Output<M>,
    ) {
        let Message::Pulled { ballot, accepted_ballot, index, entries, last } = message else {
            unreachable!("dispatched by kind");
        };
        let bridged = matches!(self.bridge, Bridge::NotNeeded | Bridge::Saved(_));
        let mine = (self.ballot, self.accepted_ballot, self.source);
        if !bridged || mine != (ballot, accepted_ballot, from) {
            return;
        }
        self.out_of_order.keep(index.0, entries, last);
        let mut answered = false;
        while let Some((index, entries, last)) = self.out_of_order.next(self.staged_end.0) {
            let index = Index(index);
            let known = self.staged_end.since(index) as usize;
            let wanted = (self.end.since(index) as usize).min(entries.len());
            if known < wanted {
                let entries = entries.slice(known, wanted);
                self.staged_bytes += entries.size_bytes() as u64;
                self.staged.push(entries);
                self.staged_end = index.plus(wanted);
                self.silent_ticks = 0;
                answered = last;
            }
        }
        if answered {
            self.pull(config, out);
        }
    }

    /// Requests a snapshot in place of the staged entries, if they exceed `limit_bytes` and a snapshot can cover them.
    /// `decided`: as far as the source is known to have decided.
    pub(crate) fn limit_staged(
        &mut self,
        config: &Config,
        limit_bytes: u64,
        decided: Index,
        out: &mut Output<M>,
    ) {
        let are_decided = self.is_history() || self.staged_end <= decided;
        if self.staged_bytes > limit_bytes && are_decided && self.bridge == Bridge::NotNeeded {
            self.stage_from(self.from);
            self.bridge = Bridge::Fetching(Fetch::from(self.source));
            self.is_later = self.is_history();
            self.pull(config, out);
        }
    }

    /// Handles a piece of a snapshot. Saves the image if it is complete.
    pub(crate) fn piece(
        &mut self,
        config: &Config,
        from: NodeId,
        message: Message,
        out: &mut Output<M>,
    ) {
        let Message::SnapshotPiece {
            accepted_ballot,
            index,
            size_bytes,
            digest,
            offset,
            bytes,
            last,
        } = message
        else {
            unreachable!("dispatched by kind");
        };
        let is_requested = self.is_under_way() && accepted_ballot == self.accepted_ballot;
        if let Bridge::Saving(saving) = &mut self.bridge {
            saving.is_replaced |= is_requested && from == self.source && index > saving.index;
        }
        let Bridge::Fetching(fetch) = &mut self.bridge else { return };
        // A snapshot that ends before the logs differ would not close the gap.
        let useful = is_requested && index > self.from && size_bytes > 0;
        let image = (index, size_bytes, digest);
        if fetch.image != Some(image) {
            // The source may have replaced the snapshot by a newer one, which is then pulled. An
            // older one is taken only if no holder sends pieces of the current one any more.
            let newer = fetch.image.is_none_or(|(held, ..)| index > held);
            let lost = self.silent_ticks >= ROTATE_TICKS;
            if !useful || from != self.source || !(newer || lost) {
                return;
            }
            *fetch = Fetch::from(self.source);
            fetch.image = Some(image);
        }
        fetch.out_of_order.keep(offset, bytes, last);
        let mut answered = false;
        while let Some((offset, bytes, last)) = fetch.out_of_order.next(fetch.fetched_bytes) {
            let known = (fetch.fetched_bytes - offset) as usize;
            if known < bytes.len() {
                fetch.fetched_bytes = offset + bytes.len() as u64;
                fetch.pieces.push(if known == 0 { bytes } else { Arc::from(&bytes[known..]) });
                self.silent_ticks = 0;
                answered = last;
            }
        }
        if fetch.fetched_bytes == size_bytes {
            let content = Content::Image(core::mem::take(&mut fetch.pieces));
            out.saves.push(Save { index, content });
            self.bridge = Bridge::Saving(Saving {
                index,
                size_bytes,
                digest,
                state: None,
                is_replaced: false,
            });
        } else if answered {
            self.pull(config, out);
        }
    }

    /// Takes `state`, which the driver has decoded from the snapshot that is being saved.
    pub(crate) fn restored(&mut self, index: Index, state: State<M>) {
        if let Bridge::Saving(saving) = &mut self.bridge
            && saving.index == index
        {
            saving.state = Some(state);
        }
    }

    /// Handles the report that `image` is durable. If it is the pulled one, the adoption continues
    /// with the entries after it.
    pub(crate) fn saved(
        &mut self,
        config: &Config,
        index: Index,
        image: &Image,
        out: &mut Output<M>,
    ) {
        if self.bridge == Bridge::Outdated(index) {
            (self.bridge, self.silent_ticks) = (Bridge::Fetching(Fetch::from(self.source)), 0);
            if self.is_under_way() {
                self.pull(config, out);
            }
        }
        let Bridge::Saving(saving) = &mut self.bridge else { return };
        if saving.index != index {
            return;
        }
        let is_whole = image.digest() == saving.digest;
        let read = || State::of_image(image, index).ok();
        let state = saving.state.take().or_else(read).filter(|_| is_whole);
        self.bridge = match state {
            Some(state) => Bridge::Saved(Pulled { index, state, image: image.clone() }),
            None => Bridge::Fetching(Fetch::from(self.source)),
        };
        if self.is_under_way() {
            if matches!(self.bridge, Bridge::Saved(_)) {
                self.close_gap();
            }
            self.pull(config, out);
        }
    }

    /// Continues after the durable snapshot, which closes the gap: only the entries after it are
    /// missing.
    fn close_gap(&mut self) {
        let index = self.bridge.index().expect("a saved snapshot has an index");
        self.stage_from(index);
    }

    /// Drops the staged entries. The next ones start at `index`.
    fn stage_from(&mut self, index: Index) {
        (self.from, self.staged_end, self.staged_bytes) = (index, index, 0);
        self.end = self.end.max(index);
        (self.staged, self.out_of_order) = (Vec::new(), OutOfOrder::default());
        self.silent_ticks = 0;
    }

    /// Records that pieces from `peer` are arriving. Pulls are still repeated, because the pieces may be for
    /// another group.
    pub(crate) fn note_arriving(&mut self, peer: NodeId) {
        let holder = match &self.bridge {
            Bridge::Fetching(fetch) => fetch.holder,
            _ => self.source,
        };
        if peer == holder || peer == self.source {
            self.silent_ticks %= REPEAT_TICKS;
        }
    }

    /// Counts a retransmission tick, and pulls again if the source is silent. False if the adoption
    /// should end. A snapshot is then pulled from the other peers that are not suspected.
    pub(crate) fn retry(
        &mut self,
        config: &Config,
        detectors: &[Detector],
        out: &mut Output<M>,
    ) -> bool {
        // A heartbeat round takes about three of these ticks, so a source gets several of its round trips.
        let source = config.members.position(self.source);
        if self.skipped_ticks < source.map_or(0, |source| detectors[source].round_trip_ticks()) {
            self.skipped_ticks += 1;
            return true;
        }
        self.skipped_ticks = 0;

        self.silent_ticks = self.silent_ticks.saturating_add(1);
        if self.silent_ticks.is_multiple_of(ROTATE_TICKS)
            && let Bridge::Fetching(fetch) = &mut self.bridge
            && fetch.image.is_some()
        {
            let trusted = config.peers().filter(|(peer, _)| !detectors[*peer].is_suspected());
            let others = Vec::from_iter(trusted.map(|(_, node)| node));
            let next = others.iter().find(|node| **node > fetch.holder).or(others.first());
            // The last attempt is at the source. If no replica holds this snapshot any more, the
            // source sends its own one, which is then taken even if it is older.
            let next = next.filter(|_| self.silent_ticks + ROTATE_TICKS < GIVE_UP_TICKS);
            fetch.holder = next.copied().unwrap_or(self.source);
        }
        if self.silent_ticks.is_multiple_of(REPEAT_TICKS) {
            self.out_of_order.expect_reply();
            if let Bridge::Fetching(fetch) = &mut self.bridge {
                fetch.out_of_order.expect_reply();
            }
            self.pull(config, out);
        }
        self.is_saving() || self.silent_ticks < GIVE_UP_TICKS
    }

    /// Whether the source has trimmed the next entries to pull. `first`: where the log of `node` starts
    /// now. Only the source counts, even if others have trimmed more: changing to one means to pull
    /// its later snapshot, and so on without end, if a snapshot is taken while the one before is pulled.
    pub(crate) fn is_trimmed(&self, node: NodeId, first: Index) -> bool {
        let pulls_entries = matches!(self.bridge, Bridge::NotNeeded | Bridge::Saved(_));
        node == self.source && pulls_entries && self.staged_end < first
    }

    /// Whether a pulled snapshot is being saved.
    pub(crate) fn is_saving(&self) -> bool {
        matches!(self.bridge, Bridge::Saving(_) | Bridge::Outdated(_))
    }

    /// Whether a pulled snapshot is being saved, or is saved.
    pub(crate) fn has_snapshot(&self) -> bool {
        self.is_saving() || matches!(self.bridge, Bridge::Saved(_))
    }

    fn is_complete(&self) -> bool {
        let bridged = matches!(self.bridge, Bridge::NotNeeded | Bridge::Saved(_));
        // A snapshot may be newer than the offer. The offer is repeated.
        let offered = self.ballot.is_raised() || self.end <= self.offered.0;
        self.is_under_way() && bridged && offered && self.staged_end == self.end
    }

    /// The log to install, once it is complete.
    pub(crate) fn finish(&mut self) -> Option<Adopted<M>> {
        if !self.is_complete() {
            return None;
        }
        let Adoption { ballot, offered, from, staged, bridge, .. } =
            core::mem::replace(self, Adoption::none());
        let is_history = !ballot.is_raised();
        let ballot = if is_history { offered.1 } else { ballot };
        let entries = Entries::join(&staged);
        let snapshot = match bridge {
            Bridge::Saved(image) => Some(image),
            _ => None,
        };
        Some(Adopted { ballot, is_history, from, entries, snapshot })
    }
}

impl<M> Bridge<M> {
    /// The number of entries that the snapshot covers, if known.
    fn index(&self) -> Option<Index> {
        match self {
            Bridge::NotNeeded | Bridge::Outdated(_) => None,
            Bridge::Fetching(fetch) => fetch.image.map(|(index, ..)| index),
            Bridge::Saving(saving) => Some(saving.index),
            Bridge::Saved(pulled) => Some(pulled.index),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::super::ballot::{GroupId, Members};
    use super::*;
    use crate::kv::Store;

    /// Starts an adoption. Returns the offset from which it pulls a snapshot.
    fn begin(adoption: &mut Adoption<Store>, config: &Config, offer: Offer) -> u64 {
        let mut out = Output::default();
        adoption.begin(config, offer, &mut out);
        match out.messages.pop().expect("a pull").message {
            Message::SnapshotPull { offset, .. } => offset,
            other => panic!("{other}"),
        }
    }

    #[test]
    fn adoption_ends_only_if_its_source_has_trimmed_the_missing_entries() {
        let config = Config::new(GroupId(0), NodeId(3), Members::new([1, 2, 3].map(NodeId)));
        let (ballot, accepted_ballot) = (Ballot::base(1), Ballot::NONE);
        let (from, end, first) = (Index(2), Index(9), Index(2));
        let offer = Offer { ballot, source: NodeId(1), accepted_ballot, from, end, first };
        let mut adoption = Adoption::<Store>::none();
        adoption.begin(&config, offer, &mut Output::default());
        assert!(!adoption.is_trimmed(NodeId(1), Index(2)));
        assert!(!adoption.is_trimmed(NodeId(2), Index(5)));
        assert!(adoption.is_trimmed(NodeId(1), Index(5)));
    }

    #[test]
    fn snapshot_replaces_too_many_entries_only_if_they_are_decided() {
        let config = Config::new(GroupId(0), NodeId(3), Members::new([1, 2, 3].map(NodeId)));
        let source = NodeId(1);
        let ballot = Ballot { round: 1, priority: 0, node: source };
        let (from, end, first) = (Index(2), Index(9), Index(0));
        let offer = Offer { ballot, source, accepted_ballot: ballot, from, end, first };
        let mut adoption = Adoption::<Store>::none();
        adoption.begin(&config, offer, &mut Output::default());
        let entries = Entries::of([[7; 50].as_slice(); 2]);
        let pulled =
            Message::Pulled { ballot, accepted_ballot: ballot, index: from, entries, last: false };
        adoption.pulled(&config, source, pulled, &mut Output::default());

        let pulls_snapshot = |(limit_bytes, decided)| {
            let mut out = Output::default();
            adoption.clone().limit_staged(&config, limit_bytes, Index(decided), &mut out);
            out.messages.iter().any(|sent| matches!(sent.message, Message::SnapshotPull { .. }))
        };
        assert_eq!([(100, 4), (99, 3), (99, 4)].map(pulls_snapshot), [false, false, true]);
    }

    #[test]
    fn pulled_part_of_a_later_snapshot_is_kept_for_history_only() {
        let config = Config::new(GroupId(0), NodeId(3), Members::new([1, 2, 3].map(NodeId)));
        let (source, accepted_ballot) = (NodeId(1), Ballot::NONE);
        let (from, end, first) = (Index(0), Index(9), Index(5));
        let history = Offer { ballot: Ballot::base(1), source, accepted_ballot, from, end, first };
        let mut adoption = Adoption::none();
        assert_eq!(begin(&mut adoption, &config, history), 0);
        let (size_bytes, bytes) = (4, Arc::from([7; 3].as_slice()));
        let (index, digest, offset, last) = (Index(7), 1, 0, true);
        let piece = Message::SnapshotPiece {
            accepted_ballot,
            index,
            size_bytes,
            digest,
            offset,
            bytes,
            last,
        };
        adoption.piece(&config, source, piece, &mut Output::default());

        let mut stopped = adoption.stop();
        let of_leader = Offer { ballot: Ballot { round: 1, priority: 0, node: source }, ..history };
        assert_eq!(begin(&mut stopped.clone(), &config, of_leader), 0);
        assert_eq!(begin(&mut stopped, &config, Offer { source: NodeId(2), ..history }), 3);
    }
}

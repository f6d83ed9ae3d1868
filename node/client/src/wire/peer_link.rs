//! The link between two nodes. It selects the way of each message, and keeps the repeats of the protocol
//! from adding to a [`Stream`] that is still delivering the original.
//!
//! | message | way |
//! |---|---|
//! | entries and pieces of snapshots | the stream, whatever their size |
//! | a decision | the stream, if its entries wait there |
//! | heartbeats, votes and all others | a datagram, at once |

use super::frame::kind;
use super::stream::Stream;
use super::{ClusterId, Dropped, Drops, Keys, Packer, Packet, PeerMessage, Run, Shortage, Window};
use super::{message, shortage};
use crate::protocol::{Envelope, GroupId, Index, Message, NodeId, Replica, StateMachine};
use std::time::{Duration, Instant};

/// The limit for the queue of a stream. Further messages are lost, and their replicas repeat them.
const QUEUED_BYTES_MAX: usize = 8 << 20;
/// The reply to a pull has this many congestion windows. The link is then idle for one round trip in five.
const WINDOWS_PER_PULL: usize = 4;
/// After this time without new bytes, the replica's own timeout for a pull starts. Its source may have crashed.
const PULL_PAUSE_MAX: Duration = Duration::from_millis(50);

/// The size of a burst. It fits the first congestion window, and takes 64 ms at 1 Mbit/s.
const BURST_BYTES: usize = 8_000;
/// A burst that has not arrived after this time counts at once.
const BURST_TIME_MAX: Duration = Duration::from_secs(2);
/// A stream moves if it has delivered new bytes within this time.
const TRANSFER_PAUSE_MAX: Duration = Duration::from_millis(200);

/// The datagrams from and to another node.
#[derive(Clone)]
pub struct PeerLink {
    peer: NodeId,
    packer: Packer,
    /// The packets of the peer.
    window: Window,
    stream: Stream<(GroupId, Queued)>,
    /// When the burst in the stream was queued, and the times that the last two have taken.
    burst_start: Option<Instant>,
    burst_times: [Duration; 2],
}

/// The kind of a message in the stream.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Queued {
    /// An accept, with the index of its first entry.
    Accept(Index),
    /// A part of the reply to a pull.
    Pulled,
    /// A part of a [burst](PeerLink::send_burst).
    Burst,
    Other,
}

impl PeerLink {
    /// Creates the link to `peer`. See [`Packer::new`].
    pub fn new(keys: &Keys, peer: NodeId, boot: u64, datagram_bytes: usize) -> PeerLink {
        PeerLink {
            peer,
            packer: Packer::new(keys, peer, boot, 0, datagram_bytes),
            window: Window::default(),
            stream: Stream::new(datagram_bytes),
            burst_start: None,
            burst_times: [Duration::ZERO; 2],
        }
    }

    /// See [`Packer::set_keys`].
    pub fn set_keys(&mut self, keys: &Keys) {
        self.packer.set_keys(keys);
    }

    /// Names this cluster in all packets from now on.
    pub fn set_cluster_id(&mut self, cluster_id: Option<ClusterId>) {
        self.packer.set_cluster(cluster_id, 0);
    }

    /// Handles an authentic packet of the peer, and appends its messages to `messages`.
    pub fn receive(
        &mut self,
        packet: &Packet<'_>,
        now: Instant,
        drops: &mut Drops,
        messages: &mut Vec<PeerMessage>,
    ) {
        if !self.window.admit_of_node(packet.boot, packet.number) {
            return drops.count(Dropped::Replayed);
        }
        if let Err(reason) = self.stream.receive(packet, now) {
            drops.count(reason);
        }

        let has_arrived =
            |_: &mut Instant| self.stream.queued().all(|(_, kind)| *kind != Queued::Burst);
        if let Some(start) = self.burst_start.take_if(has_arrived) {
            self.burst_times = [self.burst_times[1], now - start];
        }

        let mut add = |decoded| match decoded {
            Ok(message) => messages.push(message),
            Err(_) => drops.count(Dropped::Malformed),
        };
        for frame in packet.messages() {
            add(frame.peer_message(packet));
        }
        while let Some(frame) = self.stream.next_message() {
            add(frame.peer_message(packet));
        }
        messages.retain(|message| !self.is_being_answered(message));

        // The acknowledgements must name the cluster, even if no replica has sent a message yet.
        self.set_cluster_id(packet.cluster_id);
    }

    /// Packs the announcement of our shortage, or of its end.
    pub fn announce(&mut self, shortage: Option<Shortage>) {
        self.packer.small_frame(shortage::HEAD.group, |bytes| shortage::encode(shortage, bytes));
    }

    /// Packs or queues a message of a replica.
    pub fn message(&mut self, envelope: &Envelope) {
        let group = envelope.group;
        let delivered = self.without_queued_entries(envelope);
        let message = delivered.as_ref().unwrap_or(&envelope.message);
        let (queued, is_ordered) = match *message {
            Message::Accept { index, ref entries, .. } => {
                (Queued::Accept(index), !entries.is_empty())
            }
            Message::Pulled { .. } | Message::SnapshotPiece { .. } => (Queued::Pulled, true),
            Message::Decide { decided, .. } => {
                (Queued::Other, self.first_queued_entry(group).is_some_and(|index| index < decided))
            }
            _ => (Queued::Other, false),
        };

        if !is_ordered {
            self.stream
                .message(&mut self.packer, group, message, (group, queued))
                .expect("replicas limit the size of messages");
        } else if self.stream.queued_bytes() < QUEUED_BYTES_MAX {
            self.stream.push(group, (group, queued), |bytes| message::encode(message, bytes));
        }
    }

    /// Times the link with many copies of a message that has no effect, unless the last burst is still on its way.
    pub fn send_burst(&mut self, envelope: &Envelope, now: Instant) {
        if self.burst_start.is_some() {
            return;
        }
        self.burst_start = Some(now);
        let end_bytes = self.stream.queued_bytes() + BURST_BYTES;
        while self.stream.queued_bytes() < end_bytes {
            let encode = |bytes: &mut Vec<u8>| message::encode(&envelope.message, bytes);
            self.stream.push(envelope.group, (envelope.group, Queued::Burst), encode);
        }
    }

    /// Returns the shorter time of the last two bursts, so that one hiccup does not count. Zero without two.
    pub fn burst_time(&self, now: Instant) -> Duration {
        let [earlier, last] = self.burst_times;
        let pending = self.burst_start.map_or(Duration::ZERO, |start| now - start);
        earlier.min(last).max(if pending > BURST_TIME_MAX { pending } else { Duration::ZERO })
    }

    /// Returns the datagrams that are due, in runs of at most `datagrams_max`.
    pub fn transmit(
        &mut self,
        now: Instant,
        datagrams_max: usize,
    ) -> impl Iterator<Item = Run<'_>> {
        self.stream.transmit(&mut self.packer, now);
        self.packer.seal(if self.stream.allows_offload() { datagrams_max } else { 1 })
    }

    /// See [`Stream::repeats`].
    pub fn repeats(&self) -> u64 {
        self.stream.repeats()
    }

    /// Whether there is nothing to send, now or later.
    pub fn is_idle(&self) -> bool {
        self.packer.is_empty() && self.stream.is_idle()
    }

    /// Returns when [`PeerLink::transmit`] has more to send, unless a packet arrives before.
    pub fn next_timer(&self) -> Option<Instant> {
        self.stream.next_timer()
    }

    /// Reports to a replica which of its messages are still on their way over this link, however slow it is. Call
    /// this before each retransmission tick.
    pub fn note_transit<M: StateMachine>(&self, replica: &mut Replica<M>, now: Instant) {
        replica.set_reliable(self.peer, true);
        let first = self.first_queued_entry(replica.config().group);
        replica.set_entries_in_transit(self.peer, first);
        if self.stream.is_arriving(PULL_PAUSE_MAX, now)
            && self.stream.arriving_kind() != Some(kind::ACCEPT)
        {
            replica.note_pull_in_transit(self.peer);
        }
    }

    /// Reports to a replica whether bytes move over this link. Call this before each heartbeat.
    pub fn note_transfer<M: StateMachine>(&self, replica: &mut Replica<M>, now: Instant) {
        let moves = if replica.leads() {
            self.stream.pause(now).is_some_and(|pause| pause < TRANSFER_PAUSE_MAX)
        } else {
            self.stream.is_arriving(TRANSFER_PAUSE_MAX, now)
        };
        // A replica that cannot take the bytes gets them again and again.
        if moves && !replica.is_full() {
            replica.note_transfer(self.peer);
        }
    }

    /// Returns the size that the reply to a pull of the peer should have.
    pub fn pull_bytes(&self) -> usize {
        WINDOWS_PER_PULL * self.stream.window_bytes()
    }

    /// Whether a message repeats a pull whose reply is still in the stream.
    fn is_being_answered(&self, message: &PeerMessage) -> bool {
        let PeerMessage::Replica(envelope) = message else { return false };
        let is_pull = match envelope.message {
            Message::Pull { from, end, .. } => from != end,
            Message::SnapshotPull { .. } => true,
            _ => false,
        };
        is_pull && self.stream.queued().any(|label| *label == (envelope.group, Queued::Pulled))
    }

    /// Returns a heartbeat that omits the entries in the stream. It overtakes them, so the follower would
    /// report them as lost. None if the message needs no change.
    fn without_queued_entries(&self, envelope: &Envelope) -> Option<Message> {
        let Message::HeartbeatRequest { round, complete, leading: Some(mut leading) } =
            envelope.message
        else {
            return None;
        };
        leading.accepted = leading.accepted.min(self.first_queued_entry(envelope.group)?);
        leading.decided = leading.decided.min(leading.accepted);
        Some(Message::HeartbeatRequest { round, complete, leading: Some(leading) })
    }

    fn first_queued_entry(&self, group: GroupId) -> Option<Index> {
        self.stream.queued().find_map(|label| match *label {
            (queued_group, Queued::Accept(index)) if queued_group == group => Some(index),
            _ => None,
        })
    }
}

//! The link between two nodes. It selects the way of each message, and keeps the repeats of the protocol
//! from adding to a [`Stream`] that is still delivering the original.
//!
//! | message | way |
//! |---|---|
//! | entries and pieces of snapshots | the stream, whatever their size |
//! | a decision | the stream, if its entries wait there |
//! | heartbeats, votes and all others | a datagram, at once |
//!
//! A node of a release before 0.5 has no stream. It gets large messages in fragments.

use super::frame::kind;
use super::stream::Stream;
use super::{Dropped, Drops, Format, Inbox, Keys, Packer, Packet, Run, message};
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
    own: NodeId,
    peer: NodeId,
    packer: Packer,
    inbox: Inbox,
    stream: Stream<(GroupId, Queued)>,
    /// Whether the latest packet of the peer has offered streams.
    has_stream: bool,
    /// False only in the simulator, to treat the peer as one without streams.
    pub uses_streams: bool,
    /// The latest encrypted format. The stream never uses another one, whatever a late packet has.
    stream_format: Option<Format>,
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
            own: keys.node,
            peer,
            packer: Packer::new(keys, peer, boot, 0, datagram_bytes),
            inbox: Inbox::default(),
            stream: Stream::new(datagram_bytes),
            has_stream: false,
            uses_streams: true,
            stream_format: None,
            burst_start: None,
            burst_times: [Duration::ZERO; 2],
        }
    }

    /// See [`Packer::set_keys`].
    pub fn set_keys(&mut self, keys: &Keys) {
        self.packer.set_keys(keys);
    }

    /// Uses `format` for all messages from now on.
    pub fn set_format(&mut self, format: Format) {
        let format = format.offering_streams(self.own);
        self.packer.set_format(format);
        if format != Format::Three {
            self.stream_format = Some(format);
        }
    }

    /// Handles an authentic packet of the peer, and appends its messages to `envelopes`.
    pub fn receive(
        &mut self,
        packet: &Packet<'_>,
        now: Instant,
        drops: &mut Drops,
        envelopes: &mut Vec<Envelope>,
    ) {
        if !self.inbox.admit(packet) {
            return drops.count(Dropped::Replayed);
        }
        self.has_stream = self.uses_streams && packet.offers_streams();
        if let Err(reason) = self.stream.receive(packet, now) {
            drops.count(reason);
        }

        let has_arrived =
            |_: &mut Instant| self.stream.queued().all(|(_, kind)| *kind != Queued::Burst);
        if let Some(start) = self.burst_start.take_if(has_arrived) {
            self.burst_times = [self.burst_times[1], now - start];
        }

        let mut malformed = 0;
        let mut add = |decoded| match decoded {
            Ok(envelope) => envelopes.push(envelope),
            Err(_) => malformed += 1,
        };
        self.inbox.reassemble(packet, drops, |frame| add(frame.envelope(packet)));
        while let Some(frame) = self.stream.next_message() {
            add(frame.envelope(packet));
        }
        (0..malformed).for_each(|_| drops.count(Dropped::Malformed));
        envelopes.retain(|envelope| !self.is_being_answered(envelope));

        self.set_format(packet.format);
        self.inbox.repair(&mut self.packer);
    }

    /// Packs or queues a message of a replica.
    pub fn message(&mut self, envelope: &Envelope) {
        const IS_LIMITED: &str = "replicas limit the size of messages";
        if !self.has_stream {
            return self.packer.message(envelope).expect(IS_LIMITED);
        }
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

        let encode = |bytes: &mut Vec<u8>| message::encode(message, bytes);
        if !is_ordered {
            self.stream.send(&mut self.packer, group, (group, queued), encode).expect(IS_LIMITED);
        } else if self.stream.queued_bytes() < QUEUED_BYTES_MAX {
            self.stream.push(group, (group, queued), encode);
        }
    }

    /// Times the link with many copies of a message that has no effect, unless the last burst is still on its way.
    pub fn send_burst(&mut self, envelope: &Envelope, now: Instant) {
        if !self.has_stream || self.burst_start.is_some() {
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
        if let Some(format) = self.stream_format {
            self.packer.set_format(format);
        }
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
        replica.set_reliable(self.peer, self.has_stream);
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

    /// Returns the size that the reply to a pull of the peer should have; zero if the path is unknown.
    pub fn pull_bytes(&self) -> usize {
        if self.has_stream { WINDOWS_PER_PULL * self.stream.window_bytes() } else { 0 }
    }

    /// Whether a message repeats a pull whose reply is still in the stream.
    fn is_being_answered(&self, envelope: &Envelope) -> bool {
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::{Ballot, DiskId, Entries};
    use crate::wire::{ClusterId, DATAGRAM_BYTES, Keyring, Token};

    /// Release 0.5 recognises streams by these three marks.
    #[test]
    fn offers_of_streams_keep_their_encoding() {
        let of_node = Format::of(None).offering_streams(NodeId(3));
        assert_eq!(of_node, Format::Four { cluster_id: None, members: 3 });
        assert_eq!(Token::HEAD_WITH_STREAM.flags, 1);
        assert!(Token(*b"\0\0\0\0\0\0\0\x40any tag.").offers_streams());
    }

    #[test]
    fn late_packet_of_format_3_leaves_the_stream_encrypted() {
        let now = Instant::now();
        let [one, two] = [1, 2].map(NodeId);
        let keyring = |own, peer| {
            let mut keyring = Keyring::new([&b"secret"[..]], 7, own);
            keyring.add(peer);
            keyring
        };
        let mut own_keys = keyring(one, two);
        let mut own = PeerLink::new(&own_keys.keys()[0], two, 1, DATAGRAM_BYTES);
        let mut peer = PeerLink::new(&keyring(two, one).keys()[0], one, 1, DATAGRAM_BYTES);
        let envelope = |from, to, message| Envelope {
            group: GroupId(0),
            from,
            disk: DiskId::of_boot(1),
            to,
            message,
        };
        let mut deliver = |own: &mut PeerLink, format| {
            peer.set_format(format);
            peer.message(&envelope(two, one, Message::Prepare { ballot: Ballot::NONE }));
            let datagram = peer.transmit(now, 1).next().unwrap().contents.to_vec();
            let mut frames = Vec::new();
            let (packet, _) = own_keys.open(&datagram, &mut frames).unwrap();
            own.receive(&packet, now, &mut Drops::default(), &mut Vec::new());
        };

        deliver(&mut own, Format::of(Some(ClusterId::UNNAMED)));
        let entries = Entries::of([&[7; 5_000][..]]);
        let accept = Message::Accept {
            ballot: Ballot::NONE,
            index: Index::ZERO,
            entries,
            decided: Index::ZERO,
        };
        own.message(&envelope(one, two, accept));
        deliver(&mut own, Format::Three);
        let formats =
            Vec::from_iter(own.transmit(now, 1).map(|run| Format::number_of(run.contents)));
        assert_eq!(formats, [Some(4); 5]);
    }
}

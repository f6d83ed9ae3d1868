//! The stream: an ordered, reliable and congestion-controlled sequence of messages to one peer. It carries
//! all traffic that grows with the load. Heartbeats and votes bypass it, so they never wait behind that.
//! No socket or clock: the caller passes in packets and the time.
//!
//! ```text
//!   push ─► sender ── segments, as window and pacing allow ──► receiver ─► next_message
//!             ▲                                                   │
//!             └─────────── acknowledgements, with gaps ───────────┘
//! ```
//!
//! A driver passes each new packet of the peer to [`Stream::receive`], and then takes the complete messages.
//! It calls [`Stream::transmit`] before it seals the packer, and again at [`Stream::next_timer`].
//!
//! A stream delivers a message at most once. It drops its queue if the peer restarts or stays silent; the
//! protocol above then repeats what it still needs.
//!
//! Sources: RFC 8085 (UDP usage guidelines), RFC 9002 (QUIC loss detection and congestion control).
//! Differences from QUIC: acknowledgements name bytes, as in TCP; probes are empty; and the window also
//! shrinks if a queue on the path grows, because heartbeats wait in the same queue. A queue on the return path
//! makes acknowledgements rarer instead.
//!
//! A client uses a stream for the values that it reads, and for its requests if it has many in
//! flight. Small messages that bypass the stream are sent at once, and are retransmitted if no
//! reply comes.
//!
//! **Loss.** If later packets are acknowledged while a segment stays missing, the sender
//! retransmits that segment. It does so without segmentation offload (GSO), which some kernels
//! break behind NAT. As in BBR, a loss of up to 20 % counts as random, not as congestion, unless
//! the delay grows too. So a stream slows down little for a policer, which drops packets without
//! queueing them.
//!
//! **Reordering.** If a segment that seemed lost arrives after all, the path reorders packets. As
//! in RFC 8985, the sender then waits longer before it declares a loss. This wait delays the repair
//! of real losses, so it is bounded, and ends some time after the reordering has stopped. A
//! receiver does not report duplicates, so a segment that arrives after its own retransmission
//! still counts as lost.

mod congestion;
pub(super) mod frames;
#[cfg(test)]
mod jitter_tests;
mod queueing;
mod receiver;
mod reordering;
mod return_path;
mod round_trip;
mod sender;
#[cfg(test)]
mod sharing_tests;
#[cfg(test)]
mod test_pair;
#[cfg(test)]
mod tests;

use super::frame::{Frame, Head, OwnedFrames, kind};
use super::time_left::TimeLeft;
use super::{Dropped, Packer, Packet, Request, Response, TooLarge, message};
use crate::protocol::{DiskId, GroupId, Message};
use frames::{Ack, Segment};
use receiver::Receiver;
use sender::Sender;
use std::time::{Duration, Instant};

/// The most bytes between the first one that is not acknowledged and the last one sent. It bounds the
/// memory of a receiver.
const SPAN_BYTES_MAX: u64 = 2 << 20;
/// The most segments in that span.
const SEGMENTS_MAX: usize = 4096;
/// The size of what precedes a message in the stream.
const MESSAGE_HEADER_BYTES: usize = 10;
/// The acknowledgement of this many segments is not delayed.
const UNACKNOWLEDGED_MAX: usize = 4;
/// The longest time for which an acknowledgement waits for another message to the same peer.
const ACK_DELAY_MAX: Duration = Duration::from_millis(2);

/// Both directions of the stream between us and one peer. The caller gives each queued message a label.
#[derive(Clone)]
pub struct Stream<Label> {
    sender: Sender<Label>,
    receiver: Receiver,
    /// The boot number of the peer.
    boot: Option<u64>,
    datagram_bytes: usize,
}

impl<Label> Stream<Label> {
    /// Creates an empty stream for datagrams of this size.
    pub fn new(datagram_bytes: usize) -> Stream<Label> {
        Stream {
            sender: Sender::new(datagram_bytes),
            receiver: Receiver::default(),
            boot: None,
            datagram_bytes,
        }
    }

    /// Packs a request if it fits a datagram, and otherwise queues it. Returns whether it was queued.
    pub fn request(
        &mut self,
        packer: &mut Packer,
        request: &Request<'_>,
        time_left: TimeLeft,
        label: Label,
    ) -> Result<bool, TooLarge> {
        self.send(packer, request.group, label, |bytes| (request.encode(bytes).0, time_left.0))
    }

    /// As [`Stream::request`], for a response.
    pub fn response(
        &mut self,
        packer: &mut Packer,
        response: &Response,
        label: Label,
    ) -> Result<bool, TooLarge> {
        self.send(packer, response.group, label, |bytes| response.encode(bytes))
    }

    /// As [`Stream::request`], for a message of a replica.
    pub fn message(
        &mut self,
        packer: &mut Packer,
        group: GroupId,
        message: &Message,
        label: Label,
    ) -> Result<bool, TooLarge> {
        self.send(packer, group, label, |bytes| message::encode(message, bytes))
    }

    /// Queues a request, however small.
    pub fn queue_request(&mut self, request: &Request<'_>, time_left: TimeLeft, label: Label) {
        self.push(request.group, label, |bytes| (request.encode(bytes).0, time_left.0));
    }

    /// Queues a response, however small. It must not exceed the size of a message.
    pub fn queue_response(&mut self, response: &Response, label: Label) {
        self.push(response.group, label, |bytes| response.encode(bytes));
    }

    /// As [`Stream::response`], but also queues a copy of a small response, unless large ones wait. After the loss of
    /// a response to a large request, the client would wait for a long timeout, and send the whole request again.
    /// The copy alone would not do: a stream advances only while the client polls.
    pub fn reliable_response(
        &mut self,
        packer: &mut Packer,
        response: &Response,
        label: Label,
    ) -> Result<(), TooLarge>
    where
        Label: Copy,
    {
        let is_queued = self.response(packer, response, label)?;
        if !is_queued && self.queued_bytes() < self.datagram_bytes {
            self.queue_response(response, label);
        }
        Ok(())
    }

    /// Handles the segments and acknowledgements in a packet, and ignores its other frames. The packet must
    /// be authentic, and must not have arrived before. `now` must not precede its arrival: a single round trip
    /// that is too short makes all others look like a queue.
    pub fn receive(&mut self, packet: &Packet<'_>, now: Instant) -> Result<(), Dropped> {
        self.sender.note_packet_of_peer();
        if let Some(boot) = self.boot.filter(|boot| *boot != packet.boot) {
            // A replaced node may still send heartbeats, beside its successor with another disk.
            if DiskId::of_boot(boot) != DiskId::of_boot(packet.boot)
                && !packet.frames().any(|frame| frame.is_of_stream())
            {
                return Ok(());
            }
            self.sender.reset();
            self.receiver = Receiver::default();
        }
        self.boot = Some(packet.boot);

        for frame in packet.frames() {
            match frame.head.kind {
                kind::SEGMENT => self.receiver.add(Segment::decode(frame)?, packet.number, now),
                kind::ACK => self.sender.acknowledge(&Ack::decode(frame)?, now),
                _ => {}
            }
        }
        Ok(())
    }

    /// Removes and returns the next message that has arrived completely.
    pub fn next_message(&mut self) -> Option<Frame<'_>> {
        self.receiver.next_message()
    }

    /// As [`Stream::next_message`], for all messages, and for a caller that replies while it reads them.
    pub fn take_messages(&mut self) -> OwnedFrames {
        let mut frames =
            OwnedFrames::with_capacity(self.receiver.size_bytes().min(self.datagram_bytes));
        while let Some(frame) = self.next_message() {
            frames.push(frame);
        }
        frames
    }

    /// Packs the acknowledgement and the segments that are due.
    pub fn transmit(&mut self, packer: &mut Packer, now: Instant) {
        let is_due = |due: Instant| due <= now || !packer.is_empty();
        if self.receiver.ack_due().is_some_and(is_due) {
            self.pack_ack(packer, now);
        }
        self.sender.transmit(packer, now);
    }

    /// Packs a delayed acknowledgement now. For a caller that may not return in time, unless it awaits the rest of a
    /// message. The peer would take that pause for a narrow return path.
    pub fn acknowledge(&mut self, packer: &mut Packer, now: Instant) {
        if self.receiver.size_bytes() == 0 || self.receiver.earliest_ack() <= Some(now) {
            self.pack_ack(packer, now);
        }
    }

    /// Whether neither a message nor an acknowledgement waits.
    pub fn is_idle(&self) -> bool {
        self.queued_bytes() == 0 && self.receiver.ack_due().is_none()
    }

    /// Returns when [`Stream::transmit`] has more to do, unless a packet arrives before.
    pub fn next_timer(&self) -> Option<Instant> {
        self.sender.next_timer().into_iter().chain(self.receiver.ack_due()).min()
    }

    /// Whether the packets of the last [`Stream::transmit`] may be sent with segmentation offload (GSO).
    pub fn allows_offload(&self) -> bool {
        self.sender.allows_offload()
    }

    /// Returns the labels of the messages that the peer has not acknowledged completely, oldest first.
    pub fn queued(&self) -> impl DoubleEndedIterator<Item = &Label> {
        self.sender.labels()
    }

    /// Returns the size of these messages.
    pub fn queued_bytes(&self) -> usize {
        self.sender.queued_bytes()
    }

    /// Returns the number of segments that were sent again.
    pub fn repeats(&self) -> u64 {
        self.sender.repeats
    }

    /// Whether the peer has left several probes in a row unanswered. It then gets nothing but probes.
    pub fn is_stalled(&self) -> bool {
        self.sender.is_stalled()
    }

    /// Whether the peer has acknowledged anything, and is not stalled since.
    pub(crate) fn is_acknowledged(&self) -> bool {
        self.sender.is_acknowledged()
    }

    /// Returns the congestion window: the bytes that the path carries in a round trip.
    pub fn window_bytes(&self) -> usize {
        self.sender.window_bytes()
    }

    /// Returns the time in which a message that is queued now would arrive, and a reply would return.
    pub fn delay(&self) -> Duration {
        self.sender.delay()
    }

    /// Returns for how long the peer has acknowledged no new bytes; none if none wait for that.
    pub fn pause(&self, now: Instant) -> Option<Duration> {
        self.sender.progressed().map(|progressed| now - progressed)
    }

    /// Drops both directions, and what is known of the peer and the path.
    pub fn restart(&mut self) {
        *self = Stream::new(self.datagram_bytes);
    }

    /// Returns the size of the received bytes that belong to no complete message yet.
    pub fn incomplete_bytes(&self) -> usize {
        self.receiver.size_bytes()
    }

    /// Drops these bytes. The peer learns of that, and drops its queue.
    pub fn drop_incomplete(&mut self) {
        self.receiver.abandon();
    }

    /// Frees the buffers that are empty.
    pub fn release(&mut self) {
        self.sender.release();
        self.receiver.release();
    }

    /// Whether a message is incomplete, and a part of it has arrived within `pause_max`.
    pub(crate) fn is_arriving(&self, pause_max: Duration, now: Instant) -> bool {
        self.receiver.progressed().is_some_and(|progressed| now < progressed + pause_max)
    }

    /// Returns the kind of the incomplete message, if its start has arrived.
    pub(super) fn arriving_kind(&self) -> Option<u8> {
        self.receiver.next_head().map(|(head, _)| head.kind)
    }

    /// Packs a message if it fits a datagram, and otherwise queues it. Returns whether it was queued.
    fn send(
        &mut self,
        packer: &mut Packer,
        group: GroupId,
        label: Label,
        encode: impl FnOnce(&mut Vec<u8>) -> (u8, u8),
    ) -> Result<bool, TooLarge> {
        let Some(Frame { head, content }) = packer.pack_if_small(group, encode)? else {
            return Ok(false);
        };
        let Head { kind, flags, .. } = head;
        self.push(group, label, |bytes| {
            bytes.extend_from_slice(content);
            (kind, flags)
        });
        Ok(true)
    }

    /// Queues a message, however small. `encode` appends its content, and returns its kind and flags.
    pub(super) fn push(
        &mut self,
        group: GroupId,
        label: Label,
        encode: impl FnOnce(&mut Vec<u8>) -> (u8, u8),
    ) {
        self.sender.push(group, label, encode);
    }

    fn pack_ack(&mut self, packer: &mut Packer, now: Instant) {
        if let Some(ack) = self.receiver.take_ack(now) {
            packer.small_frame(GroupId(0), |bytes| ack.encode(bytes));
        }
    }
}

//! The sending end of a stream: splits the queued messages into segments, detects lost ones, and sends these
//! again. Source: RFC 9002, section 6.
//!
//! ```text
//!   offset    acknowledged              sent                 end
//!             │ in flight, lost, arrived │ waits for the window │
//! ```

use super::congestion::Congestion;
use super::frames::{Ack, Segment};
use super::reordering::Reordering;
use super::return_path::ReturnPath;
use super::round_trip::RoundTrip;
use super::{
    ACK_DELAY_MAX, MESSAGE_HEADER_BYTES, SEGMENTS_MAX, SPAN_BYTES_MAX, UNACKNOWLEDGED_MAX,
};
use crate::protocol::GroupId;
use crate::wire::Packer;
use std::collections::VecDeque;
use std::ops::Range;
use std::time::{Duration, Instant};

/// A segment is lost when one that was sent this many packets later has arrived, unless the path reorders.
const REORDERING_MAX: u64 = 3;
/// After this many unanswered probes, the peer gets only probes.
const STALLED_PROBES: u32 = 3;
const PROBE_INTERVAL_MAX: Duration = Duration::from_secs(1);
/// A peer that sends packets, but no acknowledgement, gets a probe after this time. The measured round trip may be
/// outdated, and only an acknowledgement can correct it. Such a probe does not count as unanswered.
const EARLY_PROBE_DELAY: Duration = Duration::from_millis(50);
/// After this time without progress, the queue is dropped.
const GIVE_UP: Duration = Duration::from_secs(10);
/// The smallest segment for which a partly filled packet is used.
const SEGMENT_BYTES_MIN: usize = 64;

/// Invariant: `segments` cover the offsets from `acknowledged` to `sent`, in order. `in_flight_bytes` is the
/// size of those in flight, and `lost_count` the number of the lost ones.
#[derive(Clone)]
pub(super) struct Sender<Label> {
    /// The number of the stream; none before its first packet.
    stream: Option<u64>,
    /// The bytes of the stream from the offset `start` on.
    bytes: Vec<u8>,
    start: u64,
    acknowledged: u64,
    sent: u64,
    /// The end and the label of each message that is not acknowledged completely.
    messages: VecDeque<(u64, Label)>,
    segments: VecDeque<SentSegment>,
    in_flight_bytes: usize,
    lost_count: usize,
    /// One more than the number of the latest packet with a segment or a probe.
    next_packet: u64,
    /// The highest packet number that an acknowledgement has named.
    highest_arrived: Option<u64>,
    /// When the next segment before that packet counts as lost.
    loss_due: Option<Instant>,
    /// The time for which the pacer has asked at the last transmission.
    pacer_due: Option<Instant>,
    /// See [`Ack::known_end`].
    known_end: u64,
    /// When the latest segment or probe was sent.
    last_sent: Option<Instant>,
    /// The start of the probe timeout: the same, but without early probes.
    timeout_start: Option<Instant>,
    /// When the peer last acknowledged new bytes, or the queue stopped being empty.
    progressed: Option<Instant>,
    /// The number of probes since the last acknowledgement.
    probes: u32,
    /// Whether a packet of the peer has arrived since `last_sent`.
    is_peer_active: bool,
    offload: Offload,
    /// Whether the last call of `transmit` has repeated a segment.
    has_repeated: bool,
    /// The number of segments that were sent again.
    pub repeats: u64,
    round_trip: RoundTrip,
    reordering: Reordering,
    return_path: ReturnPath,
    congestion: Congestion,
}

#[derive(Clone)]
struct SentSegment {
    offsets: Range<u64>,
    state: State,
    /// The number and the time of its latest packet.
    packet: u64,
    time: Instant,
    /// Whether that packet was one of several that may have been sent with segmentation offload.
    is_offloaded: bool,
    /// The latest of its packets that was still missing when a later packet had arrived.
    overtaken: Option<OvertakenPacket>,
}

#[derive(Clone, Copy)]
struct OvertakenPacket {
    packet: u64,
    time: Instant,
    is_offloaded: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    InFlight,
    /// A later packet has arrived, but acknowledgements have no room to say whether it has. If it counted as in
    /// flight, it could fill the window, and block the repeats that make that room.
    Unreported,
    Lost,
    Arrived,
}

/// Whether the path carries datagrams that the kernel has split (GSO). Behind NAT, some kernels give all of
/// them wrong checksums, and report no error.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Offload {
    Untested,
    Works,
    Fails,
}

impl<Label> Sender<Label> {
    pub(super) fn new(datagram_bytes: usize) -> Sender<Label> {
        Sender {
            stream: None,
            bytes: Vec::new(),
            start: 0,
            acknowledged: 0,
            sent: 0,
            messages: VecDeque::new(),
            segments: VecDeque::new(),
            in_flight_bytes: 0,
            lost_count: 0,
            next_packet: 0,
            highest_arrived: None,
            loss_due: None,
            pacer_due: None,
            known_end: 0,
            last_sent: None,
            timeout_start: None,
            progressed: None,
            probes: 0,
            is_peer_active: false,
            offload: Offload::Untested,
            has_repeated: false,
            repeats: 0,
            round_trip: RoundTrip::default(),
            reordering: Reordering::default(),
            return_path: ReturnPath::default(),
            congestion: Congestion::new(datagram_bytes),
        }
    }

    pub(super) fn push(
        &mut self,
        group: GroupId,
        label: Label,
        encode: impl FnOnce(&mut Vec<u8>) -> (u8, u8),
    ) {
        let at = self.bytes.len();
        let content = at + MESSAGE_HEADER_BYTES;
        self.bytes.resize(content, 0);
        let (kind, flags) = encode(&mut self.bytes);

        let size_bytes = (self.bytes.len() - content) as u32;
        let header = &mut self.bytes[at..content];
        header[..4].copy_from_slice(&size_bytes.to_le_bytes());
        header[4..6].copy_from_slice(&[kind, flags]);
        header[6..].copy_from_slice(&group.0.to_le_bytes());
        self.messages.push_back((self.end(), label));
    }

    /// Drops all messages. The next one starts another stream. What is known of the path stays.
    pub(super) fn reset(&mut self) {
        self.stream = None;
        self.bytes = Vec::new();
        self.start = 0;
        self.pacer_due = None;
        self.acknowledged = 0;
        self.sent = 0;
        self.messages = VecDeque::new();
        self.segments = VecDeque::new();
        self.in_flight_bytes = 0;
        self.lost_count = 0;
        self.highest_arrived = None;
        self.loss_due = None;
        self.progressed = None;
        self.return_path = ReturnPath::default();
    }

    /// Notes that the peer runs. Its next probe need not wait for a long backoff.
    pub(crate) fn note_packet_of_peer(&mut self) {
        self.probes = self.probes.min(STALLED_PROBES);
        self.is_peer_active = true;
    }

    pub(super) fn acknowledge(&mut self, ack: &Ack, now: Instant) {
        let is_possible = ack.packet < self.next_packet && ack.complete <= self.sent;
        if Some(ack.stream) != self.stream || !is_possible {
            return;
        }
        let was_stalled = self.is_stalled();
        self.probes = 0;
        let is_latest = self.highest_arrived < Some(ack.packet);
        let has_forgotten = is_latest && ack.complete < self.acknowledged;
        if ack.is_abandoned || has_forgotten {
            return self.reset();
        }

        if is_latest {
            self.highest_arrived = Some(ack.packet);
            self.measure(ack, now);
        }
        self.mark_arrived(ack, now);
        // An overtaken acknowledgement does not say what was missing when the highest packet arrived.
        if self.highest_arrived == Some(ack.packet) {
            self.known_end = ack.known_end();
        }
        let has_lost = self.mark_lost(now);
        if has_lost && was_stalled {
            self.congestion.collapse();
        }
        self.remove_acknowledged();
    }

    /// Packs lost segments, then new ones, as far as the window and the pacer allow; or else a probe.
    pub(super) fn transmit(&mut self, packer: &mut Packer, now: Instant) {
        self.has_repeated = false;
        if self.messages.is_empty() {
            return;
        }
        let progressed = *self.progressed.get_or_insert(now);
        if now >= progressed + GIVE_UP {
            return self.reset();
        }
        let idle_max = self.congestion.idle_max();
        if self.segments.is_empty() && self.last_sent.is_some_and(|sent| now > sent + idle_max) {
            self.congestion.restart();
            self.return_path = ReturnPath::default();
            self.offload = Offload::Untested;
        }
        if self.loss_due.is_some_and(|due| due <= now) {
            self.mark_lost(now);
        }

        if let Some(due) = self.pacer_due.filter(|due| *due <= now) {
            self.congestion.note_wake(now - due);
        }
        if self.in_flight_bytes == 0 {
            self.congestion.reset_pacer();
        }
        self.send_lost(packer, now);
        self.send_new(packer, now);
        self.pacer_due = self.paced();

        if self.probe_due().is_some_and(|due| due <= now) {
            self.send(packer, self.sent..self.sent, now);
            self.probes += 1;
        } else if self.early_probe_due().is_some_and(|due| due <= now) {
            let timeout_start = self.timeout_start;
            self.send(packer, self.sent..self.sent, now);
            self.timeout_start = timeout_start;
        }
    }

    pub(super) fn next_timer(&self) -> Option<Instant> {
        if self.messages.is_empty() {
            return None;
        }
        [self.paced(), self.loss_due, self.probe_due(), self.early_probe_due()]
            .into_iter()
            .flatten()
            .min()
    }

    pub(super) fn allows_offload(&self) -> bool {
        !self.has_repeated && self.offload != Offload::Fails
    }

    pub(super) fn labels(&self) -> impl DoubleEndedIterator<Item = &Label> {
        self.messages.iter().map(|(_, label)| label)
    }

    pub(super) fn queued_bytes(&self) -> usize {
        (self.end() - self.acknowledged) as usize
    }

    pub(super) fn delay(&self) -> Duration {
        let windows = 1 + self.queued_bytes() / self.window_bytes();
        self.round_trip.smoothed().unwrap_or_default() * windows as u32
    }

    pub(super) fn progressed(&self) -> Option<Instant> {
        self.progressed
    }

    pub(super) fn is_stalled(&self) -> bool {
        self.probes >= STALLED_PROBES
    }

    pub(crate) fn is_acknowledged(&self) -> bool {
        self.round_trip.smoothed().is_some() && !self.is_stalled()
    }

    pub(super) fn window_bytes(&self) -> usize {
        self.congestion.window_bytes()
    }

    pub(super) fn release(&mut self) {
        if self.messages.is_empty() {
            self.bytes = Vec::new();
            self.messages = VecDeque::new();
            self.segments = VecDeque::new();
        }
    }

    /// Takes a sample of the round-trip time, if the time of the acknowledged packet is still known.
    fn measure(&mut self, ack: &Ack, now: Instant) {
        let packet = ack.packet;
        let sent = if packet + 1 == self.next_packet {
            self.last_sent
        } else {
            self.segments
                .iter()
                .find(|segment| segment.packet == packet)
                .map(|segment| segment.time)
        };
        if let Some(sent) = sent {
            let sample = now.saturating_duration_since(sent);
            self.round_trip.add(sample);
            let added_delay = sample.saturating_sub(self.congestion.base_delay());
            self.return_path.add(ack.arrival_us, now, added_delay);
            self.congestion.note_delay(sample - self.return_path.wait(), packet, self.next_packet);
        }
    }

    fn mark_arrived(&mut self, ack: &Ack, now: Instant) {
        // A window that is not used says nothing about the path, and must not grow (RFC 9002, section 7.8).
        let uses_window = 2 * self.queued_bytes() >= self.congestion.window_bytes();
        let end = ack.ranges.last().map_or(ack.complete, |range| range.end);
        for segment in self.segments.iter_mut().take_while(|segment| segment.offsets.end <= end) {
            if segment.state == State::Arrived || !ack.covers(&segment.offsets) {
                continue;
            }
            match std::mem::replace(&mut segment.state, State::Arrived) {
                State::InFlight => self.in_flight_bytes -= segment.size_bytes(),
                State::Lost => self.lost_count -= 1,
                State::Unreported | State::Arrived => {}
            }

            let late = segment.late_packet(ack);
            self.congestion.note_arrival(segment.size_bytes(), now);
            if uses_window {
                self.congestion.grow(segment.size_bytes(), segment.packet);
            }
            if let Some(late) = late {
                let age = now.saturating_duration_since(late.time);
                self.reordering.note_late(age, self.round_trip.smoothed());
                self.congestion.note_late(
                    late.packet,
                    age.saturating_sub(self.round_trip.usual()),
                    now,
                );
            }
            if segment.is_offloaded || late.is_some_and(|late| late.is_offloaded) {
                self.offload = Offload::Works;
            }
            self.progressed = Some(now);
        }
    }

    /// Marks the segments that the highest packet has overtaken by too much. Returns whether there were any.
    fn mark_lost(&mut self, now: Instant) -> bool {
        let Some(packet) = self.highest_arrived else { return false };
        let end = self.known_end;
        let lost_before = self.lost_count;
        self.loss_due = None;
        for segment in self.segments.iter_mut().take_while(|segment| segment.offsets.end <= end) {
            if segment.state == State::Unreported {
                segment.state = State::InFlight;
                self.in_flight_bytes += segment.size_bytes();
            }
            if segment.state != State::InFlight || segment.packet > packet {
                continue;
            }
            segment.note_overtaken();

            let margin = self.reordering.margin(self.round_trip.smoothed());
            let due = segment.time + self.round_trip.loss_delay() + margin.unwrap_or_default();
            let may_be_late = margin.is_some() || segment.packet + REORDERING_MAX > packet;
            if may_be_late && now < due {
                self.loss_due = Some(self.loss_due.map_or(due, |earlier| earlier.min(due)));
                continue;
            }
            segment.state = State::Lost;
            self.lost_count += 1;
            self.in_flight_bytes -= segment.size_bytes();
            self.reordering.note_loss(segment.packet, self.next_packet);
            self.congestion.note_loss(segment.packet, self.next_packet, self.round_trip.smoothed());
            if segment.is_offloaded && self.offload == Offload::Untested {
                self.offload = Offload::Fails;
            }
        }
        if self.lost_count > 0 {
            self.mark_unreported(packet);
        }
        self.lost_count > lost_before
    }

    /// Marks the segments up to `packet` about which the latest acknowledgement says nothing.
    fn mark_unreported(&mut self, packet: u64) {
        let first = self.segments.partition_point(|segment| segment.offsets.end <= self.known_end);
        for segment in self.segments.range_mut(first..) {
            if segment.state == State::InFlight && segment.packet <= packet {
                segment.state = State::Unreported;
                self.in_flight_bytes -= segment.size_bytes();
            }
        }
    }

    fn remove_acknowledged(&mut self) {
        while let Some(segment) = self.segments.pop_front_if(|first| first.state == State::Arrived)
        {
            self.acknowledged = segment.offsets.end;
        }
        while self.messages.pop_front_if(|(end, _)| *end <= self.acknowledged).is_some() {}
        if self.messages.is_empty() {
            self.progressed = None;
        }

        // Only when that frees half of the buffer, so that each byte moves about once.
        let unused_bytes = (self.acknowledged - self.start) as usize;
        if 2 * unused_bytes >= self.bytes.len() {
            self.bytes.drain(..unused_bytes);
            self.start = self.acknowledged;
        }
    }

    fn send_lost(&mut self, packer: &mut Packer, now: Instant) {
        for at in 0..self.segments.len() {
            if self.lost_count == 0 || !self.may_send(now) {
                return;
            }
            if self.segments[at].state == State::Lost {
                let repeat = self.send(packer, self.segments[at].offsets.clone(), now);
                self.segments[at] =
                    SentSegment { overtaken: self.segments[at].overtaken, ..repeat };
                self.lost_count -= 1;
                self.has_repeated = true;
                self.repeats += 1;
            }
        }
    }

    fn send_new(&mut self, packer: &mut Packer, now: Instant) {
        let first = self.segments.len();
        while self.lost_count == 0 && self.has_new() && self.may_send(now) {
            let room_bytes = packer.room_bytes(Segment::HEADER_BYTES + SEGMENT_BYTES_MIN);
            let end = self.end().min(self.sent + (room_bytes - Segment::HEADER_BYTES) as u64);
            let segment = self.send(packer, self.sent..end, now);
            self.segments.push_back(segment);
            self.sent = end;
        }
        if self.segments.len() > first + 1 && self.allows_offload() {
            self.segments.range_mut(first..).for_each(|segment| segment.is_offloaded = true);
        }
    }

    /// Packs these bytes as the last frame of a packet, so that each segment has a packet number of its own.
    fn send(&mut self, packer: &mut Packer, offsets: Range<u64>, now: Instant) -> SentSegment {
        let stream = *self.stream.get_or_insert(packer.open_number());
        let at = |offset: u64| (offset - self.start) as usize;
        let bytes = &self.bytes[at(offsets.start)..at(offsets.end)];
        let ack_interval = self.return_path.ack_interval();
        let segment = Segment { stream, offset: offsets.start, bytes, ack_interval };
        let packet = packer.last_frame(|bytes| segment.encode(bytes));

        self.next_packet = packet + 1;
        self.last_sent = Some(now);
        self.timeout_start = Some(now);
        self.is_peer_active = false;
        self.in_flight_bytes += bytes.len();
        // The window also covers the segments that have arrived since the last acknowledgement.
        let window_time = self.round_trip.smoothed().map(|round_trip| round_trip + ack_interval);
        self.congestion.note_sent(bytes.len(), window_time, now);
        SentSegment {
            offsets,
            state: State::InFlight,
            packet,
            time: now,
            is_offloaded: false,
            overtaken: None,
        }
    }

    fn probe_due(&self) -> Option<Instant> {
        if !self.awaits_ack() {
            return None;
        }
        let mut timeout = self.round_trip.probe_timeout() + self.return_path.ack_interval();
        if self.segments.len() < UNACKNOWLEDGED_MAX {
            timeout += ACK_DELAY_MAX;
        }
        let backoff = timeout.saturating_mul(2_u32.saturating_pow(self.probes));
        Some(self.timeout_start? + backoff.min(PROBE_INTERVAL_MAX.max(timeout)))
    }

    fn early_probe_due(&self) -> Option<Instant> {
        if !self.awaits_ack() || !self.is_peer_active {
            return None;
        }
        Some(self.last_sent? + EARLY_PROBE_DELAY)
    }

    fn awaits_ack(&self) -> bool {
        let awaits_report = self.lost_count == 0 && !self.segments.is_empty();
        self.in_flight_bytes > 0 || awaits_report || self.is_stalled()
    }

    /// Returns when the pacer allows the next segment, if nothing else holds that back.
    fn paced(&self) -> Option<Instant> {
        let has_more = self.lost_count > 0 || self.has_new();
        if has_more && self.has_window() { self.congestion.paced() } else { None }
    }

    fn may_send(&self, now: Instant) -> bool {
        self.has_window() && self.congestion.paced().is_none_or(|due| due <= now)
    }

    fn has_window(&self) -> bool {
        self.congestion.has_room(self.in_flight_bytes) && !self.is_stalled()
    }

    /// Whether there are bytes that were never sent, and the receiver has room for a datagram of them.
    fn has_new(&self) -> bool {
        let span_bytes = self.sent - self.acknowledged + crate::wire::DATAGRAM_BYTES_MAX as u64;
        self.sent < self.end() && span_bytes <= SPAN_BYTES_MAX && self.segments.len() < SEGMENTS_MAX
    }

    fn end(&self) -> u64 {
        self.start + self.bytes.len() as u64
    }
}

impl SentSegment {
    fn note_overtaken(&mut self) {
        let SentSegment { packet, time, is_offloaded, .. } = *self;
        self.overtaken = Some(OvertakenPacket { packet, time, is_offloaded });
    }

    /// Returns the overtaken packet, if it is certain that no repeat has delivered the segment. `ack` must cover it.
    fn late_packet(&self, ack: &Ack) -> Option<OvertakenPacket> {
        let overtaken = self.overtaken?;
        let may_be_repeat = self.packet != overtaken.packet && self.packet <= ack.packet;
        if may_be_repeat { None } else { Some(overtaken) }
    }

    fn size_bytes(&self) -> usize {
        (self.offsets.end - self.offsets.start) as usize
    }
}

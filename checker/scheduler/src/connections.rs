//! Follows the TCP connections between hosts, so that a host without power is silent, and has forgotten them when it
//! returns. Its kernel runs on, and would close them in good order. The network of a run in real time uses this, too.

mod segment;

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddrV4};

use serde::{Deserialize, Serialize};

use segment::{ACK, FIN, RESET, SYN, Segment};

/// One end of a TCP connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct End {
    /// The address of its own socket.
    pub own: SocketAddrV4,
    /// The address of the other end.
    pub peer: SocketAddrV4,
}

/// The open connections, and the hosts without power.
#[derive(Default)]
pub struct Connections {
    ends: BTreeMap<End, State>,
    without_power: BTreeSet<Ipv4Addr>,
    resets: Vec<Reset>,
}

/// An IP packet that resets a connection.
pub struct Reset {
    /// Its bytes.
    pub packet: Vec<u8>,
    /// Whether it only removes a socket that should not exist. It then bypasses the faults of its link.
    pub is_local: bool,
}

/// What an end has sent.
#[derive(Clone, Copy, Default)]
struct State {
    next_sequence: u32,
    acknowledged: u32,
    /// Its latest and its largest receive window, both without their scale.
    window: u16,
    window_max: u16,
    has_closed: bool,
    /// Whether its host no longer knows the connection.
    is_forgotten: bool,
}

impl End {
    /// The other end.
    pub fn opposite(self) -> End {
        End { own: self.peer, peer: self.own }
    }

    /// The end that has sent an IPv4 packet. `None` unless that is of TCP.
    pub(crate) fn of_sender(packet: &[u8]) -> Option<End> {
        Some(Segment::parse(packet)?.sender)
    }
}

impl Connections {
    /// Notes an IPv4 packet that a host has sent. Returns whether it travels on.
    pub fn admit(&mut self, from: Ipv4Addr, to: Ipv4Addr, packet: &[u8]) -> bool {
        let have_power = self.has_power(from) && self.has_power(to);
        let Some(segment) = Segment::parse(packet) else { return have_power };
        let end = segment.sender;

        if segment.has(SYN) && self.has_power(from) {
            self.open(&segment);
        }
        let is_stale = !self.has_power(from) || self.is_forgotten(end);
        if segment.has(RESET) {
            if have_power {
                self.remove(end);
            } else if !is_stale {
                self.ends.remove(&end);
            }
        } else if is_stale {
            let packet = segment::reset(end, segment.acknowledged, segment.next_sequence);
            self.resets.push(Reset { packet, is_local: true });
            if have_power && self.awaits_acknowledgement(end.opposite()) {
                self.refuse(end.opposite());
            }
            return false;
        } else {
            self.advance(&segment);
        }
        have_power
    }

    /// Switches a host off or on. Its peers learn of their loss as soon as they send something, or repeat it.
    pub fn set_power(&mut self, host: Ipv4Addr, has_power: bool) {
        if !has_power {
            self.without_power.insert(host);
            for (end, state) in &mut self.ends {
                state.is_forgotten |= *end.own.ip() == host;
            }
        } else if self.without_power.remove(&host) {
            let peers = self.ends.keys().copied().filter(|end| *end.peer.ip() == host);
            for end in Vec::from_iter(peers.filter(|end| self.awaits_acknowledgement(*end))) {
                self.refuse(end);
            }
        }
    }

    /// Whether a host is switched on.
    pub fn has_power(&self, host: Ipv4Addr) -> bool {
        !self.without_power.contains(&host)
    }

    /// Whether [`Connections::take_resets`] may return a packet before the next one is admitted.
    pub fn may_reset(&self) -> bool {
        !self.without_power.is_empty() || !self.resets.is_empty()
    }

    /// The packets that the caller must deliver.
    pub fn take_resets(&mut self) -> Vec<Reset> {
        std::mem::take(&mut self.resets)
    }

    /// The ends that still wait for a peer which has forgotten them.
    pub fn half_open(&self) -> Vec<End> {
        let open = self.ends.iter().filter(|(_, state)| !state.is_forgotten && !state.has_closed);
        open.map(|(end, _)| *end).filter(|end| self.is_forgotten(end.opposite())).collect()
    }

    /// Whether the host of an end has its socket.
    pub fn is_known(&self, end: End) -> bool {
        self.ends.get(&end).is_some_and(|state| !state.is_forgotten)
    }

    /// Whether TCP would repeat something that this end has sent, or would probe the window of its peer.
    pub(crate) fn awaits_acknowledgement(&self, end: End) -> bool {
        let acknowledged = self.ends.get(&end.opposite()).map(|peer| peer.acknowledged);
        self.is_known(end)
            && (acknowledged != Some(self.ends[&end].next_sequence) || self.is_full(end.opposite()))
    }

    /// Whether an end has next to no room for data. Its peer stops before the window is zero.
    pub fn is_full(&self, end: End) -> bool {
        self.ends.get(&end).is_some_and(|state| state.window < state.window_max / 16)
    }

    /// Answers an end as a host does that does not know the connection.
    pub fn refuse(&mut self, end: End) {
        self.reset(end, false);
    }

    /// Removes the socket of an end, without a word to its peer.
    pub fn abort(&mut self, end: End) {
        self.reset(end, true);
    }

    fn reset(&mut self, end: End, is_local: bool) {
        let Some(state) = self.ends.get_mut(&end) else { return };
        // If a late packet has outdated the numbers, the end acknowledges that, and gets another reset.
        state.is_forgotten = true;
        let packet = segment::reset(end, state.acknowledged, state.next_sequence);
        self.resets.push(Reset { packet, is_local });
    }

    fn is_forgotten(&self, end: End) -> bool {
        self.ends.get(&end).is_some_and(|state| state.is_forgotten)
    }

    fn open(&mut self, segment: &Segment) {
        let Segment { sender, next_sequence, acknowledged, .. } = *segment;
        if self.ends.get(&sender).is_some_and(|state| state.next_sequence == next_sequence) {
            return;
        }
        if !segment.has(ACK) {
            self.ends.remove(&sender.opposite());
        }
        self.ends.insert(sender, State { next_sequence, acknowledged, ..State::default() });
    }

    fn advance(&mut self, segment: &Segment) {
        let end = segment.sender;
        let Some(state) = self.ends.get_mut(&end) else { return };
        if segment.next_sequence.wrapping_sub(state.next_sequence).cast_signed() > 0 {
            state.next_sequence = segment.next_sequence;
        }
        state.acknowledged = segment.acknowledged;
        if !segment.has(SYN) {
            state.window = segment.window;
            state.window_max = state.window_max.max(segment.window);
        }
        state.has_closed |= segment.has(FIN);
        if state.has_closed && self.ends.get(&end.opposite()).is_some_and(|peer| peer.has_closed) {
            self.remove(end);
        }
    }

    fn remove(&mut self, end: End) {
        self.ends.remove(&end);
        self.ends.remove(&end.opposite());
    }
}

//! Forwards IP packets between the TUN devices of hosts, without delay. Packets on diverted links go to the
//! guest instead.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::os::fd::OwnedFd;

use rustix::io::{ioctl_fionread, read, write};

use crate::capture::Event;
use crate::connections::{End, Reset};
use crate::dead_peers::DeadPeers;

type Address = u32;

/// Sees each packet when it is sent, and when it arrives.
type Watcher<'a> = &'a mut dyn FnMut(Event, &[u8]);

#[derive(Default)]
pub(crate) struct Network {
    pub hosts: Vec<(Address, OwnedFd)>,
    pub diverted: BTreeSet<(Address, Address)>,
    /// See [`set_packet_socket`](crate::guest::set_packet_socket).
    pub packet_socket: Option<PacketSocket>,
    /// The packets for the guest for which that socket has no room yet.
    packets: VecDeque<Vec<u8>>,
    /// See [`take_datagram_count`](crate::guest::take_datagram_count).
    pub datagrams: i64,
    pub dead_peers: DeadPeers,
    /// The sequence number of the last SYN, by addresses and ports.
    syns: HashMap<[u8; 12], [u8; 4]>,
    buffer: Vec<u8>,
}

/// Copies of both ends of a pair of sockets.
pub(crate) struct PacketSocket {
    pub sender: OwnedFd,
    pub receiver: OwnedFd,
}

impl Network {
    /// Whether the guest has diverted packets that it has not read yet.
    pub(crate) fn has_unread_packets(&self) -> bool {
        let is_unread = |socket: &PacketSocket| ioctl_fionread(&socket.receiver) != Ok(0);
        !self.packets.is_empty() || self.packet_socket.as_ref().is_some_and(is_unread)
    }

    /// Sends the guest as many diverted packets as fit into its socket.
    pub(crate) fn flush(&mut self) {
        let Some(socket) = &self.packet_socket else { return };
        while self.packets.front().is_some_and(|packet| write(&socket.sender, packet).is_ok()) {
            self.packets.pop_front();
        }
    }

    /// Forwards packets, and the replies of the kernels to them, until there are none. `ready`: whether each
    /// host may have packets. The order does not depend on hosts that have none.
    pub(crate) fn forward(&mut self, mut ready: Vec<bool>, now: u64, watcher: Watcher<'_>) {
        let mut buffer = std::mem::take(&mut self.buffer);
        buffer.resize(1 << 16, 0);
        while let Some(from) = ready.iter().position(|is_ready| *is_ready) {
            while let Ok(size_bytes) = read(&self.hosts[from].1, &mut buffer) {
                if let Some(to) =
                    self.pass_on(self.hosts[from].0, &buffer[..size_bytes], now, watcher)
                {
                    ready[to] = true;
                }
            }
            ready[from] = false;
            if self.send_resets(watcher) {
                ready.fill(true);
            }
        }
        self.buffer = buffer;
        self.flush();
    }

    /// Returns the position of the host that has got the packet.
    fn pass_on(
        &mut self,
        from: Address,
        packet: &[u8],
        now: u64,
        watcher: Watcher<'_>,
    ) -> Option<usize> {
        let (to, _) = self.destination(packet)?;
        if packet[0] >> 4 != 4 || self.is_repeated_syn(packet) == Some(true) {
            return None;
        }
        let peers = &mut self.dead_peers;
        if !peers.admit(from.into(), to.into(), packet, now) {
            if peers.connections.has_power(from.into()) && !peers.connections.has_power(to.into()) {
                watcher(Event::Sent, packet);
            }
            return None;
        }
        self.datagrams += i64::from(i32::from(packet[9]) == libc::IPPROTO_UDP);
        self.send(from, to, packet, watcher)
    }

    /// Returns whether there were any.
    fn send_resets(&mut self, watcher: Watcher<'_>) -> bool {
        let resets = self.dead_peers.connections.take_resets();
        for Reset { packet, is_local } in &resets {
            if *is_local {
                self.deliver(packet);
            } else if let Some(End { own, peer }) = End::of_sender(packet) {
                self.send(own.ip().to_bits(), peer.ip().to_bits(), packet, watcher);
            }
        }
        !resets.is_empty()
    }

    /// Puts a packet on its link. Returns the position of the host that has got it.
    fn send(
        &mut self,
        from: Address,
        to: Address,
        packet: &[u8],
        watcher: Watcher<'_>,
    ) -> Option<usize> {
        watcher(Event::Sent, packet);
        if !self.diverted.contains(&(from, to)) {
            return self.deliver(packet).inspect(|_| watcher(Event::Arrived, packet));
        }
        self.packets.push_back(packet.to_vec());
        None
    }

    /// Gives a packet to its host. Returns the position of that.
    fn deliver(&self, packet: &[u8]) -> Option<usize> {
        let (_, at) = self.destination(packet)?;
        write(&self.hosts[at].1, packet).ok().map(|_| at)
    }

    /// The address and the position of the host for which a packet is meant.
    fn destination(&self, packet: &[u8]) -> Option<(Address, usize)> {
        let to = Address::from_be_bytes(*packet.get(16..)?.first_chunk()?);
        Some((to, self.hosts.iter().position(|(address, _)| *address == to)?))
    }

    /// The kernel repeats a SYN after a second of real time, and has no setting against that.
    fn is_repeated_syn(&mut self, packet: &[u8]) -> Option<bool> {
        const TCP: u8 = 6;
        const SYN: u8 = 2;
        let tcp = packet.get(usize::from(packet[0] & 15) * 4..)?.first_chunk::<14>()?;
        (packet[9] == TCP && tcp[13] & SYN != 0).then_some(())?;
        let connection = [&packet[12..20], &tcp[..4]].concat().try_into().ok()?;
        let sequence = *tcp[4..].first_chunk()?;
        Some(self.syns.insert(connection, sequence) == Some(sequence))
    }
}

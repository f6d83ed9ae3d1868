//! The UDP socket of a node or a client. One system call transfers many datagrams.

use crate::wire::Run;
use mio::net::UdpSocket;
use mio::{Interest, Registry, Token};
use quinn_udp::{BATCH_SIZE, RecvMeta, Transmit, UdpSocketState};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
#[cfg(target_os = "linux")]
use rustix::net::sockopt::{self, Ipv4PathMtuDiscovery, Ipv6PathMtuDiscovery};
use socket2::{Domain, Protocol, SockRef, Type};
use std::collections::HashMap;
use std::fs;
use std::io::{self, IoSliceMut};
use std::net::{IpAddr, SocketAddr};
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::os::unix::fs::MetadataExt;
use std::time::{Duration, Instant};
use tracing::warn;

/// The requested size of the kernel's buffers, for datagrams that arrive while the program is busy.
/// The kernel may grant less.
const BUFFER_BYTES: usize = 4 << 20;
/// The largest buffer of datagrams that the kernel merges (UDP GRO).
const MERGED_BYTES_MAX: usize = 1 << 16;
/// About the largest number of datagrams that [`Socket::receive`] passes on before it returns, so
/// that the node can write its log and reply.
const TURN_MAX: usize = 512;

/// For each remote address, the local one to which it has last sent. A firewall or NAT on the way lets a reply
/// pass only from that address, and the kernel may choose another.
#[derive(Default)]
struct AskedAddresses {
    recent: HashMap<SocketAddr, IpAddr>,
    older: HashMap<SocketAddr, IpAddr>,
    /// At this size, `recent` replaces `older`.
    recent_max: usize,
}

/// Counts of datagrams. Sizes do not include the headers of UDP and lower layers.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Traffic {
    /// Datagrams received from the kernel.
    pub received: u64,
    /// The size of the received datagrams.
    pub received_bytes: u64,
    /// Datagrams that the kernel has accepted.
    pub sent: u64,
    /// The size of the sent datagrams.
    pub sent_bytes: u64,
    /// Datagrams that the kernel has refused.
    pub unsent: u64,
}

/// A bound socket with its counts.
pub struct Socket {
    socket: UdpSocket,
    state: UdpSocketState,
    /// Whether the socket is for IPv6. It maps IPv4 addresses in both directions.
    is_ipv6: bool,
    /// Whether datagrams may be waiting. The kernel reports this only once.
    ready: bool,
    buffers: Vec<u8>,
    /// None if the kernel chooses the source address of each datagram.
    asked: Option<AskedAddresses>,
    /// The counts so far.
    pub traffic: Traffic,
    /// Whether a failure was already logged.
    is_reported: bool,
}

impl Socket {
    /// Creates a socket with this address. Fails if another socket has it.
    pub fn bind(address: SocketAddr) -> io::Result<Socket> {
        let domain = Domain::for_address(address);
        let socket = socket2::Socket::new(domain, Type::DGRAM, Some(Protocol::UDP))?;
        socket.set_nonblocking(true)?;
        if address.is_ipv6() {
            socket.set_only_v6(false)?;
        }
        socket.bind(&address.into())?;
        let socket = UdpSocket::from_std(socket.into());
        let buffers = SockRef::from(&socket);
        buffers.set_recv_buffer_size(BUFFER_BYTES)?;
        buffers.set_send_buffer_size(BUFFER_BYTES)?;
        let state = UdpSocketState::new((&socket).into())?;
        // `UdpSocketState` forbids fragmentation, because QUIC measures the path's MTU. We do not:
        // on a path with a smaller MTU than `datagram_bytes`, large datagrams would be lost
        // silently.
        #[cfg(target_os = "linux")]
        {
            sockopt::set_ip_mtu_discover(&socket, Ipv4PathMtuDiscovery::DONT)?;
            if address.is_ipv6() {
                sockopt::set_ipv6_mtu_discover(&socket, Ipv6PathMtuDiscovery::DONT)?;
                allow_ipv6_fragments(&socket)?;
            }
        }
        let buffers = vec![0; BATCH_SIZE * MERGED_BYTES_MAX];
        let (traffic, is_ipv6) = (Traffic::default(), address.is_ipv6());
        Ok(Socket {
            socket,
            state,
            is_ipv6,
            ready: true,
            buffers,
            asked: None,
            traffic,
            is_reported: false,
        })
    }

    /// Sends to each address from the local one that it has used, if the socket has all local addresses.
    /// Remembers that for at least the latest `remote_count` addresses.
    pub fn reply_from_asked_addresses(&mut self, remote_count: usize) {
        if self.socket.local_addr().is_ok_and(|bound| bound.ip().is_unspecified()) {
            self.asked =
                Some(AskedAddresses { recent_max: remote_count, ..AskedAddresses::default() });
        }
    }

    /// Returns the size of the kernel's buffer for received datagrams, if the kernel has granted less than
    /// was requested.
    pub fn capped_buffer_bytes(&self) -> Option<usize> {
        // Linux reports twice the granted size.
        let granted = SockRef::from(&self.socket).recv_buffer_size().ok()? / 2;
        (granted < BUFFER_BYTES).then_some(granted)
    }

    /// Registers the socket for events.
    pub fn register(&mut self, registry: &Registry, token: Token) -> io::Result<()> {
        registry.register(&mut self.socket, token, Interest::READABLE)
    }

    /// Returns another descriptor of the socket, for an event loop of the caller.
    pub(crate) fn descriptor(&self) -> io::Result<OwnedFd> {
        self.socket.as_fd().try_clone_to_owned()
    }

    /// Records that datagrams are waiting. To be called for each event of the registry.
    pub fn ready(&mut self) {
        self.ready = true;
    }

    /// Whether datagrams may be left for which no further event will come.
    pub fn has_more(&self) -> bool {
        self.ready
    }

    /// Blocks until a datagram arrives or `timeout` has passed. Precise to nanoseconds, whereas a
    /// registry rounds up to milliseconds, which is tens of round trips.
    pub fn wait(&mut self, timeout: Duration) -> io::Result<()> {
        let timeout = Timespec::try_from(timeout).expect("timeouts are far below the limit");
        let mut sockets = [PollFd::new(&self.socket, PollFlags::IN)];
        self.ready |= poll(&mut sockets, Some(&timeout))? > 0;
        Ok(())
    }

    /// Passes waiting datagrams, with the address of the sender, to `take`: all, or about the first
    /// 512.
    pub fn receive(&mut self, mut take: impl FnMut(&[u8], SocketAddr)) {
        self.receive_with_time(|datagram, from, _| take(datagram, from));
    }

    /// As [`Socket::receive`], with the time at which each datagram was read. Datagrams keep arriving during the
    /// call, so the time of its start would give round trips below that of the path.
    #[doc(hidden)]
    pub fn receive_with_time(&mut self, mut take: impl FnMut(&[u8], SocketAddr, Instant)) {
        let mut taken = 0;
        while self.ready && taken < TURN_MAX {
            let mut metas = [RecvMeta::default(); BATCH_SIZE];
            let mut buffers = self.buffers.as_chunks_mut::<MERGED_BYTES_MAX>().0.iter_mut();
            let mut slices: [IoSliceMut; BATCH_SIZE] = std::array::from_fn(|_| {
                IoSliceMut::new(buffers.next().expect("there are BATCH_SIZE buffers"))
            });
            let count = match self.state.recv((&self.socket).into(), &mut slices, &mut metas) {
                Ok(count) => count,
                Err(error) => {
                    self.ready = error.kind() == io::ErrorKind::Interrupted;
                    if !self.ready && error.kind() != io::ErrorKind::WouldBlock {
                        self.report("cannot receive", &error);
                    }
                    continue;
                }
            };
            let now = Instant::now();
            for (meta, buffer) in metas.iter().zip(&slices).take(count) {
                self.traffic.received_bytes += meta.len as u64;
                let received = &buffer[..meta.len];
                let from = match meta.addr.ip().to_canonical() {
                    IpAddr::V4(ip) => (ip, meta.addr.port()).into(),
                    IpAddr::V6(_) => meta.addr,
                };
                if let (Some(asked), Some(local)) = (&mut self.asked, meta.dst_ip) {
                    asked.insert(from, local);
                }
                // An empty datagram has no chunk, but it counts as a datagram.
                let empty = received.is_empty().then_some(received);
                for datagram in received.chunks(meta.stride.max(1)).chain(empty) {
                    take(datagram, from, now);
                    taken += 1;
                }
            }
        }
        self.traffic.received += taken as u64;
    }

    /// Returns how many datagrams of equal size one system call can send.
    pub fn run_max(&self) -> usize {
        self.state.max_gso_segments().max(1)
    }

    /// Sends the datagrams of `run`. Those that the kernel refuses are lost, as on any network.
    pub fn send(&mut self, to: SocketAddr, run: &Run<'_>) {
        let source = self.asked.as_ref().and_then(|asked| asked.get(to));
        let destination = match to {
            SocketAddr::V4(to) if self.is_ipv6 => (to.ip().to_ipv6_mapped(), to.port()).into(),
            to => to,
        };
        let transmit = Transmit {
            destination,
            ecn: None,
            contents: run.contents,
            segment_size: Some(run.datagram_bytes),
            src_ip: source,
        };
        let count = run.contents.len().div_ceil(run.datagram_bytes) as u64;
        match self.state.try_send((&self.socket).into(), &transmit) {
            Ok(()) => {
                self.traffic.sent += count;
                self.traffic.sent_bytes += run.contents.len() as u64;
            }
            // The host may have lost that address.
            Err(error)
                if source.is_some() && count == 1 && error.kind() != io::ErrorKind::WouldBlock =>
            {
                self.asked.iter_mut().for_each(|asked| asked.remove(to));
                self.send(to, run);
            }
            // The kernel refuses a run of datagrams that exceed the path's MTU. One by one, they
            // can be fragmented.
            Err(error) if count > 1 && error.kind() != io::ErrorKind::WouldBlock => {
                run.datagrams().for_each(|datagram| self.send_one(to, datagram));
            }
            Err(error) => {
                self.traffic.unsent += count;
                if error.kind() != io::ErrorKind::WouldBlock {
                    self.report("cannot send", &error);
                }
            }
        }
    }

    /// Returns a reader for the number of datagrams that the kernel has dropped.
    pub fn kernel_drops(&self) -> KernelDrops {
        KernelDrops::of(self.socket.as_raw_fd())
    }

    /// Sends one datagram.
    pub fn send_one(&mut self, to: SocketAddr, datagram: &[u8]) {
        self.send(to, &Run { contents: datagram, datagram_bytes: datagram.len() });
    }

    /// Logs the first failure. Later ones are only counted.
    fn report(&mut self, what: &str, error: &io::Error) {
        if !std::mem::replace(&mut self.is_reported, true) {
            warn!(%error, "{what}; further errors are not logged");
        }
    }
}

/// Whether a socket for all addresses of IPv6 can be bound, and by default serves IPv4, too.
pub fn has_both_families() -> bool {
    let socket = std::net::UdpSocket::bind((std::net::Ipv6Addr::UNSPECIFIED, 0));
    socket.is_ok_and(|socket| SockRef::from(&socket).only_v6().is_ok_and(|is_only| !is_only))
}

impl AskedAddresses {
    fn insert(&mut self, remote: SocketAddr, local: IpAddr) {
        if self.recent.len() == self.recent_max {
            self.older = std::mem::take(&mut self.recent);
        }
        self.recent.insert(remote, local);
    }

    fn get(&self, remote: SocketAddr) -> Option<IpAddr> {
        self.recent.get(&remote).or_else(|| self.older.get(&remote)).copied()
    }

    fn remove(&mut self, remote: SocketAddr) {
        self.recent.remove(&remote);
        self.older.remove(&remote);
    }
}

/// Clears `IPV6_DONTFRAG`, which overrides the option for the discovery of the path's MTU.
#[cfg(target_os = "linux")]
#[allow(unsafe_code, reason = "no safe library has this option")]
fn allow_ipv6_fragments(socket: &UdpSocket) -> io::Result<()> {
    let off: libc::c_int = 0;
    let (value, size) = ((&raw const off).cast(), size_of_val(&off) as libc::socklen_t);
    // SAFETY: the descriptor is open while `socket` is borrowed, and the kernel only reads `size` bytes at
    // `value`, which are those of `off`.
    let result = unsafe {
        libc::setsockopt(socket.as_raw_fd(), libc::IPPROTO_IPV6, libc::IPV6_DONTFRAG, value, size)
    };
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Reads how many datagrams to a socket the kernel has dropped.
#[derive(Clone, Copy)]
pub struct KernelDrops {
    /// The inode that identifies the socket in the kernel's tables, if it has one.
    inode: Option<u64>,
}

impl KernelDrops {
    fn of(socket: i32) -> KernelDrops {
        let metadata = fs::metadata(format!("/proc/self/fd/{socket}"));
        KernelDrops { inode: metadata.ok().map(|metadata| metadata.ino()) }
    }

    /// Returns how many datagrams to the socket were dropped since it was created: its buffer was
    /// full or, rarely, a checksum was wrong. Datagrams lost earlier, in the network or in a queue
    /// of the network card, are not included. None if the kernel does not report the number (Linux
    /// does).
    /// Reads a table of all UDP sockets of the machine, so do not call it for every message.
    pub fn count(&self) -> Option<u64> {
        let inode = self.inode?;
        let tables = ["/proc/net/udp", "/proc/net/udp6"];
        tables.iter().find_map(|table| in_table(&fs::read_to_string(table).ok()?, inode))
    }
}

/// Returns the last column in the line of the socket with this `inode`: `sl local_address
/// rem_address st tx_queue:rx_queue tr:tm->when retrnsmt uid timeout inode ref pointer drops`.
fn in_table(table: &str, inode: u64) -> Option<u64> {
    let mut lines = table.lines().map(|line| line.split_ascii_whitespace());
    lines.find_map(|mut columns| {
        let is_it = columns.nth(9)?.parse() == Ok(inode);
        columns.nth(2).filter(|_| is_it)?.parse().ok()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::UdpSocket;

    #[test]
    #[cfg(target_os = "linux")]
    fn datagrams_beyond_the_buffer_are_counted() {
        for address in ["127.0.0.1:0", "[::1]:0"] {
            let mut socket = Socket::bind(address.parse().unwrap()).expect("loopback");
            SockRef::from(&socket.socket)
                .set_recv_buffer_size(8 << 10)
                .expect("smaller is allowed");
            let drops = socket.kernel_drops();
            assert_eq!(drops.count(), Some(0));
            let sender = UdpSocket::bind(address).expect("loopback");
            let to = socket.socket.local_addr().expect("it is bound");
            for _ in 0..1_000 {
                sender.send_to(&[7; 1_000], to).expect("loopback");
            }
            let mut received = 0;
            while socket.has_more() {
                socket.receive(|_, _| received += 1);
            }
            assert!(received > 0, "some did fit");
            assert_eq!(drops.count(), Some(1_000 - received));
        }
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn datagrams_above_the_mtu_of_a_path_may_be_fragmented() {
        let socket = Socket::bind("[::1]:0".parse().unwrap()).expect("loopback").socket;
        // Also for IPv4, because a client uses such a socket for nodes of both families.
        assert_eq!(sockopt::ip_mtu_discover(&socket), Ok(Ipv4PathMtuDiscovery::DONT));
        assert_eq!(sockopt::ipv6_mtu_discover(&socket), Ok(Ipv6PathMtuDiscovery::DONT));
        let socket = Socket::bind("127.0.0.1:0".parse().unwrap()).expect("loopback").socket;
        assert_eq!(sockopt::ip_mtu_discover(&socket), Ok(Ipv4PathMtuDiscovery::DONT));
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn reply_comes_from_the_address_that_was_asked() {
        for all in ["0.0.0.0:0", "[::]:0"] {
            let mut socket = Socket::bind(all.parse().unwrap()).expect("a free port");
            socket.reply_from_asked_addresses(1);
            let asked =
                SocketAddr::from(([127, 0, 0, 9], socket.socket.local_addr().unwrap().port()));
            let client = UdpSocket::bind("127.0.0.1:0").expect("loopback");
            client.send_to(b"request", asked).expect("loopback");
            socket.wait(Duration::from_secs(10)).expect("the kernel waits");
            socket.receive(|_, _| {});
            socket.send_one(client.local_addr().unwrap(), b"reply");
            assert_eq!(client.recv_from(&mut [0; 9]).unwrap(), (5, asked));
        }
    }

    #[test]
    fn time_of_a_datagram_is_never_before_it_was_sent() {
        let mut socket = Socket::bind("127.0.0.1:0".parse().unwrap()).expect("loopback");
        let sender = UdpSocket::bind("127.0.0.1:0").expect("loopback");
        sender.connect(socket.socket.local_addr().unwrap()).expect("loopback");
        let mut sent = Instant::now();
        sender.send(b"first").expect("loopback");
        while socket.traffic.received < 2 {
            socket.wait(Duration::from_secs(10)).expect("the kernel waits");
            socket.receive_with_time(|_, _, received| {
                assert!(received >= sent);
                sent = Instant::now();
                sender.send(b"next").expect("loopback");
            });
        }
    }

    #[test]
    fn empty_datagrams_are_received() {
        let mut socket = Socket::bind("127.0.0.1:0".parse().unwrap()).expect("loopback");
        let sender = UdpSocket::bind("127.0.0.1:0").expect("loopback");
        let to = socket.socket.local_addr().expect("it is bound");
        let sent: [&[u8]; 4] = [b"", b"before", b"", b"after"];
        sent.iter().for_each(|datagram| _ = sender.send_to(datagram, to).expect("loopback"));
        let mut received = Vec::new();
        while received.len() < sent.len() {
            socket.wait(Duration::from_secs(10)).expect("the kernel waits");
            assert!(socket.has_more(), "only {received:?} came");
            socket.receive(|datagram, _| received.push(datagram.to_vec()));
        }
        assert_eq!(received, sent);
        assert_eq!((socket.traffic.received, socket.traffic.received_bytes), (4, 11));
    }

    #[test]
    fn socket_is_found_only_by_its_inode() {
        let table = "   sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   \
            uid  timeout inode ref pointer drops\n\
            7: 0100007F:1B59 00000000:0000 07 00000000:00000000 00:00000000 00000000     0        \
            0 41 2 ffff8881 17\n\
            12345: 0100007F:1B5A 00000000:0000 07 00000000:00000000 00:00000000 00000000    41    \
            41 42 2 ffff8882 18\n";
        assert_eq!(in_table(table, 41), Some(17));
        assert_eq!(in_table(table, 42), Some(18));
        assert_eq!(in_table(table, 2), None);
        assert_eq!(in_table("garbage 41", 41), None);
    }
}

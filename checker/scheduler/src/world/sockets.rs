//! What the scheduler decides about sockets, because the kernel would decide it at random or by a timer.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::net::SocketAddr;
use std::ops::Range;
use std::os::fd::AsFd;
use std::rc::{Rc, Weak};

use libc::{BPF_A, BPF_ABS, BPF_ALU, BPF_H, BPF_K, BPF_LD, BPF_MOD, BPF_RET, SKF_NET_OFF};
use rustix::io::Errno;
use rustix::net::{bind, getsockname};

use super::descriptors::OpenStream;
use super::{Inode, Stream};
use crate::filter::instruction;
use crate::sys;

const PORTS: Range<u64> = 32_768..61_000;

/// The position of the source port in a packet of IPv4 without options.
const SOURCE_PORT_OFFSET: i32 = 20;

#[derive(Default)]
pub(crate) struct Sockets {
    /// Number of the ports that were tried so far.
    tried_ports: u64,
    /// The values of the options that have no effect, by socket, level and name.
    pub ignored_options: HashMap<(Inode, i32, i32), i32>,
    /// The address in the `connect` call of each socket. The kernel shows it only after the handshake.
    pub peers: HashMap<Inode, SocketAddr>,
    /// The sockets that have asked for the times of their packets.
    pub stamped: HashSet<Inode>,
    /// The sockets with `SO_REUSEPORT`, by group, protocol and address.
    shared_ports: BTreeMap<(u16, i32, SocketAddr), Vec<Weak<OpenStream>>>,
}

fn own_address(socket: &Stream) -> Option<SocketAddr> {
    SocketAddr::try_from(getsockname(socket).ok()?).ok()
}

impl Sockets {
    /// Gives a socket of the internet a port, unless it has one.
    pub(crate) fn choose_port(&mut self, socket: &Stream) {
        if let Some(own) = own_address(socket).filter(|own| own.port() == 0) {
            // After an error, the call that needs the port reports one.
            let _ = self.bind_next(socket, own);
        }
    }

    /// Binds a socket to the next free port.
    pub(crate) fn bind_next(
        &mut self,
        socket: &Stream,
        mut address: SocketAddr,
    ) -> Result<(), Errno> {
        for _ in PORTS {
            self.tried_ports += 1;
            address.set_port((PORTS.start + self.tried_ports % (PORTS.end - PORTS.start)) as u16);
            match bind(socket, &address) {
                Err(Errno::ADDRINUSE) => {}
                bound => return bound,
            }
        }
        Err(Errno::ADDRINUSE)
    }

    /// Call it when a socket starts to receive. If it shares its port, the source port of each peer then
    /// selects the socket, in place of a hash with a secret of the kernel.
    pub(crate) fn share_port(&mut self, group: u16, socket: &Stream) {
        let option = |name| sys::socket_option(socket.as_fd(), libc::SOL_SOCKET, name);
        if option(libc::SO_REUSEPORT) != Some(1) {
            return;
        }
        let Some((protocol, address)) = option(libc::SO_PROTOCOL).zip(own_address(socket)) else {
            return;
        };
        let sockets = self.shared_ports.entry((group, protocol, address)).or_default();
        sockets.retain(|other| other.upgrade().is_some_and(|other| other.inode != socket.inode));
        sockets.push(Rc::downgrade(socket));

        let selector = [
            instruction(BPF_LD | BPF_H | BPF_ABS, (SKF_NET_OFF + SOURCE_PORT_OFFSET) as u32),
            instruction(BPF_ALU | BPF_MOD | BPF_K, sockets.len() as u32),
            instruction(BPF_RET | BPF_A, 0),
        ];
        // Only protocols other than TCP and UDP refuse it.
        let _ = sys::attach_port_selector(socket.as_fd(), &selector);
    }
}

//! Connections, and the ports that the kernel would draw at random.

use std::net::{IpAddr, SocketAddr, SocketAddrV6};
use std::ops::Range;
use std::os::fd::OwnedFd;

use rustix::event::PollFlags;
use rustix::io::Errno;
use rustix::net::sockopt::socket_error;
use rustix::net::{bind, connect, getsockname};

use super::files::{blocks, is_ready, without_blocking};
use super::{Action, Call, fail};
use crate::world::World;

const PORTS: Range<u64> = 32_768..61_000;

/// The timers behind keepalive and `TCP_USER_TIMEOUT` run in real time, so these options are ignored.
pub(super) fn set_option(call: &Call) -> Action {
    match (call.arguments[1] as i32, call.arguments[2] as i32) {
        (libc::SOL_SOCKET, libc::SO_KEEPALIVE) | (libc::SOL_TCP, libc::TCP_USER_TIMEOUT) => {
            Action::Reply(0)
        }
        _ => Action::Pass,
    }
}

/// The address in the second argument, if it is one of the internet.
fn address(call: &Call) -> Option<SocketAddr> {
    let bytes = call.bytes(call.arguments[1], (call.arguments[2] as u32).min(28) as usize);
    let [low, high, port @ ..] = *bytes.first_chunk::<4>()?;
    let port = u16::from_be_bytes(port);
    match u16::from_le_bytes([low, high]).into() {
        libc::AF_INET => Some((IpAddr::from(*bytes[4..].first_chunk::<4>()?), port).into()),
        libc::AF_INET6 => Some(
            SocketAddrV6::new((*bytes.get(8..)?.first_chunk::<16>()?).into(), port, 0, 0).into(),
        ),
        _ => None,
    }
}

fn result(result: Result<(), Errno>) -> Action {
    result.map_or_else(|error| fail(error.raw_os_error()), |()| Action::Reply(0))
}

impl World {
    pub(super) fn bind(&mut self, call: &Call) -> Action {
        match address(call).filter(|it| it.port() == 0).zip(self.stream(call, call.arguments[0])) {
            Some((address, socket)) => result(self.bind_next(&socket, address)),
            None => Action::Pass,
        }
    }

    pub(super) fn connect(&mut self, call: &mut Call) -> Action {
        let Some((to, socket)) = address(call).zip(self.stream(call, call.arguments[0])) else {
            return Action::Pass;
        };
        if call.progress == 0 {
            self.choose_port(&socket);
            if !blocks(&socket) {
                return Action::Pass;
            }
            match without_blocking(&socket, || connect(&socket, &to)) {
                Err(Errno::INPROGRESS | Errno::ALREADY) => call.progress = 1,
                ended => return result(ended),
            }
        }
        if !is_ready(&socket, PollFlags::OUT) {
            return self.await_stream(call, socket, PollFlags::OUT);
        }
        result(socket_error(&socket).flatten())
    }

    /// Gives a socket of the internet a port, unless it has one.
    pub(super) fn choose_port(&mut self, socket: &OwnedFd) {
        let own = getsockname(socket).ok().and_then(|it| SocketAddr::try_from(it).ok());
        if let Some(own) = own.filter(|own| own.port() == 0) {
            // After an error, the call that needs the port reports one.
            let _ = self.bind_next(socket, own);
        }
    }

    fn bind_next(&mut self, socket: &OwnedFd, mut address: SocketAddr) -> Result<(), Errno> {
        for _ in PORTS {
            self.ports += 1;
            address.set_port((PORTS.start + self.ports % (PORTS.end - PORTS.start)) as u16);
            match bind(socket, &address) {
                Err(Errno::ADDRINUSE) => {}
                bound => return bound,
            }
        }
        Err(Errno::ADDRINUSE)
    }
}

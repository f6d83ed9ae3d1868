//! Connects the sockets of programs with [`DeadPeers`](crate::dead_peers::DeadPeers).

use std::net::{IpAddr, SocketAddr, SocketAddrV4};
use std::os::fd::AsFd;

use libc::*;
use rustix::net::{getpeername, getsockname};

use super::{Action, Outcome, execute, finish};
use crate::clock::{MILLISECOND, SECOND};
use crate::connections::End;
use crate::dead_peers::{Keepalive, Timeouts};
use crate::sys;
use crate::world::{Address, Call, Stream, World};

/// The options that switch a timeout on, each with its level.
pub(super) const SWITCHES: [(i32, i32); 2] =
    [(SOL_SOCKET, SO_KEEPALIVE), (SOL_TCP, TCP_USER_TIMEOUT)];
/// The options with the times of keepalive. The kernel keeps them.
pub(super) const TIMES: [i32; 3] = [TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_KEEPCNT];
/// A socket that has timed out is removed by a reset, for which the kernel reports one of these.
const ERRORS_OF_RESET: [i32; 3] = [ECONNRESET, ECONNREFUSED, EPIPE];

/// Whether a program has set an option for which [`watch`] must be called.
pub(super) fn has_timeouts(world: &World, socket: &Stream) -> bool {
    switches(world, socket) != [None; 2]
}

/// Call it after a socket has got a peer, or another option.
pub(super) fn watch(world: &mut World, socket: &Stream) {
    if !has_timeouts(world, socket) {
        return;
    }
    let [keepalive, user_timeout_ms] = switches(world, socket).map(|value| value.unwrap_or(0));
    let [idle_s, interval_s, probes_max] =
        TIMES.map(|name| sys::socket_option(socket.as_fd(), SOL_TCP, name).unwrap_or(1) as u64);
    let times =
        Keepalive { idle_ns: idle_s * SECOND, interval_ns: interval_s * SECOND, probes_max };
    let timeouts = Timeouts {
        keepalive: (keepalive != 0).then_some(times),
        user_timeout_ns: (user_timeout_ms > 0).then(|| user_timeout_ms as u64 * MILLISECOND),
    };
    if let Some(end) = end_of(world, socket) {
        world.network.dead_peers.watch(end, socket.inode.number, timeouts, world.now);
    }
}

/// The socket of a call, if it has timed out, and has not reported that yet.
pub(super) fn timed_out(world: &World, call: &Call) -> Option<Stream> {
    let peers = &world.network.dead_peers;
    if peers.timed_out.is_empty() || call.transferred() > 0 {
        return None;
    }
    let socket = world.descriptors(call.tid).stream(call.fd())?;
    (peers.timed_out.contains(&socket.inode.number) && has_timeouts(world, &socket))
        .then_some(socket)
}

/// Serves a call on such a socket. It cannot wait, because the socket is closed.
pub(super) fn fail(world: &mut World, call: &Call, socket: &Stream) -> Outcome {
    let result = execute(world, call)?;
    finish(call, -i64::from(real_error(world, socket, -result as i32)))
}

/// Serves the option `SO_ERROR` of such a socket.
pub(super) fn read_error(
    world: &mut World,
    call: &Call,
    socket: &Stream,
    value: Address,
) -> Outcome {
    if execute(world, call)? == 0
        && let Some(error) = call.read_int(value)
    {
        call.write_bytes(value, &real_error(world, socket, error).to_le_bytes());
    }
    Ok(Action::Done)
}

fn real_error(world: &mut World, socket: &Stream, error: i32) -> i32 {
    if ERRORS_OF_RESET.contains(&error) {
        world.network.dead_peers.timed_out.remove(&socket.inode.number);
        return ETIMEDOUT;
    }
    error
}

fn switches(world: &World, socket: &Stream) -> [Option<i32>; 2] {
    SWITCHES.map(|(level, name)| {
        world.sockets.ignored_options.get(&(socket.inode, level, name)).copied()
    })
}

/// `None` unless the socket has a peer on another host.
fn end_of(world: &World, socket: &Stream) -> Option<End> {
    let peer = match getpeername(socket) {
        Ok(Some(peer)) => peer.try_into().ok()?,
        _ => *world.sockets.peers.get(&socket.inode)?,
    };
    let end = End { own: ipv4(getsockname(socket).ok()?.try_into().ok()?)?, peer: ipv4(peer)? };
    (end.own.ip() != end.peer.ip()).then_some(end)
}

fn ipv4(address: SocketAddr) -> Option<SocketAddrV4> {
    let IpAddr::V4(host) = address.ip().to_canonical() else { return None };
    Some(SocketAddrV4::new(host, address.port()))
}

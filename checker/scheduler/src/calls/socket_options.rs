//! The options with which TCP would wait for a timer of the kernel, in real time. A program can set them
//! and read them back, but the kernel does not get them. [`tcp_timeouts`] does the work of two of them. Where a program
//! could rely on another one, the run notes that.
//!
//! TCP then behaves as with a fast peer, and the kernel's limits on retransmissions end no
//! connection. After any of these events, the verdict is unknown in place of crashed:
//!
//! - `accept` returns a connection that has no data yet, despite `TCP_DEFER_ACCEPT`.
//! - `recvmsg` returns no timestamp, despite `SO_TIMESTAMP`.
//! - A peer's receive window stays full for longer than `TCP_USER_TIMEOUT`, but the connection
//!   stays open.

use std::os::fd::AsFd;

use libc::*;
use rustix::event::PollFlags;

use super::{Action, Outcome, execute, tcp_timeouts};
use crate::sys;
use crate::world::{Address, Call, Fd, Stream, World};

/// The options that the kernel does not get, each with its level.
const IGNORED: [(i32, i32); 8] = [
    (SOL_SOCKET, SO_KEEPALIVE),
    (SOL_TCP, TCP_USER_TIMEOUT),
    // These hold data or connections back for some time.
    (SOL_TCP, TCP_CORK),
    (SOL_TCP, TCP_DEFER_ACCEPT),
    (SOL_SOCKET, SO_MAX_PACING_RATE),
    // A smaller buffer drops data that the peer was allowed to send. A window below the size of a packet
    // makes the peer wait.
    (SOL_SOCKET, SO_RCVBUF),
    (SOL_TCP, TCP_WINDOW_CLAMP),
    // With a time other than zero, `close` would wait.
    (SOL_SOCKET, SO_LINGER),
];

/// The options that would stamp packets with the real time. Libraries set them without a need, so packets
/// arrive without a stamp.
const TIMESTAMPS: [i32; 3] = [SO_TIMESTAMP, SO_TIMESTAMPNS, SO_TIMESTAMPING];

/// The names of all these options, whatever their level, and then the times of keepalive. One of the latter has the
/// number of `SO_ERROR`.
pub(super) const NAMES: &[i32] = &{
    let mut names = [0; IGNORED.len() + TIMESTAMPS.len() + tcp_timeouts::TIMES.len()];
    let (ignored, rest) = names.split_at_mut(IGNORED.len());
    let mut index = 0;
    while index < ignored.len() {
        ignored[index] = IGNORED[index].1;
        index += 1;
    }
    rest.copy_from_slice([TIMESTAMPS, tcp_timeouts::TIMES].as_flattened());
    names
};

/// Whether [`inherit`] must be called for the sockets that a listener accepts.
pub(super) fn has_inherited_options(world: &World, listener: &Stream) -> bool {
    tcp_timeouts::has_timeouts(world, listener) || defers_accept(world, listener)
}

pub(super) fn inherit(world: &mut World, listener: &Stream, socket: &Stream) {
    let options = &mut world.sockets.ignored_options;
    for (level, name) in tcp_timeouts::SWITCHES {
        if let Some(&value) = options.get(&(listener.inode, level, name)) {
            options.insert((socket.inode, level, name), value);
        }
    }
    tcp_timeouts::watch(world, socket);
    if defers_accept(world, listener) && !socket.is_ready(PollFlags::IN) {
        world.add_ignored_option("TCP_DEFER_ACCEPT", world.now);
    }
}

/// Notes a `recvmsg` that has room for the time of its packet, and has asked for it.
pub(super) fn note_missing_stamp(world: &mut World, call: &Call) {
    if call.number == SYS_recvmsg
        && let Some(socket) = world.descriptors(call.tid).stream(call.fd())
        && world.sockets.stamped.contains(&socket.inode)
        && call.read_words::<6>(call.raw[1]).is_some_and(|[.., control_bytes]| control_bytes > 0)
    {
        world.add_ignored_option("SO_TIMESTAMP", world.now);
    }
}

fn defers_accept(world: &World, listener: &Stream) -> bool {
    let seconds = world.sockets.ignored_options.get(&(listener.inode, SOL_TCP, TCP_DEFER_ACCEPT));
    seconds > Some(&0)
}

pub(super) fn is_tcp(socket: &Stream) -> bool {
    let option = |name| sys::socket_option(socket.as_fd(), SOL_SOCKET, name);
    option(SO_PROTOCOL) == Some(IPPROTO_TCP) && option(SO_TYPE) == Some(SOCK_STREAM)
}

pub(super) fn setsockopt(world: &mut World, call: &mut Call) -> Outcome {
    let (fd, level, name, address, size_bytes): (Fd, i32, i32, Address, i32) = call.arguments();
    if level == SOL_SOCKET && TIMESTAMPS.contains(&name) {
        if call.read_int(address) != Some(0)
            && let Some(socket) = world.descriptors(call.tid).stream(fd)
        {
            world.sockets.stamped.insert(socket.inode);
        }
        return Ok(Action::Reply(0));
    }
    if level == SOL_TCP
        && tcp_timeouts::TIMES.contains(&name)
        && let Some(socket) = world.descriptors(call.tid).stream(fd)
    {
        execute(world, call)?;
        tcp_timeouts::watch(world, &socket);
        return Ok(Action::Done);
    }
    if !IGNORED.contains(&(level, name)) || size_bytes < 4 {
        return Ok(Action::Pass);
    }
    let Some(socket) = world.descriptors(call.tid).stream(fd).filter(is_tcp) else {
        return Ok(Action::Pass);
    };

    let value = call.read_int(address).ok_or(EFAULT)?;
    let key = (socket.inode, level, name);
    let shown = match (level, name) {
        (SOL_SOCKET, SO_LINGER) => {
            let seconds = call.read_int(address + 4).ok_or(EFAULT)?;
            if value == 0 || seconds == 0 || size_bytes < 8 {
                world.sockets.ignored_options.remove(&key);
                return Ok(Action::Pass);
            }
            // An earlier time of zero would reset the connection. This cannot fail on a socket.
            let _ = rustix::net::sockopt::set_socket_linger(&socket, None);
            seconds
        }
        (SOL_SOCKET, SO_KEEPALIVE) | (SOL_TCP, TCP_CORK) => i32::from(value != 0),
        // Linux reserves as much again for its own data.
        (SOL_SOCKET, SO_RCVBUF) => value.saturating_mul(2),
        _ => value,
    };
    world.sockets.ignored_options.insert(key, shown);
    tcp_timeouts::watch(world, &socket);
    Ok(Action::Reply(0))
}

pub(super) fn getsockopt(world: &mut World, call: &mut Call) -> Outcome {
    let (fd, level, name, address, size_address): (Fd, i32, i32, Address, Address) =
        call.arguments();
    if (level, name) == (SOL_SOCKET, SO_ERROR)
        && let Some(socket) = tcp_timeouts::timed_out(world, call)
    {
        return tcp_timeouts::read_error(world, call, &socket, address);
    }
    let socket = world.descriptors(call.tid).stream(fd);
    let ignored =
        socket.and_then(|socket| world.sockets.ignored_options.get(&(socket.inode, level, name)));
    let Some(value) = ignored else { return Ok(Action::Pass) };

    let is_linger = (level, name) == (SOL_SOCKET, SO_LINGER);
    let fields = if is_linger { vec![1, *value] } else { vec![*value] };
    let mut bytes = Vec::from_iter(fields.iter().flat_map(|field| field.to_le_bytes()));
    let room_bytes = call.read_int(size_address).ok_or(EFAULT)?;
    bytes.truncate(usize::try_from(room_bytes).map_err(|_| EINVAL)?);
    let size_bytes = (bytes.len() as u32).to_le_bytes();
    if !call.write_bytes(address, &bytes) || !call.write_bytes(size_address, &size_bytes) {
        return Err(EFAULT.into());
    }
    Ok(Action::Reply(0))
}

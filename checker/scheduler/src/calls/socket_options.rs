//! The options with which TCP would wait for a timer of the kernel, in real time. A program can set them
//! and read them back, but they have no effect. Without them, TCP is only faster and more patient.

use std::os::fd::AsFd;

use libc::*;

use super::{Action, Outcome};
use crate::sys;
use crate::world::{Address, Call, Fd, Stream, World};

/// The options without an effect, each with its level.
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

/// The names of all these options, whatever their level.
pub(super) const NAMES: &[i32] = &{
    let mut names = [0; IGNORED.len() + TIMESTAMPS.len()];
    let mut index = 0;
    while index < names.len() {
        names[index] = if index < IGNORED.len() {
            IGNORED[index].1
        } else {
            TIMESTAMPS[index - IGNORED.len()]
        };
        index += 1;
    }
    names
};

pub(super) fn is_tcp(socket: &Stream) -> bool {
    let option = |name| sys::socket_option(socket.as_fd(), SOL_SOCKET, name);
    option(SO_PROTOCOL) == Some(IPPROTO_TCP) && option(SO_TYPE) == Some(SOCK_STREAM)
}

pub(super) fn setsockopt(world: &mut World, call: &mut Call) -> Outcome {
    let (fd, level, name, address, size_bytes): (Fd, i32, i32, Address, i32) = call.arguments();
    if level == SOL_SOCKET && TIMESTAMPS.contains(&name) {
        return Ok(Action::Reply(0));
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
    Ok(Action::Reply(0))
}

pub(super) fn getsockopt(world: &mut World, call: &mut Call) -> Outcome {
    let (fd, level, name, address, size_address): (Fd, i32, i32, Address, Address) =
        call.arguments();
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

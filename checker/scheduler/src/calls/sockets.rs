//! Connections, and the ports that the kernel would draw at random.

use std::net::{IpAddr, SocketAddr, SocketAddrV6};
use std::os::fd::AsFd;

use libc::{EALREADY, EINPROGRESS, SO_PROTOCOL, SOL_SOCKET};
use rustix::event::PollFlags;

use super::socket_options::is_tcp;
use super::streams::{blocks, has_timed_out, wait_for, without_blocking};
use super::{
    Abort, Action, Outcome, WOULD_BLOCK, attempt, error, execute, finish, rewind, tcp_timeouts,
};
use crate::sys;
use crate::world::{Address, Call, Fd, State, World};

/// The address in the second argument, if it is one of the internet.
fn internet_address(call: &Call) -> Option<SocketAddr> {
    let (_, address, size_bytes): (Fd, Address, u32) = call.arguments();
    let bytes =
        call.read_bytes(address, size_of::<libc::sockaddr_in6>().min(size_bytes as usize))?;
    let [low, high, port @ ..] = *bytes.first_chunk::<4>()?;
    let port = u16::from_be_bytes(port);
    match u16::from_le_bytes([low, high]).into() {
        libc::AF_INET => Some((IpAddr::from(*bytes[4..].first_chunk::<4>()?), port).into()),
        libc::AF_INET6 => {
            let host = *bytes.get(8..)?.first_chunk::<16>()?;
            Some(SocketAddrV6::new(host.into(), port, 0, 0).into())
        }
        _ => None,
    }
}

pub(super) fn bind(world: &mut World, call: &mut Call) -> Outcome {
    let socket = world.descriptors(call.tid).stream(call.fd());
    let Some((socket, address)) = socket.zip(internet_address(call)) else {
        return Ok(Action::Pass);
    };
    let action = if address.port() == 0 {
        world.sockets.bind_next(&socket, address).map_err(|error| error.raw_os_error())?;
        Action::Reply(0)
    } else if execute(world, call)? == 0 {
        Action::Done
    } else {
        return Ok(Action::Done);
    };
    if sys::socket_option(socket.as_fd(), SOL_SOCKET, SO_PROTOCOL) == Some(libc::IPPROTO_UDP) {
        world.sockets.share_port(world.threads[&call.tid].group, &socket);
    }
    Ok(action)
}

/// TCP drops a connection that exceeds the backlog, and repeats it by a timer. So each listener gets the
/// largest backlog.
pub(super) fn listen(world: &mut World, call: &mut Call) -> Outcome {
    let socket = world.descriptors(call.tid).stream(call.fd());
    let Some(socket) = socket.filter(is_tcp) else { return Ok(Action::Pass) };
    world.sockets.choose_port(&socket);
    let result = attempt(world, call, call.number, call.with(1, i32::MAX as u64))?;
    if result == 0 {
        world.sockets.share_port(world.threads[&call.tid].group, &socket);
    }
    finish(call, result)
}

pub(super) fn connect(world: &mut World, call: &mut Call) -> Outcome {
    if let Some(socket) = tcp_timeouts::timed_out(world, call) {
        return tcp_timeouts::fail(world, call, &socket);
    }
    let Some(socket) = world.descriptors(call.tid).stream(call.fd()) else {
        return Ok(Action::Pass);
    };
    if let Some(peer) = internet_address(call) {
        world.sockets.peers.insert(socket.inode, peer);
        world.sockets.choose_port(&socket);
    }
    if !blocks(&socket) && !tcp_timeouts::has_timeouts(world, &socket) {
        return Ok(Action::Pass);
    }

    // On a socket that is connecting, a further call returns the result of the first one.
    let result = without_blocking(&socket, || execute(world, call))?;
    tcp_timeouts::watch(world, &socket);
    if !blocks(&socket) {
        return Ok(Action::Done);
    }
    if result == WOULD_BLOCK && !is_tcp(&socket) {
        // The backlog of a Unix socket is full.
        rewind(world, call)?;
        return wait_for(world, call, &socket, PollFlags::OUT);
    }
    if result != error(EINPROGRESS) && result != error(EALREADY) {
        return Ok(Action::Done);
    }

    rewind(world, call)?;
    if has_timed_out(world, call, &socket, PollFlags::OUT) {
        return Err(Abort::Error(EINPROGRESS));
    }
    if world.is_interrupted(call.tid, None) {
        return Ok(Action::Pass);
    }
    Ok(Action::Wait(State::Files(vec![(socket, PollFlags::OUT)])))
}

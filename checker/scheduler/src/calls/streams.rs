//! Reads and writes of pipes and sockets, which may wait.
//!
//! Linux continues a blocking write until all is written, and so does a read with `MSG_WAITALL`. Here,
//! such a call is a series of attempts that cannot wait, each for the rest of the data.

#![expect(non_upper_case_globals, reason = "the names of libc")]

use std::os::fd::AsFd;

use libc::*;
use rustix::event::PollFlags;
use rustix::fs::{FileType, OFlags, fcntl_getfl, fcntl_setfl};
use rustix::io::ioctl_fionread;
use rustix::net::sockopt::{Timeout, socket_timeout};

use super::buffers::{self, Buffer};
use super::socket_options::{self, is_tcp};
use super::{
    Abort, Action, Outcome, WOULD_BLOCK, attempt, execute, files, finish, rewind, tcp_timeouts,
    time_left, unmodelled,
};
use crate::clock::NEVER;
use crate::sys;
use crate::world::{Address, Call, Fd, NULL, Progress, State, Stream, World};

/// The most bytes that Linux moves in one call.
const BYTES_MAX: u64 = 0x7fff_f000;

const MESSAGE_BYTES: u64 = size_of::<mmsghdr>() as u64;

/// The number and the arguments of a call.
type Attempt = (i64, [u64; 6]);

/// A blocking call that moves data.
struct Transfer<'a> {
    stream: &'a Stream,
    /// `IN` or `OUT`.
    direction: PollFlags,
    /// Linux returns when this many bytes or messages are moved, or at the end of the stream.
    wanted: u64,
}

pub(super) fn blocks(stream: &Stream) -> bool {
    fcntl_getfl(stream).is_ok_and(|flags| !flags.contains(OFlags::NONBLOCK))
}

/// Runs `act` while a file does not block, in all processes that have it.
pub(super) fn without_blocking<T>(stream: &Stream, act: impl FnOnce() -> T) -> T {
    let flags = fcntl_getfl(stream).unwrap_or(OFlags::empty());
    // These calls fail only for a descriptor of a path, which the call of the thread refuses, too.
    let _ = fcntl_setfl(stream, flags | OFlags::NONBLOCK);
    let result = act();
    let _ = fcntl_setfl(stream, flags);
    result
}

/// The position of the argument with flags such as `MSG_DONTWAIT`.
fn flags_position(call: &Call) -> Option<usize> {
    match call.number {
        SYS_sendto | SYS_recvfrom | SYS_sendmmsg | SYS_recvmmsg => Some(3),
        SYS_sendmsg | SYS_recvmsg => Some(2),
        _ => None,
    }
}

fn message_flags(call: &Call) -> i32 {
    flags_position(call).map_or(0, |position| call.raw[position] as i32)
}

/// The stream of a call that may wait for it.
fn blocking_stream(world: &World, call: &Call) -> Option<Stream> {
    let stream = world.descriptors(call.tid).stream(call.fd())?;
    (message_flags(call) & MSG_DONTWAIT == 0 && blocks(&stream)).then_some(stream)
}

fn is_readable(world: &World, call: &Call, stream: &Stream) -> bool {
    world.is_known_ready(call.tid) || stream.is_ready(PollFlags::IN)
}

pub(super) fn accept(world: &mut World, call: &mut Call) -> Outcome {
    if let Some(listener) = world.descriptors(call.tid).stream(call.fd())
        && socket_options::has_inherited_options(world, &listener)
        && listener.is_ready(PollFlags::IN)
    {
        let fd = execute(world, call)?;
        if let Some(socket) = world.descriptors(call.tid).stream(fd as Fd) {
            socket_options::inherit(world, &listener, &socket);
        }
        return Ok(Action::Done);
    }
    let Some(stream) = blocking_stream(world, call) else { return Ok(Action::Pass) };
    if is_readable(world, call, &stream) {
        return Ok(Action::Pass);
    }
    let whole = (call.number, call.raw);
    transfer(world, call, Transfer { stream: &stream, direction: PollFlags::IN, wanted: 0 }, |_| {
        whole
    })
}

pub(super) fn receive(world: &mut World, call: &mut Call) -> Outcome {
    if let Some(socket) = tcp_timeouts::timed_out(world, call) {
        return tcp_timeouts::fail(world, call, &socket);
    }
    socket_options::note_missing_stamp(world, call);
    let Some(stream) = blocking_stream(world, call) else { return Ok(Action::Pass) };
    let flags = message_flags(call);
    if flags & (MSG_OOB | MSG_ERRQUEUE) != 0 {
        // Linux never waits for these, although it may return `EAGAIN`.
        return Ok(Action::Pass);
    }

    let least_bytes = least_bytes(&stream, flags);
    if least_bytes == 1 && is_readable(world, call, &stream) {
        return Ok(Action::Pass);
    }
    let Some(buffers) = buffers::of(call) else { return Ok(Action::Pass) };
    let wanted = least_bytes.min(buffers::total_bytes(&buffers));
    if flags & MSG_PEEK != 0 && wanted > 1 && is_tcp(&stream) {
        return peek(world, call, &stream, wanted);
    }

    let whole = (call.number, call.raw);
    let fd = call.fd() as u64;
    let wanted = if flags & MSG_PEEK == 0 { wanted } else { 1 };
    transfer(world, call, Transfer { stream: &stream, direction: PollFlags::IN, wanted }, |done| {
        let Buffer { address, size_bytes } = buffers::next(&buffers, done);
        if done == 0 {
            whole
        } else {
            (SYS_recvfrom, [fd, address, size_bytes, flags as u64, NULL, NULL])
        }
    })
}

/// The number of bytes for which a blocking read waits, if its buffers have room for them.
fn least_bytes(stream: &Stream, flags: i32) -> u64 {
    if stream.file_type != FileType::Socket {
        return 1;
    }
    let option = |name| sys::socket_option(stream.as_fd(), SOL_SOCKET, name);
    let least_bytes =
        if flags & MSG_WAITALL != 0 { BYTES_MAX } else { option(SO_RCVLOWAT).unwrap_or(1) as u64 };
    if least_bytes > 1 && option(SO_TYPE) == Some(SOCK_STREAM) { least_bytes } else { 1 }
}

/// Each attempt of a peek starts at the first byte again, and no event announces further bytes.
fn peek(world: &mut World, call: &mut Call, stream: &Stream, wanted: u64) -> Outcome {
    let result = without_blocking(stream, || attempt(world, call, call.number, call.raw))?;
    if result == WOULD_BLOCK {
        rewind(world, call)?;
        return wait_for(world, call, stream, PollFlags::IN);
    }
    let is_final = result <= 0
        || result as u64 >= wanted
        || stream.is_ready(PollFlags::RDHUP)
        || has_timed_out(world, call, stream, PollFlags::IN)
        || world.is_interrupted(call.tid, None);
    if is_final {
        return finish(call, result);
    }
    rewind(world, call)?;
    Ok(Action::Retry)
}

pub(super) fn recvmmsg(world: &mut World, call: &mut Call) -> Outcome {
    let (fd, messages, count, flags, timeout): (Fd, Address, u32, i32, Address) = call.arguments();
    if timeout != NULL {
        unmodelled(world, call, "recvmmsg with a timeout");
    }
    let Some(stream) = blocking_stream(world, call) else { return Ok(Action::Pass) };
    let count = u64::from(count).min(UIO_MAXIOV as u64);
    let wanted = if flags & MSG_WAITFORONE != 0 || timeout != NULL { 1 } else { count };
    transfer(world, call, Transfer { stream: &stream, direction: PollFlags::IN, wanted }, |done| {
        let rest = messages.wrapping_add(done * MESSAGE_BYTES);
        (SYS_recvmmsg, [fd as u64, rest, count - done, flags as u64, timeout, 0])
    })
}

pub(super) fn send(world: &mut World, call: &mut Call) -> Outcome {
    if let Some(socket) = tcp_timeouts::timed_out(world, call) {
        return tcp_timeouts::fail(world, call, &socket);
    }
    let Some(stream) = world.descriptors(call.tid).stream(call.fd()) else {
        return Ok(Action::Pass);
    };
    let is_addressed = match call.number {
        SYS_sendto => call.raw[4] != NULL,
        SYS_sendmsg => call.read_words(call.raw[1]).is_some_and(|[name]| name != NULL),
        _ => false,
    };
    if is_addressed {
        world.sockets.choose_port(&stream);
    }
    let whole = without_cork(call, &stream);
    if blocking_stream(world, call).is_none() {
        return execute_instead(world, call, whole);
    }

    let Some(buffers) = buffers::of(call) else { return Ok(Action::Pass) };
    let wanted = buffers::total_bytes(&buffers).min(BYTES_MAX);
    // A pipe that is ready has room for this much.
    if stream.file_type == FileType::Fifo
        && wanted <= PIPE_BUF as u64
        && stream.is_ready(PollFlags::OUT)
    {
        return Ok(Action::Pass);
    }
    let fd = call.fd() as u64;
    let flags = flags_position(call).map(|position| whole.1[position]);
    transfer(world, call, Transfer { stream: &stream, direction: PollFlags::OUT, wanted }, |done| {
        let Buffer { address, size_bytes } = buffers::next(&buffers, done);
        match flags {
            _ if done == 0 => whole,
            Some(flags) => (SYS_sendto, [fd, address, size_bytes, flags, NULL, 0]),
            None => (SYS_write, [fd, address, size_bytes, 0, 0, 0]),
        }
    })
}

pub(super) fn sendmmsg(world: &mut World, call: &mut Call) -> Outcome {
    let (fd, messages, count): (Fd, Address, u32) = call.arguments();
    let Some(stream) = world.descriptors(call.tid).stream(fd) else { return Ok(Action::Pass) };
    world.sockets.choose_port(&stream);
    let (number, arguments) = without_cork(call, &stream);
    if blocking_stream(world, call).is_none() {
        return execute_instead(world, call, (number, arguments));
    }
    let wanted = u64::from(count).min(UIO_MAXIOV as u64);
    transfer(world, call, Transfer { stream: &stream, direction: PollFlags::OUT, wanted }, |done| {
        let rest = messages.wrapping_add(done * MESSAGE_BYTES);
        (number, [fd as u64, rest, wanted - done, arguments[3], 0, 0])
    })
}

/// The call without `MSG_MORE`, if its socket would hold the data back until a timer of TCP fires.
fn without_cork(call: &Call, stream: &Stream) -> Attempt {
    let flags = message_flags(call);
    match flags_position(call) {
        Some(position) if flags & MSG_MORE != 0 && is_tcp(stream) => {
            (call.number, call.with(position, (flags & !MSG_MORE) as u64))
        }
        _ => (call.number, call.raw),
    }
}

/// Ends a call by another one that cannot wait.
fn execute_instead(world: &mut World, call: &Call, (number, arguments): Attempt) -> Outcome {
    if (number, arguments) == (call.number, call.raw) {
        return Ok(Action::Pass);
    }
    finish(call, attempt(world, call, number, arguments)?)
}

pub(super) fn sendfile(world: &mut World, call: &mut Call) -> Outcome {
    let (to, _, _, size_bytes): (Fd, Fd, Address, u64) = call.arguments();
    files::note_change(world, call, to);
    let Some(stream) = blocking_stream(world, call) else { return Ok(Action::Pass) };
    // Linux fills a pipe only once.
    let wanted = if stream.file_type == FileType::Fifo { 1 } else { size_bytes.min(BYTES_MAX) };
    let mut arguments = call.raw;
    transfer(world, call, Transfer { stream: &stream, direction: PollFlags::OUT, wanted }, |done| {
        arguments[3] = size_bytes - done;
        (SYS_sendfile, arguments)
    })
}

/// `splice` may move fewer bytes than it was asked to.
pub(super) fn splice(world: &mut World, call: &mut Call) -> Outcome {
    let (from, _, to, _, _, flags): (Fd, Address, Fd, Address, u64, u32) = call.arguments();
    files::note_change(world, call, to);
    let descriptors = world.descriptors(call.tid);
    let ends = [(from, PollFlags::IN), (to, PollFlags::OUT)];
    let ends = Vec::from_iter(
        ends.iter().filter_map(|(fd, events)| Some((descriptors.stream(*fd)?, *events))),
    );
    // A pipe that does not block makes the other pipe not block either.
    let is_pipe = |stream: &Stream| stream.file_type == FileType::Fifo;
    let do_pipes_block = flags & SPLICE_F_NONBLOCK == 0
        && ends.iter().all(|(stream, _)| !is_pipe(stream) || blocks(stream));

    let arguments = call.with(5, u64::from(flags & !SPLICE_F_MORE | SPLICE_F_NONBLOCK));
    let result = match ends.iter().find(|(stream, _)| !is_pipe(stream)) {
        Some((socket, _)) => {
            without_blocking(socket, || attempt(world, call, SYS_splice, arguments))?
        }
        None => attempt(world, call, SYS_splice, arguments)?,
    };
    if result != WOULD_BLOCK {
        return finish(call, result);
    }
    let awaited = ends.iter().find(|(stream, events)| !stream.is_ready(*events)).or(ends.last());
    match awaited {
        Some((stream, events)) if if is_pipe(stream) { do_pipes_block } else { blocks(stream) } => {
            rewind(world, call)?;
            wait_for(world, call, stream, *events)
        }
        _ => finish(call, result),
    }
}

/// Continues a call until it is done or must wait. `rest`: returns the attempt for all that is left after
/// a number of bytes or messages.
fn transfer(
    world: &mut World,
    call: &mut Call,
    Transfer { stream, direction, wanted }: Transfer<'_>,
    mut rest: impl FnMut(u64) -> Attempt,
) -> Outcome {
    loop {
        let done = call.transferred();
        if done > 0 && has_error_next(stream, direction) {
            // Linux leaves the error for the next call.
            return Ok(Action::Reply(done as i64));
        }
        let (number, arguments) = rest(done);
        let result = without_blocking(stream, || attempt(world, call, number, arguments))?;
        if result == WOULD_BLOCK {
            rewind(world, call)?;
            return wait_for(world, call, stream, direction);
        }
        if result <= 0 {
            return finish(call, if done > 0 { done as i64 } else { result });
        }

        let done = done + result as u64;
        if done >= wanted {
            return finish(call, done as i64);
        }
        call.progress = Progress::Transferred(done);
        rewind(world, call)?;
    }
}

/// Whether the next attempt on a socket would fail.
fn has_error_next(stream: &Stream, direction: PollFlags) -> bool {
    if stream.file_type != FileType::Socket {
        return false;
    }
    let events = stream.events(PollFlags::empty());
    if direction == PollFlags::OUT {
        events.intersects(PollFlags::ERR | PollFlags::HUP)
    } else {
        events.contains(PollFlags::ERR) && ioctl_fionread(stream) == Ok(0)
    }
}

/// Whether the timeout of a socket has passed.
pub(super) fn has_timed_out(
    world: &World,
    call: &mut Call,
    stream: &Stream,
    direction: PollFlags,
) -> bool {
    let which = if direction == PollFlags::IN { Timeout::Recv } else { Timeout::Send };
    let timeout = || socket_timeout(stream, which).ok().flatten();
    time_left(world, call, |_| Ok(timeout().map_or(NEVER, |time| time.as_nanos() as u64))) == Ok(0)
}

/// Lets a call wait after `EAGAIN`, at most for the timeout of its socket.
pub(super) fn wait_for(
    world: &mut World,
    call: &mut Call,
    stream: &Stream,
    direction: PollFlags,
) -> Outcome {
    let is_over = has_timed_out(world, call, stream, direction);
    let is_interrupted = world.is_interrupted(call.tid, None);
    if call.transferred() > 0 && (is_over || is_interrupted) {
        return Ok(Action::Reply(call.transferred() as i64));
    }
    if is_over {
        return Err(Abort::Error(EAGAIN));
    }
    if is_interrupted {
        return Ok(Action::Pass);
    }
    if stream.is_ready(direction) {
        // The cause is elsewhere, such as a full queue at the receiver.
        return Ok(Action::Retry);
    }
    Ok(Action::Wait(State::Files(vec![(stream.clone(), direction)])))
}

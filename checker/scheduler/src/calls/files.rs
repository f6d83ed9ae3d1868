//! Reads and writes: of files, which never wait, and of pipes and sockets, which may.

#![expect(non_upper_case_globals, reason = "the names of libc")]

use std::fs::File;
use std::os::fd::{AsFd, OwnedFd};

use libc::*;
use rustix::event::{PollFd, PollFlags, Timespec};
use rustix::fs::{OFlags, SeekFrom, fcntl_getfl, fcntl_setfl, seek};
use rustix::io::Errno;
use rustix::net::sockopt::{Timeout, socket_timeout};

use super::{Action, Call, fail, finish};
use crate::clock::{MILLISECOND, NEVER};
use crate::world::{Descriptor, State, Stream, World};
use crate::{procfs, sys};

/// A pipe or a socket that is ready takes this many bytes without waiting.
const SURE_BYTES: usize = 4096;
/// The most bytes that the scheduler moves at once.
const PIECE_BYTES: usize = 1 << 20;

/// Whether the first argument of a call is a file descriptor.
pub(super) fn has_file(number: i64) -> bool {
    matches!(
        number,
        SYS_read | SYS_readv | SYS_recvfrom | SYS_recvmsg | SYS_accept | SYS_accept4 | SYS_connect
    ) || matches!(number, SYS_epoll_wait | SYS_epoll_pwait | SYS_fsync | SYS_fdatasync)
}

/// The addresses and sizes of the buffers of a call that reads or writes.
fn buffers(call: &Call) -> Option<Vec<[u64; 2]>> {
    let [_, address, count, ..] = call.arguments;
    let (address, count) = match call.number {
        SYS_write | SYS_pwrite64 | SYS_sendto | SYS_read | SYS_pread64 => {
            return Some(vec![[address, count]]);
        }
        SYS_writev | SYS_pwritev | SYS_readv => (address, count),
        SYS_sendmsg => call.words::<2>(address + 16).into(),
        _ => return None,
    };
    let bytes = call.bytes(address, 16 * count.min(1024) as usize);
    let pairs = bytes.as_chunks::<8>().0.as_chunks::<2>().0;
    Some(pairs.iter().map(|pair| pair.map(u64::from_le_bytes)).collect())
}

/// The bytes that a call writes, from position `skipped` on. `None` if it is another call.
pub(super) fn written(call: &Call, skipped: usize, size_max: usize) -> Option<Vec<u8>> {
    let (mut bytes, mut skipped) = (Vec::new(), skipped as u64);
    let writes = !matches!(call.number, SYS_read | SYS_pread64 | SYS_readv);
    for [address, size] in writes.then(|| buffers(call))?? {
        let start = skipped.min(size);
        skipped -= start;
        let count = ((size - start) as usize).min(size_max - bytes.len());
        if count > 0 {
            bytes.extend(call.bytes(address.wrapping_add(start), count));
        }
    }
    Some(bytes)
}

/// Ends a read with the first of these bytes. Returns how many fit.
fn deliver(call: &Call, bytes: &[u8]) -> usize {
    let mut rest = bytes;
    for [address, size] in buffers(call).unwrap_or_default() {
        let part;
        (part, rest) = rest.split_at(rest.len().min(size as usize));
        sys::write(call.tid, address, part);
    }
    bytes.len() - rest.len()
}

pub(super) fn is_ready(file: impl AsFd, events: PollFlags) -> bool {
    loop {
        if let Ok(count) =
            rustix::event::poll(&mut [PollFd::new(&file, events)], Some(&Timespec::default()))
        {
            return count > 0;
        }
    }
}

/// Runs `act` while a file does not block, in all processes that have it.
pub(super) fn without_blocking<T>(file: &OwnedFd, act: impl FnOnce() -> T) -> T {
    let flags = fcntl_getfl(file).unwrap_or(OFlags::empty());
    let _ = fcntl_setfl(file, flags | OFlags::NONBLOCK);
    let result = act();
    let _ = fcntl_setfl(file, flags);
    result
}

pub(super) fn blocks(file: &Stream) -> bool {
    fcntl_getfl(file).is_ok_and(|flags| !flags.contains(OFlags::NONBLOCK))
}

impl World {
    fn descriptor(&self, call: &Call, fd: u64) -> Option<Descriptor> {
        self.process_of(call.tid).descriptors.get(fd as u32)
    }

    /// A new copy of any file.
    pub(super) fn copy(&self, call: &Call, fd: u64) -> Option<OwnedFd> {
        self.process_of(call.tid).descriptors.copy(fd as u32).ok()
    }

    /// `None` for a file that never waits.
    pub(super) fn stream(&self, call: &Call, fd: u64) -> Option<Stream> {
        match self.descriptor(call, fd)? {
            Descriptor::Stream(stream) => Some(stream),
            _ => None,
        }
    }

    /// Serves the calls that only concern the files of the caller: it closes some, reads one that never waits,
    /// or reserves space. `None` for all other calls.
    pub(super) fn use_own_file(&mut self, call: &Call) -> Option<Action> {
        if self.forget_closed(call) {
            return Some(Action::Pass);
        }
        matches!(call.number, SYS_read | SYS_pread64 | SYS_readv | SYS_fallocate).then_some(())?;
        let action = match self.descriptor(call, call.arguments[0]) {
            Some(Descriptor::Memory) if call.number == SYS_fallocate => self.extend(call),
            _ if call.number == SYS_fallocate => None,
            Some(Descriptor::Stream(_)) => return None,
            Some(Descriptor::Random) => {
                let sizes = buffers(call)?.into_iter().map(|[_, size]| size);
                let size: u64 = sizes.map(|size| size.min(PIECE_BYTES as u64)).sum();
                let mut bytes = vec![0; size as usize];
                self.entropy.fill(&mut bytes);
                Some(Action::Reply(deliver(call, &bytes) as i64))
            }
            Some(Descriptor::Kernel(path)) => self.read_replacement(call, &path),
            _ => None,
        };
        Some(action.unwrap_or(Action::Pass))
    }

    /// Returns whether the call may close descriptors.
    pub(super) fn forget_closed(&self, call: &Call) -> bool {
        let [first, second, ..] = call.arguments.map(|argument| argument as u32);
        let closed = match call.number {
            SYS_close => first..=first,
            SYS_close_range => first..=second,
            SYS_dup2 | SYS_dup3 => second..=second,
            _ => return false,
        };
        self.process_of(call.tid).descriptors.forget(closed);
        true
    }

    /// Lets a file in memory grow by a hole. Programs reserve far more space than they use.
    fn extend(&self, call: &Call) -> Option<Action> {
        let [fd, _, start, size, ..] = call.arguments;
        let (file, end) = (File::from(self.copy(call, fd)?), start.checked_add(size)?);
        (size > 0 && file.metadata().ok()?.len() <= end).then_some(())?;
        file.set_len(end).ok().map(|()| Action::Reply(0))
    }

    fn read_replacement(&mut self, call: &Call, path: &str) -> Option<Action> {
        let link = format!("/proc/{}/fd/{}", call.tid, call.arguments[0] as i32);
        let real = || File::open(&link).and_then(std::io::read_to_string).unwrap_or_default();
        let uptime = self.clock_of(call.tid).monotonic(self.now);
        let text = procfs::replacement(path, uptime, self.date_s, &mut self.entropy, real)?;
        let file = self.copy(call, call.arguments[0])?;
        let is_positioned = call.number == SYS_pread64;
        let start = if is_positioned {
            call.arguments[3]
        } else {
            seek(&file, SeekFrom::Current(0)).ok()?
        };
        let count = deliver(call, text.as_bytes().get(start as usize..).unwrap_or_default());
        if !is_positioned {
            seek(&file, SeekFrom::Start(start + count as u64)).ok()?;
        }
        Some(Action::Reply(count as i64))
    }

    pub(super) fn receive(&mut self, call: &mut Call) -> Action {
        let [fd, _, size, flags, ..] = call.arguments;
        let Some(file) = self.stream(call, fd).filter(blocks) else { return Action::Pass };
        if self.process_of(call.tid).has_signalfd
            && !is_ready(&file, PollFlags::IN)
            && self.has_blocked_signal(call.tid)
        {
            // Only its own process can see that a signalfd is ready.
            let result =
                without_blocking(&file, || self.attempt(call, call.number, call.arguments));
            if result != Some(-i64::from(EAGAIN)) {
                return finish(call, result);
            }
            let action = self.await_stream(call, file, PollFlags::IN);
            return self.retry(call, action);
        }
        if !self.is_known_ready(call.tid) && !is_ready(&file, PollFlags::IN) {
            return self.await_stream(call, file, PollFlags::IN);
        }
        let wants_all = call.number == SYS_recvfrom && flags as i32 & MSG_WAITALL != 0;
        let lacks_some = || rustix::io::ioctl_fionread(&file).is_ok_and(|count| count < size);
        if wants_all
            && lacks_some()
            && !is_ready(&file, PollFlags::RDHUP)
            && !self.is_interrupted(call.tid, None)
        {
            return Action::Stall(self.now + MILLISECOND);
        }
        Action::Pass
    }

    /// Lets a call wait for a file that is not ready, at most for the timeout of its socket.
    pub(super) fn await_stream(
        &mut self,
        call: &mut Call,
        file: Stream,
        events: PollFlags,
    ) -> Action {
        let which = if events == PollFlags::IN { Timeout::Recv } else { Timeout::Send };
        let timeout = |_: &Call| {
            socket_timeout(&file, which).ok().flatten().map_or(NEVER, |it| it.as_nanos() as u64)
        };
        let (is_over, is_interrupted) =
            (self.has_timed_out(call, timeout), self.is_interrupted(call.tid, None));
        match call.number {
            SYS_connect if is_over => fail(EINPROGRESS),
            SYS_connect if is_interrupted => fail(EINTR),
            _ if (is_over || is_interrupted) && call.progress > 0 => {
                Action::Reply(call.progress as i64)
            }
            _ if is_over => fail(EAGAIN),
            _ if is_interrupted => Action::Pass,
            _ => Action::Wait(State::Files(vec![(file, events)])),
        }
    }

    /// A large write could wait half way. So the scheduler writes it, in pieces.
    pub(super) fn send(&mut self, call: &mut Call) -> Action {
        let [fd, message, _, _, to, _] = call.arguments;
        let Some(file) = self.stream(call, fd) else { return Action::Pass };
        let is_addressed = match call.number {
            SYS_sendto => to != 0,
            // With an address, or with ancillary data.
            SYS_sendmsg => !matches!(call.words(message), [0, _, _, _, _, 0]),
            number => number == SYS_sendmmsg,
        };
        if is_addressed {
            self.choose_port(&file);
        }
        if !blocks(&file) {
            return Action::Pass;
        }
        let size: u64 =
            buffers(call).iter().flatten().fold(0, |sum, [_, size]| sum.saturating_add(*size));
        while is_ready(&file, PollFlags::OUT) {
            if is_addressed || size as usize <= SURE_BYTES {
                return Action::Pass;
            }
            let bytes = written(call, call.progress, PIECE_BYTES).unwrap_or_default();
            match without_blocking(&file, || rustix::io::write(&file, &bytes)) {
                Ok(count) if (call.progress + count) as u64 == size => {
                    return Action::Reply(size as i64);
                }
                Ok(count) => call.progress += count,
                Err(Errno::AGAIN | Errno::INTR) => return Action::Stall(self.now + MILLISECOND),
                Err(_) if call.progress > 0 => return Action::Reply(call.progress as i64),
                // The kernel reports it again, with its signal.
                Err(Errno::PIPE) => return Action::Pass,
                Err(error) => return fail(error.raw_os_error()),
            }
        }
        self.await_stream(call, file, PollFlags::OUT)
    }

    /// `sendfile` and `splice` may move fewer bytes than they were asked to.
    pub(super) fn splice(&mut self, call: &mut Call) -> Action {
        let [first, second, third, ..] = call.arguments;
        let (from, to) = if call.number == SYS_splice { (first, third) } else { (second, first) };
        if let Some(from) =
            self.stream(call, from).filter(|it| blocks(it) && !is_ready(it, PollFlags::IN))
        {
            return self.await_stream(call, from, PollFlags::IN);
        }
        let Some(to) = self.stream(call, to).filter(blocks) else { return Action::Pass };
        if !is_ready(&to, PollFlags::OUT) {
            return self.await_stream(call, to, PollFlags::OUT);
        }
        let result = without_blocking(&to, || self.attempt(call, call.number, call.arguments));
        finish(call, result)
    }

    /// A sync takes virtual time, and has its effect at the end of that.
    pub(super) fn sync(&mut self, call: &mut Call) -> Action {
        match std::mem::replace(&mut call.progress, 1) {
            0 => Action::Stall(self.now + self.stalls.sync()),
            // It would wait for all disks of the machine.
            _ if call.number == SYS_sync => Action::Reply(0),
            _ => Action::Pass,
        }
    }
}

//! Reads and writes: of files, which never wait, and of pipes and sockets, which may.

#![expect(non_upper_case_globals, reason = "the names of libc")]

use std::fs::{self, File};
use std::os::fd::{AsFd, OwnedFd};

use libc::*;
use rustix::event::{PollFd, PollFlags, Timespec};
use rustix::fs::{
    AtFlags, CWD, FileType, OFlags, SeekFrom, Statx, StatxFlags, fcntl_getfl, fcntl_setfl, seek,
};
use rustix::io::Errno;
use rustix::net::sockopt::{Timeout, socket_timeout};

use super::{Action, Call, fail, finish};
use crate::clock::{MILLISECOND, NEVER};
use crate::world::{State, World};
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

pub(super) fn blocks(file: &OwnedFd) -> bool {
    fcntl_getfl(file).is_ok_and(|flags| !flags.contains(OFlags::NONBLOCK))
}

fn link(call: &Call, fd: u64) -> String {
    format!("/proc/{}/fd/{}", call.tid, fd as i32)
}

/// Looks at a file without a request to its file system, whose server may be stopped.
fn look(call: &Call, fd: u64) -> Option<Statx> {
    rustix::fs::statx(CWD, link(call, fd), AtFlags::STATX_DONT_SYNC, StatxFlags::TYPE).ok()
}

fn kind(file: &Statx) -> FileType {
    FileType::from_raw_mode(file.stx_mode.into())
}

/// Whether a file is one that never waits. Even to close a copy of it could be a request to its file system.
fn is_on_disk(file: &Statx) -> bool {
    // Kernels differ in the type that they give an eventfd or an epoll. Those have no name, and no permissions.
    matches!(kind(file), FileType::RegularFile | FileType::Directory) && !is_anonymous(file)
}

fn is_anonymous(file: &Statx) -> bool {
    static DEVICE: std::sync::OnceLock<Option<(u32, u32)>> = std::sync::OnceLock::new();
    let device = DEVICE.get_or_init(|| {
        let sample = rustix::event::eventfd(0, rustix::event::EventfdFlags::CLOEXEC).ok()?;
        let sample = rustix::fs::statx(sample, "", AtFlags::EMPTY_PATH, StatxFlags::TYPE).ok()?;
        Some((sample.stx_dev_major, sample.stx_dev_minor))
    });
    *device == Some((file.stx_dev_major, file.stx_dev_minor))
}

impl World {
    pub(super) fn copy(&self, call: &Call, fd: u64) -> Option<OwnedFd> {
        self.process_of(call.tid).copy(fd as i32).ok()
    }

    /// A copy of a file on which a call could wait; `None` for a file on a disk.
    pub(super) fn stream(&self, call: &Call, fd: u64) -> Option<OwnedFd> {
        let is_of_socket =
            !matches!(call.number, SYS_write | SYS_writev | SYS_sendfile | SYS_splice)
                && !matches!(call.number, SYS_poll | SYS_ppoll | SYS_select | SYS_pselect6);
        (is_of_socket || look(call, fd).is_some_and(|file| !is_on_disk(&file)))
            .then(|| self.copy(call, fd))?
    }

    /// Serves a read of a regular file or of random bytes. `None` for all other calls.
    pub(super) fn read_file(&mut self, call: &Call) -> Option<Action> {
        matches!(call.number, SYS_read | SYS_pread64 | SYS_readv).then_some(())?;
        let Some(file) = look(call, call.arguments[0]) else { return Some(Action::Pass) };
        if kind(&file) == FileType::CharacterDevice && file.stx_rdev_major == 1 {
            if !matches!(file.stx_rdev_minor, 8 | 9) {
                return Some(Action::Pass);
            }
            let size: u64 =
                buffers(call)?.iter().map(|[_, size]| (*size).min(PIECE_BYTES as u64)).sum();
            let mut bytes = vec![0; size as usize];
            self.entropy.fill(&mut bytes);
            return Some(Action::Reply(deliver(call, &bytes) as i64));
        }
        // The files of `/proc` and `/sys` take no space.
        let replaced = || (file.stx_blocks == 0).then(|| self.read_replacement(call))?;
        is_on_disk(&file).then(replaced).map(|action| action.unwrap_or(Action::Pass))
    }

    fn read_replacement(&mut self, call: &Call) -> Option<Action> {
        let link = link(call, call.arguments[0]);
        let path = fs::read_link(&link).ok()?;
        let path =
            path.to_str().filter(|path| path.starts_with("/proc/") || path.starts_with("/sys/"))?;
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
        if !is_ready(&file, PollFlags::IN) {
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
        file: OwnedFd,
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

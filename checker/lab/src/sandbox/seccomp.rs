//! System calls of nodes that the checker answers in place of Linux.
//!
//! Source: seccomp_unotify(2). A filter selects the calls. A thread that makes one waits until the
//! checker replies, or lets Linux execute it.

use std::io;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::time::Duration;

use libc::{c_long, seccomp_data, seccomp_notif, seccomp_notif_resp, sock_filter, sock_fprog};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;

/// The `AUDIT_ARCH` of this program. Programs for other instruction sets number their calls
/// differently, and are not filtered.
const ARCHITECTURE: Option<u32> = match std::env::consts::ARCH.as_bytes() {
    b"x86_64" => Some(0xc000_003e),
    b"aarch64" if cfg!(target_endian = "little") => Some(0xc000_00b7),
    b"riscv64" => Some(0xc000_00f3),
    _ => None,
};

/// Selects the calls with this number whose arguments match.
pub(super) struct Rule {
    pub number: c_long,
    /// The index of an argument, a mask, and the value of its lower 32 bits under the mask.
    pub arguments: &'static [(u32, u32, u32)],
    /// The index of an argument that must not be a null pointer.
    pub pointer: Option<u32>,
}

/// A system call that waits for its reply.
#[derive(Clone, Copy)]
pub(super) struct Call {
    id: u64,
    /// The id of the thread, as the checker sees it.
    pub thread: u32,
    pub number: c_long,
    pub arguments: [u64; 6],
}

pub(super) enum Reply {
    /// Linux executes the call.
    Execute,
    /// The call is not executed, and returns zero or this error.
    Return(Result<(), Errno>),
}

pub(super) enum Event {
    Call(Call),
    /// There was no call in time, or its thread was interrupted.
    Nothing,
    /// All threads with the filter have ended.
    End,
}

/// Receives the calls that a filter selects.
pub(super) struct Listener(OwnedFd);

impl Listener {
    /// Installs a filter for the current thread and all processes that it starts, permanently. Call it
    /// after [`enter`](super::enter), which grants the right to do so.
    pub(super) fn install(rules: &[&Rule]) -> io::Result<Listener> {
        let mut program = compile(rules).ok_or(io::ErrorKind::Unsupported)?;
        // Without the second flag, some kernels slow the thread down to protect it from speculation.
        let flags = libc::SECCOMP_FILTER_FLAG_NEW_LISTENER | libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
        // A signal must not interrupt a sync. Linux knows this flag from 5.19 on.
        set_filter(&mut program, flags | libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV)
            .or_else(|_| set_filter(&mut program, flags))
            .map(Listener)
    }

    /// Waits for the next call, without a limit if `timeout` is `None`.
    #[expect(unsafe_code, reason = "rustix lacks seccomp, and libseccomp is a C library")]
    pub(super) fn receive(&self, timeout: Option<Duration>) -> Event {
        let timeout = timeout.and_then(|timeout| Timespec::try_from(timeout).ok());
        let mut ready = [PollFd::new(&self.0, PollFlags::IN)];
        // After an error, such as an interruption, nothing is ready.
        let _ = poll(&mut ready, timeout.as_ref());
        match ready[0].revents() {
            events if events.contains(PollFlags::IN) => {}
            events if events.contains(PollFlags::HUP) => return Event::End,
            _ => return Event::Nothing,
        }
        let data = seccomp_data { nr: 0, arch: 0, instruction_pointer: 0, args: [0; 6] };
        let mut call = seccomp_notif { id: 0, pid: 0, flags: 0, data };
        let (listener, request) = (self.0.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_RECV);
        // SAFETY: this request writes one `seccomp_notif`, and `call` lives longer than the call.
        if unsafe { libc::ioctl(listener, request, &raw mut call) } != 0 {
            return Event::Nothing;
        }
        let (number, arguments) = (call.data.nr.into(), call.data.args);
        Event::Call(Call { id: call.id, thread: call.pid, number, arguments })
    }

    /// Ends the wait of a call. Has no effect if its thread was killed.
    #[expect(unsafe_code, reason = "rustix lacks seccomp, and libseccomp is a C library")]
    pub(super) fn reply(&self, call: &Call, reply: Reply) {
        let (error, flags) = match reply {
            Reply::Execute => (0, libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32),
            Reply::Return(result) => (result.err().map_or(0, |error| -error.raw_os_error()), 0),
        };
        let mut reply = seccomp_notif_resp { id: call.id, val: 0, error, flags };
        // SAFETY: this request reads one `seccomp_notif_resp`, and `reply` lives longer than the call.
        unsafe { libc::ioctl(self.0.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_SEND, &raw mut reply) };
    }
}

/// Installs a filter. `flags` must request a listener, which is returned.
#[expect(unsafe_code, reason = "rustix lacks seccomp, and libseccomp is a C library")]
fn set_filter(program: &mut [sock_filter], flags: libc::c_ulong) -> io::Result<OwnedFd> {
    assert!(flags & libc::SECCOMP_FILTER_FLAG_NEW_LISTENER != 0);
    let program = sock_fprog { len: program.len() as u16, filter: program.as_mut_ptr() };
    let operation = libc::c_ulong::from(libc::SECCOMP_SET_MODE_FILTER);
    // SAFETY: the kernel only reads `program` and its instructions, which live longer than the call.
    match unsafe { libc::syscall(libc::SYS_seccomp, operation, flags, &raw const program) } {
        ..0 => Err(io::Error::last_os_error()),
        // SAFETY: with the asserted flag, the result is a new descriptor that has no other owner.
        listener => Ok(unsafe { OwnedFd::from_raw_fd(listener as RawFd) }),
    }
}

/// Returns a BPF program that reads a `struct seccomp_data`. `None` on an unknown architecture.
fn compile(rules: &[&Rule]) -> Option<Vec<sock_filter>> {
    const NUMBER_AT: u32 = 0;
    const ARCHITECTURE_AT: u32 = 4;
    let argument_at = |index: u32| 16 + 8 * index;
    let instruction = |code: u32, k, jt, jf| sock_filter { code: code as u16, jt, jf, k };
    let load = |at| instruction(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, at, 0, 0);
    let and = |mask| instruction(libc::BPF_ALU | libc::BPF_AND, mask, 0, 0);
    let finish = |action| instruction(libc::BPF_RET, action, 0, 0);
    // Skips the first number of instructions if the loaded word is `value`, and else the second.
    let skip = |value, equal, other: usize| {
        instruction(libc::BPF_JMP | libc::BPF_JEQ, value, equal, other as u8)
    };
    let allow = finish(libc::SECCOMP_RET_ALLOW);
    let mut program = vec![load(ARCHITECTURE_AT), skip(ARCHITECTURE?, 1, 0), allow];
    for rule in rules {
        // The tests are built from the end, because a test that fails skips the rest of its rule.
        let mut rest = vec![finish(libc::SECCOMP_RET_USER_NOTIF)];
        if let Some(at) = rule.pointer.map(argument_at) {
            rest.splice(..0, [load(at), skip(0, 0, 2), load(at + 4), skip(0, 1, 0)]);
        }
        for &(index, mask, value) in rule.arguments {
            rest.splice(..0, [load(argument_at(index)), and(mask), skip(value, 0, rest.len())]);
        }
        program.extend([load(NUMBER_AT), skip(rule.number as u32, 0, rest.len())]);
        program.extend(rest);
    }
    program.push(allow);
    Some(program)
}

//! A network namespace for a page, with only a loopback device.

use std::ffi::CStr;
use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::LazyLock;

use rustix::fs::{Mode, OFlags, open};
use rustix::net::{AddressFamily, RecvFlags, SendFlags, SocketType, recv, send, socket};
use rustix::process::{getegid, geteuid};
use rustix::thread::{UnshareFlags, unshare_unsafe};

/// Whether this machine permits [`isolate`].
pub(crate) fn is_available() -> bool {
    static IS_AVAILABLE: LazyLock<bool> =
        LazyLock::new(|| isolate(&mut Command::new("true")).status().is_ok());
    *IS_AVAILABLE
}

/// Makes `command` start in a network of its own, as the same user.
#[expect(unsafe_code, reason = "only a process with one thread can enter a user namespace")]
pub(crate) fn isolate(command: &mut Command) -> &mut Command {
    let same = |id: u32| format!("{id} {id} 1");
    let (users, groups) = (same(geteuid().as_raw()), same(getegid().as_raw()));
    let request = loopback_up();
    let enter = move || {
        // SAFETY: only the flag FILES could invalidate file descriptors.
        unsafe { unshare_unsafe(UnshareFlags::NEWUSER | UnshareFlags::NEWNET) }?;
        write(c"/proc/self/setgroups", "deny")?;
        write(c"/proc/self/uid_map", &users)?;
        write(c"/proc/self/gid_map", &groups)?;
        let kernel = socket(AddressFamily::NETLINK, SocketType::RAW, None)?;
        send(&kernel, &request, SendFlags::empty())?;
        // A header of 16 bytes, then zero or a negative error code.
        let mut reply = [0; 20];
        recv(&kernel, &mut reply[..], RecvFlags::empty())?;
        match i32::from_ne_bytes([reply[16], reply[17], reply[18], reply[19]]) {
            0 => Ok(()),
            error => Err(io::Error::from_raw_os_error(-error)),
        }
    };
    // SAFETY: between fork and exec, `enter` only makes system calls. It neither allocates nor
    // locks.
    unsafe { command.pre_exec(enter) }
}

fn write(file: &CStr, text: &str) -> io::Result<usize> {
    Ok(rustix::io::write(open(file, OFlags::WRONLY, Mode::empty())?, text.as_bytes())?)
}

/// The message of rtnetlink that `ip link set lo up` sends.
fn loopback_up() -> Vec<u8> {
    const NEW_LINK: u16 = 16;
    /// `NLM_F_REQUEST | NLM_F_ACK`.
    const ACKNOWLEDGED: u16 = 5;
    const LOOPBACK: u32 = 1;
    const UP: u32 = 1;
    let mut message = 32u32.to_ne_bytes().to_vec();
    message.extend([NEW_LINK, ACKNOWLEDGED].map(u16::to_ne_bytes).concat());
    // Sequence number and port. Then `struct ifinfomsg`: family, index, flags, and which to change.
    message.extend([0, 0, 0, LOOPBACK, UP, UP].map(u32::to_ne_bytes).concat());
    message
}

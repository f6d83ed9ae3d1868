//! What the file descriptors of a process stand for. To find that out takes longer than most calls, so it is
//! remembered until the process closes the descriptor.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::os::fd::OwnedFd;
use std::rc::Rc;
use std::sync::OnceLock;

use rustix::event::{EventfdFlags, eventfd};
use rustix::fs::{AtFlags, CWD, FileType, StatxFlags, statx};
use rustix::process::{Pid, PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};

use crate::isolation::{self, Device, device};
use crate::sys::Tid;

/// A copy of a file on which a call could wait: a socket, a pipe, an epoll.
pub type Stream = Rc<OwnedFd>;

#[derive(Clone)]
pub enum Descriptor {
    Stream(Stream),
    /// A file or a directory in [`isolation::DIR`], which is in memory.
    Memory,
    /// Any other file that never waits. Even to close a copy of it could be a request to its file system.
    Disk,
    /// A file of `/proc` or `/sys`, with its path.
    Kernel(Rc<str>),
    /// `/dev/random` or `/dev/urandom`.
    Random,
}

pub struct Descriptors {
    pid: Tid,
    pidfd: OwnedFd,
    /// Ordered, because others can see the order in which streams close.
    known: RefCell<BTreeMap<u32, Descriptor>>,
}

impl Descriptors {
    pub fn of(pid: Tid) -> rustix::io::Result<Descriptors> {
        let id = Pid::from_raw(pid).ok_or(rustix::io::Errno::SRCH)?;
        let pidfd = pidfd_open(id, PidfdFlags::empty())?;
        Ok(Descriptors { pid, pidfd, known: RefCell::default() })
    }

    /// A new copy of a descriptor.
    pub fn copy(&self, fd: u32) -> rustix::io::Result<OwnedFd> {
        pidfd_getfd(&self.pidfd, fd as i32, PidfdGetfdFlags::empty())
    }

    /// `None` if the descriptor is not open.
    pub fn get(&self, fd: u32) -> Option<Descriptor> {
        let mut known = self.known.borrow_mut();
        if let Some(descriptor) = known.get(&fd) {
            return Some(descriptor.clone());
        }
        let descriptor = self.look(fd)?;
        Some(known.entry(fd).or_insert(descriptor).clone())
    }

    /// Call it before these descriptors close, because a copy would keep its stream open.
    pub fn forget(&self, fds: RangeInclusive<u32>) {
        self.known.borrow_mut().retain(|fd, _| !fds.contains(fd));
    }

    /// Looks at a file without a request to its file system, whose server may be stopped.
    fn look(&self, fd: u32) -> Option<Descriptor> {
        let link = format!("/proc/{}/fd/{fd}", self.pid);
        let file = statx(CWD, &link, AtFlags::STATX_DONT_SYNC, StatxFlags::TYPE).ok()?;
        let anonymous = anonymous_device();
        // The files of `/proc` and `/sys` take no space.
        let of_kernel = || {
            let path = (file.stx_blocks == 0).then(|| std::fs::read_link(&link))?.ok()?;
            let is_so = path.starts_with("/proc") || path.starts_with("/sys");
            Some(Descriptor::Kernel(path.to_str().filter(|_| is_so)?.into()))
        };
        Some(match FileType::from_raw_mode(file.stx_mode.into()) {
            FileType::CharacterDevice if file.stx_rdev_major == 1 => match file.stx_rdev_minor {
                8 | 9 => Descriptor::Random,
                _ => Descriptor::Disk,
            },
            FileType::RegularFile | FileType::Directory
                if isolation::is_in_memory(device(file)) =>
            {
                Descriptor::Memory
            }
            // Kernels differ in the type that they give an eventfd or an epoll.
            FileType::RegularFile | FileType::Directory if Some(device(file)) != anonymous => {
                of_kernel().unwrap_or(Descriptor::Disk)
            }
            _ => Descriptor::Stream(self.copy(fd).ok()?.into()),
        })
    }
}

/// The device of files without a name.
fn anonymous_device() -> Option<Device> {
    static DEVICE: OnceLock<Option<Device>> = OnceLock::new();
    *DEVICE.get_or_init(|| {
        let sample = eventfd(0, EventfdFlags::CLOEXEC).ok()?;
        statx(sample, "", AtFlags::EMPTY_PATH, StatxFlags::TYPE).ok().map(device)
    })
}

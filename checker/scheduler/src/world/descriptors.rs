//! What the file descriptors of a process stand for. To find that out takes longer than most calls, so it is
//! remembered until the process closes the descriptor.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;
use std::fs;
use std::ops::RangeInclusive;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::OnceLock;

use rustix::event::{EventfdFlags, PollFd, PollFlags, Timespec, eventfd, poll};
use rustix::fs::{AtFlags, CWD, FileType, Statx, StatxFlags, statx};
use rustix::process::{Pid, PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};

use super::{Fd, Inode};
use crate::isolation::{self, Device, device};
use crate::sys::Tid;

/// The major number of `/dev/null`, `/dev/zero` and `/dev/urandom`.
const MEMORY_DEVICES: u32 = 1;

/// A copy of a file on which a call could wait: a socket, a pipe, an epoll.
pub(crate) type Stream = Rc<OpenStream>;

pub(crate) struct OpenStream {
    copy: OwnedFd,
    pub inode: Inode,
    pub file_type: FileType,
    eventfd_id: OnceCell<Option<u64>>,
    is_epoll: OnceCell<bool>,
}

#[derive(Clone)]
pub(crate) enum Descriptor {
    Stream(Stream),
    /// A file or a directory of the run, which is in memory.
    Memory(Inode),
    /// Any other file or directory. Even to close a copy of it could be a request to its file system.
    Disk(Inode),
    /// A file of `/proc` or `/sys`, with its path.
    Kernel(Rc<str>),
    /// `/dev/random` or `/dev/urandom`.
    Random,
    /// A device that never waits, such as `/dev/null`.
    Device,
}

pub(crate) struct Descriptors {
    pid: Tid,
    pidfd: OwnedFd,
    /// Ordered, because others can see the order in which streams close.
    known: RefCell<BTreeMap<Fd, Descriptor>>,
}

impl AsFd for OpenStream {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.copy.as_fd()
    }
}

impl OpenStream {
    /// Those of `events` that the kernel reports now, with errors and the end of the stream.
    pub(crate) fn events(&self, events: PollFlags) -> PollFlags {
        let mut files = [PollFd::new(self, events)];
        while poll(&mut files, Some(&Timespec::default())).is_err() {}
        files[0].revents()
    }

    pub(crate) fn is_ready(&self, events: PollFlags) -> bool {
        !self.events(events).is_empty()
    }
}

impl Descriptor {
    /// `None` unless it is a file with contents and times of its own.
    pub(crate) fn stored_inode(&self) -> Option<Inode> {
        match self {
            Descriptor::Memory(inode) | Descriptor::Disk(inode) => Some(*inode),
            _ => None,
        }
    }
}

impl Descriptors {
    pub(crate) fn of(pid: Tid) -> rustix::io::Result<Descriptors> {
        let id = Pid::from_raw(pid).ok_or(rustix::io::Errno::SRCH)?;
        let pidfd = pidfd_open(id, PidfdFlags::empty())?;
        Ok(Descriptors { pid, pidfd, known: RefCell::default() })
    }

    /// A new copy of a descriptor.
    pub(crate) fn copy(&self, fd: Fd) -> rustix::io::Result<OwnedFd> {
        pidfd_getfd(&self.pidfd, fd, PidfdGetfdFlags::empty())
    }

    /// `None` if the descriptor is not open.
    pub(crate) fn get(&self, fd: Fd) -> Option<Descriptor> {
        let mut known = self.known.borrow_mut();
        if let Some(descriptor) = known.get(&fd) {
            return Some(descriptor.clone());
        }
        let descriptor = self.inspect(fd)?;
        Some(known.entry(fd).or_insert(descriptor).clone())
    }

    /// `None` for a file that never waits.
    pub(crate) fn stream(&self, fd: Fd) -> Option<Stream> {
        match self.get(fd)? {
            Descriptor::Stream(stream) => Some(stream),
            _ => None,
        }
    }

    pub(crate) fn path(&self, fd: Fd) -> Option<PathBuf> {
        fs::read_link(self.link(fd)).ok()
    }

    /// The kernel's id of an eventfd, which all its copies share; `None` for another file.
    pub(crate) fn eventfd_id(&self, fd: Fd) -> Option<u64> {
        *self.stream(fd)?.eventfd_id.get_or_init(|| self.info(fd, "eventfd-id:"))
    }

    pub(crate) fn is_epoll(&self, fd: Fd) -> bool {
        let look =
            || self.path(fd).is_some_and(|path| path.as_os_str() == "anon_inode:[eventpoll]");
        self.stream(fd).is_some_and(|stream| *stream.is_epoll.get_or_init(look))
    }

    pub(crate) fn find_eventfd(&self, id: u64) -> Option<Fd> {
        let entries = fs::read_dir(format!("/proc/{}/fd", self.pid)).ok()?.flatten();
        let mut fds = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
        fds.find(|fd| {
            self.path(*fd).is_some_and(|path| path.as_os_str() == "anon_inode:[eventfd]")
                && self.eventfd_id(*fd) == Some(id)
        })
    }

    /// The number in a field of `/proc/PID/fdinfo`.
    pub(crate) fn info(&self, fd: Fd, field: &str) -> Option<u64> {
        let text = fs::read_to_string(format!("/proc/{}/fdinfo/{fd}", self.pid)).ok()?;
        text.lines().find_map(|line| line.strip_prefix(field)?.trim().parse().ok())
    }

    /// Call it before these descriptors close, because a copy would keep its stream open.
    pub(crate) fn forget(&self, fds: RangeInclusive<u32>) {
        self.known.borrow_mut().retain(|fd, _| !fds.contains(&(*fd as u32)));
    }

    fn link(&self, fd: Fd) -> String {
        format!("/proc/{}/fd/{fd}", self.pid)
    }

    /// Looks at a file without a request to its file system, whose server may be stopped.
    fn inspect(&self, fd: Fd) -> Option<Descriptor> {
        let wanted = StatxFlags::TYPE | StatxFlags::INO;
        let file = statx(CWD, self.link(fd), AtFlags::STATX_DONT_SYNC, wanted).ok()?;
        let inode = Inode::of(&file);
        let file_type = FileType::from_raw_mode(file.stx_mode.into());
        let is_stored = matches!(file_type, FileType::RegularFile | FileType::Directory)
            // Kernels differ in the type that they give an eventfd or an epoll.
            && Some(inode.device) != anonymous_device();

        Some(match file_type {
            FileType::CharacterDevice if file.stx_rdev_major == MEMORY_DEVICES => {
                let is_random = matches!(file.stx_rdev_minor, 8 | 9);
                if is_random { Descriptor::Random } else { Descriptor::Device }
            }
            _ if is_stored && isolation::is_in_memory(inode.device) => Descriptor::Memory(inode),
            _ if is_stored => self.kernel_file(fd, &file).unwrap_or(Descriptor::Disk(inode)),
            _ => {
                let copy = self.copy(fd).ok()?;
                Descriptor::Stream(Rc::new(OpenStream {
                    copy,
                    inode,
                    file_type,
                    eventfd_id: OnceCell::new(),
                    is_epoll: OnceCell::new(),
                }))
            }
        })
    }

    fn kernel_file(&self, fd: Fd, file: &Statx) -> Option<Descriptor> {
        // The files of `/proc` and `/sys` take no space.
        if file.stx_blocks != 0 {
            return None;
        }
        let path = self.path(fd)?;
        if !path.starts_with("/proc") && !path.starts_with("/sys") {
            return None;
        }
        Some(Descriptor::Kernel(path.to_str()?.into()))
    }
}

/// The device of files without a name.
fn anonymous_device() -> Option<Device> {
    static DEVICE: OnceLock<Option<Device>> = OnceLock::new();
    *DEVICE.get_or_init(|| {
        let sample = eventfd(0, EventfdFlags::CLOEXEC).ok()?;
        statx(sample, "", AtFlags::EMPTY_PATH, StatxFlags::TYPE).ok().as_ref().map(device)
    })
}

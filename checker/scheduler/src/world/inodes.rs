//! The times and the numbers of files, as programs see them. The kernel stamps files with the real time,
//! and numbers devices and pipes across the whole machine. So the scheduler notes the virtual time of
//! each change, and replaces these values in the results of `stat`.
//!
//! So inode and device numbers are the same in every run. Changing the mode or the owner, or
//! writing through a memory mapping, does not update the timestamps.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::PathBuf;

use rustix::fs::Statx;

use crate::clock::SECOND;
use crate::isolation::{self, Device};

/// The minor number of the first file system of a run. Those of the machine are far lower.
const FIRST_MINOR: u32 = 0x8_0000;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Inode {
    pub device: Device,
    pub number: u64,
}

/// The times of a file, in nanoseconds since 1970.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Times {
    pub created: i128,
    pub accessed: i128,
    pub modified: i128,
    /// The latest change of its contents, its names or its times.
    pub changed: i128,
}

/// A file system that was mounted for the run.
#[derive(Clone, Copy)]
struct Mount {
    /// The number that programs see.
    device: Device,
    /// Whether its server stamps its files, and so reads the virtual clock.
    has_virtual_times: bool,
}

pub(crate) struct Inodes {
    /// The time of day at the start: the real one, and the virtual one.
    real_start: i128,
    virtual_start: i128,
    mounts: BTreeMap<Device, Mount>,
    mount_count: u32,
    /// The virtual times of the files that the run has changed.
    times: HashMap<Inode, Times>,
    has_changed_machine: bool,
    /// The numbers that programs see for pipes and sockets.
    stream_numbers: HashMap<Inode, u64>,
    /// See [`mark_log`](crate::guest::mark_log).
    pub logs: HashSet<Inode>,
    /// The true time of the latest write to each file, whatever the clock of its writer showed.
    pub written: HashMap<Inode, u64>,
    /// The files of the machine that programs have read.
    pub read_files: HashMap<Inode, PathBuf>,
}

impl Inode {
    pub(crate) fn of(file: &Statx) -> Inode {
        Inode { device: isolation::device(file), number: file.stx_ino }
    }
}

impl Times {
    fn all(time: i128) -> Times {
        Times { created: time, accessed: time, modified: time, changed: time }
    }
}

impl Inodes {
    /// `real_start`: a real time of day before the first file of the run was created.
    pub(crate) fn new(real_start: i128, date_s: u64) -> Inodes {
        Inodes {
            real_start,
            virtual_start: i128::from(date_s * SECOND),
            mounts: BTreeMap::new(),
            mount_count: 0,
            times: HashMap::new(),
            has_changed_machine: false,
            stream_numbers: HashMap::new(),
            logs: HashSet::new(),
            written: HashMap::new(),
            read_files: HashMap::new(),
        }
    }

    /// Adds a new file system. It may have the number of an earlier one.
    pub(crate) fn mount(&mut self, device: Device, has_virtual_times: bool) {
        let shown = (0, FIRST_MINOR + self.mount_count);
        self.mount_count += 1;
        self.mounts.insert(device, Mount { device: shown, has_virtual_times });
        self.times.retain(|inode, _| inode.device != device);
        self.written.retain(|inode, _| inode.device != device);
    }

    /// Whether a file system belongs to the run, and not to the machine.
    pub(crate) fn is_of_run(&self, device: Device) -> bool {
        self.mounts.contains_key(&device)
    }

    pub(crate) fn has_virtual_times(&self, device: Device) -> bool {
        self.mounts.get(&device).is_some_and(|mount| mount.has_virtual_times)
    }

    /// Whether the run has changed any file of the machine.
    pub(crate) fn has_changed_machine(&self) -> bool {
        self.has_changed_machine
    }

    pub(crate) fn has_changed(&self, inode: Inode) -> bool {
        self.times.contains_key(&inode)
    }

    /// Notes that a file was created at the virtual time of day `now`.
    pub(crate) fn create(&mut self, inode: Inode, now: u64) {
        self.update(inode, |times| *times = Times::all(now.into()));
    }

    /// Notes a change of the contents of a file or a directory.
    pub(crate) fn modify(&mut self, inode: Inode, now: u64) {
        self.update(inode, |times| {
            times.modified = now.into();
            times.changed = now.into();
        });
    }

    /// Notes another change, such as a new name. `real`: the times that the kernel now reports.
    pub(crate) fn change(&mut self, inode: Inode, real: Times, now: u64) {
        let shown = self.shown_times(inode, real);
        self.update(inode, |times| *times = Times { changed: now.into(), ..shown });
    }

    pub(crate) fn update(&mut self, inode: Inode, change: impl FnOnce(&mut Times)) {
        if !self.has_virtual_times(inode.device) {
            self.has_changed_machine |= !self.is_of_run(inode.device);
            change(self.times.entry(inode).or_insert(Times::all(self.virtual_start)));
        }
    }

    /// The times that a program sees, if the kernel reports `real`.
    pub(crate) fn shown_times(&self, inode: Inode, real: Times) -> Times {
        if let Some(times) = self.times.get(&inode) {
            return *times;
        }
        if self.has_virtual_times(inode.device) {
            return real;
        }
        let shown = |time| if self.is_stamp_of_run(time) { self.virtual_start } else { time };
        Times {
            created: shown(real.created),
            accessed: shown(real.accessed),
            modified: shown(real.modified),
            changed: shown(real.changed),
        }
    }

    /// Whether the kernel has taken a time from the real clock during the run.
    pub(crate) fn is_stamp_of_run(&self, time: i128) -> bool {
        // Stamps can be more exact than the clock that is read here.
        (self.real_start..isolation::coarse_time_of_day() + i128::from(SECOND)).contains(&time)
    }

    /// The numbers that a program sees. `is_stream`: whether the file is a pipe or a socket.
    pub(crate) fn shown_inode(&mut self, inode: Inode, is_stream: bool) -> Inode {
        if let Some(mount) = self.mounts.get(&inode.device) {
            return Inode { device: mount.device, ..inode };
        }
        if !is_stream {
            return inode;
        }
        let next = self.stream_numbers.len() as u64 + 1;
        let number = *self.stream_numbers.entry(inode).or_insert(next);
        Inode { device: (0, FIRST_MINOR - 1), number }
    }
}

//! Gives a run its own process ids, network and `/tmp`, so that it sees no other run, and the same paths
//! each time.

use std::ffi::{CString, OsStr};
use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::path::Path;
use std::sync::Mutex;

use rustix::fs::{AtFlags, CWD, Statx, StatxFlags, statx};
use rustix::mount::{MountFlags, MountPropagationFlags, mount, mount_bind_recursive, mount_change};
use rustix::process::{getegid, geteuid};
use rustix::thread::{CpuSet, UnshareFlags, sched_getaffinity, sched_setaffinity};

/// An empty directory in memory, for the files of the guest.
pub const DIR: &str = "/tmp/checker-run";

/// The file that every program maps, for its clock.
pub(crate) const CLOCK_FILE: &str = "/tmp/.checker-clock";

/// The major and the minor number of a file system.
pub(crate) type Device = (u32, u32);

/// The file systems in [`DIR`].
static MEMORY_DEVICES: Mutex<Vec<Device>> = Mutex::new(Vec::new());

/// Moves this process into new namespaces. Its next child becomes process 1 there, and must call [`prepare`].
/// `turn`: selects the processor of the run, among those that this process may use.
#[expect(deprecated, reason = "safe without the flag FILES")]
pub fn enter(turn: usize) -> io::Result<()> {
    let (user, group) = (geteuid().as_raw(), getegid().as_raw());
    rustix::thread::unshare(UnshareFlags::NEWUSER)?;
    fs::write("/proc/self/setgroups", "deny")?;
    fs::write("/proc/self/uid_map", format!("0 {user} 1"))?;
    fs::write("/proc/self/gid_map", format!("0 {group} 1"))?;
    let flags = UnshareFlags::NEWPID | UnshareFlags::NEWNS | UnshareFlags::NEWIPC;
    rustix::thread::unshare(flags | UnshareFlags::NEWNET)?;
    // One thread runs at a time, and a switch within one processor is the fastest.
    let allowed = sched_getaffinity(None)?;
    let allowed: Vec<usize> = (0..CpuSet::MAX_CPU).filter(|cpu| allowed.is_set(*cpu)).collect();
    let mut one = CpuSet::new();
    one.set(allowed[turn % allowed.len()]);
    Ok(sched_setaffinity(None, &one)?)
}

/// Mounts `/proc` and `/tmp` of the run, and creates [`DIR`]. What is in `/tmp` now stays visible.
pub fn prepare() -> io::Result<()> {
    mount_change("/", MountPropagationFlags::PRIVATE | MountPropagationFlags::REC)?;
    let flags = MountFlags::NOSUID | MountFlags::NODEV;
    mount("proc", "/proc", "proc", flags | MountFlags::NOEXEC, None)?;
    // Runtimes size themselves by these limits and counters. The directory may be missing.
    let _ = mount("tmpfs", "/sys/fs/cgroup", "tmpfs", flags, None);
    let old = File::open("/tmp")?;
    let old = format!("/proc/self/fd/{}", old.as_raw_fd());
    let entries: Vec<fs::DirEntry> = fs::read_dir(&old)?.flatten().collect();
    mount("tmpfs", "/tmp", "tmpfs", flags, None)?;
    // Its own file system, so that the numbers of its inodes do not depend on the entries below.
    create_in_memory(Path::new(DIR), "")?;
    for entry in entries {
        // Another program may have removed it.
        let _ = show(&entry.path(), &entry.file_name());
    }
    Ok(())
}

/// Creates a directory in memory that has room for `size_bytes` in at most `files` files. Call it after
/// [`prepare`].
pub fn create_limited(dir: &Path, size_bytes: u64, files: u64) -> io::Result<()> {
    create_in_memory(dir, &format!("size={size_bytes},nr_inodes={files},mode=755"))
}

pub(crate) fn device(file: Statx) -> Device {
    (file.stx_dev_major, file.stx_dev_minor)
}

/// Whether this is the file system of [`DIR`], or one of [`create_limited`].
pub(crate) fn is_in_memory(device: Device) -> bool {
    MEMORY_DEVICES.lock().expect("the scheduler has one thread").contains(&device)
}

fn create_in_memory(dir: &Path, options: &str) -> io::Result<()> {
    fs::create_dir(dir)?;
    mount("tmpfs", dir, "tmpfs", MountFlags::NOSUID | MountFlags::NODEV, &*CString::new(options)?)?;
    let root = statx(CWD, dir, AtFlags::empty(), StatxFlags::TYPE)?;
    MEMORY_DEVICES.lock().expect("the scheduler has one thread").push(device(root));
    Ok(())
}

/// Makes an entry of the real `/tmp` visible, unless it is the leftover of a program that would find it again.
fn show(old: &Path, name: &OsStr) -> io::Result<()> {
    let (new, kind) = (Path::new("/tmp").join(name), old.symlink_metadata()?.file_type());
    let starts = |prefix: &str| name.as_encoded_bytes().starts_with(prefix.as_bytes());
    if kind.is_symlink() {
        return std::os::unix::fs::symlink(old.read_link()?, new);
    } else if kind.is_dir() && !starts("hsperfdata_") {
        fs::create_dir(&new)?;
    } else if kind.is_file() && !starts(".") {
        File::create_new(&new)?;
    } else {
        return Ok(());
    }
    Ok(mount_bind_recursive(old, &new)?)
}

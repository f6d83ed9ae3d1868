//! Gives a run its own process ids, network and `/tmp`, so that it sees no other run, and the same paths
//! each time.

use std::ffi::CString;
use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::path::Path;
use std::sync::{Mutex, MutexGuard};

use rustix::fs::{AtFlags, CWD, Statx, StatxFlags, statx};
use rustix::mount::{
    MountFlags, MountPropagationFlags, UnmountFlags, mount, mount_bind_recursive, mount_change,
    unmount,
};
use rustix::process::{getegid, geteuid, pivot_root};
use rustix::thread::UnshareFlags;
use rustix::time::{ClockId, clock_gettime};

/// An empty directory in memory, for the files of the guest.
pub const DIR: &str = "/tmp/checker-run";

/// The file that every program maps, for its clock.
pub const CLOCK_FILE: &str = "/tmp/.checker-clock";

/// The major and the minor number of a file system.
pub(crate) type Device = (u32, u32);

/// What [`prepare`] and later calls have set up in this process.
struct Prepared {
    /// The real time just before the first file of the run was created.
    started_ns: i128,
    proc_device: Device,
    /// The file systems in memory, in the order of their creation.
    memory_devices: Vec<Device>,
}

static PREPARED: Mutex<Option<Prepared>> = Mutex::new(None);

const FLAGS: MountFlags = MountFlags::NOSUID.union(MountFlags::NODEV);

const NOT_INIT: &str =
    "the scheduler must be process 1 of its own PID namespace; use `checker run --deterministic`";

/// Moves this process into new namespaces. Its next child becomes process 1 there, and must call [`prepare`].
#[expect(deprecated, reason = "safe without the flag FILES")]
pub fn enter() -> io::Result<()> {
    let (user, group) = (geteuid().as_raw(), getegid().as_raw());
    rustix::thread::unshare(UnshareFlags::NEWUSER)?;
    fs::write("/proc/self/setgroups", "deny")?;
    fs::write("/proc/self/uid_map", format!("0 {user} 1"))?;
    fs::write("/proc/self/gid_map", format!("0 {group} 1"))?;
    let flags = UnshareFlags::NEWPID | UnshareFlags::NEWNS | UnshareFlags::NEWIPC;
    Ok(rustix::thread::unshare(flags | UnshareFlags::NEWNET)?)
}

/// Mounts `/proc` and `/tmp` of the run, and creates [`DIR`]. What is in `/tmp` now stays visible. Fails
/// unless this is process 1 of its namespace.
pub fn prepare() -> io::Result<()> {
    if std::process::id() != 1 {
        return Err(io::Error::other(NOT_INIT));
    }
    let started_ns = coarse_time_of_day();
    mount_change("/", MountPropagationFlags::PRIVATE | MountPropagationFlags::REC)?;
    mount("proc", "/proc", "proc", FLAGS | MountFlags::NOEXEC, None)?;
    *prepared() =
        Some(Prepared { started_ns, proc_device: device_at("/proc")?, memory_devices: Vec::new() });

    // Runtimes size themselves by these limits and counters. The directory may be missing.
    let _ = mount("tmpfs", "/sys/fs/cgroup", "tmpfs", FLAGS, None);
    let tmp = Path::new("/tmp");
    let old = File::open(tmp)?;
    let entries = entries_of(&old)?;
    mount_memory(tmp, "")?;
    // Its own file system, so that the numbers of its inodes do not depend on the entries below.
    create_in_memory(Path::new(DIR), "")?;
    for entry in entries.iter().filter(|entry| !is_leftover(entry)) {
        // Another program may have removed it.
        let _ = show(entry, tmp);
    }
    Ok(())
}

/// Creates a directory in memory that has room for `size_bytes` in at most `files` files. Call it after
/// [`prepare`].
pub fn create_limited(dir: &Path, size_bytes: u64, files: u64) -> io::Result<()> {
    create_in_memory(dir, &format!("size={size_bytes},nr_inodes={files},mode=755"))
}

/// Gives the run an empty directory at this absolute path, whether or not the machine has one there, and
/// whoever owns its parents. All other files stay visible. Call it after [`prepare`].
pub fn create_anywhere(dir: &Path) -> io::Result<()> {
    let existing =
        dir.ancestors().find(|ancestor| ancestor.is_dir()).ok_or(io::ErrorKind::NotFound)?;
    let cwd = std::env::current_dir();
    let old = File::open(existing)?;
    let entries = if existing == dir { Vec::new() } else { entries_of(&old)? };

    // A mount on the root would have no effect, so a new root is prepared elsewhere.
    let is_root = existing.parent().is_none();
    let cover = if is_root { Path::new("/sys/fs") } else { existing };
    if existing != Path::new("/tmp") {
        mount("tmpfs", cover, "tmpfs", FLAGS, c"mode=755")?;
        if is_root {
            // Otherwise the new root would get a copy of itself.
            mount_change(cover, MountPropagationFlags::UNBINDABLE)?;
        }
        for entry in entries {
            // Another program may have removed it.
            let _ = show(&entry, cover);
        }
    }
    if is_root {
        mount_change(cover, MountPropagationFlags::PRIVATE)?;
        std::env::set_current_dir(cover)?;
        pivot_root(".", ".")?;
        unmount(".", UnmountFlags::DETACH)?;
        std::env::set_current_dir(cwd.as_deref().unwrap_or(existing))?;
    }
    fs::create_dir_all(dir)
}

/// Fails unless this process is process 1 of a PID namespace that was created for the run.
pub(crate) fn check_own_namespace() -> io::Result<()> {
    if std::process::id() == 1 && prepared().is_some() {
        Ok(())
    } else {
        Err(io::Error::other(NOT_INIT))
    }
}

pub(crate) fn device(file: &Statx) -> Device {
    (file.stx_dev_major, file.stx_dev_minor)
}

/// Whether this is the file system of `/tmp`, of [`DIR`], or one of [`create_limited`].
pub(crate) fn is_in_memory(device: Device) -> bool {
    prepared().as_ref().is_some_and(|prepared| prepared.memory_devices.contains(&device))
}

/// All file systems that were mounted for the run so far.
pub(crate) fn own_devices() -> Vec<Device> {
    let prepared = prepared();
    prepared
        .iter()
        .flat_map(|own| [&own.proc_device].into_iter().chain(&own.memory_devices))
        .copied()
        .collect()
}

/// A real time of day before all stamps of the files of the run, in nanoseconds.
pub(crate) fn real_start_ns() -> i128 {
    prepared().as_ref().map_or(0, |prepared| prepared.started_ns)
}

/// The real time of day in nanoseconds, from the clock with which the kernel stamps files. Unlike other
/// clocks, it can be read while `rdtsc` traps.
pub(crate) fn coarse_time_of_day() -> i128 {
    let time = clock_gettime(ClockId::RealtimeCoarse);
    i128::from(time.tv_sec) * 1_000_000_000 + i128::from(time.tv_nsec)
}

fn prepared() -> MutexGuard<'static, Option<Prepared>> {
    PREPARED.lock().expect("the scheduler has one thread")
}

fn device_at(dir: impl AsRef<Path>) -> io::Result<Device> {
    Ok(device(&statx(CWD, dir.as_ref(), AtFlags::empty(), StatxFlags::TYPE)?))
}

fn create_in_memory(dir: &Path, options: &str) -> io::Result<()> {
    fs::create_dir(dir)?;
    mount_memory(dir, options)
}

fn mount_memory(dir: &Path, options: &str) -> io::Result<()> {
    mount("tmpfs", dir, "tmpfs", FLAGS, &*CString::new(options)?)?;
    let device = device_at(dir)?;
    prepared().as_mut().ok_or(io::Error::other(NOT_INIT))?.memory_devices.push(device);
    Ok(())
}

/// The entries of an open directory. Their paths stay valid when another file system covers it.
fn entries_of(dir: &File) -> io::Result<Vec<fs::DirEntry>> {
    Ok(fs::read_dir(format!("/proc/self/fd/{}", dir.as_raw_fd()))?.flatten().collect())
}

/// Whether an entry of `/tmp` was left by a program that would find it again.
fn is_leftover(entry: &fs::DirEntry) -> bool {
    let name = entry.file_name();
    let starts = |prefix: &str| name.as_encoded_bytes().starts_with(prefix.as_bytes());
    match entry.file_type() {
        Ok(kind) if kind.is_dir() => starts("hsperfdata_"),
        Ok(kind) if kind.is_file() => starts("."),
        kind => !kind.is_ok_and(|kind| kind.is_symlink()),
    }
}

/// Makes an entry of a covered directory visible in `dir`.
fn show(entry: &fs::DirEntry, dir: &Path) -> io::Result<()> {
    let new = dir.join(entry.file_name());
    let kind = entry.file_type()?;
    if kind.is_symlink() {
        return std::os::unix::fs::symlink(entry.path().read_link()?, new);
    }
    if kind.is_dir() {
        fs::create_dir(&new)?;
    } else {
        File::create_new(&new)?;
    }
    Ok(mount_bind_recursive(entry.path(), &new)?)
}

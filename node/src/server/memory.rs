//! The memory that this process may use, and that it uses.

use rustix::process::{Resource, getrlimit};
use std::fs;
use std::path::Path;
use std::sync::OnceLock;

/// A process with less memory trades speed for it.
pub const SMALL_BYTES: u64 = 768 << 20;

static COLLECTOR: OnceLock<fn()> = OnceLock::new();

/// For an allocator with a heap for each thread. `collect` must release what other threads have freed in the heap of the
/// calling one.
pub fn set_collector(collect: fn()) {
    COLLECTOR.get_or_init(|| collect);
}

/// Releases the free memory of the calling thread: see [`set_collector`].
pub(super) fn collect() {
    if let Some(collect) = COLLECTOR.get() {
        collect();
    }
}

/// Returns the least of the memory of the machine, of the control groups of this process, and of its limits.
pub fn limit_bytes() -> u64 {
    let own = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    // Programs, stacks and the allocator take addresses without memory.
    let addresses = getrlimit(Resource::As).current.map(|bytes| bytes / 4 * 3);
    let limits = [
        of_groups(Path::new("/sys/fs/cgroup"), &own),
        getrlimit(Resource::Data).current,
        addresses,
    ];
    limits.into_iter().flatten().fold(machine_bytes(), u64::min)
}

#[cfg(target_os = "linux")]
#[allow(clippy::useless_conversion, reason = "the types depend on the processor")]
fn machine_bytes() -> u64 {
    let machine = rustix::system::sysinfo();
    u64::from(machine.totalram).saturating_mul(machine.mem_unit.into())
}

/// Other systems lack `sysinfo`, so only the limits of the process apply there.
#[cfg(not(target_os = "linux"))]
fn machine_bytes() -> u64 {
    u64::MAX
}

/// Returns the resident memory of this process, without mapped files; zero if the system does not report it.
pub(super) fn resident_bytes() -> u64 {
    let [_, resident, mapped, ..] = sizes_bytes()[..] else { return 0 };
    resident.saturating_sub(mapped)
}

/// Returns what a small `ulimit -d` leaves, which also counts memory that was never touched. With a larger one, an
/// allocator may reserve far more than it uses.
pub(super) fn unallocated_bytes() -> u64 {
    match (getrlimit(Resource::Data).current, sizes_bytes().get(5)) {
        (Some(limit_bytes @ ..SMALL_BYTES), Some(data_bytes)) => {
            limit_bytes.saturating_sub(*data_bytes)
        }
        _ => u64::MAX,
    }
}

/// Returns the fields of `/proc/self/statm`.
fn sizes_bytes() -> Vec<u64> {
    let text = fs::read_to_string("/proc/self/statm").unwrap_or_default();
    let pages = text.split(' ').map_while(|field| field.parse::<u64>().ok());
    pages.map(|pages| pages * rustix::param::page_size() as u64).collect()
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod glibc {
    use std::ffi::c_int;

    const M_TRIM_THRESHOLD: c_int = -1;
    const M_MMAP_THRESHOLD: c_int = -3;
    const M_ARENA_MAX: c_int = -8;
    /// Larger than any value.
    const LIST_BYTES: c_int = 4 << 20;

    // SAFETY: These are the declarations in glibc's `malloc.h`. Any thread may call them at any time, and neither
    // changes a block that is in use.
    #[allow(unsafe_code)]
    unsafe extern "C" {
        safe fn malloc_trim(kept_bytes: usize) -> c_int;
        safe fn mallopt(option: c_int, value: c_int) -> c_int;
    }

    /// Returns free memory to the system. By itself, the allocator shrinks only the end of its heap.
    pub(crate) fn release_free() {
        malloc_trim(0);
    }

    /// Makes threads that have not allocated yet share one heap, so that each can use what another has freed.
    /// Large blocks get their own mappings: a growing list would leave a gap in the heap at each reallocation, and
    /// `ulimit -d` counts those gaps.
    pub(crate) fn keep_heap_small() {
        mallopt(M_ARENA_MAX, 1);
        mallopt(M_MMAP_THRESHOLD, LIST_BYTES);
        mallopt(M_TRIM_THRESHOLD, 2 * LIST_BYTES);
    }
}

#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
mod glibc {
    pub(crate) fn release_free() {}

    pub(crate) fn keep_heap_small() {}
}

pub(super) use glibc::{keep_heap_small, release_free};

/// Returns the lowest limit of the groups in `own`, which has the lines of `/proc/self/cgroup`, and of their
/// parents. A container may see its own group as `root`, whatever the path says.
fn of_groups(root: &Path, own: &str) -> Option<u64> {
    let mut limits = Vec::new();
    for line in own.lines() {
        let (root, file, path) = match line.splitn(3, ':').collect::<Vec<_>>()[..] {
            [_, "", path] => (root.to_owned(), "memory.max", path),
            [_, names, path] if names.split(',').any(|name| name == "memory") => {
                (root.join("memory"), "memory.limit_in_bytes", path)
            }
            _ => continue,
        };
        for group in Path::new(path.trim_start_matches('/')).ancestors() {
            let text = fs::read_to_string(root.join(group).join(file)).unwrap_or_default();
            limits.extend(text.trim().parse::<u64>().ok());
        }
    }
    limits.into_iter().min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lowest_limit_of_a_group_and_its_parents_counts() {
        let root = tempfile::tempdir().unwrap();
        let files = [
            ("a/memory.max", "700\n"),
            ("a/b/memory.max", "max\n"),
            ("a/b/c/memory.max", "900\n"),
            ("memory/memory.limit_in_bytes", "500\n"),
        ];
        for (name, text) in files {
            fs::create_dir_all(root.path().join(name).parent().unwrap()).unwrap();
            fs::write(root.path().join(name), text).unwrap();
        }
        let own = ["0::/a/b/c\n", "0::/other\n", "5:cpu:/a\n4:memory:/docker/1f\n", ""];
        assert_eq!(own.map(|it| of_groups(root.path(), it)), [Some(700), None, Some(500), None]);
    }
}

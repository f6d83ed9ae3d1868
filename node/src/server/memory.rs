//! The memory that this process may use, and the share of the log in it.

use crate::protocol::Config;
use rustix::process::{Resource, getrlimit};
use std::fs;
use std::path::Path;

/// The entries of a log take at most this fraction of the memory.
const LOG_FRACTION: u64 = 8;
/// The log has room for the largest writes, however small the memory is.
const LOG_BYTES_MIN: u64 = 16 << 20;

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

/// Returns the limit for the entries of a log, in a process with this memory.
pub fn log_bytes_max(memory_bytes: u64) -> u64 {
    (memory_bytes / LOG_FRACTION).clamp(LOG_BYTES_MIN, 512 << 20)
}

/// Returns the memory for the stores. What they leave of it may hold longer logs. A node that catches up holds the
/// stores three times, and likewise the entries after their snapshots.
pub(super) fn data_bytes_max(memory_bytes: u64) -> u64 {
    // The logs within their limits, and the buffers for clients.
    let reserved_bytes = 4 * log_bytes_max(memory_bytes);
    memory_bytes.saturating_sub(reserved_bytes) / 3
}

/// Lowers the limits of a log to its share of the memory. Replicas need not agree on them.
pub(super) fn fit_log(config: &mut Config, memory_bytes: u64) {
    config.log_bytes_max = config.log_bytes_max.min(log_bytes_max(memory_bytes));
    config.undecided_bytes_max = config.undecided_bytes_max.min(config.log_bytes_max / 2);
    config.snapshot_bytes = config.snapshot_bytes.min(config.log_bytes_max / 8);
}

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

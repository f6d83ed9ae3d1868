//! The memory of this machine, and the caps that `ulimit` and control groups put on it.

use std::fs;
use std::path::Path;

use rustix::process::{Resource, getrlimit};

/// The bytes that the simulated disks of a run may take together: half of the machine's memory,
/// and at most a third of any cap. The rest is for the nodes, the history and its check.
pub fn usable_memory_bytes() -> u64 {
    let machine = rustix::system::sysinfo();
    #[allow(clippy::useless_conversion, reason = "the type has 32 bits on some machines")]
    let machine_bytes = u64::from(machine.totalram) * u64::from(machine.mem_unit);

    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let caps = [
        getrlimit(Resource::As).current,
        getrlimit(Resource::Data).current,
        group_cap_bytes(Path::new("/sys/fs/cgroup"), &groups),
    ];
    caps.into_iter().flatten().map(|cap_bytes| cap_bytes / 3).fold(machine_bytes / 2, u64::min)
}

/// Under `ulimit -v`, lets all threads share one heap. The C library would otherwise reserve 64 MiB
/// of addresses for each thread, and so reach the cap without using the memory.
pub fn limit_arenas() {
    #[cfg(target_env = "gnu")]
    if getrlimit(Resource::As).current.is_some() {
        #[expect(unsafe_code, reason = "only the C library has this setting")]
        // SAFETY: the call takes two numbers, and sets one number under the allocator's lock.
        unsafe {
            libc::mallopt(libc::M_ARENA_MAX, 1);
        }
    }
}

/// The lowest cap of a process's control groups and their ancestors, in version 1 or 2. `groups`:
/// the text of its file `cgroup`.
fn group_cap_bytes(root: &Path, groups: &str) -> Option<u64> {
    let cap_of = |line: &str| {
        let (controllers, group) = line.split_once(':')?.1.split_once(":/")?;
        let name = if controllers.is_empty() { "memory.max" } else { "memory.limit_in_bytes" };
        let files =
            Path::new(group).ancestors().map(|dir| root.join(controllers).join(dir).join(name));
        files.filter_map(|file| fs::read_to_string(file).ok()?.trim().parse().ok()).min()
    };
    groups.lines().filter_map(cap_of).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lowest_cap_of_a_group_and_its_ancestors_counts() {
        let root = tempfile::tempdir().expect("a directory");
        for (file, cap) in [
            ("ci/job/memory.max", "max\n"),
            ("ci/memory.max", "2000\n"),
            ("memory/memory.limit_in_bytes", "3000\n"),
        ] {
            let file = root.path().join(file);
            fs::create_dir_all(file.parent().expect("it has one")).expect("ours");
            fs::write(file, cap).expect("ours");
        }
        assert_eq!(group_cap_bytes(root.path(), "0::/ci/job\n"), Some(2000));
        assert_eq!(group_cap_bytes(root.path(), "4:memory:/docker/1\n1:cpu:/\n0::/\n"), Some(3000));
        assert_eq!(group_cap_bytes(root.path(), "0::/other\n"), None);
    }
}

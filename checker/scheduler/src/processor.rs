//! Keeps a run on one processor: one thread runs at a time, and a switch within a processor is the fastest.
//!
//! Runs of separate checkers must not choose the same one while another is idle. So each run holds an advisory lock on
//! the kernel's directory of its processor. That needs no file of ours, and the lock ends with the process.

use std::fs::File;
use std::io;
use std::path::Path;

use rustix::thread::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};

const DIRECTORIES: &str = "/sys/devices/system/cpu";

/// Other runs avoid the processor of this process until this value is dropped.
#[must_use]
pub struct Reservation {
    _lock: Option<File>,
}

/// Binds this process and its later children to an allowed processor that no other run has reserved, or else to its
/// current one.
pub fn reserve() -> io::Result<Reservation> {
    let allowed = sched_getaffinity(None)?;
    let current = sched_getcpu();
    let candidates =
        (current..CpuSet::MAX_CPU).chain(0..current).filter(|cpu| allowed.is_set(*cpu));
    let (cpu, lock) = lock_first_free(Path::new(DIRECTORIES), candidates).unzip();

    let mut one = CpuSet::new();
    one.set(cpu.unwrap_or(current));
    sched_setaffinity(None, &one)?;
    Ok(Reservation { _lock: lock })
}

fn lock_first_free(dir: &Path, mut cpus: impl Iterator<Item = usize>) -> Option<(usize, File)> {
    cpus.find_map(|cpu| {
        let file = File::open(dir.join(format!("cpu{cpu}"))).ok()?;
        file.try_lock().ok()?;
        Some((cpu, file))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processor_is_taken_again_only_after_its_run_has_ended() {
        let dir = tempfile::tempdir().expect("a directory");
        for name in ["cpu0", "cpu1"] {
            std::fs::create_dir(dir.path().join(name)).expect("it is new");
        }
        let take = || lock_first_free(dir.path(), [1, 0].into_iter());

        let (first, lock) = take().expect("both are free");
        let (second, _lock) = take().expect("one is free");
        assert_eq!((first, second), (1, 0));
        assert!(take().is_none());

        lock.unlock().expect("it is locked");
        assert_eq!(take().map(|(cpu, _)| cpu), Some(1));
    }
}

//! The metrics `process_*`, with the names that Prometheus' own libraries use.

use super::Page;
use rustix::param::{clock_ticks_per_second, page_size};
use rustix::process::{Resource, getrlimit};
use std::fs;
use std::time::{SystemTime, UNIX_EPOCH};

/// Adds the metrics of this process. Leaves out those that the system does not report.
pub(crate) fn write(page: &mut Page, started: SystemTime) {
    let started_s = started.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs_f64();
    page.gauge("process_start_time_seconds", "Start of the process, since 1970.", started_s);
    let stat = fs::read("/proc/self/stat").unwrap_or_default();
    let numbers = fields(&String::from_utf8_lossy(&stat), [14, 15, 20, 23, 24]);
    if let [Some(user), Some(system), Some(threads), Some(virtual_bytes), Some(pages)] = numbers {
        let busy_s = (user + system) as f64 / clock_ticks_per_second() as f64;
        page.counter("process_cpu_seconds_total", "Processor time, user and system.", busy_s);
        page.gauge("process_resident_memory_bytes", "Memory in RAM.", pages * page_size() as u64);
        page.gauge("process_virtual_memory_bytes", "Size of the address space.", virtual_bytes);
        page.gauge("process_threads", "Threads of the process.", threads);
    }
    if let Ok(descriptors) = fs::read_dir("/proc/self/fd") {
        page.gauge("process_open_fds", "Open file descriptors.", descriptors.count());
    }
    if let Some(limit) = getrlimit(Resource::Nofile).current {
        page.gauge("process_max_fds", "Limit for open file descriptors.", limit);
    }
}

/// Returns fields of `/proc/self/stat`, by their numbers in proc(5). Field 2 is the name of the
/// program, which may contain spaces and parentheses.
fn fields<const N: usize>(stat: &str, numbers: [usize; N]) -> [Option<u64>; N] {
    numbers.map(|number| stat.rsplit_once(") ")?.1.split(' ').nth(number - 3)?.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_of_the_program_does_not_shift_the_fields() {
        assert_eq!(fields("1 (a) 9 (b) S 4 5", [4, 5, 6]), [Some(4), Some(5), None]);
    }
}

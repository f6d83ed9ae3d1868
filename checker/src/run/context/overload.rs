//! Notices that the machine has more work than processors. Timeouts then say little about the system.

use std::fs;

/// With more than this many waiting threads for each processor, a machine is overloaded.
const THREADS_MAX: f64 = 4.0;

/// Samples of the number of threads that could run.
#[derive(Default)]
pub(crate) struct Overload {
    sum: u64,
    count: u64,
}

impl Overload {
    /// Takes a sample, unless the time is virtual.
    pub(crate) fn sample(&mut self) {
        if !quorate_scheduler::guest::is_scheduled() {
            self.add(&fs::read_to_string("/proc/loadavg").unwrap_or_default());
        }
    }

    fn add(&mut self, loadavg: &str) {
        if let Some(Ok(threads)) = loadavg.split([' ', '/']).nth(3).map(str::parse::<u64>) {
            // One of them is reading the file.
            (self.sum, self.count) = (self.sum + threads.saturating_sub(1), self.count + 1);
        }
    }

    /// A sentence with the remedy, if a machine with this many processors was overloaded.
    pub(crate) fn sentence(&self, processors: usize) -> Option<String> {
        let threads = self.sum as f64 / self.count.max(1) as f64;
        (threads > THREADS_MAX * processors as f64).then(|| {
            format!(
                "this machine was overloaded, with {threads:.0} threads for {}, so timeouts may not be \
                 the fault of the system or its client; stop other work, or lower --rate",
                quorate_terminal::counted(processors as u64, "processor")
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn machine_is_overloaded_by_the_mean_of_its_samples() {
        let mut overload = Overload::default();
        ["0.1 0.2 0.3 3/500 77", "", "0.1 0.2 0.3 23/500 77"]
            .iter()
            .for_each(|it| overload.add(it));
        assert!(overload.sentence(2).is_some_and(|it| it.contains("12 threads for 2 processors")));
        assert_eq!(overload.sentence(4), None);
    }
}

//! Node clocks with a chosen rate and forward jumps.
//!
//! libfaketime, loaded into a node, computes the time from a line in a file, which it reads at each
//! call: `+OFFSET xRATE` means that `OFFSET + RATE * e` seconds have passed `e` seconds after the
//! start of the node. So replacing the file changes the clock without a restart. This affects the
//! monotonic clock, which nodes use, the timeouts of `epoll_wait`, and the time of day.
//!
//! Clocks never go back: the system guarantees that a monotonic clock does not, and nodes may rely
//! on it. The start time that the library uses is known only to within some milliseconds. To
//! compensate, a clock may jump forward by this uncertainty.
//!
//! The library is preloaded, so it has no effect on a statically linked program.

use std::fmt;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// The library libfaketime, which is installed on this machine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Library {
    preload: String,
}

/// The clock of one node process.
#[derive(Debug)]
pub struct Clock {
    file: PathBuf,
    percent: u32,
    line: Line,
    /// The clock started between these two moments. The second is `None` until the node first
    /// reports its time.
    started: (Instant, Option<Instant>),
    /// The time at which the clock was last set, and its rate before that.
    set: (Instant, f64),
    /// The last reading before the clock was set; if there was none, the first reading.
    before: Option<Reading>,
    /// The last reading since the clock was set.
    last: Option<Reading>,
}

/// The line in the file: the clock shows `offset_s + rate * e` seconds, `e` seconds after its
/// start.
#[derive(Clone, Copy, PartialEq, Debug)]
struct Line {
    offset_s: f64,
    rate: f64,
}

/// One reading of a clock: it showed `shown` at some moment between the request and the reply.
#[derive(Clone, Copy, Debug)]
struct Reading {
    requested: Instant,
    replied: Instant,
    shown: Duration,
}

/// Allowance for the time from computing a line until the library reads it, and for the age of the
/// system time with which the library computes.
const MARGIN: Duration = Duration::from_millis(10);

/// The precision of the times that nodes report.
const ROUNDING_S: f64 = 0.001;

impl Library {
    /// Finds the library as the program `faketime` would load it. `None` if it is not installed.
    pub fn find() -> Option<Library> {
        let mut command = Command::new("faketime");
        // `-m` selects the variant for programs with threads. `env` prints the variable that we
        // need.
        command.args(["-m", "-f", "+0", "env"]).stdin(Stdio::null()).stderr(Stdio::null());
        let output = command.output().ok().filter(|output| output.status.success())?;
        let text = String::from_utf8(output.stdout).ok()?;
        let preload = text.lines().find_map(|line| line.strip_prefix("LD_PRELOAD="))?;
        Some(Library { preload: preload.to_string() })
    }
}

impl Clock {
    /// Removes the shared memory that the library leaves behind when a process is killed.
    pub fn clean_up() {
        let is_gone = |process: u32| !Path::new("/proc").join(process.to_string()).exists();
        clean_up_in(Path::new("/dev/shm"), is_gone);
    }

    /// Creates the clock of the process that `command` will start. The clock has no offset and runs
    /// at `percent` of the true rate. `file`: the file that controls it, which is written.
    pub fn of(
        command: &mut Command,
        library: &Library,
        file: PathBuf,
        percent: u32,
    ) -> io::Result<Clock> {
        command.env("LD_PRELOAD", &library.preload);
        // The node may run in another directory.
        command.env("FAKETIME_TIMESTAMP_FILE", std::path::absolute(&file)?);
        command.env("FAKETIME_NO_CACHE", "1");
        let line = Line { offset_s: 0.0, rate: f64::from(percent) / 100.0 };
        fs::write(&file, line.to_string())?;
        let now = Instant::now();
        let (started, set) = ((now, None), (now, 1.0));
        Ok(Clock { file, percent, line, started, set, before: None, last: None })
    }

    /// Whether the node has not yet reported its time.
    pub fn is_unread(&self) -> bool {
        self.started.1.is_none()
    }

    /// The rate that was set last.
    pub fn percent(&self) -> u32 {
        self.percent
    }

    /// Makes the clock jump forward by `jump` and run at `percent` of the true rate from now on.
    pub fn set(&mut self, percent: u32, jump: Duration) -> io::Result<()> {
        let rate = f64::from(percent) / 100.0;
        let new = self.file.with_extension("new");
        let mut margin = MARGIN;
        let next = loop {
            let now = Instant::now();
            let (first, last) = (self.started.0, self.started.1.unwrap_or(now));
            let least = (now - margin).saturating_duration_since(last);
            let most = (now + margin).saturating_duration_since(first);
            let next = self.line.followed_by(rate, jump, least, most);
            fs::write(&new, next.to_string())?;
            if now.elapsed() < margin / 2 {
                break next;
            }
            margin *= 2;
        };
        // Atomic: the library reads either the old line or this one.
        fs::rename(&new, &self.file)?;
        // A reading from before the previous change cannot prove this change.
        let since = |reading: &Reading| reading.requested > self.set.0;
        self.before = self.last.take().or(self.before.filter(since));
        self.set = (Instant::now(), self.line.rate);
        (self.percent, self.line) = (percent, next);
        Ok(())
    }

    /// Records that the clock showed the time `shown` between `requested` and `replied`.
    pub fn read(&mut self, requested: Instant, replied: Instant, shown: Duration) {
        self.started.1.get_or_insert(replied);
        // A request that was sent before the clock was set may show the old or the new time.
        if requested > self.set.0 {
            let reading = Reading { requested, replied, shown };
            match self.before {
                Some(_) => self.last = Some(reading),
                None => self.before = Some(reading),
            }
        }
    }

    /// Whether the readings prove that the clock no longer runs as it did before it was set.
    pub fn is_off(&self) -> bool {
        match (self.before, self.last) {
            (Some(before), Some(last)) => before.contradicts(&last, self.set.1),
            _ => false,
        }
    }
}

impl Line {
    /// Returns a line with the rate `rate` that is ahead of this one by `jump` or slightly more, at
    /// each moment from `least` to `most` after the start of the clock.
    fn followed_by(self, rate: f64, jump: Duration, least: Duration, most: Duration) -> Line {
        let lead = |after: Duration| after.as_secs_f64() * (self.rate - rate);
        let offset_s = self.offset_s + jump.as_secs_f64() + lead(least).max(lead(most));
        Line { offset_s, rate }
    }
}

impl Reading {
    /// Whether no clock that runs at `rate` can have shown both this reading and `later`.
    fn contradicts(&self, later: &Reading, rate: f64) -> bool {
        let least = later.requested.saturating_duration_since(self.replied).as_secs_f64() * rate;
        let most = later.replied.saturating_duration_since(self.requested).as_secs_f64() * rate;
        let shown = later.shown.as_secs_f64() - self.shown.as_secs_f64();
        shown < least - ROUNDING_S || shown > most + ROUNDING_S
    }
}

/// The format that the library reads.
impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{:+.6} x{}", self.offset_s, self.rate)
    }
}

fn clean_up_in(shared: &Path, is_gone: impl Fn(u32) -> bool) {
    for entry in fs::read_dir(shared).into_iter().flatten().flatten() {
        let name = entry.file_name();
        let process = name.to_str().and_then(|name| {
            let number = name.strip_prefix("faketime_shm_");
            number.or_else(|| name.strip_prefix("sem.faketime_sem_"))?.parse().ok()
        });
        if process.is_some_and(&is_gone) {
            // Fails if the file belongs to another user.
            let _ = fs::remove_file(entry.path());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    #[test]
    fn clock_never_goes_back_wherever_its_start_was() {
        let rates = [0.25, 0.5, 1.0, 1.25, 4.0];
        for (before, after) in rates.into_iter().flat_map(|a| rates.map(|b| (a, b))) {
            let line = Line { offset_s: -3.0, rate: before };
            for jump in [ms(0), ms(2_000)] {
                let next = line.followed_by(after, jump, ms(10_000), ms(10_050));
                for elapsed_s in [10.0, 10.02, 10.05] {
                    let at = |line: Line| line.offset_s + line.rate * elapsed_s;
                    let ahead_s = at(next) - at(line) - jump.as_secs_f64();
                    assert!((-1e-9..0.2).contains(&ahead_s), "{before} {after}: {ahead_s}");
                }
            }
        }
    }

    #[test]
    fn reading_is_inconsistent_only_if_the_rate_cannot_explain_it() {
        let start = Instant::now();
        // Milliseconds of the request, the reply and the shown time.
        let read = |requested, replied, shown| Reading {
            requested: start + ms(requested),
            replied: start + ms(replied),
            shown: ms(shown),
        };
        let first = read(0, 4, 1_000);
        for (later, rate, is_off) in [
            (read(100, 101, 1_100), 1.0, false),
            (read(100, 101, 1_096), 1.0, false),
            (read(100, 101, 1_101), 1.0, false),
            (read(100, 101, 1_104), 1.0, true),
            (read(100, 101, 1_090), 1.0, true),
            (read(100, 101, 1_025), 0.25, false),
            (read(100, 101, 1_400), 1.0, true),
            (read(100, 900, 1_400), 1.0, false),
        ] {
            assert_eq!(first.contradicts(&later, rate), is_off, "{later:?}");
        }
    }

    #[test]
    fn clock_set_to_its_old_rate_is_not_off() {
        let dir = tempfile::tempdir().expect("a directory");
        let library = Library { preload: String::new() };
        let file = dir.path().join("clock");
        let clock = Clock::of(&mut Command::new("node"), &library, file, 100);
        let (mut clock, start) = (clock.expect("ours"), Instant::now() + ms(1_000));
        clock.read(start, start, ms(0));
        // The new rate, the shown time ten seconds later, and whether the clock has changed.
        for (percent, shown_ms, is_off, at_ms) in
            [(400, 40_000, true, 10_000), (100, 50_000, true, 20_000), (100, 60_000, false, 30_000)]
        {
            clock.set(percent, ms(0)).expect("ours");
            clock.read(start + ms(at_ms), start + ms(at_ms), ms(shown_ms));
            assert_eq!(clock.is_off(), is_off, "{percent} % until {at_ms} ms");
        }
    }

    #[test]
    fn shared_memory_is_removed_only_for_dead_processes() {
        let shared = tempfile::tempdir().expect("a directory");
        for process in [7, 8] {
            for name in [format!("faketime_shm_{process}"), format!("sem.faketime_sem_{process}")] {
                fs::write(shared.path().join(name), "").expect("ours");
            }
        }
        fs::write(shared.path().join("faketime_shm_x"), "").expect("ours");
        clean_up_in(shared.path(), |process| process == 7);
        let left = fs::read_dir(shared.path()).expect("a directory");
        let left = left.map(|entry| entry.expect("an entry").file_name().into_string());
        let mut left: Vec<String> = left.map(|name| name.expect("plain")).collect();
        left.sort();
        assert_eq!(left, ["faketime_shm_8", "faketime_shm_x", "sem.faketime_sem_8"]);
    }

    #[test]
    fn line_has_the_format_of_the_library() {
        let written = |offset_s, rate| Line { offset_s, rate }.to_string();
        assert_eq!(written(0.0, 1.0), "+0.000000 x1\n");
        assert_eq!(written(-2.5, 0.25), "-2.500000 x0.25\n");
    }
}

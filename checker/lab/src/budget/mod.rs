//! Limits on what the nodes of a run may use, so that a runaway node cannot exhaust the machine.
//!
//! The parts of a run share one [`Meter`]. Disks and networks report to it as soon as they reach a
//! limit. Nodes write real files without the checker, so [`Meter::poll`] measures those.
//!
//! When a budget is exceeded, the checker kills the nodes, checks the history so far, and writes
//! `results.json`. Some budgets have further rules:
//!
//! - `disk`: each file counts as its data plus 4 KiB, and holes in sparse files do not count. A
//!   real disk is measured only at intervals, so a node can briefly exceed its budget.
//! - `log`: if `messages.jsonl` exceeds it, the checker stops writing that file, and the run
//!   continues. A log line of more than 64 KiB may be split into several.
//! - `line`: it applies to standard output. For an embedded store, `nodes/N/long-line.txt` has the
//!   start of the line. For a client program, it is a mistake of the client, and the run continues.
//!   For a Maelstrom node, it is a breach of the protocol, and the verdict is crashed.
//! - `messages`: a Maelstrom message counts once per KiB, rounded up. TCP packets do not count,
//!   because TCP sends no faster than its receiver reads.
//! - `stall`: the start of the nodes may take three times as long.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Instant;

use quorate_client::wire::NodeId;
use quorate_scheduler::guest::{self, Halt};
use serde::{Deserialize, Serialize};

use crate::lock::lock;

mod files;
mod memory;

use files::WatchedFiles;
pub use files::{FILE_BYTES, Watched};
pub use memory::{limit_arenas, usable_memory_bytes};

/// The limits of one run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct Budgets {
    /// The data directory of each node.
    pub disk_bytes: u64,
    /// The log of each node, that of all clients, and the journal of messages.
    pub log_bytes: u64,
    /// One line on the standard output of a program, and the whole output of a command.
    pub line_bytes: u64,
    /// The datagrams or Maelstrom messages of the run.
    pub messages: u64,
    /// The messages that wait in the checker at one time.
    pub queue_bytes: u64,
    /// The real time for one virtual second.
    pub stall_s: u64,
}

impl Default for Budgets {
    fn default() -> Budgets {
        Budgets {
            disk_bytes: 4 << 30,
            log_bytes: 256 << 20,
            line_bytes: 16 << 20,
            // A useful limit depends on the load.
            messages: u64::MAX,
            queue_bytes: 512 << 20,
            stall_s: 60,
        }
    }
}

/// The use that has exceeded its budget.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Excess {
    /// The data directory of a node.
    Disk(NodeId),
    /// The log of a node.
    Log(NodeId),
    /// The standard error of the client programs.
    ClientLog,
    /// A line of an embedded store.
    Line(NodeId),
    /// The output of a command of the description.
    CommandOutput(NodeId),
    /// The lines of assertions of all programs.
    Assertions,
    /// The number of messages.
    Messages,
    /// The size of the waiting messages.
    Queue,
    /// The real time of a deterministic run.
    RealTime(Halt),
}

/// The first excess of a run. Its `Display` is a sentence with the remedy.
#[derive(Clone, Copy, Debug)]
pub struct Exceeded {
    /// The use.
    pub excess: Excess,
    /// The latest time at which the use was known to be within its budget.
    pub since: Instant,
    budgets: Budgets,
}

/// Records the first budget that a run exceeds. Clones share their state.
#[derive(Clone, Debug, Default)]
pub struct Meter(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    budgets: Budgets,
    exceeded: OnceLock<Exceeded>,
    messages: AtomicU64,
    files: Mutex<WatchedFiles>,
}

impl Meter {
    /// Creates the meter of a run that has used nothing yet.
    pub fn new(budgets: Budgets) -> Meter {
        Meter(Arc::new(Shared { budgets, ..Shared::default() }))
    }

    /// The limits.
    pub fn budgets(&self) -> Budgets {
        self.0.budgets
    }

    /// The first excess that was reported or measured.
    pub fn exceeded(&self) -> Option<Exceeded> {
        self.0.exceeded.get().copied()
    }

    /// Records an excess that happens now.
    pub fn report(&self, excess: Excess) {
        self.report_since(excess, Instant::now());
    }

    /// Adds to the number of messages.
    pub fn count_messages(&self, count: u64) {
        if self.0.messages.fetch_add(count, Ordering::Relaxed) + count > self.0.budgets.messages {
            self.report(Excess::Messages);
        }
    }

    /// Returns whether a queue may have this size. If not, records the excess.
    pub fn allows_queue(&self, size_bytes: usize) -> bool {
        let is_allowed = size_bytes as u64 <= self.0.budgets.queue_bytes;
        if !is_allowed {
            self.report(Excess::Queue);
        }
        is_allowed
    }

    /// Adds a file or a directory to those that are measured. It need not exist yet.
    pub fn watch(&self, watched: Watched) {
        lock(&self.0.files).add(watched);
    }

    /// As [`Meter::measure`], unless the previous measurement is recent.
    pub fn poll(&self) -> Option<Exceeded> {
        let is_due = lock(&self.0.files).is_due();
        if is_due { self.measure() } else { self.exceeded() }
    }

    /// Measures the watched files, reads the counters of the scheduler, and returns the first excess.
    pub fn measure(&self) -> Option<Exceeded> {
        let mut files = lock(&self.0.files);
        if self.exceeded().is_none() {
            let since = files.measured_at();
            let halt = guest::halt();
            if let Some(excess) = files.find_excess(&self.0.budgets) {
                self.report_since(excess, since);
            } else if let Some(halt) = halt {
                self.report_since(
                    Excess::RealTime(halt),
                    Instant::now() - guest::time_since_halt(),
                );
            }
            self.count_messages(guest::take_datagram_count());
        }
        self.exceeded()
    }

    /// Frees the space of the files that have exceeded their budget. Stop the nodes first.
    pub fn discard_excess(&self) {
        if let Some(exceeded) = self.exceeded() {
            lock(&self.0.files).discard(exceeded.excess);
        }
    }

    fn report_since(&self, excess: Excess, since: Instant) {
        if self.0.exceeded.set(Exceeded { excess, since, budgets: self.0.budgets }).is_ok() {
            // A node that ignores its errors could keep the virtual time from passing.
            guest::end_soon();
        }
    }
}

impl fmt::Display for Exceeded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Budgets { messages, stall_s, .. } = self.budgets;
        let disk = Size(self.budgets.disk_bytes);
        let log = Size(self.budgets.log_bytes);
        let line = Size(self.budgets.line_bytes);
        let queue = Size(self.budgets.queue_bytes);

        let (cause, option) = match self.excess {
            Excess::Disk(NodeId(node)) => {
                (format!("n{node} has stored more than {disk} on its disk"), "disk=SIZE")
            }
            Excess::Log(NodeId(node)) => {
                (format!("n{node} has printed more than {log} to its log"), "log=SIZE")
            }
            Excess::ClientLog => {
                (format!("the clients have printed more than {log} to their log"), "log=SIZE")
            }
            Excess::Line(NodeId(node)) => {
                (format!("n{node} has printed a line of more than {line}"), "line=SIZE")
            }
            Excess::CommandOutput(NodeId(node)) => {
                (format!("a command on n{node} has printed more than {line}"), "line=SIZE")
            }
            Excess::Assertions => {
                (format!("the programs have written more than {log} of assertions"), "log=SIZE")
            }
            Excess::Messages => (
                format!("the nodes have flooded the network with over {messages} messages"),
                "messages=N",
            ),
            Excess::Queue => {
                (format!("more than {queue} of messages wait in the network"), "queue=SIZE")
            }
            Excess::RealTime(Halt::Stalled) => (
                format!("a program is so busy that one virtual second took over {stall_s} s"),
                "stall=SECONDS",
            ),
            Excess::RealTime(Halt::Interrupted) => {
                return f.write_str(
                    "the run was interrupted, and its programs were too busy for the final checks",
                );
            }
        };
        write!(f, "{cause}; if that is intended, raise the limit with --budget {option}")
    }
}

/// A number of bytes, which is displayed in the largest unit that divides it.
pub struct Size(pub u64);

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (shift, unit) in [(30, "GiB"), (20, "MiB"), (10, "KiB")] {
            if self.0.is_multiple_of(1 << shift) {
                return write!(f, "{} {unit}", self.0 >> shift);
            }
        }
        write!(f, "{} bytes", self.0)
    }
}

//! Measures the files that nodes and clients write without passing through the checker.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Weak;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_scheduler::guest;

use super::{Budgets, Excess};

/// The bytes that each file counts in addition to its contents, so that empty files have a limit too.
pub const FILE_BYTES: u64 = 4096;

/// The shortest interval between two measurements in real time.
const INTERVAL: Duration = Duration::from_millis(100);

/// The interval in virtual time. It can be longer, because the file systems there have limits.
const VIRTUAL_INTERVAL: Duration = Duration::from_secs(1);

/// The pause after a measurement, as a multiple of its duration. It spares the processor.
const PAUSE_FACTOR: u32 = 30;

/// The bytes that remain of each log after one has exceeded its budget.
const KEPT_LOG_BYTES: u64 = 1 << 20;

/// A file or a directory that counts against a budget.
#[derive(Debug)]
pub enum Watched {
    /// A data directory that is not a simulated disk.
    Data(NodeId, PathBuf),
    /// The log of a node.
    Log(NodeId, PathBuf),
    /// The log of all client programs.
    ClientLog(PathBuf),
    /// The standard error of one client program. Those of all running programs count together.
    ClientErrors(Weak<File>),
    /// The file that the node of an embedded store creates if a line is too long.
    LongLine(NodeId, PathBuf),
}

#[derive(Debug)]
pub(super) struct WatchedFiles {
    all: Vec<Watched>,
    /// The start of the latest measurement.
    measured_at: Instant,
    interval: Duration,
}

impl Default for WatchedFiles {
    fn default() -> WatchedFiles {
        WatchedFiles { all: Vec::new(), measured_at: Instant::now(), interval: INTERVAL }
    }
}

impl WatchedFiles {
    pub(super) fn add(&mut self, watched: Watched) {
        let is_closed = |watched: &Watched| matches!(watched, Watched::ClientErrors(file) if file.strong_count() == 0);
        self.all.retain(|watched| !is_closed(watched));
        self.all.push(watched);
    }

    pub(crate) fn measured_at(&self) -> Instant {
        self.measured_at
    }

    pub(super) fn is_due(&self) -> bool {
        self.measured_at.elapsed() >= self.interval
    }

    pub(crate) fn find_excess(&mut self, budgets: &Budgets) -> Option<Excess> {
        self.measured_at = Instant::now();
        let mut client_bytes = 0;
        let excess = self.all.iter().find_map(|watched| match watched {
            Watched::Data(node, dir) => {
                holds_more_than(dir, budgets.disk_bytes).then_some(Excess::Disk(*node))
            }
            Watched::Log(node, file) => {
                (size_bytes(file) > budgets.log_bytes).then_some(Excess::Log(*node))
            }
            Watched::ClientLog(file) => {
                (size_bytes(file) > budgets.log_bytes).then_some(Excess::ClientLog)
            }
            Watched::ClientErrors(file) => {
                client_bytes += file.upgrade()?.metadata().ok()?.len();
                (client_bytes > budgets.log_bytes).then_some(Excess::ClientLog)
            }
            Watched::LongLine(node, file) => file.exists().then_some(Excess::Line(*node)),
        });

        self.interval = if guest::is_scheduled() {
            VIRTUAL_INTERVAL
        } else {
            (self.measured_at.elapsed() * PAUSE_FACTOR).clamp(INTERVAL, 20 * INTERVAL)
        };
        excess
    }

    /// Deletes the data, or cuts the logs, of all nodes: the others are usually close to the limit.
    /// After an error, only the space stays in use.
    pub(super) fn discard(&self, excess: Excess) {
        for watched in &self.all {
            match (excess, watched) {
                (Excess::Disk(_), Watched::Data(_, dir)) => {
                    let _ = fs::remove_dir_all(dir);
                }
                (Excess::Log(_), Watched::Log(_, log))
                | (Excess::ClientLog, Watched::ClientLog(log)) => {
                    let kept_bytes = size_bytes(log).min(KEPT_LOG_BYTES);
                    let _ = File::options()
                        .write(true)
                        .open(log)
                        .and_then(|log| log.set_len(kept_bytes));
                }
                _ => {}
            }
        }
    }
}

fn size_bytes(file: &Path) -> u64 {
    file.metadata().map_or(0, |metadata| metadata.len())
}

/// Whether the files below `dir` take more space than `limit_bytes`. Holes take none, and the hard
/// links of a file share its space.
fn holds_more_than(dir: &Path, limit_bytes: u64) -> bool {
    const BLOCK_BYTES: u64 = 512;
    let mut total_bytes = 0;
    let mut directories = vec![dir.to_path_buf()];
    while let Some(directory) = directories.pop() {
        // The node may remove any file meanwhile.
        for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
            let Ok(metadata) = entry.metadata() else { continue };
            total_bytes += FILE_BYTES + metadata.blocks() * BLOCK_BYTES / metadata.nlink().max(1);
            if total_bytes > limit_bytes {
                return true;
            }
            if metadata.is_dir() {
                directories.push(entry.path());
            }
        }
    }
    false
}

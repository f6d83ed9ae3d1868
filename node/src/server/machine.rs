//! The real [`Host`] of a driver: a thread for each kind of job, and the files of the data directory.

use super::applier::{self, Applier};
use super::recorder::{self, Recorder};
use super::saver::{self, Saver};
use super::{logging, memory};
use crate::driver::host::{Host, Job, JobResult, Statistics};
use crate::driver::saves::Order;
use crate::history;
use crate::identity::DataDir;
use crate::protocol::{GroupId, Index};
use crate::snapshot::{self, Images};
use crate::socket::{KernelDrops, Traffic};
use crate::storage::{Disk, Storage};
use crate::wal::batcher::Batch;
use crate::wal::segments::{Commit, Progress, Segments};
use crate::wal::{SyncMode, Waker, Writer};
use quorate_client::config::Refresher;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use std::{fs, io};

/// The longest time for which a node that stops waits for the identity file, whose disk may be full.
/// If it is not written, damage to the last records of the log may go unnoticed.
const LAST_RECORD: Duration = Duration::from_secs(1);

/// The open files of a data directory.
pub(crate) struct Files {
    pub path: PathBuf,
    pub dir: DataDir<Disk>,
    pub segments: Segments<Disk>,
    pub history: Option<history::Files>,
}

pub(crate) struct Machine {
    log: Writer<Disk>,
    saver: Saver,
    applier: Applier,
    recorder: Recorder,
    refresher: Refresher,
    is_urgent: Arc<AtomicBool>,
    /// The data directory.
    pub data: PathBuf,
    pub kernel_drops: KernelDrops,
    /// The counts of the socket after the last turn.
    pub traffic: Traffic,
}

impl Machine {
    /// Starts the threads. They use `waker` when they have a result.
    pub(crate) fn new(
        files: Files,
        sync: SyncMode,
        refresher: Refresher,
        kernel_drops: KernelDrops,
        waker: &Arc<mio::Waker>,
    ) -> io::Result<Machine> {
        let wake = || -> Waker {
            let waker = waker.clone();
            // If waking fails, the loop continues at its next heartbeat.
            Box::new(move || drop(waker.wake()))
        };
        let mut log = Writer::here(files.segments);
        log.await_room();
        if sync == SyncMode::Always {
            log = log.into_background(wake())?;
        }
        let images = Images::new(Disk, &files.path);
        Ok(Machine {
            log,
            is_urgent: images.is_urgent.clone(),
            saver: saver::start(images, files.history, wake())?,
            applier: applier::start(wake())?,
            recorder: recorder::start(files.dir, wake())?,
            refresher,
            data: files.path,
            kernel_drops,
            traffic: Traffic::default(),
        })
    }

    /// Sets whether snapshots are saved without pauses.
    pub(crate) fn set_urgent(&self, is_urgent: bool) {
        self.is_urgent.store(is_urgent, Ordering::Relaxed);
    }

    /// Syncs and closes the log, and records its end.
    pub(crate) fn close(self) -> io::Result<()> {
        self.recorder.give((None, self.log.close()?));
        self.recorder.finish(LAST_RECORD)
    }
}

impl Host for Machine {
    fn start(&mut self, job: Job) {
        match job {
            Job::Snapshots(order) => {
                if matches!(order, Order::Collect) {
                    memory::collect();
                }
                self.saver.give(order);
            }
            Job::Apply(entry) => self.applier.give(entry),
            Job::Record(stored, log) => self.recorder.give((Some(stored), log)),
            Job::Resolve => self.refresher.start(Instant::now()),
        }
    }

    fn next_result(&mut self) -> io::Result<Option<JobResult>> {
        if let Some(stored) = self.recorder.result()? {
            return Ok(Some(JobResult::Recorded(stored)));
        }
        if let Some((node, addresses)) = self.refresher.result() {
            return Ok(Some(JobResult::Resolved(node, addresses)));
        }
        if let Some(result) = self.saver.result()? {
            return Ok(Some(result));
        }
        Ok(self.applier.result()?.map(JobResult::Applied))
    }

    fn write_log(&mut self, batch: &mut Batch) -> io::Result<()> {
        self.log.hand_over(batch)
    }

    fn log_progress(&mut self) -> io::Result<Progress> {
        self.log.write_here()?;
        self.log.progress()
    }

    fn take_commits(&mut self) -> Vec<Commit> {
        self.log.take_commits()
    }

    fn read_part(&mut self, path: &Path, part: Range<u64>) -> io::Result<Vec<u8>> {
        Disk.read_part(path, part)
    }

    fn resident_bytes(&self) -> u64 {
        memory::resident_bytes()
    }

    fn random(&mut self) -> u32 {
        getrandom::u32().expect("the start has drawn random numbers, too")
    }

    fn statistics(&self) -> Statistics {
        Statistics {
            traffic: self.traffic,
            sync_times: self.log.syncs(),
            sync_histogram: self.log.sync_histogram(),
            dropped_log_lines: logging::dropped_lines(),
        }
    }

    fn kernel_drops(&self) -> Option<u64> {
        self.kernel_drops.count()
    }

    fn snapshot_file_bytes(&self, group: GroupId, index: Index) -> u64 {
        fs::metadata(self.data.join(snapshot::name(group, index))).map_or(0, |file| file.len())
    }
}

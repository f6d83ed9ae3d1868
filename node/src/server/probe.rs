//! The way of a [`Sample`] from the loop of the node to the thread of a scraper.

use super::machine::Machine;
use crate::driver::sample::Sample;
use crate::driver::status::Process;
use crate::kv::mvcc::LEVEL_MAX;
use crate::metrics::{Kind, Page, process};
use crate::protocol::NodeId;
use crate::socket::KernelDrops;
use mio::Waker;
use std::fmt;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, SyncSender};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime};

/// How long a scraper waits for the loop. By default, Prometheus waits for 10 s.
const PATIENCE: Duration = Duration::from_secs(8);

/// Reads the metrics of a node from any other thread.
pub struct Probe {
    is_wanted: Arc<AtomicBool>,
    /// Only scrapers take this lock, so the loop never waits for it.
    samples: Mutex<Receiver<Sample>>,
    waker: Arc<Waker>,
    node: NodeId,
    cluster_name: String,
    data: PathBuf,
    kernel_drops: KernelDrops,
    started: SystemTime,
}

/// The loop's end of a [`Probe`].
pub(crate) struct Sampler {
    is_wanted: Arc<AtomicBool>,
    samples: SyncSender<Sample>,
}

/// The loop of the node has stopped, or hangs. Old numbers would show a healthy node.
#[derive(Debug)]
pub struct Unresponsive;

/// Returns both ends. `waker` wakes the loop.
pub(crate) fn connect(
    process: &Process,
    machine: &Machine,
    cluster_name: &str,
    waker: Arc<Waker>,
) -> (Probe, Sampler) {
    let (is_wanted, (sender, receiver)) = (Arc::<AtomicBool>::default(), mpsc::sync_channel(1));
    let probe = Probe {
        is_wanted: is_wanted.clone(),
        samples: Mutex::new(receiver),
        waker,
        node: process.node,
        cluster_name: cluster_name.to_owned(),
        data: machine.data.clone(),
        kernel_drops: machine.kernel_drops,
        started: SystemTime::now() - process.started.elapsed(),
    };
    (probe, Sampler { is_wanted, samples: sender })
}

impl Probe {
    /// Returns the metrics of the node and its process. Blocks until the next turn of the loop.
    pub fn page(&self) -> Result<Page, Unresponsive> {
        self.sample().map(|sample| self.write(&sample))
    }

    /// As [`Probe::page`], with three metrics of etcd that mean the same in a cluster with one group.
    pub fn page_for_etcd(&self) -> Result<Page, Unresponsive> {
        let sample = self.sample()?;
        let mut page = self.write(&sample);
        sample.write_as_etcd(&mut page);
        Ok(page)
    }

    fn sample(&self) -> Result<Sample, Unresponsive> {
        let deadline = Instant::now() + PATIENCE;
        let samples = self.samples.lock().unwrap_or_else(PoisonError::into_inner);
        // An earlier scraper may have given up before its sample came.
        let _ = samples.try_recv();
        self.is_wanted.store(true, Ordering::SeqCst);
        // If this fails, the next heartbeat wakes the loop.
        let _ = self.waker.wake();
        let remaining = deadline.saturating_duration_since(Instant::now());
        samples.recv_timeout(remaining).map_err(|_| Unresponsive)
    }

    fn write(&self, sample: &Sample) -> Page {
        let mut page = Page::default();
        page.family(Kind::Gauge, "quorate_build_info", "The program; always 1.")
            .add(&[("version", &env!("CARGO_PKG_VERSION")), ("level_max", &LEVEL_MAX)], 1);
        page.family(Kind::Gauge, "quorate_node_info", "The node; always 1.")
            .add(&[("node", &self.node.0), ("cluster_name", &self.cluster_name)], 1);
        sample.write(&mut page, self.kernel_drops.count());
        if let Ok(disk) = rustix::fs::statvfs(&self.data) {
            let bytes = |blocks: u64| blocks.saturating_mul(disk.f_frsize);
            let help = "Size of the file system of the data directory.";
            page.gauge("quorate_disk_size_bytes", help, bytes(disk.f_blocks));
            let help = "Free space in that file system, for users other than root.";
            page.gauge("quorate_disk_available_bytes", help, bytes(disk.f_bavail));
        }
        process::write(&mut page, self.started);
        page
    }
}

impl Sampler {
    /// Takes a sample if a scraper waits for one.
    pub(crate) fn serve(&self, sample: impl FnOnce() -> Sample) {
        if self.is_wanted.load(Ordering::SeqCst) {
            self.is_wanted.store(false, Ordering::SeqCst);
            let _ = self.samples.try_send(sample());
        }
    }
}

impl fmt::Display for Unresponsive {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the loop of the node does not turn; read its log, and check its disk")
    }
}

impl std::error::Error for Unresponsive {}

//! Starts a node on a copy of its disk, and crashes one at the call of such a copy.

use std::io;
use std::process::ExitStatus;
use std::sync::atomic::Ordering;
use std::thread;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_lab::disk::{DiskState, Watch};

use quorate_scheduler::guest;

use super::{Node, Nodes};

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// How long a node is watched after it has opened its port. Many read their files only then.
const SETTLING_TIME: Duration = Duration::from_millis(400);

/// A node with peers is watched for this much longer, as far as a quarter of the real time of its start allows.
const SETTLING_TIME_MAX: Duration = Duration::from_secs(5);
const REAL_SETTLING_TIME_MIN: Duration = Duration::from_millis(20);

/// The result of the start of a node without its peers.
pub enum LoneStart {
    /// It runs. If it has no peers, it also serves.
    Runs,
    /// It has exited.
    Exited(ExitStatus),
    /// It has not opened its port in time, or has no peers and does not serve.
    Silent,
}

#[derive(Clone, Copy)]
pub(super) struct PendingCrash {
    /// `None` for a kill.
    power_loss_seed: Option<u64>,
    has_process_ended: bool,
}

impl Nodes {
    /// Sets the watch of each disk.
    pub fn watch_disks(&self, watch_of: impl Fn(NodeId) -> Option<Watch>) {
        self.has_watches.store(true, Ordering::Relaxed);
        for id in self.ids() {
            if let Some(disk) = self.disk(id) {
                disk.set_watch(watch_of(id));
            }
        }
    }

    /// Kills a node, which then stays down until [`Nodes::finish_crash`]. Any thread may call it.
    pub fn start_crash(&self, id: NodeId, power_loss_seed: Option<u64>) {
        let crash = PendingCrash { power_loss_seed, has_process_ended: false };
        self.with_node(id, |node| node.crash = Some(crash));
        if power_loss_seed.is_some() {
            self.set_power(id, false);
        }
        self.kill(id);
        self.with_node(id, |node| {
            node.crash = Some(PendingCrash { has_process_ended: true, ..crash })
        });
    }

    /// Undoes the unsynced changes after a power loss, and lets the node start again. Call it from the main thread.
    pub fn finish_crash(&self, id: NodeId) -> io::Result<()> {
        while self.with_node(id, |node| node.crash.is_some_and(|crash| !crash.has_process_ended)) {
            thread::sleep(POLL_INTERVAL);
        }
        let seed = self.with_node(id, |node| node.crash.take()?.power_loss_seed);
        if let Some((seed, disk)) = seed.zip(self.disk(id)) {
            disk.seed_power_loss(seed);
            self.cut_power(id, disk, true)?;
        }
        Ok(())
    }

    /// Kills a node, or forgets that it has exited.
    pub fn discard_process(&self, id: NodeId) {
        self.kill(id);
        self.with_node(id, Node::stop);
    }

    /// Replaces the files of a node that is down, starts it, and watches it for up to `timeout`.
    pub fn start_on(
        &self,
        id: NodeId,
        files: &DiskState,
        timeout: Duration,
    ) -> io::Result<LoneStart> {
        assert!(self.process(id).is_none(), "two processes must not share a disk");
        self.disk(id).ok_or(io::ErrorKind::NotFound)?.restore(files)?;
        self.start(id).map_err(|error| io::Error::other(error.to_string()))?;

        let started = Instant::now();
        let real_start = guest::real_time();
        let mut is_up = false;
        while !is_up && self.is_alive(id) && started.elapsed() < timeout {
            thread::sleep(POLL_INTERVAL.max(started.elapsed() / 4));
            is_up =
                self.is_listening(id) != Some(false) && (self.ids().len() > 1 || self.is_ready(id));
        }
        if is_up {
            thread::sleep(SETTLING_TIME);
            // An idle node costs little real time.
            let real_end = guest::real_time()
                + REAL_SETTLING_TIME_MIN.max((guest::real_time() - real_start) / 4);
            let end = Instant::now() + SETTLING_TIME_MAX;
            while self.ids().len() > 1
                && self.is_alive(id)
                && Instant::now() < end
                && guest::real_time() < real_end
            {
                thread::sleep(SETTLING_TIME);
            }
        }

        Ok(match self.with_node(id, Node::exit_status) {
            Some(status) => LoneStart::Exited(status),
            None if is_up => LoneStart::Runs,
            None => LoneStart::Silent,
        })
    }

    /// The node whose crash has started, and is not finished.
    pub(super) fn crashed_node(&self) -> Option<NodeId> {
        self.ids().into_iter().find(|id| self.with_node(*id, |node| node.crash.is_some()))
    }

    /// Starts that node, and gives it time to serve. Returns whether it still runs.
    pub(super) fn restart_after_crash(&self, id: NodeId) -> io::Result<bool> {
        self.finish_crash(id)?;
        self.start(id).map_err(|error| io::Error::other(error.to_string()))?;
        let deadline = Instant::now() + self.start_timeout();
        while self.is_alive(id) && !self.is_ready(id) && Instant::now() < deadline {
            thread::sleep(SETTLING_TIME);
        }
        Ok(self.is_alive(id))
    }

    /// Without watches it makes no call, so that stored runs repeat.
    pub(super) fn suspend_watches(&self, is_suspended: bool) {
        if self.has_watches.load(Ordering::Relaxed) {
            for disk in self.disks(&self.ids()) {
                disk.suspend_watch(is_suspended);
            }
        }
    }
}

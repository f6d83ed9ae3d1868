//! Starts a node on a copy of its disk, and crashes one at the call of such a copy.

use std::io;
use std::process::ExitStatus;
use std::sync::atomic::Ordering;
use std::thread;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_lab::internal::disk::{DiskState, Watch};

use super::{Node, Nodes, System};

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// How long a node is watched after it has opened its port. Many read their files only then.
const SETTLING_TIME: Duration = Duration::from_millis(400);

/// The result of the start of a node without its peers.
pub enum LoneStart {
    /// It runs. If it has no peers, it also serves.
    Runs,
    /// It has exited.
    Exited(ExitStatus),
    /// It has not opened its port in time, or has no peers and does not serve.
    Silent,
}

#[doc(hidden)]
impl<S: System + ?Sized> Nodes<S> {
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
    pub fn start_crash(&self, id: NodeId, is_power_loss: bool) {
        self.with_node(id, |node| node.is_held = true);
        if is_power_loss {
            self.set_power(id, false);
        }
        self.kill(id);
    }

    /// Undoes unsynced changes if the crash has the seed of a power loss, and lets the node start again.
    pub fn finish_crash(&self, id: NodeId, power_loss_seed: Option<u64>) -> io::Result<()> {
        if let Some((seed, disk)) = power_loss_seed.zip(self.disk(id)) {
            disk.seed_power_loss(seed);
            self.cut_power(id, disk, true)?;
        }
        self.with_node(id, |node| node.is_held = false);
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
        let mut is_up = false;
        while !is_up && self.is_alive(id) && started.elapsed() < timeout {
            thread::sleep(POLL_INTERVAL.max(started.elapsed() / 4));
            is_up = self.system.is_listening(id) != Some(false)
                && (self.ids().len() > 1 || self.is_ready(id));
        }
        if is_up {
            thread::sleep(SETTLING_TIME);
        }

        Ok(match self.with_node(id, Node::exit_status) {
            Some(status) => LoneStart::Exited(status),
            None if is_up => LoneStart::Runs,
            None => LoneStart::Silent,
        })
    }

    /// Without watches it makes no call, so that stored runs repeat.
    pub(super) fn expect_join(&self, id: NodeId) {
        if self.has_watches.load(Ordering::Relaxed)
            && let Some(disk) = self.disk(id)
        {
            disk.expect_join();
        }
    }
}

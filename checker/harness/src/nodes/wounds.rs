//! Looks after nodes whose disks have failed. Such a node runs on. If it ends or does not serve, it is
//! restarted; after some faults, it may also refuse to start.

use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;

use super::{Error, Nodes, System};
use crate::disk::DiskFault;
use crate::faults::Kind;
use crate::lock::lock;
use crate::stdio;

/// For how long a node may end after a fault of its disk.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Lasts {
    /// Its process may end. The next one must work.
    Process,
    /// Until a later process has served.
    Recovery,
    /// The disk has wrong data, which the node may read at any time.
    Run,
}

#[derive(Clone, Copy)]
pub(super) struct Wound {
    cause: Kind,
    lasts: Lasts,
    /// The time since which the node could have served. `None` if it has.
    watched: Option<Instant>,
    /// Number of its restarts since it last served.
    restarts: u32,
    /// Whether its process is still the one that has met the fault.
    is_same_process: bool,
    is_given_up: bool,
}

/// What the load shows of a system's health.
#[derive(Clone, Copy)]
pub struct Health {
    /// The time since which no fault is active.
    pub calm_since: Option<Instant>,
    /// The time of the latest successful write.
    pub written: Instant,
    /// How long a sound system may need to serve again.
    pub grace: Duration,
}

/// The checker's own part of the interface.
#[doc(hidden)]
impl<S: System + ?Sized> Nodes<S> {
    /// Restarts the nodes that have ended after a fault of their disk, and with `health` also those that do
    /// not serve. Call it often, from the main thread.
    pub fn tend(&self, health: Option<Health>) -> Result<(), Error> {
        let wounds = lock(&self.wounds).clone();
        for (id, wound) in wounds {
            let is_full = self.disk(id).is_some_and(|it| it.affected(DiskFault::Full).is_some());
            let is_held = is_full || lock(&self.exhausted).contains(&id);
            if is_held || wound.is_given_up || self.process(id).is_none() || self.is_frozen() {
                continue;
            }
            if !self.is_alive(id) {
                self.revive(id, wound, "has ended")?;
            } else if let Some(Health { calm_since: Some(calm), written, grace }) = health
                && let Some(since) = wound.watched.map(|watched| watched.max(calm))
                && since.elapsed() >= grace
                && !self.has_slow_start()
                && self.changing() != Some(id)
            {
                match written > since && self.is_ready(id) {
                    true => self.has_served(id),
                    false if self.has_silent_start() => self.watch_anew(id),
                    false => self.revive(id, wound, "does not serve")?,
                }
            }
        }
        Ok(())
    }

    /// The nodes that refuse to start after a fault that allows this, each with that fault.
    pub fn given_up(&self) -> Vec<(NodeId, Kind)> {
        let wounds = lock(&self.wounds);
        wounds.iter().filter(|(_, it)| it.is_given_up).map(|(id, it)| (*id, it.cause)).collect()
    }

    /// The nodes whose process has met a fault of its disk.
    pub fn wounded(&self) -> Vec<NodeId> {
        let wounds = lock(&self.wounds);
        let is_wounded = |id: &NodeId| wounds.get(id).is_some_and(|it| it.is_same_process);
        self.ids().into_iter().filter(|id| is_wounded(id) || self.meets_full_disk(*id)).collect()
    }
}

impl<S: System + ?Sized> Nodes<S> {
    /// Whether the disk of a node is full, and the node has noticed. A full disk excuses nothing before that.
    pub(super) fn meets_full_disk(&self, id: NodeId) -> bool {
        self.disk(id).is_some_and(|disk| disk.affected(DiskFault::Full) > Some(0))
    }

    /// Allows a node to end from now on.
    pub(super) fn wound(&self, id: NodeId, cause: Kind, lasts: Lasts) {
        let (watched, mut wounds) = (Some(Instant::now()), lock(&self.wounds));
        let older = wounds.get(&id).filter(|older| older.lasts > lasts || older.is_given_up);
        let (cause, lasts, is_given_up) =
            older.map_or((cause, lasts, false), |it| (it.cause, it.lasts, it.is_given_up));
        wounds.insert(
            id,
            Wound { cause, lasts, watched, restarts: 0, is_same_process: true, is_given_up },
        );
    }

    /// Notes that a node gets a new process.
    pub(super) fn renew(&self, id: NodeId) {
        if self.disk(id).is_none_or(|disk| disk.affected(DiskFault::Full).is_some()) {
            return;
        }
        let mut wounds = lock(&self.wounds);
        wounds.retain(|other, wound| *other != id || wound.lasts != Lasts::Process);
        if let Some(wound) = wounds.get_mut(&id) {
            (wound.watched, wound.is_same_process) = (Some(Instant::now()), false);
        }
    }

    fn watch_anew(&self, id: NodeId) {
        lock(&self.wounds).entry(id).and_modify(|wound| wound.watched = Some(Instant::now()));
    }

    fn has_served(&self, id: NodeId) {
        let mut wounds = lock(&self.wounds);
        wounds
            .retain(|other, it| *other != id || it.lasts != Lasts::Recovery || it.is_same_process);
        wounds.entry(id).and_modify(|wound| (wound.watched, wound.restarts) = (None, 0));
    }

    /// Restarts a node that is not ready, if a fault of its disk excuses that. Returns whether one does.
    pub(super) fn excuse(&self, id: NodeId) -> Result<bool, Error> {
        let Some(wound) = lock(&self.wounds).get(&id).copied() else { return Ok(false) };
        self.revive(id, wound, "does not serve").map(|()| true)
    }

    /// Starts a node again. Before the second time, undoes the damage to its disk, as an operator with a
    /// backup would. Gives up at the third.
    fn revive(
        &self,
        id: NodeId,
        Wound { cause, restarts, .. }: Wound,
        state: &str,
    ) -> Result<(), Error> {
        let node = self.running().remove(&id);
        node.into_iter().for_each(|node| self.end(node));
        let disk = self.disk(id).filter(|_| restarts > 0);
        let repaired = disk.map(|disk| disk.repair()).transpose();
        let repaired = repaired.map_err(Error::io(&super::data(&self.dir, id)))?.flatten();
        let is_given_up = restarts >= 2 && repaired.is_none();
        lock(&self.wounds)
            .entry(id)
            .and_modify(|it| (it.restarts, it.is_given_up) = (restarts + 1, is_given_up));
        let remedy = match repaired {
            Some(file) => format!("is restarted with {file} as it was before"),
            None if is_given_up => String::from("stays down"),
            None => String::from("is restarted"),
        };
        let line = format!("n{} {state} after {cause}, and {remedy}", id.0);
        if state != "has ended" {
            stdio::print_error(format_args!("checker: {line}"));
        }
        self.note(line);
        self.start(id)
    }

    pub(super) fn is_given_up(&self, id: NodeId) -> bool {
        lock(&self.wounds).get(&id).is_some_and(|wound| wound.is_given_up)
    }
}

//! The nodes of a scenario, and the commands for one of them: crashes, pauses, disks and
//! leadership.

use super::cluster::{Cluster, Failure};
use super::command::{NodeCommand, Options};
use crate::cluster::{ActiveNode, Node, WRITES_MAX, Writes, endless_writes};
use quorate_core::kv::Store;
use quorate_core::oracle::Violation;
use quorate_core::protocol::{
    self, Config, DiskId, GroupId, Input, Members, NodeId, Replica, Roster,
};
use std::collections::VecDeque;
use std::mem;

/// A node that is or may become a member, with its faults.
#[derive(Clone)]
pub(crate) struct ScenarioNode {
    pub config: Config,
    pub active: ActiveNode<Store>,
    pub is_paused: bool,
    /// Whether writes wait for the command `sync`. Otherwise they are durable at once.
    pub has_slow_disk: bool,
    /// Whether snapshots do not become durable.
    pub has_slow_saves: bool,
    /// Whether the node is not meant to start again.
    pub is_gone: bool,
    /// Whether its retransmission timer runs.
    pub(super) retransmits: bool,
    /// The requests that wait for the end of its pause.
    pub(super) waiting_requests: Vec<usize>,
    /// The syncs in progress, each of which has caused the next.
    nested_syncs: usize,
}

impl ScenarioNode {
    /// Creates a node that has never run.
    pub(super) fn new(id: NodeId, founders: &Members, options: &Options) -> ScenarioNode {
        let default = Config::new(GroupId(0), id, founders.clone());
        let priority = options.priorities.iter().rfind(|(node, _)| *node == id);
        let log_bytes_max = options.log_bytes.unwrap_or(default.log_bytes_max);
        let config = Config {
            priority: priority.map_or(default.priority, |(_, priority)| *priority),
            snapshot_every: options.snapshot_every,
            snapshot_bytes: options
                .snapshot_bytes
                .unwrap_or(default.snapshot_bytes.min(log_bytes_max / 4)),
            log_bytes_max,
            keep: options.keep.unwrap_or(default.keep),
            message_bytes: options
                .message_bytes
                .map_or(default.message_bytes, |size| size as usize),
            window_bytes: options.window_bytes.unwrap_or(default.window_bytes),
            ..default
        };
        ScenarioNode {
            config,
            // The cluster decides when each write is durable.
            active: ActiveNode::new(Node::default(), Writes::Later),
            is_paused: false,
            has_slow_disk: false,
            has_slow_saves: false,
            is_gone: false,
            retransmits: false,
            waiting_requests: Vec::new(),
            nested_syncs: 0,
        }
    }

    /// None while the node is down.
    pub(crate) fn replica(&self) -> Option<&Replica<Store>> {
        self.active.node.replica.as_ref()
    }

    pub(crate) fn takes_steps(&self) -> bool {
        self.replica().is_some() && !self.is_paused
    }

    pub(crate) fn leads(&self) -> bool {
        self.replica().is_some_and(Replica::leads)
    }

    pub(crate) fn is_wiped(&self) -> bool {
        self.replica().is_none() && self.active.node.disk.durable.summary().is_none()
    }

    /// Fails if the node is down.
    pub(super) fn running(&self) -> Result<&Replica<Store>, Failure> {
        let id = self.config.node;
        let start = if self.is_gone { "replace" } else { "restart" };
        self.replica()
            .ok_or_else(|| Failure::Impossible(format!("{id} is down; write `{start} {id}` first")))
    }

    pub(super) fn check_not_paused(&self) -> Result<(), Failure> {
        let id = self.config.node;
        if self.is_paused {
            return Err(Failure::Impossible(format!("{id} is paused; write `resume {id}` first")));
        }
        Ok(())
    }

    fn check_down(&self) -> Result<(), Failure> {
        let id = self.config.node;
        if self.replica().is_some() {
            return Err(Failure::Impossible(format!("{id} is running; write `crash {id}` first")));
        }
        Ok(())
    }
}

impl Cluster {
    pub(super) fn command_node(
        &mut self,
        id: NodeId,
        command: &NodeCommand,
    ) -> Result<(), Failure> {
        let needs_steps = matches!(
            command,
            NodeCommand::Elect
                | NodeCommand::Pause
                | NodeCommand::Disk { .. }
                | NodeCommand::Saves { .. }
                | NodeCommand::Sync { .. }
                | NodeCommand::Change { .. }
                | NodeCommand::HandOver(_)
        );
        if needs_steps {
            self.node(id).check_not_paused()?;
        }
        match *command {
            NodeCommand::Elect => self.elect(id),
            NodeCommand::Crash { kept } => self.crash(id, kept),
            NodeCommand::Restart => self.restart(id),
            NodeCommand::Pause => {
                self.node(id).running()?;
                self.node_mut(id).is_paused = true;
                Ok(())
            }
            NodeCommand::Resume => self.resume(id),
            NodeCommand::Wipe => self.wipe(id),
            NodeCommand::Replace => self.replace(id),
            NodeCommand::Retire => {
                if self.node(id).replica().is_some() {
                    self.crash(id, 0)?;
                }
                self.node_mut(id).is_gone = true;
                Ok(())
            }
            NodeCommand::Disk { is_slow } => {
                if !is_slow {
                    self.sync(id, usize::MAX)?;
                }
                self.node_mut(id).has_slow_disk = is_slow;
                self.sync_fast_disk(id)
            }
            NodeCommand::Saves { is_slow } => {
                self.node_mut(id).has_slow_saves = is_slow;
                self.sync(id, 0)
            }
            NodeCommand::Sync { count } => self.sync(id, count),
            NodeCommand::Change { ref voters, ref learners } => self.change(id, voters, learners),
            NodeCommand::HandOver(to) => {
                self.node(id).running()?;
                self.step(id, Input::HandOver(to))
            }
        }
    }

    /// Starts a node on an empty disk.
    pub(super) fn start_new(&mut self, id: NodeId) -> Result<(), Failure> {
        let config = self.node(id).config.clone();
        let store = Store::with_limits(self.limits);
        self.act(id, None, |active| active.create(config, store))
    }

    /// Completes the writes of a node, unless its disk is slow.
    pub(super) fn sync_fast_disk(&mut self, id: NodeId) -> Result<(), Failure> {
        let node = self.node_mut(id);
        if node.has_slow_disk {
            return Ok(());
        }
        // Each takes several frames of the stack.
        if node.nested_syncs > WRITES_MAX / 10 {
            return Err(endless_writes().into());
        }
        node.nested_syncs += 1;
        self.sync(id, usize::MAX)?;
        self.node_mut(id).nested_syncs -= 1;
        Ok(())
    }

    /// Makes the first `count` unsynced writes durable, and all snapshots if no write is left. Then
    /// reports them to the replica.
    fn sync(&mut self, id: NodeId, count: usize) -> Result<(), Failure> {
        let mut synced = None;
        for _ in 0..count {
            let disk = &mut self.node_mut(id).active.node.disk;
            let Some(write) = disk.sync().map_err(Violation::from)? else { break };
            if self.node(id).has_slow_disk {
                write.records.iter().for_each(|record| self.remark(format!("{id} syncs {record}")));
            }
            synced = Some(write.unsynced.synced());
        }
        let node = self.node_mut(id);
        let disk = &mut node.active.node.disk;
        let saves = disk.unsynced.is_empty() && !node.has_slow_saves;
        let saved = if saves { mem::take(&mut disk.saving) } else { VecDeque::new() };

        if let Some(synced) = synced {
            self.step(id, Input::Synced(synced))?;
        }
        for (index, image) in saved {
            self.node_mut(id).active.node.disk.store(index, image.clone());
            self.step(id, Input::SnapshotSaved { index, image })?;
        }
        Ok(())
    }

    fn elect(&mut self, id: NodeId) -> Result<(), Failure> {
        let replica = self.node(id).running()?;
        if replica.status().phase != "follower" || !replica.votes() {
            return Err(Failure::Impossible(format!(
                "{id} is not a follower that votes; elect another node"
            )));
        }
        let is_elected = self.act(id, None, |active| {
            let is_elected = active.elect()?;
            active.forget_heartbeats();
            // Its peers have not really replied.
            active.notices.suspicions.clear();
            Ok(is_elected)
        })?;
        if is_elected {
            Ok(())
        } else {
            Err(Failure::Unmet(format!("{id} takes no new ballot now")))
        }
    }

    /// Stops a node. Of the records that were not synced, the first `kept` survive.
    fn crash(&mut self, id: NodeId, kept: usize) -> Result<(), Failure> {
        self.node(id).running()?;
        self.clients.note_crash(id);
        let node = self.node_mut(id);
        if mem::take(&mut node.is_paused) {
            node.waiting_requests.clear();
            self.network.flying.retain(|flying| flying.is_held || flying.envelope.to != id);
        }
        let node = self.node_mut(id);
        node.retransmits = false;
        let records = node.active.node.crash(kept).map_err(Violation::from)?;
        for (position, record) in records.iter().enumerate() {
            let fate = if position < kept { "keeps" } else { "loses" };
            self.remark(format!("{id} {fate} {record}"));
        }
        Ok(())
    }

    /// Starts a node from its disk, or records why it refuses to start.
    fn restart(&mut self, id: NodeId) -> Result<(), Failure> {
        self.node(id).check_down()?;
        if self.node(id).is_gone && !self.node(id).is_wiped() {
            return Err(Failure::Impossible(format!(
                "{id} has retired; write `crash` for that, or `replace {id}`"
            )));
        }
        let config = self.node(id).config.clone();
        let store = Store::with_limits(self.limits);
        if let Some(refusal) = self.act(id, None, |active| active.restart(config, store))? {
            self.remark(format!("{id} refuses to start: {refusal}"));
        }
        Ok(())
    }

    /// The node takes the requests that have waited. Its messages stay in transit.
    fn resume(&mut self, id: NodeId) -> Result<(), Failure> {
        let node = self.node_mut(id);
        if !mem::take(&mut node.is_paused) {
            return Err(Failure::Impossible(format!(
                "{id} is not paused; write `pause {id}` first"
            )));
        }
        let requests = mem::take(&mut node.waiting_requests);
        requests.into_iter().try_for_each(|position| self.receive_request(position))
    }

    /// Replaces the disk of a node that is down by an empty one.
    fn wipe(&mut self, id: NodeId) -> Result<(), Failure> {
        let node = self.node_mut(id);
        node.check_down()?;
        node.active.node = Node::default();
        node.has_slow_disk = false;
        node.has_slow_saves = false;
        node.is_gone = true;
        Ok(())
    }

    /// Starts a node that is down on a new disk, as another member than it was.
    fn replace(&mut self, id: NodeId) -> Result<(), Failure> {
        self.wipe(id)?;
        let node = self.node_mut(id);
        node.is_gone = false;
        node.config.disk = DiskId(node.config.disk.0 + 1);
        self.start_new(id)
    }

    /// Requests a change to these voters and learners, each with the disk that it has now.
    fn change(
        &mut self,
        id: NodeId,
        voters: &[NodeId],
        learners: &[NodeId],
    ) -> Result<(), Failure> {
        let replica = self.node(id).running()?;
        let member = |node: &NodeId| protocol::Member {
            node: *node,
            disk: self.node(*node).config.disk,
            votes: voters.contains(node),
            address: None,
        };
        let mut members = Vec::from_iter(voters.iter().chain(learners).map(member));
        members.sort();
        let members = Members::of(members).expect("the parser allows each node once");
        let next = Roster { number: replica.roster_number() + 1, members };
        if let Some(refusal) = replica.refusal(&next) {
            self.remark(format!("{id} refuses: {refusal}"));
        }
        self.step(id, Input::Change(&next))
    }
}

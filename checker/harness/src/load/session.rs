//! A client, and the processes that use it one after another.

use std::io;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;

use super::{ColdKeys, Process, Recorder, Shared, wait_until};
use crate::client::Client;
use crate::workloads::{Completion, Operation};

/// The pause of a client whose only node does not lead. Its refusals would use up the rate.
const NOT_LEADER_PAUSE: Duration = Duration::from_millis(200);

pub(super) struct Session<'a> {
    process: Process<'a>,
    /// The number of times that the client has connected again.
    connections: u64,
}

/// A series of processes. Guarantees for the order of one hold only on one connection to one node.
pub(super) struct Processes {
    number: u64,
    step: u64,
    /// The connection and the node that have last served the present process.
    served_by: Option<(u64, NodeId)>,
}

impl Processes {
    /// The processes `first`, `first + step`, and so on.
    pub(super) fn new(first: u64, step: u64) -> Processes {
        Processes { number: first, step, served_by: None }
    }

    pub(super) fn retire(&mut self) {
        self.number += self.step;
        self.served_by = None;
    }
}

impl<'a> Session<'a> {
    pub(super) fn new(client: Box<dyn Client>, recorder: &'a Recorder) -> Session<'a> {
        Session { process: Process::of(0, client, recorder), connections: 0 }
    }

    /// Performs an operation and its follow-up as the present one of `processes`. Returns whether that has succeeded.
    /// Fails if no socket can be opened.
    pub(super) fn perform(
        &mut self,
        processes: &mut Processes,
        operation: &Operation,
        shared: &Shared<'_>,
    ) -> io::Result<bool> {
        self.process.client.prepare();
        if processes.served_by.is_some() && processes.served_by != self.connection() {
            processes.retire();
        }
        self.process.number = processes.number;

        let hooks = &operation.workload.hooks;
        let mut completion = self.process.run(operation);
        (hooks.observe)(operation, &completion, shared.seen_values);
        if completion.is_ok()
            && let Some((pause, follow_up)) = (hooks.follow_up)(operation)
        {
            // The end of the load cuts only the pause short: a lock must not stay held.
            wait_until(Instant::now() + pause, shared.is_over);
            completion = self.process.run(&follow_up);
        }
        if self.process.client.was_redirected() {
            wait_until(Instant::now() + NOT_LEADER_PAUSE, shared.is_over);
        }

        if completion.is_served() {
            processes.served_by = self.connection();
        } else if matches!(completion, Completion::Indeterminate(_)) {
            processes.retire();
            self.connections += 1;
            self.process.client.reconnect()?;
        } else if processes.served_by.is_some() && processes.served_by != self.connection() {
            // The client may be back at that node after its next failure.
            processes.retire();
        }
        Ok(completion.is_ok())
    }

    /// Performs the reads of cold keys that are due at its node, and then the writes, until one fails.
    pub(crate) fn use_cold_keys(
        &mut self,
        processes: &mut Processes,
        may_write: bool,
        shared: &Shared<'_>,
    ) -> io::Result<()> {
        let recorder = shared.recorder;
        while !shared.is_over.load(Ordering::Relaxed) {
            if let Some(NodeId(node)) = self.process.client.current_node()
                && let Some(read) = recorder.with_cold_keys(|cold| cold.take_read(node))
            {
                if !self.perform(processes, &read, shared)? {
                    recorder.with_cold_keys(|cold| cold.put_back(node, read.key));
                    break;
                }
            } else if may_write && let Some(write) = recorder.with_cold_keys(ColdKeys::take_write) {
                if !self.perform(processes, &write, shared)? {
                    recorder.with_cold_keys(ColdKeys::retry_write);
                    break;
                }
            } else {
                break;
            }
        }
        Ok(())
    }

    /// Starts the programs of its client, if those are slow to start.
    pub(super) fn prepare(&mut self) {
        self.process.client.prepare();
    }

    /// Moves on if the client is at one of these nodes, and can move.
    pub(super) fn leave(&mut self, nodes: &[u16]) -> io::Result<()> {
        for _ in nodes {
            if self.process.client.current_node().is_some_and(|node| nodes.contains(&node.0)) {
                self.connections += 1;
                self.process.client.reconnect()?;
            }
        }
        Ok(())
    }

    fn connection(&self) -> Option<(u64, NodeId)> {
        Some((self.connections, self.process.client.current_node()?))
    }
}

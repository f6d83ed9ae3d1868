//! Passes each step to the oracle and to the reference of level 2, and checks the history of the clients.

use super::World;
use super::client::{Action, written};
use super::link::request_name;
use super::node::{Node, node_at};
use super::trace::Subject;
use node::driver::host::Applied;
use quorate_consistency::check::{Verdict, check};
use quorate_consistency::linearizability::Bounds;
use quorate_core::kv::{Command, Reply, Store};
use quorate_core::oracle::{self, Host};
use quorate_core::protocol::invariants::Observed;
use quorate_core::protocol::{Body, Index, Input, Message, Output, Replica, Request};
use std::collections::BTreeMap;
use std::mem;

pub(crate) type Violation = String;

/// Limits of the check for linearizability. Without a time limit, a seed always has the same
/// verdict.
const BOUNDS: Bounds = Bounds { configurations: 3_000_000, memory_bytes: 1 << 30, time: None };

impl World {
    /// Calls `step` with an output that lacks the messages and answers of earlier steps. Keeps its violation for the
    /// end of the turn, and takes no further steps after one.
    pub(super) fn check_alone(
        &mut self,
        output: &mut Output<Store>,
        step: impl FnOnce(&mut World, &mut Output<Store>) -> Result<(), Violation>,
    ) {
        if self.violation.is_some() {
            return;
        }
        let earlier_messages = set_aside(&mut output.messages);
        let earlier_answers = set_aside(&mut output.answers);
        self.violation = step(self, output).err();
        self.tally.elections += u64::from(output.elected.take().is_some());
        self.tally.suspicions += output.suspicions.drain(..).count() as u64;
        prepend(earlier_messages, &mut output.messages);
        prepend(earlier_answers, &mut output.answers);
    }

    /// Takes and checks a step of the replica of a node.
    pub(super) fn checked_step(
        &mut self,
        at: usize,
        replica: &mut Replica<Store>,
        input: Input<'_>,
        output: &mut Output<Store>,
    ) -> Result<(), Violation> {
        self.trace.input(self.queue.now_us(), at, &input);
        if let Input::Message(envelope) = &input {
            self.copy_message(at, envelope);
            if let Message::Accept { index, entries, .. } = &envelope.message
                && *index < replica.log().accepted()
            {
                self.tally.repeated_entries += entries.len() as u64;
            }
        }
        if let Input::Request(Request { number, body: Body::Write(_), .. }) = input
            && !self.nodes[at].pending_writes.insert(number)
        {
            let (client, count) = request_name(number);
            return Err(format!(
                "{} takes a copy of write #{count} of c{client}, which it has not answered yet",
                node_at(at)
            ));
        }
        let durable = &self.nodes[at].disk.records.durable;
        let stepped = self.events.step_replica(replica, durable, input, output);
        let (before, _) = stepped
            .map_err(|violation| format!("{}: {}", node_at(at), self.record_dispute(&violation)))?;
        self.check_change(at, before, replica, output)
    }

    /// As [`World::checked_step`], for the result of a costly entry.
    pub(super) fn checked_install(
        &mut self,
        at: usize,
        replica: &mut Replica<Store>,
        applied: Applied,
        output: &mut Output<Store>,
    ) -> Result<(), Violation> {
        self.trace.note(self.queue.now_us(), Subject::Routine, || {
            format!("{} has applied entry {} in another thread", node_at(at), applied.index)
        });
        let before = Observed::of(replica);
        replica.applied_elsewhere(applied.index, applied.result, output);
        self.events.record_call(&before, replica, output);
        self.check_change(at, before, replica, output)
    }

    /// Checks a replica that has just started from its disk.
    pub(super) fn check_start(
        &mut self,
        at: usize,
        replica: &Replica<Store>,
    ) -> Result<(), Violation> {
        self.events.record_start(replica);
        self.check_events(at, replica)?;
        self.compare_with_reference(at, replica, Observed::of(replica).applied)
    }

    fn check_change(
        &mut self,
        at: usize,
        before: Observed,
        replica: &Replica<Store>,
        output: &Output<Store>,
    ) -> Result<(), Violation> {
        for answer in &output.answers {
            self.nodes[at].pending_writes.remove(&answer.number);
        }
        if !self.nodes[at].pending_writes.is_empty()
            && before.promised != Observed::of(replica).promised
            && replica.status().phase == "follower"
        {
            // Its driver would drop the copies of these writes forever.
            return Err(format!(
                "{} no longer leads, but has not answered all writes",
                node_at(at)
            ));
        }
        let after = Observed::of(replica);
        self.trace.suspicions(self.queue.now_us(), replica, &output.suspicions);
        self.trace.changes(self.queue.now_us(), node_at(at), (before, after), output.elected);
        self.check_events(at, replica)?;
        if before.applied != after.applied {
            self.compare_with_reference(at, replica, before.applied)?;
        }
        if let Some(reference) = &mut self.reference
            && (before.decided, before.applied) != (after.decided, after.applied)
        {
            self.tally.cases.add_all(&mem::take(&mut reference.cases));
        }
        Ok(())
    }

    /// Checks and forgets the events of a replica's latest step or start.
    fn check_events(&mut self, at: usize, replica: &Replica<Store>) -> Result<(), Violation> {
        if !self.nodes[at].is_former && !self.oracle.ignores(&self.events) {
            let known = self.oracle.decided().len();
            let mut hosts = hosts(&self.nodes);
            let own = hosts.iter_mut().find(|host| host.id == node_at(at));
            own.expect("it is of the present life").replica = Some(replica);
            let checked = self.oracle.check_events(node_at(at), &self.events, &hosts);
            checked.map_err(|violation| self.record_dispute(&violation))?;
            if let Some(reference) = &mut self.reference {
                for decided in &self.oracle.decided()[known..] {
                    reference.apply(&decided.entry);
                }
            }
        }
        self.events.clear();
        Ok(())
    }

    /// Compares the state of a node, which has just applied the entries from `from` on, with the reference.
    fn compare_with_reference(
        &mut self,
        at: usize,
        replica: &Replica<Store>,
        from: Index,
    ) -> Result<(), Violation> {
        let (false, Some(reference)) = (self.nodes[at].is_former, &mut self.reference) else {
            return Ok(());
        };
        let to = Observed::of(replica).applied;
        let compared = reference.compare(replica.machine(), (from, to));
        compared.map_err(|wrong| {
            self.dispute.entry = to.0.checked_sub(1).map(Index);
            let key =
                reference.differing_key(replica.machine(), to).map(|key| format!("\n  {key}"));
            format!("after {to} entries, {} has {wrong}{}", node_at(at), key.unwrap_or_default())
        })
    }

    /// Checks the whole logs of all nodes.
    pub(crate) fn sweep(&mut self) -> Result<(), Violation> {
        let hosts = hosts(&self.nodes);
        let mut running =
            self.nodes.iter().filter_map(|node| Some((node.replica()?, &node.disk.records)));
        let checked = running.try_for_each(|(replica, disk)| oracle::check_replica(replica, disk));
        let checked = checked.and_then(|()| self.oracle.check_cluster(&hosts));
        checked.map_err(|violation| self.record_dispute(&violation))
    }

    /// Ends the operations in progress, and checks and forgets all operations so far.
    pub(crate) fn check_history(&mut self) -> Result<(), Violation> {
        let now_us = self.queue.now_us();
        for client in self.clients.iter_mut().filter(|client| client.waiting_since().is_some()) {
            self.history.extend(client.restart(None, now_us, &mut self.ids));
        }
        self.tally.operations += self.history.len() as u64;

        let verdict = check(mem::take(&mut self.history), None, &BOUNDS)
            .map_err(|unproven| unproven.to_string())?;
        if let Verdict::Invalid { key, operations, .. } = &verdict {
            self.dispute.key = Some(*key);
            self.dispute.value =
                operations.iter().rev().find_map(|operation| match operation.action {
                    Action::Read(value) => value,
                    _ => None,
                });
            self.dispute.until_us = operations.iter().filter_map(|done| done.completed).max();
            return Err(format!("not linearizable (times in microseconds): {verdict}"));
        }
        self.tally.histories_undecided += u64::from(verdict != Verdict::Valid);
        self.check_writes_run_once()
    }

    /// Each value is written by one operation. A client sees its second execution only with luck.
    fn check_writes_run_once(&mut self) -> Result<(), Violation> {
        let mut executions = BTreeMap::new();
        for (index, decided) in self.oracle.decided().iter().enumerate() {
            if let Some(Reply::Put | Reply::Swapped(_)) = decided.reply
                && let Ok(command) = Command::decode(&decided.entry)
                && let Some((key, Some(value))) = written(&command)
                && let ticket = (command.session, command.number)
                && let (first, first_ticket) = *executions.entry(value).or_insert((index, ticket))
                && first_ticket != ticket
            {
                self.dispute.key = Some(key);
                self.dispute.value = Some(value);
                return Err(format!(
                    "a write takes effect once: Some({value}) is written to key {key} by entry {first}, and again by entry {index}"
                ));
            }
        }
        Ok(())
    }

    /// Records the entry and the ballot of a violation, and returns its text.
    pub(super) fn record_dispute(&mut self, violation: &oracle::Violation) -> Violation {
        self.dispute.entry = violation.entry;
        self.dispute.ballot = violation.ballot;
        format!("{violation}\n  {}", oracle::meaning(violation.property).unwrap_or_default())
    }
}

/// The nodes of the cluster's present life.
fn hosts(nodes: &[Node]) -> Vec<Host<'_, Store>> {
    let present = nodes.iter().enumerate().filter(|(_, node)| !node.is_former);
    present
        .map(|(at, node)| Host {
            id: node_at(at),
            disk: node.disk_id(),
            replica: node.replica(),
            durable: &node.disk.records.durable,
        })
        .collect()
}

/// Takes the items. An empty list keeps its memory.
fn set_aside<T>(items: &mut Vec<T>) -> Vec<T> {
    if items.is_empty() { Vec::new() } else { mem::take(items) }
}

fn prepend<T>(mut earlier: Vec<T>, items: &mut Vec<T>) {
    if !earlier.is_empty() {
        earlier.append(items);
        *items = earlier;
    }
}

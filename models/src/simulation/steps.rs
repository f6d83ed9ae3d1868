//! The steps of nodes and clients in the world, and their effects on it.

use super::client::{Recorded, Step};
use super::disk::Disk;
use super::disk_numbers::DiskNumbers;
use super::lasting::Ailment;
use super::network::Links;
use super::oracle::Violation;
use super::plan::Fault;
use super::queue::Event;
use super::world::World;
use node::kv::{Reply, Store};
use node::memory;
use node::protocol::{Answer, Config, Envelope, Input, Outcome, Record, Save, Timer, Write};

impl World {
    /// Passes an input to a replica, and carries out the output.
    pub(super) fn step(&mut self, at: usize, input: Input<'_>) -> Result<(), Violation> {
        let node = &mut self.nodes[at];
        if node.replica().is_none() {
            return Ok(());
        }
        self.trace.input(self.queue.now_us(), at, &input);
        let stepped = node.memory.step(input, &mut self.output);
        let (before, after) = stepped.map_err(|broken| format!("n{}: {broken}", at + 1))?;
        let replica = node.replica().expect("it has just taken a step");
        self.oracle.check_step(replica, &before, &after, self.output.elected)?;
        self.notice_leader(at)?;
        self.carry_out(at);
        Ok(())
    }

    /// Carries out the output of a step as a driver does, after the oracle has checked it.
    fn carry_out(&mut self, at: usize) {
        let mut output = std::mem::take(&mut self.output);
        self.tally.elections += u64::from(output.elected.take().is_some());
        self.tally.suspicions += output.suspicions.drain(..).count() as u64;
        if let Some(write) = output.take_write() {
            self.write(at, write);
        }
        output.saves.drain(..).for_each(|save| self.save(at, save));
        output.timers.drain(..).for_each(|timer| self.arm(at, timer));
        output.answers.drain(..).for_each(|answer| self.answer(answer));
        output.messages.drain(..).for_each(|envelope| self.send(at, envelope));
        self.output = output;
    }

    fn write(&mut self, at: usize, write: Write) {
        let (now_us, node) = (self.queue.now_us(), &mut self.nodes[at]);
        self.trace.note(now_us, || {
            let records: Vec<String> = write.records.iter().map(Record::to_string).collect();
            format!("n{} writes {}", at + 1, records.join("; "))
        });
        for record in &write.records {
            let installed = matches!(record, Record::Sync { snapshot: true, .. });
            self.tally.snapshots_installed += u64::from(installed);
        }
        let mut took_us = self.random.u64(self.plan.sync_us.clone());
        if std::mem::take(&mut node.slow_disk_until_us) > now_us {
            took_us *= 20;
            self.tally.effective(Fault::SlowDisk);
        }
        let incarnation = node.incarnation;
        if let Some(down_us) = node.crash_at_write_us.take() {
            let delay = self.random.u64(0..=2 * took_us);
            self.queue.after(delay, Event::CrashAtWrite { node: at, incarnation, down_us });
        }
        if let Some(Ailment::SlowSyncs(sync_us)) = node.ailment {
            // All writes that arrive during a sync share the next one.
            let busy_us = node.synced_at_us.saturating_sub(now_us);
            took_us = if busy_us > sync_us { busy_us } else { busy_us + sync_us };
        }
        // Writes become durable in order, even if a later one is faster.
        node.synced_at_us = node.synced_at_us.max(now_us + took_us);
        node.memory.disk.unsynced.push_back(write);
        self.queue.after(node.synced_at_us - now_us, Event::Synced { node: at, incarnation });
    }

    fn save(&mut self, at: usize, save: Save<Store>) {
        self.tally.snapshots_taken += 1;
        let (index, image, incarnation) = (save.index, save.image(), self.nodes[at].incarnation);
        let took_us = match self.nodes[at].ailment {
            Some(Ailment::SlowSaves(save_us)) => save_us,
            _ => self.random.u64(self.plan.save_us.clone()),
        };
        self.queue.after(took_us, Event::Saved { node: at, incarnation, index, image });
    }

    /// Makes the oldest write of a node durable.
    pub(super) fn sync(&mut self, at: usize) -> Result<(), Violation> {
        let node = &mut self.nodes[at];
        let write = node.memory.disk.sync().map_err(|broken| format!("n{}: {broken}", at + 1))?;
        let write = write.expect("a sync follows a write");
        node.disk.records += write.records.len();
        self.step(at, Input::Synced(write.unsynced.synced()))
    }

    fn arm(&mut self, at: usize, timer: Timer) {
        let node = &mut self.nodes[at];
        if std::mem::replace(&mut node.armed[timer as usize], true) {
            return;
        }
        let period_us = match timer {
            Timer::Heartbeat => self.plan.tick_us,
            Timer::Retransmit => self.plan.retransmit_us,
        };
        let period_us = period_us * 100 / node.clock_percent.unwrap_or(100);
        let jitter_us = self.random.u64(0..=period_us / 8);
        let incarnation = node.incarnation;
        self.queue.after(period_us + jitter_us, Event::Timeout { node: at, incarnation, timer });
    }

    fn send(&mut self, at: usize, envelope: Envelope) {
        let (to, now_us) = (usize::from(envelope.to.0) - 1, self.queue.now_us());
        let (random, tally, queue) = (&mut self.random, &mut self.tally, &mut self.queue);
        let message = (envelope, self.nodes[at].disk.numbers.label(to));
        self.links.send((at, to), message, now_us, random, tally, |delay, (envelope, label)| {
            queue.after(delay, Event::Deliver(envelope, label));
        });
    }

    fn answer(&mut self, answer: Answer<node::kv::Reply>) {
        // Replies to clients can be lost, too.
        if self.loses_client_datagram() {
            return;
        }
        let delay_us = self.random.u64(self.plan.network.delay_us.clone());
        let (client, id, outcome) = (answer.client as usize, answer.number, answer.outcome);
        self.queue.after(delay_us, Event::Reply { client, id, outcome });
    }

    // --- Starting and stopping -----------------------------------------------------------------

    /// Gives a node a newly formatted disk.
    pub(super) fn format(&mut self, at: usize) {
        let number = self.ids.next();
        let founders = self.plan.limits.members.count();
        let numbers = DiskNumbers::new(number, at, self.plan.nodes, founders);
        self.nodes[at].memory.disk = memory::Disk::default();
        self.nodes[at].disk = Disk { numbers, ..Disk::default() };
    }

    /// Starts a node from its disk, unless it is running. The node must reject a damaged disk, and
    /// accept any other.
    pub(super) fn restart(&mut self, at: usize) -> Result<(), Violation> {
        let node = &mut self.nodes[at];
        if node.replica().is_some() || node.gone {
            return Ok(());
        }
        let config = Config { disk: node.disk_id, ..self.plan.config(at) };
        let initial = Store::with_limits(self.plan.sessions);
        let output = &mut self.output;
        let started = if let Some(corrupt) = &node.disk.corrupt {
            Err(corrupt.clone())
        } else if node.memory.disk.durable.summary().is_none() {
            node.memory = memory::Node::create(config, initial, output);
            Ok(())
        } else {
            node.memory.restart(config, initial, output).map_err(|why| why.to_string())
        };
        match started {
            Ok(()) if node.disk.damaged => Err(format!("n{} starts from a damaged disk", at + 1)),
            Err(refused) if !node.disk.damaged => {
                Err(format!("n{} cannot start: {refused}", at + 1))
            }
            Err(refused) => {
                self.tally.refused += 1;
                self.note(|| format!("n{} refuses to start: {refused}", at + 1));
                Ok(())
            }
            Ok(()) => self.start_replica(at),
        }
    }

    fn start_replica(&mut self, at: usize) -> Result<(), Violation> {
        let node = &mut self.nodes[at];
        self.tally.restarts += u64::from(node.incarnation > 0);
        node.incarnation += 1;
        (node.armed, node.synced_at_us) = ([false; 2], 0);
        let replica = node.memory.replica.as_ref().expect("it has just started");
        let now_us = self.queue.now_us();
        self.trace.note(now_us, || format!("n{} restarts: {:?}", at + 1, replica.status()));
        self.oracle.check_start(replica)?;
        self.carry_out(at);
        Ok(())
    }

    /// Makes a sync fail: the node stops, and loses its unsynced records. Its page cache may still
    /// have them, but must not be read: the next power failure would lose them. Restarts after
    /// `down_us`.
    pub(super) fn fail_sync(&mut self, at: usize, down_us: u64) -> Result<(), Violation> {
        self.tally.effective(Fault::FailedSync);
        self.note(|| format!("n{} stops: a sync failed", at + 1));
        self.stop_replica(at, 0)?;
        self.queue.after(down_us, Event::Restart(at));
        Ok(())
    }

    /// Stops a node. Only the first `kept` unsynced records survive.
    fn stop_replica(&mut self, at: usize, kept: usize) -> Result<(), Violation> {
        self.sweep()?;
        let node = &mut self.nodes[at];
        node.memory.crash(kept).map_err(|broken| format!("n{}: {broken}", at + 1))?;
        node.disk.records += kept;
        node.incarnation += 1;
        (node.paused_until_us, node.crash_at_write_us, node.failing_sync_us) = (0, None, None);
        node.mailbox.clear();
        Ok(())
    }

    /// Crashes a node, which may lose its unsynced records.
    pub(super) fn crash(&mut self, at: usize) -> Result<(), Violation> {
        let unsynced = self.nodes[at].memory.disk.unsynced_records();
        let kept = self.random.usize(0..=unsynced);
        let lost = unsynced - kept;
        let torn = lost > 0 && self.random.bool();
        self.stop_replica(at, kept)?;
        self.nodes[at].disk.torn = torn;
        self.tally.crashes += 1;
        self.tally.records_lost += lost as u64;
        self.tally.records_torn += u64::from(torn);
        self.note(|| {
            let torn = if torn { ", torn" } else { "" };
            format!("n{} crashes; unsynced records: {kept} kept, {lost} lost{torn}", at + 1)
        });
        Ok(())
    }

    /// Delivers the waiting events to a node, if its pause is over.
    pub(super) fn resume(&mut self, at: usize) {
        let node = &mut self.nodes[at];
        if node.paused_until_us <= self.queue.now_us() {
            node.mailbox.drain(..).for_each(|event| self.queue.after(0, event));
        }
    }
}

impl World {
    pub(super) fn deliver_reply(
        &mut self,
        client: usize,
        id: u64,
        outcome: Outcome<Reply>,
    ) -> Result<(), Violation> {
        let hint = match &outcome {
            Outcome::Redirect(Some(node)) => Some(usize::from(node.0) - 1),
            Outcome::Redirect(None) | Outcome::Busy | Outcome::Reply(_) => None,
        };
        self.note(|| match &outcome {
            Outcome::Reply(reply) => format!("c{client} <- #{id} {reply}"),
            Outcome::Redirect(Some(node)) => format!("c{client} <- #{id} redirect to {node}"),
            Outcome::Redirect(None) => format!("c{client} <- #{id} redirect"),
            Outcome::Busy => format!("c{client} <- #{id} busy"),
        });
        let expired = matches!(outcome, Outcome::Reply(Reply::Expired));
        self.tally.expired += u64::from(expired);
        let now = self.queue.now_us();
        let (step, recorded) =
            self.clients[client].handle_reply((id, outcome), now, &mut self.ids)?;
        if matches!(step, Step::Retry) {
            let pause = self.random.u64(100..5_000);
            self.queue.after(pause, Event::Retry { client, hint });
        }
        self.carry_on(client, step, recorded)
    }

    /// Carries out the next step of a client, and adds its operation to the history.
    pub(super) fn carry_on(
        &mut self,
        client: usize,
        step: Step,
        recorded: Option<Recorded>,
    ) -> Result<(), Violation> {
        if let Some((_, operation)) = &recorded {
            self.tally.indeterminate += u64::from(operation.completed.is_none());
        }
        self.oracle.history.extend(recorded);
        match step {
            Step::Send { target, id, attempt, read, body } => {
                let timeout_us = self.plan.client_timeout_us;
                self.queue.after(timeout_us, Event::ClientTimeout { client, id, attempt });
                let late_us = Links::replay_delay_us(&self.plan.network, &mut self.random);
                if let Some(late_us) = late_us.filter(|_| !self.converging) {
                    let body = body.clone();
                    self.queue
                        .after(late_us, Event::Request { node: target, client, id, read, body });
                }
                if !self.loses_client_datagram() {
                    let delay = self.random.u64(self.plan.network.delay_us.clone());
                    self.queue
                        .after(delay, Event::Request { node: target, client, id, read, body });
                }
            }
            Step::Rest => self.rest(client),
            Step::Retry | Step::Idle => {}
        }
        Ok(())
    }

    /// Schedules the next operation of a client.
    pub(super) fn rest(&mut self, client: usize) {
        let think = self.random.u64(self.plan.think_us.clone());
        self.queue.after(think, Event::NextOperation(client));
    }

    /// Draws whether a datagram between a client and a node is lost.
    pub(super) fn loses_client_datagram(&mut self) -> bool {
        self.random.u64(0..1000) < self.plan.network.loss && !self.converging
    }
}

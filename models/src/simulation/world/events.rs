//! The event loop: takes the next event from the queue, and passes it to its node, client or fault.

use super::World;
use super::checks::Violation;
use super::datagrams::node_of;
use super::queue::Event;
use crate::simulation::plan::Fault;
use crate::simulation::tally::Case;
use crate::watchdog;
use std::rc::Rc;

/// The number of events between two checks of the whole cluster. It is also checked at every crash. The long logs
/// of an overload are checked only at its end.
const SWEEP_EVENTS: u64 = 512;
/// The maximum number of events in a run. Only a message storm reaches it.
const EVENTS_MAX: u64 = 3_000_000;

impl World {
    /// Starts all nodes and clients.
    pub(crate) fn start(&mut self) {
        for node in 0..self.plan.nodes {
            let late_us = if node == 0 { self.plan.late_us } else { 0 };
            self.queue.after(late_us, Event::Restart(node));
        }
        for client in 0..self.plan.clients {
            self.rest(client);
        }
    }

    /// Processes all events before `end_us`.
    pub(crate) fn run_until(&mut self, end_us: u64) -> Result<(), Violation> {
        while self.queue.now_us() < end_us {
            self.next()?;
        }
        Ok(())
    }

    pub(crate) fn run_for(&mut self, duration_us: u64) -> Result<(), Violation> {
        self.run_until(self.now_us() + duration_us)
    }

    /// Processes the remaining events of the present microsecond.
    pub(crate) fn finish_instant(&mut self) -> Result<(), Violation> {
        while self.queue.is_due() {
            self.next()?;
        }
        Ok(())
    }

    /// Processes the next event.
    pub(crate) fn next(&mut self) -> Result<(), Violation> {
        let _watched = watchdog::Step::start();
        let event = self.queue.next().expect("timers never stop");
        self.tally.events += 1;
        if self.tally.events > EVENTS_MAX {
            return Err(format!("message storm: more than {EVENTS_MAX} events in one run"));
        }
        if self.tally.events.is_multiple_of(SWEEP_EVENTS) && self.plan.only_fault.is_none() {
            self.sweep()?;
        }
        if let Some(event) = self.wait_while_paused(event) {
            self.happen(event)?;
        }
        Ok(())
    }

    /// Runs `inject` after `delay_us`, unless the fault phase has ended by then.
    pub(crate) fn schedule_fault(
        &mut self,
        delay_us: u64,
        inject: impl Fn(&mut World) -> Result<(), Violation> + 'static,
    ) {
        self.queue.after(delay_us, Event::Fault(Rc::new(inject)));
    }

    /// Ends the fault phase. Scheduled faults are dropped, and so are the scheduled ends of link faults.
    pub(crate) fn end_fault_phase(&mut self) {
        self.converging = true;
    }

    fn happen(&mut self, event: Event) -> Result<(), Violation> {
        match event {
            Event::Deliver(datagram) => self.deliver(datagram),
            Event::Repeat(node, copy) => self.repeat_message(node, *copy),
            Event::Turn(node) => self.turn_due(node),
            Event::Recorded { node, incarnation }
            | Event::Synced { node, incarnation }
            | Event::Saved { node, incarnation }
            | Event::Applied { node, incarnation, .. }
                if incarnation != self.nodes[node].incarnation =>
            {
                self.tally.cases.add(Case::OffloadCrashed, matches!(event, Event::Applied { .. }));
                Ok(())
            }
            Event::Recorded { node, .. } => self.finish_record(node),
            Event::Synced { node, .. } => match self.nodes[node].failing_sync_us {
                Some(down_us) => self.fail_sync(node, down_us),
                None => self.finish_sync(node),
            },
            Event::Saved { node, .. } => self.finish_order(node),
            Event::Applied { node, applied, .. } => self.finish_applying(node, *applied),
            Event::Load(at) => self.run_load(at, None),
            Event::Watch(watcher) => self.poll_watch(watcher),
            Event::NextOperation(client) => {
                let now_us = self.queue.now_us();
                if !self.clients[client].may_start(now_us) {
                    return Ok(());
                }
                if !self.start_call(client) {
                    self.clients[client].start(&self.plan, now_us, &mut self.ids, &mut self.random);
                }
                self.turn(client)
            }
            Event::ClientTimeout(client) => {
                if !self.clients[client].takes_timeout(self.queue.now_us()) {
                    return Ok(());
                }
                let before = self.clients[client].attempts();
                self.turn(client)?;
                self.tally.retries += u64::from(self.clients[client].attempts() > before);
                Ok(())
            }
            Event::Fault(_) | Event::EndFault(_) | Event::CrashAtWrite { .. }
                if self.converging =>
            {
                Ok(())
            }
            Event::ShutDown(node) => self.shut_down(node),
            Event::CrashAtWrite { node, incarnation, down_us }
                if incarnation == self.nodes[node].incarnation =>
            {
                self.tally.effective(Fault::CrashAtWrite);
                self.queue.after(down_us, Event::Restart(node));
                self.crash(node)
            }
            Event::CrashAtWrite { .. } => Ok(()),
            Event::Fault(inject) => inject(self),
            Event::EndFault(id) => {
                self.links.end(id);
                Ok(())
            }
            Event::Restart(node) => self.restart(node),
            Event::Resume(node) => {
                self.resume(node);
                Ok(())
            }
        }
    }

    /// Holds back an event for a paused node or of a stuck disk. Returns all other events.
    fn wait_while_paused(&mut self, event: Event) -> Option<Event> {
        let node = match &event {
            Event::Deliver(datagram) => match node_of(datagram.to) {
                Some(node) => node,
                None => return Some(event),
            },
            Event::Turn(node)
            | Event::Repeat(node, _)
            | Event::Synced { node, .. }
            | Event::Saved { node, .. }
            | Event::Applied { node, .. }
            | Event::Recorded { node, .. } => *node,
            _ => return Some(event),
        };
        let paused = &mut self.nodes[node];
        if paused.ailment.is_some_and(|ailment| ailment.holds_back(&event)) {
            paused.mailbox.push(event);
            return None;
        }
        let resumes_us = paused.paused_until_us;
        if resumes_us <= self.queue.now_us() || !paused.is_up() {
            return Some(event);
        }
        if let Some(fault) = paused.unnoticed_pause.take() {
            self.tally.effective(fault);
        }
        paused.mailbox.push(event);
        None
    }
}

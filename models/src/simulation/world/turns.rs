//! The event loop of each node: gives its driver the datagrams and the time, and sends what it returns.

use super::World;
use super::checks::Violation;
use super::host::Machine;
use super::node::node_at;
use super::queue::Event;
use node::driver::Driver;
use node::driver::host::Host;
use std::mem;
use std::time::Duration;

/// The precision with which a node waits for a timer.
const TIMER_US: u64 = 1_000;

impl World {
    /// Lets a node take a turn as soon as its last one has ended.
    pub(super) fn wake(&mut self, at: usize) -> Result<(), Violation> {
        let busy_us = self.nodes[at].busy_until_us.saturating_sub(self.now_us());
        if busy_us > 0 {
            self.schedule_turn(at, busy_us);
            return Ok(());
        }
        self.take_turn(at, |_, _| {})
    }

    /// Handles an [`Event::Turn`], which a later turn may have made unnecessary.
    pub(super) fn turn_due(&mut self, at: usize) -> Result<(), Violation> {
        let now_us = self.now_us();
        let node = &mut self.nodes[at];
        if node.scheduled_us.take_if(|scheduled_us| *scheduled_us <= now_us).is_none() {
            return Ok(());
        }
        match node.next_turn_us.saturating_sub(now_us) {
            0 => self.wake(at),
            wait_us => {
                self.schedule_turn(at, wait_us);
                Ok(())
            }
        }
    }

    /// Lets a running node take a turn now. `call` gives its driver further input.
    pub(super) fn take_turn(
        &mut self,
        at: usize,
        call: impl FnOnce(&mut Driver, &mut dyn Host),
    ) -> Result<(), Violation> {
        let now_us = self.now_us();
        let node = &mut self.nodes[at];
        let Some(mut driver) = node.driver.take() else { return Ok(()) };
        let now = self.epoch + Duration::from_micros(node.clock.read_us(now_us));
        let address = node.address;
        let mut inbox = mem::take(&mut node.inbox);

        let machine = &mut Machine { world: self, at };
        driver.start_turn(now);
        for datagram in inbox.drain(..) {
            driver.datagram(machine, &datagram.bytes, datagram.from, now);
        }
        call(&mut driver, machine);
        driver.act(machine).expect("the host has no errors");
        if let Some(violation) = self.violation.take() {
            return Err(violation);
        }
        if driver.groups.damaged_count() > 0 && !self.nodes[at].disk.has_damaged_entry {
            return Err(format!("{} cannot read its entries from a sound disk", node_at(at)));
        }
        driver.transmit(now, 1, &mut |to, run| self.send(address, to, run.contents.into()));
        self.start_applying(at, driver.groups.at(0).replica());

        let wait = if driver.has_more() {
            Duration::ZERO
        } else {
            driver.next_timer().saturating_duration_since(now)
        };
        let is_superseded = driver.is_superseded();
        let node = &mut self.nodes[at];
        node.driver = Some(driver);
        node.inbox = inbox;
        node.busy_until_us = now_us + self.plan.turn_us;
        if is_superseded {
            node.gone = true;
            self.note(|| format!("{} stops: its directory is an older copy", node_at(at)));
            return self.stop(at, 0);
        }
        let wait_us = (wait.as_nanos() as u64).div_ceil(1_000).next_multiple_of(TIMER_US);
        let wait_us = node.clock.real_duration_us(wait_us);
        self.schedule_turn(at, wait_us);

        self.notice_leader(at)?;
        self.run_front(at)
    }

    fn schedule_turn(&mut self, at: usize, wait_us: u64) {
        let node = &mut self.nodes[at];
        node.next_turn_us = self.queue.now_us() + wait_us;
        if node.scheduled_us.is_none_or(|scheduled_us| node.next_turn_us < scheduled_us) {
            node.scheduled_us = Some(node.next_turn_us);
            self.queue.after(wait_us, Event::Turn(at));
        }
    }

    /// Delivers the waiting events to a node, if its pause is over. They share one turn.
    pub(crate) fn resume(&mut self, at: usize) {
        let node = &mut self.nodes[at];
        if node.paused_until_us <= self.queue.now_us() {
            node.busy_until_us = self.queue.now_us() + 1;
            node.mailbox.drain(..).for_each(|event| self.queue.after(0, event));
        }
    }
}

//! Faults of the clocks of nodes.

use std::io;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_scheduler::guest;

use crate::faults::Clocks;
use crate::nodes::clocks::Clock;
use crate::nodes::{Nodes, POLL_INTERVAL, files};
use crate::sandbox;
use crate::stdio::located;

/// How long to wait for the first reading of a new node's clock before the clock is set.
const FIRST_READING_TIMEOUT: Duration = Duration::from_secs(1);

impl Clocks for &Nodes {
    fn set_clock(&mut self, id: NodeId, percent: u32, jump_ms: u32) -> io::Result<()> {
        if guest::is_scheduled() {
            guest::set_clock_rate(
                self.host_number(id),
                percent,
                Duration::from_millis(jump_ms.into()),
            );
            return Ok(());
        }
        // Only a reading from before the change can prove that the clock has changed. A node that
        // has just started has not reported its time yet.
        let deadline = Instant::now() + FIRST_READING_TIMEOUT;
        let is_unread =
            || self.with_node(id, |node| node.clock.as_ref().is_some_and(Clock::is_unread));
        // Do not wait for a node that does not run: no other thread starts it.
        let may_show = || self.process(id).is_some() && is_unread();
        while self.status(id).is_none() && may_show() && Instant::now() < deadline {
            std::thread::sleep(POLL_INTERVAL);
        }
        let set = self.with_node(id, |node| {
            let clock = node.clock.as_mut().expect("clocks can be set");
            clock.set(percent, Duration::from_millis(jump_ms.into()))
        });
        set.map_err(located(&files::clock(&self.dir, id)))
    }

    fn set_time(&mut self, id: NodeId, offset_ms: i64) -> io::Result<u64> {
        if self.system.host(id).is_none() && !guest::is_scheduled() {
            return Err(io::Error::other("the time of day can be set only in a sandbox"));
        }
        self.with_node(id, |node| {
            let Some(child) = &node.child else { return Ok(0) };
            if self.is_frozen() {
                return Ok(0);
            }
            if guest::is_scheduled() {
                guest::set_time_of_day(self.host_number(id), offset_ms);
                return Ok(1);
            }
            sandbox::set_time(child, offset_ms)
        })
    }

    fn clock_is_off(&mut self, id: NodeId) -> bool {
        // No program can evade the clock of a scheduler.
        if guest::is_scheduled() {
            return self.process(id).is_some();
        }
        self.status(id).is_some()
            && self.with_node(id, |node| node.clock.as_ref().is_some_and(Clock::is_off))
    }
}

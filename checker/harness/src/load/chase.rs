//! Lets a patient writer meet each failover. At the rate of a search, it would send few writes during one, and the
//! first of those would wait at the old leader until the fault ends.
//!
//! One of the two patient writers stays at the old leader. In a cluster, the other one tries the
//! remaining nodes after each fault, on top of `--rate`, until some write succeeds. With three or
//! four clients, only one writer and the reader are patient, and with fewer, none is.

use std::io;
use std::time::{Duration, Instant};

use super::session::{Processes, Session};
use super::{ColdKeys, Shared, wait_until};
use crate::workloads::Generator;

/// The most further writes after one fault.
const WRITES_MAX: u32 = 36;

/// Further writes of a client at the nodes that remain, from the start of each fault until some write succeeds.
#[derive(Clone, Copy)]
pub struct Chase {
    /// The longest time after a fault in which the client sends them.
    duration: Duration,
    /// The cold key of its next write, unless that needs a new one.
    key: Option<usize>,
}

/// The time after a fault in which no write has succeeded yet.
pub(super) struct Failover {
    pub age: Duration,
    /// The minority that is down, paused or cut off. May be empty.
    pub lost_nodes: Vec<u16>,
}

impl Chase {
    /// `duration`: the longest time after a fault in which the client sends further writes.
    pub fn new(duration: Duration) -> Chase {
        Chase { duration, key: None }
    }

    /// Performs the further writes that are due before `until`. Fails if no socket can be opened.
    pub(super) fn run(
        &mut self,
        session: &mut Session<'_>,
        processes: &mut Processes,
        generator: &mut Generator,
        until: Instant,
        shared: &Shared<'_>,
    ) -> io::Result<()> {
        let pause = self.duration / WRITES_MAX;
        while wait_until(until.min(Instant::now() + pause), shared.is_over) {
            let failover = shared.recorder.failover();
            if let Some(failover) = &failover {
                session.leave(&failover.lost_nodes)?;
            }
            let invoked = Instant::now();
            if invoked >= until {
                break;
            }
            if failover.is_none_or(|failover| failover.age >= self.duration) {
                continue;
            }

            let mut write = generator.draw_write(shared.seen_values);
            if write.function.name == "write" {
                self.key = self.key.or_else(|| shared.recorder.with_cold_keys(ColdKeys::new_key));
                write.key = self.key.unwrap_or(write.key);
            }
            // A further write to its key would hide whether a late refusal was true.
            if session.perform(processes, &write, shared)? || invoked.elapsed() >= pause {
                self.key = None;
            }
        }
        Ok(())
    }
}

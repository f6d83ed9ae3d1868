//! The event queue, which determines virtual time.

use super::World;
use super::checks::Violation;
use super::datagrams::{Datagram, MessageCopy};
use node::driver::host::Applied;
use quorate_core::protocol::invariants::Observed;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::rc::Rc;

/// A fault that is injected later. Copies of a world share it.
pub(super) type Injection = Rc<dyn Fn(&mut World) -> Result<(), Violation>>;

/// An event in virtual time.
#[allow(missing_docs, reason = "the names describe the fields")]
#[derive(Clone)]
pub(super) enum Event {
    Deliver(Datagram),
    Repeat(usize, Box<MessageCopy>),
    Turn(usize),
    Synced { node: usize, incarnation: u64 },
    Saved { node: usize, incarnation: u64 },
    Recorded { node: usize, incarnation: u64 },
    Applied { node: usize, incarnation: u64, applied: Box<(Applied, Observed)> },
    Watch(usize),
    Load(usize),
    NextOperation(usize),
    ClientTimeout(usize),
    Fault(Injection),
    CrashAtWrite { node: usize, incarnation: u64, down_us: u64 },
    EndFault(u64),
    Restart(usize),
    Resume(usize),
    ShutDown(usize),
}

/// Events in order of time; at equal times, in order of scheduling.
#[derive(Clone)]
pub(super) struct Queue<E> {
    /// The time of each event (64 bits), the count of `scheduled` (32) and the slot in `events` (32).
    /// Unlike a tuple, one number is compared without branches.
    heap: BinaryHeap<Reverse<u128>>,
    /// The events, by slot. They stay in place while the heap moves the numbers.
    events: Vec<Option<E>>,
    free: Vec<u32>,
    scheduled: u32,
    now_us: u64,
}

impl<E> Queue<E> {
    /// An empty queue at time zero.
    pub(super) fn new() -> Queue<E> {
        Queue {
            heap: BinaryHeap::new(),
            events: Vec::new(),
            free: Vec::new(),
            scheduled: 0,
            now_us: 0,
        }
    }

    /// Microseconds of virtual time since the start.
    pub(super) fn now_us(&self) -> u64 {
        self.now_us
    }

    /// Whether another event has the present time.
    pub(super) fn is_due(&self) -> bool {
        self.heap.peek().is_some_and(|Reverse(key)| (key >> 64) as u64 == self.now_us)
    }

    /// Schedules `event` in `delay_us` from now.
    pub(super) fn after(&mut self, delay_us: u64, event: E) {
        let slot = match self.free.pop() {
            Some(slot) => {
                self.events[slot as usize] = Some(event);
                slot
            }
            None => {
                self.events.push(Some(event));
                self.events.len() as u32 - 1
            }
        };
        self.scheduled += 1;
        let (time_us, order) = (u128::from(self.now_us + delay_us), u128::from(self.scheduled));
        self.heap.push(Reverse(time_us << 64 | order << 32 | u128::from(slot)));
    }

    /// Removes the next event, and advances time to it.
    pub(super) fn next(&mut self) -> Option<E> {
        let Reverse(key) = self.heap.pop()?;
        let (time_us, slot) = ((key >> 64) as u64, key as u32);
        self.now_us = time_us;
        self.free.push(slot);
        self.events[slot as usize].take()
    }
}

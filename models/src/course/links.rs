//! Links between processes: FIFO links as the lecture notes assume, and datagrams as UDP provides.

use super::process::{Message, Pid, Process};
use crate::cluster::{Addressed, Network, Shared};
use std::collections::{BTreeMap, VecDeque};

/// A message with its sender and receiver.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Envelope {
    pub from: Pid,
    pub to: Pid,
    pub message: Message,
}

impl Addressed for Envelope {
    fn ends(&self) -> (u16, u16) {
        (self.to.into(), self.from.into())
    }
}

/// The links of all processes, with their messages.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Links {
    /// Each message arrives once, in the order of sending.
    Fifo(BTreeMap<(Pid, Pid), VecDeque<Message>>),
    /// Messages may be lost and reordered, and duplicated within the budget.
    Datagrams(Network<Envelope>),
}

impl Links {
    pub fn send(&mut self, from: Pid, to: Pid, message: Message) {
        match self {
            Links::Fifo(queues) => queues.entry((from, to)).or_default().push_back(message),
            Links::Datagrams(network) => {
                network.send(Envelope { from, to, message });
            }
        }
    }

    /// Returns the messages that may arrive next, and whether each has arrived before.
    pub fn arrivals(&self) -> Vec<(Shared<Envelope>, bool)> {
        match self {
            Links::Fifo(queues) => {
                let first = |((from, to), queue): (&(Pid, Pid), &VecDeque<Message>)| {
                    let message = queue.front()?.clone();
                    Some((Shared::new(Envelope { from: *from, to: *to, message }), false))
                };
                queues.iter().filter_map(first).collect()
            }
            Links::Datagrams(network) => {
                network.iter().map(|sent| (sent.envelope.clone(), sent.arrived)).collect()
            }
        }
    }

    /// Whether a message may arrive. This includes datagrams that have arrived before.
    pub fn holds(&self, envelope: &Shared<Envelope>) -> bool {
        match self {
            Links::Fifo(queues) => {
                let queue = queues.get(&(envelope.from, envelope.to));
                queue.is_some_and(|queue| queue.contains(&envelope.message))
            }
            Links::Datagrams(network) => network.get(envelope).is_some(),
        }
    }

    /// Removes a message, or marks it as arrived.
    pub fn arrive(&mut self, envelope: &Shared<Envelope>) {
        match self {
            Links::Fifo(queues) => {
                let link = (envelope.from, envelope.to);
                let queue = queues.get_mut(&link).expect("the message is in transit");
                queue.pop_front();
                if queue.is_empty() {
                    queues.remove(&link);
                }
            }
            Links::Datagrams(network) => network.arrive(envelope),
        }
    }

    /// Drops the messages to a crashed process.
    pub fn forget(&mut self, process: &Process) {
        if let Links::Fifo(queues) = self {
            queues.retain(|(_, to), _| *to != process.pid);
        }
    }
}

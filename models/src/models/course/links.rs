//! Links between processes: FIFO links as the lecture notes assume, and datagrams as UDP provides.

use super::process::{Message, Pid};
use crate::cluster::{Addressed, Network, Shared};

/// A message with its sender and receiver.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Envelope {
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
pub(super) enum Links {
    /// Each message arrives once, in the order of sending. The list is sorted by link, and then in that order.
    Fifo(Vec<Shared<Envelope>>),
    /// Messages may be lost and reordered, and duplicated within the budget.
    Datagrams(Network<Envelope>),
}

impl Envelope {
    fn link(&self) -> (Pid, Pid) {
        (self.from, self.to)
    }
}

impl Links {
    pub(super) fn send(&mut self, envelope: Shared<Envelope>) {
        match self {
            Links::Fifo(queued) => {
                let end = queued.partition_point(|other| other.link() <= envelope.link());
                queued.insert(end, envelope);
            }
            Links::Datagrams(network) => network.send(envelope),
        }
    }

    /// Returns the messages that may arrive next, and whether each has arrived before.
    pub(super) fn arrivals(&self) -> Vec<(Shared<Envelope>, bool)> {
        match self {
            Links::Fifo(queued) => {
                let queues = queued.chunk_by(|one, other| one.link() == other.link());
                queues.map(|queue| (queue[0].clone(), false)).collect()
            }
            Links::Datagrams(network) => {
                network.iter().map(|sent| (sent.envelope.clone(), sent.arrived)).collect()
            }
        }
    }

    /// Whether a message may arrive. This includes datagrams that have arrived before.
    pub(super) fn holds(&self, envelope: &Shared<Envelope>) -> bool {
        match self {
            Links::Fifo(queued) => queued.contains(envelope),
            Links::Datagrams(network) => network.get(envelope).is_some(),
        }
    }

    /// Removes a message, or marks it as arrived. Returns whether it has arrived before.
    pub(super) fn arrive(&mut self, envelope: &Shared<Envelope>) -> bool {
        match self {
            Links::Fifo(queued) => {
                queued.remove(queued.partition_point(|other| other.link() < envelope.link()));
                false
            }
            Links::Datagrams(network) => {
                let is_duplicate = !network.is_in_transit(envelope);
                network.arrive(envelope);
                is_duplicate
            }
        }
    }

    /// Drops the messages to a crashed process.
    pub(super) fn forget(&mut self, pid: Pid) {
        if let Links::Fifo(queued) = self {
            queued.retain(|envelope| envelope.to != pid);
        }
    }
}

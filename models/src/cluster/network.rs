//! The network: the set of all messages ever sent. Any of them may arrive at any time, in any
//! order; a lost message is one that never arrives. Messages stay in the set after their arrival,
//! so that they can arrive again as duplicates, and sending one again adds no state.

use super::shared::Shared;
use quorate_core::protocol::{Envelope, Message};
use std::hash::Hash;

/// A set of messages, in an order that depends only on its content.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Network<T = Envelope>(Vec<Sent<T>>);

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Sent<T = Envelope> {
    pub envelope: Shared<T>,
    /// Whether the message has arrived since it was last sent. Then the next arrival is a
    /// duplicate.
    pub arrived: bool,
}

/// A message with a sender and a receiver.
pub(crate) trait Addressed: PartialEq + Hash {
    /// Returns the receiver and the sender.
    fn ends(&self) -> (u16, u16);
}

pub(crate) fn is_heartbeat(envelope: &Envelope) -> bool {
    matches!(envelope.message, Message::HeartbeatRequest { .. } | Message::HeartbeatReply { .. })
}

impl Addressed for Envelope {
    fn ends(&self) -> (u16, u16) {
        (self.to.0, self.from.0)
    }
}

impl<T> Default for Network<T> {
    fn default() -> Network<T> {
        Network(Vec::new())
    }
}

impl<T: Addressed> Network<T> {
    /// Puts a message in transit, unless the same one is in transit already.
    pub(crate) fn send(&mut self, envelope: Shared<T>) {
        match self.find(&envelope) {
            Ok(at) => self.0[at].arrived = false,
            Err(at) => self.0.insert(at, Sent { envelope, arrived: false }),
        }
    }

    /// Marks a message as arrived, if the network has it.
    pub(crate) fn arrive(&mut self, envelope: &Shared<T>) {
        if let Ok(at) = self.find(envelope) {
            self.0[at].arrived = true;
        }
    }

    pub(crate) fn forget_arrived(&mut self) {
        self.0.retain(|sent| !sent.arrived);
    }

    /// Returns all messages. Properties must use [`Network::in_transit`], because a search forgets the others.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Sent<T>> {
        self.0.iter()
    }

    pub(crate) fn is_in_transit(&self, envelope: &Shared<T>) -> bool {
        self.get(envelope).is_some_and(|sent| !sent.arrived)
    }

    /// Returns the messages that have not arrived since they were last sent.
    pub(crate) fn in_transit(&self) -> impl Iterator<Item = &Shared<T>> {
        self.iter().filter(|sent| !sent.arrived).map(|sent| &sent.envelope)
    }

    /// Returns the entry of a message that was sent before.
    pub(crate) fn get(&self, envelope: &Shared<T>) -> Option<&Sent<T>> {
        self.find(envelope).ok().map(|at| &self.0[at])
    }

    fn find(&self, envelope: &Shared<T>) -> Result<usize, usize> {
        // Ordered by receiver and sender first, so that printed states group the messages of a
        // node.
        let place = |envelope: &Shared<T>| (envelope.ends(), envelope.hash_of());
        self.0.binary_search_by_key(&place(envelope), |sent| place(&sent.envelope))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_core::protocol::{Ballot, DiskId, GroupId, NodeId};

    fn prepare(from: u16, round: u64) -> Shared<Envelope> {
        let ballot = Ballot { round, priority: 0, node: NodeId(from) };
        let message = Message::Prepare { ballot };
        let (from, disk) = (NodeId(from), DiskId::FOUNDER);
        Shared::new(Envelope { group: GroupId(0), from, disk, to: NodeId(3), message })
    }

    #[test]
    fn network_does_not_depend_on_the_order_of_sending() {
        let (mut one, mut other) = (Network::default(), Network::default());
        for (from, round) in [(1, 1), (2, 1), (1, 2)] {
            one.send(prepare(from, round));
        }
        for (from, round) in [(1, 2), (1, 1), (2, 1)] {
            other.send(prepare(from, round));
        }
        assert!(one == other && one.iter().count() == 3);
    }

    #[test]
    fn message_in_transit_is_not_added_again() {
        let mut network = Network::default();
        network.send(prepare(1, 1));
        network.send(prepare(1, 1));
        assert_eq!(network.in_transit().count(), 1);
    }
}

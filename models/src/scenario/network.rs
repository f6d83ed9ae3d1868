//! The network of a scenario: the messages in transit, in the order of sending, and the cut links.

use super::cluster::Failure;
use super::command::Pattern;
use quorate_core::protocol::{Envelope, NodeId};
use std::collections::BTreeSet;

#[derive(Clone, Default)]
pub(crate) struct Network {
    pub flying: Vec<Flying>,
    /// The cut directions of links.
    cut: BTreeSet<(NodeId, NodeId)>,
    /// The number of messages so far.
    pub sent: u64,
}

/// A message in transit.
#[derive(Clone)]
pub(crate) struct Flying {
    pub envelope: Envelope,
    /// The number of messages that were sent before it.
    pub number: u64,
    /// Whether it is delivered only after a command names or releases it.
    pub is_held: bool,
}

impl Network {
    pub(crate) fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.cut.contains(&(from, to))
    }

    /// Cuts a link in one direction. Returns the messages that were in transit on it.
    pub(crate) fn cut(&mut self, from: NodeId, to: NodeId) -> Vec<Flying> {
        self.cut.insert((from, to));
        let is_on_link =
            |flying: &mut Flying| (flying.envelope.from, flying.envelope.to) == (from, to);
        self.flying.extract_if(.., is_on_link).collect()
    }

    pub(crate) fn heal(&mut self, from: NodeId, to: NodeId) {
        self.cut.remove(&(from, to));
    }

    pub(crate) fn heal_all(&mut self) {
        self.cut.clear();
    }

    pub(crate) fn release(&mut self) {
        self.flying.iter_mut().for_each(|flying| flying.is_held = false);
    }

    /// Returns the positions of the messages that match, in ascending order. Fails if there is
    /// none.
    pub(crate) fn matching(&self, pattern: &Pattern) -> Result<Vec<usize>, Failure> {
        let matches = |position: &usize| {
            let Envelope { from, to, message, .. } = &self.flying[*position].envelope;
            pattern.from.is_none_or(|node| node == *from)
                && pattern.to.is_none_or(|node| node == *to)
                && pattern.name.is_none_or(|name| name == message.name())
        };
        let all = (0..self.flying.len()).filter(matches);
        let positions: Vec<usize> = match pattern.ordinal {
            Some(ordinal) => all.skip(ordinal - 1).take(1).collect(),
            None => all.collect(),
        };
        if positions.is_empty() {
            let cause = "no such message is in transit; the command `network` lists those that are";
            return Err(Failure::Impossible(cause.into()));
        }
        Ok(positions)
    }
}

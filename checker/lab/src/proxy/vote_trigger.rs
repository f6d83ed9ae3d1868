//! A trigger that detects votes, so that the nemesis can kill followers just after they have voted.
//! A promise and an acceptance must both survive a restart.
//!
//! A forgotten promise does harm only until the new leader has synchronized its log. A wrong
//! acceptance does harm only until the node learns that the entry was chosen. Both periods last
//! about a millisecond. No schedule hits them by chance, but the proxy sees the messages.

use quorate_client::wire::{GroupId, NodeId, Vote};

use super::link::{Endpoint, Link};

/// An event of the trigger.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Triggered {
    /// The awaited number of nodes promised to follow a candidate. The links between them and the
    /// candidate are now cut.
    Promised {
        /// The new leader, if it completes the election.
        candidate: NodeId,
        /// The nodes that promised.
        voters: Vec<NodeId>,
    },
    /// All these voters have since accepted entries from the old leader. The links between them and
    /// the old leader are now cut.
    Accepted,
}

/// Waits until `count` nodes have promised to follow the same candidate, then until they have
/// accepted entries from the old leader.
#[derive(Clone, Debug)]
pub(super) struct VoteTrigger {
    leader: NodeId,
    count: usize,
    candidate: Option<(NodeId, GroupId)>,
    /// Each voter, the number of entries that it had accepted when it promised, and whether it has
    /// accepted more since.
    voters: Vec<(NodeId, u64, bool)>,
    /// Number of events already returned.
    returned: u8,
}

impl VoteTrigger {
    /// Creates a trigger that waits for `count` promises to the same node, which is not `leader`.
    pub(super) fn new(leader: NodeId, count: usize) -> VoteTrigger {
        VoteTrigger { leader, count, candidate: None, voters: Vec::new(), returned: 0 }
    }

    /// Returns the next event, each only once. `None` if there is no new event.
    pub(super) fn triggered(&mut self) -> Option<Triggered> {
        let is_full = self.voters.len() == self.count;
        let have_accepted = self.voters.iter().all(|(_, _, accepted)| *accepted);
        let triggered = match self.returned {
            0 if is_full => Triggered::Promised {
                candidate: self.candidate?.0,
                voters: self.voters.iter().map(|(voter, _, _)| *voter).collect(),
            },
            1 if have_accepted => Triggered::Accepted,
            _ => return None,
        };
        self.returned += 1;
        Some(triggered)
    }

    /// Whether the trigger waits for one of the `votes` in a datagram. If so, the caller must cut `link`
    /// after this datagram.
    pub(super) fn takes(&mut self, link: Link, votes: Vec<Vote>) -> bool {
        let (Endpoint::Node(from), Endpoint::Node(to)) = (link.from, link.to) else {
            return false;
        };
        // Look at all messages: `any` would stop at the first match.
        let awaited = votes.into_iter().filter(|message| self.awaits(from, to, *message)).count();
        awaited > 0
    }

    fn awaits(&mut self, from: NodeId, to: NodeId, message: Vote) -> bool {
        match message {
            Vote::Promise(group, accepted) => {
                let is_other = from != self.leader && to != self.leader;
                let is_new = self.voters.iter().all(|(voter, _, _)| *voter != from);
                if !is_other || !is_new || self.voters.len() == self.count {
                    return false;
                }
                if *self.candidate.get_or_insert((to, group)) != (to, group) {
                    return false;
                }
                self.voters.push((from, accepted, false));
                true
            }
            // Counts only after the voters were killed: an earlier acceptance may be older than
            // the promise.
            Vote::Accepted(group, accepted) if to == self.leader && self.returned == 1 => {
                let of_group = self.candidate.is_some_and(|(_, of)| of == group);
                let voter = self.voters.iter_mut().find(|(voter, _, _)| *voter == from);
                let more = |(_, before, _): &&mut (_, u64, _)| accepted > *before;
                let more = voter.filter(more).filter(|_| of_group);
                more.is_some_and(|(_, _, has)| !std::mem::replace(has, true))
            }
            Vote::Accepted(..) => false,
        }
    }
}

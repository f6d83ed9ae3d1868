//! Parses the events of the nemesis in the histories of `checker run`. All releases write this format:
//!
//! ```text
//! kill one: n1                          a fault starts
//! note took effect: kill one            it has affected a process or a packet
//! healed: kill one: n1, affected 1      it ends
//! note all is healed                    any other event
//! ```
//! Each event in another format counts as the start of a fault whose end is not known.

use super::{Fault, History, Rank};

const NOTE: &str = "note ";
const EFFECT: &str = "note took effect: ";
const HEALED: &str = "healed: ";

/// Number of active faults among which an end looks for its start, so that any file takes linear time.
const ACTIVE_MAX: usize = 256;

/// The meaning of an event of the nemesis.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// A fault starts.
    Start {
        /// The index in [`History::faults`] of its end, if that is known.
        end: Option<usize>,
    },
    /// A fault has had its first effect.
    Effect,
    /// A fault ends.
    End,
    /// Any other event of a run.
    Note,
}

impl Fault {
    /// An event that counts as the start of a fault whose end is not known.
    pub fn new(before: Rank, time: Option<i64>, what: String) -> Fault {
        Fault { before, time, what, role: Role::Start { end: None } }
    }

    /// Whether a fault starts with it.
    pub fn is_start(&self) -> bool {
        matches!(self.role, Role::Start { .. })
    }

    /// The event for a reader: without the word that marks a note in the file.
    #[doc(hidden)]
    pub fn text(&self) -> &str {
        self.what.strip_prefix(NOTE).unwrap_or(&self.what)
    }
}

impl History {
    /// Whether the nemesis has an event between these two events of clients.
    pub(crate) fn has_fault_between(&self, after: Rank, before: Rank) -> bool {
        let next = self.faults.partition_point(|fault| fault.before <= after);
        self.faults.get(next).is_some_and(|fault| fault.before <= before)
    }
}

/// Sets the role of each event of the nemesis. These events must be in their final order.
pub(crate) fn assign_roles(history: &mut History) {
    let events = &history.faults;
    let mut roles = Vec::with_capacity(events.len());
    let mut active: Vec<usize> = Vec::new();
    for (index, event) in events.iter().enumerate() {
        if event.what.starts_with(EFFECT) {
            roles.push(Role::Effect);
        } else if event.what.starts_with(NOTE) {
            roles.push(Role::Note);
        } else if let Some((_, rest)) = event.what.split_once(HEALED) {
            let fault = rest.rsplit_once(", ").map_or(rest, |(fault, _affected)| fault);
            let is_its_start = |&start: &usize| events[start].what.ends_with(fault);
            if let Some(position) = active.iter().rev().take(ACTIVE_MAX).position(is_its_start) {
                let start = active.remove(active.len() - 1 - position);
                roles[start] = Role::Start { end: Some(index) };
            }
            roles.push(Role::End);
        } else {
            active.push(index);
            roles.push(Role::Start { end: None });
        }
    }
    history.faults.iter_mut().zip(roles).for_each(|(event, role)| event.role = role);
}

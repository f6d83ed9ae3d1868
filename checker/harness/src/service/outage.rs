//! An outage, and the parts of a system that can have one.

use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::OUTAGE_NS_MIN;

/// The operations that the service consists of.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Function {
    /// Operations that change nothing.
    Reads,
    /// Operations that change some key.
    #[default]
    Writes,
    /// Compare-and-sets. They also count as writes, but a system may serve them in another way.
    Cas,
    /// Operations that take an element from a queue.
    Dequeues,
    /// Operations that remove a key. They also count as writes.
    Deletes,
}

/// A part of the service.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Part {
    /// A function on any key.
    AllKeys(Function),
    /// A function on the key with this number.
    Key(Function, usize),
    /// Any answer of the node with this id.
    Node(u16),
}

/// A time in which clients tried to use a part, and none was served.
///
/// Invariant: `time_ns.start <= unserved_ns <= time_ns.end`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Outage {
    /// What was not served.
    pub part: Part,
    /// From the invocation of the first attempt that failed or had to wait, until the end.
    pub time_ns: Range<u64>,
    /// The latest moment at which the part was still out: the invocation of an attempt that was not served, or the end
    /// of a wait for a success. A timeout shows no more, because a request may be lost and the part return just after.
    /// An attempt that has not failed moves this moment by no more than the length of its wait.
    pub unserved_ns: u64,
    /// The latest success before the outage; 0 if there was none.
    pub served_before_ns: u64,
    /// How it has ended.
    pub end: End,
    /// The invocation of the first probe that has failed or had to wait.
    pub probed_ns: Option<u64>,
    /// The end of the latest attempt that was not served.
    pub failed_ns: u64,
    /// The error of the latest failure; empty without one.
    pub last_error: String,
    /// The latency of the success that has ended the outage.
    pub(super) latency_ns: u64,
    /// The number of failures in each period of the faults that has any, by the period's position.
    pub(super) failures: Vec<(usize, u64)>,
    /// For a dependent function: the nodes that have not served a probe. `None`: the client has chosen the node.
    pub(super) tried_nodes: BTreeSet<Option<u16>>,
}

/// The end of an [`Outage`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum End {
    /// An operation has succeeded, at this node if that is known.
    Served(Option<u16>),
    /// The outage lasts at the time of the query, or at the end of the load.
    Lasts,
    /// No probe has tried the part any more.
    Unwatched,
}

impl Function {
    /// The functions that are probed on each key, in that order.
    pub const BASIC: [Function; 2] = [Function::Reads, Function::Writes];

    pub(super) const DEPENDENT: [Function; 3] =
        [Function::Cas, Function::Dequeues, Function::Deletes];

    /// The *dependent* function with this name in a workload. Its result depends on an earlier write.
    pub fn dependent(name: &str) -> Option<Function> {
        Function::DEPENDENT.into_iter().find(|function| function.noun() == name)
    }

    /// The basic function that includes this one.
    pub fn basic(self) -> Function {
        match self {
            Function::Reads | Function::Dequeues => Function::Reads,
            Function::Writes | Function::Cas | Function::Deletes => Function::Writes,
        }
    }

    /// See [`Function::dependent`].
    pub fn is_dependent(self) -> bool {
        self != self.basic()
    }

    pub(super) fn other(self) -> Function {
        if self == Function::Reads { Function::Writes } else { Function::Reads }
    }

    /// The word for one such operation.
    pub fn noun(self) -> &'static str {
        match self {
            Function::Reads => "read",
            Function::Writes => "write",
            Function::Cas => "cas",
            Function::Dequeues => "dequeue",
            Function::Deletes => "delete",
        }
    }
}

impl Display for Function {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ending = if *self == Function::Cas { " operations" } else { "s" };
        write!(f, "{}{ending}", self.noun())
    }
}

impl Part {
    /// `None` for a node.
    pub fn function(self) -> Option<Function> {
        match self {
            Part::AllKeys(function) | Part::Key(function, _) => Some(function),
            Part::Node(_) => None,
        }
    }

    /// The key, if the part has only one.
    pub fn key(self) -> Option<usize> {
        if let Part::Key(_, key) = self { Some(key) } else { None }
    }

    /// Whether only probes show that the part is out.
    pub(super) fn needs_probes(self) -> bool {
        !matches!(self, Part::Node(_) | Part::AllKeys(Function::Writes))
    }
}

impl Outage {
    pub(super) fn new(part: Part, start_ns: u64, served_before_ns: u64) -> Outage {
        Outage {
            part,
            time_ns: start_ns..start_ns,
            unserved_ns: start_ns,
            served_before_ns,
            end: End::Lasts,
            probed_ns: None,
            failed_ns: start_ns,
            last_error: String::new(),
            latency_ns: 0,
            failures: Vec::new(),
            tried_nodes: BTreeSet::new(),
        }
    }

    /// The length that clients saw.
    pub fn length_ns(&self) -> u64 {
        self.time_ns.end - self.time_ns.start
    }

    /// The least length that the attempts show.
    pub fn known_ns(&self) -> u64 {
        self.unserved_ns - self.time_ns.start
    }

    /// The number of attempts that have failed.
    pub fn failure_count(&self) -> u64 {
        self.failures_in(0..usize::MAX)
    }

    /// Whether writes were out for so long that no probe has watched the dependent functions.
    pub(super) fn has_stopped_dependent_probes(&self) -> bool {
        self.part == Part::AllKeys(Function::Writes)
            && self.failure_count() > 0
            && self.probed_ns.is_some_and(|probed_ns| self.failed_ns >= probed_ns + OUTAGE_NS_MIN)
    }

    pub(super) fn failures_in(&self, periods: Range<usize>) -> u64 {
        let inside = self.failures.iter().filter(|(period, _)| periods.contains(period));
        inside.map(|(_, count)| count).sum()
    }

    /// Adds an attempt that was invoked at this time, and was not served at once.
    pub(super) fn add_attempt(&mut self, invoked_ns: u64, is_probe: bool) {
        self.time_ns.start = self.time_ns.start.min(invoked_ns);
        if is_probe {
            self.probed_ns = Some(self.probed_ns.unwrap_or(invoked_ns).min(invoked_ns));
        }
    }
}

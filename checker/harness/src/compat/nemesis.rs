//! The nemesis: plans faults from a seed and executes them.
//!
//! [`draw`] needs only the seed and the [`Options`], and a stored [`Plan`] can be executed again.
//! [`execute`] applies a plan to a [`Cluster`] and a [`Proxy`], reports each [`Event`], and always heals
//! everything.

use std::fmt::{self, Display};
use std::io;

use clap::ValueEnum;
use quorate_client::wire::NodeId;
use serde::{Deserialize, Serialize};

use super::convert;
use crate::disk::DiskFault;
use crate::faults::{self, Clock, numbers};
pub use crate::faults::{Cluster, Event, EventKind, RunClock, Shape, Target};
use crate::proxy::{LinkFaults, Proxy};

/// Constraints of a plan.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Options {
    /// The kinds of faults to use; empty for a run without faults. Duplicates have no effect.
    pub kinds: Vec<Kind>,
    /// Approximate time between the starts of two faults.
    pub interval_ms: u64,
    /// Time by which every fault is healed.
    pub time_limit_ms: u64,
    /// The nodes of the cluster; must not be empty.
    pub nodes: Vec<NodeId>,
    /// Whether the proxy can see votes, so that voters can be killed.
    pub sees_votes: bool,
    /// Whether the leader can be found. Otherwise, faults are aimed at random nodes instead.
    pub finds_leader: bool,
    /// Whether clock faults set the time of day, which needs a sandbox.
    pub is_sandboxed: bool,
}

/// A schedule of faults, ascending by `at_ms`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Plan {
    /// The faults. They are independent and may overlap.
    pub steps: Vec<Step>,
}

/// One fault with its start and end.
/// Invariant: `at_ms < heal_ms`, and `order` contains every node once.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Step {
    /// Start, in milliseconds since the start of the load.
    pub at_ms: u64,
    /// End, in milliseconds since the start of the load.
    pub heal_ms: u64,
    /// The fault.
    pub fault: Fault,
    /// All nodes in random order. The first ones are the targets. If the target is the leader, the
    /// current leader is moved to the front when the fault starts.
    #[serde(with = "numbers")]
    pub order: Vec<NodeId>,
}

/// A fault of the cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fault {
    /// Nodes are killed with SIGKILL, and restarted to heal.
    Kill(Target),
    /// The leader is cut off, and followers are killed as they promise to follow a new one.
    KillVoters,
    /// Nodes are paused with SIGSTOP, and resumed to heal.
    Pause(Target),
    /// Like [`Fault::Pause`], but the links to other nodes are also cut.
    Suspend(Target),
    /// All nodes are killed at once, and all are restarted to heal.
    RestartAll,
    /// Nodes are killed at once, all their writes that were not synced are undone, and they are
    /// restarted to heal.
    PowerLoss(Target),
    /// Disks are full or slow. Nodes may end on a full disk; they are restarted to heal.
    Disk {
        /// The fault of the disks.
        fault: DiskFault,
        /// The nodes whose disks are affected.
        target: Target,
    },
    /// Nodes get a tenth of the processor time, like a container at its limit: they are stopped for
    /// 90 of 100 ms.
    Cpu(Target),
    /// The largest process of each node is killed, as if memory had run out. If the node ends, it
    /// is restarted to heal.
    Memory(Target),
    /// A member is killed, and its directory is removed. It joins again with a new disk, and votes
    /// once it has all entries.
    Replace(Target),
    /// A member is removed, and keeps running. To heal, it gets an empty disk and is added again. If
    /// the cluster refuses the removal, only the disk is replaced.
    Remove(Target),
    /// Links between nodes are cut. Clients still reach every node.
    Partition(Shape),
    /// Datagrams are lost, delayed, repeated, reordered or corrupted on all links from and to the
    /// target, including those of clients.
    #[serde(rename = "weather")]
    LinkFaults {
        /// The kind: loss, delay, duplicate, reorder, corrupt or reset.
        kind: Kind,
        /// The nodes whose links are affected.
        target: Target,
        /// The faults of each link.
        #[serde(rename = "weather")]
        link_faults: LinkFaults,
    },
    /// The clocks of the target jump forward and run at another rate. To heal, the rate becomes
    /// correct again. Clocks are never set back.
    Clock {
        /// The nodes whose clocks are set.
        target: Target,
        /// The rate in percent; 100 is correct.
        percent: u32,
        /// The jump in milliseconds.
        jump_ms: u32,
    },
    /// The time of day of the target jumps, and jumps back to heal. For nodes in a sandbox.
    Time {
        /// The nodes whose time is set.
        target: Target,
        /// The jump in milliseconds. May be negative.
        offset_ms: i64,
    },
}

/// A kind of fault, of those that release 0.2 has.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Deserialize, Serialize, ValueEnum,
)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// Kill nodes and restart them later
    #[default]
    Kill,
    /// Stop nodes and resume them later
    Pause,
    /// Cut links between nodes
    Partition,
    /// Drop datagrams, often several in a row
    Loss,
    /// Delay datagrams
    Delay,
    /// Deliver datagrams twice, or again much later
    Duplicate,
    /// Deliver datagrams out of order
    Reorder,
    /// Change or truncate datagrams
    Corrupt,
    /// Reset TCP connections
    Reset,
    /// Make clocks run too fast or too slow, or jump forward
    Clock,
    /// Kill all nodes at once and restart them
    RestartAll,
    /// Kill nodes, undo their writes that were not synced, and restart them
    PowerLoss,
    /// Let writes that need more space fail
    DiskFull,
    /// Delay each sync
    DiskSlow,
    /// Give nodes a tenth of the processor time
    Cpu,
    /// Kill the largest process of nodes
    Memory,
    /// Replace the disk of a member, or remove a member and add it again
    Member,
}

/// Draws a plan, which depends only on `seed` and `options`. Each kind of fault occurs before any
/// kind repeats. The plan is empty if there is no time for a fault.
pub fn draw(seed: u64, options: &Options) -> Plan {
    let Options { interval_ms, time_limit_ms, sees_votes, finds_leader, .. } = *options;
    let (kinds, nodes) = (convert(&options.kinds), options.nodes.clone());
    let clock = if options.is_sandboxed { Clock::TimeOfDay } else { Clock::Monotonic };
    let options = faults::Options {
        kinds,
        interval_ms,
        time_limit_ms,
        nodes,
        sees_votes,
        finds_leader,
        clock,
    };
    convert(faults::draw(seed, &options))
}

/// Executes the plan and passes events to `events`. Returns when all faults are healed: after the
/// last one, at the end of the load, or at the first error.
pub fn execute(
    plan: &Plan,
    cluster: &mut dyn Cluster,
    proxy: &Proxy,
    clock: &mut dyn RunClock,
    events: &mut dyn FnMut(Event),
) -> io::Result<()> {
    let schedule: faults::Schedule = convert(plan);
    let actions = schedule.round(0..plan.steps.len(), &faults::HealLines::new(), &[]);
    faults::execute(&schedule, &actions, cluster, proxy, &mut Caller(clock, events)).map(drop)
}

struct Caller<'a>(&'a mut dyn RunClock, &'a mut dyn FnMut(Event));

impl RunClock for Caller<'_> {
    fn now_ms(&self) -> u64 {
        self.0.now_ms()
    }

    fn wait_until(&mut self, at_ms: u64) -> bool {
        self.0.wait_until(at_ms)
    }
}

impl faults::Run for Caller<'_> {
    fn record(&mut self, event: Event, _: faults::Effect) {
        (self.1)(event);
    }
}

impl Fault {
    fn current(self) -> faults::Fault {
        convert(self)
    }
}

/// Formats the name, as on the command line and in a stored plan.
impl Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// Formats a plan with one line per step.
impl Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.steps.iter().try_for_each(|step| writeln!(f, "{step}"))
    }
}

impl Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        convert::<faults::Step>(self).fmt(f)
    }
}

impl Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.current().fmt(f)
    }
}

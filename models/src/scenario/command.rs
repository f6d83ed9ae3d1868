//! The commands of a scenario, as values.

use quorate_core::protocol::NodeId;

#[derive(Clone, PartialEq, Hash, Debug)]
pub(crate) enum Command {
    Cluster(Options),
    Time(Time),
    Network(Delivery),
    /// Cuts or restores these directions of links.
    Links {
        pairs: Vec<(NodeId, NodeId)>,
        is_cut: bool,
    },
    Node(NodeId, NodeCommand),
    Request {
        client: u64,
        node: NodeId,
        request: Request,
    },
    Show(View),
}

/// The nodes of a cluster, and the limits that differ from the default ones.
#[derive(Clone, PartialEq, Hash, Debug, Default)]
pub(crate) struct Options {
    pub founders: u16,
    pub spares: u16,
    pub priorities: Vec<(NodeId, u8)>,
    pub shows_heartbeats: bool,
    pub sessions: Option<u32>,
    pub snapshot_every: u64,
    pub snapshot_bytes: Option<u64>,
    pub log_bytes: Option<u64>,
    pub keep: Option<u64>,
    pub message_bytes: Option<u32>,
    pub window_bytes: Option<u64>,
}

/// Where a node is optional, none stands for all.
#[derive(Clone, PartialEq, Hash, Debug)]
pub(crate) enum Time {
    Play,
    Wait,
    WaitSlowly,
    UntilLeads { node: NodeId, ticks: u32 },
    UntilAgreed,
    Tick(Option<NodeId>),
    TickSlowly(NodeId),
    Retransmit(Option<NodeId>),
}

#[derive(Clone, PartialEq, Hash, Debug)]
pub(crate) enum Delivery {
    Settle,
    SettleUntil(&'static str),
    DeliverAll,
    Release,
    Deliver(Pattern),
    Drop(Pattern),
    Duplicate(Pattern),
    Hold(Pattern),
    Raise(u64, Pattern),
    Damage(Pattern),
}

/// Selects messages in transit. None matches any.
#[derive(Clone, PartialEq, Hash, Debug)]
pub(crate) struct Pattern {
    pub from: Option<NodeId>,
    pub to: Option<NodeId>,
    pub name: Option<&'static str>,
    /// The position among the matching messages, from 1.
    pub ordinal: Option<usize>,
}

#[derive(Clone, PartialEq, Hash, Debug)]
pub(crate) enum NodeCommand {
    Elect,
    Crash { kept: usize },
    Restart,
    Pause,
    Resume,
    Wipe,
    Replace,
    Retire,
    Disk { is_slow: bool },
    Saves { is_slow: bool },
    Sync { count: usize },
    Change { voters: Vec<NodeId>, learners: Vec<NodeId> },
    HandOver(Option<NodeId>),
}

#[derive(Clone, PartialEq, Hash, Debug)]
pub(crate) enum Request {
    Open,
    Get { key: String },
    Put { key: String, value: String },
    Cas { key: String, old: Option<String>, new: String },
    Delete { key: String },
    Retry,
}

#[derive(Clone, PartialEq, Hash, Debug)]
pub(crate) enum View {
    State(Option<NodeId>),
    Log(NodeId),
    Network,
}

/// The number of ticks after which `until` fails by default.
pub(super) const UNTIL_TICKS: u32 = 60;

impl Command {
    /// Whether the command lets time pass, and chooses no node and no message.
    pub(crate) fn only_passes_time(&self) -> bool {
        matches!(self, Command::Time(Time::Play | Time::Wait | Time::WaitSlowly))
    }

    /// The node whose fault or leadership the command concerns.
    pub(crate) fn node(&self) -> Option<NodeId> {
        if let Command::Node(node, _) = self { Some(*node) } else { None }
    }
}

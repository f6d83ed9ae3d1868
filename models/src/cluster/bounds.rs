//! The bounds of a model: its nodes and links, and how often each kind of choice may occur on a
//! path.

use quorate_core::protocol::{
    Config, DiskId, Envelope, GroupId, Member, Members, Message, NodeId, Roster,
};

/// The nodes and links of a model, and the limits of its paths.
#[derive(Clone, Debug)]
pub(crate) struct Bounds {
    /// The number of nodes. Their ids start at one.
    pub nodes: u16,
    /// Nodes that may be elected. In elections by heartbeat: nodes whose clocks tick.
    pub candidates: Vec<u16>,
    /// Whether nodes are elected in the order of `candidates`, then again from the first.
    pub in_turn: bool,
    /// When writes become durable.
    pub writes: Writes,
    /// How often each kind of choice may occur on a path.
    pub budget: Budget,
    pub elections: Elections,
    /// The members after each change, in order: first the voters, then the learners.
    pub rosters: Vec<(Vec<u16>, Vec<u16>)>,
    /// The number of founders; the other nodes can only become members later.
    pub founders: u16,
    /// Linked pairs of nodes. Empty if all are linked.
    pub links: Vec<(u16, u16)>,
    /// The number of nodes that the user has added. They are linked to all, or they would only enlarge the quorum.
    pub added_nodes: u16,
    /// See [`Config::message_bytes`].
    pub message_bytes: usize,
    /// See [`Config::snapshot_every`].
    pub snapshot_every: u64,
    /// See [`Config::keep`].
    pub keep: u64,
    /// See [`Config::window_bytes`]; none for the default.
    pub window_bytes: Option<u64>,
    /// See [`Config::undecided_max`]; none for the default.
    pub undecided_max: Option<u64>,
    /// The node with a higher [`Config::priority`].
    pub preferred: Option<NodeId>,
    /// A node that stays cut off in the fair phase. The others must be a quorum of each roster.
    pub unreachable: Option<NodeId>,
    /// Whether each message of the fair phase takes a round, except heartbeats.
    pub has_slow_links: bool,
    /// Whether a search runs the fair phase from each of its states.
    pub checks_progress: bool,
}

/// When writes become durable.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Writes {
    /// Writes become durable in the same step, as on an infinitely fast disk.
    AtOnce,
    /// Writes become durable in a later action. A crash before it loses the write.
    Later,
}

/// How replicas are elected.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Elections {
    /// Any candidate may be elected at any time, with the next ballot above all it has seen. This
    /// needs far fewer states than elections by heartbeat.
    Free,
    /// Replicas elect leaders by ticks and heartbeats. The network carries no other messages.
    ByHeartbeat,
    /// Like `ByHeartbeat`, but the network also carries prepares and nacks.
    ByHeartbeatAndNack,
    /// Both `Free` and by heartbeat. The network carries all messages.
    Both,
}

/// How often each kind of choice may still occur on a path.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Budget {
    /// Elections that the model chooses: see [`Elections::Free`].
    pub elections: u16,
    /// Entries that clients append.
    pub entries: u16,
    /// Crashes. A crashed node may restart at any time.
    pub crashes: u16,
    /// Timeouts at which a replica repeats unanswered messages.
    pub retransmissions: u16,
    /// Ticks at which a node sends heartbeats.
    pub heartbeats: u16,
    /// Messages that arrive a second time.
    pub duplicates: u16,
    /// Requests to change the members.
    pub changes: u16,
    /// Requests that clients repeat.
    pub retries: u16,
}

/// The default size limit of messages. All entries of a model fit into one message.
pub(super) const MESSAGE_BYTES: usize = 16 << 10;

/// The election timeout: a peer that has not replied to the last two heartbeats is not connected.
/// With a longer timeout, no search would reach that state.
const ELECTION_TICKS: u32 = 2;

impl Budget {
    /// The budget of a walk, which never decreases.
    pub(crate) const UNLIMITED: Budget = Budget {
        elections: u16::MAX,
        entries: u16::MAX,
        crashes: u16::MAX,
        retransmissions: u16::MAX,
        heartbeats: u16::MAX,
        duplicates: u16::MAX,
        changes: u16::MAX,
        retries: u16::MAX,
    };

    /// Uses one choice of a field.
    pub(crate) fn spend(count: &mut u16) {
        if *count != u16::MAX {
            *count -= 1;
        }
    }
}

impl Bounds {
    /// Creates the bounds of three linked nodes with fast disks, any of which may lead.
    pub(crate) fn new(budget: Budget) -> Bounds {
        Bounds {
            nodes: 3,
            candidates: vec![1, 2, 3],
            in_turn: false,
            writes: Writes::AtOnce,
            budget,
            elections: Elections::Free,
            rosters: Vec::new(),
            founders: 3,
            links: Vec::new(),
            added_nodes: 0,
            message_bytes: MESSAGE_BYTES,
            snapshot_every: 0,
            keep: 0,
            window_bytes: None,
            undecided_max: None,
            preferred: None,
            unreachable: None,
            has_slow_links: false,
            checks_progress: false,
        }
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.nodes).map(NodeId)
    }

    /// Whether these are the bounds of a walk. Only walks have batches, handovers, compactions on request, and reads
    /// at any node.
    pub(crate) fn is_walk(&self) -> bool {
        self.elections == Elections::Both
    }

    /// Whether `node` may be elected when `left` elections are left.
    pub(crate) fn may_elect(&self, node: NodeId, left: u16) -> bool {
        let turn = usize::from(self.budget.elections.saturating_sub(left));
        match self.in_turn {
            true => left > 0 && self.candidates.iter().cycle().nth(turn) == Some(&node.0),
            false => left > 0 && self.candidates.contains(&node.0),
        }
    }

    /// Whether two nodes are linked.
    pub(crate) fn linked(&self, one: NodeId, other: NodeId) -> bool {
        let (one, other) = (one.0.min(other.0), one.0.max(other.0));
        let exist = 1 <= one && other <= self.nodes;
        let is_added = other > self.nodes - self.added_nodes;
        exist && (is_added || self.links.is_empty() || self.links.contains(&(one, other)))
    }

    /// Whether `from` can exchange messages with `to` in the fair phase, or is `to`.
    pub(crate) fn reaches(&self, from: NodeId, to: NodeId) -> bool {
        let is_cut_off = self.unreachable.is_some_and(|node| node == from || node == to);
        !is_cut_off && (from == to || self.linked(from, to))
    }

    /// Whether the network of this model carries a message.
    pub(crate) fn carries(&self, envelope: &Envelope) -> bool {
        let leading = match &envelope.message {
            Message::HeartbeatRequest { leading, .. } => Some(leading.is_some()),
            Message::HeartbeatReply { .. } => Some(false),
            _ => None,
        };
        let contest = matches!(envelope.message, Message::Prepare { .. } | Message::Nack { .. });
        let matters = match self.elections {
            // Heartbeats without a leader only serve elections. Replies matter after several
            // heartbeats, because a leader without them accepts no more requests.
            Elections::Free => leading != Some(false) || self.budget.heartbeats > 1,
            Elections::ByHeartbeat => leading.is_some(),
            Elections::ByHeartbeatAndNack => leading.is_some() || contest,
            Elections::Both => true,
        };
        matters && self.linked(envelope.from, envelope.to)
    }

    /// The roster after change `number`, counted from one; none if there is no such change.
    pub(crate) fn roster(&self, number: u32) -> Option<Roster> {
        Some(Roster {
            number,
            members: Members::of(self.members(number)?).expect("each node once"),
        })
    }

    /// The members after `number` changes, sorted; none if there are fewer changes.
    pub(crate) fn members(&self, number: u32) -> Option<Vec<Member>> {
        let founders = (self.founder_ids().collect(), Vec::new());
        let (voters, learners) =
            std::iter::once(&founders).chain(&self.rosters).nth(number as usize)?;
        let member = |votes| {
            move |node: &u16| Member {
                node: NodeId(*node),
                disk: DiskId::FOUNDER,
                votes,
                address: None,
            }
        };
        let voters = voters.iter().map(member(true));
        let mut members: Vec<Member> = voters.chain(learners.iter().map(member(false))).collect();
        members.sort();
        Some(members)
    }

    pub(crate) fn config(&self, node: NodeId) -> Config {
        let default = Config::new(GroupId(0), node, Members::new(self.founder_ids().map(NodeId)));
        Config {
            priority: u8::from(self.preferred == Some(node)),
            window_bytes: self.window_bytes.unwrap_or(default.window_bytes),
            undecided_max: self.undecided_max.unwrap_or(default.undecided_max),
            message_bytes: self.message_bytes,
            snapshot_every: self.snapshot_every,
            keep: self.keep,
            election_ticks: ELECTION_TICKS,
            ..default
        }
    }

    fn founder_ids(&self) -> impl Iterator<Item = u16> {
        1..=if self.rosters.is_empty() { self.nodes } else { self.founders }
    }
}

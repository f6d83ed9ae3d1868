//! An action of one node: its steps, and those of its disk. The result depends on no other node.

use super::{Action, Bounds, ClientRequest, Machine, Shared, Writes};
use crate::guard::guarded;
use crate::watchdog;
use node::memory::{Node, RECORDS_REPLAY};
use node::protocol::invariants::Observed;
use node::protocol::{
    Answer, Ballot, Body, Config, Durable, Envelope, Input, Log, Message, NodeId, Output, Record,
    Request, Round, Timer,
};
use quorate_core::oracle::{self, Events, Violation};

/// What a node did in an action.
pub struct Transition<M: Machine> {
    /// The node afterwards. After a violation it is unchanged, because its new state may not be printable.
    pub node: Shared<Node<M>>,
    /// The messages that the network carries.
    pub sent: Vec<Shared<Envelope>>,
    pub answers: Vec<Answer<M::Reply>>,
    pub events: Events<M>,
    pub installs_snapshot: bool,
    pub violation: Option<Violation>,
}

/// A node during an action, with its outputs so far.
struct ActiveNode<M: Machine> {
    node: Node<M>,
    sent: Vec<Envelope>,
    answers: Vec<Answer<M::Reply>>,
    events: Events<M>,
    installs_snapshot: bool,
    writes: Writes,
    output: Output<M>,
    /// The current heartbeat round, from the node's own requests.
    round: Option<Round>,
}

/// The key that clients read and write.
pub const KEY: &[u8] = b"k";

/// The clients of [`Action::Propose`] and [`Action::Read`]. Only the oracle checks their replies.
const WRITER: u64 = u64::MAX;
const READER: u64 = u64::MAX - 1;

/// The maximum number of heartbeats in an election: more than any election needs.
const ELECTION_TICKS_MAX: usize = 12;

/// The maximum number of writes and snapshots that a fast disk completes after one step.
const WRITES_MAX: usize = 1_000;

/// Creates a node with an empty disk, whose start is durable.
pub fn create<M: Machine>(bounds: &Bounds, id: NodeId) -> Result<Node<M>, Violation> {
    let _watched = watchdog::Step::start();
    guarded(|| {
        let mut active = ActiveNode::new(Node::default(), Writes::AtOnce);
        active.node = Node::create(bounds.config(id), M::default(), &mut active.output);
        active.carry_out()?;
        oracle::check_node(&active.node)?;
        Ok(active.node)
    })?
}

impl<M: Machine> Transition<M> {
    /// Takes an action. `letter`: the position of the name of the entry that it appends.
    pub fn of(
        node: &Shared<Node<M>>,
        bounds: &Bounds,
        action: &Action,
        letter: u16,
    ) -> Transition<M> {
        let unchanged = |violation| Transition {
            node: node.clone(),
            sent: Vec::new(),
            answers: Vec::new(),
            events: Events::default(),
            installs_snapshot: false,
            violation,
        };
        let run = || {
            let mut active = ActiveNode::new(Node::clone(node), bounds.writes);
            if !active.act(bounds, action, letter)? {
                return Ok(unchanged(None));
            }
            oracle::check_node(&active.node)?;
            let carried = active.sent.into_iter().filter(|envelope| bounds.carries(envelope));
            Ok(Transition {
                node: Shared::new(active.node),
                sent: carried.map(Shared::new).collect(),
                answers: active.answers,
                events: active.events,
                installs_snapshot: active.installs_snapshot,
                violation: None,
            })
        };
        let _watched = watchdog::Step::start();
        guarded(run).flatten().unwrap_or_else(|violation| unchanged(Some(violation)))
    }
}

impl<M: Machine> ActiveNode<M> {
    fn new(node: Node<M>, writes: Writes) -> ActiveNode<M> {
        ActiveNode {
            node,
            sent: Vec::new(),
            answers: Vec::new(),
            events: Events::default(),
            installs_snapshot: false,
            writes,
            output: Output::default(),
            round: None,
        }
    }

    /// Returns false if the node refuses the action.
    fn act(&mut self, bounds: &Bounds, action: &Action, letter: u16) -> Result<bool, Violation> {
        match action {
            Action::Deliver(envelope) => self.step(Input::Message(Envelope::clone(envelope)))?,
            Action::Elect(_) => {
                let is_elected = self.elect()?;
                if bounds.is_walk() {
                    // These have had their replies.
                    self.sent
                        .retain(|sent| !matches!(sent.message, Message::HeartbeatRequest { .. }));
                }
                return Ok(is_elected);
            }
            Action::Propose(_) | Action::Batch(_) => {
                let entry = entry_name(letter);
                let body = Body::Write(entry.as_bytes());
                let more = matches!(action, Action::Batch(_));
                self.step(Input::Request(Request {
                    client: WRITER,
                    number: letter.into(),
                    body,
                    more,
                }))?;
            }
            Action::Read(_) => {
                self.step(Input::Request(Request {
                    client: READER,
                    number: 0,
                    body: Body::Read(KEY),
                    more: false,
                }))?;
            }
            Action::Request(_, request) => {
                let ClientRequest { client, number, is_write, ref body } = **request;
                let body = if is_write { Body::Write(body) } else { Body::Read(body) };
                self.step(Input::Request(Request { client, number, body, more: false }))?;
            }
            Action::Change(_) => return self.change(bounds),
            Action::HandOver(_, to) => self.step(Input::HandOver(*to))?,
            Action::Compact(_) => self.compact()?,
            Action::Retransmit(_) => {
                // The first timeout finds that a reply is missing, the second repeats the message.
                self.step(Input::Timeout(Timer::Retransmit))?;
                self.step(Input::Timeout(Timer::Retransmit))?;
            }
            Action::Heartbeat(_) => self.step(Input::Timeout(Timer::Heartbeat))?,
            Action::Sync(_) => {
                let write = self.node.disk.sync()?.expect("a write is in progress");
                self.step(Input::Synced(write.unsynced.synced()))?;
            }
            Action::Save(_) => {
                let saved = self.node.disk.save().expect("a snapshot is being written");
                self.step(saved)?;
            }
            Action::Crash(_, kept) => {
                self.node.crash(*kept)?;
                self.events.record_stop();
            }
            Action::Restart(node) => self.restart(bounds.config(*node))?,
            Action::Lose(_) | Action::FairPhase => unreachable!("it is not the action of one node"),
        }
        Ok(true)
    }

    /// Passes an input to the replica, and carries out the output.
    fn step(&mut self, input: Input<'_>) -> Result<(), Violation> {
        self.events.step(&mut self.node, input, &mut self.output)?;
        self.carry_out()
    }

    /// Carries out the output of a step, as every driver does. A fast disk completes all writes.
    fn carry_out(&mut self) -> Result<(), Violation> {
        for _ in 0..WRITES_MAX {
            self.take_output();
            if self.writes == Writes::Later {
                return Ok(());
            }
            let synced = self.node.disk.sync()?.map(|write| Input::Synced(write.unsynced.synced()));
            let Some(input) = synced.or_else(|| self.node.disk.save()) else { return Ok(()) };
            self.events.step(&mut self.node, input, &mut self.output)?;
        }
        let detail =
            format!("each completed write or snapshot causes another one, {WRITES_MAX} times");
        Err(Violation::new(watchdog::STEP_ENDS, detail))
    }

    fn take_output(&mut self) {
        let mut output = std::mem::take(&mut self.output);
        for envelope in output.messages.drain(..) {
            if let Message::HeartbeatRequest { round, .. } = envelope.message {
                self.round = Some(round);
            }
            self.sent.push(envelope);
        }
        self.answers.append(&mut output.answers);
        if let Some(write) = output.take_write() {
            let installs = |record: &Record| matches!(record, Record::Sync { snapshot: true, .. });
            self.installs_snapshot |= write.records.iter().any(installs);
            self.node.disk.unsynced.push_back(write);
        }
        let saves = output.saves.drain(..).map(|save| (save.index, save.image()));
        self.node.disk.saving.extend(saves);
    }

    /// Requests the next members. Returns false if the replica refuses them.
    fn change(&mut self, bounds: &Bounds) -> Result<bool, Violation> {
        let replica = self.node.replica.as_ref().expect("only running nodes lead");
        let next = bounds.roster(replica.roster_number() + 1);
        match next.filter(|next| replica.refusal(next).is_none()) {
            Some(next) => self.step(Input::Change(&next)).map(|()| true),
            None => Ok(false),
        }
    }

    fn compact(&mut self) -> Result<(), Violation> {
        let replica = self.node.replica.as_mut().expect("only running nodes compact");
        let before = Observed::of(replica);
        replica.take_snapshot(&mut self.output);
        replica.trim_covered(&mut self.output);
        self.events.record_call(&before, replica, &self.output);
        self.carry_out()
    }

    fn restart(&mut self, config: Config) -> Result<(), Violation> {
        check_checkpoint(&self.node.disk.durable)?;
        let restarted = self.node.restart(config, M::default(), &mut self.output);
        restarted.map_err(|error| Violation::new(RECORDS_REPLAY, error.to_string()))?;
        self.events.record_start(self.node.replica.as_ref().expect("it has just started"));
        self.carry_out()
    }

    /// Elects this node: lets heartbeats pass, to which all peers reply that they see no leader,
    /// until the node takes a new ballot. Returns false if it does not.
    fn elect(&mut self) -> Result<bool, Violation> {
        let replica = self.node.replica.as_ref().expect("only running nodes are elected");
        let (config, base) = (replica.config().clone(), Ballot::base(replica.roster_number()));
        for _ in 0..ELECTION_TICKS_MAX {
            self.step(Input::Timeout(Timer::Heartbeat))?;
            let replica = self.node.replica.as_ref().expect("the node is still running");
            if replica.status().phase != "follower" {
                return Ok(true);
            }
            for peer in config.members.iter().filter(|peer| *peer != config.node) {
                let round = self.round.expect("a heartbeat to a peer starts a round");
                self.step(Input::Message(leaderless_reply(&config, base, peer, round)))?;
            }
        }
        Ok(false)
    }
}

/// A real node restarts from a checkpoint: a summary, and the parts of its log from several files. That must give
/// the state that the records give.
fn check_checkpoint(durable: &Durable) -> Result<(), Violation> {
    let summary = durable.summary().expect("each node has started before");
    let mut log = Log::clone(durable.log());
    let mut tail = log.clone();
    log.truncate(summary.decided);
    tail.trim(summary.decided);
    log.join(&tail);

    let detail = match Durable::restore(summary, log) {
        Ok(restored) if restored == *durable => return Ok(()),
        Ok(_) => String::from("a checkpoint gives another state than the records"),
        Err(contradiction) => contradiction.to_string(),
    };
    Err(Violation::new(RECORDS_REPLAY, detail))
}

/// Returns a to z, then a1 to z1, and so on.
fn entry_name(position: u16) -> String {
    let letter = char::from(b'a' + (position % 26) as u8);
    match position / 26 {
        0 => letter.to_string(),
        number => format!("{letter}{number}"),
    }
}

/// The heartbeat reply of a peer that sees no leader, and is not a candidate.
fn leaderless_reply(config: &Config, base: Ballot, peer: NodeId, round: Round) -> Envelope {
    let ballot = Ballot { node: peer, ..base };
    let (leader, connected, sees_leader, ahead) = (base, false, false, false);
    let message = Message::HeartbeatReply { round, ballot, leader, connected, sees_leader, ahead };
    let &Config { group, node: to, disk, .. } = config;
    Envelope { group, from: peer, disk, to, message }
}

//! The driver of one node in memory: it passes inputs to the replica, hands its writes to the disk,
//! and collects all else that it puts out. Searches, walks and scenarios all use it.

use super::{Machine, Writes};
use crate::watchdog;
use quorate_core::memory::{Node, RECORDS_REPLAY};
use quorate_core::oracle::{Events, Violation};
use quorate_core::protocol::invariants::Observed;
use quorate_core::protocol::{
    Answer, Ballot, Config, Content, Contradiction, Durable, Envelope, Index, Input, Log, Message,
    NodeId, Output, Record, Round, Suspicion, Timer,
};

/// A node, with the outputs that its owner has not taken yet.
#[derive(Clone)]
pub(crate) struct ActiveNode<M: Machine> {
    pub node: Node<M>,
    pub sent: Vec<Envelope>,
    pub answers: Vec<Answer<M::Reply>>,
    pub events: Events<M>,
    pub notices: Notices,
    writes: Writes,
    /// The current heartbeat round, from the node's own requests.
    round: Option<Round>,
}

/// The outputs of a replica that are neither messages nor writes.
#[derive(Clone, Default)]
pub(crate) struct Notices {
    pub suspicions: Vec<Suspicion>,
    pub elected: Option<Ballot>,
    /// The index of each snapshot that it has started to save, and whether that was pulled.
    pub saves: Vec<(Index, bool)>,
    pub installs_snapshot: bool,
    pub starts_retransmission: bool,
}

/// The maximum number of heartbeats in an election: more than any election needs.
const ELECTION_TICKS_MAX: usize = 12;

/// The maximum number of writes and snapshots that a fast disk completes after one step.
pub(crate) const WRITES_MAX: usize = 1_000;

impl<M: Machine> ActiveNode<M> {
    pub(crate) fn new(node: Node<M>, writes: Writes) -> ActiveNode<M> {
        ActiveNode {
            node,
            sent: Vec::new(),
            answers: Vec::new(),
            events: Events::default(),
            notices: Notices::default(),
            writes,
            round: None,
        }
    }

    /// Starts a new replica on an empty disk. `initial`: the state before the first entry.
    pub(crate) fn create(&mut self, config: Config, initial: M) -> Result<(), Violation> {
        let mut output = Output::default();
        self.node = Node::create(config, initial, &mut output);
        self.start(output)
    }

    /// Starts the replica from its disk. Returns why it refuses, if it does.
    pub(crate) fn restart(
        &mut self,
        config: Config,
        initial: M,
    ) -> Result<Option<Contradiction>, Violation> {
        check_checkpoint(&self.node.disk.durable)?;
        let mut output = Output::default();
        match self.node.restart(config, initial, &mut output) {
            Ok(()) => self.start(output).map(|()| None),
            Err(refusal) => Ok(Some(refusal)),
        }
    }

    /// Passes an input to the replica, and carries out the output.
    pub(crate) fn step(&mut self, input: Input<'_>) -> Result<(), Violation> {
        let mut output = Output::default();
        self.events.step(&mut self.node, input, &mut output)?;
        self.carry_out(output)
    }

    /// Requests a snapshot, and that the log is trimmed.
    pub(crate) fn compact(&mut self) -> Result<(), Violation> {
        let replica = self.node.replica.as_mut().expect("only running nodes compact");
        let before = Observed::of(replica);
        let mut output = Output::default();
        replica.take_snapshot(&mut output);
        replica.trim_covered(&mut output);
        self.events.record_call(&before, replica, &output);
        self.carry_out(output)
    }

    /// Elects this node: lets heartbeats pass, to which all peers reply that they see no leader,
    /// until the node takes a new ballot. Returns false if it does not.
    pub(crate) fn elect(&mut self) -> Result<bool, Violation> {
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

    /// Removes the heartbeats of an election, which have had their replies.
    pub(crate) fn forget_heartbeats(&mut self) {
        self.sent.retain(|sent| !matches!(sent.message, Message::HeartbeatRequest { .. }));
    }

    fn start(&mut self, output: Output<M>) -> Result<(), Violation> {
        self.events.record_start(self.node.replica.as_ref().expect("it has just started"));
        self.carry_out(output)
    }

    /// Carries out the output of a step, as every driver does. A fast disk completes all writes.
    fn carry_out(&mut self, mut output: Output<M>) -> Result<(), Violation> {
        for _ in 0..WRITES_MAX {
            self.take_output(std::mem::take(&mut output));
            if self.writes == Writes::Later {
                return Ok(());
            }
            let synced = self.node.disk.sync()?.map(|write| Input::Synced(write.unsynced.synced()));
            let Some(input) = synced.or_else(|| self.node.disk.save()) else { return Ok(()) };
            self.events.step(&mut self.node, input, &mut output)?;
        }
        Err(endless_writes())
    }

    fn take_output(&mut self, mut output: Output<M>) {
        for envelope in output.messages.drain(..) {
            if let Message::HeartbeatRequest { round, .. } = envelope.message {
                self.round = Some(round);
            }
            self.sent.push(envelope);
        }
        self.answers.append(&mut output.answers);

        let notices = &mut self.notices;
        notices.suspicions.append(&mut output.suspicions);
        notices.elected = output.elected.or(notices.elected);
        notices.starts_retransmission |= output.timers.contains(&Timer::Retransmit);
        if let Some(write) = output.take_write() {
            let installs = |record: &Record| matches!(record, Record::Sync { snapshot: true, .. });
            notices.installs_snapshot |= write.records.iter().any(installs);
            self.node.disk.unsynced.push_back(write);
        }
        for save in output.saves.drain(..) {
            notices.saves.push((save.index, matches!(save.content, Content::Image(_))));
            self.node.disk.saving.push_back((save.index, save.image()));
        }
    }
}

/// The violation of a node that has exceeded [`WRITES_MAX`].
pub(crate) fn endless_writes() -> Violation {
    let detail = format!("each completed write or snapshot causes another one, {WRITES_MAX} times");
    Violation::new(watchdog::STEP_ENDS, detail)
}

/// A real node restarts from a checkpoint: a summary, and the parts of its log from several files.
/// That must give the state that the records give.
fn check_checkpoint(durable: &Durable) -> Result<(), Violation> {
    let Some(summary) = durable.summary() else { return Ok(()) };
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

/// The heartbeat reply of a peer that sees no leader, and is not a candidate.
fn leaderless_reply(config: &Config, base: Ballot, peer: NodeId, round: Round) -> Envelope {
    let ballot = Ballot { node: peer, ..base };
    let (leader, connected, sees_leader, ahead) = (base, false, false, false);
    let message = Message::HeartbeatReply { round, ballot, leader, connected, sees_leader, ahead };
    let &Config { group, node: to, disk, .. } = config;
    Envelope { group, from: peer, disk, to, message }
}

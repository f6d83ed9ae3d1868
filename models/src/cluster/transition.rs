//! An action of one node: its steps, and those of its disk. The result depends on no other node.

use super::{Action, ActiveNode, Bounds, ClientRequest, Machine, Shared, Writes};
use crate::guard::guarded;
use crate::watchdog;
use quorate_core::memory::{Node, RECORDS_REPLAY};
use quorate_core::oracle::{self, Events, Violation};
use quorate_core::protocol::{Answer, Body, Envelope, Input, NodeId, Request, Timer};

/// What a node did in an action.
pub(crate) struct Transition<M: Machine> {
    /// The node afterwards. After a violation it is unchanged, because its new state may not be printable.
    pub node: Shared<Node<M>>,
    /// The messages that the network carries.
    pub sent: Vec<Shared<Envelope>>,
    pub answers: Vec<Answer<M::Reply>>,
    pub events: Events<M>,
    pub installs_snapshot: bool,
    pub violation: Option<Violation>,
}

/// The key that clients read and write.
pub(crate) const KEY: &[u8] = b"k";

/// The clients of [`Action::Propose`] and [`Action::Read`]. Only the oracle checks their replies.
const WRITER: u64 = u64::MAX;
const READER: u64 = u64::MAX - 1;

/// Creates a node with an empty disk, whose start is durable.
pub(super) fn create<M: Machine>(bounds: &Bounds, id: NodeId) -> Result<Node<M>, Violation> {
    let _watched = watchdog::Step::start();
    guarded(|| {
        let mut active = ActiveNode::new(Node::default(), Writes::AtOnce);
        active.create(bounds.config(id), M::default())?;
        oracle::check_node(&active.node)?;
        Ok(active.node)
    })?
}

impl<M: Machine> Transition<M> {
    /// Takes an action. `letter`: the position of the name of the entry that it appends.
    pub(crate) fn of(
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
                installs_snapshot: active.notices.installs_snapshot,
                violation: None,
            })
        };
        let _watched = watchdog::Step::start();
        guarded(run).flatten().unwrap_or_else(|violation| unchanged(Some(violation)))
    }
}

impl<M: Machine> ActiveNode<M> {
    /// Returns false if the node refuses the action.
    fn act(&mut self, bounds: &Bounds, action: &Action, letter: u16) -> Result<bool, Violation> {
        match action {
            Action::Deliver(envelope) => self.step(Input::Message(Envelope::clone(envelope)))?,
            Action::Elect(_) => {
                let is_elected = self.elect()?;
                if bounds.is_walk() {
                    self.forget_heartbeats();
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
            Action::Restart(node) => {
                if let Some(refusal) = self.restart(bounds.config(*node), M::default())? {
                    return Err(Violation::new(RECORDS_REPLAY, refusal.to_string()));
                }
            }
            Action::FairPhase => unreachable!("it is not the action of one node"),
        }
        Ok(true)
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
}

/// Returns a to z, then a1 to z1, and so on.
pub(crate) fn entry_name(position: u16) -> String {
    let letter = char::from(b'a' + (position % 26) as u8);
    match position / 26 {
        0 => letter.to_string(),
        number => format!("{letter}{number}"),
    }
}

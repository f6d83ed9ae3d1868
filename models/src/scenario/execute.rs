//! Executes a command: lets time pass, moves messages, and shows the state.

use super::cluster::{Cluster, Failure};
use super::command::{Command, Delivery, Time, UNTIL_TICKS, View};
use super::event::Event;
use super::network::Flying;
use crate::cluster::is_heartbeat;
use crate::guard::guarded;
use quorate_core::kv::{self, Store};
use quorate_core::protocol::{Input, Message, NodeId, Replica, Roster, Status, Timer};
use std::mem;

/// The steps of `play` in a tick: in one, heartbeats travel, and in the other, their replies.
pub(crate) const HOPS_PER_TICK: u64 = 2;
/// If the network is not quiet after this number of messages, it never will be.
const SETTLE_MESSAGES_MAX: usize = 5_000;

/// Executes a command. `cluster`: none before the first. After a failure, only its events are of
/// use.
pub(crate) fn execute(cluster: &mut Option<Cluster>, command: &Command) -> Result<(), Failure> {
    match (command, &mut *cluster) {
        (Command::Cluster(options), None) => {
            *cluster = Some(guarded(|| Cluster::create(options))??);
            Ok(())
        }
        (_, Some(cluster)) => guarded(|| cluster.execute(command))?,
        (_, None) => unreachable!("a scenario starts with its cluster"),
    }
}

impl Cluster {
    /// Lets one tick pass: all timers fire, and all messages arrive.
    pub(super) fn wait(&mut self) -> Result<(), Failure> {
        self.tick(None)?;
        self.retransmit(None)?;
        self.settle()
    }

    /// Waits until `holds` returns true, for at most `ticks` ticks. `failure`: what is wrong
    /// otherwise.
    pub(super) fn wait_until(
        &mut self,
        failure: &str,
        ticks: u32,
        holds: impl Fn(&Cluster) -> bool,
    ) -> Result<(), Failure> {
        self.settle()?;
        for _ in 0..ticks {
            if holds(self) {
                return Ok(());
            }
            self.wait()?;
        }
        if holds(self) {
            return Ok(());
        }
        let states = Vec::from_iter(self.ids().map(|id| self.state_text(id)));
        Err(Failure::Unmet(format!("after {ticks} ticks, {failure}\n{}", states.join("\n"))))
    }

    fn execute(&mut self, command: &Command) -> Result<(), Failure> {
        match command {
            Command::Cluster(_) => unreachable!("a scenario has one cluster"),
            Command::Time(time) => self.pass_time(time),
            Command::Network(delivery) => self.move_messages(delivery),
            Command::Links { pairs, is_cut } => {
                pairs.iter().for_each(|pair| self.set_link(*pair, *is_cut));
                Ok(())
            }
            Command::Node(id, command) => self.command_node(*id, command),
            Command::Request { client, node, request } => self.request(*client, *node, request),
            Command::Show(view) => self.show(view),
        }
    }

    fn pass_time(&mut self, time: &Time) -> Result<(), Failure> {
        match *time {
            Time::Play => self.hop(),
            Time::Wait => self.wait(),
            Time::WaitSlowly => {
                self.tick(None)?;
                self.retransmit(None)?;
                self.deliver_all()
            }
            Time::UntilLeads { node, ticks } => {
                let failure = format!("{node} does not lead");
                self.wait_until(&failure, ticks, |cluster| cluster.node(node).leads())
            }
            Time::UntilAgreed => {
                self.wait_until("the members do not agree", UNTIL_TICKS, Cluster::agrees)
            }
            Time::Tick(node) => self.tick(node),
            Time::TickSlowly(node) => {
                let first = self.network.sent;
                self.fire_heartbeats(Some(node))?;
                let is_request = |flying: &Flying| {
                    matches!(flying.envelope.message, Message::HeartbeatRequest { .. })
                };
                self.deliver_while(|flying| flying.number >= first && is_request(flying))
            }
            Time::Retransmit(node) => self.retransmit(node),
        }
    }

    /// One step of `play`.
    fn hop(&mut self) -> Result<(), Failure> {
        self.deliver_all()?;
        if self.hops.is_multiple_of(HOPS_PER_TICK) {
            self.fire_heartbeats(None)?;
            self.retransmit(None)?;
        }
        self.hops += 1;
        Ok(())
    }

    /// Fires the heartbeat timer of one node or of all. The heartbeats and their replies arrive at
    /// once.
    fn tick(&mut self, node: Option<NodeId>) -> Result<(), Failure> {
        let first = self.network.sent;
        self.fire_heartbeats(node)?;
        self.deliver_while(|flying| flying.number >= first && is_heartbeat(&flying.envelope))
    }

    fn fire_heartbeats(&mut self, node: Option<NodeId>) -> Result<(), Failure> {
        self.one_or_all(node).try_for_each(|id| self.step(id, Input::Timeout(Timer::Heartbeat)))
    }

    /// Fires the retransmission timers that run.
    fn retransmit(&mut self, node: Option<NodeId>) -> Result<(), Failure> {
        for id in self.one_or_all(node) {
            if self.node(id).takes_steps() && mem::take(&mut self.node_mut(id).retransmits) {
                self.step(id, Input::Timeout(Timer::Retransmit))?;
            }
        }
        Ok(())
    }

    fn one_or_all(&self, node: Option<NodeId>) -> impl Iterator<Item = NodeId> + use<> {
        self.ids().filter(move |id| node.is_none_or(|node| node == *id))
    }

    fn move_messages(&mut self, delivery: &Delivery) -> Result<(), Failure> {
        match delivery {
            Delivery::Settle => self.settle()?,
            Delivery::SettleUntil(name) => self.settle_until(name)?,
            Delivery::DeliverAll => self.deliver_all()?,
            Delivery::Release => self.network.release(),
            Delivery::Deliver(pattern) => {
                // What a delivery causes goes to the end, so only positions before it move.
                for (earlier, position) in self.network.matching(pattern)?.into_iter().enumerate() {
                    self.deliver(position - earlier)?;
                }
            }
            Delivery::Drop(pattern) => {
                for position in self.network.matching(pattern)?.into_iter().rev() {
                    self.network.flying.remove(position);
                }
            }
            Delivery::Duplicate(pattern) => {
                for position in self.network.matching(pattern)? {
                    self.put_in_transit(self.network.flying[position].clone())?;
                }
            }
            Delivery::Hold(pattern) => {
                for position in self.network.matching(pattern)? {
                    self.network.flying[position].is_held = true;
                }
            }
            Delivery::Raise(round, pattern) => {
                for position in self.network.matching(pattern)? {
                    raise(&mut self.network.flying[position].envelope.message, *round)?;
                }
            }
            Delivery::Damage(pattern) => {
                for position in self.network.matching(pattern)? {
                    damage(&mut self.network.flying[position].envelope.message)?;
                }
            }
        }
        Ok(())
    }

    /// Delivers messages until none moves.
    fn settle(&mut self) -> Result<(), Failure> {
        self.deliver_while(|_| true)
    }

    /// Delivers the messages that move, but not those that they cause.
    fn deliver_all(&mut self) -> Result<(), Failure> {
        let end = self.network.sent;
        self.deliver_while(|flying| flying.number < end)
    }

    /// Delivers messages until one with this name is in transit.
    fn settle_until(&mut self, name: &str) -> Result<(), Failure> {
        for _ in 0..SETTLE_MESSAGES_MAX {
            if self.network.flying.iter().any(|flying| flying.envelope.message.name() == name) {
                return Ok(());
            }
            let Some(next) = self.next_message(|_| true) else { break };
            self.deliver(next)?;
        }
        Err(Failure::Unmet(format!("no node sends {name}")))
    }

    /// Delivers the oldest selected message that moves, for as long as there is one.
    fn deliver_while(&mut self, is_selected: impl Fn(&Flying) -> bool) -> Result<(), Failure> {
        for _ in 0..SETTLE_MESSAGES_MAX {
            let Some(next) = self.next_message(&is_selected) else { return Ok(()) };
            self.deliver(next)?;
        }
        Err(Failure::Unmet(format!(
            "the network is still busy after {SETTLE_MESSAGES_MAX} messages"
        )))
    }

    fn next_message(&self, is_selected: impl Fn(&Flying) -> bool) -> Option<usize> {
        self.network.flying.iter().position(|flying| self.is_moving(flying) && is_selected(flying))
    }

    fn set_link(&mut self, (from, to): (NodeId, NodeId), is_cut: bool) {
        if is_cut {
            let lost = self.network.cut(from, to);
            self.events.extend(lost.into_iter().map(|flying| Event::Lost(flying.envelope)));
        } else {
            self.network.heal(from, to);
        }
    }

    fn show(&mut self, view: &View) -> Result<(), Failure> {
        let lines: Vec<String> = match *view {
            View::State(node) => self.one_or_all(node).map(|id| self.state_text(id)).collect(),
            View::Log(node) => log_lines(self.node(node).running()?),
            View::Network => {
                self.network.flying.iter().map(|flying| flying.envelope.to_string()).collect()
            }
        };
        self.events.extend(lines.into_iter().map(Event::Shown));
        Ok(())
    }

    /// The status of a node, without the fields that have their usual value.
    fn state_text(&self, id: NodeId) -> String {
        let Some(status) = self.node(id).replica().map(Replica::status) else {
            return format!("{id} down");
        };
        let Status { phase, promised, accepted_ballot, leader, .. } = status;
        let Status { first, accepted, decided, applied, .. } = status;
        let mut line = format!(
            "{id} {phase} {promised}, has {first}..{accepted} under {accepted_ballot}, decided {decided}"
        );
        if applied != decided {
            line += &format!(", applied {applied}");
        }
        if leader != promised {
            line += &format!(", sees {leader}");
        }
        if !status.connected {
            line += ", not connected";
        }
        for suspect in status.suspects {
            line += &format!(", suspects {suspect}");
        }
        line
    }
}

fn log_lines(replica: &Replica<Store>) -> Vec<String> {
    let log = replica.log();
    let decided = replica.status().decided;
    let line = |(index, entry): (u64, &[u8])| {
        let text = match Roster::of_entry(entry) {
            Some(roster) => roster.to_string(),
            None => {
                kv::Command::decode(entry).map_or("malformed".into(), |command| command.to_string())
            }
        };
        format!("{index} {text}{}", if index < decided.0 { "" } else { " (not known chosen)" })
    };
    (log.first().0..).zip(log.iter(log.first(), log.accepted())).map(line).collect()
}

fn raise(message: &mut Message, round: u64) -> Result<(), Failure> {
    let Message::Prepare { ballot } = message else {
        return Err(Failure::Impossible(
            "this message has no ballot to raise; name a prepare".into(),
        ));
    };
    ballot.round = round;
    Ok(())
}

fn damage(message: &mut Message) -> Result<(), Failure> {
    match message {
        Message::SnapshotPiece { bytes, .. } => *bytes = bytes.iter().map(|byte| !byte).collect(),
        Message::AcceptSync { adopted_ballot, .. } => {
            adopted_ballot.round = adopted_ballot.leadership().into();
        }
        _ => {
            let cause = "this message cannot be damaged; name a snapshot-piece or an accept-sync";
            return Err(Failure::Impossible(cause.into()));
        }
    }
    Ok(())
}

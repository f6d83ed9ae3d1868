//! Runs the operations of clients: their datagrams, their timeouts and their results. Also sets their pace.

use super::World;
use super::checks::Violation;
use super::client::{Action, End, Step};
use super::datagrams::{Datagram, client_address};
use super::link::{File, request_name};
use super::queue::Event;
use super::trace::Subject;
use crate::models::store::reply_text;
use quorate_client::client::transport::Event as LinkEvent;
use quorate_client::wire::{Response, ResponseBody};
use quorate_core::kv::Reply;
use std::ops::Range;

impl World {
    pub(super) fn deliver_to_client(&mut self, datagram: Datagram) -> Result<(), Violation> {
        let Some(at) =
            self.clients.iter().position(|client| client_address(client.own()) == datagram.to)
        else {
            return Ok(());
        };
        self.clients[at].receive(datagram);
        self.turn(at)
    }

    /// Lets a client act, and carries out what it does.
    pub(super) fn turn(&mut self, client: usize) -> Result<(), Violation> {
        let now_us = self.queue.now_us();
        let own = self.clients[client].own();
        let action = self.clients[client].action();
        let subject = match action {
            Some((key, Action::Write(value) | Action::Cas { new: value, .. })) => {
                Subject::Key(key, value)
            }
            _ => Subject::Client,
        };
        let Step { events, requests, datagrams, timeout_us, end } =
            self.clients[client].turn(now_us, &mut self.ids)?;
        for (node, event) in events {
            self.trace.note(now_us, subject.clone(), || {
                format!("c{own} <- {node} {}", event_text(&event))
            });
            if let LinkEvent::Response(response) = event {
                self.tally.expired +=
                    u64::from(response.body == ResponseBody::Reply(Reply::Expired));
            }
        }
        if let Some(at_us) = timeout_us {
            self.queue.after(at_us - now_us, Event::ClientTimeout(client));
        }
        for entry in requests.into_iter().filter_map(|request| request.entry) {
            self.notice_command(client, &entry);
        }
        for (to, bytes) in datagrams {
            self.send(client_address(own), to, bytes);
        }
        if let (Some((key, action)), Some(End::Done(recorded))) = (action, &end) {
            let subject = match recorded.as_ref().map(|(_, operation)| operation.action) {
                Some(Action::Read(value)) => Subject::Key(key, value),
                _ => subject,
            };
            self.trace.note(now_us, subject, || match recorded {
                Some((_, operation)) if operation.completed.is_some() => {
                    format!("c{own}, key {key}: {:?} is ok", operation.action)
                }
                Some(_) => format!("c{own}, key {key}: {action:?} is indeterminate"),
                None => format!("c{own}, key {key}: {action:?} has failed"),
            });
        }
        end.map_or(Ok(()), |end| self.end(client, end))
    }

    /// Adds the operation of a client to the history, or checks its receipt.
    pub(super) fn end(&mut self, client: usize, end: End) -> Result<(), Violation> {
        let recorded = match end {
            End::Done(recorded) => recorded,
            End::Called(result) => return self.replied(client, result),
        };
        if let Some((_, operation)) = &recorded {
            self.tally.indeterminate += u64::from(operation.completed.is_none());
        }
        self.history.extend(recorded);
        self.rest(client);
        Ok(())
    }

    /// Schedules the next operation of a client.
    pub(super) fn rest(&mut self, client: usize) {
        let think = self.random.u64(self.plan.think_us.clone());
        self.queue.after(think, Event::NextOperation(client));
    }

    /// Lets a client start operations until `until_us`, and give up none of them.
    pub(crate) fn continue_client(&mut self, client: usize, until_us: u64) {
        self.clients[client].continue_until(until_us);
        self.rest(client);
    }

    /// Sets the pause of clients between operations.
    pub(crate) fn set_think_time(&mut self, think_us: Range<u64>) {
        self.plan.think_us = think_us;
    }

    /// Sets the time after which a client without a reply tries another node.
    pub(crate) fn set_client_timeout(&mut self, timeout_us: u64) {
        self.plan.client_timeout_us = timeout_us;
    }

    /// Sets the chance, per mille, that a client starts an operation at a random known node.
    pub(crate) fn set_switch_chance(&mut self, chance: u64) {
        self.plan.switch_node = chance;
    }

    /// Sets the positions of the nodes at which clients may start an operation.
    pub(crate) fn set_known_nodes(&mut self, positions: impl Iterator<Item = usize>) {
        self.plan.known = positions.collect();
    }

    /// Lets all running clients read a cluster file.
    pub(crate) fn give_clients_file(&mut self, file: &File) {
        for client in &mut self.clients {
            client.read_file(file, self.queue.now_us());
        }
    }

    /// Starts all clients again, with a cluster file. Their writes in progress are indeterminate.
    pub(crate) fn restart_clients(&mut self, file: &File) {
        for client in &mut self.clients {
            self.history.extend(client.restart(Some(file), self.queue.now_us(), &mut self.ids));
        }
    }

    /// Starts the first client again, with exactly the running members in its file. Its deadlines measure
    /// the cluster alone. The other clients get more time, because they must find the leader first.
    pub(crate) fn forget_stopped_nodes(&mut self) -> Result<(), Violation> {
        let nodes = &self.nodes;
        self.plan.known.retain(|at| nodes[*at].replica().is_some());
        let running = (0..self.plan.nodes).filter(|at| nodes[*at].is_healthy());
        let file = self.file_of(running);
        let recorded = self.clients[0].restart(Some(&file), self.queue.now_us(), &mut self.ids);
        self.end(0, End::Done(recorded))
    }
}

fn event_text(event: &LinkEvent) -> String {
    let Response { number, body, .. } = match event {
        LinkEvent::Response(response) => response,
        LinkEvent::Challenge => return "a new token".to_owned(),
        LinkEvent::Refusal(_) => return "another cluster".to_owned(),
        LinkEvent::Listed => return "its address".to_owned(),
    };
    let (_, count) = request_name(*number);
    match body {
        ResponseBody::Redirect(Some(leader)) => format!("#{count} redirect to {leader}"),
        ResponseBody::Redirect(None) => format!("#{count} no leader"),
        ResponseBody::Joined { .. } => format!("#{count} redirect, with the members"),
        ResponseBody::Reply(reply) => format!("#{count} {}", reply_text(reply)),
        other => format!("#{count} {other:?}"),
    }
}

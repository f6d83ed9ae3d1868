//! Nodes on fake hosts, with the commands of a script. A `group` is the nodes that reach each other
//! during a command; all other messages are lost.

use std::panic;

use super::fake_host::{FakeHost, Power};
use crate::bugs::Bug;
use crate::host::{ClientId, NodeId};
use crate::message::Message;
use crate::raft::{Config, Raft};

pub(super) struct Cluster {
    bug: Bug,
    /// `None` is a node that has failed to start.
    nodes: Vec<Option<Raft<FakeHost>>>,
    last_client: ClientId,
}

impl Cluster {
    /// Returns a cluster in which all nodes follow node 0.
    pub(super) fn new(size: usize, bug: Bug) -> Cluster {
        let mut cluster = Cluster { bug, nodes: Vec::new(), last_client: 0 };
        cluster.nodes.resize_with(size, || None);

        let all: Vec<NodeId> = (0..size).collect();
        for &node in &all {
            cluster.start(node, FakeHost::default());
        }
        assert_eq!(cluster.elect(&all), 0);
        cluster
    }

    /// Lets the nodes of `group` campaign in their order, and returns the first that wins.
    pub(super) fn elect(&mut self, group: &[NodeId]) -> NodeId {
        for &node in group {
            self.fire_timer(node, group);
            if self.node(node).leads() {
                return node;
            }
        }
        panic!("no node has won");
    }

    /// Makes a leader send heartbeats, or another node campaign.
    pub(super) fn fire_timer(&mut self, node: NodeId, group: &[NodeId]) {
        let raft = self.node(node);
        raft.host.now_ms = raft.host.now_ms.max(raft.timer_ms());
        raft.step();
        self.exchange(group);
    }

    /// Returns the reply to a request. Without one, the client gives up.
    pub(super) fn call(&mut self, node: NodeId, text: &str, group: &[NodeId]) -> Option<String> {
        // A node that has failed to start answers nothing.
        self.nodes[node].as_ref()?;

        let client = self.request(node, text);
        self.exchange(group);
        self.node(node).forget(client);
        self.reply(node, client)
    }

    /// Starts the request of a new client, and delivers no message.
    pub(super) fn request(&mut self, node: NodeId, text: &str) -> ClientId {
        self.last_client += 1;
        let client = self.last_client;
        self.node(node).request(client, text.to_owned());
        self.node(node).step();
        client
    }

    pub(super) fn reply(&mut self, node: NodeId, client: ClientId) -> Option<String> {
        let replies = &self.node(node).host.replies;
        let (_, text) = replies.iter().find(|(receiver, _)| *receiver == client)?;
        Some(text.clone())
    }

    /// Returns the messages in flight from `from` to `to`. The others from `from` are lost.
    pub(super) fn intercept(&mut self, from: NodeId, to: NodeId) -> Vec<Message> {
        let sent = self.node(from).host.sent.drain(..);
        sent.filter(|(receiver, _)| *receiver == to).map(|(_, message)| message).collect()
    }

    pub(super) fn deliver(&mut self, to: NodeId, messages: &[Message]) {
        let Some(raft) = &mut self.nodes[to] else { return };
        for message in messages {
            raft.receive(Message::decode(message.encode().as_bytes()).expect("it is undamaged"));
            raft.step();
        }
    }

    pub(super) fn set_power(&mut self, node: NodeId, power: Power) {
        self.node(node).host.power = power;
    }

    pub(super) fn restart(&mut self, node: NodeId) {
        let raft = self.nodes[node].take().expect("the node runs");
        self.start(node, raft.host.restarted());
    }

    fn start(&mut self, me: NodeId, host: FakeHost) {
        let config = Config { me, nodes: self.nodes.len(), bug: self.bug, logs_bug: false };
        self.nodes[me] = panic::catch_unwind(|| Raft::start(host, config)).ok();
    }

    /// Delivers messages until none is in flight.
    fn exchange(&mut self, group: &[NodeId]) {
        loop {
            let mut in_flight = Vec::new();
            for raft in self.nodes.iter_mut().flatten() {
                in_flight.append(&mut raft.host.sent);
            }
            if in_flight.is_empty() {
                return;
            }

            for (to, message) in in_flight {
                if group.contains(&message.from) && group.contains(&to) {
                    self.deliver(to, &[message]);
                }
            }
        }
    }

    fn node(&mut self, node: NodeId) -> &mut Raft<FakeHost> {
        self.nodes[node].as_mut().expect("the node runs")
    }
}

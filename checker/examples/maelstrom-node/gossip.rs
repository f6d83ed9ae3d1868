//! A set of facts that only grows, and that all nodes have in the end.
//!
//! The first node is the hub of a star. In each round, a node sends each neighbour the facts that this has not
//! confirmed yet. So a fact needs two hops, and a message has many facts.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::Write;

use serde_json::{Value as Json, json};

use crate::node::Node;

const FILE: &str = "facts.jsonl";

/// Number of rounds without a confirmation after which facts are sent again.
const PATIENCE: u32 = 5;

#[derive(Default)]
pub(crate) struct Gossip {
    /// In the order in which they became known here.
    pub facts: Vec<Json>,
    known: BTreeSet<String>,
    peers: BTreeMap<String, Peer>,
    file: Option<File>,
}

/// Numbers of our facts, and of rounds without progress.
#[derive(Default)]
struct Peer {
    sent: usize,
    confirmed: usize,
    waited: u32,
}

impl Gossip {
    pub(crate) fn new(node: &Node) -> Gossip {
        let mut gossip = Gossip::default();
        if node.has("durable") {
            let stored = fs::read_to_string(FILE).unwrap_or_default();
            stored.lines().flat_map(serde_json::from_str).for_each(|fact| gossip.add(fact));
            gossip.file =
                Some(File::options().create(true).append(true).open(FILE).expect("a file"));
        }
        gossip
    }

    pub(crate) fn add(&mut self, fact: Json) {
        if self.known.insert(fact.to_string()) {
            if let Some(file) = &mut self.file {
                // The first line end finishes a line that a crash has cut.
                let written = file.write_all(format!("\n{fact}\n").as_bytes());
                written.and_then(|()| file.sync_data()).expect("room on the disk");
            }
            self.facts.push(fact);
        }
    }

    /// Whether a neighbour seems to be cut off.
    pub(crate) fn is_cut_off(&self) -> bool {
        self.peers.values().any(|peer| peer.waited > PATIENCE)
    }

    pub(crate) fn handle(&mut self, node: &mut Node, message: &Json) {
        let (body, src) = (&message["body"], message["src"].as_str().expect("a sender"));
        if body["type"] == "gossip" {
            body["facts"].as_array().into_iter().flatten().for_each(|fact| self.add(fact.clone()));
            return node
                .send(src, &json!({ "type": "got", "from": body["from"], "to": body["to"] }));
        }
        let [from, to] = ["from", "to"].map(|name| body[name].as_u64().expect("a number") as usize);
        let peer = self.peers.entry(src.to_string()).or_default();
        if from <= peer.confirmed && peer.confirmed < to {
            (peer.confirmed, peer.waited) = (to, 0);
        }
    }

    pub(crate) fn tick(&mut self, node: &mut Node) {
        let hub = node.ids.first().filter(|_| !node.has("keeps-quiet"));
        let mut neighbours = match hub {
            Some(hub) if *hub == node.id => node.ids[1..].to_vec(),
            hub => Vec::from_iter(hub.cloned()),
        };
        if node.has("forgets-a-node") && neighbours.len() > 1 {
            neighbours.remove(0);
        }
        for name in neighbours {
            let peer = self.peers.entry(name.clone()).or_default();
            peer.waited += u32::from(peer.confirmed < peer.sent);
            if peer.waited > 0 && peer.waited.is_multiple_of(PATIENCE) && !node.has("sends-once") {
                peer.sent = peer.confirmed;
            }
            let (from, to) =
                (std::mem::replace(&mut peer.sent, self.facts.len()), self.facts.len());
            if from < to {
                node.send(&name, &json!({ "type": "gossip", "from": from, "to": to, "facts": self.facts[from..] }));
            }
        }
    }
}

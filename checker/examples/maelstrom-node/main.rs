//! A node for all workloads of Maelstrom, with bugs that can be switched on. `stages.tsv` has its commands.
//!
//! ```text
//! cargo build --release --example maelstrom-node
//! checker maelstrom test -w broadcast --bin target/release/examples/maelstrom-node broadcast
//! ```
//! Its first argument is the workload. Further ones are the names of bugs, or of these correct variants:
//! - `durable` keeps the gossip in a file.
//! - `sessions` gives a repeated `msg_id` of a client its first reply again, as Raft's sessions do.
//! - `prefetches` lets a poll return only the messages that existed at the client's previous poll.
//! - `first-serves` leaves the clients of all nodes but the first without a reply.

use std::io;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value as Json, json};

mod eventual;
mod gossip;
mod node;
mod single;

use eventual::Eventual;
use node::Node;
use single::Single;

/// The time between two rounds of gossip.
const TICK: Duration = Duration::from_millis(100);

fn main() {
    let mut node = Node::new(std::env::args().skip(1).collect());
    let (mut eventual, mut single) = (Eventual::new(&node), Single::default());
    let (send, lines) = mpsc::channel();
    thread::spawn(move || {
        io::stdin().lines().map_while(Result::ok).try_for_each(|line| send.send(line))
    });
    let mut next_tick = Instant::now() + TICK;
    loop {
        match lines.recv_timeout(next_tick.saturating_duration_since(Instant::now())) {
            Ok(line) => {
                let message = serde_json::from_str(&line).expect("each line is a message");
                handle(&mut node, &mut eventual, &mut single, &message);
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
        }
        if Instant::now() >= next_tick {
            next_tick = Instant::now() + TICK;
            eventual.gossip.tick(&mut node);
        }
        node.flush();
    }
}

fn handle(node: &mut Node, eventual: &mut Eventual, single: &mut Single, message: &Json) {
    if node.repeat_reply(message) {
        return;
    }
    let body = &message["body"];
    match (body["type"].as_str().unwrap_or_default(), node.workload()) {
        ("init", _) => {
            node.init(body);
            eprintln!("{} has started", node.id);
            node.reply(message, json!({}));
        }
        ("topology", _) => node.reply(message, json!({})),
        _ if node.has("first-serves") && node.ids.first() != Some(&node.id) => {}
        ("cas", _) if node.has("lacks-cas") => {
            node.reply(message, json!({ "type": "error", "code": 10, "text": "not supported" }));
        }
        ("echo", _) if node.has("shouts") => {
            node.reply(message, json!({ "echo": body["echo"].as_str().map(str::to_uppercase) }));
        }
        ("echo", _) => node.reply(message, json!({ "echo": body["echo"] })),
        ("generate", _) => {
            let id = if node.has("counts-alone") {
                json!(node.count())
            } else {
                json!([node.id.clone(), node.count()])
            };
            node.reply(message, json!({ "id": id }));
        }
        (_, "lin-kv") => single.pass_to_service(node, message),
        (_, "kafka" | "txn-list-append") => single.handle(node, message),
        _ => eventual.handle(node, message),
    }
}

//! The identity of a node, and its output.

use std::collections::HashMap;
use std::io::{self, Write};

use serde_json::{Value as Json, json};

#[derive(Default)]
pub(crate) struct Node {
    pub id: String,
    /// All nodes; none before `init`.
    pub ids: Vec<String>,
    arguments: Vec<String>,
    count: u64,
    output: String,
    /// With `sessions`, the body of each reply, by the sender and the `msg_id` of its request.
    replies: HashMap<(Json, Json), Json>,
}

impl Node {
    pub(crate) fn new(arguments: Vec<String>) -> Node {
        Node { arguments, ..Node::default() }
    }

    pub(crate) fn init(&mut self, body: &Json) {
        self.id = body["node_id"].as_str().expect("an id").to_string();
        self.ids = serde_json::from_value(body["node_ids"].clone()).expect("a list of ids");
    }

    pub(crate) fn workload(&self) -> &str {
        self.arguments.first().expect("the first argument is the workload")
    }

    /// Whether this word is among the arguments.
    pub(crate) fn has(&self, word: &str) -> bool {
        self.arguments.iter().any(|argument| argument == word)
    }

    /// Returns a number that this process has not used yet.
    pub(crate) fn count(&mut self) -> u64 {
        self.count += 1;
        self.count
    }

    pub(crate) fn send(&mut self, dest: &str, body: &Json) {
        self.output += &format!("{}\n", json!({ "src": self.id, "dest": dest, "body": body }));
    }

    /// Sends a reply, by default with the type of a success.
    pub(crate) fn reply(&mut self, request: &Json, mut body: Json) {
        if body["type"].is_null() {
            body["type"] =
                format!("{}_ok", request["body"]["type"].as_str().unwrap_or_default()).into();
        }
        body["in_reply_to"] = request["body"]["msg_id"].clone();
        self.send(request["src"].as_str().expect("a sender"), &body);
        if self.has("sessions") {
            self.replies.insert(identity(request), body);
        }
    }

    /// Sends the stored reply to a request again. Returns whether there is one.
    pub(crate) fn repeat_reply(&mut self, request: &Json) -> bool {
        let Some(body) = self.replies.remove(&identity(request)) else { return false };
        self.reply(request, body);
        true
    }

    /// Prints the messages. Those that are left in a buffer never arrive.
    pub(crate) fn flush(&mut self) {
        let (mut out, output) = (io::stdout(), std::mem::take(&mut self.output));
        out.write_all(output.as_bytes()).and_then(|()| out.flush()).expect("the checker reads");
    }
}

fn identity(request: &Json) -> (Json, Json) {
    (request["src"].clone(), request["body"]["msg_id"].clone())
}

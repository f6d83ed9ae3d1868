//! Records the steps of a run: always as a hash, and as text on request.

use crate::hash::WordHasher;
use node::kv::{Command, mvcc};
use node::protocol::{Body, Input, Request};
use std::collections::VecDeque;
use std::hash::{Hash, Hasher};

/// The last steps of a run, and a hash of all of them.
#[derive(Clone, Default)]
pub struct Trace {
    hasher: WordHasher,
    lines: VecDeque<String>,
    /// Lines are recorded only before this time in the run. With zero, none are.
    until_us: u64,
}

const LINES_MAX: usize = 60;

impl Trace {
    /// Creates a trace that keeps the last lines before `until_us`.
    pub fn new(until_us: u64) -> Trace {
        Trace { until_us, ..Trace::default() }
    }

    /// Records an input of a replica.
    pub fn input(&mut self, now_us: u64, node: usize, input: &Input<'_>) {
        (now_us, node).hash(&mut self.hasher);
        input.hash(&mut self.hasher);
        self.note(now_us, || describe(node, input));
    }

    /// Records a line of text.
    pub fn note(&mut self, now_us: u64, line: impl FnOnce() -> String) {
        if now_us >= self.until_us {
            return;
        }
        if self.lines.len() == LINES_MAX {
            self.lines.pop_front();
        }
        self.lines.push_back(format!("{:>10.3} ms  {}", now_us as f64 / 1000.0, line()));
    }

    /// A hash of all inputs of all replicas: the same for the same run, in every build.
    pub fn hash(&self) -> u64 {
        self.hasher.finish()
    }

    /// The last steps as text.
    pub fn into_lines(self) -> Vec<String> {
        self.lines.into()
    }
}

fn describe(at: usize, input: &Input<'_>) -> String {
    let node = at + 1;
    match input {
        Input::Message(envelope) => envelope.to_string(),
        Input::Timeout(timer) => format!("n{node} {timer:?}"),
        Input::Synced(_) => format!("n{node} synced"),
        Input::SnapshotSaved { index, .. } => format!("n{node} saved snapshot {index}"),
        Input::Change(roster) => format!("n{node} changes to {roster}"),
        Input::HandOver(None) => format!("n{node} is drained"),
        Input::HandOver(Some(to)) => format!("n{node} hands over to {to}"),
        Input::Request(Request { client, number, body, .. }) => {
            let request = match body {
                Body::Read(key) => format!("get {}", key.escape_ascii()),
                Body::Write(entry) => {
                    match (Command::decode(entry), mvcc::Command::decode(entry)) {
                        (Ok(command), _) => command.to_string(),
                        (_, Ok(command)) => format!("{command:?}"),
                        _ => entry.escape_ascii().to_string(),
                    }
                }
            };
            format!("c{client} -> n{node} #{number} {request}")
        }
    }
}

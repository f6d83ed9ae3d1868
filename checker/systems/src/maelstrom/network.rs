//! Routes the messages between the pipes of the nodes, the clients and the services.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant, SystemTime};

use fastrand::Rng;
use mio::{Registry, Token};
use quorate_client::wire::NodeId;
use quorate_lab::masking;
use quorate_lab::proxy::Transport;
use quorate_terminal::printable::printable;
use serde_json::Value as Json;

use super::Options;
use super::journal::Journal;
use super::message::{Message, excerpt, node_name, number};
use super::pipes::{self, CHUNK_BYTES, Pipes, Stream};
use super::services::{self, Services};
use super::setup::{self, Stage};
use crate::budget::{Excess, Meter, Size};
use crate::lock::lock;
use crate::nodes::{self, NotReady};
use crate::stdio;
use crate::subject::Site;

/// The most reads of one pipe before it is the turn of the others.
const READS_MAX: usize = 16;

/// The network, for the thread of the proxy and for clients.
#[derive(Clone)]
pub(super) struct Shared(pub Arc<Mutex<Network>>);

pub(super) struct Network {
    options: Options,
    has_topology: bool,
    nodes: BTreeMap<NodeId, Node>,
    /// The pipes of all processes whose output may not have ended, by their numbers.
    pipes: BTreeMap<usize, Pipes>,
    pipes_dir: PathBuf,
    pipes_count: usize,
    /// The pipes with input that was not written yet, and those with output that was not read yet.
    unwritten: BTreeSet<usize>,
    unread: BTreeSet<Token>,
    registry: Registry,
    /// The request of each client that waits for its reply.
    requests: BTreeMap<u64, Request>,
    /// The messages that are on their way, by the time of their arrival and then in the order of sending.
    travelling: BTreeMap<(Instant, u64), (Route, Vec<u8>)>,
    travelling_bytes: usize,
    travelled: u64,
    meter: Meter,
    services: Services,
    random: Rng,
    buffer: Vec<u8>,
    pub journal: Journal,
    /// The first mistake of a node, with its remedy.
    pub protocol_error: Option<String>,
}

struct Node {
    /// The number of its latest pipes, and whether a process was given these.
    pipes: usize,
    is_connected: bool,
    stage: Stage,
    was_initialized: bool,
    log: File,
    log_bytes: u64,
}

struct Request {
    kind: String,
    id: u64,
    replies: Sender<(NodeId, Json)>,
    /// The `in_reply_to` of the latest reply that came meanwhile, and belongs to an earlier request.
    stray: Option<u64>,
}

#[derive(Clone, Copy)]
enum Route {
    Link(NodeId, NodeId),
    /// From the node itself, or from a service.
    Direct(NodeId),
    Service(&'static str),
}

impl Network {
    /// Creates the pipes of all nodes, so that none loses a message because another starts earlier.
    pub(super) fn new(
        options: &Options,
        site: &Site,
        ids: &[NodeId],
        pipes_dir: &Path,
        registry: Registry,
    ) -> io::Result<Network> {
        let node = |id: &NodeId| {
            let log = File::options().create(true).append(true).open(nodes::log(&site.dir, *id))?;
            Ok((
                *id,
                Node {
                    pipes: 0,
                    is_connected: false,
                    stage: Stage::Down,
                    was_initialized: false,
                    log,
                    log_bytes: 0,
                },
            ))
        };
        let mut network = Network {
            options: options.clone(),
            has_topology: site.workload == "broadcast",
            nodes: ids.iter().map(node).collect::<io::Result<_>>()?,
            pipes: BTreeMap::new(),
            pipes_dir: pipes_dir.to_path_buf(),
            pipes_count: 0,
            unwritten: BTreeSet::new(),
            unread: BTreeSet::new(),
            registry,
            requests: BTreeMap::new(),
            travelling: BTreeMap::new(),
            travelling_bytes: 0,
            travelled: 0,
            meter: site.meter.clone(),
            services: Services::default(),
            random: Rng::with_seed(site.seed.rotate_left(16)),
            buffer: vec![0; CHUNK_BYTES],
            journal: Journal::create(&site.dir, options, site.meter.clone())?,
            protocol_error: None,
        };
        ids.iter().try_for_each(|id| network.renew(*id)).map(|()| network)
    }

    /// The words that connect the next process of a node. Its first message is `init`.
    pub(crate) fn redirections(&mut self, id: NodeId) -> io::Result<String> {
        if self.nodes[&id].is_connected {
            self.renew(id)?;
        }
        self.node(id).is_connected = true;
        Ok(self.pipes[&self.nodes[&id].pipes].redirections())
    }

    pub(super) fn check_ready(&self, id: NodeId) -> Result<(), NotReady> {
        if let Some(protocol_error) = &self.protocol_error {
            return Err(NotReady::Ever(protocol_error.clone()));
        }
        // A node without its topology waits for the others.
        let is_waiting = |node: &Node| node.stage == Stage::AwaitsInit && !node.was_initialized;
        let first = self.nodes.iter().find(|(_, node)| is_waiting(node));
        let (id, node) = first
            .filter(|_| self.nodes[&id].stage == Stage::Initialized)
            .unwrap_or((&id, &self.nodes[&id]));
        let (name, unfinished) =
            (node_name(*id), self.pipes.get(&node.pipes).map_or(&[][..], Pipes::unfinished));
        Err(NotReady::Yet(match node.stage.request() {
            _ if node.stage == Stage::Ready => return Ok(()),
            Some(_) if !unfinished.is_empty() => {
                format!(
                    "{name} printed {} without a line end; end each message with one",
                    excerpt(unfinished)
                )
            }
            Some((kind, _)) => format!(
                "{name} does not reply to {kind}; it must print {kind}_ok, and flush its output"
            ),
            None => format!("{name} has closed its standard output"),
        }))
    }

    /// Logs what a node has printed to its standard error. Another thread may notice its exit before the
    /// thread of the proxy has read its last lines.
    pub(super) fn flush_log(&mut self, id: NodeId) {
        let number = self.nodes[&id].pipes;
        for _ in 0..READS_MAX {
            let Some(pipes) = self.pipes.get_mut(&number) else { return };
            if pipes.has_ended(Stream::Error) || !pipes.has_event(Stream::Error) {
                return;
            }
            let (text, _) = pipes.read(Stream::Error, &mut self.buffer);
            self.log(id, lines_of(&text));
        }
    }

    /// Sends the request of a client. Returns the channel for its reply; `None` if the node does not serve.
    pub(super) fn request(
        &mut self,
        client: u64,
        to: NodeId,
        body: &Json,
    ) -> Option<Receiver<(NodeId, Json)>> {
        (self.nodes[&to].stage == Stage::Ready && self.protocol_error.is_none()).then_some(())?;
        if self.meter.exceeded().is_some() {
            return None;
        }
        let (replies, receiver) = mpsc::channel();
        let (kind, id) = (body["type"].as_str()?.to_string(), body["msg_id"].as_u64()?);
        self.requests.insert(client, Request { kind, id, replies, stray: None });
        self.send_as_client(client, to, body);
        Some(receiver)
    }

    /// Ends the wait of a client. Returns the id of an earlier request to which it got a reply instead.
    pub(super) fn give_up(&mut self, client: u64) -> Option<u64> {
        self.requests.remove(&client)?.stray
    }

    /// Notes a mistake in a reply.
    pub(super) fn refuse(&mut self, by: NodeId, kind: &str, reply: &Json, why: &str) {
        let (name, reply) = (node_name(by), excerpt(reply.to_string().as_bytes()));
        self.note_protocol_error(format!("{name} replied to {kind} with {reply}: {why}"));
    }

    /// Ends the waits of all clients, because the run is over.
    fn note_protocol_error(&mut self, sentence: String) {
        self.protocol_error.get_or_insert(sentence);
        self.requests.clear();
    }

    fn node(&mut self, id: NodeId) -> &mut Node {
        self.nodes.get_mut(&id).expect("it is one of the nodes")
    }

    fn renew(&mut self, id: NodeId) -> io::Result<()> {
        let number = self.pipes_count;
        self.pipes_count += 1;
        self.pipes.insert(number, Pipes::create(&self.pipes_dir, id, number, &self.registry)?);
        let node = self.node(id);
        (node.pipes, node.is_connected, node.stage) = (number, false, Stage::AwaitsInit);
        let ids = Vec::from_iter(self.nodes.keys().copied());
        self.send_as_client(setup::client(number), id, &setup::init(id, &ids));
        Ok(())
    }

    fn send_as_client(&mut self, client: u64, to: NodeId, body: &Json) {
        let name = format!("c{client}");
        let line = self.journal.send(&name, &name, &node_name(to), &body.to_string());
        self.deliver(to, &line);
        self.flush();
    }

    fn deliver(&mut self, to: NodeId, line: &[u8]) -> bool {
        let node = &self.nodes[&to];
        let pipes = self.pipes.get_mut(&node.pipes).filter(|_| node.stage != Stage::Down);
        let is_delivered = pipes.is_some_and(|pipes| pipes.push(line));
        if is_delivered {
            self.unwritten.insert(node.pipes);
            self.journal.deliver(line);
        }
        is_delivered
    }

    fn flush(&mut self) {
        for number in std::mem::take(&mut self.unwritten) {
            let flushed =
                self.pipes.get_mut(&number).map_or(Ok(()), |pipes| pipes.flush(&self.registry));
            flushed.expect("the checker has both ends of this pipe open");
        }
    }

    fn is_within_budgets(&self) -> bool {
        let backlog_bytes: usize = self.pipes.values().map(Pipes::backlog_bytes).sum();
        self.meter.exceeded().is_none()
            && self.meter.allows_queue(self.travelling_bytes + backlog_bytes)
    }

    fn read(&mut self, token: Token) {
        let (number, stream) = pipes::of_token(token);
        if !self.is_within_budgets() {
            // The run is over. The nodes now wait at their full pipes.
            self.requests.clear();
            return;
        }
        let line_bytes = self.meter.budgets().line_bytes;
        let mut has_more = true;
        for _ in 0..READS_MAX {
            let Some(pipes) = self.pipes.get_mut(&number).filter(|_| has_more) else { break };
            let (id, lines);
            (id, (lines, has_more)) = (pipes.node, pipes.read(stream, &mut self.buffer));
            let is_too_long = pipes.unfinished().len() as u64 > line_bytes;
            let lines = lines_of(&lines);
            if stream == Stream::Error {
                self.log(id, lines);
            } else if is_too_long {
                let pipes = self.pipes.remove(&number).expect("it was found");
                let why = format!(
                    "a line may have at most {}; end each message with a line end, or raise \
                     --budget line=SIZE",
                    Size(line_bytes)
                );
                let line = pipes.unfinished();
                self.complain(id, &line[..line.len().min(1_000)], &why);
            } else {
                lines.for_each(|line| self.take_line(id, number, line));
            }
        }
        self.unread.extend(has_more.then_some(token).filter(|_| self.pipes.contains_key(&number)));
        let Some(pipes) = self.pipes.get(&number).filter(|it| it.has_ended(Stream::Output)) else {
            return;
        };
        let (id, is_done) = (pipes.node, pipes.has_ended(Stream::Error));
        if self.nodes[&id].pipes == number {
            self.node(id).stage = Stage::Down;
        }
        if is_done {
            self.pipes.remove(&number);
        }
    }

    fn log<'a>(&mut self, id: NodeId, lines: impl Iterator<Item = &'a [u8]>) {
        let (now, mut text) =
            (humantime::format_rfc3339_micros(SystemTime::now()).to_string(), String::new());
        for line in lines.map(String::from_utf8_lossy) {
            text.extend([&now, " ", line.trim_end(), "\n"]);
            if self.options.logs_stderr {
                stdio::print_error(format_args!(
                    "{}: {}",
                    node_name(id),
                    printable(line.trim_end())
                ));
            }
        }
        // The verdict does not depend on the log.
        let _ = self.node(id).log.write_all(masking::text(&text).as_bytes());

        // In virtual time, a node can print any amount before the next measurement.
        self.node(id).log_bytes += text.len() as u64;
        if self.nodes[&id].log_bytes > self.meter.budgets().log_bytes {
            self.meter.report(Excess::Log(id));
        }
    }

    fn complain(&mut self, by: NodeId, line: &[u8], why: &str) {
        self.note_protocol_error(format!("{} printed {}: {why}", node_name(by), excerpt(line)));
    }

    /// Takes a line that a node has printed into these pipes.
    fn take_line(&mut self, by: NodeId, pipes: usize, printed: &[u8]) {
        let Message { src, dest, body } = match Message::parse(printed) {
            Ok(message) => message,
            Err(why) => return self.complain(by, printed, why),
        };
        let line = self.journal.send(&node_name(by), &src, &dest, body.get());
        if let Some(client) = number(&dest, 'c') {
            self.journal.deliver(&line);
            let Ok(body) = serde_json::from_str(body.get()) else {
                return self.complain(
                    by,
                    printed,
                    "the body is nested too deeply, or has a number that is too large",
                );
            };
            return match client == setup::client(pipes) {
                true if self.nodes[&by].pipes == pipes => self.take_setup_reply(by, &body),
                true => {}
                false => self.take_reply(by, client, body),
            };
        }
        let is_reply = || body.get().contains("\"in_reply_to\"");
        match self.route(by, &dest) {
            Some(Route::Direct(_)) if number(&src, 'c').is_some() && is_reply() => {
                self.complain(by, printed, "a reply must exchange `src` and `dest` of its request")
            }
            Some(route) if self.route(by, &src).is_some() || number(&src, 'c').is_some() => {
                self.travel(route, line)
            }
            Some(_) => self.complain(by, printed, "`src` is not an id; use the `node_id` of init"),
            None => {
                let services = services::NAMES.join(", ");
                self.complain(
                    by,
                    printed,
                    &format!("`dest` must be a client, one of `node_ids`, or {services}"),
                );
            }
        }
    }

    fn route(&self, from: NodeId, name: &str) -> Option<Route> {
        let to = number(name, 'n').and_then(|id| id.try_into().ok()).map(NodeId);
        match to.filter(|to| self.nodes.contains_key(to)) {
            Some(to) if to == from => Some(Route::Direct(to)),
            Some(to) => Some(Route::Link(from, to)),
            None => services::NAMES.into_iter().find(|it| *it == name).map(Route::Service),
        }
    }

    fn travel(&mut self, route: Route, line: Vec<u8>) {
        let arrival = Instant::now() + self.options.draw_latency(&mut self.random);
        if !self.meter.allows_queue(self.travelling_bytes) {
            return;
        }
        self.travelling_bytes += line.len();
        self.travelled += 1;
        self.travelling.insert((arrival, self.travelled), (route, line));
    }

    fn call_service(&mut self, service: &str, line: &[u8]) {
        self.journal.deliver(line);
        let message = serde_json::from_slice::<Json>(line).unwrap_or_default();
        let caller = message["src"].as_str().unwrap_or_default();
        let reply = self.services.call(service, caller, &message["body"], &mut self.random);
        let line = self.journal.send(service, service, caller, &reply.to_string());
        let first = *self.nodes.keys().next().expect("there is a node");
        match (self.route(first, caller), number(caller, 'c')) {
            (Some(Route::Direct(to) | Route::Link(_, to)), _) => {
                self.travel(Route::Direct(to), line)
            }
            // A node has passed on the request of a client.
            (_, Some(client)) => {
                self.journal.deliver(&line);
                self.take_reply(first, client, reply);
            }
            _ => {}
        }
    }

    /// Whether `reply` belongs to the request of this type and id. Notes a mistake if it is only meant to.
    fn is_reply(&mut self, by: NodeId, (kind, id): (&str, u64), reply: &Json) -> bool {
        let is_meant = reply["type"] == "error" || reply["type"] == format!("{kind}_ok");
        let mistake = match &reply["in_reply_to"] {
            Json::Null => Some("a reply needs `in_reply_to`"),
            named if !named.is_number() => Some("`in_reply_to` must be an integer"),
            named if named.as_f64() > Some(id as f64) => {
                Some("`in_reply_to` must name a request that was sent")
            }
            _ => None,
        };
        if let Some(mistake) = mistake.filter(|_| is_meant) {
            let why = format!("{mistake}, here {id}: copy the `msg_id` of its request");
            self.refuse(by, kind, reply, &why);
        }
        reply["in_reply_to"].as_f64() == Some(id as f64)
    }

    fn take_reply(&mut self, by: NodeId, client: u64, reply: Json) {
        let Some(request) = self.requests.remove(&client) else { return };
        if self.is_reply(by, (&request.kind, request.id), &reply) {
            // The client may just have given up.
            let _ = request.replies.send((by, reply));
        } else if self.protocol_error.is_none() {
            let stray = reply["in_reply_to"].as_u64().or(request.stray);
            self.requests.insert(client, Request { stray, ..request });
        }
    }

    fn take_setup_reply(&mut self, by: NodeId, reply: &Json) {
        let stage = self.nodes[&by].stage;
        let Some((kind, _)) = stage.request().filter(|it| self.is_reply(by, *it, reply)) else {
            return;
        };
        if reply["type"] != format!("{kind}_ok") {
            return self.refuse(by, kind, reply, &format!("expected the type {kind}_ok"));
        }
        let has_more = self.has_topology && stage == Stage::AwaitsInit;
        let node = self.node(by);
        (node.stage, node.was_initialized) =
            (if has_more { Stage::Initialized } else { Stage::Ready }, true);
        if self.nodes.values().all(|node| node.was_initialized) {
            let ids = Vec::from_iter(self.nodes.keys().copied());
            for id in ids.iter().copied() {
                if self.nodes[&id].stage == Stage::Initialized {
                    self.node(id).stage = Stage::AwaitsTopology;
                    self.send_as_client(
                        setup::client(self.nodes[&id].pipes),
                        id,
                        &setup::topology(self.options.topology, &ids),
                    );
                }
            }
        }
    }
}

impl Transport for Shared {
    fn handle(&mut self, token: Token, is_closed: bool) {
        let mut network = lock(&self.0);
        match pipes::of_token(token) {
            (number, Stream::Input) => _ = network.unwritten.insert(number),
            _ => {
                network.read(token);
                // Only a further read shows the end.
                network.unread.extend(is_closed.then_some(token));
            }
        }
    }

    fn take_due(&mut self) -> Vec<(NodeId, NodeId, Vec<u8>)> {
        let (network, mut due) = (&mut *lock(&self.0), Vec::new());
        std::mem::take(&mut network.unread).into_iter().for_each(|token| network.read(token));
        while let Some(first) =
            network.travelling.first_entry().filter(|it| it.key().0 <= Instant::now())
        {
            let (route, line) = first.remove();
            network.travelling_bytes -= line.len();
            match route {
                Route::Link(from, to) => due.push((from, to, line)),
                Route::Direct(to) => _ = network.deliver(to, &line),
                Route::Service(service) => network.call_service(service, &line),
            }
        }
        due
    }

    fn deliver(&self, to: NodeId, message: &[u8]) -> bool {
        lock(&self.0).deliver(to, message)
    }

    fn rest(&self) -> Option<Duration> {
        let mut network = lock(&self.0);
        network.flush();
        let next = network
            .travelling
            .keys()
            .next()
            .map(|(at, _)| at.saturating_duration_since(Instant::now()));
        if network.unread.is_empty() { next } else { Some(Duration::ZERO) }
    }
}

/// The lines that are not blank.
fn lines_of(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    text.split(|byte| *byte == b'\n').filter(|line| !line.trim_ascii().is_empty())
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::process::Command;

    use super::*;
    use crate::described::Source;

    #[test]
    fn last_words_reach_the_log_without_the_thread_of_the_proxy() {
        let dir = tempfile::tempdir().expect("a directory");
        let id = NodeId(0);
        fs::create_dir_all(nodes::data(dir.path(), id)).expect("ours");
        let source = Source::read("maelstrom", &["program=/bin/sh".into()]).expect("valid");
        let options = source.maelstrom().expect("it is one");
        let site = Site { dir: dir.path().into(), ..Site::default() };
        let poll = mio::Poll::new().expect("a poll");
        let registry = poll.registry().try_clone().expect("a registry");
        let mut network =
            Network::new(&options, &site, &[id], dir.path(), registry).expect("pipes");

        // A pipe that no process has opened yet must not count as ended.
        network.flush_log(id);
        let redirections = network.redirections(id).expect("pipes");
        let script = format!("exec {redirections}; echo 'last words' >&2");
        assert!(Command::new("sh").args(["-c", &script]).status().expect("sh").success());
        network.flush_log(id);

        let log = fs::read_to_string(nodes::log(dir.path(), id)).expect("a log");
        assert!(log.ends_with(" last words\n"), "{log}");
    }
}

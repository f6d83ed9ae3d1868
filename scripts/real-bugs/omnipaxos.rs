//! A map on OmniPaxos over TCP. Reads go through the log. All changes of one step are synced, as one
//! record, before any message of that step is sent.
#![allow(unexpected_cfgs, private_interfaces)]
#![allow(clippy::unnecessary_cast, clippy::unit_arg, reason = "`api` has other types in 0.2.0")]
mod workloads;
use omnipaxos::{ballot_leader_election::Ballot, messages::Message, storage::*, util::LogEntry, *};
use serde::{Deserialize, Serialize};
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream, ToSocketAddrs};
use std::time::{Duration, Instant};
use std::{
    cell::RefCell, collections::HashMap, env, fs, hash::BuildHasher, rc::Rc, sync::mpsc, thread,
};

const TICK: Duration = Duration::from_millis(200);

/// The random name of the process that must reply, and its request.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Command(u64, String);
impl Entry for Command {
    type Snapshot = NoSnapshot;
}

#[cfg(not(feature = "v0.2.4"))]
mod api {
    use super::*;
    pub type Index = u64;
    pub type Appended = u64;
    pub fn appended(length: usize) -> u64 {
        length as u64
    }
    pub fn outgoing(paxos: &mut OmniPaxos<Command, State>) -> Vec<Message<Command>> {
        paxos.outgoing_messages()
    }
}
#[cfg(feature = "v0.2.4")]
mod api {
    use super::*;
    pub type Index = usize;
    pub type Appended = ();
    pub fn appended(_: usize) {}
    pub fn outgoing(paxos: &mut OmniPaxos<Command, State>) -> Vec<Message<Command>> {
        let mut all = vec![];
        paxos.take_outgoing_messages(&mut all);
        all
    }
}
use api::*;

#[derive(Clone, Serialize, Deserialize)]
enum Change {
    Log(Index, Vec<Command>),
    Promise(Ballot),
    Round(Ballot),
    Decided(Index),
}

#[derive(Default)]
struct State {
    log: Vec<Command>,
    promise: Option<Ballot>,
    round: Option<Ballot>,
    decided: Index,
    unsaved: Rc<RefCell<Vec<Change>>>,
}

impl State {
    fn change(&mut self, change: Change) -> StorageResult<()> {
        self.unsaved.borrow_mut().push(change.clone());
        match change {
            Change::Log(from, entries) => {
                self.log.truncate(from as usize);
                self.log.extend(entries)
            }
            Change::Promise(it) => self.promise = Some(it),
            Change::Round(it) => self.round = Some(it),
            Change::Decided(it) => self.decided = it,
        }
        Ok(())
    }
}

type R<T> = StorageResult<T>;
impl Storage<Command> for State {
    #[cfg(feature = "v0.2.4")]
    fn write_atomically(&mut self, all: Vec<StorageOp<Command>>) -> R<()> {
        all.into_iter().try_for_each(|it| match it {
            StorageOp::AppendOnPrefix(from, it) => self.append_on_prefix(from, it),
            StorageOp::SetDecidedIndex(it) => self.set_decided_idx(it),
            StorageOp::SetAcceptedRound(it) => self.set_accepted_round(it),
            StorageOp::SetStopsign(None) => Ok(()),
            _ => unreachable!(),
        })
    }
    fn append_entry(&mut self, it: Command) -> R<Appended> {
        self.append_entries(vec![it])
    }
    fn append_entries(&mut self, it: Vec<Command>) -> R<Appended> {
        self.append_on_prefix(self.log.len() as Index, it)
    }
    fn append_on_prefix(&mut self, from: Index, it: Vec<Command>) -> R<Appended> {
        self.change(Change::Log(from, it))?;
        Ok(appended(self.log.len()))
    }
    fn set_promise(&mut self, it: Ballot) -> R<()> {
        self.change(Change::Promise(it))
    }
    fn set_decided_idx(&mut self, it: Index) -> R<()> {
        self.change(Change::Decided(it))
    }
    fn set_accepted_round(&mut self, it: Ballot) -> R<()> {
        self.change(Change::Round(it))
    }
    fn get_promise(&self) -> R<Option<Ballot>> {
        Ok(self.promise)
    }
    fn get_decided_idx(&self) -> R<Index> {
        Ok(self.decided)
    }
    fn get_accepted_round(&self) -> R<Option<Ballot>> {
        Ok(self.round)
    }
    fn get_entries(&self, from: Index, to: Index) -> R<Vec<Command>> {
        Ok(self.log.get(from as usize..to as usize).map_or(vec![], Vec::from))
    }
    fn get_suffix(&self, from: Index) -> R<Vec<Command>> {
        self.get_entries(from, self.log.len() as Index)
    }
    fn get_log_len(&self) -> R<Index> {
        Ok(self.log.len() as Index)
    }
    fn set_stopsign(&mut self, _: Option<StopSign>) -> R<()> {
        Ok(())
    }
    fn get_stopsign(&self) -> R<Option<StopSign>> {
        Ok(None)
    }
    fn trim(&mut self, _: Index) -> R<()> {
        unreachable!()
    }
    fn set_compacted_idx(&mut self, _: Index) -> R<()> {
        unreachable!()
    }
    fn get_compacted_idx(&self) -> R<Index> {
        Ok(0)
    }
    fn set_snapshot(&mut self, _: Option<NoSnapshot>) -> R<()> {
        unreachable!()
    }
    fn get_snapshot(&self) -> R<Option<NoSnapshot>> {
        Ok(None)
    }
}

enum Event {
    Request(String),
    Message(usize, Message<Command>),
    Reconnected(u64),
}

fn listen(events: mpsc::Sender<Event>) {
    for (session, stream) in
        TcpListener::bind("0.0.0.0:7000").unwrap().incoming().flatten().enumerate()
    {
        let events = events.clone();
        let messages =
            BufReader::new(stream).lines().map_while(|line| serde_json::from_str(&line.ok()?).ok());
        thread::spawn(move || {
            messages.for_each(|it| events.send(Event::Message(session, it)).unwrap())
        });
    }
}

fn send(peer: u64, lines: mpsc::Receiver<String>, events: mpsc::Sender<Event>) {
    let address = format!("n{peer}:7000").to_socket_addrs().unwrap().next().unwrap();
    for is_again in (0..).map(|count| count > 0) {
        let mut stream = loop {
            if let Ok(it) = TcpStream::connect_timeout(&address, TICK) {
                break it;
            }
            thread::sleep(TICK / 2);
            lines.try_iter().count();
        };
        stream.set_nodelay(true).unwrap();
        if is_again {
            events.send(Event::Reconnected(peer)).unwrap()
        }
        while stream.write_all(lines.recv().unwrap().as_bytes()).is_ok() {}
    }
}

/// Rewrites the log without its torn end, so that all recovered state is durable.
fn recover() -> R<(State, fs::File)> {
    let (mut state, mut file) = (State::default(), fs::File::create("log.new")?);
    let bytes = if fs::exists("log")? { fs::read("log")? } else { vec![] };
    for changes in bytes
        .split(|it| *it == b'\n')
        .map_while(|line| serde_json::from_slice::<Vec<Change>>(line).ok())
    {
        changes.into_iter().try_for_each(|it| state.change(it))?;
    }
    save(&mut file, state.unsaved.take())?;
    fs::rename("log.new", "log")?;
    fs::File::open(".")?.sync_all()?;
    Ok((state, file))
}

fn save(file: &mut fs::File, changes: Vec<Change>) -> R<()> {
    if changes.is_empty() {
        return Ok(());
    }
    file.write_all((serde_json::to_string(&changes)? + "\n").as_bytes())?;
    Ok(file.sync_data()?)
}

fn main() -> R<()> {
    let pid: u64 = env::var("NODE")?[1..].parse()?;
    let nodes = Vec::from_iter(1..=env::var("NODES")?.split(',').count() as u64);
    let name = std::hash::RandomState::new().hash_one(pid);
    let (state, mut file) = recover()?;
    let unsaved = state.unsaved.clone();
    let (events, inbox) = mpsc::channel();
    let mut peers = HashMap::new();
    for peer in nodes.iter().copied().filter(|it| *it != pid) {
        let ((sender, lines), events) = (mpsc::channel(), events.clone());
        peers.insert(peer, sender);
        thread::spawn(move || send(peer, lines, events));
    }
    let requests = events.clone();
    thread::spawn(move || listen(events));
    thread::spawn(move || {
        std::io::stdin()
            .lines()
            .for_each(|line| requests.send(Event::Request(line.unwrap())).unwrap())
    });
    let server = ServerConfig {
        pid,
        election_tick_timeout: 1,
        resend_message_tick_timeout: 2,
        buffer_size: 16,
        ..Default::default()
    };
    let mut paxos = ClusterConfig { configuration_id: 1, nodes, ..Default::default() }
        .build_for_server(server, state)?;

    let (mut data, mut applied, mut sessions, mut tick) =
        (workloads::Changes::new(), 0, HashMap::new(), Instant::now() + TICK);
    loop {
        for event in inbox
            .recv_timeout(tick.saturating_duration_since(Instant::now()))
            .into_iter()
            .chain(inbox.try_iter())
        {
            match event {
                Event::Request(line) => paxos.append(Command(name, line)).unwrap(),
                Event::Reconnected(peer) => paxos.reconnected(peer),
                Event::Message(session, message) => {
                    let latest = sessions.entry(message.get_sender()).or_insert(session);
                    if session > *latest {
                        *latest = session;
                        paxos.reconnected(message.get_sender())
                    }
                    if session == *latest {
                        paxos.handle_incoming(message)
                    }
                }
            }
        }
        if Instant::now() >= tick {
            tick = Instant::now() + TICK;
            paxos.tick()
        }
        save(&mut file, unsaved.take())?;
        for message in outgoing(&mut paxos) {
            if let Some(peer) = peers.get(&message.get_receiver()) {
                peer.send(serde_json::to_string(&message)? + "\n")?
            }
        }
        for entry in paxos.read_decided_suffix(applied).unwrap_or_default() {
            let LogEntry::Decided(Command(origin, line)) = entry else { break };
            let (reply, changes) = workloads::apply(&serde_json::from_str(&line)?, |key| {
                Ok(data.get(key).cloned().flatten())
            })?;
            data.extend(changes);
            applied += 1;
            if origin == name {
                workloads::print_reply(&reply);
            }
        }
    }
}

//! The rate of writes with large values over a link that loses datagrams, at random and in bursts.
//! Time is virtual and losses follow from a seed, so the same code always gives the same numbers.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use fastrand::Rng;
use quorate_client::wire::{DATAGRAM_BYTES, Drops, Inbox, Keys, Packer, Packet};
use quorate_core::kv::{Command, Operation, Store};
use quorate_core::protocol::{
    Body, Config, GroupId, Input, Members, NodeId, Outcome, Output, Replica, Request, Synced, Timer,
};

const LATENCY_US: u64 = 200;
const SYNC_US: u64 = 500;
const TICK_US: u64 = 25_000;
const RETRANSMIT_US: u64 = 8_000;
const IN_FLIGHT: u64 = 4;
/// The default receive buffer on Linux, in datagrams of 1,200 bytes. The rest of a burst is lost.
const BUFFER_DATAGRAMS: u64 = 92;
/// The time that the lossy link needs for each datagram.
const FORWARD_US: u64 = 10;

/// Node 1 leads. All datagrams to the last node pass through the lossy link.
struct Cluster {
    nodes: Vec<Node>,
    events: BinaryHeap<Reverse<(u64, u64, usize, Event)>>,
    now_us: u64,
    sequence: u64,
    random: Rng,
    /// The percentage of datagrams that the lossy link loses.
    lost: u8,
    /// When the link will have forwarded all datagrams in its buffer.
    forwarded_us: u64,
    value: Vec<u8>,
    requests: u64,
    replies: u64,
    /// The number of executed writes.
    written: u64,
}

struct Node {
    replica: Replica<Store>,
    keys: Keys,
    /// The links of this node, by the position of the other node.
    links: BTreeMap<usize, (Packer, Inbox)>,
    running: [bool; 2],
    reachable: bool,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    Datagram(usize, Vec<u8>),
    Timeout(Timer),
    Synced(Moment),
}

/// A value that equals every other, so that events are ordered only by time and sequence.
struct Moment(Synced);

impl PartialEq for Moment {
    fn eq(&self, _: &Moment) -> bool {
        true
    }
}
impl Eq for Moment {}
impl PartialOrd for Moment {
    fn partial_cmp(&self, other: &Moment) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}
impl Ord for Moment {
    fn cmp(&self, _: &Moment) -> std::cmp::Ordering {
        std::cmp::Ordering::Equal
    }
}

impl Cluster {
    fn new(count: u16, lost: u8, value_bytes: usize) -> Cluster {
        let ids = || (1..=count).map(NodeId);
        let mut outs = Vec::new();
        let nodes = ids().map(|id| {
            let mut config = Config::new(GroupId(0), id, Members::new(ids()));
            config.priority = u8::from(id == NodeId(1));
            let mut out = Output::default();
            let replica = Replica::create(config, Store::default(), &mut out);
            outs.push(out);
            let keys = Keys::new(b"secret", 7, id, ids());
            let link = |to: NodeId| {
                let packer = Packer::new(&keys, to, 1, 0, DATAGRAM_BYTES);
                (usize::from(to.0) - 1, (packer, Inbox::default()))
            };
            let links = ids().filter(|to| *to != id).map(link).collect();
            Node { replica, keys, links, running: [false; 2], reachable: true }
        });
        let mut cluster = Cluster {
            nodes: nodes.collect(),
            events: BinaryHeap::new(),
            now_us: 0,
            sequence: 0,
            random: Rng::with_seed(1),
            lost,
            forwarded_us: 0,
            value: vec![b'x'; value_bytes],
            requests: 0,
            replies: 0,
            written: 0,
        };
        outs.into_iter().enumerate().for_each(|(at, out)| cluster.carry_out(at, out));
        cluster
    }

    fn after(&mut self, delay_us: u64, at: usize, event: Event) {
        self.sequence += 1;
        self.events.push(Reverse((self.now_us + delay_us, self.sequence, at, event)));
    }

    fn carry_out(&mut self, at: usize, mut out: Output<Store>) {
        for envelope in out.messages.drain(..) {
            let to = usize::from(envelope.to.0) - 1;
            let (packer, _) = self.nodes[at].links.get_mut(&to).expect("it is a member");
            packer.message(&envelope).expect("replicas cut what they send");
        }
        self.send(at);
        if let Some(write) = out.take_write() {
            self.after(SYNC_US, at, Event::Synced(Moment(write.unsynced.synced())));
        }
        for timer in out.timers.drain(..) {
            if !std::mem::replace(&mut self.nodes[at].running[timer as usize], true) {
                let delay = if timer == Timer::Heartbeat { TICK_US } else { RETRANSMIT_US };
                self.after(delay, at, Event::Timeout(timer));
            }
        }
        self.replies += out.answers.len() as u64;
        let written = out.answers.iter().filter(|a| matches!(a.outcome, Outcome::Reply(_)));
        self.written += written.count() as u64;
    }

    fn send(&mut self, at: usize) {
        for to in 0..self.nodes.len() {
            let Some((packer, _)) = self.nodes[at].links.get_mut(&to) else { continue };
            let runs = packer.seal(1);
            let datagrams: Vec<Vec<u8>> = runs.map(|run| run.contents.to_vec()).collect();
            for datagram in datagrams {
                if !self.nodes[at].reachable || !self.nodes[to].reachable {
                    continue;
                }
                let delay_us = if to + 1 == self.nodes.len() { self.forward() } else { Some(0) };
                if let Some(delay_us) = delay_us {
                    self.after(LATENCY_US + delay_us, to, Event::Datagram(at, datagram));
                }
            }
        }
    }

    /// Returns the time that a datagram spends on the lossy link, or none if it is lost.
    fn forward(&mut self) -> Option<u64> {
        let start_us = self.forwarded_us.max(self.now_us);
        if start_us - self.now_us >= BUFFER_DATAGRAMS * FORWARD_US {
            return None;
        }
        self.forwarded_us = start_us + FORWARD_US;
        (self.random.u8(..100) >= self.lost).then_some(self.forwarded_us - self.now_us)
    }

    fn step(&mut self, at: usize, input: Input<'_>) {
        let mut out = Output::default();
        self.nodes[at].replica.step(input, &mut out);
        self.carry_out(at, out);
    }

    fn run(&mut self, until_us: u64) {
        let is_due = |Reverse((at_us, ..)): &Reverse<(u64, u64, usize, Event)>| *at_us <= until_us;
        while self.events.peek().is_some_and(is_due) {
            let Reverse((now_us, _, at, event)) = self.events.pop().expect("it was seen");
            self.now_us = now_us;
            match event {
                Event::Synced(Moment(synced)) => self.step(at, Input::Synced(synced)),
                Event::Timeout(timer) => {
                    self.nodes[at].running[timer as usize] = false;
                    self.step(at, Input::Timeout(timer));
                }
                Event::Datagram(from, datagram) => {
                    let Node { keys, links, .. } = &mut self.nodes[at];
                    let packet = Packet::open(&datagram, keys).expect("it is ours");
                    let (packer, inbox) = links.get_mut(&from).expect("it is a member");
                    let mut envelopes = Vec::new();
                    inbox.receive(&packet, &mut Drops::default(), |frame| {
                        envelopes.push(frame.envelope(&packet).expect("it is sound"));
                    });
                    inbox.repair(packer);
                    self.send(at);
                    envelopes.into_iter().for_each(|e| self.step(at, Input::Message(e)));
                }
            }
            self.write();
        }
        self.now_us = until_us;
    }

    /// Keeps `IN_FLIGHT` writes in flight.
    fn write(&mut self) {
        let leads = |node: &Node| {
            let status = node.replica.status();
            status.leads.is_some() && status.connected
        };
        while self.requests < self.replies + IN_FLIGHT && leads(&self.nodes[0]) {
            self.requests += 1;
            let value = std::mem::take(&mut self.value);
            let operation = Operation::Put { key: b"k", value: &value };
            let command = Command { operation, ..Command::OPEN };
            let mut entry = Vec::new();
            command.encode(&mut entry);
            let body = Body::Write(&entry);
            let request = Request { client: 1, number: self.requests, body, more: false };
            self.step(0, Input::Request(request));
            self.value = value;
        }
    }
}

/// Returns the number of writes per second with `IN_FLIGHT` writes at a time.
fn writes_per_s(lost_percent: u8, value_bytes: usize) -> u64 {
    let mut cluster = Cluster::new(2, lost_percent, value_bytes);
    cluster.run(300_000);
    let before = cluster.written;
    cluster.run(1_300_000);
    cluster.written - before
}

/// Each bound is half of the measured rate. The rates were 245, 37 and 622 when a message with one
/// missing datagram was sent again completely, after a timeout.
#[test]
#[ignore = "slow"]
fn large_values_reach_a_follower_over_a_lossy_link() {
    for (lost_percent, value_bytes, least) in
        [(1, 60_000, 340), (10, 60_000, 130), (10, 10_000, 1_100)]
    {
        let writes = writes_per_s(lost_percent, value_bytes);
        println!("{value_bytes} bytes, {lost_percent} % lost: {writes} writes a second");
        assert!(writes >= least, "{lost_percent} % lost: {writes} writes a second, not {least}");
    }
}

/// Node 3 returns when node 2 fails. It lacks 1,100 entries, so writes wait until it has them. Each
/// bound is twice the measured time. Even without losses it was 18 s when a reply to a pull could
/// overflow the buffer of the link.
#[test]
#[ignore = "slow"]
fn lagging_follower_catches_up_over_a_lossy_link() {
    for (lost_percent, most_ms) in [(1, 3_000), (10, 8_000)] {
        let mut cluster = Cluster::new(3, lost_percent, 60_000);
        cluster.nodes[2].reachable = false;
        cluster.run(300_000);
        let lag = cluster.written;
        assert!(lag > 1_000, "only {lag} entries are missing");
        (cluster.nodes[1].reachable, cluster.nodes[2].reachable) = (false, true);
        let (start_us, enough) = (cluster.now_us, lag + 10);
        while cluster.written < enough && cluster.now_us < start_us + 30_000_000 {
            cluster.run(cluster.now_us + 10_000);
        }
        let waited_ms = (cluster.now_us - start_us) / 1_000;
        println!("{lost_percent} % lost, {lag} entries missing: writes after {waited_ms} ms");
        assert!(waited_ms <= most_ms, "{lost_percent} % lost: no write for {waited_ms} ms");
    }
}

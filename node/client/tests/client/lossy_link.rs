//! Replicas with large values, over links that lose datagrams at random, or have a limited rate and queue.
//! Time is virtual and losses follow from a seed, so the same code always gives the same numbers.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::time::{Duration, Instant};

use fastrand::Rng;
use quorate_client::wire::{ClusterId, DATAGRAM_BYTES, Drops, Keyring, PeerLink, PeerMessage};
use quorate_core::kv::{Command, Operation, Store};
use quorate_core::protocol::{
    Body, Config, GroupId, Input, Members, NodeId, Outcome, Output, Replica, Request, Synced, Timer,
};

const SYNC_US: u64 = 500;
const TICK_US: u64 = 25_000;
const RETRANSMIT_US: u64 = 8_000;
const IN_FLIGHT: u64 = 4;

/// The link to the last node.
#[derive(Clone, Copy, Debug)]
struct Path {
    lost_percent: u8,
    /// The delay of each datagram, on all links.
    latency_us: u64,
    mbit_per_s: u64,
    /// A datagram that would wait for longer is lost.
    queue_us: u64,
    /// The election timeout that the nodes have on this path.
    election_ticks: u32,
}

/// A local network. Its queue is the default receive buffer on Linux, 92 datagrams of 1,200 bytes.
const LOCAL: Path =
    Path { lost_percent: 0, latency_us: 200, mbit_per_s: 960, queue_us: 920, election_ticks: 4 };

/// Node 1 leads. All datagrams to the last node pass through the lossy link.
struct Cluster {
    nodes: Vec<Node>,
    events: BinaryHeap<Reverse<(u64, u64, usize, Event)>>,
    now_us: u64,
    sequence: u64,
    random: Rng,
    epoch: Instant,
    path: Path,
    /// The bytes that were sent to the last node, the lost ones included.
    sent_bytes: u64,
    elections: u64,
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
    keyring: Keyring,
    /// The links of this node, by the position of the other node.
    links: BTreeMap<usize, PeerLink>,
    /// When the links are woken next.
    wake_us: Option<u64>,
    running: [bool; 2],
    reachable: bool,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    Datagram(usize, Vec<u8>),
    Timeout(Timer),
    Wake,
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
    fn new(count: u16, path: Path, value_bytes: usize) -> Cluster {
        let ids = || (1..=count).map(NodeId);
        let mut outs = Vec::new();
        let nodes = ids().map(|id| {
            let mut config = Config::new(GroupId(0), id, Members::new(ids()));
            // As in a node, only a drained replica has the priority 0.
            config.priority = 1 + u8::from(id == NodeId(1));
            config.election_ticks = path.election_ticks;
            let mut out = Output::default();
            let replica = Replica::create(config, Store::default(), &mut out);
            outs.push(out);
            let mut keyring = Keyring::new([&b"secret"[..]], 7, id);
            ids().filter(|to| *to != id).for_each(|to| keyring.add(to));
            let link = |to: NodeId| {
                let mut link = PeerLink::new(&keyring.keys()[0], to, 1, DATAGRAM_BYTES);
                link.set_cluster_id(ClusterId::new(7));
                (usize::from(to.0) - 1, link)
            };
            let links = ids().filter(|to| *to != id).map(link).collect();
            Node { replica, keyring, links, wake_us: None, running: [false; 2], reachable: true }
        });
        let mut cluster = Cluster {
            nodes: nodes.collect(),
            events: BinaryHeap::new(),
            now_us: 0,
            sequence: 0,
            random: Rng::with_seed(1),
            epoch: Instant::now(),
            path,
            sent_bytes: 0,
            elections: 0,
            forwarded_us: 0,
            value: vec![b'x'; value_bytes],
            requests: 0,
            replies: 0,
            written: 0,
        };
        outs.into_iter().enumerate().for_each(|(at, out)| cluster.carry_out(at, out));
        cluster
    }

    fn now(&self) -> Instant {
        self.epoch + Duration::from_micros(self.now_us)
    }

    fn after(&mut self, delay_us: u64, at: usize, event: Event) {
        self.sequence += 1;
        self.events.push(Reverse((self.now_us + delay_us, self.sequence, at, event)));
    }

    fn carry_out(&mut self, at: usize, mut out: Output<Store>) {
        for envelope in out.messages.drain(..) {
            let to = usize::from(envelope.to.0) - 1;
            self.nodes[at].links.get_mut(&to).expect("it is a member").message(&envelope);
        }
        self.elections += u64::from(out.elected.is_some());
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
            let now = self.now();
            let Some(link) = self.nodes[at].links.get_mut(&to) else { continue };
            let runs = link.transmit(now, 1);
            let datagrams: Vec<Vec<u8>> = runs.map(|run| run.contents.to_vec()).collect();
            for datagram in datagrams {
                if !self.nodes[at].reachable || !self.nodes[to].reachable {
                    continue;
                }
                let delay_us = if to + 1 == self.nodes.len() {
                    self.forward(datagram.len() as u64)
                } else {
                    Some(0)
                };
                if let Some(delay_us) = delay_us {
                    self.after(self.path.latency_us + delay_us, to, Event::Datagram(at, datagram));
                }
            }
        }

        // As in a node, timers have a precision of 1 ms.
        let Some(timer) = self.nodes[at].links.values().filter_map(PeerLink::next_timer).min()
        else {
            return;
        };
        let delay_us = (timer.saturating_duration_since(self.now()).as_micros() as u64 + 1)
            .next_multiple_of(1_000);
        if self.nodes[at].wake_us.is_none_or(|wake_us| self.now_us + delay_us < wake_us) {
            self.nodes[at].wake_us = Some(self.now_us + delay_us);
            self.after(delay_us, at, Event::Wake);
        }
    }

    /// Returns the time that a datagram spends on the lossy link, or none if it is lost.
    fn forward(&mut self, size_bytes: u64) -> Option<u64> {
        self.sent_bytes += size_bytes;
        let start_us = self.forwarded_us.max(self.now_us);
        if start_us - self.now_us >= self.path.queue_us {
            return None;
        }
        self.forwarded_us = start_us + size_bytes * 8 / self.path.mbit_per_s;
        (self.random.u8(..100) >= self.path.lost_percent).then_some(self.forwarded_us - self.now_us)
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
                    let now = self.now();
                    let Node { replica, links, running, .. } = &mut self.nodes[at];
                    running[timer as usize] = false;
                    links.values().for_each(|link| link.note_transit(replica, now));
                    self.step(at, Input::Timeout(timer));
                }
                Event::Wake => {
                    if self.nodes[at].wake_us.take_if(|wake_us| *wake_us == now_us).is_some() {
                        self.send(at);
                    }
                }
                Event::Datagram(from, datagram) => {
                    let now = self.now();
                    let Node { replica, keyring, links, .. } = &mut self.nodes[at];
                    let mut frames = Vec::new();
                    let (packet, _) = keyring.open(&datagram, &mut frames).expect("it is ours");
                    let link = links.get_mut(&from).expect("it is a member");
                    let mut messages = Vec::new();
                    let mut drops = Drops::default();
                    link.receive(&packet, now, &mut drops, &mut messages);
                    assert_eq!(drops, Drops::default());
                    replica.set_pull_bytes(link.pull_bytes());
                    for message in messages {
                        let PeerMessage::Replica(envelope) = message else {
                            panic!("no node lacks room")
                        };
                        self.step(at, Input::Message(envelope));
                    }
                    self.send(at);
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
    let mut cluster = Cluster::new(2, Path { lost_percent, ..LOCAL }, value_bytes);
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

/// A put of 1.5 MB crosses such a link twice within its 7 s, with the election timeout of etcd.
#[test]
#[ignore = "slow"]
fn large_values_reach_a_follower_over_a_long_lossy_link() {
    for latency_us in [15_000, 40_000] {
        let path =
            Path { lost_percent: 5, latency_us, queue_us: 20_000, election_ticks: 40, ..LOCAL };
        let mut cluster = Cluster::new(2, path, 60_000);
        while cluster.requests == 0 {
            cluster.run(cluster.now_us + TICK_US);
        }
        cluster.run(cluster.now_us + 3_500_000);
        assert!(cluster.written >= 25, "{path:?}: {} writes", cluster.written);
    }
}

/// Node 3 returns when node 2 fails. It lacks 1,100 entries, so writes wait until it has them. Each
/// bound is twice the measured time. Even without losses it was 18 s when a reply to a pull could
/// overflow the buffer of the link.
#[test]
#[ignore = "slow"]
fn lagging_follower_catches_up_over_a_lossy_link() {
    for (lost_percent, most_ms) in [(1, 3_000), (10, 8_000)] {
        let mut cluster = Cluster::new(3, Path { lost_percent, ..LOCAL }, 60_000);
        cluster.nodes[2].reachable = false;
        // A new cluster first waits for the missing node, which may be the preferred one.
        while cluster.written == 0 && cluster.now_us < 3_000_000 {
            cluster.run(cluster.now_us + 10_000);
        }
        cluster.run(cluster.now_us + 300_000);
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

/// Returns the share of the link that carries new values, the share of the sent bytes that are new values, and the
/// number of elections. The only follower is behind the link.
fn use_of_link(path: Path) -> (f64, f64, u64) {
    let duration_us = 100_000_000 / path.mbit_per_s.max(10);
    let mut cluster = Cluster::new(2, path, 58_000);
    cluster.run(duration_us / 2 + 500_000);
    let (written, sent_bytes) = (cluster.written, cluster.sent_bytes);
    cluster.run(cluster.now_us + duration_us);
    let value_bytes = (cluster.written - written) as f64 * 58_000.0;
    let capacity_bytes = (path.mbit_per_s * duration_us / 8) as f64;
    (
        value_bytes / capacity_bytes,
        value_bytes / (cluster.sent_bytes - sent_bytes) as f64,
        cluster.elections,
    )
}

#[test]
#[ignore = "slow"]
fn large_values_fill_a_link_of_limited_rate_without_an_election() {
    for mbit_per_s in [2, 20, 100] {
        for (queue_us, latency_us) in
            [(20_000, 200), (20_000, 10_000), (400_000, 200), (400_000, 10_000)]
        {
            let path = Path { mbit_per_s, queue_us, latency_us, ..LOCAL };
            let (used, useful, elections) = use_of_link(path);
            println!(
                "{path:?}: {used:.2} of the link, {useful:.2} of the bytes, {elections} elections"
            );
            assert!(used > 0.7 && useful > 0.75 && elections == 1, "{path:?}");
        }
    }
}

/// Which datagrams a full queue drops depends on their phase, so a single latency may pass by chance.
#[test]
#[ignore = "slow"]
fn short_queue_rarely_causes_an_election() {
    let mut failed_latencies_us = Vec::new();
    for latency_us in (8_000..12_000).step_by(130) {
        let path = Path { mbit_per_s: 2, queue_us: 20_000, latency_us, ..LOCAL };
        let (used, _, elections) = use_of_link(path);
        if used <= 0.7 || elections > 1 {
            failed_latencies_us.push(latency_us);
        }
    }
    println!("elections or a low rate at {failed_latencies_us:?}");
    assert!(failed_latencies_us.len() <= 2);
}

#[test]
fn silent_follower_gets_only_small_datagrams() {
    let mut cluster = Cluster::new(3, Path { mbit_per_s: 100, ..LOCAL }, 58_000);
    cluster.value.truncate(2_000);
    cluster.run(150_000);
    cluster.path.lost_percent = 100;
    cluster.run(200_000);
    let (written, sent_bytes) = (cluster.written, cluster.sent_bytes);
    cluster.run(300_000);
    assert!(cluster.written > written + 50, "the others go on");
    // Heartbeats, their replies and probes. Each write has 2,000 bytes.
    assert!(cluster.sent_bytes - sent_bytes < 3_000, "{} bytes", cluster.sent_bytes - sent_bytes);
}

/// Node 3 lags, and copies the log of node 1. If it kept waiting for that, it could not help another leader.
#[test]
fn pull_ends_soon_if_its_source_fails_in_the_middle_of_a_message() {
    let mut cluster = Cluster::new(3, Path { mbit_per_s: 2, queue_us: 100_000, ..LOCAL }, 58_000);
    cluster.nodes[2].reachable = false;
    while cluster.written == 0 {
        cluster.run(cluster.now_us + 100);
    }
    cluster.value.clear();
    cluster.nodes[1].reachable = false;
    cluster.nodes[2].reachable = true;
    cluster.run(cluster.now_us + 150_000);
    let is_pulling = |cluster: &Cluster| cluster.nodes[2].running[Timer::Retransmit as usize];
    assert!(is_pulling(&cluster));

    cluster.nodes[0].reachable = false;
    cluster.run(cluster.now_us + 400_000);
    assert!(!is_pulling(&cluster));
}

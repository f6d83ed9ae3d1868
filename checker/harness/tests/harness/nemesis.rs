//! Executes plans on a simulated cluster, in virtual time but through a real proxy.
//!
//! `SEED=` repeats a run.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};

use fastrand::Rng;
use quorate_client::wire::{DATAGRAM_BYTES, Keys, NodeId, PeerLink};
use quorate_core::protocol::{Ballot, DiskId, Envelope, GroupId, Index, Message, Report};
use quorate_harness::faults::{
    Clock, Clocks, Command, CommandEffect, CrashRequest, Disks, Effect, Event, EventKind,
    HealLines, Kind, Membership, Options, OwnCommands, Processes, Run, RunClock, Schedule, Step,
    draw, execute, kinds,
};
use quorate_lab::disk::DiskFault;
use quorate_lab::proxy::{Endpoint, Link, LinkFaults, Proxy};
use serde_json::{Value as Json, json};

use crate::seeds::{assert_golden, digest};

const TIMEOUT: Duration = Duration::from_secs(30);

/// The kinds that the golden files have.
pub(crate) fn pinned_kinds() -> &'static [Kind] {
    &kinds::ALL[..17]
}

pub(crate) fn options(count: u16, kinds: &[Kind]) -> Options {
    let nodes = (1..=count).map(NodeId).collect();
    Options {
        kinds: kinds.to_vec(),
        interval_ms: 5_000,
        time_limit_ms: 120_000,
        nodes,
        sees_votes: true,
        finds_leader: true,
        clock: Clock::Monotonic,
    }
}

const SECRET: &[u8] = b"secret";

/// A packet with a promise to follow the receiver, and the acceptance of an entry from it.
fn votes(from: NodeId, to: NodeId) -> Vec<u8> {
    let mut link = PeerLink::new(&Keys::new(SECRET, 0, from, [to]), to, 1, DATAGRAM_BYTES);
    let (ballot, none) = (Ballot::default(), Index(0));
    let report = Report {
        promised: ballot,
        accepted_ballot: ballot,
        accepted: none,
        decided: none,
        first: none,
    };
    for message in [Message::Promise(report), Message::Accepted { ballot, accepted: Index(1) }] {
        link.message(&Envelope { group: GroupId(0), from, disk: DiskId(0), to, message });
    }
    link.transmit(Instant::now(), 1).next().expect("a packet").contents.to_vec()
}

/// A network of sockets, which stand for nodes, with the proxy between them.
pub(crate) struct Network {
    pub proxy: Proxy,
    sockets: Vec<(NodeId, UdpSocket)>,
    /// Time after which the nodes send nothing.
    quiet_ms: u64,
}

impl Network {
    pub(crate) fn of(count: u16, seed: u64) -> Network {
        let socket = |id| (NodeId(id), UdpSocket::bind("127.0.0.1:0").expect("a socket"));
        let sockets: Vec<(NodeId, UdpSocket)> = (1..=count).map(socket).collect();
        let address = |socket: &UdpSocket| socket.local_addr().expect("it is bound");
        let nodes: Vec<(NodeId, SocketAddr)> =
            sockets.iter().map(|(id, socket)| (*id, address(socket))).collect();
        let proxy =
            Proxy::of_sockets(&nodes, 1, seed, Default::default()).expect("sockets on loopback");
        proxy.secrets().add(SECRET, 0);
        Network { proxy, sockets, quiet_ms: u64::MAX }
    }

    /// Sends a packet from every node to every other, and waits until the proxy has received all.
    fn chatter(&self) {
        let received = || self.proxy.counters().values().map(|counts| counts.received).sum::<u64>();
        let mut all = received();
        for (from, socket) in &self.sockets {
            for (to, _) in self.sockets.iter().filter(|(to, _)| to != from) {
                let address = self.proxy.address(Endpoint::Node(*from), *to);
                socket.send_to(&votes(*from, *to), address).expect("loopback takes it");
                all += 1;
            }
        }
        let deadline = Instant::now() + TIMEOUT;
        while received() < all {
            assert!(Instant::now() < deadline, "the proxy receives the packets");
            // A busy loop would take the processor from the proxy.
            std::thread::sleep(Duration::from_micros(50));
        }
    }

    fn is_clear(&self) -> bool {
        self.proxy.links().iter().all(|link| self.proxy.link_faults(*link) == LinkFaults::NONE)
    }
}

/// Virtual time. Before each step of time, all nodes send packets. The load ends at `until_ms`.
struct VirtualClock<'a> {
    network: &'a Network,
    now_ms: u64,
    until_ms: u64,
    report: &'a mut dyn FnMut(Event),
}

impl Run for VirtualClock<'_> {
    fn record(&mut self, event: Event, _: Effect) {
        (self.report)(event);
    }
}

impl RunClock for VirtualClock<'_> {
    fn now_ms(&self) -> u64 {
        self.now_ms
    }

    fn wait_until(&mut self, at_ms: u64) -> bool {
        if self.now_ms < self.network.quiet_ms {
            self.network.chatter();
        }
        self.now_ms = self.now_ms.max(at_ms.min(self.until_ms));
        at_ms <= self.until_ms
    }
}

/// A cluster that records its faults.
pub(crate) struct Nodes<'a> {
    network: &'a Network,
    down: BTreeSet<NodeId>,
    paused: BTreeSet<NodeId>,
    full: BTreeSet<NodeId>,
    /// The nodes that have ended for lack of memory.
    exhausted: BTreeSet<NodeId>,
    clocks: BTreeMap<NodeId, u32>,
    /// A node whose clock never changes.
    true_clock: Option<NodeId>,
    /// A node whose change of members never ends.
    stuck_change: Option<NodeId>,
    /// The leader, and how often it is known: one in this many requests.
    pub leader: (NodeId, u8),
    random: Rng,
    /// Number of actions before one fails.
    until_failure: Option<u32>,
    /// A node that never has a process.
    absent: Option<NodeId>,
    /// Each action with its node, and the links that were cut at that time.
    actions: Vec<(&'static str, NodeId, String)>,
}

impl Nodes<'_> {
    pub(crate) fn of(network: &Network, seed: u64) -> Nodes<'_> {
        let mut random = Rng::with_seed(seed);
        let leader = network.sockets[random.usize(0..network.sockets.len())].0;
        Nodes {
            network,
            down: BTreeSet::new(),
            paused: BTreeSet::new(),
            full: BTreeSet::new(),
            exhausted: BTreeSet::new(),
            clocks: BTreeMap::new(),
            true_clock: None,
            stuck_change: None,
            leader: (leader, 1),
            random,
            until_failure: None,
            absent: None,
            actions: Vec::new(),
        }
    }

    fn is_well(&self) -> bool {
        self.down.is_empty()
            && self.paused.is_empty()
            && self.clocks.values().all(|rate| *rate == 100)
    }

    /// Records an action. Fails once, after `until_failure` actions.
    fn act(&mut self, what: &'static str, node: NodeId) -> io::Result<()> {
        let proxy = &self.network.proxy;
        let cut =
            proxy.links().into_iter().filter(|link| proxy.link_faults(*link) == LinkFaults::CUT);
        let cut: Vec<String> = cut.map(|link| link.to_string()).collect();
        self.actions.push((what, node, cut.join(" ")));
        if self.absent == Some(node) && matches!(what, "kill" | "pause" | "resume") {
            return Err(io::ErrorKind::NotConnected.into());
        }
        let left = self.until_failure;
        self.until_failure = left.and_then(|left| left.checked_sub(1));
        if left == Some(0) { Err(io::Error::other("planned failure")) } else { Ok(()) }
    }
}

impl Processes for Nodes<'_> {
    fn kill(&mut self, node: NodeId) -> io::Result<()> {
        self.act("kill", node)?;
        let was_up = self.down.insert(node);
        assert!(was_up || self.exhausted.contains(&node), "{node:?} is down already");
        self.paused.remove(&node);
        Ok(())
    }

    fn exhaust_memory(&mut self, node: NodeId) -> io::Result<()> {
        self.kill(node).map(|()| _ = self.exhausted.insert(node))
    }

    fn terminate(&self, _: NodeId) -> bool {
        false
    }

    fn have_terminated(&self, _: &[NodeId]) -> bool {
        true
    }

    fn await_termination(&self, _: &[NodeId]) {}

    fn restart(&mut self, node: NodeId) -> io::Result<()> {
        self.down.remove(&node);
        self.exhausted.remove(&node);
        self.act("restart", node)
    }

    fn pause(&mut self, node: NodeId) -> io::Result<()> {
        self.act("pause", node)?;
        assert!(!self.down.contains(&node), "{node:?} is down");
        self.paused.insert(node);
        Ok(())
    }

    fn resume(&mut self, node: NodeId) -> io::Result<()> {
        // The nemesis cannot know whether such a node runs.
        if self.full.contains(&node) && self.down.contains(&node) || self.exhausted.contains(&node)
        {
            return Err(io::ErrorKind::NotConnected.into());
        }
        assert!(!self.down.contains(&node), "{node:?} is down");
        self.paused.remove(&node);
        self.act("resume", node)
    }

    fn is_starting(&self) -> bool {
        false
    }

    fn serves(&self, _: NodeId) -> bool {
        true
    }

    fn leader(&mut self, _: usize) -> Option<NodeId> {
        let (leader, every) = self.leader;
        (self.random.u8(0..every) == 0).then_some(leader)
    }
}

impl Disks for Nodes<'_> {
    fn stop_at_call(&self, _: &[NodeId], _: CrashRequest) {}

    fn stall_syncs(&self, _: &[NodeId], _: Duration, _: Duration) {}

    fn stop_in_recovery(&self, _: &[NodeId], _: CrashRequest) -> io::Result<bool> {
        Ok(false)
    }

    fn lose_power(&mut self, nodes: &[NodeId]) -> io::Result<usize> {
        nodes.iter().try_for_each(|node| self.kill(*node))?;
        Ok(nodes.len())
    }

    fn start_disk_fault(&mut self, node: NodeId, fault: DiskFault) -> io::Result<()> {
        self.full.extend((fault == DiskFault::Full).then_some(node));
        self.act("start disk fault", node)
    }

    fn set_sync_time(&self, _: NodeId, _: Duration) {}

    fn disk_affected(&mut self, _: NodeId, _: DiskFault) -> u64 {
        1
    }

    fn heal_disk_fault(&mut self, node: NodeId, fault: DiskFault) {
        // Some nodes end on a full disk, and others run on.
        if fault == DiskFault::Full && self.full.remove(&node) && node.0.is_multiple_of(2) {
            self.down.insert(node);
            self.paused.remove(&node);
        }
    }

    fn fail_call(&self, _: &[NodeId], _: CrashRequest) -> u64 {
        0
    }

    fn may_damage(&self, _: NodeId) -> bool {
        true
    }

    fn damage(&self, _: NodeId) -> io::Result<bool> {
        Ok(false)
    }
}

impl Clocks for Nodes<'_> {
    fn set_clock(&mut self, node: NodeId, percent: u32, _: u32) -> io::Result<()> {
        self.clocks.insert(node, percent);
        self.act("set clock", node)
    }

    fn set_time(&mut self, node: NodeId, _: i64) -> io::Result<u64> {
        self.act("set time", node).map(|()| 1)
    }

    fn clock_is_off(&mut self, node: NodeId) -> bool {
        let replies = !self.down.contains(&node) && !self.paused.contains(&node);
        assert!(replies, "{node:?} cannot reply");
        self.clocks.contains_key(&node) && self.true_clock != Some(node)
    }
}

impl Membership for Nodes<'_> {
    fn start_change(&mut self, node: NodeId, _removes: bool) -> io::Result<bool> {
        assert!(!self.down.contains(&node), "{node:?} is down");
        self.act("change", node).map(|()| true)
    }

    fn changing(&self) -> Option<NodeId> {
        self.stuck_change
    }

    fn discard_disk(&mut self) {}
}

impl OwnCommands for Nodes<'_> {
    fn needs_restart(&self, _: Kind) -> bool {
        false
    }

    fn set_exclusive(&self, _: bool) {}

    fn run_command(&self, _: Kind, _: Command, _: NodeId) -> io::Result<bool> {
        Ok(false)
    }

    fn command_effect(&self, _: Kind, _: NodeId) -> CommandEffect {
        CommandEffect::Absent
    }
}

/// Executes a plan to its end, and returns its events. No action may fail.
fn run(nodes: &mut Nodes<'_>, steps: &[Step]) -> Vec<Event> {
    let (result, events) = run_until(u64::MAX, nodes, steps);
    result.expect("nothing fails");
    events
}

fn run_until(until_ms: u64, nodes: &mut Nodes<'_>, steps: &[Step]) -> (io::Result<()>, Vec<Event>) {
    let mut events = Vec::new();
    let result = run_with(until_ms, nodes, steps, |event| events.push(event));
    (result, events)
}

fn run_with(
    until_ms: u64,
    nodes: &mut Nodes<'_>,
    steps: &[Step],
    mut report: impl FnMut(Event),
) -> io::Result<()> {
    let network = nodes.network;
    let mut clock = VirtualClock { network, now_ms: 0, until_ms, report: &mut report };
    let schedule = Schedule { steps: steps.to_vec() };
    let actions = schedule.round(0..steps.len(), &HealLines::new(), &[]);
    execute(&schedule, &actions, nodes, &network.proxy, &mut clock).map(drop)
}

/// Asserts that each fault took effect at most once and was healed, in this order.
fn assert_lives(events: &[Event]) {
    let mut lives: BTreeMap<usize, Vec<&EventKind>> = BTreeMap::new();
    // Events of the vote trigger may come at any time.
    let lasting = events.iter().filter(|event| !matches!(event.kind, EventKind::Triggered(_)));
    lasting.for_each(|event| lives.entry(event.step).or_default().push(&event.kind));
    for (step, life) in lives {
        let affected = match life[..] {
            [EventKind::Started { .. }, EventKind::TookEffect, EventKind::Healed { affected }] => {
                *affected > 0
            }
            [EventKind::Started { .. }, EventKind::Healed { affected }] => *affected == 0,
            _ => false,
        };
        assert!(affected, "step {step}: {life:?}");
    }
    assert!(events.is_sorted_by_key(|event| event.at_ms));
}

/// A step that prefers n1, then n2, then n3.
fn step(at_ms: u64, heal_ms: u64, fault: Json) -> Step {
    step_in(&[1, 2, 3], at_ms, heal_ms, fault)
}

fn step_in(order: &[u16], at_ms: u64, heal_ms: u64, fault: Json) -> Step {
    let step = json!({"at_ms": at_ms, "heal_ms": heal_ms, "fault": fault, "order": order});
    serde_json::from_value(step).expect("a stored step")
}

#[test]
#[ignore = "slow"]
fn everything_is_healed_after_success_interrupt_and_failure() {
    let seed = std::env::var("SEED").map_or(7, |seed| seed.parse().expect("a number"));
    println!("SEED={seed}");
    let mut random = Rng::with_seed(seed);
    let mut started = 0;
    for round in 0..60 {
        let count = [2, 3, 4, 5, 7][round % 5];
        let network = Network::of(count, random.u64(..));
        let mut options = options(count, pinned_kinds());
        options.time_limit_ms = 40_000;
        let plan = draw(random.u64(..), &options);
        let mut nodes = Nodes::of(&network, random.u64(..));
        nodes.leader.1 = random.u8(1..4);
        // One third of the plans is completed, one third is interrupted, and one third fails.
        let until_ms = if round % 3 == 1 { random.u64(0..40_000) } else { u64::MAX };
        nodes.until_failure = (round % 3 == 2).then(|| random.u32(0..12));
        let (result, events) = run_until(until_ms, &mut nodes, &plan.steps);
        assert!(nodes.is_well() && network.is_clear(), "round {round} of {plan:?}");
        assert_eq!(result.is_err(), round % 3 == 2 && nodes.until_failure.is_none(), "{result:?}");
        assert_lives(&events);
        let began =
            events.iter().filter(|event| matches!(event.kind, EventKind::Started { .. })).count();
        assert!(round % 3 != 0 || began == plan.steps.len());
        started += began;
    }
    assert!(started > 100, "{started} faults");
}

#[test]
#[ignore = "slow"]
fn node_without_a_process_never_stops_a_plan() {
    let mut random = Rng::with_seed(3);
    let kinds = pinned_kinds().iter().copied().filter(|kind| *kind != kinds::kill::POWER_LOSS);
    let mut options = options(3, &kinds.collect::<Vec<Kind>>());
    options.time_limit_ms = 200_000;
    for absent in 1..=3 {
        let (network, plan) = (Network::of(3, random.u64(..)), draw(random.u64(..), &options));
        let mut nodes = Nodes { absent: Some(NodeId(absent)), ..Nodes::of(&network, 1) };
        let events = run(&mut nodes, &plan.steps);
        assert_lives(&events);
        let began = events.iter().filter(|event| matches!(event.kind, EventKind::Started { .. }));
        assert_eq!(began.count(), plan.steps.len());
        assert!(nodes.is_well() && network.is_clear());
    }
}

#[test]
fn panic_in_the_event_handler_leaves_no_fault_behind() {
    let network = Network::of(3, 1);
    let mut nodes = Nodes::of(&network, 1);
    let faults = [
        json!({"partition": "one"}),
        json!({"pause": "one"}),
        json!({"kill": "one"}),
        json!("restart-all"),
    ];
    let steps = Vec::from_iter((0..).zip(faults).map(|(at, fault)| step(at, 1_000, fault)));
    // The handler would also panic at an event of healing, and a panic during a panic aborts the
    // program.
    let listener = |event: Event| {
        let is_healed = matches!(event.kind, EventKind::Healed { .. });
        assert!(event.step < 3 && !is_healed, "planned panic");
    };
    let ended = catch_unwind(AssertUnwindSafe(|| run_with(u64::MAX, &mut nodes, &steps, listener)));
    assert!(ended.is_err());
    assert!(nodes.is_well() && network.is_clear());
}

/// Returns the time of the first event of `step` that `is_wanted` accepts.
fn time_ms(events: &[Event], step: usize, is_wanted: fn(&EventKind) -> bool) -> u64 {
    let event = events.iter().find(|event| event.step == step && is_wanted(&event.kind));
    event.expect("an event").at_ms
}

#[test]
fn disk_fault_waits_for_the_end_of_another_of_its_kind() {
    let network = Network::of(3, 1);
    let slow = json!({"disk": {"fault": "slow", "target": "one"}});
    let events =
        run(&mut Nodes::of(&network, 1), &[step(0, 1_000, slow.clone()), step(500, 900, slow)]);
    assert_eq!(time_ms(&events, 1, |kind| matches!(kind, EventKind::Started { .. })), 1_000);
}

#[test]
fn unfinished_change_stays_active_for_five_seconds_after_the_other_faults() {
    let network = Network::of(3, 1);
    let remove = step(0, 1_000, json!({"remove": "one"}));
    let steps = [remove, step_in(&[2, 1, 3], 500, 8_000, json!({"pause": "one"}))];
    for (stuck_change, healed_ms) in [(None, 1_000), (Some(NodeId(1)), 13_000)] {
        let mut nodes = Nodes { stuck_change, ..Nodes::of(&network, 1) };
        let events = run(&mut nodes, &steps);
        assert_eq!(time_ms(&events, 0, |kind| matches!(kind, EventKind::Healed { .. })), healed_ms);
        let kills = nodes.actions.iter().filter(|(what, ..)| *what == "kill");
        assert_eq!(kills.count(), 1, "one new disk");
    }
}

#[test]
fn node_that_may_still_run_is_ended_to_get_its_new_disk_and_a_killed_node_is_not() {
    let network = Network::of(3, 1);
    let full = json!({"disk": {"fault": "full", "target": "one"}});
    // The lack of memory counts as a kill, too.
    for (other, count) in [(full, 1), (json!({"kill": "one"}), 1), (json!({"memory": "one"}), 2)] {
        let remove = step(500, 1_000, json!({"remove": "one"}));
        let mut nodes = Nodes::of(&network, 1);
        // A full disk spares a removed node, but one that started earlier can still be full.
        run(&mut nodes, &[remove, step(600, 2_000, other)]);
        let kills = nodes.actions.iter().filter(|(what, node, _)| (*what, node.0) == ("kill", 1));
        assert_eq!(kills.count(), count, "{:?}", nodes.actions);
    }
}

#[test]
fn pause_that_ends_during_a_full_disk_resumes_its_node() {
    let network = Network::of(3, 1);
    let full = step(500, 2_000, json!({"disk": {"fault": "full", "target": "one"}}));
    let mut nodes = Nodes::of(&network, 1);
    run(&mut nodes, &[step(0, 1_000, json!({"pause": "one"})), full]);
    assert!(nodes.is_well(), "{:?}", nodes.actions);
}

#[test]
fn fault_affects_the_current_leader() {
    let network = Network::of(3, 1);
    let mut nodes = Nodes::of(&network, 1);
    nodes.leader = (NodeId(3), 1);
    let steps = [
        step(0, 1_000, json!({"partition": "one-way-in"})),
        step(2_000, 3_000, json!({"kill": "leader"})),
        // The leader is down at that time, so the fault waits until it is back.
        step_in(&[3, 1, 2], 2_500, 9_000, json!({"pause": "leader"})),
    ];
    let began = run(&mut nodes, &steps).into_iter().filter_map(|event| match event.kind {
        EventKind::Started { nodes, links, leader } => Some((event.at_ms, nodes, links, leader)),
        _ => None,
    });
    let (one, two, three) = (NodeId(1), NodeId(2), NodeId(3));
    let cut = vec![Link::between(one, three), Link::between(two, three)];
    let wanted = [
        (0, vec![three, one, two], cut, Some(three)),
        (2_000, vec![three], vec![], Some(three)),
        (3_000, vec![three], vec![], Some(three)),
    ];
    assert_eq!(began.collect::<Vec<_>>(), wanted);
}

/// Actions on the nodes of a cluster, which is led by the last of them, during this fault.
fn actions(count: u16, fault: Json) -> Vec<(&'static str, NodeId, String)> {
    let network = Network::of(count, 1);
    let mut nodes = Nodes::of(&network, 1);
    nodes.leader = (NodeId(count), 1);
    let order: Vec<u16> = (1..=count).collect();
    run(&mut nodes, &[step_in(&order, 0, 2_000, fault)]);
    assert!(network.is_clear());
    nodes.actions
}

#[test]
fn suspended_leader_is_cut_off_before_it_stops_and_after_it_resumes() {
    let (leader, cut) = (NodeId(3), String::from("n1>n3 n2>n3 n3>n1 n3>n2"));
    let last = ("resume", leader, String::new());
    let wanted = [("pause", leader, cut.clone()), ("resume", leader, cut), last];
    assert_eq!(actions(3, json!({"suspend": "leader"})), wanted);
}

#[test]
fn voters_are_killed_after_their_promise_and_restarted_beside_the_old_leader() {
    for count in [3, 4, 5] {
        let actions = actions(count, json!("kill-voters"));
        // Together with the old leader, which is the last node, they are a quorum.
        let voters = usize::from(count / 2);
        let (killed, restarted) = actions.split_at(voters);
        let (restarted, healed) = restarted.split_at(voters);
        assert!(healed.iter().all(|(what, _, cut)| *what == "restart" && cut.is_empty()));
        let of = |actions: &[(&str, NodeId, String)], wanted: &str| -> Vec<NodeId> {
            assert!(actions.iter().all(|(what, _, _)| *what == wanted), "{actions:?}");
            actions.iter().map(|(_, node, _)| *node).collect()
        };
        let mut side = of(killed, "kill");
        assert_eq!(of(restarted, "restart"), side);
        side.push(NodeId(count));
        for (_, _, cut) in restarted {
            for (from, to) in (1..=count).flat_map(|a| (1..=count).map(move |b| (a, b))) {
                let (from, to) = (NodeId(from), NodeId(to));
                let is_across = side.contains(&from) != side.contains(&to);
                let link = Link::between(from, to).to_string();
                assert_eq!(cut.split(' ').any(|name| name == link), is_across, "{link} in {cut}");
            }
        }
    }
}

#[test]
fn overlapping_faults_heal_one_by_one() {
    let network = Network::of(3, 1);
    let mut nodes = Nodes::of(&network, 1);
    let link_faults = LinkFaults { duplicate: 500, ..LinkFaults::NONE };
    let fault = json!({"weather": {"kind": "duplicate", "target": "all", "weather": link_faults}});
    let steps = [
        step(0, 2_000, json!({"partition": "one"})),
        step(500, 1_000, json!({"partition": "halves"})),
        step(500, 3_000, fault),
        step(500, 4_000, json!("restart-all")),
        step(600, 1_500, json!({"kill": "minority"})),
    ];
    let link = Link::between(NodeId(1), NodeId(2));
    let mut seen = Vec::new();
    let report = |event: Event| {
        if let EventKind::Healed { affected } = event.kind {
            let link_faults = network.proxy.link_faults(link);
            seen.push((event.at_ms, link_faults.cut, link_faults.duplicate, affected > 0));
        }
    };
    run_with(u64::MAX, &mut nodes, &steps, report).expect("nothing fails");
    let wanted = [
        (1_000, true, 500, true),
        (2_000, false, 500, true),
        (3_000, false, 0, true),
        (4_000, false, 0, true),
        // All nodes were down when this fault was due, so it waited until one was back.
        (4_900, false, 0, true),
    ];
    assert_eq!(seen, wanted);
    assert!(nodes.is_well());
    let restarts = nodes.actions.iter().filter(|(what, _, _)| *what == "restart").count();
    assert_eq!(restarts, 4, "a node restarts only after the last fault that keeps it down");
}

#[test]
fn clock_fault_counts_only_if_a_change_was_seen() {
    let network = Network::of(3, 1);
    let mut nodes = Nodes::of(&network, 1);
    nodes.true_clock = Some(NodeId(3));
    let clock = |target: &str| json!({"clock": {"target": target, "percent": 400, "jump_ms": 0}});
    let slow = json!({"clock": {"target": "all", "percent": 50, "jump_ms": 9}});
    let steps = [
        step(0, 1_000, clock("all")),
        step_in(&[3, 1, 2], 2_000, 3_000, clock("one")),
        // A paused node cannot show its clock until it resumes.
        step(4_000, 4_500, json!({"pause": "one"})),
        step_in(&[2, 3, 1], 4_100, 5_000, slow),
    ];
    let seen = run(&mut nodes, &steps).into_iter().filter_map(|event| match event.kind {
        EventKind::TookEffect => Some((event.step, None)),
        EventKind::Healed { affected } => Some((event.step, Some(affected))),
        EventKind::Started { .. } | EventKind::Triggered(_) => None,
    });
    let wanted =
        [(0, None), (0, Some(2)), (1, Some(0)), (2, None), (3, None), (2, Some(1)), (3, Some(2))];
    assert_eq!(Vec::from_iter(seen), wanted);
    assert!(nodes.is_well());
}

/// Number of affected nodes or datagrams by step, in the order of healing.
fn affected(events: &[Event]) -> Vec<(usize, u64)> {
    let healed = |event: &Event| match event.kind {
        EventKind::Healed { affected } => Some((event.step, affected)),
        _ => None,
    };
    events.iter().filter_map(healed).collect()
}

#[test]
fn fault_without_datagrams_has_no_effect() {
    let late = LinkFaults { duplicate: 1_000, replay: 1_000, delay_ms: 5, ..LinkFaults::NONE };
    let odd = LinkFaults { reorder: 1_000, corrupt: 1_000, ..LinkFaults::NONE };
    for link_faults in [LinkFaults::CUT, LinkFaults { loss: 1_000, ..LinkFaults::NONE }, late, odd]
    {
        let network = Network { quiet_ms: 1_500, ..Network::of(3, 1) };
        let fault = json!({"weather": {"kind": "loss", "target": "all", "weather": link_faults}});
        let steps = [0, 2_000].map(|at_ms| step(at_ms, at_ms + 1_000, fault.clone()));
        let events = run(&mut Nodes::of(&network, 1), &steps);
        assert_lives(&events);
        assert!(matches!(affected(&events)[..], [(0, 1..), (1, 0)]), "{link_faults}: {events:?}");
    }
}

#[test]
fn paused_node_is_not_affected_by_another_pause() {
    let network = Network::of(3, 1);
    let one = step(0, 3_000, json!({"pause": "one"}));
    let steps = [one, step(1_000, 2_000, json!({"pause": "all"}))];
    let events = run(&mut Nodes::of(&network, 1), &steps);
    assert_eq!(affected(&events), [(1, 2), (0, 1)]);
}

/// Pins the order of all actions and events. The network is quiet, so that no count depends on the
/// threads of the proxy.
#[test]
#[ignore = "slow"]
fn overlapping_faults_of_all_kinds_act_in_the_same_order() {
    let mut text = String::new();
    for seed in 0..50 {
        let count = [2, 3, 5][seed as usize % 3];
        let network = Network { quiet_ms: 0, ..Network::of(count, seed) };
        let mut options = options(count, pinned_kinds());
        (options.interval_ms, options.time_limit_ms) = (600, 15_000);
        options.clock = if seed % 4 == 0 { Clock::TimeOfDay } else { Clock::Monotonic };
        let mut plan = draw(seed, &options);
        // Longer faults overlap more often.
        plan.steps.iter_mut().for_each(|step| step.heal_ms += seed % 5 * 400);
        let mut nodes = Nodes::of(&network, seed);
        nodes.leader.1 = 3;
        nodes.stuck_change = (seed % 7 == 0).then_some(NodeId(1));
        nodes.true_clock = (seed % 6 == 1).then_some(NodeId(2));
        let (result, events) = run_until(14_000, &mut nodes, &plan.steps);
        result.expect("nothing fails");
        let [events, actions] = [format!("{events:?}"), format!("{:?}", nodes.actions)];
        text += &format!("seed {seed}: events {}, actions {}\n", digest(&events), digest(&actions));
    }
    assert_golden("executions.txt", &text);
}

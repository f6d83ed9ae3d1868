//! The parameters of a run, drawn from its seed: cluster, network, disks, clients and faults. Some
//! runs have few faults, others have many. A plan is only data, and knows nothing of the running
//! cluster. Times are microseconds of virtual time.

mod fault;
mod kind;

use fastrand::Rng;
pub(crate) use fault::{Fault, OVERLOADS};
pub(crate) use kind::seeds_in_turn;

use fault::{DISK_TROUBLES, ELECTION_TROUBLES, TROUBLES};
use node::driver::Settings;
use quorate_client::client::Sizes;
use quorate_client::config;
use quorate_client::config::{Cluster, Timing};
use quorate_client::wire::{DATAGRAM_BYTES, DATAGRAM_BYTES_MIN};
use quorate_core::kv::mvcc::{PART_BYTES_MAX, Receipt, Stamp};
use quorate_core::protocol::{Config, GroupId, Members, NodeId};
use quorate_core::session::Limits;
use std::ops::Range;
use std::time::Duration;

/// The parameters of one run.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    /// The number of nodes, including those that are not founders.
    pub nodes: usize,
    /// The positions of the nodes at which clients may start an operation.
    pub known: Vec<usize>,
    /// The election priority of each node.
    pub priorities: Vec<u8>,
    pub limits: Config,
    pub sessions: Limits,
    /// The network between faults.
    pub network: Network,
    pub sync_us: Range<u64>,
    /// The duration of writing a snapshot.
    pub save_us: Range<u64>,
    /// The interval of heartbeats, by an exact clock.
    pub tick_us: u64,
    /// The interval of retransmissions, by an exact clock.
    pub retransmit_ms: u64,
    /// The rates of faulty clocks, in percent.
    pub clock_percent: Range<u64>,
    pub clients: usize,
    pub keys: u8,
    /// The minimum size of a value.
    pub value_bytes: usize,
    /// Chance, per mille, that a client starts an operation at a random node instead of the one
    /// that replied last. Without this, no client would send requests to a deposed leader.
    pub switch_node: u64,
    /// Chance, per mille, that an operation is a read.
    pub reads: u64,
    /// A client's pause between operations.
    pub think_us: Range<u64>,
    /// The time after which a client without a reply first tries another node.
    pub client_timeout_us: u64,
    /// The number of such timeouts after which a client gives up. The outcome is then indeterminate.
    pub attempts_max: u32,
    /// The faults that the nemesis injects, each with its weight.
    pub faults: Vec<(Fault, u32)>,
    /// The time between two faults.
    pub fault_every_us: Range<u64>,
    pub fault_for_us: Range<u64>,
    /// How much later than the others the first node starts.
    pub late_us: u64,
    /// The length of the fault phase.
    pub fault_phase_us: u64,
    /// None if the cluster stays at level 1.
    pub level_2: Option<Level2>,
    /// An overload or a steady trouble, which replaces all other faults.
    pub only_fault: Option<Fault>,
    pub settings: Settings,
    pub datagram_bytes: usize,
    /// The size of a file of the log.
    pub segment_bytes: u64,
    /// The duration of a node's turn. All that arrives meanwhile shares the next one.
    pub turn_us: u64,
    /// The limits of each link, while a fault narrows them. None if no fault does.
    pub bottleneck: Option<Bottleneck>,
    pub volumes: Volumes,
}

/// The file systems of the nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Volumes {
    /// The size of each volume; empty if they are ample. The nodes get them in turn, and up to three share one.
    pub sizes_bytes: Vec<u64>,
    /// Whether overwriting needs free blocks, as on btrfs and ZFS.
    pub copies_on_write: bool,
}

/// The limits of one direction of a link.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bottleneck {
    pub rate_mbit: u64,
    /// A datagram that does not fit the queue is dropped.
    pub queue_bytes: usize,
}

/// The parameters of a run that goes to level 2.
#[derive(Clone, Debug)]
pub(crate) struct Level2 {
    /// The time from which clients propose the upgrade.
    pub from_us: u64,
    pub history_bytes: u64,
    /// Larger operations are sent in parts of this size.
    pub part_bytes: usize,
    /// The cost of the entries that a replica may apply in one step.
    pub cost_per_turn: u64,
    /// The duration of applying an entry in another thread.
    pub apply_us: Range<u64>,
}

/// What every plan must have. Otherwise half of the plans have each.
#[derive(Clone, Copy, Default)]
pub(crate) struct Always {
    pub changes_members: bool,
    pub upgrades: bool,
}

/// How links behave. Chances are per mille.
#[derive(Clone, Debug)]
pub(crate) struct Network {
    /// The delay of a datagram in one direction. Its variation reorders datagrams.
    pub delay_us: Range<u64>,
    /// Chance that a datagram is lost.
    pub loss: u64,
    /// Chance that a datagram arrives twice.
    pub duplicate: u64,
    /// Chance that a copy of a datagram arrives much later.
    pub replay: u64,
}

/// One in this many plans has a [`Bottleneck`]. Their large values take several times as long as others.
const BOTTLENECK_EVERY: u8 = 16;
/// The same for an overload.
const OVERLOAD_EVERY: u8 = 32;
/// The same for a steady trouble.
const STEADY_EVERY: u8 = 8;
/// The same for a trouble of elections.
const ELECTION_TROUBLE_EVERY: u8 = 16;
/// The same for a trouble of disks.
const DISK_TROUBLE_EVERY: u8 = 8;
/// The reserve on an ample volume, and on a small one. The latter is 1/256 of the real one, as are the other sizes of
/// its plan.
const AMPLE_RESERVE_BYTES: u64 = 1 << 10;
const RESERVE_BYTES: u64 = 32 << 10;
/// The maximum number of pieces in which a snapshot is sent.
const PIECES_MAX: usize = 160;
/// The size of a session in a snapshot, with the reply to its last request.
const SESSION_BYTES: usize = 28;
/// The size of the keys of transactions in a snapshot, with some parts that were never joined.
const LEVEL_2_BYTES: usize = 8_000;

impl Plan {
    /// The sizes at which clients send operations in parts, and open further sessions.
    pub(crate) fn client_sizes(&self) -> Sizes {
        let part_bytes = self.level_2.as_ref().map_or(PART_BYTES_MAX, |it| it.part_bytes);
        let results_max = self.sessions.results_max.into();
        let window_bytes = part_bytes * results_max as usize;
        Sizes { small_bytes_max: part_bytes / 2, part_bytes, window_bytes, results_max }
    }

    /// Draws the plan of a seed.
    pub(crate) fn draw(random: &mut Rng, always: Always) -> Plan {
        let nodes = *choose(random, &[1, 2, 3, 3, 3, 3, 3, 4, 4, 5, 5, 5, 7]);
        let mut limits = Plan::limits(nodes);
        // Large snapshots are sent in many pieces.
        let large = random.u8(0..6) == 0;
        let value_bytes = if large { logarithmic(random, 10..400) as usize } else { 0 };
        limits.message_bytes = logarithmic(random, 16..4_000) as usize;
        limits.window_bytes = logarithmic(random, 16..20_000);
        limits.undecided_max = logarithmic(random, 2..10_000);
        limits.undecided_bytes_max = logarithmic(random, 200..20_000);
        // Half of the runs take snapshots only by the size of the log.
        limits.snapshot_every = if random.bool() { 0 } else { logarithmic(random, 2..80) };
        limits.snapshot_bytes = logarithmic(random, 200..8_000) + 4 * value_bytes as u64;
        limits.log_bytes_max = limits.snapshot_bytes * random.u64(4..12);
        limits.message_bytes = limits.message_bytes.min(limits.log_bytes_max as usize);
        limits.keep = random.u64(0..12);
        let spread = random.bool();
        let priorities = (0..nodes).map(|_| if spread { random.u8(0..3) } else { 0 }).collect();
        let clients = random.usize(1..=6);
        let evicting = random.u8(0..4) == 0;
        let sessions_max = if evicting { random.u32(1..4) } else { 200 };
        let lossy = random.u8(0..10) >= 3;
        let network = Network {
            delay_us: range(random, 20..300, 60..20_000),
            loss: if lossy { random.u64(0..200) } else { 0 },
            duplicate: if random.bool() { random.u64(0..150) } else { 0 },
            replay: if random.bool() { random.u64(0..80) } else { 0 },
        };
        let mut faults = Vec::new();
        for fault in Fault::ALL {
            let rare =
                matches!(fault, Fault::Wipe | Fault::WipeQuorum | Fault::FlipBit | Fault::CrashAll);
            // The faults from `Change` on are drawn below, or come after the fault phase.
            if fault < Fault::Change && random.bool() {
                let often = matches!(fault, Fault::Depose | Fault::InvertPartition);
                let weight = if often { 4..12 } else { 1..8 };
                faults.push((fault, if rare { 1 } else { random.u32(weight) }));
            }
        }
        if faults.is_empty() {
            faults.push((Fault::Crash, 1));
        }
        let faulty_clocks = random.u8(0..4) > 0;
        let plan = Plan {
            nodes,
            known: Vec::new(),
            priorities,
            limits,
            sessions: Limits { sessions_max, results_max: random.u32(1..8) },
            network,
            sync_us: range(random, 20..300, 60..20_000),
            save_us: range(random, 100..2_000, 1_000..300_000),
            tick_us: 20_000,
            retransmit_ms: random.u64(4..=12),
            clock_percent: if faulty_clocks { 25..300 } else { 95..106 },
            clients,
            keys: if large { random.u8(10..60) } else { random.u8(1..=4) },
            value_bytes,
            switch_node: random.u64(0..500),
            reads: random.u64(200..800),
            think_us: range(random, 0..2_000, 500..60_000),
            client_timeout_us: logarithmic(random, 8_000..150_000),
            attempts_max: random.u32(2..40),
            faults,
            fault_every_us: range(random, 10_000..100_000, 100_000..1_000_000),
            fault_for_us: range(random, 5_000..60_000, 50_000..1_500_000),
            late_us: if random.u8(0..16) == 0 { random.u64(0..2_000_000) } else { 0 },
            fault_phase_us: random.u64(1_000_000..8_000_000),
            level_2: None,
            only_fault: None,
            settings: Settings {
                space_interval: Duration::from_millis(logarithmic(random, 20..1_000)),
                loaded_bytes: logarithmic(&mut Rng::with_seed(random.get_seed()), 20..20_000),
                reserve_bytes: AMPLE_RESERVE_BYTES,
                ..Settings::default()
            },
            datagram_bytes: *choose(random, &[DATAGRAM_BYTES_MIN, DATAGRAM_BYTES]),
            segment_bytes: logarithmic(random, 1_000..30_000),
            turn_us: if random.bool() { 0 } else { logarithmic(random, 10..2_000) },
            bottleneck: None,
            volumes: Volumes::default(),
        };
        // A separate generator draws the requests of operators, so that they change nothing else in a run.
        let mut random = Rng::with_seed(random.get_seed());
        let changes = !random.bool() || always.changes_members;
        let mut plan = if changes { plan.with_changes(&mut random) } else { plan };
        // A snapshot must arrive within the deadlines of the convergence phase.
        let sessions_bytes = plan.sessions.sessions_max as usize * SESSION_BYTES;
        let state_bytes = usize::from(plan.keys) * plan.value_bytes + sessions_bytes;
        plan.limits.message_bytes = plan.limits.message_bytes.max(state_bytes / PIECES_MAX);
        if random.u8(0..4) == 0 {
            plan.faults.push((Fault::HandOver, random.u32(1..12)));
        }
        if random.u8(0..3) == 0 {
            plan.faults.push((Fault::Move, random.u32(1..8)));
        }
        plan.limits.election_ticks = *choose(&mut random, &[2, 3, 4, 4, 4, 4, 5, 8]);
        if random.bool() || always.upgrades {
            plan = plan.with_upgrade(&mut random);
        }
        let may_be_healthy = !always.changes_members && !always.upgrades;
        if random.u8(0..OVERLOAD_EVERY) == 0 && may_be_healthy {
            return plan.with_overload(&mut random);
        }
        if random.u8(0..STEADY_EVERY) == 0 && may_be_healthy {
            return plan.with_steady_trouble(&TROUBLES, &mut random);
        }
        if random.u8(0..BOTTLENECK_EVERY) == 0 {
            return plan.with_bottleneck(&mut random);
        }
        if random.u8(0..ELECTION_TROUBLE_EVERY) == 0 && may_be_healthy {
            return plan.with_steady_trouble(&ELECTION_TROUBLES, &mut random);
        }
        if random.u8(0..DISK_TROUBLE_EVERY) == 0 && may_be_healthy {
            return plan.with_steady_trouble(&DISK_TROUBLES, &mut random).with_volumes(&mut random);
        }
        plan
    }

    /// Returns the plan of a healthy cluster with the default limits, but with a short log, because the oracle compares
    /// whole logs.
    pub(crate) fn healthy(self, nodes: usize, delay_us: Range<u64>) -> Plan {
        Plan {
            nodes,
            limits: Config { snapshot_every: 500, keep: 100, ..Plan::limits(nodes) },
            priorities: vec![0; nodes],
            sessions: Limits::default(),
            network: Network { delay_us, loss: 0, duplicate: 0, replay: 0 },
            sync_us: 50..500,
            save_us: 500..5_000,
            value_bytes: 0,
            faults: Vec::new(),
            late_us: 0,
            level_2: None,
            only_fault: None,
            settings: Settings {
                loaded_bytes: self.settings.loaded_bytes,
                reserve_bytes: AMPLE_RESERVE_BYTES,
                ..Settings::default()
            },
            datagram_bytes: DATAGRAM_BYTES,
            segment_bytes: 1 << 18,
            turn_us: 0,
            bottleneck: None,
            volumes: Volumes::default(),
            ..self
        }
    }

    fn with_overload(self, random: &mut Rng) -> Plan {
        let fault = *choose(random, &OVERLOADS);
        let delay_us =
            if random.bool() { logarithmic(random, 50..2_000) } else { random.u64(2_000..12_000) };
        let mut plan = self.healthy(*choose(random, &[3, 3, 3, 5]), delay_us..delay_us + 1);
        plan.only_fault = Some(fault);
        plan.clients = 0;
        plan.tick_us = Timing::default().heartbeat_ms * 1_000;
        plan.limits.keep = 2_000;

        plan
    }

    fn with_steady_trouble(self, troubles: &[Fault], random: &mut Rng) -> Plan {
        let fault = *choose(random, troubles);
        let needs_five = matches!(fault, Fault::SlowPeer | Fault::LostQuorum)
            || fault == Fault::AbsentSuccessor && random.bool();
        let nodes = if needs_five || random.u8(0..4) == 0 { 5 } else { 3 };
        let timing = Timing::default();
        Plan {
            only_fault: Some(fault),
            clients: 0,
            tick_us: timing.heartbeat_ms * 1_000,
            retransmit_ms: timing.retransmit_ms,
            priorities: (1..=nodes as u8).rev().collect(),
            ..self.healthy(nodes, 100..101)
        }
    }

    /// Adds small volumes, if the plan has full disks.
    fn with_volumes(mut self, random: &mut Rng) -> Plan {
        if self.only_fault != Some(Fault::FullDisks) {
            return self;
        }
        if random.u8(0..6) == 0 {
            self.nodes = 1;
            self.limits = Config { members: Plan::limits(1).members, ..self.limits };
        }
        let size_bytes = RESERVE_BYTES * random.u64(6..20);
        let sizes_bytes = if random.u8(0..3) == 0 {
            vec![size_bytes * self.nodes.min(3) as u64; self.nodes.div_ceil(3)]
        } else {
            (0..self.nodes).map(|_| size_bytes * choose(random, &[2, 3, 3, 3, 6]) / 3).collect()
        };
        // Such a file system lets no node own room, so the manual asks for one for each node.
        let copies_on_write = random.u8(0..6) == 0 && sizes_bytes.len() == self.nodes;
        self.volumes = Volumes { sizes_bytes, copies_on_write };

        self.value_bytes = logarithmic(random, 200..2_000) as usize;
        self.settings.reserve_bytes = RESERVE_BYTES;
        self.settings.gain_bytes_min = RESERVE_BYTES / 4;
        self.segment_bytes = RESERVE_BYTES * choose(random, &[2, 8]);
        self.limits.snapshot_bytes = RESERVE_BYTES / 2;
        self.limits.log_bytes_max = 64 * RESERVE_BYTES;
        self.limits.window_bytes = RESERVE_BYTES / 8;
        self.limits.message_bytes = RESERVE_BYTES as usize / 16;
        self.save_us = range(random, 500..5_000, 1_000..200_000);
        self
    }

    /// Adds limited links. At level 1, each value overflows the queue of such a link.
    fn with_bottleneck(mut self, random: &mut Rng) -> Plan {
        let queue_bytes = self.datagram_bytes * random.usize(4..8);
        let bottleneck = Bottleneck { rate_mbit: logarithmic(random, 10..200), queue_bytes };
        self.bottleneck = Some(bottleneck);
        self.faults.push((Fault::Bandwidth, random.u32(1..8)));
        if self.level_2.is_some() {
            return self;
        }

        self.value_bytes = queue_bytes + random.usize(0..queue_bytes);
        self.keys = self.keys.min(4);
        let limits = &mut self.limits;
        let snapshots_in_log = limits.log_bytes_max / limits.snapshot_bytes;
        limits.snapshot_bytes += 4 * self.value_bytes as u64;
        limits.log_bytes_max = snapshots_in_log * limits.snapshot_bytes;
        limits.message_bytes += usize::from(self.keys) * self.value_bytes / PIECES_MAX;
        self
    }

    /// Adds an upgrade to level 2, in the first half of the fault phase.
    fn with_upgrade(mut self, random: &mut Rng) -> Plan {
        self.level_2 = Some(Level2 {
            from_us: random.u64(0..self.fault_phase_us / 2),
            history_bytes: logarithmic(random, 100..100_000),
            part_bytes: logarithmic(random, 64..1_000).min(self.limits.snapshot_bytes / 2) as usize,
            cost_per_turn: logarithmic(random, 1..100),
            apply_us: range(random, 20..300, 60..200_000),
        });
        let receipts_bytes = self.sessions.sessions_max as usize * Receipt::BYTES;
        let added_bytes = usize::from(self.keys) * Stamp::BYTES + receipts_bytes + LEVEL_2_BYTES;
        let message_bytes = self.limits.message_bytes + added_bytes / PIECES_MAX;
        self.limits.message_bytes = message_bytes.min(self.limits.log_bytes_max as usize);
        self
    }

    /// Adds changes of members, and up to three nodes that are not founders.
    fn with_changes(mut self, random: &mut Rng) -> Plan {
        self.nodes += random.usize(0..4);
        self.priorities.resize_with(self.nodes, || random.u8(0..2));
        // A disk that is lost without a replacement could leave a later roster without a quorum.
        let loses_disk = [Fault::Wipe, Fault::WipeQuorum, Fault::FlipBit];
        self.faults.retain(|(fault, _)| !loses_disk.contains(fault));
        self.faults.extend([(Fault::Change, random.u32(4..20)), (Fault::Replace, 2)]);
        if random.u8(0..3) == 0 {
            self.faults.push((Fault::Absence, 8));
        }
        self
    }

    /// Whether members change in this run.
    pub(crate) fn changes_members(&self) -> bool {
        self.faults.iter().any(|(fault, _)| *fault == Fault::Change)
    }

    /// The default limits of a cluster of `nodes`.
    pub(crate) fn limits(nodes: usize) -> Config {
        let members = Members::new((1..=nodes as u16).map(NodeId));
        Config::new(GroupId(0), NodeId(1), members)
    }

    /// The cluster file, with the founders but without their addresses.
    pub(crate) fn cluster(&self) -> Cluster {
        let founder = |id| config::Node { id, address: ([0_u8; 4], 0).into() };
        Cluster {
            file: "cluster.json".into(),
            name: "simulated".into(),
            secret_file: None,
            group_count: 1,
            replication: self.limits.members.count(),
            nodes: self.limits.members.iter().map(founder).collect(),
            joined: Vec::new(),
            timing: Timing {
                heartbeat_ms: self.tick_us / 1_000,
                retransmit_ms: self.retransmit_ms,
                election_ticks: self.limits.election_ticks,
            },
            limits: config::Limits { datagram_bytes: self.datagram_bytes, ..Default::default() },
        }
    }

    /// The configuration of the replica at `position`.
    pub(crate) fn config(&self, position: usize) -> Config {
        let node = NodeId(position as u16 + 1);
        Config { node, priority: self.priorities[position], ..self.limits.clone() }
    }

    /// An election timeout, by an exact clock.
    pub(crate) fn election_timeout_us(&self) -> u64 {
        self.tick_us * u64::from(self.limits.election_ticks)
    }

    /// The unit of deadlines: an election timeout, but at least the default one, because many waits of
    /// the protocol take a fixed number of ticks.
    pub(crate) fn deadline_unit_us(&self) -> u64 {
        self.tick_us * u64::from(self.limits.election_ticks.max(4))
    }
}

/// Draws a number from `range`. Its magnitude is uniformly distributed, not its value.
fn logarithmic(random: &mut Rng, range: Range<u64>) -> u64 {
    let (low, high) = (range.start.ilog2(), range.end.ilog2());
    let magnitude = random.u32(low..=high);
    random.u64(1 << magnitude..2 << magnitude).clamp(range.start, range.end - 1)
}

/// Draws a range. Its start is uniformly distributed in `start`, and the magnitude of its length in
/// `length`.
fn range(random: &mut Rng, start: Range<u64>, length: Range<u64>) -> Range<u64> {
    let start = random.u64(start);
    start..start + logarithmic(random, length)
}

fn choose<'a, T>(random: &mut Rng, from: &'a [T]) -> &'a T {
    &from[random.usize(0..from.len())]
}

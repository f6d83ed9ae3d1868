//! The cluster and the clients of a walk. Each feature is in only some walks, so that the others go deeper
//! without it. Source: Groce et al., Swarm Testing (2012).

use crate::cluster::{Bounds, Budget, Elections, Writes};
use crate::models::store::Call;
use fastrand::Rng;
use quorate_core::protocol::NodeId;
use std::fmt;

/// Identifies the model of a walk.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct WalkId {
    pub seed: u64,
    /// A bit for each of [`SIMPLIFICATIONS`] that shrinking has applied.
    simplified: u16,
}

pub(super) struct Plan {
    pub bounds: Bounds,
    /// The calls of each client of the model `store`. Without any, the walk appends letters.
    pub scripts: Vec<Vec<Call>>,
}

/// Each removes a feature from the first bounds. The second ones are the default.
const SIMPLIFICATIONS: [fn(&mut Bounds, &Bounds); 9] = [
    |bounds, default| bounds.writes = default.writes,
    |bounds, default| bounds.snapshot_every = default.snapshot_every,
    |bounds, default| bounds.message_bytes = default.message_bytes,
    |bounds, default| bounds.window_bytes = default.window_bytes,
    |bounds, default| bounds.undecided_max = default.undecided_max,
    |bounds, default| bounds.preferred = default.preferred,
    |bounds, default| bounds.unreachable = default.unreachable,
    |bounds, default| bounds.has_slow_links = default.has_slow_links,
    |bounds, _| {
        bounds.rosters.clear();
        bounds.nodes = bounds.founders;
    },
];

impl WalkId {
    pub(crate) fn new(seed: u64) -> WalkId {
        WalkId { seed, simplified: 0 }
    }

    /// Reads the text of `Display`.
    pub(crate) fn parse(text: &str) -> Option<WalkId> {
        let (seed, simplified) = text.split_once('.')?;
        Some(WalkId { seed: seed.parse().ok()?, simplified: simplified.parse().ok()? })
    }

    /// The walks with one more simplification.
    pub(crate) fn simpler(self) -> impl Iterator<Item = WalkId> {
        let all = (0..SIMPLIFICATIONS.len())
            .map(move |bit| WalkId { simplified: self.simplified | 1 << bit, ..self });
        all.filter(move |simpler| *simpler != self)
    }
}

impl fmt::Display for WalkId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.seed, self.simplified)
    }
}

impl Plan {
    pub(super) fn of(walk: WalkId) -> Plan {
        let random = &mut Rng::with_seed(walk.seed).fork();
        let has_clients = one_in(5, random);
        let default = Bounds::new(Budget::UNLIMITED);
        let mut bounds = draw_bounds(has_clients, default.clone(), random);
        let scripts = if has_clients { draw_scripts(&bounds, random) } else { Vec::new() };

        for (bit, simplify) in SIMPLIFICATIONS.iter().enumerate() {
            if walk.simplified >> bit & 1 == 1 {
                simplify(&mut bounds, &default);
            }
        }
        Plan { bounds, scripts }
    }

    pub(super) fn has_clients(&self) -> bool {
        !self.scripts.is_empty()
    }
}

pub(super) fn one_in(count: u32, random: &mut Rng) -> bool {
    random.u32(..count) == 0
}

pub(super) fn one_of<T: Copy, const N: usize>(values: [T; N], random: &mut Rng) -> T {
    values[random.usize(..N)]
}

fn draw_bounds(has_clients: bool, mut bounds: Bounds, random: &mut Rng) -> Bounds {
    bounds.elections = Elections::Both;
    if one_in(3, random) {
        bounds.nodes = one_of([3, 3, 4, 4, 5], random);
        bounds.founders = one_of([1, 2, 3, 3, 3, bounds.nodes], random);
        bounds.rosters = draw_rosters(&bounds, random);
    } else {
        bounds.nodes = one_of([2, 3, 3, 3, 3, 3, 3, 4, 5, 5], random);
        bounds.founders = bounds.nodes;
    }
    bounds.candidates = (1..=bounds.nodes).collect();

    if one_in(3, random) {
        bounds.writes = Writes::Later;
    }
    if random.bool() {
        bounds.snapshot_every = random.u64(1..=4);
        bounds.keep = one_of([0, 0, 1, 2], random);
    }
    // Entries and snapshots are longer with sessions or members.
    let unit_bytes = if has_clients || !bounds.rosters.is_empty() { 32 } else { 1 };
    let has_small_messages = random.bool();
    if has_small_messages {
        bounds.message_bytes = unit_bytes * one_of([1, 2, 4], random);
    }
    bounds.window_bytes = one_in(4, random).then(|| unit_bytes as u64 * random.u64(1..=3));
    // The setup of clients does not repeat a refused request.
    bounds.undecided_max = (one_in(8, random) && !has_clients).then(|| random.u64(1..=3));
    bounds.preferred = one_in(5, random).then(|| NodeId(random.u16(1..=bounds.nodes)));

    let node = NodeId(random.u16(1..=bounds.nodes));
    bounds.unreachable = (random.bool() && is_dispensable(node, &bounds)).then_some(node);
    // With small messages or windows, the fair phase would need a round for each few entries.
    bounds.has_slow_links =
        one_in(4, random) && !has_small_messages && bounds.window_bytes.is_none();
    bounds
}

/// Draws any changes that the protocol allows: each voter was a member before.
fn draw_rosters(bounds: &Bounds, random: &mut Rng) -> Vec<(Vec<u16>, Vec<u16>)> {
    let mut members: Vec<u16> = (1..=bounds.founders).collect();
    let mut rosters = Vec::new();
    for _ in 0..random.usize(1..=5) {
        let mut voters = members;
        random.shuffle(&mut voters);
        voters.truncate(one_of([1, 2, 3, 3, 3, 5], random));
        let learners: Vec<u16> = (1..=bounds.nodes)
            .filter(|node| !voters.contains(node) && !one_in(3, random))
            .collect();
        members = [&voters[..], &learners[..]].concat();
        rosters.push((voters, learners));
    }
    rosters
}

/// Whether each roster has a quorum without `node`.
fn is_dispensable(node: NodeId, bounds: &Bounds) -> bool {
    (0..).map_while(|number| bounds.members(number)).all(|mut voters| {
        voters.retain(|member| member.votes);
        voters.len() >= 3 || voters.iter().all(|voter| voter.node != node)
    })
}

/// Each write has its own value. The tester's time grows exponentially with the calls, so they are few.
fn draw_scripts(bounds: &Bounds, random: &mut Rng) -> Vec<Vec<Call>> {
    let reads_at_followers = one_in(3, random);
    let mut scripts = vec![Vec::new(); random.usize(2..=3)];
    for (position, value) in ('a'..='l').enumerate() {
        let call = match random.u8(..6) {
            0 | 1 => Call::Put(value),
            2 => Call::Cas(random.char('a'..=value), value),
            3 if reads_at_followers => Call::GetAt(NodeId(random.u16(1..=bounds.founders))),
            _ => Call::Get,
        };
        let client = position % scripts.len();
        scripts[client].push(call);
    }
    scripts
}

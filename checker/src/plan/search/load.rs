//! The load of a seed: its workload, clients, rate and values.
//!
//! Operations take most of the processor time. So their number follows the faults, and not the time that
//! these take: the rate of a cluster is drawn in operations per failover.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use fastrand::Rng;
use quorate_harness::faults::{Pace, choose_weighted, draw_logarithmic, draw_weighted};
use quorate_harness::workloads::register::REGISTER;
use quorate_harness::workloads::{Values, Workload};
use quorate_systems::described::Source;

use super::{SearchPlanner, Style, Technique, failover_of, position, search_of};
use crate::plan::{Deployment, Patient, Plan};

/// The step by which the positions of consecutive seeds advance, in 2^-64: the root of 2. So even a few seeds
/// have each workload in about its share.
const WORKLOAD_STEP: u64 = 0x6a09_e667_f3bc_c909;

/// The operations of a seed with long faults, and of one with large data if the system states no size of values.
/// Snapshots and compactions need many.
const MANY_OPERATIONS: u64 = 1_500;
const RATE_MAX: u64 = 200;

/// The operations per second of a seed with contention, and its duration.
const CONTENTION_RATE: u32 = 300;
const CONTENTION_MS: u64 = 2_000;

/// The largest value on limited links. It overflows their queues, but leaves the slowest of them mostly idle.
const NARROW_VALUE_BYTES_MAX: usize = 64 << 10;

/// The least limit up to which values are padded.
const PADDED_BYTES_MIN: usize = 100;

/// The share of the seeds whose values are padded.
const PADDED_SHARE: f64 = 0.12;

/// The failovers for which a patient client waits.
const PATIENT_FAILOVERS: u64 = 3;

impl SearchPlanner<'_> {
    pub(super) fn draw_load(&self, plan: &mut Plan, style: Style, seed: u64) {
        let random = &mut Rng::with_seed(!seed);
        let nodes = if matches!(style, Style::FiveNodes(_)) { 5 } else { self.base.target.nodes };
        let follows_events = style.pace().is_some_and(|pace| pace != Pace::Clock);
        // Most clients wait for a leader most of the time, so only many of them fill a log. But each client
        // program takes long to start.
        let has_programs = self.base.target.description().is_some_and(Source::has_client_program);
        let clients_per_node = match nodes {
            ..=3 if has_programs => draw_weighted(random, &[(2, 3.0), (4, 1.0)]),
            ..=3 => draw_weighted(random, &[(2, 1.0), (4, 2.0), (8, 2.0)]),
            _ => 2,
        };
        self.set_nodes(plan, nodes, clients_per_node);

        plan.load.workload = self.choose_workload(style, follows_events, seed);
        if !self.fixed.keys {
            plan.load.keys = draw_logarithmic(random, 1.5..=7.0) as usize;
        }
        if !self.fixed.rate {
            plan.load.rate = draw_rate(plan, style, clients_per_node, random);
            if random.f64() < if follows_events { 0.85 } else { 0.5 } {
                let rate = (u64::from(nodes) * 600 / failover_of(plan)).max(1) as u32;
                search_of(plan).reader_rate = Some(rate);
            }
        }
        if !self.fixed.value_size {
            // The large values have keys and a rate of their own.
            let large_bytes_max = match style {
                _ if self.fixed.keys || self.fixed.rate => 0,
                Style::LargeData => usize::MAX,
                Style::NarrowLinks => NARROW_VALUE_BYTES_MAX,
                _ => 0,
            };
            draw_values(plan, large_bytes_max, random);
            if style == Style::NarrowLinks && plan.load.background_bytes_max.is_none() {
                plan.load.value_bytes = padded_bytes_max(plan).map(|most_bytes| 1..=most_bytes);
            }
        }
        if let Deployment::Quorate { limits, .. } = &mut plan.target.deployment {
            *limits = draw_limits_of_quorate(style, random);
        }
        self.fit_load_to_style(plan, style);
        self.add_patient_clients(plan, style);
    }

    /// Lets a reader and up to two writers wait for several failovers. Another writer must remain.
    fn add_patient_clients(&self, plan: &mut Plan, style: Style) {
        // Each node keeps a reader with a short timeout: only a new read can be stale.
        let clients = plan.load.concurrency.max(2 * usize::from(plan.target.nodes.max(2)) + 2);
        if !plan.load.workload.is_of_maelstrom() {
            self.set_clients(plan, clients);
        }
        if plan.load.concurrency <= 2 || !plan.load.workload.has_clients() {
            return;
        }

        let stated_ms = plan.target.profile().failover.as_millis() as u64;
        let failover_ms = match &self.machine.failover {
            Some(measured) if style.needs_survey() => measured.time_ms,
            _ => stated_ms.max(failover_of(plan)),
        };
        // The first writer goes to the nodes that elect a new leader. The second one stays at the old leader.
        let clients = if plan.load.concurrency > 4 { 3 } else { 2 };
        search_of(plan).patient =
            Some(Patient { clients, wait_ms: PATIENT_FAILOVERS * failover_ms });
    }

    /// Whether the test allows a seed with [`Style::Contention`].
    pub(super) fn has_contention(&self) -> bool {
        let has_cas = self.workloads().contains(&&REGISTER)
            && self.base.target.profile().operations.contains(&"cas");
        has_cas
            && !self.fixed.keys
            && !self.fixed.rate
            && !self.fixed.time_limit
            && self.uses(Technique::Variety)
    }

    fn fit_load_to_style(&self, plan: &mut Plan, style: Style) {
        let per_second =
            |per_failover: u64| (1000 * per_failover).div_ceil(failover_of(plan)) as u32;
        let (rate, reader_rate) = match style {
            Style::CatchUp => (per_second(40), per_second(1)),
            Style::FailingDisks => (per_second(60), per_second(1)),
            // Only a read at the deposed leader shows that it has missed a write.
            Style::SlowLeader => (per_second(5), per_second(20)),
            Style::Contention => (CONTENTION_RATE, 1),
            // These faults are long, and a few writes show their outcome.
            _ if plan.target.nodes > 1 && !self.claims_of(style).is_empty() => {
                (per_second(6).max(10), per_second(2))
            }
            _ => return,
        };
        if !self.fixed.rate {
            plan.load.rate = rate;
            search_of(plan).reader_rate = Some(reader_rate);
        }
        if !self.fixed.keys && matches!(style, Style::SlowLeader | Style::Contention) {
            plan.load.keys = 1;
        }
        if matches!(style, Style::FailingDisks | Style::Contention) {
            self.set_nodes(plan, plan.target.nodes, 4);
        }
        if style == Style::Contention {
            // A stale read that the system documents must not hide a race of writes.
            plan.load.ends_at_violation = false;
        }
    }

    /// Sets what depends on the duration of a seed.
    pub(super) fn fit_load_to_faults(&self, plan: &mut Plan, style: Style) {
        if style == Style::Contention {
            plan.load.time_limit_ms = CONTENTION_MS;
            return;
        }
        let waits =
            plan.faults.schedule.steps.iter().filter(|step| step.trigger.is_some()).count() as u64;
        let waits_ms =
            if style.pace() == Some(Pace::Clock) { 0 } else { waits * failover_of(plan) };
        let duration_ms = plan.load.time_limit_ms + waits_ms;

        let needs_many = style == Style::LongFaults
            || (style == Style::LargeData && plan.load.background_bytes_max.is_none());
        if needs_many && !self.fixed.rate {
            plan.load.rate = (1000 * MANY_OPERATIONS / duration_ms).clamp(1, RATE_MAX) as u32;
        }
    }

    fn choose_workload(&self, style: Style, follows_events: bool, seed: u64) -> &'static Workload {
        let workloads = self.workloads();
        match style {
            Style::Workload(workload) => return workload,
            Style::Outages(_) | Style::CatchUp | Style::SlowLeader | Style::FailingDisks => {
                return self.base.load.workload;
            }
            Style::Contention if workloads.contains(&&REGISTER) => return &REGISTER,
            // Only there can large values replace each other.
            Style::LargeData | Style::NarrowLinks if workloads.contains(&&REGISTER) => {
                return &REGISTER;
            }
            _ => {}
        }
        let weight = |workload: &Workload| match workload.hooks.search_weights {
            Some(weights) if follows_events => weights.after_events,
            Some(weights) => weights.otherwise,
            None if workload == self.base.load.workload => 1.0,
            None => 0.0,
        };
        let weighted =
            Vec::from_iter(workloads.iter().map(|workload| (*workload, weight(workload))));
        choose_weighted(position(seed, WORKLOAD_STEP), &weighted)
    }
}

/// Returns operations per second.
fn draw_rate(plan: &Plan, style: Style, clients_per_node: usize, random: &mut Rng) -> u32 {
    if plan.target.nodes == 1 {
        return draw_logarithmic(random, 30.0..=70.0) as u32;
    }
    let factor = (clients_per_node as f64).sqrt();
    // A few operations suffice to follow an election.
    let per_failover = match style.pace() {
        Some(Pace::Relay | Pace::RestartRelay) => draw_logarithmic(random, 6.0..=14.0),
        Some(Pace::Events) => factor * draw_logarithmic(random, 3.0..=9.0),
        None if matches!(style, Style::CrashPoints | Style::LargeData | Style::Outages(_)) => {
            draw_logarithmic(random, 8.0..=16.0)
        }
        Some(Pace::Clock) | None => factor * draw_logarithmic(random, 9.0..=21.0),
    };
    (per_failover * 1000.0 / failover_of(plan) as f64).ceil() as u32
}

/// `large_bytes_max`: the limit for the values of the background client; 0 if the seed has none.
fn draw_values(plan: &mut Plan, large_bytes_max: usize, random: &mut Rng) {
    let most_bytes = plan.target.profile().value_bytes_max.min(large_bytes_max);
    if most_bytes > 0 && plan.load.workload.values != Values::Fixed {
        plan.load.background_bytes_max = Some(most_bytes);
        search_of(plan).large_values_per_second = Some(random.u32(8..=12));
    } else if random.f64() < PADDED_SHARE {
        plan.load.value_bytes = draw_value_sizes(plan, random);
    }
}

fn draw_value_sizes(plan: &Plan, random: &mut Rng) -> Option<RangeInclusive<usize>> {
    let most_bytes = padded_bytes_max(plan)?;
    Some(1..=draw_logarithmic(random, PADDED_BYTES_MIN as f64..=most_bytes as f64) as usize)
}

/// The largest padded value; `None` if the limit of the system is unknown, or the workload allows none.
fn padded_bytes_max(plan: &Plan) -> Option<usize> {
    let most_bytes = plan.target.profile().value_bytes_max.min(match plan.load.workload.values {
        Values::Fixed => 0,
        // Each read returns all values of its key.
        Values::Collected => 2 << 10,
        _ => 64 << 10,
    });
    (most_bytes >= PADDED_BYTES_MIN).then_some(most_bytes)
}

/// What the field `vary` is to a description. With the smallest limits, a node that misses a few writes needs
/// a snapshot.
fn draw_limits_of_quorate(style: Style, random: &mut Rng) -> BTreeMap<String, u64> {
    let choices = if style == Style::CatchUp { 2 } else { 4 };
    let (snapshot_every, keep) = [(10, 0), (40, 5), (300, 30), (300, 30)][random.usize(..choices)];
    let limits = [("snapshot_every", snapshot_every), ("keep", keep)];
    limits.map(|(name, limit)| (name.to_string(), limit)).into()
}

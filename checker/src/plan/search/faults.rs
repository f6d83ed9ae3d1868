//! The faults of a seed, by its style.
//!
//! Each storm draws a few of the allowed kinds, among them one or two rarer ones, such as `reorder`
//! or `clock`. If a system need not survive `restart-all`, its storms have no kills and no power
//! losses, because these could take all its replicas at once.

use std::ops::RangeInclusive;

use fastrand::Rng;
use quorate_harness::faults::kinds::bandwidth::BANDWIDTH;
use quorate_harness::faults::kinds::disk::{ERROR, FULL};
use quorate_harness::faults::kinds::kill::{KILL, POWER_LOSS};
use quorate_harness::faults::kinds::links::DELAY;
use quorate_harness::faults::kinds::partition::PARTITION;
use quorate_harness::faults::{
    self, CrashRounds, FaultRequest, GAP_MS, Kind, Needs, Options, Pace, Schedule, Storm,
    draw_weighted,
};

use super::{SearchPlanner, Style, Technique, failover_of, search_of};
use crate::plan::Plan;

/// The number of storms in a seed, and the duration of each in failover times.
const STORMS: RangeInclusive<u32> = 2..=3;
const STORM_FAILOVERS: RangeInclusive<u64> = 10..=22;

/// With slow failovers, a seed gets no further storm after this time.
const STORMS_MS_MAX: u64 = 12_000;

/// The least duration of a seed with large values, which need that time to add up.
const LARGE_DATA_MS: u64 = 6_000;

/// The numbers of faults in the other styles.
const SPACED_FAULTS: u64 = 8;
const SHORT_FAULTS: usize = 3;
const CRASH_ROUNDS: usize = 6;
const CRASH_ROUNDS_ALONE: usize = 9;
const LONG_FAULTS: usize = 4;
const FAILED_CALLS: usize = 5;

/// The kinds that strike at crash points, with their weights. A rare call may come only once in a seed, and a
/// power loss there leaves more different states than a kill.
const CRASHES: [(Kind, f64); 3] = [(POWER_LOSS, 6.0), (KILL, 1.0), (ERROR, 0.3)];

/// The kinds that make disks fail.
const DISK_FAILURES: [Kind; 2] = [FULL, ERROR];

impl SearchPlanner<'_> {
    /// Whether the test has the kinds of faults that a style is about.
    pub(super) fn has_faults_for(&self, style: Style) -> bool {
        match style {
            // Five nodes may fail without any storm.
            Style::FiveNodes(Pace::Events) if self.wants_five_nodes() => true,
            Style::Storm(pace) | Style::FiveNodes(pace) => {
                let options = self.options(&self.base, self.storm_kinds());
                let has_failover = self.base.target.profile().survives_minority;
                Storm { has_failover, ..self.storm(&options, pace) }.is_possible()
            }
            Style::Workload(_) | Style::Outages(_) => true,
            Style::Spaced => !self.spaced_kinds().is_empty(),
            Style::CatchUp => self.sequence_kinds().contains(&PARTITION),
            Style::SlowLeader => {
                self.sequence_kinds().contains(&DELAY) && self.uses(Technique::LateMessages)
            }
            Style::FailingDisks => self.sequence_kinds().contains(&ERROR),
            Style::Contention => self.has_contention(),
            Style::CrashPoints => !self.crash_kinds().is_empty(),
            Style::LargeData => self.base.load.workload.has_clients(),
            Style::LongFaults => !self.base.faults.kinds.is_empty() && !self.fixed.time_limit,
            Style::NarrowLinks => self.base.faults.kinds.iter().any(|kind| kind.limits_rate),
        }
    }

    pub(super) fn draw_faults(&self, plan: &mut Plan, style: Style, random: &mut Rng) -> Schedule {
        let has_storms = !self.storm_kinds().is_empty();
        let has_crash_rounds = !self.crash_kinds().is_empty();
        let has_spaced = !self.spaced_kinds().is_empty();
        match style {
            Style::Storm(pace) | Style::FiveNodes(pace) if has_storms => {
                self.draw_storms(plan, pace, random)
            }
            Style::Workload(_) if has_storms && (plan.target.nodes > 1 || !has_spaced) => {
                self.draw_short_storm(plan, random)
            }
            Style::Workload(_) => self.draw_spaced(plan, SHORT_FAULTS as u64, &[], &[], random),
            Style::Storm(_) | Style::FiveNodes(_) | Style::Spaced => {
                // No storm has the faults of the description, so chance must not leave them out here.
                let mut own = self.allowed(plan, &self.base.faults.kinds);
                // A cluster has only one such seed in a rotation, so it also gets half of the other kinds that storms lack.
                own.retain(|kind| {
                    let is_rare = plan.target.nodes > 1
                        && !Storm::allows(*kind)
                        && self.suits_any_style(*kind);
                    kind.needs == Needs::Commands || (is_rare && random.bool())
                });
                self.draw_spaced(plan, SPACED_FAULTS + own.len() as u64, &own, &[], random)
            }
            Style::CrashPoints | Style::LargeData if has_crash_rounds => {
                let failures = if style == Style::LargeData { &DISK_FAILURES[..] } else { &[] };
                self.draw_crash_rounds(plan, failures, random)
            }
            Style::CrashPoints | Style::LargeData if has_storms && !has_spaced => {
                self.draw_storms(plan, Pace::Clock, random)
            }
            Style::CrashPoints | Style::LargeData => {
                self.draw_spaced(plan, SPACED_FAULTS, &[], &DISK_FAILURES, random)
            }
            Style::Outages(kind) => {
                let mut outages = if self.base.faults.kinds.contains(&kind) {
                    self.base.outages(kind, true)
                } else {
                    Vec::new()
                };
                if let Some(first) = outages.first_mut() {
                    // Pools and workers connect at their first use.
                    first.at_ms += GAP_MS;
                    first.heal_ms += GAP_MS;
                }
                join(
                    plan,
                    outages.into_iter().map(|step| Schedule { steps: vec![step] }).collect(),
                    GAP_MS,
                )
            }
            Style::LongFaults => self.draw_long_faults(plan, random),
            Style::CatchUp | Style::SlowLeader | Style::FailingDisks
                if self.has_faults_for(style) =>
            {
                self.draw_sequences(plan, style, random)
            }
            Style::CatchUp | Style::SlowLeader | Style::FailingDisks | Style::Contention => {
                Schedule::default()
            }
            Style::NarrowLinks => self.draw_narrow_links(plan, random),
        }
    }

    pub(super) fn storm_kinds(&self) -> Vec<Kind> {
        let mut kinds = self.base.faults.kinds.clone();
        kinds.retain(|kind| Storm::allows(*kind) && self.suits_any_style(*kind));
        if !self.survives_quick_kills() {
            kinds.retain(|kind| kind.restart.is_none());
        }
        kinds
    }

    pub(super) fn storm<'b>(&'b self, options: &'b Options, pace: Pace) -> Storm<'b> {
        let failover = self.machine.failover.as_ref();
        Storm {
            options,
            requests: &self.base.faults.requests,
            pace,
            events: failover.map_or(&[], |failover| &failover.events),
            has_failover: failover.is_some(),
            has_late_messages: self.uses(Technique::LateMessages),
            has_few_kinds: self.uses(Technique::Variety),
        }
    }

    /// The constraints of the faults of a run, with the failover time as their interval.
    pub(super) fn options(&self, plan: &Plan, kinds: Vec<Kind>) -> Options {
        let sees_votes = plan.target.profile().shows_votes;
        Options {
            kinds,
            interval_ms: failover_of(plan),
            sees_votes,
            ..plan.options(&plan.target.ids())
        }
    }

    /// The kinds for sequences, which choose their own nodes and times, and need a failover.
    fn sequence_kinds(&self) -> Vec<Kind> {
        let base = &self.base;
        let has_failover = base.target.nodes > 2
            && base.target.profile().survives_minority
            && base.load.workload.has_clients();
        if !has_failover || self.fixed.time_limit || !self.uses(Technique::Triggers) {
            return Vec::new();
        }
        let mut kinds = self.storm_kinds();
        if self.survives_quick_kills() {
            kinds.extend(self.allowed(base, &[ERROR]));
        }
        kinds.retain(|kind| {
            base.faults.requests_of(*kind).iter().any(|request| request.aim.is_none())
        });
        kinds
    }

    fn draw_sequences(&self, plan: &mut Plan, style: Style, random: &mut Rng) -> Schedule {
        let options = self.options(plan, self.sequence_kinds());
        let storm = self.storm(&options, Pace::Events);
        match style {
            Style::SlowLeader => storm.draw_slowdowns(random),
            Style::FailingDisks => {
                let rounds =
                    Vec::from_iter((0..FAILED_CALLS).map(|_| storm.draw_failed_call(random)));
                join(plan, rounds, options.interval_ms / 4)
            }
            _ => storm.draw_catch_up(random),
        }
    }

    /// Whether the system must survive a kill of each node before it has recovered from that of another.
    fn survives_quick_kills(&self) -> bool {
        self.base.survives_restart_all()
    }

    /// The kinds that gain from the spaced style, with their weights.
    fn spaced_kinds(&self) -> Vec<(Kind, f64)> {
        let storm_kinds = self.storm_kinds();
        let weight = |kind: Kind| {
            kind.spaced_weight.unwrap_or(if storm_kinds.contains(&kind) { 0.0 } else { 1.0 })
        };
        let weighted = self.base.faults.kinds.iter().map(|kind| (*kind, weight(*kind)));
        weighted.filter(|(kind, weight)| *weight > 0.0 && self.suits_any_style(*kind)).collect()
    }

    /// Limited links need large values, so they stay in their own style, unless the user has named them. Orderly stops
    /// are [variants](super::variants).
    fn suits_any_style(&self, kind: Kind) -> bool {
        !(kind.limits_rate || kind.is_orderly_stop())
            || self.base.faults.named_kinds().contains(&kind)
    }

    /// Kills hit crash points only on simulated disks.
    fn crash_kinds(&self) -> Vec<(Kind, f64)> {
        if !self.base.has_disks() || !self.survives_quick_kills() || self.fixed.time_limit {
            return Vec::new();
        }
        CRASHES.into_iter().filter(|(kind, _)| self.base.faults.kinds.contains(kind)).collect()
    }

    /// Those of `kinds` that the test has. A description may allow its faults only in some workloads.
    pub(super) fn allowed(&self, plan: &Plan, kinds: &[Kind]) -> Vec<Kind> {
        let subject = plan.subject();
        let is_allowed = |kind: &Kind| {
            self.base.faults.kinds.contains(kind)
                && subject.refusal(*kind, plan.load.workload, plan.target.nodes).is_none()
        };
        kinds.iter().copied().filter(is_allowed).collect()
    }

    /// Several storms share the cost of the start and of the final checks.
    fn draw_storms(&self, plan: &mut Plan, pace: Pace, random: &mut Rng) -> Schedule {
        let mut options = self.options(plan, self.storm_kinds());
        if self.fixed.time_limit {
            return self.storm(&options, pace).draw(random);
        }

        let mut storms = Vec::new();
        let mut planned_ms = 0;
        for _ in 0..random.u32(STORMS) {
            if planned_ms >= STORMS_MS_MAX {
                break;
            }
            options.time_limit_ms = random.u64(STORM_FAILOVERS) * options.interval_ms;
            planned_ms += options.time_limit_ms;
            if pace == Pace::RestartRelay {
                // A start costs more processor time than an election.
                options.time_limit_ms /= 2;
            }
            storms.push(self.storm(&options, pace).draw(random));
        }
        join(plan, storms, options.interval_ms)
    }

    /// The default workload gets the kinds that every system meets. The others get some that cost no restart.
    fn draw_short_storm(&self, plan: &mut Plan, random: &mut Rng) -> Schedule {
        let mut options = self.options(plan, self.storm_kinds());
        if self.fixed.time_limit {
            return self.storm(&options, Pace::Clock).draw(random);
        }

        let kinds = &mut options.kinds;
        random.shuffle(kinds);
        if plan.load.workload == self.base.load.workload {
            kinds.sort_by_key(|kind| !kind.is_essential(plan.target.nodes));
        } else {
            kinds.sort_by_key(|kind| kind.restart.is_some());
        }
        kinds.truncate(SHORT_FAULTS);
        let claims = self.claims_of(Style::Workload(plan.load.workload));
        if search_of(plan).continued_by.is_none() {
            // The tests of these claims follow. Their kills must not meet a node that lacks its data after a storm.
            let has_kill = claims.iter().any(|claim| claim.request.kind.restart.is_some());
            let allows_storm = !has_kill || self.survives_quick_kills();
            kinds.retain(|kind| {
                allows_storm && claims.iter().all(|claim| claim.request.kind != *kind)
            });
        }
        let schedule = self.storm(&options, Pace::Clock).draw_each(random);
        if plan.load.workload == self.base.load.workload {
            super::await_each_recovery(plan, &schedule);
        }
        schedule
    }

    /// The seed has all kinds of `all_of`, and one of `one_of` if it can.
    fn draw_spaced(
        &self,
        plan: &mut Plan,
        count: u64,
        all_of: &[Kind],
        one_of: &[Kind],
        random: &mut Rng,
    ) -> Schedule {
        let mut weights = self.spaced_kinds();
        weights.retain(|(kind, _)| !self.allowed(plan, &[*kind]).is_empty());
        if weights.is_empty() {
            return Schedule::default();
        }
        let mut kinds = Vec::from_iter((0..2).map(|_| draw_weighted(random, &weights)));
        kinds.extend(self.allowed(plan, &self.base.faults.named_kinds()));
        let missing = Vec::from_iter(all_of.iter().filter(|kind| !kinds.contains(kind)));
        kinds.extend(missing);
        kinds.extend(random.choice(self.allowed(plan, one_of)));
        if self.base.faults.kinds.contains(&PARTITION) && random.u8(..3) == 0 {
            kinds.push(PARTITION);
        }
        self.prepare_crash_points(plan);

        let mut options = self.options(plan, kinds);
        options.interval_ms = plan.faults.interval_ms;
        if !self.fixed.time_limit {
            options.time_limit_ms = count * options.interval_ms;
        }
        let mut schedule = faults::draw(random.u64(..), &options);
        faults::aim(&mut schedule, &self.base.faults.requests);
        schedule
    }

    /// `failures`: kinds that take the place of some late strikes.
    fn draw_crash_rounds(&self, plan: &mut Plan, failures: &[Kind], random: &mut Rng) -> Schedule {
        self.prepare_crash_points(plan);
        let weights = self.crash_kinds();
        let count = if plan.target.nodes == 1 { CRASH_ROUNDS_ALONE } else { CRASH_ROUNDS };
        let mut strikes = Vec::from_iter((0..count).map(|_| draw_weighted(random, &weights)));
        // A node may refuse to start after these, which would leave out all later rounds.
        for kind in self.allowed(plan, failures) {
            strikes[random.usize(count / 2..count)] = kind;
        }

        let options = self.options(plan, self.base.faults.kinds.clone());
        let rounds = CrashRounds {
            options: &options,
            strikes: &strikes,
            requests: &self.base.faults.requests,
        };
        // A rare call is hit only while a fault waits for it.
        let mut pause_ms =
            if plan.target.nodes == 1 { options.interval_ms / 5 } else { options.interval_ms };
        if plan.load.background_bytes_max.is_some() {
            pause_ms = pause_ms.max(LARGE_DATA_MS / count as u64);
        }
        join(plan, rounds.draw(random), pause_ms)
    }

    fn prepare_crash_points(&self, plan: &mut Plan) {
        if self.base.has_disks() {
            plan.target.keep_disks();
        }
        if self.survives_quick_kills() {
            plan.faults.interval_ms = (3 * failover_of(plan)).max(800);
        }
    }

    /// Half of the faults are of the kinds that every system meets.
    fn draw_long_faults(&self, plan: &mut Plan, random: &mut Rng) -> Schedule {
        let mut kinds = self.allowed(plan, &self.base.faults.kinds);
        kinds.retain(|kind| self.suits_any_style(*kind));
        let mut essential = kinds.clone();
        essential.retain(|kind| kind.is_essential(plan.target.nodes));

        let script = plan.script();
        let mut faults = Vec::new();
        for number in 0..LONG_FAULTS {
            let choices =
                if number % 2 == 0 && !essential.is_empty() { &essential } else { &kinds };
            let Some(kind) = random.choice(choices) else { break };
            let requests = plan.faults.requests_of(*kind);
            let request = requests[random.usize(..requests.len())];
            let mut step = script.step(request, random.usize(..3), 1);
            step.awaits_progress = step.fault.is_mild();
            faults.push(Schedule { steps: vec![step] });
        }
        // A node without a disk needs time to get its data from the others again.
        let pause_ms = if self.survives_quick_kills() { GAP_MS } else { plan.faults.interval_ms };
        join(plan, faults, pause_ms)
    }

    /// Two faults that limit links. During the second one, a node falls behind, and catches up over these links.
    fn draw_narrow_links(&self, plan: &mut Plan, random: &mut Rng) -> Schedule {
        let script = plan.script();
        let requests = plan.faults.requests_of(BANDWIDTH);
        let mut limit = |turn| script.step(requests[random.usize(..requests.len())], turn, 1);
        let mut first = limit(0);
        if self.fixed.time_limit {
            first.heal_ms = self.base.load.time_limit_ms.max(first.at_ms + 1);
            return Schedule { steps: vec![first] };
        }

        let mut second = vec![limit(2)];
        let has_spare_node = plan.target.nodes > 2 && plan.target.profile().survives_minority;
        if has_spare_node && let Some(kind) = random.choice(self.allowed(plan, &[KILL, PARTITION]))
        {
            let request = plan.faults.requests_of(kind)[0];
            let aim = request.aim.or(FaultRequest::of_one_node(kind, false).aim);
            let mut absence = script.step(FaultRequest { kind, aim }, 0, GAP_MS / 3);
            absence.heal_ms = absence.at_ms + 2 * GAP_MS;
            second[0].heal_ms += absence.heal_ms;
            second.push(absence);
        }
        join(plan, vec![Schedule { steps: vec![first] }, Schedule { steps: second }], GAP_MS)
    }
}

/// Joins schedules by calms of `pause_ms`, at the end of which every node must serve again.
fn join(plan: &mut Plan, parts: Vec<Schedule>, pause_ms: u64) -> Schedule {
    let mut schedule = Schedule::default();
    for part in parts {
        let mut start_ms = 0;
        if !schedule.steps.is_empty() {
            start_ms = schedule.end_ms() + pause_ms;
            search_of(plan).calms_ms.push(start_ms);
        }
        schedule.append(part, start_ms);
    }
    schedule
}

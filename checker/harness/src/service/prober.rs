//! Chooses the probes: attempts on the keys and functions for which the load leaves no recent evidence.
//!
//! The probes take turns among four jobs: the oldest outage of writes, that of reads, a sweep over all keys, and the
//! workload's [dependent](Function::dependent) functions. One key that stays out is enough to measure an outage, so the
//! number of keys does not matter for that.
//!
//! A probe that gets no reply delays the next one by a fifth of its timeout. So [`PROBE_CLIENTS`] never all wait at
//! once, and the return of the service shows within that time. In a slow system, the [`Window`] sets the pace: up to
//! four probes at a time while the latency is steady. If the latency rises, the system gets one at a time, with pauses,
//! and a probe without a reply delays the next one by the whole timeout. Even that can stall a system that the load has
//! brought to its limit.
//!
//! # When and where
//!
//! - Probes run during each fault and expectation of a schedule. During random faults, they run while the system claims
//!   to survive those; in a storm, only once a fault has lasted a second. After a heal, they follow the outages that
//!   last.
//! - Probes leave out nodes that are down or paused. While all probes hang, a key that serves can go unseen.
//! - A run with one client sends the probes through that client, so that no operations overlap. An outage then accuses
//!   the system only after five failures, or after one long wait.
//! - `cas`, `delete`, `dequeue` and `acquire` are probed on keys from `k900000500` on, where no other client gives a reason to
//!   refuse them. So they are measured as a whole, not by key, as are most workloads of Maelstrom. An empty `dequeue`
//!   counts as served. One node alone may serve `cas` or `dequeue`, so until probes have tried each node, a long outage
//!   only makes the run vacuous. `cas` is not probed if registers are eventual.

use std::collections::BTreeMap;

use super::track::Track;
use super::window::Window;
use super::{Function, OUTAGE_NS_MIN, Outage, Part, STALL_NS_MIN, Service};

/// The number of the reserved clients.
pub const PROBE_CLIENTS: usize = 6;

/// The highest rate of all probes together.
pub const PROBES_PER_SECOND_MAX: u64 = 100;

const PAUSE_NS_MIN: u64 = 1_000_000_000 / PROBES_PER_SECOND_MAX;

/// The pause after a failure is this share of the age of the outage, within these bounds.
const RETRIES_PER_AGE: u64 = 30;
const RETRY_NS_MIN: u64 = 20_000_000;
const RETRY_NS_MAX: u64 = 200_000_000;

/// The interval at which the prober looks for work, unless the demand needs a shorter one.
const POLL_NS: u64 = 125_000_000;

/// How old the evidence of a dependent function may be, whatever the demand.
const DEPENDENT_AGE_NS_MAX: u64 = 1_000_000_000;

/// The most keys that one step of the sweep looks at.
const LOOKAHEAD: usize = 64;

/// The evidence that a run needs at present.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Demand {
    /// Earlier evidence does not count, and no probe starts earlier.
    pub since_ns: u64,
    /// How old the evidence of a key may be; that of a whole function may be a quarter of it. `None`: only the
    /// outages that last are followed.
    pub age_ns_max: Option<u64>,
    /// The function of an expectation. It is tried first.
    pub function: Option<Function>,
    /// The longest time after a probe without a reply at which the next one starts, if an expectation is short.
    pub stagger_ns_max: Option<u64>,
    /// Whether any success fails the expectation. Keys are then written without a read.
    pub expects_outage: bool,
    /// What slow links and disks may add to an operation.
    pub latency_ns: u64,
}

/// An attempt that a reserved client is to make.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Probe {
    /// A dependent function stands for two operations: a write, and after its success one of that function.
    pub function: Function,
    /// `None` for a dependent function, and in a workload whose keys are not probed one by one.
    pub key: Option<usize>,
}

impl Probe {
    /// Prefers the same client each time, because that client stays at a node which serves. Another node may serve
    /// the dependent function, so its probes prefer another client.
    pub fn choose_client(self, free: impl Iterator<Item = usize>) -> Option<usize> {
        if self.function.is_dependent() { free.max() } else { free.min() }
    }
}

/// The decision of [`Prober::next`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NextProbe {
    /// Send this probe now.
    Send(Probe),
    /// Ask again at this time, or after the end of a probe.
    WaitUntil(u64),
    /// The demand is met for good.
    Done,
}

/// The state of the choice.
pub struct Prober {
    has_reads: bool,
    /// The dependent functions, each with the start of its latest probe.
    dependent: BTreeMap<Function, u64>,
    /// The number of the keys in use; 0 if keys are not probed one by one.
    places: usize,
    timeout_ns: u64,
    /// The place of the next key of the sweep.
    cursor: usize,
    has_read_at_cursor: bool,
    turn: usize,
    /// The number of the probes so far.
    count: u64,
    latest_ns: Option<u64>,
    latest_end: Option<ProbeEnd>,
    latest_probe: Option<Probe>,
    /// How often the latest probe has been repeated.
    repetitions: u64,
    /// The start and the function of each probe that has not ended, by its number. Leaves out those at lost nodes.
    pending: BTreeMap<u64, (u64, Function)>,
    window: Window,
    /// The change of the faults since which the window is measured.
    window_since_ns: u64,
}

#[derive(Clone, Copy)]
enum ProbeEnd {
    ServedAt(u64),
    FailedAt(u64),
}

/// The arguments of one decision.
#[derive(Clone, Copy)]
struct View<'a> {
    service: &'a Service,
    demand: &'a Demand,
    key_at: &'a dyn Fn(usize) -> usize,
    /// How long a reply may take at the present latency of the system.
    overdue_ns: u64,
    now_ns: u64,
}

impl Prober {
    /// `functions`: those that the system has. `places`: the number of the keys in use, or 0.
    /// `timeout_ns`: the usual timeout of a probe.
    pub fn new(functions: &[Function], places: usize, timeout_ns: u64) -> Prober {
        Prober {
            has_reads: functions.contains(&Function::Reads),
            dependent: functions.iter().filter(|of| of.is_dependent()).map(|of| (*of, 0)).collect(),
            places,
            timeout_ns,
            cursor: 0,
            has_read_at_cursor: false,
            turn: 0,
            count: 0,
            latest_ns: None,
            latest_end: None,
            latest_probe: None,
            repetitions: 0,
            pending: BTreeMap::new(),
            window: Window::default(),
            window_since_ns: 0,
        }
    }

    /// Call it while a client is free. `key_at`: returns the key that is in use at a place.
    pub fn next(
        &mut self,
        service: &Service,
        demand: &Demand,
        key_at: &dyn Fn(usize) -> usize,
        now_ns: u64,
    ) -> NextProbe {
        let changed_ns = service.periods.last().expect("there is one").from_ns;
        if self.window_since_ns != changed_ns {
            self.window_since_ns = changed_ns;
            self.window = Window::default();
        }
        if self.has_met_lost_node(service) {
            self.pending.remove(&self.count);
        }
        let overdue_ns = self.window.latency_ns() * 3 / 2;
        let view = View { service, demand, key_at, overdue_ns, now_ns };
        let is_out = |function| view.oldest_outage(function).is_some();
        // An attempt that is pending may yet turn out to wait.
        let is_settled = now_ns >= demand.since_ns + STALL_NS_MIN;
        let mut functions = Function::BASIC.into_iter().chain(self.dependent.keys().copied());
        if demand.age_ns_max.is_none() && is_settled && !functions.any(is_out) {
            return NextProbe::Done;
        }
        // After the shortest pause, the node of the latest probe is known.
        let known_ns = self.latest_ns.map_or(0, |latest_ns| latest_ns + PAUSE_NS_MIN);
        let due_ns = if now_ns < known_ns { known_ns } else { self.due_ns(view) };
        let silent = if now_ns < known_ns { None } else { self.most_silent(view) };
        let silent_probe =
            silent.filter(|(silent_ns, _)| *silent_ns <= now_ns).map(|(_, probe)| probe);
        if now_ns < due_ns && silent_probe.is_none() {
            return NextProbe::WaitUntil(
                silent.map_or(due_ns, |(silent_ns, _)| silent_ns.min(due_ns)),
            );
        }

        let repetition = if silent_probe.is_some() { None } else { self.repetition(view) };
        let urgent = self
            .first_of_line(view)
            .or(silent_probe)
            .or(repetition)
            .or_else(|| self.write_beside_reads(view));
        let Some(probe) = urgent.or_else(|| self.take_turn(view)) else {
            let poll_ns = demand.age_ns_max.map_or(POLL_NS, |age_ns| age_ns / 8);
            return NextProbe::WaitUntil(
                now_ns + poll_ns.min(self.stagger_ns(view)).max(PAUSE_NS_MIN),
            );
        };
        self.dependent.entry(probe.function).and_modify(|sent_ns| *sent_ns = now_ns);
        self.count += 1;
        self.pending.insert(self.count, (now_ns, probe.function));
        self.latest_ns = Some(now_ns);
        self.latest_end = None;
        self.latest_probe = Some(probe);
        self.repetitions = if repetition.is_some() { self.repetitions + 1 } else { 0 };
        NextProbe::Send(probe)
    }

    /// A write for a client that has to open its session. `key_at`: see [`Prober::next`].
    pub(crate) fn first_write(&self, key_at: &dyn Fn(usize) -> usize) -> Probe {
        Probe { function: Function::Writes, key: (self.places > 0).then(|| key_at(0)) }
    }

    /// The number of the latest probe. The first one has the number 1.
    pub fn latest(&self) -> u64 {
        self.count
    }

    /// Notes that the probe with this number was sent only now, because its client had to start.
    pub fn delay(&mut self, number: u64, sent_ns: u64) {
        self.pending.entry(number).and_modify(|probe| probe.0 = sent_ns);
    }

    /// Notes the end of the probe with this number.
    pub fn finish(&mut self, number: u64, is_served: bool, now_ns: u64) {
        if let Some((sent_ns, function)) = self.pending.remove(&number)
            && is_served
            && sent_ns >= self.window_since_ns
            && !function.is_dependent()
        {
            self.window.record(function, now_ns.saturating_sub(sent_ns));
        }
        if number == self.count {
            self.latest_end = Some(if is_served {
                ProbeEnd::ServedAt(now_ns)
            } else {
                ProbeEnd::FailedAt(now_ns)
            });
        }
    }

    /// Whether the latest probe went to a node that is cut off.
    fn has_met_lost_node(&self, service: &Service) -> bool {
        service.lost_probe_ns.is_some() && service.lost_probe_ns >= self.latest_ns
    }

    /// Whether a further probe may start, because few probes are pending and none is overdue.
    fn has_room(&self, view: View<'_>) -> bool {
        self.pending.len() < self.window.size()
            && self.pending.values().all(|(sent_ns, _)| view.now_ns <= sent_ns + view.overdue_ns)
    }

    /// The earliest time for the next probe.
    fn due_ns(&self, view: View<'_>) -> u64 {
        let since_ns = view.demand.since_ns;
        let Some(latest_ns) = self.latest_ns else { return since_ns };
        let due_ns = match self.latest_end {
            _ if latest_ns < since_ns => since_ns,
            None if self.has_room(view) => {
                let spacing_ns = self.window.latency_ns() / self.window.size() as u64;
                latest_ns + self.stagger_ns(view).min(spacing_ns)
            }
            None => latest_ns + self.stagger_ns(view),
            Some(ProbeEnd::ServedAt(served_ns)) => {
                // A fast read makes no room for another slow write.
                let newest = self.pending.values().nth_back(self.window.size() - 1);
                let room_ns = newest.map_or(0, |(sent_ns, _)| sent_ns + self.stagger_ns(view));
                // A pause would lengthen the measured outage of a key.
                let pause_ns = if view.has_key_out() { 0 } else { self.window.pause_ns() };
                room_ns.max(served_ns + pause_ns.min(self.stagger_ns(view)))
            }
            Some(ProbeEnd::FailedAt(failed_ns)) => {
                let starts = Function::BASIC.map(|function| view.oldest_outage(function));
                let start_ns = starts.into_iter().flatten().map(|(start_ns, _)| start_ns).min();
                let age_ns = failed_ns.saturating_sub(start_ns.unwrap_or(failed_ns).max(since_ns));
                let pause_ns = (age_ns / RETRIES_PER_AGE).clamp(RETRY_NS_MIN, RETRY_NS_MAX);
                // A probe that has waited needs no further pause.
                (failed_ns + pause_ns).min(latest_ns + self.stagger_ns(view))
            }
        };
        let is_dependent = self.latest_probe.is_some_and(|probe| probe.function.is_dependent());
        let operations = if is_dependent { 2 } else { 1 };
        due_ns.max(latest_ns + operations * PAUSE_NS_MIN)
    }

    /// The time after a probe without a reply at which the next one starts.
    fn stagger_ns(&self, view: View<'_>) -> u64 {
        let usual_ns = self.timeout_ns / (PROBE_CLIENTS as u64 - 1);
        // In a slow system, a probe without a reply is more likely to wait in a queue than to be lost.
        if self.window.is_congested() {
            return self.timeout_ns;
        }
        let slow_ns = (2 * self.window.latency_ns()).clamp(usual_ns, self.timeout_ns);
        let Some(short_ns) = view.demand.stagger_ns_max else { return slow_ns };

        // At the short interval, all clients soon wait. That pays only until the expectation is decided.
        let function = view.demand.function.unwrap_or_default();
        let start_ns = view.oldest_outage(function).map_or(view.now_ns, |(start_ns, _)| start_ns);
        let age_ns = view.now_ns.saturating_sub(start_ns.max(view.demand.since_ns));
        if age_ns <= short_ns * (PROBE_CLIENTS as u64 - 1) {
            short_ns.min(slow_ns)
        } else {
            slow_ns
        }
    }

    /// The probe that cannot wait for its turn, with the time from which that is so. A congested system gets few probes, but
    /// each function needs a success within the limit.
    fn most_silent(&self, view: View<'_>) -> Option<(u64, Probe)> {
        let View { service, demand, .. } = view;
        let is_out =
            |function: Function| service.failing(Part::AllKeys(function), view.now_ns).is_some();
        if demand.age_ns_max.is_none() || !self.window.is_congested() || is_out(Function::Writes) {
            return None;
        }
        let reads = self.has_reads.then_some(Function::Reads);
        let functions = self.dependent.keys().copied().chain(reads);
        let untried = functions.filter(|function| {
            !is_out(*function) && self.pending.values().all(|(_, pending)| pending != function)
        });
        let due = untried.map(|function| {
            let served_ns = service.served_ns(Part::AllKeys(function)).unwrap_or(0);
            let sent_ns = self.dependent.get(&function).copied().unwrap_or(0);
            let key = if function.is_dependent() { None } else { self.key_at_cursor(view) };
            let since_ns = served_ns.max(sent_ns).max(demand.since_ns);
            (since_ns + DEPENDENT_AGE_NS_MAX + demand.latency_ns, Probe { function, key })
        });
        due.min_by_key(|(due_ns, _)| *due_ns)
    }

    fn first_of_line(&self, view: View<'_>) -> Option<Probe> {
        if self.latest_ns >= Some(view.demand.since_ns) {
            return None;
        }
        let function = view.demand.function?;
        let key = view.oldest_outage(function).and_then(|(_, part)| part.key());
        Some(Probe { function, key: key.or(self.key_at_cursor(view)) })
    }

    /// The sweep writes a key only after its read. If reads are slow, an expectation of writes would see none for a
    /// whole round of the keys.
    fn write_beside_reads(&self, view: View<'_>) -> Option<Probe> {
        let is_pending = |function| self.pending.values().any(|(_, pending)| *pending == function);
        let key = *view.service.served_keys.get(&Function::Reads)?;
        let is_due = view.demand.function == Some(Function::Writes)
            && view.demand.latency_ns > 0
            && is_pending(Function::Reads)
            && !is_pending(Function::Writes)
            && view.oldest_outage(Function::Writes).is_none()
            && self.may_write(key, view);
        is_due.then_some(Probe { function: Function::Writes, key: Some(key) })
    }

    /// The latest probe, if another node may serve it: its node is cut off, or is one of the first to refuse. A client
    /// moves to the next node after each failure, so the same job could otherwise meet the same node in each turn.
    fn repetition(&self, view: View<'_>) -> Option<Probe> {
        let View { service, demand, now_ns, .. } = view;
        let probe = self.latest_probe?;
        let sent_ns = self.latest_ns.filter(|sent_ns| *sent_ns >= demand.since_ns)?;
        let part =
            probe.key.map_or(Part::AllKeys(probe.function), |key| Part::Key(probe.function, key));
        let node_count = service.nodes().count() as u64;
        let is_young = |outage: Outage| outage.failure_count() <= node_count;
        let is_due = match self.latest_end {
            Some(ProbeEnd::ServedAt(_)) => false,
            _ if self.has_met_lost_node(service) => true,
            Some(ProbeEnd::FailedAt(failed_ns)) => {
                failed_ns < sent_ns + STALL_NS_MIN + view.overdue_ns
                    && service.failing(part, now_ns).is_some_and(is_young)
                    && service.failing(Part::AllKeys(probe.function), now_ns).is_none_or(is_young)
            }
            None => false,
        };
        (is_due && self.repetitions <= node_count).then_some(probe)
    }

    /// Tries a dependent function that is out or lacks evidence, provided that the write of the probe can succeed.
    fn try_dependent(&self, function: Function, view: View<'_>) -> Option<Probe> {
        let View { service, demand, now_ns, .. } = view;
        let is_pending = self.pending.values().any(|(_, pending)| *pending == function);
        let is_out = view.oldest_outage(function).is_some();
        let mut since_ns = self.dependent[&function].max(demand.since_ns);
        // Another node may serve the function, so a refusal is soon followed by the next probe.
        let mut interval_ns = RETRY_NS_MAX;
        if is_pending || !is_out {
            let evidence_ns = evidence_ns(service.track(Part::AllKeys(function)));
            since_ns = since_ns.max(evidence_ns.unwrap_or(0));
            let usual_ns = if is_out {
                RETRY_NS_MAX.max(2 * self.stagger_ns(view))
            } else {
                // The write of the probe comes first.
                demand
                    .age_ns_max?
                    .min(DEPENDENT_AGE_NS_MAX)
                    .saturating_sub(self.window.latency_ns())
                    + 3 * self.window.pause_ns()
            };
            interval_ns = usual_ns.max(view.overdue_ns) + demand.latency_ns;
        }
        let due_ns = since_ns + interval_ns;

        // After a heal, no sweep writes.
        let can_write = demand.age_ns_max.is_none()
            || service.served_ns(Part::AllKeys(Function::Writes)) >= Some(since_ns);
        (now_ns >= due_ns && can_write && view.oldest_outage(Function::Writes).is_none())
            .then_some(Probe { function, key: None })
    }

    fn take_turn(&mut self, view: View<'_>) -> Option<Probe> {
        const JOBS: usize = 4;
        (0..JOBS).find_map(|_| {
            self.turn = (self.turn + 1) % JOBS;
            match self.turn {
                0 => self.follow(Function::Writes, view),
                1 => self.sweep(view),
                2 => self.follow(Function::Reads, view),
                _ => {
                    let due = self.dependent.keys().filter_map(|of| self.try_dependent(*of, view));
                    due.min_by_key(|probe| self.dependent[&probe.function])
                }
            }
        })
    }

    /// Tries the oldest outage of a function again.
    fn follow(&self, function: Function, view: View<'_>) -> Option<Probe> {
        let (_, part) = view.oldest_outage(function)?;
        let track = view.service.track(part)?;
        let tried_ns = track.tried_ns?;

        // The pending attempt may still succeed, unless it was sent before the service returned.
        let has_returned = Function::BASIC.into_iter().any(|function| {
            view.service
                .track(Part::AllKeys(function))
                .is_some_and(|all| all.returned_ns > tried_ns + STALL_NS_MIN)
        });
        let wait_ns = view.overdue_ns.max(view.demand.latency_ns / 2)
            + if has_returned { 0 } else { 2 * self.stagger_ns(view) };
        if track.is_waiting() && part.needs_probes() && view.now_ns < tried_ns + wait_ns {
            return None;
        }
        Some(Probe { function, key: part.key().or(self.key_at_cursor(view)) })
    }

    /// Finds a key and a function without recent evidence.
    fn sweep(&mut self, view: View<'_>) -> Option<Probe> {
        let age_ns_max = view.demand.age_ns_max?;
        let functions = if self.has_reads { &Function::BASIC[..] } else { &[Function::Writes] };
        let lacks_any = |function: &Function| {
            let track = view.service.track(Part::AllKeys(*function));
            let confirmed_ns = track.and_then(|track| track.confirmed_ns);
            view.is_stale(confirmed_ns, age_ns_max / 4 + view.overdue_ns)
        };
        let mut lacking = Vec::from_iter(functions.iter().copied().filter(lacks_any));
        lacking.sort_by_key(|function| view.service.served_ns(Part::AllKeys(*function)));
        if self.places == 0 {
            let function =
                lacking.into_iter().find(|function| view.oldest_outage(*function).is_none())?;
            return Some(Probe { function, key: None });
        }

        let is_stale = |track: Option<&Track>| view.is_stale(evidence_ns(track), age_ns_max);
        let is_not_out = |track: Option<&Track>| track.and_then(Track::start_ns).is_none();
        let likely_out = functions.iter().find_map(|function| view.likely_out(*function));
        // A slow sweep may reach a key only after its outage, so one that has failed in the load comes first.
        let has_failed = |function: &Function| {
            let key = *view.service.failed_keys.get(function)?;
            let function = if self.may_write(key, view) { *function } else { Function::Reads };
            is_stale(view.service.track(Part::Key(function, key)))
                .then_some(Probe { function, key: Some(key) })
        };
        let failed = functions.iter().rev().find_map(has_failed);
        likely_out
            .or_else(|| lacking.iter().find_map(|function| view.likely_served(*function)))
            .or_else(|| {
                let mut out =
                    lacking.iter().filter(|function| view.oldest_outage(**function).is_some());
                out.find_map(|function| self.next_key(&[*function], is_not_out, view))
            })
            .or(failed)
            .or_else(|| self.next_key(functions, is_stale, view))
            .or_else(|| self.next_key(lacking.get(..1)?, is_not_out, view))
    }

    /// Moves on to the next key for which one of `functions` is due.
    fn next_key(
        &mut self,
        functions: &[Function],
        is_due: impl Fn(Option<&Track>) -> bool,
        view: View<'_>,
    ) -> Option<Probe> {
        for _ in 0..LOOKAHEAD.min(self.places) {
            let key = (view.key_at)(self.cursor);
            let track = |function: &Function| view.service.track(Part::Key(*function, key));
            let due = functions.iter().copied().filter(|function| {
                is_due(track(function))
                    && if *function == Function::Reads {
                        !self.has_read_at_cursor
                    } else {
                        self.may_write(key, view)
                    }
            });
            // A slow read ends only after the sweep has moved on, so its write comes first in the next round.
            let lacks_write =
                evidence_ns(track(&Function::Writes)) < evidence_ns(track(&Function::Reads));
            let due = due.min_by_key(|function| (*function == Function::Writes) != lacks_write);
            self.has_read_at_cursor = due == Some(Function::Reads) && functions.len() > 1;
            if !self.has_read_at_cursor {
                self.cursor = (self.cursor + 1) % self.places;
            }
            if let Some(function) = due {
                return Some(Probe { function, key: Some(key) });
            }
        }
        None
    }

    /// A write would hide that a fault has lost the value of its key, so a read must come first.
    fn may_write(&self, key: usize, view: View<'_>) -> bool {
        let View { service, demand, .. } = view;
        let read = Part::Key(Function::Reads, key);
        if !self.has_reads || demand.expects_outage || service.has_served(read, demand.since_ns) {
            return true;
        }
        // Reads alone may be out.
        let writes = service.track(Part::AllKeys(Function::Writes));
        let working_since_ns = writes.map_or(0, |track| track.returned_ns).max(demand.since_ns);
        let is_overdue = |start_ns: u64| view.now_ns >= start_ns + view.overdue_ns;
        !writes.and_then(Track::start_ns).is_some_and(is_overdue)
            && service.track(read).is_some_and(|track| {
                track.tried_ns >= Some(working_since_ns) && track.start_ns().is_none_or(is_overdue)
            })
    }

    fn key_at_cursor(&self, view: View<'_>) -> Option<usize> {
        (self.places > 0).then(|| (view.key_at)(self.cursor))
    }
}

/// The invocation of the latest attempt or success.
fn evidence_ns(track: Option<&Track>) -> Option<u64> {
    track.and_then(|track| track.confirmed_ns.max(track.tried_ns))
}

impl View<'_> {
    /// The start and the part of the oldest outage of a key, or else of the outage of all keys.
    fn oldest_outage(&self, function: Function) -> Option<(u64, Part)> {
        let View { service, overdue_ns, now_ns, .. } = *self;
        let start_of = |part: &Part| {
            let outage = service.track(*part)?.outage(*part, now_ns)?;
            let is_notable = outage.failure_count() > 0 || outage.length_ns() > overdue_ns;
            (is_notable && !service.is_unwatched(*part, now_ns))
                .then_some((outage.time_ns.start, *part))
        };
        let keys = service.unserved.range(Part::Key(function, 0)..=Part::Key(function, usize::MAX));
        keys.filter_map(start_of).min().or_else(|| start_of(&Part::AllKeys(function)))
    }

    fn has_key_out(&self) -> bool {
        let mut outages =
            Function::BASIC.into_iter().filter_map(|function| self.oldest_outage(function));
        outages.any(|(_, part)| part.key().is_some())
    }

    /// A key that stays out for the other function, and that this function has not tried since.
    fn likely_out(&self, function: Function) -> Option<Probe> {
        let (start_ns, part) = self.oldest_outage(function.other())?;
        let key = part.key()?;
        let is_due = self.now_ns >= start_ns + OUTAGE_NS_MIN + self.demand.latency_ns
            && self.oldest_outage(function).is_none()
            && evidence_ns(self.service.track(Part::Key(function, key))) < Some(start_ns);
        is_due.then_some(Probe { function, key: Some(key) })
    }

    /// If some keys are out, the key that was served last shows soonest that not all are.
    fn likely_served(&self, function: Function) -> Option<Probe> {
        let View { service, demand, .. } = *self;
        self.oldest_outage(function)?;
        [function, function.other()].into_iter().find_map(|served| {
            let key = *service.served_keys.get(&served)?;
            let is_out =
                service.track(Part::Key(function, key)).and_then(Track::start_ns).is_some();
            let is_likely = !is_out && service.has_served(Part::Key(served, key), demand.since_ns);
            is_likely.then_some(Probe { function, key: Some(key) })
        })
    }

    fn is_stale(&self, evidence_ns: Option<u64>, age_ns_max: u64) -> bool {
        evidence_ns.is_none_or(|time_ns| {
            time_ns < self.demand.since_ns
                || time_ns + age_ns_max + self.demand.latency_ns < self.now_ns
        })
    }
}

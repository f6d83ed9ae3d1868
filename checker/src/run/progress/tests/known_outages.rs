//! A seed gives a simulated system a known outage, or none. Several loads measure it, with the prober and the rules of
//! a real run. Each must find that outage and no other, and all must reach the same verdict.

use std::ops::Range;

use fastrand::Rng;
use quorate_harness::faults::Condition;
use quorate_harness::service::{
    Attempt, Event, Evidence, Function, ListedOutage, NextProbe, PROBE_CLIENTS,
    PROBES_PER_SECOND_MAX, Prober, Sender, Service,
};

use super::super::{ActiveFaults, Lines, View, claimed_outages, demand};
use super::MS;
use crate::plan::{Coverage, Policy, Probes};
use crate::verdict::observation::LineResult;
use crate::verdict::record::LoadRecord;
use crate::verdict::tests::{has_too_long_outage, seeded};

const TICK_MS: u64 = 10;
const FAULT_MS: Range<u64> = 4_000..24_000;
const END_MS: u64 = 26_000;
const NODES: u16 = 3;
const FUNCTIONS: [Function; 3] = [Function::Reads, Function::Writes, Function::Cas];

/// The limit of the rule for progress in Quorate, and that of the expectation.
const LIMIT_MS: u64 = 3_000;

/// A system of three nodes. During the fault, n1 is cut off.
#[derive(Clone, Debug)]
struct System {
    keys: usize,
    functions: Vec<Function>,
    keys_out: Vec<usize>,
    /// Empty if the system has no outage.
    outage_ms: Range<u64>,
    in_outage: Trouble,
    at_lost_node: Trouble,
    /// Of each operation that succeeds during the fault.
    latency_ms: u64,
    /// Whether only the last node serves the `cas` of a probe.
    has_cas_at_one_node: bool,
    /// Whether the system executes one operation at a time during the fault, even after the timeout of the client.
    is_serial: bool,
}

#[derive(Clone, Copy, Debug)]
enum Trouble {
    Refuses,
    LosesRequest,
    /// The request is served when the outage ends.
    Waits,
}

#[derive(Clone, Copy, Debug)]
struct Load {
    rate: u64,
    clients: usize,
    timeout_ms: u64,
}

struct Client {
    node: u16,
    /// The end of the pending operation, whether the operation succeeds, and the number of the probe.
    pending: Option<(u64, bool, u64)>,
    /// The function that follows if the pending write of its probe succeeds.
    dependent: Option<Function>,
}

struct Measured {
    outages: Vec<ListedOutage>,
    breaks_rule: bool,
    has_doubt: bool,
    expectation: LineResult,
    probes: u64,
}

impl System {
    fn draw(random: &mut Rng) -> System {
        let keys = random.usize(1..=12);
        let mut keys_out = Vec::from_iter(0..keys);
        if random.bool() {
            random.shuffle(&mut keys_out);
            keys_out.truncate(random.usize(1..=keys));
        }
        let choices =
            [&[Function::Reads][..], &[Function::Writes], &Function::BASIC, &[Function::Cas]];
        let functions = choices[random.usize(..choices.len())];
        if functions == [Function::Cas] {
            keys_out = Vec::from_iter(0..keys);
        }
        let start_ms = FAULT_MS.start + if random.bool() { 0 } else { random.u64(1_000..6_000) };
        let length_ms = [0, random.u64(100..LIMIT_MS / 2), random.u64(3 * LIMIT_MS..4 * LIMIT_MS)]
            [random.usize(..3)];
        let troubles = [Trouble::Refuses, Trouble::LosesRequest, Trouble::Waits];
        System {
            keys,
            functions: functions.to_vec(),
            keys_out,
            outage_ms: start_ms..start_ms + length_ms,
            in_outage: troubles[random.usize(..3)],
            at_lost_node: troubles[random.usize(..2)],
            latency_ms: [TICK_MS, TICK_MS, 100, 200][random.usize(..4)],
            has_cas_at_one_node: random.u8(..4) == 0,
            is_serial: false,
        }
    }

    fn is_too_long(&self) -> bool {
        self.outage_ms.end - self.outage_ms.start > LIMIT_MS
    }

    fn affects(&self, function: Function) -> bool {
        self.functions.contains(&function) || self.functions.contains(&function.basic())
    }

    /// The end of an operation, and whether it succeeds. `key`: `None` for that of a probe's client.
    fn reply(
        &self,
        function: Function,
        key: Option<usize>,
        node: u16,
        now_ms: u64,
        timeout_ms: u64,
    ) -> (u64, bool) {
        let is_out = self.outage_ms.contains(&now_ms)
            && self.affects(function)
            && key.map_or(self.keys_out.len() == self.keys, |key| self.keys_out.contains(&key));
        let is_probe_of_cas = function == Function::Cas && key.is_none();
        let trouble = if node == 1 && FAULT_MS.contains(&now_ms) {
            self.at_lost_node
        } else if self.has_cas_at_one_node && is_probe_of_cas && node != NODES {
            Trouble::Refuses
        } else if is_out {
            self.in_outage
        } else {
            let latency_ms = if FAULT_MS.contains(&now_ms) { self.latency_ms } else { TICK_MS };
            return (now_ms + latency_ms, true);
        };
        match trouble {
            Trouble::Refuses => (now_ms + TICK_MS, false),
            Trouble::Waits if self.outage_ms.end < now_ms + timeout_ms => {
                (self.outage_ms.end, true)
            }
            Trouble::LosesRequest | Trouble::Waits => (now_ms + timeout_ms, false),
        }
    }
}

impl Load {
    fn draw(random: &mut Rng) -> Load {
        Load {
            rate: [1, 2, 5, 20, 100][random.usize(..5)],
            clients: random.usize(2..=12),
            timeout_ms: [250, 1_000, 2_000][random.usize(..3)],
        }
    }
}

/// Runs a fault, and `expect ... within` for the first function of the outage.
fn simulate(system: &System, load: Load, policy: &Policy, random: &mut Rng) -> Measured {
    let mut service = Service::default();
    service.set_probe_timeout(load.timeout_ms * MS);
    let mut prober = Prober::new(&policy.probed_functions, system.keys, load.timeout_ms * MS);
    let mut lines = Lines::default();
    let mut faults = ActiveFaults::default();
    let mut wanted = None;
    // As in a run, the prober decides only at this time, after the end of a probe, and if the demand changes.
    let mut decision_ns = 0;
    let mut busy_until_ms = 0;
    let new_client =
        |number| Client { node: number as u16 % NODES + 1, pending: None, dependent: None };
    let mut clients = Vec::from_iter((0..load.clients).chain(0..PROBE_CLIENTS).map(new_client));
    // As in a run, the first fault waits until the system has served.
    for function in FUNCTIONS {
        let keys = Vec::from_iter(0..system.keys);
        let attempt = Attempt { function, keys, sender: Sender::Load(0), node: None };
        service.record(0, Event::Invoked(0, attempt));
        service.record(0, Event::Completed(0, None, Evidence::Served));
    }

    for now_ms in (0..END_MS).step_by(TICK_MS as usize) {
        let now_ns = now_ms * MS;
        let mut calls = Vec::new();
        for (number, client) in clients.iter_mut().enumerate() {
            let ended = client.pending.take_if(|(end_ms, ..)| *end_ms <= now_ms);
            let Some((_, is_served, probe)) = ended else { continue };
            let evidence = if is_served { Evidence::Served } else { Evidence::Failed("out") };
            service.record(now_ns, Event::Completed(number as u64, Some(client.node), evidence));
            let is_pinned = number < load.clients && number % 2 == 1;
            if !is_served && !is_pinned {
                client.node = client.node % NODES + 1;
            }
            if let Some(function) = client.dependent.take()
                && is_served
            {
                calls.push((number, function, None, probe));
            } else if number >= load.clients {
                prober.finish(probe, is_served, now_ns);
                decision_ns = now_ns;
            }
        }

        let view =
            View { policy, key_at: &|place| place, leader: None, is_leader_hidden: false, now_ns };
        if now_ms == FAULT_MS.start {
            service.record(now_ns, Event::FaultStarted);
            service.record(now_ns, Event::ClaimChanged(Some(vec![1])));
            faults = ActiveFaults { count: 1, are_claimed: true, changed_ns: now_ns, ..faults };
            let condition = match system.functions[0] {
                Function::Reads => Condition::ReadsWithin { ms: LIMIT_MS },
                _ => Condition::WritesWithin { ms: LIMIT_MS },
            };
            lines.start(2, condition, now_ns..now_ns, &mut service, now_ns);
        } else if now_ms == FAULT_MS.end {
            lines.end_watches(&service, &view);
            service.record(now_ns, Event::FaultHealed);
            service.record(now_ns, Event::ClaimChanged(None));
            faults = ActiveFaults { changed_ns: now_ns, ..ActiveFaults::default() };
        }
        lines.poll(true, &mut service, &view);
        let before = wanted;
        wanted = demand(policy, faults, lines.demand(&service), before, now_ns);
        if wanted != before {
            decision_ns = now_ns;
        }

        let caller = random.usize(..load.clients);
        if random.u64(..1_000 / TICK_MS) < load.rate && clients[caller].pending.is_none() {
            let function =
                if caller % 2 == 1 { Function::Reads } else { FUNCTIONS[random.usize(..3)] };
            calls.push((caller, function, Some(random.usize(..system.keys)), 0));
        }
        let is_free = |number: &usize| {
            clients[*number].pending.is_none() && calls.iter().all(|call| call.0 != *number)
        };
        let free = Vec::from_iter((load.clients..clients.len()).filter(is_free));
        if policy.probes != Probes::None
            && let Some(wanted) = &wanted
            && !free.is_empty()
            && now_ns >= decision_ns
        {
            match prober.next(&service, wanted, &|place| place, now_ns) {
                NextProbe::Send(probe) => {
                    let free = probe.choose_client(free.into_iter()).unwrap();
                    clients[free].dependent =
                        probe.function.is_dependent().then_some(probe.function);
                    calls.push((free, probe.function.basic(), probe.key, prober.latest()));
                }
                NextProbe::WaitUntil(time_ns) => decision_ns = time_ns,
                NextProbe::Done => decision_ns = u64::MAX,
            }
        }
        for (number, function, key, probe) in calls {
            let sender =
                if number < load.clients { Sender::Load(number as u64) } else { Sender::Probe };
            let node = clients[number].node;
            let attempt = Attempt { function, keys: Vec::from_iter(key), sender, node: Some(node) };
            service.record(now_ns, Event::Invoked(number as u64, attempt));
            let (mut end_ms, mut is_served) =
                system.reply(function, key, node, now_ms, load.timeout_ms);
            if system.is_serial && is_served && FAULT_MS.contains(&now_ms) {
                busy_until_ms = busy_until_ms.max(now_ms) + system.latency_ms;
                end_ms = busy_until_ms.min(now_ms + load.timeout_ms);
                is_served = end_ms == busy_until_ms;
            }
            clients[number].pending = Some((end_ms, is_served, probe));
        }
    }

    let record = LoadRecord {
        claimed_outages: claimed_outages(policy, &service, END_MS * MS),
        ..LoadRecord::default()
    };
    let is_too_long = has_too_long_outage(policy, &record);
    Measured {
        outages: service.list(END_MS * MS),
        breaks_rule: is_too_long == Some(true),
        has_doubt: is_too_long.is_none(),
        expectation: lines.results.first().map_or(LineResult::Untested, |result| result.outcome),
        probes: prober.latest(),
    }
}

/// Fails with the first difference between a measurement and the truth.
fn compare(system: &System, load: Load, measured: &Measured) -> Result<(), String> {
    let is_too_long = system.is_too_long();
    if measured.breaks_rule != is_too_long || measured.has_doubt {
        return Err(format!("the rule for progress is broken: {}", measured.breaks_rule));
    }
    let must_fail = is_too_long && system.functions != [Function::Cas];
    if measured.expectation != if must_fail { LineResult::Failed } else { LineResult::Held } {
        return Err(format!("the expectation is {}", measured.expectation));
    }
    if measured.probes > PROBES_PER_SECOND_MAX * (END_MS - FAULT_MS.start) / 1_000 {
        return Err(format!("{} probes", measured.probes));
    }

    // A probe may first have to wait for the lost node, and a key for its turn.
    let resolution_ms =
        1_100 + load.timeout_ms + (system.latency_ms - TICK_MS) * system.keys as u64 / 2;
    let truth_ms = &system.outage_ms;
    let is_near = |time_ns: u64, truth_ms: u64| (time_ns / MS).abs_diff(truth_ms) <= resolution_ms;
    // Until the sweep reaches a key that is served, all keys seem to be out.
    let sweep_ms = resolution_ms + system.keys_out.len() as u64 * load.timeout_ms * 3 / 2;
    let is_true = |outage: &&ListedOutage| {
        let Range { start: start_ns, end: end_ns } = outage.time_ns;
        let has_true_keys = match &outage.keys {
            Some(keys) => keys.iter().all(|key| system.keys_out.contains(key)),
            None => system.keys_out.len() == system.keys || end_ns - start_ns <= sweep_ms * MS,
        };
        system.affects(outage.function)
            && has_true_keys
            && start_ns + resolution_ms * MS >= truth_ms.start * MS
            && end_ns <= (truth_ms.end + resolution_ms) * MS
    };
    let is_whole = |outage: &&ListedOutage| {
        is_near(outage.time_ns.start, truth_ms.start) && is_near(outage.time_ns.end, truth_ms.end)
    };
    for &function in &system.functions {
        let mut whole = measured.outages.iter().filter(is_true).filter(is_whole);
        if is_too_long && !whole.any(|outage| outage.function == function) {
            return Err(format!("the outage of {function} is missing"));
        }
    }
    let is_long =
        |outage: &&ListedOutage| outage.time_ns.end - outage.time_ns.start > resolution_ms * MS;
    match measured.outages.iter().filter(is_long).find(|outage| !is_true(outage)) {
        Some(outage) => Err(format!("{outage:?} is not true")),
        None => Ok(()),
    }
}

/// The seeds of `count` cases. With THOROUGH, there are twenty times as many.
fn seeds(count: usize) -> Vec<u64> {
    let mut random = seeded();
    let factor = if std::env::var_os("THOROUGH").is_some() { 20 } else { 1 };
    Vec::from_iter((0..count * factor).map(|_| random.u64(..)))
}

/// The differences from the truth in the simulations of `systems` systems, each under three loads.
fn differences(systems: usize, probes: Probes) -> Vec<String> {
    let mut policy = super::policy();
    policy.coverage = Coverage::Written { faults: vec![1], conditions: Vec::new() };
    policy.probes = probes;
    policy.proof.has_reserved_clients = probes == Probes::Reserved;

    let mut differences = Vec::new();
    for seed in seeds(systems) {
        let random = &mut Rng::with_seed(seed);
        let system = System::draw(random);
        policy.probed_places = if probes == Probes::None { 0 } else { system.keys };
        for _ in 0..3 {
            let load = Load::draw(random);
            let measured = simulate(&system, load, &policy, random);
            if let Err(why) = compare(&system, load, &measured) {
                let outages = measured.outages;
                differences.push(format!("{seed}: {why}\n  {system:?}\n  {load:?}\n  {outages:?}"));
            }
        }
    }
    differences
}

#[test]
fn measured_outage_is_the_true_one_and_the_verdict_does_not_depend_on_the_load() {
    let differences = differences(60, Probes::Reserved);
    let first = differences[..differences.len().min(8)].join("\n");
    assert!(differences.is_empty(), "{} differences:\n{first}", differences.len());
}

#[test]
fn slow_system_without_an_outage_is_not_accused() {
    let mut policy = super::policy();
    policy.coverage = Coverage::Written { faults: vec![1], conditions: Vec::new() };
    for seed in seeds(60) {
        let random = &mut Rng::with_seed(seed);
        let system = System {
            keys: random.usize(1..=60),
            outage_ms: 0..0,
            latency_ms: random.u64(100..LIMIT_MS / 2),
            ..System::draw(random)
        };
        let load = Load { timeout_ms: 2_000, ..Load::draw(random) };
        policy.probed_places = system.keys;
        let measured = simulate(&system, load, &policy, random);
        let is_accused = measured.breaks_rule || measured.expectation == LineResult::Failed;
        assert!(!is_accused, "{seed}: {system:?}\n{load:?}\n{:?}", measured.outages);
    }
}

#[test]
fn probes_do_not_overload_a_system_that_copes_with_its_load() {
    let mut policy = super::policy();
    policy.coverage = Coverage::Written { faults: vec![1], conditions: Vec::new() };
    let mut accused = Vec::new();
    for seed in seeds(60) {
        let random = &mut Rng::with_seed(seed);
        let timeout_ms = random.u64(1_000..=2_000);
        let system = System {
            outage_ms: 0..0,
            latency_ms: random.u64(20..=timeout_ms / 5),
            has_cas_at_one_node: false,
            is_serial: true,
            ..System::draw(random)
        };
        // The load takes up to half of the capacity.
        let rate = random.u64(0..=500 / system.latency_ms);
        let load = Load { rate, timeout_ms, ..Load::draw(random) };
        policy.probed_places = system.keys;
        let Measured { breaks_rule, has_doubt, expectation, .. } =
            simulate(&system, load, &policy, random);
        if breaks_rule || has_doubt || expectation != LineResult::Held {
            accused.push(format!(
                "{seed}: {system:?} {load:?}: {breaks_rule}, {has_doubt}, {expectation}"
            ));
        }
    }
    assert!(accused.is_empty(), "{} systems:\n{}", accused.len(), accused.join("\n"));
}

#[test]
fn load_alone_misses_outages() {
    let differences = differences(20, Probes::None);
    println!("{} simulations differ", differences.len());
    assert!(differences.iter().any(|why| why.contains("the rule for progress is broken: false")));
}

//! Reads the files of an earlier run to repeat it.
//!
//! `test.json` has the configuration and the planned faults; `history.jsonl` has the start times of
//! the operations. The operations are drawn from the seed again and must match the history: the
//! same keys, kinds and values for each client. Only the expected value of a compare-and-set is
//! new, although the seed again decides whether it is the latest value or the one before. After the
//! first difference in timing, the key would rarely have the recorded value, and then all further
//! compare-and-sets would fail.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_harness::internal::faults::{Clock, FaultRequest, Needs, Step};
use quorate_harness::internal::load::BACKGROUND_PROCESSES;
use quorate_harness::internal::workloads::{Generator, Operation, Origin};
use quorate_systems::described::VALUE_BYTES_MAX;
use quorate_systems::running::Risk;
use quorate_terminal::printable::printable;
use serde::Deserialize;
use serde_json::Value as Json;

use super::{BudgetOption, Derived, Machine, Planned, budgets, machine};
use crate::error::Error;
use crate::plan::{Determinism, Plan};
use crate::storage;
use crate::storage::{Calls, ISSUE, RunDir, passwords};
use crate::terminal::typed;
use crate::verdict::disks::Disks;

/// The fields of an invocation that a replay needs.
#[derive(Deserialize)]
struct Invocation {
    time: u64,
    process: u64,
    f: String,
    value: Json,
}

/// A stored run, with the options that `--replay` allows.
#[derive(Clone, Debug, Default)]
pub struct Replay {
    pub dir: PathBuf,
    pub command: String,
    pub stop_at_first: bool,
    pub node_bin: Option<PathBuf>,
    /// Present to repeat a run from real time in virtual time.
    pub deterministic: Option<Determinism>,
    pub budgets: Vec<BudgetOption>,
    pub accepted_risks: Vec<Risk>,
}

impl Replay {
    pub fn of(dir: &Path) -> Replay {
        Replay { dir: dir.to_path_buf(), ..Replay::default() }
    }

    /// Reads the run, and plans its replay. `probe`: finds out what this machine offers to it.
    pub(crate) fn plan(&self, probe: impl FnOnce(&Plan) -> Machine) -> Result<Planned, Error> {
        let dir = &self.dir;
        let mut plan = Plan::read(dir).map_err(Error::Replay)?.derive(Derived::Replay(self));
        if plan.original.repeats.is_some()
            && let Some(calls) = Calls::read(dir)
        {
            plan.original.variables = Some(calls.environment.into_keys().collect());
            plan.original.programs =
                calls.programs.into_keys().chain(calls.files.into_keys()).collect();
        }

        let mut remarks = Vec::from_iter(find_namesake(&mut plan, dir));
        remarks.extend(find_description(&mut plan, dir)?);
        remarks.extend(restore_passwords(&mut plan, dir)?);
        remarks.extend(take_edits_of_bundle(&mut plan, dir));
        if let Some(system) = plan.system.as_ref().filter(|system| system.was_edited()) {
            remarks.push(format!("{0} has changed, but the replay uses its stored text; to test the new one: checker run {0} --replay {1}", typed(&system.name), typed(&dir.to_string_lossy())));
        }
        let checked = plan.subject().check().and_then(|()| check_stored(&plan));
        checked.map_err(|why| {
            Error::Replay(storage::Error::malformed(&dir.join(storage::TEST), why))
        })?;
        if plan.running.is_some() && (plan.deterministic.is_some() || self.stop_at_first) {
            let why = "it is of a running cluster; leave out --deterministic and --stop-at-first";
            return Err(Error::Replay(storage::Error::malformed(dir, why)));
        }
        if plan.deterministic.is_none() {
            repeat_crash_points(&mut plan, dir);
            plan.original.starts = read_starts(&plan, dir).map_err(Error::Replay)?.into();
        }

        let machine = probe(&plan);
        remarks.extend(machine::fit_replay(&mut plan, &machine));
        if plan.original.repeats.is_some() {
            plan.budgets = Some(budgets::of(&plan, &self.budgets, machine.memory_bytes));
            return Ok(Planned { plan, remarks });
        }
        read_results(&mut plan, &self.dir);
        let selected = super::select_faults(plan, &machine)?;
        remarks.extend(selected.remarks);
        Ok(Planned { plan: super::complete(selected.plan, &self.budgets, &machine), remarks })
    }
}

/// Reads the plan of a run, for [`Derived::Regression`].
pub(crate) fn read_finding(dir: &Path) -> Result<Plan, storage::Error> {
    let mut plan = Plan::read(dir)?;
    if plan.deterministic.is_none() {
        repeat_crash_points(&mut plan, dir);
    }
    read_results(&mut plan, dir);
    Ok(plan)
}

fn read_results(plan: &mut Plan, dir: &Path) {
    if let Ok(results) = storage::Results::read(dir) {
        plan.original.causes = results.causes_of_findings();
        plan.original.hits = Disks::read(dir).hits;
    }
}

fn repeat_crash_points(plan: &mut Plan, dir: &Path) {
    let hits = Disks::read(dir).hits;
    plan.crash_selection.repeated = (!hits.is_empty()).then_some(hits);
}

/// If the user is in another checkout than the run in `dir` was, says that the replay does not test it.
fn find_namesake(plan: &mut Plan, dir: &Path) -> Option<String> {
    let system = plan.system.as_ref()?;
    if plan.running.is_some() || dir.join("..").join(ISSUE).is_file() {
        return None;
    }
    let namesake = system.namesake(dir)?;
    let file = typed(&namesake.to_string_lossy());
    let name = if namesake.extension().is_some_and(|end| end == "toml") {
        file.clone()
    } else {
        typed(&system.name)
    };
    if storage::Results::read(dir).map_or(true, |results| results.exit_code != 0) {
        plan.original.namesake = Some(namesake);
    }
    Some(format!(
        "the replay tests the files of its run, and not {file}; to test that: checker run {name} --replay {}",
        typed(&dir.to_string_lossy())
    ))
}

/// Nodes that the checker starts may also work with a placeholder as their password, as they do in a bundle.
fn restore_passwords(plan: &mut Plan, dir: &Path) -> Result<Option<String>, Error> {
    if dir.join("..").join(ISSUE).is_file() || passwords::restore_plan(plan) {
        return Ok(None);
    }
    if plan.running.is_some() {
        return Err(Error::Replay(storage::Error::malformed(dir, passwords::MISSING)));
    }
    Ok(Some(format!("the replay uses a placeholder: {}", passwords::MISSING)))
}

/// If the directory of the description is gone, takes its files from the run in `dir`, and says so.
fn find_description(plan: &mut Plan, dir: &Path) -> Result<Option<String>, Error> {
    let Some(system) = &plan.system else { return Ok(None) };
    let Some(original) = system.missing_directory() else {
        return Ok(None);
    };
    let stored = RunDir::at(dir).description();
    if !stored.is_dir() {
        let why = format!(
            "the directory of its description, {}, is missing; put the description's files there",
            printable(&original.to_string_lossy())
        );
        return Err(Error::Replay(storage::Error::malformed(dir, why)));
    }
    let remark = printable(&format!(
        "{} is missing, so the replay uses the copies of its files in {}",
        original.display(),
        stored.display()
    ))
    .to_string();
    if plan.deterministic.is_some() {
        // The run then finds them at their old path, so that it can repeat.
        plan.original.description = Some(stored);
    } else {
        plan.system = Some(system.with_files_from(&stored));
    }
    Ok(Some(remark))
}

/// If `dir` is the run of a bundle, uses the scripts that its recipient has edited beside it, and names them.
fn take_edits_of_bundle(plan: &mut Plan, dir: &Path) -> Vec<String> {
    let bundle = dir.join("..");
    if !bundle.join(ISSUE).is_file() {
        return Vec::new();
    }
    let Some(system) = &mut plan.system else { return Vec::new() };
    let remark = |name: &String| {
        format!("{} has changed in the bundle; the replay uses the new text", printable(name))
    };
    system.take_edits_from(&bundle).iter().map(remark).collect()
}

/// Returns the start times of the operations of each client. Ignores an incomplete last line,
/// which a killed run may leave.
fn read_starts(plan: &Plan, dir: &Path) -> Result<Vec<Vec<u64>>, storage::Error> {
    let Plan { seed, concurrency, .. } = *plan;
    let file = dir.join(storage::HISTORY);
    let failed = |error| storage::Error::io(&file, error);
    let invalid = |why: String| storage::Error::malformed(&file, why);
    let mut lines = BufReader::new(File::open(&file).map_err(failed)?);
    let seen_values = plan.seen_values();
    let mut generators: Vec<Generator> =
        (0..concurrency).map(|client| plan.generator(client)).collect();
    let mut starts = vec![Vec::new(); concurrency];
    let mut line = String::new();
    let mut number = 0;
    loop {
        line.clear();
        number += 1;
        let read = lines.read_line(&mut line).map_err(failed)?;
        if read == 0 || !line.ends_with('\n') {
            return Ok(starts);
        }
        if !line.contains(r#""type":"invoke""#) {
            continue;
        }
        let invocation: Invocation = serde_json::from_str(&line)
            .map_err(|error| invalid(format!("line {number} is not an invocation: {error}")))?;
        let origin = plan.workload.function(&invocation.f).map(|function| function.origin);
        if invocation.process >= BACKGROUND_PROCESSES || origin == Some(Origin::FollowUp) {
            continue;
        }
        let client = invocation.process as usize % concurrency;
        // An operation is drawn before it is recorded, and so perhaps in an earlier phase.
        let phases = &plan.phases;
        let mut times = phases.back_from(Duration::from_nanos(invocation.time));
        let Some((time_ns, generator)) = times.find_map(|time| {
            let time_ns = time.as_nanos() as u64;
            let mut generator =
                generators[client].clone().in_phases(phases, Instant::now(), &[time_ns]);
            let due = generator.draw(&seen_values);
            invocation.matches(&due).then_some((time_ns, generator))
        }) else {
            return Err(invalid(format!(
                "line {number} does not match seed {seed}: the history is from another run"
            )));
        };
        generators[client] = generator;
        starts[client].push(time_ns);
    }
}

/// The latest accepted end of a fault. It is later than the end of any load.
const STEP_MS_MAX: u64 = 1_000_000_000;

impl Invocation {
    /// Whether the invocation matches `due`, the operation that was drawn from the seed. Ignores
    /// what does not depend on the seed alone.
    fn matches(&self, due: &Operation) -> bool {
        let mut requested = self.value.clone();
        let mut drawn = due.invoked();
        (due.workload.hooks.erase_unseeded)(&mut requested);
        (due.workload.hooks.erase_unseeded)(&mut drawn);
        self.f == due.function.name && requested == drawn
    }
}

/// Fails with a reason if `test` contains a value that `checker run` would not write.
pub(crate) fn check_stored(test: &Plan) -> Result<(), String> {
    let fields = [
        ("nodes", u64::from(test.nodes), super::faults::roles::NODES_MAX.into()),
        ("time_limit_ms", test.time_limit_ms, 86_400_000),
        ("concurrency", test.concurrency as u64, 32_000),
        ("keys", test.keys as u64, 100_000),
        ("nemesis_interval_ms", test.nemesis_interval_ms, 3_600_000),
        ("partitions", test.partitions.into(), 64),
    ];
    for (field, value, most) in fields {
        if !(1..=most).contains(&value) {
            return Err(format!("{field} is {value}; expected a number from 1 to {most}"));
        }
    }
    if test.ids().len() != usize::from(test.nodes) {
        return Err(format!("nodes is {}; expected the number of the running nodes", test.nodes));
    }
    if test.workload.is_of_maelstrom() != test.maelstrom().is_some()
        || test.as_maelstrom.is_some_and(|options| options.rate < 0.0)
    {
        return Err(format!(
            "the workload {} or its rate does not fit the system",
            test.workload.name
        ));
    }
    if test.search.as_ref().is_some_and(|search| !(1..=STEP_MS_MAX).contains(&search.failover_ms)) {
        return Err(format!("expected a failover_ms from 1 to {STEP_MS_MAX}"));
    }
    let is_too_large = |size: &usize| *size > VALUE_BYTES_MAX as usize;
    let has_wrong_sizes = test
        .value_bytes
        .as_ref()
        .is_some_and(|sizes| sizes.is_empty() || is_too_large(sizes.end()));
    if has_wrong_sizes || test.background_bytes_max.as_ref().is_some_and(is_too_large) {
        return Err(format!("expected sizes of values up to {VALUE_BYTES_MAX}, the smaller first"));
    }
    if test
        .final_crash
        .as_ref()
        .is_some_and(|last| !test.has_disks() || !test.copied_crashes().contains(&last.crash))
    {
        return Err(String::from(
            "final_crash needs simulated disks, and an entry in search.copied_crashes",
        ));
    }
    let mut last_ms = 0;
    for (number, step) in test.schedule.steps.iter().enumerate() {
        check_step(test, step, last_ms)
            .map_err(|why| format!("schedule.steps[{number}]: {why}"))?;
        last_ms = step.at_ms;
    }
    test.phases.check(test.keys)
}

fn check_step(test: &Plan, step: &Step, last_ms: u64) -> Result<(), String> {
    let Step { at_ms, heal_ms, fault, order, trigger, .. } = step;
    let mut nodes = order.clone();
    nodes.sort();
    let ids = test.ids();
    if let Some((NodeId(first), NodeId(last))) =
        ids.first().zip(ids.last()).filter(|_| nodes != ids)
    {
        return Err(format!("order must name each node from {first} to {last} once"));
    }
    if heal_ms <= at_ms || *at_ms < last_ms {
        return Err(String::from("heal_ms must be greater than at_ms, and steps sorted by at_ms"));
    }
    if *heal_ms > STEP_MS_MAX {
        return Err(format!("heal_ms is {heal_ms}; expected a number up to {STEP_MS_MAX}"));
    }
    if trigger.is_some_and(|trigger| trigger.timeout_ms > STEP_MS_MAX) {
        return Err(format!("expected a timeout_ms up to {STEP_MS_MAX}"));
    }
    let kind = fault.kind();
    FaultRequest { kind, aim: fault.aim() }.check_names(&ids)?;
    if test.nodes == 1 && kind.nodes_min > 1 {
        return Err(format!("a {kind} needs at least two nodes"));
    }
    // The list of kinds decides what a run prepares.
    let needs_preparation = matches!(kind.needs, Needs::Disks | Needs::Members)
        || fault.clock() == Some(Clock::Monotonic);
    if needs_preparation && step.has_effect() && !test.nemesis.contains(&kind) {
        return Err(format!("the fault needs \"{kind}\" in the field nemesis"));
    }
    fault.check()
}

//! Reads the files of an earlier run to repeat it.
//!
//! `test.json` has the configuration and the planned faults; `history.jsonl` has the start times of
//! the operations. The operations are drawn from the seed again and must match the history: the
//! same keys, kinds and values for each client. Only the expected value of a compare-and-set is
//! new, although the seed again decides whether it is the latest value or the one before. After the
//! first difference in timing, the key would rarely have the recorded value, and then all further
//! compare-and-sets would fail.
//!
//! A replay uses the `--node-bin` of its run, unless it is given another. If the directory of the
//! description is gone, it uses the run's copies of those files. A run that has tested too little
//! at its time limit was extended with extra faults. A replay in real time, or by another release,
//! does not repeat these; it adds its own if it needs them.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::time::{Duration, Instant};

use quorate_harness::load::BACKGROUND_PROCESSES;
use quorate_harness::workloads::{Generator, Operation, Origin};
use quorate_terminal::printable::printable;
use serde::Deserialize;
use serde_json::Value as Json;

use crate::error::Error;
use crate::plan::{self, Derived, Machine, OriginalRun, Plan, Planned, Replay};
use crate::storage;
use crate::storage::{Calls, ISSUE, RunDir, checkout, passwords, variables};
use crate::verdict::disks::Disks;

/// The fields of an invocation that a replay needs.
#[derive(Deserialize)]
struct Invocation {
    time: u64,
    process: u64,
    f: String,
    value: Json,
}

/// Reads a run, and plans its replay. `probe`: finds out what this machine offers to it.
pub(crate) fn plan_replay(
    replay: &Replay,
    probe: impl FnOnce(&Plan) -> Machine,
) -> Result<Planned, Error> {
    let dir = &replay.dir;
    let replay = &Replay { lacks_aliases: storage::upgrade::lacks_aliases(dir), ..replay.clone() };
    let refused = |path: &Path, why: &str| Error::Replay(storage::Error::malformed(path, why));
    let mut plan = Plan::read(dir).map_err(Error::Replay)?.derive(Derived::Replay(replay));
    let mut original = plan.original.clone();

    let mut remarks = Vec::from_iter(restore_passwords(&mut plan, dir)?);
    if replay.is_of_user {
        checkout::check(&plan, replay).map_err(|why| refused(dir, &why))?;
    }
    remarks.extend(find_description(&mut plan, &mut original, dir)?);
    remarks.extend(take_edits_of_bundle(&mut plan, dir));
    if replay.node_bin.as_deref().is_some_and(|program| plan.target.node_bin() != Some(program)) {
        remarks.push(String::from(
            "--node-bin has no effect: that run has not started nodes of Quorate",
        ));
    }
    let checked = plan.subject().check().and_then(|()| plan::check_bounds(&plan));
    checked.map_err(|why| refused(&dir.join(storage::TEST), &why))?;
    variables::check_replay(&plan).map_err(|why| refused(dir, &why))?;
    if plan.target.is_running() && (replay.deterministic.is_some() || replay.stop_at_first) {
        return Err(refused(
            dir,
            "it is of a running cluster; leave out --deterministic and --stop-at-first",
        ));
    }

    read_results(&mut original, dir);
    if original.repeats.is_some() {
        // An exact replay hits the same calls by itself.
        original.hits.clear();
        if let Some(calls) = Calls::read(dir) {
            original.variables = Some(calls.environment.into_keys().collect());
            original.programs = calls.programs.into_keys().chain(calls.files.into_keys()).collect();
        }
    }
    if !plan.time.is_virtual() {
        plan = with_stored_crash_points(plan, dir);
        original.starts = read_starts(&plan, dir).map_err(Error::Replay)?.into();
    }

    let machine = probe(&plan);
    let fitted = plan::fit_replay(plan.with_original(original), &replay.budgets, &machine)?;
    remarks.extend(fitted.remarks);
    Ok(Planned { plan: fitted.plan, remarks })
}

/// Reads the plan of a run, for [`Derived::Regression`].
pub(crate) fn read_finding(dir: &Path) -> Result<Plan, storage::Error> {
    let mut plan = Plan::read(dir)?;
    if !plan.time.is_virtual() {
        plan = with_stored_crash_points(plan, dir);
    }
    let mut original = OriginalRun::default();
    read_results(&mut original, dir);
    Ok(plan.with_original(original))
}

fn read_results(original: &mut OriginalRun, dir: &Path) {
    if let Ok(results) = storage::Results::read(dir) {
        original.causes =
            Some(results.causes_of_findings().map(|cause| cause.name.clone()).collect());
        original.hits = Disks::read(dir).hits;
    }
}

fn with_stored_crash_points(plan: Plan, dir: &Path) -> Plan {
    let hits = Disks::read(dir).hits;
    plan.with_crash_points((!hits.is_empty()).then_some(hits))
}

/// Nodes that the checker starts may also work with a placeholder as their password, as they do in a bundle.
fn restore_passwords(plan: &mut Plan, dir: &Path) -> Result<Option<String>, Error> {
    if dir.join("..").join(ISSUE).is_file() || passwords::restore_plan(plan) {
        return Ok(None);
    }
    if plan.target.is_running() {
        return Err(Error::Replay(storage::Error::malformed(dir, passwords::MISSING)));
    }
    Ok(Some(format!("the replay uses a placeholder: {}", passwords::MISSING)))
}

/// If the directory of the description is gone, takes its files from the run in `dir`, and says so.
fn find_description(
    plan: &mut Plan,
    original: &mut OriginalRun,
    dir: &Path,
) -> Result<Option<String>, Error> {
    let Some(system) = plan.target.description() else { return Ok(None) };
    let Some(missing) = system.missing_directory() else {
        return Ok(None);
    };
    let stored = RunDir::at(dir).description();
    if !stored.is_dir() {
        let why = format!(
            "the directory of its description, {}, is missing; put the description's files there",
            printable(&missing.to_string_lossy())
        );
        return Err(Error::Replay(storage::Error::malformed(dir, why)));
    }
    let remark = printable(&format!(
        "{} is missing, so the replay uses the copies of its files in {}",
        missing.display(),
        stored.display()
    ))
    .to_string();
    if plan.time.is_virtual() {
        // The run then finds them at their old path, so that it can repeat.
        original.description = Some(stored);
    } else {
        *plan = plan.clone().with_system(Some(system.with_files_from(&stored)));
    }
    Ok(Some(remark))
}

/// If `dir` is the run of a bundle, uses the scripts that its recipient has edited beside it, and names them.
fn take_edits_of_bundle(plan: &mut Plan, dir: &Path) -> Vec<String> {
    let bundle = dir.join("..");
    if !bundle.join(ISSUE).is_file() {
        return Vec::new();
    }
    let Some(mut system) = plan.target.description().cloned() else { return Vec::new() };
    let remark = |name: &String| {
        format!("{} has changed in the bundle; the replay uses the new text", printable(name))
    };
    let remarks = system.take_edits_from(&bundle).iter().map(remark).collect();
    *plan = plan.clone().with_system(Some(system));
    remarks
}

/// Returns the start times of the operations of each client. Ignores an incomplete last line,
/// which a killed run may leave.
fn read_starts(plan: &Plan, dir: &Path) -> Result<Vec<Vec<u64>>, storage::Error> {
    let seed = plan.seed;
    let concurrency = plan.load.concurrency;
    let phases = &plan.load.phases();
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
        let origin = plan.load.workload.function(&invocation.f).map(|function| function.origin);
        if invocation.process >= BACKGROUND_PROCESSES || origin == Some(Origin::FollowUp) {
            continue;
        }
        let client = invocation.process as usize % concurrency;
        // An operation is drawn before it is recorded, and so perhaps in an earlier phase.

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

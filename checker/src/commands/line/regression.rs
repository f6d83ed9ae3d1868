//! `checker run SYSTEM --replay DIR`: the test of today's system with the load and the faults of a finding.

use std::path::Path;

use quorate_harness::faults::FaultRequest;

use super::faults::check_aim;
use super::stop::unusable;
use super::test_options::TestOptions;
use super::typed;
use crate::plan::{self, Mode, Plan, SeedCommand, Test};
use crate::storage;
use crate::storage::passwords::PLACEHOLDER;

/// The options that need a system beside `--replay`, and those that need a replay without one.
pub(super) const ONLY_WITH_SYSTEM: [&str; 7] =
    ["set", "seed", "seeds", "for", "shard", "resume", "jobs"];
pub(super) const ONLY_WITHOUT_SYSTEM: [&str; 3] = ["shrink", "stop-at", "trace-calls"];

/// `options`: those of the command line, which name the system.
pub(super) fn test(
    dir: &Path,
    mut options: TestOptions,
    command: SeedCommand,
) -> Result<Test, clap::Error> {
    let finding =
        storage::read_finding(dir).map_err(|error| unusable(format!("--replay {error}")))?;
    let refuse =
        |why: String| unusable(format!("--replay {}: {why}", typed(&dir.to_string_lossy())));
    if finding.target.is_running() {
        return Err(refuse(String::from("it is of a running cluster; leave the system out")));
    }

    options.set.extend(inherited_settings(&finding, &options.set).map_err(refuse)?);
    options.nodes = Some(finding.target.nodes);
    options.partitions = (finding.target.partitions > 1).then_some(finding.target.partitions);
    options.load.workload = Some(finding.load.workload.name.to_string());
    options.nemesis = vec![String::from("none")];
    if let Some(mode) = finding.time.determinism() {
        options.clean_env = mode.environment.is_some();
        options.deterministic = Some(mode.clone());
    }

    let unfit = |why: &str| {
        refuse(format!(
            "this system cannot run it ({why}); correct the description, or remove the finding"
        ))
    };
    let test = options.test(Mode::Run, command).map_err(|error| {
        unfit(
            error.to_string().trim().trim_start_matches("error: ").trim_start_matches("checker: "),
        )
    })?;
    storage::variables::check_regression(&finding, test.target.description()).map_err(refuse)?;
    let test = Test { finding: Some(Box::new(finding)), ..test };
    check(&test.requested(1)).map_err(|why| unfit(&why))?;
    Ok(test)
}

/// The settings of the finding that the user has not `given`. The bug may need them.
fn inherited_settings(finding: &Plan, given: &[String]) -> Result<Vec<String>, String> {
    let Some(system) = finding.target.description() else { return Ok(Vec::new()) };
    let mut settings = Vec::new();
    for (name, value) in &system.set {
        if given.iter().any(|pair| pair.split('=').next() == Some(name)) {
            continue;
        }
        if value.contains(PLACEHOLDER) || system.is_path_into_other_checkout(value) {
            let name = typed(name);
            return Err(format!(
                "its setting {name} has a password, or a path of another checkout; give --set {name}=VALUE"
            ));
        }
        settings.push(format!("{name}={value}"));
    }
    Ok(settings)
}

fn check(plan: &Plan) -> Result<(), String> {
    plan::check_bounds(plan)?;
    for kind in &plan.faults.kinds {
        if let Some(why) = plan.subject().refusal(*kind, plan.load.workload, plan.target.nodes) {
            return Err(format!("{kind} faults: {why}"));
        }
    }

    let ids = plan.target.ids();
    let finds_leader = plan.target.profile().finds_leader;
    for step in plan.faults.schedule.faults() {
        let request = FaultRequest { kind: step.fault.kind(), aim: step.fault.aim() };
        if request.names_leader() {
            check_aim(request, &ids, finds_leader)?;
        }
    }
    Ok(())
}

//! Finds out what this machine offers to a test: the sandbox, disks, clocks and the scheduler.
//!
//! The result is a [`Machine`], from which `plan` decides what to leave out. Nothing is decided or printed here.

use std::env;
use std::process::Command;
use std::sync::OnceLock;

use quorate_harness::faults::Needs;
use quorate_harness::nodes::clocks::Library;
use quorate_lab::budget::usable_memory_bytes;
use quorate_lab::disk::Disk;
use quorate_lab::sandbox::{self, check_time};
use serde::{Deserialize, Serialize};

use crate::plan::{Deployment, Machine, Plan, Test};
use crate::run::start_host;

/// With this variable, `checker doctor` only prints a [`Probe`] as JSON.
const PROBING: &str = "CHECKER_PROBING";

/// What nodes can have on this machine. An error is the first obstacle, with its remedy.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Probe {
    pub hosts: Result<(), String>,
    pub disks: Result<(), String>,
}

/// Finds out what this machine offers to a test.
pub(crate) fn machine_for_test(test: &Test) -> Machine {
    let requested = test.requested(0);
    if test.is_search()
        && let Err(why) = crate::run::deterministic::probe()
    {
        return Machine { obstacle_to_scheduler: Some(why), ..machine(&requested, true) };
    }
    machine_for(&requested)
}

/// The same for a plan whose faults are not selected yet.
pub(crate) fn machine_for(plan: &Plan) -> Machine {
    machine(plan, plan.depends_on_sandbox())
}

/// `probes_sandbox`: whether the plan could do without it. If not, its run names the obstacle.
pub(crate) fn machine(plan: &Plan, probes_sandbox: bool) -> Machine {
    let mut machine = Machine { memory_bytes: usable_memory_bytes(), ..Machine::default() };
    if probes_sandbox {
        let Probe { hosts, disks } = probe();
        machine.lacks_sandbox = hosts.is_err();
        machine.obstacle_to_disks = disks.err();
    }
    if plan.faults.kinds.iter().any(|kind| kind.needs == Needs::Clocks) {
        machine.lacks_clock_library = Library::find().is_none();
        machine.obstacle_to_time_of_day = check_time().err().map(String::from);
    }
    if let Deployment::Described { source: system, .. } = &plan.target.deployment {
        let obstacles =
            plan.faults.kinds.iter().filter_map(|&kind| Some((kind, system.unmet_needs(kind)?)));
        machine.obstacles_to_faults = obstacles.collect();
    }
    machine
}

/// Runs `checker doctor` in another process, because a process cannot leave a sandbox, not even one that is
/// incomplete.
pub(crate) fn probe() -> Probe {
    // After its first run, this process is in the sandbox, where no other one can be created.
    static PROBED: OnceLock<Probe> = OnceLock::new();
    let failed = |why: String| Probe { hosts: Err(why.clone()), disks: Err(why) };
    PROBED.get_or_init(|| ask_doctor().unwrap_or_else(failed)).clone()
}

/// The probe of this process, if [`probe`] has started it.
pub(crate) fn requested_probe() -> Option<Probe> {
    env::var_os(PROBING)?;
    let hosts = start_host();
    Some(Probe { disks: hosts.clone().and_then(|()| mount_disk()), hosts })
}

fn ask_doctor() -> Result<Probe, String> {
    let no_report = || String::from("this program does not offer the subcommands of the checker");
    // Such a program might start copies of itself without end.
    if env::var_os(PROBING).is_some() {
        return Err(no_report());
    }
    let output = env::current_exe()
        .and_then(|checker| Command::new(checker).arg("doctor").env(PROBING, "1").output());
    let output = output.map_err(|error| format!("cannot run `checker doctor`: {error}"))?;
    let report = String::from_utf8_lossy(&output.stdout);
    // A program that embeds the checker may print lines of its own.
    let result = report.lines().find_map(|line| serde_json::from_str(line).ok());
    result.ok_or_else(no_report)
}

/// Mounts a disk, as a run with power losses does. The sandbox must work.
fn mount_disk() -> Result<(), String> {
    let dir = tempfile::tempdir().map_err(|error| error.to_string())?;
    let mounted = Disk::mount(dir.path()).map(drop);
    mounted.map_err(|error| sandbox::Error::Disk(error).to_string())
}

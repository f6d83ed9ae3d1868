//! `checker doctor`: lists the features that work on this machine.

use std::collections::BTreeSet;
use std::process::Command;
use std::sync::OnceLock;
use std::{env, fs};

use quorate_harness::internal::faults::Needs;
use quorate_harness::internal::nodes::clocks::Library;
use quorate_lab::disk::Disk;
use quorate_lab::internal::budget::usable_memory_bytes;
use quorate_lab::internal::{check_seccomp, check_time, obstacle_to_disks, obstacles_to_hosts};
use quorate_lab::sandbox;
use quorate_lab::sandbox::Host;
use quorate_systems::quorate::program;
use quorate_terminal::stdio;
use serde::{Deserialize, Serialize};

use crate::plan::{Machine, Plan, Test};

/// With this variable, [`doctor`] only prints a [`Probe`] as JSON.
const PROBING: &str = "CHECKER_PROBING";

/// What nodes can have on this machine. An error is the first obstacle, with its remedy.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Probe {
    pub hosts: Result<(), String>,
    pub disks: Result<(), String>,
}

/// Prints a line for each feature, and then each obstacle once, with its remedy. Fails if there is
/// no sandbox.
pub fn doctor() -> Result<(), String> {
    if env::var_os(PROBING).is_some() {
        let hosts = start_host();
        let probe = Probe { disks: hosts.clone().and_then(|()| mount_disk()), hosts };
        return stdio::print(format_args!("{}\n", serde_json::json!(probe)))
            .map_err(|error| error.to_string());
    }

    let probe = probe();
    let mut text = String::new();
    let mut all: Vec<String> = Vec::new();
    for (feature, obstacles) in features(&probe) {
        let mut numbers = BTreeSet::new();
        for obstacle in obstacles {
            let index = all.iter().position(|known| *known == obstacle).unwrap_or(all.len());
            if index == all.len() {
                all.push(obstacle);
            }
            numbers.insert(index + 1);
        }
        if numbers.is_empty() {
            text += &format!("works    {feature}\n");
        } else {
            let numbers = Vec::from_iter(numbers.iter().map(usize::to_string)).join(", ");
            text += &format!("missing  {feature}\n         see obstacle {numbers}\n");
        }
    }
    if !all.is_empty() {
        text += "\nObstacles (docs/start/install.md has all steps for Ubuntu and Docker):\n";
    }
    for (number, obstacle) in (1..).zip(all) {
        text += &format!("{number:>2}. {obstacle}\n");
    }
    stdio::print(text).map_err(|error| error.to_string())?;

    let consequence = "clusters of other systems cannot be started here; Quorate, running clusters, and kills \
         and pauses of a single node need no sandbox";
    probe.hosts.map_err(|_| consequence.to_string())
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
    // A written schedule is refused with the line that needs disks.
    let asks_for_disks = (plan.is_all || plan.has_written_schedule) && plan.has_disks();
    machine(plan, plan.may_run_without_sandbox() || asks_for_disks)
}

/// `probes_sandbox`: whether the plan could do without it. If not, its run names the obstacle.
pub(crate) fn machine(plan: &Plan, probes_sandbox: bool) -> Machine {
    let mut machine = Machine { memory_bytes: usable_memory_bytes(), ..Machine::default() };
    if probes_sandbox {
        let Probe { hosts, disks } = probe();
        machine.lacks_sandbox = hosts.is_err();
        machine.obstacle_to_disks = disks.err();
    }
    if plan.nemesis.iter().any(|kind| kind.needs == Needs::Clocks) {
        machine.lacks_clock_library = Library::find().is_none();
        machine.obstacle_to_time_of_day = check_time().err().map(String::from);
    }
    if let (Some(system), None) = (&plan.system, &plan.running) {
        let obstacles =
            plan.nemesis.iter().filter_map(|&kind| Some((kind, system.unmet_needs(kind)?)));
        machine.obstacles_to_faults = obstacles.collect();
    }
    machine
}

/// Each feature with all its obstacles.
fn features(probe: &Probe) -> [(&'static str, Vec<String>); 9] {
    let mut of_hosts = Vec::from_iter(probe.hosts.clone().err());
    let of_disks;
    let of_scheduler;
    if of_hosts.is_empty() {
        of_disks = probe.disks.clone().err();
        of_scheduler = crate::run::deterministic::probe().err();
    } else {
        of_hosts.extend(obstacles_to_hosts().iter().map(ToString::to_string));
        of_disks = obstacle_to_disks().map(|error| error.to_string());
        of_scheduler = obstacle_to_tracing();
    }

    let with_hosts = |own: Option<String>| of_hosts.iter().cloned().chain(own).collect();
    let of_clocks = Library::find().is_none().then(|| String::from("install the package faketime"));
    [
        (
            "Quorate: checker run",
            Vec::from_iter(program(None).err().map(|error| error.to_string())),
        ),
        ("faults of its clocks: --nemesis clock", Vec::from_iter(of_clocks)),
        ("running clusters: checker run etcd --endpoints HOST:PORT", Vec::new()),
        ("kills and pauses of a single node: checker run sqlite", Vec::new()),
        ("other systems: checker run etcd", with_hosts(None)),
        (
            "their time of day: checker run etcd --nemesis clock",
            with_hosts(check_time().err().map(String::from)),
        ),
        ("power losses: --nemesis power-loss", with_hosts(of_disks)),
        (
            "sync and syncfs before power losses, and timed waits during clock faults",
            with_hosts(check_seccomp().err().map(String::from)),
        ),
        ("runs that repeat exactly: checker run --deterministic", with_hosts(of_scheduler)),
    ]
}

/// What is known to stop the scheduler, which cannot be tried without a sandbox.
fn obstacle_to_tracing() -> Option<String> {
    if !cfg!(target_arch = "x86_64") {
        return Some(String::from("deterministic runs need an x86-64 processor"));
    }
    let scope = fs::read_to_string("/proc/sys/kernel/yama/ptrace_scope").ok()?;
    (scope.trim() == "3").then(|| {
        String::from("ptrace is forbidden; set kernel.yama.ptrace_scope to at most 2, and reboot")
    })
}

/// Runs [`doctor`] in another process, because a process cannot leave a sandbox, not even one that is
/// incomplete.
pub(crate) fn probe() -> Probe {
    // After its first run, this process is in the sandbox, where no other one can be created.
    static PROBED: OnceLock<Probe> = OnceLock::new();
    let failed = |why: String| Probe { hosts: Err(why.clone()), disks: Err(why) };
    PROBED.get_or_init(|| ask_doctor().unwrap_or_else(failed)).clone()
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

/// Starts a process on a host of its own, as a run does.
pub(crate) fn start_host() -> Result<(), String> {
    sandbox::enter().map_err(|error| error.to_string())?;
    let (host, _tun) = Host::create(1).map_err(|error| error.to_string())?;
    host.check_proc().map_err(|error| error.to_string())?;
    host.run("true", std::path::Path::new(".")).map(drop)
}

/// Mounts a disk, as a run with power losses does. The sandbox must work.
fn mount_disk() -> Result<(), String> {
    let dir = tempfile::tempdir().map_err(|error| error.to_string())?;
    let mounted = Disk::mount(dir.path()).map(drop);
    mounted.map_err(|error| sandbox::Error::Disk(error).to_string())
}

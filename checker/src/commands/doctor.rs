//! `checker doctor`: lists the features that work on this machine.

use std::collections::BTreeSet;
use std::fs;

use quorate_harness::nodes::clocks::Library;
use quorate_lab::sandbox::{check_seccomp, check_time, obstacle_to_disks, obstacles_to_hosts};
use quorate_systems::quorate::program;
use quorate_terminal::stdio;

use crate::error::Error;
use crate::exit_code::BAD_ARGUMENTS;
use crate::machine::{self, Probe};

/// Prints a line for each feature, and then each obstacle once, with its remedy. Fails if there is
/// no sandbox.
pub(crate) fn doctor() -> Result<(), Error> {
    if let Some(probe) = machine::requested_probe() {
        return stdio::print(format_args!("{}\n", serde_json::json!(probe)))
            .map_err(Error::io("standard output"));
    }

    let probe = machine::probe();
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
    stdio::print(text).map_err(Error::io("standard output"))?;

    let consequence = "clusters of other systems cannot be started here; Quorate, running clusters, and kills \
         and pauses of a single node need no sandbox";
    probe.hosts.map_err(|_| Error::WithCode(BAD_ARGUMENTS, consequence.to_string()))
}

/// Each feature with all its obstacles.
fn features(probe: &Probe) -> [(&'static str, Vec<String>); 9] {
    let mut of_hosts = Vec::from_iter(probe.hosts.clone().err());
    let (of_disks, of_scheduler) = if of_hosts.is_empty() {
        (probe.disks.clone().err(), crate::run::deterministic::probe().err())
    } else {
        of_hosts.extend(obstacles_to_hosts().iter().map(ToString::to_string));
        (obstacle_to_disks().map(|error| error.to_string()), obstacle_to_tracing())
    };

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

//! `checker doctor`: lists the features that work on this machine.

use std::env;
use std::process::Command;
use std::sync::OnceLock;

use quorate_systems::quorate::program;

use crate::disk::Disk;
use crate::nodes::clocks::Library;
use crate::sandbox::{self, Host};
use crate::stdio;

/// With this variable, [`doctor`] only tries a disk, and prints the result as JSON for [`probe_disks`].
const PROBING: &str = "CHECKER_PROBING";

/// Prints a line for each feature, with the remedy if it does not work. Fails if no system can be
/// tested except Quorate.
pub fn doctor() -> Result<(), String> {
    if env::var_os(PROBING).is_some() {
        let result = serde_json::json!(start_host().and_then(|()| mount_disk()));
        return stdio::print(format_args!("{result}\n")).map_err(|error| error.to_string());
    }

    let clocks = Library::find().map(drop).ok_or("install the package faketime".to_string());
    let node = program(None).map(drop).map_err(|error| error.to_string());
    // First, because this process cannot leave its sandbox.
    let scheduler = crate::run::deterministic::probe();
    let others = start_host();
    let disks = others.clone().and_then(|()| mount_disk());
    let time = others.clone().and_then(|()| Ok(quorate_lab::internal::check_time()?));
    let calls = others.clone().and_then(|()| Ok(quorate_lab::internal::check_seccomp()?));
    let features = [
        ("Quorate: checker run", node),
        ("faults of its clocks: --nemesis clock", clocks),
        ("other systems: checker run etcd", others.clone()),
        ("their time of day: checker run etcd --nemesis clock", time),
        ("power losses: --nemesis power-loss", disks),
        ("sync and syncfs before power losses, and timed waits during clock faults", calls),
        ("runs that repeat exactly: checker run --deterministic", scheduler),
    ];
    for (feature, works) in features {
        let line = match works {
            Ok(()) => format!("works    {feature}\n"),
            Err(why) => format!("missing  {feature}\n         {why}\n"),
        };
        stdio::print(format_args!("{line}")).map_err(|error| error.to_string())?;
    }
    others.map_err(|_| "systems other than Quorate cannot be tested here".to_string())
}

/// Fails with the reason and the remedy if nodes cannot have simulated disks. Runs [`doctor`] in another
/// process, because a process cannot leave a sandbox, not even one that is incomplete.
pub(crate) fn probe_disks() -> Result<(), String> {
    // After its first run, this process is in the sandbox, where no other one can be created.
    static PROBED: OnceLock<Result<(), String>> = OnceLock::new();
    PROBED.get_or_init(ask_doctor).clone()
}

fn ask_doctor() -> Result<(), String> {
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
    result.unwrap_or_else(|| Err(no_report()))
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

//! The nodes of a deterministic run that are stopped for a debugger.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write};
use std::time::Duration;

use quorate_terminal::printable::printable;

use super::Scheduler;
use crate::interrupts::Interrupts;
use crate::run::local::hold;
use crate::storage::RunDir;

/// The nodes end on drop.
pub(crate) struct Frozen {
    _scheduler: Scheduler,
    text: String,
    is_asked: bool,
}

impl Frozen {
    /// `at`: the time at which the user asked to stop; `None` after a violation.
    pub(super) fn new(
        scheduler: Scheduler,
        processes: &[quorate_scheduler::Frozen],
        dir: &RunDir,
        at: Option<Duration>,
    ) -> Frozen {
        let when = at.map_or("since the violation was found".into(), |at| {
            format!("at {:.6} s", at.as_secs_f64())
        });
        let (mut text, ours) =
            (format!("the nodes are stopped {when}:\n"), pids_below(scheduler.0.id()));
        for process in processes {
            let Some(pid) = ours.get(&process.pid) else { continue };
            text += &format!("  n{}: pid {pid}, {}\n", process.group, printable(&process.name));
        }
        text += if processes.is_empty() {
            "  no node runs at this time; take one before a kill, or after it is healed\n"
        } else {
            "  inspect one: gdb -p PID\n"
        };
        text += &format!("  history and logs so far: {}\n", dir.path().display());
        Frozen { _scheduler: scheduler, text, is_asked: at.is_some() && !processes.is_empty() }
    }

    /// Prints how to inspect the nodes, and waits for the user.
    pub(crate) fn hold(self, interrupts: &Interrupts) -> io::Result<()> {
        io::stderr().write_all(self.text.as_bytes())?;
        hold::wait_for_user(interrupts, self.is_asked)
    }
}

/// For each descendant of `root`: its id in the next namespace, and its id here.
fn pids_below(root: u32) -> BTreeMap<i32, u32> {
    let numbers = |status: &str, name: &str| -> Vec<u32> {
        let line = status.lines().find_map(|line| line.strip_prefix(name)).unwrap_or_default();
        line.split_whitespace().filter_map(|number| number.parse().ok()).collect()
    };
    let statuses = fs::read_dir("/proc").into_iter().flatten().flatten();
    let statuses = statuses.filter_map(|entry| fs::read(entry.path().join("status")).ok());
    let all: BTreeMap<u32, (u32, Vec<u32>)> = statuses
        .filter_map(|status| {
            let status = String::from_utf8_lossy(&status);
            let ids = numbers(&status, "NSpid:");
            Some((*ids.first()?, (*numbers(&status, "PPid:").first()?, ids)))
        })
        .collect();
    let is_below = |pid: u32| {
        std::iter::successors(Some(pid), |pid| Some(all.get(pid)?.0)).any(|it| it == root)
    };
    let below = all.iter().filter(|(pid, _)| is_below(**pid));
    below.filter_map(|(pid, (_, ids))| Some((*ids.get(1)? as i32, *pid))).collect()
}

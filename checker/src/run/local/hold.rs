//! Nodes that are stopped after a violation, for a debugger.

use std::io::{self, IsTerminal, Write};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;
use std::{process, thread};

use quorate_harness::nodes::Nodes;
use quorate_terminal::quoted;

use super::Cluster;
use crate::interrupts::Interrupts;
use crate::run::deterministic;

/// Stopped nodes. They end on drop.
pub(crate) enum Frozen {
    Local(Box<Cluster>),
    Scheduled(deterministic::Frozen),
}

impl Frozen {
    /// Prints how to inspect the nodes. On a terminal, waits until the user presses Enter.
    pub(crate) fn hold(self, interrupts: &Interrupts) -> io::Result<()> {
        match self {
            Frozen::Local(cluster) => hold(&cluster.nodes, interrupts),
            Frozen::Scheduled(frozen) => frozen.hold(interrupts),
        }
    }
}

fn hold(nodes: &Nodes, interrupts: &Interrupts) -> io::Result<()> {
    let mut out = io::stderr().lock();
    writeln!(out, "the nodes are stopped since the violation was found:")?;
    for process in nodes.processes() {
        let (id, data, log) = (process.id.0, process.data.display(), process.log.display());
        match process.pid {
            Some(pid) => writeln!(out, "  n{id}: pid {pid}, data {data}, log {log}")?,
            None => writeln!(out, "  n{id}: not running, data {data}, log {log}")?,
        }
    }
    writeln!(out, "  inspect one: gdb -p PID")?;
    // The nodes of a sandbox are reachable only from the network of the checker.
    let is_sandboxed = nodes.ids().into_iter().any(|id| nodes.system().host(id).is_some());
    let enter = format!("nsenter --target {} --user --net --preserve-credentials ", process::id());
    let enter = if is_sandboxed { enter.as_str() } else { "" };
    if let Some(file) = nodes.cluster_file() {
        let status = format!("{enter}kv --cluster {} status", quoted(&file.to_string_lossy()));
        writeln!(out, "  continue one: kill -CONT PID; its state: {status}")?;
    } else if is_sandboxed {
        writeln!(out, "  continue one: kill -CONT PID; reach node N at 10.77.0.N: {enter}COMMAND")?;
    }
    drop(out);
    wait_for_user(interrupts, false)
}

/// Waits until the user presses Enter or Ctrl-C. Without a terminal, waits only if `is_asked`.
pub(crate) fn wait_for_user(interrupts: &Interrupts, is_asked: bool) -> io::Result<()> {
    let mut out = io::stderr().lock();
    if !is_asked && (!io::stdin().is_terminal() || !io::stderr().is_terminal()) {
        return writeln!(out, "not a terminal: stopping the nodes without waiting");
    }
    if interrupts.received() {
        return writeln!(out, "interrupted: stopping the nodes without waiting");
    }
    if io::stdin().is_terminal() {
        writeln!(out, "press Enter or Ctrl-C to kill the nodes")?;
    } else {
        writeln!(out, "to kill the nodes, send a line, or run: kill -INT {}", std::process::id())?;
    }
    drop(out);
    let (enter, entered) = mpsc::channel();
    // Never joined: it ends with the program if the user does not press Enter.
    thread::spawn(move || {
        if io::stdin().read_line(&mut String::new()).is_ok_and(|size| size == 0) && is_asked {
            // A script ends the wait with a signal.
            return std::mem::forget(enter);
        }
        let _ = enter.send(());
    });
    let interval = Duration::from_millis(50);
    while !interrupts.received() && entered.recv_timeout(interval) == Err(RecvTimeoutError::Timeout)
    {
    }
    Ok(())
}

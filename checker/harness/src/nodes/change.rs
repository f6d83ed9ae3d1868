//! A change of members. A thread runs the commands of an operator, while other faults continue.
//!
//! ```text
//!   remove the node (optional) ──► it starts with an empty disk ──► admit it ──► let it lead
//! ```

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use quorate_client::wire::NodeId;

use super::POLL_INTERVAL;
use crate::lock::lock;

/// The pause before refused commands are repeated.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// The commands that change the membership of one node. Other faults may make each of them fail.
pub struct MemberCommands {
    /// Removes the node from the members.
    pub remove: Command,
    /// Make the new disk a voter, whether or not the node was removed. All are repeated until the
    /// last one succeeds.
    pub admit: Vec<Command>,
    /// Makes the node the leader, so that clients depend on the data that it has copied.
    pub lead: Command,
}

/// The calls that change the membership of one node, in place of [`MemberCommands`]. Each makes one attempt, and
/// returns a line for the log; as an error, unless its step is done.
pub trait MemberCalls: Send {
    /// Removes the node from the members.
    fn remove(&mut self) -> Result<String, String>;
    /// Is repeated until the new disk votes.
    fn admit(&mut self) -> Result<String, String>;
    /// Makes the node the leader.
    fn lead(&mut self) -> Result<String, String>;
}

/// How a change is made.
pub(super) enum Means {
    Commands(Box<MemberCommands>),
    Calls(Box<dyn MemberCalls>),
}

/// A change of members that has started. It is cancelled on drop.
pub(super) struct Change {
    pub node: NodeId,
    pub phase: Arc<Mutex<Phase>>,
    thread: Option<JoinHandle<()>>,
}

/// The progress of a change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Phase {
    /// The node keeps its disk.
    OldDisk,
    /// The node gets an empty disk at its next start.
    Discarded,
    /// The node does not vote with its new disk yet.
    NewDisk,
    /// The node votes again, or the change was cancelled.
    Over,
}

impl Change {
    /// Starts a change. `removes`: whether the node is removed first. `log` receives the output of
    /// the commands.
    pub(super) fn start(
        node: NodeId,
        means: Means,
        removes: bool,
        log: File,
    ) -> io::Result<Change> {
        let phase = Arc::new(Mutex::new(Phase::OldDisk));
        let operator = Operator { phase: phase.clone(), log };
        let thread = thread::Builder::new().spawn(move || {
            if let Err(error) = operator.change(means, removes) {
                // The final checks report that the change is not over.
                let _ = writeln!(&operator.log, "checker: {error}");
            }
        })?;
        Ok(Change { node, phase, thread: Some(thread) })
    }
}

impl Drop for Change {
    fn drop(&mut self) {
        *lock(&self.phase) = Phase::Over;
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

/// Runs the commands of a change.
struct Operator {
    phase: Arc<Mutex<Phase>>,
    log: File,
}

impl Operator {
    fn change(&self, mut means: Means, removes: bool) -> io::Result<()> {
        match &mut means {
            Means::Commands(commands) if removes => self.run(&mut commands.remove)?,
            Means::Calls(calls) if removes => self.note(calls.remove())?,
            _ => false,
        };
        while self.pause(POLL_INTERVAL)? != Phase::NewDisk {}
        while !match &mut means {
            Means::Commands(it) => {
                it.admit.iter_mut().try_fold(false, |_, command| self.run(command))?
            }
            Means::Calls(calls) => self.note(calls.admit())?,
        } {
            self.pause(RETRY_PAUSE)?;
        }
        match &mut means {
            Means::Commands(commands) => self.run(&mut commands.lead)?,
            Means::Calls(calls) => self.note(calls.lead())?,
        };
        *lock(&self.phase) = Phase::Over;
        Ok(())
    }

    /// Logs the result of a call. Returns whether its step is done.
    fn note(&self, result: Result<String, String>) -> io::Result<bool> {
        let (Ok(line) | Err(line)) = &result;
        writeln!(&self.log, "{}", line.replace(char::is_control, " ")).map(|()| result.is_ok())
    }

    /// Logs the last three words of a command, and runs it. Returns whether it succeeded. Fails if it
    /// crashes.
    fn run(&self, command: &mut Command) -> io::Result<bool> {
        let words: Vec<_> = command.get_args().map(OsStr::to_string_lossy).collect();
        writeln!(&self.log, "$ kv {}", words[words.len().saturating_sub(3)..].join(" "))?;
        command.stdin(Stdio::null()).stdout(self.log.try_clone()?).stderr(self.log.try_clone()?);
        // Ctrl-C must reach only the checker.
        let mut process = command.process_group(0).spawn()?;
        loop {
            if let Some(status) = process.try_wait()? {
                return match status.code() {
                    Some(0) => Ok(true),
                    // It was refused, or its outcome is unknown.
                    Some(1 | 2) => Ok(false),
                    _ => Err(io::Error::other(format!("{command:?}: {status}"))),
                };
            }
            if let Err(cancelled) = self.pause(POLL_INTERVAL) {
                process.kill()?;
                return process.wait().and(Err(cancelled));
            }
        }
    }

    /// Returns the phase after a pause. Fails if the change was cancelled.
    fn pause(&self, time: Duration) -> io::Result<Phase> {
        thread::sleep(time);
        match *lock(&self.phase) {
            Phase::Over => Err(io::Error::other("the run ended before this change")),
            phase => Ok(phase),
        }
    }
}

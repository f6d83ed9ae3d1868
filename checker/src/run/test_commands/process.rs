//! One run of a command: its start, its output, and the record of its end.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Write};
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::process::{ChildStderr, ExitStatus};
use std::sync::Arc;

use quorate_harness::assertions::AssertionFiles;
use quorate_harness::load::COMMAND_PROCESSES;
use quorate_harness::workloads::{Completion, commands};
use quorate_lab::sandbox::Job;
use quorate_scheduler::guest;
use quorate_terminal::shortened;

use super::{CommandRunner, State};
use crate::storage::passwords;
use crate::verdict::record::Fact;

/// The end of the output that a finding shows.
const TAIL_LINES: usize = 5;
const TAIL_LINE_CHARS_MAX: usize = 300;

/// The exit codes of a shell that cannot start a program.
const NOT_STARTED: [i32; 2] = [126, 127];

pub(super) struct Started {
    index: usize,
    process: u64,
    job: Arc<Job>,
    output: ChildStderr,
    _assertion_files: AssertionFiles,
}

impl CommandRunner<'_> {
    /// Starts the command at `index`. `None` if its node is down, or after an error, which is recorded.
    pub(super) fn start(&self, index: usize, lane: usize, state: &mut State) -> Option<Started> {
        let name = &self.command(index).name;
        let started = self.spawn(index, lane).unwrap_or_else(|error| {
            self.record_error(name, &error);
            None
        });
        let Some(started) = started else {
            // It may have held back other commands.
            self.changed.notify_all();
            return None;
        };
        self.recorder.invoke(started.process, &commands::run(name));
        state.running.push((index, started.job.clone()));
        Some(started)
    }

    /// Waits for the end of a command, and records it.
    pub(super) fn finish(&self, started: Started) {
        let Started { index, process, job, output, .. } = started;
        let name = &self.command(index).name;
        let tail = self.copy_output(name, output);
        let completion = match job.wait() {
            Ok(Some(status)) if status.success() => Completion::DONE,
            // A command cannot reach frozen nodes.
            Ok(Some(status)) if !self.nodes.is_frozen() => self.record_failure(index, status, tail),
            Ok(_) => Completion::Indeterminate(String::from("killed")),
            Err(error) => {
                self.record_error(name, &error);
                Completion::Indeterminate(error.to_string())
            }
        };
        self.recorder.complete(process, &commands::run(name), &completion);

        if !matches!(completion, Completion::Indeterminate(_)) {
            self.assertions.note_exit(name);
        }
        let mut state = self.state();
        let record = &mut state.records[index];
        match completion {
            Completion::Ok(_) => {
                record.succeeded += 1;
                record.latest_success_ns = Some(self.recorder.now_ns());
            }
            Completion::Indeterminate(_) => record.killed += 1,
            _ => record.failed += 1,
        }
        state.running.retain(|(_, other)| !Arc::ptr_eq(other, &job));
        self.changed.notify_all();
    }

    fn spawn(&self, index: usize, lane: usize) -> io::Result<Option<Started>> {
        let of_node = || self.nodes.system().host(self.nodes.ids()[0]);
        let host = self.commands.host.as_ref().or_else(of_node).expect("commands have a sandbox");
        let test_command = self.command(index);
        let assertion_files = self.assertions.create_files(&test_command.name)?;

        let mut command = host.command([("", test_command.shell.as_str())].into_iter())?;
        command.envs(self.commands.variables.iter().chain(&assertion_files.variables).cloned());
        // Ctrl-C must reach only the checker.
        command.current_dir(&self.commands.dir).process_group(0);
        let Some((job, output)) = host.start_job(&mut command)? else { return Ok(None) };
        let process = COMMAND_PROCESSES + lane as u64;
        Ok(Some(Started { index, process, job, output, _assertion_files: assertion_files }))
    }

    /// Appends each line to the log, with the name of the command after its time. Returns the last lines.
    fn copy_output(&self, name: &str, output: ChildStderr) -> String {
        guest::mark_log(output.as_fd());
        let mut log = File::options().create(true).append(true).open(&self.log).ok();
        if let Some(log) = &log {
            guest::mark_log(log.as_fd());
        }

        let mut tail = VecDeque::new();
        for line in BufReader::new(output).split(b'\n').map_while(Result::ok) {
            let line = passwords::mask(&String::from_utf8_lossy(&line));
            let (time, text) = line.split_once(' ').unwrap_or((&line, ""));
            if let Some(log) = &mut log {
                // A full disk ends the run through its history.
                let _ = log.write_all(format!("{time} {name}: {text}\n").as_bytes());
            }
            tail.push_back(shortened(text, TAIL_LINE_CHARS_MAX).into_owned());
            if tail.len() > TAIL_LINES {
                tail.pop_front();
            }
        }
        Vec::from(tail).join("\n")
    }

    fn record_error(&self, name: &str, error: &io::Error) {
        self.facts.add_once(Fact::TestCommandNotStarted {
            name: name.to_string(),
            error: error.to_string(),
        });
    }

    /// Only the first failure of each command becomes a fact.
    fn record_failure(&self, index: usize, status: ExitStatus, output_tail: String) -> Completion {
        let name = self.command(index).name.clone();
        let is_known = |fact: &Fact| match fact {
            Fact::TestCommandFailed { name: other, .. }
            | Fact::TestCommandNotStarted { name: other, .. } => *other == name,
            _ => false,
        };
        if !self.facts.any(is_known) {
            self.facts.add(if status.code().is_some_and(|code| NOT_STARTED.contains(&code)) {
                let last_line = output_tail.lines().next_back().unwrap_or_default();
                Fact::TestCommandNotStarted { name, error: format!("{status}: {last_line}") }
            } else {
                Fact::TestCommandFailed { name, status: status.to_string(), output_tail }
            });
        }
        Completion::NotExecuted(status.to_string())
    }
}

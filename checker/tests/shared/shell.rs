//! Runs the steps of a page, or of a case, in one bash, and compares their outputs.

use std::fs::{self, File};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use std::{io, thread};

use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process_group, waitid};

use super::matching;
use super::page::{Action, Step};

/// The result of a step.
pub(crate) struct Output {
    /// Standard output and error, without blanks at the ends of lines or blank lines at the end.
    pub lines: Vec<String>,
    /// The exit code; `None` if the step did not end.
    pub code: Option<u8>,
}

/// Runs the steps of the file `name`. Fails with the place and the difference of each command that
/// differs.
pub(crate) fn check(
    name: &str,
    steps: &[Step],
    bash: Command,
    deadline: Duration,
) -> Result<(), String> {
    let started = Instant::now();
    let outputs = run(steps, bash, deadline).map_err(|error| format!("{name}: {error}\n"))?;
    let mut failures = String::new();
    for (Step { line, action }, output) in steps.iter().zip(outputs) {
        let Action::Run { command, expected } = action else { continue };
        let mut printed = output.lines;
        match output.code {
            Some(0) => {}
            Some(code) => printed.push(format!("[exit {code}]")),
            None => {
                let why = if started.elapsed() >= deadline {
                    format!("reached the page's time limit of {} s", deadline.as_secs())
                } else {
                    "ended the shell".to_string()
                };
                let printed = printed.join("\n");
                return Err(format!("{failures}{name}:{line}: `{command}` {why}\n{printed}\n"));
            }
        }
        if let Some(difference) = matching::difference(expected, &printed) {
            failures += &format!("{name}:{line}: $ {command}\n{difference}");
        }
    }
    if failures.is_empty() { Ok(()) } else { Err(failures) }
}

/// Runs `steps` in `bash`, and returns an output for each. Then kills all processes that the steps
/// have started.
pub(crate) fn run(
    steps: &[Step],
    mut bash: Command,
    deadline: Duration,
) -> io::Result<Vec<Output>> {
    let records = tempfile::tempdir()?;
    let records = records.path();
    let script = records.join("page.sh");
    fs::write(&script, script_of(steps, records)?)?;
    bash.arg(&script).env("LC_ALL", "C.UTF-8").process_group(0);
    let log = File::create(records.join("bash.log"))?;
    bash.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
    let mut bash = bash.spawn()?;
    let (pid, started) = (Pid::from_child(&bash), Instant::now());
    // Bash stays a zombie meanwhile, so that no other process can get the number of its group.
    let has_exited = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
    while waitid(WaitId::Pid(pid), has_exited)?.is_none() && started.elapsed() < deadline {
        thread::sleep(Duration::from_millis(20));
    }
    kill_process_group(pid, Signal::KILL)?;
    bash.wait()?;
    Ok((0..steps.len()).map(|at| output(&records.join(at.to_string()), &script)).collect())
}

/// Returns a script that writes the output and the exit code of step N to N.out and N.code in
/// `records`.
fn script_of(steps: &[Step], records: &Path) -> io::Result<String> {
    let mut script = String::new();
    for (at, step) in steps.iter().enumerate() {
        let record = records.join(at.to_string());
        let quoted = format!("'{}'", record.display().to_string().replace('\'', r"'\''"));
        let command = match &step.action {
            Action::Run { command, .. } => command.clone(),
            Action::Write { name, text } => {
                fs::write(record.with_extension("file"), text)?;
                format!("install -D -m 644 {quoted}.file {name}")
            }
        };
        // The last line restores `$?` for the next command.
        script += &format!(
            "{{ {command}\n}} >{quoted}.out 2>&1\n\
             step_code=$?; echo $step_code >{quoted}.code\n\
             (exit $step_code)\n"
        );
    }
    Ok(script)
}

fn output(record: &Path, script: &Path) -> Output {
    let read = |extension| {
        let bytes = fs::read(record.with_extension(extension)).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    };
    // Bash reports a killed job during whichever command is running then.
    let script = script.display().to_string();
    let is_notice = |line: &&str| line.starts_with(&script) && line.contains(" Killed ");
    let text = read("out");
    let lines = text.trim_end().lines().filter(|line| !is_notice(line));
    let lines = lines.map(|line| line.trim_end().to_string()).collect();
    Output { lines, code: read("code").trim().parse().ok() }
}

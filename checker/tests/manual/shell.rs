//! Runs the steps of a page in one bash.

use std::fs::{self, File};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, io, thread};

use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process_group, waitid};

use crate::page::{Action, Step};
use crate::{network, programs, shared};

/// The result of a step.
pub struct Output {
    /// Standard output and error, without blanks at the ends of lines or blank lines at the end.
    pub lines: Vec<String>,
    /// The exit code; `None` if the step did not end.
    pub code: Option<u8>,
}

/// Runs `steps` in an empty directory, and returns an output for each. Then kills all processes
/// that they started.
pub fn run(steps: &[Step], deadline: Duration) -> io::Result<Vec<Output>> {
    let (home, records) = (tempfile::tempdir()?, tempfile::tempdir()?);
    let records = records.path();
    let script = records.join("page.sh");
    fs::write(&script, script_of(steps, records)?)?;
    let path = env::var_os("PATH").unwrap_or_default();
    let path = [programs().to_path_buf()].into_iter().chain(env::split_paths(&path));
    let mut bash = Command::new("bash");
    bash.arg(&script).current_dir(home.path()).process_group(0);
    bash.env("PATH", env::join_paths(path).map_err(io::Error::other)?).env("LC_ALL", "C.UTF-8");
    bash.env("CHECKER_SEED", shared::seed());
    let log = File::create(records.join("bash.log"))?;
    bash.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
    if network::is_available() {
        network::isolate(&mut bash);
    }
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

mod tests {
    use super::*;
    use crate::DEADLINE;

    fn printed(command: &str) -> Vec<String> {
        let action = Action::Run { command: command.to_string(), expected: Vec::new() };
        run(&[Step { line: 1, action }], DEADLINE).expect("bash runs").remove(0).lines
    }

    #[test]
    fn background_process_ends_with_its_page() {
        let status = format!("/proc/{}/status", printed("sleep 1000 & echo $!")[0]);
        let started = Instant::now();
        while fs::read_to_string(&status).is_ok_and(|status| !status.contains("zombie")) {
            assert!(started.elapsed() < DEADLINE, "the process still runs");
            thread::sleep(Duration::from_millis(10));
        }
    }

    #[test]
    fn page_has_its_own_network_where_that_is_permitted() {
        let ours = fs::read_link("/proc/self/ns/net").expect("Linux").display().to_string();
        assert_eq!(printed("readlink /proc/self/ns/net") != [ours], network::is_available());
    }
}

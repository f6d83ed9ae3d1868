//! Runs the user's commands for a running cluster.
//!
//! A fault must not outlive its run. So one shell runs both its commands, and starts the second one
//! when its input ends: because the fault is over, or because the checker has ended, even by SIGKILL.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::Mutex;
use std::time::SystemTime;

use quorate_client::wire::NodeId;
use quorate_lab::masking;

use super::RunningCluster;
use crate::faults::Kind;
use crate::lock::lock;
use crate::stdio;
use crate::text::printable;

/// Takes a timeout, and prints the exit code of each command. The commands inherit neither
/// pipe, so they may leave a daemon behind.
const SCRIPT: &str = r#"
trap : HUP INT PIPE TERM
timeout -k 2 "$1" sh -c 'eval "$FAULT_RUN"' </dev/null >&2
echo $?
read -r _
timeout -k 2 "$1" sh -c 'eval "$FAULT_HEAL"' </dev/null >&2
echo $?
"#;

/// The exit code of `timeout` if it has ended its command.
const TIMED_OUT: i32 = 124;

/// The exit code after SIGKILL, which a command gets if it ignores the signal of its timeout.
const KILLED: i32 = 137;

/// The timeout of the command that finds the leader, in seconds.
const LEADER_TIMEOUT_S: &str = "3";

/// The commands whose output the user has seen once.
static SHOWN: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// A fault of one node. It is healed on drop.
pub(super) struct ActiveFault {
    kind: Kind,
    node: NodeId,
    timeout_s: f64,
    shell: Child,
    exit_codes: BufReader<ChildStdout>,
    output: Output,
}

/// The output of commands, on its way to a log. It waits in a file without a name, because it may have
/// passwords, and a pipe would fail the command that heals after the checker has ended.
struct Output {
    /// At the position up to which it is in `log`.
    unmasked: File,
    log: File,
}

impl Output {
    /// Also returns the file to which the commands write.
    fn create(log: &Path) -> io::Result<(Output, File)> {
        let own = log.with_extension(format!("{:x}.log", fastrand::u64(..)));
        let of_commands = File::options().create_new(true).append(true).open(&own)?;
        let unmasked = File::open(&own)?;
        fs::remove_file(&own)?;
        let log = File::options().create(true).append(true).open(log)?;
        Ok((Output { unmasked, log }, of_commands))
    }

    /// Copies the new output to the log, and returns its last line.
    fn copy_to_log(&mut self) -> Option<String> {
        let mut bytes = Vec::new();
        // The log is only for people, so the run continues without it.
        let _ = self.unmasked.read_to_end(&mut bytes);
        let bytes = masking::bytes(&bytes);
        let _ = self.log.write_all(&bytes);
        let mut lines = bytes.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii);
        lines.rfind(|line| !line.is_empty()).map(printable)
    }
}

/// Whether `command` succeeds for a node; `None` if it does not end in time.
pub(super) fn leads(
    cluster: &RunningCluster,
    id: NodeId,
    command: &str,
    errors: Stdio,
) -> Option<bool> {
    let mut shell = for_node("timeout", cluster, id);
    shell.args(["-k", "1", LEADER_TIMEOUT_S, "sh", "-c", command]);
    let status = shell.stdin(Stdio::null()).stdout(Stdio::null()).stderr(errors).status().ok()?;
    (status.code()? != TIMED_OUT).then_some(status.success())
}

/// Warns if the command that finds the leader succeeds for no node, with its last error.
pub(super) fn check_leader(cluster: &RunningCluster, log: &Path) -> io::Result<()> {
    let Some(command) = &cluster.faults.leader else { return Ok(()) };
    let (mut output, errors) = Output::create(log)?;
    let mut error = None;
    for id in cluster.ids() {
        if leads(cluster, id, command, errors.try_clone()?.into()) == Some(true) {
            return Ok(());
        }
        error = output.copy_to_log();
    }
    let error = error.unwrap_or(String::from("it printed no error"));
    stdio::print_error(format_args!(
        "checker: `leader` succeeds for no node: {error}; correct it, or faults miss the leader"
    ));
    Ok(())
}

/// Fails with the words of the shell if it cannot parse `command`. Executes nothing.
pub(super) fn check_syntax(command: &str) -> Result<(), String> {
    let output = Command::new("sh")
        .args(["-n", "-c", "--", command])
        .output()
        .map_err(|error| format!("sh: {error}"))?;
    if output.status.success() { Ok(()) } else { Err(printable(output.stderr.trim_ascii())) }
}

impl ActiveFault {
    /// Runs the first command of a fault. If that fails, it may still have had an effect, so the
    /// second one runs at once. Fails with one line.
    pub(super) fn start(
        cluster: &RunningCluster,
        kind: Kind,
        node: NodeId,
        log: &Path,
    ) -> Result<ActiveFault, String> {
        let spawned = ActiveFault::spawn(cluster, kind, node, log);
        let dir = cluster.faults.dir.display();
        let mut fault =
            spawned.map_err(|error| format!("cannot run `faults.{kind}` in {dir}: {error}"))?;
        let Err(why) = fault.await_command("run") else { return Ok(fault) };
        match fault.heal() {
            Ok(()) => Err(why),
            Err(also) => Err(format!("{why}; then {also}")),
        }
    }

    /// Runs the second command. Fails with one line.
    pub(super) fn heal(mut self) -> Result<(), String> {
        // An error must not quote an older line.
        self.output.copy_to_log();
        drop(self.shell.stdin.take());
        self.await_command("heal").map_err(|why| format!("{why}; repair n{} by hand", self.node.0))
    }

    fn spawn(
        cluster: &RunningCluster,
        kind: Kind,
        node: NodeId,
        log: &Path,
    ) -> io::Result<ActiveFault> {
        let commands = cluster.faults.faults.get(kind.name).ok_or(io::ErrorKind::NotFound)?;
        let (mut output, errors) = Output::create(log)?;
        writeln!(
            output.log,
            "{} {kind} of n{}",
            humantime::format_rfc3339_millis(SystemTime::now()),
            node.0
        )?;

        // As variables, the commands are not in the arguments of this shell, where their own
        // `pkill -f` would find them.
        let mut command = for_node("sh", cluster, node);
        command.args(["-c", SCRIPT, "sh", &commands.timeout_s.to_string()]);
        command.env("FAULT_RUN", &commands.run).env("FAULT_HEAL", &commands.heal);
        let mut shell =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(errors).spawn()?;
        let exit_codes = BufReader::new(shell.stdout.take().expect("it is piped"));
        Ok(ActiveFault { kind, node, timeout_s: commands.timeout_s, shell, exit_codes, output })
    }

    /// Waits for the end of the command in this field of the fault.
    fn await_command(&mut self, field: &str) -> Result<(), String> {
        let line = (&mut self.exit_codes).lines().next().and_then(Result::ok);
        let last_line = self.output.copy_to_log();
        let mut why = match line.and_then(|line| line.parse().ok()) {
            Some(0) => {
                // The exit code is only that of the last program of a command.
                if let Some(last) = last_line
                    && lock(&SHOWN).insert(format!("{}.{field}", self.kind))
                {
                    stdio::print_error(format_args!(
                        "`faults.{}.{field}` succeeded on n{}, and printed: {last}",
                        self.kind, self.node.0
                    ));
                }
                return Ok(());
            }
            Some(TIMED_OUT) => {
                format!("it did not end within its `timeout` of {} s", self.timeout_s)
            }
            Some(KILLED) => {
                format!("it was killed, perhaps at its `timeout` of {} s", self.timeout_s)
            }
            Some(code) => format!("exit code {code}"),
            None => String::from("its shell was killed"),
        };

        if let Some(last) = last_line {
            why += &format!(": {last}");
        }
        Err(format!("`faults.{}.{field}` fails on n{}: {why}", self.kind, self.node.0))
    }
}

impl Drop for ActiveFault {
    fn drop(&mut self) {
        // This closes the input first.
        let _ = self.shell.wait();
        self.output.copy_to_log();
    }
}

fn for_node(program: &str, cluster: &RunningCluster, id: NodeId) -> Command {
    let mut command = Command::new(program);
    command.current_dir(&cluster.faults.dir).envs(cluster.variables(id));
    // Ctrl-C must reach only the checker.
    command.process_group(0);
    command
}

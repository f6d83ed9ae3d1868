//! The program `kv`: runs one command, or a console.

mod backup;
mod console;
mod encryption;
mod health;
mod leader;
mod members;
mod no_reply;
mod status;
mod upgrade;
mod value;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt;
use std::io::{self, Write};
use std::ops::Range;
use std::os::unix::ffi::OsStrExt;
use std::process::ExitCode;
use std::time::Duration;

use backup::Continuation;
use clap::CommandFactory;
use node::backup::mark;
use node::command_line::{KvOptions, LeaderCommand};
use quorate_client::client::{
    Cause, Client, Cluster, Completion, Done, Failure, Outcome, Pipeline, Request, Secret, Table,
};
use quorate_client::wire::{GroupId, NodeId};
use quorate_terminal::BAD_ARGUMENTS;
use serde_json::{Value, json};

use node::command_line::{KvCommand as Command, KvLine, is_stream, parse_kv};
use status::NoStatus;

/// Exit codes of commands; `--help` lists them.
const OK: u8 = 0;
const FAILED: u8 = 1;
const INDETERMINATE: u8 = 2;

/// The longest wait for the status of all nodes. A running node replies well within it.
const STATUS_TIMEOUT_MAX: Duration = Duration::from_secs(1);

const SHORTEN: &str =
    "shorten the key or value, or see \"limits\" in docs/reference/configuration.md";
const SLOW_LEADER: &str =
    "If `kv health` shows a leader, its links or disks may be too slow: raise --timeout-ms";
const SECOND_WRITE: &str = ". The write may have taken effect, or may still do so: running the \
                            command again can apply it twice";

fn main() -> ExitCode {
    if let Some(code) = quorate_terminal::generate::run_if_requested(KvLine::command) {
        return code;
    }
    let plan = match parse_kv(&std::env::args_os().collect::<Vec<OsString>>()) {
        Ok(plan) => plan,
        Err(stop) => return stop.report(),
    };
    let opened = Kv::open(&plan.options);
    let code = opened.and_then(|mut kv| match &plan.command {
        Some(command) => kv.run(command, plan.options.json).map(Exit::code),
        None => kv.console(&plan.options, plan.keep_going),
    });
    match code {
        Ok(code) => ExitCode::from(code),
        Err(Stop { code, why }) => {
            why.into_iter().for_each(complain);
            ExitCode::from(code)
        }
    }
}

/// Prints an error. If that fails, for example because standard error is a file on a full disk, the
/// exit code must stay; `eprintln` would panic.
fn complain(error: impl fmt::Display) {
    let _ = writeln!(io::stderr(), "kv: {error}");
}

/// The end of a command that has printed its result.
#[derive(Clone, Copy)]
enum Exit {
    Code(u8),
    /// The cluster served the request, and its answer is no: the key is missing, or has another
    /// value. Piped commands continue.
    No,
}

impl Exit {
    fn code(self) -> u8 {
        match self {
            Exit::Code(code) => code,
            Exit::No => FAILED,
        }
    }
}

/// The exit code of a program that ends early, and the message to print, if any.
struct Stop {
    code: u8,
    why: Option<String>,
}

impl<E: fmt::Display + 'static> From<E> for Stop {
    fn from(error: E) -> Stop {
        Stop { code: BAD_ARGUMENTS, why: Some(error.to_string()) }
    }
}

impl Stop {
    /// Ends a command that failed: it changed nothing, or not everything that it should.
    fn failed(why: impl fmt::Display) -> Stop {
        Stop { code: FAILED, why: Some(why.to_string()) }
    }

    /// Ends a command that changed nothing, for a reason that the user can remove.
    fn refused(why: impl fmt::Display) -> Stop {
        Stop::failed(format!("refused: {why}"))
    }

    /// Ends a command that may have changed something, or may still do so.
    fn unknown(why: impl fmt::Display) -> Stop {
        Stop { code: INDETERMINATE, why: Some(format!("outcome unknown: {why}")) }
    }

    /// Handles a failure to print a result. `code`: the exit code of the command. It stays, because
    /// the command is done; but if the result had content, a script must not continue without it.
    fn unprinted(error: &io::Error, code: u8, has_content: bool) -> Stop {
        match error.kind() {
            // The reader has closed the pipe, as `head` does.
            io::ErrorKind::BrokenPipe => Stop { code, why: None },
            _ => Stop {
                code: if has_content { BAD_ARGUMENTS } else { code },
                why: Some(format!("cannot print the result: {error}")),
            },
        }
    }
}

struct Kv {
    cluster: Cluster,
    secret: Option<Secret>,
    client: Client,
    timeout: Duration,
    /// The revision at which the running restore lets the cluster continue.
    continuation: Continuation,
    /// Whether [`Kv::complain_once`] has printed its text.
    has_complained: Cell<bool>,
}

impl Kv {
    fn open(options: &KvOptions) -> Result<Kv, Stop> {
        let timeout = Duration::from_millis(options.timeout_ms);
        let (cluster, secret) = Cluster::load_within(&options.cluster, timeout)?;
        let client = Client::connect(&cluster, secret.as_ref(), timeout)?;
        Ok(Kv {
            cluster,
            secret,
            client,
            timeout,
            continuation: Continuation::ByClock,
            has_complained: Cell::new(false),
        })
    }

    /// Runs a command and prints the result.
    fn run(&mut self, command: &Command, json: bool) -> Result<Exit, Stop> {
        let (client, limits) = (&mut self.client, self.cluster.limits);
        match command {
            Command::Member { command, start_timeout_s } => print_report(
                members::run(command, Duration::from_secs(*start_timeout_s), self),
                json,
            ),
            Command::Get { key } => match client.get(key.as_bytes()) {
                got if !json && value::is_stored_too_large(&got, &limits, key, [b"", b""]) => {
                    print_report(Err(value::too_large("get")), json)
                }
                got => self
                    .print_outcome(got, Access::Read, json, |value| Output::Value(value.to_vec())),
            },
            Command::Put { key, file: Some(file), .. } => {
                match value::read(file, limits.value_bytes) {
                    Ok(value) => {
                        let put = client.put(key.as_bytes(), &value);
                        self.print_outcome(put, Access::Write, json, |()| Output::Done)
                    }
                    Err(stop) => print_report(Err(stop), json),
                }
            }
            Command::Put { key, value, .. } => {
                let value = value.as_ref().expect("clap requires a value or a file");
                let put = client.put(key.as_bytes(), value.as_bytes());
                self.print_outcome(put, Access::Write, json, |()| Output::Done)
            }
            Command::Cas { key, old, new, .. } => {
                // With --absent, the only value is the new one.
                let (old, new) = match new {
                    Some(new) => (Some(old.as_bytes()), new),
                    None => (None, old),
                };
                let swapped = client.cas(key.as_bytes(), old, new.as_bytes());
                let values = [old.unwrap_or_default(), new.as_bytes()];
                if !json && value::is_stored_too_large(&swapped, &limits, key, values) {
                    return print_report(Err(value::too_large("txn")), json);
                }
                self.print_outcome(swapped, Access::Write, json, |_| Output::Done)
            }
            Command::Delete { key } => {
                let deleted = client.delete(key.as_bytes());
                self.print_outcome(deleted, Access::Write, json, |()| Output::Done)
            }
            Command::Status { node: Some(node) } => match self.find(*node) {
                Ok(_) => self.status(&[*node], self.timeout, json),
                Err(stop) => print_report(Err(stop), json),
            },
            Command::Status { node: None } => {
                let nodes = self.find_members()?;
                self.status(&nodes, self.timeout.min(STATUS_TIMEOUT_MAX), json)
            }
            Command::Route { key: Some(key) } => {
                let route = client.route(key.as_bytes());
                self.print_outcome(route, Access::Read, json, |route| {
                    Output::Route(route.group, route.leader)
                })
            }
            Command::Leader(LeaderCommand::Move { node, group }) => {
                print_report(self.move_leader(*node, group.map(GroupId)), json)
            }
            Command::Leader(LeaderCommand::Drain { node }) => print_report(self.drain(*node), json),
            Command::Backup { file } if is_stream(file) => {
                print_report_to(io::stderr(), self.backup_to_output(), json)
            }
            Command::Backup { file } => print_report(self.backup(file), json),
            Command::Restore { unlock: true, .. } => print_report(self.unlock(), json),
            Command::Restore {
                file,
                revision_min,
                keep_revision,
                etcd,
                skip_hash_check,
                unlock: false,
            } => {
                if *keep_revision {
                    self.continuation = Continuation::AfterBackup;
                } else if let Some(revision) = revision_min {
                    self.continuation = Continuation::AtLeast(*revision);
                }
                let restored = match etcd {
                    Some(etcd) => self.restore_from_etcd(etcd),
                    None => self.restore(
                        file.as_ref().expect("clap requires a file or a URL"),
                        *skip_hash_check,
                    ),
                };
                print_report(restored, json)
            }
            Command::Health => self.health(json).map(Exit::Code),
            Command::Upgrade { history_bytes } => print_report(self.upgrade(*history_bytes), json),
            Command::Route { key: None } => table(client.table(), json)
                .map(|()| Exit::Code(OK))
                .map_err(|error| Stop::unprinted(&error, OK, true)),
        }
    }

    /// Returns the failure of a command that has changed nothing, because no leader has replied.
    fn no_leader(&self, why: impl fmt::Display) -> Stop {
        Stop::failed(format!("{why}; {}", no_reply::of_leader(&self.cluster)))
    }

    /// Prints the status of these nodes, requested from all of them at the same time.
    fn status(&self, nodes: &[NodeId], timeout: Duration, json: bool) -> Result<Exit, Stop> {
        let mut pipeline = Pipeline::connect(&self.cluster, self.secret.as_ref(), timeout)?;
        nodes
            .iter()
            .for_each(|node| pipeline.submit(node.0.into(), Request::Status { node: *node }));
        let mut statuses = BTreeMap::new();
        while pipeline.in_flight() > 0 {
            let Some(Completion { tag, outcome, .. }) = pipeline.poll(timeout) else { continue };
            let status = match outcome {
                Outcome::Ok(Done::Status(json)) => serde_json::from_str(&json)
                    .map_err(|error| NoStatus::NotJson(error.to_string())),
                Outcome::Ok(_) => unreachable!("only status requests were submitted"),
                Outcome::Fail(failure) => Err(NoStatus::Failed(failure)),
                Outcome::Indeterminate(why) => Err(NoStatus::Unanswered(why)),
            };
            statuses.insert(NodeId(tag as u16), status);
        }
        let text = if json { status::lines(&statuses) } else { status::table(&statuses) };
        let code = if statuses.values().all(Result::is_ok) { OK } else { INDETERMINATE };
        let printed = write!(io::stdout(), "{text}");

        statuses.retain(|_, status| matches!(status, Err(NoStatus::Unanswered(Cause::NoReply))));
        if !statuses.is_empty() {
            let remedy = no_reply::of_nodes(&self.cluster, &Vec::from_iter(statuses.into_keys()));
            if json { self.complain_once(remedy) } else { complain(remedy) }
        }
        printed.map(|()| Exit::Code(code)).map_err(|error| Stop::unprinted(&error, code, true))
    }

    /// Prints an outcome. Values are written to standard output unchanged.
    fn print_outcome<T>(
        &self,
        outcome: Outcome<T>,
        access: Access,
        json: bool,
        ok: impl FnOnce(T) -> Output,
    ) -> Result<Exit, Stop> {
        let (exit, outcome) = with_exit(outcome, ok);
        let has_content = matches!(outcome, Outcome::Ok(Output::Value(_) | Output::Route(..)));
        let is_restoring = exit.code() == INDETERMINATE && self.is_restoring();
        let has_no_reply = matches!(
            outcome,
            Outcome::Fail(Failure::NotSent(Cause::NoReply))
                | Outcome::Indeterminate(Cause::NoReply)
        );
        if is_restoring && json {
            complain(mark::UNFINISHED);
        } else if has_no_reply && json {
            self.complain_once(no_reply::of_leader(&self.cluster));
        }

        let printed = match outcome {
            _ if json => writeln!(io::stdout(), "{}", to_json(&outcome)),
            Outcome::Ok(output) => write_text(&output, &mut io::stdout().lock()),
            Outcome::Fail(failure) => {
                let remedy = match failure {
                    _ if has_no_reply => format!("; {}", no_reply::of_leader(&self.cluster)),
                    Failure::TooLarge { .. } => format!("; {SHORTEN}"),
                    _ => String::new(),
                };
                writeln!(io::stderr(), "kv: {failure}{remedy}")
            }
            Outcome::Indeterminate(why) => {
                let remedy = match why {
                    _ if is_restoring => format!("; {}", mark::UNFINISHED),
                    Cause::NoReply => {
                        format!("; {}. {SLOW_LEADER}", no_reply::of_leader(&self.cluster))
                    }
                    _ => String::new(),
                };
                let warning = match access {
                    Access::Read => "",
                    Access::Write => SECOND_WRITE,
                };
                writeln!(io::stderr(), "kv: outcome unknown: {why}{remedy}{warning}")
            }
        };
        printed.map(|()| exit).map_err(|error| Stop::unprinted(&error, exit.code(), has_content))
    }
}

/// Whether a request can change a key.
#[derive(Clone, Copy)]
enum Access {
    Read,
    Write,
}

/// The output of a successful command.
enum Output {
    Done,
    Value(Vec<u8>),
    Route(GroupId, Option<NodeId>),
}

/// Returns how a command with this outcome ends, and the outcome with its output.
fn with_exit<T>(outcome: Outcome<T>, ok: impl FnOnce(T) -> Output) -> (Exit, Outcome<Output>) {
    match outcome {
        Outcome::Ok(value) => (Exit::Code(OK), Outcome::Ok(ok(value))),
        Outcome::Fail(no @ (Failure::Missing | Failure::Mismatch(_) | Failure::Unswapped)) => {
            (Exit::No, Outcome::Fail(no))
        }
        Outcome::Fail(failure) => (Exit::Code(FAILED), Outcome::Fail(failure)),
        Outcome::Indeterminate(why) => (Exit::Code(INDETERMINATE), Outcome::Indeterminate(why)),
    }
}

/// The result of a command for operators.
struct Report {
    text: String,
    /// Objects, without the outcome.
    json: Vec<Value>,
    /// Whether the report is the purpose of the command, which fails if it cannot be printed.
    has_content: bool,
}

impl Report {
    /// Creates the report of a command that has changed the cluster or written a file.
    fn done(text: String, json: Value) -> Report {
        Report { text, json: vec![json], has_content: false }
    }
}

/// Prints a report, or why there is none.
fn print_report(report: Result<Report, Stop>, json: bool) -> Result<Exit, Stop> {
    print_report_to(io::stdout(), report, json)
}

fn print_report_to(
    mut out: impl Write,
    report: Result<Report, Stop>,
    json: bool,
) -> Result<Exit, Stop> {
    let has_content = report.as_ref().is_ok_and(|report| report.has_content);
    let (code, printed) = match report {
        Ok(Report { json: objects, .. }) if json => {
            let print = |mut object: Value| {
                object["outcome"] = json!("ok");
                writeln!(out, "{object}")
            };
            (OK, objects.into_iter().try_for_each(print))
        }
        Ok(Report { text, .. }) => (OK, writeln!(out, "{text}")),
        Err(Stop { code, why }) if json => {
            let outcome = if code == INDETERMINATE { "indeterminate" } else { "fail" };
            (code, writeln!(out, "{}", json!({"outcome": outcome, "why": why})))
        }
        Err(Stop { code, why }) => {
            why.into_iter().for_each(complain);
            (code, Ok(()))
        }
    };
    printed.map(|()| Exit::Code(code)).map_err(|error| Stop::unprinted(&error, code, has_content))
}

fn write_text(output: &Output, out: &mut impl Write) -> io::Result<()> {
    match output {
        Output::Done => writeln!(out, "ok"),
        Output::Value(value) => out.write_all(value).and_then(|()| writeln!(out)),
        Output::Route(group, leader) => {
            let leader = leader.map_or("unknown".to_owned(), |leader| leader.to_string());
            writeln!(out, "group {}, leader {leader}", group.0)
        }
    }
}

fn to_json(outcome: &Outcome<Output>) -> Value {
    match outcome {
        Outcome::Ok(Output::Done) => json!({"outcome": "ok"}),
        Outcome::Ok(Output::Value(value)) => with_value(json!({"outcome": "ok"}), value),
        Outcome::Ok(Output::Route(group, leader)) => {
            json!({"outcome": "ok", "group": group.0, "leader": leader.map(|node| node.0)})
        }
        Outcome::Fail(Failure::Missing) => json!({"outcome": "fail", "why": "missing"}),
        Outcome::Fail(Failure::Mismatch(value)) => {
            with_value(json!({"outcome": "fail", "why": "mismatch"}), value)
        }
        Outcome::Fail(Failure::Unswapped) => json!({"outcome": "fail", "why": "unswapped"}),
        Outcome::Fail(Failure::TooLarge { size_bytes_max }) => {
            json!({"outcome": "fail", "why": "too-large", "size_bytes_max": size_bytes_max})
        }
        Outcome::Fail(Failure::NoRoom) => {
            json!({"outcome": "fail", "why": "too-large", "size_bytes_max": 0})
        }
        Outcome::Fail(Failure::NotSent(why)) => {
            json!({"outcome": "fail", "why": "not-sent", "cause": why.to_string()})
        }
        Outcome::Fail(other) => json!({"outcome": "fail", "why": other.to_string()}),
        Outcome::Indeterminate(why) => {
            json!({"outcome": "indeterminate", "why": why.to_string()})
        }
    }
}

/// Adds a value to an object: as `value` if it is text, otherwise in hexadecimal digits as
/// `value_hex`.
fn with_value(mut object: Value, value: &[u8]) -> Value {
    match std::str::from_utf8(value) {
        Ok(text) => object["value"] = json!(text),
        Err(_) => {
            let digits = value.iter().map(|byte| format!("{byte:02x}"));
            object["value_hex"] = json!(digits.collect::<String>());
        }
    }
    object
}

fn table(table: &Table, json: bool) -> io::Result<()> {
    let mut out = io::stdout().lock();
    for group in table.groups() {
        let slots = table.slots_of(group);
        let nodes = table.preference(group);
        if json {
            let nodes: Vec<u16> = nodes.iter().map(|node| node.0).collect();
            let slots = [slots.start, slots.end];
            writeln!(out, "{}", json!({"group": group.0, "slots": slots, "nodes": nodes}))?;
        } else {
            let nodes: Vec<String> = nodes.iter().map(NodeId::to_string).collect();
            let (Range { start, end }, nodes) = (slots, nodes.join(" "));
            writeln!(out, "group {}: slots {start}..{end}, created on {nodes}", group.0)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn binary_values_are_printed_in_hexadecimal() {
        let value = |bytes: &[u8]| to_json(&Outcome::Ok(Output::Value(bytes.to_vec()))).to_string();
        assert_eq!(value(b"a\n"), r#"{"outcome":"ok","value":"a\n"}"#);
        assert_eq!(value(b"\xff\x00"), r#"{"outcome":"ok","value_hex":"ff00"}"#);
    }
}

//! The program `kv`: runs one command, or a console.

mod backup;
mod leader;
mod members;
mod status;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt;
use std::io::{self, IsTerminal, Write};
use std::ops::Range;
use std::os::unix::ffi::OsStrExt;
use std::process::ExitCode;
use std::time::Duration;

use node::cli::{self, BAD_ARGUMENTS, Command, KvOptions, LeaderCommand};
use node::client::{
    Client, Cluster, Completion, Done, Failure, Outcome, Pipeline, Request, Secret, Table,
};
use node::wire::{GroupId, NodeId};
use rustyline::DefaultEditor;
use rustyline::error::ReadlineError;
use serde_json::{Value, json};

/// Exit codes of commands; `--help` lists them.
const OK: u8 = 0;
const FAILED: u8 = 1;
const INDETERMINATE: u8 = 2;

/// The longest wait for the status of all nodes. A running node replies well within it.
const STATUS_TIMEOUT_MAX: Duration = Duration::from_secs(1);

const CONSOLE_HELP: &str = "\
get KEY               print the value of KEY
put KEY VALUE         set KEY to VALUE
cas KEY OLD NEW       set KEY to NEW if its value is OLD
cas --absent KEY NEW  set KEY to NEW if it does not exist
delete KEY            delete KEY
status [NODE]         show the status of a node, or of all nodes
route [KEY]           show the group and leader of KEY, or the table of all groups
member list           list the members; `member --help` shows how to change them
leader move NODE      let NODE lead all groups
exit                  or Ctrl-D
Quote words with spaces; \\ escapes the next character.
Add --json to a command to print its result as JSON, one object per line.";

fn main() -> ExitCode {
    let plan = match cli::kv(std::env::args_os()) {
        Ok(plan) => plan,
        Err(stop) => return stop.report(),
    };
    let opened = Kv::open(&plan.options);
    let code = opened.and_then(|mut kv| match &plan.command {
        Some(command) => kv.run(command, plan.options.json),
        None => kv.console(&plan.options),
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
}

impl Kv {
    fn open(options: &KvOptions) -> Result<Kv, Stop> {
        let (cluster, secret) = Cluster::load(&options.cluster)?;
        let timeout = Duration::from_millis(options.timeout_ms);
        let client = Client::connect(&cluster, secret.as_ref(), timeout)?;
        Ok(Kv { cluster, secret, client, timeout })
    }

    /// Runs a command and prints the result; returns the exit code.
    fn run(&mut self, command: &Command, json: bool) -> Result<u8, Stop> {
        let client = &mut self.client;
        match command {
            Command::Member { command, start_timeout_s } => print_report(
                members::run(command, Duration::from_secs(*start_timeout_s), self),
                json,
            ),
            Command::Get { key } => print_outcome(client.get(key.as_bytes()), json, |value| {
                Output::Value(value.to_vec())
            }),
            Command::Put { key, value } => {
                let put = client.put(key.as_bytes(), value.as_bytes());
                print_outcome(put, json, |()| Output::Done)
            }
            Command::Cas { key, old, new, .. } => {
                // With --absent, the only value is the new one.
                let (old, new) = match new {
                    Some(new) => (Some(old.as_bytes()), new),
                    None => (None, old),
                };
                let swapped = client.cas(key.as_bytes(), old, new.as_bytes());
                print_outcome(swapped, json, |_| Output::Done)
            }
            Command::Delete { key } => {
                print_outcome(client.delete(key.as_bytes()), json, |()| Output::Done)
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
                print_outcome(route, json, |route| Output::Route(route.group, route.leader))
            }
            Command::Leader(LeaderCommand::Move { node, group }) => {
                print_report(self.move_leader(*node, group.map(GroupId)), json)
            }
            Command::Leader(LeaderCommand::Drain { node }) => print_report(self.drain(*node), json),
            Command::Backup { file } => print_report(self.backup(file), json),
            Command::Restore { file } => print_report(self.restore(file), json),
            Command::Route { key: None } => table(client.table(), json)
                .map(|()| OK)
                .map_err(|error| Stop::unprinted(&error, OK, true)),
        }
    }

    /// Prints the status of these nodes, requested from all of them at the same time.
    fn status(&self, nodes: &[NodeId], timeout: Duration, json: bool) -> Result<u8, Stop> {
        let mut pipeline = Pipeline::connect(&self.cluster, self.secret.as_ref(), timeout)?;
        nodes
            .iter()
            .for_each(|node| pipeline.submit(node.0.into(), Request::Status { node: *node }));
        let mut statuses = BTreeMap::new();
        while pipeline.in_flight() > 0 {
            let Some(Completion { tag, outcome, .. }) = pipeline.poll(timeout) else { continue };
            let status = match outcome {
                Outcome::Ok(Done::Status(json)) => {
                    serde_json::from_str(&json).map_err(|error| error.to_string())
                }
                Outcome::Ok(_) => unreachable!("only status requests were submitted"),
                Outcome::Fail(failure) => Err(failure.to_string()),
                Outcome::Indeterminate(why) => Err(why.to_string()),
            };
            statuses.insert(NodeId(tag as u16), status);
        }
        let text = if json { status::lines(&statuses) } else { status::table(&statuses) };
        let code = if statuses.values().all(Result::is_ok) { OK } else { INDETERMINATE };
        let printed = write!(io::stdout(), "{text}");
        printed.map(|()| code).map_err(|error| Stop::unprinted(&error, code, true))
    }

    fn console(&mut self, options: &KvOptions) -> Result<u8, Stop> {
        let is_terminal = io::stdin().is_terminal();
        if is_terminal {
            writeln!(io::stdout(), "cluster {}: type help or exit", self.cluster.name)?;
        }
        // The history is not written to a file, because values may be confidential.
        let mut editor = DefaultEditor::new()?;
        loop {
            let line = match editor.readline(if is_terminal { "kv> " } else { "" }) {
                Ok(line) => line,
                Err(ReadlineError::Interrupted) => continue,
                Err(ReadlineError::Eof) => return Ok(OK),
                Err(ReadlineError::Io(error)) if error.kind() == io::ErrorKind::InvalidData => {
                    complain(
                        "skipped a line that is not UTF-8; for other bytes, use arguments of kv",
                    );
                    continue;
                }
                Err(error) => return Err(error.into()),
            };
            match line.trim() {
                "" => continue,
                "exit" | "quit" => return Ok(OK),
                "help" | "?" => writeln!(io::stdout(), "{CONSOLE_HELP}")?,
                line => self.console_line(line, options)?,
            }
            editor.add_history_entry(line)?;
        }
    }

    /// Runs one line, which has the same grammar as the command line.
    fn console_line(&mut self, line: &str, options: &KvOptions) -> Result<(), Stop> {
        let Some(words) = words(line) else {
            complain("a quote is not closed");
            return Ok(());
        };
        let words = ["kv".into()].into_iter().chain(words.into_iter().map(OsString::from));
        match cli::kv(words) {
            Ok(plan) if plan.options.are_allowed_in_console() => {
                if let Some(command) = plan.command {
                    self.run(&command, options.json || plan.options.json)?;
                }
            }
            Ok(_) => {
                complain("--cluster and --timeout-ms can only be set when you start the console");
            }
            Err(stop) => drop(stop.report()),
        }
        Ok(())
    }
}

/// The output of a successful command.
enum Output {
    Done,
    Value(Vec<u8>),
    Route(GroupId, Option<NodeId>),
}

/// Prints an outcome and returns its exit code. Values are written to standard output unchanged.
fn print_outcome<T>(
    outcome: Outcome<T>,
    json: bool,
    ok: impl FnOnce(T) -> Output,
) -> Result<u8, Stop> {
    let (code, outcome) = with_exit_code(outcome, ok);
    let has_content = matches!(outcome, Outcome::Ok(Output::Value(_) | Output::Route(..)));
    let printed = match outcome {
        _ if json => writeln!(io::stdout(), "{}", to_json(&outcome)),
        Outcome::Ok(output) => write_text(&output, &mut io::stdout().lock()),
        Outcome::Fail(failure) => writeln!(io::stderr(), "kv: {failure}"),
        Outcome::Indeterminate(why) => writeln!(io::stderr(), "kv: outcome unknown: {why}"),
    };
    printed.map(|()| code).map_err(|error| Stop::unprinted(&error, code, has_content))
}

/// Returns the exit code of an outcome, and the outcome with its output.
fn with_exit_code<T>(outcome: Outcome<T>, ok: impl FnOnce(T) -> Output) -> (u8, Outcome<Output>) {
    match outcome {
        Outcome::Ok(value) => (OK, Outcome::Ok(ok(value))),
        Outcome::Fail(failure) => (FAILED, Outcome::Fail(failure)),
        Outcome::Indeterminate(why) => (INDETERMINATE, Outcome::Indeterminate(why)),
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

/// Prints a report, or why there is none. Returns the exit code.
fn print_report(report: Result<Report, Stop>, json: bool) -> Result<u8, Stop> {
    let has_content = report.as_ref().is_ok_and(|report| report.has_content);
    let (code, printed) = match report {
        Ok(Report { json: objects, .. }) if json => {
            let print = |mut object: Value| {
                object["outcome"] = json!("ok");
                writeln!(io::stdout(), "{object}")
            };
            (OK, objects.into_iter().try_for_each(print))
        }
        Ok(Report { text, .. }) => (OK, writeln!(io::stdout(), "{text}")),
        Err(Stop { code, why }) if json => {
            let outcome = if code == INDETERMINATE { "indeterminate" } else { "fail" };
            (code, writeln!(io::stdout(), "{}", json!({"outcome": outcome, "why": why})))
        }
        Err(Stop { code, why }) => {
            why.into_iter().for_each(complain);
            (code, Ok(()))
        }
    };
    printed.map(|()| code).map_err(|error| Stop::unprinted(&error, code, has_content))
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
        Outcome::Fail(Failure::NotSent(why)) => {
            json!({"outcome": "fail", "why": "not-sent", "cause": why.to_string()})
        }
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

/// Splits a line into words as a shell does. Returns none if a quote is not closed.
fn words(line: &str) -> Option<Vec<String>> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    let mut letters = line.chars();
    while let Some(letter) = letters.next() {
        match letter {
            '\\' if quote != Some('\'') => word.get_or_insert_default().push(letters.next()?),
            '"' | '\'' if quote.is_none() => {
                quote = Some(letter);
                word.get_or_insert_default();
            }
            _ if quote == Some(letter) => quote = None,
            _ if letter.is_whitespace() && quote.is_none() => words.extend(word.take()),
            _ => word.get_or_insert_default().push(letter),
        }
    }
    words.extend(word);
    quote.is_none().then_some(words)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_split_as_in_a_shell() {
        let split = |line| words(line).map(|words| words.join("|"));
        assert_eq!(split(r#" put  k 'a b' "#).as_deref(), Some("put|k|a b"));
        assert_eq!(split(r#"put k "" x\ y '\'"#).as_deref(), Some(r"put|k||x y|\"));
        assert_eq!(split(r#"put k "a'b"c"#).as_deref(), Some("put|k|a'bc"));
        assert_eq!(split(r#"put k "a"#), None);
        assert_eq!(split(r"put k a\"), None);
    }

    #[test]
    fn binary_values_are_printed_in_hexadecimal() {
        let value = |bytes: &[u8]| to_json(&Outcome::Ok(Output::Value(bytes.to_vec()))).to_string();
        assert_eq!(value(b"a\n"), r#"{"outcome":"ok","value":"a\n"}"#);
        assert_eq!(value(b"\xff\x00"), r#"{"outcome":"ok","value_hex":"ff00"}"#);
    }
}

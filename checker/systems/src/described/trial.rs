//! `checker try`: uses a system once, and reports each step.

use std::cell::Cell;
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{fmt, thread};

use quorate_client::wire::NodeId;
use serde_json::Value as Json;

use super::{Config, Described, Source};
use crate::assertions::Assertions;
use crate::budget::Meter;
use crate::clients::program::Mistakes;
use crate::clients::{Access, Client};
use crate::nodes::{self, Digest, Nodes};
use crate::proxy::Proxy;
use crate::scratch::Scratch;
use crate::stdio;
use crate::subject::Site;
use crate::text::printable;
use crate::workloads::register::{self, REGISTER};
use crate::workloads::{Completion, Operation, Workload};

/// How long an operation may take.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Time after which the reason is printed why a node is not ready.
const SOON: Duration = Duration::from_secs(3);

/// Additional time for the replacement of a leader, beyond the time that the description promises.
const PATIENCE: Duration = Duration::from_secs(10);

/// Starts the system, performs an operation of each kind, and kills and restarts the leader. Call
/// it only from the main thread; see [`sandbox::enter`](crate::sandbox::enter).
pub fn try_system(source: &Source) -> Result<(), String> {
    try_description(source, false).map_err(|error| error.to_string())
}

/// The reason why a trial did not succeed.
#[derive(Debug)]
pub enum TrialError {
    /// The description, the client or the system does not work.
    Step(String),
    /// The machine lacks something, such as a sandbox.
    Machine(String),
}

/// As [`try_system`]. `without_sandbox`: see [`Site`].
pub fn try_description(source: &Source, without_sandbox: bool) -> Result<(), TrialError> {
    let dir = Scratch::create("checker-try-");
    let dir = dir.map_err(|error| TrialError::Machine(error.to_string()))?;
    let path = dir.path().to_path_buf();
    if let Some(options) = source.maelstrom() {
        let located =
            |why| format!("{why}\n  files and logs of the nodes: {}", dir.keep().display());
        return crate::maelstrom::try_node(&options, &path)
            .map_err(|why| TrialError::Step(located(why)));
    }
    let workload = REGISTER.name.to_string();
    let assertions = Assertions::new(&path, Meter::default());
    let assertions = assertions.map_err(|error| TrialError::Machine(error.to_string()))?;
    let site = Site {
        assertions: assertions.clone(),
        dir: path.clone(),
        nodes: source.nodes(),
        without_sandbox,
        workload,
        ..Site::default()
    };
    let tried = match Described::at(source, &site) {
        Ok((system, proxy)) => {
            let (config, mistakes) = (system.config.clone(), system.mistakes.clone());
            let mut nodes = <Nodes>::new(Box::new(system), path, None);
            nodes.collect_assertions(assertions.clone());
            let trial = Trial { nodes, config, mistakes, _proxy: proxy };
            let tried = trial.start(source).and_then(|()| trial.run(source));
            check_assertions(&assertions).and(trial.explain(tried))
        }
        Err(error @ (nodes::Error::Sandbox(_) | nodes::Error::Socket(_))) => {
            return Err(TrialError::Machine(error.to_string()));
        }
        Err(error) => Err(error.to_string()),
    };
    let located = |why| format!("{why}\n  files and logs of the nodes: {}", dir.keep().display());
    tried.map_err(|why: String| TrialError::Step(located(why)))
}

impl fmt::Display for TrialError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (TrialError::Step(why) | TrialError::Machine(why)) = self;
        f.write_str(why)
    }
}

struct Trial {
    nodes: Nodes,
    config: Config,
    mistakes: Arc<Mistakes>,
    /// Carries the packets of the nodes.
    _proxy: Proxy,
}

impl Trial {
    fn start(&self, source: &Source) -> Result<(), String> {
        let took = self.start_all()?;
        let description = source.checked();
        let serving: Vec<u16> = (1..=source.nodes()).filter(|n| description.serves(*n)).collect();
        let all = match serving[..] {
            [node] => format!("n{node} serves"),
            _ if serving.len() == usize::from(source.nodes()) => {
                format!("all {} nodes serve", serving.len())
            }
            _ => format!("{} of {} nodes serve", serving.len(), source.nodes()),
        };
        report(&format!("{all} clients after {took}"))
    }

    /// Adds the mistakes of the client to the result of the steps.
    fn explain(&self, tried: Result<(), String>) -> Result<(), String> {
        let mistakes = self.nodes.system().client_mistakes();
        let lines = tried.err().into_iter().chain(mistakes.iter().map(ToString::to_string));
        let lines: Vec<String> = lines.collect();
        // Stray output and tracebacks do no harm to a run.
        if lines.len() == mistakes.len() && !mistakes.iter().any(|one| one.spoils_history) {
            return lines.iter().try_for_each(|line| report(line));
        }
        Err(lines.join("\n  "))
    }

    /// Fails if a node has ended.
    fn check_running(&self) -> Result<(), String> {
        let Some(&(id, status)) = self.nodes.ended().first() else { return Ok(()) };
        Err(self.nodes.ended_error(id, status).to_string())
    }

    fn start_all(&self) -> Result<String, String> {
        let started = Instant::now();
        let is_reported = Cell::new(false);
        let report_late = |id: NodeId, why: &str| {
            if started.elapsed() > SOON && !is_reported.replace(true) {
                // If this fails, so does the report of the next step.
                let _ = report(&format!("n{} is not ready yet: {why}", id.0));
            }
            false
        };
        self.nodes.start_all_or_cancel(&report_late).map_err(|error| error.to_string())?;
        Ok(seconds(started))
    }

    fn run(&self, source: &Source) -> Result<(), String> {
        if let Some(commands) = self.nodes.system().test_commands() {
            let names = Vec::from_iter(commands.all.iter().map(|command| printable(&command.name)));
            report(&format!("commands, which `checker run` will run: {}", names.join(", ")))?;
            if !commands.ignored.is_empty() {
                let names = printable(commands.ignored.join(", "));
                report(&format!(
                    "ignored, because their names are not those of commands: {names}"
                ))?;
            }
        }
        let workloads = source.workloads();
        // Each workload has its own key, because an object cannot change its type.
        for (key, &workload) in workloads.iter().enumerate() {
            let mut client = self.client(NodeId(1), workload);
            for (operation, expected) in (workload.trial)(key) {
                perform(&mut *client, &operation, expected)?;
            }
            if *workload == REGISTER {
                self.find_separate(key)?;
                if source.functions().contains(&"cas") {
                    perform(&mut *client, &register::cas(key, Some("1"), "2"), None)?;
                    perform(&mut *client, &register::read(key), Some("2".into()))?;
                }
                if source.functions().contains(&"delete") {
                    perform(&mut *client, &register::delete(key), None)?;
                    perform(&mut *client, &register::read(key), Some(Json::Null))?;
                }
            }
        }
        self.read_digests()?;
        let leader = self.nodes.leader(0);
        match leader {
            Some(leader) => report(&format!("n{} leads", leader.0))?,
            None if source.finds_leader() => return Err("no node claims to lead".to_string()),
            None if source.is_embedded() && source.has_commands() => {}
            None => report("no leader is known, so no fault will be aimed at it: see `leader`")?,
        }
        self.check_running()?;
        let patience = (source.survives_minority() && workloads[0].has_clients())
            .then(|| source.failover() + PATIENCE);
        self.replace(leader.unwrap_or(NodeId(1)), workloads[0], patience)?;
        self.check_running()
    }

    /// Reports the field `digest` at each node. A failure does not end the trial.
    fn read_digests(&self) -> Result<(), String> {
        for id in self.nodes.ids() {
            match self.nodes.system().digest(id) {
                Some(Ok(Digest { position, value })) => {
                    report(&printable(format!("n{} has the digest {value} at {position}", id.0)))?;
                }
                Some(Err(why)) => {
                    report(&printable(format!("n{} will not be compared: {why}", id.0)))?;
                }
                None => {}
            }
        }
        Ok(())
    }

    /// Prints advice if a node still lacks the first value after [`TIMEOUT`]: the nodes may be
    /// separate stores.
    fn find_separate(&self, key: usize) -> Result<(), String> {
        let started = Instant::now();
        for id in self.nodes.ids() {
            let mut client = self.client(id, &REGISTER);
            while client.perform(0, &register::read(key)) == Completion::DONE {
                if started.elapsed() > TIMEOUT {
                    let advice = "if the nodes do not replicate writes, add `nodes = 1`";
                    return report(&format!(
                        "n{} does not have the value of k{key}: {advice}",
                        id.0
                    ));
                }
                thread::sleep(Duration::from_millis(20));
            }
        }
        Ok(())
    }

    /// Kills a node, waits until the others accept a write, and restarts the node. `patience`: how
    /// long to wait; `None` if the others need not accept writes.
    fn replace(
        &self,
        node: NodeId,
        workload: &Workload,
        patience: Option<Duration>,
    ) -> Result<(), String> {
        let killed = Instant::now();
        self.nodes.kill(node);
        if let Some(patience) = patience.filter(|_| self.nodes.ids().len() > 2) {
            let mut client = self.client(node, workload);
            let write = (workload.final_write)(0, "3".to_string());
            while !client.perform(0, &write).is_ok() {
                if killed.elapsed() > patience {
                    let limit = patience.as_secs();
                    return Err(format!("killed n{}: no write succeeded within {limit} s", node.0));
                }
                client.reconnect().map_err(|error| error.to_string())?;
                thread::sleep(Duration::from_millis(20));
            }
            report(&format!("killed n{}: a write succeeded after {}", node.0, seconds(killed)))?;
        }
        let took = self.start_all()?;
        report(&format!("restarted n{}: it serves clients after {took}", node.0))
    }

    fn client(&self, node: NodeId, workload: &Workload) -> Box<dyn Client> {
        let access = Access { client: 0, node, is_pinned: false, timeout: TIMEOUT };
        let config = Config { workload: String::from(workload.name), ..self.config.clone() };
        config.client(&access, &self.mistakes)
    }
}

/// Fails with an assertion that has failed, or that cannot be read.
fn check_assertions(assertions: &Assertions) -> Result<(), String> {
    let mistake = assertions.finish().mistake;
    let failure = assertions.failed().map(|assertion| format!("assertion failed: {assertion}"));
    failure.or(mistake).map_or(Ok(()), |why| Err(printable(why)))
}

/// Performs an operation and prints the result. Fails if the result is not `expected`; `None` stands
/// for any success.
fn perform(
    client: &mut dyn Client,
    operation: &Operation,
    expected: Option<Json>,
) -> Result<(), String> {
    let key = operation.key_name();
    let what = match operation.names() {
        ("register", name @ ("read" | "delete")) => format!("{name} {key}"),
        ("register", "write") => format!("write {key} {}", operation.argument),
        ("register", _) => format!("cas {key} to {}", operation.argument[1]),
        (_, function) => format!("{function} {}", operation.invoked()),
    };
    let completion = match client.perform(0, operation) {
        Completion::Ok(result) => {
            Completion::Ok((operation.workload.hooks.foreseeable)(operation, result))
        }
        failed => failed,
    };
    match (completion, expected.map(Completion::Ok)) {
        (completion, None) if !completion.is_ok() => {
            Err(format!("{what}: {completion}; expected: ok"))
        }
        (completion, Some(expected)) if completion != expected => {
            Err(format!("{what}: {completion}; expected: {expected}"))
        }
        _ => report(&format!("{what}: ok")),
    }
}

fn report(step: &str) -> Result<(), String> {
    stdio::print(format_args!("{step}\n")).map_err(|error| error.to_string())
}

fn seconds(since: Instant) -> String {
    format!("{:.1} s", since.elapsed().as_secs_f64())
}

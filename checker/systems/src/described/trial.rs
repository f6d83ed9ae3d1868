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
use crate::subject::{Site, Subject};
use crate::text::printable;
use crate::workloads::register::{self, REGISTER};
use crate::workloads::{Completion, Operation, Workload};

/// How long an operation may take.
const TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// The keys of a workload differ by this from try to try. A write that has timed out may still change its key.
const KEY_STEP: usize = 100;

/// Time after which the reason is printed why a node is not ready.
const SOON: Duration = Duration::from_secs(3);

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
            _ if description.only_leader_serves => {
                format!("{} nodes are up, and one serves", source.nodes())
            }
            _ if serving.len() == usize::from(source.nodes()) => {
                format!("all {} nodes serve", serving.len())
            }
            _ => format!("{} of {} nodes serve", serving.len(), source.nodes()),
        };
        report(&format!("{all} clients after {took}"))?;
        let roles = source.roles(source.nodes());
        if roles.is_empty() { Ok(()) } else { report(&format!("roles: {roles}")) }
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
            let (mut client, key) = self.try_workload(source, workload, key)?;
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
        let roles = source.roles(source.nodes());
        if roles.is_empty() {
            self.replace(leader.unwrap_or(NodeId(1)), source)?;
        }
        for role in roles.all() {
            self.replace(
                leader.filter(|node| role.nodes.contains(node)).unwrap_or(role.nodes[0]),
                source,
            )?;
        }
        self.check_running()
    }

    /// Performs the operations of a workload. As a run does, it waits for a system that is slow to accept its first write,
    /// or that may show it late. Returns the client and the key with which they have succeeded.
    fn try_workload(
        &self,
        source: &Source,
        workload: &Workload,
        mut key: usize,
    ) -> Result<(Box<dyn Client>, usize), String> {
        let deadline = Instant::now() + source.profile().recovery_timeout();
        let may_lag = source.promised_model(workload).is_some_and(|model| model.allows_lag());
        let mut client = self.client(NodeId(1), workload);
        let mut position = 0;
        let mut has_waited = false;
        while let Some((operation, expected)) = (workload.trial)(key).into_iter().nth(position) {
            let completion = client.perform(0, &operation);
            let has_failed =
                matches!(completion, Completion::NotExecuted(_) | Completion::Indeterminate(_));
            let Err(why) = judge(&operation, completion, expected) else {
                position += 1;
                continue;
            };
            let is_client_wrong = self.mistakes.all().iter().any(|mistake| mistake.spoils_history);
            if !(has_failed || may_lag) || is_client_wrong || Instant::now() >= deadline {
                return Err(why);
            }
            if !std::mem::replace(&mut has_waited, true) {
                report(&printable(format!("{why}; trying again")))?;
            }
            if has_failed {
                client.reconnect().map_err(|error| error.to_string())?;
                if !operation.written_keys().is_empty() {
                    key += KEY_STEP;
                    position = 0;
                }
            }
            self.pause()?;
        }
        Ok((client, key))
    }

    fn pause(&self) -> Result<(), String> {
        thread::sleep(RETRY_PAUSE);
        self.nodes.supervise(None).map_err(|error| error.to_string())?;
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

    /// Kills a node, and restarts it. Meanwhile, the others must accept a write if the system claims that.
    fn replace(&self, node: NodeId, source: &Source) -> Result<(), String> {
        let roles = source.roles(source.nodes());
        let name = format!("{node}{}", roles.suffix(&[node.0]));
        let workload = source.workloads()[0];
        let has_spare = (source.nodes() > 2 || !roles.is_empty())
            && roles.can_spare(&[node.0])
            && self.config.serving() != [node];

        let killed = Instant::now();
        self.nodes.kill(node);
        if has_spare && source.survives_minority() && workload.has_clients() {
            let timeout = source.profile().recovery_timeout();
            let mut client = self.client(node, workload);
            let write = (workload.final_write)(0, "3".to_string());
            while let completion = client.perform(0, &write)
                && !completion.is_ok()
            {
                if killed.elapsed() > timeout {
                    return Err(printable(format!(
                        "killed {name}: no write succeeded within {} s: {completion}; if the system needs this node, say so in `survives`. \
 If it was not able to fail over yet, let `ready` wait for that",
                        timeout.as_secs()
                    )));
                }
                client.reconnect().map_err(|error| error.to_string())?;
                self.pause()?;
            }
            report(&format!("killed {name}: a write succeeded after {}", seconds(killed)))?;
        }

        let took = self.start_all()?;
        let description = &self.config.description;
        let serves = description.serves(node.0) && !description.only_leader_serves;
        let state = if serves { "it serves clients" } else { "all nodes are ready" };
        report(&format!("restarted {name}: {state} after {took}"))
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
    judge(operation, client.perform(0, operation), expected)
}

fn judge(
    operation: &Operation,
    completion: Completion,
    expected: Option<Json>,
) -> Result<(), String> {
    let key = operation.key_name();
    let what = match operation.names() {
        ("register", name @ ("read" | "delete")) => format!("{name} {key}"),
        ("register", "write") => format!("write {key} {}", operation.argument),
        ("register", _) => format!("cas {key} to {}", operation.argument[1]),
        (_, function) => format!("{function} {}", operation.invoked()),
    };
    let completion = match completion {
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

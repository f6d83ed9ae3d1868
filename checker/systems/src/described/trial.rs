//! `checker try`: uses a system once, and reports each step.

use std::cell::Cell;
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{fmt, io, thread};

use quorate_client::wire::NodeId;
use quorate_harness::load::FINAL_VALUE_PREFIX;
use serde_json::Value as Json;

use super::{Config, Described, EARLIER_DATA_ADVICE, Source};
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
use crate::workloads::{Completion, Workload};

mod client;

use client::TrialClient;

/// How long an operation may take.
const TIMEOUT: Duration = Duration::from_secs(2);
/// The keys of a workload differ by this from try to try. A write that has timed out may still change its key.
const KEY_STEP: usize = 100;
/// No workload of a trial uses this key.
const MARKED_KEY: usize = KEY_STEP - 1;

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
    /// The temporary directory cannot be created.
    Scratch(io::Error),
}

/// As [`try_system`]. `without_sandbox`: see [`Site`].
pub fn try_description(source: &Source, without_sandbox: bool) -> Result<(), TrialError> {
    let dir = Scratch::create("checker-try-").map_err(TrialError::Scratch)?;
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
            check_assertions(&assertions)
                .and(trial.explain(tried))
                .map_err(|why| trial.with_stack_trace(why))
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
        match self {
            TrialError::Step(why) | TrialError::Machine(why) => f.write_str(why),
            TrialError::Scratch(error) => error.fmt(f),
        }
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
        let description = source.description();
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
        let mistakes = self.nodes.client_mistakes();
        let lines = tried.err().into_iter().chain(mistakes.iter().map(ToString::to_string));
        let lines: Vec<String> = lines.collect();
        // Stray output and tracebacks do no harm to a run.
        if lines.len() == mistakes.len() && !mistakes.iter().any(|one| one.spoils_history) {
            return lines.iter().try_for_each(|line| report(line));
        }
        Err(lines.join("\n  "))
    }

    fn with_stack_trace(&self, why: String) -> String {
        match nodes::most_frequent_trace(&self.config.dir, &self.nodes.ids()) {
            // The error quotes the end of a node.
            Some(trace) if trace.count > self.nodes.ended().len() => {
                format!("{why}\n  {}", trace.to_string().replace('\n', "\n    "))
            }
            _ => why,
        }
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
        if let Some(commands) = self.nodes.system().features().test_commands {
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
        let mut are_separate = false;
        // Each workload has its own key, because an object cannot change its type.
        for (key, &workload) in workloads.iter().enumerate() {
            let (mut client, key) = self.try_workload(source, workload, key)?;
            if *workload == REGISTER {
                self.check_unmarked(source)?;
                are_separate = self.find_separate(source, key)?;
                if source.functions().contains(&"cas") {
                    client.check(&register::cas(key, Some("1"), "2"), None)?;
                    client.check(&register::read(key), Some("2".into()))?;
                    client.check_mismatch(&register::cas(key, Some("0"), "3"), "2")?;
                }
                if source.functions().contains(&"delete") {
                    client.check(&register::delete(key), None)?;
                    client.check(&register::read(key), Some(Json::Null))?;
                }
            }
        }
        self.read_digests()?;
        source.check_single_leader(&self.nodes)?;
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
        if workloads.contains(&&REGISTER) {
            self.mark_data(source)?;
        }
        self.check_running()?;
        if are_separate {
            return Err(String::from(
                "the nodes do not share their data, so each run would be invalid; \
                 add `nodes = 1`, or let them replicate",
            ));
        }
        Ok(())
    }

    /// Writes the values by which a later trial or run notices that the nodes have kept this data.
    fn mark_data(&self, source: &Source) -> Result<(), String> {
        let mut client = TrialClient::new(self, source, &REGISTER, NodeId(1));
        let keys =
            if *source.workloads()[0] == REGISTER { &[MARKED_KEY, 0][..] } else { &[MARKED_KEY] };
        for &key in keys {
            if !client.perform(&register::write(key, format!("{FINAL_VALUE_PREFIX}0")))?.is_ok() {
                break;
            }
        }
        Ok(())
    }

    /// Call it after a write, with which some stores first apply their old log.
    fn check_unmarked(&self, source: &Source) -> Result<(), String> {
        match TrialClient::new(self, source, &REGISTER, NodeId(1))
            .perform(&register::read(MARKED_KEY))?
        {
            Completion::Ok(Json::String(value)) if value.starts_with(FINAL_VALUE_PREFIX) => {
                self.mark_data(source)?;
                Err(EARLIER_DATA_ADVICE.to_string())
            }
            _ => Ok(()),
        }
    }

    /// Performs the operations of a workload. Returns the client and the key with which they have succeeded.
    fn try_workload<'a>(
        &'a self,
        source: &Source,
        workload: &'a Workload,
        mut key: usize,
    ) -> Result<(TrialClient<'a>, usize), String> {
        let mut client = TrialClient::new(self, source, workload, NodeId(1));
        client.check_all((workload.trial)(key))?;
        if std::mem::take(&mut client.has_indeterminate_write) {
            key += KEY_STEP;
            client.check_all((workload.trial)(key))?;
        }
        Ok((client, key))
    }

    /// Reports the field `digest` at each node. A failure does not end the trial.
    fn read_digests(&self) -> Result<(), String> {
        let Some(digests) = self.nodes.system().features().digests else { return Ok(()) };
        for id in self.nodes.ids() {
            match digests.digest(id) {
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

    /// Prints advice if a node still lacks the first value after the time of a failover. Returns
    /// whether the nodes then count as separate stores, which they do not if the system documents
    /// anomalies.
    fn find_separate(&self, source: &Source, key: usize) -> Result<bool, String> {
        let may_lag = !source.documented(REGISTER.name, &[], source.nodes()).is_empty();
        let timeout = if may_lag { TIMEOUT } else { TIMEOUT.max(source.failover()) };
        let started = Instant::now();
        for id in self.nodes.ids() {
            let mut client = self.client(id, &REGISTER);
            while client.perform(0, &register::read(key)) == Completion::DONE {
                if started.elapsed() > timeout {
                    let why = format!(
                        "{id} does not have the value of k{key} after {} s: if the nodes do not \
                         replicate writes, add `nodes = 1`",
                        timeout.as_secs()
                    );
                    return report(&why).map(|()| !may_lag);
                }
                thread::sleep(Duration::from_millis(20));
            }
        }
        Ok(false)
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
            let write = (workload.final_write)(0, "3".to_string());
            let completion = TrialClient::new(self, source, workload, node).perform(&write)?;
            if !completion.is_ok() {
                return Err(printable(format!(
                    "killed {name}: no write succeeded within {} s: {completion}. If it was not able to fail over yet, let `ready` wait for that; \
                     if the system needs this node, say so in `survives`, and no run will test its failover",
                    killed.elapsed().min(source.profile().recovery_timeout()).as_secs()
                )));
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

fn report(step: &str) -> Result<(), String> {
    stdio::print(format_args!("{step}\n")).map_err(|error| error.to_string())
}

fn seconds(since: Instant) -> String {
    format!("{:.1} s", since.elapsed().as_secs_f64())
}

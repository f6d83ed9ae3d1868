//! Records which nodes claim to lead: reads the status of every node ten times a second and writes
//! changes.
//!
//! ```text
//! {"time":52169000,"node":1,"group":0,"leads":true,"ballot":"b1.1p3"}    the new claim of the node
//! {"time":1375526000,"node":2,"answers":false}                           the node does not reply
//! ```
//! Times are nanoseconds from the start of the run to the reply. Two nodes may claim to lead at the
//! same time without a violation, because a leader may not yet know that it was replaced.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::Instant;

use quorate_client::wire::NodeId;
use quorate_harness::nodes::{Ballot, Nodes, Replica, StatusReader};
use quorate_lab::lock::lock;
use serde_json::json;

use super::narrator::Narrator;
use crate::run::context::RunContext;
use crate::run::replicas::digests::Digests;

/// A new leader of etcd reports the term of its predecessor for a moment. Its claim waits this long for its own term.
const OLD_TERM_NS_MAX: u64 = 500_000_000;

/// The latest claims of all nodes. Faults, the narration and the file all take their leaders from here.
pub(crate) struct Leaders {
    started: Instant,
    narrator: Option<Arc<Narrator>>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    file: Option<File>,
    error: Option<io::Error>,
    nodes: BTreeMap<NodeId, Known>,
    /// The first node that has claimed each term.
    terms: BTreeMap<u64, NodeId>,
}

impl Leaders {
    pub(crate) fn new(started: Instant, narrator: Option<Arc<Narrator>>) -> Leaders {
        Leaders { started, narrator, state: Mutex::default() }
    }

    /// Reads the status of all nodes. Returns the leader with the highest ballot, and then with the latest claim.
    pub(crate) fn find(&self, nodes: &Nodes, group: u64) -> Option<NodeId> {
        for id in nodes.ids() {
            self.add(id, Instant::now(), nodes.status(id));
        }
        self.current(group).map(|(id, _)| id)
    }

    /// The same by the latest readings, with its ballot.
    pub(crate) fn current(&self, group: u64) -> Option<(NodeId, Ballot)> {
        let state = lock(&self.state);
        let claims = state.nodes.iter().filter_map(|(id, known)| {
            let (leads, ballot) = known.groups.get(&group)?;
            leads.then(|| (Ballot::parse(ballot), known.changed_ns, *id))
        });
        claims.max().map(|(ballot, _, id)| (id, ballot))
    }

    fn add(&self, id: NodeId, requested: Instant, reply: Option<Vec<Replica>>) {
        let time = self.started.elapsed().as_nanos() as u64;
        let State { file, error, nodes, terms } = &mut *lock(&self.state);
        let known = nodes.entry(id).or_default();
        if known.requested > Some(requested) {
            return;
        }
        known.requested = Some(requested);

        for Replica { group, ballot, .. } in reply.iter().flatten().filter(|replica| replica.leads)
        {
            if let Ballot::Term(term) = Ballot::parse(ballot)
                && *terms.entry(term).or_insert(id) != id
                && time < *known.old_terms_ns.entry(term).or_insert(time) + OLD_TERM_NS_MAX
            {
                return;
            }
            if let Some(narrator) = &self.narrator
                && known.groups.get(group) != Some(&(true, ballot.clone()))
            {
                narrator.add_leader(time, id, *group, ballot);
            }
        }
        let lines = known.update(id, time, reply);
        if let Some(Err(failure)) = file.as_mut().map(|file| file.write_all(lines.as_bytes())) {
            error.get_or_insert(failure);
        }
    }
}

/// Observes the nodes until it is finished or dropped.
pub(crate) struct Observer {
    leaders: Arc<Leaders>,
    is_over: Arc<AtomicBool>,
    /// One thread per node, because a paused node must not delay the others.
    threads: Vec<JoinHandle<()>>,
}

impl Observer {
    /// Starts to record the claims of the nodes in `file`. If `collects_digests`, also their digests.
    /// Fails if the file, a socket or a thread cannot be created.
    pub(crate) fn start(
        context: &RunContext<'_>,
        leaders: &Arc<Leaders>,
        collects_digests: bool,
        file: &Path,
    ) -> io::Result<Observer> {
        let RunContext { policy, nodes, digests, .. } = *context;
        lock(&leaders.state).file = Some(File::create(file)?);
        let interval = policy.pace.status_interval;

        let mut observer =
            Observer { leaders: leaders.clone(), is_over: Arc::default(), threads: Vec::new() };
        for id in nodes.ids() {
            let mut status = nodes.system().status_reader()?;
            if collects_digests {
                status = collecting(status, digests.clone());
            }
            let leaders = leaders.clone();
            let is_over = observer.is_over.clone();
            observer.threads.push(thread::Builder::new().spawn(move || {
                while !is_over.load(Ordering::Relaxed) {
                    let requested = Instant::now();
                    leaders.add(id, requested, status(id));
                    thread::sleep(interval.saturating_sub(requested.elapsed()));
                }
            })?);
        }
        Ok(observer)
    }

    /// Stops the observation. Fails if a change could not be written to the file.
    pub(crate) fn finish(mut self) -> io::Result<()> {
        self.is_over.store(true, Ordering::Relaxed);
        let join = |thread: JoinHandle<_>| thread.join().expect("observers do not panic");
        self.threads.drain(..).for_each(join);
        lock(&self.leaders.state).error.take().map_or(Ok(()), Err)
    }
}

impl Drop for Observer {
    fn drop(&mut self) {
        self.is_over.store(true, Ordering::Relaxed);
    }
}

/// Returns a reader that also adds each digest to `digests`.
fn collecting(mut status: StatusReader, digests: Arc<Mutex<Digests>>) -> StatusReader {
    Box::new(move |id| {
        let replicas = status(id)?;
        replicas.iter().for_each(|replica| lock(&digests).add_replica(id, replica));
        Some(replicas)
    })
}

/// The last known state of a node.
#[derive(Default)]
struct Known {
    /// Whether the node claims to lead, and its ballot, by group.
    groups: BTreeMap<u64, (bool, String)>,
    is_silent: bool,
    changed_ns: u64,
    /// When its status was requested. The reply to an earlier request may come later.
    requested: Option<Instant>,
    /// When it first claimed each term of another node.
    old_terms_ns: BTreeMap<u64, u64>,
}

impl Known {
    /// Updates the state and returns a line for each change.
    fn update(&mut self, id: NodeId, time: u64, reply: Option<Vec<Replica>>) -> String {
        let (node, mut lines) = (id.0, String::new());
        let Some(replicas) = reply else {
            if !self.is_silent {
                lines = format!(r#"{{"time":{time},"node":{node},"answers":false}}"#) + "\n";
            }
            // After a silence, the next reply is written completely.
            self.groups.clear();
            self.is_silent = true;
            return lines;
        };
        self.is_silent = false;
        for Replica { group, leads, ballot, .. } in replicas {
            let claim = (leads, ballot);
            if self.groups.get(&group) == Some(&claim) {
                continue;
            }
            let ballot = json!(claim.1);
            lines += &format!(
                r#"{{"time":{time},"node":{node},"group":{group},"leads":{leads},"ballot":{ballot}}}"#
            );
            lines.push('\n');
            self.groups.insert(group, claim);
            self.changed_ns = time;
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use quorate_harness::load::Recorder;

    use super::*;

    #[test]
    fn narration_has_each_new_leader_but_neither_an_old_reply_nor_an_old_term() {
        let dir = tempfile::tempdir().expect("a directory");
        let recorder = Recorder::create(&dir.path().join("history")).expect("ours");
        let narrator = Arc::new(Narrator::new(true, false, false));
        let leaders = Leaders::new(recorder.started(), Some(narrator.clone()));
        for (node, at_s, term) in [(2, 1, "3"), (2, 0, "2"), (3, 2, "3"), (3, 3, "4"), (3, 4, "4")]
        {
            let ballot = term.to_string();
            let claim =
                Replica { group: 0, leads: true, votes: true, ballot, applied: 0, digest: None };
            let requested = recorder.started() + std::time::Duration::from_secs(at_s);
            leaders.add(NodeId(node), requested, Some(vec![claim]));
        }
        let lines = narrator.finish(&recorder);
        let texts = Vec::from_iter(lines.iter().map(|line| &line[12..]));
        assert_eq!(texts, ["n2 leads, with term 3", "n3 leads, with term 4"]);
    }

    #[test]
    fn only_changes_are_written_and_everything_after_a_silence() {
        let mut known = Known::default();
        let mut update = |time, claim: Option<(bool, &str)>| {
            let replica = |(leads, ballot): (bool, &str)| {
                let ballot = ballot.to_string();
                vec![Replica { group: 0, leads, votes: true, ballot, applied: time, digest: None }]
            };
            known.update(NodeId(2), time, claim.map(replica))
        };
        let leads = "{\"time\":1,\"node\":2,\"group\":0,\"leads\":true,\"ballot\":\"b1.2\"}\n";
        assert_eq!(update(1, Some((true, "b1.2"))), leads);
        assert_eq!(update(2, Some((true, "b1.2"))), "");
        assert!(update(3, Some((false, "b1.2"))).contains("\"leads\":false"));
        assert!(update(4, Some((false, "b2.1"))).contains("\"ballot\":\"b2.1\""));
        assert_eq!(update(5, None), "{\"time\":5,\"node\":2,\"answers\":false}\n");
        assert_eq!(update(6, None), "");
        assert!(update(7, Some((false, "b2.1"))).contains("\"time\":7"));
    }
}

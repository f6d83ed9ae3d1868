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
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_lab::internal::lock::lock;
use serde_json::json;

use super::context::RunContext;
use super::digests::Digests;
use super::narrator::Narrator;
use crate::nodes::{Replica, StatusReader};

/// Observes the nodes until it is finished or dropped.
pub(super) struct Observer {
    is_over: Arc<AtomicBool>,
    /// One thread per node, because a paused node must not delay the others.
    threads: Vec<JoinHandle<io::Result<()>>>,
}

impl Observer {
    /// Starts to record the claims of the nodes in `file`. In a seed of a search, also collects their digests.
    /// Fails if the file, a socket or a thread cannot be created.
    pub fn start(context: &RunContext<'_>, file: &Path) -> io::Result<Observer> {
        let RunContext { plan, policy, nodes, recorder, digests, .. } = *context;
        let file = Arc::new(File::create(file)?);
        let started = recorder.started();
        let interval = policy.pace.status_interval;

        let mut observer = Observer { is_over: Arc::default(), threads: Vec::new() };
        for id in nodes.ids() {
            let mut status = nodes.system().status_reader()?;
            if plan.has_audits() {
                status = collecting(status, digests.clone());
            }
            if let Some(narrator) = context.narrator
                && context.profile.finds_leader
            {
                status = narrating(status, narrator.clone(), started);
            }
            let file = file.clone();
            let is_over = observer.is_over.clone();
            let watch = move || watch(id, status, started, interval, &file, &is_over);
            observer.threads.push(thread::Builder::new().spawn(watch)?);
        }
        Ok(observer)
    }

    /// Stops the observation. Fails if a change could not be written to the file.
    pub fn finish(mut self) -> io::Result<()> {
        self.is_over.store(true, Ordering::Relaxed);
        let join = |thread: JoinHandle<_>| thread.join().expect("observers do not panic");
        self.threads.drain(..).try_for_each(join)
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

/// Returns a reader for one node that also passes each new claim to lead to `narrator`.
fn narrating(mut status: StatusReader, narrator: Arc<Narrator>, started: Instant) -> StatusReader {
    let mut earlier = Vec::new();
    Box::new(move |id| {
        let replicas = status(id);
        let leading = replicas.iter().flatten().filter(|replica| replica.leads);
        let claims = Vec::from_iter(leading.map(|replica| (replica.group, replica.ballot.clone())));
        for (group, ballot) in claims.iter().filter(|claim| !earlier.contains(*claim)) {
            narrator.add_leader(started.elapsed().as_nanos() as u64, id, *group, ballot);
        }
        earlier = claims;
        replicas
    })
}

fn watch(
    id: NodeId,
    mut status: StatusReader,
    started: Instant,
    interval: Duration,
    file: &File,
    is_over: &AtomicBool,
) -> io::Result<()> {
    let mut known = Known::default();
    while !is_over.load(Ordering::Relaxed) {
        let requested = Instant::now();
        let reply = status(id);
        let time = started.elapsed().as_nanos() as u64;
        let lines = known.update(id, time, reply);
        if !lines.is_empty() {
            // One write, so that lines of different threads do not mix.
            (&*file).write_all(lines.as_bytes())?;
        }
        thread::sleep(interval.saturating_sub(requested.elapsed()));
    }
    Ok(())
}

/// The last known state of a node.
#[derive(Default)]
struct Known {
    /// Whether the node claims to lead, and its ballot, by group.
    groups: BTreeMap<u64, (bool, String)>,
    is_silent: bool,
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
            *self = Known { is_silent: true, ..Known::default() };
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
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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

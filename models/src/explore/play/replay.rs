//! Runs the first steps of a scenario. A cache of earlier results keeps that short, however long
//! the scenario grows.

use super::journal::Journal;
use crate::hash::hash_of;
use crate::scenario::{Cluster, Failure, Scenario, execute};
use std::collections::VecDeque;
use std::mem;

/// A cluster after the first steps of a scenario.
#[derive(Clone)]
pub(crate) struct Replay {
    pub done: usize,
    /// A hash of those steps.
    hash: u64,
    pub cluster: Cluster,
    pub journal: Journal,
}

/// The cache. In both queues, the oldest replay leaves first.
#[derive(Default)]
pub(crate) struct Replays {
    /// The latest results, from which time goes on.
    recent: VecDeque<Replay>,
    /// The replays after every [`CHECKPOINT_STEPS`], from which a user goes back.
    checkpoints: VecDeque<Replay>,
}

const RECENT_MAX: usize = 8;
const CHECKPOINTS_MAX: usize = 40;
const CHECKPOINT_STEPS: usize = 100;

impl Replays {
    /// Runs `wanted` steps, or those before the first that fails. The replay is none if that is the
    /// first.
    pub(crate) fn until(
        &mut self,
        scenario: &Scenario,
        wanted: usize,
    ) -> (Option<Replay>, Option<Failure>) {
        let hashes = prefix_hashes(scenario, wanted);
        let is_prefix = |replay: &&Replay| hashes.get(replay.done) == Some(&replay.hash);
        let known = self.recent.iter().chain(&self.checkpoints).filter(is_prefix);
        let (first, mut cluster, mut journal) =
            match known.max_by_key(|replay| replay.done).cloned() {
                Some(replay) if replay.done == wanted => return (Some(replay), None),
                Some(Replay { done, cluster, journal, .. }) => (done, Some(cluster), journal),
                None => (0, None, Journal::default()),
            };

        for before in first..wanted {
            let step = scenario.step(before);
            if let Err(failure) = execute(&mut cluster, step.command) {
                // The cluster may be half changed.
                let replay = if before == 0 { None } else { self.until(scenario, before).0 };
                return (replay, Some(failure));
            }
            let cluster = cluster.as_mut().expect("the first step creates it");
            let events = mem::take(&mut cluster.events);
            if !step.is_given {
                journal.add_step(&step, &events, cluster);
            }
            let done = before + 1;
            if done.is_multiple_of(CHECKPOINT_STEPS) {
                let replay = Replay {
                    done,
                    hash: hashes[done],
                    cluster: cluster.clone(),
                    journal: journal.clone(),
                };
                push_bounded(&mut self.checkpoints, replay, CHECKPOINTS_MAX);
            }
        }

        let replay =
            cluster.map(|cluster| Replay { done: wanted, hash: hashes[wanted], cluster, journal });
        if let Some(replay) = &replay {
            push_bounded(&mut self.recent, replay.clone(), RECENT_MAX);
        }
        (replay, None)
    }
}

/// Appends an item, and removes the oldest if there are more than `length_max`.
pub(super) fn push_bounded<T>(queue: &mut VecDeque<T>, item: T, length_max: usize) {
    if queue.len() == length_max {
        queue.pop_front();
    }
    queue.push_back(item);
}

/// The hashes of the first 0 to `count` steps.
fn prefix_hashes(scenario: &Scenario, count: usize) -> Vec<u64> {
    let mut hashes = vec![0];
    for done in 0..count {
        let step = scenario.step(done);
        hashes.push(hash_of(&(hashes[done], step.command, step.is_given)));
    }
    hashes
}

//! Waits until the replicas of a description with the field `digest` have reached one position, at which
//! their data is compared. A replica that has skipped a write may never reach the position of the others.
//!
//! Positions are texts without an order, and they may advance even without a load.
//!
//! The wait lasts up to the recovery time. A replica that stays at another position than the others
//! breaks the rule `replica-behind`, and the run is crashed. If the command fails at a node, or a
//! node shares no position with another, the run is vacuous by the rule `final-check-missing`. That
//! happens, for example, if a position contains the name of its node.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_lab::lock::lock;

use super::{FinalChecks, INTERRUPTED_WAIT, TIMEOUT};
use crate::error::Error;
use crate::run::replicas::digests;
use crate::verdict::record::Fact;

/// The pause between two rounds grows, because each round may start processes.
const PAUSE_MIN: Duration = Duration::from_millis(200);
const PAUSE_MAX: Duration = Duration::from_secs(2);

/// A slow command must not use up the time before its replica is read again.
const ROUNDS_MIN: usize = 3;

pub(super) fn compare(checks: &FinalChecks<'_>) -> Result<(), Error> {
    let context = checks.context;
    let timeout =
        if checks.ignores_interrupt { INTERRUPTED_WAIT } else { context.policy.recovery_timeout };
    let started = Instant::now();
    let mut replicas = Replicas::default();
    for round in 1.. {
        if checks.is_cancelled() || !context.nodes.given_up().is_empty() {
            return Ok(());
        }
        let waited = started.elapsed();
        for id in context.nodes.ids() {
            if let Some(position) = digests::read_position(context, id) {
                replicas.add(id, position, waited);
            }
        }
        if lock(context.digests).has_difference() {
            digests::record_differences(context);
            return Ok(());
        }

        // A command that works at no node is wrong, and needs no time to recover.
        let is_late = waited >= timeout || (waited >= TIMEOUT && replicas.groups().is_empty());
        if replicas.are_settled() || (is_late && round >= ROUNDS_MIN) {
            break;
        }
        // A node may find the damage of its disk only now.
        context.nodes.supervise(None)?;
        thread::sleep((waited / 4).clamp(PAUSE_MIN, PAUSE_MAX));
    }

    match replicas.fact(timeout) {
        lag @ Fact::ReplicasLag { .. } => checks.add_failure(lag),
        fact => context.facts.add(fact),
    }
    Ok(())
}

/// The reports of the nodes since the final operations.
#[derive(Default)]
struct Replicas {
    progress: BTreeMap<NodeId, Progress>,
    /// The errors of the latest round.
    errors: BTreeMap<NodeId, String>,
}

#[derive(Default)]
struct Progress {
    positions: BTreeSet<String>,
    latest: String,
    /// The times of the first and the last report of `latest`.
    since: Duration,
    until: Duration,
}

/// Replicas that must have the same data; at least one.
#[derive(Default)]
struct Group<'a>(BTreeMap<NodeId, &'a Progress>);

impl Replicas {
    fn add(&mut self, id: NodeId, position: Result<String, String>, time: Duration) {
        let position = match position {
            Ok(position) => position,
            Err(error) => {
                self.errors.insert(id, error);
                return;
            }
        };
        self.errors.remove(&id);

        let progress = self.progress.entry(id).or_default();
        if progress.latest != position {
            progress.positions.insert(position.clone());
            progress.latest = position;
            progress.since = time;
        }
        progress.until = time;
    }

    fn groups(&self) -> Vec<Group<'_>> {
        let mut groups: BTreeMap<_, Group<'_>> = BTreeMap::new();
        for (id, progress) in &self.progress {
            groups.entry(group_name(&progress.latest)).or_default().0.insert(*id, progress);
        }
        groups.into_values().collect()
    }

    fn are_settled(&self) -> bool {
        self.errors.is_empty() && self.groups().iter().all(Group::has_common_position)
    }

    fn fact(&self, timeout: Duration) -> Fact {
        let mut groups = self.groups();
        groups.retain(|group| !group.has_common_position());
        if let Some(group) = groups.iter().find(|group| group.has_stuck_replica(timeout / 2)) {
            let detail = format!(
                "replicas differ in progress {} s after healing; their digests show {}",
                timeout.as_secs(),
                group.describe()
            );
            return Fact::ReplicasLag { detail };
        }

        let detail = if let Some(error) = self.errors.values().next() {
            format!("{error}; correct the command, or let it be empty on a node without data")
        } else if self.progress.len() < 2 {
            String::from("`digest` runs on fewer than two nodes; correct the field, or remove it")
        } else if let Some(group) = groups.iter().find(|group| group.compared() < group.0.len()) {
            format!(
                "`digest` shows {}; replicas must print the same position, which must not name the node",
                group.describe()
            )
        } else {
            return Fact::ReplicasCompared;
        };
        Fact::ReplicasNotCompared { detail }
    }
}

impl Group<'_> {
    /// Pairs would not suffice: two replicas may be stuck at the same position.
    fn has_common_position(&self) -> bool {
        let mut positions = self.0.values().flat_map(|replica| &replica.positions);
        self.0.len() > 1 && positions.any(|position| self.reports_of(position) == self.0.len())
    }

    /// Without a common position: whether that is because some replica has not moved for `duration`.
    fn has_stuck_replica(&self, duration: Duration) -> bool {
        // Positions that name their node differ in a sound system, too.
        let numbers = self.0.values().filter_map(|replica| first_number(&replica.latest));
        let are_comparable = self.compared() > 0 || BTreeSet::from_iter(numbers).len() > 1;
        are_comparable && self.0.values().any(|replica| replica.until - replica.since >= duration)
    }

    /// Number of the replicas that have shared a position with another one.
    fn compared(&self) -> usize {
        let is_shared = |position: &String| self.reports_of(position) > 1;
        self.0.values().filter(|replica| replica.positions.iter().any(is_shared)).count()
    }

    fn reports_of(&self, position: &str) -> usize {
        self.0.values().filter(|replica| replica.positions.contains(position)).count()
    }

    fn describe(&self) -> String {
        let parts = self.0.iter().map(|(id, replica)| format!("n{} at {:?}", id.0, replica.latest));
        Vec::from_iter(parts).join(", ")
    }
}

/// The name at the start of a position such as `shard2 17`.
fn group_name(position: &str) -> Option<&str> {
    let (word, _) = position.split_once(' ')?;
    let is_name = word.starts_with(char::is_alphabetic)
        && word.chars().all(|letter| letter.is_alphanumeric() || "-_".contains(letter));
    is_name.then_some(word)
}

fn first_number(position: &str) -> Option<u64> {
    position.split([' ', ',']).find_map(|word| word.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `rounds`: the positions of all nodes, every 15 s. At `!`, the command fails.
    fn fact(rounds: [&str; 3]) -> Fact {
        let mut replicas = Replicas::default();
        for (time_s, round) in [0, 15, 30].into_iter().zip(rounds) {
            for (node, text) in (1..).zip(round.split('|').map(String::from)) {
                let position = if text == "!" { Err(text) } else { Ok(text) };
                replicas.add(NodeId(node), position, Duration::from_secs(time_s));
            }
        }
        replicas.fact(Duration::from_secs(30))
    }

    #[test]
    fn replicas_may_catch_up_keep_moving_or_form_groups() {
        for rounds in [
            ["9|9|!", "9|9|5", "9|9|9"],
            ["1|1|2", "3|4|4", "5|6|7"],
            ["shard1 9|shard1 9|shard2 5|shard2 5"; 3],
        ] {
            assert_eq!(fact(rounds), Fact::ReplicasCompared, "{rounds:?}");
        }
    }

    #[test]
    fn replica_that_stays_behind_is_reported() {
        for rounds in [
            ["revision 466|revision 466|revision 465"; 3],
            ["0/1F|0/1F|0/1F|0/1A|0/1A"; 3],
            ["9|0"; 3],
            ["9|5|!"; 3],
            ["9|5|5", "9|9|5", "9|9|5"],
            ["6|7|5", "8|9|5", "10|11|5"],
            ["shard1 9|shard1 9|shard2 5|shard2 4"; 3],
        ] {
            assert!(matches!(fact(rounds), Fact::ReplicasLag { .. }), "{rounds:?}");
        }
    }

    #[test]
    fn replica_without_a_shared_position_is_not_compared() {
        for rounds in [
            ["9|9|!"; 3],
            ["9"; 3],
            ["n1 9|n2 9|n3 9"; 3],
            ["9 n1|9 n2|9 n3"; 3],
            ["1|1|2", "3|3|4", "5|5|6"],
        ] {
            assert!(matches!(fact(rounds), Fact::ReplicasNotCompared { .. }), "{rounds:?}");
        }
    }
}

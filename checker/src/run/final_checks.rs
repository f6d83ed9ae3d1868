//! Final checks of a run: heal everything, read every key, and compare the replicas.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;

use super::context::RunContext;
use super::final_restart;
use crate::client::Access;
use crate::error::Error;
use crate::interrupts::Interrupts;
use crate::load::FINAL_READERS;
use crate::load::Process;
use crate::nodes::{self, Replica};
use crate::verdict::outcome::LoadResults;
use crate::workloads::{Completion, Function, Operation, Origin};

mod settled;

/// How long a healed cluster may take to reply to a read, or to bring all replicas up to date.
const RECOVERY: Duration = Duration::from_secs(10);

/// The most tries of a final operation whose outcome is unknown.
const UNKNOWN_TRIES: u64 = 10;

/// Extra time per group for a change of members, because groups are changed one after another.
const CHANGE_TIME_PER_GROUP: Duration = Duration::from_millis(500);

/// Results of the final checks.
#[derive(Debug, Default)]
pub(crate) struct FinalChecks {
    /// Checks that were interrupted or had no clear result; one sentence each.
    pub failed: Vec<String>,
    /// Nodes that ended unexpectedly, did not recover or did not catch up, and operations that failed
    /// after healing; one sentence each.
    pub broken: Vec<String>,
    /// Replicas that applied the same number of entries but have different states.
    pub diverged: Vec<String>,
    /// Whether the states of all replicas were compared at the same number of applied entries.
    pub are_compared: bool,
    /// Number of successful final reads.
    pub reads: u64,
    /// Number of final processes that have retired.
    pub retired: u64,
}

/// Heals the cluster and checks it. An interrupt cancels the checks, unless it already ended the
/// load: then the next interrupt ends the program. Fails if no socket can be opened.
pub(crate) fn run(
    context: &RunContext<'_>,
    load: &LoadResults,
    interrupts: &Interrupts,
) -> Result<FinalChecks, Error> {
    let mut final_checks = FinalChecks::default();
    if context.nodes.system().breach().is_some() {
        return Ok(final_checks);
    }
    // Nobody who has interrupted a run wants to sit through the wait before its final reads.
    let came_before = interrupts.received() && context.settings.workload.hooks.settling.is_none();
    let is_cancelled = || interrupts.received() && !came_before;
    context.proxy.heal();
    // The verdict already contains nodes that ended unexpectedly. Restart them to read their data.
    if !load.ended.is_empty() && context.settings.workload.is_of_maelstrom() {
        // Such a node has no data.
        return Ok(final_checks);
    }
    context.nodes.forget_ended();
    let started = context.nodes.start_all_or_cancel(&|_, _| is_cancelled());
    if !final_checks.may_go_on(context, started)? {
        return Ok(final_checks);
    }
    context.recorder.note("all is healed");
    // Before the reads, so that they depend on the new disk.
    final_checks.broken.extend(unfinished_change(context, &is_cancelled).map(|NodeId(id)| {
        format!(
            "the change of member {id} has failed, although all is healed; see nodes/members.log"
        )
    }));
    // After a failure, a further fault would only blur its traces.
    let is_sound = load.ended.is_empty() && !load.is_violated && final_checks.broken.is_empty();
    if is_sound && !came_before && context.nodes.given_up().is_empty() {
        let restarted = final_restart::run(context, &is_cancelled);
        if !final_checks.may_go_on(context, restarted)? {
            return Ok(final_checks);
        }
    }
    let (settings, workload) = (context.settings, context.settings.workload);
    // Maelstrom has no final operations in its other workloads. After a restart, they show what was lost.
    let has_restarts = final_restart::harshest(settings).is_some();
    if let Some(settling) = &workload.hooks.settling {
        settled::read(context, settling, &is_cancelled, &mut final_checks)?;
    } else if !workload.is_of_maelstrom()
        || workload.final_read.is_some() && (settings.as_maelstrom.is_none() || has_restarts)
    {
        read_and_write(context, &is_cancelled, &mut final_checks)?;
    }
    if context.profile.reports_digests && context.nodes.given_up().is_empty() {
        compare(context, &is_cancelled, &mut final_checks);
    }
    let ended = context.nodes.ended().into_iter();
    final_checks.broken.extend(ended.map(|(id, status)| {
        format!("node {} ended unexpectedly after the load: {status}; see its log", id.0)
    }));
    if is_cancelled() {
        final_checks.failed.push(String::from("interrupted before the final checks were complete"));
    }
    Ok(final_checks)
}

/// Reads every key through every node, and then writes.
fn read_and_write(
    context: &RunContext<'_>,
    is_cancelled: &dyn Fn() -> bool,
    final_checks: &mut FinalChecks,
) -> Result<(), Error> {
    let (mut failed_reads, given_up) = (Vec::new(), context.nodes.given_up());
    let ids = context.nodes.ids().into_iter().enumerate();
    for (position, id) in ids.filter(|(_, id)| given_up.iter().all(|(other, _)| other != id)) {
        failed_reads.extend(read_all(context, position, id, is_cancelled, final_checks)?);
    }
    let (unproven, regressed): (Vec<_>, Vec<_>) =
        failed_reads.into_iter().partition(|(function, _)| never_succeeded(context, function));
    final_checks.broken.extend(regressed.into_iter().map(|(_, why)| why));
    write_to_groups(context, is_cancelled, final_checks)?;
    // The writes have shown whether the system serves other operations.
    for (function, why) in unproven {
        match final_checks.broken.is_empty() {
            true => final_checks.failed.push(blame_client(function, &why)),
            false => final_checks.broken.push(why),
        }
    }
    // A queue that may deliver at any time must be empty at the end.
    let read = context.settings.workload.final_read.map(|read| read(0));
    if read.is_some_and(|read| read.function.origin == Origin::Final)
        && final_checks.broken.is_empty()
    {
        let failed = read_all(context, 0, NodeId(1), is_cancelled, final_checks)?;
        final_checks
            .failed
            .extend(failed.filter(|_| final_checks.failed.is_empty()).map(|(_, why)| why));
    }
    Ok(())
}

impl FinalChecks {
    /// Takes the result of a start. Returns whether enough nodes run.
    fn may_go_on(
        &mut self,
        context: &RunContext<'_>,
        started: Result<(), nodes::Error>,
    ) -> Result<bool, Error> {
        use nodes::Error::{Cancelled, Ended, NotReady};
        context.record_notes();
        match started {
            Ok(()) => {
                let is_whole = context.nodes.given_up().is_empty();
                return Ok(is_whole
                    || context.profile.survives_minority && context.nodes.has_quorum_left());
            }
            Err(error @ (Ended { .. } | NotReady { .. })) => self.broken.push(error.to_string()),
            Err(error @ Cancelled) => self.failed.push(error.to_string()),
            Err(error) => return Err(error.into()),
        }
        Ok(false)
    }
}

/// Whether the client of a described system may lack `function`. No recovery can be expected of
/// operations that never worked.
fn never_succeeded(context: &RunContext<'_>, function: &Function) -> bool {
    context.settings.system.is_some() && context.recorder.totals().ok.of(function.name) == 0
}

/// Adds the remedy to the failure of a function that never succeeded.
fn blame_client(Function { name, .. }: &Function, why: &str) -> String {
    format!("{why}; no {name} succeeded in the whole run: check that the client supports `{name}`")
}

/// Waits until no change of members is in progress. Returns its node if that takes too long.
fn unfinished_change(context: &RunContext<'_>, is_cancelled: &dyn Fn() -> bool) -> Option<NodeId> {
    let groups = context.nodes.system().groups().len() as u32;
    let deadline = Instant::now() + RECOVERY + CHANGE_TIME_PER_GROUP * groups;
    loop {
        let can_end = || !is_cancelled() && context.nodes.given_up().is_empty();
        let node = context.nodes.changing().filter(|_| can_end())?;
        if Instant::now() >= deadline {
            return Some(node);
        }
        thread::sleep(Duration::from_millis(20));
    }
}

/// Reads every key through a client that starts at the node `id`. Clients of Quorate ignore this,
/// and find the leader. Stops at the first failed read. Returns its function and its error, unless
/// the client program caused it.
fn read_all(
    context: &RunContext<'_>,
    position: usize,
    id: NodeId,
    is_cancelled: &dyn Fn() -> bool,
    final_checks: &mut FinalChecks,
) -> Result<Option<(&'static Function, String)>, Error> {
    let mut client = FinalClient::new(context, position, final_checks)?;
    let keys =
        (0..context.recorder.keys(context.settings.keys)).chain(context.recorder.background_keys());
    for key in keys.take_while(|_| !is_cancelled()) {
        let Some(read) = context.settings.workload.final_read.map(|read| read(key)) else { break };
        match client.perform(|_| read.clone(), final_checks)? {
            completion if completion.is_ok() => final_checks.reads += 1,
            completion => {
                let name = read.key_name();
                let why = format!("final read of {name} by client {} failed: {completion}", id.0);
                // The other keys would probably time out, too.
                if !client.is_at_fault {
                    return Ok(Some((read.function, why)));
                }
                final_checks.failed.push(why);
                break;
            }
        }
    }
    Ok(None)
}

/// Writes to one key of each group, because reads do not use the log and so cannot show that it
/// still works. Runs after all reads: an earlier write could hide a lost one.
fn write_to_groups(
    context: &RunContext<'_>,
    is_cancelled: &dyn Fn() -> bool,
    final_checks: &mut FinalChecks,
) -> Result<(), Error> {
    let mut client = FinalClient::new(context, 0, final_checks)?;
    let mut written = BTreeSet::new();
    for key in 0..context.settings.keys {
        if is_cancelled() || !final_checks.broken.is_empty() {
            break;
        }
        let write = |tries| match tries {
            0 => (context.settings.workload.final_write)(key, format!("final.{key}")),
            _ => (context.settings.workload.final_write)(key, format!("final.{key}.{tries}")),
        };
        let name = write(0).key_name();
        if !written.insert(context.nodes.system().group_of(&name)) {
            continue;
        }
        let completion = client.perform(write, final_checks)?;
        if !completion.is_ok() {
            let why = format!("final write of {name} failed: {completion}");
            let (keys, function) = (context.settings.keys, write(0).function);
            // Transactions that only read have the same function.
            let never_wrote = context.settings.system.is_some()
                && context.recorder.keys_without_write(keys).len() == keys;
            if never_succeeded(context, function) {
                final_checks.failed.push(blame_client(function, &why));
            } else if never_wrote || client.is_at_fault {
                final_checks.failed.push(why);
            } else {
                final_checks.broken.push(why);
            }
        }
    }
    Ok(())
}

/// A client for final operations.
struct FinalClient<'a, 'b> {
    context: &'b RunContext<'a>,
    /// The position of its first node.
    position: usize,
    process: Process<'a>,
    /// Whether a mistake of a client program caused the latest failure.
    is_at_fault: bool,
}

impl<'a, 'b> FinalClient<'a, 'b> {
    fn new(
        context: &'b RunContext<'a>,
        position: usize,
        final_checks: &FinalChecks,
    ) -> Result<Self, Error> {
        let process = process(context, position, final_checks.retired)?;
        Ok(FinalClient { context, position, process, is_at_fault: false })
    }

    /// Performs an operation, and repeats it for up to [`RECOVERY`] if a healthy system may fail it.
    /// `request`: creates the operation from the number of earlier tries.
    fn perform(
        &mut self,
        request: impl Fn(u64) -> Operation,
        final_checks: &mut FinalChecks,
    ) -> Result<Completion, Error> {
        let (system, deadline) = (self.context.nodes.system(), Instant::now() + RECOVERY);
        // Other systems and their clients may fail single operations at any time.
        let is_described = self.context.settings.system.is_some();
        let mut tries = 0;
        loop {
            let (request, lost) = (request(tries), system.operations_lost_by_clients());
            let completion = self.process.run(&request);
            self.is_at_fault = system.operations_lost_by_clients() > lost;
            tries += 1;
            let is_repeated = match completion {
                // A lock stays taken until the lease of its last holder has expired.
                Completion::NotExecuted(_) => is_described || request.function.may_be_refused,
                Completion::Indeterminate(_) => {
                    final_checks.retired += 1;
                    self.process = process(self.context, self.position, final_checks.retired)?;
                    is_described && tries < UNKNOWN_TRIES
                }
                _ => false,
            };
            if !is_repeated || Instant::now() >= deadline {
                return Ok(completion);
            }
            // A node may find the damage of its disk only now.
            self.context.nodes.tend(None)?;
            thread::sleep(Duration::from_millis(100));
        }
    }
}

/// Creates the process of a final reader, which reaches the nodes through its own proxy addresses.
/// `position`: that of its first node. `retired`: see [`FinalChecks::retired`].
fn process<'a>(
    context: &RunContext<'a>,
    position: usize,
    retired: u64,
) -> Result<Process<'a>, Error> {
    let RunContext { settings, profile, nodes, recorder, .. } = context;
    let (client, node) = ((settings.concurrency + position) as u32, nodes.ids()[position]);
    let is_pinned = settings.workload.hooks.settling.is_some();
    let access = Access { client, node, is_pinned, timeout: RECOVERY + profile.failover };
    let client = context.client(&access, None).map_err(Error::io("a client's socket"))?;
    let number = FINAL_READERS + retired * nodes.ids().len() as u64 + position as u64;
    Ok(Process::of(number, client, recorder))
}

/// Waits until all replicas of each group vote and have applied the same number of entries, and
/// compares their states. Replicas that have applied the same number must have the same state at any
/// time.
fn compare(
    context: &RunContext<'_>,
    is_cancelled: &dyn Fn() -> bool,
    final_checks: &mut FinalChecks,
) {
    let deadline = Instant::now() + RECOVERY;
    let replicas = context.nodes.system().groups().iter().map(Vec::len).sum();
    let mut seen = Comparison { replicas, ..Comparison::default() };
    loop {
        let nodes = context.nodes.ids().into_iter();
        seen.add_round(nodes.map(|id| (id, context.nodes.status(id))));
        if is_cancelled() && seen.diverged.is_empty() {
            return;
        }
        let is_settled = seen.is_even() && seen.without_vote.is_none();
        if is_settled || !seen.diverged.is_empty() || Instant::now() >= deadline {
            return seen.conclude(final_checks);
        }
        thread::sleep(Duration::from_millis(20));
    }
}

/// States of replicas, collected in several rounds.
#[derive(Default)]
struct Comparison {
    /// Number of replicas in all groups.
    replicas: usize,
    /// The first digest that was reported for each group and number of applied entries, and the
    /// node that reported it.
    digests: BTreeMap<(u64, u64), (NodeId, String)>,
    /// Nodes that reported another digest, one sentence each.
    diverged: BTreeSet<String>,
    /// Number of applied entries by group and node, in the latest round.
    applied: BTreeMap<u64, BTreeMap<NodeId, u64>>,
    /// Nodes that did not reply in the latest round.
    silent: Vec<u16>,
    /// A node and a group in which it did not vote in the latest round.
    without_vote: Option<(NodeId, u64)>,
    /// Whether a digest was missing in the latest round.
    lacks_digests: bool,
}

impl Comparison {
    /// Adds the next round of replies; `None` if a node does not reply.
    fn add_round(&mut self, nodes: impl Iterator<Item = (NodeId, Option<Vec<Replica>>)>) {
        self.applied.clear();
        self.silent.clear();
        (self.without_vote, self.lacks_digests) = (None, false);
        for (id, replicas) in nodes {
            match replicas {
                None => self.silent.push(id.0),
                Some(replicas) => replicas.into_iter().for_each(|replica| self.add(id, replica)),
            }
        }
    }

    fn add(&mut self, id: NodeId, Replica { group, votes, applied, digest, .. }: Replica) {
        self.without_vote = self.without_vote.or((!votes).then_some((id, group)));
        self.applied.entry(group).or_default().insert(id, applied);
        let Some(digest) = digest else {
            self.lacks_digests = true;
            return;
        };
        let known = self.digests.entry((group, applied));
        let (other, first) = known.or_insert_with(|| (id, digest.clone()));
        if *first != digest {
            self.diverged.insert(format!(
                "nodes {} and {} have applied {applied} entries of group {group} and differ: \
                 digests {first} and {digest}",
                other.0, id.0
            ));
        }
    }

    /// Whether all replicas were reported, and those of each group have applied the same number of
    /// entries.
    fn is_even(&self) -> bool {
        let is_even = |of: &BTreeMap<NodeId, u64>| of.values().collect::<BTreeSet<_>>().len() == 1;
        let reported: usize = self.applied.values().map(BTreeMap::len).sum();
        reported == self.replicas && self.applied.values().all(is_even)
    }

    fn conclude(self, final_checks: &mut FinalChecks) {
        let (is_even, lacks_digests) = (self.is_even(), self.lacks_digests);
        final_checks.are_compared = is_even && !lacks_digests;
        if let Some((NodeId(id), group)) = self.without_vote.filter(|_| self.diverged.is_empty()) {
            let why = format!("node {id} does not vote in group {group}, although all is healed");
            final_checks.broken.push(why);
        }
        if self.diverged.is_empty() && !is_even {
            final_checks.broken.push(format!(
                "replicas differ in progress {} s after healing: applied {:?}, no reply from {:?}",
                RECOVERY.as_secs(),
                self.applied,
                self.silent
            ));
        } else if self.diverged.is_empty() && lacks_digests {
            let why = "replicas were not compared: a node reports no digest of its state";
            final_checks.failed.push(String::from(why));
        }
        final_checks.diverged = self.diverged.into_iter().collect();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Number of applied entries and the digest; `None` if the node does not reply.
    type NodeStatus<'a> = Option<(u64, Option<&'a str>)>;

    /// Returns the result for two nodes that report the states in `rounds`, one round after
    /// another.
    fn found(rounds: &[[NodeStatus<'_>; 2]]) -> FinalChecks {
        let mut seen = Comparison { replicas: 2, ..Comparison::default() };
        for add_round in rounds {
            let replicas = add_round.map(|status| {
                let (applied, digest) = status?;
                let (ballot, digest) = (String::new(), digest.map(String::from));
                Some(vec![Replica { group: 0, leads: false, votes: true, ballot, applied, digest }])
            });
            seen.add_round((1..).map(NodeId).zip(replicas));
        }
        let mut final_checks = FinalChecks::default();
        seen.conclude(&mut final_checks);
        final_checks
    }

    #[test]
    fn replicas_with_equal_progress_must_have_equal_states() {
        let equal = found(&[[Some((7, Some("a"))), Some((7, Some("a")))]]);
        assert!(equal.are_compared && equal.failed.is_empty() && equal.diverged.is_empty());
        let differ = found(&[[Some((7, Some("a"))), Some((7, Some("b")))]]);
        assert!(differ.failed.is_empty(), "{:?}", differ.failed);
        assert_eq!(differ.diverged.len(), 1);
        assert!(differ.diverged[0].starts_with("nodes 1 and 2 have applied 7 entries of group 0"));
    }

    #[test]
    fn state_is_compared_with_earlier_ones_of_other_nodes() {
        let passed = [[Some((7, Some("a"))), Some((6, Some("b")))]];
        let later = [[Some((8, Some("c"))), Some((7, Some("d")))]];
        assert_eq!(found(&passed).diverged, Vec::<String>::new());
        assert_eq!(found(&[passed, later].concat()).diverged.len(), 1);
    }

    #[test]
    fn missing_replica_is_reported() {
        let mut seen = Comparison { replicas: 2, ..Comparison::default() };
        let (ballot, digest) = (String::new(), Some(String::from("a")));
        let replica = Replica { group: 0, leads: true, votes: true, ballot, applied: 7, digest };
        seen.add_round([(NodeId(1), Some(vec![replica])), (NodeId(2), Some(vec![]))].into_iter());
        let mut final_checks = FinalChecks::default();
        seen.conclude(&mut final_checks);
        assert!(
            !final_checks.are_compared && final_checks.broken[0].contains("differ in progress"),
            "{final_checks:?}"
        );
    }

    #[test]
    fn learner_is_reported() {
        let mut seen = Comparison { replicas: 1, ..Comparison::default() };
        let (ballot, digest) = (String::new(), Some(String::from("a")));
        let replica = Replica { group: 0, leads: false, votes: false, ballot, applied: 7, digest };
        seen.add_round([(NodeId(1), Some(vec![replica]))].into_iter());
        let mut final_checks = FinalChecks::default();
        seen.conclude(&mut final_checks);
        assert!(final_checks.broken[0].starts_with("node 1 does not vote"), "{final_checks:?}");
    }

    #[test]
    fn replica_that_does_not_catch_up_is_broken_and_a_missing_digest_proves_nothing() {
        for (status, broken, why) in [
            ([Some((7, Some("a"))), None], 1, "no reply from [2]"),
            ([Some((7, Some("a"))), Some((6, Some("b")))], 1, "differ in progress"),
            ([Some((7, Some("a"))), Some((7, None))], 0, "a node reports no digest"),
        ] {
            let FinalChecks { are_compared, diverged, broken: found, failed, .. } =
                found(&[status]);
            assert!(!are_compared && diverged.is_empty() && found.len() == broken, "{found:?}");
            let reasons = [found, failed].concat();
            assert!(reasons.len() == 1 && reasons[0].contains(why), "{reasons:?}");
        }
    }
}

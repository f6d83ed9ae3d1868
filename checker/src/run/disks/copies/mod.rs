//! After a seed without a failure, starts its nodes one at a time on copies of their disks. A failure there is only a
//! hint, which the search confirms with a real crash.
//!
//! This runs in the sandbox and the virtual time of the seed, but after its record has ended.
//!
//! - No crash is tested during a node's first start, during a fault with `restart = true`, or after
//!   a disk error.
//! - A node is left out if it does not start alone within 20 s.
//! - A crash state lacks the changes of a mapped file since its last sync, so it may fail where a
//!   kill would not.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use std::{fs, io};

use quorate_client::wire::NodeId;
use quorate_harness::faults::Kind;
use quorate_harness::faults::kinds::kill::KILL;
use quorate_harness::nodes::LoneStart;
use quorate_lab::disk::DiskState;
use quorate_scheduler::guest;
use serde::{Deserialize, Serialize};

use super::final_files::{DiskStates, FinalFiles};
use crate::interrupts::Interrupts;
use crate::plan::{DiskPlan, FinalCrash};
use crate::run::context::RunContext;
use crate::storage::RunDir;
use crate::verdict::record::Fact;

mod candidates;
mod reads;

use candidates::{Candidate, Candidates};
use reads::Reads;

/// The file in which the guest finds its [`CopyRequest`], or `null`.
pub(crate) const REQUEST: &str = "copies.json";

/// The longest start, both in virtual and in real time.
const START_TIME_MAX: Duration = Duration::from_secs(20);

/// The tests of a seed end after this many hints.
const HINTS_MAX: usize = 6;

/// What the earlier seeds of a search have tested, and how much real time this one may use.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct CopyRequest {
    /// The time for rare calls that were never tested: this much, and this share of that of the seed.
    pub credit: Duration,
    pub share_for_new: f64,
    /// The time for any crash points, as a share of that of the seed.
    pub share: f64,
    /// The number of tests of each crash point, by its [`Hint::point`].
    pub tests: BTreeMap<String, u64>,
    pub tested_states: BTreeSet<u64>,
    /// The symptoms that real crashes have confirmed.
    pub known_symptoms: BTreeSet<(Kind, String)>,
    /// The crash points that have given a hint, and get no further test.
    pub failed_points: BTreeSet<String>,
    /// The nodes that had an obstacle.
    pub omitted_nodes: BTreeSet<u16>,
}

/// What one seed has tested.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct CopyReport {
    /// As in [`CopyRequest`].
    pub tests: BTreeMap<String, u64>,
    pub tested_states: BTreeSet<u64>,
    /// The real time of the tests.
    pub time: Duration,
    /// The new failures, each at another crash point.
    pub hints: Vec<Hint>,
    /// The nodes whose copies cannot be tested, each with the cause.
    pub obstacles: BTreeMap<u16, String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Hint {
    pub crash: FinalCrash,
    /// The kind of the crash, the role of its node, and the class of its call.
    pub point: String,
    /// The same for all failures of one kind.
    pub symptom: String,
}

impl CopyRequest {
    /// Whether a real crash has shown the same. A system may be allowed after a power loss what it is not after a kill.
    pub(crate) fn is_known(&self, hint: &Hint) -> bool {
        [KILL, hint.crash.crash.kind]
            .iter()
            .any(|kind| self.known_symptoms.contains(&(*kind, hint.symptom.clone())))
    }
}

struct Tester<'a> {
    context: &'a RunContext<'a>,
    request: CopyRequest,
    report: CopyReport,
    /// Present if a node must return all acknowledged writes on its own.
    reads: Option<Reads<'a>>,
    /// The files with which the seed has ended.
    final_states: &'a DiskStates,
    /// The nodes that were started on those files, as a control.
    controlled_nodes: BTreeSet<NodeId>,
}

/// Tests copies if the search has asked for that. Ends all nodes, and leaves their files and logs as they were.
pub(crate) fn test(
    context: &RunContext<'_>,
    plan: &DiskPlan<'_>,
    dir: &RunDir,
    interrupts: &Interrupts,
) -> io::Result<Option<CopyReport>> {
    let nodes = context.nodes;
    if plan.copied_crashes.is_empty() || !guest::is_scheduled() {
        return Ok(None);
    }
    guest::end_record();
    let Some(request) = serde_json::from_slice(&fs::read(dir.path().join(REQUEST))?)? else {
        return Ok(None);
    };
    let can_start = !nodes.is_frozen() && nodes.given_up().is_empty();
    if !can_start || context.check_aborted() || super::failure_ns(context, plan).is_some() {
        return Ok(None);
    }

    let final_files = FinalFiles::end_nodes(nodes, dir)?;
    let reads = Reads::of(context, &plan.checking)?;
    let mut tester = Tester {
        context,
        request,
        report: CopyReport::default(),
        reads,
        final_states: &final_files.disks,
        controlled_nodes: BTreeSet::new(),
    };
    let mut candidates = Candidates::take(context, plan);
    let seed_time = guest::real_time();
    while !interrupts.received()
        && let Some(candidate) = tester.next(&mut candidates, seed_time)
    {
        let id = candidate.crash.node();
        if let Err(error) = tester.test(candidate) {
            nodes.discard_process(id);
            tester.omit(id, error.to_string());
        }
        final_files.restore_logs()?;
        tester.report.time = guest::real_time() - seed_time;
    }

    final_files.restore(nodes)?;
    Ok(Some(tester.report))
}

impl Tester<'_> {
    /// The most promising candidate, unless the tests are over.
    fn next(&self, candidates: &mut Candidates, seed_time: Duration) -> Option<Candidate> {
        let Tester { request, report, .. } = self;
        if report.hints.len() >= HINTS_MAX || guest::halt().is_some() {
            return None;
        }
        let usual_time = seed_time.mul_f64(request.share);
        if report.time >= request.credit + seed_time.mul_f64(request.share_for_new) {
            return None;
        }
        candidates.pop(request, report.time >= usual_time)
    }

    fn test(&mut self, candidate: Candidate) -> io::Result<()> {
        let Some(state) = candidate.state() else { return Ok(()) };
        let Candidate { crash, point, copy, .. } = candidate;
        *self.request.tests.entry(point.clone()).or_default() += 1;
        *self.report.tests.entry(point.clone()).or_default() += 1;

        // The same files may be wrong after further acknowledgements.
        let acknowledged =
            self.reads.as_ref().map_or(0, |reads| reads.successes_among(copy.events));
        let fingerprint = state.fingerprint() ^ acknowledged;
        if !self.request.tested_states.insert(fingerprint) {
            return Ok(());
        }

        let id = crash.node();
        let started = guest::real_time();
        let symptom = self.symptom_on(id, &state, Some(copy.events))?;
        let is_slow = guest::real_time() - started > START_TIME_MAX || guest::halt().is_some();
        if is_slow {
            self.omit(id, format!("a start took over {} s of real time", START_TIME_MAX.as_secs()));
        }
        if let Some(hint) = symptom.map(|symptom| Hint { crash, point, symptom })
            && !self.request.is_known(&hint)
        {
            // A node may refuse the final files of a disk that has failed.
            if !is_slow
                && !self.has_disk_failure()
                && self.controlled_nodes.insert(id)
                && let Some(cause) = self.symptom_on(id, &self.final_states[&id], None)?
            {
                self.omit(
                    id,
                    format!("even on intact files, a start without peers gives: {cause}"),
                );
                return Ok(());
            }
            self.request.failed_points.insert(hint.point.clone());
            self.report.hints.push(hint);
        }
        self.report.tested_states.insert(fingerprint);
        Ok(())
    }

    /// Starts a node on these files, and returns what goes wrong. `events`: the part of the history that they must fit.
    fn symptom_on(
        &self,
        id: NodeId,
        state: &DiskState,
        events: Option<u64>,
    ) -> io::Result<Option<String>> {
        let nodes = self.context.nodes;
        let symptom = match nodes.start_on(id, state, START_TIME_MAX)? {
            LoneStart::Exited(status) => {
                Some(self.context.cause_of(&self.context.exit_of(id, status)))
            }
            LoneStart::Silent => Some(format!("no answer within {} s", START_TIME_MAX.as_secs())),
            LoneStart::Runs => match self.reads.as_ref().zip(events) {
                Some((reads, events)) => reads.check(id, events)?.map(String::from),
                None => None,
            },
        };
        nodes.discard_process(id);
        Ok(symptom)
    }

    fn has_disk_failure(&self) -> bool {
        self.context.facts.any(|fact| matches!(fact, Fact::DiskFailed { .. }))
    }

    fn omit(&mut self, id: NodeId, cause: String) {
        self.request.omitted_nodes.insert(id.0);
        self.report.obstacles.insert(id.0, cause);
    }
}

//! The states that a seed could test, the most promising first.

use std::collections::BTreeMap;
use std::rc::Rc;

use fastrand::Rng;
use quorate_harness::faults::kinds::kill::{KILL, POWER_LOSS};
use quorate_lab::disk::{DiskCopy, DiskState};

use super::CopyRequest;
use crate::plan::{Crash, DiskPlan, FinalCrash};
use crate::run::context::RunContext;

/// The number of power losses that are drawn for a copy before a sync. Each may undo other changes.
const POWER_LOSSES_AT_SYNC: usize = 3;

/// A class with more calls in one seed is frequent.
const RARE_CALLS_MAX: u64 = 16;

/// A crash at the call of one copy.
pub(super) struct Candidate {
    pub crash: FinalCrash,
    /// See [`Hint::point`](super::Hint::point).
    pub point: String,
    pub copy: Rc<DiskCopy>,
    /// Whether another candidate is a kill at the same call.
    has_kill: bool,
    /// Whether its call is neither frequent nor part of a start, so that later seeds may lack it.
    is_rare: bool,
}

/// The candidates of each crash point, those of rare calls first. No list is empty.
pub(super) struct Candidates(Vec<Vec<Candidate>>);

impl Candidate {
    /// The files that its crash leaves; `None` if they are those of a kill, which is a candidate of its own.
    pub(super) fn state(&self) -> Option<DiskState> {
        let intact = &self.copy.state;
        let Some(seed) = self.crash.power_loss_seed() else { return Some(intact.clone()) };
        intact.after_power_loss(seed).or_else(|| (!self.has_kill).then(|| intact.clone()))
    }
}

impl Candidates {
    /// Takes the copies from the disks.
    pub(super) fn take(context: &RunContext<'_>, plan: &DiskPlan<'_>) -> Candidates {
        let RunContext { policy, nodes, .. } = context;
        let crashes = plan.copied_crashes;
        let classes = nodes.crash_points().0.0;
        let mut random = Rng::with_seed(plan.seed);
        let mut by_point: BTreeMap<String, Vec<Candidate>> = BTreeMap::new();

        for id in nodes.ids() {
            let has_kill = crashes.contains(&Crash { node: id.0, kind: KILL });
            let role = policy.roles.suffix(&[id.0]);
            for copy in nodes.disk(id).into_iter().flat_map(|disk| disk.take_copies()).map(Rc::new)
            {
                let seen = classes[&copy.call.class].seen;
                let is_rare = !copy.is_of_start && seen.running <= RARE_CALLS_MAX;
                for &crash in crashes.iter().filter(|crash| crash.node == id.0) {
                    let phase = if copy.is_of_start { " in a start" } else { "" };
                    let point = format!("{}{role}{phase} at {}", crash.kind, copy.call.class);
                    let count = if crash.kind == POWER_LOSS && seen.is_sync {
                        POWER_LOSSES_AT_SYNC
                    } else {
                        1
                    };
                    for _ in 0..count {
                        let crash = FinalCrash {
                            crash,
                            call: copy.call.clone(),
                            seed: random.u32(..).into(),
                        };
                        let candidate = Candidate {
                            crash,
                            point: point.clone(),
                            copy: copy.clone(),
                            has_kill,
                            is_rare,
                        };
                        by_point.entry(point.clone()).or_default().push(candidate);
                    }
                }
            }
        }

        let mut lists = Vec::from_iter(by_point.into_values());
        for list in &mut lists {
            random.shuffle(list);
        }
        random.shuffle(&mut lists);
        // A finding with a kill needs no assumption about the file system.
        lists.sort_by_key(|list| {
            let first = &list[0];
            (
                !first.is_rare,
                first.crash.crash.kind != KILL,
                classes[&first.copy.call.class].calls(),
            )
        });
        Candidates(lists)
    }

    /// Removes a candidate of the crash point with the fewest tests. `only_new`: whether it must be rare and untested.
    pub(super) fn pop(&mut self, request: &CopyRequest, only_new: bool) -> Option<Candidate> {
        loop {
            let list = self.0.iter_mut().min_by_key(|list| request.tests.get(&list[0].point))?;
            if only_new && (!list[0].is_rare || request.tests.contains_key(&list[0].point)) {
                return None;
            }
            let candidate = list.pop().expect("no list is empty");
            self.0.retain(|list| !list.is_empty());
            if !request.omitted_nodes.contains(&candidate.crash.crash.node)
                && !request.failed_points.contains(&candidate.point)
            {
                return Some(candidate);
            }
        }
    }
}

//! Stops nodes at their crash points, and records the call that each fault hit and what it undid.

use std::collections::VecDeque;
use std::io;
use std::time::{Duration, Instant};

use fastrand::Rng;
use quorate_client::wire::NodeId;
use quorate_lab::disk::{Caught, Effect, Image, Undone, Wanted, catch};
use serde::{Deserialize, Serialize};

use super::Nodes;
use super::crash_points::{CALL_TIMEOUT_MIN, CrashPoints};
use crate::disk::Disk;
use crate::faults::CrashRequest;
use crate::faults::kinds::kill::POWER_LOSS;
use crate::lock::lock;

/// Number of power losses whose files are kept.
const LOSSES_MAX: usize = 100;

/// The most changes of a power loss that the history lists.
const LISTED_MAX: usize = 4;

/// What decides the crash points that the faults of a run hit.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CrashSelection {
    /// The counts of the earlier seeds of a campaign.
    pub earlier: CrashPoints,
    /// For a replay: the crash points that the faults of its run have hit.
    pub repeated: Option<Vec<CrashHit>>,
}

/// A fault of the schedule, and the class of the call that it hit.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CrashHit {
    /// The planned start of the fault.
    pub at_ms: u64,
    /// Whether it hit the call while its node recovered from that same fault.
    pub in_recovery: bool,
    /// The class.
    pub class: String,
}

/// The power loss of one node.
#[non_exhaustive]
pub struct PowerLoss {
    /// Its moment.
    pub time: Instant,
    /// The node.
    pub node: NodeId,
    /// The call that it has interrupted.
    pub call: Option<String>,
    /// Its effect.
    pub undone: Undone,
    /// The files that it has left.
    pub image: Image,
}

pub(super) struct Crashes {
    selection: CrashSelection,
    /// The hits and misses of this run.
    tries: CrashPoints,
    done: Vec<CrashHit>,
    losses: VecDeque<PowerLoss>,
    /// How long a fault may wait for its call.
    call_timeout: Duration,
    random: Rng,
    /// Whether the moment of the next power loss was chosen.
    pub is_aimed: bool,
    /// Whether the load has ended, so that no fault may wait any more.
    is_over: bool,
}

impl Default for Crashes {
    fn default() -> Crashes {
        Crashes {
            selection: CrashSelection::default(),
            tries: CrashPoints::default(),
            done: Vec::new(),
            losses: VecDeque::new(),
            call_timeout: CALL_TIMEOUT_MIN,
            random: Rng::with_seed(0),
            is_aimed: false,
            is_over: false,
        }
    }
}

/// The checker's own part of the interface.
impl Nodes {
    /// Sets how crash points are selected. `call_timeout`: how long a fault may wait for a rare call.
    pub fn select_crash_points(
        &self,
        selection: CrashSelection,
        call_timeout: Duration,
        seed: u64,
    ) {
        *lock(&self.crashes) = Crashes {
            selection,
            call_timeout: call_timeout.max(CALL_TIMEOUT_MIN),
            random: Rng::with_seed(seed),
            ..Crashes::default()
        };
    }

    /// Ends all waits for calls.
    pub fn stop_waiting_for_calls(&self) {
        lock(&self.crashes).is_over = true;
    }

    /// The counts of this run, and the crash points that its faults have hit.
    pub fn crash_points(&self) -> (CrashPoints, Vec<CrashHit>) {
        let seen: Vec<_> = self.disks(&self.ids()).into_iter().flat_map(Disk::seen).collect();
        let crashes = lock(&self.crashes);
        let mut points = crashes.tries.clone();
        for (class, seen) in seen {
            points.see(&class, seen);
        }
        (points, crashes.done.clone())
    }

    /// Whether some simulated disk has shown a snapshot or a compaction.
    pub fn has_compacted(&self) -> bool {
        self.disks(&self.ids()).into_iter().any(Disk::has_compacted)
    }

    /// Removes and returns the latest power losses, the oldest first.
    pub fn take_power_losses(&self) -> Vec<PowerLoss> {
        lock(&self.crashes).losses.drain(..).collect()
    }
}

impl Nodes {
    pub(super) fn disks(&self, ids: &[NodeId]) -> Vec<&Disk> {
        ids.iter().filter_map(|id| self.disk(*id)).collect()
    }

    /// Waits for the call that a fault is to hit. Returns the calls that were caught.
    pub(super) fn hit_call(
        &self,
        ids: &[NodeId],
        request: CrashRequest,
        effect: Effect,
    ) -> Vec<(NodeId, Caught)> {
        let Some((wanted, classes)) = self.wanted(request, false) else { return Vec::new() };
        let disks = self.disks(ids);
        if disks.is_empty() {
            return Vec::new();
        }

        let wants_any_sync = matches!(wanted, Wanted::Sync);
        let call_timeout = if request.is_alone && !wants_any_sync {
            self.call_timeout(&classes)
        } else {
            CALL_TIMEOUT_MIN
        };
        let is_useful = || {
            !self.is_frozen()
                && !lock(&self.crashes).is_over
                && ids.iter().any(|id| self.is_alive(*id))
        };
        catch(&disks, (&wanted, effect), call_timeout, || (), is_useful);

        if !wants_any_sync && disks.iter().all(|disk| disk.caught().is_none()) {
            // A node that is down makes no calls, which says nothing about their classes.
            if is_useful() {
                self.count_misses(&classes, request);
            }
            let any_call = Wanted::Except { classes: [].into(), skipped: 0 };
            // Unlike a crash, a failure has no effect without a call, and a light load has gaps between writes.
            let needs_call = effect == Effect::Fail && request.is_alone;
            let timeout = if needs_call { call_timeout } else { CALL_TIMEOUT_MIN / 3 };
            catch(&disks, (&any_call, effect), timeout, || (), is_useful);
        }
        lock(&self.crashes).is_aimed = request.kind == POWER_LOSS;
        self.count_hits(ids, request, false)
    }

    /// Starts nodes, every other time with a failpoint. Returns whether that has stopped one.
    pub(super) fn hit_recovery(&self, ids: &[NodeId], request: CrashRequest) -> io::Result<bool> {
        let disks = self.disks(ids);
        // The checker itself writes the new disk of a member.
        if disks.is_empty() || self.changing().is_some() || self.is_frozen() {
            return Ok(false);
        }
        let Some((wanted, classes)) = self.wanted(request, true) else { return Ok(false) };

        let mut started = Ok(());
        let start = || started = ids.iter().try_for_each(|id| self.start(*id));
        let is_useful = || {
            self.watch_starts();
            ids.iter().any(|id| self.is_fresh(*id) && self.is_alive(*id))
        };
        let call_timeout = lock(&self.crashes).call_timeout;
        catch(&disks, (&wanted, Effect::Stop), call_timeout, start, is_useful);
        started.map_err(|error| io::Error::other(error.to_string()))?;

        let is_hit = !self.count_hits(ids, request, true).is_empty();
        if !is_hit {
            self.count_misses(&classes, request);
        }
        lock(&self.crashes).is_aimed = is_hit && request.kind == POWER_LOSS;
        Ok(is_hit)
    }

    /// Cuts the power of a disk whose node was killed. Returns whether that has undone anything.
    pub(super) fn cut_power(&self, node: NodeId, disk: &Disk, is_aimed: bool) -> io::Result<bool> {
        let time = Instant::now();
        let call = if is_aimed { disk.caught().map(|caught| caught.call) } else { None };
        let (undone, image) = disk.cut_power()?;
        let is_lossy = !undone.changes.is_empty();

        let at = call.as_ref().map_or(String::new(), |call| format!(" at: {call}"));
        self.note(format!("power-loss of n{}{at}; {}", node.0, describe(&undone)));

        let losses = &mut lock(&self.crashes).losses;
        losses.push_back(PowerLoss { time, node, call, undone, image });
        if losses.len() > LOSSES_MAX {
            losses.pop_front();
        }
        Ok(is_lossy)
    }

    /// How long to wait for a call of these classes. One that was seen only once may never come again.
    fn call_timeout(&self, classes: &[String]) -> Duration {
        let (mut points, _) = self.crash_points();
        let crashes = lock(&self.crashes);
        points.add(&crashes.selection.earlier);

        let recurs =
            |class: &String| points.0.get(class).is_some_and(|point| point.seen.running > 1);
        if classes.is_empty() || classes.iter().any(recurs) {
            crashes.call_timeout
        } else {
            CALL_TIMEOUT_MIN.max(crashes.call_timeout / 4)
        }
    }

    /// The failpoint of a fault, and the known classes that it wants. `None` if the fault sets none.
    fn wanted(&self, request: CrashRequest, in_recovery: bool) -> Option<(Wanted, Vec<String>)> {
        let (mut points, _) = self.crash_points();
        let crashes = &mut *lock(&self.crashes);
        if let Some(repeated) = &crashes.selection.repeated {
            let is_same =
                |hit: &&CrashHit| hit.at_ms == request.at_ms && hit.in_recovery == in_recovery;
            match repeated.iter().find(is_same) {
                Some(hit) => return Some((Wanted::Class(hit.class.clone()), Vec::new())),
                None if in_recovery => return None,
                None => {}
            }
        }
        if in_recovery && crashes.random.bool() {
            return None;
        }

        // Programs that do not wait for a sync have already reported its writes as successful.
        let had_power_loss =
            crashes.tries.0.values().any(|point| point.hit.contains_key(POWER_LOSS.name));
        if request.kind == POWER_LOSS && !had_power_loss && !in_recovery {
            return Some((Wanted::Sync, Vec::new()));
        }

        points.add(&crashes.selection.earlier);
        let (mut wanted, classes) = points.choose(request.kind, in_recovery, &mut crashes.random);
        if in_recovery && let Wanted::Except { classes: passing, .. } = &mut wanted {
            // A node may soon repeat the rare work that the fault has interrupted.
            let (_, running) = points.choose(request.kind, false, &mut crashes.random);
            passing.retain(|class| !running.contains(class) || !points.is_rare(class));
        }
        Some((wanted, classes))
    }

    /// Records the calls that the failpoints of these nodes have caught, and returns them.
    fn count_hits(
        &self,
        ids: &[NodeId],
        request: CrashRequest,
        in_recovery: bool,
    ) -> Vec<(NodeId, Caught)> {
        let mut hits = Vec::new();
        for &id in ids {
            let Some(caught) = self.disk(id).and_then(Disk::caught) else { continue };
            let mut crashes = lock(&self.crashes);
            crashes.tries.count(&caught.class, request.kind, true);
            let class = caught.class.clone();
            crashes.done.push(CrashHit { at_ms: request.at_ms, in_recovery, class });

            if request.kind != POWER_LOSS {
                let when = if in_recovery { " in its recovery" } else { "" };
                self.note(format!("{} of n{}{when} at: {}", request.kind, id.0, caught.call));
            }
            hits.push((id, caught));
        }
        hits
    }

    fn count_misses(&self, classes: &[String], request: CrashRequest) {
        let mut crashes = lock(&self.crashes);
        for class in classes {
            crashes.tries.count(class, request.kind, false);
        }
    }
}

/// The first changes that a power loss has undone, for the history.
fn describe(undone: &Undone) -> String {
    let changes = &undone.changes;
    if changes.is_empty() {
        String::from("nothing is undone")
    } else if changes.len() <= LISTED_MAX {
        changes.join("; ")
    } else {
        format!("{}; and {} more", changes[..LISTED_MAX].join("; "), changes.len() - LISTED_MAX)
    }
}

//! Stops nodes at their crash points, and records where each fault struck and what it undid.

use std::collections::VecDeque;
use std::io;
use std::time::{Duration, Instant};

use fastrand::Rng;
use quorate_client::wire::NodeId;
use quorate_lab::internal::disk::{Caught, Effect, Image, Undone, Wanted, catch};
use serde::{Deserialize, Serialize};

use super::crash_points::{CALL_TIMEOUT_MIN, CrashPoints};
use super::{Nodes, System};
use crate::disk::Disk;
use crate::faults::CrashRequest;
use crate::faults::kinds::kill::POWER_LOSS;
use crate::lock::lock;

/// Number of power losses whose files are kept.
const LOSSES_MAX: usize = 100;

/// The most changes of a power loss that the history lists.
const LISTED_MAX: usize = 4;

/// What decides where the faults of a run strike.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CrashSelection {
    /// The counts of the earlier seeds of a campaign.
    pub earlier: CrashPoints,
    /// For a replay: where the faults of its run have struck.
    pub repeated: Option<Vec<CrashHit>>,
}

/// A fault of the schedule, and the class of the call at which it struck.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CrashHit {
    /// The planned start of the fault.
    pub at_ms: u64,
    /// Whether it struck while its node recovered from that same fault.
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
        let (selection, tries, done, losses, is_aimed) = Default::default();
        Crashes {
            selection,
            tries,
            done,
            losses,
            is_aimed,
            is_over: false,
            call_timeout: CALL_TIMEOUT_MIN,
            random: Rng::with_seed(0),
        }
    }
}

/// The checker's own part of the interface.
#[doc(hidden)]
impl<S: System + ?Sized> Nodes<S> {
    /// Sets how faults are aimed. `call_timeout`: how long one may wait for a rare call.
    pub fn select_crash_points(
        &self,
        selection: CrashSelection,
        call_timeout: Duration,
        seed: u64,
    ) {
        let (call_timeout, random) = (call_timeout.max(CALL_TIMEOUT_MIN), Rng::with_seed(seed));
        *lock(&self.crashes) = Crashes { selection, call_timeout, random, ..Crashes::default() };
    }

    /// Ends all waits for calls.
    pub fn stop_waiting_for_calls(&self) {
        lock(&self.crashes).is_over = true;
    }

    /// The counts of this run, and where its faults have struck.
    pub fn crash_points(&self) -> (CrashPoints, Vec<CrashHit>) {
        let seen = Vec::from_iter(self.disks(&self.ids()).into_iter().flat_map(Disk::seen));
        let crashes = lock(&self.crashes);
        let mut points = crashes.tries.clone();
        seen.iter().for_each(|(class, seen)| _ = points.see(class, *seen));
        (points, crashes.done.clone())
    }

    /// Removes and returns the latest power losses, the oldest first.
    pub fn take_power_losses(&self) -> Vec<PowerLoss> {
        lock(&self.crashes).losses.drain(..).collect()
    }
}

impl<S: System + ?Sized> Nodes<S> {
    pub(super) fn disks(&self, ids: &[NodeId]) -> Vec<&Disk> {
        ids.iter().filter_map(|id| self.disk(*id)).collect()
    }

    /// Waits for the call that a fault is to strike. Returns the calls that were caught.
    pub(super) fn hit_call(
        &self,
        ids: &[NodeId],
        request: CrashRequest,
        effect: Effect,
    ) -> Vec<(NodeId, Caught)> {
        let disks = self.disks(ids);
        let Some((wanted, classes)) = self.wanted(request, false).filter(|_| !disks.is_empty())
        else {
            return Vec::new();
        };
        let call_timeout =
            if request.is_alone { self.call_timeout(&classes) } else { CALL_TIMEOUT_MIN };
        let is_useful = || {
            !self.is_frozen()
                && !lock(&self.crashes).is_over
                && ids.iter().any(|id| self.is_alive(*id))
        };
        let call_timeout =
            if matches!(wanted, Wanted::Sync) { CALL_TIMEOUT_MIN } else { call_timeout };
        catch(&disks, (&wanted, effect), call_timeout, || (), is_useful);
        if !matches!(wanted, Wanted::Sync) && disks.iter().all(|disk| disk.caught().is_none()) {
            classes
                .iter()
                .for_each(|class| lock(&self.crashes).tries.count(class, request.kind, false));
            let any = Wanted::Except { classes: [].into(), skipped: 0 };
            catch(&disks, (&any, effect), CALL_TIMEOUT_MIN / 3, || (), is_useful);
        }
        lock(&self.crashes).is_aimed = request.kind == POWER_LOSS;
        self.count_hits(ids, request, false)
    }

    /// How long to wait for a call of these classes. One that was seen only once may never come again.
    fn call_timeout(&self, classes: &[String]) -> Duration {
        let (mut points, _) = self.crash_points();
        let crashes = lock(&self.crashes);
        points.add(&crashes.selection.earlier);
        let recurs = |class: &String| points.0.get(class).is_some_and(|it| it.seen.running > 1);
        match classes.is_empty() || classes.iter().any(recurs) {
            true => crashes.call_timeout,
            false => CALL_TIMEOUT_MIN.max(crashes.call_timeout / 4),
        }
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
        let mut crashes = lock(&self.crashes);
        crashes.is_aimed = is_hit && request.kind == POWER_LOSS;
        classes
            .iter()
            .filter(|_| !is_hit)
            .for_each(|it| crashes.tries.count(it, request.kind, false));
        Ok(is_hit)
    }

    /// The failpoint of a fault, and the known classes that it wants. `None` if the fault sets no failpoint.
    fn wanted(&self, request: CrashRequest, in_recovery: bool) -> Option<(Wanted, Vec<String>)> {
        let (mut points, _) = self.crash_points();
        let crashes = &mut *lock(&self.crashes);
        if let Some(repeated) = &crashes.selection.repeated {
            let is_same =
                |it: &&CrashHit| (it.at_ms, it.in_recovery) == (request.at_ms, in_recovery);
            match repeated.iter().find(is_same) {
                Some(strike) => return Some((Wanted::Class(strike.class.clone()), Vec::new())),
                None if in_recovery => return None,
                None => {}
            }
        }
        if in_recovery && crashes.random.bool() {
            return None;
        }
        // Programs that do not wait for a sync have already reported its writes as successful.
        let is_first = crashes.tries.0.values().all(|it| !it.hit.contains_key(POWER_LOSS.name));
        if request.kind == POWER_LOSS && is_first && !in_recovery {
            return Some((Wanted::Sync, Vec::new()));
        }
        points.add(&crashes.selection.earlier);
        let (mut wanted, classes) = points.choose(request.kind, in_recovery, &mut crashes.random);
        if let (Wanted::Except { classes: passing, .. }, true) = (&mut wanted, in_recovery) {
            // A node may soon repeat the rare work that the fault has interrupted.
            let (_, running) = points.choose(request.kind, false, &mut crashes.random);
            passing.retain(|class| !running.contains(class) || !points.is_rare(class));
        }
        Some((wanted, classes))
    }

    fn count_hits(
        &self,
        ids: &[NodeId],
        request: CrashRequest,
        in_recovery: bool,
    ) -> Vec<(NodeId, Caught)> {
        let caught =
            Vec::from_iter(ids.iter().filter_map(|id| Some((*id, self.disk(*id)?.caught()?))));
        for (id, Caught { class, call, .. }) in &caught {
            let mut crashes = lock(&self.crashes);
            crashes.tries.count(class, request.kind, true);
            crashes.done.push(CrashHit { at_ms: request.at_ms, in_recovery, class: class.clone() });
            let when = if in_recovery { " in its recovery" } else { "" };
            if request.kind != POWER_LOSS {
                self.note(format!("{} of n{}{when} at: {call}", request.kind, id.0));
            }
        }
        caught
    }

    /// Cuts the power of a disk whose node was killed. Returns whether that has undone anything.
    pub(super) fn cut_power(&self, node: NodeId, disk: &Disk, is_aimed: bool) -> io::Result<bool> {
        let (time, call) =
            (Instant::now(), disk.caught().filter(|_| is_aimed).map(|caught| caught.call));
        let (undone, image) = disk.cut_power()?;
        let (is_lossy, mut changes) = (!undone.changes.is_empty(), undone.changes.clone());
        if changes.len() > LISTED_MAX {
            let more = changes.drain(LISTED_MAX..).count();
            changes.push(format!("and {more} more"));
        }
        let at = call.as_ref().map_or(String::new(), |call| format!(" at: {call}"));
        let changes = if is_lossy { changes.join("; ") } else { String::from("nothing is undone") };
        self.note(format!("power-loss of n{}{at}; {changes}", node.0));
        let losses = &mut lock(&self.crashes).losses;
        losses.push_back(PowerLoss { time, node, call, undone, image });
        losses.drain(..losses.len().saturating_sub(LOSSES_MAX));
        Ok(is_lossy)
    }
}

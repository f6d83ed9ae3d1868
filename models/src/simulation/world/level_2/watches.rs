//! Clients that watch keys. Each reads from one node at its own pace, and resumes at any other one.

use super::naive::{Random, random};
use super::reference::{ALL, Reference, same};
use crate::simulation::tally::{Case, Cases};
use crate::simulation::world::World;
use crate::simulation::world::checks::Violation;
use crate::simulation::world::queue;
use quorate_core::kv::mvcc::{Compacted, Event, Revision, Span, View, Watch};

const WATCHERS: usize = 2;
/// The longest pause between two responses.
const PAUSE_US_MAX: u64 = 100_000;

#[derive(Clone)]
pub(super) struct Watcher {
    span: Span<'static>,
    /// Whether the watch omits puts, and whether it omits deletions.
    omits: (bool, bool),
    /// The client has all events up to this revision, as far as it was told.
    through: Revision,
    /// The position and the incarnation of the node, and the watch there.
    stream: Option<(usize, u64, Watch)>,
}

impl World {
    /// Lets a watcher get its next response, from the same node or from another one.
    pub(in crate::simulation::world) fn poll_watch(
        &mut self,
        watcher: usize,
    ) -> Result<(), Violation> {
        let Some(reference) = &self.reference else { return Ok(()) };
        let pause_us = self.random.u64(0..PAUSE_US_MAX) >> self.random.u32(0..3);
        self.queue.after(pause_us, queue::Event::Watch(watcher));
        let watcher = &mut self.callers.watchers[watcher];
        let stream = watcher.stream.as_ref().filter(|_| self.random.u8(0..6) > 0);
        let stays = stream.filter(|(at, since, _)| self.nodes[*at].incarnation == *since);
        let at = stays.map_or_else(|| self.random.usize(0..self.plan.nodes), |stream| stream.0);
        let (node, resumes) = (&self.nodes[at], stays.is_none());
        let Some(view) = node.replica().and_then(|replica| replica.machine().view()) else {
            return Ok(());
        };
        if resumes {
            watcher.resume(at, node.incarnation);
            self.tally.cases.count(Case::Resumed);
            self.tally.cases.add(Case::ResumedAhead, watcher.through > view.revision());
        }
        let bytes_max = 1 << self.random.u32(0..14);
        let polled = watcher.poll(&view, bytes_max, reference, &mut self.tally.cases);
        polled.map_err(|wrong| format!("a watch at n{}: {wrong}", at + 1))
    }

    pub(super) fn start_watchers(&mut self) {
        for watcher in 0..WATCHERS {
            let span = match watcher {
                0 => ALL,
                _ => random::span(&mut Random(self.random.fork())),
            };
            let omits = (self.random.u8(0..8) == 0, self.random.u8(0..8) == 0);
            self.callers.watchers.push(Watcher { span, omits, through: 0, stream: None });
            self.queue.after(0, queue::Event::Watch(watcher));
        }
    }

    /// Checks that one more response of the leader brings each watcher to its revision.
    pub(crate) fn complete_watches(&mut self) -> Result<(), Violation> {
        let (Some(at), Some(reference)) = (self.leader(), &self.reference) else {
            return Ok(());
        };
        let node = &self.nodes[at];
        let Some(view) = node.replica().and_then(|replica| replica.machine().view()) else {
            return Ok(());
        };
        for watcher in &mut self.callers.watchers {
            watcher.resume(at, node.incarnation);
            watcher.poll(&view, usize::MAX, reference, &mut self.tally.cases)?;
            if watcher.through < view.revision() {
                return Err(format!("a watch stays at revision {}", watcher.through));
            }
        }
        Ok(())
    }
}

impl Watcher {
    fn resume(&mut self, at: usize, incarnation: u64) {
        let mut watch = Watch::new(self.span, self.through + 1);
        (watch.omits_puts, watch.omits_deletes) = self.omits;
        self.stream = Some((at, incarnation, watch));
    }

    /// Takes the next events, and then the progress if the watch allows it.
    fn poll(
        &mut self,
        view: &View<'_>,
        bytes_max: usize,
        reference: &Reference,
        cases: &mut Cases,
    ) -> Result<(), Violation> {
        let (.., watch) = self.stream.as_mut().expect("it has resumed");
        let (next, revision) = (watch.next(), view.revision());
        let events = match watch.events(view, bytes_max) {
            Ok(events) => events,
            Err(Compacted(oldest)) if next < oldest && oldest <= revision + 1 => {
                // The client reads all keys again, and watches from there.
                (self.through, self.stream) = (revision, None);
                cases.count(Case::WatchCompacted);
                return Ok(());
            }
            Err(compacted) => return Err(format!("it ends at {next} with {compacted:?}")),
        };
        cases.add(Case::WatchAcrossGap, next < view.oldest());
        let has_reached = watch.has_reached(revision);
        if let Some(last) = events.last().map(|event| event.revision) {
            same("events", &events, &self.missing(last, reference))?;
            self.through = last;
            cases.add(Case::Event, events.len() as u64);
            cases.add(Case::Batch, !has_reached);
        }
        if has_reached {
            if let Some(Event { revision: missed, .. }) = self.missing(revision, reference).first()
            {
                return Err(format!("progress to {revision} overtakes an event of {missed}"));
            }
            if revision < self.through {
                return Err(format!("progress goes back from {} to {revision}", self.through));
            }
            cases.add(Case::Progress, revision > self.through);
            self.through = revision;
        }
        Ok(())
    }

    /// Returns the events up to `last` that the client lacks.
    fn missing(&self, last: Revision, reference: &Reference) -> Vec<Event> {
        let mut events = Vec::new();
        for revision in self.through + 1..=last {
            for change in reference.changes(revision) {
                let is_omitted = if change.new.is_some() { self.omits.0 } else { self.omits.1 };
                if !is_omitted && self.span.contains(change.key()) {
                    events.push(Event { revision, change: change.clone() });
                }
            }
        }
        events
    }
}

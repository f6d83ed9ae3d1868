//! Keeps the retries of many requests from adding to the load that has delayed them.
//!
//! Only one write and one read of a group look for the leader, or try a busy one again. The others are *parked*
//! meanwhile. When the leader responds, those without a response continue there. Those that it has refused continue
//! one for each reply, and two if it has refused none lately, so the client sends about as much as the leader takes.

use std::collections::VecDeque;
use std::mem;
use std::time::{Duration, Instant};

use super::super::outcome::Cause;
use super::super::request::Kind;
use super::{Pending, Requests};
use crate::wire::WriteState;
use crate::wire::{GroupId, NodeId, Response, ResponseBody};

/// For this time after a refusal, the number of requests at the leader does not grow.
const REFUSAL_REMEMBERED: Duration = Duration::from_millis(100);

/// After this time without any response, the cluster counts as unreachable, and no longer as overloaded.
const SILENCE_MAX: Duration = Duration::from_secs(2);

/// From this many refused requests on, new ones wait behind them. A few may be refused for reasons of their own.
const REFUSED_MIN: usize = 16;

/// The retries of the reads of a group, or of its writes. A leader may serve one kind and not the other.
#[derive(Clone, Default)]
pub(super) struct Retries {
    /// The place of the request that retries.
    searching: Option<usize>,
    /// The places and numbers of the parked requests, oldest first.
    unanswered: VecDeque<(usize, u64)>,
    refused: VecDeque<(usize, u64)>,
    last_refusal: Option<Instant>,
}

impl Retries {
    /// Forgets the requests that are no longer parked.
    pub(super) fn prune(&mut self, pending: &[Pending]) {
        for parked in [&mut self.unanswered, &mut self.refused] {
            parked.retain(|(place, number)| {
                pending[*place].number == *number && pending[*place].is_parked
            });
        }
    }
}

impl Requests {
    /// Handles the end of a timeout or a pause: retries the request, or parks it.
    pub(super) fn time_out(&mut self, place: usize, now: Instant) {
        let Pending { number, is_refused, .. } = self.pending[place];
        if let Some(retries) = self.retries(place)
            && *retries.searching.get_or_insert(place) != place
        {
            let parked = if is_refused { &mut retries.refused } else { &mut retries.unanswered };
            parked.push_back((place, number));
            self.pending[place].is_parked = true;
            return;
        }
        let search = self.pending[place].search.as_mut().expect("only a search has timeouts");
        search.time_out(now);
        self.next_check = self.next_check.min(search.until());
        self.queue(place);
    }

    pub(super) fn is_reachable(&self, now: Instant) -> bool {
        self.responded.is_some_and(|responded| now < responded + SILENCE_MAX)
    }

    /// Sends a new request, unless many refused ones wait.
    pub(super) fn queue_new(&mut self, place: usize, now: Instant) {
        let number = self.pending[place].number;
        let is_reachable = self.is_reachable(now);
        match self.retries(place) {
            Some(retries) if retries.refused.len() >= REFUSED_MIN && is_reachable => {
                retries.refused.push_back((place, number));
                self.pending[place].is_parked = true;
                self.pending[place].is_refused = true;
            }
            _ => self.queue(place),
        }
    }

    /// Notes that the leader has responded to a request with *busy*.
    pub(super) fn note_refusal(&mut self, place: usize, leader: NodeId, now: Instant) {
        self.pending[place].is_refused = true;
        let Pending { is_in_window, group, kind, .. } = self.pending[place];
        if is_in_window && kind == Kind::Get {
            self.groups[group.0 as usize].windows.shrink_reads();
        }
        let Some(retries) = self.retries(place) else { return };
        retries.last_refusal = Some(now);
        if retries.searching == Some(place) {
            self.groups[self.pending[place].group.0 as usize].leader = Some(leader);
            self.resume_unanswered(place, leader, None, now);
        }
    }

    /// Lets parked requests continue, because the leader has replied to the one at `place`.
    pub(super) fn note_reply(&mut self, place: usize, leader: NodeId, now: Instant) {
        let Pending { sent, sent_count, .. } = self.pending[place];
        let Some(Retries { searching: Some(_), last_refusal, .. }) = self.retries(place) else {
            return;
        };
        let mut count =
            if last_refusal.is_some_and(|at| now < at + REFUSAL_REMEMBERED) { 1 } else { 2 };
        self.pending[place].is_parked = false;
        self.resume_unanswered(place, leader, (sent_count == 1).then_some(sent), now);

        while count > 0
            && let Some(other) = self.unpark(place, |retries| retries.refused.pop_front())
        {
            if self.is_too_late(other, now) {
                self.give_up(other, Cause::Overloaded, now);
            } else {
                self.continue_at(other, leader, now);
                self.queue(other);
                count -= 1;
            }
        }
    }

    /// Lets another request search, if the one at `place` has done so. The newest one has the most time.
    pub(super) fn end_search(&mut self, place: usize, now: Instant) {
        self.pending[place].is_parked = false;
        let Some(retries) = self.retries(place) else { return };
        if retries.searching.take_if(|searching| *searching == place).is_some()
            && let Some(next) = self.unpark(place, |retries| {
                retries.unanswered.pop_back().or_else(|| retries.refused.pop_back())
            })
        {
            let Pending { group, is_refused, search, .. } = &self.pending[next];
            let is_untried =
                *is_refused && search.as_ref().is_some_and(|search| search.awaits_reply());
            if is_untried && let Some(leader) = self.groups[group.0 as usize].leader {
                self.retries(next).expect("it was parked").searching = Some(next);
                self.continue_at(next, leader, now);
                self.queue(next);
            } else {
                self.time_out(next, now);
            }
        }
    }

    /// Handles what a node reports about the write with this number.
    pub(super) fn handle_state(
        &mut self,
        from: NodeId,
        number: u64,
        state: WriteState,
        now: Instant,
    ) {
        let Some(place) = self.place_of(number) else { return };
        let Pending { kind, group, sent_count, holder, search: Some(search), .. } =
            &mut self.pending[place]
        else {
            return;
        };
        let is_awaited = search.target() == from && search.awaits_reply();
        match state {
            WriteState::Pending if is_awaited => {
                *holder = kind.is_command().then_some(from);
                search.forget_timeouts();
                self.continue_at(place, from, now);
            }
            WriteState::Unknown if *holder == Some(from) => {
                *holder = None;
                if is_awaited {
                    self.queue(place);
                }
            }
            WriteState::Refused if *sent_count == 1 => {
                let group = *group;
                self.forget_only_copy(place, group, from, now);
            }
            WriteState::Late if *sent_count == 1 => {
                *sent_count = 0;
                self.note_late_write(place, now);
                self.give_up(place, Cause::Overloaded, now);
            }
            WriteState::Delivered if *kind == Kind::Operation => {
                self.delivered.push_back(self.pending[place].tag);
            }
            // After a refusal, the node also sends *busy*.
            _ => {}
        }
    }

    /// Makes a refused write one that was never sent. With its new number, a late copy of this refusal cannot be
    /// taken for the refusal of its next attempt.
    fn forget_only_copy(&mut self, place: usize, group: GroupId, from: NodeId, now: Instant) {
        let number = self.next_number(place);
        let pending = &mut self.pending[place];
        pending.number = number;
        pending.sent_count = 0;
        pending.has_met_overload = true;
        pending.blocked_at = None;
        pending.is_parked = false;
        self.pass_to_search(
            from,
            Response { client: self.client, number, group, body: ResponseBody::Busy },
            now,
        );
    }

    /// Continues the unanswered requests of the same kind as that at `place`. `served_until`: when the request that the
    /// leader has just served was sent. It serves in order, so later ones are still on their way.
    fn resume_unanswered(
        &mut self,
        place: usize,
        leader: NodeId,
        served_until: Option<Instant>,
        now: Instant,
    ) {
        while let Some(other) = self.unpark(place, |retries| retries.unanswered.pop_front()) {
            let Pending { search: Some(search), sent, sent_count, .. } = &mut self.pending[other]
            else {
                continue;
            };
            let is_at_leader =
                *sent_count > 0 && search.target() == leader && search.awaits_reply();
            if !is_at_leader || served_until.is_none_or(|until| *sent < until) {
                self.queue(other);
            }
            self.continue_at(other, leader, now);
        }
    }

    pub(super) fn continue_at(&mut self, place: usize, leader: NodeId, now: Instant) {
        if let Some(search) = &mut self.pending[place].search {
            search.continue_at(leader, now);
            self.next_check = self.next_check.min(search.until());
        }
    }

    /// Returns the place of the first request from `next` that is still parked, and ends that.
    fn unpark(
        &mut self,
        place: usize,
        next: impl Fn(&mut Retries) -> Option<(usize, u64)>,
    ) -> Option<usize> {
        loop {
            let (other, number) = next(self.retries(place)?)?;
            let pending = &mut self.pending[other];
            if pending.number == number && mem::take(&mut pending.is_parked) {
                return Some(other);
            }
        }
    }

    /// Returns the retries that a request shares; none if it does not need the leader.
    fn retries(&mut self, place: usize) -> Option<&mut Retries> {
        let Pending { kind, group, .. } = self.pending[place];
        let group = self.groups.get_mut(group.0 as usize)?;
        match kind {
            Kind::Get if self.pinned.is_none() => Some(&mut group.read_retries),
            kind if kind.is_command() => Some(&mut group.write_retries),
            _ => None,
        }
    }
}

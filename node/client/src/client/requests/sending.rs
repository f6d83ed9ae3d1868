//! Passes requests to the link. Those in a stream wait here until it has room, so one that reaches its deadline
//! meanwhile is never sent. Their timeouts run only once the link has delivered them.

use std::mem;
use std::time::{Duration, Instant};

use super::super::outcome::Cause;
use super::super::request::Kind;
use super::super::transport::{Transport, Upload, Way};
use super::{Pending, Requests};
use crate::wire::{
    self, GroupId, NodeId, RequestBody, Response, ResponseBody, SMALL_REQUEST_BYTES_MAX,
};

/// Up to this many small requests in flight bypass the stream, and need no acknowledgements. They fit its first window.
const UNSTREAMED_MAX: usize = 10;

/// For how long a repeated request counts as a sign that the path damages batches of datagrams.
const LOSS_REMEMBERED: Duration = Duration::from_secs(5);

impl Requests {
    /// Packs the requests that are due.
    pub(crate) fn send(&mut self, link: &mut impl Transport) {
        if self.to_send.is_empty() && self.blocked.is_empty() {
            return;
        }
        let now = link.now();
        self.send_blocked(link, now);
        while let Some(place) = self.to_send.pop_front() {
            let is_streamed = self.is_streamed(place);
            let pending = &mut self.pending[place];
            pending.is_queued = false;
            // A free place has no search.
            let Some(target) = pending.search.as_ref().map(|search| search.target()) else {
                continue;
            };
            if !is_streamed || link.has_room(target) {
                self.send_one(link, place, now);
            } else if pending.blocked_at.replace(target) != Some(target) {
                self.blocked.entry(target).or_default().push_back((place, pending.number));
            }
        }
    }

    /// Whether a request that has waited behind many others would get its reply too late. In a flood, the
    /// risk of that is enough.
    pub(super) fn is_too_late(&self, place: usize, now: Instant) -> bool {
        let Pending { kind, group, started, deadline, sent_count, .. } = self.pending[place];
        let has_no_effect = kind == Kind::Get || kind.is_command() && sent_count == 0;
        if self.is_throttled
            || !has_no_effect
            || !self.has_many()
            || now - started < self.timeout / 8
        {
            return false;
        }
        let latency = self.groups[group.0 as usize].service_time.expected();
        let has_newer = self.last_submission - started > self.timeout / 8;
        // The leader also returns some writes of a burst that it can serve. Unlike a flood, that loses no request.
        let was_returned = self.pending[place].has_met_overload || self.pending[place].is_refused;
        let has_lost_one = self.given_up.is_some_and(|time| now - time < self.timeout);
        let needed = if has_newer && (!was_returned || has_lost_one) {
            (latency * 5 / 4 + self.timeout / 8).min(self.timeout * 7 / 8)
        } else {
            latency.min(self.timeout / 2)
        };
        deadline - now < needed
    }

    /// Lets the blocked requests follow the redirect of another request. Each would otherwise cross a slow link only
    /// to get the same redirect.
    pub(super) fn redirect_blocked(&mut self, from: NodeId, response: &Response) {
        let (ResponseBody::Redirect(Some(leader))
        | ResponseBody::Joined { leader: Some(leader), .. }) = response.body
        else {
            return;
        };
        for (place, number) in self.blocked.remove(&from).unwrap_or_default() {
            let pending = &mut self.pending[place];
            if !pending.is_blocked(number, from) {
                continue;
            }
            if pending.group == response.group
                && let Some(search) = &mut pending.search
            {
                search.retarget(from, leader);
            }
            pending.blocked_at = None;
            self.queue(place);
        }
    }

    /// Moves the requests that still wait for the link to another node to a new leader. Each would otherwise wait for its
    /// own timeout.
    pub(super) fn redirect_unsent(&mut self, group: GroupId, leader: NodeId, now: Instant) {
        for place in 0..self.pending.len() {
            let pending = &mut self.pending[place];
            let is_unsent = pending.group == group
                && (pending.kind.is_command() || pending.kind == Kind::Get)
                && pending.sent_count == 0
                && !pending.is_parked;
            if is_unsent && pending.search.as_ref().is_some_and(|search| search.target() != leader)
            {
                pending.blocked_at = None;
                self.continue_at(place, leader, now);
                self.queue(place);
            }
        }
    }

    /// Postpones the timeouts of the requests that are still on their way.
    pub(super) fn postpone_uploads(&mut self, link: &impl Transport, now: Instant) {
        if now < self.next_check {
            return;
        }
        self.is_downloading = link.is_downloading(now);
        for pending in &mut self.pending {
            let Some(search) = &mut pending.search else { continue };
            if pending.is_parked || now < search.until() || !search.awaits_reply() {
                continue;
            }

            let upload = if pending.blocked_at.is_some() {
                Upload::Progressing
            } else {
                link.upload(search.target(), pending.number)
            };
            let was_uploading =
                mem::replace(&mut pending.was_uploading, upload == Upload::Progressing);
            match upload {
                Upload::Progressing => search.postpone(Duration::ZERO, now),
                // The leader sends the request on to its followers, perhaps over links that are as slow.
                Upload::Ended if was_uploading => {
                    search.postpone((now - pending.last_sent) * 2, now)
                }
                Upload::Ended | Upload::Stalled => {}
            }
        }
    }

    fn has_many(&self) -> bool {
        self.pending.len() - self.free.len() > UNSTREAMED_MAX
    }

    fn is_streamed(&self, place: usize) -> bool {
        let Pending { kind, bytes, .. } = &self.pending[place];

        (kind.is_command() || *kind == Kind::Get)
            && (self.has_many() || bytes.len() > SMALL_REQUEST_BYTES_MAX)
    }

    /// Sends the oldest blocked requests, as far as their links have room.
    fn send_blocked(&mut self, link: &mut impl Transport, now: Instant) {
        let mut blocked = mem::take(&mut self.blocked);
        blocked.retain(|node, queue| {
            while link.has_room(*node)
                && let Some((place, number)) = queue.pop_front()
            {
                if self.pending[place].is_blocked(number, *node) {
                    self.send_one(link, place, now);
                }
            }
            !queue.is_empty()
        });
        self.blocked = blocked;
    }

    fn send_one(&mut self, link: &mut impl Transport, place: usize, now: Instant) {
        let was_blocked = self.pending[place].blocked_at.take().is_some();
        if self.pending[place].sent_count == 0 && self.is_too_late(place, now) {
            return self.give_up(
                place,
                if was_blocked { Cause::SlowLink } else { Cause::Overloaded },
                now,
            );
        }
        let Pending { number, kind, group, ref bytes, ref search, sent_count, holder, .. } =
            self.pending[place];
        let Some(search) = search else { return };
        let target = search.target();
        if sent_count > 0 && link.upload(target, number) != Upload::Ended {
            return;
        }
        if sent_count > 0 && search.has_timed_out() {
            self.repeated = Some(now);
        }
        let is_after_loss = self.repeated.is_some_and(|at| now < at + LOSS_REMEMBERED);
        let is_streamed = self.is_streamed(place);

        if holder == Some(target) {
            let inquiry =
                wire::Request { client: self.client, number, group, body: RequestBody::Inquiry };
            link.send(target, &inquiry, Way { is_streamed, is_after_loss, time_left: None }, now);
            return;
        }
        // A node that probably does not lead would discard the command, which would only delay others.
        let body = kind.body(bytes, search.is_guess() && (is_streamed || holder.is_some()));
        let is_query = matches!(body, RequestBody::Route(_));
        let time_left =
            (kind.is_command() && !is_query).then(|| self.pending[place].deadline - now);
        let way = Way { is_streamed: is_streamed && !is_query, is_after_loss, time_left };
        if link.send(target, &wire::Request { client: self.client, number, group, body }, way, now)
            && !is_query
        {
            let pending = &mut self.pending[place];
            if sent_count == 0 {
                pending.sent = now;
            }
            pending.last_sent = now;
            pending.sent_count += 1;
            pending.is_refused = false;
            pending.holder = (is_streamed && kind.is_command()).then_some(target);
        }
    }
}

impl Pending {
    fn is_blocked(&self, number: u64, node: NodeId) -> bool {
        self.number == number && self.blocked_at == Some(node)
    }
}

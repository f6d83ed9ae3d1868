//! Requests that exceed a datagram. They wait here until their link has room, so one that reaches its deadline
//! meanwhile is never sent. Their timeouts run only once the link has delivered them.

use std::time::{Duration, Instant};

use super::super::transport::{Transport, Upload};
use super::{Pending, Requests};
use crate::wire::{NodeId, Response, ResponseBody, SMALL_REQUEST_BYTES_MAX};

impl Requests {
    /// Whether the link can take a request now.
    pub(super) fn has_room(&self, link: &impl Transport, place: usize) -> bool {
        let Pending { search, bytes, .. } = &self.pending[place];
        search.as_ref().is_none_or(|search| link.has_room(search.target(), bytes.len()))
    }

    pub(super) fn block(&mut self, place: usize) {
        let pending = &mut self.pending[place];
        if !std::mem::replace(&mut pending.is_blocked, true) {
            self.blocked.push_back((place, pending.number));
        }
    }

    /// Sends the oldest blocked requests, as far as their links have room.
    pub(super) fn send_blocked(&mut self, link: &mut impl Transport, now: Instant) {
        while let Some(&(place, number)) = self.blocked.front() {
            if self.pending[place].number == number && self.pending[place].is_blocked {
                if !self.has_room(link, place) {
                    return;
                }
                self.send_one(link, place, now);
            }
            self.blocked.pop_front();
        }
    }

    /// Lets the blocked requests follow the redirect of another request. Each would otherwise cross a slow link only
    /// to get the same redirect.
    pub(super) fn redirect_blocked(&mut self, from: NodeId, response: &Response) {
        let (ResponseBody::Redirect(Some(leader))
        | ResponseBody::Joined { leader: Some(leader), .. }) = response.body
        else {
            return;
        };
        for &(place, number) in &self.blocked {
            let pending = &mut self.pending[place];
            let is_waiting = pending.number == number && pending.is_blocked;
            if is_waiting
                && pending.group == response.group
                && let Some(search) = &mut pending.search
            {
                search.retarget(from, leader);
            }
        }
    }

    /// Postpones the timeouts of the requests that are still on their way, or wait at the leader behind an older one.
    /// Only the oldest one then looks for another leader; the copies and queries of all would fill a slow link.
    pub(super) fn postpone_uploads(&mut self, link: &impl Transport, now: Instant) {
        if now < self.next_check {
            return;
        }
        self.is_downloading = link.is_downloading(now);
        let large = self.pending.iter().filter(|pending| pending.is_large_command());
        let oldest = large.map(|pending| (pending.number, pending.group)).min();

        for pending in &mut self.pending {
            let leader = self.groups[pending.group.0 as usize].leader;
            let is_behind = pending.is_large_command()
                && oldest.is_some_and(|(number, group)| {
                    group == pending.group && number < pending.number
                })
                && link.has_congestion_control(leader)
                && now < pending.started + self.timeout / 2;
            let Some(search) = &mut pending.search else { continue };
            if now < search.until() || !search.awaits_reply() {
                continue;
            }
            let upload = if pending.is_blocked {
                Upload::Progressing
            } else {
                link.upload(search.target(), pending.number)
            };
            let was_uploading =
                std::mem::replace(&mut pending.was_uploading, upload == Upload::Progressing);
            match upload {
                Upload::Progressing => search.postpone(Duration::ZERO, now),
                // The leader sends the request on to its followers, perhaps over links that are as slow.
                Upload::Ended if was_uploading => search.postpone((now - pending.sent) * 2, now),
                Upload::Ended if is_behind && leader == Some(search.target()) => {
                    search.postpone_briefly(now)
                }
                Upload::Ended | Upload::Stalled => {}
            }
        }
    }
}

impl Pending {
    /// Whether this is a command that a stream has taken, or will take.
    fn is_large_command(&self) -> bool {
        self.search.is_some()
            && self.kind.is_command()
            && self.bytes.len() > SMALL_REQUEST_BYTES_MAX
    }
}

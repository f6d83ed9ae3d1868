//! Requests that exceed a datagram. They wait here until their link has room, so one that reaches its deadline
//! meanwhile is never sent. Their timeouts run only once the link has delivered them.

use std::time::{Duration, Instant};

use super::super::transport::{Transport, Upload};
use super::{Pending, Requests};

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

    /// Postpones the timeouts of the requests that are still on their way.
    pub(super) fn postpone_uploads(&mut self, link: &impl Transport, now: Instant) {
        if now < self.next_check {
            return;
        }
        self.is_downloading = link.is_downloading(now);
        for pending in &mut self.pending {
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
                Upload::Ended | Upload::Stalled => {}
            }
        }
    }
}

//! Applies the rule of [`shortage`] to each group: which entries, snapshots and new voters it takes.

use super::{Group, Groups, Upkeep};
use crate::advice::MAKE_ROOM;
use crate::driver::budget::Allowance;
use crate::driver::shortage::{self, Place, Puts, Voter};
use crate::kv::Store;
use crate::protocol::{Envelope, Intake, Member, Message, NodeId, Replica, Roster};
use crate::wire::Shortage;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use tracing::warn;

/// The time after which a node asks again for a snapshot that was too large. Each request makes the peer keep its log.
const PULL_PAUSE: Duration = Duration::from_secs(30);
/// A peer without room is offered a new snapshot once the data has shrunk by this fraction.
const SHRUNK_FRACTION: u64 = 16;

impl Upkeep {
    pub(super) fn has_short_peer(&self, replica: &Replica<Store>, now: Instant) -> bool {
        let is_short = |node| self.shortages.of_peer(node, now) > Some(Shortage::Waiting);
        replica.config().members.iter().any(is_short)
    }

    /// Whether a group must not ask for a snapshot, because that cannot fit.
    pub(crate) fn withholds_pulls(&self, group: &Group, now: Instant) -> bool {
        self.refuses_image(group, now, PULL_PAUSE)
    }

    /// Whether a snapshot that does not fit was offered to `group` within the last `period`.
    fn refuses_image(&self, group: &Group, now: Instant, period: Duration) -> bool {
        group.refused_image.is_some_and(|(size_bytes, offered)| {
            now < offered + period
                && size_bytes > self.image_bytes_max(group)
                && group.replica.may_lack_entries()
        })
    }

    /// The size of the largest snapshot that a group can take from a peer.
    fn image_bytes_max(&self, group: &Group) -> u64 {
        let Allowance { growth_bytes, free_memory_bytes, .. } = self.allowance;
        let live_bytes = group.replica.machine().image_bytes();
        live_bytes.saturating_add_signed(growth_bytes).min(free_memory_bytes)
    }
}

impl Groups {
    /// Whether this node has no room for more data.
    pub fn lacks_room(&self) -> bool {
        self.upkeep.shortages.own > Some(Shortage::Waiting)
    }

    /// Takes the announcement of a peer.
    pub(crate) fn set_shortage(&mut self, peer: NodeId, shortage: Option<Shortage>) {
        if self.upkeep.shortages.receive(peer, shortage, self.now) {
            self.upkeep.check_soon(self.now);
        }
    }

    /// Returns a message, unless it is a piece of a snapshot that does not fit.
    pub(in super::super) fn unless_without_room(&mut self, envelope: Envelope) -> Option<Envelope> {
        let Message::SnapshotPiece { size_bytes, offset, .. } = envelope.message else {
            return Some(envelope);
        };
        let at = self.position(envelope.group)?;
        let group = &mut self.groups[at];
        // The room shrinks while a snapshot arrives, so its first piece decides for all.
        if offset == 0 {
            let free_bytes = self.upkeep.image_bytes_max(group);
            if size_bytes > free_bytes && group.refused_image.is_none() {
                warn!(
                    needed_bytes = size_bytes,
                    free_bytes,
                    "cannot catch up: a snapshot does not fit the free disk or memory; give \
                     this node more memory, delete keys, or {MAKE_ROOM}"
                );
            }
            group.refused_image = (size_bytes > free_bytes).then_some((size_bytes, self.now));
            self.upkeep.check_soon(self.now);
        }
        group.refused_image.is_none().then_some(envelope)
    }

    /// Returns a node that `next` would make a voter of the group at `at`, although it lacks room.
    pub(in super::super) fn new_voter_without_room(
        &self,
        at: usize,
        next: &Roster,
    ) -> Option<NodeId> {
        let members = &self.groups[at].replica.config().members;
        let is_new = |node: &NodeId| members.position(*node).is_none_or(|it| !members.votes(it));
        let voters = next.members.list().iter().filter(|member| member.votes);
        let mut new_voters = voters.map(|member| member.node).filter(is_new);
        new_voters.find(|node| self.upkeep.shortages.of_peer(*node, self.now).is_some())
    }

    /// Passes the shortage of this node to `announce`, with each member, if that is due.
    pub(crate) fn announce_shortage(&mut self, mut announce: impl FnMut(NodeId, Option<Shortage>)) {
        if !self.upkeep.shortages.start_announcement(self.now) {
            return;
        }
        let members = self.groups.iter().flat_map(|group| group.replica.config().members.iter());
        for member in BTreeSet::from_iter(members) {
            announce(member, self.upkeep.shortages.own);
        }
    }

    pub(super) fn set_intake(&mut self, at: usize) {
        let Allowance { shortage: mut own, spare_bytes, outruns_save, .. } = self.upkeep.allowance;
        let group = &self.groups[at];
        let place = if group.replica.leads() {
            Place::Leader
        } else if group.replica.is_far_behind() {
            Place::FarBehind
        } else if group.known_decided > group.replica.log().accepted() {
            Place::Behind
        } else {
            Place::Follower
        };
        // Old puts would take the reserve, or the room of the next snapshot.
        let is_full =
            own == Some(Shortage::Full) && spare_bytes < Some(self.upkeep.budget.margin_bytes());
        if is_full && place == Place::FarBehind
            || self.upkeep.refuses_image(group, self.now, 2 * PULL_PAUSE)
        {
            own = Some(Shortage::Exhausted);
            self.upkeep.shortages.own = own;
        }
        let Group { replica, output, puts, lagging, .. } = &mut self.groups[at];
        let (config, suspects) = (replica.config(), replica.status().suspects);
        let members = config.members.list().iter().filter(|member| member.votes);
        let voter = |Member { node, .. }: &Member| Voter {
            shortage: if *node == config.node {
                own
            } else {
                self.upkeep.shortages.of_peer(*node, self.now)
            },
            is_suspected: suspects.contains(node),
        };
        let voters = Vec::from_iter(members.clone().map(voter));

        *puts = shortage::puts(own, &voters);
        let limit = if *puts == Puts::Refused { Shortage::Exhausted } else { Shortage::Full };
        let short = members.zip(&voters).filter(|(_, voter)| voter.shortage >= Some(limit));
        *lagging = short.map(|(member, _)| member.node).collect();
        let intake = match shortage::intake(own, &voters, place) {
            Intake::Open if outruns_save && self.upkeep.is_tight => Intake::Paused,
            intake => intake,
        };
        if replica.set_intake(intake, output) {
            self.touch(at);
        }
    }

    /// A peer without room takes no entries, so only a snapshot can show it that the data has shrunk.
    pub(super) fn offer_smaller_snapshots(&mut self, live_bytes: u64) {
        let Groups { groups, upkeep, now, .. } = self;
        let has_short_peer = |group: &Group| upkeep.has_short_peer(&group.replica, *now);
        let is_complete = |Group { replica, .. }: &Group| {
            let has_room = |node| upkeep.shortages.of_peer(node, *now).is_none();
            replica.config().members.iter().all(has_room) && replica.status().suspects.is_empty()
        };
        let is_awaited =
            |at: &usize| groups[*at].puts == Puts::Taken && has_short_peer(&groups[*at]);
        let awaited = Vec::from_iter((0..groups.len()).filter(is_awaited));
        let has_shrunk = live_bytes + live_bytes / SHRUNK_FRACTION < upkeep.peak_bytes;

        let offers = has_shrunk && upkeep.space.is_quiet() && !awaited.is_empty();
        if offers || groups.iter().all(is_complete) {
            upkeep.peak_bytes = live_bytes;
        }
        for at in awaited.into_iter().filter(|_| offers) {
            let Group { replica, output, .. } = &mut self.groups[at];
            if replica.leads() {
                replica.give_up_entries(output);
                self.touch(at);
            }
        }
    }
}

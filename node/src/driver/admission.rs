//! Admission: decides when a node takes part. Nodes introduce themselves, and record each other's
//! disks and versions. See [`identity`](crate::identity) for the reason.
//!
//! ```text
//!   n3, which starts                             n1, which starts or runs
//!   introduction: version, next version ───────► records the next version of n3, durably
//!   adopts the next version, durably    ◄─────── introduction: disk and version recorded for n3
//! ```
//! **At each start**, a node takes part in a group once half of the other voters of the group have recorded
//! its next version. If a node has recorded a version that the directory never had, it is an older copy.
//! Only the directory itself can check that. So a node first learns the version that a peer has recorded, and
//! then names exactly that one to be replaced. An older copy never overwrites the evidence against it.
//!
//! A node need not reach the others itself: members pass introductions on. Of five nodes, n1 and n2
//! are down, and n4 and n5 reach only the leader n3. If n4 restarts, n3 passes its introduction on to
//! n5, and the reply back. To both ends this looks like a slow link, so it changes no rule.
//!
//! **Guests** joined a running cluster and are not listed as members. They have no vote, and learn the id of the
//! cluster only when a change of members lists their disk, which makes the others record it. One that was listed
//! earlier takes part once half of the members have replied, unless these know a later version of its directory.
//!
//! **An only voter** has no peers that could refuse an older copy of its directory, made before others joined.
//! So it first waits for an election timeout, in which later members reach it, and introduces itself to them.
//!
//! **At the first start**, every member must also be *known*: all others have recorded its disk. It is not
//! enough that a node itself is known. Two nodes could then serve while the third still waits for a reply
//! from one of them, and without that one the other two would not be a majority. Now every member is
//! known when the first one takes part, and that one reports it to the others.
//!
//! The record of a founder's disk is *provisional* until that disk has named this node's disk in turn. A late
//! datagram of an earlier attempt to found the cluster cannot do that, so the present disk replaces its record.
//! A provisional record has version 0, and counts for nothing. A confirmed one never changes its disk.

use crate::advice::{self, FORMAT_AGAIN};
use crate::identity::stored::Stored;
use crate::identity::{DiskId, Known, Record, Version};
use crate::protocol::{Member, Members, NodeId};
use crate::wire::{Introduction, Relay};
use quorate_client::wire::ClusterId;
use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::time::{Duration, Instant};
use tracing::{error, info, warn};

/// Pause between two introductions to a peer that has not recorded this node.
const REPEAT: Duration = Duration::from_millis(100);
/// The longest time for which an only voter waits for the replies of nodes that its groups do not list. It
/// is one limit for all of them: otherwise each late datagram of a removed node would prolong the wait.
const REPLY_MAX: Duration = Duration::from_secs(2);
/// The time after which a node that does not take part yet logs the members that do not reply.
const WARNING_DELAY: Duration = Duration::from_secs(5);
/// The interval at which a running node gets a new version. Copies that are older are refused.
const RENEWAL: Duration = Duration::from_secs(60);

/// The disks and versions that this node and the other members have recorded for each other.
#[derive(Clone)]
pub(crate) struct Admission {
    /// The content of the identity file.
    durable: Stored,
    /// The next content of the identity file.
    wanted: Stored,
    /// Whether `wanted` has changed since the last [`Admission::take_write`].
    is_changed: bool,
    is_writing: bool,
    peers: BTreeMap<NodeId, Peer>,
    /// The members of each group that has a replica on this node.
    groups: Vec<Members>,
    /// Introductions to pass on.
    relayed: Vec<(NodeId, Introduction)>,
    /// When introductions are due; none if at once.
    next_introduction: Option<Instant>,
    /// The member that passes introductions of this node on.
    relay: Option<NodeId>,
    next_renewal: Instant,
    /// When to log the members that do not reply. None at the first start, and after that time.
    warning: Option<Instant>,
    /// The end of the wait for later members, and whether it is over.
    alone_from: Instant,
    may_be_alone: bool,
    /// Whether this node takes part in some group.
    takes_part: bool,
    /// Whether a peer has recorded a later version of this directory.
    is_outdated: bool,
}

#[derive(Clone)]
struct Peer {
    /// The disk from which the peer's latest introduction came, and whether it is that of a
    /// founder.
    disk: DiskId,
    is_founder: bool,
    /// The disk and version that the peer has recorded for this node.
    reported: Option<Known>,
    /// As `reported`, but only from a directory that this node accepts in turn, and the disk of that one.
    records: Option<Known>,
    recorder: DiskId,
    /// Whether an only voter waits for an introduction of this peer, which no group lists.
    is_awaited: bool,
    is_known: bool,
    takes_part: bool,
    /// The members that get the reply to the peer's introductions: the peer itself, or those that
    /// passed one on.
    reply_to: BTreeSet<NodeId>,
    /// Whether it was logged that the peer uses another disk than the recorded one. Once is enough:
    /// two processes on two such disks would take turns, and fill the log.
    is_reported: bool,
    /// Whether it was logged that the peer does not accept the directory of this node.
    is_rejection_reported: bool,
}

impl Default for Peer {
    fn default() -> Peer {
        Peer {
            disk: DiskId::FOUNDER,
            is_founder: true,
            reported: None,
            records: None,
            recorder: DiskId::FOUNDER,
            is_awaited: false,
            is_known: false,
            takes_part: false,
            reply_to: BTreeSet::new(),
            is_reported: false,
            is_rejection_reported: false,
        }
    }
}

impl Admission {
    /// Creates the admission of a starting node. `stored`: as written by [`DataDir::record_start`]. `peers`:
    /// the other founders. `wait`: for how long an only voter waits for later members. Call
    /// [`Admission::set_members`] next.
    ///
    /// [`DataDir::record_start`]: crate::identity::DataDir::record_start
    pub(crate) fn new(
        stored: Stored,
        peers: impl Iterator<Item = NodeId>,
        wait: Duration,
        now: Instant,
    ) -> Admission {
        let record = &stored.record;
        let peers: BTreeMap<NodeId, Peer> = peers.map(|node| (node, Peer::default())).collect();
        if !record.is_admitted && !peers.is_empty() {
            let members = NodeId::list(peers.keys());
            info!("first start: this node takes part once {members} have been started, too");
        }
        Admission {
            warning: record.is_admitted.then_some(now + WARNING_DELAY),
            durable: stored.clone(),
            wanted: stored,
            is_changed: false,
            is_writing: false,
            peers,
            groups: Vec::new(),
            relayed: Vec::new(),
            next_introduction: None,
            relay: None,
            next_renewal: now,
            alone_from: now + wait,
            may_be_alone: false,
            takes_part: false,
            is_outdated: false,
        }
    }

    /// Sets the members of each group that has a replica on this node.
    pub(crate) fn set_members(&mut self, groups: Vec<Members>) {
        let Record { peers, joined, .. } = &mut self.wanted.record;
        let listed = || groups.iter().flat_map(Members::list);
        for Member { node, disk, .. } in listed() {
            let is_founders = peers.get(node).is_some_and(|known| known.disk == *disk);
            let is_known = joined.iter().any(|(other, known)| (other, known.disk) == (node, *disk));
            if *disk != DiskId::FOUNDER && !is_founders && !is_known {
                joined.push((*node, Known { disk: *disk, version: Version(0) }));
                // The new disk has recorded nothing, and learns its cluster from an introduction.
                self.peers.entry(*node).and_modify(|peer| peer.records = None);
                self.is_changed = true;
            }
        }
        // A disk that all groups have replaced is forgotten, so that it is refused.
        joined.retain(|(node, known)| {
            let is_replaced = is_replaced(&groups, *node, known.disk);
            self.is_changed |= is_replaced;
            !is_replaced
        });
        let own = self.node();
        let others = groups.iter().flat_map(Members::iter).filter(|node| *node != own);
        others.for_each(|node| _ = self.peers.entry(node).or_default());
        // An introduction must not name a replaced disk, even before the peer has sent its own.
        for (node, first) in &self.wanted.record.peers {
            if is_replaced(&groups, *node, first.disk) {
                self.peers.entry(*node).and_modify(|peer| peer.is_founder = false);
            }
        }
        self.groups = groups;
    }

    /// Handles a sign of life of another node. Until this node takes part, it introduces itself also to nodes
    /// that no group lists: they may be later members, and know a later version of its directory.
    pub(crate) fn meet(&mut self, node: NodeId) {
        if self.wanted.record.is_admitted && !self.takes_part && !self.peers.contains_key(&node) {
            self.peers.insert(node, Peer { is_awaited: true, ..Peer::default() });
            self.next_introduction = None;
        }
    }

    /// Repeats the introductions that have no reply without the usual pause.
    pub(crate) fn introduce_at_once(&mut self) {
        self.next_introduction = None;
    }

    /// Handles an introduction: records it, or keeps it to pass it on. `sender`, `boot`, `cluster_id`: from
    /// the header of the packet; the id must not differ from that of this node.
    pub(crate) fn receive(
        &mut self,
        (sender, boot, cluster_id): (NodeId, u64, Option<ClusterId>),
        introduction: Introduction,
    ) {
        let Introduction { recorded, version, next, relay, .. } = introduction;
        // The id is that of the sender, so it says nothing about a node whose introduction is passed on: a
        // member of an earlier life of the cluster passes on those of nodes that have no id yet.
        if relay.is_none() {
            self.learn_cluster(cluster_id, &introduction);
        }
        // A cluster that has formed without this directory: an earlier life, or the directory is too new.
        let is_stranger =
            self.is_founder() && self.wanted.cluster_id.is_none() && cluster_id.is_some();
        let (node, disk) = match relay {
            None => (sender, DiskId::of_boot(boot)),
            Some(Relay::From(node, disk)) => (node, disk),
            Some(Relay::To(_)) if is_stranger => return,
            Some(Relay::To(node)) => {
                let relay = Some(Relay::From(sender, DiskId::of_boot(boot)));
                self.relayed.push((node, Introduction { relay, ..introduction }));
                return;
            }
        };
        let Some(peer) = self.peers.get_mut(&node) else { return };
        peer.is_awaited = false;
        if introduction.wants_reply {
            peer.reply_to.insert(sender);
        }
        if is_stranger {
            return self.check_record(node, &introduction);
        }
        let wanted = &mut self.wanted.record;
        // A founder's disk that was replaced may return while the new one runs elsewhere. The replies reach
        // the new one, so they must not name the old one.
        let first = wanted.peers.get(&node).map(|known| known.disk);
        let has_new = first.is_some_and(|first| is_replaced(&self.groups, node, first));
        let is_founder = introduction.is_founder && !has_new;
        (peer.disk, peer.is_founder) = (disk, is_founder);
        if wanted.is_founder && is_founder && !wanted.has_confirmed(node) {
            let provisional = Known { disk, version: Version(0) };
            self.is_changed |= wanted.peers.insert(node, provisional) != Some(provisional);
            if recorded.is_none_or(|own| own.disk != wanted.disk) {
                return self.check_record(node, &introduction);
            }
            // The peer waits for the confirmed record.
            self.next_introduction = None;
        }
        match wanted.known(node, disk, is_founder) {
            Some(known) if *known == (Known { disk, version: next }) => {}
            Some(known) if known.disk == disk => {
                if known.version > version {
                    // The sender does not know this record yet, or is an older copy. The reply informs it.
                    return self.check_record(node, &introduction);
                }
                known.version = next;
                self.is_changed = true;
            }
            // This node, or the other one, is a guest.
            None => {}
            Some(Known { disk: recorded, .. }) => {
                if !mem::replace(&mut peer.is_reported, true) {
                    warn!(peer = node.0, %disk, %recorded, "ignored: the node runs on another disk");
                }
                return;
            }
        }
        peer.is_known |= introduction.is_known;
        peer.takes_part |= introduction.takes_part;
        if recorded.is_some() {
            (peer.records, peer.recorder) = (recorded, disk);
        }
        self.check_record(node, &introduction);
    }

    /// Takes the id of the sender's cluster, if this directory has none and belongs to that cluster.
    fn learn_cluster(&mut self, theirs: Option<ClusterId>, introduction: &Introduction) {
        let Stored { record, cluster_id, .. } = &mut self.wanted;
        let is_listed = introduction.recorded.is_some_and(|known| known.disk == record.disk);
        // A founder of a release without ids could not take part in a cluster that has one.
        let founds_with_us =
            record.is_founder && introduction.is_founder && !introduction.takes_part;
        let is_ours = is_listed || founds_with_us && theirs == Some(ClusterId::UNNAMED);
        if cluster_id.is_none() && theirs.is_some() && is_ours {
            (*cluster_id, self.is_changed) = (theirs, true);
        }
    }

    /// Handles what a peer has recorded for this node.
    fn check_record(&mut self, node: NodeId, introduction: &Introduction) {
        let Some(own) = introduction.recorded else { return };
        if own.version == Version(0) && own.disk != self.disk() && !introduction.takes_part {
            // The record is provisional, so the next introduction of this node replaces it.
            return;
        }
        let (is_rejected, Record { disk, next, .. }) =
            (self.is_rejected_by(own), &self.wanted.record);
        self.is_outdated |= is_rejected && own.disk == *disk;
        let peer = self.peers.get_mut(&node).expect("only peers are checked");
        if peer.reported.replace(own) != Some(own) && own.disk == *disk && own.version != *next {
            self.next_introduction = None;
        }
        if is_rejected && !mem::replace(&mut peer.is_rejection_reported, true) {
            self.report_rejection(node, own, introduction.takes_part);
        }
    }

    fn report_rejection(&self, node: NodeId, recorded: Known, has_served: bool) {
        let disk = self.disk();
        let remedy = advice::wrong_directory(self.node());
        if recorded.disk == disk {
            return error!(
                peer = node.0,
                "this node does not vote: its data directory is an older copy, because {node} \
                 knows a later version of it. {remedy}"
            );
        }
        let new_cluster = if !has_served {
            format!(". If `kv status` reports that no node has entries, {FORMAT_AGAIN}")
        } else if self.cluster_id().is_none() {
            format!(". To give up all keys of {node} for a new cluster, {FORMAT_AGAIN}")
        } else {
            String::new()
        };
        error!(
            peer = node.0, recorded = %recorded.disk, %disk,
            "this node does not vote: {node} knows it by another disk. {remedy}{new_cluster}"
        );
    }

    /// Updates what this node records, and whether it takes part, after introductions and writes.
    /// `random`: a new random number from the operating system, for the next version. A generator would repeat
    /// its numbers in a clone of the machine.
    pub(crate) fn act(&mut self, now: Instant, random: impl FnOnce() -> u32) {
        if !self.wanted.record.is_admitted && self.has_formed() {
            self.wanted.record.is_admitted = true;
            self.is_changed = true;
        }
        if self.wanted.cluster_id.is_none() && self.is_founder() && self.wanted.record.is_admitted {
            self.wanted.cluster_id = Some(self.wanted.id_of_founders());
            self.is_changed = true;
        }
        let is_awaited = |peer: &Peer| peer.is_awaited && now < self.alone_from + REPLY_MAX;
        self.may_be_alone =
            self.may_be_alone || now >= self.alone_from && !self.peers.values().any(is_awaited);
        if self.wanted.record.next != self.wanted.record.version {
            if self.groups.iter().any(|members| self.is_accepted(members)) {
                self.wanted.advance();
                self.next_renewal = now + RENEWAL;
                self.is_changed = true;
            }
        } else if now >= self.next_renewal {
            self.wanted.record.renew_with(random());
            self.is_changed = true;
        }
        let Record { is_admitted, version, next, .. } = self.durable.record;
        self.takes_part |= is_admitted && version == next && self.durable.cluster_id.is_some();
        if self.warning.take_if(|due| now >= *due).is_some() && !self.silent().is_empty() {
            warn!(
                "this node does not vote yet: no reply from {}. If the others serve clients, this node is cut off \
                 or was removed; check that their ports pass UDP, and see: kv member list",
                NodeId::list(&self.silent())
            );
        }
    }

    /// Whether this node may take part in the group of these members. Once true, it stays true.
    pub(crate) fn takes_part_in(&self, members: &Members) -> bool {
        self.takes_part && self.is_accepted(members)
    }

    /// Whether half of the other voters of a group have recorded the next version of this directory.
    fn is_accepted(&self, members: &Members) -> bool {
        let Record { disk, next, peers: founders, .. } = &self.wanted.record;
        let (own, is_guest) = (Known { disk: *disk, version: *next }, self.is_guest());
        let accepts = |other: &&Member| {
            let Some(peer) = self.peers.get(&other.node) else { return false };
            let first = founders.get(&other.node).filter(|_| other.disk == DiskId::FOUNDER);
            // Another disk of the member has not seen the earlier versions of this directory.
            let is_listed = peer.recorder == first.map_or(other.disk, |known| known.disk);
            match peer.records {
                Some(known) if known.disk == own.disk => known == own && (is_listed || is_guest),
                _ => is_guest && peer.takes_part,
            }
        };
        let node = self.node();
        let others = members.list().iter().filter(|member| member.votes && member.node != node);
        let (accepting, others) = (others.clone().filter(accepts).count(), others.count());
        let has_listened = others > 0 || self.may_be_alone;
        !self.is_outdated && has_listened && accepting >= others.div_ceil(2)
    }

    /// Whether no group lists this directory.
    fn is_guest(&self) -> bool {
        let (node, disk) = (self.node(), self.disk());
        !self.groups.iter().any(|members| members.position_of_disk(node, disk).is_some())
    }

    /// Whether a peer that has recorded `recorded` for this node refuses this directory.
    fn is_rejected_by(&self, recorded: Known) -> bool {
        let Record { disk, is_founder, .. } = self.wanted.record;
        match recorded.disk == disk {
            true => !self.wanted.has_had(recorded.version),
            // While members change, some peers lag behind.
            false => is_founder || !self.takes_part && !self.is_guest(),
        }
    }

    /// Whether all founders have recorded each other's disks, according to the introductions of
    /// all, or of one that knows it.
    fn has_formed(&self) -> bool {
        let takes_part = |peer: &Peer| peer.takes_part && self.is_known_to(peer);
        let all_known = self.is_known() && self.peers.values().all(|peer| peer.is_known);
        all_known || self.peers.values().any(takes_part)
    }

    /// Whether this node and each other member have confirmed each other's disks.
    fn is_known(&self) -> bool {
        let record = &self.durable.record;
        let is_mutual =
            |(node, peer): (&NodeId, &Peer)| record.has_confirmed(*node) && self.is_known_to(peer);
        record.is_admitted || self.peers.iter().all(is_mutual)
    }

    fn is_known_to(&self, peer: &Peer) -> bool {
        peer.records.is_some_and(|known| known.disk == self.disk() && known.version != Version(0))
    }

    /// Returns the next content of the identity file, if it has to be written. Once it is durable,
    /// call [`Admission::written`] with it.
    pub(crate) fn take_write(&mut self) -> Option<Stored> {
        let is_due = self.is_changed && !self.is_writing;
        is_due.then(|| {
            (self.is_changed, self.is_writing) = (false, true);
            self.wanted.clone()
        })
    }

    /// Records that the identity file has this content.
    pub(crate) fn written(&mut self, stored: Stored) {
        self.durable = stored;
        self.is_writing = false;
    }

    /// Passes the introductions that are due to `send`, each with its receiver.
    pub(crate) fn send(&mut self, now: Instant, mut send: impl FnMut(NodeId, Introduction)) {
        let is_due = self.next_introduction.is_none_or(|due| now >= due);
        if is_due {
            self.next_introduction = Some(now + REPEAT);
        }
        if !is_due
            && self.relayed.is_empty()
            && self.peers.values().all(|peer| peer.reply_to.is_empty())
        {
            return;
        }
        let is_known = self.is_known();
        // A reply reports what is durable, so it waits until the peer's latest introduction is
        // recorded.
        let can_reply = !self.is_changed && !self.is_writing;
        let Record { disk, next, is_admitted: takes_part, is_founder, .. } = self.durable.record;
        let own = Some(Known { disk, version: next });
        if is_due {
            // Any member that has recorded this node may reach others, so each has its turn.
            let recorded = self.peers.iter().filter(|(_, peer)| peer.records == own);
            let mut relays = recorded.map(|(node, _)| Some(*node));
            self.relay = relays.clone().find(|node| *node > self.relay).or(relays.next()).flatten();
        }
        for (to, introduction) in self.relayed.drain(..) {
            if self.peers.contains_key(&to) {
                send(to, introduction);
            }
        }
        for (&node, peer) in &mut self.peers {
            let recorded = self.durable.record.known(node, peer.disk, peer.is_founder).copied();
            let wants_reply = is_due && (!takes_part || peer.records != own);
            let mut receivers =
                if can_reply { mem::take(&mut peer.reply_to) } else { BTreeSet::new() };
            if wants_reply {
                receivers.extend([node].into_iter().chain(self.relay));
            }
            for to in receivers {
                let relay = (to != node).then_some(Relay::To(node));
                let had = |known: &Known| known.disk == disk && self.durable.has_had(known.version);
                let version = peer.reported.filter(had).map_or(Version(0), |known| known.version);
                let introduction = Introduction {
                    recorded,
                    version,
                    next,
                    wants_reply,
                    is_known,
                    takes_part,
                    is_founder,
                    relay,
                };
                send(to, introduction);
            }
        }
    }

    /// Whether the node takes part although another member has recorded a later version of its
    /// directory. Then it must stop.
    pub(crate) fn is_superseded(&self) -> bool {
        self.takes_part && self.is_outdated
    }

    /// Whether this data directory belongs to a founder.
    pub(crate) fn is_founder(&self) -> bool {
        self.durable.record.is_founder
    }

    /// Returns the id of this node.
    pub(crate) fn node(&self) -> NodeId {
        self.durable.record.node()
    }

    /// Returns the id of the cluster; none until it has formed, or has listed this directory.
    pub(crate) fn cluster_id(&self) -> Option<ClusterId> {
        self.wanted.cluster_id
    }

    /// Returns the number of this data directory.
    pub(crate) fn disk(&self) -> DiskId {
        self.durable.record.disk
    }

    /// Returns the confirmed disks of the other founders; none if this node is not a founder.
    pub(crate) fn recorded(&self) -> impl Iterator<Item = (NodeId, DiskId)> + '_ {
        self.durable.record.confirmed_disks()
    }

    /// Returns the members for which this node waits, because they have recorded no disk for it.
    pub(crate) fn silent(&self) -> Vec<NodeId> {
        let has_replied =
            |peer: &Peer| peer.reported.is_some() || self.is_guest() && peer.takes_part;
        let is_silent = |peer: &Peer| !self.takes_part && !has_replied(peer);
        self.peers.iter().filter(|(_, peer)| is_silent(peer)).map(|(node, _)| *node).collect()
    }

    /// Returns the members that have recorded another directory for this node, or a later version
    /// of this one.
    pub(crate) fn rejecting(&self) -> Vec<NodeId> {
        let rejects = |peer: &Peer| peer.reported.is_some_and(|own| self.is_rejected_by(own));
        self.peers.iter().filter(|(_, peer)| rejects(peer)).map(|(node, _)| *node).collect()
    }
}

/// Whether all groups that list `node` have replaced its disk.
fn is_replaced(groups: &[Members], node: NodeId, disk: DiskId) -> bool {
    let listed = groups.iter().flat_map(Members::list).filter(|member| member.node == node);
    let mut disks = listed.map(|member| member.disk).peekable();
    disks.peek().is_some() && disks.all(|other| ![disk, DiskId::FOUNDER].contains(&other))
}

#[cfg(test)]
mod tests;

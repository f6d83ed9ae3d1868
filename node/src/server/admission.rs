//! Admission: decides when a node takes part. Nodes introduce themselves, and record each other's
//! disks and versions. See [`identity`](crate::identity) for the reason.
//!
//! ```text
//!   n3, which starts                             n1, which starts or runs
//!   introduction: version, next version ───────► records the next version of n3, durably
//!   adopts the next version, durably    ◄─────── introduction: disk and version recorded for n3
//! ```
//! **At each start**, a node takes part in a group once half of the other voters of the group have recorded
//! its next version. If a node has recorded a later version, the data directory is an older copy.
//!
//! A node need not reach the others itself: members pass introductions on. Of five nodes, n1 and n2
//! are down, and n4 and n5 reach only the leader n3. If n4 restarts, n3 passes its introduction on to
//! n5, and the reply back. To both ends this looks like a slow link, so it changes no rule.
//!
//! **Guests** joined a running cluster and are not listed as members. They have no vote, so they take part
//! once half of the members have replied, unless one of these knows a later version of their directory. A
//! change of members that lists the disk of a guest makes the others record it.
//!
//! **An only voter** has no peers that could refuse an older copy of its directory, made before others joined.
//! So it first waits for an election timeout, in which later members reach it, and introduces itself to them.
//!
//! **At the first start**, every member must also be *known*: all others have recorded its disk. It is not
//! enough that a node itself is known. Two nodes could then serve while the third still waits for a reply
//! from one of them, and without that one the other two would not be a majority. Now every member is
//! known when the first one takes part, and that one reports it to the others.

use crate::identity::{DiskId, Known, Record, Version};
use crate::protocol::{Member, Members, NodeId};
use crate::wire::{Introduction, Keys, Relay};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::mem;
use std::time::{Duration, Instant};
use tracing::{error, info, warn};

/// Pause between two introductions to a peer that has not recorded this node.
const REPEAT: Duration = Duration::from_millis(100);
/// The longest time for which an only voter waits for the reply of a node that its groups do not list.
const REPLY_MAX: Duration = Duration::from_secs(2);
/// The time after which a node that does not take part yet logs the members that do not reply.
const WARNING_DELAY: Duration = Duration::from_secs(5);
/// The interval at which a running node gets a new version. Copies that are older are refused.
const RENEWAL: Duration = Duration::from_secs(60);

/// The disks and versions that this node and the other members have recorded for each other.
pub struct Admission {
    /// The content of the identity file.
    durable: Record,
    /// The next content of the identity file.
    wanted: Record,
    /// Whether `wanted` has changed since the last [`Admission::take_write`].
    is_changed: bool,
    is_writing: bool,
    peers: BTreeMap<NodeId, Peer>,
    /// The members of each group that has a replica on this node.
    groups: Vec<Members>,
    /// Introductions to pass on.
    relayed: Vec<(NodeId, Introduction)>,
    next_introduction: Instant,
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

struct Peer {
    /// The disk from which the peer's latest introduction came, and whether it is that of a
    /// founder.
    disk: DiskId,
    is_founder: bool,
    /// The disk and version that the peer has recorded for this node.
    records: Option<Known>,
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
            records: None,
            is_known: false,
            takes_part: false,
            reply_to: BTreeSet::new(),
            is_reported: false,
            is_rejection_reported: false,
        }
    }
}

impl Admission {
    /// Creates the admission of a starting node. `record`: as written by [`DataDir::record_start`]. `wait`: for
    /// how long an only voter waits for later members.
    ///
    /// [`DataDir::record_start`]: crate::identity::DataDir::record_start
    pub fn new(
        record: Record,
        peers: impl Iterator<Item = NodeId>,
        groups: Vec<Members>,
        wait: Duration,
    ) -> Admission {
        let peers: BTreeMap<NodeId, Peer> = peers.map(|node| (node, Peer::default())).collect();
        if !record.is_admitted && !peers.is_empty() {
            let members = NodeId::list(peers.keys());
            info!("first start: this node takes part once {members} have been started, too");
        }
        let now = Instant::now();
        let mut admission = Admission {
            warning: record.is_admitted.then_some(now + WARNING_DELAY),
            durable: record.clone(),
            wanted: record,
            is_changed: false,
            is_writing: false,
            peers,
            groups: Vec::new(),
            relayed: Vec::new(),
            next_introduction: now,
            relay: None,
            next_renewal: now,
            alone_from: now + wait,
            may_be_alone: false,
            takes_part: false,
            is_outdated: false,
        };
        admission.set_members(groups);
        admission
    }

    /// Sets the members of each group that has a replica on this node.
    pub fn set_members(&mut self, groups: Vec<Members>) {
        let Record { peers, joined, .. } = &mut self.wanted;
        let listed = || groups.iter().flat_map(Members::list);
        for Member { node, disk, .. } in listed() {
            let is_founders = peers.get(node).is_some_and(|known| known.disk == *disk);
            let is_known = joined.iter().any(|(other, known)| (other, known.disk) == (node, *disk));
            if *disk != DiskId::FOUNDER && !is_founders && !is_known {
                joined.push((*node, Known { disk: *disk, version: Version(0) }));
                self.is_changed = true;
            }
        }
        // A disk that all groups have replaced is forgotten, so that it is refused.
        joined.retain(|(node, known)| {
            let is_replaced = is_replaced(&groups, *node, known.disk);
            self.is_changed |= is_replaced;
            !is_replaced
        });
        let others =
            groups.iter().flat_map(Members::iter).filter(|node| *node != self.wanted.node());
        others.for_each(|node| _ = self.peers.entry(node).or_default());
        self.groups = groups;
    }

    /// Handles a sign of life of another node. Until this node takes part, it introduces itself also to nodes
    /// that no group lists: they may be later members, and know a later version of its directory.
    pub fn meet(&mut self, node: NodeId, now: Instant) {
        if self.wanted.is_admitted && !self.takes_part && !self.peers.contains_key(&node) {
            self.peers.insert(node, Peer::default());
            (self.next_introduction, self.alone_from) = (now, now + REPLY_MAX);
        }
    }

    /// Handles an introduction that has arrived from `sender`: records it, or keeps it to pass it on.
    pub fn receive(&mut self, sender: NodeId, boot: u64, introduction: Introduction) {
        let Introduction { recorded, version, next, relay, .. } = introduction;
        let (node, disk) = match relay {
            None => (sender, DiskId::of_boot(boot)),
            Some(Relay::From(node, disk)) => (node, disk),
            Some(Relay::To(node)) => {
                let relay = Some(Relay::From(sender, DiskId::of_boot(boot)));
                self.relayed.push((node, Introduction { relay, ..introduction }));
                return;
            }
        };
        let Some(peer) = self.peers.get_mut(&node) else { return };
        if introduction.wants_reply {
            peer.reply_to.insert(sender);
        }
        // A founder's disk that was replaced may return while the new one runs elsewhere. The replies reach
        // the new one, so they must not name the old one.
        let first = self.wanted.peers.get(&node).map(|known| known.disk);
        let has_new = first.is_some_and(|first| is_replaced(&self.groups, node, first));
        let is_founder = introduction.is_founder && !has_new;
        (peer.disk, peer.is_founder) = (disk, is_founder);
        if self.wanted.is_founder && is_founder {
            let first = Known { disk, version: Version(0) };
            self.wanted.peers.entry(node).or_insert(first);
        }
        match self.wanted.known(node, disk, is_founder) {
            Some(known) if *known == (Known { disk, version: next }) => {}
            Some(known) if known.disk == disk => {
                if known.version > version {
                    // An older copy, which the reply will inform; or a late packet.
                    return;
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
        let Some(own) = recorded else { return };
        peer.records = Some(own);
        let is_rejected = self.is_rejected_by(own);
        self.is_outdated |= is_rejected && own.disk == self.wanted.disk;
        let peer = self.peers.get_mut(&node).expect("it is above");
        if is_rejected && !mem::replace(&mut peer.is_rejection_reported, true) {
            self.report_rejection(node, own);
        }
    }

    fn report_rejection(&self, node: NodeId, recorded: Known) {
        let disk = self.wanted.disk;
        if recorded.disk == disk {
            return error!(
                peer = node.0,
                "this node does not vote: its data directory is an older copy, because {node} knows a \
                 later version of it. Restore the latest data, or keep this node stopped"
            );
        }
        // Once the peer has taken part, the cluster has served.
        let remedy = match self.peers[&node].takes_part {
            true => "",
            false => {
                ". If the cluster has never served, stop all nodes, remove their data directories, and \
                 format each again: quorate-node format --id ID --cluster FILE --data DIR"
            }
        };
        error!(
            peer = node.0, recorded = %recorded.disk, %disk,
            "this node does not vote: {node} knows it by another disk. Restore the data of that disk, or \
             keep this node stopped{remedy}"
        );
    }

    /// Updates what this node records, and whether it takes part, after introductions and writes.
    /// After an error this node must stop.
    pub fn act(&mut self, now: Instant) -> io::Result<()> {
        if !self.wanted.is_admitted && self.has_formed() {
            self.wanted.is_admitted = true;
            self.is_changed = true;
        }
        self.may_be_alone |= now >= self.alone_from;
        if self.wanted.next != self.wanted.version {
            if self.groups.iter().any(|members| self.is_accepted(members)) {
                self.wanted.version = self.wanted.next;
                self.next_renewal = now + RENEWAL;
                self.is_changed = true;
            }
        } else if now >= self.next_renewal {
            self.wanted.renew()?;
            self.is_changed = true;
        }
        let Record { is_admitted, version, next, .. } = self.durable;
        self.takes_part |= is_admitted && version == next;
        if self.warning.take_if(|due| now >= *due).is_some() && !self.silent().is_empty() {
            warn!(
                "this node does not vote yet: no reply from {}. If the others serve clients, this node is cut off \
                 or was removed; see: kv member list",
                NodeId::list(&self.silent())
            );
        }
        Ok(())
    }

    /// Whether this node may take part in the group of these members. Once true, it stays true.
    pub fn takes_part_in(&self, members: &Members) -> bool {
        self.takes_part && self.is_accepted(members)
    }

    /// Whether half of the other voters of a group have recorded the next version of this directory.
    fn is_accepted(&self, members: &Members) -> bool {
        let own = Known { disk: self.wanted.disk, version: self.wanted.next };
        let is_guest = self.is_guest();
        let accepts = |peer: &&Peer| match peer.records {
            Some(known) if known.disk == own.disk => known == own,
            _ => is_guest && peer.takes_part,
        };
        let node = self.wanted.node();
        let others = members.list().iter().filter(|member| member.votes && member.node != node);
        let accepting = others.clone().filter_map(|other| self.peers.get(&other.node));
        let (accepting, others) = (accepting.filter(accepts).count(), others.count());
        let has_listened = others > 0 || self.may_be_alone;
        !self.is_outdated && has_listened && accepting >= others.div_ceil(2)
    }

    /// Whether no group lists this directory.
    fn is_guest(&self) -> bool {
        let (node, disk) = (self.wanted.node(), self.wanted.disk);
        !self.groups.iter().any(|members| members.position_of_disk(node, disk).is_some())
    }

    /// Whether a peer that has recorded `recorded` for this node refuses this directory.
    fn is_rejected_by(&self, recorded: Known) -> bool {
        let Record { disk, version, next, is_founder, .. } = self.wanted;
        match recorded.disk == disk {
            true => recorded.version > version && recorded.version != next,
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

    /// Whether all other members have recorded this disk.
    fn is_known(&self) -> bool {
        self.durable.is_admitted || self.peers.values().all(|peer| self.is_known_to(peer))
    }

    fn is_known_to(&self, peer: &Peer) -> bool {
        peer.records.is_some_and(|known| known.disk == self.durable.disk)
    }

    /// Returns the next content of the identity file, if it has to be written. Once it is durable,
    /// call [`Admission::written`] with it.
    pub fn take_write(&mut self) -> Option<Record> {
        let is_due = self.is_changed && !self.is_writing;
        is_due.then(|| {
            (self.is_changed, self.is_writing) = (false, true);
            self.wanted.clone()
        })
    }

    /// Records that the identity file has this content.
    pub fn written(&mut self, record: Record) {
        self.durable = record;
        self.is_writing = false;
    }

    /// Passes the introductions that are due to `send`, each as a datagram.
    pub fn send(
        &mut self,
        keys: &Keys,
        boot: u64,
        now: Instant,
        mut send: impl FnMut(NodeId, &[u8]),
    ) {
        let is_due = now >= self.next_introduction;
        if is_due {
            self.next_introduction = now + REPEAT;
        }
        let is_known = self.is_known();
        // A reply reports what is durable, so it waits until the peer's latest introduction is
        // recorded.
        let can_reply = !self.is_changed && !self.is_writing;
        let Record { disk, version, next, is_admitted: takes_part, .. } = self.durable;
        let own = Some(Known { disk, version: next });
        if is_due {
            // Any member that has recorded this node may reach others, so each has its turn.
            let recorded = self.peers.iter().filter(|(_, peer)| peer.records == own);
            let mut relays = recorded.map(|(node, _)| Some(*node));
            self.relay = relays.clone().find(|node| *node > self.relay).or(relays.next()).flatten();
        }
        let mut datagram = Vec::new();
        for (to, introduction) in self.relayed.drain(..) {
            if self.peers.contains_key(&to) {
                introduction.encode(keys, to, boot, &mut datagram);
                send(to, &datagram);
            }
        }
        for (&node, peer) in &mut self.peers {
            let recorded = self.durable.known(node, peer.disk, peer.is_founder).copied();
            let wants_reply = is_due && (!takes_part || peer.records != own);
            let mut receivers =
                if can_reply { mem::take(&mut peer.reply_to) } else { BTreeSet::new() };
            if wants_reply {
                receivers.extend([node].into_iter().chain(self.relay));
            }
            for to in receivers {
                let relay = (to != node).then_some(Relay::To(node));
                let introduction = Introduction {
                    recorded,
                    version,
                    next,
                    wants_reply,
                    is_known,
                    takes_part,
                    is_founder: self.durable.is_founder,
                    relay,
                };
                introduction.encode(keys, to, boot, &mut datagram);
                send(to, &datagram);
            }
        }
    }

    /// Whether the node takes part although another member has recorded a later version of its
    /// directory. Then it must stop.
    pub fn is_superseded(&self) -> bool {
        self.takes_part && self.is_outdated
    }

    /// Whether this data directory belongs to a founder.
    pub fn is_founder(&self) -> bool {
        self.durable.is_founder
    }

    /// Returns the number of this data directory.
    pub fn disk(&self) -> DiskId {
        self.durable.disk
    }

    /// Returns the disks recorded for the other founders; none if this node is not a founder.
    pub fn recorded(&self) -> impl Iterator<Item = (NodeId, DiskId)> + '_ {
        self.durable.peers.iter().map(|(node, known)| (*node, known.disk))
    }

    /// Returns the members for which this node waits, because they have recorded no disk for it.
    pub fn silent(&self) -> Vec<NodeId> {
        let has_replied =
            |peer: &Peer| peer.records.is_some() || self.is_guest() && peer.takes_part;
        let is_silent = |peer: &Peer| !self.takes_part && !has_replied(peer);
        self.peers.iter().filter(|(_, peer)| is_silent(peer)).map(|(node, _)| *node).collect()
    }

    /// Returns the members that have recorded another directory for this node, or a later version
    /// of this one.
    pub fn rejecting(&self) -> Vec<NodeId> {
        let rejects = |peer: &Peer| peer.records.is_some_and(|own| self.is_rejected_by(own));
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

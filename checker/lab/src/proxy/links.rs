//! The links of a proxy: their faults, their counters, and which of them pass through the switch.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use fastrand::Rng;
use quorate_scheduler::connections::Connections;
use quorate_scheduler::guest;

use super::bottleneck::Queues;
use super::link::{Endpoint, Link};
use super::link_faults::{Counts, Edits, LinkFaults, LinkState};
use super::observer::Observer;
use super::peers::Peers;
use super::switch::Route;
use super::vote_trigger::VoteTrigger;
use crate::budget::Meter;

/// The links of a proxy, with their states.
pub(super) struct Links {
    states: BTreeMap<Link, LinkState<Route>>,
    pub peers: Peers,
    pub queues: Queues,
    pub vote_trigger: Option<VoteTrigger>,
    pub observer: Observer,
    pub meter: Meter,
    /// Present if hosts can be switched off.
    pub connections: Option<Connections>,
    /// In a deterministic run: the address of each endpoint, and the links that pass through the switch.
    pub scheduled: BTreeMap<Endpoint, Ipv4Addr>,
    diverted: BTreeSet<Link>,
    /// Set to end the thread of the proxy.
    pub is_stopped: bool,
}

impl Links {
    /// Links every endpoint with every node in both directions. Clients have no links to clients.
    pub(super) fn new(ends: &[Endpoint], seed: u64, edits: Edits) -> Links {
        let is_node = |end: Endpoint| matches!(end, Endpoint::Node(_));
        let pairs = ends.iter().flat_map(|from| ends.iter().map(|to| (*from, *to)));
        let pairs = pairs.filter(|(from, to)| from != to && (is_node(*from) || is_node(*to)));
        let mut random = Rng::with_seed(seed);
        let links = BTreeSet::from_iter(pairs.map(|(from, to)| Link { from, to }));
        let states = links.into_iter().map(|link| (link, LinkState::new(random.fork(), edits)));
        Links {
            states: states.collect(),
            peers: Peers::new(random.fork()),
            queues: Queues::default(),
            vote_trigger: None,
            observer: Observer::default(),
            meter: Meter::default(),
            connections: None,
            scheduled: BTreeMap::new(),
            diverted: BTreeSet::new(),
            is_stopped: false,
        }
    }

    pub(super) fn links(&self) -> impl Iterator<Item = Link> {
        self.states.keys().copied()
    }

    pub(super) fn set(&mut self, link: Link, link_faults: LinkFaults) {
        let changes_cut = link_faults.cut != self.link_faults(link).cut;
        self.state(link).set(link_faults);
        if link_faults != LinkFaults::NONE {
            self.divert(link);
        }
        if changes_cut && self.connections.is_some() && !self.scheduled.is_empty() {
            guest::set_cut(self.scheduled[&link.from], self.scheduled[&link.to], link_faults.cut);
        }
    }

    pub(super) fn set_vote_trigger(&mut self, vote_trigger: VoteTrigger) {
        self.vote_trigger = Some(vote_trigger);
        for link in self.links().collect::<Vec<Link>>() {
            self.divert(link);
        }
    }

    /// Diverts the links that [`Peers`] needs.
    pub(crate) fn divert_peers(&mut self) {
        for link in Vec::from_iter(self.links().filter(|link| self.peers.needs(*link))) {
            self.divert(link);
        }
    }

    pub(super) fn state(&mut self, link: Link) -> &mut LinkState<Route> {
        self.states.get_mut(&link).expect("the link exists")
    }

    pub(super) fn divert(&mut self, link: Link) {
        if !self.scheduled.is_empty() && self.diverted.insert(link) {
            guest::divert(self.scheduled[&link.from], self.scheduled[&link.to]);
        }
    }

    /// Gives the links without faults back to the scheduler, if they have no packets on their way.
    pub(super) fn restore(&mut self, is_empty: impl Fn(Link) -> bool) {
        let mut diverted = std::mem::take(&mut self.diverted);
        diverted.retain(|link| {
            self.needs_each_packet(*link)
                || !is_empty(*link)
                || !guest::restore(self.scheduled[&link.from], self.scheduled[&link.to])
        });
        self.diverted = diverted;
    }

    /// Whether a fault or a trigger acts on the single packets of a link.
    pub(crate) fn needs_each_packet(&self, link: Link) -> bool {
        self.vote_trigger.is_some()
            || self.peers.needs(link)
            || self.queues.is_limited(link)
            || self.link_faults(link) != LinkFaults::NONE
    }

    pub(crate) fn set_edits(&mut self, edits: Edits) {
        self.states.values_mut().for_each(|state| state.edits = edits);
    }

    pub(super) fn link_faults(&self, link: Link) -> LinkFaults {
        self.states[&link].link_faults
    }

    pub(super) fn counters(&self) -> BTreeMap<Link, Counts> {
        self.states.iter().map(|(link, state)| (*link, state.counts)).collect()
    }

    /// Whether a link is cut by a partition that keeps its packets for later.
    pub(crate) fn is_held_by_cut(&self, link: Link) -> bool {
        self.peers.is_holding(link) && self.link_faults(link).cut
    }

    /// Whether the vote trigger waits for this datagram. If so, cuts the opposite link. The caller
    /// must forward the datagram, and then cut `link`.
    pub(super) fn is_awaited(&mut self, link: Link, bytes: &[u8]) -> bool {
        if self.link_faults(link).cut {
            return false;
        }
        let Some(vote_trigger) = self.vote_trigger.as_mut() else { return false };
        let is_awaited = vote_trigger.takes(link, self.observer.votes(link, bytes));
        if is_awaited {
            self.set(link.back(), LinkFaults::CUT);
        }
        is_awaited
    }
}

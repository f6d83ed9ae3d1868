//! The active faults, and what each of them sees of the cluster and of the others. If faults
//! overlap, a node or link recovers only after the last of them is healed.

use std::any::Any;
use std::collections::BTreeMap;
use std::io;

use quorate_client::wire::NodeId;

use super::cluster::Cluster;
use super::cluster::CrashRequest;
use super::events::EventKind;
use super::injection::{Hold, Injection};
use super::kind::Kind;
use super::struck::{Effect, FaultyState};
use crate::proxy::{Counts, Link, LinkFaults, Proxy};

/// The faults of each affected link.
pub(crate) type Links = BTreeMap<Link, LinkFaults>;

/// A fault that has started and is not yet healed.
pub(crate) struct ActiveFault {
    pub step: usize,
    pub kind: Kind,
    /// The nodes that it takes down or isolates, unless it is aimed at the whole cluster.
    pub aimed_at: Vec<NodeId>,
    pub injection: Box<dyn Injection>,
    pub extent: Extent,
    pub took_effect: bool,
    /// The end of its start, by the clock of the run.
    pub started_ms: u64,
    /// Whether it lasts until an action heals it, whatever the planned time.
    pub awaits_heal: bool,
    pub polls_for_effect: bool,
    pub heal_stops_clock: bool,
    /// Whether its time is over. It may still linger.
    pub is_healing: bool,
    pub reported: Effect,
}

/// Where and until when a fault acts.
#[derive(Default)]
pub(crate) struct Extent {
    /// The nodes that the fault affects.
    pub nodes: Vec<NodeId>,
    /// The links between the sides that the user has named.
    pub named_links: Option<Vec<Link>>,
    /// All nodes, with the targets of the fault first.
    pub order: Vec<NodeId>,
    /// The start that the schedule has planned.
    pub at_ms: u64,
    pub heal_ms: u64,
    /// Number of affected nodes or requests so far. The nemesis adds the affected datagrams.
    pub affected: u64,
    /// Present if a trigger or the user has chosen its moment: how long it may still wait for a sync.
    pub sync_timeout_ms: Option<u64>,
    /// Whether it must neither end another fault nor claim that fault's effect.
    pub is_exact: bool,
    /// Whether other faults had cut all its links at its start. Their datagrams do not count as its effect.
    pub is_redundant: bool,
    pub holds_packets: bool,
    pub links: Links,
    /// The counters of all links at the last change of `links`.
    pub before: BTreeMap<Link, Counts>,
    /// Number of datagrams that were affected before that change.
    pub datagrams: u64,
}

/// Active faults other than the one that acts, in the order of their starts.
#[derive(Clone, Copy)]
pub(crate) struct Others<'a>(pub &'a [ActiveFault], pub &'a [ActiveFault]);

/// Everything that a fault acts on.
pub(crate) struct Scene<'a> {
    pub cluster: &'a mut dyn Cluster,
    pub proxy: &'a Proxy,
    pub now_ms: u64,
    pub own: &'a mut Extent,
    pub others: Others<'a>,
    /// Events of the fault that the nemesis has yet to report.
    pub events: Vec<EventKind>,
}

impl ActiveFault {
    /// What the fault does to the cluster now, with these link faults.
    pub(crate) fn effect(&self, links: &Links) -> Effect {
        Effect::of(self.injection.state(), links)
    }
}

impl Effect {
    /// The effect of a command that stands for a kill, a pause or a partition of these `nodes`.
    pub fn of_alias(alias: Kind, nodes: &[NodeId], all: &[NodeId]) -> Effect {
        if alias.affects_only_messages {
            return Effect::of(None, &cut_off(nodes, all));
        }
        let state = if alias.restart.is_some() { FaultyState::Down } else { FaultyState::Paused };
        Effect::of(Some(state), &Links::new())
    }

    fn of(state: Option<FaultyState>, links: &Links) -> Effect {
        let cut =
            links.iter().filter(|(_, faults)| faults.cut).filter_map(|(link, _)| link.nodes());
        Effect { state, cut: cut.map(|(from, to)| (from.0, to.0)).collect() }
    }
}

impl Extent {
    /// Whether a link is among the named ones, or else starts or ends at one of the nodes.
    pub(crate) fn covers(&self, link: Link) -> bool {
        self.named_links.as_ref().map_or(self.has_end_of(link), |links| links.contains(&link))
    }

    pub(crate) fn has_end_of(&self, link: Link) -> bool {
        self.nodes.iter().any(|node| link.has_end(*node))
    }

    /// Number of affected datagrams. `counters`: the current counters of all links.
    pub(crate) fn datagrams(&self, counters: &BTreeMap<Link, Counts>) -> u64 {
        if self.is_redundant {
            return 0;
        }
        let of = |(link, link_faults): (&Link, &LinkFaults)| {
            counters[link].affected(link_faults) - self.before[link].affected(link_faults)
        };
        self.datagrams + self.links.iter().map(of).sum::<u64>()
    }
}

impl<'a> Others<'a> {
    pub(crate) fn iter(self) -> impl Iterator<Item = &'a ActiveFault> {
        self.0.iter().chain(self.1)
    }

    /// The faults of the type `T`, with their nodes.
    pub(crate) fn of<T: Injection>(self) -> impl Iterator<Item = (&'a T, &'a [NodeId])> {
        self.iter().filter_map(|other| {
            let injection: &dyn Any = &*other.injection;
            Some((injection.downcast_ref()?, &other.extent.nodes[..]))
        })
    }

    /// Whether a fault holds the node in this way.
    pub(crate) fn keep(self, node: NodeId, hold: Hold) -> bool {
        let holds = |other: &&ActiveFault| other.injection.hold() == Some(hold);
        self.iter().filter(holds).any(|other| other.extent.nodes.contains(&node))
    }

    /// Whether a fault cuts the link.
    pub(crate) fn cut(self, link: Link) -> bool {
        self.iter().any(|other| other.extent.links.get(&link).is_some_and(|faults| faults.cut))
    }

    /// Whether a fault has ended the node, or may end it.
    pub(crate) fn keep_down(self, node: NodeId) -> bool {
        self.keep(node, Hold::Ended) || self.keep(node, Hold::MayEnd)
    }

    /// Whether no fault keeps the node down or paused.
    pub(crate) fn let_work(self, node: NodeId) -> bool {
        !self.keep_down(node) && !self.keep(node, Hold::Paused)
    }
}

impl Scene<'_> {
    /// The time until the fault is healed.
    pub(crate) fn left_ms(&self) -> u64 {
        self.own.heal_ms.saturating_sub(self.now_ms)
    }

    /// This fault, as one that is aimed at a call to a disk.
    pub(crate) fn crash_request(&self, kind: Kind) -> CrashRequest {
        CrashRequest { kind, at_ms: self.own.at_ms, is_alone: self.others.iter().next().is_none() }
    }

    /// The nodes of the fault that no other fault keeps down.
    pub(crate) fn running(&self) -> Vec<NodeId> {
        let nodes = self.own.nodes.iter().copied();
        nodes.filter(|node| !self.others.keep_down(*node)).collect()
    }

    /// The nodes of the fault that no other fault keeps down or paused.
    pub(crate) fn working(&self) -> Vec<NodeId> {
        self.own.nodes.iter().copied().filter(|node| self.others.let_work(*node)).collect()
    }

    /// Restarts the nodes that no other fault keeps down. Continues after an error.
    pub(crate) fn restart(&mut self) -> io::Result<()> {
        for_all(self.running(), |node| {
            self.cluster.restart(node)?;
            // The restart must not end a pause.
            if self.own.is_exact && self.others.keep(node, Hold::Paused) {
                reached(self.cluster.pause(node))?;
            }
            Ok(())
        })
    }

    /// Pauses the nodes that work, and counts them as affected.
    pub(crate) fn pause(&mut self) -> io::Result<()> {
        for node in self.working() {
            self.own.affected += u64::from(reached(self.cluster.pause(node))?);
        }
        Ok(())
    }

    /// Resumes the nodes that no other fault has ended or keeps paused. Continues after an error.
    pub(crate) fn resume(&mut self) -> io::Result<()> {
        let mut nodes = self.own.nodes.clone();
        nodes.retain(|node| {
            !self.others.keep(*node, Hold::Ended) && !self.others.keep(*node, Hold::Paused)
        });
        for_all(nodes, |node| reached(self.cluster.resume(node)).map(drop))
    }

    /// Replaces the link faults of this fault.
    pub(crate) fn set_links(&mut self, links: Links) {
        let counters = self.proxy.counters();
        self.own.datagrams = self.own.datagrams(&counters);
        self.own.before = counters;
        let changed: Vec<Link> = links.keys().chain(self.own.links.keys()).copied().collect();
        self.own.links = links;
        self.apply(&changed);
    }

    /// Sets each link to the combination of all active faults on it.
    pub(crate) fn apply(&self, links: &[Link]) {
        for link in links {
            let extents = self.others.iter().map(|other| &other.extent).chain([&*self.own]);
            let mut combined = LinkFaults::NONE;
            let mut drops_packets = false;
            for extent in extents {
                let link_faults = extent.links.get(link).copied().unwrap_or_default();
                combined = combined.and(link_faults);
                drops_packets |= link_faults.cut && !extent.holds_packets;
            }
            self.proxy.set_with_holding(*link, combined, combined.cut && !drops_packets);
        }
    }
}

/// Returns whether a signal has reached its node: see [`Cluster`].
pub(crate) fn reached(sent: io::Result<()>) -> io::Result<bool> {
    match sent {
        Err(error) if error.kind() == io::ErrorKind::NotConnected => Ok(false),
        sent => sent.map(|()| true),
    }
}

/// Calls `act` for all nodes, also after an error. Returns the first error.
pub(crate) fn for_all(
    nodes: Vec<NodeId>,
    mut act: impl FnMut(NodeId) -> io::Result<()>,
) -> io::Result<()> {
    let mut result = Ok(());
    for node in nodes {
        result = result.and(act(node));
    }
    result
}

/// Returns link faults that cut these links.
pub(crate) fn cut(links: impl IntoIterator<Item = Link>) -> Links {
    links.into_iter().map(|link| (link, LinkFaults::CUT)).collect()
}

/// Returns link faults that cut all links between `these` and the other nodes of `all`.
pub(crate) fn cut_off(these: &[NodeId], all: &[NodeId]) -> Links {
    let others = all.iter().filter(|node| !these.contains(node));
    let links = others.flat_map(|other| these.iter().map(|node| Link::between(*node, *other)));
    cut(links.flat_map(|link| [link, link.back()]))
}

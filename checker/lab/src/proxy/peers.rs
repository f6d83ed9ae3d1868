//! What the proxy does with the messages between nodes, beyond the faults of single links: it watches them
//! for events, holds them, and makes them late.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Condvar};
use std::time::{Duration, Instant};

use fastrand::Rng;
use quorate_client::wire::NodeId;

use super::Proxy;
use super::late::{Late, LateMessages, Lateness, Message};
use super::link::Link;
use super::link_faults::LinkFaults;
use super::message_trigger::MessageTrigger;
use super::switch::{Content, Packet};
use super::traffic::{MessageEvent, Traffic};

pub(super) struct Peers {
    /// Present while the messages are watched.
    pub traffic: Option<Traffic>,
    pub trigger: Option<MessageTrigger>,
    /// Is notified when the trigger fires.
    fired: Arc<Condvar>,
    /// The links that keep their packets while they are cut, and pass them on afterwards.
    holding: BTreeSet<Link>,
    pub late: LateMessages<Packet>,
    /// Whether the switch has yet to end the delays of the late packets of streams.
    pub must_release_streams: bool,
    /// The events that have occurred while `collects_events` was set.
    events: BTreeSet<MessageEvent>,
    collects_events: bool,
    /// The size of the delivered messages, by sender and receiver.
    pub delivered_bytes: BTreeMap<(NodeId, NodeId), u64>,
}

impl Peers {
    pub(super) fn new(random: Rng) -> Peers {
        Peers {
            traffic: None,
            trigger: None,
            fired: Arc::default(),
            holding: BTreeSet::new(),
            late: LateMessages::new(random),
            must_release_streams: false,
            events: BTreeSet::new(),
            collects_events: false,
            delivered_bytes: BTreeMap::new(),
        }
    }

    /// Whether the packets of a link must pass through the switch, although the link has no fault.
    pub(super) fn needs(&self, link: Link) -> bool {
        link.nodes().is_some() && (self.traffic.is_some() || self.late.is_active())
    }

    /// Sees a packet that enters the switch. Returns it as a message, if it is one between nodes, and
    /// whether the trigger lets it pass.
    pub(super) fn see(&mut self, link: Link, content: Content) -> (Option<Message>, bool) {
        let Some((from, to)) = link.nodes() else { return (None, true) };
        let Content::Message { size_bytes, is_of_stream } = content else { return (None, true) };

        let traffic = self.traffic.as_mut();
        let event = traffic.and_then(|traffic| traffic.send(from, to, size_bytes, Instant::now()));
        if self.collects_events {
            self.events.extend(event);
        }
        let message = Some(Message { is_notable: event.is_some(), is_of_stream });
        let Some(trigger) = &mut self.trigger else { return (message, true) };

        let had_fired = trigger.has_fired();
        let passes = trigger.lets_pass(from, event);
        if trigger.has_fired() && !had_fired {
            self.fired.notify_all();
        }
        (message, passes)
    }

    /// Sees a packet that has reached its receiver.
    pub(crate) fn see_delivery(&mut self, link: Link, content: Content) {
        let Some((from, to)) = link.nodes() else { return };
        let Content::Message { size_bytes, .. } = content else { return };

        *self.delivered_bytes.entry((from, to)).or_default() += size_bytes as u64;
        if let Some(traffic) = &mut self.traffic {
            traffic.deliver(from, to, Instant::now());
        }
    }

    pub(crate) fn is_holding(&self, link: Link) -> bool {
        self.holding.contains(&link)
    }

    /// Whether the trigger has fired for the sender of this link.
    pub(crate) fn awaits_nemesis(&self, link: Link) -> bool {
        self.trigger.zip(link.nodes()).is_some_and(|(trigger, (from, _))| trigger.holds(from))
    }

    pub(super) fn heal(&mut self) {
        self.traffic = None;
        self.trigger = None;
        self.holding.clear();
        self.late.end(Late::Original);
        self.late.end(Late::Copy);
    }
}

/// What the checker's own faults need. [`Proxy::heal`] undoes all of it.
impl Proxy {
    /// Starts to watch the messages between nodes. A link without a message for `silence` is silent.
    pub fn watch_messages(&self, silence: Duration) {
        self.change(|links| {
            links.peers.traffic.get_or_insert_with(|| Traffic::new(silence));
            links.divert_peers();
        });
    }

    /// The node that has lately sent most messages, while they are watched. That is usually the leader.
    pub fn busiest_node(&self) -> Option<NodeId> {
        self.lock_links().peers.traffic.as_ref()?.busiest(Instant::now())
    }

    /// Sets a trigger for an event in the watched messages. It lets `passing` messages of that node pass,
    /// and holds its later ones. `fires_early`: whether it fires with the last message that passes.
    pub fn set_message_trigger(&self, event: MessageEvent, passing: u16, fires_early: bool) {
        self.lock_links().peers.trigger = Some(MessageTrigger::new(event, passing, fires_early));
    }

    /// Waits until the trigger has fired. Returns whether it has.
    pub fn await_message_trigger(&self, timeout: Duration) -> bool {
        let links = self.lock_links();
        let fired = links.peers.fired.clone();
        let waited = fired.wait_timeout_while(links, timeout, |links| {
            links.peers.trigger.is_some_and(|trigger| !trigger.has_fired())
        });
        !waited.expect("its thread does not panic").1.timed_out()
    }

    /// The node that has caused the event of the trigger, even if that has not fired.
    pub fn triggering_node(&self) -> Option<NodeId> {
        self.lock_links().peers.trigger?.node()
    }

    /// Notes that a fault has started. Removes the trigger, and releases some late messages.
    pub fn note_fault(&self) {
        let peers = &mut self.lock_links().peers;
        if peers.trigger.take().is_some() || peers.late.is_active() {
            peers.late.release_some();
            self.wake();
        }
    }

    /// Starts or ends a time whose events [`Proxy::collected_events`] returns.
    pub fn collect_events(&self, collects_events: bool) {
        self.lock_links().peers.collects_events = collects_events;
    }

    /// The events in the watched messages, while they were collected.
    pub fn collected_events(&self) -> BTreeSet<MessageEvent> {
        self.lock_links().peers.events.clone()
    }

    /// Delivers the late packets of TCP, each of which blocks its connection. No further one is late
    /// before the next fault.
    pub fn release_streams(&self) {
        self.change(|links| {
            links.peers.late.release_streams();
            links.peers.must_release_streams = true;
        });
    }

    /// As [`Proxy::set`]. `is_holding`: whether the link keeps its packets while it is cut, and passes them
    /// on afterwards.
    pub fn set_with_holding(&self, link: Link, link_faults: LinkFaults, is_holding: bool) {
        self.change(|links| {
            links.set(link, link_faults);
            if is_holding {
                links.peers.holding.insert(link);
            } else {
                links.peers.holding.remove(&link);
            }
        });
    }

    /// Makes messages or their copies late. `only`: of those that are drawn, the numbers of the only ones
    /// to be late, ascending.
    pub fn start_lateness(&self, late: Late, lateness: Lateness, only: Option<Vec<u32>>) {
        self.change(|links| {
            links.peers.late.start(late, lateness, only);
            links.divert_peers();
        });
    }

    /// When neither messages nor copies are late any more, all late ones arrive at once.
    pub fn end_lateness(&self, late: Late) {
        self.change(|links| links.peers.late.end(late));
    }

    /// For each call of [`Proxy::start_lateness`], the number of messages that were drawn to be late.
    pub fn drawn_late_counts(&self) -> Vec<u32> {
        self.lock_links().peers.late.drawn.clone()
    }

    /// Number of messages that were delayed or copied so far.
    pub fn late_count(&self, late: Late) -> u64 {
        self.lock_links().peers.late.affected(late)
    }
}

//! A simulated network: a link for each ordered pair of nodes, and the faults of links.

use crate::simulation::plan::{Bottleneck, Fault, Network};
use crate::simulation::tally::Tally;
use fastrand::Rng;
use std::fmt;

/// The links between all ordered pairs of nodes, and their current faults.
#[derive(Clone)]
pub(super) struct Links {
    nodes: usize,
    links: Vec<Link>,
    /// The current faults, each with the id that ends it.
    active: Vec<(u64, LinkFault)>,
    behaviour: Network,
}

#[derive(Clone, Default)]
struct Link {
    /// The latest arrival of the datagrams sent so far. A datagram that arrives before it is
    /// reordered.
    latest_us: u64,
    /// When a limited link will have sent all datagrams in its queue.
    idle_us: u64,
}

/// A fault of links.
#[derive(Clone)]
pub(crate) struct LinkFault {
    pub fault: Fault,
    /// Ordered pairs of positions whose link is cut.
    pub cuts: Vec<(usize, usize)>,
    /// Ordered pairs of positions whose link loses the datagrams above [`SMALL_BYTES_MAX`].
    pub black_holes: Vec<(usize, usize)>,
    /// Additional loss, per mille.
    pub loss: u64,
    /// Additional delay of each datagram.
    pub delay_us: u64,
    /// Ordered pairs of positions, each with the steady latency that is added to its link.
    pub latencies_us: Vec<((usize, usize), u64)>,
    /// The limits of each link.
    pub bottleneck: Option<Bottleneck>,
    /// Whether the fault was counted as effective. Otherwise the first datagram that it affects counts it.
    pub effective: bool,
}

impl LinkFault {
    /// A fault that affects nothing.
    pub(crate) fn new(fault: Fault) -> LinkFault {
        LinkFault {
            fault,
            cuts: Vec::new(),
            black_holes: Vec::new(),
            loss: 0,
            delay_us: 0,
            latencies_us: Vec::new(),
            bottleneck: None,
            effective: false,
        }
    }
}

impl fmt::Display for LinkFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut effects = Vec::new();
        if !self.cuts.is_empty() {
            effects.push(format!("{} cut", links_text(&self.cuts)));
        }
        if !self.black_holes.is_empty() {
            effects.push(format!("{} lose large datagrams", links_text(&self.black_holes)));
        }
        if self.loss > 0 {
            effects.push(format!("{} of 1000 datagrams are lost", self.loss));
        }
        if self.delay_us > 0 {
            effects.push(format!("datagrams take up to {} us longer", self.delay_us));
        }
        if let Some(latency_us) = self.latencies_us.iter().map(|(_, latency_us)| latency_us).max() {
            let pairs = Vec::from_iter(self.latencies_us.iter().map(|(pair, _)| *pair));
            effects.push(format!("{} take {latency_us} us longer", links_text(&pairs)));
        }
        if let Some(Bottleneck { rate_mbit, queue_bytes }) = self.bottleneck {
            effects
                .push(format!("each carries {rate_mbit} Mbit/s, and queues {queue_bytes} bytes"));
        }
        if effects.is_empty() {
            f.write_str("none is affected")
        } else {
            f.write_str(&effects.join("; "))
        }
    }
}

/// Writes `n1-n2` for both directions of a link, and `n1->n2` for one.
fn links_text(pairs: &[(usize, usize)]) -> String {
    let mut links = Vec::new();
    for &(from, to) in pairs {
        if !pairs.contains(&(to, from)) {
            links.push(format!("n{}->n{}", from + 1, to + 1));
        } else if from < to {
            links.push(format!("n{}-n{}", from + 1, to + 1));
        }
    }
    links.join(" ")
}

impl Link {
    /// Returns the time until a datagram has left the queue; none if it does not fit.
    fn enqueue(&mut self, size_bytes: usize, bottleneck: Bottleneck, now_us: u64) -> Option<u64> {
        let time_us = |size_bytes: usize| (size_bytes as u64 * 8).div_ceil(bottleneck.rate_mbit);
        let wait_us = self.idle_us.saturating_sub(now_us) + time_us(size_bytes);
        if wait_us > time_us(bottleneck.queue_bytes) {
            return None;
        }
        self.idle_us = now_us + wait_us;
        Some(wait_us)
    }
}

/// The largest datagram that passes a black hole.
const SMALL_BYTES_MAX: usize = 1_000;
/// The longest delay of a replayed datagram. Most delays are much shorter.
const REPLAY_AFTER_US_MAX: u64 = 3_000_000;

impl Links {
    pub(super) fn new(nodes: usize, behaviour: Network) -> Links {
        let links = vec![Link::default(); nodes * nodes];
        Links { nodes, links, active: Vec::new(), behaviour }
    }

    /// Sets how links behave between faults.
    pub(super) fn set_behaviour(&mut self, behaviour: Network) {
        self.behaviour = behaviour;
    }

    /// Sets of how many of 1000 datagrams a copy arrives much later. Returns the previous number.
    pub(super) fn set_replay(&mut self, replay: u64) -> u64 {
        std::mem::replace(&mut self.behaviour.replay, replay)
    }

    /// Draws whether a copy of a datagram arrives much later, even if the link is cut by then.
    /// Returns the copy's delay.
    pub(super) fn replay_delay_us(behaviour: &Network, random: &mut Rng) -> Option<u64> {
        if behaviour.replay == 0 || random.u64(0..1000) >= behaviour.replay {
            return None;
        }
        let halvings = random.u32(0..6);
        Some(random.u64(0..REPLAY_AFTER_US_MAX >> halvings))
    }

    pub(super) fn start(&mut self, id: u64, fault: LinkFault) {
        self.active.push((id, fault));
    }

    /// Ends one fault.
    pub(super) fn end(&mut self, id: u64) {
        self.active.retain(|(other, _)| *other != id);
    }

    /// Ends all faults. Returns whether there was one.
    pub(super) fn end_all(&mut self) -> bool {
        !std::mem::take(&mut self.active).is_empty()
    }

    /// Sends a datagram. Calls `arrives` with a delay for each copy that arrives, if any.
    pub(super) fn send<M: Clone>(
        &mut self,
        (from, to): (usize, usize),
        (message, size_bytes): (M, usize),
        now_us: u64,
        random: &mut Rng,
        tally: &mut Tally,
        mut arrives: impl FnMut(u64, M),
    ) {
        tally.sent += 1;
        tally.sent_bytes += size_bytes as u64;
        let (mut loss, mut extra_us, mut cut) = (self.behaviour.loss, 0, false);
        for (_, active) in &mut self.active {
            let affected = active.cuts.contains(&(from, to))
                || size_bytes > SMALL_BYTES_MAX && active.black_holes.contains(&(from, to));
            cut |= affected;
            loss += active.loss;
            extra_us += active.delay_us;
            if (affected || active.loss + active.delay_us > 0) && !active.effective {
                active.effective = true;
                tally.effective(active.fault);
            }
        }
        if cut {
            tally.cut += 1;
            return;
        }
        let link = &mut self.links[from * self.nodes + to];
        let mut queued_us = 0;
        if let Some((_, active)) =
            self.active.iter_mut().rfind(|(_, active)| active.bottleneck.is_some())
            && let Some(bottleneck) = active.bottleneck
        {
            let Some(wait_us) = link.enqueue(size_bytes, bottleneck, now_us) else {
                tally.overflowed += 1;
                if !std::mem::replace(&mut active.effective, true) {
                    tally.effective(active.fault);
                }
                return;
            };
            queued_us = wait_us;
        }
        let latencies = self.active.iter().flat_map(|(_, active)| &active.latencies_us);
        queued_us +=
            latencies.filter(|(pair, _)| *pair == (from, to)).map(|(_, us)| us).sum::<u64>();
        if let Some(late_us) = Links::replay_delay_us(&self.behaviour, random) {
            tally.replayed += 1;
            arrives(late_us, message.clone());
        }
        if random.u64(0..1000) < loss {
            tally.lost += 1;
            return;
        }
        let mut delay = || {
            let extra = if extra_us > 0 { random.u64(0..=extra_us) } else { 0 };
            queued_us + random.u64(self.behaviour.delay_us.clone()) + extra
        };
        let delay_us = delay();
        let again_us = delay();
        if now_us + delay_us < link.latest_us {
            tally.reordered += 1;
        }
        link.latest_us = link.latest_us.max(now_us + delay_us);
        if self.behaviour.duplicate > 0 && random.u64(0..1000) < self.behaviour.duplicate {
            tally.duplicated += 1;
            arrives(again_us, message.clone());
        }
        arrives(delay_us, message);
    }
}

//! Faults of one link, and counters of the datagrams that they affect. A seeded generator decides
//! the effect on each datagram, in order of arrival.

use std::fmt::{self, Display};
use std::time::Duration;

use fastrand::Rng;
use serde::{Deserialize, Serialize};

/// Faults of a link. Probabilities are per mille and independent. All zero means no faults.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct LinkFaults {
    /// Whether the link is cut. Then no datagram passes, not even one that already waits.
    pub cut: bool,
    /// Probability that a datagram is lost and starts a burst of losses.
    pub loss: u16,
    /// Maximum length of a burst, including the first datagram. Zero means one.
    pub burst_max: u16,
    /// Probability that a datagram arrives twice.
    pub duplicate: u16,
    /// Probability that an old datagram of the link arrives again.
    pub replay: u16,
    /// Probability that a datagram is held back until up to `OVERTAKEN_MAX` others have passed.
    pub reorder: u16,
    /// Probability that one bit of a datagram changes, or its end is cut off.
    pub corrupt: u16,
    /// Probability that a packet resets its TCP connection. Only in a sandbox.
    pub reset: u16,
    /// Delay of every datagram.
    pub delay_ms: u16,
    /// Maximum random delay in addition to `delay_ms`. A large one also reorders datagrams.
    pub jitter_ms: u16,
}

/// Maximum number of datagrams that overtake one that is held back.
pub(crate) const OVERTAKEN_MAX: u64 = 8;
/// Maximum time for which a datagram is held back.
pub(super) const HELD_MAX: Duration = Duration::from_millis(30);

/// At first, one in this many datagrams is kept for replay; see [`LinkState::keep`].
const KEPT_EVERY: u64 = 8;
const KEPT_MAX: usize = 128;

impl LinkFaults {
    /// No faults.
    pub const NONE: LinkFaults = LinkFaults {
        cut: false,
        loss: 0,
        burst_max: 0,
        duplicate: 0,
        replay: 0,
        reorder: 0,
        corrupt: 0,
        reset: 0,
        delay_ms: 0,
        jitter_ms: 0,
    };

    /// No datagram passes.
    pub const CUT: LinkFaults = LinkFaults { cut: true, ..LinkFaults::NONE };

    /// Combines two independent sets of faults.
    pub fn and(self, other: LinkFaults) -> LinkFaults {
        let either = |a: u16, b: u16| {
            let (a, b) = (u32::from(a.min(1000)), u32::from(b.min(1000)));
            (a + b - a * b / 1000) as u16
        };
        LinkFaults {
            cut: self.cut || other.cut,
            loss: either(self.loss, other.loss),
            burst_max: self.burst_max.max(other.burst_max),
            duplicate: either(self.duplicate, other.duplicate),
            replay: either(self.replay, other.replay),
            reorder: either(self.reorder, other.reorder),
            corrupt: either(self.corrupt, other.corrupt),
            reset: either(self.reset, other.reset),
            delay_ms: self.delay_ms.saturating_add(other.delay_ms),
            jitter_ms: self.jitter_ms.saturating_add(other.jitter_ms),
        }
    }
}

impl Display for LinkFaults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let chance = |name: &str, chance: u16| {
            let percent = f64::from(chance) / 10.0;
            (chance > 0).then(|| format!("{percent} % {name}"))
        };
        let LinkFaults { burst_max, delay_ms, jitter_ms, .. } = *self;
        let late = format!("late by {delay_ms}..{} ms", delay_ms.saturating_add(jitter_ms));
        let parts = [
            self.cut.then(|| "cut".to_owned()),
            chance("lost", self.loss),
            (burst_max > 1).then(|| format!("up to {burst_max} in a row")),
            chance("duplicated", self.duplicate),
            chance("replayed", self.replay),
            chance("reordered", self.reorder),
            chance("corrupted", self.corrupt),
            chance("reset", self.reset),
            (delay_ms > 0 || jitter_ms > 0).then_some(late),
        ];
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        f.write_str(if parts.is_empty() { "clear" } else { "" })?;
        f.write_str(&parts.join(", "))
    }
}

/// Numbers of datagrams of a link. Those that still wait in the proxy are not in `passed` yet.
/// Invariant: `received >= passed + cut + lost + crowded`, and equal if none waits.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Counts {
    /// Received from the sender.
    pub received: u64,
    /// Forwarded to the receiver, however late or damaged. Does not include copies.
    pub passed: u64,
    /// Dropped because the link was cut.
    pub cut: u64,
    /// Datagrams that were dropped at random.
    pub lost: u64,
    /// Datagrams that were dropped because too many waited or the kernel rejected them.
    pub crowded: u64,
    /// Datagrams that were sent twice.
    pub duplicated: u64,
    /// Datagrams that were followed by a copy of an older one.
    pub replayed: u64,
    /// Datagrams that were held back so that others could overtake them.
    pub reordered: u64,
    /// Datagrams that were changed or truncated.
    pub corrupted: u64,
    /// Packets that were turned into a reset of their connection.
    pub reset: u64,
    /// Forwarded with a delay.
    pub delayed: u64,
}

impl Counts {
    /// Returns the number of datagrams that faults of the kinds in `link_faults` have affected,
    /// even if another fault caused the effect.
    pub fn affected(&self, link_faults: &LinkFaults) -> u64 {
        let LinkFaults { cut, loss, duplicate, replay, reorder, corrupt, reset, .. } = *link_faults;
        [
            (cut, self.cut),
            (loss > 0, self.lost),
            (duplicate > 0, self.duplicated),
            (replay > 0, self.replayed),
            (reorder > 0, self.reordered),
            (corrupt > 0, self.corrupted),
            (reset > 0, self.reset),
            (link_faults.delay_ms > 0 || link_faults.jitter_ms > 0, self.delayed),
        ]
        .iter()
        .filter_map(|(does, count)| does.then_some(count))
        .sum()
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Datagram<R> {
    pub route: R,
    pub bytes: Vec<u8>,
}

/// How to continue with a datagram after the faults of its link were applied.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Delivery<R> {
    /// The datagram is sent after a delay. A copy does not count as passed.
    Send { datagram: Datagram<R>, after: Duration, is_copy: bool },
    /// The link keeps the datagram with this number. Call [`LinkState::release`] after
    /// [`HELD_MAX`].
    Hold { number: u64 },
}

/// Functions that damage a datagram. Each returns whether it has changed the datagram.
#[derive(Clone, Copy)]
pub(super) struct Edits {
    pub corrupt: fn(&mut Vec<u8>, &mut Rng) -> bool,
    /// Changes a packet of a TCP connection so that it resets the connection.
    pub reset: fn(&mut [u8]) -> bool,
}

impl Edits {
    /// The functions for the contents of UDP datagrams, which have no connections.
    pub(super) const UDP: Edits = Edits { corrupt: flip_or_truncate, reset: |_| false };
}

/// Changes one bit, or cuts off the end.
fn flip_or_truncate(bytes: &mut Vec<u8>, random: &mut Rng) -> bool {
    if bytes.is_empty() {
        return false;
    }
    let at = random.usize(0..bytes.len());
    match random.u8(0..4) {
        0 => bytes.truncate(at),
        _ => bytes[at] ^= 1 << random.u8(0..8),
    }
    true
}

/// The state of one link. `R` is the type of routes.
pub(super) struct LinkState<R> {
    pub link_faults: LinkFaults,
    pub counts: Counts,
    pub edits: Edits,
    random: Rng,
    /// Number of further datagrams that the current burst of losses drops.
    losing: u16,
    /// Datagrams that are held back: the number of each, the number of the datagram after which it
    /// is sent, and the datagram itself.
    held: Vec<(u64, u64, Datagram<R>)>,
    kept: Vec<Datagram<R>>,
    /// One in this many datagrams is now added to `kept`, from which old datagrams are replayed.
    kept_every: u64,
}

impl<R: Copy> LinkState<R> {
    pub(super) fn new(random: Rng, edits: Edits) -> LinkState<R> {
        let (link_faults, counts, losing, held, kept) = Default::default();
        let kept_every = KEPT_EVERY;
        LinkState { link_faults, counts, edits, random, losing, held, kept, kept_every }
    }

    /// Sets the faults for the next datagrams. Ends a burst of losses.
    pub(super) fn set(&mut self, link_faults: LinkFaults) {
        (self.link_faults, self.losing) = (link_faults, 0);
    }

    /// Returns whether the caller can forward the next datagram at once and unchanged, because
    /// there are no faults. If so, counts it as received.
    pub(super) fn pass(&mut self, route: R, datagram: &[u8]) -> bool {
        let is_clear = self.link_faults == LinkFaults::NONE && self.held.is_empty();
        if is_clear {
            self.counts.received += 1;
            self.keep(self.counts.received, route, datagram);
        }
        is_clear
    }

    /// Applies the faults to the next datagram. Call it if [`LinkState::pass`] returned `false`.
    /// Adds the datagrams to send to `deliveries`, also those that were held back until now.
    pub(super) fn take(&mut self, route: R, datagram: &[u8], deliveries: &mut Vec<Delivery<R>>) {
        self.counts.received += 1;
        let number = self.counts.received;
        if self.link_faults.cut {
            self.counts.cut += 1;
            return;
        }
        self.keep(number, route, datagram);
        if self.is_lost() {
            self.counts.lost += 1;
        } else {
            let mut datagram = Datagram { route, bytes: datagram.to_vec() };
            self.corrupt(&mut datagram.bytes);
            if self.hits(self.link_faults.reset) && (self.edits.reset)(&mut datagram.bytes) {
                self.counts.reset += 1;
            }
            if self.hits(self.link_faults.duplicate) {
                self.counts.duplicated += 1;
                self.send(datagram.clone(), true, deliveries);
            }
            if self.hits(self.link_faults.reorder) {
                self.counts.reordered += 1;
                let until = number + self.random.u64(1..=OVERTAKEN_MAX);
                self.held.push((number, until, datagram));
                deliveries.push(Delivery::Hold { number });
            } else {
                self.send(datagram, false, deliveries);
            }
            self.replay(deliveries);
        }
        let overtaken: Vec<_> =
            self.held.extract_if(.., |(_, until, _)| *until <= number).collect();
        overtaken.into_iter().for_each(|(_, _, datagram)| self.send(datagram, false, deliveries));
    }

    /// Returns the datagram `number`, which was held back; `None` if it was already sent.
    pub(super) fn release(&mut self, number: u64) -> Option<Datagram<R>> {
        let at = self.held.iter().position(|(held, _, _)| *held == number)?;
        Some(self.held.remove(at).2)
    }

    fn send(&mut self, datagram: Datagram<R>, is_copy: bool, deliveries: &mut Vec<Delivery<R>>) {
        let LinkFaults { delay_ms, jitter_ms, .. } = self.link_faults;
        let jitter_us = match u64::from(jitter_ms) * 1000 {
            0 => 0,
            most_us => self.random.u64(0..=most_us),
        };
        let after = Duration::from_micros(u64::from(delay_ms) * 1000 + jitter_us);
        if !after.is_zero() && !is_copy {
            self.counts.delayed += 1;
        }
        deliveries.push(Delivery::Send { datagram, after, is_copy });
    }

    fn is_lost(&mut self) -> bool {
        if self.losing > 0 {
            self.losing -= 1;
            return true;
        }
        let lost = self.hits(self.link_faults.loss);
        if lost && self.link_faults.burst_max > 1 {
            self.losing = self.random.u16(0..self.link_faults.burst_max);
        }
        lost
    }

    fn corrupt(&mut self, bytes: &mut Vec<u8>) {
        if !bytes.is_empty() && self.hits(self.link_faults.corrupt) {
            let is_changed = (self.edits.corrupt)(bytes, &mut self.random);
            self.counts.corrupted += u64::from(is_changed);
        }
    }

    fn replay(&mut self, deliveries: &mut Vec<Delivery<R>>) {
        if !self.kept.is_empty() && self.hits(self.link_faults.replay) {
            self.counts.replayed += 1;
            let old = self.kept[self.random.usize(0..self.kept.len())].clone();
            self.send(old, true, deliveries);
        }
    }

    /// Keeps datagrams at equal distances from the first to the latest. When the buffer is full,
    /// every second one is deleted. So replay reaches back to the start of the run, however long it
    /// lasts.
    fn keep(&mut self, number: u64, route: R, datagram: &[u8]) {
        if self.kept.len() == KEPT_MAX {
            let mut number = 0;
            self.kept.retain(|_| {
                number += 1;
                number % 2 == 1
            });
            self.kept_every *= 2;
        }
        if number % self.kept_every == 1 {
            self.kept.push(Datagram { route, bytes: datagram.to_vec() });
        }
    }

    fn hits(&mut self, chance: u16) -> bool {
        chance > 0 && self.random.u16(0..1000) < chance
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends numbered datagrams through a link. Returns the forwarded numbers, and which of them
    /// were copies.
    fn through(link: &mut LinkState<()>, numbers: std::ops::Range<u16>) -> Vec<(u16, bool)> {
        let mut left = Vec::new();
        for number in numbers {
            let mut deliveries = Vec::new();
            link.take((), &number.to_le_bytes(), &mut deliveries);
            left.extend(deliveries.into_iter().filter_map(|delivery| match delivery {
                Delivery::Send { datagram, is_copy, .. } => {
                    let number = datagram.bytes.try_into().expect("the datagram was not truncated");
                    Some((u16::from_le_bytes(number), is_copy))
                }
                Delivery::Hold { .. } => None,
            }));
        }
        left
    }

    fn link(seed: u64, link_faults: LinkFaults) -> LinkState<()> {
        let mut link = LinkState::new(Rng::with_seed(seed), Edits::UDP);
        link.set(link_faults);
        link
    }

    #[test]
    fn datagrams_pass_unchanged_without_faults() {
        let mut link = link(1, LinkFaults::NONE);
        let left = through(&mut link, 0..1000);
        assert_eq!(left, (0..1000).map(|number| (number, false)).collect::<Vec<_>>());
        assert_eq!(link.counts, Counts { received: 1000, ..Counts::default() });
    }

    #[test]
    fn udp_has_no_connections_to_reset() {
        let mut link = link(1, LinkFaults { reset: 1000, ..LinkFaults::NONE });
        let like_tcp = [[0; 9].as_slice(), &[6], &[0; 30]].concat();
        for datagram in [&[][..], &[0; 9], &like_tcp] {
            let mut deliveries = Vec::new();
            link.take((), datagram, &mut deliveries);
            let [Delivery::Send { datagram: sent, .. }] = &deliveries[..] else {
                panic!("{deliveries:?}");
            };
            assert_eq!(sent.bytes, datagram);
        }
        assert_eq!(link.counts, Counts { received: 3, ..Counts::default() });
    }

    #[test]
    fn seed_decides_which_datagrams_are_lost_and_duplicated() {
        let link_faults = LinkFaults { loss: 100, duplicate: 200, ..LinkFaults::NONE };
        let runs = [7, 7, 8].map(|seed| {
            let mut link = link(seed, link_faults);
            (through(&mut link, 0..1000), link.counts)
        });
        assert_eq!(runs[0], runs[1]);
        assert_ne!(runs[0], runs[2]);
        let (left, counts) = &runs[0];
        let copies = left.iter().filter(|(_, is_copy)| *is_copy).count() as u64;
        assert_eq!(copies, counts.duplicated);
        assert_eq!(left.len() as u64 - copies, 1000 - counts.lost);
        assert!((60..150).contains(&counts.lost) && (120..250).contains(&counts.duplicated));
    }

    #[test]
    fn losses_come_in_bursts_that_end_with_their_fault() {
        let mut link = link(3, LinkFaults { loss: 50, burst_max: 5, ..LinkFaults::NONE });
        let left: Vec<u16> =
            through(&mut link, 0..5000).iter().map(|(number, _)| *number).collect();
        let gaps: Vec<u16> = left.windows(2).map(|pair| pair[1] - pair[0] - 1).collect();
        assert!(gaps.contains(&5), "the longest burst occurs");
        assert!(link.counts.lost > 500, "a burst has about three losses");
        while link.losing == 0 {
            through(&mut link, 0..1);
        }
        link.set(LinkFaults::NONE);
        assert_eq!(through(&mut link, 0..9).len(), 9);
    }

    #[test]
    fn held_datagram_is_overtaken_by_few_and_never_lost() {
        let mut link = link(5, LinkFaults { reorder: 300, ..LinkFaults::NONE });
        let mut left = through(&mut link, 0..1000);
        for (at, (number, _)) in left.iter().enumerate() {
            assert!(at.abs_diff(usize::from(*number)) <= 2 * OVERTAKEN_MAX as usize);
        }
        for number in 0..=1000 {
            left.extend(link.release(number).map(|datagram| {
                let number = datagram.bytes.try_into().expect("the datagram was not truncated");
                (u16::from_le_bytes(number), false)
            }));
        }
        assert!(!left.is_sorted() && link.counts.reordered > 200);
        left.sort();
        assert_eq!(left, (0..1000).map(|number| (number, false)).collect::<Vec<_>>());
    }

    #[test]
    fn held_datagram_is_sent_after_the_faults_end() {
        let mut link = link(5, LinkFaults { reorder: 1000, ..LinkFaults::NONE });
        assert_eq!(through(&mut link, 0..1), []);
        link.set(LinkFaults::NONE);
        let mut left = Vec::new();
        while !link.pass((), &[]) {
            left.extend(through(&mut link, 1..2));
        }
        assert_eq!(left.pop(), Some((0, false)), "it leaves before later datagrams pass unchanged");
        assert!(left.len() as u64 <= OVERTAKEN_MAX);
    }

    #[test]
    fn replayed_datagrams_are_old() {
        let mut link = link(9, LinkFaults::NONE);
        through(&mut link, 0..1000);
        link.set(LinkFaults { replay: 1000, ..LinkFaults::NONE });
        let left = through(&mut link, 1000..1100);
        let copies: Vec<u16> =
            left.iter().filter(|(_, is_copy)| *is_copy).map(|(number, _)| *number).collect();
        assert_eq!((copies.len(), link.counts.replayed), (100, 100));
        assert!(copies.iter().any(|number| *number < 500), "none is older: {copies:?}");
    }

    #[test]
    fn datagrams_from_the_whole_run_are_replayed() {
        let mut link = link(9, LinkFaults::NONE);
        through(&mut link, 0..60_000);
        link.set(LinkFaults { replay: 1000, ..LinkFaults::NONE });
        let left = through(&mut link, 60_000..60_500);
        let copies: Vec<u16> =
            left.iter().filter(|(_, is_copy)| *is_copy).map(|(number, _)| *number).collect();
        for from in (0..60_000).step_by(6_000) {
            assert!(copies.iter().any(|at| (from..from + 6_000).contains(at)), "none from {from}");
        }
    }

    #[test]
    fn combined_faults_add_up() {
        let loss = LinkFaults { loss: 500, burst_max: 3, delay_ms: 5, ..LinkFaults::NONE };
        let both =
            loss.and(LinkFaults { loss: 500, reorder: 1000, delay_ms: 7, ..LinkFaults::CUT });
        let wanted =
            LinkFaults { loss: 750, burst_max: 3, reorder: 1000, delay_ms: 12, ..LinkFaults::CUT };
        assert_eq!(both, wanted);
        assert_eq!(loss.and(LinkFaults::NONE), loss);
        assert_eq!(
            wanted.to_string(),
            "cut, 75 % lost, up to 3 in a row, 100 % reordered, late by 12..12 ms"
        );
    }
}

//! The addresses of one other node, and the choice among them. The caller passes the time in.
//!
//! Each source can be out of date. The roster changes only while the cluster serves, a cluster file only if
//! the operator edits it, and the source of a datagram may be a router that forwards no replies. So a node
//! keeps them all. If there are several, it probes them, and uses one from which an echo returns.
//! That a peer sends datagrams proves nothing: it may receive none of ours.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// The number of source addresses that are kept. More than one, because a replaced node may still run.
const SEEN_MAX: usize = 2;
/// The number of probes that an address may miss before another one replaces it.
const MISSED_MAX: u32 = 2;

/// The addresses at which another node may run.
#[derive(Clone, Default)]
pub(super) struct Addresses {
    /// The address in use.
    current: Option<SocketAddr>,
    /// The latest echo from `current`.
    echo: Option<Echo>,
    /// The address in the roster.
    listed: Option<SocketAddr>,
    /// The addresses in the cluster file; several if it has a host name.
    written: Vec<SocketAddr>,
    /// The latest other addresses from which authentic packets came, newest first.
    seen: Vec<SocketAddr>,
}

/// The reply to a probe.
#[derive(Clone, Copy)]
pub(super) struct Echo {
    /// The time at which the probe was sent.
    pub sent: Instant,
    /// Whether the reply came from a disk that a roster lists. A replaced disk may still run at the old
    /// address. But a roster may also be out of date, so any disk is better than none.
    pub is_listed: bool,
}

impl Addresses {
    /// Returns the address to send to; none if no address is known.
    pub(super) fn current(&self) -> Option<SocketAddr> {
        self.current
    }

    /// Whether the node may run at `address`.
    pub(super) fn contains(&self, address: SocketAddr) -> bool {
        self.all().any(|known| known == address)
    }

    /// Whether several addresses are known.
    pub(crate) fn has_choice(&self) -> bool {
        self.all().any(|address| Some(address) != self.current)
    }

    /// Returns when a probe last reached the listed disk at the address in use.
    pub(super) fn confirmed(&self) -> Option<Instant> {
        self.echo.filter(|echo| echo.is_listed).map(|echo| echo.sent)
    }

    /// Sets the address in the roster. A new one is used at once: the cluster has just decided on it.
    pub(crate) fn set_listed(&mut self, listed: Option<SocketAddr>) {
        if std::mem::replace(&mut self.listed, listed) != listed {
            self.select(listed.or(self.written.first().copied()));
        }
    }

    /// Sets the addresses in the cluster file. The address in use stays if an echo has confirmed it, or if
    /// the roster lists it.
    pub(super) fn set_written(&mut self, written: Vec<SocketAddr>) {
        let is_kept = |current| self.listed == Some(current) || written.contains(&current);
        if self.echo.is_none() && !self.current.is_some_and(is_kept) {
            self.select(written.first().copied());
        }
        self.written = written;
    }

    /// Records the source of an authentic packet. Returns whether the address is new.
    pub(super) fn see(&mut self, source: SocketAddr) -> bool {
        let is_new = !self.contains(source);
        if is_new {
            self.seen.insert(0, source);
            self.seen.truncate(SEEN_MAX);
            self.current.get_or_insert(source);
        }
        is_new
    }

    /// Returns the addresses to probe now: none if there is no choice, unless `always` is set; otherwise the
    /// one in use, and the others if that one is in doubt. `interval`: the time between two calls.
    pub(crate) fn to_probe(
        &self,
        always: bool,
        now: Instant,
        interval: Duration,
    ) -> Vec<SocketAddr> {
        if !always && !self.has_choice() {
            return Vec::new();
        }
        let is_good = |echo: Echo| echo.is_listed && now <= echo.sent + MISSED_MAX * interval;
        if self.echo.is_some_and(is_good) {
            return self.current.into_iter().collect();
        }
        let mut addresses: Vec<SocketAddr> = self.all().collect();
        addresses.sort();
        addresses.dedup();
        addresses
    }

    /// Handles an echo of a probe to `address`. Returns whether the address in use has changed.
    pub(super) fn echoed(&mut self, address: SocketAddr, echo: Echo, interval: Duration) -> bool {
        let is_current = self.current == Some(address);
        let is_better = self.echo.is_none_or(|best| match is_current {
            true => echo.sent >= best.sent,
            false => {
                let is_member = echo.is_listed && !best.is_listed && echo.sent >= best.sent;
                is_member || echo.sent > best.sent + MISSED_MAX * interval
            }
        });
        if !is_better || !self.contains(address) {
            return false;
        }
        (self.current, self.echo) = (Some(address), Some(echo));
        !is_current
    }

    fn select(&mut self, address: Option<SocketAddr>) {
        if address.is_some() && address != self.current {
            (self.current, self.echo) = (address, None);
        }
    }

    fn all(&self) -> impl Iterator<Item = SocketAddr> {
        self.current.iter().chain(&self.listed).chain(&self.written).chain(&self.seen).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTERVAL: Duration = Duration::from_millis(100);

    fn address(host: u8) -> SocketAddr {
        ([10, 0, 0, host], 7001).into()
    }

    /// Returns a node that the file names at 1 and the roster at 2, and that sends from 3.
    fn three_addresses() -> Addresses {
        let mut addresses = Addresses::default();
        addresses.set_written(vec![address(1)]);
        addresses.set_listed(Some(address(2)));
        addresses.see(address(3));
        addresses
    }

    /// Probes ten times. `runs`: the hosts that reply, and whether each has a listed disk.
    fn probe(addresses: &mut Addresses, now: &mut Instant, runs: &[(u8, bool)]) -> SocketAddr {
        for _ in 0..10 {
            *now += INTERVAL;
            for to in addresses.to_probe(false, *now, INTERVAL) {
                for (_, is_listed) in runs.iter().filter(|(host, _)| address(*host) == to) {
                    addresses.echoed(to, Echo { sent: *now, is_listed: *is_listed }, INTERVAL);
                }
            }
        }
        addresses.current().expect("there are three")
    }

    #[test]
    fn single_address_is_not_probed() {
        let mut addresses = Addresses::default();
        addresses.set_written(vec![address(1)]);
        assert!(!addresses.see(address(1)));
        assert_eq!(addresses.to_probe(false, Instant::now(), INTERVAL), []);
    }

    #[test]
    fn node_is_followed_to_each_of_its_addresses() {
        let (mut addresses, mut now) = (three_addresses(), Instant::now());
        assert_eq!(probe(&mut addresses, &mut now, &[]), address(2));
        for host in [1, 3, 2, 3, 1] {
            assert_eq!(probe(&mut addresses, &mut now, &[(host, true)]), address(host));
        }
    }

    #[test]
    fn listed_disk_is_preferred_to_a_replaced_one_that_still_runs() {
        let (mut addresses, mut now) = (three_addresses(), Instant::now());
        assert_eq!(probe(&mut addresses, &mut now, &[(1, false)]), address(1));
        assert_eq!(probe(&mut addresses, &mut now, &[(1, false), (2, true)]), address(2));
    }

    #[test]
    fn late_echo_changes_nothing() {
        let (mut addresses, started) = (three_addresses(), Instant::now());
        probe(&mut addresses, &mut started.clone(), &[(2, true)]);
        assert!(!addresses.echoed(address(1), Echo { sent: started, is_listed: true }, INTERVAL));
    }
}

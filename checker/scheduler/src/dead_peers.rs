//! Keepalive and `TCP_USER_TIMEOUT` in virtual time. The kernel would run them in real time, so it never gets them.
//!
//! Probes are not sent as packets. One counts as answered unless a link is cut, or the peer has no power. So loss and delay end no
//! connection. Sources: tcp(7); RFC 1122, section 4.2.3.6; RFC 5482.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use crate::clock::NEVER;
use crate::connections::{Connections, End};

/// The options of a socket.
#[derive(Clone, Copy)]
pub(crate) struct Timeouts {
    pub keepalive: Option<Keepalive>,
    pub user_timeout_ns: Option<u64>,
}

#[derive(Clone, Copy)]
pub(crate) struct Keepalive {
    pub idle_ns: u64,
    pub interval_ns: u64,
    pub probes_max: u64,
}

#[derive(Default)]
pub(crate) struct DeadPeers {
    pub connections: Connections,
    /// The inodes of the sockets that have timed out, and have not reported that yet.
    pub timed_out: BTreeSet<u64>,
    /// When a full window had first outlasted a user timeout. If data waited, Linux would have ended the connection.
    pub first_full_window: Option<u64>,
    cuts: BTreeSet<(Ipv4Addr, Ipv4Addr)>,
    watches: BTreeMap<End, Watch>,
    /// No timer of a watch is earlier.
    due: Option<u64>,
}

struct Watch {
    inode: u64,
    timeouts: Timeouts,
    /// When the peer was last heard.
    heard: u64,
    /// The number of unanswered probes since then.
    probes: u64,
    /// Since when data has waited for a peer that cannot answer.
    unanswered_since: Option<u64>,
    /// Since when the window of the peer has been full.
    full_since: Option<u64>,
}

impl Watch {
    fn due(&self) -> u64 {
        match (self.unanswered_since, self.timeouts.keepalive) {
            // TCP sends no probe while it repeats data.
            (Some(since), _) => {
                since.saturating_add(self.timeouts.user_timeout_ns.unwrap_or(NEVER))
            }
            (None, Some(keepalive)) => {
                self.heard + keepalive.idle_ns + self.probes * keepalive.interval_ns
            }
            (None, None) => NEVER,
        }
    }

    /// Whether the connection ends when its timer is due.
    fn has_expired(&self, now: u64) -> bool {
        let Timeouts { keepalive, user_timeout_ns } = self.timeouts;
        let are_probes_over = match user_timeout_ns {
            Some(timeout_ns) => self.probes > 0 && now - self.heard >= timeout_ns,
            None => keepalive.is_some_and(|keepalive| self.probes >= keepalive.probes_max),
        };
        are_probes_over || self.unanswered_since.is_some()
    }

    fn hear(&mut self, now: u64) {
        self.heard = now;
        self.probes = 0;
    }
}

impl DeadPeers {
    /// Sets the options of the socket with this inode.
    pub(crate) fn watch(&mut self, end: End, inode: u64, timeouts: Timeouts, now: u64) {
        let earlier = self.watches.remove(&end).filter(|watch| watch.inode == inode);
        let new = Watch {
            inode,
            timeouts,
            heard: now,
            probes: 0,
            unanswered_since: None,
            full_since: None,
        };
        self.watches.insert(end, Watch { timeouts, ..earlier.unwrap_or(new) });
        self.update(end, now);
    }

    /// As [`Connections::admit`].
    pub(crate) fn admit(&mut self, from: Ipv4Addr, to: Ipv4Addr, packet: &[u8], now: u64) -> bool {
        let is_admitted = self.connections.admit(from, to, packet);
        let Some(sender) = End::of_sender(packet) else { return is_admitted };
        if is_admitted
            && !self.cuts.contains(&(from, to))
            && let Some(watch) = self.watches.get_mut(&sender.opposite())
        {
            watch.hear(now);
        }
        for end in [sender, sender.opposite()] {
            self.update(end, now);
            if !self.connections.is_known(end) {
                self.watches.remove(&end);
            }
        }
        is_admitted
    }

    pub(crate) fn set_cut(&mut self, from: Ipv4Addr, to: Ipv4Addr, is_cut: bool, now: u64) {
        if is_cut {
            self.cuts.insert((from, to));
        } else {
            self.cuts.remove(&(from, to));
        }
        self.update_all(now);
    }

    pub(crate) fn set_power(&mut self, host: Ipv4Addr, has_power: bool, now: u64) {
        self.connections.set_power(host, has_power);
        self.update_all(now);
    }

    /// The time at which to call [`DeadPeers::fire`].
    pub(crate) fn due(&self) -> u64 {
        self.due.unwrap_or(NEVER)
    }

    pub(crate) fn fire(&mut self, now: u64) {
        for (end, mut watch) in std::mem::take(&mut self.watches) {
            if watch.due() <= now && self.connections.is_known(end) {
                self.probe(end, &mut watch, now);
            }
            if self.connections.is_known(end) {
                self.watches.insert(end, watch);
            }
        }
        self.due = self.watches.values().map(Watch::due).min();
    }

    fn probe(&mut self, end: End, watch: &mut Watch, now: u64) {
        if watch.has_expired(now) {
            self.connections.abort(end);
            self.timed_out.insert(watch.inode);
        } else if !self.can_answer(end) {
            watch.probes += 1;
        } else if self.connections.is_known(end.opposite())
            || self.connections.awaits_acknowledgement(end)
        {
            watch.hear(now);
        } else {
            self.connections.refuse(end);
        }
    }

    fn can_answer(&self, end: End) -> bool {
        let own = *end.own.ip();
        let peer = *end.peer.ip();
        self.connections.has_power(peer)
            && !self.cuts.contains(&(own, peer))
            && !self.cuts.contains(&(peer, own))
    }

    /// Also call it at the end of a run.
    pub(crate) fn update_all(&mut self, now: u64) {
        for end in Vec::from_iter(self.watches.keys().copied()) {
            self.update(end, now);
        }
    }

    fn update(&mut self, end: End, now: u64) {
        let can_answer = self.can_answer(end);
        let Some(watch) = self.watches.get_mut(&end) else { return };
        if let Some((since, timeout_ns)) = watch.full_since.zip(watch.timeouts.user_timeout_ns)
            && now >= since + timeout_ns
        {
            self.first_full_window.get_or_insert(since + timeout_ns);
        }
        let is_full = can_answer && self.connections.is_full(end.opposite());
        watch.full_since = is_full.then_some(watch.full_since.unwrap_or(now));

        if can_answer {
            if watch.unanswered_since.take().is_some() {
                watch.hear(now);
            }
        } else if self.connections.awaits_acknowledgement(end) {
            watch.unanswered_since.get_or_insert(now);
        }
        self.due = Some(watch.due().min(self.due.unwrap_or(NEVER)));
    }
}

//! Clients with many requests in flight. Their clocks are correct, and each runs on the host of a node, whose links
//! it shares.

use super::World;
use super::checks::Violation;
use super::datagrams::{Datagram, load_address};
use super::link::Link;
use super::node::position;
use super::queue::Event;
use quorate_client::client::transport::Transport;
use quorate_client::client::{Outcome, Proposer, Request};
use quorate_core::kv::{Command, Operation};
use quorate_core::protocol::NodeId;
use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::time::Duration;

/// The time between two batches of new requests.
const TICK_US: u64 = 20_000;
const KEY: &[u8] = b"load";

/// What a client sends.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Demand {
    pub per_second: u64,
    pub in_flight_max: usize,
    pub value_bytes: usize,
    pub reads: bool,
    pub timeout_us: u64,
}

#[derive(Clone)]
pub(crate) struct Load {
    proposer: Proposer<Link>,
    host: usize,
    pub demand: Demand,
    next_tick_us: u64,
    /// The time of the only [`Event::Load`] that counts.
    wake_us: u64,
    /// The start of each request in flight, by its tag.
    pub started: BTreeMap<u64, u64>,
    pub ended: Vec<Ended>,
    /// The puts that were sent, by node and request number, and how often one was sent there again.
    sent: BTreeSet<(NodeId, u64)>,
    repeated: u64,
    /// Requests and queries to a node that does not lead.
    misdirected: u64,
}

/// A request with its outcome. The value of a put starts with its tag.
#[derive(Clone)]
pub(crate) struct Ended {
    pub tag: u64,
    pub started_us: u64,
    pub ended_us: u64,
    pub outcome: Outcome<()>,
}

fn value_of(tag: u64, size_bytes: usize) -> Vec<u8> {
    let mut value = tag.to_le_bytes().to_vec();
    value.resize(size_bytes, 0);
    value
}

/// Returns the tag of the put in an entry.
fn tag_of(entry: &[u8]) -> Option<u64> {
    let Operation::Put { value, .. } = Command::decode(entry).ok()?.operation else { return None };
    Some(u64::from_le_bytes(*value.first_chunk()?))
}

impl World {
    /// Starts a client on the host of the node at the position `host`.
    pub(crate) fn add_load(&mut self, host: usize, demand: Demand) {
        let file = self.file_of(0..self.plan.nodes);
        let nodes = Vec::from_iter(file.keys().copied());
        let number = self.ids.next();
        let mut link = Link::new(number, self.cluster.clone(), self.epoch, 0);
        for (node, address) in file {
            link.directory().set_written(node, vec![address], self.epoch);
        }
        let proposer =
            Proposer::simulated(link, &self.cluster, number, &nodes, self.plan.client_sizes());
        self.queue.after(0, Event::Load(self.loads.len()));
        self.loads.push(Load {
            proposer,
            host,
            demand,
            next_tick_us: 0,
            wake_us: self.now_us(),
            started: BTreeMap::new(),
            ended: Vec::new(),
            sent: BTreeSet::new(),
            repeated: 0,
            misdirected: 0,
        });
    }

    /// Lets a client act, after a datagram or at its timer.
    pub(super) fn run_load(
        &mut self,
        at: usize,
        datagram: Option<Datagram>,
    ) -> Result<(), Violation> {
        let now_us = self.now_us();
        let load = &mut self.loads[at];
        if datagram.is_none() && now_us != load.wake_us {
            return Ok(());
        }
        let socket = load.proposer.transport().socket();
        socket.now = self.epoch + Duration::from_micros(now_us);
        socket.inbox.extend(datagram);
        if now_us >= load.next_tick_us {
            load.next_tick_us = now_us + TICK_US;
            load.submit(now_us, || self.ids.next());
        }

        let next = load.proposer.turn() - self.epoch;
        load.take_outcomes(now_us);
        let next_us = (next.as_micros() as u64 + 1).clamp(now_us + 1, load.next_tick_us);
        if load.wake_us <= now_us || next_us < load.wake_us {
            load.wake_us = next_us;
            self.queue.after(next_us - now_us, Event::Load(at));
        }

        let link = load.proposer.transport();
        link.events.clear();
        for sent in link.sent.drain(..) {
            let replica = self.nodes[position(sent.node)].replica();
            if replica.is_none_or(|replica| replica.status().leads.is_none()) {
                load.misdirected += 1;
            } else if sent.may_run && sent.entry.is_some_and(|entry| tag_of(&entry).is_some()) {
                load.repeated += u64::from(!load.sent.insert((sent.node, sent.number)));
            }
        }
        let from = load_address(load.host, at);
        for (to, bytes) in mem::take(&mut link.socket().outbox) {
            self.send(from, to, bytes);
        }
        Ok(())
    }

    /// Lets a load send a request now, beside its demand. `request` gets the value of a put, which this returns.
    pub(crate) fn request(
        &mut self,
        at: usize,
        key: &[u8],
        request: impl for<'a> FnOnce(&'a [u8], &'a [u8]) -> Request<'a>,
    ) -> Vec<u8> {
        let (tag, now_us) = (self.ids.next(), self.now_us());
        let load = &mut self.loads[at];
        let value = value_of(tag, load.demand.value_bytes);
        load.proposer.transport().socket().now = self.epoch + Duration::from_micros(now_us);
        load.proposer.steer(None, None, Duration::from_micros(load.demand.timeout_us));
        load.proposer.submit(tag, request(key, &value));
        load.started.insert(tag, now_us);
        load.wake_us = now_us;
        self.queue.after(0, Event::Load(at));
        value
    }

    pub(crate) fn set_demand(&mut self, load: usize, demand: Demand) {
        self.loads[load].demand = demand;
    }

    /// Lets a load start no further request.
    pub(crate) fn stop_load(&mut self, load: usize) {
        self.loads[load].demand.in_flight_max = 0;
    }

    /// Returns the numbers of repeated puts and of misdirected requests of all loads, since the last call.
    pub(crate) fn take_needless_requests(&mut self) -> (u64, u64) {
        let repeated = self.loads.iter_mut().map(|load| mem::take(&mut load.repeated)).sum();
        let misdirected = self.loads.iter_mut().map(|load| mem::take(&mut load.misdirected)).sum();
        (repeated, misdirected)
    }

    /// Fails if a put has run, although its client has concluded that it never does. The oracle checks the other replies.
    pub(crate) fn check_outcomes(&mut self) -> Result<(), Violation> {
        let decided = BTreeSet::from_iter(
            self.oracle.decided().iter().filter_map(|decided| tag_of(&decided.entry)),
        );
        for ended in self.loads.iter().flat_map(|load| &load.ended) {
            self.tally.operations += 1;
            if let Outcome::Fail(failure) = &ended.outcome
                && decided.contains(&ended.tag)
            {
                return Err(format!(
                    "a put is in the log, although it has failed at {} us: {failure}",
                    ended.ended_us
                ));
            }
        }
        Ok(())
    }
}

impl Load {
    fn submit(&mut self, now_us: u64, mut next_tag: impl FnMut() -> u64) {
        let Demand { per_second, in_flight_max, value_bytes, reads, timeout_us } = self.demand;
        self.proposer.steer(None, None, Duration::from_micros(timeout_us));
        let due = (per_second * TICK_US).div_ceil(1_000_000) as usize;
        for _ in 0..due.min(in_flight_max.saturating_sub(self.started.len())) {
            let tag = next_tag();
            let value = value_of(tag, value_bytes);
            self.proposer.submit(
                tag,
                if reads {
                    Request::Get { key: KEY }
                } else {
                    Request::Put { key: KEY, value: &value }
                },
            );
            self.started.insert(tag, now_us);
        }
    }

    fn take_outcomes(&mut self, now_us: u64) {
        while let Some((tag, outcome)) = self.proposer.completed() {
            let outcome = match outcome {
                Outcome::Ok(_) => Outcome::Ok(()),
                Outcome::Fail(failure) => Outcome::Fail(failure),
                Outcome::Indeterminate(cause) => Outcome::Indeterminate(cause),
            };
            let started_us = self.started.remove(&tag).expect("a request ends once");
            self.ended.push(Ended { tag, started_us, ended_us: now_us, outcome });
        }
    }
}

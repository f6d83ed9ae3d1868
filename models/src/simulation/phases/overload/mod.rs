//! Runs in which nothing is broken, but something is slow, and clients send more than the cluster can serve. Useful
//! work must go on, queues and repeats must stay bounded, and service must return soon after the load.
//!
//! The first client sends one put at a time. The others flood.

mod measures;

pub use crate::simulation::world::load::{Demand, Load};

use super::lasting::Ailment;
use crate::simulation::plan::{Bottleneck, Fault};
use crate::simulation::world::World;
use crate::simulation::world::checks::Violation;
use measures::{Measured, at_least, at_most};

pub const SECOND_US: u64 = 1_000_000;
/// The longest acceptable put of the first client beside a flood, and of any client after it.
const PUT_US_MAX: u64 = 2 * SECOND_US;
const SHORT_DELAY_US: u64 = 200;
pub const ONE_AT_A_TIME: Demand = Demand {
    per_second: 1,
    in_flight_max: 1,
    value_bytes: 100,
    reads: false,
    timeout_us: 20 * SECOND_US,
};

impl World {
    /// Runs a plan with an [overload](crate::simulation::plan::Plan::only_fault).
    pub(crate) fn survive_overload(&mut self, fault: Fault) -> Result<(), Violation> {
        self.converging = true;
        self.tally.injected(fault);
        self.tally.effective(fault);
        self.start()?;
        self.run_for(SECOND_US)?;
        for _ in 0..self.random.usize(2..=4) {
            let host = self.random.usize(0..self.plan.nodes);
            self.add_load(host, ONE_AT_A_TIME);
        }
        self.run_for(SECOND_US / 2)?;

        self.note(|| format!("nemesis: {}", fault.name()));
        match fault {
            Fault::WriteFlood | Fault::ReadFlood => self.flood_narrow_links(fault)?,
            Fault::StalledDisks => self.flood_slow_disks()?,
            Fault::Reordering => self.flood_reordering_links()?,
            _ => unreachable!("not an overload"),
        }
        self.check_recovery()?;
        self.check_outcomes()?;
        self.sweep()
    }

    /// Offers ten times what the links carry.
    fn flood_narrow_links(&mut self, fault: Fault) -> Result<(), Violation> {
        let reads = fault == Fault::ReadFlood;
        let rate_mbit = self.random.u64(2..=4);
        let bytes_per_second = rate_mbit * 125_000;
        let queue_bytes = (bytes_per_second * self.random.u64(30..300) / 1_000) as usize;
        let value_bytes = self.random.usize(500..2_000);
        self.loads.iter_mut().for_each(|load| load.demand.value_bytes = value_bytes);
        self.run_for(SECOND_US / 5)?;
        self.note(|| format!("links carry {rate_mbit} Mbit/s, and queue {queue_bytes} bytes"));
        self.links.limit(self.ids.next(), fault, Bottleneck { rate_mbit, queue_bytes });
        self.links.active[0].effective = true;

        let per_second = 10 * bytes_per_second / value_bytes as u64;
        let timeout_us = self.random.u64(3 * SECOND_US..5 * SECOND_US);
        let flood =
            Demand { per_second, in_flight_max: usize::MAX, value_bytes, reads, timeout_us };
        let start = self.measure_flood(flood, timeout_us)?;
        let steady = self.measure_flood(flood, 3 * SECOND_US)?;

        at_least(
            "useful bytes, in percent of the link's rate",
            100 * steady.useful_bytes / (3 * bytes_per_second),
            60,
        )?;
        for measured in [&start, &steady] {
            measured.check_slow_is_not_lost()?;
            at_most(
                "undecided bytes at the leader",
                measured.undecided_bytes_max,
                2 * bytes_per_second,
            )?;
            at_most(
                "microseconds for a put of the client that does not flood",
                measured.single_put_us_max,
                PUT_US_MAX,
            )?;
        }
        at_most(
            "writes with an unknown outcome",
            if reads { 0 } else { steady.indeterminate },
            steady.succeeded / 10,
        )?;
        at_most("datagrams that overflow a queue", steady.overflowed, steady.succeeded / 10)?;

        // Writes that one leader has taken then reach another one, which may refuse them.
        if !reads
            && self.random.bool()
            && let Some(leader) = self.leader()
        {
            self.take_turn(leader, |driver, host| driver.groups.hand_over(host, 0, None))?;
            self.measure_flood(flood, 4 * SECOND_US)?;
        }
        Ok(())
    }

    /// Lets hundreds of writes wait for disks that are slow, and then stall for seconds.
    fn flood_slow_disks(&mut self) -> Result<(), Violation> {
        let in_flight_max = self.random.usize(100..400);
        let value_bytes = self.random.usize(100..1_500);
        let flood = Demand { per_second: 50_000, in_flight_max, value_bytes, ..ONE_AT_A_TIME };
        let sync_us = self.random.u64(100_000..140_000);
        self.set_syncs(Some(sync_us));
        let slow = self.measure_flood(flood, 2 * SECOND_US)?;
        slow.check_slow_is_not_lost()?;
        at_least("writes on slow disks", slow.succeeded, in_flight_max as u64 * 2)?;

        // Leaders give up until they have learnt that all disks are that slow.
        let stall_us = self.random.u64(SECOND_US..2 * SECOND_US);
        self.set_syncs(Some(stall_us));
        let stalled = self.measure_flood(flood, 3 * stall_us)?;
        let redirected = (1 + stalled.elections) * 2 * in_flight_max as u64;
        at_most(
            "requests to nodes that do not lead",
            stalled.misdirected,
            redirected + stalled.searches_max,
        )?;

        self.set_flood(Demand { in_flight_max: 0, ..flood });
        self.set_syncs(None);
        self.run_for(2 * stall_us)
    }

    fn set_syncs(&mut self, sync_us: Option<u64>) {
        self.nodes.iter_mut().for_each(|node| node.ailment = sync_us.map(Ailment::SlowSyncs));
    }

    /// Floods links that lose nothing, and soon start to reorder. A copy of the world keeps the longest delay, and so
    /// the order. Shorter delays must not cost much time or traffic.
    fn flood_reordering_links(&mut self) -> Result<(), Violation> {
        let delay_us = self.plan.network.delay_us.start;
        if delay_us <= SHORT_DELAY_US {
            self.swap_neighbours()?;
        }
        let longest_us = delay_us + self.random.u64(delay_us / 4..=delay_us);
        let value_bytes = if self.random.bool() {
            self.random.usize(100..500)
        } else {
            self.random.usize(30_000..60_000)
        };
        let flood = Demand { per_second: 1_200, in_flight_max: 24, value_bytes, ..ONE_AT_A_TIME };
        self.links.heal(longest_us..longest_us + 1, 0);
        self.set_flood(flood);
        let ordered_us = self.random.u64(0..16 * longest_us);
        self.run_for(ordered_us)?;

        let duration_us = 50_000 + 24 * longest_us;
        let ordered = self.clone().measure_flood(flood, duration_us)?;
        self.links.heal(delay_us..longest_us, 0);
        let reordered = self.measure_flood(flood, duration_us)?;

        reordered.check_slow_is_not_lost()?;
        let percent = 100 * reordered.useful_bytes / ordered.useful_bytes.max(1);
        at_least("useful bytes, in percent of those without reordering", percent, 50)?;
        let traffic =
            |measured: &Measured| 100 * measured.sent_bytes / measured.useful_bytes.max(1);
        at_most("sent bytes for 100 useful ones", traffic(&reordered), traffic(&ordered) * 2)
    }

    /// Lets one client put values of two datagrams, which often change places. That shows no loss by their count, nor by
    /// their time: no clock of a stream is finer than a millisecond.
    fn swap_neighbours(&mut self) -> Result<(), Violation> {
        self.set_flood(Demand { in_flight_max: 0, ..ONE_AT_A_TIME });
        self.run_for(SECOND_US / 10)?;
        self.links.heal(SHORT_DELAY_US..2 * SHORT_DELAY_US, 0);
        self.loads[0].demand.value_bytes = 1_500;
        self.run_for(SECOND_US / 2)?;
        let drivers = self.nodes.iter().filter_map(|node| node.driver.as_ref());
        at_most(
            "segments that are sent again",
            drivers.map(|driver| driver.repeated_segments()).sum(),
            0,
        )
    }

    /// Ends the flood. Once its requests have their outcomes, each client must soon be served again.
    fn check_recovery(&mut self) -> Result<(), Violation> {
        self.note(|| "nemesis: ends the flood".to_owned());
        let timeout_us = self.loads[1].demand.timeout_us;
        self.loads.iter_mut().for_each(|load| load.demand.in_flight_max = 0);
        self.wait(1 + timeout_us / self.plan.deadline_unit_us(), |world| {
            world
                .loads
                .iter()
                .any(|load| !load.started.is_empty())
                .then_some("a request has no outcome")
        })?;

        let ended_us = self.now_us();
        self.loads.iter_mut().for_each(|load| load.demand = ONE_AT_A_TIME);
        self.wait(PUT_US_MAX.div_ceil(self.plan.deadline_unit_us()), |world| {
            let is_served =
                |load: &Load| load.ended.last().is_some_and(|put| put.started_us >= ended_us);
            (!world.loads.iter().all(is_served)).then_some("a put after the flood has no reply")
        })
    }

    /// Divides a demand among the flooding clients.
    fn set_flood(&mut self, flood: Demand) {
        let count = self.loads.len() - 1;
        for load in &mut self.loads[1..] {
            load.demand = Demand {
                per_second: flood.per_second / count as u64,
                in_flight_max: flood.in_flight_max / count,
                ..flood
            };
        }
    }

    pub(crate) fn run_for(&mut self, duration_us: u64) -> Result<(), Violation> {
        self.run_until(self.now_us() + duration_us)
    }
}

//! Runs in which a cluster with the default timing has one ordinary trouble. It must serve *during* that trouble,
//! keep a healthy leader, and fail no write that could succeed in its client's time.

use super::lasting::Ailment;
use super::overload::{Demand, ONE_AT_A_TIME, SECOND_US};
use crate::simulation::plan::{Bottleneck, Fault, Plan};
use crate::simulation::world::World;
use crate::simulation::world::checks::Violation;
use crate::simulation::world::network::Active;
use fastrand::Rng;
use node::client::Outcome;
use node::config::Timing;
use node::protocol::Index;

pub const TROUBLES: [Fault; 6] = [
    Fault::SlowLinks,
    Fault::SlowPeer,
    Fault::Flapping,
    Fault::BrokenLinks,
    Fault::DiskPause,
    Fault::Burst,
];

/// The position of the preferred node.
const PREFERRED: usize = 0;
/// The promise of the manual, in election timeouts.
const FAILOVER_TIMEOUTS_MAX: u64 = 4;
/// The round trips for an election, the copy of a log, the search of a client and its write.
const ROUND_TRIPS_MAX: u64 = 20;
/// The longest time until the preferred node leads again.
const FAIL_BACK_US_MAX: u64 = 30 * SECOND_US;
/// The timeout of `kv` and etcdctl.
const TIMEOUT_US: u64 = 5 * SECOND_US;

const IDLE: Demand = Demand { in_flight_max: 0, ..ONE_AT_A_TIME };

impl Plan {
    pub(crate) fn with_steady_trouble(self, random: &mut Rng) -> Plan {
        let fault = TROUBLES[random.usize(0..TROUBLES.len())];
        let nodes = if fault == Fault::SlowPeer || random.u8(0..4) == 0 { 5 } else { 3 };
        let timing = Timing::default();
        Plan {
            only_fault: Some(fault),
            clients: 0,
            tick_us: timing.heartbeat_ms * 1_000,
            retransmit_ms: timing.retransmit_ms,
            priorities: (1..=nodes as u8).rev().collect(),
            ..self.healthy(nodes, 100..101)
        }
    }
}

impl World {
    pub(crate) fn serve_steadily(&mut self, fault: Fault) -> Result<(), Violation> {
        self.converging = true;
        self.tally.injected(fault);
        self.tally.effective(fault);
        self.start()?;
        self.run_for(2 * SECOND_US)?;
        if fault == Fault::Flapping && (self.leaderships() != 1 || self.leader() != Some(PREFERRED))
        {
            return Err(
                self.describe("the first leader of a new cluster is not the preferred node")
            );
        }
        let host = self.random.usize(0..self.plan.nodes);
        self.add_load(if fault == Fault::BrokenLinks { PREFERRED } else { host }, IDLE);
        self.put_within(SECOND_US)?;

        self.note(|| format!("nemesis: {}", fault.name()));
        match fault {
            Fault::SlowLinks => self.slow_down_links()?,
            Fault::SlowPeer => self.slow_down_follower()?,
            Fault::Flapping => self.flap()?,
            Fault::BrokenLinks => self.break_links()?,
            Fault::DiskPause => self.pause_disks()?,
            Fault::Burst => self.send_burst()?,
            _ => unreachable!("not a steady trouble"),
        }
        self.check_outcomes()?;
        self.sweep()
    }

    fn slow_down_links(&mut self) -> Result<(), Violation> {
        let latency_us = self.random.u64(500_000..1_000_000) >> self.random.u32(0..5);
        let put_us_max = SECOND_US + ROUND_TRIPS_MAX * 2 * latency_us;
        if self.random.bool() {
            self.let_follower_lag()?;
        }
        self.note(|| format!("each datagram takes {latency_us} us"));
        self.links.heal(latency_us..latency_us + self.random.u64(1..latency_us / 4), 0);
        self.put_within(put_us_max)?;
        self.put_within(put_us_max)?;
        self.with_changes_of_leader(0, |world| world.put_within(put_us_max))?;

        let decided = Index(self.decided_count());
        self.wait(put_us_max / self.plan.deadline_unit_us(), |world| {
            let lags = world.members().any(|replica| replica.status().applied < decided);
            lags.then_some("a replica has not caught up over slow links")
        })?;

        // A follower misses a write, and is then needed for a new leader.
        let leader = self.present_leader()?;
        let follower = (leader + self.random.usize(1..self.plan.nodes)) % self.plan.nodes;
        self.crash(follower)?;
        self.put_within(put_us_max)?;
        self.restart(follower)?;
        self.crash(leader)?;

        self.put_within(put_us_max)?;
        self.restart(leader)?;

        self.links.heal(100..101, 0);
        self.run_for(5 * SECOND_US + 2 * latency_us)?;
        self.check_failover()
    }

    /// Restarts a follower that has missed so much that it needs several pulls.
    fn let_follower_lag(&mut self) -> Result<(), Violation> {
        let follower = self.random.usize(1..self.plan.nodes);
        self.crash(follower)?;
        self.loads[0].demand = Demand {
            per_second: 2_000,
            in_flight_max: 50,
            value_bytes: 100,
            reads: false,
            timeout_us: TIMEOUT_US,
        };
        self.run_for(SECOND_US / 2)?;
        self.check_all_succeed()?;
        self.restart(follower)
    }

    fn slow_down_follower(&mut self) -> Result<(), Violation> {
        let slow = self.random.usize(1..self.plan.nodes);
        let latency_us = self.random.u64(100_000..SECOND_US);
        let pairs = (0..self.plan.nodes).flat_map(|other| [(slow, other), (other, slow)]);
        let latencies_us = pairs.map(|pair| (pair, latency_us)).collect();
        self.links
            .active
            .push(Active { latencies_us, ..Active::new(self.ids.next(), Fault::SlowPeer) });
        self.with_changes_of_leader(0, |world| world.run_for(4 * latency_us))?;
        self.with_changes_of_leader(1, |world| {
            world.check_failover()?;
            world.run_for(3 * latency_us)
        })
    }

    fn flap(&mut self) -> Result<(), Violation> {
        let stable_us = self.random.u64(SECOND_US..6 * SECOND_US);
        self.with_changes_of_leader(1, |world| {
            for _ in 0..4 {
                if world.random.bool() {
                    world.crash(PREFERRED)?;
                } else {
                    world.cut(Fault::Isolate, |from, to| from == PREFERRED || to == PREFERRED);
                }
                world.run_for(SECOND_US / 2)?;
                world.links.active.clear();
                world.restart(PREFERRED)?;
                world.run_for(stable_us)?;
            }
            Ok(())
        })?;
        self.wait(FAIL_BACK_US_MAX / self.plan.deadline_unit_us(), |world| {
            (world.leader() != Some(PREFERRED)).then_some("the preferred node does not lead again")
        })
    }

    /// Cuts any links but those between the leader and a majority.
    fn break_links(&mut self) -> Result<(), Violation> {
        let nodes = self.plan.nodes;
        let mut kept = Vec::from_iter(1..nodes);
        self.random.shuffle(&mut kept);
        kept.truncate(nodes / 2);
        let drawn = self.random.u32(..);
        self.cut(Fault::LinkGraph, |from, to| {
            let is_kept = from.min(to) == PREFERRED && kept.contains(&from.max(to));
            !is_kept && drawn >> (from * nodes + to) & 1 == 1
        });
        self.with_changes_of_leader(0, |world| {
            for _ in 0..4 {
                world.run_for(SECOND_US / 2)?;
                world.put_within(SECOND_US)?;
                world.check_named_leaders()?;
            }
            Ok(())
        })
    }

    fn pause_disks(&mut self) -> Result<(), Violation> {
        let pause_us = self.random.u64(TIMEOUT_US / 2..TIMEOUT_US * 7 / 10);
        self.nodes.iter_mut().for_each(|node| node.ailment = Some(Ailment::Stuck));
        let per_second = self.random.u64(50..2_000);
        let value_bytes = self.random.usize(1_000..3_000);
        self.loads[0].demand = Demand {
            per_second,
            in_flight_max: 200,
            value_bytes,
            reads: false,
            timeout_us: TIMEOUT_US,
        };
        self.run_for(pause_us)?;
        self.repair_disks()?;
        (0..self.plan.nodes).for_each(|at| self.resume(at));
        self.run_for(SECOND_US / 10)?;
        self.check_all_succeed()
    }

    /// A fixed number of workers keeps a queue standing, although it cannot grow.
    fn send_burst(&mut self) -> Result<(), Violation> {
        self.links.limit(
            self.ids.next(),
            Fault::Burst,
            Bottleneck { rate_mbit: 2, queue_bytes: 12_000 },
        );
        self.links.active[0].effective = true;
        let value_bytes = self.random.usize(900..5_000);
        // The links need up to two seconds for these.
        let in_flight_max = self.random.usize(250_000..400_000) / value_bytes;
        self.loads[0].demand = Demand {
            per_second: 50_000,
            in_flight_max,
            value_bytes,
            reads: false,
            timeout_us: TIMEOUT_US,
        };
        self.run_for(3 * SECOND_US)?;
        self.check_all_succeed()
    }

    fn check_all_succeed(&mut self) -> Result<(), Violation> {
        self.loads[0].demand.in_flight_max = 0;
        self.wait(1 + TIMEOUT_US / self.plan.deadline_unit_us(), |world| {
            (!world.loads[0].started.is_empty()).then_some("a request has no outcome")
        })?;
        match self.loads[0].ended.iter().find(|put| put.outcome != Outcome::Ok(())) {
            Some(put) => Err(format!(
                "a write fails although it had time: {:?}, after {} of {} ms",
                put.outcome,
                (put.ended_us - put.started_us) / 1_000,
                TIMEOUT_US / 1_000
            )),
            None => Ok(()),
        }
    }

    fn put_within(&mut self, timeout_us: u64) -> Result<(), Violation> {
        self.loads[0].demand = Demand { timeout_us, ..ONE_AT_A_TIME };
        while self.loads[0].started.is_empty() {
            self.next()?;
        }
        self.loads[0].demand.in_flight_max = 0;
        while !self.loads[0].started.is_empty() {
            self.next()?;
        }
        if self.loads[0].ended.last().is_some_and(|put| put.outcome == Outcome::Ok(())) {
            return Ok(());
        }
        Err(self.describe(&format!(
            "a majority is connected, but a put fails within {} ms",
            timeout_us / 1_000
        )))
    }

    fn check_failover(&mut self) -> Result<(), Violation> {
        self.crash(self.present_leader()?)?;
        self.wait(FAILOVER_TIMEOUTS_MAX, |world| {
            world.leader().is_none().then_some("a crashed leader has no successor")
        })
    }

    fn with_changes_of_leader(
        &mut self,
        most: usize,
        run: impl FnOnce(&mut World) -> Result<(), Violation>,
    ) -> Result<(), Violation> {
        let before = self.leaderships();
        run(self)?;
        let changes = self.leaderships() - before;
        if changes <= most {
            return Ok(());
        }
        Err(self.describe(&format!(
            "a healthy leader is deposed: {changes} changes of leader, where {most} would do"
        )))
    }

    fn leaderships(&self) -> usize {
        self.oracle.leaderships().count()
    }

    fn present_leader(&self) -> Result<usize, Violation> {
        self.leader().ok_or_else(|| self.describe("no replica leads"))
    }
}

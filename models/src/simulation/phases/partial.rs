//! Measures the recovery from the three partial partitions of Omni-Paxos (EuroSys 2023, section 2):
//! the time until a write is decided, and unnecessary changes of leader.

use crate::simulation::faults::cut;
use crate::simulation::plan::{Always, Fault, Plan};
use crate::simulation::tally::Tally;
use crate::simulation::world::{Run, Selection, World};
use fastrand::Rng;
use quorate_core::protocol::Ballot;

/// A partition after which each node still reaches some others, but not all.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub(crate) enum Scenario {
    /// Five nodes. Only the links of one hub remain, which is not the leader.
    QuorumLoss,
    /// Five nodes. The leader is isolated, and only the links of one hub remain, whose log lags.
    Constrained,
    /// Three nodes. Only the link between the leader and one follower is cut.
    Chained,
}

/// The measurements of one seed.
pub(crate) struct Measured {
    /// From the partition to the next decided write, in election timeouts.
    pub recovery_timeouts: f64,
    /// Elections after the partition.
    pub leader_changes: u64,
    /// The counts of the run.
    pub tally: Tally,
}

/// The time before the partition.
const BEFORE_US: u64 = 1_000_000;
/// The duration of the partition.
const AFTER_US: u64 = 5_000_000;

/// The longest pause of a client while no recovery is measured. A full load would take most of a run's time.
const IDLE_US: u64 = 100_000;

impl Scenario {
    pub(crate) fn run(self, seed: u64, is_traced: bool) -> Run<Measured> {
        let mut random = Rng::with_seed(seed);
        let plan = self.plan(&mut random);
        Run::of(World::new(plan, random, Selection::default(), is_traced), |world| {
            self.measure(world)
        })
    }

    /// A healthy cluster under steady load. The seed determines the delays.
    fn plan(self, random: &mut Rng) -> Plan {
        let nodes = if self == Scenario::Chained { 3 } else { 5 };
        let mut plan =
            Plan::draw(random, Always::default()).healthy(nodes, 50..random.u64(100..2_000));
        plan.clients = 12;
        (plan.think_us, plan.client_timeout_us, plan.attempts_max) = (0..2_000, 10_000, u32::MAX);
        plan
    }

    fn measure(self, world: &mut World) -> Result<Measured, String> {
        let busy_us = world.plan().think_us.clone();
        world.set_think_time(0..IDLE_US);
        world.start();
        world.run_until(BEFORE_US - IDLE_US)?;
        world.set_think_time(busy_us);
        world.run_until(BEFORE_US)?;
        let leader = world.leader().ok_or("no leader before the partition")?;
        let others: Vec<usize> = (0..world.plan().nodes).filter(|node| *node != leader).collect();
        let hub = others[world.random().usize(0..others.len())];
        if self == Scenario::Constrained {
            cut(world, Fault::Hub, |a, b| (a == leader && b == hub) || (a == hub && b == leader));
            world.run_until(BEFORE_US + 300_000)?;
        }
        cut(world, Fault::Hub, |a, b| match self {
            Scenario::QuorumLoss => a != hub && b != hub,
            Scenario::Constrained => a == leader || b == leader || (a != hub && b != hub),
            Scenario::Chained => a.min(b) == leader.min(hub) && a.max(b) == leader.max(hub),
        });
        self.recovery(world)
    }

    /// Runs until the end of the partition, and measures the time until a leader that is still able
    /// to decide has decided a write.
    fn recovery(self, world: &mut World) -> Result<Measured, String> {
        let cut_us = world.now_us();
        let elections = world.tally().elections;
        let before = world.highest_leadership();
        let able = |ballot: Option<Ballot>| self == Scenario::Chained || ballot > before;
        let (mut base, mut recovered_us) = (None, None);
        while world.now_us() < cut_us + AFTER_US {
            world.next()?;
            let decided = world.decided_count();
            if recovered_us.is_none() && able(world.highest_leadership()) {
                let base = *base.get_or_insert(decided);
                if decided > base {
                    recovered_us = Some(world.now_us());
                    world.set_think_time(0..IDLE_US);
                }
            }
        }
        let timeout_us = world.plan().election_timeout_us() as f64;
        let recovered_us = recovered_us.ok_or("nothing was decided for 5 s after the partition")?;
        Ok(Measured {
            recovery_timeouts: (recovered_us - cut_us) as f64 / timeout_us,
            leader_changes: world.tally().elections - elections,
            tally: world.total(),
        })
    }
}

//! The convergence phase: the nemesis stops, and clients continue. Every operation must succeed in time,
//! - while some faults last: see `lasting.rs`;
//! - just after all faults have ended, while replicas catch up;
//! - without faults, even while a preferred replica takes back the lead, and again after a quiet time.
//!
//! Finally, many writes at once must be decided at full speed, and all replicas must agree.

use crate::simulation::plan::Fault;
use crate::simulation::world::World;
use crate::simulation::world::checks::Violation;
use crate::simulation::world::client::{Client, End};
use crate::simulation::world::link::WAIT_US_MAX;
use crate::simulation::world::node::{Node, position};
use node::kv::Command;
use node::protocol::{Body, Index, NodeId, Replica};
use quorate_core::oracle::replica_text;

/// The longest acceptable operation, and lag of a replica, just after all faults have ended, in
/// election timeouts.
pub(crate) const HEALED_TIMEOUTS_MAX: u64 = 10;
/// The longest acceptable operation, and lag of a replica, when no fault is near, in election
/// timeouts.
const STEADY_TIMEOUTS_MAX: u64 = 4;
/// The time for a preferred replica to take back the lead, in election timeouts.
pub(crate) const FAIL_BACK_TIMEOUTS: u64 = 6;
/// The same after false suspicions, whose longer timeouts must first shrink again.
const PREFERRED_TIMEOUTS_MAX: u64 = 50;
/// The longest time for which a leader may slow its clients down for a copy that does not advance, in
/// ticks.
const SLOWED_TICKS_MAX: u64 = 2_000;
/// The time for which an only voter may wait for a node that could know a later version of its directory.
const ALONE_US_MAX: u64 = 2_000_000;
/// The longest delay of a message, and of a write to disk, without faults.
const FAST_US: u64 = 300;
/// The snapshots that may follow the last write, one after another, with the syncs of their trims.
const SAVES_IN_A_ROW: u64 = 4;
/// After this time without a message, a stream has forgotten the losses of the faults.
const STREAM_IDLE_US: u64 = 1_000_000;
/// Datagrams that are lost even on a healthy network, per mille.
const HEALED_LOSS: u64 = 10;

impl World {
    /// Ends all faults and restarts all nodes that can restart. Then the cluster must converge.
    pub(crate) fn converge(&mut self) -> Result<(), Violation> {
        self.note(|| "nemesis: heals everything".to_string());
        self.repair_disks()?;
        self.end_faults()?;
        self.links.heal(50..FAST_US, HEALED_LOSS);
        self.tally.recovery_us_max = self.serve(HEALED_TIMEOUTS_MAX, HEALED_TIMEOUTS_MAX, true)?;
        // Without loss, every request gets a reply, so clients need no retries.
        self.links.heal(50..FAST_US, 0);
        if self.members().count() == self.plan.nodes && !self.has_moves() {
            self.plan.client_timeout_us = u64::from(u32::MAX);
        }
        let preferred = self.plan.priorities.iter().any(|priority| *priority > 0);
        let steady_timeouts = if preferred { FAIL_BACK_TIMEOUTS } else { 1 };
        let steady_us = self.serve(steady_timeouts, STEADY_TIMEOUTS_MAX, true)?;
        let quiet_timeouts = self.random.u64(1..20);
        self.run_until(self.queue.now_us() + quiet_timeouts * self.plan.deadline_unit_us())?;
        let again_us = self.serve(1, STEADY_TIMEOUTS_MAX, true)?;
        self.tally.steady_us_max = steady_us.max(again_us);
        self.wait(PREFERRED_TIMEOUTS_MAX, World::missing_preferred_leader)?;
        // A log may be full until the snapshots of the last writes are saved.
        self.run_until(self.queue.now_us() + SAVES_IN_A_ROW * self.plan.save_us.end)?;
        // The burst tests the window of replication, which a small congestion window would hide.
        self.run_until(self.queue.now_us() + STREAM_IDLE_US)?;
        self.wait(STEADY_TIMEOUTS_MAX, World::missing)?;
        self.burst()?;
        self.sweep()
    }

    /// Heals links and nodes. Stuck disks stay stuck.
    pub(crate) fn end_faults(&mut self) -> Result<(), Violation> {
        self.converging = true;
        self.plan.turn_us = 0;
        if self.plan.bottleneck.is_some() {
            // A large value takes many round trips of its client, so these delays end, too.
            self.plan.network.delay_us = 50..FAST_US;
        }
        self.links.heal(50..FAST_US, 0);
        (self.plan.sync_us, self.plan.save_us) = (50..FAST_US, 100..1_000);
        self.plan.level_2.iter_mut().for_each(|level_2| level_2.apply_us = 50..FAST_US);
        (self.plan.think_us, self.plan.client_timeout_us) = (0..20_000, 20_000);
        for node in 0..self.plan.nodes {
            let healed = &mut self.nodes[node];
            (healed.paused_until_us, healed.slow_disk_until_us) = (0, 0);
            healed.clock.set_percent(100, self.queue.now_us());
            healed.failing_sync_us = None;
            self.resume(node);
            self.restart(node)?;
        }
        // The operator corrects the cluster files of the clients.
        let (file, now_us) =
            (self.file_of(self.roster().members.iter().map(position)), self.queue.now_us());
        self.clients.iter_mut().for_each(|client| client.read_file(&file, now_us));
        self.forget_stopped_nodes()
    }

    /// Starts the first client again, with exactly the running members in its file. Its deadlines measure
    /// the cluster alone. The other clients get more time, because they must find the leader first.
    pub(crate) fn forget_stopped_nodes(&mut self) -> Result<(), Violation> {
        let nodes = &self.nodes;
        self.plan.known.retain(|at| nodes[*at].replica().is_some());
        let running = (0..self.plan.nodes).filter(|at| nodes[*at].is_healthy());
        let file = self.file_of(running);
        let recorded = self.clients[0].restart(Some(&file), self.queue.now_us(), &mut self.ids);
        self.end(0, End::Done(recorded))
    }

    /// Whether the cluster has one voter, which still waits for the reply of a former member.
    fn only_voter_waits(&self) -> bool {
        let waits = |node: &Node| {
            let is_alone = |it: &Replica<_>| it.votes() && it.config().members.quorum() == 1;
            !node.takes_part() && node.replica().is_some_and(is_alone)
        };
        self.nodes.iter().any(waits)
    }

    fn has_moves(&self) -> bool {
        self.plan.faults.iter().any(|(fault, _)| *fault == Fault::Move)
    }

    /// Returns the time in which a client tries all addresses at which no member runs.
    fn search_us(&self) -> u64 {
        let useless = self.plan.nodes - self.members().count();
        let rounds = if self.has_moves() { 3 * self.plan.nodes } else { useless };
        2 * rounds as u64 * WAIT_US_MAX
    }

    /// Lets clients continue for `timeouts` election timeouts. Fails if an operation takes more
    /// than `timeouts_max`, or, with `all_follow`, if a replica lacks an entry for longer than
    /// that. Returns the longest time that a client waited, since the leader last slowed clients down.
    pub(crate) fn serve(
        &mut self,
        timeouts: u64,
        timeouts_max: u64,
        all_follow: bool,
    ) -> Result<u64, Violation> {
        let (started_us, timeout_us) = (self.queue.now_us(), self.plan.deadline_unit_us());
        let until_us = started_us + timeouts * timeout_us;
        self.continue_clients(until_us);
        // The number of decided entries after each election timeout.
        let (mut decided, mut longest_us) = (Vec::new(), 0);
        let (mut slowed_us, mut search_us) = (started_us, self.search_us());
        loop {
            for _ in 0..16 {
                self.next()?;
            }
            let now_us = self.queue.now_us();
            // The operator may shut down removed nodes meanwhile.
            search_us = search_us.max(self.search_us());
            if self.nodes.iter().filter_map(Node::replica).any(Replica::slows_writes) {
                slowed_us = now_us;
                if now_us > until_us + SLOWED_TICKS_MAX * self.plan.tick_us {
                    return Err(self.describe("a copy slows clients down without end"));
                }
            }
            if now_us < started_us + ALONE_US_MAX && self.only_voter_waits() {
                slowed_us = now_us;
            }
            let since = |(at, client): (usize, &Client)| {
                let extra_us = if at == 0 { 0 } else { search_us };
                Some((client.waiting_since()?.max(slowed_us) + extra_us).min(now_us))
            };
            let waiting = self.clients.iter().enumerate().filter_map(since).min();
            match waiting {
                None if now_us >= until_us && now_us > slowed_us => return Ok(longest_us),
                None => {}
                Some(since_us) => longest_us = longest_us.max(now_us - since_us),
            }
            if longest_us > timeouts_max * timeout_us {
                return Err(self.late(timeouts_max, "a client still waits for a reply"));
            }
            if now_us >= started_us + decided.len() as u64 * timeout_us {
                decided.push(self.decided_count());
                let expected = decided.len().checked_sub(1 + timeouts_max as usize);
                let expected = Index(expected.map_or(0, |at| decided[at]));
                if all_follow && self.members().any(|replica| replica.status().applied < expected) {
                    return Err(self.late(timeouts_max, "a replica has not caught up"));
                }
            }
        }
    }

    /// Lets clients start operations until `until_us`.
    pub(crate) fn continue_clients(&mut self, until_us: u64) {
        self.clients.iter_mut().for_each(|client| client.continue_until(until_us));
        (0..self.clients.len()).for_each(|client| self.rest(client));
    }

    /// Runs until `missing` returns `None`, for at most `timeouts_max` election timeouts.
    pub(crate) fn wait(
        &mut self,
        timeouts_max: u64,
        missing: impl Fn(&World) -> Option<&'static str>,
    ) -> Result<(), Violation> {
        let until_us = self.queue.now_us() + timeouts_max * self.plan.deadline_unit_us();
        while let Some(missing) = missing(self) {
            if self.queue.now_us() > until_us {
                return Err(self.late(timeouts_max, missing));
            }
            for _ in 0..16 {
                self.next()?;
            }
        }
        Ok(())
    }

    fn missing_preferred_leader(&self) -> Option<&'static str> {
        let willing = self.voters().filter(|replica| !replica.is_drained());
        let priority = willing.map(|replica| replica.config().priority).max();
        (self.highest_leadership().map(|ballot| ballot.priority) < priority)
            .then_some("the preferred replica does not lead")
    }

    /// Returns what the cluster lacks for full agreement.
    fn missing(&self) -> Option<&'static str> {
        let mut statuses = self.members().map(Replica::status);
        let first = statuses.next()?;
        let members = self.roster().members;
        let lost = members.count() - self.members().count();
        if self.leader().is_none() {
            return Some("no replica leads");
        }
        if first.applied != first.accepted {
            return Some("an entry is not decided and applied");
        }
        self.members().map(Replica::status).find_map(|status| {
            if (status.accepted, status.applied) != (first.accepted, first.applied) {
                Some("a replica lags")
            } else if !status.connected || status.leader != first.leader {
                Some("a replica does not see the leader")
            } else if status.accepted_ballot != first.leader {
                Some("a replica has not adopted the log of the leader")
            } else if status.suspects.len() != lost {
                Some("a replica suspects a running node, or trusts a lost one")
            } else {
                None
            }
        })
    }

    /// Sends many writes at once, on a network that keeps the order. The leader must keep the
    /// window of each voter full. A leader that is the only voter decides entries before learners have
    /// them, and may trim its log, so learners may need a snapshot first.
    fn burst(&mut self) -> Result<(), Violation> {
        let leader = self.leader().expect("all replicas see the leader");
        self.links.heal(FAST_US - 1..FAST_US, 0);
        let mut entry = Vec::new();
        Command::OPEN.encode(&mut entry);
        let (limits, bytes) = (&self.plan.limits, entry.len() as u64);
        // A full log takes no entries, and a leader slows writes down once a copy keeps half of its log.
        let free = self.voters().map(|replica| {
            let is_kept =
                replica.log().first().plus(limits.keep as usize) < replica.status().snapshot;
            let bytes_max = limits.log_bytes_max / if is_kept { 2 } else { 1 };
            bytes_max.saturating_sub(replica.log().size_bytes())
        });
        let room_bytes = free.fold(limits.undecided_bytes_max.min(limits.snapshot_bytes), u64::min);
        let count = (room_bytes / bytes).min(limits.undecided_max).min(400) / 2;
        let turns = 2 + count * bytes / limits.window_bytes.max(bytes);
        let goal = Index(self.decided_count() + count);
        self.take_turn(leader, |driver, host| {
            for number in 0..count {
                // No client has this call, so the replies are dropped.
                driver.groups.request(host, 0, u64::MAX, number, Body::Write(&entry));
            }
        })?;
        let until_us = self.queue.now_us() + turns * 3 * FAST_US;
        while self.voters().any(|replica| replica.status().accepted < goal) {
            if self.queue.now_us() > until_us {
                let what = format!("{count} writes at once take more than {turns} round trips");
                return Err(self.describe(&what));
            }
            self.next()?;
        }
        Ok(())
    }

    fn late(&self, timeouts_max: u64, what: &str) -> Violation {
        self.describe(&format!("after {timeouts_max} election timeouts, {what}"))
    }

    pub(crate) fn describe(&self, what: &str) -> Violation {
        let state = |(at, node): (usize, &Node)| match node.replica() {
            Some(_) if node.has_lost_its_disk() => format!("\n  n{}: wiped", at + 1),
            Some(replica) => {
                let waits = if node.takes_part() { "" } else { "not admitted, " };
                let status = replica.status();
                let quorum = if status.connected { "a" } else { "no" };
                format!(
                    "\n  {}; {waits}follows {}, reaches {quorum} quorum, suspects [{}]; {}",
                    replica_text(replica),
                    status.leader,
                    NodeId::list(&status.suspects),
                    replica.roster()
                )
            }
            None => format!("\n  n{}: down", at + 1),
        };
        let states: String = self.nodes.iter().enumerate().map(state).collect();
        let waiting = self.clients.iter().filter_map(Client::waits_for);
        let waiting: String = waiting.map(|client| format!("\n  {client}")).collect();
        format!("{what}:{states}{waiting}")
    }
}

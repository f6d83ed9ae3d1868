//! Changes of members: the nemesis draws new members, replaces disks, and shuts down those that are no
//! longer members.

use crate::simulation::plan::Fault;
use crate::simulation::world::World;
use crate::simulation::world::checks::Violation;
use crate::simulation::world::datagrams::node_address;
use crate::simulation::world::node::{Node, node_at};
use crate::simulation::world::queue::Event;
use node::kv::Store;
use node::protocol::{Index, Log, Member, Members, Refusal, Roster};
use quorate_core::oracle::Oracle;

/// The number of times that a change is requested before it is given up.
const ATTEMPTS_MAX: u32 = 12;

impl World {
    /// The latest roster that a running node has entered.
    pub(crate) fn roster(&self) -> Roster {
        let replicas = self.nodes.iter().filter_map(Node::replica);
        let latest = replicas.max_by_key(|replica| replica.roster_number());
        match latest.filter(|replica| replica.roster_number() > 0) {
            Some(replica) => replica.roster(),
            None => Roster { number: 0, members: self.founders.clone() },
        }
    }

    /// Takes the current disks of the founders for those of the first roster, and starts a new oracle.
    pub(crate) fn record_founders(&mut self) {
        self.founders = self.plan.limits.members.clone();
        for at in 0..self.founders.count() {
            self.founders.identify(node_at(at), self.nodes[at].disk_id());
        }
        self.oracle = Oracle::new(self.founders.list(), Store::with_limits(self.plan.sessions));
    }

    /// Draws the voters of the next roster, from one to seven.
    pub(crate) fn draw_members(&mut self) -> Result<(), Violation> {
        let mut voters: Vec<usize> =
            (0..self.plan.nodes).filter(|node| !self.nodes[*node].gone).collect();
        self.random.shuffle(&mut voters);
        voters.truncate(self.random.usize(1..=voters.len().min(7)));
        voters.sort();
        self.change_members(voters, 0)
    }

    /// Requests from the leader that exactly `voters` vote in the next roster. If some of them lack
    /// entries, requests them as learners first, and tries again. `attempts`: the number of earlier
    /// requests.
    pub(crate) fn change_members(
        &mut self,
        voters: Vec<usize>,
        attempts: u32,
    ) -> Result<(), Violation> {
        let leader = self.leader().filter(|_| attempts < ATTEMPTS_MAX);
        let Some(at) = leader else { return Ok(()) };
        let replica = self.nodes[at].replica().expect("it leads");
        let Roster { number, members } = replica.roster();
        let member = |at: &usize| {
            let (node, disk, own) =
                (node_at(*at), self.nodes[*at].disk_id(), self.nodes[*at].address);
            // As with `kv member`: a member keeps its listed address, and a founder that has not moved has none.
            let is_known = *at < self.founders.count() && own == node_address(*at, 0);
            let listed = members.position_of_disk(node, disk).map(|at| members.list()[at].address);
            Member {
                node,
                disk,
                votes: true,
                address: listed.unwrap_or((!is_known).then_some(own)),
            }
        };
        let wanted: Vec<Member> = voters.iter().map(member).collect();
        let next = |members| Roster {
            number: number + 1,
            members: Members::of(members).expect("sorted, with a voter"),
        };
        let mut roster = next(wanted.clone());
        let refusal = replica.refusal(&roster);
        if let Some(Refusal::Lags(_)) = refusal {
            let is_new =
                |member: &&Member| members.position_of_disk(member.node, member.disk).is_none();
            let new = wanted.iter().filter(is_new).map(|member| Member { votes: false, ..*member });
            let mut all: Vec<Member> = new.collect();
            let stays = |member: &&Member| all.iter().all(|new| new.node != member.node);
            let rest: Vec<Member> = members.list().iter().filter(stays).copied().collect();
            if all.is_empty() || !rest.iter().any(|member| member.votes) {
                all.clear();
            }
            all.extend(rest);
            all.sort();
            roster = next(all);
        }
        if refusal.is_some() {
            let later_us = self.random.u64(1_000..100_000);
            self.queue.after(later_us, Event::Change { voters, attempts: attempts + 1 });
        }
        if roster.members != members {
            self.note(|| format!("nemesis: requests {roster} from n{}", at + 1));
            self.take_turn(at, |driver, host| _ = driver.groups.change(host, 0, &roster))?;
        }
        Ok(())
    }

    /// Checks whether a node leads in a later roster than any node did earlier. Then the change is
    /// done, as for an operator: nodes that are no longer members may be shut down at once. The new
    /// leader may crash at that moment, too. Fails if the new voters still need the removed nodes.
    pub(crate) fn notice_leader(&mut self, at: usize) -> Result<(), Violation> {
        let Some(replica) = self.nodes[at].replica() else { return Ok(()) };
        let number = replica.roster_number();
        if number <= self.led || replica.status().leads.is_none() {
            return Ok(());
        }
        let members = &replica.config().members;
        let has_entered = |position: &usize| {
            let node = &self.nodes[usize::from(members.at(*position).0) - 1];
            node.disk.records.durable.promise().roster() >= number
        };
        if !members.is_quorum((0..members.count()).filter(has_entered).collect()) {
            return Err(format!("n{} leads before a quorum has entered roster {number}", at + 1));
        }
        self.led = number;
        self.tally.rosters += 1;
        self.tally.effective(Fault::Change);
        self.plan.known = replica.roster().members.iter().map(|id| usize::from(id.0) - 1).collect();
        let (all, crashes) = (self.random.bool(), self.random.u8(0..4) == 0);
        for node in (0..self.plan.nodes).filter(|at| !self.plan.known.contains(at)) {
            if all || self.random.bool() {
                self.queue.after(0, Event::ShutDown(node));
            }
        }
        if self.converging {
            self.forget_stopped_nodes()?;
        }
        if crashes && !self.converging {
            self.tally.injected(Fault::CrashAtWrite);
            let down_us = self.random.u64(self.plan.fault_for_us.clone());
            self.nodes[at].crash_at_write_us = Some(down_us);
        }
        Ok(())
    }

    /// Stops a voter until the faults end, once in a run, if the other voters are a quorum.
    pub(crate) fn stop_voter(&mut self, victim: usize) -> Result<(), Violation> {
        let voters = self.voter_positions();
        if !voters.contains(&victim) || voters.len() < 3 || self.leader().is_none() {
            return Ok(());
        }
        self.plan.faults.retain(|(fault, _)| *fault != Fault::Absence);
        self.tally.effective(Fault::Absence);
        self.crash(victim)
    }

    /// Shuts down a node forever.
    pub(crate) fn shut_down(&mut self, at: usize) -> Result<(), Violation> {
        self.note(|| format!("nemesis: shuts down n{} forever", at + 1));
        self.nodes[at].gone = true;
        match self.nodes[at].replica().is_some() {
            true => self.crash(at),
            false => Ok(()),
        }
    }

    /// Whether no node has led in the latest roster, or a log ends with the stop-sign of a later one.
    pub(crate) fn may_change(&self) -> bool {
        let number = self.roster().number;
        let ends_sealed = |log: &Log| {
            log.first() < log.accepted()
                && Roster::of_entry(log.get(Index(log.accepted().0 - 1)))
                    .is_some_and(|next| next.number > number)
        };
        self.led != number
            || self.nodes.iter().any(|node| {
                ends_sealed(node.disk.records.durable.log())
                    || node.replica().is_some_and(|replica| ends_sealed(replica.log()))
            })
    }

    /// Crashes a node and gives it a new disk, if no change is under way and the other disks are a
    /// quorum.
    pub(crate) fn replace_disk(&mut self, victim: usize, for_us: u64) -> Result<(), Violation> {
        let members = self.roster().members;
        let has_disk = |(position, member): &(usize, &Member)| {
            let at = usize::from(member.node.0) - 1;
            members.votes(*position) && at != victim && self.nodes[at].disk_id() == member.disk
        };
        let left = members.list().iter().enumerate().filter(has_disk);
        let left = left.map(|(position, _)| position).collect();
        if self.may_change()
            || self.leader().is_none()
            || !members.is_quorum(left)
            || !self.has_formed()
            || self.nodes[victim].replica().is_none()
        {
            return Ok(());
        }
        self.crash(victim)?;
        self.format(victim, false);
        self.tally.effective(Fault::Replace);
        self.queue.after(for_us, Event::Restart(victim));
        Ok(())
    }
}

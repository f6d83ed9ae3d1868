//! A cluster is formatted again, and may get a backup. Nodes and clients of its earlier life keep running or
//! return. Nothing of that life may reach the new one, which has its own oracle, nor the other way round.

use super::convergence::HEALED_TIMEOUTS_MAX;
use crate::simulation::plan::Fault;
use crate::simulation::world::World;
use crate::simulation::world::checks::Violation;
use crate::simulation::world::client::{Call, Client};
use crate::simulation::world::level_2::{ALL, encoded, same};
use crate::simulation::world::link::{File, Link};
use crate::simulation::world::node::Node;
use crate::simulation::world::queue::Event;
use crate::simulation::world::trace::Subject;
use node::internal::ClusterId;
use node::internal::continued_revision;
use node::internal::reserved::restorer_number;
use node::kv::mvcc::{LeaseId, Operation, Pair, Receipt, Revision, Stamp, Upgrade, View};
use node::session::Limits;
use std::ops::Range;
use std::time::Duration;

/// The longest time between formatting a founder and its start.
const FOUNDER_DELAY_US_MAX: u64 = 50_000;

/// The time of day at the start of a run, since 1970.
const CLOCK: Duration = Duration::from_secs(1_800_000_000);

/// The keys of a cluster at one revision.
struct Backup {
    revision: Revision,
    pairs: Vec<Pair>,
}

/// What is left of the earlier life.
struct Former {
    cluster_id: Option<ClusterId>,
    /// The position of a founder, and that node with its old disk, if it can return without a quorum.
    volume: Option<(usize, Node)>,
}

impl World {
    /// Formats the cluster again, and lets the clients use it.
    pub(crate) fn format_again(&mut self) -> Result<(), Violation> {
        let former = self.format_founders()?;
        self.serve(4, 2 * HEALED_TIMEOUTS_MAX, false)?;
        self.sweep()?;
        self.run_former_front(former)
    }

    /// Restores a backup, lets the clients write, and restores the same one or a later one.
    pub(crate) fn restore_twice(&mut self) -> Result<(), Violation> {
        let Some(mut backup) = self.backup() else { return Ok(()) };
        self.tally.injected(Fault::Restore);
        // A restore whose session is evicted ends with an unknown outcome, and its operator starts again.
        self.plan.sessions.sessions_max = Limits::default().sessions_max;
        self.format_and_restore(&backup)?;
        if self.random.bool() {
            backup = self.backup().unwrap_or(backup);
            self.serve(1, 2 * HEALED_TIMEOUTS_MAX, false)?;
        }
        let former = self.format_and_restore(&backup)?;
        self.tally.effective(Fault::Restore);
        self.run_former_front(former)
    }

    /// Returns the keys of the leader, without those of leases and those whose history starts again.
    fn backup(&self) -> Option<Backup> {
        let view = self.view(self.leader()?)?;
        let is_saved = |it: &Pair| it.stamp().lease == LeaseId::NONE && !it.key().starts_with(b"K");
        Some(Backup {
            revision: view.revision(),
            pairs: view.pairs(ALL).filter(is_saved).collect(),
        })
    }

    fn view(&self, at: usize) -> Option<View<'_>> {
        self.nodes[at].replica()?.machine().view()
    }

    fn format_and_restore(&mut self, backup: &Backup) -> Result<Former, Violation> {
        let seen = (0..self.plan.nodes).filter_map(|at| Some(self.view(at)?.revision())).max();
        let former = self.format_founders()?;
        let clock = CLOCK + Duration::from_micros(self.queue.now_us());
        let (revision, _) = continued_revision(backup.revision, clock);
        let history_bytes = self.plan.level_2.as_ref().expect("it has had a view").history_bytes;
        self.start_restorer();
        self.operate(Call::Upgrade(Upgrade { history_bytes }))?;
        let advance =
            |if_empty| Call::Operation(encoded(&Operation::Advance { revision, if_empty }));
        let first = self.operate(advance(true))?.after;
        if Some(first) <= seen {
            return Err(format!(
                "a restored cluster starts at revision {first}, but clients may have seen {seen:?}"
            ));
        }
        self.change_mark(Call::SetMark)?;
        let mut overtaken = None;
        if self.random.bool() {
            overtaken = Some(self.start_restorer());
            self.change_mark(Call::SetMark)?;
        }

        for pair in &backup.pairs {
            let load = Operation::Load(vec![(pair.key(), pair.stamp(), pair.value())]);
            self.operate(Call::Operation(encoded(&load)))?;
        }
        let last = self.operate(advance(false))?.after;
        self.change_mark(Call::RemoveMark)?;
        if let Some(restorer) = overtaken {
            self.resume_overtaken(restorer)?;
        }
        let views = (0..self.plan.nodes).filter_map(|at| self.view(at));
        let restored =
            views.filter(|view| view.revision() >= last).max_by_key(|view| view.revision());
        let pairs = restored.map(|view| view.pairs(ALL).collect::<Vec<Pair>>());
        same("pairs after a restore", pairs.as_ref(), Some(&backup.pairs))?;
        self.forget_stopped_nodes()?;
        self.serve(1, 2 * HEALED_TIMEOUTS_MAX, false)?;
        self.sweep().map(|()| former)
    }

    /// Replaces the first client by one that restores. Returns the earlier one, which is paused from now on.
    fn start_restorer(&mut self) -> Client {
        let link = Link::new(
            restorer_number(self.ids.next()),
            self.cluster.clone(),
            self.epoch,
            self.now_us(),
        );
        let mut restorer =
            Client::new(link, &self.file_of(0..self.founders.count()), self.plan.client_sizes());
        restorer.persist(None);
        restorer.continue_until(0);
        std::mem::replace(&mut self.clients[0], restorer)
    }

    fn change_mark(&mut self, call: Call) -> Result<(), Violation> {
        self.call_unchecked(call)?;
        self.wait(4 * HEALED_TIMEOUTS_MAX, |world| {
            world.clients[0].waiting_since().and(Some("a restore cannot change its mark"))
        })
    }

    /// Lets a restore continue after another one has taken its mark and has finished. No node has seen that since its
    /// start. The caller checks that the key was not written.
    fn resume_overtaken(&mut self, mut restorer: Client) -> Result<(), Violation> {
        self.note(|| "nemesis: restarts all nodes, and resumes an overtaken restore".to_owned());
        for at in 0..self.founders.count() {
            self.crash(at)?;
            self.restart(at)?;
        }
        // With slow syncs, the write may arrive while a leader is being elected.
        let usual_us = std::mem::replace(&mut self.plan.sync_us, 50..20_000);
        restorer.forget_timeout();
        self.clients[0] = restorer;
        let stamp = Stamp { created: 1, modified: 1, version: 1, lease: LeaseId::NONE };
        self.call_unchecked(Call::Operation(encoded(&Operation::Load(vec![(
            b"overtaken",
            stamp,
            b"",
        )]))))?;
        self.run_until(self.now_us() + HEALED_TIMEOUTS_MAX * self.plan.deadline_unit_us())?;
        self.plan.sync_us = usual_us;
        self.start_restorer();
        self.operate(Call::Barrier).map(drop)
    }

    /// Lets the first client, as an operator, make a call that must succeed.
    fn operate(&mut self, call: Call) -> Result<Receipt, Violation> {
        self.call_unchecked(call)?;
        self.wait(4 * HEALED_TIMEOUTS_MAX, |world| {
            world.callers.unchecked.is_none().then_some("a step of a restore has no result")
        })?;
        match self.callers.unchecked {
            Some(Ok(receipt)) if receipt.result.is_ok() => Ok(receipt),
            result => Err(format!("a step of a restore has the result {result:?}")),
        }
    }

    fn call_unchecked(&mut self, call: Call) -> Result<(), Violation> {
        self.callers.unchecked = None;
        self.clients[0].call(call, &self.plan, self.queue.now_us(), &mut self.random);
        self.turn(0)
    }

    /// Starts the first client again, with a file of the founders: see [`Client::persist`](crate::simulation::world::client::Client::persist).
    fn start_first_client(&mut self, cluster_id: Option<ClusterId>) {
        let file = self.file_of(0..self.founders.count());
        self.clients[0].restart(Some(&file), self.queue.now_us(), &mut self.ids);
        self.clients[0].persist(cluster_id);
    }

    /// Lets a host return with its old volume, if it can. The front of a former node then proposes, as that of
    /// `quorate-etcd` does. It would compare a receipt of the new cluster with the log of its own node.
    fn run_former_front(&mut self, Former { cluster_id, volume }: Former) -> Result<(), Violation> {
        self.tally.injected(Fault::FormerFront);
        if let Some((at, node)) = volume.filter(|_| self.founders.count() >= 3) {
            self.crash(at)?;
            let incarnation = self.nodes[at].incarnation;
            self.nodes[at] = Node { incarnation, is_former: true, gone: false, ..node };
            self.restart(at)?;
        }
        self.start_first_client(Some(cluster_id.ok_or("a cluster that has served has no id")?));
        let write = Call::Operation(encoded(&Operation::Compact(1)));
        let call = if self.random.bool() { Call::Barrier } else { write };
        self.call_unchecked(call)?;
        self.run_until(self.queue.now_us() + 4 * self.plan.deadline_unit_us())?;
        if let Some(result) = self.callers.unchecked {
            return Err(format!(
                "the front of a former node is served by the new cluster: {result:?}"
            ));
        }
        if self.clients[0].was_refused {
            self.tally.effective(Fault::FormerFront);
        }
        self.sweep()
    }

    /// Starts all founders but the last, which cannot form a cluster, and stops them again. Copies of their
    /// datagrams, which have no cluster id, arrive while the next founders start.
    fn abandon_founding(&mut self, file: &File) -> Result<(), Violation> {
        self.tally.injected(Fault::AbandonedFounding);
        let started = 0..file.len() - 1;
        self.start_new_founders(file, started.clone());

        let replayed = self.tally.replayed;
        let usual = self.links.set_replay(500);
        self.run_until(self.queue.now_us() + 2 * FOUNDER_DELAY_US_MAX)?;
        self.links.set_replay(usual);
        if self.tally.replayed > replayed {
            self.tally.effective(Fault::AbandonedFounding);
        }
        started.into_iter().try_for_each(|at| self.shut_down(at))
    }

    /// Gives all founders new disks, and soon starts those at the positions `started`.
    fn start_new_founders(&mut self, file: &File, started: Range<usize>) {
        for at in 0..file.len() {
            let Node { address, incarnation, .. } = self.nodes[at];
            let gone = !started.contains(&at);
            self.nodes[at] = Node { incarnation, gone, ..self.new_node(at, address, file) };
            self.queue.after(self.random.u64(0..FOUNDER_DELAY_US_MAX), Event::Restart(at));
        }
        self.reference = None;
        self.history.clear();
        self.led = 0;
        self.plan.known = (0..file.len()).collect();
        self.record_founders();
    }

    /// Formats all founders again, while some later members and some clients keep running.
    fn format_founders(&mut self) -> Result<Former, Violation> {
        self.tally.injected(Fault::FormatAgain);
        self.check_history()?;
        self.trace.note(self.queue.now_us(), Subject::NewCluster, || {
            "nemesis: formats the cluster again".to_string()
        });
        let founders = self.plan.limits.members.count();
        let voters = self.voter_positions();
        let cluster_id = voters.iter().find_map(|at| self.nodes[*at].driver.as_ref()?.cluster_id());
        // A majority of the old members would go on to serve, as a cluster of its own.
        let mut spared = self.roster().members.quorum() - 1;
        for at in 0..self.plan.nodes {
            let is_voter = voters.contains(&at);
            if at < founders || is_voter && spared == 0 {
                self.shut_down(at)?;
            } else {
                spared -= usize::from(is_voter);
            }
        }
        let returns = voters.into_iter().find(|at| *at < founders && spared > 0);
        let volume = returns.map(|at| (at, self.nodes[at].clone()));
        for node in &mut self.nodes[founders..] {
            node.is_former = true;
            node.gone = true;
        }
        let file = self.file_of(0..founders);
        if founders > 1 && self.random.bool() {
            self.abandon_founding(&file)?;
        }
        self.start_new_founders(&file, 0..founders);
        self.wait(HEALED_TIMEOUTS_MAX, |world| {
            world.leader().is_none().then_some("no node leads")
        })?;
        let now_us = self.queue.now_us();
        for client in &mut self.clients {
            if self.random.bool() {
                client.restart(Some(&file), now_us, &mut self.ids);
            } else {
                client.read_file(&file, now_us);
                client.is_former = client.has_result;
            }
        }
        self.tally.effective(Fault::FormatAgain);
        Ok(Former { cluster_id, volume })
    }
}

//! The replicas of this node, their timers, and the disk they share.

mod loading;
mod upkeep;

use super::host::{Applied, CostlyEntry, Host, Job};
use super::lateness::Lateness;
use super::leaders::Leaders;
use super::recovery::{self, Handling};
use super::room::Room;
use super::saves::{Order, Saved, Saves, Unsaved};
use super::shortage::{Puts, Shortages};
use super::space::Space;
use super::stall::Stall;
use super::timers::Timers;
use super::{Link, Settings, Started};
use crate::config::Cluster;
use crate::kv::{Reply, Store};
use crate::protocol::invariants::Observed;
use crate::protocol::{
    Answer, Ballot, Body, DiskId, Envelope, GroupId, Index, Input, LogRoom, Members, Message,
    NodeId, Outcome, Output, Refusal, Replica, Request, Roster, Synced, Timer, Unsynced,
};
use crate::wal::WriteNumber;
use crate::wal::batcher::Batcher;
use loading::Loading;
use std::collections::VecDeque;
use std::io;
use std::time::{Duration, Instant};
use tracing::{Level, debug, enabled, info, trace, warn};
use upkeep::Upkeep;

/// A write that is decided within this time causes no report of its delivery.
const DELIVERY_INTERVAL: Duration = Duration::from_millis(20);

/// All replicas of this node. A group is identified by its position, unless the type is
/// [`GroupId`].
/// Invariant: `touched` has the groups whose `is_touched` is set, each once.
#[derive(Clone)]
pub struct Groups {
    groups: Vec<Group>,
    /// The position of each group, by id; none if the node has no replica of it.
    positions: Vec<Option<usize>>,
    /// Groups that took a step since their output was last processed.
    touched: Vec<usize>,
    timers: Timers,
    log: Batcher,
    upkeep: Upkeep,
    loading: Loading,
    /// Writes that were appended to the log but not handed to the disk, with the positions of their
    /// groups.
    appended: Vec<(usize, Unsynced)>,
    /// Writes that are not durable yet, oldest first, with the positions of their groups.
    unsynced: VecDeque<(WriteNumber, usize, Unsynced)>,
    now: Instant,
    /// See [`Groups::take_delivered`].
    delivered: Vec<u64>,
    /// Positions of the replicas in recovery: see [`Groups::take_part`].
    recovering: Vec<usize>,
}

/// A replica and its output.
#[derive(Clone)]
pub struct Group {
    id: GroupId,
    replica: Replica<Store>,
    output: Output<Store>,
    saves: Saves,
    /// The last durable write.
    synced: Synced,
    is_touched: bool,
    /// Whether the replica has received a request after which more may follow in this turn.
    expects_more: bool,
    /// A decision that came with entries in this turn: see [`postpone_decision`].
    decision: Option<Envelope>,
    /// The last entry that was given to the applier.
    offloaded: Option<Index>,
    /// The cost of the entries that were applied since the last snapshot.
    cost: u64,
    /// The number of entries that were applied when entries were last unloaded.
    aged: Index,
    /// The pulled snapshot that could not be saved, until it is pulled again.
    unsaved_pull: Option<Index>,
    /// The snapshot that the durable records name. Older images are retired.
    named: Index,
    /// The size of the last snapshot of a peer that did not fit, and when it was offered.
    refused_image: Option<(u64, Instant)>,
    /// The highest decided index that a leader has sent.
    known_decided: Index,
    puts: Puts,
    /// The voters that fall behind, because they lack room.
    lagging: Vec<NodeId>,
    /// The ballot under which the replica was last elected, until its replacement is logged.
    led: Option<Ballot>,
    /// The role that was last logged.
    logged: &'static str,
    /// The number of the roster that was last logged.
    roster: u32,
    /// What was last logged about the room in the log.
    room: Room,
    leaders: Leaders,
    stall: Stall,
    lateness: Lateness,
    /// When the replica is next asked for its delivered writes.
    next_delivery: Option<Instant>,
}

impl Group {
    pub fn new(Started { mut replica, output, synced, cost }: Started) -> Group {
        replica.extend_log(LogRoom { free_bytes: u64::MAX, awaits_deletions: false });
        let id = replica.config().group;
        let (is_touched, expects_more, logged) = (true, false, "");
        let (roster, saves) = (replica.roster_number(), Saves::default());
        let (room, decision) = (Room::default(), None);
        Group {
            id,
            replica,
            output,
            saves,
            synced,
            is_touched,
            expects_more,
            decision,
            offloaded: None,
            cost,
            aged: Index::ZERO,
            unsaved_pull: None,
            named: Index::ZERO,
            refused_image: None,
            known_decided: Index::ZERO,
            puts: Puts::Taken,
            lagging: Vec::new(),
            led: None,
            logged,
            roster,
            room,
            leaders: Leaders::default(),
            stall: Stall::default(),
            lateness: Lateness::default(),
            next_delivery: None,
        }
    }

    pub fn replica(&self) -> &Replica<Store> {
        &self.replica
    }

    /// Whether the nodes of the group lack the room for more data.
    pub fn refuses_puts(&self) -> bool {
        self.puts == Puts::Refused
    }

    /// Whether this replica leads, and takes no put at the moment.
    pub(crate) fn holds_puts(&self) -> bool {
        self.puts != Puts::Taken && self.replica.leads()
    }

    /// The voters that fall behind, because they lack room.
    pub fn lagging(&self) -> &[NodeId] {
        &self.lagging
    }

    pub fn leaders(&self) -> Leaders {
        self.leaders
    }

    pub fn stall(&self) -> Stall {
        self.stall
    }

    /// Logs that the replica is elected, or that it has promised to follow a successor.
    fn log_leadership(&mut self) {
        if let Some(ballot) = self.output.elected.take() {
            info!(group = self.id.0, %ballot, "elected");
            self.led = Some(ballot);
        }
        let Some(ballot) = self.led else { return };
        let promised = Observed::of(&self.replica).promised;
        if promised.is_raised() && promised.node != ballot.node {
            let successor = promised.node.0;
            info!(group = self.id.0, %ballot, successor, %promised, "replaced as leader");
            self.led = None;
        }
    }

    /// Logs a change of role. Called only with debug logging, because it computes a status in each
    /// turn.
    fn log_role(&mut self) {
        let status = self.replica.status();
        if std::mem::replace(&mut self.logged, status.phase) != status.phase {
            let (role, promised) = (status.phase, status.promised);
            debug!(group = self.id.0, role, %promised, decided = status.decided.0, "changed role");
        }
    }
}

impl Groups {
    /// Creates the groups from replicas that were just started; they do nothing until
    /// [`Groups::take_part`].
    pub fn new(
        groups: Vec<Group>,
        cluster: &Cluster,
        timers: Timers,
        log: Batcher,
        settings: Settings,
        now: Instant,
    ) -> Groups {
        let space = Space::new(settings.space_interval, settings.gain_bytes_min, now);
        let shortages = Shortages::new(Duration::from_millis(cluster.timing.election_ms()));
        let mut positions = vec![None; cluster.group_count as usize];
        for (at, group) in groups.iter().enumerate() {
            positions[group.id.0 as usize] = Some(at);
        }
        Groups {
            // Every replica has to start its first timer.
            touched: (0..groups.len()).collect(),
            recovering: (0..groups.len()).collect(),
            groups,
            positions,
            timers,
            log,
            upkeep: Upkeep::new(space, shortages, &settings, now),
            loading: Loading::new(settings.loaded_bytes),
            appended: Vec::new(),
            unsynced: VecDeque::new(),
            delivered: Vec::new(),
            now,
        }
    }

    /// Ends the recovery of each replica if `may` returns true for its members, by the input that
    /// its start is durable. From then on it votes and serves. During recovery it has no vote and
    /// knows no leader: see [`recovery`].
    pub(crate) fn take_part(&mut self, host: &mut dyn Host, may: impl Fn(&Members) -> bool) {
        let Groups { groups, recovering, .. } = self;
        let may = |at: &mut usize| may(&groups[*at].replica.config().members);
        let ready: Vec<usize> = recovering.extract_if(.., may).collect();
        for at in ready {
            let synced = self.groups[at].synced;
            self.step(host, at, Input::Synced(synced));
        }
    }

    /// Returns the members of each group.
    pub fn members(&self) -> Vec<Members> {
        self.groups.iter().map(|group| group.replica.config().members.clone()).collect()
    }

    /// Logs the changes of members in this turn. Returns whether there were any.
    pub(crate) fn log_changes(&mut self) -> bool {
        let mut is_changed = false;
        for at in &self.touched {
            let Group { id, replica, roster, .. } = &mut self.groups[*at];
            if std::mem::replace(roster, replica.roster_number()) != *roster {
                info!(group = id.0, "members changed: {}", replica.roster());
                is_changed = true;
            }
        }
        is_changed
    }

    /// Updates [`Group::leaders`] of all groups, ahead of their heartbeats.
    pub(crate) fn update_leaders(&mut self) {
        self.groups.iter_mut().for_each(|group| group.leaders.update(&group.replica));
    }

    /// Sets the disk of a founder in all replicas: see [`Replica::identify`].
    pub fn identify(&mut self, founder: NodeId, disk: DiskId) {
        self.groups.iter_mut().for_each(|group| group.replica.identify(founder, disk));
    }

    /// Changes the members of the group at position `at` to `next`, if this node leads it. If the
    /// replica refuses, returns the reason.
    pub fn change(&mut self, host: &mut dyn Host, at: usize, next: &Roster) -> Option<Refusal> {
        let refusal = self.groups[at].replica.refusal(next);
        let refusal = refusal.or_else(|| self.new_voter_without_room(at, next).map(Refusal::Lags));
        if refusal.is_none() {
            self.step(host, at, Input::Change(next));
        }
        refusal
    }

    pub fn iter(&self) -> impl Iterator<Item = &Group> {
        self.groups.iter()
    }

    /// Returns the group at a position.
    pub fn at(&self, at: usize) -> &Group {
        &self.groups[at]
    }

    /// Returns the position of a group, if this node has a replica of it.
    pub fn position(&self, group: GroupId) -> Option<usize> {
        self.positions.get(group.0 as usize).copied().flatten()
    }

    /// Returns the replica of a group, if this node has one.
    pub fn replica(&self, group: GroupId) -> Option<&Replica<Store>> {
        Some(&self.groups[self.position(group)?].replica)
    }

    /// Returns the log that all groups share.
    pub fn log(&self) -> &Batcher {
        &self.log
    }

    /// Returns when the next timer is due.
    pub fn next_timer(&self) -> Instant {
        self.timers.next().expect("every replica keeps its heartbeat running")
    }

    /// Sets the time for this turn.
    pub fn start_turn(&mut self, now: Instant) {
        self.now = now;
    }

    /// Returns the time of this turn.
    pub fn now(&self) -> Instant {
        self.now
    }

    /// Handles a message of a peer. Drops it if this node has no replica of the group. `pull_bytes`: the size
    /// of the reply, if the message is a pull.
    pub fn message(&mut self, host: &mut dyn Host, envelope: Envelope, pull_bytes: usize) {
        let Some(envelope) = self.unless_without_room(envelope) else { return };
        let Some(at) = self.position(envelope.group) else { return };
        let Some(mut envelope) = self.unless_unloaded(at, envelope, pull_bytes) else { return };

        let Envelope { group, from, message: what, .. } = &envelope;
        trace!(group = group.0, from = from.0, %what, "received");
        let Group { replica, output, synced, known_decided, .. } = &mut self.groups[at];
        if let Message::Accept { decided, .. } | Message::Decide { decided, .. } = what {
            *known_decided = (*known_decided).max(*decided);
        }
        replica.set_pull_bytes(pull_bytes);
        let (synced, handling) = match self.recovering.contains(&at) {
            true => (*synced, recovery::receive(replica, &envelope, output)),
            false => (*synced, Handling::Step),
        };
        match handling {
            Handling::Done => return self.touch(at),
            Handling::WakeAndStep => self.step(host, at, Input::Synced(synced)),
            Handling::Step => {}
        }
        // A replica with a full log learns from the accept whether the leader waits for it.
        if !self.groups[at].replica.is_full()
            && let Some(decision) = postpone_decision(&mut envelope)
        {
            self.groups[at].decision = Some(decision);
        }
        self.step(host, at, Input::Message(envelope));
    }

    /// Whether no replica is in recovery.
    pub fn all_take_part(&self) -> bool {
        self.recovering.is_empty()
    }

    /// Whether all replicas take part and reach a quorum.
    pub fn is_connected(&self) -> bool {
        self.all_take_part() && self.iter().all(|group| group.replica.status().connected)
    }

    /// Handles a request for the group at position `at`. Others may follow in this turn. `client`:
    /// a number that the replica returns with the reply.
    pub fn request(
        &mut self,
        host: &mut dyn Host,
        at: usize,
        client: u64,
        number: u64,
        body: Body<'_>,
    ) {
        // During recovery a request is refused at once, and must not end the recovery early.
        self.groups[at].expects_more = !self.recovering.contains(&at);
        self.step(host, at, Input::Request(Request { client, number, body, more: true }));
    }

    /// Lets the replica at this position hand over its leadership: see [`Input::HandOver`].
    pub fn hand_over(&mut self, host: &mut dyn Host, at: usize, to: Option<NodeId>) {
        self.step(host, at, Input::HandOver(to));
    }

    /// As [`Groups::hand_over`], for a client. Returns the leader that this node knows, itself only if it
    /// leads.
    pub(crate) fn hand_over_to(
        &mut self,
        host: &mut dyn Host,
        group: GroupId,
        to: Option<NodeId>,
    ) -> Option<NodeId> {
        let at = self.position(group)?;
        self.hand_over(host, at, to);
        let replica = &self.groups[at].replica;
        let leader = replica.heard_leader()?.node;
        (leader != replica.config().node || replica.status().leads.is_some()).then_some(leader)
    }

    /// Runs due timers. Before each, the replica learns what its messages do on the `links`.
    pub(super) fn run_timers(&mut self, host: &mut dyn Host, links: &[Link]) {
        while let Some((at, timer)) = self.timers.fire(self.now) {
            let Group { replica, next_delivery, .. } = &mut self.groups[at];
            for Link { peer, .. } in links {
                match timer {
                    Timer::Retransmit => peer.note_transit(replica, self.now),
                    Timer::Heartbeat => peer.note_transfer(replica, self.now),
                }
            }
            if next_delivery.is_none_or(|due| self.now >= due) {
                *next_delivery = Some(self.now + DELIVERY_INTERVAL);
                self.delivered.extend(replica.take_delivered());
            }
            self.step(host, at, Input::Timeout(timer));
            if timer == Timer::Heartbeat {
                let Group { id, replica, output, leaders, stall, lateness, .. } =
                    &mut self.groups[at];
                lateness.report(replica, |node| {
                    let link = links.iter().find(|link| link.node == node);
                    link.map_or(Duration::ZERO, |link| link.peer.burst_time(self.now))
                });
                leaders.update(replica);
                stall.update(*id, &replica.status(), self.now);
                if self.recovering.contains(&at) {
                    recovery::tick(replica, output);
                }
            }
        }
    }

    /// Returns the calls of the writes that have reached a quorum, and wait for their disks.
    pub(crate) fn take_delivered(&mut self) -> Vec<u64> {
        std::mem::take(&mut self.delivered)
    }

    /// Reports a durable snapshot to its replica.
    pub fn saved(&mut self, host: &mut dyn Host, saved: Saved) {
        let Saved { group, index, image, restored } = saved;
        debug!(group = group.0, index = index.0, bytes = image.size_bytes(), "snapshot saved");
        let at = self.position(group).expect("only replicas of this node save snapshots");
        self.groups[at].saves.finished();
        let needed = self.groups[at].named;
        if index < needed {
            // The replica has overtaken an image that it was pulling.
            host.start(Job::Snapshots(Order::Retire { group, needed, is_read: true }));
        }
        if let Some(state) = restored {
            self.groups[at].replica.restored(index, state);
        }
        self.step(host, at, Input::SnapshotSaved { index, image });
        self.extend_log(at);
    }

    /// Records that a snapshot could not be saved. It is repeated after a pause.
    pub fn unsaved(&mut self, Unsaved { group, index, is_pulled }: Unsaved) {
        let at = self.position(group).expect("only replicas of this node save snapshots");
        let Group { replica, saves, unsaved_pull, .. } = &mut self.groups[at];
        saves.finished();
        if is_pulled {
            *unsaved_pull = Some(index);
        } else {
            replica.save_failed(index);
        }
    }

    /// Reports the result of a costly entry to its replica.
    pub fn applied(&mut self, host: &mut dyn Host, applied: Applied) {
        self.touch(applied.at);
        let Group { replica, output, cost, .. } = &mut self.groups[applied.at];
        *cost += applied.cost;
        host.install(replica, applied, output);
    }

    /// Writes records, and reports durable writes to the replicas. After an error the node must stop.
    pub fn persist(&mut self, host: &mut dyn Host) -> io::Result<()> {
        self.settle(host);
        self.log.set_progress(host.log_progress()?);
        // First, so that a measurement of the disk finds what the log reports.
        self.remove_files(host);
        self.keep_up(host);
        self.unload_if_due(host);
        self.continue_copies();
        self.load_for_copies(host);
        // Without a background thread, a write is durable when it returns, and the messages that
        // depend on it are sent in this turn. The loop ends because a replica does not write
        // forever in response to its own writes.
        while self.write(host)? | self.decide(host) | self.load_for_peers(host) {}
        self.remove_files(host);
        Ok(())
    }

    fn remove_files(&mut self, host: &mut dyn Host) {
        while let Some((group, needed)) = self.log.snapshot_named() {
            let at = self.position(group).expect("the log has only the groups of this node");
            self.groups[at].named = needed;
            let is_read = self.groups[at].replica.sends_older_snapshot();
            host.start(Job::Snapshots(Order::Retire { group, needed, is_read }));
        }
        while let Some(file) = self.log.superseded() {
            host.start(Job::Snapshots(Order::Remove(file)));
        }
    }

    /// Passes the messages and replies of this turn to `send` and `reply`, and carries out the
    /// other output.
    pub fn drain(
        &mut self,
        host: &mut dyn Host,
        mut send: impl FnMut(&Envelope),
        mut reply: impl FnMut(&Replica<Store>, Answer<Reply>),
    ) {
        self.loading.reply_bytes = 0;
        for at in self.touched.drain(..) {
            let is_recovering = self.recovering.contains(&at);
            if enabled!(Level::DEBUG) {
                self.groups[at].log_role();
            }
            self.groups[at].log_leadership();
            let withholds_pulls = self.upkeep.withholds_pulls(&self.groups[at], self.now);
            let Group {
                id,
                replica,
                output,
                saves,
                is_touched,
                room,
                offloaded,
                cost,
                lateness,
                ..
            } = &mut self.groups[at];
            lateness.observe(replica, self.now);
            let allowance = host.cost_per_turn();
            *cost += allowance.saturating_sub(replica.allow_cost(allowance));
            if !output.saves.is_empty() {
                *cost = 0;
            }
            if let Some((index, entry)) = replica.costly_entry()
                && offloaded.replace(index) != Some(index)
            {
                let (entry, store) = (entry.to_vec(), replica.machine().clone());
                host.start(Job::Apply(CostlyEntry { at, index, entry, store }));
            }
            *is_touched = false;
            room.log_changes(replica);
            for envelope in output.messages.drain(..) {
                let Envelope { to, message: what, .. } = &envelope;
                if is_recovering && !recovery::may_send(what)
                    || withholds_pulls && matches!(what, Message::SnapshotPull { .. })
                {
                    continue;
                }
                trace!(group = id.0, to = to.0, %what, "sent");
                send(&envelope);
            }
            for mut answer in output.answers.drain(..) {
                if is_recovering && !recovery::may_answer(&answer.outcome) {
                    answer.outcome = Outcome::Redirect(None);
                }
                reply(replica, answer);
            }
            let named = || replica.status().snapshot;
            let give = |order| host.start(Job::Snapshots(order));
            saves.order(*id, output.saves.drain(..), named, replica.may_install_snapshot(), give);
            let replaced = output.replaced.take();
            replaced.into_iter().for_each(|state| host.start(Job::Snapshots(Order::Drop(state))));
            output.timers.drain(..).for_each(|timer| self.timers.start(at, timer, self.now));
            for suspicion in output.suspicions.drain(..) {
                self.upkeep.check_soon(self.now);
                let NodeId(peer) = suspicion.peer;
                match suspicion.suspected {
                    true => warn!(group = id.0, peer, "suspected"),
                    false => info!(group = id.0, peer, "trusted again"),
                }
            }
        }
    }

    fn step(&mut self, host: &mut dyn Host, at: usize, input: Input<'_>) {
        let group = &mut self.groups[at];
        group.expects_more &= matches!(input, Input::Request(_));
        host.step(&mut group.replica, input, &mut group.output);
        self.touch(at);
    }

    fn touch(&mut self, at: usize) {
        if !std::mem::replace(&mut self.groups[at].is_touched, true) {
            self.touched.push(at);
        }
    }

    /// Gives an input to each replica that still expects more requests, so that it stops waiting
    /// for them. An old `Synced` does this, and has no other effect.
    fn settle(&mut self, host: &mut dyn Host) {
        for place in 0..self.touched.len() {
            let at = self.touched[place];
            let Group { expects_more, synced, .. } = self.groups[at];
            if expects_more {
                self.step(host, at, Input::Synced(synced));
            }
        }
    }

    /// Passes the postponed decisions to the replicas. Returns whether there were any.
    fn decide(&mut self, host: &mut dyn Host) -> bool {
        let mut has_decided = false;
        for place in 0..self.touched.len() {
            let at = self.touched[place];
            if let Some(decision) = self.groups[at].decision.take() {
                self.step(host, at, Input::Message(decision));
                has_decided = true;
            }
        }
        has_decided
    }

    /// Writes pending records, and reports durable writes to the replicas. Returns whether there were
    /// any, because then the replicas may have more to write.
    fn write(&mut self, host: &mut dyn Host) -> io::Result<bool> {
        for at in &self.touched {
            let Group { id, output, .. } = &mut self.groups[*at];
            if let Some(write) = output.take_write() {
                host.note_write(&write);
                self.log.append(*id, &write.records);
                self.appended.push((*at, write.unsynced));
                output.recycle(write.records);
            }
        }
        if let Some(batch) = self.log.seal() {
            host.write_log(batch)?;
            self.log.set_progress(host.log_progress()?);
            let number = self.log.written();
            let writes = self.appended.drain(..).map(|(at, unsynced)| (number, at, unsynced));
            self.unsynced.extend(writes);
        }
        let durable = self.log.durable();
        let mut has_progress = false;
        while let Some((_, at, unsynced)) =
            self.unsynced.pop_front_if(|(number, ..)| *number <= durable)
        {
            let synced = unsynced.synced();
            self.groups[at].synced = synced;
            self.step(host, at, Input::Synced(synced));
            has_progress = true;
        }
        Ok(has_progress)
    }
}

/// Splits an *accept* into one that decides nothing, and the *decide* that is returned. So a follower
/// hands new entries to its disk first, and applies the earlier ones while the disk works.
fn postpone_decision(envelope: &mut Envelope) -> Option<Envelope> {
    let Message::Accept { ballot, decided, .. } = &mut envelope.message else { return None };
    let message =
        Message::Decide { ballot: *ballot, decided: std::mem::replace(decided, Index::ZERO) };
    Some(Envelope { message, ..*envelope })
}

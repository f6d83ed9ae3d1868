//! The oracle of the scenarios, the models and the simulator. It sees all nodes and their disks, and
//! remembers what was decided.
//!
//! Its invariants are the steps of the protocol's proof. So it reports the first wrong step, even on a
//! path that ends before a client could notice the damage.
//!
//! 1. A node keeps its promises and its accepted entries: they only grow, and are on disk before a message
//!    claims them. See [`invariants`], `DISK_MATCHES` and `MESSAGE_IS_TRUE`.
//! 2. All nodes count a roster's quorums among the same members: `MEMBERS_ARE_DECIDED`.
//! 3. A ballot has one log, of which each node has a prefix: `ONE_LEADER`, `ONE_LOG`, `LEADER_IS_FIRST`.
//! 4. That log starts after a quorum has promised, which limits what lower ballots can still choose:
//!    `QUORUM_PROMISED`.
//! 5. It contains all of that: `CHOOSABLE_IS_ADOPTED`.
//! 6. Only chosen entries are decided: `QUORUM_ACCEPTED`.
//! 7. By 3 to 6, decisions are final: `CHOSEN_IS_ADOPTED`, `DECIDED_IS_ADOPTED`, `DECIDED_LASTS`.
//!    So a replica can keep its decided entries when it adopts a log, unless that is of a lower ballot:
//!    `DECIDED_IS_PROMISED`.
//! 8. States and replies follow from the decided entries: `STATE_IS_DECIDED`, `WRITE_IS_DECIDED`.
//! 9. By 4, no later leader had decided anything when a confirmed read arrived: `READ_IS_CONFIRMED`,
//!    `READ_IS_CURRENT`.
//!
//! A change of the protocol that needs another proof must change them, too. Examples are reads under a lease, at
//! followers, or across a change of leader.
//!
//! A driver records each step in [`Events`], and passes them to [`Oracle::check_events`]. The work of that
//! check grows with the size of the step. [`check_node`] and [`Oracle::check_cluster`] read whole logs, so a
//! driver with long logs calls them less often.

mod decisions;
mod events;
mod logs;
mod messages;
mod quorums;
mod requests;
mod text;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use crate::memory::{Broken, DURABLE_FIRST, Disk, Node, RECORDS_REPLAY};
use crate::protocol::invariants::{self, Observed};
use crate::protocol::{Ballot, DiskId, Durable, Index, Member, NodeId, Replica};
use decisions::Decisions;
use events::Event;
use requests::Requests;

use quorums::Quorum;

pub use decisions::Decided;
pub use events::Events;
pub use text::{EntryText, MESSAGE_WORDS, entry_text, first_difference, replica_text};

const DISK_MATCHES: &str = "a synced disk has the promise and the log of its replica";
const MESSAGE_IS_TRUE: &str = "a message states the log and the promise of its sender";
const MEMBERS_ARE_DECIDED: &str = "a replica has the decided members of its roster";
const ONE_LEADER: &str = "no ballot has two leaders";
const ONE_LOG: &str = "logs with equal accepted ballot are prefixes of each other";
const LEADER_IS_FIRST: &str = "a follower accepts only entries of its leader";
const DECIDED_IS_PROMISED: &str = "a promise is not below the ballot of a known decision";
const QUORUM_PROMISED: &str = "a leader accepts only after a quorum has promised";
const CHOOSABLE_IS_ADOPTED: &str = "a new leader keeps each entry that may still be chosen";
const QUORUM_ACCEPTED: &str = "an entry is decided only after a quorum has it on disk";
const CHOSEN_IS_ADOPTED: &str = "a chosen entry is in every later leader's log";
const DECIDED_IS_ADOPTED: &str = "a decided entry is in every later leader's log";
const DECIDED_LASTS: &str = "a decided entry never changes";
const STATE_IS_DECIDED: &str = "a replica's state is the result of the decided entries";
const WRITE_IS_DECIDED: &str = "a write gets the reply of its decided entry";
const READ_IS_CONFIRMED: &str = "a read is answered only after a quorum has confirmed";
const READ_IS_CURRENT: &str = "a read sees all entries that were decided before it";

/// What the invariants need to know of the past. A clone shares its content.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Oracle<M: EntryText> {
    decisions: Arc<Decisions<M>>,
    /// The ballots whose prepare phase is complete, each with the length that its leader's log has reached.
    led: Arc<BTreeMap<Ballot, Index>>,
    requests: Arc<Requests>,
}

/// A node of the cluster, running or not. A member without a host has lost its disk.
pub struct Host<'a, M: EntryText> {
    /// The id of the node.
    pub id: NodeId,
    /// The id of its present disk.
    pub disk: DiskId,
    /// None while the node is down.
    pub replica: Option<&'a Replica<M>>,
    /// The state after all synced records.
    pub durable: &'a Durable,
}

impl<'a, M: EntryText> Host<'a, M> {
    /// The host of a node in memory.
    pub fn of(id: NodeId, disk: DiskId, node: &'a Node<M>) -> Host<'a, M> {
        Host { id, disk, replica: node.replica.as_ref(), durable: &node.disk.durable }
    }
}

/// An invariant that does not hold.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Violation {
    /// The name of the invariant.
    pub property: &'static str,
    /// The nodes, entries and ballots that break it, as a sentence.
    pub detail: String,
    /// The disputed entry, if there is one.
    pub entry: Option<Index>,
    /// The disputed ballot, if there is one.
    pub ballot: Option<Ballot>,
}

/// The names of the invariants. `has_reads`: whether to include those that only reads can break.
pub fn names<M: EntryText>(has_reads: bool) -> Vec<&'static str> {
    let mut names = Vec::from([
        DECIDED_LASTS,
        DECIDED_IS_ADOPTED,
        CHOSEN_IS_ADOPTED,
        CHOOSABLE_IS_ADOPTED,
        QUORUM_PROMISED,
        QUORUM_ACCEPTED,
        LEADER_IS_FIRST,
        DECIDED_IS_PROMISED,
        STATE_IS_DECIDED,
        WRITE_IS_DECIDED,
        MEMBERS_ARE_DECIDED,
        MESSAGE_IS_TRUE,
        DISK_MATCHES,
        RECORDS_REPLAY,
        DURABLE_FIRST,
    ]);
    if has_reads {
        names.extend([READ_IS_CONFIRMED, READ_IS_CURRENT]);
    }
    // These include `ONE_LOG` and `ONE_LEADER`, for replicas that run at the same time.
    names.extend(invariants::of_a_pair::<M>().map(|(name, _)| name));
    names.extend(invariants::OF_A_STEP.map(|(name, _)| name));
    names.extend(invariants::of_a_replica::<M>().map(|(name, _)| name));
    names
}

/// What the violation of an invariant means for the reader; none if `property` is not one of the oracle's.
pub fn meaning(property: &str) -> Option<&'static str> {
    Some(match property {
        DECIDED_LASTS | STATE_IS_DECIDED | WRITE_IS_DECIDED | READ_IS_CURRENT => {
            "This is a wrong result, whatever the proof."
        }
        QUORUM_PROMISED | QUORUM_ACCEPTED | READ_IS_CONFIRMED => {
            "A step of the proof is broken; no result is wrong yet. For other sizes of quorums, change node/core/src/oracle/quorums.rs."
        }
        _ if names::<crate::kv::Store>(true).contains(&property) => {
            "A step of the proof is broken; no result is wrong yet. If your protocol has another proof, change node/core/src/oracle/mod.rs."
        }
        _ => return None,
    })
}

/// Checks the invariants of one node. Its disk must have received all writes of its replica.
pub fn check_node<M: EntryText>(node: &Node<M>) -> Result<(), Violation> {
    node.replica.as_ref().map_or(Ok(()), |replica| check_replica(replica, &node.disk))
}

/// As [`check_node`], for a running replica and its disk.
pub fn check_replica<M: EntryText>(replica: &Replica<M>, disk: &Disk) -> Result<(), Violation> {
    let status = replica.status();
    if let Some(property) = invariants::broken(&invariants::of_a_replica(), replica) {
        return Err(Violation::new(property, replica_text(replica)).with_ballot(status.promised));
    }

    let is_synced = disk.unsynced.is_empty();
    let disk = &disk.durable;
    let (ballot, accepted) = disk.accepted();
    let has_same_ends = (disk.promise(), ballot, disk.log().first(), accepted)
        == (status.promised, status.accepted_ballot, status.first, status.accepted);
    if is_synced && !(has_same_ends && disk.log().agrees(replica.log(), status.first, accepted)) {
        let detail = format!(
            "{}; its disk has promised {}, log {}..{accepted} under {ballot}",
            replica_text(replica),
            disk.promise(),
            disk.log().first(),
        );
        return Err(Violation::new(DISK_MATCHES, detail).with_ballot(disk.promise()));
    }
    Ok(())
}

impl<M: EntryText> Oracle<M> {
    /// Creates the oracle of a new cluster. `initial`: the state before the first entry.
    pub fn new(founders: &[Member], initial: M) -> Oracle<M> {
        Oracle {
            decisions: Arc::new(Decisions::new(founders, initial)),
            led: Arc::default(),
            requests: Arc::default(),
        }
    }

    /// All entries that any replica has ever decided, in the order of the log.
    pub fn decided(&self) -> &[Decided<M>] {
        &self.decisions.entries
    }

    /// The members of the latest decided roster.
    pub fn members(&self) -> &[Member] {
        self.decisions.rosters.last().expect("the founders are the first roster")
    }

    /// The ballots under which a node has led, in ascending order.
    pub fn leaderships(&self) -> impl Iterator<Item = Ballot> {
        self.led.keys().copied()
    }

    /// Whether `node` has received a request that it has not answered.
    pub fn has_pending_request(&self, node: NodeId) -> bool {
        self.requests.is_pending_at(node)
    }

    /// Whether `node` has received a read that it has not answered.
    pub fn has_pending_read(&self, node: NodeId) -> bool {
        self.requests.has_read_at(node)
    }

    /// Whether [`Oracle::check_events`] would neither check nor record anything.
    pub fn ignores(&self, events: &Events<M>) -> bool {
        events.iter().all(|event| match event {
            Event::Sent { to, .. } => !self.requests.has_read_at(*to),
            _ => false,
        })
    }

    /// Checks and records the latest steps of the node `id`. `hosts`: all nodes after these steps.
    pub fn check_events(
        &mut self,
        id: NodeId,
        events: &Events<M>,
        hosts: &[Host<'_, M>],
    ) -> Result<(), Violation> {
        let host = hosts.iter().find(|host| host.id == id).expect("the caller lists all nodes");
        let Some(replica) = host.replica else {
            self.forget_requests(id);
            return Ok(());
        };

        for event in events.iter() {
            match event {
                Event::Reset => self.forget_requests(id),
                Event::Requested(request) => self.record_request(id, request),
                Event::Sent { to, promised } => self.record_confirmation(id, *promised, *to),
                Event::Led(ballot) => self.record_leadership(id, *ballot)?,
                Event::Decided(decision) => self.check_decision(id, decision, hosts)?,
                Event::Answered(answer) => self.check_answer(replica, answer)?,
                Event::Accepted(ballot, accepted) => self.check_length(id, *ballot, *accepted)?,
                Event::Changed(_) => {}
            }
        }

        if let Some(before) = events.before_change() {
            self.check_state(replica)?;
            self.check_log(replica, before, hosts)?;
        }
        Ok(())
    }

    /// Checks the whole logs of all nodes against each other, and against the decided entries.
    pub fn check_cluster(&self, hosts: &[Host<'_, M>]) -> Result<(), Violation> {
        let mut replicas: Vec<&Replica<M>> = hosts.iter().filter_map(|host| host.replica).collect();
        for replica in &replicas {
            let Observed { first, decided, .. } = Observed::of(replica);
            let entries = replica.log().loaded(first, decided);
            self.check_decided_again(replica.config().node, first, entries)?;
        }

        // `chosen_entries_last` takes a roster's members from the first replica, which should know their disks.
        let is_unknown = |member: &Member| member.disk == DiskId::FOUNDER;
        replicas.sort_by_key(|replica| replica.config().members.list().iter().any(is_unknown));
        let disks: Vec<_> = hosts.iter().map(|host| (host.disk, host.durable)).collect();
        let property = match invariants::broken_pair(&replicas) {
            Some(property) => property,
            None if invariants::chosen_entries_last(&disks, &replicas) => return Ok(()),
            None => CHOSEN_IS_ADOPTED,
        };
        let states: Vec<String> = replicas.into_iter().map(replica_text).collect();
        Err(Violation::new(property, states.join("; ")))
    }

    fn record_leadership(&mut self, id: NodeId, ballot: Ballot) -> Result<(), Violation> {
        if Arc::make_mut(&mut self.led).insert(ballot, Index::ZERO).is_some() {
            let detail = format!("{id} starts to lead {ballot}, which has had a leader before");
            return Err(Violation::new(ONE_LEADER, detail).with_ballot(ballot));
        }
        Ok(())
    }

    /// The voters of the roster of `ballot`; none if that roster is not decided.
    fn voters(&self, ballot: Ballot) -> impl Iterator<Item = &Member> {
        let members = self.decisions.rosters.get(ballot.roster() as usize);
        members.into_iter().flatten().filter(|member| member.votes)
    }

    /// Fails unless a quorum of the voters of `ballot` has voted. The error names those that have, as in
    /// `n1 only (1 of 3 voters)`.
    fn require_quorum(
        &self,
        quorum: Quorum,
        ballot: Ballot,
        has_voted: impl Fn(&Member) -> bool,
    ) -> Result<(), String> {
        let voted = || self.voters(ballot).filter(|voter| has_voted(voter));
        let voters = self.voters(ballot).count();
        match voted().count() {
            count if count >= quorum.size(voters) => Ok(()),
            0 => Err(format!("none of {voters} voters")),
            count => {
                let nodes = NodeId::list(voted().map(|voter| &voter.node));
                Err(format!("{nodes} only ({count} of {voters} voters)"))
            }
        }
    }
}

impl Violation {
    /// Creates a violation without a disputed entry or ballot.
    pub fn new(property: &'static str, detail: String) -> Violation {
        Violation { property, detail, entry: None, ballot: None }
    }

    fn with_entry(self, entry: Index) -> Violation {
        Violation { entry: Some(entry), ..self }
    }

    fn with_ballot(self, ballot: Ballot) -> Violation {
        Violation { ballot: Some(ballot), ..self }
    }
}

impl From<Broken> for Violation {
    fn from(broken: Broken) -> Violation {
        Violation::new(broken.property, broken.detail)
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.property, self.detail)
    }
}

//! The specification of the protocol: its invariants as executable predicates. Debug builds check
//! the first two groups after every step, and release builds those of them that take constant time. The
//! oracle in `../oracle/` checks all of them, and adds those that need the past of the whole cluster.

use alloc::vec::Vec;

use super::Replica;
use super::acceptor::Acceptor;
use super::ballot::{Ballot, DiskId, Index};
use super::durable::Durable;
use super::interface::{LOGS_MAX, StateMachine};
use super::message::{Envelope, Message, Report};
use super::roster::Roster;
use super::sequence_paxos::Role;
use super::sequence_paxos::leader::Phase;

/// A predicate and its name, with which a violation is reported.
pub type Named<T> = (&'static str, fn(&T) -> bool);

/// The name of the first predicate that does not hold for `of`; none if all hold.
pub fn broken<T>(predicates: &[Named<T>], of: &T) -> Option<&'static str> {
    predicates.iter().find(|(_, holds)| !holds(of)).map(|(name, _)| *name)
}

// --- Invariants of one replica -----------------------------------------------------------------

/// Predicates that hold in every state of every replica.
pub fn of_a_replica<M: StateMachine>() -> [Named<Replica<M>>; 10] {
    let (cheap, costly) = (cheap_ones(), costly_ones());
    core::array::from_fn(|at| cheap.get(at).copied().unwrap_or_else(|| costly[at - cheap.len()]))
}

/// Those of [`of_a_replica`] that compare a few numbers.
fn cheap_ones<M: StateMachine>() -> [Named<Replica<M>>; 6] {
    [
        ("first <= applied <= decided <= accepted", |replica| {
            let Observed { first, applied, decided, accepted, .. } = Observed::of(replica);
            first <= applied && applied <= decided && decided <= accepted
        }),
        ("accepted ballot <= promised", |replica| {
            replica.acceptor.accepted_ballot <= replica.acceptor.promised
        }),
        ("the durable state is not ahead of the written state", |replica| {
            let (acceptor, durable) = (&replica.acceptor, replica.acceptor.durable);
            let same = durable.accepted_ballot == acceptor.accepted_ballot;
            durable.promised <= acceptor.promised
                && durable.accepted_ballot <= acceptor.accepted_ballot
                && (!same || durable.accepted <= acceptor.log.accepted())
        }),
        ("the log is trimmed only under a durable snapshot", |replica| {
            replica.acceptor.log.first() <= replica.snapshots.index()
        }),
        ("a leader promised its own ballot, and accepts under no other", |replica| {
            let Role::Leader(leader) = &replica.role else { return true };
            let accepting = matches!(leader.phase, Phase::Accept(_));
            leader.ballot.node == replica.config.node
                && leader.ballot == replica.acceptor.promised
                && accepting == (leader.ballot == replica.acceptor.accepted_ballot)
        }),
        ("a leader is a voter", |replica| {
            !matches!(replica.role, Role::Leader(_)) || replica.config.voter().is_some()
        }),
    ]
}

fn costly_ones<M: StateMachine>() -> [Named<Replica<M>>; 4] {
    [
        ("the log fits a record", |replica| {
            replica.acceptor.log.size_bytes() <= LOGS_MAX * replica.config.log_bytes_max
        }),
        ("a leader's progress marks and requests match its log", |replica| match &replica.role {
            Role::Leader(leader) => leader.is_consistent(&replica.config, &replica.acceptor),
            Role::Follower(_) | Role::Recover => true,
        }),
        ("no entry follows an undecided stop-sign", |replica| {
            let Acceptor { log, decided, .. } = &replica.acceptor;
            let mut open = log.iter((*decided).min(log.accepted()), log.accepted());
            open.position(Roster::is_stop_sign).is_none() || open.next().is_none()
        }),
        ("log, promise and members belong to the roster of the applied state", |replica| {
            let Acceptor { promised, accepted_ballot, .. } = &replica.acceptor;
            let number = Roster::number(&replica.state.roster);
            let members = replica.state.roster.as_ref().map(|roster| &roster.members);
            matches!(replica.role, Role::Recover)
                || [promised.roster(), accepted_ballot.roster(), replica.election.roster()]
                    == [number; 3]
                    && members.is_none_or(|members| *members == replica.config.members)
        }),
    ]
}

// --- Invariants of one step --------------------------------------------------------------------

/// The values of a replica that `OF_A_STEP` compares before and after a step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the fields are those of `Status`")]
pub struct Observed {
    pub promised: Ballot,
    pub accepted_ballot: Ballot,
    pub accepted: Index,
    pub decided: Index,
    pub applied: Index,
    pub first: Index,
}

impl Observed {
    /// The values of a replica.
    pub fn of<M: StateMachine>(replica: &Replica<M>) -> Observed {
        let acceptor = &replica.acceptor;
        Observed {
            promised: acceptor.promised,
            accepted_ballot: acceptor.accepted_ballot,
            accepted: acceptor.log.accepted(),
            decided: acceptor.decided,
            applied: replica.applied,
            first: acceptor.log.first(),
        }
    }
}

/// Predicates that hold between a state and the next, unless the replica crashes in between.
pub(crate) const OF_A_STEP: [Named<(Observed, Observed)>; 6] = [
    ("promised never decreases", |(before, after)| before.promised <= after.promised),
    ("accepted ballot never decreases", |(before, after)| {
        before.accepted_ballot <= after.accepted_ballot
    }),
    ("within a ballot, accepted never decreases", |(before, after)| {
        before.accepted_ballot != after.accepted_ballot || before.accepted <= after.accepted
    }),
    ("decided never decreases", |(before, after)| before.decided <= after.decided),
    ("applied never decreases", |(before, after)| before.applied <= after.applied),
    ("first never decreases", |(before, after)| before.first <= after.first),
];

/// Asserts the invariants of a replica and of the step that it has just taken.
pub(crate) fn assert_step<M: StateMachine>(before: &Observed, replica: &Replica<M>) {
    assert_all(&of_a_replica(), before, replica);
}

/// As [`assert_step`], in constant time. A node that stops does less harm than one that goes on.
///
/// `scripts/mutants.sh` builds without this, to show that clients notice its planted bugs, too.
pub(super) fn assert_cheap_ones<M: StateMachine>(before: &Observed, replica: &Replica<M>) {
    if option_env!("QUORATE_WITHOUT_INVARIANTS").is_none() {
        assert_all(&cheap_ones(), before, replica);
    }
}

fn assert_all<M: StateMachine>(all: &[Named<Replica<M>>], before: &Observed, replica: &Replica<M>) {
    let step = (*before, Observed::of(replica));
    let broken = broken(&OF_A_STEP, &step).or_else(|| broken(all, replica));
    assert!(broken.is_none(), "{}: {:?}", broken.unwrap_or_default(), replica.status());
}

// --- Invariants of a message and its sender's disk ---------------------------------------------

/// Whether the claims of `message` are durable on its sender's disk: `Accepted(b, i)` claims `i`
/// entries under `b`; a promise and every message of a leader claim that the ballot is promised.
pub(crate) fn claims_are_durable(disk: &Durable, message: &Message) -> bool {
    let (accepted_ballot, accepted) = disk.accepted();
    match message {
        Message::Accepted { ballot, accepted: claimed } => {
            accepted_ballot == *ballot && *claimed <= accepted
        }
        Message::Promise(report) | Message::Hello(report) => {
            let Report { promised, accepted_ballot: claimed_ballot, accepted: claimed, .. } =
                report;
            disk.promise() >= *promised
                && (accepted_ballot == *claimed_ballot && *claimed <= accepted)
        }
        Message::Prepare { ballot }
        | Message::AcceptSync { ballot, .. }
        | Message::Accept { ballot, .. }
        | Message::Decide { ballot, .. }
        | Message::Lead { ballot, .. } => disk.promise() >= *ballot,
        Message::HeartbeatRequest { leading, .. } => {
            leading.is_none_or(|leading| disk.promise() >= leading.ballot)
        }
        Message::Nack { .. }
        | Message::Pull { .. }
        | Message::Pulled { .. }
        | Message::SnapshotPull { .. }
        | Message::SnapshotPiece { .. }
        | Message::Confirm { .. }
        | Message::Confirmed { .. }
        | Message::HeartbeatReply { .. } => true,
    }
}

/// The first message of a step's output that claims more than is durable on its sender's disk.
pub(crate) fn premature<'a>(disk: &Durable, sent: &'a [Envelope]) -> Option<&'a Envelope> {
    sent.iter().find(|envelope| !claims_are_durable(disk, &envelope.message))
}

// --- Invariants of a group ---------------------------------------------------------------------

/// A predicate on two replicas of one group, and its name.
pub type OfAPair<M> = (&'static str, fn(&Replica<M>, &Replica<M>) -> bool);

/// Predicates that hold for any two replicas of a group at any time.
pub(crate) fn of_a_pair<M: StateMachine>() -> [OfAPair<M>; 4] {
    [
        ("logs with equal accepted ballot are prefixes of each other", |a, b| {
            let (one, other) = (&a.acceptor, &b.acceptor);
            one.accepted_ballot != other.accepted_ballot
                || agree(a, b, one.log.accepted().min(other.log.accepted()))
        }),
        ("decided prefixes agree", |a, b| agree(a, b, a.acceptor.decided.min(b.acceptor.decided))),
        ("replicas with equal applied index have equal state", |a, b| {
            a.applied != b.applied
                || a.machine().digest() == b.machine().digest() && a.state.roster == b.state.roster
        }),
        ("no ballot has two leaders", |a, b| {
            let ballot = |replica: &Replica<M>| match &replica.role {
                Role::Leader(leader) => Some(leader.ballot),
                Role::Follower(_) | Role::Recover => None,
            };
            ballot(a).is_none() || ballot(a) != ballot(b)
        }),
    ]
}

/// The name of the first predicate that does not hold for some two of the replicas; none if all
/// hold.
pub(crate) fn broken_pair<M: StateMachine>(replicas: &[&Replica<M>]) -> Option<&'static str> {
    let pairs = replicas
        .iter()
        .enumerate()
        .flat_map(|(at, one)| replicas[at + 1..].iter().map(move |other| (*one, *other)));
    let mut broken = pairs.flat_map(|(one, other)| {
        of_a_pair().into_iter().filter(move |(_, holds)| !holds(one, other))
    });
    broken.next().map(|(name, _)| name)
}

/// Whether every replica that has accepted a log under a higher ballot has all entries chosen under
/// lower ones. An entry is chosen if the disks of a quorum hold it under one ballot. `disks`: the
/// disks of all nodes with their numbers, including those of crashed nodes. Checks only rosters that
/// are in force at some replica.
pub(crate) fn chosen_entries_last<M: StateMachine>(
    disks: &[(DiskId, &Durable)],
    replicas: &[&Replica<M>],
) -> bool {
    disks.iter().all(|(_, holder)| {
        let (ballot, _) = holder.accepted();
        let in_roster = |replica: &&&Replica<M>| {
            replica.election.roster() == ballot.roster() && !matches!(replica.role, Role::Recover)
        };
        let Some(one) = replicas.iter().find(in_roster) else { return true };
        let (members, quorum) = (&one.config.members, one.config.members.quorum());
        let votes = |number: DiskId, disk: &Durable| {
            let node = disk.summary().map(|summary| summary.node);
            let position = node.and_then(|node| members.position_of_disk(node, number));
            position.is_some_and(|position| members.votes(position))
        };
        let accepted = disks.iter().filter(|(number, disk)| votes(*number, disk));
        let under = accepted.map(|(_, disk)| disk.accepted()).filter(|(under, _)| *under == ballot);
        let mut counts: Vec<Index> = under.map(|(_, accepted)| accepted).collect();
        counts.sort_unstable_by(|a, b| b.cmp(a));
        let Some(&chosen) = counts.get(quorum - 1) else { return true };
        let later = replicas.iter().filter(|replica| replica.acceptor.accepted_ballot > ballot);
        let end = chosen.min(holder.accepted().1);
        later.into_iter().all(|replica| {
            let log = &replica.acceptor.log;
            let start = log.first().max(holder.log().first());
            end <= log.accepted() && (start >= end || log.agrees(holder.log(), start, end))
        })
    })
}

/// Whether two logs agree on all entries before `end` that both still hold.
fn agree<M>(a: &Replica<M>, b: &Replica<M>, end: Index) -> bool {
    let (one, other) = (&a.acceptor.log, &b.acceptor.log);
    let start = one.first().max(other.first());
    start >= end || one.agrees(other, start, end)
}

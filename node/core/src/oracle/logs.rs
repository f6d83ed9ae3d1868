//! The log that a replica may accept under a ballot.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use super::text::quoted_entry;
use super::{
    CHOOSABLE_IS_ADOPTED, DECIDED_IS_ADOPTED, EntryText, Host, LEADER_IS_FIRST, ONE_LOG, Oracle,
    QUORUM_PROMISED, Quorum, Violation,
};
use crate::protocol::invariants::Observed;
use crate::protocol::{Ballot, Durable, Index, Log, Member, NodeId, Replica};

/// A log in the memory or on the disk of a node.
pub(super) struct AcceptedLog<'a> {
    id: NodeId,
    is_on_disk: bool,
    ballot: Ballot,
    log: &'a Log,
}

/// The disk of a member; none if it is lost.
pub(super) fn disk_of<'a, M: EntryText>(
    member: &Member,
    hosts: &[Host<'a, M>],
) -> Option<&'a Durable> {
    let host = hosts.iter().find(|host| (host.id, host.disk) == (member.node, member.disk))?;
    Some(host.durable)
}

/// The number of entries that a voter has accepted under `ballot`, or still may accept.
fn acceptable<M: EntryText>(voter: &Member, ballot: Ballot, hosts: &[Host<'_, M>]) -> Index {
    match disk_of(voter, hosts) {
        Some(disk) if disk.promise() <= ballot => Index(u64::MAX),
        Some(disk) if disk.accepted().0 == ballot => disk.accepted().1,
        _ => Index::ZERO,
    }
}

impl<'a> AcceptedLog<'a> {
    /// The logs of all replicas, and of the disks that have another ballot or no replica.
    pub(super) fn all<M: EntryText>(
        hosts: &[Host<'a, M>],
    ) -> impl Iterator<Item = AcceptedLog<'a>> {
        hosts.iter().flat_map(|host| {
            let in_memory = host.replica.map(AcceptedLog::of);
            let disk = host.durable;
            let (ballot, _) = disk.accepted();
            let differs = in_memory.as_ref().is_none_or(|log| log.ballot != ballot);
            let on_disk = AcceptedLog { id: host.id, is_on_disk: true, ballot, log: disk.log() };
            in_memory.into_iter().chain(differs.then_some(on_disk))
        })
    }

    fn of<M: EntryText>(replica: &'a Replica<M>) -> AcceptedLog<'a> {
        let ballot = Observed::of(replica).accepted_ballot;
        AcceptedLog { id: replica.config().node, is_on_disk: false, ballot, log: replica.log() }
    }
}

impl<M: EntryText> Oracle<M> {
    /// Checks the entries that a replica has accepted since `before`.
    pub(super) fn check_log(
        &self,
        replica: &Replica<M>,
        before: &Observed,
        hosts: &[Host<'_, M>],
    ) -> Result<(), Violation> {
        let own = AcceptedLog::of(replica);
        if own.ballot == before.accepted_ballot {
            return self.check_one_log(&own, before.accepted, hosts);
        }
        self.check_promised(&own, hosts)?;
        self.check_has_decided(&own, before.decided)?;
        self.check_has_choosable(&own, before.decided, hosts)?;
        self.check_one_log(&own, before.decided, hosts)
    }

    /// Records the length of a leader's log, or checks that of a follower against it.
    pub(super) fn check_length(
        &mut self,
        id: NodeId,
        ballot: Ballot,
        accepted: Index,
    ) -> Result<(), Violation> {
        let length = self.led.get(&ballot).copied().unwrap_or_default();
        if accepted <= length || !ballot.is_raised() {
            return Ok(());
        }
        if id == ballot.node {
            Arc::make_mut(&mut self.led).insert(ballot, accepted);
            return Ok(());
        }
        let detail = format!(
            "{id} accepts entry {length} under {ballot}, whose leader has never had that entry"
        );
        Err(Violation::new(LEADER_IS_FIRST, detail).with_entry(length).with_ballot(ballot))
    }

    /// Checks that `own` has the entries from `from` on that were decided under lower ballots.
    pub(super) fn check_has_decided(
        &self,
        own: &AcceptedLog<'_>,
        from: Index,
    ) -> Result<(), Violation> {
        for position in from.max(own.log.first()).0 as usize..self.decided().len() {
            let decided = &self.decided()[position];
            let index = Index(position as u64);
            if decided.under < own.ballot && self.entry(own, index) != Some(&decided.entry) {
                let detail = format!(
                    "entry {index} was decided as {} under {}, but is {} in {own}",
                    quoted_entry::<M>(&decided.entry),
                    decided.under,
                    self.text(own, index),
                );
                let violation = Violation::new(DECIDED_IS_ADOPTED, detail);
                return Err(violation.with_entry(index).with_ballot(own.ballot));
            }
        }
        Ok(())
    }

    fn check_promised(
        &self,
        own: &AcceptedLog<'_>,
        hosts: &[Host<'_, M>],
    ) -> Result<(), Violation> {
        let &AcceptedLog { id, ballot, .. } = own;
        if !ballot.is_raised() {
            return Ok(());
        }
        let has_promised =
            |voter: &Member| disk_of(voter, hosts).is_none_or(|disk| disk.promise() >= ballot);
        self.require_quorum(Quorum::Promise, ballot, has_promised).map_err(|voters| {
            let detail =
                format!("{id} accepts under {ballot}, but that promise is on disk at {voters}");
            Violation::new(QUORUM_PROMISED, detail).with_ballot(ballot)
        })
    }

    /// One check suffices, when the log is accepted: later steps only reduce what lower ballots can choose.
    fn check_has_choosable(
        &self,
        own: &AcceptedLog<'_>,
        from: Index,
        hosts: &[Host<'_, M>],
    ) -> Result<(), Violation> {
        let is_earlier =
            |other: &AcceptedLog<'_>| other.ballot < own.ballot && other.ballot.is_raised();
        for other in AcceptedLog::all(hosts).filter(is_earlier) {
            let end = self.choosable(other.ballot, hosts).min(other.log.accepted());
            if let Some(index) = self.difference(own, &other, from, end) {
                let quorum = self
                    .voters(other.ballot)
                    .filter(|voter| index < acceptable(voter, other.ballot, hosts));
                let detail = format!(
                    "entry {index} is {} in {other}, but {} in {own}. The leader cannot rule out that it is \
                     chosen: each node of the quorum {} has it, or has promised no higher ballot",
                    self.text(&other, index),
                    self.text(own, index),
                    NodeId::list(quorum.map(|voter| &voter.node)),
                );
                let violation = Violation::new(CHOOSABLE_IS_ADOPTED, detail);
                return Err(violation.with_entry(index).with_ballot(own.ballot));
            }
        }
        Ok(())
    }

    /// A number of entries that a quorum has accepted under `ballot`, or still may accept. It can be too low,
    /// because a disk shows only its latest log.
    fn choosable(&self, ballot: Ballot, hosts: &[Host<'_, M>]) -> Index {
        let mut limits: Vec<Index> =
            self.voters(ballot).map(|voter| acceptable(voter, ballot, hosts)).collect();
        limits.sort_unstable_by(|one, other| other.cmp(one));
        limits.get(Quorum::Accept.size(limits.len()) - 1).copied().unwrap_or_default()
    }

    fn check_one_log(
        &self,
        own: &AcceptedLog<'_>,
        from: Index,
        hosts: &[Host<'_, M>],
    ) -> Result<(), Violation> {
        if from == own.log.accepted() {
            return Ok(());
        }
        for other in
            AcceptedLog::all(hosts).filter(|other| other.ballot == own.ballot && other.id != own.id)
        {
            let end = own.log.accepted().min(other.log.accepted());
            if let Some(index) = self.difference(own, &other, from, end) {
                let detail = format!(
                    "entry {index} is {} in {own}, but {} in {other}",
                    self.text(own, index),
                    self.text(&other, index),
                );
                return Err(Violation::new(ONE_LOG, detail)
                    .with_entry(index)
                    .with_ballot(own.ballot));
            }
        }
        Ok(())
    }

    /// The first index in `from..end` at which two logs differ.
    fn difference(
        &self,
        one: &AcceptedLog<'_>,
        other: &AcceptedLog<'_>,
        from: Index,
        end: Index,
    ) -> Option<Index> {
        let from = from.max(one.log.first().min(other.log.first()));
        (from.0..end.0)
            .map(Index)
            .find(|index| self.entry(one, *index) != self.entry(other, *index))
    }

    /// An entry of a log; none beyond its end. A snapshot stands for the decided entries, and so do unloaded ones.
    fn entry<'a>(&'a self, of: &AcceptedLog<'a>, index: Index) -> Option<&'a [u8]> {
        if index < of.log.first() || !of.log.is_loaded(index) {
            return self.decided().get(index.0 as usize).map(|decided| &*decided.entry);
        }
        (index < of.log.accepted()).then(|| of.log.get(index))
    }

    fn text(&self, of: &AcceptedLog<'_>, index: Index) -> String {
        self.entry(of, index).map_or(String::from("missing"), quoted_entry::<M>)
    }
}

impl fmt::Display for AcceptedLog<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let place = if self.is_on_disk { " on disk" } else { "" };
        write!(f, "{}'s log{place} under {}", self.id, self.ballot)
    }
}

//! The decided entries: each needs a quorum and is final, and together they determine states and members.

use alloc::format;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use super::events::Decision;
use super::logs::{AcceptedLog, disk_of};
use super::text::quoted_entry;
use super::{
    DECIDED_IS_PROMISED, DECIDED_LASTS, EntryText, Host, MEMBERS_ARE_DECIDED, Oracle,
    QUORUM_ACCEPTED, Quorum, STATE_IS_DECIDED, Violation,
};
use crate::protocol::invariants::Observed;
use crate::protocol::{Ballot, Index, Member, NodeId, Replica, Roster};

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Decisions<M: EntryText> {
    pub entries: Vec<Decided<M>>,
    /// The members of each roster, by its number.
    pub rosters: Vec<Vec<Member>>,
    /// The states before and after all entries.
    initial: M,
    machine: M,
    /// The digest of the state, by the number of applied entries.
    digests: Vec<u64>,
}

/// An entry that a replica has decided.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Decided<M: EntryText> {
    /// The bytes of the entry.
    pub entry: Arc<[u8]>,
    /// The lowest ballot under which it was decided. All logs of higher ballots must contain it.
    pub under: Ballot,
    /// None for a stop-sign.
    pub reply: Option<M::Reply>,
}

impl<M: EntryText> Decisions<M> {
    pub(super) fn new(founders: &[Member], initial: M) -> Decisions<M> {
        Decisions {
            entries: Vec::new(),
            rosters: vec![founders.to_vec()],
            digests: vec![initial.digest()],
            machine: initial.clone(),
            initial,
        }
    }

    fn state_after(&self, count: Index) -> M {
        let mut machine = self.initial.clone();
        for (index, decided) in (0..count.0).zip(&self.entries) {
            if decided.reply.is_some() {
                machine.apply(Index(index), &decided.entry);
            }
        }
        machine
    }

    fn push(&mut self, entry: Arc<[u8]>, under: Ballot) {
        let mut reply = None;
        match Roster::of_entry(&entry) {
            Some(next) if next.number as usize == self.rosters.len() => {
                self.rosters.push(next.members.list().to_vec());
            }
            _ => reply = Some(self.machine.apply(Index(self.entries.len() as u64), &entry)),
        }
        self.digests.push(self.machine.digest());
        self.entries.push(Decided { entry, under, reply });
    }
}

impl<M: EntryText> Oracle<M> {
    pub(super) fn check_decision(
        &mut self,
        id: NodeId,
        decision: &Decision,
        hosts: &[Host<'_, M>],
    ) -> Result<(), Violation> {
        let &Decision { from, ballot, is_leader, .. } = decision;
        self.check_decided_again(id, from, decision.entries.iter().map(|entry| Some(&**entry)))?;

        let mut has_news = false;
        for (entry, position) in decision.entries.iter().zip(from.0 as usize..) {
            let earlier = self.decided().get(position).map(|decided| decided.under);
            // An outdated leader can find that a decided entry was chosen under its ballot, too.
            if earlier.is_some_and(|under| under <= ballot || !is_leader) {
                continue;
            }
            self.check_chosen(id, Index(position as u64), entry, ballot, hosts)?;
            let decisions = Arc::make_mut(&mut self.decisions);
            match decisions.entries.get_mut(position) {
                Some(decided) => decided.under = ballot,
                None => decisions.push(Arc::clone(entry), ballot),
            }
            has_news = true;
        }

        if has_news {
            for log in AcceptedLog::all(hosts) {
                self.check_has_decided(&log, from)?;
            }
        }
        Ok(())
    }

    /// Compares the entries that `id` has decided from `from` on with those that were decided earlier.
    pub(super) fn check_decided_again<'a>(
        &self,
        id: NodeId,
        from: Index,
        entries: impl Iterator<Item = Option<&'a [u8]>>,
    ) -> Result<(), Violation> {
        let Some(earlier) = self.decided().get(from.0 as usize..) else {
            return Err(self.undecided(id, from));
        };
        for ((entry, earlier), index) in entries.zip(earlier).zip(from.0..) {
            if let Some(entry) = entry.filter(|entry| **entry != *earlier.entry) {
                let detail = format!(
                    "entry {index} was decided as {}, but {id} decides it as {}",
                    quoted_entry::<M>(&earlier.entry),
                    quoted_entry::<M>(entry),
                );
                return Err(Violation::new(DECIDED_LASTS, detail).with_entry(Index(index)));
            }
        }
        Ok(())
    }

    /// Checks the decided index, the state machine and the members of a replica.
    pub(super) fn check_state(&self, replica: &Replica<M>) -> Result<(), Violation> {
        let id = replica.config().node;
        let Observed { promised, decided, applied, .. } = Observed::of(replica);
        if decided.0 > self.decided().len() as u64 {
            return Err(self.undecided(id, decided));
        }
        if let Some(last) = self.decided()[..decided.0 as usize].last()
            && promised < last.under
        {
            let index = Index(decided.0 - 1);
            let detail = format!(
                "{id} has decided entry {index} of {}, but would still follow {promised}",
                last.under
            );
            return Err(Violation::new(DECIDED_IS_PROMISED, detail)
                .with_entry(index)
                .with_ballot(promised));
        }
        if self.decisions.digests.get(applied.0 as usize) != Some(&replica.machine().digest()) {
            let mut detail = format!("{id} has another state after the entries ..{applied}");
            if let Some(difference) =
                replica.machine().difference(&self.decisions.state_after(applied))
            {
                detail += &format!(": {difference}");
            }
            let last = Index(applied.0.saturating_sub(1));
            return Err(Violation::new(STATE_IS_DECIDED, detail).with_entry(last));
        }

        // A replica learns the disks of the founders one by one.
        let identity = |member: &Member| {
            (member.node, member.votes, (promised.roster() > 0).then_some(member.disk))
        };
        let own = replica.config().members.list().iter().map(identity);
        let detail = match self.decisions.rosters.get(promised.roster() as usize) {
            Some(members) if own.eq(members.iter().map(identity)) => return Ok(()),
            Some(members) => format!(
                "{id} has {}, but the decided members are {}, with the voters {}",
                replica.roster(),
                NodeId::list(members.iter().map(|member| &member.node)),
                NodeId::list(self.voters(promised).map(|voter| &voter.node)),
            ),
            None => format!("{id} has {}, which is not decided", replica.roster()),
        };
        Err(Violation::new(MEMBERS_ARE_DECIDED, detail).with_ballot(promised))
    }

    /// Checks that a quorum has accepted an entry under `ballot`. A voter may have accepted the log of a
    /// higher ballot since, which must then contain the entry. A lost disk may have had it.
    fn check_chosen(
        &self,
        id: NodeId,
        index: Index,
        entry: &[u8],
        ballot: Ballot,
        hosts: &[Host<'_, M>],
    ) -> Result<(), Violation> {
        let has_accepted = |voter: &Member| {
            disk_of(voter, hosts).is_none_or(|disk| {
                let (under, accepted) = disk.accepted();
                let log = disk.log();
                under >= ballot
                    && index < accepted
                    && (index < log.first() || log.get(index) == entry)
            })
        };
        self.require_quorum(Quorum::Accept, ballot, has_accepted).map_err(|voters| {
            let entry = quoted_entry::<M>(entry);
            let detail = format!(
                "{id} decides entry {index} as {entry}, but it is on disk under {ballot} at {voters}"
            );
            Violation::new(QUORUM_ACCEPTED, detail).with_entry(index).with_ballot(ballot)
        })
    }

    fn undecided(&self, id: NodeId, count: Index) -> Violation {
        let first = Index(self.decided().len() as u64);
        let detail = format!(
            "{id} takes the entries ..{count} for decided, but no node has decided entry {first}"
        );
        Violation::new(QUORUM_ACCEPTED, detail).with_entry(first)
    }
}

//! The acceptor: the promises and the log of a replica, in memory and on disk. Both roles write
//! through it, so it alone determines the order of the records.

use super::ballot::{Ballot, Index};
use super::durable::{Durable, Record};
use super::entries::Entries;
use super::footprint::Intake;
use super::interface::{Config, Output, StateMachine, Synced};
use super::log::Log;
use super::message::Report;
use super::roster::Roster;
use super::staging;
use alloc::collections::VecDeque;
use core::hash::{Hash, Hasher};

/// The promises and the log of a replica, and the part of them that is durable.
/// Invariant: `accepted_ballot <= promised`; `log.first() <= decided <= log.accepted()`;
/// `writes >= unsynced.len()`.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Acceptor {
    pub promised: Ballot,
    pub accepted_ballot: Ballot,
    pub decided: Index,
    pub log: Log,
    pub durable: Marks,
    /// Whether the driver has room for more entries.
    pub intake: Intake,
    /// Whether the entries that wait to be applied take all memory that a log has.
    pub has_backlog: bool,
    pub staging: staging::Limits,
    /// The state after each pending write, oldest first; the last is write number `writes`.
    unsynced: VecDeque<Marks>,
    writes: WriteNumber,
    decided_recorded: Index,
    /// Ticks for which the oldest write has been pending, since the first tick that found it
    /// pending; none before that tick. It is not derived from a write number, because those are
    /// ignored when states are compared.
    waited: Option<u32>,
}

/// The number of a write, from one. Acceptors that differ only in these numbers behave alike, so
/// they are equal. Otherwise the number of past writes would multiply the states of every model.
#[derive(Clone, Copy, Debug)]
struct WriteNumber(u64);

impl PartialEq for WriteNumber {
    fn eq(&self, _other: &WriteNumber) -> bool {
        true
    }
}

impl Eq for WriteNumber {}

impl Hash for WriteNumber {
    fn hash<H: Hasher>(&self, _state: &mut H) {}
}

/// The promise and the end of the log after a certain write. Messages may depend on them only once
/// that write is durable.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Marks {
    pub promised: Ballot,
    pub accepted_ballot: Ballot,
    pub accepted: Index,
}

impl Acceptor {
    /// Starts from durable state.
    pub(super) fn recover(durable: Durable) -> Acceptor {
        let marks = Marks {
            promised: durable.promised,
            accepted_ballot: durable.accepted_ballot,
            accepted: durable.log.accepted(),
        };
        Acceptor {
            promised: durable.promised,
            accepted_ballot: durable.accepted_ballot,
            decided: durable.decided,
            log: durable.log,
            durable: marks,
            intake: Intake::Open,
            has_backlog: false,
            staging: staging::Limits::NONE,
            unsynced: VecDeque::new(),
            writes: WriteNumber(0),
            decided_recorded: durable.decided,
            waited: None,
        }
    }

    /// Promises to follow `ballot`. Panics unless it is above every ballot promised before.
    pub(super) fn promise<M: StateMachine>(&mut self, ballot: Ballot, out: &mut Output<M>) {
        assert!(ballot > self.promised, "promises only increase");
        self.promised = ballot;
        out.record(Record::Promise(ballot));
    }

    /// Appends entries under the accepted ballot. Panics unless that is the promised one.
    pub(super) fn append<M: StateMachine>(&mut self, entries: Entries, out: &mut Output<M>) {
        assert_eq!(self.accepted_ballot, self.promised, "the log must be synchronised");
        let (ballot, index) = (self.accepted_ballot, self.log.accepted());
        out.record(Record::Append { ballot, index, entries: entries.clone() });
        self.log.append(entries);
    }

    /// Replaces the log from `from` on, and makes `ballot` the accepted one, in one record. `ballot`:
    /// the promised one, or one of a later roster. With the latter, the replica enters that roster: it
    /// promises `ballot`, the whole log is decided, and the accepted ballot is the base ballot of the
    /// roster. `snapshot`: whether a snapshot was installed in place of the log before `from`.
    pub(super) fn sync<M: StateMachine>(
        &mut self,
        ballot: Ballot,
        (from, entries): (Index, Entries),
        snapshot: bool,
        out: &mut Output<M>,
    ) {
        let enters = ballot.roster() > self.promised.roster();
        assert!(from >= self.decided, "chosen entries are never replaced");
        assert!(ballot == self.promised || enters, "it must be promised");
        out.record(Record::Sync { ballot, from, entries: entries.clone(), snapshot });
        match snapshot {
            true => self.log = Log::starting_at(from),
            false => self.log.truncate(from),
        }
        self.promised = ballot;
        self.accepted_ballot = if enters { Ballot::base(ballot.roster()) } else { ballot };
        self.log.append(entries);
        if enters {
            self.decided = self.log.accepted();
        } else if snapshot {
            self.decided = from;
        }
    }

    /// Advances the decided index to `index`, but not beyond the end of the log.
    pub(super) fn decide(&mut self, index: Index) {
        self.decided = self.decided.max(index.min(self.log.accepted()));
    }

    /// Removes the entries before `first`. `snapshot`: the number of entries that a durable
    /// snapshot covers.
    pub(super) fn trim<M: StateMachine>(
        &mut self,
        snapshot: Index,
        first: Index,
        out: &mut Output<M>,
    ) {
        assert!(first <= snapshot && snapshot <= self.decided, "a snapshot must cover the rest");
        let first = first.max(self.log.first());
        out.record(Record::Trim { snapshot, first });
        self.log.trim(first);
    }

    /// Records the decided index if it has changed, which saves work after a restart. With `probe`,
    /// records it even if it has not changed, unless another write is pending: this shows whether
    /// the disk still works.
    pub(crate) fn record_decided<M: StateMachine>(&mut self, probe: bool, out: &mut Output<M>) {
        if self.decided > self.decided_recorded || (probe && self.unsynced.is_empty()) {
            out.record(Record::Decided(self.decided));
            self.decided_recorded = self.decided;
        }
    }

    /// Numbers the write that holds the records of a step, and remembers the state that it makes
    /// durable.
    pub(crate) fn seal_write<M: StateMachine>(&mut self, out: &mut Output<M>) {
        self.writes.0 += 1;
        out.seal_write(self.writes.0);
        self.unsynced.push_back(self.written());
    }

    /// Handles the report that a write and all writes before it are durable.
    pub(super) fn synced(&mut self, synced: Synced) {
        while self.oldest_unsynced().is_some_and(|oldest| oldest <= synced.0) {
            self.durable = self.unsynced.pop_front().expect("the loop found an oldest write");
            self.waited = None;
        }
    }

    /// Counts a tick. Returns the number of ticks for which the oldest pending write has waited for the disk.
    pub(crate) fn stalled_ticks(&mut self, awaits_room: bool) -> u32 {
        if self.unsynced.is_empty() || awaits_room {
            self.waited = None;
            return 0;
        }
        let ticks = self.waited.map_or(0, |ticks| ticks.saturating_add(1));
        self.waited = Some(ticks);
        ticks
    }

    /// The number of pending writes.
    pub(crate) fn unsynced_count(&self) -> usize {
        self.unsynced.len()
    }

    /// The number of the oldest pending write.
    fn oldest_unsynced(&self) -> Option<u64> {
        let later = self.unsynced.len().checked_sub(1)?;
        Some(self.writes.0 - later as u64)
    }

    /// Whether the whole log was accepted under the promised ballot.
    pub(crate) fn is_synchronised(&self) -> bool {
        self.accepted_ballot == self.promised
    }

    /// The number of entries up to which the log is complete, as far as this replica knows.
    pub(super) fn complete(&self) -> Index {
        if self.is_synchronised() { self.log.accepted() } else { self.decided }
    }

    /// Whether the log ends with an undecided stop-sign, after which nothing is appended.
    pub(crate) fn is_sealed(&self) -> bool {
        let last = self.log.accepted().0.checked_sub(1).map(Index);
        let undecided = last.filter(|last| *last >= self.decided);
        undecided.is_some_and(|last| Roster::is_stop_sign(self.log.get(last)))
    }

    /// Whether the log takes no more entries until a snapshot covers some of them, or there is room for another
    /// reason.
    pub(super) fn is_full(&self, config: &Config) -> bool {
        self.log.size_bytes() >= config.log_bytes_max
            || self.has_backlog
            || self.intake != Intake::Open
    }

    /// Size in bytes of the chosen entries from `index` on. `u64::MAX` if a snapshot has replaced
    /// some of them.
    pub(crate) fn decided_since(&self, index: Index) -> u64 {
        match index {
            _ if index >= self.decided => 0,
            _ if index < self.log.first() => u64::MAX,
            _ => self.log.position_bytes(self.decided) - self.log.position_bytes(index),
        }
    }

    /// The durable state. None while a pending write changes one of its ballots: the report would
    /// be out of date as soon as that write is durable.
    pub(super) fn report(&self) -> Option<Report> {
        let Marks { promised, accepted_ballot, accepted } = self.durable;
        if promised != self.promised || accepted_ballot != self.accepted_ballot {
            return None;
        }
        let (decided, first) = (self.decided.min(accepted), self.log.first().min(accepted));
        Some(Report { promised, accepted_ballot, accepted, decided, first })
    }

    /// The state that is durable once all pending writes are.
    fn written(&self) -> Marks {
        Marks {
            promised: self.promised,
            accepted_ballot: self.accepted_ballot,
            accepted: self.log.accepted(),
        }
    }
}

//! What a node writes to its files, and how it recovers from them.
//!
//! The snapshot is one record. The log has one record on each line, and later ones take precedence:
//!
//! ```text
//! base INDEX TERM
//! term TERM VOTE BOOTS
//! entry INDEX TERM COMMAND
//! ```

use std::mem;
use std::rc::Rc;

use super::Raft;
use crate::bugs::Bug;
use crate::host::{File, Host};
use crate::log::Entry;
use crate::record::{number, seal, unseal};
use crate::state_machine::StateMachine;

/// The number of ids for requests that each start of a node reserves.
const IDS_PER_BOOT: u64 = 1_000_000_000;

impl<H: Host> Raft<H> {
    pub(super) fn recover(&mut self) {
        let is_whole = self.load_log();
        self.load_snapshot();
        self.recovered_vote = (self.term, self.vote);

        self.boots += 1;
        self.last_request_id = self.boots * IDS_PER_BOOT;
        self.reset_election_timer();

        let base = self.log.base;
        let last = self.log.last();
        self.host.say(&format!("started in term {} with entries {base} to {last}", self.term));

        if !is_whole && self.has_bug(Bug::TornTailKept) {
            self.record_term();
            self.save();
        } else {
            self.rewrite_log();
        }
    }

    /// Adds the term, the vote and the number of starts to the next `save`.
    pub(super) fn record_term(&mut self) {
        let vote = match self.vote {
            Some(node) => node.to_string(),
            None => "-".to_owned(),
        };
        self.unsaved += &seal(&format!("term {} {vote} {}", self.term, self.boots));
    }

    /// Puts an entry at `index`, in place of all entries from there on, and adds it to the next
    /// `save`.
    pub(super) fn put(&mut self, index: u64, entry: Entry) {
        if index <= self.log.last() {
            self.host.say(&format!("dropping entries {index} to {}", self.log.last()));
        }
        self.unsaved += &entry_record(index, &entry);
        self.log.put(index, entry);
    }

    pub(super) fn has_unsaved_entries(&self) -> bool {
        self.unsaved.contains(" entry ")
    }

    pub(super) fn save(&mut self) {
        if !self.unsaved.is_empty() {
            self.host.append_to_log(&mem::take(&mut self.unsaved));
        }
    }

    /// Replaces the state machine, in memory.
    pub(super) fn restore(&mut self, snapshot: Rc<str>) {
        self.state = StateMachine::decode(&snapshot);
        if self.has_bug(Bug::SnapshotNoSessions) {
            self.state.sessions.clear();
        }
        self.commit = self.state.index;
        self.snapshot = snapshot;
    }

    /// Writes `snapshot`, which must equal the state machine, and compacts the log.
    pub(super) fn save_snapshot(&mut self) {
        self.save();
        self.log.compact(self.state.index, self.state.term);

        let record = seal(&self.snapshot);
        if self.has_bug(Bug::CompactFirst) {
            self.rewrite_log();
            self.host.replace(File::Snapshot, &record);
        } else {
            self.host.replace(File::Snapshot, &record);
            self.rewrite_log();
        }
    }

    /// Reads the log up to its first damaged record. Returns whether it has none.
    fn load_log(&mut self) -> bool {
        let text = self.host.read(File::Log);
        for line in text.split_inclusive('\n') {
            let Some(record) = unseal(line) else { return false };
            self.replay(record);
        }
        true
    }

    fn replay(&mut self, record: &str) {
        let words: Vec<&str> = record.splitn(4, ' ').collect();
        match words[..] {
            ["base", index, term] => {
                self.log.base = number(index);
                self.log.base_term = number(term);
            }
            ["term", term, vote, boots] => {
                self.term = number(term);
                self.vote = vote.parse().ok();
                self.boots = number(boots);
            }
            ["entry", index, term, command] => {
                self.log.put(number(index), Entry { term: number(term), command: command.into() });
            }
            _ => panic!("the log is malformed"),
        }
    }

    /// Reads the snapshot, and completes a compaction that a crash has interrupted.
    fn load_snapshot(&mut self) {
        let record = self.host.read(File::Snapshot);
        if !record.is_empty() {
            self.restore(unseal(&record).expect("the snapshot is damaged").into());
        }

        assert!(self.log.base <= self.state.index, "the log starts after the snapshot");
        if self.log.last() < self.state.index && self.has_bug(Bug::LogBehindSnapshot) {
            panic!("the log ends before the snapshot");
        }
        self.log.compact(self.state.index, self.state.term);
    }

    /// Replaces the file of the log by the state in memory.
    fn rewrite_log(&mut self) {
        self.unsaved = seal(&format!("base {} {}", self.log.base, self.log.base_term));
        self.record_term();
        for (index, entry) in (self.log.base + 1..).zip(&self.log.entries) {
            self.unsaved += &entry_record(index, entry);
        }
        self.host.replace(File::Log, &mem::take(&mut self.unsaved));
    }
}

fn entry_record(index: u64, entry: &Entry) -> String {
    seal(&format!("entry {index} {} {}", entry.term, entry.command))
}

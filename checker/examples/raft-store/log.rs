//! The entries of Raft's log, in memory. As in the paper, the first entry has the index 1.

use std::rc::Rc;

#[derive(Clone)]
pub(crate) struct Entry {
    pub term: u64,
    /// The text for the state machine.
    pub command: Rc<str>,
}

#[derive(Default)]
pub(crate) struct Log {
    /// The index of the last entry that the snapshot has replaced.
    pub base: u64,
    /// The term of that entry.
    pub base_term: u64,
    /// The entries after `base`.
    pub entries: Vec<Entry>,
}

impl Log {
    pub(crate) fn last(&self) -> u64 {
        self.base + self.entries.len() as u64
    }

    pub(crate) fn last_term(&self) -> u64 {
        self.entries.last().map_or(self.base_term, |entry| entry.term)
    }

    /// Returns the term of an entry, or `None` if `index` is before `base` or after the end.
    pub(crate) fn term_at(&self, index: u64) -> Option<u64> {
        if index < self.base {
            return None;
        }
        if index == self.base {
            return Some(self.base_term);
        }
        self.entries.get(self.slot(index)).map(|entry| entry.term)
    }

    /// Panics if the log lacks the entry.
    pub(crate) fn entry(&self, index: u64) -> &Entry {
        &self.entries[self.slot(index)]
    }

    /// Returns the entries after `index`, which must be between `base` and the end.
    pub(crate) fn after(&self, index: u64) -> &[Entry] {
        &self.entries[self.slot(index + 1)..]
    }

    /// Puts an entry at `index`, in place of all entries from there on.
    pub(crate) fn put(&mut self, index: u64, entry: Entry) {
        self.entries.truncate(self.slot(index));
        self.entries.push(entry);
    }

    /// Drops the entries that a snapshot covers, and all others unless they continue it.
    /// `index` and `term` are those of the last entry in the snapshot.
    pub(crate) fn compact(&mut self, index: u64, term: u64) {
        if self.term_at(index) == Some(term) {
            self.entries.drain(..self.slot(index + 1));
        } else {
            self.entries.clear();
        }
        self.base = index;
        self.base_term = term;
    }

    fn slot(&self, index: u64) -> usize {
        (index - self.base - 1) as usize
    }
}

//! The states that a search holds, each once, and the steps between them that it has asked for.

use std::ops::Range;

use hashbrown::{HashMap, HashTable};

use super::replay::Choice;
use super::{ActionId, Budget, Machine, Stop};

/// The number of a state. Valid until a collection that does not keep the state.
pub(super) type StateId = u32;

pub(super) struct States<S> {
    entries: Vec<Option<Entry<S>>>,
    /// The numbers of the empty entries.
    free: Vec<StateId>,
    table: HashTable<StateId>,
    /// The memory to which the states refer.
    bytes: u64,
    /// For each known step, the start and the end of its part of `successors`.
    steps: HashMap<(StateId, ActionId), (u32, u32)>,
    successors: Vec<StateId>,
    /// A copy of the state `spare_of`; see [`Machine::successors`].
    spare: Option<S>,
    spare_of: StateId,
    /// Buffers for [`States::fetch`].
    asked: Vec<ActionId>,
    answers: Vec<(usize, Option<S>)>,
}

struct Entry<S> {
    state: S,
    hash: u64,
    bytes: u64,
}

/// Memory for a known step, and for a state in the table. While a table grows, it exists twice.
const STEP_BYTES: u64 = 64;
const TABLE_BYTES: u64 = 20;

impl<S: PartialEq + std::hash::Hash> States<S> {
    pub(super) fn new() -> States<S> {
        States {
            entries: Vec::new(),
            free: Vec::new(),
            table: HashTable::new(),
            bytes: 0,
            steps: HashMap::new(),
            successors: Vec::new(),
            spare: None,
            spare_of: 0,
            asked: Vec::new(),
            answers: Vec::new(),
        }
    }

    /// Returns the number of `state`. Adds the state if it is new.
    pub(super) fn intern(&mut self, state: S, budget: &Budget) -> StateId {
        let (hash, bytes) = budget.measure(&state);
        let entries = &mut self.entries;
        let is_equal = |&id: &StateId| {
            let known = entry(entries, id);
            known.hash == hash && known.state == state
        };
        if let Some(&id) = self.table.find(hash, is_equal) {
            return id;
        }

        let id = self.free.pop().unwrap_or_else(|| {
            entries.push(None);
            (entries.len() - 1) as StateId
        });
        entries[id as usize] = Some(Entry { state, hash, bytes });
        self.table.insert_unique(hash, id, |&id| entry(entries, id).hash);
        self.bytes += bytes;
        id
    }

    /// Identifies the successor at `place` among those of its step, which are at `places`.
    pub(super) fn choice(&self, places: Range<u32>, place: u32) -> Choice {
        let id = self.successor(place);
        let by_hash = |id: StateId| Choice::by_hash(entry(&self.entries, id).hash);
        let mut others =
            places.clone().map(|other| self.successor(other)).filter(|&other| other != id);
        if others.any(|other| by_hash(other) == by_hash(id)) {
            return Choice::by_index(place - places.start);
        }
        by_hash(id)
    }

    /// The places of the successors of a step, for [`States::successor`].
    #[inline]
    pub(super) fn step<M: Machine<State = S>>(
        &mut self,
        machine: &mut M,
        state: StateId,
        action: ActionId,
        budget: &mut Budget,
    ) -> Result<Range<u32>, Stop<M::Error>> {
        if let Some(&(start, end)) = self.steps.get(&(state, action)) {
            return Ok(start..end);
        }
        let start = self.successors.len() as u32;
        self.asked.clear();
        self.asked.push(action);
        self.ask(machine, state, budget)?;
        Ok(start..self.successors.len() as u32)
    }

    pub(crate) fn is_known_to_fail(&self, state: StateId, action: ActionId) -> bool {
        self.steps.get(&(state, action)).is_some_and(|(start, end)| start == end)
    }

    pub(super) fn successor(&self, place: u32) -> StateId {
        self.successors[place as usize]
    }

    /// Asks in one request for those of `actions` whose step from `state` is not known.
    pub(super) fn fetch<M: Machine<State = S>>(
        &mut self,
        machine: &mut M,
        state: StateId,
        actions: impl Iterator<Item = ActionId>,
        budget: &mut Budget,
    ) -> Result<(), Stop<M::Error>> {
        self.asked.clear();
        self.asked.extend(actions.filter(|&action| !self.steps.contains_key(&(state, action))));
        self.asked.sort_unstable();
        self.asked.dedup();
        if self.asked.is_empty() { Ok(()) } else { self.ask(machine, state, budget) }
    }

    fn ask<M: Machine<State = S>>(
        &mut self,
        machine: &mut M,
        state: StateId,
        budget: &mut Budget,
    ) -> Result<(), Stop<M::Error>> {
        budget.tick()?;
        let mut answers = std::mem::take(&mut self.answers);
        let before = &entry(&self.entries, state).state;
        if std::mem::replace(&mut self.spare_of, state) != state {
            self.spare = None;
        }
        machine.successors(before, &self.asked, &mut self.spare, |index, after| {
            answers.push((index, after.filter(|after| after != before)));
        })?;

        let mut found = answers.drain(..).peekable();
        for index in 0..self.asked.len() {
            let start = self.successors.len() as u32;
            while let Some((_, after)) = found.next_if(|(of, _)| *of == index) {
                let id = after.map_or(state, |after| self.intern(after, budget));
                self.successors.push(id);
            }
            self.steps.insert((state, self.asked[index]), (start, self.successors.len() as u32));
        }
        assert!(found.next().is_none(), "a machine answers in the order of the actions");
        drop(found);
        self.answers = answers;
        Ok(())
    }

    /// An upper bound of the memory in use.
    pub(super) fn memory_bytes(&self) -> u64 {
        let entries = self.entries.len() * size_of::<Option<Entry<S>>>();
        let lists = 2 * (entries + size_of::<StateId>() * self.successors.len()) as u64;
        let tables = STEP_BYTES * self.steps.len() as u64 + TABLE_BYTES * self.table.len() as u64;
        self.bytes + lists + tables
    }

    /// Frees all states except `kept`, and forgets all steps.
    pub(super) fn collect(&mut self, kept: impl Iterator<Item = StateId>) {
        let mut is_kept = vec![false; self.entries.len()];
        for id in kept {
            is_kept[id as usize] = true;
        }
        self.spare = None;
        self.steps = HashMap::new();
        self.successors = Vec::new();
        self.table.retain(|&mut id| is_kept[id as usize]);
        for (place, is_kept) in self.entries.iter_mut().zip(&is_kept) {
            if let Some(freed) = place.take_if(|_| !is_kept) {
                self.bytes -= freed.bytes;
            }
        }

        // The lowest numbers are used first, so that the end of the list becomes empty.
        self.entries.truncate(is_kept.iter().rposition(|&is_kept| is_kept).map_or(0, |at| at + 1));
        self.entries.shrink_to_fit();
        let ids = (0..self.entries.len() as StateId).rev();
        self.free = ids.filter(|&id| !is_kept[id as usize]).collect();
        self.table.shrink_to_fit(|&id| entry(&self.entries, id).hash);
    }
}

fn entry<S>(entries: &[Option<Entry<S>>], id: StateId) -> &Entry<S> {
    entries[id as usize].as_ref().expect("a collection keeps the states that are in use")
}

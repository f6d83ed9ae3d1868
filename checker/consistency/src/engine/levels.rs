//! The configurations of a search, by *level*: the number of calls that have completed before them.

use std::collections::VecDeque;
use std::hash::BuildHasher;
use std::rc::Rc;

use hashbrown::{DefaultHashBuilder, HashMap, HashTable};

use super::ActionId;
use super::states::StateId;
use crate::hash::spread;
use crate::history::{Operation, Rank};

/// What a search needs to know about the calls of a history.
pub(super) struct Layout {
    /// The calls that complete, ordered by completion.
    pub completed: Vec<u32>,
    /// For each call that completes, the number of its bits in a [`Draft`]. Calls that overlap have
    /// different ones.
    slots: Vec<u32>,
    /// For each call, whether another one has the same action.
    pub is_repeated: Vec<bool>,
    /// Number of words that have a bit for each slot.
    words: usize,
    /// The groups of equal indeterminate calls, ordered by first invocation.
    pub kinds: Vec<Kind>,
}

/// Equal indeterminate calls. They can be exchanged, so they are taken in the order of invocation.
pub(super) struct Kind {
    pub action: ActionId,
    pub members: Vec<u32>,
    /// The bit of the first member in [`Taken`]; the others follow it.
    first_bit: usize,
}

/// The indeterminate calls that have taken effect, as bits. Words at the end may be missing.
#[derive(Clone, Default)]
pub(super) struct Taken(Rc<[u64]>);

/// A call between its invocation and its completion.
#[derive(Clone, Copy)]
pub(super) struct Open {
    pub call: u32,
    pub action: ActionId,
    pub slot: u32,
}

/// A configuration outside a level. An open call is *done* if it need not take effect any more, and
/// *used* if it has changed the state. So a call that is done but not used may still take effect.
#[derive(Clone)]
pub(super) struct Draft {
    pub node: Node,
    /// A bit for each slot that is done, and then one for each that is used.
    bits: Vec<u64>,
}

/// A configuration without its open calls.
#[derive(Clone)]
pub(super) struct Node {
    pub state: StateId,
    pub taken: Taken,
    /// The number of its last step in the trail.
    pub trail: u32,
    /// Number of alternatives to the indeterminate calls that it has taken since the search last
    /// reached a new level.
    pub alternatives: u32,
}

/// The configurations before one completion.
pub(super) struct Level {
    /// The rank of the completion.
    pub now: Rank,
    /// The open calls, ordered by completion. So the first one completes now.
    pub open: Vec<Open>,
    /// Number of calls, and of kinds, that were invoked before.
    pub invoked: usize,
    pub kinds: usize,
    rows: Vec<Row>,
    bits: Vec<u64>,
    /// Finds the rows by their state and the calls that are done. Has no dominated row.
    table: HashTable<u32>,
}

struct Row {
    node: Node,
    hash: u32,
    is_dominated: bool,
}

/// Consecutive levels, up to the highest that the search has reached.
pub(super) struct Levels {
    /// The number of the first one.
    pub first: usize,
    all: VecDeque<Level>,
    hasher: DefaultHashBuilder,
    /// An upper bound of their memory.
    pub bytes: u64,
}

/// Memory for a level with its smallest lists, and for a row in a table that is just growing.
const LEVEL_BYTES: usize = 2 * size_of::<Level>() + 384;
const TABLE_BYTES: usize = 20;

impl Layout {
    pub(super) fn new(calls: &[Operation<ActionId>]) -> Layout {
        let call = |index: u32| &calls[index as usize];
        let all = 0..calls.len() as u32;
        let mut completed: Vec<u32> = all.filter(|&at| !call(at).is_indeterminate()).collect();
        completed.sort_unstable_by_key(|&index| call(index).complete);

        let mut slots = vec![0; calls.len()];
        let mut free = Vec::new();
        let mut count = 0;
        let mut closing = completed.iter().peekable();
        let mut kinds: Vec<Kind> = Vec::new();
        let mut kind_of: HashMap<ActionId, usize> = HashMap::new();
        for (index, one) in calls.iter().enumerate() {
            if one.is_indeterminate() {
                let kind = *kind_of.entry(one.action).or_insert(kinds.len());
                if kind == kinds.len() {
                    kinds.push(Kind { action: one.action, members: Vec::new(), first_bit: 0 });
                }
                kinds[kind].members.push(index as u32);
                continue;
            }
            while let Some(&closed) = closing.next_if(|&&at| call(at).complete < one.invoke) {
                free.push(slots[closed as usize]);
            }
            slots[index] = free.pop().unwrap_or(count);
            count = count.max(slots[index] + 1);
        }

        let mut bits = 0;
        for kind in &mut kinds {
            kind.first_bit = bits;
            bits += kind.members.len();
        }
        let mut counts: HashMap<ActionId, u32> = HashMap::with_capacity(calls.len());
        for call in calls {
            *counts.entry(call.action).or_default() += 1;
        }
        let is_repeated = calls.iter().map(|call| counts[&call.action] > 1).collect();
        Layout { completed, slots, is_repeated, words: count.div_ceil(64) as usize, kinds }
    }
}

impl Taken {
    /// Number of members of `kind` that have taken effect.
    pub(super) fn of(&self, kind: &Kind) -> usize {
        let has = |bit: usize| self.0.get(bit / 64).is_some_and(|word| word >> (bit % 64) & 1 == 1);
        (0..kind.members.len()).take_while(|member| has(kind.first_bit + member)).count()
    }

    /// The same calls, and the member of `kind` at this index.
    pub(super) fn with(&self, kind: &Kind, member: usize) -> Taken {
        let bit = kind.first_bit + member;
        let word =
            |at: usize| self.0.get(at).unwrap_or(&0) | u64::from(at == bit / 64) << (bit % 64);
        Taken((0..self.0.len().max(bit / 64 + 1)).map(word).collect())
    }

    pub(super) fn count(&self) -> u32 {
        self.0.iter().map(|word| word.count_ones()).sum()
    }

    fn is_subset(&self, other: &Taken) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
            || self.0.len() <= other.0.len() && is_subset(&self.0, &other.0)
    }

    fn memory_bytes(&self) -> usize {
        if self.0.is_empty() { 0 } else { size_of_val(&*self.0) + 32 }
    }
}

impl Draft {
    /// A configuration in which no open call is done.
    pub(super) fn new(node: Node, layout: &Layout) -> Draft {
        Draft { node, bits: vec![0; 2 * layout.words] }
    }

    pub(super) fn is_done(&self, slot: u32) -> bool {
        self.bits[slot as usize / 64] >> (slot % 64) & 1 == 1
    }

    pub(super) fn is_used(&self, slot: u32) -> bool {
        self.bits[self.used(slot)] >> (slot % 64) & 1 == 1
    }

    pub(super) fn set_done(&mut self, slot: u32) {
        self.bits[slot as usize / 64] |= 1 << (slot % 64);
    }

    pub(crate) fn set_used(&mut self, slot: u32) {
        self.set_done(slot);
        let word = self.used(slot);
        self.bits[word] |= 1 << (slot % 64);
    }

    /// Frees the slot of a call that has completed.
    pub(super) fn close(&mut self, slot: u32) {
        for word in [slot as usize / 64, self.used(slot)] {
            self.bits[word] &= !(1 << (slot % 64));
        }
    }

    pub(crate) fn copy_from(&mut self, other: &Draft) {
        self.node.clone_from(&other.node);
        self.bits.copy_from_slice(&other.bits);
    }

    fn used(&self, slot: u32) -> usize {
        self.bits.len() / 2 + slot as usize / 64
    }
}

impl Levels {
    pub(super) fn new() -> Levels {
        Levels { first: 0, all: VecDeque::new(), hasher: DefaultHashBuilder::default(), bytes: 0 }
    }

    /// The number of the next level to add.
    pub(super) fn end(&self) -> usize {
        self.first + self.all.len()
    }

    pub(super) fn get(&self, level: usize) -> &Level {
        &self.all[level - self.first]
    }

    /// Adds the level before the next completion.
    pub(super) fn extend(&mut self, calls: &[Operation<ActionId>], layout: &Layout) {
        let now = calls[layout.completed[self.end()] as usize].complete;
        let last = self.all.back();
        let mut open = Vec::with_capacity(last.map_or(0, |last| last.open.len() + 1));
        open.extend(last.iter().flat_map(|last| &last.open[1..]));
        let mut invoked = last.map_or(0, |last| last.invoked);
        while let Some(call) = calls.get(invoked).filter(|call| call.invoke < now) {
            if !call.is_indeterminate() {
                let is_earlier = |other: &Open| calls[other.call as usize].complete < call.complete;
                let slot = layout.slots[invoked];
                let new = Open { call: invoked as u32, action: call.action, slot };
                open.insert(open.partition_point(is_earlier), new);
            }
            invoked += 1;
        }

        let kinds = layout.kinds.partition_point(|kind| (kind.members[0] as usize) < invoked);
        let table = HashTable::new();
        let level = Level { now, open, invoked, kinds, rows: Vec::new(), bits: Vec::new(), table };
        self.bytes += level.memory_bytes();
        self.all.push_back(level);
    }

    /// Adds `draft` to a level, and returns its row. `None` if a configuration *dominates* it: one
    /// that differs only in that it has more calls left to use. Marks those that `draft` dominates.
    pub(super) fn insert(&mut self, level: usize, draft: &Draft) -> Option<u32> {
        let Level { rows, bits, table, .. } = &mut self.all[level - self.first];
        let width = draft.bits.len();
        let (done, used) = draft.bits.split_at(width / 2);
        let hash = self.hasher.hash_one((draft.node.state, done)) as u32;

        let mut dominated = Vec::new();
        for &index in table.iter_hash(spread(hash)) {
            let row = &rows[index as usize];
            let (its_done, its_used) = bits[index as usize * width..][..width].split_at(width / 2);
            if row.node.state != draft.node.state || its_done.iter().ne(done) {
                continue;
            }
            if is_subset(its_used, used) && row.node.taken.is_subset(&draft.node.taken) {
                return None;
            }
            if is_subset(used, its_used) && draft.node.taken.is_subset(&row.node.taken) {
                dominated.push(index);
            }
        }
        for index in dominated {
            rows[index as usize].is_dominated = true;
            let entry = table.find_entry(spread(hash), |&other| other == index);
            entry.expect("it was found there").remove();
        }

        let index = rows.len() as u32;
        rows.push(Row { node: draft.node.clone(), hash, is_dominated: false });
        bits.extend_from_slice(&draft.bits);
        table.insert_unique(spread(hash), index, |&other| spread(rows[other as usize].hash));
        self.bytes += (row_bytes(width) + draft.node.taken.memory_bytes()) as u64;
        Some(index)
    }

    /// Copies a configuration to `draft`. Returns false if it is dominated.
    pub(super) fn load(&self, level: usize, index: u32, draft: &mut Draft) -> bool {
        let level = self.get(level);
        let row = &level.rows[index as usize];
        let width = draft.bits.len();
        draft.node.clone_from(&row.node);
        draft.bits.copy_from_slice(&level.bits[index as usize * width..][..width]);
        !row.is_dominated
    }

    /// Frees the levels before `level`. The last one stays, because the next is made from it.
    pub(crate) fn forget_before(&mut self, level: usize) {
        while self.first < level && self.all.len() > 1 {
            self.all.pop_front();
            self.first += 1;
        }
        self.all.shrink_to_fit();
        self.bytes = self.all.iter().map(Level::memory_bytes).sum();
    }

    pub(super) fn nodes(&mut self) -> impl Iterator<Item = &mut Node> {
        self.all.iter_mut().flat_map(|level| &mut level.rows).map(|row| &mut row.node)
    }
}

impl Level {
    fn memory_bytes(&self) -> u64 {
        let shared =
            |row: &Row| row.node.taken.memory_bytes().div_ceil(Rc::strong_count(&row.node.taken.0));
        let taken: usize = self.rows.iter().map(shared).sum();
        let rows = self.rows.len() * row_bytes(0) + 2 * size_of_val(&self.bits[..]);
        (LEVEL_BYTES + 2 * size_of_val(&self.open[..]) + rows + taken) as u64
    }
}

/// Memory for a row with this number of words. A list may be half empty.
fn row_bytes(words: usize) -> usize {
    2 * (size_of::<Row>() + words * size_of::<u64>()) + TABLE_BYTES
}

fn is_subset(part: &[u64], whole: &[u64]) -> bool {
    part.iter().zip(whole).all(|(part, whole)| part & !whole == 0)
}

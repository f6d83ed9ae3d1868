//! The open operations at each completion of a history.

use std::hash::Hash;

use hashbrown::HashMap;

use super::super::spec::{Effect, Spec};
use super::frontier::Layout;
use crate::history::{Operation, Rank};

/// An operation between its invocation and its completion.
#[derive(Clone, Copy, Debug)]
pub(super) struct Open {
    /// The index of the operation in the history.
    pub(super) operation: u32,
    /// The number of the bits that describe the operation in a configuration; see [`Layout`].
    pub(super) slot: usize,
    pub(super) effect: Effect,
}

impl Open {
    /// Whether the operation never changes the state.
    pub(super) fn is_observer(&self) -> bool {
        self.effect == Effect::None
    }

    /// Whether the operation is possible in every state, and may change it.
    pub(super) fn is_blind(&self) -> bool {
        self.is_overwrite() || self.effect == Effect::Blind
    }

    /// Whether the operation always leads to the same state.
    pub(super) fn is_overwrite(&self) -> bool {
        self.effect == Effect::Overwrite
    }
}

/// A group of equal indeterminate operations. After their invocation, they can be exchanged.
pub(super) struct Kind {
    /// The indexes of the operations in the history, ascending. They are used in this order.
    pub(super) members: Vec<u32>,
    /// The last rank at which the effect of a member can matter.
    until: Rank,
    pub(super) is_overwrite: bool,
}

/// A [`Kind`] of which a member has been invoked, and that can still matter.
#[derive(Clone, Copy)]
pub(super) struct Live {
    /// The index in [`Window::kinds`].
    pub(super) kind: usize,
    /// Number of members that have been invoked.
    pub(super) invoked: usize,
    /// The number of the word that describes the kind in a configuration; see [`Layout`].
    pub(super) slot: usize,
}

/// Steps through the completions of a history.
pub(super) struct Window<'a, A> {
    operations: &'a [Operation<A>],
    /// Indexes of the completed operations, ordered by completion.
    pub(super) completed: Vec<u32>,
    /// The groups of equal indeterminate operations that can matter, ordered by first invocation.
    pub(super) kinds: Vec<Kind>,
    /// For each indeterminate operation, the index of its kind, or `NO_KIND` if it never matters.
    kind_of: Vec<u32>,
    pub(super) at: Position,
}

/// A position in a history.
#[derive(Clone)]
pub(super) struct Position {
    /// The index of the first operation that [`Window::admit`] has not reached.
    next: usize,
    /// The open operations, ordered by completion.
    pub(super) open: Vec<Open>,
    free_slots: Vec<usize>,
    /// The first kind without an invoked member.
    next_kind: usize,
    /// The kinds that can take effect, in the order of [`Window::kinds`].
    pub(super) live: Vec<Live>,
    free_kind_slots: Vec<usize>,
}

const NO_KIND: u32 = u32::MAX;

impl<'a, A: Clone + Eq + Hash> Window<'a, A> {
    /// Creates a window before the first event of `operations`. `until`: from [`Spec::prepare`].
    pub(super) fn new(
        spec: &impl Spec<Action = A>,
        operations: &'a [Operation<A>],
        until: &[Rank],
    ) -> Self {
        let mut completed: Vec<u32> = (0..operations.len() as u32)
            .filter(|&index| !operations[index as usize].is_indeterminate())
            .collect();
        completed.sort_unstable_by_key(|&index| operations[index as usize].complete);
        let operation = |index: u32| &operations[index as usize];
        let slots = most_at_once(
            completed.iter().map(|&index| (operation(index).invoke, operation(index).complete)),
        );
        let (kinds, kind_of) = kinds(spec, operations, until);
        let kind_slots =
            most_at_once(kinds.iter().map(|kind| (operation(kind.members[0]).invoke, kind.until)));
        let at = Position {
            next: 0,
            open: Vec::new(),
            free_slots: (0..slots).rev().collect(),
            next_kind: 0,
            live: Vec::new(),
            free_kind_slots: (0..kind_slots).rev().collect(),
        };
        Window { operations, completed, kinds, kind_of, at }
    }

    /// The layout of the configurations. Correct only before the first call of [`Self::admit`].
    pub(super) fn layout(&self) -> Layout {
        Layout::new(self.at.free_slots.len(), self.at.free_kind_slots.len())
    }

    /// Opens all operations that were invoked before the completion at `now`.
    /// Returns the slots of the kinds that cannot matter any more.
    pub(super) fn admit(&mut self, spec: &impl Spec<Action = A>, now: Rank) -> Vec<usize> {
        let (kinds, at) = (&self.kinds, &mut self.at);
        let is_over = |live: &mut Live| kinds[live.kind].until < now;
        let over: Vec<usize> = at.live.extract_if(.., is_over).map(|live| live.slot).collect();
        at.free_kind_slots.extend(&over);
        while let Some(operation) = self.operations.get(at.next).filter(|op| op.invoke < now) {
            let kind = self.kind_of[at.next] as usize;
            if !operation.is_indeterminate() {
                at.open(spec, self.operations);
            } else if kind == at.next_kind {
                at.next_kind += 1;
                if kinds[kind].until >= now {
                    let slot = at.free_kind_slots.pop().expect("there are enough for all kinds");
                    at.live.push(Live { kind, invoked: 1, slot });
                }
            } else if let Ok(known) = at.live.binary_search_by_key(&kind, |live| live.kind) {
                at.live[known].invoked += 1;
            }
            at.next += 1;
        }
        over
    }

    /// Closes the operation that completes first.
    pub(super) fn close(&mut self) {
        self.at.free_slots.push(self.at.open.remove(0).slot);
    }
}

impl Position {
    /// Opens the next operation.
    fn open<A>(&mut self, spec: &impl Spec<Action = A>, operations: &[Operation<A>]) {
        let operation = &operations[self.next];
        let place = self.open.partition_point(|other| {
            operations[other.operation as usize].complete < operation.complete
        });
        let open = Open {
            operation: self.next as u32,
            slot: self.free_slots.pop().expect("there are enough slots for all open operations"),
            effect: spec.effect(&operation.action),
        };
        self.open.insert(place, open);
    }
}

/// Returns the kinds of indeterminate operations that can matter, ordered by first invocation, and
/// the kind of each operation.
fn kinds<A: Clone + Eq + Hash>(
    spec: &impl Spec<Action = A>,
    operations: &[Operation<A>],
    until: &[Rank],
) -> (Vec<Kind>, Vec<u32>) {
    let mut kinds: Vec<Kind> = Vec::new();
    let mut kind_of = vec![NO_KIND; operations.len()];
    let mut numbers: HashMap<A, u32> = HashMap::new();
    for (index, operation) in operations.iter().enumerate() {
        let until = until[index];
        if !operation.is_indeterminate() || until < operation.invoke {
            continue;
        }
        let kind = *numbers.entry(spec.representative(&operation.action)).or_insert_with(|| {
            let is_overwrite = spec.effect(&operation.action) == Effect::Overwrite;
            kinds.push(Kind { members: Vec::new(), until, is_overwrite });
            (kinds.len() - 1) as u32
        });
        kinds[kind as usize].members.push(index as u32);
        kind_of[index] = kind;
    }
    (kinds, kind_of)
}

/// Returns the largest number of closed intervals that overlap at one moment.
fn most_at_once(intervals: impl Iterator<Item = (Rank, Rank)>) -> usize {
    let (mut starts, mut ends): (Vec<Rank>, Vec<Rank>) = intervals.unzip();
    starts.sort_unstable();
    ends.sort_unstable();
    let mut ended = 0;
    let mut most = 0;
    for (index, start) in starts.iter().enumerate() {
        while ends[ended] < *start {
            ended += 1;
        }
        most = most.max(index + 1 - ended);
    }
    most
}

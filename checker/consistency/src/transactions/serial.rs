//! Decides strict serializability by a search, if values repeat, so that reads show no dependencies.
//!
//! Transactions are strictly serializable if they are linearizable as calls of one object, whose state is
//! the value of each key. Keys that no transaction connects are objects of their own.

use std::collections::BTreeMap;

use hashbrown::HashMap;

use super::replay::Moment;
use crate::bounds::{Bounds, Limit, Unproven};
use crate::engine::{self, ActionId, Budget, Decision, Machine, Placed, Stop};
use crate::history::transactions::{Access, Key, Outcome, Transactions};
use crate::history::{Operation, Rank, Value};

pub(super) enum Searched {
    Holds(Vec<Moment>),
    Violated(Impasse),
    Unknown(Limit),
}

/// A transaction that cannot be placed, with the longest legal order of those that are connected to it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Impasse {
    pub(crate) members: Vec<u32>,
    /// These have indexes into `members`.
    pub(crate) offending: u32,
    pub(crate) order: Vec<Placed>,
}

/// Some transactions as calls of one object. The number of an action is the index of its first call.
pub(crate) struct Registers {
    /// The keys, in the order in which a state has their values.
    pub keys: Vec<Key>,
    /// The steps of each call, with the index of their key.
    steps: Vec<Vec<(usize, Step)>>,
    pub calls: Vec<Operation<ActionId>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Step {
    Read(Value),
    Write(Value),
}

/// Stands for all values that no transaction reads any more, so that states do not differ in them.
const UNREAD: Value = Value(u32::MAX);

pub(super) fn search(transactions: &Transactions, bounds: &Bounds) -> Result<Searched, Unproven> {
    let budget = &mut Budget::new(bounds);
    let last_reads = last_reads(transactions);
    let is_read = |key, value, from| last_reads.get(&(key, value)).is_some_and(|&last| last > from);
    let mut exceeded = None;
    // Each transaction, with the earliest moment at which it can take effect in its order.
    let mut moments: Vec<(Rank, u32)> = Vec::new();
    for members in components(transactions) {
        let mut registers = Registers::new(transactions, &members, is_read);
        let calls = std::mem::take(&mut registers.calls);
        let initial = registers.initial();
        match engine::decide(&mut registers, &initial, &calls, budget)? {
            Decision::Unknown(undecided) => exceeded = exceeded.or(Some(undecided.limit)),
            Decision::Valid(order) => {
                let mut moment = Rank(0);
                for index in order {
                    moment = moment.max(calls[index as usize].invoke);
                    moments.push((moment, members[index as usize]));
                }
            }
            Decision::Invalid(violation) => {
                let order = violation.order.iter().map(|placed| Placed::new(placed.call));
                let offending = violation.offending;
                return Ok(Searched::Violated(Impasse {
                    members,
                    offending,
                    order: order.collect(),
                }));
            }
        }
    }
    if let Some(limit) = exceeded {
        return Ok(Searched::Unknown(limit));
    }
    moments.sort_by_key(|&(moment, _)| moment);
    let schedule = moments.into_iter().flat_map(|(_, at)| [Moment::Start(at), Moment::End(at)]);
    Ok(Searched::Holds(schedule.collect()))
}

impl Impasse {
    /// The transaction that cannot be placed.
    pub fn transaction(&self) -> u32 {
        self.members[self.offending as usize]
    }
}

impl Registers {
    /// `is_read`: whether a transaction that completes after a rank reads a value of a key.
    pub(crate) fn new(
        transactions: &Transactions,
        members: &[u32],
        is_read: impl Fn(Key, Value, Rank) -> bool,
    ) -> Registers {
        let mut registers = Registers { keys: Vec::new(), steps: Vec::new(), calls: Vec::new() };
        let mut places = HashMap::new();
        let mut actions = HashMap::new();
        for (index, &member) in (0..).zip(members) {
            let recorded = &transactions.all[member as usize];
            let steps = transactions.steps_of(member).iter().map(|step| {
                let place = *places.entry(step.key).or_insert_with(|| {
                    registers.keys.push(step.key);
                    registers.keys.len() - 1
                });
                let step = match step.access {
                    Access::Write(value) if is_read(step.key, value, recorded.invoke) => {
                        Step::Write(value)
                    }
                    Access::Write(_) => Step::Write(UNREAD),
                    Access::Read(value) => Step::Read(value),
                    Access::ReadOther(_) => unreachable!("mismatches have their own search"),
                    Access::ReadList { .. } => unreachable!("only registers repeat values"),
                };
                (place, step)
            });
            let steps = Vec::from_iter(steps);
            registers.calls.push(Operation {
                process: recorded.process,
                invoke: recorded.invoke,
                complete: recorded.complete,
                action: *actions.entry(steps.clone()).or_insert(index),
            });
            registers.steps.push(steps);
        }
        registers
    }

    pub(crate) fn initial(&self) -> Vec<Value> {
        vec![Value::MISSING; self.keys.len()]
    }

    /// `state` after the writes of an action. `None` if it has none.
    fn written(&self, state: &[Value], action: ActionId) -> Option<Vec<Value>> {
        let mut after = None;
        for &(place, step) in &self.steps[action as usize] {
            if let Step::Write(value) = step {
                after.get_or_insert_with(|| state.to_vec())[place] = value;
            }
        }
        after
    }

    /// For each read of an action, the value that it finds in `state`, and the recorded one.
    fn reads(&self, state: &[Value], action: ActionId) -> impl Iterator<Item = (Value, Value)> {
        let steps = &self.steps[action as usize];
        steps.iter().enumerate().filter_map(|(index, &(place, step))| {
            let Step::Read(recorded) = step else { return None };
            let own = steps[..index].iter().rev().find_map(|&(other, step)| match step {
                Step::Write(value) if other == place => Some(value),
                _ => None,
            });
            Some((own.unwrap_or(state[place]), recorded))
        })
    }
}

impl Machine for Registers {
    type State = Vec<Value>;
    type Output = Vec<Value>;
    type Error = !;

    fn successors(
        &mut self,
        state: &Vec<Value>,
        actions: &[ActionId],
        _: &mut Option<Vec<Value>>,
        mut found: impl FnMut(usize, Option<Vec<Value>>),
    ) -> Result<(), Stop<!>> {
        for (index, &action) in actions.iter().enumerate() {
            if self.reads(state, action).all(|(value, recorded)| value == recorded) {
                found(index, self.written(state, action));
            }
        }
        Ok(())
    }

    fn effects(
        &mut self,
        state: &Vec<Value>,
        action: ActionId,
    ) -> Result<Vec<Vec<Value>>, Stop<!>> {
        Ok(Vec::from_iter(self.written(state, action)))
    }

    fn outputs(
        &mut self,
        state: &Vec<Value>,
        action: ActionId,
    ) -> Result<Vec<Vec<Value>>, Stop<!>> {
        Ok(vec![self.reads(state, action).map(|(value, _)| value).collect()])
    }

    fn is_observer(&self, action: ActionId) -> bool {
        self.steps[action as usize].iter().all(|(_, step)| matches!(step, Step::Read(_)))
    }
}

/// For each key and value, the last completion of a transaction that read it.
fn last_reads(transactions: &Transactions) -> HashMap<(Key, Value), Rank> {
    let mut last = HashMap::new();
    for (at, transaction) in (0..).zip(&transactions.all) {
        for step in transactions.steps_of(at) {
            if let Access::Read(value) = step.access {
                let known = last.entry((step.key, value)).or_insert(transaction.complete);
                *known = transaction.complete.max(*known);
            }
        }
    }
    last
}

/// The transactions that may have committed, in groups that share no key.
fn components(transactions: &Transactions) -> impl Iterator<Item = Vec<u32>> {
    fn root(parents: &mut [u32], mut key: u32) -> u32 {
        while parents[key as usize] != key {
            parents[key as usize] = parents[parents[key as usize] as usize];
            key = parents[key as usize];
        }
        key
    }

    let all = (0..).zip(&transactions.all);
    let members = all.filter_map(|(at, one)| (one.outcome != Outcome::Aborted).then_some(at));
    let mut parents = Vec::from_iter(0..transactions.keys.len() as u32);
    for pair in members.clone().flat_map(|at| transactions.steps_of(at).windows(2)) {
        let first = root(&mut parents, pair[0].key.0);
        let second = root(&mut parents, pair[1].key.0);
        parents[second as usize] = first;
    }

    let mut groups: BTreeMap<Option<u32>, Vec<u32>> = BTreeMap::new();
    for at in members {
        let first = transactions.steps_of(at).first();
        groups.entry(first.map(|step| root(&mut parents, step.key.0))).or_default().push(at);
    }
    groups.into_values()
}

//! A lock with fencing tokens. It may expire at any time, and go to another client while the first
//! one still relies on it. A resource is safe nevertheless if it refuses old tokens. That needs the
//! first two rules:
//!
//! 1. Each acquire returns a higher token than all before it.
//! 2. A release succeeds only if no other client has acquired the lock meanwhile.
//! 3. A lock lasts as long as its lease: no release finds the lock gone and the lease alive.
//!
//! The tokens give the only possible order. Source: Kleppmann 2016, "How to do distributed locking".

use std::collections::HashMap;

use super::causes::Cause;
use super::rules::{CallOf, Calls, Contradiction, Decision, Object};
use crate::history::objects::{Data, Done, Function, ObjectHistory};
use crate::history::{Operation, Values};
use crate::specification::SequentialSpec;

#[derive(Clone, Default, PartialEq, Hash, Debug)]
pub(super) struct Fenced {
    /// The process that acquired the lock last, unless it has released it.
    holder: Option<u64>,
    /// The highest token so far.
    token: Option<i64>,
}

/// An operation, with its process.
#[derive(Clone, PartialEq, Hash, Debug)]
pub(super) enum Op {
    Acquire(u64),
    Release(u64),
    /// A release that found the lock gone, and its lease alive.
    Lose,
}

/// Whether any acquire of `history` returned a token, or any release found its lock lost.
pub(super) fn has_tokens(history: &ObjectHistory) -> bool {
    history.operations.iter().any(|operation| {
        let Done { function, data } = &operation.action;
        Fenced::FUNCTIONS.contains(function) && *data != Data::Nil
    })
}

impl SequentialSpec for Fenced {
    type Op = Op;
    /// The token of an acquire.
    type Ret = Option<i64>;

    fn invoke(&mut self, _: &Op) -> Option<i64> {
        None
    }

    fn is_valid_step(&mut self, op: &Op, token: &Option<i64>) -> bool {
        match *op {
            Op::Acquire(process) => {
                self.holder = Some(process);
                token.is_none() || std::mem::replace(&mut self.token, *token) < *token
            }
            Op::Release(process) => self.holder.take() == Some(process),
            Op::Lose => false,
        }
    }
}

impl Object for Fenced {
    const FUNCTIONS: &'static [Function] = &[Function::Acquire, Function::Release];

    fn calls(
        operation: &Operation<Done>,
        _: &ObjectHistory,
        values: &Values,
    ) -> Result<Vec<(Op, Option<i64>)>, String> {
        let process = operation.process;
        Ok(match (operation.action.function, &operation.action.data) {
            // No result can depend on it, because the lock may also expire.
            _ if operation.is_indeterminate() => Vec::new(),
            (Function::Release, Data::One(_)) => vec![(Op::Lose, None)],
            (Function::Release, _) => vec![(Op::Release(process), None)],
            (_, Data::One(token)) => vec![(Op::Acquire(process), values.integer(*token))],
            _ => vec![(Op::Acquire(process), None)],
        })
    }

    fn decide(calls: &Calls<'_, Self>) -> Decision<Self> {
        let losses = losses(calls);
        if !losses.is_empty() {
            return Decision::Impossible(losses);
        }
        let Some(mut holdings) = holdings(calls) else {
            return stray_release(calls)
                .map_or(Decision::Open, |one| Decision::Impossible(vec![one]));
        };
        holdings.sort_by_key(|holding| holding.token);
        let mut found: Vec<(u64, Contradiction<Fenced>)> = Vec::new();
        // Of the holdings with higher tokens, the one whose acquire completed first.
        let mut first: Option<&Holding> = None;
        for (at, holding) in holdings.iter().enumerate().rev() {
            let twin = holdings.get(at + 1).filter(|next| next.token == holding.token);
            let conflict = twin.or(first).and_then(|other| conflict(calls, holding, other));
            found.extend(conflict.map(|conflict| (calls.end(holding.acquire), conflict)));
            let is_earlier =
                |first: &&Holding| calls.end(first.acquire) < calls.end(holding.acquire);
            first = first.filter(is_earlier).or(Some(holding));
        }
        if found.is_empty() {
            let order =
                holdings.iter().flat_map(|one| [one.acquire].into_iter().chain(one.release));
            return Decision::Legal(Some(order.map(|at| at as u32).collect()));
        }
        found.sort_by_key(|(end, _)| *end);
        Decision::Impossible(found.into_iter().map(|(_, conflict)| conflict).collect())
    }

    fn describe(op: &Op, token: &Option<i64>, _: &Values) -> [String; 2] {
        let call = if matches!(op, Op::Acquire(_)) { "acquire" } else { "release" };
        let plain = if *op == Op::Lose { "lost" } else { "ok" };
        [String::from(call), token.map_or(String::from(plain), |token| format!("token {token}"))]
    }
}

/// A token, and the indexes of the calls that got it and gave it back.
struct Holding {
    token: i64,
    acquire: usize,
    release: Option<usize>,
}

/// Returns all holdings. `None` if an acquire has no token, or a release no acquire.
fn holdings(calls: &Calls<'_, Fenced>) -> Option<Vec<Holding>> {
    let (mut holdings, mut held) = (Vec::<Holding>::new(), HashMap::new());
    for (at, call) in calls.all.iter().enumerate() {
        match call.op {
            Op::Acquire(process) => {
                held.insert(process, holdings.len());
                holdings.push(Holding { token: call.completed?.1?, acquire: at, release: None });
            }
            Op::Release(process) => holdings[held.remove(&process)?].release = Some(at),
            Op::Lose => return None,
        }
    }
    Some(holdings)
}

/// Finds the releases that found their lock gone, each with its acquire.
fn losses(calls: &Calls<'_, Fenced>) -> Vec<Contradiction<Fenced>> {
    let mut latest: HashMap<u64, usize> = HashMap::new();
    let loss = |(at, call): (usize, &CallOf<Fenced>)| {
        let (process, before) = (calls.values.who(call.process), latest.insert(call.process, at));
        (call.op == Op::Lose).then(|| {
            let sentence =
                format!("lost lock: process {process} lost it before its lease had ended");
            calls.contradiction(Cause::LostLock, sentence, before.into_iter().chain([at]).collect())
        })
    };
    calls.all.iter().enumerate().filter_map(loss).collect()
}

/// Finds a release by a process that has not acquired the lock since its last release.
fn stray_release(calls: &Calls<'_, Fenced>) -> Option<Contradiction<Fenced>> {
    let mut latest: HashMap<u64, usize> = HashMap::new();
    calls.all.iter().enumerate().find_map(|(at, call)| {
        let before = latest.insert(call.process, at);
        let is_release = |at: usize| matches!(calls.all[at].op, Op::Release(_));
        (is_release(at) && before.is_none_or(is_release)).then(|| {
            let sentence = format!(
                "process {} released a lock that it did not hold",
                calls.values.who(call.process)
            );
            calls.contradiction(
                Cause::ReleaseOfFreeLock,
                sentence,
                before.into_iter().chain([at]).collect(),
            )
        })
    })
}

/// Returns the reason why `one` cannot precede `other`, whose token is not lower.
fn conflict(
    calls: &Calls<'_, Fenced>,
    one: &Holding,
    other: &Holding,
) -> Option<Contradiction<Fenced>> {
    let [(process, token), (rival, higher)] =
        [one, other].map(|holding| (calls.who(holding.acquire), holding.token));
    let is_late = |at: &usize| calls.end(other.acquire) < calls.all[*at].invoked;
    let (cause, sentence, evidence) = if token == higher {
        let sentence = format!("processes {process} and {rival} got the same token {token}");
        (Cause::DuplicateToken, sentence, vec![one.acquire, other.acquire])
    } else if is_late(&one.acquire) {
        let sentence = format!(
            "token went back: process {process} got {token}, although process {rival} had got \
             {higher} before"
        );
        (Cause::TokenWentBack, sentence, vec![other.acquire, one.acquire])
    } else {
        let sentence = format!(
            "processes {process} and {rival} held the lock at the same time: the token {token} was \
             still accepted after {higher} had been granted"
        );
        (
            Cause::TwoHolders,
            sentence,
            vec![one.acquire, other.acquire, one.release.filter(is_late)?],
        )
    };
    Some(calls.contradiction(cause, sentence, evidence))
}

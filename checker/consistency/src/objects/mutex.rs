//! A lock. If each client releases only what it acquired, the rule is that no two clients certainly
//! held the lock at the same time.
//!
//! Other histories need no search either. Acquires and releases alternate, so the function of the next
//! call is known, and of the invoked calls of this function, the one that completes first is the best.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};

use super::causes::Cause;
use super::rules::{Calls, Contradiction, Decision, Object};
use crate::history::objects::{Done, Function, ObjectHistory};
use crate::history::{Operation, Values};
use crate::model::is_refuted;
use crate::specification::SequentialSpec;

/// Whether the lock is held. The client does not matter, because a new process may release what a
/// crashed one acquired.
#[derive(Clone, Default, PartialEq, Hash, Debug)]
pub(super) struct Mutex(bool);

#[derive(Clone, PartialEq, Hash, Debug)]
pub(super) enum Op {
    Acquire,
    Release,
}

impl SequentialSpec for Mutex {
    type Op = Op;
    /// Whether the operation succeeded.
    type Ret = bool;

    fn invoke(&mut self, op: &Op) -> bool {
        let is_held = *op == Op::Acquire;
        std::mem::replace(&mut self.0, is_held) != is_held
    }
}

/// The time in which a client certainly held the lock, and the indexes of its calls.
struct Holding {
    /// The completion of the `acquire`.
    from: u64,
    /// The invocation of the `release`; the maximum if there is none.
    to: u64,
    acquire: usize,
    release: Option<usize>,
}

impl Object for Mutex {
    const FUNCTIONS: &'static [Function] = &[Function::Acquire, Function::Release];

    fn calls(
        operation: &Operation<Done>,
        _: &ObjectHistory,
        _: &Values,
    ) -> Result<Vec<(Op, bool)>, String> {
        let is_acquire = operation.action.function == Function::Acquire;
        Ok(vec![(if is_acquire { Op::Acquire } else { Op::Release }, true)])
    }

    fn decide(calls: &Calls<'_, Self>) -> Decision<Self> {
        let Some(mut holdings) = holdings(calls) else { return alternate(calls) };
        holdings.sort_by_key(|holding| holding.from);
        let (mut found, mut longest): (Vec<Contradiction<Mutex>>, Option<Holding>) = (vec![], None);
        for holding in holdings {
            if let Some(other) = longest.as_ref().filter(|other| holding.from < other.to) {
                let process = |holding: &Holding| calls.who(holding.acquire);
                let (one, two) = (process(other), process(&holding));
                let sentence = format!("processes {one} and {two} held the lock at the same time");
                let evidence = [other.acquire].into_iter().chain(other.release);
                let evidence = evidence.chain([holding.acquire]);
                found.push(calls.contradiction(Cause::TwoHolders, sentence, evidence.collect()));
            }
            longest = longest.filter(|other| other.to > holding.to).or(Some(holding));
        }
        if found.is_empty() { alternate(calls) } else { Decision::Impossible(found) }
    }

    fn describe(op: &Op, _: &bool, _: &Values) -> [String; 2] {
        [if *op == Op::Acquire { "acquire" } else { "release" }, "ok"].map(String::from)
    }
}

/// Orders the calls, or explains the first one that fits nowhere.
fn alternate(calls: &Calls<'_, Mutex>) -> Decision<Mutex> {
    let completed = (0..calls.all.len()).filter(|&at| calls.all[at].completed.is_some());
    let mut completed: Vec<usize> = completed.collect();
    completed.sort_by_key(|&at| calls.end(at));
    let mut invoked = calls.all.iter().enumerate().peekable();
    // The acquires and the releases that may come next.
    let mut open = [BinaryHeap::new(), BinaryHeap::new()];
    let (mut order, mut is_ordered) = (Vec::new(), vec![false; calls.all.len()]);
    for due in completed {
        while let Some((at, call)) = invoked.next_if(|(_, call)| call.invoked < calls.end(due)) {
            open[usize::from(call.op == Op::Release)].push(Reverse((calls.end(at), at)));
        }
        while !is_ordered[due] {
            let Some(Reverse((_, at))) = open[order.len() % 2].pop() else {
                // The counterexample omits the earlier calls, so the second opinion is on all.
                return match is_refuted(Mutex::default(), &calls.all) {
                    true => Decision::Open,
                    false => Decision::Impossible(vec![surplus(calls, &order, due)]),
                };
            };
            is_ordered[at] = true;
            order.push(at);
        }
    }
    Decision::Legal(Some(order.into_iter().map(|at| at as u32).collect()))
}

/// Explains why the call `due` cannot follow `order`, which has all calls of the other function that were
/// invoked before it completed.
fn surplus(calls: &Calls<'_, Mutex>, order: &[usize], due: usize) -> Contradiction<Mutex> {
    let (op, two) = (&calls.all[due].op, calls.who(due));
    let Some((&last, earlier)) = order.split_last() else {
        let sentence =
            format!("release of a free lock: process {two} released it before any acquire");
        return calls.contradiction(Cause::ReleaseOfFreeLock, sentence, vec![due]);
    };
    let (one, start) = (calls.who(last), calls.all[last.min(due)].invoked);
    let is_open = |at: &&usize| calls.all[**at].op != *op && calls.end(**at) > start;
    let (own, other) =
        if *op == Op::Acquire { ("acquires", "release") } else { ("releases", "acquire") };
    let reason = match earlier.iter().filter(is_open).count() {
        0 => format!("there is no {other} between their {own}"),
        1 => format!("other {own} need the only {other} that could lie between theirs"),
        count => format!("other {own} need all {count} {other}s that could lie between theirs"),
    };
    let (cause, sentence, context) = match op {
        Op::Acquire => {
            let next = (last + 1..calls.all.len())
                .find(|&at| calls.all[at].process == calls.all[last].process);
            let is_late = |at: &usize| calls.all[*at].invoked > calls.end(due);
            let release = next.filter(is_late).filter(|&at| calls.all[at].op == Op::Release);
            (
                Cause::TwoHolders,
                format!("two holders: processes {one} and {two} held the lock at the same time"),
                release,
            )
        }
        Op::Release => (
            Cause::ReleaseOfFreeLock,
            format!("release of a free lock: processes {one} and {two} both released it"),
            earlier.last().copied(),
        ),
    };
    let evidence = context.into_iter().chain([last, due]);
    calls.contradiction(cause, format!("{sentence}; {reason}"), evidence.collect())
}

/// Returns the times in which clients held the lock. `None` if a client released a lock that it did
/// not certainly hold, or acquired it twice.
fn holdings(calls: &Calls<'_, Mutex>) -> Option<Vec<Holding>> {
    let mut holdings: Vec<Holding> = Vec::new();
    // The holding of each process; `None` if the outcome of its `acquire` is unknown.
    let mut held: HashMap<u64, Option<usize>> = HashMap::new();
    for (at, call) in calls.all.iter().enumerate() {
        match (&call.op, held.remove(&call.process)) {
            (Op::Acquire, None) => {
                held.insert(call.process, call.completed.map(|_| holdings.len()));
                if let Some((from, _)) = call.completed {
                    holdings.push(Holding { from, to: u64::MAX, acquire: at, release: None });
                }
            }
            (Op::Release, Some(Some(holding))) => {
                (holdings[holding].to, holdings[holding].release) = (call.invoked, Some(at));
            }
            _ => return None,
        }
    }
    Some(holdings)
}

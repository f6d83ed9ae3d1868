//! Accounts among which money moves. A read returns all balances at one moment, so their sum never
//! changes, and none is negative. Stale reads are allowed, as in Jepsen's test.
//!
//! Unless the total is given, it is that of the first read. If this read overlaps a transfer, it
//! may itself be wrong: if most reads find another total, the first read is the violation.

use std::collections::HashMap;

use super::causes::Cause;
use super::rules::{Calls, Contradiction, Decision, Object, unexpected};
use crate::history::objects::{Data, Done, Function, ObjectHistory};
use crate::history::{Operation, Value, Values};
use crate::specification::SequentialSpec;

/// The sum of all balances. `None` before the first read, unless it is given.
#[derive(Clone, Default, PartialEq, Hash, Debug)]
pub(super) struct Bank(pub Option<i128>);

/// The name of an account, or its position if reads return lists.
#[derive(Clone, Copy, PartialEq, Hash, Debug)]
pub(super) enum Account {
    Named(Value),
    At(usize),
}

/// The balance of each account; `None` if it is nil.
type Balances = Vec<(Account, Option<i64>)>;

#[derive(Clone, PartialEq, Hash, Debug)]
pub(super) enum Op {
    /// A transfer: amount, source and destination.
    Transfer(Value, Value, Value),
    Read,
}

impl SequentialSpec for Bank {
    type Op = Op;
    type Ret = Balances;

    fn invoke(&mut self, _: &Op) -> Balances {
        Vec::new()
    }

    fn is_valid_step(&mut self, op: &Op, balances: &Balances) -> bool {
        let total = total(balances);
        let is_right = |(_, balance): &(Account, Option<i64>)| *balance >= Some(0);
        *op != Op::Read
            || balances.iter().all(is_right) && self.0.replace(total).is_none_or(|one| one == total)
    }
}

fn total(balances: &Balances) -> i128 {
    balances.iter().map(|(_, balance)| i128::from(balance.unwrap_or(0))).sum()
}

impl Account {
    fn name(self, values: &Values) -> String {
        match self {
            Account::Named(name) => values.shown(name).to_string(),
            Account::At(position) => position.to_string(),
        }
    }
}

fn spelled(balance: Option<i64>) -> String {
    balance.map_or(String::from("nil"), |balance| balance.to_string())
}

/// Of `reads`, which are ordered by completion, returns the one that shows the initial total. That is the
/// first, unless it saw half a transfer: it overlaps one, no other read agrees, and most agree on another
/// total.
fn reference<'a>(calls: &Calls<'_, Bank>, reads: &[Read<'a>]) -> Option<Read<'a>> {
    let is_whole = |read: &&Read<'a>| read.1.iter().all(|(_, balance)| balance.is_some());
    let mut whole = reads.iter().filter(is_whole);
    let first = *whole.clone().next()?;
    let mut totals: HashMap<i128, usize> = HashMap::new();
    whole.clone().for_each(|read| *totals.entry(total(read.1)).or_default() += 1);
    let (start, end) = (calls.all[first.0].invoked, calls.end(first.0));
    let overlaps = calls
        .all
        .iter()
        .enumerate()
        .any(|(at, call)| call.op != Op::Read && call.invoked < end && start < calls.end(at));
    let usual = whole.find(|read| 2 * totals[&total(read.1)] > reads.len()).copied();
    usual.filter(|_| overlaps && totals[&total(first.1)] == 1).or(Some(first))
}

/// The index of a completed read, and its result.
type Read<'a> = (usize, &'a Balances);

impl Object for Bank {
    const FUNCTIONS: &'static [Function] = &[Function::Transfer, Function::Read];

    fn calls(
        operation: &Operation<Done>,
        _: &ObjectHistory,
        values: &Values,
    ) -> Result<Vec<(Op, Balances)>, String> {
        let done = &operation.action;
        let read = |balances: &mut dyn Iterator<Item = (Account, Value)>| {
            let balances = balances.map(|(account, balance)| match values.integer(balance) {
                None if balance != Value::MISSING => {
                    Err(format!("the balance {} is not a whole number", values.shown(balance)))
                }
                number => Ok((account, number)),
            });
            Ok(vec![(Op::Read, balances.collect::<Result<_, String>>()?)])
        };
        match (done.function, &done.data) {
            (Function::Read, Data::Nil) => Ok(Vec::new()),
            (Function::Read, Data::Map(balances)) => {
                read(&mut balances.iter().map(|&(name, balance)| (Account::Named(name), balance)))
            }
            (Function::Read, Data::Many(balances)) => {
                read(&mut (0..).map(Account::At).zip(balances.iter().copied()))
            }
            (Function::Transfer, Data::Map(fields)) => {
                let field = |name: &str| {
                    let is_named = |field: &&(Value, Value)| {
                        values.shown(field.0).to_string().trim_start_matches(':') == name
                    };
                    let field = fields.iter().find(is_named).map(|field| field.1);
                    field.ok_or_else(|| format!("a transfer without {name}"))
                };
                let transfer = Op::Transfer(field("amount")?, field("from")?, field("to")?);
                Ok(vec![(transfer, Vec::new())])
            }
            (Function::Transfer, _) => Err(unexpected(done, "from, to and amount")),
            _ => Err(unexpected(done, "the balance of each account")),
        }
    }

    fn decide(calls: &Calls<'_, Self>) -> Decision<Self> {
        let reads = calls.all.iter().enumerate().filter(|(_, call)| call.op == Op::Read);
        let reads = reads.filter_map(|(at, call)| Some((at, &call.completed.as_ref()?.1)));
        let mut reads: Vec<Read<'_>> = reads.collect();
        reads.sort_by_key(|&(at, _)| calls.end(at));
        let reference = calls.initial.0.is_none().then(|| reference(calls, &reads)).flatten();
        let right = calls.initial.0.or(reference.map(|(_, balances)| total(balances)));
        let mut found: Vec<Contradiction<Bank>> = Vec::new();
        for &(at, balances) in &reads {
            let (name, total) = (calls.name(at, "read"), total(balances));
            if let Some((account, balance)) = balances.iter().find(|one| one.1 < Some(0)) {
                let (account, balance) = (account.name(calls.values), spelled(*balance));
                let sentence = format!("{name} found {balance} in account {account}");
                found.push(calls.contradiction(Cause::NegativeBalance, sentence, vec![at]));
            } else if let Some(right) = right.filter(|right| *right != total) {
                let cause = if total < right { Cause::MoneyVanished } else { Cause::MoneyAppeared };
                let other = reference.map(|(other, _)| other);
                let source = other.map_or(String::from("but the initial total is"), |other| {
                    format!("and {}", calls.name(other, "read"))
                });
                let sentence = format!(
                    "{cause}: {name} found {total} in all accounts together, {source} {right}"
                );
                found.push(calls.contradiction(
                    cause,
                    sentence,
                    other.into_iter().chain([at]).collect(),
                ));
            }
        }
        if found.is_empty() {
            // Reads may be stale, so any order is legal.
            let is_completed = |at: &u32| calls.all[*at as usize].completed.is_some();
            let all = (0..calls.all.len() as u32).filter(is_completed);
            return Decision::Legal(Some(all.collect()));
        }
        Decision::Impossible(found)
    }

    fn describe(op: &Op, balances: &Balances, values: &Values) -> [String; 2] {
        let shown = |value| values.shown(value);
        match *op {
            Op::Transfer(amount, from, to) => {
                let (amount, from, to) = (shown(amount), shown(from), shown(to));
                [format!("transfer {amount} from {from} to {to}"), String::from("ok")]
            }
            Op::Read => {
                let balances = balances.iter().map(|(account, balance)| {
                    format!("{}: {}", account.name(values), spelled(*balance))
                });
                [String::from("read"), balances.collect::<Vec<String>>().join(", ")]
            }
        }
    }
}

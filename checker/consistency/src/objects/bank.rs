//! Accounts among which money moves. A read returns all balances at one moment, so their sum never
//! changes, and none is negative. Stale reads are allowed, as in Jepsen's test.
//!
//! Unless the total is given, it is that of the first read. If this read overlaps a transfer, it
//! may itself be wrong: if most reads find another total, the first read is the violation.
//!
//! If the opening balances are given, the reads must also fit the transfers; see `opened.rs`.

mod ledger;
mod opened;
mod subset;

use core::fmt::NumBuffer;
use std::collections::{BTreeMap, HashMap};
use std::fmt;

use self::ledger::Ledger;
use self::subset::Effort;
use super::causes::{Cause, Causes};
use super::decide::{Verdict, calls_of, check_by};
use super::rules::{Calls, Contradiction, Decision, Object, unexpected};
use super::weak::Finals;
use crate::bounds::{Bounds, Unproven};
use crate::history::objects::{Data, Done, Function, ObjectHistory};
use crate::history::{Operation, Rank, Shown, Value, Values, spelled};
use crate::specification::SequentialSpec;

/// The balances with which a bank starts.
#[derive(Clone, Debug)]
pub struct Opening {
    balances: BTreeMap<Account, i128>,
    /// Whether the accounts have only positions.
    is_list: bool,
}

/// The transfers of a bank that has become quiet, to test the results of further reads.
pub struct Settlement(Ledger);

#[derive(Clone, Default, PartialEq, Hash, Debug)]
pub(super) struct Bank {
    /// The sum of all balances. `None` before the first read, unless it is given.
    total: Option<i128>,
    /// The balances after all transfers so far, if the opening ones are given.
    balances: Option<BTreeMap<Account, i128>>,
}

/// The name of an account, or its position if reads return lists. JSON has only strings as keys, so
/// `1` and `"1"` are the same account, and so are `:a` and `"a"`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Account {
    Number(i64),
    Name(Box<[u8]>),
}

/// The balance of each account; `None` if it is nil.
type Balances = Vec<(Account, Option<i64>)>;

#[derive(Clone, PartialEq, Hash, Debug)]
pub(super) enum Op {
    Transfer {
        from: Account,
        to: Account,
        amount: i64,
    },
    Read,
    /// A read that must show all transfers before it.
    FreshRead,
}

/// As [`check`](super::decide::check), for a bank that starts with `opening`.
pub fn check_opened(
    opening: &Opening,
    history: &ObjectHistory,
    values: &Values,
    finals: &Finals,
    bounds: &Bounds,
    omitted: &mut Causes,
) -> Result<Result<Verdict, Unproven>, (Rank, String)> {
    let balances = Some(opening.named_as_in(history, values)?);
    let initial = Bank { total: Some(opening.total()), balances };
    check_by(initial, history, values, bounds, omitted, |calls| {
        let decision = Bank::decide(calls);
        let (Decision::Legal(_), Some(opening)) = (&decision, &calls.initial.balances) else {
            return decision;
        };
        let ledger = Ledger::new(opening, &calls.all);
        match opened::violation(calls, &ledger, &reads(calls), finals) {
            Ok(None) => decision,
            Ok(Some(found)) => Decision::Impossible(vec![found]),
            Err(undecided) => Decision::Unknown(undecided),
        }
    })
}

impl Opening {
    /// The accounts from 0 on have these balances.
    pub fn of(balances: &[i64]) -> Opening {
        let accounts = (0..).map(Account::Number);
        let balances = accounts.zip(balances.iter().copied().map(i128::from)).collect();
        Opening { balances, is_list: true }
    }

    /// Reads a list or a map of whole numbers, as [`value`](crate::history::value) returns it. `None` if it
    /// is anything else.
    pub fn parse(bytes: &[u8]) -> Option<Opening> {
        let mut values = Values::new();
        let data = spelled::data(bytes, &mut values)?;
        let mut balances = BTreeMap::new();
        for (account, balance) in balances_in(&data, &values)?.ok()? {
            *balances.entry(account).or_default() += i128::from(balance?);
        }
        Some(Opening { balances, is_list: matches!(data, Data::Many(_)) })
    }

    /// The sum of the balances.
    pub fn total(&self) -> i128 {
        self.balances.values().sum()
    }

    /// The balances under the names that `history` has for the accounts. Fails if these cannot be matched.
    fn named_as_in(
        &self,
        history: &ObjectHistory,
        values: &Values,
    ) -> Result<BTreeMap<Account, i128>, (Rank, String)> {
        const REMEDY: &str = "or give only the total as --initial";
        let mut named = hashbrown::HashSet::new();
        let mut last_read = None;
        for read in history.operations.iter().filter(|one| one.action.function == Function::Read) {
            match &read.action.data {
                Data::Map(fields) => named.extend(fields.iter().map(|(name, _)| *name)),
                Data::Many(_) => {}
                Data::Nil | Data::One(_) => continue,
            }
            last_read = Some(read);
        }
        let Some(read) = last_read else { return Ok(self.balances.clone()) };
        let mut accounts = Vec::from_iter(named.into_iter().map(|name| Account::of(name, values)));

        if let Data::Many(list) = &read.action.data {
            accounts.extend((0..).map(Account::Number).take(list.len().max(self.balances.len())));
            let transfers = history.operations.iter();
            for transfer in transfers.filter(|one| one.action.function == Function::Transfer) {
                if let Ok(Op::Transfer { from, to, .. }) = transfer_in(&transfer.action, values)
                    && let Some(account) = [from, to].iter().find(|one| !accounts.contains(one))
                {
                    let why = format!(
                        "reads return lists, which have no account {account}; number the accounts \
                         from 0, let reads return maps, {REMEDY}"
                    );
                    return Err((transfer.invoke, why));
                }
            }
        }
        accounts.sort();
        accounts.dedup();

        // With fewer accounts, the reads may have lost one. That is a violation.
        let is_needed = |balance: i128| self.is_list || balance != 0;
        let absent = self.balances.iter().find(|(account, balance)| {
            is_needed(**balance) && accounts.binary_search(account).is_err()
        });
        let is_known = |account| self.balances.contains_key(account);
        let Some((absent, balance)) = absent else { return Ok(self.balances.clone()) };
        if accounts.iter().all(is_known) {
            return Ok(self.balances.clone());
        }
        let are_equal = self.balances.values().all(|other| other == balance);
        if self.is_list && are_equal && accounts.len() == self.balances.len() {
            return Ok(accounts.into_iter().map(|account| (account, *balance)).collect());
        }
        let why = format!(
            "--initial has the account {absent}, which no read has; name the accounts in a map, {REMEDY}"
        );
        Err((read.complete, why))
    }
}

impl Settlement {
    /// `None` if `history` is not that of a bank.
    pub fn of(opening: &Opening, history: &ObjectHistory, values: &Values) -> Option<Settlement> {
        let calls = calls_of::<Bank>(history, values).ok()?;
        Some(Settlement(Ledger::new(&opening.balances, &calls)))
    }

    /// The last event of a transfer that moves money. `None` if there is none.
    pub fn quiet_after(&self) -> Option<Rank> {
        self.0.quiet_after().map(super::decide::rank)
    }

    /// Whether the balances of the accounts from 0 on are certain to lack a completed transfer, or to
    /// have one that no client tried.
    pub fn rules_out(&self, balances: &[i64], bounds: &Bounds) -> bool {
        let balances = (0..).map(Account::Number).zip(balances.iter().copied().map(Some)).collect();
        let balances = self.0.numbered(&balances);
        let effort = &mut Effort::new(bounds, None);
        self.0.fits(&balances, (u64::MAX, u64::MAX), effort) == Ok(false)
    }
}

impl Bank {
    /// A bank of which at most the total is known.
    pub(super) fn with_total(total: Option<i128>) -> Bank {
        Bank { total, balances: None }
    }
}

impl SequentialSpec for Bank {
    type Op = Op;
    type Ret = Balances;

    fn invoke(&mut self, op: &Op) -> Balances {
        if let (Op::Transfer { from, to, amount }, Some(balances)) = (op, &mut self.balances) {
            *balances.entry(from.clone()).or_default() -= i128::from(*amount);
            *balances.entry(to.clone()).or_default() += i128::from(*amount);
        }
        Vec::new()
    }

    fn is_valid_step(&mut self, op: &Op, balances: &Balances) -> bool {
        match op {
            Op::Transfer { .. } => self.invoke(op).is_empty(),
            Op::Read => {
                let total = total(balances);
                balances.iter().all(|(_, balance)| *balance >= Some(0))
                    && self.total.replace(total).is_none_or(|known| known == total)
            }
            Op::FreshRead => {
                let mut rest = self.balances.clone().unwrap_or_default();
                for (account, balance) in balances {
                    *rest.entry(account.clone()).or_default() -= i128::from(balance.unwrap_or(0));
                }
                rest.values().all(|rest| *rest == 0)
            }
        }
    }
}

fn total(balances: &Balances) -> i128 {
    balances.iter().map(|(_, balance)| i128::from(balance.unwrap_or(0))).sum()
}

impl Account {
    fn of(name: Value, values: &Values) -> Account {
        if let Some(number) = values.integer(name) {
            return Account::Number(number);
        }
        let name = values.map_key(name);
        match name.parse::<i64>() {
            Ok(number) if number.format_into(&mut NumBuffer::new()) == name => {
                Account::Number(number)
            }
            _ => Account::Name(name.into_bytes().into()),
        }
    }
}

impl fmt::Display for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Account::Number(number) => number.fmt(f),
            Account::Name(name) => Shown(Some(name)).fmt(f),
        }
    }
}

/// The balances in a map or a list; `None` for other data. Fails if one is neither nil nor a whole number.
fn balances_in(data: &Data, values: &Values) -> Option<Result<Balances, String>> {
    let entry = |(account, balance)| match values.integer(balance) {
        None if balance != Value::MISSING => {
            Err(format!("the balance {} is not a whole number", values.shown(balance)))
        }
        number => Ok((account, number)),
    };
    Some(match data {
        Data::Map(fields) => fields
            .iter()
            .map(|&(name, balance)| entry((Account::of(name, values), balance)))
            .collect(),
        Data::Many(list) => {
            (0..).map(Account::Number).zip(list.iter().copied()).map(entry).collect()
        }
        Data::Nil | Data::One(_) => return None,
    })
}

fn transfer_in(done: &Done, values: &Values) -> Result<Op, String> {
    let Data::Map(fields) = &done.data else { return Err(unexpected(done, "from, to and amount")) };
    let field = |name: &str| {
        let is_named = |key: Value| values.map_key(key) == name;
        let field = fields.iter().find(|(key, value)| is_named(*key) && *value != Value::MISSING);
        field.map(|(_, value)| *value).ok_or_else(|| format!("a transfer without {name}"))
    };
    let amount = field("amount")?;
    let amount = values.integer(amount).ok_or_else(|| {
        format!(
            "the amount {} is not a whole number; count in the smallest unit",
            values.shown(amount)
        )
    })?;
    let [from, to] = [field("from")?, field("to")?].map(|name| Account::of(name, values));
    Ok(Op::Transfer { from, to, amount })
}

/// The completed reads, ordered by completion.
fn reads<'a>(calls: &'a Calls<'_, Bank>) -> Vec<Read<'a>> {
    let reads = calls.all.iter().enumerate().filter(|(_, call)| call.op == Op::Read);
    let mut reads = Vec::from_iter(reads.filter_map(|(at, call)| Some((at, call.ret()?))));
    reads.sort_by_key(|&(at, _)| calls.end(at));
    reads
}

fn shown(balance: Option<i64>) -> String {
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
        if done.function == Function::Transfer {
            return Ok(vec![(transfer_in(done, values)?, Vec::new())]);
        }
        match balances_in(&done.data, values) {
            Some(balances) => Ok(vec![(Op::Read, balances?)]),
            None if operation.is_indeterminate() => Ok(Vec::new()),
            None if done.data == Data::Nil => Err(String::from(
                "the value of read is nil; record the balance of each account there, or pass --nil any",
            )),
            None => Err(unexpected(done, "the balance of each account")),
        }
    }

    fn decide(calls: &Calls<'_, Self>) -> Decision<Self> {
        let reads = reads(calls);
        let reference = calls.initial.total.is_none().then(|| reference(calls, &reads)).flatten();
        let right = calls.initial.total.or(reference.map(|(_, balances)| total(balances)));
        let mut found: Vec<Contradiction<Bank>> = Vec::new();
        for &(at, balances) in &reads {
            let name = || calls.name(at, "read");
            let total = total(balances);
            if let Some((account, balance)) = balances.iter().find(|one| one.1 < Some(0)) {
                let balance = shown(*balance);
                let sentence = format!("{} found {balance} in account {account}", name());
                found.push(calls.contradiction(Cause::NegativeBalance, sentence, vec![at]));
            } else if let Some(right) = right.filter(|right| *right != total) {
                let cause = if total < right { Cause::MoneyVanished } else { Cause::MoneyAppeared };
                let other = reference.map(|(other, _)| other);
                let source = other.map_or(String::from("but the initial total is"), |other| {
                    format!("and {}", calls.name(other, "read"))
                });
                let sentence = format!(
                    "{cause}: {} found {total} in all accounts together, {source} {right}",
                    name()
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

    fn describe(op: &Op, balances: &Balances, _: &Values) -> [String; 2] {
        if let Op::Transfer { from, to, amount } = op {
            return [format!("transfer {amount} from {from} to {to}"), String::from("ok")];
        }
        let balances =
            balances.iter().map(|(account, balance)| format!("{account}: {}", shown(*balance)));
        [String::from("read"), Vec::from_iter(balances).join(", ")]
    }
}

//! Banks: each key has a few accounts, among which money moves. Source: Jepsen's test `bank`.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json, json};

use super::operation::integer;
use super::{
    Completion, Draws, Function, Hooks, Operation, PEAK_RATE, SeenValues, Workload, number,
};

/// A `transfer` has a [`Transfer`] as its argument, and a `read` returns [`balances`].
pub static BANK: Workload = Workload {
    name: "bank",
    help: "Transfer money between accounts, and read all balances",
    functions: &[
        Function::read("read", parse),
        Function { may_be_refused: true, ..Function::write("transfer") },
    ],
    is_basic: false,
    values: super::Values::Fixed,
    peak_rate: PEAK_RATE,
    next,
    final_read: Some(read),
    // Every account can afford this.
    final_write: |key, _| transfer(key, 0, 1, 0),
    trial: |key| {
        let changed = [-3, 3].map(|change| Some((OPENING_BALANCE + change).to_string()));
        let stored = changed.into_iter().chain([const { None }; ACCOUNTS - 2]);
        vec![(transfer(key, 0, 1, 3), None), (read(key), Some(balances(stored)))]
    },
    hooks: Hooks::PLAIN,
};

/// Number of accounts of a bank.
pub const ACCOUNTS: usize = 5;

/// The balance of an account that was never written. So a bank needs no transaction to open it.
pub const OPENING_BALANCE: i64 = 20;

const AMOUNT_MAX: i64 = 5;

/// Moves money between two different accounts, unless the first has too little.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Transfer {
    /// The account that pays.
    pub from: usize,
    /// The account that receives.
    pub to: usize,
    /// Not negative.
    pub amount: i64,
}

/// The result of a read. `stored`: the balance of each account, or `None` if it was never written.
pub fn balances(stored: impl IntoIterator<Item = Option<String>>) -> Json {
    let opened = |balance: Option<String>| balance.map_or(OPENING_BALANCE.into(), |it| number(&it));
    stored.into_iter().enumerate().map(|(at, balance)| (at.to_string(), opened(balance))).collect()
}

impl Transfer {
    /// The argument of an operation; `None` for a read.
    pub fn of(operation: &Operation) -> Option<Transfer> {
        Transfer::deserialize(&operation.argument).ok()
    }

    /// The balances of both accounts after this transfer. `stored`: those before it, as in
    /// [`balances`]. Fails with the completion if the transfer is impossible.
    pub fn apply(&self, stored: [Option<&str>; 2]) -> Result<[String; 2], Completion> {
        let refused = Completion::NotExecuted;
        match stored.map(|balance| balance.map_or(Ok(OPENING_BALANCE), str::parse)) {
            [Ok(from), Ok(to)] if from >= self.amount => {
                Ok([from - self.amount, to.saturating_add(self.amount)].map(|new| new.to_string()))
            }
            [Ok(from), Ok(_)] => Err(refused(format!("account {} has only {from}", self.from))),
            _ => Err(refused(format!("the balances {stored:?} are not numbers"))),
        }
    }
}

fn next(draws: &mut Draws, _: &SeenValues) -> Operation {
    let key = draws.key();
    if draws.is_pinned || draws.random.u8(..5) == 0 {
        return read(key);
    }
    let from = draws.random.usize(..ACCOUNTS);
    let to = (from + draws.random.usize(1..ACCOUNTS)) % ACCOUNTS;
    transfer(key, from, to, draws.random.i64(1..=AMOUNT_MAX))
}

fn read(key: usize) -> Operation {
    BANK.call("read", key, ())
}

fn transfer(key: usize, from: usize, to: usize, amount: i64) -> Operation {
    BANK.call("transfer", key, json!(Transfer { from, to, amount }))
}

fn parse(_: &Operation, value: &Json) -> Option<Json> {
    let mut stored = vec![None; ACCOUNTS];
    let accounts =
        Option::<Map<String, Json>>::deserialize(value.get(1)?).ok()?.unwrap_or_default();
    for (account, balance) in accounts.iter().filter(|(_, balance)| !balance.is_null()) {
        *stored.get_mut(account.parse::<usize>().ok()?)? = Some(integer(balance)?.to_string());
    }
    Some(balances(stored))
}

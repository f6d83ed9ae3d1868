//! The opening balances of a bank with its transfers, and the balances that these allow.

use std::collections::BTreeMap;

use super::subset::{self, Effort};
use super::{Account, Balances, Bank, Op};
use crate::bounds::Undecided;
use crate::objects::rules::CallOf;

/// Numbers the accounts. An account that the opening balances or a read lack has the balance 0.
pub(super) struct Ledger {
    /// The names, ascending.
    pub accounts: Vec<Account>,
    pub opening: Vec<i128>,
    /// The transfers that move money, ordered by invocation.
    pub transfers: Vec<Transfer>,
}

pub(super) struct Transfer {
    /// The index of the call.
    pub at: usize,
    pub from: usize,
    pub to: usize,
    pub amount: i128,
    pub invoked: u64,
    /// `None` if the transfer is indeterminate.
    pub completed: Option<u64>,
}

impl Ledger {
    pub(super) fn new(opening: &BTreeMap<Account, i128>, calls: &[CallOf<Bank>]) -> Ledger {
        let mut names = hashbrown::HashSet::<&Account>::from_iter(opening.keys());
        for call in calls {
            if let Op::Transfer { from, to, .. } = &call.op {
                names.extend([from, to]);
            }
            names.extend(call.ret().into_iter().flatten().map(|(account, _)| account));
        }
        let mut accounts = Vec::from_iter(names.into_iter().cloned());
        accounts.sort();

        let number = |account| accounts.binary_search(account).expect("it was listed");
        let mut transfers = Vec::new();
        for (at, call) in calls.iter().enumerate() {
            if let Op::Transfer { from, to, amount } = &call.op
                && *amount != 0
                && from != to
            {
                transfers.push(Transfer {
                    at,
                    from: number(from),
                    to: number(to),
                    amount: i128::from(*amount),
                    invoked: call.invoked,
                    completed: call.completed.as_ref().map(|(end, _)| *end),
                });
            }
        }
        let balance = |account| opening.get(account).copied().unwrap_or(0);
        Ledger { opening: accounts.iter().map(balance).collect(), accounts, transfers }
    }

    /// The result of a read, by the numbers of the accounts. Leaves out unknown accounts.
    pub(super) fn numbered(&self, balances: &Balances) -> Vec<i128> {
        let mut numbered = vec![0; self.accounts.len()];
        for (account, balance) in balances {
            if let Ok(number) = self.accounts.binary_search(account) {
                numbered[number] += i128::from(balance.unwrap_or(0));
            }
        }
        numbered
    }

    /// The last event of a transfer that shows when it took effect. `None` without transfers.
    pub(super) fn quiet_after(&self) -> Option<u64> {
        self.transfers.iter().map(|transfer| transfer.completed.unwrap_or(transfer.invoked)).max()
    }

    /// The balances after the transfers that completed before `start`, and the other transfers that were
    /// invoked before `end`.
    pub(super) fn between(&self, start: u64, end: u64) -> (Vec<i128>, Vec<&Transfer>) {
        let mut balances = self.opening.clone();
        let mut open = Vec::new();
        for transfer in self.transfers.iter().take_while(|transfer| transfer.invoked < end) {
            if transfer.completed.is_some_and(|completed| completed < start) {
                balances[transfer.from] -= transfer.amount;
                balances[transfer.to] += transfer.amount;
            } else {
                open.push(transfer);
            }
        }
        (balances, open)
    }

    /// Whether a read from `start` to `end` that is not stale can find `balances`.
    pub(super) fn fits(
        &self,
        balances: &[i128],
        (start, end): (u64, u64),
        effort: &mut Effort<'_>,
    ) -> Result<bool, Undecided> {
        let (certain, open) = self.between(start, end);
        let gains = balances.iter().zip(certain).map(|(found, certain)| found - certain);
        subset::exists(&open, gains.collect(), effort)
    }
}

//! Limits the system calls that a node makes in a virtual second, as a slow processor would. Without a
//! limit, a node that polls, or two nodes that answer each other without a pause, would keep the
//! virtual time from passing, and no timeout would ever fire.

use std::collections::BTreeMap;

use crate::clock::MILLISECOND;
use crate::sys::Tid;

/// The virtual time that one call costs in the long run: 20,000 calls per second.
const CALL_COST_NS: u64 = 50_000;

/// An account that was idle may make 50,000 calls at once, as programs do at their start.
const CREDIT_NS: u64 = 50_000 * CALL_COST_NS;

/// Each wait ends a turn, so an account waits only for a debt of this size.
const DEBT_NS_MIN: u64 = MILLISECOND;

/// An account counts as busy after it has had to wait this often without a break: for about 2 s.
const BUSY_WAITS: u64 = 2_000;

/// To load a program takes as much real time as this many calls.
pub(crate) const CALLS_PER_PROGRAM: u64 = 100;

/// The processes that share a limit.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Account {
    /// All processes of a group.
    Node(u16),
    /// One process outside the nodes, such as a client program.
    Process(Tid),
}

#[derive(Default)]
pub(super) struct Work {
    /// For each account, the true time at which all its calls so far are paid for.
    paid_at: BTreeMap<Account, u64>,
    /// How often each account has had to wait since it last had all its credit.
    waits: BTreeMap<Account, u64>,
}

impl Work {
    /// Counts calls. Returns the true time until which their thread must wait, if it must.
    pub(crate) fn charge(&mut self, account: Account, calls: u64, now: u64) -> Option<u64> {
        let paid_at = self.paid_at.entry(account).or_default();
        if *paid_at < now {
            self.waits.remove(&account);
        }
        *paid_at = now.max(*paid_at) + calls * CALL_COST_NS;
        let allowed_at = paid_at.saturating_sub(CREDIT_NS);
        if allowed_at <= now + DEBT_NS_MIN {
            return None;
        }
        *self.waits.entry(account).or_default() += 1;
        Some(allowed_at)
    }

    /// Whether the limit has slowed this account for seconds.
    pub(super) fn is_busy(&self, account: Account) -> bool {
        self.waits.get(&account).is_some_and(|waits| *waits >= BUSY_WAITS)
    }

    pub(super) fn forget(&mut self, pid: Tid) {
        self.paid_at.remove(&Account::Process(pid));
        self.waits.remove(&Account::Process(pid));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock::SECOND;

    #[test]
    fn endless_calls_let_the_time_pass_and_delay_no_other_node() {
        let mut work = Work::default();
        let mut now = 0;
        let mut calls = 0;
        while now < 10 * SECOND {
            now = work.charge(Account::Node(1), 1, now).unwrap_or(now);
            calls += 1;
        }
        assert!((250_000..251_000).contains(&calls), "{calls}");
        assert_eq!(work.charge(Account::Node(2), 10_000, now), None);
        assert!(work.is_busy(Account::Node(1)) && !work.is_busy(Account::Node(2)));
        assert_eq!(work.charge(Account::Node(1), 10_000, now + SECOND), None);
    }
}

//! The rules for a bank whose opening balances are known.
//!
//! Any read may be stale, but no account has more than all transfers to it could bring, or less than
//! all transfers from it could leave.
//!
//! Balances *fit* if they result from all completed transfers and a subset of the indeterminate ones.
//! The final reads are those marked `final?`. Each must fit, and they must agree:
//!
//! | final reads | verdict |
//! |---|---|
//! | all fit, and agree | valid |
//! | none fits | invalid |
//! | otherwise | unknown: they have not converged |
//!
//! Without marks, the reads that start after all transfers take their place. Nothing promises that
//! these are fresh, so the last one alone decides if it fits. If it does not, the history is invalid
//! only if the reads have converged: the last two agree, and so do the last ones of all processes.

use hashbrown::HashMap;

use super::ledger::Ledger;
use super::subset::Effort;
use super::{Bank, Op, Read};
use crate::bounds::{Limit, Undecided};
use crate::objects::causes::Cause;
use crate::objects::decide::rank;
use crate::objects::rules::{Calls, Contradiction};
use crate::objects::weak::Finals;

/// Returns the first violation. `reads`: ordered by completion.
pub(super) fn violation(
    calls: &Calls<'_, Bank>,
    ledger: &Ledger,
    reads: &[Read<'_>],
    finals: &Finals,
) -> Result<Option<Contradiction<Bank>>, Undecided> {
    if let Some(found) = balance_out_of_reach(calls, ledger, reads) {
        return Ok(Some(found));
    }
    if finals.are_missing {
        return Ok(None);
    }

    let quiet_after = ledger.quiet_after();
    let is_late = |&(at, _): &Read<'_>| Some(calls.all[at].invoked) > quiet_after;
    let is_marked =
        |&(at, _): &Read<'_>| finals.reads.binary_search(&rank(calls.all[at].invoked)).is_ok();
    let agree =
        |one: &Read<'_>, other: &Read<'_>| ledger.numbered(one.1) == ledger.numbered(other.1);
    let effort = &mut Effort::new(calls.bounds, calls.deadline);
    let mut fits = |&(at, balances): &Read<'_>| {
        let span = (calls.all[at].invoked, calls.end(at));
        let fits = ledger.fits(&ledger.numbered(balances), span, effort);
        fits.map_err(|undecided| Undecided { reached: rank(span.0), ..undecided })
    };
    let unconverged = |&(at, _): &Read<'_>| Undecided {
        limit: Limit::Unconverged,
        configurations: 0,
        reached: rank(calls.end(at)),
    };

    if finals.reads.is_empty() {
        let mut late = Vec::from_iter(reads.iter().copied().filter(is_late));
        late.sort_by_key(|&(at, _)| at);
        let Some((last, earlier)) = late.split_last() else { return Ok(None) };
        if fits(last)? {
            return Ok(None);
        }
        let of_processes: HashMap<u64, &Read<'_>> =
            late.iter().map(|read| (calls.all[read.0].process, read)).collect();
        let have_converged = earlier.last().is_some_and(|read| agree(read, last))
            && of_processes.values().all(|read| agree(read, last));
        if !have_converged {
            return Err(unconverged(last));
        }
        return Ok(Some(wrong_balances(calls, ledger, last)));
    }

    let mut marked = Vec::from_iter(reads.iter().copied().filter(is_marked));
    marked.dedup_by(|read, before| is_late(read) && is_late(before) && agree(read, before));
    let mut wrong = Vec::new();
    for read in &marked {
        if !fits(read)? {
            wrong.push(read);
        }
    }
    let mut late = marked.iter().filter(|read| is_late(read));
    let other = late.next().and_then(|first| late.find(|read| !agree(read, first)));
    match wrong.first().copied().or(other) {
        None => Ok(None),
        Some(read) if wrong.len() == marked.len() => Ok(Some(wrong_balances(calls, ledger, read))),
        Some(read) => Err(unconverged(read)),
    }
}

/// Finds the first read with a balance that no subset of the earlier transfers can lead to.
fn balance_out_of_reach(
    calls: &Calls<'_, Bank>,
    ledger: &Ledger,
    reads: &[Read<'_>],
) -> Option<Contradiction<Bank>> {
    let mut least = ledger.opening.clone();
    let mut most = ledger.opening.clone();
    let mut transfers = ledger.transfers.iter().peekable();
    for &(at, balances) in reads {
        let end = calls.end(at);
        while let Some(transfer) = transfers.next_if(|transfer| transfer.invoked < end) {
            for (account, gain) in
                [(transfer.from, -transfer.amount), (transfer.to, transfer.amount)]
            {
                least[account] += gain.min(0);
                most[account] += gain.max(0);
            }
        }

        let found = ledger.numbered(balances);
        let is_beyond =
            |&account: &usize| !(least[account]..=most[account]).contains(&found[account]);
        let Some(account) = (0..found.len()).find(is_beyond) else { continue };
        let (word, bound) = if found[account] > most[account] {
            ("most", most[account])
        } else {
            ("least", least[account])
        };
        let sentence = format!(
            "{}: {} found {} in account {}, but it opened with {}, and the transfers so far leave at {word} {bound}",
            Cause::ImpossibleBalance,
            calls.name(at, "read"),
            found[account],
            ledger.accounts[account],
            ledger.opening[account],
        );
        let related = ledger.transfers.iter().filter(|transfer| {
            transfer.invoked < end && [transfer.from, transfer.to].contains(&account)
        });
        let related = related.map(|transfer| transfer.at);
        return Some(contradiction(calls, Cause::ImpossibleBalance, sentence, related, at));
    }
    None
}

fn wrong_balances(
    calls: &Calls<'_, Bank>,
    ledger: &Ledger,
    &(at, balances): &Read<'_>,
) -> Contradiction<Bank> {
    const NAMED_ACCOUNTS_MAX: usize = 8;
    let end = calls.end(at);
    let (certain, open) = ledger.between(calls.all[at].invoked, end);
    let found = ledger.numbered(balances);
    let differing = (0..found.len()).filter(|&account| found[account] != certain[account]);
    let listed = |balances: &[i128]| {
        let named = differing.clone().take(NAMED_ACCOUNTS_MAX);
        let named =
            named.map(|account| format!("{}: {}", ledger.accounts[account], balances[account]));
        Vec::from_iter(named).join(", ")
    };
    let mut sentence = format!(
        "{}: {} found {{{}}}, but the completed transfers make {{{}}}",
        Cause::WrongBalances,
        calls.name(at, "final read"),
        listed(&found),
        listed(&certain),
    );
    if !open.is_empty() {
        sentence += &format!(", and no choice of the {} left open makes the rest", open.len());
    }
    let earlier = ledger.transfers.iter().filter(|transfer| transfer.invoked < end);
    contradiction(calls, Cause::WrongBalances, sentence, earlier.map(|transfer| transfer.at), at)
}

/// The read counts as fresh, so that the specification can confirm the contradiction.
fn contradiction(
    calls: &Calls<'_, Bank>,
    cause: Cause,
    sentence: String,
    transfers: impl Iterator<Item = usize>,
    read: usize,
) -> Contradiction<Bank> {
    let mut found = calls.contradiction(cause, sentence, transfers.chain([read]).collect());
    found.calls.last_mut().expect("it is the read").op = Op::FreshRead;
    found
}

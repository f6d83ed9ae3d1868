//! Reads of a bank may be stale, so the final reads wait until all nodes show the same balances, and these fit the
//! transfers. Of the operations of this wait, only a read that first shows balances which do not fit is recorded,
//! because these may be worse than stale.
//!
//! Only reads that follow the wait are marked as final. If no node has shown the transfers by the recovery time, they
//! prove the loss. If only some have, the run is crashed with the cause `replica-behind`.

use std::collections::HashSet;
use std::fs::File;
use std::thread;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_consistency::Bounds;
use quorate_consistency::history::{self, History};
use quorate_consistency::objects::{Opening, Settlement};
use quorate_harness::client::Client;
use quorate_harness::workloads::bank::{ACCOUNTS, BANK, OPENING_BALANCE};
use quorate_harness::workloads::{Completion, Operation, key_name};
use serde_json::Value as Json;

use super::{FinalChecks, client, operations};
use crate::checking::Settings;
use crate::error::Error;
use crate::verdict::record::{Fact, MissingWrite};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const OPERATION_TIMEOUT: Duration = Duration::from_secs(2);

/// The limit of the search for one result. A limit on time would keep runs from repeating exactly.
const CONFIGURATIONS_MAX: u64 = 1_000_000;

struct Wait<'a> {
    checks: &'a FinalChecks<'a>,
    history: History,
    clients: Vec<(NodeId, Box<dyn Client>)>,
    deadline: Instant,
}

/// Waits for each bank in turn. Call it while no fault is active.
pub(super) fn await_transfers(checks: &FinalChecks<'_>) -> Result<(), Error> {
    let context = checks.context;
    let file = context.recorder.flush().and_then(|_| File::open(context.history));
    let file = file.map_err(Error::file(context.history))?;
    let history = history::read(file, None, &Settings::of_own(None).pairing);
    let history = history.map_err(Error::History)?;

    let mut clients = Vec::new();
    for id in operations::readers(checks) {
        let is_pinned = operations::is_reader_pinned(checks, id);
        let client = context.extra_client(id, is_pinned, OPERATION_TIMEOUT);
        clients.push((id, client.map_err(Error::io("a client's socket"))?));
    }
    let deadline = Instant::now() + context.policy.recovery_timeout;
    let mut wait = Wait { checks, history, clients, deadline };
    for key in 0..context.recorder.keys(context.load.keys) {
        wait.await_bank(key)?;
    }
    if wait.can_continue()? {
        context.recorder.allow_lag();
    }
    Ok(())
}

impl Wait<'_> {
    fn await_bank(&mut self, key: usize) -> Result<(), Error> {
        let Some(settlement) = self.settlement(key) else { return Ok(()) };
        let read = BANK.final_read.expect("a bank has reads")(key);
        let started = Instant::now();
        let mut recorded = HashSet::new();
        while self.can_continue()? {
            let is_overdue = Instant::now() >= self.deadline;
            let shown = self.perform(&read)?;
            if is_overdue {
                // The final reads report a node that still fails.
                self.clients.retain(|(id, _)| shown.iter().any(|(other, _)| other == id));
            }
            let (stale, fresh): (Vec<_>, Vec<_>) =
                shown.into_iter().partition(|(_, balances)| rules_out(&settlement, balances));
            for (id, balances) in &stale {
                if recorded.insert(balances.to_string()) {
                    self.record(*id, &read, balances);
                }
            }
            if let Some((_, latest)) = fresh.first() {
                let agreeing = fresh.iter().filter(|(_, balances)| balances == latest);
                let have_converged = agreeing.count() == self.clients.len();
                if have_converged || is_overdue {
                    self.checks.balances.borrow_mut().insert(key, latest.clone());
                }
                if have_converged {
                    break;
                }
                if is_overdue && let Some(behind) = stale.first() {
                    self.report(key, &settlement, behind, latest);
                }
            }
            if is_overdue {
                break;
            }

            // A new leader of Raft commits the entries of earlier terms only with one of its own.
            self.perform(&(BANK.final_write)(key, String::new()))?;
            thread::sleep(POLL_INTERVAL.max(started.elapsed() / 8));
        }
        Ok(())
    }

    fn can_continue(&self) -> Result<bool, Error> {
        if self.checks.is_cancelled() {
            return Ok(false);
        }
        let context = self.checks.context;
        context.nodes.supervise(None)?;
        context.restart_after_accepted_exits()?;
        Ok(context.nodes.ended().is_empty())
    }

    /// `None` if the load has not used `key`.
    fn settlement(&self, key: usize) -> Option<Settlement> {
        let name = key_name(key);
        let mut banks = self.history.objects.iter();
        let bank = banks.find(|bank| bank.key.as_deref() == Some(name.as_bytes()))?;
        Settlement::of(&Opening::of(&[OPENING_BALANCE; ACCOUNTS]), bank, &self.history.values)
    }

    /// The results of the nodes at which `operation` succeeds.
    fn perform(&mut self, operation: &Operation) -> Result<Vec<(NodeId, Json)>, Error> {
        let mut results = Vec::new();
        for (id, client) in &mut self.clients {
            match client.perform(0, operation) {
                Completion::Ok(result) => results.push((*id, result)),
                Completion::Indeterminate(_) => {
                    client.reconnect().map_err(Error::io("a client's socket"))?;
                }
                _ => {}
            }
        }
        Ok(results)
    }

    /// Records a read after its end. The check of a bank needs no earlier start.
    fn record(&self, node: NodeId, read: &Operation, balances: &Json) {
        let recorder = self.checks.context.recorder;
        let process = client::new_number(self.checks, node);
        recorder.uses_node(process, Some(node));
        recorder.invoke(process, read);
        recorder.complete(process, read, &Completion::Ok(balances.clone()));
    }

    fn report(&self, key: usize, settlement: &Settlement, behind: &(NodeId, Json), latest: &Json) {
        let facts = &self.checks.context.facts;
        if facts.any(|fact| matches!(fact, Fact::ReplicaStale(_))) {
            return;
        }
        let since_ns = settlement.quiet_after().and_then(|rank| self.history.events.time(rank));
        self.checks.add_failure(Fact::ReplicaStale(MissingWrite {
            node: behind.0.0,
            key: key_name(key),
            value: latest.to_string(),
            shown: behind.1.to_string(),
            since_ns: since_ns.and_then(|time| time.try_into().ok()).unwrap_or(0),
            needs_further_write: false,
            follows_final_restart: facts.any(|fact| matches!(fact, Fact::FinalRestart(_))),
        }));
    }
}

fn rules_out(settlement: &Settlement, shown: &Json) -> bool {
    let balances = (0..ACCOUNTS).map(|account| shown[account.to_string()].as_i64());
    let bounds = Bounds { configurations: CONFIGURATIONS_MAX, ..Bounds::default() };
    let balances: Option<Vec<i64>> = balances.collect();
    balances.is_none_or(|balances| settlement.rules_out(&balances, &bounds))
}

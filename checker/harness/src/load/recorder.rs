//! Records the history of a run: all events in one order, with the times of one clock.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use quorate_client::wire::NodeId;
use quorate_lab::masking;
use serde_json::{Value as Json, json};

use super::LastWrites;
use super::additions::Additions;
use super::availability::{Availability, Reply, Tracker};
use super::chase::Failover;
use super::earlier_data::EarlierData;
use super::stale_watches::{StaleWatches, WatchProgress};
use super::{
    BACKGROUND_KEYS, BACKGROUND_PROCESSES, COLD_KEYS, COLD_PROCESSES, ColdKeys, FaultRecord,
    PROBE_PROCESSES, Totals,
};
use crate::faults::Kind;
use crate::lock::lock;
use crate::service::{Attempt, Event, Function, Part, Sender, Service};
use crate::workloads::watch::WATCH;
use crate::workloads::{Completion, Found, Operation};

/// Writes `history.jsonl` and counts events. An event is recorded under a lock, so the order in the
/// file is a possible real-time order.
pub struct Recorder {
    started: Instant,
    /// The same moment by the system clock, which nodes use in their logs.
    started_at: SystemTime,
    records: Mutex<Records>,
    /// Is notified of a successful write that [`Records::awaited_from_ns`] asks for.
    write_succeeded: Condvar,
}

/// Processes that find out which nodes accept writes have numbers from here on.
pub const WRITER_PROCESSES: u64 = 915_000_000;

/// Processes that read while no fault is active have numbers from here on.
pub const AUDIT_PROCESSES: u64 = 940_000_000;

/// Processes of the user's own commands have numbers from here on, above those of the background client.
pub const COMMAND_PROCESSES: u64 = 950_000_000;

/// Processes of the final reads have numbers from here on, above those of the load.
pub const FINAL_READERS: u64 = 1_000_000_000;

/// Processes that record a wrong result of a compare-and-set have numbers from here on, above all
/// others.
pub const CONTRADICTION_READERS: u64 = 2_000_000_000;

/// The start of the values of the final writes. In the load, such a value comes from an earlier run.
pub const FINAL_VALUE_PREFIX: &str = "final.";

struct Records {
    out: BufWriter<File>,
    /// The number of events.
    index: Arc<AtomicU64>,
    /// The node that each process uses, if it is known.
    nodes: BTreeMap<u64, NodeId>,
    totals: Totals,
    faults: Vec<FaultRecord>,
    /// Indexes in `faults` of the faults that are active, or after which no write has succeeded
    /// yet. There are only a few, however long the run is.
    open: Vec<usize>,
    /// The arguments of the latest [`Recorder::expect_failover`].
    latest_loss: Option<(usize, Vec<u16>)>,
    /// The time since which each group has had a node that reaches a quorum of it. `None` if some
    /// group has no such node.
    quorum_since: Option<u64>,
    /// Time of the latest successful write; zero if there was none.
    written: u64,
    /// Present while a thread waits for a write that was invoked from this time on. A needless
    /// notification would cost a system call.
    awaited_from_ns: Option<u64>,
    /// The size of the arguments of the successful writes, without padding.
    written_bytes: u64,
    cold_keys: ColdKeys,
    /// Keys with a successful write or compare-and-set.
    written_keys: BTreeSet<usize>,
    /// Whether writes may show late.
    may_lag: bool,
    /// Empty unless they may.
    additions: Additions,
    /// Present if reads of registers may be stale.
    last_writes: Option<LastWrites>,
    is_load_paused: bool,
    earlier_data: EarlierData,
    /// See [`Recorder::last_error`].
    last_error: Option<String>,
    tracker: Tracker,
    watches: WatchProgress,
    service: Service,
    /// Process `p` of the load belongs to the client `p % clients`; with 0, to the client `p`.
    clients: u64,
    /// The first error of writing the file. It makes the history unusable.
    failed: Option<io::Error>,
}

impl Recorder {
    /// Creates a recorder that writes the history to `file`.
    pub fn create(file: &Path) -> io::Result<Recorder> {
        let records = Records {
            out: BufWriter::new(File::create(file)?),
            index: Arc::default(),
            may_lag: false,
            is_load_paused: false,
            earlier_data: EarlierData::default(),
            additions: Additions::default(),
            last_writes: None,
            nodes: BTreeMap::new(),
            totals: Totals::default(),
            faults: Vec::new(),
            open: Vec::new(),
            latest_loss: None,
            quorum_since: Some(0),
            written: 0,
            awaited_from_ns: None,
            written_bytes: 0,
            cold_keys: ColdKeys::default(),
            written_keys: BTreeSet::new(),
            last_error: None,
            tracker: Tracker::default(),
            watches: WatchProgress::default(),
            service: Service::default(),
            clients: 0,
            failed: None,
        };
        let (started, started_at) = (Instant::now(), SystemTime::now());
        Ok(Recorder {
            started,
            started_at,
            records: Mutex::new(records),
            write_succeeded: Condvar::new(),
        })
    }

    /// Start of the run: the zero of all times.
    pub fn started(&self) -> Instant {
        self.started
    }

    /// Start of the run by the system clock.
    pub fn started_at(&self) -> SystemTime {
        self.started_at
    }

    /// Sets the node that the further events of `process` name; `None` if it is unknown.
    pub fn uses_node(&self, process: u64, node: Option<NodeId>) {
        match node {
            Some(node) => self.records().nodes.insert(process, node),
            None => self.records().nodes.remove(&process),
        };
    }

    /// Records the end of the fault `number`. `affected`: number of affected processes or
    /// datagrams.
    pub fn fault_healed(&self, number: usize, affected: u64, has_quorum: bool) {
        let mut records = self.records();
        let FaultRecord { kind, what, .. } = &records.faults[number];
        let (kind, what) = (*kind, format!("healed: {what}, affected {affected}"));
        let time = self.write_fault(&mut records, kind, &what);
        records.set_quorum(time, has_quorum);
        let fault = &mut records.faults[number];
        (fault.healed, fault.affected) = (Some(time), affected);
        records.service.record(time, Event::FaultHealed);
        records.cold_keys.renew();
        if records.active().next().is_none() {
            records.cold_keys.release();
        }
    }

    fn write_fault(&self, records: &mut Records, kind: Kind, what: &str) -> u64 {
        self.write(records, "nemesis".into(), "info", kind.name, &json!(what), None)
    }

    /// Records an event that is neither an operation nor a fault.
    pub fn note(&self, what: &str) {
        let mut records = self.records();
        self.write(&mut records, "nemesis".into(), "info", "note", &json!(what), None);
    }

    /// The keys with numbers below `keys` that have no successful write.
    pub fn keys_without_write(&self, keys: usize) -> Vec<usize> {
        let records = self.records();
        (0..keys).filter(|key| !records.written_keys.contains(key)).collect()
    }

    /// The number of keys that the run has used: `at_first`, or more if there were writes to later
    /// keys.
    pub fn keys(&self, at_first: usize) -> usize {
        let records = self.records();
        records
            .written_keys
            .range(..BACKGROUND_KEYS)
            .next_back()
            .map_or(at_first, |last| at_first.max(last + 1))
    }

    /// Descriptions of the active faults.
    pub fn active_faults(&self) -> Vec<String> {
        let mut records = self.records();
        records.active().map(|fault| fault.what.clone()).collect()
    }

    /// The reason of the latest operation that was not executed or is indeterminate.
    pub fn last_error(&self) -> Option<String> {
        self.records().last_error.clone()
    }

    /// Flushes all events to the file. Returns its size in bytes.
    pub fn flush(&self) -> io::Result<u64> {
        let mut records = self.records();
        records.out.flush()?;
        Ok(records.out.get_ref().metadata()?.len())
    }

    /// Notes that the load is over. An outage that lasts until now counts up to now.
    pub fn load_ended(&self) {
        self.record(Event::LoadEnded);
    }

    /// Whether writing the file has failed. The history is then unusable.
    pub fn has_failed(&self) -> bool {
        self.records().failed.is_some()
    }

    /// Flushes the history. Fails with the first error of writing the file, if there was one.
    pub fn finish(&self) -> io::Result<()> {
        let mut records = self.records();
        let flushed = records.out.flush();
        records.failed.take().map_or(flushed, Err)
    }

    /// Writes the next line, with the order of fields that our parser reads fastest. Returns its
    /// time.
    fn write(
        &self,
        records: &mut Records,
        process: Json,
        what: &str,
        function: &str,
        value: &Json,
        extra: Option<(&str, &Json)>,
    ) -> u64 {
        let time = self.started.elapsed().as_nanos() as u64;
        let index = records.index.fetch_add(1, Ordering::Relaxed);
        let extra = extra
            .map_or(String::new(), |(name, value)| masking::text(&format!(",\"{name}\":{value}")));
        let node = process.as_u64().and_then(|process| records.nodes.get(&process));
        let node = node.map_or(String::new(), |node| format!(",\"node\":{}", node.0));

        let written = writeln!(
            records.out,
            r#"{{"index":{index},"time":{time},"process":{process},"type":"{what}","f":"{function}","value":{value}{extra}{node}}}"#
        );
        if let Err(error) = written {
            records.failed.get_or_insert(error);
        }
        time
    }

    fn records(&self) -> MutexGuard<'_, Records> {
        lock(&self.records)
    }
}

impl Recorder {
    /// Waits for the next successful write, at most for `timeout`. Returns whether there was one.
    /// `is_after_fault`: whether only a write of the load counts that was invoked after the latest fault started.
    pub fn await_write(&self, timeout: Duration, is_after_fault: bool) -> bool {
        let mut records = self.records();
        let started_ns = records.faults.last().map_or(0, |fault| fault.started);
        let from_ns = if is_after_fault { started_ns + 1 } else { 0 };
        records.awaited_from_ns = Some(from_ns);
        let waited = self
            .write_succeeded
            .wait_timeout_while(records, timeout, |records| records.awaited_from_ns.is_some());
        let (mut records, _) = waited.unwrap_or_else(PoisonError::into_inner);
        records.awaited_from_ns.take().is_none()
    }

    /// The nodes whose watches miss changes at present.
    pub fn stale_watches(&self) -> Vec<StaleWatches> {
        self.records().watches.stale.values().copied().collect()
    }

    /// Lets `act` query or change the measure of the service. It also gets the time, until which that has all events.
    pub fn with_service<T>(&self, act: impl FnOnce(&mut Service, u64) -> T) -> T {
        let mut records = self.records();
        act(&mut records.service, self.now_ns())
    }

    /// Notes an event that bears on the service, and that the history lacks.
    pub fn record(&self, event: Event<'_>) {
        self.with_service(|service, now_ns| service.record(now_ns, event));
    }

    /// Prepares for a system whose writes may show late: marks the final operations, and keeps the additions.
    pub fn allow_lag(&self) {
        self.records().may_lag = true;
    }

    /// Whether the load has read a value of an earlier run.
    pub fn has_earlier_data(&self) -> bool {
        self.records().earlier_data.is_found
    }

    /// Keeps the last write to each register from now on.
    pub fn keep_last_writes(&self) {
        self.records().last_writes = Some(LastWrites::default());
    }

    /// Lets `read` see the last writes. `None` unless they are kept.
    pub fn with_last_writes<T>(&self, read: impl FnOnce(&LastWrites) -> T) -> Option<T> {
        self.records().last_writes.as_ref().map(read)
    }

    /// The number of events, for a thread that must not wait for a lock.
    pub fn event_count(&self) -> Arc<AtomicU64> {
        self.records().index.clone()
    }

    /// Lets the clients wait until the next fault starts.
    pub fn pause_load(&self) {
        self.note("the load pauses until the next fault");
        self.records().is_load_paused = true;
    }

    pub(super) fn set_clients(&self, count: usize) {
        self.records().clients = count as u64;
    }

    pub(super) fn is_load_paused(&self) -> bool {
        self.records().is_load_paused
    }

    /// The acknowledged additions so far.
    pub fn additions(&self) -> Additions {
        self.records().additions.clone()
    }

    /// Records an invocation. Call it before the operation is sent.
    pub fn invoke(&self, process: u64, operation: &Operation) {
        let (function, value) = (operation.function.name, operation.invoked());
        let mut records = self.records();
        records.totals.invoked += 1;
        records.earlier_data.invoke(operation);
        let may_lag = operation.workload.hooks.settling.is_some() || records.may_lag;
        let is_final = process >= FINAL_READERS && may_lag;
        let mark = is_final.then_some(("final?", &Json::Bool(true)));
        let time = self.write(&mut records, process.into(), "invoke", function, &value, mark);
        if let Some(writes) = &mut records.last_writes {
            writes.invoke(process, operation, time);
        }
        if let Some(sender) = records.sender_of(process) {
            let node = records.nodes.get(&process).map(|node| node.0);
            records.service.record(time, Event::Invoked(process, attempt(operation, sender, node)));
        }
    }

    /// Records a completion.
    pub fn complete(&self, process: u64, operation: &Operation, completion: &Completion) {
        self.complete_with(process, operation, completion, false);
    }

    /// Records a completion, with [`Client::was_redirected`](crate::client::Client::was_redirected).
    pub(super) fn complete_with(
        &self,
        process: u64,
        operation: &Operation,
        completion: &Completion,
        is_redirect: bool,
    ) {
        let (function, value) = (operation.function.name, operation.completed(completion));
        let (what, error) = match completion {
            Completion::Ok(_) => ("ok", None),
            Completion::Mismatch(Found::Value(found)) => ("fail", Some(json!(["mismatch", found]))),
            Completion::Mismatch(Found::Missing) => ("fail", Some(json!(["missing"]))),
            Completion::Mismatch(Found::Unknown) => ("fail", Some(json!(["mismatch"]))),
            Completion::NotExecuted(why) => ("fail", Some(json!(["not-executed", why]))),
            Completion::Indeterminate(why) => ("info", Some(json!(["unknown", why]))),
        };
        let (mut records, written_keys) = (self.records(), operation.written_keys());
        records.count(function, completion);
        let error = error.as_ref().map(|error| ("error", error));
        let time = self.write(&mut records, process.into(), what, function, &value, error);
        let node = records.nodes.get(&process).copied();
        let sender = records.sender_of(process);
        let invoked_ns = records.service.invoked_ns(process);
        let is_write = !written_keys.is_empty();
        let reply = Reply {
            function: operation.function,
            is_write,
            is_lock: (operation.workload.hooks.follow_up)(operation).is_some(),
            may_be_refused: operation.may_be_refused(),
            node,
            completion,
            is_redirect,
        };
        if let Some(invoked_ns) = invoked_ns {
            let outcome = records.tracker.complete(invoked_ns..time, &reply);
            records
                .service
                .record(time, Event::Completed(process, node.map(|node| node.0), outcome));
        } else {
            records.tracker.complete_other(&reply);
        }
        if let Some(writes) = &mut records.last_writes {
            writes.complete(process, operation, completion, time);
        }
        if let Some(node) = node
            && operation.workload.name == WATCH.name
        {
            records.watches.add(operation, completion, node, time);
        }
        let Completion::Ok(result) = completion else { return };
        if sender.is_some() {
            records.earlier_data.succeed(operation, result);
        }
        if is_write {
            records.write_succeeded(time);
            records.cold_keys.succeed(operation.key);
            records.written_bytes += operation.argument.to_string().len() as u64;
            if records
                .awaited_from_ns
                .take_if(|from_ns| invoked_ns.unwrap_or(0) >= *from_ns)
                .is_some()
            {
                self.write_succeeded.notify_all();
            }
            records.written_keys.extend(written_keys);
            if records.may_lag {
                records.additions.push(operation, time);
            }
        }
        drop(records);
        let contradiction = (operation.workload.hooks.contradiction)(process, operation, result);
        if let Some((impossible, result)) = contradiction {
            self.invoke(CONTRADICTION_READERS + process, &impossible);
            self.complete(CONTRADICTION_READERS + process, &impossible, &Completion::Ok(result));
        }
    }

    /// Records the start of a fault and returns its number. `has_quorum`: whether every group has a
    /// quorum now.
    pub fn start_fault(&self, kind: Kind, what: String, has_quorum: bool) -> usize {
        let mut records = self.records();
        records.is_load_paused = false;
        let started = self.write_fault(&mut records, kind, &what);
        records.set_quorum(started, has_quorum);
        records.tracker.start_fault(started);
        records.service.record(started, Event::FaultStarted);
        records.cold_keys.renew();
        records.add_fault(FaultRecord::new(kind, what, started))
    }

    /// The keys of the background client that have a successful write.
    pub fn background_keys(&self) -> Vec<usize> {
        self.records().written_keys.range(BACKGROUND_KEYS..COLD_KEYS).copied().collect()
    }

    /// Lets `act` read or change the cold keys. A new recorder has none.
    pub fn with_cold_keys<T>(&self, act: impl FnOnce(&mut ColdKeys) -> T) -> T {
        act(&mut self.records().cold_keys)
    }

    /// The size of the arguments of all successful writes, without the padding of their values.
    pub fn written_bytes(&self) -> u64 {
        self.records().written_bytes
    }

    /// The time of the latest successful write, and that since which no fault is active.
    pub fn latest(&self) -> (Instant, Option<Instant>) {
        let (records, at) = (self.records(), |ns| self.started + Duration::from_nanos(ns));
        let healed = records.faults.iter().try_fold(0, |last, fault| Some(fault.healed?.max(last)));
        (at(records.written), healed.map(at))
    }

    /// Numbers of operations so far.
    pub fn totals(&self) -> Totals {
        self.records().totals.clone()
    }

    /// Lets `change` read or complete the record of the fault `number`.
    pub fn with_fault<T>(&self, number: usize, change: impl FnOnce(&mut FaultRecord) -> T) -> T {
        change(&mut self.records().faults[number])
    }

    /// Notes that the fault `number` may cause a failover. `minority`: the nodes that it takes away, if it leaves a
    /// majority.
    pub fn expect_failover(&self, number: usize, minority: Vec<u16>) {
        self.records().latest_loss = Some((number, minority));
    }

    /// The failover after the latest such fault, unless a write has succeeded that was invoked since.
    pub(super) fn failover(&self) -> Option<Failover> {
        let Records { faults, service, latest_loss, .. } = &*self.records();
        let (number, minority) = latest_loss.as_ref()?;
        let fault = &faults[*number];
        if service.has_served(Part::AllKeys(Function::Writes), fault.started) {
            return None;
        }
        Some(Failover {
            age: Duration::from_nanos(self.now_ns() - fault.started),
            lost_nodes: if fault.healed.is_none() { minority.clone() } else { Vec::new() },
        })
    }

    /// All faults so far, with their outages.
    pub fn fault_records(&self) -> Vec<FaultRecord> {
        let Records { faults, service, .. } = &*self.records();
        let now_ns = self.now_ns();
        let outages = service.write_outages(now_ns);
        faults.iter().map(|fault| fault.with_outage(faults, &outages)).collect()
    }

    /// As [`Recorder::keys_without_write`], but none if that number of keys has a write: a workload may
    /// have left a key for a later one.
    pub fn keys_to_write(&self, keys: usize) -> Vec<usize> {
        let has_enough = self.records().written_keys.range(..BACKGROUND_KEYS).count() >= keys;
        if has_enough { Vec::new() } else { self.keys_without_write(keys) }
    }

    /// The time since the start of the run.
    pub fn now_ns(&self) -> u64 {
        self.started.elapsed().as_nanos() as u64
    }

    /// Notes that a node has failed a request outside the load, before the first fault.
    pub fn fail_before_faults(&self, node: NodeId) {
        self.records().tracker.fail_before_faults(node);
    }

    /// See [`Availability::first_writers`]. `has_refusal`: whether another node has refused those writes.
    pub fn set_first_writers(&self, nodes: BTreeSet<u16>, has_refusal: bool) {
        self.records().tracker.set_first_writers(nodes, has_refusal);
    }

    /// How well the system has served so far.
    pub fn availability(&self) -> Availability {
        self.records().tracker.availability().clone()
    }
}

/// What an operation of the load or a probe tries.
fn attempt(operation: &Operation, sender: Sender, node: Option<u16>) -> Attempt {
    let mut keys = operation.written_keys();
    let basic = if keys.is_empty() { Function::Reads } else { Function::Writes };
    let function = Function::dependent(operation.function.name).unwrap_or(basic);
    if keys.is_empty() {
        keys.push(operation.key);
    }
    keys.retain(|key| *key < BACKGROUND_KEYS && operation.workload.has_probed_keys());
    Attempt { function, keys, sender, node }
}

impl Records {
    /// `None` for a process that does not belong to the load or to the probes.
    fn sender_of(&self, process: u64) -> Option<Sender> {
        match process {
            ..BACKGROUND_PROCESSES => {
                Some(Sender::Load(process.checked_rem(self.clients).unwrap_or(process)))
            }
            // A client that waits for a cold key shows an outage like any other.
            COLD_PROCESSES..WRITER_PROCESSES => self.sender_of(process - COLD_PROCESSES),
            PROBE_PROCESSES..AUDIT_PROCESSES => Some(Sender::Probe),
            _ => None,
        }
    }

    fn add_fault(&mut self, fault: FaultRecord) -> usize {
        self.open.push(self.faults.len());
        self.faults.push(fault);
        self.faults.len() - 1
    }

    fn active(&mut self) -> impl Iterator<Item = &mut FaultRecord> {
        let first = self.open.first().copied().unwrap_or(self.faults.len());
        self.faults[first..].iter_mut().filter(|fault| fault.healed.is_none())
    }

    /// Notes whether every group has a quorum from now on.
    fn set_quorum(&mut self, now: u64, has_quorum: bool) {
        if let Some(since) = self.quorum_since {
            for fault in self.active() {
                fault.quorum_ns += now - since.max(fault.started);
            }
        }
        self.quorum_since = has_quorum.then_some(now);
    }

    /// Notes a successful write or compare-and-set.
    fn write_succeeded(&mut self, now: u64) {
        for &number in &self.open {
            self.faults[number].written.get_or_insert(now);
        }
        self.open.retain(|&number| self.faults[number].healed.is_none());
        self.written = now;
    }

    fn count(&mut self, function: &'static str, completion: &Completion) {
        if let Completion::Indeterminate(why) | Completion::NotExecuted(why) = completion {
            self.last_error = Some(why.clone());
        }
        match completion {
            Completion::Ok(_) => {
                self.totals.ok.add([(function, 1)]);
                for fault in self.active() {
                    fault.ok.add([(function, 1)]);
                }
            }
            Completion::Indeterminate(_) => self.totals.indeterminate += 1,
            _ => self.totals.failed += 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_key_makes_up_for_one_that_was_left_without_a_write() {
        let dir = tempfile::tempdir().expect("a directory");
        let recorder = Recorder::create(&dir.path().join("history.jsonl")).expect("a file");
        for (key, to_write) in [(0, vec![1, 2]), (2, vec![1]), (5, vec![])] {
            let add = crate::workloads::set::SET.call("add", key, "x");
            recorder.invoke(0, &add);
            recorder.complete(0, &add, &Completion::DONE);
            assert_eq!(recorder.keys_to_write(3), to_write);
        }
    }
}

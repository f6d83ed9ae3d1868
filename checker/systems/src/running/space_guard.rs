//! Keeps a run from filling a running cluster. The estimate before the run misses what a server adds, such as
//! a backlog for its replicas, and what other users write.
//!
//! One thread for each node measures its free space. A fast load could use up the reserve between two
//! measurements, so a write also waits until it fits beside those that no measurement includes yet.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};
use std::{io, thread};

use quorate_client::wire::NodeId;

use super::risks::{FreeSpace, RESERVE_BYTES};
use super::{Connector, RunningCluster};
use crate::clients::Client;
use crate::lock::lock;
use crate::nodes::Space;
use crate::workloads::transactions::APPEND;
use crate::workloads::{Completion, Operation};

/// The pause between two measurements of a node. The size that etcd reports is up to 100 ms old.
const MEASUREMENT_PAUSE: Duration = Duration::from_millis(250);

const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// About the size of a write beside its values.
const OVERHEAD_BYTES: u64 = 200;

/// A server may hold a value in its data and in its log.
const COPIES: u64 = 2;

pub(super) struct SpaceGuard(Arc<Mutex<Usage>>);

/// Invariant: the `included_bytes` of each node <= `completed_bytes` <= `admitted_bytes`.
#[derive(Default)]
struct Usage {
    nodes: BTreeMap<NodeId, Measurement>,
    /// The estimated sizes of all writes that have started, and of all that have ended.
    admitted_bytes: u64,
    completed_bytes: u64,
    /// The size of each list, by its key. An append may store its whole list again.
    list_bytes: BTreeMap<String, u64>,
    stop_reason: Option<String>,
}

/// The latest successful measurement of a node.
struct Measurement {
    space: FreeSpace,
    /// The part of `completed_bytes` that `space` surely includes.
    included_bytes: u64,
    /// Whether a later measurement has failed.
    is_stale: bool,
}

#[derive(PartialEq, Debug)]
enum Admission {
    Granted,
    Wait,
    Stop,
}

struct GuardedClient {
    client: Box<dyn Client>,
    usage: Arc<Mutex<Usage>>,
    timeout: Duration,
}

impl SpaceGuard {
    /// Watches the nodes until the guard and its clients are dropped. `None` if no node has a limit whose risk
    /// the user has not accepted.
    pub(super) fn start(
        cluster: &RunningCluster,
        connector: &Arc<dyn Connector>,
    ) -> io::Result<Option<SpaceGuard>> {
        let usage = Arc::<Mutex<Usage>>::default();
        let accepts_risks = !cluster.accepted_risks.is_empty();
        let mut is_needed = false;
        for id in cluster.ids() {
            let connector = connector.clone();
            let accepted = cluster.accepted_risks.clone();
            let measure = move || -> io::Result<_> {
                Ok(connector.free_space(id)?.filter(|space| !accepted.contains(&space.risk)))
            };
            match measure() {
                Ok(None) => continue,
                Err(error) if error.kind() == io::ErrorKind::Unsupported && accepts_risks => {
                    continue;
                }
                first => lock(&usage).record(id, first, 0),
            }

            let usage = Arc::downgrade(&usage);
            thread::Builder::new().spawn(move || watch(id, &usage, measure))?;
            is_needed = true;
        }
        Ok(is_needed.then_some(SpaceGuard(usage)))
    }

    /// Returns a client whose writes wait up to `timeout` for space.
    pub(super) fn guard(&self, client: Box<dyn Client>, timeout: Duration) -> Box<dyn Client> {
        Box::new(GuardedClient { client, usage: self.0.clone(), timeout })
    }
}

impl Space for SpaceGuard {
    fn shortage(&self) -> Option<String> {
        lock(&self.0).stop_reason.clone()
    }
}

fn watch(
    id: NodeId,
    usage: &Weak<Mutex<Usage>>,
    measure: impl Fn() -> io::Result<Option<FreeSpace>>,
) {
    while let Some(included_bytes) = usage.upgrade().map(|usage| lock(&usage).completed_bytes) {
        thread::sleep(MEASUREMENT_PAUSE);
        let measured = measure();
        if let Some(usage) = usage.upgrade() {
            lock(&usage).record(id, measured, included_bytes);
        }
    }
}

impl Usage {
    fn record(&mut self, id: NodeId, measured: io::Result<Option<FreeSpace>>, included_bytes: u64) {
        match measured {
            Ok(Some(space)) => {
                self.nodes.insert(id, Measurement { space, included_bytes, is_stale: false });
            }
            Ok(None) => {
                self.nodes.remove(&id);
            }
            Err(_) => {
                self.nodes.entry(id).and_modify(|node| node.is_stale = true);
            }
        }
    }

    /// Estimates the bytes that a write takes, and adds its appends to their lists.
    fn size_of(&mut self, write: &Operation) -> u64 {
        let value_bytes: usize = write.new_values().iter().map(|value| value.len()).sum();
        let mut size_bytes = OVERHEAD_BYTES + COPIES * value_bytes as u64;
        if *write.workload != APPEND {
            return size_bytes;
        }
        for step in write.steps() {
            if let Some(element) = step.new {
                let list_bytes = self.list_bytes.entry(step.key.to_string()).or_default();
                size_bytes += *list_bytes;
                *list_bytes += element.len() as u64;
            }
        }
        size_bytes
    }

    fn admit(&mut self, size_bytes: u64) -> Admission {
        let mut nodes = self.nodes.iter();
        if let Some((id, node)) = nodes.find(|(_, node)| !node.space.has_room_for(size_bytes)) {
            self.stop_reason.get_or_insert_with(|| node.space.stop_reason(*id));
        }
        if self.stop_reason.is_some() {
            return Admission::Stop;
        }

        // A node that is down must not hold up the load, as long as another one shows the growth.
        let are_all_stale = self.nodes.values().all(|node| node.is_stale);
        for node in self.nodes.values().filter(|node| are_all_stale || !node.is_stale) {
            let unmeasured_bytes = self.admitted_bytes - node.included_bytes + size_bytes;
            // With the whole reserve here, the load would crawl towards it, and never stop.
            if unmeasured_bytes + RESERVE_BYTES / 2 > node.space.bytes {
                return Admission::Wait;
            }
        }
        self.admitted_bytes += size_bytes;
        Admission::Granted
    }
}

impl GuardedClient {
    /// Returns whether the write may start.
    fn await_space(&self, size_bytes: u64) -> bool {
        let deadline = Instant::now() + self.timeout;
        loop {
            let admission = lock(&self.usage).admit(size_bytes);
            if admission != Admission::Wait || Instant::now() >= deadline {
                return admission == Admission::Granted;
            }
            thread::sleep(POLL_INTERVAL);
        }
    }
}

impl Client for GuardedClient {
    fn prepare(&mut self) {
        self.client.prepare();
    }

    fn perform(&mut self, process: u64, operation: &Operation) -> Completion {
        if operation.written_keys().is_empty() {
            return self.client.perform(process, operation);
        }
        let size_bytes = lock(&self.usage).size_of(operation);
        if !self.await_space(size_bytes) {
            return Completion::NotExecuted(String::from("not sent, because it may fill a node"));
        }

        let completion = self.client.perform(process, operation);
        lock(&self.usage).completed_bytes += size_bytes;
        completion
    }

    fn reconnect(&mut self) -> io::Result<()> {
        self.client.reconnect()
    }

    fn current_node(&self) -> Option<NodeId> {
        self.client.current_node()
    }

    fn served_by(&self) -> Option<NodeId> {
        self.client.served_by()
    }

    fn was_redirected(&self) -> bool {
        self.client.was_redirected()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::running::Risk;

    const MIB: u64 = 1 << 20;

    fn measure(usage: &mut Usage, node: u16, free_mib: u64) {
        let space = FreeSpace { risk: Risk::Quota, setting: "quota", bytes: free_mib * MIB };
        usage.record(NodeId(node), Ok(Some(space)), usage.admitted_bytes);
    }

    fn admitted_mib(usage: &mut Usage) -> usize {
        (0..1_000).take_while(|_| usage.admit(MIB) == Admission::Granted).count()
    }

    #[test]
    fn writes_wait_for_a_measurement_and_stop_for_good_at_the_reserve() {
        let mut usage = Usage::default();
        measure(&mut usage, 1, 40);
        assert_eq!(admitted_mib(&mut usage), 32);
        assert_eq!(usage.admit(MIB), Admission::Wait);
        measure(&mut usage, 1, 30);
        assert_eq!(admitted_mib(&mut usage), 22);

        for free_mib in [16, 40] {
            measure(&mut usage, 1, free_mib);
            assert_eq!(usage.admit(MIB), Admission::Stop);
        }
    }

    #[test]
    fn append_counts_with_its_whole_list() {
        let append =
            APPEND.call("txn", 0, serde_json::json!([["append", "k0", "x".repeat(1_000)]]));
        let mut usage = Usage::default();
        assert_eq!([(); 3].map(|()| usage.size_of(&append)), [2_200, 3_200, 4_200]);
    }

    #[test]
    fn silent_node_holds_up_writes_only_if_all_are_silent() {
        for (silent, expected_mib) in [(1, 92), (2, 32)] {
            let mut usage = Usage::default();
            measure(&mut usage, 1, 40);
            measure(&mut usage, 2, 100);
            for node in 1..=silent {
                usage.record(NodeId(node), Err(io::ErrorKind::TimedOut.into()), 0);
            }
            assert_eq!(admitted_mib(&mut usage), expected_mib);
        }
    }
}

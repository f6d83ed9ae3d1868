//! Processes: sequential clients that perform one operation at a time and record it.
//!
//! A process retires after an indeterminate operation, because that may still take effect. A new
//! process then continues the load of its client. A process also retires if its client moves to
//! another node, because guarantees for its order hold only within one session. As in Jepsen,
//! process `p` belongs to client `p % clients`.
//!
//! A client that only reads stays with one node. If it changed nodes after an error, it would never
//! see the stale reads of a deposed leader.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use self::session::{Processes, Session};
use crate::client::Client;
use crate::workloads::{Completion, Generator, Operation, RateLimit, SeenValues};

mod additions;
mod availability;
mod background;
mod chase;
mod cold_keys;
mod earlier_data;
mod fault_record;
mod last_writes;
mod probes;
mod recorder;
mod session;
mod stale_watches;
mod stored_outages;
mod tally;
mod values;

pub use additions::Addition;
pub use availability::{Availability, Failures, Usage};
pub(crate) use background::BACKGROUND_KEYS;
pub use background::{BACKGROUND_PROCESSES, Background};
pub use chase::Chase;
pub use cold_keys::{COLD_KEYS, COLD_PROCESSES, ColdKeys};
pub use earlier_data::is_value_of_checker;
pub use fault_record::FaultRecord;
pub use last_writes::LastWrite;
pub(crate) use last_writes::LastWrites;
pub use probes::{Dispatcher, PROBE_PROCESSES, ProbeControl, Reserved, probe_client};
pub use recorder::{
    AUDIT_PROCESSES, COMMAND_PROCESSES, CONTRADICTION_READERS, FINAL_READERS, FINAL_VALUE_PREFIX,
    Recorder, WRITER_PROCESSES,
};
pub use stale_watches::StaleWatches;
pub use stored_outages::StoredOutages;
pub use tally::{Tally, Totals};
pub use values::{Padded, Sizes, without_padding};

const PAUSE_POLL_INTERVAL: Duration = Duration::from_millis(250);

/// One sequential client.
pub struct Process<'a> {
    number: u64,
    client: Box<dyn Client>,
    recorder: &'a Recorder,
}

impl<'a> Process<'a> {
    /// Creates a process that has done nothing yet.
    pub fn of(number: u64, client: Box<dyn Client>, recorder: &'a Recorder) -> Process<'a> {
        Process { number, client, recorder }
    }

    /// Performs an operation and records both of its events: the invocation before anything is
    /// sent, and the completion. After [`Completion::Indeterminate`], the process must not be used
    /// again.
    pub fn run(&mut self, operation: &Operation) -> Completion {
        self.recorder.uses_node(self.number, self.client.current_node());
        self.recorder.invoke(self.number, operation);
        let completion = operation.settle(self.client.perform(self.number, operation));
        // The client may have been redirected. After a rejection, it has moved to the next node.
        if !matches!(completion, Completion::NotExecuted(_)) {
            self.recorder.uses_node(self.number, self.client.served_by());
        }
        self.recorder.complete_with(
            self.number,
            operation,
            &completion,
            self.client.was_redirected(),
        );
        completion
    }

    /// See [`Client::was_redirected`].
    pub fn was_redirected(&self) -> bool {
        self.client.was_redirected()
    }

    /// Ends the process, and returns its client for another one.
    pub fn into_client(self) -> Box<dyn Client> {
        self.client
    }
}

/// State that all clients share.
pub struct Shared<'a> {
    /// The recorder, which receives all events.
    pub recorder: &'a Recorder,
    /// Limits the rate of operations.
    pub rate_limit: &'a RateLimit,
    /// The latest values of each key that any client saw.
    pub seen_values: &'a SeenValues,
    /// Number of clients.
    pub clients: usize,
    /// Start of the load.
    pub started: Instant,
    /// Whether the load is over, so that no further operation may start.
    pub is_over: &'a AtomicBool,
}

/// The load of one client.
pub struct ClientLoad<'a> {
    /// Number of the client, from 0.
    pub number: usize,
    /// The generator of the operations.
    pub generator: Generator,
    /// Start times of the first operations in nanoseconds since the start of the load, as recorded
    /// in an earlier run. Later operations follow the common rate.
    pub starts: &'a [u64],
}

/// Performs operations until the load is over, with a new process whenever one retires. Between its operations, the
/// client sends the `probes`, and those of the `chase`. Fails if no socket can be opened.
pub fn run_client(
    load: ClientLoad<'_>,
    client: Box<dyn Client>,
    mut probes: Option<Dispatcher>,
    mut chase: Option<Chase>,
    shared: &Shared<'_>,
) -> io::Result<()> {
    let Shared { recorder, rate_limit, seen_values, clients, started, is_over } = *shared;
    let ClientLoad { number, mut generator, starts } = load;
    recorder.set_clients(clients);
    let mut starts = starts.iter().map(|after_ns| started + Duration::from_nanos(*after_ns));
    let mut session = Session::new(client, recorder);
    let mut processes = Processes::new(number as u64, clients as u64);
    let mut processes_of_probes = probes::processes_of(0);
    let mut cold_processes = Processes::new(COLD_PROCESSES + number as u64, clients as u64);
    let mut is_served = true;
    loop {
        if is_served {
            session.use_cold_keys(&mut cold_processes, !generator.is_pinned(), shared)?;
        }
        let start = starts.next().unwrap_or_else(|| rate_limit.next());
        if let Some(probes) = &mut probes {
            probes.borrow(&mut session, &mut processes_of_probes, start, shared)?;
        }
        if let Some(chase) = &mut chase {
            chase.run(&mut session, &mut processes, &mut generator, start, shared)?;
        }
        if !wait_until(start, is_over) {
            return Ok(());
        }
        while recorder.is_load_paused() {
            if !wait_until(Instant::now() + PAUSE_POLL_INTERVAL, is_over) {
                return Ok(());
            }
        }
        is_served = session.perform(&mut processes, &generator.draw(seen_values), shared)?;
    }
}

/// Waits until `time` or until the load is over. Returns whether the time was reached.
pub fn wait_until(time: Instant, is_over: &AtomicBool) -> bool {
    // In virtual time, a late end costs nothing, but each wake-up does.
    let slice =
        Duration::from_millis(if quorate_scheduler::guest::is_scheduled() { 500 } else { 50 });
    loop {
        if is_over.load(Ordering::Relaxed) {
            return false;
        }
        let left = time.saturating_duration_since(Instant::now());
        if left.is_zero() {
            return true;
        }
        thread::sleep(left.min(slice));
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::mpsc::{self, Sender};

    use quorate_client::wire::NodeId;

    use super::*;
    use crate::workloads::register::REGISTER;

    /// A client that follows a script: whether each operation succeeds, and its node afterwards.
    /// Reports the process of each operation, and ends the load with the script.
    struct Scripted {
        script: Vec<(bool, u16)>,
        node: u16,
        processes: Sender<u64>,
        is_over: Arc<AtomicBool>,
    }

    impl Client for Scripted {
        fn perform(&mut self, process: u64, _: &Operation) -> Completion {
            let (succeeds, node) = self.script.remove(0);
            self.node = node;
            self.processes.send(process).expect("the test receives it");
            self.is_over.store(self.script.is_empty(), Ordering::Relaxed);
            if succeeds { Completion::DONE } else { Completion::NotExecuted(String::new()) }
        }

        fn reconnect(&mut self) -> io::Result<()> {
            Ok(())
        }

        fn current_node(&self) -> Option<NodeId> {
            Some(NodeId(self.node))
        }
    }

    #[test]
    fn process_succeeds_at_only_one_node() {
        let dir = tempfile::tempdir().expect("a directory");
        let recorder = &Recorder::create(&dir.path().join("history.jsonl")).expect("a file");
        let (is_over, (processes, received)) = (Arc::new(AtomicBool::new(false)), mpsc::channel());
        let script = vec![(true, 1), (false, 1), (false, 2), (false, 3), (true, 3)];
        let client = Box::new(Scripted { script, node: 1, processes, is_over: is_over.clone() });
        let (rate_limit, seen_values, started) =
            (&RateLimit::new(0), &SeenValues::new(1), Instant::now());
        let shared =
            Shared { recorder, rate_limit, seen_values, clients: 2, started, is_over: &is_over };
        let generator = Generator::of(&REGISTER, 7, 0, 1, true);
        run_client(ClientLoad { number: 0, generator, starts: &[] }, client, None, None, &shared)
            .expect("no socket");
        assert_eq!(received.iter().collect::<Vec<u64>>(), [0, 0, 0, 2, 2]);
    }

    #[test]
    fn wait_ends_on_time_or_with_the_load() {
        let (due, is_over) = (Instant::now() + Duration::from_millis(5), AtomicBool::new(false));
        assert!(wait_until(due, &is_over) && Instant::now() >= due);
        thread::scope(|scope| {
            let waiting = scope.spawn(|| wait_until(due + Duration::from_secs(1_000), &is_over));
            is_over.store(true, Ordering::Relaxed);
            assert!(!waiting.join().expect("the thread does not panic"));
        });
    }
}

//! Watches whether a node stops answering after a command that stands for a kill or a pause. The exit code of a
//! command does not show that: it may have hit no process, or its signal may need time.
//!
//! If the node keeps answering, the fault has had no effect. If it returns before its heal, an
//! expectation that needs the fault, such as `no writes`, is untested instead of failed. Of other
//! faults, the checker knows only the exit codes.

use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use std::{io, thread};

use quorate_client::wire::NodeId;

use super::Connector;
use crate::clients::Access;
use crate::described::PROBED_KEY;
use crate::faults::CommandEffect;
use crate::lock::lock;
use crate::workloads::{Completion, Operation, register};

const READ_INTERVAL: Duration = Duration::from_millis(20);
const READ_TIMEOUT: Duration = Duration::from_secs(1);

/// The time between reads at a node that has stopped. Each may start a client program.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// A read is late if it takes this much longer than three times the first one.
const LATENESS: Duration = Duration::from_millis(150);

/// The command waits this long at most for the first read. That read may start a client program, and a watch
/// that starts after the command can miss all of its effect.
const START_TIMEOUT: Duration = Duration::from_secs(30);

/// Reads at one node until the watch is dropped, or the node has stopped and returned. The reads are not recorded.
pub(super) struct SilenceWatch {
    reads: Arc<Mutex<Reads>>,
    _stop: Sender<()>,
}

/// What the reads so far show.
///
/// A read without an answer is a sign of a stop. A late answer is one only beside the command, which may have paused
/// or restarted the node itself. At other times it is a sign of a busy machine.
#[derive(Default)]
struct Reads {
    /// The duration of a late read; `None` until the first read has ended.
    late: Option<Duration>,
    /// The start of the read that has not ended yet.
    pending: Option<Instant>,
    command_ended: Option<Instant>,
    /// Whether the node has answered a read that started after the end of the command.
    has_answered_since: bool,
    /// The start of the latest read that was a sign of a stop.
    stopped: Option<Instant>,
    /// Whether the node has answered a later read than that one, after the end of the command.
    has_returned: bool,
}

impl SilenceWatch {
    /// Call it before the command. Fails if no thread can be created.
    pub fn start(
        connector: Arc<dyn Connector>,
        node: NodeId,
        prefix: &str,
    ) -> io::Result<SilenceWatch> {
        let reads = Arc::<Mutex<Reads>>::default();
        let (stop, stopped) = mpsc::channel();
        let (ready, is_ready) = mpsc::channel();
        let read = register::read(PROBED_KEY).with_key_prefix(prefix);
        let shared = reads.clone();
        thread::Builder::new()
            .spawn(move || keep_reading(&*connector, node, &read, &shared, ready, &stopped))?;

        let _ = is_ready.recv_timeout(START_TIMEOUT);
        Ok(SilenceWatch { reads, _stop: stop })
    }

    pub fn note_end_of_command(&self) {
        lock(&self.reads).command_ended = Some(Instant::now());
    }

    pub fn effect(&self) -> CommandEffect {
        lock(&self.reads).effect(Instant::now())
    }

    /// If the node has stopped and then answered again: the start of the last read that it did not answer in time.
    pub fn returned(&self) -> Option<Instant> {
        lock(&self.reads).returned()
    }
}

/// Drops `ready` after the first read.
fn keep_reading(
    connector: &dyn Connector,
    node: NodeId,
    read: &Operation,
    reads: &Mutex<Reads>,
    ready: Sender<()>,
    stopped: &Receiver<()>,
) {
    let access = Access { client: 0, node, is_pinned: true, timeout: READ_TIMEOUT };
    let mut ready = Some(ready);
    let Ok(mut client) = connector.client(&access) else {
        lock(reads).stopped = Some(Instant::now());
        return;
    };
    loop {
        lock(reads).pending = Some(Instant::now());
        let completion = client.perform(0, read);
        let is_answered = completion.is_ok() || client.was_redirected();
        lock(reads).end_read(is_answered, Instant::now());
        ready.take();

        let interval = if is_answered { READ_INTERVAL } else { RETRY_INTERVAL };
        if lock(reads).has_returned
            || stopped.recv_timeout(interval) != Err(RecvTimeoutError::Timeout)
            || (matches!(completion, Completion::Indeterminate(_)) && client.reconnect().is_err())
        {
            return;
        }
    }
}

impl Reads {
    fn end_read(&mut self, is_answered: bool, now: Instant) {
        let is_stop = !is_answered || (self.is_late(now) && !self.has_answered_since);
        let started = self.pending.take().expect("a read has started");
        self.late.get_or_insert(LATENESS + 3 * (now - started));

        let is_after_command = self.command_ended.is_some_and(|ended| ended <= started);
        if is_stop {
            self.stopped = Some(started);
        } else if is_after_command {
            self.has_answered_since = true;
            self.has_returned = self.stopped.is_some();
        }
    }

    fn is_late(&self, now: Instant) -> bool {
        self.pending.zip(self.late).is_some_and(|(started, late)| now > started + late)
    }

    fn effect(&self, now: Instant) -> CommandEffect {
        let is_late = self.is_late(now);
        if self.stopped.is_some() || (is_late && !self.has_answered_since) {
            CommandEffect::Seen
        } else if self.has_answered_since && !is_late {
            CommandEffect::Absent
        } else {
            CommandEffect::Unknown
        }
    }

    fn returned(&self) -> Option<Instant> {
        if self.has_returned { self.stopped } else { None }
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;

    /// The times are in milliseconds. The command starts at 100, and the fault is healed at `HEAL_MS`.
    struct Node {
        command_end_ms: u64,
        /// The node serves nothing in this time.
        down_ms: Range<u64>,
        /// Whether a read at a node that is down fails at once, or waits.
        refuses: bool,
        /// A read that starts in this time waits for its end, as on a busy machine.
        busy_ms: Range<u64>,
    }

    const HEAL_MS: u64 = 6_000;

    impl Node {
        /// Returns the duration of a read, and whether it is answered.
        fn read(&self, now_ms: u64) -> (u64, bool) {
            if self.busy_ms.contains(&now_ms) {
                (self.busy_ms.end - now_ms, true)
            } else if !self.down_ms.contains(&now_ms) {
                (2, true)
            } else if self.refuses {
                (1, false)
            } else {
                let wait_ms = self.down_ms.end - now_ms;
                (wait_ms.min(1_000), wait_ms <= 1_000)
            }
        }
    }

    /// Returns the effect at the heal, and the time of the return.
    fn watch(node: &Node) -> (CommandEffect, Option<u64>) {
        let zero = Instant::now();
        let at = |ms| zero + Duration::from_millis(ms);
        let mut reads = Reads { command_ended: Some(at(node.command_end_ms)), ..Reads::default() };
        let mut now_ms = 0;
        while now_ms < HEAL_MS && !reads.has_returned {
            let (duration_ms, is_answered) = node.read(now_ms);
            reads.pending = Some(at(now_ms));
            now_ms += duration_ms;
            if now_ms <= HEAL_MS {
                reads.end_read(is_answered, at(now_ms));
            }
            now_ms += if is_answered { 20 } else { 200 };
        }
        let returned_ms = reads.returned().map(|time| (time - zero).as_millis() as u64);
        (reads.effect(at(HEAL_MS)), returned_ms)
    }

    #[test]
    fn effect_and_return_are_those_of_a_simulated_node() {
        let seed = std::env::var("SEED").map_or(0, |seed| seed.parse().unwrap());
        println!("SEED={seed}");
        let mut random = fastrand::Rng::with_seed(seed);
        for _ in 0..2_000 {
            let command_end_ms = random.u64(101..400);
            let refuses = random.bool();
            let node = |down_ms, busy_ms| Node { command_end_ms, down_ms, refuses, busy_ms };
            let start_ms = random.u64(100..command_end_ms);
            let later_ms = random.u64(500..4_000);
            let short_ms = random.u64(200..900);

            let busy = node(0..0, later_ms..later_ms + short_ms);
            assert_eq!(watch(&busy), (CommandEffect::Absent, None), "{:?}", busy.busy_ms);

            for from_ms in [0, start_ms, later_ms] {
                let stopped = node(from_ms..u64::MAX, 0..0);
                assert_eq!(watch(&stopped), (CommandEffect::Seen, None), "{from_ms}");
            }

            // A stop that only the heal ends is not taken for a late answer.
            let stops_last = node(HEAL_MS - short_ms..u64::MAX, 0..0);
            assert_ne!(watch(&stops_last).0, CommandEffect::Absent, "{short_ms}");

            for down_ms in [start_ms..start_ms + short_ms, later_ms..later_ms + 1_500] {
                let (effect, returned_ms) = watch(&node(down_ms.clone(), 0..0));
                assert_eq!(effect, CommandEffect::Seen, "{down_ms:?}");
                assert!(returned_ms.is_some_and(|ms| down_ms.contains(&ms)), "{down_ms:?}");
            }
        }
    }

    #[test]
    fn effect_is_unknown_until_a_read_after_the_command_has_ended() {
        let zero = Instant::now();
        let at = |ms| zero + Duration::from_millis(ms);
        let mut reads = Reads { command_ended: Some(at(100)), ..Reads::default() };
        for (started, expected) in [(95, CommandEffect::Unknown), (110, CommandEffect::Absent)] {
            reads.pending = Some(at(started));
            reads.end_read(true, at(started + 10));
            assert_eq!(reads.effect(at(1_000)), expected);
        }
    }
}

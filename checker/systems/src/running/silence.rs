//! Watches whether a node stops answering after a command that stands for a kill or a pause. The exit code of a
//! command does not show that: it may have hit no process, or its signal may need time.

use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use std::{io, thread};

use quorate_client::wire::NodeId;

use super::Connector;
use crate::clients::Access;
use crate::described::PROBED_KEY;
use crate::faults::CommandEffect;
use crate::lock::lock;
use crate::workloads::register;

const READ_INTERVAL: Duration = Duration::from_millis(20);
const READ_TIMEOUT: Duration = Duration::from_secs(1);

/// A node is silent if a read takes this much longer than three times the first one.
const SILENCE: Duration = Duration::from_millis(150);

/// The command waits this long at most for the first read.
const START_TIMEOUT: Duration = Duration::from_secs(3);

/// Reads at one node until that fails, or until the watch is dropped. The reads are not recorded.
pub(super) struct SilenceWatch {
    state: Arc<Mutex<State>>,
    _stop: Sender<()>,
}

#[derive(Default)]
struct State {
    /// The time at which the present read counts as unanswered.
    due: Option<Instant>,
    has_stopped: bool,
    command_ended: Option<Instant>,
    has_answered_since: bool,
}

impl SilenceWatch {
    /// Call it before the command. Fails if no thread can be created.
    pub fn start(
        connector: Arc<dyn Connector>,
        node: NodeId,
        prefix: &str,
    ) -> io::Result<SilenceWatch> {
        let state = Arc::<Mutex<State>>::default();
        let (stop, stopped) = mpsc::channel();
        let (ready, is_ready) = mpsc::channel::<()>();
        let read = register::read(PROBED_KEY).with_key_prefix(prefix);
        let shared = state.clone();
        thread::Builder::new().spawn(move || {
            let access = Access { client: 0, node, is_pinned: true, timeout: READ_TIMEOUT };
            let Ok(mut client) = connector.client(&access) else { return };
            let mut ready = Some(ready);
            let mut silence = None;
            loop {
                let started = Instant::now();
                lock(&shared).due = silence.map(|silence| started + silence);
                let is_answered = client.perform(0, &read).is_ok() || client.refusal().is_some();
                let has_stopped = lock(&shared).add_read(started, is_answered, Instant::now());
                silence.get_or_insert(SILENCE + 3 * started.elapsed());
                ready.take();
                if has_stopped
                    || stopped.recv_timeout(READ_INTERVAL) != Err(RecvTimeoutError::Timeout)
                {
                    return;
                }
            }
        })?;

        // Nothing can be seen of a node that does not answer even before the command.
        let _ = is_ready.recv_timeout(START_TIMEOUT);
        let mut first = lock(&state);
        first.has_stopped |= !std::mem::take(&mut first.has_answered_since);
        drop(first);
        Ok(SilenceWatch { state, _stop: stop })
    }

    pub fn note_end_of_command(&self) {
        let mut state = lock(&self.state);
        state.command_ended = Some(Instant::now());
        state.has_answered_since = false;
    }

    pub fn effect(&self) -> CommandEffect {
        lock(&self.state).effect(Instant::now())
    }
}

impl State {
    /// Returns whether the node has stopped.
    fn add_read(&mut self, started: Instant, is_answered: bool, now: Instant) -> bool {
        self.has_stopped |= !is_answered || self.due.take().is_some_and(|due| now > due);
        self.has_answered_since |= is_answered && self.command_ended <= Some(started);
        self.has_stopped
    }

    fn effect(&self, now: Instant) -> CommandEffect {
        if self.has_stopped || self.due.is_some_and(|due| now > due) {
            CommandEffect::Seen
        } else if self.has_answered_since {
            CommandEffect::Absent
        } else {
            CommandEffect::Unknown
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_has_no_effect_only_if_its_node_answers_before_and_after_its_end() {
        let zero = Instant::now();
        let at = |ms| zero + Duration::from_millis(ms);
        for (reads, expected) in [
            (&[(0, 5, true), (110, 115, true)][..], CommandEffect::Absent),
            (&[(0, 5, true), (95, 105, true)], CommandEffect::Unknown),
            // The node has restarted before the command ended.
            (&[(0, 5, false), (110, 115, true)], CommandEffect::Seen),
            (&[(110, 115, true), (120, 900, true)], CommandEffect::Seen),
        ] {
            let mut state = State { command_ended: Some(at(100)), ..State::default() };
            for &(started, ended, is_answered) in reads {
                state.due = Some(at(started) + SILENCE);
                state.add_read(at(started), is_answered, at(ended));
            }
            assert_eq!(state.effect(at(1_000)), expected, "{reads:?}");
        }
    }
}

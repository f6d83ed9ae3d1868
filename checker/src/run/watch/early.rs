//! Finds violations while a run lasts: repeatedly checks the history so far, in the same way as at
//! the end.
//!
//! A history that is not linearizable stays so, whatever follows. So the first violation found is
//! final, but the verdict, which covers more, comes from the whole history.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver, TryRecvError};
use std::thread;
use std::time::{Duration, Instant};

use quorate_consistency::explain::last_proof;
use quorate_harness::load::Recorder;

use crate::checking;

/// Shortest time from one check to the next.
const PAUSE: Duration = Duration::from_millis(200);
/// The pause after a check, as a multiple of its duration, because checks take processor time from
/// the nodes.
const SHARE: u32 = 20;

/// Checks the history of a run while it is recorded.
pub(super) struct EarlyCheck {
    file: PathBuf,
    settings: checking::Settings,
    created: Instant,
    started: Instant,
    /// Receives the result of a running check: the first violation in one sentence, if there is
    /// one.
    running: Option<Receiver<Option<String>>>,
    next: Instant,
}

impl EarlyCheck {
    /// Prepares to check `file`, the history that the recorder writes. `settings`: how the history is
    /// checked at the end.
    pub(super) fn new(file: PathBuf, settings: checking::Settings) -> EarlyCheck {
        let now = Instant::now();
        EarlyCheck { file, settings, created: now, started: now, running: None, next: now + PAUSE }
    }

    /// Starts a check if one is due. Returns a violation if one was found. Never waits.
    pub(super) fn poll(&mut self, recorder: &Recorder) -> Option<String> {
        if let Some(running) = &self.running {
            let found = match running.try_recv() {
                Err(TryRecvError::Empty) => return None,
                found => found.ok().flatten(),
            };
            self.running = None;
            // In virtual time, a check takes none. Its real time grows with the history.
            let is_virtual = quorate_scheduler::guest::is_scheduled();
            let pause = if is_virtual {
                self.created.elapsed() / 4
            } else {
                self.started.elapsed() * SHARE
            };
            self.next = Instant::now() + PAUSE.max(pause);
            return found;
        }
        // If the history cannot be written, the run ends with that error.
        if Instant::now() >= self.next
            && let Ok(size_bytes) = recorder.flush()
        {
            let (send, running) = mpsc::channel();
            let (file, settings) = (self.file.clone(), self.settings.clone());
            self.started = Instant::now();
            // Never joined: the run does not wait for the last check.
            thread::spawn(move || send.send(first_violation(&settings, &file, size_bytes)));
            self.running = Some(running);
        }
        None
    }
}

/// Returns the first violation in the first `size_bytes` of a history, which may still grow. `None`
/// if there is none, or the history cannot be read.
fn first_violation(settings: &checking::Settings, file: &Path, size_bytes: u64) -> Option<String> {
    // An element that a queue delivers at least once is lost only if it is missing at the end.
    settings.model.is_none().then(|| check(settings, file, size_bytes))??.first_violation()
}

/// When the first violation of a whole history shows, and when the data that it lacks was last seen, if that
/// is known.
pub(crate) fn failure_ns(settings: &checking::Settings, file: &Path) -> Option<(u64, Option<u64>)> {
    let checked = check(settings, file, u64::MAX)?;
    let (history, first) = (&checked.history, checked.violations().listed.next()?);
    let proof = first.offending.and_then(|at| last_proof(history, first.operations[at].invoke));
    let proved_ns = proof.and_then(|(at, _)| history.events.time(at)?.try_into().ok());
    Some((checked.shows_at_ns().unwrap_or(u64::MAX), proved_ns))
}

fn check(
    settings: &checking::Settings,
    file: &Path,
    size_bytes: u64,
) -> Option<checking::CheckedFile<'static>> {
    let recorded = File::open(file).ok()?.take(size_bytes);
    // The final check reports a history that cannot be read.
    let history = quorate_consistency::history::read_any(
        recorded,
        settings.format,
        &settings.pairing,
        None,
        None,
    )
    .ok()?;
    checking::check_history(settings, history, "").ok()
}

#[cfg(test)]
mod tests {
    use quorate_harness::workloads::{Completion, register};

    use super::*;

    #[test]
    fn violation_is_found_while_the_history_grows() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("history.jsonl");
        let recorder = Recorder::create(&file).expect("a file");
        let mut early = EarlyCheck::new(file, checking::Settings::of_own(None));
        let read = |value: Option<&str>| {
            recorder.invoke(1, &register::read(0));
            recorder.complete(1, &register::read(0), &Completion::ok(value));
        };
        read(None);
        while early.running.is_none() {
            assert_eq!(early.poll(&recorder), None);
        }
        while early.running.is_some() {
            assert_eq!(early.poll(&recorder), None, "nothing is wrong so far");
        }
        read(Some("7.7"));
        let found = std::iter::repeat_with(|| early.poll(&recorder)).find_map(|found| found);
        let found = found.expect("the search has no end");
        assert!(found.starts_with("key k0: phantom: process 1's"), "{found}");
    }

    #[test]
    fn element_that_is_still_in_its_queue_is_lost_only_at_the_end() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("history.jsonl");
        let recorder = Recorder::create(&file).expect("a file");
        for function in ["dequeue", "enqueue"] {
            let element = (function == "enqueue").then_some("1.1");
            let operation = quorate_harness::workloads::queue::QUEUE.call(function, 0, element);
            recorder.invoke(1, &operation);
            recorder.complete(1, &operation, &Completion::DONE);
        }
        let size_bytes = recorder.flush().expect("a file");
        let model = Some(checking::Model::Weak(quorate_consistency::objects::Weak::TotalQueue));
        let settings = checking::Settings { model, ..checking::Settings::of_own(None) };
        assert_eq!(first_violation(&settings, &file, size_bytes), None);
        assert!(failure_ns(&settings, &file).is_some());
    }

    #[test]
    fn violation_of_transactions_is_found_once_it_is_recorded() {
        let file = Path::new("tests/histories/write-skew-invalid.jsonl");
        let text = std::fs::read_to_string(file).expect("a file");
        let last_line = text.trim_end().rfind('\n').expect("more than one line") as u64;
        let settings = checking::Settings::of_own(None);
        assert_eq!(first_violation(&settings, file, last_line), None);
        let found = first_violation(&settings, file, text.len() as u64).expect("a violation");
        assert!(found.starts_with("write skew (G2-item in Elle)"), "{found}");
    }
}

//! All options of `checker verify`.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use quorate_consistency::history::{Format, Keyed, Pairing, Skew};
use quorate_consistency::linearizability::Bounds;
use quorate_consistency::objects::{FinalPhase, Opening};
use quorate_consistency::transactions::Level;
use quorate_harness::client::Mistake;

use super::Model;

/// The options of `checker verify`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Settings {
    /// The histories; `-` is standard input.
    pub files: Vec<PathBuf>,
    /// The format of all files. `None`: detected for each.
    pub format: Option<Format>,
    /// The operations of the histories. `None`: detected from their names and results.
    pub model: Option<Model>,
    /// The file or the command of a model of the user. It replaces `model`.
    pub program: Option<String>,
    /// The initial value of each key; `Some(None)` is missing. `None`: missing, or for
    /// [`Model::KvAppend`] the empty string, whichever explains the history.
    pub initial: Option<Option<Vec<u8>>>,
    /// The balances with which the test has opened its banks. `initial` overrules them.
    pub opening: Option<Opening>,
    /// The level at which transactions must be possible. `None`: the strictest that the file can be
    /// checked for.
    pub consistency: Option<Level>,
    /// What is known about the final reads of the test.
    pub final_phase: FinalPhase,
    /// The fields of the histories that need no check, although they may be results.
    pub ignored_fields: Vec<String>,
    /// A mistake by which the client of the test has left results out of its history, or has recorded wrong ones.
    pub client_mistake: Option<Mistake>,
    /// How events are interpreted.
    pub pairing: Pairing,
    /// Limits for each key, or for all transactions.
    pub bounds: Bounds,
    /// Whether to print JSON.
    pub json: bool,
    /// The file for the proofs, if they are requested.
    pub proof: Option<PathBuf>,
    /// The options on the command line that can change a verdict, as text.
    pub switches: Vec<String>,
    /// What was taken from the test of a history, for the line with the verdict.
    pub notes: Vec<String>,
    /// The time for each file as a whole. `None`: `bounds` applies to each key.
    pub file_time: Option<Duration>,
    /// The end of that time for the current file.
    pub deadline: Option<Instant>,
    /// The greatest difference between the clocks of two clients.
    pub clock_skew: Option<Skew>,
    /// The file for the page, if one is requested.
    pub report: Option<PathBuf>,
}

impl Settings {
    /// The settings for a file whose reading began at `started`. `None` if they are these.
    pub(super) fn timed(&self, started: Instant) -> Option<Settings> {
        let deadline = started.checked_add(self.file_time?);
        Some(Settings { deadline, ..self.clone() })
    }

    /// The limits for a search that starts now.
    pub(super) fn bounds_left(&self) -> Bounds {
        let left = |deadline: Instant| deadline.saturating_duration_since(Instant::now());
        Bounds { time: self.deadline.map(left).or(self.bounds.time), ..self.bounds }
    }

    /// Calls `check` with the index and the limits of each of `count` keys. If the file has a
    /// deadline, each key first gets a share of the time, so that a hard one hides no violation in
    /// another. Those whose result `is_late` then share the rest.
    pub(super) fn check_in_shares<T, E>(
        &self,
        count: usize,
        check: impl Fn(usize, &Bounds) -> Result<T, E>,
        is_late: impl Fn(&T) -> bool,
    ) -> Result<Vec<T>, E> {
        let has_deadline = self.deadline.is_some();
        let share = |keys_left: usize| {
            let bounds = self.bounds_left();
            let parts = if has_deadline { keys_left.try_into().unwrap_or(u32::MAX) } else { 1 };
            Bounds { time: bounds.time.map(|time| time / parts), ..bounds }
        };
        let first = (0..count).map(|at| check(at, &share(count - at)));
        let mut results = first.collect::<Result<Vec<T>, E>>()?;
        let late: Vec<usize> = (0..count).filter(|&at| is_late(&results[at])).collect();
        for (done, &at) in late.iter().enumerate() {
            if self.deadline.is_some_and(|deadline| Instant::now() < deadline) {
                results[at] = check(at, &share(late.len() - done))?;
            }
        }
        Ok(results)
    }

    /// The settings for a history of `checker run`. `consistency`: the level of its transactions.
    pub(crate) fn of_own(consistency: Option<Level>) -> Settings {
        let pairing = Pairing { keyed: Keyed::Yes, ..Pairing::default() };
        Settings { format: Some(Format::Jsonl), consistency, pairing, ..Settings::default() }
    }
}

//! Reads a history, and checks it as the operations that it contains.

use std::path::Path;
use std::time::{Duration, Instant};

use quorate_consistency::history::{History, ReadError};

use super::verdicts::{Terms, Undecided, Verdicts, Violations};
use super::{
    Settings, counting, input, interpretations, models, notes, objects, program, register_levels,
    registers, transactions, writes,
};
use crate::exit_code::Verdict;

/// A history with its verdicts.
pub(crate) struct CheckedFile<'a> {
    pub name: &'a str,
    pub history: History,
    pub verdicts: Box<dyn Verdicts>,
    pub verdict: Verdict,
    /// The reason for the verdict *unknown*, if the history has results that no model has checked.
    pub unchecked: Option<Undecided>,
    /// Whether the verdict is *vacuous* because the history has tried writes, but has no successful one.
    pub lacks_writes: bool,
    /// The verdict under `--nil any`, if this one is *invalid* and that one is not.
    pub with_nil_any: Option<Verdict>,
    /// Another reading of an invalid history that may be the right one, in one sentence.
    pub other_reading: Option<String>,
    /// The time to read and check the file. Zero if the history was not read from a file.
    pub took: Duration,
}

impl<'a> CheckedFile<'a> {
    fn new(
        settings: &Settings,
        name: &'a str,
        history: History,
        verdicts: Box<dyn Verdicts>,
    ) -> Self {
        let verdict = verdicts.verdict(&history);
        // A run names no files, and has its own rule for writes.
        let lacks_writes = verdict == Verdict::Valid
            && !settings.files.is_empty()
            && (verdicts.have_all_writes_failed()
                || writes::have_all_failed(&history, |changed| is_legal(settings, changed)));
        let unchecked = notes::unchecked(settings, &history.notes);
        let verdict = match &unchecked {
            Some(_) => verdict.max(Verdict::Unknown),
            None if lacks_writes => Verdict::Vacuous,
            None => verdict,
        };
        CheckedFile {
            name,
            history,
            verdicts,
            verdict,
            unchecked,
            lacks_writes,
            with_nil_any: None,
            other_reading: None,
            took: Duration::ZERO,
        }
    }

    pub(crate) fn keys(&self) -> usize {
        self.verdicts.keys(&self.history)
    }

    pub(crate) fn terms(&self) -> Terms {
        self.verdicts.terms()
    }

    pub(crate) fn violations(&self) -> Violations<'_> {
        self.verdicts.violations(&self.history)
    }

    /// A result that is not linearizable, but possible at the required level, in one sentence.
    pub(crate) fn tolerated(&self) -> Option<&str> {
        self.verdicts.tolerated().filter(|_| self.verdict == Verdict::Valid)
    }

    /// A sentence for each nearby reading of the history under which it may be valid.
    pub(crate) fn advice(&self) -> Vec<String> {
        let on_nil = self.with_nil_any.map(Verdict::name).map(|verdict| {
            format!("if a read of nil means an unknown result, the verdict is {verdict}: --nil any")
        });
        on_nil.into_iter().chain(self.other_reading.clone()).collect()
    }

    pub(crate) fn undecided(&self) -> Vec<Undecided> {
        self.unchecked.iter().cloned().chain(self.verdicts.undecided(&self.history)).collect()
    }

    /// The time at which the earliest violation becomes apparent, in nanoseconds on the clock of
    /// the events. `None` if nothing is invalid, or if the history has no times.
    pub(crate) fn shows_at_ns(&self) -> Option<u64> {
        let earliest = self.violations().listed.map(|violation| violation.shows_at).min()?;
        self.history.events.time(earliest)?.try_into().ok()
    }

    /// Explains the first violation in one sentence. `None` if nothing is invalid.
    pub(crate) fn first_violation(&self) -> Option<String> {
        self.violations().listed.next().map(|violation| violation.sentence)
    }
}

/// Reads and checks one file.
pub(crate) fn check_file<'a>(
    settings: &Settings,
    file: &Path,
    name: &'a str,
) -> Result<CheckedFile<'a>, ReadError> {
    let started = Instant::now();
    let timed = settings.timed(started);
    let settings = timed.as_ref().unwrap_or(settings);
    let checked = match input::read(settings, file)? {
        Some(history) => check_history(settings, history, name)?,
        None => CheckedFile::new(settings, name, History::default(), Box::new(input::Unread)),
    };
    let with_nil_any = interpretations::with_nil_any(settings, &checked, started.elapsed());
    let other_reading = interpretations::other(settings, &checked, started.elapsed());
    Ok(CheckedFile { with_nil_any, other_reading, took: started.elapsed(), ..checked })
}

pub(crate) fn check_history<'a>(
    settings: &Settings,
    mut history: History,
    name: &'a str,
) -> Result<CheckedFile<'a>, ReadError> {
    let verdicts = verdicts(settings, &mut history)?;
    Ok(CheckedFile::new(settings, name, history, verdicts))
}

fn is_legal(settings: &Settings, mut history: History) -> bool {
    verdicts(settings, &mut history).is_ok_and(|found| found.verdict(&history) <= Verdict::Vacuous)
}

/// Checks `history` as transactions, as objects or as registers.
fn verdicts(settings: &Settings, history: &mut History) -> Result<Box<dyn Verdicts>, ReadError> {
    if let Some(program) = &settings.program {
        return Ok(Box::new(program::check(settings, program, history)?));
    }
    settings.model.map_or(Ok(()), |model| models::check_fit(model, history))?;
    if history.transactions.is_some() {
        return Ok(Box::new(transactions::check(settings, history)?));
    }
    if settings.consistency.is_some() && history.counts.operations > 0 {
        return register_levels::check(settings, history);
    }
    if let Some(model) = models::weak(settings.model, history) {
        return Ok(Box::new(counting::check(settings, model, history)?));
    }
    let has_only_reads = !history.objects.is_empty() && !history.keys.is_empty();
    if history.objects.is_empty() || has_only_reads && !objects::explain_reads(settings, history) {
        return Ok(Box::new(registers::check(settings, history)?));
    }
    let mut keys = objects::check(settings, history)?;
    if let Some(alternative) = counting::alternative(settings, &keys, history) {
        keys.remarks.summary = Some(alternative);
    }
    Ok(Box::new(keys))
}

#[cfg(test)]
mod tests {
    use quorate_consistency::history;

    use super::*;

    /// Checks a history with one event per nanosecond, from 1.
    /// `operations`: the function, and the values of the invocation and of the completion.
    fn checked(operations: &[[&str; 3]]) -> CheckedFile<'static> {
        let events = operations
            .iter()
            .flat_map(|[f, invoked, completed]| [("invoke", f, invoked), ("ok", f, completed)]);
        let lines = (1..).zip(events).map(|(time, (kind, f, value))| {
            format!("{{:time {time} :process 0 :type :{kind} :f :{f} :value {value}}}\n")
        });
        let settings = Settings::of_own(None);
        let text: String = lines.collect();
        let history = history::read(text.as_bytes(), None, &settings.pairing).expect("a history");
        check_history(&settings, history, "").expect("it fits")
    }

    #[test]
    fn kind_of_a_violation_does_not_depend_on_its_values() {
        let add = ["add", "[:k 1]", "[:k 1]"];
        for (change, result, kind) in [
            (add, "[:k [1]]", None),
            (add, "[:k []]", Some("lost-element")),
            (add, r#"[:k [1 "milk"]]"#, Some("unexpected-element")),
            (add, r#"[:k [1 "tea"]]"#, Some("unexpected-element")),
            (["write", "[:k 1]", "[:k 1]"], "[:k nil]", Some("stale-read")),
        ] {
            let checked = checked(&[change, ["read", "[:k nil]", result]]);
            let found = checked.violations().listed.next().map(|violation| violation.kind);
            assert_eq!(found.as_deref(), kind, "{result}");
        }
    }

    /// `--shrink` ends the load soon after this time.
    #[test]
    fn violation_of_any_workload_shows_when_its_last_operation_completes() {
        let write = ["write", "[:k 1]", "[:k 1]"];
        let add = ["add", "[:k 1]", "[:k 1]"];
        let append = ["txn", "[[:append :k 1]]", "[[:append :k 1]]"];
        for (change, f, invoked, right, wrong) in [
            (write, "read", "[:k nil]", "[:k 1]", "[:k nil]"),
            (add, "read", "[:k nil]", "[:k [1]]", "[:k []]"),
            (append, "txn", "[[:r :k nil]]", "[[:r :k [1]]]", "[[:r :k []]]"),
        ] {
            let (right, wrong) = ([f, invoked, right], [f, invoked, wrong]);
            assert_eq!(checked(&[change, right, right]).shows_at_ns(), None, "{change:?}");
            assert_eq!(checked(&[change, wrong, right]).shows_at_ns(), Some(4), "{change:?}");
        }
    }
}

//! A campaign of deterministic runs. They share nothing, so each core runs its own, and the findings are
//! grouped by their cause.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};

use quorate_consistency::internal::cause;
use quorate_lab::internal::lock::lock;
use quorate_terminal::counted;

use super::row::{Row, State};
use super::{Campaign, FAILURES_MAX, Junit, Seeds, Table, is_fatal, unwritable};
use crate::error::Error;
use crate::interrupts::Interrupts;
use crate::nodes::CrashPoints;
use crate::output::StatusLine;
use crate::records::{Label, Settings};
use crate::run::execute::execute;
use crate::stdio;
use crate::verdict::Verdict;

/// The most seeds that all get a line in the table.
const LISTED_MAX: usize = 20;

/// What the threads of a search share.
#[derive(Default)]
struct Found {
    /// Number of seeds that were started.
    started: usize,
    rows: Vec<Row>,
    /// The counts of all seeds so far.
    crash_points: CrashPoints,
    /// The seeds that may not repeat, each with a reason.
    inexact: BTreeMap<u64, String>,
    /// Whether no further seed may start, and the error that no other seed can avoid.
    is_over: bool,
    fatal: Option<Error>,
}

impl Campaign {
    pub(super) fn search(&self, settings: &Settings, seeds: Seeds) -> Result<u8, Error> {
        let (label, all) = (Label::of(settings), Vec::from_iter(seeds.of_shard()));
        let junit = self.junit.as_deref().map(|file| Junit::new(file, settings, &label));
        // With a limit of time, it is not known which seeds will run.
        let save = |rows: &[Row]| {
            let left = all.iter().skip(rows.len()).filter(|_| self.budget.is_none());
            let rows = Vec::from_iter(
                rows.iter().cloned().chain(left.map(|seed| Row::planned(settings, *seed))),
            );
            junit.as_ref().map_or(Ok(()), |junit| junit.write(&rows))
        };
        if let Err(error) = save(&[]) {
            return Ok(unwritable(&error));
        }
        let interrupts = Interrupts::watch().map_err(Error::io("signals"))?;
        let cores = thread::available_parallelism().map_or(1, usize::from).min(all.len());
        match self.budget {
            Some(time) => stdio::print_error(format_args!(
                "search from seed {} for {}",
                all[0],
                humantime::format_duration(time)
            )),
            None => stdio::print_error(seeds),
        }
        settings.caveats().into_iter().for_each(stdio::print_error);
        let (found, started) = (Mutex::new(Found::default()), Instant::now());
        let take = || {
            let mut found = lock(&found);
            let is_late =
                found.started > 0 && self.budget.is_some_and(|time| started.elapsed() >= time);
            let seed = *all
                .get(found.started)
                .filter(|_| !found.is_over && !is_late && !interrupts.received())?;
            found.started += 1;
            Some(seed)
        };
        let work = |core: usize| {
            let mut settings = settings.clone();
            settings.deterministic.iter_mut().for_each(|own| own.turn += core);
            while let Some(seed) = take() {
                settings.aiming.earlier.clone_from(&lock(&found).crash_points);
                let mut row = Row::planned(&settings, seed);
                let ended =
                    self.perform(&settings, &mut row, |it| execute(it.clone(), &interrupts, true));
                ended.iter().for_each(|run| lock(&found).crash_points.add(&run.disks.crash_points));
                let ended = ended.map(|run| run.caveat);
                // A run that the interrupt has cut short says nothing.
                if !interrupts.received() || row.verdict() == Some(Verdict::Invalid) {
                    lock(&found).add(row, ended, settings.stop_at_first);
                }
            }
        };
        thread::scope(|scope| {
            let workers = Vec::from_iter((0..cores).map(|core| scope.spawn(move || work(core))));
            self.show_progress(&found, all.len(), || {
                workers.iter().all(|worker| worker.is_finished())
            });
        });
        let Found { mut rows, inexact, fatal, .. } = std::mem::take(&mut *lock(&found));
        if let Some(error) = fatal {
            return Err(error);
        }
        rows.sort_by_key(|row| row.seed);
        save(&rows).map_err(Error::io("--junit"))?;
        let table = Table { label: &label, rows: &rows, is_interrupted: interrupts.received() };
        let mut text = findings(&rows);
        if let Some((seed, why)) = inexact.first_key_value() {
            let _ = writeln!(
                text,
                "\n{} may not repeat; first {seed}: {why}",
                counted(inexact.len() as u64, "seed")
            );
        }
        text += &if rows.len() <= LISTED_MAX {
            table.to_string()
        } else {
            format!("\n{label}\n{}", table.summary())
        };
        stdio::print(text).map_err(Error::io("standard output"))?;
        Ok(table.code())
    }

    /// Shows a line on a terminal until `is_done`. Elsewhere, prints it twice a minute.
    fn show_progress(&self, found: &Mutex<Found>, count: usize, is_done: impl Fn() -> bool) {
        const INTERVAL: Duration = Duration::from_secs(30);
        let (started, mut printed) = (Instant::now(), Instant::now());
        let line = StatusLine::new(self.budget.unwrap_or(Duration::from_millis(count as u64)));
        let state = || {
            let rows = &lock(found).rows;
            let valid = rows.iter().filter(|row| row.verdict() == Some(Verdict::Valid)).count();
            let (seeds, seconds) =
                (counted(rows.len() as u64, "seed"), started.elapsed().as_secs());
            format!("{seconds} s · {seeds} · {valid} valid · {} not", rows.len() - valid)
        };
        while !is_done() {
            let done = lock(found).rows.len() as u64;
            line.show_at(self.budget.map_or(done, |_| started.elapsed().as_millis() as u64), state);
            if !line.is_seen() && printed.elapsed() >= INTERVAL {
                stdio::print_error(state());
                printed = Instant::now();
            }
            thread::sleep(Duration::from_millis(50));
        }
        line.clear();
    }
}

impl Found {
    /// `ended`: the caveat of the run, or its error.
    fn add(&mut self, row: Row, ended: Result<Option<String>, Error>, stops_at_first: bool) {
        self.is_over |=
            stops_at_first && matches!(row.verdict(), Some(Verdict::Invalid | Verdict::Crashed));
        match ended {
            Ok(caveat) => self.inexact.extend(caveat.map(|caveat| (row.seed, caveat))),
            Err(error)
                if is_fatal(&error)
                    || self.rows.is_empty() && matches!(error, Error::Unscheduled(_)) =>
            {
                (self.is_over, self.fatal) = (true, Some(error));
            }
            Err(_) => {}
        }
        self.rows.push(row);
        self.is_over |=
            self.rows.iter().rev().take_while(|row| row.has_failed()).count() >= FAILURES_MAX;
    }
}

/// A paragraph for each cause, the worst first, with the whole output of its first seed if it is the worst.
fn findings(rows: &[Row]) -> String {
    let mut causes: BTreeMap<_, Vec<&Row>> = BTreeMap::new();
    for row in rows.iter().filter(|row| row.verdict() != Some(Verdict::Valid)) {
        let reason = row.reason().unwrap_or_default();
        let of_key = reason.strip_prefix("key ").and_then(|rest| Some(rest.split_once(": ")?.1));
        causes
            .entry((std::cmp::Reverse(row.verdict()), cause(of_key.unwrap_or(&reason))))
            .or_default()
            .push(row);
    }
    let mut text = String::new();
    if let Some(State::Finished(worst)) = causes.values().next().map(|rows| &rows[0].state) {
        text += &worst.text;
    }
    for rows in causes.values() {
        let (first, seeds) = (rows[0], counted(rows.len() as u64, "seed"));
        let (word, reason) = (first.word(), first.reason().unwrap_or_default());
        let _ = writeln!(
            text,
            "\n{word} in {seeds}, first in {}: {reason}\n  replay: {}",
            first.seed,
            first.replay()
        );
    }
    text
}

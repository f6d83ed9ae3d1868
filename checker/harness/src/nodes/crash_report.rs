//! Finds the lines with which a program has reported its crash.
//!
//! Any line of a report may be the same for all bugs, so none is chosen: the report has every alarming line at the end
//! of the log. A banner also brings the message beside it. But a line that differs among the crashes of one bug would
//! give each its own cause. So the report lacks what the program logs routinely, and the rows of dumps.
//!
//! A *burst* is a series of entries without a pause, such as those of one request, or of one report.
//!
//! The cause of a crash is the exit status with the words of the report, without numbers,
//! directories and the name of the thread. The report takes these lines from the last 2 s of the
//! log, and from its last five lines:
//!
//! - the messages of stack traces, and each line with a word such as `fatal`, `panic` or `assert`;
//! - the message beside a banner or a footer, such as `DB PANIC`;
//! - the last line with the level `ERROR`, unless a fatal message follows after a pause;
//! - without any of these, the last lines with a word such as `error`, and the last line.
//!
//! Warnings that do not lead up to the crash are left out. This is tested with crashes of C++,
//! Erlang, Go, Java, Node.js, Python, Rust and Redis.
//!
//! One bug can have several causes, for example if the node has handled another error just before.
//! Two bugs share a cause if their messages differ only in directories, or in numbers, such as
//! lines of source code. They may also share one if their messages have none of those words, and
//! stand beside a line that has.

use std::collections::BTreeSet;
use std::time::Duration;

use super::log_entries::{Entry, Line, by_process};
use super::log_levels::Level;
use super::log_words::{are_alike, is_message, words_of};
use super::runtime_errors::{
    HEADINGS, announces_message, further_lines, has_fatal_level, message, of_trace,
};

/// The last lines of a log, which are always searched and quoted.
pub(super) const TAIL_LINES: usize = 5;

/// A process has survived what it logged longer than this before its last line.
const SHUTDOWN_TIME_MAX: Duration = Duration::from_secs(2);

/// An older entry with a fatal level counts if at most this many entries follow it, and all are harmless.
const SHUTDOWN_ENTRIES_MAX: usize = 50;

/// A longer pause ends a burst.
const BURST_GAP_MAX: Duration = Duration::from_millis(10);

/// The messages of a banner are among this many entries beside it.
const NEIGHBOURS_MAX: usize = 4;
const MESSAGES_MAX: usize = 2;

/// The most frames of native code below the report of a signal.
const FRAMES_MAX: usize = 6;

/// Only the last alarming entries are compared with the rest of the log.
const ALARMS_MAX: usize = 200;

/// Parts of the words of each [`Sign`].
const FATAL_WORDS: [&str; 9] = [
    "fatal",
    "panic",
    "assert",
    "aborting",
    "crashed",
    "bug report",
    "sigsegv",
    "segmentation",
    "problematic frame",
];
const AMBIGUOUS_WORDS: [&str; 2] = ["abort", "corrupt"];
const ERROR_WORDS: [&str; 4] = ["error", "exception", "cannot", "pid terminated"];

/// Parts of the panics with which other threads follow an earlier one. Their number is a matter of chance.
const FOLLOWERS: [&str; 4] = ["poisonerror", "joinerror", "any { .. }", "cannot unwind"];

pub(super) struct Report {
    /// Whether its lines show a crash by themselves. Otherwise they only come last, or name some error.
    pub is_alarming: bool,
    /// Positions in the log; ascending, and not empty.
    pub lines: Vec<usize>,
}

/// Why an entry may be a part of a report, from the weakest sign to the strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Sign {
    ErrorWord,
    /// A word that healthy programs log, too, as in `transaction aborted`.
    AmbiguousWord,
    /// A stack trace of an error that the program may have handled.
    Trace,
    FatalWord,
    /// The runtime reports an error that the program has not handled.
    Heading,
}

struct Alarm<'a> {
    /// The position of its entry.
    at: usize,
    sign: Sign,
    level: Option<Level>,
    lines: Vec<Line<'a>>,
}

/// The entries of one process, with the words and the number of the burst of each.
struct Process<'e, 'a> {
    entries: &'e [Entry<'a>],
    words: Vec<Vec<&'a str>>,
    bursts: Vec<usize>,
    /// The position of the first entry that the process may not have survived.
    first_recent: usize,
    /// The last line of the whole log.
    last: Line<'a>,
}

/// The report of the process that has most clearly crashed. `None` if the end of the log has only routine lines.
pub(super) fn find(log: &[&str]) -> Option<Report> {
    let last = Line::new(log.len().checked_sub(1)?, log.last()?);
    let processes = by_process(log);
    let reports = processes.iter().filter_map(|entries| Process::new(entries, last).report());
    reports.max_by_key(|(sign, report)| (*sign, report.lines[0])).map(|(_, report)| report)
}

fn is_below_error(level: Option<Level>) -> bool {
    level.is_some_and(|level| level < Level::Error)
}

impl<'a> Alarm<'a> {
    /// Whether the program itself calls it less than an error.
    fn is_mild(&self) -> bool {
        self.sign < Sign::Heading && is_below_error(self.level)
    }

    fn words(&self) -> Vec<&'a str> {
        self.lines.iter().flat_map(|line| words_of(line.body)).collect()
    }
}

impl<'e, 'a> Process<'e, 'a> {
    fn new(entries: &'e [Entry<'a>], last: Line<'a>) -> Process<'e, 'a> {
        let mut bursts = vec![0];
        for [earlier, later] in entries.array_windows() {
            let times = earlier.end.time.zip(later.head.time);
            let has_paused = times.is_some_and(|(end, start)| start > end + BURST_GAP_MAX);
            bursts.push(bursts[bursts.len() - 1] + usize::from(has_paused));
        }
        let is_old = |at: &usize| match (entries[*at].end.time, last.time) {
            (Some(time), Some(end)) => time + SHUTDOWN_TIME_MAX < end,
            _ => entries.len() - at > TAIL_LINES,
        };
        Process {
            entries,
            words: entries.iter().map(|entry| words_of(entry.head.body)).collect(),
            bursts,
            first_recent: (0..entries.len()).rfind(is_old).map_or(0, |at| at + 1),
            last,
        }
    }

    /// The report with its strongest sign; `None` if the process has logged nothing new.
    fn report(&self) -> Option<(Option<Sign>, Report)> {
        let mut alarms = self.alarms();
        let neighbours = self.neighbours(&alarms).into_iter();
        alarms.extend(self.alarms_before_shutdown());
        let sign = alarms.iter().map(|alarm| alarm.sign).max();

        let mut lines = Vec::from_iter(alarms.iter().flat_map(|alarm| alarm.lines.clone()));
        lines.extend(alarms.iter().flat_map(|alarm| further_lines(self.entries, alarm.at)));
        lines.extend(neighbours.flat_map(|at| message(self.entries, at)));
        lines.sort_by_key(|line| line.number);
        lines.dedup_by_key(|line| line.number);
        // Several threads may report the same error.
        let mut seen = BTreeSet::new();
        lines
            .retain(|line| seen.insert(line.body.replace(char::is_numeric, "")) || line.is_frame());

        let ends_with_error = |alarm: &Alarm<'_>| {
            alarm.level == Some(Level::Error) && self.is_in_last_burst(alarm.at)
        };
        let report = Report {
            is_alarming: sign > Some(Sign::ErrorWord) || alarms.iter().any(ends_with_error),
            lines: lines.iter().map(|line| line.number).collect(),
        };
        (!report.lines.is_empty()).then_some((sign, report))
    }

    /// The fatal entries that are not recent, because the shutdown has taken long.
    fn alarms_before_shutdown(&self) -> impl Iterator<Item = Alarm<'a>> {
        let may_be_fatal = |alarm: &Alarm<'_>| {
            if self.is_in_tail(alarm.at) {
                return alarm.sign >= Sign::FatalWord;
            }
            let mut later = alarm.at + 1..self.entries.len();
            alarm.level == Some(Level::Fatal) && later.all(|at| is_below_error(self.level_at(at)))
        };
        let earlier = (0..self.first_recent).rev().take(SHUTDOWN_ENTRIES_MAX);
        let alarms = earlier.filter_map(|at| self.alarm_at(at));
        alarms.filter(move |alarm| may_be_fatal(alarm) && !self.is_routine(alarm))
    }

    /// The recent alarming entries of the report, in their order.
    fn alarms(&self) -> Vec<Alarm<'a>> {
        let latest =
            (self.first_recent..self.entries.len()).rev().filter_map(|at| self.alarm_at(at));
        let (routine, mut alarms): (Vec<_>, Vec<_>) =
            latest.take(ALARMS_MAX).partition(|alarm| self.is_routine(alarm));

        // The same error may be harmless at first, and fatal at last.
        if alarms.iter().all(|alarm| alarm.sign == Sign::ErrorWord)
            && let Some(alarm) = routine.into_iter().find(|alarm| alarm.sign >= Sign::Trace)
            && self.last_message_after(alarm.at).is_none()
            && !alarms.iter().any(|other| other.at > alarm.at && self.is_error_message(other))
        {
            alarms.push(alarm);
        }
        alarms.sort_by_key(|alarm| alarm.at);

        // Beside a serious message, a warning counts only if it leads up to that.
        let is_serious = |alarm: &&Alarm<'_>| !alarm.is_mild() && !self.is_banner(alarm);
        let serious = alarms.iter().rfind(|alarm| {
            is_serious(alarm) && (alarm.level.is_some() || alarm.sign >= Sign::Trace)
        });
        if let Some(&Alarm { at, .. }) = serious {
            let leads_up = |other: usize| other < at && self.bursts[other] == self.bursts[at];
            alarms.retain(|alarm| !alarm.is_mild() || leads_up(alarm.at));
        } else if alarms.iter().all(|alarm| alarm.is_mild() && alarm.sign == Sign::ErrorWord) {
            alarms.drain(..alarms.len().saturating_sub(1));
        }

        let is_kept = Vec::from_iter(alarms.iter().map(|alarm| self.belongs_with(alarm, &alarms)));
        alarms
            .into_iter()
            .zip(is_kept)
            .filter(|(_, is_kept)| *is_kept)
            .map(|(alarm, _)| alarm)
            .collect()
    }

    fn alarm_at(&self, at: usize) -> Option<Alarm<'a>> {
        let entries = self.entries;
        let entry = &entries[at];
        let level = self.level_at(at);
        let alarm = |sign, lines| Some(Alarm { at, sign, level, lines });

        if let Some(lines) = of_trace(entries, at) {
            let sign = if lines[0].has(&HEADINGS) { Sign::Heading } else { Sign::Trace };
            return alarm(sign, lines);
        }
        if at > 0 && announces_message(&entries[at - 1]) {
            return alarm(Sign::Heading, message(entries, at - 1));
        }
        let is_mild = is_below_error(level);
        if entry.head.has(&HEADINGS) && !is_mild {
            return alarm(Sign::Heading, message(entries, at));
        }
        let is_fatal = has_fatal_level(&entry.head) || entry.head.has(&["Check failed: "]);
        if level == Some(Level::Fatal) || (is_fatal && !is_mild) {
            return alarm(Sign::FatalWord, message(entries, at));
        }
        if entry.precedes_error() {
            return None;
        }

        let signs: [(Sign, &[&str]); 3] = [
            (Sign::FatalWord, &FATAL_WORDS),
            (Sign::AmbiguousWord, &AMBIGUOUS_WORDS),
            (Sign::ErrorWord, &ERROR_WORDS),
        ];
        for (sign, words) in signs {
            let details = entry.details.iter().filter(|line| line.has_word(words));
            let mut lines = Vec::from_iter(details.copied());
            if entry.head.has_word(words) {
                lines.splice(..0, message(entries, at));
            }
            if !lines.is_empty() {
                let may_be_fatal = sign == Sign::FatalWord && self.is_in_last_burst(at);
                return alarm(if is_mild && !may_be_fatal { Sign::ErrorWord } else { sign }, lines);
            }
        }
        if level == Some(Level::Error) {
            alarm(Sign::ErrorWord, message(entries, at))
        } else {
            None
        }
    }

    /// A stack trace has no level of its own, but may continue a warning.
    fn level_at(&self, at: usize) -> Option<Level> {
        let continues =
            at > 0 && self.entries[at].has_trace() && self.bursts[at - 1] == self.bursts[at];
        // The name of the first field of a structured line can pass for that of a process.
        let level = |line: Line<'_>| Level::of(line.body).or_else(|| Level::of(line.text));
        let above = continues.then(|| level(self.entries[at - 1].head)).flatten();
        level(self.entries[at].head).or(above.filter(|level| *level == Level::Warning))
    }

    /// Whether the process has logged such an entry without crashing.
    fn is_routine(&self, alarm: &Alarm<'_>) -> bool {
        if alarm.sign < Sign::Trace {
            return self.was_logged_before(alarm.at);
        }
        if alarm.sign == Sign::Heading && self.is_in_last_burst(alarm.at) {
            return false;
        }
        let is_equal = |other: &usize| {
            self.words[*other] == self.words[alarm.at]
                && self.alarm_at(*other).is_some_and(|other| other.words() == alarm.words())
        };
        let equal = Vec::from_iter((0..self.entries.len()).filter(is_equal).take(ALARMS_MAX));
        let bursts = BTreeSet::from_iter(equal.iter().map(|other| self.bursts[*other]));
        let was_survived = equal[0] < self.first_recent.min(alarm.at);
        was_survived || (bursts.len() > 2 && alarm.sign < Sign::Heading)
    }

    /// Whether an alarm may be about the same crash as the others.
    fn belongs_with(&self, alarm: &Alarm<'_>, all: &[Alarm<'_>]) -> bool {
        let is_simultaneous = |other: &Alarm<'_>| self.bursts[other.at] == self.bursts[alarm.at];
        let is_last = self.is_in_tail(alarm.at) || self.is_in_last_burst(alarm.at);
        let mut strong = all.iter().filter(|other| other.sign >= Sign::Trace);
        match alarm.sign {
            Sign::Heading if alarm.lines.iter().any(|line| line.has_word(&FOLLOWERS)) => {
                strong.next().is_some_and(|first| first.at == alarm.at)
            }
            Sign::Heading | Sign::FatalWord => true,
            Sign::Trace => !strong.any(|other| {
                // The traces of a chain end with the one that matters.
                other.at > alarm.at && other.sign != Sign::FatalWord
            }),
            Sign::AmbiguousWord if strong.clone().next().is_none() => is_last,
            Sign::AmbiguousWord => self.is_in_last_burst(alarm.at) || strong.any(is_simultaneous),
            // Such a line may be the message above a fatal line, or the error that follows a handled one.
            Sign::ErrorWord => {
                let is_above = |other: &Alarm<'_>| {
                    other.sign == Sign::FatalWord
                        && other.at == alarm.at + 1
                        && is_simultaneous(other)
                };
                let is_handled =
                    |other: &Alarm<'_>| other.sign == Sign::Trace && other.at < alarm.at;
                strong.clone().find(|other| is_simultaneous(other)).is_some_and(is_above)
                    || (is_last && strong.all(is_handled))
                    || self.is_reason_for_shutdown(alarm, all)
            }
        }
    }

    fn is_error_message(&self, alarm: &Alarm<'_>) -> bool {
        alarm.level == Some(Level::Error) && !self.is_banner(alarm)
    }

    /// Whether an alarm is the last message with the level of an error, and what follows may be its consequence.
    fn is_reason_for_shutdown(&self, alarm: &Alarm<'_>, all: &[Alarm<'_>]) -> bool {
        let follows = |other: &Alarm<'_>| {
            let is_simultaneous = self.bursts[other.at] == self.bursts[alarm.at];
            other.sign == Sign::FatalWord
                && other.at > alarm.at
                && (is_simultaneous || self.is_banner(other))
        };
        all.iter()
            .rfind(|other| self.is_error_message(other))
            .is_some_and(|last| last.at == alarm.at)
            && all.iter().filter(|other| other.sign >= Sign::Trace).all(follows)
    }

    /// The positions of the entries that belong to the report without being alarming.
    fn neighbours(&self, alarms: &[Alarm<'_>]) -> Vec<usize> {
        let mut neighbours = Vec::new();
        let Some(last) = self.entries.len().checked_sub(1) else { return neighbours };
        let may_be_harmless = |alarm: &Alarm<'_>| {
            alarm.sign < Sign::FatalWord
                || (alarm.sign == Sign::FatalWord && !self.is_in_last_burst(alarm.at))
        };
        match alarms.last() {
            // After a crash without a word, the last line is a matter of chance.
            None if self.alarm_at(last).is_none() && self.was_logged_before(last) => {
                return neighbours;
            }
            None if self.is_in_tail(last) => neighbours.push(last),
            Some(alarm) if alarms.iter().all(may_be_harmless) => {
                neighbours.extend(self.last_message_after(alarm.at));
            }
            _ => {}
        }

        let is_alarm = |at: usize| alarms.iter().any(|alarm| alarm.at == at);
        for banner in alarms.iter().filter(|alarm| self.is_banner(alarm)) {
            let below = (banner.at + 1..=last).take(NEIGHBOURS_MAX).take_while(|at| !is_alarm(*at));
            neighbours
                .extend(below.filter(|at| self.is_new_message(*at, banner.at)).take(MESSAGES_MAX));
        }

        // A report that consists of a footer has its message above.
        let has_message = alarms.iter().any(|alarm| !self.is_banner(alarm))
            || neighbours.iter().any(|at| is_message(self.entries[*at].head.body, &[]));
        let first = alarms.first().map_or(last, |alarm| alarm.at);
        if !has_message && (self.is_in_tail(last) || !alarms.is_empty()) {
            let above = (0..first).rev().take(NEIGHBOURS_MAX);
            let above = above.take_while(|at| self.bursts[*at] == self.bursts[first]);
            neighbours.extend(above.filter(|at| self.is_new_message(*at, first)).take(1));
        }

        let signal = alarms
            .iter()
            .find(|alarm| self.entries[alarm.at].head.has_word(&["signal", "sigsegv"]));
        neighbours.extend(signal.into_iter().flat_map(|alarm| self.native_frames_after(alarm.at)));
        neighbours
    }

    /// The position of the message with which the log ends, perhaps above a footer, if it follows the entry `at`.
    fn last_message_after(&self, at: usize) -> Option<usize> {
        let last = (at + 1..self.entries.len()).rev().take(NEIGHBOURS_MAX);
        // A line that calls itself harmless does not outrank an error.
        let is_outranked = |other: usize| {
            self.level_at(at) >= Some(Level::Error) && self.level_at(other) == Some(Level::Info)
        };
        last.take_while(|other| self.is_in_last_burst(*other))
            .find(|other| self.is_new_message(*other, at) && !is_outranked(*other))
    }

    /// The innermost frames of the first stack, as glibc prints them: `db(put+0x1a)[0x55a1]`.
    fn native_frames_after(&self, at: usize) -> Vec<usize> {
        let is_frame = |at: &usize| self.entries[*at].head.has(&[")[0x", ") [0x"]);
        let mut frames = Vec::new();
        for frame in (at..self.entries.len()).skip_while(|at| !is_frame(at)).take_while(is_frame) {
            frames.push(frame);
            let Entry { head, end, .. } = &self.entries[frame];
            if frames.len() == FRAMES_MAX || end.number > head.number {
                break;
            }
        }
        frames
    }

    /// Whether the lines of an alarm could be those of any crash.
    fn is_banner(&self, alarm: &Alarm<'_>) -> bool {
        let other = if alarm.at + 1 < self.entries.len() {
            alarm.at + 1
        } else {
            alarm.at.saturating_sub(1)
        };
        let prefix = self.shared_words(alarm.at, other);
        !matches!(alarm.sign, Sign::Heading | Sign::Trace)
            && !alarm.lines.iter().any(|line| is_message(line.body, prefix))
    }

    /// Whether an entry may say what has gone wrong, and is neither routine nor a row of a dump. `beside`: the
    /// position of another entry of the report.
    fn is_new_message(&self, at: usize, beside: usize) -> bool {
        let is_alike = |other: &&Vec<&str>| are_alike(other, &self.words[at]);
        is_message(self.entries[at].head.body, self.shared_words(at, beside))
            && self.words.iter().filter(is_alike).count() == 1
    }

    /// The first words that two entries have in common.
    fn shared_words(&self, at: usize, other: usize) -> &[&'a str] {
        let pairs = self.words[at].iter().zip(&self.words[other]);
        &self.words[at][..pairs.take_while(|(word, own)| at != other && word == own).count()]
    }

    /// At the very end, one similar line is not enough: the word in which they differ may be all that names the bug.
    fn was_logged_before(&self, at: usize) -> bool {
        let earlier = (0..at).take_while(|other| self.bursts[*other] < self.bursts[at]);
        let own = &self.words[at];
        let alike = BTreeSet::from_iter(
            earlier.map(|other| &self.words[other]).filter(|other| are_alike(other, own)),
        );
        let is_final_error = self.is_in_last_burst(at) && self.level_at(at) >= Some(Level::Error);
        alike.contains(own) || alike.len() > usize::from(is_final_error)
    }

    fn is_in_tail(&self, at: usize) -> bool {
        self.entries[at].end.number + TAIL_LINES > self.last.number
    }

    fn is_in_last_burst(&self, at: usize) -> bool {
        self.bursts[at] == self.bursts[self.entries.len() - 1]
    }
}

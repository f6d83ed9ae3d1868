//! Prints verdicts as text: one line per file, then the reasons if it is not valid.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::time::Duration;

use quorate_consistency::explain::timeline;
use quorate_consistency::history::History;
use quorate_terminal::counted;
use quorate_terminal::printable::printable;

use super::check::CheckedFile;
use super::verdicts::{Undecided, VIOLATIONS_MAX, Violation};
use super::{Settings, faults_of, notes};
use crate::exit_code::Verdict;
use crate::terminal::typed;

/// Width of the output if it is not a terminal.
const COLUMNS: usize = 100;

pub(crate) fn write(
    out: &mut crate::terminal::Escaping<impl Write>,
    settings: &Settings,
    checked: &CheckedFile<'_>,
) -> io::Result<()> {
    write!(out, "{}: ", printable(checked.name))?;
    write!(out.0, "{}", crate::terminal::coloured(checked.verdict))?;
    writeln!(out, " · {}", facts(settings, checked))?;
    if let Some(summary) = checked.verdicts.summary() {
        writeln!(out, "  {summary}")?;
    }
    match checked.verdict {
        Verdict::Valid => {}
        Verdict::Vacuous if checked.lacks_writes => {
            writeln!(out, "  nothing is proven: no write has succeeded")?;
        }
        Verdict::Vacuous => {
            writeln!(out, "  nothing is proven: these results are possible for any system")?;
        }
        _ => {
            writeln!(out, "  again: {}", command(settings, checked.name))?;
            explain(out, checked)?;
            for advice in checked.advice() {
                writeln!(out, "  {advice}")?;
            }
        }
    }
    Ok(())
}

/// Prints a line such as `12 files: 11 valid, 1 invalid · 84 ms`, the best verdict first.
pub(crate) fn write_summary(
    out: &mut impl Write,
    verdicts: &[Verdict],
    took: Duration,
) -> io::Result<()> {
    let mut counts: BTreeMap<Verdict, usize> = BTreeMap::new();
    verdicts.iter().for_each(|&verdict| *counts.entry(verdict).or_default() += 1);
    let counts = counts.iter().map(|(verdict, count)| format!("{count} {}", verdict.name()));
    let counts: Vec<String> = counts.collect();
    let files = counted(verdicts.len() as u64, "file");
    writeln!(out, "{files}: {} · {} ms", counts.join(", "), took.as_millis())
}

pub(crate) fn verdict_line(settings: &Settings, checked: &CheckedFile<'_>) -> String {
    format!(
        "{}: {} · {}",
        printable(checked.name),
        checked.verdict.name(),
        facts(settings, checked)
    )
}

/// The part of the first line after the verdict.
fn facts(settings: &Settings, checked: &CheckedFile<'_>) -> String {
    let counts = &checked.history.counts;
    let mut parts = Vec::new();
    let terms = checked.terms();
    parts.extend(terms.model);
    parts.push(counted(counts.operations, terms.operation));
    parts.push(counted(checked.keys() as u64, "key"));
    if counts.indeterminate > 0 {
        parts.push(format!("{} indeterminate", counts.indeterminate));
    }
    if counts.failed > 0 {
        parts.push(format!("{} failed", counts.failed));
    }
    if counts.times_going_back > 0 {
        let events = counted(counts.times_going_back, "time");
        parts.push(format!("the clock went back {events}, so only the order of the lines counts"));
    }
    parts.extend(settings.notes.iter().cloned());
    parts.extend(notes::of_reading(&checked.history));
    parts.push(format!("{} ms", checked.took.as_millis()));
    parts.extend(settings.switches.iter().cloned());
    parts.join(" · ")
}

/// The command that checks this file again.
pub(crate) fn command(settings: &Settings, name: &str) -> String {
    let mut words = vec![String::from("checker"), String::from("verify")];
    words.extend(settings.switches.iter().cloned());
    words.push(typed(name));
    words.join(" ")
}

/// Prints the reasons why a history is not valid.
pub(crate) fn explain(out: &mut impl Write, checked: &CheckedFile<'_>) -> io::Result<()> {
    let (unproven, unknown): (Vec<_>, Vec<_>) =
        checked.undecided().into_iter().partition(|one| one.verdict == Verdict::Unproven);
    // Violations matter more.
    let unknown = if checked.verdict == Verdict::Invalid { &[] } else { &unknown[..] };
    for Undecided { sentence, advice, .. } in
        unproven.iter().chain(unknown.iter().take(VIOLATIONS_MAX))
    {
        writeln!(out, "  {sentence}{advice}")?;
    }
    if unknown.len() > VIOLATIONS_MAX {
        writeln!(out, "  and {}", counted((unknown.len() - VIOLATIONS_MAX) as u64, "more key"))?;
    }
    write_violations(out, checked)
}

/// Prints one violation for each of the first causes, and the number of further violations.
fn write_violations(out: &mut impl Write, checked: &CheckedFile<'_>) -> io::Result<()> {
    let (shown, more) = checked.violations().shown();
    let columns = crate::terminal::columns().map_or(COLUMNS, |columns| columns.max(60));
    for (index, violation) in shown.iter().enumerate() {
        match &violation.text {
            Some(text) => write_paragraph(out, text)?,
            None if index == 0 => write_timeline(out, &checked.history, violation, columns)?,
            None => {
                writeln!(out)?;
                write_timeline(out, &checked.history, violation, columns)?;
            }
        }
        let faults = faults_of(&checked.history, violation);
        if !faults.is_empty() {
            writeln!(out, "    faults around it:")?;
        }
        for fault in faults {
            writeln!(out, "      {fault}")?;
        }
        if let Some(others) = &violation.others {
            writeln!(out, "    {others}")?;
        }
        if violation.text.is_some() {
            writeln!(out)?;
        }
    }
    match more {
        0 => Ok(()),
        more if shown.iter().any(|one| one.text.is_some()) => writeln!(out, "  and {more} more"),
        more => writeln!(out, "\n  and {more} more; `checker verify --proof FILE` writes all"),
    }
}

/// Prints `text` with an indent.
fn write_paragraph(out: &mut impl Write, text: &str) -> io::Result<()> {
    let indent = |line: &str| if line.is_empty() { "" } else { "  " };
    text.split('\n').try_for_each(|line| writeln!(out, "{}{line}", indent(line)))
}

/// Prints a violation, and the operations that prove it.
fn write_timeline(
    out: &mut impl Write,
    history: &History,
    Violation { sentence, operations, offending, reasons, .. }: &Violation,
    columns: usize,
) -> io::Result<()> {
    writeln!(out, "  {sentence}\n")?;
    let rows = timeline(&history.events, operations, *offending, columns - 4);
    rows.lines().try_for_each(|row| writeln!(out, "    {row}"))?;
    if !reasons.is_empty() {
        writeln!(out)?;
    }
    reasons.iter().try_for_each(|reason| writeln!(out, "    {reason}"))
}

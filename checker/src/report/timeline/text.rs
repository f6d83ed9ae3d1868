//! The rows of a timeline as text.

use std::io::{self, Write};

use quorate_terminal::printable::printable;

use super::last_trace::TRACE_CHARS_MAX;
use super::{Kind, Payloads, Row, Timeline, payload};

/// The most characters of a payload.
pub(super) const PAYLOAD_CHARS_MAX: usize = 1_500;

impl Timeline {
    /// Writes one line for each row. `headline`: the verdict with its reason.
    pub(crate) fn write_text(&self, out: &mut impl Write, headline: &str) -> io::Result<()> {
        let legend = "Times are seconds of the history. The rows without * are routine, and folded on the page.";
        for line in [headline, legend].into_iter().chain(self.notes.iter().map(String::as_str)) {
            writeln!(out, "# {}", printable(line))?;
        }
        if let Some(trace) = self.last_trace() {
            writeln!(out, "# {}:", printable(&trace.title))?;
            for row in trace.rows {
                let time_s = row.time_ns as f64 / 1e9;
                let label = self.label_at_violation(row);
                let text = self.description(row, 1, TRACE_CHARS_MAX);
                writeln!(
                    out,
                    "#{time_s:>11.6}  {}  {label}: {}",
                    self.source(row),
                    printable(&text)
                )?;
            }
        }
        for row in &self.rows {
            let mark = if row.is_routine { ' ' } else { '*' };
            let time_s = row.time_ns as f64 / 1e9;
            let mut text = self.description(row, u8::MAX, PAYLOAD_CHARS_MAX);
            if row.fate.is_some() {
                text = format!("[{}] {text}", row.label());
            }
            let source = self.source(row);
            writeln!(
                out,
                "{mark}{time_s:>11.6}  {:<7}  {source:<13}  {}",
                row.kind.name(),
                printable(&text)
            )?;
        }
        Ok(())
    }

    /// The text of a row with its payload, which shows one of the values with these `bits` if it has one.
    pub(super) fn description(&self, row: &Row, bits: u8, payload_chars_max: usize) -> String {
        if row.payload.is_empty() || self.payloads == Payloads::Hidden {
            return row.text.replace('\t', "    ");
        }
        let wanted = self.position_of_value(row, bits);
        format!("{}: {}", row.text, payload::preview(&row.payload, wanted, payload_chars_max))
    }
}

impl Kind {
    pub(super) fn name(self) -> &'static str {
        match self {
            Kind::Fault => "fault",
            Kind::Violation => "finding",
            Kind::Log => "log",
            Kind::ProgressClaim => "status",
            Kind::Message => "message",
            Kind::Arrival => "arrival",
            Kind::Write => "disk",
        }
    }
}

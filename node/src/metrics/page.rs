//! Writes version 0.0.4 of the text format of Prometheus.

use super::Histogram;
use std::fmt::{Display, Write};

/// The media type of a page.
pub const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// The names and values of the labels of a series.
type Labels<'a> = [(&'a str, &'a dyn Display)];

/// The text of all metrics.
#[derive(Default)]
pub struct Page(String);

/// The type of a metric.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// It only grows while the process runs. Its name ends in `_total`.
    Counter,
    /// It may rise and fall.
    Gauge,
    /// See [`Histogram`].
    Histogram,
}

/// The series of one metric.
pub struct Family<'a> {
    text: &'a mut String,
    name: &'static str,
}

impl Page {
    /// Starts a metric. `help`: one line, without a backslash.
    pub fn family(&mut self, kind: Kind, name: &'static str, help: &'static str) -> Family<'_> {
        let kind = match kind {
            Kind::Counter => "counter",
            Kind::Gauge => "gauge",
            Kind::Histogram => "histogram",
        };
        let _ = write!(self.0, "# HELP {name} {help}\n# TYPE {name} {kind}\n");
        Family { text: &mut self.0, name }
    }

    /// Adds a counter without labels.
    pub fn counter(&mut self, name: &'static str, help: &'static str, value: impl Display) {
        self.family(Kind::Counter, name, help).add(&[], value);
    }

    /// Adds a gauge without labels.
    pub fn gauge(&mut self, name: &'static str, help: &'static str, value: impl Display) {
        self.family(Kind::Gauge, name, help).add(&[], value);
    }

    /// Returns the text.
    pub fn into_text(self) -> String {
        self.0
    }
}

impl Family<'_> {
    /// Adds a series of a counter or a gauge.
    pub fn add(&mut self, labels: &Labels<'_>, value: impl Display) {
        self.line("", labels, value);
    }

    /// Adds the series of a histogram.
    pub fn add_histogram(&mut self, labels: &Labels<'_>, histogram: &Histogram) {
        let mut total = 0;
        for (bound_s, count) in histogram.buckets() {
            total += count;
            let bound = bound_s.map_or("+Inf".to_owned(), |bound_s| bound_s.to_string());
            self.line("_bucket", &[labels, &[("le", &bound)]].concat(), total);
        }
        self.line("_sum", labels, histogram.sum_s());
        self.line("_count", labels, total);
    }

    fn line(&mut self, suffix: &str, labels: &Labels<'_>, value: impl Display) {
        self.text.extend([self.name, suffix]);
        for (at, (name, value)) in labels.iter().enumerate() {
            self.text.extend([if at == 0 { "{" } else { "," }, name, "=\""]);
            for letter in value.to_string().chars() {
                match letter {
                    '\n' => self.text.push_str("\\n"),
                    '\\' | '"' => self.text.extend(['\\', letter]),
                    _ => self.text.push(letter),
                }
            }
            self.text.push('"');
        }
        let _ = writeln!(self.text, "{} {value}", if labels.is_empty() { "" } else { "}" });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn values_of_labels_are_escaped() {
        let mut page = Page::default();
        page.family(Kind::Gauge, "a", "Help.").add(&[("b", &"\"é\\\n"), ("c", &1)], 0.5);
        let expected = "# HELP a Help.\n# TYPE a gauge\na{b=\"\\\"é\\\\\\n\",c=\"1\"} 0.5\n";
        assert_eq!(page.into_text(), expected);
    }

    #[test]
    fn bucket_counts_all_durations_up_to_its_bound() {
        let (mut page, histogram) = (Page::default(), Histogram::new());
        for time_us in [100, 101, 10_000_000, 20_000_000] {
            histogram.record(Duration::from_micros(time_us));
        }
        page.family(Kind::Histogram, "a", "Help.").add_histogram(&[("b", &1)], &histogram.clone());
        let text = page.into_text();
        for (bound, count) in [("0.0001", 1), ("0.00025", 2), ("5", 2), ("10", 3), ("+Inf", 4)] {
            assert!(
                text.contains(&format!("a_bucket{{b=\"1\",le=\"{bound}\"}} {count}\n")),
                "{text}"
            );
        }
        assert!(text.ends_with("a_sum{b=\"1\"} 30.000201\na_count{b=\"1\"} 4\n"), "{text}");
    }
}

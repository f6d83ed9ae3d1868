//! The record of the calls of a run: a hash, its checkpoints, and a trace in words.

use std::fs::File;
use std::io::{BufWriter, Write};

/// The most written bytes that the words for a call show.
const SHOWN_BYTES_MAX: usize = 120;

#[derive(Default)]
pub(crate) struct Record {
    pub hash: u64,
    pub checkpoints: Vec<u8>,
    pub difference: Option<String>,
    pub is_over: bool,
    expected: Option<Vec<u8>>,
    trace: Option<BufWriter<File>>,
}

impl Record {
    pub(crate) fn new(expected: Option<Vec<u8>>, trace: Option<File>) -> Record {
        Record { expected, trace: trace.map(BufWriter::new), ..Record::default() }
    }

    pub(crate) fn count(&self) -> u64 {
        self.checkpoints.len() as u64 / 2
    }

    /// Adds a call: the numbers that identify it, and the bytes that it writes.
    pub(crate) fn add(&mut self, numbers: &[u64], bytes: &[u8], in_words: impl FnOnce() -> String) {
        if self.is_over {
            return;
        }
        let (words, rest) = bytes.as_chunks::<8>();
        let words = words.iter().map(|word| u64::from_le_bytes(*word));
        for word in
            numbers.iter().copied().chain(words).chain(rest.iter().map(|byte| u64::from(*byte)))
        {
            let wide = u128::from(self.hash ^ word ^ 0x243f_6a88_85a3_08d3) * 0x9e37_79b9_7f4a_7c15;
            self.hash = wide as u64 ^ (wide >> 64) as u64;
        }
        let (at, checkpoint) = (self.checkpoints.len(), (self.hash as u16).to_le_bytes());
        self.checkpoints.extend(checkpoint);
        let differs = self.expected.take_if(|it| it.get(at..at + 2) != Some(&checkpoint)).is_some();
        if differs || self.trace.is_some() {
            let mut line = format!("call {} {}", self.count(), in_words());
            if !bytes.is_empty() {
                let more = if bytes.len() > SHOWN_BYTES_MAX { "..." } else { "" };
                line += &format!(
                    " \"{}\"{more}",
                    bytes[..bytes.len().min(SHOWN_BYTES_MAX)].escape_ascii()
                );
            }
            // A trace that cannot be written must not change the run.
            self.trace.take_if(|trace| writeln!(trace, "{line}").is_err());
            self.difference = self.difference.take().or(differs.then_some(line));
        }
    }

    /// Ends the record of a run that was not cut short.
    pub(crate) fn end(&mut self) {
        self.is_over = true;
        if self.expected.take().is_some_and(|expected| expected.len() > self.checkpoints.len()) {
            self.difference = Some(format!("the run ended early, after call {}", self.count()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn recorded(expected: Option<Vec<u8>>, writes: &[&str]) -> Record {
        let mut record = Record::new(expected, None);
        for bytes in writes {
            record.add(&[1], bytes.as_bytes(), || String::from("write"));
        }
        record.end();
        record
    }

    #[test]
    fn first_differing_call_is_named() {
        let first = recorded(None, &["a", "b", "c"]).checkpoints;
        let difference = |writes: &[&str]| recorded(Some(first.clone()), writes).difference;
        assert_eq!(difference(&["a", "b", "c"]), None);
        assert_eq!(difference(&["a", "\n", "d"]).as_deref(), Some(r#"call 2 write "\n""#));
        assert_eq!(difference(&["a", "b", "c", "d"]).as_deref(), Some(r#"call 4 write "d""#));
        assert_eq!(difference(&["a"]).as_deref(), Some("the run ended early, after call 1"));
    }
}

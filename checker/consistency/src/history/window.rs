//! Reads a file through a buffer that grows with the longest event.

use std::io::{ErrorKind, Read};
use std::ops::Range;

use memchr::{memchr, memchr_iter, memrchr};

use super::ReadError;

/// The part of a file that is in memory.
pub(super) struct Window<R> {
    input: R,
    buffer: Vec<u8>,
    /// `buffer[start..end]` is read but not consumed.
    start: usize,
    end: usize,
    /// The line number of `buffer[start]`, from 1.
    line: u64,
}

/// A line without its line break.
pub(super) struct Line<'a> {
    pub number: u64,
    pub bytes: &'a [u8],
    /// The bytes as text, if they are known to be UTF-8.
    text: Option<&'a str>,
}

/// Whole lines, in memory of their own.
pub(super) struct Block {
    /// The number of the first line, from 1.
    pub line: u64,
    /// The memory in which the lines are, at `range`.
    pub memory: Vec<u8>,
    range: Range<usize>,
    pub line_breaks: usize,
    /// Whether the end of the file was found after this block.
    pub is_last: bool,
}

/// Initial size of the buffer: large enough to read at the speed of the disk, small enough to stay
/// in the processor's cache.
const BUFFER_BYTES: usize = 256 << 10;

/// Maximum size of an event. A longer one is probably a file without line breaks.
const EVENT_BYTES_MAX: usize = 16 << 20;

impl<R: Read> Window<R> {
    pub(super) fn new(input: R) -> Window<R> {
        Window { input, buffer: vec![0; BUFFER_BYTES], start: 0, end: 0, line: 1 }
    }

    /// The bytes that are read but not consumed.
    pub(super) fn unread(&self) -> &[u8] {
        &self.buffer[self.start..self.end]
    }

    /// Reads more bytes, which extend [`Self::unread`]. Returns false at the end of the file. Fails
    /// if an event is too long.
    pub(super) fn fill(&mut self) -> Result<bool, ReadError> {
        self.buffer.copy_within(self.start..self.end, 0);
        self.end -= self.start;
        self.start = 0;
        if self.end == self.buffer.len() {
            if self.end >= EVENT_BYTES_MAX {
                let why = format!("one event of more than {} MiB", EVENT_BYTES_MAX >> 20);
                return Err(ReadError::malformed(self.line, why));
            }
            self.buffer.resize(2 * self.end, 0);
        }
        loop {
            match self.input.read(&mut self.buffer[self.end..]) {
                Ok(count) => {
                    self.end += count;
                    return Ok(count > 0);
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(ReadError::Io(error)),
            }
        }
    }

    /// The line number of the first unread byte, from 1.
    pub(super) fn line(&self) -> u64 {
        self.line
    }

    /// Consumes `count` bytes, which contain `lines` line breaks.
    pub(super) fn consume(&mut self, count: usize, lines: u64) {
        self.start += count;
        self.line += lines;
        assert!(self.start <= self.end, "only what was read can be consumed");
    }

    /// Consumes white space, and returns the byte after it, which is not consumed. `None` at the
    /// end of the file.
    pub(super) fn next_byte(&mut self) -> Result<Option<u8>, ReadError> {
        loop {
            let unread = self.unread();
            let space = unread.len() - unread.trim_ascii_start().len();
            let lines = memchr_iter(b'\n', &unread[..space]).count();
            self.consume(space, lines as u64);
            if let Some(&byte) = self.unread().first() {
                return Ok(Some(byte));
            }
            if !self.fill()? {
                return Ok(None);
            }
        }
    }

    /// Consumes and returns the rest of the file. Lines are no longer counted.
    pub(super) fn rest(&mut self) -> Result<Vec<u8>, ReadError> {
        let mut rest = self.unread().to_vec();
        self.consume(rest.len(), 0);
        self.input.read_to_end(&mut rest).map_err(ReadError::Io)?;
        Ok(rest)
    }

    /// Consumes and returns many whole events, or the rest of the file. `None` at the end of the
    /// file. `memory`: of an earlier block, to be used again. `whole`: finds the length of the
    /// whole events at the start of a text.
    pub(super) fn next_block(
        &mut self,
        mut memory: Vec<u8>,
        whole: fn(&[u8]) -> Option<usize>,
    ) -> Result<Option<Block>, ReadError> {
        let (length, is_last) = loop {
            // Among too many lines without an end of an event, a parser finds the mistake.
            let whole = if self.unread().len() >= EVENT_BYTES_MAX { whole_lines } else { whole };
            if self.end == self.buffer.len()
                && let Some(length) = whole(self.unread())
            {
                break (length, false);
            }
            if !self.fill()? {
                break (self.unread().len(), true);
            }
        };
        let (line, range) = (self.line, self.start..self.start + length);
        let line_breaks = memchr_iter(b'\n', &self.unread()[..length]).count();
        self.consume(length, line_breaks as u64);
        // The block takes the buffer, so that only the rest is copied.
        let rest = self.unread();
        let size_bytes = BUFFER_BYTES.max(rest.len());
        if memory.len() != size_bytes {
            // Unlike `resize`, this does not write to pages that a short history never needs.
            memory = vec![0; size_bytes];
        }
        memory[..rest.len()].copy_from_slice(rest);
        (self.start, self.end) = (0, rest.len());
        let memory = std::mem::replace(&mut self.buffer, memory);
        Ok((length > 0).then_some(Block { line, memory, range, line_breaks, is_last }))
    }
}

/// The length of `text` up to its last line break.
pub(super) fn whole_lines(text: &[u8]) -> Option<usize> {
    memrchr(b'\n', text).map(|end| end + 1)
}

/// Returns `bytes`, which start in `line`, as text, without an incomplete character at the end.
pub(super) fn valid_text(bytes: &[u8], line: u64) -> Result<&str, ReadError> {
    std::str::from_utf8(bytes).or_else(|error| {
        let valid = &bytes[..error.valid_up_to()];
        if error.error_len().is_none() {
            return Ok(std::str::from_utf8(valid).expect("it is valid up to here"));
        }
        let line = line + memchr_iter(b'\n', valid).count() as u64;
        Err(ReadError::not_text(line))
    })
}

impl Block {
    pub(super) fn bytes(&self) -> &[u8] {
        &self.memory[self.range.clone()]
    }

    pub(super) fn lines(&self) -> impl Iterator<Item = Line<'_>> {
        let bytes = self.bytes();
        // One test of the whole block is faster than one of each line.
        let (text, mut start) = (std::str::from_utf8(bytes).ok(), 0);
        (self.line..).map_while(move |number| {
            let rest = bytes.get(start..).filter(|rest| !rest.is_empty())?;
            let range = start..start + memchr(b'\n', rest).unwrap_or(rest.len());
            start = range.end + 1;
            Some(Line { number, text: text.map(|text| &text[range.clone()]), bytes: &bytes[range] })
        })
    }
}

impl<'a> Line<'a> {
    /// The line as text, without a carriage return at its end.
    #[inline]
    pub(super) fn text(&self) -> Result<&'a str, ReadError> {
        let text = self.text.map_or_else(|| std::str::from_utf8(self.bytes), Ok);
        let text = text.map_err(|_| ReadError::not_text(self.number))?;
        Ok(text.strip_suffix('\r').unwrap_or(text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A source that returns its bytes in pieces of this size.
    struct Pieces<'a>(&'a [u8], usize);

    impl Read for Pieces<'_> {
        fn read(&mut self, into: &mut [u8]) -> std::io::Result<usize> {
            let count = self.1.min(into.len());
            self.0.read(&mut into[..count])
        }
    }

    fn lines(input: impl Read) -> Vec<(u64, Vec<u8>)> {
        let mut window = Window::new(input);
        let mut lines = Vec::new();
        while let Some(block) =
            window.next_block(Vec::new(), whole_lines).expect("memory can be read")
        {
            lines.extend(block.lines().map(|line| (line.number, line.bytes.to_vec())));
        }
        lines
    }

    #[test]
    fn lines_do_not_depend_on_the_size_of_reads() {
        let text = b"one\n\ntwo\r\nthree";
        let expected = [(1, "one"), (2, ""), (3, "two\r"), (4, "three")]
            .map(|(number, text)| (number, text.as_bytes().to_vec()));
        for size in [1, 2, 3, 100] {
            assert_eq!(lines(Pieces(text, size)), expected);
        }
        assert_eq!(lines(&b""[..]), []);
    }

    #[test]
    fn line_longer_than_the_buffer_is_read_and_an_endless_one_refused() {
        let long = vec![b'x'; 3 * BUFFER_BYTES];
        assert_eq!(lines(&long[..]), [(1, long.clone())]);
        let mut window = Window::new(std::io::repeat(0));
        assert!(matches!(
            window.next_block(Vec::new(), whole_lines),
            Err(ReadError::Malformed { line: 1, .. })
        ));
    }
}

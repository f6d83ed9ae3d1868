//! Decompresses gzip files while they are read, so that their size does not matter.
//!
//! A truncated gzip file is refused.

use std::io::{self, ErrorKind, Read};

use flate2::read::MultiGzDecoder;
use memchr::memchr_iter;

use super::ReadError;

/// The first bytes of a gzip file.
pub(super) const MAGIC: &[u8] = b"\x1f\x8b";

/// Calls `read` with the contents of `input`, which are decompressed if it is a gzip file. Fails if
/// that is truncated or damaged, with the line in which this shows.
pub(super) fn with_contents<T>(
    mut input: impl Read,
    read: impl FnOnce(&mut dyn Read) -> Result<T, ReadError>,
) -> Result<T, ReadError> {
    let mut first = Vec::new();
    input.by_ref().take(MAGIC.len() as u64).read_to_end(&mut first).map_err(ReadError::Io)?;
    let mut input = first.as_slice().chain(input);
    if first != MAGIC {
        return read(&mut input);
    }
    let mut contents = Contents { decoder: MultiGzDecoder::new(input), line: 1 };
    read(&mut contents).map_err(|error| {
        let ReadError::Io(cause) = &error else { return error };
        let why = match cause.kind() {
            ErrorKind::UnexpectedEof => String::from("the gzip file is truncated"),
            ErrorKind::InvalidInput | ErrorKind::InvalidData => {
                format!("the gzip file is damaged ({cause})")
            }
            _ => return error,
        };
        ReadError::malformed(contents.line, format!("{why}; copy or compress it again"))
    })
}

struct Contents<R> {
    decoder: MultiGzDecoder<R>,
    /// The line number of the next byte.
    line: u64,
}

impl<R: Read> Read for Contents<R> {
    /// Fills the whole buffer, because readers parse an incomplete event again after each call.
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut filled = 0;
        while filled < buffer.len() {
            let count = match self.decoder.read(&mut buffer[filled..]) {
                Ok(0) => break,
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                count => count?,
            };
            self.line += memchr_iter(b'\n', &buffer[filled..filled + count]).count() as u64;
            filled += count;
        }
        Ok(filled)
    }
}

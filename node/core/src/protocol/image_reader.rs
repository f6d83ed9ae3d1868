//! Reads an image block by block, so that it is not in memory beside the state that it becomes.

use alloc::borrow::Cow;

use super::entries::Malformed;
use super::interface::Image;
use crate::bytes::Reader;

const BLOCK_BYTES: usize = 256 << 10;

/// The bytes of an image that were not read yet.
pub struct ImageReader<'a> {
    /// The image, and the position in it at which `buffer` ends; none if the buffer has all of the rest.
    source: Option<(&'a Image, usize)>,
    buffer: Cow<'a, [u8]>,
    /// The number of bytes of the buffer that were read.
    position: usize,
}

impl<'a> ImageReader<'a> {
    /// Reads an image in memory or in a file.
    pub fn new(image: &'a Image) -> ImageReader<'a> {
        ImageReader { source: Some((image, 0)), buffer: Cow::Borrowed(&[]), position: 0 }
    }

    /// Reads the bytes of an image.
    pub(crate) fn of_bytes(image: &'a [u8]) -> ImageReader<'a> {
        ImageReader { source: None, buffer: Cow::Borrowed(image), position: 0 }
    }

    /// Reads what `parse` reads. That runs again with more bytes after each failure, which must have no effect.
    pub(crate) fn read<T>(
        &mut self,
        mut parse: impl FnMut(&mut Reader<'_>) -> Result<T, Malformed>,
    ) -> Result<T, Malformed> {
        if self.buffer.is_empty() {
            self.extend(BLOCK_BYTES)?;
        }
        loop {
            let mut from = Reader(&self.buffer[self.position..]);
            let parsed = parse(&mut from);
            if parsed.is_ok() {
                self.position = self.buffer.len() - from.0.len();
            }
            if parsed.is_ok() || self.source.is_none() {
                return parsed;
            }
            self.extend(BLOCK_BYTES)?;
        }
    }

    /// Reads everything that is left.
    pub(crate) fn rest(&mut self) -> Result<&[u8], Malformed> {
        self.extend(usize::MAX)?;
        Ok(&self.buffer[self.position..])
    }

    fn extend(&mut self, bytes_max: usize) -> Result<(), Malformed> {
        let Some((image, start)) = self.source else { return Ok(()) };
        let end = start.saturating_add(bytes_max).min(image.size_bytes());
        let buffer = self.buffer.to_mut();
        buffer.drain(..core::mem::take(&mut self.position));
        buffer.reserve_exact(end - start);
        for block in (start..end).step_by(BLOCK_BYTES) {
            buffer.extend_from_slice(
                &image.part(block..end.min(block + BLOCK_BYTES)).ok_or(Malformed)?,
            );
        }
        self.source = (end < image.size_bytes()).then_some((image, end));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bytes::put_bytes;
    use crate::random::Random;

    #[test]
    fn strings_are_read_across_the_ends_of_blocks() {
        let mut random = Random::seeded();
        let size = |at: u8| if at.is_multiple_of(8) { 3 * BLOCK_BYTES } else { BLOCK_BYTES / 4 };
        let strings: Vec<_> =
            (0..40).map(|at| vec![at; random.below(size(at) as u64) as usize]).collect();
        let mut bytes = Vec::new();
        strings.iter().for_each(|string| put_bytes(&mut bytes, string));
        let image = Image::new([&bytes[..], b"end"].concat());

        let mut from = ImageReader::new(&image);
        for string in &strings {
            assert_eq!(from.read(|from| Ok(from.bytes()? == string)), Ok(true));
        }
        assert_eq!(from.read(|from| from.u32()), Err(Malformed));
        assert_eq!(from.rest(), Ok(&b"end"[..]));
    }
}

//! Turns the bytes of a file into text.

use std::borrow::Cow;
use std::path::Path;
use std::{fmt, fs, io};

/// The bytes are not text.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NotText {
    /// The line that shows it, from 1.
    pub line: usize,
}

/// Returns the text that `bytes` have in UTF-8, or in the encoding that their byte order mark names. The mark is
/// no part of it. Text has no zero bytes; those of UTF-16 without a mark are thus refused.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, NotText> {
    let (text, _, has_errors) = encoding_rs::UTF_8.decode(bytes);
    match text.find(if has_errors { char::REPLACEMENT_CHARACTER } else { '\0' }) {
        Some(at) => Err(NotText { line: 1 + text[..at].matches('\n').count() }),
        None => Ok(text),
    }
}

/// Reads a whole file, and [decodes](decode) it.
pub fn read(file: &Path) -> io::Result<String> {
    Ok(decode(&fs::read(file)?)?.into_owned())
}

/// Whether `bytes` start with a byte order mark.
pub fn has_mark(bytes: &[u8]) -> bool {
    encoding_rs::Encoding::for_bom(bytes).is_some()
}

impl NotText {
    /// What the user can do.
    pub const REMEDY: &str = "save the file as UTF-8";
}

impl fmt::Display for NotText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {} is not text; {}", self.line, NotText::REMEDY)
    }
}

impl std::error::Error for NotText {}

impl From<NotText> for io::Error {
    fn from(error: NotText) -> io::Error {
        io::Error::new(io::ErrorKind::InvalidData, error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn utf16(text: &str, unit: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(unit).collect()
    }

    #[test]
    fn mark_names_the_encoding_and_is_left_out() {
        let text = "é = '𝄞\u{fffd}'\r\n";
        let marked = format!("\u{feff}{text}");
        let (little, big) = (utf16(&marked, u16::to_le_bytes), utf16(&marked, u16::to_be_bytes));
        for bytes in [text.as_bytes(), marked.as_bytes(), &little, &big] {
            assert_eq!(decode(bytes), Ok(text.into()));
        }
    }

    #[test]
    fn invalid_bytes_are_refused_with_their_line() {
        let unmarked = utf16("a\nb", u16::to_le_bytes);
        for (bytes, line) in [
            (&b"a\n\xe9\n"[..], 2),
            (b"a\n\n\xc3", 3),
            (b"\xff\xfea\0\n", 1),
            (b"\xff\xfe\n\0\x00\xd8a\0", 2),
            (&unmarked, 1),
        ] {
            assert_eq!(decode(bytes), Err(NotText { line }), "{bytes:?}");
        }
    }
}

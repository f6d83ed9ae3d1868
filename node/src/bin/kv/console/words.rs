//! Splits lines into the words of commands, with the quoting rules of a POSIX shell.
//!
//! Differences from a shell: nothing is expanded, there are no operators such as `;`, and `#` starts
//! a comment only in place of a command, so that `put color #fff` has a value.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;

const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// A command, as far as it has been read.
#[derive(Default)]
pub(super) struct Words {
    words: Vec<OsString>,
    /// The word that has started but not ended.
    word: Option<Vec<u8>>,
    /// The quote that is open.
    quote: Option<u8>,
}

impl Words {
    /// Adds a line, with its line feed unless the input ends without one. Returns the words if the
    /// command is complete; there are none in a blank line or a comment.
    pub(super) fn add(&mut self, mut line: &[u8]) -> Option<Vec<OsString>> {
        if self.words.is_empty() && self.word.is_none() {
            // Not only in the first line, because files may have been concatenated.
            line = line.strip_prefix(BYTE_ORDER_MARK).unwrap_or(line);
            if line.trim_ascii_start().starts_with(b"#") {
                return Some(Vec::new());
            }
        }
        while let [byte, rest @ ..] = line {
            line = rest;
            match (self.quote, *byte, rest) {
                (Some(quote), byte, _) if byte == quote => self.quote = None,
                (Some(b'\''), byte, _) => self.push(byte),
                (_, b'\\', b"" | b"\n" | b"\r\n") => return None,
                (None, b'\\', [escaped, rest @ ..])
                | (Some(_), b'\\', [escaped @ (b'"' | b'\\' | b'$' | b'`'), rest @ ..]) => {
                    self.push(*escaped);
                    line = rest;
                }
                (None, quote @ (b'"' | b'\''), _) => {
                    self.quote = Some(quote);
                    self.word.get_or_insert_default();
                }
                (None, byte, _) if byte.is_ascii_whitespace() => self.end_word(),
                (_, byte, _) => self.push(byte),
            }
        }
        self.quote.is_none().then(|| {
            self.end_word();
            std::mem::take(&mut self.words)
        })
    }

    /// Returns what an incomplete command lacks, and the remedy.
    pub(super) fn lack(&self) -> String {
        match self.quote.map(char::from) {
            Some(quote) => {
                format!(
                    "a quote is not closed; add the closing {quote}, or write \\{quote} for the character"
                )
            }
            None => "the input ends after a backslash; remove it, or write \\\\ for the character"
                .to_owned(),
        }
    }

    fn push(&mut self, byte: u8) {
        self.word.get_or_insert_default().push(byte);
    }

    fn end_word(&mut self) {
        self.words.extend(self.word.take().map(OsString::from_vec));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::ffi::OsStrExt;

    /// Returns each complete command, with `|` after each word and `;` at its end.
    fn split(input: &[u8]) -> Vec<u8> {
        let (mut words, mut found) = (Words::default(), Vec::new());
        for line in input.split_inclusive(|byte| *byte == b'\n') {
            let Some(command) = words.add(line) else { continue };
            command.iter().for_each(|word| found.extend([word.as_bytes(), b"|"].concat()));
            found.push(b';');
        }
        found
    }

    #[test]
    fn lines_split_as_in_a_shell() {
        let cases: [(&[u8], &[u8]); 16] = [
            (b" put \t k 'a b' ", b"put|k|a b|;"),
            (br#"put k "" x\ y '\'"#, br"put|k||x y|\|;"),
            (br#"put k "a'b"c 'it'\''s'"#, b"put|k|a'bc|it's|;"),
            (br#""C:\data\new" C:\data"#, br"C:\data\new|C:data|;"),
            (br#""\" \\ \$ \` \'""#, br#"" \ $ ` \'|;"#),
            (b"a 'b\n\n# c\nd' e\nf\n", b"a|b\n\n# c\nd|e|;f|;"),
            (b"a\\\nb \\\r\n \"c\\\nd\" 'e\\\nf'\n", b"ab|cd|e\\\nf|;"),
            (b"a\r\n\r\n'b\r\nc'\r\n", b"a|;;b\r\nc|;"),
            (b"\xef\xbb\xbfa '\n\xef\xbb\xbf'\n\xef\xbb\xbfb", b"a|\n\xef\xbb\xbf|;b|;"),
            (b"a \xff\x00 \xc2\xa0", b"a|\xff\x00|\xc2\xa0|;"),
            (b" # don't \\\nput color #fff\n", b";put|color|#fff|;"),
            (b"$HOME *;~", b"$HOME|*;~|;"),
            (b"a\nput k \"b\nc\n", b"a|;"),
            (b"put k 'a", b""),
            (br"put k a\", b""),
            (b"put k a\\\n", b""),
        ];
        for (input, expected) in cases {
            let shown = |bytes: &[u8]| bytes.escape_ascii().to_string();
            assert_eq!(shown(&split(input)), shown(expected), "{}", shown(input));
        }
    }
}

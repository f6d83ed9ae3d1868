//! Keeps the contents and the names of files from controlling the terminal.

use std::io::{self, Write};

use quorate_terminal::printable::{is_unprintable, printable};

/// Escapes all unprintable characters but line breaks. JSON keeps its meaning. Each write must
/// consist of whole characters.
pub(crate) struct Escaping<W>(pub W);

impl<W: Write> Write for Escaping<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if bytes.iter().all(|byte| matches!(byte, b' '..=b'~' | b'\n')) {
            return self.0.write_all(bytes).map(|()| bytes.len());
        }
        for (index, line) in String::from_utf8_lossy(bytes).split('\n').enumerate() {
            write!(self.0, "{}{}", if index == 0 { "" } else { "\n" }, printable(line))?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

/// Prints an error as one line.
pub(crate) fn print_error(error: &str) {
    quorate_terminal::stdio::print_error(format_args!("checker: {}", printable(error)));
}

/// Quotes a word for a shell, on one line and without unprintable characters.
pub(crate) fn typed(word: &str) -> String {
    if !word.contains(is_unprintable) {
        return quorate_terminal::quoted(word);
    }
    let escape = |c: char| match c {
        '\'' | '\\' => format!("\\{c}"),
        c if is_unprintable(c) => {
            c.to_string().bytes().map(|byte| format!("\\{byte:03o}")).collect()
        }
        c => c.to_string(),
    };
    format!("$'{}'", word.chars().map(escape).collect::<String>())
}

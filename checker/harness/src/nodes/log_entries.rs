//! Splits a log by process, and into entries: each is a line with the frames and other details below it.

use std::collections::BTreeMap;
use std::time::SystemTime;

/// A log is one of several processes if this many of its last lines all start with a name.
const NAMED_LINES: usize = 30;

/// Starts of the lines that runtimes and shells print with any error.
const BOILERPLATE: [&str; 17] = [
    "Node.js v",
    "(Use `node ",
    "npm error",
    "npm ERR!",
    "note: ",
    "stack backtrace:",
    "goroutine ",
    "runtime stack:",
    "[signal ",
    "PC=0x",
    "signal arrived during ",
    "...",
    "exit status ",
    "Crash dump is being written",
    "Aborted (core dumped)",
    "*** Check failure stack trace",
    "stack traceback:",
];

const FRAME_STARTS: [&str; 6] = ["at ", "from ", "in function ", "#0 ", "0: ", "@ "];

#[derive(Clone, Copy)]
pub(super) struct Line<'a> {
    /// Its position in the log, from 0.
    pub number: usize,
    pub time: Option<SystemTime>,
    /// The line without its time.
    pub text: &'a str,
    /// The same without the name of its process, but with its indentation.
    pub body: &'a str,
}

pub(super) struct Entry<'a> {
    pub head: Line<'a>,
    /// Without boilerplate, and without lines that have neither letters nor digits.
    pub details: Vec<Line<'a>>,
    /// The last line of any kind.
    pub end: Line<'a>,
    /// Whether it quotes source code, with a mark below the failed expression.
    pub quotes_source: bool,
}

/// The entries of each process, oldest first.
pub(super) fn by_process<'a>(log: &[&'a str]) -> Vec<Vec<Entry<'a>>> {
    let lines = Vec::from_iter(log.iter().enumerate().map(|(at, line)| Line::new(at, line)));
    let dated = lines.iter().filter(|line| line.time.is_some());
    let has_names = dated.rev().take(NAMED_LINES).all(|line| line.split_name().is_some());

    let mut processes: BTreeMap<&str, Vec<Line<'a>>> = BTreeMap::new();
    for line in lines {
        let (name, body) = match line.split_name() {
            Some(parts) if has_names && line.time.is_some() => parts,
            _ => ("", line.text),
        };
        processes.entry(name).or_default().push(Line { body, ..line });
    }
    processes.values().map(|lines| entries(lines)).collect()
}

fn entries<'a>(lines: &[Line<'a>]) -> Vec<Entry<'a>> {
    let mut entries: Vec<Entry<'a>> = Vec::new();
    for (at, &line) in lines.iter().enumerate() {
        let next = lines.get(at + 1);
        let is_source = next.is_some_and(Line::is_mark);
        let is_detail = line.is_indented() || is_source || line.is_go_call(next);
        match entries.last_mut() {
            Some(entry) if line.is_boilerplate() => entry.end = line,
            None if line.is_boilerplate() => {}
            Some(entry) if is_detail => {
                entry.details.push(line);
                entry.end = line;
                entry.quotes_source |= is_source;
            }
            _ => entries.push(Entry {
                head: line,
                details: Vec::new(),
                end: line,
                quotes_source: is_source,
            }),
        }
    }
    entries
}

impl<'a> Entry<'a> {
    pub(super) fn lines(&self) -> impl DoubleEndedIterator<Item = &Line<'a>> {
        [&self.head].into_iter().chain(&self.details)
    }

    /// The frames of a stack trace that is printed below its error.
    pub(super) fn frames(&self) -> impl Iterator<Item = &Line<'a>> {
        self.details.iter().filter(|line| line.is_frame())
    }

    /// Whether its error is in the next entry, as after a traceback of Python.
    pub(crate) fn precedes_error(&self) -> bool {
        let is_python = |line: &Line<'_>| line.body.trim_start().starts_with("File \"");
        self.quotes_source
            || self.lines().any(is_python)
            || self.head.body.starts_with("** Reason for termination")
    }

    pub(crate) fn has_trace(&self) -> bool {
        !self.precedes_error() && self.frames().next().is_some()
    }
}

impl<'a> Line<'a> {
    pub(super) fn new(number: usize, line: &'a str) -> Line<'a> {
        let (date, rest) = line.split_once(' ').unwrap_or((line, ""));
        let time = humantime::parse_rfc3339(date).ok();
        let text = if time.is_some() { rest } else { line };
        Line { number, time, text, body: text }
    }

    pub(super) fn has(&self, parts: &[&str]) -> bool {
        parts.iter().any(|part| self.text.contains(part))
    }

    /// As [`Line::has`], but ignores the case. `words`: in lower case.
    pub(crate) fn has_word(&self, words: &[&str]) -> bool {
        let text = self.text.to_lowercase();
        words.iter().any(|word| text.contains(word))
    }

    /// Whether it is indented, and names a function or a place such as `db.go:7`.
    pub(super) fn is_frame(&self) -> bool {
        let is_place = |word: &str| {
            let Some((file, rest)) = word.split_once(':') else { return false };
            let extension = file.rsplit_once('.').map_or("", |(_, extension)| extension);
            extension.starts_with(char::is_alphabetic) && rest.starts_with(char::is_numeric)
        };
        let body = self.body.trim_start();
        self.is_indented()
            && (FRAME_STARTS.iter().any(|start| body.starts_with(start))
                || body.split(' ').any(is_place))
    }

    fn split_name(&self) -> Option<(&'a str, &'a str)> {
        let (word, body) = self.text.split_once(' ').unwrap_or((self.text, ""));
        Some((word.strip_suffix(':')?, body))
    }

    /// A single space only aligns a level such as `INFO`.
    fn is_indented(&self) -> bool {
        self.body.starts_with('\t') || self.body.starts_with("  ")
    }

    fn is_mark(&self) -> bool {
        self.body.contains('^') && self.body.chars().all(|character| " \t^~".contains(character))
    }

    /// Go indents the place of a frame, but not its function.
    fn is_go_call(&self, next: Option<&Line<'_>>) -> bool {
        let first_word = self.body.split(' ').next().unwrap_or_default();
        let is_call =
            first_word == self.body || first_word.contains('(') || first_word == "created";
        is_call && next.is_some_and(|next| next.is_indented() && next.has(&[".go:", ".s:"]))
    }

    fn is_boilerplate(&self) -> bool {
        let is_register = self.body.split_once("  ").is_some_and(|(name, value)| {
            !name.is_empty() && !name.contains(' ') && value.trim_start().starts_with("0x")
        });
        let is_native_frame = self
            .body
            .split_once(": 0x")
            .is_some_and(|(number, _)| number.trim_start().parse::<u32>().is_ok());
        !self.body.contains(char::is_alphanumeric)
            || BOILERPLATE.iter().any(|start| self.body.starts_with(start))
            || self.body == "Aborted"
            || self.body.ends_with("==ABORTING")
            || is_register
            || is_native_frame
    }
}

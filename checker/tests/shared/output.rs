//! Runs a command, and asserts its exit code and its text. Each failure prints the whole text.

use std::fmt::{self, Display};
use std::io::Write;
use std::ops::Deref;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value as Json;

/// The result of a command. As a `str`, it is standard output followed by standard error.
pub(crate) struct Output {
    /// `None` after a signal.
    pub code: Option<i32>,
    pub out: String,
    pub err: String,
    both: String,
}

impl Output {
    /// Waits for the end of `child`.
    pub(crate) fn of(child: Child) -> Output {
        let output = child.wait_with_output().expect("it is our child");
        let [out, err] =
            [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).expect("UTF-8"));
        Output { code: output.status.code(), both: format!("{out}{err}"), out, err }
    }

    /// Asserts the exit code, and `parts` in any order.
    #[track_caller]
    pub(crate) fn expect(self, code: i32, parts: &[&str]) -> Output {
        assert_eq!(self.code, Some(code), "{self}");
        self.has(parts);
        self
    }

    /// Standard output as one JSON value.
    #[track_caller]
    pub(crate) fn json(&self) -> Json {
        serde_json::from_str(&self.out).expect(self)
    }
}

impl Deref for Output {
    type Target = str;

    fn deref(&self) -> &str {
        &self.both
    }
}

impl Display for Output {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.both.fmt(formatter)
    }
}

/// Ways to run a command. A failed test shows the commands that it has started.
pub(crate) trait Run {
    /// Adds the arguments in `line`, which spaces separate.
    fn words(&mut self, line: &str) -> &mut Self;

    /// Starts the command, with pipes for its output.
    fn start(&mut self) -> Child;

    /// Runs the command with `input` on its standard input.
    fn feed(&mut self, input: &[u8]) -> Output;

    /// Runs the command without input.
    fn finish(&mut self) -> Output;

    /// Runs the command, and calls [`Output::expect`].
    #[track_caller]
    fn expect(&mut self, code: i32, parts: &[&str]) -> Output {
        self.finish().expect(code, parts)
    }
}

impl Run for Command {
    fn words(&mut self, line: &str) -> &mut Command {
        self.args(line.split(' ').filter(|word| !word.is_empty()))
    }

    fn start(&mut self) -> Child {
        println!("{:?} {:?}", self.get_program(), self.get_args().collect::<Vec<_>>());
        self.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the program exists")
    }

    fn feed(&mut self, input: &[u8]) -> Output {
        let mut child = self.stdin(Stdio::piped()).start();
        // A program that reads no input may have ended already.
        let _ = child.stdin.take().expect("it is piped").write_all(input);
        Output::of(child)
    }

    fn finish(&mut self) -> Output {
        Output::of(self.stdin(Stdio::null()).start())
    }
}

/// The JSON value in each line of `text`.
pub(crate) fn json_lines(text: &str) -> Vec<Json> {
    text.lines().map(|line| serde_json::from_str(line).expect(line)).collect()
}

/// Sends Ctrl-C.
pub(crate) fn interrupt(child: &Child) {
    kill_process(Pid::from_child(child), Signal::INT).expect("it is our child");
}

/// Assertions on an output or a file. Each returns the text, for further assertions.
pub(crate) trait Text {
    fn has(&self, parts: &[&str]) -> &str;
    fn has_in_order(&self, parts: &[&str]) -> &str;
    fn has_once(&self, parts: &[&str]) -> &str;
    fn lacks(&self, parts: &[&str]) -> &str;
    fn has_one_line(&self) -> &str;

    /// Returns the first line that contains `part`.
    fn line_with(&self, part: &str) -> &str;

    /// Returns the rest of the first line that starts with `prefix`.
    fn line_after(&self, prefix: &str) -> &str;
}

impl Text for str {
    #[track_caller]
    fn has(&self, parts: &[&str]) -> &str {
        for part in parts {
            assert!(self.contains(part), "no {part:?} in:\n{self}");
        }
        self
    }

    #[track_caller]
    fn has_in_order(&self, parts: &[&str]) -> &str {
        let mut rest = self;
        for part in parts {
            assert!(rest.contains(part), "{part:?} is missing, or too early, in:\n{self}");
            (_, rest) = rest.split_once(part).expect("it is there");
        }
        self
    }

    #[track_caller]
    fn has_once(&self, parts: &[&str]) -> &str {
        for part in parts {
            assert_eq!(self.matches(part).count(), 1, "{part:?} in:\n{self}");
        }
        self
    }

    #[track_caller]
    fn lacks(&self, parts: &[&str]) -> &str {
        for part in parts {
            assert!(!self.contains(part), "{part:?} is in:\n{self}");
        }
        self
    }

    #[track_caller]
    fn has_one_line(&self) -> &str {
        assert_eq!(self.lines().count(), 1, "{self}");
        self
    }

    #[track_caller]
    fn line_with(&self, part: &str) -> &str {
        self.lines().find(|line| line.contains(part)).expect(self)
    }

    #[track_caller]
    fn line_after(&self, prefix: &str) -> &str {
        self.lines().find_map(|line| line.strip_prefix(prefix)).expect(self)
    }
}

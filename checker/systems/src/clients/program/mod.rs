//! A client in any language: a program that reads operations and writes their outcomes, each as a
//! line of JSON.
//!
//! ```text
//!   to it:    {"f":"write","id":1017,"process":3,"type":"invoke","value":["k7","3.1"]}
//!   from it:  {"f":"write","id":1017,"process":3,"type":"ok","value":["k7","3.1"]}
//! ```
//! The type of a reply is `ok`, `fail` (it definitely did not happen) or `info` (unknown). A reply
//! need not repeat the request, but the parts that it repeats must be right.
//!
//! The checker compares `id`, `f` and the keys of a reply with the request. A client that writes
//! moves to the next node after an `info` or a `fail`, unless the `fail` is a normal result, such
//! as a `cas` that found another value.
//!
//! `OPERATION_TIMEOUT` is the description's `timeout`, or `reader_timeout` for a client that only
//! reads. It is longer for the patient clients of a search, and at least 10 s for the reads at the
//! end of a run.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde_json::{Value as Json, json};

use crate::text::printable;
use crate::workloads::{Completion, Operation};

mod fork_server;
mod mistakes;
mod pool;
mod process;
mod remote;
mod reply;
mod startup;

use mistakes::Kind;
pub(crate) use mistakes::Mistakes;
pub(crate) use pool::Pool;
pub(crate) use process::Launch;
use process::{Output, Process};
pub(crate) use remote::Remote;
pub(crate) use reply::{MISMATCH, Reply};
pub(crate) use startup::Startup;

/// How long a program may take to read a request, which includes its start.
const START: Duration = Duration::from_secs(10);

/// How often a wait checks whether the program has read its request.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The `id` of the first request to a program. A counter of the program itself starts lower.
const FIRST_ID: u64 = 1_001;

/// A running client program. It ends with the thread that started it.
pub(crate) struct Program {
    process: Process,
    mistakes: Arc<Mistakes>,
    startup: Arc<Startup>,
    timeout: Duration,
    /// Number of requests so far.
    requests: u64,
    /// Whether a reply has had the `id` of its request. Otherwise, the field has another meaning.
    repeats_ids: bool,
    /// The latest reply, if it has the `id` of its request.
    last_reply: Option<Reply>,
    /// The first request, if it has timed out although the program may still be connecting.
    overdue: Option<Overdue>,
    state: State,
}

struct Overdue {
    operation: Operation,
    request: Json,
    /// The time after which no reply is expected any more.
    deadline: Instant,
}

/// The state of a program between two operations.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum State {
    /// It has replied to all requests.
    Ready,
    /// It did not reply in time, which may be the fault of the system.
    Late,
    /// It has ended, or written something other than the reply.
    Broken,
}

/// A line of the standard output of a program.
enum Line {
    Reply(Reply),
    /// Text that is not a reply, in a printable form.
    Stray(String),
    /// A blank line, or a copy of the previous reply.
    Skipped,
}

impl Program {
    /// Starts a program. `timeout`: that of each operation.
    pub(crate) fn start(
        launch: &Launch,
        timeout: Duration,
        mistakes: Arc<Mistakes>,
    ) -> io::Result<Program> {
        Ok(Program {
            process: Process::start(launch)?,
            mistakes,
            startup: launch.startup.clone(),
            timeout,
            requests: 0,
            repeats_ids: false,
            last_reply: None,
            overdue: None,
            state: State::Ready,
        })
    }

    pub(crate) fn state(&self) -> State {
        self.state
    }

    /// Performs an operation. Call it only in the state [`State::Ready`].
    pub(crate) fn perform(&mut self, process: u64, operation: &Operation) -> Completion {
        let (f, value, id) =
            (operation.function.name, operation.invoked(), FIRST_ID + self.requests);
        let request =
            json!({ "f": f, "id": id, "process": process, "type": "invoke", "value": value });
        let sent = Instant::now();
        let completion = self.exchange(&request).and_then(|(reply, read)| {
            let completion = self.completion(operation, &request, &reply);
            if self.requests == 1 && completion.as_ref().is_ok_and(Completion::is_ok) {
                self.startup.record(read - sent, read.elapsed());
            }
            self.last_reply = Some(reply).filter(|reply| reply.has_id_of(&request));
            completion
        });
        self.count_traceback();
        let completion = completion.unwrap_or_else(Completion::Indeterminate);
        // Other workloads may leave state in the program, such as a lock, of which the history would not know.
        if operation.workload.is_basic {
            self.mistakes.observe(operation, &completion);
            if self.requests == 1 && self.state == State::Late {
                let deadline = Instant::now() + START;
                self.overdue = Some(Overdue { operation: operation.clone(), request, deadline });
            }
        }
        completion
    }

    /// Whether the program may yet become ready, by a late reply to its first request.
    pub(crate) fn may_catch_up(&self) -> bool {
        self.overdue.as_ref().is_some_and(|overdue| Instant::now() < overdue.deadline)
    }

    /// Takes the late reply to the first request, if it has arrived. The operation stays indeterminate.
    pub(crate) fn catch_up(&mut self) {
        let Some(overdue) = self.overdue.take() else { return };
        let output = self.process.next(Instant::now());
        match output.and_then(|output| output.map(|output| self.line_in(output)).transpose()) {
            Ok(Some(Line::Reply(reply))) => {
                let completion = self.completion(&overdue.operation, &overdue.request, &reply);
                if !matches!(completion, Ok(Completion::Indeterminate(_)) | Err(_)) {
                    self.last_reply = Some(reply).filter(|reply| reply.has_id_of(&overdue.request));
                    self.state = State::Ready;
                }
            }
            Ok(_) => self.overdue = Some(overdue),
            Err(_) => {}
        }
    }

    /// Sends a request. Returns the next reply, and the time at which the program has read the request.
    fn exchange(&mut self, request: &Json) -> Result<(Reply, Instant), String> {
        // A program that never stops printing must not hold up the request.
        let until = Instant::now() + self.timeout;
        while let Some(output) = self.process.next(Instant::now())? {
            if let Line::Reply(reply) = self.line_in(output)? {
                return Err(self.unrequested(&reply));
            }
            if Instant::now() >= until {
                break;
            }
        }
        self.process.send(request);
        self.requests += 1;
        let (reply, read) = self.wait()?;
        if self.process.has_read() { Ok((reply, read)) } else { Err(self.unrequested(&reply)) }
    }

    /// Waits for a reply. The timeout counts from the time at which the program reads the request, which is
    /// returned, too.
    fn wait(&mut self) -> Result<(Reply, Instant), String> {
        let sent = Instant::now();
        let mut timeout = self.timeout;
        // A program that has replied before is waiting for its next request, unless the deadline shows otherwise.
        let mut read = Some(sent);
        if self.requests == 1 {
            timeout += self.startup.connecting_max();
            read = None;
        }

        let mut stray = None;
        loop {
            let deadline = read.map_or(Instant::now() + POLL_INTERVAL, |read| read + timeout);
            if let Some(output) = self.process.next(deadline)? {
                match self.line_in(output)? {
                    Line::Reply(reply) => return Ok((reply, read.unwrap_or_else(Instant::now))),
                    // The program has started, and this may have been meant as its reply.
                    Line::Stray(line) if self.process.has_read() => stray = Some(line),
                    Line::Stray(_) | Line::Skipped => {}
                }
                if Instant::now() < deadline {
                    continue;
                }
            }

            if self.process.has_read() {
                if read.is_some() {
                    return Err(self.missing(stray, timeout));
                }
                read = Some(Instant::now());
            } else if sent.elapsed() < START {
                read = None;
            } else {
                let why = format!("the client did not read a request within {} s", START.as_secs());
                return Err(self.broken(Kind::UnreadRequest, why));
            }
        }
    }

    /// Returns the reason why there is no reply. `stray`: the latest line instead of it.
    fn missing(&mut self, stray: Option<String>, timeout: Duration) -> String {
        let Some(line) = stray else {
            self.state = State::Late;
            let timeout_s = timeout.as_millis() as f64 / 1e3;
            return format!("the client did not reply within {timeout_s} s");
        };
        // The line is counted already.
        self.state = State::Broken;
        self.mistakes.lose_operation();
        format!("the client printed \"{line}\"; expected {}", reply::FORM)
    }

    /// Returns the line in some output, and counts it if it is a mistake.
    fn line_in(&mut self, output: Output) -> Result<Line, String> {
        let line = match output {
            Output::Line(line) => line,
            Output::HugeLine(limit) => {
                let why = format!("the client printed a line of more than {limit}");
                return Err(self.broken(Kind::HugeLine, why));
            }
            Output::End => {
                let why = format!("the client ended without a reply{}", self.process.last_words());
                return Err(self.broken(Kind::Crash, why));
            }
        };
        let line = line.trim_ascii();
        Ok(match Reply::parse(line) {
            // With its `id`, the copy cannot be the reply to another request.
            Some(reply) if self.last_reply.as_ref() == Some(&reply) => {
                let why = || format!("the client printed {reply} twice");
                self.mistakes.count(Kind::RepeatedReply, why);
                Line::Skipped
            }
            Some(reply) => Line::Reply(reply),
            None if line.is_empty() => Line::Skipped,
            None => {
                let line = printable(line);
                let why = || format!("the client printed \"{line}\"");
                self.mistakes.count(Kind::StrayOutput, why);
                Line::Stray(line)
            }
        })
    }

    fn completion(
        &mut self,
        operation: &Operation,
        request: &Json,
        reply: &Reply,
    ) -> Result<Completion, String> {
        self.repeats_ids |= reply.has_id_of(request);
        if let Some(part) = reply.difference(request, self.repeats_ids) {
            let request = printable(request.to_string());
            let why = format!("the client replied {reply} to {request}, with another {part}");
            // Other replies may be misplaced, too, without a sign of it.
            return Err(self.broken(Kind::WrongReply, why));
        }
        reply.completion(operation).map_err(|wrong_field| {
            let request = printable(request.to_string());
            let why = format!("the client replied {reply} to {request}, but {wrong_field}");
            self.broken(Kind::MalformedReply, why)
        })
    }

    /// Handles a reply for which there is no request. It may correct the previous reply, or show
    /// that earlier replies were matched with the wrong requests.
    fn unrequested(&mut self, reply: &Reply) -> String {
        let why = format!("the client printed {reply} before it had read the next request");
        self.broken(Kind::SurplusReply, why)
    }

    /// Counts a mistake after which the program cannot continue, and returns `why`.
    fn broken(&mut self, kind: Kind, why: String) -> String {
        self.state = State::Broken;
        self.mistakes.count(kind, || why.clone());
        self.mistakes.lose_operation();
        why
    }

    fn count_traceback(&mut self) {
        if let Some(line) = self.process.traceback() {
            let why = || format!("the client printed a traceback: {line}");
            self.mistakes.count(Kind::Traceback, why);
        }
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        self.count_traceback();
    }
}

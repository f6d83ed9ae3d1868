//! The requests to a model, and its answers.
//!
//! ```text
//! {"type":"key","call":{"op":"get","key":"k"}}                    "k"
//! {"type":"init","key":"k"}                                       0
//! {"type":"step","state":0,"call":{"op":"get",…},"output":0}      [{"output":0,"state":0}]
//! ```

use std::collections::VecDeque;
use std::hash::BuildHasher;
use std::io::ErrorKind;
use std::os::unix::process::ExitStatusExt;
use std::rc::Rc;
use std::time::Duration;

use hashbrown::DefaultHashBuilder;
use quorate_terminal::printable::printable;
use quorate_terminal::shortened;
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use super::canonical::{Numbers, canonical};
use super::process::{Process, Silence};
use crate::checking::Settings;
use crate::terminal::typed;

/// A model, with what it has answered.
pub(super) struct Dialogue {
    process: Process,
    program: String,
    hasher: DefaultHashBuilder,
    /// The latest steps with the hashes of their answers, and the sum of their lengths.
    recent: VecDeque<(Request, u64)>,
    recent_bytes: usize,
    /// Maximum memory of the known steps of a key, of `recent`, and of the answers to one batch.
    pub bytes_max: usize,
    /// Whether the model has answered a step.
    has_stepped: bool,
    /// Whether any answer had a result or a state, or ruled a step out.
    has_constraints: bool,
    /// A sentence about the request on which the model was silent when the time expired.
    overdue: Option<String>,
}

/// A request, with the line of the history that it is about.
#[derive(Clone)]
pub(super) struct Request {
    pub text: String,
    pub line: u32,
}

/// One way in which a step can end, as canonical JSON.
#[derive(PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Outcome {
    /// `None` if any recorded result fits.
    pub output: Option<String>,
    /// `None` if it is unchanged.
    pub state: Option<Rc<str>>,
}

/// The reason why a model gave no usable answer.
#[derive(Debug)]
pub(super) enum ModelError {
    /// The time for the file has expired.
    Late,
    /// The model is wrong. Contains the line of the history, and one line of text.
    Wrong(u32, String),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawOutcome<'a> {
    #[serde(default, borrow, deserialize_with = "present")]
    output: Option<&'a RawValue>,
    #[serde(default, borrow, deserialize_with = "present")]
    state: Option<&'a RawValue>,
}

/// The model's share of the bound on memory is 4 parts of this many: one for each use of
/// [`Dialogue::bytes_max`], and one for copies.
pub(super) const MEMORY_PARTS: u64 = 16;

/// Maximum length of the steps that are kept to be asked again.
const RECENT_BYTES_MAX: usize = 4 << 20;

/// Number of requests to send at once, and their total length from which no further one is added.
const BATCH_MAX: usize = 256;
const BATCH_BYTES_MAX: usize = 64 << 10;

/// If the time for the file expires, a model that has been silent for this long is the likely reason.
const SILENCE_MIN: Duration = Duration::from_millis(300);

/// The remedy for fields that are missing, or start with a capital.
const GO_FIELDS: &str =
    "in Go, give the fields capitals and tags, as in State int `json:\"state\"`";

/// The remedy for a model that does not answer.
const FLUSH: &str = "end each answer with a line break, and flush it";

/// Maximum length of a request or an answer in a message.
const QUOTED_CHARS_MAX: usize = 300;

impl Dialogue {
    pub(super) fn start(program: &str, settings: &Settings) -> Result<Dialogue, ModelError> {
        let bytes_max =
            (settings.bounds.memory_bytes / MEMORY_PARTS).try_into().unwrap_or(usize::MAX);
        let process = Process::start(program, settings.deadline, bytes_max);
        let program = printable(&typed(program)).into_owned();
        let process = process.map_err(|error| {
            let remedy = match error.kind() {
                ErrorKind::NotFound => "correct the interpreter in its first line",
                _ => "compile it, or make it executable, with a first line such as #!/usr/bin/env python3",
            };
            let why = format!(
                "the model {program} cannot be started: {error}; {remedy}, or give a command such as \
                 --model 'python3 FILE'"
            );
            ModelError::Wrong(1, why)
        })?;
        Ok(Dialogue {
            process,
            program,
            hasher: DefaultHashBuilder::default(),
            recent: VecDeque::new(),
            recent_bytes: 0,
            bytes_max,
            has_stepped: false,
            has_constraints: false,
            overdue: None,
        })
    }

    /// Asks for keys or first states, which may be any JSON, and passes each to `take`.
    pub(super) fn values(
        &mut self,
        requests: impl Iterator<Item = Request>,
        mut take: impl FnMut(String),
    ) -> Result<(), ModelError> {
        self.ask(requests, |dialogue, request, answer| {
            let value =
                serde_json::from_str(answer).and_then(|json| canonical(json, Numbers::AsWritten));
            take(
                value
                    .map_err(|error| dialogue.misspelled(&request, answer, &error, "one value"))?,
            );
            Ok(())
        })
    }

    /// Asks for the outcomes of steps, and passes those of each, sorted, to `take`.
    pub(super) fn steps(
        &mut self,
        requests: impl Iterator<Item = Request>,
        mut take: impl FnMut(Vec<Outcome>),
    ) -> Result<(), ModelError> {
        self.ask(requests, |dialogue, request, answer| {
            let outcomes = dialogue.outcomes(&request, answer)?;
            dialogue.has_stepped = true;
            dialogue.has_constraints |= outcomes != [Outcome { output: None, state: None }];
            dialogue.recent_bytes += request.text.len();
            dialogue.recent.push_back((request, dialogue.hasher.hash_one(&outcomes)));
            dialogue.keep_latest(usize::MAX);
            take(outcomes);
            Ok(())
        })
    }

    /// Keeps at most `count` steps for [`Dialogue::repeat`].
    pub(crate) fn keep_latest(&mut self, count: usize) {
        let bytes_max = RECENT_BYTES_MAX.min(self.bytes_max / 2);
        while (self.recent.len() > count || self.recent_bytes > bytes_max)
            && let Some((oldest, _)) = self.recent.pop_front()
        {
            self.recent_bytes -= oldest.text.len();
        }
    }

    /// Asks for the latest steps again, the last one first. Fails if an answer differs.
    pub(super) fn repeat(&mut self) -> Result<(), ModelError> {
        let (requests, mut hashes): (Vec<_>, Vec<_>) = self.recent.drain(..).unzip();
        self.recent_bytes = 0;
        self.ask(requests.into_iter().rev(), |dialogue, request, answer| {
            if hashes.pop() == Some(dialogue.hasher.hash_one(dialogue.outcomes(&request, answer)?))
            {
                return Ok(());
            }
            let what = format!(
                "answered {} in two ways, the second time with {}; list all possible outcomes, and \
                 keep nothing outside the state",
                quoted(&request.text),
                quoted(answer)
            );
            Err(dialogue.wrong(request.line, &what))
        })
    }

    /// Whether the model has accepted every step without a word, so that any history would be valid.
    pub(crate) fn accepts_all(&self) -> bool {
        !self.has_constraints
    }

    /// What a user should know about the model besides the verdict, in one sentence.
    pub(crate) fn remark(&self) -> Option<String> {
        let empty = (self.accepts_all() && self.has_stepped).then(|| {
            format!("the model {} answered every step with [{{}}]; {GO_FIELDS}", self.program)
        });
        self.overdue.clone().or(empty)
    }

    /// Fails if the model has printed more than its answers.
    pub(super) fn finish(&mut self) -> Result<(), ModelError> {
        let end = Request { text: String::from("the end of its input"), line: 1 };
        self.process.finish().map_err(|silence| self.unanswered(&end, silence))
    }

    /// The error for a model that does `what`.
    pub(super) fn wrong(&self, line: u32, what: &str) -> ModelError {
        ModelError::Wrong(line, format!("the model {} {what}", self.program))
    }

    fn ask(
        &mut self,
        mut requests: impl Iterator<Item = Request>,
        mut take: impl FnMut(&mut Self, Request, &str) -> Result<(), ModelError>,
    ) -> Result<(), ModelError> {
        loop {
            let mut batch = Vec::new();
            let mut bytes = 0;
            while batch.len() < BATCH_MAX
                && bytes < BATCH_BYTES_MAX
                && let Some(request) = requests.next()
            {
                bytes += request.text.len();
                batch.push(request);
            }
            let Some(last) = batch.last().cloned() else { return Ok(()) };

            let mut answers = Vec::new();
            let asked =
                self.process.ask(&Vec::from_iter(batch.iter().map(|one| &*one.text)), &mut answers);
            let unanswered = batch.get(answers.len()).cloned().unwrap_or(last);
            // A malformed answer explains more than the silence after it.
            for (request, answer) in batch.into_iter().zip(&answers) {
                take(self, request, answer)?;
            }
            asked.map_err(|silence| self.unanswered(&unanswered, silence))?;
        }
    }

    fn outcomes(&self, request: &Request, answer: &str) -> Result<Vec<Outcome>, ModelError> {
        const EXPECTED: &str = r#"a list such as [{"output": 1, "state": 2}] or []"#;
        outcomes(answer).map_err(|error| self.misspelled(request, answer, &error, EXPECTED))
    }

    fn misspelled(
        &self,
        request: &Request,
        answer: &str,
        error: &serde_json::Error,
        expected: &str,
    ) -> ModelError {
        let what = format!(
            "answered {} with {}: {}; print {expected} as one line of JSON, and anything else to standard error",
            quoted(&request.text),
            quoted(answer),
            quoted(&error.to_string()),
        );
        self.wrong(request.line, &what)
    }

    fn unanswered(&mut self, request: &Request, silence: Silence) -> ModelError {
        let step = quoted(&request.text);
        let what = match silence {
            Silence::Late(silence) => {
                if silence >= SILENCE_MIN {
                    self.overdue = Some(format!(
                        "the model {} had not answered {step} for {:.1} s when the time expired; if it is not that slow, {FLUSH}",
                        self.program,
                        silence.as_secs_f64()
                    ));
                }
                return ModelError::Late;
            }
            Silence::Hangs(time) => {
                format!("did not answer {step} within {} s; {FLUSH}", time.as_secs())
            }
            Silence::NoText => {
                format!("answered {step} with bytes that are not UTF-8; print JSON in UTF-8")
            }
            Silence::Ended(status, errors) => {
                let how = match status.map(|status| (status.code(), status.signal())) {
                    Some((Some(code), _)) => format!("exited with code {code}"),
                    Some((_, Some(signal))) => format!("was ended by signal {signal}"),
                    _ => String::from("closed its output"),
                };
                let error = main_error(&errors).map(|error| format!(": {}", quoted(error)));
                format!(
                    "{how} before it answered {step}{}; to see all its errors, add 2>FILE to its command",
                    error.unwrap_or_default()
                )
            }
            Silence::TooLong(bytes) => format!(
                "printed more than {} KiB for {step}; end each answer with a line break, or raise \
                 --max-memory-mib",
                bytes >> 10
            ),
            Silence::Surplus(lines) => format!(
                "printed more lines than it got, at {step}: {}; print one line for each request, and \
                 anything else to standard error",
                quoted(&lines)
            ),
            Silence::Io(error) => format!("cannot be asked {step}: {error}"),
        };
        self.wrong(request.line, &what)
    }
}

fn outcomes(answer: &str) -> serde_json::Result<Vec<Outcome>> {
    // Null does not count as empty: a forgotten `return` would accuse a correct history.
    let listed: Vec<&RawValue> = serde_json::from_str(answer)
        .map_err(|_| serde::de::Error::custom("that is not a list in JSON"))?;
    let mut outcomes = Vec::new();
    for json in listed {
        // A list would be taken for the fields, in their order.
        if !json.get().starts_with('{') {
            return Err(serde::de::Error::custom("an outcome is not an object"));
        }
        let RawOutcome { output, state } = serde_json::from_str(json.get()).map_err(|_| {
            serde::de::Error::custom(format!(
                "an outcome has only the fields output and state ({GO_FIELDS})"
            ))
        })?;
        let output = output.map(|output| canonical(output, Numbers::ByValue)).transpose()?;
        let state = state.map(|state| canonical(state, Numbers::AsWritten)).transpose()?;
        outcomes.push(Outcome { output, state: state.map(Rc::from) });
    }
    outcomes.sort_unstable();
    outcomes.dedup();
    Ok(outcomes)
}

/// Keeps a field whose value is null.
fn present<'de, D: Deserializer<'de>>(field: D) -> Result<Option<&'de RawValue>, D::Error> {
    <&RawValue>::deserialize(field).map(Some)
}

/// The line of `errors` that probably names the cause. Go and Java start with it, and Python ends with it.
fn main_error(errors: &str) -> Option<&str> {
    let lines = errors.lines().rev().filter(|line| !line.trim().is_empty());
    let names_cause = |line: &&str| {
        !line.starts_with(char::is_whitespace)
            && ["panic", "Error", "error", "Exception"].iter().any(|word| line.contains(word))
    };
    lines.clone().find(names_cause).or(lines.clone().next()).map(str::trim)
}

pub(super) fn quoted(text: &str) -> String {
    printable(&shortened(text, QUOTED_CHARS_MAX)).into_owned()
}

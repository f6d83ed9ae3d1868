//! One line of a schedule: its meaning, its parser and its printed form.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use quorate_terminal::duration;

use crate::faults::definition::{
    Aims, Clock, Fault, FaultRequest, Kind, Milliseconds, NamedNodes, Needs, Roles, Strength,
};
use crate::faults::kinds::ALL;
use crate::faults::schedule::Condition;
use crate::service::Function;

const DIRECTIONS: &str = "unclear direction; write `n1 to n2` for one, or `n1 | n2` for both";
const WRITES_MAX: u64 = 1_000_000;

/// Shorter outages look like latency.
const INTERVAL_MS_MIN: u64 = 100;

/// A line without its comment. [`Vocabulary::parse`] is the inverse of `Display`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Instruction {
    Start {
        request: FaultRequest,
        strength: Option<Strength>,
        duration_ms: Option<u64>,
    },
    /// `aim`: as the checker prints it, or empty.
    Heal {
        kind: Option<Kind>,
        aim: String,
    },
    Wait {
        ms: u64,
    },
    Observe(Condition),
}

/// What the words of a schedule mean for a system.
pub struct Vocabulary {
    /// The words for its faults.
    pub kinds: BTreeMap<String, Kind>,
    /// Those of the user's own kinds that have their effect at their start.
    pub instant_commands: Vec<Kind>,
    /// The words for its nodes.
    pub roles: Roles,
    /// The clock that `clock` sets.
    pub clock: Clock,
}

impl Vocabulary {
    /// `text`: in small letters, with single spaces. Fails with the cause and the remedy.
    pub(super) fn parse(&self, text: &str) -> Result<Instruction, String> {
        match split_word(text) {
            ("wait", rest) => parse_wait(rest.trim_start_matches("for ")),
            // A description may have a fault of this name.
            ("expect", rest)
                if !self.kinds.contains_key("expect") || parse_expectation(rest).is_ok() =>
            {
                parse_expectation(rest).map(Instruction::Observe)
            }
            ("heal", "all") => Ok(Instruction::Heal { kind: None, aim: String::new() }),
            ("heal", selection) => {
                let (first, rest) = split_word(selection);
                let kind = self.kinds.get(first).copied();
                Ok(Instruction::Heal {
                    kind,
                    aim: aim_text(if kind.is_some() { rest } else { selection }),
                })
            }
            ("nodes", _) => Err(String::from("`nodes` must be the first line; move it there")),
            (word, rest) => self.parse_fault(self.kind(word)?, rest),
        }
    }

    /// The fault with a strength, without an aim. `None` stands for a text that is not a strength.
    pub(super) fn fault(&self, kind: Kind, strength: Option<Strength>) -> Result<Fault, String> {
        let Some(with_strength) = kind.with_strength else {
            let why = if kind.needs == Needs::Commands {
                ", because its command decides that"
            } else {
                ""
            };
            return Err(format!(
                "{kind} has no strength{why}; remove the number, or write a node as `n2` and a duration as `for 2s`"
            ));
        };
        with_strength(kind, strength, self.clock).map_err(|accepted| {
            format!("wrong strength of {kind}; after the nodes, write {accepted}")
        })
    }

    fn parse_fault(&self, kind: Kind, text: &str) -> Result<Instruction, String> {
        if text.contains(['<', '>', '→']) {
            return Err(String::from(DIRECTIONS));
        }
        let words = Vec::from_iter(text.split_whitespace());
        let (words, time) = split_before(&words, |word| word == "for");
        let (aim, strength_words) = split_before(words, |word| {
            word.starts_with(|letter: char| letter.is_ascii_digit() || "+-.".contains(letter))
        });

        let strength = strength_words.concat().parse().ok();
        if !strength_words.is_empty() {
            // Two numbers must not merge into one.
            let has_two = strength_words.windows(2).any(|pair| {
                pair[0].ends_with(char::is_alphanumeric) && pair[1].starts_with(char::is_numeric)
            });
            self.fault(kind, if has_two { None } else { strength })?;
        }
        let request = match aim {
            [] => FaultRequest::of_one_node(kind, false),
            [_, rest @ ..]
                if rest.contains(&"from")
                    && kind.acts_on_links
                    && !matches!(kind.aims, Aims::Links) =>
            {
                return Err(String::from(DIRECTIONS));
            }
            _ => self.roles.aim(kind, &aim_text(&aim.join(" ")))?,
        };
        if let [_, duration @ ..] = time
            && let Some((duration, strength)) = self.split_off_strength(kind, duration)
            && strength_words.is_empty()
        {
            let line = [&[kind.name], aim, strength, &["for"], duration].concat().join(" ");
            return Err(format!("a strength comes before the duration; write `{line}`"));
        }
        let duration_ms = time.get(1..).map(|time| parse_ms(&time.join(" "))).transpose()?;
        Ok(Instruction::Start { request, strength, duration_ms })
    }

    /// Splits the words after `for` into a duration and a strength of this kind. In a time such as `1m 30s`, the
    /// second part only looks like a strength.
    fn split_off_strength<'a>(
        &self,
        kind: Kind,
        words: &'a [&'a str],
    ) -> Option<(&'a [&'a str], &'a [&'a str])> {
        (1..words.len()).map(|at| words.split_at(at)).find(|(duration, strength)| {
            let Ok(duration_ms) = parse_ms(&duration.join(" ")) else { return false };
            let is_rest_of_minutes = duration_ms.is_multiple_of(60_000)
                && !duration.concat().ends_with('s')
                && !strength.concat().ends_with("ms")
                && parse_ms(&words.join(" ")).is_ok();
            !is_rest_of_minutes && self.fault(kind, strength.concat().parse().ok()).is_ok()
        })
    }

    fn kind(&self, word: &str) -> Result<Kind, String> {
        if let Some(kind) = self.kinds.get(word) {
            return Ok(*kind);
        }
        let known = Vec::from_iter(self.kinds.keys().map(String::as_str)).join(", ");
        if ALL.iter().any(|kind| kind.name == word) {
            return Err(format!(
                "a running cluster has only the faults of --faults; use one of {known}, or give a fault in that file `alias = \"{word}\"`"
            ));
        }
        let remedy = match word {
            "stop" | "term" | "sigterm" | "shutdown" => String::from(
                "write `terminate` for SIGTERM, `kill` for SIGKILL, or `pause` for SIGSTOP",
            ),
            "latency" | "lag" => String::from("write `delay n1 400ms`"),
            "assert" | "check" => String::from("write `expect writes within 1s`"),
            "sleep" => String::from("write `wait 2s`"),
            "restart" | "resume" | "start" | "recover" => {
                String::from("`heal` ends a fault, and so restarts or resumes its nodes")
            }
            _ => format!("expected wait, expect, heal or a fault: {known}; start a comment with #"),
        };
        Err(format!("unknown word {word:?}; {remedy}"))
    }
}

fn parse_wait(text: &str) -> Result<Instruction, String> {
    let Some(count) = text.strip_suffix("writes").or(text.strip_suffix("write")) else {
        let ms =
            parse_ms(text).map_err(|why| why + "; or count writes, as in `wait 100 writes`")?;
        return Ok(Instruction::Wait { ms });
    };
    match count.trim().parse() {
        Ok(count @ 1..=WRITES_MAX) => Ok(Instruction::Observe(Condition::Writes { count })),
        _ => Err(format!("expected a number from 1 to {WRITES_MAX}, as in `wait 100 writes`")),
    }
}

fn parse_expectation(text: &str) -> Result<Condition, String> {
    let positive_ms = |time: &[&str]| match parse_ms(&time.join(" "))? {
        0 => Err(String::from("an expectation needs at least 1ms; write a longer time")),
        ms => Ok(ms),
    };
    let words = Vec::from_iter(text.split(' ').filter(|word| !["a", "the"].contains(word)));
    Ok(match &words[..] {
        ["writes" | "write", "within", time @ ..] => {
            Condition::WritesWithin { ms: positive_ms(time)? }
        }
        ["no", "writes" | "write", "for", time @ ..] => {
            Condition::NoWrites { ms: positive_ms(time)? }
        }
        ["reads" | "read", "within", time @ ..] => {
            Condition::ReadsWithin { ms: positive_ms(time)? }
        }
        ["no", "reads" | "read", "for", time @ ..] => Condition::NoReads { ms: positive_ms(time)? },
        ["same", "leader", "for", time @ ..] => Condition::SameLeader { ms: positive_ms(time)? },
        ["new", "leader", "within", time @ ..] => {
            Condition::NewLeaderWithin { ms: positive_ms(time)? }
        }
        [word @ ("writes" | "write" | "reads" | "read"), "every", times @ ..] => {
            let function =
                if word.starts_with("read") { Function::Reads } else { Function::Writes };
            let (interval, [_, duration @ ..]) = split_before(times, |word| word == "for") else {
                return Err(format!(
                    "expected for how long; write `expect {function} every 1s for 30s`"
                ));
            };
            let ms = positive_ms(interval)?;
            let for_ms = positive_ms(duration)?;
            if ms < INTERVAL_MS_MIN || for_ms <= ms {
                return Err(format!(
                    "expected an interval from {INTERVAL_MS_MIN}ms, and a longer time after `for`, as in `expect {function} every 1s for 30s`"
                ));
            }
            Condition::Every { function, ms, for_ms }
        }
        _ => {
            return Err(String::from(
                "unknown expectation; write `expect` and then `writes within 1s`, `no writes for 2s`, `writes every 1s for 30s`, the same with reads, `same leader for 2s` or `new leader within 2s`",
            ));
        }
    })
}

fn parse_ms(text: &str) -> Result<u64, String> {
    match duration::seconds(text, 0.0..=f64::MAX) {
        Ok(time) => Ok(time.as_millis().try_into().unwrap_or(u64::MAX)),
        Err(_) if text.is_empty() => {
            Err(String::from("a time is missing; add one such as 2s or 500ms"))
        }
        Err(_) => Err(format!("expected a time such as 2s or 500ms, found {text:?}")),
    }
}

fn split_before<'a>(
    words: &'a [&'a str],
    is_first: fn(&str) -> bool,
) -> (&'a [&'a str], &'a [&'a str]) {
    words.split_at(words.iter().position(|word| is_first(word)).unwrap_or(words.len()))
}

/// Returns the first word and the rest. As in `--nemesis`, a colon may separate them.
pub(super) fn split_word(text: &str) -> (&str, &str) {
    let (word, rest) = text.split_once([' ', ':']).unwrap_or((text, ""));
    (word, rest.trim())
}

/// An aim as the checker prints it.
fn aim_text(written: &str) -> String {
    let direction = written.strip_prefix("from ").filter(|rest| rest.contains(" to "));
    let text = direction.unwrap_or(written).replace(',', " ").replace(" from ", " | ");
    match text.parse::<NamedNodes>() {
        Ok(named) => named.to_string(),
        Err(_) => text,
    }
}

impl Instruction {
    /// The line that heals the fault of this request.
    pub(super) fn heal(request: FaultRequest) -> Instruction {
        let aim = request.aim.map(|aim| aim.to_string()).unwrap_or_default();
        Instruction::Heal { kind: Some(request.kind), aim }
    }
}

impl Display for Instruction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut words = Vec::new();
        match self {
            Instruction::Start { request, strength, duration_ms } => {
                words.push(request.kind.to_string());
                words.extend(request.aim.map(|aim| aim.to_string()));
                words.extend(strength.map(|strength| strength.to_string()));
                words.extend(duration_ms.map(|ms| format!("for {}", Milliseconds(ms))));
            }
            Instruction::Heal { kind, aim } => {
                words.push(String::from("heal"));
                words.extend(kind.map(|kind| kind.to_string()));
                words.push(aim.clone());
            }
            Instruction::Wait { ms } => words.push(format!("wait {}", Milliseconds(*ms))),
            Instruction::Observe(condition) => words.push(condition.to_string()),
        }
        f.pad(words.join(" ").trim_end())
    }
}

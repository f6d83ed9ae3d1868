//! Reads the lines of a written schedule.

use std::collections::BTreeMap;

use quorate_terminal::duration;

use super::{LineError, WrittenFault, WrittenSchedule};
use crate::faults::definition::{FaultRequest, Kind, NamedNodes, Roles};
use crate::faults::kinds::ALL;
use crate::faults::kinds::kill::RESTART_ALL;
use crate::faults::sources::script::SHORT_MS;

/// The limits of a schedule. The length of a line does not include its comment.
const FAULTS_MAX: usize = 1_000;
const HOURS_MAX: u64 = 12;
const LINE_CHARS_MAX: usize = 300;
const NODES_MAX: u16 = 32;

/// The most active faults that an error lists.
const LISTED_MAX: usize = 4;

/// The lines that are not blank, with their numbers: in small letters, and without comments.
pub fn instructions(text: &str) -> impl Iterator<Item = (u32, String)> {
    (1..).zip(text.lines()).filter_map(|(number, line)| {
        let (instruction, _comment) = line.split_once('#').unwrap_or((line, ""));
        // Concatenated files have a byte order mark in the middle.
        let instruction = instruction.to_lowercase().replace('\u{feff}', "");
        let words = Vec::from_iter(instruction.split_whitespace());
        (!words.is_empty()).then(|| (number, words.join(" ")))
    })
}

/// The number in the first line, if that is one like `nodes 5`.
pub fn stated_nodes(text: &str) -> Result<Option<u16>, LineError> {
    let Some((line, first)) = instructions(text).next() else { return Ok(None) };
    let ("nodes", count) = split_word(&first) else { return Ok(None) };
    match count.parse() {
        Ok(count @ 1..=NODES_MAX) => Ok(Some(count)),
        _ => {
            let message = format!("expected a number from 1 to {NODES_MAX}, as in `nodes 5`");
            Err(LineError { line, message })
        }
    }
}

impl WrittenSchedule {
    /// `kinds`: the words for the faults of the system.
    pub fn parse(
        text: &str,
        kinds: &BTreeMap<String, Kind>,
        roles: &Roles,
    ) -> Result<WrittenSchedule, LineError> {
        let mut parser = Parser {
            kinds,
            roles,
            schedule: WrittenSchedule::default(),
            open_restarts: Vec::new(),
            times_ms: Vec::new(),
        };
        let skipped = usize::from(stated_nodes(text)?.is_some());
        for (line, instruction) in instructions(text).skip(skipped) {
            parser.add(line, &instruction).map_err(|message| LineError { line, message })?;
        }

        if parser.schedule.faults.is_empty() {
            let message = "the schedule ends without a fault; add a line such as `kill leader`";
            return Err(LineError {
                line: text.lines().count().max(1) as u32,
                message: message.into(),
            });
        }
        Ok(parser.schedule)
    }
}

struct Parser<'a> {
    kinds: &'a BTreeMap<String, Kind>,
    roles: &'a Roles,
    /// Its `end_ms` is the time of the next line.
    schedule: WrittenSchedule,
    /// The lines with a `restart-all` that has no duration. It ends by itself, but a line may also heal it.
    open_restarts: Vec<u32>,
    /// The time of each fault and heal so far.
    times_ms: Vec<u64>,
}

impl Parser<'_> {
    fn add(&mut self, line: u32, instruction: &str) -> Result<(), String> {
        if instruction.chars().nth(LINE_CHARS_MAX).is_some()
            || instruction.contains(';')
            || instruction.contains(" wait ")
        {
            return Err(format!(
                "expected one step of at most {LINE_CHARS_MAX} characters; give each step its own line"
            ));
        }
        match split_word(instruction) {
            ("wait", time) => {
                self.schedule.end_ms = self.time_after(time.trim_start_matches("for "))?
            }
            ("heal", selection) => self.heal(line, selection)?,
            ("nodes", _) => {
                return Err(String::from("`nodes` must be the first line; move it there"));
            }
            (word, rest) => self.add_fault(line, self.kind(word)?, rest)?,
        }
        Ok(())
    }

    fn add_fault(&mut self, line: u32, kind: Kind, rest: &str) -> Result<(), String> {
        if self.schedule.faults.len() == FAULTS_MAX {
            return Err(format!(
                "a schedule has at most {FAULTS_MAX} faults; split it into several runs"
            ));
        }
        let at_ms = self.schedule.end_ms;
        let words = Vec::from_iter(rest.split_whitespace());
        let (aim, time) =
            words.split_at(words.iter().position(|word| *word == "for").unwrap_or(words.len()));
        if aim.iter().any(|word| word.starts_with(|letter: char| letter.is_ascii_digit())) {
            return Err(String::from(
                "unexpected number; write a node as `n2`, and the time until the heal as `for 2s`. The seed decides the strength of a fault",
            ));
        }

        let request = if aim.is_empty() {
            FaultRequest::of_one_node(kind, false)
        } else {
            self.roles.aim(kind, &aim_text(&aim.join(" ")))?
        };
        let heal_ms = if !time.is_empty() {
            Some(self.time_after(&time[1..].join(" "))?.max(at_ms + 1))
        } else if kind == RESTART_ALL {
            self.open_restarts.push(line);
            Some(at_ms + SHORT_MS)
        } else {
            None
        };
        self.schedule.faults.push(WrittenFault {
            line,
            request,
            at_ms,
            heal_ms,
            has_duration: heal_ms.is_some(),
            healed_by: None,
            healed_after: None,
        });
        self.times_ms.push(at_ms);
        Ok(())
    }

    /// `selection`: nothing or `all`; or a kind, an aim, or both, as the line of the fault has them.
    fn heal(&mut self, line: u32, selection: &str) -> Result<(), String> {
        let (first, rest) = split_word(selection);
        let kind = self.kinds.get(first).copied();
        let aim = aim_text(if kind.is_some() { rest } else { selection });
        let is_selected = |request: FaultRequest| {
            let has_aim = aim.is_empty() || request.aim.is_some_and(|own| own.to_string() == aim);
            selection == "all" || (has_aim && kind.is_none_or(|kind| kind == request.kind))
        };

        let now_ms = self.schedule.end_ms;
        let is_open = |fault: &&mut WrittenFault| {
            fault.is_active_at(now_ms) || self.open_restarts.contains(&fault.line)
        };
        let open = self.schedule.faults.iter_mut().filter(is_open);
        let (healed, others): (Vec<_>, Vec<_>) = open.partition(|fault| is_selected(fault.request));
        if healed.is_empty() && others.is_empty() {
            return Err(String::from(
                "no fault is active here, so there is nothing to heal; remove the line",
            ));
        }
        if healed.is_empty() {
            let lines = others.iter().take(LISTED_MAX).map(|fault| format!("`heal {fault}`"));
            let lines = Vec::from_iter(lines).join(" or ");
            return Err(format!("no active fault was written as {selection:?}; write {lines}"));
        }

        // A step must start before it is healed, and later lines must follow that.
        let heal_ms = healed.iter().map(|fault| fault.at_ms + 1).fold(now_ms, u64::max);
        for fault in healed {
            if fault.is_active_at(heal_ms) {
                fault.heal_ms = Some(heal_ms);
                fault.has_duration = false;
                if self.times_ms.last() == Some(&heal_ms) {
                    fault.healed_by = Some(line);
                    fault.healed_after = Some(self.times_ms.len());
                }
            }
            self.open_restarts.retain(|line| *line != fault.line);
        }
        self.schedule.end_ms = heal_ms;
        self.times_ms.push(heal_ms);
        self.schedule.last_heal = Some((heal_ms, line));
        Ok(())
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
            "sleep" => String::from("write `wait 2s`"),
            "restart" | "resume" | "start" | "recover" => {
                String::from("`heal` ends a fault, and so restarts or resumes its nodes")
            }
            _ => format!("expected wait, heal or a fault: {known}"),
        };
        Err(format!("unknown word {word:?}; {remedy}"))
    }

    /// The time of the schedule after a duration that starts now.
    fn time_after(&self, text: &str) -> Result<u64, String> {
        let Ok(time) = duration::seconds(text, 0.0..=f64::MAX) else {
            return Err(format!("expected a time such as 2s or 500ms, found {text:?}"));
        };
        let end_ms = u128::from(self.schedule.end_ms) + time.as_millis();
        if end_ms > u128::from(HOURS_MAX * 3_600_000) {
            return Err(format!("a schedule lasts at most {HOURS_MAX} hours; shorten it"));
        }
        Ok(end_ms as u64)
    }
}

/// Returns the first word and the rest. As in `--nemesis`, a colon may separate them.
fn split_word(text: &str) -> (&str, &str) {
    let (word, rest) = text.split_once([' ', ':']).unwrap_or((text, ""));
    (word, rest.trim())
}

/// An aim as the checker prints it.
fn aim_text(written: &str) -> String {
    let text = written.replace(',', " ").replace(" from ", " | ");
    match text.parse::<NamedNodes>() {
        Ok(named) => named.to_string(),
        Err(_) => text,
    }
}

//! The text of a scenario: its lines, and the steps for which they stand.

use super::command::{Command, Time, UNTIL_TICKS};
use super::parse::{number, parse_command};
use crate::numbers::grouped;
use std::fmt;

/// The indentation of a trace.
pub(super) const INDENT: &str = "    ";
pub(crate) const TEXT_BYTES_MAX: usize = 4 << 20;
const LINES_MAX: usize = 100_000;
/// The most steps of a scenario: at the highest speed, the explorer needs 100 minutes for them. A
/// command `until` counts as the ticks that it may wait.
const STEPS_MAX: u64 = 50_000;
/// The most requests of clients.
const REQUESTS_MAX: u64 = 10_000;

/// A scenario without its traces. Invariant: the first step creates the cluster, and no other does.
pub(crate) struct Scenario {
    lines: Vec<Line>,
    steps: Vec<StepId>,
}

pub(crate) struct Line {
    /// Its number in the text, from 1.
    pub number: usize,
    pub text: String,
    /// The number of steps before it.
    pub first_step: usize,
    is_given: bool,
    parts: Vec<Part>,
}

/// A command of a line.
struct Part {
    command: Command,
    text: String,
    /// The number of steps for which it stands, as in `wait 5`.
    count: u32,
}

/// The positions of a line and of its part.
#[derive(Clone, Copy, PartialEq)]
struct StepId {
    line: usize,
    part: usize,
}

/// One execution of a command.
pub(crate) struct Step<'a> {
    pub command: &'a Command,
    /// The command as it was written.
    pub text: &'a str,
    pub line_number: usize,
    /// Whether its trace is hidden.
    pub is_given: bool,
}

/// A line that is wrong, with the cause and the remedy.
#[derive(Debug)]
pub(crate) struct WrongLine {
    pub number: usize,
    pub cause: String,
}

/// What the lines so far have used.
#[derive(Default)]
struct Totals {
    nodes: Option<u16>,
    steps: u64,
    requests: u64,
}

impl Scenario {
    pub(crate) fn parse(text: &str) -> Result<Scenario, WrongLine> {
        let mut scenario = Scenario { lines: Vec::new(), steps: Vec::new() };
        let mut totals = Totals::default();
        if text.bytes().filter(|byte| *byte == b'\n').count() > LINES_MAX {
            let cause =
                format!("a scenario has at most {} lines; shorten it", grouped(LINES_MAX as u64));
            return Err(WrongLine { number: LINES_MAX + 1, cause });
        }
        for (text, number) in lines_of(text).zip(1..) {
            if !is_trace(text) {
                let added = scenario.add_line(text, number, &mut totals);
                added.map_err(|cause| WrongLine { number, cause })?;
            }
        }
        if scenario.steps.is_empty() {
            let cause = "there is no command; start with `cluster 3`".to_owned();
            return Err(WrongLine { number: 1, cause });
        }
        Ok(scenario)
    }

    pub(crate) fn lines(&self) -> &[Line] {
        &self.lines
    }

    pub(crate) fn step_count(&self) -> usize {
        self.steps.len()
    }

    /// The step after the first `done` ones.
    pub(crate) fn step(&self, done: usize) -> Step<'_> {
        let id = self.steps[done];
        let line = &self.lines[id.line];
        let Part { command, text, .. } = &line.parts[id.part];
        Step { command, text, line_number: line.number, is_given: line.is_given }
    }

    /// The text of the first `done` steps, with the comments between them. `done` is at least 1.
    pub(crate) fn text_until(&self, done: usize) -> String {
        let last = self.steps[done - 1].line;
        let mut text: String =
            self.lines[..last].iter().map(|line| format!("{}\n", line.text)).collect();
        let line = &self.lines[last];
        if self.steps.get(done).is_none_or(|next| next.line != last) {
            return text + &line.text + "\n";
        }

        let given = if line.is_given { "given " } else { "" };
        for run in self.steps[line.first_step..done].chunk_by(|one, other| one == other) {
            let part = &line.parts[run[0].part];
            let count = run.len();
            let command = match part.command {
                Command::Time(Time::Play) => format!("play {count}"),
                Command::Time(Time::Wait) => format!("wait {count}"),
                Command::Time(Time::WaitSlowly) => format!("wait {count} slowly"),
                _ if count > 1 => format!("repeat {count}: {}", part.text),
                _ => part.text.clone(),
            };
            text += &format!("{given}{command}\n");
        }
        text
    }

    /// The text with another line. Steps of time join those at the end, so that it does not grow
    /// while time passes.
    pub(crate) fn text_with(&self, line: &str) -> String {
        let plays = |text: &str| match parse_command(text, Some(1)) {
            Ok((Command::Time(Time::Play), count)) => Some(u64::from(count)),
            _ => None,
        };
        let mut lines = Vec::from_iter(self.lines.iter().map(|line| line.text.clone()));
        match (lines.last_mut(), plays(line)) {
            (Some(last), Some(added)) if let Some(count) = plays(last) => {
                *last = format!("play {}", count + added);
            }
            _ => lines.push(line.trim().to_owned()),
        }
        lines.join("\n") + "\n"
    }

    fn add_line(&mut self, text: &str, number: usize, totals: &mut Totals) -> Result<(), String> {
        let code = without_comment(text);
        let after_given = strip_word("given", code);
        let (times, commands) = repetitions(after_given.unwrap_or(code))?;
        let mut parts = Vec::new();
        let texts = if code.is_empty() { Vec::new() } else { commands.split(';').collect() };
        for text in texts {
            let (command, count) = parse_command(text, totals.nodes)?;
            totals.add(&command, u64::from(times) * u64::from(count))?;
            parts.push(Part { command, text: text.trim().to_owned(), count });
        }

        let first_step = self.steps.len();
        let line = self.lines.len();
        let once = parts.iter().enumerate().flat_map(|(part, Part { count, .. })| {
            std::iter::repeat_n(StepId { line, part }, if times == 0 { 0 } else { *count as usize })
        });
        self.steps.extend(Vec::from_iter(once).repeat(times as usize));
        let is_given = after_given.is_some();
        self.lines.push(Line { number, text: text.to_owned(), first_step, is_given, parts });
        Ok(())
    }
}

impl Line {
    /// The text after `#`, if the line has nothing else.
    pub(crate) fn comment(&self) -> Option<&str> {
        Some(self.text.trim_start().strip_prefix('#')?.trim_start_matches('#').trim())
    }
}

impl Totals {
    fn add(&mut self, command: &Command, count: u64) -> Result<(), String> {
        let mut steps = 1;
        match command {
            Command::Cluster(_) if count != 1 => {
                return Err("the cluster is created once; remove `repeat`".into());
            }
            Command::Cluster(options) => self.nodes = Some(options.founders + options.spares),
            Command::Time(Time::UntilLeads { ticks, .. }) => steps += u64::from(*ticks),
            Command::Time(Time::UntilAgreed) => steps += u64::from(UNTIL_TICKS),
            Command::Request { .. } => self.requests = self.requests.saturating_add(count),
            _ => {}
        }
        self.steps = self.steps.saturating_add(count.saturating_mul(steps));

        let limits = [(self.steps, STEPS_MAX, "steps"), (self.requests, REQUESTS_MAX, "requests")];
        match limits.into_iter().find(|(used, most, _)| used > most) {
            Some((_, most, unit)) => Err(format!(
                "a scenario has at most {} {unit}; shorten it, or start again",
                grouped(most)
            )),
            None => Ok(()),
        }
    }
}

impl fmt::Display for WrongLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.number, self.cause)
    }
}

/// The lines of a text, without spaces at their ends.
pub(super) fn lines_of(text: &str) -> impl Iterator<Item = &str> {
    text.lines().flat_map(|line| line.split('\r')).map(str::trim_end)
}

/// Whether a line belongs to a trace. Such a line is indented, and starts with a node, a client or
/// a position, as no command does.
pub(super) fn is_trace(line: &str) -> bool {
    let text = line.trim_start();
    let is_numbered =
        text.trim_start_matches(['n', 'c']).starts_with(|digit: char| digit.is_ascii_digit());
    text.len() < line.len() && is_numbered
}

/// A comment starts a line, or follows a space.
fn without_comment(line: &str) -> &str {
    let starts_comment = |at: &usize| *at == 0 || line[..*at].ends_with(char::is_whitespace);
    let start = line.match_indices('#').map(|(at, _)| at).find(starts_comment);
    line[..start.unwrap_or(line.len())].trim()
}

fn strip_word<'a>(word: &str, text: &'a str) -> Option<&'a str> {
    let rest = text.strip_prefix(word)?;
    (rest.is_empty() || rest.starts_with(char::is_whitespace)).then(|| rest.trim_start())
}

/// Splits `repeat 5: COMMANDS`. Other commands are executed once.
fn repetitions(code: &str) -> Result<(u32, &str), String> {
    let Some(rest) = strip_word("repeat", code) else { return Ok((1, code)) };
    let (times, commands) =
        rest.split_once(':').ok_or("a colon is missing; write `repeat 5: COMMANDS`")?;
    if commands.trim().is_empty() {
        return Err("nothing is repeated; write the commands on this line, as in `repeat 5: tick n1; settle`".into());
    }
    Ok((number(times.trim())?, commands))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn commands(scenario: &Scenario, count: usize) -> Vec<(Command, bool)> {
        let steps = (0..count).map(|done| scenario.step(done));
        steps.map(|step| (step.command.clone(), step.is_given)).collect()
    }

    #[test]
    fn each_prefix_has_a_text_with_the_same_steps() {
        let text = "# a\ngiven cluster 3; wait 3\n\nrepeat 2: play 3; cut n1 n2; wait 2 slowly\n    n1 leads\n\
            repeat 3: tick n1 # b\nwait 0\ngiven repeat 2: wait 2\n# c";
        let whole = Scenario::parse(text).unwrap();
        assert_eq!(whole.step_count(), 23);
        for done in 1..=whole.step_count() {
            let part = Scenario::parse(&whole.text_until(done)).unwrap();
            assert_eq!(commands(&part, part.step_count()), commands(&whole, done), "{done}");
        }
    }

    #[test]
    fn indentation_hides_no_command_and_no_comment() {
        let scenario =
            Scenario::parse("cluster 3\n    crash n1\n\tn1 down\n    # a\n  0 open\n").unwrap();
        let lines = Vec::from_iter(scenario.lines().iter().map(|line| line.text.trim()));
        assert_eq!(lines, ["cluster 3", "crash n1", "# a"]);
    }

    #[test]
    fn passing_time_does_not_lengthen_the_text() {
        let mut text = String::from("cluster 3\n");
        for line in ["play 1", "play 1", "heal", "play 1", "play 9"] {
            text = Scenario::parse(&text).unwrap().text_with(line);
        }
        assert_eq!(text, "cluster 3\nplay 2\nheal\nplay 10\n");
    }

    #[test]
    fn wrong_line_has_its_number_and_a_remedy() {
        for (line, words) in [
            ("cutt n1 n2", "unknown command `cutt`; use one of cluster, play,"),
            ("cut n1", "write `cut n1 n2` or `cut n1->n2`"),
            ("cut n1 n4", "no node `n4`; use n1 to n3"),
            ("put n1 k v", "write `put c1 n1 KEY VALUE`"),
            ("wait soon", "write one such as 2"),
            ("drop n1->n2 acept", "use one of prepare,"),
            ("repeat 2:", "write the commands on this line"),
            ("repeat 2: given heal", "`given` at the start"),
            ("\u{200b}heal", "unknown command `\\u{200b}heal`"),
            ("heal;", "remove the `;`"),
            ("cluster 5", "remove this command"),
            ("repeat 5 heal", "write `repeat 5: COMMANDS`"),
            ("change n1 1,2 learn 2", "name each node once"),
            ("repeat 4000000000: wait 4000000000", "at most 50,000 steps"),
            ("until n1 leads within 4000000000", "at most 50,000 steps"),
            ("repeat 10001: get c1 n1 k", "at most 10,000 requests"),
        ] {
            let text = format!("# a\r\ncluster 3\r\n    n1 leads\r\n\r\n{line}\r\nheal");
            let error = Scenario::parse(&text).err().expect(line).to_string();
            assert!(error.starts_with("line 5: ") && error.contains(words), "{error}");
        }
    }
}

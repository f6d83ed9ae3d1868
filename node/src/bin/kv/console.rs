//! The console: runs commands from standard input, each as soon as its last line has arrived.
//!
//! At a terminal, the user sees each error and decides what to do. Piped commands stop at the first
//! error, because later ones may rely on it. A missing key and a `cas` that does not swap are not
//! errors: programs that keep `kv` open on a pipe get these answers all the time.

mod completion;
mod words;

use std::ffi::OsString;
use std::io::{self, BufRead, IsTerminal, Read, Write};
use std::sync::LazyLock;

use clap::CommandFactory;
use node::command_line::KvOptions;
use quorate_terminal::BAD_ARGUMENTS;
use rustyline::Editor;
use rustyline::error::ReadlineError;
use rustyline::history::DefaultHistory;
use serde_json::json;

use super::{Exit, Kv, OK, Stop, complain};
use completion::Commands;
use node::command_line::{KvLine, parse_kv};
use words::Words;

/// The limit for the text of a piped command, so that an unclosed quote cannot fill the memory. The
/// largest `cas` fits even if each of its bytes takes five, as in `'"'"'`.
const COMMAND_BYTES_MAX: usize = 1 << 20;

/// A script that is piped again as a whole would repeat its writes.
const EARLIER_LINES: &str = "; the earlier lines have run, so leave them out next time";

const HELP: &str = "\
get KEY               print the value of KEY
put KEY VALUE         set KEY to VALUE
put KEY --file PATH   set KEY to the content of a file
cas KEY OLD NEW       set KEY to NEW if its value is OLD
cas --absent KEY NEW  set KEY to NEW if it does not exist
delete KEY            delete KEY
health                check that every group serves
status [NODE]         show the status of a node, or of all nodes
route [KEY]           show the group and leader of KEY, or the table of all groups
member list           list the members; `member --help` shows how to change them
leader move NODE      let NODE lead all groups
exit                  or Ctrl-D
Quotes and backslashes work as in a shell; a quoted word may have several lines.
Add --json to a command to print its result as JSON, one object per line.";

/// The result of a command in the console.
enum Step {
    /// It ran, and printed its result; as JSON, if the flag is set.
    Ran(Exit, bool),
    /// It did not run, for this reason.
    Invalid(String),
    Quit,
}

impl Kv {
    /// Runs the commands on standard input. Returns the exit code.
    pub(crate) fn console(&mut self, options: &KvOptions, keep_going: bool) -> Result<u8, Stop> {
        match io::stdin().is_terminal() {
            true => self.run_typed(options.json),
            false => self.run_piped(options.json, keep_going),
        }
    }

    fn run_typed(&mut self, json: bool) -> Result<u8, Stop> {
        writeln!(io::stdout(), "cluster {}: type help or exit", self.cluster.name)?;
        // The history is not written to a file, because values may be confidential.
        let mut editor = Editor::<Commands, DefaultHistory>::new()?;
        editor.set_helper(Some(Commands));
        let (mut words, mut text) = (Words::default(), String::new());
        loop {
            let entered = match editor.readline(if text.is_empty() { "kv> " } else { "> " }) {
                Ok(entered) => entered + "\n",
                Err(error) => {
                    match error {
                        ReadlineError::Interrupted => {}
                        ReadlineError::Eof if text.is_empty() => return Ok(OK),
                        ReadlineError::Eof => complain(words.lack()),
                        ReadlineError::Io(error) if error.kind() == io::ErrorKind::InvalidData => {
                            complain(
                                "skipped a line that is not UTF-8; pipe such commands into kv",
                            );
                        }
                        error => return Err(error.into()),
                    }
                    (words, text) = Default::default();
                    continue;
                }
            };
            // Pasted text has several lines.
            for line in entered.split_inclusive('\n') {
                text += line;
                let Some(command) = words.add(line.as_bytes()) else { continue };
                let text = std::mem::take(&mut text);
                editor.add_history_entry(text.trim_end())?;
                match self.step(command, json)? {
                    Step::Ran(..) => {}
                    Step::Invalid(why) => report_invalid(&why, "", None, text.as_bytes(), json),
                    Step::Quit => return Ok(OK),
                }
            }
        }
    }

    fn run_piped(&mut self, json: bool, keep_going: bool) -> Result<u8, Stop> {
        let mut script = Script { input: io::stdin().lock(), line_count: 0, text: Vec::new() };
        let (mut first_error, mut is_output_lost) = (None, false);
        // Empty until a command has run.
        let mut warning = "";
        loop {
            let line = script.line_count + 1;
            let command = match script.command() {
                Ok(Some(command)) if command.is_empty() => continue,
                Ok(Some(_)) if is_output_lost => {
                    return Err(
                        format!("line {line}: not run, because the output is closed").into()
                    );
                }
                Ok(Some(command)) => command,
                Ok(None) => break,
                // Also with `keep_going`: the start of the next command is unknown.
                Err(why) => {
                    report_invalid(&why, warning, Some(line), &script.text, json);
                    return Ok(first_error.unwrap_or(BAD_ARGUMENTS));
                }
            };
            let code = match self.step(command, json) {
                Ok(Step::Ran(Exit::Code(OK) | Exit::No, _)) => {
                    warning = EARLIER_LINES;
                    continue;
                }
                Ok(Step::Ran(Exit::Code(code), is_json)) => {
                    // A program that reads JSON expects one line for each command.
                    if !keep_going && !is_json {
                        complain(format!(
                            "stopped at line {line}; to continue after errors, use \
                             --keep-going{warning}"
                        ));
                    }
                    code
                }
                Ok(Step::Invalid(why)) => {
                    let warning = if keep_going { "" } else { warning };
                    report_invalid(&why, warning, Some(line), &script.text, json);
                    BAD_ARGUMENTS
                }
                Ok(Step::Quit) => break,
                // Only the result is lost. That is an error if commands remain.
                Err(Stop { code: OK, why }) => {
                    why.into_iter().for_each(complain);
                    is_output_lost = true;
                    continue;
                }
                Err(stop) => return Err(stop),
            };
            first_error.get_or_insert(code);
            if !keep_going {
                break;
            }
        }
        Ok(first_error.unwrap_or(OK))
    }

    /// Runs one command, which has the same grammar as the command line.
    fn step(&mut self, mut command: Vec<OsString>, json: bool) -> Result<Step, Stop> {
        lower_names(&mut command);
        let done = Step::Ran(Exit::Code(OK), json);
        match &command[..] {
            [word] if word == "exit" || word == "quit" => return Ok(Step::Quit),
            [word] if word == "help" || word == "?" => {
                let printed = writeln!(io::stdout(), "{HELP}");
                return printed.map(|()| done).map_err(|error| Stop::unprinted(&error, OK, true));
            }
            [word, _, ..] if word == "kv" => {
                return Ok(Step::Invalid("write the command without `kv`".to_owned()));
            }
            _ => {}
        }
        let words: Vec<OsString> = ["kv".into()].into_iter().chain(command).collect();
        let invalid = |why: &str| Step::Invalid(why.to_owned());
        Ok(match parse_kv(&words) {
            Ok(plan) if plan.keep_going || !plan.options.are_allowed_in_console() => invalid(
                "--cluster, --timeout-ms and --keep-going can only be set when you start the console",
            ),
            Ok(KvLine { command: Some(command), .. }) if command.has_stream() => {
                invalid("the console needs standard input and output for itself; name a file")
            }
            Ok(KvLine { command: Some(command), options, .. }) => {
                let json = json || options.json;
                Step::Ran(self.run(&command, json)?, json)
            }
            Ok(KvLine { command: None, .. }) => done,
            Err(help) if help.code() == OK => {
                // The console goes on, so the exit code is of no use.
                let _ = help.report();
                done
            }
            Err(error) => invalid(error.to_string().trim_start_matches("error: ")),
        })
    }
}

/// Puts the name of a command into small letters, as in `MEMBER LIST`. Keys and values keep their case.
fn lower_names(command: &mut [OsString]) {
    static PROGRAM: LazyLock<clap::Command> = LazyLock::new(KvLine::command);

    let mut parent = &*PROGRAM;
    for word in command.iter_mut().filter(|word| *word != "--json") {
        if !parent.has_subcommands() || word.as_encoded_bytes().starts_with(b"-") {
            return;
        }
        word.make_ascii_lowercase();
        match parent.find_subcommand(&*word) {
            Some(inner) => parent = inner,
            None if word == "help" => {}
            None => return,
        }
    }
}

/// Piped commands.
struct Script<R> {
    input: R,
    line_count: u64,
    /// The lines of the latest command.
    text: Vec<u8>,
}

impl<R: BufRead> Script<R> {
    /// Returns the words of the next command, or none at the end. Does not wait for later lines.
    fn command(&mut self) -> Result<Option<Vec<OsString>>, String> {
        let mut words = Words::default();
        self.text.clear();
        loop {
            let start = self.text.len();
            let mut limited = self.input.by_ref().take((COMMAND_BYTES_MAX + 1 - start) as u64);
            match limited.read_until(b'\n', &mut self.text) {
                Err(error) => return Err(format!("standard input cannot be read: {error}")),
                Ok(0) if start == 0 => return Ok(None),
                Ok(0) => return Err(words.lack()),
                Ok(_) => self.line_count += 1,
            }
            if let [0xff, 0xfe, ..] | [0xfe, 0xff, ..] = self.text[..] {
                return Err("the input is UTF-16; save it as UTF-8".to_owned());
            }
            if self.text.len() > COMMAND_BYTES_MAX {
                return Err(format!(
                    "the command has more than {COMMAND_BYTES_MAX} bytes; check that its quotes are closed"
                ));
            }
            if let Some(command) = words.add(&self.text[start..]) {
                return Ok(Some(command));
            }
        }
    }
}

/// Prints why a command did not run. `warning`: follows the reason, except in JSON. `line`: where
/// the command starts. `text`: the command, which may ask for JSON even if it cannot be split into
/// words.
fn report_invalid(why: &str, warning: &str, line: Option<u64>, text: &[u8], json: bool) {
    if json || text.split(u8::is_ascii_whitespace).any(|word| word == b"--json") {
        let object = json!({"outcome": "fail", "why": "invalid", "cause": why, "line": line});
        // The exit code shows the error even if this cannot be printed.
        let _ = writeln!(io::stdout(), "{object}");
    } else {
        complain(line.map_or(why.to_owned(), |line| format!("line {line}: {why}{warning}")));
    }
}

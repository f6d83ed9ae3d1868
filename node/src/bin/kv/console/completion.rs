//! Completes commands and options in the console when the user presses Tab.

use clap::CommandFactory;
use node::command_line::KvLine;
use rustyline::completion::Completer;
use rustyline::highlight::Highlighter;
use rustyline::hint::Hinter;
use rustyline::validate::Validator;
use rustyline::{Context, Helper};

pub(super) struct Commands;

impl Completer for Commands {
    type Candidate = String;

    fn complete(
        &self,
        line: &str,
        cursor: usize,
        _: &Context<'_>,
    ) -> rustyline::Result<(usize, Vec<String>)> {
        let (earlier, word) = line[..cursor].rsplit_once(' ').unwrap_or(("", &line[..cursor]));
        Ok((cursor - word.len(), candidates(earlier, word)))
    }
}

impl Hinter for Commands {
    type Hint = String;
}

impl Highlighter for Commands {}

impl Validator for Commands {}

impl Helper for Commands {}

/// The words that start with `word`, and may follow the words in `earlier`.
fn candidates(earlier: &str, word: &str) -> Vec<String> {
    let program = KvLine::command();
    let mut command = &program;
    for name in earlier.split_whitespace() {
        command = command.find_subcommand(name.to_lowercase()).unwrap_or(command);
    }

    let mut names: Vec<String> =
        command.get_subcommands().map(|inner| inner.get_name().to_string()).collect();
    if earlier.trim().is_empty() {
        names.extend(["help", "exit"].map(String::from));
    } else if word.starts_with('-') {
        let options = command.get_arguments().filter_map(clap::Arg::get_long).chain(["json"]);
        names.extend(options.map(|name| format!("--{name}")));
    }
    names.retain(|name| name.starts_with(&word.to_lowercase()));
    names
}

#[cfg(test)]
mod tests {
    use super::candidates;

    #[test]
    fn commands_and_options_are_completed_but_keys_are_not() {
        assert_eq!(candidates("", "del"), ["delete"]);
        assert_eq!(candidates("member", "pro"), ["promote"]);
        assert_eq!(candidates("cas", "--a"), ["--absent"]);
        assert_eq!(candidates("get", ""), [""; 0]);
    }
}

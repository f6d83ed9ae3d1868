//! Parses a command line, and adds to a mistake what could have been meant.
//!
//! An unknown word gets a tip from the first of these that has one: the program's table of
//! [`Guess`]es; its own names that are spelled alike, and the other commands that have this word.
//! Otherwise it gets none, and the error only points to `--help`.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, ArgMatches, Command, Error, Parser};

use crate::spelling::{closest, letters};

mod values;

/// Words that users bring along from other programs: `(commands, words, tip)`.
///
/// `commands`: where the words are typed, separated by commas, as in `run, maelstrom test`. The
/// empty text is the program itself, and `*` is any place. `words`: separated by spaces, with their
/// dashes. `tip`: has the flags and commands to use in backticks.
pub type Guess = (&'static str, &'static str, &'static str);

/// In a [`Guess`]: any word beyond the operands of the command.
pub const SURPLUS: &str = "SURPLUS";

/// In a [`Guess`]: any unknown flag in a place where an operand could stand.
pub const DASHED_OPERAND: &str = "DASHED";

/// A tip names at most this many other commands.
const OWNERS_MAX: usize = 3;

/// Parses `words`, which start with the name of the program.
pub fn parse<Line: Parser>(words: &[OsString], guesses: &[Guess]) -> Result<Line, Error> {
    Line::from_arg_matches(&matches(&mut Line::command(), words, guesses)?)
}

/// As [`parse`], for any grammar.
pub fn matches(
    grammar: &mut Command,
    words: &[OsString],
    guesses: &[Guess],
) -> Result<ArgMatches, Error> {
    let error = match grammar.try_get_matches_from_mut(words) {
        Err(error) if error.use_stderr() => error,
        parsed => return parsed,
    };
    // This gives each command the global flags.
    grammar.build();
    Err(match error.kind() {
        ErrorKind::UnknownArgument | ErrorKind::InvalidSubcommand => {
            explain_word(error, grammar, words, guesses)
        }
        ErrorKind::ArgumentConflict => match text_of(&error, ContextKind::InvalidSubcommand) {
            // After a flag, clap takes any surplus word for a command.
            Some(word) if grammar.find_subcommand(word).is_none() => {
                let mut error = Error::new(ErrorKind::UnknownArgument);
                error.insert(ContextKind::InvalidArg, ContextValue::String(word.to_string()));
                explain_word(error, grammar, words, guesses)
            }
            _ => error,
        },
        _ => values::explain(error, Place::find(grammar, words, |_| false).command),
    })
}

/// A position in a command line.
struct Place<'a> {
    /// The innermost command, and the names that lead to it from the program.
    command: &'a Command,
    path: Vec<&'a str>,
    index: usize,
    /// Whether the word there follows a flag that needs a value.
    is_value: bool,
}

impl<'a> Place<'a> {
    /// Finds the first wanted word that the grammar has no use for, or else the end of the line.
    fn find(
        grammar: &'a Command,
        words: &[OsString],
        is_wanted: impl Fn(&str) -> bool,
    ) -> Place<'a> {
        let mut place = Place { command: grammar, path: Vec::new(), index: 1, is_value: false };
        while let Some(word) = words.get(place.index).map(|word| word.to_string_lossy()) {
            let flag = find_flag(place.command, &word);
            if place.is_value && !word.starts_with('-') {
                // It belongs to the flag before it.
            } else if let Some(inner) = place.command.find_subcommand(&*word) {
                place.command = inner;
                place.path.push(inner.get_name());
            } else if flag.is_none() && is_wanted(&word) {
                break;
            }
            place.is_value = flag.is_some_and(|flag| {
                flag.get_action().takes_values() && !flag.is_require_equals_set()
            });
            place.index += 1;
        }
        place
    }

    fn guess(&self, guesses: &[Guess], is_word: impl Fn(&str) -> bool) -> Option<String> {
        let path = self.path.join(" ");
        let guess = guesses.iter().find(|(commands, words, _)| {
            commands.split(',').any(|command| [&*path, "*"].contains(&command.trim()))
                && words.split(' ').any(&is_word)
        });
        guess.map(|(.., tip)| tip.to_string())
    }
}

/// Replaces the tips of clap in an error about an unknown word.
fn explain_word(
    mut error: Error,
    grammar: &Command,
    words: &[OsString],
    guesses: &[Guess],
) -> Error {
    error.remove(ContextKind::Suggested);
    let named = text_of(&error, ContextKind::InvalidArg);
    let named = named.or(text_of(&error, ContextKind::InvalidSubcommand)).unwrap_or_default();
    // Of a word with one dash, clap names only a letter.
    let is_letter = named.starts_with('-') && !named.starts_with("--");
    let place = Place::find(grammar, words, |word| {
        word == named || without_value(word) == named || (is_letter && word.starts_with(named))
    });
    let Some(word) = words.get(place.index).map(|word| word.to_string_lossy()) else {
        return error;
    };
    let is_flag = word.starts_with('-');
    let parse_with = |start: usize, word: String| {
        let words = [&words[..start], &[word.into()], &words[place.index + 1..]].concat();
        grammar.clone().try_get_matches_from(words)
    };

    if place.is_value && word[1..].starts_with(|c: char| c.is_ascii_digit()) {
        let flag = words[place.index - 1].to_string_lossy();
        return match parse_with(place.index - 1, format!("{flag}={word}")) {
            Err(refusal) if text_of(&refusal, ContextKind::InvalidValue) == Some(&word) => {
                values::explain(refusal, place.command)
            }
            _ => with_tips(error, vec![format!("for a value with a dash, write {flag}={word}")]),
        };
    }

    let name = without_value(&word);
    let mut tips = tips_for(name, grammar, &place, guesses);
    if is_letter && !tips.is_empty() {
        // The rest of any other word may be a password.
        error.insert(ContextKind::InvalidArg, ContextValue::String(name.to_string()));
    }
    if tips.is_empty() && !is_flag {
        tips.extend(place.guess(guesses, |known| known == SURPLUS));
    } else if tips.is_empty() && parse_with(place.index, String::from("x")).is_ok() {
        tips.extend(place.guess(guesses, |known| known == DASHED_OPERAND));
    }
    with_tips(error, tips)
}

fn tips_for(word: &str, grammar: &Command, place: &Place<'_>, guesses: &[Guess]) -> Vec<String> {
    let is_flag = word.starts_with('-');
    let is_guess = |known: &str| {
        ![SURPLUS, DASHED_OPERAND].contains(&known)
            && known.starts_with('-') == is_flag
            && letters(known) == letters(word)
    };
    if let Some(tip) = place.guess(guesses, is_guess) {
        return vec![tip];
    }

    let mut flags = names_of_flags(place.command);
    let mut commands = names_of_commands(place.command);
    // A name of the other kind counts only if just the dashes are wrong.
    let of_other_kind = if is_flag { &mut commands } else { &mut flags };
    of_other_kind.retain(|name| letters(name) == letters(word));
    let similar = closest(word, flags.iter().chain(&commands).map(String::as_str));

    let mut tips = Vec::new();
    if let Some(first) = similar.first() {
        let noun = if first.starts_with('-') { "argument" } else { "subcommand" };
        tips.push(format!("a similar {noun} exists: '{}'", similar.join("' or '")));
    }
    if is_flag || place.command.has_subcommands() {
        tips.extend(tip_about_owners(word, grammar, place));
    }
    tips
}

/// Names the other commands that have `word`. If some are below the current one, only those.
fn tip_about_owners(word: &str, grammar: &Command, place: &Place<'_>) -> Option<String> {
    let mut owners = Vec::new();
    let here = [&[grammar.get_name()], &place.path[..]].concat().join(" ");
    add_owners(word, place.command, here, &mut owners);
    let is_below = !owners.is_empty();
    if !is_below {
        add_owners(word, grammar, grammar.get_name().to_string(), &mut owners);
    }

    let first = owners.first()?;
    if !word.starts_with('-') {
        return Some(format!("use `{first} {word}`"));
    }
    let others = if owners.len() > OWNERS_MAX { " and others" } else { "" };
    owners.truncate(OWNERS_MAX);
    let remedy = if is_below { ", so put the command before it" } else { "" };
    Some(format!("'{word}' is a flag of `{}`{others}{remedy}", owners.join("`, `")))
}

fn add_owners(word: &str, command: &Command, path: String, owners: &mut Vec<String>) {
    let has_flag = find_flag(command, word).is_some_and(|flag| !flag.is_hide_set());
    if has_flag || names_of_commands(command).iter().any(|name| name == word) {
        return owners.push(path);
    }
    for inner in command.get_subcommands() {
        // `help` has a copy of all commands.
        if !inner.is_hide_set() && inner.get_name() != "help" {
            add_owners(word, inner, format!("{path} {}", inner.get_name()), owners);
        }
    }
}

fn names_of_flags(command: &Command) -> Vec<String> {
    let flags = command.get_arguments().filter(|flag| !flag.is_hide_set());
    let names = flags.flat_map(|flag| flag.get_long_and_visible_aliases().unwrap_or_default());
    names.map(|name| format!("--{name}")).collect()
}

fn names_of_commands(command: &Command) -> Vec<String> {
    let commands = command.get_subcommands().filter(|inner| !inner.is_hide_set());
    commands.map(|inner| inner.get_name().to_string()).collect()
}

/// `word`: with its dashes, and without a value.
fn find_flag<'a>(command: &'a Command, word: &str) -> Option<&'a Arg> {
    command.get_arguments().find(|flag| match word.strip_prefix("--") {
        Some(name) => {
            flag.get_long() == Some(name)
                || flag.get_all_aliases().is_some_and(|aliases| aliases.contains(&name))
        }
        None => flag.get_short().is_some_and(|letter| word == format!("-{letter}")),
    })
}

fn without_value(word: &str) -> &str {
    word.split_once('=').map_or(word, |(name, _)| name)
}

fn text_of(error: &Error, kind: ContextKind) -> Option<&str> {
    match error.get(kind)? {
        ContextValue::String(text) => Some(text),
        _ => None,
    }
}

fn with_tips(mut error: Error, tips: Vec<String>) -> Error {
    if !tips.is_empty() {
        error
            .insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tips.join("; ").into()]));
    }
    error
}

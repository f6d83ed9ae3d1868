//! The program `checker`: parses its arguments, runs the subcommand, and returns its exit code.
//!
//! `line` has the command lines. `run`, `search` and `maelstrom test` make a request for `campaign`; each other subcommand
//! with code of its own has a module here. No other layer knows a subcommand or an option.

use std::fmt::Display;
use std::panic::{self, AssertUnwindSafe};
use std::process::ExitCode;

use line::{Command, Given, InternalCommand, MaelstromLine, Stop};
use quorate_lab::{guard, sandbox};
use quorate_systems::described::{Source, TrialError, try_description, write_new};
use quorate_terminal::stdio;

use crate::campaign::{self, Request, clean};
use crate::exit_code::{BAD_ARGUMENTS, CHECKER_FAILED, Verdict};
use crate::run::deterministic;
use crate::storage::passwords;
use crate::{error, machine, report, storage, terminal};

pub(crate) mod benchmark;
mod bundle;
pub(crate) mod doctor;
mod explain;
pub(crate) mod line;
mod serve;
pub(crate) mod summary;
pub(crate) mod verify;

/// The exit code of `checker try` if the description, the client or the system does not work.
const STEP_FAILED: u8 = 1;

/// Runs the command line of this process.
pub fn main() -> ExitCode {
    quorate_lab::internal::budget::limit_arenas();
    if let Some(code) = quorate_terminal::generate::run_if_requested(line::grammar) {
        return code;
    }
    passwords::learn_from_process();
    let ended = panic::catch_unwind(AssertUnwindSafe(|| {
        line::parse(std::env::args_os()).and_then(|(command, given)| run(command, given))
    }));
    // The panic message is already printed. Return one of the documented exit codes.
    ended.unwrap_or(Ok(CHECKER_FAILED)).map_or_else(|stop| stop.report(), ExitCode::from)
}

/// Runs a subcommand, and returns its exit code. `given`: the options that it was given.
fn run(command: Command, given: Given) -> Result<u8, Stop> {
    // The output of internal commands is for the checker, and that of `verify` is about the user's own file.
    if !matches!(command, Command::Internal(_) | Command::Verify(_)) {
        stdio::set_filter(|text| terminal::escape_layout_marks(&passwords::mask(text)));
    }
    Ok(match command {
        Command::Verify(line) => code(verify::verify(&line.settings(&given)?), failed),
        Command::Run(line) => perform(&line.request(&given)?),
        Command::Search(line) => perform(&line.request(&given)?),
        Command::Maelstrom(MaelstromLine::Test(line)) => perform(&line.request(&given)?),
        Command::Maelstrom(MaelstromLine::Demo) => return Err(line::lacking_command()),
        Command::Serve(options) | Command::Maelstrom(MaelstromLine::Serve(options)) => {
            code(done(serve::serve(&options)), |_| BAD_ARGUMENTS)
        }
        Command::Bench(plan) => code(benchmark::run(&plan), error::Error::code),
        Command::Report { dir } => code(report::print(&dir), storage::Error::code),
        Command::Summary(options) => code(summary::run(&options), storage::Error::code),
        Command::New { name } => code(done(write_new(&name)), failed),
        Command::Try(line) => try_system(&line.source()?),
        Command::Bundle { run, to, no_shrink, include } => {
            code(done(bundle::write(&run, to, !no_shrink, &include)), error::Error::code)
        }
        Command::Clean { run } => code(done(clean(&run)), error::Error::code),
        Command::Explain { rule } => {
            code(done(explain::explain(rule.as_deref())), error::Error::code)
        }
        Command::Doctor => code(done(doctor::doctor()), failed),
        Command::Internal(command) => run_internal(command),
    })
}

fn run_internal(command: InternalCommand) -> u8 {
    match command {
        InternalCommand::Relay { line_bytes, long_line, words } => {
            quorate_systems::relay::relay(&words, line_bytes, long_line)
                .unwrap_or_else(|error| code(Err(error), failed))
        }
        InternalCommand::Schedule(line) => deterministic::schedule(&line),
        InternalCommand::Worker(line) => code(done(campaign::work(line)), failed),
        InternalCommand::Guest => code(done(deterministic::guest()), failed),
        InternalCommand::Guard { parent, command } => {
            code(Err(guard::become_guarded(parent, &command[0], &command[1..])), failed)
        }
        InternalCommand::Init { host, commands } => {
            sandbox::become_init(&host, &commands).unwrap_or_else(|error| code(Err(error), failed))
        }
    }
}

fn try_system(source: &Source) -> u8 {
    passwords::learn_from_description(source);
    let without_sandbox =
        source.nodes() == 1 && source.can_run_without_sandbox() && machine::probe().hosts.is_err();
    if without_sandbox {
        stdio::print_error(crate::plan::WITHOUT_SANDBOX);
    }
    code(done(try_description(source, without_sandbox)), |error| match error {
        TrialError::Step(_) => STEP_FAILED,
        TrialError::Machine(_) => CHECKER_FAILED,
    })
}

fn perform(request: &Request) -> u8 {
    request.run().unwrap_or_else(|error| code(Err(error), error::Error::code))
}

/// Returns the exit code for the result of a subcommand, and prints its error. `of_error`: returns
/// the exit code of an error.
fn code<E: Display>(ended: Result<Verdict, E>, of_error: impl Fn(&E) -> u8) -> u8 {
    ended.map_or_else(
        |error| {
            stdio::print_error(format_args!("checker: {error}"));
            of_error(&error)
        },
        Verdict::code,
    )
}

/// Returns the exit code of an error that has no code of its own.
fn failed<E>(_: &E) -> u8 {
    CHECKER_FAILED
}

/// Converts the result of a subcommand without a verdict: success counts as valid.
fn done<E>(ended: Result<(), E>) -> Result<Verdict, E> {
    ended.map(|()| Verdict::Valid)
}

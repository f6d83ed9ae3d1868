//! The program `checker`: parses its arguments, runs the subcommand, and returns its exit code.
//!
//! `line` has the command lines. `run`, `search` and `maelstrom test` make a request for `campaign`; each other subcommand
//! with code of its own has a module here. No other layer knows a subcommand or an option.

use std::fmt::Display;
use std::io;
use std::panic::{self, AssertUnwindSafe};
use std::process::ExitCode;

use line::{Command, Given, InternalCommand, MaelstromLine, Stop};
use quorate_lab::{guard, sandbox};
use quorate_systems::described::{Source, TrialError, try_description, write_new};
use quorate_terminal::stdio;

use crate::campaign::{self, Conclusion, Request, clean};
use crate::exit_code::{BAD_ARGUMENTS, CHECKER_FAILED, Verdict};
use crate::run::deterministic;
use crate::storage::passwords;
use crate::{error, machine, report, storage, terminal};

pub(crate) mod benchmark;
mod bundle;
pub(crate) mod doctor;
mod explain;
mod json_output;
pub(crate) mod line;
mod serve;
pub(crate) mod summary;
pub(crate) mod verify;

/// The exit code of `checker try` if the description, the client or the system does not work.
const STEP_FAILED: u8 = 1;

/// Runs the command line of this process.
pub fn main() -> ExitCode {
    quorate_lab::budget::limit_arenas();
    if let Some(code) = quorate_terminal::generate::run_if_requested(line::grammar) {
        return code;
    }
    passwords::learn_from_process();
    let ended = panic::catch_unwind(AssertUnwindSafe(|| {
        let arguments = Vec::from_iter(std::env::args_os());
        let (command, given) = line::parse(arguments.iter().cloned()).inspect_err(|_| {
            if json_output::is_among(&arguments) {
                // The error in the arguments matters more.
                let _ = json_output::open();
            }
        })?;
        run(command, given)
    }));
    match ended {
        Ok(Ok(code)) => ExitCode::from(code),
        Ok(Err(stop)) => {
            if stop.code() != 0 {
                json_output::print_error(stop.code(), stop.message());
            }
            stop.report()
        }
        // The panic message is already printed. Return one of the documented exit codes.
        Err(_) => {
            let error = String::from("the checker has a bug; see standard error");
            json_output::print_error(CHECKER_FAILED, error);
            ExitCode::from(CHECKER_FAILED)
        }
    }
}

/// Runs a subcommand, and returns its exit code. `given`: the options that it was given.
fn run(command: Command, given: Given) -> Result<u8, Stop> {
    // The output of internal commands is for the checker, and that of `verify` is about the user's own file.
    if !matches!(command, Command::Internal(_) | Command::Verify(_)) {
        stdio::set_filter(|text| terminal::escape_layout_marks(&passwords::mask(text)));
    }
    if given.has(json_output::OPTION)
        && let Err(error) = prepare_json(&command)
    {
        return Ok(code(Err(format!("--json: {error}")), failed));
    }
    Ok(match command {
        Command::Verify(line) => code(verify::verify(&line.settings(&given)?), failed),
        Command::Run(line) => perform(&line.request(&given)?, &given),
        Command::Search(line) => perform(&line.request(&given)?, &given),
        Command::Maelstrom(MaelstromLine::Test(line)) => perform(&line.request(&given)?, &given),
        Command::Maelstrom(MaelstromLine::Demo) => return Err(line::lacking_command()),
        Command::Serve(options) | Command::Maelstrom(MaelstromLine::Serve(options)) => {
            code(done(serve::serve(&options)), |_| BAD_ARGUMENTS)
        }
        Command::Bench(plan) => code(benchmark::run(&plan), error::Error::code),
        Command::Report { dir } => code(report::print(&dir), storage::Error::code),
        Command::Summary(options) => match summary::run(&options) {
            Ok(conclusion) => conclude(&conclusion),
            Err(error) => code(Err(error), storage::Error::code),
        },
        Command::New { name } => code(done(write_new(&name)), error::code_of_path_error),
        Command::Try(line) => try_system(&line.source()?),
        Command::Bundle { run, to, no_shrink, include } => {
            code(done(bundle::write(&run, to, !no_shrink, &include)), error::Error::code)
        }
        Command::Clean { run } => code(done(clean(&run)), error::Error::code),
        Command::Explain { rule } => {
            code(done(explain::explain(rule.as_deref())), error::Error::code)
        }
        Command::Doctor => code(done(doctor::doctor()), error::Error::code),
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
        TrialError::Scratch(error) => error::code_of_path_error(error),
    })
}

fn prepare_json(command: &Command) -> io::Result<()> {
    match command {
        Command::Bench(_) => Ok(()),
        // It prints an object for each file, and needs another only after an error.
        Command::Verify(_) => json_output::open(),
        _ => json_output::open().and_then(|()| json_output::divert_text()),
    }
}

fn perform(request: &Request, given: &Given) -> u8 {
    if let Some(remark) = given.remark() {
        stdio::print_error(remark);
    }
    conclude(&request.run().unwrap_or_else(|failure| {
        failure.print();
        Conclusion::of_failure(&failure)
    }))
}

/// Prints the object of `--json`, and returns the exit code.
fn conclude(conclusion: &Conclusion) -> u8 {
    match json_output::print(conclusion) {
        Ok(()) => conclusion.exit_code,
        Err(error) => code(Err(format!("standard output: {error}")), failed),
    }
}

/// Returns the exit code for the result of a subcommand, and prints its error. `of_error`: returns
/// the exit code of an error.
fn code<E: Display>(ended: Result<Verdict, E>, of_error: impl Fn(&E) -> u8) -> u8 {
    ended.map_or_else(
        |error| {
            stdio::print_error(format_args!("checker: {error}"));
            json_output::print_error(of_error(&error), error.to_string());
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

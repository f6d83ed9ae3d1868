//! `--json`: one object on standard output, however the command ends.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsFd;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use quorate_terminal::printable::printable;
use quorate_terminal::stdio;

use crate::campaign::Conclusion;
use crate::interrupts;

/// The name of the option.
pub(super) const OPTION: &str = "json";

static OUTPUT: OnceLock<Output> = OnceLock::new();

struct Output {
    /// The standard output with which the process has started.
    file: File,
    is_written: AtomicBool,
    /// The line for each exit code after a signal. A signal handler cannot make it.
    interrupted: Vec<(u8, String)>,
}

/// The option of `run`, `search` and `summary`.
pub(super) fn option() -> clap::Arg {
    clap::Arg::new(OPTION).long(OPTION).action(clap::ArgAction::SetTrue).help(
        "Print one JSON object with the verdict, the exit code and the directory, also after an \
         error; all text goes to standard error",
    )
}

/// Whether a command line that cannot be parsed has the option.
pub(super) fn is_among(arguments: &[OsString]) -> bool {
    let mut options = arguments.iter().take_while(|word| *word != "--");
    options.any(|word| word.to_string_lossy().split('=').next() == Some("--json"))
}

/// Turns [`print()`] on, and lets a signal that ends the process print an object, too.
pub(super) fn open() -> io::Result<()> {
    let file = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    let interrupted = interrupts::ABRUPT_EXIT_CODES.map(|exit_code| {
        (exit_code, line(&Conclusion::of_error(exit_code, String::from("interrupted"))))
    });
    OUTPUT.get_or_init(|| Output {
        file,
        is_written: AtomicBool::new(false),
        interrupted: interrupted.into(),
    });
    interrupts::call_before_abrupt_end(print_interrupted)
}

/// Sends all other output to standard error, also that of child processes and of `--junit
/// /dev/stdout`.
pub(super) fn divert_text() -> io::Result<()> {
    Ok(rustix::stdio::dup2_stdout(io::stderr())?)
}

/// Prints the object, unless the option is off or an object was printed.
pub(super) fn print(conclusion: &Conclusion) -> io::Result<()> {
    let Some(output) = OUTPUT.get() else { return Ok(()) };
    output.write_once(&line(conclusion))
}

pub(super) fn print_error(exit_code: u8, error: String) {
    // The first error matters more, and standard error has it.
    let _ = print(&Conclusion::of_error(exit_code, error));
}

/// Runs in a signal handler, so it must not allocate or lock.
fn print_interrupted(exit_code: u8) {
    if let Some(output) = OUTPUT.get()
        && let Some((_, line)) = output.interrupted.iter().find(|(code, _)| *code == exit_code)
    {
        // The process ends in any case.
        let _ = output.write_once(line);
    }
}

fn line(conclusion: &Conclusion) -> String {
    format!("{}\n", printable(&conclusion.json().to_string()))
}

impl Output {
    fn write_once(&self, line: &str) -> io::Result<()> {
        if self.is_written.swap(true, Ordering::Relaxed) {
            return Ok(());
        }
        stdio::ignore_closed_pipe((&self.file).write_all(line.as_bytes()))
    }
}

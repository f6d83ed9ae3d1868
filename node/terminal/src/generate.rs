//! The option `--generate` of all programs, which writes shell completions and man pages.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::{env, fs};

use clap::{Arg, Command, value_parser};
use clap_complete::Generator;
use clap_complete::shells::{Bash, Fish, Zsh};

use crate::stdio::{self, Stdout, located};
use crate::{BAD_ARGUMENTS, Stop, usage};

const NAME: &str = "generate";

/// The option, for the help of a program. [`run_if_requested`] executes it.
pub fn option() -> Arg {
    Arg::new(NAME)
        .long(NAME)
        .value_name("KIND")
        .value_parser(["bash", "zsh", "fish", "man"])
        .exclusive(true)
        .display_order(998)
        .help("Print completions for a shell, or the man page; with a directory after KIND, write all files there")
}

/// Returns an exit code if the command line of this process starts with `--generate`. `program`:
/// returns the command line to describe.
pub fn run_if_requested(program: fn() -> Command) -> Option<ExitCode> {
    if env::args_os().nth(1)?.to_str()?.split('=').next() != Some("--generate") {
        return None;
    }
    let dir = Arg::new("DIR").value_parser(value_parser!(PathBuf));
    let mut grammar = Command::new(NAME).arg(option().exclusive(false)).arg(dir);
    let matches = match usage::matches(&mut grammar, &Vec::from_iter(env::args_os()), &[]) {
        Ok(matches) => matches,
        Err(error) => return Some(Stop::from(error).report()),
    };

    let kind = matches.get_one::<String>(NAME)?;
    let written = match matches.get_one::<PathBuf>("DIR") {
        Some(dir) => write_files(program(), kind, dir).map_err(located(dir)),
        None => render(program(), kind).and_then(|text| Stdout::lock().write_all(&text)),
    };
    if let Err(error) = written {
        stdio::print_error(format_args!("--generate: {error}; name a place that can be written"));
        return Some(ExitCode::from(BAD_ARGUMENTS));
    }
    Some(ExitCode::SUCCESS)
}

/// `None` for man pages.
fn shell(kind: &str) -> Option<&'static dyn Generator> {
    match kind {
        "bash" => Some(&Bash),
        "zsh" => Some(&Zsh),
        "fish" => Some(&Fish),
        _ => None,
    }
}

fn render(mut program: Command, kind: &str) -> io::Result<Vec<u8>> {
    let mut text = Vec::new();
    if let Some(shell) = shell(kind) {
        program.set_bin_name(program.get_name().to_string());
        program.build();
        shell.generate(&program, &mut text);
    } else {
        clap_mangen::Man::new(program).render(&mut text)?;
    }
    Ok(text)
}

fn write_files(program: Command, kind: &str, dir: &Path) -> io::Result<()> {
    fs::create_dir_all(dir)?;
    match shell(kind) {
        Some(shell) => {
            fs::write(dir.join(shell.file_name(program.get_name())), render(program, kind)?)
        }
        None => clap_mangen::generate_to(program, dir),
    }
}

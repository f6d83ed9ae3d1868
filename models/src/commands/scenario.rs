//! The command `scenario`: runs scenarios as tests.

use super::output::{HOLDS, VIOLATED};
use crate::scenario::check::{self, Failed};
use crate::scenario::language::{COMMANDS, LINES, OPTIONS};
use crate::scenario::{Scenario, TEXT_BYTES_MAX};
use clap::Args;
use quorate_terminal::counted;
use quorate_terminal::printable::printable;
use quorate_terminal::text;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;

#[derive(Args)]
#[command(after_long_help = help())]
pub(crate) struct Scenarios {
    /// The files of the scenarios.
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// Replace the expected traces in the files by the actual ones.
    #[arg(long)]
    rewrite: bool,
    /// Also require that the nodes send nothing but heartbeats in the end.
    #[arg(long)]
    silence: bool,
}

impl Scenarios {
    /// Runs the scenarios, and prints those that fail. Returns the exit code.
    pub(crate) fn run(&self) -> Result<u8, String> {
        let all = self.files.iter().map(|file| Ok((file, read(file)?)));
        let all: Vec<_> = all.collect::<Result<_, String>>()?;

        let mut failed_count = 0;
        for (file, (text, scenario)) in &all {
            let failure = match check::run(scenario, self.silence) {
                Ok(actual) if self.rewrite => {
                    rewrite(file, text, &actual)?;
                    None
                }
                Ok(actual) => check::difference(text, &actual),
                Err(failure) => Some(failure),
            };
            if let Some(Failed { line_number, text }) = failure {
                failed_count += 1;
                print!("{}:{line_number}: ", name(file));
                text.lines().for_each(|line| println!("{}", printable(line)));
                println!();
            }
        }

        let count = counted(all.len() as u64, "scenario");
        if failed_count > 0 {
            println!("{failed_count} of {count} failed");
            return Ok(VIOLATED);
        }
        println!("{count} passed");
        Ok(HOLDS)
    }
}

/// Returns the text of a file, and its scenario. The error is one line.
pub(super) fn read(file: &Path) -> Result<(String, Scenario), String> {
    let name = name(file);
    let mut bytes = Vec::new();
    let read = File::open(file)
        .and_then(|file| file.take(TEXT_BYTES_MAX as u64 + 1).read_to_end(&mut bytes));
    read.map_err(|error| format!("{name}: {error}; name the file of a scenario"))?;
    if bytes.len() > TEXT_BYTES_MAX {
        return Err(format!("{name} has more than {} MiB; shorten it", TEXT_BYTES_MAX >> 20));
    }
    let text = text::decode(&bytes).map_err(|error| format!("{name}: {error}"))?.into_owned();
    let scenario = Scenario::parse(&text)
        .map_err(|wrong| format!("{name}:{}: {}", wrong.number, wrong.cause))?;
    Ok((text, scenario))
}

fn rewrite(file: &Path, text: &str, actual: &str) -> Result<(), String> {
    if check::difference(text, actual).is_none() {
        return Ok(());
    }
    let line_end = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let content = actual.replace('\n', line_end);
    // A full disk must not leave half of the scenario.
    let replace = || -> io::Result<()> {
        let target = fs::canonicalize(file)?;
        let mut new = NamedTempFile::new_in(target.parent().expect("it is a file"))?;
        new.write_all(content.as_bytes())?;
        new.as_file().set_permissions(target.metadata()?.permissions())?;
        new.persist(target)?;
        Ok(())
    };
    replace().map_err(|error| {
        format!("{}: {error}; --rewrite needs a directory that can be written", name(file))
    })
}

fn name(file: &Path) -> String {
    printable(&file.to_string_lossy()).into_owned()
}

fn help() -> String {
    let commands: String =
        COMMANDS.iter().map(|(form, meaning)| format!("  {form:<30} {meaning}\n")).collect();
    format!(
        "{LINES}\n\nCommands:\n{commands}\nOptions of cluster: {OPTIONS}.\n\n\
         The oracle checks every step, also with --rewrite. After the last command, all faults end. Then the \
         members must agree, and decide another write.\n\n\
         Exit codes: 0 all have passed; 1 a scenario has failed, also at a command that is not possible in its state; \
         254 a line that is not a command, or bad arguments."
    )
}

//! `checker verify`: checks recorded histories and prints the verdicts.

use std::io::{self, Write};
use std::path::Path;
use std::time::Instant;

use quorate_consistency::history::ReadError;
use quorate_terminal::stdio;

use crate::checking::{CheckedFile, Settings, check_file, json, output, source};
use crate::exit_code::Verdict;
use crate::storage::passwords;
use crate::terminal;
use crate::terminal::Escaping;

mod proofs;
mod report_file;
pub(super) mod test_options;

use proofs::Proofs;
use report_file::ReportFile;

/// Checks all files, prints the verdicts, and returns the worst one.
/// Fails if the output or the proofs cannot be written. If the file for the proofs cannot be
/// created, only prints the reason, and returns [`Verdict::Unreadable`].
pub(crate) fn verify(settings: &Settings) -> io::Result<Verdict> {
    let mut settings = settings.clone();
    settings.files = settings.files.iter().map(|file| source::chosen(file)).collect();
    let settings = &settings;
    let report = settings.report.as_deref().map(|path| ReportFile::create(path, settings));
    let mut report = match report.transpose() {
        Ok(report) => report,
        Err(error) => return Ok(refuse(format!("--report {error}"))),
    };
    let proofs = settings.proof.as_deref().map(|path| Proofs::create(path, &settings.files));
    let mut proofs = match proofs.transpose() {
        Ok(proofs) => proofs,
        Err(error) => return Ok(refuse(format!("--proof {error}"))),
    };
    let on_output = stdio::located(Path::new("standard output"));
    let mut out = Escaping(stdio::Stdout::lock());
    let started = Instant::now();
    let mut verdicts = Vec::with_capacity(settings.files.len());
    for file in &settings.files {
        let name = file.to_string_lossy();
        let (of_test, error) = match file.parent().map(|dir| test_options::of_test(settings, dir)) {
            Some(Err(error)) => (None, Some(error)),
            of_test => (of_test.and_then(Result::ok).flatten(), None),
        };
        let settings = of_test.as_ref().unwrap_or(settings);
        let checked = error.map_or_else(|| check_file(settings, file, &name), Err);
        if let (Some(proofs), Ok(checked)) = (&mut proofs, &checked) {
            proofs.add(checked)?;
        }
        write_result(&mut out, settings, &name, &checked).map_err(&on_output)?;
        if let Some(report) = &mut report {
            report.add(settings, &name, &checked);
        }
        verdicts.push(checked.map_or(Verdict::Unreadable, |checked| checked.verdict));
    }
    proofs.map_or(Ok(()), Proofs::finish)?;
    if settings.files.len() > 1 && !settings.json {
        output::write_summary(&mut out, &verdicts, started.elapsed()).map_err(&on_output)?;
    }
    out.flush().map_err(&on_output)?;
    report.map_or(Ok(()), ReportFile::finish)?;
    Ok(verdicts.into_iter().max().unwrap_or(Verdict::Valid))
}

/// Prints the reason why no file is checked.
fn refuse(error: String) -> Verdict {
    terminal::print_error(&error);
    super::json_output::print_error(Verdict::Unreadable.code(), error);
    Verdict::Unreadable
}

/// Prints the verdict on a file, or the error that prevented one.
fn write_result(
    out: &mut Escaping<impl Write>,
    settings: &Settings,
    name: &str,
    checked: &Result<CheckedFile<'_>, ReadError>,
) -> io::Result<()> {
    match checked {
        Ok(checked) if settings.json => json::write_line(out, &json::line(settings, checked)),
        Ok(checked) => output::write(out, settings, checked),
        Err(error) if settings.json => {
            let mut line = json::error_line(name, error);
            passwords::mask_json(&mut line);
            json::write_line(out, &line)
        }
        Err(error) => {
            out.flush()?;
            terminal::print_error(&json::located(name, error));
            Ok(())
        }
    }
}

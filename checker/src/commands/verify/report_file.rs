//! The file that `checker verify --report` writes.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::Path;

use quorate_consistency::history::ReadError;
use quorate_terminal::stdio::located;

use super::proofs::{is_history, is_same, unwritable};
use crate::checking::{CheckedFile, Settings, json, output};
use crate::report::Histories;

/// A page for all histories. An earlier page stays until this one is complete. All errors name the
/// file.
pub(super) struct ReportFile<'a> {
    path: &'a Path,
    file: File,
    /// Whether the file was created and is still empty. Then it is removed at the end.
    is_placeholder: bool,
    histories: Histories,
}

impl ReportFile<'_> {
    /// Opens or creates the file. Fails if it has another purpose.
    pub(super) fn create<'a>(path: &'a Path, settings: &Settings) -> io::Result<ReportFile<'a>> {
        let refuse = |why: &str| {
            let why = format!("{why}: give another file, such as report.html");
            Err(located(path)(io::Error::new(io::ErrorKind::InvalidInput, why)))
        };
        if path == Path::new("-") {
            return refuse("standard output has the verdicts");
        }
        let is_placeholder = fs::symlink_metadata(path).is_err();
        let file =
            File::options().append(true).create(true).open(path).map_err(unwritable(path))?;
        // The file exists from here on, so that its other names can be recognised.
        let report = ReportFile { path, file, is_placeholder, histories: Histories::default() };
        if is_history(path, &settings.files) {
            refuse("this would overwrite a history")
        } else if settings.proof.as_deref().is_some_and(|proof| is_same(proof, path)) {
            refuse("this would overwrite the proofs")
        } else if has_other_contents(path) {
            refuse("this would overwrite a file that is not a page")
        } else {
            Ok(report)
        }
    }

    /// Adds the verdict on a file, or the error that prevented one.
    pub(super) fn add(
        &mut self,
        settings: &Settings,
        name: &str,
        checked: &Result<CheckedFile<'_>, ReadError>,
    ) {
        match checked {
            Ok(checked) => {
                let summary = output::verdict_line(settings, checked);
                self.histories.add(name, checked, summary, output::command(settings, name));
            }
            Err(error) => self.histories.add_unreadable(name, json::located(name, error)),
        }
    }

    /// Writes the page.
    pub(super) fn finish(mut self) -> io::Result<()> {
        let page = std::mem::take(&mut self.histories).page();
        // A pipe or a device has no length.
        if self.path.is_file() {
            self.file.set_len(0).map_err(located(self.path))?;
        }
        self.file.write_all(page.as_bytes()).map_err(located(self.path))?;
        self.is_placeholder = false;
        Ok(())
    }
}

impl Drop for ReportFile<'_> {
    fn drop(&mut self) {
        if self.is_placeholder {
            // The error that prevented the page matters more.
            let _ = fs::remove_file(self.path);
        }
    }
}

/// Whether the file is a page neither by its name nor by its contents. It is then probably a
/// history: one in a directory that is checked, or the first of `--report *.edn`.
fn has_other_contents(path: &Path) -> bool {
    let Some(path) = fs::canonicalize(path).ok().filter(|path| path.is_file()) else {
        return false;
    };
    let extension = path.extension().unwrap_or_default().to_ascii_lowercase();
    let mut first = [0];
    let read = File::open(&path).and_then(|mut file| file.read_exact(&mut first));
    extension != "html" && extension != "htm" && read.is_ok() && first != *b"<"
}

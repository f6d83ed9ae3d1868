//! The file that `checker verify --proof` writes.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use quorate_terminal::stdio::located;

use crate::checking::CheckedFile;
use crate::checking::notes::name_clients;
use crate::terminal::Escaping;

/// A file with one line per history. All errors name the file.
pub(super) struct Proofs<'a> {
    path: &'a Path,
    out: Escaping<BufWriter<File>>,
}

impl Proofs<'_> {
    /// Creates or truncates the file. Fails if it is one of the histories, even by another name.
    pub(super) fn create<'a>(path: &'a Path, histories: &[PathBuf]) -> io::Result<Proofs<'a>> {
        if is_history(path, histories) {
            let why = "this would overwrite a history: give another file";
            return Err(located(path)(io::Error::new(io::ErrorKind::InvalidInput, why)));
        }
        let out = Escaping(BufWriter::new(File::create(path).map_err(unwritable(path))?));
        Ok(Proofs { path, out })
    }

    /// Adds the proofs of a history.
    pub(super) fn add(&mut self, checked: &CheckedFile<'_>) -> io::Result<()> {
        let written = write_proof(checked, &mut self.out);
        written.and_then(|()| self.out.write_all(b"\n")).map_err(located(self.path))
    }

    /// Writes everything that is still buffered.
    pub(super) fn finish(mut self) -> io::Result<()> {
        self.out.flush().map_err(located(self.path))
    }
}

/// Returns a function for `map_err` that adds the path and the remedy to the failure to create a
/// file.
pub(super) fn unwritable(path: &Path) -> impl Fn(io::Error) -> io::Error {
    let located = located(path);
    move |error| {
        located(io::Error::new(error.kind(), format!("{error}; give a file that can be written")))
    }
}

/// Writes the proofs as they are made, unless clients have names: these are added to the whole.
fn write_proof(checked: &CheckedFile<'_>, out: &mut dyn Write) -> io::Result<()> {
    let CheckedFile { verdicts, history, name, .. } = checked;
    if !history.events.has_names() {
        return verdicts.proof(history, name, out);
    }
    let mut text = Vec::new();
    verdicts.proof(history, name, &mut text)?;
    // A value may be nested more deeply than the parser allows.
    let Ok(mut proof) = serde_json::from_slice(&text) else { return out.write_all(&text) };
    name_clients(&history.events, &mut proof);
    Ok(serde_json::to_writer(out, &proof)?)
}

/// Whether `path` leads to one of `histories`, even to the file behind standard input.
pub(super) fn is_history(path: &Path, histories: &[PathBuf]) -> bool {
    let is_input = |history: &Path| history == Path::new("-");
    histories
        .iter()
        .any(|one| is_same(if is_input(one) { Path::new("/dev/stdin") } else { one }, path))
}

/// Whether both paths lead to the same file.
pub(super) fn is_same(one: &Path, other: &Path) -> bool {
    let identity = |path: &Path| {
        let file = fs::metadata(path).ok().filter(|file| file.is_file())?;
        Some((file.dev(), file.ino()))
    };
    identity(one).is_some_and(|identity_of_one| identity(other) == Some(identity_of_one))
}

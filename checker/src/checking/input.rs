//! Reads a history within the time for its file.

use std::fs::File;
use std::io::{self, IsTerminal, Read, Write};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::time::Instant;
use std::{panic, thread};

use indicatif::{ProgressBar, ProgressStyle};
use quorate_consistency::history::{History, ReadError};
use quorate_terminal::printable::printable;
use serde_json::{Value as Json, json};

use super::verdicts::{Terms, Undecided, Verdicts, Violations};
use super::{Settings, source};
use crate::exit_code::Verdict;

/// Size of a file from which reading shows a progress bar.
const PROGRESS_BYTES_MIN: u64 = 32 << 20;

/// The usual size for a main thread, so that a time limit does not change which files can be read.
const STACK_BYTES: usize = 8 << 20;

/// Reads `file`. `None` if the deadline of `settings` passes first.
pub(super) fn read(settings: &Settings, file: &Path) -> Result<Option<History>, ReadError> {
    let bar = progress_bar(file);
    let history = match settings.deadline {
        Some(deadline) => read_until(deadline, settings, file, &bar),
        None => read_file(settings, file, &bar, &AtomicBool::new(false)).map(Some),
    };
    bar.finish_and_clear();
    history
}

/// Reads in another thread, because a pipe can block indefinitely.
fn read_until(
    deadline: Instant,
    settings: &Settings,
    file: &Path,
    bar: &ProgressBar,
) -> Result<Option<History>, ReadError> {
    let is_abandoned = Arc::new(AtomicBool::new(false));
    let (sender, receiver) = mpsc::channel();
    let (settings, file, bar, flag) =
        (settings.clone(), file.to_path_buf(), bar.clone(), Arc::clone(&is_abandoned));
    let reader = thread::Builder::new().stack_size(STACK_BYTES).spawn(move || {
        // No thread listens after the deadline.
        let _ = sender.send(read_file(&settings, &file, &bar, &flag));
    });
    let reader = reader.map_err(ReadError::Io)?;
    match receiver.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
        Ok(history) => history.map(Some),
        Err(mpsc::RecvTimeoutError::Timeout) => {
            is_abandoned.store(true, Ordering::Relaxed);
            Ok(None)
        }
        Err(mpsc::RecvTimeoutError::Disconnected) => {
            panic::resume_unwind(reader.join().expect_err("only a panic prevents its result"))
        }
    }
}

fn read_file(
    settings: &Settings,
    file: &Path,
    bar: &ProgressBar,
    is_abandoned: &AtomicBool,
) -> Result<History, ReadError> {
    let skew = settings.clock_skew;
    let read = |input: &mut dyn Read| {
        let input = Abandonable { input, is_abandoned };
        if settings.program.is_some() {
            return quorate_consistency::history::read_calls(input, settings.format, skew);
        }
        quorate_consistency::history::read_any(
            input,
            settings.format,
            &settings.pairing,
            skew,
            settings.initial.as_ref().map(Option::as_deref),
        )
    };
    if file == Path::new("-") {
        return read(&mut io::stdin().lock());
    }
    if file.is_dir() {
        let joined = source::of_etcd(file).map_err(ReadError::Io)?;
        let joined = joined.ok_or_else(|| ReadError::Io(source::no_history(file)))?;
        return read(&mut &joined[..]);
    }
    read(&mut bar.wrap_read(File::open(file).map_err(ReadError::Io)?))
}

/// The bar is hidden unless the file is large and a terminal shows it.
fn progress_bar(file: &Path) -> ProgressBar {
    let size = file.metadata().map_or(0, |file| file.len());
    if size < PROGRESS_BYTES_MIN || !io::stderr().is_terminal() {
        return ProgressBar::hidden();
    }
    let style = "{msg} [{bar:40}] {bytes}/{total_bytes} {eta}";
    let style =
        ProgressStyle::with_template(style).expect("the template is valid").progress_chars("=> ");
    let bar = ProgressBar::new(size).with_style(style);
    bar.set_message(format!("reading {}", printable(&file.to_string_lossy())));
    bar
}

/// An input that fails once no thread waits for it, so that its reader frees processor and memory.
struct Abandonable<'a> {
    input: &'a mut dyn Read,
    is_abandoned: &'a AtomicBool,
}

impl Read for Abandonable<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self.is_abandoned.load(Ordering::Relaxed) {
            true => Err(io::ErrorKind::TimedOut.into()),
            false => self.input.read(buffer),
        }
    }
}

/// The verdict on a file that was not read to its end in time. Its history is empty.
pub(super) struct Unread;

impl Unread {
    const WHY: &str = "undecided: out of time before the end of the file, so nothing was checked";
}

impl Verdicts for Unread {
    fn verdict(&self, _: &History) -> Verdict {
        Verdict::Unknown
    }

    fn keys(&self, _: &History) -> usize {
        0
    }

    fn terms(&self) -> Terms {
        let model = Some(String::from("not read to its end"));
        Terms { model, operation: "op", guarantee: String::from("are possible") }
    }

    fn violations<'a>(&'a self, _: &'a History) -> Violations<'a> {
        Violations { listed: Box::new(std::iter::empty()), count: 0 }
    }

    fn undecided(&self, _: &History) -> Vec<Undecided> {
        let advice = String::from("; see --max-time-s");
        vec![Undecided { verdict: Verdict::Unknown, sentence: Unread::WHY.into(), advice }]
    }

    fn json(&self, _: &History, line: &mut Json) {
        line["why"] = json!(Unread::WHY);
        line["operations"] = json!(0);
        line["keys"] = json!(0);
        line["not_valid"] = json!([]);
    }

    fn proof(&self, _: &History, file: &str, out: &mut dyn Write) -> io::Result<()> {
        let verdict = Verdict::Unknown.name();
        let proof = json!({ "file": file, "verdict": verdict, "why": Unread::WHY, "keys": [] });
        Ok(serde_json::to_writer(out, &proof)?)
    }
}

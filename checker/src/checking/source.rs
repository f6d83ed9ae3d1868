//! Finds the history in the directory of a test: of Jepsen, of Maelstrom, or of `checker run`.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// The names of histories, the best first: the later ones lack times, and a log may lack events.
const NAMES: [&str; 5] =
    ["history.edn", "history.jsonl", "history.json", "history.txt", "jepsen.log"];

/// The best history in `path`, if that is a directory with one. Otherwise `path`.
pub(crate) fn chosen(path: &Path) -> PathBuf {
    history_in(path).unwrap_or_else(|| path.to_path_buf())
}

/// The operations of all clients in a report of etcd's robustness tests, joined in the order of
/// their directories. `None` if `dir` is not such a report.
pub(crate) fn of_etcd(dir: &Path) -> io::Result<Option<Vec<u8>>> {
    let clients = fs::read_dir(dir)?.map(|entry| Ok(entry?.path().join("operations.json")));
    let mut files = clients.collect::<io::Result<Vec<PathBuf>>>()?;
    files.retain(|file| file.is_file());
    files.sort();
    let mut joined = Vec::new();
    for file in &files {
        joined.extend(fs::read(file)?);
        joined.extend(joined.last().is_some_and(|last| *last != b'\n').then_some(b'\n'));
    }
    Ok((!files.is_empty()).then_some(joined))
}

/// The error for a directory without a history. Names a test below it, if there is one.
pub(crate) fn no_history(dir: &Path) -> io::Error {
    let why = match test_below(dir, 2) {
        Some(test) => {
            format!("a directory of tests, not of one test; name one, such as {}", test.display())
        }
        None => format!("a directory without any of {}; name the history", NAMES.join(", ")),
    };
    io::Error::new(ErrorKind::IsADirectory, why)
}

fn history_in(dir: &Path) -> Option<PathBuf> {
    let files = NAMES.iter().flat_map(|name| [dir.join(name), dir.join(format!("{name}.gz"))]);
    // A test that crashed may leave an empty history beside a log with events.
    let is_empty = |file: &PathBuf| fs::metadata(file).is_ok_and(|file| file.len() == 0);
    files.filter(|file| file.is_file()).min_by_key(is_empty)
}

/// The directory of a test at most `depth` levels below `dir`: `latest`, or else the last by name.
fn test_below(dir: &Path, depth: usize) -> Option<PathBuf> {
    let depth = depth.checked_sub(1)?;
    let mut below: Vec<PathBuf> = fs::read_dir(dir).ok()?.flatten().map(|one| one.path()).collect();
    below.sort_by_key(|path| (path.ends_with("latest"), path.clone()));
    below.into_iter().rev().find_map(|path| match history_in(&path) {
        Some(_) => Some(path),
        None => test_below(&path, depth),
    })
}

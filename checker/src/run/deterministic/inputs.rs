//! What a deterministic run depends on beside its plan: its programs, the files that these read, and
//! its environment.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use quorate_lab::lock::lock;
use quorate_scheduler::isolation::DIR;
use quorate_terminal::printable::printable;

use crate::storage::Calls;

/// The digits of the hash of a program, and of that of another file, which may be a short secret.
pub(super) const PROGRAM_DIGITS: usize = 16;
pub(super) const FILE_DIGITS: usize = 4;

/// The most changed files that a sentence names.
const NAMED_MAX: usize = 3;

/// The hash of each file, except those that the run has written itself.
pub(super) fn hashes(paths: &[String], digits: usize) -> BTreeMap<String, String> {
    let own = paths.iter().filter(|path| !path.starts_with(DIR));
    own.filter_map(|path| Some((path.clone(), hash(path)?[..digits].to_string()))).collect()
}

pub(crate) fn hash(path: impl AsRef<Path>) -> Option<String> {
    // A build may restore the time of a modification, but not that of a change.
    type Version = (PathBuf, u64, i64, i64);
    static KNOWN: Mutex<BTreeMap<Version, String>> = Mutex::new(BTreeMap::new());
    let path = path.as_ref();
    let file = fs::metadata(path).ok().filter(fs::Metadata::is_file)?;
    let key = (path.to_path_buf(), file.ino(), file.ctime(), file.ctime_nsec());
    let mut known = lock(&KNOWN);
    if !known.contains_key(&key) {
        let mut hasher = blake3::Hasher::new();
        std::io::copy(&mut File::open(path).ok()?, &mut HashInput(&mut hasher)).ok()?;
        known.insert(key.clone(), hasher.finalize().to_hex()[..PROGRAM_DIGITS].to_string());
    }
    known.get(&key).cloned()
}

struct HashInput<'a>(&'a mut blake3::Hasher);

impl std::io::Write for HashInput<'_> {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// Names the programs and files that differ from those of an earlier run, as in `a and b have changed`.
pub(crate) fn changed_files(earlier: &Calls) -> Option<String> {
    let has_changed = |(path, then): &(&String, &String)| match hash(path) {
        Some(now) => !now.starts_with(then.as_str()),
        // The files of a description that has moved come from the stored run.
        None => Path::new(path).parent().is_some_and(Path::is_dir),
    };
    let changed = earlier.programs.iter().chain(&earlier.files).filter(has_changed);
    let paths = Vec::from_iter(changed.map(|(path, _)| printable(path).to_string()));
    Some(match paths.len() {
        0 => return None,
        1 => format!("{} has changed", paths[0]),
        2..=NAMED_MAX => format!("{} have changed", paths.join(", ")),
        count => {
            format!("{} and {} more have changed", paths[..NAMED_MAX].join(", "), count - NAMED_MAX)
        }
    })
}

/// A line if a program or a file differs from that of an earlier run.
pub(super) fn warning(earlier: &Calls) -> Option<String> {
    let change = changed_files(earlier)?;
    Some(format!(
        "{change} since that run, so the replay may differ; to repeat it, use the same build"
    ))
}

/// What is known to differ from an earlier run, or why that could not be repeated.
pub(super) fn likely_cause(earlier: &Calls, replay: &Calls) -> Option<String> {
    let caveat = earlier.caveats.first();
    let caveat = caveat.map(|caveat| format!("that run was not exact: {}", printable(caveat)));
    warning(earlier)
        .or(caveat)
        .or_else(|| moved_program(earlier, replay))
        .or_else(|| changed_variables(&earlier.environment, &replay.environment))
}

/// Names a program that a replay has taken from another path than its run. A copy of the checker is as
/// good as the original.
fn moved_program(earlier: &Calls, replay: &Calls) -> Option<String> {
    let checker = std::env::current_exe().unwrap_or_default();
    let mut new = replay.programs.iter().filter(|(path, _)| !earlier.programs.contains_key(*path));
    new.find_map(|(path, hash)| {
        let name = Path::new(path).file_name();
        let (old_path, old_hash) =
            earlier.programs.iter().find(|(old, _)| Path::new(old).file_name() == name)?;
        let sentence = if hash != old_hash {
            format!("{path} is another build than {old_path} of that run; to repeat it, use the same build")
        } else if Path::new(path) != checker {
            format!("{path} was at {old_path} in that run; to repeat it, install it there")
        } else {
            return None;
        };
        Some(printable(&sentence).to_string())
    })
}

fn changed_variables(
    then: &BTreeMap<String, String>,
    now: &BTreeMap<String, String>,
) -> Option<String> {
    let names = now.keys().chain(then.keys()).filter(|name| now.get(*name) != then.get(*name));
    let names = Vec::from_iter(BTreeSet::from_iter(names.map(String::as_str)));
    (!names.is_empty()).then(|| {
        format!(
            "these variables differ from that run: {}; set them as they were",
            printable(&names.join(", "))
        )
    })
}

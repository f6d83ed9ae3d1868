//! Notices that the system of a stored run is not the one in the user's present checkout.
//!
//! A plain replay uses the stored description, and the files in the directory that its run used. In
//! another checkout, or after an edit of the description, it would not test the user's changes.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{env, fs};

use super::{Omission, Source, decode, parse_toml};

/// The files that the present checkout has in place of those of a stored run.
#[derive(Default)]
pub struct Namesakes {
    /// The one of the description.
    pub description: Option<PathBuf>,
    /// Those of the programs in settings, by the names of these settings.
    pub settings: BTreeMap<String, PathBuf>,
}

impl Source {
    /// `run`: the directory of the stored run, which may lie in a checkout.
    pub fn namesakes(&self, run: &Path) -> Namesakes {
        let Some(here) = env::current_dir().ok().filter(|here| *here != self.cwd) else {
            return Namesakes::default();
        };
        // The user may be in a subdirectory. A directory above both checkouts belongs to neither.
        let above = here.ancestors().skip(1).take_while(|dir| !self.cwd.starts_with(dir));
        let run = run.canonicalize().unwrap_or_default();
        let dirs = Vec::from_iter([&*here].into_iter().chain(above).chain(run.ancestors().skip(1)));

        // A name is an end of the whole path, the longest first, because the user may be above the run's directory.
        let find = |used: &Path, shortest: &Path| {
            let ends = used.ancestors().filter_map(|dir| used.strip_prefix(dir).ok());
            let mut names = Vec::from_iter(ends.filter(|end| end.ends_with(shortest)));
            names.reverse();
            let mut files = dirs.iter().flat_map(|dir| names.iter().map(|name| dir.join(name)));
            let found = files.find(|file| file.is_file())?;
            let is_other = found.canonicalize().ok() != used.canonicalize().ok();
            is_other.then(|| found.strip_prefix(&here).unwrap_or(&found).to_path_buf())
        };
        let description =
            self.original_file().and_then(|used| find(&used, Path::new(used.file_name()?)));
        let settings = self.set.iter().filter_map(|(name, value)| {
            let used =
                Some(self.cwd.join(value)).filter(|used| value.contains('/') || used.is_file())?;
            Some((name.clone(), find(&used, used.strip_prefix(&self.cwd).ok()?)?))
        });
        Namesakes { description, settings: settings.collect() }
    }

    /// Whether `file` has other fields than this description. Comments and layout do not count.
    pub fn differs_from(&self, file: &Path) -> bool {
        let fields = |text: &str| parse_toml::<toml::Table>(&self.name, text).ok();
        file.is_file()
            && fs::read(file).and_then(decode).is_ok_and(|text| fields(&text) != fields(&self.text))
    }

    /// Whether the files in `copies` are all that the description in `file` uses, with the same text.
    pub fn has_copies_of(&self, file: &Path, copies: &Path) -> bool {
        let select = |dir: &Path| {
            Source { here: dir.to_path_buf(), ..self.clone() }.select_files(&[]).unwrap_or_default()
        };
        let present = select(Path::new(".").join(file).parent().unwrap_or(file));
        let stored = select(copies);
        copies.is_dir()
            && !self.differs_from(file)
            && present.files.iter().all(|(name, text)| stored.files.get(name) == Some(text))
            && present.omitted.values().all(|why| *why == Omission::Undeclared)
    }

    /// Whether a value names the directory in which the run was started, and the user is not there.
    pub fn is_path_into_other_checkout(&self, value: &str) -> bool {
        let has_moved = env::current_dir().is_ok_and(|dir| dir != self.cwd);
        has_moved
            && self.cwd.parent().is_some()
            && value.contains(&format!("{}/", self.cwd.display()))
    }
}

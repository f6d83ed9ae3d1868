//! Notices that the system of a stored run is not the one in the user's present checkout.
//!
//! A plain replay uses the stored description, and the files in the directory that its run used. In
//! another checkout of those files, it would not test the user's changes. So it warns, and is at
//! best vacuous.

use std::env;
use std::fs;
use std::path::{Path, PathBuf};

use super::{Source, decode};

#[doc(hidden)]
impl Source {
    /// A file that has the place of the description or of a setting's program here, although a replay would
    /// use another one. `run`: the directory of the stored run, which may lie in a checkout.
    pub fn namesake(&self, run: &Path) -> Option<PathBuf> {
        let mut dirs = vec![env::current_dir().ok()?];
        dirs.extend(run.canonicalize().ok()?.ancestors().skip(1).map(Path::to_path_buf));

        let settings =
            self.set.values().filter(|value| value.contains('/') || self.cwd.join(value).is_file());
        let description = self.own_directory().map(|_| &self.name);
        description.into_iter().chain(settings).find_map(|name| {
            let used = self.cwd.join(name);
            let mut relative = used.strip_prefix(&self.cwd).ok();
            if *name == self.name {
                relative = relative.or(used.file_name().map(Path::new));
            }
            let relative = relative?;
            let found = dirs.iter().map(|dir| dir.join(relative)).find(|file| file.is_file())?;
            (found.canonicalize().ok() != used.canonicalize().ok()).then_some(found)
        })
    }

    /// Whether its file now has another text than the stored one.
    pub fn was_edited(&self) -> bool {
        let file = self.original_file().filter(|file| file.is_file());
        file.is_some_and(|file| fs::read(file).and_then(decode).is_ok_and(|text| text != self.text))
    }

    /// Whether a value names the directory in which the run was started, and the user is not there.
    pub fn is_path_into_other_checkout(&self, value: &str) -> bool {
        let has_moved = env::current_dir().is_ok_and(|dir| dir != self.cwd);
        has_moved
            && self.cwd.parent().is_some()
            && value.contains(&format!("{}/", self.cwd.display()))
    }
}

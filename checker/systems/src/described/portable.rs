//! Selects the files that a description needs, so that it can be published and run on another machine.
//!
//! A bundle has the text files that the description names in and below its directory; its
//! `run/test.json` has a second copy. Its `run/` also has the files that a power loss has left. For
//! a deterministic run, `checker bundle` replays the bundle in a clean environment, and prints
//! `repeated exactly` or a warning.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Component, Path, PathBuf};

use quorate_lab::masking;

use super::{Source, catalogue};
use crate::nodes::Error;

mod privacy;
mod references;
#[cfg(test)]
mod tests;

pub use privacy::{Omission, READABLE_BY_ALL};

const FILE_BYTES_MAX: u64 = 1 << 20;

/// The files of a description. Their names are relative to its directory.
#[derive(Debug, Default)]
pub struct Selection {
    /// The text of each selected file, the description among them.
    pub files: BTreeMap<String, String>,
    /// The other files that these mention.
    pub omitted: BTreeMap<String, Omission>,
}

impl Source {
    /// Selects the description, the files that it names, and the source files that these import, except
    /// for private ones. `included`: further files, which may be private. Fails with one that is not a small
    /// text file in or below the directory of the description.
    pub fn select_files<'a>(&self, included: &[&'a Path]) -> Result<Selection, &'a Path> {
        let mut requested = Vec::new();
        for &path in included {
            let name = normalized(path.strip_prefix(&self.here).unwrap_or(path));
            requested.push(name.filter(|name| self.text_of(name).is_some()).ok_or(path)?);
        }
        if self.is_built_in() {
            requested.extend(self.companions.keys().cloned());
        }

        let mut selection = Selection::default();
        selection.files.insert(format!("{}.toml", self.short_name()), self.text.clone());
        let mut pending = [self.declared_files(), requested.clone()].concat();
        while let Some(name) = pending.pop() {
            if selection.files.contains_key(&name) || !self.has_file(&name) {
                continue;
            }
            let Some(text) = self.text_of(&name) else {
                selection.omitted.insert(name, Omission::NotText);
                continue;
            };
            if !requested.contains(&name)
                && let Some(omission) = self.privacy(&name, &text)
            {
                selection.omitted.insert(name, omission);
                continue;
            }
            pending.extend(resolved(&name, references::imported(&name, &text)));
            selection.files.insert(name, text);
        }

        self.list_mentioned_files(&mut selection);
        Ok(selection)
    }

    /// Returns the same system with the selected files inside it, and no others.
    pub fn portable(&self, selection: &Selection) -> Source {
        Source { companions: selection.files.clone(), here: PathBuf::from("/"), ..self.clone() }
    }

    /// The directory of the description, unless its files are inside it.
    pub fn own_directory(&self) -> Option<&Path> {
        (!self.has_files_inside()).then_some(&self.here)
    }

    /// The file from which the description was read, unless its files are inside it.
    pub fn original_file(&self) -> Option<PathBuf> {
        self.own_directory().map(|_| self.cwd.join(&self.name))
    }

    /// The directory of the description, if this machine lacks it.
    pub fn missing_directory(&self) -> Option<&Path> {
        self.own_directory().filter(|dir| !dir.is_dir())
    }

    /// Returns the same system with the files that [`Source::store_files`] has written to `dir` inside it.
    pub fn with_files_from(&self, dir: &Path) -> Source {
        let stored = Source { here: dir.to_path_buf(), ..self.clone() };
        self.portable(&stored.select_files(&[]).unwrap_or_default())
    }

    /// Replaces the files inside this system by those in `dir` that differ, except for the description
    /// itself. Returns their names.
    pub fn take_edits_from(&mut self, dir: &Path) -> Vec<String> {
        let description = format!("{}.toml", self.short_name());
        let beside = Source {
            here: dir.to_path_buf(),
            companions: BTreeMap::new(),
            name: String::new(),
            ..self.clone()
        };
        let mut edited = Vec::new();
        for (name, text) in self.companions.iter_mut().filter(|(name, _)| **name != description) {
            if let Some(new) = beside.text_of(name).filter(|new| new != text) {
                *text = new;
                edited.push(name.clone());
            }
        }
        edited
    }

    /// Writes the selected files, without passwords, to the new directory `dir`, unless they are inside the
    /// description.
    pub fn store_files(&self, dir: &Path) -> Result<(), Error> {
        if self.has_files_inside() {
            return Ok(());
        }
        let mut files = self.select_files(&[]).unwrap_or_default().files;
        for text in files.values_mut() {
            *text = masking::text(text);
        }
        catalogue::write_files(dir, &files)
    }

    /// The environment variables in the field `env`.
    pub fn listed_variables(&self) -> BTreeSet<String> {
        BTreeSet::from_iter(self.description().env.clone())
    }

    /// The environment variables that a command or a setting uses as `$NAME`.
    pub fn used_variables(&self) -> BTreeSet<String> {
        let texts = self.set.values().chain([&self.text]);
        texts.flat_map(|text| references::variables(text)).collect()
    }

    /// Whether its text has this part.
    pub fn mentions(&self, part: &str) -> bool {
        self.text.contains(part)
    }

    fn declared_files(&self) -> Vec<String> {
        // A replay looks for its files before it reports an error in the description.
        if self.check_text().is_err() {
            return Vec::new();
        }
        let text = self.text.trim_start_matches('\u{feff}');
        let description = toml::from_str(text).expect("it was checked");
        let mut names = references::declared(&toml::Value::Table(description));
        names.extend(self.set.values().flat_map(|value| references::in_command(value)));
        names.extend(self.files_of_commands());
        resolved("", names)
    }

    /// A replay may need these files, but only the user knows whether they are public.
    fn list_mentioned_files(&self, selection: &mut Selection) {
        let mut names = Vec::from_iter(self.companions.keys().cloned());
        for (name, text) in &selection.files {
            names.extend(resolved(name, references::mentioned(text)));
        }
        names.sort();
        names.dedup();

        for name in names {
            if !selection.files.contains_key(&name)
                && let Some(text) = self.text_of(&name)
            {
                let omission = self.privacy(&name, &text).unwrap_or(Omission::Undeclared);
                selection.omitted.insert(name, omission);
            }
        }
    }

    /// Whether the files are in `companions`, as for a built-in description and in a bundle.
    fn has_files_inside(&self) -> bool {
        !self.companions.is_empty() || self.is_built_in()
    }

    fn has_file(&self, name: &str) -> bool {
        if self.has_files_inside() {
            is_below(name) && self.companions.contains_key(name)
        } else {
            self.here.join(name).is_file()
        }
    }

    /// `None` unless `name` is a small text file.
    fn text_of(&self, name: &str) -> Option<String> {
        if !self.has_file(name) {
            return None;
        }
        if self.has_files_inside() {
            return self.companions.get(name).cloned();
        }
        let file = self.here.join(name);
        if file.metadata().ok()?.len() >= FILE_BYTES_MAX {
            return None;
        }
        fs::read_to_string(file).ok()
    }

    fn privacy(&self, name: &str, text: &str) -> Option<Omission> {
        let omission = if self.has_files_inside() {
            Omission::of_name(Path::new(name))
        } else {
            Omission::of_file(&self.here, Path::new(name), READABLE_BY_ALL)
        };
        omission.or_else(|| Omission::of_text(text))
    }
}

/// Whether a path leads to something inside the directory at which it starts.
pub(super) fn is_below(path: &str) -> bool {
    !path.is_empty()
        && Path::new(path).components().all(|part| matches!(part, Component::Normal(_)))
}

/// Reads `names` in the file `origin` both as relative to that file and as relative to the description.
fn resolved(origin: &str, names: Vec<String>) -> Vec<String> {
    let dir = Path::new(origin).parent().unwrap_or(Path::new(""));
    let paths = names.into_iter().flat_map(|name| [dir.join(&name), name.into()]);
    paths.filter_map(|path| normalized(&path)).collect()
}

/// Removes `.` and `..` from a path. `None` if it leaves the directory at which it starts.
pub(super) fn normalized(path: &Path) -> Option<String> {
    let mut parts = Vec::new();
    for part in path.components() {
        match part {
            Component::Normal(name) => parts.push(name.to_str()?),
            Component::CurDir => {}
            Component::ParentDir => _ = parts.pop()?,
            Component::RootDir | Component::Prefix(_) => return None,
        }
    }
    Some(parts.join("/"))
}

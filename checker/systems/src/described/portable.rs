//! Finds the files that a description needs, so that it can be sent to another machine.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Component, Path, PathBuf};

use super::{Source, catalogue};

const FILE_BYTES_MAX: u64 = 1 << 20;

#[doc(hidden)]
impl Source {
    /// The description, and each text file below its directory that it names, itself or through such a file.
    pub fn files(&self) -> BTreeMap<String, String> {
        let mut files = self.companions.clone();
        let is_own = catalogue::find(&self.name).is_none() && files.is_empty();
        let mut texts = Vec::from_iter(is_own.then(|| self.text.clone()));
        while let Some(text) = texts.pop() {
            let words = text.split(|c: char| !c.is_alphanumeric() && !"._-/".contains(c));
            let words = words.map(|word| word.trim_start_matches("./").trim_start_matches('/'));
            // A script may import another by its name without the extension.
            for name in words.flat_map(|word| [word.to_string(), format!("{word}.py")]) {
                let file = self.here.join(&name);
                let is_small =
                    || file.metadata().is_ok_and(|it| it.is_file() && it.len() < FILE_BYTES_MAX);
                if is_below(&name)
                    && !files.contains_key(&name)
                    && is_small()
                    && let Ok(text) = fs::read_to_string(&file)
                {
                    files.insert(name, text.clone());
                    texts.push(text);
                }
            }
        }
        files.retain(|name, _| is_below(name));
        files.insert(format!("{}.toml", self.short_name()), self.text.clone());
        files
    }

    /// Returns the same system with its [`Source::files`] inside it.
    pub fn portable(&self) -> Source {
        Source { companions: self.files(), here: PathBuf::from("/"), ..self.clone() }
    }
}

/// Whether a path leads to something inside the directory at which it starts.
pub(super) fn is_below(path: &str) -> bool {
    !path.is_empty()
        && Path::new(path).components().all(|part| matches!(part, Component::Normal(_)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn named_and_imported_files_are_found_and_no_others() {
        let dir = tempfile::tempdir().expect("a directory");
        fs::create_dir_all(dir.path().join("db/src")).expect("ours");
        for (name, text) in [
            (
                "db/db.toml",
                "store = ['python3', 'main.py']\nfaults.wipe.run = 'sh {{here}}/src/wipe.sh ../secret'",
            ),
            ("db/main.py", "import engine"),
            ("db/engine.py", ""),
            ("db/src/wipe.sh", ""),
            ("db/notes.txt", ""),
            ("secret", ""),
        ] {
            fs::write(dir.path().join(name), text).expect("ours");
        }
        let source =
            Source::read(&dir.path().join("db/db.toml").to_string_lossy(), &[]).expect("valid");
        assert_eq!(
            Vec::from_iter(source.files().into_keys()),
            ["db.toml", "engine.py", "main.py", "src/wipe.sh"]
        );
        assert_eq!(source.portable().files(), source.files());
    }
}

//! Selects, copies and lists the files of a bundle.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

use quorate_systems::described::{Omission, READABLE_BY_ALL, Selection, Source, UNPACKED};
use quorate_systems::maelstrom::journal;
use quorate_terminal::printable::printable;
use quorate_terminal::stdio::located;

use crate::plan::Plan;
use crate::report::{self, Payloads};
use crate::storage::{self, ISSUE, REPORT, RESULTS, RunDir, TEST, TIMELINE, TRACE, copy};
use crate::terminal::typed;

/// The directory of the run in a bundle.
pub(super) const RUN: &str = "run";

/// The largest number of files in a directory of a node that are listed one by one.
const LISTED_MAX: usize = 20;

/// The files of a bundle, by their paths in it.
pub(super) struct Contents {
    run: RunDir,
    description: Selection,
    /// The files that are copied from the run.
    copied: Vec<PathBuf>,
    /// The other files, each with the reason.
    omitted: BTreeMap<PathBuf, String>,
    includes_files_of_run: bool,
    /// Those of [`payload_files`] that `--include` names.
    included_payloads: Vec<PathBuf>,
}

impl Contents {
    /// Selects the files for the run in `dir`. `included`: the paths of `--include`.
    pub(crate) fn select(
        dir: &Path,
        plan: &Plan,
        included: &[PathBuf],
    ) -> Result<Contents, storage::Error> {
        // These need not exist yet: a replay writes them.
        let (included_payloads, included): (Vec<&PathBuf>, Vec<&PathBuf>) =
            included.iter().partition(|path| payload_files().contains(path));
        let is_of_run =
            |path: &&Path| path.strip_prefix(RUN).is_ok_and(|name| dir.join(name).exists());
        let (of_run, of_description): (Vec<&Path>, Vec<&Path>) =
            included.into_iter().map(PathBuf::as_path).partition(is_of_run);
        let stored = RunDir::at(dir).description();
        let system = plan.target.description().map(|system| {
            if system.missing_directory().is_some() && stored.is_dir() {
                system.with_files_from(&stored)
            } else {
                system.clone()
            }
        });
        let description = match (&system, of_description.first()) {
            (Some(system), _) => system.select_files(&of_description),
            (None, Some(path)) => Err(*path),
            (None, None) => Ok(Selection::default()),
        };
        let mut description = description.map_err(|path| {
            let why = "--include needs a text file below 1 MiB, relative to the directory of the \
                       description and inside it, or a part of the run, as in run/nodes/1/NAME";
            storage::Error::malformed(path, why.to_string())
        })?;

        for text in description.files.values_mut() {
            *text = crate::storage::passwords::mask(text);
        }
        let omitted =
            description.omitted.iter().map(|(name, why)| (name.into(), why.to_string())).collect();
        let mut contents = Contents {
            run: RunDir::at(dir),
            description,
            copied: Vec::new(),
            omitted,
            includes_files_of_run: !of_run.is_empty(),
            included_payloads: included_payloads.into_iter().cloned().collect(),
        };
        contents
            .select_from_run(plan, &of_run)
            .map_err(|error| storage::Error::malformed(dir, error.to_string()))?;
        Ok(contents)
    }

    pub(super) fn run(&self) -> &RunDir {
        &self.run
    }

    /// Whether `--include` names a part of the run.
    pub(crate) fn includes_files_of_run(&self) -> bool {
        self.includes_files_of_run
    }

    /// The system of `plan`, with the files of the bundle inside it.
    pub(super) fn system(&self, plan: &Plan) -> Option<Source> {
        plan.target.description().map(|system| system.portable(&self.description))
    }

    /// Takes the files of another run of the same test, in `dir`.
    pub(crate) fn replace_run(&mut self, dir: &Path, plan: &Plan) -> io::Result<()> {
        self.run = RunDir::at(dir);
        self.copied.clear();
        self.omitted.retain(|path, _| !path.starts_with(RUN));
        self.select_from_run(plan, &[])
    }

    fn select_from_run(&mut self, plan: &Plan, included: &[&Path]) -> io::Result<()> {
        let root = self.run.path();
        let nodes = self.run.nodes();
        // These have the files of the description, perhaps with all of an earlier bundle.
        let mut unwanted = vec![root.join(TEST), nodes.join(UNPACKED), self.run.description()];
        unwanted.extend(
            plan.target.ids().into_iter().map(|id| quorate_harness::nodes::data(&nodes, id)),
        );
        // The calls of a replay show the data of all files that it has read or written.
        if !included.contains(&&*Path::new(RUN).join(TRACE)) {
            unwanted.push(root.join(TRACE));
        }
        // Under a strict umask, no file of a run is readable by all.
        let public_mode = root.join(TEST).metadata()?.permissions().mode() & READABLE_BY_ALL;

        let mut dirs = vec![root.to_path_buf()];
        while let Some(dir) = dirs.pop() {
            for entry in fs::read_dir(&dir).map_err(located(&dir))? {
                let path = entry?.path();
                let name = path.strip_prefix(root).expect("the search has started there");
                let in_bundle = Path::new(RUN).join(name);
                if unwanted.contains(&path) {
                    continue;
                }
                if path.symlink_metadata()?.is_dir() {
                    dirs.push(path);
                } else if payload_files().contains(&in_bundle)
                    && !self.included_payloads.contains(&in_bundle)
                {
                    self.omitted.insert(in_bundle, String::from("has the bytes of messages"));
                } else if !included.iter().any(|wanted| in_bundle.starts_with(wanted))
                    && let Some(omission) = Omission::of_file(root, name, public_mode)
                {
                    self.omitted.insert(in_bundle, omission.to_string());
                } else if path.is_file() || path.is_symlink() {
                    self.copied.push(in_bundle);
                }
            }
        }
        Ok(())
    }

    /// Writes all files except [`ISSUE`] into `to`. The run can then be replayed without the original files.
    pub(super) fn write(&self, to: &Path, plan: Plan) -> io::Result<()> {
        let prepare = |name: &Path| {
            let file = to.join(name);
            fs::create_dir_all(file.parent().unwrap_or(to)).map_err(located(&file))?;
            io::Result::Ok(file)
        };
        let hides_payloads = payload_files().iter().any(|name| self.omitted.contains_key(name));
        for name in &self.copied {
            let name_in_run = name.strip_prefix(RUN).expect("it is of the run");
            if !hides_payloads || ![REPORT, TIMELINE].map(Path::new).contains(&name_in_run) {
                let original = self.run.path().join(name_in_run);
                copy(&original, &prepare(name)?).map_err(located(&original))?;
            }
        }
        if hides_payloads {
            report::rebuild_into(self.run.path(), &to.join(RUN), Payloads::Hidden)
                .map_err(io::Error::other)?;
        }
        remove_call_data(&to.join(RUN).join(RESULTS))?;
        for (name, text) in &self.description.files {
            let name = Path::new(name);
            // Such a file would collide with the run. A replay finds it in `test.json`.
            if !name.starts_with(RUN) {
                fs::write(prepare(name)?, text).map_err(located(name))?;
            }
        }
        let system = self.system(&plan);
        RunDir::at(&to.join(RUN)).write_plan(&plan.with_system(system))
    }

    /// Returns the files of the bundle and those that it leaves out, as indented lists of Markdown.
    pub(super) fn listing(&self, plan: &Plan) -> String {
        let mut files = BTreeSet::from([ISSUE.into(), Path::new(RUN).join(TEST)]);
        files.extend(self.description.files.keys().map(PathBuf::from));
        files.extend(self.copied.iter().cloned());

        let mut text = String::from("The bundle has these files:\n\n");
        for (name, _) in entries(files.iter()) {
            text += &format!("    {name}\n");
        }
        if !self.description.files.is_empty() {
            text += "\nrun/test.json has a second copy of the description and its files.\n";
        }
        if plan.time.stored_environment().is_some() {
            text += "\nrun/test.json has the values of HOME and PATH.\n";
        }
        if let Some(system) =
            plan.target.description().filter(|system| !system.variables.is_empty())
        {
            let names = Vec::from_iter(system.variables.keys().map(String::as_str)).join(", ");
            text += &format!("\nA replay needs these variables: {}.\n", printable(&names));
        }
        if !self.omitted.is_empty() {
            text += "\nThese files are left out. To add one, repeat `checker bundle` with `--include PATH`:\n\n";
        }
        for (name, file) in entries(self.omitted.keys()) {
            text += &format!("    {name}: {}\n", self.omitted[file]);
        }
        text
    }
}

/// The paths in a bundle of the files with the bytes of messages and writes.
fn payload_files() -> [PathBuf; 2] {
    [Path::new(RUN).join(crate::capture::FILE), Path::new(RUN).join("nodes").join(journal::FILE)]
}

/// Returns the entries of a list of sorted `files`, each with its first file. A large directory of a node, such
/// as `run/nodes/1/after-power-loss`, is one entry.
fn entries<'a>(files: impl Iterator<Item = &'a PathBuf>) -> Vec<(String, &'a PathBuf)> {
    let shown = |path: &Path| printable(&typed(&path.to_string_lossy())).to_string();
    let directory = |file: &Path| PathBuf::from_iter(file.iter().take(4));
    let mut entries = Vec::new();
    for group in Vec::from_iter(files).chunk_by(|one, next| directory(one) == directory(next)) {
        let first = group[0];
        if group.len() > LISTED_MAX && first.starts_with(RUN) {
            entries.push((format!("{} ({} files)", shown(&directory(first)), group.len()), first));
        } else {
            entries.extend(group.iter().map(|file| (shown(file), *file)));
        }
    }
    entries
}

/// Removes the call at which a replay differed from its results. That call may show the data of any file.
fn remove_call_data(file: &Path) -> io::Result<()> {
    let Ok(text) = fs::read(file) else { return Ok(()) };
    let Ok(mut results) = serde_json::from_slice::<serde_json::Value>(&text) else { return Ok(()) };
    match results.pointer_mut("/deterministic/difference") {
        Some(difference) if !difference.is_null() => *difference = serde_json::Value::Null,
        _ => return Ok(()),
    }
    fs::write(file, format!("{results:#}\n")).map_err(located(file))
}

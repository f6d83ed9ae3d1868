//! A temporary directory in which a test writes files and runs commands, as a user does. All names are
//! relative to that directory, so the checker's runs are in `store`.

use std::ffi::OsStr;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use serde_json::Value as Json;
use tempfile::TempDir;

use super::machine::{self, Feature};
use super::{Output, Run, Text, checker_path, node, programs, seed, wait_for_turn};

pub(crate) struct Project {
    pub dir: PathBuf,
    /// Has room for files outside the project.
    parent: TempDir,
}

impl Project {
    /// A directory of this name, for a test that needs no node.
    pub(crate) fn empty(name: &str) -> Project {
        wait_for_turn();
        let parent = tempfile::tempdir().expect("a directory");
        let dir = parent.path().join(name);
        fs::create_dir(&dir).expect("ours");
        Project { dir, parent }
    }

    /// Also builds the programs of the node, if necessary.
    pub(crate) fn new() -> Project {
        node();
        Project::empty("project")
    }

    /// `None` if this machine lacks one of `features`.
    pub(crate) fn with(features: &[Feature]) -> Option<Project> {
        machine::has_all(features).then(Project::new)
    }

    /// A directory whose name a shell would split. `None` if this machine lacks Python, a sandbox or
    /// one of `features`.
    pub(crate) fn with_python(features: &[Feature]) -> Option<Project> {
        let has_all = machine::has(Feature::Sandbox) && machine::has_all(features);
        (has_all && machine::python().is_some()).then(|| Project::empty("my store"))
    }

    /// Gives the directory another name.
    pub(crate) fn moved_to(self, name: &str) -> Project {
        let dir = self.dir.with_file_name(name);
        fs::rename(&self.dir, &dir).expect("ours");
        Project { dir, ..self }
    }

    /// Leaves the directory after the end of the test, and returns its path.
    pub(crate) fn keep(self) -> PathBuf {
        let _ = self.parent.keep();
        self.dir
    }

    pub(crate) fn path(&self, name: impl AsRef<Path>) -> PathBuf {
        self.dir.join(name)
    }

    pub(crate) fn exists(&self, name: &str) -> bool {
        self.path(name).exists()
    }

    /// Also creates the directories of the file.
    pub(crate) fn write(&self, name: impl AsRef<Path>, contents: impl AsRef<[u8]>) {
        let file = self.path(name);
        fs::create_dir_all(file.parent().expect("a directory")).expect("ours");
        fs::write(file, contents).expect("ours");
    }

    /// Writes an executable file. Another process writes it: a process that another test starts
    /// meanwhile would inherit our open file for a moment, and until then the file could not run.
    pub(crate) fn write_program(&self, name: &str, text: &str) {
        let write = r#"mkdir -p "$(dirname "$0")" && cat >"$0" && chmod 755 "$0""#;
        self.command("sh").args(["-c", write, name]).feed(text.as_bytes()).expect(0, &[]);
    }

    pub(crate) fn write_script(&self, name: &str, script: &str) {
        self.write_program(name, &format!("#!/bin/sh\n{script}\n"));
    }

    /// Writes `db.toml` as an editor on Windows does. `PYTHON` stands for the path of Python.
    pub(crate) fn describe(&self, parts: &[&str]) {
        let text = parts.join("\n").replace("PYTHON", machine::python().expect("it was checked"));
        self.write("db.toml", format!("\u{feff}{}", text.replace('\n', "\r\n")));
    }

    pub(crate) fn link(&self, target: impl AsRef<Path>, name: &str) {
        symlink(target, self.path(name)).expect("ours");
    }

    pub(crate) fn rename(&self, from: &str, to: &str) {
        fs::rename(self.path(from), self.path(to)).expect("ours");
    }

    /// Removes a file or a whole directory.
    pub(crate) fn remove(&self, name: &str) {
        let path = self.path(name);
        fs::remove_file(&path).or_else(|_| fs::remove_dir_all(&path)).expect(name);
    }

    #[track_caller]
    pub(crate) fn read(&self, name: impl AsRef<Path>) -> String {
        let file = self.path(name);
        let bytes = fs::read(&file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// Whether a file, which a running command may not have created yet, contains `part`.
    pub(crate) fn has_written(&self, name: &str, part: &str) -> bool {
        self.exists(name) && self.read(name).contains(part)
    }

    #[track_caller]
    pub(crate) fn json(&self, name: impl AsRef<Path>) -> Json {
        serde_json::from_str(&self.read(name)).expect("JSON")
    }

    pub(crate) fn edit_json(&self, name: &str, change: impl FnOnce(&mut Json)) {
        let mut json = self.json(name);
        change(&mut json);
        self.write(name, json.to_string());
    }

    /// The directories of all runs in the store.
    pub(crate) fn runs(&self) -> Vec<PathBuf> {
        let entries = |dir| fs::read_dir(dir).into_iter().flatten().flatten();
        let names = entries(self.path("store")).map(|entry| entry.path());
        names.filter(|name| !name.is_symlink()).flat_map(entries).map(|run| run.path()).collect()
    }

    /// The directory of the latest run. The next five methods read that run.
    pub(crate) fn latest(&self) -> PathBuf {
        self.path("store/latest").canonicalize().expect("a run")
    }

    pub(crate) fn plan(&self) -> Json {
        self.json("store/latest/test.json")
    }

    pub(crate) fn results(&self) -> Json {
        self.json("store/latest/results.json")
    }

    pub(crate) fn faults(&self) -> Vec<Json> {
        self.results()["faults"].as_array().expect("a list").clone()
    }

    /// The faults of this kind that had an effect.
    pub(crate) fn effective_faults(&self, kind: &str) -> Vec<Json> {
        let is_it = |fault: &Json| fault["kind"] == kind && fault["touched"].as_u64() > Some(0);
        self.faults().into_iter().filter(is_it).collect()
    }

    pub(crate) fn history(&self) -> String {
        self.read("store/latest/history.jsonl")
    }

    /// A command in the project. A run of the checker without `--seed` gets [`seed`].
    pub(crate) fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new(program);
        // A failed trial keeps its temporary files.
        command.current_dir(&self.dir).env("TMPDIR", &self.dir);
        command.env("CHECKER_SEED", seed()).env_remove("PYTHONUNBUFFERED");
        command
    }

    /// The checker with the arguments in `line`.
    pub(crate) fn checker(&self, line: &str) -> Command {
        let mut command = self.command(checker_path());
        command.words(line);
        command
    }

    /// As [`Project::checker`], in new namespaces in which the shell command `restriction` has run.
    pub(crate) fn restricted(&self, restriction: &str, line: &str) -> Command {
        let mut command = self.command("unshare");
        command.words("--map-root-user --mount sh -c");
        command.arg(format!(r#"{restriction} && exec "$0" "$@""#)).arg(checker_path()).words(line);
        command
    }

    /// A shell with the programs on `PATH` and in `$BIN`, and with the repository's `$SCRIPTS`.
    pub(crate) fn bash(&self) -> Command {
        let scripts = Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name("scripts");
        let path = format!("{}:{}", programs().display(), env::var("PATH").unwrap_or_default());
        let mut bash = self.command("bash");
        bash.env("PATH", path).env("BIN", programs()).env("SCRIPTS", scripts);
        bash
    }

    /// Runs the checker, and asserts its exit code and `parts` of its output, in any order.
    #[track_caller]
    pub(crate) fn expect(&self, line: &str, code: i32, parts: &[&str]) -> Output {
        self.checker(line).expect(code, parts)
    }

    /// Runs a line in [`Project::bash`], and asserts its exit code and `parts`, in this order.
    #[track_caller]
    pub(crate) fn shell(&self, line: &str, code: i32, parts: &[&str]) -> Output {
        let output = self.bash().args(["-c", &format!("exec 2>&1; {line}")]).expect(code, &[]);
        output.has_in_order(parts);
        output
    }

    /// As [`Project::shell`], for a run of a written schedule. `lines`: separated by `/`.
    #[track_caller]
    pub(crate) fn schedule(&self, lines: &str, options: &str, code: i32, parts: &[&str]) -> Output {
        let line = format!("echo '{lines}' | tr / '\\n' | checker run --schedule - {options}");
        self.shell(&line, code, parts)
    }

    /// The command lines of the processes that have a path of the project among their arguments.
    pub(crate) fn processes(&self) -> Vec<String> {
        let entries = fs::read_dir("/proc").expect("Linux").filter_map(Result::ok);
        let lines = entries.filter_map(|entry| fs::read(entry.path().join("cmdline")).ok());
        let lines = lines.map(|line| String::from_utf8_lossy(&line).replace('\0', " "));
        lines.filter(|line| line.contains(self.dir.to_str().expect("a plain path"))).collect()
    }
}

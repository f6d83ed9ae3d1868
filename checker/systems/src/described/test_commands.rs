//! The field `commands`: finds and checks the files of that directory.
//!
//! Each test command must be executable. Each run lists the programs without a known prefix as
//! `ignored`, unless their names start with `helper_`. A name such as `finally-check` counts as
//! misspelt and makes the run vacuous, unless a test command calls that program. Files whose names
//! end in `~`, `.orig` or `.bak` never run. A subdirectory with further commands counts as misspelt.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Duration;

use quorate_client::wire::NodeId;
use rustix::fs::{Access, access};

use super::description::{ClientName, Description};
use super::template::{Names, quote_text};
use super::{Config, Source};
use crate::budget::Watched;
use crate::faults::Kind;
use crate::faults::kinds::kill::{KILL, POWER_LOSS};
use crate::nodes::{CommandKind, TestCommand, TestCommands};
use crate::sandbox::Host;
use crate::text::printable;

/// The start of the names of files that other commands use.
const HELPER: &str = "helper_";

/// The default of `command_timeout` for these commands.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The working directory of commands that run on the host of the clients.
const WORKING_DIR: &str = "commands";
/// The log of all commands.
pub const COMMANDS_LOG: &str = "commands.log";

/// The most files of the directory that a run stores.
const STORED_FILES_MAX: usize = 1_000;

/// The executable files of the directory, ascending by name.
#[derive(Default)]
struct Listing {
    commands: Vec<TestCommand>,
    ignored: Vec<String>,
    misspelt: Vec<(String, &'static str)>,
}

impl Source {
    /// Whether the description has the field `commands`.
    pub fn has_commands(&self) -> bool {
        self.description().test_commands.is_some()
    }

    /// The files of its commands and the root directories of its nodes, wherever these are.
    pub fn paths_of_commands_and_roots(&self) -> Vec<PathBuf> {
        let description = self.description();
        let names = Names { roles: description.roles.clone(), ..self.names_before_run() };
        let mut paths = self.files_of_commands();
        if let Some(root) = &description.root {
            paths.extend(
                (1..=description.nodes).filter_map(|node| names.fill(root.get_ref(), node).ok()),
            );
        }
        paths.sort();
        paths.dedup();
        paths.iter().map(|path| self.here.join(path)).collect()
    }

    /// Whether its commands run on its node, and faults come only between them.
    pub fn delays_faults(&self) -> bool {
        self.description().delays_faults()
    }
}

impl Source {
    /// Fails if a file of the directory cannot be run.
    pub(super) fn check_test_commands(&self, names: &Names) -> Result<(), String> {
        // Files inside a description have no directory until a run writes them.
        if self.own_directory().is_none_or(|dir| !dir.is_dir()) {
            return Ok(());
        }
        self.description()
            .list_commands(names)
            .map(drop)
            .map_err(|why| format!("{}: {why}", self.name))
    }

    /// The files in and below the directory, relative to the description.
    pub(super) fn files_of_commands(&self) -> Vec<String> {
        let description = self.description();
        let names = Names {
            nodes: 1,
            here: String::from("."),
            set: description.set.clone(),
            ..Names::default()
        };
        let dir =
            description.test_commands.as_ref().and_then(|dir| names.fill(dir.get_ref(), 1).ok());
        let Some(dir) = dir else { return Vec::new() };
        let dir = super::portable::normalized(Path::new(&dir)).unwrap_or(dir);
        if self.own_directory().is_none() {
            return self
                .companions
                .keys()
                .filter(|name| Path::new(name).starts_with(&dir))
                .cloned()
                .collect();
        }

        let mut files = Vec::new();
        let mut pending = vec![Path::new(&dir).to_path_buf()];
        while files.len() < STORED_FILES_MAX
            && let Some(current) = pending.pop()
        {
            for entry in fs::read_dir(self.here.join(&current)).into_iter().flatten().flatten() {
                let name = entry.file_name().to_string_lossy().into_owned();
                // Beside a description, there may be anything, such as the store.
                let is_unrelated = current.as_os_str().is_empty()
                    && CommandKind::of(&name).is_none()
                    && !name.starts_with(HELPER);
                if is_unrelated || name == "__pycache__" {
                    continue;
                }
                if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                    pending.push(current.join(name));
                } else {
                    files.push(current.join(name).to_string_lossy().into_owned());
                }
            }
        }
        files
    }
}

impl Description {
    /// Checks the fields `commands` and `kill_commands`.
    pub(super) fn check_test_commands(&self) -> Result<(), String> {
        if self.kill_commands && !self.runs_commands_on_node() {
            return Err(String::from(
                "kill_commands needs commands that run on the node, so without run or processes; remove it",
            ));
        }
        if self.runs_commands_on_node() && self.nodes > 1 {
            return Err(String::from(
                "without run, the commands need exactly one node; remove nodes, or add run",
            ));
        }
        let needs_test = matches!(self.client, ClientName::None) && !self.is_embedded();
        if needs_test && self.port.is_none() && self.ready.is_none() {
            return Err(String::from(
                "without a client, the checker cannot see when a node serves; add port or ready",
            ));
        }
        Ok(())
    }

    /// The reason why faults of this kind would test nothing, or would make sound commands fail.
    pub(super) fn refusal_for_commands(&self, kind: Kind) -> Option<&'static str> {
        if !self.is_embedded() || self.has_store() || kind == POWER_LOSS {
            None
        } else if kind != KILL {
            Some("commands without a server have only a disk and their processes to affect")
        } else if self.kill_commands {
            None
        } else {
            Some("faults spare the commands; to kill these, add `kill_commands = true`")
        }
    }

    fn runs_commands_on_node(&self) -> bool {
        self.test_commands.is_some() && self.is_embedded()
    }

    fn delays_faults(&self) -> bool {
        self.runs_commands_on_node() && !self.kill_commands
    }

    /// Empty without the field.
    fn list_commands(&self, names: &Names) -> Result<Listing, String> {
        let Some(template) = &self.test_commands else { return Ok(Listing::default()) };
        let dir = Path::new(&names.here).join(names.fill(template.get_ref(), 1)?);
        let shown = printable(dir.display().to_string());
        let entries = fs::read_dir(&dir).map_err(|error| {
            format!("commands: {shown}: {error}; name a directory with commands")
        })?;

        let mut commands = Vec::new();
        let mut ignored = Vec::new();
        let mut misspelt = Vec::new();
        for file in entries.flatten().map(|entry| entry.path()) {
            let name = file.file_name().unwrap_or_default().to_string_lossy().into_owned();
            if name.starts_with(HELPER) || name == "__pycache__" {
                continue;
            }
            if file.is_dir() {
                if has_further_commands(&file, &dir) {
                    misspelt.push((format!("{name}/"), HELPER));
                }
                continue;
            }
            // Editors and patches leave such copies.
            let is_copy = ["~", ".orig", ".bak"].iter().any(|end| name.ends_with(end));
            let Some(kind) = CommandKind::of(&name).filter(|_| !is_copy) else {
                if is_program(&file) {
                    if !is_copy && let Some(prefix) = CommandKind::similar_prefix(&name) {
                        misspelt.push((name.clone(), prefix));
                    }
                    ignored.push(name);
                }
                continue;
            };
            check_executable(&file).map_err(|why| {
                format!("commands: {}: {why}", printable(file.display().to_string()))
            })?;
            let shell =
                self.with_path(names, 1, format!("exec {}", quote_text(&file.to_string_lossy())))?;
            commands.push(TestCommand { name, kind, shell });
        }
        commands.sort_by(|one, other| one.name.cmp(&other.name));

        if commands.is_empty() {
            let prefixes = CommandKind::PREFIXES.map(|(_, prefix)| prefix).join(", ");
            return Err(format!(
                "commands: {shown} has none; start the names of its files with one of {prefixes}"
            ));
        }
        if matches!(self.client, ClientName::None)
            && !commands
                .iter()
                .any(|command| command.kind.is_driver() || command.kind == CommandKind::Anytime)
        {
            return Err(format!(
                "commands: {shown} has no driver, so nothing would use the system; add a parallel_driver_ file, or a client"
            ));
        }
        ignored.sort();
        misspelt.retain(|(name, _)| {
            name.ends_with('/')
                || !commands.iter().any(|command| calls(&dir.join(&command.name), name))
        });
        misspelt.sort();
        Ok(Listing { commands, ignored, misspelt })
    }
}

impl Config {
    /// The commands of the run, if the description has any. Call it in the sandbox.
    pub(super) fn test_commands(&self) -> Result<Option<TestCommands>, String> {
        let description = &self.description;
        let Listing { commands: all, ignored, misspelt } =
            description
                .list_commands(&self.names)
                .map_err(|why| format!("{}: {why}", self.name))?;
        if all.is_empty() {
            return Ok(None);
        }
        self.meter.watch(Watched::ClientLog(self.dir.join(COMMANDS_LOG)));

        let mut host = None;
        let mut dir = self.data(NodeId(1));
        if !description.runs_commands_on_node() {
            dir = self.dir.join(WORKING_DIR);
            fs::create_dir_all(&dir).map_err(|error| format!("{}: {error}", dir.display()))?;
            host = Some(Host::of_clients(self.meter.clone()).map_err(|error| error.to_string())?);
        }
        let settings = serde_json::to_string(&description.set).expect("all keys are text");
        Ok(Some(TestCommands {
            all,
            ignored,
            misspelt,
            host,
            dir,
            variables: vec![("NODES", self.names.names().join(",")), ("SETTINGS", settings)],
            timeout: description.command_timeout().unwrap_or(TIMEOUT),
        }))
    }
}

/// Whether a script runs or imports the file with this name.
fn calls(script: &Path, name: &str) -> bool {
    let text = fs::read_to_string(script).unwrap_or_default();
    let module = name.trim_end_matches(".py");
    [format!("/{name}"), format!("import {module}"), format!("from {module} ")]
        .iter()
        .any(|call| text.contains(call))
}

/// Whether `inner` has a command that `outer` lacks. A bundle has only copies.
fn has_further_commands(inner: &Path, outer: &Path) -> bool {
    let entries = fs::read_dir(inner).into_iter().flatten().flatten();
    entries.map(|entry| entry.file_name()).any(|name| {
        CommandKind::of(&name.to_string_lossy()).is_some() && !outer.join(name).exists()
    })
}

/// Whether a file is executable, or is a script.
fn is_program(file: &Path) -> bool {
    let mut start = [0; 2];
    let is_read =
        file.is_file() && File::open(file).and_then(|mut file| file.read_exact(&mut start)).is_ok();
    access(file, Access::EXEC_OK).is_ok()
        || (is_read && start == *b"#!")
        || file.extension().is_some_and(|end| end == "py" || end == "sh")
}

/// Fails with the cause and the remedy if Linux would not start the file.
fn check_executable(file: &Path) -> Result<(), String> {
    let mut start = Vec::new();
    File::open(file)
        .and_then(|file| file.take(256).read_to_end(&mut start))
        .map_err(|error| format!("{error}; correct or remove it"))?;
    if access(file, Access::EXEC_OK).is_err() {
        return Err(format!(
            "it is not executable; run `chmod +x` on it, or start its name with {HELPER}"
        ));
    }

    let first_line = start.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let has_mark = ["\u{feff}".as_bytes(), b"\xff\xfe", b"\xfe\xff"]
        .iter()
        .any(|mark| start.starts_with(mark));
    if has_mark || (first_line.starts_with(b"#!") && first_line.ends_with(b"\r")) {
        return Err(String::from(
            "Linux cannot start a script with a byte order mark or Windows' line ends; run `dos2unix` on it",
        ));
    }
    Ok(())
}

//! Runs the commands of a description that must end, such as `setup` and `leader`.

use std::fmt;
use std::fs;
use std::path::Path;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use quorate_client::wire::NodeId;

use super::Config;
use crate::clients::http;
use crate::faults::{Command, Kind};
use crate::text::printable;
use crate::{nodes, stdio};

/// The exit code of a shell that does not find a program.
pub(super) const NOT_FOUND: i32 = 127;

/// The exit code of a shell that finds a program, but cannot start it.
pub(super) const NOT_EXECUTABLE: i32 = 126;

/// Time after which the user is told that a command still runs.
const LONG: Duration = Duration::from_secs(30);

/// A field of a description with a command that must end.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Hook {
    Setup,
    Version,
    Init,
    Ready,
    Leader,
    Digest,
    Fault(Kind, Command),
}

/// The reason why a command did not succeed, in one line.
#[derive(Debug)]
pub(super) enum Failure {
    /// It failed, and may succeed later.
    Failed(String),
    /// It can never succeed.
    Hopeless(String),
    /// It was killed at its timeout.
    TimedOut(String),
}

impl Hook {
    /// The timeout, unless the description has one.
    fn timeout(self) -> Duration {
        Duration::from_secs(match self {
            Hook::Setup => 300,
            Hook::Init => 60,
            Hook::Version | Hook::Ready | Hook::Fault(..) => 30,
            Hook::Leader | Hook::Digest => 10,
        })
    }
}

impl fmt::Display for Hook {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = match self {
            Hook::Fault(kind, command) => format!("faults.{kind}.{command:?}"),
            hook => format!("{hook:?}"),
        };
        write!(f, "`{}`", name.to_lowercase())
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Failure::Failed(why) | Failure::Hopeless(why) | Failure::TimedOut(why)) = self;
        f.write_str(why)
    }
}

impl From<Failure> for nodes::Error {
    fn from(failure: Failure) -> nodes::Error {
        nodes::Error::InitFailed(failure.to_string())
    }
}

impl Config {
    /// Writes the files of a node and runs its `setup`.
    pub(super) fn set_up(&self, id: NodeId) -> Result<(), nodes::Error> {
        self.write_files(id)?;
        let Some(setup) = &self.description.setup else { return Ok(()) };
        Ok(self.run(Hook::Setup, id, setup.get_ref()).map(drop)?)
    }

    pub(super) fn write_files(&self, id: NodeId) -> Result<(), nodes::Error> {
        for (name, template) in &self.description.files {
            let (file, failed) = (self.data(id).join(name), nodes::Error::io);
            let text = self.fill(template.get_ref(), id).map_err(nodes::Error::InitFailed)?;
            let dir = file.parent().unwrap_or(&file);
            fs::create_dir_all(dir).map_err(failed(dir))?;
            fs::write(&file, text + "\n").map_err(failed(&file))?;
        }
        Ok(())
    }

    /// Fills the template of a shell command, and adds the directories of `path`. `None` if the
    /// command is empty on this node.
    pub(super) fn shell(&self, template: &str, id: NodeId) -> Result<Option<String>, String> {
        let command = self.fill(template, id)?;
        if command.trim().is_empty() {
            return Ok(None);
        }
        self.description.with_path(&self.names, id.0, command).map(Some)
    }

    /// Runs a command on the host of a node and returns its output.
    pub(super) fn run(&self, hook: Hook, id: NodeId, template: &str) -> Result<String, Failure> {
        let Some(command) = self.shell(template, id).map_err(Failure::Hopeless)? else {
            return Ok(String::new());
        };
        let (name, node) = (&self.name, id.0);
        let timeout = self.description.command_timeout().unwrap_or(hook.timeout());
        let seconds = timeout.as_secs_f64();
        let ran = thread::scope(|scope| {
            let (_running, ended) = mpsc::channel::<()>();
            if timeout > LONG {
                scope.spawn(move || {
                    if ended.recv_timeout(LONG) == Err(RecvTimeoutError::Timeout) {
                        let note = format!("{hook} still runs on n{node}; it has {seconds} s");
                        stdio::print_error(format_args!("checker: {note}"));
                    }
                });
            }
            self.host(id).run_with_code(&command, &self.data(id), timeout)
        });
        let (code, why) = match ran {
            Some(Ok(output)) => return Ok(printable(output)),
            Some(Err((code, why))) => (code, printable(why)),
            None => {
                return Err(Failure::TimedOut(format!(
                    "{name}: {hook} did not end on n{node} within {seconds} s; correct the \
                     command, or raise `command_timeout`"
                )));
            }
        };
        let is_missing = code == Some(NOT_FOUND);
        let why = format!("{hook} fails on n{node}: {why}");
        let advice = self.names.quoting_advice(template);
        // Other hooks may fail for a while, and are repeated.
        let runs_once = matches!(hook, Hook::Setup | Hook::Version);
        let advice = advice.or_else(|| runs_once.then(|| self.path_advice(template))?);
        let advice = advice.or_else(|| is_missing.then(|| self.missing_program()));
        let why = match advice {
            Some(advice) if runs_once => self.blame_description(format!("{why}; {advice}")),
            Some(advice) => format!("{why}; {advice}"),
            None => why,
        };
        Err(if is_missing { Failure::Hopeless(why) } else { Failure::Failed(why) })
    }

    /// Checks a condition on a node: a URL must return the status 200, or a command must succeed.
    /// `timeout`: that of a URL.
    pub(super) fn holds(
        &self,
        hook: Hook,
        id: NodeId,
        condition: &str,
        timeout: Duration,
    ) -> Result<(), Failure> {
        let url = self.fill(condition, id).map_err(Failure::Hopeless)?;
        let failed = |why| Err(Failure::Failed(format!("{hook} fails on n{}: {why}", id.0)));
        match url.trim() {
            "" if hook == Hook::Leader => failed(String::from("it is empty")),
            url if url.starts_with("http://") => match http::is_ok(url, timeout) {
                Ok(true) => Ok(()),
                Ok(false) => failed(format!("{url} does not return 200")),
                Err(error) => failed(format!("{url}: {error}")),
            },
            _ => self.run(hook, id, condition).map(drop),
        }
    }

    /// Returns advice if a command names a file beside the description by a relative path, which no
    /// node finds in its own working directory.
    pub(super) fn path_advice(&self, template: &str) -> Option<String> {
        let words = template.split(|c: char| c.is_whitespace() || "=;&|<>()'\"".contains(c));
        let is_beside = |word: &&str| {
            Path::new(word).is_relative()
                && Path::new(&self.names.here).join(word).is_file()
                && (1..=self.names.nodes).all(|node| !self.data(NodeId(node)).join(word).exists())
        };
        let file = words.take_while(|word| *word != "cd").find(is_beside)?;
        Some(format!(
            "each node runs in a directory of its own; for the file beside the description, write \
             {{{{here}}}}/{}",
            file.trim_start_matches("./")
        ))
    }

    /// The remedy for a program that the shell does not find.
    pub(super) fn missing_program(&self) -> String {
        match &self.description.install {
            Some(install) => format!("to install it: {install}"),
            None => format!("{}: correct the command, or add its directory to `path`", self.name),
        }
    }
}

//! Errors that prevent a cluster from starting.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;

use quorate_client::client::ClusterError;
use quorate_client::wire::NodeId;

use crate::sandbox;

/// An error that prevents a cluster from starting.
#[derive(Debug)]
pub enum Error {
    /// A file or program could not be created, opened or run.
    Io {
        /// The file or program.
        path: PathBuf,
        /// The error of the operating system.
        error: io::Error,
    },
    /// The node program could not prepare the files of the cluster. Contains its message.
    InitFailed(String),
    /// The node's parser rejects a file that the checker wrote.
    File(ClusterError),
    /// A socket for status requests could not be opened.
    Socket(io::Error),
    /// A node ended unexpectedly.
    Ended {
        /// The node that ended.
        id: NodeId,
        /// The exit status of the node.
        status: ExitStatus,
        /// The last lines of the node's log.
        log: LogExcerpt,
    },
    /// This machine offers no sandbox.
    Sandbox(sandbox::Error),
    /// The start was interrupted.
    Cancelled,
    /// A node runs, but does not serve clients.
    NotReady {
        /// The node that is not ready.
        id: NodeId,
        /// The reason why the node is not ready.
        why: String,
        /// The last lines of the node's log.
        log: LogExcerpt,
    },
}

/// The end of a node's log, as an error quotes it.
#[derive(Debug)]
pub struct LogExcerpt {
    /// The last lines; may be empty.
    pub tail: String,
    /// What the system advises after this failure.
    pub advice: Option<String>,
    /// The whole log, if it outlasts the error.
    pub file: Option<PathBuf>,
}

impl Error {
    /// The words before the quoted log; empty without one.
    pub(super) fn headline(&self) -> String {
        match self {
            Error::Ended { id, status, .. } => {
                format!("node {} ended unexpectedly: {status}; ", id.0)
            }
            Error::NotReady { id, why, .. } => format!("node {} is not ready: {why}; ", id.0),
            _ => String::new(),
        }
    }

    /// Returns a function for `map_err` that adds `path`, a file or program, to an error.
    pub fn io(path: &Path) -> impl Fn(io::Error) -> Error {
        let path = path.to_path_buf();
        move |error| Error::Io { path: path.clone(), error }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Io { path, error } => write!(f, "{}: {error}", path.display()),
            Error::InitFailed(message) => f.write_str(message),
            Error::File(error) => write!(f, "{error}"),
            Error::Socket(error) => write!(f, "no socket for the cluster: {error}"),
            Error::Cancelled => write!(f, "interrupted before all nodes replied"),
            Error::Ended { log, .. } | Error::NotReady { log, .. } => {
                write!(f, "{}its last log lines:\n{log}", self.headline())
            }
            Error::Sandbox(error) => write!(f, "{error}"),
        }
    }
}

impl fmt::Display for LogExcerpt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.tail.is_empty() { "none" } else { &self.tail })?;
        if let Some(advice) = &self.advice {
            write!(f, "\n  {advice}")?;
        }
        if let Some(file) = &self.file {
            write!(f, "\n  whole log: {}", file.display())?;
        }
        Ok(())
    }
}

impl std::error::Error for Error {}

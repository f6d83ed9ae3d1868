//! Errors that prevent a verdict, each with its exit code and a message that names the remedy.

use std::path::{Path, PathBuf};
use std::{fmt, io};

use quorate_client::client::ClusterError;
use quorate_consistency::history::ReadError;
use quorate_harness::faults;
use quorate_harness::nodes::{self, subject};
use quorate_lab::budget::Exceeded;
use quorate_terminal::stdio::located;
use rustix::io::Errno;

use crate::exit_code::{BAD_ARGUMENTS, CHECKER_FAILED};

pub(crate) mod file;

pub(crate) use file::FileError;
pub(crate) use file::is_wrong_path;

/// An error that prevents a verdict.
#[derive(Debug)]
pub(crate) enum Error {
    /// The node program does not exist.
    NoProgram(PathBuf),
    /// This machine or system does not support a kind of fault. Contains the reason.
    Impossible(faults::Kind, String),
    /// The run to replay cannot be read.
    Replay(FileError),
    /// The run for a bundle cannot be read, or its directory cannot be created.
    Bundle(FileError),
    /// The cluster file of a running cluster is invalid.
    File(ClusterError),
    /// The cluster could not be started.
    Cluster(nodes::Error),
    /// The nodes did not start, because their description is wrong, or names a missing program.
    Description(String),
    /// A budget was exceeded before the load started.
    Budget(Box<Exceeded>),
    /// A file, a socket or a signal handler failed.
    Io {
        /// The resource or task that failed.
        what: &'static str,
        /// The error of the operating system.
        error: io::Error,
    },
    /// The checker cannot read the history that it recorded.
    History(ReadError),
    /// An error with this exit code and this message, such as that of another process.
    WithCode(u8, String),
    /// The scheduler cannot run on this machine, or has failed.
    Unscheduled(String),
    /// The user has stopped a replay before its end, with `--stop-at`.
    Stopped,
}

impl Error {
    /// The exit code of this error.
    pub(crate) fn code(&self) -> u8 {
        match self {
            Error::NoProgram(_) | Error::Impossible(..) | Error::File(_) => BAD_ARGUMENTS,
            Error::Description(_) => BAD_ARGUMENTS,
            Error::Replay(error) | Error::Bundle(error) => error.code(),
            Error::Stopped => 0,
            Error::WithCode(code, _) => *code,
            _ => CHECKER_FAILED,
        }
    }

    /// Whether the arguments or the sandbox were refused, so that nothing has run.
    pub(crate) fn is_refusal(&self) -> bool {
        match self {
            Error::Description(_) => false,
            Error::Cluster(nodes::Error::Sandbox(_)) => true,
            _ => self.code() == BAD_ARGUMENTS,
        }
    }

    /// Returns a function for `map_err` that converts an error of the history at `path`.
    pub(crate) fn file(path: &Path) -> impl Fn(io::Error) -> Error {
        let located = located(path);
        move |error| Error::Io { what: "the history", error: located(error) }
    }

    /// Converts the failure to create something in `--store`. `error` has the path.
    pub(crate) fn of_new_store(error: io::Error) -> Error {
        if !is_wrong_path(&error) {
            return Error::io("the store")(error);
        }
        let why = format!("--store {error}; give a directory that can be written");
        Error::WithCode(BAD_ARGUMENTS, why)
    }

    /// Converts the failure to create a temporary directory. `error` has the remedy.
    pub(crate) fn of_scratch(error: io::Error) -> Error {
        Error::WithCode(code_of_path_error(&error), error.to_string())
    }

    pub(crate) fn io(what: &'static str) -> impl Fn(io::Error) -> Error {
        move |error| Error::Io { what, error }
    }
}

impl From<nodes::Error> for Error {
    fn from(error: nodes::Error) -> Error {
        Error::Cluster(error)
    }
}

impl From<subject::Error> for Error {
    fn from(error: subject::Error) -> Error {
        match error {
            subject::Error::NoProgram(path) => Error::NoProgram(path),
            subject::Error::Io(what, error) => Error::Io { what, error },
            subject::Error::Cluster(error) => Error::Cluster(error),
        }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::NoProgram(path) => subject::Error::NoProgram(path.clone()).fmt(f),
            Error::Impossible(kind, why) => write!(f, "--nemesis {kind}: {why}; leave {kind} out"),
            Error::Replay(error) => write!(f, "--replay {error}"),
            Error::Budget(exceeded) => exceeded.fmt(f),
            Error::Bundle(error) => error.fmt(f),
            Error::Stopped => f.write_str("the replay was stopped, and has no verdict"),
            Error::WithCode(_, message) | Error::Unscheduled(message) => f.write_str(message),
            Error::Description(message) => f.write_str(message),
            Error::File(error) => write!(f, "{error}"),
            Error::Cluster(
                error @ nodes::Error::Sandbox(quorate_lab::sandbox::Error::Namespaces(_)),
            ) => {
                write!(
                    f,
                    "{error}. None are needed for --endpoints, or to kill and pause a single node; see docs/start/install.md"
                )
            }
            Error::Cluster(nodes::Error::Io { path, error })
                if error.kind() == io::ErrorKind::StorageFull =>
            {
                write!(f, "{}: {}", path.display(), with_remedy(error))
            }
            Error::Cluster(error) => write!(f, "{error}"),
            Error::Io { what, error } => write!(f, "{what}: {}", with_remedy(error)),
            Error::History(error) => write!(f, "cannot read the recorded history: {error}"),
        }
    }
}

impl std::error::Error for Error {}

/// The exit code for an error at a path that the user has chosen.
pub(crate) fn code_of_path_error(error: &io::Error) -> u8 {
    if is_wrong_path(error) { BAD_ARGUMENTS } else { CHECKER_FAILED }
}

/// Describes an error of the operating system, with the remedy if it has a usual one.
pub(crate) fn with_remedy(error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::StorageFull => format!("{error}; {}", file::FULL_STORE_REMEDY),
        io::ErrorKind::AddrInUse => String::from(
            "no free UDP port; stop programs that use ports, use fewer --nodes or --concurrency, or \
             widen net.ipv4.ip_local_port_range",
        ),
        io::ErrorKind::WouldBlock => format!("{error}; use fewer clients, or raise `ulimit -u`"),
        _ if Errno::from_io_error(error) == Some(Errno::MFILE) => {
            format!("{error}; use fewer clients or nodes, or raise `ulimit -n`")
        }
        _ => error.to_string(),
    }
}

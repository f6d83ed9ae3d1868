//! How a process has ended.

use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use serde::{Deserialize, Serialize};

/// An exit status that can be stored.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(from = "Stored", into = "Stored")]
pub struct Exit(pub ExitStatus);

#[derive(Serialize, Deserialize)]
struct Stored {
    status: String,
    /// As `waitpid` returns it. Releases before 0.7 have only the text.
    wait_status: Option<i32>,
}

impl From<Exit> for Stored {
    fn from(Exit(status): Exit) -> Stored {
        Stored { status: status.to_string(), wait_status: Some(status.into_raw()) }
    }
}

impl From<Stored> for Exit {
    fn from(Stored { status, wait_status }: Stored) -> Exit {
        let of_text = || (0..=0xff00).find(|raw| ExitStatus::from_raw(*raw).to_string() == status);
        Exit(ExitStatus::from_raw(wait_status.or_else(of_text).unwrap_or_default()))
    }
}

//! The cluster file, as [`quorate_client::config`] reads it, and the creation of a cluster's files.

pub(crate) mod create;
pub(crate) mod rotation;

pub use create::write_client_secret;
pub use create::{Init, init};
use create::{create, secret_of_nodes};
pub(crate) use quorate_client::config::*;
pub use rotation::{Step, rotate};

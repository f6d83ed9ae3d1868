//! The built-in clients of other systems, and the client that runs a program.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use crate::nodes::{Digest, NotReady};
use crate::running::risks::{FreeSpace, Hazard, Volume};

mod etcd;
pub(crate) mod http;
mod http2;
mod keep_alive;
mod postgres;
pub(crate) mod program;
mod redis;
mod timed;

pub(crate) use etcd::Rejoin;
pub(crate) use quorate_harness::client::{Access, Client, Connect, Connection, Roaming};

/// The clients that the field `client` of a description can name.
pub(crate) const BUILT_IN: &[BuiltIn] = &[etcd::CLIENT, redis::CLIENT, postgres::CLIENT];

/// A client that is part of this program.
#[derive(Debug)]
pub(crate) struct BuiltIn {
    pub name: &'static str,
    /// The port of a node, unless the description has another.
    pub port: u16,
    /// The names of the workloads that it supports.
    pub workloads: &'static [&'static str],
    pub connect: fn(&Target<'_>) -> io::Result<Box<dyn Connection>>,
    /// Returns whether a node claims to lead, and its ballot, which may be empty. `None` if it does
    /// not reply in time.
    pub leads: fn(&Target<'_>) -> Option<(bool, String)>,
    /// Requests a digest of a node's data, if the system has such a call.
    pub digest: Option<DigestCall>,
    pub running: Running,
}

pub(crate) type DigestCall = fn(&Target<'_>) -> Result<Digest, String>;

/// What a built-in client does only in a running cluster.
#[derive(Debug)]
pub(crate) struct Running {
    /// Checks without a write that a node serves. Returns the id of its cluster, if that is known.
    pub check: fn(&Target<'_>) -> Result<Option<String>, NotReady>,
    /// Finds out without a write how a run may harm the other users of a node.
    pub hazards: fn(&Target<'_>, Volume) -> io::Result<Vec<Hazard>>,
    /// As [`Connector::free_space`](crate::running::Connector::free_space).
    pub free_space: fn(&Target<'_>) -> io::Result<Option<FreeSpace>>,
    /// Creates the schema with this name for the tables of a run. `None` in a store of keys.
    pub create_schema: Option<ForPrefix>,
    /// Removes all that has this prefix.
    pub remove: ForPrefix,
    /// Whether the client refuses a node that does not lead.
    pub needs_leader: bool,
}

pub(crate) type ForPrefix = fn(&Target<'_>, &str) -> io::Result<()>;

/// The node of a built-in client.
pub(crate) struct Target<'a> {
    pub address: SocketAddr,
    /// The timeout of each operation.
    pub timeout: Duration,
    pub set: &'a Settings,
    /// In a running cluster: the prefix of all that the run creates.
    pub prefix: Option<&'a str>,
}

/// The refusal of a node that demands a login, with its own words.
fn needs_password(reply: &str) -> NotReady {
    NotReady::Ever(format!(
        "it demands a password ({reply}), which the built-in client cannot give; test a cluster \
         without one, or write a client program with `checker new NAME`"
    ))
}

/// The settings of a description, by name.
type Settings = BTreeMap<String, String>;

/// Whether locks are to return fencing tokens. They do unless a setting turns that off, because no lock with a
/// lease passes without tokens under faults.
pub(crate) fn has_fencing(set: &Settings) -> bool {
    set.get("fencing").is_none_or(|fencing| fencing == "on")
}

/// The name of an account in a store of keys and values.
fn account(bank: &str, number: usize) -> String {
    format!("{bank}/{number}")
}

/// Splits a list that is stored as one text into its elements. `text`: `None` if there is no list
/// yet.
fn elements(text: Option<&str>) -> Vec<String> {
    text.map_or(Vec::new(), |text| text.split(SEPARATOR).map(String::from).collect())
}

/// The separator between the elements of a list that is stored as one text.
const SEPARATOR: char = ',';

//! The built-in clients of other systems, and the client that runs a program.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

mod etcd;
pub(crate) mod http;
mod http2;
mod keep_alive;
mod postgres;
pub(crate) mod program;
mod redis;

pub(crate) use etcd::Rejoin;
pub(crate) use quorate_harness::internal::client::{Access, Client, Connect, Connection, Roaming};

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
    /// Connects to a node, with the timeout of each operation.
    pub connect: fn(SocketAddr, Duration, &Settings) -> io::Result<Box<dyn Connection>>,
    /// Returns whether a node claims to lead, and its ballot, which may be empty. `None` if it does
    /// not reply in time.
    pub leads: fn(SocketAddr, Duration) -> Option<(bool, String)>,
}

/// The settings of a description, by name.
type Settings = BTreeMap<String, String>;

/// Whether locks are to return fencing tokens.
fn has_fencing(set: &Settings) -> bool {
    set.get("fencing").is_some_and(|fencing| fencing == "on")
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

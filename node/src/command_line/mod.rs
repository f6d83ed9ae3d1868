//! The command lines of both programs. No file is opened here.

mod guesses;
pub mod kv;
mod manual;
#[cfg(test)]
#[path = "../../terminal/tests/shared/typos.rs"]
mod typos;

pub use kv::{
    Etcd, KvCommand, KvLine, KvOptions, LeaderCommand, MemberCommand, is_stream, parse as parse_kv,
};
use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, Parser, Subcommand, ValueEnum};
use quorate_client::config::AddressError;
use quorate_terminal::{Stop, usage};
use tracing::level_filters::LevelFilter;

use crate::config::{self, ID_MAX};
use crate::protocol::NodeId;
use crate::wal::SyncMode;

/// Run a node of Quorate, a replicated key-value store, or create the files of a new cluster
///
/// A cluster is a few nodes that hold the same keys. With three nodes, any one may be down. A node
/// runs until it receives SIGTERM or SIGINT; on SIGHUP it reads its secrets again. After a restart with the same data
/// directory it continues where it stopped; with the default --sync, acknowledged writes are never
/// lost. It logs to standard error. To read and write keys, use `kv` or the Rust crate
/// `quorate-client`.
#[derive(Debug, Parser)]
#[command(name = "quorate-node", version, args_conflicts_with_subcommands = true)]
#[command(subcommand_negates_reqs = true, after_help = manual::NODE_CODES)]
#[command(after_long_help = [manual::NODE, manual::NODE_CODES].concat())]
#[command(arg = quorate_terminal::generate::option())]
pub struct NodeLine {
    #[command(flatten)]
    /// The node to run; `None` if there is a command.
    pub member: Option<Member>,
    #[command(flatten)]
    /// Its options.
    pub run: Run,
    /// Serve /metrics for Prometheus at HOST:PORT, by HTTP without authentication [default: off]
    #[arg(long, value_name = "ADDRESS", value_parser = quorate_client::config::address_argument)]
    pub metrics: Option<SocketAddr>,
    #[command(subcommand)]
    /// The command; without one, the program runs a node.
    pub command: Option<NodeCommand>,
}

/// A command of `quorate-node`.
#[derive(Clone, PartialEq, Eq, Debug, Subcommand)]
pub enum NodeCommand {
    /// Create a cluster file for nodes on this machine, with fresh secrets
    ///
    /// Prints the path of the cluster file. To use several machines, write their addresses into the
    /// file and copy it to all of them: with cluster.secret to the nodes, with client.secret to the
    /// clients. Existing files are never overwritten.
    #[command(after_help = manual::INIT)]
    Init(config::Init),
    /// Prepare the data directory of a new node, once, before its first start
    ///
    /// A cluster starts to serve when all its nodes have been formatted and started; from then on a
    /// majority suffices. The directory gets a random number, by which the other nodes recognise
    /// it. A node that lost its data must not vote, so `format` refuses if any member that replies
    /// has entries.
    #[command(after_help = manual::FORMAT)]
    Format {
        /// The new node.
        #[command(flatten)]
        member: Member,
        /// The cluster already serves: the node has no vote until `kv member replace` or `add`
        #[arg(long)]
        join: bool,
    },
    /// Write a backup from data directories, if a majority of the nodes is lost for good
    ///
    /// This loses the writes that only the lost nodes have. If a majority can still be started,
    /// start it instead, and run `kv member replace` for the others.
    ///
    /// Stop all nodes first, copy every data directory that is left, and give all these copies.
    /// `salvage` prints what may be lost, and asks for the name of the cluster. Restore the backup
    /// into a new cluster with `kv restore`. The old nodes must never serve again.
    ///
    /// If no directory is intact, restore the latest file of `kv backup` instead. That loses all
    /// writes after that backup.
    #[command(after_help = manual::SALVAGE)]
    Salvage(Salvage),
    /// Write client.secret, for hosts that must not have cluster.secret
    ///
    /// Derives the secret of the clients from that of the nodes, and prints the path of the file. An
    /// existing file is never overwritten.
    #[command(after_help = manual::CLIENT_SECRET)]
    ClientSecret {
        /// The cluster file
        #[arg(long, value_name = "FILE")]
        cluster: PathBuf,
        /// The file to write [default: client.secret beside cluster.secret]
        #[arg(long, value_name = "FILE")]
        to: Option<PathBuf>,
    },
    /// Replace the secret of a running cluster, in three steps
    ///
    /// Changes cluster.secret, and prints the paths of the changed files. After each step, copy that file
    /// to all nodes, and send them SIGHUP or restart them one by one. `kv status` shows their secrets.
    #[command(after_help = manual::SECRET)]
    Secret {
        /// The step
        step: config::Step,
        /// The cluster file
        #[arg(long, value_name = "FILE")]
        cluster: PathBuf,
    },
}

/// The data directories to save, and the backup to write.
#[derive(Clone, PartialEq, Eq, Debug, Args)]
pub struct Salvage {
    /// A copy of a data directory; repeat the flag for each node that is left
    #[arg(long, value_name = "COPY", required = true)]
    pub data: Vec<PathBuf>,
    /// The backup, which must not exist
    #[arg(long, value_name = "FILE")]
    pub to: PathBuf,
    /// Print the result as a JSON object; the question stays on standard error
    #[arg(long)]
    pub json: bool,
}

/// A node and its files.
#[derive(Clone, PartialEq, Eq, Debug, Args)]
pub struct Member {
    /// The id of this node in the cluster file
    #[arg(long, value_name = "ID", value_parser = node_id())]
    pub id: NodeId,
    /// The cluster file
    #[arg(long, value_name = "FILE")]
    pub cluster: PathBuf,
    /// The data directory of this node, prepared once by `quorate-node format`
    #[arg(long, value_name = "DIR")]
    pub data: PathBuf,
}

/// The options of a running node.
#[derive(Clone, PartialEq, Eq, Debug, Args)]
pub struct Run {
    /// The address to bind, HOST:PORT; 0.0.0.0:PORT for all of this machine [default: as in the cluster file]
    #[arg(long, value_name = "ADDRESS", value_parser = quorate_client::config::address_argument)]
    pub listen: Option<SocketAddr>,
    /// When a write counts as durable
    #[arg(long, value_name = "WHEN", default_value = "always")]
    pub sync: SyncMode,
    /// The format of log lines on standard error
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    pub log_format: LogFormat,
    /// The least severe log lines to write
    #[arg(long, value_name = "LEVEL", default_value = "info", value_parser = log_level())]
    pub log: LevelFilter,
}

/// The format of log lines.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub enum LogFormat {
    /// Plain text
    Text,
    /// One JSON object per line
    Json,
}

fn log_level() -> impl TypedValueParser<Value = LevelFilter> {
    let levels = [
        ("off", "Nothing"),
        ("error", "Failures that stop the node"),
        ("warn", "Suspected peers, and errors of the operating system"),
        ("info", "Starts, elections, and totals of dropped datagrams"),
        ("debug", "Role changes, snapshots, datagrams from unknown senders, new clients"),
        ("trace", "Each message between replicas"),
    ];
    PossibleValuesParser::new(levels.map(|(name, help)| PossibleValue::new(name).help(help)))
        .map(|name| name.parse::<LevelFilter>().expect("tracing has these levels"))
}

fn node_id() -> impl TypedValueParser<Value = NodeId> {
    clap::value_parser!(u16).range(1..=i64::from(ID_MAX)).map(NodeId)
}

/// Parses a node as the programs print it, or its id alone.
pub(crate) fn node_name(name: &str) -> Result<NodeId, String> {
    let id = name.strip_prefix('n').unwrap_or(name).parse().ok();
    let id = id.filter(|id| (1..=ID_MAX).contains(id));
    id.map(NodeId).ok_or_else(|| format!("expected a node id from 1 to {ID_MAX}, as in 1 or n1"))
}

/// Parses the command line of `quorate-node`, including the program's name.
pub fn parse_node(arguments: impl IntoIterator<Item = OsString>) -> Result<NodeLine, Stop> {
    Ok(usage::parse(&Vec::from_iter(arguments), guesses::OF_NODE)?)
}

/// Reports why a node does not start with its command line, and returns the exit code. A service manager does
/// not start a node with bad arguments again, so a failure of the name service must not count as such.
pub fn refuse_start(stop: &Stop) -> std::process::ExitCode {
    let code = stop.report();
    if stop.parser_error() == Some(&AddressError::NoNameService) { 1.into() } else { code }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;
    use quorate_terminal::counted;

    #[test]
    fn command_lines_are_defined_consistently() {
        NodeLine::command().debug_assert();
        kv::KvLine::command().debug_assert();
    }

    /// If a profile turns off the debug assertions of clap, its `debug_assert` accepts any definition.
    #[test]
    #[cfg(debug_assertions)]
    #[should_panic(expected = "must be unique")]
    fn inconsistent_command_line_is_detected() {
        NodeLine::command().arg(clap::Arg::new("again").long("metrics")).debug_assert();
    }

    #[test]
    fn only_a_failed_name_service_lets_a_service_manager_try_again() {
        let exit_code = |error: fn() -> AddressError| {
            let address =
                clap::Arg::new("address").value_parser(move |_: &str| Err::<u8, _>(error()));
            // The message quotes this value.
            let words = ["node", &AddressError::NoNameService.to_string()];
            let parsed = clap::Command::new("node").arg(address).try_get_matches_from(words);
            refuse_start(&parsed.expect_err("the parser fails").into())
        };
        assert_eq!(exit_code(|| AddressError::NoNameService), 1.into());
        assert_eq!(exit_code(|| AddressError::Unresolved), 254.into());
    }

    #[test]
    fn only_one_is_counted_in_the_singular() {
        assert_eq!([0, 1, 2].map(|count| counted(count, "key")), ["0 keys", "1 key", "2 keys"]);
        assert_eq!([1, 2].map(|count| counted(count, "entry")), ["1 entry", "2 entries"]);
    }

    #[test]
    fn node_ids_are_accepted_as_they_are_printed() {
        for name in ["2", "n2", "02"] {
            assert_eq!(node_name(name), Ok(NodeId(2)), "{name}");
        }
        for name in ["", "n", "0", "n0", "nn1", "-1", "65535", "all"] {
            assert!(node_name(name).is_err(), "{name}");
        }
    }
}

//! The command lines of both programs. No file is opened here.

mod manual;

use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::error::ErrorKind;
use clap::{Args, Parser, Subcommand, ValueEnum};
use tracing::level_filters::LevelFilter;

use crate::config::{self, ID_MAX};
use crate::protocol::NodeId;
use crate::wal::SyncMode;

pub use quorate_terminal::{BAD_ARGUMENTS, Stop, counted};

/// A command of `quorate-node`.
#[derive(Clone, PartialEq, Eq, Debug, Subcommand)]
pub enum NodePlan {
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
    /// Stop all nodes first, and copy their data directories. `salvage` prints what may be lost, and asks
    /// for the name of the cluster. Restore the backup into a new cluster with `kv restore`. The old
    /// nodes must never serve again.
    #[command(after_help = manual::SALVAGE)]
    Salvage(Salvage),
    /// Run a node: the command without a name.
    #[command(skip)]
    Run(Member, Run),
}

/// A command of `quorate-node`, including those that [`NodePlan`] cannot express, because programs
/// match all its variants.
#[doc(hidden)]
#[derive(Debug, Subcommand)]
pub enum NodeCommand {
    #[command(flatten)]
    Plan(NodePlan),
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
    /// Create the files of a cluster that accepts unencrypted datagrams, too.
    #[command(skip)]
    InitUnencrypted(config::Init),
    /// Run a node, and warn that it writes no trace to this file.
    #[command(skip)]
    RunWithTrace(Member, Run, PathBuf),
    /// Run a node that serves its metrics at this address. The file is that of `RunWithTrace`.
    #[command(skip)]
    RunWithMetrics(Member, Run, SocketAddr, Option<PathBuf>),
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
    #[arg(long, value_name = "ADDRESS", value_parser = config::address_argument)]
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

/// Read and write keys, and show the status of a cluster
///
/// Without a command, `kv` is a console: the same commands, one per line, from a terminal or a pipe.
/// Keys and values may contain any bytes.
#[derive(Clone, PartialEq, Eq, Debug, Parser)]
#[command(name = "kv", version, after_help = manual::KV_CODES)]
#[command(after_long_help = [manual::KV, manual::KV_CODES].concat())]
pub struct KvPlan {
    /// The cluster, the timeout and the output format.
    #[command(flatten)]
    pub options: KvOptions,
    /// The command; without one, `kv` is a console.
    #[command(subcommand)]
    pub command: Option<Command>,
}

/// The options of all `kv` commands.
#[derive(Clone, PartialEq, Eq, Debug, Args)]
pub struct KvOptions {
    /// The cluster file
    #[arg(long, value_name = "FILE", default_value = "cluster.json", global = true)]
    pub cluster: PathBuf,
    /// The time after which the outcome counts as unknown
    #[arg(long, value_name = "N", default_value_t = 5000, global = true,
          value_parser = clap::value_parser!(u64).range(1..=600_000))]
    pub timeout_ms: u64,
    /// Print one JSON object per line
    #[arg(long, global = true)]
    pub json: bool,
}

impl KvOptions {
    /// Whether a line of the console may have these options. Only `--json` can change there.
    pub fn are_allowed_in_console(&self) -> bool {
        let KvPlan { options, .. } = KvPlan::parse_from(["kv"]);
        *self == KvOptions { json: self.json, ..options }
    }
}

/// A command of `kv`. Keys and values may contain any bytes.
#[derive(Clone, PartialEq, Eq, Debug, Subcommand)]
pub enum Command {
    /// Print the value of a key
    #[command(after_help = manual::KV_CODES)]
    Get {
        /// The key
        key: OsString,
    },
    /// Set a key to a value
    #[command(after_help = manual::KV_CODES)]
    Put {
        /// The key; created if it does not exist
        key: OsString,
        /// The new value
        #[arg(allow_hyphen_values = true)]
        value: OsString,
    },
    /// Set KEY to NEW if its value is OLD; otherwise print its value
    #[command(override_usage = CAS_USAGE, after_help = manual::CAS)]
    Cas {
        /// Set KEY to NEW if KEY does not exist; takes no OLD
        #[arg(long)]
        absent: bool,
        /// The key
        key: OsString,
        /// The value that KEY must have; with --absent, the new value
        #[arg(allow_hyphen_values = true)]
        old: OsString,
        /// The new value
        #[arg(allow_hyphen_values = true, conflicts_with = "absent")]
        #[arg(required_unless_present = "absent")]
        new: Option<OsString>,
    },
    /// Delete a key; no error if it does not exist
    #[command(after_help = manual::KV_CODES)]
    Delete {
        /// The key
        key: OsString,
    },
    /// Show the status of a node, or of all nodes
    #[command(after_help = manual::STATUS)]
    Status {
        /// The node, as in 2 or n2 [default: all nodes]
        #[arg(value_parser = node_name)]
        node: Option<NodeId>,
    },
    /// Show the group and leader of a key, or all groups as they were created
    #[command(after_help = manual::KV_CODES)]
    Route {
        /// The key; it need not exist [default: the table of all groups]
        key: Option<OsString>,
    },
    /// List, replace, add or remove the members of the cluster, while it serves
    Member {
        /// What to do
        #[command(subcommand)]
        command: MemberCommand,
        /// How long `add` and `replace` wait for you to start a node
        #[arg(long, value_name = "N", default_value_t = 300, global = true)]
        start_timeout_s: u64,
    },
    /// Choose which node leads
    #[command(subcommand)]
    Leader(LeaderCommand),
    /// Write all keys and values to a new file
    ///
    /// The backup contains every write that was acknowledged before the command started; it prints the
    /// time. The cluster continues to serve. With several groups, a backup is not of one moment: they
    /// are copied one after another, so it may contain a later write without an earlier one. At level
    /// 2, keys with a lease are left out.
    #[command(after_help = manual::OPERATION)]
    Backup {
        /// The file, which must not exist; - is standard output, and the report goes to standard error
        file: PathBuf,
    },
    /// Write the keys and values of a backup into an empty cluster
    ///
    /// The cluster may have another number of nodes and groups than the one that was backed up. A backup
    /// of level 2, or a copy of etcd, needs one group, and raises the cluster to level 2 as `kv upgrade`
    /// does. The revision then continues at the microseconds since 1970.
    #[command(after_help = manual::RESTORE)]
    Restore {
        /// The backup; - is standard input, which is first copied to TMPDIR and verified
        file: PathBuf,
    },
}

/// A command of `kv leader`.
#[derive(Clone, PartialEq, Eq, Debug, Subcommand)]
pub enum LeaderCommand {
    /// Let a node lead, until it restarts or cannot lead any more
    #[command(after_help = manual::OPERATION)]
    Move {
        /// The node, as in 2 or n2
        #[arg(value_parser = node_name)]
        node: NodeId,
        /// Only this group [default: all groups of which the node is a member]
        #[arg(long, value_name = "G")]
        group: Option<u32>,
    },
    /// Let other nodes lead; until it restarts, the node leads only if no other can
    #[command(after_help = manual::OPERATION)]
    Drain {
        /// The node, as in 2 or n2
        #[arg(value_parser = node_name)]
        node: NodeId,
    },
}

/// A command of `kv member`.
#[derive(Clone, PartialEq, Eq, Debug, Subcommand)]
pub enum MemberCommand {
    /// List the members: who votes, how many entries each has, and which do not reply
    #[command(after_help = manual::MEMBER_LIST_CODES)]
    List {
        /// Wait until all voters reply and have all entries, as before the next restart
        #[arg(long)]
        wait: bool,
    },
    /// Give a member a new disk: after it lost its own, or to move it to another machine
    ///
    /// Start the node with an empty directory, before or after this command. It gets all entries from the
    /// others, and votes again as soon as it has them. Its old disk never votes again.
    #[command(after_help = manual::MEMBER_CODES)]
    Replace {
        /// The member, as in 3 or n3
        #[arg(value_parser = node_name)]
        node: NodeId,
        /// The new address of the member, if it moves to another machine
        #[arg(long, value_name = "HOST:PORT", value_parser = config::address_argument)]
        address: Option<SocketAddr>,
    },
    /// Add members, which vote as soon as they have all entries
    ///
    /// Prints how to start each of them. All become voters in one change, so that a cluster can grow from
    /// three to five voters: four tolerate no more failures than three.
    #[command(after_help = manual::MEMBER_CODES)]
    Add {
        /// Their addresses
        #[arg(required = true, value_name = "HOST:PORT", value_parser = config::address_argument)]
        addresses: Vec<SocketAddr>,
    },
    /// Let learners vote, after `replace` or `add` was interrupted
    #[command(after_help = manual::MEMBER_CODES)]
    Promote {
        /// The learners, as in 4 or n4
        #[arg(required = true, value_parser = node_name)]
        nodes: Vec<NodeId>,
    },
    /// Remove members; stop them when the command has succeeded
    #[command(after_help = manual::MEMBER_CODES)]
    Remove {
        /// The members, as in 4 or n4
        #[arg(required = true, value_parser = node_name)]
        nodes: Vec<NodeId>,
    },
}

/// Parses the command line of `quorate-node`, including the program's name.
pub fn node(arguments: impl IntoIterator<Item = OsString>) -> Result<NodePlan, Stop> {
    match node_command_line(arguments)? {
        NodeCommand::Plan(plan) => Ok(plan),
        NodeCommand::RunWithTrace(member, run, _) => Ok(NodePlan::Run(member, run)),
        NodeCommand::InitUnencrypted(init) => Ok(NodePlan::Init(init)),
        NodeCommand::RunWithMetrics(..) => {
            let why = "only the program quorate-node has the flag --metrics";
            Err(clap::Error::raw(ErrorKind::UnknownArgument, why).into())
        }
        NodeCommand::ClientSecret { .. } | NodeCommand::Secret { .. } => {
            let why = "only the program quorate-node has the commands client-secret and secret";
            Err(clap::Error::raw(ErrorKind::InvalidSubcommand, why).into())
        }
    }
}

/// As [`node`], with all commands.
#[doc(hidden)]
pub fn node_command_line(
    arguments: impl IntoIterator<Item = OsString>,
) -> Result<NodeCommand, Stop> {
    // `Init` cannot get this field, because programs list all its fields.
    const FLAG: &str = "allow-unencrypted";
    let help = "Also accept unencrypted datagrams, for nodes and clients of release e7f1d74";
    let flag = clap::Arg::new(FLAG).long(FLAG).action(clap::ArgAction::SetTrue).help(help);
    let line = <NodeLine as clap::CommandFactory>::command();
    let matches =
        line.mut_subcommand("init", |init| init.arg(flag)).try_get_matches_from(arguments)?;
    let NodeLine { member, run, metrics, trace, command } =
        clap::FromArgMatches::from_arg_matches(&matches)?;
    if let Some(NodeCommand::Plan(NodePlan::Init(init))) = &command
        && matches.subcommand_matches("init").is_some_and(|init| init.get_flag(FLAG))
    {
        return Ok(NodeCommand::InitUnencrypted(init.clone()));
    }
    Ok(command.unwrap_or_else(|| {
        let member = member.expect("without a command, clap requires these flags");
        match (metrics, trace) {
            (Some(address), trace) => NodeCommand::RunWithMetrics(member, run, address, trace),
            (None, Some(file)) => NodeCommand::RunWithTrace(member, run, file),
            (None, None) => NodeCommand::Plan(NodePlan::Run(member, run)),
        }
    }))
}

/// Parses the command line of `kv`, including the program's name.
pub fn kv(arguments: impl IntoIterator<Item = OsString>) -> Result<KvPlan, Stop> {
    Ok(KvPlan::try_parse_from(arguments)?)
}

/// Run a node of Quorate, a replicated key-value store, or create the files of a new cluster
///
/// A cluster is a few nodes that hold the same keys. With three nodes, any one may be down. A node
/// runs until it receives SIGTERM or SIGINT; on SIGHUP it reads its secrets again. After a restart with the same data
/// directory it continues where it stopped; with the default --sync, acknowledged writes are never
/// lost. It logs to standard error. To read and write keys, use `kv` or the Rust crate
/// `quorate-client`.
#[derive(Parser)]
#[command(name = "quorate-node", version, args_conflicts_with_subcommands = true)]
#[command(subcommand_negates_reqs = true, after_help = manual::NODE_CODES)]
#[command(after_long_help = [manual::NODE, manual::NODE_CODES].concat())]
struct NodeLine {
    #[command(flatten)]
    member: Option<Member>,
    #[command(flatten)]
    run: Run,
    /// Serve /metrics for Prometheus at HOST:PORT, by HTTP without authentication [default: off]
    #[arg(long, value_name = "ADDRESS", value_parser = config::address_argument)]
    metrics: Option<SocketAddr>,
    /// Has no effect; scripts for d4d5065 pass it.
    #[arg(long, value_name = "FILE", hide = true)]
    trace: Option<PathBuf>,
    #[command(subcommand)]
    command: Option<NodeCommand>,
}

const CAS_USAGE: &str = "kv cas [OPTIONS] KEY OLD NEW\n       kv cas [OPTIONS] --absent KEY NEW";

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
fn node_name(name: &str) -> Result<NodeId, String> {
    let id = name.strip_prefix('n').unwrap_or(name).parse().ok();
    let id = id.filter(|id| (1..=ID_MAX).contains(id));
    id.map(NodeId).ok_or_else(|| format!("expected a node id from 1 to {ID_MAX}, as in 1 or n1"))
}

/// Reports why a node does not start with its command line, and returns the exit code. A service manager does
/// not start a node with bad arguments again, so a failure of the name service must not count as such.
#[doc(hidden)]
pub fn refuse_start(stop: &Stop) -> std::process::ExitCode {
    let code = stop.report();
    if stop.to_string().contains(crate::config::NO_NAME_SERVICE) { 1.into() } else { code }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn command_lines_are_defined_consistently() {
        NodeLine::command().debug_assert();
        KvPlan::command().debug_assert();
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

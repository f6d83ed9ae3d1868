//! The command lines of both programs, as far as releases 0.1 and 0.2 could express them. No file is
//! opened here.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{Parser, Subcommand};

use crate::command_line::kv::{KvCommand, KvLine};
use crate::command_line::{NodeCommand, NodeLine, node_name, parse_node};
use crate::config;
use crate::protocol::NodeId;

pub use crate::command_line::kv::{KvOptions, LeaderCommand, MemberCommand};
pub use crate::command_line::{LogFormat, Member, Run, Salvage};
pub use quorate_terminal::{BAD_ARGUMENTS, Stop, counted};

/// A command of `quorate-node`.
#[derive(Clone, PartialEq, Eq, Debug, Subcommand)]
pub enum NodePlan {
    /// Create a cluster file for nodes on this machine, with fresh secrets
    Init(config::Init),
    /// Prepare the data directory of a new node, once, before its first start
    Format {
        /// The new node.
        #[command(flatten)]
        member: Member,
        /// The cluster already serves: the node has no vote until `kv member replace` or `add`
        #[arg(long)]
        join: bool,
    },
    /// Write a backup from data directories, if a majority of the nodes is lost for good
    Salvage(Salvage),
    /// Run a node: the command without a name.
    #[command(skip)]
    Run(Member, Run),
}

/// Read and write keys, and show the status of a cluster
#[derive(Clone, PartialEq, Eq, Debug, Parser)]
#[command(name = "kv", version)]
pub struct KvPlan {
    /// The cluster, the timeout and the output format.
    #[command(flatten)]
    pub options: KvOptions,
    /// The command; without one, `kv` is a console.
    #[command(subcommand)]
    pub command: Option<Command>,
}

/// A command of `kv`. Keys and values may contain any bytes.
#[derive(Clone, PartialEq, Eq, Debug, Subcommand)]
pub enum Command {
    /// Print the value of a key
    Get {
        /// The key
        key: OsString,
    },
    /// Set a key to a value
    Put {
        /// The key; created if it does not exist
        key: OsString,
        /// The new value
        #[arg(allow_hyphen_values = true)]
        value: OsString,
    },
    /// Set KEY to NEW if its value is OLD; otherwise print its value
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
    Delete {
        /// The key
        key: OsString,
    },
    /// Show the status of a node, or of all nodes
    Status {
        /// The node, as in 2 or n2 [default: all nodes]
        #[arg(value_parser = node_name)]
        node: Option<NodeId>,
    },
    /// Show the group and leader of a key, or all groups as they were created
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
    Backup {
        /// The file, which must not exist; - is standard output, and the report goes to standard error
        file: PathBuf,
    },
    /// Write the keys and values of a backup into an empty cluster
    Restore {
        /// The backup; - is standard input, which is first copied to TMPDIR and verified
        file: PathBuf,
    },
}

/// Parses the command line of `quorate-node`, including the program's name.
pub fn node(arguments: impl IntoIterator<Item = OsString>) -> Result<NodePlan, Stop> {
    let NodeLine { member, run, metrics, command, .. } = parse_node(arguments)?;
    match (command, member, metrics) {
        (None, Some(member), None) => Ok(NodePlan::Run(member, run)),
        (Some(NodeCommand::Init { init, .. }), ..) => Ok(NodePlan::Init(init)),
        (Some(NodeCommand::Format { member, join }), ..) => Ok(NodePlan::Format { member, join }),
        (Some(NodeCommand::Salvage(salvage)), ..) => Ok(NodePlan::Salvage(salvage)),
        (None, ..) => Err(only_in_program("quorate-node", "the flag --metrics")),
        (Some(_), ..) => Err(only_in_program("quorate-node", "this command")),
    }
}

/// Parses the command line of `kv`, including the program's name.
pub fn kv(arguments: impl IntoIterator<Item = OsString>) -> Result<KvPlan, Stop> {
    let words = Vec::from_iter(arguments);
    let KvLine { options, keep_going, command } = crate::command_line::kv::parse(&words)?;
    let command = match command {
        None if keep_going => return Err(only_in_program("kv", "the flag --keep-going")),
        None => return Ok(KvPlan { options, command: None }),
        Some(KvCommand::Get { key }) => Command::Get { key },
        Some(KvCommand::Put { key, value: Some(value), .. }) => Command::Put { key, value },
        Some(KvCommand::Cas { absent, key, old, new }) => Command::Cas { absent, key, old, new },
        Some(KvCommand::Delete { key }) => Command::Delete { key },
        Some(KvCommand::Status { node }) => Command::Status { node },
        Some(KvCommand::Route { key }) => Command::Route { key },
        Some(KvCommand::Member { command, start_timeout_s }) => {
            Command::Member { command, start_timeout_s }
        }
        Some(KvCommand::Leader(command)) => Command::Leader(command),
        Some(KvCommand::Backup { file }) => Command::Backup { file },
        Some(KvCommand::Restore {
            file: Some(file),
            revision_min: None,
            keep_revision: false,
            ..
        }) => Command::Restore { file },
        Some(_) => return Err(only_in_program("kv", "this command")),
    };
    Ok(KvPlan { options, command: Some(command) })
}

fn only_in_program(program: &str, what: &str) -> Stop {
    let why = format!("only the program {program} has {what}");
    clap::Error::raw(ErrorKind::UnknownArgument, why).into()
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn command_line_is_defined_consistently() {
        KvPlan::command().debug_assert();
        NodePlan::augment_subcommands(clap::Command::new("quorate-node")).debug_assert();
    }
}

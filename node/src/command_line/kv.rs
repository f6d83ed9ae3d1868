//! The command line of `kv`.

use std::ffi::{OsStr, OsString};
use std::net::SocketAddr;
use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{Args, CommandFactory, Parser, Subcommand, value_parser};
use quorate_terminal::duration::{self, Unit};
use quorate_terminal::{Stop, usage};

use super::guesses::OF_KV;
use super::{manual, node_name};
use crate::kv::mvcc::{HISTORY_BYTES, REVISION_MAX, Revision};
use crate::protocol::NodeId;

const CAS_USAGE: &str = "kv cas [OPTIONS] KEY OLD NEW\n       kv cas [OPTIONS] --absent KEY NEW";

const PUT_USAGE: &str = "kv put [OPTIONS] KEY VALUE\n       kv put [OPTIONS] KEY --file PATH";

const RESTORE_USAGE: &str = "kv restore [OPTIONS] FILE\n       kv restore [OPTIONS] --from-etcd URL\n       kv restore [OPTIONS] --unlock";

/// The commands whose operands are any bytes, and so may look like flags.
const WITH_FREE_OPERANDS: [&str; 7] = ["get", "put", "cas", "delete", "route", "backup", "restore"];

/// Read and write keys, and show the status of a cluster
///
/// Without a command, `kv` is a console: the same commands, one per line, from a terminal or a pipe.
/// Keys and values may contain any bytes.
#[derive(Clone, PartialEq, Eq, Debug, Parser)]
#[command(name = "kv", version, after_help = manual::KV_CODES)]
#[command(after_long_help = [manual::KV, manual::KV_CODES].concat())]
#[command(arg = quorate_terminal::generate::option())]
pub struct KvLine {
    /// The cluster, the timeout and the output format.
    #[command(flatten)]
    pub options: KvOptions,
    /// Continue with the next piped command after an error
    #[arg(long)]
    pub keep_going: bool,
    /// The command; without one, `kv` is a console.
    #[command(subcommand)]
    pub command: Option<KvCommand>,
}

/// The options of all `kv` commands.
#[derive(Clone, PartialEq, Eq, Debug, Args)]
pub struct KvOptions {
    /// The cluster file
    #[arg(long, value_name = "FILE", default_value = "cluster.json", global = true)]
    pub cluster: PathBuf,
    /// The time after which the outcome counts as unknown
    #[arg(long, value_name = "N", default_value_t = 5000, global = true,
          value_parser = duration::whole(Unit::Milliseconds, 1..=600_000))]
    pub timeout_ms: u64,
    /// Print one JSON object per line
    #[arg(long, global = true)]
    pub json: bool,
}

impl KvOptions {
    /// Whether a line of the console may have these options. Only `--json` can change there.
    pub fn are_allowed_in_console(&self) -> bool {
        let KvLine { options, .. } = KvLine::parse_from(["kv"]);
        *self == KvOptions { json: self.json, ..options }
    }
}

/// A command of `kv`. Keys and values may contain any bytes.
#[derive(Clone, PartialEq, Eq, Debug, Subcommand)]
pub enum KvCommand {
    /// Print the value of a key
    #[command(after_help = manual::KV_CODES)]
    Get {
        /// The key
        key: OsString,
    },
    /// Set a key to a value
    #[command(override_usage = PUT_USAGE, after_help = manual::KV_CODES)]
    Put {
        /// The key; created if it does not exist
        key: OsString,
        /// The new value
        #[arg(allow_hyphen_values = true, required_unless_present = "file")]
        value: Option<OsString>,
        /// Take the value from this file, byte for byte; - is standard input
        #[arg(long, value_name = "PATH", conflicts_with = "value")]
        file: Option<PathBuf>,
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
        #[arg(value_parser = duration::whole(Unit::Seconds, 0..=u64::MAX))]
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
    /// 2, it has the leases, too.
    #[command(after_help = manual::OPERATION)]
    Backup {
        /// The file, which must not exist; - is standard output, and the report goes to standard error
        file: PathBuf,
    },
    /// Write the keys and values of a backup into an empty cluster
    ///
    /// The cluster may have another number of nodes and groups than the one that was backed up. A backup
    /// of level 2, or a copy of etcd, needs one group, and raises the cluster to level 2 as `kv upgrade`
    /// does. The revision then continues at a number that follows the clock. The cluster refuses clients until
    /// the restore has finished; after an interruption, run it again.
    #[command(override_usage = RESTORE_USAGE, after_help = manual::RESTORE)]
    Restore {
        /// The backup, or a snapshot of etcd; - is a backup on standard input, which is first copied to TMPDIR and verified
        #[arg(required_unless_present_any = ["url", "unlock"])]
        file: Option<PathBuf>,
        /// At level 2, continue at least at this revision, if clients may have seen a higher one than the clock gives
        #[arg(long, value_name = "N", allow_negative_numbers = true)]
        #[arg(value_parser = value_parser!(Revision).range(1..=REVISION_MAX / 2))]
        revision_min: Option<Revision>,
        /// Continue just after the revision of the backup. Use it only if no client has seen a later one
        #[arg(long, conflicts_with = "revision_min")]
        keep_revision: bool,
        /// Restore nothing, and let the cluster serve the keys that it has, although a restore has not finished
        #[arg(long, conflicts_with_all = ["file", "url", "revision_min", "keep_revision"])]
        unlock: bool,
        /// Accept a file of etcd without a hash, such as member/snap/db, which may lack acknowledged writes
        #[arg(long, conflicts_with_all = ["url", "unlock"])]
        skip_hash_check: bool,
        /// The etcd to copy, in place of a file.
        #[command(flatten, next_help_heading = "Copy of etcd")]
        etcd: Option<Etcd>,
    },
    /// Check that every group serves
    #[command(after_help = manual::HEALTH)]
    Health,
    /// Raise the cluster to level 2, for quorate-etcd; there is no way back
    #[command(after_help = manual::UPGRADE)]
    Upgrade {
        /// The size of the history.
        #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1 << 10..=1 << 40))]
        #[arg(help = format!(
            "The memory of each node for the latest changes, which watches and reads of earlier \
             revisions need; the same flag of a node overrides it [default: {HISTORY_BYTES}]"
        ))]
        history_bytes: Option<u64>,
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
        #[arg(long, value_name = "HOST:PORT", value_parser = quorate_client::config::address_argument)]
        address: Option<SocketAddr>,
    },
    /// Add members, which vote as soon as they have all entries
    ///
    /// Prints how to start each of them. All become voters in one change, so that a cluster can grow from
    /// three to five voters: four tolerate no more failures than three.
    #[command(after_help = manual::MEMBER_CODES)]
    Add {
        /// Their addresses
        #[arg(required = true, value_name = "HOST:PORT", value_parser = quorate_client::config::address_argument)]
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

/// The flags of `kv restore` that name a running etcd.
#[derive(Clone, PartialEq, Eq, Debug, Args)]
pub struct Etcd {
    /// Copy the keys of a running etcd, at one revision, and its leases; needs the program quorate-etcd
    #[arg(long = "from-etcd", value_name = "URL", required = false, conflicts_with = "file")]
    pub url: String,
    /// The authorities that have signed the certificate of etcd, as PEM
    #[arg(long, value_name = "FILE", conflicts_with = "file")]
    pub cacert: Option<PathBuf>,
    /// The certificate of this client, as PEM
    #[arg(long, value_name = "FILE", requires = "key", conflicts_with = "file")]
    pub cert: Option<PathBuf>,
    /// The private key of that certificate, as PEM
    #[arg(long, value_name = "FILE", requires = "cert", conflicts_with = "file")]
    pub key: Option<PathBuf>,
    /// A user of etcd with the role root [default: the variable ETCDCTL_USER]
    #[arg(long, value_name = "NAME:PASSWORD", conflicts_with = "file")]
    pub user: Option<String>,
    /// Copy only the keys if --user may not read the users; authentication is then off
    #[arg(long, conflicts_with = "file")]
    pub without_users: bool,
}

impl KvCommand {
    /// Whether the command reads standard input, or needs standard output for itself.
    pub fn has_stream(&self) -> bool {
        match self {
            KvCommand::Put { file: Some(file), .. } => {
                is_stream(file) || file.as_os_str() == "/dev/stdin"
            }
            KvCommand::Backup { file } | KvCommand::Restore { file: Some(file), .. } => {
                is_stream(file)
            }
            _ => false,
        }
    }
}

/// Whether the name of a file stands for standard input or output.
pub fn is_stream(file: impl AsRef<OsStr>) -> bool {
    file.as_ref() == "-"
}

/// Parses a command line, including the program's name.
pub fn parse(words: &[OsString]) -> Result<KvLine, Stop> {
    let line: KvLine = usage::parse(words, OF_KV).map_err(|error| match error.kind() {
        ErrorKind::DisplayHelp => refuse_doubtful_help(words).unwrap_or(error),
        _ => error,
    })?;
    if line.keep_going && line.command.is_some() {
        let why = "--keep-going is for commands on standard input; leave it out";
        return Err(clap::Error::raw(ErrorKind::ArgumentConflict, why).into());
    }
    if let Some(value) = option_as_value(line.command.as_ref(), words) {
        let why = format!(
            "{value:?} looks like an option, so nothing was written; to store it as a value, put -- \
             before the key"
        );
        return Err(clap::Error::raw(ErrorKind::UnknownArgument, why).into());
    }
    Ok(line)
}

/// Returns a value of `command` that may be an unknown option, because it comes before any `--`. Negative numbers and
/// texts such as `-----BEGIN` are not.
fn option_as_value<'a>(command: Option<&'a KvCommand>, words: &[OsString]) -> Option<&'a OsString> {
    let values = match command? {
        KvCommand::Put { value, .. } => [value.as_ref(), None],
        KvCommand::Cas { old, new, .. } => [Some(old), new.as_ref()],
        _ => return None,
    };
    let is_option = |value: &&OsString| match value.as_encoded_bytes() {
        [b'-', b'-', letter, ..] | [b'-', letter] => letter.is_ascii_alphabetic(),
        _ => false,
    };
    let is_unescaped = |value: &&OsString| {
        !words.iter().skip_while(|word| *word != "--").any(|word| word == *value)
    };
    values.into_iter().flatten().filter(is_option).find(is_unescaped)
}

/// Returns an error if a request for help may have been meant as a key or a value. Help exits with
/// 0, which a script would take for a stored value or an acquired lock. Storing the word instead
/// would overwrite a key of a user who did want help.
fn refuse_doubtful_help(words: &[OsString]) -> Option<clap::Error> {
    let (name, operands) = after_options(words.get(1..)?).split_first()?;
    let name = WITH_FREE_OPERANDS.into_iter().find(|known| name == known)?;
    let is_help = |word: &OsString| word == "-h" || word == "--help";
    // No command has more than three operands, so more words that are all options cannot stand for them.
    let options = operands.strip_prefix(&[OsString::from("--absent")]).unwrap_or(operands);
    if operands.len() > 3 && matches!(after_options(options), [last] if is_help(last)) {
        return None;
    }
    match operands {
        [only] if is_help(only) => None,
        [flag, last] if name == "cas" && flag == "--absent" && is_help(last) => None,
        _ => Some(clap::Error::raw(
            ErrorKind::UnknownArgument,
            format!(
                "an argument looks like -h or --help, so nothing was done; to pass it as it is, \
                 put -- before it; for help, give no other argument to `kv {name}`"
            ),
        )),
    }
}

/// Skips the options before the name of a command.
fn after_options(mut words: &[OsString]) -> &[OsString] {
    let grammar = KvLine::command();
    let option = |word: &OsString| {
        let word = word.to_string_lossy();
        let long = word.strip_prefix("--")?.split('=').next();
        let option = grammar.get_arguments().find(|option| option.get_long() == long)?;
        Some(if option.get_action().takes_values() && !word.contains('=') { 2 } else { 1 })
    };
    while let Some(word_count) = words.first().and_then(option) {
        words = words.get(word_count..).unwrap_or_default();
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<Option<KvCommand>, u8> {
        let words: Vec<OsString> = line.split(' ').map(OsString::from).collect();
        parse(&words).map(|plan| plan.command).map_err(|stop| stop.code())
    }

    fn put(key: &str, value: &str) -> Result<Option<KvCommand>, u8> {
        Ok(Some(KvCommand::Put { key: key.into(), value: Some(value.into()), file: None }))
    }

    #[test]
    #[ignore = "slow"]
    fn word_that_looks_like_a_flag_is_stored_or_refused() {
        let words = "-h --help -hh -hello -V --version --help=x --json --absent --file --file=x \
                     --keep-going --cluster --cluster=x --timeout-ms - -- help v";
        for options in ["", "--json ", "--cluster put ", "--timeout-ms=9 --json "] {
            for (key, value) in
                words.split(' ').flat_map(|key| words.split(' ').map(move |value| (key, value)))
            {
                // These name a file.
                if key.starts_with("--file") || value == "--file=x" {
                    continue;
                }
                let line = format!("kv {options}put {key} {value}");
                let found = parsed(&line);
                assert!(found == put(key, value) || found == Err(254), "{line}: {found:?}");
                assert_eq!(parsed(&format!("kv {options}put -- {key} {value}")), put(key, value));
            }
        }
        for line in [
            "cas --absent lock --help",
            "cas k -h new",
            "cas k old -h",
            "cas -h old new",
            "get -hello",
            "delete -hello",
            "delete --json -h",
            "backup -hourly",
        ] {
            assert_eq!(parsed(&format!("kv {line}")), Err(254), "{line}");
        }
    }

    #[test]
    fn help_without_operands_is_printed() {
        for line in [
            "--help",
            "--version",
            "-h put",
            "put --help",
            "--cluster c get -h",
            "cas --absent --help",
            "help put",
            "health -h",
            "member remove 4 --help",
        ] {
            assert_eq!(parsed(&format!("kv {line}")), Err(0), "{line}");
        }
    }

    #[test]
    fn value_is_refused_only_if_it_looks_like_an_option() {
        for value in ["-", "-5", "---", "-----BEGIN", "-Xmx2g"] {
            assert_eq!(parsed(&format!("kv put k {value} --json")), put("k", value));
        }
        let file = |file: &str| {
            Ok(Some(KvCommand::Put { key: "k".into(), value: None, file: Some(file.into()) }))
        };
        assert_eq!(parsed("kv put k --file -"), file("-"));
        assert_eq!(parsed("kv put --file=x k --json"), file("x"));
        assert_eq!(parsed("kv put k --file=x"), file("x"));
        for line in [
            "kv put k --file",
            "kv put k --fiel=x",
            "kv put k -f",
            "kv cas k old --file=x",
            "kv cas --absent k --file=x",
            "kv put k v --file x",
            "kv put k",
            "kv --keep-going get k",
            "kv restore",
            "kv restore f --from-etcd u",
            "kv restore f --cacert c",
        ] {
            assert_eq!(parsed(line), Err(254), "{line}");
        }
    }
}

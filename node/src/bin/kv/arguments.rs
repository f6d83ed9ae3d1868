//! The command line of `kv`: the grammar of [`KvPlan`], and the commands and flags that extend it.
//!
//! Programs match on all variants of [`Command`], so it cannot grow. Additions are defined here.

use std::ffi::{OsStr, OsString};
use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{Arg, ArgAction, ArgMatches, Args, CommandFactory, FromArgMatches, value_parser};
use node::cli::{self, Command, KvOptions, KvPlan};
use node::kv::mvcc::{HISTORY_BYTES, REVISION_MAX, Revision};

const HEALTH: &str = "\
Reads one key in each group. The leader replies only after a majority has
confirmed it, so a cluster with a minority down is healthy; `kv status` shows
which nodes are down. Nothing is written.

Exit codes:
  0    every group serves
  1    at least one group has not served the read within --timeout-ms
  254  bad arguments or a bad cluster file";

const UPGRADE: &str = "\
Level 2 adds what quorate-etcd needs: revisions, transactions, watches and leases.
The keys stay, and the cluster continues to serve. It must have one group, and all
members, learners too, must reply and run this release.

There is no way back: nodes of earlier releases cannot follow afterwards. Run
`kv backup` first. To repeat the command does no harm.

Exit codes:
  0    the cluster is at level 2
  1    refused: nothing has changed; names each member that prevents it
  2    outcome unknown, because the leader did not reply in time; repeat the command
  254  bad arguments or a bad cluster file";

const PUT_USAGE: &str = "kv put [OPTIONS] KEY VALUE\n       kv put [OPTIONS] KEY --file PATH";

const RESTORE_USAGE: &str =
    "kv restore [OPTIONS] FILE\n       kv restore [OPTIONS] --from-etcd URL";

/// The commands whose operands are any bytes, and so may look like flags.
const WITH_FREE_OPERANDS: [&str; 7] = ["get", "put", "cas", "delete", "route", "backup", "restore"];

/// A parsed command line.
#[derive(PartialEq, Debug)]
pub struct Plan {
    pub options: KvOptions,
    /// Whether piped commands continue after an error.
    pub keep_going: bool,
    /// None for the console.
    pub task: Option<Task>,
}

/// A command of `kv`.
#[derive(PartialEq, Debug)]
pub enum Task {
    Basic(Command),
    PutFile {
        key: OsString,
        file: PathBuf,
    },
    Health,
    FromEtcd(Etcd),
    /// A restore, after which the cluster continues at least at this revision.
    RestoreFrom {
        revision_min: Revision,
        restore: Box<Task>,
    },
    Upgrade {
        history_bytes: Option<u64>,
    },
}

/// The flags of `kv restore` that name a running etcd.
#[derive(PartialEq, Debug, Args)]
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
    /// A user of etcd that may read all keys [default: the variable ETCDCTL_USER]
    #[arg(long, value_name = "NAME:PASSWORD", conflicts_with = "file")]
    pub user: Option<String>,
}

impl Task {
    /// Whether the command reads standard input, or needs standard output for itself.
    pub fn has_stream(&self) -> bool {
        match self {
            Task::PutFile { file, .. } => is_stream(file) || file.as_os_str() == "/dev/stdin",
            Task::RestoreFrom { restore, .. } => restore.has_stream(),
            Task::Basic(Command::Backup { file } | Command::Restore { file }) => is_stream(file),
            _ => false,
        }
    }
}

/// Whether the name of a file stands for standard input or output.
pub fn is_stream(file: impl AsRef<OsStr>) -> bool {
    file.as_ref() == "-"
}

/// Parses a command line, including the program's name.
pub fn parse(words: &[OsString]) -> Result<Plan, cli::Stop> {
    // A new flag must not change the meaning of a valid line: `kv put k --file` stores `--file`.
    if let Ok(KvPlan { options, command }) = cli::kv(words.iter().cloned()) {
        return Ok(Plan { options, keep_going: false, task: command.map(Task::Basic) });
    }
    let matches = grammar().try_get_matches_from(words).map_err(|error| match error.kind() {
        ErrorKind::DisplayHelp => refuse_doubtful_help(words).unwrap_or(error),
        _ => error,
    })?;
    let plan = Plan {
        options: KvOptions::from_arg_matches(&matches)?,
        keep_going: matches.get_flag("keep_going"),
        task: task(&matches)?,
    };
    if plan.keep_going && plan.task.is_some() {
        let why = "--keep-going is for commands on standard input; leave it out";
        return Err(clap::Error::raw(ErrorKind::ArgumentConflict, why).into());
    }
    Ok(plan)
}

fn grammar() -> clap::Command {
    let keep_going = Arg::new("keep_going")
        .long("keep-going")
        .action(ArgAction::SetTrue)
        .help("Continue with the next piped command after an error");
    let file = Arg::new("file")
        .long("file")
        .value_name("PATH")
        .value_parser(value_parser!(PathBuf))
        .conflicts_with("value")
        .help("Take the value from this file, byte for byte; - is standard input");
    let health =
        clap::Command::new("health").about("Check that every group serves").after_help(HEALTH);
    let history = Arg::new("history_bytes")
        .long("history-bytes")
        .value_name("N")
        .value_parser(value_parser!(u64).range(1 << 10..=1 << 40))
        .help(format!(
            "The memory of each node for the latest changes, which watches and reads of earlier \
             revisions need; it cannot change later [default: {HISTORY_BYTES}]"
        ));
    let upgrade = clap::Command::new("upgrade")
        .about("Raise the cluster to level 2, for quorate-etcd; there is no way back")
        .arg(history)
        .after_help(UPGRADE);
    let with_file = |put: clap::Command| {
        put.mut_arg("value", |value| value.required(false).required_unless_present("file"))
            .arg(file)
            .override_usage(PUT_USAGE)
    };
    let revision_min = Arg::new("revision_min")
        .long("revision-min")
        .value_name("N")
        .value_parser(value_parser!(Revision).range(1..=REVISION_MAX / 2))
        .allow_negative_numbers(true)
        .help("At level 2, continue at least at this revision, if clients may have seen a higher one than the clock gives");
    let with_etcd = |restore: clap::Command| {
        restore
            .arg(revision_min)
            .next_help_heading("Copy of etcd")
            .args(Etcd::augment_args(clap::Command::new("")).get_arguments())
            .mut_arg("file", |file| file.required(false).required_unless_present("url"))
            .override_usage(RESTORE_USAGE)
    };
    KvPlan::command()
        .mut_subcommand("restore", with_etcd)
        .arg(keep_going)
        .mut_subcommand("put", with_file)
        .subcommands([health, upgrade])
}

fn task(matches: &ArgMatches) -> Result<Option<Task>, clap::Error> {
    let task = plain_task(matches)?;
    Ok(match matches.subcommand_matches("restore").and_then(|it| it.get_one("revision_min")) {
        Some(&revision_min) => {
            task.map(|it| Task::RestoreFrom { revision_min, restore: it.into() })
        }
        None => task,
    })
}

fn plain_task(matches: &ArgMatches) -> Result<Option<Task>, clap::Error> {
    Ok(Some(match matches.subcommand() {
        None => return Ok(None),
        Some(("health", _)) => Task::Health,
        Some(("upgrade", upgrade)) => {
            Task::Upgrade { history_bytes: upgrade.get_one("history_bytes").copied() }
        }
        Some(("restore", restore)) if restore.contains_id("url") => {
            Task::FromEtcd(Etcd::from_arg_matches(restore)?)
        }
        Some(("put", put)) if put.contains_id("file") => Task::PutFile {
            key: put.get_one("key").cloned().expect("it is required"),
            file: put.get_one("file").cloned().expect("it is present"),
        },
        Some(_) => Task::Basic(Command::from_arg_matches(matches)?),
    }))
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
    let grammar = grammar();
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

    fn parsed(line: &str) -> Result<Option<Task>, u8> {
        let words: Vec<OsString> = line.split(' ').map(OsString::from).collect();
        parse(&words).map(|plan| plan.task).map_err(|stop| stop.code())
    }

    fn put(key: &str, value: &str) -> Result<Option<Task>, u8> {
        Ok(Some(Task::Basic(Command::Put { key: key.into(), value: value.into() })))
    }

    #[test]
    fn grammar_is_defined_consistently() {
        grammar().debug_assert();
    }

    #[test]
    fn word_that_looks_like_a_flag_is_stored_or_refused() {
        let words = "-h --help -hh -hello -V --version --help=x --json --absent --file --file=x \
                     --keep-going --cluster --cluster=x --timeout-ms - -- help v";
        for options in ["", "--json ", "--cluster put ", "--timeout-ms=9 --json "] {
            for (key, value) in
                words.split(' ').flat_map(|key| words.split(' ').map(move |value| (key, value)))
            {
                // This order is the other way to name a file.
                if key.starts_with("--file") {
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
    fn new_flags_do_not_take_values_away() {
        for value in ["-", "--file", "--file=x", "--keep-going", "--version"] {
            assert_eq!(parsed(&format!("kv put k {value} --json")), put("k", value));
        }
        let file = |file: &str| Ok(Some(Task::PutFile { key: "k".into(), file: file.into() }));
        assert_eq!(parsed("kv put k --file -"), file("-"));
        assert_eq!(parsed("kv put --file=x k --json"), file("x"));
        for line in [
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

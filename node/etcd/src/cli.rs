//! The command line. No file is opened here, except for etcd's `--config-file`.

mod config_file;
mod founding;
mod settings;
mod table;
#[cfg(test)]
#[path = "../../terminal/tests/shared/typos.rs"]
mod typos;

use std::ffi::OsString;
use std::fmt;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::builder::{BoolishValueParser, PossibleValuesParser};
use clap::error::ErrorKind;
use clap::{ArgAction, Args, CommandFactory, FromArgMatches, Parser};
use http::Uri;
use node::backup::REQUEST_BYTES_MAX;
use node::command_line::{Member, Run};
use quorate_terminal::duration::{self, Unit};
use quorate_terminal::usage::{self, Guess};
use quorate_terminal::{Stop, generate};
use serde::{Deserialize, Serialize};
use tracing::level_filters::LevelFilter;

use crate::limits::{BCRYPT_COST, Sizes};
pub(crate) use founding::{DEFAULT_TOKEN, Founding, Members};

/// The version of etcd that a node reports by default. kubeadm refuses an earlier one.
const ETCD_VERSION: &str = "3.5.24";

/// The ways to allow a port without certificates beyond loopback.
pub(crate) const INSECURE: &str = "--insecure, or QUORATE_INSECURE=true";

/// etcd's settings that are on or off.
const SWITCHES: [&str; 4] =
    ["client_cert_auth", "auto_tls", "peer_auto_tls", "peer_skip_client_san_verification"];

// Headings of `--help`.
const ACCESS: &str = "TLS and users";
const LIMITS: &str = "Limits";

const AFTER_HELP: &str = "\
Examples:
  quorate-etcd                 one node on 127.0.0.1:2379, with its data in default.quorate
  quorate-etcd --insecure --name a --initial-cluster a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380
                               a member of a cluster, as in etcd, in a network that you trust
  quorate-etcd --id 1 --cluster cluster.json --data n1 --listen-client-urls http://127.0.0.1:2379
                               a node of a cluster, after `quorate-node init` and `format`
  quorate-etcd export --help   how to save the keys of a running etcd as a backup

Settings of etcd can be flags, variables such as ETCD_DATA_DIR, or lines of a --config-file. Those that are not
listed here get a warning, or are refused if the store would be less safe without them.

Manual, in Quorate's repository:
  docs/tasks/etcd.md                  first steps; leads to TLS, users, members
  docs/tasks/deploy.md                several machines
  docs/reference/etcd-differences.md  supported calls, differences from etcd

Exit codes:
  0    stopped by SIGTERM or SIGINT
  1    the node cannot start or continue
  254  bad arguments, bad certificates or a bad cluster file";

/// Run a node of Quorate that also serves version 3 of etcd's API, as gRPC and as JSON
///
/// It starts as etcd does, alone or with --initial-cluster. With --id, --cluster and --data it is `quorate-node` with a
/// port for etcd's clients; both programs use the same files, and can be mixed in a cluster. The cluster
/// must have one group. A new cluster serves etcd's API at once; a cluster that `quorate-node` has used
/// needs `kv upgrade` first.
#[derive(Debug, Parser)]
#[command(name = "quorate-etcd", version, after_help = AFTER_HELP, args_override_self = true)]
pub(crate) struct Plan {
    #[command(flatten)]
    pub member: Option<Member>,
    /// The directory for all files of this member; created if it is missing [default: default.quorate, or
    /// NAME.quorate with several members]
    #[arg(long, value_name = "DIR", conflicts_with = "Member")]
    pub data_dir: Option<PathBuf>,
    #[command(flatten)]
    pub run: Run,
    /// The URLs at which to serve clients, separated by commas. With port 0, a free port is picked and logged
    #[arg(long, value_name = "URLS", value_delimiter = ',', value_parser = Url::parse)]
    #[arg(default_value = "http://127.0.0.1:2379")]
    pub listen_client_urls: Vec<Url>,
    /// More such URLs. Unlike in etcd, all URLs serve both gRPC and HTTP
    #[arg(long, value_name = "URLS", value_delimiter = ',', value_parser = Url::parse)]
    listen_client_http_urls: Vec<Url>,
    /// The URLs that the member list shows for this node [default: --listen-client-urls]
    #[arg(long, value_name = "URLS", value_delimiter = ',', value_parser = Url::parse)]
    pub advertise_client_urls: Vec<Url>,
    /// Additional URLs that serve only /metrics and the health checks
    #[arg(long, value_name = "URLS", value_delimiter = ',', value_parser = Url::parse)]
    pub listen_metrics_urls: Vec<Url>,
    /// The same as --listen-metrics-urls http://HOST:PORT
    #[arg(long, value_name = "ADDRESS", value_parser = quorate_client::config::address_argument)]
    metrics: Option<SocketAddr>,
    #[command(flatten)]
    pub tls: Tls,
    /// The size of this node's history, which serves watches and reads of earlier revisions [default: as at the
    /// first start of the cluster, which is 134217728, or a sixteenth of the memory if that is less]
    #[arg(long, value_name = "N")]
    #[arg(help_heading = LIMITS)]
    pub history_bytes: Option<u64>,
    /// Refuse puts and new leases while the keys take this much memory; -1 for no quota
    /// [default: less than a third of the memory of the machine or container]
    #[arg(
        long,
        value_name = "N",
        allow_negative_numbers = true,
        default_value_t = 0,
        hide_default_value = true
    )]
    #[arg(help_heading = LIMITS)]
    pub quota_backend_bytes: i64,
    /// Allow client and peer URLs without certificates beyond loopback: any machine that reaches such a port may get
    /// all keys
    #[arg(long, env = "QUORATE_INSECURE", hide_env_values = true, value_parser = is_on)]
    #[arg(help_heading = ACCESS)]
    pub insecure: bool,
    /// Skip some checks of rights, for members behind NAT and for clients that lack a login: those of leases, compactions,
    /// the status, the lists of members and alarms, and of machines that request the secret. See docs/reference/security.md
    #[arg(long)]
    #[arg(help_heading = ACCESS)]
    pub legacy_access: bool,
    /// The most compares of a transaction, and the most steps of each branch
    #[arg(long, value_name = "N", default_value_t = Sizes::OF_ETCD.steps as u32)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=100_000))]
    #[arg(help_heading = LIMITS)]
    max_txn_ops: u32,
    /// The size of the largest write
    #[arg(long, value_name = "N", default_value_t = Sizes::OF_ETCD.request_bytes as u32)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=REQUEST_BYTES_MAX as i64))]
    #[arg(help_heading = LIMITS)]
    max_request_bytes: u32,
    /// The seconds after which a token expires that this node has not seen meanwhile
    #[arg(long, value_name = "SECONDS", default_value_t = 300)]
    #[arg(value_parser = duration::whole(Unit::Seconds, 0..=u64::MAX))]
    #[arg(help_heading = ACCESS)]
    auth_token_ttl: u64,
    /// The cost of the hash of a new password; each step doubles its time. Outside of 4 to 31, the default
    #[arg(long, value_name = "N", default_value_t = BCRYPT_COST)]
    #[arg(help_heading = ACCESS)]
    bcrypt_cost: u32,
    /// The version of etcd to report to clients and installers
    #[arg(long, value_name = "X.Y.Z", default_value = ETCD_VERSION, value_parser = version)]
    pub etcd_version: String,
    /// etcd's name for --log
    #[arg(long, value_name = "LEVEL", hide_possible_values = true, ignore_case = true)]
    #[arg(value_parser = PossibleValuesParser::new(["debug", "info", "warn", "error", "dpanic", "panic", "fatal"]))]
    log_level: Option<String>,
    #[command(flatten)]
    pub founding: Founding,
    /// The settings of etcd that have no effect.
    #[arg(skip)]
    pub ignored_settings: Vec<String>,
    /// One of them that would restrict who may join.
    #[arg(skip)]
    pub peer_restriction: Option<String>,
    /// Whether the program is called `etcd`, or has its flags for a cluster. It then has etcd's defaults.
    #[arg(skip)]
    pub is_as_etcd: bool,
}

impl Plan {
    /// Leaves each URL of both flags once in `listen_client_urls`. Each URL with port 0 gets its own port.
    fn merge_client_urls(&mut self) {
        let mut urls = std::mem::take(&mut self.listen_client_urls);
        urls.append(&mut self.listen_client_http_urls);
        for url in urls {
            if url.port == 0 || !self.listen_client_urls.contains(&url) {
                self.listen_client_urls.push(url);
            }
        }
    }

    fn has_port_with_both_schemes(&self) -> bool {
        let (urls, other) =
            (&self.listen_client_urls, |url: &Url| Url { has_tls: !url.has_tls, ..url.clone() });
        urls.iter().any(|url| url.port > 0 && urls.contains(&other(url)))
    }

    pub(crate) fn sizes(&self) -> Sizes {
        Sizes { steps: self.max_txn_ops as usize, request_bytes: self.max_request_bytes as usize }
    }

    /// As in etcd, zero stands for the default.
    pub(crate) fn token_ttl(&self) -> Duration {
        Duration::from_secs(if self.auth_token_ttl == 0 { 300 } else { self.auth_token_ttl })
    }

    pub(crate) fn bcrypt_cost(&self) -> u32 {
        if (4..=31).contains(&self.bcrypt_cost) { self.bcrypt_cost } else { BCRYPT_COST }
    }
}

fn version(text: &str) -> Result<String, &'static str> {
    let numbers = Vec::from_iter(text.split('.').map(str::parse::<u16>));
    matches!(numbers[..], [Ok(_), Ok(_), Ok(_)])
        .then(|| text.to_owned())
        .ok_or("expected a version such as 3.6.5")
}

/// The files for `https` URLs.
#[derive(Clone, Debug, Args)]
pub(crate) struct Tls {
    /// The certificate of this node, followed by its chain, as PEM. It is read again when it changes
    #[arg(long, value_name = "FILE", requires = "key_file")]
    #[arg(help_heading = ACCESS)]
    pub cert_file: Option<PathBuf>,
    /// The private key of that certificate, as PEM
    #[arg(long, value_name = "FILE", requires = "cert_file")]
    #[arg(help_heading = ACCESS)]
    pub key_file: Option<PathBuf>,
    /// Require a client certificate from one of these authorities, as PEM
    #[arg(long, value_name = "FILE", requires = "cert_file")]
    #[arg(help_heading = ACCESS)]
    pub trusted_ca_file: Option<PathBuf>,
    /// Take the common name of a client's certificate as its user. It needs --trusted-ca-file
    #[arg(long)]
    #[arg(help_heading = ACCESS)]
    pub client_cert_auth: bool,
    /// Without --cert-file: make a new certificate at each start. It encrypts, but clients cannot verify it
    #[arg(long)]
    #[arg(help_heading = ACCESS)]
    pub auto_tls: bool,
    /// The cipher suites of TLS 1.2 to allow, separated by commas [default: all with ECDHE and AEAD]
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    #[arg(help_heading = ACCESS)]
    pub cipher_suites: Vec<String>,
    /// The lowest version of TLS
    #[arg(long, value_name = "VERSION", default_value = "TLS1.2", value_parser = ["TLS1.2", "TLS1.3"])]
    #[arg(help_heading = ACCESS)]
    pub tls_min_version: String,
    /// The highest version of TLS
    #[arg(long, value_name = "VERSION", default_value = "TLS1.3", value_parser = ["TLS1.2", "TLS1.3"])]
    #[arg(help_heading = ACCESS)]
    pub tls_max_version: String,
}

/// An `http` or `https` URL with a port, and without a path.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Url {
    pub has_tls: bool,
    /// A name or an address; one of IPv6 in brackets.
    pub host: String,
    pub port: u16,
}

impl Url {
    pub fn parse(text: &str) -> Result<Url, &'static str> {
        const EXPECTED: &str = "expected http://HOST:PORT or https://HOST:PORT";
        if text.trim().starts_with("unix") {
            return Err("Unix sockets are not supported; use a port of 127.0.0.1");
        }
        let uri: Uri = text.trim().parse().map_err(|_| EXPECTED)?;
        match (uri.scheme_str(), uri.host(), uri.port_u16(), uri.path()) {
            (Some(scheme @ ("http" | "https")), Some(host), Some(port), "/")
                if !host.is_empty() =>
            {
                Ok(Url { has_tls: scheme == "https", host: host.to_owned(), port })
            }
            _ => Err(EXPECTED),
        }
    }

    /// The host, without brackets.
    pub fn name(&self) -> &str {
        self.host.trim_matches(['[', ']'])
    }
}

impl TryFrom<String> for Url {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Url, &'static str> {
        Url::parse(&text)
    }
}

impl From<Url> for String {
    fn from(url: Url) -> String {
        url.to_string()
    }
}

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "http{}://{}:{}", if self.has_tls { "s" } else { "" }, self.host, self.port)
    }
}

/// The words that users of etcdctl and of other servers try, each with its tip.
#[rustfmt::skip]
const GUESSES: &[Guess] = &[
    ("", "run start serve server", "a node needs no command; leave it out"),
    ("", "get put del watch txn member endpoint snapshot lease", "that is a command of etcdctl"),
    ("", "init format salvage", "that is a command of the program quorate-node"),
    ("", "--port --host --bind --address --endpoints", "use `--listen-client-urls URLS`"),
    ("", "--peers --join", "use `--initial-cluster`, or `--cluster FILE`"),
    ("", "--dir", "use `--data-dir DIR`"),
    ("", "--cacert", "use `--trusted-ca-file FILE`"),
    ("", "--config", "use --config-file for the settings of etcd, or `--cluster FILE`"),
    ("", "--verbose", "use `--log-level debug`"),
];

/// The flags of [`Plan`], with the rules that its attributes cannot express.
pub(crate) fn grammar() -> clap::Command {
    const OF_MEMBER: [&str; 3] = ["id", "cluster", "data"];
    let all_or_none = |grammar: clap::Command, name| {
        grammar.mut_arg(name, |flag| {
            flag.required(false).requires_all(OF_MEMBER.into_iter().filter(|it| *it != name))
        })
    };
    let grammar = OF_MEMBER.into_iter().fold(Plan::command().arg(generate::option()), all_or_none);
    SWITCHES.into_iter().fold(grammar, |grammar, name| grammar.mut_arg(name, with_value))
}

/// Parses the command line, including the program's name.
pub(crate) fn parse(arguments: impl IntoIterator<Item = OsString>) -> Result<Plan, Stop> {
    let mut grammar = grammar();
    let arguments = Vec::from_iter(arguments);
    let is_etcd = arguments.first().is_some_and(|program| Path::new(program).ends_with("etcd"));
    if is_etcd {
        // Playbooks read this line.
        grammar = grammar.display_name("etcd Version:").version(ETCD_VERSION);
    }
    let settings::Completed { arguments, added, ignored, peer_restriction } =
        settings::complete(arguments, std::env::vars_os())
            .map_err(|why| clap::Error::raw(ErrorKind::UnknownArgument, why))?;
    let matches = usage::matches(&mut grammar, &arguments, GUESSES);
    let matches = matches.map_err(|error| name_variable(error, &added))?;
    let mut plan =
        Plan { ignored_settings: ignored, peer_restriction, ..Plan::from_arg_matches(&matches)? };
    plan.is_as_etcd = is_etcd || plan.founding.initial_cluster.is_some();
    plan.founding.complete(plan.peer_restriction.is_some());
    if let Some(level) = plan.log_level.as_ref().filter(|_| plan.run.log == LevelFilter::INFO) {
        plan.run.log = level.parse().unwrap_or(LevelFilter::ERROR);
    }
    plan.merge_client_urls();
    plan.listen_metrics_urls.extend(plan.metrics.map(|address| {
        let host = if address.is_ipv6() {
            format!("[{}]", address.ip())
        } else {
            address.ip().to_string()
        };
        Url { has_tls: false, host, port: address.port() }
    }));
    let has_tls =
        plan.listen_client_urls.iter().chain(&plan.listen_metrics_urls).any(|url| url.has_tls);
    let conflict = match (has_tls, plan.tls.cert_file.is_some()) {
        _ if plan.tls.client_cert_auth && plan.tls.trusted_ca_file.is_none() => {
            "--client-cert-auth needs --trusted-ca-file"
        }
        _ if plan.tls.tls_min_version > plan.tls.tls_max_version => {
            "--tls-min-version is above --tls-max-version; exchange them"
        }
        _ if plan.has_port_with_both_schemes() => {
            "--listen-client-urls has http and https at one port; give each its own port"
        }
        (true, false) if !plan.tls.auto_tls => "an https URL needs --cert-file and --key-file",
        (false, true) if !plan.is_as_etcd => {
            "--cert-file has no effect, because no URL of --listen-client-urls starts with https"
        }
        _ => return Ok(plan),
    };
    Err(name_variable(clap::Error::raw(ErrorKind::ArgumentConflict, conflict), &added).into())
}

/// As in Go, a switch may have a value, such as `=false`.
fn with_value(switch: clap::Arg) -> clap::Arg {
    let switch = switch.action(ArgAction::Set).num_args(0..=1).require_equals(true);
    let switch = switch.default_value("false").default_missing_value("true").value_name("BOOL");
    switch
        .hide_default_value(true)
        .hide_possible_values(true)
        .value_parser(BoolishValueParser::new())
}

/// Adds to an error about a flag the variable that it came from.
fn name_variable(error: clap::Error, added: &[(String, String)]) -> clap::Error {
    let text = error.to_string();
    let mistake = text.split("\n\n").next().unwrap_or_default().trim_start_matches("error: ");
    // Clap names the flags that are missing, and not the one that requires them.
    let requires = |flag: &str| {
        error.kind() == ErrorKind::MissingRequiredArgument
            && flag.ends_with("-file")
            && mistake.contains("-file")
    };
    match added
        .iter()
        .filter(|(flag, _)| error.use_stderr() && (mistake.contains(flag) || requires(flag)))
        .max_by_key(|(flag, _)| (mistake.contains(flag), flag.len()))
    {
        Some((flag, variable)) => {
            clap::Error::raw(error.kind(), format!("{mistake}; {flag} comes from {variable}"))
        }
        None => error,
    }
}

/// Parses `QUORATE_INSECURE`, which is off if it is empty.
fn is_on(text: &str) -> Result<bool, &'static str> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "1" | "yes" | "on" => Ok(true),
        off if off.is_empty() || table::OFF.contains(&off) => Ok(false),
        _ => Err("set QUORATE_INSECURE to true or false"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_line_is_defined_consistently() {
        grammar().debug_assert();
    }

    #[test]
    fn typos_lead_to_their_origin() {
        typos::check(grammar(), GUESSES);
        let cases = [("--data-dri d", "'--data-dir'"), ("--auto-tls=maybe", "true or false")];
        typos::check_tips(grammar(), GUESSES, &cases);
    }
}

//! The command line. No file is opened here.

mod settings;

use std::ffi::OsString;
use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;

use clap::builder::BoolishValueParser;
use clap::error::ErrorKind;
use clap::{ArgAction, Args, CommandFactory, FromArgMatches, Parser};
use http::Uri;
use node::internal::{Member, Run, Stop};

const AFTER_HELP: &str = "\
Examples:
  quorate-etcd                 one node on 127.0.0.1:2379, with its data in default.quorate
  quorate-etcd --id 1 --cluster cluster.json --data n1 --listen-client-urls http://127.0.0.1:2379
                               a node of a cluster, after `quorate-node init` and `format`
  quorate-etcd export --help   how to save the keys of a running etcd as a backup

Flags that etcd also has can be environment variables, such as ETCD_DATA_DIR for --data-dir.

Manual, in Quorate's repository:
  docs/etcd.md        TLS, supported calls, differences from etcd
  docs/operating.md   several machines, members, backups

Exit codes:
  0    stopped by SIGTERM or SIGINT
  1    the node cannot start or continue
  254  bad arguments, bad certificates or a bad cluster file";

/// Run a node of Quorate that also serves version 3 of etcd's API, as gRPC and as JSON
///
/// Without --id, --cluster and --data, it runs a cluster of one node. Otherwise it is `quorate-node` with a
/// port for etcd's clients; both programs use the same files, and can be mixed in a cluster. The cluster
/// must have one group. A new cluster serves etcd's API at once; a cluster that `quorate-node` has used
/// needs `kv upgrade` first.
#[derive(Debug, Parser)]
#[command(name = "quorate-etcd", version, after_help = AFTER_HELP)]
pub struct Plan {
    #[command(flatten)]
    pub member: Option<Member>,
    /// The data directory of a single-node cluster; created if it is missing
    #[arg(long, value_name = "DIR", default_value = "default.quorate", conflicts_with = "Member")]
    pub data_dir: PathBuf,
    #[command(flatten)]
    pub run: Run,
    /// The URLs at which to serve clients, separated by commas. With port 0, a free port is picked and logged
    #[arg(long, value_name = "URLS", value_delimiter = ',', value_parser = Url::parse)]
    #[arg(default_value = "http://127.0.0.1:2379")]
    pub listen_client_urls: Vec<Url>,
    /// The URLs that the member list shows for this node [default: --listen-client-urls]
    #[arg(long, value_name = "URLS", value_delimiter = ',', value_parser = Url::parse)]
    pub advertise_client_urls: Vec<Url>,
    /// Additional URLs that serve only /metrics and the health checks
    #[arg(long, value_name = "URLS", value_delimiter = ',', value_parser = Url::parse)]
    pub listen_metrics_urls: Vec<Url>,
    /// The same as --listen-metrics-urls http://HOST:PORT
    #[arg(long, value_name = "ADDRESS", value_parser = node::internal::address_argument)]
    metrics: Option<SocketAddr>,
    #[command(flatten)]
    pub tls: Tls,
    /// For a new cluster: the size of the history, which serves watches and reads of earlier revisions
    /// [default: 134217728, or a sixteenth of the memory if that is less]
    #[arg(long, value_name = "N")]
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
    pub quota_backend_bytes: i64,
    /// Serve other machines without client certificates: any client that reaches the port can read and write
    #[arg(long)]
    pub insecure: bool,
    /// The variables of etcd that are set, and have no effect.
    #[arg(skip)]
    pub ignored_variables: Vec<String>,
}

/// The files for `https` URLs.
#[derive(Clone, Debug, Args)]
pub struct Tls {
    /// The certificate of this node, followed by its chain, as PEM. It is read again when it changes
    #[arg(long, value_name = "FILE", requires = "key_file")]
    pub cert_file: Option<PathBuf>,
    /// The private key of that certificate, as PEM
    #[arg(long, value_name = "FILE", requires = "cert_file")]
    pub key_file: Option<PathBuf>,
    /// Require a client certificate from one of these authorities, as PEM. Such a client has all rights
    #[arg(long, value_name = "FILE", requires = "cert_file")]
    pub trusted_ca_file: Option<PathBuf>,
    /// Refuse to start without --trusted-ca-file
    #[arg(long, action = ArgAction::Set, num_args = 0..=1, require_equals = true, value_name = "BOOL")]
    #[arg(default_value_t = false, default_missing_value = "true", hide_default_value = true)]
    #[arg(hide_possible_values = true, value_parser = BoolishValueParser::new())]
    pub client_cert_auth: bool,
}

/// An `http` or `https` URL with a port, and without a path.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Url {
    pub has_tls: bool,
    /// A name or an address; one of IPv6 in brackets.
    pub host: String,
    pub port: u16,
}

impl Url {
    pub fn parse(text: &str) -> Result<Url, &'static str> {
        const EXPECTED: &str = "expected http://HOST:PORT or https://HOST:PORT";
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

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "http{}://{}:{}", if self.has_tls { "s" } else { "" }, self.host, self.port)
    }
}

/// Parses the command line, including the program's name.
pub fn parse(arguments: impl IntoIterator<Item = OsString>) -> Result<Plan, Stop> {
    const OF_MEMBER: [&str; 3] = ["id", "cluster", "data"];
    let all_or_none = |grammar: clap::Command, name| {
        grammar.mut_arg(name, |flag| {
            flag.required(false).requires_all(OF_MEMBER.into_iter().filter(|it| *it != name))
        })
    };
    let grammar = OF_MEMBER.into_iter().fold(Plan::command(), all_or_none);
    let is_own = |name: &str| grammar.get_arguments().any(|flag| flag.get_long() == Some(name));
    let settings::Completed { arguments, added, ignored } =
        settings::complete(arguments.into_iter().collect(), is_own, std::env::vars_os())
            .map_err(|why| clap::Error::raw(ErrorKind::UnknownArgument, why))?;
    let matches =
        grammar.try_get_matches_from(arguments).map_err(|error| name_variable(error, &added))?;
    let mut plan = Plan { ignored_variables: ignored, ..Plan::from_arg_matches(&matches)? };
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
        (true, false) => "an https URL needs --cert-file and --key-file",
        (false, true) => {
            "--cert-file has no effect, because no URL of --listen-client-urls starts with https"
        }
        _ => return Ok(plan),
    };
    Err(name_variable(clap::Error::raw(ErrorKind::ArgumentConflict, conflict), &added).into())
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
        .find(|(flag, _)| error.use_stderr() && (mistake.contains(flag) || requires(flag)))
    {
        Some((flag, variable)) => {
            clap::Error::raw(error.kind(), format!("{mistake}; {flag} comes from {variable}"))
        }
        None => error,
    }
}

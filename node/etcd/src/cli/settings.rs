//! The settings of etcd, which users bring along as flags or as variables such as `ETCD_DATA_DIR`.
//!
//! A variable that is ignored must not change what the store guarantees: three nodes with the variables of
//! an etcd cluster would be three stores, each with its own locks.

use std::ffi::OsString;

/// What this program does with a setting.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// It has the same flag.
    Shared,
    /// The setting names other members, which a cluster of one node would ignore.
    Members,
    /// It cannot do what the setting requires.
    Unsupported,
    /// It needs no such setting, or has it in the cluster file.
    Needless,
}

/// The names of the flags. One that ends with a hyphen stands for all that start so.
const SETTINGS: [(Kind, &str); 4] = [
    (
        Kind::Shared,
        "data-dir listen-client-urls advertise-client-urls listen-metrics-urls cert-file key-file \
         trusted-ca-file client-cert-auth quota-backend-bytes",
    ),
    (
        Kind::Members,
        "initial-cluster initial-cluster-state discovery discovery-srv discovery-endpoints",
    ),
    (
        Kind::Unsupported,
        "config-file client-crl-file client-cert-allowed-hostname host-whitelist cipher-suites tls-min-version \
         auto-tls force-new-cluster proxy root-password root-password-file",
    ),
    (
        Kind::Needless,
        "name initial- discovery- listen-peer-urls listen-client-http-urls peer- proxy- wal-dir auto-compaction- \
         backend- snapshot-count max- heartbeat-interval election-timeout pre-vote \
         strict-reconfig-check grpc-keepalive- auth-token auth-token-ttl bcrypt-cost cors tls-max-version enable- \
         log- logger debug metrics unsafe-no-fsync experimental-",
    ),
];

const CLUSTER_REMEDY: &str = "make a cluster with `quorate-node init` and `format`, and start each node with --id, --cluster and --data";

/// A command line, with the settings of the variables.
#[derive(Debug)]
pub struct Completed {
    pub arguments: Vec<OsString>,
    /// Each flag that was added, with its variable.
    pub added: Vec<(String, String)>,
    /// The variables that have no effect.
    pub ignored: Vec<String>,
}

/// Adds the flags that are missing, and set as variables. Returns the reason if a setting is refused.
/// `is_own`: whether this program has a flag of that name.
pub fn complete(
    arguments: Vec<OsString>,
    is_own: impl Fn(&str) -> bool,
    variables: impl IntoIterator<Item = (OsString, OsString)>,
) -> Result<Completed, String> {
    let flags: Vec<String> = arguments.iter().filter_map(flag_name).collect();
    let mut completed = Completed { arguments, added: Vec::new(), ignored: Vec::new() };
    if flags.iter().any(|flag| ["help", "version"].contains(&flag.as_str())) {
        return Ok(completed);
    }
    for flag in &flags {
        let remedy = match kind(flag) {
            None | Some(Kind::Shared) => continue,
            Some(_) if is_own(flag) => continue,
            Some(Kind::Members) => {
                format!("that names members; remove it. For several nodes, {CLUSTER_REMEDY}")
            }
            Some(Kind::Unsupported) => {
                "that is not supported; remove it, if you can do without".into()
            }
            Some(Kind::Needless) => "that has no effect here; remove it".into(),
        };
        return Err(format!("--{} is a flag of etcd {remedy}", flag.escape_debug()));
    }
    let is_single = !flags.iter().any(|flag| flag == "cluster");
    for (variable, value) in variables {
        let variable = variable.to_string_lossy().escape_debug().to_string();
        let Some(name) = variable.strip_prefix("ETCD_").filter(|_| !value.is_empty()) else {
            continue;
        };
        let (name, text) = (name.replace('_', "-").to_lowercase(), value.to_string_lossy());
        match kind(&name) {
            None => {}
            Some(Kind::Shared) if flags.contains(&name) => {}
            Some(Kind::Shared) => {
                let mut flag = OsString::from(format!("--{name}="));
                flag.push(&value);
                completed.arguments.push(flag);
                completed.added.push((format!("--{name}"), variable));
            }
            Some(Kind::Members) if is_single && names_others(&name, &text) => {
                return Err(format!(
                    "{variable} names a cluster of etcd, but this node would run alone; {CLUSTER_REMEDY}"
                ));
            }
            Some(Kind::Unsupported) if !is_default(&name, &text) => {
                return Err(format!(
                    "{variable} is a setting of etcd that is not supported; unset it, if you can do without"
                ));
            }
            Some(_) => completed.ignored.push(variable),
        }
    }
    completed.ignored.sort();
    Ok(completed)
}

fn flag_name(word: &OsString) -> Option<String> {
    Some(word.to_string_lossy().strip_prefix("--")?.split('=').next()?.to_owned())
}

fn kind(name: &str) -> Option<Kind> {
    let matches = |known: &str| known == name || known.ends_with('-') && name.starts_with(known);
    SETTINGS.into_iter().find(|(_, names)| names.split(' ').any(matches)).map(|(kind, _)| kind)
}

/// Whether a setting of [`Kind::Unsupported`] has a value that requires nothing.
fn is_default(name: &str, value: &str) -> bool {
    let values: &[&str] = match name {
        "auto-tls" | "force-new-cluster" => &["false", "f", "0"],
        "proxy" => &["off"],
        "host-whitelist" => &["*"],
        "tls-min-version" => &["TLS1.2"],
        _ => &[],
    };
    values.iter().any(|default| default.eq_ignore_ascii_case(value))
}

/// Whether a setting of [`Kind::Members`] has a value for more than one member.
fn names_others(name: &str, value: &str) -> bool {
    match name {
        "initial-cluster-state" => value != "new",
        // One member can have several URLs.
        "initial-cluster" => {
            let mut members =
                value.split(',').filter_map(|url| Some(url.split_once('=')?.0.trim()));
            members.next().is_some_and(|first| members.any(|other| other != first))
        }
        _ => true,
    }
}

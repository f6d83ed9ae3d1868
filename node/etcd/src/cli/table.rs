//! The settings of etcd 3.4 to 3.7, and what this program does with each.
//!
//! A setting that is ignored must not change what the store guarantees, or whom it admits.

/// What this program does with a setting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    /// It has the same flag.
    Applied,
    /// It has the same flag, for which `--id`, `--cluster` and `--data` leave no use.
    Founding,
    /// It always does what the setting requires.
    Implied,
    /// Nothing, except for a warning.
    Harmless,
    /// It cannot do what the setting requires, unless that has one of these values.
    Refused(&'static [&'static str]),
    /// Refused in a cluster that the settings form. Otherwise harmless.
    OfPeers,
}

/// In Go's flags, and in YAML 1.1.
pub(super) const OFF: &[&str] = &["false", "f", "0", "no", "n", "off"];

/// The names of the flags; the first match counts. One that ends with a hyphen stands for all that start so.
const SETTINGS: [(Kind, &str); 9] = [
    (
        Kind::Applied,
        "name listen-client-urls listen-client-http-urls advertise-client-urls listen-metrics-urls cert-file \
         key-file trusted-ca-file client-cert-auth cipher-suites tls-min-version tls-max-version \
         quota-backend-bytes max-txn-ops max-request-bytes auto-tls log-level auth-token-ttl bcrypt-cost",
    ),
    (
        Kind::Founding,
        "data-dir initial-cluster initial-cluster-state initial-cluster-token listen-peer-urls peer-cert-file \
         peer-key-file peer-trusted-ca-file peer-client-cert-file peer-client-key-file heartbeat-interval \
         election-timeout initial-advertise-peer-urls peer-auto-tls peer-skip-client-san-verification \
         experimental-peer-skip-client-san-verification",
    ),
    (Kind::Implied, "peer-client-cert-auth"),
    (Kind::OfPeers, "peer-cert-allowed-cn peer-cert-allowed-hostname peer-crl-file"),
    (Kind::Refused(OFF), "force-new-cluster"),
    (Kind::Refused(&["off"]), "proxy"),
    (Kind::Refused(&["*"]), "host-whitelist"),
    (
        Kind::Refused(&[]),
        "client-crl-file client-cert-allowed-hostname root-password root-password-file discovery discovery-srv \
         discovery-endpoints",
    ),
    (
        Kind::Harmless,
        "initial- discovery- peer- proxy- wal-dir auto-compaction- backend- snapshot- max- \
         pre-vote strict-reconfig-check grpc-keepalive- auth-token cors enable- log- \
         logger debug metrics unsafe-no-fsync experimental- feature-gates watch-progress-notify-interval socket- \
         raft- v2-deprecation client-cert-file client-key-file self-signed-cert-validity compaction- compact-hash- \
         corrupt-check-time warning- downgrade-check-time memory-mlock bootstrap-defrag- distributed-tracing- \
         set-member-localaddr",
    ),
];

/// `None` if etcd has no such setting.
pub(super) fn kind(name: &str) -> Option<Kind> {
    let matches = |known: &str| known == name || known.ends_with('-') && name.starts_with(known);
    SETTINGS.into_iter().find(|(_, names)| names.split(' ').any(matches)).map(|(kind, _)| kind)
}

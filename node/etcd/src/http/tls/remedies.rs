//! The causes of failed handshakes, in words that name a remedy. rustls has most of them only in its text.

/// Which end has failed to be accepted, or to accept the other.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Peer {
    /// A client of this node.
    Client,
    /// The etcd whose keys are copied.
    Etcd,
}

/// A part of the text of rustls, and the cause with its remedy.
const CAUSES: [(&str, &str); 9] = [
    (
        "UnsupportedCertVersion",
        "its certificate has X.509 version 1; sign it again with an extension, such as basicConstraints=CA:FALSE",
    ),
    (
        "CaUsedAsEndEntity",
        "its certificate is that of an authority; give it one with basicConstraints=CA:FALSE, or trust that very certificate",
    ),
    (
        "UnsupportedSignatureAlgorithm",
        "its certificate is signed in an unsupported way, such as ECDSA with SHA-512 or with P-521, or SHA-1; sign it again with SHA-256 or SHA-384, by a key of RSA, P-256, P-384 or Ed25519",
    ),
    (
        "extended key usage",
        "its certificate is for other uses; sign it again with extendedKeyUsage=clientAuth,serverAuth, because anyExtendedKeyUsage does not count",
    ),
    (
        "InvalidPurpose",
        "its certificate is for other uses; sign it again with extendedKeyUsage=clientAuth,serverAuth, because anyExtendedKeyUsage does not count",
    ),
    (
        "CriticalExtension",
        "its certificate has a critical extension that is not supported, such as certificatePolicies; sign it again with that extension not critical",
    ),
    ("expired", "its certificate has expired; renew it, and check the clocks"),
    ("not valid yet", "its certificate is not valid yet; check the clocks"),
    ("not valid for name", "its certificate is for other names; use one of them in the URL"),
];

/// Returns the line about a failed handshake with `peer`, whose error has this text.
pub(crate) fn explained(error: &str, peer: Peer) -> String {
    if let Some((_, cause)) = CAUSES.into_iter().find(|(part, _)| error.contains(part)) {
        return cause.to_owned();
    }
    let has = |part| error.contains(part);
    let remedy = match peer {
        Peer::Client if has("no certificates") => {
            "it needs a certificate from an authority in --trusted-ca-file, with a key of RSA, P-256, P-384 or \
             Ed25519; a client sends none with another key, such as P-521"
        }
        Peer::Client if has("HandshakeFailure") || has("NoSignatureSchemesInCommon") => {
            "it needs a key of RSA, P-256, P-384 or Ed25519"
        }
        Peer::Client if has("received fatal alert") => {
            "it does not accept the certificate of this node; check its names, dates and authority"
        }
        Peer::Client => {
            "it needs https, and a valid certificate from an authority in --trusted-ca-file that has CA:TRUE and has \
             not expired"
        }
        Peer::Etcd if has("HandshakeFailure") => {
            "etcd needs a key of RSA, P-256, P-384 or Ed25519, but --auto-tls makes one of P-521; add \
             http://127.0.0.1:PORT to its --listen-client-urls, and copy from there on its host; \
             all users of that host can use this URL, so remove it afterwards"
        }
        Peer::Etcd => {
            "check that etcd serves clients at this URL, and check --cacert, --cert and --key"
        }
    };
    format!("{}; {remedy}", quorate_terminal::shortened(error, 200))
}

//! The certificates of the node and of its clients. New connections use the files as they are now.

mod remedies;
mod trust;

use std::fmt::Display;
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use tokio::net::TcpStream;
use tokio_rustls::rustls::client::danger::ServerCertVerifier;
use tokio_rustls::rustls::crypto::{CryptoProvider, ring};
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio_rustls::rustls::server::NoServerSessionStorage;
use tokio_rustls::rustls::version::{TLS12, TLS13};
use tokio_rustls::rustls::{ClientConfig, ServerConfig, SupportedCipherSuite};
use tokio_rustls::server::TlsStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};
use tracing::{info, warn};

pub(crate) use remedies::{Peer, explained};
pub(crate) use trust::Hosts;
use trust::{Trust, Unverified};

use crate::cli;
use crate::front::locked;

/// The least time between two looks at the files, and between two warnings about clients.
const INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct Tls {
    files: cli::Tls,
    loaded: Mutex<Loaded>,
    warned: Mutex<Option<Instant>>,
}

struct Loaded {
    acceptor: TlsAcceptor,
    /// The contents of the files at the last look, and its time.
    contents: Contents,
    checked: Instant,
}

/// The certificate, the key and the authorities; each the text of its file, or why that cannot be read.
type Contents = [Option<Result<Vec<u8>, String>>; 3];

impl Tls {
    /// Reads the files; none if there are none, unless a certificate is to be made. An error is a line for the user.
    pub(crate) fn load(files: &cli::Tls) -> Result<Option<Tls>, String> {
        if files.cert_file.is_none() && !files.auto_tls {
            return Ok(None);
        }
        let contents = read(files);
        let loaded =
            Loaded { acceptor: acceptor(files, &contents)?, contents, checked: Instant::now() };
        Ok(Some(Tls { files: files.clone(), loaded: Mutex::new(loaded), warned: Mutex::new(None) }))
    }

    pub(crate) async fn accept(
        &self,
        stream: TcpStream,
        from: SocketAddr,
    ) -> io::Result<TlsStream<TcpStream>> {
        self.current().accept(stream).await.inspect_err(|error| {
            let mut warned = locked(&self.warned);
            // A check of the port sends nothing.
            if error.kind() == io::ErrorKind::InvalidData
                && warned.is_none_or(|at| at.elapsed() > INTERVAL)
            {
                *warned = Some(Instant::now());
                warn!(%from, "refused a client: {}", explained(&error.to_string(), Peer::Client));
            }
        })
    }

    /// Returns the user that the certificate of a client names. As in etcd, only with `--client-cert-auth`,
    /// and a certificate without a name is an unknown user, not an anonymous client.
    pub(crate) fn user(&self, stream: &TlsStream<TcpStream>) -> Option<String> {
        let chain =
            stream.get_ref().1.peer_certificates().filter(|_| self.files.client_cert_auth)?;
        Some(trust::common_name(chain.first()?).unwrap_or_default())
    }

    fn current(&self) -> TlsAcceptor {
        let mut loaded = locked(&self.loaded);
        if loaded.checked.elapsed() > INTERVAL {
            let contents = read(&self.files);
            if contents != loaded.contents {
                match acceptor(&self.files, &contents) {
                    Ok(acceptor) => {
                        info!("read the certificates again");
                        loaded.acceptor = acceptor;
                    }
                    Err(error) => warn!("keeps the earlier certificates: {error}"),
                }
            }
            (loaded.contents, loaded.checked) = (contents, Instant::now());
        }
        loaded.acceptor.clone()
    }
}

fn read(files: &cli::Tls) -> Contents {
    [&files.cert_file, &files.key_file, &files.trusted_ca_file]
        .map(|file| file.as_deref().map(read_file))
}

fn acceptor(files: &cli::Tls, contents: &Contents) -> Result<TlsAcceptor, String> {
    let [chain, key, trusted] =
        [(&files.cert_file, 0), (&files.key_file, 1), (&files.trusted_ca_file, 2)].map(
            |(file, at)| {
                file.as_deref()
                    .zip(contents[at].clone())
                    .map(|(file, text)| text.map(|text| (file, text)))
            },
        );
    let own = chain.transpose()?.zip(key.transpose()?);
    let mut provider = Arc::unwrap_or_clone(provider());
    provider.cipher_suites.retain(|suite| is_allowed(*suite, &files.cipher_suites));
    let versions =
        [(&TLS12, files.tls_min_version == "TLS1.2"), (&TLS13, files.tls_max_version == "TLS1.3")];
    let versions = Vec::from_iter(versions.into_iter().filter(|it| it.1).map(|it| it.0));
    let builder =
        ServerConfig::builder_with_provider(provider.into()).with_protocol_versions(&versions);
    let builder = builder.map_err(|error| {
        format!("--cipher-suites: {error}; add one such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256")
    })?;
    let builder = match trusted.transpose()? {
        None => builder.with_no_client_auth(),
        Some((file, text)) => builder.with_client_cert_verifier(trust(file, &text)?),
    };
    let mut config = match own {
        Some(((chain_file, chain), (key_file, key))) => {
            let key = private_key(key_file, &key)?;
            builder
                .with_single_cert(certificates(chain_file, &chain)?, key)
                .map_err(|error| mismatch(chain_file, key_file, &error))?
        }
        None => {
            let failed = |error: &dyn Display| {
                format!("cannot make a certificate: {error}; use --cert-file")
            };
            let made = rcgen::generate_simple_self_signed(["localhost".to_owned()])
                .map_err(|it| failed(&it))?;
            let key = PrivateKeyDer::Pkcs8(made.signing_key.serialize_der().into());
            builder.with_single_cert(vec![made.cert.into()], key).map_err(|it| failed(&it))?
        }
    };
    if files.trusted_ca_file.is_some() {
        // A resumed session shows no certificate, so a client would keep its rights after the expiry.
        (config.session_storage, config.send_tls13_tickets) =
            (Arc::new(NoServerSessionStorage {}), 0);
    }
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Ok(Arc::new(config).into())
}

/// As in Go, the list does not concern TLS 1.3, and a suite with ChaCha20 may lack the name of its hash.
fn is_allowed(suite: SupportedCipherSuite, names: &[String]) -> bool {
    let own = suite.suite().as_str().unwrap_or_default();
    let is_named = |name: &String| [name.trim(), &format!("{}_SHA256", name.trim())].contains(&own);
    names.is_empty() || suite.tls13().is_some() || names.iter().any(is_named)
}

/// Connects to servers with a certificate from the authorities in `trusted`. `own`: a certificate and its key.
pub(crate) fn connector(
    trusted: &Path,
    own: Option<(&Path, &Path)>,
) -> Result<TlsConnector, String> {
    connector_with(trust(trusted, &read_file(trusted)?)?, own)
}

/// Connects to servers with any certificate, for `--peer-auto-tls`.
pub(crate) fn unverified_connector() -> Result<TlsConnector, String> {
    connector_with(Arc::new(Unverified::new()), None)
}

fn connector_with(
    verifier: Arc<dyn ServerCertVerifier>,
    own: Option<(&Path, &Path)>,
) -> Result<TlsConnector, String> {
    let builder = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .expect("ring supports TLS 1.2 and 1.3")
        .dangerous()
        .with_custom_certificate_verifier(verifier);
    let mut config = match own {
        None => builder.with_no_client_auth(),
        Some((cert, key)) => builder
            .with_client_auth_cert(
                certificates(cert, &read_file(cert)?)?,
                private_key(key, &read_file(key)?)?,
            )
            .map_err(|error| mismatch(cert, key, &error))?,
    };
    config.alpn_protocols = vec![b"h2".to_vec()];
    Ok(Arc::new(config).into())
}

/// The machines that the certificate of a client names; `None` without a certificate.
pub(crate) fn certified_hosts(stream: &TlsStream<TcpStream>) -> io::Result<Option<Hosts>> {
    let Some(certificate) = stream.get_ref().1.peer_certificates().and_then(<[_]>::first) else {
        return Ok(None);
    };
    trust::hosts(certificate).map(Some).ok_or(io::ErrorKind::InvalidData.into())
}

/// The name that the server at `url` must prove.
pub(crate) fn server_name(url: &cli::Url) -> Result<ServerName<'static>, String> {
    ServerName::try_from(url.name().to_owned())
        .map_err(|error| format!("{url}: {error}; use a host name or an address"))
}

#[allow(deprecated, reason = "ring has no post-quantum key exchange, but the node links it anyway")]
pub(crate) fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}

/// Reads a PEM file. Here and below, an error is a line for the user.
fn read_file(file: &Path) -> Result<Vec<u8>, String> {
    // It stays bytes: beside its blocks, OpenSSL writes names in other encodings.
    match std::fs::read(file) {
        Ok(pem) => Ok(pem.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&pem).to_vec()),
        Err(error) => Err(format!(
            "{}: cannot be read: {error}; check the path and its rights",
            file.display()
        )),
    }
}

fn private_key(file: &Path, text: &[u8]) -> Result<PrivateKeyDer<'static>, String> {
    PrivateKeyDer::from_pem_slice(text).map_err(|error| {
        format!("{}: no private key: {error}; use a PEM file without a password", file.display())
    })
}

fn trust(file: &Path, text: &[u8]) -> Result<Arc<Trust>, String> {
    let trust = Trust::new(certificates(file, text)?);
    trust.map(Arc::new).map_err(|error| {
        format!("{}: {error}; use the certificates of authorities", file.display())
    })
}

/// Returns the line about a certificate that cannot be used with a key.
fn mismatch(chain_file: &Path, key_file: &Path, error: &dyn Display) -> String {
    let (chain_file, key_file) = (chain_file.display(), key_file.display());
    format!(
        "{chain_file} and {key_file}: {error}; use a certificate of X.509 version 3, and its own key: RSA of 2,048 to 4,096 bits, P-256, P-384 or Ed25519"
    )
}

fn certificates(file: &Path, text: &[u8]) -> Result<Vec<CertificateDer<'static>>, String> {
    match CertificateDer::pem_slice_iter(text).collect::<Result<Vec<_>, _>>() {
        Ok(found) if !found.is_empty() => Ok(found),
        _ => Err(format!(
            "{}: no certificate; use a PEM file, with a line BEGIN CERTIFICATE",
            file.display()
        )),
    }
}

//! The certificates for a connection to etcd.

use std::path::Path;
use std::sync::Arc;

use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::ClientConfig;
use tokio_rustls::rustls::pki_types::ServerName;

use super::Plan;
use crate::http::tls::{certificates, mismatch, private_key, provider, read_file, trust};

/// Returns the connector and the name that etcd must prove; none for `http`. An error is a line for the user.
pub fn connector(plan: &Plan) -> Result<Option<(TlsConnector, ServerName<'static>)>, String> {
    let url = &plan.url;
    let cacert = match (url.has_tls, plan.cacert.as_deref()) {
        (true, Some(cacert)) => cacert,
        (true, None) => {
            return Err(format!("{url}: https needs --cacert, with the authority of etcd"));
        }
        (false, None) if plan.cert.is_none() => return Ok(None),
        (false, _) => return Err(format!("{url}: certificates need https; change the URL")),
    };
    let builder = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .expect("ring supports TLS 1.2 and 1.3")
        .dangerous()
        .with_custom_certificate_verifier(trust(cacert, &read_file(cacert)?)?);
    let files: Option<(&Path, &Path)> = plan.cert.as_deref().zip(plan.key.as_deref());
    let mut config = match files {
        None => builder.with_no_client_auth(),
        Some((cert, key)) => builder
            .with_client_auth_cert(
                certificates(cert, &read_file(cert)?)?,
                private_key(key, &read_file(key)?)?,
            )
            .map_err(|error| mismatch(cert, key, &error))?,
    };
    config.alpn_protocols = vec![b"h2".to_vec()];
    let name = ServerName::try_from(url.name().to_owned())
        .map_err(|error| format!("{url}: {error}; use a host name or an address"))?;
    Ok(Some((Arc::new(config).into(), name)))
}

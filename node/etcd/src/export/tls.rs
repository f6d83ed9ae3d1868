//! The certificates for a connection to etcd.
//!
//! `--cacert` may name either a certificate authority or etcd's own server certificate.

use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::ServerName;

use super::Plan;
use crate::http::tls;

/// Returns the connector and the name that etcd must prove; none for `http`. An error is a line for the user.
pub(super) fn connector(
    plan: &Plan,
) -> Result<Option<(TlsConnector, ServerName<'static>)>, String> {
    let url = plan.url();
    let cacert = match (url.has_tls, plan.cacert.as_deref()) {
        (true, Some(cacert)) => cacert,
        (true, None) => {
            return Err(format!("{url}: https needs --cacert, with the authority of etcd"));
        }
        (false, None) if plan.cert.is_none() => return Ok(None),
        (false, _) => return Err(format!("{url}: certificates need https; change the URL")),
    };
    let own = plan.cert.as_deref().zip(plan.key.as_deref());
    Ok(Some((tls::connector(cacert, own)?, tls::server_name(url)?)))
}

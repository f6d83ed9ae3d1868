//! The machine at the other end of a connection to the peer port, and whether it is what it claims.

use std::net::{IpAddr, Ipv4Addr};

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;

use crate::front::seats;
use crate::http::tls::Hosts;

/// What the connection shows about a machine that requests the secret.
pub(crate) struct Caller {
    pub address: IpAddr,
    /// The machines that its verified certificate names; `None` without one.
    pub certified: Option<Hosts>,
}

impl Caller {
    /// Whether the host of a peer URL has the address of the caller.
    pub(crate) async fn is_at(&self, url: &str) -> bool {
        let Some((host, _)) = seats::endpoint(url) else { return false };
        self.is_at_host(&host).await
    }

    /// Whether the certificate is for the caller's machine. As in etcd, one that names no machine is for
    /// all. A wildcard counts if it covers the host of `url`, and the caller is there.
    pub(crate) async fn owns(&self, hosts: &Hosts, url: &str) -> bool {
        if *hosts == Hosts::default() || hosts.addresses.iter().any(|own| self.has(*own)) {
            return true;
        }
        let claimed = seats::endpoint(url).map(|(host, _)| host).unwrap_or_default();
        let names = hosts.names.iter().filter_map(|name| match name.strip_prefix('*') {
            Some(domain) => claimed.ends_with(domain).then_some(&claimed),
            None => Some(name),
        });
        // A name that resolves slowly must not delay one that matches.
        let lookups = FuturesUnordered::from_iter(names.map(|name| self.is_at_host(name)));
        lookups.any(std::future::ready).await
    }

    async fn is_at_host(&self, host: &str) -> bool {
        let found = tokio::net::lookup_host((host, 0)).await;
        found.is_ok_and(|mut addresses| addresses.any(|address| self.has(address.ip())))
    }

    /// Linux gives the source 127.0.0.1 to a connection from any loopback address that was not bound.
    fn has(&self, address: IpAddr) -> bool {
        let own = self.address.to_canonical();
        own == address.to_canonical() || own == Ipv4Addr::LOCALHOST && address.is_loopback()
    }
}

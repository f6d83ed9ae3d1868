//! Listens at the peer port for [survivors](node::server::survivors), before this member founds a cluster.

use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, Instant};

pub(super) use node::server::survivors::{Survivors, listed};
use quorate_client::config::Timing;
use quorate_client::socket::Socket;
use tracing::{info, warn};

use crate::cli::Url;
use crate::http::Listener;
use crate::start::Failure;

/// The longest wait for the own name. Some name services publish a member only once it serves.
const NAME_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Returns the members that send to `address`. `own`: the URL at which they know this member.
pub(super) fn listen(address: SocketAddr, own: &Url, timing: Timing) -> Result<Survivors, Failure> {
    let failed = |error| Failure::machine(format!("{own}: {error}; check --listen-peer-urls"));
    let mut socket = Socket::bind(address).map_err(failed)?;
    let has_host_name = own.name().parse::<IpAddr>().is_err() && own.name() != "localhost";
    if has_host_name {
        await_name(own);
    }
    node::server::survivors::listen(&mut socket, timing, has_host_name).map_err(failed)
}

fn await_name(own: &Url) {
    let deadline = Instant::now() + NAME_TIMEOUT;
    let Err(error) = Listener::resolve(own) else { return };
    info!("waits up to {NAME_TIMEOUT:?} for the name in {own}: {error}");
    while Listener::resolve(own).is_err() {
        if Instant::now() >= deadline {
            return warn!(
                "the name in {own} does not resolve, so members that know only this name cannot show that they \
                 exist; if the cluster has served before, restart with --initial-cluster-state existing"
            );
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

//! Tells a service manager that the node serves, for units with `Type=notify`.

use std::ffi::OsStr;
use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::sync::Arc;
use std::time::Duration;

use tracing::warn;

use crate::front::Front;

/// As etcd, waits until the cluster has a quorum.
pub(crate) async fn notify_when_ready(front: Arc<Front>) {
    let Some(socket) = std::env::var_os("NOTIFY_SOCKET") else { return };
    while front.barrier().await.is_err() && !front.is_removed() {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    if let Err(error) = notify(&socket) {
        warn!("cannot notify the service manager at {socket:?}: {error}");
    }
}

fn notify(socket: &OsStr) -> io::Result<usize> {
    let address = match socket.as_bytes().strip_prefix(b"@") {
        Some(name) => SocketAddr::from_abstract_name(name)?,
        None => SocketAddr::from_pathname(socket)?,
    };
    let sender = UnixDatagram::unbound()?;
    sender.set_nonblocking(true)?;
    sender.send_to_addr(b"READY=1", &address)
}

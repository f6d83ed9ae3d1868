//! The primary, and the calls that backups make to it over UDP.
//!
//! The primary executes every request on its own store, so the cluster is linearizable. No backup
//! ever takes over. Datagrams may be lost, late or out of order, but must not be duplicated.

use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::{Ipv4Addr, SocketAddr, ToSocketAddrs, UdpSocket};
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::protocol::Request;
use crate::store::Store;

pub(crate) const HOST: &str = "n1";
const PORT: u16 = 4000;

/// Shorter than the timeouts of clients, so that their requests do not pile up at a backup.
const TIMEOUT: Duration = Duration::from_millis(200);

/// The limit on a message, and so on the contents of the store.
const DATAGRAM_BYTES: usize = 1 << 16;

#[derive(Deserialize, Serialize)]
pub(crate) enum Call {
    /// Returns an `Outcome`.
    Execute(Request),
    /// Returns `Values`.
    Snapshot,
}

pub(crate) fn address() -> io::Result<SocketAddr> {
    let mut addresses = (HOST, PORT).to_socket_addrs()?;
    addresses.next().ok_or_else(|| io::Error::other("the primary has no address"))
}

pub(crate) fn serve_backups(store: &Store) -> io::Result<()> {
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, PORT))?;
    let mut datagram = [0; DATAGRAM_BYTES];
    loop {
        let (size_bytes, backup) = socket.recv_from(&mut datagram)?;
        let (nonce, call): (u64, Call) = serde_json::from_slice(&datagram[..size_bytes])?;
        let reply = match call {
            Call::Execute(request) => serde_json::to_vec(&(nonce, store.execute(&request)))?,
            Call::Snapshot => serde_json::to_vec(&(nonce, store.snapshot()))?,
        };
        socket.send_to(&reply, backup)?;
    }
}

/// Sends a call once, and returns its result. After an error, the call may still take effect.
pub(crate) fn call<T: DeserializeOwned>(primary: SocketAddr, call: &Call) -> io::Result<T> {
    let nonce = RandomState::new().hash_one(());
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    socket.set_read_timeout(Some(TIMEOUT))?;
    socket.send_to(&serde_json::to_vec(&(nonce, call))?, primary)?;

    let mut datagram = [0; DATAGRAM_BYTES];
    let size_bytes = socket.recv(&mut datagram)?;
    let (echoed, result): (u64, T) = serde_json::from_slice(&datagram[..size_bytes])?;
    if echoed != nonce {
        return Err(io::Error::other("the reply belongs to an earlier call from this port"));
    }
    Ok(result)
}

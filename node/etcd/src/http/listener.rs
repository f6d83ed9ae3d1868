//! Accepts connections, of HTTP/1 and HTTP/2, with or without TLS.

use std::convert::Infallible;
use std::net::{SocketAddr, ToSocketAddrs};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, Semaphore};
use tokio::time::{sleep, timeout};
use tracing::{debug, warn};

use super::authority::Lenient;
use super::{Tls, routes};
use crate::cli::Url;
use crate::front::{Condition, Front};

/// The most connections of all listeners. Further ones are closed at once.
const CONNECTIONS_MAX: usize = 10_000;
/// The time for the handshake of TLS.
const HANDSHAKE: Duration = Duration::from_secs(10);
/// The silence after which TCP checks that a client still exists. Its watches end if it does not.
const KEEPALIVE: Duration = Duration::from_secs(30);
/// The bytes that a client may send before the node has read them.
const WINDOW_BYTES: u32 = 1 << 20;
/// The largest headers of a call.
const METADATA_BYTES_MAX: u32 = 64 << 10;

static CONNECTIONS: Semaphore = Semaphore::const_new(CONNECTIONS_MAX);

/// A bound port.
pub struct Listener {
    /// Its URL, with the real port.
    pub url: Url,
    pub scope: Scope,
    socket: std::net::TcpListener,
    tls: Option<Arc<Tls>>,
}

/// What a port serves.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Scope {
    Clients,
    /// Only the metrics and the checks of health.
    Metrics,
}

impl Listener {
    pub fn resolve(url: &Url) -> io::Result<Vec<SocketAddr>> {
        let mut addresses: Vec<SocketAddr> = (url.name(), url.port).to_socket_addrs()?.collect();
        addresses.sort_unstable();
        addresses.dedup();
        Ok(addresses)
    }

    /// Binds all addresses of `url` that this machine has, at least one.
    pub fn bind(
        url: &Url,
        addresses: &[SocketAddr],
        scope: Scope,
        tls: Option<Arc<Tls>>,
    ) -> io::Result<Vec<Listener>> {
        let (mut listeners, mut url, mut missing) =
            (Vec::new(), url.clone(), io::ErrorKind::AddrNotAvailable.into());
        for address in addresses {
            match std::net::TcpListener::bind((address.ip(), url.port)) {
                Ok(socket) => {
                    url.port = socket.local_addr()?.port();
                    listeners.push(Listener { url: url.clone(), scope, socket, tls: tls.clone() });
                }
                Err(error) if error.kind() == io::ErrorKind::AddrInUse => return Err(error),
                Err(error) => missing = error,
            }
        }
        if listeners.is_empty() { Err(missing) } else { Ok(listeners) }
    }

    /// Starts the task that accepts connections until the front stops.
    pub fn serve(self, front: Arc<Front>) -> io::Result<()> {
        let Listener { scope, socket, tls, .. } = self;
        socket.set_nonblocking(true)?;
        // All clients of a node that has failed arrive at once.
        SockRef::from(&socket).listen(4_096)?;
        let socket = TcpListener::from_std(socket)?;
        tokio::spawn(async move {
            let mut condition = front.condition.subscribe();
            tokio::select! {
                () = accept(&socket, &front, scope, tls) => {}
                _ = condition.wait_for(|it| *it == Condition::Stopped) => {}
            }
        });
        Ok(())
    }
}

impl Scope {
    pub fn flag(self) -> &'static str {
        match self {
            Scope::Clients => "--listen-client-urls",
            Scope::Metrics => "--listen-metrics-urls",
        }
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self == Scope::Clients { "clients" } else { "metrics" })
    }
}

pub fn connection_count() -> usize {
    CONNECTIONS_MAX - CONNECTIONS.available_permits()
}

async fn accept(socket: &TcpListener, front: &Arc<Front>, scope: Scope, tls: Option<Arc<Tls>>) {
    let mut has_warned = false;
    loop {
        let obstacle = match (socket.accept().await, CONNECTIONS.try_acquire()) {
            (Ok((stream, from)), Ok(permit)) => {
                let (front, tls) = (front.clone(), tls.clone());
                tokio::spawn(async move {
                    if let Err(error) = connection(stream, from, (front, scope), tls).await {
                        debug!(%from, %error, "a connection has failed");
                    }
                    drop(permit);
                });
                continue;
            }
            (Ok(_), Err(_)) => format!("it has {CONNECTIONS_MAX}"),
            (Err(error), _) => {
                sleep(Duration::from_millis(10)).await;
                error.to_string()
            }
        };
        if !std::mem::replace(&mut has_warned, true) {
            warn!("the node refuses connections: {obstacle}; further refusals are not logged");
        }
    }
}

async fn connection(
    stream: TcpStream,
    from: SocketAddr,
    served: (Arc<Front>, Scope),
    tls: Option<Arc<Tls>>,
) -> io::Result<()> {
    stream.set_nodelay(true)?;
    SockRef::from(&stream).set_tcp_keepalive(
        &TcpKeepalive::new().with_time(KEEPALIVE).with_interval(KEEPALIVE / 3),
    )?;
    match tls {
        Some(tls) => exchange(timeout(HANDSHAKE, tls.accept(stream, from)).await??, served).await,
        None => exchange(stream, served).await,
    }
}

async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    (front, scope): (Arc<Front>, Scope),
) -> io::Result<()> {
    let mut builder = Builder::new(TokioExecutor::new());
    builder
        .http2()
        .timer(TokioTimer::new())
        .auto_date_header(false)
        .initial_connection_window_size(WINDOW_BYTES)
        .initial_stream_window_size(WINDOW_BYTES)
        .max_header_list_size(METADATA_BYTES_MAX)
        // The budget limits them. A client may have a stream for each watch, and cancel all at once.
        .max_concurrent_streams(None)
        .max_pending_accept_reset_streams(CONNECTIONS_MAX)
        .max_local_error_reset_streams(None);
    let mut condition = front.condition.subscribe();
    let evicted = Arc::<Notify>::default();
    let eviction = evicted.clone();
    let service = service_fn(move |request| {
        let response = routes::respond(front.clone(), scope, request, eviction.clone());
        async { Ok::<_, Infallible>(response.await) }
    });
    let mut connection =
        pin!(builder.serve_connection(TokioIo::new(Lenient::new(stream)), service));
    tokio::select! {
        biased;
        ended = connection.as_mut() => return ended.map_err(io::Error::other),
        () = evicted.notified() => {
            warn!("closed the connection of a client that does not read its responses, because others lack memory");
            return Ok(());
        }
        _ = condition.wait_for(|it| *it == Condition::Stopped) => {}
    }
    connection.as_mut().graceful_shutdown();
    connection.await.map_err(io::Error::other)
}

//! Accepts connections, of HTTP/1 and HTTP/2, with or without TLS.

use std::future::poll_fn;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs};
use std::pin::pin;
use std::sync::{Arc, Once};
use std::time::Duration;
use std::{fmt, io};

use futures_util::FutureExt;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use socket2::{Domain, SockRef, Socket, TcpKeepalive, Type};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};
use tracing::{debug, warn};

use super::authority::Lenient;
use super::connections::{Connection, Connections};
use super::quantum::Quantum;
use super::{Tls, routes};
use crate::cli::Url;
use crate::front::{Condition, Front};

/// The time for the first bytes of a connection, and for the handshake of TLS.
const HANDSHAKE: Duration = Duration::from_secs(10);
/// The silence after which TCP checks that a client still exists. Its watches end if it does not.
const KEEPALIVE: Duration = Duration::from_secs(30);
/// The bytes that a client may send on a connection before the node has read them. A stream has half of that.
const WINDOW_BYTES: u32 = 1 << 20;
/// The largest headers of a call.
const METADATA_BYTES_MAX: u32 = 64 << 10;
/// The most calls of a connection that may be cancelled before the node has seen them.
const RESETS_MAX: usize = 10_000;
/// All clients of a node that has failed arrive at once.
const BACKLOG: i32 = 4_096;

/// A bound port.
pub(crate) struct Listener {
    /// Its URL, with the real port.
    pub url: Url,
    pub scope: Scope,
    socket: std::net::TcpListener,
    tls: Option<Arc<Tls>>,
}

/// What the connections of a port share.
#[derive(Clone)]
pub(super) struct Port {
    pub front: Arc<Front>,
    pub scope: Scope,
    /// Those of all ports for clients, and those of all ports for metrics.
    connections: [Arc<Connections>; 2],
    tls: Option<Arc<Tls>>,
}

/// What a port serves.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Scope {
    Clients,
    /// Only the metrics and the checks of health.
    Metrics,
}

impl Listener {
    pub(crate) fn resolve(url: &Url) -> io::Result<Vec<SocketAddr>> {
        let mut addresses: Vec<SocketAddr> = (url.name(), url.port).to_socket_addrs()?.collect();
        addresses.sort_unstable();
        addresses.dedup();
        Ok(addresses)
    }

    /// Binds all addresses of `url` that this machine has, at least one.
    pub(crate) fn bind(
        url: &Url,
        addresses: &[SocketAddr],
        scope: Scope,
        tls: Option<Arc<Tls>>,
    ) -> io::Result<Vec<Listener>> {
        let (mut listeners, mut url, mut missing) =
            (Vec::new(), url.clone(), io::ErrorKind::AddrNotAvailable.into());
        for address in addresses {
            match listen(address.ip(), url.port) {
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

    /// Starts the task that accepts connections until the front stops. `connections`: those of all ports for
    /// clients, and those of all ports for metrics.
    pub(crate) fn serve(
        self,
        front: Arc<Front>,
        connections: [Arc<Connections>; 2],
    ) -> io::Result<()> {
        let Listener { scope, socket, tls, .. } = self;
        socket.set_nonblocking(true)?;
        SockRef::from(&socket).listen(BACKLOG)?;
        let (socket, port) =
            (TcpListener::from_std(socket)?, Port { front, scope, connections, tls });
        tokio::spawn(async move {
            let mut condition = port.front.condition.subscribe();
            tokio::select! {
                () = accept(&socket, &port) => {}
                _ = condition.wait_for(|it| *it == Condition::Stopped) => {}
            }
        });
        Ok(())
    }
}

impl Port {
    pub(super) fn connection_count(&self) -> usize {
        self.connections.iter().map(|it| it.count()).sum()
    }
}

impl Scope {
    pub(crate) fn flag(self) -> &'static str {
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

/// As in any Go server, 0.0.0.0 stands for all addresses, also those of IPv6 if the machine has any.
fn listen(ip: IpAddr, port: u16) -> io::Result<std::net::TcpListener> {
    let both = || {
        let socket = Socket::new(Domain::IPV6, Type::STREAM, None)?;
        socket.set_only_v6(false)?;
        socket.set_reuse_address(true)?;
        socket.bind(&SocketAddr::from((Ipv6Addr::UNSPECIFIED, port)).into())?;
        socket.listen(BACKLOG).map(|()| socket.into())
    };
    let only = || std::net::TcpListener::bind((ip, port));
    if ip == Ipv4Addr::UNSPECIFIED || ip == Ipv6Addr::UNSPECIFIED {
        both().or_else(|_| only())
    } else {
        only()
    }
}

async fn accept(socket: &TcpListener, port: &Port) {
    let connections = &port.connections[usize::from(port.scope == Scope::Metrics)];
    let mut has_warned = false;
    loop {
        let obstacle = match socket.accept().await {
            Ok((stream, from)) => match connections.admit().await {
                Some(place) => {
                    let (port, from) =
                        (port.clone(), SocketAddr::new(from.ip().to_canonical(), from.port()));
                    tokio::spawn(async move {
                        if let Err(error) = port.serve(stream, from, &place.connection).await {
                            debug!(%from, %error, "a connection has failed");
                        }
                        drop(place);
                    });
                    continue;
                }
                None => format!("all {} are in use", connections.count_max),
            },
            Err(error) => {
                sleep(Duration::from_millis(10)).await;
                error.to_string()
            }
        };
        if !std::mem::replace(&mut has_warned, true) {
            warn!("the node refuses connections: {obstacle}; further refusals are not logged");
        }
    }
}

impl Port {
    /// Serves a connection until it ends, or is evicted.
    async fn serve(
        self,
        stream: TcpStream,
        from: SocketAddr,
        connection: &Arc<Connection>,
    ) -> io::Result<()> {
        let served = async {
            stream.set_nodelay(true)?;
            let keepalive = TcpKeepalive::new().with_time(KEEPALIVE).with_interval(KEEPALIVE / 3);
            SockRef::from(&stream).set_tcp_keepalive(&keepalive)?;
            // A silent connection gets no buffers.
            let mut condition = self.front.condition.subscribe();
            tokio::select! {
                biased;
                ready = timeout(HANDSHAKE, stream.readable()) => ready??,
                _ = condition.wait_for(|it| *it == Condition::Stopped) => return Ok(()),
            }
            match self.tls.clone() {
                Some(tls) => {
                    let stream = Box::pin(timeout(HANDSHAKE, tls.accept(stream, from))).await??;
                    tls.user(&stream)
                        .into_iter()
                        .for_each(|name| _ = connection.name.set(name.into()));
                    Box::pin(self.exchange(stream, connection.clone())).await
                }
                None => Box::pin(self.exchange(stream, connection.clone())).await,
            }
        };
        tokio::select! {
            biased;
            () = connection.eviction.notified() => {
                static HAS_WARNED: Once = Once::new();
                HAS_WARNED.call_once(|| warn!(
                    %from,
                    "closed the connection of a client that is idle or stalls, because others lack room; \
                     further ones are not logged"
                ));
                Ok(())
            }
            ended = served => ended,
        }
    }

    async fn exchange(
        self,
        stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
        connection: Arc<Connection>,
    ) -> io::Result<()> {
        let mut builder = Builder::new(TokioExecutor::new());
        builder.http1().max_buf_size(METADATA_BYTES_MAX as usize);
        builder
            .http2()
            .timer(TokioTimer::new())
            .auto_date_header(false)
            .initial_connection_window_size(WINDOW_BYTES)
            .initial_stream_window_size(WINDOW_BYTES / 2)
            .max_header_list_size(METADATA_BYTES_MAX)
            // The budget limits them. A client may have a stream for each watch, and cancel all at once.
            .max_concurrent_streams(None)
            .max_pending_accept_reset_streams(RESETS_MAX)
            .max_local_error_reset_streams(None);
        let mut condition = self.front.condition.subscribe();
        let service = service_fn(move |request| {
            let response = routes::respond(&self, request, connection.clone());
            async { Ok::<_, !>(response.await) }
        });
        let quantum = Quantum::default();
        let stream = TokioIo::new(quantum.limit(Lenient::new(stream)));
        let mut served = pin!(builder.serve_connection(stream, service));
        let mut stopped =
            pin!(condition.wait_for(|condition| *condition == Condition::Stopped).map(drop).fuse());
        poll_fn(|context| {
            quantum.renew();
            let polled = served.as_mut().poll(context);
            // After the connection has read the requests that have already arrived.
            if polled.is_pending() && stopped.as_mut().poll(context).is_ready() {
                served.as_mut().graceful_shutdown();
                context.waker().wake_by_ref();
            }
            polled.map_err(io::Error::other)
        })
        .await
    }
}

//! Gives the secret of a cluster to its founders and to awaited members, over TCP at the peer URLs.
//!
//! ```text
//!   member ── in lines: the name of its cluster, its own URL, and `existing` if it joins ──► member
//!          ◄── an invitation as JSON, the secret, `none`, `other`, or `refused: ` and a reason ──
//! ```
//! The first member by name draws the secret, and only when all others have replied `none`. So one of several
//! founders that has lost its disk never starts a second cluster. With peer certificates, both sides show one.
//! Without them, the port is open only while a member is missing. [`offer`] decides who gets the secret.

mod caller;
mod offer;

use std::net::{IpAddr, SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{fs, io, thread};

use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream, lookup_host};
use tokio::runtime::Builder;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsConnector;
use tracing::warn;

use crate::cli::{self, Url};
use crate::front::{Front, locked};
use crate::http::Tls;
use crate::http::tls::{certified_hosts, connector, server_name, unverified_connector};
use crate::start::Failure;
use caller::Caller;
use offer::Places;
pub(crate) use offer::{Invitation, Offer, Origin};

const NONE: &str = "none";
const OTHER: &str = "other";
const REFUSED: &str = "refused: ";
const EXISTING: &str = "existing";
const MESSAGE_BYTES_MAX: u64 = 32 << 10;
const TIMEOUT: Duration = Duration::from_secs(3);
const EXCHANGES_MAX: usize = 8;
/// The time between two rounds of requests, and between two warnings about the members that are missing.
const PAUSE: Duration = Duration::from_millis(200);
const WARNING_PAUSE: Duration = Duration::from_secs(5);

/// The port of this member, open or not.
pub(crate) struct Port {
    pub address: SocketAddr,
    /// The files to accept members, and those to connect to them.
    pub tls: Option<[cli::Tls; 2]>,
    pub offer: Arc<Offer>,
}

/// An open [`Port`]. It closes when this is dropped.
pub(crate) struct Sharing {
    cluster: String,
    /// The address of the port. Requests come from it, because the others compare it with the peer URL.
    source: IpAddr,
    connector: Option<TlsConnector>,
    /// The thread serves until the sender is dropped.
    serving: Option<(oneshot::Sender<()>, thread::JoinHandle<()>)>,
}

/// Why a member has no secret.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Arrival {
    /// Its flags describe a new cluster.
    Founds {
        may_draw: bool,
    },
    Joins,
}

/// What a member gets.
pub(crate) enum Shared {
    Secret(String),
    Invitation(Invitation),
}

impl Port {
    /// Whether both sides of a connection must show a certificate.
    pub(crate) fn checks_peers(&self) -> bool {
        self.tls.as_ref().is_some_and(|[own, _]| own.trusted_ca_file.is_some())
    }

    /// Keeps the port open while a founder may lack the secret, or a member is awaited. With peer
    /// certificates, the port always stays open.
    pub(crate) async fn tend(self, mut sharing: Option<Sharing>, front: Arc<Front>) {
        let checks_peers = self.checks_peers();
        let mut has_warned = false;
        let mut is_recorded = self.offer.formed.exists();
        loop {
            sleep(PAUSE / 4).await;
            let state = front.state();
            if state.cluster_id.is_none() {
                continue;
            }
            let seats = state.awaited_seats().filter(|_| state.leader.is_some());
            let awaited = Vec::from_iter(seats.map(|(node, seat)| (node, seat.peer_urls)));
            let is_needed = checks_peers || !awaited.is_empty();
            let listed = state.roster.iter().filter(|_| is_needed).flat_map(|it| it.members.list());
            let listed =
                listed.map(|it| (it.node, front.members.peer_urls(it.node, it.address, &state)));
            *locked(&self.offer.places) =
                Places { awaited, listed: listed.collect(), has_formed: true };
            drop(state);
            if is_needed && sharing.is_none() {
                match self.open() {
                    Ok(open) => (sharing, has_warned) = (Some(open), false),
                    Err(_) if std::mem::replace(&mut has_warned, true) => {}
                    Err(failure) => warn!("cannot invite a new member: {}", failure.message),
                }
            } else if !is_needed {
                sharing = None;
            }
            if !std::mem::replace(&mut is_recorded, true)
                && let Err(error) = fs::write(&self.offer.formed, "")
            {
                warn!(
                    "{}: {error}; the next start will offer the secret again",
                    self.offer.formed.display()
                );
            }
        }
    }

    pub(crate) fn open(&self) -> Result<Sharing, Failure> {
        let (address, tls, offer) = (self.address, &self.tls, self.offer.clone());
        let (mut acceptor, mut connecting) = (None, None);
        if let Some([own, cli::Tls { cert_file, key_file, trusted_ca_file, .. }]) = &tls {
            acceptor = Tls::load(own).map_err(Failure::arguments)?;
            let (trusted, own) =
                (trusted_ca_file.as_deref(), cert_file.as_deref().zip(key_file.as_deref()));
            let made = trusted.map_or_else(unverified_connector, |it| connector(it, own));
            connecting = Some(made.map_err(Failure::arguments)?);
        }
        let failed = |error: io::Error| {
            Failure::machine(format!(
                "{address}: cannot be bound: {error}; check --listen-peer-urls"
            ))
        };
        let listener = TcpListener::bind(address).map_err(failed)?;
        listener.set_nonblocking(true).map_err(failed)?;
        let runtime = Builder::new_current_thread().enable_all().build().map_err(failed)?;
        let (is_open, closed) = oneshot::channel::<()>();
        let cluster = offer.cluster.name.clone();
        let serving = move || {
            runtime.block_on(async {
                tokio::select! { _ = closed => {}, _ = serve(listener, acceptor, offer) => {} }
            })
        };
        let thread =
            thread::Builder::new().name("sharing".into()).spawn(serving).map_err(failed)?;
        Ok(Sharing {
            cluster,
            source: address.ip(),
            connector: connecting,
            serving: Some((is_open, thread)),
        })
    }
}

impl Sharing {
    /// Waits until a member sends the secret. Returns `None` if this one may draw it, and no member has one.
    pub(crate) fn fetch(
        &self,
        own: &Url,
        others: &[(String, Url)],
        arrival: Arrival,
    ) -> io::Result<Option<Shared>> {
        let rounds = async {
            let mut warned = Instant::now();
            loop {
                let replies =
                    join_all(others.iter().map(|(_, url)| self.request(own, arrival, url))).await;
                let mut missing = Vec::new();
                for ((name, url), reply) in others.iter().zip(replies) {
                    let why = match reply.as_deref() {
                        Ok(NONE) => continue,
                        Ok(OTHER) => "has another --initial-cluster or --initial-cluster-token; make them equal, or run etcdctl member add".into(),
                        Ok(text) if text.starts_with(REFUSED) => text.replace(char::is_control, " "),
                        Ok(secret) if secret.ends_with('\n') => return Some(Shared::Secret(secret.to_owned())),
                        Ok(text) => match serde_json::from_str(text) {
                            Ok(invitation) => return Some(Shared::Invitation(invitation)),
                            Err(_) => "is no member of Quorate; check the URL".into(),
                        },
                        Err(error) if error.kind() == io::ErrorKind::InvalidData => format!(
                            "fails at TLS: {error}; check the scheme, --peer-cert-file and --peer-trusted-ca-file"
                        ),
                        Err(error) => format!("does not reply: {error}"),
                    };
                    missing.push(format!("{name:?} at {url} {why}"));
                }
                if missing.is_empty() && arrival == (Arrival::Founds { may_draw: true }) {
                    return None;
                }
                if warned.elapsed() > WARNING_PAUSE {
                    warned = Instant::now();
                    let remedy = match arrival {
                        Arrival::Founds { .. } => {
                            "A new cluster needs all members; if it has served before, run etcdctl member remove \
                             and member add, or with peer certificates set --initial-cluster-state existing. With the \
                             flags of the first start, you can also copy cluster.secret of a member into --data-dir"
                        }
                        Arrival::Joins => {
                            "Run etcdctl member add with this peer URL; if the cluster lists it already, run \
                             etcdctl member remove first"
                        }
                    };
                    warn!("waits for the secret of the cluster. {remedy}: {}", missing.join("; "));
                }
                sleep(PAUSE).await;
            }
        };
        Ok(Builder::new_current_thread().enable_all().build()?.block_on(rounds))
    }

    async fn request(&self, own: &Url, arrival: Arrival, url: &Url) -> io::Result<String> {
        let started = Instant::now();
        let stream = timeout(TIMEOUT, self.connect(url)).await??;
        let round_trip = started.elapsed();
        let exchange = async {
            let mut stream: Box<dyn Stream> = match &self.connector {
                Some(tls) => Box::new(
                    tls.connect(server_name(url).map_err(io::Error::other)?, stream).await?,
                ),
                None => Box::new(stream),
            };
            let state = if arrival == Arrival::Joins { EXISTING } else { "" };
            send(&mut stream, &format!("{}\n{own}\n{state}", self.cluster)).await?;
            receive(&mut stream).await
        };
        timeout(TIMEOUT + 4 * round_trip, exchange).await?
    }

    async fn connect(&self, url: &Url) -> io::Result<TcpStream> {
        let mut connected = Err(io::ErrorKind::AddrNotAvailable.into());
        for address in lookup_host((url.name(), url.port)).await? {
            let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
            if address.is_ipv4() == self.source.is_ipv4() {
                socket.bind((self.source, 0).into())?;
            }
            connected = socket.connect(address).await;
            if connected.is_ok() {
                break;
            }
        }
        connected
    }
}

impl Drop for Sharing {
    /// Waits until the port is free again.
    fn drop(&mut self) {
        if let Some((is_open, thread)) = self.serving.take() {
            drop(is_open);
            let _ = thread.join();
        }
    }
}

trait Stream: AsyncRead + AsyncWrite + Unpin {}

impl<T: AsyncRead + AsyncWrite + Unpin> Stream for T {}

async fn serve(listener: TcpListener, tls: Option<Tls>, offer: Arc<Offer>) -> io::Result<()> {
    let (listener, shared) = (tokio::net::TcpListener::from_std(listener)?, Arc::new((tls, offer)));
    let accepted = stream::poll_fn(|context| listener.poll_accept(context).map(Some));
    let reply = |accepted: io::Result<(TcpStream, SocketAddr)>| {
        let shared = shared.clone();
        async move {
            let Ok((stream, from)) = accepted else { return sleep(PAUSE).await };
            let exchange = async {
                let (tls, offer) = &*shared;
                let mut caller = Caller { address: from.ip(), certified: None };
                let mut stream: Box<dyn Stream> = match tls {
                    Some(tls) => {
                        let stream = tls.accept(stream, from).await?;
                        caller.certified = certified_hosts(&stream)?;
                        Box::new(stream)
                    }
                    None => Box::new(stream),
                };
                let request = receive(&mut stream).await?;
                send(&mut stream, &offer.reply(&request, &caller).await?).await
            };
            // The other member reports a failure.
            let _ = timeout(TIMEOUT, exchange).await;
        }
    };
    accepted.for_each_concurrent(EXCHANGES_MAX, reply).await;
    Ok(())
}

async fn send(stream: &mut Box<dyn Stream>, text: &str) -> io::Result<()> {
    stream.write_all(text.as_bytes()).await?;
    stream.shutdown().await
}

async fn receive(stream: &mut Box<dyn Stream>) -> io::Result<String> {
    let mut text = String::new();
    stream.take(MESSAGE_BYTES_MAX).read_to_string(&mut text).await.map(|_| text)
}

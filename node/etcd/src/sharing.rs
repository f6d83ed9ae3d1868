//! Gives the secret of a cluster to its founders and to awaited members, over TCP at the peer URLs.
//!
//! ```text
//!   member ── in lines: the name of its cluster, its own URL, and `existing` if it joins ──► member
//!          ◄── an invitation as JSON, the secret, `none` or `other` ──
//! ```
//! The first member by name draws the secret, and only when all others have replied `none`. So a member that
//! has lost its disk never starts a second cluster. With peer certificates, both sides show one. With http
//! or `--peer-auto-tls`, any machine that knows the flags gets the secret, so the port is open only while a member
//! is missing.

use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use std::{fs, io, thread};

use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use node::protocol::NodeId;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::runtime::Builder;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsConnector;
use tracing::warn;

use crate::cli::{self, Members, Url};
use crate::front::{Front, locked, seats};
use crate::http::Tls;
use crate::http::tls::{connector, server_name, unverified_connector};
use crate::start::Failure;

const NONE: &str = "none";
const OTHER: &str = "other";
const EXISTING: &str = "existing";
const MESSAGE_BYTES_MAX: u64 = 32 << 10;
const TIMEOUT: Duration = Duration::from_secs(3);
const EXCHANGES_MAX: usize = 8;
/// The time between two rounds of requests, and between two warnings about the members that are missing.
const PAUSE: Duration = Duration::from_millis(200);
const WARNING_PAUSE: Duration = Duration::from_secs(5);

/// The port of this member, open or not.
pub struct Port {
    pub address: SocketAddr,
    /// The files to accept members, and those to connect to them.
    pub tls: Option<[cli::Tls; 2]>,
    pub offer: Arc<Offer>,
}

/// An open [`Port`]. It closes when this is dropped.
pub struct Sharing {
    cluster: String,
    connector: Option<TlsConnector>,
    /// The thread serves until the sender is dropped.
    serving: Option<(oneshot::Sender<()>, thread::JoinHandle<()>)>,
}

/// What a member offers.
pub struct Offer {
    /// The name of the cluster, which stands for `founders` and `token`.
    pub cluster: String,
    pub founders: Members,
    pub token: String,
    pub secret: PathBuf,
    /// While this file exists, the secret may still be replaced.
    pub unfinished: PathBuf,
    /// Once this file exists, a start does not open the port.
    pub formed: PathBuf,
    pub places: Mutex<Places>,
}

/// The ids and the peer URLs of the members that get an invitation.
#[derive(Default)]
pub struct Places {
    awaited: Vec<(NodeId, Vec<String>)>,
    /// One of these that requests the secret has lost its disk.
    listed: Vec<(NodeId, Vec<String>)>,
}

/// Why a member has no secret.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Arrival {
    /// Its flags describe a new cluster.
    Founds {
        may_draw: bool,
    },
    Joins,
}

/// What a member gets.
pub enum Shared {
    Secret(String),
    Invitation(Invitation),
}

/// All that an added member needs.
#[derive(Serialize, Deserialize)]
pub struct Invitation {
    pub id: u16,
    pub founders: Members,
    pub token: String,
    pub secret: String,
}

impl Port {
    /// Keeps the port open while a founder may lack the secret, or a member is awaited. With peer
    /// certificates, the port always stays open.
    pub async fn tend(self, mut sharing: Option<Sharing>, front: Arc<Front>) {
        let checks_peers = self.tls.as_ref().is_some_and(|[own, _]| own.trusted_ca_file.is_some());
        if self.tls.is_some() && !checks_peers {
            warn!(
                "as in etcd, --peer-auto-tls does not check who joins; use peer certificates for that"
            );
        }
        let mut has_warned = false;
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
            *locked(&self.offer.places) = Places { awaited, listed: listed.collect() };
            drop(state);
            if is_needed && sharing.is_none() {
                match self.open() {
                    Ok(open) => (sharing, has_warned) = (Some(open), false),
                    Err(_) if std::mem::replace(&mut has_warned, true) => {}
                    Err(failure) => warn!("cannot invite a new member: {}", failure.message),
                }
            } else if !is_needed
                && sharing.take().is_some()
                && let Err(error) = fs::write(&self.offer.formed, "")
            {
                warn!(
                    "{}: {error}; the next start will offer the secret again",
                    self.offer.formed.display()
                );
            }
        }
    }

    pub fn open(&self) -> Result<Sharing, Failure> {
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
        let ((is_open, closed), cluster) = (oneshot::channel::<()>(), offer.cluster.clone());
        let serving = move || {
            runtime.block_on(async {
                tokio::select! { _ = closed => {}, _ = serve(listener, acceptor, offer) => {} }
            })
        };
        let thread =
            thread::Builder::new().name("sharing".into()).spawn(serving).map_err(failed)?;
        Ok(Sharing { cluster, connector: connecting, serving: Some((is_open, thread)) })
    }
}

impl Sharing {
    /// Waits until a member sends the secret. Returns `None` if this one may draw it, and no member has one.
    pub fn fetch(
        &self,
        own: &Url,
        others: &[(&str, &Url)],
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
                        Ok(secret) if secret.ends_with('\n') => return Some(Shared::Secret(secret.to_owned())),
                        Ok(text) => match serde_json::from_str(text) {
                            Ok(invitation) => return Some(Shared::Invitation(invitation)),
                            Err(_) => "is no member of Quorate; check the URL".into(),
                        },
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
                            "A new cluster needs all members; if it has served before, run etcdctl member add \
                             with this peer URL, or copy cluster.secret of a member into --data-dir and start again"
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
        let exchange = async {
            let stream = TcpStream::connect((url.name(), url.port)).await?;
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
        timeout(TIMEOUT, exchange).await?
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
                let mut stream: Box<dyn Stream> = match &shared.0 {
                    Some(tls) => Box::new(tls.accept(stream, from).await?),
                    None => Box::new(stream),
                };
                let request = receive(&mut stream).await?;
                send(&mut stream, &shared.1.reply(&request)?).await
            };
            // The other member reports a failure.
            let _ = timeout(TIMEOUT, exchange).await;
        }
    };
    accepted.for_each_concurrent(EXCHANGES_MAX, reply).await;
    Ok(())
}

impl Offer {
    fn reply(&self, request: &str) -> io::Result<String> {
        let mut lines = request.lines();
        let [cluster, url, state] = [(); 3].map(|()| lines.next().unwrap_or_default());
        let is_it = |own: &String| seats::endpoint(own) == seats::endpoint(url);
        let id = {
            let Places { awaited, listed } = &*locked(&self.places);
            let mut places = awaited.iter().chain(listed.iter().filter(|_| state == EXISTING));
            places.find(|(_, urls)| urls.iter().any(is_it)).map(|(node, _)| node.0)
        };
        if id.is_none() && cluster != self.cluster {
            return Ok(OTHER.into());
        }
        // In this order: the secret is written while the other file exists.
        if !self.secret.try_exists()? || self.unfinished.try_exists()? {
            return Ok(NONE.into());
        }
        let secret = format!("{}\n", fs::read_to_string(&self.secret)?.trim_end());
        let Some(id) = id else { return Ok(secret) };
        let (founders, token) = (self.founders.clone(), self.token.clone());
        Ok(serde_json::to_string(&Invitation { id, founders, token, secret })?)
    }
}

async fn send(stream: &mut Box<dyn Stream>, text: &str) -> io::Result<()> {
    stream.write_all(text.as_bytes()).await?;
    stream.shutdown().await
}

async fn receive(stream: &mut Box<dyn Stream>) -> io::Result<String> {
    let mut text = String::new();
    stream.take(MESSAGE_BYTES_MAX).read_to_string(&mut text).await.map(|_| text)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Members of different releases exchange these messages.
    #[test]
    fn requests_of_0_3_get_its_replies() {
        let dir = tempfile::tempdir().unwrap();
        let place = |id, url: &str| vec![(NodeId(id), vec![url.to_owned()])];
        let offer = Offer {
            cluster: "etcd-1".into(),
            founders: [("a".into(), Url::parse("http://a:1").unwrap())].into(),
            token: "t".into(),
            secret: dir.path().join("secret"),
            unfinished: dir.path().join("unfinished"),
            formed: dir.path().join("formed"),
            places: Places { awaited: place(3, "http://c:1"), listed: place(2, "http://b:1") }
                .into(),
        };
        assert_eq!(offer.reply("etcd-1\nhttp://d:1\n").unwrap(), "none");
        fs::write(&offer.secret, "s").unwrap();
        let invitation = |id| {
            format!(r#"{{"id":{id},"founders":{{"a":"http://a:1"}},"token":"t","secret":"s\n"}}"#)
        };
        for (request, reply) in [
            ("etcd-1\nhttp://d:1\n", "s\n".into()),
            ("etcd-2\nhttp://b:1\n", "other".into()),
            ("etcd-2\nhttp://d:1\nexisting", "other".into()),
            ("etcd-2\nhttp://b:1\nexisting", invitation(2)),
            ("etcd-2\nhttp://c:1\nexisting", invitation(3)),
        ] {
            assert_eq!(offer.reply(request).unwrap(), reply, "{request}");
        }
    }
}

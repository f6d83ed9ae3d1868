//! Gives the secret of a cluster to the members that `--initial-cluster` names, over TCP at their peer URLs.
//!
//! ```text
//!   member ── the name of its cluster ──► member
//!          ◄── the secret, `none` or `other` ──
//! ```
//! The first member by name draws the secret, and only when all others have replied `none`. So a member that
//! has lost its disk never starts a second cluster. With https, both sides show a certificate. With http,
//! whoever knows the flags gets the secret, so the port closes as soon as the cluster has formed.

use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{fs, io, thread};

use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::runtime::Builder;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsConnector;
use tracing::warn;

use crate::cli::{self, Url};
use crate::http::Tls;
use crate::http::tls::{connector, server_name};
use crate::start::Failure;

const NONE: &str = "none";
const OTHER: &str = "other";
const MESSAGE_BYTES_MAX: u64 = 4096;
const TIMEOUT: Duration = Duration::from_secs(3);
const EXCHANGES_MAX: usize = 8;
/// The time between two rounds of requests, and between two warnings about the members that are missing.
const PAUSE: Duration = Duration::from_millis(200);
const WARNING_PAUSE: Duration = Duration::from_secs(5);

/// The port of this member. It closes when this is dropped.
pub struct Sharing {
    cluster: String,
    connector: Option<TlsConnector>,
    formed: PathBuf,
    _is_open: oneshot::Sender<()>,
}

/// What a member offers.
pub struct Offer {
    /// The name of the cluster, which stands for `--initial-cluster` and its token.
    pub cluster: String,
    pub secret: PathBuf,
    /// While this file exists, the secret may still be replaced.
    pub unfinished: PathBuf,
    /// The file that [`Sharing::close`] creates.
    pub formed: PathBuf,
}

impl Sharing {
    /// `tls`: the files to accept members, and those to connect to them.
    pub fn open(
        address: SocketAddr,
        tls: Option<[cli::Tls; 2]>,
        offer: Offer,
    ) -> Result<Sharing, Failure> {
        let (mut acceptor, mut connecting) = (None, None);
        if let Some([own, cli::Tls { cert_file, key_file, trusted_ca_file, .. }]) = &tls {
            acceptor = Tls::load(own).map_err(Failure::arguments)?;
            let (trusted, own) =
                (trusted_ca_file.as_deref(), cert_file.as_deref().zip(key_file.as_deref()));
            connecting =
                trusted.map(|it| connector(it, own)).transpose().map_err(Failure::arguments)?;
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
        let formed = offer.formed.clone();
        let serving = move || {
            runtime.block_on(async {
                tokio::select! { _ = closed => {}, _ = serve(listener, acceptor, offer) => {} }
            })
        };
        thread::Builder::new().name("sharing".into()).spawn(serving).map_err(failed)?;
        Ok(Sharing { cluster, connector: connecting, formed, _is_open: is_open })
    }

    /// Whether only the holders of certificates get the secret.
    pub fn is_guarded(&self) -> bool {
        self.connector.is_some()
    }

    /// Closes the port, and notes that later starts must not open it.
    pub fn close(self) {
        if let Err(error) = fs::write(&self.formed, "") {
            warn!("{}: {error}; the next start will offer the secret again", self.formed.display());
        }
    }

    /// Waits until a member sends the secret. If `may_draw`, returns `None` when no member has one.
    pub fn fetch(&self, others: &[(&str, &Url)], may_draw: bool) -> io::Result<Option<String>> {
        let rounds = async {
            let mut warned = Instant::now();
            loop {
                let replies = join_all(others.iter().map(|(_, url)| self.request(url))).await;
                let mut missing = Vec::new();
                for ((name, url), reply) in others.iter().zip(replies) {
                    let why = match reply.as_deref() {
                        Ok(NONE) => continue,
                        Ok(OTHER) => "has another --initial-cluster or --initial-cluster-token; make them equal".into(),
                        Ok(secret) if secret.ends_with('\n') => return Some(secret.to_owned()),
                        Ok(_) => "is no member of Quorate; check the URL".into(),
                        Err(error) => format!("does not reply: {error}"),
                    };
                    missing.push(format!("{name:?} at {url} {why}"));
                }
                if missing.is_empty() && may_draw {
                    return None;
                }
                if warned.elapsed() > WARNING_PAUSE {
                    warned = Instant::now();
                    warn!(
                        "waits for the secret of the cluster. A new cluster needs all members; if it has served \
                         before, copy cluster.secret of a member into --data-dir, and start again: {}",
                        missing.join("; ")
                    );
                }
                sleep(PAUSE).await;
            }
        };
        Ok(Builder::new_current_thread().enable_all().build()?.block_on(rounds))
    }

    async fn request(&self, url: &Url) -> io::Result<String> {
        let exchange = async {
            let stream = TcpStream::connect((url.name(), url.port)).await?;
            let mut stream: Box<dyn Stream> = match &self.connector {
                Some(tls) => Box::new(
                    tls.connect(server_name(url).map_err(io::Error::other)?, stream).await?,
                ),
                None => Box::new(stream),
            };
            send(&mut stream, &self.cluster).await?;
            receive(&mut stream).await
        };
        timeout(TIMEOUT, exchange).await?
    }
}

trait Stream: AsyncRead + AsyncWrite + Unpin {}

impl<T: AsyncRead + AsyncWrite + Unpin> Stream for T {}

async fn serve(listener: TcpListener, tls: Option<Tls>, offer: Offer) -> io::Result<()> {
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
                let cluster = receive(&mut stream).await?;
                send(&mut stream, &shared.1.reply(&cluster)?).await
            };
            // The other member reports a failure.
            let _ = timeout(TIMEOUT, exchange).await;
        }
    };
    accepted.for_each_concurrent(EXCHANGES_MAX, reply).await;
    Ok(())
}

impl Offer {
    fn reply(&self, cluster: &str) -> io::Result<String> {
        if cluster != self.cluster {
            return Ok(OTHER.into());
        }
        // In this order: the secret is written while the other file exists.
        match self.secret.try_exists()? && !self.unfinished.try_exists()? {
            true => fs::read_to_string(&self.secret).map(|text| format!("{}\n", text.trim_end())),
            false => Ok(NONE.into()),
        }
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

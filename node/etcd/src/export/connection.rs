//! A connection to etcd, for gRPC calls with one request.

use std::fmt::Display;
use std::time::Duration;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use h2::client::SendRequest;
use http::HeaderValue;
use prost::Message;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tonic::{Code, Status};

use super::{Plan, tls};
use crate::cli::Url;
use crate::error::Error;
use crate::http::tls::{Peer, explained};
use crate::proto::{AuthenticateRequest, AuthenticateResponse};
use crate::start::Failure;

/// The largest reply that is read.
const REPLY_BYTES_MAX: usize = 128 << 20;
/// The size of the header of a message.
const PREFIX_BYTES: usize = 5;
/// The bytes that etcd may send ahead.
const WINDOW_BYTES: u32 = 4 << 20;

#[derive(Clone)]
pub(super) struct Connection {
    url: Url,
    sender: SendRequest<Bytes>,
    timeout: Duration,
    /// The proof of the user, if etcd has users.
    token: Option<HeaderValue>,
}

impl Connection {
    /// Connects, and authenticates the user if there is one.
    pub(super) async fn open(plan: &Plan) -> Result<Connection, Failure> {
        let (url, timeout) = (plan.url().clone(), Duration::from_millis(plan.timeout_ms));
        let tls = tls::connector(plan).map_err(Failure::arguments)?;
        let user = plan.user.clone().or(std::env::var("ETCDCTL_USER").ok());
        let user = user.filter(|user| !user.is_empty()).map(|user| match user.split_once(':') {
            Some((name, password)) => {
                Ok(AuthenticateRequest { name: name.into(), password: password.into() })
            }
            None => Err(Failure::arguments("the user has no password; write NAME:PASSWORD".into())),
        });
        let user = user.transpose()?;
        let connected = async {
            let stream = within(timeout, TcpStream::connect((url.name(), url.port))).await?;
            stream.set_nodelay(true).map_err(broken)?;
            match tls {
                None => handshake(stream, timeout).await,
                Some((connector, name)) => {
                    handshake(within(timeout, connector.connect(name, stream)).await?, timeout)
                        .await
                }
            }
        };
        let sender = connected.await.map_err(|status| failure(&url, &status))?;
        let mut etcd = Connection { url, sender, timeout, token: None };
        let Some(user) = user else { return Ok(etcd) };
        match etcd.call("Auth/Authenticate", &user).await {
            Ok(AuthenticateResponse { token, .. }) => etcd.token = token.try_into().ok(),
            Err(status) if status.message() == Error::NO_AUTHENTICATION.message() => {}
            Err(status) => return Err(etcd.failure(&status)),
        }
        Ok(etcd)
    }

    /// Calls a method, such as `KV/Range`. A failure of the connection has the code *unknown*, and a reply
    /// that is too large *resource exhausted*.
    pub(super) async fn call<T: Message + Default>(
        &self,
        method: &str,
        request: &impl Message,
    ) -> Result<T, Status> {
        let mut reply = None;
        self.stream(method, request, &mut |message| reply.replace(message).is_none()).await?;
        reply.ok_or_else(|| broken("the call has no reply"))
    }

    /// As [`Connection::call`], and passes each reply to `take`, until that returns false.
    pub(super) async fn stream<T: Message + Default>(
        &self,
        method: &str,
        request: &impl Message,
        take: &mut impl FnMut(T) -> bool,
    ) -> Result<(), Status> {
        let mut head = http::Request::post(format!("{}/etcdserverpb.{method}", self.url))
            .header("content-type", "application/grpc")
            .header("te", "trailers");
        if let Some(token) = &self.token {
            head = head.header("token", token);
        }
        let mut message = vec![0];
        message.put_u32(request.encoded_len() as u32);
        request.encode_raw(&mut message);
        let mut sender = within(self.timeout, self.sender.clone().ready()).await?;
        let (response, mut stream) =
            sender.send_request(head.body(()).map_err(broken)?, false).map_err(broken)?;
        stream.send_data(message.into(), true).map_err(broken)?;

        let (head, mut body) = within(self.timeout, response).await?.into_parts();
        let mut reply = BytesMut::new();
        while let Some(piece) =
            within(self.timeout, async { body.data().await.transpose() }).await?
        {
            body.flow_control().release_capacity(piece.len()).map_err(broken)?;
            reply.extend_from_slice(&piece);
            if reply.len() > REPLY_BYTES_MAX {
                return Err(Status::resource_exhausted("the reply is too large"));
            }
            while let Some(end) =
                reply.get(1..PREFIX_BYTES).map(|mut it| PREFIX_BYTES + it.get_u32() as usize)
                && end <= reply.len()
            {
                if !take(
                    T::decode(reply.split_to(end).freeze().slice(PREFIX_BYTES..))
                        .map_err(broken)?,
                ) {
                    return Ok(());
                }
            }
        }
        let trailers = within(self.timeout, body.trailers()).await?.unwrap_or(head.headers);
        match Status::from_header_map(&trailers) {
            Some(status) if status.code() != Code::Ok => Err(status),
            Some(_) if reply.is_empty() => Ok(()),
            _ => Err(broken(format!("the reply is not gRPC, and has the status {}", head.status))),
        }
    }

    /// Returns the line for the user about a failed call.
    pub(super) fn failure(&self, status: &Status) -> Failure {
        failure(&self.url, status)
    }
}

async fn handshake(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    timeout: Duration,
) -> Result<SendRequest<Bytes>, Status> {
    let mut builder = h2::client::Builder::new();
    builder.initial_window_size(WINDOW_BYTES).initial_connection_window_size(WINDOW_BYTES);
    let (sender, connection) = within(timeout, builder.handshake(stream)).await?;
    // The calls get its errors, too.
    tokio::spawn(connection);
    Ok(sender)
}

async fn within<T>(
    timeout: Duration,
    step: impl Future<Output = Result<T, impl Display>>,
) -> Result<T, Status> {
    match tokio::time::timeout(timeout, step).await {
        Ok(result) => result.map_err(broken),
        Err(_) => Err(Status::deadline_exceeded("no reply in time")),
    }
}

fn broken(error: impl Display) -> Status {
    Status::unknown(error.to_string())
}

fn failure(url: &Url, status: &Status) -> Failure {
    let why = status.message().replace(char::is_control, " ");
    let remedy = match status.code() {
        Code::DeadlineExceeded => "; check the URL and the health of etcd, or raise --timeout-ms",
        Code::Unknown if url.has_tls => {
            return Failure::machine(format!("{url}: {}", explained(&why, Peer::Etcd)));
        }
        Code::Unknown => "; check that etcd serves clients at this URL, and whether it needs https",
        Code::Unauthenticated | Code::PermissionDenied | Code::InvalidArgument => {
            "; set ETCDCTL_USER to NAME:PASSWORD of a user that may read all keys. --user works, \
             too, but other users of this machine can see it"
        }
        Code::Unavailable => "; check the health of etcd",
        _ => "",
    };
    Failure::machine(format!("{url}: {why}{remedy}"))
}

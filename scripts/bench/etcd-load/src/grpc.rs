//! gRPC calls over HTTP/2 without TLS, and as much of protobuf as they need.

use std::fmt;
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use h2::client::{Builder, ResponseFuture, SendRequest};
use h2::{RecvStream, SendStream};
use http::{HeaderMap, Request, StatusCode, Uri};
use tokio::net::TcpStream;

/// The time after which a call counts as failed, as in `checker bench`.
pub const TIMEOUT: Duration = Duration::from_secs(5);

/// So large that flow control never delays a reply.
pub const WINDOW_BYTES: u32 = 1 << 30;

/// A flag for compression and a length precede each message.
pub const PREFIX_BYTES: usize = 5;

/// Why a call did not succeed.
#[derive(Debug)]
pub enum Failure {
    Socket(io::Error),
    Transport(h2::Error),
    Http(StatusCode),
    Status { code: String, message: String },
    Unexpected(&'static str),
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Socket(error) => write!(f, "{error}"),
            Failure::Transport(error) => write!(f, "HTTP/2: {error}"),
            Failure::Http(status) => write!(f, "HTTP status {status}"),
            Failure::Status { code, message } => write!(f, "gRPC status {code}: {message}"),
            Failure::Unexpected(what) => f.write_str(what),
        }
    }
}

impl From<h2::Error> for Failure {
    fn from(error: h2::Error) -> Failure {
        Failure::Transport(error)
    }
}

/// One method of a server. Clones share the connection.
#[derive(Clone)]
pub struct Method {
    sender: SendRequest<Bytes>,
    uri: Uri,
}

/// A call with many replies.
pub struct Stream {
    _requests: SendStream<Bytes>,
    replies: RecvStream,
    received: BytesMut,
}

impl Method {
    /// Opens a connection for calls of `path`, such as `/etcdserverpb.KV/Put`.
    pub async fn connect(server: SocketAddr, path: &str) -> Result<Method, Failure> {
        Method::with_window(server, path, WINDOW_BYTES).await
    }

    /// As [`Method::connect`]. The server may send `window_bytes` of a call before they are read.
    pub async fn with_window(
        server: SocketAddr,
        path: &str,
        window_bytes: u32,
    ) -> Result<Method, Failure> {
        let socket = TcpStream::connect(server).await.map_err(Failure::Socket)?;
        socket.set_nodelay(true).map_err(Failure::Socket)?;
        let (sender, connection) = Builder::new()
            .initial_window_size(window_bytes)
            .initial_connection_window_size(WINDOW_BYTES)
            .handshake(socket)
            .await?;
        // If the connection fails, its calls report that.
        tokio::spawn(connection);
        let uri = format!("http://{server}{path}").parse().expect("our paths are valid");
        Ok(Method { sender, uri })
    }

    /// Sends a message of these numbered strings, and returns the reply if its status is OK.
    pub async fn call(&mut self, strings: &[(u8, &[u8])]) -> Result<Bytes, Failure> {
        self.call_with(encode(strings)).await
    }

    /// As [`Method::call`], for a message that is encoded.
    pub async fn call_with(&mut self, message: Bytes) -> Result<Bytes, Failure> {
        within_timeout(self.exchange(message)).await
    }

    /// Sends a message as soon as flow control has room for it, and returns the future reply. The server learns the
    /// timeout, as it does from etcd's own client. Fails only if the connection has ended.
    pub async fn start(
        &mut self,
        message: Bytes,
    ) -> Result<impl Future<Output = Result<Bytes, Failure>> + use<>, Failure> {
        let timeout = format!("{}S", TIMEOUT.as_secs());
        let (response, mut stream) =
            self.send_head(Request::builder().header("grpc-timeout", timeout)).await?;

        stream.reserve_capacity(message.len());
        while stream.capacity() < message.len() {
            let Some(Ok(_)) = poll_fn(|context| stream.poll_capacity(context)).await else { break };
        }
        // If the server has already refused the call, the response says so.
        let _ = stream.send_data(message, true);
        Ok(within_timeout(Method::read_reply(response)))
    }

    /// Starts a call with these requests, each made by [`encode`], and leaves it open.
    pub async fn open(&mut self, messages: Bytes) -> Result<Stream, Failure> {
        let (response, _requests) = self.send(messages, false).await?;
        Ok(Stream { _requests, replies: response.await?.into_body(), received: BytesMut::new() })
    }

    async fn send(
        &mut self,
        messages: Bytes,
        is_last: bool,
    ) -> Result<(ResponseFuture, SendStream<Bytes>), Failure> {
        let (response, mut stream) = self.send_head(Request::builder()).await?;
        stream.send_data(messages, is_last)?;
        Ok((response, stream))
    }

    async fn send_head(
        &mut self,
        head: http::request::Builder,
    ) -> Result<(ResponseFuture, SendStream<Bytes>), Failure> {
        let request = head
            .method(http::Method::POST)
            .uri(self.uri.clone())
            .header("content-type", "application/grpc")
            .header("te", "trailers")
            .body(())
            .expect("the headers are valid");
        poll_fn(|context| self.sender.poll_ready(context)).await?;
        Ok(self.sender.send_request(request, false)?)
    }

    async fn exchange(&mut self, message: Bytes) -> Result<Bytes, Failure> {
        let (response, _) = self.send(message, true).await?;
        Method::read_reply(response).await
    }

    async fn read_reply(response: ResponseFuture) -> Result<Bytes, Failure> {
        let (head, mut body) = response.await?.into_parts();
        if head.status != StatusCode::OK {
            return Err(Failure::Http(head.status));
        }
        let mut reply = Vec::new();
        while let Some(piece) = body.data().await.transpose()? {
            body.flow_control().release_capacity(piece.len())?;
            reply.extend_from_slice(&piece);
        }
        // A refusal without a message has its status in the headers.
        check_status(&body.trailers().await?.unwrap_or(head.headers))?;
        only_message(reply)
    }
}

/// Returns the message in the body of a reply.
pub fn only_message(body: Vec<u8>) -> Result<Bytes, Failure> {
    match body.split_first_chunk::<PREFIX_BYTES>() {
        Some(([0, length @ ..], rest)) if u32::from_be_bytes(*length) as usize == rest.len() => {
            Ok(Bytes::from(body).slice(PREFIX_BYTES..))
        }
        _ => Err(Failure::Unexpected("the reply is not one whole message")),
    }
}

impl Stream {
    /// Waits for the next reply.
    pub async fn reply(&mut self) -> Result<Bytes, Failure> {
        loop {
            if let Some(([_, length @ ..], rest)) =
                self.received.split_first_chunk::<PREFIX_BYTES>()
                && let length = u32::from_be_bytes(*length) as usize
                && length <= rest.len()
            {
                self.received.advance(PREFIX_BYTES);
                return Ok(self.received.split_to(length).freeze());
            }
            let piece =
                self.replies.data().await.ok_or(Failure::Unexpected("a stream has ended"))??;
            self.replies.flow_control().release_capacity(piece.len())?;
            self.received.extend_from_slice(&piece);
        }
    }
}

async fn within_timeout(
    call: impl Future<Output = Result<Bytes, Failure>>,
) -> Result<Bytes, Failure> {
    let reply = tokio::time::timeout(TIMEOUT, call).await;
    reply.unwrap_or(Err(Failure::Unexpected("no reply in time")))
}

fn check_status(headers: &HeaderMap) -> Result<(), Failure> {
    let text = |name| headers.get(name).and_then(|value| value.to_str().ok());
    match text("grpc-status") {
        Some("0") => Ok(()),
        Some(code) => Err(Failure::Status {
            code: code.into(),
            message: text("grpc-message").unwrap_or_default().into(),
        }),
        None => Err(Failure::Unexpected("the reply has no gRPC status")),
    }
}

/// Returns a message with its prefix. The numbers of the fields must be below 16.
pub fn encode(strings: &[(u8, &[u8])]) -> Bytes {
    encode_with(strings, &[])
}

/// As [`encode`], with fields that are integers.
pub fn encode_with(strings: &[(u8, &[u8])], integers: &[(u8, u64)]) -> Bytes {
    let bytes_max: usize = strings.iter().map(|(_, string)| 6 + string.len()).sum();
    let mut message = Vec::with_capacity(PREFIX_BYTES + bytes_max);
    message.resize(PREFIX_BYTES, 0);
    let start = |message: &mut Vec<u8>, tag: u8, mut integer: u64| {
        message.push(tag);
        while integer >= 0x80 {
            message.push(integer as u8 | 0x80);
            integer >>= 7;
        }
        message.push(integer as u8);
    };
    for (number, string) in strings {
        start(&mut message, number << 3 | 2, string.len() as u64);
        message.extend_from_slice(string);
    }
    for (number, integer) in integers {
        start(&mut message, number << 3, *integer);
    }
    let length = (message.len() - PREFIX_BYTES) as u32;
    message[1..PREFIX_BYTES].copy_from_slice(&length.to_be_bytes());
    message.into()
}

/// The value of a field of a message.
#[derive(Debug, PartialEq)]
pub enum Field<'a> {
    Integer(u64),
    Bytes(&'a [u8]),
}

/// Returns the field that the numbers in `path` lead to, through nested messages. `None` if it is
/// absent, or follows a field that is neither a varint nor delimited.
pub fn field<'a>(message: &'a [u8], path: &[u64]) -> Option<Field<'a>> {
    let (&number, inner) = path.split_first()?;
    match fields(message, number).next()? {
        value if inner.is_empty() => Some(value),
        Field::Bytes(nested) => field(nested, inner),
        Field::Integer(_) => None,
    }
}

/// Returns all values of a field of a message.
pub fn fields(mut message: &[u8], number: u64) -> impl Iterator<Item = Field<'_>> {
    let all = std::iter::from_fn(move || {
        let (tag, integer) = (varint(&mut message)?, varint(&mut message)?);
        match tag & 7 {
            0 => Some((tag >> 3, Field::Integer(integer))),
            2 => Some((tag >> 3, Field::Bytes(message.split_off(..integer as usize)?))),
            _ => None,
        }
    });
    all.filter(move |(found, _)| *found == number).map(|(_, value)| value)
}

fn varint(bytes: &mut &[u8]) -> Option<u64> {
    let last = bytes.iter().take(10).position(|byte| byte & 0x80 == 0)?;
    let digits = bytes.split_off(..=last)?;
    Some(digits.iter().rev().fold(0, |value, digit| value << 7 | u64::from(digit & 0x7f)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encoded_fields_are_found_unless_they_are_cut() {
        let message = encode(&[(1, &[0x10, 0x96, 0x01]), (2, &[7; 300])]);
        assert_eq!(message[..13], [0, 0, 0, 1, 52, 0x0a, 3, 0x10, 0x96, 0x01, 0x12, 0xac, 0x02]);
        let message = &message[PREFIX_BYTES..];
        assert_eq!(field(message, &[1, 2]), Some(Field::Integer(150)));
        assert_eq!(field(message, &[2]), Some(Field::Bytes(&[7; 300])));
        assert_eq!(field(message, &[3]), None);
        assert_eq!(field(&message[..100], &[2]), None);
    }

    #[test]
    fn only_status_zero_is_a_success() {
        let mut headers = HeaderMap::new();
        assert!(check_status(&headers).is_err());
        for (code, is_ok) in [("0", true), ("8", false)] {
            headers.insert("grpc-status", code.parse().expect("it is text"));
            assert_eq!(check_status(&headers).is_ok(), is_ok);
        }
    }
}

//! Small clients of gRPC and of HTTP/1, which share no code with the server.

use std::io::{Read, Write};
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use h2::client::{ResponseFuture, SendRequest};
use h2::{RecvStream, SendStream};
use prost::Message;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tonic::{Code, Status};

use crate::proto::request_op::Request;
use crate::proto::watch_request::RequestUnion;
use crate::proto::*;

/// The code and the text of an error.
pub(crate) type Failure = (Code, String);

#[derive(Clone)]
pub(crate) struct Client {
    pub sender: SendRequest<Bytes>,
    pub requires_leader: bool,
    pub encoding: &'static str,
    pub token: Option<String>,
}

pub(crate) struct Call {
    pub requests: SendStream<Bytes>,
    response: Option<ResponseFuture>,
    body: Option<RecvStream>,
    received: BytesMut,
}

impl Client {
    pub(crate) async fn connect(port: u16) -> Client {
        Client::over(TcpStream::connect(("127.0.0.1", port)).await.unwrap()).await.unwrap()
    }

    pub(crate) async fn over(
        stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    ) -> Result<Client, h2::Error> {
        let mut builder = h2::client::Builder::new();
        let (sender, connection) =
            builder.initial_connection_window_size(1 << 30).handshake(stream).await?;
        tokio::spawn(connection);
        Ok(Client { sender, requires_leader: false, encoding: "identity", token: None })
    }

    /// Starts a call. `method`: its path, without the package if that is `etcdserverpb`.
    pub(crate) async fn open(&self, method: &str) -> Result<Call, Failure> {
        let package = if method.contains('.') { "" } else { "etcdserverpb." };
        let request = http::Request::post(format!("http://test/{package}{method}"))
            .header("content-type", "application/grpc")
            .header("grpc-encoding", self.encoding)
            .header("hasleader", self.requires_leader.to_string());
        let request = self.token.iter().fold(request, |it, token| it.header("token", token));
        let mut sender = self.sender.clone().ready().await.map_err(broken)?;
        let (response, requests) =
            sender.send_request(request.body(()).unwrap(), false).map_err(broken)?;
        Ok(Call { requests, response: Some(response), body: None, received: BytesMut::new() })
    }

    pub(crate) async fn call<T: Message + Default>(
        &self,
        method: &str,
        request: impl Message,
    ) -> Result<T, Failure> {
        let mut call = self.open(method).await?;
        call.send(request, true);
        call.next().await
    }

    pub(crate) async fn try_get(&self, key: &str) -> Result<RangeResponse, Failure> {
        self.call("KV/Range", RangeRequest { key: bytes(key), ..Default::default() }).await
    }

    pub(crate) async fn get(&self, key: &str) -> Option<KeyValue> {
        self.try_get(key).await.unwrap().kvs.pop()
    }

    /// Returns the revision of the put.
    pub(crate) async fn put(&self, key: &str, value: &str) -> i64 {
        self.call::<PutResponse>("KV/Put", put(key, value)).await.unwrap().header.unwrap().revision
    }

    pub(crate) async fn grant(&self, ttl: i64) -> i64 {
        self.call::<LeaseResponse>("Lease/LeaseGrant", LeaseGrantRequest { ttl, id: 0 })
            .await
            .unwrap()
            .id
    }

    /// Starts a stream with one watch of all keys.
    pub(crate) async fn watch(&self, start_revision: i64) -> Call {
        let mut call = self.open("Watch/Watch").await.unwrap();
        let create = WatchCreateRequest {
            range_end: bytes("\0"),
            start_revision,
            prev_kv: true,
            ..Default::default()
        };
        call.send(WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) }, false);
        assert!(call.next::<WatchResponse>().await.unwrap().created);
        call
    }
}

impl Call {
    pub(crate) fn send(&mut self, message: impl Message, is_last: bool) {
        let framed =
            [&[0][..], &(message.encoded_len() as u32).to_be_bytes(), &message.encode_to_vec()]
                .concat();
        // After an error, the response has the reason.
        let _ = self.requests.send_data(framed.into(), is_last);
    }

    pub(crate) async fn next<T: Message + Default>(&mut self) -> Result<T, Failure> {
        let next = tokio::time::timeout(Duration::from_secs(120), self.receive());
        Ok(T::decode(next.await.expect("a response comes")?).unwrap())
    }

    async fn receive(&mut self) -> Result<Bytes, Failure> {
        let failure = |status: Status| (status.code(), status.message().to_owned());
        if let Some(response) = &mut self.response {
            let (head, body) = response.await.map_err(broken)?.into_parts();
            Status::from_header_map(&head.headers).map_or(Ok(()), |status| Err(failure(status)))?;
            (self.response, self.body) = (None, Some(body));
        }
        let body = self.body.as_mut().unwrap();
        loop {
            let size_bytes = self.received.get(1..5).map(|mut length| length.get_u32() as usize);
            if let Some(size_bytes) = size_bytes.filter(|size| 5 + size <= self.received.len()) {
                return Ok(self.received.split_to(5 + size_bytes).freeze().slice(5..));
            }
            let Some(piece) = body.data().await.transpose().map_err(broken)? else {
                let trailers = body.trailers().await.map_err(broken)?.unwrap();
                return Err(failure(Status::from_header_map(&trailers).unwrap()));
            };
            body.flow_control().release_capacity(piece.len()).unwrap();
            self.received.extend_from_slice(&piece);
        }
    }
}

fn broken(error: h2::Error) -> Failure {
    (Code::Aborted, error.to_string())
}

pub(crate) fn bytes(text: &str) -> Bytes {
    text.to_owned().into()
}

pub(crate) fn put(key: &str, value: &str) -> PutRequest {
    PutRequest { key: bytes(key), value: bytes(value), ..Default::default() }
}

pub(crate) fn txn(steps: impl IntoIterator<Item = Request>) -> TxnRequest {
    TxnRequest {
        success: steps.into_iter().map(|step| RequestOp { request: Some(step) }).collect(),
        ..Default::default()
    }
}

/// Sends a request with HTTP/1.0. `head`: its method and path. Returns the status and the body.
pub(crate) fn http(port: u16, head: &str, headers: &str, body: &str) -> (u16, String) {
    let (mut stream, mut response) =
        (std::net::TcpStream::connect(("127.0.0.1", port)).unwrap(), String::new());
    write!(stream, "{head} HTTP/1.0\r\n{headers}Content-Length: {}\r\n\r\n{body}", body.len())
        .unwrap();
    stream.read_to_string(&mut response).unwrap();
    (response[9..12].parse().unwrap(), response.split_once("\r\n\r\n").unwrap().1.to_owned())
}

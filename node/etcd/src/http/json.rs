//! Requests and responses as JSON, as etcd's gateway has them. A stream has one response in each line.

use std::iter::once;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{Stream, StreamExt, stream};
use http::{HeaderValue, StatusCode, header};
use http_body::Frame;
use http_body_util::{Full, StreamBody};
use serde::Serialize;
use serde_json::{Value, json};
use tokio::time::timeout;
use tonic::Code;
use tonic::body::Body;

use super::Response;
use super::body::Outlet;
use super::call::Incoming;
use super::pieces::{Encoding, Outgoing, whole};
use super::upload::Upload;
use crate::api::Messages;
use crate::error::{Error, Result};
use crate::front::{Reserved, Share};

/// The largest request of a stream.
const STREAMED_BYTES_MAX: usize = 64 << 10;
const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// The memory of an object and of a further element while they are decoded. Each can have two bytes.
const OBJECT_BYTES: usize = 1 << 10;
const ELEMENT_BYTES: usize = 64;
/// The status of a stream waits for its first response, but not for longer than a request may take.
const FIRST_RESPONSE: Duration = Duration::from_secs(10);

/// The text of a request that is not decoded yet.
struct Text {
    upload: Upload,
    bytes: Vec<u8>,
    /// The capacity of `bytes`.
    reserved: Reserved,
    is_stream: bool,
}

/// Reads the only request of a call; without any text, one without fields. Also returns its memory.
pub(super) async fn request<T: Incoming>(upload: Upload) -> Result<(T, Reserved)> {
    let mut text = Text::new(upload, false);
    if let Err(error) = text.receive_all().await {
        let Text { mut upload, bytes, reserved, .. } = text;
        drop((bytes, reserved));
        upload.discard().await;
        return Err(error);
    }
    let structure = text.reserve_structure()?;
    let message = match text.bytes.trim_ascii() {
        [] => T::default(),
        bytes => {
            message(serde_json::from_slice(bytes).map_err(|error| Error::of_decoding(&error))?)?
        }
    };
    text.reserved.merge(structure);
    Ok((message, text.reserved))
}

pub(super) fn requests<T: Incoming>(upload: Upload) -> Messages<T> {
    let next = |mut text: Text| async { Ok(text.next().await?.map(|message| (message, text))) };
    stream::try_unfold(Text::new(upload, true), next).boxed()
}

/// Returns the only response of a call, of `size_bytes` as protobuf.
pub(super) fn response(message: impl Outgoing, size_bytes: usize, outlet: &Outlet) -> Response {
    if size_bytes <= Share::SMALL_BYTES_MAX {
        let text = outlet.counted(whole(&message, Encoding::Json));
        return typed(StatusCode::OK, Body::new(Full::new(text)));
    }
    let frames = outlet.frames(message, size_bytes, |message| message.pieces(Encoding::Json));
    of_frames(StatusCode::OK, stream::iter(frames))
}

/// As in etcd, an error in place of the first response determines the status. Some clients look only at that.
pub(super) async fn responses<T: Outgoing>(
    mut messages: impl Stream<Item = Result<T>> + Send + Unpin + 'static,
    outlet: Outlet,
) -> Response {
    let first = timeout(FIRST_RESPONSE, messages.next()).await.ok().flatten();
    let status = first.as_ref().and_then(|it| it.as_ref().err()).map_or(StatusCode::OK, status);
    let line = move |message: Result<T>| -> Box<dyn Iterator<Item = Bytes> + Send> {
        let (start, end) = (b"{\"result\":".to_vec(), b"}\n".to_vec());
        let text = match message.map(|it| (it.encoded_len(), it)) {
            Err(error) => [encode(&json!({"error": of_stream(&error)})), b"\n".to_vec()].concat(),
            Ok((..=Share::SMALL_BYTES_MAX, it)) => {
                [start, whole(&it, Encoding::Json), end].concat()
            }
            Ok((size_bytes, it)) => {
                return Box::new(outlet.frames(it, size_bytes, |it| {
                    Box::new(once(start).chain(it.pieces(Encoding::Json)).chain(once(end)))
                }));
            }
        };
        Box::new(once(outlet.counted(text)))
    };
    // The first one is counted at once, even if the client reads nothing.
    let first = stream::iter(first.map(&line).into_iter().flatten());
    of_frames(status, first.chain(messages.flat_map(move |it| stream::iter(line(it)))))
}

fn of_frames(status: StatusCode, frames: impl Stream<Item = Bytes> + Send + 'static) -> Response {
    let frames = frames.map(|bytes| Ok::<_, !>(Frame::data(bytes)));
    typed(status, Body::new(StreamBody::new(frames)))
}

pub(super) fn failure(error: &Error) -> Response {
    let message = error.message();
    value(
        status(error),
        &json!({"error": message, "message": message, "code": error.code() as i32}),
    )
}

pub(super) fn value(status: StatusCode, value: &Value) -> Response {
    typed(status, Body::new(Full::new(Bytes::from(encode(value)))))
}

pub(super) fn text(status: StatusCode, text: impl Into<Bytes>) -> Response {
    let mut response = typed(status, Body::new(Full::new(text.into())));
    response
        .headers_mut()
        .insert(header::CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
    response
}

impl Text {
    fn new(upload: Upload, is_stream: bool) -> Text {
        Text { reserved: upload.budget.count(0), upload, bytes: Vec::new(), is_stream }
    }

    async fn receive_all(&mut self) -> Result<()> {
        self.make_room(self.upload.announced_bytes().unwrap_or(0)).await?;
        while self.receive().await? {}
        Ok(())
    }

    /// Appends the next bytes. Returns false at the end.
    async fn receive(&mut self) -> Result<bool> {
        // A stream takes little at a time, so that one request is limited, and not all that have arrived.
        let taken_bytes = if self.is_stream { 16 << 10 } else { usize::MAX };
        let is_owed = !self.is_stream || !self.bytes.is_empty();
        let Some(chunk) = self.upload.next(taken_bytes, is_owed).await? else { return Ok(false) };
        let chunk =
            chunk.strip_prefix(BYTE_ORDER_MARK).filter(|_| self.bytes.is_empty()).unwrap_or(&chunk);
        self.make_room(self.bytes.len() + chunk.len()).await?;
        self.bytes.extend_from_slice(chunk);
        Ok(true)
    }

    async fn make_room(&mut self, size_bytes: usize) -> Result<()> {
        let is_too_large = if self.is_stream {
            self.bytes.len() > STREAMED_BYTES_MAX
        } else {
            // Base64 takes a third more.
            size_bytes > self.upload.sizes.message_bytes() / 2 * 3
        };
        if is_too_large {
            return Err(Error::LargeRequest);
        }
        if size_bytes > self.reserved.size_bytes() {
            let size_bytes = size_bytes.max(2 * self.reserved.size_bytes());
            let more_bytes = size_bytes - self.reserved.size_bytes();
            self.reserved
                .merge(self.upload.budget.acquire(more_bytes, self.share(size_bytes)).await?);
            self.bytes.reserve_exact(size_bytes - self.bytes.len());
        }
        Ok(())
    }

    /// Reserves what the objects and lists in the text take beyond their bytes.
    fn reserve_structure(&self) -> Result<Reserved> {
        let count = |mark: u8| self.bytes.iter().filter(|byte| **byte == mark).count();
        let size_bytes = OBJECT_BYTES * count(b'{') + ELEMENT_BYTES * (count(b',') + count(b'['));
        self.upload.budget.reserve(size_bytes, self.share(size_bytes))
    }

    fn share(&self, size_bytes: usize) -> Share {
        if self.is_stream && size_bytes <= OBJECT_BYTES {
            Share::Renewal
        } else {
            Share::of(size_bytes)
        }
    }

    async fn next<T: Incoming>(&mut self) -> Result<Option<T>> {
        loop {
            let mut values = serde_json::Deserializer::from_slice(&self.bytes).into_iter::<Value>();
            let (value, end) = (values.next(), values.byte_offset());
            let unfinished = match value {
                Some(Ok(value)) => {
                    self.bytes.drain(..end);
                    self.upload.settle();
                    return message(value).map(Some);
                }
                Some(Err(error)) if !error.is_eof() => return Err(Error::of_decoding(&error)),
                Some(Err(error)) => Some(error),
                None => {
                    self.bytes = Vec::new();
                    self.reserved.shrink_to(0);
                    None
                }
            };
            if !self.receive().await? {
                return unfinished.map_or(Ok(None), |error| Err(Error::of_decoding(&error)));
            }
        }
    }
}

fn message<T: Incoming>(mut value: Value) -> Result<T> {
    remove_nulls(&mut value);
    T::deserialize(value).map_err(|error| Error::of_decoding(&error))
}

/// A field with `null` counts as missing. The generated code refuses it.
fn remove_nulls(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|_, field| !field.is_null());
            fields.values_mut().for_each(remove_nulls);
        }
        Value::Array(items) => items.iter_mut().for_each(remove_nulls),
        _ => {}
    }
}

fn encode(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("responses have only known variants")
}

fn typed(status: StatusCode, body: Body) -> Response {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    response
        .headers_mut()
        .insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

fn of_stream(error: &Error) -> Value {
    let (status, code) = (status(error), error.code() as i32);
    json!({"grpc_code": code, "http_code": status.as_u16(), "message": error.message(), "http_status": status.canonical_reason()})
}

fn status(error: &Error) -> StatusCode {
    match error.code() {
        Code::InvalidArgument | Code::OutOfRange => StatusCode::BAD_REQUEST,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::FailedPrecondition => StatusCode::PRECONDITION_FAILED,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
        Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        Code::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
        _ => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

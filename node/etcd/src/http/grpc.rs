//! Requests and responses as gRPC.

use std::convert::Infallible;
use std::marker::PhantomData;
use std::sync::{Arc, Mutex};
use std::task::Poll;

use bytes::Bytes;
use futures_util::{Stream, StreamExt, TryStreamExt, stream};
use http::{HeaderMap, HeaderName, HeaderValue, header};
use http_body::Frame;
use http_body_util::StreamBody;
use tonic::body::Body;
use tonic::codec::{BufferSettings, DecodeBuf, Decoder, Streaming};
use tonic::{Code, Status};

use super::body::Outlet;
use super::call::Message;
use super::{Request, Response};
use crate::api::Messages;
use crate::error::{Error, Result};
use crate::front::{Budget, Reserved, locked};

/// The largest message, as in etcd. Writes have a lower limit.
const MESSAGE_BYTES_MAX: usize = 2 << 20;
/// The size of the header of a message.
const PREFIX_BYTES: usize = 5;
/// Responses that are ready share a frame up to this size.
const FRAME_BYTES: usize = 32 << 10;

/// Decodes messages of one type.
struct Codec<T>(PhantomData<fn() -> T>);

pub fn is_grpc(request: &Request) -> bool {
    request
        .headers()
        .get(header::CONTENT_TYPE)
        .is_some_and(|it| it.as_bytes().starts_with(b"application/grpc"))
}

pub fn is_compressed(request: &Request) -> bool {
    request.headers().get("grpc-encoding").is_some_and(|encoding| encoding != "identity")
}

/// Reads the only request of a call. Also returns its memory.
pub async fn request<T: Message>(request: Request, budget: &Budget) -> Result<(T, Reserved)> {
    let (mut messages, _received) = decode::<T>(request, budget);
    let message = messages.message().await.map_err(error)?;
    let message = message.ok_or_else(|| Error::Malformed("the call has no request".into()))?;
    // Otherwise the response would end with a reset of the stream.
    if messages.message().await.map_err(error)?.is_some() {
        return Err(Error::Malformed("this method takes one request".into()));
    }
    let reserved = budget.count(message.encoded_len());
    Ok((message, reserved))
}

pub fn requests<T: Message>(request: Request, budget: &Budget) -> Messages<T> {
    let (messages, received) = decode::<T>(request, budget);
    let release = move |message: &T| {
        let (size_bytes, reserved) = &mut *locked(&received);
        // All of it, unless the next message has started: another encoder may have used more bytes.
        *size_bytes = size_bytes.saturating_sub(2 * (PREFIX_BYTES + message.encoded_len()));
        reserved.resize(*size_bytes).expect("it shrinks");
    };
    messages.inspect_ok(release).map_err(error).boxed()
}

/// Encodes the responses of a call, up to the first error. tonic's encoder would keep the memory of the
/// largest message for as long as the stream is open.
pub fn responses<T: Message>(
    messages: impl Stream<Item = Result<T>> + Send + Unpin + 'static,
    outlet: Outlet,
) -> Response {
    let (mut messages, mut end) = (Some(messages), None);
    let frames = stream::poll_fn(move |context| {
        let mut bytes = Vec::new();
        while let Some(open) = messages.as_mut().filter(|_| bytes.len() < FRAME_BYTES) {
            match open.poll_next_unpin(context) {
                Poll::Ready(Some(Ok(message))) => put(&message, &mut bytes),
                Poll::Ready(last) => {
                    (messages, end) = (None, Some(trailers(last.and_then(Result::err))))
                }
                Poll::Pending if bytes.is_empty() => return Poll::Pending,
                Poll::Pending => break,
            }
        }
        let frame = match bytes.is_empty() {
            true => end.take().map(Frame::trailers),
            false => Some(Frame::data(outlet.counted(bytes))),
        };
        Poll::Ready(frame.map(Ok::<_, Infallible>))
    });
    of_frames(frames)
}

/// Encodes the only response of a call at once, so that it is counted even if its client reads nothing.
pub fn response(message: &impl Message, outlet: &Outlet) -> Response {
    let mut bytes = Vec::new();
    put(message, &mut bytes);
    of_frames(stream::iter(
        [Frame::data(outlet.counted(bytes)), Frame::trailers(trailers(None))].map(Ok),
    ))
}

fn of_frames(
    frames: impl Stream<Item = std::result::Result<Frame<Bytes>, Infallible>> + Send + 'static,
) -> Response {
    let mut response = Response::new(Body::new(StreamBody::new(frames)));
    *response.headers_mut() = only(header::CONTENT_TYPE, "application/grpc");
    response
}

/// Returns one header. Any other map would have room for six, which is most of the memory of a small call.
fn only(name: HeaderName, value: &'static str) -> HeaderMap {
    let mut headers = HeaderMap::with_capacity(1);
    headers.insert(name, HeaderValue::from_static(value));
    headers
}

pub fn failure(error: Error) -> Response {
    Status::from(error).into_http()
}

/// Returns the messages of a request, and the count of the bytes that have arrived.
fn decode<T: Message>(
    request: Request,
    budget: &Budget,
) -> (Streaming<T>, Arc<Mutex<(usize, Reserved)>>) {
    let received = Arc::new(Mutex::new((0, budget.count(0))));
    let (counter, mut incoming) = (received.clone(), request.into_body());
    let frames = stream::poll_fn(move |context| {
        http_body::Body::poll_frame(std::pin::Pin::new(&mut incoming), context)
    });
    let frames = frames.map(move |frame| {
        let frame = frame.map_err(|error| Status::cancelled(error.to_string()))?;
        let (size_bytes, reserved) = &mut *locked(&counter);
        *size_bytes += frame.data_ref().map_or(0, |data| data.len());
        reserved.resize(*size_bytes).map(|()| frame).map_err(Status::from)
    });
    (
        Streaming::new_request(
            Codec(PhantomData),
            StreamBody::new(frames),
            None,
            Some(MESSAGE_BYTES_MAX),
        ),
        received,
    )
}

fn error(status: Status) -> Error {
    match status.code() {
        Code::OutOfRange => Error::LargeMessage,
        code => Error::Transport(code, status.message().to_owned()),
    }
}

fn put(message: &impl Message, bytes: &mut Vec<u8>) {
    let size_bytes = message.encoded_len();
    bytes.reserve(PREFIX_BYTES + size_bytes);
    // Not compressed.
    bytes.push(0);
    bytes.extend_from_slice(&u32::try_from(size_bytes).unwrap_or(u32::MAX).to_be_bytes());
    message.encode_raw(bytes);
}

fn trailers(error: Option<Error>) -> HeaderMap {
    let Some(error) = error else { return only(Status::GRPC_STATUS, "0") };
    let mut trailers = HeaderMap::new();
    Status::from(error).add_header(&mut trailers).expect("any message can be encoded");
    trailers
}

impl<T: Message> Decoder for Codec<T> {
    type Item = T;
    type Error = Status;

    fn decode(&mut self, bytes: &mut DecodeBuf<'_>) -> std::result::Result<Option<T>, Status> {
        T::decode(bytes).map(Some).map_err(|error| Error::of_decoding(&error).into())
    }

    fn buffer_settings(&self) -> BufferSettings {
        // Small, because each call has its own buffer.
        BufferSettings::new(256, FRAME_BYTES)
    }
}

//! Requests and responses as gRPC.

use std::marker::PhantomData;
use std::sync::Arc;
use std::sync::Mutex;

use futures_util::{Stream, StreamExt, TryStreamExt, stream};
use http::{HeaderValue, header};
use http_body_util::{BodyExt, StreamBody};
use tonic::body::Body;
use tonic::codec::{BufferSettings, DecodeBuf, Decoder, EncodeBody, EncodeBuf, Encoder, Streaming};
use tonic::{Code, Status};

use super::call::Message;
use super::{Request, Response, body};
use crate::api::Messages;
use crate::error::{Error, Result};
use crate::front::{Budget, Reserved, locked};

/// The largest message, as in etcd. Writes have a lower limit.
const MESSAGE_BYTES_MAX: usize = 2 << 20;
/// The size of the header of a message.
const PREFIX_BYTES: usize = 5;

/// Encodes or decodes messages of one type.
struct Codec<T>(PhantomData<fn() -> T>);

pub fn is_grpc(request: &Request) -> bool {
    request
        .headers()
        .get(header::CONTENT_TYPE)
        .is_some_and(|it| it.as_bytes().starts_with(b"application/grpc"))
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

pub fn responses<T: Message>(
    messages: impl Stream<Item = Result<T>> + Send + 'static,
    budget: &Budget,
) -> Response {
    let encoded = EncodeBody::new_server(
        Codec(PhantomData),
        messages.map_err(Status::from),
        None,
        Default::default(),
        None,
    );
    let budget = budget.clone();
    let counted =
        encoded.map_frame(move |frame| frame.map_data(|bytes| body::counted(bytes, &budget)));
    let mut response = Response::new(Body::new(counted));
    response
        .headers_mut()
        .insert(header::CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    response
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

/// Small buffers, because each call has its own.
fn buffers() -> BufferSettings {
    BufferSettings::new(256, 32 << 10)
}

impl<T: Message> Decoder for Codec<T> {
    type Item = T;
    type Error = Status;

    fn decode(&mut self, bytes: &mut DecodeBuf<'_>) -> std::result::Result<Option<T>, Status> {
        T::decode(bytes).map(Some).map_err(|error| Error::of_decoding(&error).into())
    }

    fn buffer_settings(&self) -> BufferSettings {
        buffers()
    }
}

impl<T: Message> Encoder for Codec<T> {
    type Item = T;
    type Error = Status;

    fn encode(&mut self, message: T, bytes: &mut EncodeBuf<'_>) -> std::result::Result<(), Status> {
        bytes.reserve(message.encoded_len());
        message.encode_raw(bytes);
        Ok(())
    }

    fn buffer_settings(&self) -> BufferSettings {
        buffers()
    }
}

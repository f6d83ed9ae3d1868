//! Requests and responses as JSON, as etcd's gateway has them. A stream has one response in each line.

use std::convert::Infallible;

use bytes::Bytes;
use futures_util::{Stream, StreamExt, stream};
use http::{HeaderValue, StatusCode, header};
use http_body::Frame;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::Incoming;
use serde::Serialize;
use serde_json::{Value, json};
use tonic::Code;
use tonic::body::Body;

use super::body::Outlet;
use super::call::Message;
use super::{Request, Response};
use crate::api::Messages;
use crate::error::{Error, Result};
use crate::front::{Budget, Reserved};

/// The largest request. Base64 makes one of 1.5 MiB a third larger.
const REQUEST_BYTES_MAX: usize = 3 << 20;
/// The largest request of a stream.
const STREAMED_BYTES_MAX: usize = 64 << 10;
const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// The text of a request that is not decoded yet.
struct Text {
    incoming: Incoming,
    bytes: Vec<u8>,
    reserved: Reserved,
}

/// Reads the only request of a call; without any text, one without fields. Also returns its memory.
pub async fn request<T: Message>(request: Request, budget: &Budget) -> Result<(T, Reserved)> {
    let mut text = Text::new(request, budget);
    while text.receive(REQUEST_BYTES_MAX).await? {}
    let message = match text.bytes.trim_ascii() {
        [] => T::default(),
        bytes => {
            message(serde_json::from_slice(bytes).map_err(|error| Error::of_decoding(&error))?)?
        }
    };
    Ok((message, text.reserved))
}

pub fn requests<T: Message>(request: Request, budget: &Budget) -> Messages<T> {
    let next = |mut text: Text| async { Ok(text.next().await?.map(|message| (message, text))) };
    stream::try_unfold(Text::new(request, budget), next).boxed()
}

pub fn response(message: &impl Serialize, outlet: &Outlet) -> Response {
    typed(StatusCode::OK, Body::new(Full::new(outlet.counted(encode(message)))))
}

pub fn responses<T: Message>(
    messages: impl Stream<Item = Result<T>> + Send + 'static,
    outlet: Outlet,
) -> Response {
    #[derive(Serialize)]
    struct Line<T> {
        result: T,
    }

    let lines = messages.map(move |message| {
        let mut line = message.map_or_else(
            |error| encode(&json!({"error": of_stream(&error)})),
            |result| encode(&Line { result }),
        );
        line.push(b'\n');
        Ok::<_, Infallible>(Frame::data(outlet.counted(line)))
    });
    typed(StatusCode::OK, Body::new(StreamBody::new(lines)))
}

pub fn failure(error: &Error) -> Response {
    let message = error.message();
    value(
        status(error),
        &json!({"error": message, "message": message, "code": error.code() as i32}),
    )
}

pub fn value(status: StatusCode, value: &Value) -> Response {
    typed(status, Body::new(Full::new(Bytes::from(encode(value)))))
}

pub fn text(status: StatusCode, text: impl Into<Bytes>) -> Response {
    let mut response = typed(status, Body::new(Full::new(text.into())));
    response
        .headers_mut()
        .insert(header::CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
    response
}

impl Text {
    fn new(request: Request, budget: &Budget) -> Text {
        Text { incoming: request.into_body(), bytes: Vec::new(), reserved: budget.count(0) }
    }

    /// Appends the next bytes. Returns false at the end.
    async fn receive(&mut self, bytes_max: usize) -> Result<bool> {
        if self.bytes.len() > bytes_max {
            // A client that is still sending would see a broken connection instead of the error.
            for _ in 0..10_000 {
                let Some(Ok(_)) = self.incoming.frame().await else { break };
            }
            return Err(Error::LargeRequest);
        }
        let Some(frame) = self.incoming.frame().await else { return Ok(false) };
        let frame = frame.map_err(|error| Error::Transport(Code::Cancelled, error.to_string()))?;
        let data = frame.data_ref().map_or(&[][..], |data| data);
        let data =
            data.strip_prefix(BYTE_ORDER_MARK).filter(|_| self.bytes.is_empty()).unwrap_or(data);
        self.reserved.resize(self.bytes.len() + data.len())?;
        self.bytes.extend_from_slice(data);
        Ok(true)
    }

    async fn next<T: Message>(&mut self) -> Result<Option<T>> {
        loop {
            let mut values = serde_json::Deserializer::from_slice(&self.bytes).into_iter::<Value>();
            let (value, end) = (values.next(), values.byte_offset());
            let unfinished = match value {
                Some(Ok(value)) => {
                    self.bytes.drain(..end);
                    return message(value).map(Some);
                }
                Some(Err(error)) if !error.is_eof() => return Err(Error::of_decoding(&error)),
                Some(Err(error)) => Some(error),
                None => None,
            };
            if !self.receive(STREAMED_BYTES_MAX).await? {
                return unfinished.map_or(Ok(None), |error| Err(Error::of_decoding(&error)));
            }
        }
    }
}

fn message<T: Message>(mut value: Value) -> Result<T> {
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
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::FailedPrecondition => StatusCode::PRECONDITION_FAILED,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
        Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        _ => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

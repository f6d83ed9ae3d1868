//! Requests and responses as gRPC.

use std::iter::once;
use std::task::Poll;
use std::time::Duration;

use bytes::{Buf, Bytes};
use futures_util::{Stream, StreamExt, stream};
use http::{HeaderMap, HeaderName, HeaderValue, header};
use http_body::Frame;
use http_body_util::StreamBody;
use tonic::Status;
use tonic::body::Body;

use super::body::{Frames, Outlet};
use super::call::Incoming;
use super::elements;
use super::pieces::{Encoding, Outgoing};
use super::upload::Upload;
use super::{Request, Response};
use crate::api::Messages;
use crate::error::{Error, Result};
use crate::front::{Reserved, Share};

/// The size of the header of a message.
const PREFIX_BYTES: usize = 5;

/// Returns the first header with this name in lower case. A call has so few that hashing the name would take longer.
pub(super) fn metadata<'a>(request: &'a Request, name: &str) -> Option<&'a HeaderValue> {
    request.headers().iter().find(|(found, _)| found.as_str() == name).map(|(_, value)| value)
}

pub(super) fn is_grpc(request: &Request) -> bool {
    request
        .headers()
        .get(header::CONTENT_TYPE)
        .is_some_and(|it| it.as_bytes().starts_with(b"application/grpc"))
}

pub(super) fn is_compressed(request: &Request) -> bool {
    metadata(request, "grpc-encoding").is_some_and(|encoding| encoding != "identity")
}

/// Returns the time that the client gives a call. JSON has the same header.
pub(super) fn timeout(request: &Request) -> Result<Option<Duration>> {
    let Some(value) = metadata(request, "grpc-timeout") else { return Ok(None) };
    let parsed = value.to_str().ok().and_then(|text| {
        let (count, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
        let units = [
            ("H", 3_600_000_000_000),
            ("M", 60_000_000_000),
            ("S", 1_000_000_000),
            ("m", 1_000_000),
            ("u", 1_000),
            ("n", 1),
        ];
        let (_, nanos) = units.into_iter().find(|(name, _)| *name == unit)?;
        Duration::from_nanos(nanos).checked_mul(count.parse().ok()?)
    });
    parsed
        .map(Some)
        .ok_or_else(|| Error::Malformed("malformed grpc-timeout; write it as in 5S or 200m".into()))
}

/// Reads the only request of a call. Also returns its memory.
pub(super) async fn request<T: Incoming>(mut upload: Upload) -> Result<(T, Reserved)> {
    let request = next(&mut upload, true).await?;
    let request = request.ok_or_else(|| Error::Malformed("the call has no request".into()))?;
    // Otherwise the response would end with a reset of the stream.
    if upload.next(1, true).await?.is_some() {
        return Err(Error::Malformed("this method takes one request".into()));
    }
    Ok(request)
}

pub(super) fn requests<T: Incoming>(upload: Upload) -> Messages<T> {
    let next = |mut upload: Upload| async {
        Ok(next(&mut upload, false).await?.map(|(request, _)| (request, upload)))
    };
    stream::try_unfold(upload, next).boxed()
}

/// Reads the next request; none at the end. `is_only`: whether the call has no stream.
async fn next<T: Incoming>(upload: &mut Upload, is_only: bool) -> Result<Option<(T, Reserved)>> {
    let cut_off = || Error::Malformed("the request ends within a message".into());
    let (mut prefix, mut filled) = ([0; PREFIX_BYTES], 0);
    while filled < PREFIX_BYTES {
        let Some(bytes) = upload.next(PREFIX_BYTES - filled, is_only || filled > 0).await? else {
            return if filled == 0 { Ok(None) } else { Err(cut_off()) };
        };
        prefix[filled..][..bytes.len()].copy_from_slice(&bytes);
        filled += bytes.len();
    }
    let size_bytes = (&prefix[1..]).get_u32() as usize;
    if prefix[0] != 0 {
        return Err(Error::Compressed);
    } else if size_bytes > upload.sizes.message_bytes() {
        return Err(Error::LargeMessage(upload.sizes.message_bytes()));
    }
    let share = if !is_only && size_bytes < 64 { Share::Renewal } else { Share::of(size_bytes) };
    let mut reserved = upload.budget.acquire(size_bytes, share).await?;
    let mut bytes = Vec::with_capacity(size_bytes);
    while bytes.len() < size_bytes {
        bytes.extend_from_slice(
            &upload.next(size_bytes - bytes.len(), true).await?.ok_or_else(cut_off)?,
        );
    }
    upload.settle();
    let elements_bytes = elements::size_bytes::<T>(&bytes, upload.sizes.steps)?;
    if elements_bytes > 0 {
        reserved.merge(upload.budget.reserve(elements_bytes, Share::of(elements_bytes))?);
    }
    let request = T::decode(Bytes::from(bytes)).map_err(|error| Error::of_decoding(&error))?;
    Ok(Some((request, reserved)))
}

/// Encodes the responses of a call, up to the first error. Small ones that are ready share a frame.
pub(super) fn responses<T: Outgoing>(
    messages: impl Stream<Item = Result<T>> + Send + Unpin + 'static,
    outlet: Outlet,
) -> Response {
    let (mut messages, mut large, mut end) = (Some(messages), None::<Frames>, None);
    let frames = stream::poll_fn(move |context| {
        let mut bytes = Vec::new();
        while bytes.len() < Share::SMALL_BYTES_MAX {
            if let Some(frames) = &mut large {
                if !bytes.is_empty() {
                    break;
                } else if let Some(frame) = frames.next() {
                    return Poll::Ready(Some(Ok(Frame::data(frame))));
                }
                large = None;
            }
            let Some(open) = &mut messages else { break };
            match open.poll_next_unpin(context) {
                Poll::Ready(Some(Ok(message))) => match message.encoded_len() {
                    size_bytes @ ..=Share::SMALL_BYTES_MAX => put(&message, size_bytes, &mut bytes),
                    size_bytes => large = Some(in_frames(message, size_bytes, &outlet)),
                },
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
        Poll::Ready(frame.map(Ok::<_, !>))
    });
    of_frames(frames)
}

/// Returns the only response of a call, of `size_bytes`. It is counted at once, even if its client reads nothing.
pub(super) fn response(message: impl Outgoing, size_bytes: usize, outlet: &Outlet) -> Response {
    let end = Frame::trailers(trailers(None));
    if size_bytes > Share::SMALL_BYTES_MAX {
        let frames = in_frames(message, size_bytes, outlet).map(Frame::data);
        return of_frames(stream::iter(frames.chain([end]).map(Ok)));
    }
    let mut bytes = Vec::new();
    put(&message, size_bytes, &mut bytes);
    of_frames(stream::iter([Frame::data(outlet.counted(bytes)), end].map(Ok)))
}

fn in_frames(message: impl Outgoing, size_bytes: usize, outlet: &Outlet) -> Frames {
    outlet.frames(message, size_bytes, |message| {
        Box::new(once(prefix(size_bytes).to_vec()).chain(message.pieces(Encoding::Grpc)))
    })
}

fn of_frames(
    frames: impl Stream<Item = std::result::Result<Frame<Bytes>, !>> + Send + 'static,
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

pub(super) fn failure(error: Error) -> Response {
    Status::from(error).into_http()
}

/// Returns the header of a message that is not compressed.
fn prefix(size_bytes: usize) -> [u8; PREFIX_BYTES] {
    let [a, b, c, d] = u32::try_from(size_bytes).unwrap_or(u32::MAX).to_be_bytes();
    [0, a, b, c, d]
}

fn put(message: &impl Outgoing, size_bytes: usize, bytes: &mut Vec<u8>) {
    bytes.reserve(PREFIX_BYTES + size_bytes);
    bytes.extend_from_slice(&prefix(size_bytes));
    message.encode_raw(bytes);
}

fn trailers(error: Option<Error>) -> HeaderMap {
    let Some(error) = error else { return only(Status::GRPC_STATUS, "0") };
    let mut trailers = HeaderMap::new();
    Status::from(error).add_header(&mut trailers).expect("any message can be encoded");
    trailers
}

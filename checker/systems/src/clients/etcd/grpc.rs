//! Calls of etcd through gRPC, with the messages of its JSON gateway.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use percent_encoding::percent_decode_str;
use serde_json::Value as Json;

use super::endpoint::Error;
use super::endpoint::WATCH;
use super::protobuf::{Method, decode, encode};
use crate::clients::http2::{Connection, Part, Stream};

/// A call. It is cancelled on drop.
pub(super) struct Call {
    method: &'static Method,
    pub stream: Stream,
    /// The start of the next message.
    received: Vec<u8>,
}

impl Call {
    /// Starts a call. `path`: that at the gateway. `timeout`: after which the server may end it.
    pub(super) fn start(
        connection: &Arc<Connection>,
        path: &str,
        timeout: Option<Duration>,
    ) -> io::Result<Call> {
        let method = Method::at(path);
        let mut headers = vec![
            (":method", "POST"),
            (":scheme", "http"),
            (":path", method.path),
            (":authority", "etcd"),
            ("content-type", "application/grpc"),
            ("te", "trailers"),
        ];
        if path == WATCH {
            headers.push(("hasleader", "true"));
        }
        let timeout = timeout.map(|timeout| format!("{}m", timeout.as_millis().max(1)));
        headers.extend(timeout.as_deref().map(|timeout| ("grpc-timeout", timeout)));
        Ok(Call { method, stream: connection.request(&headers)?, received: Vec::new() })
    }

    pub(super) fn send(&self, message: &Json, is_last: bool, deadline: Instant) -> io::Result<()> {
        let bytes = encode(self.method.request, message);
        let framed = [&[0][..], &(bytes.len() as u32).to_be_bytes(), &bytes].concat();
        self.stream.send(&framed, is_last, deadline)
    }

    /// Returns the next message; `None` if there is none at `deadline`. Fails after the last.
    pub(super) fn receive(&mut self, deadline: Instant) -> Result<Option<Json>, Error> {
        loop {
            if let Some((&[_, size @ ..], rest)) = self.received.split_first_chunk::<5>()
                && let Some(bytes) = rest.get(..u32::from_be_bytes(size) as usize)
            {
                let (message, end) = (decode(self.method.response, bytes), 5 + bytes.len());
                self.received.drain(..end);
                let malformed =
                    || Error::NoReply(String::from("the reply is not a message of etcd"));
                return message.map(Some).ok_or_else(malformed);
            }
            match self.stream.receive(deadline).map_err(|it| Error::NoReply(it.to_string()))? {
                Some(Part::Data(bytes)) => self.received.extend(bytes),
                Some(Part::Fields(fields)) => check(&fields)?,
                None => return Ok(None),
            }
        }
    }
}

/// Fails if headers or trailers report an error.
fn check(fields: &BTreeMap<String, String>) -> Result<(), Error> {
    let other_than = |name: &str, good: &str| fields.get(name).filter(|value| *value != good);
    if let Some(status) = other_than(":status", "200") {
        return Err(Error::NoReply(format!("status {status}, not gRPC")));
    }
    let Some(code) = other_than("grpc-status", "0") else { return Ok(()) };
    let message = other_than("grpc-message", "")
        .map(|message| percent_decode_str(message).decode_utf8_lossy().into_owned());
    Err(Error::Refused(message.unwrap_or_else(|| format!("gRPC status {code}"))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_becomes_the_error_that_the_gateway_has() {
        let of = |fields: &[(&str, &str)]| {
            check(
                &fields.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect(),
            )
        };
        let refused = |why: &str| Err(Error::Refused(why.to_string()));
        assert_eq!(of(&[(":status", "200"), ("grpc-status", "0")]), Ok(()));
        assert_eq!(
            of(&[("grpc-status", "8"), ("grpc-message", "too%20many%")]),
            refused("too many%")
        );
        assert_eq!(of(&[("grpc-status", "4")]), refused("gRPC status 4"));
        assert!(matches!(of(&[(":status", "502")]), Err(Error::NoReply(_))));
    }
}

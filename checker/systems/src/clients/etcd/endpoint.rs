//! The way to one node of etcd: gRPC, or its JSON gateway. Both take the messages of the gateway.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use serde_json::Value as Json;

use super::grpc::Call;
use crate::clients::{http, http2};
use crate::lock::lock;
use crate::workloads::Completion;

/// One in so many calls that may be repeated is given up at once, so that the node handles a call, its
/// cancellation and its repetition together.
const IMPATIENT_CALLS: u32 = 4;
/// The longest wait of such a call: about the time of a write.
const IMPATIENCE_US_MAX: u64 = 3_000;

/// Watches require a leader, as those of etcdctl and Kubernetes do.
pub(super) const WATCH: &str = "/v3/watch";

#[derive(Clone)]
pub(super) struct Endpoint {
    address: SocketAddr,
    /// With gRPC: keeps the connection of the last call open.
    connection: Option<Arc<Mutex<Option<Arc<http2::Connection>>>>>,
}

/// Why a call has no result.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Error {
    NotSent(String),
    NoReply(String),
    /// The node has replied with this error.
    Refused(String),
}

/// A stream of watch requests and their responses.
pub(super) enum Watch {
    Grpc(Call),
    Gateway(http::Stream),
}

impl Error {
    /// The outcome of an operation. `only_reads`: whether the call changes nothing.
    pub(super) fn completion(self, only_reads: bool) -> Completion {
        match self {
            Error::NotSent(why) => Completion::NotExecuted(why),
            Error::Refused(why) if why.contains("too many requests") => {
                Completion::NotExecuted(why)
            }
            // A late reply does no harm, because it belongs to its own stream or connection.
            Error::NoReply(why) | Error::Refused(why) if only_reads => Completion::NotExecuted(why),
            // After a timeout, a write may still take effect.
            Error::NoReply(why) | Error::Refused(why) => Completion::Indeterminate(why),
        }
    }

    pub(super) fn text(self) -> String {
        let (Error::NotSent(why) | Error::NoReply(why) | Error::Refused(why)) = self;
        why
    }
}

impl Endpoint {
    pub(super) fn new(address: SocketAddr, is_grpc: bool) -> Endpoint {
        Endpoint { address, connection: is_grpc.then(Arc::default) }
    }

    /// Makes one call. `path`: that at the gateway.
    pub(super) fn call(
        &self,
        path: &str,
        request: &Json,
        timeout: Duration,
    ) -> Result<Json, Error> {
        let deadline = Instant::now() + timeout;
        let Some(call) = self.start(path, timeout, Some(timeout)) else {
            return match http::request(self.address, "POST", path, &request.to_string(), timeout) {
                Ok(reply) => accepted(&reply),
                Err(http::Error::NotSent(error)) => Err(Error::NotSent(error.to_string())),
                Err(http::Error::NoReply(error)) => Err(Error::NoReply(error.to_string())),
            };
        };
        let mut call = call?;
        finish(&mut call, request, deadline)?.ok_or_else(|| {
            call.stream.suspect_connection();
            Error::NoReply(String::from("timed out"))
        })
    }

    /// Makes a call that has the same effect if it runs twice. Through gRPC, it sometimes gives up the first
    /// attempt. Returns also whether it did.
    pub(super) fn repeat(
        &self,
        path: &str,
        request: &Json,
        timeout: Duration,
    ) -> (Result<Json, Error>, bool) {
        let started = Instant::now();
        let patience = match fastrand::u32(..2 * IMPATIENT_CALLS) {
            0 | 1 => Duration::from_micros(fastrand::u64(..IMPATIENCE_US_MAX)),
            2 => timeout / 2,
            _ => return (self.call(path, request, timeout), false),
        };
        let Some(call) = self.start(path, timeout, None) else {
            return (self.call(path, request, timeout), false);
        };
        let first = call.and_then(|mut call| finish(&mut call, request, Instant::now() + patience));
        if let Some(result) = first.transpose() {
            return (result, false);
        }
        let left = timeout.saturating_sub(started.elapsed()).max(timeout / 2);
        // The first attempt may have had an effect, whatever happens to this one.
        (self.call(path, request, left).map_err(|it| Error::NoReply(it.text())), true)
    }

    /// Opens a stream with these requests. `later`: the only one that may follow.
    pub(super) fn watch(
        &self,
        first: &[Json],
        later: Option<&Json>,
        timeout: Duration,
    ) -> Result<Watch, String> {
        let Some(call) = self.start(WATCH, timeout, None) else {
            let body: String = first.iter().map(line).collect();
            let later_bytes = later.map_or(0, |later| line(later).len());
            let header = "Grpc-Metadata-Hasleader: true\r\n";
            let stream =
                http::Stream::post(self.address, WATCH, header, &body, later_bytes, timeout);
            return stream.map(Watch::Gateway).map_err(|error| error.to_string());
        };
        let mut watch = Watch::Grpc(call.map_err(Error::text)?);
        first.iter().try_for_each(|request| watch.send(request, Instant::now() + timeout))?;
        Ok(watch)
    }

    /// Starts a call through gRPC; `None` if this endpoint is the gateway. `timeout`: for connecting.
    fn start(
        &self,
        path: &str,
        timeout: Duration,
        limit: Option<Duration>,
    ) -> Option<Result<Call, Error>> {
        let kept = self.connection.as_ref()?;
        let call = http2::Connection::to(self.address, timeout)
            .and_then(|connection| Call::start(lock(kept).insert(connection), path, limit));
        Some(call.map_err(|error| Error::NotSent(error.to_string())))
    }
}

impl Watch {
    pub(super) fn send(&mut self, request: &Json, deadline: Instant) -> Result<(), String> {
        let sent = match self {
            Watch::Grpc(call) => call.send(request, false, deadline),
            Watch::Gateway(stream) => stream.send(&line(request)),
        };
        sent.map_err(|error| error.to_string())
    }

    /// The next response; `None` if there is none until `deadline`. Fails at the end of the stream.
    pub(super) fn response(&mut self, deadline: Instant) -> Result<Option<Json>, String> {
        let stream = match self {
            Watch::Grpc(call) => {
                let response = call.receive(deadline).map_err(Error::text)?;
                if response.is_none() {
                    call.stream.suspect_connection();
                }
                return Ok(response);
            }
            Watch::Gateway(stream) => stream,
        };
        let Some(line) = stream.line(deadline).map_err(|error| error.to_string())? else {
            return Ok(None);
        };
        let mut line: Json = serde_json::from_slice(&line).map_err(|_| "the reply is not JSON")?;
        let result = line.get_mut("result").map(Json::take);
        result.map(Some).ok_or_else(|| line["error"]["message"].to_string())
    }
}

/// Sends the only request of a call. Returns its response; `None` if there is none at `deadline`.
fn finish(call: &mut Call, request: &Json, deadline: Instant) -> Result<Option<Json>, Error> {
    call.send(request, true, deadline).map_err(|error| Error::NoReply(error.to_string()))?;
    call.receive(deadline)
}

fn line(request: &Json) -> String {
    format!("{request}\n")
}

/// Returns the body of a successful reply of the gateway.
pub(super) fn accepted(reply: &http::Reply) -> Result<Json, Error> {
    let Ok(body) = serde_json::from_slice::<Json>(&reply.body) else {
        return Err(Error::NoReply(format!("status {}, not JSON", reply.status)));
    };
    if reply.status == 200 {
        return Ok(body);
    }
    // From version 3.6, the reason is only in `message`.
    let error = body["error"].as_str().or(body["message"].as_str());
    Err(Error::Refused(error.unwrap_or("an error without a reason").to_string()))
}

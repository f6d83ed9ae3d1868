//! One call of a method, in either encoding.
//!
//! A call ends when its `grpc-timeout` header expires, or when its client disconnects. JSON calls
//! can send that header, too.
//!
//! A write waits in the queue of its member until the deadline of its call, but at most 60 s;
//! without a deadline, for the request timeout. Once it has left the queue, it has the request
//! timeout to finish, and may still take effect after that. At a member that is cut off, both waits
//! together end after the request timeout.

use std::future::{pending, ready};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::{FutureExt, StreamExt, TryStreamExt, stream};
use quorate_core::protocol::Health;
use serde::de::DeserializeOwned;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::sleep;

use super::body::Outlet;
use super::connections::Connection;
use super::meter::{Meter, RECEIVED_BYTES, SENT_BYTES};
use super::pieces::{Encoding, Outgoing};
use super::upload::Upload;
use super::{Request, Response, grpc, json};
use crate::api::{Client, Messages};
use crate::error::{Error, Result};
use crate::front::{CALL_BYTES, Condition, Front, Sender, Share};

/// A request of `etcd.proto`.
pub(super) trait Incoming: prost::Message + Default + DeserializeOwned + 'static {}

impl<T: prost::Message + Default + DeserializeOwned + 'static> Incoming for T {}

pub(super) struct Call {
    pub front: Arc<Front>,
    pub request: Request,
    pub encoding: Encoding,
    pub meter: &'static Meter,
    pub connection: Arc<Connection>,
}

impl Call {
    /// Serves a method with one request and one response.
    pub(super) fn unary<
        In: Incoming,
        Out: Outgoing,
        Served: Future<Output = Result<Out>> + Send + 'static,
    >(
        self,
        method: impl FnOnce(Client, In) -> Served + Send + 'static,
    ) -> BoxFuture<'static, Response> {
        let (metered, admitted) = (self.meter.call(), self.admit());
        let client = self.client();
        let Call { front, request, encoding, connection, .. } = self;
        let upload = Upload::new(request.into_body(), &front, &connection.eviction);
        let served = async move {
            let mut in_use = None;
            let timeout = admitted.clone().unwrap_or_default();
            // In place: a future that is moved into `select!` would take its room twice.
            let result = tokio::select! {
                biased;
                result = async {
                    let _reserved = admitted.and(front.budget.acquire(CALL_BYTES, Share::Small).await)?;
                    let (request, _held) = match encoding {
                        Encoding::Grpc => grpc::request(upload).await?,
                        Encoding::Json => Box::pin(json::request(upload)).await?,
                    };
                    in_use = Some(connection.in_use());
                    RECEIVED_BYTES.fetch_add(In::encoded_len(&request) as u64, Relaxed);
                    method(client, request).await
                } => result,
                error = deadline(timeout) => Err(error),
            };
            metered.end(result.as_ref().err());
            let response = match result {
                Ok(response) => response,
                Err(error) => return failure(error, encoding),
            };
            let size_bytes = response.encoded_len();
            SENT_BYTES.fetch_add(size_bytes as u64, Relaxed);
            let budget =
                if size_bytes > Share::SMALL_BYTES_MAX { &front.replies } else { &front.budget };
            let outlet = Outlet { budget: budget.clone(), connection };
            match encoding {
                Encoding::Grpc => grpc::response(response, size_bytes, &outlet),
                Encoding::Json => json::response(response, size_bytes, &outlet),
            }
        };
        served.boxed()
    }

    /// As [`Call::unary`], for a method that may wait forever. It counts and ends as a stream does.
    pub(super) fn waiting<
        In: Incoming,
        Out: Outgoing,
        Served: Future<Output = Result<Out>> + Send + 'static,
    >(
        self,
        method: fn(Client, In) -> Served,
    ) -> BoxFuture<'static, Response> {
        let (interruption, admitted) = (self.interruption(), self.admit_stream());
        self.unary(move |client, request| async move {
            let _permit = admitted?;
            tokio::select! {
                biased;
                error = interruption => Err(error),
                result = method(client, request) => result,
            }
        })
    }

    /// Serves a method with streams of requests and responses.
    pub(super) fn streaming<In: Incoming, Out: Outgoing>(
        self,
        method: fn(Client, Messages<In>) -> Messages<Out>,
    ) -> BoxFuture<'static, Response> {
        let admitted = self.admit().and_then(|timeout| Ok((timeout, self.admit_stream()?)));
        let client = self.client();
        let (interruption, Call { front, request, encoding, meter, connection }) =
            (self.interruption(), self);
        let (timeout, permit) = match admitted {
            Ok(admitted) => admitted,
            Err(error) => {
                meter.count(error.code());
                return ready(failure(error, encoding)).boxed();
            }
        };
        let upload = Upload::of_stream(request.into_body(), &front, &connection.eviction);
        let requests = match encoding {
            Encoding::Grpc => grpc::requests(upload),
            Encoding::Json => json::requests(upload),
        };
        let end = async move {
            tokio::select! {
                error = interruption => error,
                error = deadline(timeout) => error,
            }
        };
        // A stream that has never had a response is of no use yet.
        let (mut in_use, of_stream) = (None, connection.clone());
        let outlet = Outlet { budget: front.events.clone(), connection };
        let mut responses = method(client, requests).take_until(end.boxed());
        // Ends after the first error.
        let mut open = Some((permit, meter.stream()));
        let responses = stream::poll_fn(move |context| {
            if open.is_none() {
                return None.into();
            }
            let next = std::task::ready!(responses.try_poll_next_unpin(context));
            let next = next.or_else(|| responses.take_result().map(Err));
            in_use.get_or_insert_with(|| of_stream.in_use());
            if let Some(Ok(response)) = &next {
                SENT_BYTES.fetch_add(response.encoded_len() as u64, Relaxed);
            }
            if let Some((_, metered)) = open.take_if(|_| !matches!(next, Some(Ok(_)))) {
                metered.end(next.as_ref().and_then(|result| result.as_ref().err()));
            }
            next.into()
        });
        match encoding {
            Encoding::Grpc => ready(grpc::responses(responses, outlet)).boxed(),
            Encoding::Json => json::responses(responses, outlet).boxed(),
        }
    }

    fn client(&self) -> Client {
        let names = ["token", "grpc-metadata-token", "authorization"];
        let token = names.into_iter().find_map(|name| grpc::metadata(&self.request, name));
        let timeout = grpc::timeout(&self.request).ok().flatten();
        let deadline = timeout.and_then(|timeout| std::time::Instant::now().checked_add(timeout));
        Client::new(
            self.front.clone(),
            Sender::Client { connection: self.connection.number, deadline },
            token.map(|it| it.as_bytes()),
            self.connection.name.get(),
        )
    }

    /// Whether the client prefers an error to a node that is cut off, as Kubernetes does.
    fn requires_leader(&self) -> bool {
        let name =
            if self.encoding == Encoding::Grpc { "hasleader" } else { "grpc-metadata-hasleader" };
        grpc::metadata(&self.request, name).is_some_and(|value| value == "true")
    }

    /// Returns the timeout of a call that may start. A node that is removed still passes writes on, and one that
    /// stops still serves the calls that have crossed its notice.
    fn admit(&self) -> Result<Option<Duration>> {
        if *self.front.condition.borrow() == Condition::CutOff && self.requires_leader() {
            return Err(Error::NoLeader);
        }
        grpc::timeout(&self.request)
    }

    fn admit_stream(&self) -> Result<OwnedSemaphorePermit> {
        // A new stream should go elsewhere even before the open ones end.
        if self.requires_leader() && self.front.state().health != Health::Serving {
            return Err(Error::NoLeader);
        }
        self.front.streams.clone().try_acquire_owned().map_err(|_| Error::Busy)
    }

    /// Waits until the call must end.
    fn interruption(&self) -> impl Future<Output = Error> + Send + use<> {
        let (mut condition, requires_leader) =
            (self.front.condition.subscribe(), self.requires_leader());
        async move {
            let ended = condition.wait_for(|it| refusal(*it, requires_leader).is_some()).await;
            ended.ok().and_then(|it| refusal(*it, requires_leader)).unwrap_or(Error::Stopped)
        }
    }
}

pub(super) fn failure(error: Error, encoding: Encoding) -> Response {
    match encoding {
        Encoding::Grpc => grpc::failure(error),
        Encoding::Json => json::failure(&error),
    }
}

async fn deadline(timeout: Option<Duration>) -> Error {
    match timeout {
        // On the heap, because the state of each call is copied when it starts.
        Some(timeout) => Box::pin(sleep(timeout)).await,
        None => pending().await,
    }
    Error::Deadline
}

fn refusal(condition: Condition, requires_leader: bool) -> Option<Error> {
    match condition {
        Condition::Stopped => Some(Error::Stopped),
        Condition::Removed => Some(Error::Removed),
        Condition::Withdrawn => Some(Error::Withdrawn),
        Condition::CutOff if requires_leader => Some(Error::NoLeader),
        Condition::CutOff | Condition::Serving => None,
    }
}

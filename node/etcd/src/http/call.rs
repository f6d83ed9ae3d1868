//! One call of a method, in either encoding.

use std::future::ready;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use futures_util::{FutureExt, StreamExt, TryStreamExt, stream};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::{Notify, Semaphore};

use super::body::Outlet;
use super::meter::Meter;
use super::{Request, Response, grpc, json};
use crate::api::Messages;
use crate::error::{Error, Result};
use crate::front::{Condition, Front};

/// The memory of a call, besides its messages: the state of its stream, its task and its buffers.
const CALL_BYTES: usize = 4 << 10;
/// The most calls with streams. Each watch may have its own, beside those that renew leases.
static STREAMS: Semaphore = Semaphore::const_new(120_000);

/// A message of `etcd.proto`.
pub trait Message: prost::Message + Default + Serialize + DeserializeOwned + 'static {}

impl<T: prost::Message + Default + Serialize + DeserializeOwned + 'static> Message for T {}

pub struct Call {
    pub front: Arc<Front>,
    pub request: Request,
    pub is_grpc: bool,
    pub meter: &'static Meter,
    /// Closes the connection of the call.
    pub eviction: Arc<Notify>,
}

impl Call {
    /// Serves a method with one request and one response.
    pub fn unary<
        In: Message,
        Out: Message,
        Served: Future<Output = Result<Out>> + Send + 'static,
    >(
        self,
        method: impl FnOnce(Arc<Front>, In) -> Served + Send + 'static,
    ) -> BoxFuture<'static, Response> {
        let metered = self.meter.call();
        let served = async move {
            let (front, is_grpc) = (self.front.clone(), self.is_grpc);
            let outlet = Outlet { budget: front.budget.clone(), eviction: self.eviction.clone() };
            let result = async {
                let _reserved = front.budget.reserve(CALL_BYTES)?;
                self.admit()?;
                let (request, _held) = match is_grpc {
                    true => grpc::request(self.request, &front.budget).await?,
                    false => json::request(self.request, &front.budget).await?,
                };
                method(front.clone(), request).await
            };
            let result = result.await;
            metered.end(result.as_ref().err());
            match (result, is_grpc) {
                (Ok(response), true) => grpc::response(&response, &outlet),
                (Ok(response), false) => json::response(&response, &outlet),
                (Err(error), true) => grpc::failure(error),
                (Err(error), false) => json::failure(&error),
            }
        };
        served.boxed()
    }

    /// As [`Call::unary`], for a method that may wait for ever. It ends as a stream does.
    pub fn waiting<
        In: Message,
        Out: Message,
        Served: Future<Output = Result<Out>> + Send + 'static,
    >(
        self,
        method: fn(Arc<Front>, In) -> Served,
    ) -> BoxFuture<'static, Response> {
        let interruption = self.interruption();
        self.unary(move |front, request| async move {
            tokio::select! {
                result = method(front, request) => result,
                error = interruption => Err(error),
            }
        })
    }

    /// Serves a method with streams of requests and responses.
    pub fn streaming<In: Message, Out: Message>(
        self,
        method: fn(Arc<Front>, Messages<In>) -> Messages<Out>,
    ) -> BoxFuture<'static, Response> {
        let admitted = self.admit().and_then(|()| STREAMS.try_acquire().map_err(|_| Error::Busy));
        let (interruption, Call { front, request, is_grpc, meter, eviction }) =
            (self.interruption(), self);
        let reserved = match admitted {
            Ok(reserved) => reserved,
            Err(error) => {
                meter.count(error.code());
                return ready(if is_grpc { grpc::failure(error) } else { json::failure(&error) })
                    .boxed();
            }
        };
        let budget = front.budget.clone();
        let requests = if is_grpc {
            grpc::requests(request, &budget)
        } else {
            json::requests(request, &budget)
        };
        let outlet = Outlet { budget: front.events.clone(), eviction };
        let mut responses = method(front, requests).take_until(interruption.boxed());
        // Ends after the first error.
        let mut reserved = Some((reserved, meter.stream()));
        let responses = stream::poll_fn(move |context| {
            if reserved.is_none() {
                return None.into();
            }
            let next = std::task::ready!(responses.try_poll_next_unpin(context));
            let next = next.or_else(|| responses.take_result().map(Err));
            if let Some((_, metered)) = reserved.take_if(|_| !matches!(next, Some(Ok(_)))) {
                metered.end(next.as_ref().and_then(|result| result.as_ref().err()));
            }
            next.into()
        });
        ready(if is_grpc {
            grpc::responses(responses, outlet)
        } else {
            json::responses(responses, outlet)
        })
        .boxed()
    }

    /// Whether the client prefers an error to a node that is cut off, as Kubernetes does.
    fn requires_leader(&self) -> bool {
        let name = if self.is_grpc { "hasleader" } else { "grpc-metadata-hasleader" };
        self.request.headers().get(name).is_some_and(|value| value == "true")
    }

    fn admit(&self) -> Result<()> {
        match *self.front.condition.borrow() {
            // Its writes still reach the leader. Streams and waiting calls are interrupted.
            Condition::Serving | Condition::Removed => Ok(()),
            condition => refusal(condition, self.requires_leader()).map_or(Ok(()), Err),
        }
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

fn refusal(condition: Condition, requires_leader: bool) -> Option<Error> {
    match condition {
        Condition::Stopped => Some(Error::Stopped),
        Condition::Removed => Some(Error::Removed),
        Condition::CutOff if requires_leader => Some(Error::NoLeader),
        Condition::CutOff | Condition::Serving => None,
    }
}

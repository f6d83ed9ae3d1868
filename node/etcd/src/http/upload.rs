//! Reads the bytes of requests, and counts them in the budget.
//!
//! A message is counted with the size that it announces, before any of it is kept. While the node waits for the
//! rest, the client is in [debt](Debt).

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use http_body::Body;
use http_body_util::BodyExt;
use hyper::body::Incoming;
use tokio::sync::{Notify, Semaphore, mpsc};
use tokio::time::timeout;
use tonic::Code;

use crate::error::{Error, Result};
use crate::front::{Budget, Debt, Front, Reserved, Share};
use crate::limits::Sizes;

/// The memory of a chunk in a queue, besides its bytes.
const CHUNK_BYTES: usize = 256;
/// The most chunks, and the largest one, that a stream may queue while large requests are refused.
const SHORT_QUEUE_MAX: usize = 256;
const RENEWALS_BYTES_MAX: usize = 4 << 10;
/// The time for which the rest of a refused request is read and dropped.
const DISCARD: Duration = Duration::from_secs(5);

/// The body of a request.
pub(super) struct Upload {
    source: Source,
    /// The bytes that have arrived, and were not taken yet.
    rest: Bytes,
    pub budget: Budget,
    pub sizes: Sizes,
    eviction: Arc<Notify>,
    debt: Option<Debt>,
}

enum Source {
    Direct(Incoming),
    Queued(mpsc::Receiver<Result<(Bytes, Reserved, Debt)>>),
}

impl Upload {
    pub(super) fn new(incoming: Incoming, front: &Front, eviction: &Arc<Notify>) -> Upload {
        let (budget, eviction) = (front.budget.clone(), eviction.clone());
        Upload {
            sizes: front.limits.sizes,
            source: Source::Direct(incoming),
            rest: Bytes::new(),
            budget,
            eviction,
            debt: None,
        }
    }

    /// For a stream, which takes no request while its client reads no response. A task reads the requests anyway:
    /// unread ones would use up the window of the whole connection, in memory that no budget sees.
    pub(super) fn of_stream(
        mut incoming: Incoming,
        front: &Front,
        eviction: &Arc<Notify>,
    ) -> Upload {
        let ((queue, queued), budget, eviction) =
            (mpsc::channel(Semaphore::MAX_PERMITS), front.budget.clone(), eviction.clone());
        let upload = Upload {
            sizes: front.limits.sizes,
            source: Source::Queued(queued),
            rest: Bytes::new(),
            budget: budget.clone(),
            eviction: eviction.clone(),
            debt: None,
        };
        tokio::spawn(async move {
            let mut is_open = true;
            while is_open {
                let chunk = tokio::select! {
                    chunk = next_chunk(&mut incoming) => chunk.transpose(),
                    () = queue.closed() => None,
                };
                let Some(chunk) = chunk else { return };
                let counted = chunk.and_then(|chunk| {
                    // A short queue may hold renewals.
                    let is_short = queue.max_capacity() - queue.capacity() < SHORT_QUEUE_MAX;
                    let is_small = is_short && chunk.len() <= RENEWALS_BYTES_MAX;
                    let share = if is_small { Share::Renewal } else { Share::Large };
                    let reserved = budget.reserve(CHUNK_BYTES + chunk.len(), share)?;
                    // A copy, because the chunk keeps the whole buffer of the connection.
                    Ok((Bytes::copy_from_slice(&chunk), reserved, budget.debt(&eviction)))
                });
                is_open = counted.is_ok();
                is_open &= queue.try_send(counted).is_ok();
            }
        });
        upload
    }

    /// The size of the whole body, if its headers announce it.
    pub(super) fn announced_bytes(&self) -> Option<usize> {
        let Source::Direct(incoming) = &self.source else { return None };
        incoming.size_hint().exact().map(|bytes| bytes.try_into().unwrap_or(usize::MAX))
    }

    /// Returns the next bytes, at most `size_bytes_max`; none at the end. `is_owed`: whether the client has started
    /// a message, or the call cannot go on without one.
    pub(super) async fn next(
        &mut self,
        size_bytes_max: usize,
        is_owed: bool,
    ) -> Result<Option<Bytes>> {
        while self.rest.is_empty() {
            let chunk = match self.source.next().now_or_never() {
                Some(chunk) => chunk,
                None => {
                    if !is_owed {
                        self.debt = None;
                    } else if self.debt.is_none() {
                        self.debt = Some(self.budget.debt(&self.eviction));
                    }
                    self.source.next().await
                }
            };
            let Some(chunk) = chunk? else { return Ok(None) };
            self.debt.iter().for_each(|debt| debt.advance(chunk.len()));
            self.rest = chunk;
        }
        Ok(Some(self.rest.split_to(size_bytes_max.min(self.rest.len()))))
    }

    /// Ends the debt of a client whose message is complete.
    pub(super) fn settle(&mut self) {
        self.debt = None;
    }

    /// Reads and drops the rest. A client of HTTP/1 that is still sending would otherwise see a broken connection
    /// instead of the error.
    pub(super) async fn discard(&mut self) {
        let all = async { while let Ok(Some(_)) = self.next(usize::MAX, true).await {} };
        let _ = Box::pin(timeout(DISCARD, all)).await;
    }
}

impl Source {
    async fn next(&mut self) -> Result<Option<Bytes>> {
        match self {
            Source::Direct(incoming) => next_chunk(incoming).await,
            Source::Queued(queued) => Ok(queued.recv().await.transpose()?.map(|(chunk, ..)| chunk)),
        }
    }
}

async fn next_chunk(incoming: &mut Incoming) -> Result<Option<Bytes>> {
    let frame = incoming.frame().await.transpose();
    let frame = frame.map_err(|error| Error::Transport(Code::Cancelled, error.to_string()))?;
    Ok(frame.map(|frame| frame.into_data().unwrap_or_default()))
}

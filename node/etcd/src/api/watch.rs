//! A stream of watches. It reads the history when its client is ready for more, and queues almost nothing.

use std::collections::{BTreeMap, VecDeque};
use std::future::pending;
use std::time::Duration;

use futures_util::{FutureExt, StreamExt, stream};
use prost::Message;
use quorate_core::kv::mvcc::{self, Changes, Compacted, Pair, Revision, Span, Watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

use super::convert::KeyValues;
use super::{Client, ITEM_BYTES, Messages};
use crate::error::{Error, Result};
use crate::front::{Reserved, State, Subscription};
use crate::proto::event::EventType;
use crate::proto::watch_create_request::FilterType;
use crate::proto::watch_request::RequestUnion;
use crate::proto::{Event, KeyValue, WatchCreateRequest, WatchRequest, WatchResponse};
use crate::users::Right;

/// The size of the events that a stream prepares at a time. A revision is never split.
const BATCH_BYTES: usize = 1 << 20;
/// The time after which a stream lets other calls run.
const BATCH_TIME: Duration = Duration::from_millis(5);
/// The size of the fragments of a response, unless one event is larger. gRPC libraries accept 4 MiB by default.
const FRAGMENT_BYTES: usize = 1536 << 10;
/// The time between notifications of a quiet watch. With them, its client can resume within the history.
const NOTIFY_INTERVAL: Duration = Duration::from_secs(5);
/// The pause of a stream that waits for memory, or for a revision that concerns none of its watches.
const PAUSE: Duration = Duration::from_millis(50);
/// The id in a response that concerns all watches, or none.
const NO_WATCH: i64 = -1;

/// Invariant: a watch that is not `behind` has no event up to the state that the subscription returned last.
struct Stream {
    client: Client,
    /// The version of the registry at which all watches had their rights.
    checked: u64,
    /// None after the client has closed its half, which does not end the watches.
    requests: Option<Messages<WatchRequest>>,
    subscription: Subscription,
    watches: BTreeMap<i64, Entry>,
    next_id: i64,
    /// The ids of the watches that may have events. Those of cancelled ones may be among them.
    behind: VecDeque<i64>,
    /// Whether some of them are left after a batch. Such streams take turns.
    lags: bool,
    /// Whether the first watch in `behind` has more events in its next revision than fit the budget of all streams.
    is_oversized: bool,
    outbox: VecDeque<WatchResponse>,
    /// The memory of the events in `outbox`.
    reserved: Option<Reserved>,
    /// The number of progress requests without a response.
    progress_requests: usize,
    /// When quiet watches are notified next; none until one has asked for that.
    notify_at: Option<Instant>,
}

struct Entry {
    watch: Watch,
    /// The revision of the latest compaction before the watch. As in etcd, its events have no old pairs.
    floor: Revision,
    is_behind: bool,
    wants_progress: bool,
    wants_fragments: bool,
    /// Whether it had no event since the last notification was due.
    is_quiet: bool,
}

pub(crate) fn watch(client: Client, requests: Messages<WatchRequest>) -> Messages<WatchResponse> {
    let stream = Stream {
        subscription: client.front.watchers.subscribe(),
        client,
        checked: 0,
        requests: Some(requests),
        watches: BTreeMap::new(),
        next_id: 0,
        behind: VecDeque::new(),
        lags: false,
        is_oversized: false,
        outbox: VecDeque::new(),
        reserved: None,
        progress_requests: 0,
        notify_at: None,
    };
    let next = |stream: Box<Stream>| async { Ok(Some(stream.next().await?)) };
    stream::try_unfold(Box::new(stream), next).boxed()
}

/// Returns the responses of one watch, for a lock or an election.
pub(super) fn single(client: Client, create: WatchCreateRequest) -> Messages<WatchResponse> {
    let request = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    watch(client, stream::iter([Ok(request)]).boxed())
}

impl Stream {
    async fn next(mut self: Box<Stream>) -> Result<(WatchResponse, Box<Stream>)> {
        loop {
            if let Some(response) = self.outbox.pop_front() {
                // Its encoding is counted next.
                self.reserved.take_if(|_| self.outbox.is_empty());
                return Ok((response, self));
            }
            // One request for each batch, so that neither can hold up the other.
            if let Some(request) = next_request(&mut self.requests).now_or_never() {
                self.handle(request?).await?;
            }
            if self.outbox.is_empty() && !self.client.front.events.has_room() {
                sleep(PAUSE).await;
                continue;
            }
            if self.lags {
                // In a task, because a stream is not polled while its client reads nothing, and would keep the turn.
                // The set ends the task with the stream.
                let taken = JoinSet::from_iter([self.take_turn()]).join_next().await;
                self = taken.and_then(|it| it.ok()).ok_or(Error::Stopped)?;
            } else {
                self.collect();
            }
            if self.outbox.is_empty() && self.behind.is_empty() {
                self.wait().await?;
            }
        }
    }

    /// Collects a batch after those of the other streams that lag. All other calls run between any two, so they
    /// wait for one batch, however many streams lag.
    async fn take_turn(mut self: Box<Stream>) -> Box<Stream> {
        let front = self.client.front.clone();
        let _room =
            if self.is_oversized { Some(front.await_oversized(&front.events).await) } else { None };
        let _turn = front.lagging.lock().await;
        tokio::task::yield_now().await;
        if front.events.has_room() {
            self.collect();
        }
        self
    }

    async fn wait(&mut self) -> Result<()> {
        let until = (self.progress_requests > 0).then(|| Instant::now() + PAUSE).or(self.notify_at);
        let timer = async {
            match until {
                Some(until) => sleep_until(until).await,
                None => pending().await,
            }
        };
        tokio::select! {
            biased;
            () = self.subscription.concerned() => Ok(()),
            request = next_request(&mut self.requests) => self.handle(request?).await,
            () = timer => Ok(()),
        }
    }

    async fn handle(&mut self, request: WatchRequest) -> Result<()> {
        let mut state = self.client.front.local().await?;
        let mut refusal = None;
        if let Some(RequestUnion::CreateRequest(create)) = &request.request_union {
            match self.client.allowed(state.clone(), |it| it.span(Right::Read, span(create))).await
            {
                Ok(allowed) => state = allowed,
                Err(error @ Error::Of(..)) => refusal = Some(cancel_reason(&error)),
                Err(error) => return Err(error),
            }
        }
        let header = self.client.front.header(&state, state.revision());
        let response = match request.request_union {
            Some(RequestUnion::CreateRequest(create)) => {
                match refusal.map_or_else(|| self.create(create, &state), Err) {
                    Ok(watch_id) => WatchResponse { watch_id, created: true, ..Default::default() },
                    Err(cancel_reason) => WatchResponse {
                        watch_id: NO_WATCH,
                        created: true,
                        canceled: true,
                        cancel_reason,
                        ..Default::default()
                    },
                }
            }
            Some(RequestUnion::CancelRequest(cancel)) if self.remove(cancel.watch_id) => {
                WatchResponse { watch_id: cancel.watch_id, canceled: true, ..Default::default() }
            }
            Some(RequestUnion::ProgressRequest(_)) => {
                self.progress_requests += 1;
                return Ok(());
            }
            Some(RequestUnion::CancelRequest(_)) | None => return Ok(()),
        };
        self.outbox.push_back(WatchResponse { header, ..response });
        Ok(())
    }

    /// Adds a watch, and returns its id.
    fn create(
        &mut self,
        create: WatchCreateRequest,
        state: &State,
    ) -> std::result::Result<i64, String> {
        let (revision, floor) = (state.revision(), state.view().floor());
        let span = span(&create);
        if !span.contains(span.key) {
            return Err("mvcc: watcher range is empty".into());
        }
        if create.watch_id != 0 && self.watches.contains_key(&create.watch_id) {
            return Err("mvcc: duplicate watch ID provided on the WatchStream".into());
        }
        let id = match create.watch_id {
            0 => (self.next_id..)
                .find(|id| !self.watches.contains_key(id))
                .expect("the number of watches is limited"),
            id => id,
        };
        self.subscription.add(id, span).map_err(|error| error.message())?;
        if create.watch_id == 0 {
            self.next_id = id + 1;
        }
        let mut watch = Watch::new(
            span,
            if create.start_revision == 0 { revision + 1 } else { create.start_revision },
        );
        watch.omits_puts = create.filters.contains(&FilterType::Noput.into());
        watch.omits_deletes = create.filters.contains(&FilterType::Nodelete.into());
        watch.returns_old = create.prev_kv;
        if create.start_revision == 0 {
            watch.ignore_floor();
        }
        let wants_progress = create.progress_notify;
        if wants_progress {
            self.notify_at.get_or_insert_with(|| Instant::now() + NOTIFY_INTERVAL);
        }
        let (wants_fragments, is_behind, is_quiet) = (create.fragment, true, true);
        let entry = Entry { watch, floor, is_behind, wants_progress, wants_fragments, is_quiet };
        self.watches.insert(id, entry);
        self.behind.push_back(id);
        Ok(id)
    }

    fn remove(&mut self, id: i64) -> bool {
        self.subscription.remove(id);
        self.watches.remove(&id).is_some()
    }

    /// Puts the next events into the outbox, and then the progress, if all watches have caught up.
    fn collect(&mut self) {
        let state = self.subscription.take(|id, revision| {
            if let Some(entry) = self.watches.get_mut(&id).filter(|entry| !entry.is_behind) {
                entry.watch.skip_to(revision);
                entry.is_behind = true;
                self.behind.push_back(id);
            }
        });
        if std::mem::replace(&mut self.checked, state.registry_version()) != self.checked {
            self.cancel_forbidden(&state);
        }
        let mut size_bytes = 0;
        // While half of the budget is unread, a stream prepares one revision at a time.
        let is_crowded =
            self.client.front.events.used_bytes() > self.client.front.events.limit_bytes() / 2;
        let bytes_max = if is_crowded { 1 } else { BATCH_BYTES };
        let count_max = match std::mem::take(&mut self.is_oversized) {
            true => usize::MAX,
            false => self.client.front.events.limit_bytes() / ITEM_BYTES,
        };
        let until = Instant::now() + BATCH_TIME;
        for _ in 0..self.behind.len() {
            let Some(id) = self.behind.pop_front() else { break };
            size_bytes += self.collect_events(id, &state, bytes_max - size_bytes, count_max);
            if size_bytes >= bytes_max || self.is_oversized || Instant::now() > until {
                break;
            }
        }
        self.lags = !self.behind.is_empty();
        self.reserved = (size_bytes > 0).then(|| self.client.front.events.count(size_bytes));
        if self.notify_at.is_some_and(|at| at <= Instant::now()) {
            self.notify_at = Some(Instant::now() + NOTIFY_INTERVAL);
            self.notify_quiet(&state);
        }
        let revision = state.revision();
        if self.progress_requests > 0
            && self.behind.is_empty()
            && self.watches.values_mut().all(|it| it.reaches(revision))
        {
            self.progress_requests -= 1;
            self.outbox.push_back(self.response(&state, revision, NO_WATCH));
        }
    }

    /// Ends the watches whose keys the client may not read any more.
    fn cancel_forbidden(&mut self, state: &State) {
        let rights = self.client.rights(state);
        let refusal = |(id, entry): (&i64, &Entry)| {
            let allowed = rights
                .as_ref()
                .map_err(Error::clone)
                .and_then(|it| it.span(Right::Read, entry.watch.span()));
            Some((*id, cancel_reason(&allowed.err()?)))
        };
        for (id, cancel_reason) in Vec::from_iter(self.watches.iter().filter_map(refusal)) {
            self.remove(id);
            // Without a revision, because the client may lack earlier events.
            let response = self.response(state, 0, id);
            self.outbox.push_back(WatchResponse { canceled: true, cancel_reason, ..response });
        }
    }

    /// Puts the next events of one watch into the outbox. Returns their size.
    fn collect_events(
        &mut self,
        id: i64,
        state: &State,
        bytes_max: usize,
        count_max: usize,
    ) -> usize {
        let Some(entry) = self.watches.get_mut(&id) else { return 0 };
        let view = state.view();
        if !self.lags && entry.watch.lags(&view) {
            self.behind.push_back(id);
            return 0;
        }
        let has_old_from = if entry.watch.returns_old { entry.floor + 1 } else { Revision::MAX };
        let mut key_values = KeyValues::default();
        let mut events = Vec::new();
        let visited = entry.watch.visit_events(&view, bytes_max, count_max, |found| {
            let changes = || view.changes(found.revision);
            let old = (found.revision >= has_old_from).then(|| old_pair(&found, changes)).flatten();
            events.push(event(found, old, &mut key_values));
        });
        let size_bytes = match visited {
            Ok(size_bytes) => size_bytes + ITEM_BYTES * events.len(),
            Err(Compacted(compact_revision)) => {
                self.remove(id);
                // As in etcd, the header has no revision: a client must not resume from it.
                let response = self.response(state, 0, id);
                self.outbox.push_back(WatchResponse {
                    canceled: true,
                    compact_revision,
                    ..response
                });
                return 0;
            }
        };
        entry.is_behind = entry.watch.next() <= state.revision();
        if entry.watch.next_exceeds(&view, count_max) {
            self.is_oversized = true;
            self.behind.push_front(id);
        } else if entry.is_behind {
            self.behind.push_back(id);
        }
        if events.is_empty() {
            return 0;
        }
        entry.is_quiet = false;
        // Some clients resume after the revision in the header, so it must not overtake the events.
        let revision = entry.watch.next() - 1;
        let mut fragments =
            if entry.wants_fragments { fragments(events) } else { vec![events] }.into_iter();
        while let Some(events) = fragments.next() {
            let fragment = fragments.len() > 0;
            self.outbox.push_back(WatchResponse {
                events,
                fragment,
                ..self.response(state, revision, id)
            });
        }
        size_bytes
    }

    fn notify_quiet(&mut self, state: &State) {
        let revision = state.revision();
        let header = self.client.front.header(state, revision);
        for (id, entry) in self.watches.iter_mut().filter(|(_, entry)| entry.wants_progress) {
            if std::mem::replace(&mut entry.is_quiet, true) && entry.reaches(revision) {
                self.outbox.push_back(WatchResponse {
                    header,
                    watch_id: *id,
                    ..Default::default()
                });
            }
        }
    }

    fn response(&self, state: &State, revision: Revision, watch_id: i64) -> WatchResponse {
        WatchResponse {
            header: self.client.front.header(state, revision),
            watch_id,
            ..Default::default()
        }
    }
}

impl Entry {
    /// Whether the client may be told that it has all events up to the latest `revision`.
    fn reaches(&mut self, revision: Revision) -> bool {
        if !self.is_behind {
            self.watch.skip_to(revision + 1);
        }
        self.watch.has_reached(revision)
    }
}

fn span(create: &WatchCreateRequest) -> Span<'_> {
    Span { key: if create.key.is_empty() { &[0] } else { &create.key }, end: &create.range_end }
}

/// Clients compare this with the text of an error in Go.
fn cancel_reason(error: &Error) -> String {
    format!("rpc error: code = {:?} desc = {}", error.code(), error.message())
}

/// Waits for the next request; forever after the last one.
async fn next_request(requests: &mut Option<Messages<WatchRequest>>) -> Result<WatchRequest> {
    if let Some(open) = requests {
        match open.next().await {
            Some(request) => return request,
            None => *requests = None,
        }
    }
    pending().await
}

fn fragments(events: Vec<Event>) -> Vec<Vec<Event>> {
    let (mut fragments, mut size_bytes) = (Vec::<Vec<Event>>::new(), 0);
    for event in events {
        // With its tag and its length.
        let own_bytes = event.encoded_len() + 6;
        size_bytes += own_bytes;
        match fragments.last_mut().filter(|_| size_bytes <= FRAGMENT_BYTES) {
            Some(last) => last.push(event),
            None => {
                fragments.push(vec![event]);
                size_bytes = own_bytes;
            }
        }
    }
    fragments
}

fn event(found: mvcc::Event, old: Option<Pair>, key_values: &mut KeyValues) -> Event {
    let mvcc::Event { revision, change } = found;
    let (kind, kv) = match change.new {
        Some(new) => (EventType::Put, key_values.of(new)),
        None => {
            let key = key_values.copy(change.key());
            (EventType::Delete, KeyValue { key, mod_revision: revision, ..KeyValue::default() })
        }
    };
    let prev_kv = old.map(|old| Box::new(key_values.of(old)));
    Event { r#type: kind.into(), kv: Some(Box::new(kv)), prev_kv }
}

/// Returns the pair that a change has replaced, as it was before its revision: a transaction can put a key
/// and then delete it. `changes`: returns all changes of that revision.
fn old_pair<'a>(
    mvcc::Event { revision, change }: &mvcc::Event,
    changes: impl FnOnce() -> Option<&'a Changes>,
) -> Option<Pair> {
    match change.old.as_ref()? {
        old if old.stamp().modified < *revision => Some(old.clone()),
        old => changes()?.first_of(old.key())?.old,
    }
}

#[cfg(test)]
mod tests {
    use quorate_core::kv::mvcc::{Change, Stamp};

    use super::*;

    #[test]
    fn old_pair_is_from_before_the_revision() {
        let pair = |key: &[u8], modified| {
            Some(Pair::new(key, Stamp { modified, ..Stamp::default() }, b""))
        };
        let changes = [
            Change { old: pair(b"a", 2), new: pair(b"a", 5) },
            Change { old: None, new: pair(b"b", 5) },
            Change { old: pair(b"a", 5), new: None },
            Change { old: pair(b"b", 5), new: None },
        ];
        let all = Changes::from_iter(changes.clone());
        let old = |change| old_pair(&mvcc::Event { revision: 5, change }, || Some(&all));
        assert_eq!(changes.map(old), [pair(b"a", 2), None, pair(b"a", 2), None]);
    }
}

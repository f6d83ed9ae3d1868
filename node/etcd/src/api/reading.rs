//! Runs the reads of a transaction on a state: at once if that is quick, and otherwise in another thread.
//!
//! A read waits for a thread, and with a large reply for memory, inside its call and without a state. So a call
//! that its client has given up leaves nothing behind, and one that runs stops at its next step.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use quorate_core::kv::mvcc::{Pair, Revision, Room, Txn};

use super::convert;
use crate::error::{Error, Result};
use crate::front::{Front, ReplyClass, Reserved, Share, State};
use crate::proto::TxnRequest;

/// The memory of a pair or an event in a response, besides its bytes.
pub(crate) const ITEM_BYTES: usize = 256;
/// A read of more keys and changes runs in another thread, so that it delays no other call.
const QUICK_MAX: usize = 2_000;
/// The largest message of gRPC, less the other fields of a response.
const REPLY_BYTES_MAX: usize = (2 << 30) - (1 << 20);

/// A transaction, and the request from which it was made.
#[derive(Clone, Copy)]
pub(super) struct Checked<'a> {
    pub request: &'a TxnRequest,
    pub txn: &'a Txn<'a>,
}

/// A transaction that has run.
pub(super) struct Written {
    /// The revision on which it ran.
    pub before: Revision,
    /// The memory that its reply was expected to need.
    pub reserved: Option<Reserved>,
}

/// The size of a reply that is being built.
struct Size<'a> {
    front: &'a Front,
    /// With the values that it shares with the store. It keeps them after their deletion.
    total_bytes: usize,
    own_bytes: usize,
    own_bytes_max: usize,
    admitted: Admitted,
    is_given_up: &'a AtomicBool,
    obstacle: Option<Obstacle>,
}

/// The largest reply for which a read has waited.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Admitted {
    /// This size, and more while there is room.
    Bytes(usize),
    Class(ReplyClass),
}

#[derive(Clone, Copy)]
enum Obstacle {
    MustWait(ReplyClass),
    /// The reply exceeds this limit.
    TooLarge(usize),
}

/// Signals to a thread that the call has ended.
#[derive(Default)]
struct Interest(Arc<AtomicBool>);

/// Calls `read` on `state` or a later one. The memory of the result is reserved until the caller has passed it
/// on.
pub(super) async fn on_view<T: Send + 'static>(
    front: &Arc<Front>,
    Checked { request, txn }: Checked<'_>,
    mut state: Arc<State>,
    written: Option<Written>,
    read: impl Fn(&State, &Txn<'_>, Room<'_>) -> T + Clone + Send + 'static,
) -> Result<(T, Reserved)> {
    let before = written.as_ref().map(|it| it.before);
    let is_of_past = before.is_some() || txn.names_revision();
    let mut turn = None;
    let mut reserved = written.and_then(|it| it.reserved);
    // Other writes may have added keys since the reservation.
    let mut admitted = Admitted::Bytes(reserved.as_ref().map_or(0, |it| it.size_bytes() / 4 * 5));
    loop {
        let view = state.view();
        let built = if view.is_quick(txn, before.unwrap_or(view.revision()), QUICK_MAX) {
            let is_given_up = AtomicBool::new(false);
            let built = Size::new(front, (&state, is_of_past), admitted, &is_given_up)
                .of(|it| read(&state, txn, it));
            drop(state);
            built
        } else {
            drop(state);
            Box::pin(in_thread(front.clone(), (request, is_of_past), admitted, read.clone()))
                .await?
        };
        drop((turn, reserved.take()));
        (turn, admitted) = match built {
            Ok(built) => return Ok(built),
            Err(Obstacle::TooLarge(limit_bytes)) => return Err(Error::LargeReply(limit_bytes)),
            Err(Obstacle::MustWait(class)) => {
                (Some(Box::pin(front.await_room(class)).await?), Admitted::Class(class))
            }
        };
        state = front.state();
    }
}

async fn in_thread<T: Send + 'static>(
    front: Arc<Front>,
    (request, is_of_past): (&TxnRequest, bool),
    admitted: Admitted,
    read: impl Fn(&State, &Txn<'_>, Room<'_>) -> T + Send + 'static,
) -> Result<std::result::Result<(T, Reserved), Obstacle>> {
    let waiting = front.budget.reserve(Share::SMALL_BYTES_MAX, Share::Large)?;
    let permit = front.readers.clone().acquire_owned().await;
    let request = request.clone();
    let interest = Interest::default();
    let is_given_up = interest.0.clone();
    let work = move || {
        let _held = (waiting, permit);
        let state = front.state();
        let txn = convert::txn(&request)?;
        Ok(Size::new(&front, (&state, is_of_past), admitted, &is_given_up)
            .of(|it| read(&state, &txn, it)))
    };
    tokio::task::spawn_blocking(work).await.unwrap_or(Err(Error::Stopped))
}

impl<'a> Size<'a> {
    fn new(
        front: &'a Front,
        (state, is_of_past): (&State, bool),
        admitted: Admitted,
        is_given_up: &'a AtomicBool,
    ) -> Size<'a> {
        // One read of all keys is possible, but not a transaction that repeats it.
        let all_bytes = state.store.key_count() * ITEM_BYTES + state.store.pairs_bytes() as usize;
        // They may have been deleted since. In the history, a change counts at least a third of what it does here.
        let deleted_bytes =
            if is_of_past { 3 * state.view().history_bytes().0 as usize } else { 0 };
        let own_bytes_max = (all_bytes + deleted_bytes).max(front.replies.limit_bytes());
        Size {
            front,
            total_bytes: 0,
            own_bytes: 0,
            own_bytes_max,
            admitted,
            is_given_up,
            obstacle: None,
        }
    }

    fn of<T>(
        mut self,
        read: impl FnOnce(Room<'_>) -> T,
    ) -> std::result::Result<(T, Reserved), Obstacle> {
        let result = read(&mut |pairs| self.add(pairs));
        self.obstacle.map_or_else(|| Ok((result, self.front.replies.count(self.held_bytes()))), Err)
    }

    fn held_bytes(&self) -> usize {
        self.total_bytes.max(self.own_bytes)
    }

    fn is_admitted(&self) -> bool {
        match self.admitted {
            Admitted::Bytes(size_bytes) => self.held_bytes() <= size_bytes,
            Admitted::Class(ReplyClass::Large) => {
                self.own_bytes <= self.front.replies.limit_bytes()
            }
            Admitted::Class(ReplyClass::Oversized) => true,
        }
    }

    /// Returns whether the reply may have these pairs, too.
    fn add(&mut self, pairs: &[Pair]) -> bool {
        for pair in pairs {
            self.total_bytes += pair.size_bytes();
            self.own_bytes += ITEM_BYTES + pair.own_bytes();
        }
        if self.total_bytes > REPLY_BYTES_MAX {
            self.obstacle = Some(Obstacle::TooLarge(REPLY_BYTES_MAX));
        } else if self.own_bytes > self.own_bytes_max {
            self.obstacle = Some(Obstacle::TooLarge(self.own_bytes_max));
        } else if !self.is_admitted() {
            if self.own_bytes > self.front.replies.limit_bytes() {
                self.obstacle = Some(Obstacle::MustWait(ReplyClass::Oversized));
            } else if self.total_bytes > Share::SMALL_BYTES_MAX && !self.front.replies.has_room() {
                self.obstacle = Some(Obstacle::MustWait(ReplyClass::Large));
            }
        }
        self.obstacle.is_none() && !self.is_given_up.load(Ordering::Relaxed)
    }
}

impl Drop for Interest {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

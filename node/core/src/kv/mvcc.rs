//! Level 2 of the store: revisions, transactions, leases and a history of changes, with the semantics of
//! etcd. Level 3 adds a [`Registry`]. `docs/internals/etcd-state.md` explains the levels.
//!
//! ```text
//!   Command ─► log ─► state.rs ─► Receipt: a code and a few numbers, which is all that a retry needs
//!                        │
//!                 a clone of the store ─► View ─► reads, the full reply to a receipt, events of a Watch
//! ```
//! No command depends on the history, because replicas hold different amounts of it.

#![allow(missing_docs, reason = "only our own crates use it; plain names need no text")]

mod block;
mod changes;
mod command;
mod deletions;
mod earlier;
mod history;
mod leases;
mod pair;
mod parts;
mod past;
mod range;
mod receipt;
mod registry;
mod state;
#[cfg(test)]
mod tests;
mod timers;
mod txn;
mod view;
mod watch;

pub use super::entry::Entry;
pub use changes::{Change, Changes};
pub use command::{BARRIER, Command, Operation, TimerQuery, Upgrade};
pub use earlier::Earlier;
pub use history::{HistoryBounds, Horizon};
pub use leases::{Lease, LeaseId};
pub use pair::{Pair, Span, Stamp};
pub use parts::{JOINED_BYTES_MAX, PART_BYTES_MAX};
pub use range::{Found, Range, Room, SortOrder, SortTarget};
pub use receipt::{Receipt, Refusal};
pub use registry::{Check, Edit, GUARD, Registry, USERS};
pub(super) use state::{BYTES_PER_COST, State};
pub use timers::Timers;
pub use txn::{Compare, Delete, Invalid, Put, Relation, STEPS_MAX, Step, Target, Txn};
pub use view::{StepReply, TxnReply, View};
pub use watch::{Compacted, Event, Watch};

/// The number of entries that have changed a key, plus one. It is signed, as in etcd's requests.
pub type Revision = i64;

/// The highest level that this release supports.
pub const LEVEL_MAX: u8 = 3;
/// The longest key that can be written, whatever the cluster file says.
pub const KEY_BYTES_MAX: usize = 4 << 10;
/// The default size of the history.
pub const HISTORY_BYTES: u64 = 128 << 20;
/// The highest revision that can be set. No cluster counts from there to the end of the numbers.
pub const REVISION_MAX: Revision = 1 << 62;

//! Level 2 of the store: revisions, transactions, leases and a history of changes, with the semantics of
//! etcd. Level 3 adds a [`Registry`]. The modules describe their formats.
//!
//! ```text
//!   Command ─► log ─► state.rs ─► Receipt: a code and a few numbers, which is all that a retry needs
//!                        │
//!                 a clone of the store ─► View ─► reads, the full reply to a receipt, events of a Watch
//! ```
//! No command depends on the history, because replicas hold different amounts of it.
//!
//! The *revision* is a counter that grows with each log entry that changes a key. A *watch* is a
//! stream of the changes of some keys. A *lease* is a timer that deletes its keys, or frees its
//! lock, unless a client renews it in time.
//!
//! # Why level 2 is safe
//!
//! One log entry raises the level, so all replicas switch at the same position in the log. That
//! entry sets the revision of each existing key to 1.
//!
//! - **Receipts.** The replicated result of a write is a small *receipt*, which the client's
//!   session stores. `quorate-etcd` waits until its own replica has applied the write, and then
//!   builds the full reply from its watch history. So a retry gets the same reply, and no large
//!   reply crosses UDP.
//! - **Watch history.** Replicas would diverge if a command depended on it. A damaged or missing
//!   file `history-*.bin` only shortens it. Each block of about a thousand changes has an index by
//!   key, so a resumed watch or a read of an old revision skips the changes of other keys.
//! - **Large deletions.** The history keeps the leaves that the map has lost, instead of a list of
//!   changes. So a deletion needs almost no memory, however many keys it has.
//! - **Deletions.** The replicated state lists deleted keys with their revisions. When a watch
//!   resumes from before the watch history, this list and the revisions of the existing keys can
//!   prove that it has missed no event.
//! - **Barriers.** Before a follower serves a read, the leader confirms with a quorum that it still
//!   leads, and returns the number of entries that it has applied. Any replica that has applied as
//!   many entries can then serve a linearizable read.
//! - **Parts.** A command of more than 60 KiB is split into parts, and a final entry joins and runs
//!   them. Replicas keep the newest 32 MiB of waiting parts. If a part was dropped, the command
//!   does not run, and the sender starts again.
//! - **Costly entries.** A replica applies entries for only a few milliseconds in each iteration of
//!   the event loop. An entry that takes longer, such as the deletion of a million keys, is applied
//!   to a clone of the state in another thread. Later entries wait, but heartbeats continue. The
//!   exception is a stop-sign, which must take effect as soon as it is decided. The node then
//!   applies all entries before it in the event loop, so heartbeats can be late.
//! - **Lease timers.** Grants and renewals are log entries, and the replicated state has no clock.
//!   Each node counts the time since it saw a lease's last renewal. The entry that expires a lease
//!   names this renewal, and has no effect if a newer renewal reaches the log first. Time without a
//!   leader, or during a restore, does not count.
//! - **Renewals.** If several renewals of one lease are waiting at a node, the node merges them
//!   into one. It proposes the renewals of many leases together, so they share datagrams and syncs.
//!   Renewals and expiries have their own socket and sessions, so they never wait behind the node's
//!   other writes. Before a node proposes expiries, it waits up to 60 s for the renewals that are
//!   queued at any member.
//!
//! # Why level 3 is safe
//!
//! The registry is a replicated table beside the keys. It holds users and roles, the key that signs
//! tokens, alarms, and the names and URLs of added members.
//!
//! - **Rights.** For a read, a node checks the user's rights in the same version of the state from
//!   which it reads. For a write, it checks them first, and puts the registry's version into the
//!   log entry. If the registry changes before the entry is applied, the entry has no effect, and
//!   the node checks the rights again. So no write runs after its right was revoked.
//! - **Added members.** A roster lists each member with its disk, so it cannot list a member that
//!   has never started. `MemberAdd` therefore only writes to the registry. The member enters the
//!   roster once it runs, and votes when it has caught up.
//!
//! # The front
//!
//! `quorate-etcd` sends each write to the leader as any client would, even if its own node leads.
//! So the client's session keeps every retried write from running twice. Reads and watches use a
//! cheap clone of the node's store. `node/etcd/src/main.rs` has the map of its modules.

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

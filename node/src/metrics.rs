//! The page `/metrics`, in the text format of Prometheus. `node/metrics.txt` lists its names.
//!
//! ```text
//!   scraper ─► Endpoint, or quorate-etcd ─► Probe ── wakes ──► the loop of the node
//!                                             │  ◄─ numbers ──┘
//!                                             ▼
//!                                            Page
//! ```
//! The loop only copies numbers. The thread of the scraper reads files, and writes the text.
//!
//! If the loop is stuck for 8 s, the page has HTTP status 503. The [`Endpoint`] keeps at most 16
//! connections, each for at most 30 s.
//!
//! Details that the help texts leave out:
//!
//! - Histograms have buckets from 100 µs to 10 s.
//! - `quorate_leader_changes_total` does not count changes of members, and may miss a leader that
//!   lasts less than a heartbeat.
//! - Accepted, decided and applied entries are counted from the creation of the cluster.
//! - `quorate_is_stalled` is 1 only at a leader that reaches a quorum.
//! - `quorate_sync_duration_seconds` has no samples with `--sync os`.
//! - Received and sent bytes are the traffic of nodes and clients, without UDP headers.
//! - The `reason` of a dropped datagram is a [`Dropped`](crate::wire::Dropped), or `kernel`.
//! - The `kind` of an unusual datagram is `second_secret` or `unknown_secret`.
//! - `process_start_time_seconds` is the time after the node has read its data.

mod endpoint;
mod histogram;
mod page;
pub(crate) mod process;

pub use crate::server::probe::Probe;
pub use endpoint::Endpoint;
pub use histogram::Histogram;
pub use page::{CONTENT_TYPE, Kind, Page};

//! The page `/metrics`, in the text format of Prometheus. `docs/reference/metrics.md` lists its names.
//!
//! ```text
//!   scraper ─► Endpoint, or quorate-etcd ─► Probe ── wakes ──► the loop of the node
//!                                             │  ◄─ numbers ──┘
//!                                             ▼
//!                                            Page
//! ```
//! The loop only copies numbers. The thread of the scraper reads files, and writes the text.

mod endpoint;
mod histogram;
mod page;
pub(crate) mod process;

pub use crate::server::probe::{Probe, Unresponsive};
pub use endpoint::Endpoint;
pub use histogram::Histogram;
pub use page::{CONTENT_TYPE, Family, Kind, Page};

//! Checks whether the history of each key is linearizable.
//!
//! A history is linearizable if each operation can take effect at one moment between its invocation
//! and its completion, such that the order of these moments explains all recorded results. Keys are
//! independent (Herlihy and Wing 1990, locality), so each is checked alone.
//!
//! Every verdict has a proof, which is verified before it is returned: a valid one has a witness,
//! which is a legal order of the operations, and an invalid one has counterexamples.
//!
//! ```
//! use quorate_consistency::history::{self, Pairing, Value};
//! use quorate_consistency::linearizability::{Bounds, Cause, Verdict, check_all};
//!
//! let text = r#"{"process": 0, "type": "invoke", "f": "write", "value": ["door", "open"]}
//! {"process": 0, "type": "ok", "f": "write", "value": ["door", "open"]}
//! {"process": 1, "type": "invoke", "f": "read", "value": ["door", null]}
//! {"process": 1, "type": "ok", "f": "read", "value": ["door", null]}
//! "#;
//! let history = history::read(text.as_bytes(), None, &Pairing::default())?;
//! match &check_all(&history, Value::MISSING, &Bounds::default())[..] {
//!     [Ok(Verdict::Invalid { violations, .. })] => {
//!         assert_eq!(violations[0].cause, Cause::Stale);
//!         assert_eq!(violations[0].evidence.len(), 2, "the write, and the read after it");
//!     }
//!     other => panic!("the read must see the write that completed before it: {other:?}"),
//! }
//! # Ok::<(), history::ReadError>(())
//! ```
//! For histories of your own types, see [`crate::check`].

mod appended;
mod claims;
pub(crate) mod counterexample;
pub(crate) mod eventual;
mod keys;
mod repeated;
pub(crate) mod replay;
pub mod search;
pub mod spec;
pub(crate) mod verdict;
mod zones;

#[doc(hidden)]
pub use self::{eventual::check_eventual, keys::check_all_until, verdict::observed};
pub use keys::{check, check_all};
pub use verdict::{Cause, Evidence, Verdict, Violation};

pub use crate::bounds::{Bounds, Limit, Undecided, Unproven};

//! What our own programs need beyond the interface of this crate. It may change in any release.

/// The status of a node.
pub mod status {
    pub use crate::status::*;
}

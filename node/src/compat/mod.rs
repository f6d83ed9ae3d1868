//! The names and types that released programs depend on. `docs/old-releases.md` lists the items for
//! which an alias is not enough.

pub mod cli;

/// The earlier name of [`placement`](crate::placement).
pub mod partition {
    /// The number of slots that keys are hashed to.
    #[deprecated(note = "use `node::placement::SLOTS`")]
    pub const SLOTS: u32 = crate::placement::SLOTS;

    /// Maps keys to groups, and groups to nodes.
    #[deprecated(note = "use `node::placement::Table`")]
    pub type Table = crate::placement::Table;
}

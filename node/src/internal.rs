//! The parts of a node and of a client that decide without I/O, for the simulator. They are not part of
//! the interface of this crate, and may change in any release.

pub use crate::client::directory::Directory;
pub use crate::client::transport::{Event, Transport};
pub use crate::identity::stored::Stored;
pub use crate::server::admission::Admission;
pub use crate::server::clients::{announcement, redirect};
pub use crate::server::peers::{Outgoing, Peers, Screened, Sender};
pub use crate::server::service::{barrier, known_leader};

/// The rules for a replica that may not vote yet.
pub mod recovery {
    pub use crate::server::recovery::{Handling, may_answer, may_send, receive, tick};
}

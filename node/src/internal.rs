//! What the programs, the etcd front and the simulator need beyond the interface of this crate. It may
//! change in any release.

pub use crate::client::directory::Directory;
pub use crate::client::transport::{Event, Transport};
pub use crate::command_line::kv::{Etcd, KvCommand, KvLine, is_stream, parse as parse_kv};
pub use crate::command_line::{NodeCommand, NodeLine, refuse_start};
pub use crate::identity::stored::Stored;
pub use crate::server::admission::Admission;
pub use crate::server::clients::{announcement, redirect};
pub use crate::server::peers::{Outgoing, Peers, Screened, Sender};
pub use crate::server::service::{barrier, known_leader};
pub use quorate_client::internal::status;

/// The rules for a replica that may not vote yet.
pub mod recovery {
    pub use crate::server::recovery::{Handling, may_answer, may_send, receive, tick};
}

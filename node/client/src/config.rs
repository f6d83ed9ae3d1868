//! The cluster file: the nodes, the number of groups that share the keys, timing and limits.
//!
//! ```json
//! {
//!   "cluster": "orders",
//!   "secret_file": "cluster.secret",
//!   "encryption": "required",
//!   "partitions": 8,
//!   "replication": 3,
//!   "nodes": [{"id": 1, "address": "10.0.0.1:7001"}, {"id": 2, "address": "10.0.0.2:7001"}],
//!   "timing": {"heartbeat_ms": 25, "retransmit_ms": 8, "election_ticks": 4},
//!   "limits": {"datagram_bytes": 1200, "value_bytes": 65536}
//! }
//! ```
//!
//! Only `cluster` and `nodes` are required, and `secret_file` unless all addresses are loopback.
//! An address may have a host name in place of the IP address.
//! `secret_file` is the secret of the nodes; clients read `client.secret` in the same directory, or
//! derive it from the secret of the nodes if that file is missing.
//! Every error is one line: the file, the field, the mistake and what to do. An unknown field is an
//! error, so that a misspelt limit does not go unnoticed.
//!
//! Every node and client has a copy. The fields that determine which replica holds which key must
//! be equal in all copies; [`Cluster::tag`] enforces this. Addresses, timing and limits may differ.

pub(crate) mod cluster;
mod error;
mod fields;
mod files;
pub(crate) mod hosts;
mod limits;
pub(crate) mod secret;
mod text;

pub use self::{
    cluster::replication_default,
    hosts::{AddressError, Host, Refresher, address_argument, is_passing, is_unresolved},
    secret::Holder,
};
pub use cluster::{Cluster, GROUPS_MAX, ID_MAX, NODES_MAX, Node};
pub use error::Error;
pub use files::{CLIENT_SECRET_FILE, CLUSTER_FILE, SECRET_FILE};
pub use limits::{Limits, Timing};
pub use secret::Secret;

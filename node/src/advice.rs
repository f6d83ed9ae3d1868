//! The advice that several messages share.
//!
//! Operators follow a message literally, and in a hurry. So no step may lose an acknowledged write,
//! even if the only other node that has the write is down:
//!
//! - No message advises a copy of a data directory. Only the members that ran with the original can
//!   refuse the copy; see [`identity`](crate::identity).
//! - No message advises deleting a data directory, because it may be the last one with some writes.
//! - A step that needs a serving majority says so, and a step that loses data says so.

use crate::protocol::NodeId;

/// The steps for a cluster in which no majority serves.
pub const WITHOUT_MAJORITY: &str = "start the members that are down; only if a majority or the \
    only node is lost for good, see `quorate-node salvage --help`, which can lose writes";

/// The steps that create a cluster again, with the same files.
pub const FORMAT_AGAIN: &str = "stop all nodes, move their data directories aside, and format each \
    again: quorate-node format --id ID --cluster FILE --data DIR";

/// The step for a full disk. A node does not start if a file of its log is missing.
pub const MAKE_ROOM: &str = "make room, but delete no file of the data directory";

/// Returns the steps for a node whose data is damaged, as sentences.
pub(crate) fn lost_data(node: NodeId) -> String {
    format!("Delete nothing, and {}", replacement(node))
}

/// As `lost_data`, for a node whose data may still exist in another place.
pub fn wrong_directory(node: NodeId) -> String {
    format!(
        "If the directory on which {node} last voted still exists, start {node} on it. If it is \
         lost, delete nothing, and {}",
        replacement(node)
    )
}

fn replacement(node: NodeId) -> String {
    format!(
        "run `kv health`. If the other members serve, start {node} with a new, empty directory, \
         and run `kv member replace {}`. If they do not, {WITHOUT_MAJORITY}. Never start a node on \
         a copy or backup of its directory: that can lose acknowledged writes",
        node.0
    )
}
